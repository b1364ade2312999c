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

/* An operation on an input x, and on an operand c that is the same for all rows. */
typedef struct Step
{
	StepKind kind;
	Node *source;   /* the expression that computes x */
	Node *operand;  /* c; NULL for steps that have none */
	Oid type;       /* of the result: float8, float4 or numeric */
	bool swapped;   /* c is the first argument, as in c - x */
	bool truncates; /* STEP_ROUND: towards zero, not to the nearest number */
} Step;

#define CHAIN_MAX_STEPS 12

typedef struct Chain
{
	Step steps[CHAIN_MAX_STEPS]; /* from the outermost operation to the one on the distance */
	int nsteps;
	DistanceCall call;
} Chain;

/* A comparison of a value computed from a distance with another value: <, <=, > or >=. */
typedef struct Bound
{
	Chain chain;
	bool is_less; /* true for < and <=, false for > and >= */
	Node *value;  /* float8, float4 or numeric; may depend on columns */
} Bound;

/* Position, in the order of a chain's value, of the rows whose distance is null. */
typedef enum NullPlace
{
	NULLS_STAY, /* the value is null as well, so NULLS FIRST or LAST decides */
	NULLS_LAST, /* no row with a distance comes after them */
	/* unknown */
	NULLS_ANYWHERE,
} NullPlace;

/* The relation between a chain's value and its distance. */
typedef struct Monotonicity
{
	bool decreasing;    /* the value falls when the distance grows; if false, it grows */
	bool has_many_ties; /* many of the nearest rows may have the same value */
	NullPlace nulls;
	double least; /* limits of the value, inclusive */
	double greatest;
} Monotonicity;

/*
 * Returns true and fills *call if an expression is a call of one of the extension's distance or
 * similarity functions, by its name or by its operator. Accepts NULL.
 */
extern bool distance_call(Node *expr, DistanceCall *call);

/* Returns true if the arguments of a call can be exchanged. Those of max_sim() cannot. */
static inline bool
distance_commutes(const DistanceCall *call)
{
	return !call->function.element->is_array;
}

/*
 * Returns true if two calls compute the same distance between the same vectors, in any order if it
 * commutes. One of them may be the similarity that is the other's negative.
 */
extern bool same_distance(const DistanceCall *a, const DistanceCall *b);

/*
 * Splits an expression into a distance and the steps applied to it. Returns false if it has another
 * form, or more than CHAIN_MAX_STEPS steps. Whether the steps keep the order depends on their
 * operands: see chain_monotonicity().
 */
extern bool chain_find(Node *expr, Chain *chain);

/* Returns true if an expression contains a call of a distance or similarity at any depth. */
extern bool expr_has_distance(Node *expr);
/* Returns true if a query or one of its subqueries calls a distance or a similarity. */
extern bool chain_in_query(Query *query);

/*
 * Returns an operand's value as a float8. Returns NaN, which stands for an unknown value, if it is
 * not a number.
 */
extern double chain_operand(Oid type, Datum value);

/*
 * Sets operands[i], of CHAIN_MAX_STEPS elements, to the value of step i's operand if that is a
 * constant. Sets it to NaN if the operand is missing, null or not a constant.
 */
extern void chain_constants(const Chain *chain, double *operands);

/*
 * Returns true and fills *monotonicity if a chain's value is a monotonic function of the distance.
 * Different distances may have the same value after rounding. exp(), ln() and power() are assumed
 * to be monotonic in spite of their rounding errors.
 *
 * operands[] is as chain_constants() fills it. A step whose operand is NaN is accepted only if it
 * is monotonic for every operand.
 */
extern bool chain_monotonicity(const Chain *chain, const double *operands,
							   Monotonicity *monotonicity);

/*
 * Returns the greatest distance of the rows whose value is at most `bound` (is_less), or at least
 * `bound`. Returns INFINITY if the condition does not limit the distance, and -INFINITY if no row
 * passes it. The result includes a margin for rounding errors: it may be too great, never too
 * small. All operands have to be known. NaN stands for null, which only greatest(), least() and
 * coalesce() may have.
 */
extern double chain_farthest(const Chain *chain, const double *operands, bool is_less,
							 double bound);

/*
 * Returns true and fills *bound if a condition compares a value computed from a distance with
 * another one. If both sides are computed from a distance, the left one becomes the chain. The
 * caller has to check which tables the two sides depend on.
 */
extern bool bound_find(Node *condition, Bound *bound);

#endif /* HNSWC_CHAIN_H */
