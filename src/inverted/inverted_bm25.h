/*
 * inverted_bm25.h: the parts of bm25_query() and bm25_prefix_query(). See "BM25" in the README.
 */
#ifndef HNSWC_INVERTED_BM25_H
#define HNSWC_INVERTED_BM25_H

#include "postgres.h"

#include "fmgr.h"
#include "index/column/element.h"
#include "inverted/inverted_matches.h"
#include "nodes/pg_list.h"
#include "type/bm25.h"

/* The arguments of a call. */
typedef struct Bm25Arguments
{
	Oid source;
	Oid config;
	double k1;
	double b;
	const char *column; /* may be NULL */
	text *query;        /* detoasted, but it may have a one-byte header */
	bool has_prefix;    /* the function is bm25_prefix_query() */
} Bm25Arguments;

/* An opened index that has statistics. */
typedef struct Bm25Index
{
	Relation index;
	List *keys; /* the FixedKeys (planner/term_access.h) of the rows that count; NIL if all do */
} Bm25Index;

/* Returns false if the counts are the totals over all keys of an index, which have no lists. */
static inline bool
inverted_bm25_has_lists(const Bm25Index *index)
{
	return index->keys != NIL || element_column(index->index) == 0;
}

/* The rows whose statistics a call returns. Expressions have 1 as the number of the table. */
typedef struct Bm25Source
{
	Oid table;
	bool has_children;  /* the rows of its partitions or children count, too */
	bool is_restricted; /* the result of inverted_bm25_is_restricted() */
	Expr *expression;   /* the indexed tsvector */
	List *predicate;    /* of a partial index that the user has named */
	List *indexes;      /* Bm25Indexes that together have the rows */
	bool lacks_index;   /* some rows have no index that the user and this release may read */
} Bm25Source;

/* inverted_bm25.c */

extern PGDLLEXPORT Datum inverted_bm25_query(PG_FUNCTION_ARGS);
extern PGDLLEXPORT Datum inverted_bm25_prefix_query(PG_FUNCTION_ARGS);

/* inverted_bm25_text.c */

/* Returns the lexemes of the search text, each with the number of its positions as its weight. */
extern Bm25Weights *inverted_bm25_parse(const Bm25Arguments *arguments);

/* inverted_bm25_source.c */

/* Returns the table of an index, or the relation itself. Raises an error if it does not exist. */
extern Oid inverted_bm25_table_of(Oid relation);
/*
 * Returns false if the current user may learn the words of all rows of `source`, a table or an
 * index, whatever its policies and column privileges are. Takes no lock.
 */
extern bool inverted_bm25_is_restricted(Oid source);
/*
 * Finds and opens the indexes of a call, which the caller has to close. Raises an error if the user
 * lacks privileges, if an index is missing or ambiguous, or if some rows are on other servers.
 * Takes AccessShareLock on each table and then on its index.
 */
extern Bm25Source inverted_bm25_open_source(const Bm25Arguments *arguments);

/* inverted_bm25_table.c. These functions need a lock on the table, and may run user code. */

/* Returns the simplified conditions of the current user's policies for a SELECT of a table. */
extern List *inverted_bm25_policies(Oid table);
/*
 * Returns true if the current user's policies for a SELECT of a table are not parallel safe.
 * Unlike the other functions, it locks the table itself, if the user may read it.
 */
extern bool inverted_bm25_has_unsafe_policies(Oid table);
/*
 * Returns a list with a KeySet for each Bm25Index, or with NULL if it has no keys. Evaluates each
 * value of the policies once, as the current user.
 */
extern List *inverted_bm25_key_sets(const List *indexes);
/* Adds the statistics of the rows that a query of the table returns to *sum. */
extern void inverted_bm25_count_rows(const Bm25Source *source, const Bm25Weights *query,
									 WordStatistics *sum);

/* inverted_bm25_visible.c */

/*
 * Sets nmatches[i] to 0 if the statement's snapshot sees none of the few rows that some Bm25Indexes
 * have for word i, and unlisted[i] is 0. `key_sets` is the result of inverted_bm25_key_sets(). Runs
 * no user code.
 */
extern void inverted_bm25_forget_invisible(const List *indexes, const List *key_sets,
										   const Bm25Weights *query, const double *unlisted,
										   double *nmatches);

/* inverted_bm25_cache.c */

/*
 * Returns the result of `compute` for the arguments, which must not be changed or freed. Calls that
 * function only if the running statement has no cached result. Uses call->fn_extra.
 */
extern const Bm25Weights *inverted_bm25_cached(FmgrInfo *call, const Bm25Arguments *arguments,
											   Bm25Weights *(*compute)(const Bm25Arguments *) );

#endif /* HNSWC_INVERTED_BM25_H */
