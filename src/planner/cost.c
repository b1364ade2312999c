/*
 * cost.c: estimates the cost of a scan for the planner.
 *
 * Costs are in PostgreSQL's unit, in which processing a tuple of a cached page costs cpu_tuple_cost
 * = 0.01. Computing one distance takes about as long (some 100 ns).
 *
 * The startup cost covers a whole search, because returning the first hnsw.ef_search candidates
 * costs hardly more. For each further row the search continues, at a nearly constant cost. So the
 * total cost is the startup cost plus a constant per row. For a LIMIT of k rows, the planner
 * interpolates: if a filter keeps a fraction s of n rows, it charges k / (s * n) of the way from
 * startup to total cost. That corresponds to the rows that will be fetched. As a result:
 * - A LIMIT of a few rows costs about as much as the startup, less than reading a table of a
 *   thousand vectors.
 * - With a filter that keeps few rows a search becomes expensive; but see prefer_search.c.
 * - Ordering the whole table by the index costs more than a sort, which is also exact.
 *
 * A filtered scan can post-filter or pre-filter. When it runs, scan/strategy.c chooses the cheaper
 * way, so the estimate is the lower of the two costs.
 */
#include "postgres.h"

#include <float.h>
#include <math.h>

#include "access/detoast.h"
#include "access/genam.h"
#include "access/heaptoast.h"
#include "access/sysattr.h"
#include "am/am.h"
#include "index/column/element.h"
#include "compat.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "parser/parsetree.h"
#include "query/included_quals.h"
#include "query/chain.h"
#include "planner/cost.h"
#include "planner/filtered/filtered.h"
#include "planner/key_paths.h"
#include "planner/limit.h"
#include "planner/path_use.h"
#include "planner/path.h"
#include "planner/replan.h"
#include "planner/score/score_node.h"
#include "planner/unindexed_rows.h"
#include "query/left_out.h"
#include "scan/scan.h"
#include "scan/strategy.h"
#include "utils/lsyscache.h"
#include "utils/selfuncs.h"
#include "utils/spccache.h"

/*
 * Cost of preparing the query and opening the index, about 10 us, in units of cpu_operator_cost.
 * This fixed cost is the reason why very small tables are read sequentially.
 */
#define PREPARE_OPERATORS 400
/*
 * Number of bytes of a quantized vector that are compared with the query vector in the time that
 * cpu_operator_cost stands for (25 ns).
 */
#define BYTES_PER_OPERATOR 256
/*
 * Cost of computing a candidate's exact distance from a cached vector in the index, 0.4 to 0.7 us,
 * in units of cpu_tuple_cost.
 */
#define RERANK_TUPLES 4
/*
 * Typical number of rows that a search with LIMIT 10 fetches from the table for re-ranking, if the
 * index has only quantized vectors.
 */
#define TABLE_RERANKED 25
/*
 * Typical number of rows for which a search of a vector[] column computes the exact max_sim(); see
 * ivf_max_sim.c.
 */
#define MAX_SIM_RERANKED 100
/*
 * Cost of a cached page, relative to a page that is read at random. A cached page only has to be
 * pinned, and the cost of visiting a graph node (ScanModel.visit) already includes most of the pin.
 */
#define CACHED_PAGE_FACTOR 0.005
/*
 * Average width in bytes above which vectors are taken to be in the table's own pages. For values
 * in a TOAST table, the table has only a pointer, so their average width is less.
 */
#define OUT_OF_LINE_WIDTH (2 * TOAST_POINTER_SIZE)
/*
 * Cost of a path that must not be used. It is greater than the cost of paths that users have
 * disabled. It is not infinity, because the cost of a sort above the path would become NaN.
 */
#define REFUSED_COST 1.0e30

/*
 * Cost of a page in PostgreSQL's sequential scan, including the buffer lookup. As in
 * scan/strategy.h, the unit is the cost of visiting one HNSW node.
 */
#define COST_OF_SEQ_SCAN_PAGE 2.5
/*
 * Cost of finding and fetching one input row of a score node, in visited graph nodes as in
 * scan/strategy.h.
 */
#define COST_OF_SCORED_ROW (COST_PER_CANDIDATE + COST_OF_FETCHED_ROW)
/*
 * Budget of the index search in a score node, as a fraction of the cost of the exact plan. When the
 * budget is used up, the node falls back to the exact plan. With 0.5, a query that fell back took
 * 1.65 times as long as the exact plan (`bench/run scores debian-384`). This value leaves more room
 * for errors of the estimates.
 */
#define SCORE_BUDGET_FRACTION 0.3

