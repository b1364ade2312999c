/*
 * kinds.h: the kinds of index that this library has.
 */
#ifndef HNSWC_KINDS_H
#define HNSWC_KINDS_H

#include "postgres.h"

#include "index/kind.h"
#include "nodes/parsenodes.h"

/* All kinds, followed by NULL. */
extern const IndexKind *const kinds_all[];

/* A ParallelCheck (planner/planner.h) for the SQL functions of all kinds. */
extern bool kinds_allow_parallel(Query *query, List **tables);

#endif /* HNSWC_KINDS_H */
