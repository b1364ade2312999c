/*
 * graph.h: the hierarchical navigable small world graph, independent of where its nodes are stored.
 *
 * Every layer is a plain graph of nodes. An element has a separate node on each of its layers. A
 * node above layer 0 holds a copy of the element's code and the address of the element's node one
 * layer down. The functions here search a layer, select neighbors, insert an element, and repair
 * the graph around removed nodes. They access nodes only through GraphStore, which works in
 * batches. src/hnsw/node implements it on the pages of an index.
 *
 * Invariants: no lock and no pin is held between two calls of the store. A neighbor list is
 * changed only by GraphStore.relink, a compare-and-write: if the list has changed since it was
 * read, it is read again. A node is written complete with its links before another node points to
 * it.
 *
 * Source: Malkov and Yashunin, "Efficient and robust approximate nearest neighbor search using
 * Hierarchical Navigable Small World graphs" (2016). The terms m, ef, layer, entry point and
 * neighbor are the paper's.
 */
#ifndef HNSWC_GRAPH_H
#define HNSWC_GRAPH_H

#include "postgres.h"

#include "index/early_termination.h"
#include "scan/candidates.h"
#include "scan/visited.h"
#include "quantize/metric.h"

#define GRAPH_MIN_M 2
#define GRAPH_MAX_M 100
#define GRAPH_MIN_EF_CONSTRUCTION 4
#define GRAPH_MAX_EF_CONSTRUCTION 1000
#define GRAPH_MAX_LINKS (2 * GRAPH_MAX_M)
/*
 * With m = 2, the smallest, a layer has about 33 % of the nodes of the layer below: 32 layers
 * are enough for any number of nodes that have an address.
 */
#define GRAPH_MAX_LAYER 31

/* Maximum number of neighbors of a node: 2m on layer 0, m above. */
#define GRAPH_CAPACITY(m, layer) ((layer) == 0 ? 2 * (m) : (m))

#define CANDIDATE_EXPANDED 0x0001 /* its neighbors have been visited */
#define CANDIDATE_DEAD \
	0x0002 /* removed: searches pass through it, but it is no result and gets no new links */

/* Maximum number of nodes that a descent keeps on a layer. */
#define GRAPH_MAX_BREADTH 16
/*
 * With inner products, a vector that is longer than its neighbors by this factor is among the best
 * for queries that come nowhere near these. One that is shorter by it can hardly compete with them
 * for links. See "Inner products" in the README.
 */
#define GRAPH_LONG_FACTOR 1.3f
/*
 * An element's vector is kept if it has this number of near-duplicates. Smaller groups fit into any
 * pool, and scans read them from the table.
 */
#define GRAPH_MIN_GROUP 4
/* Pool size of a detour, on all layers. Twice as many nodes find hardly more. */
#define GRAPH_DETOUR_EF 8

/* The value of a node that GraphStore.codes returns. */
typedef enum NodeValue
{
	NODE_CODE,
	NODE_COPY,   /* its vector, or NULL if the store has none for it */
	NODE_VECTOR, /* its vector, or else its decoded code in the same format */
} NodeValue;

#define CANDIDATE_ESTIMATED 0x0008 /* in a search by vectors: the node has none */
#define CANDIDATE_TAKEN 0x0004     /* for callers that continue a search: it has been used */

/* Stays a neighbor even if the selection would reject it. */
#define CANDIDATE_KEPT 0x0040

/* Generation argument of GraphStore.neighbors that matches every generation. */
#define GENERATION_ANY (-1)

typedef struct GraphStore GraphStore;
typedef struct ClusterDetector ClusterDetector;

/* A vector that is searched for. */
typedef struct GraphQuery
{
	const CodeQuery *by_code;
	/* for exact distances, if codes cannot tell nodes apart; NULL if the store has no vectors */
	const CodeQuery *by_vector;
	float length; /* of the vector */
} GraphQuery;

/* An element that is being inserted, or that gets a node on another layer. */
typedef struct GraphElement
{
	const void *code;   /* made by the store's quantizer; searches estimate distances from it */
	const void *vector; /* made by its vector_quantizer, if it has one */
	const struct NewElement
		*stored;            /* the values that the store keeps; the graph does not use them */
	NodeId base;            /* its node on layer 0; NODE_NONE if not created yet */
	bool is_near_duplicate; /* of several others, so that the store has to keep its vector */
} GraphElement;

