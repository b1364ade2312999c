/*
 * rotation.h: a random rotation of a vector in O(n log n) steps.
 */
#ifndef HNSWC_ROTATION_H
#define HNSWC_ROTATION_H

#include <stddef.h>
#include <stdint.h>

/* Fills `signs` with the n random words that define the rotation of a seed. */
extern void rotation_signs(uint64_t seed, uint32_t *signs, size_t n);

/* Rotates n floats in place. n has to be a multiple of 16. */
extern void rotation_apply(const uint32_t *signs, float *x, size_t n);

/* Applies the inverse rotation to n floats in place. */
extern void rotation_undo(const uint32_t *signs, float *x, size_t n);

#endif /* HNSWC_ROTATION_H */
