/*
 * centroids.c: stores a graph's list of centroids, and appends to it when the data change.
 *
 * "Centroids" in the README explains the vote, and why a list in memory may be out of date.
 *
 * The appended centroids, and after them the candidate, continue the data of the parameter pages.
 * When these pages are full, further ones are allocated, and listed on the meta page. A vector may
 * span pages, so it is written first, and counted on the meta page afterwards. If that is
 * interrupted, the candidate is a mixture of two vectors, which is as valid as any other.
 *
 * Locks: writers hold the maintenance lock. One page at a time; the meta page with a new one.
 */
#include "postgres.h"

#include <math.h>

#include "hnsw/node/node.h"
#include "store/optimistic.h"

/* A row supports the candidate if that would shrink its squared radius to this fraction. */
#define SUPPORT_FRACTION (2.0 / 3)
/*
 * A row opposes a candidate that would shrink its squared radius below this fraction. Otherwise its
 * earlier neighbors would have far less precise codes than the later ones, and searches would miss
 * them. Such rows are near-duplicates, so the index stores copies of their vectors instead.
 */
#define MIN_FRACTION (1.0 / 400)
/* Supporters with which the candidate is appended. Their mean adds 1 / 32 to squared radii. */
#define SUPPORTERS 32
/* The candidate is replaced when it has more than this number of opponents for each supporter. */
#define OPPONENTS 3
/*
 * At most this number of rows vote while as many are inserted as the index has. So a group needs
 * SUPPORTERS / VOTERS of the rows, or 3 %, to get a centroid.
 */
#define VOTERS 1024
/* No stored vector is this long, even if each of its pages is from another voter. */
#define MAX_LENGTH (4 * sqrt(CODE_MAX_ESTIMATE))

CentroidMeta
centroids_read_meta(PageReader *reader)
{
	Buffer buffer = reader_lock_page(reader, HNSWC_META_BLOCK, PAGE_META, BUFFER_LOCK_SHARE);
	CentroidMeta meta = page_meta(BufferGetPage(buffer))->centroids;

	page_unlock(buffer);
	page_check_field(reader->rel, HNSWC_META_BLOCK, "appended", meta.counts.appended, 0,
					 graph_state(reader->state)->has_list ? MAX_APPENDED_CENTROIDS : 0);
	return meta;
}

/* Appends a parameter page, and makes it entry i of CentroidMeta.blocks. Returns its block. */
static BlockNumber
add_page(PageReader *reader, uint32 i)
{
	Buffer meta_buffer = alloc_lock_meta(reader);
	Buffer buffer = alloc_block(reader, meta_buffer);
	BlockNumber block = BufferGetBlockNumber(buffer);
	PageEdit edit;

	edit_init(&edit, reader);
	edit_set(&edit, edit_page(&edit, meta_buffer),
			 &page_meta(BufferGetPage(meta_buffer))->centroids.blocks[i], block);
	edit_fresh_page(&edit, buffer, PAGE_PARAMS);
	edit_commit(&edit);
	edit_free(&edit);
	page_unlock(buffer);
	page_unlock(meta_buffer);
	return block;
}

/* The part of a stored vector that is on one page. */
typedef struct VectorPart
{
	BlockNumber block; /* 0: not allocated yet */
	uint32 entry;      /* the block's place in CentroidMeta.blocks, if it has one */
	uint32 offset;     /* from the start of the page, in bytes */
	uint32 size;       /* in bytes; 0 after the vector's end */
} VectorPart;

/* Returns the part of the i-th appended vector that follows its first `done` bytes. */
static VectorPart
find_part(const CodeSpec *spec, const CentroidMeta *meta, uint32 i, uint32 done)
{
	uint32 size = spec->dims * sizeof(float);
	uint32 first_pages = pages_for(code_params_size(spec), PAGE_STREAM_SIZE);
	uint32 at = code_params_size(spec) + i * size + done;
	uint32 page = at / PAGE_STREAM_SIZE;

	Assert(i < MAX_APPENDED_CENTROIDS && page < first_pages + lengthof(meta->blocks));
	return (VectorPart){
		.block =
			page < first_pages ? HNSWC_META_BLOCK + 1 + page : meta->blocks[page - first_pages],
		.entry = page - first_pages,
		.offset = PAGE_STREAM_START + at % PAGE_STREAM_SIZE,
		.size = Min(size - done, PAGE_STREAM_SIZE - at % PAGE_STREAM_SIZE),
	};
}

