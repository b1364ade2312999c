/*
 * inverted_store.h: reads the parts of an inverted index. See the README for the terms.
 *
 * A page may be reused as soon as its part has been replaced. So functions that read a page may
 * report that it "has been reused", and the caller starts again with the present meta page. Under
 * the maintenance lock and in a build, no other session can replace a part. These callers get an
 * error instead of that report, so they need not test for it.
 *
 * All functions raise ERRCODE_INDEX_CORRUPTED for what they cannot read. They hold no lock when
 * they return, unless their comments say so.
 */
#ifndef HNSWC_INVERTED_STORE_H
#define HNSWC_INVERTED_STORE_H

#include "postgres.h"

#include <math.h>

#include "distance/sparse.h"
#include "index/state.h"
#include "inverted/inverted_format.h"
#include "nodes/bitmapset.h"
#include "nodes/pg_list.h"

/*
 * The blocks outside of full segments, as this backend's last replacement found them. Only these
 * and later blocks can be free, as long as all of these segments exist. Zeros mean "no blocks".
 */
typedef struct SpaceCache
{
	Bitmapset *blocks;
	BlockNumber nblocks; /* size of the file */
	uint64 generation;   /* of the directory */
	int nfull;           /* number of its full segments */
} SpaceCache;

/* An opened inverted index. */
typedef struct InvertedState
{
	IndexState base;  /* first: IndexState is cast to InvertedState */
	SpaceCache space; /* belongs to inverted_replace.c */
} InvertedState;

/* The formula that turns the terms of a row and a query into the row's distance. */
typedef enum Scoring
{
	SCORING_PRODUCT,
	SCORING_COSINE,
	SCORING_BM25,
} Scoring;

/* An index that is being read or changed. */
typedef struct InvertedStore
{
	PageReader reader;
	Scoring scoring;
	bool has_norms;    /* row pages have a RowNorm for each row */
	InvertedMeta meta; /* as it was last read */
} InvertedStore;

/* The place of a row's TID in the index. */
typedef struct RowAddress
{
	uint64 id; /* of the page */
	BlockNumber block;
	uint16 part; /* PART_PENDING or PART_ROWS */
	uint16 at;   /* offset in part_data() */
} RowAddress;

/* inverted_store.c */

/* Returns the scoring of an index with these parameters. */
extern Scoring inverted_scoring(const IndexParams *params);
/* Initializes a store for an opened index. Does not read the meta page. */
extern void inverted_store_init(InvertedStore *store, Relation index, IndexState *state);
/* Sets store->meta. */
extern void inverted_read_meta(InvertedStore *store);
/* Locks the meta page in the given mode, sets store->meta, and returns the buffer. */
extern Buffer inverted_lock_meta(InvertedStore *store, int mode);
/* Locks a page of the given part. Returns InvalidBuffer instead if it has been reused. */
extern Buffer inverted_lock(InvertedStore *store, BlockNumber block, PartKind part, uint64 id,
							int mode);
/* Copies a page to BLCKSZ aligned bytes. Returns false instead if it has been reused. */
extern bool inverted_copy(InvertedStore *store, BlockNumber block, PartKind part, uint64 id,
						  Page copy);
/*
 * Appends a directory's SegmentRefs to *segments, and its blocks to *blocks unless that is NULL.
 * Allocates in the current context. Returns false if it has been reused.
 */
extern bool inverted_read_directory(InvertedStore *store, BlockNumber block, uint64 id,
									List **segments, List **blocks);
/* Returns a stored TID without ROW_KILLED. Its row must not have been removed. */
extern ItemPointerData inverted_tid(InvertedStore *store, BlockNumber block,
									ItemPointerData stored);
/* Marks a dead row as killed, if it is still at this address. */
extern void inverted_kill(InvertedStore *store, RowAddress address, const DeadRow *dead);
/* Removes n rows of one page, in one WAL record. Does nothing if the page has been reused. */
extern void inverted_remove_rows(InvertedStore *store, const RowAddress *rows, int n);

/* Raises an error if a weight on a page is impossible. */
static inline void
inverted_check_weight(const InvertedStore *store, BlockNumber block, TermWeight weight)
{
	if (store->scoring == SCORING_BM25)
		page_check_field(store->reader.rel, block, "frequency", weight.frequency, 1, weight.length);
	else if (unlikely(!isfinite(weight.value)))
		page_corrupted(store->reader.rel, block, "A weight is %g, but must be finite.",
					   weight.value);
}

/* inverted_pending.c */

/* Reads the pending rows of store->meta. */
typedef struct PendingCursor
{
	InvertedStore *store;
	PendingPosition next; /* of the next row */
	bool is_reused;       /* a page has been reused, which has ended the cursor */
	/* The row that was read last. */
	RowAddress address;
	ItemPointerData tid; /* as it is stored */
	RowTerms row;

	BlockNumber copied; /* the block that is in `page`, or 0 */
	Page page;
	char *elements; /* for a row that is on several pages; NULL until it is needed */
} PendingCursor;

