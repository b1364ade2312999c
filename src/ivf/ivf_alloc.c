/*
 * ivf_alloc.c: allocates and frees segments.
 *
 * A segment keeps its pages and its size for ever. At any time it is in exactly one place: in a
 * list of the tree, in the chain IvfMeta.pending, or in the free list of its size. One edit moves
 * it from one place to another, so no error or crash loses a segment. New lists are pending until
 * they enter the tree, and the lists that they replace are pending from then on. A segment is
 * erased before it is freed.
 *
 * Locks: the meta page exclusively, and then the first pages of at most two segments.
 */
#include "postgres.h"

#include "ivf/ivf_segment.h"
#include "miscadmin.h"

/*
 * A free segment is used if its size class differs by at most this from the wanted one. That saves
 * up to 20 % of the size of an index whose rows have all been replaced.
 */
#define MAX_CLASS_DIFFERENCE 6

Buffer
ivf_lock_meta(IvfStore *store, IvfMeta **meta)
{
	Buffer buffer =
		reader_lock_page(&store->reader, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_EXCLUSIVE);

	*meta = ivf_meta(BufferGetPage(buffer));
	return buffer;
}

uint32
ivf_new_id(IvfStore *store)
{
	IvfMeta *meta;
	Buffer buffer = ivf_lock_meta(store, &meta);
	uint32 id = Max(meta->next_id, 1);

	edit_field(&store->reader, buffer, &meta->next_id, id + 1);
	page_unlock(buffer);
	return id;
}

/*
 * Returns the class of a free segment to use instead of a new one, or -1. A leaf may take a smaller
 * one, because it can have several.
 */
static int
find_free_class(const IvfMeta *meta, const IvfLevel *format, int wanted, bool may_be_smaller)
{
	for (int away = 0; away <= MAX_CLASS_DIFFERENCE; away++)
	{
		int smaller = wanted - away;

		if (wanted + away < IVF_CLASSES && meta->free[wanted + away] != 0)
			return wanted + away;
		if (may_be_smaller && smaller >= 0 && meta->free[smaller] != 0 &&
			format->layouts[smaller].capacity >= BLOCK_ROWS)
			return smaller;
	}
	return -1;
}

/*
 * Initializes the pages of a new segment at meta->end, and frees it. An earlier attempt that failed
 * may have left empty pages there. The meta page is locked exclusively.
 */
static void
append_segment(IvfStore *store, Buffer meta_buffer, int size_class)
{
	Relation index = store->reader.rel;
	IvfMeta *meta = ivf_meta(BufferGetPage(meta_buffer));
	BlockNumber nblocks = RelationGetNumberOfBlocks(index);
	BlockNumber first = meta->end;
	BlockNumber end = first + ivf_class_pages(size_class);
	SegmentHeader *header;
	Buffer buffer;
	PageEdit edit;

	if (first < store->ivf->first_block || first > nblocks)
		page_corrupted(index, HNSWC_META_BLOCK, "Segments end at block %u, expected %u to %u.",
					   first, store->ivf->first_block, nblocks);
	edit_init(&edit, &store->reader);
	for (BlockNumber block = first; block < end; block++)
	{
		buffer = block < nblocks ? reader_lock_any(&store->reader, block, BUFFER_LOCK_EXCLUSIVE)
								 : page_append(index, MAIN_FORKNUM);
		if (((PageHeader) BufferGetPage(buffer))->pd_lower > PAGE_STREAM_START)
			page_corrupted(index, HNSWC_META_BLOCK,
						   "Segments end at block %u, but block %u is in use.", first, block);
		edit_fresh_page(&edit, buffer, block == first ? PAGE_SEGMENT : PAGE_SEGMENT_REST);
		edit_commit(&edit);
		page_unlock(buffer);
	}
	buffer = ivf_segment_lock(store, first, &header);
	edit_page(&edit, buffer);
	edit_set(&edit, 0, &header->size_class, size_class);
	edit_set(&edit, 0, &((PageHeader) BufferGetPage(buffer))->pd_lower,
			 PAGE_STREAM_START + sizeof(SegmentHeader));
	edit_page(&edit, meta_buffer);
	edit_set(&edit, 1, &meta->free[size_class], first);
	edit_set(&edit, 1, &meta->end, end);
	edit_commit(&edit);
	edit_free(&edit);
	page_unlock(buffer);
}

