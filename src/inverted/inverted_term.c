/*
 * inverted_term.c: makes the terms of a dictionary from rows and queries; see TermTag.
 */
#include "postgres.h"

#include "inverted/inverted_store.h"
#include "port/pg_bswap.h"
#include "type/bm25_terms.h"

InvertedRow
inverted_row(const InvertedStore *store, const IndexRow *row, uint8 *key)
{
	ordered_key_write(&((InvertedState *) store->reader.state)->keys, row->values, row->isnull,
					  key);
	if (!row_has_vector(row))
		return (InvertedRow){.kind = row->is_null ? TAG_NULL : TAG_ZERO, .key = key};
	return (InvertedRow){.kind = TAG_VALUE, .key = key, .terms = row->vectors.terms};
}

Size
inverted_word_bytes(const RowTerms *row)
{
	Size size = 0;

	for (int i = 0; row->words != NULL && i < row->n; i++)
		size += row->words[i].length;
	return size;
}

/* Appends a tag and a word to the key in `buffer`, and returns the whole. */
static inline ByteString
append_word(const InvertedStore *store, char *buffer, TermTag tag, ByteString word)
{
	buffer[store->key_size] = tag;
	memcpy(buffer + store->key_size + 1, word.data, word.length);
	return (ByteString){buffer, store->key_size + 1 + word.length};
}

static ByteString
append_dimension(const InvertedStore *store, char *buffer, int32 dimension)
{
	uint32 bytes = pg_hton32(dimension);

	return append_word(store, buffer, TAG_WORD, (ByteString){(char *) &bytes, sizeof(bytes)});
}

Term
inverted_row_term(const InvertedStore *store, const InvertedRow *row, int i, char *buffer,
				  TermWeight *weight)
{
	const RowTerms *terms = &row->terms;

	if (store->key_size > 0)
	{
		memcpy(buffer, row->key, store->key_size);
		*weight = (TermWeight){.bits = 0};
		if (i-- == 0)
			return (Term){.text = append_word(store, buffer, row->kind, (ByteString){"", 0})};
	}
	*weight = terms->weights[i];
	if (!store->has_dictionary)
		return (Term){.number = terms->indices[i]};
	return (Term){.text = terms->words != NULL
							  ? append_word(store, buffer, TAG_WORD, terms->words[i])
							  : append_dimension(store, buffer, terms->indices[i])};
}

ByteString
inverted_word_term(const InvertedStore *store, ByteString word, char *buffer)
{
	return word.length > WORD_MAX_SIZE ? (ByteString){buffer, 0}
									   : append_word(store, buffer, TAG_WORD, word);
}

ByteString
inverted_query_term(const InvertedStore *store, const QueryTerms *query, int position, char *buffer)
{
	if (query->words == NULL)
		return append_dimension(store, buffer, query->vector.indices[position]);
	return inverted_word_term(store, query_word(query, position), buffer);
}

ByteString
inverted_total_term(const InvertedStore *store, const char *key, TotalKind kind, char *buffer)
{
	buffer[0] = (char) TOTALS_MARK;
	memcpy(buffer + 1, key, store->key_size);
	buffer[1 + store->key_size] = kind;
	return (ByteString){buffer, store->key_size + 2};
}

void
inverted_check_term(const InvertedStore *store, BlockNumber block, ByteString text)
{
	Relation index = store->reader.rel;
	int size = text.length - store->key_size - 1; /* after the tag */
	uint32 dimension;
	uint8 tag;

	page_check_field(index, block, "length of a word", size, 0, WORD_MAX_SIZE);
	page_check_field(index, block, "first byte", (uint8) text.data[0], 0, TOTALS_MARK - 1);
	tag = text.data[store->key_size];
	page_check_field(index, block, "tag", tag, store->key_size > 0 ? TAG_VALUE : TAG_WORD,
					 TAG_WORD);
	if (tag != TAG_WORD)
		page_check_field(index, block, "length of a word", size, 0, 0);
	else if (store->scoring != SCORING_BM25)
	{
		page_check_field(index, block, "length of a word", size, sizeof(uint32), sizeof(uint32));
		memcpy(&dimension, text.data + store->key_size + 1, sizeof(dimension));
		page_check_field(index, block, "dimension", pg_ntoh32(dimension), 0,
						 store->reader.state->params.spec.dims - 1);
	}
}