float *
centroids_read(PageReader *reader, const CentroidMeta *meta, uint32 i)
{
	const CodeSpec *spec = &reader->state->params.spec;
	float *vector = palloc(spec->dims * sizeof(float));
	VectorPart part;

	for (uint32 done = 0; (part = find_part(spec, meta, i, done)).size > 0; done += part.size)
	{
		Buffer buffer = page_lock(reader->rel, part.block, PAGE_PARAMS, BUFFER_LOCK_SHARE);
		Page page = BufferGetPage(buffer);

		page_check_field(reader->rel, part.block, "pd_lower", ((PageHeader) page)->pd_lower,
						 part.offset + part.size, PAGE_STREAM_START + PAGE_STREAM_SIZE);
		memcpy((char *) vector + done, page + part.offset, part.size);
		page_unlock(buffer);
	}
	if (!(distance_length(vector, spec->dims) < MAX_LENGTH))
		page_corrupted(reader->rel, find_part(spec, meta, i, 0).block,
					   "The norm of centroid %u is too large or NaN.", FIXED_CENTROIDS + i);
	return vector;
}

/* Writes the candidate. `meta` is current. */
static void
write_candidate(PageStore *pages, const CentroidMeta *meta, const float *vector)
{
	PageReader *reader = &pages->reader;
	const CodeSpec *spec = &reader->state->params.spec;
	VectorPart part;

	Assert(reader_is_maintainer(reader));
	for (uint32 done = 0; (part = find_part(spec, meta, meta->counts.appended, done)).size > 0;
		 done += part.size)
	{
		BlockNumber block = part.block != 0 ? part.block : add_page(reader, part.entry);
		Buffer buffer = page_lock(reader->rel, block, PAGE_PARAMS, BUFFER_LOCK_EXCLUSIVE);
		Page page = BufferGetPage(buffer);
		PageEdit edit;

		edit_init(&edit, reader);
		edit_page(&edit, buffer);
		edit_write(&edit, 0, page + part.offset, (const char *) vector + done, part.size);
		edit_set(&edit, 0, &((PageHeader) page)->pd_lower, part.offset + part.size);
		edit_commit(&edit);
		edit_free(&edit);
		page_unlock(buffer);
	}
}

static void
write_counts(PageStore *pages, CentroidCounts counts)
{
	Buffer buffer = alloc_lock_meta(&pages->reader);

	Assert(reader_is_maintainer(&pages->reader));
	edit_field(&pages->reader, buffer, &page_meta(BufferGetPage(buffer))->centroids.counts, counts);
	page_unlock(buffer);
}

/* Returns the number of appended centroids that this backend has loaded. */
static uint32
count_loaded(const PageReader *reader)
{
	return code_count_centroids(graph_state(reader->state)->quantizer) - FIXED_CENTROIDS;
}

/* Returns true if this backend has loaded all centroids. Usually needs no lock and no pin. */
static bool
are_loaded(PageReader *reader)
{
	PageView view = {0};
	uint32 appended;

	do
		appended = page_meta(view_page(reader, &view, HNSWC_META_BLOCK, PAGE_META))
					   ->centroids.counts.appended;
	while (!view_is_valid(reader, &view));
	view_close(reader, &view);
	return appended == count_loaded(reader);
}

void
centroids_load(PageReader *reader)
{
	IndexState *state = reader->state;
	CentroidMeta meta;

	if (!graph_state(state)->has_list || are_loaded(reader))
		return;
	meta = centroids_read_meta(reader);
	while (count_loaded(reader) < meta.counts.appended)
	{
		float *centroid = centroids_read(reader, &meta, count_loaded(reader));

		graph_index_add_centroid(state, centroid);
		pfree(centroid);
	}
}

/* Returns a copy of a vector as the quantizer sees it: with length 1 for the cosine. */
static float *
as_quantized(const PageStore *pages, const float *vector)
{
	int dims = pages->reader.state->params.spec.dims;
	float *copy = memcpy(palloc(dims * sizeof(float)), vector, dims * sizeof(float));

	if (pages->store.metric->is_angular)
		(void) code_normalize(copy, dims);
	return copy;
}

/* Returns false for zero, which each list has, and for lengths that float32 cannot work with. */
static bool
may_be_centroid(const float *vector, int dims)
{
	double length = distance_length(vector, dims);

	return length > 0 && code_can_estimate(length * length);
}

