/*
 * left_out.h: tells a scan that its plan relies on the index having all rows.
 *
 * An index leaves out nulls, and zero vectors for the cosine distance. Some plans are right only
 * while the meta page says that there are none. The first such row invalidates these plans, but a
 * statement may have got its plan before that and its snapshot after it. So the scan compares the
 * meta page with what the planner saw, and reads the table if they differ.
 *
 * An index scan's plan node has no field for an access method. So the planner's assumptions are
 * passed as marks (the LEFT_OUT_* flags). They are kept in the `location` of the path's own copy of
 * the distance operator (marks.h).
 */
#ifndef HNSWC_LEFT_OUT_H
#define HNSWC_LEFT_OUT_H

#include "postgres.h"

#include "nodes/primnodes.h"
#include "query/marks.h"

/* The plan is correct only if the table has no null vectors, or no zero vectors, respectively. */
#define LEFT_OUT_NO_NULL 0x01
#define LEFT_OUT_NO_ZERO 0x02
/*
 * Position in the query's order of rows with a null or zero vector, in case the scan finds some
 * although the plan assumed none. By default they come last. LEFT_OUT_ANYWHERE means that the
 * position is unknown, so the scan raises an error.
 */
#define LEFT_OUT_NULLS_FIRST 0x04
#define LEFT_OUT_ZEROS_FIRST 0x08
#define LEFT_OUT_ANYWHERE 0x10
/* Rows with a null or zero vector may exist, but the query's conditions reject them. */
#define LEFT_OUT_NULLS_FAIL 0x20
#define LEFT_OUT_ZEROS_FAIL 0x40
/*
 * The scan ignores settings that end it early, such as hnsw.max_scan_tuples, because pgvector would
 * answer this query exactly, without its index.
 */
#define LEFT_OUT_NO_LIMITS 0x80
/*
 * The filter must not run twice for a row, so the scan leaves it to the executor. See
 * repeatable_filter() in planner/replan.h.
 */
#define LEFT_OUT_VOLATILE_FILTER 0x100
/* Only rows that satisfy the partial index's predicate pass the filter. */
#define LEFT_OUT_FILTER_HAS_PREDICATE 0x200

/* Returns the LEFT_OUT_* flags that the planner has stored in a scan's ORDER BY operator. */
static inline int
left_out_marks(const OpExpr *distance)
{
	return Max(-1 - distance->location, 0);
}

/*
 * Adds LEFT_OUT_* flags to the `location` of an ORDER BY operator. The operator is changed in
 * place, so it must not be shared with another path.
 */
static inline void
left_out_mark(OpExpr *distance, int marks)
{
	distance->location = -1 - (left_out_marks(distance) | marks);
	Assert(distance->location >= MARK_ALL_FLAGS);
}

#endif /* HNSWC_LEFT_OUT_H */
