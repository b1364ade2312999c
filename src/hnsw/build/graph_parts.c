/*
 * graph_parts.c: finds candidates for the neighbors of each element, without searching a graph.
 *
 * A part is split around a sample of its rows, the leaders: each row goes to its 1 to 12 nearest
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
/* Number of leaders that a row goes to in the second split. Later it goes to one. */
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
/* Number of elements that a process takes at a time for the first split: a few milliseconds. */
#define ASSIGN_ROWS 1024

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
	const Quantizer *quantizer;
	int max_leaders;
	Columns columns;
	char *tile; /* up to PANEL_QUERIES rows of a part that is split */
	const CodeQuery *queries[PANEL_QUERIES];
	void *query_memory[PANEL_QUERIES];
	void *vector_query_memory;
	void *scratch;
	float *dist;                  /* from a tile, or from all rows of a leaf, to the columns */
	Shuffle *subparts[MAX_DEPTH]; /* the result of a split, by its depth */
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
	p->quantizer = build->pages->store.quantizer;
	p->max_leaders = (int) Max(MIN_LEADERS, Min(build->memory / 8 / per_leader, most));
	n = Max(TYPEALIGN(PANEL_WIDTH, p->max_leaders), LEAF_ROWS);
	p->columns = (Columns){
		.rows = palloc(n * build->part_row_size),
		.codes = palloc(n * sizeof(void *)),
		.nodes = palloc(n * sizeof(NodeId)),
		.memory = cacheline_alloc(code_columns_size(p->quantizer, n)),
		.pages = page_store_open_another(build->pages),
		.vectors = palloc(n * sizeof(void *)),
	};
	p->tile = palloc(PANEL_QUERIES * build->part_row_size);
	for (int i = 0; i < PANEL_QUERIES; i++)
		p->query_memory[i] = cacheline_alloc(code_query_size(p->quantizer));
	if (exact != NULL)
		p->vector_query_memory = cacheline_alloc(code_query_size(exact));
	p->scratch = cacheline_alloc(code_scratch_size(p->quantizer));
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
	columns->prepared = code_columns(p->quantizer, columns->memory, columns->codes, n);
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
		p->queries[i] = code_query_from_code(p->quantizer, p->query_memory[i],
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
	CandidateEdge *edge = shuffle_add(p->build->edges, node / p->range_size);

	edge->node = (uint16) (node % p->range_size);
	memcpy(edge->candidate, &candidate, sizeof(candidate));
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

/* Returns the number of rows that a row gets candidate edges to, in a leaf other than its home. */
static int
count_nearest(const IndexParams *params)
{
	return Max(params->ef_construction / EF_PER_NEAREST, MIN_NEAREST);
}

/* Fitted to text embeddings and random clusters, which differ from it by less than 10 %. */
double
graph_expected_edges(const IndexParams *params)
{
	return 70 * pow(count_nearest(params), 0.95);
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
	int nearest = count_nearest(&p->build->state->params);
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

/* Returns the number of leaders, of n, that a row goes to in the first split. */
static int
first_fanout(int n)
{
	/* the parts of a small graph would be nearly equal otherwise */
	return Min(FIRST_FANOUT, n * 3 / 8);
}

/* Returns that number for a later split. */
static int
fanout_at(int depth)
{
	return depth == 1 ? SECOND_FANOUT : 1;
}

/* Returns the number of leaders for more than LEAF_ROWS rows. Later splits aim at half a leaf. */
static int
count_leaders(const Partitioner *p, uint64 nrows, int depth)
{
	double wanted =
		depth == 0 ? sqrt(nrows) : Min(2.0 * nrows * fanout_at(depth) / LEAF_ROWS, MAX_LEADERS);

	return (int) Min(wanted, p->max_leaders);
}

/*
 * Makes random rows of the current bucket the columns, one from each of equal sections. All
 * processes choose the same ones.
 */
static void
choose_leaders(Partitioner *p, Shuffle *part, uint64 nrows, int depth)
{
	pg_prng_state random = seed_generator(nrows * MAX_DEPTH + depth);
	int n = count_leaders(p, nrows, depth);

	for (int i = 0; i < n; i++)
	{
		shuffle_seek(part, pg_prng_uint64_range(&random, i * nrows / n, (i + 1) * nrows / n - 1));
		(void) shuffle_read(part, row_at(p, p->columns.rows, i), 1);
	}
	prepare_columns(p, n);
}

/*
 * Reads the next rows of the current bucket into p->tile, at most `most`, and finds their `fanout`
 * nearest leaders. Returns the number of rows.
 */
static int
find_leaders(Partitioner *p, Shuffle *part, uint64 most, int fanout, Assignment *found)
{
	int n = shuffle_read(part, p->tile, (int) Min(most, PANEL_QUERIES));

	compare_tile(p, p->tile, n, p->columns.prepared.n, p->dist);
	for (int i = 0; i < n; i++)
		find_nearest(p, row_at(p, p->tile, i)->node, p->queries[i],
					 p->dist + i * p->columns.prepared.width, -1, fanout, found[i].parts);
	return n;
}

/*
 * Assigns the next `count` elements of the current graph to its parts, whose numbers begin with
 * `first`. If there are several, their leaders have been chosen.
 */
static void
assign_rows(Partitioner *p, uint64 count, uint32 first, int nparts)
{
	GraphBuild *build = p->build;

	while (count > 0)
	{
		Assignment found[PANEL_QUERIES] = {0};
		int fanout = nparts > 1 ? first_fanout(nparts) : 1;
		int n = nparts > 1 ? find_leaders(p, build->graphs, count, fanout, found)
						   : shuffle_read(build->graphs, p->tile, 1);

		for (int i = 0; i < n; i++)
		{
			Assignment *assignment = shuffle_add(build->assigned, 0);

			for (int j = 0; j < FIRST_FANOUT; j++)
				assignment->parts[j] = j < fanout ? first + found[i].parts[j] : NO_PART;
			memcpy(assignment + 1, row_at(p, p->tile, i), build->part_row_size);
		}
		count -= n;
	}
}

/*
 * Each process visits all graphs, and so counts their elements and parts in the same way. It takes
 * ASSIGN_ROWS consecutive elements at a time, which may be a piece of a graph or many small graphs.
 */
void
graph_assign_parts(GraphBuild *build)
{
	Partitioner *p = partitioner_create(build);
	uint64 next = pg_atomic_fetch_add_u64(&build->counters->assigned, ASSIGN_ROWS);
	uint64 first_row = 0;
	uint32 first_part = 0;
	uint64 nrows;

	while ((nrows = shuffle_visit_bucket(build->graphs)) > 0)
	{
		int nparts = nrows > LEAF_ROWS ? count_leaders(p, nrows, 0) : 1;
		uint64 end = first_row + nrows;

		if (next < end && nparts > 1)
			choose_leaders(p, build->graphs, nrows, 0);
		while (next < end)
		{
			uint64 count = Min(ASSIGN_ROWS - next % ASSIGN_ROWS, end - next);

			shuffle_seek(build->graphs, next - first_row);
			assign_rows(p, count, first_part, nparts);
			next += count;
			if (build->is_leader)
				progress_input(next * build->part_row_size,
							   shuffle_count(build->graphs) * build->part_row_size);
			if (next % ASSIGN_ROWS == 0)
				next = pg_atomic_fetch_add_u64(&build->counters->assigned, ASSIGN_ROWS);
		}
		first_row = end;
		first_part += nparts;
	}
}

void
graph_fill_parts(GraphBuild *build, int round)
{
	Assignment *assignment = palloc(sizeof(Assignment) + build->part_row_size);
	PartRow *row = (PartRow *) (assignment + 1);

	shuffle_seek(build->assigned, 0);
	while (shuffle_read(build->assigned, assignment, 1) > 0)
		for (int j = 0; j < FIRST_FANOUT && assignment->parts[j] != NO_PART; j++)
			if (assignment->parts[j] % PART_ROUNDS == round)
			{
				row->is_home = j == 0;
				memcpy(shuffle_add(build->parts[round], assignment->parts[j] / PART_ROUNDS), row,
					   build->part_row_size);
			}
}

/* Adds each row of the current bucket to the buckets of its nearest leaders. */
static void
split(Partitioner *p, Shuffle *part, uint64 nrows, int depth, Shuffle *subparts)
{
	choose_leaders(p, part, nrows, depth);
	shuffle_seek(part, 0);
	while (nrows > 0)
	{
		Assignment found[PANEL_QUERIES];
		int n = find_leaders(p, part, nrows, fanout_at(depth), found);

		for (int i = 0; i < n; i++)
		{
			PartRow *row = row_at(p, p->tile, i);

			for (int j = 0; j < fanout_at(depth); j++)
			{
				memcpy(shuffle_add(subparts, found[i].parts[j]), row, p->build->part_row_size);
				row->is_home = false;
			}
		}
		nrows -= n;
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
		split(p, parts, nrows, depth, subparts);
		shuffle_end_writing(subparts);
		shuffle_begin_reading(subparts, NULL);
		compare_parts(p, subparts, nrows, depth + 1);
		shuffle_reset(subparts);
	}
}

void
graph_compare_parts(GraphBuild *build, int round)
{
	compare_parts(partitioner_create(build), build->parts[round], 0, 1);
}
