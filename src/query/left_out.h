/*
 * left_out.h: tells a scan that its plan relies on the index having all rows.
 *
 * An index leaves out nulls, and zero vectors for the cosine distance. Some plans are right only
 * while the meta page says that there are none. The first such row invalidates these plans, but a
 * statement may have got its plan before that and its snapshot after it. So the scan compares the
 * meta page with what the planner saw, and reads the table if they differ.
 *
 * An index scan's plan node has no field for an access method. The marks are kept in the `location`
 * of the path's own copy of the distance operator, as a negative number, which PostgreSQL copies
 * to the plan and otherwise treats as "unknown".
 */
#ifndef HNSWC_LEFT_OUT_H
#define HNSWC_LEFT_OUT_H

#include "postgres.h"

#include "nodes/primnodes.h"

/* Kinds of rows that the plan assumes not to exist. */
#define LEFT_OUT_NO_NULL 0x01
#define LEFT_OUT_NO_ZERO 0x02
/* Position of these rows in the plan's order. Without these marks they come last. */
#define LEFT_OUT_NULLS_FIRST 0x04
#define LEFT_OUT_ZEROS_FIRST 0x08
#define LEFT_OUT_ANYWHERE 0x10
/* Kinds of rows that may exist, but cannot pass the table's conditions. */
#define LEFT_OUT_NULLS_FAIL 0x20
#define LEFT_OUT_ZEROS_FAIL 0x40
/* With pgvector the query would be exact, so pgvector's limits for scans do not apply. */
#define LEFT_OUT_NO_LIMITS 0x80

/* Returns the marks of the distance that a path or a scan orders by. */
static inline int
left_out_marks(const OpExpr *distance)
{
	return Max(-1 - distance->location, 0);
}

/* Adds marks to a distance that belongs to a single path. */
static inline void
left_out_mark(OpExpr *distance, int marks)
{
	distance->location = -1 - (left_out_marks(distance) | marks);
}

#endif /* HNSWC_LEFT_OUT_H */
