/*
 * check_codes.c: compares an element's code with its vector, which the index or the table stores.
 *
 * The vector is encoded again and compared with the stored code.  CPUs with different instruction
 * sets may round differently; code_matches_vector() allows for that.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "cacheline.h"
#include "hnsw/hnsw_check.h"

void
check_codes_begin(GraphCheck *check)
{
	const IndexState *state = check->common->state;
	const PageLayout *layout = check->layout;
	Size scratch = code_scratch_size(graph_state(state)->quantizer);

	if (state->vector_quantizer)
		scratch = Max(scratch, code_scratch_size(state->vector_quantizer));
	check->codes.scratch = cacheline_alloc(scratch);
	check->codes.vector = cacheline_alloc(state->params.spec.dims * sizeof(float));
	check->codes.decoded = cacheline_alloc(state->params.spec.dims * sizeof(float));
	check->codes.code = cacheline_alloc(Max(layout->code_size, layout->vector_size));
	check->codes.stored = cacheline_alloc(Max(layout->vector_size, 1));
}

/*
 * Copies the stored vector of a slot to check->codes.stored.  `tail` is the tail of the slot's
 * page.  Unlike vector_read(), does not replace other pages in shared buffers.
 */
static void
read_stored(GraphCheck *check, const PageTail *tail, uint32 slot)
{
	uint32 left = check->layout->vector_size;
	char *to = check->codes.stored;
	uint64 position = vector_position(check->layout, tail->vector_block, tail->vector_offset, slot);
	BlockNumber block = (BlockNumber) (position / PAGE_STREAM_SIZE);
	uint32 offset = position % PAGE_STREAM_SIZE;

	Assert(tail->kind == PAGE_ELEMENT && slot < check->layout->slots_per_page);
	for (; left > 0; block++, offset = 0)
	{
		uint32 size = Min(left, PAGE_STREAM_SIZE - offset);
		Buffer buffer =
			reader_lock_page(&check->common->reader, block, PAGE_VECTOR, BUFFER_LOCK_SHARE);

		memcpy(to, (char *) BufferGetPage(buffer) + PAGE_STREAM_START + offset, size);
		page_unlock(buffer);
		to += size;
		left -= size;
	}
}

/* Returns true if `code` is the code of check->codes.vector, except for rounding. */
static bool
is_code(GraphCheck *check, const Quantizer *quantizer, const void *code)
{
	CodeBuffers *codes = &check->codes;

	Assert(code != codes->code);
	code_encode(quantizer, codes->vector, codes->code, codes->scratch);
	return code_matches_vector(quantizer,
							   &(CodeComparison){codes->vector, codes->code, codes->decoded}, code,
							   codes->scratch);
}

void
check_code(GraphCheck *check, NodeId node, const Slot *slot, const PageTail *tail)
{
	CodeBuffers *codes = &check->codes;

	if (!page_has_vectors(check->layout, tail))
		return;
	read_stored(check, tail, node_slot(check->layout, node));
	code_decode(check->common->state->vector_quantizer, codes->stored, codes->vector,
				codes->scratch);
	/* on a standby, the slot may have been reused between the two reads */
	if (!is_code(check, graph_state(check->common->state)->quantizer, slot_code((Slot *) slot)) &&
		check_slot_read(check, check->again, node, PAGE_ELEMENT) &&
		check->again->slot->generation == slot->generation)
		check_failed(check, node, "The element's code does not match its stored vector.");
}

bool
check_has_vector(GraphCheck *check, const SlotCopy *element)
{
	Assert(element->problem == NULL);
	if (!page_has_vectors(check->layout, &element->tail))
		return is_code(check, graph_state(check->common->state)->quantizer,
					   slot_code(element->slot));
	read_stored(check, &element->tail, node_slot(check->layout, element->node));
	return is_code(check, check->common->state->vector_quantizer, check->codes.stored);
}
