/*
 * shuffle.c: groups records by bucket; see shuffle.h.
 *
 * Records are collected in memory. When that is full, they are ordered by a counting sort and
 * appended to this process's file as a run. A reader has a position in each run of each file, and
 * reads a bucket's records from one run after the other. If a shuffle is not shared and its records
 * fit into memory, its only run stays there.
 *
 * The records of one bucket in one run are a group. A run begins with a directory of its groups, so
 * that a reader can skip the buckets of other processes, and request all groups of its own at once.
 *
 *	 run	| RunHeader | Group | Group | ... | Group with NO_BUCKET | records, by bucket |
 */
#include "postgres.h"

#include "access/parallel.h"
#include "index/build/shuffle.h"
#include "index/build/temp_file.h"
#include "cacheline.h"
#include "miscadmin.h"
#include "nodes/pg_list.h"
#include "utils/memutils.h"

#define NO_BUCKET PG_UINT32_MAX

/* Limits of a run's size, in bytes. Larger runs are not faster. */
#define MIN_RUN_SIZE (64 * 1024)
#define MAX_RUN_SIZE (64 * 1024 * 1024)

/* Number of records that are requested from memory before they are copied. */
#define PREFETCH_RECORDS 32

/* Number of entries of a run's directory that a reader keeps in memory. */
#define DIRECTORY_GROUPS 64

typedef struct RunHeader
{
	uint32 ngroups; /* including the one with NO_BUCKET */
	uint32 nrecords;
} RunHeader;

/* The records of one bucket in one run. */
typedef struct Group
{
	uint32 bucket;
	uint32 count;
} Group;

