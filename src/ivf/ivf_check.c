/*
 * ivf_check.c: checks an ivfflat index. Proved here:
 *
 * - Each list of the tree has the id and the level that its parent expects, and a possible header.
 *   Its segments end, and have the same finite centroid.
 * - The code of each entry of an inner list is that of its child's routing vector. For an index
 *   with key columns, see ivf_check_keys.c instead.
 * - The file consists of whole segments. Each is in exactly one list, free list, or the pending
 *   chain, and the meta page has the right number of leaves.
 * - No segment has an id or a stamp that the meta page is yet to give out.
 * - The index has no row twice, and none beyond the end of the table.
 * - With heapallindexed, each row has the key, the code, the vector and the included values of the
 *   table's row. A requantized code is as near to the row's vector as its error says. For arrays,
 *   all of this holds for each vector, and the index has no further vectors.
 *
 * Other sessions may replace lists and reuse their segments. So a difference is an error only if
 * the segment still has its id afterwards. The place of each segment is checked only if no segment
 * was allocated or freed during the check, and rows in two lists only if no list was replaced.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include <float.h>
#include <math.h>

#include "cacheline.h"
#include "admin/check.h"
#include "ivf/ivf.h"
#include "ivf/ivf_entries.h"

/*
 * A code gives the product of its own residual with itself exactly, except for the rounding of the
 * lookup tables. This is the tolerance, relative to that product.
 */
#define CODE_TOLERANCE 0.1
/*
 * Error of a transformed vector that may come from another instruction set, relative to its length.
 */
#define VECTOR_TOLERANCE 1e-5
/* The errors of several encodings add up at random. This is the limit, relative to the mean. */
#define REQUANTIZED_TOLERANCE 1.7
/* Ids wrap around. This number of them, from next_id on, must be unused; the others may be old. */
#define UNUSED_IDS (1U << 24)

typedef struct ListCheck
{
	IndexCheck *check;
	IvfStore store;
	IvfMeta meta;  /* when the check began */
	uint8 *places; /* by block: number of chains that have the segment which begins there */
	uint32 nleaves;
	IvfKeyCheck keys;
	/* for the details of the result */
	int64 leaf_pages;
	int64 inner_pages;
	int64 unused_pages;
	int64 nchildren;
	int64 free_slots; /* of leaves */
	float *centroid;
	float *vector;
	float *decoded;
	uint8 *image; /* of a segment's stream; only some parts are filled */
	uint8 *further;
	int8 *levels;
	void *scratch;
} ListCheck;

/* Returns true if no segment has been allocated or freed, and no list replaced, since the start. */
static bool
is_unchanged(ListCheck *lists)
{
	IvfMeta meta;

	ivf_read_meta(&lists->store, &meta);
	return memcmp(&meta, &lists->meta, sizeof(meta)) == 0;
}

/* Copies a part of a segment to lists->image, and returns it. */
static const void *
read_part(ListCheck *lists, const Segment *segment, uint32 offset, uint32 size)
{
	ivf_segment_read(&lists->store, segment->ref.block, offset, size, lists->image, READ_LOCKED);
	return lists->image;
}

