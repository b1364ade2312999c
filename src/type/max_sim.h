/*
 * max_sim.h: reads arrays of vectors, and computes max_sim() of two of them.
 */
#ifndef HNSWC_MAX_SIM_H
#define HNSWC_MAX_SIM_H

#include "postgres.h"

#include "quantize/quantizer.h"

/* The vectors of a document or a query. It points into a detoasted array. */
typedef struct VectorArray
{
	ElementTypeId type; /* ELEMENT_VECTOR, ELEMENT_HALFVEC or ELEMENT_INT8VEC */
	int count;          /* at least 1 */
	int dims;           /* of each vector */
	const char *first;  /* the first vector, with its header */
	Size stride;        /* bytes from one vector to the next */
} VectorArray;

/*
 * Returns true and sets *id if an SQL type is vector, halfvec or int8vec, or a domain over one of
 * them. The type is recognized by its input function.
 */
extern bool vector_array_element(Oid type, ElementTypeId *id);

/*
 * Checks a detoasted array of vectors of this type. `name` is "document" or "query", for messages.
 *
 * Raises an error if the array is empty, has several dimensions, or has null elements; if a vector
 * is corrupted; and if a vector does not have `dims` dimensions. If `dims` is 0, the first vector
 * determines them.
 */
extern VectorArray vector_array_open(const struct varlena *value, ElementTypeId type,
									 const char *name, int dims);

/* Converts a vector, counted from 0, to floats. Raises an error if an element is not finite. */
extern void vector_array_get(const VectorArray *array, int position, float *vector);

/*
 * Returns max_sim() of two detoasted arrays of vectors of this type. Raises the errors of the two
 * functions above.
 */
extern double vector_array_max_sim(ElementTypeId type, const struct varlena *document,
								   const struct varlena *query);

#endif /* HNSWC_MAX_SIM_H */
