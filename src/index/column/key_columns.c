/*
 * key_columns.c: finds the keys of rows, and those that satisfy the conditions of a scan. See
 * key_columns.h. Functions of operator classes are called without page locks.
 */
#include "postgres.h"

#include "access/tupmacs.h"
#include "common/hashfn.h"
#include "index/column/ordered_key.h"
#include "library.h"
#include "miscadmin.h"
#include "index/column/key_columns.h"
#include "utils/array.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

/* Used in the hash of a key for a column that is null. */
#define NULL_BITS 0x6B657973

/*
 * Numbers of the equality operator and the hash function in operator classes for key columns, see
 * index/column/element.h.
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
			 errmsg("operator class of column \"%s\" of index \"%s\" does not support key columns",
					NameStr(attribute->attname), RelationGetRelationName(index))));
	fmgr_info(get_opcode(equal), &column->equal);
	fmgr_info_copy(&column->hash, index_getprocinfo(index, i + 1, HASH_PROC), CurrentMemoryContext);
}

bool
key_columns_are_hashed(Relation index)
{
	return OidIsValid(index_getprocid(index, 1, HASH_PROC));
}

KeyColumns *
key_columns_open(Relation index, const IndexState *state)
{
	KeyColumns *columns;

	if (state->params.nkeys == 0)
		return NULL;
	columns = palloc0(sizeof(KeyColumns));
	columns->n = state->params.nkeys;
	columns->room = state->key_room;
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
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("key of hnsw index \"%s\" exceeds %u bytes", RelationGetRelationName(index),
						columns->room),
				 errdetail("The values of all key columns must fit in one node of the index."),
				 errhint("Use a shorter key, such as a number instead of a name, or index a hash "
						 "of the key, as in CREATE INDEX ... USING %s (md5(column), ...).",
						 this_library->methods[KIND_GRAPH])));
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
	ScanKey key;
	KeyChoice *choices; /* distinct, sorted by their bits; NULL for IS NOT NULL */
	int n;
	int at; /* index of the present choice */
} KeyCondition;

/*
 * The keys that a scan searches for. For each column, the condition with the fewest choices
 * supplies the values to look up. A key that is found has to satisfy the other conditions, too.
 */
typedef struct KeySearch
{
	KeyColumns *columns;
	KeyCondition *conditions;
	int nconditions;
	bool has_choices; /* a key has to have the suppliers' present choices, not any of theirs */
	KeyCondition *suppliers[INDEX_MAX_KEYS]; /* by column */
} KeySearch;

/* Looks up the functions for values of `type`, which may differ from the column's. */
static KeyColumn
column_for_type(Relation index, const KeyColumn *column, Oid type)
{
	KeyColumn other = *column;
	Oid hash;
	Oid equal;

	if (!OidIsValid(type) || type == column->type)
		return other;
	hash = get_opfamily_proc(column->family, type, type, HASH_PROC);
	equal = get_opfamily_member(column->family, type, type, EQUAL_STRATEGY);
	if (!OidIsValid(hash) || !OidIsValid(equal))
		elog(ERROR, "operator family %u of index \"%s\" lacks a member for type %u", column->family,
			 RelationGetRelationName(index), type);
	fmgr_info(hash, &other.hash);
	fmgr_info(get_opcode(equal), &other.equal);
	return other;
}

static int
compare_choices(const void *a, const void *b)
{
	uint64 x = ((const KeyChoice *) a)->bits;
	uint64 y = ((const KeyChoice *) b)->bits;

	return (x > y) - (x < y);
}

/* Compares KeyChoices for qsort_interruptible(): a query may have millions of values. */
static int
sort_choices(const void *a, const void *b, void *unused)
{
	return compare_choices(a, b);
}

/*
 * Returns true if one of n sorted choices equals `wanted`. `equal` gets wanted's value as its left
 * argument.
 */
static bool
has_choice(const KeyChoice *choices, int n, const KeyChoice *wanted, FmgrInfo *equal, Oid collation)
{
	const KeyChoice *choice = bsearch(wanted, choices, n, sizeof(KeyChoice), compare_choices);

	if (choice == NULL)
		return false;
	while (choice > choices && choice[-1].bits == wanted->bits)
		choice--;
	for (; choice < choices + n && choice->bits == wanted->bits; choice++)
		if (choice->isnull || wanted->isnull
				? choice->isnull == wanted->isnull
				: DatumGetBool(FunctionCall2Coll(equal, collation, wanted->value, choice->value)))
			return true;
	return false;
}