/* The properties of an index that its costs depend on. */
typedef struct ScanModel
{
	double rows; /* number of rows in the index */
	BlockNumber pages;
	const ScanMethods *methods;
	ScanSettings settings;
	double reranked;   /* number of candidates that are re-ranked before the first row */
	Cost prepare;      /* of opening the index and preparing the query */
	Cost visit;        /* of estimating one distance from a quantized vector */
	Cost rerank;       /* of computing one exact distance */
	Cost first_rerank; /* of each of the `reranked` candidates, including any table fetch */
	Cost page;         /* of reading a page of the index, part of which is cached */
} ScanModel;

/* Returns the approximate size of a code in bytes. */
static double
code_bytes_of(const CodeSpec *spec)
{
	/* code_size() does not cover codes of less than 4 bits, which only ivfflat has */
	if (spec->bits < 4)
		return spec->dims * (spec->bits < 0 ? -1.0 / spec->bits : spec->bits) / BITS_PER_BYTE;
	return (double) code_size(spec);
}

/*
 * Fills *model from the index and its statistics. The planner already holds a lock on the index.
 *
 * As much of the index is assumed to be cached as fits into effective_cache_size, because every
 * search reads the same few pages. That seems to favor the index, as PostgreSQL charges a table's
 * pages in full even if they are cached. But PostgreSQL charges nothing for vectors in TOAST
 * tables, which can make a sequential scan ten times as expensive as estimated.
 */
static void
read_model(PlannerInfo *root, const IndexPath *path, ScanModel *model)
{
	const IndexOptInfo *info = path->indexinfo;
	Relation index = index_open(info->indexoid, NoLock);
	const ElementType *type = element_type(index, 0);
	/* do not read the index if enable_indexscan is off: it may be corrupted */
	const IndexParams *params = enable_indexscan ? &state_get(index)->params : NULL;
	double code_bytes =
		params != NULL && !params->kind->stores_terms ? code_bytes_of(&params->spec) : 0;
	/*
	 * Charge table fetches for re-ranking only if the index cannot store any full vectors. An hnsw
	 * index that stores them only for near-duplicates is as fast as one that stores them all.
	 */
	bool reranks_in_table =
		params != NULL && params_vector_size(params) == 0 && params->spec.bits != CODE_BITS_EXACT;
	double random_cost;
	double cached;

	model->rows = Max(info->tuples, 1.0);
	model->pages = Max(info->pages, 1);
	model->methods = kind_of(index)->scan;
	model->settings = settings_of(index);
	model->reranked = Max(model->settings.beam_width, EXPECTED_LIMIT);
	index_close(index, NoLock);
	model->prepare = cpu_operator_cost * PREPARE_OPERATORS +
					 index_other_operands_eval_cost(root, path->indexorderbys);
	model->visit =
		cpu_index_tuple_cost + cpu_operator_cost * (1.0 + code_bytes / BYTES_PER_OPERATOR);
	get_tablespace_page_costs(info->reltablespace, &random_cost, NULL);
	cached = Min(1.0, (double) effective_cache_size / model->pages);
	model->page = random_cost * (1.0 - cached + cached * CACHED_PAGE_FACTOR);
	model->rerank = RERANK_TUPLES * cpu_tuple_cost;
	if (type->is_array)
	{
		QualCost max_sim;

		cost_qual_eval(&max_sim, path->indexorderbys, root);
		model->rerank = max_sim.per_tuple;
		model->reranked = Min(MAX_SIM_RERANKED, model->rows);
	}
	model->first_rerank = model->rerank;
	if (reranks_in_table && !type->is_array)
	{
		model->reranked = Min(TABLE_RERANKED, model->rows);
		model->first_rerank = COST_OF_FETCHED_ROW * (model->visit + model->page);
	}
}

bool
path_is_filter_indexed(const IndexPath *path)
{
	const RelOptInfo *rel = path->indexinfo->rel;
	Bitmapset *filtered = NULL;
	ListCell *cell;

	foreach (cell, rel->baserestrictinfo)
		if (!key_path_applies(path, lfirst(cell)))
			pull_varattnos((Node *) lfirst_node(RestrictInfo, cell)->clause, rel->relid, &filtered);
	if (filtered == NULL)
		return false;
	foreach (cell, rel->indexlist)
	{
		const IndexOptInfo *other = lfirst_node(IndexOptInfo, cell);
		Bitmapset *indexed = NULL;

		pull_varattnos((Node *) other->indextlist, rel->relid, &indexed);
		if (!handler_owns_index(other) && bms_overlap(filtered, indexed))
			return true;
	}
	return false;
}

