/*
 * quantizer.c: implements quantizer.h by calling the family of codes that serves the metric and the
 * width. It also reads trained parameters.
 *
 * Parameters are little-endian: a uint64 seed and, for metrics with a centroid, dims floats.
 */
#include <math.h>
#include <string.h>

#include "quantize/quantizer_internal.h"
#include "quantize/pq.h"
#include "quantize/metric.h"
#include "quantize/rotation.h"
#include "quantize/width.h"

static const CodeFamily *
spec_family(const CodeSpec *spec)
{
	if (spec->bits >= CODE_BITS_HALF)
		return &code_copy;
	return code_metrics[spec->metric].has_centroid ? &code_rotated : &code_scalar;
}

size_t
code_size(const CodeSpec *spec)
{
	bool is_binary = code_metrics[spec->metric].is_binary;
	size_t dims = (size_t) spec->dims;

	if (spec->dims < 1 || spec->dims > (is_binary ? CODE_MAX_BINARY_DIMS : CODE_MAX_DIMS))
		return 0;
	if (is_binary)
		return spec->bits == CODE_BITS_EXACT ? CODE_ROUND_UP(dims, 32) / 8 : 0;
	if (spec->bits == CODE_BITS_EXACT && spec->type == ELEMENT_INT8VEC)
		return code_head_size(spec) + CODE_ROUND_UP(dims, 4);
	if (spec->bits == CODE_BITS_1_4 || spec->bits == CODE_BITS_1_2)
		return spec->metric == METRIC_L1
				   ? 0
				   : code_head_size(spec) +
						 CODE_ROUND_UP(groups_size(spec->bits, spec_padded(spec)), 4);
	if (spec->bits != CODE_BITS_HALF && spec->bits != CODE_BITS_EXACT)
	{
		if (spec->bits < 1 || spec->bits > CODE_MAX_PACKED || code_widths[spec->bits].center == 0)
			return 0;
		/* L1 codes of 8 bits are not padded */
		if (spec->metric != METRIC_L1 || spec->bits < 8)
			dims = spec_padded(spec);
	}
	return code_head_size(spec) + CODE_ROUND_UP(dims * (size_t) spec->bits / 8, 4);
}

size_t
code_params_size(const CodeSpec *spec)
{
	return CODE_SEED_SIZE +
		   (code_metrics[spec->metric].has_centroid ? (size_t) spec->dims * sizeof(float) : 0);
}

static uint64_t
load_le(const uint8_t *bytes, size_t size)
{
	uint64_t value = 0;
	size_t i;

	for (i = 0; i < size; i++)
		value |= (uint64_t) bytes[i] << (8 * i);
	return value;
}

void
code_params_centroid(const CodeSpec *spec, const void *params, float *centroid)
{
	const uint8_t *bytes = (const uint8_t *) params + CODE_SEED_SIZE;

	for (size_t i = 0; i < (size_t) spec->dims; i++)
	{
		uint32_t bits = (uint32_t) load_le(bytes + i * sizeof(float), sizeof(float));

		memcpy(&centroid[i], &bits, sizeof(bits));
	}
}

size_t
coder_size(const CodeSpec *spec)
{
	return CODER_HEADER + spec_padded(spec) * (sizeof(uint32_t) + sizeof(float));
}

Coder *
coder_init(void *memory, const CodeSpec *spec, const void *params)
{
	Coder *coder = memory;
	size_t i;

	coder->spec = *spec;
	coder->family = spec_family(spec);
	coder->padded = spec_padded(spec);
	coder->size = code_size(spec);
	coder->centroid_square = 0;
	coder->signs = (uint32_t *) ((char *) memory + CODER_HEADER);
	coder->centroid = (float *) (coder->signs + coder->padded);
	memset(coder->centroid, 0, coder->padded * sizeof(float));
	rotation_signs(load_le(params, CODE_SEED_SIZE), coder->signs, coder->padded);
	if (!code_metrics[spec->metric].has_centroid)
		return coder;
	code_params_centroid(spec, params, coder->centroid);
	for (i = 0; i < (size_t) spec->dims; i++)
		coder->centroid_square += (double) coder->centroid[i] * coder->centroid[i];
	return coder;
}

size_t
coder_scratch_size(const Coder *coder)
{
	/* a vector and its levels */
	return coder->padded * (sizeof(float) + 1);
}

void
coder_encode(const Coder *coder, const float *vector, void *code, void *scratch)
{
	coder->family->encode(coder, vector, code, scratch);
}

void
coder_decode(const Coder *coder, const void *code, float *vector, void *scratch)
{
	coder->family->decode(coder, code, vector, scratch);
}

size_t
code_query_size(const Coder *coder)
{
	return CODE_QUERY_HEADER + coder->padded * (sizeof(float) + 1) + DISTANCE_PADDING;
}

CodeQuery *
coder_query(const Coder *coder, void *memory, const float *vector, void *scratch)
{
	CodeQuery *query = memory;

	*query = (CodeQuery){.coder = coder, .data = (char *) memory + CODE_QUERY_HEADER};
	coder->family->query(query, vector, scratch);
	return query;
}

CodeQuery *
coder_query_code(const Coder *coder, void *memory, const void *code, void *scratch)
{
	CodeQuery *query = memory;

	*query = (CodeQuery){.coder = coder, .data = (char *) memory + CODE_QUERY_HEADER};
	coder->family->query_code(query, code, scratch);
	return query;
}

float
code_distance(const CodeQuery *query, const void *code, float *bound)
{
	float dist;

	query->coder->family->distances(query, &code, 1, &dist, bound);
	return dist;
}

void
code_distances(const CodeQuery *query, const void *const *codes, int n, float *dist, float *bound)
{
	query->coder->family->distances(query, codes, n, dist, bound);
}

bool
code_within_error(const CodeQuery *query, const void *code)
{
	const CodeFamily *family = query->coder->family;

	return family->within_error != NULL && family->within_error(query, code);
}

float
code_rounding(const CodeQuery *query, float estimate)
{
	return query->coder->family->rounding(query, estimate);
}

double
code_measure(const CodeQuery *query, const void *code)
{
	return query->coder->family->measure(query, code);
}

float
code_compressed(double distance)
{
	double magnitude = fabs(distance);

	if (isnan(distance))
		return INFINITY;
	if (magnitude < CODE_LARGE)
		return (float) distance;
	magnitude = CODE_LARGE * pow(magnitude / CODE_LARGE, 0.1);
	return (float) (distance < 0 ? -magnitude : magnitude);
}
