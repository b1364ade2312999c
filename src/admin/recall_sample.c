/*
 * recall_sample.c: searches an index for sample queries, and counts how many of the true nearest
 * rows are found.
 *
 * The queries are rows of the table, or come from an array. The true nearest rows
 * are found by reading the table once: each vector is fetched once, and compared with all queries
 * by the operator's own function. Then the index is searched as users do it, with a condition on
 * each key column. All of these are ordinary SQL queries under one snapshot, so privileges and
 * row-level security apply.
 *
 * Rows are compared by their distances: a row counts as found if it is at least as near as the k-th
 * true one. Rows whose distance is NaN (zero vectors with the cosine distance) are not in the
 * index, and are ignored.
 *
 * If a query is a row of the table, that row is removed from its results. It is recognized by its
 * distance from itself. With inner products it may not be among its own nearest rows; then all
 * results count.
 *
 * The measured time is that of the executor, without planning.
 */
#include "postgres.h"

#include <math.h>

#include "am/am.h"
#include "common/hashfn.h"
#include "executor/spi.h"
#include "index/column/catalog.h"
#include "index/column/key_columns.h"
#include "index/column/ordered_key.h"
#include "miscadmin.h"
#include "admin/admin.h"
#include "nodes/makefuncs.h"
#include "parser/parse_coerce.h"
#include "planner/planner.h"
#include "portability/instr_time.h"
#include "utils/builtins.h"
#include "utils/float.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/plancache.h"
#include "utils/typcache.h"

/* Rows fetched at a time. */
#define FETCH_ROWS 1000

/* The distances of the nearest rows, ascending. */
typedef struct NearestRows
{
	int n;
	double *distances; /* room for RecallState.limit */
} NearestRows;

/* A vector to search for, among the rows with its key. */
typedef struct SampleQuery
{
	Datum values[INDEX_MAX_KEYS]; /* of the key columns, then the vector, not toasted */
	bool isnull[INDEX_MAX_KEYS];
	uint64 key; /* hash of the key columns */
	NearestRows exact;
} SampleQuery;

typedef struct RecallState
{
	RecallSample *sample;
	Relation index;
	TargetSql sql;
	KeyColumns *key_columns; /* if their classes have hash functions; otherwise NULL */
	OrderedColumns ordered;  /* any other key columns */
	FmgrInfo distance;
	int in_use; /* the beam width of the session's searches */
	int limit;  /* rows to search for: a query that is a row also finds itself */
	SampleQuery *queries;
	SPIPlanPtr plan;
	uint32 plan_nulls; /* bit i: the plan searches for rows with a null in key column i */
	NearestRows found; /* by the last search */
} RecallState;

/* Returns the type of a key column, or else `vector_type`. */
static Oid
column_type(Relation index, int i, Oid vector_type)
{
	return i < element_column(index) ? TupleDescAttr(RelationGetDescr(index), i)->atttypid
									 : vector_type;
}

/*
 * Raises an error unless rows have the index's key columns and then a value of `vector_type`.
 * Domains and other types with the same representation are allowed.
 */
static void
check_columns(Relation index, TupleDesc desc, Oid vector_type)
{
	int nkeys = element_column(index);
	bool same = desc->natts == nkeys + 1;
	StringInfoData types;

	for (int i = 0; i <= nkeys && same; i++)
		same = !TupleDescAttr(desc, i)->attisdropped &&
			   IsBinaryCoercible(TupleDescAttr(desc, i)->atttypid,
								 getBaseType(column_type(index, i, vector_type)));
	if (same)
		return;
	initStringInfo(&types);
	for (int i = 0; i <= nkeys; i++)
		appendStringInfo(&types, "%s%s", i > 0 ? ", " : "",
						 format_type_be(column_type(index, i, vector_type)));
	ereport(ERROR, (errcode(ERRCODE_DATATYPE_MISMATCH),
					errmsg("queries for index \"%s\" must have these types: %s",
						   RelationGetRelationName(index), types.data),
					errhint("If the index has key columns or is on an array of vectors, pass each "
							"query as a row, as in ARRAY(SELECT ROW(tenant, embedding) FROM ...).  "
							"You might need to add explicit type casts.")));
}

/* Returns the hash of a row's ordered key, without the values of columns that take ranges. */
static uint64
hash_ordered_key(const RecallState *state, const Datum *values, const bool *isnull)
{
	uint8 key[ORDERED_KEY_MAX_SIZE];

	ordered_key_write(&state->ordered, values, isnull, key);
	for (int i = 0; i < state->ordered.n; i++)
		if (state->sql.keys[i].is_range)
			memset(key + state->ordered.columns[i].offset + 1, 0,
				   state->ordered.columns[i].size - 1);
	return hash_bytes_extended(key, state->ordered.size, 0);
}

