/*
 * index_row.h: a row of the table, in the form that an index stores.
 */
#ifndef HNSWC_INDEX_ROW_H
#define HNSWC_INDEX_ROW_H

#include "postgres.h"

#include "index/column/element.h"
#include "index/column/included_columns.h"

typedef struct IndexRow
{
	const ElementType *type;
	int dims;
	int column;               /* of the vector */
	IncludedColumns *columns; /* NULL if the index has no included columns */

	/* The row that was read last. */
	ItemPointerData tid;
	Datum *values; /* of all columns of the index */
	bool *isnull;
	float *vector;           /* of a row that has only one; otherwise use element_get() */
	ElementVectors vectors;  /* their buffer is `vector` */
	const char *included;    /* NULL if the index has no included columns */
	bool is_null;            /* its vector is null */
	bool is_unchanged;       /* a hint: it comes from an UPDATE that names no indexed column */
	ItemPointerData old_tid; /* of the version that the row replaces; invalid if unknown */
} IndexRow;

/*
 * Returns false if the row's vector is null, or zero under cosine. Only an index with
 * IndexState.stores_vectorless gets such rows.
 */
static inline bool
row_has_vector(const IndexRow *row)
{
	return row->vectors.n > 0;
}

/* Allocates the memory for reading the rows of an index, in the current context. */
extern IndexRow *row_values_create(Relation index, const IndexParams *params);

/*
 * Reads a row from the values of the index's columns. Returns 0, or the flag of the meta page that
 * has to be cleared because the row has no vector: META_NO_NULL or META_NO_ZERO. Raises the
 * errors of element_open(). The row may refer to memory that this allocates in the current context.
 */
extern uint16 row_values_read(IndexRow *row, ItemPointer tid, Datum *values, bool *isnull);

#endif /* HNSWC_INDEX_ROW_H */
