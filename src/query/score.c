/*
 * score.c: computes the best value that a score can have for rows beyond a distance; see score.h.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "compat.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "quantize/metric.h"
#include "query/expression.h"
#include "query/left_out.h"
#include "query/score.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

/*
 * Value that the planner assumes for an operand that is known only at run time, such as $2 in $2 *
 * distance + rating. Most such operands are weights between 0 and 1.
 */
#define ASSUMED_OPERAND 0.5
/*
 * A distance that stands for "very far" if the metric has no maximum. score_is_bounded() tests
 * whether the best possible ORDER BY value is worse there than at the smallest distance.
 */
#define FAR_DISTANCE 1e9

/* Kinds of subexpressions of an ORDER BY expression such as $2 * distance + rating. */
typedef enum TermKind
{
	TERM_RANGE,    /* a constant, column or unsupported expression; bounded at plan time */
	TERM_OPERAND,  /* the same for all rows, but known only at run time, like $2 */
	TERM_DISTANCE, /* the distance in whose order the rows are read */
	TERM_STEP,     /* an operation such as + or least() on one or two subexpressions */
	TERM_EITHER,   /* the value of either argument: combines two branches of a CASE */
} TermKind;

/* A subexpression of an ORDER BY expression, with the range of values that it can have. */
typedef struct Term
{
	TermKind kind;
	StepKind step;
	/*
	 * a and b are the positions of the term's arguments in Score.terms, always before the term
	 * itself. For TERM_OPERAND, a is the position in the list of run-time values that
	 * score_compile() returns.
	 */
	int a;
	int b;
	Oid type;
	double error; /* maximum relative rounding error */
	ValueRange values;
} Term;

struct Score
{
	int32 vl_len_;
	bool descending;
	bool nulls_first;
	ValueRange distances; /* possible distances; null and NaN come from null and zero vectors */
	int nterms;
	Term terms[FLEXIBLE_ARRAY_MEMBER]; /* subexpressions; the last is the whole sort key */
};

typedef struct Compiler
{
	Score *score;
	const DistanceCall *call;
	ColumnRange column_range;
	void *arg;
	List *operands;
} Compiler;

static int compile(Compiler *compiler, Node *expr, bool is_optional);

/*
 * Appends a term to the score being compiled, and widens its range of values by the rounding errors
 * of its type. Returns its position in Score.terms.
 */
static int
add_term(Compiler *compiler, Term term)
{
	int n = compiler->score->nterms;
	Size size = offsetof(Score, terms) + (n + 1) * sizeof(Term);
	Score *score = compiler->score = repalloc(compiler->score, size);
	bool is_float4 = term.type == FLOAT4OID ||
					 (term.kind == TERM_STEP && score->terms[term.a].type == FLOAT4OID);

	SET_VARSIZE(score, size);
	term.error = is_float4 ? FLOAT4_ROUNDING : STEP_ROUNDING;
	term.values = interval_widen(term.values, term.error);
	score->terms[score->nterms++] = term;
	return n;
}

static int
add_range(Compiler *compiler, Oid type, ValueRange values)
{
	return add_term(compiler, (Term){TERM_RANGE, .type = type, .values = values});
}

/*
 * Returns the range of all results of a distance function. It includes null (for a null vector)
 * and, for cosine, NaN (for a zero vector).
 */
static ValueRange
all_distances(const DistanceCall *call)
{
	const MetricProperties *metric = code_metric(call->function.element->metric);

	return (ValueRange){metric->least, metric->greatest, metric->is_angular, true};
}

static int
compile_distance(Compiler *compiler, const DistanceCall *call)
{
	int n = same_distance(call, compiler->call)
				? add_term(compiler, (Term){TERM_DISTANCE, .type = FLOAT8OID})
				: add_range(compiler, FLOAT8OID, all_distances(call));

	if (call->function.role == FUNCTION_SIMILARITY)
		return add_term(compiler, (Term){TERM_STEP, STEP_NEGATE, n, n, FLOAT8OID});
	return n;
}

/*
 * Compiles `args` and applies the operation `term` to them from left to right: least(a, b, c)
 * becomes least(least(a, b), c). Returns the position of the result in Score.terms. `is_optional`
 * means that the query may skip the operation, as in a branch of a CASE.
 */
static int
compile_list(Compiler *compiler, List *args, Term term, bool is_optional)
{
	ListCell *cell;

	term.a = term.b = compile(compiler, linitial(args), is_optional);
	if (list_length(args) == 1)
		return add_term(compiler, term);
	for_each_from(cell, args, 1)
	{
		term.b = compile(compiler, lfirst(cell), is_optional || term.step == STEP_COALESCE);
		term.a = add_term(compiler, term);
	}
	return term.a;
}

static int
compile_function(Compiler *compiler, Node *expr, Oid type, bool is_optional)
{
	List *args = NIL;
	Oid function = expr_function(expr, &args);
	ValueRange unknown = interval_of_type(type);
	StepFunction step;

	if (step_function(function, &step) && step.kind != STEP_ROUND)
		return compile_list(compiler, args, (Term){TERM_STEP, step.kind, .type = type},
							is_optional);
	if (function == F_EXTRACT_TEXT_INTERVAL || function == F_DATE_PART_TEXT_INTERVAL)
		unknown.has_nan = false;
	return add_range(compiler, type, unknown);
}

/*
 * Compiles a part of an ORDER BY expression for interval arithmetic: appends a Term to
 * compiler->score for each subexpression of `expr`, and returns the position of the Term for `expr`
 * itself. `is_optional` means that the query may skip the expression, as in a branch of a CASE. Its
 * row-independent parts are then not evaluated in advance, except for plain parameters, because
 * they could raise an error that the query would not.
 */
