/*
 * cutoff.c: the greatest distance that a scan's filter lets pass.
 *
 * A scan for WHERE v <-> $1 < 0.5 ORDER BY v <-> $1 LIMIT 10 returns the nearest rows first, so no
 * row passes the filter after the first one that is too far. The executor does not know this. If
 * fewer than ten rows are near enough, it would read the whole index and drop every row. So this
 * file finds the conditions in the filter that limit the distance, and the scan ends at the limit.
 *
 * The conditions compare the distance of ORDER BY, or a value computed from it (chain.h), with an
 * expression that does not depend on the row: 1 - (v <=> $1) > 0.8, or 1 / (1 + (v <-> $1)) >= 0.5.
 * The executor still applies the filter, so the scan may return a few rows that do not pass.
 *
 * Such a condition is not leakproof. If it ended the scan at a row that row-level security hides,
 * the user could find that row's distance by bisection. The planner has sorted the filter by
 * security level. So if rows may be hidden, only the last of these conditions is used, and only for
 * rows that pass all conditions before it, which are called its guard. The same holds if the
 * limit may raise an error, which the guard might prevent.
 */
#include "postgres.h"

#include <math.h>

#include "access/stratnum.h"
#include "executor/executor.h"
#include "nodes/nodeFuncs.h"
#include "nodes/plannodes.h"
#include "optimizer/optimizer.h"
#include "query/chain.h"
#include "query/cutoff.h"
#include "query/expression.h"
#include "query/hidden_rows.h"
#include "utils/datum.h"

/* A condition that limits the distance, and the expressions to evaluate for the limit. */
typedef struct CutoffClause
{
	Bound bound;
	ExprState *value;                     /* of bound.value */
	ExprState *operands[CHAIN_MAX_STEPS]; /* of the chain's steps */
	/*
	 * The condition's query vector, if its expression differs from that of ORDER BY.
	 * If the values differ as well, the condition is ignored.
	 */
	ExprState *query;
} CutoffClause;

struct Cutoff
{
	PlanState *node;
	List *clauses;
	bool is_guarded;
	ExprState *guard; /* NULL if there is no condition before the clause */
};

/*
 * Returns true if a clause's distance is the one that the scan orders by. If their query vectors
 * are different expressions, sets clause->query, so that their values are compared
 * when the scan starts.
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
	/* In the scan's own order the planner has put the indexed expression on the left. */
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

/* Returns a clause of a filter as a limit of the distance, or NULL if it is not one. */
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
		if (chain->steps[i].operand != NULL)
			clause->operands[i] = ExecInitExpr((Expr *) chain->steps[i].operand, parent);
	return clause;
}

Cutoff *
cutoff_find(PlanState *node, const OpExpr *ordering, Oid index)
{
	MemoryContext old = MemoryContextSwitchTo(node->state->es_query_cxt);
	Cutoff *cutoff = NULL;
	List *clauses = NIL;
	int last = 0;
	bool may_fail = false;
	ListCell *cell;

	foreach (cell, node->plan->qual)
	{
		CutoffClause *clause = match_clause(lfirst(cell), ordering, node);

		if (clause == NULL)
			continue;
		clauses = lappend(clauses, clause);
		last = foreach_current_index(cell);
		may_fail |= last > 0 && expr_may_fail(clause->bound.value, node->plan->allParam);
	}
	if (clauses != NIL)
	{
		cutoff = palloc(sizeof(Cutoff));
		*cutoff = (Cutoff){node, clauses, hidden_rows_possible(index)};
		cutoff->is_guarded |= may_fail;
		if (cutoff->is_guarded)
		{
			cutoff->clauses = list_make1(llast(clauses));
			cutoff->guard = ExecInitQual(list_truncate(list_copy(node->plan->qual), last), node);
		}
	}
	MemoryContextSwitchTo(old);
	return cutoff;
}

bool
cutoff_guard(const Cutoff *cutoff, ExprState **guard)
{
	*guard = cutoff->guard;
	return cutoff->is_guarded;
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
 * Evaluates a chain's operands, which become NaN if they are null. Returns false if a null or a NaN
 * may make the value the same for all rows. Then *isnull tells which.
 */
static bool
evaluate_operands(const Cutoff *cutoff, const CutoffClause *clause, double *operands, bool *isnull)
{
	for (int i = 0; i < clause->bound.chain.nsteps; i++)
	{
		const Step *step = &clause->bound.chain.steps[i];
		Datum value;

		operands[i] = NAN;
		/* coalesce() does not evaluate its operand for rows that have a distance */
		if (step->operand == NULL || (step->kind == STEP_COALESCE && !IsA(step->operand, Const)))
			continue;
		Assert(clause->operands[i] != NULL);
		value = evaluate(cutoff, clause->operands[i], isnull);
		if (!*isnull)
			operands[i] = chain_operand(exprType(step->operand), value);
		if (*isnull ? !replaces_null(step) : isnan(operands[i]))
			return false;
	}
	return true;
}

/* Returns the greatest distance at which a row can pass a clause in which a null is computed. */
static double
distance_for_null(const Chain *chain)
{
	for (int i = 0; i < chain->nsteps; i++)
		if (replaces_null(&chain->steps[i]))
			return INFINITY;
	return -INFINITY;
}

/* Returns the greatest distance at which a row can pass a clause. */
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
	return chain_farthest(&clause->bound.chain, operands, clause->bound.is_less,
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
