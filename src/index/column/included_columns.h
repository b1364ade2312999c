/*
 * included_columns.h: the INCLUDE columns of an index.
 *
 * Their values are stored in the row's node, so that a search can test conditions on them without
 * reading the table (query/included_quals.h). They cannot become outdated, because PostgreSQL makes
 * a new index entry if a row's indexed values change.
 *
 * Format: null flags, one bit per column, starting with the lowest bit of the first byte; then the
 * values in the order of the columns, without alignment. A type of fixed length of at most 32 bytes
 * is stored as in the table. For other types, 4 bytes are stored: the result of the type's default
 * hash function, which is enough to exclude most rows whose value differs from a given one. The
 * value of a null is zero.
 *
 * ivfflat stores the values of BLOCK_ROWS rows together as a block. It has an array for each byte
 * of the null flags and for each column. The array for byte offset n of a row begins at byte
 * BLOCK_ROWS * n.
 */
#ifndef HNSWC_INCLUDED_COLUMNS_H
#define HNSWC_INCLUDED_COLUMNS_H

#include "postgres.h"

#include "fmgr.h"
#include "index/metapage.h"
#include "utils/rel.h"

/* Maximum size of the values of all columns, in bytes, without the null flags. */
#define INCLUDED_MAX_VALUES 32

/* An included column. */
typedef struct IncludedColumn
{
	Oid type; /* type of the column; for a domain, its base type */
	Oid collation;
	int16 length;
	bool byval;
	bool hashed;   /* the hash of the value is stored instead of the value */
	uint16 offset; /* byte offset of the value, counted from the first null flag */
	uint16 size;
	FmgrInfo hash;
} IncludedColumn;

/* All columns of an index after the vector. */
typedef struct IncludedColumns
{
	int first; /* number of the first included column, counted from 0 */
	int n;     /* number of columns */
	int size;  /* bytes in a node, including the null flags */
	/*
	 * Identifies the types whose hash functions are used; 0: none are used. If it differs from
	 * IndexParams.included_types, a column's type was changed, but PostgreSQL kept the index's
	 * file.
	 */
	uint32 types;
	IncludedColumn columns[INDEX_MAX_KEYS];
	char written[INCLUDED_MAX_SIZE]; /* result of included_columns_write() */
} IncludedColumns;

/*
 * Returns the columns of an index after its vector, allocated in the current context. Raises an
 * error if a column's type is not supported or the columns take too many bytes.
 */
extern IncludedColumns *included_columns_open(Relation index);
/*
 * Returns the included columns of a row in the format above, columns->size bytes; NULL if the index
 * has none. `values` and `isnull` are those of all index columns. The result is valid until the
 * next call. Hash functions may allocate memory in the current context.
 */
extern const char *included_columns_write(IncludedColumns *columns, const Datum *values,
										  const bool *isnull);

/* Copies the values of a row to row number `row` of a block. */
extern void included_columns_put(const IncludedColumns *columns, const char *values, char *block,
								 int row);

/* Copies row number `row` of a block to `values`, which has columns->size bytes. */
extern void included_columns_get(const IncludedColumns *columns, const char *block, int row,
								 char *values);

/* Returns true if all stored values were hashed as the columns' present types are. */
static inline bool
included_columns_are_current(const IncludedColumns *columns, const IndexState *state)
{
	return columns->types == state->params.included_types && !(state->flags & META_MIXED_HASHES);
}

#endif /* HNSWC_INCLUDED_COLUMNS_H */
