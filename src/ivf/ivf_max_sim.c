/*
 * ivf_max_sim.c: the source of a scan of an index on arrays of vectors, in the order of max_sim().
 *
 * The leaves have an entry for each vector of a row. A step scans the nearest leaves for each
 * vector of the query, and keeps the best estimate of each row. If a row has no entry there, the
 * distance of the farthest of these leaves is assumed (XTR: Lee et al., arXiv 2304.01982; WARP:
 * Scheerer et al., arXiv 2501.17788). So a row's gain is the sum of the amounts by which its
 * entries are nearer than that. The rows with the greatest gains are re-ranked from the table.
 *
 * Gains give no bounds. So a step re-ranks many more rows than the scan may return before the next
 * step. That one searches again from the root, and re-ranks further rows. The last step reads all
 * leaves, and re-ranks all rows that are left.
 *
 * Locks: none between two calls.
 */
#include "postgres.h"

#include <math.h>

#include "access/relscan.h"
#include "cacheline.h"
#include "catalog/index.h"
#include "ivf/ivf_scan.h"
#include "ivf/ivf_search.h"
#include "scan/executor_internals.h"
#include "scan/strategy.h"
#include "scan/table_rows.h"

/*
 * The constants were chosen with `bench/run max-sim gcide`, for a recall of 0.96.
 *
 * Without settings, each vector of the query reads AUTO_FACTOR times the cube root of the number of
 * leaves, but at least MIN_AUTO_LEAVES.
 */
#define AUTO_FACTOR 1.45
#define MIN_AUTO_LEAVES 20
/*
 * Minimum gain of an entry, relative to the gain of the nearest centroid. Ignoring other entries
 * saves a quarter of the time, and costs 0.006 of the recall.
 */
#define LEAST_GAIN 0.3f
/* A search for ten rows re-ranks this number of rows, times the square root of its leaves. */
#define RERANK_FACTOR 16

/* A search for r times as many rows re-ranks r to the power of this times as many. */
#define RERANK_EXPONENT 0.7
/* Minimum number of re-ranked rows for each row that the scan may return. */
#define MIN_RERANKED 3

/* Factor by which the leaves grow if they had too few rows. */
#define LEAVES_GROWTH 4

/* Number of leaves whose entries are in memory at once. */
#define LEAVES_AT_ONCE 32
/* Number of rows whose pages of the table are requested ahead. */
#define PREFETCH_ROWS 16

/* A row of which a search has found an entry. */
typedef struct FoundRow
{
	int64 key;     /* its TID, from itemptr_encode() */
	uint32 search; /* number of the last search that has found it */
	float best;    /* its gain in that search */
	float gain;    /* sum of its gains in the searches of that step */
	bool is_reranked;
	char status;
} FoundRow;

#define SH_PREFIX found
#define SH_ELEMENT_TYPE FoundRow
#define SH_KEY_TYPE int64
#define SH_KEY key
#define SH_HASH_KEY(table, key) ((uint32) ((key) *UINT64CONST(0x9E3779B97F4A7C15) >> 32))
#define SH_EQUAL(table, a, b) ((a) == (b))
#define SH_SCOPE static inline
#define SH_DECLARE
#define SH_DEFINE
#include "lib/simplehash.h"

typedef struct MaxSimSource
{
	CandidateSource source; /* first: CandidateSource is cast to MaxSimSource */
	IvfStore store;
	IvfSearch *search;
	VisitedSet read; /* ids of the leaves that the present search has read */

	/* The query. If it is null, it has one vector of zeros. */
	int nvectors;
	float *vectors; /* transformed */
	float *weights; /* their lengths, relative to the greatest */

	found_hash *rows;
	uint32 nsearches;    /* a step has a search for each vector */
	uint32 first_search; /* number of the first search of the present step */
	double nleaves;      /* number of leaves that each of its searches reads */
	double wanted;       /* number of results for which it searches */
	double npassed;      /* re-ranked rows that have become results */
	uint64 nrejected;    /* those that have failed the filter, which ScanResults.ntaken includes */
	bool complete;       /* all rows that the scan may find have been re-ranked */
} MaxSimSource;

