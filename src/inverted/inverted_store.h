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
#include "index/column/index_row.h"
#include "index/state.h"
#include "inverted/inverted_format.h"
#include "lib/stringinfo.h"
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
	IndexState base; /* first: IndexState is cast to InvertedState */
	uint32 serial;   /* differs from that of each other state of this process */
	OrderedColumns keys;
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
	bool has_norms; /* row pages have a RowNorm for each row */
	bool has_dictionary;
	int key_size;      /* bytes; 0 without key columns */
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

/*
 * Bytes at the start of a page that a search requests before it locks the page. It would otherwise
 * wait for the buffer's descriptor, the header and the first array, one after the other.
 */
#define PREFETCH_BYTES 192

/* A row, as an index stores it. */
typedef struct InvertedRow
{
	TermTag kind;     /* without key columns always TAG_VALUE */
	const uint8 *key; /* InvertedStore.key_size bytes */
	RowTerms terms;   /* zeros unless the kind is TAG_VALUE */
} InvertedRow;

/* A term of a segment. */
typedef struct Term
{
	int32 number;    /* on the segment's list pages */
	ByteString text; /* in its dictionary, if the index has dictionaries */
} Term;

/* inverted_term.c */

/* Returns a row of the table. Writes its key to `key`, which has ORDERED_KEY_MAX_SIZE bytes. */
extern InvertedRow inverted_row(const InvertedStore *store, const IndexRow *row, uint8 *key);
/* Returns the total bytes of a row's words. */
extern Size inverted_word_bytes(const RowTerms *row);
/*
 * Returns the term of a row's i-th posting, and sets *weight. The terms ascend. The text is written
 * to `buffer`, which has TERM_MAX_SIZE bytes. If there is a text, the number is not set.
 */
extern Term inverted_row_term(const InvertedStore *store, const InvertedRow *row, int i,
							  char *buffer, TermWeight *weight);
/*
 * Returns the text of a query's term under the key that `buffer` begins with, and writes the rest
 * of it there. The result is empty if no row can have the term, because it is too long.
 */
extern ByteString inverted_query_term(const InvertedStore *store, const QueryTerms *query,
									  int position, char *buffer);
/* Like inverted_query_term(), for any word. */
extern ByteString inverted_word_term(const InvertedStore *store, ByteString word, char *buffer);
/* Returns the text of a total, which it writes to `buffer`. */
extern ByteString inverted_total_term(const InvertedStore *store, const char *key, TotalKind kind,
									  char *buffer);
/* Raises an error unless a list may have a term with this text. */
extern void inverted_check_term(const InvertedStore *store, BlockNumber block, ByteString text);

/* Returns the number of a row's postings. */
static inline int
inverted_row_postings(const InvertedStore *store, const InvertedRow *row)
{
	return row->terms.n + (store->key_size > 0);
}

/* Returns the tag of a list's term. Dimensions count as words. */
static inline TermTag
inverted_term_tag(const InvertedStore *store, Term term)
{
	return store->has_dictionary ? (uint8) term.text.data[store->key_size] : TAG_WORD;
}

/* Compares two terms like memcmp(). They may belong to different segments. */
static inline int
inverted_compare_terms(const InvertedStore *store, Term a, Term b)
{
	return store->has_dictionary ? bytes_compare(a.text, b.text)
								 : (a.number > b.number) - (a.number < b.number);
}

/* Returns true if an entry of a dictionary, whose text is never empty, is a total. */
static inline bool
inverted_is_total(ByteString text)
{
	return (uint8) text.data[0] >= TOTALS_MARK;
}

/* inverted_store.c */

/* Returns the scoring of an index with these parameters. */
extern Scoring inverted_scoring(const IndexParams *params);
/* Returns true if the segments of an index with these parameters have dictionaries. */
extern bool inverted_has_dictionary(const IndexParams *params);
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

/*
 * Adds to an edit that the bytes from `from` up to `end` of its first page become zeros. Returns
 * false if they are zeros already.
 */
extern bool inverted_edit_zeros(PageEdit *edit, char *from, char *end);

/*
 * Returns false if the row with this stored TID has been removed, or is killed and to be skipped.
 */
static inline bool
inverted_tid_is_wanted(ItemPointerData stored, bool skips_killed)
{
	return stored.ip_posid != ROW_REMOVED && !(skips_killed && (stored.ip_posid & ROW_KILLED));
}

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
	InvertedRow row;

	BlockNumber copied; /* the block that is in `page`, or 0 */
	Page page;
	/* These two grow as needed. */
	StringInfoData contents; /* of a row that is on several pages */
	StringInfoData words;    /* an array of ByteString */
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
									const InvertedRow *row, uint64 limit);
/* Pads the stream to the end of its page, unless that is empty, and updates store->meta. */
extern void inverted_pending_end_page(InvertedStore *store);
/* Zeroes the pages of the ring that have no pending row, and the rest of the last one. */
extern void inverted_pending_erase(InvertedStore *store);
/*
 * Raises an error if the ring cannot have n pages before this block, because the file is smaller.
 */
extern void inverted_check_ring(Relation index, BlockNumber block, BlockNumber n);

/* Returns the size of all pending rows of store->meta, in bytes. */
static inline uint64
inverted_pending_size(const InvertedStore *store)
{
	return store->meta.end.offset - store->meta.first.offset;
}

#endif /* HNSWC_INVERTED_STORE_H */
