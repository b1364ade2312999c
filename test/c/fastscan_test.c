/*
 * fastscan_test.c: the codes of ivfflat (quantize/fastscan.h, recode.h, pq.h), for each instruction
 * set of this CPU. Estimates are unbiased, their errors are as large as the codes say, and further
 * bits make them smaller.
 *
 * With any argument ("quick") it tests fewer dimensions.
 */
#include "codes_data.h"
#include "quantize/fastscan.h"
#include "quantize/pq.h"
#include "quantize/recode.h"
#include "quantize/rotation.h"

#define LENGTH_OF(array) (sizeof(array) / sizeof((array)[0]))

/*
 * The bits of a code for each dimension, and the maximum error of a product, in units of
 * |r| |y| / sqrt(dims).
 */
typedef struct Width
{
	int bits;
	double in_block;
	double refined;
} Width;

/* The errors of RaBitQ are 0.76, 0.36, 0.10 and 0.007. Lookup tables have one of 0.03. */
static const Width widths[] = {
	{CODE_BITS_1_4, 2.3, 0}, {CODE_BITS_1_2, 1.4, 0}, {1, 0.85, 0},
	{2, 0.85, 0.42},         {4, 0.85, 0.125},        {8, 0.85, 0.035},
};

/* The metric for which codes are made, and that by which they are searched. */
static const Metric metrics[][2] = {
	{METRIC_L2, METRIC_L2},
	{METRIC_IP, METRIC_IP},
	{METRIC_L2, METRIC_IP},
};

/* One block with its centroid and a query. All memory has exactly the documented size. */
typedef struct List
{
	FastScanQuantizer quantizer;
	int dims; /* before padding */
	size_t n;
	Metric metric; /* of the query */
	float *codebooks;
	float *rows;
	float *centroid;
	float *vector;
	uint8_t *block;
	uint8_t *further;
	void *scratch;
	FastScanQuery query;
	BlockEstimates estimates;
	char name[100];
} List;

static List
list_open(int dims, int bits, const Metric pair[2])
{
	size_t n = fastscan_padded(dims, bits);
	List list = {.dims = dims, .n = n, .metric = pair[1]};
	size_t group_dims = fastscan_quantizer(dims, n, bits, pair[0], NULL).group_dims;

	list.codebooks = take(n / group_dims * pq_codebook_floats(group_dims) * sizeof(float));
	if (bits < 0)
		pq_default(list.codebooks, n, group_dims);
	list.quantizer = fastscan_quantizer(dims, n, bits, pair[0], list.codebooks);
	list.rows = take((BLOCK_ROWS + 2) * n * sizeof(float));
	list.centroid = list.rows + BLOCK_ROWS * n;
	list.vector = list.centroid + n;
	list.block = take(list.quantizer.block_size);
	list.further = take(BLOCK_ROWS * list.quantizer.further_size);
	list.scratch = take(recode_scratch_size(&list.quantizer));
	list.query.levels = memset(take(n + DISTANCE_PADDING), 0, n + DISTANCE_PADDING);
	snprintf(list.name, sizeof(list.name), "%s, %d dims, %d bits, metrics %d %d", distance->name,
			 dims, bits, pair[0], pair[1]);
	return list;
}

static void
list_close(List *list)
{
	free(list->codebooks);
	free(list->rows);
	free(list->block);
	free(list->further);
	free(list->scratch);
	free(list->query.levels);
}

/* Draws the rows, the centroid and the query, moves them by `offset`, and rotates them. */
static void
list_fill(List *list, Kind kind, float offset, float scale)
{
	uint32_t *signs = take(list->n * sizeof(uint32_t));

	rotation_signs(random_bits(), signs, list->n);
	memset(list->rows, 0, (BLOCK_ROWS + 2) * list->n * sizeof(float));
	for (float *v = list->rows; v <= list->vector; v += list->n)
	{
		fill(kind, v, list->dims);
		v[0] += 0.01f; /* a sparse vector may be zero */
		for (int d = 0; d < list->dims; d++)
			v[d] = (v[d] * (v == list->centroid ? 0.2f : 1) + offset) * scale;
		rotation_apply(signs, v, list->n);
	}
	free(signs);
}

