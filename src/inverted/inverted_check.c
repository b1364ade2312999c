/*
 * inverted_check.c: hnswc_check() for an inverted index.
 *
 * It reads all pending rows and all postings. That checks their order and ranges, and the ids of
 * their pages. It also proves that:
 *
 *   - the directory has each segment's number of entries
 *   - each row's norm matches its weights
 *   - each dictionary has the terms and lengths of the lists, and the right totals, and a lookup
 *     finds each of its entries
 *   - with key columns, each row has one kind and one key
 *   - the pending pages are one ring, and the file has no pages of other kinds of index
 *   - the meta page has the blocks of the first and of the next pending row
 *   - no row is stored twice, unless rows were moved during the check
 *   - with heapallindexed, a hash of each row's key, terms, weights and size matches the table
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "admin/check.h"
#include "common/hashfn.h"
#include "inverted/inverted.h"
#include "inverted/inverted_totals.h"
#include "inverted/inverted_walk.h"
#include "type/bm25.h"
#include "utils/memutils.h"

/* Sums over the weights of a row. */
typedef struct RowSums
{
	double square;    /* of the vector's length */
	uint32 frequency; /* for BM25: the sum of the terms' frequencies, */
	uint16 shortest;  /* and the range of the lengths in their weights */
	uint16 longest;
	uint32 hash;  /* of the terms and weights */
	TermTag kind; /* with key columns: of the list that has the row, */
	uint32 key;   /* and the hash of its key */
} RowSums;

/* Returns a hash of a term that does not depend on its segment. */
static uint32
hash_term(const InvertedStore *store, Term term)
{
	return store->has_dictionary
			   ? hash_bytes((const unsigned char *) term.text.data, term.text.length)
			   : (uint32) term.number;
}

/* Adds a posting of a term with this hash and tag. The terms have to come in ascending order. */
static void
add_term(RowSums *sums, uint32 term, TermTag tag, TermWeight weight)
{
	sums->hash = murmurhash32(murmurhash32(sums->hash + term) + weight.bits);
	if (tag != TAG_WORD)
		return;
	sums->square += (double) weight.value * weight.value;
	sums->shortest = sums->frequency > 0 ? Min(sums->shortest, weight.length) : weight.length;
	sums->longest = Max(sums->longest, weight.length);
	sums->frequency += weight.frequency;
}

static RowSums
sums_of(const InvertedStore *store, const InvertedRow *row)
{
	char buffer[TERM_MAX_SIZE];
	RowSums sums = {0};

	for (int i = 0; i < inverted_row_postings(store, row); i++)
	{
		TermWeight weight;
		Term term = inverted_row_term(store, row, i, buffer, &weight);

		add_term(&sums, hash_term(store, term), inverted_term_tag(store, term), weight);
	}
	return sums;
}

/* Returns the hash of a row's terms, weights and size. */
static uint32
hash_of(RowSums sums, TextSize size)
{
	return murmurhash32(murmurhash32(sums.hash + size.length) + size.npositions);
}

/* Raises an error unless the size of a row of a BM25 index agrees with its weights. */
static void
check_size(Relation index, BlockNumber block, TextSize size, RowSums sums)
{
	uint32 clamped = Min(size.length, PG_UINT16_MAX);

	page_check_field(index, block, "length", size.length, Max(size.npositions, sums.frequency),
					 (int64) size.npositions * BM25_MAX_POSITION_WEIGHT);
	if (sums.shortest != clamped || sums.longest != clamped)
		page_corrupted(index, block, "A row has the length %u, but its weights say %u to %u.",
					   size.length, sums.shortest, sums.longest);
}

/* Records a row. Its `node` is its block, and its `list` its hash. */
static void
note_row(InvertedWalk *walk, BlockNumber block, ItemPointerData stored, uint32 hash)
{
	check_note_row(walk->arg, (IndexedRow){.tid = inverted_tid(walk->store, block, stored),
										   .killed = (stored.ip_posid & ROW_KILLED) != 0,
										   .node = block,
										   .list = hash});
}

/* InvertedWalk.visit_row */
static void
check_pending_row(InvertedWalk *walk, const PendingCursor *cursor)
{
	RowSums sums = sums_of(walk->store, &cursor->row);
	TextSize size = cursor->row.terms.size;

	inverted_pending_check_row(cursor);
	if (walk->store->scoring == SCORING_BM25)
		check_size(walk->store->reader.rel, cursor->address.block, size, sums);
	note_row(walk, cursor->address.block, cursor->tid, hash_of(sums, size));
}

