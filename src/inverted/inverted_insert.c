/*
 * inverted_insert.c: adds one row to an inverted index.
 *
 * Locks: it only tries the maintenance lock, and otherwise leaves the work to a later insert.
 */
#include "postgres.h"

#include "inverted/inverted.h"
#include "inverted/inverted_write.h"
#include "type/sparsevec.h"

/*
 * Bytes of pending rows from which they become a segment. Each search compares these rows one by
 * one, whereas each new segment costs WAL and merges.
 */
#define PENDING_LIMIT (6 * PART_SIZE)

bool
inverted_insert(Relation heap, Relation index, IndexState *state, const IndexRow *row)
{
	InvertedStore store;

	inverted_store_init(&store, index, state);
	inverted_pending_append(&store, &row->tid,
							sparsevec_view((const SparseVector *) row->vectors.value));
	if (inverted_pending_size(&store) >= PENDING_LIMIT && locks_try_maintenance(index))
	{
		/* a merge removes at least as many segments as were added, so one of them keeps up */
		if (inverted_replace_pending(&store, PENDING_LIMIT))
			(void) inverted_replace_segments(&store, 0);
		locks_release_maintenance(index);
	}
	return true;
}
