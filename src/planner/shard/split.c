/*
 * split.c: splits a vector search into one subquery for each partition (shard); see split.h.
 *
 * A query is split if it takes the nearest rows of one partitioned table, or of a view or subquery
 * that only selects from one, and if only sorting happens before its LIMIT (order_is_plain()).
 *
 * A query is not split if it
 *   - locks rows, or has LIMIT ... WITH TIES;
 *   - reads a table with row-level security;
 *   - has volatile functions;
 *   - has a condition with a correlated subquery;
 *   - uses a row as a whole.
 *
 * For a query that is not split, the planner merges sorted partitions, as it does without this
 * extension.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_type.h"
#include "compat.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "optimizer/tlist.h"
#include "parser/parsetree.h"
#include "query/chain.h"
#include "query/expression.h"
#include "query/order.h"
#include "query/subtransaction.h"
#include "planner/shard/split.h"
#include "rewrite/rewriteManip.h"
#include "utils/builtins.h"

/* State for splitting the searches of a statement. */
typedef struct Split
{
	Query *statement;
	ParamListInfo params;
	bool done; /* at least one query has been rewritten to per-partition subqueries */
} Split;

/*
 * Returns true if an entry of FROM is a view or subquery that only selects columns and rows from
 * one table.
 */
static bool
is_selection(const RangeTblEntry *rte)
{
	return rte->rtekind == RTE_SUBQUERY && !rte->security_barrier &&
		   order_is_selection(rte->subquery);
}

/*
 * Returns true if a query's only FROM entry is a partitioned table, or a simple view or subquery
 * over one. Whole-row references, TABLESAMPLE and row-level security make the result false.
 */
static bool
reads_partitions(Query *query)
{
	Index table = order_only_table(query);
	const RangeTblEntry *rte = rt_fetch(table, query->rtable);
	bool is_partitioned = rte->rtekind == RTE_RELATION && rte->inh &&
						  rte->relkind == RELKIND_PARTITIONED_TABLE && rte->tablesample == NULL &&
						  rte->securityQuals == NIL;

	return (is_selection(rte) ? reads_partitions(rte->subquery) : is_partitioned) &&
		   !order_uses_whole_row(query, table);
}

/*
 * Returns true if a query has the form SELECT ... FROM partitioned_table ORDER BY ... LIMIT. This
 * is a cheap first test for splitting it. split_query() checks for a distance and for foreign
 * partitions.
 */
static bool
is_candidate(Query *query)
{
	return order_only_table(query) != 0 && query->limitOption == LIMIT_OPTION_COUNT &&
		   order_first_key(query) != NULL && reads_partitions(query) && !order_is_too_deep(query);
}

static bool
has_candidate(Node *node, void *arg)
{
	if (node == NULL)
		return false;
	if (!IsA(node, Query))
		return expression_tree_walker(node, has_candidate, arg);
	return is_candidate((Query *) node) || query_tree_walker((Query *) node, has_candidate, arg, 0);
}

/*
 * Pulls up the simple view or subquery in a query's FROM, so that the query reads the underlying
 * table directly. The planner's own pull-up comes too late, because queries are split before
 * planning.
 */
static void
pull_up_selection(Query *query)
{
	Index number = order_only_table(query);
	RangeTblEntry *rte = rt_fetch(number, query->rtable);
	Query *selection = rte->subquery;

	OffsetVarNodes((Node *) selection, list_length(query->rtable), 0);
	IncrementVarSublevelsUp((Node *) selection, -1, 1);
	COMBINE_TABLES(query, selection);
	query->targetList = (List *) REPLACE_VARS((Node *) query->targetList, number, rte,
											  selection->targetList, &query->hasSubLinks);
	query->jointree->quals = REPLACE_VARS(query->jointree->quals, number, rte,
										  selection->targetList, &query->hasSubLinks);
	query->jointree->quals =
		(Node *) make_and_qual(selection->jointree->quals, query->jointree->quals);
	query->jointree->fromlist = selection->jointree->fromlist;
	query->hasSubLinks |= selection->hasSubLinks;
	query->hasRowSecurity |= selection->hasRowSecurity;
	/*
	 * The entry remains in the range table for its permission checks, as after the planner's own
	 * pull-up. The subquery's tables are now in the query's range table.
	 */
	rte->subquery = shard_empty_query();
	rte->eref->colnames = NIL;
	rte->alias = rte->eref;
}

/*
 * Copies the query's ORDER BY to shards->order (expressions) and shards->clauses, and sets
 * shards->distance to the vector distance inside the first sort key. Returns false if that key is
 * not computed from a distance, or if ORDER BY, WHERE, LIMIT or OFFSET has a volatile function.
 */
static bool
find_order(Shards *shards)
{
	ListCell *cell;
	Chain chain;
	Node *first;

	Assert(shards->order == NIL && shards->query->sortClause != NIL);
	shards->clauses = copyObject(shards->query->sortClause);
	foreach (cell, shards->clauses)
	{
		Node *expr = get_sortgroupclause_expr(lfirst(cell), shards->query->targetList);

		shards->order = lappend(shards->order,
								IsA(expr, Var) ? shard_based(copyObject(expr)) : copyObject(expr));
	}
	first = linitial(shards->order);
	if (!chain_find(first, &chain) || !contain_vars_of_level(first, 0))
		return false;
	shards->distance = chain.nsteps == 0 ? first : chain.steps[chain.nsteps - 1].source;
	return !expr_is_volatile((Node *) shards->order) &&
		   !expr_is_volatile(shards->query->jointree->quals) &&
		   !expr_is_volatile(shards->query->limitCount) &&
		   !expr_is_volatile(shards->query->limitOffset);
}

