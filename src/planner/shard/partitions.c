/*
 * partitions.c: partition pruning for a split search.
 *
 * The planner prunes the partitions of a partitioned table, but not a list of subqueries, one for
 * each partition. So this file calls the planner's pruning itself, for each level of partitions,
 * with the values of parameters if they are known.
 *
 * PostgreSQL can also prune at run time, by values that are unknown at plan time. That saves more
 * than splitting the query does, and a split query would lose it. So shard_tables() returns NIL if
 * a condition allows run-time pruning.
 */
#include "postgres.h"

#include "access/table.h"
#include "catalog/partition.h"
#include "catalog/pg_class.h"
#include "compat.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/prep.h"
#include "parser/parsetree.h"
#include "partitioning/partdesc.h"
#include "partitioning/partprune.h"
#include "planner/shard/split.h"
#include "rewrite/rewriteManip.h"
#include "utils/lsyscache.h"
#include "utils/partcache.h"
#include "utils/rel.h"

/* State of collecting, in `tables`, the leaf partitions that remain after plan-time pruning. */
typedef struct Search
{
	Relation top; /* the partitioned table in the query's FROM */
	ParamListInfo params;
	List *tables;
	List *parents; /* RangeTblEntries of the partitioned tables visited, for plan invalidation */
	bool has_remote;
	bool waits; /* values known only at run time could prune some of `tables` */
} Search;

/*
 * Returns a minimal planner state for one table, sufficient for folding constants and for pruning
 * partitions.
 */
static PlannerInfo *
shard_root(RangeTblEntry *rte, ParamListInfo params)
{
	PlannerInfo *root = makeNode(PlannerInfo);

	root->parse = makeNode(Query);
	root->parse->commandType = CMD_SELECT;
	root->parse->rtable = list_make1(rte);
	root->glob = makeNode(PlannerGlobal);
	root->glob->boundParams = params;
	root->query_level = 1;
	root->planner_cxt = CurrentMemoryContext;
	return root;
}

/*
 * Expression mutator that puts a null constant in place of each operator argument whose value is
 * known only at run time: a Param, or a Var that is not of the partitioned table (varno 1).
 * live_partitions() uses the result to detect run-time pruning. `operand` is a flag: it is not NULL
 * if `node` is a direct argument of an operator.
 */
static Node *
unknown_as_null(Node *node, void *operand)
{
	const Var *var = (const Var *) node;

	if (node == NULL)
		return NULL;
	if (IsA(node, Param) || (IsA(node, Var) && (var->varlevelsup > 0 || var->varno != 1)))
		return operand == NULL
				   ? node
				   : (Node *) makeNullConst(exprType(node), exprTypmod(node), exprCollation(node));
	if (!IsA(node, List))
		operand = IsA(node, OpExpr) || IsA(node, ScalarArrayOpExpr) ? node : NULL;
	return expression_tree_mutator(node, unknown_as_null, operand);
}

/*
 * Returns the PartitionDesc indexes of the partitions that remain after plan-time pruning. Sets
 * *waits if run-time pruning could exclude more. To detect that, the table is also pruned with
 * nulls in place of the run-time values: comparing the partition key with null matches no
 * partition, so the result changes if a run-time value matters for pruning.
 */
static Bitmapset *
live_partitions(RelOptInfo *table, List *conditions, bool *waits)
{
	Bitmapset *least;
	Bitmapset *live;

	table->baserestrictinfo = (List *) unknown_as_null((Node *) conditions, NULL);
	least = prune_append_rel_partitions(table);
	table->baserestrictinfo = conditions;
	live = prune_append_rel_partitions(table);
	*waits |= !bms_equal(live, least);
	return live;
}

/* Returns a ShardTable for `rel`, a leaf partition of the queried table `top`. */
static ShardTable *
table_of(Relation rel, Relation top)
{
	TupleDesc desc = RelationGetDescr(rel);
	ShardTable *table = palloc0(sizeof(ShardTable));

	table->relid = RelationGetRelid(rel);
	table->relkind = rel->rd_rel->relkind;
	table->map = BUILD_ATTRMAP(desc, RelationGetDescr(top));
	for (int i = 0; i < desc->natts; i++)
	{
		Form_pg_attribute column = TupleDescAttr(desc, i);

		table->columns =
			lappend(table->columns,
					makeString(pstrdup(column->attisdropped ? "" : NameStr(column->attname))));
	}
	return table;
}

/*
 * Prunes the partitions of `rel` by the conditions, recursively, and adds the remaining leaf
 * partitions to search->tables. In the conditions, the columns of `rel` have varno 1.
 */
static void
add_partitions(Search *search, Relation rel, List *conditions)
{
	RangeTblEntry *rte = makeNode(RangeTblEntry);
	PlannerInfo *root = shard_root(rte, search->params);
	RelOptInfo *info;
	PartitionDesc desc;
	Bitmapset *live;
	int i = -1;

	Assert(rel->rd_rel->relkind == RELKIND_PARTITIONED_TABLE);
	check_stack_depth();
	rte->rtekind = RTE_RELATION;
	rte->relid = RelationGetRelid(rel);
	rte->relkind = rel->rd_rel->relkind;
	rte->rellockmode = AccessShareLock;
	rte->inh = true;
	rte->eref = makeAlias(RelationGetRelationName(rel), NIL);
	search->parents = lappend(search->parents, copyObject(rte));
	SET_CHECKED_USER(root->parse, rte, InvalidOid);
	setup_simple_rel_arrays(root);
	info = build_simple_rel(root, 1, NULL);
	conditions = make_ands_implicit((Expr *) canonicalize_qual(
		(Expr *) eval_const_expressions(root, (Node *) make_ands_explicit(conditions)), false));
	live = live_partitions(info, conditions, &search->waits);
	desc = PartitionDirectoryLookup(root->glob->partition_directory, rel);
	while ((i = bms_next_member(live, i)) >= 0)
	{
		Relation child = try_table_open(desc->oids[i], AccessShareLock);

		/* Skip a partition that was detached and dropped after the PartitionDesc was built. */
		if (child == NULL)
			continue;
		if (child->rd_rel->relkind == RELKIND_PARTITIONED_TABLE)
			add_partitions(search, child,
						   map_partition_varattnos(copyObject(conditions), 1, child, rel));
		else
			search->tables = lappend(search->tables, table_of(child, search->top));
		search->has_remote |= child->rd_rel->relkind == RELKIND_FOREIGN_TABLE;
		/* Keep the lock until the transaction ends, as the planner does. */
		table_close(child, NoLock);
	}
	DestroyPartitionDirectory(root->glob->partition_directory);
}

List *
shard_tables(Shards *shards, ParamListInfo params)
{
	Relation rel =
		table_open(rt_fetch(shards->table, shards->query->rtable)->relid, AccessShareLock);
	Search search = {.top = rel, .params = params};
	Node *condition = copyObject(shards->condition);

	ChangeVarNodes(condition, (int) shards->table, 1, 0);
	add_partitions(&search, rel, condition == NULL ? NIL : list_make1(condition));
	table_close(rel, NoLock);
	shards->parents = search.parents;
	return search.has_remote && !search.waits ? search.tables : NIL;
}
