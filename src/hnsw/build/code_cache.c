/*
 * code_cache.c: a hash table of codes; see code_cache.h.
 */
#include "postgres.h"

#include "hnsw/build/code_cache.h"
#include "cacheline.h"
#include "miscadmin.h"
#include "port/pg_bitutils.h"

/* Number of codes whose pages are requested together: enough to keep a disk busy. */
#define LOAD_CODES 512
/* Limit of the memory for codes, in bytes, below that of palloc(). */
#define MAX_CACHE_SIZE (512 * 1024 * 1024)

typedef struct CacheEntry
{
	NodeId element;  /* NODE_NONE: the entry is empty */
	uint32 position; /* of its code */
} CacheEntry;

struct CodeCache
{
	PageStore pages; /* must be first: cache_codes() gets its address */
	void (*read_codes)(GraphStore *store, int layer, const NodeId *nodes, int n, NodeValue value,
					   const void **codes);
	uint32 capacity;
	uint32 n;
	NodeId *elements; /* after code_cache_load(), in the order of addresses and of `codes` */
	char *codes;
	int bits;            /* the table has 2^bits entries, and at most half of them are used */
	CacheEntry *entries; /* with linear probing */
};

#define ST_SORT sort_elements
#define ST_ELEMENT_TYPE NodeId
#define ST_COMPARE(a, b) ((*(a) > *(b)) - (*(a) < *(b)))
#define ST_CHECK_FOR_INTERRUPTS
#define ST_SCOPE static
#define ST_DEFINE
#include "lib/sort_template.h"

/* Returns an element's entry, or the empty one in which it belongs. Uses Fibonacci hashing. */
static inline CacheEntry *
find_entry(const CodeCache *cache, NodeId element)
{
	uint32 i = element * 0x9E3779B9u >> (32 - cache->bits);

	while (cache->entries[i].element != element && cache->entries[i].element != NODE_NONE)
		i = (i + 1) & ((1u << cache->bits) - 1);
	return &cache->entries[i];
}

/* GraphStore.codes */
static void
cache_codes(GraphStore *store, int layer, const NodeId *nodes, int n, NodeValue value,
			const void **codes)
{
	CodeCache *cache = (CodeCache *) store;
	Size size = reader_layout(&cache->pages.reader)->code_size;
	int found = 0;

	for (; value == NODE_CODE && found < n; found++)
	{
		const CacheEntry *entry = find_entry(cache, nodes[found]);

		if (entry->element == NODE_NONE)
			break;
		codes[found] = cache->codes + entry->position * size;
		prefetch_bytes(codes[found], size);
	}
	if (found < n)
		cache->read_codes(store, layer, nodes + found, n - found, value, codes + found);
}

CodeCache *
code_cache_create(const PageStore *pages, double elements, Size memory)
{
	CodeCache *cache = palloc0(sizeof(CodeCache));
	Size code_size = reader_layout(&pages->reader)->code_size;
	Size per_element = code_size + sizeof(NodeId) + 4 * sizeof(CacheEntry);

	cache->pages = *page_store_open_another(pages);
	cache->read_codes = cache->pages.store.codes;
	cache->pages.store.codes = cache_codes;
	cache->capacity = (uint32) Min(elements, Min(memory, MAX_CACHE_SIZE) / per_element) + 1;
	cache->elements = palloc(cache->capacity * sizeof(NodeId));
	cache->codes = cacheline_alloc(cache->capacity * code_size);
	cache->bits = pg_ceil_log2_32(2 * cache->capacity);
	cache->entries = palloc0(sizeof(CacheEntry) << cache->bits);
	return cache;
}

GraphStore *
code_cache_store(CodeCache *cache)
{
	return &cache->pages.store;
}

void
code_cache_add(CodeCache *cache, NodeId element)
{
	CacheEntry *entry = find_entry(cache, element);

	if (entry->element == NODE_NONE && cache->n < cache->capacity)
		entry->element = cache->elements[cache->n++] = element;
}

uint32
code_cache_room(const CodeCache *cache)
{
	return cache->capacity - cache->n;
}

void
code_cache_load(CodeCache *cache)
{
	Size size = reader_layout(&cache->pages.reader)->code_size;

	sort_elements(cache->elements, cache->n);
	for (uint32 first = 0; first < cache->n; first += LOAD_CODES)
	{
		int n = Min(cache->n - first, LOAD_CODES);
		const void *codes[LOAD_CODES];

		CHECK_FOR_INTERRUPTS();
		cache->read_codes(&cache->pages.store, 0, cache->elements + first, n, NODE_CODE, codes);
		for (int i = 0; i < n; i++)
		{
			find_entry(cache, cache->elements[first + i])->position = first + i;
			memcpy(cache->codes + (first + i) * size, codes[i], size);
		}
	}
}

void
code_cache_reset(CodeCache *cache)
{
	memset(cache->entries, 0, sizeof(CacheEntry) << cache->bits);
	cache->n = 0;
}
