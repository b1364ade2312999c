/*
 * ivf_segment.c: reads and writes the streams of segments; see ivf_segment.h.
 *
 * Locks: one page at a time.
 */
#include "postgres.h"

#include "ivf/ivf_segment.h"

/* Equal bytes between two changes are logged, too, if they are fewer than a fragment's header. */
#define MIN_GAP 4

void
ivf_store_init(IvfStore *store, Relation index, IndexState *state)
{
	reader_init(&store->reader, index, state);
	store->ivf = ivf_state(state)->ivf;
}

void
ivf_read_meta(IvfStore *store, IvfMeta *meta)
{
	Buffer buffer =
		reader_lock_page(&store->reader, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_SHARE);

	*meta = *ivf_meta(BufferGetPage(buffer));
	page_unlock(buffer);
	page_check_field(store->reader.rel, HNSWC_META_BLOCK, "nleaves", meta->nleaves, 0, meta->end);
}

/* Copies a part of a page: optimistically if that is allowed and succeeds, or under its lock. */
static inline void
copy_part(PageReader *reader, PagePart part, void *to, ReadMode mode)
{
	PageView view = {mode == READ_CHECKED ? read_begin(reader, part.block, part.kind) : NULL,
					 part.block, part.kind};
	Buffer buffer;

	if (view.page != NULL)
	{
		memcpy(to, view.page + part.offset, part.size);
		if (view_confirms(reader, &view, to, view.page + part.offset, part.size))
		{
			read_count(reader, 1);
			return;
		}
		view_close(reader, &view);
	}
	buffer = reader_lock_page(reader, part.block, part.kind, BUFFER_LOCK_SHARE);
	memcpy(to, (char *) BufferGetPage(buffer) + part.offset, part.size);
	page_unlock(buffer);
}

void
ivf_segment_read(IvfStore *store, BlockNumber block, uint32 offset, uint32 size, void *to,
				 ReadMode mode)
{
	for (uint32 done = 0; done < size;)
	{
		PagePart part = ivf_first_part(block, offset + done, size - done);

		copy_part(&store->reader, part, (char *) to + done, mode);
		done += part.size;
	}
}

void
ivf_read_centroid(IvfStore *store, BlockNumber block, float *centroid)
{
	ivf_segment_read(store, block, sizeof(SegmentHeader), store->ivf->dims * sizeof(float),
					 centroid, READ_CHECKED);
}

void
ivf_read_rows(IvfStore *store, const Segment *segment, RowTarget *rows)
{
	uint32 size = segment->format->target_size;

	ivf_segment_read(store, segment->ref.block, segment->layout->targets,
					 segment->layout->capacity * size, rows, READ_LOCKED);
	/* make room for the positions, if the index has none */
	for (uint32 slot = segment->layout->capacity; size < sizeof(RowTarget) && slot-- > 0;)
	{
		memmove(&rows[slot].tid, (const char *) rows + slot * size, sizeof(ItemPointerData));
		rows[slot].position = 0;
	}
}

bool
ivf_read_keys(IvfStore *store, const Segment *segment, uint8 *keys, void *targets)
{
	const SegmentLayout *layout = segment->layout;
	SegmentHeader now;

	ivf_segment_read(store, segment->ref.block, layout->keys,
					 layout->capacity * segment->format->key_size, keys, READ_LOCKED);
	ivf_segment_read(store, segment->ref.block, layout->targets,
					 layout->capacity * segment->format->target_size, targets, READ_LOCKED);
	ivf_segment_read(store, segment->ref.block, 0, sizeof(now), &now, READ_LOCKED);
	return memcmp(&now, &segment->header, offsetof(SegmentHeader, killed)) == 0;
}

bool
ivf_segment_is_valid(IvfStore *store, ListRef ref, uint32 *stamp)
{
	SegmentHeader header;

	pg_read_barrier();
	copy_part(&store->reader, ivf_first_part(ref.block, 0, offsetof(SegmentHeader, nwritten)),
			  &header, READ_CHECKED);
	if (stamp != NULL)
		*stamp = header.stamp;
	return header.id == ref.id;
}

