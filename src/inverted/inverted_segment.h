/*
 * inverted_segment.h: reads the rows and lists of a segment, and looks up terms in it.
 * inverted_store.h says how these functions treat reused and corrupted pages.
 */
#ifndef HNSWC_INVERTED_SEGMENT_H
#define HNSWC_INVERTED_SEGMENT_H

#include "postgres.h"

#include "index/column/key_set.h"
#include "inverted/inverted_dictionary.h"

/* inverted_segment.c */

/* A segment whose root has been read. It has to stay at its address. */
typedef struct InvertedSegment
{
	InvertedStore *store;
	SegmentRef ref;
	Dictionary dictionary;
	int nrow_pages;
	int npages; /* row pages and list pages */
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
/* Reads a root without copying `pages`, so only the dictionary can be read. */
extern bool inverted_segment_open_dictionary(InvertedSegment *segment, InvertedStore *store,
											 const SegmentRef *ref);
/* Returns a new list of the blocks of all its pages, or NIL if one has been reused. */
extern List *inverted_segment_blocks(const InvertedSegment *segment);
/*
 * Share-locks the page that has the row with this number, and sets *rows to its contents. Returns
 * its buffer, or InvalidBuffer if it has been reused.
 */
extern Buffer inverted_segment_lock_rows(const InvertedSegment *segment, uint32 row, RowPage *rows);
/* Like inverted_segment_lock_rows(), but copies the page to BLCKSZ aligned bytes and unlocks it. */
extern bool inverted_segment_copy_rows(const InvertedSegment *segment, uint32 row, RowPage *rows,
									   Page copy);

/* Returns the address of the row with this number in the segment. */
static inline RowAddress
inverted_row_address(const RowPage *rows, uint32 row)
{
	RowAddress address = rows->address;

	address.at += (row - rows->first) * sizeof(ItemPointerData);
	return address;
}

/* For each of n terms of a query, the numbers first[i] to last[i], which may be none. */
typedef struct TermRanges
{
	int n;
	const int32 *first;
	const int32 *last;
} TermRanges;

/* Receives n postings of the query's term at `position`, while their page is share-locked. */
typedef void (*ListVisitor)(void *arg, int position, const uint16 *rows, const TermWeight *weights,
							int n);
/*
 * Visits the lists of each range in turn, with one call for each page of a list. Does not check the
 * postings. Returns false if a page has been reused. Checks for interrupts.
 */
extern bool inverted_segment_visit_lists(const InvertedSegment *segment, TermRanges ranges,
										 ListVisitor visit, void *arg);

/* Reads all postings of a segment by ascending term, and checks them and their terms. */
typedef struct PostingCursor
{
	const InvertedSegment *segment;
	bool is_reused; /* a page has been reused, which has ended the cursor */
	/* The postings that were read last: those of one term on one page. */
	Term term;
	int n;
	const uint16 *rows;
	const TermWeight *weights;

	int npages;    /* list pages that have been read */
	int next_term; /* position in lists.terms */
	ListPage lists;
	uint32 nread;             /* postings of the term so far */
	DictionaryCursor entries; /* at the term; at the end, at the first total */
	PGAlignedBlock page;
	PGAlignedBlock leaf;
} PostingCursor;

/* Puts a cursor before the first posting. It has to stay at its address. */
extern void inverted_postings_begin(PostingCursor *cursor, const InvertedSegment *segment);
/* Reads the next postings. Returns false at the end. Checks for interrupts. */
extern bool inverted_postings_next(PostingCursor *cursor);

/*
 * inverted_lookup.c. Its functions read only the entries and lists of the keys in the set. They
 * return false if a page has been reused, and check for interrupts.
 */

typedef struct Lookup
{
	InvertedStore *store;
	const KeySet *keys; /* if it is NULL, the only key is "all keys", which may be empty */
	bool has_key;
	DictionaryCursor cursor;
	char text[TERM_MAX_SIZE]; /* begins with the present key */
} Lookup;

/* Adjacent entries of a dictionary. */
typedef struct EntryRange
{
	int32 first;
	int32 last;   /* less than `first` if there are none */
	double count; /* the sum of theirs */
} EntryRange;

extern void inverted_lookup_begin(Lookup *lookup, const InvertedSegment *segment,
								  const KeySet *keys);
/* Advances to the next key of the set that the segment has. At the end, holds no lock. */
extern bool inverted_next_key(Lookup *lookup);
/* These return the entries under the present key, in any order of calls, and hold no lock. */
extern EntryRange inverted_find_word(Lookup *lookup, ByteString word, bool is_prefix);
extern EntryRange inverted_find_kind(Lookup *lookup, TermTag kind);

/*
 * Visits the lists of a query's terms: for each key, in the order of the terms. `keys` is NULL if
 * the index has no key columns.
 */
extern bool inverted_visit_terms(const InvertedSegment *segment, const KeySet *keys,
								 const QueryTerms *query, ListVisitor visit, void *arg);
/* Visits the lists of the rows of one kind. The index has key columns. */
extern bool inverted_visit_kind(const InvertedSegment *segment, const KeySet *keys, TermTag kind,
								ListVisitor visit, void *arg);
/*
 * Adds a total of each TotalKind to `totals`, and the number of postings of each term of a query to
 * `npostings`. If `keys` is NULL, those of all keys. The index has dictionaries.
 */
extern bool inverted_add_counts(const InvertedSegment *segment, const KeySet *keys,
								const QueryTerms *query, double *totals, double *npostings);

#endif /* HNSWC_INVERTED_SEGMENT_H */
