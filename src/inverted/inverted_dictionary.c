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
#include "store/optimistic.h"

/* As an argument: the top page may have any level. */
#define ANY_LEVEL (-1)

static inline void
rewind_reader(EntryReader *reader)
{
	reader->position = -1;
	reader->next = reader->length = 0;
}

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
	rewind_reader(reader);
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
	uint8 byte = read_byte(reader, at);
	uint32 value = byte & 0x7F;

	for (int shift = 7; unlikely(byte >= 0x80) && shift < 32; shift += 7)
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
static pg_attribute_always_inline ByteString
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

/* An entry as it is stored. */
typedef struct CodedEntry
{
	int kept; /* bytes of the previous term */
	ByteString suffix;
	uint32 value;
} CodedEntry;

/* Decodes the entry at `position` and at *at, which follows a term of `length` bytes. */
static pg_attribute_always_inline CodedEntry
decode_entry(const EntryReader *reader, int position, int *at, int length)
{
	CodedEntry entry = {.kept = length};

	if (position % RUN_ENTRIES == 0)
	{
		page_check_field(reader->index, reader->block, "start",
						 reader->page->starts[position / RUN_ENTRIES], *at, *at);
		entry.kept = 0;
	}
	entry.suffix = read_suffix(reader, at, &entry.kept);
	entry.value = read_varint(reader, at);
	return entry;
}

/* Copies an entry to the reader, whose text already has the bytes that the entry keeps. */
static inline void
set_entry(EntryReader *reader, CodedEntry entry)
{
	memcpy(reader->text + entry.kept, entry.suffix.data, entry.suffix.length);
	reader->length = entry.kept + entry.suffix.length;
	reader->value = entry.value;
}

/* Reads the next entry, which must exist, and checks that it is greater than the previous one. */
static void
read_entry(EntryReader *reader)
{
	CodedEntry entry = decode_entry(reader, ++reader->position, &reader->next, reader->length);
	ByteString replaced = {reader->text + entry.kept, reader->length - entry.kept};

	if (bytes_compare(entry.suffix, replaced) <= 0)
		page_corrupted(reader->index, reader->block, "Term %d is not greater than the one before.",
					   reader->position);
	set_entry(reader, entry);
}

/* Returns true if a is greater than b. Most terms differ in their first few bytes. */
static inline bool
is_greater(ByteString a, ByteString b)
{
	int n = bytes_in_common(a, b, 0);

	return n < a.length && (n == b.length || (uint8) a.data[n] > (uint8) b.data[n]);
}

/* Moves before the last run whose first term is not greater than `text`, if that is ahead. */
static void
skip_runs(EntryReader *reader, ByteString text)
{
	const uint16 *starts = reader->page->starts;
	int first = Max(reader->position, 0) / RUN_ENTRIES;
	int low = first;

	for (int n = (int) pages_for(reader->nentries, RUN_ENTRIES) - low; n > 1; n -= n / 2)
	{
		int at = starts[low + n / 2];
		int kept = 0;

		low += is_greater(read_suffix(reader, &at, &kept), text) ? 0 : n / 2;
	}
	if (low > first)
	{
		reader->position = low * RUN_ENTRIES - 1;
		reader->next = starts[low];
		prefetch_bytes(reader->entries + reader->next, PREFETCH_BYTES);
	}
}

/*
 * Advances to the first entry that is not less than `text`. If there is none, returns false and
 * leaves the reader undefined. The terms before it are never put together: what matters of them is
 * a beginning of `text`.
 */
static bool
seek_in_page(EntryReader *reader, ByteString text)
{
	/* bytes that the last entry, which is less than the text, has in common with it */
	int common = bytes_in_common(reader_text(reader), text, 0);
	int length = reader->length;
	int at;

	if (reader->position >= 0 && !is_greater(text, reader_text(reader)))
		return true;
	skip_runs(reader, text);
	at = reader->next;
	for (int position = reader->position + 1; position < reader->nentries; position++)
	{
		CodedEntry entry = decode_entry(reader, position, &at, length);
		ByteString rest;
		int n;

		length = entry.kept + entry.suffix.length;
		/* it has kept the byte that made the previous one less */
		if (entry.kept > common)
			continue;
		rest = (ByteString){text.data + entry.kept, text.length - entry.kept};
		n = bytes_in_common(entry.suffix, rest, 0);
		common = entry.kept + n;
		if (n == rest.length ||
			(n < entry.suffix.length && (uint8) entry.suffix.data[n] > (uint8) rest.data[n]))
		{
			memcpy(reader->text, text.data, entry.kept);
			set_entry(reader, entry);
			reader->position = position;
			reader->next = at;
			return true;
		}
	}
	return false;
}

