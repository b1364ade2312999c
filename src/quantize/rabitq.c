/*
 * rabitq.c: codes of 4 and 8 bits per dimension for L2, inner product and cosine: RaBitQ and
 * its extended form.
 *
 * c is the centroid, r the length of v - c for a vector v, and o = P(v - c) / r the rotated
 * direction. o is rounded to the point x = u - center of a uniform grid that makes the smallest
 * angle with it. n is the padded number of dimensions. A code is:
 *
 *	offset	size	field
 *	0		4		add			L2: r^2; inner product and cosine: -<v - c, c>
 *	4		4		rescale		g = r / <x, o>, so that g <x, y> estimates r <o, y> for any y
 *	8		4		radius		r
 *	12		4		error		r sqrt(1 / f^2 - 1) / sqrt(n - 1) with f = cos(x, o): the standard
 *							deviation of that estimate for a y of length 1 at a right angle
 *							to o. It also has the number of c; see centroid_number()
 *	16		n*bits/8	levels, packed as distance.h describes
 *
 * A query is a code as well: one of 8 bits if it is made from a vector. So the estimate of
 * p = <v - c, q - c> is an integer dot product of levels, multiplied by both rescales, and
 *
 *		|v - q|^2 = r^2 + |q - c|^2 - 2 p
 *		-<v, q>	  = -<v - c, c> - <q - c, c> - |c|^2 - p
 *
 * p is unbiased over rotations (theorem 3.2 of "RaBitQ") as long as the two rounding errors are
 * independent. They are for all but nearly equal vectors. There, p is limited to +-r |q - c|, since
 * no true product can lie beyond.
 *
 * Both codes need the same centroid. So a query has a view for each centroid that it meets: a copy
 * of the query whose factors and levels are for that centroid.
 *
 * Sections 3.1 to 3.3 of "RaBitQ"; section 3 of the extended paper.
 */
#include <limits.h>
#include <math.h>
#include <string.h>

#include "quantize/quantizer_internal.h"
#include "quantize/rabitq.h"
#include "quantize/rotation.h"
#include "quantize/bits.h"

/* Greatest r. Longer residuals are shortened to it, so that products stay within float32. */
#define LONGEST 0x1p100

/* Standard deviations that make a bound hold with a probability of 0.999. */
#define BOUND_DEVIATIONS 3.1
/* Standard deviations by which code_search_query() lowers an estimate. */
#define FAVOR_DEVIATIONS 2.5
/* A query is scaled if that makes its errors smaller by this factor. */
#define MIN_SCALING_GAIN 1.5
/* Maximum length of a scaled query, relative to the centroid. */
#define MAX_SCALED_LENGTH 10
/*
 * Maximum rounding error of float32 arithmetic, relative to the sum of the terms' absolute values.
 */
#define BOUND_ROUNDING 1e-6
/* Vectors are near-duplicates if they are at most this number of rounding errors apart. */
#define DUPLICATE_ERRORS 1.7
/* With fewer dimensions, errors cancel each other less, so near-duplicates may be farther apart. */
#define DUPLICATE_DIMS 128.0

/* Offset of the factor that has the number of a code's centroid. */
#define NUMBER_OFFSET offsetof(RabitqFactors, error)
/* CodeQuery.centroid of a query that was made from a vector. Only its views have levels. */
#define NO_CENTROID UINT_MAX

/* Follows the levels of a query. After it come the views, each a CodeQuery with its levels. */
typedef struct QueryViews
{
	uint32_t prepared;           /* a bit for each centroid */
	_Alignas(64) float vector[]; /* of the query; scratch memory if that was made from a code */
} QueryViews;

/*
 * The extended paper finds the best scale by visiting every scale at which a level changes. But
 * after the rotation the coordinates are close to Gaussian, and the best of `nscales` attempts
 * comes within a fraction of a percent of it. For the expected best scale, the grid ends `clip`
 * standard deviations from 0, or at the greatest absolute value.
 */
