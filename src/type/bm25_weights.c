/*
 * bm25_weights.c: makes and checks values of the type "bm25_weights", and has its text and binary
 * forms. The text form has the constants, and then each lexeme with its weight:
 *
 *     k1=1.2 b=0.75 mean_length=52.3 mean_weight=1 'flood':2.31 'plain':1.7
 *
 * A prefix has an asterisk, as in 'pla'*:0.4.
 *
 * The binary form has the constants as float8, the number of lexemes as int4, and then each lexeme
 * as a string with a final zero byte, and its weight as float4. If the last lexeme is a prefix, a
 * byte with the value 1 follows.
 */
#include "postgres.h"

#include <math.h>

#include "common/shortest_dec.h"
#include "libpq/pqformat.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "tsearch/ts_utils.h"
#include "type/bm25.h"
#include "type/dense.h"
#include "type/value.h"
#include "utils/float.h"

/* Maximum number of lexemes. No tsvector has more, because its lexemes take at most 1 MB. */
#define MAX_LEXEMES MAXSTRPOS

/* The fields of Bm25Constants, in their order. Within these ranges, all scores are finite. */
static const struct
{
	const char *name;
	double least;
	double greatest;
	const char *range;
	const char *hint;
} constant_ranges[] = {
	{"k1", 0, DBL_MAX, "finite and not negative",
	 "k1 limits the effect of a word that a row repeats.  Usual values are from 0.5 to 2."},
	{"b", 0, 1, "from 0 to 1",
	 "b is the strength of the penalty for long rows.  Usual values are from 0.3 to 0.9."},
	{"mean_length", 1e-20, 1e20, "from 1e-20 to 1e20", "Use a result of bm25_query()."},
	{"mean_weight", 1, BM25_MAX_POSITION_WEIGHT, "from 1 to 10", "Use a result of bm25_query()."},
};

#define NCONSTANTS ((int) lengthof(constant_ranges))
#define CONSTANT(constants, i) (((double *) (constants))[i])

StaticAssertDecl(sizeof(Bm25Constants) == NCONSTANTS * sizeof(double) &&
					 offsetof(Bm25Weights, ends) == 40,
				 "the layout of a bm25_weights is fixed");

/* Returns the position of the first constant that is out of its range or NaN, or else -1. */
static int
find_invalid_constant(const Bm25Constants *constants)
{
	for (int i = 0; i < NCONSTANTS; i++)
		if (!(CONSTANT(constants, i) >= constant_ranges[i].least &&
			  CONSTANT(constants, i) <= constant_ranges[i].greatest))
			return i;
	return -1;
}

static void
check_constants(const Bm25Constants *constants)
{
	int i = find_invalid_constant(constants);

	if (i >= 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("%s must be %s, not %s", constant_ranges[i].name, constant_ranges[i].range,
						float8out_internal(CONSTANT(constants, i))),
				 errhint("%s", constant_ranges[i].hint)));
}

static void
check_weight(const Bm25Lexeme *lexeme)
{
	if (!bm25_weight_is_valid(lexeme->weight))
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("weight of lexeme \"%.*s\" must be positive and finite, not %g",
							   lexeme->length, lexeme->text, lexeme->weight),
						errhint("To ignore a word, leave it out.")));
}

static void
check_count(int nlexemes)
{
	if (nlexemes < 0 || nlexemes > MAX_LEXEMES)
		ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
						errmsg("bm25_weights must have from 0 to %d lexemes, not %d", MAX_LEXEMES,
							   nlexemes)));
}

/* For qsort(): orders whole words by their bytes, as a tsvector does, and before prefixes. */
static int
compare_lexemes(const void *first, const void *second)
{
	const Bm25Lexeme *a = first;
	const Bm25Lexeme *b = second;

	if (a->is_prefix != b->is_prefix)
		return a->is_prefix - b->is_prefix;
	return tsCompareString((char *) a->text, a->length, (char *) b->text, b->length, false);
}

