/*
 * inverted_bm25_visible.c: finds the words of a query that only invisible rows have.
 *
 * An index keeps deleted rows until a VACUUM cleans it up, and has uncommitted ones. If their words
 * weighed less than unknown words, bm25_prefix_query() would spell them out. So the rows in a rare
 * word's lists are fetched from the table, until the statement's snapshot sees one.
 *
 * Locks: the share lock of one page at a time, of the index or the table. No predicate locks.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/tableam.h"
#include "compat.h"
#include "executor/tuptable.h"
#include "inverted/inverted_bm25.h"
#include "inverted/inverted_walk.h"
#include "miscadmin.h"
#include "type/bm25_terms.h"
#include "utils/snapmgr.h"

/* Maximum number of rows that are fetched for a word. A word with more rows counts as known. */
#define MAX_TESTED_ROWS 100

/* A word or prefix of the query for which no visible row has been found yet. */
typedef struct Doubt
{
	int position; /* in the query */
	int ntested;  /* number of its rows that were invisible */
	List *rows;   /* numbers of its rows in the present segment, as far as they are needed */
	bool is_known;
} Doubt;

typedef struct Probe
{
	const Bm25Weights *query;
	Doubt *doubts;
	int ndoubts;
	QueryTerms terms; /* those of `doubts` */
	Snapshot snapshot;
	/* For the index that is being read. */
	const KeySet *keys;
	Relation table;
	IndexFetchTableData *fetch;
	TupleTableSlot *slot;
} Probe;

/* Removes the words that are known from probe->doubts, and updates probe->terms. */
static void
drop_known(Probe *probe)
{
	Bm25Lexeme *lexemes = palloc(probe->ndoubts * sizeof(Bm25Lexeme));
	int n = 0;

	for (const Doubt *doubt = probe->doubts; doubt < probe->doubts + probe->ndoubts; doubt++)
		if (!doubt->is_known)
		{
			lexemes[n] = bm25_weights_lexeme(probe->query, doubt->position);
			probe->doubts[n++] = *doubt;
		}
	probe->ndoubts = n;
	if (n > 0 && n != probe->terms.vector.n)
	{
		if (probe->terms.words != NULL)
			pfree((void *) probe->terms.words);
		probe->terms = bm25_query_terms(
			(const struct varlena *) bm25_weights_make(&probe->query->constants, lexemes, n));
	}
	pfree(lexemes);
}

/*
 * Returns true if the snapshot sees a version of a row. A fetch with that snapshot would take a
 * predicate lock, so all versions are fetched, and then tested.
 */
static bool
is_visible(const Probe *probe, ItemPointerData tid)
{
	bool has_more = false;

	CHECK_FOR_INTERRUPTS();
	while (table_index_fetch_tuple(probe->fetch, &tid, SnapshotAny, probe->slot, &has_more, NULL))
	{
		if (table_tuple_satisfies_snapshot(probe->table, probe->slot, probe->snapshot))
			return true;
		if (!has_more)
			break;
	}
	return false;
}

/* Tests a row that has a doubtful word. `stored` is its TID, as the index has it on `block`. */
static void
test_row(InvertedWalk *walk, Doubt *doubt, BlockNumber block, ItemPointerData stored)
{
	const Probe *probe = walk->arg;

	doubt->is_known = doubt->ntested++ == MAX_TESTED_ROWS ||
					  (inverted_tid_is_wanted(stored, !probe->snapshot->takenDuringRecovery) &&
					   is_visible(probe, inverted_tid(walk->store, block, stored)));
}

/* InvertedWalk.visit_row */
static void
probe_pending_row(InvertedWalk *walk, const PendingCursor *cursor)
{
	Probe *probe = walk->arg;
	WordMatch match = WORD_MATCH_START;

	if (!inverted_row_is_among(&cursor->row, TAG_VALUE, probe->keys))
		return;
	while (bm25_next_match(&cursor->row.terms, &probe->terms, &match))
		if (!probe->doubts[match.position].is_known)
			test_row(walk, &probe->doubts[match.position], cursor->address.block, cursor->tid);
}

