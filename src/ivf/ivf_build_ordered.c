/*
 * ivf_build_ordered.c: the BuildMethods of an ivfflat index with key columns.
 *
 * 1. The leader takes the mean of a sample as the shared centroid (ivf_cells.c).
 * 2. All processes read the table, encode its rows, and sort them by their bounds.
 * 3. The leader merges these runs, and writes the leaves and the inner lists above them. If a
 *    leaf's own mean is much better, its rows are read from the table and encoded again.
 */
#include "postgres.h"

#include "catalog/pg_type_d.h"
#include "compat.h"
#include "ivf/ivf.h"
#include "ivf/ivf_build.h"
#include "ivf/ivf_partition.h"
#include "ivf/ivf_renew.h"
#include "ivf/ivf_split.h"
#include "utils/tuplesort.h"
#include "utils/typcache.h"

/* Number of a leaf's rows that are decoded to decide whether the shared centroid suits it. */
#define SAMPLED_ROWS 48

/* The shared memory of a build. The centroid follows, and then a Sharedsort. */
typedef struct OrderedShared
{
	uint32 centroid_id;
	pg_atomic_uint32 nruns;
	pg_atomic_uint64 nrows;
} OrderedShared;

/* The state of a process. */
typedef struct OrderedBuild
{
	IvfStore store;
	IvfEntries *entry; /* the row that is being encoded */
	bytea *record;     /* what is sorted: a row's bound, and then its EncodedEntry */
	EncodedEntry *encoded;
	Size encoded_size;
	uint64 nrows; /* that this process has added */
	MemoryContext row_cxt;
	SortCoordinateData coordinate;
	Tuplesortstate *sort;
} OrderedBuild;

static Size
sort_offset(const IvfIndex *ivf)
{
	return MAXALIGN(sizeof(OrderedShared) + ivf->dims * sizeof(float));
}

static float *
shared_centroid(const BuildProcess *process)
{
	return (float *) ((OrderedShared *) process->shared + 1);
}

static Sharedsort *
shared_sort(const BuildProcess *process, const IvfIndex *ivf)
{
	return (Sharedsort *) ((char *) process->shared + sort_offset(ivf));
}

static void
ordered_prepare(Relation heap, Relation index, IndexInfo *info, IndexParams *params,
				BuildPlan *plan)
{
	ivf_prepare_cells(heap, index, info, params, plan);
	if (plan != NULL)
		plan->shared_size = sort_offset(ivf_state(state_get(index))->ivf) +
							tuplesort_estimate_shared(build_workers(heap, info) + 1);
}

static void
ordered_init_shared(BuildProcess *process, const BuildPlan *plan)
{
	const float *centroid = ((const IvfCells *) plan->own)->centroid;
	OrderedShared *shared = process->shared;
	IvfStore store;

	ivf_store_init(&store, process->index, state_get(process->index));
	store.reader.skip_wal = true;
	memset(shared, 0, sort_offset(store.ivf));
	pg_atomic_init_u32(&shared->nruns, 0);
	pg_atomic_init_u64(&shared->nrows, 0);
	if (centroid != NULL)
	{
		shared->centroid_id = ivf_new_id(&store);
		memcpy(shared_centroid(process), centroid, store.ivf->dims * sizeof(float));
	}
	if (process->seg != NULL)
		tuplesort_initialize_shared(shared_sort(process, store.ivf), process->nprocesses,
									process->seg);
}

/* Begins a sort of records. If the build has workers, it follows build->coordinate. */
static Tuplesortstate *
begin_sort(const BuildProcess *process, OrderedBuild *build, int nprocesses)
{
	return tuplesort_begin_datum(BYTEAOID, lookup_type_cache(BYTEAOID, TYPECACHE_LT_OPR)->lt_opr,
								 InvalidOid, false, maintenance_work_mem / nprocesses,
								 process->seg != NULL ? &build->coordinate : NULL, TUPLESORT_NONE);
}

