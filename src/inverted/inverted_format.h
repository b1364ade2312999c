/*
 * inverted_format.h: the on-disk format of an inverted index. docs/FORMAT.md describes it in prose.
 *
 * Each page after the meta page begins with a PartHeader, which says what part of the index it is:
 *
 *   part        id                  count      data
 *   pending     number in stream    0          a piece of the stream of pending rows
 *   directory   generation          segments   a SegmentRef for each
 *   root        of the segment      pages      a PageRef for each row page, then each list page
 *   rows        of the segment      rows       except for the inner product, a RowNorm for each;
 *                                              then their TIDs
 *   lists       of the segment      terms      see ListPage
 *   dictionary  of the segment      entries    see DictionaryPage
 *
 * List pages know a term by a number. In an index on a sparsevec without key columns, that is the
 * dimension. In all other indexes, it is the term's rank in the segment's dictionary.
 */
#ifndef HNSWC_INVERTED_FORMAT_H
#define HNSWC_INVERTED_FORMAT_H

#include "postgres.h"

#include "index/column/ordered_key.h"
#include "index/format.h"
#include "type/terms.h"

/* The version of the indexes that have dictionaries. The others have HNSWC_MIN_VERSION. */
#define VERSION_DICTIONARY VERSION_VECTORLESS

typedef enum PartKind
{
	PART_PENDING, /* only this part is on pages of kind PAGE_PENDING; the others PAGE_IMMUTABLE */
	PART_DIRECTORY,
	PART_ROOT,
	PART_ROWS,
	PART_LISTS,
	PART_DICTIONARY,
} PartKind;

typedef struct PartHeader
{
	uint64 id;   /* changes when the page is reused, never to an id that a reader expects */
	uint16 part; /* PartKind */
	uint16 count;
	union
	{
		BlockNumber next;       /* pending: next page of the ring; directory: next page, or 0 */
		BlockNumber dictionary; /* root: the top page of the segment's dictionary, or 0 */
		uint32 npostings;       /* lists: number of postings on the page */
		uint32 first_term;      /* dictionary: the number of a leaf's first term; else 0 */
	};
} PartHeader;

/* The id of a pending page whose data VACUUM has zeroed. Other zeroed pages have the id 0. */
#define ERASED_PENDING_ID PG_UINT64_MAX

/* Bytes of a page after its PartHeader. */
#define PART_SIZE (PAGE_STREAM_SIZE - sizeof(PartHeader))

/* A place in the stream of pending rows. Its page always exists. */
typedef struct PendingPosition
{
	uint64 offset;     /* bytes that precede it since the index was built */
	BlockNumber block; /* of the page, whose id is offset / PART_SIZE */
	uint32 reserved;   /* zero */
} PendingPosition;

/* The block of the first pending page of a new index. */
#define FIRST_PENDING_BLOCK 1

/*
 * A term of a dictionary consists of a row's key (ordered_key.h), which is empty without key
 * columns, and one of these bytes. The first three are also the kinds of rows. With key columns,
 * each row is in the list of its kind, with a weight of zero bits.
 */
typedef enum TermTag
{
	TAG_VALUE = 1, /* rows that have a distance */
	TAG_ZERO,      /* zero vectors under cosine */
	TAG_NULL,
	TAG_WORD, /* followed by a word, or by a dimension as 4 bytes, the most significant first */
} TermTag;

/*
 * The last entries of a dictionary are totals, which have a count and no list. No key begins with
 * either of these two bytes:
 *
 *   TOTALS_MARK, key, TotalKind   the sum over the rows that have this key and TAG_VALUE
 *   all keys, TAG_WORD, word      for BM25 with key columns: the number of rows with the word
 *
 * "All keys" is a key that consists of ALL_KEYS_BYTE. It also has totals of the first form.
 */
#define TOTALS_MARK 0xFE
#define ALL_KEYS_BYTE 0xFF

typedef enum TotalKind
{
	TOTAL_ROWS,
	TOTAL_LENGTH, /* this one and the next only for BM25; see TextSize */
	TOTAL_POSITIONS,
	TOTAL_KINDS,
} TotalKind;

#define TERM_MAX_SIZE (ORDERED_KEY_MAX_SIZE + 1 + WORD_MAX_SIZE)

/*
 * A dictionary is a B-tree that never changes. An entry of a leaf has a term and its number of
 * postings. An entry of an inner page has the last term of a child, and the child's block.
 *
 * Entries are front-coded. The first byte has two lengths in its high and low four bits: of what is
 * dropped from the end of the previous term, and of what is appended. A length of LONG_LENGTH or
 * more follows as a varint instead. Then come the appended bytes, and the value as a varint. A
 * varint has 7 bits in each byte, the lowest first, and the bit 0x80 in all bytes but the last.
 *
 * A run of RUN_ENTRIES entries begins as if the previous term were empty.
 */
typedef struct DictionaryPage
{
	uint16 level;                         /* 0 for a leaf */
	uint16 size;                          /* bytes of the entries, which follow `starts` */
	uint16 starts[FLEXIBLE_ARRAY_MEMBER]; /* for each run: the offset of its first entry */
} DictionaryPage;

#define RUN_ENTRIES 32
#define LONG_LENGTH 15
/* Limits of a dictionary. A page has room for three terms, and writers stay far below both. */
#define DICTIONARY_MAX_LEVELS 12
#define DICTIONARY_MAX_PAGES 65536

