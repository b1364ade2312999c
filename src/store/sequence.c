/*
 * sequence.c: reads all pages of a file in physical order.
 *
 * Locks: none.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "store/store.h"

BufferAccessStrategy
strategy_for_reading(BlockNumber nblocks)
{
	return nblocks > (BlockNumber) NBuffers / 4 ? GetAccessStrategy(BAS_BULKREAD) : NULL;
}


#ifdef HAVE_READ_STREAMS
static BlockNumber
next_block_of_sequence(ReadStream *stream, void *arg, void *per_buffer)
{
	PageSequence *sequence = arg;

	return sequence->next < sequence->nblocks ? sequence->next++ : InvalidBlockNumber;
}
#endif

void
page_sequence_begin(PageSequence *sequence, PageReader *reader)
{
	BlockNumber nblocks = RelationGetNumberOfBlocks(reader->rel);

	Assert(!reader->lock);
	*sequence = (PageSequence){reader, 0, nblocks, strategy_for_reading(nblocks)};
#ifdef HAVE_READ_STREAMS
	/* hints are twice as fast, but only for pages in shared buffers */
	if (nblocks > (BlockNumber) NBuffers)
		sequence->stream =
			read_stream_begin_relation(READ_STREAM_SEQUENTIAL, sequence->strategy, reader->rel,
									   MAIN_FORKNUM, next_block_of_sequence, sequence, 0);
#endif
}

void
page_sequence_end(PageSequence *sequence)
{
#ifdef HAVE_READ_STREAMS
	if (sequence->stream != NULL)
		read_stream_end(sequence->stream);
#endif
	FreeAccessStrategy(sequence->strategy);
}

Buffer
page_sequence_next(PageSequence *sequence)
{
#ifdef HAVE_READ_STREAMS
	if (sequence->stream != NULL)
	{
		Buffer buffer = read_stream_next_buffer(sequence->stream, NULL);

		if (BufferIsValid(buffer))
			return buffer;
	}
#endif
	if (sequence->next < sequence->nblocks)
		return reader_pin_any(sequence->reader, sequence->next++, sequence->strategy);
	page_sequence_end(sequence);
	return InvalidBuffer;
}