/* Checks that the rows of a cursor's postings have no other kind or key, and records these. */
static void
check_keys(const PostingCursor *cursor, RowSums *sums)
{
	const InvertedStore *store = cursor->segment->store;
	TermTag tag = inverted_term_tag(store, cursor->term);
	uint32 key = hash_bytes((const unsigned char *) cursor->term.text.data, store->key_size);

	for (int k = 0; k < cursor->n; k++)
	{
		RowSums *row = &sums[cursor->rows[k]];

		if (tag == TAG_WORD ? row->kind != TAG_VALUE || row->key != key : row->kind != 0)
			page_corrupted(store->reader.rel, cursor->entries.reader.block,
						   "Term %d has row %u, which has another kind or key.",
						   cursor->term.number, cursor->rows[k]);
		row->kind = tag == TAG_WORD ? TAG_VALUE : tag;
		row->key = key;
	}
}

/* Compares the rest of a dictionary, from the cursor on, with the totals that it should have. */
static void
check_totals(DictionaryCursor *entries, const TermTable *totals)
{
	Relation index = entries->reader.index;
	int32 first = entries->term.number;
	uint32 n = 0;

	do
	{
		uint32 count;

		if (n == inverted_table_count(totals) ||
			bytes_compare(entries->term.text, inverted_table_get(totals, n, &count)) != 0)
			page_corrupted(index, entries->reader.block, "Term %d is not the next total.",
						   entries->term.number);
		page_check_field(index, entries->reader.block, "total", entries->count, count, count);
		page_check_field(index, entries->reader.block, "number of a term", entries->term.number,
						 first + n, first + n);
		n++;
	} while (inverted_dictionary_next(entries));
	if (!entries->is_reused && n < inverted_table_count(totals))
		page_corrupted(index, entries->reader.block, "The dictionary ends before its totals.");
}

/*
 * Reads a segment's postings into the sums of its rows, and into `totals` unless that is NULL.
 * Returns false if a page has been reused.
 */
static bool
check_postings(PostingCursor *cursor, RowSums *sums, Totals *totals)
{
	const InvertedSegment *segment = cursor->segment;
	const InvertedStore *store = segment->store;
	uint32 nentries = 0;

	for (int32 last_term = -1; inverted_postings_next(cursor); last_term = cursor->term.number)
	{
		uint32 hash = hash_term(store, cursor->term);

		nentries += cursor->n + (cursor->term.number != last_term);
		if (store->key_size > 0)
			check_keys(cursor, sums);
		if (totals != NULL)
			inverted_totals_add_postings(totals, cursor->term, cursor->rows, cursor->n);
		for (int k = 0; k < cursor->n; k++)
			add_term(&sums[cursor->rows[k]], hash, inverted_term_tag(store, cursor->term),
					 cursor->weights[k]);
	}
	if (!cursor->is_reused)
		page_check_field(store->reader.rel, segment->ref.root, "nentries", segment->ref.nentries,
						 nentries, nentries);
	return !cursor->is_reused;
}

/* Checks a row of a segment, and records it. */
static void
check_row(InvertedWalk *walk, const RowPage *rows, uint32 row, RowSums sums)
{
	Relation index = walk->store->reader.rel;
	BlockNumber block = rows->address.block;
	uint32 i = row - rows->first;
	TextSize size = {0};

	if (walk->store->key_size > 0 && sums.kind == 0)
		page_corrupted(index, block, "Row %u has no key.", row);
	if (walk->store->scoring == SCORING_BM25)
	{
		size = rows->norms[i].size;
		check_size(index, block, size, sums);
	}
	if (rows->tids[i].ip_posid == ROW_REMOVED)
		return;
	if (walk->store->scoring == SCORING_COSINE && rows->norms[i].square != sums.square)
		page_corrupted(index, block,
					   "Row %u has the stored squared norm %.17g, but the squared norm of its "
					   "weights is %.17g.",
					   row, rows->norms[i].square, sums.square);
	note_row(walk, block, rows->tids[i], hash_of(sums, size));
}

/* Adds a segment's rows to its totals. Returns false if a page has been reused. */
static bool
add_rows(const InvertedSegment *segment, Totals *totals, Page copy)
{
	for (RowPage rows = {0}; rows.end < segment->ref.nrows;)
	{
		if (!inverted_segment_copy_rows(segment, rows.end, &rows, copy))
			return false;
		for (uint32 i = 0; i < rows.end - rows.first; i++)
			inverted_totals_add_row(totals,
									segment->store->has_norms ? rows.norms[i] : (RowNorm){0});
	}
	return true;
}

