/*
 * temp_file.h: temporary files that are written once, and then read in pieces at any position.
 *
 * PostgreSQL's BufFile reads 8 kB at a time and cannot prefetch, so that each block would wait for
 * the disk. As with a BufFile, temp_tablespaces and temp_file_limit apply, and errors close files.
 * All files of builds are TempFiles. Scans use BufFiles, whose buffers fit into a small work_mem.
 */
#ifndef HNSWC_TEMP_FILE_H
#define HNSWC_TEMP_FILE_H

#include "postgres.h"

#include "storage/fileset.h"

typedef struct TempFile TempFile;

/* A range of a file, in bytes. */
typedef struct FileRange
{
	int64 start;
	int64 size;
} FileRange;

/* Size of the buffer of a file, and so of most reads and writes, in bytes. */
#define TEMP_BUFFER_SIZE (16 * BLCKSZ)

/*
 * Creates a file, in the current context. If `set` is NULL, the file has no name and is removed
 * when it is closed.
 */
extern TempFile *temp_file_create(FileSet *set, const char *name);
/* Opens a file of a set for reading, in the current context. Returns NULL if it does not exist. */
extern TempFile *temp_file_open(FileSet *set, const char *name);
extern void temp_file_close(TempFile *file);

/* Appends bytes. This function and the next raise an error if the disk is full. */
extern void temp_file_write(TempFile *file, const void *data, Size size);
/* Writes what is still in the buffer. Called once, before the file is read. */
extern void temp_file_end_writing(TempFile *file);

/* Returns the size of a file in bytes. */
extern int64 temp_file_size(const TempFile *file);
/* Starts to read a range from disk, as far as it would fit into the buffer. */
extern void temp_file_prefetch(TempFile *file, FileRange range);
/*
 * Copies the first `size` bytes of a range. The caller is going to need the rest, too, so that is
 * read into the buffer as far as it fits. Raises an error if the file is too short.
 */
extern void temp_file_read(TempFile *file, FileRange range, void *data, Size size);

#endif /* HNSWC_TEMP_FILE_H */
