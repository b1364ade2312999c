/*
 * ivf_scan.c: the source of a scan of an ivfflat index.
 *
 * A step finds the nearest rows in the nearest leaves, and adds them to the scan's results with
 * lower bounds of their distances. The scan reads them from the table as far as it needs them. If
 * it needs more rows, the next step starts again at the root, with more leaves and a looser
 * threshold, and adds the rows that are new. So a step holds nothing of the index that a later one
 * needs, and lists may be replaced between two steps.
 *
 * If a list is replaced during a step, the step descends again and reads the leaves that it has not
 * read. These include the successors. A row that is found twice is recognized by its TID.
 *
 * With key columns, each step reads all leaves that may have the wanted keys.
 *
 * Locks: none between two calls.
 */
#include "postgres.h"

#include <math.h>

#include "access/relscan.h"
#include "cacheline.h"
#include "common/hashfn.h"
#include "ivf/ivf.h"
#include "ivf/ivf_product.h"
#include "ivf/ivf_scan.h"
#include "ivf/ivf_search.h"
#include "quantize/metric.h"
#include "scan/strategy.h"
#include "scan/table_rows.h"

/* Without settings, a search begins with AUTO_FACTOR * nleaves^AUTO_EXPONENT leaves. */
#define AUTO_FACTOR 5.0
#define AUTO_EXPONENT 0.33
/*
 * Beyond SMALL_INDEX leaves, that is multiplied by this power of their ratio, up to a limit. It
 * keeps the recall of all kinds of queries above 0.975, in e5-384 and minilm-384.
 */
#define SMALL_INDEX 64
#define LARGE_EXPONENT 0.43
#define MAX_LARGE_FACTOR 3.6
/* It doubles them while the farther half has more than this fraction of the nearest rows. */
#define AUTO_GAIN 0.05

/*
 * Rows are dropped if their estimates exceed the threshold by this many standard deviations. Each
 * doubling of the leaves beyond the automatic number adds DEVIATIONS_PER_OCTAVE.
 */
#define DEVIATIONS 1.5
#define DEVIATIONS_PER_OCTAVE 0.3
#define MIN_DEVIATIONS 1.0
#define MAX_DEVIATIONS 4.0

/*
 * A step keeps this multiple of the wanted rows, because some may be dead or fail the filter. If a
 * fifth of sift-200k-128 is dead, searches scan 15 % fewer codes than without a reserve.
 */
#define ROWS_RESERVE 1.5

/*
 * With a filter that 1 / r of the rows pass, a third of a search's leaves is multiplied by r to the
 * power of this. That keeps the recall from 30 to 0.1 %, in sets of up to a million rows.
 */
#define FILTER_EXPONENT 0.4

/*
 * With key columns, only the error bounds limit the recall. It is at least 0.999 in minilm-384 and
 * e5-384. With 1.5 standard deviations, searches take about 5 % less time.
 */
#define ORDERED_DEVIATIONS 2.0

/* With key columns: cost of each row in the range of a step. */
#define COST_OF_ORDERED_ROW 0.055

/* Cost of a leaf of average length. */
#define COST_OF_FULL_LEAF (COST_OF_LEAF + IVF_LIST_ROWS * COST_OF_SCANNED_CODE)

typedef struct SeenRow
{
	ItemPointerData tid;
	uint16 slot; /* where the row was found: see IvfHit */
	ListRef segment;
	uint8 size_class;
	char status;
} SeenRow;

/* Memory that a step needs for each row that it keeps. Its arrays grow by doubling. */
#define BYTES_PER_HIT (2 * sizeof(IvfHit) + 2 * sizeof(SeenRow) + sizeof(ScanResult))

#define SH_PREFIX seen
#define SH_ELEMENT_TYPE SeenRow
#define SH_KEY_TYPE ItemPointerData
#define SH_KEY tid
#define SH_HASH_KEY(table, key) \
	murmurhash32(murmurhash32(ItemPointerGetBlockNumberNoCheck(&(key))) + (key).ip_posid)
#define SH_EQUAL(table, a, b) (memcmp(&(a), &(b), sizeof(ItemPointerData)) == 0)
#define SH_SCOPE static inline
#define SH_DECLARE
#define SH_DEFINE
#include "lib/simplehash.h"

