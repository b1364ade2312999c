/*
 * ivf_stats.c: counts the contents of an ivfflat index, for hnsw_stats().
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

StaticAssertDecl(IVF_MAX_LEVEL < STATS_MAX_LAYER, "IndexCounts has room for all levels");

typedef struct ListStats
{
	IndexCounts *counts;
	double fraction; /* of the leaves that are read */
	pg_prng_state random;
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

	stats->counts->nodes[level] += ivf_count_live(&list->header);
	stats->counts->upper_pages += ivf_class_pages(list->header.size_class);
	for (uint32 slot = 0; level == 1 && slot < list->layout->capacity; slot++)
		if (ivf_slot_is_live(&list->header, slot))
			count_leaf(walk->store, stats, children[slot]);
	return true;
}

void
ivf_count(Relation index, bool exact, IndexCounts *counts)
{
	ListStats stats = {.counts = counts, .random = seed_generator(0)};
	BlockNumber nblocks = RelationGetNumberOfBlocks(index);
	IvfStore store;
	IvfWalk walk;
	IvfMeta meta;
	double factor;

	ivf_store_init(&store, index, state_get(index), false);
	ivf_read_meta(&store, &meta);
	counts->sampled = !exact && meta.nleaves > SAMPLE_LEAVES;
	stats.fraction = counts->sampled ? (double) SAMPLE_LEAVES / meta.nleaves : 1;
	ivf_walk_init(&walk, &store, count_inner, &stats);
	walk.min_level = 1;
	ivf_walk(&walk);
	if (counts->upper_pages == 0 && meta.root.block != 0)
		count_leaf(&store, &stats, meta.root);

	factor = counts->sampled ? counts->nodes[1] / Max(stats.nleaves, 1) : 1;
	counts->nodes[0] = counts->rows = counts->elements = factor * stats.nlive;
	for (int level = 1; level <= IVF_MAX_LEVEL; level++)
		counts->links[level] = counts->nodes[level - 1];
	counts->free = factor * (stats.capacity - stats.nlive);
	counts->added = stats.ninserted / Max(stats.nwritten + stats.ninserted, 1);
	counts->drift = NAN;
	counts->requantized = stats.nrequantized / Max(stats.nlive, 1);
	counts->vector_pages =
		rint(factor * stats.capacity * store.ivf->leaves.vector_size / PAGE_STREAM_SIZE);
	counts->node_pages = factor * stats.npages - counts->vector_pages;
	counts->other_pages = Max(nblocks - factor * stats.npages - counts->upper_pages, 0);
	counts->memory_pages = store.ivf->first_block + counts->upper_pages;
	/* VACUUM merges short leaves, but the file keeps their segments */
	counts->needs_reindex = counts->other_pages - store.ivf->first_block > REINDEX_FREE * nblocks;
	counts->needs_reindex |= counts->requantized > REINDEX_REQUANTIZED && !ivf_can_renew(index);
}
