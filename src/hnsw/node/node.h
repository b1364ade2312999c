/*
 * node.h: stores graphs and vectors on the pages of an index.
 *
 *   slot.[ch]           pins and locks slots, and reports corrupted ones
 *   alloc.c             allocates and frees slots and vector space
 *   erase.c             overwrites the codes and copies of removed nodes
 *   vectors.c           vector stream
 *   one_bit_codes.c     1-bit codes of nodes, on pages of their own
 *   read.c              GraphStore on pages: reads nodes and estimates their distances
 *   write.c             GraphStore on pages: changes the graph
 *   l2_links.c          links by L2 in a graph of inner products
 *   duplicates.c        rows with equal vectors, and rows without a vector
 *   kill.c              marks rows that scans have found dead, or that updates have replaced
 *   rowmap.c            row map: from a row of the table to its node
 *   keys.c              keys: from values of the key columns to their graph
 *
 * Locks: a reader takes a pin, and during recovery the share lock as well. A writer locks one page
 * exclusively, or several in the order given in src/hnsw/node/README. No page lock is held during a
 * search or a distance computation.
 */
#ifndef HNSWC_NODE_H
#define HNSWC_NODE_H

#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/transam.h"
#include "compat.h"
#include "hnsw/graph/graph.h"
#include "index/column/index_row.h"
#include "index/column/key_columns.h"
#include "index/metapage.h"
#include "index/version.h"
#include "hnsw/node/slot.h"
#include "seed.h"
#include "storage/bufmgr.h"
#include "store/store.h"
#include "utils/rel.h"

/* alloc.c */

/* Returns the slot class of a new element. */
static inline int
element_slot_class(const PageReader *reader, bool is_near_duplicate)
{
	const PageLayout *layout = reader_layout(reader);

	return is_near_duplicate && layout->vector_size > usual_vector_size(layout)
			   ? SLOT_CLASS_OF_COPIES
			   : PAGE_ELEMENT;
}

/* A slot that was allocated for a new node. Its page is locked exclusively and part of the edit. */
typedef struct SlotPlace
{
	Buffer buffer;
	int page; /* number of the page in the edit */
	NodeId node;
	uint32 slot;
	uint16 generation; /* to write into the slot */
	Slot *target;      /* address of the slot on the page */
	uint64 vector;     /* element pages with vectors: its position, see vectors.c */
} SlotPlace;

/*
 * Allocates a slot on a page of the given slot class: locks the page and adds the bookkeeping to
 * `edit`. The caller adds the contents of the slot, commits the edit and releases place->buffer.
 * The caller holds no page lock.
 */
extern void alloc_slot(PageReader *reader, PageEdit *edit, int slot_class, SlotPlace *place);

/*
 * For builds, in which each process fills its own pages: appends n empty element pages of a slot
 * class one after the other. Returns `blocks` with their numbers appended. No process may call
 * alloc_slot() for the class until they are filled. The caller holds no page lock.
 */
extern List *alloc_reserve_pages(PageReader *reader, int slot_class, int n, List *blocks);
/* Like alloc_slot(), on a page from alloc_reserve_pages() that is not full. */
extern void alloc_reserved_slot(PageReader *reader, PageEdit *edit, BlockNumber block,
								SlotPlace *place);

/*
 * Erases and frees the dead slots of a page, and frees its empty lists of duplicates. Returns the
 * number of slots that are still in use. The slots may be reused when all transactions before
 * `free_xid` have ended; no page may refer to them any more. Clears *listed if alloc_list_page()
 * has to be called. The caller holds no page lock.
 */
extern int alloc_free_slots(PageReader *reader, BlockNumber block, PageKind kind,
							FullTransactionId free_xid, bool *listed);

/*
 * Appends a page with free slots to the free list of its kind, unless it is in the list already.
 * The caller holds no
 * page lock.
 */
extern void alloc_list_page(PageReader *reader, BlockNumber block, PageKind kind);

/*
 * Returns an empty block at the end of the file, locked exclusively. If nodes have 1-bit codes, the
 * block's group has a page for them, which may be added first. The caller holds the exclusive lock
 * of the meta page, and of no other page.
 */
extern Buffer alloc_block(PageReader *reader, Buffer meta_buffer);

/*
 * Locks the meta page exclusively, and checks its data about the vector stream. The caller holds no
 * page lock.
 */
extern Buffer alloc_lock_meta(PageReader *reader);

/* vectors.c */

/*
 * Returns the position of a slot's vector in the vector stream: block * PAGE_STREAM_SIZE + offset.
 * The vectors of the slot's page start at (run_block, run_offset).
 */