/* A ListVisitor. `arg` is Probe.doubts. A row may be in several lists of a prefix. */
static void
note_rows(void *arg, int position, const uint16 *rows, const TermWeight *weights, int n)
{
	Doubt *doubt = (Doubt *) arg + position;

	for (int k = 0; k < n && doubt->ntested + list_length(doubt->rows) <= MAX_TESTED_ROWS; k++)
		doubt->rows = list_append_unique_int(doubt->rows, rows[k]);
}

/* Tests doubt->rows until one is visible. Returns false if a page has been reused. */
static bool
test_rows(InvertedWalk *walk, const InvertedSegment *segment, Doubt *doubt)
{
	ListCell *cell;

	foreach (cell, doubt->rows)
	{
		ItemPointerData stored;
		RowPage rows;
		Buffer buffer;

		if (doubt->is_known)
			break;
		page_check_field(walk->store->reader.rel, segment->ref.root, "row of a posting",
						 lfirst_int(cell), 0, (int64) segment->ref.nrows - 1);
		buffer = inverted_segment_lock_rows(segment, lfirst_int(cell), &rows);
		if (!BufferIsValid(buffer))
			return false;
		stored = rows.tids[lfirst_int(cell) - rows.first];
		page_unlock(buffer);
		test_row(walk, doubt, rows.address.block, stored);
	}
	return true;
}

/* InvertedWalk.visit_segment */
static bool
probe_segment(InvertedWalk *walk, const InvertedSegment *segment)
{
	Probe *probe = walk->arg;
	bool is_valid =
		inverted_visit_terms(segment, probe->keys, &probe->terms, note_rows, probe->doubts);

	for (Doubt *doubt = probe->doubts; doubt < probe->doubts + probe->ndoubts; doubt++)
	{
		is_valid = is_valid && test_rows(walk, segment, doubt);
		list_free(doubt->rows);
		doubt->rows = NIL;
	}
	drop_known(probe);
	walk->is_stopped = probe->ndoubts == 0;
	return is_valid;
}

static void
probe_index(Probe *probe, Relation index)
{
	InvertedStore store;

	probe->table = table_open(index->rd_index->indrelid, NoLock);
	probe->fetch = TABLE_INDEX_FETCH_BEGIN(probe->table);
	probe->slot = table_slot_create(probe->table, NULL);
	inverted_store_init(&store, index, state_get(index));
	inverted_walk(&(InvertedWalk){.store = &store,
								  .visit_row = probe_pending_row,
								  .visit_segment = probe_segment,
								  .arg = probe});
	drop_known(probe);
	ExecDropSingleTupleTableSlot(probe->slot);
	table_index_fetch_end(probe->fetch);
	table_close(probe->table, NoLock);
}

void
inverted_bm25_forget_invisible(const List *indexes, const List *key_sets, const Bm25Weights *query,
							   const double *unlisted, double *nmatches)
{
	Probe probe = {.query = query, .doubts = palloc(query->n * sizeof(Doubt))};
	ListCell *index;
	ListCell *keys;

	/* the count of a prefix is a sum over its words, which may all be in one row */
	for (int i = 0; i < query->n; i++)
		if (nmatches[i] > 0 && unlisted[i] == 0 &&
			(nmatches[i] <= MAX_TESTED_ROWS || bm25_weights_lexeme(query, i).is_prefix))
			probe.doubts[probe.ndoubts++] = (Doubt){.position = i};
	if (probe.ndoubts == 0)
		return;
	drop_known(&probe);
	PushActiveSnapshot(ActiveSnapshotSet() ? GetActiveSnapshot() : GetTransactionSnapshot());
	probe.snapshot = GetActiveSnapshot();
	forboth(index, indexes, keys, key_sets)
	{
		probe.keys = lfirst(keys);
		if (probe.ndoubts > 0 && inverted_bm25_has_lists(lfirst(index)))
			probe_index(&probe, ((Bm25Index *) lfirst(index))->index);
	}
	PopActiveSnapshot();
	for (int i = 0; i < probe.ndoubts; i++)
		nmatches[probe.doubts[i].position] = 0;
}
