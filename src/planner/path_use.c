/*
 * path_use.c: which queries may use an ordered path, although its index may lack rows.
 *
 * The planner assumes that an ordered path returns all rows of the table. But a vector index leaves
 * out nulls and, for cosine, zero vectors. If such rows may exist, path_use() decides:
 *
 *   - A query level with a LIMIT, or a cursor, takes the nearest rows and stops, so it may use the
 *     index. If fewer rows have a vector than the LIMIT asks for, a scan with a filter adds the
 *     others. Without a filter the result is short, as with pgvector. If the planner expects a
 *     short result, the path is a last resort.
 *   - For a level that sorts all its rows and does not stop, the path is a last resort. A sort is
 *     complete and cheaper.
 *   - Some operations look at more rows than the nearest ones: window functions that see later rows
 *     (count(*) OVER (), ntile), WITH TIES, DISTINCT and grouping. Missing rows would make their
 *     results wrong even for the rows that are there. They never get the path, unless they look
 *     only at earlier rows and a LIMIT stops them. If no row is missing, the path is correct for
 *     them, but a last resort if they look at all rows.
 *   - A filter on the vector that nulls pass (v IS NULL, (v <-> $1 < 1) IS NOT FALSE) asks for rows
 *     that are not in the index. The path is never used for it.
 *   - On the nullable side of an outer join or an anti join, a missing row would leave its partner
 *     unmatched. The join does not keep the order either. The path is never used there.
 *
 * A scan may also end before it has returned all rows of the index, depending on the settings. The
 * operations that look at more than the nearest rows then never get the path. Nor does any query
 * that can use an exact index instead.
 *
 * postgres_fdw sends each query as a cursor, so the other server assumes that the query stops
 * early. Only this server knows whether that is true: see path_use_foreign().
 */
#include "postgres.h"

#include <limits.h>

#include "access/genam.h"
#include "am/am.h"
#include "library.h"
#include "optimizer/optimizer.h"
#include "optimizer/tlist.h"
#include "planner/path.h"
#include "planner/path_use.h"
#include "planner/searches.h"
#include "planner/unindexed_rows.h"
#include "query/chain.h"
#include "query/expression.h"
#include "query/left_out.h"
#include "scan/strategy.h"
#include "utils/lsyscache.h"

/*
 * A LIMIT counts as small, which favors a vector index scan over a sort, if the table has at least
 * this number of rows for each row of the LIMIT. Sorting all rows of a smaller table costs at most
 * about two such scans, by the costs of scan/strategy.h.
 */
#define MIN_ROWS_PER_RESULT 50

bool
path_use_takes_few(const PlannerInfo *root, double rows)
{
	bool has_limit =
		root->tuple_fraction >= 1 || (root->tuple_fraction > 0 && root->parse->limitCount != NULL);

	return has_limit && Max(root->tuple_fraction, EXPECTED_LIMIT) * MIN_ROWS_PER_RESULT <= rows;
}

/*
 * Returns true if a query level is not read to its end, because of its own LIMIT, the LIMIT of the
 * outer query, or a cursor.
 */
static bool
is_stopped(const PlannerInfo *root)
{
	if (root->tuple_fraction <= 0)
		return false;
	/*
	 * A fraction below 1 may be only the planner's guess for a subquery in an expression. Trust it
	 * if it comes from a LIMIT, from a cursor at the top level, or unchanged from the outer query.
	 */
	return root->parse->limitCount != NULL || root->query_level == 1 || root->tuple_fraction >= 1 ||
		   (root->parent_root != NULL && root->tuple_fraction == root->parent_root->tuple_fraction);
}

/* Returns true if the rows of a query level keep the order in which its tables return them. */
static bool
keeps_order(const PlannerInfo *root)
{
	return root->sort_pathkeys == NIL || root->query_pathkeys == NIL ||
		   linitial(root->sort_pathkeys) == linitial(root->query_pathkeys);
}

/*
 * Returns true if no window function of a query level depends on later rows. Rows that are equal in
 * a window's order are processed together. So all windows with an ORDER BY need the same first key:
 * the distance by which the index scan is ordered.
 */