/* Notes the gain of an entry. A search counts only the best entry of each row. */
static inline void
add_gain(MaxSimSource *ivf, ItemPointer tid, float gain)
{
	bool is_known;
	FoundRow *row = found_insert(ivf->rows, itemptr_encode(tid), &is_known);

	if (!is_known)
		row->is_reranked = false;
	if (!is_known || row->search < ivf->first_search)
		row->gain = row->best = gain;
	else if (row->search != ivf->nsearches)
		row->gain += row->best = gain;
	else if (gain > row->best)
	{
		row->gain += gain - row->best;
		row->best = gain;
	}
	row->search = ivf->nsearches;
}

/* Starts to fetch the targets of the hits. A segment has many, so they are requested at once. */
static void
fetch_targets(MaxSimSource *ivf, const IvfHit *hits, int n)
{
	for (int i = 0; i < n; i++)
	{
		const SegmentLayout *layout = &ivf->store.ivf->leaves.layouts[hits[i].size_class];

		if (i == 0 || hits[i].segment.block != hits[i - 1].segment.block)
			ivf_segment_fetch(&ivf->store, hits[i].segment.block, layout->targets,
							  layout->further - layout->targets, 0);
	}
}

/* Adds the gains of the hits in the leaves. `missing` is the distance of a row without a hit. */
static void
add_gains(MaxSimSource *ivf, float missing, float weight)
{
	const IvfLevelSearch *leaves = &ivf->search->leaves;
	const IvfHit *end = leaves->hits + leaves->nhits;
	RowTarget targets[IVF_MAX_SLOTS];
	int n;

	fetch_targets(ivf, leaves->hits, leaves->nhits);
	for (const IvfHit *hits = leaves->hits; hits < end; hits += n)
	{
		bool valid;

		n = ivf_read_targets(ivf->search, 0, hits, (int) (end - hits), targets, NULL, &valid);
		for (int i = 0; i < n && valid; i++)
		{
			ivf_check_tid(&ivf->store, hits->segment.block, &targets[i].tid);
			add_gain(ivf, &targets[i].tid,
					 weight * (missing - (hits[i].lower + hits[i].upper) / 2));
		}
	}
}

/* The distances by which a search judges entries. */
typedef struct GainLimits
{
	float missing;   /* assumed for a row without an entry */
	float threshold; /* farther entries are ignored */
} GainLimits;

/* Returns the limits for the leaves that a descent has found. */
static GainLimits
choose_limits(const IvfSearch *search)
{
	const IvfHit *centroids = search->inner.hits;
	float farthest;

	/* if all entries count, no row is missing, and any distance gives the same order */
	if (search->has_all || search->nlists == 0)
		return (GainLimits){0, INFINITY};
	farthest = centroids[search->nlists - 1].lower;
	return (GainLimits){farthest, farthest - LEAST_GAIN * (farthest - centroids[0].lower)};
}

/* Scans the leaves of the last descent that the search has not read. */
static void
scan_leaves(MaxSimSource *ivf, GainLimits limits, float weight)
{
	IvfSearch *search = ivf->search;
	int n = 0;

	for (int i = 0; i < search->nlists; i++)
		if (visited_add(&ivf->read, search->lists[i].id))
			search->lists[n++] = search->lists[i];
	for (int i = 0; i < n; i += LEAVES_AT_ONCE)
	{
		ivf_level_begin_within(&search->leaves, 0, limits.threshold);
		ivf_level_scan(search, &search->leaves, search->lists + i, Min(n - i, LEAVES_AT_ONCE));
		add_gains(ivf, limits.missing, weight);
	}
}

/*
 * Searches for one vector of the query. Returns true if it has found all entries of the index. If
 * lists are replaced meanwhile, it descends again, and keeps its limits.
 */
static bool
search_vector(MaxSimSource *ivf, HnswScan *so, int number)
{
	IvfSearch *search = ivf->search;
	GainLimits limits = {0};
	bool has_all = true;

	ivf->nsearches++;
	ivf_search_start(
		search, &(IvfQuery){ivf->vectors + number * ivf->store.ivf->dims, METRIC_IP, so->quals});
	visited_reset(&ivf->read, (uint32) Min(ivf->nleaves, search->meta.nleaves));
	do
	{
		search->changed = false;
		ivf_descend(search, 0, ivf->nleaves < search->meta.nleaves ? ivf->nleaves : INFINITY);
		has_all &= search->has_all;
		if (ivf->read.count == 0)
			limits = choose_limits(search);
		scan_leaves(ivf, limits, ivf->weights[number]);
	} while (search->changed);
	so->counters.nodes += search->nestimates;
	so->counters.ef = (int) ivf->read.count;
	return has_all;
}

