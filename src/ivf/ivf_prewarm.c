/*
 * ivf_prewarm.c: reads a part of an ivfflat index into shared buffers, for hnsw_prewarm().
 */
#include "postgres.h"

#include "admin/admin.h"
#include "ivf/ivf.h"

/* IvfWalk.visit: reads the pages of a list before those of its vectors, and counts them. */
static bool
read_list(IvfWalk *walk, const Segment *first, const ListRef *targets)
{
	PageReader *reader = &walk->store->reader;
	Segment segment = *first;

	for (uint32 n = 1;; n++)
	{
		uint32 npages = pages_for(segment.layout->vectors, PAGE_STREAM_SIZE);
		ListRef next = ivf_segment_next(walk->store, &segment, n);

		for (uint32 i = 0; i < npages; i++)
			reader_unpin(reader, reader_pin(reader, segment.ref.block + i,
											i == 0 ? PAGE_SEGMENT : PAGE_SEGMENT_REST));
		*(BlockNumber *) walk->arg += npages;
		if (next.block == 0 || !ivf_segment_open(walk->store, next, 0, &segment))
			return true;
	}
}

BlockNumber
ivf_prewarm(PageReader *reader, PrewarmWhat what)
{
	BlockNumber nwanted;
	IvfStore store;
	IvfWalk walk;

	ivf_store_init(&store, reader->rel, reader->state, false);
	nwanted = prewarm_blocks(reader, store.ivf->first_block);
	ivf_walk_init(&walk, &store, read_list, &nwanted);
	walk.min_level = what == PREWARM_UPPER;
	ivf_walk(&walk);
	return nwanted;
}