static FastScanCode
list_code(const List *list, size_t row)
{
	size_t size = list->quantizer.further_size;

	return (FastScanCode){list->block, row, size > 0 ? list->further + row * size : NULL};
}

static void
list_encode(List *list, size_t row)
{
	fastscan_encode(&list->quantizer, list->rows + row * list->n, list->centroid,
					list_code(list, row), list->scratch);
}

/* Estimates the distances of all rows. */
static void
list_estimate(List *list)
{
	fastscan_prepare(&list->quantizer, list->vector, list->centroid, list->metric, 1, &list->query,
					 list->scratch);
	list->query.block.threshold = INFINITY;
	CHECK(distance->scan_block(list->block, list->quantizer.code_size, &list->query.block,
							   &list->estimates) == UINT32_MAX,
		  "%s", list->name);
	if (list->quantizer.further_size > 0)
		fastscan_prepare_refine(&list->quantizer, &list->query, list->scratch);
}

/* Encodes all rows and estimates their distances. */
static void
list_scan(List *list)
{
	for (size_t row = 0; row < BLOCK_ROWS; row++)
		list_encode(list, row);
	list_estimate(list);
}

/* Returns the best estimate for a row, and sets the `error` of its code. */
static float
list_best(const List *list, size_t row, float *error)
{
	*error = list->estimates.error[row];
	if (list->quantizer.further_size == 0)
		return list->estimates.estimate[row];
	return fastscan_refine(&list->quantizer, &list->query, list->estimates.known[row],
						   list->estimates.product[row], list_code(list, row).further, error);
}

/* Returns the best estimate for a row, and sets its standard deviation. */
static float
list_refine(const List *list, size_t row, float *deviation)
{
	float estimate = list_best(list, row, deviation);

	*deviation *= list->query.weight;
	return estimate;
}

static double
list_distance(const List *list, size_t row)
{
	return true_distance(list->metric, list->rows + row * list->n, list->vector, (int) list->n);
}

/* Sums over estimates. Errors are in the units of Width. */
typedef struct Errors
{
	double n;
	double square;
	double deviation_square;
	double broken; /* number of errors beyond three of their standard deviations */
	/* The rows of a block share a query, so each block is one sample of the bias. */
	double block;
	double blocks_sum;
	double blocks_square;
} Errors;

static void
errors_add(Errors *errors, double error, double deviation)
{
	errors->n++;
	errors->square += error * error;
	errors->deviation_square += deviation * deviation;
	errors->broken += !(fabs(error) <= 3 * deviation);
	errors->block += error / BLOCK_ROWS;
	if (fmod(errors->n, BLOCK_ROWS) > 0)
		return;
	errors->blocks_sum += errors->block;
	errors->blocks_square += errors->block * errors->block;
	errors->block = 0;
}

static void
errors_check(const Errors *errors, const List *list, Kind kind, double limit)
{
	double nblocks = errors->n / BLOCK_ROWS;
	double error = sqrt(errors->square / errors->n);
	double deviation = sqrt(errors->deviation_square / errors->n);
	double bias = errors->blocks_sum / nblocks;
	double doubt = sqrt((errors->blocks_square / nblocks - bias * bias) / (nblocks - 1));

	/* with few dimensions, rows have nearly the same direction and so the same error */
	CHECK(error <= limit * (list->dims < 16 ? 1.5 : 1), "%s, kind %d: error %g", list->name, kind,
		  error);
	CHECK(fabs(bias) <= 5 * doubt, "%s, kind %d: bias %g +- %g", list->name, kind, bias, doubt);
	CHECK(errors->broken <= 0.005 * errors->n + 3, "%s, kind %d: %g of %g bounds broken",
		  list->name, kind, errors->broken, errors->n);
	CHECK(deviation <= 1.25 * list->quantizer.widening * limit, "%s, kind %d: mean bound %g",
		  list->name, kind, deviation);
}

