/*
 * kernels.inc.h: all kernels of distance.h, compiled once for each instruction set.
 *
 * The file kernels_SET.c of an instruction set defines KERNELS_SET and includes this file. The code
 * uses the vector extensions of GCC and clang. Only the functions from load_bytes() to
 * add_level_products() need instructions that these extensions cannot express.
 */
#include <float.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "distance/distance.h"
#include "distance/half.h"

/*
 * KERNELS is the name of the table, VECTOR_SIZE the size of a register in bytes. TARGET allows the
 * compiler to use the instruction set in this file only: code elsewhere has to run on every CPU.
 */
#if defined(KERNELS_AVX512)
#include <immintrin.h>
#define KERNELS distance_avx512
#define NAME "avx512"
#define LEVEL DISTANCE_AVX512
#define VECTOR_SIZE 64
#define TARGET "avx2,fma,f16c,popcnt,avx512f,avx512bw,avx512vl,avx512dq,avx512vnni,avx512vpopcntdq"
#elif defined(KERNELS_AVX2)
#include <immintrin.h>
#define KERNELS distance_avx2
#define NAME "avx2"
#define LEVEL DISTANCE_AVX2
#define VECTOR_SIZE 32
#define TARGET "avx2,fma,f16c,popcnt"
#elif defined(KERNELS_NEON)
#include <arm_neon.h>
#define KERNELS distance_neon
#define NAME "neon"
#define LEVEL DISTANCE_NEON
#define VECTOR_SIZE 16
#else
#define KERNELS distance_portable
#define NAME "portable"
#define LEVEL DISTANCE_PORTABLE
#define VECTOR_SIZE 16
#endif

/* See test/c/avx512_emulation.h. */
#if defined(KERNELS_EMULATED)
#undef TARGET
#endif

#define PRAGMA(text) _Pragma(#text)
#if defined(__clang__)
#define TARGET_BEGIN(set) \
	PRAGMA(clang attribute push(__attribute__((target(set))), apply_to = function))
#else
#define TARGET_BEGIN(set) PRAGMA(GCC target(set))
#endif
#if defined(TARGET)
TARGET_BEGIN(TARGET)
#endif

#if defined(__clang__)
#define SHUFFLE(x, indexes) __builtin_shufflevector(x, indexes)
#else
#define SHUFFLE(x, indexes) __builtin_shuffle(x, indexes)
#endif
#define ALWAYS_INLINE inline __attribute__((always_inline))
#define UNROLL PRAGMA(GCC unroll 16)
#define LANES (VECTOR_SIZE / sizeof(float))

/* A register of each element type. The types with At are the same in memory, at any address. */
typedef float Floats __attribute__((vector_size(VECTOR_SIZE)));
typedef int32_t Ints __attribute__((vector_size(VECTOR_SIZE)));
typedef int16_t Shorts __attribute__((vector_size(VECTOR_SIZE)));
typedef uint16_t Counts __attribute__((vector_size(VECTOR_SIZE)));
typedef uint8_t Bytes __attribute__((vector_size(VECTOR_SIZE)));
typedef Floats FloatsAt __attribute__((aligned(1), may_alias));
typedef Ints IntsAt __attribute__((aligned(1), may_alias));
typedef Bytes BytesAt __attribute__((aligned(1), may_alias));
typedef float FourFloats __attribute__((vector_size(16)));
typedef uint16_t EightCounts __attribute__((vector_size(16)));

/* Loads the first n bytes of a register, followed by zeros. n may exceed the register's size. */
static inline Bytes
load_bytes(const uint8_t *bytes, size_t n)
{
	Bytes copy = {0};

	if (n >= VECTOR_SIZE)
		return *(const BytesAt *) bytes;
#if defined(KERNELS_AVX512)
	return (Bytes) _mm512_maskz_loadu_epi8(((__mmask64) 1 << n) - 1, bytes);
#endif
	memcpy(&copy, bytes, n);
	return copy;
}

/* Converts 2 * LANES signed bytes to shorts. */
static inline Shorts
load_shorts(const void *bytes)
{
#if defined(KERNELS_AVX512)
	return (Shorts) _mm512_cvtepi8_epi16(_mm256_loadu_si256(bytes));
#elif defined(KERNELS_AVX2)
	return (Shorts) _mm256_cvtepi8_epi16(_mm_loadu_si128(bytes));
#elif defined(KERNELS_NEON)
	return (Shorts) vmovl_s8(vld1_s8(bytes));
#else
	int8_t copy __attribute__((vector_size(2 * LANES)));

	memcpy(&copy, bytes, sizeof(copy));
	return __builtin_convertvector(copy, Shorts);
#endif
}

/* Converts LANES halves to floats. */
static inline Floats
load_halves(const void *halves)
{
#if defined(KERNELS_AVX512)
	return _mm512_cvtph_ps(_mm256_loadu_si256(halves));
#elif defined(KERNELS_AVX2)
	return _mm256_cvtph_ps(_mm_loadu_si128(halves));
#elif defined(KERNELS_NEON)
	return vcvt_f32_f16(vreinterpret_f16_u8(vld1_u8(halves)));
#else
	half copy[LANES];
	Floats x = {0};

	memcpy(copy, halves, sizeof(copy));
	for (size_t i = 0; i < LANES; i++)
		x[i] = half_to_float(copy[i]);
	return x;
#endif
}

/* Converts floats to LANES halves, rounding to the nearest. */
static inline void
store_halves(void *halves, Floats x)
{
#if defined(KERNELS_AVX512)
	_mm256_storeu_si256(halves, _mm512_cvtps_ph(x, _MM_FROUND_TO_NEAREST_INT | _MM_FROUND_NO_EXC));
#elif defined(KERNELS_AVX2)
	_mm_storeu_si128(halves, _mm256_cvtps_ph(x, _MM_FROUND_TO_NEAREST_INT | _MM_FROUND_NO_EXC));
#elif defined(KERNELS_NEON)
	vst1_u8(halves, vreinterpret_u8_f16(vcvt_f16_f32(x)));
#else
	half copy[LANES];

	for (size_t i = 0; i < LANES; i++)
		copy[i] = half_from_float(x[i]);
	memcpy(halves, copy, sizeof(copy));
#endif
}

