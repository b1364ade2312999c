/*
 * match_paths.h: bitmap scans of an inverted index for the condition words <#> query < 0.
 */
#ifndef HNSWC_MATCH_PATHS_H
#define HNSWC_MATCH_PATHS_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* Adds these paths to a table, unless it has a search that a LIMIT stops. */
extern void match_paths_add(PlannerInfo *root, RelOptInfo *rel);
/* Returns true if a path is one of them. */
extern bool match_is_path(const Path *path);

#endif /* HNSWC_MATCH_PATHS_H */