/* Returns true if a slot has the code of lists->vector. lists->centroid is that of its list. */
static bool
has_code(ListCheck *lists, const Segment *segment, uint32 slot)
{
	const FastScanQuantizer *quantizer = &segment->format->quantizer;
	FastScanQuery query = {.levels = lists->levels};
	double length = distance_length(lists->centroid, quantizer->dims);
	int row = slot % BLOCK_ROWS;
	BlockEstimates estimates;
	double sums[2];
	double square; /* of the residual */
	double add;
	double noise;
	float estimate;
	float error;

	/* in double precision, because the squares of short vectors underflow */
	distance->residual(lists->scratch, lists->vector, 1, lists->centroid, 1, quantizer->dims, sums);
	square = sums[0];
	add = quantizer->metric == METRIC_IP ? sums[1] / fmax(length, FLT_MIN) : square;
	noise = VECTOR_TOLERANCE * (length + sqrt(square)) + FLT_MIN;
	fastscan_prepare(quantizer, lists->vector, lists->centroid, METRIC_L2, 0, &query,
					 lists->scratch);
	query.block.base = 0;
	(void) distance->scan_block(
		read_part(lists, segment,
				  segment->layout->blocks + slot / BLOCK_ROWS * quantizer->block_size,
				  quantizer->block_size),
		quantizer->code_size, &query.block, &estimates);
	if (!(fabs(estimates.known[row] - add) <=
		  (quantizer->metric == METRIC_IP ? noise : noise * (2 * sqrt(square) + noise) + FLT_MIN)))
		return false;
	noise = 2 * CODE_TOLERANCE * square + 4 * noise * (sqrt(square) + noise) + FLT_MIN;
	/* for the estimate without `known`, which is -2 * square */
	noise += 4 * FLT_EPSILON * fabs(add);
	estimate = estimates.estimate[row] - estimates.known[row];
	/* the codewords of product quantization may say nothing about a residual */
	if (!(fabs(estimate + 2 * square) <= noise) && quantizer->bits > 0)
		return false;
	if (quantizer->further_size == 0)
		return estimate <= noise && !isinf(estimate);
	fastscan_prepare_refine(quantizer, &query, lists->scratch);
	estimate = fastscan_refine(quantizer, &query, 0, estimates.product[row],
							   read_part(lists, segment,
										 segment->layout->further + slot * quantizer->further_size,
										 quantizer->further_size),
							   &error);
	return fabs(estimate + 2 * square) <= noise;
}

/* Returns true if a code is as near to lists->vector as its error says. */
static bool
is_within_error(ListCheck *lists, const FastScanQuantizer *quantizer, FastScanCode code)
{
	size_t dims = quantizer->dims;
	DecodeError error;
	double sums[2];
	double limit;

	if (!recode_decode(quantizer, code, lists->centroid, lists->decoded, &error, lists->scratch))
		return false;
	distance->residual(lists->scratch, lists->decoded, 1, lists->vector, 1, dims, sums);
	limit = pow(REQUANTIZED_TOLERANCE * error.deviation * sqrt((double) dims) +
					VECTOR_TOLERANCE * distance_length(lists->vector, dims) + FLT_MIN,
				2);
	return sums[0] <= limit && fabs(error.excess) <= limit + FLT_MIN;
}

/* Like has_code(), for a slot whose code may be requantized. */
static bool
has_requantized_code(ListCheck *lists, const Segment *segment, uint32 slot)
{
	const FastScanQuantizer *quantizer = &segment->format->quantizer;
	FastScanCode code = {lists->image, slot % BLOCK_ROWS};

	(void) read_part(lists, segment,
					 segment->layout->blocks + slot / BLOCK_ROWS * quantizer->block_size,
					 quantizer->block_size);
	if (!is_within_error(lists, quantizer, code))
		return false;
	if (quantizer->further_size == 0)
		return true;
	code.further = lists->further;
	ivf_segment_read(&lists->store, segment->ref.block,
					 segment->layout->further + slot * quantizer->further_size,
					 quantizer->further_size, code.further, READ_LOCKED);
	return is_within_error(lists, quantizer, code);
}

/* Counts a segment that a chain leads to. */
static void
note_place(ListCheck *lists, BlockNumber block)
{
	if (block < lists->check->nblocks)
		lists->places[block] = Min(lists->places[block] + 1, 2);
}