/* Makes a row a result, if it is visible and passes the filter. */
static void
rerank_row(MaxSimSource *ivf, HnswScan *so, FoundRow *row)
{
	ItemPointerData tid;
	uint64 ntaken = so->results.ntaken;

	itemptr_decode(&tid, row->key);
	row->is_reranked = true;
	if (!so->query.given)
		(void) results_add(&so->results, NODE_NONE, 0, &tid, NODE_NONE);
	else if (rows_rerank_row(so, &tid))
		so->counters.reranked++;
	else
	{
		ivf->nrejected += so->results.ntaken - ntaken;
		return;
	}
	ivf->npassed++;
}

/*
 * Re-ranks the rows with the greatest gains, until `goal` rows have passed since the scan started.
 * Returns false if no row is left.
 */
static bool
rerank_best(MaxSimSource *ivf, HnswScan *so, double goal)
{
	FoundRow *rows = ivf->rows->data;
	Candidate *candidates =
		MemoryContextAllocHuge(so->scan_cxt, ivf->rows->members * sizeof(Candidate));
	found_iterator iterator;
	const FoundRow *row;
	uint32 n = 0;
	uint32 done = 0;

	found_start_iterate(ivf->rows, &iterator);
	while ((row = found_iterate(ivf->rows, &iterator)) != NULL)
		if (!row->is_reranked)
			candidates[n++] = (Candidate){.dist = isnan(row->gain) ? 0 : -row->gain,
										  .node = (NodeId) (row - rows)};
	while (done < n && ivf->npassed < goal)
	{
		/* if rows fail the filter, each batch is at least as large as all before it */
		uint32 end = (uint32) Min(done + Max(ceil(goal - ivf->npassed), done), n);

		candidates_select(candidates + done, n - done, end - done);
		candidates_sort(candidates + done, end - done);
		for (uint32 ahead = done; done < end && ivf->npassed < goal; done++)
		{
			for (; ahead < Min(done + PREFETCH_ROWS, end); ahead++)
			{
				ItemPointerData tid;

				itemptr_decode(&tid, rows[candidates[ahead].node].key);
				internals_prefetch_row(so, &tid);
			}
			rerank_row(ivf, so, &rows[candidates[done].node]);
		}
	}
	pfree(candidates);
	return done < n;
}

/* Returns the number of leaves for each vector, to find `wanted` rows if this fraction passes. */
static double
leaves_for(const MaxSimSource *ivf, const HnswScan *so, double wanted, double selectivity)
{
	double nleaves = ivf->search->meta.nleaves;
	double automatic = Max(AUTO_FACTOR * cbrt(nleaves), MIN_AUTO_LEAVES);

	return ceil(ivf_first_leaves(&so->settings, nleaves, automatic) *
				pow(Max(wanted / EXPECTED_LIMIT, 1) / selectivity, LEAVES_EXPONENT));
}

/* Returns the number of passing rows that are re-ranked to find the best `wanted` of them. */
static double
reranked_for(const MaxSimSource *ivf, const HnswScan *so, double wanted)
{
	return Max(RERANK_FACTOR * sqrt(leaves_for(ivf, so, EXPECTED_LIMIT, 1)) *
				   pow(Max(wanted / EXPECTED_LIMIT, 1), RERANK_EXPONENT),
			   MIN_RERANKED * wanted);
}