/* With `is_near`, the query is near the rows, so that an estimate that tends to 0 is biased. */
static void
test_estimates(List *list, const Width *width, Kind kind, bool is_near)
{
	int nblocks = list->dims > 200 ? 16 : 40;
	Errors in_block = {0};
	Errors refined = {0};

	for (int b = 0; b < nblocks; b++)
	{
		list_fill(list, kind, (float) (b % 2 * 3), 1);
		for (size_t i = 0; i < BLOCK_ROWS * list->n && is_near; i++)
			list->rows[i] += list->vector[i % list->n] - list->centroid[i % list->n];
		list_scan(list);
		for (size_t row = 0; row < BLOCK_ROWS; row++)
		{
			double length = sqrt(true_distance(METRIC_L2, list->rows + row * list->n,
											   list->centroid, (int) list->n));
			/* the second term is for float32, which matters if y is 0 */
			double unit = length * list->query.weight / sqrt((double) list->n) +
						  1e-3 * fabs(list_distance(list, row));
			float deviation;
			float estimate = list_refine(list, row, &deviation);
			double noise = 1e-6 * fabs(list_distance(list, row));

			errors_add(&in_block, (list->estimates.estimate[row] - list_distance(list, row)) / unit,
					   (list->estimates.error[row] * list->query.weight + noise) / unit);
			errors_add(&refined, (estimate - list_distance(list, row)) / unit,
					   (deviation + noise) / unit);
		}
	}
	errors_check(&in_block, list, kind, width->in_block);
	if (width->refined > 0)
		errors_check(&refined, list, kind, width->refined);
}

/* Moves all codes to another centroid. */
static void
list_move(List *list, const float *centroid)
{
	float *vector = take(list->n * sizeof(float));

	for (size_t row = 0; row < BLOCK_ROWS; row++)
	{
		DecodeError error;

		CHECK(recode_decode(&list->quantizer, list_code(list, row), list->centroid, vector, &error,
							list->scratch),
			  "%s", list->name);
		recode_encode(&list->quantizer, vector, &error, centroid, list_code(list, row),
					  list->scratch);
	}
	memcpy(list->centroid, centroid, list->n * sizeof(float));
	free(vector);
}

/*
 * Returns the number of rows that three standard deviations of their requantized codes do not
 * cover.
 */
static int
count_broken(List *list)
{
	int broken = 0;

	list_estimate(list);
	for (size_t row = 0; row < BLOCK_ROWS; row++)
	{
		double exact = list_distance(list, row);
		float error;
		float estimate = list_best(list, row, &error);
		BlockQuery query;
		BlockEstimates unused;

		list->query.block.threshold = (float) exact;
		query = recode_block_query(&list->quantizer, &list->query, 3);
		broken +=
			!(fabs(estimate - exact) <=
			  recode_bound(&list->quantizer, &list->query, 3, estimate, error)) ||
			!(distance->scan_block(list->block, list->quantizer.code_size, &query, &unused) >> row &
			  1);
	}
	return broken;
}

/* Bounds that were broken. The errors within a block are correlated, so many lists are added up. */
typedef struct Broken
{
	int rows;
	int by_query[4];
} Broken;

/*
 * The centroid approaches the rows in three steps, each `shift` times as long as a row. The bounds
 * hold for a random query, at the centroid, in the direction of the last step, and at a row.
 */
static void
test_moved(List *list, float shift, Broken *broken)
{
	size_t n = list->n;
	float *path = take(4 * n * sizeof(float));
	const float *queries[] = {list->vector, path, path + n, list->rows};

	for (int b = 0; b < 2; b++, broken->rows += BLOCK_ROWS)
	{
		list_fill(list, GAUSSIAN, 0, 1);
		memcpy(path, list->centroid, n * sizeof(float));
		fill(GAUSSIAN, path + n, 3 * (int) n);
		for (size_t i = n; i < 4 * n; i++)
			path[i] = path[i - n] + path[i] * shift * sqrtf((float) list->dims / (float) n);
		memcpy(list->centroid, path + 3 * n, n * sizeof(float));
		list_scan(list);
		for (size_t step = 3; step-- > 0;)
			list_move(list, path + step * n);
		for (size_t i = 0; i < n; i++)
			path[n + i] = path[i] + (path[n + i] - path[i]) / shift * (b % 2 ? 1.0f : -1.0f);
		for (size_t q = 0; q < LENGTH_OF(queries); q++)
		{
			memmove(list->vector, queries[q], n * sizeof(float));
			broken->by_query[q] += count_broken(list);
		}
	}
	free(path);
}

