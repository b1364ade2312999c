/*
 * code_format.h: the numbers that decide which codes an index has.
 *
 * No field of a file records these decisions. So the numbers are part of the on-disk format, and
 * must not be tuned: see docs/FORMAT.md.
 */
#ifndef HNSWC_CODE_FORMAT_H
#define HNSWC_CODE_FORMAT_H

/*
 * Minimum number of dimensions with which a graph has 1-bit codes. With 128, their errors made
 * searches in memory take 1.7 times as long.
 */
#define ONE_BIT_MIN_DIMS 256

/*
 * Below this number of dimensions, a random rotation spreads the error of a code less evenly. Error
 * bounds are widened then, and codes have more bits.
 */
#define CODE_FEW_DIMS 64
/* Bits per dimension with which estimates are precise enough to select neighbors or lists by. */
#define CODE_FINE_BITS_FOR(dims) ((dims) < CODE_FEW_DIMS ? 8 : 4)

/*
 * Number of dimensions of the sketch of a sparsevec that has more; a power of two. The error of an
 * inner product is about 2 % of the product of the lengths.
 */
#define SPARSE_SKETCH_DIMS 2048

/* Maximum number of centroids that the codes of a graph can name. */
#define CODE_MAX_CENTROIDS 16

#endif /* HNSWC_CODE_FORMAT_H */
