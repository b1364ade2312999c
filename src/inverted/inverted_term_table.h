/*
 * inverted_term_table.h: a hash table from the texts of terms to numbers, which is sorted at last.
 */
#ifndef HNSWC_INVERTED_TERM_TABLE_H
#define HNSWC_INVERTED_TERM_TABLE_H

#include "postgres.h"

#include "type/terms.h"

typedef struct TermTable TermTable;

/* Returns the bytes that a table takes at most, if its terms have a total of `nbytes` bytes. */
extern double inverted_table_memory(double nterms, double nbytes);
/* Returns an empty table, which allocates in the current context. */
extern TermTable *inverted_table_create(void);
/*
 * Returns the address of a term's value, which is valid until the next call. If the term is new,
 * adds it with the value 0, and sets *found to false.
 */
extern uint32 *inverted_table_enter(TermTable *table, ByteString text, bool *found);
/* These return the number of terms, and their total bytes. */
extern uint32 inverted_table_count(const TermTable *table);
extern Size inverted_table_bytes(const TermTable *table);
/* Sorts the terms. None can be entered afterwards. */
extern void inverted_table_sort(TermTable *table);
/* Returns the term with this rank in a sorted table, and sets *value. */
extern ByteString inverted_table_get(const TermTable *table, uint32 rank, uint32 *value);

#endif /* HNSWC_INVERTED_TERM_TABLE_H */
