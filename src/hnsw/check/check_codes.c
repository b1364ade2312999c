/*
 * check_codes.c: compares an element's code with its vector, which the index or the table stores,
 * and with its 1-bit code.
 *
 * The vector is encoded again, with the code's own centroid, and compared with the stored code.
 * CPUs with different instruction sets may round differently; code_matches_vector() allows for
 * that.  A 1-bit code is the same on all CPUs, so it has to match bit for bit.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "cacheline.h"
#include "hnsw/hnsw_check.h"
#include "quantize/one_bit.h"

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
	const IndexState *state = check->common->state;
	bool has_centroid =
		quantizer != state->vector_quantizer && code_has_centroids(&state->params.spec);

	Assert(code != codes->code);
	code_encode_against(quantizer, has_centroid ? code_centroid_of(code) : 0, codes->vector,
						codes->code, codes->scratch);
	return code_matches_vector(quantizer,
							   &(CodeComparison){codes->vector, codes->code, codes->decoded}, code,
							   codes->scratch);
}

/* Returns true if `code` is the code of the vector that the index stores for an element. */
static bool
matches_stored(GraphCheck *check, NodeId node, const void *code, const PageTail *tail)
{
	CodeBuffers *codes = &check->codes;

	read_stored(check, tail, node_slot(check->layout, node));
	code_decode(check->common->state->vector_quantizer, codes->stored, codes->vector,
				codes->scratch);
	return is_code(check, graph_state(check->common->state)->quantizer, code);
}

/* Returns true if the 1-bit code at an element's place was made from `code`. */
static bool
matches_one_bit(GraphCheck *check, NodeId node, const void *code)
{
	OneBitPlace place = one_bit_place(check->layout, node);
	Buffer buffer;
	bool matches;

	Assert(check->layout->one_bit_size <= check->layout->code_size);
	one_bit_encode(graph_state(check->common->state)->quantizer, code, check->codes.code);
	buffer = reader_lock_page(&check->common->reader, place.block, PAGE_ONE_BIT, BUFFER_LOCK_SHARE);
	matches = memcmp(BufferGetPage(buffer) + place.offset, check->codes.code,
					 check->layout->one_bit_size) == 0;
	page_unlock(buffer);
	return matches;
}

/*
 * Returns true if an element has been removed since its slot was copied. Its vector may then have
 * been erased, or on a standby replaced.
 */
static bool
was_removed(GraphCheck *check, NodeId node, const Slot *copy)
{
	return !check_slot_read(check, check->again, node, PAGE_ELEMENT) ||
		   !slot_is_live(check->again->slot) || check->again->slot->generation != copy->generation;
}

/* Checks that the list has the centroid of an element's code, which may be newer than the check. */
static void
verify_centroid(GraphCheck *check, NodeId node, const void *code)
{
	const Quantizer *quantizer = graph_state(check->common->state)->quantizer;

	if (code_centroid_of(code) >= code_count_centroids(quantizer))
		centroids_load(&check->common->reader);
	if (code_centroid_of(code) >= code_count_centroids(quantizer))
		check_failed(check, node, "The element's code has centroid %u, but the last one is %u.",
					 code_centroid_of(code), code_count_centroids(quantizer) - 1);
}

void
check_code(GraphCheck *check, NodeId node, const Slot *slot, const PageTail *tail)
{
	const void *code = slot_code((Slot *) slot);

	if (code_has_centroids(&check->common->state->params.spec))
		verify_centroid(check, node, code);
	if (page_has_vectors(check->layout, tail) && !matches_stored(check, node, code, tail) &&
		!was_removed(check, node, slot))
		check_failed(check, node, "The element's code does not match its stored vector.");
	if (check->layout->one_bit_size > 0 && !matches_one_bit(check, node, code) &&
		!was_removed(check, node, slot))
		check_failed(check, node, "The element's code does not match its 1-bit code at block %u.",
					 one_bit_place(check->layout, node).block);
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
