/*
 * distance.h: distances between vectors, and other loops over vectors, for all instruction sets.
 *
 * The loops are called kernels. They are compiled once for each instruction set. Callers reach them
 * through `distance`, a table of function pointers. distance_init() chooses the table when the
 * library is loaded, according to the CPU. So one binary uses the instructions of new CPUs and
 * still runs on old ones.
 *
 * Guarantees for callers:
 *   - n can be 0, pointers need no alignment, and nothing outside [a, a + n) is read, unless a
 *     comment says otherwise.
 *   - Integer kernels return the same result with every instruction set. Results of float kernels
 *     differ only because additions are rounded in another order.
 *   - Within one instruction set the distance is the same, bit for bit, if a and b are exchanged,
 *     and if the same numbers are given as floats or as halves.
 *
 * This is plain C without PostgreSQL.
 */
#ifndef HNSWC_DISTANCE_H
#define HNSWC_DISTANCE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Instruction sets. A higher level includes the lower ones of the same architecture. */
typedef enum DistanceLevel
{
	DISTANCE_AUTO,     /* the highest level that the CPU supports */
	DISTANCE_PORTABLE, /* plain C */
	DISTANCE_NEON,     /* aarch64 */
	DISTANCE_AVX2,     /* AVX2, FMA, F16C */
	DISTANCE_AVX512,   /* AVX-512 F, BW, VL, DQ, VNNI, VPOPCNTDQ */
} DistanceLevel;

typedef enum Metric
{
	METRIC_L2,
	METRIC_IP,
	METRIC_COSINE,
	METRIC_L1,
	METRIC_HAMMING, /* the last two are for bit strings */
	METRIC_JACCARD,
} Metric;

#define METRICS (METRIC_JACCARD + 1)

/* An IEEE 754 binary16 number as its bits. */
typedef uint16_t half;

/* The elements of a vector, and their format. The caller knows their number. */
typedef struct Elements
{
	enum
	{
		ELEMENTS_FLOATS,
		ELEMENTS_HALVES, /* the value is scale * half, and the scale is a power of two */
		ELEMENTS_BYTES,  /* signed; sums are exact for up to 16,000 elements */
		ELEMENTS_BITS,   /* for METRIC_HAMMING and METRIC_JACCARD; the last byte ends with zeros */
	} kind;
	float scale;
	const void *x;
} Elements;

static inline Elements
elements_floats(const float *x)
{
	return (Elements){ELEMENTS_FLOATS, 1, x};
}

static inline Elements
elements_halves(const half *x, float scale)
{
	return (Elements){ELEMENTS_HALVES, scale, x};
}

static inline Elements
elements_bytes(const int8_t *x)
{
	return (Elements){ELEMENTS_BYTES, 1, x};
}

static inline Elements
elements_bits(const uint8_t *x)
{
	return (Elements){ELEMENTS_BITS, 1, x};
}

/*
 * Returns the distance between two vectors as the SQL operators compute it, except that it is the
 * square of the L2 distance. Operators and indexes call this function, so an index returns rows in
 * the operator's order. If one vector has floats and the other halves, `a` has the floats.
 *
 * The Jaccard distance is 1 - (bits set in both) / (bits set in at least one), and 1 if no bit is
 * set in both.
 *
 * The result is finite for finite vectors, except the cosine distance from a zero vector, which is
 * NaN. If float32 is not sufficient for the sum, it is computed in double.
 */
extern double distance_between(Metric metric, Elements a, Elements b, size_t n);

/*
 * Returns 1 - product / sqrt(square_a * square_b), limited to [0, 2], or NaN if one of the squares
 * is 0.
 */
extern double distance_cosine(double product, double square_a, double square_b);

/* Returns the length (L2 norm) of a vector. It is finite and accurate for all finite vectors. */
extern double distance_length(const float *x, size_t n);

/*
 * A uniform grid. An element x is rounded to the level u = floor(x * scale + center + 0.5), limited
 * to [low, high]. The level represents u - center.
 */
