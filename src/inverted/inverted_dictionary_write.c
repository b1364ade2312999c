/*
 * inverted_dictionary_write.c: writes the dictionary of a segment, from its entries in order.
 *
 * It keeps one page of each level in memory. A full page is written, and becomes an entry of the
 * level above.
 */
#include "postgres.h"

#include "inverted/inverted_write.h"
#include "utils/memutils.h"

/* Maximum bytes of a varint, and of an entry without its text. */
#define VARINT_MAX_SIZE 5
#define ENTRY_OVERHEAD (1 + 3 * VARINT_MAX_SIZE)

StaticAssertDecl(sizeof(DictionaryPage) + sizeof(uint16) + 3 * (ENTRY_OVERHEAD + TERM_MAX_SIZE) <=
					 PART_SIZE,
				 "a page has room for three terms");

/* One level of a dictionary, with the page that has not been written. */
struct DictionaryWriter
{
	FreeSpace *space;
	uint64 id;
	uint16 level;
	DictionaryWriter *parent; /* NULL until the first page has been written */
	uint32 npages;            /* of this level, that have been written */
	uint32 first_term;

	int nentries;
	uint16 size;
	uint16 starts[PART_SIZE / RUN_ENTRIES];
	uint8 entries[PART_SIZE];
	int last_length;
	char last[TERM_MAX_SIZE];
};

DictionaryWriter *
inverted_dictionary_writer_create(FreeSpace *space, uint64 id)
{
	DictionaryWriter *writer = palloc0(sizeof(DictionaryWriter));

	writer->space = space;
	writer->id = id;
	return writer;
}

/* Writes the writer's page, and returns its block. */
static BlockNumber
write_entries(DictionaryWriter *writer)
{
	PartHeader header = {.id = writer->id,
						 .part = PART_DICTIONARY,
						 .count = writer->nentries,
						 .first_term = writer->level == 0 ? writer->first_term : 0};
	PagePiece pieces[] = {
		{.data = &(DictionaryPage){.level = writer->level, .size = writer->size},
		 .size = sizeof(DictionaryPage)},
		{.data = writer->starts, .size = pages_for(writer->nentries, RUN_ENTRIES) * sizeof(uint16)},
		{.data = writer->entries, .size = writer->size},
	};

	writer->npages++;
	writer->first_term += writer->nentries;
	writer->nentries = writer->size = 0;
	return inverted_page_write(writer->space, header, pieces, lengthof(pieces));
}

/* Writes the writer's page, and adds it to the level above. */
static void
end_page(DictionaryWriter *writer)
{
	if (writer->parent == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(GetMemoryChunkContext(writer));

		writer->parent = inverted_dictionary_writer_create(writer->space, writer->id);
		MemoryContextSwitchTo(old);
		writer->parent->level = writer->level + 1;
	}
	inverted_dictionary_writer_add(writer->parent, (ByteString){writer->last, writer->last_length},
								   write_entries(writer));
}

static inline uint8 *
write_varint(uint8 *to, uint32 value)
{
	for (; value >= 0x80; value >>= 7)
		*to++ = (uint8) (value | 0x80);
	*to++ = (uint8) value;
	return to;
}

void
inverted_dictionary_writer_add(DictionaryWriter *writer, ByteString text, uint32 value)
{
	bool begins_run = writer->nentries % RUN_ENTRIES == 0;
	ByteString previous = {writer->last, begins_run ? 0 : writer->last_length};
	int kept = bytes_in_common(previous, text, 0);
	int dropped = previous.length - kept;
	int appended = text.length - kept;
	uint8 *to = writer->entries + writer->size;

	Assert(bytes_compare((ByteString){writer->last, writer->last_length}, text) < 0);
	if (sizeof(DictionaryPage) + pages_for(writer->nentries + 1, RUN_ENTRIES) * sizeof(uint16) +
			writer->size + ENTRY_OVERHEAD + appended >
		PART_SIZE)
	{
		end_page(writer);
		inverted_dictionary_writer_add(writer, text, value);
		return;
	}
	if (begins_run)
		writer->starts[writer->nentries / RUN_ENTRIES] = writer->size;
	*to++ = Min(dropped, LONG_LENGTH) << 4 | Min(appended, LONG_LENGTH);
	if (dropped >= LONG_LENGTH)
		to = write_varint(to, dropped);
	if (appended >= LONG_LENGTH)
		to = write_varint(to, appended);
	memcpy(to, text.data + kept, appended);
	writer->size = write_varint(to + appended, value) - writer->entries;
	writer->nentries++;
	memcpy(writer->last + kept, text.data + kept, appended);
	writer->last_length = text.length;
}

BlockNumber
inverted_dictionary_writer_finish(DictionaryWriter *writer, uint32 *npages)
{
	for (; writer->parent != NULL; writer = writer->parent)
	{
		end_page(writer);
		*npages += writer->npages;
	}
	*npages += 1;
	return write_entries(writer);
}
