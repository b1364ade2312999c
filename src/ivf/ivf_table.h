/*
 * ivf_table.h: reads the exact vectors of indexed rows from the table, for splits.
 */
#ifndef HNSWC_IVF_TABLE_H
#define HNSWC_IVF_TABLE_H

#include "postgres.h"

#include "index/column/element.h"
#include "executor/executor.h"
#include "ivf/ivf_format.h"

typedef struct IvfTable IvfTable;

/* Returns true if the index's expression is built in, so that it may be evaluated for any row. */
extern bool ivf_table_is_readable(Relation index);

/*
 * Prepares to read the rows of an index with `dims` dimensions, in the current context. The rows
 * may be invisible to the session, and the index's expression is evaluated for them.
 */
extern IvfTable *ivf_table_open(Relation heap, Relation index, int dims);

/* Starts to read a row's page from disk. */
extern void ivf_table_prefetch(IvfTable *table, const ItemPointerData *tid);

/*
 * Returns the vector of an entry, which is valid until the next call. Returns NULL if the row is
 * dead, so that no transaction of this server can see it. Raises the errors of the index's
 * expression. Successive calls for the same row read it once.
 */
extern const float *ivf_table_read(IvfTable *table, RowTarget row);

extern void ivf_table_close(IvfTable *table);

#endif /* HNSWC_IVF_TABLE_H */