static bool
windows_look_back(const Query *query)
{
	const Node *order = NULL;
	ListCell *cell;

	Assert(query->hasWindowFuncs);
	foreach (cell, query->windowClause)
	{
		const WindowClause *window = lfirst_node(WindowClause, cell);
		Node *first;

		if (window->partitionClause != NIL ||
			(window->frameOptions & FRAMEOPTION_END_UNBOUNDED_FOLLOWING))
			return false;
		if (window->orderClause == NIL)
		{
			if (window->frameOptions & (FRAMEOPTION_RANGE | FRAMEOPTION_GROUPS))
				return false;
			continue;
		}
		first = get_sortgroupclause_expr(linitial(window->orderClause), query->targetList);
		if (order != NULL && !equal(order, first))
			return false;
		order = first;
	}
	return !expr_has_forward_window_function((Node *) query->targetList);
}

/*
 * Returns true if a setting may end a scan of the index before it has returned `rows` rows:
 * iterative_scan = off, max_scan_tuples, or ivfflat.max_probes.
 */
static bool
has_limits(const IndexOptInfo *index, double rows)
{
	/* the planner already holds a lock on the index */
	Relation relation = index_open(index->indexoid, NoLock);
	ScanSettings settings = settings_of(relation);

	index_close(relation, NoLock);
	return settings.iterative_scan == ITERATIVE_SCAN_OFF || settings.max_scan_tuples < rows ||
		   settings.reads_part;
}

bool
path_use_may_end_early(const IndexPath *path)
{
	return !(left_out_marks(linitial(path->indexorderbys)) & LEFT_OUT_NO_LIMITS) &&
		   has_limits(path->indexinfo, path->indexinfo->rel->tuples);
}

/* Returns true if a query level groups its rows. */
static bool
is_grouped(const PlannerInfo *root)
{
	const Query *query = root->parse;

	return query->groupClause != NIL || query->groupingSets != NIL || query->hasAggs ||
		   root->hasHavingQual;
}

/*
 * Returns true if grouping, DISTINCT or a window function makes the result of a query level depend
 * on all input rows, not only on the nearest ones.
 */
static bool
looks_at_all(const PlannerInfo *root)
{
	const Query *query = root->parse;
	bool grouped = is_grouped(root);

	if (!grouped && query->distinctClause == NIL && !query->hasWindowFuncs)
		return false;
	return !is_stopped(root) || !keeps_order(root) || (grouped && root->group_pathkeys == NIL) ||
		   (query->hasWindowFuncs && !windows_look_back(query));
}

bool
path_use_is_nullable_side(const PlannerInfo *root, const RelOptInfo *rel)
{
	Relids tables = top_relids(rel);
	ListCell *cell;

	foreach (cell, root->join_info_list)
	{
		const SpecialJoinInfo *join = lfirst_node(SpecialJoinInfo, cell);

		if (!bms_is_subset(bms_union(join->min_lefthand, join->min_righthand), tables) &&
			(bms_overlap(join->syn_righthand, tables) ||
			 (join->jointype == JOIN_FULL && bms_overlap(join->syn_lefthand, tables))))
			return true;
	}
	return false;
}

/* Returns true if the index's table is the only one that a query level reads. */
static bool
is_alone(const PlannerInfo *root, const IndexOptInfo *index)
{
	return index->rel->reloptkind == RELOPT_BASEREL &&
		   bms_equal(index->rel->relids, root->all_baserels);
}

/*
 * Returns true if the planner expects that the index has enough rows for the LIMIT. Also returns
 * true if tables are joined, since the number of rows is not known then.
 */
static bool
is_limit_met(PlannerInfo *root, const IndexOptInfo *index)
{
	const RelOptInfo *rel = index->rel;
	double passing =
		rel->tuples > 0 ? index->tuples * Min(rel->rows / rel->tuples, 1.0) : index->tuples;

	return !is_alone(root, index) || root->limit_tuples <= passing;
}

/*
 * Returns true if LIMIT ... WITH TIES may need rows with null or zero vectors. Their distances are
 * all null or NaN, so they tie if the LIMIT extends to them. That is impossible if there is no
 * filter and the index has many more rows than the LIMIT. The factor of 2 allows for an outdated
 * row count.
 */
static bool
has_last_ties(const PlannerInfo *root, const IndexOptInfo *index)
{
	return root->parse->limitOption == LIMIT_OPTION_WITH_TIES &&
		   !(is_alone(root, index) && index->rel->baserestrictinfo == NIL &&
			 root->limit_tuples > 0 && 2 * root->limit_tuples <= index->tuples);
}

/*
 * Returns true if the path's scan, when the index runs out of rows, can fetch those without a
 * vector from the table, so that the result is complete. Also requires a filter and a small LIMIT:
 * only then is the index scan worth trying although the planner expects it to run out, because many
 * more rows may pass than estimated.
 */
