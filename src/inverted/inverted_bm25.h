/*
 * inverted_bm25.h: the parts of bm25_query(). See "BM25" in the README.
 */
#ifndef HNSWC_INVERTED_BM25_H
#define HNSWC_INVERTED_BM25_H

#include "postgres.h"

#include "fmgr.h"
#include "nodes/pg_list.h"
#include "type/bm25.h"

/* inverted_bm25_source.c */

/*
 * Raises an error unless the current user may learn the words of all rows of `source`, which is a
 * table or an index. Takes no lock.
 */
extern void inverted_bm25_require_access(Oid source);
/*
 * Returns the opened indexes that together have the rows of `source`, as a list of Relations that
 * the caller has to close. `column` is NULL, or names the indexed column. Raises an error if an
 * index is missing or ambiguous, or if some rows are on other servers. Takes AccessShareLock on
 * each table and then on its index.
 */
extern List *inverted_bm25_open_indexes(Oid source, const char *column);

/* inverted_bm25_cache.c */

/* The arguments of bm25_query(). */
typedef struct Bm25Arguments
{
	Oid source;
	Oid config;
	double k1;
	double b;
	const char *column; /* may be NULL */
	text *query;        /* detoasted, but it may have a one-byte header */
} Bm25Arguments;

/*
 * Returns the result of `compute` for the arguments, allocated in the current context. Calls that
 * function only if the running statement has no cached result. Raises the error of
 * inverted_bm25_require_access(). Uses call->fn_extra.
 */
extern Bm25Weights *inverted_bm25_cached(FmgrInfo *call, const Bm25Arguments *arguments,
										 Bm25Weights *(*compute)(const Bm25Arguments *) );

#endif /* HNSWC_INVERTED_BM25_H */
