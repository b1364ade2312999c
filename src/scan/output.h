/*
 * output.h: rows that have passed the filter and wait to be returned, in order of distance.
 */
#ifndef HNSWC_OUTPUT_H
#define HNSWC_OUTPUT_H

#include "postgres.h"

#include "storage/itemptr.h"
#include "utils/tuplesort.h"

typedef struct OutputRow
{
	double dist;
	int64 number; /* orders rows of equal distance */
	ItemPointerData tid;
	bool out_of_order; /* found after a farther row of an earlier page */
} OutputRow;

typedef struct ScanOutput
{
	MemoryContext cxt;
	double memory; /* maximum size of `rows`, in bytes */
	OutputRow *rows;
	int n;
	int size;
	int next; /* to be returned */
	int64 nadded;
	Tuplesortstate *spill; /* has the rows if they do not fit in memory; else NULL */
	TupleTableSlot *slot;  /* for `spill` */
} ScanOutput;

/* Initializes an empty output that allocates in `cxt`. Call output_reset() before that is reset. */
extern void output_init(ScanOutput *output, MemoryContext cxt, double memory);
/* Removes all rows. */
extern void output_reset(ScanOutput *output);
/* Adds a row. Not allowed between output_sort() and output_reset(). */
extern void output_add(ScanOutput *output, const ItemPointerData *tid, double dist,
					   bool out_of_order);
/* Sorts the rows by distance. Equally far ones stay in the order in which they were added. */
extern void output_sort(ScanOutput *output);
/* Returns the next of the sorted rows in *row. Returns false at the end. */
extern bool output_next(ScanOutput *output, OutputRow *row);

#endif /* HNSWC_OUTPUT_H */