typedef struct IvfSource
{
	CandidateSource source; /* first: CandidateSource is cast to IvfSource */
	IvfStore store;
	IvfSearch *search;
	float *vector;       /* the query, transformed */
	seen_hash *seen;     /* rows that have been added to the results */
	VisitedSet read;     /* ids of the leaves that this step has read */
	double nleaves;      /* number of leaves that the last step was to read */
	bool complete;       /* the last step has added all rows of all leaves that the scan may read */
	WantedKeys keys;     /* keys.set is NULL without key columns */
	WantedLeaves *range; /* the leaves for these keys, or NULL */
} IvfSource;

static double
automatic_leaves(double nleaves)
{
	return AUTO_FACTOR * pow(nleaves, AUTO_EXPONENT);
}

double
ivf_default_leaves(double nleaves, bool is_array)
{
	double factor = Min(pow(Max(nleaves / SMALL_INDEX, 1), LARGE_EXPONENT), MAX_LARGE_FACTOR);

	return is_array ? ivf_max_sim_default_leaves(nleaves) : factor * automatic_leaves(nleaves);
}

static double
first_leaves(const ScanSettings *settings, double nleaves)
{
	return ivf_first_leaves(settings, nleaves, ivf_default_leaves(nleaves, false));
}

int
ivf_leaves_in_use(Relation index)
{
	IndexState *state = state_get(index);
	ScanSettings settings;
	IvfStore store;
	IvfMeta meta;

	kind_of(index)->settings(index, state_estimate_rows(state), &settings);
	if (settings.beam_width > 0)
		return Max(settings.beam_width, ivf_own_settings(&settings)->min_leaves);
	if (state->params.is_array || state->params.nkeys > 0)
		return 0;
	ivf_store_init(&store, index, state);
	ivf_read_meta(&store, &meta);
	return (int) first_leaves(&settings, meta.nleaves);
}

/* Returns the factor for the leaves of a search for `wanted` rows, if this fraction passes. */
static double
leaves_factor(double wanted, double selectivity)
{
	return pow(Max(wanted / EXPECTED_LIMIT, 1), LEAVES_EXPONENT) *
		   (2 + pow(selectivity, -FILTER_EXPONENT)) / 3;
}

/*
 * Returns the number of leaves for an aim, if the fraction `tested` of their rows passes the quals
 * and the inline filter. If that is less than on average, the rows that pass are far from the
 * query, and spread over more leaves.
 */
static double
leaves_for(const IvfSource *ivf, const VectorScan *so, const SearchAim *aim, double tested)
{
	double average = Max(scan_inline_selectivity(so), tested);

	return first_leaves(&so->settings, ivf->search->meta.nleaves) * sqrt(average / tested) *
		   leaves_factor(aim->wanted, aim->selectivity * average);
}

/* Returns true if the farther half of the scanned leaves has enough of the nearest rows. */
static bool
is_gaining(IvfSearch *search)
{
	const IvfLevelSearch *leaves = &search->leaves;
	int ngained = 0;
	int nearlier = 0;

	for (int i = 0; i < leaves->nhits; i++)
		if (leaves->hits[i].upper <= leaves->threshold)
			*(2 * leaves->hits[i].rank < leaves->nlists ? &nearlier : &ngained) += 1;
	/* rows at equal distances replace none */
	return Min(ngained, leaves->wanted - nearlier) > AUTO_GAIN * leaves->wanted;
}

/*
 * Returns the number of leaves that the step should read, judging by those that it has read. A beam
 * width that is set does not limit a search if its filter drops most rows. Those that pass may be
 * far from the query, and spread over many more leaves.
 */
