/*
 * ordered_key.h: the key columns of ivfflat and inverted, as byte strings that sort like the values.
 *
 * All keys of an index have the same size. Equal values have equal bytes, and memcmp() orders keys
 * by their first column, then by the second one, and so on. Each column begins with a byte that is
 * 0 for a value and 1 for null. The value follows, with its most significant byte first; that of a
 * null is zero. docs/FORMAT.md lists the forms of the types.
 *
 * Two forms are lossy: a string is stored as a hash of 64 bits, and a numeric as the nearest
 * float8. The executor has to recheck conditions on such columns (key_set.h).
 */
#ifndef HNSWC_ORDERED_KEY_H
#define HNSWC_ORDERED_KEY_H

#include "postgres.h"

#include "utils/rel.h"

/* Maximum size of a key, in bytes. Three UUIDs and a timestamp fit. */
#define ORDERED_KEY_MAX_SIZE 64

typedef struct OrderedColumn
{
	Oid type; /* input type of the operator class */
	Oid collation;
	uint8 offset; /* of its null byte in a key */
	uint8 size;   /* of its value */
} OrderedColumn;

/* The columns of an index before its vector. */
typedef struct OrderedColumns
{
	int n;
	int size; /* of a key; 0 if the index has no key columns */
	OrderedColumn columns[INDEX_MAX_KEYS];
} OrderedColumns;

/*
 * Describes the key columns of an index, which may have none. Raises an error if a type is not
 * supported, or if the keys would be too large.
 */
extern void ordered_key_open(Relation index, OrderedColumns *columns);
/*
 * Writes the key of a row, columns->size bytes. `values` and `isnull` are those of the index's
 * columns. May allocate in the current context.
 */
extern void ordered_key_write(const OrderedColumns *columns, const Datum *values,
							  const bool *isnull, uint8 *key);

#endif /* HNSWC_ORDERED_KEY_H */
