/*
 * limit.h: finds the LIMIT that stops a query level, which may be that of an outer query.
 */
#ifndef HNSWC_LIMIT_H
#define HNSWC_LIMIT_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* Returns true if a query level is not read to its end, because of its own or an outer LIMIT. */
extern bool limit_stops(const PlannerInfo *root);

/* Returns the LIMIT that stops a query level, which may be an outer one, or 0 if it is unknown. */
extern double limit_page_size(PlannerInfo *root);

/*
 * Makes the planner expect that a query level is read up to its LIMIT, whatever the OFFSET is. Call
 * it only for a level that is known to have a search, before its paths are compared. See pages.c.
 */
extern void limit_ignore_offset(PlannerInfo *root);
/* Returns the part of a path's cost that the OFFSET has added to the sort at its top, if any. */
extern Cost limit_cost_of_offset(PlannerInfo *root, const Path *path);

#endif /* HNSWC_LIMIT_H */
