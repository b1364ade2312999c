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
 * If there is no memory for more re-ranked rows, the next step is the last one. It passes
 * all rows to the scan's output, which can sort them in temporary files.
 *
 * Locks: none between two calls.
 */
#include "postgres.h"

#include <math.h>

#include "access/relscan.h"
#include "cacheline.h"
#include "ivf/ivf_gains.h"
#include "ivf/ivf_scan.h"
#include "ivf/ivf_search.h"
#include "scan/executor_internals.h"
#include "scan/strategy.h"
#include "scan/table_rows.h"

/*
 * The constants were chosen with `bench/run max-sim`, for a recall of 0.96 with short queries.
 *
 * Without settings, each vector of the query reads AUTO_FACTOR * nleaves^AUTO_EXPONENT leaves.
 */
#define AUTO_FACTOR 8.0
#define AUTO_EXPONENT 0.4
/*
 * Minimum gain of an entry, relative to the gain of the nearest centroid. Ignoring other entries
 * saves 25 % of the time, and costs at most 0.001 of the recall.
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

/* Maximum number of leaves whose entries are in memory at once, and their part of the memory. */
#define LEAVES_AT_ONCE 32
#define LEAVES_MEMORY 0.125
/* Number of rows whose pages of the table are requested ahead. */
#define PREFETCH_ROWS 16

typedef struct MaxSimSource
{
	CandidateSource source; /* first: CandidateSource is cast to MaxSimSource */
	IvfStore store;
	IvfSearch *search;
	VisitedSet read; /* ids of the leaves that the present search has read */
	int at_once;     /* number of leaves whose entries are in memory at once */

	/* The query. If it is null, it has one vector of zeros. */
	int nvectors;
	float *vectors; /* transformed */
	float *weights; /* their lengths, relative to the greatest */

	GainTable *rows;
	double nleaves; /* number of leaves that the present step reads for each vector */
	double wanted;  /* number of results for which it searches */
	double npassed; /* re-ranked rows that have become results */
	bool complete;  /* all rows that the scan may find have been re-ranked */
} MaxSimSource;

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
			gains_add(ivf->rows, &targets[i].tid,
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
	for (int i = 0; i < n; i += ivf->at_once)
	{
		ivf_level_begin_within(&search->leaves, 0, limits.threshold);
		ivf_level_scan(search, &search->leaves, search->lists + i, Min(n - i, ivf->at_once));
		add_gains(ivf, limits.missing, weight);
	}
}

/*
 * Searches for one vector of the query. Returns true if it has found all entries of the index. If
 * lists are replaced meanwhile, it descends again, and keeps its limits.
 */
static bool
search_vector(MaxSimSource *ivf, VectorScan *so, int number)
{
	IvfSearch *search = ivf->search;
	GainLimits limits = {0};
	bool has_all = true;

	CHECK_FOR_INTERRUPTS();
	gains_begin_search(ivf->rows, number == 0);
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
	so->counters.entries += search->nestimates;
	so->counters.extent = (int) ivf->read.count;
	return has_all;
}

/* Makes a row a result, if it is visible and passes the filter. */
static void
rerank_row(MaxSimSource *ivf, VectorScan *so, const Candidate *row)
{
	ItemPointerData tid = gains_tid(ivf->rows, row);

	if (!so->query.given)
		(void) results_add(&so->results, NODE_NONE, 0, &tid, NODE_NONE);
	else if (rows_rerank_row(so, &tid))
		so->counters.reranked++;
	else
	{
		/* the target counts only rows that pass, because gains are no order of distances */
		so->results.nrejected = 0;
		return;
	}
	ivf->npassed++;
}

/*
 * Re-ranks the rows with the greatest gains, until `goal` rows have passed since the scan started,
 * or memory is full. Returns false if no row is left.
 */