/* Returns the query `shard1 UNION ALL shard2 UNION ALL ...`, or the only query of the list. */
static Query *
union_of(List *queries)
{
	Query *all = shard_empty_query();
	Node *tree = NULL;
	ListCell *cell;

	if (list_length(queries) == 1)
		return linitial(queries);
	foreach (cell, linitial_node(Query, queries)->targetList)
	{
		TargetEntry *entry = lfirst_node(TargetEntry, cell);

		all->targetList =
			lappend(all->targetList, makeTargetEntry((Expr *) makeVarFromTargetEntry(1, entry),
													 entry->resno, pstrdup(entry->resname), false));
	}
	foreach (cell, queries)
	{
		RangeTblRef *ref = makeNode(RangeTblRef);
		SetOperationStmt *both;
		ListCell *column;

		Assert(list_length(lfirst_node(Query, cell)->targetList) == list_length(all->targetList));
		all->rtable = lappend(all->rtable, shard_subquery(lfirst(cell), "shard"));
		ref->rtindex = list_length(all->rtable);
		if (tree == NULL)
		{
			tree = (Node *) ref;
			continue;
		}
		both = makeNode(SetOperationStmt);
		both->op = SETOP_UNION;
		both->all = true;
		both->larg = tree;
		both->rarg = (Node *) ref;
		foreach (column, all->targetList)
		{
			Node *expr = (Node *) lfirst_node(TargetEntry, column)->expr;

			both->colTypes = lappend_oid(both->colTypes, exprType(expr));
			both->colTypmods = lappend_int(both->colTypmods, exprTypmod(expr));
			both->colCollations = lappend_oid(both->colCollations, exprCollation(expr));
		}
		tree = (Node *) both;
	}
	all->setOperations = tree;
	return all;
}

static void
add_table(Query *query, RangeTblEntry *rte, bool lateral)
{
	RangeTblRef *ref = makeNode(RangeTblRef);

	rte->lateral = lateral;
	query->rtable = lappend(query->rtable, rte);
	ref->rtindex = list_length(query->rtable);
	/*
	 * Prepend: the caller adds a LATERAL subquery before the entry that it refers to, but in FROM
	 * it has to come after that entry.
	 */
	query->jointree->fromlist = lcons(ref, query->jointree->fromlist);
}

/*
 * Returns a subquery for each partition (ShardTable) in `parts`, and makes the target list of
 * shards->query refer to their output. Returns NIL, and leaves the query unchanged, if an
 * expression cannot be moved into the subqueries.
 */
static List *
shard_queries(Shards *shards, List *parts)
{
	Query *query = shards->query;
	int depth = list_length(parts) > 1 ? 2 : 1;
	List *entries = (List *) shard_ship((Node *) query->targetList, shards);
	List *queries = NIL;
	ListCell *cell;

	shards->limit = shard_hoist(order_limit_with_offset(query), shards);
	shards->returned = (List *) shard_hoist((Node *) shards->shipped, shards);
	if (shards->failed)
		return NIL;
	foreach (cell, parts)
		queries = lappend(queries, shard_query(shards, lfirst(cell), depth));
	query->targetList = entries;
	return queries;
}

/*
 * If `query` is an ORDER BY distance LIMIT query on a table with foreign partitions, splits it in
 * place if possible, and sets split->done. Does not recurse into its subqueries.
 */
static void
split_query(Query *query, Split *split)
{
	Shards shards = {.query = query};
	List *parts;
	List *queries;

	if (!is_candidate(query))
		return;
	while (is_selection(rt_fetch(order_only_table(query), query->rtable)))
		pull_up_selection(query);
	shards.table = order_only_table(query);
	shards.rows_rti = list_length(query->rtable) + 1;
	shards.values_rti = shards.rows_rti + 1;
	shards.has_params = split->params != NULL;
	if (!find_order(&shards))
		return;
	shards.condition = shard_hoist(query->jointree->quals, &shards);
	parts = shards.failed ? NIL : shard_tables(&shards, split->params);
	if (parts == NIL)
		return;
	queries = shard_queries(&shards, parts);
	if (queries == NIL)
		return;
	query->jointree = makeFromExpr(NIL, NULL);
	add_table(query, shard_subquery(union_of(queries), "shards"), shards.values != NIL);
	if (shards.values != NIL)
		add_table(query, shard_values(&shards), false);
	/*
	 * List the partitioned tables of all levels in the range table, so that a cached plan is
	 * invalidated if one of them gains or loses a partition.
	 */
	query->rtable = list_concat(query->rtable, shards.parents);
	if (list_length(parts) > 1)
		/* A unary + hides that the subqueries are already sorted; see split.h. */
		order_replace_key(query, expr_plus(NULL, order_first_key(query)));
	split->done = true;
}

static bool
split_queries(Node *node, void *split)
{
	if (node == NULL)
		return false;
	if (!IsA(node, Query))
		return expression_tree_walker(node, split_queries, split);
	split_query((Query *) node, split);
	return query_tree_walker((Query *) node, split_queries, split, 0);
}

static void
split_statement(void *split)
{
	(void) split_queries((Node *) ((Split *) split)->statement, split);
}

Query *
shards_split(Query *parse, ParamListInfo params)
{
	Split split = {.params = params};

	if (!has_candidate((Node *) parse, NULL))
		return NULL;
	split.statement = copyObject(parse);
	/*
	 * Catch errors in a subtransaction: partition pruning folds constants, which may fail even in a
	 * subquery that the planner would have optimized away.
	 */
	return subtransaction_try(split_statement, &split) && split.done ? split.statement : NULL;
}
