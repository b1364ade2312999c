/*
 * toast_reader.c: reads batches of values from a TOAST table; see toast_reader.h.
 *
 * PostgreSQL opens the TOAST table and its index for each value, and waits for one page after the
 * other. This reader keeps both open, and requests the pages of a batch together. Whether a value
 * is visible depends on its row alone. The value of a dead row may be removed while it is read, so
 * each chunk's id and number are checked.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "access/genam.h"
#include "access/heaptoast.h"
#include "access/table.h"
#include "access/tableam.h"
#include "access/toast_internals.h"
#include "index/toast_reader.h"
#include "miscadmin.h"
#include "store/optimistic.h"
#include "utils/fmgroids.h"
#include "utils/snapmgr.h"

struct ToastReader
{
	Relation table;
	Relation *indexes;
	int nindexes;
	int valid_index;
	PageReader pages;
};

ToastReader *
toast_reader_open(Relation heap, PageCache *cache, MemoryContext cache_cxt)
{
	ToastReader *toast = palloc(sizeof(ToastReader));

	toast->table = table_open(heap->rd_rel->reltoastrelid, AccessShareLock);
	toast->valid_index =
		toast_open_indexes(toast->table, AccessShareLock, &toast->indexes, &toast->nindexes);
	page_reader_init_table(&toast->pages, toast->table, cache, cache_cxt);
	return toast;
}

static varatt_external
unpack_pointer(const ToastValue *value)
{
	varatt_external external;

	memcpy(&external, value->pointer + VARHDRSZ_EXTERNAL, sizeof(external));
	return external;
}

void
toast_reader_find(ToastReader *toast, ToastValue *values, int n)
{
	ScanKeyData key;
	SysScanDesc scan;

	ScanKeyInit(&key, 1, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(InvalidOid));
	scan = systable_beginscan_ordered(toast->table, toast->indexes[toast->valid_index], SnapshotAny,
									  1, &key);
	for (ToastValue *value = values; value < values + n; value++)
	{
		varatt_external external = unpack_pointer(value);
		int expected = (VARATT_EXTERNAL_GET_EXTSIZE(external) + TOAST_MAX_CHUNK_SIZE - 1) /
					   TOAST_MAX_CHUNK_SIZE;
		ItemPointer tid;

		value->chunks = palloc(expected * sizeof(ItemPointerData));
		value->nchunks = 0;
		if (toast->pages.index == NULL || external.va_toastrelid != RelationGetRelid(toast->table))
			continue;
		key.sk_argument = ObjectIdGetDatum(external.va_valueid);
		index_rescan(scan->iscan, &key, 1, NULL, 0);
		while (value->nchunks < expected &&
			   (tid = index_getnext_tid(scan->iscan, ForwardScanDirection)) != NULL)
		{
			value->chunks[value->nchunks++] = *tid;
			reader_fetch(&toast->pages, ItemPointerGetBlockNumber(tid), 0, SizeOfPageHeaderData);
		}
	}
	systable_endscan_ordered(scan);
}

/* Returns the data of a chunk on a locked page, or NULL if the row there is not this chunk. */
static Pointer
find_chunk(ToastReader *toast, Page page, OffsetNumber offset, Oid id, int number)
{
	HeapTupleData tuple = {0};
	Datum columns[3];
	bool isnull[3];

	if (offset < FirstOffsetNumber || offset > PageGetMaxOffsetNumber(page) ||
		!ItemIdIsNormal(PageGetItemId(page, offset)))
		return NULL;
	tuple.t_data = (HeapTupleHeader) PageGetItem(page, PageGetItemId(page, offset));
	heap_deform_tuple(&tuple, RelationGetDescr(toast->table), columns, isnull);
	if (isnull[2] || DatumGetObjectId(columns[0]) != id || DatumGetInt32(columns[1]) != number)
		return NULL;
	return DatumGetPointer(columns[2]);
}

struct varlena *
toast_reader_read(ToastReader *toast, const ToastValue *value)
{
	varatt_external external = unpack_pointer(value);
	Size size = VARATT_EXTERNAL_GET_EXTSIZE(external);
	struct varlena *copy = palloc(VARHDRSZ + size);
	Size done = 0;

	if (VARATT_EXTERNAL_IS_COMPRESSED(external))
		SET_VARSIZE_COMPRESSED(copy, VARHDRSZ + size);
	else
		SET_VARSIZE(copy, VARHDRSZ + size);
	for (int i = 0; i < value->nchunks;)
	{
		BlockNumber block = ItemPointerGetBlockNumber(&value->chunks[i]);
		Buffer buffer = reader_lock_page(&toast->pages, block, PAGE_ANY, BUFFER_LOCK_SHARE);

		for (; i < value->nchunks && ItemPointerGetBlockNumber(&value->chunks[i]) == block; i++)
		{
			Size part = Min(size - done, TOAST_MAX_CHUNK_SIZE);
			Pointer data =
				find_chunk(toast, BufferGetPage(buffer),
						   ItemPointerGetOffsetNumber(&value->chunks[i]), external.va_valueid, i);

			if (data == NULL || VARSIZE_ANY_EXHDR(data) != part)
				continue;
			memcpy((char *) copy + VARHDRSZ + done, VARDATA_ANY(data), part);
			done += part;
		}
		page_unlock(buffer);
		CHECK_FOR_INTERRUPTS();
	}
	return done == size ? copy : NULL;
}

void
toast_reader_close(ToastReader *toast)
{
	toast_close_indexes(toast->indexes, toast->nindexes, AccessShareLock);
	table_close(toast->table, AccessShareLock);
}
