/*
 * vectors.c: the vector stream, which contains exact vectors one after the other. They are not in
 * the nodes, so that a search of the graph touches less memory.
 *
 * A position in the stream is a number of bytes: block number * PAGE_STREAM_SIZE + offset within
 * the page's part of the stream. A vector may continue on the next block.
 *
 * A vector is written before its slot becomes live, and does not change while the slot is live.
 * So a pin is enough to read it.
 *
 * Locks: the exclusive lock of one vector page at a time, for writing. It is taken after the locks
 * of node pages.
 */
#include "postgres.h"

#include "hnsw/node/node.h"
#include "store/optimistic.h"

void
vector_write(PageReader *reader, uint64 position, const void *data)
{
	uint64 end = position + reader_layout(reader)->vector_size;
	const char *from = data;

	while (position < end)
	{
		Buffer buffer = reader_lock_page(reader, (BlockNumber) (position / PAGE_STREAM_SIZE),
										 PAGE_VECTOR, BUFFER_LOCK_EXCLUSIVE);
		Page page = BufferGetPage(buffer);
		uint32 offset = PAGE_STREAM_START + position % PAGE_STREAM_SIZE;
		uint32 size = Min(end - position, PAGE_STREAM_START + PAGE_STREAM_SIZE - offset);
		PageEdit edit;

		edit_init(&edit, reader);
		edit_page(&edit, buffer);
		edit_write(&edit, 0, (char *) page + offset, from, size);
		if (((PageHeader) page)->pd_lower < offset + size)
			edit_set(&edit, 0, &((PageHeader) page)->pd_lower, offset + size);
		edit_commit(&edit);
		edit_free(&edit);
		page_unlock(buffer);
		from += size;
		position += size;
	}
}

void
vector_read(PageReader *reader, uint64 position, void *data)
{
	uint64 end = position + reader_layout(reader)->vector_size;
	char *to = data;

	while (position < end)
	{
		Buffer buffer =
			reader_pin(reader, (BlockNumber) (position / PAGE_STREAM_SIZE), PAGE_VECTOR);
		uint32 offset = PAGE_STREAM_START + position % PAGE_STREAM_SIZE;
		uint32 size = Min(end - position, PAGE_STREAM_START + PAGE_STREAM_SIZE - offset);

		memcpy(to, (char *) BufferGetPage(buffer) + offset, size);
		reader_unpin(reader, buffer);
		to += size;
		position += size;
	}
}

/* Returns true if an element is live. The caller has just read its slot. */
static bool
is_still_live(PageReader *reader, NodeId node)
{
	const PageLayout *layout = reader_layout(reader);
	PageView view = {0};
	uint8 state;
	Slot *slot;

	pg_read_barrier();
	do
	{
		slot = page_slot(layout, view_page(reader, &view, node_block(layout, node), PAGE_ELEMENT),
						 node_slot(layout, node));
		state = slot->state;
	} while (!view_confirms(reader, &view, &state, &slot->state, sizeof(state)));
	view_close(reader, &view);
	return slot_is_live(&(Slot){.state = state});
}

void
vectors_rerank(PageReader *reader, const CodeQuery *query, ElementRef *elements, int n,
			   void *scratch)
{
	uint32 size = reader_layout(reader)->vector_size;

	Assert(!page_lock_is_held());
	/* start reading all vectors, from disk and into the CPU's cache */
	for (int i = 0; i < n; i++)
	{
		uint64 end =
			elements[i].valid && elements[i].vector != NO_VECTOR ? elements[i].vector + size : 0;
		uint32 part;

		for (uint64 position = elements[i].vector; position < end; position += part)
		{
			BlockNumber block = (BlockNumber) (position / PAGE_STREAM_SIZE);
			uint32 offset = position % PAGE_STREAM_SIZE;

			part = Min(end - position, PAGE_STREAM_SIZE - offset);
			reader_fetch(reader, block, PAGE_STREAM_START + offset, part);
		}
	}
	for (int i = 0; i < n; i++)
	{
		if (!elements[i].valid || elements[i].vector == NO_VECTOR)
			continue;
		vector_read(reader, elements[i].vector, scratch);
		elements[i].dist = code_exact_distance(query, scratch);
		/* the distance of an erased vector could make the scan pass over nearer rows */
		elements[i].valid = is_still_live(reader, elements[i].node);
	}
}
