/*
 * seed.c: defines the setting hnswc.seed; see seed.h.
 */
#include "postgres.h"

#include <limits.h>

#include "seed.h"
#include "utils/guc.h"

int hnsw_seed = 0;

void
seed_init(void)
{
	DefineCustomIntVariable("hnswc.seed", "Sets the random seed for index builds and inserts.",
							NULL, &hnsw_seed, 0, 0, INT_MAX, PGC_USERSET, 0, NULL, NULL, NULL);
}
