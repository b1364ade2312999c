/*
 * entry.h: how code that serves all kinds of index refers to their entries.
 */
#ifndef HNSWC_ENTRY_H
#define HNSWC_ENTRY_H

#include "postgres.h"

#include "storage/itemptr.h"

/*
 * Address of a node, which only the kind can interpret. It is 4 aligned bytes, so that it is read
 * and written atomically.
 */
typedef uint32 NodeId;

#define NODE_NONE ((NodeId) 0)

/*
 * Detects cycles in a linked list of slots. Remembers one slot of the list, and replaces it after
 * 1, 2, 4, ... steps (Brent, "An improved Monte Carlo factorization algorithm", 1980). Initialized
 * with zeros.
 */
typedef struct ChainGuard
{
	NodeId remembered;
	uint64 steps; /* since `remembered` was replaced */
	uint64 limit; /* replace `remembered` after this number of steps */
} ChainGuard;

/* The rows of an element at one moment. It has a second row, or lists of duplicates, or neither. */
typedef struct NodeRow
{
	ItemPointerData heap_tid;   /* invalid if the element's own row was deleted */
	ItemPointerData second_tid; /* invalid if there is none */
	NodeId duplicates;          /* first list of duplicates, or NODE_NONE */
} NodeRow;

/* Returns true if an element has further rows than its own. */
static inline bool
node_row_is_shared(const NodeRow *row)
{
	return row->duplicates != NODE_NONE || ItemPointerIsValid(&row->second_tid);
}

/* A position in an element's lists of duplicates. May be kept as long as the scan's snapshot. */
typedef struct DuplicateCursor
{
	NodeId owner;
	NodeId list;             /* the next list to read, or NODE_NONE */
	ItemPointerData own_row; /* the owner's row, read together with its first list; or invalid */
	bool owner_is_key;       /* the lists have the rows without a vector of a key */
	ChainGuard guard;

	/* Only during recovery, when the cursor may have to restart at the owner: */
	uint64 restart_xid;    /* the next FullTransactionId at the last restart; 0 if none */
	ItemPointerData *rows; /* the rows that have been returned */
	Size nrows;
	Size nsorted; /* those before the last restart, which are sorted */
} DuplicateCursor;

/* The target of an entry of a leaf. Only an index on arrays stores the position. */
typedef struct RowTarget
{
	ItemPointerData tid;
	uint16 position; /* of the entry's vector in the row's array, from 0; otherwise 0 */
} RowTarget;

/* A row that a scan has found dead to all transactions. */
typedef struct DeadRow
{
	ItemPointerData tid;
	/* Reads the table again. Returns false if a new row has taken the TID meanwhile. */
	bool (*is_still_dead)(const struct DeadRow *row);
	void *arg;
} DeadRow;

/*
 * Returns true if a TID in the index belongs to the dead row. The caller holds a lock that keeps
 * the entry from being removed or replaced until it has been marked.
 */
static inline bool
dead_row_is_at(const DeadRow *row, const ItemPointerData *stored)
{
	return memcmp(stored, &row->tid, sizeof(ItemPointerData)) == 0 && row->is_still_dead(row);
}

#endif /* HNSWC_ENTRY_H */
