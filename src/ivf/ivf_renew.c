/*
 * ivf_renew.c: gives entries that would be requantized their exact vectors from the table.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_proc.h"
#include "commands/vacuum.h"
#include "compat.h"
#include "query/expression.h"
#include "ivf/ivf_renew.h"
#include "index/vector_reader.h"
#include "nodes/makefuncs.h"
#include "optimizer/clauses.h"

/* Number of rows whose pages of the table are requested ahead. */
#define PREFETCH_ROWS 32

/* An entry whose row is read. */
typedef struct WantedRow
{
	RowTarget row; /* first its TID, by which rows are sorted */
	uint32 entry;
} WantedRow;

bool
ivf_can_renew(Relation index)
{
	Query *query = makeNode(Query);

	if (!expr_is_built_in((Node *) element_expression(index)))
		return false;
	/* even the leader of a parallel VACUUM must not call a function that is PARALLEL UNSAFE */
	query->targetList = list_make1(makeTargetEntry(element_expression(index), 1, NULL, false));
	return !IsInParallelMode() || max_parallel_hazard(query) != PROPARALLEL_UNSAFE;
}

static int
compare_tids(const void *a, const void *b)
{
	return ItemPointerCompare((ItemPointer) a, (ItemPointer) b);
}

void
ivf_renew_entries(Relation heap, IvfEntries *entries, const float *centroid)
{
	IvfStore *store = entries->store;
	VectorReader *table =
		vector_reader_open(heap, store->reader.rel, store->ivf->params->spec.dims);
	WantedRow *wanted = palloc_extended(entries->n * sizeof(WantedRow), MCXT_ALLOC_HUGE);
	uint32 n = 0;

	for (uint32 i = 0; i < entries->n; i++)
		if (ivf_entry_is_requantized(entries, i, centroid) && !entries->sources[i].is_killed)
			wanted[n++] = (WantedRow){ivf_entry_row(entries, i), i};
	qsort(wanted, n, sizeof(WantedRow), compare_tids);
	for (uint32 i = 0, ahead = 0; i < n; i++)
	{
		const float *vector;

		VACUUM_DELAY_POINT();
		for (; ahead < Min(i + PREFETCH_ROWS, n); ahead++)
			vector_reader_prefetch(table, &wanted[ahead].row.tid);
		if ((vector = vector_reader_read(table, wanted[i].row)) != NULL)
			ivf_entry_set_exact(entries, wanted[i].entry, vector);
	}
	vector_reader_close(table);
}
