/*
 * ivf_index.c: opens an ivfflat index, and transforms vectors; see ivf_index.h.
 */
#include "postgres.h"

#include <math.h>

#include "index/metapage.h"
#include "ivf/ivf_index.h"
#include "quantize/metric.h"
#include "quantize/pq.h"
#include "quantize/rotation.h"

ASSERT_OFFSET(SegmentHeader, size_class, 24);
ASSERT_OFFSET(SegmentHeader, split_tried, 28);
ASSERT_OFFSET(SegmentHeader, live, 32);
ASSERT_OFFSET(SegmentHeader, killed, 128);
ASSERT_OFFSET(IvfMeta, free, 28);
ASSERT_OFFSET(IvfParams, codebooks, 16);

Size
ivf_params_size(const IndexParams *params)
{
	const CodeSpec *spec = &params->spec;
	FastScanQuantizer quantizer = fastscan_quantizer(
		spec->dims, fastscan_padded(spec->dims, spec->bits), spec->bits, METRIC_L2, NULL);

	return sizeof(IvfParams) +
		   quantizer.dims / quantizer.group_dims * quantizer.codebook_stride * sizeof(float);
}

static SegmentLayout
layout_for(const IvfLevel *level, uint32 capacity)
{
	uint32 nblocks = (capacity + BLOCK_ROWS - 1) / BLOCK_ROWS;
	SegmentLayout layout = {capacity};
	uint32 end;

	layout.bound = sizeof(SegmentHeader) + level->quantizer.dims * sizeof(float);
	/* blocks have floats */
	layout.blocks = INTALIGN(layout.bound + level->bound_size);
	layout.included = layout.blocks + nblocks * level->quantizer.block_size;
	layout.keys = layout.included + nblocks * BLOCK_ROWS * level->included_size;
	end = layout.keys + capacity * level->key_size;
	layout.targets = (end + IVF_TARGET_ALIGN - 1) / IVF_TARGET_ALIGN * IVF_TARGET_ALIGN;
	layout.further = layout.targets + capacity * level->target_size;
	layout.vectors = layout.further + capacity * level->quantizer.further_size;
	layout.end = layout.vectors + capacity * level->vector_size;
	return layout;
}

/* Gives the segments of each size as many slots as fit. */
static void
compute_layouts(IvfLevel *level)
{
	uint32 capacity = 0;

	for (int size_class = 0; size_class < IVF_CLASSES; size_class++)
	{
		while (capacity < IVF_MAX_SLOTS && layout_for(level, capacity + 1).end <=
											   ivf_class_pages(size_class) * PAGE_STREAM_SIZE)
			capacity++;
		level->layouts[size_class] = layout_for(level, capacity);
	}
	Assert(capacity == IVF_MAX_SLOTS);
}

IvfIndex *
ivf_index_create(const IndexParams *params, const IvfParams *code_params)
{
	const CodeSpec *spec = &params->spec;
	IvfIndex *ivf = palloc0(sizeof(IvfIndex));
	Metric metric = code_metric(spec->metric)->is_product ? METRIC_IP : METRIC_L2;

	ivf->params = params;
	ivf->dims = fastscan_padded(spec->dims, spec->bits);
	ivf->leaves.quantizer = fastscan_quantizer(spec->dims, ivf->dims, spec->bits, metric,
											   code_params != NULL ? code_params->codebooks : NULL);
	ivf->leaves.included_size = params->included_size;
	ivf->leaves.target_size = params->is_array ? sizeof(RowTarget) : sizeof(ItemPointerData);
	ivf->leaves.vector_size = params_vector_size(params);
	ivf->inner.target_size = sizeof(ListRef);
	if (params->key_size > 0)
	{
		ivf->leaves.key_size = 1 + params->key_size;
		ivf->inner.key_size = ivf->inner.bound_size = ivf->leaves.bound_size =
			ivf->leaves.key_size + sizeof(ItemPointerData);
	}
	else
		/* a row belongs to the nearest centroid by L2, whatever the index's metric is */
		ivf->inner.quantizer = fastscan_quantizer(spec->dims, ivf->dims,
												  CODE_FINE_BITS_FOR(spec->dims), METRIC_L2, NULL);
	compute_layouts(&ivf->leaves);
	compute_layouts(&ivf->inner);
	ivf->first_block = HNSWC_META_BLOCK + 1 + pages_for(ivf_params_size(params), PAGE_STREAM_SIZE);
	if (code_params == NULL)
		return ivf;
	ivf->scale = code_params->scale;
	ivf->signs = palloc(ivf->dims * sizeof(uint32));
	rotation_signs(code_params->seed, ivf->signs, ivf->dims);
	return ivf;
}

