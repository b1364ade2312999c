/*
 * ordered_key.h: the key columns of ivfflat and inverted, as byte strings that sort like the
 * values.
 *
 * All keys of an index have the same size. Equal values have equal bytes, and memcmp() orders keys
 * by their first column, then by the second one, and so on. Each column begins with a byte that is
 * 0 for a value and 1 for null. The value follows, with its most significant byte first; a null
 * has zeros. docs/FORMAT.md lists the forms of the types.
 *
 * Two forms are lossy: a string is stored as a hash of 64 bits, and a numeric as the nearest
 * float8. The executor has to recheck conditions on such columns (key_set.h).
 */
#ifndef HNSWC_ORDERED_KEY_H
#define HNSWC_ORDERED_KEY_H

#include "postgres.h"

#include <math.h>

#include "access/stratnum.h"
#include "utils/rel.h"

/* Maximum size of a key, in bytes. Three UUIDs and a timestamp fit. */
#define ORDERED_KEY_MAX_SIZE 64

/* Maximum size of a column, with its null byte. */
#define ORDERED_COLUMN_MAX_SIZE 17

/* Strategy numbers of the operators besides HNSWC_EQUAL_STRATEGY. Only ivfflat has them. */
#define KEY_LESS_STRATEGY 3
#define KEY_LESS_EQUAL_STRATEGY 4
#define KEY_GREATER_EQUAL_STRATEGY 5
#define KEY_GREATER_STRATEGY 6

typedef struct OrderedColumn
{
	Oid type; /* input type of the operator class */
	Oid collation;
	uint8 offset;          /* of its null byte in a key */
	uint8 size;            /* with its null byte */
	bool is_short_numeric; /* each of its values has a float8 of its own */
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
 * For a build: raises an error if a key column has the class of another type, whose operators its
 * queries would not use. PostgreSQL gives citext the class of text, for example.
 */
extern void ordered_key_check_types(Relation index);
/*
 * Writes the key of a row, columns->size bytes. `values` and `isnull` are those of the index's
 * columns. May allocate in the current context.
 */
extern void ordered_key_write(const OrderedColumns *columns, const Datum *values,
							  const bool *isnull, uint8 *key);

/*
 * Writes the bytes of a column's least and greatest value that may satisfy `column operator value`,
 * each with its null byte. The value is not null, and has a type of the column's operator family.
 * Returns false if there is no such value. Sets *is_lossy if some between them may fail, too.
 */
extern bool ordered_key_range(const OrderedColumn *column, StrategyNumber strategy, Oid type,
							  Datum value, uint8 *first, uint8 *last, bool *is_lossy);

/*
 * Converts a float to an integer that sorts like it. -0 becomes 0, and NaN is greater than all
 * other values.
 */
static inline int64
sortable_float(double value)
{
	int64 bits;

	if (unlikely(isnan(value)))
		return PG_INT64_MAX;
	memcpy(&bits, &value, sizeof(bits));
	return bits < 0 ? PG_INT64_MIN - bits : bits;
}

#endif /* HNSWC_ORDERED_KEY_H */
