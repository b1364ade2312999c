/*
 * quantizer.h: codes, which are compact copies of vectors, and distances from a query to codes.
 *
 * A quantizer turns a float32 vector into a code of fixed size. A query is prepared once and then
 * compared with many codes. The same functions serve all codes: 4 and 8 bits a dimension
 * (after a random rotation for L2, inner product and cosine; with a scalar quantizer per vector for
 * L1), a scaled half-precision copy (16 bits) and the exact vector (32 bits). So the walk of a
 * graph and the re-ranking of its results make the same calls with different quantizers.
 *
 * Distances are those by which a search orders: the square of the L2 distance, the negative inner
 * product, 1 minus the cosine of the angle, the L1 distance, the Hamming distance and the Jaccard
 * distance. Callers need not normalize vectors for the cosine: the quantizer does it.
 *
 * Estimates are float32 numbers. code_compressed() says how very large distances fit in.
 *
 * Nothing here allocates memory. Functions whose names end in _size return the number of bytes that
 * an object needs; the caller aligns it to 64 bytes. A query keeps a pointer to its quantizer. No
 * other pointer to the caller's data is kept after a call.
 *
 * Sources: Gao and Long, "RaBitQ" (SIGMOD 2024); Gao et al., the extended form for B bits (SIGMOD
 * 2025).
 */
#ifndef HNSWC_QUANTIZER_H
#define HNSWC_QUANTIZER_H

#include <math.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "distance/distance.h"
#include "quantize/code_format.h"

/* Less than one bit per dimension: the number of dimensions per bit, negative; see pq.h. */
#define CODE_BITS_1_2 (-2)
#define CODE_BITS_1_4 (-4)
#define CODE_BITS_HALF 16
#define CODE_BITS_EXACT 32

#define CODE_MAX_DIMS 16000
#define CODE_MAX_BINARY_DIMS 64000

/* The types of vectors. Stored in the meta page of an index: only append to this list. */
typedef enum ElementTypeId
{
	ELEMENT_VECTOR,
	ELEMENT_HALFVEC,
	ELEMENT_BIT,
	ELEMENT_SPARSEVEC,
	ELEMENT_INT8VEC,  /* exact codes have one byte per dimension */
	ELEMENT_TSVECTOR, /* has no codes */
} ElementTypeId;

/* The properties that determine the format of a code. */
typedef struct CodeSpec
{
	int32_t dims; /* 1 to 16,000; to 64,000 for Hamming and Jaccard */
	Metric metric;
	int32_t bits; /* 4, 8, or one of CODE_BITS; for fastscan.h also 1 and 2 */
	ElementTypeId type;
} CodeSpec;

typedef struct Quantizer Quantizer;
typedef struct CodeQuery CodeQuery;

/*
 * Returns the size of a code with its factors in bytes, a multiple of 4. Returns 0 if the
 * combination of dimensions, metric and bits is not supported.
 */
extern size_t code_size(const CodeSpec *spec);

/*
 * Scales a vector of any length to length 1. Returns false and leaves the vector unchanged if it is
 * zero.
 */
extern bool code_normalize(float *vector, size_t n);

/*
 * Moves outliers, which are vectors far away from nearly all others, to the end of `sample`.
 * Returns the number of the other vectors, which stay at the start in their order. The n vectors
 * have to be in random order; up to 10 % of them may be outliers at any distance. If n is not 0,
 * sets `center` (dims floats) to the median of every dimension.
 */
extern size_t code_remove_outliers(float *sample, size_t n, size_t dims, float *center);

/*
 * Trained parameters are a seed and a centroid. They do not depend on the number of bits, so
 * quantizers that differ only in bits share them. code_train() writes code_params_size() bytes, at
 * least 8, in the format that is stored on disk: little-endian and without pointers. `sample` has n
 * vectors of dims floats, which for the cosine have length 1. The centroid is their mean, or zero
 * if n is 0.
 */
extern size_t code_params_size(const CodeSpec *spec);
extern void code_train(const CodeSpec *spec, uint64_t seed, const float *sample, size_t n,
					   void *params);

/*
 * Creates a quantizer in code_quantizer_size() bytes of `memory`.
 */
extern size_t code_quantizer_size(const CodeSpec *spec);
extern Quantizer *code_quantizer_init(void *memory, const CodeSpec *spec, const void *params);

/*
 * Creates a quantizer that estimates L2 distances from the codes of one for inner products, in
 * code_quantizer_size() bytes of `memory`. They share their centroids, also those appended later.
 */
extern Quantizer *code_quantizer_for_l2(void *memory, const Quantizer *quantizer);

/*
 * Encodes a vector into code_size() bytes. On CPUs with other instruction sets the code of the same
 * vector may differ by float32 rounding. `scratch` has code_scratch_size() bytes; threads must
 * not share it.
 */
extern size_t code_scratch_size(const Quantizer *quantizer);
extern void code_encode(const Quantizer *quantizer, const float *vector, void *code, void *scratch);

/* Like code_encode(), with another centroid than number 0; see centroid_list.h. */
extern void code_encode_against(const Quantizer *quantizer, unsigned centroid, const float *vector,
								void *code, void *scratch);

/* The vector that code_matches_vector() compares a code with. */
typedef struct CodeComparison
{
	const float *vector;
	const void *expected; /* a new code of the vector, with the same centroid */
	float *decoded;       /* room for dims floats */
} CodeComparison;

/*
 * Returns true if `code` can be a code of the vector, made on a CPU with any instruction set. Such
 * codes may differ in one level or in the last digits of their factors.
 */
extern bool code_matches_vector(const Quantizer *quantizer, const CodeComparison *comparison,
								const void *code, void *scratch);