static void
ordered_begin_rows(BuildProcess *process)
{
	OrderedBuild *build = process->own = palloc0(sizeof(OrderedBuild));
	Size size;

	ivf_store_init(&build->store, process->index, state_get(process->index));
	build->store.reader.skip_wal = true;
	build->entry = ivf_entries_create(&build->store, 0, included_columns_open(process->index));
	ivf_entries_reserve(build->entry, 1);
	build->encoded_size = ivf_encoded_size(build->entry->format);
	build->encoded = palloc(build->encoded_size);
	size = VARHDRSZ + build->entry->format->bound_size + build->encoded_size;
	build->record = palloc(size);
	SET_VARSIZE(build->record, size);
	build->row_cxt =
		AllocSetContextCreate(CurrentMemoryContext, "ivfflat key", ALLOCSET_SMALL_SIZES);
	build->coordinate = (SortCoordinateData){true, -1, shared_sort(process, build->store.ivf)};
	if (!process->is_leader)
		tuplesort_attach_shared(build->coordinate.sharedsort, process->seg);
	build->sort = begin_sort(process, build, process->nprocesses);
}

static void
ordered_add_row(BuildProcess *process, const IndexRow *row)
{
	OrderedBuild *build = process->own;
	IvfEntries *entry = build->entry;
	uint8 *bound = (uint8 *) VARDATA(build->record);
	MemoryContext old = MemoryContextSwitchTo(build->row_cxt);

	entry->n = 0;
	ivf_entries_add_row(entry, row, 0);
	MemoryContextSwitchTo(old);
	MemoryContextReset(build->row_cxt);
	ivf_make_bound(entry->format, ivf_entry_key(entry, 0), &row->tid, bound);
	ivf_entry_encode(entry, 0, shared_centroid(process), build->encoded);
	memcpy(bound + entry->format->bound_size, build->encoded, build->encoded_size);
	tuplesort_putdatum(build->sort, PointerGetDatum(build->record), false);
	build->nrows++;
}

static void
ordered_sort(BuildProcess *process, int step)
{
	OrderedBuild *build = process->own;
	OrderedShared *shared = process->shared;

	pg_atomic_fetch_add_u32(&shared->nruns, 1);
	pg_atomic_fetch_add_u64(&shared->nrows, (int64) build->nrows);
	if (process->seg == NULL)
		return;
	tuplesort_performsort(build->sort);
	tuplesort_end(build->sort);
}

/* The rows of the leaf that is written next. */
typedef struct Leaf
{
	char *rows; /* EncodedEntries for the shared centroid */
	uint32 n;
	ListRange range; /* its start, and the last centroid that was not the shared one */
} Leaf;

static EncodedEntry *
leaf_row(const OrderedBuild *build, const Leaf *leaf, uint32 i)
{
	return (EncodedEntry *) (leaf->rows + i * build->encoded_size);
}

/* Copies the bound of the next sorted row to `bound`, and its entry to *encoded. */
static void
read_row(OrderedBuild *build, uint8 *bound, EncodedEntry *encoded)
{
	Size size = build->entry->format->bound_size;
	MemoryContext old = MemoryContextSwitchTo(build->row_cxt);
	Datum record;
	bool isnull;

	if (!TUPLESORT_GETDATUM(build->sort, &record, &isnull))
		elog(ERROR, "the sort of an ivfflat build has lost rows");
	memcpy(bound, VARDATA(DatumGetPointer(record)), size);
	memcpy(encoded, VARDATA(DatumGetPointer(record)) + size, build->encoded_size);
	MemoryContextSwitchTo(old);
	MemoryContextReset(build->row_cxt);
}

/* Returns n evenly spaced rows of a leaf, decoded. */
static IvfEntries *
decode_rows(const BuildProcess *process, const Leaf *leaf, uint32 n)
{
	OrderedBuild *build = process->own;
	IvfEntries *entries = ivf_entries_create(&build->store, 0, build->entry->included);

	ivf_entries_reserve(entries, n);
	for (uint32 i = 0; i < n; i++)
		ivf_entries_add_encoded(entries, leaf_row(build, leaf, i * leaf->n / n),
								shared_centroid(process));
	return entries;
}

