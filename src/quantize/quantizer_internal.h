/*
 * quantizer_internal.h: declarations shared by the files of this directory: quantizers, prepared
 * queries and families of codes.
 */
#ifndef HNSWC_QUANTIZER_INTERNAL_H
#define HNSWC_QUANTIZER_INTERNAL_H

#include <float.h>
#include <math.h>
#include <string.h>

#include "distance/distance.h"
#include "quantize/quantizer.h"

#define CODE_ROUND_UP(n, to) (((size_t) (n) + (to) -1) / (to) * (to))

/* Size in bytes of the seed at the start of the trained parameters. */
#define CODE_SEED_SIZE sizeof(uint64_t)

/* Packed codes have a multiple of this number of dimensions. */
#define CODE_BLOCK 16

/* Size in bytes of the factors at the start of RaBitQ and scalar codes: four floats. */
#define CODE_FACTORS_SIZE 16

/* The factors of a RaBitQ code; rabitq.c explains them. */
typedef struct RabitqFactors
{
	float add;
	float rescale;
	float radius;
	float error;
} RabitqFactors;

_Static_assert(sizeof(RabitqFactors) == CODE_FACTORS_SIZE, "factors are 16 bytes on disk");

/* The functions of a family. Each implements the function of quantizer.h with a similar name. */
typedef struct CodeFamily
{
	void (*encode)(const Quantizer *quantizer, const float *vector, void *code, void *scratch);
	void (*decode)(const Quantizer *quantizer, const void *code, float *vector, void *scratch);
	/*
	 * Fill in a query, whose fields have their defaults, from a vector or a code.
	 */
	void (*query)(CodeQuery *query, const float *vector, void *scratch);
	void (*query_code)(CodeQuery *query, const void *code, void *scratch);
	void (*distances)(const CodeQuery *query, const void *const *codes, int n, float *dist,
					  float *bound);
	/* code_exact_distance(); NULL if codes do not hold the vector */
	double (*exact_distance)(const CodeQuery *query, const void *code);
	/* code_rounding(); NULL if codes do not hold the vector */
	float (*rounding)(const CodeQuery *query, float estimate);
	/* code_closeness(); NULL if codes are never close */
	CodeCloseness (*closeness)(const CodeQuery *query, const void *code);
} CodeFamily;

extern const CodeFamily rabitq_family; /* rabitq.c */
extern const CodeFamily scalar_family; /* scalar.c */
extern const CodeFamily exact_family;  /* exact.c */

/* A centroid of RaBitQ codes. Both arrays have `padded` floats. */
typedef struct Centroid
{
	const float *vector; /* the elements after `dims` are zero */
	const float *rotated;
	double square; /* of its length */
} Centroid;

typedef struct CentroidList
{
	unsigned n; /* 0 for other families */
	Centroid centroids[CODE_MAX_CENTROIDS];
} CentroidList;

/*
 * A quantizer. The signs of the rotation (a uint32 for each padded dimension), centroid number 0
 * and the list follow in the same memory.
 */
struct Quantizer
{
	CodeSpec spec;
	const CodeFamily *family;
	size_t padded; /* dims rounded up to CODE_BLOCK */
	size_t size;   /* code_size(spec) */
	uint32_t *signs;
	CentroidList *list;
};

/* A prepared query. `data` follows in the same memory, in a format of the family's own. */
struct CodeQuery
{
	const Quantizer *quantizer;
	void *data;

	/* for rabitq.c, which explains them; scalar.c uses `error` as well */
	float scale; /* product of residuals = the code's rescale * (scale * integer dot + offset) */
	float offset;
	double add;
	float radius;
	float error;       /* error factor of the code that the query was made from; 0 for a vector */
	float long_radius; /* see code_search_query() */
	double unit;       /* the vector is divided by this, and estimates are multiplied */
	unsigned centroid; /* number of the centroid that these fields are for */
	struct QueryViews *views; /* for the other centroids */

	float norm; /* for scalar.c: error factor, as `error` */
	/* for exact.c */
	Elements elements; /* of the query, in `data` */
	float inverse;     /* for the cosine: 1 / length of the query */
};

/* Sizes of the structs, rounded up so that the data that follows them is aligned to 64 bytes. */
#define CODE_QUERY_HEADER CODE_ROUND_UP(sizeof(CodeQuery), 64)
#define QUANTIZER_HEADER CODE_ROUND_UP(sizeof(Quantizer), 64)

#define SIGN_QUERY_HEADER CODE_ROUND_UP(sizeof(SignQuery), 64)

/* Returns the bytes for the levels of a RaBitQ query, in either order. */
static inline size_t
view_levels_size(const Quantizer *quantizer)
{
	return CODE_ROUND_UP(quantizer->padded, 64) + DISTANCE_PADDING;
}

