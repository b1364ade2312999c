/*
 * hnsw_check.h: the state and the steps of hnswc_check() for an hnsw index.
 *
 * check/README lists what is proved by which file, and explains why the results are certain while
 * other sessions read and write the index. For locks and errors, see admin/check.h.
 */
#ifndef HNSWC_HNSW_CHECK_H
#define HNSWC_HNSW_CHECK_H

#include "postgres.h"

#include "admin/check.h"
#include "hnsw/node/node.h"

/*
 * In GraphCheck.kinds: all bytes of the page are zero, because the server stopped while adding it.
 */
#define BLOCK_EMPTY 0xFF

/*
 * GraphCheck.nodes has one byte for each node address: the state that its slot had when
 * check_pages() read the page, plus the node's layer.  The byte is 0 if the slot had never been
 * used.
 */
#define NODE_LAYER 0x1F
#define NODE_LIVE 0x20 /* SLOT_LIVE or SLOT_SHELL */
#define NODE_DEAD 0x40
#define NODE_FREE 0x60
#define NODE_STATE 0x60

/* Bits of GraphCheck.marks, which has one byte for each node address. */
#define MARK_HAS_UPPER 0x01 /* a node one layer higher leads down to it */
#define MARK_LISTED 0x02    /* list: on its owner's chain; element: in its key's list */
#define MARK_REACHED 0x04   /* links lead to it from the entry point */
#define MARK_TO_EXPAND 0x08 /* reached, but its own links have not been followed yet */
#define MARK_CHOSEN 0x10    /* to be searched for */
#define MARK_HAD_LIST 0x20  /* element: check_pages() saw a list, and left out its own row */

/* A copy of a slot, made under its page's lock by check_slot_read(). */
typedef struct SlotCopy
{
	NodeId node;
	PageTail tail; /* of its page */
	Slot *slot;    /* layout.slot_size bytes */
	/* Why the slot cannot be read, as a clause that follows its address; NULL if it was read. */
	const char *problem;
} SlotCopy;

/* IndexedRow.slot: where the row was found. */
typedef enum RowPosition
{
	ROW_OWN,
	ROW_SECOND,
	ROW_IN_LIST,
} RowPosition;

/* Records the row for a TID in an element or a list of duplicates. */
static inline void
check_note_tid(IndexCheck *check, NodeId node, RowPosition position, ItemPointerData stored)
{
	check_note_row(check,
				   (IndexedRow){tid_unmarked(&stored), position, tid_is_killed(&stored), node});
}

/* Buffers for comparing a code with a vector. */
typedef struct CodeBuffers
{
	float *vector; /* the vector to compare with */
	char *stored;  /* a vector as the index stores it */
	void *code;    /* the code made from `vector` */
	float *decoded;
	void *scratch;
} CodeBuffers;

/* Counts of all steps, for the details of the result. */
typedef struct CheckCounts
{
	int64 pages[PAGE_KINDS];
	int64 empty_pages;
	int64 elements; /* live, including those whose own row is gone (SLOT_SHELL) */
	int64 upper_nodes;
	int64 duplicates; /* rows with a vector that are not the own row of their element */
	int64 mapped;     /* elements that the row map finds by their row */
	int64 dead;
	int64 free;
	int64 links; /* of live nodes */
	int64 searches;
	int64 found;
} CheckCounts;

/* The state of the check of a graph. */
typedef struct GraphCheck
{
	IndexCheck *common;
	const PageLayout *layout;
	uint64 nnodes; /* node addresses on the blocks that are checked */
	CheckCounts counts;

	/* Results of check_pages() and marks of later steps. */
	uint8 *kinds;      /* by block: PageKind or BLOCK_EMPTY */
	uint8 *flags;      /* by block: flags of the page's tail */
	uint8 *nodes;      /* by node address: see NODE_LAYER */
	uint8 *marks;      /* by node address: see MARK_HAS_UPPER */
	NodeId *node_keys; /* by node address: the node's key; NULL without key columns */
	uint64 run_end;    /* end of the vectors of all element pages: see verify_run() */

	/* The graph whose entry point was read last: its key, and the layer of the entry point. */
	NodeId entry_key;
	int entry_layer;

	/* Working memory. */
	SlotCopy *from; /* the source of a reference, before and after its target was read */
	SlotCopy *to;
	SlotCopy *again;
	CodeBuffers codes;
	TupleTableSlot *heap_row; /* check_row_visible() */
	PageStore *pages;         /* these three: search_element() */
	GraphSearch *search;
	GraphProbe *probe;
	bool any; /* set by visitors of check_each_slot() */

	/* Only for an index with key columns; otherwise NULL. */
	struct KeyColumns *key_columns;
	MemoryContext key_cxt; /* reset after each key */
} GraphCheck;

