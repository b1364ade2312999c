/*
 * ivf_entries.c: entries of lists in memory; see ivf_entries.h.
 */
#include "postgres.h"

#include <math.h>

#include "ivf/ivf_entries.h"
#include "miscadmin.h"
#include "port/pg_bswap.h"

/* Returns the bytes of a code: its row of a block, and its further bits. */
static Size
code_bytes(const IvfLevel *format)
{
	return format->quantizer.block_size / BLOCK_ROWS + format->quantizer.further_size;
}

/* Returns the bytes of a slot besides its code. */
static Size
data_bytes(const IvfLevel *format)
{
	return format->target_size + format->included_size + format->vector_size + format->key_size;
}

IvfEntries *
ivf_entries_create(IvfStore *store, int level, const IncludedColumns *included)
{
	IvfEntries *entries = palloc(sizeof(IvfEntries));
	const IvfLevel *format = ivf_level(store->ivf, level);
	Size kept_size = ivf_is_ordered(store->ivf) ? code_bytes(format) : 0;

	*entries = (IvfEntries){
		.store = store,
		.included = format->included_size > 0 ? included : NULL,
		.level = level,
		.format = format,
		.vectors = palloc(0),
		.sources = palloc(0),
		.data = palloc(0),
		.data_size = data_bytes(format) + kept_size,
		.kept_size = kept_size,
		.code = palloc(format->vector_size),
		.block = palloc(format->quantizer.block_size),
		.scratch = palloc(recode_scratch_size(&format->quantizer)),
	};
	return entries;
}

void
ivf_entries_free(IvfEntries *entries)
{
	pfree(entries->vectors);
	pfree(entries->sources);
	pfree(entries->data);
	pfree(entries->code);
	pfree(entries->block);
	pfree(entries->scratch);
	pfree(entries);
}

void
ivf_entries_reserve(IvfEntries *entries, uint32 size)
{
	Assert(size >= entries->n);
	entries->size = size;
	entries->vectors =
		repalloc_huge(entries->vectors, size * entries->format->quantizer.dims * sizeof(float));
	entries->sources = repalloc_huge(entries->sources, size * sizeof(EntrySource));
	entries->data = repalloc_huge(entries->data, size * entries->data_size);
}

/* Appends an entry, and returns its data. */
static char *
append_entry(IvfEntries *entries)
{
	if (entries->n == entries->size)
		ivf_entries_reserve(entries, entries->n + entries->n / 4 + 1);
	entries->sources[entries->n] = (EntrySource){0};
	return entries->data + entries->n++ * entries->data_size;
}

void
ivf_entries_add_row(IvfEntries *entries, const IndexRow *row, int position)
{
	const IvfIndex *ivf = entries->store->ivf;
	const IvfLevel *format = entries->format;
	uint32 i = entries->n;
	char *data = memset(append_entry(entries), 0, data_bytes(format));
	const float *vector;

	Assert(entries->level == 0);
	memcpy(data, &(RowTarget){row->tid, (uint16) position}, format->target_size);
	data += format->target_size;
	if (format->included_size > 0)
		memcpy(data, row->included, format->included_size);
	if (ivf_is_ordered(ivf))
		ivf_write_key(ivf, row, ivf_entry_key(entries, i));
	if (!row_has_vector(row))
	{
		memset(ivf_entry_vector(entries, i), 0, ivf->dims * sizeof(float));
		return;
	}
	vector = element_get(&row->vectors, position);
	ivf_transform(ivf, vector, ivf_entry_vector(entries, i));
	if (format->vector_size > 0)
	{
		code_encode(entries->store->reader.state->vector_quantizer, vector, entries->code,
					entries->scratch);
		memcpy(data + format->included_size, entries->code, format->vector_size);
	}
}

void
ivf_write_key(const IvfIndex *ivf, const IndexRow *row, uint8 *key)
{
	*key = row_has_vector(row) ? IVF_ROW_VECTOR : row->is_null ? IVF_ROW_NULL : IVF_ROW_ZERO;
	ordered_key_write(&ivf->keys, row->values, row->isnull, key + 1);
}

