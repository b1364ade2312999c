/*
 * path_use.c: which queries may use an ordered path, although its index may lack rows.
 *
 * The planner assumes that an ordered path returns all rows of the table. But a vector index leaves
 * out nulls and, for cosine, zero vectors. If such rows may exist, path_use() decides:
 *
 *   - A query level with a LIMIT takes the nearest rows and stops, so it may use the index. If
 *     fewer rows have a vector than the LIMIT asks for, the scan adds the others from the table. If
 *     it cannot read the table, the path is a last resort. An index with key columns stores
 *     these rows, so its scan needs no table. Before format 10 it does not, and is a last resort
 *     if the planner expects a short result.
 *   - For a level that sorts all its rows and does not stop, the path is a last resort. A sort is
 *     complete and cheaper. That includes a cursor, which may be read to its end.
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
 * postgres_fdw sends each query as a cursor. Without a LIMIT, that is exact if the other server has
 * hnswc with default settings, but not if it has pgvector: see path_use_foreign().
 */
#include "postgres.h"

#include <limits.h>

#include "access/genam.h"
#include "access/table.h"
#include "access/tableam.h"
#include "am/am.h"
#include "index/column/definition.h"
#include "library.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/tlist.h"
#include "parser/parsetree.h"
#include "planner/limit.h"
#include "planner/path.h"
#include "planner/path_use.h"
#include "planner/replan.h"
#include "planner/searches.h"
#include "planner/unindexed_rows.h"
#include "query/chain.h"
#include "query/expression.h"
#include "query/left_out.h"
#include "query/order.h"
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
		root->tuple_fraction >= 1 || (root->tuple_fraction > 0 && order_has_limit(root->parse));

	return has_limit && Max(root->tuple_fraction, EXPECTED_LIMIT) * MIN_ROWS_PER_RESULT <= rows;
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
	return !limit_stops(root) || !keeps_order(root) || (grouped && root->group_pathkeys == NIL) ||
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

/* Returns true if a table uses the heap's access method, whose pages a scan can read itself. */
static bool
is_heap(const PlannerInfo *root, const RelOptInfo *rel)
{
	Relation table = table_open(planner_rt_fetch(rel->relid, root)->relid, NoLock);
	bool yes = table->rd_tableam == GetHeapamTableAmRoutine();

	table_close(table, NoLock);
	return yes;
}

/*
 * Returns true if the path's index has all rows, or if its scan can read the others from the table.
 * A scan must not evaluate a predicate with user code. For such an index, this function makes the
 * plan keep the conditions that imply the predicate, and marks the path.
 */
static bool
allow_adding_rows(PlannerInfo *root, const IndexPath *path)
{
	IndexOptInfo *index = path->indexinfo;
	OpExpr *distance = linitial_node(OpExpr, path->indexorderbys);
	/* the plan does not rely on the answer, so its marks are discarded */
	OpExpr unmarked = *distance;

	if (!enable_indexscan || unindexed_none(root, index, &unmarked, true, true))
		return true;
	if (!is_heap(root, index->rel) || !path_may_read_rows(root, path))
		return false;
	if (index->indpred == NIL || expr_is_built_in((Node *) definition_predicate(index->indexoid)))
		return true;
	if (!repeatable_filter(root, &path->path))
		return false;
	/* PostgreSQL would leave out the conditions that follow from the predicate */
	index->indrestrictinfo = index->rel->baserestrictinfo;
	left_out_mark(distance, LEFT_OUT_FILTER_HAS_PREDICATE);
	return true;
}

/* Returns IndexState.stores_vectorless. The planner already holds a lock on the index. */
static bool
stores_vectorless(const IndexOptInfo *index)
{
	Relation relation = index_open(index->indexoid, NoLock);
	/* do not read the index if enable_indexscan is off: it may be corrupted */
	bool yes = enable_indexscan && state_get(relation)->stores_vectorless;

	index_close(relation, NoLock);
	return yes;
}

/*
 * Returns true if a scan that runs out of rows will add those without a vector, and the LIMIT is
 * small. The scan is then worth trying although the planner expects it to run out, because many
 * more rows may pass the filter than estimated.
 */
static bool
adds_unindexed_rows(PlannerInfo *root, const IndexPath *path)
{
	const IndexOptInfo *index = path->indexinfo;

	return path_use_takes_few(root, index->rel->tuples) && index->rel->baserestrictinfo != NIL &&
		   (handler_vector_column(index) == 0 || stores_vectorless(index)) &&
		   !path_use_may_end_early(path);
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
	bool is_stopped = limit_stops(root);
	bool to_end = !is_stopped || !is_limit_met(root, index);
	bool loses_rows = handler_vector_column(index) == 0 && !allow_adding_rows(root, path);

	Assert(handler_owns_index(index));
	if (path_use_is_nullable_side(root, index->rel) || has_exact_rival(index, distance->opno))
		return PATH_NEVER;
	if (!at_last && !for_nulls && !to_end && !loses_rows)
		return PATH_FREE;
	if ((at_last && (!handler_kind(index)->has_high_recall || has_limits(index, INT_MAX))) ||
		!unindexed_none(root, index, distance, at_last || for_nulls, at_last))
		return PATH_NEVER;
	if (at_all || loses_rows ||
		(to_end && !handler_kind(index)->has_high_recall &&
		 !path_use_takes_few(root, index->rel->tuples)))
		return PATH_LAST_RESORT;
	/* a cursor's scan returns its first rows before it has found all, and drops nearer ones */
	if (!is_stopped && root->tuple_fraction > 0 && !handler_kind(index)->is_exact)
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
		(limit_stops(root) && !looks_at_all(root) && !path_use_is_nullable_side(root, rel)))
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
