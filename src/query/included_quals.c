/*
 * included_quals.c: converts the filter of a scan to quals on an index's included columns.
 *
 * The index evaluates quals for rows that the executor might never have looked at, such as rows
 * hidden by row-level security. So a qual must not call a function with a row's value, which could
 * leak it: quals compare integers only. The values that columns are compared with are evaluated
 * once per scan, as for other index conditions, unless that could raise an error which an earlier
 * condition prevents.
 *
 * Columns that are stored as a hash, and UUIDs, of which the first 8 bytes are compared, support
 * only equality.
 */
#include "postgres.h"

#include "access/hash.h"
#include "access/htup_details.h"
#include "access/stratnum.h"
#include "catalog/pg_type.h"
#include "index/column/element.h"
#include "compat.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "query/comparison.h"
#include "query/expression.h"
#include "port/pg_bitutils.h"
#include "port/pg_bswap.h"
#include "query/included_quals.h"
#include "utils/lsyscache.h"
#include "utils/typcache.h"
#include "utils/uuid.h"

/* Matches a query's Vars to the columns that an index stores beside each vector. */
typedef struct Included
{
	const IncludedColumns *columns;
	Index relid;               /* range table index of the indexed table */
	const AttrNumber *numbers; /* the columns' attnums in the table; points into the relcache */
} Included;

/*
 * Finds an index's included columns, for a query in which its table has the range table index
 * relid.
 */
static Included
included_open(Relation index, Index relid)
{
	const IncludedColumns *columns = included_columns_open(index);

	return (Included){columns, relid, &index->rd_index->indkey.values[columns->first]};
}

/* Returns the position of `expr` among the included columns, from 0, or -1 if it is not one. */
static int
column_of(const Included *included, Node *expr)
{
	const Var *var = (const Var *) (expr = expr_without_relabeling(expr));
	bool is_column =
		expr != NULL && IsA(expr, Var) && var->varno == included->relid && var->varlevelsup == 0;

	for (int i = 0; i < included->columns->n; i++)
		if (is_column && var->varattno == included->numbers[i])
			return i;
	return -1;
}

static bool
is_included(Node *expr, void *included)
{
	return column_of(included, expr) >= 0;
}

/*
 * Returns the format in which the index reads an included column of this type, or INCLUDED_NONE if
 * it cannot compare the type's values as integers.
 */
static IncludedKind
included_kind(Oid type)
{
	switch (type)
	{
		case BOOLOID:
		case CHAROID:
			return INCLUDED_BYTE;
		case INT2OID:
			return INCLUDED_INT2;
		case INT4OID:
		case DATEOID:
			return INCLUDED_INT4;
		case INT8OID:
		case TIMEOID:
		case TIMESTAMPOID:
		case TIMESTAMPTZOID:
		case CASHOID:
		case UUIDOID: /* only the first 8 bytes of a UUID are compared */
			return INCLUDED_INT8;
		case OIDOID:
			return INCLUDED_UINT4;
		case FLOAT4OID:
			return INCLUDED_FLOAT4;
		case FLOAT8OID:
			return INCLUDED_FLOAT8;
		default:
			return type_is_enum(type) ? INCLUDED_UINT4 : INCLUDED_NONE;
	}
}

/*
 * Fills *qual for an included column of which the index stores only a hash, so that column = value
 * is tested by comparing hashes. Returns false for other operators, and if equal values may have
 * different hashes: if the value's type has another hash function, or the comparison has a
 * nondeterministic collation other than the column's.
 */
static bool
fill_by_hash(const IncludedColumn *column, const Comparison *comparison, IncludedQual *qual)
{
	Oid family = lookup_type_cache(column->type, TYPECACHE_HASH_OPFAMILY)->hash_opf;

	if (!OidIsValid(family) ||
		get_op_opfamily_strategy(comparison->opno, family) != HTEqualStrategyNumber ||
		get_opfamily_proc(family, qual->value_type, qual->value_type, HASHSTANDARD_PROC) !=
			column->hash.fn_oid ||
		(OidIsValid(comparison->collation) && comparison->collation != column->collation &&
		 !get_collation_isdeterministic(comparison->collation)))
		return false;
	qual->hash = (FmgrInfo *) &column->hash;
	qual->collation = column->collation;
	qual->kind = INCLUDED_UINT4;
	qual->strategy = BTEqualStrategyNumber;
	return true;
}

/*
 * Fills *qual for an included column of which the index stores the value, not a hash. Returns false
 * if the index cannot evaluate the operator for these types.
 */
