/*
 * ordered_key.c: converts values to the bytes of ordered keys; see ordered_key.h.
 *
 * Except for UUIDs and digests, a value is first converted to an integer that sorts like it, its
 * number.
 */
#include "postgres.h"

#include <float.h>

#include "catalog/pg_type.h"
#include "common/cryptohash.h"
#include "common/int.h"
#include "common/sha2.h"
#include "compat.h"
#include "index/column/element.h"
#include "index/column/ordered_key.h"
#include "index/format.h"
#include "port/pg_bswap.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/date.h"
#include "utils/lsyscache.h"
#include "utils/timestamp.h"
#include "utils/typcache.h"
#include "utils/uuid.h"

/* The offset of a time zone, in seconds, is less than half of this. */
#define ZONE_RANGE (1 << 17)

/* Bytes of a string's SHA-256 that a key has. */
#define DIGEST_SIZE (ORDERED_COLUMN_MAX_SIZE - 1)

/* The first date that is beyond the range of timestamps. */
#define END_DATE (TIMESTAMP_END_JULIAN - POSTGRES_EPOCH_JDATE)

/*
 * The place of a value among the numbers of a column. `first` is the least number that may not be
 * less than the value, and `last` the greatest one that may not be greater. They are equal if the
 * value has a number, and adjacent if it lies between two.
 */
typedef struct Place
{
	int64 first;
	int64 last;
	bool is_certain; /* "may" can be left out above */
} Place;

static bool
is_string(Oid type)
{
	return type == TEXTOID || type == BPCHAROID;
}

/* Returns the size of a type's values in a key without digests, or 0 if it is not supported. */
static int
value_size(Oid type)
{
	switch (type)
	{
		case BOOLOID:
			return 1;
		case INT2OID:
			return sizeof(int16);
		case INT4OID:
		case DATEOID:
		case ANYENUMOID:
			return sizeof(int32);
		case INT8OID:
		case FLOAT4OID:
		case FLOAT8OID:
		case NUMERICOID:
		case TIMEOID:
		case TIMETZOID:
		case TIMESTAMPOID:
		case TIMESTAMPTZOID:
		case TEXTOID:
		case BPCHAROID:
			return sizeof(int64);
		case UUIDOID:
			return UUID_LEN;
		default:
			return 0;
	}
}

/* Returns true if all values of a numeric column survive a conversion to float8 and back. */
static bool
is_short_numeric(const FormData_pg_attribute *column)
{
	int32 typmod = column->atttypmod;
	int precision;
	int scale;

	(void) getBaseTypeAndTypmod(column->atttypid, &typmod);
	if (typmod < VARHDRSZ)
		return false;
	precision = (typmod - VARHDRSZ) >> 16;
	scale = (((typmod - VARHDRSZ) & 0x7FF) ^ 0x400) - 0x400; /* 11 bits with a sign */
	return precision <= DBL_DIG && -scale >= DBL_MIN_10_EXP && precision - scale <= DBL_MAX_10_EXP;
}

static bool
survives_float8(Datum value)
{
	Datum rounded =
		DirectFunctionCall1(float8_numeric, DirectFunctionCall1(numeric_float8_no_overflow, value));

	return DatumGetBool(DirectFunctionCall2(numeric_eq, value, rounded));
}

/* Returns true if a key column has strings that are equal only if their bytes are. */
static bool
is_deterministic_string(Relation index, int column)
{
	return is_string(index->rd_opcintype[column]) &&
		   get_collation_isdeterministic(index->rd_indcollation[column]);
}

