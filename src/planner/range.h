/*
 * range.h: queries for all rows within a distance, with hnswc.range_scan = on.
 */
#ifndef HNSWC_RANGE_H
#define HNSWC_RANGE_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* The setting hnswc.range_scan. */
extern bool hnsw_range_scan;

/*
 * Adds paths for this extension's indexes to a table's paths, one for each condition that limits a
 * distance. Does nothing if the setting is off.
 */
extern void range_paths_add(PlannerInfo *root, RelOptInfo *rel);

/*
 * Returns true if an index path ends at a limit of the distance that it orders by, and if the index
 * has all rows within that limit. Returns false if the setting is off.
 */
extern bool range_ends(PlannerInfo *root, const IndexPath *path);

/*
 * Returns the number of rows that the path is expected to read: those within the limit. Searches
 * the index to count them if the vector and the limit are known, and if the user may see all rows.
 */
extern double range_rows(PlannerInfo *root, const IndexPath *path);

/* range_selectivity.c */

/*
 * Estimates the number of an index's rows within a distance of a vector, in the unit of the
 * index's operator. The caller holds a lock on the index. Raises the errors of a scan.
 */
extern double range_estimate_rows(Relation index, Datum query, double distance);

#endif /* HNSWC_RANGE_H */