void
ivf_make_bound(const IvfLevel *format, const uint8 *key, const void *target, uint8 *bound)
{
	uint16 words[3]; /* of a TID, which has the most significant one first */

	memcpy(bound, key, format->key_size);
	if (format->key_size == format->bound_size)
		return;
	memcpy(words, target, sizeof(words));
	for (int i = 0; i < lengthof(words); i++)
		words[i] = pg_hton16(words[i]);
	memcpy(bound + format->key_size, words, sizeof(words));
}

void
ivf_entries_add_child(IvfEntries *entries, ListRef list, const uint8 *bound)
{
	Assert(entries->level > 0);
	memcpy(append_entry(entries), &list, sizeof(list));
	memcpy(ivf_entry_key(entries, entries->n - 1), bound, entries->format->key_size);
}

void
ivf_entries_add_list(IvfEntries *entries, ListRef list, const float *centroid)
{
	Assert(entries->level > 0);
	memcpy(append_entry(entries), &list, sizeof(list));
	memcpy(ivf_entry_vector(entries, entries->n - 1), centroid,
		   entries->store->ivf->dims * sizeof(float));
	ivf_make_routing_vector(entries->store->ivf, ivf_entry_vector(entries, entries->n - 1));
}

RowTarget
ivf_entry_row(const IvfEntries *entries, uint32 i)
{
	RowTarget row = {0};

	memcpy(&row, entries->data + i * entries->data_size, entries->format->target_size);
	return row;
}

void
ivf_entry_set_exact(IvfEntries *entries, uint32 i, const float *vector)
{
	ivf_transform(entries->store->ivf, vector, ivf_entry_vector(entries, i));
	entries->sources[i].error = (DecodeError){0};
}

void
ivf_entries_remove_list(IvfEntries *entries, uint32 id)
{
	for (uint32 i = entries->n; i-- > 0;)
	{
		if (entries->sources[i].list != id)
			continue;
		entries->sources[i] = entries->sources[--entries->n];
		memmove(ivf_entry_vector(entries, i), ivf_entry_vector(entries, entries->n),
				entries->format->quantizer.dims * sizeof(float));
		memmove(entries->data + i * entries->data_size,
				entries->data + entries->n * entries->data_size, entries->data_size);
	}
}

/* A range of bytes of a segment's stream. */
typedef struct Range
{
	uint32 offset;
	uint32 size;
} Range;

/* The ranges that contain a slot. It shares the first SHARED_RANGES with the slots of its block. */
typedef union SlotRanges
{
	struct
	{
		Range block, included, key, target, further, vector;
	};
	Range all[6];
} SlotRanges;

#define SHARED_RANGES 2

static SlotRanges
slot_ranges(const Segment *segment, uint32 slot)
{
	const SegmentLayout *layout = segment->layout;
	const IvfLevel *format = segment->format;
	uint32 block_size = format->quantizer.block_size;
	uint32 included_size = BLOCK_ROWS * format->included_size;
	uint32 further_size = format->quantizer.further_size;

	Assert(slot < layout->capacity);
	return (SlotRanges){{
		.block = {layout->blocks + slot / BLOCK_ROWS * block_size, block_size},
		.included = {layout->included + slot / BLOCK_ROWS * included_size, included_size},
		.key = {layout->keys + slot * format->key_size, format->key_size},
		.target = {layout->targets + slot * format->target_size, format->target_size},
		.further = {layout->further + slot * further_size, further_size},
		.vector = {layout->vectors + slot * format->vector_size, format->vector_size},
	}};
}

/* Returns the place of a slot's code in a copy of the segment's stream. */
static FastScanCode
slot_code_in(const Segment *segment, uint32 slot, uint8 *image)
{
	SlotRanges ranges = slot_ranges(segment, slot);

	return (FastScanCode){image + ranges.block.offset, slot % BLOCK_ROWS,
						  ranges.further.size > 0 ? image + ranges.further.offset : NULL};
}

Size
ivf_encoded_size(const IvfLevel *format)
{
	return INTALIGN(offsetof(EncodedEntry, bytes) + code_bytes(format) + data_bytes(format));
}

static bool
keeps_code(const IvfEntries *entries, uint32 i, const float *centroid)
{
	return entries->kept_size > 0 && centroid != NULL &&
		   entries->sources[i].error.centroid == centroid;
}

bool
ivf_entry_is_requantized(const IvfEntries *entries, uint32 i, const float *centroid)
{
	const EntrySource *source = &entries->sources[i];

	return keeps_code(entries, i, centroid) ? source->was_requantized
											: source->error.deviation != 0;
}

