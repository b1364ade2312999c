/*
 * chain.c: splits expressions into a distance and the steps applied to it; see chain.h.
 */
#include "postgres.h"

#include <math.h>

#include "access/stratnum.h"
#include "catalog/pg_type.h"
#include "compat.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "query/chain.h"
#include "query/expression.h"
#include "query/interval.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

bool
distance_call(Node *expr, DistanceCall *call)
{
	List *args;
	Oid function;

	if (expr == NULL)
		return false;
	function = expr_function(expr, &args);
	if (!OidIsValid(function) || list_length(args) != 2 ||
		!catalog_call(function, linitial(args), &call->function) ||
		call->function.role == FUNCTION_SUPPORT)
		return false;
	call->left = linitial(args);
	call->right = lsecond(args);
	call->collation = exprInputCollation(expr);
	return true;
}

bool
same_distance(const DistanceCall *a, const DistanceCall *b)
{
	return a->function.element == b->function.element && a->function.type == b->function.type &&
		   ((equal(a->left, b->left) && equal(a->right, b->right)) ||
			(distance_commutes(a) && equal(a->left, b->right) && equal(a->right, b->left)));
}

/*
 * Returns the number of decimal places in a typmod of numeric, as an int4 constant. Returns NULL if
 * the typmod is null or not a constant.
 */
static Node *
digits_of_typmod(Node *typmod)
{
	const Const *constant = (const Const *) typmod;
	int32 digits;

	if (!IsA(typmod, Const) || constant->constisnull)
		return NULL;
	digits = ((DatumGetInt32(constant->constvalue) - VARHDRSZ) & 0x7ff);
	/* The scale is the typmod's lowest 11 bits, and may be negative: extend its sign. */
	digits = (digits ^ 1024) - 1024;
	return (Node *) makeConst(INT4OID, -1, InvalidOid, sizeof(int32), Int32GetDatum(digits), false,
							  true);
}

/*
 * Fills *step if a function call is a monotonic operation on an input x, such as sqrt(x) or 1 - x,
 * whose other argument, if any, is the same for all rows. Returns the expression x, or NULL for any
 * other call.
 */
static Node *
find_function_step(Oid function, List *args, Step *step)
{
	StepFunction found;

	if (!step_function(function, &found) || !found.keeps_order)
		return NULL;
	Assert(list_length(args) == 1 || list_length(args) == 2);
	step->kind = found.kind;
	step->truncates = found.truncates;
	if (list_length(args) == 1)
		return linitial(args);
	if (expr_is_fixed(lsecond(args)))
	{
		step->operand =
			function == F_NUMERIC_NUMERIC_INT4 ? digits_of_typmod(lsecond(args)) : lsecond(args);
		return step->operand != NULL ? linitial(args) : NULL;
	}
	if (found.kind == STEP_POWER || found.kind == STEP_ROUND)
		return NULL;
	step->swapped = true;
	step->operand = linitial(args);
	return expr_is_fixed(step->operand) ? lsecond(args) : NULL;
}

/*
 * Fills *step from greatest() or least() of two arguments in any order: an input x that depends on
 * the row, and an operand c that does not. Returns x, or NULL for any other argument list.
 */
static Node *
find_minmax_step(MinMaxExpr *expr, Step *step)
{
	Node *first = linitial(expr->args);
	Node *second = llast(expr->args);

	if (list_length(expr->args) != 2 || expr_is_fixed(first) == expr_is_fixed(second))
		return NULL;
	step->kind = expr->op == IS_GREATEST ? STEP_GREATEST : STEP_LEAST;
	step->operand = expr_is_fixed(first) ? first : second;
	return expr_is_fixed(first) ? second : first;
}

/*
 * Fills *step from coalesce(x, c), where c is the same for all rows. Returns x, or NULL for any
 * other argument list.
 */
static Node *
find_coalesce_step(CoalesceExpr *expr, Step *step)
{
	/* The planner simplifies coalesce(x, NULL) to coalesce(x), which returns x like a cast. */
	if (list_length(expr->args) == 1)
		step->kind = STEP_CAST;
	else if (list_length(expr->args) == 2 && expr_is_fixed(lsecond(expr->args)))
		step->kind = STEP_COALESCE;
	else
		return NULL;
	step->operand = step->kind == STEP_CAST ? NULL : lsecond(expr->args);
	return linitial(expr->args);
}

