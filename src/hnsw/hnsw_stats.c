/*
 * hnsw_stats.c: counts the contents of an hnsw index, for hnswc_stats().
 *
 * It counts what is on the pages: on all of them, or on a random sample of SAMPLE_BLOCKS pages,
 * whose numbers are scaled up. What comes from the meta page is exact in both cases.
 *
 * Two numbers tell how an index has changed since it was built:
 *
 * - `added` is the fraction of elements that were inserted later. A build leaves slots of the first
 *   generation on its own blocks, whose number the meta page keeps. All others came by INSERT.
 * - `drift` tells how much nearer the elements are to their mean than to the centroids of their
 *   codes. A REINDEX would make that mean the centroid. The error of a code grows with its radius:
 *   with a drift of d it is 1 / sqrt(1 - d^2) times as large as after a REINDEX.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include <math.h>

#include "cacheline.h"
#include "hnsw/hnsw.h"
#include "hnsw/node/node.h"
#include "index/metapage.h"
#include "library.h"
#include "miscadmin.h"
#include "admin/admin.h"
#include "seed.h"
#include "utils/sampling.h"

/* Blocks that are read unless all are wanted. */
#define SAMPLE_BLOCKS 1000
/* Elements from which the drift is computed. Chance alone then gives a drift of about 0.03. */
#define DRIFT_ELEMENTS 1000
/* Minimum number of elements for advice about the drift. Searches visit most of a smaller graph. */
#define MIN_ADVISED_ELEMENTS 256
/*
 * Drift above which a REINDEX is advised. With 1-bit codes, searches of minilm-384 then read about
 * twice as many pages, by interpolation: 2.4 times at 0.71, and 4.8 times at 0.87. Other graphs
 * lose little until their codes have lost the accuracy of one bit.
 */
#define REINDEX_DRIFT_ONE_BIT 0.65
#define REINDEX_DRIFT 0.866

typedef struct LayerCounts
{
	double nodes; /* live ones */
	double links; /* of all live nodes */
} LayerCounts;

/* Counts of what the pages contain. All are doubles, because scale() multiplies them. */
typedef struct PageCounts
{
	double pages[PAGE_KINDS];
	double empty_pages;
	double rows;
	double elements;
	double dead;
	double free;  /* slots that can be reused */
	double lists; /* slots of duplicates in use */
	double added;
	LayerCounts layers[GRAPH_MAX_LAYER + 1];
} PageCounts;

/* A random sample of the elements, from which the drift is computed. */
typedef struct DriftSample
{
	char *codes; /* up to DRIFT_ELEMENTS, in random order; NULL: the codes have no centroid */
	uint64 seen; /* number of elements from which they were chosen */
} DriftSample;

typedef struct Stats
{
	Relation index;
	IndexState *state;
	PageReader reader;
	BlockNumber nblocks;
	bool sampled; /* the counts are estimates, from SAMPLE_BLOCKS blocks */
	PageCounts counts;
	DriftSample sample;
	double drift;
	char *page; /* copy of the page that is being counted */
	pg_prng_state random;
} Stats;

static void
drift_init(DriftSample *sample, const IndexState *state)
{
	if (code_has_centroids(&state->params.spec))
		sample->codes = palloc(graph_state(state)->layout.code_size * DRIFT_ELEMENTS);
}

/* Offers an element to the sample. This is reservoir sampling that also shuffles. */
static void
drift_add(Stats *stats, const void *code)
{
	DriftSample *sample = &stats->sample;
	Size size = graph_state(stats->state)->layout.code_size;
	uint64 last = sample->seen++;
	uint64 place = pg_prng_uint64_range(&stats->random, 0, last);

	if (place >= DRIFT_ELEMENTS)
		return;
	if (place < last && last < DRIFT_ELEMENTS)
		memcpy(sample->codes + last * size, sample->codes + place * size, size);
	memcpy(sample->codes + place * size, code, size);
}

