/*
 * kernels_test.c: compares all kernels with sums in double or 64-bit integers, or with the portable
 * kernels, for each instruction set of this CPU.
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

/* Estimates for random 1-bit codes, in more than one batch. The last code is out of range. */
static void
test_sign_distances(const DistanceKernels *k, size_t n, size_t off)
{
	enum
	{
		NCODES = 67
	};
	size_t size = sizeof(OneBitCode) + n / 8;
	int8_t *q = place(1, n + DISTANCE_PADDING, off);
	SignQuery query = {q,
					   n,
					   .scale = 0.25f,
					   .offset = 3,
					   .unit = 2,
					   .add = 5,
					   .weight = 2,
					   .error = 0.5f,
					   .square = 1e6f,
					   .kept = 0.75f,
					   .along = 4,
					   .rounding = 0.125f,
					   .greatest = 1e20f};
	const void *codes[NCODES];
	float dist[NCODES];
	float deviation[NCODES];

	fill_bytes(q, n + DISTANCE_PADDING);
	for (size_t c = 0; c < NCODES; c++)
	{
		OneBitCode *code = malloc(size);

		code->add = c + 1 < NCODES ? (float) c - 9 : INFINITY;
		code->rescale = c % 2 ? 0.5f : -2;
		fill_bytes(code->signs, n / 8);
		codes[c] = code;
	}
	k->sign_distances(&query, codes, NCODES, dist, deviation);
	for (size_t c = 0; c + 1 < NCODES; c++)
	{
		const OneBitCode *code = codes[c];
		double p = 0.25 * reference_dot(code->signs, q, n, 1) + 3;
		double error = 0.5 * fabsf(code->rescale) * sqrt(1e6 - 0.75 * fmin(4 * p * p, 1e6)) +
					   0.25 * (fabsf(code->add) + 5);

		CHECK(dist[c] == 2 * (code->add + 5) - 2 * fabsf(code->rescale) * p &&
				  fabs(deviation[c] - error) < 1e-5 * error,
			  "%s n %zu off %zu code %zu", k->name, n, off, c);
	}
	CHECK(dist[NCODES - 1] == -INFINITY && deviation[NCODES - 1] == 0, "%s n %zu", k->name, n);
	for (size_t c = 0; c < NCODES; c++)
		free((void *) codes[c]);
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

/* ---- k-means and blocks ---- */

/* subtract() and accumulate() */
static void
test_residuals(const DistanceKernels *k, size_t n, size_t off)
{
	static double sums[MOST + 1];
	float *v = place(0, n * sizeof(float), off * 4 % 64);
	float *x = place(1, n * sizeof(float), off * 8 % 64);
	float times = draw_float();
	double square = 0;
	size_t wrong = 0;
	float got;

	fill_floats(v, n);
	fill_floats(y_of, n);
	got = k->subtract(x, v, times, y_of, n);
	for (size_t i = 0; i < n; i++)
	{
		wrong += !(fabs(x[i] - (v[i] - (double) times * y_of[i])) <= 2e-7);
		square += (double) x[i] * x[i];
	}
	CHECK(wrong == 0 && is_close(got, square, square, n), "%s n %zu off %zu", k->name, n, off);
	for (size_t i = 0; i <= n; i++)
		sums[i] = 1e9;
	k->accumulate(sums, v, n);
	for (size_t i = 0; i <= n; i++)
		wrong += sums[i] != 1e9 + (i < n ? (double) v[i] : 0);
	CHECK(wrong == 0, "%s n %zu off %zu", k->name, n, off);
}

/* The two uses: entries of lookup tables, and levels of a query. */
static void
test_round_bytes(const DistanceKernels *k, size_t n, size_t off)
{
	float *x = place(0, n * sizeof(float), off * 4 % 64);
	uint8_t *bytes = place(1, n, off);

	fill_floats(x, n);
	for (size_t i = 0; i < n; i += 5)
		x[i] = (float) (i % 3) - 1;
	for (int zero = TABLE_ZERO; zero <= 128; zero *= 2)
	{
		size_t wrong = 0;

		k->round_bytes(x, (float) zero - 1, zero, n, bytes);
		for (size_t i = 0; i < n; i++)
			wrong += !(fabs(bytes[i] - zero - (zero - 1.0) * x[i]) <= 0.5001);
		CHECK(wrong == 0, "%s n %zu off %zu zero %d", k->name, n, off, zero);
	}
}

/* Returns the product of x with a vector of a panel. */
static double
panel_product(const float *x, size_t dims, const float *panel, size_t c)
{
	double sum = 0;

	for (size_t d = 0; d < dims; d++)
		sum += (double) x[d] * panel[d * PANEL_WIDTH + c];
	return sum;
}

static double
centroid_score(const float *x, size_t dims, const float *panels, size_t c)
{
	const float *panel = panels + c / PANEL_WIDTH * (dims + 1) * PANEL_WIDTH;

	return panel_product(x, dims, panel, c % PANEL_WIDTH) +
		   panel[dims * PANEL_WIDTH + c % PANEL_WIDTH];
}

/* The last panel is filled up with biases of -INFINITY, as k-means does it. */
static void
test_nearest(const DistanceKernels *k, size_t n, size_t dims, size_t ncentroids)
{
	size_t npanels = (ncentroids + PANEL_WIDTH - 1) / PANEL_WIDTH;
	size_t nfloats = npanels * (dims + 1) * PANEL_WIDTH;
	float *x = place(0, n * dims * sizeof(float), 0);
	float *panels = place(1, nfloats * sizeof(float), 0);
	uint32_t found[32];

	fill_floats(x, n * dims);
	fill_floats(panels, nfloats);
	for (size_t c = ncentroids; c < npanels * PANEL_WIDTH; c++)
		panels[nfloats - PANEL_WIDTH + c % PANEL_WIDTH] = -INFINITY;
	found[n] = 12345;
	k->nearest(x, n, dims, panels, npanels, found);
	CHECK(found[n] == 12345, "%s n %zu: written beyond the end", k->name, n);
	for (size_t i = 0; i < n; i++, x += dims)
	{
		double best = -INFINITY;

		for (size_t c = 0; c < ncentroids; c++)
			best = fmax(best, centroid_score(x, dims, panels, c));
		CHECK(found[i] < ncentroids && is_close(centroid_score(x, dims, panels, found[i]), best,
												sqrt((double) dims) + 1, dims),
			  "%s n %zu dims %zu centroids %zu row %zu", k->name, n, dims, ncentroids, i);
	}
}

/* With a stride of 0, all groups have the same codebook. */
static void
test_group_products(const DistanceKernels *k, size_t ngroups, size_t dims, size_t stride)
{
	static float products[MOST + 1];
	size_t nfloats = (ngroups - 1) * stride + dims * PANEL_WIDTH;
	float *x = place(0, ngroups * dims * sizeof(float), 0);
	float *codebooks = place(1, nfloats * sizeof(float), 0);
	float greatest = 0;
	size_t wrong = 0;
	float got;

	fill_floats(x, ngroups * dims);
	fill_floats(codebooks, nfloats);
	products[ngroups * PANEL_WIDTH] = 12345;
	got = k->group_products(x, ngroups * dims, dims, codebooks, stride, products);
	for (size_t g = 0; g < ngroups; g++)
		for (size_t c = 0; c < PANEL_WIDTH; c++)
		{
			float product = products[g * PANEL_WIDTH + c];

			wrong +=
				!is_close(product, panel_product(x + g * dims, dims, codebooks + g * stride, c),
						  (double) dims, dims);
			greatest = fmaxf(greatest, fabsf(product));
		}
	CHECK(wrong == 0 && got == greatest && products[ngroups * PANEL_WIDTH] == 12345,
		  "%s groups %zu dims %zu stride %zu", k->name, ngroups, dims, stride);
}

/* Returns the sum of the entries that the code of a row selects. */
static int64_t
selected_entries(const uint8_t *block, size_t nbytes, const uint8_t *tables, size_t row)
{
	int64_t sum = 0;

	for (size_t j = 0; j < nbytes; j++)
	{
		uint8_t byte = block[block_position(row, j)];
		const uint8_t *table = tables + (j / 4 * 8 + j % 4) * 16;

		sum += table[byte & 15] + table[4 * 16 + (byte >> 4)] - 2 * TABLE_ZERO;
	}
	return sum;
}

/*
 * All entries of the tables are `entry`, or random if that is 0. No sum may overflow. A row whose
 * estimate is not a number is kept.
 */
static void
test_block(const DistanceKernels *k, size_t nbytes, size_t off, uint8_t entry)
{
	uint8_t *tables = place(0, 2 * 16 * nbytes, off);
	uint8_t *block = place(1, BLOCK_ROWS * (nbytes + 8), off);
	BlockQuery query = {tables, 0.25f, 3, -2, 4, 6, 3};
	size_t nan_row = draw() % BLOCK_ROWS;
	float adds[BLOCK_ROWS];
	uint32_t factors[BLOCK_ROWS];
	BlockEstimates got;
	uint32_t found;

	for (size_t i = 0; i < 2 * 16 * nbytes; i++)
		tables[i] = entry > 0 ? entry : (uint8_t) (1 + draw() % 127);
	fill_bytes(block, BLOCK_ROWS * nbytes);
	fill_floats(adds, BLOCK_ROWS);
	adds[nan_row] = NAN;
	/* both factors are from 0.5 to 1, in steps of 1 / 256 */
	for (size_t row = 0; row < BLOCK_ROWS; row++)
		factors[row] = 0x3F003F00 | ((uint32_t) draw() & 0x007F007F);
	memcpy(block + BLOCK_ROWS * nbytes, adds, sizeof(adds));
	memcpy(block + BLOCK_ROWS * nbytes + sizeof(adds), factors, sizeof(factors));
	found = k->scan_block(block, nbytes, &query, &got);
	for (size_t row = 0; row < BLOCK_ROWS; row++)
	{
		double product = query.step * (double) selected_entries(block, nbytes, tables, row);
		double known = query.base + (double) query.add_weight * adds[row];
		double scale = 0.5 + (factors[row] >> 16 & 0x7F) / 256.0;
		float error = 0.5f + (float) (factors[row] & 0x7F) / 256;
		float bound = error * fmaxf(query.bound_weight, query.square_weight * error);

		CHECK(got.product[row] == product && got.error[row] == error,
			  "%s bytes %zu off %zu row %zu", k->name, nbytes, off, row);
		CHECK(row == nan_row ||
				  (is_close(got.known[row], known, 5, 1) &&
				   is_close(got.estimate[row], known - scale * product, 5 + fabs(product), 1)),
			  "%s bytes %zu off %zu row %zu", k->name, nbytes, off, row);
		CHECK((found >> row & 1) == !(got.estimate[row] - bound > query.threshold),
			  "%s bytes %zu off %zu row %zu", k->name, nbytes, off, row);
	}
}

/* The k least values are found in their order, also among equal ones, and stay where they are. */
static void
test_least(const DistanceKernels *k, size_t n, size_t wanted)
{
	float *values = place(0, n * sizeof(float), 4);
	float before[1024];
	uint32_t found[TREE_MAX_POINTS];

	for (size_t i = 0; i < n; i++)
		values[i] = before[i] = (float) (draw() % (2 * n)) - (float) n;
	k->least(values, n, wanted, found);
	CHECK(memcmp(values, before, n * sizeof(float)) == 0, "%s n %zu", k->name, n);
	for (size_t j = 0; j < wanted; j++)
	{
		for (size_t i = 0; i < n; i++)
			CHECK(before[found[j]] < INFINITY && before[found[j]] <= before[i], "%s n %zu rank %zu",
				  k->name, n, j);
		before[found[j]] = INFINITY;
	}
}

/* The minimum spanning tree of the points 0 to n - 1 on a line links each one to the next. */
static void
test_spanning_tree(const DistanceKernels *k, size_t n)
{
	static float dist[TREE_MAX_POINTS * TREE_MAX_POINTS];
	size_t width = (n + PANEL_WIDTH - 1) / PANEL_WIDTH * PANEL_WIDTH;
	uint32_t parents[TREE_MAX_POINTS];
	int x[TREE_MAX_POINTS] = {0};

	for (size_t i = 0; i < n; i++)
	{
		size_t other = draw() % (i + 1);

		x[i] = x[other];
		x[other] = (int) i;
	}
	for (size_t i = 0; i < n * width; i++)
		dist[i] = (float) abs(x[i / width] - x[i % width]);
	k->spanning_tree(dist, n, width, parents);
	for (size_t i = 0; i < n; i++)
		CHECK(x[parents[i]] == x[i] + (x[i] < x[0]) - (x[i] > x[0]), "%s n %zu point %zu", k->name,
			  n, i);
}

/* The greatest products of 4-bit levels do not overflow. The rest of each row is not written. */
static void
test_panel_distances(const DistanceKernels *k, size_t nbytes)
{
	uint8_t *panel = place(1, (nbytes + 2 * sizeof(float)) * PANEL_WIDTH, 0);
	float *factors = (float *) (panel + nbytes * PANEL_WIDTH);
	int8_t *q = place(0, 4 * nbytes, 0);
	PanelQuery queries[PANEL_QUERIES];
	float dist[PANEL_QUERIES][2 * PANEL_WIDTH] = {0};

	memset(panel, 0xFF, nbytes * PANEL_WIDTH);
	for (int j = 0; j < 2 * PANEL_WIDTH; j++)
		factors[j] = j >= PANEL_WIDTH;
	memset(q, 15, 2 * nbytes);
	memset(q + 2 * nbytes, -15, 2 * nbytes);
	for (int i = 0; i < PANEL_QUERIES; i++)
		queries[i] = (PanelQuery){q + i % 2 * 2 * nbytes, .scale = 1};
	k->panel_distances(queries, panel, 1, nbytes, dist[0], 2 * PANEL_WIDTH);
	for (int i = 0; i < PANEL_QUERIES; i++)
		for (int j = 0; j < 2 * PANEL_WIDTH; j++)
			CHECK(dist[i][j] == (j < PANEL_WIDTH ? 2 * 15 * queries[i].q[0] * (float) nbytes : 0),
				  "%s nbytes %zu: %g", k->name, nbytes, dist[i][j]);
}

static void
test_panels_and_blocks(const DistanceKernels *k)
{
	static const size_t dims[] = {1, 3, 8, 32, 100, 768};
	/* around the lengths at which sums of 16 bits are emptied, and up to 64,000 bits */
	static const size_t nbytes[] = {4, 8, 12, 16, 96, 252, 256, 260, 512, 516, 2000, 8000};

	for (size_t d = 0; d < sizeof(dims) / sizeof(dims[0]); d++)
		for (size_t n = 0; n <= 19; n += quick ? 9 : 1)
			for (size_t ncentroids = 1; ncentroids <= 49; ncentroids += 8 - n % 2)
				test_nearest(k, n, dims[d], ncentroids);
	for (size_t n = 8; n <= 8000; n += n < 400 ? 8 : 1900)
		test_panel_distances(k, n);
	for (size_t n = PANEL_WIDTH; n <= 1024; n *= 2)
		for (size_t wanted = 1; wanted <= n && wanted <= TREE_MAX_POINTS; wanted *= 4)
			test_least(k, n, wanted);
	for (size_t n = 1; n <= TREE_MAX_POINTS; n += n < 36 ? 1 : 20)
		test_spanning_tree(k, n);
	for (size_t group_dims = 4; group_dims <= 16; group_dims *= 2)
		for (size_t ngroups = 8; ngroups <= 512; ngroups += ngroups < 64 ? 8 : 224)
		{
			test_group_products(k, ngroups, group_dims, 0);
			test_group_products(k, ngroups, group_dims, (group_dims + 1) * PANEL_WIDTH);
		}
	for (size_t i = 0; i < sizeof(nbytes) / sizeof(nbytes[0]); i++)
	{
		for (size_t off = 0; off < 64; off += quick ? 60 : 4)
			test_block(k, nbytes[i], off, 0);
		test_block(k, nbytes[i], 0, 1);
		test_block(k, nbytes[i], 0, 127);
	}
}

/* ---- comparisons with the portable kernels ---- */

/* Multiples of 1 / 4 from -2 to 2: their sums and products are exact in any order. */
static void
fill_quarters(float *x, size_t n)
{
	for (size_t i = 0; i < n; i++)
		x[i] = (float) (draw() % 17) / 4 - 2;
}

#define MOST_COMPARED 640

/* The memory to which a kernel writes. */
typedef struct Output
{
	double sums[6];
	float numbers[2];
	float x[MOST_COMPARED];
	uint8_t bytes[MOST_COMPARED + DISTANCE_PADDING];
} Output;

/*
 * Evaluates `call` with `each` as the kernels k and as the portable ones, and checks that both
 * write the same bits to `out`. At the start, out->x is a copy of x_of.
 */
#define CHECK_SAME(k, n, call)                                                              \
	do                                                                                      \
	{                                                                                       \
		Output outputs[2] = {0};                                                            \
                                                                                            \
		for (Output *out = outputs; out < outputs + 2; out++)                               \
		{                                                                                   \
			const DistanceKernels *each = out == outputs ? (k) : &distance_portable;        \
                                                                                            \
			memcpy(out->x, x_of, sizeof(out->x));                                           \
			call;                                                                           \
		}                                                                                   \
		CHECK(memcmp(outputs, outputs + 1, sizeof(Output)) == 0, "%s n %zu", (k)->name, n); \
	} while (0)

static void
compare_rotations(const DistanceKernels *k, size_t n)
{
	uint32_t *signs = place(0, n * sizeof(uint32_t), 0);

	fill_floats(x_of, n);
	fill_bytes(signs, n * sizeof(uint32_t));
	CHECK_SAME(k, n, each->flip(out->x, signs, (int) (n % 32), n));
	CHECK_SAME(k, n, each->butterfly(out->x, out->x + n / 2, n / 2));
	if (n >= 16 && (n & (n - 1)) == 0)
		CHECK_SAME(k, n, each->hadamard(out->x, n));
}

static void
compare_levels(const DistanceKernels *k, size_t n)
{
	const Grid grid = {5, 7.5f, 0, 15};
	float *v = place(0, n * sizeof(float), 0);
	uint8_t *u = place(1, n, 0);

	fill_floats(v, n);
	CHECK_SAME(k, n, each->range(v, n, &out->numbers[0], &out->numbers[1]));
	fill_quarters(v, n);
	fill_quarters(y_of, n);
	fill_bytes(u, n);
	CHECK_SAME(k, n, each->residual(out->x, v, 3, y_of, 0.5, n, out->sums));
	CHECK_SAME(k, n, each->grid_levels(v, &grid, n, out->bytes, out->numbers));
	CHECK_SAME(k, n, each->line_levels(v, -1, 0.5f, 3, n, out->bytes, out->sums));
	CHECK_SAME(k, n, each->line_values(u, -1, 0.5f, n, out->x));
}

static void
compare_packing(const DistanceKernels *k, size_t n)
{
	for (int bits = 1; bits <= 8; bits *= 2)
	{
		uint8_t *code = place(0, n * (size_t) bits / 8, 0);
		uint8_t *u = place(1, n, 0);

		fill_bytes(code, n * (size_t) bits / 8);
		distance_portable.unpack(code, u, bits, n);
		CHECK_SAME(k, n, each->unpack(code, out->bytes, bits, n));
		CHECK_SAME(k, n, each->pack(u, out->bytes, bits, n));
		CHECK_SAME(k, n, out->sums[0] = each->center(code, (int8_t *) out->bytes, bits, n));
	}
}

/* Two panels of random codes with n dimensions. */
static void
compare_panels(const DistanceKernels *k, size_t n)
{
	size_t size = (n / 2 + 2 * sizeof(float)) * PANEL_WIDTH;
	uint8_t *panels = place(0, 2 * size, 0);
	int8_t *q = place(1, PANEL_QUERIES * n, 0);
	PanelQuery queries[PANEL_QUERIES];

	fill_bytes(panels, 2 * size);
	for (size_t p = 0; p < 2; p++)
		fill_quarters((float *) (panels + p * size + n / 2 * PANEL_WIDTH), 2 * PANEL_WIDTH);
	for (size_t i = 0; i < PANEL_QUERIES * n; i++)
		q[i] = (int8_t) ((int) (draw() % 31) - 15);
	for (size_t i = 0; i < PANEL_QUERIES; i++)
		queries[i] = (PanelQuery){q + i * n, (float) i + 1, (float) i - 3, (float) i + 5};
	CHECK_SAME(k, n, each->panel_distances(queries, panels, 2, n / 2, out->x, 3 * PANEL_WIDTH));
}

static void
compare_with_portable(const DistanceKernels *k)
{
	for (size_t n = 1; n <= MOST_COMPARED; n += n < 160 ? 1 : 16)
	{
		compare_rotations(k, n);
		compare_levels(k, n);
		if (n % 16 == 0)
		{
			compare_packing(k, n);
			compare_panels(k, n);
		}
	}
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
	{
		test_dots(k, n, off);
		test_sign_distances(k, n, off);
	}
	test_residuals(k, n, off);
	test_round_bytes(k, n, off);
}

static void
test_level(DistanceLevel level)
{
	const DistanceKernels *k = distance_kernels(level);

	if (k == NULL)
		return;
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
	test_panels_and_blocks(k);
	compare_with_portable(k);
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

/* Prints the names of the instruction sets that this CPU has, or of those that it lacks. */
static void
print_levels(const char *title, bool supported)
{
	static const char *const names[] = {[DISTANCE_PORTABLE] = "portable",
										[DISTANCE_NEON] = "neon",
										[DISTANCE_AVX2] = "avx2",
										[DISTANCE_AVX512] = "avx512"};

	printf("%s", title);
	for (int level = DISTANCE_PORTABLE; level <= DISTANCE_AVX512; level++)
		if ((distance_kernels((DistanceLevel) level) != NULL) == supported)
			printf(" %s", names[level]);
}

int
main(int argc, char **argv)
{
	(void) argv;
	quick = argc > 1;
	fence[0] = fenced_open(4 * MOST * sizeof(float));
	fence[1] = fenced_open(9 * MOST * sizeof(float));
	test_choice();
	for (int level = DISTANCE_PORTABLE; level <= DISTANCE_AVX512; level++)
		test_level((DistanceLevel) level);
	print_levels("kernels run:", true);
	print_levels("; not run:", false);
	printf("\n");
	return check_result("kernels");
}
