/*
 * cutoff.h: the greatest distance that a scan's filter lets pass.
 */
#ifndef HNSWC_CUTOFF_H
#define HNSWC_CUTOFF_H

#include "postgres.h"

#include "nodes/execnodes.h"

/*
 * The conditions of a scan's filter that limit the distance. Allocated for as long as the query
 * runs.
 */
typedef struct Cutoff Cutoff;

/*
 * Finds the conditions that limit the distance in the filter of an index scan (IndexScanState) or a
 * filtered scan (CustomScanState) of `index` that orders by `ordering`. Returns NULL if there are
 * none.
 */
extern Cutoff *cutoff_find(PlanState *node, const OpExpr *ordering, Oid index);

/*
 * Returns true if rows may be hidden, or the limit may fail. It may then be evaluated for, and
 * compared with, only rows that pass the conditions *guard, which is NULL if there are none.
 */
extern bool cutoff_guard(const Cutoff *cutoff, ExprState **guard);

/*
 * Returns the greatest distance from `query`, the vector that the scan searches for, at which a row
 * can pass the filter. The unit is the distance operator's. Returns INFINITY if there is no limit,
 * and -INFINITY if no row passes. Evaluates the expressions that the distance is compared with,
 * which may raise errors.
 */
extern double cutoff_distance(const Cutoff *cutoff, Datum query);

#endif /* HNSWC_CUTOFF_H */
