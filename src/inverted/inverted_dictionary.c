/*
 * inverted_dictionary.c: finds and reads the entries of a segment's dictionary.
 *
 * Leaves have no links. A cursor gets to another leaf by a descent from the top, and checks that
 * each page agrees with its parent. So corrupted pages cannot lead it backward or in a circle.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "inverted/inverted_dictionary.h"
#include "miscadmin.h"

/* As an argument: the top page may have any level. */
#define ANY_LEVEL (-1)

/* Puts a reader before the first entry of a page, which must have this level. */
static void
open_page(EntryReader *reader, const Dictionary *dictionary, BlockNumber block, Page page,
		  int level)
{
	Relation index = dictionary->store->reader.rel;
	const DictionaryPage *contents = (const DictionaryPage *) part_data(page);
	int n = part_header(page)->count;

	page_check_field(index, block, "level", contents->level, Max(level, 0),
					 level == ANY_LEVEL ? DICTIONARY_MAX_LEVELS - 1 : level);
	page_check_field(index, block, "count", n, 1, PART_SIZE / 2);
	reader->entries = (const uint8 *) (contents->starts + pages_for(n, RUN_ENTRIES));
	page_check_field(index, block, "size", contents->size, n,
					 part_data(page) + PART_SIZE - (const char *) reader->entries);
	reader->index = index;
	reader->block = block;
	reader->page = contents;
	reader->nentries = n;
	reader->position = -1;
	reader->next = reader->length = 0;
}

static inline ByteString
reader_text(const EntryReader *reader)
{
	return (ByteString){reader->text, reader->length};
}

/* Returns the byte at *at, and advances that offset. */
static inline uint8
read_byte(const EntryReader *reader, int *at)
{
	page_check_field(reader->index, reader->block, "offset", *at, 0, reader->page->size - 1);
	return reader->entries[(*at)++];
}

static inline uint32
read_varint(const EntryReader *reader, int *at)
{
	uint32 value = 0;
	uint8 byte = 0x80;

	for (int shift = 0; byte >= 0x80 && shift < 32; shift += 7)
	{
		byte = read_byte(reader, at);
		value |= (uint32) (byte & 0x7F) << shift;
	}
	return value;
}

/*
 * Reads the text of the entry at *at, which follows a term of *length bytes. Returns the bytes that
 * it appends, and sets *length to the number of those that it keeps.
 */
static inline ByteString
read_suffix(const EntryReader *reader, int *at, int *length)
{
	uint8 head = read_byte(reader, at);
	uint32 dropped = head >> 4 == LONG_LENGTH ? read_varint(reader, at) : head >> 4;
	uint32 appended = (head & 0xF) == LONG_LENGTH ? read_varint(reader, at) : head & 0xF;

	page_check_field(reader->index, reader->block, "dropped", dropped, 0, *length);
	*length -= (int) dropped;
	page_check_field(reader->index, reader->block, "appended", appended, 1,
					 Min(TERM_MAX_SIZE - *length, reader->page->size - *at));
	*at += (int) appended;
	return (ByteString){(const char *) reader->entries + *at - appended, (int) appended};
}

/*
 * Reads the next entry, which must exist. Returns the number of bytes that it has kept of the
 * previous one. With `checks_order`, that one must be in the reader.
 */
static pg_attribute_always_inline int
read_entry(EntryReader *reader, bool checks_order)
{
	int kept = reader->length;
	ByteString suffix;

	if (++reader->position % RUN_ENTRIES == 0)
	{
		page_check_field(reader->index, reader->block, "start",
						 reader->page->starts[reader->position / RUN_ENTRIES], reader->next,
						 reader->next);
		kept = 0;
	}
	suffix = read_suffix(reader, &reader->next, &kept);
	if (checks_order &&
		bytes_compare(suffix, (ByteString){reader->text + kept, reader->length - kept}) <= 0)
		page_corrupted(reader->index, reader->block, "Term %d is not greater than the one before.",
					   reader->position);
	memcpy(reader->text + kept, suffix.data, suffix.length);
	reader->length = kept + suffix.length;
	reader->value = read_varint(reader, &reader->next);
	return kept;
}

