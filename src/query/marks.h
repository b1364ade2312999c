/*
 * marks.h: values of `location` by which the extension recognizes nodes of an expression.
 *
 * A node has no field for an extension. But PostgreSQL copies its `location` to the plan, ignores
 * it in comparisons, and treats any negative value as "unknown". A plan that is serialized for a
 * parallel worker loses its marks.
 */
#ifndef HNSWC_MARKS_H
#define HNSWC_MARKS_H

typedef enum Mark
{
	/* From -2 down to here: the flags of a distance operator, for its scan (left_out.h). */
	MARK_ALL_FLAGS = -0x10000,
	/* A condition that hides no row. Set by planner/thresholds.c, and read by cutoff.c. */
	MARK_OWN_CONDITION = MARK_ALL_FLAGS - 1,
	/* A coalesce(). Set by expr_with_unreached(), and read by expr_reached_part(). */
	MARK_UNREACHED = MARK_ALL_FLAGS - 2,
	/* A null OFFSET. Set by order_copied_offset(), and read by order_is_copied_offset(). */
	MARK_COPIED_OFFSET = MARK_ALL_FLAGS - 3,
	/* The last arm of an OR in a policy. Set by rewrite_policy.c, and read by filtered_policy.c. */
	MARK_LAST_ARM = MARK_ALL_FLAGS - 4,
} Mark;

#endif /* HNSWC_MARKS_H */
