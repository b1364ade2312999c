/*
 * early_termination.c: measures how far beyond the nearest nodes a search has to look.
 *
 * A candidate list of fixed size treats all queries alike. If the nearest nodes stand out from the
 * rest, the search could end much earlier; if all distances are similar, it ends too early. So a
 * search is bounded by distance: it ends when the nearest candidate left is farther than `ratio`
 * times the rank-th nearest found (Al-Jazzazi, Diwan, Gou, Musco, Musco and Suel, "Distance
 * Adaptive Beam Search for Provably Accurate Graph-Based Nearest Neighbor Search", 2025).
 *
 * The same early-termination ratio means little work in one data set and a search of everything in
 * another. Therefore it is measured: it is the value with which searches for random elements expand
 * ef nodes on average. Distances grow roughly as a power of the rank. So the logarithm of the ratio
 * is stored for a few values of ef / rank, and interpolated.
 */
#include "postgres.h"

#include <math.h>

#include "distance/distance.h"
#include "hnsw/graph/graph.h"
#include "miscadmin.h"

/*
 * Number of sample searches: one per ELEMENTS_PER_SAMPLE elements, within limits. The error of the
 * calibration is about 10 % with 64 searches and 3 % with 512. A search takes about as long as ten
 * inserts.
 */
#define ELEMENTS_PER_SAMPLE 400
#define MIN_SAMPLES 64
#define MAX_SAMPLES 512
/* Maximum number of attempts to take a sample, as a multiple of the samples wanted. */
#define TRIES 2
#define TERMINATION_RANK 10
#define WIDEST_EF (TERMINATION_RANK << TERMINATION_OCTAVES)
/* Maximum number of nearest neighbors whose distances are recorded for each sampled element. */
#define SAMPLE_SIZE (GRAPH_MAX_EF_FACTOR * WIDEST_EF)
/*
 * Maximum increase of log2 of the ratio when ef doubles. Distances that grow faster are caused by
 * duplicates.
 */
#define STEEPEST 2.0f
#define BISECTIONS 24
/*
 * Maximum relative difference between the norms of vectors that count as equally long. With inner
 * products, early termination requires equally long vectors. The norms may come from quantized
 * codes, so they are inexact.
 */
#define NORM_SPREAD 0.05f

/* The distances from a random element to its nearest neighbors. */
typedef struct TerminationSample
{
	float norm; /* norm of the element's vector; 0 unless the metric (inner product) needs it */
	int n;
	float dist[SAMPLE_SIZE]; /* from the sampled element to its n neighbors, ascending */
} TerminationSample;

/* State of graph_termination_measure(). */
typedef struct TerminationMeasurement
{
	GraphStore *store;
	int dims;
	GraphSearch *search;
	GraphProbe *probe;
	TerminationSample *samples;
	int nsamples;
} TerminationMeasurement;

/* Adds a sample, unless no element is found, or the search finds too few nodes. */
static void
take_sample(TerminationMeasurement *measure)
{
	GraphSearch *search = measure->search;
	SearchOptions options = {.wanted = WIDEST_EF};
	TerminationSample *sample = &measure->samples[measure->nsamples];
	NodeId node = measure->store->random(measure->store);

	if (node == NODE_NONE || !graph_probe_node(measure->probe, node, 0))
		return;
	sample->norm = 0;
	if (measure->store->metric->is_product)
		sample->norm = (float) distance_length(measure->probe->vector, measure->dims);
	(void) graph_search(search, &measure->probe->query, 0, SAMPLE_SIZE + 1, &options);
	sample->n = 0;
	for (int i = 0; i < search->ncandidates && sample->n < SAMPLE_SIZE; i++)
		if (search->candidates[i].node != node && !(search->candidates[i].flags & CANDIDATE_DEAD))
			sample->dist[sample->n++] = search->candidates[i].dist;
	/* a search that finds fewer neighbors has exhausted a small graph: drop the sample */
	if (sample->n >= WIDEST_EF)
		measure->nsamples++;
}

/*
 * Converts the samples' negative inner products to distances that are 0 for vectors of the same
 * direction, by adding the product of both norms. Only then is a ratio of two distances meaningful.
 * Returns the vectors' common norm; 0 if their norms differ, or are too large or too small to
 * estimate distances in float32.
 */
static float
shift_samples(TerminationMeasurement *measure)
{
	float min = INFINITY;
	float max = 0;
	float norm;

	for (int s = 0; s < measure->nsamples; s++)
	{
		min = Min(min, measure->samples[s].norm);
		max = Max(max, measure->samples[s].norm);
	}
	norm = (min + max) / 2;
	if (!(max - min <= NORM_SPREAD * norm && code_can_estimate((double) norm * norm)))
		return 0;
	for (int s = 0; s < measure->nsamples; s++)
		for (int i = 0; i < measure->samples[s].n; i++)
			measure->samples[s].dist[i] += norm * measure->samples[s].norm;
	return norm;
}

/*
 * Returns the number of nodes, at most `limit`, that a search for the sampled element would expand
 * if it stopped at `ratio` times the distance of its TERMINATION_RANK-th nearest neighbor.
 */
static int
expanded_within(const TerminationSample *sample, float ratio, int limit)
{
	float nearest = sample->dist[TERMINATION_RANK - 1];
	float farthest = Max(nearest, ratio * nearest);
	int n = TERMINATION_RANK;

	limit = Min(limit, sample->n);
	while (n < limit && sample->dist[n] <= farthest)
		n++;
	return n;
}

/*
 * Finds by bisection the ratio with which the sampled searches would expand ef nodes on average.
 * Returns its log2, between min and min + STEEPEST.
 */
static float
ratio_for(const TerminationMeasurement *measure, int ef, float min)
{
	float below = min;
	float above = min + STEEPEST;

	for (int i = 0; i < BISECTIONS; i++)
	{
		float middle = (below + above) / 2;
		int64 expanded = 0;

		for (int s = 0; s < measure->nsamples; s++)
			expanded +=
				expanded_within(&measure->samples[s], exp2f(middle), GRAPH_MAX_EF_FACTOR * ef);
		if (expanded < (int64) ef * measure->nsamples)
			below = middle;
		else
			above = middle;
	}
	return above;
}

void
graph_termination_measure(GraphStore *store, int dims, double elements,
						  TerminationStats *termination)
{
	int wanted = (int) Max(MIN_SAMPLES, Min(MAX_SAMPLES, elements / ELEMENTS_PER_SAMPLE));
	TerminationMeasurement measure = {.store = store, .dims = dims};
	float min = 0;

	measure.search = graph_search_create(store, false);
	measure.probe = graph_probe_create(store, dims);
	measure.samples = palloc(wanted * sizeof(TerminationSample));
	for (int i = 0; i < TRIES * wanted && measure.nsamples < wanted; i++)
	{
		CHECK_FOR_INTERRUPTS();
		take_sample(&measure);
	}
	memset(termination, 0, sizeof(*termination));
	if (measure.nsamples < wanted)
		return;
	if (store->metric->is_product)
	{
		termination->norm = shift_samples(&measure);
		if (termination->norm == 0)
			return;
	}
	for (int i = 0; i < TERMINATION_OCTAVES; i++)
		min = termination->octaves[i] = ratio_for(&measure, TERMINATION_RANK << (i + 1), min);
}
