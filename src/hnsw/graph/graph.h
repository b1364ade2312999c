/*
 * graph.h: the hierarchical navigable small world graph, independent of where its nodes are stored.
 *
 * The functions here search a layer, select neighbors, insert an element, and repair the graph
 * around removed nodes. They access nodes only through GraphStore. The README has the terms and the
 * invariants.
 *
 * Source: Malkov and Yashunin, "Efficient and robust approximate nearest neighbor search using
 * Hierarchical Navigable Small World graphs" (2016). The terms m, ef, layer, entry point and
 * neighbor are the paper's.
 */
#ifndef HNSWC_GRAPH_H
#define HNSWC_GRAPH_H

#include "postgres.h"

#include "hnsw/graph/frontier.h"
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
 * Highest layer number. With the smallest m, 2, a layer has about 33 % of the nodes of the layer
 * below, so 32 layers are enough for all nodes that a NodeId can address.
 */
#define GRAPH_MAX_LAYER 31

/* Maximum number of elements whose 1-bit codes are estimated together. */
#define ONE_BIT_QUEUE (2 * GRAPH_MAX_LINKS)

/* Maximum number of neighbors of a node: 2m on layer 0, m above. */
#define GRAPH_CAPACITY(m, layer) ((layer) == 0 ? 2 * (m) : (m))

/* Candidate.flags: the search has already followed the node's links. */
#define CANDIDATE_EXPANDED 0x0001
/* Candidate.flags: the node is dead. Searches pass through it, but do not return it. */
#define CANDIDATE_DEAD 0x0002

/* Candidate.flags: the element is live, but the next VACUUM will probably remove it. */
#define CANDIDATE_OBSOLETE 0x0080

/* Maximum number of nodes of an upper layer from which the search of the next one starts. */
#define GRAPH_MAX_BREADTH 16
/*
 * Ratio of norms beyond which a vector counts as much longer or shorter than its neighbors. See
 * "Inner products" in the README.
 */
#define GRAPH_LONG_FACTOR 1.3f
/*
 * If a new element has at least this number of near-duplicates, the index stores its vector even
 * with `rerank = table`. A smaller group fits into a search's candidate list, and scans re-rank it
 * from the table.
 */
#define GRAPH_MIN_GROUP 4
/* The ef of a detour, on all layers. Twice the size hardly improves recall. */
#define GRAPH_DETOUR_EF 8

/* Selects the representation of a node's vector that GraphStore.codes returns. */
typedef enum NodeValue
{
	NODE_CODE,
	NODE_ONE_BIT, /* the 1-bit code of an element; not NULL even if that no longer exists */
	NODE_COPY,    /* the unquantized vector; NULL if the index does not store it */
	NODE_VECTOR,  /* like NODE_COPY, but a missing vector is replaced by the decoded code */
} NodeValue;

/*
 * Candidate.flags: the distance is an estimate despite GraphSearch.by_vectors, because the index
 * does not store the vector of this node.
 */
#define CANDIDATE_ESTIMATED 0x0008
/*
 * Candidate.flags: the scan has queued this candidate for re-ranking, and must not queue it again
 * after graph_search_continue().
 */
#define CANDIDATE_TAKEN 0x0004

/* Candidate.flags: an existing neighbor that neighbor selection must not prune. */
#define CANDIDATE_KEPT 0x0040

/*
 * `generation` argument of GraphStore.neighbors that skips the check whether the node's slot has
 * been reused for another node.
 */
#define GENERATION_ANY (-1)

typedef struct GraphStore GraphStore;
typedef struct ClusterDetector ClusterDetector;
struct DeadNodes;
struct NodeSet;

/* The query vector of a search, prepared for computing distances to nodes. */
typedef struct GraphQuery
{
	const CodeQuery *by_code;
	/* for exact distances to stored vectors; NULL if the store has none */
	const CodeQuery *by_vector;
	float length; /* Euclidean norm of the query vector */
} GraphQuery;