/* Raises an error if a valid header is impossible for a segment of this level. */
static void
check_header(IvfStore *store, BlockNumber block, const SegmentHeader *header, int level)
{
	Relation index = store->reader.rel;
	uint32 capacity;
	uint32 beyond = 0;

	if (level == IVF_ANY_LEVEL ? header->level > IVF_MAX_LEVEL : header->level != level)
		page_corrupted(index, block, "The segment is on level %d, expected %s%d.", header->level,
					   level == IVF_ANY_LEVEL ? "at most " : "",
					   level == IVF_ANY_LEVEL ? IVF_MAX_LEVEL : level);
	if (header->size_class >= IVF_CLASSES)
		page_corrupted(index, block, "The segment has size class %d, expected less than %d.",
					   header->size_class, IVF_CLASSES);
	if (header->level > 0 && header->next != 0)
		page_corrupted(index, block, "An inner list continues at block %u, expected one segment.",
					   header->next);
	capacity = ivf_level(store->ivf, header->level)->layouts[header->size_class].capacity;
	for (uint32 b = capacity / BLOCK_ROWS; b < IVF_MAX_BLOCKS; b++)
		beyond |= header->live[b] >> (b == capacity / BLOCK_ROWS ? capacity % BLOCK_ROWS : 0);
	if (beyond != 0 || capacity == 0 || header->nrequantized > capacity)
		page_corrupted(index, block, "The segment has entries beyond its %u slots.", capacity);
}

bool
ivf_segment_open(IvfStore *store, ListRef ref, int level, Segment *segment)
{
	SegmentHeader *header = &segment->header;

	if (unlikely(ref.id == 0))
		page_corrupted(store->reader.rel, ref.block, "A reference to the segment has the id 0.");
	/* an inner list gets and loses several entries at once, so its header is read under the lock */
	copy_part(&store->reader, ivf_first_part(ref.block, 0, sizeof(*header)), header,
			  level == 0 ? READ_CHECKED : READ_LOCKED);
	if (header->id != ref.id)
		return false;
	check_header(store, ref.block, header, level);
	segment->ref = ref;
	segment->format = ivf_level(store->ivf, header->level);
	segment->layout = &segment->format->layouts[header->size_class];
	return true;
}

void
ivf_raise_wrong_id(IvfStore *store, ListRef ref)
{
	ListCursor cursor = {store, ref, IVF_ANY_LEVEL};

	while (ivf_cursor_next(&cursor))
		continue;
	page_corrupted(store->reader.rel, cursor.is_replaced ? cursor.next.block : ref.block,
				   "The segment belongs to list %u, expected %u.", cursor.segment.header.id,
				   ref.id);
}

void
ivf_segment_open_locked(IvfStore *store, ListRef ref, int level, Segment *segment)
{
	if (!ivf_segment_open(store, ref, level, segment))
		ivf_raise_wrong_id(store, ref);
}

/* All segments that have been read are within the size of the file that the reader knows. */
ListRef
ivf_segment_next(IvfStore *store, const Segment *segment, uint32 count)
{
	if (count > store->reader.cache->nblocks)
		page_corrupted(store->reader.rel, segment->ref.block,
					   "The segments of list %u form a cycle.", segment->ref.id);
	return (ListRef){segment->header.next, segment->ref.id};
}

bool
ivf_cursor_next(ListCursor *cursor)
{
	if (cursor->count > 0 && cursor->next.block == 0)
		return false;
	Assert(!cursor->is_locked || cursor->count > 0 ||
		   reader_is_maintainer(&cursor->store->reader) ||
		   locks_holds_leaf(cursor->store->reader.rel, cursor->next.block));
	cursor->is_replaced = !ivf_segment_open(
		cursor->store, cursor->next, cursor->count == 0 ? cursor->level : 0, &cursor->segment);
	if (!cursor->is_replaced)
		cursor->next = ivf_segment_next(cursor->store, &cursor->segment, ++cursor->count);
	else if (cursor->is_locked)
		ivf_raise_wrong_id(cursor->store, cursor->next);
	return !cursor->is_replaced;
}

