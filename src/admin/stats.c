/*
 * stats.c: hnsw_stats() returns what an index consists of. The kind of index counts it.
 */
#include "postgres.h"

#include <math.h>

#include "access/tableam.h"
#include "catalog/pg_type.h"
#include "admin/admin.h"
#include "executor/executor.h"
#include "index/column/definition.h"
#include "miscadmin.h"
#include "quantize/metric.h"
#include "query/expression.h"
#include "utils/builtins.h"
#include "utils/snapmgr.h"

/* Largest table that is read for an estimate, in pages: as large as the sample of an index. */
#define MAX_TABLE_BLOCKS 1000

/*
 * Returns those of META_NO_NULL and META_NO_ZERO that the index has lost, and without which the
 * planner does not use it for some orders (planner/unindexed_rows.c).
 */
static uint16
lost_flags(const IndexTarget *target)
{
	const IndexState *state = state_get(target->index);
	int column = target->index->rd_index->indkey.values[element_column(target->index)];
	uint16 needed = code_metric(state->params.spec.metric)->is_angular ? META_NO_ZERO : 0;

	if (column == 0 || !TupleDescAttr(RelationGetDescr(target->table), column - 1)->attnotnull)
		needed |= META_NO_NULL;
	return needed & ~state->flags;
}

/*
 * Returns true if a REINDEX would restore a lost flag, because the nulls or zero vectors are gone.
 * Reads the table until it has found such rows. A sample might miss them, and the advice would then
 * remain after each REINDEX. Returns false if the index has user code.
 */
static bool
reindex_restores_flag(const IndexTarget *target)
{
	uint16 lost = lost_flags(target);
	int dims = state_get(target->index)->params.spec.dims;
	const ElementType *type = element_type(target->index, dims);
	Expr *expression = element_expression(target->index);
	List *predicate = definition_predicate(RelationGetRelid(target->index));
	EState *estate;
	ExprContext *context;
	ExprState *element;
	ExprState *filter;
	TableScanDesc scan;
	float *vector;

	if (lost == 0 || !expr_is_built_in((Node *) expression) ||
		!expr_is_built_in((Node *) predicate) ||
		open_index_is_newer(target->index, GetActiveSnapshot()))
		return false;
	estate = CreateExecutorState();
	element = ExecPrepareExpr(expression, estate);
	filter = ExecPrepareQual(predicate, estate);
	vector = palloc(dims * sizeof(float));
	context = GetPerTupleExprContext(estate);
	context->ecxt_scantuple = table_slot_create(target->table, NULL);
	scan = table_beginscan_strat(target->table, GetActiveSnapshot(), 0, NULL, true, false);
	while (lost != 0 && table_scan_getnextslot(scan, ForwardScanDirection, context->ecxt_scantuple))
	{
		MemoryContext old;
		Datum value;
		bool isnull;

		CHECK_FOR_INTERRUPTS();
		if (!ExecQualAndReset(filter, context))
			continue;
		old = MemoryContextSwitchTo(context->ecxt_per_tuple_memory);
		value = ExecEvalExpr(element, context, &isnull);
		if (isnull)
			lost &= ~META_NO_NULL;
		else if ((lost & META_NO_ZERO) && element_open(type, dims, value, vector).n == 0)
			lost &= ~META_NO_ZERO;
		MemoryContextSwitchTo(old);
	}
	table_endscan(scan);
	ExecDropSingleTupleTableSlot(context->ecxt_scantuple);
	FreeExecutorState(estate);
	return lost != 0;
}

static void
add_count(ResultRow *row, double count)
{
	row_add(row, Int64GetDatum((int64) rint(count)));
}

static void
add_bytes(ResultRow *row, double pages)
{
	row_add(row, Int64GetDatum((int64) rint(pages) * BLCKSZ));
}

static void
add_params(ResultRow *row, const IndexTarget *target, const IndexState *state)
{
	static const char *const sources[] = {"index", "table"};
	int bits = state->params.spec.bits; /* negative: dimensions per bit */

	row_add(row, Int32GetDatum(HNSWC_VERSION));
	row_add(row, CStringGetTextDatum(target->type->type_name));
	row_add(row, Int32GetDatum(state->params.spec.dims));
	row_add(row, Int32GetDatum(state->params.m));
	row_add(row, Int32GetDatum(state->params.ef_construction));
	row_add(row, Float4GetDatum(bits < 0 ? -1.0f / (float) bits : (float) bits));
	row_add(row, CStringGetTextDatum(sources[state->params.rerank]));
}