void
ordered_key_open(Relation index, uint32 version, OrderedColumns *columns)
{
	int counted = 0; /* bytes that count for ORDERED_KEY_LIMIT */

	columns->n = element_column(index);
	columns->size = 0;
	for (int i = 0; i < columns->n; i++)
	{
		Oid type = index->rd_opcintype[i];
		bool has_digests = version >= VERSION_STRING_DIGESTS && is_deterministic_string(index, i);

		/* a superuser may have created the operator class */
		if (value_size(type) == 0)
			ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
							errmsg("type %s is not supported for key columns of index \"%s\"",
								   format_type_be(type), RelationGetRelationName(index)),
							errhint("Index an expression that casts the column to text.")));
		columns->columns[i] = (OrderedColumn){
			.type = type,
			.collation = index->rd_indcollation[i],
			.offset = (uint8) columns->size,
			.size = 1 + (has_digests ? DIGEST_SIZE : value_size(type)),
			.is_short_numeric =
				type == NUMERICOID && is_short_numeric(TupleDescAttr(RelationGetDescr(index), i)),
			.has_digests = has_digests};
		columns->size += columns->columns[i].size;
		counted += 1 + value_size(type);
	}
	if (counted > ORDERED_KEY_LIMIT)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("key columns of index \"%s\" require %d bytes, but the maximum is %d",
						RelationGetRelationName(index), counted, ORDERED_KEY_LIMIT),
				 errdetail("A uuid takes 17 bytes, and other types take at most 9."),
				 errhint("Leave out columns that queries rarely filter by.")));
	Assert(columns->size <= ORDERED_KEY_MAX_SIZE);
}

bool
ordered_key_may_hash_padding(Relation index)
{
	for (int i = 0; i < element_column(index); i++)
		if (index->rd_opcintype[i] == BPCHAROID && !is_deterministic_string(index, i))
			return true;
	return false;
}

uint32
ordered_key_version(Relation index)
{
	for (int i = 0; i < element_column(index); i++)
		if (index->rd_opcintype[i] == BPCHAROID || is_deterministic_string(index, i))
			return VERSION_STRING_DIGESTS;
	return element_column(index) > 0 ? VERSION_ORDERED_KEYS : HNSWC_MIN_VERSION;
}

bool
ordered_key_separates(Relation index, uint32 version)
{
	OrderedColumns keys;

	ordered_key_open(index, version, &keys);
	for (const OrderedColumn *column = keys.columns; column < keys.columns + keys.n; column++)
		if (is_string(column->type) ? !column->has_digests
									: column->type == NUMERICOID && !column->is_short_numeric)
			return false;
	return true;
}

void
ordered_key_check_columns(Relation index)
{
	ordered_key_open(index, HNSWC_VERSION, &(OrderedColumns){0});
	for (int i = 0; i < element_column(index); i++)
	{
		const FormData_pg_attribute *column = TupleDescAttr(RelationGetDescr(index), i);
		Oid equality = lookup_type_cache(column->atttypid, TYPECACHE_EQ_OPR)->eq_opr;

		if (!op_in_opfamily(equality, index->rd_opfamily[i]))
			ereport(ERROR,
					(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					 errmsg("type %s is not supported for key columns of index \"%s\"",
							format_type_be(column->atttypid), RelationGetRelationName(index)),
					 errdetail("Its equality differs from that of type %s.",
							   format_type_be(index->rd_opcintype[i])),
					 errhint("Index an expression such as lower(column::text), and use the same "
							 "expression in queries.")));
	}
}

/* Returns a string as a text. The trailing blanks of a char(n) are not a part of its value. */
static Datum
text_of(Oid type, Datum value)
{
	return type == BPCHAROID ? DirectFunctionCall1(rtrim1, value) : value;
}

static void
write_digest(Oid type, Datum value, uint8 *to)
{
	const text *string = DatumGetTextPP(text_of(type, value));
	pg_cryptohash_ctx *hash = pg_cryptohash_create(PG_SHA256);
	uint8 digest[PG_SHA256_DIGEST_LENGTH];

	if (pg_cryptohash_init(hash) < 0 ||
		pg_cryptohash_update(hash, (const uint8 *) VARDATA_ANY(string), VARSIZE_ANY_EXHDR(string)) <
			0 ||
		pg_cryptohash_final(hash, digest, sizeof(digest)) < 0)
		elog(ERROR, "could not compute SHA-256 of a key: %s", pg_cryptohash_error(hash));
	pg_cryptohash_free(hash);
	memcpy(to, digest, DIGEST_SIZE);
}

