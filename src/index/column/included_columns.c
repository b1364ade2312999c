/*
 * included_columns.c: reads the included columns into the format described in
 * included_columns.h. Takes no locks.
 */
#include "postgres.h"

#include "access/tupmacs.h"
#include "catalog/pg_type.h"
#include "index/column/element.h"
#include "index/column/included_columns.h"
#include "common/hashfn.h"
#include "distance/distance.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/typcache.h"

/*
 * Returns true if a type is composite, or a domain, array, range or multirange over a composite
 * type.
 */
static bool
is_composite(Oid type)
{
	Oid inner = type;

	while (OidIsValid(inner))
	{
		type = getBaseType(inner);
		inner = get_element_type(type);
		if (!OidIsValid(inner))
			inner = get_range_subtype(type);
		if (!OidIsValid(inner))
			inner = get_multirange_range(type);
	}
	return type_is_rowtype(type);
}

/* Raises the error for a column whose type is not supported. */
pg_noreturn static void
raise_unhashable(const FormData_pg_attribute *attribute)
{
	ereport(ERROR,
			(errcode(ERRCODE_UNDEFINED_FUNCTION),
			 errmsg("column \"%s\" of type %s cannot be included in a vector index",
					NameStr(attribute->attname), format_type_be(attribute->atttypid)),
			 is_composite(attribute->atttypid)
				 ? errdetail("Composite types are not supported, because attributes can be added "
							 "to them later.")
				 : errdetail("The type has no hash function, which is required for types of "
							 "variable length or longer than %d bytes.",
							 INCLUDED_MAX_VALUES),
			 errhint("Leave the column out, or include a generated column of another type.")));
}

/*
 * Initializes the next member of columns->columns for column i of the index. Raises an error if its
 * type is not supported.
 */
static void
open_column(Relation index, int i, IncludedColumns *columns)
{
	const FormData_pg_attribute *attribute = TupleDescAttr(RelationGetDescr(index), i);
	IncludedColumn *column = &columns->columns[i - columns->first];

	column->type = getBaseType(attribute->atttypid);
	column->collation = attribute->attcollation;
	column->length = attribute->attlen;
	column->byval = attribute->attbyval;
	column->hashed = column->length < 0 || column->length > INCLUDED_MAX_VALUES;
	column->offset = (uint16) columns->size;
	column->size = column->hashed ? sizeof(uint32) : column->length;
	columns->size += column->size;
	if (column->hashed)
	{
		TypeCacheEntry *type = lookup_type_cache(column->type, TYPECACHE_HASH_PROC_FINFO);

		/*
		 * Composite types are not supported: their hash changes when a column is added to the type,
		 * and records that are equal to them may have no hash function.
		 */
		if (!OidIsValid(type->hash_proc) || is_composite(column->type))
			raise_unhashable(attribute);
		/*
		 * use the type of the hash function, which is text for varchar; OIDs of types survive
		 * pg_upgrade
		 */
		columns->types = hash_combine(columns->types, hash_bytes_uint32(type->hash_opintype));
		fmgr_info_copy(&column->hash, &type->hash_proc_finfo, CurrentMemoryContext);
		/* an index has no collations for INCLUDE columns */
		if (!OidIsValid(column->collation))
			column->collation = type->typcollation;
	}
}

IncludedColumns *
included_columns_open(Relation index)
{
	int vector = element_column(index);
	IncludedColumns *columns = palloc0(sizeof(IncludedColumns));
	int end = RelationGetNumberOfAttributes(index);
	int flags;

	columns->first = vector + 1;
	columns->n = end - columns->first;
	flags = (columns->n + BITS_PER_BYTE - 1) / BITS_PER_BYTE;
	columns->size = flags;
	for (int i = 0; i < columns->n; i++)
		open_column(index, columns->first + i, columns);
	if (columns->size - flags > INCLUDED_MAX_VALUES)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("included columns of index \"%s\" require %d bytes, but the maximum is %d",
						RelationGetRelationName(index), columns->size - flags, INCLUDED_MAX_VALUES),
				 errdetail("The index keeps their values for each row."),
				 errhint("Leave out columns that queries rarely filter by, or use narrower types.  "
						 "Each variable-length column takes 4 bytes.")));
	Assert(columns->size <= INCLUDED_MAX_SIZE);
	return columns;
}

/* Writes a value that is not null to `to`, which is filled with zeros. */
static void
write_value(IncludedColumn *column, Datum value, char *to)
{
	char bytes[sizeof(Datum)] __attribute__((aligned(sizeof(Datum)))) = {0};

	if (column->hashed)
	{
		uint32 hash = DatumGetUInt32(FunctionCall1Coll(&column->hash, column->collation, value));

		memcpy(to, &hash, sizeof(hash));
	}
	else if (column->byval)
	{
		store_att_byval(bytes, value, column->length);
		memcpy(to, bytes, column->length);
	}
	else
		memcpy(to, DatumGetPointer(value), column->length);
}

const char *
included_columns_write(IncludedColumns *columns, const Datum *values, const bool *isnull)
{
	char *to = columns->written;

	if (columns->n == 0)
		return NULL;
	memset(to, 0, columns->size);
	for (int i = 0; i < columns->n; i++)
	{
		IncludedColumn *column = &columns->columns[i];
		int from = columns->first + i;

		if (isnull[from])
			to[i / BITS_PER_BYTE] |= (char) (1 << (i % BITS_PER_BYTE));
		else
			write_value(column, values[from], to + column->offset);
	}
	return to;
}

/* Returns the size of the value, or of the byte of null flags, at an offset of a row's values. */
static int
size_at(const IncludedColumns *columns, int offset)
{
	for (int i = 0; i < columns->n; i++)
		if (columns->columns[i].offset == offset)
			return columns->columns[i].size;
	return 1;
}

void
included_columns_put(const IncludedColumns *columns, const char *values, char *block, int row)
{
	for (int offset = 0, size; offset < columns->size; offset += size)
	{
		size = size_at(columns, offset);
		memcpy(block + BLOCK_ROWS * offset + row * size, values + offset, size);
	}
}

void
included_columns_get(const IncludedColumns *columns, const char *block, int row, char *values)
{
	for (int offset = 0, size; offset < columns->size; offset += size)
	{
		size = size_at(columns, offset);
		memcpy(values + offset, block + BLOCK_ROWS * offset + row * size, size);
	}
}