static inline uint64
vector_position(const PageLayout *layout, BlockNumber run_block, uint32 run_offset, uint32 slot)
{
	Assert(slot <= layout->slots_per_page);
	return (uint64) run_block * PAGE_STREAM_SIZE + run_offset + (uint64) slot * layout->vector_size;
}
/* Returns the position of an element's vector, or NO_VECTOR. */
#define NO_VECTOR PG_UINT64_MAX
static inline uint64
element_vector(const PageLayout *layout, Page page, NodeId element)
{
	const PageTail *tail = page_tail(page);

	if (!page_has_vectors(layout, tail))
		return NO_VECTOR;
	return vector_position(layout, tail->vector_block, tail->vector_offset,
						   node_slot(layout, element));
}
/* Writes a vector of layout.vector_size bytes. Locks one vector page at a time, exclusively. */
extern void vector_write(PageReader *reader, uint64 position, const void *data);
/* Copies a vector of layout.vector_size bytes to `data`. */
extern void vector_read(PageReader *reader, uint64 position, void *data);

/* erase.c */

/*
 * Erases the dead and free nodes of an element or upper page, which is the only page of `edit`.
 * Their copies are erased at once, and their codes and 1-bit codes by the edit. No live node may
 * link to them. Returns the buffer of the 1-bit codes, which the caller unlocks after the commit,
 * or InvalidBuffer.
 */
extern Buffer erase_removed_nodes(PageReader *reader, PageEdit *edit, Buffer buffer);

/* one_bit_codes.c */

/*
 * Adds the 1-bit code of a new element to the edit that creates it with `code`. Returns the
 * buffer of its page, locked exclusively, which the caller releases after the commit. Returns
 * InvalidBuffer if the index has no 1-bit codes. The other functions need an index that has them,
 * and a caller that holds no page lock.
 */
extern Buffer one_bit_edit(PageReader *reader, PageEdit *edit, NodeId node, const void *code);

/* Nodes whose 1-bit codes are being fetched, and where these were last seen. It starts as zeros. */
typedef struct OneBitQueue
{
	int n;
	NodeId nodes[ONE_BIT_QUEUE];
	BlockNumber blocks[ONE_BIT_QUEUE];
	struct BufferDesc *buffers[ONE_BIT_QUEUE]; /* NULL if the page has to be pinned */
	const void *codes[ONE_BIT_QUEUE];
} OneBitQueue;

/* Adds n nodes to a queue, and starts to fetch their 1-bit codes from memory or disk. */
extern void one_bit_fetch(PageReader *reader, OneBitQueue *queue, const NodeId *nodes, int n);
/* Copies a node's 1-bit code, layout.one_bit_size bytes. */
extern void one_bit_read(PageReader *reader, NodeId node, void *to);
/*
 * Empties a queue, and returns the number of its nodes. Writes their estimates to `out` in the same
 * order, with the standard deviation as their `bound`; see one_bit_distances().
 */
extern int one_bit_estimate(PageReader *reader, OneBitQueue *queue, const CodeQuery *query,
							Candidate *out);

/* read.c */

/*
 * Reads the rows of an element without a lock, so the result is undefined if the slot is being
 * freed or reused. The TIDs may have TID_MARKS. Vacuum may be replacing the heap TID. It is valid
 * if the word with the state and the further rows is the same before and after.
 */
static inline NodeRow
row_read(const Slot *slot)
{
	const volatile SlotWords *source = (const SlotWords *) slot;
	SlotWords head;

	do
	{
		head.words[1] = source->words[1];
		pg_read_barrier();
		head.words[0] = source->words[0];
		pg_read_barrier();
	} while (unlikely(head.words[1] != source->words[1]));
	if (head.slot.state != SLOT_LIVE)
		ItemPointerSetInvalid(&head.slot.u.heap_tid);
	return (NodeRow){head.slot.u.heap_tid, slot_second(&head.slot), slot_list(&head.slot)};
}

/*
 * Estimates the distances of n nodes, at most GRAPH_MAX_LINKS. Sets out[i] for nodes[i], with
 * out[i].node = NODE_NONE if that node is not on the layer any more. Sets the candidates' bounds
 * only if `bounds` is set, and rows[i] only if `rows` is not NULL. The caller holds no page lock.
 */
extern void nodes_estimate(PageReader *reader, const CodeQuery *query, int layer,
						   const NodeId *nodes, int n, bool bounds, Candidate *out, NodeRow *rows);