/* Returns the number of a value. Integers of all widths have the same numbers, as do floats. */
static int64
number_of(Oid type, Oid collation, Datum value)
{
	switch (type)
	{
		case BOOLOID:
			return DatumGetBool(value);
		case CHAROID:
			return (uint8) DatumGetChar(value);
		case OIDOID:
			return DatumGetObjectId(value);
		case INT2OID:
			return DatumGetInt16(value);
		case INT4OID:
		case DATEOID:
			return DatumGetInt32(value);
		case ANYENUMOID:
			return (int32) DatumGetObjectId(value);
		case FLOAT4OID:
			return sortable_float(DatumGetFloat4(value));
		case FLOAT8OID:
			return sortable_float(DatumGetFloat8(value));
		case NUMERICOID:
			return sortable_float(
				DatumGetFloat8(DirectFunctionCall1(numeric_float8_no_overflow, value)));
		case TIMETZOID:
		{
			const TimeTzADT *time = DatumGetTimeTzADTP(value);

			/* by the time in UTC, and then by the zone */
			return (time->time + time->zone * USECS_PER_SEC) * ZONE_RANGE + time->zone;
		}
		case TEXTOID:
		case BPCHAROID:
			return DatumGetInt64(DirectFunctionCall2Coll(hashtextextended, collation,
														 text_of(type, value), Int64GetDatum(0)));
		default:
			return DatumGetInt64(value);
	}
}

/* Returns the greatest number that fits into a column. The least one is its complement. */
static int64
greatest_number(const OrderedColumn *column)
{
	return PG_INT64_MAX >> BITS_PER_BYTE * (sizeof(int64) + 1 - column->size);
}

/* Writes the null byte and the value that has this number. */
static void
write_number(const OrderedColumn *column, int64 number, uint8 *to)
{
	uint64 bytes = pg_hton64((uint64) number + (uint64) greatest_number(column) + 1);

	*to = 0;
	memcpy(to + 1, (uint8 *) (&bytes + 1) - (column->size - 1), column->size - 1);
}

/* Writes the null byte and a value of the column's own type. */
static void
write_value(const OrderedColumn *column, Datum value, uint8 *to)
{
	*to = 0;
	if (column->type == UUIDOID)
		memcpy(to + 1, DatumGetUUIDP(value)->data, UUID_LEN);
	else if (column->has_digests)
		write_digest(column->type, value, to + 1);
	else
		write_number(column, number_of(column->type, column->collation, value), to);
}

void
ordered_key_write(const OrderedColumns *columns, const Datum *values, const bool *isnull,
				  uint8 *key)
{
	memset(key, 0, columns->size);
	for (int i = 0; i < columns->n; i++)
	{
		const OrderedColumn *column = &columns->columns[i];

		if (isnull[i])
			key[column->offset] = 1;
		else
			write_value(column, values[i], key + column->offset);
	}
}

/*
 * Returns the place of a finite timestamp in the session's time zone (`sign` is 1), or in UTC (-1).
 * Within a day of a change of the zone's offset, it allows for both offsets, because local times
 * are then skipped or repeated.
 */
static Place
shift_zone(Timestamp time, int sign)
{
	pg_time_t start = timestamptz_to_time_t(time) - SECS_PER_DAY;
	pg_time_t boundary;
	long before, after;
	int is_dst;
	int found = pg_next_dst_boundary(&start, &before, &is_dst, &boundary, &after, &is_dst,
									 session_timezone);

	if (found < 0)
		return (Place){time - USECS_PER_DAY, time + USECS_PER_DAY, false};
	if (found == 0 || boundary > start + 2 * SECS_PER_DAY)
		after = before;
	return (Place){time + Min(sign * before, sign * after) * USECS_PER_SEC,
				   time + Max(sign * before, sign * after) * USECS_PER_SEC, before == after};
}

/* Returns the date of a timestamp, which may be before the epoch. */
static int64
day_of(Timestamp time)
{
	return time / USECS_PER_DAY - (time % USECS_PER_DAY < 0);
}

