/*
 * shuffle.h: groups records of a fixed size by bucket, within a limit of memory.
 *
 * Records are first all written, in any order, and then read bucket by bucket. A shuffle may be
 * shared: then all processes of a build write to it, and each bucket is read by one of them. That
 * is what a tuplesort cannot do. A process's records of one bucket stay in their order.
 */
#ifndef HNSWC_SHUFFLE_H
#define HNSWC_SHUFFLE_H

#include "postgres.h"

#include "port/atomics.h"
#include "storage/sharedfileset.h"

typedef struct Shuffle Shuffle;

/* The part of a shuffle that is in shared memory. */
typedef struct ShuffleShared
{
	SharedFileSet files; /* one for each process that has written records */
	int nprocesses;
	pg_atomic_uint32 nusers;      /* processes that have attached and not finished reading */
	pg_atomic_uint32 next_bucket; /* all buckets before it have been taken */
	pg_atomic_uint64 nwritten;    /* records */
	pg_atomic_uint64 ntaken;
} ShuffleShared;

/* A function that is told how many bytes of the records have been taken by readers. */
typedef void (*ShuffleProgress)(uint64 taken, uint64 total);

/*
 * Returns an empty shuffle in the current context. It takes about `memory` bytes, and beyond that a
 * temporary file.
 */
extern Shuffle *shuffle_create(Size record_size, Size memory);

/* Initializes the shared part. The leader calls it before it starts workers. */
extern void shuffle_init_shared(ShuffleShared *shared, int nprocesses, dsm_segment *seg);
/*
 * Like shuffle_create(), but returns this process's access to a shared shuffle. If `seg` is NULL,
 * there are no other processes, and `shared` is not used.
 */
extern Shuffle *shuffle_open(Size record_size, Size memory, ShuffleShared *shared,
							 dsm_segment *seg);

/*
 * Adds a record of zeros to a bucket, and returns it. The caller fills it before the next call.
 * Memory and time depend on the difference between the least and the greatest bucket.
 */
extern void *shuffle_add(Shuffle *shuffle, uint32 bucket);
/* Called after this process's last record. */
extern void shuffle_end_writing(Shuffle *shuffle);

/* Called after all processes have ended writing. `progress` may be NULL. */
extern void shuffle_begin_reading(Shuffle *shuffle, ShuffleProgress progress);
/*
 * Takes the least bucket that has records and has not been taken. Returns the number of its records
 * and sets *bucket unless that is NULL. Returns 0 if there is none.
 */
extern uint64 shuffle_next_bucket(Shuffle *shuffle, uint32 *bucket);
/*
 * Like shuffle_next_bucket(), but does not take the bucket: each process visits all of them. Does
 * not report progress.
 */
extern uint64 shuffle_visit_bucket(Shuffle *shuffle);
/* Copies the next records of that bucket, at most `most`. Returns their number, 0 at the end. */
extern int shuffle_read(Shuffle *shuffle, void *records, int most);
/* Makes the next shuffle_read() start at this record of the bucket. The first one is 0. */
extern void shuffle_seek(Shuffle *shuffle, uint64 position);
/* Returns the number of records of all buckets, after all processes have ended writing. */
extern uint64 shuffle_count(const Shuffle *shuffle);

/* Empties a shuffle that is not shared, so that it can be written again. */
extern void shuffle_reset(Shuffle *shuffle);
/* Ends reading, and frees the memory of the records. The last reader removes the files. */
extern void shuffle_free(Shuffle *shuffle);

#endif /* HNSWC_SHUFFLE_H */
