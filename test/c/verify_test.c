/*
 * verify_test.c: code_matches_vector() accepts the codes of a vector that other instruction sets
 * compute, and rejects others.
 *
 * It must detect a changed byte if that changes a level by half of the range, or a factor by much.
 * Smaller differences can be rounding errors of another CPU. With few dimensions, or with one bit,
 * larger differences can be correct, too.
 */
#include "codes_data.h"

/* Number of random vectors for each case; HNSWC_SCALE multiplies it. */
#define VECTORS 80

typedef struct Case
{
	Setup *setup;
	Metric metric;
	int bits;
	float *vector;
	void *code;
	void *expected;
	float *decoded;
} Case;

static bool
is_of(Case *c)
{
	CodeComparison comparison = {c->vector, c->expected, c->decoded};

	return code_matches_vector(c->setup->quantizer, &comparison, c->code, c->setup->scratch);
}

/* The default instruction set accepts the codes of all others. */
static void
test_levels(Case *c, const char *name)
{
	static const DistanceLevel levels[] = {DISTANCE_PORTABLE, DISTANCE_NEON, DISTANCE_AVX2,
										   DISTANCE_AVX512};
	size_t i;

	distance_init(DISTANCE_AUTO);
	code_encode(c->setup->quantizer, c->vector, c->expected, c->setup->scratch);
	for (i = 0; i < sizeof(levels) / sizeof(levels[0]); i++)
	{
		if (distance_kernels(levels[i]) == NULL)
			continue;
		distance_init(levels[i]);
		code_encode(c->setup->quantizer, c->vector, c->code, c->setup->scratch);
		distance_init(DISTANCE_AUTO);
		CHECK(is_of(c), "%s: the code of level %d", name, (int) levels[i]);
	}
}

static bool
has_values(const Case *c)
{
	int i;

	for (i = 0; i < c->setup->spec.dims; i++)
		if (c->vector[i] != c->vector[0])
			return true;
	return false;
}

static void
test_corruption(Case *c, const char *name)
{
	size_t levels = c->setup->size - 16;
	unsigned char *bytes = (unsigned char *) c->code + 16;
	size_t at = random_bits() % levels;
	float factor;
	int i;

	code_encode(c->setup->quantizer, c->vector, c->expected, c->setup->scratch);
	memcpy(c->code, c->expected, c->setup->size);
	bytes[at] ^= 0x80;
	/*
		 * bytes that are not read: the padding of L1 codes, and all levels if the elements are
		 * equal
		 */
	if (c->metric != METRIC_L1 ||
		(has_values(c) && (c->bits == 8 ? at : levels + at) < (size_t) c->setup->spec.dims))
		CHECK(!is_of(c), "%s: the highest bit of byte %d", name, (int) at);
	for (i = 0; i < 4; i++)
	{
		memcpy(c->code, c->expected, c->setup->size);
		memcpy(&factor, (char *) c->code + 4 * i, sizeof(factor));
		factor = factor * 4 + (factor < 0 ? -1000 : 1000);
		memcpy((char *) c->code + 4 * i, &factor, sizeof(factor));
		CHECK(!is_of(c), "%s: factor %d", name, i);
		factor = NAN;
		memcpy((char *) c->code + 4 * i, &factor, sizeof(factor));
		CHECK(!is_of(c), "%s: factor %d that is no number", name, i);
	}
	/* another vector's code */
	fill_for(c->metric, GAUSSIAN, c->decoded, 1, c->setup->spec.dims);
	code_encode(c->setup->quantizer, c->decoded, c->code, c->setup->scratch);
	CHECK(!is_of(c), "%s: the code of another vector", name);
}

/* Exact codes decide the order of rows, and are the same on all CPUs. So each bit counts. */
static void
test_last_bit(Case *c, const char *name)
{
	size_t element = random_bits() % (size_t) c->setup->spec.dims;

	code_encode(c->setup->quantizer, c->vector, c->expected, c->setup->scratch);
	memcpy(c->code, c->expected, c->setup->size);
	((uint32_t *) c->code)[element + (c->metric == METRIC_COSINE)] ^= 1;
	CHECK(!is_of(c), "%s: the last bit of element %d", name, (int) element);
}

