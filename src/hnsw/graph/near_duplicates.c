/*
 * near_duplicates.c: recognizes near-duplicate clusters, and thins them out in a detour. See
 * "Near-duplicate clusters" in the README.
 *
 * Distances between nodes are estimated from their codes. All ratios are those of squared
 * distances, and inner products are converted to cosine distances. The diameter of a group of nodes
 * is their distance from each other, divided by their distance from the query.
 */
#include "postgres.h"

#include <math.h>

#include "cacheline.h"
#include "hnsw/graph/graph.h"

/* Number of nodes, evenly spaced in the candidate list, that are compared after each search. */
#define SAMPLES 5
#define MIDDLE (SAMPLES / 2)
/*
 * Diameter below which candidates count as a cluster. In data without clusters it is 1 or more.
 * Clusters up to this value were seen to trap searches.
 */
#define MAX_DIAMETER 0.8
/*
 * From LOOSE_DIAMETER on, candidates may be the ordinary neighborhood of an unusual query. Then a
 * detour is made only if the first and the middle sample are equally far from the query, within the
 * fraction MAX_SPREAD. That saves 80 % of the detours in fashion-mnist-784, where none is needed.
 */
#define LOOSE_DIAMETER 0.3
#define MAX_SPREAD 0.075
/*
 * Below TIGHT_DIAMETER, codes may be too imprecise to order a cluster. A detour counts nodes as one
 * if they are within TIGHT_DIAMETER, or within DIAMETER_MARGIN times the measured diameter. With
 * MAX_DIAMETER as that threshold, 3 % of the detours failed.
 */
#define TIGHT_DIAMETER 0.5
#define DIAMETER_MARGIN 1.1
/*
 * If the query is a near-duplicate of the candidates, they are unordered if their estimates differ
 * by less than this fraction of the error bound. For vectors with a mean similarity of 0.99, a
 * value of 0.6 lost 0.04 of the recall, and a value of 1 doubled the time of inserts.
 */
#define INSIDE_ERRORS 0.8
/*
 * A search is not trapped if the query is much nearer to the cluster than a random node is; the
 * entry point serves as that node. Remoteness is the cluster's distance from the query, divided by
 * its distance from the entry point. For a detour, it has to exceed both MIN_REMOTENESS and
 * REMOTENESS_PER_DIAMETER times the diameter. A cluster in the middle of the data has 0.6 to 1.
 * Without the minimum, needless detours add 3 % to the visited nodes in debian-384.
 */
#define MIN_REMOTENESS 0.25
#define REMOTENESS_PER_DIAMETER 0.75

/* Working memory for estimating distances from the node `base`; see set_base_node(). */
struct ClusterDetector
{
	GraphStore *store;
	const CodeQuery *base;
	float base_length; /* norm of `base`, only to convert inner products to cosine distances */
	void *base_memory;
	void *other_memory;
	void *scratch;
};

/* Measurements of a candidate list, from SAMPLES nodes. The middle one is detector->base. */
typedef struct ClusterSample
{
	const void *codes[SAMPLES]; /* valid until the next call of GraphStore.codes */
	/* squared distances from the query to the nearest candidate and to two of the samples */
	double nearest;
	double first;
	double middle;
	double diameter;
	float spread; /* of the search's own distances, from the first sample to the last candidate */
	float favor;  /* code_favor() of the middle sample */
} ClusterSample;

ClusterDetector *
graph_detector_create(GraphStore *store)
{
	ClusterDetector *detector = palloc(sizeof(ClusterDetector));

	detector->store = store;
	detector->base_memory = cacheline_alloc(code_query_size(store->quantizer));
	if (store->metric->is_product)
		detector->other_memory = cacheline_alloc(code_query_size(store->quantizer));
	detector->scratch = cacheline_alloc(code_scratch_size(store->quantizer));
	return detector;
}

