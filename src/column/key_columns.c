/*
 * key_columns.c: finds the keys of rows, and those that satisfy the conditions of a scan. See
 * key_columns.h. Functions of operator classes are called without page locks.
 */
#include "postgres.h"

#include "access/tupmacs.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "column/key_columns.h"
#include "utils/array.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

/* Used in the hash of a key for a column that is null. */
#define NULL_BITS 0x6B657973

/*
 * Numbers of the equality operator and the hash function in operator classes for key columns, see
 * column/element.h.
 */
#define EQUAL_STRATEGY 2
#define HASH_PROC 2

/* Initializes column i. Raises an error if its operator class is not for key columns. */
static void
open_column(Relation index, int i, KeyColumn *column)
{
	Form_pg_attribute attribute = TupleDescAttr(RelationGetDescr(index), i);
	Oid equal;

	column->family = index->rd_opfamily[i];
	column->type = index->rd_opcintype[i];
	column->collation = index->rd_indcollation[i];
	column->length = attribute->attlen;
	column->byval = attribute->attbyval;
	equal = get_opfamily_member(column->family, column->type, column->type, EQUAL_STRATEGY);
	if (!OidIsValid(equal) || column->length == -2)
		ereport(
			ERROR,
			(errcode(ERRCODE_INVALID_OBJECT_DEFINITION),
			 errmsg("the operator class of column \"%s\" of index \"%s\" is not for key columns",
					NameStr(attribute->attname), RelationGetRelationName(index))));
	fmgr_info(get_opcode(equal), &column->equal);
	fmgr_info_copy(&column->hash, index_getprocinfo(index, i + 1, HASH_PROC), CurrentMemoryContext);
}

KeyColumns *
key_columns_open(Relation index, const IndexState *state)
{
	KeyColumns *columns;

	if (state->shape.nkeys == 0)
		return NULL;
	columns = palloc0(sizeof(KeyColumns));
	columns->n = state->shape.nkeys;
	columns->room = key_room(&state->layout);
	columns->stored = palloc(columns->room);
	for (int i = 0; i < columns->n; i++)
		open_column(index, i, &columns->columns[i]);
	return columns;
}

/*
 * Reads the next column of a stored key, and moves *from to the end of it. Returns false if the key
 * is incomplete or malformed.
 */
static bool
read_column(const KeyColumn *column, const char **from, const char *end, bool *isnull, Datum *value)
{
	Size header = 0;
	uint16 length = (uint16) column->length;
	char *copy;

	if (*from >= end || (**from != 0 && **from != 1))
		return false;
	*isnull = *(*from)++ == 1;
	*value = (Datum) 0;
	if (*isnull)
		return true;
	if (column->length < 0)
	{
		if (end - *from < (ptrdiff_t) sizeof(length))
			return false;
		memcpy(&length, *from, sizeof(length));
		*from += sizeof(length);
		header = VARHDRSZ;
	}
	if (end - *from < length)
		return false;
	copy = palloc(Max(header + length, sizeof(Datum)));
	memcpy(copy + header, *from, length);
	if (header > 0)
		SET_VARSIZE(copy, header + length);
	*value = column->byval ? fetch_att(copy, true, column->length) : PointerGetDatum(copy);
	*from += length;
	return true;
}

bool
key_columns_read(const KeyColumns *columns, const char *key, Size size, Datum *values, bool *isnull)
{
	const char *end = key + size;

	for (int i = 0; i < columns->n; i++)
		if (!read_column(&columns->columns[i], &key, end, &isnull[i], &values[i]))
			return false;
	return key == end;
}

bool
key_columns_equal(KeyColumns *columns, const char *key, Size size, const Datum *values,
				  const bool *isnull)
{
	Datum stored[INDEX_MAX_KEYS];
	bool stored_isnull[INDEX_MAX_KEYS];

	if (!key_columns_read(columns, key, size, stored, stored_isnull))
		return false;
	for (int i = 0; i < columns->n; i++)
	{
		KeyColumn *column = &columns->columns[i];

		if (isnull[i] != stored_isnull[i])
			return false;
		if (!isnull[i] && !DatumGetBool(FunctionCall2Coll(&column->equal, column->collation,
														  stored[i], values[i])))
			return false;
	}
	return true;
}

/* KeyProbe.equals of key_columns_probe(). */
static bool
equals_row(const char *key, Size size, void *arg)
{
	KeyColumns *columns = arg;

	return key_columns_equal(columns, key, size, columns->values, columns->isnull);
}

/*
 * Writes the value of column i to columns->stored, from byte `at` on. Returns the offset of its
 * end. Raises an error if the key becomes too long.
 */