/* Reads the values of a row.  Returns the hash of those of the key columns. */
static uint64
read_values(RecallState *state, HeapTuple row, TupleDesc desc, Datum *values, bool *isnull)
{
	int vector = desc->natts - 1;
	KeyProbe probe = {0};

	heap_deform_tuple(row, desc, values, isnull);
	if (!isnull[vector])
		values[vector] = PointerGetDatum(PG_DETOAST_DATUM(values[vector]));
	if (state->key_columns == NULL)
		return hash_ordered_key(state, values, isnull);
	key_columns_probe(state->key_columns, state->index, values, isnull, &probe);
	return probe.hash;
}

/*
 * Adds a copy of a row to the queries, unless its vector is null. The current context has them all.
 */
static void
add_query(RecallState *state, HeapTuple row, TupleDesc desc)
{
	SampleQuery *query = &state->queries[state->sample->n];

	CHECK_FOR_INTERRUPTS();
	check_columns(state->index, desc, catalog_query_type(state->index));
	query->key = read_values(state, heap_copytuple(row), desc, query->values, query->isnull);
	if (query->isnull[desc->natts - 1])
		return;
	if (MemoryContextMemAllocated(CurrentMemoryContext, false) / 1024 > maintenance_work_mem)
		ereport(
			ERROR,
			(errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
			 errmsg("the queries do not fit in maintenance_work_mem (%d kB)", maintenance_work_mem),
			 errhint("Use fewer queries or a smaller k, or increase maintenance_work_mem.")));
	query->exact = (NearestRows){0, palloc(state->limit * sizeof(double))};
	state->sample->n++;
}

/*
 * Adds a composite value to the queries. Each one in a record[] may have other columns.
 *
 * The server reads the value into a slot, and checks it. Calling DatumGetHeapTupleHeader() here
 * would need a symbol that earlier minor releases lack.
 */
static void
add_record(RecallState *state, Datum value)
{
	HeapTupleHeader record = (HeapTupleHeader) PG_DETOAST_DATUM(value);
	TupleDesc desc =
		lookup_rowtype_tupdesc(HeapTupleHeaderGetTypeId(record), HeapTupleHeaderGetTypMod(record));
	TupleTableSlot *slot = MakeSingleTupleTableSlot(desc, &TTSOpsVirtual);
	HeapTuple row;

	ExecStoreHeapTupleDatum(PointerGetDatum(record), slot);
	row = ExecCopySlotHeapTuple(slot);
	add_query(state, row, desc);
	heap_freetuple(row);
	ExecDropSingleTupleTableSlot(slot);
	ReleaseTupleDesc(desc);
}

/* Adds the elements of an array to the queries. They are vectors or composite values. */
static void
add_array(RecallState *state, ArrayType *array)
{
	ArrayIterator iterator = array_create_iterator(array, 0, NULL);
	TupleDesc one_column =
		ExecTypeFromExprList(list_make1(makeNullConst(ARR_ELEMTYPE(array), -1, InvalidOid)));
	Datum value;
	bool isnull;

	while (array_iterate(iterator, &value, &isnull))
		if (!type_is_rowtype(ARR_ELEMTYPE(array)))
			add_query(state, heap_form_tuple(one_column, &value, &isnull), one_column);
		else if (!isnull)
			add_record(state, value);
}

/* Adds random rows of the table to the queries. */
static void
add_random_rows(RecallState *state)
{
	const char *sql = psprintf("SELECT %s %s ORDER BY pg_catalog.random() LIMIT %d",
							   state->sql.columns, state->sql.from, state->sample->max_queries);
	Portal portal =
		SPI_cursor_open_with_args(NULL, sql, 0, NULL, NULL, NULL, true, CURSOR_OPT_NO_SCROLL);

	while (SPI_cursor_fetch(portal, true, 1), SPI_processed > 0)
	{
		add_query(state, SPI_tuptable->vals[0], SPI_tuptable->tupdesc);
		SPI_freetuptable(SPI_tuptable);
	}
	SPI_cursor_close(portal);
}

static double
compute_distance(RecallState *state, Datum a, Datum b)
{
	return DatumGetFloat8(FunctionCall2(&state->distance, a, b));
}

/* Adds a distance, if it is among the smallest. */
static void
nearest_add(NearestRows *nearest, int limit, double distance)
{
	int place;

	if (isnan(distance) || (nearest->n == limit && distance >= nearest->distances[limit - 1]))
		return;
	if (nearest->n < limit)
		nearest->n++;
	for (place = nearest->n - 1; place > 0 && nearest->distances[place - 1] > distance; place--)
		nearest->distances[place] = nearest->distances[place - 1];
	nearest->distances[place] = distance;
}

