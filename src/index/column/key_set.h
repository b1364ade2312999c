/*
 * key_set.h: the ordered keys (ordered_key.h) that satisfy the conditions of a scan.
 *
 * The set has a sorted list of ranges for each column, and contains all combinations of their
 * values. These are never listed: a scan asks for the next member after a key that it has seen.
 */
#ifndef HNSWC_KEY_SET_H
#define HNSWC_KEY_SET_H

#include "postgres.h"

#include "access/skey.h"
#include "index/column/ordered_key.h"

typedef struct KeySet KeySet;

/*
 * Returns the set for a scan's conditions, allocated in the current context. It ignores those that
 * are not on key columns. It uses sk_attno, sk_flags, sk_strategy, sk_subtype and sk_argument.
 */
extern KeySet *key_set_create(const OrderedColumns *columns, const ScanKeyData *keys, int nkeys);
/* Returns true if a row whose key is in the set may still fail the conditions. */
extern bool key_set_is_lossy(const KeySet *set);
/* Advances `key` to the least member that is not less than it. Returns false if there is none. */
extern bool key_set_seek(const KeySet *set, uint8 *key);
/* Likewise, to the least member that is greater than it. */
extern bool key_set_next(const KeySet *set, uint8 *key);
extern bool key_set_has(const KeySet *set, const uint8 *key);

#endif /* HNSWC_KEY_SET_H */
