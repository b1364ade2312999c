/*
 * quantizer.c: implements quantizer.h by calling the family of codes that serves the metric and the
 * number of bits. It also reads trained parameters.
 *
 * Parameters are little-endian: a uint64 seed and, for metrics with a centroid, dims floats.
 */
#include <math.h>
#include <string.h>

#include "quantize/centroid_list.h"
#include "quantize/metric.h"
#include "quantize/quantizer_internal.h"
#include "quantize/rotation.h"

static const CodeFamily *
spec_family(const CodeSpec *spec)
{
	if (spec->bits >= CODE_BITS_HALF)
		return &exact_family;
	return code_metric(spec->metric)->has_centroid ? &rabitq_family : &scalar_family;
}

size_t
code_size(const CodeSpec *spec)
{
	bool is_binary = code_metric(spec->metric)->is_binary;
	size_t dims = (size_t) spec->dims;

	if (spec->dims < 1 || spec->dims > (is_binary ? CODE_MAX_BINARY_DIMS : CODE_MAX_DIMS))
		return 0;
	if (is_binary)
		return spec->bits == CODE_BITS_EXACT ? CODE_ROUND_UP(dims, 32) / 8 : 0;
	if (spec->bits == CODE_BITS_EXACT && spec->type == ELEMENT_INT8VEC)
		return code_head_size(spec) + CODE_ROUND_UP(dims, 4);
	if (spec->bits != CODE_BITS_HALF && spec->bits != CODE_BITS_EXACT)
	{
		if (spec->bits != 4 && spec->bits != 8)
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
		   (code_metric(spec->metric)->has_centroid ? (size_t) spec->dims * sizeof(float) : 0);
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

/* Reads the centroid from `params` into dims floats. */
static void
read_centroid(const CodeSpec *spec, const void *params, float *centroid)
{
	const uint8_t *bytes = (const uint8_t *) params + CODE_SEED_SIZE;

	for (size_t i = 0; i < (size_t) spec->dims; i++)
	{
		uint32_t bits = (uint32_t) load_le(bytes + i * sizeof(float), sizeof(float));

		memcpy(&centroid[i], &bits, sizeof(bits));
	}
}

size_t
code_quantizer_size(const CodeSpec *spec)
{
	return QUANTIZER_HEADER + spec_padded(spec) * sizeof(uint32_t) + code_centroid_size(spec) +
		   sizeof(CentroidList);
}

Quantizer *
code_quantizer_init(void *memory, const CodeSpec *spec, const void *params)
{
	Quantizer *quantizer = memory;
	float *centroid;

	quantizer->spec = *spec;
	quantizer->family = spec_family(spec);
	quantizer->padded = spec_padded(spec);
	quantizer->size = code_size(spec);
	quantizer->signs = (uint32_t *) ((char *) memory + QUANTIZER_HEADER);
	centroid = (float *) (quantizer->signs + quantizer->padded);
	quantizer->list = (CentroidList *) ((char *) centroid + code_centroid_size(spec));
	quantizer->list->n = 0;
	if (quantizer->family == &exact_family)
		return quantizer;
	rotation_signs(load_le(params, CODE_SEED_SIZE), quantizer->signs, quantizer->padded);
	if (!code_metric(spec->metric)->has_centroid)
		return quantizer;
	read_centroid(spec, params, centroid);
	code_append_centroid(quantizer, centroid, centroid);
	return quantizer;
}

Quantizer *
code_quantizer_for_l2(void *memory, const Quantizer *quantizer)
{
	Quantizer *copy = memory;

	*copy = *quantizer;
	copy->spec.metric = METRIC_L2;
	return copy;
}

size_t
code_scratch_size(const Quantizer *quantizer)
{
	/* a vector and its levels */
	return quantizer->padded * (sizeof(float) + 1);
}

void
code_encode(const Quantizer *quantizer, const float *vector, void *code, void *scratch)
{
	quantizer->family->encode(quantizer, vector, code, scratch);
}

void
code_encode_against(const Quantizer *quantizer, unsigned centroid, const float *vector, void *code,
					void *scratch)
{
	if (centroid == 0)
		code_encode(quantizer, vector, code, scratch);
	else
		rabitq_encode_against(quantizer, centroid, vector, code, scratch);
}

void
code_decode(const Quantizer *quantizer, const void *code, float *vector, void *scratch)
{
	quantizer->family->decode(quantizer, code, vector, scratch);
}

size_t
code_query_size(const Quantizer *quantizer)
{
	if (quantizer->family == &rabitq_family)
		return rabitq_query_size(quantizer);
	return CODE_QUERY_HEADER + quantizer->padded * (sizeof(float) + 1) + DISTANCE_PADDING;
}

/* Initializes the fields that the queries of all families have. */
static CodeQuery *
query_start(const Quantizer *quantizer, void *memory)
{
	CodeQuery *query = memory;

	*query = (CodeQuery){.quantizer = quantizer,
						 .data = (char *) memory + CODE_QUERY_HEADER,
						 .long_radius = INFINITY,
						 .unit = 1};
	return query;
}

CodeQuery *
code_search_query(const Quantizer *quantizer, void *memory, const float *vector, float long_radius,
				  void *scratch)
{
	CodeQuery *query = query_start(quantizer, memory);

	if (quantizer->spec.metric == METRIC_IP)
		query->long_radius = long_radius;
	quantizer->family->query(query, vector, scratch);
	return query;
}

CodeQuery *
code_query(const Quantizer *quantizer, void *memory, const float *vector, void *scratch)
{
	CodeQuery *query = query_start(quantizer, memory);

	quantizer->family->query(query, vector, scratch);
	return query;
}

CodeQuery *
code_query_from_code(const Quantizer *quantizer, void *memory, const void *code, void *scratch)
{
	CodeQuery *query = query_start(quantizer, memory);

	quantizer->family->query_code(query, code, scratch);
	return query;
}

float
code_distance(const CodeQuery *query, const void *code, float *bound)
{
	float dist;

	query->quantizer->family->distances(query, &code, 1, &dist, bound);
	return dist;
}

void
code_distances(const CodeQuery *query, const void *const *codes, int n, float *dist, float *bound)
{
	query->quantizer->family->distances(query, codes, n, dist, bound);
}

CodeCloseness
code_closeness(const CodeQuery *query, const void *code)
{
	const CodeFamily *family = query->quantizer->family;
	CodeCloseness closeness = {0};

	if (family->closeness != NULL)
		closeness = family->closeness(query, code);
	closeness.is_near_duplicate |= closeness.is_within_error;
	return closeness;
}

float
code_rounding(const CodeQuery *query, float estimate)
{
	return query->quantizer->family->rounding(query, estimate);
}

double
code_exact_distance(const CodeQuery *query, const void *code)
{
	return query->quantizer->family->exact_distance(query, code);
}
