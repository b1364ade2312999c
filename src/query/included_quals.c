/*
 * included_quals.c: converts the filter of a scan to tests of an index's included columns.
 *
 * The index tests rows that the executor might never have looked at, such as rows hidden by
 * row-level security. So a test must not call a function with a row's value, which could leak it:
 * tests compare integers only. The values that columns are compared with are evaluated once per
 * scan, as for other index conditions.
 *
 * Columns that are stored as a hash, and UUIDs, of which the first 8 bytes are compared, are tested
 * for equality only.
 */
#include "postgres.h"

#include "access/hash.h"
#include "access/stratnum.h"
#include "access/tupmacs.h"
#include "catalog/pg_type.h"
#include "column/element.h"
#include "compat.h"
#include "executor/executor.h"
#include "optimizer/optimizer.h"
#include "query/comparison.h"
#include "query/expression.h"
#include "query/included_quals.h"
#include "rewrite/rewriteManip.h"
#include "utils/array.h"
#include "utils/date.h"
#include "utils/lsyscache.h"
#include "utils/typcache.h"

/* An index's included columns, as a query refers to them. */
typedef struct Included
{
	const IncludedColumns *columns;
	Index relid;                        /* the number of the index's table in the query */
	AttrNumber numbers[INDEX_MAX_KEYS]; /* columns of the table; 0 for an expression */
	Node *expressions[INDEX_MAX_KEYS];
} Included;

static Node *
strip_relabels(Node *node)
{
	while (node != NULL && IsA(node, RelabelType))
		node = (Node *) ((RelabelType *) node)->arg;
	return node;
}

/* Finds an index's included columns, for a query in which its table has the number relid. */
static Included
included_open(Relation index, Index relid)
{
	Included included = {included_columns_open(index, element_column(index)), relid};
	List *expressions = RelationGetIndexExpressions(index);
	int nexpressions = 0;

	ChangeVarNodes((Node *) expressions, 1, (int) relid, 0);
	for (int i = 0; i < RelationGetNumberOfAttributes(index); i++)
	{
		int column = i - included.columns->first;
		AttrNumber number = index->rd_index->indkey.values[i];
		Node *expression = number == 0 ? list_nth(expressions, nexpressions++) : NULL;

		if (column < 0)
			continue;
		included.numbers[column] = number;
		included.expressions[column] = strip_relabels(expression);
	}
	return included;
}

/* Returns the index of the included column that an expression is, or -1. */
static int
column_of(const Included *included, Node *expr)
{
	const Var *var = (const Var *) (expr = strip_relabels(expr));
	bool is_column =
		expr != NULL && IsA(expr, Var) && var->varno == included->relid && var->varlevelsup == 0;

	for (int i = 0; i < included->columns->n; i++)
		if (included->numbers[i] == 0 ? equal(included->expressions[i], expr)
									  : is_column && var->varattno == included->numbers[i])
			return i;
	return -1;
}

static bool
is_included(Node *expr, void *included)
{
	return column_of(included, expr) >= 0;
}

/* Returns the stored form of a type's values, or INCLUDED_NONE if they cannot be tested. */
static IncludedKind
kind_of(Oid type)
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
		case UUIDOID: /* the first 8 bytes */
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
 * Returns true if the integers that included_number() returns for two types can be compared with
 * each other.
 */
static bool
are_comparable(Oid column, Oid value)
{
	bool integers = (column == INT2OID || column == INT4OID || column == INT8OID) &&
					(value == INT2OID || value == INT4OID || value == INT8OID);
	bool floats =
		(column == FLOAT4OID || column == FLOAT8OID) && (value == FLOAT4OID || value == FLOAT8OID);

	return column == value || integers || floats ||
		   ((column == TIMESTAMPOID || column == TIMESTAMPTZOID) && value == DATEOID);
}

/*
 * Fills a test that compares a stored hash with the hash of the value. Returns false if equal
 * values may have different hashes. With a collation that treats different strings as equal, that
 * is so unless the hash was computed with the same collation.
 */
static bool
test_hash(const IncludedColumn *column, const Comparison *comparison, IncludedQual *test)
{
	Oid family = lookup_type_cache(column->type, TYPECACHE_HASH_OPFAMILY)->hash_opf;

	if (!OidIsValid(family) ||
		get_op_opfamily_strategy(comparison->opno, family) != HTEqualStrategyNumber ||
		get_opfamily_proc(family, test->value_type, test->value_type, HASHSTANDARD_PROC) !=
			column->hash.fn_oid ||
		(OidIsValid(comparison->collation) && comparison->collation != column->collation &&
		 !get_collation_isdeterministic(comparison->collation)))
		return false;
	test->hash = (FmgrInfo *) &column->hash;
	test->collation = column->collation;
	test->kind = INCLUDED_UINT4;
	test->strategy = BTEqualStrategyNumber;
	return true;
}

