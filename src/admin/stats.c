/*
 * stats.c: the size and state of an index, with advice. The kind of index counts its contents.
 *
 * hnswc_stats() is for an index that a user names. hnswc_indexes() returns the same columns for
 * all indexes. So it returns advice where hnswc_stats() would wait or raise an error, reads no
 * table, and keeps no lock.
 */
#include "postgres.h"

#include <math.h>

#include "access/genam.h"
#include "access/relation.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/index.h"
#include "admin/admin.h"
#include "commands/defrem.h"
#include "executor/executor.h"
#include "index/column/definition.h"
#include "library.h"
#include "miscadmin.h"
#include "planner/planner.h"
#include "quantize/metric.h"
#include "query/expression.h"
#include "query/subtransaction.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

/* Largest table that is read for an estimate, in pages: as large as the sample of an index. */
#define MAX_TABLE_BLOCKS 1000
/* Number of the columns from `index_rows` to `beam_width`. */
#define COUNTED_COLUMNS 4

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

	if (column == 0 || !IS_NOT_NULL_COLUMN(target->table, column))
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
	vector = element_buffer(type, dims);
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

void
stats_advise_reindex(IndexStats *stats, const char *reason)
{
	stats->advice = psprintf(
		"%s %s", stats->needs_reindex ? stats->advice : "Run REINDEX INDEX CONCURRENTLY.", reason);
	stats->needs_reindex = true;
}

static void
check_columns(void *index)
{
	options_column_params(index, &(IndexParams){0});
}

/* Replaces any advice if an index cannot be rebuilt, which ALTER TABLE allowed before 1.4.0. */
static void
advise_if_unbuildable(IndexStats *stats, Relation index)
{
	if (IsInParallelMode() || subtransaction_try(check_columns, index))
		return;
	stats->needs_reindex = false;
	stats->advice = "Replace the index. The type of a column has changed, so that REINDEX, "
					"TRUNCATE and the restore of a dump fail. The error of REINDEX has a hint.";
}

/* Adds the advice to drop a pgvector index that this one replaces. */
static void
advise_if_replacing(IndexStats *stats, Relation index)
{
	Oid replaced = this_library->follows_pgvector ? pgvector_find_replaced(index) : InvalidOid;
	const char *name = OidIsValid(replaced) ? get_rel_name(replaced) : NULL;

	if (name != NULL)
		stats->advice = psprintf(
			"%s%sDrop pgvector's index %s, which this one replaces, because it slows down writes. "
			"Then give this index its name, so that the application does not create it again.",
			stats->advice != NULL ? stats->advice : "", stats->advice != NULL ? " " : "",
			quote_identifier(name));
}

/* Adds the details that all kinds of index have. */
static void
add_common_details(IndexStats *stats, Relation index)
{
	const IndexState *state = state_get(index);
	const ElementType *type = element_type(index, 0);
	Details *details = &stats->details;
	int bits = state->params.spec.bits; /* negative: dimensions per bit */

	details_add_text(details, "type", type->type_name);
	if (!type->has_fixed_dims)
		details_add_number(details, "dims", state->params.spec.dims);
	details_add_number(details, "bits", bits < 0 ? -1.0 / bits : bits);
	details_add_text(details, "rerank", state->params.rerank == RERANK_INDEX ? "index" : "table");
	details_add_flag(details, "estimated", stats->sampled);
	details_add_flag(details, "lacks_nulls", !(state->flags & META_NO_NULL));
	details_add_flag(details, "lacks_zeros", !(state->flags & META_NO_ZERO));
	details_add_number(details, "measured_rows", state->tuples);
}

/*
 * Adds the columns after `kind` for an index whose contents cannot be counted. `version` is that of
 * its format, or negative if it is unknown. Of `stats`, only the advice is used.
 */
static void
add_uncounted(ResultRow *row, int64 version, const IndexStats *stats)
{
	row_add_if(row, version >= 0, Int32GetDatum((int32) version));
	for (int i = 0; i < COUNTED_COLUMNS; i++)
		row_add_if(row, false, 0);
	row_add_if(row, stats->needs_reindex, BoolGetDatum(true));
	row_add(row, CStringGetTextDatum(stats->advice));
	row_add_if(row, false, 0);
}

/* Adds the columns after `kind` for an index whose format this library does not support. */
static void
add_other_format(ResultRow *row, uint32 version)
{
	IndexStats stats = {0};

	if (version > HNSWC_MIN_VERSION)
		stats.advice = "Reconnect to load the installed release of hnswc. The index was built by a "
					   "later release than the one that this session has loaded. If you have "
					   "downgraded hnswc, REINDEX the index instead.";
	else
		stats_advise_reindex(&stats, "Searches do not use the index, because it has the format of "
									 "an earlier release or of pgvector.");
	add_uncounted(row, version, &stats);
}

/*
 * Adds the columns after `kind` for an index that can be read. `target` is NULL if its table must
 * not be read.
 */
static void
add_counts(ResultRow *row, Relation index, bool exact, const IndexTarget *target)
{
	uint32 version = version_of(index);
	IndexStats stats = {0};

	if (!version_is_supported(index))
	{
		add_other_format(row, version);
		return;
	}
	kind_of(index)->count(index, exact, &stats);
	if (target != NULL && !stats.needs_reindex && reindex_restores_flag(target))
		stats_advise_reindex(&stats,
							 "Null or zero vectors that have since been removed from the table "
							 "still prevent queries in descending order from using the index.");
	advise_if_replacing(&stats, index);
	advise_if_unbuildable(&stats, index);
	add_common_details(&stats, index);
	row_add(row, Int32GetDatum((int32) version));
	row_add(row, Int64GetDatum((int64) rint(stats.rows)));
	row_add_bytes(row, RelationGetNumberOfBlocks(index));
	row_add_bytes(row, stats.memory_pages);
	row_add(row, Int32GetDatum(target_beam_width(index)));
	row_add(row, BoolGetDatum(stats.needs_reindex));
	row_add_if(row, stats.advice != NULL,
			   stats.advice != NULL ? CStringGetTextDatum(stats.advice) : 0);
	row_add(row, details_jsonb(&stats.details));
}

