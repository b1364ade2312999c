/*
 * ivf_split.h: local maintenance: replaces a list and its nearest siblings by new lists.
 *
 * This one operation splits long lists, merges short ones, and renews those whose entries have
 * changed.
 */
#ifndef HNSWC_IVF_SPLIT_H
#define HNSWC_IVF_SPLIT_H

#include "postgres.h"

#include "ivf/ivf_segment.h"

/* Returns true if a list should be replaced, or is short and may be merged with others. */
extern bool ivf_list_is_due(const ListCounts *counts);

/* Returns a List of ListRef with a copy of `ref` appended, in the current context. */
extern List *ivf_append_ref(List *lists, ListRef ref);

/*
 * Replaces a list if it is still in the tree and due. Returns the lists that may be due as a
 * result, as a List of ListRef in the current context. Reads rows of the table, see
 * vector_reader.h. The caller holds the maintenance lock, and no other lock of the index.
 */
extern List *ivf_replace_list(IvfStore *store, Relation heap, ListRef list);

/*
 * Makes a pending list the root, in place of an empty tree. It and its descendants are all pending
 * lists. The caller holds the maintenance lock, or builds the index.
 */
extern void ivf_set_root(IvfStore *store, ListRef root, uint32 nleaves);

#endif /* HNSWC_IVF_SPLIT_H */