void
ivf_open(Relation index, IndexState *state, const MetaPage *meta)
{
	const CodeSpec *spec = &state->params.spec;
	const IvfParams *code_params;
	OrderedColumns keys;

	ordered_key_open(index, meta->version, &keys);
	state->params.key_size = keys.size;
	META_CHECK_RANGE(version, keys.n > 0 ? VERSION_ORDERED_KEYS : HNSWC_MIN_VERSION,
					 ordered_key_version(index));
	if (!fastscan_has_bits(spec->bits))
		state_raise_no_quantizer(index, meta);
	code_params = metapage_read_params(index, meta, ivf_params_size(&state->params));
	if (!(code_params->scale > 0x1p-200 && code_params->scale < 0x1p200))
		page_corrupted(index, HNSWC_META_BLOCK + 1,
					   "The scale of the vectors is %g, expected 2^-200 to 2^200.",
					   code_params->scale);
	ivf_state(state)->ivf = ivf_index_create(&state->params, code_params);
	ivf_state(state)->ivf->keys = keys;
}

int
ivf_size_class(const IvfLevel *level, uint32 nslots)
{
	int size_class = 0;

	Assert(nslots > 0 && nslots <= IVF_MAX_SLOTS);
	while (level->layouts[size_class].capacity < nslots)
		size_class++;
	return size_class;
}

Size
ivf_part_size(const IvfIndex *ivf)
{
	return Max(Max(Max(ivf->inner.quantizer.block_size, ivf->leaves.quantizer.block_size),
				   ivf->leaves.vector_size),
			   IVF_MAX_SLOTS * sizeof(ListRef));
}

/* Multiplies a vector by a factor, pads it and rotates it. */
static void
rotate(const IvfIndex *ivf, const float *vector, double factor, float *rotated)
{
	size_t dims = ivf->params->spec.dims;

	if (factor == 1)
		memmove(rotated, vector, dims * sizeof(float));
	else
		for (size_t i = 0; i < dims; i++)
			rotated[i] = (float) (vector[i] * factor);
	memset(rotated + dims, 0, (ivf->dims - dims) * sizeof(float));
	rotation_apply(ivf->signs, rotated, ivf->dims);
}

/* Shortening makes no L2 distance greater, so lower bounds of distances remain valid. */
void
ivf_transform(const IvfIndex *ivf, const float *vector, float *transformed)
{
	double length = distance_length(vector, ivf->params->spec.dims);
	bool is_angular = code_metric(ivf->params->spec.metric)->is_angular;

	rotate(ivf, vector, is_angular ? 1 / length : Min(ivf->scale, FASTSCAN_LONGEST / length),
		   transformed);
}

/* A scan of arrays takes the distance of a centroid as that of its leaf's average vector. */
void
ivf_make_routing_vector(const IvfIndex *ivf, float *centroid)
{
	if (code_metric(ivf->params->spec.metric)->is_angular && !ivf->params->is_array)
		(void) code_normalize(centroid, ivf->dims);
}

double
ivf_transform_query(const IvfIndex *ivf, const float *vector, float *transformed)
{
	const MetricProperties *metric = code_metric(ivf->params->spec.metric);
	double length;

	if (!metric->is_product)
	{
		ivf_transform(ivf, vector, transformed);
		return metric->is_angular ? 0.5 : 1 / (ivf->scale * ivf->scale);
	}
	/* the order of inner products does not depend on the query's length */
	length = distance_length(vector, ivf->params->spec.dims);
	length = length > 0 ? length : 1;
	rotate(ivf, vector, 1 / length, transformed);
	return length / ivf->scale;
}
