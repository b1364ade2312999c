/*
 * hnsw_format.h: the pages of an hnsw index. docs/FORMAT.md describes them in prose.
 *
 * After the pages of index/format.h, there are node pages of four kinds (elements on layer 0, nodes
 * of the layers above, lists of duplicates, keys), vector pages, pages of 1-bit codes, pages of the
 * row map, and the root of the keys. Node pages contain slots of one fixed size and no line
 * pointers. A node's address is block * slots_per_page + slot, so its page can be computed from its
 * address. pd_lower is the end of the last slot ever used, and pd_special is the start of the
 * PageTail; full-page images leave out the bytes between them.
 *
 *   node page    | header 24 | gap | slot 0 | slot 1 | ... | PageTail 32 |
 *   slot         | Slot 16 | code, code_size | links, 4 * 2m | key, 4 | older, 4 |
 *   duplicates   | DuplicateSlot 16 | heap TIDs, 6 each | ListEnd 12 |
 *   key          | KeySlot 52 | the values of the key columns |
 *   vector page  | header 24 | 8,160 bytes of the vector stream | end of a PageTail, 8 |
 *   1-bit page   | header 24 | 1-bit codes, one_bit_size each | end of a PageTail, 8 |
 *   map page     | header 24 | 2,040 words of 4 bytes | end of a PageTail, 8 |
 *   key root     | header 24 | 2,040 words of 4 bytes | end of a PageTail, 8 |
 *
 * Slots have a key if the index has columns before the vector.
 *
 * If the elements have 1-bit codes, the blocks from first_group on form groups of group_blocks. The
 * first page of a group has room for a 1-bit code for each slot of its other pages, which only
 * elements use. So the place of a 1-bit code follows from the element's address, too. If a group
 * begins with a vector page instead, it has only vector pages.
 *
 * Invariants:
 *
 * - Searches read live slots without a lock. So these parts of a slot never change between its
 *   allocation and its reuse: layer, and `next` of a node above layer 0. The code is constant until
 *   the slot is freed. The heap TID changes only while the slot is a shell. All other parts are
 *   single aligned words (a link; the 8 bytes of an element with its state and its further rows) or
 *   bytes (state, and the bits TID_MARKS of a TID).
 * - A page keeps its kind for ever. All slots of element pages are on layer 0, and those of upper
 *   pages are on higher layers.
 * - The vectors of a page's slots are stored one after the other in the vector stream, starting at
 *   (vector_block, vector_offset) and continuing on the next blocks. Each slot keeps its place in
 *   the stream for ever, so a reused slot reuses that place.
 */
#ifndef HNSWC_HNSW_FORMAT_H
#define HNSWC_HNSW_FORMAT_H

#include "postgres.h"

#include "hnsw/graph/graph.h"
#include "index/params.h"

/* The states of a slot on a node page. */
typedef enum SlotState
{
	SLOT_UNUSED, /* never used */
	SLOT_LIVE,
	SLOT_SHELL, /* a live element whose own row was deleted, but which still has duplicates */
	/* an element without rows, which vacuum is removing; other nodes may still link to it */
	SLOT_DEAD,
	SLOT_FREE, /* no node links to it; may be reused when old enough, see slot_freed() */
} SlotState;

/*
 * A bit in the offset of a TID in an element or a list of duplicates: the row is dead to all
 * transactions of the primary server. See "Dead rows" in src/scan/README.
 */
#define TID_KILLED 0x8000

/*
 * A bit in the offset of an element's own TID, from format 10 on: an UPDATE has given the row a new
 * vector nearby. It is only a hint, because the UPDATE may be rolled back. See "Obsolete elements"
 * in src/hnsw/graph/README.
 */
#define TID_REPLACED 0x4000
#define TID_MARKS (TID_KILLED | TID_REPLACED)

StaticAssertDecl(MaxOffsetNumber < TID_REPLACED, "no offset has the bits");

/* Returns true if a TID from a slot is marked as killed. */
static inline bool
tid_is_killed(const ItemPointerData *stored)
{
	return (stored->ip_posid & TID_KILLED) != 0;
}

