/*
 * ivf_scan.c: reads the inverted lists of an ivfflat index, the nearest ones first.
 *
 * A step reads the nearest ivfflat.probes lists that have not been read, and measures the codes of
 * all their elements. If a filter drops rows, a step reads more lists. The next lists may have rows
 * that are nearer than some that have been returned.
 *
 * The lists of a step are read in parallel, one page of each at a time: while a page is measured,
 * the next pages of the other lists are read ahead from disk.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include <math.h>

#include "ivf/ivf.h"
#include "miscadmin.h"
#include "store/optimistic.h"
#include "scan/strategy.h"

/*
 * The nearest lists are found among the centroids of the nearest groups.  These constants limit how
 * many centroids are measured: the minimum, and the number for each list that is read.
 */
#define MIN_MEASURED 1024
#define MEASURED_PER_PROBE 4
/*
 * If a share of s of all rows passes a filter, a search reads pow(s, -PROBES_EXPONENT) times the
 * lists. For rows that pass at random, 0.17 keeps the recall. 0.3 also keeps it for most filters
 * that depend on the distance (bench/run --method ivfflat --filter grid).
 */
#define PROBES_EXPONENT 0.3
/*
 * Number of results after which the strategy is asked again: the rows of the nearest lists may all
 * fail a filter or a join.
 */
#define RESULTS_PER_CHECK 100

typedef struct ListSource
{
	CandidateSource source; /* first: CandidateSource is cast to ListSource */
	ListFinder *finder;
	bool *read;   /* by list number: true if the list has been read */
	uint32 nread; /* lists that have been read */
	uint32 nnear; /* lists in finder->near, none of which has been read */
} ListSource;

/* Measures the elements of a page. */
static void
measure_page(HnswScan *so, Buffer buffer)
{
	const PageLayout *layout = &so->state->layout;
	BlockNumber block = BufferGetBlockNumber(buffer);
	Page page = BufferGetPage(buffer);
	uint32 used = page_used(&so->pages->reader, block, page);
	const void *codes[BLCKSZ / sizeof(Slot)];
	float dist[BLCKSZ / sizeof(Slot)];
	Candidate *out = queue_reserve(so, (int) used);
	int n = 0;

	for (uint32 i = 0; i < used; i++)
	{
		Slot *slot = page_slot(layout, page, i);

		if (!slot_is_live(slot))
			continue;
		codes[n] = slot_code(layout, slot);
		out[n++] =
			(Candidate){.node = node_address(layout, block, i), .generation = slot->generation};
	}
	code_distances(so->query.by_code, codes, n, dist, NULL);
	for (int i = 0; i < n; i++)
		out[i].dist = isnan(dist[i]) ? INFINITY : dist[i];
	queue_added(so, n);
	so->counters.nodes += n;
}

/* Reads the nearest n lists of finder->near. */
static void
read_lists(ListSource *lists, HnswScan *so, uint32 n)
{
	PageReader *reader = &so->pages->reader;
	ListCursor *cursors = MemoryContextAlloc(so->scan_cxt, n * sizeof(ListCursor));

	for (uint32 i = 0; i < n; i++)
	{
		lists->read[lists->finder->near[i].node] = true;
		(void) ivf_list_open(reader, lists->finder->near[i].node, &cursors[i]);
	}
	while (n > 0)
	{
		uint32 left = 0;

		for (uint32 i = 0; i < n; i++)
		{
			Buffer buffer;

			reader_fetch(reader, cursors[i + 1 < n ? i + 1 : 0].next, 0, BLCKSZ);
			buffer = ivf_next_page(reader, &cursors[i]);
			if (!BufferIsValid(buffer))
				continue;
			measure_page(so, buffer);
			page_unlock(buffer);
			/* its turn comes after the other lists, so it can be read from disk meanwhile */
			reader_fetch(reader, cursors[i].next, 0, 0);
			cursors[left++] = cursors[i];
			CHECK_FOR_INTERRUPTS();
		}
		n = left;
	}
	pfree(cursors);
}

