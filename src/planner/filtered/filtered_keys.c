/*
 * filtered_keys.c: estimates the number of keys in the array of a subquery.
 *
 *	doc_id = ANY (ARRAY(SELECT id FROM docs WHERE owner = 5))
 *
 * PostgreSQL assumes that an array of unknown value has ten elements. But the subquery is planned
 * before the paths of the table are made, so its plan already has an estimated number of rows. The
 * functions here correct the selectivity of the condition, and make the table's size estimate and
 * paths again. So all plans are compared with the same number of rows.
 *
 * This is done only if the query is ordered by a distance for which the table has an index of this
 * extension. The plans of other queries do not change.
 */
#include "postgres.h"

#include <math.h>

#include "am/am.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/paths.h"
#include "parser/parsetree.h"
#include "planner/filtered/filtered.h"
#include "planner/path.h"
#include "planner/standard_paths.h"

/* Number of elements that PostgreSQL assumes for an array of unknown value. */
#define UNKNOWN_KEYS 10

/* Returns the subquery whose result is the array, or NULL if the array is something else. */
static const SubPlan *
find_subquery(const PlannerInfo *root, const Node *array)
{
	const Param *param = (const Param *) array;
	ListCell *cell;

	if (!IsA(param, Param) || param->paramkind != PARAM_EXEC)
		return NULL;
	foreach (cell, root->init_plans)
	{
		const SubPlan *subplan = lfirst_node(SubPlan, cell);

		if (subplan->subLinkType == ARRAY_SUBLINK &&
			linitial_int(subplan->setParam) == param->paramid)
			return subplan;
	}
	return NULL;
}

/* Returns the table whose column a subquery returns, and its OID in *relid; or else NULL. */
static const RelOptInfo *
table_of_keys(const PlannerInfo *root, const SubPlan *subplan, Oid *relid)
{
	const PlannerInfo *subroot = list_nth(root->glob->subroots, subplan->plan_id - 1);
	const Query *query = subroot->parse;
	const Var *key = (Var *) strip_implicit_coercions(
		(Node *) linitial_node(TargetEntry, query->targetList)->expr);

	if (!IsA(key, Var) || key->varlevelsup > 0 ||
		rt_fetch(key->varno, query->rtable)->rtekind != RTE_RELATION)
		return NULL;
	*relid = rt_fetch(key->varno, query->rtable)->relid;
	return subroot->simple_rel_array[key->varno];
}

/*
 * Returns true if the keys of a subquery come from `table`. The subquery has to read the same table
 * with the same number of expected rows, which indicates the same conditions.
 */
static bool
gives_keys(const PlannerInfo *root, const RelOptInfo *table, const SubPlan *subplan)
{
	Oid relid;

	return table != NULL && table->reloptkind == RELOPT_BASEREL &&
		   subplan->subLinkType == ARRAY_SUBLINK &&
		   table->rows == planner_subplan_get_plan(root, subplan)->plan_rows &&
		   table_of_keys(root, subplan, &relid) != NULL &&
		   relid == planner_rt_fetch(table->relid, root)->relid;
}

bool
filtered_gives_keys(const PlannerInfo *root, const RelOptInfo *table)
{
	ListCell *cell;

	foreach (cell, root->init_plans)
		if (gives_keys(root, table, lfirst_node(SubPlan, cell)))
			return true;
	return false;
}

/*
 * Corrects the selectivity of the join between `rel` and `table`, from which the keys come.
 *
 * The join implies the condition (rewrite_keys.c), so all rows of `rel` that the join keeps meet
 * it. The planner applies both selectivities as if they were independent. So the join's selectivity
 * is divided by the condition's selectivity, as PostgreSQL does for conditions that it derives from
 * a join (orclauses.c).
 */
