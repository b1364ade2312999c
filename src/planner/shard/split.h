/*
 * split.h: splits a search of a partitioned table into one subquery for each partition.
 *
 *   SELECT id, title FROM items WHERE category = 7 ORDER BY v <-> $1 LIMIT 10 OFFSET 5
 *
 * over partitions that are foreign tables (postgres_fdw) becomes
 *
 *   SELECT id, title FROM (
 *     (SELECT id, title, v <-> $1 AS distance FROM shard1 WHERE category = 7
 *      ORDER BY v <-> $1 LIMIT 15)
 *     UNION ALL
 *     (SELECT ... FROM shard2 ...)) shards
 *   ORDER BY + distance LIMIT 10 OFFSET 5
 *
 * Each server runs its whole subquery. It returns the distance and the columns that the query
 * needs, so vectors are not transferred just for sorting. The unary `+` hides from the planner that
 * the subqueries are already sorted. It therefore sorts an Append, which can run all servers at
 * once, instead of using a Merge Append, which waits for one server at a time.
 *
 * The result is the same because each of the first 15 rows of the whole table is among the first 15
 * rows of its own partition. If rows are equal in all sort keys, PostgreSQL may return any of them,
 * with or without the split.
 */
#ifndef HNSWC_SPLIT_H
#define HNSWC_SPLIT_H

#include "postgres.h"

#include "access/attmap.h"
#include "executor/execdesc.h"
#include "nodes/params.h"
#include "nodes/parsenodes.h"
#include "nodes/pathnodes.h"

/*
 * The queryId of the generated per-partition subqueries, by which the planner hooks in shard.c
 * recognize them. Other subqueries have 0, because PostgreSQL computes a queryId only for whole
 * statements.
 */
#define SHARD_QUERY_ID 0x73686172

/*
 * The name of a partition's range table entry in its generated subquery. partial.c recognizes the
 * scans of these partitions in a finished plan by this name. It is set only in `eref`, not in
 * `alias`, so a user's alias cannot be mistaken for it. PostgreSQL names its own generated entries
 * in this style.
 */
#define SHARD_TABLE_NAME "*SHARD*"

/* A leaf partition, local or foreign, that remains after partition pruning. */
typedef struct ShardTable
{
	Oid relid;
	char relkind;
	List *columns; /* column names, as String nodes */
	AttrMap *map;  /* maps the partitioned table's column numbers to the partition's */
} ShardTable;

/* Working state for splitting one query. */
typedef struct Shards
{
	Query *query;
	Index table;     /* number of the partitioned table in the query's range table */
	bool has_params; /* parameter values are known at plan time (a custom plan) */
	Node *distance;  /* the call of a distance function in the first sort key */
	List *order;     /* the expressions of ORDER BY */
	List *clauses;   /* a SortGroupClause for each expression of `order` */
	List *shipped;   /* output expressions of each partition's subquery */
	/*
	 * Expressions such as now(), which are the same for all rows but unknown at plan time. A local
	 * one-row subquery computes them once, and the partitions' subqueries refer to its columns.
	 */
	List *values;
	List *returned; /* `shipped`, with Vars in place of the expressions moved to `values` */
	List *parents;  /* RangeTblEntries of the partitioned tables, for plan invalidation */
	/* The subqueries' WHERE and LIMIT, with Vars in place of the expressions moved to `values`. */
	Node *condition;
	Node *limit;
	Index rows_rti;   /* range table index of the UNION ALL in the rewritten query */
	Index values_rti; /* range table index of the one-row subquery that computes `values` */
	bool failed;      /* an expression cannot be moved into the subqueries, so give up */
} Shards;

/* split.c */

/*
 * Returns a copy of a statement in which nearest-neighbor queries of tables with foreign
 * partitions, at any depth, are split. Returns NULL if none can be split. Locks the partitions
 * until the transaction ends, as the planner does.
 */
extern Query *shards_split(Query *parse, ParamListInfo params);

/* partitions.c */

/*
 * Returns the leaf partitions that remain after pruning by shards->condition, as a list of
 * ShardTable. Returns NIL if splitting would not help: no foreign partition remains, or run-time
 * pruning could exclude more partitions. Locks the partitions, and sets shards->parents.
 */
extern List *shard_tables(Shards *shards, ParamListInfo params);

/* subquery.c */

/*
 * Returns a copy of a target list or expression that reads the output of the per-partition
 * subqueries instead of the partitioned table. Adds the columns and sort keys that the subqueries
 * have to return to shards->shipped.
 */
extern Node *shard_ship(Node *node, Shards *shards);
/*
 * Moves the parts of an expression that are the same for all rows but unknown at plan time, such as
 * now(), to shards->values, to be computed once on the local server. Returns the expression with
 * Vars in their place. Sets shards->failed if it has a subquery that cannot be moved, such as a
 * correlated one, an aggregate of an outer query, a whole-row reference or a system column.
 */
extern Node *shard_hoist(Node *node, Shards *shards);
/* Returns a FROM entry for a one-row subquery that computes shards->values. */
extern RangeTblEntry *shard_values(Shards *shards);
/*
 * Returns SELECT ... FROM partition WHERE ... ORDER BY ... LIMIT for one partition. `depth` is its
 * nesting level below shards->query: 2 inside a UNION ALL, or 1 if it is the only partition.
 */
extern Query *shard_query(const Shards *shards, const ShardTable *table, int depth);
/* Returns a SELECT without columns and tables. */
extern Query *shard_empty_query(void);
/* Returns a range table entry for `query` as a subquery in FROM, with the alias `name`. */
extern RangeTblEntry *shard_subquery(Query *query, const char *name);

/* types.c */

/* Returns an expression cast to its base type if its type is a domain. */
extern Node *shard_based(Node *expr);
/*
 * Returns a column in the form in which a partition's subquery returns it. A domain is cast to its
 * base type and an enum to text, because postgres_fdw does not push down user-defined types.
 */
extern Node *shard_packed(Node *column);
/*
 * Reverses shard_based() or shard_packed(): casts `packed` back to the domain or enum type of
 * `column`.
 */
extern Node *shard_unpacked(Node *packed, const Var *column);
/*
 * In the subquery for a foreign partition, declares domain columns as their base type and enum
 * columns as text, so that postgres_fdw pushes their expressions down. The Vars then disagree with
 * the local catalog, so this is done during planning, after other planner hooks have seen the
 * query.
 */
extern void shard_retype_columns(PlannerInfo *root);

/* partial.c */

/* Defines hnswc.partial_results and installs its ExecutorStart hook. */
extern void partial_init(void);

#endif /* HNSWC_SPLIT_H */
