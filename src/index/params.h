/*
 * params.h: the properties of an index that are chosen when it is built.
 */
#ifndef HNSWC_PARAMS_H
#define HNSWC_PARAMS_H

#include "postgres.h"

#include "index/kind.h"

/* The properties of an index that are chosen when it is built and never change. */
typedef struct IndexParams
{
	const IndexKind *kind;
	CodeSpec spec;
	bool is_array; /* the column has arrays of vectors, and each vector has an entry */
	RerankSource rerank;
	int m;
	int ef_construction;
	int layers;        /* 1: a flat graph, see graph_random_layer(); 0: one with layers */
	int nkeys;         /* number of columns before the vector */
	int key_size;      /* bytes of their ordered key; only set for ivfflat */
	int nincluded;     /* number of included columns */
	int included_size; /* bytes that their values take in a node */
	/* Identifies the types whose hash functions were used, see IncludedColumns.types. */
	uint32 included_types;
} IndexParams;

/* Returns the spec of the vectors by which candidates are re-ranked. */
extern CodeSpec params_rerank_spec(const IndexParams *params);

/* Returns true for the types vector and halfvec. */
static inline bool
params_has_floats(const IndexParams *params)
{
	return params->spec.type == ELEMENT_VECTOR || params->spec.type == ELEMENT_HALFVEC;
}

/* Returns the bytes of the copy of a vector; 0 if no row has one in addition to its code. */
extern uint32 params_vector_size(const IndexParams *params);


#endif /* HNSWC_PARAMS_H */
