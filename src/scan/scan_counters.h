/*
 * scan_counters.h: the counters of a scan. am/counters.c shows them.
 */
#ifndef HNSWC_SCAN_COUNTERS_H
#define HNSWC_SCAN_COUNTERS_H

#include "postgres.h"

#include "access/genam.h"

typedef struct ScanCounters
{
	Oid index;           /* InvalidOid: no scan has ended yet */
	const char *search;  /* ScanMethods.name */
	bool by_table;       /* the scan read the table to find the rows that pass the filter */
	bool by_bitmap;      /* a filtered scan ranked all rows of its bitmap */
	bool by_join;        /* a join node supplied the set of rows that pass */
	bool has_query;      /* false: the query is NULL or a zero vector, so all distances are equal */
	int beam_width;      /* ScanSettings.beam_width */
	int used_beam_width; /* the width of the last search */
	int rounds;          /* searches, including continued ones */
	int64 nodes;         /* visited by searches, of all layers */
	int64 reranked;      /* candidates whose exact distance was computed */
	int64 examined;      /* rows taken from the index, whether they pass the filter or not */
	int64 out_of_order;  /* rows found too late for their place in the order */
	int64 full_scan_rows; /* elements read in physical order because searches found too few rows */
	int64 table_rows;     /* rows that the scan itself read from the table */
	int64 table_vectors;  /* those of them whose vector it needed */
	int64 blocks_hit;     /* blocks of the index, and of the table if the scan itself reads it */
	int64 blocks_read;
	bool timed;          /* the time is measured, because slow scans are logged */
	double milliseconds; /* spent in the access method */
} ScanCounters;

#endif /* HNSWC_SCAN_COUNTERS_H */
