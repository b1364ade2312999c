/*
 * shuffle.c: groups records by bucket; see shuffle.h.
 *
 * Records are collected in memory. When that is full, they are ordered by a counting sort and
 * appended to this process's file as a run. A reader has a position in each run of each file, and
 * reads a bucket's records from one run after the other. If a shuffle is not shared and its records
 * fit into memory, its only run stays there.
 *
 *	 run	| size of the rest, 8 | group | group | ... | Group with NO_BUCKET |
 *	 group	| Group | its records |
 */
#include "postgres.h"

#include <fcntl.h>

#include "access/parallel.h"
#include "index/build/shuffle.h"
#include "cacheline.h"
#include "miscadmin.h"
#include "nodes/pg_list.h"
#include "storage/buffile.h"
#include "utils/memutils.h"

#define NO_BUCKET PG_UINT32_MAX

/* Limits of a run's size, in bytes. Larger runs are not faster. */
#define MIN_RUN_SIZE (64 * 1024)
#define MAX_RUN_SIZE (64 * 1024 * 1024)

/* Number of records that are requested from memory before they are copied. */
#define PREFETCH_RECORDS 32

/* The records of one bucket in one run. */
typedef struct Group
{
	uint32 bucket;
	uint32 count;
} Group;

/* A reader's position in a run. */
typedef struct Run
{
	BufFile *file; /* NULL: the run is in memory */
	Group group;
	int64 start; /* of the group's records: a position in the file, or in Shuffle.order */
} Run;

struct Shuffle
{
	Size record_size;
	uint32 capacity; /* maximum number of records in memory */
	ShuffleShared *shared;
	ShuffleShared own; /* what `shared` points to if the shuffle is not shared */
	/* Room for records, allocated with the first one. */
	char *records;
	uint32 *buckets;
	uint32 *order; /* their numbers, sorted by bucket */

	MemoryContext cxt; /* of all that the following fields point to */
	uint32 n;          /* number of records in memory */
	uint32 *ends;      /* of each bucket in `order`, from the bucket `least` on */
	uint32 least;
	List *files; /* open files; while writing, only that of this process */

	/* For reading. */
	ShuffleProgress progress;
	List *runs;
	uint32 bucket;
	int run;     /* number of the run that is being read */
	uint32 done; /* records that have been read from it */
};

static bool
is_shared(const Shuffle *shuffle)
{
	return shuffle->shared != &shuffle->own;
}

static void
init_counters(ShuffleShared *shared)
{
	pg_atomic_init_u32(&shared->nusers, 0);
	pg_atomic_init_u32(&shared->next_bucket, 0);
	pg_atomic_init_u64(&shared->nwritten, 0);
	pg_atomic_init_u64(&shared->ntaken, 0);
}

Shuffle *
shuffle_create(Size record_size, Size memory)
{
	Shuffle *shuffle = palloc0(sizeof(Shuffle));

	memory = Max(MIN_RUN_SIZE, Min(memory, MAX_RUN_SIZE));
	shuffle->record_size = record_size;
	shuffle->capacity = memory / (record_size + 2 * sizeof(uint32)) + 1;
	shuffle->cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw shuffle", ALLOCSET_DEFAULT_SIZES);
	shuffle->shared = &shuffle->own;
	init_counters(shuffle->shared);
	return shuffle;
}

void
shuffle_init_shared(ShuffleShared *shared, int nprocesses, dsm_segment *seg)
{
	SharedFileSetInit(&shared->files, seg);
	shared->nprocesses = nprocesses;
	init_counters(shared);
}

void
shuffle_attach(Shuffle *shuffle, ShuffleShared *shared, dsm_segment *seg)
{
	if (IsParallelWorker())
		SharedFileSetAttach(&shared->files, seg);
	pg_atomic_fetch_add_u32(&shared->nusers, 1);
	shuffle->shared = shared;
}

/* Returns the name of a process's file. The leader has the number 0. */
static char *
file_name(int process)
{
	return psprintf("%d", process);
}

/*
 * Sets shuffle->order and shuffle->ends for the records in memory, of which there is at least one.
 * Returns the number of their buckets.
 */
static uint32
sort_records(Shuffle *shuffle)
{
	uint32 least = NO_BUCKET;
	uint32 greatest = 0;
	uint32 nused = 0;
	uint32 *starts;

	for (uint32 i = 0; i < shuffle->n; i++)
	{
		least = Min(least, shuffle->buckets[i]);
		greatest = Max(greatest, shuffle->buckets[i]);
	}
	starts = MemoryContextAllocZero(shuffle->cxt, ((Size) greatest - least + 2) * sizeof(uint32));
	for (uint32 i = 0; i < shuffle->n; i++)
		nused += starts[shuffle->buckets[i] - least + 1]++ == 0;
	for (uint32 b = 0; b < greatest - least; b++)
		starts[b + 1] += starts[b];
	for (uint32 i = 0; i < shuffle->n; i++)
		shuffle->order[starts[shuffle->buckets[i] - least]++] = i;
	shuffle->ends = starts;
	shuffle->least = least;
	pg_atomic_fetch_add_u64(&shuffle->shared->nwritten, shuffle->n);
	return nused;
}