/* An element that is being inserted, or that gets a node on another layer. */
typedef struct GraphElement
{
	/* the vector as encoded by GraphStore.quantizer; searches estimate distances from it */
	const void *code;
	/* the vector as encoded by GraphStore.vector_quantizer, unless that is NULL */
	const void *vector;
	/* the table row's data, passed through to GraphStore.create() and GraphStore.absorb() */
	const struct NewElement *stored;
	NodeId base; /* the element's node on layer 0; NODE_NONE if not created yet */
	/* codes cannot tell the element from its neighbors, so the index must store its vector, too */
	bool is_near_duplicate;
} GraphElement;

/*
 * Access to the nodes of a graph. All functions may raise errors (a corrupted page, an interrupt).
 * `layer` is the layer that the caller is searching: nodes that are no longer on it, because their
 * slot was reused, are skipped.
 */
struct GraphStore
{
	const Quantizer *quantizer; /* encodes vectors as the codes that nodes hold */
	/*
	 * Encodes the unquantized vectors that the index may store in addition to the codes. NULL if
	 * the codes are exact, or if vectors cannot be read.
	 */
	const Quantizer *vector_quantizer;
	int m;
	/* approximate number of nodes in the whole index; only used to size the visited set */
	double size;
	/* approximate end of the addresses of nodes; only used to choose the kind of visited set */
	double end;
	/* the distance metric, with its settings for how strictly neighbor lists are pruned */
	const MetricProperties *metric;

	/*
	 * Estimates the distances from the query to n nodes by their codes. Writes one candidate to
	 * `out` for each node that is still on the layer, and returns their number.
	 */
	int (*visit)(GraphStore *store, const CodeQuery *query, int layer, const NodeId *nodes, int n,
				 Candidate *out);
	/* Starts to fetch nodes, from memory or disk, that will be passed to visit() or codes(). */
	void (*fetch)(GraphStore *store, const NodeId *nodes, int n);
	/*
	 * For a caller that is about to read `node`, and then the following members of a set in
	 * ascending order: starts to read their pages from disk.
	 */
	void (*read_ahead)(GraphStore *store, const struct NodeSet *set, NodeId node);

	/*
	 * Starts to fetch the 1-bit codes of n elements, and queues them for the next estimate(). The
	 * queue has room for ONE_BIT_QUEUE.
	 */
	void (*fetch_one_bit)(GraphStore *store, const NodeId *nodes, int n);
	/*
	 * Estimates the distances from the query to the queued elements by their 1-bit codes, without
	 * reading the nodes, which may no longer exist. Writes a candidate for each to `out`, whose
	 * `bound` is the standard deviation of the estimate, and returns their number. NULL if the
	 * elements have no 1-bit codes.
	 */
	int (*estimate)(GraphStore *store, const CodeQuery *query, Candidate *out);

	/* Starts to fetch the links of a node that will probably be passed to neighbors(). */
	void (*fetch_links)(GraphStore *store, NodeId node, int layer);
	/*
	 * Copies a node's neighbor list to `out`, which has room for the node's capacity. Returns its
	 * length; 0 if the node's slot has been reused, so that its reuse counter is no longer
	 * `generation`.
	 */
	int (*neighbors)(GraphStore *store, NodeId node, int layer, int generation, NodeId *out);
	/*
	 * Sets codes[i] to the code or the vector of nodes[i], as `value` requests; NULL if the node is
	 * no longer on the layer. The pointers are valid until the next call. Codes may be read without
	 * a lock, so they only serve for estimates.
	 */
	void (*codes)(GraphStore *store, int layer, const NodeId *nodes, int n, NodeValue value,
				  const void **codes);
	/*
	 * Returns true if the index stores the node's vector in addition to its code. Does not
	 * invalidate the pointers that codes() has returned.
	 */
	bool (*has_vector)(GraphStore *store, int layer, NodeId node);
	/* Returns the same element's node one layer lower; NODE_NONE if it no longer exists. */
	NodeId (*down)(GraphStore *store, NodeId node, int layer);

