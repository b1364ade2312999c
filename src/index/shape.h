/*
 * shape.h: the properties of an index that are chosen when it is built.
 */
#ifndef HNSWC_SHAPE_H
#define HNSWC_SHAPE_H

#include "postgres.h"

#include "index/centroids.h"
#include "index/format.h"

/* The properties of an index that are chosen when it is built and never change. */
typedef struct IndexShape
{
	CodeSpec spec;
	RerankSource rerank;
	int m;
	int ef_construction;
	int layers;     /* 1: a flat graph, see graph_random_layer(); 0: one with layers */
	int map_stride; /* row map entries per block of the table; 0: no row map */
	int nkeys;      /* number of columns before the vector */
	/* ivfflat: number of inverted lists, and m is 0. Other indexes: 0. */
	uint32 nlists;
	uint64 clusters_size; /* ivfflat: size of the Clusters in bytes; else 0 */
	int nincluded;        /* number of columns after the vector */
	int included_size;    /* bytes that their values take in a node */
	/* Identifies the types whose hash functions were used, see IncludedColumns.types. */
	uint32 included_types;
} IndexShape;

/*
 * Returns the size of the data on the parameter pages, in bytes: the trained parameters of the
 * codes and, for ivfflat, the clusters after them.
 */
static inline uint64
shape_params_size(const IndexShape *shape)
{
	uint64 size = code_params_size(&shape->spec);

	return shape->nlists > 0 ? MAXALIGN(size) + shape->clusters_size : size;
}

/* Returns the address of the clusters within `params`, the data of the parameter pages. */
static inline Clusters *
shape_clusters(const IndexShape *shape, void *params)
{
	return (Clusters *) ((char *) params + MAXALIGN(code_params_size(&shape->spec)));
}

/*
 * Returns the spec for the codes of the lists' centroids. They have at least 8 bits per dimension,
 * because a scan does not find a row that was put into the wrong list.
 */
static inline CodeSpec
cluster_spec(const CodeSpec *nodes)
{
	CodeSpec spec = *nodes;

	spec.type = ELEMENT_VECTOR; /* the mean of vectors of whole numbers has fractions */
	if (spec.bits < CODE_BITS_EXACT)
		spec.bits = 8;
	return spec;
}

/* Returns the spec of the vectors by which candidates are re-ranked. */
extern CodeSpec shape_rerank_spec(const IndexShape *shape);

/* Computes the layout of an index's pages. Raises an error if a slot does not fit on a page. */
extern void shape_layout(const IndexShape *shape, PageLayout *layout);

#endif /* HNSWC_SHAPE_H */
