/*
 * value.c: raises the errors for corrupted stored values; see value.h.
 */
#include "postgres.h"

#include "value.h"

void
value_corrupted(const char *type, const char *format, ...)
{
	char detail[256];
	va_list args;

	va_start(args, format);
	vsnprintf(detail, sizeof(detail), format, args);
	va_end(args);
	ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
			errmsg("stored value of type %s is corrupted", type), errdetail_internal("%s", detail),
			errhint("Find the row by querying a few rows at a time, and delete or replace it."));
}

/* Raises an error if a value of `size` bytes cannot contain a header of `head` bytes. */
static void
check_head(const char *type, Size size, Size head)
{
	if (size < head)
		value_corrupted(type, "The value has %zu bytes, but its header alone needs %zu.", size,
						head);
}

/* Raises an error if a number in a value's header is not between min and max. */
static void
check_count(const char *type, const char *what, int found, int min, int max)
{
	if (found < min || found > max)
		value_corrupted(type, "The number of %s is %d, but must be between %d and %d.", what, found,
						min, max);
}

void
value_dense_corrupted(const char *type, const void *bytes, Size size, Size element_size,
					  int max_dim)
{
	int16 dim;

	check_head(type, size, STORED_DENSE_HEAD);
	memcpy(&dim, bytes, sizeof(dim));
	check_count(type, "dimensions", dim, 1, max_dim);
	value_corrupted(type, "The value has %zu bytes, but must have %zu for %d dimensions.", size,
					STORED_DENSE_HEAD + dim * element_size, dim);
}

void
value_sparse_corrupted(const void *bytes, Size size, int max_dim, int max_nnz)
{
	int32 dim;
	int32 nnz;

	check_head("sparsevec", size, STORED_SPARSE_HEAD);
	dim = stored_number(bytes, 0);
	nnz = stored_number(bytes, sizeof(dim));
	check_count("sparsevec", "dimensions", dim, 1, max_dim);
	check_count("sparsevec", "elements", nnz, 0, Min(dim, max_nnz));
	value_corrupted("sparsevec", "The value has %zu bytes, but must have %zu for %d elements.",
					size, STORED_SPARSE_HEAD + nnz * (sizeof(int32) + sizeof(float)), nnz);
}

void
value_indices_corrupted(const int32 *indices, int nnz, int dim)
{
	int32 min = 0;
	int i = 0;

	while (i < nnz - 1 && indices[i] >= min && indices[i] < dim)
		min = indices[i++] + 1;
	value_corrupted(
		"sparsevec",
		"The stored index of element %d is %d, but must be at least %d and less than %d.", i + 1,
		indices[i], min, dim);
}

void
value_bit_corrupted(const void *bytes, Size size)
{
	int32 length;

	check_head("bit", size, STORED_BIT_HEAD);
	length = stored_number(bytes, 0);
	check_count("bit", "bits", length, 0, PG_INT32_MAX);
	value_corrupted("bit", "The value has %zu bytes, but must have %zu for %d bits.", size,
					STORED_BIT_HEAD + ((Size) length + 7) / 8, length);
}

void
value_not_finite(const char *type)
{
	value_corrupted(type, "An element is NaN or infinite, but all elements must be finite.");
}
