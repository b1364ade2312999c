/*
 * avx512_emulation.h: lets the AVX-512 kernels run on a CPU that has only AVX2.
 *
 * `make check-avx512` includes this file before kernels_avx512.c. SIMDe replaces the intrinsics,
 * and the compiler divides other operations on 64 bytes into smaller ones. So this tests the source
 * of the kernels, but not the instructions that a compiler chooses for AVX-512.
 */
#ifndef AVX512_EMULATION_H
#define AVX512_EMULATION_H

#define KERNELS_EMULATED
#define SIMDE_ENABLE_NATIVE_ALIASES

#include <immintrin.h>
#include <simde/x86/avx512.h>

/* SIMDe 0.7 lacks the following three intrinsics. */
#undef _mm512_maskz_loadu_epi8
#undef _mm512_cvtph_ps
#undef _mm512_cvtps_ph

#define _mm512_maskz_loadu_epi8 emulated_maskz_loadu_epi8
#define _mm512_cvtph_ps emulated_cvtph_ps
#define _mm512_cvtps_ph(x, rounding)                                      \
	_mm256_set_m128i(_mm256_cvtps_ph((FloatParts){x}.parts[1], rounding), \
					 _mm256_cvtps_ph((FloatParts){x}.parts[0], rounding))

typedef union FloatParts
{
	__m512 whole;
	__m256 parts[2];
} FloatParts;

/* Like the instruction, this reads only the bytes that the mask selects. */
static inline __m512i
emulated_maskz_loadu_epi8(uint64_t mask, const uint8_t *bytes)
{
	uint8_t copy[64];

	for (int i = 0; i < 64; i++)
		copy[i] = (mask >> i & 1) ? bytes[i] : 0;
	return simde_mm512_loadu_si512(copy);
}

static inline __m512
emulated_cvtph_ps(__m256i halves)
{
	FloatParts x;

	x.parts[0] = _mm256_cvtph_ps(_mm256_extracti128_si256(halves, 0));
	x.parts[1] = _mm256_cvtph_ps(_mm256_extracti128_si256(halves, 1));
	return x.whole;
}

#endif /* AVX512_EMULATION_H */