/* Moves before the last run whose first term is not greater than `text`, if that is ahead. */
static void
skip_runs(EntryReader *reader, ByteString text)
{
	int low = Max(reader->position, 0) / RUN_ENTRIES;

	for (int high = (int) pages_for(reader->nentries, RUN_ENTRIES); high - low > 1;)
	{
		int middle = (low + high) / 2;
		int at = reader->page->starts[middle];
		int kept = 0;

		if (bytes_compare(read_suffix(reader, &at, &kept), text) > 0)
			high = middle;
		else
		{
			low = middle;
			reader->position = low * RUN_ENTRIES - 1;
			reader->next = reader->page->starts[low];
		}
	}
}

/* Advances to the first entry that is not less than `text`. Returns false if there is none. */
static bool
seek_in_page(EntryReader *reader, ByteString text)
{
	/* bytes that the last entry, which is less than the text, has in common with it */
	int common = bytes_in_common(reader_text(reader), text, 0);

	if (reader->position >= 0 && bytes_compare(reader_text(reader), text) >= 0)
		return true;
	skip_runs(reader, text);
	while (reader->position < reader->nentries - 1)
	{
		int kept = read_entry(reader, false);

		/* it has kept the byte that made the previous one less */
		if (kept > common)
			continue;
		common = bytes_in_common(reader_text(reader), text, kept);
		if (common == text.length ||
			(common < reader->length && (uint8) reader->text[common] > (uint8) text.data[common]))
			return true;
	}
	return false;
}

void
inverted_dictionary_begin(DictionaryCursor *cursor, const Dictionary *dictionary, Page copy)
{
	cursor->dictionary = dictionary;
	cursor->copy = copy;
	cursor->buffer = InvalidBuffer;
	cursor->is_reused = cursor->has_leaf = cursor->has_ended = false;
}

void
inverted_dictionary_rewind(DictionaryCursor *cursor)
{
	if (BufferIsValid(cursor->buffer))
		page_unlock(cursor->buffer);
	cursor->buffer = InvalidBuffer;
	cursor->has_leaf = false;
	cursor->has_ended = cursor->is_reused;
}

/* Unlocks the cursor's page, and returns false. */
static bool
end_cursor(DictionaryCursor *cursor)
{
	inverted_dictionary_rewind(cursor);
	cursor->has_ended = true;
	return false;
}

/* Puts the cursor's reader on another page. Returns false if that has been reused. */
static bool
enter_page(DictionaryCursor *cursor, BlockNumber block, int level)
{
	const Dictionary *dictionary = cursor->dictionary;
	Page page;

	inverted_dictionary_rewind(cursor);
	CHECK_FOR_INTERRUPTS();
	cursor->buffer =
		inverted_lock(dictionary->store, block, PART_DICTIONARY, dictionary->id, BUFFER_LOCK_SHARE);
	cursor->is_reused = !BufferIsValid(cursor->buffer);
	if (cursor->is_reused)
		return false;
	page = BufferGetPage(cursor->buffer);
	if (cursor->copy != NULL)
	{
		page = memcpy(cursor->copy, page, BLCKSZ);
		inverted_dictionary_rewind(cursor);
	}
	open_page(&cursor->reader, dictionary, block, page, level);
	page_check_field(cursor->reader.index, block, "first_term", part_header(page)->first_term, 0,
					 cursor->reader.page->level == 0 ? PG_INT32_MAX / 2 : 0);
	cursor->first_term = (int32) part_header(page)->first_term;
	return true;
}

static inline ByteString
cursor_bound(const DictionaryCursor *cursor)
{
	return (ByteString){cursor->bound, cursor->bound_length};
}

pg_noreturn static void
raise_wrong_bound(const DictionaryCursor *cursor)
{
	page_corrupted(cursor->reader.index, cursor->reader.block,
				   "The page's last term is not the one that its parent has.");
}