/*
 * Access to the nodes of a graph. All functions may raise errors (a corrupted page, an interrupt).
 * `layer` is the layer that the caller is searching: nodes that are no longer on it, because their
 * slot was reused, are skipped.
 */
struct GraphStore
{
	const Quantizer *quantizer; /* makes the codes of the nodes */
	/*
	 * Makes the elements' vectors, if the codes of `quantizer` are not exact; NULL: vectors cannot
	 * be read.
	 */
	const Quantizer *vector_quantizer;
	int m;
	double size; /* approximate number of nodes of all graphs; only for allocating memory */
	const MetricProperties *metric; /* its last fields control the selection of neighbors */

	/*
	 * Computes the distances of nodes. Writes one candidate for each node that is still on the
	 * layer, and returns their number.
	 */
	int (*visit)(GraphStore *store, const CodeQuery *query, int layer, const NodeId *nodes, int n,
				 Candidate *out);
	/* Starts to fetch nodes, from memory or disk, that will be passed to visit() or codes(). */
	void (*fetch)(GraphStore *store, const NodeId *nodes, int n);

	/* Starts to fetch the links of a node that will probably be passed to neighbors(). */
	void (*fetch_links)(GraphStore *store, NodeId node, int layer);
	/*
	 * Copies a node's neighbor list to `out`, which has room for the node's capacity. Returns its
	 * length; 0 if the slot's generation has changed.
	 */
	int (*neighbors)(GraphStore *store, NodeId node, int layer, int generation, NodeId *out);
	/*
	 * Sets codes[i] to the code or the vector of nodes[i]; NULL if the node
	 * is no longer on the layer. The pointers are valid until the next call. Codes
	 * may be read without a lock, so they only serve for estimates.
	 */
	void (*codes)(GraphStore *store, int layer, const NodeId *nodes, int n, NodeValue value,
				  const void **codes);
	/* Returns true if the store has a node's vector. The results of codes() stay valid. */
	bool (*has_vector)(GraphStore *store, int layer, NodeId node);
	/* Returns the same element's node one layer lower; NODE_NONE if it no longer exists. */
	NodeId (*down)(GraphStore *store, NodeId node, int layer);

	/*
	 * Returns the node on layer 0 of a random element, and selects its graph as the current one, to
	 * which entry() and set_entry() refer. NODE_NONE if none is found.
	 */
	NodeId (*random)(GraphStore *store);
	/* Returns the entry point and sets its layer; NODE_NONE and -1 if the graph is empty. */
	NodeId (*entry)(GraphStore *store, int *layer);
	/* Makes `node` the entry point if that is still `expected`. Returns false if not. */
	bool (*set_entry)(GraphStore *store, NodeId expected, NodeId node, int layer);

	/* Writes a node of an element, complete with its links, and returns its address. */
	NodeId (*create)(GraphStore *store, const GraphElement *element, int layer, NodeId below,
					 const NodeId *links, int n);
	/*
	 * Adds the new element to `node` as a duplicate if the index stores equal values for both.
	 * Returns false if not.
	 */
	bool (*absorb)(GraphStore *store, const GraphElement *element, NodeId node, int generation);
	/*
	 * Removes nodes from the array that are not live now, and returns how many are left. Nodes that
	 * get new links have to be checked in this way, because visit() may read a slot without a lock.
	 */
	int (*confirm)(GraphStore *store, int layer, NodeId *nodes, int n);
	/*
	 * Replaces the node's neighbor list by `wanted` if it is still `expected`. Returns false if
	 * the list has changed; true, without a change, if the node no longer exists. The lists may be
	 * empty, but not NULL.
	 */
	bool (*relink)(GraphStore *store, NodeId node, int layer, const NodeId *expected, int nexpected,
				   const NodeId *wanted, int nwanted);
};

/* Maximum number of links of a new node. */
static inline int
graph_new_links(const GraphStore *store, int layer)
{
	return store->metric->wide ? Min(GRAPH_CAPACITY(store->m, layer), GRAPH_MAX_M) : store->m;
}

/*
 * Bounds a pool by distance: nodes farther than `ratio` times the distance of the rank-th nearest
 * are discarded. Distances are counted from `base`, the distance between equal vectors.
 */
