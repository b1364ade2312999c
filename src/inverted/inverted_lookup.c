/*
 * inverted_lookup.c: looks up the terms of a query in a segment, for each key of a set.
 *
 * The dictionary and the key set skip ahead in turns, so the work depends on the keys that both
 * have, and not on the size of either.
 *
 * A search looks up the words that bm25_query() has just looked up, and each call of that needs the
 * same totals. So a process remembers its last lookups. They stay valid, because a segment's
 * dictionary never changes, and its id is not used again. That saves about a sixth of a search's
 * time.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "inverted/inverted_segment.h"
#include "utils/memutils.h"

/* Number of a query's terms whose leaves are requested together, before the first is read. */
#define PREFETCH_TERMS 32

/* Number of lookups that are remembered: those of 10 words in 40 segments rarely collide. */
#define RECENT_LOOKUPS 1024

/* The result of a lookup. Longer terms are not remembered. */
typedef struct RecentLookup
{
	uint64 segment;
	uint32 index; /* InvertedState.serial */
	int32 number; /* -1 if there is no such entry */
	uint32 count;
	uint8 length;
	char text[43];
} RecentLookup;

static RecentLookup *recent_lookups = NULL;

void
inverted_lookup_begin(Lookup *lookup, const InvertedSegment *segment, const KeySet *keys)
{
	if (recent_lookups == NULL)
		recent_lookups =
			MemoryContextAllocZero(TopMemoryContext, RECENT_LOOKUPS * sizeof(RecentLookup));
	lookup->store = segment->store;
	lookup->keys = keys;
	lookup->has_key = false;
	inverted_dictionary_begin(&lookup->cursor, &segment->dictionary, NULL);
	memset(lookup->text, keys != NULL ? 0 : ALL_KEYS_BYTE, segment->store->key_size);
}

/* Returns the entry with this text, if there is one. The cursor must not be beyond its place. */
static EntryRange
find_entry(DictionaryCursor *cursor, ByteString text)
{
	uint64 segment = cursor->dictionary->id;
	uint32 index = ((const InvertedState *) cursor->dictionary->store->reader.state)->serial;
	uint32 hash = hash_bytes((const unsigned char *) text.data, text.length);
	/* a term's lookups in adjacent segments are adjacent */
	RecentLookup *recent = &recent_lookups[(hash + murmurhash32(index) + segment) % RECENT_LOOKUPS];
	RecentLookup found = {.segment = segment, .index = index, .number = -1, .length = text.length};

	if (recent->segment == segment && recent->index == index &&
		bytes_compare((ByteString){recent->text, recent->length}, text) == 0)
		found = *recent;
	else
	{
		if (inverted_dictionary_seek(cursor, text) && bytes_compare(cursor->term.text, text) == 0)
		{
			found.number = cursor->term.number;
			found.count = cursor->count;
		}
		if (!cursor->is_reused && text.length <= sizeof(found.text))
		{
			memcpy(found.text, text.data, text.length);
			*recent = found;
		}
	}
	return (EntryRange){Max(found.number, 0), found.number, found.count};
}

/* Returns the entry of the present key's rows of one kind. */
static EntryRange
find_kind(Lookup *lookup, TermTag kind)
{
	lookup->text[lookup->store->key_size] = kind;
	return find_entry(&lookup->cursor, (ByteString){lookup->text, lookup->store->key_size + 1});
}

bool
inverted_next_key(Lookup *lookup)
{
	DictionaryCursor *cursor = &lookup->cursor;
	ByteString key = {lookup->text, lookup->store->key_size};
	uint8 *bytes = (uint8 *) lookup->text;
	bool is_first = !lookup->has_key;

	lookup->has_key = true;
	inverted_dictionary_rewind(cursor);
	if (lookup->keys == NULL)
		return is_first;
	for (bool has_more = (is_first ? key_set_seek : key_set_next)(lookup->keys, bytes); has_more;
		 has_more = key_set_seek(lookup->keys, bytes))
	{
		/* most keys have this entry, which is their first, and its lookup is remembered */
		if (find_kind(lookup, TAG_VALUE).last >= 0)
			return true;
		if (!inverted_dictionary_seek(cursor, key) || inverted_is_total(cursor->term.text))
			break;
		inverted_check_term(lookup->store, cursor->reader.block, cursor->term.text);
		if (bytes_begin_with(cursor->term.text, key))
			return true;
		memcpy(bytes, cursor->term.text.data, key.length);
	}
	inverted_dictionary_rewind(cursor);
	return false;
}