/* Codes of the longest vectors stay finite, however often they are moved. */
static void
test_moved_often(List *list)
{
	list_fill(list, GAUSSIAN, 0, FASTSCAN_LONGEST / 16);
	list_scan(list);
	for (size_t step = 0; step < 100; step++)
		list_move(list, list->rows + step % BLOCK_ROWS * list->n);
	CHECK(count_broken(list) <= 2, "%s", list->name);
}

/* A row that equals its centroid has no error, whatever the other rows are. */
static void
test_centroid(List *list, float scale)
{
	float deviation;
	float estimate;

	list_fill(list, GAUSSIAN, 1, scale);
	memcpy(list->rows, list->centroid, list->n * sizeof(float));
	list_scan(list);
	estimate = list_refine(list, 0, &deviation);
	CHECK(fabs(estimate - list_distance(list, 0)) <= 1e-5 * list->dims * scale * scale &&
			  estimate == list->estimates.estimate[0] && deviation == 0,
		  "%s, scale %g: %g +- %g, not %g", list->name, scale, estimate, deviation,
		  list_distance(list, 0));
}

/* A power of two changes only the exponents, up to the longest vectors. */
static void
test_scaled(List *list, float scale)
{
	uint64_t seed = random_bits();
	float expected[BLOCK_ROWS];
	float deviation;

	random_state = seed;
	list_fill(list, GAUSSIAN, 1, 1);
	list_scan(list);
	for (size_t row = 0; row < BLOCK_ROWS; row++)
		expected[row] = list_refine(list, row, &deviation) * scale * scale;
	random_state = seed;
	list_fill(list, GAUSSIAN, 1, scale);
	list_scan(list);
	for (size_t row = 0; row < BLOCK_ROWS; row++)
		CHECK(list_refine(list, row, &deviation) == expected[row], "%s, scale %g, row %zu",
			  list->name, scale, row);
}

/* Vectors whose squares underflow give finite estimates. */
static void
test_tiny(List *list, float scale)
{
	list_fill(list, GAUSSIAN, 1, scale);
	list_scan(list);
	for (size_t row = 0; row < BLOCK_ROWS; row++)
	{
		float deviation;
		float estimate = list_refine(list, row, &deviation);

		CHECK(fabsf(estimate) < 1e-30 && deviation < 1e-30, "%s, scale %g: %g +- %g", list->name,
			  scale, estimate, deviation);
	}
}

/* An insert writes its row into a block that has other rows, and a former row in its slot. */
static void
test_overwrite(List *list)
{
	size_t size = list->quantizer.block_size;
	uint8_t *expected = take(size);

	list_fill(list, GAUSSIAN, 0, 1);
	memset(list->block, 0, size);
	list_scan(list);
	memcpy(expected, list->block, size);
	memset(list->block, 255, size);
	for (size_t row = BLOCK_ROWS; row-- > 0;)
		list_encode(list, row);
	CHECK(memcmp(list->block, expected, size) == 0, "%s", list->name);
	free(expected);
}