/* Replaces each byte, 0 to 15, by that entry of a table. Each 16 bytes have their own table. */
static inline Bytes
look_up(Bytes tables, Bytes entries)
{
#if defined(KERNELS_AVX512)
	return (Bytes) _mm512_shuffle_epi8((__m512i) tables, (__m512i) entries);
#elif defined(KERNELS_AVX2)
	return (Bytes) _mm256_shuffle_epi8((__m256i) tables, (__m256i) entries);
#elif defined(KERNELS_NEON)
	return vqtbl1q_u8(tables, entries);
#else
	for (size_t i = 0; i < VECTOR_SIZE; i++)
		entries[i] = tables[entries[i]];
	return entries;
#endif
}

/* Returns the result of a comparison as a number with a bit for each lane. */
static inline uint32_t
lane_bits(Ints comparison)
{
#if defined(KERNELS_AVX512)
	return _mm512_movepi32_mask((__m512i) comparison);
#elif defined(KERNELS_AVX2)
	return (uint32_t) _mm256_movemask_ps((__m256) comparison);
#else
	comparison &= (Ints){1, 2, 4, 8};
	return (uint32_t) (comparison[0] | comparison[1] | comparison[2] | comparison[3]);
#endif
}

static inline Floats
square_root(Floats x)
{
#if defined(KERNELS_AVX512)
	return _mm512_sqrt_ps(x);
#elif defined(KERNELS_AVX2)
	return _mm256_sqrt_ps(x);
#elif defined(KERNELS_NEON)
	return vsqrtq_f32(x);
#else
	return (Floats){sqrtf(x[0]), sqrtf(x[1]), sqrtf(x[2]), sqrtf(x[3])};
#endif
}

/* Returns the lesser value of each lane, and that of `b` if that of `a` is NaN. */
static inline Floats
lesser(Floats a, Floats b)
{
#if defined(KERNELS_AVX512)
	return _mm512_min_ps(a, b);
#elif defined(KERNELS_AVX2)
	return _mm256_min_ps(a, b);
#else
	return (Floats) (((a < b) & (Ints) a) | (~(a < b) & (Ints) b));
#endif
}

/*
 * Multiplies unsigned by signed bytes and adds two products in each lane. Which two is up to the
 * instruction set. The result is exact for levels up to 15, also after eight results are added.
 */
static inline Shorts
multiply_pairs(Bytes levels, Bytes q)
{
#if defined(KERNELS_AVX512)
	return (Shorts) _mm512_maddubs_epi16((__m512i) levels, (__m512i) q);
#elif defined(KERNELS_AVX2)
	return (Shorts) _mm256_maddubs_epi16((__m256i) levels, (__m256i) q);
#elif defined(KERNELS_NEON)
	int16x8_t low = vmull_s8(vget_low_s8((int8x16_t) levels), vget_low_s8((int8x16_t) q));

	return vmlal_s8(low, vget_high_s8((int8x16_t) levels), vget_high_s8((int8x16_t) q));
#else
	return ((Shorts) levels & 0xFF) * ((Shorts) ((Shorts) q << 8) >> 8) +
		   ((Shorts) levels >> 8) * ((Shorts) q >> 8);
#endif
}

/*
 * Returns sum + a * b. A compiler would fuse the two operations in some loops and not in others, so
 * that a distance would depend on the format of equal numbers.
 */
static inline Floats
multiply_add(Floats sum, Floats a, Floats b)
{
#if defined(KERNELS_AVX512)
	return (Floats) _mm512_fmadd_ps((__m512) a, (__m512) b, (__m512) sum);
#elif defined(KERNELS_AVX2)
	return (Floats) _mm256_fmadd_ps((__m256) a, (__m256) b, (__m256) sum);
#elif defined(KERNELS_NEON)
	return (Floats) vfmaq_f32((float32x4_t) sum, (float32x4_t) a, (float32x4_t) b);
#else
	return sum + a * b;
#endif
}

/* Multiplies shorts and adds two products to each lane of `sum`. */
static inline Ints
add_products(Ints sum, Shorts a, Shorts b)
{
#if defined(KERNELS_AVX512)
	return (Ints) _mm512_dpwssd_epi32((__m512i) sum, (__m512i) a, (__m512i) b);
#elif defined(KERNELS_AVX2)
	return sum + (Ints) _mm256_madd_epi16((__m256i) a, (__m256i) b);
#else
	return sum + ((Ints) ((Ints) a << 16) >> 16) * ((Ints) ((Ints) b << 16) >> 16) +
		   ((Ints) a >> 16) * ((Ints) b >> 16);
#endif
}

/* Adds two shorts to each lane of `sum`. */
static inline Ints
add_pairs(Ints sum, Shorts pairs)
{
	return add_products(sum, pairs, (Shorts){0} + 1);
}

/*
 * Sums of the products of 4-bit levels. Without an instruction that adds them to 32 bits, each lane
 * has two sums of 16 bits. These have room for LEVEL_STEPS calls of add_level_products().
 */
#if defined(KERNELS_AVX512)
typedef Ints LevelSums;
#else
typedef Shorts LevelSums;
#endif
#define LEVEL_STEPS 32

/* Adds to each lane of `sum` the products of its four bytes in `low` and `high`, from -15 to 15. */
static inline LevelSums
add_level_products(LevelSums sum, Bytes low, Bytes q_low, Bytes high, Bytes q_high)
{
#if defined(KERNELS_AVX512)
	sum = (Ints) _mm512_dpbusd_epi32((__m512i) sum, (__m512i) low, (__m512i) q_low);
	return (Ints) _mm512_dpbusd_epi32((__m512i) sum, (__m512i) high, (__m512i) q_high);
#elif defined(KERNELS_NEON)
	int16x8_t first = vmull_s8(vget_low_s8((int8x16_t) low), vget_low_s8((int8x16_t) q_low));
	int16x8_t second = vmull_high_s8((int8x16_t) low, (int8x16_t) q_low);

	first = vmlal_s8(first, vget_low_s8((int8x16_t) high), vget_low_s8((int8x16_t) q_high));
	second = vmlal_high_s8(second, (int8x16_t) high, (int8x16_t) q_high);
	return sum + vpaddq_s16(first, second);
#else
	return sum + multiply_pairs(low, q_low) + multiply_pairs(high, q_high);
#endif
}

static inline Ints
add_level_sums(Ints total, LevelSums sum)
{
#if defined(KERNELS_AVX512)
	return total + sum;
#else
	return add_pairs(total, sum);
#endif
}

/* Loads LANES elements of a vector, from index i. */
static ALWAYS_INLINE Floats
load(Elements v, size_t i)
{
	if (v.kind == ELEMENTS_FLOATS)
		return *(const FloatsAt *) ((const char *) v.x + i * sizeof(float));
	return load_halves((const char *) v.x + i * sizeof(half)) * v.scale;
}

