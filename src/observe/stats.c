/*
 * stats.c: hnsw_stats() returns what an index consists of.
 *
 * It counts what is on the pages: on all of them, or on a random sample of SAMPLE_BLOCKS pages,
 * whose numbers are scaled up. What comes from the meta page is exact in both cases.
 *
 * Two numbers tell how an index has changed since it was built:
 *
 * - `added` is the fraction of elements that were inserted later. A build leaves slots of the first
 *   generation on its own blocks, whose number the meta page keeps. All others came by INSERT.
 * - `drift` is the distance of the elements' mean from the centroid that the codes were trained
 *   with, divided by the elements' mean distance from that centroid. The error of a code grows with
 *   the vector's distance from the centroid: with a drift of d it is 1 / sqrt(1 - d^2) times as
 *   large as after a REINDEX.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include <math.h>

#include "catalog/pg_type.h"
#include "quantize/quantizer.h"
#include "quantize/metric.h"
#include "column/element.h"
#include "cacheline.h"
#include "miscadmin.h"
#include "observe/observe.h"
#include "seed.h"
#include "storage/bufmgr.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/sampling.h"

/* The generation of a slot that has been used once. */
#define FIRST_GENERATION 1
/* Blocks that are read unless all are wanted. */
#define SAMPLE_BLOCKS 1000
/*
 * Drift above which a REINDEX is advised. At sqrt(3) / 2, codes have lost the accuracy of one bit.
 */
#define REINDEX_DRIFT 0.866
/* Fraction of free slots above which a REINDEX is advised, to reclaim their space. */
#define REINDEX_FREE 0.5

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

/* Sums over a random sample of elements, from which the drift is computed. */
typedef struct Drift
{
	float *centroid;    /* NULL: the codes have none */
	double *difference; /* from the centroid, in each dimension */
	double distance;    /* from the centroid */
	float *vector;
	void *scratch;
} Drift;

typedef struct Stats
{
	Relation index;
	IndexState *state;
	PageReader reader;
	BlockNumber nblocks;
	bool sampled; /* the counts are estimates, from SAMPLE_BLOCKS blocks */
	PageCounts counts;
	Drift drift;
	double drift_fraction; /* fraction of the pages read whose elements are added to `drift` */
	char *page;            /* copy of the page that is being counted */
	pg_prng_state random;
} Stats;

static void
drift_init(Drift *drift, const IndexState *state)
{
	const CodeSpec *spec = &state->shape.spec;

	if (!code_metric(spec->metric)->has_centroid)
		return;
	drift->centroid = palloc(spec->dims * sizeof(float));
	code_params_centroid(spec, state->params, drift->centroid);
	drift->difference = palloc0(spec->dims * sizeof(double));
	drift->vector = cacheline_alloc(spec->dims * sizeof(float));
	drift->scratch = cacheline_alloc(quantizer_scratch_size(state->quantizer));
}

static void
drift_add(Stats *stats, const void *code)
{
	Drift *drift = &stats->drift;
	double square = 0;

	quantizer_decode(stats->state->quantizer, code, drift->vector, drift->scratch);
	for (int d = 0; d < stats->state->shape.spec.dims; d++)
	{
		double difference = drift->vector[d] - drift->centroid[d];

		drift->difference[d] += difference;
		square += difference * difference;
	}
	drift->distance += sqrt(square);
}

/* Returns the drift (see above); NAN if the codes have no centroid or there are no elements. */
static double
drift_result(const Stats *stats)
{
	const Drift *drift = &stats->drift;
	double square = 0;

	if (drift->centroid == NULL || stats->counts.elements == 0)
		return NAN;
	for (int d = 0; d < stats->state->shape.spec.dims; d++)
		square += drift->difference[d] * drift->difference[d];
	return drift->distance > 0 ? sqrt(square) / drift->distance : 0;
}

