/*
 * select_neighbors.c: selects a node's neighbors from candidates (Algorithm 4 of the paper).
 *
 * Distances between candidates are estimated from code to code. In a tight cluster the codes may
 * not distinguish the nearest candidates from the base, the node whose neighbors are selected.
 * Such estimates would link nodes at random. Then distances are computed from the vectors.
 *
 * VACUUM selects new neighbors for about 30 nodes for each deleted row, and an insert prunes the
 * lists of some of its neighbors. To avoid reading the candidates' pages, both start with 1-bit
 * codes, and use the longer codes only if these are too imprecise. 1-bit codes with different
 * centroids do not prune each other. Their longer codes could, but then a few early rows would make
 * most selections read all pages.
 *
 * How strictly the selection prunes depends on the metric (quantize/metric.c). Inner products do
 * not obey the triangle inequality: a long vector is nearer to every candidate than the base is,
 * and rejects nearly all of them. Distances of bit strings have few different values, and ties
 * reject. For both, the list is filled up with rejected candidates. For other metrics that would
 * slow down searches more than it improves recall, so it is filled only near a hub: a vector in the
 * middle of a group, such as the summary of a document's chunks, or zero among unit vectors. A hub
 * rejects nearly all members of its group, and its own list has no room for all of them.
 */
#include "postgres.h"

#include <math.h>

#include "cacheline.h"
#include "hnsw/graph/graph.h"
#include "quantize/one_bit.h"

/*
 * Number of distances from a candidate to chosen neighbors that are computed in one call. Most
 * candidates are not pruned, and need all distances.
 */
#define BATCH 8
/*
 * Neighbors are selected by codes if the base's distance to the TOLD_RANK-th nearest candidate
 * exceeds the quantization error. A single near-duplicate may occur in any data.
 */
#define TOLD_RANK 2
/*
 * 1-bit codes are precise enough to select neighbors if the TOLD_RANK-th nearest candidate and the
 * median one are at least this number of standard deviations away.
 */
#define NEAR_DEVIATIONS 3
#define MEDIAN_DEVIATIONS 8
/*
 * A list is filled up if pruning leaves fewer neighbors than this, or than m / 2. A hub leaves
 * itself and a few far candidates. This also serves lists that are too short for HUB_REJECTIONS:
 * with m = 4 and a hub in each group, recall is 0.87 instead of 0.82.
 */
#define FEW_CHOSEN 8
/*
 * Candidates outside of a hub's group are not rejected, and can fill the list. So a hub is also
 * assumed if, at any point of the selection, HUB_REJECTIONS candidates have been rejected for each
 * chosen one. Rejected candidates then get at least 1 / HUB_DIVISOR of the list. Without that,
 * searches miss up to half of 100 rows that are inserted after their hub. Never pruning the four
 * nearest candidates helps, too, but costs inner products up to 0.008 of their recall.
 */
#define HUB_REJECTIONS 8
#define HUB_DIVISOR 4
/*
 * The squared distance between two members of a group is about twice that from their hub. So they
 * are not pruned if alpha is multiplied by this power of itself (1.1^8 = 2.14), but further hubs
 * are. With 20 hubs in each group, searches then miss none of 2,000 inserted rows instead of 699.
 */
#define HUB_ALPHA_POWER 8
/* A candidate is far if its distance exceeds that of the median neighbor by this power of alpha. */
#define FAR_ALPHA_POWER 4
/*
 * Range of the number of candidates for which all pairwise distances are computed as a matrix. That
 * is faster than computing them on demand, although a selection needs only 33 % of the pairs. It
 * saves 7 % of a build's time in sift-200k-128, and 2 % in minilm-384.
 */
#define MIN_MATRIX 12
#define MAX_MATRIX 128

