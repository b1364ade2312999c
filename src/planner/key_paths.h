/*
 * key_paths.h: paths for indexes with key columns.
 */
#ifndef HNSWC_KEY_PATHS_H
#define HNSWC_KEY_PATHS_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/*
 * Adjusts the IndexOptInfo of one of this extension's indexes if it has key columns: a scan then
 * requires a condition on the first column, and supports IS NULL.
 */
extern void key_index_describe(IndexOptInfo *index);
/*
 * Lets a table's indexes use equalities with another deterministic collation than their own, such
 * as owner = current_user::text, and adds the planner's paths for them.
 */
extern void key_conditions_match(PlannerInfo *root, RelOptInfo *rel);
/*
 * Finds the query's conditions that fix the index's key columns to one value or a list of values,
 * for a path that the planner does not make itself. Returns true and sets *clauses to a list of
 * IndexClause in the order of the columns; NIL if the index has no key columns. Returns false if
 * key_count() would be 0.
 */
extern bool key_clauses(PlannerInfo *root, IndexOptInfo *index, List **clauses);
/*
 * Returns the estimated number of graphs that a scan with these IndexClauses searches: 1 if the
 * index has no key columns, or takes ranges of keys. Returns 0 if the scan is not possible, because
 * a key column lacks its condition or because there is a condition on the vector.
 */
extern double key_count(PlannerInfo *root, const IndexOptInfo *index, const List *clauses);
/*
 * Returns the number of values to which a condition limits its key column, or 0 if it is a range.
 */
extern double key_values(PlannerInfo *root, const IndexOptInfo *index, const IndexClause *clause);
/*
 * Returns the RestrictInfos that limit the part of the index which a scan reads. As in a B-tree,
 * these are the conditions up to the first column that is not limited to single values.
 */
extern List *key_bounds(PlannerInfo *root, const IndexPath *path);

/* Returns true if an IndexClause stands for a key union (query/key_conditions.h). */
static inline bool
key_is_union(const IndexClause *clause)
{
	return clause->indexquals == NIL;
}

/* Returns a table's RestrictInfos with @@ that a search of the index applies itself. */
extern List *key_required_words(const IndexOptInfo *index);
/* Returns true if an IndexClause is words @@ query, or words @@ ANY (queries). */
extern bool key_clause_requires_words(const IndexOptInfo *index, const IndexClause *clause);
/* Returns the RestrictInfos by which a path's scan selects its keys. */
extern List *key_path_quals(const IndexPath *path);
/* Returns true if a path's scan finds only rows that pass a condition. */
extern bool key_path_applies(const IndexPath *path, RestrictInfo *condition);

#endif /* HNSWC_KEY_PATHS_H */
