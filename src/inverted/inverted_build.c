/*
 * inverted_build.c: CREATE INDEX for an inverted index.
 *
 * Each process writes segments of its own rows, as large as its share of maintenance_work_mem
 * allows, and merges them if they are small. Then it writes a directory of them. The leader joins
 * these directories. No temporary files are needed.
 */
#include "postgres.h"

#include "inverted/inverted.h"
#include "inverted/inverted_write.h"
#include "optimizer/plancat.h"

typedef struct InvertedShared
{
	pg_atomic_uint64 last_id;
	pg_atomic_uint32 ndirectories;
	BlockNumber directories[FLEXIBLE_ARRAY_MEMBER]; /* one for each process that has taken part */
} InvertedShared;

/* The state of a process. */
typedef struct InvertedBuild
{
	InvertedStore store;
	FreeSpace space; /* the pages of the segments that this process has merged */
	List *segments;
	RowBatch *batch; /* NULL before its first row */
} InvertedBuild;

char *
inverted_phase_name(int64 phase)
{
	if (phase == PHASE_TRAIN)
		return "initializing";
	return phase == PHASE_SORT ? "writing segments" : hnswbuildphasename(phase);
}

static void
inverted_prepare(Relation heap, Relation index, IndexInfo *info, IndexParams *params,
				 BuildPlan *plan)
{
	ForkNumber fork = plan != NULL ? MAIN_FORKNUM : INIT_FORKNUM;
	PendingPosition start = {.block = FIRST_PENDING_BLOCK};
	InvertedMeta own = {.first = start, .end = start};
	PartHeader ring = {.part = PART_PENDING, .next = FIRST_PENDING_BLOCK};
	MetaPage meta;
	BlockNumber pages;
	double visible;

	metapage_init(&meta, params, 0);
	if (inverted_has_dictionary(params))
		meta.version = Max(VERSION_DICTIONARY, ordered_key_version(index));
	memcpy(meta.kind_fields, &own, sizeof(own));
	metapage_create(index, fork, &meta, NULL);
	metapage_append(index, fork, PAGE_PENDING, &ring, sizeof(ring));
	if (plan == NULL)
		return;
	estimate_rel_size(heap, NULL, &pages, &plan->rows, &visible);
	plan->shared_size = offsetof(InvertedShared, directories) +
						(max_parallel_maintenance_workers + 1) * sizeof(BlockNumber);
}

static void
inverted_init_shared(BuildProcess *process, const BuildPlan *plan)
{
	InvertedShared *shared = process->shared;

	pg_atomic_init_u64(&shared->last_id, 0);
	pg_atomic_init_u32(&shared->ndirectories, 0);
}

static void
inverted_begin_rows(BuildProcess *process)
{
	InvertedBuild *build = process->own = palloc0(sizeof(InvertedBuild));

	inverted_store_init(&build->store, process->index, state_get(process->index));
	build->store.reader.skip_wal = true;
	build->space = (FreeSpace){.store = &build->store};
}

static uint64
new_id(BuildProcess *process)
{
	return pg_atomic_add_fetch_u64(&((InvertedShared *) process->shared)->last_id, 1);
}

/* Adds the pages of a segment that is not needed any more to the free space. */
static void
free_segment(InvertedBuild *build, const SegmentRef *ref)
{
	FreeSpace *space = &build->space;
	InvertedSegment segment;
	List *blocks;
	ListCell *cell;

	inverted_segment_open(&segment, &build->store, ref);
	blocks = inverted_segment_blocks(&segment);
	foreach (cell, blocks)
		space->blocks = bms_add_member(space->blocks, lfirst_int(cell));
	list_free(blocks);
	space->last = 0;
}

static void
merge_due_segments(BuildProcess *process)
{
	InvertedBuild *build = process->own;
	List *sources;
	ListCell *cell;

	while ((sources = inverted_merge_choose(build->segments)) != NIL)
	{
		build->segments = lappend(build->segments,
								  inverted_merge_segments(&build->space, new_id(process), sources));
		foreach (cell, sources)
		{
			free_segment(build, lfirst(cell));
			build->segments = list_delete_ptr(build->segments, lfirst(cell));
		}
		list_free_deep(sources);
	}
}

static void
write_batch(InvertedBuild *build)
{
	if (build->batch != NULL)
		build->segments = lappend(build->segments, inverted_batch_finish(build->batch));
	build->batch = NULL;
}

static void
inverted_add_row(BuildProcess *process, const IndexRow *row)
{
	InvertedBuild *build = process->own;
	uint8 key[ORDERED_KEY_MAX_SIZE];
	InvertedRow stored = inverted_row(&build->store, row, key);

	if (build->batch != NULL && !inverted_batch_has_room(build->batch, &stored))
	{
		write_batch(build);
		merge_due_segments(process);
	}
	if (build->batch == NULL)
		build->batch = inverted_batch_create(&build->space, new_id(process),
											 1024.0 * maintenance_work_mem / process->nprocesses);
	inverted_batch_add(build->batch, row->tid, &stored);
}

/* The id of a process's own directory, which is greater than that of any segment. */
#define PRELIMINARY_ID PG_UINT64_MAX

/* BuildMethods.step. The last segment is not merged, because that would only leave free pages. */
static void
write_own_directory(BuildProcess *process, int step)
{
	InvertedBuild *build = process->own;
	InvertedShared *shared = process->shared;

	write_batch(build);
	shared->directories[pg_atomic_fetch_add_u32(&shared->ndirectories, 1)] =
		inverted_directory_write(&build->space, PRELIMINARY_ID, build->segments);
}

static int
compare_ids(const ListCell *a, const ListCell *b)
{
	uint64 x = ((const SegmentRef *) lfirst(a))->id;
	uint64 y = ((const SegmentRef *) lfirst(b))->id;

	return (x > y) - (x < y);
}

static void
inverted_finish(BuildProcess *process)
{
	InvertedBuild *build = process->own;
	InvertedShared *shared = process->shared;
	FreeSpace space = {.store = &build->store};
	uint64 id = new_id(process);
	List *segments = NIL;
	List *blocks = NIL;
	ListCell *cell;

	for (uint32 i = 0; i < pg_atomic_read_u32(&shared->ndirectories); i++)
		inverted_read_directory(&build->store, shared->directories[i], PRELIMINARY_ID, &segments,
								&blocks);
	foreach (cell, blocks)
		space.blocks = bms_add_member(space.blocks, lfirst_int(cell));
	list_sort(segments, compare_ids);
	inverted_read_meta(&build->store);
	inverted_directory_replace(&space, id, segments, build->store.meta.first);
}

const BuildMethods inverted_build_methods = {
	.prepare = inverted_prepare,
	.init_shared = inverted_init_shared,
	.begin_rows = inverted_begin_rows,
	.add_row = inverted_add_row,
	.step = write_own_directory,
	.nsteps = 1,
	.finish = inverted_finish,
};
