/*
 * hnsw_train.c: finds the centroid of a graph that was created on too few rows.
 *
 * A code describes the difference between a vector and the centroid. If the vectors share a
 * direction that the centroid lacks, 1-bit codes are too imprecise to exclude nodes, and a search
 * reads several times as many pages. So an index with fewer than TRAINING_ELEMENTS elements is
 * untrained: it keeps a copy of each element's vector. When it has enough, training computes the
 * centroid from these copies, and encodes all nodes again. Links stay. This happens only once.
 *
 * Codes are read without locks, because they never change otherwise. So whoever has opened an index
 * while it was untrained does not rely on them:
 *
 * - A scan re-ranks all elements by their copies. Rows that are inserted after the training have
 *   none, but are newer than its snapshot. This also holds on a standby.
 * - VACUUM uses codes only to select neighbors, and writes none.
 * - An insert writes a code. So it holds the training lock in share mode, and opens the index again
 *   before it encodes. Training holds that lock exclusively. Trained indexes never take it.
 * - hnswc_check() does not compare codes.
 *
 * The last edit makes the index trained. After a crash or an error before it, the index has codes
 * for two centroids. That only makes the links of the next insert worse, which then trains again.
 *
 * Locks: one page at a time, and with an element's page that of its 1-bit code.
 */
#include "postgres.h"

#include "cacheline.h"
#include "hnsw/hnsw_train.h"
#include "hnsw/node/node.h"
#include "miscadmin.h"

/* The addresses of an index's nodes, as lists of OIDs. */
typedef struct NodeLists
{
	List *live_elements;
	List *all; /* on all layers, including dead ones: searches pass through them */
} NodeLists;

bool
graph_is_trainable(const IndexParams *params)
{
	return code_metric(params->spec.metric)->has_centroid && params_vector_size(params) > 0;
}

/* Adds the nodes of a locked page of elements or upper nodes. */
static void
list_page(PageReader *reader, BlockNumber block, Page page, NodeLists *nodes)
{
	const PageLayout *layout = reader_layout(reader);
	uint32 used = page_used(reader, block, page);

	for (uint32 i = 0; i < used; i++)
	{
		const Slot *slot = page_slot(layout, page, i);

		if (slot_is_on(slot, slot->layer))
			nodes->all = lappend_oid(nodes->all, node_address(layout, block, i));
		if (slot_is_live(slot) && page_tail(page)->kind == PAGE_ELEMENT)
			nodes->live_elements =
				lappend_oid(nodes->live_elements, node_address(layout, block, i));
	}
}

/* Returns the nodes of an index, allocated in the current context. Reads all pages. */
static NodeLists
list_nodes(PageReader *reader)
{
	BlockNumber nblocks = RelationGetNumberOfBlocks(reader->rel);
	NodeLists nodes = {NIL, NIL};

	for (BlockNumber block = reader_layout(reader)->first_group; block < nblocks; block++)
	{
		Buffer buffer = reader_lock_any(reader, block, BUFFER_LOCK_SHARE);
		Page page = BufferGetPage(buffer);

		if (!PageIsNew(page) && page_kind(reader->rel, block, page) <= PAGE_UPPER)
			list_page(reader, block, page, &nodes);
		page_unlock(buffer);
		CHECK_FOR_INTERRUPTS();
	}
	return nodes;
}

bool
graph_training_is_due(Relation index)
{
	IndexState *state = state_get(index);
	PageReader reader;

	/* There are no more elements than rows. An insert counts its own row after this call. */
	if (!state->params.is_untrained || state_estimate_rows(state) + 1 < TRAINING_ELEMENTS)
		return false;
	reader_init(&reader, index, state);
	return list_length(list_nodes(&reader).live_elements) >= TRAINING_ELEMENTS;
}

