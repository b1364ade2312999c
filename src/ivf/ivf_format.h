/*
 * ivf_format.h: the on-disk format of an ivfflat index. docs/FORMAT.md describes it in prose.
 *
 * The index is a tree of lists. Each list has a centroid, and entries that are encoded relative to
 * it. The entries of a leaf are vectors of the table's rows. Those of an inner list are the
 * routing vectors of its children (ivf_index.h). A list consists of segments. A segment is a run of
 * adjacent pages, whose data form one stream of bytes:
 *
 *   SegmentHeader   224 bytes
 *   centroid        a float for each padded dimension
 *   bound           with key columns: a bound in the list's range
 *   blocks          for each 32 slots: a block of codes (quantize/fastscan.h)
 *   included        leaves, for each 32 slots: a block of values (index/column/included_columns.h)
 *   keys            with key columns, for each slot: the key of its row, or the bound of its child
 *   targets         for each slot: the RowTarget of its row, or the ListRef of its child
 *   further         for each slot: the further bits of its code
 *   vectors         leaves, for each slot: its vector, if the index stores these
 *
 * In an index with key columns, inner lists have neither a centroid nor codes. A row's key is its
 * IvfRowKind and its ordered key (index/column/ordered_key.h). A bound is a key and a TID, with the
 * most significant bytes first, so memcmp() orders bounds.
 */
#ifndef HNSWC_IVF_FORMAT_H
#define HNSWC_IVF_FORMAT_H

#include "postgres.h"

#include "index/column/ordered_key.h"
#include "index/format.h"

/* The first byte of a row's key. It keeps rows without a vector out of the range of a search. */
typedef enum IvfRowKind
{
	IVF_ROW_VECTOR = 1,
	IVF_ROW_ZERO, /* a zero vector under the cosine distance */
	IVF_ROW_NULL,
} IvfRowKind;

#define IVF_MAX_KEY_SIZE (1 + ORDERED_KEY_MAX_SIZE)
#define IVF_MAX_BOUND_SIZE (IVF_MAX_KEY_SIZE + sizeof(ItemPointerData))

/*
 * Average number of entries of a new list. Lists of 250 need 33 % fewer rows than lists of
 * 1,000.
 */
#define IVF_LIST_ROWS 256

/* Maximum number of blocks of a segment, and of its slots. */
#define IVF_MAX_BLOCKS 24
#define IVF_MAX_SLOTS (IVF_MAX_BLOCKS * BLOCK_ROWS)

/* Maximum level of a list. Leaves have level 0. */
#define IVF_MAX_LEVEL 15

/* Number of sizes that a segment can have; see ivf_class_pages(). */
#define IVF_CLASSES 48

/*
 * A list, or one of its segments. A segment gets the id 0 as soon as its list has been replaced,
 * and another one when it is reused.
 */
typedef struct ListRef
{
	BlockNumber block; /* first page of the segment; 0: none */
	uint32 id;         /* of the list; never 0 */
} ListRef;

/*
 * VACUUM replaces a list if a segment's split_tried is not 0. This value has no other effect, and
 * is set if the centroid is a copy of a removed entry.
 */
#define IVF_DUE 1

typedef struct SegmentHeader
{
	uint32 id;             /* of its list */
	BlockNumber next;      /* next segment of the list, or 0. An inner list has only one */
	BlockNumber next_free; /* next segment of a free list or of IvfMeta.pending, or 0 */
	union
	{
		uint32 stamp;  /* inner list: IvfMeta.next_id when it last got new entries */
		float longest; /* leaf for inner products: greatest length of its first rows; 0: unknown */
		/*
		 * leaf with key columns: leaves with the same number have the same centroid; 0: the origin
		 */
		uint32 centroid_id;
	};
	uint32 nwritten;  /* number of entries when the segment was written */
	uint32 ninserted; /* number of entries that were added later */
	uint8 size_class; /* never changes */
	uint8 level;
	uint16
		/* leaves: the slots before this one may have requantized codes (quantize/recode.h) */
		nrequantized;
	uint32
		split_tried; /* first segment of a leaf: its entries when a split last began; or IVF_DUE */
	uint32 live[IVF_MAX_BLOCKS]; /* a bit for each slot that has an entry */
	/* leaves: a bit for each entry whose row is killed; see "Dead rows" in src/scan/README */
	uint32 killed[IVF_MAX_BLOCKS];
} SegmentHeader;

StaticAssertDecl(sizeof(SegmentHeader) == 224, "SegmentHeader is part of the on-disk format");

/* The contents of MetaPage.kind_fields. */
typedef struct IvfMeta
{
	ListRef root;     /* block 0: the index has never had a row */
	uint32 next_id;   /* of the next list */
	uint32 nreplaced; /* incremented when lists are replaced */
	uint32 nleaves;
	BlockNumber end;               /* the block after the last segment; the file may be longer */
	BlockNumber pending;           /* chain of segments that are neither in the tree nor free */
	BlockNumber free[IVF_CLASSES]; /* chains of free segments, by size */
} IvfMeta;

StaticAssertDecl(sizeof(IvfMeta) <= sizeof(((MetaPage *) NULL)->kind_fields), "IvfMeta fits");

/* The contents of the parameter pages. */
typedef struct IvfParams
{
	uint64 seed;                            /* of the rotation */
	double scale;                           /* a power of two by which all vectors are multiplied */
	float codebooks[FLEXIBLE_ARRAY_MEMBER]; /* if bits are less than 1; see quantize/pq.h */
} IvfParams;

/* The offsets of a segment's parts, in bytes from the start of its stream. */
typedef struct SegmentLayout
{
	uint32 capacity; /* number of slots; 0 if the segment is too small for its level */
	uint32 bound;
	uint32 blocks;
	uint32 included;
	uint32 keys;
	uint32 targets;
	uint32 further;
	uint32 vectors;
	uint32 end;
} SegmentLayout;

/* Targets begin at a multiple of this, so that none of them crosses the end of a page. */
#define IVF_TARGET_ALIGN 24

StaticAssertDecl(PAGE_STREAM_SIZE % IVF_TARGET_ALIGN == 0 &&
					 IVF_TARGET_ALIGN % sizeof(ListRef) == 0 &&
					 sizeof(RowTarget) == sizeof(ListRef) &&
					 IVF_TARGET_ALIGN % sizeof(ItemPointerData) == 0,
				 "a target is read under the lock of one page");

/* Returns the number of pages of a size class: 1 to 8, then 10, 12, 14, 16, 20, 24 and so on. */
static inline uint32
ivf_class_pages(int size_class)
{
	return size_class < 3 ? size_class + 1 : (4 + (size_class - 3) % 4) << (size_class - 3) / 4;
}

/* Returns the part of the meta page that belongs to ivfflat. */
static inline IvfMeta *
ivf_meta(Page page)
{
	return (IvfMeta *) page_meta(page)->kind_fields;
}

/* Returns the header of the segment that begins with this page. */
static inline SegmentHeader *
ivf_header(Page page)
{
	return (SegmentHeader *) ((char *) page + PAGE_STREAM_START);
}

#endif /* HNSWC_IVF_FORMAT_H */
