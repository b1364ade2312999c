/*
 * bm25_tsquery.c: the cast from bm25_weights to a tsquery that matches the same rows.
 */
#include "postgres.h"

#include "tsearch/ts_utils.h"
#include "type/bm25.h"
#include "utils/pg_crc.h"

/*
 * Writes the 2n - 1 items of a query for any of n > 0 lexemes, and copies these to the query's
 * operands from *offset on. Its tree is balanced, because the functions for a tsquery are
 * recursive, and a chain of all words could exceed their stack.
 */
static void
write_any(TSQuery query, QueryItem *item, const Bm25Lexeme *lexemes, int n, int *offset)
{
	pg_crc32 crc;

	if (n > 1)
	{
		/* an operator is followed by its right operand, and then by its left one */
		item->qoperator.type = QI_OPR;
		item->qoperator.oper = OP_OR;
		item->qoperator.left = n / 2 * 2;
		write_any(query, item + item->qoperator.left, lexemes, n - n / 2, offset);
		write_any(query, item + 1, lexemes + n - n / 2, n / 2, offset);
		return;
	}
	if (*offset >= MAXSTRPOS)
		ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
						errmsg("bm25_weights value is too large for a tsquery"),
						errhint("The words of a tsquery can take up to 1 MB.")));
	INIT_LEGACY_CRC32(crc);
	COMP_LEGACY_CRC32(crc, lexemes->text, lexemes->length);
	FIN_LEGACY_CRC32(crc);
	item->qoperand.type = QI_VAL;
	item->qoperand.prefix = lexemes->is_prefix;
	item->qoperand.valcrc = (int32) crc;
	item->qoperand.length = lexemes->length;
	item->qoperand.distance = *offset;
	memcpy(GETOPERAND(query) + *offset, lexemes->text, lexemes->length);
	*offset += lexemes->length + 1;
}

/* Does not use tsqueryin(), which in some releases refuses the longest lexemes of a tsvector. */
PG_FUNCTION_INFO_V1(bm25_weights_to_tsquery);
Datum
bm25_weights_to_tsquery(PG_FUNCTION_ARGS)
{
	const Bm25Weights *weights = (const Bm25Weights *) PG_DETOAST_DATUM(PG_GETARG_DATUM(0));
	Bm25Lexeme *lexemes = bm25_weights_lexemes(weights);
	Size text_size = 0;
	int offset = 0;
	int n = 0;
	int nitems;
	TSQuery query;

	/* leave out the lexemes that no tsvector can have */
	for (int i = 0; i < weights->n; i++)
		if (lexemes[i].length > 0 && lexemes[i].length <= MAXSTRLEN)
		{
			text_size += lexemes[i].length + 1;
			lexemes[n++] = lexemes[i];
		}
	nitems = Max(2 * n - 1, 0);
	query = palloc0(COMPUTESIZE(nitems, text_size));
	SET_VARSIZE(query, COMPUTESIZE(nitems, text_size));
	query->size = nitems;
	if (n > 0)
		write_any(query, GETQUERY(query), lexemes, n, &offset);
	PG_RETURN_TSQUERY(query);
}
