/*
 * range.c: index paths for queries that ask for all rows within a distance.
 *
 *   SELECT count(*) FROM t WHERE v <-> $1 < 0.5
 *   SELECT id FROM t WHERE 1 - (v <=> $1) > 0.9 ORDER BY created DESC LIMIT 10
 *   SELECT id FROM a WHERE NOT EXISTS (SELECT 1 FROM b WHERE a.v <=> b.v < 0.05)
 *
 * These queries have no ORDER BY for an index. An index scan could return the nearest rows and end
 * at the limit of the distance (query/cutoff.c), but it is approximate: it may not find some rows,
 * and a count would be wrong without notice. So by default these queries read the whole table.
 *
 * If hnswc.range_scan is on, each condition that limits a distance gets an index path in the order
 * of that distance. Its cost depends on the number of rows within the limit. They are counted by a
 * search (planner/range_selectivity.c) if the vector and the limit are known, so that the planner
 * prefers a sequential scan if many rows are within the limit. For a join condition the path is for
 * the inner side of a nested loop.
 */
#include "postgres.h"

#include "access/genam.h"
#include "am/am.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_type.h"
#include "index/column/catalog.h"
#include "compat.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/restrictinfo.h"
#include "query/chain.h"
#include "query/expression.h"
#include "planner/unindexed_rows.h"
#include "planner/path.h"
#include "planner/range.h"
#include "utils/float.h"

/*
 * Estimated fraction of the table's rows within a limit that is not known when the query is
 * planned. PostgreSQL uses the same default for a range of values.
 */
#define UNKNOWN_SELECTIVITY 0.005
/* Maximum for the estimated number of times that the inner side of a join is scanned. */
#define MAX_LOOPS 1.0e6

bool hnsw_range_scan = false;

/* A condition that limits the distance of an index's rows. */
typedef struct RangeBound
{
	Bound bound;
	OpExpr *distance;
	double operands[CHAIN_MAX_STEPS];
	bool lets_nulls_pass; /* true if rows whose vector is null may pass */
	bool lets_zeros_pass; /* true if zero vectors may pass; their distance is NaN */
} RangeBound;

/*
 * Returns true and fills *range if a condition limits the distance that the index orders by. The
 * query vector and the limit may be columns of other tables.
 */
static bool
find_range(Node *condition, IndexOptInfo *index, RangeBound *range)
{
	Shape shape;

	if (!bound_find(condition, &range->bound) || contain_volatile_functions(condition) ||
		contain_subplans(range->bound.value) ||
		bms_is_member(index->rel->relid, pull_varnos(NULL, range->bound.value)))
		return false;
	range->distance = path_distance(&range->bound.chain.call, index);
	if (range->distance == NULL)
		return false;
	chain_constants(&range->bound.chain, range->operands);
	if (!chain_shape(&range->bound.chain, range->operands, &shape) ||
		range->bound.is_less == shape.decreasing)
		return false;
	range->lets_nulls_pass = shape.nulls != NULLS_STAY;
	range->lets_zeros_pass = shape.decreasing;
	return true;
}

/*
 * Returns a pathkey for a path whose order the query does not need. The plan of an ordered index
 * scan needs a pathkey of type float8. The distance itself is not suitable: it may have columns of
 * another table, and the planner would try to preserve its order above the scan, where it cannot be
 * computed. So the pathkey is a constant, by which any rows are sorted.
 *
 * An Append takes over the pathkeys of its children and has to compute them, which PostgreSQL
 * refuses for constants. So the constant is not marked as one. Its typmod keeps it apart from the
 * query's own constants.
 */
static PathKey *
order_of_nothing(PlannerInfo *root)
{
	Const *constant = makeConst(FLOAT8OID, 0, InvalidOid, sizeof(float8),
								Float8GetDatum(get_float8_nan()), false, FLOAT8PASSBYVAL);
	PathKey *key = linitial_node(
		PathKey, BUILD_EXPRESSION_PATHKEY(root, (Expr *) constant, Float8LessOperator, NULL));

	key->pk_eclass->ec_has_const = false;
	linitial_node(EquivalenceMember, key->pk_eclass->ec_members)->em_is_const = false;
	return key;
}

/*
 * Returns the maximum number of times that the inner side of a join with the tables `outer` is
 * scanned.
 */
static double
loops_of(const PlannerInfo *root, const Bitmapset *outer)
{
	double loops = 1;
	int table = -1;

	while ((table = bms_next_member(outer, table)) >= 0)
		if (root->simple_rel_array[table] != NULL)
			loops *= Max(root->simple_rel_array[table]->rows, 1.0);
	return Min(loops, MAX_LOOPS);
}

/*
 * Corrects the planner's row estimate for a condition that limits a distance, in the table and in
 * its existing paths. `selectivity` is the estimated fraction of rows that pass. PostgreSQL assumes
 * a third of all rows. It would then expect a sequential scan to find a matching row soon, and
 * choose that for EXISTS.
 */
static void
correct_rows(RelOptInfo *rel, RestrictInfo *rinfo, double selectivity)
{
	double factor;
	ListCell *cell;

	Assert(selectivity >= 0 && selectivity <= 1);
	if (!(rinfo->norm_selec > selectivity))
		return;
	factor = selectivity / rinfo->norm_selec;
	rinfo->norm_selec = selectivity;
	rel->rows = clamp_row_est(rel->rows * factor);
	foreach (cell, rel->pathlist)
		((Path *) lfirst(cell))->rows = clamp_row_est(((Path *) lfirst(cell))->rows * factor);
	foreach (cell, rel->partial_pathlist)
		((Path *) lfirst(cell))->rows = clamp_row_est(((Path *) lfirst(cell))->rows * factor);
}

