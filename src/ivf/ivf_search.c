/*
 * ivf_search.c: scans lists with lookup tables, and descends the tree; see ivf_search.h.
 *
 * Lists are scanned in batches. First the blocks of all segments of a batch are scanned. Then the
 * further bits of all hits are requested together, from memory or disk, and the hits are refined.
 * The first batches are small, so that the threshold is tight before most lists are scanned. That
 * saves 21 % of the time for minilm-384. The segments of a list are scanned one after the other,
 * with the same lookup tables. With key columns, so are consecutive leaves with the same centroid.
 *
 * Locks: the share lock of one page at a time, while it is copied or, during recovery, scanned.
 */
#include "postgres.h"

#include <math.h>

#include "cacheline.h"
#include "ivf/ivf_search.h"
#include "miscadmin.h"
#include "quantize/recode.h"
#include "scan/candidates.h"

/* Maximum number of segments in a batch. */
#define MAX_BATCH 32

/* Standard deviations of the bounds of a refined row. They hold in 999 of 1,000 cases. */
#define REFINED_DEVIATIONS 3.1f

/* Standard deviations by which a centroid may exceed the threshold, before it is refined. */
#define CENTROID_DEVIATIONS 1.0f

/*
 * To find n lists, the PARENTS_FACTOR * sqrt(n) + MIN_PARENTS nearest of their parents are scanned.
 */
#define PARENTS_FACTOR 2.0
#define MIN_PARENTS 3
/* For large n, the parents have at least this multiple of n children. */
#define MIN_CHOICE 12

/*
 * Number of blocks that are requested from disk with a leaf's header, which tells their real
 * number, unless the session remembers it. Most leaves have no more.
 */
#define EXPECTED_BLOCKS (IVF_LIST_ROWS * 3 / 2 / BLOCK_ROWS)

/* Maximum error of a transformed vector, relative to its length. */
#define ROUNDING 1e-6f

/* A segment that is to be scanned. */
typedef struct SegmentTask
{
	ListRef ref;
	uint32 rank;      /* of its list */
	uint32 count;     /* number of the segment in its list, from 1 */
	uint32 requested; /* bytes from its start that have been requested from disk */
} SegmentTask;

/* The query for a list of the batch. */
typedef struct ListQuery
{
	FastScanQuery query;
	float rounding; /* maximum error of its distances that is caused by float32 */
	bool can_refine;
} ListQuery;

/* A segment of the batch. */
typedef struct BatchSegment
{
	Segment segment;
	uint32 rank;
	uint32 nblocks; /* up to the last one that has entries */
	ListQuery *list;
} BatchSegment;

/* The working memory of a search. */
struct IvfBatch
{
	BatchSegment *segments[MAX_BATCH]; /* by rank */
	BatchSegment opened[MAX_BATCH];
	ListQuery queries[MAX_BATCH + 1];
	/* the query whose tables are in `scratch`, if other leaves may use it; otherwise NULL */
	ListQuery *shared;
	uint32 shared_id;     /* its centroid_id */
	ListQuery *inherited; /* `shared` when the batch began */
	int nqueries;         /* that the batch uses */
	int n;
	SegmentTask *tasks;
	int ntasks;
	int tasks_size;
	Candidate *sorted;
	int sorted_size;
	int lists_size; /* of IvfSearch.lists */
	float query_length;
	float *centroid;
	uint8 *copy; /* of a block, a row's further bits or vector, or a segment's targets */
	void *scratch;
};

/* Makes room for n items in an array of the search, which keeps its contents. */
#define RESERVE(search, array, size, n)                                             \
	do                                                                              \
	{                                                                               \
		if (unlikely((n) > (size)))                                                 \
			(array) = grow((search)->cxt, (array), &(size), (n), sizeof(*(array))); \
	} while (0)

static void *
grow(MemoryContext cxt, void *array, int *size, int64 n, Size item_size)
{
	if (n > PG_INT32_MAX / 2)
		ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
						errmsg("too many rows found by one search")));
	*size = (int) Max(n, 2 * *size);
	return array == NULL ? MemoryContextAllocHuge(cxt, *size * item_size)
						 : repalloc_huge(array, *size * item_size);
}

