/*
 * ivf_prewarm.c: reads a part of an ivfflat index into shared buffers, for hnswc_prewarm().
 */
#include "postgres.h"

#include "admin/admin.h"
#include "ivf/ivf.h"

/*
 * IvfWalk.visit: reads the pages of a list before those of its vectors, and counts them. A walk
 * without leaves gives them priority.
 */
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
		{
			reader_unpin(reader, reader_pin(reader, segment.ref.block + i,
											i == 0 ? PAGE_SEGMENT : PAGE_SEGMENT_REST));
			if (walk->min_level > 0)
				prewarm_with_priority(reader->rel, segment.ref.block + i);
		}
		*(BlockNumber *) walk->arg += npages;
		if (next.block == 0 || !ivf_segment_open(walk->store, next, 0, &segment))
			return true;
	}
}

/*
 * Reads the lists from a level up, and then the pages before all lists. Returns the number of
 * pages.
 */
static BlockNumber
read_levels(IvfStore *store, int min_level)
{
	BlockNumber npages = store->ivf->first_block;
	IvfWalk walk;

	ivf_walk_init(&walk, store, read_list, &npages);
	walk.min_level = min_level;
	ivf_walk(&walk);
	for (BlockNumber block = 0; block < store->ivf->first_block; block++)
		prewarm_with_priority(store->reader.rel, block);
	return npages;
}

BlockNumber
ivf_prewarm(PageReader *reader, PrewarmWhat what)
{
	BlockNumber nwanted = RelationGetNumberOfBlocks(reader->rel);
	BlockNumber nupper;
	IvfStore store;

	ivf_store_init(&store, reader->rel, reader->state);
	for (BlockNumber block = 0; what == PREWARM_ALL && block < nwanted; block++)
		page_load(reader->rel, block);
	if (what == PREWARM_NODES)
		nwanted = read_levels(&store, 0);
	nupper = read_levels(&store, 1);
	return what == PREWARM_UPPER ? nupper : nwanted;
}