/*
 * Begins a pending row, and never crosses a page's end. Zero bytes are padding. It is followed by:
 *
 *   PendingSizes   if the index has dictionaries
 *   int32          for each term: its dimension, or the length of its word
 *   TermWeight     for each term
 *   TextSize       for BM25
 *   bytes          the key, the words, and zeros up to a multiple of 8 bytes
 */
typedef struct PendingHeader
{
	ItemPointerData tid;
	union
	{
		uint16 nterms; /* without dictionaries */
		uint16 kind;   /* with dictionaries: a TermTag */
	};
} PendingHeader;

typedef struct PendingSizes
{
	uint32 nterms;
	uint32 nbytes; /* of all words */
} PendingSizes;

/* Bytes of a pending row's term with its weight. */
#define PENDING_ELEMENT_SIZE (sizeof(int32) + sizeof(TermWeight))

/* The contents of MetaPage.kind_fields. */
typedef struct InvertedMeta
{
	uint64 generation;     /* id of the directory; no segment has a greater one */
	PendingPosition first; /* of the first pending row */
	PendingPosition end;   /* after the last pending row */
	BlockNumber directory; /* its first page; 0 if there are no segments */
	uint32 reserved;       /* zero */
} InvertedMeta;

/* An entry of the directory, which has them in ascending order of their ids. */
typedef struct SegmentRef
{
	uint64 id;
	BlockNumber root;
	uint32 npages;   /* including the root and the dictionary */
	uint32 nrows;    /* including those that have been removed since it was written */
	uint32 nentries; /* number of postings, plus the number of distinct terms */
} SegmentRef;

/* An entry of a segment's root. */
typedef struct PageRef
{
	BlockNumber block;
	int32 last_term; /* of a list page; 0 for a row page */
} PageRef;

/*
 * The arrays of a list page, in their order on the page. The postings of terms[i] are those from
 * ends[i - 1] to ends[i] - 1. The list of the last term may continue on the next page.
 */
typedef struct ListPage
{
	int nterms;
	int npostings;
	const int32 *terms;        /* ascending */
	const TermWeight *weights; /* for each posting */
	const uint16 *ends;        /* for each term */
	const uint16 *rows; /* for each posting: a row's number in the segment; ascending in a list */
} ListPage;

/* A term and a posting both take this number of bytes on a list page. Both are called entries. */
#define ENTRY_SIZE 6
#define ENTRIES_PER_PAGE ((int) (PART_SIZE / ENTRY_SIZE))
#define SEGMENTS_PER_PAGE ((int) (PART_SIZE / sizeof(SegmentRef)))

/* The size of a whole row, by which the cosine distance and BM25 normalize its weights. */
typedef union RowNorm
{
	double square; /* for the cosine: of the vector's length */
	TextSize size; /* for BM25 */
} RowNorm;

/* Bytes of a row on a row page, and the number of rows on all of these pages but the last. */
#define ROW_SIZE(has_norms) (sizeof(ItemPointerData) + ((has_norms) ? sizeof(RowNorm) : 0))
#define ROWS_PER_PAGE(has_norms) ((uint32) (PART_SIZE / ROW_SIZE(has_norms)))

/*
 * The limits of a segment. Its root addresses all its row pages and list pages. A list page may
 * waste one entry, and repeat the last term of the page before.
 *
 * A lexeme has at most 256 positions, so the lengths of a segment's rows add up to less than 2^32.
 */
#define SEGMENT_MAX_ROWS (PG_UINT16_MAX + 1)
#define SEGMENT_MAX_PAGES ((int) (PART_SIZE / sizeof(PageRef)) - 1)
#define SEGMENT_MAX_ENTRIES \
	((SEGMENT_MAX_PAGES - SEGMENT_MAX_ROWS / ROWS_PER_PAGE(true) - 1) * (ENTRIES_PER_PAGE - 2))

/*
 * A TID's offset number is changed in place. It is ROW_REMOVED after VACUUM has removed the row,
 * and has the bit ROW_KILLED after a scan has found the row dead ("Dead rows" in src/scan/README).
 */
#define ROW_REMOVED InvalidOffsetNumber
#define ROW_KILLED 0x8000

StaticAssertDecl(sizeof(InvertedMeta) <= sizeof(((MetaPage *) NULL)->kind_fields) &&
					 offsetof(MetaPage, kind_fields) % sizeof(uint64) == 0,
				 "InvertedMeta fits");
StaticAssertDecl(sizeof(PartHeader) == 16 && sizeof(PendingHeader) == 8 &&
					 sizeof(PendingSizes) == 8 && sizeof(SegmentRef) == 24 &&
					 sizeof(TermWeight) == 4 && sizeof(RowNorm) == 8 &&
					 PART_SIZE % sizeof(PendingHeader) == 0,
				 "these sizes are part of the on-disk format");
StaticAssertDecl(2 * (ROW_MAX_TERMS + 1) <= SEGMENT_MAX_ENTRIES, "any row fits in a segment");
ASSERT_OFFSET(InvertedMeta, first, 8);
ASSERT_OFFSET(InvertedMeta, end, 24);
ASSERT_OFFSET(InvertedMeta, directory, 40);

/* Returns the part of the meta page that belongs to an inverted index. */
static inline InvertedMeta *
inverted_meta(Page page)
{
	return (InvertedMeta *) page_meta(page)->kind_fields;
}

/* Returns the header of a page. */
static inline PartHeader *
part_header(Page page)
{
	return (PartHeader *) ((char *) page + PAGE_STREAM_START);
}

/* Returns the PART_SIZE bytes after the header of a page. */
static inline char *
part_data(Page page)
{
	return (char *) (part_header(page) + 1);
}

#endif /* HNSWC_INVERTED_FORMAT_H */
