/*
 * ivf.h: the inverted lists of ivfflat.
 */
#ifndef HNSWC_IVF_H
#define HNSWC_IVF_H

#include "postgres.h"

#include "scan/scan.h"

/* Returns a source that reads the lists nearest to the query, allocated in the current context. */
extern CandidateSource *ivf_source_create(HnswScan *so);

/*
 * Replaces the lists of an index with `rows` rows by about `wanted` new ones, if the present ones
 * no longer fit the rows. Called by VACUUM.
 */
extern void ivf_renew_lists(Relation index, double rows, uint32 wanted);

#endif /* HNSWC_IVF_H */