static void
check_children(ListCheck *lists, const Segment *list, const ListRef *children)
{
	IvfStore *store = &lists->store;

	for (uint32 slot = 0; slot < list->layout->capacity; slot++)
	{
		Segment child;
		uint32 stamp;

		if (!ivf_slot_is_live(&list->header, slot) ||
			!ivf_segment_open(store, children[slot], list->header.level - 1, &child))
			continue;
		lists->nchildren++;
		if (ivf_is_ordered(store->ivf))
			continue;
		ivf_read_centroid(store, child.ref.block, lists->vector);
		ivf_make_routing_vector(store->ivf, lists->vector);
		if (!has_code(lists, list, slot) && ivf_segment_is_valid(store, child.ref, NULL) &&
			ivf_segment_is_valid(store, list->ref, &stamp) && stamp == list->header.stamp)
			page_corrupted(store->reader.rel, list->ref.block,
						   "The code in slot %u does not match the centroid at block %u.", slot,
						   child.ref.block);
	}
}

/* Records the rows of a leaf's segment. Returns false if the segment has been reused. */
static bool
note_rows(ListCheck *lists, const Segment *segment)
{
	IvfStore *store = &lists->store;
	RowTarget rows[IVF_MAX_SLOTS];

	ivf_read_centroid(store, segment->ref.block, lists->vector);
	ivf_read_rows(store, segment, rows);
	if (!ivf_segment_is_valid(store, segment->ref, NULL))
		return false;
	if (ivf_count_live(&segment->header) > 0 &&
		memcmp(lists->vector, lists->centroid, store->ivf->dims * sizeof(float)) != 0)
		page_corrupted(store->reader.rel, segment->ref.block,
					   "The centroid differs from that of the first segment of list %u.",
					   segment->ref.id);
	if (ivf_is_ordered(store->ivf))
		ivf_check_centroid_id(&lists->keys, segment, lists->centroid);
	for (uint32 slot = 0; slot < segment->layout->capacity; slot++)
		if (ivf_slot_is_live(&segment->header, slot))
		{
			ivf_check_tid(store, segment->ref.block, &rows[slot].tid);
			check_note_row(lists->check,
						   (IndexedRow){rows[slot].tid, slot,
										ivf_slot_is_killed(&segment->header, slot),
										segment->ref.block, segment->ref.id, rows[slot].position});
		}
	return true;
}

/* IvfWalk.visit */
static bool
check_list(IvfWalk *walk, const Segment *first, const ListRef *children)
{
	ListCheck *lists = walk->arg;
	ListCursor cursor = {walk->store, first->ref, first->header.level};
	size_t dims = first->format->quantizer.dims;

	ivf_segment_read(walk->store, first->ref.block, sizeof(SegmentHeader), dims * sizeof(float),
					 lists->centroid, READ_CHECKED);
	if (!ivf_segment_is_valid(walk->store, first->ref, NULL))
		return false;
	if (!(distance_length(lists->centroid, dims) < 2 * FASTSCAN_LONGEST))
		page_corrupted(lists->check->index, first->ref.block,
					   "The norm of the centroid is too large or NaN.");
	if (first->header.level > 0)
		check_children(lists, first, children);
	lists->nleaves += first->header.level == 0;
	while (ivf_cursor_next(&cursor))
	{
		const Segment *segment = &cursor.segment;

		note_place(lists, segment->ref.block);
		*(first->header.level == 0 ? &lists->leaf_pages : &lists->inner_pages) +=
			ivf_class_pages(segment->header.size_class);
		if (ivf_is_ordered(walk->store->ivf))
			ivf_check_keys(&lists->keys, first, segment);
		if (first->header.level > 0)
			continue;
		lists->free_slots += segment->layout->capacity - ivf_count_live(&segment->header);
		if (!note_rows(lists, segment))
			return false;
	}
	return !cursor.is_replaced;
}