/* Makes the reader's entry that of the cursor, and returns true. */
static inline bool
take_entry(DictionaryCursor *cursor)
{
	cursor->term = (Term){.number = cursor->first_term + cursor->reader.position,
						  .text = reader_text(&cursor->reader)};
	cursor->count = cursor->reader.value;
	return cursor->has_leaf = true;
}

/* Does what inverted_dictionary_seek() does, starting from the top. */
static bool
descend(DictionaryCursor *cursor, ByteString text)
{
	EntryReader *reader = &cursor->reader;
	BlockNumber block = cursor->dictionary->top;

	cursor->bound_length = 0;
	for (int level = ANY_LEVEL; enter_page(cursor, block, level); level = reader->page->level - 1)
	{
		bool is_found = seek_in_page(reader, text);

		if (cursor->bound_length > 0 &&
			(!is_found || bytes_compare(reader_text(reader), cursor_bound(cursor)) > 0))
			raise_wrong_bound(cursor);
		if (!is_found)
			break;
		if (reader->page->level == 0)
			return take_entry(cursor);
		memcpy(cursor->bound, reader->text, cursor->bound_length = reader->length);
		block = reader->value;
	}
	return end_cursor(cursor);
}

bool
inverted_dictionary_seek(DictionaryCursor *cursor, ByteString text)
{
	if (cursor->has_ended)
		return false;
	if (!cursor->has_leaf ||
		(cursor->bound_length > 0 && bytes_compare(text, cursor_bound(cursor)) > 0))
		return descend(cursor, text);
	if (seek_in_page(&cursor->reader, text))
		return take_entry(cursor);
	if (cursor->bound_length > 0)
		raise_wrong_bound(cursor);
	return end_cursor(cursor);
}

bool
inverted_dictionary_next(DictionaryCursor *cursor)
{
	EntryReader *reader = &cursor->reader;
	char successor[TERM_MAX_SIZE + 1];

	if (!cursor->has_leaf)
		return inverted_dictionary_seek(cursor, (ByteString){"", 0});
	if (reader->position < reader->nentries - 1)
	{
		read_entry(reader, true);
		return take_entry(cursor);
	}
	page_check_field(reader->index, reader->block, "size", reader->page->size, reader->next,
					 reader->next);
	if (cursor->bound_length == 0)
		return end_cursor(cursor);
	if (bytes_compare(reader_text(reader), cursor_bound(cursor)) != 0)
		raise_wrong_bound(cursor);
	memcpy(successor, reader->text, reader->length);
	successor[reader->length] = 0;
	return descend(cursor, (ByteString){successor, reader->length + 1});
}

/*
 * Appends the blocks of a page and its descendants, and counts them down from *room. Reads no leaf
 * but the top. Returns false if a page has been reused.
 */
static bool
add_blocks(const Dictionary *dictionary, BlockNumber block, int level, List **blocks, int *room)
{
	PGAlignedBlock copy;
	EntryReader reader;

	if (--*room < 0)
		page_corrupted(dictionary->store->reader.rel, dictionary->top,
					   "The dictionary has more than its %d pages.", dictionary->npages);
	*blocks = lappend_int(*blocks, (int) block);
	if (level == 0)
		return true;
	if (!inverted_copy(dictionary->store, block, PART_DICTIONARY, dictionary->id, copy.data))
		return false;
	open_page(&reader, dictionary, block, copy.data, level);
	while (reader.page->level > 0 && reader.position < reader.nentries - 1)
	{
		read_entry(&reader, true);
		if (!add_blocks(dictionary, reader.value, reader.page->level - 1, blocks, room))
			return false;
	}
	return true;
}

bool
inverted_dictionary_blocks(const Dictionary *dictionary, List **blocks)
{
	int room = dictionary->npages;

	if (dictionary->top != 0 && !add_blocks(dictionary, dictionary->top, ANY_LEVEL, blocks, &room))
		return false;
	if (room > 0)
		page_corrupted(dictionary->store->reader.rel, dictionary->top,
					   "The dictionary has %d pages, but must have %d.", dictionary->npages - room,
					   dictionary->npages);
	return true;
}
