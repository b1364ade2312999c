/*
 * vector_reader.c: reads the exact vectors of indexed rows from the table; see vector_reader.h.
 *
 * VACUUM needs all rows that any transaction may still see, also those of running transactions. No
 * snapshot protects these: a row may become dead while it is read, and lose its values in the TOAST
 * table. PostgreSQL's functions raise an error then, so toast_reader.c reads such values.
 *
 * Locks: a pin on the page of the last row.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "access/tableam.h"
#include "compat.h"
#include "index/toast_reader.h"
#include "index/vector_reader.h"
#include "optimizer/optimizer.h"
#include "storage/bufmgr.h"
#include "utils/snapmgr.h"

struct VectorReader
{
	Relation heap;
	Relation index;
	BlockNumber nblocks;
	const ElementType *type;
	int dims;
	float *vector;
	ItemPointerData tid;    /* of the row that was read last; zeros at first */
	ElementVectors vectors; /* of that row; none if it is dead */
	SnapshotData snapshot;  /* sees all rows that are not dead */
	IndexFetchTableData *fetch;
	TupleTableSlot *version; /* as the table returns it */
	TupleTableSlot *row;     /* a copy of the newest version */
	EState *estate;
	ExprState *element;
	Bitmapset *columns; /* that `element` uses, as pull_varattnos() numbers them */
	ToastReader *toast; /* NULL until it is needed */
};

VectorReader *
vector_reader_open(Relation heap, Relation index, int dims)
{
	VectorReader *table = palloc0(sizeof(VectorReader));
	Expr *element = element_expression(index);

	table->heap = heap;
	table->index = index;
	table->nblocks = RelationGetNumberOfBlocks(heap);
	table->type = element_type(index, dims);
	table->dims = dims;
	table->vector = palloc(dims * sizeof(float));
	InitNonVacuumableSnapshot(table->snapshot, GlobalVisTestFor(heap));
	table->fetch = TABLE_INDEX_FETCH_BEGIN(heap);
	table->version = table_slot_create(heap, NULL);
	table->row = MakeSingleTupleTableSlot(RelationGetDescr(heap), &TTSOpsHeapTuple);
	table->estate = CreateExecutorState();
	GetPerTupleExprContext(table->estate)->ecxt_scantuple = table->row;
	table->element = ExecPrepareExpr(element, table->estate);
	pull_varattnos((Node *) element, 1, &table->columns);
	return table;
}

void
vector_reader_prefetch(VectorReader *table, const ItemPointerData *tid)
{
	if (ItemPointerGetBlockNumber(tid) < table->nblocks)
		PrefetchBuffer(table->heap, MAIN_FORKNUM, ItemPointerGetBlockNumber(tid));
}

/* Returns a copy of a value in the TOAST table, perhaps compressed; NULL if a chunk is missing. */
static struct varlena *
read_external(VectorReader *table, const struct varlena *pointer)
{
	ToastValue value;

	if (table->toast == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(table->estate->es_query_cxt);

		table->toast =
			toast_reader_open(table->heap, palloc0(sizeof(PageCache)), CurrentMemoryContext);
		MemoryContextSwitchTo(old);
	}
	memcpy(value.pointer, pointer, sizeof(value.pointer));
	toast_reader_find(table->toast, &value, 1);
	return toast_reader_read(table->toast, &value);
}

/* Replaces the row's TOAST pointers that the expression uses. Returns false if a value is gone. */
static bool
read_externals(VectorReader *table)
{
	TupleTableSlot *row = table->row;
	bool whole_row = bms_is_member(-FirstLowInvalidHeapAttributeNumber, table->columns);

	slot_getallattrs(row);
	for (int i = 0; i < row->tts_tupleDescriptor->natts; i++)
	{
		struct varlena *value = (struct varlena *) DatumGetPointer(row->tts_values[i]);

		if (row->tts_isnull[i] || TupleDescAttr(row->tts_tupleDescriptor, i)->attlen != -1 ||
			!(whole_row ||
			  bms_is_member(i + 1 - FirstLowInvalidHeapAttributeNumber, table->columns)) ||
			!VARATT_IS_EXTERNAL_ONDISK(value))
			continue;
		if ((value = read_external(table, value)) == NULL)
			return false;
		row->tts_values[i] = PointerGetDatum(value);
	}
	return true;
}

/*
 * Copies the newest version of a row that is not dead. Older ones may have another vector, if they
 * were updated before the index was created. Returns false if there is none.
 */
static bool
read_newest(VectorReader *table, ItemPointerData tid)
{
	bool call_again = false;
	bool found = false;

	if (ItemPointerGetBlockNumber(&tid) >= table->nblocks)
		ereport(ERROR,
				(errcode(ERRCODE_INDEX_CORRUPTED),
				 errmsg("index \"%s\" is corrupted: it refers to block %u of table \"%s\", which "
						"has only %u blocks",
						RelationGetRelationName(table->index), ItemPointerGetBlockNumber(&tid),
						RelationGetRelationName(table->heap), table->nblocks),
				 errhint("REINDEX the index.")));
	while (table_index_fetch_tuple(table->fetch, &tid, &table->snapshot, table->version,
								   &call_again, NULL))
	{
		ExecCopySlot(table->row, table->version);
		found = true;
		if (!call_again)
			break;
	}
	return found;
}

/* Returns the vectors of a row, which are valid until the next call. A dead row has none. */
static ElementVectors
read_vectors(VectorReader *table, ItemPointerData tid)
{
	ElementVectors vectors = {0};
	MemoryContext old;

	if (!read_newest(table, tid))
		return vectors;
	ResetPerTupleExprContext(table->estate);
	old = MemoryContextSwitchTo(GetPerTupleMemoryContext(table->estate));
	if (read_externals(table))
	{
		bool isnull;
		Datum value = ExecEvalExpr(table->element, GetPerTupleExprContext(table->estate), &isnull);

		if (!isnull)
			vectors = element_open(table->type, table->dims, value, table->vector);
	}
	MemoryContextSwitchTo(old);
	return vectors;
}

const float *
vector_reader_read(VectorReader *table, RowTarget row)
{
	if (memcmp(&row.tid, &table->tid, sizeof(row.tid)) != 0)
		table->vectors = read_vectors(table, row.tid);
	table->tid = row.tid;
	return row.position < table->vectors.n ? element_get(&table->vectors, row.position) : NULL;
}

void
vector_reader_close(VectorReader *table)
{
	if (table->toast != NULL)
		toast_reader_close(table->toast);
	ExecDropSingleTupleTableSlot(table->row);
	ExecDropSingleTupleTableSlot(table->version);
	table_index_fetch_end(table->fetch);
	FreeExecutorState(table->estate);
}
