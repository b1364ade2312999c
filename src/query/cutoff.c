/*
 * cutoff.c: the greatest distance that a scan's filter lets pass.
 *
 * A scan for WHERE v <-> $1 < 0.5 ORDER BY v <-> $1 LIMIT 10 returns the nearest rows first, so no
 * row passes the filter after the first one that is too far. The executor does not know this. If
 * fewer than ten rows are near enough, it would read the whole index and drop every row. So this
 * file finds the conditions in the filter that limit the distance, and the scan ends at that limit,
 * called the cutoff.
 *
 * The conditions compare the distance of ORDER BY, or a value computed from it (chain.h), with an
 * expression that does not depend on the row: 1 - (v <=> $1) > 0.8, or 1 / (1 + (v <-> $1)) >= 0.5.
 * The executor still applies the filter, so the scan may return a few rows that do not pass.
 *
 * Such a condition is not leakproof. If it ended the scan at a row that row-level security hides,
 * the user could find that row's distance by bisection. The planner has sorted the filter by
 * security level. So if rows may be hidden, only the last condition on the distance is used, and
 * only for rows that pass the conditions before it, which are called its guard. Conditions that the
 * planner has marked as the user's own hide nothing, and are left out of this guard.
 *
 * The executor evaluates a condition only for visible rows that pass all conditions before it. So
 * if a part of the condition may raise an error, the cutoff is not computed until the scan has
 * found such a row.
 */
#include "postgres.h"

#include <math.h>

#include "access/stratnum.h"
#include "compat.h"
#include "executor/executor.h"
#include "nodes/nodeFuncs.h"
#include "nodes/plannodes.h"
#include "optimizer/optimizer.h"
#include "optimizer/plancat.h"
#include "optimizer/tlist.h"
#include "query/chain.h"
#include "query/cutoff.h"
#include "query/marks.h"
#include "query/running_plan.h"
#include "query/expression.h"
#include "query/hidden_rows.h"
#include "utils/datum.h"

/*
 * Maximum cost, in operators, of a function that is called for rows beyond the cutoff, to save
 * reading their vectors. PostgreSQL has this limit for cheap conditions in order_qual_clauses().
 * The operators on JSON cost 1, and to_tsvector() costs 100.
 */
#define MAX_CHEAP_OPERATORS 10
/*
 * Maximum planner cost of a subquery that is run once more to see whether it has a second row. That
 * covers an index lookup, and a scan of a table of settings that has never been analyzed.
 */
#define MAX_CHEAP_SUBQUERY 100

/*
 * A condition that limits the distance, such as 1 - (v <=> $1) > $2, with its row-independent parts
 * prepared for evaluation.
 */
typedef struct CutoffClause
{
	Bound bound;
	ExprState *value; /* computes the threshold: the $2 in distance < $2 */
	/* The operand of each step of the chain, or NULL. */
	ExprState *operands[CHAIN_MAX_STEPS];
	/*
	 * Computes the condition's query vector; NULL if ORDER BY has the same expression. If the two
	 * vectors turn out to differ, the condition says nothing about the scan's distance and is
	 * ignored.
	 */
	ExprState *query;
} CutoffClause;

struct Cutoff
{
	PlanState *node;
	List *clauses;
	bool hides_rows;         /* the table may have rows that the user must not see */
	bool may_fail;           /* computing the cutoff may raise an error */
	ExprState *policy_guard; /* if hides_rows: the conditions before the threshold that hide rows */
	ExprState *error_guard;  /* if may_fail: all conditions before the last threshold that may */
	/* the filter without the thresholds, until cutoff_other_conditions() has prepared it */
	List *others;
	ExprState *others_state;
};

/*
 * Returns true if a clause's distance is the one that the scan orders by. If their query vectors
 * are different expressions, sets clause->query, so that clause_distance() can compare their values
 * at run time.
 */
static bool
match_call(CutoffClause *clause, const OpExpr *ordering, PlanState *parent)
{
	const DistanceCall *call = &clause->bound.chain.call;
	DistanceCall order;
	Node *other;

	if (!distance_call((Node *) ordering, &order) ||
		order.function.element != call->function.element ||
		order.function.type != call->function.type)
		return false;
	/* In an index scan's ORDER BY operator, the planner puts the indexed expression on the left. */
	if (equal(call->left, order.left))
		other = call->right;
	else if (distance_commutes(call) && equal(call->right, order.left))
		other = call->left;
	else
		return false;
	if (equal(other, order.right))
		return true;
	if (!expr_is_fixed(other))
		return false;
	clause->query = ExecInitExpr((Expr *) other, parent);
	return true;
}