/* Determines the values that a condition allows. */
static KeyCondition
read_condition(Relation index, const KeyColumn *key_column, ScanKey key)
{
	KeyCondition condition = {.key = key};
	KeyColumn column;
	KeyChoice *choices;
	Datum *values;
	int nvalues;
	int n = 0;

	if (key->sk_flags & SK_SEARCHNOTNULL)
		return condition;
	if (key->sk_flags & SK_ISNULL)
	{
		/* IS NULL has one choice; a comparison with null has none */
		condition.choices = palloc(sizeof(KeyChoice));
		condition.choices[0] = (KeyChoice){.isnull = true, .bits = NULL_BITS};
		condition.n = (key->sk_flags & SK_SEARCHNULL) ? 1 : 0;
		return condition;
	}
	values = condition_values(key->sk_argument, key->sk_flags & SK_SEARCHARRAY, &nvalues);
	column = column_for_type(index, key_column, key->sk_subtype);
	choices = condition.choices = palloc((nvalues + 1) * sizeof(KeyChoice));
	/* see filter_key_evaluate() */
	if (key->sk_flags & SK_SEARCHNULL)
		choices[n++] = (KeyChoice){.isnull = true, .bits = NULL_BITS};
	for (int i = 0; i < nvalues; i++)
	{
		CHECK_FOR_INTERRUPTS();
		choices[n++] = (KeyChoice){.value = values[i],
								   .bits = hashed_bits(&column.hash, column.collation, values[i])};
	}
	qsort_interruptible(choices, n, sizeof(KeyChoice), sort_choices, NULL);
	for (int i = 0; i < n; i++)
	{
		CHECK_FOR_INTERRUPTS();
		if (!has_choice(choices, condition.n, &choices[i], &column.equal, column.collation))
			choices[condition.n++] = choices[i];
	}
	return condition;
}

/* A KeyProbe.equals that returns true if a key satisfies all conditions of a KeySearch. */
static bool
equals_search(const char *key, Size size, void *arg)
{
	const KeySearch *search = arg;
	Datum values[INDEX_MAX_KEYS];
	bool isnull[INDEX_MAX_KEYS];

	if (!key_columns_read(search->columns, key, size, values, isnull))
		return false;
	for (int i = 0; i < search->nconditions; i++)
	{
		const KeyCondition *condition = &search->conditions[i];
		int column = condition->key->sk_attno - 1;
		KeyColumn *own = &search->columns->columns[column];
		bool is_chosen = search->has_choices && condition == search->suppliers[column];
		KeyChoice stored = {
			isnull[column], values[column],
			isnull[column] ? NULL_BITS : hashed_bits(&own->hash, own->collation, values[column])};

		if (condition->choices == NULL
				? stored.isnull
				: !has_choice(condition->choices + condition->at, is_chosen ? 1 : condition->n,
							  &stored, &condition->key->sk_func, own->collation))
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
	search->conditions = palloc(nkeys * sizeof(KeyCondition));
	for (int i = 0; i < nkeys; i++)
	{
		int number = keys[i].sk_attno - 1;
		KeyCondition *condition = &search->conditions[search->nconditions];

		/* the index has no rows whose vector is null */
		if (number == columns->n && (keys[i].sk_flags & SK_SEARCHNOTNULL))
			continue;
		if (number >= columns->n || (keys[i].sk_flags & SK_ROW_HEADER))
			elog(ERROR, "index \"%s\" cannot be searched by column %d",
				 RelationGetRelationName(index), number + 1);
		*condition = read_condition(index, &columns->columns[number], &keys[i]);
		search->nconditions++;
		if (condition->choices != NULL &&
			(search->suppliers[number] == NULL || condition->n < search->suppliers[number]->n))
			search->suppliers[number] = condition;
	}
	for (int i = 0; i < columns->n; i++)
		if (search->suppliers[i] == NULL)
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
		if (++search->suppliers[i]->at < search->suppliers[i]->n)
			return true;
		search->suppliers[i]->at = 0;
	}
	return false;
}

/* Looks up each combination of the suppliers' choices. They are distinct, so the keys are, too. */
static void
look_up_each(KeySearch *search, KeyFinder *finder)
{
	search->has_choices = true;
	do
	{
		KeyProbe probe = {.equals = equals_search, .arg = search};

		CHECK_FOR_INTERRUPTS();
		for (int i = 0; i < search->columns->n; i++)
			probe.hash =
				add_hash(probe.hash, search->suppliers[i]->choices[search->suppliers[i]->at].bits);
		finder->look_up(finder, &probe);
		MemoryContextReset(CurrentMemoryContext);
	} while (next_choices(search));
}

void
key_columns_find(KeyColumns *columns, Relation index, ScanKey keys, int nkeys, KeyFinder *finder)
{
	KeySearch search = {.columns = columns};
	double nvalues = 0;
	double ncombinations = 1;
	MemoryContext lookup_cxt;
	MemoryContext old;

	read_conditions(columns, index, keys, nkeys, &search);
	for (int i = 0; i < columns->n; i++)
	{
		nvalues += search.suppliers[i]->n;
		ncombinations *= search.suppliers[i]->n;
	}
	if (ncombinations == 0)
		return;
	lookup_cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw key lookup", ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(lookup_cxt);
	/* lists on several columns may have far more combinations than the index has keys */
	if (ncombinations <= nvalues ||
		!finder->test_all(finder, &(KeyProbe){.equals = equals_search, .arg = &search},
						  ncombinations))
		look_up_each(&search, finder);
	MemoryContextSwitchTo(old);
	MemoryContextDelete(lookup_cxt);
}
