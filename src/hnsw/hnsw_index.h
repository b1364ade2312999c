/*
 * hnsw_index.h: creates and opens the file of an hnsw index.
 */
#ifndef HNSWC_HNSW_INDEX_H
#define HNSWC_HNSW_INDEX_H

#include "postgres.h"

#include "hnsw/hnsw_format.h"
#include "index/state.h"
#include "quantize/centroid_list.h"

/* An opened hnsw index. */
typedef struct GraphState
{
	IndexState common;
	PageLayout layout;
	Quantizer *quantizer; /* for the codes in the nodes */
	bool has_list;        /* of centroids that can grow; see node/centroids.c */
	bool has_second_rows; /* an element's only duplicate is stored in the element itself */
	BlockNumber key_root; /* 0: the index has no key columns */
} GraphState;

/* Returns the whole state of an hnsw index. */
static inline GraphState *
graph_state(const IndexState *state)
{
	Assert(state->params.kind->state_size == sizeof(GraphState));
	return (GraphState *) state;
}

/* Returns the layout of the index that a reader reads. */
static inline const PageLayout *
reader_layout(const PageReader *reader)
{
	return &graph_state(reader->state)->layout;
}

/*
 * Writes the pages of an index without rows to an empty fork. `code_params` are those of the codes.
 */
extern void graph_index_create(Relation index, ForkNumber fork, const IndexParams *params,
							   const void *code_params);

/* IndexKind.open */
extern void graph_index_open(Relation index, IndexState *state, const MetaPage *meta);

/* Appends a copy of a centroid to the list of the state's quantizer. Writes no page. */
extern void graph_index_add_centroid(IndexState *state, const float *centroid);

#endif /* HNSWC_HNSW_INDEX_H */