IvfSearch *
ivf_search_create(IvfStore *store)
{
	const IvfIndex *ivf = store->ivf;
	IvfSearch *search = palloc0(sizeof(IvfSearch));
	IvfBatch *batch = palloc0(sizeof(IvfBatch));

	search->store = store;
	search->batch = batch;
	search->cxt = CurrentMemoryContext;
	batch->centroid = cacheline_alloc(ivf->dims * sizeof(float));
	batch->copy = cacheline_alloc(ivf_part_size(ivf));
	batch->scratch = cacheline_alloc(fastscan_scratch_size(&ivf->leaves.quantizer));
	return search;
}

void
ivf_search_start(IvfSearch *search, const IvfQuery *query)
{
	search->query = *query;
	search->batch->query_length = (float) distance_length(query->vector, search->store->ivf->dims);
	search->changed = false;
	search->nestimates = 0;
	list_free(search->replaced);
	search->replaced = NIL;
}

void
ivf_level_begin(IvfLevelSearch *level_search, int level, double wanted, float deviations)
{
	*level_search = (IvfLevelSearch){
		.level = level,
		.wanted = ceil(wanted),
		.deviations = deviations,
		.threshold = INFINITY,
		.hits = level_search->hits,
		.most_hits = INFINITY,
		.size = level_search->size,
		.best = level_search->best,
		.best_size = level_search->best_size,
	};
}

void
ivf_level_begin_within(IvfLevelSearch *level_search, int level, float threshold)
{
	ivf_level_begin(level_search, level, 0, 0);
	level_search->threshold = threshold;
}

/*
 * Notes that a segment was reused. Then its list has left the tree, and no later descent finds it.
 */
static void
note_replaced(IvfSearch *search, ListRef ref)
{
	MemoryContext old = MemoryContextSwitchTo(search->cxt);

	search->replaced = lappend_int(search->replaced, (int) ref.id);
	search->changed = true;
	MemoryContextSwitchTo(old);
}

/* Adds a segment to those that are to be scanned, and starts to fetch its first pages. */
static void
add_task(IvfSearch *search, SegmentTask task)
{
	IvfBatch *batch = search->batch;
	const FastScanQuantizer *quantizer = &search->store->ivf->leaves.quantizer;
	uint32 size = sizeof(SegmentHeader) + quantizer->dims * sizeof(float) +
				  EXPECTED_BLOCKS * quantizer->block_size;

	task.requested = PAGE_STREAM_SIZE * reader_expected_run(&search->store->reader, task.ref.block,
															pages_for(size, PAGE_STREAM_SIZE));
	RESERVE(search, batch->tasks, batch->tasks_size, batch->ntasks + 1);
	batch->tasks[batch->ntasks++] = task;
	ivf_segment_fetch(search->store, task.ref.block, 0, task.requested, sizeof(SegmentHeader));
}

/* Returns true if a search tests included values. */
static inline bool
has_quals(const IvfSearch *search, const Segment *segment)
{
	return search->query.quals != NULL && segment->header.level == 0;
}

/*
 * Starts to fetch a segment's blocks after the first `requested` bytes from disk, and what is
 * tested first into the CPU's cache.
 */
static void
fetch_first(IvfSearch *search, const BatchSegment *item, uint32 requested)
{
	const Segment *segment = &item->segment;
	uint32 size = item->nblocks * BLOCK_ROWS * segment->format->included_size;
	uint32 keys = segment->layout->capacity * segment->format->key_size;
	uint32 end = segment->layout->blocks + item->nblocks * segment->format->quantizer.block_size;

	reader_note_run(&search->store->reader, segment->ref.block, pages_for(end, PAGE_STREAM_SIZE));
	if (end > requested)
		ivf_segment_fetch(search->store, segment->ref.block, requested, end - requested, 0);
	if (search->query.keys.set != NULL)
		ivf_segment_fetch(search->store, segment->ref.block, segment->layout->keys, keys, keys);
	if (has_quals(search, segment))
		ivf_segment_fetch(search->store, segment->ref.block, segment->layout->included, size, size);
	size = Min(item->nblocks * BLOCK_ROWS, segment->layout->capacity) * sizeof(ItemPointerData);
	if (search->query.inline_filter != NULL && segment->header.level == 0)
		ivf_segment_fetch(search->store, segment->ref.block, segment->layout->targets, size, size);
}