static double
more_leaves(const IvfSource *ivf, const VectorScan *so, const SearchAim *aim)
{
	const IvfLevelSearch *leaves = &ivf->search->leaves;
	bool is_inline = so->quals != NULL || so->results.tid_set != NULL;
	bool may_widen = ivf_leaves_are_automatic(&so->settings) || is_inline ||
					 (aim->selectivity < 0.5 && (rows_have_conditions(so) || so->nodes.may_drop));
	double tested = (leaves->npassing + 1.0) / (leaves->nentries + 1.0);
	double automatic = ivf_default_leaves(ivf->search->meta.nleaves, false);
	bool is_far = is_inline ? 2 * tested < scan_inline_selectivity(so) : ivf->source.started;
	double needed = is_inline ? leaves_for(ivf, so, aim, tested) : 0;

	/* a few leaves cannot show whether rows that are far away are still gaining */
	if (may_widen && is_far && ivf->nleaves < automatic)
		return automatic * leaves_factor(aim->wanted, scan_inline_selectivity(so));
	if (leaves->npassing < aim->rank || (may_widen && is_gaining(ivf->search)))
		needed = Max(needed, 2 * ivf->nleaves);
	return needed > 1.25 * ivf->nleaves ? Min(needed, 4 * ivf->nleaves) : ivf->nleaves;
}

/* Scans those of n leaves that the step has not read. Overwrites `lists`. */
static void
scan_unread(IvfSource *ivf, ListRef *lists, int n)
{
	int nunread = 0;

	for (int i = 0; i < n; i++)
		if (visited_add(&ivf->read, lists[i].id))
			lists[nunread++] = lists[i];
	ivf_level_scan(ivf->search, &ivf->search->leaves, lists, nunread);
}

/*
 * Scans some of the leaves in ivf->range, and tests the keys of their rows unless they are whole.
 */
static void
scan_in_range(IvfSource *ivf, const ListRef *leaves, int n, bool are_whole)
{
	IvfSearch *search = ivf->search;

	search->query.keys = (WantedKeys){ivf->keys.kind, are_whole ? NULL : ivf->keys.set};
	ivf_search_set_lists(search, leaves, n);
	scan_unread(ivf, search->lists, n);
}

/* Finds the leaves for ivf->keys, at first or after one of them has been replaced. */
static void
find_range(IvfSource *ivf, const VectorScan *so)
{
	MemoryContext old = MemoryContextSwitchTo(so->scan_cxt);

	ivf->range = ivf_route_leaves(&ivf->store, ivf->keys);
	ivf->search->has_all = true;
	MemoryContextSwitchTo(old);
}

/* Updates ivf->range if the search has found that a leaf was replaced. */
static void
follow_replacements(IvfSource *ivf, const VectorScan *so)
{
	WantedLeaves *old = ivf->range;

	if (old == NULL || !ivf->search->changed)
		return;
	find_range(ivf, so);
	for (int i = 0;
		 i < old->whole.n + old->mixed.n && ivf->range->meta.nreplaced == old->meta.nreplaced; i++)
	{
		ListRef leaf = i < old->whole.n ? old->whole.refs[i] : old->mixed.refs[i - old->whole.n];

		if (list_member_int(ivf->search->replaced, (int) leaf.id))
			ivf_raise_wrong_id(&ivf->store, leaf);
	}
	pfree(old->whole.refs);
	pfree(old->mixed.refs);
	pfree(old);
}

/*
 * Scans the ivf->nleaves nearest leaves, or all in the range, except those that the step has read.
 */
static void
scan_leaves(IvfSource *ivf)
{
	IvfSearch *search = ivf->search;

	if (ivf->range != NULL)
	{
		scan_in_range(ivf, ivf->range->whole.refs, ivf->range->whole.n, true);
		scan_in_range(ivf, ivf->range->mixed.refs, ivf->range->mixed.n, false);
		return;
	}
	ivf_descend(search, 0, ivf->nleaves < search->meta.nleaves ? ivf->nleaves : INFINITY);
	if (search->query.metric == METRIC_IP && !search->has_all)
		ivf_product_add_leaves(search);
	scan_unread(ivf, search->lists, search->nlists);
}

/* Adds a row that a search has found to the results. `dist` is that of its vector in the index. */
static void
add_result(IvfSource *ivf, VectorScan *so, const IvfHit *hit, const ItemPointerData *tid,
		   double dist)
{
	const IvfQuery *query = &ivf->search->query;
	bool is_bound = so->query.given && query->by_vector == NULL;

	if (query->by_vector == NULL)
		dist = hit->lower > LEAST_PRODUCT ? hit->lower * query->unit : -INFINITY;
	if (is_bound && so->order.is_lazy && isfinite(dist))
		dist = scan_lazy_bound(so, dist, (hit->upper - hit->lower) / 2 * query->unit);
	so->counters.reranked += !is_bound;
	results_add(&so->results, NODE_NONE, dist, tid, NODE_NONE)->is_bound = is_bound;
	if (hit->upper <= ivf->search->leaves.threshold && so->table_pages.rel != NULL &&
		!so->order.is_lazy)
		reader_request(&so->table_pages, ItemPointerGetBlockNumber(tid));
}

