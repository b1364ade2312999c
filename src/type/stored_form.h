/*
 * stored_form.h: checks whether stored bytes are a valid value of a type.
 *
 * A corrupted page, or a table that was written by another program, may contain any bytes.
 * Functions that read elements rely on the number in the value's header, so the header is first
 * compared with the value's size.
 *
 *   dense types       int16 dimensions, int16 zero, then the elements
 *   sparsevec         int32 dimensions, int32 number of elements, int32 zero, then int32 indices
 *                     (from 0, ascending), then float4 values
 *   bit               int32 number of bits, then the bytes
 *
 * All numbers are in the machine's byte order. `bytes` and `size` do not include the varlena
 * header.
 *
 * Nothing outside of the given bytes is read, and they need no alignment. If a check succeeds, all
 * elements are there. Whether they are finite is not checked.
 *
 * This is plain C without PostgreSQL, so it can be fuzzed on its own.
 */
#ifndef HNSWC_STORED_FORM_H
#define HNSWC_STORED_FORM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define STORED_DENSE_HEAD 4   /* size of the header of a dense vector, in bytes */
#define STORED_SPARSE_HEAD 12 /* size of the header of a sparsevec, in bytes */
#define STORED_BIT_HEAD 4     /* size of the header of a bit string, in bytes */

/* Reads an int32 at an offset. */
static inline int32_t
stored_number(const void *bytes, size_t offset)
{
	int32_t number;

	memcpy(&number, (const char *) bytes + offset, sizeof(number));
	return number;
}

/*
 * Returns the number of dimensions of a dense vector with elements of `element_size` bytes, or 0 if
 * the value is not valid.
 */
static inline int
stored_dense_dim(const void *bytes, size_t size, size_t element_size, int max_dim)
{
	int16_t dim;

	if (size < STORED_DENSE_HEAD)
		return 0;
	memcpy(&dim, bytes, sizeof(dim));
	return dim >= 1 && dim <= max_dim && size == STORED_DENSE_HEAD + (size_t) dim * element_size
			   ? dim
			   : 0;
}

/*
 * Returns true if a sparse vector's size matches its number of elements, and if that and the number
 * of dimensions are in range.
 */
static inline bool
stored_sparse_head_is_good(const void *bytes, size_t size, int max_dim, int max_nnz)
{
	int32_t dim;
	int32_t nnz;

	if (size < STORED_SPARSE_HEAD)
		return false;
	dim = stored_number(bytes, 0);
	nnz = stored_number(bytes, sizeof(dim));
	return dim >= 1 && dim <= max_dim && nnz >= 0 && nnz <= max_nnz && nnz <= dim &&
		   size == STORED_SPARSE_HEAD + (size_t) nnz * (sizeof(int32_t) + sizeof(float));
}

/*
 * Returns true if a sparse vector's indices are ascending and within its dimensions.
 * stored_sparse_head_is_good() has to be true.
 */
static inline bool
stored_sparse_indices_are_good(const void *bytes)
{
	int32_t dim = stored_number(bytes, 0);
	int32_t nnz = stored_number(bytes, sizeof(dim));
	int32_t before = -1;
	bool good = true;

	for (int32_t i = 0; i < nnz; i++)
	{
		int32_t index = stored_number(bytes, STORED_SPARSE_HEAD + (size_t) i * sizeof(index));

		good &= index > before && index < dim;
		before = index;
	}
	return good;
}

/* Returns true if a bit string's size matches its number of bits. */
static inline bool
stored_bit_is_good(const void *bytes, size_t size)
{
	int32_t length;

	if (size < STORED_BIT_HEAD)
		return false;
	length = stored_number(bytes, 0);
	return length >= 0 && size == STORED_BIT_HEAD + ((size_t) length + 7) / 8;
}

#endif /* HNSWC_STORED_FORM_H */