	/*
	 * Returns the node on layer 0 of a random element; NODE_NONE if none is found. An index with
	 * key columns has a graph for each key: afterwards entry() and set_entry() use the node's
	 * graph.
	 */
	NodeId (*random)(GraphStore *store);
	/* Returns the entry point and sets its layer; NODE_NONE and -1 if the graph is empty. */
	NodeId (*entry)(GraphStore *store, int *layer);
	/*
	 * Makes `node` the entry point. Returns false, without a change, if the current entry point is
	 * not `expected`.
	 */
	bool (*set_entry)(GraphStore *store, NodeId expected, NodeId node, int layer);

	/* Writes a node of an element, complete with its links, and returns its address. */
	NodeId (*create)(GraphStore *store, const GraphElement *element, int layer, NodeId below,
					 const NodeId *links, int n);
	/*
	 * If the index would store equal values for `element` and `node`, adds the element's table row
	 * to the rows that share `node`, so that it needs no node of its own. Returns true if the row
	 * was added.
	 */
	bool (*absorb)(GraphStore *store, const GraphElement *element, NodeId node, int generation);
	/*
	 * Drops the nodes that VACUUM has removed or is removing from `nodes`, and returns how many are
	 * left. Call it before linking to nodes that a search has found: visit() may read a node
	 * without a lock, so its result may be out of date.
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

/* Returns true if a list of n neighbors contains `target`. */
static inline bool
graph_has_link(const NodeId *links, int n, NodeId target)
{
	for (int i = 0; i < n; i++)
		if (links[i] == target)
			return true;
	return false;
}

/*
 * Maximum number of links of a new node. With only m on layer 0, a graph that inserts have filled
 * has fewer links than a built one. A quarter more raises its default recall in minilm-384 by
 * 0.002 to 0.005, and inserts take about a tenth more time.
 */
static inline int
graph_new_links(const GraphStore *store, int layer)
{
	int on_base = store->metric->wide ? GRAPH_CAPACITY(store->m, 0) : store->m + store->m / 4;

	return layer == 0 ? Min(on_base, GRAPH_MAX_M) : store->m;
}

/*
 * Early termination of a search: nodes farther than `ratio` times the distance of the rank-th
 * nearest node are discarded from the candidate list. The ratio applies after subtracting `base`,
 * the smallest possible distance. That is negative for inner products (vectors of the same
 * direction), and 0 for other metrics.
 */
typedef struct GraphBound
{
	int rank; /* 0 turns early termination off */
	/* this number of nearest nodes stays in the candidate list at any distance; may be 0 */
	int least;
	int most; /* maximum number of live nodes in the candidate list; it replaces ef */
	float ratio;
	float base;
} GraphBound;

/* Options of a search. All fields but `wanted` may be zero. */
typedef struct SearchOptions
{
	/*
	 * Number of nearest nodes that the caller needs, at least 1. A node is visited if its 1-bit
	 * code leaves even a small chance that it is among them. The rest of the candidate list may
	 * lack nodes whose 1-bit codes make them look farther than they are.
	 */
	int wanted;
	GraphBound bound;  /* only for the last layer */
	int64 visit_limit; /* stop after visiting this number of nodes on a layer; 0: no limit */
	/*
	 * With has_goal, stop at a live node of the last layer whose estimated distance is exactly
	 * `goal`. If that is the distance of the query's own code, the node may be a duplicate.
	 */
	bool has_goal;
	float goal;
	float detour_diameter; /* positive only in a detour; see ClusterEffects */
	/* ignore an obsolete element if this number of nearer ones are candidates; 0: never */
	int most_obsolete;
} SearchOptions;

/*
 * A search for the nodes nearest to a query. All candidates before `cursor` are expanded. If `keep`
 * is set, nodes that do not fit into the candidate list are saved in `discarded`, so that the
 * search can be continued with a larger ef. Only search.c writes these fields.
 */
typedef struct GraphSearch
{
	GraphStore *store;
	bool keep;
	GraphQuery query;
	int layer;
	int ef;
	SearchOptions options; /* for this layer */

	VisitedSet visited;    /* includes the nodes of `frontier` */
	Candidate *candidates; /* sorted by dist */
	int ncandidates;
	int candidates_size;
	int nlive; /* number of live candidates; at most ef */
	int cursor;
	/* nodes at this distance or beyond cannot enter the candidate list; NAN if all can */
	float limit;
	Candidate *discarded; /* visited nodes too far for the candidate list; unsorted */
	int ndiscarded;
	int discarded_size;
	Frontier frontier; /* neighbors of expanded nodes of which only the 1-bit code has been read */
	int64 nvisited;    /* nodes added to `visited` since the GraphSearch was created */
	/* distances are computed from stored vectors, on this layer and those below */
	bool by_vectors;
	bool limited; /* the search was stopped early by visit_limit or goal */
	int top;      /* layer of the entry point; -1 if the graph is empty */
	/* distance from the query to the nearest live node of `entries`; INFINITY if none is live */
	float nearest_entry;
	int nentries;
	NodeId entries[GRAPH_MAX_BREADTH + 1]; /* nodes from which the search of a layer starts */
	NodeId batches[2][GRAPH_MAX_LINKS];
	Candidate found[GRAPH_MAX_LINKS];

	ClusterDetector *detector;
	/* further searches that this one runs; NULL until needed */
	struct GraphSearch *detour;
	struct GraphSearch *part; /* for each graph of graph_search_several() */
} GraphSearch;

/*
 * Approximate memory that a search that can be continued (GraphSearch.keep) takes for each visited
 * node, in bytes: a candidate and its place in the set of visited nodes.
 */
#define GRAPH_BYTES_PER_VISITED (sizeof(Candidate) + 3 * sizeof(NodeId))

/*
 * With early termination (GraphBound), the candidate list is limited by distance instead of by ef.
 * This is its maximum length, as a multiple of the requested ef.
 */
#define GRAPH_MAX_EF_FACTOR 3

/* search.c */
/*
 * Allocates a search in the current memory context, to be used for any number of searches. If
 * `keep` is set, discarded candidates are saved, as graph_search_continue() requires.
 */
extern GraphSearch *graph_search_create(GraphStore *store, bool keep);
/*
 * Finds the ef nodes of a layer that are nearest to a query: descends from the entry point to the
 * layer and searches it. Afterwards the result is in search->candidates, and the links of all
 * candidates have been followed, unless search->limited is set. Returns false, with an empty
 * candidate list, if the graph has no such layer.
 *
 * With options->bound, the result is the nodes within the bound, and `ef` is their expected number.
 */
extern bool graph_search(GraphSearch *search, const GraphQuery *query, int layer, int ef,
						 const SearchOptions *options);
/*
 * Like graph_search() on layer 0, for n graphs of an index with key columns. Calls use_graph() with
 * 0 to n - 1 to turn the store to each. The result is as if one search had found all their nodes.
 * Requires search->keep.
 */
extern void graph_search_several(GraphSearch *search, const GraphQuery *query, int ef,
								 const SearchOptions *options, int n,
								 void (*use_graph)(void *arg, int number), void *arg);
/* Moves the nearest discarded nodes to the candidate list, up to ef. Requires search->keep. */
extern void graph_search_extend(GraphSearch *search, int ef);
/*
 * Continues a search, without early termination, until the candidate list holds the ef nearest
 * nodes. Discarded nodes return to the list. `wanted` replaces SearchOptions.wanted. No further
 * nodes are visited once visit_limit is reached. Requires search->keep.
 */
extern void graph_search_continue(GraphSearch *search, int ef, int wanted);
/* Like graph_search_continue(), but forgets the present candidates, and finds the next ef nodes. */
extern void graph_search_next(GraphSearch *search, int ef, int wanted);
/* Returns true if a search has found nodes that are not in its candidate list. */
static inline bool
graph_search_has_more(const GraphSearch *search)
{
	return search->ndiscarded > 0 || search->frontier.n > 0;
}
/*
 * Visits all nodes of search->frontier, without following their links. Afterwards all nodes that
 * the search has found are candidates or discarded. Requires search->keep.
 */
extern void graph_search_visit_frontier(GraphSearch *search);
/*
 * Sorts the n nearest discarded candidates to the front of search->discarded. They narrowly missed
 * the candidate list by their estimated distance, so they are worth re-ranking. Returns their
 * number, less than n if fewer were discarded.
 */
extern int graph_search_runners_up(GraphSearch *search, int n);
/* Removes `node` and all dead nodes from the candidate list. */
extern void graph_search_drop(GraphSearch *search, NodeId node);
/* Adds the live ones of n nodes of the search's layer to its candidate list, regardless of ef. */
extern void graph_search_add(GraphSearch *search, NodeId *nodes, int n);

/* near_duplicates.c */

/* The problems of a search whose candidate list is filled by a near-duplicate cluster. */
typedef struct ClusterEffects
{
	/*
	 * Positive if the search needs a detour; else 0. In the detour, two nodes count as one if their
	 * squared distance is less than this fraction of their squared distance from the query.
	 */
	float detour_diameter;
	/* the candidates' estimated distances differ by less than their error, so order is unknown */
	bool unordered;
} ClusterEffects;

/* Allocates working memory for the following functions, in the current memory context. */
extern ClusterDetector *graph_detector_create(GraphStore *store);
/* Returns the norm of a code's vector if distances are inner products; otherwise 0. */
extern float graph_code_length(ClusterDetector *detector, const void *code);
/*
 * For inner products: returns the typical norm of the nearer half of n sorted candidates, as the
 * median of three samples. `fallback` stands in for a sample whose node has been removed.
 */
extern float graph_usual_length(ClusterDetector *detector, int layer, const Candidate *candidates,
								int n, float fallback);
/*
 * Tests whether a near-duplicate cluster fills the candidate list of a finished search, and returns
 * the problems that the caller has to correct. All fields are zero if there are none.
 */
extern ClusterEffects graph_detect_cluster(ClusterDetector *detector, const GraphSearch *search);
/*
 * Keeps clusters from filling the candidate list of a detour. `found` are the nodes about to enter
 * the list; they may be reordered. If the list or `found` has an earlier node of the same cluster,
 * a node gets an infinite distance, so that it is expanded only if the list has room left.
 */
extern void graph_thin_clusters(ClusterDetector *detector, const GraphSearch *search,
								Candidate *found, int nfound);

/* early_termination.c */

/*
 * For several values of ef, finds the GraphBound.ratio with which searches for random elements
 * expand ef nodes on average. `elements`, the graph's approximate size, determines the number of
 * searches. All of *termination is 0 if the graph is too small, or if distances are inner products
 * of vectors that differ in length.
 */
extern void graph_termination_measure(GraphStore *store, int dims, double elements,
									  TerminationStats *termination);

/* select_neighbors.c */

/* Working memory for selecting neighbors, reused from call to call. */
typedef struct GraphSelect
{
	GraphStore *store;
	NodeValue value; /* by which candidates are compared; not NODE_COPY */
	void *query_memory;
	void *scratch;
	int size; /* maximum number of candidates */
	Candidate *candidates;
	NodeId *nodes;
	const void **codes;
	const void **found_codes;
	const void **chosen_codes;
	float *distances;
	int *rejected; /* positions among the candidates */
	/* for computing all distances between candidates at once; NULL: they are computed on demand */
	struct SelectMatrix *matrix;
} GraphSelect;

/* Allocates a GraphSelect for up to max_candidates nodes, in the current memory context. */
extern GraphSelect *graph_select_create(GraphStore *store, int max_candidates);
/*
 * Allocates memory with which neighbor selections compute the distances between candidates as a
 * matrix, which is faster. The allocation pays off over many selections, as in a build.
 */
extern void graph_select_use_matrices(GraphSelect *select);

/*
 * Selects the neighbors of a new node from candidates sorted by their distance to it (Algorithm 4
 * of the HNSW paper), at most graph_new_links(). Writes them to `chosen` and returns their number.
 *
 * A candidate is rejected if it is closer to a neighbor already chosen than to the new node, the
 * base: alpha * d(candidate, chosen) <= d(candidate, base). Ties reject, because otherwise equal
 * elements would link only to each other. Rejected candidates then fill up the list if a hub has
 * rejected them (select_neighbors.c), or if metric->fill is set.
 *
 * `query` is the new node's vector. by_vectors says that the candidates' distances were computed
 * from unquantized vectors. If they were not, and quantized codes do not distinguish the nearest
 * ones, the candidates are re-ranked by their vectors, in place.
 */
extern int graph_select(GraphSelect *select, int layer, Candidate *candidates, int n,
						const GraphQuery *query, bool by_vectors, NodeId *chosen);

/* Arguments of graph_select_around(). */
typedef struct SelectAround
{
	NodeId base;
	int layer;
	/* candidate neighbors; `base` is skipped if it is among them, but dead nodes are not */
	const NodeId *nodes;
	int n;
	/* the first nkept of `nodes` are always chosen, and may cause others to be pruned */
	int nkept;
	int least; /* up to this number, pruned candidates are chosen, too */
	int limit;
	/*
	 * The candidates are elements that are known to exist, and may be compared by their 1-bit codes
	 * if these are precise enough. Then their pages are not read.
	 */
	bool allows_one_bit;
} SelectAround;

/*
 * Selects at most around->limit neighbors for the existing node around->base from around->nodes,
 * and writes them to `chosen`. Returns their number; -1 if the node is no longer on the layer.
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
	int ef; /* of graph_insert(): ef_construction, or more after graph_insert_widen() */
	SearchOptions options;
	NodeId links[GRAPH_MAX_LAYER + 1][GRAPH_MAX_M];
	int nlinks[GRAPH_MAX_LAYER + 1];
	/*
	 * For inner products: the element just inserted has a much smaller norm than its neighbors. Few
	 * nodes would link to it, so the caller adds links by L2 distance.
	 */
	bool is_short;
} GraphInsert;

