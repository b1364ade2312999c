/*
 * vectorless.c: returns the rows with a zero vector, and then those with a null one, after a scan
 * has run out of others.
 *
 * A table that is being filled with embeddings may have millions of such rows, of which a LIMIT
 * needs a few. So they are returned in batches that grow. Each batch starts at the beginning of its
 * source, and skips the rows of earlier ones. So no position has to be kept between two calls.
 */
#include "postgres.h"

#include <float.h>
#include <math.h>

#include "query/left_out.h"
#include "scan/executor_internals.h"
#include "scan/table_reader.h"

/* Factor by which the batches grow, so that all earlier ones cost a third of the last. */
#define BATCH_GROWTH 4

/* Returns true if the batch is of null vectors, because no zero vector is left. */
static bool
wants_nulls(const VectorScan *so)
{
	return !(so->vectorless.kinds & LEFT_OUT_NO_ZERO);
}

static bool
has_room(const VectorScan *so)
{
	return so->output.nin_order < so->vectorless.wanted;
}

/* Returns true if a row has not been tested yet, and notes that it is now. */
static bool
is_new(VectorScan *so, const ItemPointerData *tid)
{
	if (tidset_has(so->vectorless.tested, tid))
		return false;
	/* the set's memory grows with the greatest block number */
	internals_check_row(so, tid);
	tidset_add(so->vectorless.tested, tid);
	return true;
}

static void
add_row(VectorScan *so, const ItemPointerData *tid)
{
	output_add(&so->output, tid, wants_nulls(so) ? INFINITY : DBL_MAX);
}

bool
vectorless_add(VectorScan *so, RowPlace place, const ItemPointerData *tid)
{
	CHECK_FOR_INTERRUPTS();
	if (is_new(so, tid) && rows_test(so, place, tid))
		add_row(so, tid);
	return has_room(so);
}

/* Adds the row in so->table->slot, if it passes the filter and has the batch's kind of vector. */
static void
add_if_wanted(VectorScan *so, const ItemPointerData *tid)
{
	Relation index = so->desc->indexRelation;
	AttrNumber column = index->rd_index->indkey.values[element_column(index)];
	double dist;

	if ((column == 0 || slot_attisnull(so->table->slot, column) == wants_nulls(so)) &&
		rows_examine(so, FROM_TABLE, &dist) == (wants_nulls(so) ? ROW_IS_NULL : ROW_IS_ZERO) &&
		is_new(so, tid))
		add_row(so, tid);
}

static void
add_from_tid_set(VectorScan *so, const TidSet *rows)
{
	ItemPointerData tid;

	for (TidCursor cursor = {0}; has_room(so) && tidset_read(rows, &cursor, &tid, 1) > 0;)
	{
		tidset_read_ahead(rows, &cursor, &so->table_pages, &tid);
		if (rows_fetch(so, (RowPlace){NODE_NONE}, &tid))
			add_if_wanted(so, &tid);
	}
	ExecClearTuple(so->table->slot);
}

static void
add_from_table(VectorScan *so)
{
	TableCursor cursor = {0};
	ItemPointerData tid;

	while (has_room(so))
	{
		if (!internals_next_row(so, &cursor, so->table->slot, &tid))
			return;
		add_if_wanted(so, &tid);
	}
	internals_stop_cursor(so, &cursor, so->table->slot);
}

/* Returns true if the scan has a condition on the vector: IS NOT NULL or @@. */
static bool
excludes_nulls(const VectorScan *so)
{
	for (int i = 0; i < so->nkeys; i++)
		if (so->keys[i].sk_attno > so->state->params.nkeys)
			return true;
	return false;
}

bool
vectorless_fill_output(VectorScan *so)
{
	VectorlessRows *rows = &so->vectorless;
	MemoryContext old;

	if (excludes_nulls(so))
		rows->kinds &= ~LEFT_OUT_NO_NULL;
	if (rows->kinds == 0)
		return false;
	output_reset(&so->output);
	rows->wanted = Max(so->order.first, BATCH_GROWTH * rows->wanted);
	if (rows->tested == NULL)
		rows->tested = tidset_create(so->scan_cxt);
	old = MemoryContextSwitchTo(so->scan_cxt);
	if (so->state->stores_vectorless && rows_may_return_all(so))
		so->methods->add_vectorless(so, wants_nulls(so));
	else if (so->results.tid_set != NULL)
		add_from_tid_set(so, so->results.tid_set);
	/* the scan has already read the whole index, so reading the table does not cost much more */
	else if (so->state->params.nkeys == 0 && rows_may_read_table(so))
		add_from_table(so);
	MemoryContextSwitchTo(old);
	if (has_room(so))
	{
		rows->kinds &= wants_nulls(so) ? 0 : LEFT_OUT_NO_NULL;
		rows->wanted = 0;
	}
	output_sort(&so->output);
	return true;
}
