/*
 * shape.c: computes what follows from the shape of an index; see shape.h.
 */
#include "postgres.h"

#include "index/shape.h"

CodeSpec
shape_rerank_spec(const IndexShape *shape)
{
	CodeSpec spec = shape->spec;

	spec.bits = spec.type == ELEMENT_HALFVEC ? CODE_BITS_HALF : CODE_BITS_EXACT;
	return spec;
}

uint32
shape_vector_size(const IndexShape *shape)
{
	CodeSpec spec = shape_rerank_spec(shape);
	bool has_copies = shape->rerank == RERANK_INDEX ||
					  (shape->kind->copies_near_duplicates && shape_has_floats(shape));

	return has_copies && shape->spec.bits != CODE_BITS_EXACT ? code_size(&spec) : 0;
}
