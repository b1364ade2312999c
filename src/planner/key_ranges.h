/*
 * key_ranges.h: chooses between an ivfflat index with key columns and other vector indexes.
 */
#ifndef HNSWC_KEY_RANGES_H
#define HNSWC_KEY_RANGES_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/*
 * If an index with key ranges can return the query's order, keeps only the faster kind of search:
 * by one such index, or by the others. Call it before further paths are added to the table.
 */
extern void key_ranges_choose(PlannerInfo *root, RelOptInfo *rel);
/*
 * Returns true if key_ranges_choose() has declined an index, but might take it if the values of the
 * statement's parameters were known.
 */
extern bool key_ranges_need_values(const IndexOptInfo *index);
/*
 * Returns true if a path scans an index with key ranges, and has no other conditions, in a generic
 * plan.
 */
extern bool key_ranges_are_whole_filter(const Path *path);

#endif /* HNSWC_KEY_RANGES_H */