static bool
fill_by_value(const IncludedColumn *column, const Comparison *comparison, IncludedQual *qual)
{
	Oid family = lookup_type_cache(column->type, TYPECACHE_BTREE_OPFAMILY)->btree_opf;
	bool only_equality = column->type == UUIDOID || type_is_enum(column->type);

	/* an enum is stored as its OID */
	if (qual->value_type == ANYENUMOID)
		qual->value_type = OIDOID;
	qual->kind = included_kind(column->type);
	if (!OidIsValid(family) || qual->kind == INCLUDED_NONE ||
		included_kind(qual->value_type) == INCLUDED_NONE)
		return false;
	qual->strategy = get_op_opfamily_strategy(comparison->opno, family);
	if (qual->strategy != InvalidStrategy)
		return !only_equality || qual->strategy == BTEqualStrategyNumber;
	/* Not a btree operator. It may be <>, which is recognized by having = as its negator. */
	qual->negated = true;
	qual->strategy = get_op_opfamily_strategy(get_negator(comparison->opno), family);
	return !only_equality && qual->strategy == BTEqualStrategyNumber;
}

static bool
fill_comparison(const Included *included, const Comparison *comparison, IncludedQual *qual)
{
	const IncludedColumn *column = &included->columns->columns[qual->column];
	Oid left;

	if (!expr_is_fixed(comparison->value))
		return false;
	op_input_types(comparison->opno, &left, &qual->value_type);
	qual->value = (Expr *) comparison->value;
	qual->is_array = comparison->is_array;
	if (column->hashed ? !fill_by_hash(column, comparison, qual)
					   : !fill_by_value(column, comparison, qual))
		return false;
	return !comparison->is_array ||
		   (!comparison->needs_all && !qual->negated && qual->strategy == BTEqualStrategyNumber);
}

/* Converts a WHERE condition to *qual. Returns false if the condition cannot be converted. */
static bool
find_qual(Included *included, Node *condition, IncludedQual *qual)
{
	Comparison comparison;
	bool is_null_test = IsA(condition, NullTest) && !((NullTest *) condition)->argisrow;

	memset(qual, 0, sizeof(*qual));
	if (!is_null_test && !comparison_find(condition, is_included, included, &comparison))
		return false;
	qual->column = column_of(included, is_null_test ? (Node *) ((NullTest *) condition)->arg
													: comparison.column);
	if (qual->column < 0)
		return false;
	Assert(qual->column < included->columns->n);
	qual->offset = included->columns->columns[qual->column].offset;
	qual->column_type = included->columns->columns[qual->column].type;
	if (!is_null_test)
		return fill_comparison(included, &comparison, qual);
	qual->null_passes = ((NullTest *) condition)->nulltesttype == IS_NULL;
	/*
	 * For IS NOT NULL, let the range of passing values (first to last) contain all integers, so
	 * that only the row's null flag decides. The column is read as one byte, which is safe for a
	 * column of any type.
	 */
	qual->kind = INCLUDED_BYTE;
	qual->first = PG_INT64_MIN;
	qual->last = PG_INT64_MAX;
	return true;
}

bool
included_quals_condition(Relation index, Index relid, Node *condition)
{
	Included included = included_open(index, relid);
	IncludedQual qual;

	return find_qual(&included, condition, &qual);
}

/*
 * Converts those of a scan node's `conditions` that the index can evaluate on its included columns.
 * Returns NULL if there are none. `is_partial` says that the index has a predicate, which precedes
 * all of them.
 */
static IncludedQuals *
find_quals(PlanState *node, List *conditions, Included *included, bool is_partial)
{
	IncludedQuals *quals = palloc0(sizeof(IncludedQuals));
	ListCell *cell;

	quals->node = node;
	quals->quals = palloc(list_length(conditions) * sizeof(IncludedQual));
	foreach (cell, conditions)
	{
		IncludedQual *qual = &quals->quals[quals->n];

		if (!find_qual(included, lfirst(cell), qual))
			continue;
		if (qual->value != NULL)
			qual->state = ExecInitExpr(qual->value, node);
		qual->is_guarded = is_partial || foreach_current_index(cell) > 0;
		quals->n++;
	}
	return quals->n > 0 ? quals : NULL;
}

IncludedQuals *
included_quals_find(PlanState *node, Relation index, const IndexState *state)
{
	IncludedQuals *quals = NULL;
	Included included;
	List *conditions;
	MemoryContext old;

	if (node == NULL || element_column(index) + 1 == RelationGetNumberOfAttributes(index))
		return NULL;
	old = MemoryContextSwitchTo(node->state->es_query_cxt);
	conditions = node->plan->qual;
	/* A filtered scan keeps the bitmap's conditions in custom_exprs, not in the plan's qual. */
	if (IsA(node, CustomScanState))
		conditions =
			list_concat_copy(lsecond(((CustomScan *) node->plan)->custom_exprs), conditions);
	included = included_open(index, ((Scan *) node->plan)->scanrelid);
	/*
	 * A column may have been changed to a type with another hash function since the index was
	 * built. The index stores some columns only as hashes, which are then useless, and only the
	 * executor filters.
	 */
	if (conditions != NIL && included_columns_are_current(included.columns, state))
		quals = find_quals(node, conditions, &included,
						   !heap_attisnull(index->rd_indextuple, Anum_pg_index_indpred, NULL));
	MemoryContextSwitchTo(old);
	return quals;
}