/*
 * Fills a test for a column whose values are stored themselves. Returns false if the operator
 * cannot be tested.
 */
static bool
test_value(const IncludedColumn *column, const Comparison *comparison, IncludedQual *test)
{
	Oid family = lookup_type_cache(column->type, TYPECACHE_BTREE_OPFAMILY)->btree_opf;
	bool only_equality = column->type == UUIDOID || type_is_enum(column->type);

	/* The operators of enums are declared for anyenum. */
	if (test->value_type == ANYENUMOID)
		test->value_type = column->type;
	test->kind = kind_of(column->type);
	test->value_kind = kind_of(test->value_type);
	if (!OidIsValid(family) || test->kind == INCLUDED_NONE ||
		!are_comparable(column->type, test->value_type))
		return false;
	test->strategy = get_op_opfamily_strategy(comparison->opno, family);
	if (test->strategy != InvalidStrategy)
		return !only_equality || test->strategy == BTEqualStrategyNumber;
	/* column <> value */
	test->negated = true;
	test->strategy = get_op_opfamily_strategy(get_negator(comparison->opno), family);
	return !only_equality && test->strategy == BTEqualStrategyNumber;
}

static bool
test_comparison(const Included *included, const Comparison *comparison, IncludedQual *test)
{
	const IncludedColumn *column = &included->columns->columns[test->column];
	Oid left;

	if (!expr_is_fixed(comparison->value))
		return false;
	op_input_types(comparison->opno, &left, &test->value_type);
	test->value = (Expr *) comparison->value;
	test->is_array = comparison->is_array;
	if (column->hashed ? !test_hash(column, comparison, test)
					   : !test_value(column, comparison, test))
		return false;
	return !comparison->is_array ||
		   (!comparison->needs_all && !test->negated && test->strategy == BTEqualStrategyNumber);
}

/* Fills *test for a condition. Returns false if the index cannot test it. */
static bool
find_test(Included *included, Node *condition, IncludedQual *test)
{
	Comparison comparison;
	bool is_null_test = IsA(condition, NullTest) && !((NullTest *) condition)->argisrow;

	memset(test, 0, sizeof(*test));
	if (!is_null_test && !comparison_find(condition, is_included, included, &comparison))
		return false;
	test->column = column_of(included, is_null_test ? (Node *) ((NullTest *) condition)->arg
													: comparison.column);
	if (test->column < 0)
		return false;
	Assert(test->column < included->columns->n);
	test->offset = included->columns->columns[test->column].offset;
	test->column_type = included->columns->columns[test->column].type;
	if (!is_null_test)
		return test_comparison(included, &comparison, test);
	test->null_passes = ((NullTest *) condition)->nulltesttype == IS_NULL;
	/* IS NOT NULL: every number passes. Read one byte, which every stored value has. */
	test->kind = INCLUDED_BYTE;
	test->first = PG_INT64_MIN;
	test->last = PG_INT64_MAX;
	return true;
}

bool
included_quals_condition(Relation index, Index relid, Node *condition)
{
	Included included = included_open(index, relid);
	IncludedQual test;

	return find_test(&included, condition, &test);
}

/* Returns the tests for a node's filter, or NULL if none of its conditions can be tested. */
static IncludedQuals *
find_tests(PlanState *node, Included *included)
{
	IncludedQuals *tests = palloc0(sizeof(IncludedQuals));
	ListCell *cell;

	Assert(node->plan->qual != NIL);
	tests->node = node;
	tests->tests = palloc(list_length(node->plan->qual) * sizeof(IncludedQual));
	foreach (cell, node->plan->qual)
	{
		IncludedQual *test = &tests->tests[tests->n];

		if (!find_test(included, lfirst(cell), test))
			continue;
		if (test->value != NULL)
			test->state = ExecInitExpr(test->value, node);
		tests->n++;
	}
	return tests->n > 0 ? tests : NULL;
}

