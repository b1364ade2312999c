/*
 * inverted_write.h: writes segments and directories, and replaces the present ones by them.
 *
 * What is written belongs to the index only after inverted_directory_replace(). Until then its
 * pages count as free, so an error or a crash loses nothing.
 *
 * Locks: all callers hold the maintenance lock, or build the index.
 */
#ifndef HNSWC_INVERTED_WRITE_H
#define HNSWC_INVERTED_WRITE_H

#include "postgres.h"

#include "inverted/inverted_segment.h"

/* The pages that a writer may use, before it extends the file. */
typedef struct FreeSpace
{
	InvertedStore *store;
	Bitmapset *blocks; /* may include pending pages, which are skipped */
	int last;          /* no block up to this one is in `blocks` */
} FreeSpace;

/* One of the arrays that follow a PartHeader. */
typedef struct PagePiece
{
	const void *data;
	Size size; /* bytes; may be 0 */
} PagePiece;

/* inverted_write.c */

/*
 * Writes a header and n arrays to a free page, and zeroes the rest of it, in one WAL record.
 * Returns its block.
 */
extern BlockNumber inverted_page_write(FreeSpace *space, PartHeader header, const PagePiece *pieces,
									   int n);
/* Takes the next free page, and zeroes it. Returns false if there is none. */
extern bool inverted_page_erase(FreeSpace *space);
/* Writes a directory with this id. Returns its first block, or 0 if `segments` is empty. */
extern BlockNumber inverted_directory_write(FreeSpace *space, uint64 id, const List *segments);
/*
 * Writes a directory, and then switches the index to it by one WAL record. This record also
 * drops the pending rows before `first`. Updates the store's copy of the meta page.
 */
extern void inverted_directory_replace(FreeSpace *space, uint64 id, const List *segments,
									   PendingPosition first);

/* inverted_dictionary_write.c */

typedef struct DictionaryWriter DictionaryWriter;

/* Returns a writer for the segment with this id. It allocates in the current context. */
extern DictionaryWriter *inverted_dictionary_writer_create(FreeSpace *space, uint64 id);
/* Adds an entry. Its text is not empty, and greater than all earlier ones. */
extern void inverted_dictionary_writer_add(DictionaryWriter *writer, ByteString text, uint32 value);
/*
 * Writes the last pages of a dictionary that has at least one entry. Returns its top page, and adds
 * the number of all its pages to *npages.
 */
extern BlockNumber inverted_dictionary_writer_finish(DictionaryWriter *writer, uint32 *npages);

/* inverted_segment_write.c */

/* Writes a segment: first all rows, and then all postings. */
typedef struct SegmentWriter SegmentWriter;

/* Returns a new writer, in a child of the current context. */
extern SegmentWriter *inverted_writer_create(FreeSpace *space, uint64 id);
/* Adds a row with its TID as it is stored, and returns its number. */
extern uint16 inverted_writer_add_row(SegmentWriter *writer, ItemPointerData tid, RowNorm norm);
/*
 * Adds n postings of a term, or none. All postings have to come in ascending order of their terms,
 * and then of their rows. If the index has dictionaries, the writer numbers the terms itself.
 */
extern void inverted_writer_add_postings(SegmentWriter *writer, Term term, const uint16 *rows,
										 const TermWeight *weights, int n);
/*
 * Writes the last pages, and frees the writer. Returns the segment, allocated in the current
 * context, or NULL if it has no rows.
 */
extern SegmentRef *inverted_writer_finish(SegmentWriter *writer);

/* inverted_batch.c */

/* Rows in memory that become one segment. */
typedef struct RowBatch RowBatch;

/*
 * Returns the bytes of a batch with these numbers of postings and of distinct terms. `nbytes` is
 * the total length of the terms' texts, and 0 if the index has no dictionaries.
 */
extern double inverted_batch_memory(double npostings, double nterms, double nbytes);
/* Returns an empty batch that may take `memory` bytes, in a child of the current context. */
extern RowBatch *inverted_batch_create(FreeSpace *space, uint64 id, double memory);
/* Returns true if a row fits. The first row always does. */
extern bool inverted_batch_has_room(const RowBatch *batch, const InvertedRow *row);
/* Adds a row for which there is room, with its TID as it is stored. */
extern void inverted_batch_add(RowBatch *batch, ItemPointerData tid, const InvertedRow *row);
/* Writes the segment, and frees the batch. Returns what inverted_writer_finish() does. */
extern SegmentRef *inverted_batch_finish(RowBatch *batch);

/* inverted_merge.c */

/* Returns true if a segment is too large to be merged. Only VACUUM may rewrite it. */
extern bool inverted_segment_is_full(const SegmentRef *ref);
/* Returns those of the segments that should be merged next, or NIL. */
extern List *inverted_merge_choose(const List *segments);
/*
 * Writes the rows of some segments, except the removed ones, to a new segment with this id. They
 * have to fit. Returns what inverted_writer_finish() does.
 */
extern SegmentRef *inverted_merge_segments(FreeSpace *space, uint64 id, const List *sources);

/* inverted_replace.c */

/*
 * Turns the pending rows into a segment, or as many as fit in one and in maintenance_work_mem.
 * Does nothing unless they take at least `least` bytes, and then returns false.
 */
extern bool inverted_replace_pending(InvertedStore *store, uint64 least);
/*
 * Merges the segments that inverted_merge_choose() returns. If `id` is not 0, instead rewrites that
 * segment without its removed rows. Returns false if there is nothing to do.
 */
extern bool inverted_replace_segments(InvertedStore *store, uint64 id);
/*
 * Zeroes at most n free pages after block *last, and advances that. Returns false if no further
 * page is free.
 */
extern bool inverted_erase_free_pages(InvertedStore *store, int *last, int n);

#endif /* HNSWC_INVERTED_WRITE_H */