/* The data of an element to be inserted (GraphElement.stored). */
typedef struct NewElement
{
	ItemPointerData heap_tid;
	const void *code;   /* layout.code_size bytes */
	const void *vector; /* layout.vector_size bytes, or NULL */
	BlockNumber page;   /* from alloc_reserve_pages(); 0: the fill page is used */
	/* what `code` encodes; NULL in a build, whose codes all have the same centroid */
	const float *floats;
} NewElement;

/* The pages that have been requested ahead for a pass over nodes in ascending order. */
typedef struct PassWindow
{
	BlockNumber block; /* the page that is being read */
	BlockNumber end;   /* the block after the last requested one */
	int nahead;        /* requested pages that have not been read yet */
} PassWindow;

/* The graph of an index on its pages, for one scan, insert or vacuum. */
typedef struct PageStore
{
	GraphStore store; /* must be first: functions of the graph layer get its address */
	PageReader reader;
	NodeId key;   /* the key whose graph is used; NODE_NONE: no key columns, or no key selected */
	char *copies; /* buffer for the results of codes() */
	Size copies_size;
	pg_prng_state random; /* for GraphStore.random */
	float *decoded;       /* these two are for vectors that are made from codes; NULL until then */
	void *scratch;
	PassWindow window;        /* for GraphStore.read_ahead */
	struct L2Links *l2_links; /* NULL until l2_links_add() needs it */
	OneBitQueue queue;        /* for GraphStore.estimate */
} PageStore;

/* Sets the members of a GraphStore that only read. For page_store_open(). */
extern void page_store_set_readers(GraphStore *store);

/* GraphStore.fetch */
extern void page_store_fetch(GraphStore *store, const NodeId *nodes, int n);

/*
 * For a caller that is about to read a block, and then the following blocks that have members of
 * `set`: lets the operating system start to read these. If `set` is NULL, all following blocks will
 * be read. The caller holds no page lock.
 */
extern void page_store_read_ahead(PageStore *pages, const struct NodeSet *set, BlockNumber block);

/* The data of an element that a scan needs to return or re-rank it. */
typedef struct ElementRef
{
	bool valid; /* false: the element was removed, and its slot perhaps reused */
	NodeId node;
	NodeRow row;
	NodeId key;    /* the element's key, if the index has key columns */
	uint64 vector; /* position of its vector, see vectors.c */
	double dist;   /* from the query, or the candidate's if there was no query */
} ElementRef;

/*
 * Reads the elements of n candidates of layer 0. If `query` is not NULL, also computes their
 * distances while the pages are pinned. The caller holds no page lock.
 */
extern void page_store_elements(PageReader *reader, const CodeQuery *query,
								const Candidate *candidates, int n, ElementRef *refs);
/*
 * Replaces the distances of elements by those of their vectors in the index (vectors.c). `query`
 * was made by the vector quantizer. `scratch` has layout.vector_size bytes. Elements that have
 * been removed meanwhile become invalid. The caller holds no page lock.
 */
extern void vectors_rerank(PageReader *reader, const CodeQuery *query, ElementRef *elements, int n,
						   void *scratch);

/* write.c */

/* Returns a new store for the graph of an opened index, allocated in the current context. */
extern PageStore *page_store_open(Relation index, IndexState *state);
/* Returns a second store for the same operation. It skips WAL if `pages` does. */
extern PageStore *page_store_open_another(const PageStore *pages);

/* Returns a vector's new code of `size` bytes, for the centroid with this number. */
extern void *page_store_encode(const Quantizer *quantizer, unsigned centroid, Size size,
							   const float *vector);

/*
 * Adds a new version of a row to the element of its old version, if the row map leads to that, and
 * it belongs to the store's key and equals the new element. Otherwise returns false. `old_tid` may
 * be any valid TID. The caller holds no page lock.
 */
extern bool page_store_absorb_version(PageStore *pages, const GraphElement *element,
									  const ItemPointerData *old_tid);

/*
 * centroids.c. The caller holds no page lock, and no lock of store/locks.c unless it only reads.
 * Vectors have dims floats. A graph without a list has only number 0, and is not changed.
 */

/*
 * Loads the centroids that have been appended since the last call. page_store_open() does that,
 * too. Raises ERRCODE_INDEX_CORRUPTED for an impossible list, as do the next two functions.
 */
