/*
 * inverted_walk.h: visits all rows of an index, while other sessions may replace its parts.
 */
#ifndef HNSWC_INVERTED_WALK_H
#define HNSWC_INVERTED_WALK_H

#include "postgres.h"

#include "inverted/inverted_segment.h"

/* Returns true if a pending row has this kind, and a key of the set unless that is NULL. */
static inline bool
inverted_row_is_among(const InvertedRow *row, TermTag kind, const KeySet *keys)
{
	return row->kind == kind && (keys == NULL || key_set_has(keys, row->key));
}

/* Visits the pending rows, and then the segments by ascending id. Unnamed fields start as zeros. */
typedef struct InvertedWalk
{
	InvertedStore *store;
	void (*visit_row)(struct InvertedWalk *walk, const PendingCursor *cursor); /* may be NULL */
	/* Returns false if a page of the segment has been reused. */
	bool (*visit_segment)(struct InvertedWalk *walk, const InvertedSegment *segment);
	void *arg;
	bool reads_only_dictionaries;
	bool is_stopped;  /* set by a visitor that needs no further segments */
	int nattempts;    /* if more than 1, rows may have been visited twice */
	int nsegments;    /* in the directory that was read last */
	bool has_pending; /* all pending rows have been visited */
	uint64 last_id;   /* of the last segment that has been visited */
} InvertedWalk;

/*
 * Visits each row that is in the index before and after the call at least once. A further call
 * visits the segments that have been written since. Allocates in the current context.
 */
extern void inverted_walk(InvertedWalk *walk);
/* Returns the number of pages in use that belong to no segment, after a walk. */
extern BlockNumber inverted_other_pages(const InvertedWalk *walk);

typedef struct SegmentCounts
{
	SegmentRef ref;
	uint32 nremoved; /* rows */
} SegmentCounts;

typedef struct InvertedCounts
{
	bool reads_tids;
	double nrows;    /* that have a distance, and have not been removed */
	double npending; /* pending rows among them */
	double npages;   /* in use */
	List *segments;  /* of SegmentCounts */
} InvertedCounts;

/*
 * Counts the rows and pages. Unless `reads_tids` is set, the removed rows of segments count, too.
 * Rows that are moved meanwhile may be counted twice. Allocates in the current context.
 */
extern InvertedCounts inverted_count_rows(InvertedStore *store, bool reads_tids);

#endif /* HNSWC_INVERTED_WALK_H */