static bool
rerank_best(MaxSimSource *ivf, VectorScan *so, double goal)
{
	uint32 most = gains_reranks_left(ivf->rows);
	Candidate *candidates;
	uint32 n;
	uint32 done = 0;

	/* one row more than can be re-ranked shows that rows are left */
	while (gains_load_spilled(ivf->rows, most + 1))
		;
	candidates = gains_candidates(ivf->rows, &n);
	most = Min(most, n);
	while (done < most && ivf->npassed < goal)
	{
		/* if rows fail the filter, each batch is at least as large as all before it */
		uint32 end = (uint32) Min(done + Max(ceil(goal - ivf->npassed), done), most);

		candidates_select(candidates + done, n - done, end - done);
		candidates_sort(candidates + done, end - done);
		for (uint32 ahead = done; done < end && ivf->npassed < goal; done++)
		{
			for (; ahead < Min(done + PREFETCH_ROWS, end); ahead++)
			{
				ItemPointerData tid = gains_tid(ivf->rows, &candidates[ahead]);

				internals_prefetch_row(so, &tid);
			}
			gains_mark_reranked(ivf->rows, &candidates[done]);
			rerank_row(ivf, so, &candidates[done]);
		}
	}
	pfree(candidates);
	return done < n;
}

/* Ends the scan: adds all rows of this number of leaves to its output, unless it has had them. */
static void
output_remaining(MaxSimSource *ivf, VectorScan *so, double nleaves)
{
	if (!scan_output_results(so))
		return;
	ivf->nleaves = nleaves;
	for (int i = 0; i < ivf->nvectors; i++)
		if (search_vector(ivf, so, i))
			break;
	do
	{
		uint32 n;
		Candidate *candidates = gains_candidates(ivf->rows, &n);

		for (uint32 i = 0; i < n; i++)
		{
			rerank_row(ivf, so, &candidates[i]);
			(void) scan_output_results(so);
		}
		pfree(candidates);
	} while (gains_load_spilled(ivf->rows, 0));
}

double
ivf_max_sim_default_leaves(double nleaves)
{
	return AUTO_FACTOR * pow(Max(nleaves, 1), AUTO_EXPONENT);
}

/* Returns the number of leaves for each vector, to find `wanted` rows if this fraction passes. */
static double
leaves_for(const MaxSimSource *ivf, const VectorScan *so, double wanted, double selectivity)
{
	double nleaves = ivf->search->meta.nleaves;

	return ceil(ivf_first_leaves(&so->settings, nleaves, ivf_max_sim_default_leaves(nleaves)) *
				pow(Max(wanted / EXPECTED_LIMIT, 1) / selectivity, LEAVES_EXPONENT));
}

/*
 * Returns the number of passing rows that are re-ranked to find the best `wanted` of them.
 *
 * Estimates can miss a row even if all leaves are read. So the requested number of leaves counts
 * also if the index has fewer. At least as many rows are re-ranked, so that users can ask for all.
 */
static double
reranked_for(const MaxSimSource *ivf, const VectorScan *so, double wanted)
{
	double requested = Max(so->settings.beam_width, ivf_own_settings(&so->settings)->min_leaves);
	double nleaves = Max(leaves_for(ivf, so, EXPECTED_LIMIT, 1), requested);

	return Max(Max(RERANK_FACTOR * sqrt(nleaves), requested) *
				   pow(Max(wanted / EXPECTED_LIMIT, 1), RERANK_EXPONENT),
			   MIN_RERANKED * wanted);
}

static bool
max_sim_advance(CandidateSource *source, VectorScan *so)
{
	MaxSimSource *ivf = (MaxSimSource *) source;
	double most = ivf_max_leaves(&so->settings, ivf->search->meta.nleaves, ivf->nleaves);
	double least = ivf->nleaves;
	bool has_all = true;

	if (ivf->complete)
		return false;
	if (source->started && gains_reranks_left(ivf->rows) == 0)
	{
		output_remaining(ivf, so, most);
		return false;
	}
	if (!source->started)
		ivf->wanted = ceil(scan_next_step(so, 0, true));
	else if (ivf->npassed < MIN_RERANKED * ivf->wanted)
		least *= LEAVES_GROWTH;
	else
		ivf->wanted *= 2;
	ivf->nleaves =
		Min(Max(leaves_for(ivf, so, ivf->wanted, scan_first_selectivity(so)), Max(least, 1)), most);
	if (ivf->rows == NULL)
		ivf->rows = gains_create(so->scan_cxt, scan_memory(so),
								 Min(so->nrows, ivf->nleaves * IVF_LIST_ROWS));
	for (int i = 0; i < ivf->nvectors; i++)
		has_all &= search_vector(ivf, so, i);
	ivf->complete = !rerank_best(ivf, so, reranked_for(ivf, so, ivf->wanted)) &&
					(has_all || ivf->nleaves >= most);

	if (ivf->complete)
		source->target = PG_UINT64_MAX;
	else if (gains_reranks_left(ivf->rows) == 0)
		source->target = 0; /* the step may have re-ranked too few rows */
	else
		source->target = (uint64) Min(ivf->wanted, ivf->npassed / MIN_RERANKED);
	so->counters.rounds++;
	return true;
}

