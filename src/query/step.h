/*
 * step.h: the operations on numbers that chains (chain.h) and scores (score.h) consist of.
 */
#ifndef HNSWC_STEP_H
#define HNSWC_STEP_H

#include "postgres.h"

/* An operation on x, or on x and y. */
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
	STEP_ROUND, /* to y decimal places */
} StepKind;

/* Maximum relative rounding error of a step. A float8 that is cast to numeric keeps 15 digits. */
#define STEP_ROUNDING 1e-14
/* The maximum for a step of type float4, of which a cast to numeric keeps 6 digits. */
#define FLOAT4_ROUNDING 1e-5

/* The meaning of a function of PostgreSQL. */
typedef struct StepFunction
{
	StepKind kind;
	bool keeps_order; /* exactly, for suitable arguments, so that a chain can have it */
	bool truncates;   /* STEP_ROUND: towards zero, not to the nearest number */
} StepFunction;

/* Returns true and fills *step if a function is a step. */
extern bool step_function(Oid function, StepFunction *step);

/*
 * Returns the result of a step without any rounding, which is x for STEP_ROUND. The arguments are
 * limits of intervals: 0 times infinity and 0 / 0 are 0, and a negative x counts as 0 for steps
 * that need a positive one. For greatest() and least(), NaN stands for null.
 */
extern double step_compute(StepKind kind, double x, double y);

#endif /* HNSWC_STEP_H */