/* Returns the mean of the vectors of n codes without outliers, as a build would compute it. */
static float *
mean_of_codes(const GraphState *graph, const char *codes, Size n, void *scratch)
{
	Size dims = graph->common.params.spec.dims;
	float *vectors = palloc(n * dims * sizeof(float));
	float *mean = palloc0(dims * sizeof(float));

	for (Size i = 0; i < n; i++)
		code_decode(graph->quantizer, codes + i * graph->layout.code_size, vectors + i * dims,
					scratch);
	n = code_remove_outliers(vectors, n, dims, mean);
	for (Size d = 0; d < dims; d++)
	{
		double sum = 0;

		for (Size i = 0; i < n; i++)
			sum += vectors[i * dims + d];
		mean[d] = (float) (sum / n);
	}
	pfree(vectors);
	return mean;
}

/* Returns the drift (see above); NAN if the codes have no centroid, or there are no elements. */
static double
drift_finish(const DriftSample *sample, const IndexState *state)
{
	const GraphState *graph = graph_state(state);
	Size dims = state->params.spec.dims;
	Size n = Min(sample->seen, DRIFT_ELEMENTS);
	void *scratch = cacheline_alloc(code_scratch_size(graph->quantizer));
	float *vector = palloc(dims * sizeof(float));
	float *mean;
	double savings = 0;

	if (n == 0)
		return NAN;
	mean = mean_of_codes(graph, sample->codes, n, scratch);
	for (Size i = 0; i < n; i++)
	{
		const char *code = sample->codes + i * graph->layout.code_size;
		double now; /* squared radii */
		double rebuilt;

		code_decode(graph->quantizer, code, vector, scratch);
		now = code_square_between(
			vector, code_get_centroid(graph->quantizer, code_centroid_of(code)), dims);
		rebuilt = code_square_between(vector, mean, dims);
		/* from -1 to 1, so that a few very poor codes cause no advice */
		if (now != rebuilt)
			savings += (now - rebuilt) / Max(now, rebuilt);
	}
	return sqrt(Max(savings / n, 0));
}

static void
count_nodes(Stats *stats, BlockNumber block, Page page)
{
	const PageLayout *layout = &graph_state(stats->state)->layout;
	PageCounts *counts = &stats->counts;
	uint32 used = page_used(&stats->reader, block, page);

	Assert(used <= layout->slots_per_page);
	for (uint32 i = 0; i < used; i++)
	{
		Slot *slot = page_slot(layout, page, i);
		NodeId links[GRAPH_MAX_LINKS];

		counts->dead += slot->state == SLOT_DEAD;
		counts->free += slot->state == SLOT_FREE;
		if (!slot_is_live(slot) || slot->layer > GRAPH_MAX_LAYER)
			continue;
		counts->layers[slot->layer].nodes++;
		counts->layers[slot->layer].links +=
			links_read(slot_links(layout, slot), GRAPH_CAPACITY(layout->m, slot->layer), links);
		if (slot->layer > 0)
			continue;
		counts->elements++;
		counts->rows += (slot->state == SLOT_LIVE) + (slot->second != 0);
		counts->added += block >= stats->state->built_blocks || slot->generation > FIRST_GENERATION;
		if (stats->sample.codes != NULL)
			drift_add(stats, slot_code(slot));
	}
}

static void
count_duplicates(Stats *stats, BlockNumber block, Page page)
{
	uint32 used = page_used(&stats->reader, block, page);

	for (uint32 i = 0; i < used; i++)
	{
		DuplicateSlot *slot =
			(DuplicateSlot *) page_slot(&graph_state(stats->state)->layout, page, i);

		stats->counts.lists += slot->state == SLOT_LIVE;
		if (slot->state == SLOT_LIVE && slot->rows == ROWS_WITH_VECTOR)
			stats->counts.rows +=
				Min(slot->count, graph_state(stats->state)->layout.duplicates_per_slot);
		else
			stats->counts.free += slot->state == SLOT_FREE;
	}
}

