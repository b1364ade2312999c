/*
 * types.c: columns with enum or domain types in subqueries for foreign servers.
 *
 * postgres_fdw sends an expression only if its types are built in, or belong to an extension that
 * the server is known to have. Enums and domains usually do not. But the server finds a column by
 * its name, whatever type the local query gives it. So in a subquery for a foreign table
 *
 *   - a domain is replaced by its base type, which has the same operators and order;
 *   - an enum in the result is declared as text, which is how it is transferred anyway;
 *   - an enum that is compared with constants by =, <> or IN, or tested for NULL, is declared as
 *     text. postgres_fdw then sends WHERE status = 'new', and the server finds the operator.
 *
 * After the results have been merged, the columns get their own types again. Other conditions on
 * enums, and sorting by them, are not sent to the server.
 */
#include "postgres.h"

#include "catalog/pg_collation.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_type.h"
#include "compat.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "planner/shard/split.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/plancache.h"
#include "utils/syscache.h"

/* Returns true if a type is an enum or an array of enums. */
static bool
is_enum(Oid type)
{
	Oid element = get_element_type(type);

	return get_typtype(OidIsValid(element) ? element : type) == TYPTYPE_ENUM;
}

/* Returns a cast that converts a value to text and reads that as another type. */
static Node *
through_text(Node *expr, Oid type, Oid collation)
{
	CoerceViaIO *cast = makeNode(CoerceViaIO);

	cast->arg = (Expr *) expr;
	cast->resulttype = type;
	cast->resultcollid = collation;
	cast->coerceformat = COERCE_EXPLICIT_CAST;
	cast->location = -1;
	return (Node *) cast;
}

Node *
shard_based(Node *expr)
{
	Oid type = exprType(expr);
	int32 typmod = exprTypmod(expr);
	Oid base = getBaseTypeAndTypmod(type, &typmod);

	return base == type ? expr
						: (Node *) makeRelabelType((Expr *) expr, base, typmod, exprCollation(expr),
												   COERCE_IMPLICIT_CAST);
}

Node *
shard_packed(Node *column)
{
	column = shard_based(column);
	return is_enum(exprType(column)) ? through_text(column, TEXTOID, DEFAULT_COLLATION_OID)
									 : column;
}

Node *
shard_unpacked(Node *packed, const Var *column)
{
	Oid base = getBaseType(column->vartype);
	CoerceToDomain *cast;

	Assert(exprType(packed) == base || exprType(packed) == TEXTOID);
	if (exprType(packed) != base)
		packed = through_text(packed, base, InvalidOid);
	if (base == column->vartype)
		return packed;
	cast = makeNode(CoerceToDomain);
	cast->arg = (Expr *) packed;
	cast->resulttype = column->vartype;
	cast->resulttypmod = column->vartypmod;
	cast->resultcollid = column->varcollid;
	cast->coercionformat = COERCE_IMPLICIT_CAST;
	cast->location = -1;
	return (Node *) cast;
}

/*
 * Returns the column under the casts that shard_packed() adds. Returns NULL if the expression is
 * not a column of this query level, with or without such casts.
 */
static const Var *
packed_column(const Node *expr)
{
	if (IsA(expr, CoerceViaIO))
		expr = (const Node *) ((const CoerceViaIO *) expr)->arg;
	if (IsA(expr, RelabelType))
		expr = (const Node *) ((const RelabelType *) expr)->arg;
	return IsA(expr, Var) && ((const Var *) expr)->varlevelsup == 0 ? (const Var *) expr : NULL;
}

/*
 * Returns the column if an expression is a column of an enum type, else NULL. Domains over enums
 * are excluded: PostgreSQL finds no operator to compare them with a constant.
 */
static const Var *
enum_column(const Node *expr)
{
	const Var *column = (const Var *) expr;

	return IsA(expr, Var) && column->varlevelsup == 0 &&
				   get_typtype(column->vartype) == TYPTYPE_ENUM
			   ? column
			   : NULL;
}

/*
 * Returns a Var that declares an enum column as text, without a cast. postgres_fdw then pushes it
 * down. It sends only the column's name, so the remote server still uses the real type.
 */
static Expr *
text_column(const Var *column)
{
	return (Expr *) makeVar(column->varno, column->varattno, TEXTOID, -1, DEFAULT_COLLATION_OID, 0);
}

static void
discard_plans(Datum arg, int cache, uint32 hash)
{
	ResetPlanCache();
}

/*
 * Returns the label of an enum value as a text Datum, to be stored in a plan. PostgreSQL does not
 * invalidate plans if a label is renamed, so the stored text could become stale. The first call
 * therefore registers a callback that resets the session's plan cache whenever an enum changes.
 */
static Datum
label_of(Datum value)
{
	static bool is_registered = false;

	if (!is_registered)
		CacheRegisterSyscacheCallback(ENUMOID, discard_plans, (Datum) 0);
	is_registered = true;
	return CStringGetTextDatum(DatumGetCString(DirectFunctionCall1(enum_out, value)));
}