/* Workspace for the matrix of distances between candidates, by which neighbor selection prunes. */
typedef struct SelectMatrix
{
	CodeColumns columns;
	void *column_memory;
	void *query_memory[PANEL_QUERIES];
	int chosen[GRAPH_MAX_LINKS]; /* matrix column of each neighbor chosen so far */
	float dist[PANEL_QUERIES * MAX_MATRIX];
} SelectMatrix;

GraphSelect *
graph_select_create(GraphStore *store, int max_candidates)
{
	GraphSelect *select = palloc0(sizeof(GraphSelect));
	Size query_size = code_query_size(store->quantizer);
	Size scratch_size = code_scratch_size(store->quantizer);

	if (store->vector_quantizer != NULL)
	{
		query_size = Max(query_size, code_query_size(store->vector_quantizer));
		scratch_size = Max(scratch_size, code_scratch_size(store->vector_quantizer));
	}
	select->store = store;
	select->query_memory = cacheline_alloc(query_size);
	select->scratch = cacheline_alloc(scratch_size);
	select->size = max_candidates;
	select->candidates = palloc(max_candidates * sizeof(Candidate));
	select->nodes = palloc(max_candidates * sizeof(NodeId));
	select->codes = palloc(max_candidates * sizeof(void *));
	select->found_codes = palloc(max_candidates * sizeof(void *));
	select->chosen_codes = palloc(max_candidates * sizeof(void *));
	select->distances = palloc(max_candidates * sizeof(float));
	select->rejected = palloc(max_candidates * sizeof(int));
	return select;
}

void
graph_select_use_matrices(GraphSelect *select)
{
	const Quantizer *quantizer = select->store->quantizer;

	select->matrix = palloc(sizeof(SelectMatrix));
	select->matrix->column_memory = cacheline_alloc(code_columns_size(quantizer, MAX_MATRIX));
	for (int i = 0; i < PANEL_QUERIES; i++)
		select->matrix->query_memory[i] = cacheline_alloc(code_query_size(quantizer));
}

static const Quantizer *
select_quantizer(const GraphSelect *select)
{
	return select->value == NODE_VECTOR ? select->store->vector_quantizer
										: select->store->quantizer;
}

/*
 * Returns true if none of the first n chosen neighbors prunes a candidate at the distance `dist`
 * from the base. Its distances from them are read from `row` of the matrix, or computed from `code`
 * if that is NULL.
 */
static bool
passes(GraphSelect *select, float dist, const void *code, const float *row, int n)
{
	CodeQuery *query = NULL;
	bool pass = true;

	if (select->value == NODE_ONE_BIT)
	{
		for (int i = 0; i < n && pass; i++)
			pass = select->store->metric->alpha *
					   one_bit_distance_between(select->store->quantizer, code,
												select->chosen_codes[i]) >
				   dist;
		return pass;
	}
	if (row == NULL && n > 0)
		query = code_query_from_code(select_quantizer(select), select->query_memory, code,
									 select->scratch);
	for (int from = 0; from < n && pass; from += BATCH)
	{
		float computed[BATCH];
		int nbatch = Min(BATCH, n - from);

		if (row == NULL)
			code_distances(query, select->chosen_codes + from, nbatch, computed, NULL);
		for (int i = 0; i < nbatch; i++)
		{
			float between = row != NULL ? row[select->matrix->chosen[from + i]] : computed[i];

			pass &= select->store->metric->alpha * between > dist;
		}
	}
	return pass;
}

/*
 * Prepares select->matrix for computing all pairwise distances between n candidates, and returns
 * it. Returns NULL if there is no matrix, or if computing distances on demand is as fast.
 */
static SelectMatrix *
prepare_matrix(GraphSelect *select, int n)
{
	SelectMatrix *matrix = select->matrix;

	if (matrix == NULL || select->value != NODE_CODE || n < MIN_MATRIX || n > MAX_MATRIX)
		return NULL;
	matrix->columns =
		code_columns(select->store->quantizer, matrix->column_memory, select->codes, n);
	return matrix->columns.panels != NULL ? matrix : NULL;
}

