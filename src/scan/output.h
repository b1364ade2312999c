/*
 * output.h: rows that have passed the filter and wait to be returned, in order of distance.
 */
#ifndef HNSWC_OUTPUT_H
#define HNSWC_OUTPUT_H

#include "postgres.h"

#include "storage/itemptr.h"
#include "utils/tuplesort.h"

/* A row that has passed the filter and waits to be returned by the scan. */
typedef struct OutputRow
{
	double dist;
	int64 number; /* sequence number of output_add(); orders rows of equal distance */
	ItemPointerData tid;
	/*
	 * The row was found after a farther one, and after the first LIMIT rows, so a query with a
	 * smaller OFFSET may not find it. To keep pagination consistent it is dropped, unless the scan
	 * runs out of other rows.
	 */
	bool out_of_order;
} OutputRow;

/* Buffer that sorts the rows that have passed the filter by distance, for the scan to return. */
typedef struct ScanOutput
{
	MemoryContext cxt;
	double memory; /* maximum size of `rows`, in bytes */
	OutputRow *rows;
	int n;
	int size;
	int next; /* index in `rows` of the next row to return */
	int64 nadded;
	double floor;          /* rows that are added with a smaller distance are out of order */
	int64 nin_order;       /* number of rows since the last reset that are not out of order */
	Tuplesortstate *spill; /* has the rows if they do not fit in memory; else NULL */
	TupleTableSlot *slot;  /* passes rows to and from `spill` */
} ScanOutput;

/*
 * Initializes an empty output that allocates in `cxt`, and spills beyond `memory` bytes. Call
 * output_reset() before `cxt` is reset, to close temporary files.
 */
extern void output_init(ScanOutput *output, MemoryContext cxt, double memory);
/* Removes all rows. */
extern void output_reset(ScanOutput *output);
/* Adds a row. Not allowed between output_sort() and output_reset(). */
extern void output_add(ScanOutput *output, const ItemPointerData *tid, double dist);
/* Sorts the rows by distance. Equally far ones stay in the order in which they were added. */
extern void output_sort(ScanOutput *output);
/* Returns the next of the sorted rows in *row. Returns false at the end. */
extern bool output_next(ScanOutput *output, OutputRow *row);

#endif /* HNSWC_OUTPUT_H */
