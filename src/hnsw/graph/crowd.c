/*
 * crowd.c: recognizes crowds: nodes that are much nearer to each other than to the query.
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
 * query. In data without clusters it is 1 or more. Crowds up to MAX_WIDTH were seen to trap
 * searches.
 */
#define MAX_WIDTH 0.8
/*
 * From LOOSE_WIDTH on, it may be the ordinary neighborhood of an unusual query. Then a detour is
 * made only if the distances of the first and the middle sample differ by less than the fraction
 * MAX_SPREAD. That saves 80 % of the detours in fashion-mnist-784, where none is needed.
 */
#define LOOSE_WIDTH 0.3
#define MAX_SPREAD 0.075
/*
 * Up to this width, codes may be too coarse to order a crowd. A detour treats nodes within this
 * width as one crowd, and those within WIDTH_MARGIN times the measured width. With MAX_WIDTH for
 * all crowds, 3 % of the detours failed.
 */
#define TIGHT_WIDTH 0.5
#define WIDTH_MARGIN 1.1
/*
 * If the query is a near-duplicate of the pool's nodes, codes order them unless their estimates
 * differ by less than this fraction of the error bound. For vectors with a mean similarity of 0.99,
 * 0.6 lost 0.04 of the recall, and 1 doubled the time of inserts.
 */
#define INSIDE_ERRORS 0.8
/*
 * A search has reached the query's own region if the query is much nearer to the crowd than the
 * entry point is, which is a random node. So a detour is made only if the ratio of these two
 * distances exceeds MIN_REMOTENESS, and REMOTENESS_PER_WIDTH times the width. For a crowd in the
 * middle of the data it is 0.6 to 1. Without the minimum, needless detours add 3 % to the nodes of
 * debian-384.
 */
#define MIN_REMOTENESS 0.25
#define REMOTENESS_PER_WIDTH 0.75

/* Working memory, and the node that others are compared with. */
struct GraphCrowd
{
	GraphStore *store;
	const CodeQuery *base;
	float base_length; /* only for inner products */
	void *base_memory;
	void *other_memory;
	void *scratch;
};

GraphCrowd *
graph_crowd_create(GraphStore *store)
{
	GraphCrowd *crowd = palloc(sizeof(GraphCrowd));

	crowd->store = store;
	crowd->base_memory = cacheline_alloc(code_query_size(store->quantizer));
	if (store->metric->is_product)
		crowd->other_memory = cacheline_alloc(code_query_size(store->quantizer));
	crowd->scratch = cacheline_alloc(code_scratch_size(store->quantizer));
	return crowd;
}

float
graph_code_length(GraphCrowd *crowd, const void *code)
{
	const CodeQuery *own;

	if (!crowd->store->metric->is_product)
		return 0;
	own = code_query_from_code(crowd->store->quantizer, crowd->other_memory, code, crowd->scratch);
	return sqrtf(-code_distance(own, code, NULL));
}

float
graph_usual_length(GraphCrowd *crowd, int layer, const Candidate *candidates, int n, float fallback)
{
	float found[3];

	for (int i = 0; i < lengthof(found); i++)
	{
		const void *code;

		crowd->store->codes(crowd->store, layer, &candidates[n * (i + 1) / 6].node, 1, NODE_CODE,
							&code);
		found[i] = code != NULL ? graph_code_length(crowd, code) : fallback;
	}
	return Max(Min(found[0], found[1]), Min(Max(found[0], found[1]), found[2]));
}

static void
crowd_set_base(GraphCrowd *crowd, const void *code)
{
	crowd->base =
		code_query_from_code(crowd->store->quantizer, crowd->base_memory, code, crowd->scratch);
	crowd->base_length = graph_code_length(crowd, code);
}

/* Converts the distance between the base and a vector of the given length to a squared distance. */
static double
crowd_squared(const GraphCrowd *crowd, double dist, float length)
{
	const MetricProperties *metric = crowd->store->metric;

	if (metric->is_product)
		return 1 + dist / crowd->base_length / length;
	return metric->is_squared ? dist : dist * dist;
}

/* Returns the squared distance between the base and a code; infinity if that is NULL. */
static double
crowd_distance(GraphCrowd *crowd, const void *code)
{
	if (code == NULL)
		return INFINITY;
	return crowd_squared(crowd, code_distance(crowd->base, code, NULL),
						 graph_code_length(crowd, code));
}

