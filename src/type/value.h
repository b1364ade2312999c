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
 * Raises ERRCODE_DATA_CORRUPTED. `format` and its arguments are the detail: a sentence with what
 * was found and what was expected.
 */
pg_noreturn extern void value_corrupted(const char *type, const char *format, ...)
	pg_attribute_printf(2, 3);

/*
 * Raise that error for a value that a test of stored_form.h has rejected, and say why. `bytes` and
 * `size` do not include the varlena header. Only the value's own header is read from `bytes`.
 */
pg_noreturn extern void value_dense_corrupted(const char *type, const void *bytes, Size size,
											  Size element_size, int max_dim);
pg_noreturn extern void value_sparse_corrupted(const void *bytes, Size size, int max_dim,
											   int max_nnz);
pg_noreturn extern void value_bit_corrupted(const void *bytes, Size size);

/* Raises that error for the first index of a sparsevec that is out of order or out of range. */
pg_noreturn extern void value_indices_corrupted(const int32 *indices, int nnz, int dim);
/*
 * Raises the error that a stored element is NaN or infinite. No input function accepts these, so
 * the value is corrupted.
 */
pg_noreturn extern void value_not_finite(const char *type);

/*
 * Detoasts a dense vector with elements of `element_size` bytes. Raises an error if it is
 * corrupted. The result is a copy only if the value was compressed, out of line, or had a one-byte
 * header.
 */
static inline void *
value_dense(Datum datum, const char *type, Size element_size, int max_dim)
{
	struct varlena *value = PG_DETOAST_DATUM(datum);
	Size size = VARSIZE(value) - VARHDRSZ;

	if (unlikely(stored_dense_dim(VARDATA(value), size, element_size, max_dim) == 0))
		value_dense_corrupted(type, VARDATA(value), size, element_size, max_dim);
	return value;
}

#endif /* HNSWC_VALUE_H */
