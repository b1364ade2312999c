/*
 * step.h: the operations on numbers (steps) that are understood in expressions of a distance alone
 * (chain.h), or of a distance and other columns (score.h).
 */
#ifndef HNSWC_STEP_H
#define HNSWC_STEP_H

#include "postgres.h"

/*
 * An SQL operation in an expression of a distance, such as 1 - distance. Its arguments are the
 * number x, or x and y.
 */
typedef enum StepKind
{
	STEP_CAST, /* x, possibly cast to another type */
	STEP_ADD,
	STEP_SUBTRACT,
	STEP_NEGATE,
	STEP_MULTIPLY,
	STEP_DIVIDE,
	STEP_ABS,
	STEP_SQRT,
	STEP_POWER,
	STEP_EXP,
	STEP_LN,
	STEP_GREATEST,
	STEP_LEAST,
	STEP_COALESCE,
	STEP_ROUND, /* x rounded or truncated to y decimal places */
} StepKind;

/*
 * Maximum relative rounding error of one operation on float8 or numeric. It allows for a cast of
 * float8 to numeric, which keeps only 15 digits.
 */
#define STEP_ROUNDING 1e-14
/*
 * Maximum relative rounding error of one operation on float4. It allows for a cast to numeric,
 * which keeps only 6 digits.
 */
#define FLOAT4_ROUNDING 1e-5

/* Describes the arithmetic operation that a built-in function performs. */
typedef struct StepFunction
{
	StepKind kind;
	/*
	 * The function is monotonic for suitable arguments (such as x * c for a constant c) in spite of
	 * rounding errors, so applying it to a distance can keep an index scan's order.
	 */
	bool keeps_order;
	bool truncates; /* STEP_ROUND: towards zero, not to the nearest number */
} StepFunction;

/*
 * Returns true and fills *step if a function is a built-in operation, such as + or sqrt(), that is
 * supported in expressions of a distance (listed in step.c).
 */
extern bool step_function(Oid function, StepFunction *step);

/*
 * Returns the result of an operation without any rounding, which is x for STEP_ROUND. Callers pass
 * the ends of intervals, to find the range of an expression of a distance, so undefined cases get a
 * usable value: 0 times infinity and 0 / 0 are 0, and a negative x counts as 0 for sqrt(), power()
 * and ln(). For greatest() and least(), NaN stands for null.
 */
extern double step_compute(StepKind kind, double x, double y);

#endif /* HNSWC_STEP_H */