typedef struct Grid
{
	float scale;
	float center;
	float low;
	float high;
} Grid;

/*
 * A panel has PANEL_WIDTH vectors, transposed: first element 0 of each vector, then element 1, and
 * so on. So one element of another vector is multiplied with all of them at once.
 */
#define PANEL_WIDTH 16

/*
 * A panel of codes has the levels of PANEL_WIDTH codes with 4 bits, packed as for `dot` and
 * transposed in words of 4 bytes. A float `add` for each code follows, and then a float `factor`.
 * A PanelQuery's distance from a code is add + code's add + (scale * dot + offset) * code's factor.
 */
typedef struct PanelQuery
{
	const int8_t *q; /* from `center` */
	float scale;
	float offset;
	float add;
} PanelQuery;

/* Number of queries that are compared with a panel of codes at once. */
#define PANEL_QUERIES 8

/*
 * A block has the codes of BLOCK_ROWS rows, interleaved so that 4 bits of many rows select entries
 * of a lookup table with one instruction (FastScan: Andre, Kermarrec and Le Scouarnec, "Cache
 * locality is not enough", VLDB 2015). A code has a multiple of 4 bytes. Bytes 4t to 4t + 3 select
 * entries of the tables 8t to 8t + 3 with their lower 4 bits, and of the next four with the upper.
 *
 * After the codes, a block has a float `add` for each row. Then it has a uint32 for each row, with
 * the upper 16 bits of two floats: `scale` in its upper half, and `error` in its lower half.
 */
#define BLOCK_ROWS 32

/* The entry of a lookup table that stands for 0. Entries are 1 to 127. */
#define TABLE_ZERO 64

/* Returns the position of byte j of a row's code within its block. */
static inline size_t
block_position(size_t row, size_t j)
{
	return j / 4 * 128 + row / 16 * 64 + j % 4 * 16 + row % 8 * 2 + row % 16 / 8;
}

/* A query, prepared for blocks. See BlockEstimates for the meaning of the numbers. */
typedef struct BlockQuery
{
	const uint8_t *tables; /* 16 entries each */
	float step;
	float base;
	float add_weight;
	float bound_weight;
	float square_weight;
	float threshold;
} BlockQuery;

/* The results for the rows of a block. */
typedef struct BlockEstimates
{
	float known[BLOCK_ROWS];    /* base + add_weight * add */
	float product[BLOCK_ROWS];  /* step * the sum of the entries that the code selects */
	float estimate[BLOCK_ROWS]; /* known - scale * product */
	float error[BLOCK_ROWS];
} BlockEstimates;

/* A 1-bit code, as it is stored; see quantize/one_bit.c. */
typedef struct OneBitCode
{
	float add;
	float rescale;   /* only its absolute value counts */
	uint8_t signs[]; /* bit i % 8 of byte i / 8 is set if dimension i is positive */
} OneBitCode;

/*
 * A query, prepared for 1-bit codes. With p = scale * dot(signs, q) + offset, a code's estimate is
 * unit * (its add + add) - weight * its rescale * p. The standard deviation is its rescale * error
 * * sqrt(square - kept * min(along * p^2, square)), plus `rounding` times the size of the adds.
 */
typedef struct SignQuery
{
	const int8_t *q; /* n elements, in the order in which `dot` reads them for 1 bit */
	size_t n;
	float scale;
	float offset;
	float unit;
	float add;
	float weight;
	float error;
	float square;
	float kept;
	float along;
	float rounding;
	float least;    /* a deviation must be greater than this */
	float greatest; /* and all terms together less than this */
} SignQuery;

/* Maximum number of points of a spanning tree, and of values that `least` finds. */
#define TREE_MAX_POINTS 256

/* Number of bytes after the operand q of `dot` that have to be readable. */
#define DISTANCE_PADDING 64

