/*
 * unindexed_rows.h: whether an index lacks rows that a query may want.
 *
 * An index has no rows whose vector is null. For cosine it also has no zero vectors, which have no
 * direction. In ascending order of distance these rows come last: the distance of a zero vector is
 * NaN, and nulls come after that. So a query that stops after the nearest rows does not miss them,
 * but a query that looks at all rows does.
 */
#ifndef HNSWC_UNINDEXED_ROWS_H
#define HNSWC_UNINDEXED_ROWS_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* Returns true unless a table's conditions or a NOT NULL constraint exclude nulls of `expr`. */
extern bool unindexed_may_be_null(PlannerInfo *root, const RelOptInfo *rel, const Node *expr);

/*
 * Returns true if no row that passes the table's filter is missing from an index because its vector
 * is null (checked if `nulls`) or zero (checked if `zeros`). If only the index's meta page proves
 * this, a later insert can make it false. LEFT_OUT_NO_NULL or LEFT_OUT_NO_ZERO is then set in
 * `distance`, the path's ORDER BY operator, so that the scan checks again (query/left_out.h). The
 * planner has to hold a lock on the index.
 */
extern bool unindexed_none(PlannerInfo *root, const IndexOptInfo *index, OpExpr *distance,
						   bool nulls, bool zeros);

/*
 * Passes the flag LEFT_OUT_NULLS_FAIL or LEFT_OUT_ZEROS_FAIL to an index scan, in the `location`
 * field of its ORDER BY operator `distance`, if the table's conditions or constraints exclude null
 * or zero vectors. The scan then need not look in the table for such rows.
 */
extern void unindexed_mark_excluded(PlannerInfo *root, const RelOptInfo *rel, OpExpr *distance);

/*
 * Returns true if the table's conditions refer to the indexed expression `element`, or to a column
 * that it is computed from, but may be true if the expression or column is null (v IS NULL). The
 * query then asks for rows that the index lacks, unless a condition excludes a null `element`.
 */
extern bool unindexed_nulls_wanted(const IndexOptInfo *index, Node *element);

/* Returns true if a column has a validated NOT NULL constraint in a table and all its children. */
extern bool unindexed_is_not_null(PlannerInfo *root, const RelOptInfo *rel, AttrNumber column);

#endif /* HNSWC_UNINDEXED_ROWS_H */
