/*
 * ivf_split.h: local maintenance: replaces a list and its nearest siblings by new lists.
 *
 * This one operation splits long lists, merges short ones, and renews those whose entries have
 * changed or are requantized.
 */
#ifndef HNSWC_IVF_SPLIT_H
#define HNSWC_IVF_SPLIT_H

#include "postgres.h"

#include "ivf/ivf_segment.h"

/*
 * Splits a leaf that has become too long, unless another session is changing the tree, or a split
 * of it has failed recently. Reads only the index. The caller holds the lock of the leaf.
 */
extern void ivf_split_if_long(IvfStore *store, ListRef leaf, const ListCounts *counts);

/*
 * Returns true if VACUUM should replace a list, or if it is short and may be merged with others.
 * Requantized codes are a reason only if the table can be read.
 */
extern bool ivf_list_is_due(const IvfIndex *ivf, const ListCounts *counts, bool reads_table);

/* Returns a List of ListRef with a copy of `ref` appended, in the current context. */
extern List *ivf_append_ref(List *lists, ListRef ref);

/*
 * For VACUUM: replaces a list if it is still in the tree and due. The new codes are made from the
 * rows of `heap`, unless that is NULL. Returns the lists that may be due as a result, as a List of
 * ListRef in the current context. The caller holds no lock of ivf/README.
 */
extern List *ivf_replace_list(IvfStore *store, Relation heap, ListRef list);

/*
 * Makes a pending list the root, in place of an empty tree. It and its descendants are all pending
 * lists. The caller holds the maintenance lock, or builds the index.
 */
extern void ivf_set_root(IvfStore *store, ListRef root, uint32 nleaves);

#endif /* HNSWC_IVF_SPLIT_H */
