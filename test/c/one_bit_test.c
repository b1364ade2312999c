/*
 * one_bit_test.c: estimates from 1-bit codes are unbiased, have the deviations that they report,
 * and are never NaN. All instruction sets make the same 1-bit code of a code.
 *
 * With any argument ("quick") it tests fewer cases, for runs under an emulator or valgrind.
 */
#include "codes_data.h"
#include "quantize/one_bit.h"

/* Number of pairs of vectors for each statistic. A mean is then known to 0.05 deviations. */
#define PAIRS 400
/* Number of vectors that the centroid is computed from. */
#define SAMPLE 64
/* Number of codes that are estimated in one call. */
#define BATCH 67

/* A quantizer, and a vector and a query with their codes. */
typedef struct Case
{
	Setup setup;
	char name[64];
	float *vectors[2];
	void *codes[2];
	void *one_bit[2];
} Case;

/* How a query is prepared. */
typedef enum QueryKind
{
	FROM_VECTOR,
	FROM_CODE,
	FOR_SEARCH, /* from a much longer vector, which code_search_query() scales */
} QueryKind;

static Case
case_open(int dims, Metric metric, int bits)
{
	float *sample = take(SAMPLE * (size_t) dims * sizeof(float));
	Case c;

	fill_for(metric, SKEWED, sample, SAMPLE, dims);
	c.setup = setup_open(dims, metric, bits, random_bits(), sample, SAMPLE);
	snprintf(c.name, sizeof(c.name), "dims %d metric %d bits %d", dims, (int) metric, bits);
	for (int i = 0; i < 2; i++)
	{
		c.vectors[i] = take((size_t) dims * sizeof(float));
		c.codes[i] = take(c.setup.size);
		c.one_bit[i] = take(one_bit_size(&c.setup.spec));
	}
	free(sample);
	return c;
}

static void
case_close(Case *c)
{
	for (int i = 0; i < 2; i++)
	{
		free(c->vectors[i]);
		free(c->codes[i]);
		free(c->one_bit[i]);
	}
	setup_close(&c->setup);
}

/* Draws and encodes two vectors. The second one has the fraction `own` of another vector. */
static void
draw_pair(Case *c, float own, float times)
{
	const CodeSpec *spec = &c->setup.spec;

	for (int i = 0; i < 2; i++)
		fill(SKEWED, c->vectors[i], spec->dims);
	for (int d = 0; d < spec->dims; d++)
	{
		c->vectors[1][d] = times * (own * c->vectors[1][d] + (1 - own) * c->vectors[0][d]);
		c->vectors[0][d] *= times;
	}
	for (int i = 0; i < 2; i++)
	{
		if (spec->metric == METRIC_COSINE)
			normalize(c->vectors[i], spec->dims);
		code_encode(c->setup.quantizer, c->vectors[i], c->codes[i], c->setup.scratch);
		one_bit_encode(c->setup.quantizer, c->codes[i], c->one_bit[i]);
	}
}

static double
pair_distance(const Case *c)
{
	return true_distance(c->setup.spec.metric, c->vectors[0], c->vectors[1], c->setup.spec.dims);
}

/* Returns the estimate for the first vector's 1-bit code, with the second vector as the query. */
static float
estimate(Case *c, QueryKind kind, float *deviation)
{
	Setup *s = &c->setup;
	const void *code = c->one_bit[0];
	CodeQuery *query;
	float dist;

	if (kind == FROM_VECTOR)
		query = code_query(s->quantizer, s->query, c->vectors[1], s->scratch);
	else if (kind == FROM_CODE)
		query = code_query_from_code(s->quantizer, s->query, c->codes[1], s->scratch);
	else
		query = code_search_query(s->quantizer, s->query, c->vectors[1], FLT_MAX, s->scratch);
	one_bit_distances(query, &code, 1, &dist, deviation);
	return dist;
}