static bool
adds_unindexed_rows(PlannerInfo *root, const IndexPath *path)
{
	const IndexOptInfo *index = path->indexinfo;

	return path_use_takes_few(root, index->rel->tuples) && index->rel->baserestrictinfo != NIL &&
		   handler_vector_column(index) == 0 && index->indpred == NIL &&
		   path_may_read_rows(root, path) && !path_use_may_end_early(path);
}

/*
 * Returns true if an index is not exact, and the query can use an exact one for the same vectors
 * and distance. Their costs cannot be compared, because the results differ.
 */
static bool
has_exact_rival(const IndexOptInfo *info, Oid distance)
{
	const TargetEntry *vector = list_nth(info->indextlist, handler_vector_column(info));
	ListCell *cell;

	foreach (cell, info->rel->indexlist)
	{
		const IndexOptInfo *other = lfirst_node(IndexOptInfo, cell);

		if (other != info && handler_owns_index(other) &&
			(other->indpred == NIL || other->predOK) &&
			equal(linitial_node(TargetEntry, other->indextlist)->expr, vector->expr) &&
			OidIsValid(get_op_opfamily_sortfamily(distance, other->opfamily[0])) &&
			handler_kind(other)->is_exact)
			return !handler_kind(info)->is_exact;
	}
	return false;
}

PathUse
path_use(PlannerInfo *root, const IndexPath *path)
{
	const IndexOptInfo *index = path->indexinfo;
	OpExpr *distance = linitial_node(OpExpr, path->indexorderbys);
	bool at_all = looks_at_all(root);
	/*
	 * True if the result may depend on the last rows of the order: null and zero vectors. They can
	 * change groups and WITH TIES even if a LIMIT stops the query.
	 */
	bool at_last = at_all || is_grouped(root) || has_last_ties(root, index);
	bool for_nulls = unindexed_nulls_wanted(index, linitial(distance->args));
	bool to_end = !is_stopped(root) || !is_limit_met(root, index);

	Assert(handler_owns_index(index));
	if (path_use_is_nullable_side(root, index->rel) || has_exact_rival(index, distance->opno))
		return PATH_NEVER;
	if (!at_last && !for_nulls && !to_end)
		return PATH_FREE;
	if ((at_last && (!handler_kind(index)->has_high_recall || has_limits(index, INT_MAX))) ||
		!unindexed_none(root, index, distance, at_last || for_nulls, at_last))
		return PATH_NEVER;
	if (at_all || (to_end && !handler_kind(index)->has_high_recall &&
				   !path_use_takes_few(root, index->rel->tuples)))
		return PATH_LAST_RESORT;
	if (!to_end || unindexed_none(root, index, distance, true, true))
		return PATH_FREE;
	return adds_unindexed_rows(root, path) ? PATH_FREE : PATH_LAST_RESORT;
}

/* Returns true if the first key of an order is computed from a distance. */
static bool
starts_with_distance(const List *pathkeys)
{
	ListCell *cell;

	if (pathkeys == NIL)
		return false;
	foreach (cell, linitial_node(PathKey, pathkeys)->pk_eclass->ec_members)
		if (expr_has_distance((Node *) lfirst_node(EquivalenceMember, cell)->em_expr))
			return true;
	return false;
}

void
path_use_foreign(const PlannerInfo *root, RelOptInfo *rel)
{
	ListCell *cell;

	if (rel->fdwroutine == NULL || !this_library->plans_foreign_tables ||
		(is_stopped(root) && !looks_at_all(root) && !path_use_is_nullable_side(root, rel)))
		return;
	if (IS_UPPER_REL(rel))
	{
		/*
		 * Hide the FDW from the planning of LIMIT and OFFSET. With an OFFSET, it would add a new
		 * path there that sends the ORDER BY to the remote server, whose approximate vector index
		 * could lose rows.
		 */
		if (starts_with_distance(root->sort_pathkeys))
			rel->fdwroutine = NULL;
		return;
	}
	foreach (cell, rel->pathlist)
	{
		Path *path = lfirst(cell);

		/*
		 * Declare the path unordered, which forces a local sort: a remote vector index could lose
		 * rows. The path cannot be removed instead, because add_path() may have discarded the
		 * unordered foreign path in its favor.
		 */
		if (IsA(path, ForeignPath) && starts_with_distance(path->pathkeys))
			path->pathkeys = NIL;
	}
}