/* Returns a cursor before the first pending row. It allocates in the current context. */
extern PendingCursor inverted_pending_begin(InvertedStore *store);
/* Reads the next row that has not been removed. Returns false at the end. */
extern bool inverted_pending_next(PendingCursor *cursor);
/* Checks the terms and weights of the row that was read last. Searches do not depend on that. */
extern void inverted_pending_check_row(const PendingCursor *cursor);
/* Frees the memory of a cursor. */
extern void inverted_pending_end(PendingCursor *cursor);
/*
 * Adds a pending row, and updates store->meta. Returns false without adding it if the pending rows
 * already take `limit` bytes or more.
 */
extern bool inverted_pending_append(InvertedStore *store, const ItemPointerData *tid,
									const RowTerms *row, uint64 limit);

/* Returns the size of all pending rows of store->meta, in bytes. */
static inline uint64
inverted_pending_size(const InvertedStore *store)
{
	return store->meta.end.offset - store->meta.first.offset;
}

/* inverted_segment.c */

/* A segment whose root has been read. */
typedef struct InvertedSegment
{
	InvertedStore *store;
	SegmentRef ref;
	int nrow_pages;
	int npages;     /* row pages and list pages */
	TextSize total; /* for BM25: of all its rows, also of those that have been removed */
	PageRef pages[SEGMENT_MAX_PAGES];
} InvertedSegment;

/* The rows on a row page. */
typedef struct RowPage
{
	uint32 first; /* number of the first one in the segment */
	uint32 end;   /* number after the last one */
	const RowNorm *norms;
	const ItemPointerData *tids; /* as they are stored */
	RowAddress address;          /* of tids[0] */
} RowPage;

/* Reads a segment's root. Returns false if it has been reused. */
extern bool inverted_segment_open(InvertedSegment *segment, InvertedStore *store,
								  const SegmentRef *ref);
/*
 * Share-locks the page that has the row with this number, and sets *rows to its contents. Returns
 * its buffer, or InvalidBuffer if it has been reused.
 */
extern Buffer inverted_segment_lock_rows(const InvertedSegment *segment, uint32 row, RowPage *rows);
/* Like inverted_segment_lock_rows(), but copies the page to BLCKSZ aligned bytes and unlocks it. */
extern bool inverted_segment_copy_rows(const InvertedSegment *segment, uint32 row, RowPage *rows,
									   Page copy);

/* Receives n postings of the query's term at `position`, while their page is share-locked. */
typedef void (*ListVisitor)(void *arg, int position, const uint16 *rows, const TermWeight *weights,
							int n);
/*
 * Visits the lists of a query's terms by ascending term, with one call for each page of a list.
 * Does not check the postings. Returns false if a page has been reused.
 */
extern bool inverted_segment_visit_lists(const InvertedSegment *segment, SparseView query,
										 ListVisitor visit, void *arg);

/* Returns the address of the row with this number in the segment. */
static inline RowAddress
inverted_row_address(const RowPage *rows, uint32 row)
{
	RowAddress address = rows->address;

	address.at += (row - rows->first) * sizeof(ItemPointerData);
	return address;
}

/* Reads all postings of a segment by ascending term, and checks them. Initialize it with zeros. */
typedef struct PostingCursor
{
	bool is_reused; /* a page has been reused, which has ended the cursor */
	/* The postings that were read last: those of one term on one page. */
	int32 term;
	int n;
	const uint16 *rows;
	const TermWeight *weights;

	int npages;    /* list pages that have been read */
	int next_term; /* position in lists.terms */
	ListPage lists;
	PGAlignedBlock page;
} PostingCursor;

/* Reads the next postings. Returns false at the end. Checks for interrupts. */
extern bool inverted_segment_next_postings(const InvertedSegment *segment, PostingCursor *cursor);

/* inverted_walk.c */

/* Visits the pending rows, and then the segments by ascending id. Unnamed fields start as zeros. */
typedef struct InvertedWalk
{
	InvertedStore *store;
	void (*visit_row)(struct InvertedWalk *walk, const PendingCursor *cursor); /* may be NULL */
	/* Returns false if a page of the segment has been reused. */
	bool (*visit_segment)(struct InvertedWalk *walk, const InvertedSegment *segment);
	void *arg;
	bool is_stopped;  /* set by a visitor that needs no further segments */
	int nattempts;    /* if more than 1, rows may have been visited twice */
	int nsegments;    /* in the directory that was read last */
	bool has_pending; /* all pending rows have been visited */
	uint64 last_id;   /* of the last segment that has been visited */
} InvertedWalk;

/*
 * Visits each row that is in the index before and after the call at least once. A further call
 * visits the segments that have been written since. Allocates in the current context.
 */
extern void inverted_walk(InvertedWalk *walk);
/* Returns the number of pages in use that belong to no segment, after a walk. */
extern BlockNumber inverted_other_pages(const InvertedWalk *walk);

typedef struct SegmentCounts
{
	SegmentRef ref;
	uint32 nremoved; /* rows */
} SegmentCounts;

typedef struct InvertedCounts
{
	bool reads_tids;
	double nrows;    /* that have not been removed */
	double npending; /* pending rows among them */
	double npages;   /* in use */
	List *segments;  /* of SegmentCounts */
} InvertedCounts;

/*
 * Counts the rows and pages. Unless `reads_tids` is set, the removed rows of segments count, too.
 * Rows that are moved meanwhile may be counted twice. Allocates in the current context.
 */
extern InvertedCounts inverted_count_rows(InvertedStore *store, bool reads_tids);

#endif /* HNSWC_INVERTED_STORE_H */
