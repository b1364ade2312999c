/*
 * ivf_gains.h: the rows that a search by max_sim() has found, and the sums of their gains.
 *
 * The rows are in a hash table of limited size. If it is full, the entries of other rows go to
 * temporary files, as in PostgreSQL's hash aggregation. So all entries of a row are in the same
 * place, and the sums do not depend on the size.
 */
#ifndef HNSWC_IVF_GAINS_H
#define HNSWC_IVF_GAINS_H

#include "postgres.h"

#include "scan/scan.h"

typedef struct GainTable GainTable;

/*
 * Returns an empty table. With its candidates and the results of its re-ranked rows it takes at
 * most `memory` bytes.
 */
extern GainTable *gains_create(MemoryContext cxt, double memory, double expected_rows);

/* Begins the search for a vector of the query. The sums start again at the first vector. */
extern void gains_begin_search(GainTable *table, bool is_first);
/* Notes the gain of an entry. A search counts only the best entry of each row. */
extern void gains_add(GainTable *table, ItemPointer tid, float gain);
/*
 * Removes all candidates but the best `keep`, and loads spilled rows in their place. Returns false
 * and does nothing if there are none. After the last search, call it until it returns false.
 */
extern bool gains_load_spilled(GainTable *table, uint32 keep);

/*
 * Returns the *n rows in memory that have not been re-ranked. Their distances are their negated
 * gains. They are valid until rows are added. The caller frees the array.
 */
extern Candidate *gains_candidates(const GainTable *table, uint32 *n);
/* Returns the TID of a candidate. */
extern ItemPointerData gains_tid(const GainTable *table, const Candidate *candidate);
/* Returns the number of further rows that may be marked as re-ranked. */
extern uint32 gains_reranks_left(const GainTable *table);
/* Marks a row as re-ranked. It stays in the table, and is never a candidate again. */
extern void gains_mark_reranked(GainTable *table, const Candidate *candidate);

#endif /* HNSWC_IVF_GAINS_H */
