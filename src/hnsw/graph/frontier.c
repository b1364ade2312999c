/*
 * frontier.c: decides by 1-bit codes which nodes a search visits; see frontier.h.
 */
#include "postgres.h"

#include <math.h>

#include "hnsw/graph/frontier.h"
#include "port/pg_bitutils.h"

/* Initial length of Frontier.nodes. */
#define FIRST_SIZE 1024
/*
 * Number of children of a node in the heap. Most nodes are added but never taken, and in a flat
 * heap few new nodes have to move up.
 */
#define CHILDREN 8
/*
 * Standard deviations by which a node's estimate may exceed the distance of the search's farthest
 * result. With 1.75, the recall of fashion-mnist-784 fell by up to 0.003. With 2.5, searches of
 * minilm-384 with a filter read 20 % more pages. Other candidates only lead to the results, and
 * many others could replace them, so they get no margin.
 */
#define RESULT_DEVIATIONS 2.0f

void
frontier_init(Frontier *frontier)
{
	*frontier = (Frontier){.nodes = palloc(FIRST_SIZE * sizeof(Candidate)), .size = FIRST_SIZE};
}

void
frontier_reset(Frontier *frontier)
{
	frontier->n = frontier->nheap = 0;
}

static inline bool
is_worth_visit(const Candidate *node, FrontierLimits limits)
{
	bool may_be_candidate = !(node->dist >= limits.candidate);
	bool may_be_result = !(node->dist - RESULT_DEVIATIONS * node->bound >= limits.result);

	return may_be_candidate | may_be_result;
}

/* Moves the node at `position`, which is after the heap, into the heap. */
static inline void
heap_push(Frontier *frontier, int position)
{
	Candidate *heap = frontier->nodes;
	Candidate node = frontier->nodes[position];
	uint32 at = frontier->nheap++;

	frontier->nodes[position] = heap[at];
	for (; at > 0 && heap[(at - 1) / CHILDREN].dist > node.dist; at = (at - 1) / CHILDREN)
		heap[at] = heap[(at - 1) / CHILDREN];
	heap[at] = node;
}

/* Removes the nearest node of the heap from the frontier. */
static inline void
heap_pop(Frontier *frontier)
{
	Candidate *heap = frontier->nodes;
	int n = --frontier->nheap;
	Candidate last = heap[n];
	int at = 0;

	for (int first; (first = CHILDREN * at + 1) < n;)
	{
		int child = first;
		float least = heap[first].dist;

		for (int i = first + 1; i < Min(first + CHILDREN, n); i++)
		{
			child = heap[i].dist < least ? i : child;
			least = Min(heap[i].dist, least);
		}
		if (!(least < last.dist))
			break;
		heap[at] = heap[child];
		at = child;
	}
	heap[at] = last;
	heap[n] = frontier->nodes[--frontier->n];
}

/* Moves the nodes from position `from` to `end` into the heap if they are worth a visit. */
static inline void
push_near(Frontier *frontier, int from, int end, FrontierLimits limits)
{
	for (; from < end; from += 64)
	{
		uint64 near = 0;

		/* Test without branches, because the results are unpredictable. */
		for (int i = 0; i < Min(end - from, 64); i++)
			near |= (uint64) is_worth_visit(&frontier->nodes[from + i], limits) << i;
		for (; near != 0; near &= near - 1)
			heap_push(frontier, from + pg_rightmost_one_pos64(near));
	}
}

Candidate *
frontier_reserve(Frontier *frontier, int n)
{
	if (unlikely(frontier->n + n > frontier->size))
	{
		frontier->size = Max(2 * frontier->size, frontier->n + n);
		frontier->nodes = repalloc_huge(frontier->nodes, (Size) frontier->size * sizeof(Candidate));
	}
	return frontier->nodes + frontier->n;
}

void
frontier_added(Frontier *frontier, int n, FrontierLimits limits)
{
	frontier->n += n;
	push_near(frontier, frontier->n - n, frontier->n, limits);
}

int
frontier_take(Frontier *frontier, FrontierLimits limits, int most, NodeId *nodes)
{
	const Candidate *nearest = frontier->nodes;
	int n = 0;

	while (n < most && frontier->nheap > 0)
		if (is_worth_visit(nearest, limits))
		{
			nodes[n++] = nearest->node;
			heap_pop(frontier);
		}
		else
		{
			/* Rebuild the heap: only the few farther nodes with greater errors can remain. */
			int end = frontier->nheap;

			frontier->nheap = 0;
			push_near(frontier, 0, end, limits);
		}
	return n;
}

void
frontier_reconsider(Frontier *frontier)
{
	frontier->nheap = 0;
	push_near(frontier, 0, frontier->n, (FrontierLimits){NAN, NAN});
}
