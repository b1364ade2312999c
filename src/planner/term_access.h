/*
 * term_access.h: which inverted indexes a user under row-level security may read.
 *
 * A search of a posting list shows how many hidden rows have its term, through EXPLAIN ANALYZE and
 * through its time, and BM25 weights show that directly. So the user may read an index only if the
 * policies do nothing but fix its key columns, or if it has the option reveal_counts. The planner
 * and bm25_query() both follow this rule.
 */
#ifndef HNSWC_TERM_ACCESS_H
#define HNSWC_TERM_ACCESS_H

#include "postgres.h"

#include "nodes/pathnodes.h"
#include "query/comparison.h"
#include "utils/relcache.h"

/* The part of an index that a user may read. Of several indexes, one with a later value is used. */
typedef enum TermAccess
{
	TERM_ACCESS_NONE,
	TERM_ACCESS_ALL,
	TERM_ACCESS_KEYS, /* the rows with the keys that the policies fix */
} TermAccess;

/* A condition of a policy that fixes a key column. */
typedef struct FixedKey
{
	int column;            /* counted from 0 */
	Comparison comparison; /* from key_is_fixed() */
} FixedKey;

/*
 * Returns the part of an inverted index that a user may read. `policies` are the user's simplified
 * conditions, with 1 as the number of the index's table. `others` are opened inverted indexes of
 * that table. Sets *keys to a list of FixedKeys for TERM_ACCESS_KEYS, and otherwise to NIL.
 */
extern TermAccess term_access_of(Relation index, const List *others, const List *policies,
								 List **keys);

/* Removes the inverted indexes that the user may not read from rel->indexlist. */
extern void term_access_restrict(PlannerInfo *root, RelOptInfo *rel);

/*
 * Returns false if a scan of an index of any kind with these IndexClauses would leave a policy's
 * condition on a key column to its filter. It could then read the keys of other users.
 */
extern bool term_access_allows(PlannerInfo *root, const IndexOptInfo *index, const List *clauses);

#endif /* HNSWC_TERM_ACCESS_H */
