/*
 * inverted_bm25_cache.c: keeps the results of bm25_query() for the statement that asked for them.
 *
 * The statistics of an index change with each insert of any session. But a statement has to score
 * all its rows alike, wherever and whenever it calls the function, and it may call it for each row.
 *
 * A statement is recognized by its snapshot, which it shares with its cursor's later fetches and
 * with the stable functions that it calls. A later statement has the same snapshot only if it sees
 * the same rows, and then it may as well get the same results.
 *
 * Each call site pins the entry that it has used last, until its plan ends. Other entries are
 * evicted when they exceed work_mem, the least recently used first, or by a later transaction.
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "inverted/inverted_bm25.h"
#include "lib/ilist.h"
#include "miscadmin.h"
#include "storage/proc.h"
#include "utils/hsearch.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

/* The part of a key that is compared as bytes. */
typedef struct FixedKey
{
	/*
	 * The snapshot. If two have the same xmax, the later one lists some of the transactions that
	 * the earlier one lists as running. So it is enough to compare their numbers.
	 */
	LocalTransactionId transaction;
	CommandId command;
	TransactionId xmax;
	uint32 nrunning;
	/* The arguments. */
	Oid source;
	Oid config;
	double k1;
	double b;
	NameData column;
	int has_column;
	int length; /* of the text */
} FixedKey;

typedef struct CacheKey
{
	FixedKey fixed;
	const char *text;
} CacheKey;

typedef struct CacheEntry
{
	CacheKey key;
	Bm25Weights *value; /* the key's text follows it in the same allocation */
	int npins;
	dlist_node node; /* in `unpinned`, if there are no pins */
} CacheEntry;

/* FmgrInfo.fn_extra */
typedef struct CallSite
{
	CacheEntry *entry; /* NULL before the first result */
	Oid user;          /* who has been allowed to see it */
	MemoryContextCallback callback;
} CallSite;

static MemoryContext cache_cxt = NULL;
static HTAB *entries = NULL;
/* The entries without pins, the least recently used first, and their size in bytes. */
static dlist_head unpinned = DLIST_STATIC_INIT(unpinned);
static Size unpinned_size = 0;

static CacheKey
make_key(const Bm25Arguments *arguments)
{
	Snapshot snapshot = ActiveSnapshotSet() ? GetActiveSnapshot() : GetTransactionSnapshot();
	CacheKey key = {.fixed = {.transaction = LOCAL_TRANSACTION_ID(),
							  .command = snapshot->curcid,
							  .xmax = snapshot->xmax,
							  .nrunning = snapshot->xcnt + snapshot->subxcnt,
							  .source = arguments->source,
							  .config = arguments->config,
							  .k1 = arguments->k1,
							  .b = arguments->b,
							  .has_column = arguments->column != NULL,
							  .length = VARSIZE_ANY_EXHDR(arguments->query)},
					.text = VARDATA_ANY(arguments->query)};

	StaticAssertStmt(sizeof(FixedKey) == 48 + NAMEDATALEN, "a key has no padding");
	if (arguments->column != NULL)
		strlcpy(NameStr(key.fixed.column), arguments->column, NAMEDATALEN);
	return key;
}

/* A HashValueFunc. */
static uint32
hash_key(const void *pointer, Size size)
{
	const CacheKey *key = pointer;

	return hash_combine(hash_bytes((const unsigned char *) &key->fixed, sizeof(FixedKey)),
						hash_bytes((const unsigned char *) key->text, key->fixed.length));
}

/* A HashCompareFunc: returns 0 if two keys are equal. */
static int
compare_keys(const void *first, const void *second, Size size)
{
	const CacheKey *a = first;
	const CacheKey *b = second;

	return memcmp(&a->fixed, &b->fixed, sizeof(FixedKey)) != 0 ||
		   memcmp(a->text, b->text, a->fixed.length) != 0;
}