/*
 * Prepares a condition of a filter for evaluation, if it compares the scan's distance (`ordering`),
 * or a value computed from that distance, with a threshold that is the same for all rows. Otherwise
 * returns NULL.
 */
static CutoffClause *
match_clause(Node *expr, const OpExpr *ordering, PlanState *parent)
{
	CutoffClause *clause = palloc0(sizeof(CutoffClause));
	const Chain *chain = &clause->bound.chain;

	if (!bound_find(expr, &clause->bound) || !expr_is_fixed(clause->bound.value) ||
		!match_call(clause, ordering, parent))
		return NULL;
	clause->value = ExecInitExpr((Expr *) clause->bound.value, parent);
	for (int i = 0; i < chain->nsteps; i++)
	{
		const Step *step = &chain->steps[i];

		/*
		 * Skip the c of coalesce(x, c) unless it is a constant. The executor does not evaluate c
		 * for rows that have a distance, so c must not raise an error here.
		 */
		if (step->operand != NULL && (step->kind != STEP_COALESCE || IsA(step->operand, Const)))
			clause->operands[i] = ExecInitExpr((Expr *) step->operand, parent);
	}
	return clause;
}

/*
 * Returns true if an InitPlan is known to raise no error: it is a cheap scan with safe expressions,
 * and has at most one row. Runs its plan to count the rows, and then rewinds it.
 */
static bool
subquery_is_safe(const SubPlanState *subquery)
{
	PlanState *node = subquery->planstate;
	const Plan *plan = node->plan;
	List *exprs = NIL;

	if (IsA(plan, Limit))
	{
		exprs = list_make2(((const Limit *) plan)->limitCount, ((const Limit *) plan)->limitOffset);
		plan = outerPlan(plan);
		/* a negative LIMIT is an error */
		if (!equal(exprs, list_make2(expr_int8(1), NULL)))
			return false;
	}
	if (IsA(plan, IndexScan))
		exprs = list_concat_copy(((const IndexScan *) plan)->indexqualorig,
								 ((const IndexScan *) plan)->indexorderbyorig);
	else if (!IsA(plan, SeqScan))
		return false;
	exprs = list_make3(exprs, plan->qual, get_tlist_exprs(plan->targetlist, true));
	if (node->plan->total_cost > MAX_CHEAP_SUBQUERY || expr_has_param((Node *) exprs, PARAM_EXEC) ||
		expr_may_fail((Node *) exprs, NULL))
		return false;
	return running_count_rows(node, 1) <= 1;
}

/*
 * Tree walker that returns true for a PARAM_EXEC parameter, unless it is the result of a safe
 * subquery that has yet to run. Any other may come from a subquery that fails after a rescan.
 */
static bool
has_unsafe_subquery(Node *expr, void *node)
{
	const PlanState *scan = node;
	const Param *param = (const Param *) expr;
	const SubPlanState *subquery;

	if (expr == NULL || !IsA(expr, Param))
		return expression_tree_walker(expr, has_unsafe_subquery, node);
	if (param->paramkind != PARAM_EXEC)
		return false;
	subquery = scan->state->es_param_exec_vals[param->paramid].execPlan;
	return subquery == NULL || !subquery_is_safe(subquery);
}

/*
 * Returns true if an expression that clause_distance() evaluates may raise an error. Subqueries are
 * examined only if `is_guarded`, which says that other conditions come first.
 */
static bool
clause_may_fail(const CutoffClause *clause, PlanState *node, bool is_guarded)
{
	List *parts = list_make2(clause->value->expr, clause->query ? clause->query->expr : NULL);

	for (int i = 0; i < clause->bound.chain.nsteps; i++)
		if (clause->operands[i] != NULL)
			parts = lappend(parts, clause->operands[i]->expr);
	return expr_may_fail((Node *) parts, node->plan->allParam) &&
		   (!is_guarded || expr_may_fail((Node *) parts, NULL) ||
			has_unsafe_subquery((Node *) parts, node));
}

