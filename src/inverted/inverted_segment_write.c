/*
 * inverted_segment_write.c: writes a segment: its rows, its lists with their dictionary, and then
 * its root.
 */
#include "postgres.h"

#include "inverted/inverted_totals.h"
#include "inverted/inverted_write.h"
#include "utils/memutils.h"

struct SegmentWriter
{
	MemoryContext cxt; /* has the writer */
	FreeSpace *space;
	SegmentRef ref; /* without `root` and `npages` */
	int npages;
	PageRef pages[SEGMENT_MAX_PAGES];
	/* These two are NULL if the index has no dictionaries. */
	DictionaryWriter *dictionary;
	Totals *totals;

	/* The rows that have not been written. */
	int nrows;
	RowNorm norms[ROWS_PER_PAGE(false)];
	ItemPointerData tids[ROWS_PER_PAGE(false)];

	/* The list page that has not been written; see ListPage. */
	int nterms;
	int npostings;
	int32 terms[ENTRIES_PER_PAGE];
	TermWeight weights[ENTRIES_PER_PAGE];
	uint16 ends[ENTRIES_PER_PAGE];
	uint16 rows[ENTRIES_PER_PAGE];

	/* The last list, which is not in the dictionary yet. */
	Term term;    /* its number is -1 before the first list */
	uint32 count; /* of its postings */
	char text[TERM_MAX_SIZE];
};

SegmentWriter *
inverted_writer_create(FreeSpace *space, uint64 id)
{
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "inverted writer", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);
	SegmentWriter *writer = palloc0(sizeof(SegmentWriter));

	writer->cxt = cxt;
	writer->space = space;
	writer->ref.id = id;
	writer->term = (Term){.number = -1, .text.data = writer->text};
	if (space->store->has_dictionary)
	{
		writer->dictionary = inverted_dictionary_writer_create(space, id);
		writer->totals = inverted_totals_create(space->store);
	}
	MemoryContextSwitchTo(old);
	return writer;
}

/* Writes a row page or a list page, and adds it to the root. */
static void
add_page(SegmentWriter *writer, PartHeader header, const PagePiece *pieces, int n)
{
	if (writer->npages == SEGMENT_MAX_PAGES)
		page_corrupted(writer->space->store->reader.rel, writer->space->store->meta.directory,
					   "Segments have more entries than the directory says.");
	writer->pages[writer->npages++] =
		(PageRef){.block = inverted_page_write(writer->space, header, pieces, n),
				  .last_term = header.part == PART_LISTS ? writer->terms[header.count - 1] : 0};
}

static void
write_rows(SegmentWriter *writer)
{
	int n = writer->nrows;
	PagePiece pieces[] = {
		{.data = writer->norms, .size = writer->space->store->has_norms ? n * sizeof(RowNorm) : 0},
		{.data = writer->tids, .size = n * sizeof(ItemPointerData)},
	};

	if (n > 0)
		add_page(writer, (PartHeader){.id = writer->ref.id, .part = PART_ROWS, .count = n}, pieces,
				 lengthof(pieces));
	writer->nrows = 0;
}

static void
write_lists(SegmentWriter *writer)
{
	PartHeader header = {.id = writer->ref.id,
						 .part = PART_LISTS,
						 .count = writer->nterms,
						 .npostings = writer->npostings};
	PagePiece pieces[] = {
		{.data = writer->terms, .size = writer->nterms * sizeof(int32)},
		{.data = writer->weights, .size = writer->npostings * sizeof(TermWeight)},
		{.data = writer->ends, .size = writer->nterms * sizeof(uint16)},
		{.data = writer->rows, .size = writer->npostings * sizeof(uint16)},
	};

	if (writer->nterms > 0)
		add_page(writer, header, pieces, lengthof(pieces));
	writer->nterms = writer->npostings = 0;
}

uint16
inverted_writer_add_row(SegmentWriter *writer, ItemPointerData tid, RowNorm norm)
{
	Assert(writer->ref.nrows < SEGMENT_MAX_ROWS && writer->term.number < 0);
	if (writer->totals != NULL)
		inverted_totals_add_row(writer->totals, norm);
	writer->norms[writer->nrows] = norm;
	writer->tids[writer->nrows++] = tid;
	if (writer->nrows == ROWS_PER_PAGE(writer->space->store->has_norms))
		write_rows(writer);
	return (uint16) writer->ref.nrows++;
}

/* Adds the last list, if there is one, to the dictionary. */
static void
end_list(SegmentWriter *writer)
{
	if (writer->dictionary != NULL && writer->count > 0)
		inverted_dictionary_writer_add(writer->dictionary, writer->term.text, writer->count);
	writer->count = 0;
}

/* Begins the list of a term, unless the last list has this term. */
static void
begin_list(SegmentWriter *writer, Term term)
{
	int order = inverted_compare_terms(writer->space->store, term, writer->term);

	Assert(order >= 0);
	if (order == 0)
		return;
	write_rows(writer);
	end_list(writer);
	writer->ref.nentries++;
	writer->term.number = writer->dictionary != NULL ? writer->term.number + 1 : term.number;
	if (writer->dictionary != NULL)
		memcpy(writer->text, term.text.data, writer->term.text.length = term.text.length);
}

void
inverted_writer_add_postings(SegmentWriter *writer, Term term, const uint16 *rows,
							 const TermWeight *weights, int n)
{
	if (n == 0)
		return;
	begin_list(writer, term);
	if (writer->totals != NULL)
		inverted_totals_add_postings(writer->totals, term, rows, n);
	writer->ref.nentries += n;
	for (int done = 0, taken; done < n; done += taken)
	{
		bool is_new = writer->count == 0;

		if (writer->nterms + writer->npostings + 1 + is_new > ENTRIES_PER_PAGE)
			write_lists(writer);
		if (is_new || writer->nterms == 0)
			writer->terms[writer->nterms++] = writer->term.number;
		taken = Min(n - done, ENTRIES_PER_PAGE - writer->nterms - writer->npostings);
		memcpy(writer->rows + writer->npostings, rows + done, taken * sizeof(uint16));
		memcpy(writer->weights + writer->npostings, weights + done, taken * sizeof(TermWeight));
		writer->ends[writer->nterms - 1] = writer->npostings += taken;
		writer->count += taken;
	}
}

/* Adds the totals to the dictionary, and writes its last pages. Returns its top page. */
static BlockNumber
end_dictionary(SegmentWriter *writer, uint32 *npages)
{
	const TermTable *totals = inverted_totals_finish(writer->totals);

	end_list(writer);
	for (uint32 i = 0; i < inverted_table_count(totals); i++)
	{
		uint32 count;
		ByteString text = inverted_table_get(totals, i, &count);

		inverted_dictionary_writer_add(writer->dictionary, text, count);
	}
	return inverted_dictionary_writer_finish(writer->dictionary, npages);
}

SegmentRef *
inverted_writer_finish(SegmentWriter *writer)
{
	SegmentRef *ref = NULL;

	write_rows(writer);
	write_lists(writer);
	if (writer->ref.nrows > 0)
	{
		PartHeader header = {.id = writer->ref.id, .part = PART_ROOT, .count = writer->npages};
		PagePiece pages = {.data = writer->pages, .size = writer->npages * sizeof(PageRef)};

		ref = palloc(sizeof(SegmentRef));
		*ref = writer->ref;
		ref->npages = writer->npages + 1;
		if (writer->dictionary != NULL)
			header.dictionary = end_dictionary(writer, &ref->npages);
		ref->root = inverted_page_write(writer->space, header, &pages, 1);
	}
	MemoryContextDelete(writer->cxt);
	return ref;
}
