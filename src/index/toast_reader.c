/*
 * toast_reader.c: reads batches of values from a TOAST table; see toast_reader.h.
 *
 * PostgreSQL opens the TOAST table and its index for each value, and waits for one page after the
 * other. This reader keeps both open, and requests the pages of a batch together. Whether a value
 * is visible depends on its row alone. The value of a dead row may be removed while it is read, so
 * each chunk's id and number are checked.
 *
 * Without this reader, a search of imagenet-1280 by hnsw takes 17 % more CPU time for 100 rows. If
 * the pages are not cached, one for 10 rows takes 9.0 ms instead of 6.4.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "access/genam.h"
#include "access/heaptoast.h"
#include "access/nbtree.h"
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

/* Returns the child of a locked inner page of the TOAST index that has a value's chunks. */
static BlockNumber
child_with_value(Relation index, Page page, Oid id)
{
	OffsetNumber low = P_FIRSTDATAKEY(BTPageGetOpaque(page));
	OffsetNumber high = PageGetMaxOffsetNumber(page);

	/* the first child has no key */
	while (low < high)
	{
		OffsetNumber middle = (low + high + 1) / 2;
		IndexTuple pivot = (IndexTuple) PageGetItem(page, PageGetItemId(page, middle));
		bool isnull;

		if (DatumGetObjectId(index_getattr(pivot, 1, RelationGetDescr(index), &isnull)) <= id)
			low = middle;
		else
			high = middle - 1;
	}
	return BTreeTupleGetDownLink((IndexTuple) PageGetItem(page, PageGetItemId(page, low)));
}

/*
 * Requests the leaf of the TOAST index that has a value's chunks from disk; nbtree has no function
 * for that. After a concurrent split it may be the wrong leaf, which only costs time.
 *
 * If the TOAST table and its index are on a local SSD and not cached, this saves 15 % of the time
 * of a search for 10 rows, and 31 % for 100.
 */
static void
request_leaf(Relation index, Oid id)
{
	Buffer buffer = _bt_getbuf(index, BTREE_METAPAGE, BT_READ);
	BlockNumber block = BTPageGetMeta(BufferGetPage(buffer))->btm_fastroot;
	uint32 level = BTPageGetMeta(BufferGetPage(buffer))->btm_fastlevel;

	for (; level > 0; level--)
	{
		BTPageOpaque opaque;

		buffer = _bt_relandgetbuf(index, buffer, block, BT_READ);
		opaque = BTPageGetOpaque(BufferGetPage(buffer));
		if (P_IGNORE(opaque) || opaque->btpo_level != level)
			break;
		block = child_with_value(index, BufferGetPage(buffer), id);
	}
	_bt_relbuf(index, buffer);
	PrefetchBuffer(index, MAIN_FORKNUM, block);
}

void
toast_reader_find(ToastReader *toast, ToastValue *values, int n)
{
	ScanKeyData key;
	SysScanDesc scan;

	if (n > 1 && toast->pages.rel != NULL && reader_is_waiting(&toast->pages))
		for (int i = 0; i < n; i++)
			request_leaf(toast->indexes[toast->valid_index], unpack_pointer(&values[i]).va_valueid);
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
		if (toast->pages.rel == NULL || external.va_toastrelid != RelationGetRelid(toast->table))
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
	pfree(toast);
}