/* InvertedWalk.visit_segment */
static bool
check_segment(InvertedWalk *walk, const InvertedSegment *segment)
{
	IndexCheck *check = walk->arg;
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "inverted check", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);
	RowSums *sums = palloc0(segment->ref.nrows * sizeof(RowSums));
	Totals *totals = walk->store->has_dictionary ? inverted_totals_create(walk->store) : NULL;
	PostingCursor cursor;
	bool is_valid = inverted_segment_blocks(segment) != NIL &&
					(totals == NULL || add_rows(segment, totals, check->page));

	inverted_postings_begin(&cursor, segment);
	is_valid = is_valid && check_postings(&cursor, sums, totals);
	MemoryContextSwitchTo(old);
	for (RowPage rows = {0}; is_valid && rows.end < segment->ref.nrows;)
	{
		is_valid = inverted_segment_copy_rows(segment, rows.end, &rows, check->page);
		for (uint32 row = rows.first; is_valid && row < rows.end; row++)
			check_row(walk, &rows, row, sums[row]);
	}
	if (is_valid && totals != NULL)
		check_totals(&cursor.entries, inverted_totals_finish(totals));
	MemoryContextDelete(cxt);
	return is_valid && !cursor.entries.is_reused;
}

/* Checks the kind and the header of each page. Returns the number of pending pages. */
static BlockNumber
check_pages(IndexCheck *check)
{
	BlockNumber npending = 0;
	PageKind kind;

	for (BlockNumber block = FIRST_PENDING_BLOCK; block < check->nblocks; block++)
	{
		if (!check_copy_page(check, block, &kind))
			continue;
		if (kind != PAGE_PENDING)
			page_check(check->index, block, check->page, PAGE_IMMUTABLE);
		check_page(check, block, kind);
		npending += kind == PAGE_PENDING;
	}
	return npending;
}

/*
 * Checks that the ring leads back to its first page, and has at least `least` pages. It may have
 * more, because inserts add pages meanwhile.
 */
static void
check_ring(IndexCheck *check, BlockNumber least)
{
	BlockNumber block = FIRST_PENDING_BLOCK;
	BlockNumber n = 0;

	do
	{
		Buffer buffer = reader_lock_page(&check->reader, block, PAGE_PENDING, BUFFER_LOCK_SHARE);

		block = part_header(BufferGetPage(buffer))->next;
		page_unlock(buffer);
		CHECK_FOR_INTERRUPTS();
		inverted_check_ring(check->index, block, ++n);
	} while (block != FIRST_PENDING_BLOCK);
	if (n < least)
		page_corrupted(check->index, FIRST_PENDING_BLOCK,
					   "The ring has %u pending pages, but the file has %u.", n, least);
}

/*
 * Checks the page of a position in the stream, which a walk reads only if it has a pending row. If
 * inserts have reused the page since, there is nothing left to check.
 */
static void
check_position(IndexCheck *check, InvertedStore *store, PendingPosition position)
{
	(void) inverted_copy(store, position.block, PART_PENDING, position.offset / PART_SIZE,
						 check->page);
}

/* Sorts the rows, and keeps one of those with the same TID. Raises an error if it may not. */
static void
remove_repeated_rows(IndexCheck *check, bool may_repeat)
{
	int64 n = 0;

	check_sort_rows(check);
	for (IndexedRow *row = check->rows; row < check->rows + check->nrows; row++)
	{
		if (n == 0 || !ItemPointerEquals(&row->tid, &check->rows[n - 1].tid))
			check->rows[n++] = *row;
		else if (!may_repeat)
			page_corrupted(check->index, row->node, "Row (%u,%u) is also on block %u.",
						   TID_FORMAT_ARGS(&row->tid), check->rows[n - 1].node);
	}
	check->nrows = n;
}

/* A RowVerifier. `arg` is the InvertedStore. */
static void
verify_row(IndexCheck *check, IndexedRow *row, const IndexRow *values, const char *problem,
		   void *arg)
{
	uint8 key[ORDERED_KEY_MAX_SIZE];
	InvertedRow expected;

	if (values == NULL)
		page_corrupted(check->index, row->node, "Row (%u,%u) is indexed, but its vector is %s.",
					   TID_FORMAT_ARGS(&row->tid), problem);
	expected = inverted_row(arg, values, key);
	if (row->list != hash_of(sums_of(arg, &expected), expected.terms.size))
		page_corrupted(check->index, row->node,
					   "The terms or weights of row (%u,%u) do not match the table.",
					   TID_FORMAT_ARGS(&row->tid));
}

void
inverted_check(IndexCheck *check)
{
	InvertedStore store;
	InvertedWalk walk = {.store = &store,
						 .visit_row = check_pending_row,
						 .visit_segment = check_segment,
						 .arg = check};

	inverted_store_init(&store, check->index, check->state);
	store.reader.strategy = check->reader.strategy;
	check_ring(check, check_pages(check));
	inverted_walk(&walk);
	check_position(check, &store, store.meta.first);
	check_position(check, &store, store.meta.end);
	remove_repeated_rows(check, walk.nattempts > 1);
	if (check->heapallindexed)
		check_table(check, verify_row, &store);
	details_add_number(&check->details, "segments", walk.nsegments);
}