/*
 * Returns the distances of candidate i from those before it. Must be called for i = 0, 1, 2, ... in
 * order, because PANEL_QUERIES rows of the matrix are computed at a time.
 */
static const float *
matrix_row(GraphSelect *select, int i)
{
	SelectMatrix *matrix = select->matrix;

	if (i % PANEL_QUERIES == 0)
	{
		const CodeQuery *queries[PANEL_QUERIES];
		int n = Min(PANEL_QUERIES, matrix->columns.n - i);

		for (int j = 0; j < n; j++)
			queries[j] = code_query_from_code(select->store->quantizer, matrix->query_memory[j],
											  select->codes[i + j], select->scratch);
		code_matrix(queries, n, &matrix->columns, i + n, matrix->dist);
	}
	return matrix->dist + i % PANEL_QUERIES * matrix->columns.width;
}

/*
 * Adds long-range links to `chosen`, a full list of `limit` neighbors. Its first `nkept` entries
 * are never replaced; select->distances has the distances of the remaining ones. `next` is the
 * first of the n sorted candidates that the selection has not reached.
 *
 * A chosen neighbor prunes a candidate if it is at least alpha times nearer to it than the list's
 * own node is. With alpha > 1, the nodes of a cluster with many dimensions hardly prune each other.
 * They would fill all lists, and no link would lead out of the cluster. So a far candidate replaces
 * a near neighbor if no chosen neighbor would prune it with alpha = 1. At least half of the list
 * remains for near ones.
 */
static void
select_far(GraphSelect *select, const Candidate *candidates, int next, int n, int nkept, int limit,
		   NodeId *chosen)
{
	double alpha = select->store->metric->alpha;
	double far = pow(alpha, FAR_ALPHA_POWER) * candidates[limit / 2].dist;
	int nfixed = Max(nkept, limit / 2);
	int nnear = limit;

	while (nnear > nfixed && select->distances[nnear - 1] > far)
		nnear--;
	for (int i = n - 1; i >= next && nnear > nfixed && candidates[i].dist > far; i--)
		if (!(candidates[i].flags & CANDIDATE_KEPT) &&
			passes(select, alpha * candidates[i].dist, select->codes[i], NULL, limit))
		{
			select->chosen_codes[--nnear] = select->codes[i];
			chosen[nnear] = candidates[i].node;
		}
}

/*
 * Returns how many of the nearest candidates, up to `most`, are exempt from pruning because they
 * are near-duplicates of the base. A small group of these may have only codes, whose errors would
 * make the pruning random.
 */
static int
count_untested(const GraphSelect *select, const CodeQuery *base, int most)
{
	int n = 0;

	while (select->value == NODE_CODE && n < Min(most, GRAPH_MIN_GROUP) &&
		   code_closeness(base, select->codes[n]).is_near_duplicate)
		n++;
	return n;
}

/*
 * Moves members of a hub's group to the front of select->rejected, as many as a list of `limit`
 * neighbors has room for. Otherwise the list could be filled with further hubs, such as the dead
 * versions of an updated summary.
 */
static void
prefer_members(GraphSelect *select, const Candidate *candidates, int nrejected, int nchosen,
			   int limit)
{
	double factor = pow(select->store->metric->alpha, HUB_ALPHA_POWER);
	int *rejected = select->rejected;
	int nmembers = 0;

	for (int i = 0; factor > 1 && i < nrejected && nchosen + nmembers < limit; i++)
	{
		int at = rejected[i];

		if (!passes(select, candidates[at].dist / factor, select->codes[at], NULL, nchosen))
			continue;
		memmove(&rejected[nmembers + 1], &rejected[nmembers], (i - nmembers) * sizeof(int));
		rejected[nmembers++] = at;
	}
}

/*
 * Selects `least` to `limit` neighbors for the node `base` from n sorted candidates, whose codes
 * are select->codes. Existing neighbors that must not be pruned (CANDIDATE_KEPT) are chosen first.
 * Writes the neighbors to `chosen` and returns their number.
 */