static void
count_page(Stats *stats, BlockNumber block)
{
	Page page = stats->page;
	Buffer buffer;

	CHECK_FOR_INTERRUPTS();
	buffer = reader_lock_any(&stats->reader, block, BUFFER_LOCK_SHARE);
	memcpy(page, BufferGetPage(buffer), BLCKSZ);
	page_unlock(buffer);
	if (PageIsNew(page))
		stats->counts.empty_pages++;
	else
	{
		PageKind kind = page_kind(stats->index, block, page);

		stats->counts.pages[kind]++;
		if (kind == PAGE_UPPER || kind == PAGE_ELEMENT)
			count_nodes(stats, block, page);
		else if (kind == PAGE_DUPLICATE)
			count_duplicates(stats, block, page);
	}
}

/* Multiplies all counts by a factor. */
static void
scale(PageCounts *counts, double factor)
{
	double *numbers = (double *) counts;

	StaticAssertStmt(sizeof(PageCounts) % sizeof(double) == 0, "all counts are doubles");
	for (Size i = 0; i < sizeof(PageCounts) / sizeof(double); i++)
		numbers[i] *= factor;
}

/* Counts all blocks after the meta page, or a sample of them. */
static void
count_pages(Stats *stats, bool exact)
{
	const BlockNumber first = HNSWC_META_BLOCK + 1;
	BlockNumber others = stats->nblocks - first;
	BlockSamplerData sampler;

	if (exact || others <= SAMPLE_BLOCKS)
	{
		for (BlockNumber block = first; block < stats->nblocks; block++)
			count_page(stats, block);
	}
	else
	{
		BlockSampler_Init(&sampler, others, SAMPLE_BLOCKS, pg_prng_uint32(&stats->random));
		while (BlockSampler_HasMore(&sampler))
			count_page(stats, first + BlockSampler_Next(&sampler));
		scale(&stats->counts, (double) others / SAMPLE_BLOCKS);
		stats->sampled = true;
	}
	stats->counts.pages[PAGE_META] = 1;
}

/* Returns the number of slots that have been used. */
static double
slots_used(const PageCounts *counts)
{
	double used = counts->lists + counts->dead + counts->free;

	for (int i = 0; i <= GRAPH_MAX_LAYER; i++)
		used += counts->layers[i].nodes;
	return used;
}

/* Adds arrays with the number of nodes and of their mean links, from layer 0 up. */
static void
add_layers(Details *details, const LayerCounts *layers)
{
	double nodes[GRAPH_MAX_LAYER + 1];
	double links[GRAPH_MAX_LAYER + 1];
	int nlayers = 0;

	for (int i = 0; i <= GRAPH_MAX_LAYER; i++)
	{
		nodes[i] = rint(layers[i].nodes);
		links[i] = layers[i].nodes > 0 ? layers[i].links / layers[i].nodes : 0;
		if (layers[i].nodes > 0)
			nlayers = i + 1;
	}
	details_add_numbers(details, "nodes", nodes, nlayers);
	details_add_numbers(details, "links", links, nlayers);
}

static void
add_termination_ratios(Details *details, const TerminationStats *termination)
{
	double ratios[TERMINATION_OCTAVES];

	if (!(termination->octaves[0] > 0))
		return;
	for (int i = 0; i < TERMINATION_OCTAVES; i++)
		ratios[i] = exp2(termination->octaves[i]);
	details_add_numbers(details, "termination_ratios", ratios, TERMINATION_OCTAVES);
}