float
graph_code_length(ClusterDetector *detector, const void *code)
{
	const CodeQuery *own;

	if (!detector->store->metric->is_product)
		return 0;
	own = code_query_from_code(detector->store->quantizer, detector->other_memory, code,
							   detector->scratch);
	return sqrtf(-code_distance(own, code, NULL));
}

float
graph_usual_length(ClusterDetector *detector, int layer, const Candidate *candidates, int n,
				   float fallback)
{
	float found[3];

	for (int i = 0; i < lengthof(found); i++)
	{
		const void *code;

		detector->store->codes(detector->store, layer, &candidates[n * (i + 1) / 6].node, 1,
							   NODE_CODE, &code);
		found[i] = code != NULL ? graph_code_length(detector, code) : fallback;
	}
	return Max(Min(found[0], found[1]), Min(Max(found[0], found[1]), found[2]));
}

static void
set_base_node(ClusterDetector *detector, const void *code)
{
	detector->base = code_query_from_code(detector->store->quantizer, detector->base_memory, code,
										  detector->scratch);
	detector->base_length = graph_code_length(detector, code);
}

/*
 * Converts `dist`, the distance of detector->base from a vector of norm `length`, to a squared
 * distance, so that one set of thresholds serves all metrics.
 */
static double
to_squared_distance(const ClusterDetector *detector, double dist, float length)
{
	const MetricProperties *metric = detector->store->metric;

	if (metric->is_product)
		return 1 + dist / detector->base_length / length;
	return metric->is_squared ? dist : dist * dist;
}

/* Returns the squared distance of detector->base from a code; infinity if that is NULL. */
static double
distance_from_base(ClusterDetector *detector, const void *code)
{
	if (code == NULL)
		return INFINITY;
	return to_squared_distance(detector, code_distance(detector->base, code, NULL),
							   graph_code_length(detector, code));
}

/* Returns the squared distance between the node detector->base and the graph's entry point. */
static double
entry_distance_from_base(ClusterDetector *detector)
{
	GraphStore *store = detector->store;
	const void *code = NULL;
	int top;
	NodeId entry = store->entry(store, &top);

	if (entry != NODE_NONE)
		store->codes(store, top, &entry, 1, NODE_CODE, &code);
	return distance_from_base(detector, code);
}

/* Measures a search's candidate list. Returns false if it is too short, or a node is gone. */
static bool
take_sample(ClusterDetector *detector, const GraphSearch *search, ClusterSample *sample)
{
	const Candidate *candidates = search->candidates;
	int n = search->ncandidates;
	const Candidate *first = &candidates[n / (2 * SAMPLES)];
	float length = search->query.length;
	NodeId nodes[SAMPLES];
	const void **codes = sample->codes;
	/* the two least squared distances from the middle sample to the others */
	double least = INFINITY;
	double second = INFINITY;
	float favor;

	if (n < SAMPLES)
		return false;
	for (int i = 0; i < SAMPLES; i++)
		nodes[i] = candidates[(int64) n * (2 * i + 1) / (2 * SAMPLES)].node;
	detector->store->codes(detector->store, search->layer, nodes, SAMPLES, NODE_CODE, codes);
	if (codes[MIDDLE] == NULL)
		return false;
	set_base_node(detector, codes[MIDDLE]);
	for (int i = 0; i < SAMPLES; i++)
		if (i != MIDDLE)
		{
			double dist = distance_from_base(detector, codes[i]);

			second = Min(second, Max(least, dist));
			least = Min(least, dist);
		}
	/* add back what inner-product scans subtract for long vectors, as for the middle sample */
	favor = search->by_vectors ? 0 : code_favor(search->query.by_code, codes[MIDDLE]);
	sample->nearest = to_squared_distance(detector, candidates[0].dist + favor, length);
	sample->first = to_squared_distance(detector, first->dist + favor, length);
	sample->middle = to_squared_distance(detector, candidates[n / 2].dist + favor, length);
	sample->diameter = sample->middle > 0 ? second / sample->middle : INFINITY;
	sample->spread = candidates[n - 1].dist - first->dist;
	sample->favor = favor;
	return true;
}