static void
create_cache(void)
{
	HASHCTL control = {.keysize = sizeof(CacheKey),
					   .entrysize = sizeof(CacheEntry),
					   .hash = hash_key,
					   .match = compare_keys};

	cache_cxt = AllocSetContextCreate(TopMemoryContext, "bm25_query cache", ALLOCSET_SMALL_SIZES);
	control.hcxt = cache_cxt;
	entries = hash_create("bm25_query results", 16, &control,
						  HASH_ELEM | HASH_FUNCTION | HASH_COMPARE | HASH_CONTEXT);
}

static Size
entry_size(const CacheEntry *entry)
{
	return sizeof(CacheEntry) + GetMemoryChunkSpace(entry->value);
}

static void
pin_entry(CacheEntry *entry)
{
	if (entry->npins++ > 0)
		return;
	dlist_delete(&entry->node);
	unpinned_size -= entry_size(entry);
}

static void
unpin_entry(CacheEntry *entry)
{
	if (--entry->npins > 0)
		return;
	dlist_push_tail(&unpinned, &entry->node);
	unpinned_size += entry_size(entry);
}

/* A MemoryContextCallbackFunction that removes the pin of a CallSite. */
static void
release_site(void *arg)
{
	CallSite *site = arg;

	if (site->entry != NULL)
		unpin_entry(site->entry);
	site->entry = NULL;
}

static void
evict_entries(void)
{
	while (!dlist_is_empty(&unpinned))
	{
		CacheEntry *entry = dlist_head_element(CacheEntry, node, &unpinned);
		Bm25Weights *value = entry->value;

		if (unpinned_size <= work_mem * (Size) 1024 &&
			entry->key.fixed.transaction == LOCAL_TRANSACTION_ID())
			break;
		/* pinning takes the entry out of the list and its size out of the total */
		pin_entry(entry);
		hash_search(entries, &entry->key, HASH_REMOVE, NULL);
		pfree(value);
	}
}

/* Adds copies of a key and its value to the cache. Returns the entry, which has one pin. */
static CacheEntry *
add_entry(CacheKey key, const Bm25Weights *value)
{
	char *copy = MemoryContextAlloc(cache_cxt, VARSIZE(value) + key.fixed.length);
	CacheEntry *entry;

	memcpy(copy, value, VARSIZE(value));
	key.text = memcpy(copy + VARSIZE(value), key.text, key.fixed.length);
	entry = hash_search(entries, &key, HASH_ENTER, NULL);
	entry->value = (Bm25Weights *) copy;
	entry->npins = 1;
	return entry;
}

static CallSite *
call_site(FmgrInfo *call)
{
	CallSite *site = call->fn_extra;

	if (site != NULL)
		return site;
	site = MemoryContextAllocZero(call->fn_mcxt, sizeof(CallSite));
	site->callback = (MemoryContextCallback){.func = release_site, .arg = site};
	MemoryContextRegisterResetCallback(call->fn_mcxt, &site->callback);
	return call->fn_extra = site;
}

Bm25Weights *
inverted_bm25_cached(FmgrInfo *call, const Bm25Arguments *arguments,
					 Bm25Weights *(*compute)(const Bm25Arguments *) )
{
	CallSite *site = call_site(call);
	CacheKey key = make_key(arguments);
	CacheEntry *entry = site->entry;

	if (entry == NULL || site->user != GetUserId() || compare_keys(&entry->key, &key, 0) != 0)
	{
		inverted_bm25_require_access(arguments->source);
		if (entries == NULL)
			create_cache();
		entry = hash_search(entries, &key, HASH_FIND, NULL);
		if (entry != NULL)
			pin_entry(entry);
		else
			entry = add_entry(key, compute(arguments));
		release_site(site);
		site->entry = entry;
		site->user = GetUserId();
		evict_entries();
	}
	return memcpy(palloc(VARSIZE(entry->value)), entry->value, VARSIZE(entry->value));
}
