/*
 * row_sort.c: sorts the rows of a build with PostgreSQL's tuplesort; see row_sort.h.
 *
 * A parallel sort has its own shared memory segment, because its files are removed only with that.
 */
#include "postgres.h"

#include "access/parallel.h"
#include "index/build/build.h"
#include "catalog/pg_operator_d.h"
#include "catalog/pg_type_d.h"
#include "compat.h"
#include "executor/tuptable.h"
#include "miscadmin.h"
#include "port/atomics.h"
#include "utils/memutils.h"
#include "utils/tuplesort.h"

/* The start of the segment. A Sharedsort follows. */
typedef struct RowSortShared
{
	int nprocesses;
	pg_atomic_uint32 nsorted; /* number of processes that have ended their input */
	pg_atomic_uint64 nbytes;  /* of their rows' data */
} RowSortShared;

struct RowSort
{
	dsm_segment *seg; /* NULL without workers */
	RowSortShared *shared;
	MemoryContext cxt;
	Tuplesortstate *state;
	TupleTableSlot *slot;
	char *buffer; /* for the data of one row */
	Size buffer_size;
	uint64 nbytes; /* data that this process has added; after row_sort_perform(), all data */
	uint64 nread;
};

static Sharedsort *
shared_sort(RowSortShared *shared)
{
	return (Sharedsort *) ((char *) shared + MAXALIGN(sizeof(RowSortShared)));
}

/* Starts a tuplesort: one that gets rows, or one that merges the results of all processes. */
static void
begin_tuplesort(RowSort *sort, bool merges)
{
	MemoryContext old = MemoryContextSwitchTo(sort->cxt);
	SortCoordinate coordinate = NULL;
	AttrNumber columns[] = {1, 2};
	Oid operators[] = {Int8LessOperator, ByteaLessOperator};
	Oid collations[] = {InvalidOid, InvalidOid};
	bool nulls_first[] = {false, false};
	int kilobytes = maintenance_work_mem / 2;

	if (sort->shared != NULL)
	{
		coordinate = palloc(sizeof(SortCoordinateData));
		coordinate->isWorker = !merges;
		coordinate->nParticipants = merges ? (int) pg_atomic_read_u32(&sort->shared->nsorted) : -1;
		coordinate->sharedsort = shared_sort(sort->shared);
		kilobytes /= sort->shared->nprocesses;
	}
	sort->state =
		tuplesort_begin_heap(sort->slot->tts_tupleDescriptor, lengthof(columns), columns, operators,
							 collations, nulls_first, kilobytes, coordinate, TUPLESORT_NONE);
	MemoryContextSwitchTo(old);
}

static RowSort *
begin_part(dsm_segment *seg)
{
	RowSort *sort = palloc0(sizeof(RowSort));
	TupleDesc desc = CreateTemplateTupleDesc(2);

	TupleDescInitEntry(desc, 1, NULL, INT8OID, -1, 0);
	TupleDescInitEntry(desc, 2, NULL, BYTEAOID, -1, 0);
	TupleDescFinalize(desc);
	sort->seg = seg;
	sort->shared = seg != NULL ? dsm_segment_address(seg) : NULL;
	sort->cxt = CurrentMemoryContext;
	sort->slot = MakeSingleTupleTableSlot(desc, &TTSOpsMinimalTuple);
	sort->buffer = palloc(0);
	begin_tuplesort(sort, false);
	return sort;
}

RowSort *
row_sort_create(int nprocesses, dsm_handle *handle)
{
	dsm_segment *seg;
	RowSortShared *shared;

	if (handle == NULL)
		return begin_part(NULL);
	seg = dsm_create(MAXALIGN(sizeof(RowSortShared)) + tuplesort_estimate_shared(nprocesses), 0);
	shared = dsm_segment_address(seg);
	shared->nprocesses = nprocesses;
	pg_atomic_init_u32(&shared->nsorted, 0);
	pg_atomic_init_u64(&shared->nbytes, 0);
	tuplesort_initialize_shared(shared_sort(shared), nprocesses, seg);
	*handle = dsm_segment_handle(seg);
	return begin_part(seg);
}

RowSort *
row_sort_attach(dsm_handle handle)
{
	dsm_segment *seg = dsm_attach(handle);

	if (seg == NULL)
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("could not map dynamic shared memory segment")));
	tuplesort_attach_shared(shared_sort(dsm_segment_address(seg)), seg);
	return begin_part(seg);
}

static char *
reserve_buffer(RowSort *sort, Size size)
{
	if (size > sort->buffer_size)
		sort->buffer = repalloc(sort->buffer, sort->buffer_size = size);
	return sort->buffer;
}

void
row_sort_put(RowSort *sort, int64 key, const void *data, Size size)
{
	TupleTableSlot *slot = sort->slot;
	bytea *value = (bytea *) reserve_buffer(sort, VARHDRSZ + size);

	SET_VARSIZE(value, VARHDRSZ + size);
	memcpy(VARDATA(value), data, size);
	sort->nbytes += size;
	ExecClearTuple(slot);
	slot->tts_values[0] = Int64GetDatum(key);
	slot->tts_values[1] = PointerGetDatum(value);
	slot->tts_isnull[0] = slot->tts_isnull[1] = false;
	tuplesort_puttupleslot(sort->state, ExecStoreVirtualTuple(slot));
}

void
row_sort_end_input(RowSort *sort)
{
	if (sort->shared == NULL)
		return;
	tuplesort_performsort(sort->state);
	tuplesort_end(sort->state);
	pg_atomic_fetch_add_u32(&sort->shared->nsorted, 1);
	pg_atomic_fetch_add_u64(&sort->shared->nbytes, sort->nbytes);
	if (IsParallelWorker())
		dsm_detach(sort->seg);
}

void
row_sort_perform(RowSort *sort)
{
	if (sort->shared != NULL)
	{
		sort->nbytes = pg_atomic_read_u64(&sort->shared->nbytes);
		begin_tuplesort(sort, true);
	}
	tuplesort_performsort(sort->state);
}

const char *
row_sort_next(RowSort *sort, int64 *key)
{
	const bytea *value;
	bool isnull;

	CHECK_FOR_INTERRUPTS();
	if (!tuplesort_gettupleslot(sort->state, true, false, sort->slot, NULL))
		return NULL;
	value = (const bytea *) DatumGetPointer(slot_getattr(sort->slot, 2, &isnull));
	*key = DatumGetInt64(sort->slot->tts_values[0]);
	progress_input(sort->nread += VARSIZE_ANY_EXHDR(value), sort->nbytes);
	return memcpy(reserve_buffer(sort, VARSIZE_ANY_EXHDR(value)), VARDATA_ANY(value),
				  VARSIZE_ANY_EXHDR(value));
}

void
row_sort_end(RowSort *sort)
{
	tuplesort_end(sort->state);
	if (sort->seg != NULL)
		dsm_detach(sort->seg);
}