/* Removes a query that is a row from its own nearest rows, and all rows beyond the k-th. */
static void
leave_out_self(RecallState *state, const SampleQuery *query, NearestRows *rows)
{
	Datum vector = query->values[state->sql.nkeys];
	double self = state->sample->queries == NULL ? compute_distance(state, vector, vector) : NAN;
	int place = 0;

	while (place < rows->n && rows->distances[place] != self)
		place++;
	if (place < rows->n)
		memmove(&rows->distances[place], &rows->distances[place + 1],
				(--rows->n - place) * sizeof(double));
	rows->n = Min(rows->n, state->sample->k);
}

/* Finds the true nearest rows of all queries. */
static void
find_exact(RecallState *state)
{
	RecallSample *sample = state->sample;
	MemoryContext row_cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw exact row", ALLOCSET_DEFAULT_SIZES);
	const char *sql = psprintf("SELECT %s %s", state->sql.columns, state->sql.from);
	Portal portal =
		SPI_cursor_open_with_args(NULL, sql, 0, NULL, NULL, NULL, true, CURSOR_OPT_NO_SCROLL);
	int column = state->sql.nkeys;
	SampleQuery row;

	check_columns(state->index, portal->tupDesc, state->index->rd_opcintype[column]);
	while (SPI_cursor_fetch(portal, true, FETCH_ROWS), SPI_processed > 0)
	{
		MemoryContext old = MemoryContextSwitchTo(row_cxt);

		for (uint64 i = 0; i < SPI_processed; i++)
		{
			CHECK_FOR_INTERRUPTS();
			row.key = read_values(state, SPI_tuptable->vals[i], SPI_tuptable->tupdesc, row.values,
								  row.isnull);
			/* the query excludes nulls, but a function may return another value at each call */
			for (SampleQuery *query = state->queries; query < state->queries + sample->n; query++)
				if (!row.isnull[column] && query->key == row.key)
					nearest_add(&query->exact, state->limit,
								compute_distance(state, row.values[column], query->values[column]));
			MemoryContextReset(row_cxt);
		}
		MemoryContextSwitchTo(old);
		SPI_freetuptable(SPI_tuptable);
	}
	SPI_cursor_close(portal);
	for (int i = 0; i < sample->n; i++)
		leave_out_self(state, &state->queries[i], &state->queries[i].exact);
}

/* Plans the search for a query. Its parameters are its values: the key columns, then the vector. */
static void
plan_search(RecallState *state, const SampleQuery *query)
{
	const TargetSql *sql = &state->sql;
	Oid types[INDEX_MAX_KEYS];
	uint32 nulls = 0;
	StringInfoData command;

	for (int i = 0; i < sql->nkeys; i++)
		nulls |= (uint32) query->isnull[i] << i;
	/* IS NULL has no parameter, so a query with nulls in other columns needs another plan */
	if (state->plan != NULL && nulls == state->plan_nulls)
		return;
	if (state->plan != NULL)
		SPI_freeplan(state->plan);
	state->plan_nulls = nulls;
	initStringInfo(&command);
	appendStringInfo(&command, "SELECT %s %s", sql->order, sql->from);
	for (int i = 0; i < sql->nkeys; i++)
	{
		types[i] = sql->keys[i].type;
		if (query->isnull[i])
			appendStringInfo(&command, " AND %s IS NULL", sql->keys[i].column);
		else
			appendStringInfo(&command, " AND %s", sql->keys[i].equality);
	}
	types[sql->nkeys] = sql->query_type;
	appendStringInfo(&command, " ORDER BY 1 LIMIT %d", state->limit);
	state->plan = SPI_prepare_cursor(command.data, sql->nkeys + 1, types, CURSOR_OPT_GENERIC_PLAN);
	if (state->plan == NULL)
		elog(ERROR, "SPI_prepare_cursor failed: %s", SPI_result_code_string(SPI_result));
	pfree(command.data);
}

/* Searches for a query's nearest rows.  Returns the time that it took, in microseconds. */
static double
search(RecallState *state, const SampleQuery *query)
{
	char nulls[INDEX_MAX_KEYS];
	instr_time start;
	instr_time end;

	CHECK_FOR_INTERRUPTS();
	plan_search(state, query);
	for (int i = 0; i <= state->sql.nkeys; i++)
		nulls[i] = query->isnull[i] ? 'n' : ' ';
	last_scan.index = InvalidOid;
	INSTR_TIME_SET_CURRENT(start);
	if (SPI_execute_plan(state->plan, (Datum *) query->values, nulls, true, 0) != SPI_OK_SELECT)
		elog(ERROR, "SPI_execute_plan failed: %s", SPI_result_code_string(SPI_result));
	INSTR_TIME_SET_CURRENT(end);
	/* a search without rows may not have started a scan, as when a policy excludes its key */
	if (SPI_processed > 0 && last_scan.index != RelationGetRelid(state->index))
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("could not plan a search with index \"%s\"",
							   RelationGetRelationName(state->index))));
	state->found.n = 0;
	for (uint64 i = 0; i < SPI_processed; i++)
	{
		bool isnull;
		Datum distance = SPI_getbinval(SPI_tuptable->vals[i], SPI_tuptable->tupdesc, 1, &isnull);

		if (!isnull)
			nearest_add(&state->found, state->limit, DatumGetFloat8(distance));
	}
	SPI_freetuptable(SPI_tuptable);
	leave_out_self(state, query, &state->found);
	INSTR_TIME_SUBTRACT(end, start);
	return INSTR_TIME_GET_DOUBLE(end) * 1e6;
}