void
ivf_entry_encode(const IvfEntries *entries, uint32 i, const float *centroid, EncodedEntry *encoded)
{
	const IvfLevel *format = entries->format;
	const FastScanQuantizer *quantizer = &format->quantizer;
	const float *vector = ivf_entry_vector(entries, i);
	const char *data = entries->data + i * entries->data_size;
	uint8 *further = encoded->bytes + quantizer->block_size / BLOCK_ROWS;

	memset(encoded, 0, ivf_encoded_size(format));
	if (quantizer->metric == METRIC_IP && format->key_size == 0)
		encoded->length = (float) distance_length(vector, quantizer->dims);
	encoded->is_killed = entries->sources[i].is_killed;
	encoded->is_requantized = ivf_entry_is_requantized(entries, i, centroid);
	if (keeps_code(entries, i, centroid))
		memcpy(encoded->bytes, data + data_bytes(format), entries->kept_size);
	else if (quantizer->dims > 0)
	{
		recode_encode(
			quantizer, vector, &entries->sources[i].error, centroid,
			(FastScanCode){entries->block, 0, quantizer->further_size > 0 ? further : NULL},
			entries->scratch);
		fastscan_get_row(quantizer, entries->block, 0, encoded->bytes);
	}
	memcpy(further + quantizer->further_size, data, data_bytes(format));
}

/* Copies an entry to a slot of `image`, a copy of a segment's stream. */
static void
put_entry(const IvfEntries *entries, const EncodedEntry *encoded, const Segment *segment,
		  uint32 slot, uint8 *image)
{
	const IvfLevel *format = entries->format;
	const char *data = (const char *) encoded->bytes + format->quantizer.block_size / BLOCK_ROWS;
	SlotRanges ranges = slot_ranges(segment, slot);

	fastscan_put_row(&format->quantizer, image + ranges.block.offset, slot % BLOCK_ROWS,
					 encoded->bytes);
	memcpy(image + ranges.further.offset, data, ranges.further.size);
	data += ranges.further.size;
	memcpy(image + ranges.target.offset, data, format->target_size);
	data += format->target_size;
	if (entries->included != NULL)
		included_columns_put(entries->included, data, (char *) image + ranges.included.offset,
							 slot % BLOCK_ROWS);
	data += format->included_size;
	memcpy(image + ranges.vector.offset, data, format->vector_size);
	memcpy(image + ranges.key.offset, data + format->vector_size, format->key_size);
}

/* Writes a range of `image`, a copy of a segment's stream, to the segment. */
static void
write_range(IvfStore *store, const Segment *segment, Range range, const uint8 *image)
{
	ivf_segment_write(store, segment->ref.block, range.offset, range.size, image + range.offset);
}

void
ivf_write_entry(const IvfEntries *entries, uint32 i, const Segment *segment, uint32 slot)
{
	IvfStore *store = entries->store;
	BlockNumber block = segment->ref.block;
	SlotRanges ranges = slot_ranges(segment, slot);
	uint8 *image = palloc(segment->layout->end);
	float *centroid = (float *) (image + sizeof(SegmentHeader));
	EncodedEntry *encoded = palloc(ivf_encoded_size(entries->format));

	if (entries->format->quantizer.dims > 0)
		ivf_read_centroid(store, block, centroid);
	ivf_entry_encode(entries, i, centroid, encoded);
	for (const Range *range = ranges.all; range < ranges.all + SHARED_RANGES; range++)
		ivf_segment_read(store, block, range->offset, range->size, image + range->offset,
						 READ_CHECKED);
	put_entry(entries, encoded, segment, slot, image);
	for (const Range *range = ranges.all; range < ranges.all + lengthof(ranges.all); range++)
		write_range(store, segment, *range, image);
	pfree(encoded);
	pfree(image);
}

