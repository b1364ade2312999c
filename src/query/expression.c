/*
 * expression.c: properties of expressions; see expression.h.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/stratnum.h"
#include "access/transam.h"
#include "catalog/namespace.h"
#include "catalog/pg_language.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "compat.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "query/expression.h"
#include "query/marks.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"
#include "utils/typcache.h"

/* Returns true if a call has an argument for the parameter at `position`, counted from 0. */
static bool
has_argument(const FuncExpr *call, int position)
{
	ListCell *cell;

	foreach (cell, call->args)
		if (position == (IsA(lfirst(cell), NamedArgExpr)
							 ? lfirst_node(NamedArgExpr, cell)->argnumber
							 : foreach_current_index(cell)))
			return true;
	return false;
}

/*
 * Returns the default arguments that the planner will add to `expr`, if that is a call. Leaves out
 * those in *seen, and appends the others to it, because a default may call its own function.
 */
static Node *
default_arguments(const Node *expr, List **seen)
{
	const FuncExpr *call = (const FuncExpr *) expr;
	int nargs = IsA(expr, FuncExpr) ? get_func_nargs(call->funcid) : 0;
	List *added = NIL;
	List *defaults;
	HeapTuple tuple;
	Datum stored;
	bool isnull;
	ListCell *cell;

	if (nargs == 0 || list_length(call->args) >= nargs)
		return NULL;
	tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(call->funcid));
	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for function %u", call->funcid);
	stored = SysCacheGetAttr(PROCOID, tuple, Anum_pg_proc_proargdefaults, &isnull);
	defaults = isnull ? NIL : stringToNode(TextDatumGetCString(stored));
	ReleaseSysCache(tuple);
	/* the defaults belong to the last parameters */
	foreach (cell, defaults)
		if (!has_argument(call, nargs - list_length(defaults) + foreach_current_index(cell)) &&
			!list_member(*seen, lfirst(cell)))
			added = lappend(added, lfirst(cell));
	*seen = list_concat(*seen, added);
	return (Node *) added;
}

static bool
find_volatile_default(Node *expr, void *seen)
{
	Node *defaults;

	if (expr == NULL)
		return false;
	if (IsA(expr, Query))
		return query_tree_walker((Query *) expr, find_volatile_default, seen, 0);
	defaults = default_arguments(expr, seen);
	return contain_volatile_functions(defaults) || find_volatile_default(defaults, seen) ||
		   expression_tree_walker(expr, find_volatile_default, seen);
}

bool
expr_is_volatile(Node *expr)
{
	List *seen = NIL;

	return contain_volatile_functions(expr) || find_volatile_default(expr, &seen);
}

bool
expr_is_fixed(Node *expr)
{
	return !contain_var_clause(expr) && !expr_is_volatile(expr) && !contain_subplans(expr);
}

static bool
is_any_var(Node *expr, void *arg)
{
	if (expr == NULL)
		return false;
	return IsA(expr, Var) || expression_tree_walker(expr, is_any_var, arg);
}

bool
expr_is_constant(Node *expr)
{
	return expr_is_fixed(expr) && !is_any_var(expr, NULL);
}

static bool
find_param(Node *expr, void *kind)
{
	if (expr != NULL && IsA(expr, Param))
		return ((Param *) expr)->paramkind == *(ParamKind *) kind;
	return expression_tree_walker(expr, find_param, kind);
}

bool
expr_has_param(Node *expr, ParamKind kind)
{
	return find_param(expr, &kind);
}

/*
 * Returns true if a call of a function may run user code: anything but immutable functions of
 * PostgreSQL and of C libraries. Mutable built-in functions count as user code, because some run
 * queries, casts or domain constraints (query_to_xml(), to_json(), array_in()), and others have SQL
 * bodies that are parsed under the caller's search_path.
 */
static bool
is_user_function(Oid function, void *unused)
{
	HeapTuple tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	Form_pg_proc form;
	bool result;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for function %u", function);
	form = (Form_pg_proc) GETSTRUCT(tuple);
	result = form->provolatile != PROVOLATILE_IMMUTABLE ||
			 (function >= FirstUnpinnedObjectId && form->prolang != ClanguageId &&
			  form->prolang != INTERNALlanguageId);
	ReleaseSysCache(tuple);
	return result;
}

/*
 * Returns true if an operator may run code that a non-superuser wrote. Its negators count too: the
 * planner turns NOT (a = b) into a call of the negator, which the operator's owner can add at any
 * time.
 */