static int
compare_numbers(const void *a, const void *b)
{
	int64 x = *(const int64 *) a;
	int64 y = *(const int64 *) b;

	return (x > y) - (x < y);
}

/* Compares numbers for qsort_interruptible(): a query may have millions of values. */
static int
sort_numbers(const void *a, const void *b, void *unused)
{
	return compare_numbers(a, b);
}

/*
 * Finds the range of a column's integers (included_number()) that may pass `column operator value`.
 * See ordered_number_range() for the results. For <>, it is the range of those that may fail.
 */
static bool
find_range(const IncludedQual *qual, Datum value, int64 *from, int64 *to, bool *is_lossy)
{
	static const StrategyNumber of_keys[] = {[BTLessStrategyNumber] = KEY_LESS_STRATEGY,
											 KEY_LESS_EQUAL_STRATEGY,
											 HNSWC_EQUAL_STRATEGY,
											 KEY_GREATER_EQUAL_STRATEGY,
											 KEY_GREATER_STRATEGY};

	if (qual->hash != NULL)
		*from = *to = DatumGetUInt32(FunctionCall1Coll(qual->hash, qual->collation, value));
	else if (qual->column_type == UUIDOID)
		*from = *to = included_number(INCLUDED_INT8, DatumGetPointer(value));
	else
		return ordered_number_range(qual->column_type, InvalidOid, of_keys[qual->strategy],
									qual->value_type, value, from, to, is_lossy);
	return true;
}

/*
 * Extends a qual's range to those of its value, or of its array's elements. These also get a sorted
 * list. Returns true if the range may have integers of other values.
 */
static bool
add_ranges(IncludedQual *qual, Datum value)
{
	int n;
	const Datum *values = condition_values(value, qual->is_array, &n);
	int64 *numbers = palloc(n * sizeof(int64));
	bool is_lossy = false;

	qual->n = 0;
	for (int i = 0; i < n; i++)
	{
		int64 to;

		CHECK_FOR_INTERRUPTS();
		if (!find_range(qual, values[i], &numbers[qual->n], &to, &is_lossy))
			continue;
		qual->first = Min(qual->first, numbers[qual->n]);
		qual->last = Max(qual->last, to);
		qual->n++;
	}
	qsort_interruptible(numbers, qual->n, sizeof(int64), sort_numbers, NULL);
	qual->numbers = qual->is_array && !is_lossy ? numbers : NULL;
	return is_lossy;
}

/*
 * Returns true if evaluating a qual's value now may raise an error that the query would not raise
 * otherwise. That excludes values such as now() - $1, which the planner evaluates for its estimates
 * whatever conditions precede them, and subqueries that have already run.
 */
static bool
value_may_fail(const IncludedQual *qual, const PlanState *node)
{
	Bitmapset *pending = NULL;

	if (!qual->is_guarded || !expr_has_param((Node *) qual->value, PARAM_EXEC))
		return false;
	for (int id = -1; (id = bms_next_member(node->plan->allParam, id)) >= 0;)
		if (node->state->es_param_exec_vals[id].execPlan != NULL)
			pending = bms_add_member(pending, id);
	return expr_may_fail((Node *) qual->value, pending);
}

/* Makes all of a column's values pass a qual, or none. Null never passes a comparison. */
static void
set_constant(IncludedQual *qual, bool passes)
{
	qual->numbers = NULL;
	qual->first = passes != qual->negated ? PG_INT64_MIN : PG_INT64_MAX;
	qual->last = passes != qual->negated ? PG_INT64_MAX : PG_INT64_MIN;
}

void
included_quals_start(IncludedQuals *quals)
{
	for (int i = 0; i < quals->n; i++)
	{
		IncludedQual *qual = &quals->quals[i];
		bool isnull;
		Datum value;

		if (qual->state == NULL)
			continue;
		if (value_may_fail(qual, quals->node))
		{
			set_constant(qual, true);
			continue;
		}
		value = ExecEvalExprSwitchContext(qual->state, quals->node->ps_ExprContext, &isnull);
		/* a comparison with null passes no row; other values begin with an empty range */
		set_constant(qual, !isnull && qual->negated);
		if (!isnull && add_ranges(qual, value) && qual->negated)
			set_constant(qual, true);
	}
}

