/*
 * score_node.h: the score node, which returns rows by a score, or the best row of each group. See
 * "Scores and groups" in the README.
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

/* Number of rows that the node is expected to read for each row that it returns. */
#define SCORE_READS_PER_ROW 5

/* A sort key. The aggregate of a GROUP BY stands for its argument in the group's best row. */
typedef struct ScoreKey
{
	Node *expr;
	Oid sortop;
	bool nulls_first;
} ScoreKey;

/* The order and the groups of a score node. The lists have ScoreKeys. */
typedef struct ScoreQuery
{
	List *order;  /* of the result. The first key is the score */
	List *group;  /* NIL if all rows are returned */
	List *within; /* the order in which a group's first row is its best */
	double limit; /* expected number of rows that are used */
} ScoreQuery;

/* The order of a score node's input. */
typedef struct ScoreInput
{
	Node *distance; /* a call of a distance or similarity function */
	bool is_similarity;
	int marks;   /* kinds of rows that the indexes must not lack: see query/left_out.h */
	double rows; /* expected number of rows that are read */
} ScoreInput;

/* score_query.c */

/* Adds a score node to the paths of a query level's ORDER BY. */
extern void score_add_to_order(PlannerInfo *root, RelOptInfo *ordered);

/* Adds a score node to the paths of a subquery with groups, in the order of the outer query. */
extern void score_add_to_subquery(PlannerInfo *root, RelOptInfo *rel);

/* score_path.c */

/*
 * Returns a score node for a query level whose tables have been planned, or NULL if no index helps.
 * `exact` is PostgreSQL's own path for the same result. It must not be in a list of paths, because
 * add_path() frees those.
 */
extern Path *score_path(PlannerInfo *root, const ScoreQuery *ranking, Path *exact);

/* Returns a copy of an expression in which each aggregate is replaced by its first argument. */
extern Node *score_for_one_row(Node *expr);

/* score_input.c */

/*
 * Returns a path for the joined and filtered rows of a query level, nearest first, or NULL if there
 * is none. `target` has the columns. Sets *budget to the number of rows that the scans can read in
 * less time than the exact plan needs.
 */
extern Path *score_input_path(PlannerInfo *root, const ScoreInput *input, PathTarget *target,
							  double *budget);

/* Returns the path key of an expression in its type's default order, or NULL if it is constant. */
extern PathKey *score_pathkey(PlannerInfo *root, Node *expr, bool descending, bool nulls_first);

/* score_column.c */

/* Returns the values that a column can have after the joins. `root` is its PlannerInfo. */
extern ValueRange score_column_range(const Var *column, void *root);

/* cost.c */

/* Returns true if a path is neither rejected nor a last resort. */
extern bool score_may_use(const Path *path);

/*
 * Returns the number of rows that a scan of an index can read in less time than it takes to compute
 * the distances of all rows of its table that pass the filter. For a filtered scan, all may pass.
 */
extern double score_budget(PlannerInfo *root, const IndexOptInfo *index, bool is_filtered_scan);

/* Returns the part of a budget that remains if the rows of `scan` are joined, as in `join`. */
extern double score_join_budget(double budget, const Path *scan, const Path *join);

/* score_node.c */

/*
 * The node's plan. custom_plans has the input and the exact plan, whose columns are the node's own.
 * custom_scan_tlist describes the input's columns. custom_exprs has the score's operands.
 */
extern const CustomScanMethods score_scan_methods;

/* The first column of the input is the distance or similarity. */
#define SCORE_DISTANCE_COLUMN 1

/* The elements of custom_private. A key is an OID list: column, sort operator, and NULLS FIRST. */
typedef enum ScorePrivate
{
	SCORE_EXPRESSION,    /* a Const with a Score */
	SCORE_ORDER,         /* lists of keys, as in ScoreQuery */
	SCORE_GROUP,         /* the same */
	SCORE_WITHIN,        /* the same */
	SCORE_IS_SIMILARITY, /* an Integer, 0 or 1 */
	SCORE_EXACT_COLUMN,  /* an Integer: the score's column in the exact plan */
	SCORE_BUDGET,        /* an Integer: see score_input_path() */
} ScorePrivate;

#endif /* HNSWC_SCORE_NODE_H */
