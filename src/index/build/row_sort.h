/*
 * row_sort.h: sorts the rows of a build. All processes add rows, and the leader reads them.
 *
 * A row is a key and some bytes of data. Rows are sorted by key, and then by data. The sort takes
 * half of maintenance_work_mem, in all processes together, and spills to temporary files.
 */
#ifndef HNSWC_ROW_SORT_H
#define HNSWC_ROW_SORT_H

#include "postgres.h"

#include "storage/dsm.h"

typedef struct RowSort RowSort;

/*
 * Starts a sort, in the current context. Called by the leader. If there may be workers, `handle` is
 * not NULL and is set for them.
 */
extern RowSort *row_sort_create(int nprocesses, dsm_handle *handle);
/* Starts the part of a worker. The leader must not have performed the sort yet. */
extern RowSort *row_sort_attach(dsm_handle handle);

/* Adds a row. */
extern void row_sort_put(RowSort *sort, int64 key, const void *data, Size size);
/* Ends this process's part. */
extern void row_sort_end_input(RowSort *sort);

/* Prepares for reading. Called by the leader after all processes have ended their input. */
extern void row_sort_perform(RowSort *sort);
/*
 * Returns the data of the next row and sets *key, or returns NULL at the end. The data are aligned
 * to MAXIMUM_ALIGNOF, and valid until the next call. Reports the progress.
 */
extern const char *row_sort_next(RowSort *sort, int64 *key);
/* Frees the memory and the files of a sort. Called by the leader. */
extern void row_sort_end(RowSort *sort);

#endif /* HNSWC_ROW_SORT_H */