static void
add_details(Details *details, const Stats *stats)
{
	const PageCounts *counts = &stats->counts;
	const double *pages = counts->pages;

	details_add_number(details, "m", stats->state->params.m);
	details_add_number(details, "ef_construction", stats->state->params.ef_construction);
	details_add_number(details, "elements", rint(counts->elements));
	details_add_number(details, "dead", rint(counts->dead));
	details_add_number(details, "free", rint(counts->free));
	add_layers(details, counts->layers);
	details_add_bytes(details, "node_bytes", pages[PAGE_ELEMENT] + pages[PAGE_ONE_BIT]);
	details_add_bytes(details, "upper_bytes", pages[PAGE_UPPER]);
	details_add_bytes(details, "vector_bytes", pages[PAGE_VECTOR]);
	details_add_bytes(details, "duplicate_bytes", pages[PAGE_DUPLICATE]);
	details_add_bytes(details, "other_bytes",
					  pages[PAGE_META] + pages[PAGE_PARAMS] + pages[PAGE_MAP_LEAF] +
						  pages[PAGE_MAP_INNER] + pages[PAGE_KEY] + pages[PAGE_KEY_ROOT] +
						  counts->empty_pages);
	add_termination_ratios(details, &stats->state->termination);
	details_add_number(details, "added",
					   counts->elements > 0 ? counts->added / counts->elements : 0);
	if (code_has_centroids(&stats->state->params.spec))
		details_add_number(details, "centroids",
						   code_count_centroids(graph_state(stats->state)->quantizer));
	details_add_number(details, "drift", stats->drift);
}

static void
advise(IndexStats *result, const Stats *stats)
{
	const CodeSpec *spec = &stats->state->params.spec;
	bool has_one_bit = graph_state(stats->state)->layout.one_bit_size > 0;
	MetaPage meta;

	metapage_read(stats->index, &meta);
	if (meta.untrained)
		stats_advise_reindex(result, "The index was created with too few rows to train its "
									 "quantizer, so the quantized vectors may be imprecise.");
	if (meta.nkeys > 0 && !stats->state->stores_vectorless &&
		(~meta.flags & (META_NO_NULL | META_NO_ZERO)))
		stats_advise_reindex(result, "The index has the format of an earlier release, so a search "
									 "does not fill its LIMIT with rows whose vector is null or "
									 "zero.");
	if (stats->counts.elements >= MIN_ADVISED_ELEMENTS &&
		stats->drift > (has_one_bit ? REINDEX_DRIFT_ONE_BIT : REINDEX_DRIFT))
		stats_advise_reindex(result, "The data has changed considerably since the index was built, "
									 "so the quantized vectors are imprecise.");
	if (stats->counts.free > REINDEX_FREE * slots_used(&stats->counts))
		stats_advise_reindex(result, REINDEX_FREE_REASON);
	/* beside pgvector, an inverted index does not support sparsevec */
	if (spec->type == ELEMENT_SPARSEVEC && !this_library->follows_pgvector &&
		stats->state->params.nkeys == 0 &&
		(spec->metric == METRIC_IP || spec->metric == METRIC_COSINE))
		result->advice =
			psprintf("Replace this index with an %s index, which is exact and usually faster. If "
					 "the column already has one, just drop this index.%s%s",
					 this_library->methods[KIND_INVERTED],
					 result->advice != NULL ? " If you keep this index: " : "",
					 result->advice != NULL ? result->advice : "");
}

void
graph_count(Relation index, bool exact, IndexStats *result)
{
	Stats stats = {.index = index, .state = state_get(index), .random = seed_generator(0)};

	stats.nblocks = RelationGetNumberOfBlocks(index);
	reader_init(&stats.reader, index, stats.state);
	stats.reader.strategy = GetAccessStrategy(BAS_BULKREAD);
	stats.page = palloc(BLCKSZ);
	drift_init(&stats.sample, stats.state);
	count_pages(&stats, exact);
	centroids_load(&stats.reader);
	stats.drift = drift_finish(&stats.sample, stats.state);
	FreeAccessStrategy(stats.reader.strategy);

	result->sampled = stats.sampled;
	result->rows = stats.counts.rows;
	for (PageKind kind = 0; kind < PAGE_KINDS; kind++)
		if (page_belongs_in_memory(&graph_state(stats.state)->layout, kind))
			result->memory_pages += stats.counts.pages[kind];
	add_details(&result->details, &stats);
	advise(result, &stats);
}
