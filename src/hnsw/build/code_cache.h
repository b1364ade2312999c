/*
 * code_cache.h: copies of the codes of many elements, which are read from the index in block order.
 *
 * If the index is larger than shared buffers, each page is read once for all its codes in the
 * cache, and together with adjacent pages.
 */
#ifndef HNSWC_CODE_CACHE_H
#define HNSWC_CODE_CACHE_H

#include "postgres.h"

#include "hnsw/node/node.h"

typedef struct CodeCache CodeCache;

/*
 * Returns an empty cache for at most `elements` codes and `memory` bytes, in the current context.
 */
extern CodeCache *code_cache_create(const PageStore *pages, double elements, Size memory);
/*
 * Returns a store that works like the one given to code_cache_create(), but takes codes from the
 * cache if they are there. It must not be used between code_cache_add() and code_cache_load().
 */
extern GraphStore *code_cache_store(CodeCache *cache);

/* Notes that an element's code will be needed. Does nothing if the cache is full. */
extern void code_cache_add(CodeCache *cache, NodeId element);
/* Returns the number of elements that can still be added. */
extern uint32 code_cache_room(const CodeCache *cache);
/* Reads the codes of all elements that have been added. The caller holds no page lock. */
extern void code_cache_load(CodeCache *cache);
/* Removes all elements. */
extern void code_cache_reset(CodeCache *cache);

#endif /* HNSWC_CODE_CACHE_H */