/* Adds arrays with the number of nodes and of their mean links, from layer 0 up. */
static void
add_layers(ResultRow *row, const IndexCounts *counts)
{
	Datum nodes[STATS_MAX_LAYER + 1];
	Datum links[STATS_MAX_LAYER + 1];
	int top = STATS_MAX_LAYER;

	while (top >= 0 && counts->nodes[top] == 0)
		top--;
	for (int i = 0; i <= top; i++)
	{
		double n = counts->nodes[i];

		nodes[i] = Int64GetDatum((int64) rint(n));
		links[i] = Float8GetDatum(n > 0 ? counts->links[i] / n : 0);
	}
	row_add(row, PointerGetDatum(construct_array(nodes, top + 1, INT8OID, sizeof(int64),
												 FLOAT8PASSBYVAL, TYPALIGN_DOUBLE)));
	row_add(row, PointerGetDatum(construct_array(links, top + 1, FLOAT8OID, sizeof(float8),
												 FLOAT8PASSBYVAL, TYPALIGN_DOUBLE)));
}

static void
add_termination_ratios(ResultRow *row, const TerminationStats *termination)
{
	Datum octaves[TERMINATION_OCTAVES];

	if (!(termination->octaves[0] > 0))
	{
		row_add_null(row);
		return;
	}
	for (int i = 0; i < TERMINATION_OCTAVES; i++)
		octaves[i] = Float8GetDatum(exp2(termination->octaves[i]));
	row_add(row,
			PointerGetDatum(construct_array(octaves, TERMINATION_OCTAVES, FLOAT8OID, sizeof(float8),
											FLOAT8PASSBYVAL, TYPALIGN_DOUBLE)));
}

static Datum
make_row(ResultRow *row, const IndexTarget *target, const IndexCounts *counts)
{
	const IndexState *state = state_get(target->index);

	add_params(row, target, state);
	row_add(row, BoolGetDatum(counts->sampled));
	add_count(row, counts->rows);
	add_count(row, counts->elements);
	add_count(row, counts->dead);
	add_count(row, counts->free);
	add_layers(row, counts);
	add_bytes(row, RelationGetNumberOfBlocks(target->index));
	add_bytes(row, counts->node_pages);
	add_bytes(row, counts->upper_pages);
	add_bytes(row, counts->vector_pages);
	add_bytes(row, counts->duplicate_pages);
	add_bytes(row, counts->other_pages);
	add_bytes(row, counts->memory_pages);
	row_add(row, BoolGetDatum(!(state->flags & META_NO_NULL)));
	row_add(row, BoolGetDatum(!(state->flags & META_NO_ZERO)));
	row_add_beam_width(row, kind_of(target->index)->beam_width_column,
					   kind_of(target->index)->beam_width_in_use(target->index));
	add_termination_ratios(row, &state->termination);
	row_add(row, Int64GetDatum((int64) state->tuples));
	row_add(row, Float8GetDatum(counts->added));
	if (isnan(counts->drift))
		row_add_null(row);
	else
		row_add(row, Float8GetDatum(counts->drift));
	row_add(row, Float8GetDatum(counts->requantized));
	row_add(row, BoolGetDatum(counts->needs_reindex));
	return row_finish(row);
}

PG_FUNCTION_INFO_V1(hnsw_stats);

/*
 * Returns the result for an index that has the format of another release: only the format's
 * version, the size, and that a REINDEX is needed.
 */
static Datum
outdated_row(ResultRow *row, Relation index)
{
	while (row->n < row->desc->natts)
	{
		const char *name = NameStr(TupleDescAttr(row->desc, row->n)->attname);

		if (strcmp(name, "format_version") == 0)
			row_add(row, Int32GetDatum((int32) version_of(index)));
		else if (strcmp(name, "bytes") == 0)
			add_bytes(row, RelationGetNumberOfBlocks(index));
		else if (strcmp(name, "reindex") == 0)
			row_add(row, BoolGetDatum(true));
		else
			row_add_null(row);
	}
	return row_finish(row);
}

Datum
hnsw_stats(PG_FUNCTION_ARGS)
{
	IndexTarget target;
	IndexCounts counts = {0};
	ResultRow row;
	Datum result;

	row_begin(&row, fcinfo);
	target_open(&target, PG_GETARG_OID(0), true);
	if (version_of(target.index) != HNSWC_VERSION)
	{
		result = outdated_row(&row, target.index);
		target_close(&target);
		return result;
	}
	kind_of(target.index)->count(target.index, PG_GETARG_BOOL(1), &counts);
	if (!counts.needs_reindex &&
		(PG_GETARG_BOOL(1) || RelationGetNumberOfBlocks(target.table) <= MAX_TABLE_BLOCKS))
		counts.needs_reindex = reindex_restores_flag(&target);
	result = make_row(&row, &target, &counts);
	target_close(&target);
	return result;
}
