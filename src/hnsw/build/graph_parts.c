/*
 * graph_parts.c: finds candidates for the neighbors of each element, without searching a graph.
 *
 * A part is split around a sample of its rows, the leaders: each row goes to its 1 to 6 nearest
 * leaders. This is repeated until a part has at most LEAF_ROWS rows. In this leaf all distances are
 * computed, and near rows get candidate edges to each other. Source: "PiPNN" (arXiv 2602.21247).
 * The constants were chosen by the nodes that searches visit for the same recall, on the data sets
 * of bench/.
 *
 * Distances are estimated from codes, a matrix at a time. If codes do not tell a row from its
 * nearest ones, as in a tight cluster, its distances are computed from the vectors.
 */
#include "postgres.h"

#include <float.h>
#include <math.h>

#include "hnsw/hnsw_build.h"
#include "cacheline.h"
#include "seed.h"

/* Maximum number of rows of a leaf. */
#define LEAF_ROWS TREE_MAX_POINTS
/* Number of leaders that a row goes to in the first and the second split. Later it goes to one. */
#define FIRST_FANOUT 6
#define SECOND_FANOUT 3
/* A part that has been split this often is cut into leaves, whatever the distances are. */
#define MAX_DEPTH 8
/* Minimum number of leaders that memory is reserved for. */
#define MIN_LEADERS 32
/* Maximum number of leaders of a split, except for the first. */
#define MAX_LEADERS 1000
/*
 * A row gets candidate edges to ef_construction / EF_PER_NEAREST rows in each leaf, but at least
 * MIN_NEAREST. In its home leaf it gets HOME_FACTOR times as many, because all leaves of a separate
 * cluster have the same rows.
 */
#define EF_PER_NEAREST 32
#define MIN_NEAREST 2
#define HOME_FACTOR 8
/* Vectors are compared if codes do not tell a row from this number of others. */
#define MOST_CONFUSED 12

/* The rows that all others are compared with: the leaders of a split, or the rows of a leaf. */
typedef struct Columns
{
	char *rows;
	const void **codes;
	NodeId *nodes;
	void *memory;
	CodeColumns prepared;
	PageStore *pages;     /* reads and keeps their vectors */
	const void **vectors; /* vectors[0] is NULL until they are needed */
} Columns;

typedef struct Partitioner
{
	GraphBuild *build;
	int max_leaders;
	Columns columns;
	char *tile; /* up to PANEL_QUERIES rows of a part that is split */
	const CodeQuery *queries[PANEL_QUERIES];
	void *query_memory[PANEL_QUERIES];
	void *vector_query_memory;
	void *scratch;
	float *dist;                  /* from a tile, or from all rows of a leaf, to the columns */
	Shuffle *subparts[MAX_DEPTH]; /* the result of a split, by its depth */
	Shuffle *edges;
	uint32 range_size;
	uint64 has_edge[LEAF_ROWS][LEAF_ROWS / 64]; /* pairs of rows of the leaf */
} Partitioner;

static Partitioner *
partitioner_create(GraphBuild *build)
{
	Partitioner *p = palloc0(sizeof(Partitioner));
	const Quantizer *exact = build->pages->store.vector_quantizer;
	Size per_leader = 2 * build->part_row_size + graph_state(build->state)->layout.vector_size;
	double most = sqrt(PG_UINT32_MAX);
	int n;

	p->build = build;
	p->max_leaders = (int) Max(MIN_LEADERS, Min(build->memory / 8 / per_leader, most));
	n = Max(TYPEALIGN(PANEL_WIDTH, p->max_leaders), LEAF_ROWS);
	p->columns = (Columns){
		.rows = palloc(n * build->part_row_size),
		.codes = palloc(n * sizeof(void *)),
		.nodes = palloc(n * sizeof(NodeId)),
		.memory = cacheline_alloc(code_columns_size(build->quantizer, n)),
		.pages = page_store_open(build->pages->reader.rel, build->state, false),
		.vectors = palloc(n * sizeof(void *)),
	};
	p->tile = palloc(PANEL_QUERIES * build->part_row_size);
	for (int i = 0; i < PANEL_QUERIES; i++)
		p->query_memory[i] = cacheline_alloc(code_query_size(build->quantizer));
	if (exact != NULL)
		p->vector_query_memory = cacheline_alloc(code_query_size(exact));
	p->scratch = cacheline_alloc(code_scratch_size(build->quantizer));
	p->dist = cacheline_alloc(Max(PANEL_QUERIES * n, LEAF_ROWS * LEAF_ROWS) * sizeof(float));
	p->range_size = graph_range_size(&graph_state(build->state)->layout);
	return p;
}

static PartRow *
row_at(const Partitioner *p, char *rows, int i)
{
	return (PartRow *) (rows + i * p->build->part_row_size);
}

/* Prepares the n rows in columns->rows. */
static void
prepare_columns(Partitioner *p, int n)
{
	Columns *columns = &p->columns;

	for (int i = 0; i < n; i++)
	{
		columns->codes[i] = row_at(p, columns->rows, i)->code;
		columns->nodes[i] = row_at(p, columns->rows, i)->node;
	}
	columns->prepared = code_columns(p->build->quantizer, columns->memory, columns->codes, n);
	columns->vectors[0] = NULL;
}

