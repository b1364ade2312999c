/*
 * limit.c: finds the LIMIT that stops a query level, which may be that of an outer query.
 */
#include "postgres.h"

#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "planner/limit.h"
#include "query/order.h"

bool
limit_stops(const PlannerInfo *root)
{
	const PlannerInfo *outer = root->parent_root;

	if (root->tuple_fraction <= 0)
		return false;
	/*
	 * A fraction below 1 may be only the planner's guess for a cursor or for a subquery in an
	 * expression. Trust it if it comes from a LIMIT, of this level or of the outer query.
	 */
	return order_has_limit(root->parse) || root->tuple_fraction >= 1 ||
		   (outer != NULL && root->tuple_fraction == outer->tuple_fraction && limit_stops(outer));
}

double
limit_page_size(PlannerInfo *root)
{
	const Const *count;

	while (root->parent_root != NULL &&
		   (!order_has_limit(root->parse) || order_is_copied_offset(root->parse->limitOffset)))
		root = root->parent_root;
	if (!order_has_limit(root->parse))
		return 0;
	count = (const Const *) estimate_expression_value(root, root->parse->limitCount);
	return IsA(count, Const) && !count->constisnull ? Max(DatumGetInt64(count->constvalue), 1) : 0;
}

void
limit_ignore_offset(PlannerInfo *root)
{
	const Query *query = root->parse;
	bool may_have_offset = query->limitOffset != NULL || root->parent_root != NULL;
	double size = may_have_offset && limit_stops(root) ? limit_page_size(root) : 0;

	if (size == 0)
		return;
	root->tuple_fraction = root->tuple_fraction >= 1 ? Min(root->tuple_fraction, size) : size;
	/* limit_tuples is negative if the OFFSET is unknown, or if the rows are grouped */
	if (order_has_limit(query) &&
		(root->limit_tuples > 0 || (order_is_plain(query) && !query->hasWindowFuncs)))
		root->limit_tuples = size;
}

Cost
limit_cost_of_offset(PlannerInfo *root, const Path *path)
{
	if (root->parse->limitOffset == NULL || !order_has_limit(root->parse))
		return 0;
	if (IsA(path, ProjectionPath))
		return limit_cost_of_offset(root, ((const ProjectionPath *) path)->subpath);
	if (IsA(path, GatherMergePath))
		return limit_cost_of_offset(root, ((const GatherMergePath *) path)->subpath);
	if (!IsA(path, SortPath))
		return 0;
	return path->startup_cost - create_sort_path(root, path->parent,
												 ((const SortPath *) path)->subpath, path->pathkeys,
												 limit_page_size(root))
									->path.startup_cost;
}