static void
correct_join(PlannerInfo *root, RelOptInfo *rel, RelOptInfo *table, const RestrictInfo *condition)
{
	const Node *column = linitial(castNode(ScalarArrayOpExpr, condition->clause)->args);
	Relids both = bms_union(rel->relids, table->relids);
	SpecialJoinInfo *join = makeNode(SpecialJoinInfo);
	ListCell *cell;

	Assert(!bms_overlap(rel->relids, table->relids));
	join->min_lefthand = join->syn_lefthand = rel->relids;
	join->min_righthand = join->syn_righthand = table->relids;
	join->jointype = JOIN_INNER;
	/* the planner would estimate a join by its foreign key, and ignore the equality */
	foreach (cell, root->fkey_list)
	{
		const ForeignKeyOptInfo *key = lfirst_node(ForeignKeyOptInfo, cell);

		if (key->nkeys == 1 && key->con_relid == rel->relid && key->ref_relid == table->relid)
			root->fkey_list = foreach_delete_current(root->fkey_list, cell);
	}
	/*
	 * It is not known yet which table will be the outer one, and there may be a different equality
	 * for each case.
	 */
	foreach (cell, list_union_ptr(JOIN_EQUALITIES(root, both, rel->relids, table),
								  JOIN_EQUALITIES(root, both, table->relids, rel)))
	{
		RestrictInfo *equality = lfirst_node(RestrictInfo, cell);

		if (list_member(((OpExpr *) equality->clause)->args, column))
			equality->norm_selec =
				Min(clause_selectivity(root, (Node *) equality, 0, JOIN_INNER, join) /
						condition->norm_selec,
					1);
	}
}

/*
 * Corrects the selectivity of a condition. Returns false if it does not compare with the array of a
 * subquery.
 */
static bool
correct_selectivity(PlannerInfo *root, RelOptInfo *rel, RestrictInfo *condition)
{
	const ScalarArrayOpExpr *any = (ScalarArrayOpExpr *) condition->clause;
	const SubPlan *subplan;
	const RelOptInfo *source;
	Oid relid;
	double keys;

	if (!IsA(any, ScalarArrayOpExpr) || !any->useOr || condition->norm_selec <= 0)
		return false;
	subplan = find_subquery(root, lsecond(any->args));
	if (subplan == NULL)
		return false;
	keys = planner_subplan_get_plan(root, subplan)->plan_rows;
	/*
	 * PostgreSQL estimated ten independent conditions, joined by OR. The selectivities of distinct
	 * keys add up. But keys may repeat, so the fraction of their own table is an upper limit.
	 */
	condition->norm_selec = Min(keys * (1 - pow(1 - condition->norm_selec, 1.0 / UNKNOWN_KEYS)), 1);
	source = table_of_keys(root, subplan, &relid);
	if (source != NULL)
		condition->norm_selec = Min(condition->norm_selec, keys / Max(source->tuples, 1));
	/* without a hash table, a row that fails is compared with all keys */
	if (!OidIsValid(any->hashfuncid))
		condition->eval_cost.per_tuple =
			Max(condition->eval_cost.per_tuple, keys * cpu_operator_cost);
	for (int i = 1; i < root->simple_rel_array_size && rel->reloptkind == RELOPT_BASEREL; i++)
	{
		RelOptInfo *table = root->simple_rel_array[i];

		/* if a table is joined with itself, `rel` may look like the table with the keys */
		if (table != rel && gives_keys(root, table, subplan))
			correct_join(root, rel, table, condition);
	}
	return true;
}

/*
 * Returns true if the query is ordered by a distance for which the table has an index of this
 * extension.
 */
static bool
may_order_by_index(PlannerInfo *root, RelOptInfo *rel)
{
	ListCell *cell;

	if (root->query_pathkeys == NIL)
		return false;
	foreach (cell, rel->indexlist)
	{
		IndexOptInfo *info = lfirst_node(IndexOptInfo, cell);

		if (handler_owns_index(info) && (info->indpred == NIL || info->predOK) &&
			path_by_distance(root, rel, info) != NULL)
			return true;
	}
	return false;
}

void
filtered_count_keys(PlannerInfo *root, RelOptInfo *rel)
{
	bool corrected = false;
	ListCell *cell;

	if (root->init_plans == NIL || rel->baserestrictinfo == NIL || !may_order_by_index(root, rel))
		return;
	foreach (cell, rel->baserestrictinfo)
		corrected |= correct_selectivity(root, rel, lfirst_node(RestrictInfo, cell));
	if (!corrected)
		return;
	set_baserel_size_estimates(root, rel);
	standard_paths_recreate(root, rel);
}
