/*
 * kernels_test.c: compares all kernels with sums in double or 64-bit integers, for each instruction
 * set of this CPU.
 *
 * It tests all lengths from 0 to 300 and some large ones, at all alignments. The buffers end before
 * a protected page, so that reads beyond their end fail. With any argument ("quick") it tests fewer
 * lengths, for runs under an emulator or valgrind.
 */
#include <math.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "check.h"
#include "distance/distance.h"

#define MOST 16384

static const size_t large[] = {384, 768, 784, 1000, 1024, 1536, 2048, 3072, 4096, 16000};
static int quick = 0;

/* ---- memory ---- */

/* Returns a buffer of `bytes` that ends before a protected page. */
typedef struct Fenced
{
	char *map;
	size_t mapped;
	char *end;
} Fenced;

static Fenced
fenced_open(size_t bytes)
{
	size_t page = (size_t) sysconf(_SC_PAGESIZE);
	size_t body = (bytes + page - 1) / page * page;
	Fenced f;

	f.mapped = body + 2 * page;
	f.map = mmap(NULL, f.mapped, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (f.map == MAP_FAILED || mprotect(f.map, page, PROT_NONE) ||
		mprotect(f.map + page + body, page, PROT_NONE))
	{
		perror("mmap");
		exit(2);
	}
	f.end = f.map + page + body;
	return f;
}

static Fenced fence[2];

/* Returns the last `bytes` of such a buffer, or those that end `off` bytes before its end. */
static void *
place(int which, size_t bytes, size_t off)
{
	return fence[which].end - bytes - off;
}

/* ---- random data ---- */

static float
draw_float(void)
{
	return (float) ((double) (draw() >> 11) / 4503599627370496.0 - 1.0);
}

static void
fill_floats(float *x, size_t n)
{
	for (size_t i = 0; i < n; i++)
		x[i] = draw_float();
}

static void
fill_bytes(void *x, size_t n)
{
	for (size_t i = 0; i < n; i++)
		((uint8_t *) x)[i] = (uint8_t) draw();
}

/* ---- half precision, by definition ---- */

static double
half_exact(half h)
{
	int exponent = h >> 10 & 0x1F;
	double mantissa = h & 0x3FF;
	double value;

	if (exponent == 0x1F)
		value = mantissa > 0 ? NAN : INFINITY;
	else if (exponent == 0)
		value = ldexp(mantissa, -24);
	else
		value = ldexp(1024 + mantissa, exponent - 25);
	return h & 0x8000 ? -value : value;
}

/* Returns the nearest half-precision number, ties to even. It compares both neighbors. */
static half
half_nearest(double x)
{
	half sign = signbit(x) ? 0x8000 : 0;
	half low = 0;
	half high = 0x7C00;
	double below;
	double above;

	x = fabs(x);
	if (isnan(x))
		return 0x7E00;
	while (high - low > 1)
	{
		half middle = (half) ((low + high) / 2);

		if (half_exact(middle) <= x)
			low = middle;
		else
			high = middle;
	}
	/* from 65520 on, numbers are rounded to infinity */
	below = x - half_exact(low);
	above = (high == 0x7C00 ? 65536.0 : half_exact(high)) - x;
	if (x >= 65536.0)
		return (half) (sign | 0x7C00);
	if (above < below || (above == below && (low & 1)))
		low = high;
	return (half) (sign | low);
}

static void
test_halves(const DistanceKernels *k)
{
	float src[40];
	half dst[40];
	float back[40];

	/* all half-precision numbers, to float and back */
	for (uint32_t bits = 0; bits < 65536; bits += 32)
	{
		half in[32];

		for (uint32_t i = 0; i < 32; i++)
			in[i] = (half) (bits + i);
		k->f32_from_half(back, in, 1.0f, 32);
		k->half_from_f32(dst, back, 1.0f, 32);
		for (uint32_t i = 0; i < 32; i++)
		{
			double exact = half_exact(in[i]);

			if (isnan(exact))
			{
				CHECK(isnan(back[i]), "%s: half %04x is not a number", k->name, in[i]);
				CHECK((dst[i] & 0x7C00) == 0x7C00 && (dst[i] & 0x3FF) != 0,
					  "%s: half %04x and back", k->name, in[i]);
				continue;
			}
			CHECK(back[i] == exact && signbit(back[i]) == signbit((float) exact),
				  "%s: half %04x is %g", k->name, in[i], back[i]);
			CHECK(dst[i] == in[i], "%s: half %04x and back is %04x", k->name, in[i], dst[i]);
		}
	}
	/* floats at, just below and just above all limits of rounding, and out of range */
	for (int round = 0; round < (quick ? 500 : 20000); round++)
	{
		for (int i = 0; i < 40; i++)
		{
			half low = (half) (draw() % 0x7C00);
			double next = low + 1 == 0x7C00 ? 65536.0 : half_exact((half) (low + 1));
			float tie = (float) ((half_exact(low) + next) / 2);
			uint32_t bits = (uint32_t) draw();

			switch (draw() % 4)
			{
				case 0:
					src[i] = tie;
					break;
				case 1:
					src[i] = nextafterf(tie, INFINITY);
					break;
				case 2:
					src[i] = nextafterf(tie, 0);
					break;
				default:
					memcpy(&src[i], &bits, sizeof(bits));
			}
			if (draw() % 2)
				src[i] = -src[i];
		}
		k->half_from_f32(dst, src, 1.0f, 40);
		for (int i = 0; i < 40; i++)
			CHECK(isnan(src[i]) ? (dst[i] & 0x7FFF) > 0x7C00 : dst[i] == half_nearest(src[i]),
				  "%s: half of %.9g is %04x, not %04x", k->name, src[i], dst[i],
				  half_nearest(src[i]));
	}
}

/* ---- sums of floats ---- */

/* Returns the maximum error of a float32 sum of n terms, in any order. */
static bool
is_close(double got, double exact, double magnitude, size_t n)
{
	return fabs(got - exact) <= 1e-6 * magnitude * (1 + (double) n / 64) + 1e-30;
}

/* The input of the kernels. It is copied to unaligned memory for each call. */
static float x_of[MOST];
static float y_of[MOST];
static half half_x_of[MOST];
static half half_y_of[MOST];

/* The expected results of the kernels for pairs of vectors. */
typedef struct Sums
{
	double l2;
	double ip;
	double l1;
	double aa;
	double bb;
} Sums;

static void
add_terms(Sums *sums, double x, double y)
{
	sums->l2 += (x - y) * (x - y);
	sums->ip += x * y;
	sums->l1 += fabs(x - y);
	sums->aa += x * x;
	sums->bb += y * y;
}

/* Checks the sums of two vectors whose exact sums are known. */
static void
check_sums(const DistanceKernels *k, Elements a, Elements b, size_t n, size_t off, const Sums *sums)
{
	double lengths = sqrt(sums->aa * sums->bb);
	float parts[3];

	k->cosine(a, b, n, parts);
	CHECK(is_close(k->sum(METRIC_L2, a, b, n), sums->l2, sums->l2, n), "%s n %zu off %zu", k->name,
		  n, off);
	CHECK(is_close(k->sum(METRIC_IP, a, b, n), sums->ip, lengths, n), "%s n %zu off %zu", k->name,
		  n, off);
	CHECK(is_close(k->sum(METRIC_L1, a, b, n), sums->l1, sums->l1, n), "%s n %zu off %zu", k->name,
		  n, off);
	CHECK(is_close(parts[0], sums->ip, lengths, n) && is_close(parts[1], sums->aa, sums->aa, n) &&
			  is_close(parts[2], sums->bb, sums->bb, n),
		  "%s n %zu off %zu", k->name, n, off);
}

/* Floats with floats, floats with scaled halves, and halves with halves. */
static void
test_sums(const DistanceKernels *k, size_t n, size_t off)
{
	const float scale = 0.25f;
	float *a = place(0, n * sizeof(float), off);
	float *b = place(1, n * sizeof(float), off / 2);
	half *h = place(1, n * sizeof(half), off / 2);
	Sums floats = {0};
	Sums mixed = {0};
	Sums halves = {0};

	fill_floats(x_of, n);
	fill_floats(y_of, n);
	for (size_t i = 0; i < n; i++)
	{
		half_x_of[i] = half_nearest(x_of[i]);
		half_y_of[i] = half_nearest(y_of[i]);
		add_terms(&floats, x_of[i], y_of[i]);
		add_terms(&mixed, x_of[i], scale * half_exact(half_y_of[i]));
		add_terms(&halves, half_exact(half_x_of[i]), half_exact(half_y_of[i]));
	}
	memcpy((void *) a, x_of, n * sizeof(float));
	memcpy((void *) b, y_of, n * sizeof(float));
	check_sums(k, elements_floats(a), elements_floats(b), n, off, &floats);
	memcpy((void *) h, half_y_of, n * sizeof(half));
	check_sums(k, elements_floats(a), elements_halves(h, scale), n, off, &mixed);
	a = place(0, n * sizeof(half), off);
	memcpy((void *) a, half_x_of, n * sizeof(half));
	check_sums(k, elements_halves((half *) a, 1), elements_halves(h, 1), n, off, &halves);
}

/* Conversions write the right values, and nothing after the end of the output. */
static void
test_conversions(const DistanceKernels *k, size_t n, size_t off)
{
	float *x = place(0, n * sizeof(float), off);
	half *h = place(1, n * sizeof(half), off / 2);
	float *back = malloc((n + 1) * sizeof(float));

	fill_floats(x, n);
	k->half_from_f32(h, x, 4.0f, n);
	for (size_t i = 0; i < n; i++)
		CHECK(h[i] == half_nearest(4.0 * x[i]), "%s n %zu i %zu", k->name, n, i);
	back[n] = 12345;
	k->f32_from_half(back, h, 0.25f, n);
	for (size_t i = 0; i < n; i++)
		CHECK(back[i] == 0.25 * half_exact(h[i]), "%s n %zu i %zu", k->name, n, i);
	CHECK(back[n] == 12345, "%s n %zu: written beyond the end", k->name, n);
	k->f32_from_half(x, h, 0.25f, n);
	free(back);
}

static void
test_l1_bytes(const DistanceKernels *k, size_t n, size_t off)
{
	uint8_t *code = place(0, n, off);
	float *q = place(1, n * sizeof(float), off * 4 % 64);
	float lo = -0.75f;
	float step = 1.5f / 255;
	double l1 = 0;

	fill_bytes(code, n);
	fill_floats(q, n);
	for (size_t i = 0; i < n; i++)
		l1 += fabs((double) lo + (double) step * code[i] - q[i]);
	CHECK(is_close(k->line_l1(code, lo, step, q, n), l1, 2.0 * (double) n, n), "%s n %zu off %zu",
		  k->name, n, off);
}

/* ---- integers: exact ---- */

static int32_t
reference_dot(const uint8_t *code, const int8_t *q, size_t n, int bits)
{
	size_t width = n * (size_t) bits / 8;
	int64_t sum = 0;

	for (size_t i = 0; i < n; i++)
		sum +=
			(int64_t) (code[i % width] >> (i / width * (size_t) bits) & ((1 << bits) - 1)) * q[i];
	return (int32_t) sum;
}

/* The bytes after q do not matter. */
static void
test_dots(const DistanceKernels *k, size_t n, size_t off)
{
	for (int bits = 1; bits <= 8; bits *= 2)
	{
		size_t bytes = n * (size_t) bits / 8;
		uint8_t *code = place(0, bytes, off);
		int8_t *q = place(1, n + DISTANCE_PADDING, off);
		int32_t top = (1 << bits) - 1;

		fill_bytes(code, bytes);
		fill_bytes(q, n + DISTANCE_PADDING);
		CHECK(k->dot(code, q, bits, n) == reference_dot(code, q, n, bits),
			  "%s bits %d n %zu off %zu", k->name, bits, n, off);
		/* the largest numbers: no sum may saturate */
		memset(code, 255, bytes);
		memset(q, 127, n);
		CHECK(k->dot(code, q, bits, n) == (int32_t) n * top * 127, "%s n %zu", k->name, n);
		memset(q, -128, n);
		CHECK(k->dot(code, q, bits, n) == -(int32_t) n * top * 128, "%s n %zu", k->name, n);
	}
}

/* Codes with 1/2 and 1/4 bit per dimension: each group of 8 or 16 dimensions has 4 bits. */
static void
test_groups(const DistanceKernels *k, size_t n, size_t off)
{
	for (size_t dims = 8; dims <= 16; dims *= 2)
	{
		size_t ngroups = n / dims;
		size_t width = (ngroups + 1) / 2;
		uint8_t *code = place(0, width, off);
		int8_t *q = place(1, n + DISTANCE_PADDING, off);
		int32_t sum = 0;

		fill_bytes(code, width);
		fill_bytes(q, n + DISTANCE_PADDING);
		for (size_t i = 0; i < n; i++)
			if (q[i] == -128)
				q[i] = -127;
		for (size_t g = 0; g < ngroups; g++)
		{
			size_t kept = code[g % width] >> (g < width ? 0 : 4) & 15;
			int value = q[kept % dims * ngroups + g];

			sum += kept >= dims ? -value : value;
		}
		CHECK(k->dot(code, q, -(int) dims / 4, n) == sum, "%s dims %zu n %zu off %zu", k->name,
			  dims, n, off);
	}
}

static void
test_bits(const DistanceKernels *k, size_t nbytes, size_t off)
{
	uint8_t *a = place(0, nbytes, off);
	uint8_t *b = place(1, nbytes, off);
	int64_t hamming = 0;
	int64_t both = 0;

	fill_bytes(a, nbytes);
	fill_bytes(b, nbytes);
	for (size_t i = 0; i < 8 * nbytes; i++)
	{
		int x = a[i / 8] >> i % 8 & 1;
		int y = b[i / 8] >> i % 8 & 1;

		hamming += x != y;
		both += x && y;
	}
	CHECK(k->hamming(a, b, nbytes) == hamming, "%s bytes %zu off %zu", k->name, nbytes, off);
	CHECK(k->and_count(a, b, nbytes) == both, "%s bytes %zu off %zu", k->name, nbytes, off);
}

static void
test_hadamard(const DistanceKernels *k, size_t n)
{
	float *x = place(0, n * sizeof(float), 0);
	double *y = malloc(n * sizeof(double));

	fill_floats(x, n);
	for (size_t i = 0; i < n; i++)
		y[i] = x[i];
	for (size_t h = 1; h < n; h *= 2)
		for (size_t i = 0; i < n; i++)
			if ((i & h) == 0)
			{
				double sum = y[i] + y[i + h];

				y[i + h] = y[i] - y[i + h];
				y[i] = sum;
			}
	k->hadamard(x, n);
	for (size_t i = 0; i < n; i++)
		CHECK(fabs(x[i] - y[i] / sqrt((double) n)) <= 1e-5, "%s n %zu i %zu: %g %g", k->name, n, i,
			  x[i], y[i]);
	free(y);
}

/* Sums of signed bytes are exact, also for -128 and 127. */
static void
test_byte_sums(const DistanceKernels *k, size_t n, size_t off)
{
	int8_t *a = place(0, n, off);
	int8_t *b = place(1, n, off / 2);
	int32_t sums[METRICS] = {0};

	fill_bytes(a, n);
	fill_bytes(b, n);
	for (size_t i = 0; i < n; i++)
	{
		if (i % 3 == 0)
		{
			a[i] = INT8_MIN;
			b[i] = i % 2 ? INT8_MIN : INT8_MAX;
		}
		sums[METRIC_L2] += (a[i] - b[i]) * (a[i] - b[i]);
		sums[METRIC_IP] += a[i] * b[i];
		sums[METRIC_L1] += abs(a[i] - b[i]);
	}
	for (Metric metric = METRIC_L2; metric <= METRIC_L1; metric++)
		if (metric != METRIC_COSINE)
			CHECK(k->sum(metric, elements_bytes(a), elements_bytes(b), n) == sums[metric],
				  "%s metric %d n %zu off %zu", k->name, (int) metric, n, off);
}

/* ---- all tests ---- */

static void
test_length(const DistanceKernels *k, size_t n, size_t off)
{
	test_sums(k, n, off);
	test_byte_sums(k, n, off);
	test_l1_bytes(k, n, off);
	test_bits(k, n / 8 + off % 8, off);
	if (n % 16 == 0 && n > 0)
		test_dots(k, n, off);
	test_groups(k, n, off);
}

static void
test_level(DistanceLevel level)
{
	const DistanceKernels *k = distance_kernels(level);

	if (k == NULL)
		return;
	printf("# level %s\n", k->name);
	CHECK(k->level == level, "%s", k->name);
	for (size_t n = 0; n <= 300; n++)
		for (size_t off = 0; off < 64; off += quick ? 61 : n < 100 ? 1 : 13)
			test_length(k, n, off);
	for (size_t n = 0; n <= 300; n += quick ? 7 : 1)
		test_conversions(k, n, n % 16 * 4);
	for (size_t i = 0; i < sizeof(large) / sizeof(large[0]); i++)
		for (size_t off = 0; off < 64; off += quick ? 61 : 7)
			test_length(k, large[i], off);
	for (size_t n = 16; n <= MOST; n *= 2)
		test_hadamard(k, n);
	test_halves(k);
}

/* distance_init() chooses the highest supported level up to the requested one. */
static void
test_choice(void)
{
	DistanceLevel best = DISTANCE_PORTABLE;

	CHECK(distance->level == DISTANCE_PORTABLE, "before distance_init()");
	for (int level = DISTANCE_PORTABLE; level <= DISTANCE_AVX512; level++)
	{
		if (distance_kernels((DistanceLevel) level) != NULL)
			best = (DistanceLevel) level;
		CHECK(distance_init((DistanceLevel) level) == best && distance->level == best, "level %d",
			  level);
	}
	CHECK(distance_init(DISTANCE_AUTO) == best, "auto");
	CHECK(distance_kernels(DISTANCE_AUTO) == NULL, "auto is no level");
}

int
main(int argc, char **argv)
{
	(void) argv;
	quick = argc > 1;
	fence[0] = fenced_open(MOST * sizeof(float) + 64);
	fence[1] = fenced_open(9 * MOST * sizeof(float));
	test_choice();
	for (int level = DISTANCE_PORTABLE; level <= DISTANCE_AVX512; level++)
		test_level((DistanceLevel) level);
	return check_result("kernels");
}
