/*
 * operator.h: exact distances, if the SQL operators belong to another library.
 *
 * Such operators round differently, and rows have to be returned in their order.
 */
#ifndef HNSWC_OPERATOR_H
#define HNSWC_OPERATOR_H

#include "quantize/quantizer.h"

/*
 * Replaces distance_between() for the distances that decide the order of rows. It may differ only
 * by rounding, or if float32 overflows or underflows. NULL if the operators are ours.
 */
extern double (*code_other_operator)(ElementTypeId type, Metric metric, Elements a, Elements b,
									 size_t n);

/* Returns the SQL operator's result for two vectors of a type; for L2, its square. */
static inline double
code_operator_distance(ElementTypeId type, Metric metric, Elements a, Elements b, size_t n)
{
	return code_other_operator != NULL ? code_other_operator(type, metric, a, b, n)
									   : distance_between(metric, a, b, n);
}

#endif /* HNSWC_OPERATOR_H */