/* Follows a chain of unused segments. They have this size class, unless it is IVF_CLASSES. */
static void
check_chain(ListCheck *lists, BlockNumber block, int size_class)
{
	while (block != 0 && (block >= lists->check->nblocks || lists->places[block] < 2))
	{
		SegmentHeader header;

		CHECK_FOR_INTERRUPTS();
		ivf_segment_read(&lists->store, block, 0, sizeof(header), &header, READ_LOCKED);
		if (block >= lists->check->nblocks || !is_unchanged(lists))
			return;
		page_check_field(lists->check->index, block, "size_class", header.size_class,
						 size_class % IVF_CLASSES, Min(size_class, IVF_CLASSES - 1));
		lists->unused_pages += ivf_class_pages(header.size_class);
		note_place(lists, block);
		block = header.next_free;
	}
}

/* Checks that an id or a stamp, which was read before this call, has been given out or is 0. */
static void
check_id(ListCheck *lists, BlockNumber block, const char *name, uint32 id)
{
	IvfMeta meta;

	if (id == 0 || id - lists->meta.next_id >= UNUSED_IDS)
		return;
	/* another session may have taken it since the check began */
	ivf_read_meta(&lists->store, &meta);
	if (id - meta.next_id < UNUSED_IDS)
		page_corrupted(lists->check->index, block,
					   "Field \"%s\" is %u, but must be less than \"next_id\", which is %u.", name,
					   id, meta.next_id);
}

/* Checks that the file consists of the meta page, parameter pages and segments, in this order. */
static void
check_file(ListCheck *lists)
{
	IndexCheck *check = lists->check;
	BlockNumber first = lists->store.ivf->first_block;
	BlockNumber next_segment = first;

	page_check_field(check->index, HNSWC_META_BLOCK, "end", lists->meta.end, first, check->nblocks);
	for (BlockNumber block = HNSWC_META_BLOCK; block < lists->meta.end; block++)
	{
		PageKind kind = block == HNSWC_META_BLOCK ? PAGE_META
						: block < first           ? PAGE_PARAMS
						: block == next_segment   ? PAGE_SEGMENT
												  : PAGE_SEGMENT_REST;
		const SegmentHeader *header = ivf_header(check->page);
		PageKind found;

		(void) check_copy_page(check, block, &found);
		page_check(check->index, block, check->page, kind);
		check_page(check, block, kind);
		if (kind != PAGE_SEGMENT)
			continue;
		page_check_field(check->index, block, "size_class", header->size_class, 0, IVF_CLASSES - 1);
		check_id(lists, block, "id", header->id);
		if (header->level > 0)
			check_id(lists, block, "stamp", header->stamp);
		next_segment += ivf_class_pages(header->size_class);
		if (lists->places[block] != 1 && is_unchanged(lists))
			page_corrupted(check->index, block, "The segment is in %s, but must be in exactly one.",
						   lists->places[block] == 0 ? "no list or free list" : "two chains");
	}
	page_check_field(check->index, HNSWC_META_BLOCK, "end", lists->meta.end, next_segment,
					 next_segment);
}

/* Opens the segment of a recorded row. Returns true if the row is still there. */
static bool
open_row(ListCheck *lists, IndexedRow *row, Segment *segment)
{
	uint32 size = lists->store.ivf->leaves.target_size;
	RowTarget target = {0};

	if (!ivf_segment_open(&lists->store, (ListRef){row->node, row->list}, 0, segment) ||
		!ivf_slot_is_live(&segment->header, row->slot))
		return false;
	ivf_segment_read(&lists->store, row->node, segment->layout->targets + row->slot * size, size,
					 &target, READ_LOCKED);
	return memcmp(&target.tid, &row->tid, sizeof(row->tid)) == 0 &&
		   target.position == row->position &&
		   ivf_segment_is_valid(&lists->store, segment->ref, NULL);
}