IncludedQuals *
included_quals_find(PlanState *node, Relation index, const IndexState *state)
{
	IncludedQuals *tests = NULL;
	Included included;
	MemoryContext old;

	if (node == NULL || !IsA(node, IndexScanState) || node->plan->qual == NIL ||
		element_column(index) + 1 == RelationGetNumberOfAttributes(index))
		return NULL;
	old = MemoryContextSwitchTo(node->state->es_query_cxt);
	included = included_open(index, ((Scan *) node->plan)->scanrelid);
	/*
	 * A column may have been changed to a type with another hash function since the index was
	 * built.
	 */
	if (included_columns_are_current(included.columns, state))
		tests = find_tests(node, &included);
	MemoryContextSwitchTo(old);
	return tests;
}

static int
compare_numbers(const void *a, const void *b)
{
	int64 x = *(const int64 *) a;
	int64 y = *(const int64 *) b;

	return (x > y) - (x < y);
}

/* Converts a value that a column is compared with to an integer. */
static int64
value_number(const IncludedQual *test, Datum value)
{
	char bytes[sizeof(Datum)];

	if (test->hash != NULL)
		return DatumGetUInt32(FunctionCall1Coll(test->hash, test->collation, value));
	if (test->value_type == DATEOID && test->column_type != DATEOID)
	{
		int64 time = 0;

		/* A date outside the range of timestamps is converted to infinity, but sorts before it. */
		if (!DATE_TO_TIMESTAMP(DatumGetDateADT(value), test->column_type == TIMESTAMPTZOID, &time))
			time += time > 0 ? -1 : 1;
		return time;
	}
	if (!get_typbyval(test->value_type))
		return included_number(test->value_kind, DatumGetPointer(value));
	store_att_byval(bytes, value, get_typlen(test->value_type));
	return included_number(test->value_kind, bytes);
}

/* Makes a test pass the elements of an array: column = ANY (array). */
static void
set_numbers(IncludedQual *test, Datum value)
{
	/* Copy the array: the executor frees the value with the next row. */
	ArrayType *array = DatumGetArrayTypePCopy(value);
	int16 length;
	bool byval;
	char align;
	Datum *elements;
	bool *nulls;
	int n;

	Assert(test->strategy == BTEqualStrategyNumber && !test->negated);
	get_typlenbyvalalign(ARR_ELEMTYPE(array), &length, &byval, &align);
	deconstruct_array(array, ARR_ELEMTYPE(array), length, byval, align, &elements, &nulls, &n);
	test->numbers = palloc(Max(n, 1) * sizeof(int64));
	test->n = 0;
	for (int i = 0; i < n; i++)
		if (!nulls[i])
			test->numbers[test->n++] = value_number(test, elements[i]);
	qsort(test->numbers, test->n, sizeof(int64), compare_numbers);
	if (test->n > 0)
	{
		test->first = test->numbers[0];
		test->last = test->numbers[test->n - 1];
	}
}

/* Sets a test's range to the integers that pass `column operator number`. */
static void
set_range(IncludedQual *test, int64 number)
{
	Assert(test->strategy >= BTLessStrategyNumber && test->strategy <= BTGreaterStrategyNumber);
	Assert(!test->negated || test->strategy == BTEqualStrategyNumber);
	/* No integer is less than the smallest one: leave the range empty. */
	if ((test->strategy == BTLessStrategyNumber && number == PG_INT64_MIN) ||
		(test->strategy == BTGreaterStrategyNumber && number == PG_INT64_MAX))
		return;
	test->first = PG_INT64_MIN;
	test->last = PG_INT64_MAX;
	if (test->strategy <= BTEqualStrategyNumber)
		test->last = number - (test->strategy == BTLessStrategyNumber);
	if (test->strategy >= BTEqualStrategyNumber)
		test->first = number + (test->strategy == BTGreaterStrategyNumber);
}

void
included_quals_start(IncludedQuals *tests)
{
	for (int i = 0; i < tests->n; i++)
	{
		IncludedQual *test = &tests->tests[i];
		bool isnull;
		Datum value;

		if (test->state == NULL)
			continue;
		value = ExecEvalExprSwitchContext(test->state, tests->node->ps_ExprContext, &isnull);
		/* Start with a test that no row passes, which is right for a comparison with null. */
		test->numbers = NULL;
		test->first = test->negated ? PG_INT64_MIN : PG_INT64_MAX;
		test->last = test->negated ? PG_INT64_MAX : PG_INT64_MIN;
		if (!isnull && test->is_array)
			set_numbers(test, value);
		else if (!isnull)
			set_range(test, value_number(test, value));
	}
}

bool
included_list_has(const IncludedQual *test, int64 number)
{
	Assert(test->numbers != NULL);
	return bsearch(&number, test->numbers, test->n, sizeof(int64), compare_numbers) != NULL;
}