static int
compile(Compiler *compiler, Node *expr, bool is_optional)
{
	Oid type = getBaseType(exprType(expr));
	Term term = {TERM_STEP, .type = type};
	DistanceCall call;
	List *results = NIL;
	ListCell *cell;

	check_stack_depth();
	if (IsA(expr, Const))
		return add_range(
			compiler, type,
			interval_of_value(type, ((Const *) expr)->constvalue, ((Const *) expr)->constisnull));
	if (is_optional ? IsA(expr, Param) && ((Param *) expr)->paramkind == PARAM_EXTERN
					: expr_is_fixed(expr))
	{
		compiler->operands = lappend(compiler->operands, expr);
		return add_term(compiler,
						(Term){TERM_OPERAND, .a = list_length(compiler->operands) - 1, .type = type,
							   .values = {ASSUMED_OPERAND, ASSUMED_OPERAND}});
	}
	if (distance_call(expr, &call))
		return compile_distance(compiler, &call);
	switch (nodeTag(expr))
	{
		case T_Var:
			return add_range(compiler, type, compiler->column_range((Var *) expr, compiler->arg));
		case T_RelabelType:
			return compile(compiler, (Node *) ((RelabelType *) expr)->arg, is_optional);
		case T_MinMaxExpr:
			term.step = ((MinMaxExpr *) expr)->op == IS_GREATEST ? STEP_GREATEST : STEP_LEAST;
			return compile_list(compiler, ((MinMaxExpr *) expr)->args, term, is_optional);
		case T_CoalesceExpr:
			term.step = STEP_COALESCE;
			return compile_list(compiler, ((CoalesceExpr *) expr)->args, term, is_optional);
		case T_CaseExpr:
			foreach (cell, ((CaseExpr *) expr)->args)
				results = lappend(results, lfirst_node(CaseWhen, cell)->result);
			term.kind = TERM_EITHER;
			return compile_list(compiler, lappend(results, ((CaseExpr *) expr)->defresult), term,
								true);
		default:
			return compile_function(compiler, expr, type, is_optional);
	}
}

Score *
score_compile(Node *expr, bool descending, bool nulls_first, const DistanceCall *call,
			  ColumnRange column_range, void *arg, List **operands)
{
	Compiler compiler = {palloc0(sizeof(Score)), call, column_range, arg};

	compiler.score->descending = descending;
	compiler.score->nulls_first = nulls_first;
	compiler.score->distances = all_distances(call);
	(void) compile(&compiler, expr, false);
	*operands = compiler.operands;
	return compiler.score;
}

void
score_set_operand(Score *score, int n, Datum value, bool isnull)
{
	for (Term *term = score->terms; term < score->terms + score->nterms; term++)
		if (term->kind == TERM_OPERAND && term->a == n)
			term->values =
				interval_widen(interval_of_value(term->type, value, isnull), term->error);
}

/*
 * Given the range `values` of a score, returns the smallest key. Returns -INFINITY for a null or
 * NaN that sorts first.
 */
static double
first_key(const Score *score, ValueRange values)
{
	if ((values.has_null && score->nulls_first) || (values.has_nan && score->descending))
		return -INFINITY;
	return score->descending ? -values.greatest : values.least;
}

/*
 * Returns the range of a subexpression's values, from the ranges already computed for its
 * arguments.
 */
static ValueRange
operate(const Score *score, const Term *term)
{
	ValueRange a = score->terms[term->a].values;
	ValueRange b = score->terms[term->b].values;
	ValueRange result;

	if (term->kind == TERM_EITHER)
		return interval_union(a, b);
	result = interval_widen(interval_step(term->step, a, b), term->error);
	if (term->step == STEP_DIVIDE &&
		(term->type == INT2OID || term->type == INT4OID || term->type == INT8OID))
		return (ValueRange){trunc(result.least), trunc(result.greatest), false, result.has_null};
	return result;
}

/*
 * Evaluates a score by interval arithmetic, for rows whose distance is in `distances`. Returns a
 * lower bound for their keys. Overwrites the ranges in score->terms.
 */
static double
evaluate(Score *score, ValueRange distances)
{
	for (Term *term = score->terms; term < score->terms + score->nterms; term++)
		if (term->kind == TERM_DISTANCE)
			term->values = distances;
		else if (term->kind != TERM_RANGE && term->kind != TERM_OPERAND)
			term->values = operate(score, term);
	return first_key(score, score->terms[score->nterms - 1].values);
}

int
score_exclude_unindexed(Score *score)
{
	ValueRange null = {INFINITY, -INFINITY, .has_null = true};
	ValueRange zero = {INFINITY, -INFINITY, .has_nan = score->distances.has_nan};
	bool no_nulls = evaluate(score, null) < INFINITY;
	bool no_zeros = zero.has_nan && evaluate(score, zero) < INFINITY;

	score->distances.has_null &= !no_nulls;
	score->distances.has_nan &= !no_zeros;
	return (no_nulls ? LEFT_OUT_NO_NULL : 0) | (no_zeros ? LEFT_OUT_NO_ZERO : 0);
}

double
score_bound(Score *score, double distance)
{
	ValueRange distances = score->distances;

	distances.least = Min(distance, distances.greatest);
	return evaluate(score, distances);
}

double
score_bound_unindexed(Score *score)
{
	return evaluate(score, (ValueRange){INFINITY, -INFINITY, score->distances.has_nan,
										score->distances.has_null});
}

bool
score_is_bounded(Score *score)
{
	return score_bound(score, FAR_DISTANCE) > score_bound(score, score->distances.least);
}

double
score_key(const Score *score, Datum value, bool isnull)
{
	return first_key(score, interval_of_value(score->terms[score->nterms - 1].type, value, isnull));
}

double
score_of_key(const Score *score, double key)
{
	return score->descending ? -key : key;
}
