/*
 * ivf_renew.h: gives requantized entries their exact vectors from the table, for VACUUM.
 */
#ifndef HNSWC_IVF_RENEW_H
#define HNSWC_IVF_RENEW_H

#include "postgres.h"

#include "ivf/ivf_entries.h"

/*
 * Returns true if VACUUM may compute the vectors of an index's rows now. It never calls a user's
 * code: other sessions ignore its transaction, and autovacuum has no search_path.
 */
extern bool ivf_can_renew(Relation index);

/*
 * Gives exact vectors to the entries of rows that would be requantized in a list with this
 * centroid, or with a new one if it is NULL. Entries of dead rows stay as they are. Sleeps as the
 * cost settings of VACUUM demand. Needs ivf_can_renew().
 */
extern void ivf_renew_entries(Relation heap, IvfEntries *entries, const float *centroid);

#endif /* HNSWC_IVF_RENEW_H */
