/*
 * ivf_vacuum.c: makes new lists for an ivfflat index whose lists no longer fit its rows.
 *
 * The centroids of the lists are trained when the index is built. Later rows go to the nearest
 * ones. If there were few rows at first, or if later rows are unlike them, near rows are no longer
 * in the same list, and some lists become very long. So VACUUM makes new lists when many rows are
 * newer than the present ones:
 *
 * - It trains new centroids from the codes in the index.
 * - It copies all elements to the new lists. Scans and inserts still use the old ones.
 * - It copies what was inserted in the meantime, until that is little. Inserts add elements only to
 *   the ends of the old lists now, so this reads only a few pages.
 * - It stops inserts for a moment, copies the last elements, and enters the new lists in the meta
 *   page.
 *
 * Scans that have started before read the old lists to their end. So the pages of old lists are not
 * reused before these scans have ended, see node/list_pages.c. If VACUUM is interrupted, the old
 * lists stay in use, and the next VACUUM frees the pages of the unfinished ones.
 *
 * Memory: one bit per slot of the index. Before that the sample, which maintenance_work_mem limits,
 * or autovacuum_work_mem.
 *
 * Locks: the lists lock exclusively, for the last step and to find the ends of the lists; pages one
 * at a time.
 */
#include "postgres.h"

#include <math.h>

#include "build/build.h"
#include "quantize/metric.h"
#include "commands/vacuum.h"
#include "cacheline.h"
#include "ivf/ivf.h"
#include "miscadmin.h"
#include "vacuum/graph_vacuum.h"
#include "postmaster/autovacuum.h"
#include "seed.h"
#include "utils/memutils.h"

/* An index with fewer rows keeps its lists, because reading all of them takes little time. */
#define MIN_ROWS 1000
/*
 * New lists are made when this fraction of the rows is newer than the lists. With a fifth of new
 * rows that are unlike the others, recall was up to .01 lower (bench/growing_lists).
 */
#define MAX_NEW_ROWS 0.33
/* Inserts may have to wait until this number of rows has been copied. */
#define LAST_ROWS 1000

typedef struct NewLists
{
	PageStore *from;
	PageStore *to;
	ListFinder *finder;  /* of the new lists */
	BlockNumber *starts; /* by old list: the first page that may have new elements; 0: the first */
	NodeSet copied;      /* elements of the old lists that are in the new ones */
	uint64 ncopied;      /* by the current pass */
	Page page;           /* copy of the page that is being read */
	float *vector;
	void *scratch;
	void *stored; /* the current element's vector, if the index has vectors */
	/* vectors for training, in random order */
	float *sample;
	uint32 sample_size;
	uint64 nseen; /* elements from which the sample was taken */
	pg_prng_state random;
} NewLists;

/*
 * Calls a function for a copy of each page of the old lists, from lists->starts on. The copy is
 * lists->page.
 */
static void
read_pages(NewLists *lists, void (*take)(NewLists *lists, BlockNumber block))
{
	PageReader *reader = &lists->from->reader;

	for (uint32 list = 0; list < reader->state->shape.nlists; list++)
	{
		ListCursor cursor;
		Buffer buffer;

		(void) ivf_list_open(reader, list, &cursor);
		if (lists->starts[list] != 0)
			cursor.next = lists->starts[list];
		while ((buffer = ivf_next_page(reader, &cursor)) != InvalidBuffer)
		{
			BlockNumber block = BufferGetBlockNumber(buffer);

			memcpy(lists->page, BufferGetPage(buffer), BLCKSZ);
			page_unlock(buffer);
			take(lists, block);
			VACUUM_DELAY_POINT();
		}
	}
}

