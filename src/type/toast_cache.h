/*
 * toast_cache.h: vectors that a scan has read from a TOAST table, for the distance functions.
 *
 * A query needs a row's vector to re-rank it, for a limit of the distance, and for the distance in
 * its result. With this cache it reads the vector once. Without the cache, a search of
 * imagenet-1280 that returns its distances takes 17 % more CPU time if it has a limit of the
 * distance, and 26 % more with LIMIT 100.
 */
#ifndef HNSWC_TOAST_CACHE_H
#define HNSWC_TOAST_CACHE_H

#include "postgres.h"

/* Returns the value of a TOAST pointer, or NULL. It is valid until the cache is changed. */
extern const struct varlena *toast_cache_find(const struct varlena *pointer);

/*
 * Adds a copy of the value of a TOAST pointer, whose row is visible to the snapshot of a running
 * scan. First empties the cache if it has work_mem.
 */
extern void toast_cache_add(const struct varlena *pointer, const struct varlena *value);

/* Empties the cache. Call it when a scan ends. Aborts of transactions do it themselves. */
extern void toast_cache_reset(void);

#endif /* HNSWC_TOAST_CACHE_H */