/* Adds a path for an index and a condition, which may be a join condition. */
static void
add_range_path(PlannerInfo *root, RelOptInfo *rel, IndexOptInfo *index, RestrictInfo *rinfo)
{
	Relids outer = bms_difference(rinfo->clause_relids, rel->relids);
	RangeBound range;
	IndexPath *path;

	Assert(handler_vector_column(index) == 0);
	if (rinfo->pseudoconstant || !find_range((Node *) rinfo->clause, index, &range))
		return;
	outer = bms_add_members(outer, rel->lateral_relids);
	path = create_index_path(root, index, NIL, list_make1(range.distance), list_make1_int(0),
							 list_make1(order_of_nothing(root)), ForwardScanDirection, false,
							 bms_is_empty(outer) ? NULL : outer, loops_of(root, outer), false);
	if (!range_ends(root, path))
		return;
	if (bms_is_empty(outer) && index->indpred == NIL)
	{
		double before = rel->rows;

		correct_rows(rel, rinfo, range_rows(root, path) / Max(index->tuples, 1.0));
		path->path.rows *= rel->rows / before;
	}
	add_path(rel, (Path *) path);
}

void
range_paths_add(PlannerInfo *root, RelOptInfo *rel)
{
	ListCell *cell;

	if (!hnsw_range_scan)
		return;
	foreach (cell, rel->indexlist)
	{
		IndexOptInfo *index = lfirst_node(IndexOptInfo, cell);
		ListCell *condition;

		if (!handler_owns_index(index) || handler_vector_column(index) > 0 ||
			(index->indpred != NIL && !index->predOK))
			continue;
		foreach (condition, rel->baserestrictinfo)
			add_range_path(root, rel, index, lfirst_node(RestrictInfo, condition));
		foreach (condition, rel->joininfo)
			if (join_clause_is_movable_to(lfirst_node(RestrictInfo, condition), rel))
				add_range_path(root, rel, index, lfirst_node(RestrictInfo, condition));
	}
}

/*
 * Finds a condition that limits the distance that a path orders by. Returns false if there is none.
 */
static bool
find_in_conditions(List *conditions, const IndexPath *path, RangeBound *range)
{
	ListCell *cell;

	foreach (cell, conditions)
		if (find_range((Node *) lfirst_node(RestrictInfo, cell)->clause, path->indexinfo, range) &&
			equal(range->distance, linitial(path->indexorderbys)))
			return true;
	return false;
}

static bool
find_bound(const IndexPath *path, RangeBound *range)
{
	const ParamPathInfo *param = path->path.param_info;

	return find_in_conditions(path->indexinfo->rel->baserestrictinfo, path, range) ||
		   (param != NULL && find_in_conditions(param->ppi_clauses, path, range));
}

bool
range_ends(PlannerInfo *root, const IndexPath *path)
{
	RangeBound range;

	Assert(list_length(path->indexorderbys) == 1);
	if (!hnsw_range_scan || !enable_indexscan || handler_vector_column(path->indexinfo) > 0 ||
		!handler_kind(path->indexinfo)->has_high_recall || !find_bound(path, &range))
		return false;
	return unindexed_none(root, path->indexinfo, linitial(path->indexorderbys),
						  range.lets_nulls_pass, range.lets_zeros_pass);
}

/* Returns the value of an expression if the planner knows it and it is not null, else NULL. */
static const Const *
known_value(PlannerInfo *root, Node *expr)
{
	const Const *value = (const Const *) estimate_expression_value(root, expr);

	return IsA(value, Const) && !value->constisnull ? value : NULL;
}

/* Sets *distance to the greatest distance within a limit. Returns false if it is not known. */
static bool
known_distance(PlannerInfo *root, RangeBound *range, double *distance)
{
	const Const *value = known_value(root, range->bound.value);
	const Chain *chain = &range->bound.chain;

	if (value == NULL)
		return false;
	for (int i = 0; i < chain->nsteps; i++)
	{
		const Const *operand =
			chain->steps[i].operand ? known_value(root, chain->steps[i].operand) : NULL;

		if (chain->steps[i].operand == NULL)
			continue;
		if (operand == NULL)
			return false;
		range->operands[i] = chain_operand(operand->consttype, operand->constvalue);
	}
	*distance = chain_farthest(chain, range->operands, range->bound.is_less,
							   chain_operand(value->consttype, value->constvalue));
	return true;
}

double
range_rows(PlannerInfo *root, const IndexPath *path)
{
	const IndexOptInfo *index = path->indexinfo;
	double unknown = Max(index->tuples * UNKNOWN_SELECTIVITY, 1.0);
	RangeBound range;
	const Const *query;
	double distance;
	double rows;
	Relation relation;

	Assert(handler_vector_column(index) == 0);
	if (!find_bound(path, &range))
		return index->tuples;
	/* EXPLAIN would show the distances of rows that row-level security hides. */
	if (index->rel->baserestrict_min_security < root->qual_security_level)
		return unknown;
	query = known_value(root, lsecond(range.distance->args));
	if (query == NULL || !known_distance(root, &range, &distance))
		return unknown;
	/* the planner holds a lock */
	relation = index_open(index->indexoid, NoLock);
	rows = range_estimate_rows(relation, query->constvalue, distance);
	index_close(relation, NoLock);
	Assert(rows >= 0);
	return Min(rows, index->tuples);
}