/*
 * Loads the elements from index i to n, which are fewer than LANES, with zeros in the other lanes.
 * If n is at least LANES, the register overlaps the one before, so that nothing is copied.
 */
static ALWAYS_INLINE Floats
load_rest(Elements v, size_t i, size_t n)
{
	static const int32_t rest_lanes[2 * LANES] = {[LANES... 2 * LANES - 1] = -1};
	Bytes copy;

	if (n >= LANES)
		return (Floats) ((Ints) load(v, n - LANES) & *(const IntsAt *) (rest_lanes + (n - i)));
	copy = load_bytes(v.x, n * (v.kind == ELEMENTS_FLOATS ? sizeof(float) : sizeof(half)));
	v.x = &copy;
	return load(v, 0);
}

static inline float
sum_lanes(Floats x)
{
	FourFloats parts[VECTOR_SIZE / 16];
	FourFloats sum;

	memcpy(parts, &x, sizeof(x));
	sum = parts[0];
	for (size_t i = 1; i < VECTOR_SIZE / 16; i++)
		sum += parts[i];
	return (sum[0] + sum[2]) + (sum[1] + sum[3]);
}

static inline int32_t
sum_ints(Ints lanes)
{
	int32_t sum = 0;

	for (size_t i = 0; i < LANES; i++)
		sum += lanes[i];
	return sum;
}

/* Adds the terms of a metric to the lanes of `sum`. */
static ALWAYS_INLINE Floats
add_terms(Metric metric, Floats sum, Floats a, Floats b)
{
	Floats d = a - b;

	if (metric == METRIC_IP)
		return multiply_add(sum, a, b);
	if (metric == METRIC_L2)
		return multiply_add(sum, d, d);
	return sum + (Floats) ((Ints) d & INT32_MAX);
}

/* Four accumulators hide the latency of additions. */
static ALWAYS_INLINE float
sum_of(Metric metric, Elements a, Elements b, size_t n)
{
	Floats s0 = {0};
	Floats s1 = s0;
	Floats s2 = s0;
	Floats s3 = s0;
	size_t i = 0;

	for (; i + 4 * LANES <= n; i += 4 * LANES)
	{
		s0 = add_terms(metric, s0, load(a, i), load(b, i));
		s1 = add_terms(metric, s1, load(a, i + LANES), load(b, i + LANES));
		s2 = add_terms(metric, s2, load(a, i + 2 * LANES), load(b, i + 2 * LANES));
		s3 = add_terms(metric, s3, load(a, i + 3 * LANES), load(b, i + 3 * LANES));
	}
	for (; i + LANES <= n; i += LANES)
		s0 = add_terms(metric, s0, load(a, i), load(b, i));
	if (i < n)
		s1 = add_terms(metric, s1, load_rest(a, i, n), load_rest(b, i, n));
	return sum_lanes((s0 + s1) + (s2 + s3));
}

/* Calls sum_of() with constants for the formats, for which the compiler then makes own loops. */
static ALWAYS_INLINE float
sum_formats(Metric metric, Elements a, Elements b, size_t n)
{
	if (b.kind == ELEMENTS_FLOATS)
		return sum_of(metric, elements_floats(a.x), elements_floats(b.x), n);
	if (a.kind == ELEMENTS_FLOATS)
		return sum_of(metric, elements_floats(a.x), elements_halves(b.x, b.scale), n);
	return sum_of(metric, elements_halves(a.x, a.scale), elements_halves(b.x, b.scale), n);
}

/* Adds the terms of a metric for two elements to each lane of `sum`. */
static ALWAYS_INLINE Ints
add_short_terms(Metric metric, Ints sum, Shorts a, Shorts b)
{
	Shorts d = a - b;

	if (metric == METRIC_IP)
		return add_products(sum, a, b);
	if (metric == METRIC_L2)
		return add_products(sum, d, d);
	return add_pairs(sum, (d ^ (d >> 15)) - (d >> 15));
}

static ALWAYS_INLINE int32_t
sum_bytes_of(Metric metric, const int8_t *a, const int8_t *b, size_t n)
{
	Ints sums = {0};
	size_t i = 0;

	for (; i + 2 * LANES <= n; i += 2 * LANES)
		sums = add_short_terms(metric, sums, load_shorts(a + i), load_shorts(b + i));
	if (i < n)
	{
		Bytes x = load_bytes((const uint8_t *) a + i, n - i);
		Bytes y = load_bytes((const uint8_t *) b + i, n - i);

		sums = add_short_terms(metric, sums, load_shorts(&x), load_shorts(&y));
	}
	return sum_ints(sums);
}

static int32_t
sum_bytes(Metric metric, const int8_t *a, const int8_t *b, size_t n)
{
	if (metric == METRIC_L2)
		return sum_bytes_of(METRIC_L2, a, b, n);
	if (metric == METRIC_L1)
		return sum_bytes_of(METRIC_L1, a, b, n);
	return sum_bytes_of(METRIC_IP, a, b, n);
}

static double
sum(Metric metric, Elements a, Elements b, size_t n)
{
	if (b.kind == ELEMENTS_BYTES)
		return sum_bytes(metric, a.x, b.x, n);
	if (metric == METRIC_L2)
		return sum_formats(METRIC_L2, a, b, n);
	if (metric == METRIC_L1)
		return sum_formats(METRIC_L1, a, b, n);
	return sum_formats(METRIC_IP, a, b, n);
}

/* The three sums of a cosine: a * b, a * a and b * b. */
typedef struct CosineSums
{
	Floats ab;
	Floats aa;
	Floats bb;
} CosineSums;

static ALWAYS_INLINE void
add_cosine(CosineSums *sums, Floats a, Floats b)
{
	sums->ab = multiply_add(sums->ab, a, b);
	sums->aa = multiply_add(sums->aa, a, a);
	sums->bb = multiply_add(sums->bb, b, b);
}

static ALWAYS_INLINE void
cosine_of(Elements a, Elements b, size_t n, float sums[3])
{
	CosineSums s0 = {{0}, {0}, {0}};
	CosineSums s1 = s0;
	size_t i = 0;

	for (; i + 2 * LANES <= n; i += 2 * LANES)
	{
		add_cosine(&s0, load(a, i), load(b, i));
		add_cosine(&s1, load(a, i + LANES), load(b, i + LANES));
	}
	if (i + LANES <= n)
	{
		add_cosine(&s0, load(a, i), load(b, i));
		i += LANES;
	}
	if (i < n)
		add_cosine(&s1, load_rest(a, i, n), load_rest(b, i, n));
	sums[0] = sum_lanes(s0.ab + s1.ab);
	sums[1] = sum_lanes(s0.aa + s1.aa);
	sums[2] = sum_lanes(s0.bb + s1.bb);
}