/* Decodes the copy of a node's element into `vector`. Returns false if VACUUM has freed either. */
static bool
read_copy(PageStore *pages, NodeId node, float *vector, void *scratch)
{
	PageReader *reader = &pages->reader;
	Slot *slot;
	Buffer buffer = node_pin(reader, node, PAGE_ANY_NODE, &slot);
	const PageTail *tail = page_tail(BufferGetPage(buffer));
	int layer = slot->layer;
	const void *copy;

	if (tail->kind == PAGE_ELEMENT && !page_has_vectors(reader_layout(reader), tail))
		node_corrupted(reader, node, UNTRAINED_WITHOUT_COPY);
	reader_unpin(reader, buffer);
	pages->store.codes(&pages->store, layer, &node, 1, NODE_COPY, &copy);
	if (copy != NULL)
		code_decode(pages->store.vector_quantizer, copy, vector, scratch);
	return copy != NULL;
}

/* Returns the parameters of the codes, for the mean of up to TRAINING_ELEMENTS of the elements. */
static void *
train_params(PageStore *pages, const List *elements, void *scratch)
{
	const CodeSpec *spec = &pages->reader.state->params.spec;
	int wanted = Min(list_length(elements), TRAINING_ELEMENTS);
	float *sample = palloc((Size) wanted * spec->dims * sizeof(float));
	void *code_params = cacheline_alloc(code_params_size(spec));
	pg_prng_state random = seed_generator(0);
	Size n = 0;

	for (int64 i = 0; i < wanted; i++)
	{
		NodeId node = list_nth_oid(elements, (int) (i * list_length(elements) / wanted));
		float *vector = sample + n * spec->dims;

		if (!read_copy(pages, node, vector, scratch))
			continue;
		if (pages->store.metric->is_angular)
			(void) code_normalize(vector, spec->dims);
		n++;
	}
	n = code_remove_outliers(sample, n, spec->dims, palloc(spec->dims * sizeof(float)));
	code_train(spec, pg_prng_uint64(&random), sample, n, code_params);
	return code_params;
}

/* Replaces the code of a node, and the 1-bit code of an element, in one edit. */
static void
replace_code(PageStore *pages, NodeId node, const void *code)
{
	PageReader *reader = &pages->reader;
	Slot *slot;
	Buffer buffer = node_lock_slot(reader, node, PAGE_ANY_NODE, BUFFER_LOCK_EXCLUSIVE, &slot);
	Buffer one_bit_buffer = InvalidBuffer;
	PageEdit edit;

	edit_init(&edit, reader->rel, pages->wal);
	edit_write(&edit, edit_page(&edit, buffer), slot_code(slot), code,
			   reader_layout(reader)->code_size);
	if (slot->layer == 0)
		one_bit_buffer = one_bit_edit(reader, &edit, node, code);
	edit_commit(&edit);
	edit_free(&edit);
	if (BufferIsValid(one_bit_buffer))
		page_unlock(one_bit_buffer);
	page_unlock(buffer);
}

void
graph_train(Relation index, bool wal)
{
	IndexState *state = state_get(index);
	const CodeSpec *spec = &state->params.spec;
	PageStore *pages = page_store_open(index, state, wal);
	float *vector = cacheline_alloc(spec->dims * sizeof(float));
	void *code = cacheline_alloc(code_size(spec));
	void *scratch = cacheline_alloc(code_scratch_size(pages->store.quantizer));
	NodeLists nodes;
	void *code_params;
	Quantizer *quantizer;
	ListCell *cell;

	if (!state->params.is_untrained)
		return;
	nodes = list_nodes(&pages->reader);
	if (list_length(nodes.live_elements) < TRAINING_ELEMENTS)
		return;
	code_params = train_params(pages, nodes.live_elements, scratch);
	quantizer = state_make_quantizer(spec, code_params);
	foreach (cell, nodes.all)
	{
		CHECK_FOR_INTERRUPTS();
		if (!read_copy(pages, lfirst_oid(cell), vector, scratch))
			continue;
		code_encode(quantizer, vector, code, scratch);
		replace_code(pages, lfirst_oid(cell), code);
	}
	metapage_end_training(index, code_params, wal);
}
