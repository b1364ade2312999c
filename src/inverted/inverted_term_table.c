/*
 * inverted_term_table.c: a hash table of terms; see inverted_term_table.h.
 *
 * Terms of one key have a long common beginning. So they are sorted by 7 bytes at a time, which
 * are copied to their slots, and most comparisons read nothing else.
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "inverted/inverted_term_table.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"

#define CHUNK_BYTES 7

typedef struct TermSlot
{
	union
	{
		struct
		{
			uint32 hash;
			char status;
		};
		/* while sorting: some bytes of the text, and how many it has from these on, at most 8 */
		uint64 chunk;
	};
	uint32 offset; /* in TermTable.texts */
	uint32 value;
} TermSlot;

struct TermTable
{
	StringInfoData texts; /* each after its length, an unaligned uint16 */
	struct slots_hash *slots;
};

static inline ByteString
text_at(const TermTable *table, uint32 offset)
{
	uint16 length;

	memcpy(&length, table->texts.data + offset, sizeof(length));
	return (ByteString){table->texts.data + offset + sizeof(length), length};
}

static inline uint32
hash_text(ByteString text)
{
	return hash_bytes((const unsigned char *) text.data, text.length);
}

#define SH_PREFIX slots
#define SH_ELEMENT_TYPE TermSlot
#define SH_KEY_TYPE uint32
#define SH_KEY offset
#define SH_HASH_KEY(table, key) hash_text(text_at((table)->private_data, key))
#define SH_EQUAL(table, a, b) \
	(bytes_compare(text_at((table)->private_data, a), text_at((table)->private_data, b)) == 0)
#define SH_STORE_HASH
#define SH_GET_HASH(table, slot) (slot)->hash
#define SH_SCOPE static inline
#define SH_DECLARE
#define SH_DEFINE
#include "lib/simplehash.h"

#define ST_SORT sort_chunks
#define ST_ELEMENT_TYPE TermSlot
#define ST_COMPARE(a, b) (((a)->chunk > (b)->chunk) - ((a)->chunk < (b)->chunk))
#define ST_CHECK_FOR_INTERRUPTS
#define ST_SCOPE static
#define ST_DEFINE
#include "lib/sort_template.h"

/* Both arrays may be less than half full, and the slots are copied when their array grows. */
double
inverted_table_memory(double nterms, double nbytes)
{
	return 4 * nterms * sizeof(TermSlot) + 2 * (nbytes + nterms * sizeof(uint16));
}

TermTable *
inverted_table_create(void)
{
	TermTable *table = palloc(sizeof(TermTable));

	initStringInfo(&table->texts);
	table->slots = slots_create(CurrentMemoryContext, 1024, table);
	return table;
}

uint32 *
inverted_table_enter(TermTable *table, ByteString text, bool *found)
{
	uint16 length = text.length;
	char *end;
	TermSlot *slot;

	/* the text is written after the last one, and stays there if it is new */
	enlargeStringInfo(&table->texts, sizeof(length) + length);
	end = table->texts.data + table->texts.len;
	memcpy(end, &length, sizeof(length));
	memcpy(end + sizeof(length), text.data, length);
	slot = slots_insert_hash(table->slots, table->texts.len, hash_text(text), found);
	if (!*found)
	{
		table->texts.len += sizeof(length) + length;
		slot->value = 0;
	}
	return &slot->value;
}

uint32
inverted_table_count(const TermTable *table)
{
	return table->slots->members;
}

Size
inverted_table_bytes(const TermTable *table)
{
	return table->texts.len - inverted_table_count(table) * sizeof(uint16);
}

/* Sorts n slots whose texts are distinct, but have their first `depth` bytes in common. */
static void
sort_slots(const TermTable *table, TermSlot *slots, uint32 n, int depth)
{
	for (TermSlot *slot = slots; slot < slots + n; slot++)
	{
		ByteString text = text_at(table, slot->offset);
		uint64 chunk = 0;

		for (int i = depth; i < depth + CHUNK_BYTES; i++)
			chunk = (chunk | (i < text.length ? (uint8) text.data[i] : 0)) << BITS_PER_BYTE;
		slot->chunk = chunk | Min(text.length - depth, CHUNK_BYTES + 1);
	}
	sort_chunks(slots, n);
	for (uint32 first = 0, end; first < n; first = end)
	{
		for (end = first + 1; end < n && slots[end].chunk == slots[first].chunk; end++)
			;
		if (end - first > 1)
			sort_slots(table, slots + first, end - first, depth + CHUNK_BYTES);
	}
}

void
inverted_table_sort(TermTable *table)
{
	TermSlot *slots = table->slots->data;
	uint32 n = 0;

	for (uint64 i = 0; i < table->slots->size; i++)
		if (slots[i].status == slots_SH_IN_USE)
			slots[n++] = slots[i];
	sort_slots(table, slots, n, 0);
}

ByteString
inverted_table_get(const TermTable *table, uint32 rank, uint32 *value)
{
	const TermSlot *slot = &table->slots->data[rank];

	*value = slot->value;
	return text_at(table, slot->offset);
}