static void
cosine(Elements a, Elements b, size_t n, float sums[3])
{
	if (b.kind == ELEMENTS_FLOATS)
		cosine_of(elements_floats(a.x), elements_floats(b.x), n, sums);
	else if (a.kind == ELEMENTS_FLOATS)
		cosine_of(elements_floats(a.x), elements_halves(b.x, b.scale), n, sums);
	else
		cosine_of(elements_halves(a.x, a.scale), elements_halves(b.x, b.scale), n, sums);
}

static void
half_from_f32(half *dst, const float *src, float scale, size_t n)
{
	size_t i = 0;

	for (; i + LANES <= n; i += LANES)
		store_halves(dst + i, *(const FloatsAt *) (src + i) * scale);
	for (; i < n; i++)
		dst[i] = half_from_float(src[i] * scale);
}

static void
f32_from_half(float *dst, const half *src, float scale, size_t n)
{
	size_t i = 0;

	for (; i + LANES <= n; i += LANES)
		*(FloatsAt *) (dst + i) = load_halves(src + i) * scale;
	for (; i < n; i++)
		dst[i] = half_to_float(src[i]) * scale;
}

/*
 * Adds the products of one register of a code to `sums`. q has the query's elements for the first
 * part of its first byte, and those for the next part are `width` further. A byte with 8 bits is
 * two parts of 4 for the same dimension, because multiply_pairs() cannot multiply larger levels.
 */
static ALWAYS_INLINE Ints
dot_register(Ints sums, Bytes bytes, const int8_t *q, int bits, size_t width)
{
	int part = bits < 8 ? bits : 4;
	Shorts pairs = {0};

	UNROLL for (int shift = 0; shift < 8; shift += part)
	{
		Bytes levels = (Bytes) ((Shorts) bytes >> shift) & (uint8_t) ((1 << part) - 1);
		const int8_t *values = q + (bits < 8 ? (size_t) (shift / part) * width : 0);
		Shorts products = multiply_pairs(levels, *(const BytesAt *) values);

		if (bits == 8 && shift == 4)
			sums += add_pairs((Ints){0}, products) * 16;
		else
			pairs += products;
	}
	return add_pairs(sums, pairs);
}

static ALWAYS_INLINE int32_t
dot_bits(const uint8_t *code, const int8_t *q, int bits, size_t n)
{
	static const uint64_t zeros_then_ones[16] = {[8] = ~0ULL, ~0ULL, ~0ULL, ~0ULL,
												 ~0ULL,       ~0ULL, ~0ULL, ~0ULL};
	size_t width = n * (size_t) bits / 8;
	size_t rest = width % VECTOR_SIZE;
	Ints sums = {0};

	if (width < VECTOR_SIZE)
		return sum_ints(dot_register(sums, load_bytes(code, width), q, bits, width));
	for (size_t j = 0; j < width - rest; j += VECTOR_SIZE)
		sums = dot_register(sums, *(const BytesAt *) (code + j), q + j, bits, width);
	if (rest > 0)
	{
		/*
		 * The last register overlaps the one before. A load beyond the code, even a masked one,
		 * would wait for a cache line that has not been prefetched.
		 */
		size_t j = width - VECTOR_SIZE;
		Bytes mask =
			*(const BytesAt *) ((const uint8_t *) &zeros_then_ones[8] - VECTOR_SIZE + rest);

		sums = dot_register(sums, *(const BytesAt *) (code + j) & mask, q + j, bits, width);
	}
	return sum_ints(sums);
}

static int32_t
dot(const uint8_t *code, const int8_t *q, int bits, size_t n)
{
	switch (bits)
	{
		case 1:
			return dot_bits(code, q, 1, n);
		case 2:
			return dot_bits(code, q, 2, n);
		case 4:
			return dot_bits(code, q, 4, n);
		default:
			return dot_bits(code, q, 8, n);
	}
}

static int32_t
center(const uint8_t *code, int8_t *q, int bits, size_t n)
{
	size_t width = n * (size_t) bits / 8;
	uint8_t top = (uint8_t) ((1 << bits) - 1);
	uint8_t middle = bits == 8 ? 128 : top;
	int32_t lanes = 0;
	Ints sums = {0};

	for (int k = 0; k < 8 / bits; k++)
		for (size_t j = 0; j < width; j += VECTOR_SIZE, lanes += VECTOR_SIZE)
		{
			Bytes levels = (Bytes) ((Shorts) load_bytes(code + j, width - j) >> k * bits) & top;

			levels = (bits == 8 ? levels : levels + levels) - middle;
			*(BytesAt *) (q + (size_t) k * width + j) = levels;
			sums = add_pairs(sums, multiply_pairs((Bytes){0} + 1, levels));
		}
	/* initialize the padding, which dot() reads and multiplies by zero */
	*(BytesAt *) (q + n) = (Bytes){0};
	/* the lanes after the end of the code are -middle */
	return sum_ints(sums) + (lanes - (int32_t) n) * middle;
}

/* Returns the lanes of `a` where a comparison is true, and those of `b` elsewhere. */
static inline Ints
choose(Ints comparison, Ints a, Ints b)
{
	return (comparison & a) | (~comparison & b);
}

static inline Floats
absolute(Floats x)
{
	return (Floats) ((Ints) x & INT32_MAX);
}

/* Returns a * b, which a compiler cannot fuse with an addition on only some instruction sets. */
static inline Floats
rounded_product(float a, Floats b)
{
	volatile Floats product = a * b;

	return product;
}

/* Number of 1-bit codes whose integer sums are computed before their floats. */
#define SIGN_BATCH 64