void
inverted_dictionary_begin(DictionaryCursor *cursor, const Dictionary *dictionary, Page copy)
{
	cursor->dictionary = dictionary;
	cursor->copy = copy;
	cursor->buffer = InvalidBuffer;
	cursor->is_reused = cursor->has_leaf = cursor->has_ended = cursor->has_top = false;
}

static inline void
unlock_page(DictionaryCursor *cursor)
{
	if (BufferIsValid(cursor->buffer))
		page_unlock(cursor->buffer);
	cursor->buffer = InvalidBuffer;
}

void
inverted_dictionary_rewind(DictionaryCursor *cursor)
{
	unlock_page(cursor);
	rewind_reader(&cursor->top);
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

	unlock_page(cursor);
	CHECK_FOR_INTERRUPTS();
	reader_prefetch(&dictionary->store->reader, block, PAGE_STREAM_START, PREFETCH_BYTES);
	cursor->buffer =
		inverted_lock(dictionary->store, block, PART_DICTIONARY, dictionary->id, BUFFER_LOCK_SHARE);
	cursor->is_reused = !BufferIsValid(cursor->buffer);
	if (cursor->is_reused)
		return false;
	page = BufferGetPage(cursor->buffer);
	if (cursor->copy != NULL)
	{
		page = memcpy(cursor->copy, page, BLCKSZ);
		unlock_page(cursor);
	}
	open_page(&cursor->reader, dictionary, block, page, level);
	page_check_field(cursor->reader.index, block, "first_term", part_header(page)->first_term, 0,
					 cursor->reader.page->level == 0 ? PG_INT32_MAX / 2 : 0);
	cursor->first_term = (int32) part_header(page)->first_term;
	/* a leaf is rarely in the CPU's cache, and skip_runs() would wait for one run at a time */
	for (int run = 0; run * RUN_ENTRIES < cursor->reader.nentries; run++)
		prefetch_line(cursor->reader.entries + cursor->reader.page->starts[run]);
	if (level == ANY_LEVEL && cursor->reader.page->level > 0)
	{
		const uint8 *end = cursor->reader.entries + cursor->reader.page->size;

		memcpy(cursor->top_copy.data, page, (const char *) end - page);
		unlock_page(cursor);
		open_page(&cursor->top, dictionary, block, cursor->top_copy.data, level);
		cursor->has_top = true;
	}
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

/* Sets the cursor's entry from its reader, and returns true. */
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
	cursor->bound_length = 0;
	if (!cursor->has_top && !enter_page(cursor, cursor->dictionary->top, ANY_LEVEL))
		return end_cursor(cursor);
	for (EntryReader *reader = cursor->has_top ? &cursor->top : &cursor->reader;;
		 reader = &cursor->reader)
	{
		bool is_found = seek_in_page(reader, text);

		if (cursor->bound_length > 0 &&
			(!is_found || is_greater(reader_text(reader), cursor_bound(cursor))))
			raise_wrong_bound(cursor);
		if (is_found && reader->page->level == 0)
			return take_entry(cursor);
		if (!is_found)
			return end_cursor(cursor);
		memcpy(cursor->bound, reader->text, cursor->bound_length = reader->length);
		if (!enter_page(cursor, reader->value, reader->page->level - 1))
			return end_cursor(cursor);
	}
}

void
inverted_dictionary_prefetch(DictionaryCursor *cursor, ByteString text)
{
	PageReader *reader = &cursor->dictionary->store->reader;

	if (cursor->has_ended)
		return;
	if (!cursor->has_top)
		(void) enter_page(cursor, cursor->dictionary->top, ANY_LEVEL);
	if (!cursor->has_top || !seek_in_page(&cursor->top, text))
	{
		(void) end_cursor(cursor);
		return;
	}
	reader_fetch(reader, cursor->top.value, PAGE_STREAM_START, PREFETCH_BYTES);
	/* the second half is in another page of memory, whose address has to be translated, too */
	reader_prefetch(reader, cursor->top.value, BLCKSZ * 3 / 4, 1);
}

bool
inverted_dictionary_seek(DictionaryCursor *cursor, ByteString text)
{
	if (cursor->has_ended)
		return false;
	if (!cursor->has_leaf || (cursor->bound_length > 0 && is_greater(text, cursor_bound(cursor))))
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
		read_entry(reader);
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
		read_entry(&reader);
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