/* Returns a TID from a slot without its marks, as the table knows it. */
static inline ItemPointerData
tid_unmarked(const ItemPointerData *stored)
{
	return (ItemPointerData){stored->ip_blkid, stored->ip_posid & ~TID_MARKS};
}

/*
 * The header of a slot on element and upper pages. The code follows, then the links.
 */
typedef struct Slot
{
	union
	{
		ItemPointerData heap_tid; /* element: its own row */
		/* Upper node: the address of its element on layer 0, low half first. base[2] is unused. */
		uint16 base[3];
	} u;
	uint16 generation; /* incremented at each reuse of the slot */
	uint8 state;       /* SlotState */
	uint8 layer;
	uint16 second; /* element: the offset of its second row's TID, or 0; upper: 0 */
	/*
	 * Element: the block of that TID, or else its first list of duplicates; see slot_second() and
	 * slot_list(). Upper: the same element's node one layer below.
	 */
	NodeId next;
} Slot;

/* The generation of a slot in its first use. */
#define FIRST_GENERATION 1

StaticAssertDecl(sizeof(Slot) == 16, "Slot is part of the on-disk format");

/* The two halves of a Slot. Each is read and written atomically, see duplicates_promote(). */
typedef union SlotWords
{
	Slot slot;
	uint64 words[2];
} SlotWords;

/* Returns the TID of an element's second row, which may have TID_KILLED; invalid if it has none. */
static inline ItemPointerData
slot_second(const Slot *slot)
{
	return (ItemPointerData){{slot->next >> 16, slot->next & 0xFFFF}, slot->second};
}

/*
 * Returns the first list of duplicates of an element or of a key without vectors, or the list that
 * follows a list. An element with a second row has no list.
 */
static inline NodeId
slot_list(const Slot *slot)
{
	return slot->second != 0 ? NODE_NONE : slot->next;
}

/*
 * The rows that a key stands for, or that a list has. One value of the key columns may have a key
 * of each kind, if the index has IndexState.stores_vectorless.
 */
typedef enum RowClass
{
	ROWS_WITH_VECTOR,
	ROWS_NULL,
	ROWS_ZERO, /* under cosine */
} RowClass;

/* Returns the kind of page on which the owner of a list with such rows is. */
static inline PageKind
owner_kind(RowClass rows)
{
	return rows == ROWS_WITH_VECTOR ? PAGE_ELEMENT : PAGE_KEY;
}

/*
 * A slot on a duplicate page: a list of rows whose vectors equal that of an element, or of rows
 * without a vector that have the same key. That element or key is the list's owner.
 */
typedef struct DuplicateSlot
{
	uint32 owner;
	uint16 count; /* number of rows in the list */
	uint16 generation;
	uint8 state;     /* not SLOT_SHELL; SLOT_DEAD: its row has moved to the owner */
	uint8 rows;      /* RowClass */
	uint16 reserved; /* zero */
	NodeId next;     /* the owner's next list, or NODE_NONE */
	ItemPointerData tids[FLEXIBLE_ARRAY_MEMBER];
} DuplicateSlot;

StaticAssertDecl(offsetof(DuplicateSlot, tids) == sizeof(Slot),
				 "both kinds of slot have a head of one size");
StaticAssertDecl(offsetof(DuplicateSlot, generation) == offsetof(Slot, generation) &&
					 offsetof(DuplicateSlot, state) == offsetof(Slot, state) &&
					 offsetof(DuplicateSlot, next) == offsetof(Slot, next),
				 "state, generation and next are shared");

/* The low 48 bits of a FullTransactionId, lowest word first. */
typedef struct StoredXid
{
	uint16 words[3];
} StoredXid;

/* The last bytes of a slot on a duplicate page. They are kept when the slot is reused. */
typedef struct ListEnd
{
	StoredXid promoted; /* when a row last moved from this slot to its owner; 0: never */
	StoredXid freed;    /* when the slot was last freed; 0: never */
} ListEnd;

/* Number of children that a key can have in the tree of keys. */
#define KEY_CHILDREN 8

/*
 * A slot on a key page. A key is one value of the key columns, and has a graph of its own. The
 * value follows the struct, in the format of index/column/key_columns.h. A key is never removed.
 *
 * A key for rows without a vector has no graph, but lists of duplicates, as a shell has.
 */