extern void centroids_load(PageReader *reader);
/* Returns a copy of the list's fields on the meta page. */
extern CentroidMeta centroids_read_meta(PageReader *reader);
/* Returns the i-th appended centroid, from 0, or after them the candidate. Allocates it. */
extern float *centroids_read(PageReader *reader, const CentroidMeta *meta, uint32 i);
/* Returns the number of the centroid for the code of an inserted vector. */
extern unsigned centroids_choose(const PageStore *pages, const float *vector);
/* Lets a few of the new elements vote for the next centroid. Never waits for another vote. */
extern void centroids_vote(PageStore *pages, const float *vector, const ItemPointerData *tid);
/* Erases the candidate if it is the copy of one row. Waits for a running vote. */
extern void centroids_erase_candidate(PageStore *pages);

/* l2_links.c */

/* Adds links between an element of the current graph and its nearest ones by L2. */
extern void l2_links_add(PageStore *pages, const float *vector, NodeId node);

/* duplicates.c */

/*
 * Adds a row to an element whose vector equals the row's, or a row without a vector to its key, as
 * `rows` says. Returns false if the element has been removed, or its slot reused so that
 * `generation` differs. The caller holds no page lock.
 */
extern bool duplicates_add(PageReader *reader, NodeId owner, int generation, RowClass rows,
						   const ItemPointerData *tid);
/* Adds to an edit that an element on its first page gets a state, and loses its second row. */
extern void duplicates_edit_state(PageEdit *edit, Slot *element, SlotState state);
/* Adds to an edit that an element on its first page gets `own` as its own and only row. */
extern void duplicates_edit_own(PageEdit *edit, Slot *element, const ItemPointerData *own);
/*
 * Makes the only row of a shell's only list the element's own row, and marks the list as dead. The
 * caller has locked both pages exclusively.
 */
extern void duplicates_promote(PageReader *reader, Buffer buffer, Slot *shell, Buffer list_buffer,
							   DuplicateSlot *list);
/*
 * Copies the heap TIDs of the next list to `tids`, which has room for layout.duplicates_per_slot.
 * Returns their number, which may be 0. Called only if cursor->list is not NODE_NONE.
 * The TIDs may have TID_MARKS.
 *
 * During recovery the cursor may restart instead, which changes cursor->restart_xid. It then
 * returns the owner's own row and all lists again. The caller holds no page lock.
 */
extern int duplicates_next(PageReader *reader, DuplicateCursor *cursor, ItemPointerData *tids);

/* kill.c */

/*
 * Marks a row as killed if this slot has it: an element or a list of duplicates, as `kind` says.
 * The caller holds no page lock.
 */
extern void node_kill_row(PageReader *reader, NodeId node, PageKind kind, const DeadRow *row);
/* Sets TID_REPLACED if `tid` is an element's own row. The caller holds no page lock. */
extern void node_mark_replaced(PageReader *reader, NodeId element, const ItemPointerData *tid);

/* rowmap.c */

/*
 * Sets the entry of a row in an edit of its own. Adds pages to the row map if necessary. The caller
 * holds no page lock.
 */
extern void rowmap_set(PageReader *reader, const ItemPointerData *tid, NodeId node);

/*
 * Number of entries that a leaf has for each of its blocks of the table. With fewer, a small table
 * would need many leaves; with more, a table with few rows on a page would waste their entries.
 */
#define MAP_STRIDE 16
/* Number of blocks of the table whose entries are on the same leaves: a range. */
#define MAP_RANGE_BLOCKS (MAP_PAGE_WORDS / MAP_STRIDE)
/* Maximum number of leaves of a range. */
#define MAP_PARTS ((MaxHeapTuplesPerPage + MAP_STRIDE - 1) / MAP_STRIDE)

/* Returns true if the row map has room for this row: always in a heap. */
static inline bool
rowmap_covers(const ItemPointerData *tid)
{
	return ItemPointerGetOffsetNumber(tid) <= MaxHeapTuplesPerPage;
}

/* Returns which of the leaves of its range has the entry of a row. */
static inline uint32
map_part(const ItemPointerData *tid)
{
	return (ItemPointerGetOffsetNumber(tid) - 1) / MAP_STRIDE;
}

/* Maximum number of rows that rowmap_find() looks up at once. */
#define MAP_BATCH 128

/* The range that was read last: the next row is probably in it as well. Starts with zeros. */
typedef struct MapCursor
{
	uint32 range;
	BlockNumber leaves[MAP_PARTS]; /* 0: not looked up yet, or the map does not have this leaf */
} MapCursor;

/*
 * Sets nodes[i] to the entry of row tids[i], or NODE_NONE if it has none. An entry is a hint: it
 * counts only if the node is live and the row is the node's own or one of its duplicates. The
 * caller holds no page lock.
 */