/* Returns the group in memory that begins at a position of shuffle->order. */
static Group
group_at(const Shuffle *shuffle, uint32 start)
{
	uint32 bucket;

	if (start == shuffle->n)
		return (Group){NO_BUCKET};
	bucket = shuffle->buckets[shuffle->order[start]];
	return (Group){bucket, shuffle->ends[bucket - shuffle->least] - start};
}

/* Does the work of gather(). If `size` is a constant, the compiler inlines memcpy(). */
static pg_attribute_always_inline void
gather_sized(const Shuffle *shuffle, uint32 position, uint32 count, char *to, Size size)
{
	const uint32 *order = shuffle->order + position;
	const char *records = shuffle->records;
	uint32 left = shuffle->n - position;

	for (uint32 i = 0; i < count; i++)
	{
		if (i + PREFETCH_RECORDS < left)
			prefetch_line(records + order[i + PREFETCH_RECORDS] * size);
		memcpy(to + i * size, records + order[i] * size, size);
	}
}

/* Copies `count` records in memory, from a position of shuffle->order on. */
static void
gather(const Shuffle *shuffle, uint32 position, uint32 count, char *to)
{
	if (shuffle->record_size == sizeof(uint32))
		gather_sized(shuffle, position, count, to, sizeof(uint32));
	else if (shuffle->record_size == sizeof(uint64))
		gather_sized(shuffle, position, count, to, sizeof(uint64));
	else
		gather_sized(shuffle, position, count, to, shuffle->record_size);
}

/* Moves the records in memory to a new run in this process's file. */
static void
write_run(Shuffle *shuffle)
{
	int64 size = (sort_records(shuffle) + 1) * sizeof(Group) + shuffle->n * shuffle->record_size;
	uint32 per_chunk = BLCKSZ / shuffle->record_size + 1;
	char *chunk = palloc(per_chunk * shuffle->record_size);
	uint32 position = 0;
	BufFile *file;
	Group group;

	if (shuffle->files == NIL)
	{
		MemoryContext old = MemoryContextSwitchTo(shuffle->cxt);

		shuffle->files = list_make1(is_shared(shuffle)
										? BufFileCreateFileSet(&shuffle->shared->files.fs,
															   file_name(ParallelWorkerNumber + 1))
										: BufFileCreateTemp(false));
		MemoryContextSwitchTo(old);
	}
	file = linitial(shuffle->files);
	BufFileWrite(file, &size, sizeof(size));
	do
	{
		CHECK_FOR_INTERRUPTS();
		group = group_at(shuffle, position);
		BufFileWrite(file, &group, sizeof(group));
		for (uint32 end = position + group.count, count; position < end; position += count)
		{
			count = Min(end - position, per_chunk);
			gather(shuffle, position, count, chunk);
			BufFileWrite(file, chunk, count * shuffle->record_size);
		}
	} while (group.bucket != NO_BUCKET);
	pfree(chunk);
	pfree(shuffle->ends);
	shuffle->n = 0;
}

/* Makes room for another record in memory. */
static void
make_room(Shuffle *shuffle)
{
	Size size = shuffle->capacity * (shuffle->record_size + 2 * sizeof(uint32));

	if (shuffle->buckets != NULL)
	{
		write_run(shuffle);
		return;
	}
	shuffle->buckets = MemoryContextAlloc(GetMemoryChunkContext(shuffle), size);
	shuffle->order = shuffle->buckets + shuffle->capacity;
	shuffle->records = (char *) (shuffle->order + shuffle->capacity);
}

static void
free_room(Shuffle *shuffle)
{
	if (shuffle->buckets != NULL)
		pfree(shuffle->buckets);
	shuffle->buckets = NULL;
}

void *
shuffle_add(Shuffle *shuffle, uint32 bucket)
{
	Assert(bucket != NO_BUCKET && shuffle->runs == NIL);
	if (unlikely(shuffle->n == shuffle->capacity || shuffle->buckets == NULL))
		make_room(shuffle);
	shuffle->buckets[shuffle->n] = bucket;
	return shuffle->records + shuffle->n++ * shuffle->record_size;
}

/* Forgets all records, and closes the files. Those of a shared shuffle remain. */
static void
release(Shuffle *shuffle)
{
	ListCell *cell;

	foreach (cell, shuffle->files)
		BufFileClose(lfirst(cell));
	MemoryContextReset(shuffle->cxt);
	memset(&shuffle->n, 0, sizeof(Shuffle) - offsetof(Shuffle, n));
}

void
shuffle_end_writing(Shuffle *shuffle)
{
	if (shuffle->n > 0 && (is_shared(shuffle) || shuffle->files != NIL))
		write_run(shuffle);
	else if (shuffle->n > 0)
		(void) sort_records(shuffle);
	if (shuffle->files != NIL)
		free_room(shuffle);
	if (is_shared(shuffle))
		release(shuffle);
}