PG_FUNCTION_INFO_V1(hnswc_stats);

Datum
hnswc_stats(PG_FUNCTION_ARGS)
{
	bool exact = PG_GETARG_BOOL(1);
	IndexTarget target;
	ResultRow row;
	bool reads_table;

	target_open(&target, PG_GETARG_OID(0), true);
	reads_table = exact || RelationGetNumberOfBlocks(target.table) <= MAX_TABLE_BLOCKS;
	row_begin(&row, fcinfo);
	row_add(&row, CStringGetTextDatum(get_am_name(target.index->rd_rel->relam)));
	add_counts(&row, target.index, exact, reads_table ? &target : NULL);
	target_close(&target);
	return row_finish(&row);
}

/* Returns the access method's name for an index of ours that has a file; otherwise NULL. */
static const char *
own_method_of(HeapTuple class_tuple)
{
	Form_pg_class form = (Form_pg_class) GETSTRUCT(class_tuple);
	const char *name = form->relkind == RELKIND_INDEX ? get_am_name(form->relam) : NULL;

	return name != NULL && kind_by_name(name) != NULL ? name : NULL;
}

/* Calls own_method_of() for an OID. Takes no lock, and returns NULL if the relation is gone. */
static const char *
own_method(Oid index)
{
	HeapTuple tuple = SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(index));

	return HeapTupleIsValid(tuple) ? own_method_of(tuple) : NULL;
}

/* Returns the OIDs of all indexes of ours that have a file, in ascending order. */
static List *
own_indexes(void)
{
	Relation catalog = relation_open(RelationRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	List *indexes = NIL;
	HeapTuple tuple;

	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
		if (own_method_of(tuple) != NULL)
			indexes = lappend_oid(indexes, ((Form_pg_class) GETSTRUCT(tuple))->oid);
	systable_endscan(scan);
	relation_close(catalog, AccessShareLock);
	list_sort(indexes, list_oid_cmp);
	return indexes;
}

/* Takes AccessShareLock on a table and its index, or on neither if that would mean waiting. */
static bool
try_lock(Oid table, Oid index)
{
	if (!ConditionalLockRelationOid(table, AccessShareLock))
		return false;
	if (ConditionalLockRelationOid(index, AccessShareLock))
		return true;
	UnlockRelationOid(table, AccessShareLock);
	return false;
}

/* Returns advice if this session cannot read an index for which it has a lock; otherwise NULL. */
static const char *
unreadable_advice(Relation index)
{
	if (RELATION_IS_OTHER_TEMP(index))
		return "The index is temporary. Inspect it from the session that created it.";
	if (!index->rd_index->indisvalid)
		return "The index is invalid, so searches do not use it. Unless a concurrent build or drop "
			   "is still in progress, REINDEX or drop the index.";
	if (index->rd_rel->relpersistence == RELPERSISTENCE_UNLOGGED && RecoveryInProgress())
		return "The index is unlogged, so it is not available on a standby. Inspect it on the "
			   "primary.";
	return NULL;
}

/*
 * Adds the columns of hnswc_stats() without waiting for a lock. Returns false if the relation is
 * not an index of ours on this table, or if the user may not see it.
 */
static bool
add_without_waiting(ResultRow *row, Oid oid, Oid table)
{
	const char *method = own_method(oid);
	IndexStats stats = {.advice = "The index or its table is locked. Try again later."};
	bool exists;

	if (method == NULL || !target_may_read_pages(oid))
		return false;
	row_add(row, CStringGetTextDatum(method));
	if (!try_lock(table, oid))
	{
		add_uncounted(row, -1, &stats);
		return true;
	}
	/* it may have been dropped, and its OID given to another one, before it was locked */
	exists = IndexGetRelation(oid, true) == table && own_method(oid) != NULL;
	if (exists)
	{
		Relation heap = relation_open(table, NoLock);
		Relation index = relation_open(oid, NoLock);

		stats.advice = unreadable_advice(index);
		if (stats.advice != NULL)
			add_uncounted(row, -1, &stats);
		else
			add_counts(row, index, false, NULL);
		relation_close(index, NoLock);
		relation_close(heap, NoLock);
	}
	UnlockRelationOid(oid, AccessShareLock);
	UnlockRelationOid(table, AccessShareLock);
	return exists;
}

PG_FUNCTION_INFO_V1(hnswc_indexes);

Datum
hnswc_indexes(PG_FUNCTION_ARGS)
{
	ReturnSetInfo *result = (ReturnSetInfo *) fcinfo->resultinfo;
	MemoryContext row_cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnswc_indexes row", ALLOCSET_DEFAULT_SIZES);
	ListCell *cell;

	InitMaterializedSRF(fcinfo, 0);
	foreach (cell, own_indexes())
	{
		MemoryContext old = MemoryContextSwitchTo(row_cxt);
		Oid index = lfirst_oid(cell);
		Oid table = IndexGetRelation(index, true);
		ResultRow row = {result->setDesc};

		CHECK_FOR_INTERRUPTS();
		row_add(&row, ObjectIdGetDatum(index));
		row_add(&row, ObjectIdGetDatum(table));
		if (add_without_waiting(&row, index, table))
			row_store(&row, result);
		MemoryContextSwitchTo(old);
		MemoryContextReset(row_cxt);
	}
	MemoryContextDelete(row_cxt);
	PG_RETURN_NULL();
}
