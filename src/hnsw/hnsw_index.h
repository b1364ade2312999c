/*
 * hnsw_index.h: creates and opens the file of an hnsw index.
 */
#ifndef HNSWC_HNSW_INDEX_H
#define HNSWC_HNSW_INDEX_H

#include "postgres.h"

#include "index/state.h"

/* Writes the pages of an index without rows to an empty fork. `params` are those of the codes. */
extern void graph_index_create(Relation index, ForkNumber fork, const IndexShape *shape,
							   const void *params);

/* IndexKind.open */
extern void graph_index_open(Relation index, IndexState *state, const MetaPage *meta);

#endif /* HNSWC_HNSW_INDEX_H */