/* Returns the place of a date or a timestamp in a column of another one of these types. */
static Place
place_in_time(Oid column, Oid type, int64 number)
{
	Place place = {number, number, true};

	if (type == DATEOID)
	{
		/*
		 * a finite date beyond the range of timestamps is converted to infinity, but is not equal
		 */
		if (!DATE_TO_TIMESTAMP((DateADT) number, column == TIMESTAMPTZOID, &number))
			number += number > 0 ? -1 : 1;
		return (Place){number, number, true};
	}
	if (TIMESTAMP_NOT_FINITE(number))
	{
		if (column == DATEOID)
			place.first = place.last = number < 0 ? DATEVAL_NOBEGIN : DATEVAL_NOEND;
		return place;
	}
	if (type == TIMESTAMPTZOID || column == TIMESTAMPTZOID)
		place = shift_zone(number, type == TIMESTAMPTZOID ? 1 : -1);
	/* in any time zone, the dates from END_DATE on are greater than all finite timestamps */
	if (column == DATEOID)
		place = (Place){Min(day_of(place.first - 1) + 1, END_DATE),
						Min(day_of(place.last), END_DATE - 1), place.is_certain};
	return place;
}

bool
ordered_number_range(Oid column, Oid collation, StrategyNumber strategy, Oid type, Datum value,
					 int64 *from, int64 *to, bool *is_lossy)
{
	int64 number = number_of(type, collation, value);
	Place place = {number, number, type != NUMERICOID && !is_string(type)};

	if (type != column && (type == DATEOID || type == TIMESTAMPOID || type == TIMESTAMPTZOID))
		place = place_in_time(column, type, number);
	*is_lossy |= !place.is_certain;
	*from = PG_INT64_MIN;
	*to = PG_INT64_MAX;
	if (place.is_certain && strategy == KEY_LESS_STRATEGY)
		return !pg_sub_s64_overflow(place.first, 1, to);
	if (place.is_certain && strategy == KEY_GREATER_STRATEGY)
		return !pg_add_s64_overflow(place.last, 1, from);
	if (strategy != KEY_LESS_STRATEGY && strategy != KEY_LESS_EQUAL_STRATEGY)
		*from = place.first;
	if (strategy != KEY_GREATER_STRATEGY && strategy != KEY_GREATER_EQUAL_STRATEGY)
		*to = place.last;
	return *from <= *to;
}

bool
ordered_key_range(const OrderedColumn *column, StrategyNumber strategy, Oid type, Datum value,
				  uint8 *first, uint8 *last, bool *is_lossy)
{
	int64 from;
	int64 to;

	if (column->type == UUIDOID || column->has_digests)
	{
		Assert(strategy == HNSWC_EQUAL_STRATEGY);
		write_value(column, value, first);
		memcpy(last, first, column->size);
		*is_lossy |= column->has_digests;
		return true;
	}
	/* a longer value would be rounded to the key of other rows */
	if (column->is_short_numeric && strategy == HNSWC_EQUAL_STRATEGY && !survives_float8(value))
		return false;
	if (!ordered_number_range(column->type, column->collation, strategy, type, value, &from, &to,
							  is_lossy))
		return false;
	from = Max(from, ~greatest_number(column));
	to = Min(to, greatest_number(column));
	write_number(column, from, first);
	write_number(column, to, last);
	return from <= to;
}

Datum *
condition_values(Datum value, bool is_array, int *n)
{
	ArrayType *array = is_array ? DatumGetArrayTypeP(value) : NULL;
	Datum *values =
		palloc((is_array ? ArrayGetNItems(ARR_NDIM(array), ARR_DIMS(array)) : 1) * sizeof(Datum));
	ArrayIterator elements = is_array ? array_create_iterator(array, 0, NULL) : NULL;
	bool isnull;

	*n = 0;
	if (!is_array)
		values[(*n)++] = value;
	while (is_array && array_iterate(elements, &value, &isnull))
		if (!isnull)
			values[(*n)++] = value;
	return values;
}