/*
 * Returns true if a node has a hashed subquery that depends on values from outside. A guard has its
 * own hash table, which is not rebuilt when these values change, so it may pass the wrong rows.
 */
static bool
has_changing_hash(const PlanState *node)
{
	ListCell *cell;

	foreach (cell, node->subPlan)
	{
		const SubPlanState *subquery = lfirst_node(SubPlanState, cell);

		if (subquery->subplan->useHashTable && !bms_is_empty(subquery->planstate->plan->extParam))
			return true;
	}
	return false;
}

/* Returns the address of a condition's `location`, or NULL for less common kinds of node. */
static int *
location_of(Node *condition)
{
	switch (nodeTag(condition))
	{
		case T_BooleanTest:
			return &((BooleanTest *) condition)->location;
		case T_BoolExpr:
			return &((BoolExpr *) condition)->location;
		case T_FuncExpr:
			return &((FuncExpr *) condition)->location;
		case T_NullTest:
			return &((NullTest *) condition)->location;
		case T_OpExpr:
			return &((OpExpr *) condition)->location;
		case T_ScalarArrayOpExpr:
			return &((ScalarArrayOpExpr *) condition)->location;
		case T_Var:
			return &((Var *) condition)->location;
		default:
			return NULL;
	}
}

void
cutoff_mark_own(Node *condition)
{
	if (location_of(condition) != NULL)
		*location_of(condition) = MARK_OWN_CONDITION;
}

/*
 * Prepares the first n conditions of a node's filter for evaluation, without the user's own unless
 * `with_own`. Returns NULL if there are none.
 */
static ExprState *
prepare_guard(PlanState *node, int n, bool with_own)
{
	int nsubplans = list_length(node->subPlan);
	List *conditions = NIL;
	ExprState *guard;

	for (int i = 0; i < n; i++)
	{
		Node *condition = list_nth(node->plan->qual, i);
		const int *location = location_of(condition);

		if (with_own || location == NULL || *location != MARK_OWN_CONDITION)
			conditions = lappend(conditions, condition);
	}
	guard = ExecInitQual(conditions, node);
	/*
	 * The node already lists the guard's subqueries. A second entry would double the time of each
	 * walk of the plan, at each level of nested searches.
	 */
	node->subPlan = list_truncate(node->subPlan, nsubplans);
	return guard;
}

Cutoff *
cutoff_find(PlanState *node, const OpExpr *ordering, Oid index)
{
	MemoryContext old = MemoryContextSwitchTo(node->state->es_query_cxt);
	Cutoff *cutoff = NULL;
	List *clauses = NIL;
	List *others = NIL;
	int last = 0;
	int last_failing = -1;
	ListCell *cell;

	foreach (cell, node->plan->qual)
	{
		CutoffClause *clause = match_clause(lfirst(cell), ordering, node);
		int position = foreach_current_index(cell);

		if (clause == NULL)
		{
			others = lappend(others, lfirst(cell));
			continue;
		}
		if (clause_may_fail(clause, node, position > 0))
		{
			if (position > 0 && has_changing_hash(node))
				continue;
			last_failing = position;
		}
		clauses = lappend(clauses, clause);
		last = position;
	}
	if (clauses != NIL)
	{
		bool hides_rows = hidden_rows_possible(index);
		int nbefore = hides_rows && last_failing >= 0 ? last : last_failing;

		cutoff = palloc(sizeof(Cutoff));
		*cutoff = (Cutoff){node,
						   hides_rows ? list_make1(llast(clauses)) : clauses,
						   hides_rows,
						   last_failing >= 0,
						   prepare_guard(node, hides_rows ? last : 0, false),
						   prepare_guard(node, nbefore, true),
						   others};
	}
	MemoryContextSwitchTo(old);
	return cutoff;
}

bool
cutoff_guard(const Cutoff *cutoff, bool is_computed, ExprState **guard)
{
	bool may_fail = cutoff->may_fail && !is_computed;

	*guard = may_fail ? cutoff->error_guard : cutoff->policy_guard;
	return may_fail || cutoff->hides_rows;
}

static bool
is_costly_function(Oid function, void *unused)
{
	QualCost cost = {0};

	add_function_cost(NULL, function, NULL, &cost);
	return cost.per_tuple > MAX_CHEAP_OPERATORS * cpu_operator_cost;
}