/* Allocates working memory for inserts, in the current context. See SearchOptions for `wanted`. */
extern GraphInsert *graph_insert_create(GraphStore *store, int ef_construction, int wanted);
/*
 * Sets insert->ef for a graph with this number of rows. In a large graph, a search with
 * ef_construction misses too many of the nodes that would be the best neighbors.
 */
extern void graph_insert_widen(GraphInsert *insert, double rows);
/*
 * Returns a random highest layer for a new element: floor(-ln(u) / ln(1.5 m)) where u = 1 - random,
 * and `random` is uniform in [0, 1). The HNSW paper's Algorithm 1 divides by ln(m). With ln(1.5 m)
 * there are 33 % fewer upper nodes and recall is the same. With ln(2m), recall is lower for a small
 * ef in data with clusters of near-duplicates.
 *
 * `layers` is the index option that limits the highest layer; 0 means no limit. If it is 1, the
 * graph is flat: no node is above layer 1, which is a random sample of entry points for layer 0. A
 * smaller sample would have the same recall only until rows are deleted. Then clusters are left
 * without an entry point: with one in (1.5 m)^2 elements, 20 % of the searches missed the query's
 * cluster.
 */
extern int graph_random_layer(int m, int layers, double random);
/* Returns the average number of nodes above layer 0 per element. */
static inline double
graph_upper_fraction(int m, int layers)
{
	return 1 / (1.5 * m - (layers == 0));
}
/*
 * Inserts an element with nodes on layer 0 to `layer`, and on higher layers if searches would miss
 * it otherwise. Sets element->base, unless the element was added to an equal one as a duplicate.
 * `query` is the element's vector, prepared for computing distances.
 *
 * If element->base is set already, an index build has created the element's node on layer 0, but no
 * other. That node keeps its links, and is also linked to the neighbors that this insert selects.
 */
