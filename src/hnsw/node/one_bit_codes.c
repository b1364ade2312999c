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

void
one_bit_fetch(PageReader *reader, const NodeId *nodes, int n)
{
	const PageLayout *layout = reader_layout(reader);

	for (int i = 0; i < n; i++)
	{
		OneBitPlace place = one_bit_place(layout, nodes[i]);

		reader_prefetch(reader, place.block, place.offset, layout->one_bit_size);
	}
	/* Request pages in a separate loop: reading buffer descriptors can stall. */
	for (int i = 0; i < n && reader_is_waiting(reader); i++)
		reader_request(reader, one_bit_place(layout, nodes[i]).block);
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

/* Does the work of one_bit_estimate() for 1 to ONE_BIT_BATCH nodes. */
static void
estimate_batch(PageReader *reader, const CodeQuery *query, const NodeId *nodes, int n,
			   Candidate *out)
{
	static const PGAlignedBlock zeros; /* stands in for the pages that have to be pinned */
	const PageLayout *layout = reader_layout(reader);
	BlockNumber blocks[ONE_BIT_BATCH];
	const void *codes[ONE_BIT_BATCH];
	float dist[ONE_BIT_BATCH];
	float deviation[ONE_BIT_BATCH];
	int missed[ONE_BIT_BATCH];
	int nmissed = 0;

	if (n <= 0)
		pg_unreachable();
	for (int i = 0; i < n; i++)
	{
		OneBitPlace place = one_bit_place(layout, nodes[i]);
		Page page = read_begin(reader, place.block, PAGE_ONE_BIT);

		blocks[i] = place.block;
		codes[i] = page != NULL ? page + place.offset : zeros.data;
	}
	one_bit_distances(query, codes, n, dist, deviation);
	for (int i = 0; i < n; i++)
	{
		if (unlikely(codes[i] == zeros.data || !read_validate(reader, blocks[i])))
			missed[nmissed++] = i;
		out[i] = (Candidate){.dist = dist[i], .bound = deviation[i], .node = nodes[i]};
	}
	read_count(reader, n - nmissed);
	for (int k = 0; k < nmissed; k++)
	{
		Candidate *candidate = &out[missed[k]];
		OneBitPlace place = one_bit_place(layout, candidate->node);
		Buffer buffer = reader_pin(reader, place.block, PAGE_ONE_BIT);
		const void *code = BufferGetPage(buffer) + place.offset;

		one_bit_distances(query, &code, 1, &candidate->dist, &candidate->bound);
		reader_unpin(reader, buffer);
	}
}

void
one_bit_estimate(PageReader *reader, const CodeQuery *query, const NodeId *nodes, int n,
				 Candidate *out)
{
	Assert(reader_layout(reader)->one_bit_size > 0 && !page_lock_is_held());
	for (int from = 0; from < n; from += ONE_BIT_BATCH)
		estimate_batch(reader, query, nodes + from, Min(n - from, ONE_BIT_BATCH), out + from);
}