/* Reads the header of a segment, and adds it to the batch. */
static void
open_task(IvfSearch *search, IvfLevelSearch *level_search, SegmentTask task)
{
	BatchSegment *item = &search->batch->opened[search->batch->n];
	BatchSegment **sorted = search->batch->segments;
	int at;
	SegmentHeader *header = &item->segment.header;
	ListRef next;

	if (!ivf_segment_open(search->store, task.ref, level_search->level, &item->segment))
	{
		note_replaced(search, task.ref);
		return;
	}
	next = ivf_segment_next(search->store, &item->segment, task.count);
	if (next.block != 0)
		add_task(search, (SegmentTask){next, task.rank, task.count + 1});
	if (search->query.skips_killed && header->level == 0)
		for (int b = 0; b < IVF_MAX_BLOCKS; b++)
			header->live[b] &= ~header->killed[b];
	item->rank = task.rank;
	item->nblocks = (item->segment.layout->capacity + BLOCK_ROWS - 1) / BLOCK_ROWS;
	while (item->nblocks > 0 && header->live[item->nblocks - 1] == 0)
		item->nblocks--;
	level_search->nentries += ivf_count_live(header);
	fetch_first(search, item, task.requested);
	for (at = search->batch->n++; at > 0 && sorted[at - 1]->rank > item->rank; at--)
		sorted[at] = sorted[at - 1];
	sorted[at] = item;
}

/* Clears the bits of the copied header whose rows have other keys than the wanted ones. */
static void
apply_keys(IvfSearch *search, PageView *view, BatchSegment *item)
{
	Segment *segment = &item->segment;
	uint32 size = segment->format->key_size;
	uint8 copy[BLOCK_ROWS * IVF_MAX_KEY_SIZE + sizeof(uint64)];

	StaticAssertStmt(STREAM_TAIL_SIZE >= sizeof(uint64), "key_set_filter() stays within a page");
	for (uint32 b = 0; b < item->nblocks; b++)
	{
		int n = (int) Min(segment->layout->capacity - b * BLOCK_ROWS, BLOCK_ROWS);
		uint32 passing;

		do
		{
			const uint8 *keys =
				ivf_segment_view(search->store, view, segment->ref.block,
								 segment->layout->keys + b * BLOCK_ROWS * size, n * size, copy);

			passing = 0;
			for (int row = n - 1; row >= 0; row--)
				passing = 2 * passing + (keys[row * size] == search->query.keys.kind);
			passing = key_set_filter(search->query.keys.set, keys + 1, size, n,
									 passing & segment->header.live[b]);
		} while (!view_is_valid(&search->store->reader, view));
		segment->header.live[b] = passing;
	}
}

/* Clears the bits of the copied header whose rows fail the quals. */
static void
apply_quals(IvfSearch *search, PageView *view, BatchSegment *item)
{
	Segment *segment = &item->segment;
	uint32 size = BLOCK_ROWS * segment->format->included_size;
	char copy[BLOCK_ROWS * INCLUDED_MAX_SIZE];

	for (uint32 b = 0; b < item->nblocks; b++)
	{
		uint32 passing;

		do
		{
			const void *data = ivf_segment_view(search->store, view, segment->ref.block,
												segment->layout->included + b * size, size, copy);

			passing = included_quals_pass_block(search->query.quals, data, segment->header.live[b]);
		} while (!view_is_valid(&search->store->reader, view));
		segment->header.live[b] = passing;
	}
}

/*
 * Clears the bits of the copied header whose rows fail the inline filter. A TID that is being
 * written may be read in part, but its row is not visible to the scan.
 */
