/*
 * dense.h: common code of the dense types, which store one number for each dimension (vector,
 * halfvec, int8vec). Some functions are also used by sparsevec.
 *
 * Functions that do not access elements are in dense.c and dense_text.c. They get a DenseType,
 * which has the type's name and limits. Functions with a loop over elements are in the
 * dense_*.inc.h files. A type includes these after it has defined its element; vector.c lists the
 * names to define.
 */
#ifndef HNSWC_DENSE_H
#define HNSWC_DENSE_H

#include "postgres.h"

#include <math.h>

#include "fmgr.h"
#include "lib/stringinfo.h"
#include "utils/array.h"

#include "compat.h"
#include "parse_vector.h"

typedef struct DenseType
{
	const char *name;    /* the type's SQL name, for error messages */
	const char *example; /* the text of a value, for error messages */
	int max_dim;         /* maximum number of dimensions of a value */
	/* an element is between these numbers, but none of them, before it is rounded to the type */
	float low;
	float high;
	/* zeros are not stored, so a number must not be rounded to zero */
	bool sparse;
	/* elements are whole numbers: casts round, but a text must not have a fraction */
	bool whole;
} DenseType;

extern const DenseType vector_type;
extern const DenseType halfvec_type;
extern const DenseType int8vec_type;
extern const DenseType sparsevec_type;

/* The largest max_dim of all dense types, which is the buffer size that a text parser needs. */
#define DENSE_MAX_DIM 16000

/* Raises an error unless 1 <= dim <= type->max_dim. */
extern void dense_check_dim(const DenseType *type, int dim);

/*
 * Raises an error if a value has `dim` dimensions, but a column, cast or aggregate requires
 * `expected`. -1 allows any number.
 */
extern void dense_check_expected(int32 expected, int dim);

/*
 * Raises the error of dense_check_expected(). If the elements `x` are not NULL, it has a hint if
 * they look like the halves of numbers with decimal commas.
 */
pg_noreturn extern void dense_unexpected(int32 expected, const float *x, int dim);

/* Raises the error that two operands have different dimensions. */
pg_noreturn extern void dense_different(const DenseType *type, int a, int b);

/* Raises an error if the operands of a function have different numbers of dimensions. */
static inline void
dense_check_same(const DenseType *type, int a, int b)
{
	if (unlikely(a != b))
		dense_different(type, a, b);
}

/*
 * Defines the comparison operator `name` of a type. compare(fcinfo) compares the two arguments and
 * returns -1, 0 or 1.
 */
#define COMPARISON_OPERATOR(name, compare, op) \
	PG_FUNCTION_INFO_V1(name);                 \
	Datum name(PG_FUNCTION_ARGS)               \
	{                                          \
		PG_RETURN_BOOL(compare(fcinfo) op 0);  \
	}

/* Raises the error that a number is NaN, infinite, or out of the range of the type's elements. */
pg_noreturn extern void dense_bad_element(const DenseType *type, float value);

/* Returns true if a number can be rounded to an element of the type. */
static inline bool
dense_fits(const DenseType *type, float value)
{
	return value > type->low && value < type->high;
}

/* Raises an error if a number cannot be an element of the type. */
static inline void
dense_check_element(const DenseType *type, float value)
{
	if (unlikely(!dense_fits(type, value)))
		dense_bad_element(type, value);
}

/*
 * Returns the type modifier of a column declared as name(n). `args` has n as text. Raises an error
 * if n is out of range.
 */
extern int32 dense_typmod(const DenseType *type, ArrayType *args);

/* Raises the error that a text is invalid from byte `at` on. */
pg_noreturn extern void dense_bad_text(const DenseType *type, const char *text, const char *at);

/*
 * Parses a number at `p`, a part of `text`, and white space around it. Returns the character after
 * it. Raises an error if the number cannot be an element of the type.
 */
extern const char *dense_parse_number(const DenseType *type, const char *text, const char *p,
									  float *value);

/*
 * Parses a text in a form of parse_vector.h into x, which has room for DENSE_MAX_DIM floats.
 * Returns the number of elements, at least 1. Raises an error if the text is invalid.
 */
extern int dense_parse(const DenseType *type, const char *text, float *x);

/*
 * Read from and append to a binary message n numbers of `element_size` bytes, 1, 2 or 4, in network
 * byte order. Reading raises an error if the message is too short.
 */
extern void dense_receive(StringInfo message, void *x, int n, Size element_size);
extern void dense_send(StringInfo message, const void *x, int n, Size element_size);

/* Raises an error if a message that should have the binary form of a value is a text. */
extern void dense_check_binary(const DenseType *type, const StringInfoData *message);

/* Raises an error if the reserved field of a binary message is not zero. */
extern void dense_check_unused(int unused);

/*
 * Returns the number of elements of an array. Raises an error if it has more than one dimension or
 * contains NULLs.
 */
extern int dense_check_array(ArrayType *array);

/* Returns a new array of n zeros, each with `element_size` bytes. */
extern ArrayType *dense_array_new(Oid type, Size element_size, int n);

/*
 * Copies the n elements of an array of int2, int4, float4, float8 or numeric to floats.
 * dense_check_array() has to be called first.
 */
extern void dense_array_floats(ArrayType *array, int n, float *x);

/*
 * Returns the elements of the state of avg(): a float8 array with the number of values, followed by
 * a sum for each dimension. Before the first value the state is {0}. Raises an error if the array
 * is not a valid state; `name` is the calling function's, for the message.
 */
extern float8 *dense_state(const DenseType *type, ArrayType *array, const char *name);
/* Returns a new state for `dim` dimensions. */
extern ArrayType *dense_state_new(int dim);

#define DENSE_STATE_DIM(array) (ARR_DIMS(array)[0] - 1)

#endif /* HNSWC_DENSE_H */