/* A reader's position in a run. */
typedef struct Run
{
	TempFile *file; /* NULL: the run is in memory */
	Group group;
	int64 start;         /* of the group's records: a position in the file, or in Shuffle.order */
	FileRange directory; /* the part of it that has not been read from the file */
	uint32 nread;        /* number of its entries up to `group` */
	Group groups[DIRECTORY_GROUPS]; /* entry i is at i % DIRECTORY_GROUPS */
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
	uint32 nvisited; /* shuffle_visit_bucket() has returned all buckets before this one */
	int run;         /* number of the run that is being read */
	uint32 done;     /* records that have been read from it, or skipped */
	bool has_jumped; /* nothing has been read since shuffle_seek() */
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

Shuffle *
shuffle_open(Size record_size, Size memory, ShuffleShared *shared, dsm_segment *seg)
{
	Shuffle *shuffle = shuffle_create(record_size, memory);

	if (seg == NULL)
		return shuffle;
	if (IsParallelWorker())
		SharedFileSetAttach(&shared->files, seg);
	pg_atomic_fetch_add_u32(&shared->nusers, 1);
	shuffle->shared = shared;
	return shuffle;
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
	else if (shuffle->record_size == 3 * sizeof(uint16))
		gather_sized(shuffle, position, count, to, 3 * sizeof(uint16));
	else if (shuffle->record_size == sizeof(uint64))
		gather_sized(shuffle, position, count, to, sizeof(uint64));
	else
		gather_sized(shuffle, position, count, to, shuffle->record_size);
}

/* Moves the records in memory to a new run in this process's file. */
static void
write_run(Shuffle *shuffle)
{
	RunHeader header = {sort_records(shuffle) + 1, shuffle->n};
	uint32 per_chunk = BLCKSZ / shuffle->record_size + 1;
	char *chunk = palloc(per_chunk * shuffle->record_size);
	TempFile *file;

	if (shuffle->files == NIL)
	{
		MemoryContext old = MemoryContextSwitchTo(shuffle->cxt);

		shuffle->files =
			list_make1(temp_file_create(is_shared(shuffle) ? &shuffle->shared->files.fs : NULL,
										file_name(ParallelWorkerNumber + 1)));
		MemoryContextSwitchTo(old);
	}
	file = linitial(shuffle->files);
	temp_file_write(file, &header, sizeof(header));
	for (uint32 i = 0, position = 0; i < header.ngroups; i++)
	{
		Group group = group_at(shuffle, position);

		temp_file_write(file, &group, sizeof(group));
		position += group.count;
	}
	for (uint32 position = 0; position < shuffle->n; position += per_chunk)
	{
		uint32 count = Min(shuffle->n - position, per_chunk);

		CHECK_FOR_INTERRUPTS();
		gather(shuffle, position, count, chunk);
		temp_file_write(file, chunk, count * shuffle->record_size);
	}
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
	/* the padding of a record is written to files, too */
	return memset(shuffle->records + shuffle->n++ * shuffle->record_size, 0, shuffle->record_size);
}

/* Forgets all records, and closes the files. Those of a shared shuffle remain. */
static void
release(Shuffle *shuffle)
{
	ListCell *cell;

	foreach (cell, shuffle->files)
		temp_file_close(lfirst(cell));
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
	{
		temp_file_end_writing(linitial(shuffle->files));
		free_room(shuffle);
	}
	if (is_shared(shuffle))
		release(shuffle);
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
	if (run->nread % DIRECTORY_GROUPS == 0)
	{
		FileRange part = {run->directory.start,
						  Min(run->directory.size, (int64) sizeof(run->groups))};

		temp_file_read(run->file, part, run->groups, part.size);
		run->directory.start += part.size;
		run->directory.size -= part.size;
	}
	run->group = run->groups[run->nread++ % DIRECTORY_GROUPS];
}

/* Adds a run whose records follow its directory. The run in memory has neither a file nor that. */
static void
add_run(Shuffle *shuffle, TempFile *file, FileRange directory)
{
	Run *run = palloc(sizeof(Run));

	*run = (Run){file, .start = directory.start + directory.size, .directory = directory};
	next_group(shuffle, run);
	shuffle->runs = lappend(shuffle->runs, run);
}

static void
add_runs(Shuffle *shuffle, TempFile *file)
{
	for (int64 start = 0; start < temp_file_size(file);)
	{
		RunHeader header;
		FileRange directory = {start + sizeof(header)};

		CHECK_FOR_INTERRUPTS();
		temp_file_read(file, (FileRange){start, sizeof(header)}, &header, sizeof(header));
		directory.size = header.ngroups * sizeof(Group);
		add_run(shuffle, file, directory);
		start = directory.start + directory.size + header.nrecords * shuffle->record_size;
	}
}

void
shuffle_begin_reading(Shuffle *shuffle, ShuffleProgress progress)
{
	MemoryContext old = MemoryContextSwitchTo(shuffle->cxt);
	ListCell *cell;

	shuffle->progress = progress;
	for (int i = 0; is_shared(shuffle) && i < shuffle->shared->nprocesses; i++)
	{
		TempFile *file = temp_file_open(&shuffle->shared->files.fs, file_name(i));

		if (file != NULL)
			shuffle->files = lappend(shuffle->files, file);
	}
	foreach (cell, shuffle->files)
		add_runs(shuffle, lfirst(cell));
	if (shuffle->n > 0)
		add_run(shuffle, NULL, (FileRange){0});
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

	CHECK_FOR_INTERRUPTS();
	shuffle->bucket = NO_BUCKET;
	shuffle->run = shuffle->done = 0;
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

/* Returns the number of records that a run has in the current bucket. */
static uint32
count_in_run(const Shuffle *shuffle, const Run *run)
{
	return run->group.bucket == shuffle->bucket ? run->group.count : 0;
}

/* Starts to read the groups of the current bucket from disk. */
static void
prefetch_bucket(Shuffle *shuffle)
{
	ListCell *cell;

	foreach (cell, shuffle->runs)
	{
		Run *run = lfirst(cell);
		FileRange group = {run->start, count_in_run(shuffle, run) * shuffle->record_size};

		if (run->file != NULL && group.size > 0)
			temp_file_prefetch(run->file, group);
	}
}

uint64
shuffle_next_bucket(Shuffle *shuffle, uint32 *bucket)
{
	ShuffleShared *shared = shuffle->shared;
	uint32 first = pg_atomic_read_u32(&shared->next_bucket);
	uint64 count;
	uint64 before;

	do
		count = find_bucket(shuffle, first);
	while (count > 0 &&
		   !pg_atomic_compare_exchange_u32(&shared->next_bucket, &first, shuffle->bucket + 1));
	before = pg_atomic_fetch_add_u64(&shared->ntaken, count);
	if (shuffle->progress != NULL)
		shuffle->progress(before * shuffle->record_size,
						  shuffle_count(shuffle) * shuffle->record_size);
	if (bucket != NULL)
		*bucket = shuffle->bucket;
	prefetch_bucket(shuffle);
	return count;
}

uint64
shuffle_visit_bucket(Shuffle *shuffle)
{
	uint64 count = find_bucket(shuffle, shuffle->nvisited);

	shuffle->nvisited = shuffle->bucket + (count > 0);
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
		uint32 left = count_in_run(shuffle, run) - shuffle->done;
		uint32 count = Min(left, (uint32) (most - n));
		/* after a jump, the next read may be elsewhere again */
		FileRange rest = {run->start + shuffle->done * size,
						  (shuffle->has_jumped ? count : left) * size};
		char *to = (char *) records + n * size;

		if (run->file == NULL)
			gather(shuffle, run->start + shuffle->done, count, to);
		else
			temp_file_read(run->file, rest, to, count * size);
		n += count;
		shuffle->done = count < left ? shuffle->done + count : 0;
		shuffle->run += count == left;
	}
	shuffle->has_jumped = false;
	return n;
}

void
shuffle_seek(Shuffle *shuffle, uint64 position)
{
	for (shuffle->run = 0; shuffle->run < list_length(shuffle->runs); shuffle->run++)
	{
		uint32 count = count_in_run(shuffle, list_nth(shuffle->runs, shuffle->run));

		if (position < count)
			break;
		position -= count;
	}
	shuffle->done = (uint32) position;
	shuffle->has_jumped = true;
}

uint64
shuffle_count(const Shuffle *shuffle)
{
	return pg_atomic_read_u64(&shuffle->shared->nwritten);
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