void
rabitq_round(const float *x, int bits, int nscales, size_t n, uint8_t *u, float sums[2])
{
	const BitsProperties *properties = &bits_properties[bits];
	Grid grid = {.center = properties->center,
				 .low = bits == 8 ? 1 : 0,
				 .high = (float) code_top(bits) + 0.5f};
	float clip = properties->clip > 0 ? properties->clip / sqrtf((float) n) : INFINITY;
	float best_scale = 0;
	float best = -1;
	float min;
	float max;
	float end;

	distance->range(x, n, &min, &max);
	end = fminf(clip, fmaxf(max, -min));
	for (int i = 0; i < nscales && properties->scales[i] > 0; i++)
	{
		grid.scale = properties->scales[i] * (grid.high - grid.center) / end;
		distance->grid_levels(x, &grid, n, u, sums);
		if (sums[1] * sums[1] > best * sums[0])
		{
			best = sums[1] * sums[1] / sums[0];
			best_scale = grid.scale;
		}
	}
	if (grid.scale != best_scale)
	{
		grid.scale = best_scale;
		distance->grid_levels(x, &grid, n, u, sums);
	}
}

/*
 * Computes the factors of a vector's code and its levels, one in each byte of u. `bits` may differ
 * from the quantizer's. The vector is multiplied by `times`. x is scratch memory for the padded
 * dimensions.
 */
static RabitqFactors
quantize(const Quantizer *quantizer, const float *centroid, const float *vector, double times,
		 int bits, float *x, uint8_t *u)
{
	size_t dims = (size_t) quantizer->spec.dims;
	size_t n = quantizer->padded;
	RabitqFactors factors = {0};
	double sums[2];
	float products[2];
	double length;
	double radius;

	if (quantizer->spec.metric == METRIC_COSINE)
	{
		length = distance_length(vector, dims);
		times = length > 0 ? 1 / length : 0;
	}
	distance->residual(x, vector, times, centroid, 1, dims, sums);
	length = sqrt(sums[0]);
	radius = fmin(length, LONGEST);
	factors.radius = (float) radius;
	factors.add = code_clamp(quantizer->spec.metric == METRIC_L2 ? radius * radius : -sums[1]);
	if (length <= 0)
	{
		memset(u, (int) bits_properties[bits].center, n);
		return factors;
	}

	distance->residual(x, vector, times, centroid, 1 / length, dims, sums);
	memset(x + dims, 0, (n - dims) * sizeof(float));
	rotation_apply(quantizer->signs, x, n);
	rabitq_round(x, bits, bits == quantizer->spec.bits ? GRID_SCALES : 1, n, u, products);
	factors.rescale = (float) (radius / products[1]);
	/* 1 / f^2 - 1 */
	sums[0] = products[0] / ((double) products[1] * products[1]) - 1;
	factors.error = sums[0] > 0 ? (float) (radius * sqrt(sums[0] / (double) (n - 1))) : 0;
	return factors;
}

void
rabitq_encode_against(const Quantizer *quantizer, unsigned centroid, const float *vector,
					  void *code, void *scratch)
{
	size_t n = quantizer->padded;
	float *x = scratch;
	uint8_t *u = (uint8_t *) (x + n);
	RabitqFactors factors = quantize(quantizer, centroid_at(quantizer, centroid)->vector, vector, 1,
									 quantizer->spec.bits, x, u);

	set_centroid_number(&factors.error, centroid);
	memset(code, 0, quantizer->size);
	memcpy(code, &factors, sizeof(factors));
	distance->pack(u, (uint8_t *) code + sizeof(factors), quantizer->spec.bits, n);
}

static void
rabitq_encode(const Quantizer *quantizer, const float *vector, void *code, void *scratch)
{
	rabitq_encode_against(quantizer, 0, vector, code, scratch);
}

static void
rabitq_decode(const Quantizer *quantizer, const void *code, float *vector, void *scratch)
{
	size_t n = quantizer->padded;
	float *x = scratch;
	uint8_t *u = (uint8_t *) (x + n);
	RabitqFactors factors;
	const float *centroid = centroid_at(quantizer, centroid_number(code, NUMBER_OFFSET))->vector;
	double square = 0;
	double scale;

	memcpy(&factors, code, sizeof(factors));
	distance->unpack((const uint8_t *) code + sizeof(factors), u, quantizer->spec.bits, n);
	for (size_t i = 0; i < n; i++)
	{
		x[i] = (float) u[i] - bits_properties[quantizer->spec.bits].center;
		square += x[i] * x[i];
	}
	rotation_undo(quantizer->signs, x, n);

	/* scale the levels so that x becomes the projection of the residual on x */
	scale = factors.rescale > 0
				? (double) factors.radius / factors.rescale * factors.radius / square
				: 0;
	for (size_t i = 0; i < (size_t) quantizer->spec.dims; i++)
		vector[i] = code_clamp(centroid[i] + scale * x[i]);
}

/*
 * Fills in a query from the factors and levels of a code. Its number of bits may differ from the
 * quantizer's.
 */