/* The mean and the mean square of errors, in the deviations that estimates report. */
typedef struct Errors
{
	double mean;
	double square;
} Errors;

static void
add_error(Errors *errors, double error)
{
	errors->mean += error / PAIRS;
	errors->square += error * error / PAIRS;
}

static void
test_errors(Case *c, QueryKind kind, float own)
{
	const CodeSpec *spec = &c->setup.spec;
	double max_bias = spec->bits == 8 || own == 1 ? 0.2 : 0.35;
	Errors errors = {0};
	Errors between = {0};
	char name[128];

	snprintf(name, sizeof(name), "%s, query %d, fraction %g", c->name, (int) kind, own);
	for (int pair = 0; pair < PAIRS; pair++)
	{
		float deviation;
		double error;

		draw_pair(c, own, 1);
		for (int d = 0; kind == FOR_SEARCH && d < spec->dims; d++)
			c->vectors[1][d] *= 1000;
		error = estimate(c, kind, &deviation) - pair_distance(c);
		CHECK(error < 5.5 * deviation && error > -6 * deviation, "%s: %g +- %g", name, error,
			  deviation);
		add_error(&errors, error / deviation);
		error = one_bit_distance_between(c->setup.quantizer, c->one_bit[0], c->one_bit[1]);
		add_error(&between, (error - pair_distance(c)) / deviation);
	}
	/* codes of near vectors have similar rounding errors, so they seem nearer than they are */
	if (kind == FROM_CODE && own < 0.5f)
		CHECK(errors.mean < 0.2 && errors.mean > -3, "%s: mean %g", name, errors.mean);
	else
		CHECK(fabs(errors.mean) < max_bias && sqrt(errors.square) < 1.15 &&
				  (own < 0.5f || sqrt(errors.square) > 0.8),
			  "%s: mean %g, root mean square %g", name, errors.mean, sqrt(errors.square));
	if (kind == FROM_VECTOR)
		CHECK(sqrt(between.square) < (own >= 0.5f ? 1.8 : 3.5) &&
				  (own < 1 || fabs(between.mean) < 0.3),
			  "%s: between codes, mean %g, root mean square %g", name, between.mean,
			  sqrt(between.square));
}

static void
check_not_nan(Case *c, const char *what, double value)
{
	for (QueryKind kind = FROM_VECTOR; kind <= FOR_SEARCH; kind++)
	{
		float deviation;
		float dist = estimate(c, kind, &deviation);

		CHECK(dist == -INFINITY ? deviation == 0
								: isfinite(dist) && isfinite(deviation) && deviation > 0,
			  "%s, query %d, %s %g: %g +- %g", c->name, (int) kind, what, value, dist, deviation);
	}
	CHECK(!isnan(one_bit_distance_between(c->setup.quantizer, c->one_bit[0], c->one_bit[1])),
		  "%s, %s %g", c->name, what, value);
}

/* An estimate for vectors of any length is either right, or -INFINITY. */
static void
test_extremes(Case *c)
{
	for (int exponent = -150; exponent <= 110; exponent += 5)
	{
		float deviation;
		float dist;

		draw_pair(c, 0.5f, ldexpf(1, exponent));
		check_not_nan(c, "exponent", exponent);
		dist = estimate(c, FROM_VECTOR, &deviation);
		CHECK(dist == -INFINITY || fabs(dist - pair_distance(c)) < 6 * deviation,
			  "%s, exponent %d: %g +- %g for %g", c->name, exponent, dist, deviation,
			  pair_distance(c));
		dist = one_bit_distance_between(c->setup.quantizer, c->one_bit[0], c->one_bit[1]);
		CHECK(isfinite(dist), "%s, exponent %d: %g", c->name, exponent, dist);
	}
}