/*
 * Returns the query for 1-bit codes, which follows the levels of a RaBitQ query and precedes its
 * own. Its `q` is NULL until one_bit.c prepares it.
 */
static inline SignQuery *
view_signs(const CodeQuery *view)
{
	return (SignQuery *) ((char *) view->data + view_levels_size(view->quantizer));
}

/*
 * A code names its centroid in a factor that is otherwise never negative. If the sign is set, the
 * lowest byte is the number; if not, the number is 0. The factor's value is its absolute value.
 */
#define NUMBER_SIGN 0x80000000u
#define NUMBER_BYTE 0xFFu

/* Returns the bits of the factor at an offset in a code. */
static inline uint32_t
factor_bits(const void *code, size_t offset)
{
	uint32_t bits;

	memcpy(&bits, (const char *) code + offset, sizeof(bits));
	return bits;
}

/* Returns the number in the factor at an offset in a code. */
static inline unsigned
centroid_number(const void *code, size_t offset)
{
	uint32_t bits = factor_bits(code, offset);

	return bits & NUMBER_SIGN ? bits & NUMBER_BYTE : 0;
}

/* Puts a number into a factor. */
static inline void
set_centroid_number(float *factor, unsigned number)
{
	uint32_t bits = NUMBER_SIGN | (factor_bits(factor, 0) & ~NUMBER_BYTE) | number;

	if (number > 0)
		memcpy(factor, &bits, sizeof(bits));
}

/* Returns how many of n codes, from the first on, have the first one's number: 1 to n. */
static inline int
centroid_run(const void *const *codes, int n, size_t offset)
{
	uint32_t first = factor_bits(codes[0], offset);
	uint32_t mask = first & NUMBER_SIGN ? NUMBER_SIGN | NUMBER_BYTE : NUMBER_SIGN;
	int end = 1;

	while (end < n && ((factor_bits(codes[end], offset) ^ first) & mask) == 0)
		end++;
	return end;
}

/* Returns `number`, or 0 if the list lacks it: the code is torn, corrupted, or newer. */
static inline unsigned
known_number(const Quantizer *quantizer, unsigned number)
{
	return number < quantizer->list->n ? number : 0;
}

/* Returns the centroid to use for a number from a code. */
static inline const Centroid *
centroid_at(const Quantizer *quantizer, unsigned number)
{
	return &quantizer->list->centroids[known_number(quantizer, number)];
}

/* These implement code_encode_against() and code_query_size() for RaBitQ codes. */
extern void rabitq_encode_against(const Quantizer *quantizer, unsigned centroid,
								  const float *vector, void *code, void *scratch);
extern size_t rabitq_query_size(const Quantizer *quantizer);

/* Returns the view of a RaBitQ query for the number in a code. Prepares it on its first use. */
extern const CodeQuery *rabitq_view(const CodeQuery *query, unsigned number);

/* Converts to float. Values out of range, and NaN, become the greatest or least finite float. */
static inline float
code_clamp(double value)
{
	if (!(value < FLT_MAX))
		return FLT_MAX;
	return value > -FLT_MAX ? (float) value : -FLT_MAX;
}

/* Maximum rounding error of a compressed estimate, relative to the estimate. */
#define CODE_LARGE_ROUNDING 1e-6f

/*
 * Returns the bound of the estimate code_compressed(distance), if `bound` is the bound of the
 * distance before it is compressed.
 */
static inline float
code_compressed_bound(double distance, double bound)
{
	float estimate;

	if (fabs(distance) < CODE_LARGE)
		return code_clamp(bound);
	estimate = code_compressed(distance);
	return estimate - code_compressed(distance - bound) + CODE_LARGE_ROUNDING * fabsf(estimate);
}

/* Returns the highest level of a code with this number of bits a dimension. */
static inline int
code_top(int bits)
{
	return (1 << bits) - 1;
}

/* Returns the number of dimensions, rounded up to a multiple of CODE_BLOCK. */
static inline size_t
spec_padded(const CodeSpec *spec)
{
	return CODE_ROUND_UP(spec->dims, CODE_BLOCK);
}

/* Returns the size in bytes of what precedes the levels or elements of a code. */
static inline size_t
code_head_size(const CodeSpec *spec)
{
	if (spec->bits < CODE_BITS_HALF)
		return CODE_FACTORS_SIZE;
	return (spec->bits == CODE_BITS_HALF ? sizeof(float) : 0) +
		   (spec->metric == METRIC_COSINE ? sizeof(float) : 0);
}

#endif /* HNSWC_QUANTIZER_INTERNAL_H */
