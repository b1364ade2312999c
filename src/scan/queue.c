/*
 * queue.c: the candidates of a scan, until their exact distances are known.
 *
 * Most queries end after a few rows. So candidates are sorted by their estimated distances in
 * batches, nearest first, and re-ranked a few at a time.
 *
 * A re-ranked row may be returned if no candidate can be nearer. The exact distance of a candidate
 * is hardly ever less than its estimate minus its error bound. Reading a bound costs as much as
 * visiting the node. So bounds are read for a few candidates at a time, and those of the others are
 * assumed to be at most BOUND_MARGIN times the greatest known.
 *
 * Locks: none.
 */
#include "postgres.h"

#include <limits.h>
#include <math.h>

#include "catalog/pg_operator_d.h"
#include "catalog/pg_type_d.h"
#include "compat.h"
#include "scan/queue.h"
#include "utils/guc.h"

/*
 * Number of candidates in the first batch that is sorted. Each later batch doubles what has been
 * sorted.
 */
#define FIRST_SORTED 256
/*
 * Unread error bounds are assumed to be at most this multiple of the greatest one read. A bound
 * depends on the lengths of the row's and the query's residuals and the angle between them, which
 * differ little among the candidates of one query.
 */
#define BOUND_MARGIN 1.5f

void
queue_init(CandidateQueue *queue, MemoryContext cxt, BoundReader read_bounds, void *arg)
{
	*queue = (CandidateQueue){cxt, read_bounds, arg, .greatest_bound = INFINITY};
}

void
queue_reset(CandidateQueue *queue)
{
	if (queue->spill != NULL)
		tuplesort_end(queue->spill);
	queue->spill = NULL;
	queue->n = queue->next = queue->nsorted = queue->nbounded = 0;
	queue->greatest_bound = INFINITY;
}

Candidate *
queue_reserve(CandidateQueue *queue, int n)
{
	if (queue->next > 0)
	{
		queue->n -= queue->next;
		queue->nsorted -= queue->next;
		queue->nbounded = Max(queue->nbounded - queue->next, 0);
		memmove(queue->candidates, queue->candidates + queue->next, queue->n * sizeof(Candidate));
		queue->next = 0;
	}
	if (queue->n + n > queue->size)
	{
		queue->size = Max(queue->n + n, 2 * queue->size);
		queue->candidates =
			queue->candidates == NULL
				? MemoryContextAllocHuge(queue->cxt, queue->size * sizeof(Candidate))
				: repalloc_huge(queue->candidates, queue->size * sizeof(Candidate));
	}
	return queue->candidates + queue->n;
}

void
queue_added(CandidateQueue *queue, int n)
{
	queue->n += n;
	Assert(queue->n <= queue->size && queue->next == 0);
	/* sort again: the new candidates may be nearer than the sorted ones */
	queue->nsorted = queue->nbounded = 0;
}

/*
 * Packs a candidate into an int64 for the tuplesort, which orders it by distance and then by node.
 * A float sorts as a signed integer if all bits but the sign are inverted for negative values.
 */
static int64
candidate_number(const Candidate *candidate)
{
	int32 bits;

	memcpy(&bits, &candidate->dist, sizeof(bits));
	return (int64) (((uint64) (uint32) (bits < 0 ? bits ^ PG_INT32_MAX : bits)) << 32 |
					candidate->node);
}

static Candidate
numbered_candidate(int64 number)
{
	int32 bits = (int32) (number >> 32);
	Candidate candidate = {.node = (NodeId) number, .flags = CANDIDATE_ANY_GENERATION};

	bits = bits < 0 ? bits ^ PG_INT32_MAX : bits;
	memcpy(&candidate.dist, &bits, sizeof(bits));
	return candidate;
}

void
queue_limit_memory(CandidateQueue *queue, double memory, bool last)
{
	double most = Min(memory / sizeof(Candidate), INT_MAX / 4);

	Assert(queue->next == 0 && queue->nsorted == 0);
	if (queue->n <= most && (queue->spill == NULL || !last))
		return;
	if (queue->spill == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(queue->cxt);

		queue->spill =
			tuplesort_begin_datum(INT8OID, Int8LessOperator, InvalidOid, false,
								  (int) Min(memory / 1024, MAX_KILOBYTES), NULL, TUPLESORT_NONE);
		MemoryContextSwitchTo(old);
	}
	for (int i = 0; i < queue->n; i++)
		tuplesort_putdatum(queue->spill, Int64GetDatum(candidate_number(&queue->candidates[i])),
						   false);
	queue->n = 0;
	if (last)
		tuplesort_performsort(queue->spill);
}

/*
 * Extends the sorted part of the queue by a batch of the nearest unsorted or spilled candidates.
 * Returns false if there are none.
 */
static bool
sort_more(CandidateQueue *queue)
{
	int left = queue->n - queue->nsorted;
	int batch = Min(left, Max(queue->nsorted, FIRST_SORTED));

	if (queue->spill != NULL)
	{
		Candidate *out = queue_reserve(queue, FIRST_SORTED);
		Datum number;
		bool isnull;

		for (batch = 0; batch < FIRST_SORTED && TUPLESORT_GETDATUM(queue->spill, &number, &isnull);
			 batch++)
			out[batch] = numbered_candidate(DatumGetInt64(number));
		queue->n += batch;
	}
	else if (batch < left)
		candidates_select(queue->candidates + queue->nsorted, left, batch);
	candidates_sort(queue->candidates + queue->nsorted, batch);
	queue->nsorted += batch;
	return batch > 0;
}

/*
 * Reads the error bounds of the estimated distances of the next BOUND_BATCH sorted candidates,
 * because a search does not compute them. Then sets each candidate's `bound` to the least exact
 * distance that it, or a later candidate with a known error bound, can have.
 */
static void
bound_more(CandidateQueue *queue)
{
	Candidate *candidates = queue->candidates;
	int from = Max(queue->nbounded, queue->next);
	int n = Min(queue->nsorted - from, BOUND_BATCH);
	float greatest = 0;
	float least = INFINITY;

	Assert(n > 0 && from + n <= queue->nsorted);
	queue->read_bounds(queue->arg, candidates + from, n);
	for (int i = n - 1; i >= 0; i--)
	{
		Candidate *candidate = &candidates[from + i];

		greatest = Max(greatest, candidate->bound);
		least = Min(least, candidate->dist - candidate->bound);
		candidate->bound = least;
	}
	for (int i = from - 1; i >= queue->next && candidates[i].bound > least; i--)
		candidates[i].bound = least;
	if (isinf(queue->greatest_bound) || greatest > queue->greatest_bound)
		queue->greatest_bound = greatest;
	queue->nbounded = from + n;
}

bool
queue_may_be_nearer(CandidateQueue *queue, float dist)
{
	for (;;)
	{
		int from = Max(queue->nbounded, queue->next);

		if (queue->next < queue->nbounded && queue->candidates[queue->next].bound < dist)
			return true;
		if (from < queue->nsorted)
		{
			if (queue->candidates[from].dist - BOUND_MARGIN * queue->greatest_bound >= dist)
				return false;
			bound_more(queue);
		}
		else if (!sort_more(queue))
			return false;
	}
}

int
queue_take(CandidateQueue *queue, int most, const Candidate **candidates)
{
	int n;

	if (queue->next == queue->nsorted && !sort_more(queue))
		return 0;
	Assert(queue->next < queue->nsorted && queue->nsorted <= queue->n);
	n = Min(queue->nsorted - queue->next, most);
	*candidates = &queue->candidates[queue->next];
	queue->next += n;
	return n;
}