/* Does the work of sign_distances() for at most SIGN_BATCH codes. */
static inline void
sign_batch(const SignQuery *query, const void *const *codes, size_t ncodes, float *dist,
		   float *deviation)
{
	const SignQuery s = *query;
	Ints sums[SIGN_BATCH / LANES];
	Floats adds[SIGN_BATCH / LANES];
	Floats rescales[SIGN_BATCH / LANES];
	size_t last = (ncodes - 1) / LANES;

	sums[last] = (Ints){0};
	adds[last] = rescales[last] = (Floats){0};
	for (size_t i = 0; i < ncodes; i++)
	{
		const OneBitCode *code = codes[i];

		((int32_t *) sums)[i] = dot_bits(code->signs, s.q, 1, s.n);
		((float *) adds)[i] = code->add;
		((float *) rescales)[i] = code->rescale;
	}
	for (size_t k = 0; k <= last; k++)
	{
		Floats rescale = absolute(rescales[k]);
		Floats p = rounded_product(s.scale, __builtin_convertvector(sums[k], Floats)) + s.offset;
		Floats square = (Floats){0} + s.square;
		Floats along = lesser(s.along * p * p, square);
		Floats error = rounded_product(
			s.error, rescale * square_root(s.square - rounded_product(s.kept, along)));
		Floats terms = rounded_product(s.unit, absolute(adds[k]) + fabsf(s.add));
		Floats estimate =
			rounded_product(s.unit, adds[k] + s.add) - rounded_product(s.weight, rescale * p);
		Ints fits = (error > s.least) & (error + terms + absolute(estimate) < s.greatest);

		adds[k] = (Floats) choose(fits, (Ints) estimate, (Ints) ((Floats){0} - INFINITY));
		rescales[k] = (Floats) (fits & (Ints) (error + rounded_product(s.rounding, terms)));
	}
	memcpy(dist, adds, ncodes * sizeof(float));
	memcpy(deviation, rescales, ncodes * sizeof(float));
}

static void
sign_distances(const SignQuery *query, const void *const *codes, size_t ncodes, float *dist,
			   float *deviation)
{
	for (size_t i = 0; i < ncodes; i += SIGN_BATCH)
		sign_batch(query, codes + i, ncodes - i < SIGN_BATCH ? ncodes - i : SIGN_BATCH, dist + i,
				   deviation + i);
}

/* Registers in a row of a panel. */
#define PANEL_PARTS (PANEL_WIDTH / LANES)
/* Vectors that nearest() compares with a panel at once. They have eight accumulators. */
#define TILE_ROWS (8 / PANEL_PARTS)

/* Does the work of nearest() for the TILE_ROWS vectors of `rows`. */
static inline void
nearest_tile(const float *const *rows, size_t dims, const float *panels, size_t npanels,
			 uint32_t *found)
{
	Floats best[TILE_ROWS][PANEL_PARTS] = {0};
	Ints best_panel[TILE_ROWS][PANEL_PARTS] = {0};
	const Ints all_lanes = (Ints){0} - 1;

	for (size_t p = 0; p < npanels; p++, panels += (dims + 1) * PANEL_WIDTH)
	{
		const FloatsAt *panel = (const FloatsAt *) panels;
		Floats sums[TILE_ROWS][PANEL_PARTS];

		UNROLL for (size_t r = 0; r < TILE_ROWS; r++)
			UNROLL for (size_t k = 0; k < PANEL_PARTS; k++) sums[r][k] =
				panel[dims * PANEL_PARTS + k];
		for (size_t d = 0; d < dims; d++)
			UNROLL for (size_t r = 0; r < TILE_ROWS; r++)
				UNROLL for (size_t k = 0; k < PANEL_PARTS; k++) sums[r][k] +=
				rows[r][d] * panel[d * PANEL_PARTS + k];
		UNROLL for (size_t r = 0; r < TILE_ROWS; r++)
			UNROLL for (size_t k = 0; k < PANEL_PARTS; k++)
		{
			Ints better = p == 0 ? all_lanes : sums[r][k] > best[r][k];

			best[r][k] = (Floats) choose(better, (Ints) sums[r][k], (Ints) best[r][k]);
			best_panel[r][k] = choose(better, (Ints){0} + (int32_t) p, best_panel[r][k]);
		}
	}
	for (size_t r = 0; r < TILE_ROWS; r++)
	{
		float scores[PANEL_WIDTH];
		int32_t numbers[PANEL_WIDTH];
		size_t at = 0;

		memcpy(scores, best[r], sizeof(scores));
		memcpy(numbers, best_panel[r], sizeof(numbers));
		for (size_t k = 1; k < PANEL_WIDTH; k++)
			at = scores[k] > scores[at] ? k : at;
		found[r] = (uint32_t) ((size_t) numbers[at] * PANEL_WIDTH + at);
	}
}

static void
nearest(const float *x, size_t n, size_t dims, const float *panels, size_t npanels, uint32_t *found)
{
	for (size_t i = 0; i < n; i += TILE_ROWS)
	{
		const float *rows[TILE_ROWS];
		uint32_t tile[TILE_ROWS];

		for (size_t r = 0; r < TILE_ROWS; r++)
			rows[r] = x + (i + r < n ? i + r : i) * dims;
		nearest_tile(rows, dims, panels, npanels, tile);
		memcpy(found + i, tile, (n - i < TILE_ROWS ? n - i : TILE_ROWS) * sizeof(uint32_t));
	}
}

/* Returns a register in which each lane has the same four bytes. */
static inline Bytes
repeat_word(const int8_t *bytes)
{
	int32_t word;

	memcpy(&word, bytes, sizeof(word));
	return (Bytes) ((Ints){0} + word);
}

/* Adds the products of TILE_ROWS queries with the bytes `from` to `end` of a panel's codes. */
static inline void
panel_products(const PanelQuery *queries, const uint8_t *panel, size_t nbytes, size_t from,
			   size_t end, Ints totals[TILE_ROWS][PANEL_PARTS])
{
	const BytesAt *levels = (const BytesAt *) (panel + from * PANEL_WIDTH);
	LevelSums sums[TILE_ROWS][PANEL_PARTS];

	UNROLL for (size_t r = 0; r < TILE_ROWS; r++) UNROLL for (size_t k = 0; k < PANEL_PARTS; k++)
		sums[r][k] = (LevelSums){0};
	for (size_t j = from; j < end; j += sizeof(int32_t), levels += PANEL_PARTS)
		UNROLL for (size_t k = 0; k < PANEL_PARTS; k++)
		{
			Bytes low = levels[k] & 15;
			Bytes high = (Bytes) ((Shorts) levels[k] >> 4) & 15;

			UNROLL for (size_t r = 0; r < TILE_ROWS; r++) sums[r][k] =
				add_level_products(sums[r][k], low, repeat_word(queries[r].q + j), high,
								   repeat_word(queries[r].q + nbytes + j));
		}
	UNROLL for (size_t r = 0; r < TILE_ROWS; r++) UNROLL for (size_t k = 0; k < PANEL_PARTS; k++)
		totals[r][k] = add_level_sums(totals[r][k], sums[r][k]);
}

