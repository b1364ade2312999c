/*
 * key_columns.h: the columns of an index before its vector.
 *
 * The values of these columns together are a key, and each key has a graph of its own
 * (hnsw/node/keys.c). Two rows have the same key if their values are equal according to the
 * columns' operator classes; nulls are equal to each other. An operator class for a key column has
 * an equality operator and a matching hash function, for example one of PostgreSQL's hash operator
 * classes.
 *
 * A key is stored as its columns one after the other. Each starts with a byte, which is 1 for null
 * and 0 for a value. A value of fixed length follows as in a table row, without alignment; any
 * other value follows as its length, 2 bytes, and its bytes. If equal values have different bytes,
 * those of the first row are stored.
 */
#ifndef HNSWC_KEY_COLUMNS_H
#define HNSWC_KEY_COLUMNS_H

#include "postgres.h"

#include "access/skey.h"
#include "fmgr.h"
#include "index/state.h"
#include "utils/rel.h"

/* A key to be searched for. */
typedef struct KeyProbe
{
	uint64 hash; /* hash of the value */
	/*
	 * Returns true if `key`, the value of a stored key, is the wanted one. Called without page
	 * locks.
	 */
	bool (*equals)(const char *key, Size size, void *arg);
	void *arg;
	/* The value to be stored if the key is added. */
	const char *value;
	Size size; /* at most IndexState.key_room */
} KeyProbe;

/* A column before the vector. */
typedef struct KeyColumn
{
	Oid family;
	Oid type; /* input type of the operator class */
	Oid collation;
	int16 length;
	bool byval;
	FmgrInfo equal; /* equality of two values of `type` */
	FmgrInfo hash;
} KeyColumn;

/* The key columns of an index, for finding the keys of rows and of scans. */
typedef struct KeyColumns
{
	int n;
	KeyColumn columns[INDEX_MAX_KEYS];
	/* the row of the last call of key_columns_probe() */
	const Datum *values;
	const bool *isnull;
	char *stored; /* that row's key in the format above; `room` bytes */
	uint32 room;
} KeyColumns;

/* Returns true if an index has key columns of this form, and not those of ordered_key.h. */
extern bool key_columns_are_hashed(Relation index);
/* Returns the index's key columns, allocated in the current context; NULL if it has none. */
extern KeyColumns *key_columns_open(Relation index, const IndexState *state);
/*
 * Fills in a probe for the key of a row, which is valid until the next call and as long as `values`
 * and `isnull`. Its functions allocate in the current context. Raises an error if the key is too
 * wide.
 */
extern void key_columns_probe(KeyColumns *columns, Relation index, const Datum *values,
							  const bool *isnull, KeyProbe *probe);

/* Two ways to find the keys of a scan. Both run in a memory context that is reset afterwards. */
typedef struct KeyFinder
{
	/* Looks up one key by its hash. No key matches two probes. */
	void (*look_up)(struct KeyFinder *finder, const KeyProbe *probe);
	/*
	 * Tests all keys of the index with probe->equals. Returns false, and keeps none, if there are
	 * more than `most`.
	 */
	bool (*test_all)(struct KeyFinder *finder, const KeyProbe *probe, double most);
} KeyFinder;

/*
 * Lets a finder find the keys that satisfy the conditions of a scan. Raises an error if a key
 * column has no condition.
 */
extern void key_columns_find(KeyColumns *columns, Relation index, ScanKey keys, int nkeys,
							 KeyFinder *finder);
/* Reads the values of a stored key; returns false if it is malformed. */
extern bool key_columns_read(const KeyColumns *columns, const char *key, Size size, Datum *values,
							 bool *isnull);
/* Returns true if a stored key equals the key of a row. */
extern bool key_columns_equal(KeyColumns *columns, const char *key, Size size, const Datum *values,
							  const bool *isnull);

#endif /* HNSWC_KEY_COLUMNS_H */
