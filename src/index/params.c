/*
 * params.c: computes what follows from the index parameters; see params.h.
 */
#include "postgres.h"

#include "index/params.h"

CodeSpec
params_rerank_spec(const IndexParams *params)
{
	CodeSpec spec = params->spec;

	spec.bits = spec.type == ELEMENT_HALFVEC ? CODE_BITS_HALF : CODE_BITS_EXACT;
	return spec;
}

uint32
params_vector_size(const IndexParams *params)
{
	CodeSpec spec = params_rerank_spec(params);
	bool has_copies = params->rerank == RERANK_INDEX ||
					  (params->kind->copies_near_duplicates && params_has_floats(params));

	return has_copies && params->spec.bits != CODE_BITS_EXACT ? code_size(&spec) : 0;
}
