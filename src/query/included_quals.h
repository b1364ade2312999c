/*
 * included_quals.h: evaluates conditions on an index's included columns within the index.
 *
 * An index on (embedding, created_at) stores created_at beside each vector
 * (index/column/included_columns.h), so a search can drop a row without reading it from the table.
 * The index evaluates those parts of a scan's filter that compare an included column with a value
 * by =, <>, <, <=, >, >=, IN or = ANY, as well as IS [NOT] NULL and boolean columns. The executor
 * applies the whole filter again. So the index may pass a row that the filter drops, but it never
 * drops a row that the filter passes.
 *
 * A condition is converted to a qual, and all quals have the same form: the column's value, as an
 * integer, is in a range or in a list.
 */
#ifndef HNSWC_INCLUDED_QUALS_H
#define HNSWC_INCLUDED_QUALS_H

#include "postgres.h"

#include "index/column/included_columns.h"
#include "index/column/ordered_key.h"
#include "nodes/execnodes.h"

/*
 * The form in which the index stores the value of an INCLUDE column. included_number() converts it
 * to an integer that sorts like the value.
 */
typedef enum IncludedKind
{
	INCLUDED_NONE, /* the index cannot compare values of this type */
	INCLUDED_BYTE, /* an unsigned byte: boolean and "char" */
	INCLUDED_INT2,
	INCLUDED_INT4,
	INCLUDED_INT8,
	INCLUDED_UINT4, /* OIDs, enums and hashes */
	INCLUDED_FLOAT4,
	INCLUDED_FLOAT8,
} IncludedKind;

/* A WHERE condition on an INCLUDE column, which the scan tests without reading the table. */
typedef struct IncludedQual
{
	int column;    /* index among the included columns, from 0 */
	uint16 offset; /* byte offset of the column in the non-vector data stored for each row */
	IncludedKind kind;
	bool null_passes; /* the qual is IS NULL: only null passes */
	/*
	 * A row passes if its column, converted to an integer, is between `first` and `last`,
	 * inclusive. If `negated` (for <>), it passes if the integer is outside this range.
	 */
	int64 first;
	int64 last;
	int64 *numbers; /* for = ANY (array): the n integers that pass, sorted; otherwise NULL */
	int n;
	bool negated;

	/*
	 * The right side of `column operator value`, from which included_quals_start() computes
	 * `first`, `last` and `numbers`. NULL for IS [NOT] NULL.
	 */
	Expr *value;
	ExprState *state;
	bool is_guarded; /* the executor evaluates `value` only if a row passes earlier conditions */
	int strategy;    /* btree strategy number of `column operator value` */
	bool is_array;
	Oid column_type;
	Oid value_type; /* type of `value`, or of its elements if is_array */
	FmgrInfo *hash; /* the column's hash function; NULL if the index stores the value itself */
	Oid collation;  /* collation to call `hash` with */
} IncludedQual;

typedef struct IncludedQuals
{
	PlanState *node;
	int n;
	IncludedQual *quals;
} IncludedQuals;

/*
 * Returns the conditions in a scan node's filter that the index can evaluate on its included
 * columns. Returns NULL if there are none, if `node` is NULL, or if a column's hash function has
 * changed since the index was built. The result is allocated for as long as the query runs.
 */
extern IncludedQuals *included_quals_find(PlanState *node, Relation index, const IndexState *state);

/*
 * Evaluates the expressions that columns are compared with. Call it when a scan starts or restarts,
 * in a memory context that lives until the next call. If an expression could raise an error that an
 * earlier condition prevents, it is not evaluated, and all values pass its qual.
 */
extern void included_quals_start(IncludedQuals *quals);

/*
 * Returns true if scans of the index would evaluate a condition within the index. relid is the
 * table's range table index in the condition's query. The caller holds a lock on the table.
 */
extern bool included_quals_condition(Relation index, Index relid, Node *condition);

/* Converts a stored value to an integer that sorts like it. `from` need not be aligned. */
static inline int64
included_number(IncludedKind kind, const char *from)
{
	union
	{
		int16 int2;
		int32 int4;
		int64 int8;
		uint32 uint4;
		float float4;
		double float8;
	} value;

	switch (kind)
	{
		case INCLUDED_BYTE:
			return *(const uint8 *) from;
		case INCLUDED_INT2:
			memcpy(&value.int2, from, sizeof(value.int2));
			return value.int2;
		case INCLUDED_INT4:
			memcpy(&value.int4, from, sizeof(value.int4));
			return value.int4;
		case INCLUDED_INT8:
			memcpy(&value.int8, from, sizeof(value.int8));
			return value.int8;
		case INCLUDED_UINT4:
			memcpy(&value.uint4, from, sizeof(value.uint4));
			return value.uint4;
		case INCLUDED_FLOAT4:
			memcpy(&value.float4, from, sizeof(value.float4));
			return sortable_float(value.float4);
		case INCLUDED_FLOAT8:
			memcpy(&value.float8, from, sizeof(value.float8));
			return sortable_float(value.float8);
		case INCLUDED_NONE:
			break;
	}
	pg_unreachable();
}

/*
 * Tests BLOCK_ROWS rows at once, whose included values are stored column by column in `block`
 * (index/column/included_columns.h). Bit i of `rows` selects row i. Returns the bitmask of the
 * selected rows that pass all quals.
 */
extern uint32 included_quals_pass_block(const IncludedQuals *quals, const char *block, uint32 rows);

#endif /* HNSWC_INCLUDED_QUALS_H */
