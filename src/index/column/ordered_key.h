/*
 * ordered_key.h: the key columns of ivfflat and inverted, as byte strings that sort like the
 * values.
 *
 * All keys of an index have the same size. Equal values have equal bytes, and memcmp() orders keys
 * by their first column, then by the second one, and so on. Each column begins with a byte that is
 * 0 for a value and 1 for null. The value follows, with its most significant byte first; a null
 * has zeros. docs/FORMAT.md lists the forms of the types.
 *
 * Strings and numerics are lossy, so the executor has to recheck conditions on them (key_set.h). A
 * numeric is stored as the nearest float8. A string is stored as a digest, which is a part of its
 * SHA-256. With a nondeterministic collation, or before VERSION_STRING_DIGESTS, it is stored as
 * PostgreSQL's hash of 64 bits instead, for which anyone can find collisions.
 */
#ifndef HNSWC_ORDERED_KEY_H
#define HNSWC_ORDERED_KEY_H

#include "postgres.h"

#include <math.h>

#include "access/stratnum.h"
#include "utils/rel.h"

/* Maximum size of a key with hashes for its strings, in bytes. Three UUIDs and a timestamp fit. */
#define ORDERED_KEY_LIMIT 64
/* Maximum size of a key. The limit allows seven strings, and a digest takes 8 bytes more. */
#define ORDERED_KEY_MAX_SIZE (ORDERED_KEY_LIMIT + 7 * 8)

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
	bool has_digests;
} OrderedColumn;

/* The columns of an index before its vector. */
typedef struct OrderedColumns
{
	int n;
	int size; /* of a key; 0 if the index has no key columns */
	OrderedColumn columns[INDEX_MAX_KEYS];
} OrderedColumns;

/*
 * Describes the key columns of an index, which may have none, in a file of this format version.
 * Raises an error if a type is not supported, or if the keys would be too large.
 */
extern void ordered_key_open(Relation index, uint32 version, OrderedColumns *columns);
/*
 * For a build: raises the errors of ordered_key_open(), and one if a key column has the class of
 * another type, whose operators its queries would not use. PostgreSQL gives citext the class of
 * text, for example.
 */
extern void ordered_key_check_columns(Relation index);
/* Returns the least format version that has the keys of a new build of an index. */
extern uint32 ordered_key_version(Relation index);
/*
 * Returns true if an index has a char(n) key with a nondeterministic collation. Before
 * VERSION_STRING_DIGESTS, PostgreSQL 15 includes the padding in the hashes of such a key.
 */
extern bool ordered_key_may_hash_padding(Relation index);
/*
 * Returns true if, in a file of this version, nobody can choose other values that have the key of a
 * given row.
 */
extern bool ordered_key_separates(Relation index, uint32 version);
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
 * Does the same for the numbers of a column, the integers that sort like its values. `column` is
 * the input type of its operator class, and not uuid.
 */
extern bool ordered_number_range(Oid column, Oid collation, StrategyNumber strategy, Oid type,
								 Datum value, int64 *from, int64 *to, bool *is_lossy);

/*
 * Returns the *n values that a condition compares a column with: `value`, or the elements of that
 * array which are not null. They may point into the array.
 */
extern Datum *condition_values(Datum value, bool is_array, int *n);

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
