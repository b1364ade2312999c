/*
 * replan.h: plans the tables and joins of a query level once more, for a node with two plans.
 */
#ifndef HNSWC_REPLAN_H
#define HNSWC_REPLAN_H

#include "postgres.h"

#include "nodes/pathnodes.h"

typedef struct Replan
{
	PlannerInfo *root; /* a copy of the query level, which the caller may change */
	List *saved;       /* copies of the RelOptInfos, from before they were changed */
} Replan;

/* Adds paths to a table that has neither paths nor children. Returns false if that fails. */
typedef bool (*PathMaker)(Replan *replan, RelOptInfo *rel);

/* replan.c */

/* Starts to plan a query level whose tables and joins have been planned. */
extern Replan replan_begin(const PlannerInfo *root);

/* Allows the caller to change the fields of a table, until replan_end(). */
extern void replan_save(Replan *replan, const RelOptInfo *rel);

/*
 * Replaces the paths of a table and its descendants by paths for the columns of `target`. Returns
 * false if `make` does.
 */
extern bool replan_table(Replan *replan, RelOptInfo *rel, PathTarget *target, PathMaker make);

/* Returns true if the planner has joined all tables of a query level in one exhaustive search. */
extern bool replan_can_join(const PlannerInfo *root);

/* Returns the join of all tables. The smaller joins are in replan->root->join_rel_list. */
extern RelOptInfo *replan_joins(Replan *replan);

/* Gives the tables their own paths back. The new paths stay valid. */
extern void replan_end(Replan *replan);

/* repeatable.c */

/* Returns true if the expressions of a query level may be evaluated by two plans. */
extern bool repeatable_expressions(PlannerInfo *root);

/*
 * For a level with repeatable_expressions(): returns false if a hashed subquery depends on values
 * of an outer query. Each plan would have its own hash table, and only the first plan that runs
 * would notice a new value.
 */
extern bool repeatable_hashed_subqueries(PlannerInfo *root);

/* Returns the base relations of a query level that two plans must not read. */
extern Relids unrepeatable_tables(PlannerInfo *root);

#endif /* HNSWC_REPLAN_H */