static void
set_option(const char *name, const char *value)
{
	(void) set_config_option(name, value, PGC_USERSET, PGC_S_SESSION, GUC_ACTION_SAVE, true, 0,
							 false);
}

static int
compare_doubles(const void *a, const void *b)
{
	return float8_cmp_internal(*(const float8 *) a, *(const float8 *) b);
}

/* Rounds to one decimal place. */
static double
to_tenths(double value)
{
	return rint(value * 10) / 10;
}

/* Searches for all queries with one beam width. */
static void
measure_beam_width(RecallState *state, RecallRow *row)
{
	int n = state->sample->n;
	bool is_in_use = !state->sample->is_calibration && row->beam_width == state->in_use;
	double *times = palloc(n * sizeof(double));
	double time = 0;
	double nodes = 0;
	int64 right = 0;
	int64 wanted = 0;

	/* the beam width in use stays unset: a default or a target recall may search differently */
	settings_measure(is_in_use ? InvalidOid : RelationGetRelid(state->index), row->beam_width,
					 state->sample->is_calibration);
	for (int q = 0; q < n; q++)
	{
		const NearestRows *exact = &state->queries[q].exact;
		const NearestRows *found = &state->found;

		time += times[q] = search(state, &state->queries[q]);
		nodes += last_scan.entries;
		wanted += exact->n;
		for (int i = 0; i < Min(found->n, exact->n); i++)
			right += found->distances[i] <= exact->distances[exact->n - 1];
	}
	qsort(times, n, sizeof(double), compare_doubles);
	Assert(right <= wanted);
	row->recall = wanted > 0 ? (double) right / wanted : NAN;
	row->mean_us = to_tenths(time / n);
	row->p99_us = to_tenths(times[(int) ceil(0.99 * n) - 1]);
	row->nodes = to_tenths(nodes / n);
	pfree(times);
}

/* Searches with all beam widths.  The planner is made to use this index only. */
static void
measure_beam_widths(RecallState *state)
{
	RecallSample *sample = state->sample;

	set_option("enable_seqscan", "off");
	set_option("enable_sort", "off");
	set_option("enable_indexscan", "on");
	/* the cost of a disabled scan in a policy would have each search compiled */
	set_option("jit", "off");
	hooks_use_only(RelationGetRelid(state->index));
	/* functions in policies have cached their plans during the exact search, without indexes */
	ResetPlanCache();
	/* the largest is measured twice, so that the pages are in memory when times count */
	measure_beam_width(state, &sample->rows[sample->nrows - 1]);
	for (int i = sample->nrows - 1; i >= 0; i--)
		measure_beam_width(state, &sample->rows[i]);
}

void
recall_measure(RecallSample *sample)
{
	RecallState state = {.sample = sample,
						 .index = sample->target.index,
						 .limit = sample->k + (sample->queries == NULL)};
	ScanCounters saved_scan = last_scan;
	SavedUser saved_user;

	if (!sample->is_calibration)
		state.in_use = target_beam_width(state.index);
	SPI_connect();
	if (key_columns_are_hashed(state.index))
		state.key_columns = key_columns_open(state.index, state_get(state.index));
	else
		ordered_key_open(state.index, state_get(state.index)->version, &state.ordered);
	state.found.distances = palloc(state.limit * sizeof(double));
	state.queries = palloc(sample->max_queries * sizeof(SampleQuery));
	if (sample->queries != NULL)
		add_array(&state, sample->queries);
	target_assume_owner(&sample->target, &saved_user);
	target_describe(&sample->target, &state.sql);
	fmgr_info(state.sql.distance, &state.distance);
	if (sample->queries == NULL)
		add_random_rows(&state);
	set_option("enable_indexscan", "off");
	PG_TRY();
	{
		find_exact(&state);
		if (sample->n > 0 && sample->nrows > 0)
			measure_beam_widths(&state);
	}
	PG_FINALLY();
	{
		hooks_use_only(InvalidOid);
		settings_measure(InvalidOid, 0, false);
		last_scan = saved_scan;
		/* functions in policies or index expressions may have cached plans without their indexes */
		ResetPlanCache();
	}
	PG_END_TRY();
	target_resume_user(&saved_user);
	SPI_finish();
}