static void
apply_inline_filter(IvfSearch *search, BatchSegment *item)
{
	Segment *segment = &item->segment;
	const TidSet inline_filter = *search->query.inline_filter;
	const ItemPointerData *tids = (const ItemPointerData *) search->batch->copy;
	uint32 n = Min(item->nblocks * BLOCK_ROWS, segment->layout->capacity);

	Assert(segment->format->target_size == sizeof(ItemPointerData));
	ivf_segment_read(search->store, segment->ref.block, segment->layout->targets,
					 n * sizeof(ItemPointerData), search->batch->copy, READ_CHECKED);
	for (uint32 b = 0; b < item->nblocks; b++)
	{
		uint32 passing = 0;

		for (uint32 end = Min((b + 1) * BLOCK_ROWS, n); end > b * BLOCK_ROWS; end--)
			passing = 2 * passing + tidset_has(&inline_filter, &tids[end - 1]);
		segment->header.live[b] &= passing;
	}
}

/* Prepares item->list for the centroid of a segment. */
static void
prepare_query(IvfSearch *search, PageView *view, const IvfLevelSearch *level_search,
			  BatchSegment *item)
{
	IvfBatch *batch = search->batch;
	const FastScanQuantizer *quantizer = &item->segment.format->quantizer;
	FastScanQuery *query = &item->list->query;
	float error;

	do
	{
		const void *data =
			ivf_segment_view(search->store, view, item->segment.ref.block, sizeof(SegmentHeader),
							 quantizer->dims * sizeof(float), batch->centroid);

		fastscan_prepare(quantizer, search->query.vector, data, search->query.metric,
						 level_search->deviations, query, batch->scratch);
		/* for L2, query->weight is twice the distance from the centroid */
		error = ROUNDING * (2 * batch->query_length + query->weight);
		item->list->rounding = search->query.metric == METRIC_L2
								   ? error * (2 * query->weight + error)
								   : 4 * ROUNDING * (float) distance_length(data, quantizer->dims);
	} while (!view_is_valid(&search->store->reader, view));
	item->list->can_refine = false;
}

/* Returns the query for a list that begins with this segment. Prepares it unless it is shared. */
static ListQuery *
query_for(IvfSearch *search, PageView *view, const IvfLevelSearch *level_search, BatchSegment *item)
{
	IvfBatch *batch = search->batch;

	if (batch->shared != NULL && batch->shared_id == item->segment.header.centroid_id)
		return batch->shared;
	/* the shared query of an earlier batch may be in use */
	batch->nqueries += &batch->queries[batch->nqueries] == batch->inherited;
	item->list = &batch->queries[batch->nqueries++];
	prepare_query(search, view, level_search, item);
	batch->shared = NULL;
	if (ivf_is_ordered(search->store->ivf))
	{
		/* a centroid that was being erased must not spoil the estimates of other leaves */
		view_close(&search->store->reader, view);
		if (ivf_segment_is_valid(search->store, item->segment.ref, NULL))
			batch->shared = item->list;
		batch->shared_id = item->segment.header.centroid_id;
	}
	return item->list;
}

/* Returns this number of standard deviations of an estimate from the code in a slot. */
static inline float
bound_of(const BatchSegment *item, uint32 slot, float deviations, float estimate, float error)
{
	const Segment *segment = &item->segment;

	return item->list->rounding +
		   (slot < segment->header.nrequantized
				? recode_bound(&segment->format->quantizer, &item->list->query, deviations,
							   estimate, error)
				: deviations * item->list->query.weight * error);
}

/* Adds the entries of a block whose bits are set in `found` to the hits. */
static inline void
add_hits(IvfSearch *search, IvfLevelSearch *level_search, const BatchSegment *item, uint32 block,
		 uint32 found, const BlockEstimates *estimates)
{
	RESERVE(search, level_search->hits, level_search->size,
			(int64) level_search->nhits + BLOCK_ROWS);
	for (; found != 0; found &= found - 1)
	{
		int i = pg_rightmost_one_pos32(found);
		float bound = bound_of(item, block * BLOCK_ROWS + i, level_search->deviations,
							   estimates->estimate[i], estimates->error[i]);

		level_search->hits[level_search->nhits++] = (IvfHit){
			.lower = estimates->estimate[i] - bound,
			.upper = estimates->estimate[i] + bound,
			.segment = item->segment.ref,
			.stamp = item->segment.header.stamp,
			.rank = item->rank,
			.slot = (uint16) (block * BLOCK_ROWS + i),
			.size_class = item->segment.header.size_class,
			.in_batch = (uint8) (item - search->batch->opened),
			.known = estimates->known[i],
			.product = estimates->product[i],
		};
	}
}

