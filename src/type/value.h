/*
 * value.h: detoasts the arguments of functions and checks that they are not corrupted.
 *
 * A value returned from here has all the elements that its header promises, even if the table is
 * corrupted. Otherwise an error with ERRCODE_DATA_CORRUPTED is raised.
 */
#ifndef HNSWC_VALUE_H
#define HNSWC_VALUE_H

#include "postgres.h"

#include "access/detoast.h"
#include "fmgr.h"

#include "compat.h"
#include "stored_form.h"

/*
 * Raises the error that a value's size does not match its header. `size` is its size in bytes
 * without the varlena header.
 */
pg_noreturn extern void value_corrupted(const char *type, Size size);
/*
 * Raises the error that a stored element is NaN or infinite. No input function accepts these, so
 * the value is corrupted.
 */
pg_noreturn extern void value_not_finite(const char *type);

/*
 * Detoasts a dense vector with elements of `width` bytes. Raises an error if it is corrupted. The
 * result is a copy only if the value was compressed, out of line, or had a one-byte header.
 */
static inline void *
value_dense(Datum datum, const char *type, Size width, int max_dim)
{
	struct varlena *value = PG_DETOAST_DATUM(datum);
	Size size = VARSIZE(value) - VARHDRSZ;

	if (unlikely(stored_dense_dim(VARDATA(value), size, width, max_dim) == 0))
		value_corrupted(type, size);
	return value;
}

#endif /* HNSWC_VALUE_H */
