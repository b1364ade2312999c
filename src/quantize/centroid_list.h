/*
 * centroid_list.h: the centroids of RaBitQ codes. The list only grows, and each code names its own.
 *
 * The error of a code grows with its radius, the distance of its vector from its centroid. But any
 * centroid gives a valid code, so old codes stay as they are when a better centroid is appended.
 * All functions of quantizer.h and one_bit.h accept codes with different centroids, unless they say
 * otherwise. For a number that the list does not have, they use number 0, and so give a bad
 * estimate.
 *
 * Source: Aguerrebere et al., "Locally-Adaptive Quantization for Streaming Vector Search" (2024),
 * whose multi-means quantizer has a fixed list.
 */
#ifndef HNSWC_CENTROID_LIST_H
#define HNSWC_CENTROID_LIST_H

#include "quantize/quantizer.h"

/*
 * Returns true if the codes are RaBitQ codes. Their quantizer starts with the centroid of its
 * parameters, as number 0. The functions below are only for such quantizers.
 */
extern bool code_has_centroids(const CodeSpec *spec);

/* Returns the number of centroids in the list. */
extern unsigned code_count_centroids(const Quantizer *quantizer);

/* Returns the dims floats of the centroid that is used for a number. */
extern const float *code_get_centroid(const Quantizer *quantizer, unsigned number);

/*
 * Appends a centroid of dims floats to a list that has fewer than CODE_MAX_CENTROIDS. It is kept in
 * code_centroid_size() bytes of `memory`. Existing queries stay valid.
 */
extern size_t code_centroid_size(const CodeSpec *spec);
extern void code_append_centroid(Quantizer *quantizer, const float *centroid, void *memory);

/* Returns the squared L2 distance between two vectors. */
static inline double
code_square_between(const float *a, const float *b, size_t dims)
{
	return distance_between(METRIC_L2, elements_floats(a), elements_floats(b), dims);
}

/*
 * Returns the number of the centroid for a new vector, which has length 1 for the cosine. Sets
 * *square to its squared radius. If a longer list gives another number, that is of a new centroid.
 */
extern unsigned code_choose_centroid(const Quantizer *quantizer, const float *vector,
									 double *square);

/* Returns the number that a code names, from 0 to 255. The list may lack it. */
extern unsigned code_centroid_of(const void *code);

#endif /* HNSWC_CENTROID_LIST_H */