void
ivf_erase_slots(const IvfEntries *entries, const Segment *segment, const uint32 *slots)
{
	IvfStore *store = entries->store;
	uint8 *image = palloc(segment->layout->end);
	EncodedEntry *zeros = palloc0(ivf_encoded_size(entries->format));

	for (uint32 b = 0; b < IVF_MAX_BLOCKS; b++)
	{
		SlotRanges shared;

		if (slots[b] == 0)
			continue;
		shared = slot_ranges(segment, b * BLOCK_ROWS);
		for (const Range *range = shared.all; range < shared.all + SHARED_RANGES; range++)
			ivf_segment_read(store, segment->ref.block, range->offset, range->size,
							 image + range->offset, READ_LOCKED);
		for (uint32 rest = slots[b]; rest != 0; rest &= rest - 1)
		{
			uint32 slot = b * BLOCK_ROWS + pg_rightmost_one_pos32(rest);

			put_entry(entries, zeros, segment, slot, image);
			write_range(store, segment, slot_ranges(segment, slot).further, image);
			write_range(store, segment, slot_ranges(segment, slot).vector, image);
		}
		write_range(store, segment, shared.included, image);
		/* last, because a slot without a key and a code counts as erased */
		for (uint32 rest = slots[b]; rest != 0; rest &= rest - 1)
			write_range(store, segment,
						slot_ranges(segment, b * BLOCK_ROWS + pg_rightmost_one_pos32(rest)).key,
						image);
		write_range(store, segment, shared.block, image);
	}
	pfree(zeros);
	pfree(image);
}

/* Puts an empty segment at the start of a writer's list, and creates its image. */
static void
begin_segment(ListWriter *writer)
{
	IvfStore *store = writer->entries->store;
	SegmentHeader header = {.id = writer->list.block != 0 ? writer->list.id : ivf_new_id(store),
							.next = writer->list.block,
							.centroid_id = writer->centroid_id,
							.level = (uint8) writer->entries->level};

	ivf_segment_allocate(store, &header, Min(writer->nleft + writer->nspare, IVF_MAX_SLOTS), 0,
						 &writer->segment);
	Assert(header.level == 0 ||
		   (header.next == 0 && writer->nleft <= writer->segment.layout->capacity));
	/* its children have lower ids */
	if (header.level > 0)
		writer->segment.header.stamp = header.id;
	writer->list = writer->segment.ref;
	writer->image = palloc0(writer->segment.layout->end);
	if (writer->centroid != NULL)
		memcpy(writer->image + sizeof(SegmentHeader), writer->centroid,
			   store->ivf->dims * sizeof(float));
	if (writer->bound != NULL)
		memcpy(writer->image + writer->segment.layout->bound, writer->bound,
			   writer->segment.format->bound_size);
}

void
ivf_list_add(ListWriter *writer, const EncodedEntry *encoded)
{
	const Segment *segment = &writer->segment;
	SegmentHeader *header = &writer->segment.header;
	uint32 slot;

	Assert(writer->nleft > 0 && reader_is_maintainer(&writer->entries->store->reader));
	CHECK_FOR_INTERRUPTS();
	if (writer->image == NULL)
		begin_segment(writer);
	slot = header->nwritten++;
	put_entry(writer->entries, encoded, segment, slot, writer->image);
	ivf_slots_add(header->live, slot);
	if (encoded->length > 0)
		header->longest = fmaxf(header->longest, encoded->length);
	if (encoded->is_killed)
		ivf_slots_add(header->killed, slot);
	if (encoded->is_requantized)
		header->nrequantized = (uint16) (slot + 1);
	if (--writer->nleft > 0 && header->nwritten < segment->layout->capacity)
		return;
	memcpy(writer->image, header, sizeof(SegmentHeader));
	ivf_segment_write(writer->entries->store, segment->ref.block, 0, segment->layout->end,
					  writer->image);
	pfree(writer->image);
	writer->image = NULL;
}

void
ivf_list_add_members(ListWriter *writer, uint32 *members, uint32 n)
{
	const IvfEntries *entries = writer->entries;
	EncodedEntry *encoded = palloc(ivf_encoded_size(entries->format));

	for (uint32 i = 0, nrequantized = 0; i < n; i++)
	{
		uint32 member = members[i];

		if (!ivf_entry_is_requantized(entries, member, writer->centroid))
			continue;
		members[i] = members[nrequantized];
		members[nrequantized++] = member;
	}
	for (uint32 i = 0; i < n; i++)
	{
		ivf_entry_encode(entries, members[i], writer->centroid, encoded);
		ivf_list_add(writer, encoded);
	}
	pfree(encoded);
}

