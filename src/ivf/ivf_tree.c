/*
 * ivf_tree.c: writes the inner lists of a build, also those of temporary trees; see ivf_build.h.
 */
#include "postgres.h"

#include <math.h>

#include "ivf/ivf_build.h"
#include "ivf/ivf_partition.h"

TreeWriter
ivf_tree_begin(IvfStore *store)
{
	return (TreeWriter){
		.leaves = ivf_entries_create(store, 1, NULL),
		.parents = ivf_entries_create(store, 2, NULL),
		.max_leaves =
			Min(ivf_entries_fitting(store->ivf, ivf_process_memory(1, 0.25)), IVF_PENDING_LEAVES),
	};
}

/* Writes parents for the leaves that have none. */
static void
write_parents(TreeWriter *tree)
{
	IvfPartition partition =
		ivf_partition(tree->leaves, tree->leaves->n, NULL, 0, IVF_ANY_NUMBER, INFINITY);

	ivf_entries_add_partition(tree->parents, &partition);
	pfree(partition.centroids);
	tree->leaves->n = 0;
}

void
ivf_tree_add(TreeWriter *tree, ListRef leaf, const float *centroid)
{
	if (tree->leaves->n == tree->max_leaves)
		write_parents(tree);
	ivf_entries_add_list(tree->leaves, leaf, centroid);
}

ListRef
ivf_tree_end(TreeWriter *tree)
{
	if (tree->parents->n == 0)
	{
		ivf_entries_free(tree->parents);
		return ivf_write_root(tree->leaves);
	}
	write_parents(tree);
	ivf_entries_free(tree->leaves);
	return ivf_write_root(tree->parents);
}

void
ivf_tree_add_number(TreeWriter *tree, uint32 number, const float *centroid)
{
	ivf_tree_add(tree, (ListRef){number, number}, centroid);
}

void
ivf_tree_end_temporary(TreeWriter *tree)
{
	IvfStore *store = tree->leaves->store;
	ListRef root = ivf_tree_end(tree);
	IvfMeta *meta;
	Buffer buffer = ivf_lock_meta(store, &meta);

	edit_field(&store->reader, buffer, &meta->root, root);
	page_unlock(buffer);
}

uint32
ivf_tree_nearest(IvfSearch *search, uint32 n, const float *vector)
{
	if (n <= 1)
		return n;
	ivf_search_start(search, &(IvfQuery){vector, METRIC_L2});
	ivf_descend(search, 0, 1);
	return search->lists[0].block;
}

void
ivf_tree_free(IvfStore *store, BlockNumber chain)
{
	IvfMeta *meta;
	Buffer buffer = ivf_lock_meta(store, &meta);

	edit_field(&store->reader, buffer, &meta->pending, chain);
	page_unlock(buffer);
	ivf_free_pending(store);
}
