/*
 * temp_file.c: buffered access to a temporary file; see temp_file.h.
 */
#include "postgres.h"

#include <fcntl.h>

#include "commands/tablespace.h"
#include "executor/instrument.h"
#include "index/build/temp_file.h"
#include "storage/fd.h"
#include "utils/wait_event.h"

struct TempFile
{
	File file;
	int64 size;         /* without the bytes that wait in the buffer to be written */
	FileRange buffered; /* the part of the file that is in the buffer */
	char buffer[TEMP_BUFFER_SIZE];
};

static TempFile *
wrap_file(File opened)
{
	TempFile *file = palloc(sizeof(TempFile));

	file->file = opened;
	file->size = FileSize(opened);
	file->buffered = (FileRange){0};
	return file;
}

TempFile *
temp_file_create(FileSet *set, const char *name)
{
	PrepareTempTablespaces();
	return wrap_file(set != NULL ? FileSetCreate(set, name) : OpenTemporaryFile(false));
}

TempFile *
temp_file_open(FileSet *set, const char *name)
{
	File opened = FileSetOpen(set, name, O_RDONLY);

	return opened > 0 ? wrap_file(opened) : NULL;
}

void
temp_file_close(TempFile *file)
{
	FileClose(file->file);
	pfree(file);
}

static void
write_buffer(TempFile *file)
{
	for (int64 done = 0, n; done < file->buffered.size; done += n)
	{
		n = FileWrite(file->file, file->buffer + done, (int) (file->buffered.size - done),
					  file->size + done, WAIT_EVENT_BUFFILE_WRITE);
		if (n <= 0)
			ereport(ERROR, (errcode_for_file_access(), errmsg("could not write to file \"%s\": %m",
															  FilePathName(file->file))));
	}
	pgBufferUsage.temp_blks_written += file->buffered.size / BLCKSZ;
	file->size += file->buffered.size;
	file->buffered.size = 0;
}

void
temp_file_write(TempFile *file, const void *data, Size size)
{
	for (Size done = 0, n; done < size; done += n)
	{
		n = Min(size - done, (Size) (TEMP_BUFFER_SIZE - file->buffered.size));
		memcpy(file->buffer + file->buffered.size, (const char *) data + done, n);
		file->buffered.size += n;
		if (file->buffered.size == TEMP_BUFFER_SIZE)
			write_buffer(file);
	}
}

void
temp_file_end_writing(TempFile *file)
{
	write_buffer(file);
}

int64
temp_file_size(const TempFile *file)
{
	return file->size;
}

/* Returns the blocks that contain a range, or the first ones if not all fit into the buffer. */
static FileRange
first_blocks(FileRange range)
{
	int64 offset = range.start % BLCKSZ;

	return (FileRange){range.start - offset,
					   Min(TYPEALIGN64(BLCKSZ, offset + range.size), TEMP_BUFFER_SIZE)};
}

static bool
is_buffered(const TempFile *file, int64 position)
{
	return position >= file->buffered.start &&
		   position < file->buffered.start + file->buffered.size;
}

void
temp_file_prefetch(TempFile *file, FileRange range)
{
	FileRange blocks = first_blocks(range);

	if (!is_buffered(file, range.start))
		(void) FilePrefetch(file->file, blocks.start, (int) blocks.size, WAIT_EVENT_BUFFILE_READ);
}

/* Fills the buffer so that it contains the start of a range. */
static void
read_buffer(TempFile *file, FileRange range)
{
	FileRange blocks = first_blocks(range);

	blocks.size = FileRead(file->file, file->buffer, (int) blocks.size, blocks.start,
						   WAIT_EVENT_BUFFILE_READ);
	if (blocks.size >= 0)
		errno = EIO;
	file->buffered = blocks;
	if (!is_buffered(file, range.start))
		ereport(ERROR,
				(errcode_for_file_access(), errmsg("could not read from temporary file \"%s\": %m",
												   FilePathName(file->file))));
	pgBufferUsage.temp_blks_read += blocks.size / BLCKSZ;
}

void
temp_file_read(TempFile *file, FileRange range, void *data, Size size)
{
	Assert((int64) size <= range.size);
	for (Size done = 0, n; done < size; done += n)
	{
		int64 position = range.start + done;
		int64 offset;

		if (!is_buffered(file, position))
			read_buffer(file, (FileRange){position, range.size - done});
		offset = position - file->buffered.start;
		n = Min(size - done, (Size) (file->buffered.size - offset));
		memcpy((char *) data + done, file->buffer + offset, n);
	}
}
