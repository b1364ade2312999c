/*
 * parent_nodes.h: the interface between an index scan and a score node or join node above it.
 *
 * Each struct is the first field of the node's executor state, and only the node writes it. A scan
 * reads the fields and calls the functions. A node has one scan for each partition.
 */
#ifndef HNSWC_PARENT_NODES_H
#define HNSWC_PARENT_NODES_H

#include "postgres.h"

#include "nodes/execnodes.h"

struct PageReader;
struct TidSet;

/* The rows that scans have returned when they end. Of several scans, the greatest value counts. */
typedef enum ScanEnd
{
	SCAN_END_UNKNOWN,      /* no scan has ended */
	SCAN_END_ALL_ROWS,     /* all rows that pass the filter */
	SCAN_END_INDEXED_ROWS, /* the same, except for nulls and zero vectors */
} ScanEnd;

/* A score node (planner/score). It sorts all rows, so scans may return them out of order. */
typedef struct ScoreReader
{
	CustomScanState css;
	double rows; /* number of rows that a scan should sort at a time */

	/*
	 * Charges rows to the node's budget, including rows that filters and joins drop. Returns false
	 * if the budget is exceeded: the scan then has to end, and the node runs its exact plan. Pass 0
	 * to ask, and INFINITY to give up.
	 */
	bool (*charge)(struct ScoreReader *score, double rows);
	/* Tells the node that a scan has no more rows. */
	void (*note_end)(struct ScoreReader *score, ScanEnd end);
} ScoreReader;

/* The progress of one scan since its last report. Costs have the unit of scan/strategy.h. */
typedef struct ScanReport
{
	double nrows;     /* rows that the scan's filter or the joins have tested */
	double work;      /* cost of finding these rows */
	double next_step; /* cost of the search step that would follow; 0 within a step */
	bool has_cutoff;  /* a threshold on the distance may end the scan at any time */
} ScanReport;

/* A join node (planner/join). It tells its scans which of their rows pass the joins. */
typedef struct JoinFilter
{
	CustomScanState css;
	double selectivity;    /* expected fraction of the table's rows that pass, by the planner */
	bool allows_prechecks; /* a scan may return a row only to learn whether it passes the joins */

	/* Called before a scan returns a row. The node discards the row if `is_precheck` is set. */
	void (*begin_row)(struct JoinFilter *join, bool is_precheck);
	/* Called when the scan is asked for its next row. Returns true if the last one has passed. */
	bool (*end_row)(struct JoinFilter *join);

	/*
	 * Lets the node collect the TIDs of the rows that pass the joins, for as long as the reported
	 * work justifies. Returns the TIDs in `table` once the node has all of them, and NULL before.
	 */
	const struct TidSet *(*report)(struct JoinFilter *join, ScanReport report,
								   struct PageReader *table);
} JoinFilter;

#endif /* HNSWC_PARENT_NODES_H */
