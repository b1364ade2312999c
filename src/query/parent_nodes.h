/*
 * parent_nodes.h: the interface between an index scan and a score node or join node above it.
 *
 * Both nodes are custom scans. A score node sorts by an expression of a distance and other columns.
 * A join node is above a search whose rows are filtered by joins. ScoreReader or JoinFilter is the
 * first field of the node's executor state, and only the node writes it. A scan reads the fields
 * and calls the functions. A node has one scan for each partition.
 */
#ifndef HNSWC_PARENT_NODES_H
#define HNSWC_PARENT_NODES_H

#include "postgres.h"

#include "nodes/execnodes.h"

struct PageReader;
struct TidSet;

/*
 * Tells which rows an index scan had returned when it ran out of rows. For the scans of several
 * partitions, the greatest value applies to the whole table.
 */
typedef enum ScanEnd
{
	SCAN_END_UNKNOWN,      /* no scan has reported that it ran out of rows */
	SCAN_END_ALL_ROWS,     /* all rows that pass the filter */
	SCAN_END_INDEXED_ROWS, /* all rows that pass the filter, except null and zero vectors */
} ScanEnd;

/*
 * The part of a score node that the index scans below it use. The node (planner/score) sorts their
 * rows, so they may return out-of-order rows.
 */
typedef struct ScoreReader
{
	CustomScanState css;
	double rows; /* number of rows that a scan should find and sort at a time, as for a LIMIT */

	/*
	 * Subtracts `rows` from the number of rows that the node's scans may still read (the budget).
	 * Rows that filters and joins drop count too. Returns false if the budget is exceeded: the scan
	 * then has to end, and the node runs its exact plan. Pass 0 to test the budget, and INFINITY to
	 * force the exact plan.
	 */
	bool (*charge)(struct ScoreReader *score, double rows);
	/*
	 * Tells the node that a scan has no more rows, and whether it may have omitted rows with null
	 * or zero vectors, which the index does not store.
	 */
	void (*note_end)(struct ScoreReader *score, ScanEnd end);
} ScoreReader;

/*
 * The work of an index scan since its last call of JoinFilter.report. The join node uses it to
 * decide how long to run its pre-filter subplan. The unit of costs is a visit of one graph node
 * (scan/strategy.h).
 */
typedef struct ScanReport
{
	double nrows; /* rows that the scan's filter or the joins have tested */
	double work;  /* cost of finding the `nrows` rows, in visits of graph nodes */
	/* Cost of searching the index for the next batch of rows; 0 in the middle of a batch. */
	double next_step;
	bool may_end_soon; /* a threshold on the distance may end the scan at any time */
} ScanReport;

/*
 * The part of a join node that the vector index scans below it use. The node (planner/join) tells
 * the scans which of their rows pass the joins.
 */
typedef struct JoinFilter
{
	CustomScanState css;
	double selectivity; /* planner's estimate of the fraction of rows that pass the joins */
	/*
	 * A scan may return a row only to learn whether it passes the joins (a precheck). If it fails,
	 * the scan need not read its vector for the exact distance.
	 */
	bool allows_prechecks;

	/*
	 * Called before a scan returns a row. If `is_precheck` is set, the node does not output the
	 * row.
	 */
	void (*begin_row)(struct JoinFilter *join, bool is_precheck);
	/*
	 * Called when the scan is asked for its next row. Returns true if the scan's previous row has
	 * passed the joins.
	 */
	bool (*end_row)(struct JoinFilter *join);

	/*
	 * Lets the node run its pre-filter subplan, which collects the TIDs of the rows that pass the
	 * joins, for a limited time that grows with the scan's work in `report`. So a search that ends
	 * quickly does not pay for the whole subplan. Returns the TID set for `table` once the subplan
	 * has finished, and NULL before.
	 */
	const struct TidSet *(*report)(struct JoinFilter *join, ScanReport report,
								   struct PageReader *table);
} JoinFilter;

#endif /* HNSWC_PARENT_NODES_H */