static void
query_levels(CodeQuery *query, const RabitqFactors *factors, const uint8_t *levels, int bits)
{
	const Quantizer *quantizer = query->quantizer;
	int32_t sum = distance->center(levels, query->data, bits, quantizer->padded);

	view_signs(query)->q = NULL;
	query->radius = factors->radius;
	query->error = fabsf(factors->error);
	query->add = factors->add - centroid_at(quantizer, query->centroid)->square;
	if (quantizer->spec.metric == METRIC_COSINE)
		query->add += 1;
	/* center() doubles levels of less than 8 bits */
	query->scale = bits == 8 ? factors->rescale : 0.5f * factors->rescale;
	query->offset = -bits_properties[quantizer->spec.bits].center * (float) sum * query->scale;
}

/*
 * Errors grow with the query's distance from the centroid, but inner products have the same order
 * for each positive multiple of the query. Returns the divisor with which errors are least.
 */
static double
best_unit(const Quantizer *quantizer, const Centroid *centroid, const float *vector, float *x)
{
	size_t dims = (size_t) quantizer->spec.dims;
	double square = centroid->square;
	double length = distance_length(vector, dims);
	double sums[2];
	double product;
	double unit;
	double scaled;

	if (!(square > 0 && length > 0))
		return 1;
	distance->residual(x, vector, 1, centroid->vector, 1, dims, sums);
	product = sums[1] + square;
	unit = fmax(product / square, length / sqrt(square) / MAX_SCALED_LENGTH);
	scaled = length * length - 2 * unit * product + unit * unit * square;
	return MIN_SCALING_GAIN * MIN_SCALING_GAIN * scaled < sums[0] ? unit : 1;
}

/* Returns the bytes of a query or a view with its levels. */
static inline size_t
view_size(const Quantizer *quantizer)
{
	return CODE_QUERY_HEADER + SIGN_QUERY_HEADER + 2 * view_levels_size(quantizer);
}

size_t
rabitq_query_size(const Quantizer *quantizer)
{
	return (1 + CODE_MAX_CENTROIDS) * view_size(quantizer) + sizeof(QueryViews) +
		   quantizer->padded * sizeof(float);
}

static void
begin_views(CodeQuery *query, unsigned own_centroid)
{
	query->centroid = own_centroid;
	query->views = (QueryViews *) ((char *) query + view_size(query->quantizer));
	query->views->prepared = 0;
}

/* Completes a view of a query that was made from a vector. x and u are as in quantize(). */
static void
view_from_vector(CodeQuery *view, const float *vector, float *x, uint8_t *u)
{
	const Centroid *centroid = centroid_at(view->quantizer, view->centroid);
	RabitqFactors factors;

	if (view->long_radius < INFINITY)
		view->unit = best_unit(view->quantizer, centroid, vector, x);
	factors = quantize(view->quantizer, centroid->vector, vector, 1 / view->unit, 8, x, u);
	query_levels(view, &factors, u, 8);
}

/* Sets y to scale * levels + s. Compilers vectorize the inner loop, because its length is fixed. */
static void
shift_levels(float *restrict y, const int8_t *restrict levels, float scale, const float *restrict s,
			 size_t n)
{
	for (size_t block = 0; block < n; block += CODE_BLOCK)
		for (size_t i = 0; i < CODE_BLOCK; i++)
			y[block + i] = scale * levels[block + i] + s[block + i];
}

/*
 * Completes a view of a query that was made from a code. That needs no rotation: if y is the code's
 * estimate of its rotated residual, and s the rotated difference of the centroids, the view's
 * residual is y + s. The arguments s and u are scratch memory for the padded dimensions.
 */
static void
view_from_code(CodeQuery *view, const CodeQuery *query, float *s, uint8_t *u)
{
	const Centroid *from = centroid_at(query->quantizer, query->centroid);
	const Centroid *to = centroid_at(query->quantizer, view->centroid);
	size_t n = query->quantizer->padded;
	float *shifted = query->views->vector;
	double shift = distance->subtract(s, from->rotated, 1, to->rotated, n); /* |s|^2 */
	RabitqFactors factors = {.error = query->error};
	double along;  /* <y, s> */
	double square; /* |y + s|^2 */
	float products[2];

	shift_levels(shifted, query->data, query->scale, s, n);
	along = distance->sum(METRIC_IP, elements_floats(shifted), elements_floats(s), n) - shift;
	square = distance->sum(METRIC_IP, elements_floats(shifted), elements_floats(shifted), n);
	/* y is longer than the true residual, so the new radius is computed from the old one */
	factors.radius =
		code_clamp(sqrt(fmax((double) query->radius * query->radius + 2 * along + shift, 0)));
	if (square > 0 && code_can_estimate(square))
	{
		rabitq_round(shifted, 8, 1, n, u, products);
		factors.rescale = (float) (square / products[1]);
	}
	else
		memset(u, (int) bits_properties[8].center, n);
	query_levels(view, &factors, u, 8);
	view->add = query->add + along + (from->square - to->square + shift) / 2;
}