unsigned
centroids_choose(const PageStore *pages, const float *vector)
{
	double square;

	if (!graph_state(pages->reader.state)->has_list)
		return 0;
	return code_choose_centroid(pages->store.quantizer, as_quantized(pages, vector), &square);
}

/* Counts a vote, and writes the candidate if it changes. Returns the new counts. */
static CentroidCounts
count_vote(PageStore *pages, const CentroidMeta *meta, const float *vector)
{
	int dims = pages->reader.state->params.spec.dims;
	CentroidCounts counts = meta->counts;
	int n = counts.supporters;
	float *mean = n > 0 ? centroids_read(&pages->reader, meta, counts.appended) : NULL;
	/* squared distances from a mean of n rows exceed those from the true mean by 1 / n */
	double shrunk = n > 0 ? code_square_between(vector, mean, dims) * n / (n + 1) : INFINITY;
	double square;

	(void) code_choose_centroid(pages->store.quantizer, vector, &square);
	if (shrunk < SUPPORT_FRACTION * square && shrunk > MIN_FRACTION * square)
	{
		for (int i = 0; i < dims; i++)
			mean[i] += (vector[i] - mean[i]) / (n + 1);
		write_candidate(pages, meta, mean);
		if (++counts.supporters >= SUPPORTERS)
			return (CentroidCounts){.appended = counts.appended + 1};
	}
	else if (++counts.opponents > OPPONENTS * n)
	{
		/* even after a crash, the copy of a row must not count as a mean */
		if (n > 1)
			write_counts(pages, (CentroidCounts){.appended = counts.appended});
		write_candidate(pages, meta, vector);
		return (CentroidCounts){.appended = counts.appended, .supporters = 1};
	}
	return counts;
}

/*
 * Returns true if a row is among the few that vote. Each centroid halves their number in a small
 * index. Otherwise documents with many similar chunks would fill the list.
 */
static bool
is_voter(const PageReader *reader, const ItemPointerData *tid)
{
	uint32 appended = count_loaded(reader);
	double rows_per_vote = (1 << appended) / 2 + floor(state_estimate_rows(reader->state) / VOTERS);

	return appended < MAX_APPENDED_CENTROIDS && seed_row_fraction(tid) * rows_per_vote < 1;
}

void
centroids_vote(PageStore *pages, const float *vector, const ItemPointerData *tid)
{
	PageReader *reader = &pages->reader;
	CentroidMeta meta;

	if (!graph_state(reader->state)->has_list || !is_voter(reader, tid))
		return;
	vector = as_quantized(pages, vector);
	if (!may_be_centroid(vector, reader->state->params.spec.dims) ||
		!locks_try_maintenance(reader->rel))
		return;
	meta = centroids_read_meta(reader);
	/* a centroid that has just been appended may serve this row already */
	if (meta.counts.appended == count_loaded(reader))
		write_counts(pages, count_vote(pages, &meta, vector));
	locks_release_maintenance(reader->rel);
}

/* Fills the part of a stored vector with zeros, unless it has only zeros. */
static void
erase_part(PageReader *reader, VectorPart part)
{
	static const PGAlignedBlock zeros;
	Buffer buffer = page_lock(reader->rel, part.block, PAGE_PARAMS, BUFFER_LOCK_EXCLUSIVE);
	char *bytes = BufferGetPage(buffer) + part.offset;

	if (memcmp(bytes, zeros.data, part.size) != 0)
		edit_alone(reader, buffer, bytes, zeros.data, part.size);
	page_unlock(buffer);
}

void
centroids_erase_candidate(PageStore *pages)
{
	PageReader *reader = &pages->reader;
	const CodeSpec *spec = &reader->state->params.spec;
	CentroidMeta meta;
	VectorPart part;

	if (!graph_state(reader->state)->has_list)
		return;
	locks_acquire_maintenance(reader->rel);
	meta = centroids_read_meta(reader);
	/* without supporters, an interrupted vote may have left a copy */
	if (meta.counts.supporters <= 1 && meta.counts.appended < MAX_APPENDED_CENTROIDS)
	{
		if (meta.counts.supporters > 0)
			write_counts(pages, (CentroidCounts){.appended = meta.counts.appended});
		for (uint32 done = 0;
			 (part = find_part(spec, &meta, meta.counts.appended, done)).size > 0 &&
			 part.block != 0;
			 done += part.size)
			erase_part(reader, part);
	}
	locks_release_maintenance(reader->rel);
}