static bool
is_user_operator(Oid opno)
{
	List *seen = NIL;
	bool result = false;

	while (!result && OidIsValid(opno) && !list_member_oid(seen, opno))
	{
		HeapTuple tuple = SearchSysCache1(OPEROID, ObjectIdGetDatum(opno));
		Form_pg_operator form;

		if (!HeapTupleIsValid(tuple))
			elog(ERROR, "cache lookup failed for operator %u", opno);
		form = (Form_pg_operator) GETSTRUCT(tuple);
		result = !superuser_arg(form->oprowner) || !OidIsValid(form->oprcode) ||
				 is_user_function(form->oprcode, NULL);
		seen = lappend_oid(seen, opno);
		opno = form->oprnegate;
		ReleaseSysCache(tuple);
	}
	list_free(seen);
	return result;
}

/*
 * Returns true if an expression node may indirectly run code that a non-superuser wrote, such as a
 * domain constraint or a negator. The caller checks the node's own functions and arguments.
 */
static bool
is_user_node(Node *expr)
{
	switch (nodeTag(expr))
	{
		/*
		 * A function that returns a row may run the constraints of domain-typed fields, as hstore's
		 * populate_record() does.
		 */
		case T_FuncExpr:
			return type_is_rowtype(exprType(expr));
		case T_OpExpr:
			return type_is_rowtype(exprType(expr)) || is_user_operator(((OpExpr *) expr)->opno);
		case T_ScalarArrayOpExpr:
			return is_user_operator(((ScalarArrayOpExpr *) expr)->opno);
		case T_ArrayCoerceExpr:
		case T_ArrayExpr:
		case T_BooleanTest:
		case T_BoolExpr:
		case T_CaseExpr:
		case T_CaseTestExpr:
		case T_CoalesceExpr:
		case T_CoerceViaIO:
		case T_CollateExpr:
		case T_Const:
		case T_DistinctExpr:
		case T_FieldSelect:
		case T_List:
		case T_MinMaxExpr:
		case T_NamedArgExpr:
		case T_NullIfExpr:
		case T_NullTest:
		case T_Param:
		case T_RangeTblFunction:
		case T_RelabelType:
		case T_RowCompareExpr:
		case T_RowExpr:
		case T_SubscriptingRef:
		case T_Var:
			return false;
		/*
		 * Distrust all other nodes. An example is a cast to a domain, whose owner can add
		 * constraints at any time.
		 */
		default:
			return true;
	}
}

static bool
find_user_code(Node *expr, void *seen)
{
	/* a call that is stored in the catalog omits the default arguments */
	return expr != NULL &&
		   (is_user_node(expr) || check_functions_in_node(expr, is_user_function, NULL) ||
			find_user_code(default_arguments(expr, seen), seen) ||
			expression_tree_walker(expr, find_user_code, seen));
}

bool
expr_is_built_in(Node *stored)
{
	List *seen = NIL;

	return !find_user_code(stored, &seen);
}

static bool
is_leaky_function(Oid function, void *unused)
{
	return !get_func_leakproof(function) && function != F_ARRAY_LENGTH && function != F_CARDINALITY;
}

static bool
find_failure(Node *expr, void *results)
{
	if (expr == NULL)
		return false;
	switch (nodeTag(expr))
	{
		case T_Param:
			return ((Param *) expr)->paramkind == PARAM_EXEC &&
				   bms_is_member(((Param *) expr)->paramid, results);
		case T_BooleanTest:
		case T_BoolExpr:
		case T_CoalesceExpr:
		case T_Const:
		case T_DistinctExpr:
		case T_FuncExpr:
		case T_List:
		case T_NullIfExpr:
		case T_NullTest:
		case T_OpExpr:
		case T_RelabelType:
		case T_ScalarArrayOpExpr:
		case T_SQLValueFunction:
		case T_Var:
			return check_functions_in_node(expr, is_leaky_function, NULL) ||
				   expression_tree_walker(expr, find_failure, results);
		default:
			return true;
	}
}

bool
expr_may_fail(Node *expr, const Bitmapset *results)
{
	return find_failure(expr, (void *) results);
}

/*
 * Returns true if a window function does not have to read far ahead: it needs no rows after the
 * current row's peers, or only the next row, as lead(x) does. The window's frame is not considered.
 */
static bool
function_looks_back(const WindowFunc *function)
{
	switch (function->winfnoid)
	{
		case F_NTILE:
		case F_PERCENT_RANK_:
		case F_CUME_DIST_:
		case F_LEAD_ANYELEMENT_INT4:
		case F_LEAD_ANYCOMPATIBLE_INT4_ANYCOMPATIBLE:
			return false;
		/* Assume that the window functions of extensions read ahead, except for aggregates. */
		default:
			return function->winagg || function->winfnoid < FirstNormalObjectId;
	}
}