/* With any codebooks, each group gets its nearest codeword, and the sums are those of these. */
static void
test_pq(size_t group_dims)
{
	size_t ngroups = 24;
	size_t stride = pq_codebook_floats(group_dims);
	float *codebooks = take(ngroups * stride * sizeof(float));
	float *x = take(ngroups * group_dims * sizeof(float));
	float *products = take(ngroups * PANEL_WIDTH * sizeof(float));
	float codewords[24][PANEL_WIDTH][16];
	uint8_t code[24];
	double square = 0;
	double product = 0;
	float sums[2];

	fill(GAUSSIAN, x, (int) (ngroups * group_dims));
	for (size_t g = 0; g < ngroups; g++)
		for (size_t c = 0; c < PANEL_WIDTH; c++)
		{
			fill(GAUSSIAN, codewords[g][c], (int) group_dims);
			for (size_t d = 0; d < group_dims; d++)
				codebooks[g * stride + d * PANEL_WIDTH + c] = codewords[g][c][d];
			codebooks[g * stride + group_dims * PANEL_WIDTH + c] =
				(float) true_distance(METRIC_IP, codewords[g][c], codewords[g][c],
									  (int) group_dims) /
				2;
		}
	pq_encode(codebooks, ngroups * group_dims, group_dims, x, products, code, sums);
	for (size_t g = 0; g < ngroups; g++)
	{
		const float *part = x + g * group_dims;
		const float *chosen = codewords[g][code[g]];

		for (size_t c = 0; c < PANEL_WIDTH; c++)
			CHECK(true_distance(METRIC_L2, part, chosen, (int) group_dims) <=
					  true_distance(METRIC_L2, part, codewords[g][c], (int) group_dims) + 1e-4,
				  "%s: group %zu of %zu dims", distance->name, g, group_dims);
		square -= true_distance(METRIC_IP, chosen, chosen, (int) group_dims);
		product -= true_distance(METRIC_IP, chosen, part, (int) group_dims);
	}
	CHECK(fabs(sums[0] - square) < 1e-5 * square && fabs(sums[1] - product) < 1e-5 * square,
		  "%s: groups of %zu dims", distance->name, group_dims);
	free(codebooks);
	free(x);
	free(products);
}

static void
test_level(bool quick)
{
	static const int dims[] = {3, 100, 1, 17, 64, 768, 16000};
	static const float shifts[] = {0.05f, 0.3f, 10};
	Broken broken[LENGTH_OF(shifts)] = {{0}};

	for (size_t d = 0; d < (quick ? 2 : LENGTH_OF(dims)); d++)
		for (size_t w = 0; w < LENGTH_OF(widths); w++)
			for (size_t m = 0; m < (dims[d] > 2000 ? 1 : LENGTH_OF(metrics)); m++)
			{
				List list = list_open(dims[d], widths[w].bits, metrics[m]);

				random_state = d * 100 + w * 10 + m;
				/* the kinds take turns; with few dimensions, their vectors are mostly equal */
				if (dims[d] < 2000)
					test_estimates(&list, &widths[w], dims[d] < 64 ? GAUSSIAN : (w + m) % KINDS,
								   (d + w + m) % 2);
				test_centroid(&list, 1);
				test_centroid(&list, 0);
				test_scaled(&list, FASTSCAN_LONGEST / 256);
				test_scaled(&list, 0x1p-30f);
				test_tiny(&list, 1e-25f);
				test_tiny(&list, 1e-42f);
				test_overwrite(&list);
				for (size_t s = 0; s < LENGTH_OF(shifts) && dims[d] < 2000; s++)
					test_moved(&list, shifts[s], &broken[s]);
				if (dims[d] == 64 && m < 2)
					test_moved_often(&list);
				list_close(&list);
			}
	for (size_t s = 0; s < LENGTH_OF(shifts); s++)
		for (size_t q = 0; q < LENGTH_OF(broken->by_query); q++)
			CHECK(broken[s].by_query[q] <= 0.005 * broken[s].rows,
				  "%s, shift %g, query %zu: %d of %d bounds broken", distance->name, shifts[s], q,
				  broken[s].by_query[q], broken[s].rows);
	test_pq(8);
	test_pq(16);
}

int
main(int argc, char **argv)
{
	(void) argv;
	for (int level = DISTANCE_PORTABLE; level <= DISTANCE_AVX512; level++)
		if (distance_kernels((DistanceLevel) level) != NULL)
		{
			distance_init((DistanceLevel) level);
			test_level(argc > 1);
		}
	return check_result("fastscan");
}
