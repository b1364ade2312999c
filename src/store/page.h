/*
 * page.h: the kinds of page in an index, and the PageTail at the end of every page.
 * docs/FORMAT.md describes the format in prose.
 */
#ifndef HNSWC_PAGE_H
#define HNSWC_PAGE_H

#include "postgres.h"

#include "storage/block.h"
#include "storage/bufpage.h"

/* The last two bytes of each page. Tools like pg_filedump use them to identify the page. */
#define HNSWC_PAGE_ID 0xFFA5

typedef enum PageKind
{
	PAGE_ELEMENT,   /* slots of layer 0 */
	PAGE_UPPER,     /* slots of the layers above layer 0 */
	PAGE_DUPLICATE, /* lists of heap TIDs whose vectors are equal */
	PAGE_KEY,       /* values of the key columns; each has its own graph, see hnsw/node/keys.c */
	PAGE_VECTOR,    /* part of the vector stream, see hnsw/node/vectors.c */
	PAGE_PARAMS,    /* parameters of the codes, such as centroids */
	PAGE_META,
	PAGE_MAP_LEAF,  /* row map: addresses of the rows' nodes, see hnsw/node/rowmap.c */
	PAGE_MAP_INNER, /* row map: block numbers of leaves or of inner pages */
	PAGE_KEY_ROOT,  /* root of the tree of keys */
	PAGE_SEGMENT,   /* ivfflat: first page of a segment, see ivf/ivf_format.h */
	PAGE_SEGMENT_REST,
	PAGE_ONE_BIT,   /* 1-bit codes of nodes, see hnsw/node/one_bit_codes.c */
	PAGE_PENDING,   /* inverted: rows that are in no segment, see inverted/inverted_format.h */
	PAGE_IMMUTABLE, /* inverted: a page of a segment or of the directory */
	PAGE_ANY_NODE,  /* never on disk; as an argument: PAGE_ELEMENT or PAGE_UPPER */
	PAGE_ANY,       /* never on disk; as an argument: any kind, or an empty page */
} PageKind;

/* Number of kinds with slots; these come first in PageKind. */
#define PAGE_NODE_KINDS 4
/* Number of kinds that exist on disk. */
#define PAGE_KINDS PAGE_ANY_NODE

/* The special area of a page, at its very end. */
typedef struct PageTail
{
	/* FullTransactionId when the page's oldest free slot was freed */
	uint64 free_xid;
	BlockNumber next_page;    /* of the free list */
	BlockNumber vector_block; /* element pages: the block where slot 0's vector starts */
	uint16 vector_offset;     /* byte offset within that block's part of the stream */
	uint16 used;              /* slots [0, used) have been allocated at least once */
	uint16 nfree;             /* number of these slots that are free now */
	uint16 reserved[3];       /* zero */
	/* pages for which page_is_stream() is true have only the fields from here on */
	uint8 kind; /* PageKind */
	uint8 flags;
	uint16 page_id; /* HNSWC_PAGE_ID */
} PageTail;

/* Size of the short tail, which starts at PageTail.kind. */
#define STREAM_TAIL_SIZE 8

/* PageTail.flags: the page is in the meta page's free list of its kind. */
#define PAGE_ON_FREE_LIST 0x01

StaticAssertDecl(sizeof(PageTail) == 32, "PageTail is part of the on-disk format");
StaticAssertDecl(offsetof(PageTail, kind) >= sizeof(PageTail) - STREAM_TAIL_SIZE,
				 "a short tail has all fields from kind on");

/* Offset and size of the data on pages for which page_is_stream() is true. */
#define PAGE_STREAM_START MAXALIGN(SizeOfPageHeaderData)
#define PAGE_STREAM_SIZE (BLCKSZ - PAGE_STREAM_START - STREAM_TAIL_SIZE)

/* Returns the tail of a page. On stream pages only the fields from `kind` on are valid. */
static inline PageTail *
page_tail(Page page)
{
	return (PageTail *) ((char *) page + BLCKSZ - sizeof(PageTail));
}

/* Returns true if pages of this kind are arrays of fixed size, which a new page has zeroed. */
static inline bool
page_is_words(PageKind kind)
{
	return kind == PAGE_MAP_LEAF || kind == PAGE_MAP_INNER || kind == PAGE_KEY_ROOT ||
		   kind == PAGE_ONE_BIT || kind == PAGE_PENDING || kind == PAGE_IMMUTABLE;
}

/*
 * Returns true if pages of this kind have a short tail and, before it, PAGE_STREAM_SIZE bytes of
 * data. Other pages have slots, except the meta page.
 */
static inline bool
page_is_stream(PageKind kind)
{
	return kind == PAGE_VECTOR || kind == PAGE_PARAMS || kind == PAGE_SEGMENT ||
		   kind == PAGE_SEGMENT_REST || page_is_words(kind);
}

/* Returns the size of the special area on pages of this kind, in bytes. */
static inline Size
page_tail_size(PageKind kind)
{
	return page_is_stream(kind) ? STREAM_TAIL_SIZE : sizeof(PageTail);
}

/* Initializes an empty page of this kind. Its contents are lost. */
extern void page_init(Page page, PageKind kind);

/*
 * Asserts at compile time that a field of an on-disk structure has the offset that docs/FORMAT.md
 * gives. Existing files keep these offsets, so they must not change.
 */
#define ASSERT_OFFSET(type, field, at) \
	StaticAssertDecl(offsetof(type, field) == (at), "see docs/FORMAT.md: " #type "." #field)

#endif /* HNSWC_PAGE_H */
