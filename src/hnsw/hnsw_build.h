/*
 * hnsw_build.h: builds the graph of an hnsw index from overlapping partitions. The README explains
 * the algorithm.
 */
#ifndef HNSWC_HNSW_BUILD_H
#define HNSWC_HNSW_BUILD_H

#include "postgres.h"

#include "index/build/build.h"
#include "hnsw/build/centroids.h"
#include "index/build/shuffle.h"
#include "hnsw/graph/node_set.h"
#include "hnsw/node/node.h"

/* The steps after the table scan, and the buckets and records of the shuffle that each writes. */
typedef enum GraphStep
{
	STEP_WRITE,   /* for each graph, the PartRows of its elements */
	STEP_SPLIT,   /* for each part, the PartRows of its elements */
	STEP_COMPARE, /* for each range of elements, their CandidateEdges */
	STEP_SELECT,  /* for each layer and range of elements, those that are Chosen */
	STEP_INSERT,
} GraphStep;

#define GRAPH_STEPS (STEP_INSERT + 1)

/* An element in a part of its graph. */
typedef struct PartRow
{
	NodeId node;
	uint32 is_home; /* 1 in the part of the nearest leader in each split so far; else 0 */
	char code[FLEXIBLE_ARRAY_MEMBER];
} PartRow;

/* A candidate for the neighbors of an element. An element may be its own candidate. */
typedef struct CandidateEdge
{
	NodeId node;
	NodeId candidate;
} CandidateEdge;

/* An element that needs a search of the graph. */
typedef struct Chosen
{
	NodeId node;
	bool is_inserted;
	bool is_short; /* it gets links by L2 */
} Chosen;

/* The state of one process of a build. */
typedef struct GraphBuild
{
	IndexState *state;
	PageStore *pages;
	const Quantizer *quantizer; /* of the index's codes */
	Size part_row_size;
	Size memory;              /* this process's part of maintenance_work_mem, in bytes */
	pg_atomic_uint32 *nparts; /* counts the parts of all processes */
	Shuffle *shuffles[GRAPH_STEPS - 1];
	struct GraphRows *rows;
	NodeSet elements; /* only in the leader */
} GraphBuild;

/*
 * Number of elements whose candidate edges are in one bucket, so that they fit into the CPU's
 * cache.
 */
#define RANGE_ELEMENTS 1024

/* Returns the number of addresses in a range of RANGE_ELEMENTS elements and their vector pages. */
static inline uint32
graph_range_size(const PageLayout *layout)
{
	return RANGE_ELEMENTS *
		   (1 + (uint32) (layout->slots_per_page * usual_vector_size(layout) / PAGE_STREAM_SIZE));
}

/* hnsw_build.c */


/*
 * Returns the bytes of maintenance_work_mem with which a build reads as large a sample as it can
 * use.
 */
extern double graph_build_memory(const IndexParams *params, double rows);

/* graph_rows.c */

/* Allocates the state for the following two functions, in the current context. */
extern struct GraphRows *graph_rows_create(GraphBuild *build, const Clusters *clusters);
/* Encodes a row and adds it to the sort. Adds its key to the index if that is new. */
extern void graph_rows_add(GraphBuild *build, const IndexRow *row, RowSort *sort);
/*
 * STEP_WRITE: writes the rows as elements without links, sets build->elements, and ends the sort.
 */
extern void graph_rows_write(GraphBuild *build, RowSort *sort, Shuffle *graphs);

/* graph_parts.c */

/* STEP_SPLIT: divides each graph into overlapping parts. */
extern void graph_split_graphs(GraphBuild *build, Shuffle *graphs, Shuffle *parts);
/*
 * STEP_COMPARE: divides each part into leaves, and adds candidate edges between near elements of a
 * leaf.
 */
extern void graph_compare_parts(GraphBuild *build, Shuffle *parts, Shuffle *edges);

/* graph_links.c */

/* STEP_SELECT: writes the links of each element, and chooses the elements to be inserted. */
extern void graph_select_links(GraphBuild *build, Shuffle *edges, Shuffle *chosen);
/* STEP_INSERT: gives the chosen elements their upper nodes and further links. */
extern void graph_insert_chosen(GraphBuild *build, Shuffle *chosen);
/* Adds links to all elements that cannot be reached. Empties build->elements. */
extern void graph_connect(GraphBuild *build);

#endif /* HNSWC_HNSW_BUILD_H */
