/*
 * traversal.c: finds the nodes that can be reached by links; see traversal.h.
 */
#include "postgres.h"

#include "hnsw/graph/traversal.h"
#include "miscadmin.h"

Traversal
traversal_begin(GraphStore *store, NodeSet *unreached, TraversalTargets targets, void *arg)
{
	Traversal traversal = {store, targets, arg, unreached, .first = PG_UINT64_MAX};

	node_set_init(&traversal.pending, unreached->size);
	return traversal;
}

void
traversal_mark(Traversal *traversal, NodeId node)
{
	if (node == NODE_NONE || !node_set_has(traversal->unreached, node))
		return;
	node_set_remove(traversal->unreached, node);
	node_set_add(&traversal->pending, node);
	traversal->npending++;
	traversal->first = Min(traversal->first, node);
}

void
traversal_follow(Traversal *traversal)
{
	while (traversal->npending > 0)
	{
		uint64 next = traversal->first;
		NodeId node;

		traversal->first = PG_UINT64_MAX;
		while (traversal->npending > 0 && node_set_next(&traversal->pending, &next, &node))
		{
			NodeId targets[TRAVERSAL_MAX_TARGETS];
			int n;

			traversal->store->read_ahead(traversal->store, &traversal->pending, node);
			n = traversal->targets(traversal->arg, node, targets);
			CHECK_FOR_INTERRUPTS();
			node_set_remove(&traversal->pending, node);
			traversal->npending--;
			for (int i = 0; i < n; i++)
				traversal_mark(traversal, targets[i]);
		}
	}
	traversal->first = PG_UINT64_MAX;
}

void
traversal_end(Traversal *traversal)
{
	pfree(traversal->pending.words);
}