/* Sorts lexemes, and adds up the weights of equal ones. Returns how many are distinct. */
static int
merge_equal_lexemes(Bm25Lexeme *lexemes, int n)
{
	int ndistinct = 0;

	qsort(lexemes, n, sizeof(Bm25Lexeme), compare_lexemes);
	for (int i = 0; i < n; i++)
	{
		check_weight(&lexemes[i]);
		if (ndistinct > 0 && compare_lexemes(&lexemes[ndistinct - 1], &lexemes[i]) == 0)
			lexemes[ndistinct - 1].weight += lexemes[i].weight;
		else
			lexemes[ndistinct++] = lexemes[i];
		check_weight(&lexemes[ndistinct - 1]);
	}
	return ndistinct;
}

/* Returns false if lexeme i of n ordered ones is a prefix that is empty or not the last. */
static bool
is_allowed(const Bm25Lexeme *lexeme, int i, int n)
{
	return !lexeme->is_prefix || (lexeme->length > 0 && i == n - 1);
}

Bm25Weights *
bm25_weights_make(const Bm25Constants *constants, Bm25Lexeme *lexemes, int n)
{
	Size size = offsetof(Bm25Weights, ends);
	Bm25Weights *query;
	uint32 end = 0;

	check_constants(constants);
	n = merge_equal_lexemes(lexemes, n);
	for (int i = 0; i < n; i++)
	{
		if (!is_allowed(&lexemes[i], i, n))
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					 errmsg("bm25_weights can have only one prefix, which must not be empty"),
					 errhint("Use a result of bm25_prefix_query().")));
		size += sizeof(uint32) + sizeof(float) + lexemes[i].length + 1;
	}
	query = palloc0(size);
	SET_VARSIZE(query, size);
	query->n = n;
	query->constants = *constants;
	for (int i = 0; i < n; i++)
	{
		memcpy(BM25_LEXEMES(query) + end, lexemes[i].text, lexemes[i].length);
		end += lexemes[i].length + 1;
		query->ends[i] = end | BM25_ORDERED | (lexemes[i].is_prefix ? BM25_PREFIX : 0);
		BM25_WEIGHTS(query)[i] = lexemes[i].weight;
	}
	return query;
}

void
bm25_weights_corrupted(int i)
{
	value_corrupted("bm25_weights", "Lexeme %d has an invalid place or weight.", i + 1);
}

/* Returns a new value with the contents of one in the unordered form. */
static const Bm25Weights *
convert_unordered(const Bm25Weights *query)
{
	const char *end = (const char *) query + VARSIZE(query);
	const char *text = BM25_LEXEMES(query);
	Bm25Lexeme *lexemes = palloc(query->n * sizeof(Bm25Lexeme));
	const Bm25Weights *ordered;

	for (int i = 0; i < query->n; text += lexemes[i++].length + 1)
	{
		lexemes[i] = (Bm25Lexeme){.text = text,
								  .length = (int) strnlen(text, end - text),
								  .weight = BM25_WEIGHTS(query)[i]};
		if (text + lexemes[i].length == end || !bm25_weight_is_valid(lexemes[i].weight))
			bm25_weights_corrupted(i);
	}
	ordered = bm25_weights_make(&query->constants, lexemes, query->n);
	if (ordered->n != query->n)
		value_corrupted("bm25_weights", "It has a lexeme twice.");
	pfree(lexemes);
	return ordered;
}

const Bm25Weights *
bm25_weights_open(const struct varlena *value)
{
	const Bm25Weights *query = (const Bm25Weights *) value;
	Size size = VARSIZE(query);

	if (size < offsetof(Bm25Weights, ends) ||
		(uint32) query->n > (size - offsetof(Bm25Weights, ends)) / (sizeof(uint32) + sizeof(float)))
		value_corrupted("bm25_weights", "It has %zu bytes, which are too few for its lexemes.",
						size);
	if (find_invalid_constant(&query->constants) >= 0)
		value_corrupted("bm25_weights", "Its constant %s is out of range.",
						constant_ranges[find_invalid_constant(&query->constants)].name);
	return query->n == 0 || (query->ends[0] & BM25_ORDERED) ? query : convert_unordered(query);
}