typedef struct GraphBound
{
	int rank;  /* 0: the pool is not bounded */
	int least; /* this number of nearest nodes stays in the pool at any distance; may be 0 */
	float ratio;
	float base;
} GraphBound;

/*
 * A search for the nodes nearest to a query. The pool holds the ef nearest nodes found, sorted by
 * distance. All before the cursor are expanded. If `keep` is set, nodes that do not fit into the
 * pool are kept, so that the search can be continued.
 */
typedef struct GraphSearch
{
	GraphStore *store;
	GraphQuery query;
	int layer;
	int ef;
	GraphBound bound;
	bool keep;
	int64 visit_limit; /* stop after visiting this number of nodes on a layer; 0: no limit */
	/* stop when a node on layer 0 has exactly this distance by its code; NAN: never */
	float goal;

	VisitedSet visited;
	Candidate *candidates; /* sorted by dist */
	int ncandidates;
	int candidates_size;
	int nlive; /* those that are not dead: at most ef */
	int cursor;
	/* no candidate from this distance on can enter the pool; NAN if all can */
	float limit;
	Candidate *discarded; /* in no order */
	int ndiscarded;
	int discarded_size;
	int nearlier;   /* the first of `discarded`, found in other graphs: graph_search_set_aside() */
	int64 nvisited; /* nodes visited since the GraphSearch was created */
	/*
	 * Distances are computed from the vectors, because the codes do not distinguish the nearest
	 * ones. Once set on a layer, it stays set for the layers below.
	 */
	bool by_vectors;
	bool limited;        /* stopped by visit_limit or goal */
	int top;             /* layer of the entry point; -1 if the graph is empty */
	float nearest_entry; /* distance of the nearest live entry; INFINITY if there is none */
	int nentries;
	NodeId entries[GRAPH_MAX_BREADTH + 1]; /* nodes from which the search of a layer starts */
	NodeId batches[2][GRAPH_MAX_LINKS];
	Candidate found[GRAPH_MAX_LINKS];

	ClusterDetector *detector;
	/* of a detour: the width up to which a crowd counts as one node (near_duplicates.c); else 0 */
	float detour_diameter;
	struct GraphSearch *detour; /* makes the detours of this search; NULL until the first one */
} GraphSearch;

/*
 * Approximate memory that a search with `keep` takes for each visited node, in bytes: a candidate
 * and its place in the set of visited nodes.
 */
#define GRAPH_BYTES_PER_VISITED (sizeof(Candidate) + 3 * sizeof(NodeId))

/*
 * Maximum size of a pool that is bounded by distance, as a multiple of the ef that the bound was
 * computed for.
 */
#define GRAPH_MAX_EF_FACTOR 3

/* search.c */
/*
 * Allocates a search in the current memory context, to be used for any number of searches. `keep`:
 * see GraphSearch.
 */
extern GraphSearch *graph_search_create(GraphStore *store, bool keep);
/*
 * Finds the ef nodes of a layer that are nearest to a query: descends from the entry point to the
 * layer and searches it. Afterwards all nodes of the pool are expanded, unless the limit stopped
 * the search. Returns false, with an empty pool, if the graph has no such layer.
 *
 * With a bound that is not NULL and whose rank is not 0, the pool holds the nodes within the bound,
 * at most GRAPH_MAX_EF_FACTOR * ef live ones; `ef` is the value that the bound was computed for.
 */
extern bool graph_search(GraphSearch *search, const GraphQuery *query, int layer, int ef,
						 const GraphBound *bound);
/*
 * Continues a search until the pool holds the ef nearest nodes, without a bound. Discarded nodes
 * return to the pool. The caller may have emptied it before (ncandidates and nlive); its nodes do
 * not return. If the limit is reached, no further nodes are visited. Requires `keep`.
 */
extern void graph_search_continue(GraphSearch *search, int ef);
/*
 * Sorts the n nearest discarded candidates to the front of search->discarded. These narrowly missed
 * the pool by their estimated distance. Returns their number, less than n if fewer were discarded.
 */
extern int graph_search_runners_up(GraphSearch *search, int n);
/*
 * To search several graphs that have no node in common, call graph_search_set_aside() after
 * searching each, and graph_search_unite() at the end. The result is as if one search had found all
 * nodes. Requires `keep`.
 */
extern void graph_search_set_aside(GraphSearch *search);
extern void graph_search_unite(GraphSearch *search);
/* Visits n nodes of the search's layer and adds the live ones to its pool, at any distance. */
extern void graph_search_add(GraphSearch *search, NodeId *nodes, int n);

