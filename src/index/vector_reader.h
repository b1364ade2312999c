/*
 * vector_reader.h: reads the exact vectors of indexed rows from the table, visible or not.
 */
#ifndef HNSWC_VECTOR_READER_H
#define HNSWC_VECTOR_READER_H

#include "postgres.h"

#include "index/column/element.h"
#include "executor/executor.h"
#include "index/entry.h"

typedef struct VectorReader VectorReader;

/*
 * Prepares to read the rows of an index with `dims` dimensions, in the current context. The rows
 * may be invisible to the session, and the index's expression is evaluated for them.
 */
extern VectorReader *vector_reader_open(Relation heap, Relation index, int dims);

/* Starts to read a row's page from disk. */
extern void vector_reader_prefetch(VectorReader *table, const ItemPointerData *tid);

/*
 * Returns the vector of an entry, which is valid until the next call. Returns NULL if the row is
 * dead, so that no transaction of this server can see it. Raises the errors of the index's
 * expression. Successive calls for the same row read it once.
 */
extern const float *vector_reader_read(VectorReader *table, RowTarget row);

extern void vector_reader_close(VectorReader *table);

#endif /* HNSWC_VECTOR_READER_H */
