/*
 * inverted_format.h: the on-disk format of an inverted index. docs/FORMAT.md describes it in prose.
 *
 * Each page after the meta page begins with a PartHeader, which says what part of the index it is:
 *
 *   part        id                  count      data
 *   pending     number in stream    0          a piece of the stream of pending rows
 *   directory   generation          segments   a SegmentRef for each
 *   root        of the segment      pages      a PageRef for each row page, then each list page;
 *                                              then, for BM25, the sum of the rows' TextSizes
 *   rows        of the segment      rows       except for the inner product, a RowNorm for each;
 *                                              then their TIDs
 *   lists       of the segment      terms      see ListPage
 */
#ifndef HNSWC_INVERTED_FORMAT_H
#define HNSWC_INVERTED_FORMAT_H

#include "postgres.h"

#include "index/format.h"
#include "type/terms.h"

typedef enum PartKind
{
	PART_PENDING, /* only this part is on pages of kind PAGE_PENDING; the others PAGE_IMMUTABLE */
	PART_DIRECTORY,
	PART_ROOT,
	PART_ROWS,
	PART_LISTS,
} PartKind;

typedef struct PartHeader
{
	uint64 id;   /* changes when the page is reused, and never has an earlier value again */
	uint16 part; /* PartKind */
	uint16 count;
	union
	{
		BlockNumber next; /* pending: next page of the ring; directory: next page, or 0 */
		uint32 npostings; /* lists: number of postings on the page */
	};
} PartHeader;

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
 * Begins a pending row, and never crosses a page's end. It is followed by the row's terms (int32),
 * its TermWeights and, for BM25, its TextSize.
 */
typedef struct PendingHeader
{
	ItemPointerData tid;
	uint16 nterms;
} PendingHeader;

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
	uint32 npages;   /* including the root */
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
 * The limits of a segment. Its root addresses all its pages, and has room for a TextSize. A list
 * page may waste one entry, and repeat the last term of the page before.
 *
 * A lexeme has at most 256 positions, so the lengths of a segment's rows add up to less than 2^32.
 */
#define SEGMENT_MAX_ROWS (PG_UINT16_MAX + 1)
#define SEGMENT_MAX_PAGES ((int) ((PART_SIZE - sizeof(TextSize)) / sizeof(PageRef)))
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
					 sizeof(SegmentRef) == 24 && sizeof(TermWeight) == 4 && sizeof(RowNorm) == 8 &&
					 PART_SIZE % sizeof(PendingHeader) == 0,
				 "these sizes are part of the on-disk format");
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