static int
select_from(GraphSelect *select, const CodeQuery *base, const Candidate *candidates, int n,
			int least, int limit, NodeId *chosen)
{
	int nuntested = count_untested(select, base, Min(n, limit / 2));
	int nchosen = 0;
	int nrejected = 0;
	int nkept;
	bool has_hub = false;
	SelectMatrix *matrix;

	for (int i = 0; i < n; i++)
		if (candidates[i].flags & CANDIDATE_KEPT)
		{
			select->chosen_codes[nchosen] = select->codes[i];
			chosen[nchosen++] = candidates[i].node;
		}
	nkept = nchosen;
	matrix = nkept == 0 ? prepare_matrix(select, n) : NULL;
	for (int i = 0; i < n && nchosen < limit; i++)
	{
		if (candidates[i].flags & CANDIDATE_KEPT)
			continue;
		if (!passes(select, candidates[i].dist, select->codes[i],
					matrix != NULL ? matrix_row(select, i) : NULL, i < nuntested ? 0 : nchosen))
		{
			select->rejected[nrejected++] = i;
			has_hub |= nrejected >= HUB_REJECTIONS * nchosen;
			continue;
		}
		if (matrix != NULL)
			matrix->chosen[nchosen] = i;
		select->distances[nchosen] = candidates[i].dist;
		select->chosen_codes[nchosen] = select->codes[i];
		chosen[nchosen++] = candidates[i].node;
		if (nchosen == limit && select->store->metric->alpha > 1)
			select_far(select, candidates, i + 1, n, nkept, limit, chosen);
	}
	if (has_hub)
	{
		nchosen = Max(nkept, Min(nchosen, limit - Min(nrejected, limit / HUB_DIVISOR)));
		prefer_members(select, candidates, nrejected, nchosen, limit);
	}
	else if (!select->store->metric->fill && nchosen >= Max(select->store->m / 2, FEW_CHOSEN))
		limit = least;
	for (int i = 0; i < nrejected && nchosen < limit; i++)
		chosen[nchosen++] = candidates[select->rejected[i]].node;
	return nchosen;
}

/*
 * Sets select->codes to the candidates' codes or vectors, as select->value says. Drops candidates
 * whose nodes have been removed from the layer. Returns how many are left.
 */
static int
select_look_up(GraphSelect *select, int layer, Candidate *candidates, int n)
{
	int nfound = 0;

	Assert(n <= select->size);
	for (int i = 0; i < n; i++)
		select->nodes[i] = candidates[i].node;
	select->store->codes(select->store, layer, select->nodes, n, select->value, select->codes);
	for (int i = 0; i < n; i++)
	{
		candidates[nfound] = candidates[i];
		select->codes[nfound] = select->codes[i];
		nfound += select->codes[i] != NULL;
	}
	return nfound;
}

/*
 * Computes the candidates' distances from the base, and sorts the candidates and select->codes by
 * them. For 1-bit codes, also sets each `bound` to the standard deviation.
 */
static void
select_sort_by_distance(GraphSelect *select, const CodeQuery *base, Candidate *candidates, int n)
{
	Assert(n <= UINT16_MAX);
	if (select->value != NODE_ONE_BIT)
		code_distances(base, select->codes, n, select->distances, NULL);
	for (int i = 0; i < n; i++)
	{
		if (select->value == NODE_ONE_BIT)
			one_bit_distances(base, &select->codes[i], 1, &select->distances[i],
							  &candidates[i].bound);
		candidates[i].dist = select->distances[i];
		/* reuse `generation` for the position before the sort, to reorder select->codes below */
		candidates[i].generation = (uint16) i;
	}
	candidates_sort(candidates, n);
	memcpy(select->found_codes, select->codes, n * sizeof(void *));
	for (int i = 0; i < n; i++)
		select->codes[i] = select->found_codes[candidates[i].generation];
}

