/*
 * inverted_bitmap.c: the bitmap of the rows that have a word of a query (planner/match_paths.c).
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "access/relscan.h"
#include "compat.h"
#include "index/column/catalog.h"
#include "inverted/inverted.h"
#include "inverted/inverted_matches.h"
#include "pgstat.h"
#include "utils/memutils.h"

typedef struct Matches
{
	TIDBitmap *bitmap;
	bool needs_recheck;
	int64 ntids;
} Matches;

/* A TidVisitor. */
static bool
add_to_bitmap(void *arg, ItemPointerData *tids, int n)
{
	Matches *matches = arg;

	tbm_add_tuples(matches->bitmap, tids, n, matches->needs_recheck);
	matches->ntids += n;
	return true;
}

/*
 * Returns a scan's first condition with the match operator. Sets *has_more if there are others.
 * Returns NULL if no row can pass, because a query is null.
 */
static const ScanKeyData *
find_query(IndexScanDesc scan, bool *has_more)
{
	Relation index = scan->indexRelation;
	const ScanKeyData *query = NULL;

	for (const ScanKeyData *key = scan->keyData; key < scan->keyData + scan->numberOfKeys; key++)
	{
		if (key->sk_attno <= element_column(index) || (key->sk_flags & SK_SEARCHNOTNULL))
			continue;
		if (key->sk_flags & SK_ISNULL)
			return NULL;
		if (query == NULL && key->sk_subtype == catalog_query_type(index) &&
			!(key->sk_flags & SK_SEARCHARRAY))
			query = key;
		else
			*has_more = true;
	}
	if (query == NULL)
		elog(ERROR, "bitmap scan of index \"%s\" has no query", RelationGetRelationName(index));
	return query;
}

int64
inverted_get_bitmap(IndexScanDesc scan, TIDBitmap *bitmap)
{
	Relation index = scan->indexRelation;
	Matches matches = {.bitmap = bitmap};
	const ScanKeyData *query = find_query(scan, &matches.needs_recheck);
	const ElementType *type = element_type(index, 0);
	MemoryContext cxt;
	MemoryContext old;
	KeySet *keys;
	QueryTerms terms;

	PGSTAT_COUNT_INDEX_SCAN(scan);
	if (query == NULL)
		return 0;
	cxt = AllocSetContextCreate(CurrentMemoryContext, "inverted bitmap", ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(cxt);
	keys =
		element_column(index) > 0 ? key_set_create(index, scan->keyData, scan->numberOfKeys) : NULL;
	matches.needs_recheck |= keys != NULL && key_set_is_lossy(keys);
	terms = type->query_terms(type, state_get(index)->params.spec.dims,
							  PG_DETOAST_DATUM(query->sk_argument));
	inverted_visit_matches(index, keys, &terms, scan->ignore_killed_tuples, add_to_bitmap,
						   &matches);
	/* after the search, because VACUUM may have removed rows while it ran */
	CHECK_SNAPSHOT_AGE(scan->xs_snapshot, index);
	MemoryContextSwitchTo(old);
	MemoryContextDelete(cxt);
	return matches.ntids;
}