/* Sets the vector of entry i from its data or its code. Returns false if it is not finite. */
static bool
get_vector(IvfEntries *entries, uint32 i, FastScanCode code, const float *centroid)
{
	IvfStore *store = entries->store;
	float *vector = ivf_entry_vector(entries, i);

	if (ivf_is_ordered(store->ivf) &&
		(entries->level > 0 || *ivf_entry_key(entries, i) != IVF_ROW_VECTOR))
	{
		memset(vector, 0, entries->format->quantizer.dims * sizeof(float));
		return true;
	}
	if (entries->level > 0)
	{
		ivf_read_centroid(store, ((const ListRef *) entries->data)[i].block, vector);
		ivf_make_routing_vector(store->ivf, vector);
	}
	else if (ivf_has_exact_vectors(store->ivf))
	{
		memcpy(entries->code, ivf_entry_key(entries, i) - entries->format->vector_size,
			   entries->format->vector_size);
		code_decode(store->reader.state->vector_quantizer, entries->code, vector, entries->scratch);
		ivf_entry_set_exact(entries, i, vector);
	}
	else
		return recode_decode(&entries->format->quantizer, code, centroid, vector,
							 &entries->sources[i].error, entries->scratch);
	return isfinite(distance_length(vector, store->ivf->dims));
}

/* Appends the entry in a slot of `image`, a copy of a segment's stream. */
static void
get_entry(IvfEntries *entries, const Segment *segment, uint32 slot, uint8 *image,
		  const float *centroid)
{
	const IvfLevel *format = entries->format;
	SlotRanges ranges = slot_ranges(segment, slot);
	uint32 i = entries->n;
	char *data = append_entry(entries);

	entries->sources[i].list = segment->ref.id;
	entries->sources[i].is_killed = ivf_slot_is_killed(&segment->header, slot);
	entries->sources[i].was_requantized = slot < segment->header.nrequantized;
	if (entries->level == 0)
		ivf_check_tid(entries->store, segment->ref.block,
					  (ItemPointer) (image + ranges.target.offset));
	memcpy(data, image + ranges.target.offset, format->target_size);
	data += format->target_size;
	if (entries->included != NULL)
		included_columns_get(entries->included, (char *) image + ranges.included.offset,
							 slot % BLOCK_ROWS, data);
	memcpy(data + format->included_size, image + ranges.vector.offset, format->vector_size);
	memcpy(ivf_entry_key(entries, i), image + ranges.key.offset, format->key_size);
	if (entries->kept_size > 0)
	{
		uint8 *code = ivf_entry_key(entries, i) + format->key_size;

		fastscan_get_row(&format->quantizer, image + ranges.block.offset, slot % BLOCK_ROWS, code);
		memcpy(code + entries->kept_size - ranges.further.size, image + ranges.further.offset,
			   ranges.further.size);
	}
	if (!get_vector(entries, i, slot_code_in(segment, slot, image), centroid))
		page_corrupted(entries->store->reader.rel, segment->ref.block,
					   "The vector of the entry in slot %u is not finite.", slot);
}

void
ivf_entries_add_encoded(IvfEntries *entries, const EncodedEntry *encoded, const float *centroid)
{
	const FastScanQuantizer *quantizer = &entries->format->quantizer;
	char *data = append_entry(entries);
	uint8 *kept = (uint8 *) data + data_bytes(entries->format);
	uint8 *further = kept + quantizer->block_size / BLOCK_ROWS;

	Assert(entries->kept_size > 0);
	memcpy(data, encoded->bytes + entries->kept_size, data_bytes(entries->format));
	memcpy(kept, encoded->bytes, entries->kept_size);
	fastscan_put_row(quantizer, entries->block, 0, kept);
	(void) get_vector(
		entries, entries->n - 1,
		(FastScanCode){entries->block, 0, quantizer->further_size > 0 ? further : NULL}, centroid);
}

void
ivf_entries_read(IvfEntries *entries, const Segment *segment, const uint32 *slots,
				 const float *centroid)
{
	uint8 *image = palloc(segment->layout->end);

	Assert(reader_is_maintainer(&entries->store->reader));
	CHECK_FOR_INTERRUPTS();
	ivf_segment_read(entries->store, segment->ref.block, 0, segment->layout->end, image,
					 READ_LOCKED);
	for (uint32 slot = 0; slot < segment->layout->capacity; slot++)
		if (ivf_slots_have(slots, slot))
			get_entry(entries, segment, slot, image, centroid);
	pfree(image);
}