static Size
store_column(const KeyColumns *columns, Relation index, int i, Datum value, bool isnull, Size at)
{
	const KeyColumn *column = &columns->columns[i];
	Size length = isnull ? 0 : column->length;
	Size header = 0;
	Datum bytes = 0;
	const char *from = (char *) &bytes;

	if (!isnull && column->length < 0)
	{
		struct varlena *packed = PG_DETOAST_DATUM_PACKED(value);

		length = VARSIZE_ANY_EXHDR(packed);
		from = VARDATA_ANY(packed);
		header = sizeof(uint16);
	}
	else if (!isnull && column->byval)
		store_att_byval(&bytes, value, column->length);
	else if (!isnull)
		from = DatumGetPointer(value);
	if (at + 1 + header + length > columns->room)
		ereport(
			ERROR,
			(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
			 errmsg("key of hnsw index \"%s\" exceeds %u bytes", RelationGetRelationName(index),
					columns->room),
			 errdetail("A node of the index has no room for more."),
			 errhint("Use a shorter key, for example a number in place of a name, or a hash of it "
					 "(CREATE INDEX ... USING hnsw (md5(column), ...)).")));
	columns->stored[at++] = isnull;
	if (header > 0)
		memcpy(columns->stored + at, &(uint16){(uint16) length}, header);
	memcpy(columns->stored + at + header, from, length);
	return at + header + length;
}

/*
 * Returns the bits of a value that go into the hash of its key. PostgreSQL's functions for
 * integers fold 64 bits into 32, and numbers like (n << 32) | n would all have the same hash. So
 * integers are used as they are.
 */
static uint64
hashed_bits(FmgrInfo *hash, Oid collation, Datum value)
{
	switch (hash->fn_oid)
	{
		case F_HASHINT2:
			return (uint64) (int64) DatumGetInt16(value);
		case F_HASHINT4:
			return (uint64) (int64) DatumGetInt32(value);
		case F_HASHINT8:
		case F_TIMESTAMP_HASH:
		case F_TIME_HASH:
			return (uint64) DatumGetInt64(value);
		default:
			return DatumGetUInt32(FunctionCall1Coll(hash, collation, value));
	}
}

/* Combines the hash of the preceding columns with the bits of the next one. */
static uint64
add_hash(uint64 hash, uint64 bits)
{
	return hash_bytes_extended((const unsigned char *) &bits, sizeof(bits), hash);
}

void
key_columns_probe(KeyColumns *columns, Relation index, const Datum *values, const bool *isnull,
				  KeyProbe *probe)
{
	columns->values = values;
	columns->isnull = isnull;
	*probe = (KeyProbe){.equals = equals_row, .arg = columns, .value = columns->stored};
	for (int i = 0; i < columns->n; i++)
	{
		KeyColumn *column = &columns->columns[i];
		uint64 bits =
			isnull[i] ? NULL_BITS : hashed_bits(&column->hash, column->collation, values[i]);

		probe->hash = add_hash(probe->hash, bits);
		probe->size = store_column(columns, index, i, values[i], isnull[i], probe->size);
	}
}

/* One of the values that a condition allows. */
typedef struct KeyChoice
{
	bool isnull;
	Datum value;
	uint64 bits; /* see hashed_bits() */
} KeyChoice;

/* A condition on a key column, and the values that it allows. */
typedef struct KeyCondition
{
	ScanKey key; /* NULL: there is no condition */
	KeyChoice *choices;
	int n;
	int at; /* index of the present choice */
} KeyCondition;

/*
 * The keys that a scan searches for. For each column, one condition supplies the values to search
 * for. If there are others, the executor tests them (IndexScanDesc.xs_recheck).
 */
typedef struct KeySearch
{
	const KeyColumns *columns;
	KeyCondition conditions[INDEX_MAX_KEYS];
} KeySearch;

/* Returns the hash function for values of `type`, which may differ from the column's. */
static FmgrInfo
find_hash(Relation index, const KeyColumn *column, Oid type)
{
	FmgrInfo hash;
	Oid function;

	if (!OidIsValid(type) || type == column->type)
		return column->hash;
	function = get_opfamily_proc(column->family, type, type, HASH_PROC);
	if (!OidIsValid(function))
		elog(ERROR, "operator family %u of index \"%s\" has no hash function for type %u",
			 column->family, RelationGetRelationName(index), type);
	fmgr_info(function, &hash);
	return hash;
}