/* Checks that the index has each row once, and that its block exists. */
static void
check_each_once(ListCheck *lists)
{
	IndexCheck *check = lists->check;
	BlockNumber nblocks = RelationGetNumberOfBlocks(check->heap);

	for (IndexedRow *row = check->rows; row < check->rows + check->nrows; row++)
	{
		BlockNumber block = ItemPointerGetBlockNumber(&row->tid);
		Segment segment;
		IvfMeta meta;

		CHECK_FOR_INTERRUPTS();
		if (row > check->rows && ItemPointerEquals(&row[-1].tid, &row->tid) &&
			row[-1].position == row->position && open_row(lists, row, &segment) &&
			open_row(lists, row - 1, &segment) && open_row(lists, row, &segment))
		{
			ivf_read_meta(&lists->store, &meta);
			if (row[-1].list == row->list || meta.nreplaced == lists->meta.nreplaced)
				page_corrupted(check->index, row->node,
							   "Row (%u,%u) in slot %u is also stored at block %u, slot %u.",
							   TID_FORMAT_ARGS(&row->tid), row->slot, row[-1].node, row[-1].slot);
		}
		/* VACUUM truncates the table only if it can lock it, so the rows of old lists are there */
		if (block >= nblocks)
			page_corrupted(
				check->index, row->node,
				"Row (%u,%u) in slot %u is beyond the end of the table, which has %u blocks.",
				TID_FORMAT_ARGS(&row->tid), row->slot, nblocks);
	}
}

/* Returns "code" or "vector" if that part of a slot differs from a vector, and otherwise NULL. */
static const char *
compare_vector(ListCheck *lists, const Segment *segment, uint32 slot, const float *vector)
{
	const IvfLevel *format = segment->format;
	const Quantizer *exact = lists->check->state->vector_quantizer;

	ivf_read_centroid(&lists->store, segment->ref.block, lists->centroid);
	ivf_transform(lists->store.ivf, vector, lists->vector);
	if (!(slot < segment->header.nrequantized ? has_requantized_code : has_code)(lists, segment,
																				 slot))
		return "code";
	if (format->vector_size > 0)
	{
		void *code = palloc(format->vector_size);

		code_encode(exact, vector, code, lists->scratch);
		if (!code_matches_vector(exact, &(CodeComparison){vector, code, lists->vector},
								 read_part(lists, segment,
										   segment->layout->vectors + slot * format->vector_size,
										   format->vector_size),
								 lists->scratch))
			return "vector";
	}
	return NULL;
}

/* Returns what differs between a row of the table and its entry, or NULL. */
static const char *
find_difference(ListCheck *lists, const Segment *segment, const IndexedRow *row,
				const IndexRow *values)
{
	uint32 slot = row->slot;
	const IvfLevel *format = segment->format;
	uint32 size = BLOCK_ROWS * format->included_size;
	char included[INCLUDED_MAX_SIZE];
	uint8 key[IVF_MAX_KEY_SIZE];
	const char *problem;

	if (format->key_size > 0)
	{
		ivf_write_key(lists->store.ivf, values, key);
		if (memcmp(key,
				   read_part(lists, segment, segment->layout->keys + slot * format->key_size,
							 format->key_size),
				   format->key_size) != 0)
			return "key";
	}
	if (row_has_vector(values) &&
		(problem = compare_vector(lists, segment, slot,
								  element_get(&values->vectors, row->position))) != NULL)
		return problem;
	if (values->included == NULL)
		return NULL;
	included_columns_get(
		values->columns,
		read_part(lists, segment, segment->layout->included + slot / BLOCK_ROWS * size, size),
		slot % BLOCK_ROWS, included);
	return memcmp(included, values->included, format->included_size) != 0 ? "included value" : NULL;
}

