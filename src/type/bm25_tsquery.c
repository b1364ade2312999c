/*
 * bm25_tsquery.c: the cast from bm25_weights to a tsquery that matches the same rows.
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "tsearch/ts_utils.h"
#include "type/bm25.h"
#include "utils/builtins.h"

/*
 * Appends the text of a tsquery for any of n > 0 lexemes. Its tree is balanced, because the
 * functions for a tsquery are recursive, and a chain of all words could exceed their stack.
 */
static void
append_any(StringInfo text, const Bm25Lexeme *lexemes, int n)
{
	if (n > 1)
	{
		appendStringInfoChar(text, '(');
		append_any(text, lexemes, n - n / 2);
		appendStringInfoChar(text, '|');
		append_any(text, lexemes + n - n / 2, n / 2);
		appendStringInfoChar(text, ')');
		return;
	}
	appendStringInfoChar(text, '\'');
	for (const char *c = lexemes->text; c < lexemes->text + lexemes->length; c++)
	{
		if (*c == '\'' || *c == '\\')
			appendStringInfoChar(text, *c);
		appendStringInfoChar(text, *c);
	}
	appendStringInfoString(text, lexemes->is_prefix ? "':*" : "'");
}

PG_FUNCTION_INFO_V1(bm25_weights_to_tsquery);
Datum
bm25_weights_to_tsquery(PG_FUNCTION_ARGS)
{
	const Bm25Weights *query = (const Bm25Weights *) PG_DETOAST_DATUM(PG_GETARG_DATUM(0));
	Bm25Lexeme *lexemes = bm25_weights_lexemes(query);
	StringInfoData text;
	int n = 0;

	/* a tsquery refuses the lexemes that no tsvector can have */
	for (int i = 0; i < query->n; i++)
		if (lexemes[i].length > 0 && lexemes[i].length < MAXSTRLEN)
			lexemes[n++] = lexemes[i];
	if (n == 0)
	{
		/* tsqueryin() would send a notice */
		TSQuery empty = palloc0(HDRSIZETQ);

		SET_VARSIZE(empty, HDRSIZETQ);
		PG_RETURN_TSQUERY(empty);
	}
	initStringInfo(&text);
	append_any(&text, lexemes, n);
	return DirectFunctionCall1(tsqueryin, CStringGetDatum(text.data));
}
