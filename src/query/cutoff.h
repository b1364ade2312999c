/*
 * cutoff.h: the greatest distance that a scan's filter lets pass.
 */
#ifndef HNSWC_CUTOFF_H
#define HNSWC_CUTOFF_H

#include "postgres.h"

#include "nodes/execnodes.h"

/*
 * The conditions of a scan's filter that limit the distance, such as "distance < 0.5", at which the
 * scan can end early. Allocated for as long as the query runs.
 */
typedef struct Cutoff Cutoff;

/*
 * For the planner: marks a condition as one that hides no row from the current user, who could
 * leave it out (MARK_OWN_CONDITION).
 */
extern void cutoff_mark_own(Node *condition);

/*
 * Finds the conditions that limit the distance in the filter of an index scan (IndexScanState) or a
 * filtered scan (CustomScanState). The node scans `index` in the order of the distance `ordering`.
 * Returns NULL if there is no such condition.
 */
extern Cutoff *cutoff_find(PlanState *node, const OpExpr *ordering, Oid index);

/*
 * Returns true if a distance limit, the x of "distance < x", may be computed and applied only for
 * visible rows that pass *guard: conditions that precede the limit in the filter, or NULL if
 * none is needed. This is required if ending the scan could reveal the distance of a row that the
 * user must not see. It is also required if computing the limit could raise an error, unless the
 * scan has called cutoff_distance() since it was started (`is_computed`).
 */
extern bool cutoff_guard(const Cutoff *cutoff, bool is_computed, ExprState **guard);

/*
 * Returns the conditions of the filter that do not limit the distance, if they may be evaluated for
 * rows beyond that limit: no rows are hidden, and they run no costly function, user code or
 * subquery. Otherwise returns NULL. They may raise errors for such rows, which the caller has to
 * catch.
 */
extern ExprState *cutoff_other_conditions(Cutoff *cutoff);

/*
 * Returns the greatest distance from `query`, the vector that the scan searches for, at which a row
 * can pass the filter. The unit is the distance operator's. Returns INFINITY if there is no limit,
 * and -INFINITY if no row passes. Evaluates the expressions that the distance is compared with,
 * which may raise errors.
 */
extern double cutoff_distance(const Cutoff *cutoff, Datum query);

#endif /* HNSWC_CUTOFF_H */
