/*
 * inverted_stats.c: hnswc_stats(), hnswc_estimate() and hnswc_prewarm() for an inverted index.
 *
 * A search may need any page that is in use, so all of them should stay in memory.
 */
#include "postgres.h"

#include <math.h>

#include "admin/admin.h"
#include "inverted/inverted.h"
#include "inverted/inverted_walk.h"
#include "inverted/inverted_write.h"
#include "type/sparsevec.h"

/*
 * The distinct terms among n postings of a text are about VOCABULARY_FACTOR * sqrt(n) (Heaps,
 * "Information Retrieval", 1978). The factor fits the sentences of `bench/run sparse`.
 */
#define VOCABULARY_FACTOR 60

/* Mean bytes of an English word: in memory, and in a dictionary. */
#define WORD_BYTES 9
#define DICTIONARY_ENTRY_BYTES 6

/* If the TIDs take more pages, they are only read for an exact count. */
#define MAX_COUNTED_PAGES 1000

void
inverted_count(Relation index, bool exact, IndexStats *result)
{
	double estimate = state_estimate_rows(state_get(index));
	BlockNumber nblocks;
	InvertedStore store;
	InvertedCounts counts;
	double nremoved = 0;
	ListCell *cell;

	inverted_store_init(&store, index, state_get(index));
	result->sampled = !exact && estimate > MAX_COUNTED_PAGES * ROWS_PER_PAGE(store.has_norms);
	counts = inverted_count_rows(&store, !result->sampled);
	nblocks = RelationGetNumberOfBlocks(index);
	foreach (cell, counts.segments)
		nremoved += ((const SegmentCounts *) lfirst(cell))->nremoved;
	result->rows = result->sampled ? Min(estimate, counts.nrows) : counts.nrows;
	result->memory_pages = Min(counts.npages, nblocks);
	details_add_number(&result->details, "segments", list_length(counts.segments));
	details_add_number(&result->details, "pending", counts.npending);
	details_add_number(&result->details, "removed", nremoved + counts.nrows - result->rows);
	details_add_bytes(&result->details, "other_bytes", nblocks - result->memory_pages);
	/* the next merge needs room for one segment */
	if (nblocks - result->memory_pages - SEGMENT_MAX_PAGES > REINDEX_FREE * nblocks)
		stats_advise_reindex(result, REINDEX_FREE_REASON);
	if (!options_of(index)->reveal_counts && ordered_key_separates(index, HNSWC_VERSION) &&
		!ordered_key_separates(index, state_get(index)->version))
		stats_advise_reindex(result, "Users under row-level security cannot use the index, because "
									 "its format may give different strings the same key.");
}

/* Returns the number of entries of a segment with this number of postings. */
static double
entries_for(double npostings)
{
	return npostings + Min(VOCABULARY_FACTOR * sqrt(npostings), npostings);
}

/* The `dims` of the parameters are the mean number of a row's terms. */
void
inverted_estimate(const IndexParams *params, double rows, IndexEstimate *estimate)
{
	double elements = params->spec.dims;
	bool has_norms = inverted_scoring(params) != SCORING_PRODUCT;
	double nsegments;
	double segment_rows;
	double entries;
	double nterms;
	double nwords; /* in a dictionary */

	if (elements > SPARSEVEC_MAX_NNZ)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("dims must be from 1 to %d, not %d", SPARSEVEC_MAX_NNZ, params->spec.dims),
				 errhint("For an inverted index, pass the average number of nonzero elements "
						 "or distinct lexemes per row.")));
	nsegments = ceil(
		Max(rows / SEGMENT_MAX_ROWS, rows * elements / SEGMENT_MAX_ENTRIES *
										 (entries_for(SEGMENT_MAX_ENTRIES) / SEGMENT_MAX_ENTRIES)));
	segment_rows = rows / Max(nsegments, 1);
	entries = entries_for(segment_rows * elements);
	nterms = entries - segment_rows * elements;
	nwords = inverted_has_dictionary(params) ? nterms : 0;
	estimate->pages = estimate->memory_pages =
		FIRST_PENDING_BLOCK + 1 + ceil(nsegments / SEGMENTS_PER_PAGE) +
		nsegments * (1 + ceil(segment_rows / ROWS_PER_PAGE(has_norms)) +
					 ceil(entries / (ENTRIES_PER_PAGE - 1)) +
					 ceil(nwords * DICTIONARY_ENTRY_BYTES / PART_SIZE));
	estimate->build_bytes =
		inverted_batch_memory(segment_rows * elements, nterms, nwords * WORD_BYTES);
	details_add_number(&estimate->details, "segments", nsegments);
}

typedef struct Prewarm
{
	PrewarmWhat what;
	BlockNumber npages; /* of segments, that have been read */
} Prewarm;

/* InvertedWalk.visit_segment. The walk itself has read the root, and reads the pending rows. */
static bool
prewarm_segment(InvertedWalk *walk, const InvertedSegment *segment)
{
	Prewarm *prewarm = walk->arg;
	PageReader *reader = &walk->store->reader;
	List *blocks = prewarm->what == PREWARM_UPPER ? list_make1_int((int) segment->ref.root)
												  : inverted_segment_blocks(segment);
	ListCell *cell;

	if (blocks == NIL)
		return false;
	for_each_from(cell, blocks, 1)
	{
		CHECK_FOR_INTERRUPTS();
		reader_unpin(reader, reader_pin(reader, lfirst_int(cell), PAGE_IMMUTABLE));
	}
	prewarm_with_priority(reader->rel, segment->ref.root);
	prewarm->npages += list_length(blocks);
	list_free(blocks);
	return true;
}

BlockNumber
inverted_prewarm(PageReader *reader, PrewarmWhat what)
{
	Prewarm prewarm = {.what = what};
	InvertedStore store;
	InvertedWalk walk = {.store = &store, .visit_segment = prewarm_segment, .arg = &prewarm};

	inverted_store_init(&store, reader->rel, reader->state);
	inverted_walk(&walk);
	return prewarm.npages + inverted_other_pages(&walk);
}