/* Raises the error of node_corrupted().  No page may be locked; a lock holds interrupts off. */
#define check_failed(check, node, ...)        \
	(AssertMacro(InterruptHoldoffCount == 0), \
	 node_corrupted(&(check)->common->reader, node, __VA_ARGS__))

/* The arguments for "block %u, offset %u" in a message, from a position in the vector stream. */
#define STREAM_FORMAT_ARGS(position) \
	(BlockNumber)((position) / PAGE_STREAM_SIZE), (uint32) ((position) % PAGE_STREAM_SIZE)

/* Returns a node's byte of check->nodes; 0 if the address was not in use when the check began. */
static inline uint8
check_node(const GraphCheck *check, NodeId node)
{
	return node < check->nnodes ? check->nodes[node] : 0;
}

/* Returns true if check_pages() found a used slot at this address, on a page of this kind. */
static inline bool
check_was_on(const GraphCheck *check, NodeId node, PageKind kind)
{
	return check_node(check, node) != 0 && check->kinds[node_block(check->layout, node)] == kind;
}

/* check_read.c */

typedef void (*CheckVisitor)(GraphCheck *check, NodeId node, const Slot *slot, PageKind kind);

/*
 * Reads the pages of certain kinds again, in physical order, and calls `visit` for the slots that
 * check_pages() found in use and whose marks & mask are `value`.  `kinds` has a bit (1 << PageKind)
 * for each kind.  The slots are copies, on check->common->page.
 */
extern void check_each_slot(GraphCheck *check, uint32 kinds, uint8 mask, uint8 value,
							CheckVisitor visit);

/* Allocates a copy for a slot of any kind. */
extern SlotCopy *check_slot_create(GraphCheck *check);
/*
 * Copies the slot of a node that is expected on a page of this kind.  Any address is allowed: if
 * there is no such slot, sets copy->problem, clears the slot and returns false.
 */
extern bool check_slot_read(GraphCheck *check, SlotCopy *copy, NodeId node, PageKind kind);
/* Returns a clause like SlotCopy.problem if nothing may refer to a slot in its state, or NULL. */
extern const char *check_state_problem(const Slot *slot);
/* Returns a clause like SlotCopy.problem for a node that belongs to the wrong key. */
extern const char *check_key_problem(const PageLayout *layout, Slot *slot);
/* Returns true if the check's snapshot sees the row. */
extern bool check_row_visible(GraphCheck *check, const ItemPointerData *tid);
/*
 * Returns true if the insert of an element or upper node has ended: the check's snapshot sees the
 * element's own row.
 */
extern bool check_complete(GraphCheck *check, const Slot *slot);

/* check_pages.c */

/* Checks each page by itself, and records the kind of each page and the state of each node. */
extern void check_pages(GraphCheck *check);

/* check_slots.c */

/* Checks all references between slots, and codes against stored vectors. */
extern void check_references(GraphCheck *check);
/* Checks the lists of duplicates of an element or key, and marks them with MARK_LISTED. */
extern void check_lists_of(GraphCheck *check, NodeId owner, PageKind kind);

/* check_codes.c */

/* Allocates check->codes. */
extern void check_codes_begin(GraphCheck *check);
/* Checks an element's code against its vector and its 1-bit code, if the index stores these. */
extern void check_code(GraphCheck *check, NodeId node, const Slot *slot, const PageTail *tail);
/* Returns true if an element has the vector in check->codes.vector, except for rounding. */
extern bool check_has_vector(GraphCheck *check, const SlotCopy *element);

/* check_space.c */

/* Checks the meta page and the free lists. */
extern void check_space(GraphCheck *check);

/* check_reachability.c */

/*
 * Checks the entry point of a key's graph, or of the index's only graph if `key` is NODE_NONE.
 * Returns its layer, or -1 if there is none.
 */
extern int check_entry(GraphCheck *check, NodeId key);
/* Checks that searches start on the layer of a live node or higher. */
extern void check_entry_layer(GraphCheck *check, NodeId node, const Slot *slot);
/*
 * Counts the elements to which no links lead from an entry point.  Searches for
 * check->common->searches random elements by their own vectors, and counts those found.
 */
extern void check_reachability(GraphCheck *check);

/* check_keys.c: only for an index with key columns */

/* Checks all keys and their lists of elements.  Call it after check_pages(). */
extern void check_keys(GraphCheck *check);
/* Returns true if a key has the values of a row's key columns, and is for rows of its class. */
extern bool check_row_key(GraphCheck *check, NodeId key, const IndexRow *row);

/* check_rows.c */

/*
 * Checks that each recorded row is in the index once.  If check->common->heapallindexed, also
 * checks that each row of the table is in the index, with the right values.
 */
extern void check_rows(GraphCheck *check);

#endif /* HNSWC_HNSW_CHECK_H */