/*
 * Returns true if the vectors are stored in the table's own pages and not in its TOAST table.
 * Returns false if there are no statistics yet.
 */
static bool
are_vectors_inline(const PlannerInfo *root, const IndexOptInfo *info)
{
	Oid table = planner_rt_fetch(info->rel->relid, root)->relid;
	Bitmapset *columns = NULL;
	int column = -1;
	int32 width = 0;

	pull_varattnos(list_nth(info->indextlist, handler_vector_column(info)), info->rel->relid,
				   &columns);
	while ((column = bms_next_member(columns, column)) >= 0)
		width += get_attavgwidth(table, column + FirstLowInvalidHeapAttributeNumber);
	return width > OUT_OF_LINE_WIDTH;
}

/*
 * Returns an extra cost for each row of a vector index scan, because the planner charges too little
 * for fetching the row's heap page.
 *
 * The planner computes the cost of the pages of all rows, and charges the fraction of rows that
 * will be fetched. That assumes that the first rows share their pages with later ones, which is
 * wrong. For an index on the filter's column, it charges a page for each row. Without a correction,
 * that index would lose even if it is faster to fetch all its rows and sort them. If the vectors
 * are in a TOAST table, no correction is needed: the planner does not charge the other index for
 * reading them, and the two errors cancel.
 */
static double
heap_page_cost(const PlannerInfo *root, const IndexPath *path)
{
	const IndexOptInfo *info = path->indexinfo;
	const RelOptInfo *rel = info->rel;
	double random_cost;

	if (!path_is_filter_indexed(path) || !are_vectors_inline(root, info))
		return 0;
	get_tablespace_page_costs(rel->reltablespace, &random_cost, NULL);
	return random_cost * Max(0.0, 1.0 - rel->pages / Max(rel->tuples, 1.0));
}

/*
 * Returns the fraction of the table's rows that pass the conditions on included columns, which a
 * scan evaluates within the index. Returns 1 if there are none.
 */
static double
included_selectivity(PlannerInfo *root, const IndexOptInfo *info)
{
	List *included = NIL;
	ListCell *cell;
	Relation index;

	if (info->ncolumns == info->nkeycolumns || info->rel->baserestrictinfo == NIL)
		return 1;
	index = index_open(info->indexoid, NoLock);
	foreach (cell, info->rel->baserestrictinfo)
	{
		RestrictInfo *rinfo = lfirst_node(RestrictInfo, cell);

		if (included_quals_condition(index, info->rel->relid, (Node *) rinfo->clause))
			included = lappend(included, rinfo);
	}
	index_close(index, NoLock);
	return clauselist_selectivity(root, included, 0, JOIN_INNER, NULL);
}

/*
 * Returns true if a path orders by a single distance, and the index's operator class supports it.
 */
static bool
has_own_distance(const IndexPath *path)
{
	const IndexOptInfo *info = path->indexinfo;
	int column = handler_vector_column(info);
	const char *fault;
	DistanceCall call;

	/* if a query orders by several distances, the planner passes all of them to the index */
	return list_length(path->indexorderbys) == 1 &&
		   distance_call(linitial(path->indexorderbys), &call) &&
		   call.function.role == FUNCTION_DISTANCE &&
		   call.function.type == info->opcintype[column] &&
		   call.function.element ==
			   catalog_opclass(info->opfamily[column], info->opcintype[column], &fault);
}

/* Returns true if an index has the exact vectors. Otherwise its scans read them from the table. */
static bool
has_exact_vectors(const IndexOptInfo *info)
{
	Relation index = index_open(info->indexoid, NoLock);
	const IndexParams *params = &state_get(index)->params;

	index_close(index, NoLock);
	return params->spec.bits == CODE_BITS_EXACT || params->rerank == RERANK_INDEX;
}

/*
 * Decides whether an ordered index path is usable, a last resort, or forbidden. Also gives the path
 * a private copy of its ORDER BY operator, because flags for the scan (LEFT_OUT_* in
 * query/left_out.h) are stored in that node, and must not affect other paths.
 */
