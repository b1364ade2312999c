/*
 * searches.h: recognizes searches among the planner's paths.
 */
#ifndef HNSWC_SEARCHES_H
#define HNSWC_SEARCHES_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/*
 * Returns the entries of FROM that a relation belongs to. For a partition, that is its topmost
 * parent.
 */
static inline Relids
top_relids(const RelOptInfo *rel)
{
	return IS_OTHER_REL(rel) ? rel->top_parent_relids : rel->relids;
}

/* Returns true for the path of a join node (join/join.h). */
extern bool search_is_join_node(const Path *path);

/*
 * Returns the child paths whose order `path` keeps and which it reads only on demand, such as the
 * outer side of a nested loop. A LIMIT above `path` also stops a vector scan in these children.
 */
extern List *search_inputs(const Path *path);

/*
 * Returns the total number of rows, before any filter, of the tables whose vector indexes give a
 * path its order. Returns 0 if the path is parameterized or does not stream rows from a vector
 * index, so this also tests whether a path gets its order from such an index.
 */
extern double search_table_rows(const Path *path);

/*
 * Returns true if a path streams the rows of a search or a score node, also by subqueries and
 * groups.
 */
extern bool search_is_in(const Path *path);

/*
 * Returns the search among a relation's paths that fills the LIMIT at the lowest cost, or NULL.
 * Ignores last resorts.
 */
extern Path *search_best_path(const PlannerInfo *root, const RelOptInfo *rel);

/* Returns a relation's cheapest unparameterized path that is not a search, or NULL. */
extern const Path *search_exact_path(const RelOptInfo *rel);

#endif /* HNSWC_SEARCHES_H */