/* near_duplicates.c */

/* The effects of a crowd on the result of a search. */
typedef struct ClusterEffects
{
	/* if it may have kept the search from nearer nodes, GraphSearch.detour_diameter; else 0 */
	float detour_diameter;
	bool unordered; /* the errors of its estimates exceed their differences */
} ClusterEffects;

/* Allocates working memory for the next functions, in the current memory context. */
extern ClusterDetector *graph_detector_create(GraphStore *store);
/* Returns the length of a code's vector if distances are inner products, else 0. */
extern float graph_code_length(ClusterDetector *detector, const void *code);
/*
 * Returns the median length of three nodes from the first half of n candidates; `fallback` if they
 * are no longer on the layer. For inner products.
 */
extern float graph_usual_length(ClusterDetector *detector, int layer, const Candidate *candidates,
								int n, float fallback);
/* Examines the pool of a search that has ended. There are no effects unless a crowd fills it. */
extern ClusterEffects graph_detect_cluster(ClusterDetector *detector, const GraphSearch *search);
/*
 * Prepares nodes that a detour has found for its pool, and may reorder them. A node whose crowd has
 * a member there already gets an infinite distance: it is expanded only if the pool has room left.
 */
extern void graph_thin_clusters(ClusterDetector *detector, const GraphSearch *search,
								Candidate *found, int nfound);

/* early_termination.c */

/*
 * Measures reach by searches for random elements. `elements` is the approximate number of elements
 * in the graph and determines the number of searches. All of *termination is 0 if the graph is too
 * small, or if distances are inner products of vectors that differ in length.
 */
extern void graph_termination_measure(GraphStore *store, int dims, double elements,
									  TerminationStats *termination);

/* select_neighbors.c */

/* Working memory for selecting neighbors, reused from call to call. */
typedef struct GraphSelect
{
	GraphStore *store;
	bool by_vectors; /* compare candidates by their vectors, not by their codes */
	void *query_memory;
	void *scratch;
	int size; /* maximum number of candidates */
	Candidate *candidates;
	NodeId *nodes;
	const void **codes;
	const void **found_codes;
	const void **chosen_codes;
	float *distances;
	NodeId *rejected;
	struct SelectMatrix *matrix; /* NULL: codes are compared one by one */
} GraphSelect;

/* Allocates working memory for up to max_candidates, in the current memory context. */
extern GraphSelect *graph_select_create(GraphStore *store, int max_candidates);
/* Allocates memory that makes selections faster. It pays if there are many of them. */
extern void graph_select_use_matrices(GraphSelect *select);

/*
 * Selects the neighbors of a new node from candidates sorted by their distance to it (Algorithm 4
 * of the paper), at most graph_new_links(). Writes them to `chosen` and returns their number.
 *
 * A candidate is rejected if it is closer to a neighbor already chosen than to the new node, the
 * base: alpha * d(candidate, chosen) <= d(candidate, base). Ties reject, because otherwise equal
 * elements would link only to each other. With metric->fill, rejected candidates then fill up the
 * list, nearest first.
 *
 * `query` is the base. by_vectors says that the candidates' distances are from their vectors. If
 * they are not, and codes do not distinguish the nearest ones, the candidates are re-ranked by
 * their vectors, in place.
 */
extern int graph_select(GraphSelect *select, int layer, Candidate *candidates, int n,
						const GraphQuery *query, bool by_vectors, NodeId *chosen);

/* An existing node whose neighbors are selected again, and the candidates. */
typedef struct SelectAround
{
	NodeId base;
	int layer;
	/* Candidates; the base itself is skipped. The caller leaves out removed nodes. */
	const NodeId *nodes;
	int n;
	int nkept; /* the first nkept are always chosen, and may reject others */
	int limit;
} SelectAround;

/*
 * Writes the selected neighbors to `chosen`, at most around->limit. Returns their number; -1 if
 * the base is no longer on the layer.
 */
extern int graph_select_around(GraphSelect *select, const SelectAround *around, NodeId *chosen);

/* insert.c */