/*
 * Returns true if an expression calls a function that costs more than MAX_CHEAP_OPERATORS. Costs
 * are not added up, because frameworks combine any number of cheap tests by AND, OR, CASE or ANY.
 */
static bool
has_costly_function(Node *expr, void *unused)
{
	return expr != NULL && (check_functions_in_node(expr, is_costly_function, NULL) ||
							expression_tree_walker(expr, has_costly_function, NULL));
}

ExprState *
cutoff_other_conditions(Cutoff *cutoff)
{
	MemoryContext old = MemoryContextSwitchTo(cutoff->node->state->es_query_cxt);
	Node *others = (Node *) cutoff->others;

	if (others != NULL && !cutoff->hides_rows && expr_is_built_in(others) &&
		!expr_has_param(others, PARAM_EXEC) && !has_costly_function(others, NULL))
		cutoff->others_state = ExecInitQual(cutoff->others, cutoff->node);
	cutoff->others = NIL;
	MemoryContextSwitchTo(old);
	return cutoff->others_state;
}

static Datum
evaluate(const Cutoff *cutoff, ExprState *expr, bool *isnull)
{
	return ExecEvalExprSwitchContext(expr, cutoff->node->ps_ExprContext, isnull);
}

static bool
replaces_null(const Step *step)
{
	return step->kind == STEP_GREATEST || step->kind == STEP_LEAST || step->kind == STEP_COALESCE;
}

/*
 * Evaluates the operands of a clause's chain into operands[]. A null is stored as NaN. Returns
 * false if an operand is NaN, or is a null that makes its step's result null; *isnull then tells
 * which of the two.
 */
static bool
evaluate_operands(const Cutoff *cutoff, const CutoffClause *clause, double *operands, bool *isnull)
{
	for (int i = 0; i < clause->bound.chain.nsteps; i++)
	{
		const Step *step = &clause->bound.chain.steps[i];
		Datum value;

		operands[i] = NAN;
		if (clause->operands[i] == NULL)
			continue;
		value = evaluate(cutoff, clause->operands[i], isnull);
		if (!*isnull)
			operands[i] = chain_operand(exprType(step->operand), value);
		if (*isnull ? !replaces_null(step) : isnan(operands[i]))
			return false;
	}
	return true;
}

/*
 * Returns the greatest distance at which a row can pass a threshold on `chain`, if the query vector
 * or another argument in it is null. No row passes (-INFINITY), unless coalesce(), greatest() or
 * least() may turn the null into a number: then no limit is known (INFINITY).
 */
static double
distance_for_null(const Chain *chain)
{
	for (int i = 0; i < chain->nsteps; i++)
		if (replaces_null(&chain->steps[i]))
			return INFINITY;
	return -INFINITY;
}

/*
 * Returns the greatest distance from the vector `query` at which a row can pass a clause: INFINITY
 * if the clause sets no limit, and -INFINITY if no row passes.
 */
static double
clause_distance(const Cutoff *cutoff, const CutoffClause *clause, Datum query)
{
	double operands[CHAIN_MAX_STEPS];
	bool isnull;
	Datum value;

	if (clause->query != NULL)
	{
		value = evaluate(cutoff, clause->query, &isnull);
		if (isnull)
			return distance_for_null(&clause->bound.chain);
		if (!datum_image_eq(value, query, false, -1))
			return INFINITY;
	}
	Assert(clause->value != NULL);
	value = evaluate(cutoff, clause->value, &isnull);
	/* No row passes a comparison with null. */
	if (isnull)
		return -INFINITY;
	if (!evaluate_operands(cutoff, clause, operands, &isnull))
		return isnull ? distance_for_null(&clause->bound.chain) : INFINITY;
	return chain_farthest(&clause->bound, operands,
						  chain_operand(exprType(clause->bound.value), value));
}

double
cutoff_distance(const Cutoff *cutoff, Datum query)
{
	double least = INFINITY;
	ListCell *cell;

	Assert(cutoff->clauses != NIL);
	foreach (cell, cutoff->clauses)
	{
		double most = clause_distance(cutoff, lfirst(cell), query);

		least = Min(least, most);
	}
	return least;
}
