/*
 * ivf_build_ordered.c: the BuildMethods of an ivfflat index with key columns.
 *
 * 1. The leader takes the mean of a sample as the centroid of all leaves (ivf_cells.c).
 * 2. All processes read the table, encode its rows, and sort them by their bounds.
 * 3. The leader merges these runs, and writes the leaves and the inner lists above them.
 */
#include "postgres.h"

#include "catalog/pg_type_d.h"
#include "compat.h"
#include "ivf/ivf.h"
#include "ivf/ivf_build.h"
#include "ivf/ivf_partition.h"
#include "ivf/ivf_split.h"
#include "utils/tuplesort.h"
#include "utils/typcache.h"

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

/* Copies the bound of the next sorted row to `bound`, and its entry to build->encoded. */
static void
read_row(OrderedBuild *build, uint8 *bound)
{
	Size size = build->entry->format->bound_size;
	MemoryContext old = MemoryContextSwitchTo(build->row_cxt);
	Datum record;
	bool isnull;

	if (!TUPLESORT_GETDATUM(build->sort, &record, &isnull))
		elog(ERROR, "the sort of an ivfflat build has lost rows");
	memcpy(bound, VARDATA(DatumGetPointer(record)), size);
	memcpy(build->encoded, VARDATA(DatumGetPointer(record)) + size, build->encoded_size);
	MemoryContextSwitchTo(old);
	MemoryContextReset(build->row_cxt);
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
	uint8 start[IVF_MAX_BOUND_SIZE] = {0}; /* of the leaf's range */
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
	for (uint64 done = 0; done < nrows;)
	{
		ListWriter writer = {build->entry, shared_centroid(process),
							 (uint32) Min(nrows - done, full), .centroid_id = shared->centroid_id,
							 .bound = start};

		if (done > 0)
		{
			read_row(build, start);
			ivf_ranges_shorten(build->store.ivf, bound, start);
		}
		else
			read_row(build, bound);
		done += writer.nleft;
		for (ivf_list_add(&writer, build->encoded); writer.nleft > 0;
			 ivf_list_add(&writer, build->encoded))
			read_row(build, bound);
		ivf_entries_add_child(leaves, writer.list, start);
		progress_rows(done);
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
