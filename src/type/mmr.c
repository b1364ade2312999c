/*
 * mmr.c: the window function mmr_rank(), which orders rows by maximal marginal relevance.
 *
 * Carbonell and Goldstein, "The Use of MMR, Diversity-Based Reranking for Reordering Documents and
 * Producing Summaries", SIGIR 1998. The next row is always the one with the greatest
 *
 *   lambda * relevance - (1 - lambda) * (greatest similarity to a row that was chosen before)
 *
 * The similarity is the cosine. It counts as 0 for the first row, and for zero vectors.
 *
 * All ranks of a partition are computed for its first row. For n rows, that takes n * (n - 1) / 2
 * distances, and memory for n vectors.
 */
#include "postgres.h"

#include <math.h>

#include "fmgr.h"
#include "miscadmin.h"
#include "windowapi.h"

typedef struct Candidate
{
	int64 position; /* in the partition, from 0 */
	Datum vector;
	double relevance;
	double similarity; /* the greatest to a chosen row */
} Candidate;

/* The state of a partition, which starts as zeros. */
typedef struct Ranks
{
	bool are_computed;
	int64 ranks[FLEXIBLE_ARRAY_MEMBER]; /* by position; 0 for rows that have none */
} Ranks;

extern Datum vector_cosine_distance(PG_FUNCTION_ARGS);
extern Datum halfvec_cosine_distance(PG_FUNCTION_ARGS);
extern Datum sparsevec_cosine_distance(PG_FUNCTION_ARGS);

/* Returns the current row's lambda. Raises an error unless it is between 0 and 1. */
static double
read_lambda(WindowObject window)
{
	bool isnull;
	Datum value = WinGetFuncArgCurrent(window, 2, &isnull);

	if (isnull || !(DatumGetFloat8(value) >= 0 && DatumGetFloat8(value) <= 1))
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("lambda must be between 0 and 1"),
				errhint("A value of 1 orders rows by relevance alone.  Smaller values give more "
						"diverse results."));
	return DatumGetFloat8(value);
}

/* Fills `candidates` with the rows that have a vector and a finite relevance. Returns how many. */
static int64
read_candidates(WindowObject window, int64 nrows, Candidate *candidates)
{
	int64 n = 0;

	for (int64 i = 0; i < nrows; i++)
	{
		bool isnull;
		Datum value =
			WinGetFuncArgInPartition(window, 1, i, WINDOW_SEEK_HEAD, false, &isnull, NULL);
		double relevance = isnull ? NAN : DatumGetFloat8(value);

		value = WinGetFuncArgInPartition(window, 0, i, WINDOW_SEEK_HEAD, false, &isnull, NULL);
		if (!isnull && isfinite(relevance))
			candidates[n++] =
				(Candidate){i, PointerGetDatum(PG_DETOAST_DATUM_COPY(value)), relevance, 0};
	}
	return n;
}

/* Returns the candidate with the greatest marginal relevance; of equal ones, the first row. */
static Candidate *
choose_next(Candidate *candidates, int64 n, double lambda)
{
	Candidate *best = candidates;
	double greatest = -INFINITY;

	for (Candidate *candidate = candidates; candidate < candidates + n; candidate++)
	{
		double marginal = lambda * candidate->relevance - (1 - lambda) * candidate->similarity;

		if (marginal > greatest || (marginal == greatest && candidate->position < best->position))
		{
			best = candidate;
			greatest = marginal;
		}
	}
	return best;
}

static void
compute_ranks(WindowObject window, int64 nrows, PGFunction cosine_distance, int64 *ranks)
{
	double lambda = read_lambda(window);
	Candidate *candidates = palloc(nrows * sizeof(Candidate));
	int64 n = read_candidates(window, nrows, candidates);

	for (int64 rank = 1; n > 0; rank++)
	{
		Candidate *next = choose_next(candidates, n, lambda);
		Datum chosen = next->vector;

		CHECK_FOR_INTERRUPTS();
		ranks[next->position] = rank;
		*next = candidates[--n];
		for (Candidate *other = candidates; other < candidates + n; other++)
		{
			double similarity =
				1 - DatumGetFloat8(DirectFunctionCall2(cosine_distance, chosen, other->vector));

			if (isnan(similarity))
				similarity = 0;
			other->similarity = rank == 1 ? similarity : Max(other->similarity, similarity);
		}
	}
}

/* Returns the current row's rank, from 1. Raises an error if vectors have different dimensions. */
static Datum
mmr_rank(FunctionCallInfo fcinfo, PGFunction cosine_distance)
{
	WindowObject window = PG_WINDOW_OBJECT();
	int64 nrows = WinGetPartitionRowCount(window);
	Ranks *state = WinGetPartitionLocalMemory(window, sizeof(Ranks) + nrows * sizeof(int64));
	int64 rank;

	if (!state->are_computed)
		compute_ranks(window, nrows, cosine_distance, state->ranks);
	state->are_computed = true;
	rank = state->ranks[WinGetCurrentPosition(window)];
	if (rank == 0)
		PG_RETURN_NULL();
	PG_RETURN_INT64(rank);
}

PG_FUNCTION_INFO_V1(vector_mmr_rank);
Datum
vector_mmr_rank(PG_FUNCTION_ARGS)
{
	return mmr_rank(fcinfo, vector_cosine_distance);
}

PG_FUNCTION_INFO_V1(halfvec_mmr_rank);
Datum
halfvec_mmr_rank(PG_FUNCTION_ARGS)
{
	return mmr_rank(fcinfo, halfvec_cosine_distance);
}

PG_FUNCTION_INFO_V1(sparsevec_mmr_rank);
Datum
sparsevec_mmr_rank(PG_FUNCTION_ARGS)
{
	return mmr_rank(fcinfo, sparsevec_cosine_distance);
}