/*
 * Estimates the distances from n rows, at most PANEL_QUERIES, to the first `ncolumns` columns. Sets
 * p->queries.
 */
static void
compare_tile(Partitioner *p, char *rows, int n, int ncolumns, float *dist)
{
	for (int i = 0; i < n; i++)
		p->queries[i] = code_query_from_code(p->build->quantizer, p->query_memory[i],
											 row_at(p, rows, i)->code, p->scratch);
	code_matrix(p->queries, n, &p->columns.prepared, ncolumns, dist);
}

/* Computes the distances from an element to the columns from their vectors. */
static void
compare_vectors(Partitioner *p, NodeId node, float *dist)
{
	Columns *columns = &p->columns;
	GraphStore *store = &p->build->pages->store;
	const void *vector;

	if (columns->vectors[0] == NULL)
		columns->pages->store.codes(&columns->pages->store, 0, columns->nodes, columns->prepared.n,
									NODE_VECTOR, columns->vectors);
	store->codes(store, 0, &node, 1, NODE_VECTOR, &vector);
	code_distances(
		code_query_from_code(store->vector_quantizer, p->vector_query_memory, vector, p->scratch),
		columns->vectors, columns->prepared.n, dist, NULL);
}

/* Returns true if the code of the rank-th nearest column cannot be told from a query. */
static bool
is_confused(Partitioner *p, const CodeQuery *query, float *dist, int rank)
{
	uint32 found[MOST_CONFUSED];

	distance->least(dist, p->columns.prepared.width, rank, found);
	return code_closeness(query, p->columns.codes[found[rank - 1]]).is_within_error;
}

/*
 * Finds the k columns that are nearest to an element, without the column `self` unless that is -1.
 * `dist` has the estimates for the element's query. They are replaced if they are too imprecise.
 */
static void
find_nearest(Partitioner *p, NodeId node, const CodeQuery *query, float *dist, int self, int k,
			 uint32 *found)
{
	GraphStore *store = &p->build->pages->store;
	int rank = Min(p->columns.prepared.n - (self >= 0), MOST_CONFUSED);

	for (bool by_vectors = false;; by_vectors = true)
	{
		if (self >= 0)
			dist[self] = FLT_MAX;
		distance->least(dist, p->columns.prepared.width, k, found);
		if (by_vectors || p->vector_query_memory == NULL ||
			!code_closeness(query, p->columns.codes[found[Min(k, rank) - 1]]).is_within_error ||
			(k < rank && !is_confused(p, query, dist, rank)) || !store->has_vector(store, 0, node))
			return;
		compare_vectors(p, node, dist);
	}
}

static void
add_edge(Partitioner *p, NodeId node, NodeId candidate)
{
	*(CandidateEdge *) shuffle_add(p->edges, node / p->range_size) =
		(CandidateEdge){node, candidate};
}

/* Adds candidate edges in both directions between two rows of a leaf, unless they exist. */
static void
add_edge_pair(Partitioner *p, uint32 a, uint32 b)
{
	uint64 *word = &p->has_edge[Min(a, b)][Max(a, b) / 64];
	uint64 bit = UINT64CONST(1) << Max(a, b) % 64;

	if (*word & bit)
		return;
	*word |= bit;
	add_edge(p, p->columns.nodes[a], p->columns.nodes[b]);
	add_edge(p, p->columns.nodes[b], p->columns.nodes[a]);
}

/* Copies the distances of the n rows from `first` on to the rows before them. */
static void
mirror_tile(float *dist, int width, int first, int n)
{
	for (int j = 0; j < first; j++)
		for (int i = first; i < first + n; i++)
			dist[j * width + i] = dist[i * width + j];
}

/*
 * Compares the n rows in p->columns.rows with each other. Gives each row candidate edges to its
 * nearest rows, and to its neighbors in a minimum spanning tree. The tree connects groups of
 * near-duplicates, which have only each other as their nearest rows.
 *
 * Distances are symmetric. So the last rows come first, and are compared with those before them.
 */
static void
compare_leaf(Partitioner *p, int n)
{
	char *rows = p->columns.rows;
	int nearest = Max(p->build->state->params.ef_construction / EF_PER_NEAREST, MIN_NEAREST);
	uint32 found[LEAF_ROWS];
	int width;

	prepare_columns(p, n);
	width = p->columns.prepared.width;
	memset(p->has_edge, 0, n * sizeof(p->has_edge[0]));
	for (int i = n - 1; i >= 0 && n > 1; i--)
	{
		int k = Min(row_at(p, rows, i)->is_home ? HOME_FACTOR * nearest : nearest, n - 1);
		int first = i - i % PANEL_QUERIES;

		if (i == Min(first + PANEL_QUERIES, n) - 1)
		{
			compare_tile(p, (char *) row_at(p, rows, first), i + 1 - first, i + 1,
						 p->dist + first * width);
			mirror_tile(p->dist, width, first, i + 1 - first);
		}
		find_nearest(p, p->columns.nodes[i], p->queries[i - first], p->dist + i * width, i, k,
					 found);
		for (int j = 0; j < k; j++)
			add_edge_pair(p, i, found[j]);
	}
	distance->spanning_tree(p->dist, n, width, found);
	/* the first row is its own parent, so a single row gets a candidate edge, too */
	for (int i = 0; i < n; i++)
		add_edge_pair(p, i, found[i]);
}