/* Does the work of panel_distances() for TILE_ROWS queries and one panel. */
static inline void
panel_tile(const PanelQuery *queries, const uint8_t *panel, size_t nbytes, float *dist,
		   size_t width)
{
	const FloatsAt *adds = (const FloatsAt *) (panel + nbytes * PANEL_WIDTH);
	const FloatsAt *factors = adds + PANEL_PARTS;
	size_t step = LEVEL_STEPS * sizeof(int32_t);
	Ints sums[TILE_ROWS][PANEL_PARTS];

	UNROLL for (size_t r = 0; r < TILE_ROWS; r++) UNROLL for (size_t k = 0; k < PANEL_PARTS; k++)
		sums[r][k] = (Ints){0};
	for (size_t j = 0; j < nbytes; j += step)
		panel_products(queries, panel, nbytes, j, j + step < nbytes ? j + step : nbytes, sums);
	UNROLL for (size_t r = 0; r < TILE_ROWS; r++) UNROLL for (size_t k = 0; k < PANEL_PARTS; k++)
	{
		Floats products =
			__builtin_convertvector(sums[r][k], Floats) * queries[r].scale + queries[r].offset;

		((FloatsAt *) (dist + r * width))[k] = adds[k] + queries[r].add + products * factors[k];
	}
}

static void
panel_distances(const PanelQuery *queries, const uint8_t *panels, size_t npanels, size_t nbytes,
				float *dist, size_t width)
{
	for (size_t p = 0; p < npanels; p++, panels += (nbytes + 2 * sizeof(float)) * PANEL_WIDTH)
		for (size_t r = 0; r < PANEL_QUERIES; r += TILE_ROWS)
			panel_tile(queries + r, panels, nbytes, dist + r * width + p * PANEL_WIDTH, width);
}

/* The least value that each lane has seen, and the position of its register's first lane. */
typedef struct LaneMinima
{
	Floats values;
	Ints starts;
} LaneMinima;

static inline LaneMinima
minima_start(void)
{
	return (LaneMinima){(Floats){0} + INFINITY, (Ints){0}};
}

/* Adds the register that begins at position `start`. NaN is ignored. */
static inline void
minima_add(LaneMinima *minima, Floats x, size_t start)
{
	Ints zeros = {0};

	minima->starts = choose(x < minima->values, zeros + (int32_t) start, minima->starts);
	minima->values = lesser(x, minima->values);
}

/* Returns the position of the least value; 0 if none was finite. */
static inline uint32_t
minima_position(LaneMinima minima)
{
	static const int32_t numbers[] = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15};
	Floats all = minima.values;
	int lane;

	UNROLL for (int32_t step = 1; step < (int32_t) LANES; step *= 2) all =
		lesser(SHUFFLE(all, *(const IntsAt *) numbers ^ step), all);
	lane = __builtin_ctz(lane_bits(minima.values == all));
	return (uint32_t) (minima.starts[lane] + lane);
}

static void
least(float *values, size_t n, size_t k, uint32_t *found)
{
	float taken[TREE_MAX_POINTS];

	for (size_t j = 0; j < k; j++)
	{
		LaneMinima minima = minima_start();

		for (size_t i = 0; i < n; i += LANES)
			minima_add(&minima, *(const FloatsAt *) (values + i), i);
		found[j] = minima_position(minima);
		taken[j] = values[found[j]];
		values[found[j]] = INFINITY;
	}
	for (size_t j = 1; j <= k; j++)
		values[found[k - j]] = taken[k - j];
}

static void
spanning_tree(const float *dist, size_t n, size_t width, uint32_t *parents)
{
	/* of each point from the tree; NaN, with which comparisons fail, if it is part of the tree */
	float gaps[TREE_MAX_POINTS];
	uint32_t nearest_in_tree[TREE_MAX_POINTS] = {0};
	uint32_t added = 0;
	Ints zeros = {0};

	for (size_t i = 0; i < width; i++)
		gaps[i] = i < n ? FLT_MAX : NAN;
	for (size_t size = 1; size < n; size++)
	{
		LaneMinima minima = minima_start();

		gaps[added] = NAN;
		for (size_t i = 0; i < width; i += LANES)
		{
			FloatsAt *gap = (FloatsAt *) (gaps + i);
			IntsAt *from = (IntsAt *) (nearest_in_tree + i);
			Floats row = *(const FloatsAt *) (dist + added * width + i);
			Ints nearer = row < *gap;

			*gap = (Floats) choose(nearer, (Ints) row, (Ints) *gap);
			*from = choose(nearer, zeros + (int32_t) added, *from);
			minima_add(&minima, *gap, i);
		}
		added = minima_position(minima);
	}
	memcpy(parents, nearest_in_tree, n * sizeof(uint32_t));
}

static ALWAYS_INLINE float
group_products_of(const float *x, size_t n, size_t group_dims, const float *codebooks,
				  size_t stride, float *products)
{
	Ints greatest = {0};
	int32_t bits = 0;
	float result;

	for (size_t i = 0; i < n; i += group_dims, codebooks += stride)
		UNROLL for (size_t k = 0; k < PANEL_PARTS; k++, products += LANES)
		{
			Floats sum = {0};
			Ints magnitude;

			UNROLL for (size_t d = 0; d < group_dims; d++) sum +=
				x[i + d] * ((const FloatsAt *) codebooks)[d * PANEL_PARTS + k];
			*(FloatsAt *) products = sum;
			/* the bits of floats that are not negative sort as integers */
			magnitude = (Ints) sum & INT32_MAX;
			greatest = choose(magnitude > greatest, magnitude, greatest);
		}
	for (size_t i = 0; i < LANES; i++)
		bits = greatest[i] > bits ? greatest[i] : bits;
	memcpy(&result, &bits, sizeof(result));
	return result;
}

static float
group_products(const float *x, size_t n, size_t group_dims, const float *codebooks, size_t stride,
			   float *products)
{
	if (group_dims == 4)
		return group_products_of(x, n, 4, codebooks, stride, products);
	if (group_dims == 8)
		return group_products_of(x, n, 8, codebooks, stride, products);
	return group_products_of(x, n, 16, codebooks, stride, products);
}

/* Bytes of a code whose entries can be added in 16 bits: each byte adds up to 2 * 127. */
#define COUNTED_BYTES 256

/* Adds up the parts of a register that have eight counts each, and adds the result to `totals`. */
static ALWAYS_INLINE void
add_counts(int32_t *totals, Counts counts)
{
	EightCounts parts[VECTOR_SIZE / 16];

	memcpy(parts, &counts, sizeof(counts));
	UNROLL for (size_t i = 1; i < VECTOR_SIZE / 16; i++) parts[0] += parts[i];
	for (size_t i = 0; i < 8; i++)
		totals[i] += parts[0][i];
}

