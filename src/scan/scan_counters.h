/*
 * scan_counters.h: the counters of a scan. am/counters.c shows them.
 */
#ifndef HNSWC_SCAN_COUNTERS_H
#define HNSWC_SCAN_COUNTERS_H

#include "postgres.h"

#include "access/genam.h"

/* Statistics of a vector index scan, as shown by EXPLAIN and in the log of slow scans. */
typedef struct ScanCounters
{
	/* the kind of the index, which may have been dropped since the scan */
	const struct IndexKind *kind;
	Oid index;          /* the scanned index; InvalidOid if no scan has been counted */
	const char *search; /* search algorithm, such as "graph" (ScanMethods.name) */
	bool by_table;      /* the whole table was read, to collect a TID set or to sort its rows */
	bool by_bitmap;     /* a Filtered Vector Scan node supplied a TID set from other indexes */
	bool by_join;       /* a Vector Join node supplied the TID set of rows that pass the joins */
	bool has_query;     /* false: the query is NULL or a zero vector, so all distances are equal */
	int beam_width;     /* configured ef_search, or number of ivfflat lists to read */
	/* how far the search went: its last ef_search, or the number of leaves or segments read */
	int extent;
	int rounds; /* 1 for the first search, plus 1 each time it resumed for more rows */
	/* index entries that the search has read: graph nodes, ivfflat codes, or postings */
	int64 entries;
	int64 reranked;       /* candidates whose exact distance was computed */
	int64 examined;       /* rows taken from the index, whether they pass the filter or not */
	int64 out_of_order;   /* rows dropped because they were found after a farther row */
	int64 full_scan_rows; /* index entries read by a full index scan, in physical order */
	int64 table_rows;     /* heap rows read by the access method, not by the executor */
	int64 table_vectors;  /* vectors taken from heap rows, to estimate the work done */
	int64 tested;         /* rows for which the scan has evaluated the plan node's filter */
	int64 rejected;       /* those that have failed it */
	const char *hint;     /* commands that create the indexes which the filter lacks, or NULL */
	int64 blocks_hit;     /* buffer hits in the index, and in the table if the scan reads it */
	int64 blocks_read;
	bool timed;          /* the time is measured, because slow scans are logged */
	double milliseconds; /* spent in the access method */
} ScanCounters;

#endif /* HNSWC_SCAN_COUNTERS_H */
