/*
 * hnsw_train.h: finds the centroid of a graph that was created on too few rows. See hnsw_train.c.
 */
#ifndef HNSWC_HNSW_TRAIN_H
#define HNSWC_HNSW_TRAIN_H

#include "postgres.h"

#include "index/params.h"
#include "utils/rel.h"

/*
 * Number of elements from which the centroid is computed. Their mean is off by a sixteenth of their
 * distance from it. Even if they are all about one subject, searches of minilm-384 read less than a
 * tenth more pages than with random rows.
 */
#define TRAINING_ELEMENTS 256

/* The detail of an error about corruption. */
#define UNTRAINED_WITHOUT_COPY "The index is untrained, but the element has no stored vector."

/* Returns true if the codes have a centroid, and the index can keep copies to compute it from. */
extern bool graph_is_trainable(const IndexParams *params);

/*
 * Returns true if an insert should call graph_train(). May read all pages of an untrained index.
 * The caller holds no page lock.
 */
extern bool graph_training_is_due(Relation index);

/*
 * Trains an index if it is untrained, and has at least TRAINING_ELEMENTS live elements. The caller
 * keeps inserts away, and holds no page lock. Raises ERRCODE_INDEX_CORRUPTED if an element has no
 * copy.
 */
extern void graph_train(Relation index, bool wal);

#endif /* HNSWC_HNSW_TRAIN_H */