/* Working memory for inserting elements one after another. */
typedef struct GraphInsert
{
	GraphStore *store;
	GraphSearch *search;
	GraphSelect *select;
	int ef_construction;
	NodeId links[GRAPH_MAX_LAYER + 1][GRAPH_MAX_M];
	int nlinks[GRAPH_MAX_LAYER + 1];
	bool lost;     /* the last search started far from the nodes it found */
	bool is_short; /* inner products: the last element has links to far longer vectors */
} GraphInsert;

/* Allocates working memory for inserts, in the current memory context. */
extern GraphInsert *graph_insert_create(GraphStore *store, int ef_construction);
/*
 * Returns a random highest layer for a new element: floor(-ln(u) / ln(1.5 m)) where u = 1 - random,
 * and `random` is uniform in [0, 1). The paper's Algorithm 1 divides by ln(m). With ln(1.5 m) there
 * are 33 % fewer upper nodes and recall is the same. With ln(2m), recall is lower for a small ef
 * in data with clusters of near-duplicates.
 *
 * If `layers` is 1, the graph is flat: no node is above layer 1, which is a random sample of entry
 * points for layer 0. A smaller sample finds as much until rows are deleted. Then clusters are left
 * without an entry point: with one in (1.5 m)^2 elements, 20 % of the searches missed theirs.
 */
extern int graph_random_layer(int m, int layers, double random);
/* Returns the average number of nodes above layer 0 per element. */
static inline double
graph_upper_fraction(int m, int layers)
{
	return 1 / (1.5 * m - (layers == 0));
}
/*
 * Inserts an element with nodes on layer 0 to `layer`, or one layer higher or more if searches
 * would miss it otherwise. Sets element->base, unless the element was added to an equal one as a
 * duplicate. `query` is the element's vector, made by the store's quantizer.
 *
 * If element->base is set already, the element has a node on layer 0 but no other. That node gets
 * the links of a new one in addition to its own.
 */
extern void graph_insert(GraphInsert *insert, const GraphQuery *query, GraphElement *element,
						 int layer);
/*
 * Adds an element as a duplicate if a narrow search finds an equal one. Returns false if not. It is
 * faster than graph_insert(), and worth trying first if an equal element is expected.
 */
extern bool graph_insert_duplicate(GraphInsert *insert, const GraphQuery *query,
								   const GraphElement *element);

/* probe.c */

/* A vector as a query, and the memory for that. */
typedef struct GraphProbe
{
	GraphStore *store;
	GraphQuery query;
	void *query_memory;
	void *vector_query_memory;
	void *scratch;
	float *vector;
	int dims;
} GraphProbe;

/* Allocates a probe for vectors of `dims` dimensions, in the current memory context. */
extern GraphProbe *graph_probe_create(GraphStore *store, int dims);
/* Makes a vector the query. */
extern void graph_probe_vector(GraphProbe *probe, const float *vector);
/* Makes a node's vector the query. Returns false if the node is no longer on the layer. */
extern bool graph_probe_node(GraphProbe *probe, NodeId node, int layer);

/* insert.c */

/*
 * Adds links between an existing node and the neighbors that it would get if it were inserted now.
 * `probe` holds the vector of the node.
 */
extern void graph_reconnect(GraphInsert *insert, const GraphProbe *probe, NodeId node, int layer);

/* repair.c */

/* Returns true if a node is removed. */
typedef bool (*GraphDeadTest)(NodeId node, void *arg);

/* Working memory for repairing nodes one after another. */
typedef struct GraphRepair
{
	GraphStore *store;
	GraphSelect *select;
	GraphDeadTest is_dead;
	void *arg;
	VisitedSet met;
	NodeId *nodes; /* candidates */
	int nnodes;
	int nkept;         /* the first of `nodes`, which are neighbors already */
	bool needs_search; /* set by graph_repair_node() */
	NodeId *dead;      /* removed nodes, whose links lead to further candidates */
	int ndead;
	int size; /* room in `nodes` and in `dead` */
} GraphRepair;

/* Allocates working memory for repairs, in the current memory context. */
extern GraphRepair *graph_repair_create(GraphStore *store, GraphDeadTest is_dead, void *arg);
/*
 * Replaces a node's links to removed nodes. The new list is selected from its other neighbors and
 * from the neighbors of the removed nodes. Returns true if the list was changed. Then
 * repair->needs_search is set if searches may miss the node: the caller should call
 * graph_reconnect().
 */
extern bool graph_repair_node(GraphRepair *repair, NodeId node, int layer);

#endif /* HNSWC_GRAPH_H */