/*
 * Returns true if neighbors have to be selected by vectors: the nearest candidates are within the
 * quantization error of the base, and the index stores the vector of one of them.
 */
static bool
select_needs_vectors(const GraphSelect *select, const CodeQuery *base, int layer,
					 const Candidate *candidates, int n)
{
	if (select->value != NODE_CODE || select->store->vector_quantizer == NULL)
		return false;
	for (int i = Min(n, TOLD_RANK) - 1;
		 i >= 0 && i < n && code_closeness(base, select->codes[i]).is_within_error; i++)
		if (select->store->has_vector(select->store, layer, candidates[i].node))
			return true;
	return false;
}

int
graph_select(GraphSelect *select, int layer, Candidate *candidates, int n, const GraphQuery *query,
			 bool by_vectors, NodeId *chosen)
{
	int limit = graph_new_links(select->store, layer);

	select->value = by_vectors ? NODE_VECTOR : NODE_CODE;
	n = select_look_up(select, layer, candidates, n);
	if (select_needs_vectors(select, query->by_code, layer, candidates, n))
	{
		select->value = NODE_VECTOR;
		n = select_look_up(select, layer, candidates, n);
		select_sort_by_distance(select, query->by_vector, candidates, n);
	}
	return select_from(select, query->by_code, candidates, n, 0, limit, chosen);
}

/*
 * Prepares the base as a query. Sets *own to its distance from itself, which is 0 except for inner
 * products. Returns NULL if it is no longer on the layer.
 */
static CodeQuery *
select_base(GraphSelect *select, const SelectAround *around, float *own)
{
	GraphStore *store = select->store;
	const void *code;
	CodeQuery *base;

	store->codes(store, around->layer, &around->base, 1,
				 select->value == NODE_VECTOR ? NODE_VECTOR : NODE_CODE, &code);
	if (code == NULL)
		return NULL;
	base =
		code_query_from_code(select_quantizer(select), select->query_memory, code, select->scratch);
	*own = code_distance(base, code, NULL);
	return base;
}

/*
 * Returns true if the 1-bit codes of n sorted candidates are precise enough to select from them.
 * `own` is the base's distance from itself.
 *
 * Each test takes the lower error of two adjacent candidates. The rows before an index's first
 * centroid have coarse codes and are candidates of many nodes, but one of them misleads little.
 */
static bool
one_bit_suffices(const Candidate *candidates, int n, float own)
{
	const Candidate *near = &candidates[TOLD_RANK - 1];
	const Candidate *median = &candidates[n / 2];

	return n >= TOLD_RANK &&
		   near->dist - own > NEAR_DEVIATIONS * Min(near[-1].bound, near->bound) &&
		   median->dist - own > MEDIAN_DEVIATIONS * Min(median[-1].bound, median->bound);
}

int
graph_select_around(GraphSelect *select, const SelectAround *around, NodeId *chosen)
{
	Candidate *candidates = select->candidates;
	const CodeQuery *base;
	int n = 0;

	Assert(around->n <= select->size);
	for (int i = 0; i < around->n; i++)
		if (around->nodes[i] != around->base)
			candidates[n++] = (Candidate){
				.node = around->nodes[i],
				.flags = i < around->nkept ? CANDIDATE_KEPT : 0,
			};
	select->value =
		around->allows_one_bit && select->store->estimate != NULL ? NODE_ONE_BIT : NODE_CODE;
	for (;;)
	{
		float own;

		base = select_base(select, around, &own);
		if (base == NULL)
			return -1;
		n = select_look_up(select, around->layer, candidates, n);
		select_sort_by_distance(select, base, candidates, n);
		if (select->value == NODE_ONE_BIT && !one_bit_suffices(candidates, n, own))
			select->value = NODE_CODE;
		else if (select_needs_vectors(select, base, around->layer, candidates, n))
			select->value = NODE_VECTOR;
		else
			break;
	}
	return select_from(select, base, candidates, n, around->least, around->limit, chosen);
}
