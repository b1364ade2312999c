/*
 * inverted_bitmap.c: the bitmap of the rows that match a query (planner/match_paths.c).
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

/* A TidVisitor for rows that the executor has to test. */
static bool
add_uncertain(void *arg, ItemPointerData *tids, int n)
{
	Matches *matches = arg;

	tbm_add_tuples(matches->bitmap, tids, n, true);
	matches->ntids += n;
	return true;
}

/*
 * Returns the first condition with ?|, unless the scan has one with @@. Sets *has_more if there are
 * conditions on the words that neither covers.
 */
static const ScanKeyData *
find_query(IndexScanDesc scan, bool has_required, bool *has_more)
{
	Relation index = scan->indexRelation;
	const ScanKeyData *query = NULL;

	for (const ScanKeyData *key = scan->keyData; key < scan->keyData + scan->numberOfKeys; key++)
	{
		if (key->sk_attno <= element_column(index) || (key->sk_flags & SK_SEARCHNOTNULL) ||
			key_requires_words(key))
			continue;
		if (query == NULL && !has_required && key->sk_subtype == catalog_query_type(index) &&
			!(key->sk_flags & SK_SEARCHARRAY))
			query = key;
		else
			*has_more = true;
	}
	if (query == NULL && !has_required)
		elog(ERROR, "bitmap scan of index \"%s\" has no query", RelationGetRelationName(index));
	return query;
}

int64
inverted_get_bitmap(IndexScanDesc scan, TIDBitmap *bitmap)
{
	Relation index = scan->indexRelation;
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "inverted bitmap", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);
	Matches matches = {.bitmap = bitmap};
	Required *required = inverted_required(scan->keyData, scan->numberOfKeys);
	const ScanKeyData *query = find_query(scan, required != NULL, &matches.needs_recheck);
	KeySet *keys =
		element_column(index) > 0 ? key_set_create(index, scan->keyData, scan->numberOfKeys) : NULL;

	PGSTAT_COUNT_INDEX_SCAN(scan);
	matches.needs_recheck |= keys != NULL && key_set_is_lossy(keys);
	if (required != NULL)
		inverted_visit_required(index, keys, required, scan->ignore_killed_tuples, add_to_bitmap,
								add_uncertain, &matches);
	else if (!(query->sk_flags & SK_ISNULL))
	{
		const ElementType *type = element_type(index, 0);
		QueryTerms terms = type->query_terms(type, state_get(index)->params.spec.dims,
											 PG_DETOAST_DATUM(query->sk_argument));

		inverted_visit_matches(index, keys, &terms, scan->ignore_killed_tuples, add_to_bitmap,
							   &matches);
	}
	/* after the search, because VACUUM may have removed rows while it ran */
	CHECK_SNAPSHOT_AGE(scan->xs_snapshot, index);
	MemoryContextSwitchTo(old);
	MemoryContextDelete(cxt);
	return matches.ntids;
}
