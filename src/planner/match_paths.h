/*
 * match_paths.h: bitmap scans of an inverted index for words @@ query and words <#> query < 0.
 */
#ifndef HNSWC_MATCH_PATHS_H
#define HNSWC_MATCH_PATHS_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* Adds these paths to a table. */
extern void match_paths_add(PlannerInfo *root, RelOptInfo *rel);
/* Returns true if a path is one of them. */
extern bool match_is_path(const Path *path);

/*
 * Returns a copy of an index that makes bitmaps for the table's conditions with @@, except the
 * RestrictInfos in `used`. Returns NULL if it serves none. Under row-level security, the bitmap's
 * condition is a constant true.
 */
extern IndexOptInfo *match_required_index(PlannerInfo *root, IndexOptInfo *index, const List *used);

/* Returns false if a bitmap scans an inverted index without a query, or without its keys. */
extern bool match_is_usable(const Path *bitmap);

#endif /* HNSWC_MATCH_PATHS_H */