static void
test_case(int dims, Metric metric, int bits, Kind kind)
{
	float *sample = take(100 * (size_t) dims * sizeof(float));
	Setup setup;
	Case c = {.setup = &setup, .metric = metric, .bits = bits};
	const char *scale = getenv("HNSWC_SCALE");
	int vectors = VECTORS * (scale != NULL ? atoi(scale) : 1);
	char name[80];
	int i;

	fill_for(metric, kind, sample, 100, dims);
	setup = setup_open(dims, metric, bits, random_bits(), sample, 100);
	c.vector = take((size_t) dims * sizeof(float));
	c.decoded = take((size_t) dims * sizeof(float));
	c.code = take(setup.size);
	c.expected = take(setup.size);
	snprintf(name, sizeof(name), "%d dimensions, metric %d, %d bits, data %d", dims, (int) metric,
			 bits, (int) kind);
	for (i = 0; i < vectors; i++)
	{
		fill_for(metric, kind, c.vector, 1, dims);
		test_levels(&c, name);
		if (bits < CODE_BITS_HALF && dims >= 24)
			test_corruption(&c, name);
		if (bits == CODE_BITS_EXACT)
			test_last_bit(&c, name);
	}
	setup_close(&setup);
	free(c.vector);
	free(c.decoded);
	free(c.code);
	free(c.expected);
	free(sample);
}

/* Writes n vectors whose elements are random within +-spread around 1, 2, 3 ..., times `scale`. */
static void
fill_around(float *v, int n, int dims, double spread, double scale)
{
	for (int i = 0; i < n * dims; i++)
		v[i] = (float) (scale * (1 + i % dims + spread * (2 * random_unit() - 1)));
}

/*
 * The code of a halfvec is accepted for its copy, even near the centroid, or if sums of its
 * elements overflow.
 */
static void
test_half_copy(int dims, Metric metric, int bits, double spread, double scale)
{
	float *sample = take(100 * (size_t) dims * sizeof(float));
	Setup setup;
	Setup half;
	Case c = {.setup = &setup, .vector = sample, .decoded = sample + dims};
	void *copy;
	int rejected = 0;

	fill_around(sample, 100, dims, spread, scale);
	setup = setup_open(dims, metric, bits, random_bits(), sample, 100);
	half = setup_open(dims, metric, CODE_BITS_HALF, 0, sample, 100);
	c.code = take(setup.size);
	c.expected = take(setup.size);
	copy = take(half.size);
	for (int i = 0; i < VECTORS; i++)
	{
		fill_around(c.vector, 1, dims, spread, scale);
		/* the first round makes a halfvec, and the second its copy */
		for (int round = 0; round < 2; round++)
		{
			code_encode(half.quantizer, c.vector, copy, half.scratch);
			code_decode(half.quantizer, copy, c.vector, half.scratch);
			code_encode(setup.quantizer, c.vector, round == 0 ? c.code : c.expected, setup.scratch);
		}
		rejected += !is_of(&c);
	}
	CHECK(rejected == 0, "%d dimensions, metric %d, %d bits, spread %g, scale %g: %d rejected",
		  dims, (int) metric, bits, spread, scale, rejected);
	setup_close(&setup);
	setup_close(&half);
	free(c.code);
	free(c.expected);
	free(copy);
	free(sample);
}

static void
test_half_copies(int dims, Metric metric, int bits)
{
	static const double scales[] = {1e-42, 1e-38, 1e-30, 1e-22, 1e15, 1e17, 1e27, 1e33, 3e35};

	for (double spread = 1e-6; spread < 100; spread *= 4)
		test_half_copy(dims, metric, bits, spread, 1);
	for (size_t i = 0; i < sizeof(scales) / sizeof(scales[0]); i++)
		test_half_copy(dims, metric, bits, 1000, scales[i]);
}

int
main(int argc, char **argv)
{
	static const int all_bits[] = {4, 8, CODE_BITS_HALF, CODE_BITS_EXACT};
	static const int all_dims[] = {3, 24, 128, 700};
	size_t d;
	size_t b;
	int metric;
	int kind;

	(void) argv;
	(void) true_distance; /* of codes_data.h */
	for (d = 0; d < (argc > 1 ? 2 : sizeof(all_dims) / sizeof(all_dims[0])); d++)
		for (b = 0; b < sizeof(all_bits) / sizeof(all_bits[0]); b++)
			for (metric = METRIC_L2; metric <= METRIC_L1; metric++)
				for (kind = GAUSSIAN; kind <= SPARSE; kind++)
					test_case(all_dims[d], (Metric) metric, all_bits[b], (Kind) kind);
	for (d = 0; d < (argc > 1 ? 1 : 3); d++)
		for (b = 0; all_bits[b] < CODE_BITS_HALF; b++)
			for (metric = METRIC_L2; metric <= METRIC_L1; metric++)
				test_half_copies(all_dims[d], (Metric) metric, all_bits[b]);
	return check_result("verify");
}