/* Reads bytes at a position. Returns false at the end of the file, if that is allowed. */
static bool
read_at(BufFile *file, int64 position, void *data, Size size, bool may_end)
{
	Size nread = BufFileSeek(file, 0, position, SEEK_SET) == 0 ? BufFileRead(file, data, size) : 0;

	if (nread != size && (nread > 0 || !may_end))
		ereport(ERROR, (errcode_for_file_access(),
						errmsg("could not read from temporary file: read only %zu of %zu bytes",
							   nread, size)));
	return nread > 0;
}

/* Moves the position in a run to its next group. */
static void
next_group(Shuffle *shuffle, Run *run)
{
	if (run->file == NULL)
	{
		run->start += run->group.count;
		run->group = group_at(shuffle, (uint32) run->start);
		return;
	}
	run->start += run->group.count * shuffle->record_size;
	(void) read_at(run->file, run->start, &run->group, sizeof(Group), false);
	run->start += sizeof(Group);
}

static void
add_run(Shuffle *shuffle, BufFile *file, int64 start)
{
	Run *run = palloc(sizeof(Run));

	*run = (Run){file, .start = start};
	next_group(shuffle, run);
	shuffle->runs = lappend(shuffle->runs, run);
}

void
shuffle_begin_reading(Shuffle *shuffle, ShuffleProgress progress)
{
	MemoryContext old = MemoryContextSwitchTo(shuffle->cxt);
	ListCell *cell;

	shuffle->progress = progress;
	for (int i = 0; is_shared(shuffle) && i < shuffle->shared->nprocesses; i++)
	{
		BufFile *file =
			BufFileOpenFileSet(&shuffle->shared->files.fs, file_name(i), O_RDONLY, true);

		if (file != NULL)
			shuffle->files = lappend(shuffle->files, file);
	}
	foreach (cell, shuffle->files)
		for (int64 at = 0, size; read_at(lfirst(cell), at, &size, sizeof(size), true);
			 at += sizeof(size) + size)
			add_run(shuffle, lfirst(cell), at + sizeof(size));
	if (shuffle->n > 0)
		add_run(shuffle, NULL, 0);
	MemoryContextSwitchTo(old);
}

/*
 * Skips the buckets before `first`. Sets shuffle->bucket to the next one, and counts its records.
 */
static uint64
find_bucket(Shuffle *shuffle, uint32 first)
{
	uint64 count = 0;
	ListCell *cell;

	shuffle->bucket = NO_BUCKET;
	foreach (cell, shuffle->runs)
	{
		Run *run = lfirst(cell);

		while (run->group.bucket < first)
			next_group(shuffle, run);
		if (run->group.bucket < shuffle->bucket)
			count = 0;
		shuffle->bucket = Min(shuffle->bucket, run->group.bucket);
		count += run->group.bucket == shuffle->bucket ? run->group.count : 0;
	}
	return count;
}

uint64
shuffle_next_bucket(Shuffle *shuffle, uint32 *bucket)
{
	ShuffleShared *shared = shuffle->shared;
	uint32 first = pg_atomic_read_u32(&shared->next_bucket);
	uint64 count;
	uint64 before;

	CHECK_FOR_INTERRUPTS();
	do
		count = find_bucket(shuffle, first);
	while (count > 0 &&
		   !pg_atomic_compare_exchange_u32(&shared->next_bucket, &first, shuffle->bucket + 1));
	before = pg_atomic_fetch_add_u64(&shared->ntaken, count);
	if (shuffle->progress != NULL)
		shuffle->progress(before * shuffle->record_size,
						  pg_atomic_read_u64(&shared->nwritten) * shuffle->record_size);
	if (bucket != NULL)
		*bucket = shuffle->bucket;
	shuffle_rewind(shuffle);
	return count;
}

int
shuffle_read(Shuffle *shuffle, void *records, int most)
{
	Size size = shuffle->record_size;
	int n = 0;

	CHECK_FOR_INTERRUPTS();
	while (n < most && shuffle->run < list_length(shuffle->runs))
	{
		Run *run = list_nth(shuffle->runs, shuffle->run);
		uint32 left = run->group.bucket == shuffle->bucket ? run->group.count - shuffle->done : 0;
		uint32 count = Min(left, (uint32) (most - n));
		char *to = (char *) records + n * size;

		if (run->file == NULL)
			gather(shuffle, run->start + shuffle->done, count, to);
		else if (count > 0)
			(void) read_at(run->file, run->start + shuffle->done * size, to, count * size, false);
		n += count;
		shuffle->done = count < left ? shuffle->done + count : 0;
		shuffle->run += count == left;
	}
	return n;
}

void
shuffle_rewind(Shuffle *shuffle)
{
	shuffle->run = shuffle->done = 0;
}

void
shuffle_reset(Shuffle *shuffle)
{
	Assert(!is_shared(shuffle));
	release(shuffle);
	init_counters(shuffle->shared);
}

void
shuffle_free(Shuffle *shuffle)
{
	release(shuffle);
	free_room(shuffle);
	if (is_shared(shuffle) && pg_atomic_sub_fetch_u32(&shuffle->shared->nusers, 1) == 0)
		SharedFileSetDeleteAll(&shuffle->shared->files);
}