/* Prepares a view. It is not inlined, so that only first uses pay for its large stack frame. */
static __attribute__((noinline)) void
prepare_view(CodeQuery *view, const CodeQuery *query, unsigned centroid)
{
	_Alignas(64) float x[CODE_MAX_DIMS];
	_Alignas(64) uint8_t u[CODE_MAX_DIMS];

	*view = *query;
	view->data = (char *) view + CODE_QUERY_HEADER;
	view->centroid = centroid;
	if (query->centroid == NO_CENTROID)
		view_from_vector(view, query->views->vector, x, u);
	else
		view_from_code(view, query, x, u);
	query->views->prepared |= 1u << centroid;
}

inline const CodeQuery *
rabitq_view(const CodeQuery *query, unsigned number)
{
	const Quantizer *quantizer = query->quantizer;
	CodeQuery *view;

	if (number == query->centroid)
		return query;
	number = known_number(quantizer, number);
	view = (CodeQuery *) ((char *) (query->views->vector + quantizer->padded) +
						  number * view_size(quantizer));
	if (!(query->views->prepared & 1u << number))
		prepare_view(view, query, number);
	return view;
}

static void
rabitq_query(CodeQuery *query, const float *vector, void *scratch)
{
	(void) scratch;
	begin_views(query, NO_CENTROID);
	memcpy(query->views->vector, vector, (size_t) query->quantizer->spec.dims * sizeof(float));
}

static void
rabitq_query_code(CodeQuery *query, const void *code, void *scratch)
{
	const Quantizer *quantizer = query->quantizer;
	RabitqFactors factors;

	(void) scratch;
	begin_views(query, known_number(quantizer, centroid_number(code, NUMBER_OFFSET)));
	memcpy(&factors, code, sizeof(factors));
	query_levels(query, &factors, (const uint8_t *) code + sizeof(factors), quantizer->spec.bits);
}

/* Returns the product of the levels of a code and a query. */
static inline float
levels_product(const CodeQuery *query, const void *code)
{
	const Quantizer *quantizer = query->quantizer;
	const uint8_t *levels = (const uint8_t *) code + sizeof(RabitqFactors);

	return (float) distance->dot(levels, query->data, quantizer->spec.bits, quantizer->padded);
}

/* Returns the estimated product of two residuals, from that of their levels. */
static inline double
residual_product(const CodeQuery *query, const RabitqFactors *factors, float levels)
{
	float product = query->scale * levels + query->offset;
	double limit = (double) factors->radius * query->radius;
	double p = (double) factors->rescale * product;

	p = p < limit ? p : limit;
	return p > -limit ? p : -limit;
}

/*
 * Returns the maximum error of an estimated product of residuals p: a multiple of its standard
 * deviation. Both codes' rounding errors are spread by the rotation. Equations 14 and 16 of
 * "RaBitQ".
 */
static double
product_error(const CodeQuery *query, const RabitqFactors *factors, double p)
{
	const Quantizer *quantizer = query->quantizer;
	double radius = factors->radius;
	double other = query->radius;
	double error = fabsf(factors->error);
	double spread = error * error * (double) (quantizer->padded - 1); /* r^2 (1 / f^2 - 1) */
	double product = fabs(p) - error * other;
	double cosine = 0;
	double angle;
	double bound;

	/*
	 * angle = 1 - cosine^2 of the angle between the residuals, from a lower limit of the cosine:
	 * only the part of one residual at a right angle to the other contributes to the error
	 */
	if (product > 0 && radius > 0 && other > 0)
		cosine = product / radius / other;
	angle = cosine < 1 ? 1 - cosine * cosine : 0;
	bound = BOUND_DEVIATIONS *
			sqrt(error * error * other * other * angle +
				 (double) query->error * query->error * (radius * radius * angle + spread));
	/* a rotation of few dimensions spreads rounding errors less evenly than the variance assumes */
	if (quantizer->spec.dims < CODE_FEW_DIMS)
		bound *= sqrt(CODE_FEW_DIMS / (double) quantizer->spec.dims);
	return bound;
}

