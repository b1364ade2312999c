/*
 * l2_links.c: links a short vector in a graph of inner products with its nearest ones by L2.
 *
 * By inner products, short vectors link only to long ones, and hardly any node links to them. But
 * they are the best rows for a query that points away from the data. The same codes serve both
 * distances. Source: Chen et al., "Stitching Inner Product and Euclidean Metrics for Topology-aware
 * Maximum Inner Product Search" (SIGIR 2025).
 *
 * Locks: as for an insert.
 */
#include "postgres.h"

#include "cacheline.h"
#include "hnsw/node/node.h"
#include "utils/memutils.h"

/* Size of the candidate list of the search for links by L2. */
#define L2_LINKS_EF 24

/* A second store for the same graph, whose distances are L2, and its working memory. */
struct L2Links
{
	PageStore *pages;
	GraphProbe *probe;
	GraphInsert *insert;
};

static struct L2Links *
l2_links_create(const PageStore *pages)
{
	IndexState *state = pages->reader.state;
	struct L2Links *links = palloc(sizeof(struct L2Links));
	const CodeSpec *spec = &state->params.spec;
	GraphStore *store;

	links->pages = page_store_open_another(pages);
	store = &links->pages->store;
	store->metric = code_metric(METRIC_L2);
	store->quantizer =
		code_quantizer_for_l2(cacheline_alloc(code_quantizer_size(spec)), store->quantizer);
	store->vector_quantizer = NULL;
	/* 1-bit codes for inner products lack the vectors' distances from the centroid */
	store->estimate = NULL;
	links->probe = graph_probe_create(store, spec->dims);
	links->insert = graph_insert_create(store, L2_LINKS_EF, store->m);
	return links;
}

void
l2_links_add(PageStore *pages, const float *vector, NodeId node)
{
	MemoryContext old = MemoryContextSwitchTo(GetMemoryChunkContext(pages));

	if (pages->l2_links == NULL)
		pages->l2_links = l2_links_create(pages);
	MemoryContextSwitchTo(old);
	pages->l2_links->pages->key = pages->key;
	graph_probe_vector(pages->l2_links->probe, vector);
	graph_reconnect(pages->l2_links->insert, pages->l2_links->probe, node, 0);
}