typedef struct KeySlot
{
	/* entry point of the key's graph; NODE_NONE: the graph is empty */
	NodeId entry;
	uint16 size;       /* bytes of the value */
	uint16 generation; /* always 1 */
	uint8 state;       /* SLOT_LIVE */
	uint8 rows;        /* RowClass */
	uint16 reserved;   /* zero */
	/* the element that was added last, see slot_older(); without vectors: the first list */
	NodeId newest;
	uint32 count;                  /* estimated number of elements */
	NodeId children[KEY_CHILDREN]; /* keys below this one in the tree, see key_child() */
} KeySlot;

StaticAssertDecl(sizeof(KeySlot) == 52, "KeySlot is part of the on-disk format");
StaticAssertDecl(offsetof(KeySlot, generation) == offsetof(Slot, generation) &&
					 offsetof(KeySlot, state) == offsetof(Slot, state) &&
					 offsetof(KeySlot, reserved) == offsetof(Slot, second) &&
					 offsetof(KeySlot, newest) == offsetof(Slot, next),
				 "state, generation and the first list are shared");

/* Minimum room for the value of a key in a slot, in bytes. */
#define KEY_MIN_ROOM 76

/* The layout of an index's pages and slots, computed from the index's constants. */
typedef struct PageLayout
{
	uint32 slot_size;
	uint32 slot_start;
	uint32 slots_per_page;
	uint64 reciprocal;   /* 2^64 / slots_per_page, rounded up; 0 if slots_per_page is 1 */
	uint32 links_offset; /* within a slot */
	uint32 key_offset;   /* within a slot; 0: the index has no key columns */
	uint32 code_size;
	uint32 vector_size; /* 0: no vectors in the index */
	bool copies_all;    /* all element pages have vectors, not only those of SLOT_CLASS_OF_COPIES */
	uint32 duplicates_per_slot;
	int m;
	uint32 one_bit_size;     /* bytes of a 1-bit code; 0: the nodes have none */
	BlockNumber first_group; /* the block after the pages that an empty index has */
	uint32 group_blocks;     /* 1 if the nodes have no 1-bit codes */
	uint64 group_reciprocal; /* 2^64 / the addresses in a group, rounded up */
} PageLayout;

/*
 * Computes the layout for codes of code_size bytes and up to 2m links per node. Returns false if a
 * slot does not fit on a page. Pads slots to whole cache lines if this does not reduce the number
 * of slots per page. `keyed`: the index has key columns.
 */
extern bool page_layout_init(PageLayout *layout, uint32 code_size, uint32 vector_size, int m,
							 bool keyed);

/*
 * Returns the block of a node, which is its address divided by slots_per_page. Multiplies by the
 * reciprocal instead of dividing; the result is exact (Lemire, Kaser and Kurz, "Faster remainder by
 * direct computation", 2019).
 */
static inline BlockNumber
node_block(const PageLayout *layout, NodeId node)
{
	if (layout->reciprocal == 0)
		return node;
	return (BlockNumber) (((unsigned __int128) layout->reciprocal * node) >> 64);
}

/* Returns the number of a node's slot on its page. */
static inline uint32
node_slot(const PageLayout *layout, NodeId node)
{
	return node - node_block(layout, node) * layout->slots_per_page;
}

/* The arguments for "block %u, slot %u" in a message. */
#define NODE_FORMAT_ARGS(layout, node) node_block(layout, node), node_slot(layout, node)

/* Returns the address of the node in a slot. */
static inline NodeId
node_address(const PageLayout *layout, BlockNumber block, uint32 slot)
{
	Assert(slot < layout->slots_per_page);
	return block * layout->slots_per_page + slot;
}

/* Returns the highest block number for which the addresses of all slots fit into a NodeId. */
static inline BlockNumber
page_max_block(const PageLayout *layout)
{
	return PG_UINT32_MAX / layout->slots_per_page - 1;
}

/* The place of a node's 1-bit code. */
typedef struct OneBitPlace
{
	BlockNumber block;
	uint32 offset; /* from the start of the page, in bytes */
} OneBitPlace;

