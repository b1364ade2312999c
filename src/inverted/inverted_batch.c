/*
 * inverted_batch.c: inverts rows in memory, and writes them as a segment.
 *
 * A hash table leads from each term to a linked list of its postings, so only the distinct terms
 * have to be sorted (Heinz and Zobel, "Efficient single-pass index construction for text
 * databases", JASIST 54, 2003).
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "inverted/inverted_write.h"
#include "utils/memutils.h"

typedef struct BatchPosting
{
	uint32 next; /* position of the term's next posting; its last one leads back to its first */
	TermWeight weight;
	uint16 row;
} BatchPosting;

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

struct RowBatch
{
	MemoryContext cxt; /* has the batch */
	double memory;
	bool needs_squares;
	SegmentWriter *writer; /* gets the rows at once, and the postings at the end */
	uint32 nrows;
	uint32 npostings;
	BatchPosting *postings;
	terms_hash *terms;
};

double
inverted_batch_memory(double npostings, double nterms)
{
	return npostings * sizeof(BatchPosting) + nterms * TERM_MEMORY;
}

RowBatch *
inverted_batch_create(FreeSpace *space, uint64 id, double memory)
{
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "inverted batch", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);
	RowBatch *batch = palloc(sizeof(RowBatch));
	/* only the part of this array that is used takes physical memory */
	double most = Min(Max(memory / sizeof(BatchPosting), ROW_MAX_TERMS), SEGMENT_MAX_ENTRIES);

	*batch = (RowBatch){.cxt = cxt,
						.memory = memory,
						.needs_squares = space->store->scoring == SCORING_COSINE,
						.writer = inverted_writer_create(space, id),
						.postings = palloc((Size) most * sizeof(BatchPosting)),
						.terms = terms_create(cxt, 1024, NULL)};
	MemoryContextSwitchTo(old);
	return batch;
}

bool
inverted_batch_has_room(const RowBatch *batch, int nterms)
{
	Size postings = batch->npostings + nterms;
	Size terms = batch->terms->members + nterms;

	return batch->nrows == 0 ||
		   (batch->nrows < SEGMENT_MAX_ROWS && postings + terms <= SEGMENT_MAX_ENTRIES &&
			inverted_batch_memory(postings, terms) <= batch->memory);
}

void
inverted_batch_add(RowBatch *batch, ItemPointerData tid, const RowTerms *row)
{
	RowNorm norm = {.size = row->size};
	uint16 number;

	Assert(inverted_batch_has_room(batch, row->n));
	if (batch->needs_squares)
		norm.square = sparse_square(row_terms_vector(row));
	number = inverted_writer_add_row(batch->writer, tid, norm);
	batch->nrows++;
	for (int i = 0; i < row->n; i++)
	{
		uint32 position = batch->npostings++;
		BatchPosting *posting = &batch->postings[position];
		bool found;
		BatchTerm *term = terms_insert(batch->terms, row->terms[i], &found);

		*posting = (BatchPosting){.next = position, .weight = row->weights[i], .row = number};
		if (found)
		{
			posting->next = batch->postings[term->last].next;
			batch->postings[term->last].next = position;
		}
		term->last = position;
	}
}

SegmentRef *
inverted_batch_finish(RowBatch *batch)
{
	/* the hash table is not needed any more, so its array is sorted in place */
	BatchTerm *terms = batch->terms->data;
	SegmentRef *ref;
	uint32 n = 0;

	for (uint64 i = 0; i < batch->terms->size; i++)
		if (terms[i].status == terms_SH_IN_USE)
			terms[n++] = terms[i];
	sort_terms(terms, n);
	for (const BatchTerm *term = terms; term < terms + n; term++)
	{
		uint32 position = term->last;

		do
		{
			position = batch->postings[position].next;
			inverted_writer_add_posting(batch->writer, term->term, batch->postings[position].row,
										batch->postings[position].weight);
		} while (position != term->last);
	}
	ref = inverted_writer_finish(batch->writer);
	MemoryContextDelete(batch->cxt);
	return ref;
}
