/*
 * centroid_list.c: the centroids of RaBitQ codes; see centroid_list.h.
 */
#include <assert.h>
#include <string.h>

#include "quantize/centroid_list.h"
#include "quantize/metric.h"
#include "quantize/quantizer_internal.h"
#include "quantize/rotation.h"

/*
 * A vector takes a later centroid only if its squared radius shrinks to this fraction. So near
 * vectors mostly have the same centroid, and their codes are cheaper to compare.
 */
#define SWITCH_FRACTION 0.8

bool
code_has_centroids(const CodeSpec *spec)
{
	return code_metric(spec->metric)->has_centroid && spec->bits < CODE_BITS_HALF;
}

unsigned
code_count_centroids(const Quantizer *quantizer)
{
	return quantizer->list->n;
}

const float *
code_get_centroid(const Quantizer *quantizer, unsigned number)
{
	return centroid_at(quantizer, number)->vector;
}

size_t
code_centroid_size(const CodeSpec *spec)
{
	return 2 * spec_padded(spec) * sizeof(float);
}

void
code_append_centroid(Quantizer *quantizer, const float *centroid, void *memory)
{
	size_t dims = (size_t) quantizer->spec.dims;
	size_t n = quantizer->padded;
	float *vector = memory;
	float *rotated = vector + n;
	double square = 0;

	assert(quantizer->list->n < CODE_MAX_CENTROIDS);
	memmove(vector, centroid, dims * sizeof(float));
	memset(vector + dims, 0, (n - dims) * sizeof(float));
	memcpy(rotated, vector, n * sizeof(float));
	rotation_apply(quantizer->signs, rotated, n);
	for (size_t i = 0; i < dims; i++)
		square += (double) vector[i] * vector[i];
	quantizer->list->centroids[quantizer->list->n++] = (Centroid){vector, rotated, square};
}

unsigned
code_choose_centroid(const Quantizer *quantizer, const float *vector, double *square)
{
	unsigned chosen = 0;

	for (unsigned i = 0; i < quantizer->list->n; i++)
	{
		double other = code_square_between(vector, code_get_centroid(quantizer, i),
										   (size_t) quantizer->spec.dims);

		if (i == 0 || other < SWITCH_FRACTION * *square)
		{
			*square = other;
			chosen = i;
		}
	}
	return chosen;
}

unsigned
code_centroid_of(const void *code)
{
	return centroid_number(code, offsetof(RabitqFactors, error));
}