/*
 * Returns true if the samples' estimates differ by less than the largest of their errors. Rows of
 * one cluster may have different centroids, and then their errors and code_favor() differ, too.
 */
static bool
is_within_errors(const ClusterSample *sample, const CodeQuery *query)
{
	float spread = sample->spread;

	if (sample->codes[0] != NULL)
		spread -= code_favor(query, sample->codes[0]) - sample->favor;
	for (int i = 0; i < SAMPLES; i++)
	{
		float error;

		if (sample->codes[i] == NULL)
			continue;
		(void) code_distance(query, sample->codes[i], &error);
		if (spread < error + code_favor(query, sample->codes[i]))
			return true;
	}
	return false;
}

/* Returns true if the candidates are a cluster whose codes are too imprecise to order it. */
static bool
is_unordered(const ClusterSample *sample, const CodeQuery *query)
{
	float error;

	if (sample->diameter < TIGHT_DIAMETER && is_within_errors(sample, query))
		return true;
	(void) code_distance(query, sample->codes[MIDDLE], &error);
	return sample->spread - sample->favor < INSIDE_ERRORS * error &&
		   code_closeness(query, sample->codes[MIDDLE]).is_near_duplicate;
}

/*
 * Returns true if the candidates are a cluster that may have kept the search from nearer nodes.
 * Invalidates sample->codes.
 */
static bool
is_trapped(ClusterDetector *detector, const ClusterSample *sample)
{
	bool is_equally_far = sample->middle - sample->first < MAX_SPREAD * sample->middle;
	double remoteness = Max(MIN_REMOTENESS, REMOTENESS_PER_DIAMETER * sample->diameter);

	return sample->diameter < (is_equally_far ? MAX_DIAMETER : LOOSE_DIAMETER) &&
		   sample->nearest > remoteness * entry_distance_from_base(detector);
}

ClusterEffects
graph_detect_cluster(ClusterDetector *detector, const GraphSearch *search)
{
	ClusterEffects effects = {0};
	ClusterSample sample;

	if (!take_sample(detector, search, &sample))
		return effects;
	effects.unordered = is_unordered(&sample, search->query.by_code);
	if (is_trapped(detector, &sample))
		effects.detour_diameter = (float) Max(TIGHT_DIAMETER, DIAMETER_MARGIN * sample.diameter);
	return effects;
}

void
graph_thin_clusters(ClusterDetector *detector, const GraphSearch *search, Candidate *found,
					int nfound)
{
	NodeId nodes[GRAPH_DETOUR_EF + GRAPH_MAX_LINKS];
	const void *codes[GRAPH_DETOUR_EF + GRAPH_MAX_LINKS];
	int first = 0; /* position of found[0] in `nodes` and `codes` */

	Assert(search->ncandidates <= GRAPH_DETOUR_EF && nfound <= GRAPH_MAX_LINKS);
	for (; first < search->ncandidates && !isinf(search->candidates[first].dist); first++)
		nodes[first] = search->candidates[first].node;
	candidates_sort(found, nfound);
	for (int i = 0; i < nfound; i++)
		nodes[first + i] = found[i].node;
	detector->store->codes(detector->store, search->layer, nodes, first + nfound, NODE_CODE, codes);
	for (int i = 0; i < nfound; i++)
	{
		const void **code = &codes[first + i];

		/* count dead nodes towards ef, so that the candidate list fits into the arrays above */
		found[i].flags &= ~CANDIDATE_DEAD;
		if (*code == NULL)
			continue;
		set_base_node(detector, *code);
		for (int j = 0; j < first + i && *code != NULL; j++)
		{
			float dist =
				Min(found[i].dist, j < first ? search->candidates[j].dist : found[j - first].dist) +
				code_favor(search->query.by_code, *code);

			if (distance_from_base(detector, codes[j]) <
				search->options.detour_diameter *
					to_squared_distance(detector, dist, search->query.length))
			{
				found[i].dist = INFINITY;
				*code = NULL;
			}
		}
	}
}
