/*
 * inverted_store.c: reads the meta page and the directory, notices reused pages, and marks rows.
 *
 * Locks: one page at a time.
 */
#include "postgres.h"

#include "inverted/inverted_store.h"
#include "miscadmin.h"

Scoring
inverted_scoring(const IndexParams *params)
{
	if (params->spec.type == ELEMENT_TSVECTOR)
		return SCORING_BM25;
	return params->spec.metric == METRIC_COSINE ? SCORING_COSINE : SCORING_PRODUCT;
}

bool
inverted_has_dictionary(const IndexParams *params)
{
	return params->spec.type == ELEMENT_TSVECTOR || params->nkeys > 0;
}

void
inverted_store_init(InvertedStore *store, Relation index, IndexState *state)
{
	Scoring scoring = inverted_scoring(&state->params);

	*store = (InvertedStore){.scoring = scoring,
							 .has_norms = scoring != SCORING_PRODUCT,
							 .has_dictionary = inverted_has_dictionary(&state->params),
							 .key_size = ((InvertedState *) state)->keys.size};
	reader_init(&store->reader, index, state);
}

Buffer
inverted_lock_meta(InvertedStore *store, int mode)
{
	Buffer buffer = reader_lock_page(&store->reader, HNSWC_META_BLOCK, PAGE_META, mode);
	const InvertedMeta *meta = &store->meta;

	store->meta = *inverted_meta(BufferGetPage(buffer));
	if (meta->first.offset > meta->end.offset ||
		(meta->first.offset | meta->end.offset) % sizeof(PendingHeader) != 0)
		page_corrupted(store->reader.rel, HNSWC_META_BLOCK,
					   "The pending rows are at bytes %llu to %llu, expected ascending multiples "
					   "of 8.",
					   (unsigned long long) meta->first.offset,
					   (unsigned long long) meta->end.offset);
	return buffer;
}

void
inverted_read_meta(InvertedStore *store)
{
	page_unlock(inverted_lock_meta(store, BUFFER_LOCK_SHARE));
}

/* Locks a page that has, or once had, the given part. */
static Buffer
lock_page(InvertedStore *store, BlockNumber block, PartKind part, int mode)
{
	return reader_lock_page(&store->reader, block,
							part == PART_PENDING ? PAGE_PENDING : PAGE_IMMUTABLE, mode);
}

Buffer
inverted_lock(InvertedStore *store, BlockNumber block, PartKind part, uint64 id, int mode)
{
	Buffer buffer = lock_page(store, block, part, mode);
	PartHeader found = *part_header(BufferGetPage(buffer));
	InvertedStore now;

	if (likely(found.id == id && found.part == part))
		return buffer;
	page_unlock(buffer);
	/* a page is reused only after a later generation has replaced it */
	now = *store;
	inverted_read_meta(&now);
	if (now.meta.generation == store->meta.generation || reader_is_maintainer(&store->reader))
		page_corrupted(store->reader.rel, block,
					   "The page has part %u and id %llu, but must have part %d and id %llu.",
					   found.part, (unsigned long long) found.id, part, (unsigned long long) id);
	return InvalidBuffer;
}

bool
inverted_copy(InvertedStore *store, BlockNumber block, PartKind part, uint64 id, Page copy)
{
	Buffer buffer;

	CHECK_FOR_INTERRUPTS();
	buffer = inverted_lock(store, block, part, id, BUFFER_LOCK_SHARE);
	if (!BufferIsValid(buffer))
		return false;
	memcpy(copy, BufferGetPage(buffer), BLCKSZ);
	page_unlock(buffer);
	return true;
}