/* Adds the entries that the bytes [from, end) of each row's code select to the row's total. */
static ALWAYS_INLINE void
add_entries(const uint8_t *block, const uint8_t *tables, size_t from, size_t end, int32_t *totals)
{
	Counts pairs[2] = {{0}, {0}}; /* sums of pairs of bytes, modulo 2^16 */
	Counts upper[2] = {{0}, {0}}; /* sums of their upper bytes */

	for (size_t at = from * BLOCK_ROWS; at < end * BLOCK_ROWS; at += 128)
		UNROLL for (size_t part = at; part < at + 64; part += VECTOR_SIZE)
		{
			Bytes low = *(const BytesAt *) (tables + part);
			Bytes high = *(const BytesAt *) (tables + part + 64);

			UNROLL for (size_t half = 0; half < 2; half++)
			{
				Bytes codes = *(const BytesAt *) (block + part + 64 * half);
				Counts entries = (Counts) (look_up(low, codes & 15) +
										   look_up(high, (Bytes) ((Counts) codes >> 4) & 15));

				pairs[half] += entries;
				upper[half] += entries >> 8;
			}
		}
	UNROLL for (size_t half = 0; half < 2; half++)
	{
		add_counts(totals + 16 * half, pairs[half] - (upper[half] << 8));
		add_counts(totals + 16 * half + 8, upper[half]);
	}
}

static uint32_t
scan_block(const uint8_t *block, size_t nbytes, const BlockQuery *query, BlockEstimates *estimates)
{
	const FloatsAt *add = (const FloatsAt *) (block + BLOCK_ROWS * nbytes);
	const IntsAt *factors = (const IntsAt *) (add + BLOCK_ROWS / LANES);
	int32_t totals[BLOCK_ROWS] = {0};
	uint32_t beyond = 0;

	for (size_t j = 0; j < nbytes; j += COUNTED_BYTES)
		add_entries(block, query->tables, j,
					nbytes - j < COUNTED_BYTES ? nbytes : j + COUNTED_BYTES, totals);
	for (size_t k = 0; k < BLOCK_ROWS / LANES; k++)
	{
		Ints total = ((const IntsAt *) totals)[k] - (int32_t) nbytes * 2 * TABLE_ZERO;
		Floats product = __builtin_convertvector(total, Floats) * query->step;
		Floats known = query->base + query->add_weight * add[k];
		Floats estimate = known - product * (Floats) (factors[k] & ~0xFFFF);
		Floats error = (Floats) (factors[k] << 16);

		((FloatsAt *) estimates->known)[k] = known;
		((FloatsAt *) estimates->product)[k] = product;
		((FloatsAt *) estimates->estimate)[k] = estimate;
		((FloatsAt *) estimates->error)[k] = error;
		beyond |= lane_bits((estimate - query->bound_weight * error > query->threshold) &
							(estimate - query->square_weight * error * error > query->threshold))
				  << (k * LANES);
	}
	return ~beyond;
}

/* Returns the number of bits that are set in a AND b, or in a XOR b. */
static ALWAYS_INLINE int64_t
count_bits(bool common, const uint8_t *a, const uint8_t *b, size_t nbytes)
{
	int64_t sum = 0;
	size_t i = 0;

#if defined(KERNELS_AVX512)
	Ints counts = {0};

	for (; i < nbytes; i += VECTOR_SIZE)
	{
		Bytes x = load_bytes(a + i, nbytes - i);
		Bytes y = load_bytes(b + i, nbytes - i);

		counts += (Ints) _mm512_popcnt_epi32((__m512i) (common ? x & y : x ^ y));
	}
	sum = sum_ints(counts);
#endif
	for (; i + sizeof(uint64_t) <= nbytes; i += sizeof(uint64_t))
	{
		uint64_t x;
		uint64_t y;

		memcpy(&x, a + i, sizeof(x));
		memcpy(&y, b + i, sizeof(y));
		sum += __builtin_popcountll(common ? x & y : x ^ y);
	}
	for (; i < nbytes; i++)
		sum += __builtin_popcount(common ? a[i] & b[i] : a[i] ^ b[i]);
	return sum;
}

static int64_t
hamming(const uint8_t *a, const uint8_t *b, size_t nbytes)
{
	return count_bits(false, a, b, nbytes);
}

static int64_t
and_count(const uint8_t *a, const uint8_t *b, size_t nbytes)
{
	return count_bits(true, a, b, nbytes);
}

/*
 * The compiler vectorizes the loops from here on by itself. They have no calls and no branches. It
 * may reorder their sums, which it could not vectorize otherwise. That is safe: all values are
 * finite, and on one instruction set the same input always gives the same output.
 */
#if defined(__clang__)
#pragma clang fp reassociate(on)
#else
#pragma GCC optimize("O3", "associative-math", "no-signed-zeros", "no-trapping-math", \
					 "no-math-errno")
#endif

static void
range(const float *x, size_t n, float *min, float *max)
{
	int32_t least = INT32_MAX;
	int32_t greatest = INT32_MIN;

	/*
	 * Floats become integers that sort in the same order: compilers vectorize the minimum and
	 * maximum of integers, but not of floats. The conversion is its own inverse.
	 */
#define ORDER(bits) ((bits) ^ (int32_t) ((uint32_t) ((bits) >> 31) >> 1))
	for (size_t i = 0; i < n; i++)
	{
		int32_t bits;

		memcpy(&bits, &x[i], sizeof(bits));
		bits = ORDER(bits);
		least = bits < least ? bits : least;
		greatest = bits > greatest ? bits : greatest;
	}
	least = ORDER(least);
	greatest = ORDER(greatest);
#undef ORDER
	memcpy(min, &least, sizeof(least));
	memcpy(max, &greatest, sizeof(greatest));
}

static void
residual(float *x, const float *v, double times, const float *c, double scale, size_t n,
		 double sums[2])
{
	double square = 0;
	double dot = 0;

	for (size_t i = 0; i < n; i++)
	{
		double d = v[i] * times - c[i];

		square += d * d;
		dot += d * c[i];
		x[i] = (float) (d * scale);
	}
	sums[0] = square;
	sums[1] = dot;
}

static float
subtract(float *restrict x, const float *v, float times, const float *c, size_t n)
{
	float square = 0;

	for (size_t i = 0; i < n; i++)
	{
		x[i] = v[i] - times * c[i];
		square += x[i] * x[i];
	}
	return square;
}

static void
accumulate(double *restrict sums, const float *restrict x, size_t n)
{
	for (size_t i = 0; i < n; i++)
		sums[i] += x[i];
}

