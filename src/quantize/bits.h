/*
 * bits.h: the properties of codes that depend on the number of bits a dimension.
 *
 * Only the codes of fastscan.h can have 1 or 2 bits. They do not use the fields after `scales`.
 *
 * To support another number of bits, add a row to the table in bits.c, a value of the index option
 * `bits`, and a kernel that multiplies such codes.
 */
#ifndef HNSWC_BITS_H
#define HNSWC_BITS_H

/* Number of scales among which the grid of a RaBitQ code is chosen. */
#define GRID_SCALES 7
/* Greatest number of bits of a quantized dimension. */
#define CODE_MAX_PACKED 8

typedef struct BitsProperties
{
	/*
	 * RaBitQ codes (rabitq.c): a level u represents u - center. With 8 bits, level 0 is not used.
	 * That makes the grid symmetric with 0 on it, so that centered levels fit into int8.
	 */
	float center;
	/* The end of the grid in standard deviations. If it is 0, at the greatest absolute value. */
	float clip;
	/* Scales to try, relative to that grid, up to the first 0. The first is best on average. */
	float scales[GRID_SCALES];
	/*
	 * Scalar codes (scalar.c): the distance of the line's ends from the mean, in standard
	 * deviations. If it is 0, the line goes from the least to the greatest element.
	 */
	float line_extent;
	int line_rounds; /* number of rounds of Lloyd's iteration */
	/*
	 * Number of candidates that a search of a graph queues in addition to the rows that it may
	 * return. The lower the precision of the codes, the farther down their order a true neighbor
	 * may be.
	 */
	int runners_up;
} BitsProperties;

/* By the number of bits. If there are no codes with that number, all fields are 0. */
extern const BitsProperties bits_properties[CODE_MAX_PACKED + 1];

#endif /* HNSWC_BITS_H */
