/*
 * join.h: the join node, for searches that are filtered by other tables. See the README.
 *
 *	join_path.c  makes its path, and its two plans
 *	join_lookups.c plans the lookups of the first plan
 *	join_node.c  the executor node, which sorts the rows of the first plan
 *	join_prefilter.c   runs the second plan, in turns with the search
 */
#ifndef HNSWC_JOIN_H
#define HNSWC_JOIN_H

#include "postgres.h"

#include "nodes/extensible.h"
#include "nodes/pathnodes.h"
#include "scan/filter.h"
#include "store/store.h"

/* Maximum number of rows of a table that is read again for each row, instead of a lookup. */
#define MAX_RESCANNED_ROWS 100
/* A pre-filter saves nothing if the joins keep at least this fraction of the rows. */
#define MIN_KEPT_FRACTION 0.9

/* join_path.c */

/*
 * Replaces the searches among the paths of a join by a join node, if it needs and allows one.
 * Removes them, which leaves the exact plan, if a subquery rules out the join node or if the
 * lookups for `rows` results alone would cost more than that plan.
 */
extern void join_path_add(PlannerInfo *root, RelOptInfo *join, double rows);

/* Returns true if a path has no joins, or only nested loops that look up a partner for each row. */
extern bool join_keeps_rows(const Path *path);

/* join_lookups.c */

/*
 * Returns a path that joins the rows of a search with all other tables, in their order; or NULL.
 *
 * Any number of a joined table's rows may pass its conditions. So while the joins are planned,
 * reading it without a lookup has a penalty of MAX_LOOKUP_COST for each row of the search. The
 * planner then materializes only inputs that have no cheap lookup.
 */
extern Path *join_lookup_path(PlannerInfo *root, Path *search, Relids unrepeatable);

/*
 * Returns true if joining `rows` rows of the search costs more than the exact plan, counting the
 * inputs without a cheap lookup. Both costs grow with the rows of a materialized input, so a wrong
 * estimate matters little. A sequential scan is the exception: all of its rows are assumed to pass.
 */
extern bool join_lookups_cost_more(PlannerInfo *root, const Path *path, double rows,
								   const Path *exact);

/* join_node.c */

/*
 * The node's plan. custom_plans has the search with its joins, whose first column is the sort key,
 * the plan of the set, which returns ctid and tableoid, and the required inputs: if one of these
 * has no row, the set is empty. custom_private has the sort operator, whether nulls come first, and
 * the number of rows of the searched table, all as OIDs.
 */
extern const CustomScanMethods join_scan_methods;

/* join_prefilter.c */

/* The rows that pass the joins, as far as they have been collected. */
typedef struct Prefilter
{
	PlanState *plan;
	IndexScanDesc btree; /* if the last join is read directly: its scan, once it has started */
	MemoryContext cxt;
	List *required; /* the required inputs that have not been run yet */
	bool has_key;   /* `btree` has not reached its end */
	List *tables;   /* TableRows, for each partition that has rows */
	bool is_complete;
	double nrows;
	double work; /* cost until now, in the unit of scan/strategy.h */
} Prefilter;

/* The progress of the search that a set competes with. */
typedef struct SearchProgress
{
	double work;        /* cost until now, including the next step */
	double remaining;   /* expected cost until the LIMIT is met */
	double selectivity; /* expected fraction of the table's rows that pass */
	bool is_observed;   /* false if that is only the planner's estimate */
	double table_rows;
	bool has_rows; /* a row has passed */
} SearchProgress;

/* Empties a set. The caller restarts its plan, and these required inputs. */
extern void join_prefilter_reset(Prefilter *prefilter, const List *required);

/* Continues to collect a set, for as long as the search's progress justifies. */
extern void join_prefilter_run(Prefilter *prefilter, const SearchProgress *search);

/* Returns a complete set's rows of one table, by the TIDs that indexes have. Reads their pages. */
extern const TidSet *join_prefilter_tids(Prefilter *prefilter, PageReader *table);

/* Returns the cost of all rows that the nodes of a plan, except searches, have read until now. */
extern double join_cost_of_rows(PlanState *plan);

/*
 * Returns the expected cost of the steps of a plan that may run without returning a row. Index
 * scans with conditions are assumed to read this fraction of their tables.
 */
extern double join_blocking_cost(PlanState *plan, double selectivity);

#endif /* HNSWC_JOIN_H */
