/*
 * ivf_siblings.h: finds the parent of a list that ivf_split.c replaces, and the siblings that are
 * replaced with it: by their centroids, or with key columns by their ranges.
 */
#ifndef HNSWC_IVF_SIBLINGS_H
#define HNSWC_IVF_SIBLINGS_H

#include "postgres.h"

#include "ivf/ivf_partition.h"
#include "ivf/ivf_search.h"

/*
 * Number of siblings that are replaced together with a list. A search then scans up to 6 % more
 * rows than in a new index, compared with 18 % for 3 siblings and 45 % for none.
 */
#define SIBLINGS 7

/*
 * A list with fewer entries than this is short. If it has lost half of its entries, it is merged
 * with its nearest siblings. Otherwise it may be short for a reason, as a list of outliers is. Then
 * it is only merged with those siblings that are short, too.
 */
#define SHORT_LIST (IVF_LIST_ROWS / 3)

/* A list that is replaced. */
typedef struct OldList
{
	ListRef ref;
	uint32 slot;     /* in the parent */
	float *centroid; /* NULL if it has none */
	uint32 centroid_id;
	uint8 bound[IVF_MAX_BOUND_SIZE]; /* with key columns: the start of its range */
	List *segments;                  /* of OldSegment */
} OldList;

typedef struct OldSegment
{
	Segment segment;
	uint32 taken[IVF_MAX_BLOCKS]; /* the slots that have been read */
} OldSegment;

/* The state of a replacement. */
typedef struct Replacement
{
	IvfStore *store;
	IvfSearch *search;
	int level;
	Segment parent; /* its block is 0 if the list is the root */
	int nold;
	OldList old[SIBLINGS + 1];
	uint32 fitting;    /* number of entries whose vectors fit into memory */
	IvfEntries *batch; /* the entries that were read last */
	uint32 nunread;
} Replacement;

/* Returns a replacement that has one old list so far. */
extern Replacement ivf_begin_replacement(IvfStore *store, ListRef list, int level);
/*
 * Finds the parent of old[0] by its bound, or by its centroid, which stays the query of
 * change->search. Returns false if the list is not in the tree.
 */
extern bool ivf_find_parent(Replacement *change);
/*
 * Adds the `most` nearest siblings of old[0], which has `nentries`, to the old lists, as far as
 * their entries fit into memory.
 */
extern void ivf_add_siblings(Replacement *change, uint32 nentries, int most, bool only_short);
/* With key columns: adds the shorter neighbor of old[0], which has `nentries`, if both fit. */
extern void ivf_add_neighbor(Replacement *change, uint32 nentries);
/* Leaves out the old lists that are no children of the parent any more, and updates the slots. */
extern void ivf_keep_siblings(Replacement *change);

#endif /* HNSWC_IVF_SIBLINGS_H */
