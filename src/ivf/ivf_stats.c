/*
 * ivf_stats.c: counts the contents of an ivfflat index, for hnswc_stats().
 *
 * It reads all inner lists, and the headers of all leaves or of about SAMPLE_LEAVES random ones.
 * Lists that are replaced meanwhile may be counted together with their successors.
 *
 * `added` is the fraction of the entries that were inserted after their leaf was written. There is
 * no `drift`, because centroids follow the rows.
 */
#include "postgres.h"

#include <math.h>

#include "ivf/ivf.h"
#include "ivf/ivf_renew.h"
#include "admin/admin.h"
#include "seed.h"

/* Number of leaves that are read unless all are wanted. */
#define SAMPLE_LEAVES 1000

/* Fraction of requantized codes above which a REINDEX is advised, if VACUUM cannot renew them. */
#define REINDEX_REQUANTIZED 0.5

typedef struct ListStats
{
	double fraction; /* of the leaves that are read */
	pg_prng_state random;
	double entries[IVF_MAX_LEVEL + 1]; /* of all lists, by their level */
	double inner_pages;
	/* sums for the leaves that have been read */
	double nleaves;
	double nlive;
	double capacity;
	double nwritten;
	double ninserted;
	double nrequantized;
	double npages;
} ListStats;

static void
count_leaf(IvfStore *store, ListStats *stats, ListRef leaf)
{
	ListCounts list;

	if (pg_prng_double(&stats->random) >= stats->fraction || !ivf_count_list(store, leaf, &list))
		return;
	stats->nleaves++;
	stats->nlive += list.nlive;
	stats->capacity += list.capacity;
	stats->nwritten += list.nwritten;
	stats->ninserted += list.ninserted;
	stats->nrequantized += list.nrequantized;
	stats->npages += list.npages;
}

/* IvfWalk.visit, for inner lists. */
static bool
count_inner(IvfWalk *walk, const Segment *list, const ListRef *children)
{
	ListStats *stats = walk->arg;
	int level = list->header.level;

	stats->entries[level] += ivf_count_live(&list->header);
	stats->inner_pages += ivf_class_pages(list->header.size_class);
	for (uint32 slot = 0; level == 1 && slot < list->layout->capacity; slot++)
		if (ivf_slot_is_live(&list->header, slot))
			count_leaf(walk->store, stats, children[slot]);
	return true;
}

/* Scales the sums for the leaves that have been read up to all leaves. */
static void
scale(ListStats *stats)
{
	double factor = stats->entries[1] / Max(stats->nleaves, 1);

	stats->nlive *= factor;
	stats->capacity *= factor;
	stats->nwritten *= factor;
	stats->ninserted *= factor;
	stats->nrequantized *= factor;
	stats->npages *= factor;
}

/* Adds the details and the advice. */
static void
describe(IndexStats *result, const ListStats *stats, const IvfStore *store)
{
	Details *details = &result->details;
	BlockNumber nblocks = RelationGetNumberOfBlocks(store->reader.rel);
	double vector_pages = rint(stats->capacity * store->ivf->leaves.vector_size / PAGE_STREAM_SIZE);
	double other_pages = Max(nblocks - stats->npages - stats->inner_pages, 0);
	double requantized = stats->nrequantized / Max(stats->nlive, 1);
	int nlevels = IVF_MAX_LEVEL + 1;

	while (nlevels > 0 && stats->entries[nlevels - 1] == 0)
		nlevels--;
	details_add_numbers(details, "nodes", stats->entries, nlevels);
	details_add_number(details, "free", rint(stats->capacity - stats->nlive));
	details_add_bytes(details, "node_bytes", stats->npages - vector_pages);
	details_add_bytes(details, "upper_bytes", stats->inner_pages);
	details_add_bytes(details, "vector_bytes", vector_pages);
	details_add_bytes(details, "other_bytes", other_pages);
	details_add_number(details, "added",
					   stats->ninserted / Max(stats->nwritten + stats->ninserted, 1));
	details_add_number(details, "requantized", requantized);

	/* VACUUM merges short leaves, but the file keeps their segments */
	if (other_pages - store->ivf->first_block > REINDEX_FREE * nblocks)
		stats_advise_reindex(result, REINDEX_FREE_REASON);
	if (requantized > REINDEX_REQUANTIZED && !ivf_can_renew(store->reader.rel))
		stats_advise_reindex(
			result, "Leaf splits have made most quantized vectors imprecise, and VACUUM cannot "
					"recompute them because the index expression runs user-defined code.");
}

void
ivf_count(Relation index, bool exact, IndexStats *result)
{
	ListStats stats = {.random = seed_generator(0)};
	int first_leaves = ivf_leaves_in_use(index);
	IvfStore store;
	IvfWalk walk;
	IvfMeta meta;

	if (first_leaves > 0)
		details_add_number(&result->details, "first_leaves", first_leaves);
	ivf_store_init(&store, index, state_get(index));
	ivf_read_meta(&store, &meta);
	result->sampled = !exact && meta.nleaves > SAMPLE_LEAVES;
	stats.fraction = result->sampled ? (double) SAMPLE_LEAVES / meta.nleaves : 1;
	ivf_walk_init(&walk, &store, count_inner, &stats);
	walk.min_level = 1;
	ivf_walk(&walk);
	if (stats.inner_pages == 0 && meta.root.block != 0)
		count_leaf(&store, &stats, meta.root);
	if (result->sampled)
		scale(&stats);

	result->rows = stats.entries[0] = rint(stats.nlive);
	result->memory_pages = store.ivf->first_block + stats.inner_pages;
	describe(result, &stats, &store);
}
