/*
 * centroids_test.c: codes with different centroids give unbiased estimates, from vectors and from
 * codes, and a number that the list lacks does no harm.
 */
#include "codes_data.h"
#include "quantize/centroid_list.h"
#include "quantize/one_bit.h"

#define DIMS 260
#define ROWS 64

static float vectors[ROWS][DIMS];
static const void *codes[ROWS];
static const void *one_bit_codes[ROWS];

/*
 * Compares the estimates of a query for a row with the true distances of the other rows. Returns
 * their mean error.
 */
static double
check_estimates(const CodeQuery *query, Metric metric, int row, bool with_one_bit)
{
	/* the vectors have length 1, so this is about five standard deviations with 4 bits */
	double limit = metric == METRIC_L2 ? 0.15 : 0.075;
	float dist[ROWS];
	float rough[ROWS];
	float deviation[ROWS];
	double bias = 0;

	code_distances(query, codes, ROWS, dist, NULL);
	one_bit_distances(query, one_bit_codes, ROWS, rough, deviation);
	for (int i = 0; i < ROWS; i++)
	{
		double exact = true_distance(metric, vectors[row], vectors[i], DIMS);

		CHECK(fabs(dist[i] - exact) < limit, "metric %d: %g for %g", metric, dist[i], exact);
		CHECK(dist[i] == code_distance(query, codes[i], NULL), "alone, row %d differs", i);
		CHECK(code_closeness(query, codes[i]).is_near_duplicate == (i == row), "row %d", i);
		CHECK(!with_one_bit || i == row || fabs(rough[i] - exact) < 6 * deviation[i],
			  "metric %d, 1 bit: %g for %g", metric, rough[i], exact);
		bias += (dist[i] - exact) / ROWS;
	}
	return bias;
}

/* Encodes a row with a centroid that depends on its number, and checks the code. */
static void
encode_row(const Setup *b, int row)
{
	unsigned centroid = row / 2 % CODE_MAX_CENTROIDS;
	void *code = take(b->size);
	void *one_bit = take(one_bit_size(&b->spec));
	float decoded[DIMS];

	code_encode_against(b->quantizer, centroid, vectors[row], code, b->scratch);
	one_bit_encode(b->quantizer, code, one_bit);
	code_decode(b->quantizer, code, decoded, b->scratch);
	CHECK(code_centroid_of(code) == centroid, "row %d", row);
	CHECK(true_distance(METRIC_L2, decoded, vectors[row], DIMS) < 0.05, "row %d", row);
	codes[row] = code;
	one_bit_codes[row] = one_bit;
}

static void
test_case(Metric metric, int bits)
{
	static float centroids[CODE_MAX_CENTROIDS][DIMS];
	Setup b;
	Setup single;
	Quantizer *l2;
	CodeQuery *early;
	char *memory;
	float dist[ROWS];
	float deviation[ROWS];
	double square;
	double bias = 0;

	fill_for(METRIC_COSINE, GAUSSIAN, centroids[0], CODE_MAX_CENTROIDS, DIMS);
	fill_for(METRIC_COSINE, GAUSSIAN, vectors[0], ROWS, DIMS);
	for (int i = 0; i < DIMS; i++)
		centroids[3][i] /= 4;
	b = setup_open(DIMS, metric, bits, 1, centroids[0], 1);
	single = setup_open(DIMS, metric, bits, 1, centroids[0], 1);
	/* these two are older than the centroids */
	l2 = code_quantizer_for_l2(take(code_quantizer_size(&b.spec)), b.quantizer);
	early = code_query(b.quantizer, b.query, vectors[0], b.scratch);
	memory = take(CODE_MAX_CENTROIDS * code_centroid_size(&b.spec));
	for (unsigned i = 1; i < CODE_MAX_CENTROIDS; i++)
	{
		code_append_centroid(b.quantizer, centroids[i], memory + i * code_centroid_size(&b.spec));
		CHECK(code_choose_centroid(b.quantizer, centroids[i], &square) == i, "centroid %u", i);
	}
	for (int row = 0; row < ROWS; row++)
		encode_row(&b, row);
	CHECK(isfinite(one_bit_distance_between(b.quantizer, one_bit_codes[2], one_bit_codes[3])),
		  "equal numbers");
	CHECK(isinf(one_bit_distance_between(b.quantizer, one_bit_codes[2], one_bit_codes[4])),
		  "different numbers");
	check_estimates(early, metric, 0, true);
	for (int row = 0; row < ROWS; row++)
	{
		bias += check_estimates(code_query_from_code(b.quantizer, b.query, codes[row], b.scratch),
								metric, row, true);
		check_estimates(code_query_from_code(l2, b.query, codes[row], b.scratch), METRIC_L2, row,
						false);
	}
	CHECK(fabs(bias / ROWS) < 0.005, "metric %d: bias %g", metric, bias / ROWS);
	early = code_query_from_code(single.quantizer, single.query, codes[5], single.scratch);
	code_distances(early, codes, ROWS, dist, deviation);
	one_bit_distances(early, one_bit_codes, ROWS, dist, deviation);
	for (int row = 0; row < ROWS; row++)
	{
		CHECK(isfinite(dist[row]), "unknown number of row %d", row);
		free((void *) codes[row]);
		free((void *) one_bit_codes[row]);
	}
	free(memory);
	free(l2);
	setup_close(&b);
	setup_close(&single);
}

int
main(void)
{
	for (int bits = 4; bits <= 8; bits += 4)
	{
		test_case(METRIC_L2, bits);
		test_case(METRIC_IP, bits);
		test_case(METRIC_COSINE, bits);
	}
	return check_result("centroids");
}
