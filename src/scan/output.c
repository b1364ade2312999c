/*
 * output.c: rows that have passed the filter and wait to be returned, in order of distance.
 *
 * A search finds rows only approximately in order. So the rows that the query is known to need are
 * collected and sorted before the first one is returned. If they take more memory than the scan may
 * use, PostgreSQL sorts them in temporary files.
 */
#include "postgres.h"

#include <math.h>

#include "catalog/pg_operator_d.h"
#include "catalog/pg_type_d.h"
#include "compat.h"
#include "executor/tuptable.h"
#include "scan/output.h"
#include "utils/guc.h"
#include "utils/memutils.h"

/* Initial capacity of ScanOutput.rows, in rows. */
#define FIRST_SIZE 16

void
output_init(ScanOutput *output, MemoryContext cxt, double memory)
{
	*output = (ScanOutput){cxt, memory, .floor = -INFINITY};
}

void
output_reset(ScanOutput *output)
{
	if (output->spill != NULL)
		tuplesort_end(output->spill);
	output->spill = NULL;
	output->n = output->next = 0;
	output->floor = -INFINITY;
	output->nin_order = 0;
}

/*
 * Starts a tuplesort for rows that exceed the memory limit. It sorts by distance, then by the order
 * in which the rows were added.
 */
static void
begin_spill(ScanOutput *output)
{
	static const Oid types[] = {FLOAT8OID, INT8OID, TIDOID, BOOLOID};
	MemoryContext old = MemoryContextSwitchTo(output->cxt);
	TupleDesc desc = CreateTemplateTupleDesc(lengthof(types));
	AttrNumber keys[] = {1, 2};
	Oid operators[] = {Float8LessOperator, Int8LessOperator};
	Oid collations[] = {InvalidOid, InvalidOid};
	bool nulls_first[] = {false, false};

	for (int i = 0; i < lengthof(types); i++)
		TupleDescInitEntry(desc, i + 1, NULL, types[i], -1, 0);
	TupleDescFinalize(desc);
	output->slot = MakeSingleTupleTableSlot(desc, &TTSOpsMinimalTuple);
	output->spill =
		tuplesort_begin_heap(desc, lengthof(keys), keys, operators, collations, nulls_first,
							 (int) Min(output->memory / 1024, MAX_KILOBYTES), NULL, TUPLESORT_NONE);
	MemoryContextSwitchTo(old);
}

/* Moves all rows from output->rows to the tuplesort. */
static void
spill_rows(ScanOutput *output)
{
	TupleTableSlot *slot = output->slot;

	for (const OutputRow *row = output->rows; row < output->rows + output->n; row++)
	{
		Datum values[] = {Float8GetDatum(row->dist), Int64GetDatum(row->number),
						  PointerGetDatum(&row->tid), BoolGetDatum(row->out_of_order)};

		ExecClearTuple(slot);
		memcpy(slot->tts_values, values, sizeof(values));
		memset(slot->tts_isnull, false, lengthof(values));
		tuplesort_puttupleslot(output->spill, ExecStoreVirtualTuple(slot));
	}
	output->n = 0;
}

void
output_add(ScanOutput *output, const ItemPointerData *tid, double dist)
{
	bool out_of_order = dist < output->floor;
	Size doubled = 2 * output->size * sizeof(OutputRow);

	Assert(output->next == 0 && !isnan(dist));
	if (output->rows == NULL)
	{
		output->rows = MemoryContextAlloc(output->cxt, FIRST_SIZE * sizeof(OutputRow));
		output->size = FIRST_SIZE;
	}
	else if (output->n == output->size && doubled <= Min(output->memory, MaxAllocSize))
	{
		output->rows = repalloc(output->rows, doubled);
		output->size *= 2;
	}
	else if (output->n == output->size)
	{
		if (output->spill == NULL)
			begin_spill(output);
		spill_rows(output);
	}
	output->rows[output->n++] = (OutputRow){dist, output->nadded++, *tid, out_of_order};
	output->nin_order += !out_of_order;
}

static int
row_compare(const void *a, const void *b)
{
	const OutputRow *x = a;
	const OutputRow *y = b;

	if (x->dist != y->dist)
		return x->dist < y->dist ? -1 : 1;
	return (x->number > y->number) - (x->number < y->number);
}

void
output_sort(ScanOutput *output)
{
	if (output->spill != NULL)
	{
		spill_rows(output);
		tuplesort_performsort(output->spill);
	}
	else if (output->n > 1)
		qsort(output->rows, output->n, sizeof(OutputRow), row_compare);
}

bool
output_next(ScanOutput *output, OutputRow *row)
{
	TupleTableSlot *slot = output->slot;

	if (output->next < output->n)
	{
		Assert(output->next == 0 ||
			   output->rows[output->next - 1].dist <= output->rows[output->next].dist);
		*row = output->rows[output->next++];
		return true;
	}
	if (output->spill == NULL || !tuplesort_gettupleslot(output->spill, true, false, slot, NULL))
		return false;
	slot_getallattrs(slot);
	*row = (OutputRow){DatumGetFloat8(slot->tts_values[0]), DatumGetInt64(slot->tts_values[1]),
					   *(ItemPointer) DatumGetPointer(slot->tts_values[2]),
					   DatumGetBool(slot->tts_values[3])};
	return true;
}