/* Returns the squared distance between the base and the entry point. */
static double
crowd_entry_distance(GraphCrowd *crowd)
{
	GraphStore *store = crowd->store;
	const void *code = NULL;
	int top;
	NodeId entry = store->entry(store, &top);

	if (entry != NODE_NONE)
		store->codes(store, top, &entry, 1, NODE_CODE, &code);
	return crowd_distance(crowd, code);
}

CrowdEffects
graph_crowd_examine(GraphCrowd *crowd, const GraphSearch *search)
{
	const Candidate *pool = search->pool;
	int n = search->npool;
	CrowdEffects effects = {0};
	NodeId nodes[SAMPLES];
	const void *codes[SAMPLES];
	double least = INFINITY;
	double between = INFINITY; /* the second least distance from the middle sample to another */
	double nearest;
	double first;
	double middle;
	double width;
	float spread;
	float error;
	float favor; /* about the same for all nodes of a crowd */

	if (n < SAMPLES)
		return effects;
	for (int i = 0; i < SAMPLES; i++)
		nodes[i] = pool[(int64) n * (2 * i + 1) / (2 * SAMPLES)].node;
	crowd->store->codes(crowd->store, search->layer, nodes, SAMPLES, NODE_CODE, codes);
	if (codes[SAMPLES / 2] == NULL)
		return effects;
	crowd_set_base(crowd, codes[SAMPLES / 2]);
	for (int i = 0; i < SAMPLES; i++)
		if (i != SAMPLES / 2)
		{
			double dist = crowd_distance(crowd, codes[i]);

			between = Min(between, Max(least, dist));
			least = Min(least, dist);
		}
	favor = search->by_vectors ? 0 : code_favor(search->query.by_code, codes[SAMPLES / 2]);
	nearest = crowd_squared(crowd, pool[0].dist + favor, search->query.length);
	first = crowd_squared(crowd, pool[n / (2 * SAMPLES)].dist + favor, search->query.length);
	middle = crowd_squared(crowd, pool[n / 2].dist + favor, search->query.length);
	width = middle > 0 ? between / middle : INFINITY;
	(void) code_distance(search->query.by_code, codes[SAMPLES / 2], &error);
	spread = pool[n - 1].dist - pool[n / (2 * SAMPLES)].dist - favor;
	effects.unordered =
		(spread < error && width < TIGHT_WIDTH) ||
		(spread < INSIDE_ERRORS * error &&
		 code_closeness(search->query.by_code, codes[SAMPLES / 2]).is_near_duplicate);
	if (width < MAX_WIDTH && (width < LOOSE_WIDTH || middle - first < MAX_SPREAD * middle) &&
		nearest > Max(MIN_REMOTENESS, REMOTENESS_PER_WIDTH * width) * crowd_entry_distance(crowd))
		effects.detour_width = (float) Max(TIGHT_WIDTH, WIDTH_MARGIN * width);
	return effects;
}

void
graph_crowd_thin(GraphCrowd *crowd, const GraphSearch *search, Candidate *found, int nfound)
{
	NodeId nodes[GRAPH_DETOUR_EF + GRAPH_MAX_LINKS];
	const void *codes[GRAPH_DETOUR_EF + GRAPH_MAX_LINKS];
	int first = 0; /* position of found[0] in these arrays */

	Assert(search->npool <= GRAPH_DETOUR_EF && nfound <= GRAPH_MAX_LINKS);
	for (; first < search->npool && !isinf(search->pool[first].dist); first++)
		nodes[first] = search->pool[first].node;
	candidates_sort(found, nfound);
	for (int i = 0; i < nfound; i++)
		nodes[first + i] = found[i].node;
	crowd->store->codes(crowd->store, search->layer, nodes, first + nfound, NODE_CODE, codes);
	for (int i = 0; i < nfound; i++)
	{
		const void **code = &codes[first + i];

		/* the pool has a fixed size, however few nodes are live */
		found[i].flags &= ~CANDIDATE_DEAD;
		if (*code == NULL)
			continue;
		crowd_set_base(crowd, *code);
		for (int j = 0; j < first + i && *code != NULL; j++)
		{
			float dist =
				Min(found[i].dist, j < first ? search->pool[j].dist : found[j - first].dist) +
				code_favor(search->query.by_code, *code);

			if (crowd_distance(crowd, codes[j]) <
				search->detour_width * crowd_squared(crowd, dist, search->query.length))
			{
				found[i].dist = INFINITY;
				*code = NULL;
			}
		}
	}
}
