/*
 * one_bit_codes.c: the 1-bit codes of elements, on dense pages of their own.
 *
 * The pages of 1-bit codes are at most a fifth of a graph, and searches read them more often than
 * element pages. So the codes stay in shared buffers even while element pages are evicted.
 * hnsw/hnsw_format.h describes where an element's 1-bit code is.
 *
 * A 1-bit code is written in the edit that creates its element, and does not change while the slot
 * is in use. It does not tell whether the element still exists: the code of a free slot is zero,
 * and that of a slot that is being erased or reused may be torn.
 *
 * Locks: the exclusive lock of a page for writing, which is taken after all other page locks.
 * Readers take none, except the share lock during recovery.
 */
#include "postgres.h"

#include "hnsw/node/node.h"
#include "quantize/one_bit.h"
#include "store/optimistic.h"

Buffer
one_bit_edit(PageReader *reader, PageEdit *edit, NodeId node, const void *code)
{
	const PageLayout *layout = reader_layout(reader);
	OneBitPlace place = one_bit_place(layout, node);
	PGAlignedBlock one_bit;
	Buffer buffer;

	if (layout->one_bit_size == 0)
		return InvalidBuffer;
	one_bit_encode(graph_state(reader->state)->quantizer, code, one_bit.data);
	buffer = reader_lock_page(reader, place.block, PAGE_ONE_BIT, BUFFER_LOCK_EXCLUSIVE);
	edit_write(edit, edit_page(edit, buffer), BufferGetPage(buffer) + place.offset, one_bit.data,
			   layout->one_bit_size);
	return buffer;
}

/* Stands in for the codes whose pages have to be pinned. */
static const PGAlignedBlock zeros;

void
one_bit_fetch(PageReader *reader, OneBitQueue *queue, const NodeId *nodes, int n)
{
	/* local copies stay in registers */
	const PageLayout layout = *reader_layout(reader);
	const BlockHint *hints = reader->cache->hints;
	uint32 mask = reader->cache->nhints - 1;
	bool is_optimistic = reader->optimistic;
	int at = queue->n;

	Assert(layout.one_bit_size > 0 && at + n <= ONE_BIT_QUEUE);
	for (int i = 0; i < n; i++, at++)
	{
		OneBitPlace place = one_bit_place(&layout, nodes[i]);
		const BlockHint *hint = &hints[place.block & mask];

		queue->nodes[at] = nodes[i];
		queue->blocks[at] = place.block;
		queue->buffers[at] = NULL;
		if (likely(hint->block == place.block && hint->kind == PAGE_ONE_BIT && is_optimistic))
		{
			queue->buffers[at] = GetBufferDescriptor(hint->buffer - 1);
			queue->codes[at] = BufferBlocks + (Size) (hint->buffer - 1) * BLCKSZ + place.offset;
			prefetch_bytes(queue->codes[at], layout.one_bit_size);
			prefetch_line(queue->buffers[at]);
		}
		else
			reader_prefetch(reader, place.block, place.offset, layout.one_bit_size);
	}
	/* Request pages in a separate loop: reading buffer descriptors can stall. */
	for (int i = queue->n; i < at && reader_is_waiting(reader); i++)
		reader_request(reader, queue->blocks[i]);
	queue->n = at;
}

void
one_bit_read(PageReader *reader, NodeId node, void *to)
{
	const PageLayout *layout = reader_layout(reader);
	OneBitPlace place = one_bit_place(layout, node);
	PageView view = {0};

	do
		memcpy(to, view_page(reader, &view, place.block, PAGE_ONE_BIT) + place.offset,
			   layout->one_bit_size);
	while (!view_is_valid(reader, &view));
	view_close(reader, &view);
}

/* Estimates a node's distance while the page of its 1-bit code is pinned. */
static void
estimate_pinned(PageReader *reader, const CodeQuery *query, Candidate *candidate)
{
	OneBitPlace place = one_bit_place(reader_layout(reader), candidate->node);
	Buffer buffer = reader_pin(reader, place.block, PAGE_ONE_BIT);
	const void *code = BufferGetPage(buffer) + place.offset;

	one_bit_distances(query, &code, 1, &candidate->dist, &candidate->bound);
	reader_unpin(reader, buffer);
}

int
one_bit_estimate(PageReader *reader, OneBitQueue *queue, const CodeQuery *query, Candidate *out)
{
	ReadChecks checks = read_checks(reader);
	float dist[ONE_BIT_QUEUE];
	float deviation[ONE_BIT_QUEUE];
	int missed[ONE_BIT_QUEUE];
	int nmissed = 0;
	int n = queue->n;

	Assert(!page_lock_is_held());
	queue->n = 0;
	for (int i = 0; i < n; i++)
		if (unlikely(queue->buffers[i] == NULL ||
					 !buffer_has_block(&checks, queue->buffers[i], queue->blocks[i])))
			queue->codes[i] = zeros.data;
	one_bit_distances(query, queue->codes, n, dist, deviation);
	for (int i = 0; i < n; i++)
	{
		if (unlikely(queue->codes[i] == zeros.data ||
					 !buffer_kept_block(&checks, queue->buffers[i], queue->blocks[i])))
			missed[nmissed++] = i;
		out[i] = (Candidate){.dist = dist[i], .bound = deviation[i], .node = queue->nodes[i]};
	}
	read_count(reader, n - nmissed);
	for (int k = 0; k < nmissed; k++)
		estimate_pinned(reader, query, &out[missed[k]]);
	return n;
}