/*
 * Adds the rows of the hits to the results, except those that have been added before. Rows without
 * a vector go to the output instead, and it returns false once that has enough of them.
 */
static bool
add_results(IvfSource *ivf, VectorScan *so)
{
	const IvfLevelSearch *leaves = &ivf->search->leaves;
	ItemPointerData tids[IVF_MAX_SLOTS];
	double distances[IVF_MAX_SLOTS];
	int n;

	ivf_fetch_targets(ivf->search, leaves);
	for (const IvfHit *hits = leaves->hits; hits < leaves->hits + leaves->nhits; hits += n)
	{
		Segment now;
		bool may_be_erased;
		bool valid;

		CHECK_FOR_INTERRUPTS();
		n = ivf_read_targets(ivf->search, 0, hits, (int) (leaves->hits + leaves->nhits - hits),
							 tids, distances, &valid);
		may_be_erased = ivf->search->query.by_vector != NULL &&
						ivf_segment_open(&ivf->store, hits->segment, 0, &now);
		for (int i = 0; i < n && valid; i++)
		{
			SeenRow *seen;
			bool found;

			/* the distance of an erased vector could make the scan pass over nearer rows */
			if (may_be_erased && !ivf_slot_is_live(&now.header, hits[i].slot))
				continue;
			ivf_check_tid(&ivf->store, hits->segment.block, &tids[i]);
			seen = seen_insert(ivf->seen, tids[i], &found);
			seen->slot = hits[i].slot;
			seen->segment = hits[i].segment;
			seen->size_class = hits[i].size_class;
			if (found)
				continue;
			if (ivf->keys.kind == IVF_ROW_VECTOR)
				add_result(ivf, so, &hits[i], &tids[i], distances[i]);
			else if (!vectorless_add(so, (RowPlace){NODE_NONE}, &tids[i]))
				return false;
		}
	}
	return true;
}

/*
 * Adds the rows of the kind ivf->keys.kind to the scan's output, which can spill to disk. Reads one
 * leaf at a time. The scan recognizes the rows that it gets twice.
 */
static void
output_range(IvfSource *ivf, VectorScan *so)
{
	IvfSearch *search = ivf->search;

	find_range(ivf, so);
	visited_reset(&ivf->read, ivf->range->whole.n + ivf->range->mixed.n);
	do
	{
		const WantedLeaves *range = ivf->range;

		search->changed = false;
		for (int i = 0; i < range->whole.n + range->mixed.n; i++)
		{
			bool is_whole = i < range->whole.n;

			ivf_level_begin_within(&search->leaves, 0, INFINITY);
			scan_in_range(ivf,
						  is_whole ? &range->whole.refs[i] : &range->mixed.refs[i - range->whole.n],
						  1, is_whole);
			if (ivf->seen != NULL)
				seen_destroy(ivf->seen);
			ivf->seen = seen_create(so->scan_cxt, search->leaves.nhits, NULL);
			if (!add_results(ivf, so) ||
				(ivf->keys.kind == IVF_ROW_VECTOR && !scan_output_results(so)))
				return;
		}
		follow_replacements(ivf, so);
	} while (search->changed);
}

static float
deviations_for(const IvfSource *ivf)
{
	double nleaves = ivf->search->meta.nleaves;
	double octaves = log2(ivf->nleaves / automatic_leaves(nleaves));

	if (ivf->range != NULL)
		return ORDERED_DEVIATIONS;
	if (ivf->nleaves >= nleaves)
		return MAX_DEVIATIONS;
	return (float) Min(Max(DEVIATIONS + DEVIATIONS_PER_OCTAVE * octaves, MIN_DEVIATIONS),
					   MAX_DEVIATIONS);
}