Bm25Lexeme *
bm25_weights_lexemes(const Bm25Weights *query)
{
	Bm25Lexeme *lexemes;

	query = bm25_weights_open((const struct varlena *) query);
	lexemes = palloc(query->n * sizeof(Bm25Lexeme));
	for (int i = 0; i < query->n; i++)
	{
		Bm25Lexeme lexeme = lexemes[i] = bm25_weights_lexeme(query, i);

		if (strnlen(lexeme.text, lexeme.length + 1) != lexeme.length ||
			!is_allowed(&lexeme, i, query->n) ||
			(i > 0 && compare_lexemes(&lexemes[i - 1], &lexeme) >= 0))
			bm25_weights_corrupted(i);
	}
	return lexemes;
}

Bm25Factors
bm25_factors(const Bm25Weights *query)
{
	const Bm25Constants *constants = &query->constants;
	/* the formula is divided by k1 + 1, so that no k1 can make it overflow */
	double saturation = constants->k1 / (constants->k1 + 1) * constants->mean_weight;

	return (Bm25Factors){.per_frequency = (float) (1 / (constants->k1 + 1)),
						 .per_length = (float) (saturation * constants->b / constants->mean_length),
						 .constant = (float) (saturation * (1 - constants->b))};
}

/* The state of bm25_weights_in(). */
typedef struct Parser
{
	const char *text;
	const char *next;
} Parser;

pg_noreturn static void
raise_syntax_error(const Parser *parser, const char *expected)
{
	ereport(ERROR, (errcode(ERRCODE_INVALID_TEXT_REPRESENTATION),
					errmsg("invalid input syntax for type bm25_weights: \"%s\"", parser->text),
					errdetail("Expected %s at character %d.", expected,
							  pg_mbstrlen_with_len(parser->text, parser->next - parser->text) + 1),
					errhint("To search for words, pass them to bm25_query(), which returns a value "
							"such as k1=1.2 b=0.75 mean_length=50 mean_weight=1 'flood':2.3.")));
}

/* Skips a token, and the white space before it. */
static void
parse_token(Parser *parser, const char *token)
{
	parser->next = skip_space(parser->next);
	if (strncmp(parser->next, token, strlen(token)) != 0)
		raise_syntax_error(parser, psprintf("\"%s\"", token));
	parser->next += strlen(token);
}

/* Parses a number, with the precision of a float if `is_float` is set. */
static double
parse_number(Parser *parser, bool is_float)
{
	char *end;
	double number = is_float ? strtof(parser->next, &end) : strtod(parser->next, &end);

	if (end == parser->next)
		raise_syntax_error(parser, "a number");
	parser->next = end;
	return number;
}

/*
 * Parses 'lexeme':weight or 'prefix'*:weight, in which a quote is doubled. Writes the lexeme's
 * bytes to `buffer`.
 */
static Bm25Lexeme
parse_lexeme(Parser *parser, char *buffer)
{
	Bm25Lexeme lexeme = {.text = buffer};

	parse_token(parser, "'");
	while (parser->next[0] != '\0' && (parser->next[0] != '\'' || parser->next[1] == '\''))
	{
		buffer[lexeme.length++] = *parser->next;
		parser->next += *parser->next == '\'' ? 2 : 1;
	}
	parse_token(parser, "'");
	lexeme.is_prefix = *skip_space(parser->next) == '*';
	parse_token(parser, lexeme.is_prefix ? "*:" : ":");
	lexeme.weight = (float) parse_number(parser, true);
	return lexeme;
}

PG_FUNCTION_INFO_V1(bm25_weights_in);
Datum
bm25_weights_in(PG_FUNCTION_ARGS)
{
	Parser parser = {.text = PG_GETARG_CSTRING(0), .next = PG_GETARG_CSTRING(0)};
	Size size = strlen(parser.text);
	char *buffer = palloc(size);
	/* the shortest lexeme is '':1 */
	Bm25Lexeme *lexemes = palloc(Min(size / 4, MAX_LEXEMES) * sizeof(Bm25Lexeme));
	Bm25Constants constants;
	int n = 0;

	for (int i = 0; i < NCONSTANTS; i++)
	{
		parse_token(&parser, constant_ranges[i].name);
		parse_token(&parser, "=");
		CONSTANT(&constants, i) = parse_number(&parser, false);
	}
	for (; *skip_space(parser.next) != '\0'; buffer += lexemes[n++].length)
	{
		Bm25Lexeme lexeme = parse_lexeme(&parser, buffer);

		CHECK_FOR_INTERRUPTS();
		check_count(n + 1);
		lexemes[n] = lexeme;
	}
	PG_RETURN_POINTER(bm25_weights_make(&constants, lexemes, n));
}