/* Decodes a code into dims floats. The result is approximate unless the code has 32 bits. */
extern void code_decode(const Quantizer *quantizer, const void *code, float *vector, void *scratch);

/*
 * Prepares a query in code_query_size() bytes of `memory`, from a vector or from a code. Queries
 * from codes give distances between two elements of an index, for the selection of neighbors.
 * These are symmetric up to the error of the codes.
 */
extern size_t code_query_size(const Quantizer *quantizer);
extern CodeQuery *code_query(const Quantizer *quantizer, void *memory, const float *vector,
							 void *scratch);
extern CodeQuery *code_query_from_code(const Quantizer *quantizer, void *memory, const void *code,
									   void *scratch);

/*
 * Like code_query(), for the search of a user. With inner products it differs in two ways:
 * - Errors stay small if the query is much shorter or longer than the vectors.
 * - Estimates of vectors that are farther than `long_radius` from the centroid are lower by most of
 *   their bounds. Their errors may exceed all differences between the other vectors, so a search
 *   would drop them by chance.
 */
extern CodeQuery *code_search_query(const Quantizer *quantizer, void *memory, const float *vector,
									float long_radius, void *scratch);
/* Returns the amount by which that lowers a code's estimate and its bound. */
extern float code_favor(const CodeQuery *query, const void *code);

/* Closeness of a code's vector to the query, relative to the error of estimates. */
typedef struct CodeCloseness
{
	bool is_within_error;   /* the order of estimates that are this small means nothing */
	bool is_near_duplicate; /* for some queries, codes do not order the two */
} CodeCloseness;

/* Compares a code with the query. Codes that hold the vector itself are never close. */
extern CodeCloseness code_closeness(const CodeQuery *query, const void *code);

/*
 * Estimates the distances from the query to n codes. If `bound` is not NULL, the true distance is
 * at least dist[i] - bound[i] with a probability of about 0.999. For codes that hold the vector
 * itself, the bound covers only rounding, and is 0 if the estimate is exact. Codes have to be
 * aligned to 4 bytes. A code's estimate does not depend on the other codes of the call.
 */
extern void code_distances(const CodeQuery *query, const void *const *codes, int n, float *dist,
						   float *bound);
/*
 * Returns the estimated distance to one code. Sets *bound as code_distances() does unless it is
 * NULL.
 */
extern float code_distance(const CodeQuery *query, const void *code, float *bound);

/* Codes that are prepared for comparison with many queries; see matrix.c. */
typedef struct CodeColumns
{
	const void *const *codes;
	int n;
	int width;       /* n, rounded up to a multiple of PANEL_WIDTH */
	uint8_t *panels; /* NULL if the codes are compared one by one */
} CodeColumns;

/* Prepares n codes, which must stay valid, in code_columns_size() bytes of `memory`. */
extern size_t code_columns_size(const Quantizer *quantizer, int n);
extern CodeColumns code_columns(const Quantizer *quantizer, void *memory, const void *const *codes,
								int n);

/*
 * Estimates the distances from n queries, which were made from codes, to the first `ncolumns`
 * columns. n is 1 to PANEL_QUERIES, and `dist` has room for PANEL_QUERIES rows of columns->width
 * floats. Further columns of the same panel may be set, too. Those from columns->n on are set to
 * infinity. Estimates are those of code_distances(), except for rounding and for vectors that the
 * codes cannot tell apart. All codes must have the same centroid.
 */
extern void code_matrix(const CodeQuery *const *queries, int n, const CodeColumns *columns,
						int ncolumns, float *dist);

/*
 * Returns the distance that SQL's operator computes (for L2, its square), bit for bit, if the code
 * holds the vector: with CODE_BITS_EXACT, and with CODE_BITS_HALF if the elements are
 * half-precision numbers. For other elements, CODE_BITS_HALF gives the distance to the rounded
 * copy. The query has to be made from a vector, with a quantizer for one of these numbers of bits.
 * Returns NaN for the cosine distance of a zero vector.
 */
extern double code_exact_distance(const CodeQuery *query, const void *code);

/*
 * Returns the bound that code_distances() gives for an estimate, if the codes have CODE_BITS_EXACT.
 * That bound covers only rounding and follows from the estimate, so no code is needed.
 */
extern float code_rounding(const CodeQuery *query, float estimate);

/* Estimates from this magnitude on are compressed; see code_compressed(). */
#define CODE_LARGE 0x1p110f

/*
 * Converts a distance to an estimate. Above 2^110, it keeps only the tenth root of the factor by
 * which the distance is larger. So all distances between float32 vectors fit into a float32 and
 * keep their order. NaN becomes infinity.
 */
static inline float
code_compressed(double distance)
{
	double magnitude = fabs(distance);

	if (isnan(distance))
		return INFINITY;
	if (magnitude < CODE_LARGE)
		return (float) distance;
	magnitude = CODE_LARGE * pow(magnitude / CODE_LARGE, 0.1);
	return (float) (distance < 0 ? -magnitude : magnitude);
}

/* Range of the magnitudes of distances that can be estimated in float32. */
#define CODE_MIN_ESTIMATE 0x1p-120f
#define CODE_MAX_ESTIMATE 0x1p100f

/*
 * Returns false if distances of this magnitude are too large or too small to be estimated: the
 * factors of codes and their estimates are float32.
 */
static inline bool
code_can_estimate(double distance)
{
	double magnitude = distance < 0 ? -distance : distance;

	return magnitude == 0 || (magnitude > CODE_MIN_ESTIMATE && magnitude < CODE_MAX_ESTIMATE);
}

#endif /* HNSWC_QUANTIZER_H */
