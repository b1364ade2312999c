/*
 * replan.h: plans the tables and joins of a query level once more, for join nodes and score nodes,
 * whose children are two different plans for the same tables.
 */
#ifndef HNSWC_REPLAN_H
#define HNSWC_REPLAN_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* State for planning a query level's tables and joins a second time, to get alternative paths. */
typedef struct Replan
{
	PlannerInfo *root; /* a copy of the level's PlannerInfo, which the caller may change */
	List *saved;       /* the original contents of changed RelOptInfos, for replan_end() */
} Replan;

/*
 * Callback of replan_table(): adds paths to a plain table or leaf partition, whose pathlist has
 * been emptied. Returns false if it cannot make a path.
 */
typedef bool (*PathMaker)(Replan *replan, RelOptInfo *rel);

/* replan.c */

/*
 * Starts planning a query level again, after PostgreSQL has planned its tables and joins. The
 * caller has to call replan_end().
 */
extern Replan replan_begin(const PlannerInfo *root);

/* Saves a table's RelOptInfo, so that the caller may change it. replan_end() restores it. */
extern void replan_save(Replan *replan, const RelOptInfo *rel);

/*
 * Replaces the paths of a table and its descendants by paths for the columns of `target`. `make`
 * creates the paths of each table without children. Returns false if a call of `make` fails.
 */
extern bool replan_table(Replan *replan, RelOptInfo *rel, PathTarget *target, PathMaker make);

/*
 * Returns true if replan_joins() can be used: the planner has joined all tables of the query level
 * in one exhaustive search, not in parts (join_collapse_limit) or by GEQO.
 */
extern bool replan_can_join(const PlannerInfo *root);

/*
 * Runs the join search again with the tables' current paths, and returns the join of all tables.
 * The smaller joins are in replan->root->join_rel_list.
 */
extern RelOptInfo *replan_joins(Replan *replan);

/*
 * Ends the replanning of a query level: restores the RelOptInfos that replan_save() saved, with
 * their original paths. Paths made since replan_begin() stay valid.
 */
extern void replan_end(Replan *replan);

/* repeatable.c */

/*
 * Returns true if it is safe to evaluate a query level's expressions twice in one execution:
 * neither the level nor its SubPlans have volatile functions or row locks, and the SubPlans read
 * only inputs that give the same rows each time. Also returns false if a hashed subquery depends on
 * values of an outer query: each plan would have its own hash table, and only the first plan that
 * runs would notice a new value.
 */
extern bool repeatable_expressions(PlannerInfo *root);

/*
 * Returns true if the filter of a table's scan may be evaluated twice for a row: by the index
 * scan, and then by the executor. Otherwise the filter is called volatile: it has a volatile
 * function, or a subquery with a volatile function, a row lock, or an input that is not repeatable.
 */
extern bool repeatable_filter(PlannerInfo *root, const Path *scan);

/*
 * Returns the base relations of a query level that must not be read twice in one execution, because
 * they might return other rows or have side effects: foreign tables and TABLESAMPLE, for example.
 */
extern Relids unrepeatable_tables(PlannerInfo *root);

#endif /* HNSWC_REPLAN_H */
