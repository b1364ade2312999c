/*
 * toast_reader.h: reads batches of values from a TOAST table.
 */
#ifndef HNSWC_TOAST_READER_H
#define HNSWC_TOAST_READER_H

#include "postgres.h"

#include "store/store.h"

/* A value in the TOAST table. */
typedef struct ToastValue
{
	char pointer[VARHDRSZ_EXTERNAL + sizeof(varatt_external)]; /* as the row has it */
	ItemPointerData *chunks; /* these two are set by toast_reader_find() */
	int nchunks;
} ToastValue;

typedef struct ToastReader ToastReader;

/*
 * Opens and locks the TOAST table of a table, in the current context. `cache` and `cache_cxt` are
 * as for page_reader_init_table().
 */
extern ToastReader *toast_reader_open(Relation heap, PageCache *cache, MemoryContext cache_cxt);

/*
 * Finds the chunks of n values, and starts to fetch their pages. Allocates in the current context.
 */
extern void toast_reader_find(ToastReader *toast, ToastValue *values, int n);

/*
 * Returns a copy of a value that toast_reader_find() has looked up, perhaps compressed, in the
 * current context. Returns NULL if a chunk is missing, or the TOAST table is not a heap. Holds no
 * pin afterwards.
 */
extern struct varlena *toast_reader_read(ToastReader *toast, const ToastValue *value);

/* Closes the TOAST table, releases its lock, and frees the reader. */
extern void toast_reader_close(ToastReader *toast);

#endif /* HNSWC_TOAST_READER_H */