typedef struct DistanceKernels
{
	const char *name; /* "portable", "neon", "avx2", "avx512" */
	DistanceLevel level;

	/*
	 * Returns sum (a - b)^2, sum a * b or sum |a - b|, for METRIC_L2, METRIC_IP and METRIC_L1. It
	 * adds in float32, so the result may have overflowed or underflowed. See distance_between() for
	 * the formats. Sums of bytes are exact.
	 */
	double (*sum)(Metric metric, Elements a, Elements b, size_t n);
	/* Sets the sums of a cosine, in one pass: a * b, a * a and b * b. Not for bytes. */
	void (*cosine)(Elements a, Elements b, size_t n, float sums[3]);

	/* dst[i] = half(src[i] * scale), round to nearest even; overflow gives infinity */
	void (*half_from_f32)(half *dst, const float *src, float scale, size_t n);
	/* dst[i] = src[i] * scale */
	void (*f32_from_half)(float *dst, const half *src, float scale, size_t n);

	/*
	 * Returns the dot product of a code and a quantized query, sum code[i] * q[i]. n is the number
	 * of dimensions, a multiple of 16. The result is exact in 32 bits for n up to 65,536.
	 *
	 * Packing of codes with 1, 2, 4 or 8 bits per dimension, in w = n * bits / 8 bytes: bits [k *
	 * bits, (k + 1) * bits) of byte j are dimension k * w + j, for k from 0 to 8 / bits - 1. So
	 * consecutive bytes of a code belong to consecutive elements of the query, for registers of any
	 * width.
	 */
	int32_t (*dot)(const uint8_t *code, const int8_t *q, int bits, size_t n);
	/*
	 * Makes a code the operand q of `dot`: q[i] = code[i] - 128 for 8 bits, otherwise 2 * code[i] -
	 * (2^bits - 1). Returns the sum of q. Also writes to the DISTANCE_PADDING bytes after q.
	 */
	int32_t (*center)(const uint8_t *code, int8_t *q, int bits, size_t n);
	/*
	 * Estimates the distances of `ncodes` 1-bit codes, and the standard deviations of the
	 * estimates. If float32 cannot hold an estimate, these are -INFINITY and 0. No result is NaN,
	 * or depends on the other codes or the instruction set.
	 */
	void (*sign_distances)(const SignQuery *query, const void *const *codes, size_t ncodes,
						   float *dist, float *deviation);

	/*
	 * Sets found[i] to the number of the centroid c with the greatest <x[i], c> + bias(c), for n
	 * vectors. Each panel of centroids is followed by their PANEL_WIDTH biases.
	 */
	void (*nearest)(const float *x, size_t n, size_t dims, const float *panels, size_t npanels,
					uint32_t *found);

	/*
	 * Computes the distances of PANEL_QUERIES queries from panels of codes whose levels have
	 * `nbytes` bytes, a multiple of 8. Each query gets npanels * PANEL_WIDTH results, at the start
	 * of its row of `width` floats.
	 */
	void (*panel_distances)(const PanelQuery *queries, const uint8_t *panels, size_t npanels,
							size_t nbytes, float *dist, size_t width);

	/*
	 * Sets found[0] to found[k - 1] to the positions of the k least values, the least first. n is a
	 * multiple of PANEL_WIDTH, and at least k values are finite. The values are restored at the
	 * end.
	 */
	void (*least)(float *values, size_t n, size_t k, uint32_t *found);

	/*
	 * Finds a minimum spanning tree of n points by Prim's algorithm, and sets parents[i] to the
	 * neighbor of point i on its path to point 0. `dist` has `width` distances for each point: a
	 * multiple of PANEL_WIDTH, at most TREE_MAX_POINTS.
	 */
	void (*spanning_tree)(const float *dist, size_t n, size_t width, uint32_t *parents);

	/*
	 * Divides x into groups of 4, 8 or 16 elements, and writes the PANEL_WIDTH products of group g
	 * with the panel at codebooks + g * stride. Returns the greatest absolute product.
	 */
	float (*group_products)(const float *x, size_t n, size_t group_dims, const float *codebooks,
							size_t stride, float *products);

	/*
	 * Estimates the distances of a block's rows, whose codes have `nbytes` bytes. Bit i of the
	 * result is 0 if the estimate of row i minus its bound exceeds the query's threshold. The
	 * bound is the greater of bound_weight * error and square_weight * error^2.
	 */
	uint32_t (*scan_block)(const uint8_t *block, size_t nbytes, const BlockQuery *query,
						   BlockEstimates *estimates);

	/* Return the number of bits that are set in a XOR b, and in a AND b. */
	int64_t (*hamming)(const uint8_t *a, const uint8_t *b, size_t nbytes);
	int64_t (*and_count)(const uint8_t *a, const uint8_t *b, size_t nbytes);

	/* Sets *min and *max to the least and the greatest element. n is at least 1. */
	void (*range)(const float *x, size_t n, float *min, float *max);

	/*
	 * The remaining kernels encode vectors and prepare queries; see src/quantize. Their input has
	 * to be finite.
	 */

	/*
	 * x = (v * times - c) * scale. Sets sums[0] to the square of v * times - c, and sums[1] to its
	 * product with c.
	 */
	void (*residual)(float *x, const float *v, double times, const float *c, double scale, size_t n,
					 double sums[2]);
	/* x = v - times * c, in float32. Returns the square of x. */
	float (*subtract)(float *x, const float *v, float times, const float *c, size_t n);

	/* sums += x */
	void (*accumulate)(double *sums, const float *x, size_t n);

	/* bytes = round(x * scale) + zero, modulo 256. The products are between -128 and 128. */
	void (*round_bytes)(const float *x, float scale, int zero, size_t n, uint8_t *bytes);

	/* Changes the sign of an element if bit 31 - round of its `signs` is set. */
	void (*flip)(float *x, const uint32_t *signs, int round, size_t n);
	/* (a, b) = (a + b, a - b) / sqrt(2) */
	void (*butterfly)(float *a, float *b, size_t n);
	/*
	 * The orthonormal Walsh-Hadamard transform, in place. n is a power of two, at least 16. flip(),
	 * butterfly() and hadamard() return the same bits with every instruction set.
	 */
	void (*hadamard)(float *x, size_t n);
	/*
	 * Rounds x to a grid and writes the levels to u. Sets sums[0] to the square of the rounded
	 * vector, and sums[1] to its product with x.
	 */
	void (*grid_levels)(const float *x, const Grid *grid, size_t n, uint8_t *u, float sums[2]);
	/* Pack levels, one in each byte, in the format that `dot` reads, and unpack them. */
	void (*pack)(const uint8_t *u, uint8_t *packed, int bits, size_t n);
	void (*unpack)(const uint8_t *packed, uint8_t *u, int bits, size_t n);
	/*
	 * One step of fitting the line lo + step * u to a vector. Rounds each element to the nearest
	 * level u from 0 to `top`. Sets sums to the sums of u, u * u, v - lo, u * (v - lo), the
	 * absolute errors and the squared errors.
	 */
	void (*line_levels)(const float *v, float lo, float step, float top, size_t n, uint8_t *u,
						double sums[6]);
	/* v = lo + step * u, limited to finite numbers */
	void (*line_values)(const uint8_t *u, float lo, float step, size_t n, float *v);
	/* Returns sum |lo + step * u - q|. */
	float (*line_l1)(const uint8_t *u, float lo, float step, const float *q, size_t n);
} DistanceKernels;

/* The kernels in use. Before distance_init() these are the portable ones. */
extern const DistanceKernels *distance;

/*
 * Chooses the kernels: the highest level that the CPU supports and that is not above `level`.
 * Returns the chosen level. May be called again at any time.
 */
extern DistanceLevel distance_init(DistanceLevel level);

/*
 * Returns the kernels of one level, or NULL if this CPU or architecture does not support it. For
 * tests and benchmarks.
 */
extern const DistanceKernels *distance_kernels(DistanceLevel level);

/* The kernels of each level. Other architectures do not have all of them. */
extern const DistanceKernels distance_portable;
extern const DistanceKernels distance_neon;
extern const DistanceKernels distance_avx2;
extern const DistanceKernels distance_avx512;

#endif /* HNSWC_DISTANCE_H */