/* Writes a leaf with the shared centroid. */
static ListRef
write_as_encoded(const BuildProcess *process, const Leaf *leaf)
{
	const OrderedBuild *build = process->own;
	ListWriter writer = {build->entry, shared_centroid(process), leaf->n,
						 .centroid_id = ((OrderedShared *) process->shared)->centroid_id,
						 .bound = leaf->range.bound};

	for (uint32 i = 0; i < leaf->n; i++)
		ivf_list_add(&writer, leaf_row(build, leaf, i));
	return writer.list;
}

/* Writes a leaf with the centroid of leaf->range or a better one, and stores that there. */
static ListRef
write_renewed(const BuildProcess *process, Leaf *leaf)
{
	IvfEntries *entries = decode_rows(process, leaf, leaf->n);
	IvfPartition one;

	if (!ivf_has_exact_vectors(entries->store->ivf))
		ivf_renew_entries(process->heap, entries, NULL);
	one = ivf_ranges_divide(entries, entries->n, 1, &leaf->range);
	memmove((float *) leaf->range.centroid, one.ranges->centroid,
			entries->store->ivf->dims * sizeof(float));
	leaf->range.centroid_id = one.ranges->centroid_id;
	return one.lists[0];
}

/* Writes a leaf. `may_renew` says that its exact vectors are available. */
static ListRef
write_leaf(const BuildProcess *process, Leaf *leaf, bool may_renew)
{
	OrderedBuild *build = process->own;
	MemoryContext old = MemoryContextSwitchTo(build->row_cxt);
	ListRef list = !may_renew || ivf_ranges_keep_centroid(
									 decode_rows(process, leaf, Min(leaf->n, SAMPLED_ROWS)),
									 shared_centroid(process))
					   ? write_as_encoded(process, leaf)
					   : write_renewed(process, leaf);

	MemoryContextSwitchTo(old);
	MemoryContextReset(build->row_cxt);
	return list;
}

static void
ordered_finish(BuildProcess *process)
{
	OrderedBuild *build = process->own;
	OrderedShared *shared = process->shared;
	const IvfLevel *format = build->entry->format;
	IvfEntries *leaves = ivf_entries_create(&build->store, 1, NULL);
	uint32 full =
		Min(format->layouts[ivf_size_class(format, IVF_LIST_ROWS)].capacity, IVF_LONG_LIST);
	uint64 nrows = pg_atomic_read_u64(&shared->nrows);
	Size centroid_size = build->store.ivf->dims * sizeof(float);
	Leaf leaf = {.rows = palloc_extended(full * build->encoded_size, MCXT_ALLOC_HUGE),
				 .range = {.centroid = memcpy(palloc(centroid_size), shared_centroid(process),
											  centroid_size),
						   .centroid_id = shared->centroid_id}};
	bool may_renew = ivf_has_exact_vectors(build->store.ivf) || ivf_can_renew(process->index);
	uint8 bound[IVF_MAX_BOUND_SIZE];
	uint32 nleaves;

	if (process->seg != NULL)
	{
		build->coordinate.isWorker = false;
		build->coordinate.nParticipants = (int) pg_atomic_read_u32(&shared->nruns);
		build->sort = begin_sort(process, build, 1);
	}
	tuplesort_performsort(build->sort);
	progress_expect((double) nrows);
	for (uint64 done = 0; done < nrows; done += leaf.n)
	{
		leaf.n = (uint32) Min(nrows - done, full);
		read_row(build, done > 0 ? leaf.range.bound : bound, leaf_row(build, &leaf, 0));
		if (done > 0)
			ivf_ranges_shorten(build->store.ivf, bound, leaf.range.bound);
		for (uint32 i = 1; i < leaf.n; i++)
			read_row(build, bound, leaf_row(build, &leaf, i));
		ivf_entries_add_child(leaves, write_leaf(process, &leaf, may_renew), leaf.range.bound);
		progress_rows(done + leaf.n);
	}
	tuplesort_end(build->sort);
	nleaves = leaves->n;
	ivf_set_root(&build->store, ivf_write_root(leaves), nleaves);
}

const BuildMethods ivf_ordered_build_methods = {
	.prepare = ordered_prepare,
	.init_shared = ordered_init_shared,
	.begin_rows = ordered_begin_rows,
	.add_row = ordered_add_row,
	.step = ordered_sort,
	.nsteps = 1,
	.finish = ordered_finish,
};