static PathUse
decide_use(PlannerInfo *root, IndexPath *path)
{
	OpExpr *distance = makeNode(OpExpr);
	PathUse use;

	if (!has_own_distance(path) ||
		(!path_may_read_rows(root, path) && !has_exact_vectors(path->indexinfo)))
		return PATH_NEVER;
	*distance = *linitial_node(OpExpr, path->indexorderbys);
	path->indexorderbys = list_make1(distance);
	limit_ignore_offset(root);
	use = path_use(root, path);
	unindexed_mark_excluded(root, path->indexinfo->rel, distance);
	if (!repeatable_filter(root, &path->path))
		left_out_mark(distance, LEFT_OUT_VOLATILE_FILTER);
	/*
	 * These flags make the scan check for newly inserted null or zero vectors, ignore settings such
	 * as hnsw.max_scan_tuples, or tell how to use the filter. A parallel worker would not get them:
	 * they are stored in the operator's `location`, which is lost in a serialized plan.
	 */
	if (left_out_marks(distance) & (LEFT_OUT_NO_NULL | LEFT_OUT_NO_ZERO | LEFT_OUT_NO_LIMITS |
									LEFT_OUT_VOLATILE_FILTER | LEFT_OUT_FILTER_HAS_PREDICATE))
		path->path.parallel_safe = false;
	return use;
}

/* Sets the costs of a path that must not be used, and marks it as disabled. */
static void
refuse(IndexPath *path, Cost *startup, Cost *total)
{
	*startup = REFUSED_COST;
	*total = REFUSED_COST;
	PATH_DISABLE(&path->path);
}

void
hnswcostestimate(PlannerInfo *root, IndexPath *path, double loop_count, Cost *indexStartupCost,
				 Cost *indexTotalCost, Selectivity *indexSelectivity, double *indexCorrelation,
				 double *indexPages)
{
	GenericCosts generic;
	ScanModel model;
	PathUse use;
	double visits;
	double pages;
	double keys = key_count(root, path->indexinfo, path->indexclauses);
	double selectivity;
	double row_visits;
	double scanned;
	ListCell *cell;

	memset(&generic, 0, sizeof(generic));
	*indexCorrelation = 0.0;
	use = keys > 0 ? decide_use(root, path) : PATH_NEVER;
	if (use == PATH_NEVER)
	{
		/*
		 * The path does not order by the index's distance, lacks an equality condition for a
		 * leading index column, or would lose rows that the query needs, such as those with null
		 * vectors.
		 */
		*indexSelectivity = 0.0;
		*indexPages = 0.0;
		refuse(path, indexStartupCost, indexTotalCost);
		return;
	}
	genericcostestimate(root, path, loop_count, &generic);
	foreach (cell, path->indexclauses)
		if (key_is_union(lfirst(cell)))
			generic.indexSelectivity *= clause_selectivity(
				root, (Node *) lfirst_node(IndexClause, cell)->rinfo, 0, JOIN_INNER, NULL);
	read_model(root, path, &model);
	if (handler_vector_column(path->indexinfo) > 0)
		/*
		 * An index such as (tenant, embedding) has one graph per tenant, and the scan searches
		 * `keys` of them. Assume that they have the same number of rows.
		 */
		model.rows = Max(generic.indexSelectivity * path->indexinfo->rel->tuples / keys, 1.0);
	selectivity = included_selectivity(root, path->indexinfo);
	row_visits =
		selectivity * COST_PER_CANDIDATE + (1 - selectivity) * model.methods->rejected_cost;
	scanned = path->indexclauses != NIL && handler_kind(path->indexinfo)->has_key_ranges
				  ? path->indexinfo->tuples * clauselist_selectivity(root, key_bounds(root, path),
																	 path->indexinfo->rel->relid,
																	 JOIN_INNER, NULL)
				  : model.rows;
	visits = keys * model.methods->planned_cost(&model.settings, scanned, selectivity);
	/* in a nested loop, later searches find pages in the cache that earlier ones have read */
	pages = index_pages_fetched(visits * loop_count, model.pages, model.pages, root) / loop_count;
	*indexStartupCost = model.prepare + visits * model.visit + pages * model.page +
						model.reranked * model.first_rerank +
						(use == PATH_LAST_RESORT ? LAST_RESORT_COST : 0);
	model.rows *= keys;
	*indexTotalCost = *indexStartupCost +
					  model.rows * (row_visits * (model.visit + model.page) +
									selectivity * (model.rerank + heap_page_cost(root, path)));
	*indexSelectivity = generic.indexSelectivity * selectivity;
	*indexPages = pages;
	/* this also catches a NaN cost, with which the planner would choose an arbitrary path */
	Assert(*indexStartupCost <= *indexTotalCost);
}

/*
 * Sets the costs of the filtered scan `path` for pre-filtering by `bitmap`. `plain` is an ordinary
 * scan of the vector index.
 */