/* Fills finder->near with the nearest lists, at least `least`, and removes those already read. */
static void
find_lists(ListSource *lists, HnswScan *so, uint32 least)
{
	Candidate *near = lists->finder->near;
	uint32 n = ivf_lists_near(lists->finder, so->query.vector, least);

	lists->nnear = 0;
	for (uint32 i = 0; i < n; i++)
		if (!lists->read[near[i].node])
			near[lists->nnear++] = near[i];
}

/*
 * Returns how many times ivfflat.probes lists a step reads because of the query's filter. The fewer
 * rows pass, the farther away are the nearest of them, and the more lists they are in. If fewer
 * rows pass near the query than on average, the step looks for the same number of passing rows.
 */
static double
filter_factor(const HnswScan *so)
{
	double share = scan_observed_selectivity(so);
	double planned = Max(scan_planned_selectivity(so), share);

	return planned / share * pow(planned, -PROBES_EXPONENT);
}

/*
 * Returns how many lists the next step reads: ivfflat.probes, and more if a filter drops rows.
 * ivfflat.max_probes limits all steps together.
 */
static uint32
next_probes(const ListSource *lists, const HnswScan *so)
{
	uint32 most = Min(so->state->shape.nlists, Max(so->settings.max_probes, so->settings.probes));
	double probes = so->settings.probes;

	if (so->settings.iterative_scan != ITERATIVE_SCAN_OFF)
		probes *= filter_factor(so);
	else if (lists->nread > 0)
		return 0;
	return lists->nread >= most ? 0 : (uint32) Min(ceil(probes), most - lists->nread);
}

static bool
list_advance(CandidateSource *source, HnswScan *so)
{
	ListSource *lists = (ListSource *) source;
	uint32 nlists = so->state->shape.nlists;
	int64 before = so->counters.nodes;

	if (!source->started)
	{
		memset(lists->read, 0, nlists * sizeof(bool));
		lists->nread = lists->nnear = 0;
	}
	else if (so->results.ntaken >= source->target && source->target > 0)
	{
		/* the strategy has been asked again, and there are more results */
		source->target = so->results.ntaken + RESULTS_PER_CHECK;
		return true;
	}
	while (so->counters.nodes == before)
	{
		uint32 probes = next_probes(lists, so);

		if (probes == 0)
			return false;
		if (lists->nnear < probes)
			find_lists(lists, so,
					   lists->nread > 0
						   ? nlists
						   : (uint32) Min(Max(MIN_MEASURED, (double) MEASURED_PER_PROBE * probes),
										  nlists));
		Assert(lists->nnear >= probes);
		candidates_select(lists->finder->near, lists->nnear, probes);
		read_lists(lists, so, probes);
		so->counters.rounds++;
		so->counters.ef = (int) probes;
		lists->nread += probes;
		lists->nnear -= probes;
		memmove(lists->finder->near, lists->finder->near + probes,
				lists->nnear * sizeof(Candidate));
	}
	source->taken_before = so->results.ntaken;
	source->target = so->settings.iterative_scan == ITERATIVE_SCAN_OFF
						 ? PG_UINT64_MAX
						 : so->results.ntaken + RESULTS_PER_CHECK;
	return true;
}

static double
list_first_cost(const HnswScan *so, double wanted, double share)
{
	double fraction = Min((double) so->settings.probes / so->state->shape.nlists, 1);

	return so->keys.rows * fraction * COST_OF_LISTED_ROW;
}

CandidateSource *
ivf_source_create(HnswScan *so)
{
	ListSource *lists = palloc0(sizeof(ListSource));

	lists->source.advance = list_advance;
	lists->source.first_cost = list_first_cost;
	lists->source.node_cost = COST_OF_LISTED_ROW;
	lists->finder = ivf_finder_create(so->state);
	lists->read = palloc(so->state->shape.nlists * sizeof(bool));
	return &lists->source;
}