/* Returns the condition enum_column = value, or <>, as a comparison of text. */
static Node *
compare_label(const Var *column, Oid function, Datum value, bool isnull)
{
	Oid opno = function == F_ENUM_EQ ? TextEqualOperator : get_negator(TextEqualOperator);
	Datum label = isnull ? (Datum) 0 : label_of(value);

	Assert(function == F_ENUM_EQ || function == F_ENUM_NE);
	return (Node *) make_opclause(
		opno, BOOLOID, false, text_column(column),
		(Expr *) makeConst(TEXTOID, -1, DEFAULT_COLLATION_OID, -1, label, isnull, false),
		InvalidOid, DEFAULT_COLLATION_OID);
}

/* Returns the condition enum_column IN (labels), or NOT IN, as comparisons of text. */
static Node *
compare_labels(const Var *column, const ScalarArrayOpExpr *in, Datum labels)
{
	Datum *values;
	bool *nulls;
	int count;
	List *comparisons = NIL;

	deconstruct_array(DatumGetArrayTypeP(labels), column->vartype, sizeof(Oid), true, TYPALIGN_INT,
					  &values, &nulls, &count);
	for (int i = 0; i < count; i++)
		comparisons =
			lappend(comparisons, compare_label(column, in->opfuncid, values[i], nulls[i]));
	if (count == 0)
		return makeBoolConst(!in->useOr, false);
	return (Node *) (in->useOr ? make_orclause(comparisons) : make_andclause(comparisons));
}

/*
 * Converts a comparison of an enum column with constants (=, <>, IN, NOT IN) to a comparison of
 * text. Returns NULL for other expressions.
 */
static Node *
by_label(Node *node)
{
	bool is_list = IsA(node, ScalarArrayOpExpr);
	List *args = is_list ? ((ScalarArrayOpExpr *) node)->args : ((OpExpr *) node)->args;
	Oid function = is_list ? ((ScalarArrayOpExpr *) node)->opfuncid : ((OpExpr *) node)->opfuncid;
	const Var *column;
	const Const *value;

	if (function != F_ENUM_EQ && function != F_ENUM_NE)
		return NULL;
	column = enum_column(linitial(args));
	value = (const Const *) lsecond(args);
	if (column == NULL && !is_list)
	{
		column = enum_column(lsecond(args));
		value = (const Const *) linitial(args);
	}
	if (column == NULL || !IsA(value, Const) || (is_list && value->constisnull))
		return NULL;
	return is_list ? compare_labels(column, (ScalarArrayOpExpr *) node, value->constvalue)
				   : compare_label(column, function, value->constvalue, value->constisnull);
}

/*
 * Returns a copy of `column IS [NOT] NULL` with the enum column declared as text. Returns NULL if
 * the argument is not an enum column.
 */
static Node *
enum_null_test(NullTest *test)
{
	const Var *column = (const Var *) test->arg;

	if (!IsA(column, Var) || column->varlevelsup > 0 || !is_enum(getBaseType(column->vartype)))
		return NULL;
	test = copyObject(test);
	test->arg = text_column(column);
	return (Node *) test;
}

static Node *
retype(Node *node, void *arg)
{
	Node *other = NULL;

	if (node == NULL)
		return NULL;
	if (IsA(node, Var) && ((Var *) node)->varlevelsup == 0)
	{
		Var *column = copyObject((Var *) node);

		column->vartype = getBaseTypeAndTypmod(column->vartype, &column->vartypmod);
		return (Node *) column;
	}
	if (IsA(node, OpExpr) || IsA(node, ScalarArrayOpExpr))
		other = by_label(node);
	else if (IsA(node, NullTest))
		other = enum_null_test((NullTest *) node);
	return other != NULL ? other : expression_tree_mutator(node, retype, arg);
}

void
shard_retype_columns(PlannerInfo *root)
{
	FromExpr *from = root->parse->jointree;
	Expr *condition = make_ands_explicit((List *) retype(from->quals, NULL));
	ListCell *cell;

	/* retype() expands IN lists to ANDs and ORs. Flatten them, as the planner expects. */
	from->quals =
		(Node *) make_ands_implicit((Expr *) eval_const_expressions(root, (Node *) condition));
	foreach (cell, root->processed_tlist)
	{
		TargetEntry *entry = lfirst_node(TargetEntry, cell);
		Node *expr = (Node *) entry->expr;
		const Var *column = packed_column(expr);

		/*
		 * Replace enum_column::text by the bare column declared as text: postgres_fdw transfers
		 * values as text anyway. That would be wrong for a sort key, because the remote server
		 * would then sort in the enum's order instead of by the text.
		 */
		if (IsA(expr, CoerceViaIO) && column != NULL && entry->ressortgroupref == 0)
			entry->expr = text_column(column);
		else
			entry->expr = (Expr *) eval_const_expressions(root, retype(expr, NULL));
	}
}
