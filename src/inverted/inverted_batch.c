/*
 * inverted_batch.c: inverts rows in memory, and writes them as a segment.
 *
 * A hash table leads from each term to a linked list of its postings, so only the distinct terms
 * have to be sorted (Heinz and Zobel, "Efficient single-pass index construction for text
 * databases", JASIST 54, 2003).
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "inverted/inverted_term_table.h"
#include "inverted/inverted_write.h"
#include "utils/memutils.h"

typedef struct BatchPosting
{
	uint32 next; /* position of the term's next posting; its last one leads back to its first */
	TermWeight weight;
	uint16 row;
} BatchPosting;

/* A term of an index without dictionaries. */
typedef struct BatchTerm
{
	int32 term;
	uint32 last; /* position of its last posting */
	char status;
} BatchTerm;

/* Bytes of a term: the hash table may be less than half full, and is copied when it grows. */
#define TERM_MEMORY (4 * sizeof(BatchTerm))

#define SH_PREFIX terms
#define SH_ELEMENT_TYPE BatchTerm
#define SH_KEY_TYPE int32
#define SH_KEY term
#define SH_HASH_KEY(table, key) murmurhash32(key)
#define SH_EQUAL(table, a, b) ((a) == (b))
#define SH_SCOPE static inline
#define SH_DECLARE
#define SH_DEFINE
#include "lib/simplehash.h"

#define ST_SORT sort_terms
#define ST_ELEMENT_TYPE BatchTerm
#define ST_COMPARE(a, b) (((a)->term > (b)->term) - ((a)->term < (b)->term))
#define ST_SCOPE static
#define ST_DEFINE
#include "lib/sort_template.h"

/* Maximum total length of a batch's terms. It keeps the dictionary below DICTIONARY_MAX_PAGES. */
#define BATCH_MAX_BYTES (32 * 1024 * 1024)

struct RowBatch
{
	MemoryContext cxt; /* has the batch */
	const InvertedStore *store;
	double memory;
	SegmentWriter *writer; /* gets the rows at once, and the postings at the end */
	uint32 nrows;
	uint32 npostings;
	uint32 max_postings; /* room in `postings` */
	BatchPosting *postings;
	/* These lead to the last posting of each term. The index uses one, and the other is NULL. */
	terms_hash *numbers;
	TermTable *texts;
};

double
inverted_batch_memory(double npostings, double nterms, double nbytes)
{
	return npostings * sizeof(BatchPosting) +
		   (nbytes > 0 ? inverted_table_memory(nterms, nbytes) : nterms * TERM_MEMORY);
}

RowBatch *
inverted_batch_create(FreeSpace *space, uint64 id, double memory)
{
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "inverted batch", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);
	RowBatch *batch = palloc(sizeof(RowBatch));
	/* only the part of this array that is used takes physical memory */
	uint32 most = (uint32) Min(memory / sizeof(BatchPosting), SEGMENT_MAX_ENTRIES);

	*batch = (RowBatch){.cxt = cxt,
						.store = space->store,
						.memory = memory,
						.writer = inverted_writer_create(space, id),
						.max_postings = most,
						.postings = palloc(most * sizeof(BatchPosting))};
	if (space->store->has_dictionary)
		batch->texts = inverted_table_create();
	else
		batch->numbers = terms_create(cxt, 1024, NULL);
	MemoryContextSwitchTo(old);
	return batch;
}

bool
inverted_batch_has_room(const RowBatch *batch, const InvertedRow *row)
{
	Size n = inverted_row_postings(batch->store, row);
	Size postings = batch->npostings + n;
	Size terms =
		n + (batch->texts != NULL ? inverted_table_count(batch->texts) : batch->numbers->members);
	Size bytes = 0;

	if (batch->texts != NULL)
		bytes = inverted_table_bytes(batch->texts) + inverted_word_bytes(&row->terms) +
				n * (batch->store->key_size + 1 + sizeof(int32));
	return batch->nrows == 0 ||
		   (batch->nrows < SEGMENT_MAX_ROWS && postings + terms <= SEGMENT_MAX_ENTRIES &&
			bytes <= BATCH_MAX_BYTES &&
			inverted_batch_memory(postings, terms, bytes) <= batch->memory);
}

void
inverted_batch_add(RowBatch *batch, ItemPointerData tid, const InvertedRow *row)
{
	uint32 n = inverted_row_postings(batch->store, row);
	RowNorm norm = {.size = row->terms.size};
	char buffer[TERM_MAX_SIZE];
	uint16 number;

	Assert(inverted_batch_has_room(batch, row));
	/* only the first row can exceed the memory */
	if (n > batch->max_postings)
		batch->postings =
			repalloc(batch->postings, (batch->max_postings = n) * sizeof(BatchPosting));
	if (batch->store->scoring == SCORING_COSINE)
		norm.square = sparse_square(row_terms_vector(&row->terms));
	number = inverted_writer_add_row(batch->writer, tid, norm);
	batch->nrows++;
	for (uint32 i = 0; i < n; i++)
	{
		uint32 position = batch->npostings++;
		BatchPosting *posting = &batch->postings[position];
		Term term = inverted_row_term(batch->store, row, i, buffer, &posting->weight);
		bool found;
		uint32 *last = batch->texts != NULL
						   ? inverted_table_enter(batch->texts, term.text, &found)
						   : &terms_insert(batch->numbers, term.number, &found)->last;

		posting->row = number;
		posting->next = found ? batch->postings[*last].next : position;
		if (found)
			batch->postings[*last].next = position;
		*last = position;
	}
}

/* Writes the list of a term, whose last posting is at position `last`. */
static void
write_list(RowBatch *batch, Term term, uint32 last)
{
	uint16 rows[ENTRIES_PER_PAGE];
	TermWeight weights[ENTRIES_PER_PAGE];
	uint32 position = last;
	int n = 0;

	do
	{
		position = batch->postings[position].next;
		rows[n] = batch->postings[position].row;
		weights[n++] = batch->postings[position].weight;
		if (n == ENTRIES_PER_PAGE || position == last)
		{
			inverted_writer_add_postings(batch->writer, term, rows, weights, n);
			n = 0;
		}
	} while (position != last);
}

static void
write_lists_by_number(RowBatch *batch)
{
	/* the hash table is not needed any more, so its array is sorted in place */
	BatchTerm *terms = batch->numbers->data;
	uint32 n = 0;

	for (uint64 i = 0; i < batch->numbers->size; i++)
		if (terms[i].status == terms_SH_IN_USE)
			terms[n++] = terms[i];
	sort_terms(terms, n);
	for (const BatchTerm *term = terms; term < terms + n; term++)
		write_list(batch, (Term){.number = term->term}, term->last);
}

static void
write_lists_by_text(RowBatch *batch)
{
	inverted_table_sort(batch->texts);
	for (uint32 i = 0; i < inverted_table_count(batch->texts); i++)
	{
		uint32 last;
		ByteString text = inverted_table_get(batch->texts, i, &last);

		write_list(batch, (Term){.text = text}, last);
	}
}

SegmentRef *
inverted_batch_finish(RowBatch *batch)
{
	SegmentRef *ref;

	if (batch->texts != NULL)
		write_lists_by_text(batch);
	else
		write_lists_by_number(batch);
	ref = inverted_writer_finish(batch->writer);
	MemoryContextDelete(batch->cxt);
	return ref;
}