extern void graph_insert(GraphInsert *insert, const GraphQuery *query, GraphElement *element,
						 int layer);
/*
 * Searches for a node equal to the element, and adds the element's table row to the rows that share
 * that node. Returns false if none is found. Call it before graph_insert() if an equal node is
 * expected but not known, as in logical replication: it is faster, and searches up to `ef_search`.
 */
extern bool graph_insert_duplicate(GraphInsert *insert, const GraphQuery *query,
								   const GraphElement *element, int ef_search);

/* probe.c */

/* A GraphQuery with the buffers to prepare it, reused for one query vector after another. */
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

/* Allocates a GraphProbe for vectors of `dims` dimensions, in the current memory context. */
extern GraphProbe *graph_probe_create(GraphStore *store, int dims);
/* Prepares probe->query for a search for `vector`. */
extern void graph_probe_vector(GraphProbe *probe, const float *vector);
/*
 * Prepares probe->query for a search for a node's stored vector, or for its decoded code if the
 * index has no vector for it. Returns false if the node is no longer on the layer.
 */
extern bool graph_probe_node(GraphProbe *probe, NodeId node, int layer);

/* insert.c */

/*
 * Adds links between an existing node and the neighbors that it would get if it were inserted now.
 * `probe` holds the vector of the node.
 */