/* Adds the elements of a page to the sample, so that each element is equally likely to stay. */
static void
sample_page(NewLists *lists, BlockNumber block)
{
	const IndexState *state = lists->from->reader.state;
	Size dims = state->shape.spec.dims;
	uint32 used = page_used(&lists->from->reader, block, lists->page);

	for (uint32 i = 0; i < used; i++)
	{
		Slot *slot = page_slot(&state->layout, lists->page, i);
		uint64 place;

		if (!slot_is_live(slot))
			continue;
		place = pg_prng_uint64_range(&lists->random, 0, lists->nseen);
		if (lists->nseen < lists->sample_size)
			memmove(lists->sample + lists->nseen * dims, lists->sample + place * dims,
					dims * sizeof(float));
		lists->nseen++;
		if (place >= lists->sample_size)
			continue;
		quantizer_decode(state->quantizer, slot_code(&state->layout, slot),
						 lists->sample + place * dims, lists->scratch);
		/* exact codes hold vectors of any length */
		if (code_metric(state->shape.spec.metric)->is_angular)
			(void) code_normalize(lists->sample + place * dims, dims);
	}
}

/* Copies the elements of a page to the new lists, except those that have been copied before. */
static void
copy_page(NewLists *lists, BlockNumber block)
{
	PageReader *reader = &lists->from->reader;
	const PageLayout *layout = &reader->state->layout;
	uint32 used = page_used(reader, block, lists->page);

	for (uint32 i = 0; i < used; i++)
	{
		Slot *slot = page_slot(layout, lists->page, i);
		NodeId node = node_address(layout, block, i);
		NewElement element = {slot->u.heap_tid, slot_code(layout, slot), lists->stored};

		/* the next pass copies elements on pages that were added during this one */
		if (!slot_is_live(slot) || node >= lists->copied.size || node_set_has(&lists->copied, node))
			continue;
		if (layout->vector_size > 0)
			vector_read(reader, element_vector(layout, lists->page, node), lists->stored);
		quantizer_decode(reader->state->quantizer, element.code, lists->vector, lists->scratch);
		ivf_insert(lists->to, ivf_list_of(lists->finder, lists->vector), &element);
		node_set_add(&lists->copied, node);
		lists->ncopied++;
	}
}

/*
 * Waits for running inserts, and returns the last page of each old list. Later inserts add elements
 * only there and after it.
 */
static BlockNumber *
find_ends(NewLists *lists)
{
	PageReader *reader = &lists->from->reader;
	uint32 nlists = reader->state->shape.nlists;
	BlockNumber *ends = palloc(nlists * sizeof(BlockNumber));

	locks_acquire_lists(reader->index, ExclusiveLock);
	for (uint32 list = 0; list < nlists; list++)
		ends[list] = ivf_list_end(reader, list);
	locks_release_lists(reader->index, ExclusiveLock);
	return ends;
}

/* Copies the elements from lists->starts on that have not been copied yet. Returns their number. */
static uint64
exact_elements(NewLists *lists)
{
	const PageLayout *layout = &lists->from->reader.state->layout;
	BlockNumber nblocks = RelationGetNumberOfBlocks(lists->from->reader.index);

	node_set_grow(&lists->copied, (uint64) nblocks * layout->slots_per_page);
	lists->ncopied = 0;
	read_pages(lists, copy_page);
	return lists->ncopied;
}

/* Trains the centroids of about `wanted` lists with the codes in the index. */
static Clusters *
train(NewLists *lists, uint32 wanted)
{
	const IndexState *state = lists->from->reader.state;
	CodeSpec spec = cluster_spec(&state->shape.spec);
	Size dims = spec.dims;
	size_t n;

	lists->sample = palloc_extended(lists->sample_size * dims * sizeof(float), MCXT_ALLOC_HUGE);
	read_pages(lists, sample_page);
	n = Min(lists->nseen, lists->sample_size);
	if (!code_metric(spec.metric)->is_binary)
		n = code_remove_outliers(lists->sample, n, dims, palloc(dims * sizeof(float)));
	return clusters_train(state->cluster_quantizer, &spec, lists->sample, n, wanted, LIST_ROUNDS);
}

