/*
 * planner.h: the hooks in PostgreSQL's planner and executor; see README.
 */
#ifndef HNSWC_PLANNER_H
#define HNSWC_PLANNER_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "nodes/pathnodes.h"
#include "nodes/plannodes.h"

/* hooks.c */

/*
 * Returns false if a statement must not have a parallel plan, for a reason that PostgreSQL does not
 * see. Appends the tables on which the answer depends to *tables. It also depends on the role.
 */
typedef bool (*ParallelCheck)(Query *query, List **tables);

/* Installs all hooks. Call it once, when the library is loaded. */
extern void hooks_init(ParallelCheck check);

/*
 * Makes the planner ignore all other indexes of the table that has this index, until it is called
 * with InvalidOid. The caller has to make that call after an error, too. Used to measure the recall
 * of one particular index.
 */
extern void hooks_use_only(Oid index);

/* pages.c */

/*
 * If `output` has a search among several paths, keeps only the path that is cheapest for the first
 * page. `output` is the last upper relation that sorts the rows of a query level.
 */
extern void pages_choose_path(PlannerInfo *root, RelOptInfo *output);

/* pgvector_indexes.c */

/*
 * Disables ordered scans of the table's pgvector indexes that have the same first column, distance
 * operator and predicate as `own`, an index of this extension that replaces them.
 */
extern void pgvector_hide_replaced(const RelOptInfo *rel, const IndexOptInfo *own);

/*
 * Returns a pgvector index that `own` replaces in this way, or the partitioned index that it is a
 * part of. Returns InvalidOid if there is none. The table must be locked.
 */
extern Oid pgvector_find_replaced(Relation own);

/*
 * Restores the ordered scans of pgvector's indexes, which pgvector_hide_replaced() has disabled, if
 * this extension's indexes cannot serve the query, or if the partitions of a table would use a mix
 * of both. Call it after this extension's paths have been added.
 */
extern void pgvector_choose_paths(PlannerInfo *root, RelOptInfo *rel);

/* tenant_indexes.c */

/*
 * If row-level security policies fix the key columns of a vector index, removes the table's indexes
 * for the same distance that lack one of these columns from rel->indexlist.
 */
extern void tenant_indexes_restrict(PlannerInfo *root, RelOptInfo *rel);

/* thresholds.c */

/*
 * If a table has a threshold on a distance among its conditions, changes and marks them in place,
 * so that a scan can end at the threshold even if no row passes the other conditions.
 */
extern void thresholds_prepare(PlannerInfo *root, RelOptInfo *rel);

/* unused_distance.c */

/*
 * In a finished plan, replaces the resjunk column of ORDER BY distance by NULL if an index supplies
 * the order and no node reads the column. This saves detoasting each row's vector.
 */
extern void unused_distance_remove(PlannedStmt *stmt);

#endif /* HNSWC_PLANNER_H */