extern void graph_reconnect(GraphInsert *insert, const GraphProbe *probe, NodeId node, int layer);

/* repair.c */

/* Working memory for replacing links to nodes that VACUUM removes, reused from node to node. */
typedef struct GraphRepair
{
	GraphStore *store;
	GraphSelect *select;
	const struct DeadNodes *removed;
	VisitedSet met;
	NodeId *nodes; /* live candidates for the new neighbor list */
	int nnodes;
	int nkept; /* number of leading `nodes` that are neighbors already, and stay */
	/* result of graph_repair_node() */
	bool needs_search;
	NodeId *dead; /* removed nodes, whose links lead to further candidates */
	int ndead;
	int size; /* allocated length of `nodes` and of `dead` */
} GraphRepair;

/* Allocates a GraphRepair in the current memory context. */
extern GraphRepair *graph_repair_create(GraphStore *store, const struct DeadNodes *removed);
/* Returns true if most of a list of n neighbors are removed, or several nearest ones. */
extern bool graph_is_among_dead(const GraphRepair *repair, const NodeId *list, int n);
/*
 * Returns true if a live element is enclosed: it lies within a cluster of removed elements, such as
 * its earlier versions. Live nodes link to the cluster, but their repairs would not find it. Then
 * `probe` holds its vector.
 */
extern bool graph_is_enclosed(GraphRepair *repair, GraphProbe *probe, NodeId node);
/*
 * Makes the live neighbors of an enclosed element link to it instead of to its cluster. A full list
 * would reject it as a further link, because the cluster's node prunes it. Overwrites `probe`.
 */
extern void graph_redirect_links(GraphRepair *repair, GraphProbe *probe, NodeId node);
/*
 * Replaces a node's links to removed nodes by some of their neighbors. Returns true if the list was
 * changed. Then repair->needs_search is set if searches may miss the node: the caller should call
 * graph_reconnect(). May overwrite the vector in `probe`.
 */
extern bool graph_repair_node(GraphRepair *repair, GraphProbe *probe, NodeId node, int layer);

#endif /* HNSWC_GRAPH_H */
