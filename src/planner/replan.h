/*
 * replan.h: plans the tables and joins of a query level once more, for a node with two plans.
 */
#ifndef HNSWC_REPLAN_H
#define HNSWC_REPLAN_H

#include "postgres.h"

#include "nodes/execnodes.h"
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
extern bool repeatable_expressions(const PlannerInfo *root);

/* Returns the base relations of a query level that two plans must not read. */
extern Relids unrepeatable_tables(const PlannerInfo *root);

/*
 * Replaces the paths of a subquery in FROM that two plans must not read. The new path runs it once,
 * and stores its rows. A LATERAL subquery is not changed.
 */
extern void repeatable_store(PlannerInfo *root, RelOptInfo *rel);

/*
 * Initializes the plans of a node, as css->custom_ps. Each use of a hashed subquery with parameters
 * gets a state of its own, because only the first user of a state notices that they have changed.
 * Returns all PlanStates that the node has to end.
 */
extern List *repeatable_init_plans(CustomScanState *css, int eflags);

#endif /* HNSWC_REPLAN_H */
