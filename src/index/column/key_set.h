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
extern KeySet *key_set_create(Relation index, const ScanKeyData *keys, int nkeys);
/* Returns true if a row whose key is in the set may still fail the conditions. */
extern bool key_set_is_lossy(const KeySet *set);
/* Advances `key` to the least member that is not less than it. Returns false if there is none. */
extern bool key_set_seek(const KeySet *set, uint8 *key);
/* Advances `key` to the least member that is greater than it. Returns false if there is none. */
extern bool key_set_next(const KeySet *set, uint8 *key);
extern bool key_set_has(const KeySet *set, const uint8 *key);
/* Writes the greatest member, unless the set is empty. */
extern void key_set_last(const KeySet *set, uint8 *key);
/*
 * Returns true if all keys from `first` to `last` are members. May return false although they are.
 */
extern bool key_set_covers(const KeySet *set, const uint8 *first, const uint8 *last);
/*
 * Tests n keys, at most 32, which begin `stride` bytes apart. Returns those bits of `rows` whose
 * keys are members. May read 7 bytes beyond the last key.
 */
extern uint32 key_set_filter(const KeySet *set, const uint8 *keys, Size stride, int n, uint32 rows);

#endif /* HNSWC_KEY_SET_H */