/* Returns true if a block exists and its page is of that kind. */
static bool
has_kind(Relation index, BlockNumber block, PageKind kind)
{
	Buffer buffer;
	bool same;

	if (block >= RelationGetNumberOfBlocks(index))
		return false;
	buffer = page_lock(index, block, PAGE_ANY, BUFFER_LOCK_SHARE);
	same = page_tail(BufferGetPage(buffer))->kind == kind;
	page_unlock(buffer);
	return same;
}

/*
 * Returns the first page for the heads of new lists if these can use the pages of others, whose
 * parameters start at `block`. Returns InvalidBlockNumber if the others had fewer pages.
 */
static BlockNumber
find_heads(Relation index, const MetaPage *meta, BlockNumber block)
{
	BlockNumber heads = block + pages_for(meta->params_size, PAGE_STREAM_SIZE);

	if (!has_kind(index, heads - 1, PAGE_PARAMS))
		return InvalidBlockNumber;
	while (has_kind(index, heads, PAGE_PARAMS))
		heads++;
	return has_kind(index, heads + pages_for(meta->nlists, LISTS_PER_PAGE) - 1, PAGE_LISTS)
			   ? heads
			   : InvalidBlockNumber;
}

/*
 * Adds empty lists with the given clusters, which the index does not use yet. Returns a state for
 * filling them, and fills in *meta for use_lists(). Locks the meta page.
 */
static IndexState *
add_lists(Relation index, const IndexState *state, const Clusters *clusters, MetaPage *meta)
{
	IndexShape shape = state->shape;
	bool wal = RelationNeedsWAL(index);
	char *params;
	Buffer buffer;
	MetaPage *target;
	BlockNumber block = InvalidBlockNumber;
	BlockNumber heads = InvalidBlockNumber;
	PageEdit edit;
	int page;

	shape.nlists = clusters->nclusters;
	shape.clusters_size = clusters->size;
	params = palloc0(shape_params_size(&shape));
	memcpy(params, state->params, code_params_size(&shape.spec));
	memcpy(shape_clusters(&shape, params), clusters, clusters->size);

	buffer = page_lock(index, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_EXCLUSIVE);
	target = page_meta(BufferGetPage(buffer));
	*meta = *target;
	meta->uid = metapage_new_uid();
	meta->params_size = shape_params_size(&shape);
	meta->nlists = shape.nlists;
	if (target->former_params != 0 && alloc_may_reuse(state, target->lists_xid))
		heads = find_heads(index, meta, target->former_params);
	if (heads != InvalidBlockNumber)
	{
		block = target->former_params;
		alloc_log_reuse(index, block, target->lists_xid);
	}
	meta->params_block = metapage_write_params(index, MAIN_FORKNUM, &shape, params, &block, wal);
	meta->lists_block = metapage_write_heads(index, MAIN_FORKNUM, &shape, &heads, wal);
	meta->first_list = target->next_list;
	meta->next_list = meta->first_list + shape.nlists;
	edit_init(&edit, index, true);
	page = edit_page(&edit, buffer);
	edit_set(&edit, page, &target->next_list, meta->next_list);
	/* if VACUUM is interrupted, the next one overwrites these pages */
	edit_set(&edit, page, &target->former_params, meta->params_block);
	edit_commit(&edit);
	edit_free(&edit);
	page_unlock(buffer);
	pfree(params);
	return state_create(index, meta);
}

/* Writes the fields of *meta that concern lists to the meta page. Sessions notice new lists. */
static void
use_lists(Relation index, const MetaPage *meta)
{
	Buffer buffer = page_lock(index, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_EXCLUSIVE);
	MetaPage *target = page_meta(BufferGetPage(buffer));
	PageEdit edit;
	int page;

	edit_init(&edit, index, true);
	page = edit_page(&edit, buffer);
	edit_set(&edit, page, &target->former_params, target->params_block);
	edit_set(&edit, page, &target->uid, meta->uid);
	edit_set(&edit, page, &target->params_size, meta->params_size);
	edit_set(&edit, page, &target->params_block, meta->params_block);
	edit_set(&edit, page, &target->nlists, meta->nlists);
	edit_set(&edit, page, &target->lists_block, meta->lists_block);
	edit_set(&edit, page, &target->first_list, meta->first_list);
	edit_set(&edit, page, &target->lists_inserted, 0);
	edit_set(&edit, page, &target->lists_xid,
			 U64FromFullTransactionId(ReadNextFullTransactionId()));
	edit_commit(&edit);
	edit_free(&edit);
	page_unlock(buffer);
}