extern void rowmap_find(PageReader *reader, MapCursor *cursor, const ItemPointerData *tids, int n,
						NodeId *nodes);

/* Returns the number of inner pages between the root and a leaf of the row map. */
static inline int
map_leaf_level(uint32 leaf)
{
	return leaf == 0                                ? 0
		   : leaf < MAP_PAGE_WORDS                  ? 1
		   : leaf < MAP_PAGE_WORDS * MAP_PAGE_WORDS ? 2
													: 3;
}

/*
 * Returns the index of the word that leads to a leaf, on the inner page `level` steps above the
 * leaf.
 */
static inline uint32
map_inner_word(uint32 leaf, int level)
{
	while (--level > 0)
		leaf /= MAP_PAGE_WORDS;
	return leaf % MAP_PAGE_WORDS;
}

/* keys.c */

/* The contents of a key at the time when it was read. */
typedef struct KeyRef
{
	NodeId key;
	NodeId entry;  /* entry point of the key's graph; NODE_NONE: no elements yet */
	NodeId newest; /* see KeySlot */
	uint32 count;  /* estimated number of elements; used for costs only */
} KeyRef;

/*
 * Searches for a key and reads it. Returns false if it does not exist. The caller holds no page
 * lock.
 */
extern bool key_find(PageReader *reader, const KeyProbe *probe, RowClass rows, KeyRef *ref);
/*
 * Finds the keys that satisfy all conditions of a scan, and returns their number. *refs is
 * allocated in the current context, sorted by address, and has no duplicates. Raises an error if a
 * key column has no condition. The caller holds no page lock.
 */
extern int key_find_all(KeyColumns *columns, PageReader *reader, ScanKey keys, int nkeys,
						RowClass rows, KeyRef **refs);
/*
 * Returns the address of a key, and adds the key if it does not exist. The caller holds no page
 * lock.
 */
extern NodeId key_make(PageReader *reader, const KeyProbe *probe, RowClass rows);
/* Returns the class of the key that a row belongs to. */
static inline RowClass
key_row_class(const IndexRow *row)
{
	if (row_has_vector(row))
		return ROWS_WITH_VECTOR;
	return row->is_null ? ROWS_NULL : ROWS_ZERO;
}
/*
 * Copies the slot of a key, including its value, to `copy`, which has layout.slot_size bytes. The
 * caller holds no page lock.
 */
extern void key_read(PageReader *reader, NodeId key, KeySlot *copy);
/*
 * Returns a field of 4 bytes of a key, for example its entry point. `field` is the offset in
 * KeySlot. The caller holds no page lock.
 */
extern uint32 key_word(PageReader *reader, NodeId key, Size field);
/*
 * Compares and sets a field of 4 bytes: returns false, without a change, if it is not `expected`.
 * The caller holds no page lock.
 */
extern bool key_replace(PageReader *reader, NodeId key, Size field, uint32 expected, uint32 value);
/*
 * Adds to the edit that creates an element that the element is the newest of its key. Sets *older
 * to the element that was the newest before. Returns the buffer of the key page, locked
 * exclusively, which the caller releases after the commit. The caller holds the lock of the
 * element's page.
 */
extern Buffer key_edit_newest(PageReader *reader, PageEdit *edit, NodeId key, NodeId element,
							  NodeId *older);

/*
 * A position in the list of a key's elements. Initialized with {.key = ref.key, .next =
 * ref.newest}.
 */
typedef struct KeyCursor
{
	NodeId key;
	NodeId next;
	ChainGuard guard;
	/* during recovery: the element at which the cursor last had to restart */
	NodeId restart_node;
	uint16 restart_generation;
} KeyCursor;

/*
 * Returns the next element of a key, the newest first: pins its page, and sets *element and *slot.
 * The caller releases the page with reader_unpin(). Returns InvalidBuffer at the end of the list.
 *
 * If the cursor was initialized with a KeyRef that was read under a snapshot, it returns every
 * element that has a row visible to the snapshot. It may also return dead elements, so the caller
 * checks the slot's state. On a standby an element may be returned several times.
 */
extern Buffer key_next_element(PageReader *reader, KeyCursor *cursor, NodeId *element, Slot **slot);

/*
 * Maximum number of duplicates of an element without a vector. Equal codes do not prove equal
 * vectors, so a scan reads all its rows from the table.
 */
#define MAX_UNCOPIED_ROWS 32

#endif /* HNSWC_NODE_H */
