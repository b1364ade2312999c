/*
 * score_node.h: the score node, which returns rows by a score, or the best row of each group. See
 * "Scores and groups" in src/planner/README.
 *
 *	score_query.c       recognizes the queries
 *	score_path.c        makes the node's path and plan
 *	score_input.c       makes its input, which is ordered by distance
 *	score_column.c      finds the values that a column can have
 *	score_node.c        the executor node
 */
#ifndef HNSWC_SCORE_NODE_H
#define HNSWC_SCORE_NODE_H

#include "postgres.h"

#include "nodes/extensible.h"
#include "nodes/pathnodes.h"
#include "query/chain.h"
#include "query/interval.h"

/*
 * Planner's estimate of how many nearest rows have to be read per row of the LIMIT, before no
 * farther row can sort earlier by an ORDER BY such as distance - rating.
 */
#define SCORE_READS_PER_ROW 5

/*
 * A sort or group key of a score node. If `expr` contains min(x) or max(x), the node evaluates x on
 * the one row that it keeps of each group, which has that minimum or maximum, instead of
 * aggregating.
 */
typedef struct ScoreKey
{
	Node *expr;
	Oid sortop;
	bool nulls_first;
} ScoreKey;

/* The ORDER BY, grouping and LIMIT for a score node. The lists have ScoreKeys. */
typedef struct ScoreQuery
{
	List *order;  /* sort keys of the result; the first (the score) contains the distance */
	List *group;  /* keys of GROUP BY or DISTINCT ON; NIL if the query has no groups */
	List *within; /* sort keys within a group; only the group's first row is returned */
	double limit; /* expected LIMIT, without the OFFSET */
} ScoreQuery;

/* Requirements for a score node's input: the child that returns the query's rows nearest first. */
typedef struct ScoreInput
{
	Node *distance; /* a call of a distance or similarity function */
	bool is_similarity;
	/*
	 * LEFT_OUT_NO_NULL and LEFT_OUT_NO_ZERO (query/left_out.h): the table must have no null or zero
	 * vectors, because an index omits them and their score may not sort last.
	 */
	int marks;
	double rows; /* expected number of rows that the score node reads */
} ScoreInput;

/* score_query.c */

/*
 * Adds the path of a score node to `ordered`, the upper relation for ORDER BY, if the query has a
 * LIMIT and sorts by an expression of a distance and other columns, or sorts groups by their best
 * row, as with min(distance).
 */
extern void score_add_to_order(PlannerInfo *root, RelOptInfo *ordered);

/*
 * Adds a path with a score node to the subquery `rel`, if the subquery picks the best row of each
 * group (GROUP BY with min() or max(), or DISTINCT ON), and the outer query sorts these rows by a
 * value computed from a distance and has a LIMIT.
 */
extern void score_add_to_subquery(PlannerInfo *root, RelOptInfo *rel);

/* score_path.c */

/*
 * Returns the path of a score node, which produces the order and groups of `ranking` from a vector
 * index, or NULL if no index helps. The query level's tables must have been planned. `exact` is
 * PostgreSQL's own path for the same result, and becomes the node's fallback. It must not be in a
 * pathlist, where add_path() could free it.
 */
extern Path *score_path(PlannerInfo *root, const ScoreQuery *ranking, Path *exact);

/*
 * Returns a copy of an expression in which each aggregate is replaced by its first argument. So 1 -
 * min(d) becomes 1 - d, which can be evaluated for a single row of a group.
 */
extern Node *score_for_one_row(Node *expr);

/* score_input.c */

/*
 * Returns a path for the joined and filtered rows of a query level, nearest first, or NULL if there
 * is none. `target` has the path's output columns. Sets *budget to the number of rows that the
 * index scans may read before the score node should fall back to the exact plan.
 */
extern Path *score_input_path(PlannerInfo *root, const ScoreInput *input, PathTarget *target,
							  double *budget);

/* Returns the path key of an expression in its type's default order, or NULL if it is constant. */
extern PathKey *score_pathkey(PlannerInfo *root, Node *expr, bool descending, bool nulls_first);

/* score_column.c */

/*
 * Returns the range of values that a column can have, according to its type, CHECK constraints and
 * the query's conditions. Includes null if an outer join can produce it. `root` is the query
 * level's PlannerInfo.
 */
extern ValueRange score_column_range(const Var *column, void *root);

/* cost.c */

/*
 * Returns true if an index path may supply rows, nearest first, to a score node. It may not if its
 * cost was raised to forbid it or make it a last resort, as is done if the index may miss rows that
 * the query needs.
 */
extern bool score_may_use(const Path *path);

/*
 * Returns the number of rows that a score node may read from an index before it falls back to the
 * exact plan. Reading the allowed rows takes SCORE_BUDGET_FRACTION of the estimated time for
 * computing the distances of all rows that pass the table's filter. For a filtered scan, all rows
 * are assumed to pass.
 */
extern double score_budget(PlannerInfo *root, const IndexOptInfo *index, bool is_filtered_scan);

/*
 * Scales down `budget`, the number of rows that a score node may read from the path `scan`, to
 * allow for the cost of joining each row. `join` is the path with the joins above `scan`.
 */
extern double score_join_budget(double budget, const Path *scan, const Path *join);

/* score_node.c */

/*
 * Methods of the score node's CustomScan. custom_plans has two children: the input, ordered by
 * distance, and the exact plan, which has the same output columns as the node. custom_scan_tlist
 * describes the input's columns. custom_exprs has the row-independent parts of the first sort key,
 * such as parameters.
 */
extern const CustomScanMethods score_scan_methods;

/* Attribute number of the distance or similarity in the input rows of a score node. */
#define SCORE_DISTANCE_COLUMN 1

/*
 * Positions in custom_private of a score node's plan. Each sort or group key is an OID list of
 * three elements: the input's column number, the sort operator, and 1 for NULLS FIRST or else 0.
 */
typedef enum ScorePrivate
{
	SCORE_EXPRESSION,    /* a bytea Const: the compiled first sort key (query/score.h) */
	SCORE_ORDER,         /* a List: the sort keys of the result */
	SCORE_GROUP,         /* a List: the keys of GROUP BY or DISTINCT ON, or NIL */
	SCORE_WITHIN,        /* a List: the sort keys that choose a group's best row, or NIL */
	SCORE_IS_SIMILARITY, /* an Integer: 1 if the input has a similarity (a negated distance) */
	SCORE_EXACT_COLUMN,  /* an Integer: first sort key's column in the plan without vector index */
	SCORE_BUDGET,        /* an Integer: rows to read from vector indexes before giving up on them */
} ScorePrivate;

#endif /* HNSWC_SCORE_NODE_H */