static void
count_nodes(Stats *stats, BlockNumber block, Page page)
{
	const PageLayout *layout = &stats->state->layout;
	PageCounts *counts = &stats->counts;
	uint32 used = page_used(&stats->reader, block, page);
	bool add_drift =
		stats->drift.centroid != NULL && pg_prng_double(&stats->random) < stats->drift_fraction;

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
		counts->rows += slot->state == SLOT_LIVE;
		counts->added += block >= stats->state->built_blocks || slot->generation > FIRST_GENERATION;
		if (add_drift)
			drift_add(stats, slot_code(layout, slot));
	}
}

static void
count_duplicates(Stats *stats, BlockNumber block, Page page)
{
	uint32 used = page_used(&stats->reader, block, page);

	for (uint32 i = 0; i < used; i++)
	{
		DuplicateSlot *slot = (DuplicateSlot *) page_slot(&stats->state->layout, page, i);

		stats->counts.lists += slot->state == SLOT_LIVE;
		if (slot->state == SLOT_LIVE)
			stats->counts.rows += Min(slot->count, stats->state->layout.duplicates_per_slot);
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
		if (kind == PAGE_UPPER ||
			(kind == PAGE_ELEMENT && page_is_current(stats->state, page_tail(page))))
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

	stats->drift_fraction = 1;
	if (exact || others <= SAMPLE_BLOCKS)
	{
		stats->drift_fraction = (double) SAMPLE_BLOCKS / Max(others, 1);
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

static void
add_count(ResultRow *row, double count)
{
	row_add(row, Int64GetDatum((int64) rint(count)));
}

static void
add_bytes(ResultRow *row, double pages)
{
	row_add(row, Int64GetDatum((int64) rint(pages) * BLCKSZ));
}

static void
add_shape(ResultRow *row, const IndexTarget *target, const IndexState *state)
{
	static const char *const sources[] = {"index", "half", "table"};
	int bits = state->shape.spec.bits; /* negative: dimensions per bit */

	row_add(row, Int32GetDatum(HNSWC_VERSION));
	row_add(row, CStringGetTextDatum(target->type->type_name));
	row_add(row, Int32GetDatum(state->shape.spec.dims));
	row_add(row, Int32GetDatum(state->shape.m));
	row_add(row, Int32GetDatum(state->shape.ef_construction));
	row_add(row, Float4GetDatum(bits < 0 ? -1.0f / (float) bits : (float) bits));
	row_add(row, CStringGetTextDatum(sources[state->shape.rerank]));
}

/* Adds arrays with the number of nodes and of their mean links, from layer 0 up. */
static void
add_layers(ResultRow *row, const PageCounts *counts)
{
	Datum nodes[GRAPH_MAX_LAYER + 1];
	Datum links[GRAPH_MAX_LAYER + 1];
	int top = GRAPH_MAX_LAYER;

	while (top >= 0 && counts->layers[top].nodes == 0)
		top--;
	for (int i = 0; i <= top; i++)
	{
		double n = counts->layers[i].nodes;

		nodes[i] = Int64GetDatum((int64) rint(n));
		links[i] = Float8GetDatum(n > 0 ? counts->layers[i].links / n : 0);
	}
	row_add(row, PointerGetDatum(construct_array(nodes, top + 1, INT8OID, sizeof(int64),
												 FLOAT8PASSBYVAL, TYPALIGN_DOUBLE)));
	row_add(row, PointerGetDatum(construct_array(links, top + 1, FLOAT8OID, sizeof(float8),
												 FLOAT8PASSBYVAL, TYPALIGN_DOUBLE)));
}

static void
add_reach(ResultRow *row, const GraphReach *reach)
{
	Datum octaves[GRAPH_REACH_OCTAVES];

	if (!(reach->octaves[0] > 0))
	{
		row_add_null(row);
		return;
	}
	for (int i = 0; i < GRAPH_REACH_OCTAVES; i++)
		octaves[i] = Float8GetDatum(exp2(reach->octaves[i]));
	row_add(row,
			PointerGetDatum(construct_array(octaves, GRAPH_REACH_OCTAVES, FLOAT8OID, sizeof(float8),
											FLOAT8PASSBYVAL, TYPALIGN_DOUBLE)));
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

static void
add_age(ResultRow *row, Relation index, const Stats *stats)
{
	const PageCounts *counts = &stats->counts;
	double added = counts->elements > 0 ? counts->added / counts->elements : 0;
	double drift = drift_result(stats);

	row_add(row, Int64GetDatum((int64) stats->state->tuples));
	row_add(row, Float8GetDatum(added));
	if (isnan(drift))
		row_add_null(row);
	else
		row_add(row, Float8GetDatum(drift));
	row_add(row, BoolGetDatum(drift > REINDEX_DRIFT ||
							  counts->free > REINDEX_FREE * slots_used(counts)));
}

static Datum
make_row(ResultRow *row, const IndexTarget *target, const Stats *stats)
{
	const PageCounts *counts = &stats->counts;
	const double *pages = counts->pages;
	ScanSettings settings = settings_of(target->index);

	add_shape(row, target, stats->state);
	row_add(row, BoolGetDatum(stats->sampled));
	add_count(row, counts->rows);
	add_count(row, counts->elements);
	add_count(row, counts->dead);
	add_count(row, counts->free);
	add_layers(row, counts);
	add_bytes(row, stats->nblocks);
	add_bytes(row, pages[PAGE_ELEMENT]);
	add_bytes(row, pages[PAGE_UPPER]);
	add_bytes(row, pages[PAGE_VECTOR]);
	add_bytes(row, pages[PAGE_DUPLICATE]);
	add_bytes(row, pages[PAGE_META] + pages[PAGE_PARAMS] + pages[PAGE_MAP_LEAF] +
					   pages[PAGE_MAP_INNER] + pages[PAGE_KEY] + pages[PAGE_KEY_ROOT] +
					   counts->empty_pages);
	row_add(row, BoolGetDatum(!(stats->state->flags & META_NO_NULL)));
	row_add(row, BoolGetDatum(!(stats->state->flags & META_NO_ZERO)));
	row_add(row,
			Int32GetDatum(stats->state->shape.nlists > 0 ? settings.probes : settings.ef_search));
	add_reach(row, &stats->state->reach);
	add_age(row, target->index, stats);
	return row_finish(row);
}

PG_FUNCTION_INFO_V1(hnsw_stats);

/*
 * Returns the result for an index that has the format of another release: only the format's
 * version, the size, and that a REINDEX is needed.
 */
static Datum
outdated_row(ResultRow *row, Relation index)
{
	while (row->n < row->desc->natts)
	{
		const char *name = NameStr(TupleDescAttr(row->desc, row->n)->attname);

		if (strcmp(name, "format_version") == 0)
			row_add(row, Int32GetDatum((int32) version_of(index)));
		else if (strcmp(name, "bytes") == 0)
			add_bytes(row, RelationGetNumberOfBlocks(index));
		else if (strcmp(name, "reindex") == 0)
			row_add(row, BoolGetDatum(true));
		else
			row_add_null(row);
	}
	return row_finish(row);
}

Datum
hnsw_stats(PG_FUNCTION_ARGS)
{
	IndexTarget target;
	Stats stats = {.random = seed_generator(0)};
	ResultRow row;
	Datum result;

	row_begin(&row, fcinfo);
	target_open(&target, PG_GETARG_OID(0), true);
	if (version_of(target.index) != HNSWC_VERSION)
	{
		result = outdated_row(&row, target.index);
		target_close(&target);
		return result;
	}
	stats.index = target.index;
	stats.state = state_get(target.index);
	stats.nblocks = RelationGetNumberOfBlocks(target.index);
	reader_init(&stats.reader, target.index, stats.state);
	stats.reader.strategy = GetAccessStrategy(BAS_BULKREAD);
	stats.page = palloc(BLCKSZ);
	drift_init(&stats.drift, stats.state);
	count_pages(&stats, PG_GETARG_BOOL(1));
	result = make_row(&row, &target, &stats);
	FreeAccessStrategy(stats.reader.strategy);
	target_close(&target);
	return result;
}
