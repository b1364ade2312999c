/*
 * chain.h: finds expressions whose order follows from a distance.
 *
 *   v <=> $1      cosine_distance(v, $1)      1 - (v <=> $1)
 *   round((1 / (1 + (v <-> $1)))::numeric, 3)
 *
 * A chain is a call of one of this extension's distance or similarity functions, and the steps that
 * compute a value from its result. All parts of the library that look for distances in queries use
 * chain_find(). A step is monotonic, at least for some operands: chain_monotonicity() tells whether
 * the whole chain is, and where its order puts rows whose distance is null.
 *
 * The steps are PostgreSQL's own operators and functions:
 *   - sums, differences, products and quotients with an operand that is the same for all rows, and
 *     the negative;
 *   - casts between float8, float4 and numeric, round() and trunc();
 *   - sqrt(x), power(x, p), exp(x), ln(x);
 *   - greatest(x, c), least(x, c), coalesce(x, c).
 */
#ifndef HNSWC_CHAIN_H
#define HNSWC_CHAIN_H

#include "postgres.h"

#include "index/column/catalog.h"
#include "nodes/nodes.h"
#include "nodes/parsenodes.h"
#include "nodes/pg_list.h"
#include "query/step.h"

/* A call of one of the extension's distance or similarity functions, directly or by an operator. */
typedef struct DistanceCall
{
	VectorFunction function;
	Node *left;
	Node *right;
	Oid collation;
} DistanceCall;

/*
 * One operation of a chain. Its input x is the distance or the result of another step. Its operand
 * c is the same for all rows, like the 1 in 1 - x.
 */
typedef struct Step
{
	StepKind kind;
	Node *source;   /* the operation's input x: the distance, or an expression of it */
	Node *operand;  /* the argument c that is the same for all rows; NULL if there is none */
	Oid type;       /* type of the result: float8, float4 or numeric */
	bool swapped;   /* the operand c is the first argument, as in c - x */
	bool truncates; /* STEP_ROUND: towards zero, not to the nearest number */
} Step;

#define CHAIN_MAX_STEPS 12

/* An expression such as 1 - (v <=> $1), split into a distance and the operations on it. */
typedef struct Chain
{
	Step steps[CHAIN_MAX_STEPS]; /* the operations applied to the distance, outermost first */
	int nsteps;
	DistanceCall call;
} Chain;

/* A comparison of a value computed from a distance with another value: <, <=, > or >=. */
typedef struct Bound
{
	Chain chain;
	bool is_less;   /* true for chain < or <= value, false for chain > or >= value */
	bool is_strict; /* true if a value that equals the other side is known to fail: < or > */
	bool is_open;   /* the operator is < or >, even if is_strict is false because of a numeric */
	Node *value;    /* the other side: float8, float4 or numeric; may depend on columns */
} Bound;

/*
 * Position of the rows whose distance is null, if rows are sorted nearest first by a value computed
 * from the distance. coalesce(), greatest() and least() give such rows a number.
 */
typedef enum NullPlace
{
	NULLS_STAY, /* the computed value is null too, so NULLS FIRST or LAST decides */
	NULLS_LAST, /* null becomes a number that no row with a distance sorts after */
	/* null becomes a number that may sort before rows with a distance */
	NULLS_ANYWHERE,
} NullPlace;

/* Describes how the value of a chain changes with the distance in it. */
typedef struct Monotonicity
{
	bool decreasing;    /* the value falls when the distance grows; if false, it grows */
	bool has_many_ties; /* many of the nearest rows may have equal values, as after round() */
	NullPlace nulls;
	double least; /* inclusive range of the expression's values over all possible distances */
	double greatest;
} Monotonicity;

/*
 * Returns true and fills *call if an expression is a call of one of the extension's distance or
 * similarity functions, by its name or by its operator. Accepts NULL.
 */
extern bool distance_call(Node *expr, DistanceCall *call);

/*
 * Returns true if a distance is symmetric in its arguments. max_sim(), which compares two vector[]
 * values, is not, and neither is BM25.
 */
static inline bool
distance_commutes(const DistanceCall *call)
{
	return !call->function.element->is_array && !call->function.element->has_query_type;
}

/*
 * Returns true if two calls compute the same distance between the same vectors, in any order if it
 * commutes. The sign is ignored: inner_product(a, b) matches its negative, a <#> b.
 */
extern bool same_distance(const DistanceCall *a, const DistanceCall *b);

/*
 * Splits an expression such as 1 - (v <=> $1) into a distance and the steps applied to it. Returns
 * false if the expression has another form, or CHAIN_MAX_STEPS or more steps. Use
 * chain_monotonicity() to check that the steps keep the distance's order.
 */
extern bool chain_find(Node *expr, Chain *chain);

/* Returns true if an expression contains a call of a distance or similarity at any depth. */
extern bool expr_has_distance(Node *expr);
/* Returns true if a query or one of its subqueries calls a distance or a similarity. */
extern bool chain_in_query(Query *query);

/*
 * Converts a non-null SQL number, such as the 2 in 2 * distance, to a float8. Returns NaN, which
 * stands for an unknown value, if `type` is not an integer, float or numeric type.
 */
extern double chain_operand(Oid type, Datum value);

/*
 * Finds the plan-time constants in a chain, such as the 1 in 1 - distance. Sets operands[i] to the
 * operand of chain->steps[i], or to NaN if that operand is missing, null or not a constant. The
 * array needs CHAIN_MAX_STEPS elements.
 */
extern void chain_constants(const Chain *chain, double *operands);

/*
 * Returns true and fills *monotonicity if the value of a chain is a monotonic function of the
 * distance. Different distances may have the same value after rounding. exp(), ln() and power() are
 * assumed to be monotonic in spite of their rounding errors.
 *
 * operands[i] is the operand of chain->steps[i], or NaN if it is unknown: see chain_constants(). A
 * step with an unknown operand is accepted only if it is monotonic for every operand.
 */
extern bool chain_monotonicity(const Chain *chain, const double *operands,
							   Monotonicity *monotonicity);

/*
 * Converts a threshold on a chain's value to a threshold on its distance: 1 - distance >= 0.8 gives
 * about 0.2. Returns the greatest distance at which `bound` holds, if its other side is `value`.
 * Returns INFINITY if the condition does not limit the distance, and -INFINITY if no row passes it.
 * The result includes a margin for rounding errors: it may be too great, never too small.
 *
 * operands[i] is the operand of the chain's steps[i], and has to be known. Here NaN stands for
 * null, which only greatest(), least() and coalesce() may have.
 */
extern double chain_farthest(const Bound *bound, const double *operands, double value);

/*
 * Returns true and fills *bound if a condition compares a value computed from a distance with any
 * other number, as in 1 - (v <=> $1) > 0.8. If both sides are computed from a distance, the left
 * one becomes bound->chain. The caller has to check which tables the two sides depend on.
 */
extern bool bound_find(Node *condition, Bound *bound);

#endif /* HNSWC_CHAIN_H */