/* Scans the blocks of a segment, and adds the entries that have a chance to the hits. */
static void
scan_segment(IvfSearch *search, PageView *view, IvfLevelSearch *level_search, BatchSegment *item)
{
	IvfBatch *batch = search->batch;
	const Segment *segment = &item->segment;
	const FastScanQuantizer *quantizer = &segment->format->quantizer;
	BlockQuery requantized = {0};

	if (segment->header.nrequantized > 0)
		requantized = recode_block_query(quantizer, &item->list->query, level_search->deviations);
	for (uint32 b = 0; b < item->nblocks; b++)
	{
		const BlockQuery *query =
			b * BLOCK_ROWS < segment->header.nrequantized ? &requantized : &item->list->query.block;
		BlockEstimates estimates;
		uint32 found;

		if (segment->header.live[b] == 0)
			continue;
		do
		{
			const void *data = ivf_segment_view(search->store, view, segment->ref.block,
												segment->layout->blocks + b * quantizer->block_size,
												quantizer->block_size, batch->copy);

			found = distance->scan_block(data, quantizer->code_size, query, &estimates);
		} while (!view_is_valid(&search->store->reader, view));
		add_hits(search, level_search, item, b, found & segment->header.live[b], &estimates);
	}
}

/* Scans the segments of one list in the batch, from `first` on. Returns the one after them. */
static int
scan_list(IvfSearch *search, PageView *view, IvfLevelSearch *level_search, int first)
{
	IvfBatch *batch = search->batch;
	const FastScanQuantizer *quantizer = &batch->segments[first]->segment.format->quantizer;
	ListQuery *list = NULL;
	int before = level_search->nhits;
	uint32 npassing = 0;
	int end = first;

	for (; end < batch->n && batch->segments[end]->rank == batch->segments[first]->rank; end++)
	{
		BatchSegment *item = batch->segments[end];
		uint32 n = ivf_count_live(&item->segment.header);

		if (n == 0)
			continue;
		if (list == NULL)
			list = query_for(search, view, level_search, item);
		item->list = list;
		list->query.block.threshold = level_search->threshold + list->rounding;
		npassing += n;
		scan_segment(search, view, level_search, item);
	}
	level_search->npassing += npassing;
	search->nestimates += npassing;
	if (level_search->nhits == before || quantizer->further_size == 0 || list->can_refine)
		return end;
	list->can_refine = true;
	if (list->query.levels == NULL)
		list->query.levels = MemoryContextAlloc(search->cxt, quantizer->dims + DISTANCE_PADDING);
	fastscan_prepare_refine(quantizer, &list->query, batch->scratch);
	return end;
}

/* Returns the exact distance of a slot's vector in the index. */
static double
vector_distance(IvfSearch *search, const IvfLevel *format, const IvfHit *hit)
{
	ivf_segment_read(search->store, hit->segment.block,
					 format->layouts[hit->size_class].vectors + hit->slot * format->vector_size,
					 format->vector_size, search->batch->copy, READ_CHECKED);
	return code_exact_distance(search->query.by_vector, search->batch->copy);
}

/* Narrows the bounds of a hit by its further bits or, if it has none, by its vector. */
static inline void
refine_hit(IvfSearch *search, PageView *view, const IvfLevel *format, IvfHit *hit)
{
	const BatchSegment *item = &search->batch->opened[hit->in_batch];
	uint32 size = format->quantizer.further_size;
	float estimate;
	float bound = 0;

	if (size > 0)
	{
		float error;

		do
		{
			const void *data = ivf_segment_view(search->store, view, hit->segment.block,
												item->segment.layout->further + hit->slot * size,
												size, search->batch->copy);

			estimate = fastscan_refine(&format->quantizer, &item->list->query, hit->known,
									   hit->product, data, &error);
		} while (!view_is_valid(&search->store->reader, view));
		/* lists are chosen by their estimates */
		if (item->segment.header.level == 0)
			bound = bound_of(item, hit->slot, REFINED_DEVIATIONS, estimate, error);
	}
	else
		estimate = (float) (vector_distance(search, format, hit) / search->query.unit);
	hit->lower = estimate - bound;
	hit->upper = estimate + bound;
}

