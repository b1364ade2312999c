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
 * needs, but not the vector. The operator `+` keeps the planner from merging the sorted results one
 * row at a time: with an Append, all servers work at once.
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
 * The queryId that marks the subqueries for partitions; the planner keeps it. PostgreSQL gives a
 * queryId other than 0, a 64-bit hash, only to whole statements.
 */
#define SHARD_QUERY_ID 0x73686172

/*
 * The name of a partition's table in its subquery, which the finished plan still has. PostgreSQL
 * names its own generated entries in this way. Unlike a user's alias, it is only in `eref`.
 */
#define SHARD_TABLE_NAME "*SHARD*"

/* A partition that a query needs. */
typedef struct ShardTable
{
	Oid relid;
	char relkind;
	List *columns; /* column names, as String nodes */
	AttrMap *map;  /* maps the partitioned table's column numbers to the partition's */
} ShardTable;

/* The state of splitting one query. */
typedef struct Shards
{
	Query *query;
	Index table;     /* number of the partitioned table in the query's range table */
	bool has_params; /* the planner knows the values of parameters */
	Node *distance;  /* the call of a distance function in the first sort key */
	List *order;     /* the expressions of ORDER BY */
	List *clauses;   /* a SortGroupClause for each expression of `order` */
	List *shipped;   /* the expressions that each subquery returns */
	List *values;    /* constant expressions that are computed once, before the subqueries run */
	List *returned;  /* `shipped`, with references to `values` */
	List *parents;   /* a RangeTblEntry for each table whose partitions were looked up */
	/* The subqueries' WHERE and LIMIT, with references to `values`. */
	Node *condition;
	Node *limit;
	Index rows_rti;   /* number of the subqueries' UNION in the new range table */
	Index values_rti; /* number of the table of `values` in the new range table */
	bool failed;      /* the query has an expression that cannot be split */
} Shards;

/* split.c */

/*
 * Returns a copy of a query in which all searches of sharded tables are split, at any depth.
 * Returns NULL if there are none. Locks the partitions, as the planner does.
 */
extern Query *shards_split(Query *parse, ParamListInfo params);

/* partitions.c */

/*
 * Returns the partitions whose rows may pass shards->condition, as a list of ShardTable. Returns
 * NIL if there are none, if none of them is a foreign table, or if PostgreSQL could exclude more
 * partitions when the query runs. Locks the partitions, and sets shards->parents.
 */
extern List *shard_tables(Shards *shards, ParamListInfo params);

/* subquery.c */

/*
 * Returns an expression of the query, computed from the columns of the subqueries' results. Adds
 * the columns that it needs to shards->shipped.
 */
extern Node *shard_ship(Node *node, Shards *shards);
/*
 * Returns an expression in which constant parts are replaced by references to the table of values.
 * Adds these parts to shards->values. Sets shards->failed if the expression has a correlated
 * subquery, or an aggregate of an outer query.
 */
extern Node *shard_hoist(Node *node, Shards *shards);
/* Returns a subquery with one row, which computes shards->values, as an entry for FROM. */
extern RangeTblEntry *shard_values(Shards *shards);
/*
 * Returns the subquery for one partition. `depth` is the number of query levels between it and the
 * original query.
 */
extern Query *shard_query(const Shards *shards, const ShardTable *table, int depth);
/* Returns a SELECT without columns and tables. */
extern Query *shard_empty_query(void);
/* Returns an entry for FROM with a subquery. */
extern RangeTblEntry *shard_subquery(Query *query, const char *name);

/* types.c */

/* Returns an expression cast to its base type if its type is a domain. */
extern Node *shard_based(Node *expr);
/*
 * Returns the expression by which a shard returns a column: the column itself or, for an enum, its
 * text.
 */
extern Node *shard_packed(Node *column);
/*
 * Returns the column's value, in its own type, from the result of shard_based() or shard_packed().
 */
extern Node *shard_unpacked(Node *packed, const Var *column);
/*
 * Gives the columns in a subquery for a foreign table types that postgres_fdw sends to the server.
 * The result is no valid SQL here, so this is done while the subquery is being planned.
 */
extern void shard_retype_columns(PlannerInfo *root);

/* partial.c */

/*
 * Installs the hook for hnswc.partial_results, and defines that setting. While it is on, the
 * servers of a query's shards are connected to before the query starts. Servers that cannot be
 * reached are removed from its plan, with a WARNING for each.
 */
extern void partial_init(void);

#endif /* HNSWC_SPLIT_H */