/* Corrupts each factor of a code, from which queries are made, too, and of a 1-bit code. */
static void
test_corrupted(Case *c)
{
	static const float values[] = {NAN, INFINITY, -INFINITY, FLT_MAX, -FLT_MAX, 1e-45f, -1, 0};

	for (size_t v = 0; v < sizeof(values) / sizeof(values[0]); v++)
		for (int factor = 0; factor < 4; factor++)
		{
			draw_pair(c, 1, 1);
			((float *) c->codes[1])[factor] = values[v];
			check_not_nan(c, "a factor of the query", values[v]);
			one_bit_encode(c->setup.quantizer, c->codes[1], c->one_bit[0]);
			check_not_nan(c, "a factor of the code", values[v]);
			draw_pair(c, 1, 1);
			((float *) c->one_bit[0])[factor] = values[v];
			check_not_nan(c, "a word of the 1-bit code", values[v]);
		}
}

/* All instruction sets give the same code and estimates, for each place in a batch. */
static void
test_levels(Case *c)
{
	Setup *s = &c->setup;
	const void *batch[BATCH];
	float dist[BATCH];
	float deviations[BATCH];
	float deviation;
	float expected;

	draw_pair(c, 1, 1);
	expected = estimate(c, FROM_CODE, &deviation);
	for (int i = 0; i < BATCH; i++)
		batch[i] = c->one_bit[1];
	for (DistanceLevel level = DISTANCE_PORTABLE; level <= DISTANCE_AVX512; level++)
	{
		distance_init(level);
		memset(c->one_bit[1], 0xFF, one_bit_size(&s->spec));
		one_bit_encode(s->quantizer, c->codes[0], c->one_bit[1]);
		CHECK(memcmp(c->one_bit[0], c->one_bit[1], one_bit_size(&s->spec)) == 0, "%s, level %d",
			  c->name, (int) level);
		one_bit_distances(code_query_from_code(s->quantizer, s->query, c->codes[1], s->scratch),
						  batch, BATCH, dist, deviations);
		for (int i = 0; i < BATCH; i++)
			CHECK(dist[i] == expected && deviations[i] == deviation, "%s, level %d, code %d",
				  c->name, (int) level, i);
	}
}

static void
test_sizes(void)
{
	CHECK(one_bit_size(&(CodeSpec){256, METRIC_L2, 4, ELEMENT_VECTOR}) == 40, "256 dimensions");
	CHECK(one_bit_size(&(CodeSpec){257, METRIC_IP, 8, ELEMENT_VECTOR}) == 48, "padding");
	CHECK(one_bit_size(&(CodeSpec){255, METRIC_L2, 4, ELEMENT_VECTOR}) == 0, "few dimensions");
	CHECK(one_bit_size(&(CodeSpec){256, METRIC_L1, 4, ELEMENT_VECTOR}) == 0, "scalar codes");
	CHECK(one_bit_size(&(CodeSpec){256, METRIC_L2, 32, ELEMENT_VECTOR}) == 0, "exact codes");
}

int
main(int argc, char **argv)
{
	static const int all_dims[] = {260, 256, 1000};
	static const float own[] = {1, 0.5f, 0.2f, 0}; /* far, near, very near and equal vectors */

	(void) argv;
	distance_init(DISTANCE_AUTO);
	test_sizes();
	for (int d = 0; d < (argc > 1 ? 1 : 3); d++)
		for (Metric metric = METRIC_L2; metric <= METRIC_COSINE; metric++)
			for (int bits = 4; bits <= 8; bits += 4)
			{
				Case c = case_open(all_dims[d], metric, bits);

				for (int i = 0; i < (argc > 1 ? 1 : 4); i++)
					for (QueryKind kind = FROM_VECTOR;
						 kind <= (metric == METRIC_IP ? FOR_SEARCH : FROM_CODE); kind++)
						test_errors(&c, kind, own[i]);
				test_extremes(&c);
				test_corrupted(&c);
				test_levels(&c);
				case_close(&c);
			}
	return check_result("one_bit");
}