/*
 * Takes the first segment of a free list, gives it a header, and links it after another segment, or
 * to the pending ones if `after` is 0. The meta page is locked exclusively.
 */
static void
take_free(IvfStore *store, Buffer meta_buffer, SegmentHeader header, BlockNumber after)
{
	IvfMeta *meta = ivf_meta(BufferGetPage(meta_buffer));
	BlockNumber block = meta->free[header.size_class];
	SegmentHeader *target;
	SegmentHeader *before = NULL;
	Buffer buffer = ivf_segment_lock(store, block, &target);
	Buffer before_buffer = after != 0 ? ivf_segment_lock(store, after, &before) : InvalidBuffer;
	PageEdit edit;

	if (target->size_class != header.size_class)
		page_corrupted(store->reader.rel, block, "A free segment has size class %d, expected %d.",
					   target->size_class, header.size_class);
	header.next = before != NULL ? before->next : header.next;
	header.next_free = before != NULL ? 0 : meta->pending;
	edit_init(&edit, &store->reader);
	edit_page(&edit, buffer);
	/* readers of the former list must see the new id before any other change */
	edit_set(&edit, 0, &target->id, header.id);
	edit_set(&edit, 0, target, header);
	edit_page(&edit, meta_buffer);
	edit_set(&edit, 1, &meta->free[header.size_class], target->next_free);
	if (before != NULL)
		edit_set(&edit, edit_page(&edit, before_buffer), &before->next, block);
	else
		edit_set(&edit, 1, &meta->pending, block);
	edit_commit(&edit);
	edit_free(&edit);
	if (before != NULL)
		page_unlock(before_buffer);
	page_unlock(buffer);
}

void
ivf_segment_allocate(IvfStore *store, const SegmentHeader *header, uint32 nslots, BlockNumber after,
					 Segment *segment)
{
	const IvfLevel *format = ivf_level(store->ivf, header->level);
	int wanted = ivf_size_class(format, nslots);
	SegmentHeader empty = {.id = header->id,
						   .next = header->next,
						   .centroid_id = header->centroid_id,
						   .level = header->level};
	IvfMeta *meta;
	Buffer meta_buffer = ivf_lock_meta(store, &meta);
	int size_class = find_free_class(meta, format, wanted, header->level == 0);
	ListRef ref;

	Assert(after != 0 ? locks_holds_leaf(store->reader.rel, after)
					  : reader_is_maintainer(&store->reader));
	if (size_class < 0)
		append_segment(store, meta_buffer, size_class = wanted);
	ref = (ListRef){meta->free[size_class], header->id};
	empty.size_class = (uint8) size_class;
	take_free(store, meta_buffer, empty, after);
	page_unlock(meta_buffer);
	ivf_segment_open_locked(store, ref, header->level, segment);
}

/*
 * Gives a pending segment the id 0, and then fills all but its header with zeros. Readers of its
 * list notice that as they notice a reuse.
 */