/* Adds the upper bound of a hit to the best ones, and lowers the threshold. */
static void
add_bound(IvfSearch *search, IvfLevelSearch *level_search, float upper)
{
	int at = level_search->nbest;
	float *best;

	RESERVE(search, level_search->best, level_search->best_size, at + 1);
	best = level_search->best;
	if (at < level_search->wanted)
		for (level_search->nbest++; at > 0 && best[(at - 1) / 2] < upper; at = (at - 1) / 2)
			best[at] = best[(at - 1) / 2];
	else
		for (int child = (at = 0) + 1; child < level_search->nbest; at = child, child += at + 1)
		{
			child += child + 1 < level_search->nbest && best[child + 1] > best[child];
			if (best[child] <= upper)
				break;
			best[at] = best[child];
		}
	best[at] = upper;
	if (level_search->nbest >= level_search->wanted)
		level_search->threshold = Max(best[0], LEAST_PRODUCT);
}

/* Refines the hits from `first` on, lowers the threshold by them, and drops those beyond it. */
static void
refine_hits(IvfSearch *search, IvfLevelSearch *level_search, int first)
{
	const IvfLevel *format = ivf_level(search->store->ivf, level_search->level);
	bool has_further = format->quantizer.further_size > 0;
	uint32 size = has_further ? format->quantizer.further_size : format->vector_size;
	bool can_refine = has_further || search->query.by_vector != NULL;
	IvfHit *end = level_search->hits + level_search->nhits;
	PageView view = {0};

	for (IvfHit *hit = level_search->hits + first; hit < end && can_refine; hit++)
	{
		const SegmentLayout *layout = &format->layouts[hit->size_class];

		ivf_segment_fetch(search->store, hit->segment.block,
						  (has_further ? layout->further : layout->vectors) + hit->slot * size,
						  size, size);
	}
	level_search->nhits = first;
	for (IvfHit *hit = level_search->hits + first; hit < end; hit++)
	{
		if (can_refine && !(hit->lower > level_search->threshold))
			refine_hit(search, &view, format, hit);
		if (hit->lower > level_search->threshold)
			continue;
		if (hit->upper < level_search->threshold && level_search->wanted > 0)
			add_bound(search, level_search, hit->upper);
		level_search->hits[level_search->nhits++] = *hit;
	}
	view_close(&search->store->reader, &view);
}

/*
 * Removes the hits of the batch, from `first` on, whose lists have been replaced meanwhile. They
 * may have made the threshold too low. That only leaves more rows to the scan's next step.
 */
static void
validate_batch(IvfSearch *search, IvfLevelSearch *level_search, int first)
{
	for (int s = 0; s < search->batch->n; s++)
	{
		ListRef ref = search->batch->segments[s]->segment.ref;
		int n = first;

		if (likely(ivf_segment_is_valid(search->store, ref, NULL)))
			continue;
		note_replaced(search, ref);
		for (int i = first; i < level_search->nhits; i++)
			if (level_search->hits[i].segment.id != ref.id)
				level_search->hits[n++] = level_search->hits[i];
		level_search->nhits = n;
	}
}

/* Drops the hits that are beyond the threshold. */
static void
apply_threshold(IvfLevelSearch *level_search)
{
	int n = 0;

	for (int i = 0; i < level_search->nhits; i++)
	{
		level_search->hits[n] = level_search->hits[i];
		n += !(level_search->hits[i].lower > level_search->threshold);
	}
	level_search->nhits = n;
}