/*
 * Returns the place of a node's 1-bit code. The code is within its page even if the address is
 * corrupted. Divides like node_block().
 */
static inline OneBitPlace
one_bit_place(const PageLayout *layout, NodeId node)
{
	uint32 from_first = node - layout->first_group * layout->slots_per_page;
	uint32 group = (uint32) (((unsigned __int128) layout->group_reciprocal * from_first) >> 64);
	uint32 in_group = from_first - group * layout->group_blocks * layout->slots_per_page;

	return (OneBitPlace){
		layout->first_group + group * layout->group_blocks,
		PAGE_STREAM_START +
			(Max(in_group, layout->slots_per_page) - layout->slots_per_page) * layout->one_bit_size,
	};
}

/* Returns the first block of the group that a block from layout->first_group on belongs to. */
static inline BlockNumber
group_start(const PageLayout *layout, BlockNumber block)
{
	return block - (block - layout->first_group) % layout->group_blocks;
}

/*
 * Returns true if pages of this kind should stay in memory, because searches would otherwise read
 * a page from disk for each node that they meet.
 */
static inline bool
page_belongs_in_memory(const PageLayout *layout, PageKind kind)
{
	if (kind == PAGE_ELEMENT)
		return layout->one_bit_size == 0;
	return kind == PAGE_ONE_BIT || kind == PAGE_UPPER || kind == PAGE_META || kind == PAGE_PARAMS ||
		   kind == PAGE_KEY || kind == PAGE_KEY_ROOT;
}

/* Returns a slot of a node page. */
static inline Slot *
page_slot(const PageLayout *layout, Page page, uint32 slot)
{
	Assert(slot < layout->slots_per_page);
	return (Slot *) ((char *) page + layout->slot_start + (Size) slot * layout->slot_size);
}

/* Returns the code in a slot, layout->code_size bytes. */
static inline void *
slot_code(Slot *slot)
{
	return (char *) slot + sizeof(Slot);
}

/* Returns the list of neighbors in a slot. See links_read() for reading it without a lock. */
static inline NodeId *
slot_links(const PageLayout *layout, Slot *slot)
{
	return (NodeId *) ((char *) slot + layout->links_offset);
}

/* Returns the word that contains the address of the node's key. The index must have key columns. */
static inline NodeId *
slot_key(const PageLayout *layout, Slot *slot)
{
	Assert(layout->key_offset > 0);
	return (NodeId *) ((char *) slot + layout->key_offset);
}

/*
 * Returns the word that contains the address of the element that was added to the same key before
 * this one, or NODE_NONE. These words link all elements of a key, from KeySlot.newest on. Zero on
 * upper pages. The index must have key columns.
 */
static inline NodeId *
slot_older(const PageLayout *layout, Slot *slot)
{
	return slot_key(layout, slot) + 1;
}

/* Returns the maximum size of a key's value, in bytes. */
static inline uint32
key_room(const PageLayout *layout)
{
	return layout->slot_size - sizeof(KeySlot);
}

/* Returns the address of the element that an upper node belongs to. */
static inline NodeId
slot_base(const Slot *slot)
{
	return (NodeId) slot->u.base[0] | ((NodeId) slot->u.base[1] << 16);
}

/* Sets the element that an upper node belongs to. */
static inline void
slot_set_base(Slot *slot, NodeId base)
{
	Assert(base != NODE_NONE);
	slot->u.base[0] = (uint16) (base & 0xFFFF);
	slot->u.base[1] = (uint16) (base >> 16);
	slot->u.base[2] = 0;
}

static inline StoredXid
xid_to_stored(uint64 xid)
{
	return (StoredXid){{(uint16) xid, (uint16) (xid >> 16), (uint16) (xid >> 32)}};
}

static inline uint64
xid_from_stored(const StoredXid *xid)
{
	return (uint64) xid->words[0] | (uint64) xid->words[1] << 16 | (uint64) xid->words[2] << 32;
}

/* Returns the end of a slot on a duplicate page. */
static inline ListEnd *
list_end(const PageLayout *layout, DuplicateSlot *list)
{
	return (ListEnd *) ((char *) list + layout->slot_size) - 1;
}

