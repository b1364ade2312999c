/*
 * operand.h: reads the two arguments of a distance function without copying them, if possible.
 *
 * A sequential scan calls the function for every row. A value that is stored in the row is used in
 * place, even if it has a one-byte header and is not aligned. A compressed or out-of-line value is
 * detoasted. The result is cached with the stored bytes, and used again as long as the argument has
 * the same bytes. So the vector that a query searches for is detoasted only once.
 *
 * The returned value is valid until the next call of the function. It must not be changed or freed.
 */
#ifndef HNSWC_OPERAND_H
#define HNSWC_OPERAND_H

#include "postgres.h"

#include "fmgr.h"

#include "compat.h"

/* Like operand(), for a compressed or out-of-line value. */
extern const struct varlena *operand_detoasted(FunctionCallInfo fcinfo, int n);

/* Returns argument n (0 or 1) of a distance function, with a header of one or four bytes. */
static inline const struct varlena *
operand(FunctionCallInfo fcinfo, int n)
{
	const struct varlena *value = (const struct varlena *) DatumGetPointer(PG_GETARG_DATUM(n));

	if (unlikely(VARATT_IS_EXTERNAL(value) || VARATT_IS_COMPRESSED(value)))
		return operand_detoasted(fcinfo, n);
	return value;
}

#endif /* HNSWC_OPERAND_H */
