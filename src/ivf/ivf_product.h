/*
 * ivf_product.h: the leaves of rows and of queries, if the distance is the inner product.
 */
#ifndef HNSWC_IVF_PRODUCT_H
#define HNSWC_IVF_PRODUCT_H

#include "postgres.h"

#include "ivf/ivf_entries.h"
#include "ivf/ivf_search.h"

/*
 * Call it after a descent by the inner product. Adds the other leaves that may have large products
 * to search->lists, which stays in order of rank. A leaf may then occur several times.
 */
extern void ivf_product_add_leaves(IvfSearch *search);

/* Call it after the descent for a new row. Replaces its leaf if the row is too long for that. */
extern void ivf_product_place_row(IvfSearch *search);

/*
 * Returns the length beyond which a row is long, judging by a sample of n transformed vectors.
 * Returns infinity if no row is long, as with other distances.
 */
extern double ivf_product_sample_limit(const IvfIndex *ivf, const float *vectors, uint32 n);

/* Like ivf_product_sample_limit(), but for a split: judges by the leaves around a centroid. */
extern double ivf_product_split_limit(const IvfEntries *entries, const float *centroid);

#endif /* HNSWC_IVF_PRODUCT_H */
