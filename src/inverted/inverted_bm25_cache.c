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
 * That does not hold for a restricted user, whose policies may read settings such as app.tenant.
 * Such a result belongs to the user and to one run of a plan. A call outside of a plan, such as a
 * simple expression of PL/pgSQL, cannot tell when its statement ends, and caches nothing.
 *
 * Each call site pins its first and its last entry, until its plan ends. Other entries are
 * evicted when they exceed work_mem, the least recently used first, or by a later transaction.
 */
#include "postgres.h"

#include "access/xact.h"
#include "common/hashfn.h"
#include "inverted/inverted_bm25.h"
#include "lib/ilist.h"
#include "miscadmin.h"
#include "query/running_plan.h"
#include "storage/proc.h"
#include "utils/hsearch.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

/* The part of a key that is compared as bytes. */
typedef struct KeyHeader
{
	/*
	 * The snapshot. If two have the same xmax, the later one lists some of the transactions that
	 * the earlier one lists as running. So it is enough to compare their numbers.
	 */
	LocalTransactionId transaction;
	CommandId command;
	TransactionId xmax;
	uint32 nrunning;
	/* For a restricted user: CallSite.run and the user. Otherwise zeros. */
	uint64 run;
	Oid user;
	uint32 retired; /* 0, or a number that keeps any call from finding the entry */
	/* The arguments. */
	Oid source;
	Oid config;
	double k1;
	double b;
	NameData column;
	int16 has_column;
	int16 has_prefix;
	int length; /* of the text */
} KeyHeader;

typedef struct CacheKey
{
	KeyHeader fixed;
	const char *text;
} CacheKey;

typedef struct CacheEntry
{
	CacheKey key;
	Bm25Weights *value;              /* the key's text follows it in the same allocation */
	SubTransactionId subtransaction; /* in which it was computed */
	int npins;
	dlist_node node; /* in `unpinned`, if there are no pins */
} CacheEntry;

/* FmgrInfo.fn_extra */
typedef struct CallSite
{
	CacheEntry *first; /* its first result, which it returns without copying it; NULL before that */
	CacheEntry *entry; /* its last result */
	Oid user;          /* who has been allowed to see that */
	MemoryContext cxt; /* FmgrInfo.fn_mcxt */
	uint64 run;        /* a number that it shares only with the other sites in that context */
	dlist_node node;   /* in `sites` */
	MemoryContextCallback callback;
} CallSite;

static MemoryContext cache_cxt = NULL;
static HTAB *entries = NULL;
/* The entries without pins, the least recently used first, and their size in bytes. */
static dlist_head unpinned = DLIST_STATIC_INIT(unpinned);
static Size unpinned_size = 0;
/* All call sites, the newest first. */
static dlist_head sites = DLIST_STATIC_INIT(sites);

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
							  .has_prefix = arguments->has_prefix,
							  .length = VARSIZE_ANY_EXHDR(arguments->query)},
					.text = VARDATA_ANY(arguments->query)};

	StaticAssertStmt(sizeof(KeyHeader) == 64 + NAMEDATALEN, "a key has no padding");
	if (arguments->column != NULL)
		strlcpy(NameStr(key.fixed.column), arguments->column, NAMEDATALEN);
	return key;
}

/* A HashValueFunc. */
static uint32
hash_key(const void *pointer, Size size)
{
	const CacheKey *key = pointer;

	return hash_combine(hash_bytes((const unsigned char *) &key->fixed, sizeof(KeyHeader)),
						hash_bytes((const unsigned char *) key->text, key->fixed.length));
}

/* A HashCompareFunc: returns 0 if two keys are equal. */
static int
compare_keys(const void *first, const void *second, Size size)
{
	const CacheKey *a = first;
	const CacheKey *b = second;

	return memcmp(&a->fixed, &b->fixed, sizeof(KeyHeader)) != 0 ||
		   memcmp(a->text, b->text, a->fixed.length) != 0;
}

/*
 * A SubXactCallback. The rollback of a subtransaction that has written restores earlier rows, or
 * the file before a TRUNCATE, but the next statement may have the same snapshot as the last one.
 * Statements that began before those writes keep their results.
 */