/*
 * Fills *step from the outermost operation of an expression, such as the subtraction in 1 - x.
 * Returns the operation's input x, or NULL if the operation is not among those that can keep a
 * distance's order (listed in chain.h).
 */
static Node *
find_step(Node *expr, Step *step)
{
	List *args = NIL;
	Oid type = exprType(expr);
	Oid function;

	if (type != FLOAT8OID && type != FLOAT4OID && type != NUMERICOID)
		return NULL;
	*step = (Step){.type = type};
	if (IsA(expr, MinMaxExpr))
		return find_minmax_step((MinMaxExpr *) expr, step);
	if (IsA(expr, CoalesceExpr))
		return find_coalesce_step((CoalesceExpr *) expr, step);
	function = expr_function(expr, &args);
	return OidIsValid(function) ? find_function_step(function, args, step) : NULL;
}

bool
chain_find(Node *expr, Chain *chain)
{
	chain->nsteps = 0;
	while (expr != NULL && !distance_call(expr, &chain->call))
	{
		/*
		 * Keep room in steps[] for one more arithmetic operation. A similarity is represented as a
		 * negated distance, and that negation is appended after this loop.
		 */
		if (chain->nsteps == CHAIN_MAX_STEPS - 1)
			return false;
		expr = find_step(expr, &chain->steps[chain->nsteps]);
		chain->steps[chain->nsteps++].source = expr;
	}
	if (expr != NULL && chain->call.function.role == FUNCTION_SIMILARITY)
		chain->steps[chain->nsteps++] =
			(Step){.kind = STEP_NEGATE, .source = expr, .type = FLOAT8OID};
	Assert(chain->nsteps <= CHAIN_MAX_STEPS);
	return expr != NULL;
}

static bool
find_distance(Node *expr, void *in_queries)
{
	DistanceCall call;

	if (expr == NULL)
		return false;
	if (IsA(expr, Query))
		return in_queries != NULL &&
			   query_tree_walker((Query *) expr, find_distance, in_queries, 0);
	return distance_call(expr, &call) || expression_tree_walker(expr, find_distance, in_queries);
}

bool
expr_has_distance(Node *expr)
{
	return find_distance(expr, NULL);
}

bool
chain_in_query(Query *query)
{
	return find_distance((Node *) query, query);
}

double
chain_operand(Oid type, Datum value)
{
	ValueRange range = interval_of_value(type, value, false);

	return range.least == range.greatest ? range.least : NAN;
}

void
chain_constants(const Chain *chain, double *operands)
{
	Assert(chain->nsteps >= 0 && chain->nsteps <= CHAIN_MAX_STEPS);
	for (int i = 0; i < chain->nsteps; i++)
	{
		const Const *constant = expr_literal_number(chain->steps[i].operand);

		operands[i] = NAN;
		if (constant != NULL)
			operands[i] = chain_operand(constant->consttype, constant->constvalue);
	}
}

static bool
is_number(Oid type)
{
	return type == FLOAT8OID || type == FLOAT4OID || type == NUMERICOID;
}

bool
bound_find(Node *condition, Bound *bound)
{
	OpExpr *op = (OpExpr *) condition;
	Node *side;
	int strategy;

	Assert(condition != NULL);
	if (!IsA(condition, OpExpr) || list_length(op->args) != 2)
		return false;
	side = linitial(op->args);
	bound->value = lsecond(op->args);
	if (!is_number(exprType(side)) || !is_number(exprType(bound->value)))
		return false;
	/* The operator family of float4 and float8 is the same, so mixed comparisons are found, too. */
	strategy = get_op_opfamily_strategy(op->opno, expr_default_order(side));
	if (strategy == InvalidStrategy || strategy == BTEqualStrategyNumber)
		return false;
	bound->is_less = strategy < BTEqualStrategyNumber;
	bound->is_open = strategy == BTLessStrategyNumber || strategy == BTGreaterStrategyNumber;
	/* a numeric may differ from the float8 that it is converted to */
	bound->is_strict = bound->is_open && exprType(side) != NUMERICOID;
	if (chain_find(side, &bound->chain))
		return true;
	bound->is_less = !bound->is_less;
	bound->value = side;
	return chain_find(lsecond(op->args), &bound->chain);
}