/*
 * Makes about `wanted` new lists from a sample of `sample_size` elements, and replaces the old
 * ones.
 */
static void
replace_lists(Relation index, IndexState *state, uint32 wanted, uint32 sample_size)
{
	const Quantizer *quantizer = state->quantizer;
	NewLists lists = {.sample_size = sample_size, .random = seed_generator(0)};
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "ivfflat training", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old;
	Clusters *clusters;
	MetaPage meta;
	uint64 ncopied;
	bool has_delay = VacuumCostActive;

	lists.from = page_store_open(index, state, true);
	lists.starts = palloc0(state->shape.nlists * sizeof(BlockNumber));
	lists.page = cacheline_alloc(BLCKSZ);
	lists.vector = cacheline_alloc(state->shape.spec.dims * sizeof(float));
	lists.scratch = cacheline_alloc(quantizer_scratch_size(quantizer));
	lists.stored = cacheline_alloc(state->layout.vector_size + 1);
	old = MemoryContextSwitchTo(cxt);
	clusters = train(&lists, wanted);
	MemoryContextSwitchTo(old);
	state = add_lists(index, state, clusters, &meta);
	MemoryContextDelete(cxt);
	lists.to = page_store_open(index, state, true);
	lists.finder = ivf_finder_create(state);
	do
	{
		BlockNumber *ends = find_ends(&lists);

		ncopied = exact_elements(&lists);
		lists.starts = ends;
	} while (ncopied > LAST_ROWS);
	/* do not sleep while inserts wait */
	VacuumCostActive = false;
	locks_acquire_lists(index, ExclusiveLock);
	(void) exact_elements(&lists);
	use_lists(index, &meta);
	locks_release_lists(index, ExclusiveLock);
	VacuumCostActive = has_delay;
}

/* Returns the memory that this VACUUM may use, in bytes. */
static double
vacuum_memory(void)
{
	bool has_own = MyBackendType == B_AUTOVAC_WORKER && autovacuum_work_mem != -1;

	return (has_own ? autovacuum_work_mem : maintenance_work_mem) * 1024.0;
}

void
ivf_renew_lists(Relation index, double rows, uint32 wanted)
{
	IndexState *state;
	uint32 sample_size;
	MemoryContext cxt;
	MemoryContext old;
	MetaPage meta;

	metapage_read(index, &meta);
	if (rows < MIN_ROWS || meta.lists_inserted < MAX_NEW_ROWS * rows ||
		(wanted == 1 && meta.nlists == 1))
		return;
	state = state_get(index);
	sample_size = lists_sample_size(&state->shape.spec, wanted, vacuum_memory());
	if (sample_size < rows && sample_size / MIN_SAMPLE_PER_CLUSTER < Min(wanted, meta.nlists))
	{
		/* new lists would be fewer and longer than those that a build with more memory has made */
		ereport(WARNING,
				(errmsg("too little memory to renew the lists of index \"%s\"",
						RelationGetRelationName(index)),
				 errhint("Set maintenance_work_mem, and autovacuum_work_mem if that is used, to "
						 "%.0fMB or more.",
						 ceil(build_sample_bytes(&state->shape, rows) / (1024 * 1024)))));
		return;
	}
	cxt = AllocSetContextCreate(CurrentMemoryContext, "ivfflat lists", ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(cxt);
	replace_lists(index, state, wanted, sample_size);
	MemoryContextSwitchTo(old);
	MemoryContextDelete(cxt);
}