/* Scans the segments of the batch, and refines their hits. */
static void
scan_batch(IvfSearch *search, IvfLevelSearch *level_search)
{
	IvfBatch *batch = search->batch;
	int first = level_search->nhits;
	PageView view = {0};

	for (int s = 0; s < batch->n && search->query.inline_filter != NULL && level_search->level == 0;
		 s++)
		apply_inline_filter(search, batch->segments[s]);
	for (int s = 0; s < batch->n && search->query.keys.set != NULL; s++)
		apply_keys(search, &view, batch->segments[s]);
	batch->inherited = batch->shared;
	batch->nqueries = 0;
	for (int s = 0; s < batch->n; s++)
		if (has_quals(search, &batch->segments[s]->segment))
			apply_quals(search, &view, batch->segments[s]);
	for (int s = 0; s < batch->n;)
		s = scan_list(search, &view, level_search, s);
	view_close(&search->store->reader, &view);
	refine_hits(search, level_search, first);
	validate_batch(search, level_search, first);
}

void
ivf_level_scan(IvfSearch *search, IvfLevelSearch *level_search, const ListRef *lists, int n)
{
	IvfBatch *batch = search->batch;

	batch->ntasks = 0;
	batch->shared = NULL;
	for (int i = 0; i < n; i++)
		add_task(search, (SegmentTask){lists[i], level_search->nlists++, 1});
	/* the tasks from n on are the further segments of lists */
	for (int next = 0, further = n;
		 (next < n || further < batch->ntasks) && level_search->nhits <= level_search->most_hits;)
	{
		int size = next < n ? (int) Min(batch->tasks[next].rank + 1, MAX_BATCH) : 0;

		CHECK_FOR_INTERRUPTS();
		/* a list that continues gets room for two further segments */
		for (batch->n = 0;
			 next < n && batch->n < Min(size, MAX_BATCH - 2 * (batch->ntasks - further)); next++)
			open_task(search, level_search, batch->tasks[next]);
		while (batch->n < MAX_BATCH && further < batch->ntasks)
			open_task(search, level_search, batch->tasks[further++]);
		scan_batch(search, level_search);
		if (level_search->nhits > level_search->most_hits)
			apply_threshold(level_search);
	}
	apply_threshold(level_search);
}

void
ivf_fetch_targets(IvfSearch *search, const IvfLevelSearch *level_search)
{
	const IvfLevel *format = ivf_level(search->store->ivf, level_search->level);
	const IvfHit *end = level_search->hits + level_search->nhits;

	for (const IvfHit *hit = level_search->hits; hit < end; hit++)
	{
		const SegmentLayout *layout = &format->layouts[hit->size_class];

		ivf_segment_fetch(search->store, hit->segment.block,
						  layout->targets + hit->slot * format->target_size, format->target_size,
						  format->target_size);
		if (search->query.by_vector != NULL)
			ivf_segment_fetch(search->store, hit->segment.block,
							  layout->vectors + hit->slot * format->vector_size,
							  format->vector_size, format->vector_size);
	}
}

int
ivf_read_targets(IvfSearch *search, int level, const IvfHit *hits, int n, void *targets,
				 double *distances, bool *valid)
{
	const IvfLevel *format = ivf_level(search->store->ivf, level);
	uint32 size = format->target_size;
	uint32 stamp;
	int count = 1;

	while (count < n && hits[count].segment.block == hits->segment.block &&
		   hits[count].segment.id == hits->segment.id && hits[count].slot > hits[count - 1].slot)
		count++;
	/* a TID that is read while it is written could lead to a wrong row, so lock the page */
	ivf_segment_read(search->store, hits->segment.block,
					 format->layouts[hits->size_class].targets + hits->slot * size,
					 (hits[count - 1].slot - hits->slot + 1) * size, search->batch->copy,
					 READ_LOCKED);
	for (int i = 0; i < count; i++)
		memcpy((char *) targets + i * size,
			   search->batch->copy + (hits[i].slot - hits->slot) * size, size);
	for (int i = 0; i < count && distances != NULL && search->query.by_vector != NULL; i++)
		distances[i] = vector_distance(search, format, &hits[i]);

	*valid = ivf_segment_is_valid(search->store, hits->segment, &stamp);
	if (!*valid)
		note_replaced(search, hits->segment);
	/* a child that is newer than the scan of its parent has taken the slot of another one */
	for (int i = 0; i < count && level > 0; i++)
		if (((ListRef *) targets)[i].id - hits->stamp < stamp - hits->stamp)
			*valid = false;
	search->changed |= !*valid;
	return count;
}

