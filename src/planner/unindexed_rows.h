/*
 * unindexed_rows.h: rows that an index does not have, and which paths may do without them.
 *
 * An index has no rows whose vector is null. For cosine it also has no zero vectors, which have no
 * direction. In ascending order of distance these rows come last: the distance of a zero vector is
 * NaN, and nulls come after that. So a query that stops after the nearest rows does not miss them,
 * but a query that looks at all rows does.
 */
#ifndef HNSWC_MISSING_H
#define HNSWC_MISSING_H

#include "postgres.h"

#include "nodes/pathnodes.h"

typedef enum PathUse
{
	PATH_FREE,        /* the path may be used at its normal cost */
	PATH_LAST_RESORT, /* used only if the user has disabled all other paths */
	PATH_NEVER,
} PathUse;

/*
 * Returns true if an index lacks no row that passes the table's filter and has a null (`nulls`) or
 * a zero vector (`zeros`). `distance` is what a path orders by. If the result depends on the
 * index's meta page, it is marked: see query/left_out.h. The planner has to hold a lock on the
 * index.
 */
extern bool unindexed_none(PlannerInfo *root, const IndexOptInfo *index, OpExpr *distance,
						   bool nulls, bool zeros);

/* Tells whether an ordered path returns all rows that the query level needs. */
extern PathUse path_use(PlannerInfo *root, const IndexPath *path);

#endif /* HNSWC_MISSING_H */