bool
inverted_read_directory(InvertedStore *store, BlockNumber block, uint64 id, List **segments,
						List **blocks)
{
	Relation index = store->reader.rel;
	uint64 last_id = 0;

	while (block != 0)
	{
		Buffer buffer = inverted_lock(store, block, PART_DIRECTORY, id, BUFFER_LOCK_SHARE);
		PartHeader header;
		SegmentRef *refs;

		if (!BufferIsValid(buffer))
			return false;
		header = *part_header(BufferGetPage(buffer));
		page_check_field(index, block, "count", header.count, 1, SEGMENTS_PER_PAGE);
		refs = palloc(header.count * sizeof(SegmentRef));
		memcpy(refs, part_data(BufferGetPage(buffer)), header.count * sizeof(SegmentRef));
		page_unlock(buffer);
		for (SegmentRef *ref = refs; ref < refs + header.count; ref++)
		{
			/* this also ends a cycle of pages */
			if (ref->id <= last_id || ref->id > id)
				page_corrupted(index, block, "A segment has id %llu, expected %llu to %llu.",
							   (unsigned long long) ref->id, (unsigned long long) last_id + 1,
							   (unsigned long long) id);
			page_check_field(index, block, "nrows", ref->nrows, 1, SEGMENT_MAX_ROWS);
			page_check_field(index, block, "nentries", ref->nentries, 0, SEGMENT_MAX_ENTRIES);
			page_check_field(index, block, "npages", ref->npages,
							 1 + pages_for(ref->nrows, ROWS_PER_PAGE(store->has_norms)),
							 1 + SEGMENT_MAX_PAGES +
								 (store->has_dictionary ? DICTIONARY_MAX_PAGES : 0));
			last_id = ref->id;
			*segments = lappend(*segments, ref);
		}
		if (blocks != NULL)
			*blocks = lappend_int(*blocks, (int) block);
		block = header.next;
	}
	return true;
}

ItemPointerData
inverted_tid(InvertedStore *store, BlockNumber block, ItemPointerData stored)
{
	stored.ip_posid &= ~ROW_KILLED;
	page_check_field(store->reader.rel, block, "offset number", stored.ip_posid, FirstOffsetNumber,
					 MaxOffsetNumber);
	return stored;
}

static ItemPointerData *
tid_at(Buffer buffer, RowAddress address)
{
	return (ItemPointerData *) (part_data(BufferGetPage(buffer)) + address.at);
}

void
inverted_kill(InvertedStore *store, RowAddress address, const DeadRow *dead)
{
	Buffer buffer = lock_page(store, address.block, address.part, BUFFER_LOCK_EXCLUSIVE);
	const PartHeader *found = part_header(BufferGetPage(buffer));

	/* the address may be older than store->meta, so another id is never a sign of corruption */
	if (found->id == address.id && found->part == address.part &&
		dead_row_is_at(dead, tid_at(buffer, address)))
		edit_field(&store->reader, buffer, &tid_at(buffer, address)->ip_posid,
				   dead->tid.ip_posid | ROW_KILLED);
	page_unlock(buffer);
}

void
inverted_remove_rows(InvertedStore *store, const RowAddress *rows, int n)
{
	Buffer buffer =
		n > 0 ? inverted_lock(store, rows->block, rows->part, rows->id, BUFFER_LOCK_EXCLUSIVE)
			  : InvalidBuffer;
	PageEdit edit;

	if (!BufferIsValid(buffer))
		return;
	edit_init(&edit, &store->reader);
	edit_page(&edit, buffer);
	for (int i = 0; i < n; i++)
		edit_set(&edit, 0, &tid_at(buffer, rows[i])->ip_posid, ROW_REMOVED);
	edit_commit(&edit);
	edit_free(&edit);
	page_unlock(buffer);
}

bool
inverted_edit_zeros(PageEdit *edit, char *from, char *end)
{
	static const PGAlignedBlock zeros;

	if (memcmp(from, zeros.data, end - from) == 0)
		return false;
	/* zeros at the end need no WAL */
	while (end[-1] == 0)
		end--;
	edit_write(edit, 0, from, zeros.data, end - from);
	return true;
}