/*
 * Replaces search->lists, which are on the given level, by the nearest of their children. Sorts
 * search->inner.hits in the same order.
 */
static void
step_down(IvfSearch *search, int level, double wanted)
{
	IvfBatch *batch = search->batch;
	IvfLevelSearch *inner = &search->inner;
	int n;

	ivf_level_begin(inner, level, wanted, CENTROID_DEVIATIONS);
	ivf_level_scan(search, inner, search->lists, search->nlists);
	n = inner->nhits;
	RESERVE(search, search->lists, batch->lists_size, 2 * (int64) n);
	RESERVE(search, inner->hits, inner->size, 2 * (int64) n);
	RESERVE(search, batch->sorted, batch->sorted_size, n);
	for (int i = 0; i < n;)
	{
		bool valid;

		i += ivf_read_targets(search, level, inner->hits + i, n - i, search->lists + n + i, NULL,
							  &valid);
	}
	for (int i = 0; i < n; i++)
	{
		inner->hits[n + i] = inner->hits[i];
		batch->sorted[i].dist = isnan(inner->hits[i].lower) ? INFINITY : inner->hits[i].lower;
		batch->sorted[i].node = n + i;
	}
	candidates_sort(batch->sorted, n);
	search->nlists = inner->nhits = (int) Min(n, inner->wanted);
	for (int i = 0; i < search->nlists; i++)
	{
		search->lists[i] = search->lists[batch->sorted[i].node];
		inner->hits[i] = inner->hits[batch->sorted[i].node];
	}
	search->has_all &= search->nlists == inner->nentries;
}

void
ivf_search_set_lists(IvfSearch *search, const ListRef *lists, int n)
{
	RESERVE(search, search->lists, search->batch->lists_size, Max(n, 1));
	memcpy(search->lists, lists, n * sizeof(ListRef));
	search->nlists = n;
	search->inner.nhits = 0;
}

/* Makes one list the result of a descent. */
static void
start_at(IvfSearch *search, ListRef list)
{
	ivf_search_set_lists(search, &list, list.block != 0);
	search->has_all = true;
}

/* Raises an error if a descent has found one of the first n lists that were noted as replaced. */
static void
check_not_replaced(IvfSearch *search, int n)
{
	for (int k = 0; k < n; k++)
		for (int i = 0; i < search->nlists; i++)
			if (search->lists[i].id == (uint32) list_nth_int(search->replaced, k))
				ivf_raise_wrong_id(search->store, search->lists[i]);
}

/* Returns the number of lists that a descent keeps, `above` levels above the wanted ones. */
static double
breadth(double wanted, int above)
{
	for (; above > 0; above--)
		wanted =
			Max(PARENTS_FACTOR * sqrt(wanted) + MIN_PARENTS, MIN_CHOICE * wanted / IVF_LIST_ROWS);
	return wanted;
}

/* Descends once. The result is not valid if search->changed is set afterwards. */
static void
try_descent(IvfSearch *search, int level, double wanted)
{
	int nreplaced = list_length(search->replaced);
	Segment root;

	ivf_read_meta(search->store, &search->meta);
	start_at(search, search->meta.root);
	check_not_replaced(search, nreplaced);
	if (search->nlists == 0)
		return;
	if (!ivf_segment_open(search->store, search->meta.root, IVF_ANY_LEVEL, &root))
	{
		note_replaced(search, search->meta.root);
		return;
	}
	if (root.header.level < level)
		search->nlists = 0;
	for (int at = root.header.level; at > level && !search->changed; at--)
	{
		step_down(search, at, breadth(wanted, at - 1 - level));
		if (!search->changed)
			check_not_replaced(search, nreplaced);
	}
}

void
ivf_descend(IvfSearch *search, int level, double wanted)
{
	bool changed = search->changed;

	do
	{
		CHECK_FOR_INTERRUPTS();
		search->changed = false;
		try_descent(search, level, wanted);
	} while (search->changed);
	search->changed = changed;
}

void
ivf_nearest_children(IvfSearch *search, ListRef parent, int level, int wanted)
{
	start_at(search, parent);
	step_down(search, level + 1, wanted);
	if (search->changed)
		ivf_raise_wrong_id(search->store, parent);
}