/* Compares one entry with its row. The arguments are those of a RowVerifier. */
static void
verify_entry(ListCheck *lists, IndexedRow *row, const IndexRow *values, const char *problem)
{
	IndexCheck *check = lists->check;
	Segment segment;

	if (!open_row(lists, row, &segment))
		return;
	if (values == NULL)
		page_corrupted(check->index, row->node, "Row (%u,%u) is in slot %u, but its vector is %s.",
					   TID_FORMAT_ARGS(&row->tid), row->slot, problem);
	if (row->position >= Max(values->vectors.n, 1))
		page_corrupted(check->index, row->node,
					   "Slot %u has vector %d of row (%u,%u), which has only %d.", row->slot,
					   row->position + 1, TID_FORMAT_ARGS(&row->tid), values->vectors.n);
	problem = find_difference(lists, &segment, row, values);
	if (problem != NULL && open_row(lists, row, &segment))
		page_corrupted(check->index, row->node,
					   "The %s in slot %u differs from that of row (%u,%u).", problem, row->slot,
					   TID_FORMAT_ARGS(&row->tid));
}

/* A RowVerifier. The other entries of the row follow `first`. */
static void
verify_row(IndexCheck *check, IndexedRow *first, const IndexRow *values, const char *problem,
		   void *arg)
{
	IndexedRow *end = check->rows + check->nrows;
	int expected = 0;

	/* an entry may have been recorded twice, if its list was replaced */
	for (IndexedRow *row = first; row < end && ItemPointerEquals(&row->tid, &first->tid); row++)
	{
		verify_entry(arg, row, values, problem);
		expected += row->position == expected;
	}
	if (values != NULL && expected < values->vectors.n)
		ereport(ERROR,
				(errcode(ERRCODE_INDEX_CORRUPTED),
				 errmsg("index \"%s\" does not have vector %d of row (%u,%u) of table \"%s\"",
						RelationGetRelationName(check->index), expected + 1,
						TID_FORMAT_ARGS(&first->tid), RelationGetRelationName(check->heap)),
				 errhint("REINDEX the index.")));
}

void
ivf_check(IndexCheck *check)
{
	const IvfIndex *ivf = ivf_state(check->state)->ivf;
	ListCheck lists = {
		.check = check,
		.store = {check->reader, ivf},
		.centroid = cacheline_alloc(ivf->dims * sizeof(float)),
		.vector = cacheline_alloc(ivf->dims * sizeof(float)),
		.decoded = cacheline_alloc(ivf->dims * sizeof(float)),
		.image = cacheline_alloc(ivf_part_size(ivf)),
		.further = palloc(ivf->leaves.quantizer.further_size),
		.levels = palloc0(ivf->dims + DISTANCE_PADDING),
		.scratch = cacheline_alloc(recode_scratch_size(&ivf->leaves.quantizer)),
	};
	IvfWalk walk;

	ivf_read_meta(&lists.store, &lists.meta);
	lists.keys = (IvfKeyCheck){&lists.store, lists.meta.nreplaced};
	visited_init(&lists.keys.ids);
	visited_init(&lists.keys.centroids);
	check->nblocks = RelationGetNumberOfBlocks(check->index);
	lists.places = palloc_extended(check->nblocks, MCXT_ALLOC_HUGE | MCXT_ALLOC_ZERO);
	ivf_walk_init(&walk, &lists.store, check_list, &lists);
	ivf_walk(&walk);
	for (int size_class = 0; size_class <= IVF_CLASSES; size_class++)
		check_chain(&lists,
					size_class < IVF_CLASSES ? lists.meta.free[size_class] : lists.meta.pending,
					size_class);
	check_file(&lists);
	if (is_unchanged(&lists))
		page_check_field(check->index, HNSWC_META_BLOCK, "nleaves", lists.meta.nleaves,
						 lists.nleaves, lists.nleaves);
	check_sort_rows(check);
	check_each_once(&lists);
	if (check->heapallindexed)
		check_table(check, verify_row, &lists);
	details_add_number(&check->details, "element_pages", lists.leaf_pages);
	details_add_number(&check->details, "upper_pages", lists.inner_pages);
	details_add_number(&check->details, "empty_pages", lists.unused_pages);
	details_add_number(&check->details, "upper_nodes", lists.nchildren);
	details_add_number(&check->details, "free", lists.free_slots);
}