static void
bitmap_cost(PlannerInfo *root, const IndexPath *plain, Path *bitmap, Path *path)
{
	const RelOptInfo *rel = plain->indexinfo->rel;
	Selectivity selectivity;
	Cost cost;
	ScanModel model;
	double rows;
	double random_cost;

	read_model(root, plain, &model);
	cost_bitmap_tree_node(bitmap, &cost, &selectivity);
	rows = clamp_row_est(selectivity * rel->tuples);
	path->startup_cost = cost + model.prepare +
						 index_pages_fetched(rows, model.pages, model.pages, root) * model.page +
						 rows * COST_OF_EXACT_DISTANCE * model.visit +
						 Min(rows, model.reranked) * model.first_rerank;
	/* all kinds but a graph pre-filter by fetching the vector of each bitmap row from the table */
	if (model.methods->add_all == scan_add_tid_set)
		path->startup_cost += rows * COST_OF_TESTED_ROW * (model.visit + model.page);
	get_tablespace_page_costs(rel->reltablespace, &random_cost, NULL);
	path->total_cost = path->startup_cost + rel->baserestrictcost.startup +
					   index_pages_fetched(rows, rel->pages, rel->pages, root) * random_cost +
					   rows * (model.rerank + cpu_tuple_cost + rel->baserestrictcost.per_tuple);
}

Cost
path_cost_at_limit(const PlannerInfo *root, const Path *path)
{
	double wanted = root->tuple_fraction; /* rows, or a fraction if it is below 1; 0 means all */
	double fraction = wanted >= 1 ? Min(wanted / Max(path->rows, 1), 1) : wanted > 0 ? wanted : 1;

	Assert(path->startup_cost <= path->total_cost);
	return path->startup_cost + (path->total_cost - path->startup_cost) * fraction;
}

void
path_cap_cost(const PlannerInfo *root, Path *path, Cost most)
{
	if (path_cost_at_limit(root, path) > most)
		path->startup_cost = path->total_cost = most;
}

void
filtered_cost(PlannerInfo *root, const IndexPath *plain, Path *bitmap, PathUse use, Path *path)
{
	Assert(path->parent == plain->indexinfo->rel && path->rows > 0 && use != PATH_NEVER);
	bitmap_cost(root, plain, bitmap, path);
	if (use == PATH_LAST_RESORT)
	{
		path->startup_cost += LAST_RESORT_COST;
		path->total_cost += LAST_RESORT_COST;
	}
	if (path_cost_at_limit(root, &plain->path) < path_cost_at_limit(root, path))
	{
		path->startup_cost = plain->path.startup_cost;
		path->total_cost = plain->path.total_cost;
	}
}

bool
score_may_use(const Path *path)
{
	return path->startup_cost < LAST_RESORT_COST;
}

/*
 * Computes how many rows a score node may read from the index before it falls back to the exact
 * plan. Uses the costs of scan/strategy.h, because the planner's own leave out the TOAST table, and
 * count cached pages as if they were read from disk.
 */
double
score_budget(PlannerInfo *root, const IndexOptInfo *info, bool is_filtered_scan)
{
	const RelOptInfo *rel = info->rel;
	Relation index = index_open(info->indexoid, NoLock);
	int dims = state_get(index)->params.spec.dims;
	bool is_toasted = dims * element_type(index, dims)->element_size > TOAST_TUPLE_THRESHOLD &&
					  !are_vectors_inline(root, info);
	double toast = is_toasted ? COST_OF_FETCHED_ROW : 0;
	double exact =
		rel->pages * seq_page_cost * COST_OF_SEQ_SCAN_PAGE + rel->tuples * COST_OF_TABLE_ROW;

	index_close(index, NoLock);
	/* a path that is cheaper than reading all heap pages must find its rows by another index */
	if (!is_filtered_scan && rel->cheapest_total_path->total_cost < rel->pages * seq_page_cost)
		exact = Min(exact, rel->rows * COST_OF_FETCHED_ROW);
	/*
	 * Add the distances that the exact plan computes. If a bitmap of other indexes restricts the
	 * vector scan (is_filtered_scan), assume that all rows pass: the scan never reads more than the
	 * bitmap's rows, so a generous budget is harmless, whereas a low estimate would start the exact
	 * plan needlessly.
	 */
	exact += (is_filtered_scan ? rel->tuples : rel->rows) * (COST_OF_EXACT_DISTANCE + toast);
	return SCORE_BUDGET_FRACTION * exact / (COST_OF_SCORED_ROW + toast);
}

double
score_join_budget(double budget, const Path *scan, const Path *join)
{
	Cost joining =
		(join->total_cost - join->startup_cost) - (scan->total_cost - scan->startup_cost);
	double per_row = Max(joining, 0) / Max(scan->rows, 1) / Max(cpu_tuple_cost, DBL_MIN);

	return budget * COST_OF_SCORED_ROW / (COST_OF_SCORED_ROW + per_row);
}