void
ivf_count_segment(ListCounts *counts, const Segment *segment)
{
	counts->level = segment->header.level;
	counts->nlive += ivf_count_live(&segment->header);
	counts->capacity += segment->layout->capacity;
	counts->nwritten += segment->header.nwritten;
	counts->ninserted += segment->header.ninserted;
	counts->split_tried += segment->header.split_tried;
	for (uint32 slot = 0; slot < segment->header.nrequantized; slot += BLOCK_ROWS)
		counts->nrequantized +=
			pg_popcount32(segment->header.live[slot / BLOCK_ROWS]
						  << (BLOCK_ROWS - Min(segment->header.nrequantized - slot, BLOCK_ROWS)));
	counts->npages += ivf_class_pages(segment->header.size_class);
}

bool
ivf_count_list(IvfStore *store, ListRef list, ListCounts *counts)
{
	ListCursor cursor = {store, list, IVF_ANY_LEVEL};

	*counts = (ListCounts){0};
	while (ivf_cursor_next(&cursor))
		ivf_count_segment(counts, &cursor.segment);
	return !cursor.is_replaced;
}

Buffer
ivf_segment_lock(IvfStore *store, BlockNumber block, SegmentHeader **header)
{
	Buffer buffer = reader_lock_page(&store->reader, block, PAGE_SEGMENT, BUFFER_LOCK_EXCLUSIVE);

	*header = ivf_header(BufferGetPage(buffer));
	return buffer;
}

/* Adds the runs of bytes that differ between a page and `from` to an edit of that page. */
static void
edit_differences(PageEdit *edit, char *target, const char *from, uint32 size)
{
	for (uint32 start = 0; start < size; start++)
	{
		uint32 end = start + 1;

		if (target[start] == from[start])
			continue;
		/* backwards from the longest gap, so that few bytes of a long run are tested */
		for (uint32 i = Min(end + MIN_GAP, size - 1); i >= end; i--)
			for (; i >= end && target[i] != from[i]; i = Min(end + MIN_GAP, size - 1))
				end = i + 1;
		edit_write(edit, 0, target + start, from + start, end - start);
		start = end;
	}
}

void
ivf_segment_write(IvfStore *store, BlockNumber block, uint32 offset, uint32 size, const void *from)
{
	for (uint32 done = 0; done < size;)
	{
		PagePart part = ivf_first_part(block, offset + done, size - done);
		Buffer buffer =
			reader_lock_page(&store->reader, part.block, part.kind, BUFFER_LOCK_EXCLUSIVE);
		PageHeader page = (PageHeader) BufferGetPage(buffer);
		PageEdit edit;

		edit_init(&edit, &store->reader);
		edit_page(&edit, buffer);
		if (edit.wal)
			edit_differences(&edit, (char *) page + part.offset, (const char *) from + done,
							 part.size);
		else
			edit_write(&edit, 0, (char *) page + part.offset, (const char *) from + done,
					   part.size);
		/* full-page images leave out the bytes after pd_lower */
		if (page->pd_lower < part.offset + part.size)
			edit_set(&edit, 0, &page->pd_lower, part.offset + part.size);
		if (edit.pages[0].ndelta > 0)
			edit_commit(&edit);
		edit_free(&edit);
		page_unlock(buffer);
		done += part.size;
	}
}

/* While the first page is locked, the entry is not removed, and so its TID does not change. */
void
ivf_kill_row(IvfStore *store, ListRef segment, int size_class, uint32 slot, const DeadRow *row)
{
	const IvfLevel *format = &store->ivf->leaves;
	uint32 offset = format->layouts[size_class].targets + slot * format->target_size;
	PagePart part = ivf_first_part(segment.block, offset, sizeof(ItemPointerData));
	Buffer targets = reader_pin(&store->reader, part.block, part.kind);
	SegmentHeader *header;
	Buffer buffer = ivf_segment_lock(store, segment.block, &header);
	uint32 *word = &header->killed[slot / BLOCK_ROWS];

	if (header->id == segment.id && ivf_slot_is_live(header, slot) &&
		!ivf_slot_is_killed(header, slot) &&
		dead_row_is_at(row, (ItemPointerData *) (BufferGetPage(targets) + part.offset)))
		edit_field(&store->reader, buffer, word, *word | 1U << slot % BLOCK_ROWS);
	page_unlock(buffer);
	reader_unpin(&store->reader, targets);
}
