/*
 * step.c: the built-in functions that may be applied to a distance (steps), and their arithmetic;
 * see step.h.
 */
#include "postgres.h"

#include <math.h>

#include "query/step.h"
#include "utils/fmgroids.h"

/*
 * Maximum number of function OIDs in one list of the table below. Shorter lists are padded with
 * InvalidOid.
 */
#define MAX_FUNCTIONS 13

/*
 * The built-in functions for each kind of operation. The functions in `keep_order` preserve the
 * order of floats and numerics in spite of rounding, so an index scan can return rows sorted by
 * their result (chain.h). The `others` serve only to compute the range of values that an ORDER BY
 * expression can have (score.h). For example, division of numeric is not exactly monotonic, because
 * its number of decimal places depends on both arguments.
 */
static const struct
{
	StepKind kind;
	Oid keep_order[MAX_FUNCTIONS];
	Oid others[MAX_FUNCTIONS];
	bool truncates;
} steps[] = {
	{STEP_ADD,
	 {F_FLOAT8PL, F_FLOAT4PL, F_FLOAT48PL, F_FLOAT84PL, F_NUMERIC_ADD},
	 {F_INT2PL, F_INT4PL, F_INT8PL, F_INT24PL, F_INT42PL, F_INT48PL, F_INT84PL}},
	{STEP_SUBTRACT,
	 {F_FLOAT8MI, F_FLOAT4MI, F_FLOAT48MI, F_FLOAT84MI, F_NUMERIC_SUB},
	 {F_INT2MI, F_INT4MI, F_INT8MI, F_INT24MI, F_INT42MI, F_INT48MI, F_INT84MI}},
	{STEP_MULTIPLY,
	 {F_FLOAT8MUL, F_FLOAT4MUL, F_FLOAT48MUL, F_FLOAT84MUL, F_NUMERIC_MUL},
	 {F_INT2MUL, F_INT4MUL, F_INT8MUL, F_INT24MUL, F_INT42MUL, F_INT48MUL, F_INT84MUL}},
	{STEP_DIVIDE,
	 {F_FLOAT8DIV, F_FLOAT4DIV, F_FLOAT48DIV, F_FLOAT84DIV},
	 {F_INT2DIV, F_INT4DIV, F_INT8DIV, F_INT24DIV, F_INT42DIV, F_INT48DIV, F_INT84DIV,
	  F_NUMERIC_DIV}},
	{STEP_NEGATE, {F_FLOAT8UM, F_FLOAT4UM, F_NUMERIC_UMINUS}, {F_INT2UM, F_INT4UM, F_INT8UM}},
	{STEP_CAST,
	 {F_FLOAT8UP, F_FLOAT4UP, F_NUMERIC_UPLUS, F_FLOAT4_FLOAT8, F_FLOAT8_FLOAT4, F_NUMERIC_FLOAT8,
	  F_NUMERIC_FLOAT4, F_FLOAT8_NUMERIC, F_FLOAT4_NUMERIC},
	 {F_FLOAT8_INT2, F_FLOAT8_INT4, F_FLOAT8_INT8, F_FLOAT4_INT2, F_FLOAT4_INT4, F_FLOAT4_INT8,
	  F_NUMERIC_INT2, F_NUMERIC_INT4, F_NUMERIC_INT8, F_INT4_INT2, F_INT8_INT2, F_INT8_INT4,
	  F_INT4_BOOL}},
	{STEP_ROUND,
	 {F_NUMERIC_NUMERIC_INT4, F_ROUND_NUMERIC_INT4, F_ROUND_NUMERIC, F_ROUND_FLOAT8, F_DROUND}},
	{STEP_ROUND,
	 {F_TRUNC_NUMERIC_INT4, F_TRUNC_NUMERIC, F_TRUNC_FLOAT8, F_DTRUNC},
	 .truncates = true},
	{STEP_SQRT, {F_SQRT_FLOAT8, F_DSQRT}, {F_SQRT_NUMERIC}},
	{STEP_POWER,
	 {F_POWER_FLOAT8_FLOAT8, F_POW_FLOAT8_FLOAT8, F_DPOW},
	 {F_NUMERIC_POWER, F_POWER_NUMERIC_NUMERIC, F_POW_NUMERIC_NUMERIC}},
	{STEP_EXP, {F_EXP_FLOAT8, F_DEXP}, {F_EXP_NUMERIC}},
	{STEP_LN, {F_LN_FLOAT8, F_DLOG1}, {F_LN_NUMERIC}},
	{STEP_ABS,
	 {InvalidOid},
	 {F_ABS_FLOAT8, F_ABS_FLOAT4, F_ABS_NUMERIC, F_ABS_INT2, F_ABS_INT4, F_ABS_INT8}},
};

static bool
is_listed(const Oid *functions, Oid function)
{
	for (int i = 0; i < MAX_FUNCTIONS && OidIsValid(functions[i]); i++)
		if (functions[i] == function)
			return true;
	return false;
}

bool
step_function(Oid function, StepFunction *step)
{
	for (int i = 0; i < lengthof(steps); i++)
	{
		bool keeps_order = is_listed(steps[i].keep_order, function);

		if (keeps_order || is_listed(steps[i].others, function))
		{
			*step = (StepFunction){steps[i].kind, keeps_order, steps[i].truncates};
			return true;
		}
	}
	return false;
}

double
step_compute(StepKind kind, double x, double y)
{
	switch (kind)
	{
		case STEP_CAST:
		case STEP_COALESCE:
		case STEP_ROUND:
			return x;
		case STEP_NEGATE:
			return -x;
		case STEP_ADD:
			return x + y;
		case STEP_SUBTRACT:
			return x - y;
		case STEP_MULTIPLY:
			return x == 0 || y == 0 ? 0 : x * y;
		case STEP_DIVIDE:
			return x == 0 ? 0 : x / y;
		case STEP_SQRT:
			return sqrt(Max(x, 0.0));
		case STEP_POWER:
			return pow(Max(x, 0.0), y);
		case STEP_EXP:
			return exp(x);
		case STEP_LN:
			return log(Max(x, 0.0));
		case STEP_ABS:
			return fabs(x);
		case STEP_GREATEST:
			return fmax(x, y);
		case STEP_LEAST:
			return fmin(x, y);
	}
	pg_unreachable();
}
