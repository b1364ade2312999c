/*
 * seed.h: the source of all random choices: samples, rotations, centroids and layers of nodes.
 *
 * They follow from the setting hnswc.seed. So a build without parallel workers gives the same index
 * for the same table, and a failure can be repeated.
 */
#ifndef HNSWC_SEED_H
#define HNSWC_SEED_H

#include "postgres.h"

#include "common/pg_prng.h"
#include "storage/itemptr.h"

/* The setting hnswc.seed. */
extern int hnsw_seed;

/* Defines the setting. Called once, when the library is loaded. */
extern void seed_init(void);

/* Returns a generator whose sequence depends only on the seed and on `salt`. */
static inline pg_prng_state
seed_generator(uint64 salt)
{
	pg_prng_state state;

	pg_prng_seed(&state, (uint64) hnsw_seed);
	pg_prng_seed(&state, pg_prng_uint64(&state) ^ salt);
	return state;
}

/* Returns a number in [0, 1) that depends only on the seed and on a row's position in its table. */
static inline double
seed_row_fraction(const ItemPointerData *tid)
{
	pg_prng_state state = seed_generator((uint64) ItemPointerGetBlockNumber(tid) << 16 |
										 ItemPointerGetOffsetNumber(tid));

	return pg_prng_double(&state);
}

#endif /* HNSWC_SEED_H */
