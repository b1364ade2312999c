/*
 * searches.h: recognizes paths that return the rows of a vector index, in its order.
 */
#ifndef HNSWC_SEARCHES_H
#define HNSWC_SEARCHES_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* Returns the entries of FROM that a relation belongs to. For a partition, that is its parent. */
static inline Relids
top_relids(const RelOptInfo *rel)
{
	return IS_OTHER_REL(rel) ? rel->top_parent_relids : rel->relids;
}

/* Returns true for the path of a join node. */
extern bool search_is_join_node(const Path *path);

/* Returns the children whose order a path keeps, and whose rows it reads only as it needs them. */
extern List *search_inputs(const Path *path);

/*
 * Returns the number of rows of the tables that a path searches, before any filter. Returns 0 if it
 * does not return rows in the order of a search, as these are found.
 */
extern double search_table_rows(const Path *path);

/* Returns the search of a relation that reaches the LIMIT at the lowest cost, or NULL. */
extern Path *search_best_path(const PlannerInfo *root, const RelOptInfo *rel);

/* Returns the cheapest path that is no search, or NULL. */
extern const Path *search_exact_path(const RelOptInfo *rel);

#endif /* HNSWC_SEARCHES_H */
