/*
 * rerank.c: re-ranking, which computes the exact distances of the nearest candidates.
 *
 * First the candidates' elements are looked up, then their vectors: in the index's vector pages or,
 * with rerank = table, in the rows of the table (table_rows.c). If the codes in the nodes are the
 * vectors, they give the distance. Copies in half precision give a lower bound, and the nearest of
 * their rows are read from the table.
 *
 * The exact distance is what the operator returns for the row, bit for bit (for L2 its square). So
 * rows come in the order that the operator gives them.
 */
#include "postgres.h"

#include "scan/scan.h"

/* Number of candidates that are re-ranked at a time: at first about enough for LIMIT 10. */
#define FIRST_BATCH 16
#define NEXT_BATCH 8

/* Returns true if the scan searches the graph of a key. */
static bool
is_key_wanted(const HnswScan *so, NodeId key)
{
	int from = 0;
	int end = so->keys.n;

	while (from < end)
	{
		int middle = from + (end - from) / 2;

		if (so->keys.graphs[middle].key == key)
			return true;
		if (so->keys.graphs[middle].key < key)
			from = middle + 1;
		else
			end = middle;
	}
	return false;
}

/*
 * Returns true if the row of a candidate will probably be read. The last candidates that are
 * re-ranked only prove that they are not among the nearest.
 */
static bool
is_row_expected(const HnswScan *so, const Candidate *candidate)
{
	return so->filter != NULL ||
		   candidate - so->queue.candidates < so->order.first + (double) so->order.nreturned;
}

bool
rerank_next(HnswScan *so)
{
	bool has_vectors = so->query.given && so->state->vector_quantizer != NULL;
	bool is_rounded = has_vectors && scan_vectors_are_rounded(so);
	ElementRef refs[FIRST_BATCH];
	const Candidate *candidates;
	int n = queue_take(so, so->queue.next == 0 ? FIRST_BATCH : NEXT_BATCH, &candidates);

	if (n == 0)
		return false;
	so->counters.reranked += n;
	page_store_elements(&so->pages->reader,
						so->query.given && !has_vectors ? so->query.by_code : NULL, candidates, n,
						refs);
	for (int i = 0; i < n; i++)
	{
		/* a row of another key is never returned, wherever a link has led */
		if (so->state->shape.nkeys > 0 && !is_key_wanted(so, refs[i].key))
			refs[i].valid = false;
		/* the element may have duplicates that pass */
		if (scan_unmark(so, &refs[i].row.heap_tid) ||
			(so->quals != NULL && !included_quals_pass(so->quals, refs[i].row.included)))
			ItemPointerSetInvalid(&refs[i].row.heap_tid);
	}
	if (has_vectors && scan_reranks_in_table(so))
	{
		rows_rerank_elements(so, candidates, refs, n);
		return true;
	}
	if (has_vectors)
		vectors_rerank(&so->pages->reader, so->query.by_vector, refs, n, so->query.vector_copy);
	for (int i = 0; i < n; i++)
		if (refs[i].valid)
		{
			double dist = is_rounded ? scan_least_dist(so, refs[i].dist) : refs[i].dist;
			ScanResult *result = results_add(so, candidates[i].node, dist, &refs[i].row.heap_tid,
											 refs[i].row.duplicates);

			result->is_bound = is_rounded;
			if (ItemPointerIsValid(&result->heap_tid) && is_row_expected(so, &candidates[i]))
				internals_prefetch_row(so, &result->heap_tid);
		}
	return true;
}