static void
retire_rolled_back(SubXactEvent event, SubTransactionId aborted, SubTransactionId parent, void *arg)
{
	static uint32 nretired = 0;
	HASH_SEQ_STATUS status;
	CacheEntry *entry;

	if (event != SUBXACT_EVENT_ABORT_SUB || !TransactionIdIsValid(GetCurrentTransactionIdIfAny()))
		return;
	hash_seq_init(&status, entries);
	while ((entry = hash_seq_search(&status)) != NULL)
	{
		CacheKey key = entry->key;

		if (key.fixed.retired != 0 || entry->subtransaction < aborted ||
			key.fixed.command != GetCurrentCommandId(false))
			continue;
		key.fixed.retired = ++nretired;
		hash_update_hash_key(entries, entry, &key);
	}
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
	RegisterSubXactCallback(retire_rolled_back, NULL);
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

/* A MemoryContextCallbackFunction that ends a CallSite. */
static void
release_site(void *arg)
{
	CallSite *site = arg;

	dlist_delete(&site->node);
	if (site->first == NULL)
		return;
	unpin_entry(site->first);
	unpin_entry(site->entry);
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

/* Returns the entry for a key with one more pin, or NULL. */
static CacheEntry *
find_entry(const CacheKey *key)
{
	CacheEntry *entry = hash_search(entries, key, HASH_FIND, NULL);

	if (entry != NULL)
		pin_entry(entry);
	return entry;
}

/* Adds copies of a key and its value to the cache. Returns the entry with one more pin. */
static CacheEntry *
add_entry(CacheKey key, const Bm25Weights *value)
{
	/* user code may have made the same call while the value was computed */
	CacheEntry *entry = find_entry(&key);
	char *copy;

	if (entry != NULL)
		return entry;
	copy = MemoryContextAlloc(cache_cxt, VARSIZE(value) + key.fixed.length);
	memcpy(copy, value, VARSIZE(value));
	key.text = memcpy(copy + VARSIZE(value), key.text, key.fixed.length);
	entry = hash_search(entries, &key, HASH_ENTER, NULL);
	entry->value = (Bm25Weights *) copy;
	entry->subtransaction = GetCurrentSubTransactionId();
	entry->npins = 1;
	return entry;
}

/* Returns CallSite.run for a new site in a context. Its address may have been used before. */
static uint64
run_of_context(MemoryContext cxt)
{
	static uint64 nruns = 0;
	dlist_iter each;

	dlist_foreach(each, &sites)
	{
		const CallSite *site = dlist_container(CallSite, node, each.cur);

		if (site->cxt == cxt)
			return site->run;
	}
	return ++nruns;
}

static CallSite *
call_site(FmgrInfo *call)
{
	CallSite *site = call->fn_extra;

	if (site != NULL)
		return site;
	site = MemoryContextAllocZero(call->fn_mcxt, sizeof(CallSite));
	site->cxt = call->fn_mcxt;
	site->run = run_of_context(site->cxt);
	dlist_push_head(&sites, &site->node);
	site->callback = (MemoryContextCallback){.func = release_site, .arg = site};
	MemoryContextRegisterResetCallback(call->fn_mcxt, &site->callback);
	return call->fn_extra = site;
}

/* Returns true if a site's last result is also that for a key without `run` and `user`. */
static bool
repeats_last_call(const CallSite *site, CacheKey key)
{
	if (site->entry == NULL || site->user != GetUserId())
		return false;
	key.fixed.run = site->entry->key.fixed.run;
	key.fixed.user = site->entry->key.fixed.user;
	return compare_keys(&site->entry->key, &key, 0) == 0;
}

/* Makes an entry a site's last result. The site takes over one pin. */
static void
remember_entry(CallSite *site, CacheEntry *entry)
{
	if (site->first == NULL)
		pin_entry(site->first = entry);
	else
		unpin_entry(site->entry);
	site->entry = entry;
	site->user = GetUserId();
	evict_entries();
}

const Bm25Weights *
inverted_bm25_cached(FmgrInfo *call, const Bm25Arguments *arguments,
					 Bm25Weights *(*compute)(const Bm25Arguments *) )
{
	CallSite *site = call_site(call);
	CacheKey key = make_key(arguments);
	const Bm25Weights *value;

	if (!repeats_last_call(site, key))
	{
		CacheEntry *entry;

		if (inverted_bm25_is_restricted(arguments->source))
		{
			if (!running_has_call(call))
				return compute(arguments);
			key.fixed.run = site->run;
			key.fixed.user = GetUserId();
		}
		if (entries == NULL)
			create_cache();
		entry = find_entry(&key);
		remember_entry(site, entry != NULL ? entry : add_entry(key, compute(arguments)));
	}
	/* a long query would otherwise be copied for each row, and kept once for each partition */
	value = site->entry->value;
	return site->entry == site->first ? value
									  : memcpy(palloc(VARSIZE(value)), value, VARSIZE(value));
}
