/*
 * hnsw_build.h: builds the graph of an hnsw index from overlapping partitions. build/README
 * explains the algorithm.
 */
#ifndef HNSWC_HNSW_BUILD_H
#define HNSWC_HNSW_BUILD_H

#include "postgres.h"

#include "index/build/build.h"
#include "hnsw/build/clusters.h"
#include "index/build/shuffle.h"
#include "hnsw/node/node.h"

/*
 * Number of rounds in which parts are compared. Each row is in several parts, so all parts together
 * would be the largest temporary file. With 12 rounds, the candidate edges are.
 */
#define PART_ROUNDS 12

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
	uint16 node;         /* within its range */
	uint16 candidate[2]; /* a NodeId, without its alignment */
} CandidateEdge;

/* A link that an element has selected, for the element to which it leads. */
typedef struct BackLink
{
	NodeId source;
	uint16 node; /* within its range */
	uint16 rank; /* position in the source's list */
} BackLink;

/* An element that needs a search of the graph. */
typedef struct Chosen
{
	NodeId node;
	bool is_inserted;
	bool is_short; /* it gets links by L2 */
} Chosen;

/* Counters by which the processes of a build divide their work. */
typedef struct GraphCounters
{
	pg_atomic_uint32 ngraphs;  /* graphs of keys that have got a number */
	pg_atomic_uint64 assigned; /* elements that have been taken by graph_assign_parts() */
} GraphCounters;

/* The state of one process of a build. */
typedef struct GraphBuild
{
	Relation heap;
	IndexState *state;
	PageStore *pages;
	Size part_row_size;
	int nprocesses;
	bool is_leader;
	Size memory; /* this process's part of maintenance_work_mem, in bytes */
	GraphCounters *counters;
	struct GraphRows *rows;

	/* The results of the steps, with their buckets and records. */
	Shuffle *table;              /* for each cluster or some keys, the rows of the table */
	Shuffle *graphs;             /* for each graph, the PartRows of its elements */
	Shuffle *assigned;           /* not shared, one bucket: PartRows with their parts */
	Shuffle *parts[PART_ROUNDS]; /* for each part of a round, the PartRows of its elements */
	Shuffle *edges;              /* for each range of elements, their CandidateEdges */
	Shuffle *back;               /* for each range of elements, their BackLinks */
	Shuffle *chosen;             /* for each layer and range of elements, those that are Chosen */
} GraphBuild;

/* Maximum number of clusters. It limits the sample, and the time to find a row's cluster. */
#define MAX_CLUSTERS 4096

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

/* Returns the bytes that the temporary files of a build take at most at the same time. */
extern double graph_build_files(const IndexParams *params, double rows);

/* graph_rows.c */

/* Returns the size of a record of GraphBuild.table in bytes. */
extern Size graph_row_size(const PageLayout *layout);
/* Allocates the state for the following two functions, in the current context. */
extern struct GraphRows *graph_rows_create(GraphBuild *build, const Clusters *clusters);
/*
 * Encodes a row and adds it to build->table. Adds its key to the index if that is new, and also the
 * row if it has no vector.
 */
extern void graph_rows_add(GraphBuild *build, const IndexRow *row);
/*
 * Writes the rows of build->table as elements without links, and adds these to build->graphs. May
 * read rows of the table again, and evaluate the index's expression for them.
 */
extern void graph_rows_write(GraphBuild *build);

/* graph_parts.c */

/*
 * Number of parts that an element is in, unless its graph is small. With 6, the leaves lack a fifth
 * of a row's ten nearest rows, and with 12 a tenth. These are the links between topics, so that
 * short queries then need two thirds of the estimates.
 */
#define FIRST_FANOUT 12

/* The start of a record of GraphBuild.assigned. A PartRow follows. */
typedef struct Assignment
{
	uint32 parts[FIRST_FANOUT]; /* the nearest first; NO_PART if there are no more */
} Assignment;

#define NO_PART PG_UINT32_MAX

/* Finds the overlapping parts for some elements of build->graphs, and adds to build->assigned. */
extern void graph_assign_parts(GraphBuild *build);
/* Copies the elements of build->assigned to their parts in build->parts[round]. */
extern void graph_fill_parts(GraphBuild *build, int round);
/*
 * Divides each part of build->parts[round] into leaves. Adds candidate edges between near elements
 * of a leaf to build->edges.
 */
extern void graph_compare_parts(GraphBuild *build, int round);
/* Returns the expected number of candidate edges of an element. */
extern double graph_expected_edges(const IndexParams *params);

/* graph_links.c */

/*
 * Writes the links of the elements of build->edges, and adds the first half of each list to
 * build->back. Adds the elements that need a search to build->chosen.
 */
extern void graph_select_links(GraphBuild *build);
/* Puts the links of build->back into the second halves of the lists, the lowest ranks first. */
extern void graph_link_back(GraphBuild *build);
/* Gives the elements of build->chosen their upper nodes and further links. */
extern void graph_insert_chosen(GraphBuild *build);
/* Adds links to all elements that cannot be reached. */
extern void graph_connect(GraphBuild *build);

#endif /* HNSWC_HNSW_BUILD_H */