/* Returns the entries of a term or a prefix. The cursor must not be beyond the place of a term. */
static EntryRange
find_term(Lookup *lookup, ByteString text, bool is_prefix)
{
	DictionaryCursor *cursor = &lookup->cursor;
	EntryRange range = {.last = -1};

	if (text.length == 0)
		return range;
	if (!is_prefix)
		return find_entry(cursor, text);
	inverted_dictionary_rewind(cursor);
	for (bool has_entry = inverted_dictionary_seek(cursor, text);
		 has_entry && bytes_begin_with(cursor->term.text, text);
		 has_entry = inverted_dictionary_next(cursor))
	{
		if (range.last < 0)
			range.first = cursor->term.number;
		range.last = cursor->term.number;
		range.count += cursor->count;
	}
	return range;
}

/* Returns the entries of a query's term under the present key. The positions have to ascend. */
static EntryRange
find_query_term(Lookup *lookup, const QueryTerms *query, int position)
{
	return find_term(lookup, inverted_query_term(lookup->store, query, position, lookup->text),
					 query_term_is_prefix(query, position));
}

EntryRange
inverted_find_word(Lookup *lookup, ByteString word, bool is_prefix)
{
	EntryRange range;

	inverted_dictionary_rewind(&lookup->cursor);
	range = find_term(lookup, inverted_word_term(lookup->store, word, lookup->text), is_prefix);
	inverted_dictionary_rewind(&lookup->cursor);
	return range;
}

EntryRange
inverted_find_kind(Lookup *lookup, TermTag kind)
{
	EntryRange range;

	inverted_dictionary_rewind(&lookup->cursor);
	range = find_kind(lookup, kind);
	inverted_dictionary_rewind(&lookup->cursor);
	return range;
}

bool
inverted_visit_terms(const InvertedSegment *segment, const KeySet *keys, const QueryTerms *query,
					 ListVisitor visit, void *arg)
{
	int n = query->vector.n;
	bool is_valid = true;
	Lookup lookup;
	int32 *numbers;

	Assert((keys != NULL) == (segment->store->key_size > 0));
	if (!segment->store->has_dictionary || n == 0)
		return inverted_segment_visit_lists(
			segment, (TermRanges){n, query->vector.indices, query->vector.indices}, visit, arg);
	numbers = palloc(2 * n * sizeof(int32));
	inverted_lookup_begin(&lookup, segment, keys);
	while (is_valid && inverted_next_key(&lookup))
	{
		for (int i = 0; i < n; i++)
		{
			EntryRange range = find_query_term(&lookup, query, i);

			numbers[i] = range.first;
			numbers[n + i] = range.last;
		}
		inverted_dictionary_rewind(&lookup.cursor);
		is_valid = !lookup.cursor.is_reused &&
				   inverted_segment_visit_lists(segment, (TermRanges){n, numbers, numbers + n},
												visit, arg);
	}
	pfree(numbers);
	return is_valid && !lookup.cursor.is_reused;
}

bool
inverted_visit_kind(const InvertedSegment *segment, const KeySet *keys, TermTag kind,
					ListVisitor visit, void *arg)
{
	Lookup lookup;

	Assert(keys != NULL);
	inverted_lookup_begin(&lookup, segment, keys);
	while (inverted_next_key(&lookup))
	{
		EntryRange range = inverted_find_kind(&lookup, kind);

		if (!inverted_segment_visit_lists(segment, (TermRanges){1, &range.first, &range.last},
										  visit, arg))
			return false;
	}
	return !lookup.cursor.is_reused;
}

bool
inverted_add_counts(const InvertedSegment *segment, const KeySet *keys, const QueryTerms *query,
					double *totals, double *npostings)
{
	char buffer[TERM_MAX_SIZE];
	Lookup lookup;

	inverted_lookup_begin(&lookup, segment, keys);
	while (inverted_next_key(&lookup))
	{
		inverted_dictionary_rewind(&lookup.cursor);
		for (int i = 0; i < Min(query->vector.n - query->has_prefix, PREFETCH_TERMS); i++)
			inverted_dictionary_prefetch(&lookup.cursor,
										 inverted_query_term(lookup.store, query, i, lookup.text));
		inverted_dictionary_rewind(&lookup.cursor);
		for (int i = 0; i < query->vector.n; i++)
			npostings[i] += find_query_term(&lookup, query, i).count;
		inverted_dictionary_rewind(&lookup.cursor);
		for (TotalKind kind = 0; kind < TOTAL_KINDS; kind++)
			totals[kind] +=
				find_entry(&lookup.cursor,
						   inverted_total_term(segment->store, lookup.text, kind, buffer))
					.count;
	}
	return !lookup.cursor.is_reused;
}
