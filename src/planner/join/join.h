/*
 * join.h: the join node ("Vector Join" in EXPLAIN), for searches that are filtered by other tables.
 *
 * The node's rows come from a vector search with nested loops that look up each row in the other
 * tables. That is slow if few rows pass the joins. So the search alternates with a pre-filter
 * subplan, which runs the joins without distances, and collects a TID set of the rows that pass.
 * Once that is complete, the search considers only these rows. See src/planner/README.
 *
 *   join_path.c       makes the node's path and plan, and plans the pre-filter subplan
 *   join_lookups.c    plans the nested loops above the search
 *   join_node.c       the executor node, which sorts the joined rows
 *   join_prefilter.c  runs the pre-filter subplan
 */
#ifndef HNSWC_JOIN_H
#define HNSWC_JOIN_H

#include "postgres.h"

#include "nodes/extensible.h"
#include "nodes/pathnodes.h"
#include "scan/filter.h"
#include "store/store.h"

/*
 * A joined table with at most this number of rows needs no index lookup: it is cheap enough to scan
 * completely for each row of the vector search.
 */
#define MAX_RESCANNED_ROWS 100
/*
 * If the joins keep at least this fraction of a vector search's rows, it saves nothing to collect
 * the rows that pass in advance (pre-filter).
 */
#define MIN_KEPT_FRACTION 0.9

/* join_path.c */

/*
 * If the joins may drop rows and can safely run twice, replaces the searches among the paths of
 * `join` by the path of a join node. Only removes them, so that all rows are joined and sorted, if
 * the nested loops for `rows` result rows alone would cost more than that. Joins that cannot run
 * twice keep their paths, and PostgreSQL chooses by cost. In all cases, a table's own conditions
 * are then tested before join conditions that may raise an error. `join` must have a search.
 */
extern void join_path_add(PlannerInfo *root, RelOptInfo *join, double rows);

/*
 * Returns true if the nested loops at the top of a path, if any, are cheap and are expected to keep
 * nearly all outer rows. Each has to read its inner side by a lookup or from a small table, and be
 * an unfiltered left join or an unfiltered inner join on a unique key.
 */
extern bool join_keeps_rows(const Path *path);

/* join_lookups.c */

/*
 * Returns nested loops that join the rows of the vector scan `search` with all other tables and
 * keep the distance order; or NULL. The tables in `unrepeatable`, which cannot safely be scanned
 * twice, keep their existing paths.
 *
 * Far more rows of a joined table may pass its conditions than estimated, and a materialized input
 * is reread for each outer row. So while the joins are planned, unparameterized scans have a
 * penalty of MAX_LOOKUP_COST for each row of the searched table. The planner then materializes only
 * inputs that have no cheap index lookup.
 */
extern Path *join_lookup_path(PlannerInfo *root, Path *search, Relids unrepeatable);

/*
 * Returns true if passing `rows` rows of a vector search through the nested loops of `path` costs
 * more than running `exact`, the join's path without a vector index, and sorting all its rows.
 * Counts only the inner sides that have no cheap index lookup. Both costs grow with the rows of a
 * materialized input, so a wrong estimate of those rows matters little. For a materialized
 * sequential scan, all rows of the table are assumed to pass.
 */
extern bool join_lookups_cost_more(PlannerInfo *root, const Path *path, double rows,
								   const Path *exact);

/* join_node.c */

/*
 * The join node's CustomScan. custom_plans has, in this order:
 *   - the vector search with its joins, whose first column is the sort key;
 *   - the pre-filter subplan, which returns ctid and tableoid of the rows that pass the joins;
 *   - any "required inputs": plans of joined tables that must have a row for the join to have one.
 *
 * custom_private has the sort operator, whether nulls come first, and the number of rows of the
 * searched table, all as OIDs.
 */
extern const CustomScanMethods join_scan_methods;

/* join_prefilter.c */

/* A running pre-filter subplan, and the TIDs that it has collected until now. */
typedef struct Prefilter
{
	PlanState *plan;
	IndexScanDesc btree; /* finds the searched table's TIDs for a join key; may be NULL */
	MemoryContext cxt;
	/* PlanStates of joined tables not yet tested for being empty; if one is, no row passes */
	List *required;
	bool has_key; /* `btree` may have more TIDs for the current join key */
	List *tables; /* a TableRows (TID set) for the searched table, or for each partition */
	bool is_complete;
	double nrows;
	double work; /* cost of the subplan until now, in visited graph nodes (scan/strategy.h) */
} Prefilter;

/*
 * The progress of the search, from which join_prefilter_run() decides how much work the pre-filter
 * subplan may do. Costs are in visited graph nodes (scan/strategy.h).
 */
typedef struct SearchProgress
{
	double work;        /* cost of search and joins until now, plus the next batch of candidates */
	double remaining;   /* expected further cost until the LIMIT is met, without a pre-filter */
	double selectivity; /* expected fraction of the table's rows that pass filter and joins */
	bool is_observed;   /* false if no row was tested yet, so `selectivity` is the planner's */
	double table_rows;
	bool has_rows; /* a row of the search has passed the joins, so the result is not empty */
} SearchProgress;

/*
 * Discards the collected TIDs and the counted work. `required` has the PlanStates of the required
 * inputs. The caller has to rescan them and the pre-filter subplan.
 */
extern void join_prefilter_reset(Prefilter *prefilter, const List *required);

/*
 * Resumes the pre-filter subplan. It runs until it ends or has used up a budget that grows with the
 * work of the vector search. Sets prefilter->is_complete once all TIDs are collected.
 */
extern void join_prefilter_run(Prefilter *prefilter, const SearchProgress *search);

/*
 * Returns the TIDs of the rows of one table or partition that pass the joins. Requires
 * prefilter->is_complete. The TIDs are HOT chain roots, as in indexes; the first call may read and
 * share-lock heap pages to find them. The result may include rows that do not pass, and is valid
 * until join_prefilter_reset().
 */
extern const TidSet *join_prefilter_tids(Prefilter *prefilter, PageReader *table);

/*
 * Returns the cost of the rows that the nodes of a plan have returned or filtered out until now, by
 * their instrumentation. The unit is one visited graph node (scan/strategy.h). Leaves out vector
 * scans, which report their own work.
 */
extern double join_cost_of_rows(PlanState *plan);

/*
 * Estimates the work that a plan may do without returning a row, during which it cannot be paused.
 * That is the cost of its scans, in visited graph nodes (scan/strategy.h), if a node filters,
 * hashes, groups or sorts. Otherwise it is 0, because the plan returns each row as it reads it.
 * Index scans with conditions are assumed to read the fraction `selectivity` of their tables.
 */
extern double join_blocking_cost(PlanState *plan, double selectivity);

#endif /* HNSWC_JOIN_H */