/* As in product_error(), only the part of the query at a right angle to the vector counts. */
static inline double
favor_of(const CodeQuery *query, const RabitqFactors *factors, double p)
{
	double along;

	if (!(factors->radius > query->long_radius))
		return 0;
	along = p / factors->radius;
	return FAVOR_DEVIATIONS * fabsf(factors->error) *
		   sqrt(fmax((double) query->radius * query->radius - along * along, 0));
}

float
code_favor(const CodeQuery *query, const void *code)
{
	double p;

	if (query->quantizer->family != &rabitq_family || !(query->long_radius < INFINITY))
		return 0;
	query = rabitq_view(query, centroid_number(code, NUMBER_OFFSET));
	p = residual_product(query, code, levels_product(query, code));
	return code_clamp(query->unit * favor_of(query, code, p));
}

/*
 * Returns the bound of the estimated distance d, which was computed from the product of residuals
 * p.
 */
static float
distance_bound(const CodeQuery *query, const RabitqFactors *factors, double p, double d)
{
	bool is_l2 = query->quantizer->spec.metric == METRIC_L2;
	double radius = factors->radius;
	double other = query->radius;
	double terms =
		is_l2 ? radius * radius + other * other : fabs((double) factors->add) + fabs(query->add);
	double error = fmin(product_error(query, factors, p), radius * other - p) * (is_l2 ? 2 : 1);

	return code_compressed_bound(d, query->unit * (fmax(error - favor_of(query, factors, p), 0) +
												   BOUND_ROUNDING * (terms + fabs(p))));
}

/* Does the work of code_distances() for codes that have the centroid of the view `query`. */
static void
view_distances(const CodeQuery *query, const void *const *codes, int n, float *dist, float *bound)
{
	bool is_l2 = query->quantizer->spec.metric == METRIC_L2;
	bool is_search = query->long_radius < INFINITY;
	double radius = query->radius;

	/* a loop of its own, so that the CPU can overlap the calls */
	for (int i = 0; i < n; i++)
		dist[i] = levels_product(query, codes[i]);
	for (int i = 0; i < n; i++)
	{
		RabitqFactors factors;
		double p;
		double d;

		memcpy(&factors, codes[i], sizeof(factors));
		p = residual_product(query, &factors, dist[i]);
		d = is_l2 ? (double) factors.radius * factors.radius + radius * radius - 2 * p
				  : (double) factors.add + query->add - p;
		if (is_l2 && d < 0)
			d = 0;
		if (is_search)
			d = query->unit * (d - favor_of(query, &factors, p));
		dist[i] = fabs(d) < CODE_LARGE ? (float) d : code_compressed(d);
		if (bound != NULL)
			bound[i] = distance_bound(query, &factors, p, d);
	}
}

static void
rabitq_distances(const CodeQuery *query, const void *const *codes, int n, float *dist, float *bound)
{
	for (int i = 0, run; i < n; i += run)
	{
		run = centroid_run(codes + i, n - i, NUMBER_OFFSET);
		view_distances(rabitq_view(query, centroid_number(codes[i], NUMBER_OFFSET)), codes + i, run,
					   dist + i, bound != NULL ? bound + i : NULL);
	}
}

/* Compares the estimated squared L2 distance between the residuals with errors, for all metrics. */
static CodeCloseness
rabitq_closeness(const CodeQuery *query, const void *code)
{
	RabitqFactors factors;
	double rounding; /* length of the code's rounding error */
	double square;
	double p;

	memcpy(&factors, code, sizeof(factors));
	query = rabitq_view(query, centroid_number(code, NUMBER_OFFSET));
	p = residual_product(query, &factors, levels_product(query, code));
	square =
		(double) factors.radius * factors.radius + (double) query->radius * query->radius - 2 * p;
	rounding = fabsf(factors.error) * sqrt((double) query->quantizer->padded);
	return (CodeCloseness){
		.is_within_error = square <= 2 * product_error(query, &factors, p),
		.is_near_duplicate = square <= DUPLICATE_ERRORS * DUPLICATE_ERRORS * rounding * rounding *
										   fmax(DUPLICATE_DIMS / query->quantizer->spec.dims, 1),
	};
}

const CodeFamily rabitq_family = {
	.encode = rabitq_encode,
	.decode = rabitq_decode,
	.query = rabitq_query,
	.query_code = rabitq_query_code,
	.distances = rabitq_distances,
	.closeness = rabitq_closeness,
};
