/*
 * inverted_bm25_text.c: turns a search text into lexemes, and its last word into a prefix.
 *
 * The rows have stems, but the user types a word. The prefix is what both begin with: "theory" has
 * the stem "theori", and gives "theor". The stem also counts as a whole word, so that rows with
 * exactly that word come first.
 */
#include "postgres.h"

#include "catalog/pg_collation.h"
#include "inverted/inverted_bm25.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "parser/scansup.h"
#include "tsearch/ts_cache.h"
#include "utils/builtins.h"
#include "utils/formatting.h"
#include "utils/syscache.h"

typedef struct Lexemes
{
	Bm25Lexeme *all; /* with room for one more */
	int n;
} Lexemes;

/* Returns the lexemes of a text in their order, with the numbers of their positions as weights. */
static Lexemes
parse_text(Oid config, const text *string)
{
	TSVector words = DatumGetTSVector(
		DirectFunctionCall2(to_tsvector_byid, ObjectIdGetDatum(config), PointerGetDatum(string)));
	Lexemes lexemes = {palloc((words->size + 1) * sizeof(Bm25Lexeme)), words->size};

	for (int i = 0; i < words->size; i++)
	{
		const WordEntry *entry = &words->entries[i];

		lexemes.all[i] = (Bm25Lexeme){.text = STRPTR(words) + entry->pos,
									  .length = entry->len,
									  .weight = (float) POSDATALEN(words, entry)};
	}
	return lexemes;
}

/*
 * Returns the last token of a text. Returns NULL unless the text ends with it, and the
 * configuration indexes tokens of its type and length.
 */
static text *
unfinished_word(Oid config, const text *string)
{
	const TSConfigCacheEntry *types = lookup_ts_config_cache(config);
	TSParserCacheEntry *parser = lookup_ts_parser_cache(types->prsId);
	const char *start = VARDATA_ANY(string);
	int size = VARSIZE_ANY_EXHDR(string);
	Datum state = FunctionCall2(&parser->prsstart, PointerGetDatum(start), Int32GetDatum(size));
	int word_length = 0;
	char *token;
	int length;
	int type;

	while ((type = DatumGetInt32(FunctionCall3(&parser->prstoken, state, PointerGetDatum(&token),
											   PointerGetDatum(&length)))) > 0)
	{
		bool is_word = type < types->lenmap && types->map[type].len > 0 && length < MAXSTRLEN;

		CHECK_FOR_INTERRUPTS();
		word_length = is_word && length <= size && memcmp(start + size - length, token, length) == 0
						  ? length
						  : 0;
	}
	FunctionCall1(&parser->prsend, state);
	if (word_length == 0 || scanner_isspace(start[size - 1]))
		return NULL;
	return cstring_to_text_with_len(start + size - word_length, word_length);
}

/* Returns the number of bytes with which two lexemes begin alike, in whole characters. */
static int
common_length(Bm25Lexeme a, Bm25Lexeme b)
{
	int length = 0;

	while (length < Min(a.length, b.length) && a.text[length] == b.text[length])
		length++;
	return pg_mbcliplen(a.text, a.length, length);
}

/*
 * Returns the prefix for a word with these stems. A dictionary may give several, and the nearest
 * one counts. It is itself the prefix if it does not begin like the word, or if they part at a
 * letter outside of ASCII. The dictionary has then probably removed an accent, as it has in all
 * rows, and the common beginning could be a single letter of a long word.
 */
static Bm25Lexeme
choose_prefix(const text *word, Lexemes stems)
{
	const char *lower = str_tolower(VARDATA(word), VARSIZE(word) - VARHDRSZ, DEFAULT_COLLATION_OID);
	Bm25Lexeme prefix = {.text = lower, .length = (int) strlen(lower)};
	const Bm25Lexeme *nearest = stems.all;

	for (int i = 1; i < stems.n; i++)
		if (common_length(prefix, stems.all[i]) > common_length(prefix, *nearest))
			nearest = &stems.all[i];
	if (stems.n > 0)
		prefix.length = common_length(prefix, *nearest);
	if (stems.n > 0 && (prefix.length == 0 || IS_HIGHBIT_SET(lower[prefix.length])))
		prefix = *nearest;
	prefix.weight = 1;
	prefix.is_prefix = true;
	return prefix;
}

/*
 * Returns the lexemes of a word. A stop word has none, but longer words that begin with it may lose
 * its accents. So it gets an ending that no stemmer removes, and loses that again.
 */
static Lexemes
stems_of(Oid config, const text *word)
{
	static const char ending[] = "xq";
	Lexemes stems = parse_text(config, word);
	int n = 0;

	if (stems.n > 0)
		return stems;
	stems = parse_text(config, cstring_to_text(psprintf("%s%s", text_to_cstring(word), ending)));
	for (int i = 0; i < stems.n; i++)
	{
		Bm25Lexeme stem = stems.all[i];

		stem.length -= strlen(ending);
		if (stem.length > 0 && memcmp(stem.text + stem.length, ending, strlen(ending)) == 0)
			stems.all[n++] = stem;
	}
	stems.n = n;
	return stems;
}

Bm25Weights *
inverted_bm25_parse(const Bm25Arguments *arguments)
{
	Bm25Constants constants = {
		.k1 = arguments->k1, .b = arguments->b, .mean_length = 1, .mean_weight = 1};
	Lexemes words;
	const text *last;

	if (!SearchSysCacheExists1(TSCONFIGOID, ObjectIdGetDatum(arguments->config)))
		ereport(ERROR, (errcode(ERRCODE_UNDEFINED_OBJECT),
						errmsg("text search configuration with OID %u does not exist",
							   arguments->config)));
	words = parse_text(arguments->config, arguments->query);
	last = arguments->has_prefix ? unfinished_word(arguments->config, arguments->query) : NULL;
	if (last != NULL)
		words.all[words.n++] = choose_prefix(last, stems_of(arguments->config, last));
	return bm25_weights_make(&constants, words.all, words.n);
}