static bool
find_forward_function(Node *expr, void *arg)
{
	if (expr == NULL)
		return false;
	if (IsA(expr, WindowFunc) && !function_looks_back((WindowFunc *) expr))
		return true;
	return expression_tree_walker(expr, find_forward_function, arg);
}

bool
expr_has_forward_window_function(Node *expr)
{
	return find_forward_function(expr, NULL);
}

const Const *
expr_literal_number(const Node *expr)
{
	const FuncExpr *cast = (const FuncExpr *) expr;

	if (expr != NULL && IsA(expr, FuncExpr) &&
		(cast->funcid == F_INT8_INT4 || cast->funcid == F_FLOAT8_INT4 ||
		 cast->funcid == F_NUMERIC_INT4 || cast->funcid == F_FLOAT8_NUMERIC))
		expr = linitial(cast->args);
	return expr != NULL && IsA(expr, Const) && !((const Const *) expr)->constisnull
			   ? (const Const *) expr
			   : NULL;
}

Oid
expr_default_order(Node *expr)
{
	return lookup_type_cache(exprType(expr), TYPECACHE_BTREE_OPFAMILY)->btree_opf;
}

bool
expr_sorts_descending(Node *expr, Oid sortop)
{
	return get_op_opfamily_strategy(sortop, expr_default_order(expr)) == BTGreaterStrategyNumber;
}

Oid
expr_function(Node *expr, List **args)
{
	if (IsA(expr, OpExpr))
	{
		OpExpr *op = (OpExpr *) expr;

		*args = op->args;
		/* opfuncid is not set in expressions that were read from the catalog */
		return OidIsValid(op->opfuncid) ? op->opfuncid : get_opcode(op->opno);
	}
	if (IsA(expr, FuncExpr))
	{
		*args = ((FuncExpr *) expr)->args;
		return ((FuncExpr *) expr)->funcid;
	}
	return InvalidOid;
}

Node *
expr_without_relabeling(const void *expr)
{
	while (expr != NULL && IsA(expr, RelabelType))
		expr = ((const RelabelType *) expr)->arg;
	return (Node *) expr;
}

Node *
expr_int8(int64 value)
{
	return (Node *) makeConst(INT8OID, -1, InvalidOid, sizeof(int64), Int64GetDatum(value), false,
							  FLOAT8PASSBYVAL);
}

Node *
expr_boolean_test(Node *condition, BoolTestType type)
{
	BooleanTest *test = makeNode(BooleanTest);

	test->arg = (Expr *) condition;
	test->booltesttype = type;
	test->location = -1;
	return (Node *) test;
}

Node *
expr_minmax(MinMaxOp op, Node *value, int64 limit)
{
	MinMaxExpr *expr = makeNode(MinMaxExpr);

	Assert(exprType(value) == INT8OID);
	expr->minmaxtype = INT8OID;
	expr->op = op;
	expr->args = list_make2(copyObject(value), expr_int8(limit));
	expr->location = -1;
	return (Node *) expr;
}

Node *
expr_plus(Node *a, Node *b)
{
	Oid type = exprType(b);
	Oid opno = OpernameGetOprid(list_make2(makeString("pg_catalog"), makeString("+")),
								a == NULL ? InvalidOid : type, type);
	OpExpr *sum =
		(OpExpr *) make_opclause(opno, type, false, (Expr *) b, NULL, InvalidOid, InvalidOid);

	if (a != NULL)
		sum->args = list_make2(a, b);
	set_opfuncid(sum);
	return (Node *) sum;
}

Node *
expr_minus(Node *a, Node *b)
{
	return (Node *) makeFuncExpr(F_INT8MI, INT8OID, list_make2(a, b), InvalidOid, InvalidOid,
								 COERCE_EXPLICIT_CALL);
}


Node *
expr_with_unreached(Node *condition, List *unreached)
{
	CoalesceExpr *all = makeNode(CoalesceExpr);
	/* without a call, PostgreSQL 19 sees that the test is never null, and drops what follows */
	List *args = list_make2(expr_boolean_test(condition, IS_TRUE), makeBoolConst(false, false));

	all->coalescetype = BOOLOID;
	all->args =
		lcons(makeFuncExpr(F_BOOLGT, BOOLOID, args, InvalidOid, InvalidOid, COERCE_EXPLICIT_CALL),
			  unreached);
	all->location = MARK_UNREACHED;
	return (Node *) all;
}

Node *
expr_reached_part(const Node *expr)
{
	const CoalesceExpr *all = (const CoalesceExpr *) expr;

	if (expr == NULL || !IsA(all, CoalesceExpr) || all->location != MARK_UNREACHED)
		return NULL;
	return (Node *) linitial_node(BooleanTest, linitial_node(FuncExpr, all->args)->args)->arg;
}