/* Makes `wanted` random rows of the current bucket the columns (Knuth's algorithm 3.4.2 S). */
static void
choose_leaders(Partitioner *p, Shuffle *part, uint64 nrows, int wanted, int depth)
{
	pg_prng_state random = seed_generator(nrows * MAX_DEPTH + depth);
	int chosen = 0;

	while (chosen < wanted)
	{
		int n = shuffle_read(part, p->tile, PANEL_QUERIES);

		for (int i = 0; i < n; i++)
			if (pg_prng_double(&random) * nrows-- < wanted - chosen)
				memcpy(row_at(p, p->columns.rows, chosen++), row_at(p, p->tile, i),
					   p->build->part_row_size);
	}
	prepare_columns(p, wanted);
	shuffle_rewind(part);
}

static int
fanout_at(int depth)
{
	return depth == 0 ? FIRST_FANOUT : depth == 1 ? SECOND_FANOUT : 1;
}

/* Returns the number of leaders for more than LEAF_ROWS rows. Later splits aim at half a leaf. */
static int
count_leaders(const Partitioner *p, uint64 nrows, int depth)
{
	double wanted =
		depth == 0 ? sqrt(nrows) : Min(2.0 * nrows * fanout_at(depth) / LEAF_ROWS, MAX_LEADERS);

	return (int) Min(wanted, p->max_leaders);
}

/* Adds each row of the current bucket to the buckets of its nearest leaders, from `first` on. */
static void
split(Partitioner *p, Shuffle *part, uint64 nrows, int depth, Shuffle *subparts, uint32 first)
{
	int fanout = fanout_at(depth);
	int n;

	choose_leaders(p, part, nrows, count_leaders(p, nrows, depth), depth);
	while ((n = shuffle_read(part, p->tile, PANEL_QUERIES)) > 0)
	{
		compare_tile(p, p->tile, n, p->columns.prepared.n, p->dist);
		for (int i = 0; i < n; i++)
		{
			PartRow *row = row_at(p, p->tile, i);
			uint32 found[FIRST_FANOUT];

			find_nearest(p, row->node, p->queries[i], p->dist + i * p->columns.prepared.width, -1,
						 fanout, found);
			for (int j = 0; j < fanout; j++)
			{
				memcpy(shuffle_add(subparts, first + found[j]), row, p->build->part_row_size);
				row->is_home = false;
			}
		}
	}
}

void
graph_split_graphs(GraphBuild *build, Shuffle *graphs, Shuffle *parts)
{
	Partitioner *p = partitioner_create(build);
	uint64 nrows;

	while ((nrows = shuffle_next_bucket(graphs, NULL)) > 0)
	{
		int nparts = nrows > LEAF_ROWS ? count_leaders(p, nrows, 0) : 1;
		uint32 first = pg_atomic_fetch_add_u32(build->nparts, nparts);

		if (nparts > 1)
			split(p, graphs, nrows, 0, parts, first);
		else
			while (nrows-- > 0)
				(void) shuffle_read(graphs, shuffle_add(parts, first), 1);
	}
}

/* Compares the rows of each bucket. They come from a split of `parent_rows` rows. */
static void
compare_parts(Partitioner *p, Shuffle *parts, uint64 parent_rows, int depth)
{
	uint64 nrows;

	while ((nrows = shuffle_next_bucket(parts, NULL)) > 0)
	{
		Shuffle *subparts;

		/* a split that has kept all rows together has met equal distances */
		if (nrows <= LEAF_ROWS || nrows == parent_rows || depth == MAX_DEPTH)
		{
			for (uint64 nleaves = (nrows - 1) / LEAF_ROWS + 1; nleaves > 0; nleaves--)
			{
				int n = shuffle_read(parts, p->columns.rows, (int) (nrows / nleaves));

				compare_leaf(p, n);
				nrows -= n;
			}
			continue;
		}
		if (p->subparts[depth] == NULL)
			p->subparts[depth] =
				shuffle_create(p->build->part_row_size, p->build->memory / 4 >> depth);
		subparts = p->subparts[depth];
		split(p, parts, nrows, depth, subparts, 0);
		shuffle_end_writing(subparts);
		shuffle_begin_reading(subparts, NULL);
		compare_parts(p, subparts, nrows, depth + 1);
		shuffle_reset(subparts);
	}
}

void
graph_compare_parts(GraphBuild *build, Shuffle *parts, Shuffle *edges)
{
	Partitioner *p = partitioner_create(build);

	p->edges = edges;
	compare_parts(p, parts, 0, 1);
}