/*
 * Returns the place where a free slot stores when it was freed. In a node it overwrites the heap
 * TID or the base. So a reader without a lock must read one of these first, then a read barrier,
 * and then check the state.
 */
static inline StoredXid *
slot_freed(const PageLayout *layout, PageKind kind, Slot *slot)
{
	Assert(kind < PAGE_NODE_KINDS);
	return kind == PAGE_DUPLICATE ? &list_end(layout, (DuplicateSlot *) slot)->freed
								  : (StoredXid *) slot->u.base;
}

/* Returns true if the slot contains a node that new links may lead to and that has rows. */
static inline bool
slot_is_live(const Slot *slot)
{
	return slot->state == SLOT_LIVE || slot->state == SLOT_SHELL;
}

/*
 * Copies a list of neighbors that other backends may be changing. The list ends at the first
 * NODE_NONE or after `capacity` words. Returns the number of neighbors.
 */
static inline int
links_read(const NodeId *links, int capacity, NodeId *out)
{
	const volatile NodeId *words = links;
	int n;

	Assert(capacity >= 0 && capacity <= GRAPH_MAX_LINKS);
	for (n = 0; n < capacity; n++)
	{
		NodeId node = words[n];

		if (node == NODE_NONE)
			break;
		out[n] = node;
	}
	return n;
}

/*
 * Number of words on a page of the row map or on the root page of the keys. Words are addresses of
 * nodes on leaves of the map, block numbers on its inner pages, and addresses of keys on the root
 * page of the keys.
 */
#define MAP_PAGE_WORDS ((uint32) (PAGE_STREAM_SIZE / sizeof(uint32)))

/* Returns the words of a page of the row map or of the root page of the keys. */
static inline uint32 *
map_words(Page page)
{
	return (uint32 *) ((char *) page + PAGE_STREAM_START);
}

/*
 * The keys form a tree. The path to a key starts at word key_root_word(hash) of the root page. From
 * the key number `depth` on the path, counted from 0, it continues with the child key_child(hash,
 * depth).
 */
static inline uint32
key_root_word(uint64 hash)
{
	return (uint32) (hash >> 32) % MAP_PAGE_WORDS;
}

/* See key_root_word(). */
static inline int
key_child(uint64 hash, int depth)
{
	/* each level uses three bits; below the last one, all keys are first children */
	return 3 * depth < 64 ? (int) ((hash >> (3 * depth)) % KEY_CHILDREN) : 0;
}

/*
 * Returns the number of vector pages to allocate at once from block `start` on: an extent. It has
 * room for the vectors of one or more element pages, each of which is called a run, and is the
 * smallest one that wastes little space after the last complete run. It ends with a group.
 * `stream_end` is the block after the existing vector pages; if that is small, so is the extent.
 */
extern uint32 page_extent(const PageLayout *layout, BlockNumber start, BlockNumber stream_end);

/* Computes the layout of a graph's pages. Raises an error if a slot does not fit on a page. */
extern void params_layout(const IndexParams *params, PageLayout *layout);

/* Returns the bytes of the vector of an element that is no near-duplicate; 0 if it has none. */
static inline uint32
usual_vector_size(const PageLayout *layout)
{
	return layout->copies_all ? layout->vector_size : 0;
}

/* Returns true if the slots of a node page have vectors. */
static inline bool
page_has_vectors(const PageLayout *layout, const PageTail *tail)
{
	return tail->kind == PAGE_ELEMENT && layout->vector_size > 0 &&
		   (layout->copies_all || tail->vector_block != InvalidBlockNumber);
}

/* Returns the slot class that a node page belongs to; see SLOT_CLASS_OF_COPIES. */
static inline int
page_slot_class(const PageLayout *layout, const PageTail *tail)
{
	return !layout->copies_all && page_has_vectors(layout, tail) ? SLOT_CLASS_OF_COPIES
																 : tail->kind;
}

/* Returns the kind of the pages of a slot class. */
static inline PageKind
slot_class_kind(int slot_class)
{
	return slot_class == SLOT_CLASS_OF_COPIES ? PAGE_ELEMENT : (PageKind) slot_class;
}

#endif /* HNSWC_HNSW_FORMAT_H */
