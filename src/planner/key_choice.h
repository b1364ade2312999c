/*
 * key_choice.h: chooses among a table's vector indexes, if one of them has key columns.
 */
#ifndef HNSWC_KEY_CHOICE_H
#define HNSWC_KEY_CHOICE_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/*
 * If an index with key columns can return the query's order, withdraws the slower vector indexes.
 * If the keys are unknown, as in tenant = $1, also makes its search win over the exact plan. Call
 * it before further paths are added to the table.
 */
extern void key_choice_make(PlannerInfo *root, RelOptInfo *rel);
/*
 * `keyed` searches one tenant's graph in an index such as (tenant, embedding). Returns true if an
 * ordinary index on the query's other conditions is faster, even for the largest tenant. If a
 * fraction s of the table's n rows pass the other conditions, the ordinary index reads at most
 * s * n rows, and the graph search LIMIT / s.
 */
extern bool key_choice_filter_is_narrower(PlannerInfo *root, const IndexPath *keyed);
/*
 * Returns true if key_choice_make() has declined an index, but might take it if the values of the
 * statement's parameters were known.
 */
extern bool key_ranges_need_values(const IndexOptInfo *index);
/*
 * Returns true if a path scans an index with key ranges, and has no other conditions, in a generic
 * plan.
 */
extern bool key_ranges_are_whole_filter(const Path *path);

#endif /* HNSWC_KEY_CHOICE_H */
