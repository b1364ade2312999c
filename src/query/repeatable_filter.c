/*
 * repeatable_filter.c: tells whether a scan may evaluate its filter before the executor does.
 */
#include "postgres.h"

#include "compat.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "query/repeatable_filter.h"

/*
 * Returns true if the plan of a subquery in a filter may give another result when run again: it has
 * volatile functions, or a kind of node that is not listed here as safe.
 */
static bool
is_volatile_plan(PlanState *node, void *arg)
{
	const Plan *plan = node->plan;
	void *more = NULL; /* the node's expressions besides its target list and qual */

	switch (nodeTag(plan))
	{
		case T_Result:
			more = ((const Result *) plan)->resconstantqual;
			break;
		case T_FunctionScan:
			more = ((const FunctionScan *) plan)->functions;
			break;
		case T_ValuesScan:
			more = ((const ValuesScan *) plan)->values_lists;
			break;
		case T_HashJoin:
		case T_MergeJoin:
		case T_NestLoop:
			more = ((const Join *) plan)->joinqual;
			break;
		case T_Limit:
			more =
				list_make2(((const Limit *) plan)->limitCount, ((const Limit *) plan)->limitOffset);
			break;
		case T_WindowAgg:
			more = list_make2(((const WindowAgg *) plan)->startOffset,
							  ((const WindowAgg *) plan)->endOffset);
			break;
		case T_Agg:
		case T_Append:
		case T_BitmapAnd:
		case T_BitmapHeapScan:
		case T_BitmapIndexScan:
		case T_BitmapOr:
		case T_CteScan:
		case T_Gather:
		case T_GatherMerge:
		case T_Group:
		case T_Hash:
		case T_IncrementalSort:
		case T_IndexOnlyScan:
		case T_IndexScan:
		case T_Material:
		case T_Memoize:
		case T_MergeAppend:
		case T_ProjectSet:
		case T_RecursiveUnion:
		case T_SeqScan:
		case T_SetOp:
		case T_Sort:
		case T_SubqueryScan:
		case T_Unique:
		case T_WorkTableScan:
			break;
		default:
			return true;
	}
	return contain_volatile_functions((Node *) list_make3(plan->targetlist, plan->qual, more)) ||
		   planstate_tree_walker(node, is_volatile_plan, arg);
}

bool
repeatable_filter(const PlanState *node)
{
	ListCell *cell;

	if (node->plan->qual == NIL)
		return true;
	if (contain_volatile_functions((Node *) node->plan->qual))
		return false;
	foreach (cell, node->subPlan)
		if (is_volatile_plan(lfirst_node(SubPlanState, cell)->planstate, NULL))
			return false;
	return true;
}