/* Numbers have all their digits, whatever extra_float_digits is. */
PG_FUNCTION_INFO_V1(bm25_weights_out);
Datum
bm25_weights_out(PG_FUNCTION_ARGS)
{
	const Bm25Weights *query = (const Bm25Weights *) PG_DETOAST_DATUM(PG_GETARG_DATUM(0));
	const Bm25Lexeme *lexemes = bm25_weights_lexemes(query);
	char number[DOUBLE_SHORTEST_DECIMAL_LEN];
	StringInfoData text;

	initStringInfo(&text);
	for (int i = 0; i < NCONSTANTS; i++)
	{
		double_to_shortest_decimal_buf(CONSTANT(&query->constants, i), number);
		appendStringInfo(&text, "%s%s=%s", i > 0 ? " " : "", constant_ranges[i].name, number);
	}
	for (int i = 0; i < query->n; i++)
	{
		appendStringInfoString(&text, " '");
		for (const char *c = lexemes[i].text; *c != '\0'; c++)
			appendBinaryStringInfo(&text, *c == '\'' ? "''" : c, *c == '\'' ? 2 : 1);
		float_to_shortest_decimal_buf(lexemes[i].weight, number);
		appendStringInfo(&text, "'%s:%s", lexemes[i].is_prefix ? "*" : "", number);
	}
	PG_RETURN_CSTRING(text.data);
}

PG_FUNCTION_INFO_V1(bm25_weights_recv);
Datum
bm25_weights_recv(PG_FUNCTION_ARGS)
{
	StringInfo message = (StringInfo) PG_GETARG_POINTER(0);
	Bm25Constants constants;
	Bm25Lexeme *lexemes;
	int n;

	for (int i = 0; i < NCONSTANTS; i++)
		CONSTANT(&constants, i) = pq_getmsgfloat8(message);
	n = (int) pq_getmsgint(message, sizeof(int32));
	check_count(n);
	lexemes = palloc0(n * sizeof(Bm25Lexeme));
	for (int i = 0; i < n; i++)
	{
		CHECK_FOR_INTERRUPTS();
		lexemes[i].text = pq_getmsgstring(message);
		lexemes[i].length = (int) strlen(lexemes[i].text);
		lexemes[i].weight = pq_getmsgfloat4(message);
	}
	/* the caller raises an error if any other bytes remain */
	if (n > 0 && message->cursor < message->len && message->data[message->cursor] == 1)
		lexemes[n - 1].is_prefix = pq_getmsgbyte(message);
	PG_RETURN_POINTER(bm25_weights_make(&constants, lexemes, n));
}

PG_FUNCTION_INFO_V1(bm25_weights_send);
Datum
bm25_weights_send(PG_FUNCTION_ARGS)
{
	const Bm25Weights *query = (const Bm25Weights *) PG_DETOAST_DATUM(PG_GETARG_DATUM(0));
	const Bm25Lexeme *lexemes = bm25_weights_lexemes(query);
	StringInfoData message;

	pq_begintypsend(&message);
	for (int i = 0; i < NCONSTANTS; i++)
		pq_sendfloat8(&message, CONSTANT(&query->constants, i));
	pq_sendint32(&message, query->n);
	for (int i = 0; i < query->n; i++)
	{
		pq_sendstring(&message, lexemes[i].text);
		pq_sendfloat4(&message, lexemes[i].weight);
		if (lexemes[i].is_prefix)
			pq_sendbyte(&message, 1);
	}
	PG_RETURN_BYTEA_P(pq_endtypsend(&message));
}