/* Returns true if `number` is in the list of an = ANY condition. qual->numbers must be set. */
static bool
included_qual_has(const IncludedQual *qual, int64 number)
{
	Assert(qual->numbers != NULL);
	return bsearch(&number, qual->numbers, qual->n, sizeof(int64), compare_numbers) != NULL;
}

/* Returns a word whose bit i is bit number `bit` of byte i, for BLOCK_ROWS bytes. */
static inline uint32
gather_bits(const void *bytes, int bit)
{
	uint32 bits = 0;

	for (int i = 0; i < BLOCK_ROWS; i += 8)
	{
		uint64 word;

		/*
		 * Move the wanted bit of 8 bytes to the lowest bit of each. The multiplication then gathers
		 * these 8 bits in the product's highest byte.
		 */
		memcpy(&word, (const char *) bytes + i, sizeof(word));
		word = pg_hton64(word) >> bit & UINT64CONST(0x0101010101010101);
		bits |= (uint32) (word * UINT64CONST(0x8040201008040201) >> 56) << i;
	}
	return bits;
}

/*
 * Tests one included column of BLOCK_ROWS rows. `values` has `size` bytes for each row, which
 * convert to integers from `min` to `max`. Returns the bitmask `rows` without the rows whose
 * integer is outside the qual's range, or is missing from qual->numbers if that list exists. The
 * caller handles nulls and negation.
 */
static pg_attribute_always_inline uint32
find_in_block(const IncludedQual *qual, IncludedKind kind, int size, int64 min, int64 max,
			  const char *values, uint32 rows)
{
	int64 first = Max(qual->first, min);
	int64 last = Min(qual->last, max);
	uint64 span = (uint64) last - (uint64) first;
	uint8 in_range[BLOCK_ROWS];

	if (first > last)
		return 0;
	for (int i = 0; i < BLOCK_ROWS; i++)
	{
		uint64 above = (uint64) included_number(kind, values + i * size) - (uint64) first;

		/* Compare 32 bits if the values fit: more processors have SIMD for that than for 64. */
		in_range[i] = max <= PG_UINT32_MAX ? (uint32) above <= (uint32) span : above <= span;
	}
	rows &= gather_bits(in_range, 0);
	for (uint32 left = qual->numbers != NULL ? rows : 0; left != 0; left &= left - 1)
	{
		int i = pg_rightmost_one_pos32(left);

		if (!included_qual_has(qual, included_number(kind, values + i * size)))
			rows &= ~(1U << i);
	}
	return rows;
}

/*
 * Calls find_in_block() with constant arguments, so that the compiler generates a specialized loop
 * for each storage format.
 */
static uint32
find_by_kind(const IncludedQual *qual, const char *values, uint32 rows)
{
	switch (qual->kind)
	{
		case INCLUDED_BYTE:
			return find_in_block(qual, INCLUDED_BYTE, 1, 0, PG_UINT8_MAX, values, rows);
		case INCLUDED_INT2:
			return find_in_block(qual, INCLUDED_INT2, 2, PG_INT16_MIN, PG_INT16_MAX, values, rows);
		case INCLUDED_INT4:
			return find_in_block(qual, INCLUDED_INT4, 4, PG_INT32_MIN, PG_INT32_MAX, values, rows);
		case INCLUDED_UINT4:
			return find_in_block(qual, INCLUDED_UINT4, 4, 0, PG_UINT32_MAX, values, rows);
		case INCLUDED_FLOAT4:
			return find_in_block(qual, INCLUDED_FLOAT4, 4, PG_INT64_MIN, PG_INT64_MAX, values,
								 rows);
		case INCLUDED_INT8:
			if (qual->column_type == UUIDOID)
				return find_in_block(qual, INCLUDED_INT8, UUID_LEN, PG_INT64_MIN, PG_INT64_MAX,
									 values, rows);
			return find_in_block(qual, INCLUDED_INT8, 8, PG_INT64_MIN, PG_INT64_MAX, values, rows);
		default:
			return find_in_block(qual, INCLUDED_FLOAT8, 8, PG_INT64_MIN, PG_INT64_MAX, values,
								 rows);
	}
}

uint32
included_quals_pass_block(const IncludedQuals *quals, const char *block, uint32 rows)
{
	for (const IncludedQual *qual = quals->quals; qual < quals->quals + quals->n; qual++)
	{
		uint32 nulls;

		/* IS [NOT] NULL has no value to compare with, and needs only the null flags below. */
		if (qual->value != NULL)
		{
			uint32 found = find_by_kind(qual, block + BLOCK_ROWS * qual->offset, rows);

			rows &= qual->negated ? ~found : found;
		}
		if (rows == 0)
			break;
		nulls = gather_bits(block + BLOCK_ROWS * (qual->column / BITS_PER_BYTE),
							qual->column % BITS_PER_BYTE);
		rows &= qual->null_passes ? nulls : ~nulls;
	}
	return rows;
}