static bool
max_sim_advance(CandidateSource *source, HnswScan *so)
{
	MaxSimSource *ivf = (MaxSimSource *) source;
	double most = ivf_max_leaves(&so->settings, ivf->search->meta.nleaves, ivf->nleaves);
	double least = ivf->nleaves;
	bool has_all = true;

	if (ivf->complete)
		return false;
	if (!source->started)
		ivf->wanted = ceil(scan_next_step(so, 0, true));
	else if (ivf->npassed < MIN_RERANKED * ivf->wanted)
		least *= LEAVES_GROWTH;
	else
		ivf->wanted *= 2;
	ivf->nleaves =
		Min(Max(leaves_for(ivf, so, ivf->wanted, scan_first_selectivity(so)), Max(least, 1)), most);
	if (ivf->rows == NULL)
		ivf->rows =
			found_create(so->scan_cxt, (uint32) Min(so->nrows, ivf->nleaves * IVF_LIST_ROWS), NULL);
	ivf->first_search = ivf->nsearches + 1;
	for (int i = 0; i < ivf->nvectors; i++)
		has_all &= search_vector(ivf, so, i);
	ivf->complete = !rerank_best(ivf, so, reranked_for(ivf, so, ivf->wanted)) &&
					(has_all || ivf->nleaves >= most);

	source->target = ivf->complete
						 ? PG_UINT64_MAX
						 : ivf->nrejected + (uint64) Min(ivf->wanted, ivf->npassed / MIN_RERANKED);
	so->counters.rounds++;
	return true;
}

static double
max_sim_first_cost(const HnswScan *so, double wanted, double selectivity)
{
	const MaxSimSource *ivf = (const MaxSimSource *) so->search;
	double nleaves = Min(leaves_for(ivf, so, wanted, selectivity), ivf->search->meta.nleaves);

	return ivf->nvectors * nleaves * (COST_OF_LEAF + IVF_LIST_ROWS * COST_OF_GAIN) +
		   reranked_for(ivf, so, wanted) *
			   (ivf->source.distance_cost + COST_OF_FETCHED_ROW / selectivity);
}

/* Transforms the vectors of the scan's query. */
static void
read_query(MaxSimSource *ivf, const HnswScan *so)
{
	const IvfIndex *index = ivf->store.ivf;
	VectorArray query = vector_array_open(PG_DETOAST_DATUM(so->desc->orderByData[0].sk_argument),
										  so->type->id, "query", index->shape->spec.dims);
	double *units = palloc(query.count * sizeof(double));
	double greatest = 0;

	ivf->nvectors = query.count;
	ivf->vectors = palloc_extended(query.count * index->dims * sizeof(float), MCXT_ALLOC_HUGE);
	ivf->weights = palloc(query.count * sizeof(float));
	for (int i = 0; i < query.count; i++)
	{
		vector_array_get(&query, i, so->query.vector);
		units[i] = ivf_transform_query(index, so->query.vector, ivf->vectors + i * index->dims);
		greatest = Max(greatest, units[i]);
	}
	for (int i = 0; i < query.count; i++)
		ivf->weights[i] = (float) (units[i] / greatest);
}

void
ivf_max_sim_start(HnswScan *so)
{
	MaxSimSource *ivf = (MaxSimSource *) so->search;
	double per_row;

	ivf_store_init(&ivf->store, so->desc->indexRelation, so->state, false);
	ivf_read_meta(&ivf->store, &ivf->search->meta);
	if (so->query.given)
		read_query(ivf, so);
	else
	{
		ivf->nvectors = 1;
		ivf->vectors = palloc0(ivf->store.ivf->dims * sizeof(float));
		ivf->weights = palloc0(sizeof(float));
	}
	ivf->rows = NULL;
	ivf->nsearches = 0;
	ivf->nleaves = ivf->npassed = 0;
	ivf->nrejected = 0;
	ivf->complete = false;
	per_row = (double) ivf->search->meta.nleaves * IVF_LIST_ROWS / so->nrows;
	ivf->source.distance_cost =
		COST_OF_FETCHED_ROW + per_row * ivf->nvectors * ivf->store.ivf->dims * COST_OF_PRODUCT;
}

CandidateSource *
ivf_max_sim_create(HnswScan *so)
{
	MaxSimSource *ivf = palloc0(sizeof(MaxSimSource));

	ivf->source = (CandidateSource){
		.advance = max_sim_advance,
		.first_cost = max_sim_first_cost,
		.node_cost = COST_OF_GAIN,
	};
	ivf_store_init(&ivf->store, so->desc->indexRelation, so->state, false);
	ivf->search = ivf_search_create(&ivf->store);
	visited_init(&ivf->read);
	return &ivf->source;
}
