/*
 * ivf_route.h: descends the tree of an index with key columns. See "Key columns" in the README.
 *
 * These functions take no lock but those of single pages, and start again if a list is replaced
 * meanwhile. Their result was right at some time during the call.
 */
#ifndef HNSWC_IVF_ROUTE_H
#define HNSWC_IVF_ROUTE_H

#include "postgres.h"

#include "index/column/key_set.h"
#include "ivf/ivf_segment.h"

typedef struct RoutedList
{
	ListRef ref;                     /* block 0: the tree is not as high as the level */
	uint32 slot;                     /* in its parent */
	uint8 bound[IVF_MAX_BOUND_SIZE]; /* the start of its range */
} RoutedList;

/*
 * Returns the list of a level whose range has a bound. Sets *meta to that before the descent. Sets
 * *parent unless that is NULL; its block is 0 if the list is the root.
 */
extern RoutedList ivf_route(IvfStore *store, const uint8 *bound, int level, IvfMeta *meta,
							Segment *parent);

/*
 * Finds the children before and after the one in a slot; their block is 0 if there is none. The
 * caller holds the maintenance lock.
 */
extern void ivf_route_neighbors(IvfStore *store, const Segment *parent, uint32 slot,
								ListRef neighbors[2]);

/* The rows that a scan wants. */
typedef struct WantedKeys
{
	IvfRowKind kind;
	const KeySet *set;
} WantedKeys;

/* Leaves, in the order of their ranges. */
typedef struct LeafArray
{
	ListRef *refs;
	int n;
	int size;
} LeafArray;

/* The leaves that may have wanted rows. */
typedef struct WantedLeaves
{
	IvfMeta meta; /* before the descent */
	LeafArray
		whole; /* they have no other rows, except those that were inserted after the descent */
	LeafArray mixed;
} WantedLeaves;

/* Returns the leaves for a scan, allocated in the current context. */
extern WantedLeaves *ivf_route_leaves(IvfStore *store, WantedKeys wanted);

#endif /* HNSWC_IVF_ROUTE_H */