/* Determines the values that a condition allows. */
static KeyCondition
read_condition(Relation index, const KeyColumn *column, ScanKey key)
{
	KeyCondition condition = {.key = key};
	FmgrInfo hash;
	Datum *values = &key->sk_argument;
	bool *nulls = &(bool){false};
	int n = 1;

	if (key->sk_flags & SK_ISNULL)
	{
		/* IS NULL has one choice; a comparison with null has none */
		condition.choices = palloc(sizeof(KeyChoice));
		condition.choices[0] = (KeyChoice){.isnull = true, .bits = NULL_BITS};
		condition.n = (key->sk_flags & SK_SEARCHNULL) ? 1 : 0;
		return condition;
	}
	if (key->sk_flags & SK_SEARCHARRAY)
	{
		ArrayType *array = DatumGetArrayTypeP(key->sk_argument);
		int16 length;
		bool byval;
		char align;

		get_typlenbyvalalign(ARR_ELEMTYPE(array), &length, &byval, &align);
		deconstruct_array(array, ARR_ELEMTYPE(array), length, byval, align, &values, &nulls, &n);
	}
	hash = find_hash(index, column, key->sk_subtype);
	condition.choices = palloc(Max(n, 1) * sizeof(KeyChoice));
	for (int i = 0; i < n; i++)
		if (!nulls[i])
			condition.choices[condition.n++] = (KeyChoice){
				.value = values[i], .bits = hashed_bits(&hash, column->collation, values[i])};
	return condition;
}

/* Returns true if a key has the present choices. */
static bool
equals_search(const char *key, Size size, void *arg)
{
	const KeySearch *search = arg;
	Datum values[INDEX_MAX_KEYS];
	bool isnull[INDEX_MAX_KEYS];

	if (!key_columns_read(search->columns, key, size, values, isnull))
		return false;
	for (int i = 0; i < search->columns->n; i++)
	{
		const KeyCondition *condition = &search->conditions[i];
		const KeyChoice *choice = &condition->choices[condition->at];

		if (choice->isnull != isnull[i])
			return false;
		if (!isnull[i] && !DatumGetBool(FunctionCall2Coll(&condition->key->sk_func,
														  search->columns->columns[i].collation,
														  values[i], choice->value)))
			return false;
	}
	return true;
}

/*
 * Reads a scan's conditions into `search`. Raises an error if a key column has none that supplies
 * values.
 */
static void
read_conditions(KeyColumns *columns, Relation index, ScanKey keys, int nkeys, KeySearch *search)
{
	for (int i = 0; i < nkeys; i++)
	{
		int number = keys[i].sk_attno - 1;
		KeyCondition condition;

		/* the executor tests IS NOT NULL */
		if (keys[i].sk_flags & SK_SEARCHNOTNULL)
			continue;
		if (number >= columns->n || (keys[i].sk_flags & SK_ROW_HEADER))
			elog(ERROR, "index \"%s\" cannot be searched by column %d",
				 RelationGetRelationName(index), number + 1);
		condition = read_condition(index, &columns->columns[number], &keys[i]);
		if (search->conditions[number].key == NULL || condition.n < search->conditions[number].n)
			search->conditions[number] = condition;
	}
	for (int i = 0; i < columns->n; i++)
		if (search->conditions[i].key == NULL)
			ereport(ERROR,
					(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					 errmsg("cannot scan hnsw index \"%s\" without a value for column \"%s\"",
							RelationGetRelationName(index),
							NameStr(TupleDescAttr(RelationGetDescr(index), i)->attname))));
}

/* Moves to the next combination of choices. Returns false after the last one. */
static bool
next_choices(KeySearch *search)
{
	for (int i = search->columns->n - 1; i >= 0; i--)
	{
		if (++search->conditions[i].at < search->conditions[i].n)
			return true;
		search->conditions[i].at = 0;
	}
	return false;
}

/* Sorts KeyRefs by address, for qsort(). */
static int
compare_refs(const void *a, const void *b)
{
	NodeId x = ((const KeyRef *) a)->key;
	NodeId y = ((const KeyRef *) b)->key;

	return (x > y) - (x < y);
}

int
key_columns_find(KeyColumns *columns, PageReader *reader, ScanKey keys, int nkeys, KeyRef **refs)
{
	KeySearch search = {.columns = columns};
	int size = 16;
	int n = 0;
	int unique = 0;

	read_conditions(columns, reader->index, keys, nkeys, &search);
	*refs = palloc(size * sizeof(KeyRef));
	for (int i = 0; i < columns->n; i++)
		if (search.conditions[i].n == 0)
			return 0;
	do
	{
		KeyProbe probe = {.equals = equals_search, .arg = &search};

		CHECK_FOR_INTERRUPTS();
		for (int i = 0; i < columns->n; i++)
			probe.hash =
				add_hash(probe.hash, search.conditions[i].choices[search.conditions[i].at].bits);
		if (n == size)
			*refs = repalloc_huge(*refs, (Size) (size *= 2) * sizeof(KeyRef));
		n += key_find(reader, &probe, &(*refs)[n]);
	} while (next_choices(&search));
	qsort(*refs, n, sizeof(KeyRef), compare_refs);
	for (int i = 0; i < n; i++)
		if (unique == 0 || (*refs)[i].key != (*refs)[unique - 1].key)
			(*refs)[unique++] = (*refs)[i];
	return unique;
}