/*
 * Searches the leaves that the step has not read, and adds the nearest rows to the results. Returns
 * false instead if the leaves that it needs cost more than pre-filtering, which computes the
 * distance of each row in the TID set. Also returns false if a range has more rows at the threshold
 * than fit in memory. It has then ended the scan by output_range().
 */
static bool
search_leaves(IvfSource *ivf, VectorScan *so, const SearchAim *aim, double most)
{
	IvfSearch *search = ivf->search;
	IvfLevelSearch *leaves = &search->leaves;
	double more = ivf->nleaves;

	ivf_level_begin(leaves, 0, ROWS_RESERVE * aim->rank, deviations_for(ivf));
	if (ivf->range != NULL)
		leaves->most_hits = Max(scan_memory(so) / BYTES_PER_HIT, 2 * leaves->wanted);
	do
	{
		if (Min(more, search->meta.nleaves) - ivf->nleaves >
			scan_prefilter_cost(so) / COST_OF_FULL_LEAF)
			return false;
		ivf->nleaves = more;
		scan_leaves(ivf);
		more = ceil(Min(more_leaves(ivf, so, aim), most));
	} while (more > ivf->nleaves && !search->has_all && !search->changed);
	if (leaves->nhits > leaves->most_hits)
	{
		results_leave_out_returned(&so->results);
		output_range(ivf, so);
		return false;
	}
	(void) add_results(ivf, so);
	if (leaves->nhits < leaves->npassing && so->query.given)
		ivf->source.horizon = Min(ivf->source.horizon, leaves->threshold * search->query.unit);
	ivf->complete &= leaves->nhits == leaves->npassing;
	return true;
}

/* Finds the leaves for the scan's conditions, and estimates their rows. */
static void
start_range(IvfSource *ivf, VectorScan *so)
{
	const WantedLeaves *range;

	ivf->keys.set = key_set_create(so->desc->indexRelation, so->keys, so->nkeys);
	find_range(ivf, so);
	range = ivf->range;
	ivf->search->meta = range->meta;
	so->rechecks_keys = key_set_is_lossy(ivf->keys.set);
	so->is_empty = range->whole.n + range->mixed.n == 0;
	so->nrows =
		Max(so->nrows * (range->whole.n + range->mixed.n / 2.0) / Max(range->meta.nleaves, 1), 1);
}

/* Prepares the search for the scan's query. */
static void
start_search(VectorScan *so)
{
	IvfSource *ivf = (IvfSource *) so->search;
	IvfQuery query = {.vector = ivf->vector, .metric = METRIC_L2, .quals = so->quals, .unit = 1};

	ivf_store_init(&ivf->store, so->desc->indexRelation, so->state);
	if (so->query.given)
	{
		query.unit = ivf_transform_query(ivf->store.ivf, so->query.vector, ivf->vector);
		query.metric = ivf->store.ivf->leaves.quantizer.metric;
		query.by_vector = scan_reranks_in_table(so) ? NULL : so->query.by_vector;
	}
	else
		memset(ivf->vector, 0, ivf->store.ivf->dims * sizeof(float));
	query.skips_killed = scan_skips_killed(so);
	ivf_search_start(ivf->search, &query);
	ivf->seen = NULL;
	ivf->keys = (WantedKeys){IVF_ROW_VECTOR};
	ivf->range = NULL;
	if (ivf_is_ordered(ivf->store.ivf))
		start_range(ivf, so);
	else
		ivf_read_meta(&ivf->store, &ivf->search->meta);
}

