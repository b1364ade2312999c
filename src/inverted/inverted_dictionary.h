/*
 * inverted_dictionary.h: reads the dictionary of a segment. inverted_format.h has its layout, and
 * inverted_store.h says how these functions treat reused and corrupted pages.
 */
#ifndef HNSWC_INVERTED_DICTIONARY_H
#define HNSWC_INVERTED_DICTIONARY_H

#include "postgres.h"

#include "inverted/inverted_store.h"

typedef struct Dictionary
{
	InvertedStore *store;
	uint64 id;       /* of the segment */
	BlockNumber top; /* 0 if the index has no dictionaries */
	int npages;
} Dictionary;

/* A position among the entries of one page. */
typedef struct EntryReader
{
	Relation index;
	BlockNumber block;
	const DictionaryPage *page;
	const uint8 *entries;
	int nentries;
	int position; /* of the entry that was read last; -1 before the first */
	int next;     /* offset of the next one */
	uint32 value;
	int length; /* of `text` */
	char text[TERM_MAX_SIZE];
} EntryReader;

/* Moves forward through the entries of a dictionary. */
typedef struct DictionaryCursor
{
	const Dictionary *dictionary;
	bool is_reused; /* a page has been reused, which has ended the cursor for good */
	/* The entry at the cursor. */
	Term term;
	uint32 count;

	Page copy;        /* of the leaf; if it is NULL, the leaf stays share-locked instead */
	Buffer buffer;    /* the locked page, or InvalidBuffer */
	bool has_leaf;    /* `reader` is on a leaf */
	bool has_ended;   /* it is after the last entry */
	int32 first_term; /* of the leaf */
	EntryReader reader;
	int bound_length; /* the leaf's last term according to its parent; 0 without a parent */
	char bound[TERM_MAX_SIZE];
	/* The top page, unless it is a leaf. It is copied, because each descent begins there. */
	bool has_top;
	EntryReader top;
	PGAlignedBlock top_copy;
} DictionaryCursor;

/* Puts a cursor before the first entry. `copy` is NULL, or BLCKSZ aligned bytes. */
extern void inverted_dictionary_begin(DictionaryCursor *cursor, const Dictionary *dictionary,
									  Page copy);
/*
 * Advances to the first entry that is not less than `text`, unless the cursor is beyond that
 * already. Returns false at the end. Checks for interrupts before it reads another leaf.
 */
extern bool inverted_dictionary_seek(DictionaryCursor *cursor, ByteString text);
/*
 * Advances to the next entry, and checks that it is greater. Otherwise like
 * inverted_dictionary_seek().
 */
extern bool inverted_dictionary_next(DictionaryCursor *cursor);
/*
 * Starts to fetch the page below the top that a seek of this text will read. The texts have to
 * ascend, and the cursor has to be rewound before and after such calls.
 */
extern void inverted_dictionary_prefetch(DictionaryCursor *cursor, ByteString text);
/* Releases the cursor's lock, and puts it before the first entry again. */
extern void inverted_dictionary_rewind(DictionaryCursor *cursor);
/* Appends the blocks of all pages to *blocks. Returns false if a page has been reused. */
extern bool inverted_dictionary_blocks(const Dictionary *dictionary, List **blocks);

#endif /* HNSWC_INVERTED_DICTIONARY_H */