static double
max_sim_first_cost(const VectorScan *so, double wanted, double selectivity)
{
	const MaxSimSource *ivf = (const MaxSimSource *) so->search;
	double nleaves = Min(leaves_for(ivf, so, wanted, selectivity), ivf->search->meta.nleaves);

	return ivf->nvectors * nleaves * (COST_OF_LEAF + IVF_LIST_ROWS * COST_OF_GAIN) +
		   reranked_for(ivf, so, wanted) *
			   (ivf->source.distance_cost + COST_OF_FETCHED_ROW / selectivity);
}

/* Transforms the vectors of the scan's query. */
static void
read_query(MaxSimSource *ivf, const VectorScan *so)
{
	const IvfIndex *index = ivf->store.ivf;
	VectorArray query = vector_array_open(PG_DETOAST_DATUM(so->desc->orderByData[0].sk_argument),
										  so->type->id, "query", index->params->spec.dims);
	double *units = palloc(query.count * sizeof(double));
	double greatest = 0;

	ivf->nvectors = query.count;
	ivf->vectors = palloc_extended(query.count * index->dims * sizeof(float), MCXT_ALLOC_HUGE);
	ivf->weights = palloc(query.count * sizeof(float));
	for (int i = 0; i < query.count; i++)
	{
		CHECK_FOR_INTERRUPTS();
		vector_array_get(&query, i, so->query.vector);
		units[i] = ivf_transform_query(index, so->query.vector, ivf->vectors + i * index->dims);
		greatest = Max(greatest, units[i]);
	}
	for (int i = 0; i < query.count; i++)
		ivf->weights[i] = (float) (units[i] / greatest);
}

void
ivf_max_sim_start(VectorScan *so)
{
	MaxSimSource *ivf = (MaxSimSource *) so->search;
	double fitting = scan_memory(so) * LEAVES_MEMORY / (2 * IVF_LIST_ROWS * sizeof(IvfHit));
	double per_row;

	ivf_store_init(&ivf->store, so->desc->indexRelation, so->state);
	ivf_read_meta(&ivf->store, &ivf->search->meta);
	if (so->query.given)
		read_query(ivf, so);
	else
	{
		ivf->nvectors = 1;
		ivf->vectors = palloc0(ivf->store.ivf->dims * sizeof(float));
		ivf->weights = palloc0(sizeof(float));
	}
	ivf->at_once = (int) Min(ceil(fitting), LEAVES_AT_ONCE);
	ivf->rows = NULL;
	ivf->nleaves = ivf->npassed = 0;
	ivf->complete = false;
	per_row = (double) ivf->search->meta.nleaves * IVF_LIST_ROWS / so->nrows;
	ivf->source.distance_cost =
		COST_OF_FETCHED_ROW + per_row * ivf->nvectors * ivf->store.ivf->dims * COST_OF_PRODUCT;
}

CandidateSource *
ivf_max_sim_create(VectorScan *so)
{
	MaxSimSource *ivf = palloc0(sizeof(MaxSimSource));

	ivf->source = (CandidateSource){
		.advance = max_sim_advance,
		.first_cost = max_sim_first_cost,
		.entry_cost = COST_OF_GAIN,
	};
	ivf_store_init(&ivf->store, so->desc->indexRelation, so->state);
	ivf->search = ivf_search_create(&ivf->store);
	visited_init(&ivf->read);
	return &ivf->source;
}