static void
round_bytes(const float *restrict x, float scale, int zero, size_t n, uint8_t *restrict bytes)
{
	/* 256 makes the numbers positive, so that the conversion rounds down */
	float add = (float) zero + 256.5f;

	for (size_t i = 0; i < n; i++)
		bytes[i] = (uint8_t) (int32_t) (x[i] * scale + add);
}

static void
flip(float *restrict x, const uint32_t *restrict signs, int round, size_t n)
{
	for (size_t i = 0; i < n; i++)
	{
		uint32_t bits;

		memcpy(&bits, &x[i], sizeof(bits));
		bits ^= (signs[i] << round) & UINT32_C(0x80000000);
		memcpy(&x[i], &bits, sizeof(bits));
	}
}

static inline void
butterfly(float *restrict a, float *restrict b, size_t n)
{
	for (size_t i = 0; i < n; i++)
	{
		float x = a[i];
		float y = b[i];

		a[i] = (x + y) * (float) M_SQRT1_2;
		b[i] = (x - y) * (float) M_SQRT1_2;
	}
}

/* One level of the transform within a register: a butterfly of lanes that are h apart. */
static ALWAYS_INLINE Floats
butterfly_lanes(Floats x, size_t h)
{
	Ints other = {0};
	Floats sign = {0};

	for (size_t i = 0; i < LANES; i++)
	{
		other[i] = (int32_t) (i ^ h);
		sign[i] = i & h ? -1 : 1;
	}
	return SHUFFLE(x, other) + x * sign;
}

/*
 * The levels only add and subtract, so that the result is the same with every instruction set. A
 * multiplication within a level would be rounded or not, depending on whether it is fused with an
 * addition.
 */
static void
hadamard(float *x, size_t n)
{
	const float scale = 1 / sqrtf((float) n);

	for (size_t i = 0; i < n; i += LANES)
	{
		Floats lanes = *(const FloatsAt *) (x + i) * scale;

		lanes = butterfly_lanes(butterfly_lanes(lanes, 1), 2);
		if (LANES > 4)
			lanes = butterfly_lanes(lanes, 4);
		if (LANES > 8)
			lanes = butterfly_lanes(lanes, 8);
		*(FloatsAt *) (x + i) = lanes;
	}
	for (size_t h = LANES; h < n; h *= 2)
		for (size_t i = 0; i < n; i += 2 * h)
			for (size_t j = i; j < i + h; j += LANES)
			{
				Floats a = *(const FloatsAt *) (x + j);
				Floats b = *(const FloatsAt *) (x + j + h);

				*(FloatsAt *) (x + j) = a + b;
				*(FloatsAt *) (x + j + h) = a - b;
			}
}

static void
grid_levels(const float *restrict x, const Grid *grid, size_t n, uint8_t *restrict u, float sums[2])
{
	const Grid g = *grid;
	float square = 0;
	float dot = 0;

	for (size_t i = 0; i < n; i++)
	{
		float y = x[i] * g.scale + g.center + 0.5f;

		y = y < g.low ? g.low : y;
		y = y > g.high ? g.high : y;
		u[i] = (uint8_t) (int32_t) y;
		y = (float) (int32_t) y - g.center;
		square += y * y;
		dot += y * x[i];
	}
	sums[0] = square;
	sums[1] = dot;
}

static void
pack(const uint8_t *restrict u, uint8_t *restrict packed, int bits, size_t n)
{
	size_t width = n * (size_t) bits / 8;

	memcpy(packed, u, width);
	for (int k = 1; k < 8 / bits; k++)
		for (size_t j = 0; j < width; j++)
			packed[j] |= (uint8_t) (u[(size_t) k * width + j] << k * bits);
}

static void
unpack(const uint8_t *restrict packed, uint8_t *restrict u, int bits, size_t n)
{
	size_t width = n * (size_t) bits / 8;

	for (int k = 0; k < 8 / bits; k++)
		for (size_t j = 0; j < width; j++)
			u[(size_t) k * width + j] = packed[j] >> k * bits & ((1 << bits) - 1);
}

static void
line_levels(const float *v, float lo, float step, float top, size_t n, uint8_t *restrict u,
			double sums[6])
{
	float inverse = step > 0 ? 1.0f / step : 0.0f;
	float s[6] = {0};

	for (size_t i = 0; i < n; i++)
	{
		float x = v[i] - lo;
		float y = x * inverse + 0.5f;
		float rest;

		y = y < 0 ? 0 : y;
		y = y > top ? top : y;
		u[i] = (uint8_t) (int32_t) y;
		y = (float) (int32_t) y;
		rest = y * step - x;
		s[0] += y;
		s[1] += y * y;
		s[2] += x;
		s[3] += x * y;
		s[4] += fabsf(rest);
		s[5] += rest * rest;
	}
	for (int i = 0; i < 6; i++)
		sums[i] = s[i];
}

static void
line_values(const uint8_t *restrict u, float lo, float step, size_t n, float *restrict v)
{
	for (size_t i = 0; i < n; i++)
	{
		float x = lo + step * (float) u[i];

		x = x > FLT_MAX ? FLT_MAX : x;
		v[i] = x < -FLT_MAX ? -FLT_MAX : x;
	}
}

static float
line_l1(const uint8_t *u, float lo, float step, const float *q, size_t n)
{
	float sum = 0;

	for (size_t i = 0; i < n; i++)
		sum += fabsf(lo + step * (float) u[i] - q[i]);
	return sum;
}

#if defined(TARGET) && defined(__clang__)
#pragma clang attribute pop
#endif

const DistanceKernels KERNELS = {
	.name = NAME,
	.level = LEVEL,
	.sum = sum,
	.cosine = cosine,
	.half_from_f32 = half_from_f32,
	.f32_from_half = f32_from_half,
	.dot = dot,
	.center = center,
	.sign_distances = sign_distances,
	.nearest = nearest,
	.panel_distances = panel_distances,
	.least = least,
	.spanning_tree = spanning_tree,
	.group_products = group_products,
	.scan_block = scan_block,
	.hamming = hamming,
	.and_count = and_count,
	.range = range,
	.residual = residual,
	.subtract = subtract,
	.accumulate = accumulate,
	.round_bytes = round_bytes,
	.flip = flip,
	.butterfly = butterfly,
	.hadamard = hadamard,
	.grid_levels = grid_levels,
	.pack = pack,
	.unpack = unpack,
	.line_levels = line_levels,
	.line_values = line_values,
	.line_l1 = line_l1,
};