static bool
ivf_advance(CandidateSource *source, VectorScan *so)
{
	IvfSource *ivf = (IvfSource *) source;
	SearchAim aim = scan_next_aim(so, source, true);
	double most;
	double least = 1;
	bool found = false;

	if (source->started && ivf->complete)
		return false;
	if (source->started)
		/*
		 * a leaf costs about as much as a row that is returned, and makes out-of-order rows rarer
		 */
		least = Max(ivf->nleaves, so->order.nreturned > 0 ? aim.rank : aim.wanted);
	else
	{
		ivf->seen = seen_create(so->scan_cxt, (uint32) (4 * aim.rank), NULL);
		ivf->nleaves = 0;
		ivf->search->query.inline_filter = so->results.tid_set;
	}
	most = ivf_max_leaves(&so->settings, ivf->search->meta.nleaves, ivf->nleaves);
	ivf->nleaves = ceil(Min(Max(leaves_for(ivf, so, &aim, 1), least), most));
	if (ivf->range != NULL)
		ivf->nleaves = ivf->range->whole.n + ivf->range->mixed.n;
	visited_reset(&ivf->read, (uint32) Min(ivf->nleaves, ivf->search->meta.nleaves));
	ivf->complete = true;
	do
	{
		ivf->search->changed = false;
		found = search_leaves(ivf, so, &aim, most);
		follow_replacements(ivf, so);
	} while (found && ivf->search->changed);
	ivf->complete &= ivf->search->has_all || ivf->nleaves >= most;

	source->target = ivf->complete ? PG_UINT64_MAX : (uint64) (ROWS_RESERVE * aim.rank);
	so->counters.rounds++;
	so->counters.extent = (int) ivf->read.count;
	so->counters.entries = ivf->search->nestimates;
	return found;
}

static void
ivf_add_vectorless(VectorScan *so, bool is_null)
{
	IvfSource *ivf = (IvfSource *) so->search;

	ivf->keys.kind = is_null ? IVF_ROW_NULL : IVF_ROW_ZERO;
	output_range(ivf, so);
}

static void
ivf_kill_seen_row(VectorScan *so, RowPlace place, const DeadRow *row)
{
	IvfSource *ivf = (IvfSource *) so->search;
	const SeenRow *seen = ivf->seen != NULL ? seen_lookup(ivf->seen, row->tid) : NULL;

	if (seen != NULL)
		ivf_kill_row(&ivf->store, seen->segment, seen->size_class, seen->slot, row);
}

/* Returns the cost of a step, in an index of `rows` rows, of which this fraction passes. */
static double
step_cost(const ScanSettings *settings, double rows, double wanted, double selectivity)
{
	double nleaves = Max(rows / IVF_LIST_ROWS, 1);
	double more = leaves_factor(wanted, selectivity);

	if (ivf_own_settings(settings)->is_ordered)
		return COST_OF_LEAF + rows * COST_OF_ORDERED_ROW;
	return Min(first_leaves(settings, nleaves) * more, nleaves) * COST_OF_FULL_LEAF;
}

static double
ivf_first_cost(const VectorScan *so, double wanted, double selectivity)
{
	return step_cost(&so->settings, so->nrows, wanted, selectivity);
}

static double
ivf_planned_cost(const ScanSettings *settings, double rows, double selectivity)
{
	return step_cost(settings, rows, EXPECTED_LIMIT, Max(selectivity, 1 / rows));
}

static CandidateSource *
create_search(VectorScan *so)
{
	IvfSource *ivf = palloc0(sizeof(IvfSource));

	ivf->source = (CandidateSource){
		.advance = ivf_advance,
		.kill_row = ivf_kill_seen_row,
		.first_cost = ivf_first_cost,
		.entry_cost = COST_OF_SCANNED_CODE,
		.row_cost = COST_OF_REFINED_ROW,
		.filters_inline = true,
	};
	ivf_store_init(&ivf->store, so->desc->indexRelation, so->state);
	ivf->search = ivf_search_create(&ivf->store);
	ivf->vector = cacheline_alloc(ivf->store.ivf->dims * sizeof(float));
	visited_init(&ivf->read);
	return &ivf->source;
}

static CandidateSource *
ivf_create_source(VectorScan *so)
{
	CandidateSource *search = so->type->is_array ? ivf_max_sim_create(so) : create_search(so);

	search->finds_all = true;
	return search;
}

static void
ivf_start(VectorScan *so)
{
	if (so->type->is_array)
		ivf_max_sim_start(so);
	else
		start_search(so);
}

const ScanMethods ivf_scan_methods = {
	.name = "lists",
	.create = ivf_create_source,
	.start = ivf_start,
	.add_all = scan_add_tid_set,
	.cost_of_all = scan_cost_of_tid_set,
	.add_vectorless = ivf_add_vectorless,
	.planned_cost = ivf_planned_cost,
	.rejected_cost = COST_OF_SCANNED_CODE,
	.needs_estimates = true,
};