static void
erase_segment(IvfStore *store, BlockNumber first)
{
	SegmentHeader *header;
	Buffer buffer = ivf_segment_lock(store, first, &header);
	int size_class = header->size_class;
	PageEdit edit;

	if (size_class >= IVF_CLASSES)
		page_corrupted(store->reader.rel, first,
					   "The segment has size class %d, expected less than %d.", size_class,
					   IVF_CLASSES);
	edit_init(&edit, &store->reader);
	edit_page(&edit, buffer);
	edit_set(&edit, 0, &header->id, 0);
	edit_set(&edit, 0, &((PageHeader) BufferGetPage(buffer))->pd_lower,
			 PAGE_STREAM_START + sizeof(SegmentHeader));
	edit_commit(&edit);
	edit_free(&edit);
	page_unlock(buffer);
	for (BlockNumber block = first + 1; block < first + ivf_class_pages(size_class); block++)
	{
		PageHeader page;

		buffer = reader_lock_page(&store->reader, block, PAGE_SEGMENT_REST, BUFFER_LOCK_EXCLUSIVE);
		page = (PageHeader) BufferGetPage(buffer);
		if (page->pd_lower > PAGE_STREAM_START)
			edit_field(&store->reader, buffer, &page->pd_lower, PAGE_STREAM_START);
		page_unlock(buffer);
	}
}

/* Erases and frees the first pending segment. Returns false if there is none. */
static bool
free_first_pending(IvfStore *store)
{
	IvfMeta *meta;
	Buffer meta_buffer = ivf_lock_meta(store, &meta);
	BlockNumber block = meta->pending;
	SegmentHeader *header;
	Buffer buffer;
	PageEdit edit;

	/* only the holder of the maintenance lock changes the pending chain */
	page_unlock(meta_buffer);
	if (block == 0)
		return false;
	erase_segment(store, block);
	meta_buffer = ivf_lock_meta(store, &meta);
	buffer = ivf_segment_lock(store, block, &header);
	edit_init(&edit, &store->reader);
	edit_page(&edit, meta_buffer);
	edit_set(&edit, 0, &meta->pending, header->next_free);
	edit_set(&edit, 0, &meta->free[header->size_class], block);
	edit_set(&edit, edit_page(&edit, buffer), &header->next_free, meta->free[header->size_class]);
	edit_commit(&edit);
	edit_free(&edit);
	page_unlock(buffer);
	page_unlock(meta_buffer);
	return true;
}

void
ivf_free_pending(IvfStore *store)
{
	Assert(reader_is_maintainer(&store->reader));
	for (uint32 n = 0; free_first_pending(store); n++)
	{
		CHECK_FOR_INTERRUPTS();
		if (n > store->reader.cache->nblocks)
			page_corrupted(store->reader.rel, HNSWC_META_BLOCK,
						   "The pending segments form a cycle.");
	}
}

/*
 * Returns true if a segment of a free list has an id, because it was freed without being erased. An
 * insert that takes a segment meanwhile may cause that result, too.
 */
static bool
has_unerased(IvfStore *store, BlockNumber block)
{
	for (uint32 n = 0; block != 0; n++)
	{
		SegmentHeader header;

		CHECK_FOR_INTERRUPTS();
		ivf_segment_read(store, block, 0, sizeof(header), &header, READ_LOCKED);
		if (header.id != 0)
			return true;
		if (n > store->reader.cache->nblocks)
			page_corrupted(store->reader.rel, block, "The free segments form a cycle.");
		block = header.next_free;
	}
	return false;
}

void
ivf_erase_unused_segments(IvfStore *store)
{
	IvfMeta before;

	ivf_free_pending(store);
	ivf_read_meta(store, &before);
	for (int size_class = 0; size_class < IVF_CLASSES; size_class++)
	{
		IvfMeta *meta;
		Buffer buffer;
		PageEdit edit;

		if (!has_unerased(store, before.free[size_class]))
			continue;
		/* the whole free list becomes pending, and is freed again */
		buffer = ivf_lock_meta(store, &meta);
		edit_init(&edit, &store->reader);
		edit_page(&edit, buffer);
		edit_set(&edit, 0, &meta->pending, meta->free[size_class]);
		edit_set(&edit, 0, &meta->free[size_class], 0);
		edit_commit(&edit);
		edit_free(&edit);
		page_unlock(buffer);
		ivf_free_pending(store);
	}
}
