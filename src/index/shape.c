/*
 * shape.c: computes what follows from the shape of an index; see shape.h.
 */
#include "postgres.h"

#include "index/shape.h"

CodeSpec
shape_rerank_spec(const IndexShape *shape)
{
	CodeSpec spec = shape->spec;

	spec.bits = shape->rerank == RERANK_HALF ? CODE_BITS_HALF : CODE_BITS_EXACT;
	return spec;
}

uint32
shape_vector_size(const IndexShape *shape)
{
	CodeSpec spec = shape_rerank_spec(shape);

	return shape->spec.bits == CODE_BITS_EXACT || shape->rerank == RERANK_TABLE ? 0
																				: code_size(&spec);
}
