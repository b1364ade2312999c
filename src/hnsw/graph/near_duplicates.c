/*
 * near_duplicates.c: recognizes crowds: nodes that are much nearer to each other than to the query.
 *
 * All nodes of a crowd are about equally far from the query. So they displace all farther nodes
 * from the pool, including those that lead to nearer ones, and the search ends in the crowd.
 * search.c then makes a detour, on which each crowd counts as one node. See "Crowds" in the README.
 *
 * Distances between nodes are estimated from their codes. All ratios are those of squared
 * distances. Inner products are converted to cosine distances.
 */
#include "postgres.h"

#include <math.h>

#include "cacheline.h"
#include "hnsw/graph/graph.h"

/* Number of nodes, evenly spaced in the pool, that are compared after each search. */
#define SAMPLES 5
/*
 * The width of a crowd is the distance between its nodes, relative to their distance from the
 * query. In data without clusters it is 1 or more. Crowds up to MAX_DIAMETER were seen to trap
 * searches.
 */
#define MAX_DIAMETER 0.8
/*
 * From LOOSE_DIAMETER on, it may be the ordinary neighborhood of an unusual query. Then a detour is
 * made only if the distances of the first and the middle sample differ by less than the fraction
 * MAX_SPREAD. That saves 80 % of the detours in fashion-mnist-784, where none is needed.
 */
#define LOOSE_DIAMETER 0.3
#define MAX_SPREAD 0.075
/*
 * Up to this width, codes may be too coarse to order a crowd. A detour treats nodes within this
 * width as one crowd, and those within DIAMETER_MARGIN times the measured width. With MAX_DIAMETER
 * for all crowds, 3 % of the detours failed.
 */
#define TIGHT_DIAMETER 0.5
#define DIAMETER_MARGIN 1.1
/*
 * If the query is a near-duplicate of the pool's nodes, codes order them unless their estimates
 * differ by less than this fraction of the error bound. For vectors with a mean similarity of 0.99,
 * 0.6 lost 0.04 of the recall, and 1 doubled the time of inserts.
 */
#define INSIDE_ERRORS 0.8
/*
 * A search has reached the query's own region if the query is much nearer to the crowd than the
 * entry point is, which is a random node. So a detour is made only if the ratio of these two
 * distances exceeds MIN_REMOTENESS, and REMOTENESS_PER_DIAMETER times the width. For a crowd in the
 * middle of the data it is 0.6 to 1. Without the minimum, needless detours add 3 % to the nodes of
 * debian-384.
 */
#define MIN_REMOTENESS 0.25
#define REMOTENESS_PER_DIAMETER 0.75

/* Working memory, and the node that others are compared with. */
struct ClusterDetector
{
	GraphStore *store;
	const CodeQuery *base;
	float base_length; /* only for inner products */
	void *base_memory;
	void *other_memory;
	void *scratch;
};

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

/* Converts the distance between the base and a vector of the given length to a squared distance. */
static double
to_squared_distance(const ClusterDetector *detector, double dist, float length)
{
	const MetricProperties *metric = detector->store->metric;

	if (metric->is_product)
		return 1 + dist / detector->base_length / length;
	return metric->is_squared ? dist : dist * dist;
}

/* Returns the squared distance between the base and a code; infinity if that is NULL. */
static double
distance_from_base(ClusterDetector *detector, const void *code)
{
	if (code == NULL)
		return INFINITY;
	return to_squared_distance(detector, code_distance(detector->base, code, NULL),
							   graph_code_length(detector, code));
}

/* Returns the squared distance between the base and the entry point. */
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

ClusterEffects
graph_detect_cluster(ClusterDetector *detector, const GraphSearch *search)
{
	const Candidate *candidates = search->candidates;
	int n = search->ncandidates;
	ClusterEffects effects = {0};
	NodeId nodes[SAMPLES];
	const void *codes[SAMPLES];
	double least = INFINITY;
	double between = INFINITY; /* the second least distance from the middle sample to another */
	double nearest;
	double first;
	double middle;
	double diameter;
	float spread;
	float error;
	float favor; /* about the same for all nodes of a crowd */

	if (n < SAMPLES)
		return effects;
	for (int i = 0; i < SAMPLES; i++)
		nodes[i] = candidates[(int64) n * (2 * i + 1) / (2 * SAMPLES)].node;
	detector->store->codes(detector->store, search->layer, nodes, SAMPLES, NODE_CODE, codes);
	if (codes[SAMPLES / 2] == NULL)
		return effects;
	set_base_node(detector, codes[SAMPLES / 2]);
	for (int i = 0; i < SAMPLES; i++)
		if (i != SAMPLES / 2)
		{
			double dist = distance_from_base(detector, codes[i]);

			between = Min(between, Max(least, dist));
			least = Min(least, dist);
		}
	favor = search->by_vectors ? 0 : code_favor(search->query.by_code, codes[SAMPLES / 2]);
	nearest = to_squared_distance(detector, candidates[0].dist + favor, search->query.length);
	first = to_squared_distance(detector, candidates[n / (2 * SAMPLES)].dist + favor,
								search->query.length);
	middle = to_squared_distance(detector, candidates[n / 2].dist + favor, search->query.length);
	diameter = middle > 0 ? between / middle : INFINITY;
	(void) code_distance(search->query.by_code, codes[SAMPLES / 2], &error);
	spread = candidates[n - 1].dist - candidates[n / (2 * SAMPLES)].dist - favor;
	effects.unordered =
		(spread < error && diameter < TIGHT_DIAMETER) ||
		(spread < INSIDE_ERRORS * error &&
		 code_closeness(search->query.by_code, codes[SAMPLES / 2]).is_near_duplicate);
	if (diameter < MAX_DIAMETER &&
		(diameter < LOOSE_DIAMETER || middle - first < MAX_SPREAD * middle) &&
		nearest > Max(MIN_REMOTENESS, REMOTENESS_PER_DIAMETER * diameter) *
					  entry_distance_from_base(detector))
		effects.detour_diameter = (float) Max(TIGHT_DIAMETER, DIAMETER_MARGIN * diameter);
	return effects;
}

void
graph_thin_clusters(ClusterDetector *detector, const GraphSearch *search, Candidate *found,
					int nfound)
{
	NodeId nodes[GRAPH_DETOUR_EF + GRAPH_MAX_LINKS];
	const void *codes[GRAPH_DETOUR_EF + GRAPH_MAX_LINKS];
	int first = 0; /* position of found[0] in these arrays */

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

		/* the pool has a fixed size, however few nodes are live */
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
				search->detour_diameter * to_squared_distance(detector, dist, search->query.length))
			{
				found[i].dist = INFINITY;
				*code = NULL;
			}
		}
	}
}
