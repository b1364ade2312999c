/*
 * bit.c: the Hamming and Jaccard distances between values of PostgreSQL's type "bit".
 */
#include "postgres.h"

#include "fmgr.h"
#include "utils/varbit.h"

#include "compat.h"
#include "distance/distance.h"
#include "operand.h"
#include "value.h"

/* The bits of an argument, which may be in a table's page; see operand.h. */
typedef struct BitOperand
{
	int32 length; /* in bits */
	const uint8 *bytes;
} BitOperand;

static inline BitOperand
bit_operand(FunctionCallInfo fcinfo, int n)
{
	const struct varlena *value = operand(fcinfo, n);
	const char *data = VARDATA_ANY(value);
	Size size = VARSIZE_ANY_EXHDR(value);
	BitOperand result;

	if (unlikely(!stored_bit_is_good(data, size)))
		value_bit_corrupted(data, size);
	memcpy(&result.length, data + offsetof(VarBit, bit_len) - VARHDRSZ, sizeof(result.length));
	result.bytes = (const uint8 *) data + offsetof(VarBit, bit_dat) - VARHDRSZ;
	return result;
}

#define OPERANDS(a, b)                     \
	BitOperand a = bit_operand(fcinfo, 0); \
	BitOperand b = bit_operand(fcinfo, 1); \
	check_lengths(a.length, b.length)

static inline void
check_lengths(int32 a, int32 b)
{
	if (unlikely(a != b))
		ereport(ERROR,
				(errcode(ERRCODE_DATA_EXCEPTION), errmsg("different bit lengths %u and %u", a, b)));
}

/* hamming_distance(a, b): the number of bits that differ. */
PG_FUNCTION_INFO_V1(hamming_distance);
Datum
hamming_distance(PG_FUNCTION_ARGS)
{
	OPERANDS(a, b);
	PG_RETURN_FLOAT8(
		distance_between(METRIC_HAMMING, elements_bits(a.bytes), elements_bits(b.bytes), a.length));
}

/*
 * jaccard_distance(a, b): 1 - (bits set in both) / (bits set in at least one). Returns 1 if no bit
 * is set in both.
 */
PG_FUNCTION_INFO_V1(jaccard_distance);
Datum
jaccard_distance(PG_FUNCTION_ARGS)
{
	OPERANDS(a, b);
	PG_RETURN_FLOAT8(
		distance_between(METRIC_JACCARD, elements_bits(a.bytes), elements_bits(b.bytes), a.length));
}
