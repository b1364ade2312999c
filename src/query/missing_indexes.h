/*
 * missing_indexes.h: tells which indexes would spare a scan the rows that its filter rejects.
 */
#ifndef HNSWC_MISSING_INDEXES_H
#define HNSWC_MISSING_INDEXES_H

#include "postgres.h"

#include "nodes/execnodes.h"

typedef struct MissingIndexes MissingIndexes;

/*
 * Finds the conditions in a node's filter that a new index could serve. The result lives as long as
 * the node.
 */
extern MissingIndexes *missing_indexes_open(ScanState *node);

/* Tests these conditions on a row that the filter has rejected, the scan tuple of `context`. */
extern void missing_indexes_sample(MissingIndexes *missing, ExprContext *context);

/*
 * Returns the CREATE INDEX commands that would spare a scan most of the rows that it has tested, or
 * NULL. `passed` is the share of them that passed the filter. The text lasts until the next call
 * that returns one.
 */
extern const char *missing_indexes_hint(MissingIndexes *missing, double passed);

#endif /* HNSWC_MISSING_INDEXES_H */
