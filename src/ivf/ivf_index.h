/*
 * ivf_index.h: an opened ivfflat index: how its vectors are transformed and encoded.
 *
 * Centroids and codes are computed from transformed vectors: normalized for the cosine distance,
 * multiplied by IvfParams.scale, shortened to FASTSCAN_LONGEST, padded with zeros, and rotated.
 * There only two metrics are left. Cosine and Hamming distances are multiples of the squared L2
 * distance.
 */
#ifndef HNSWC_IVF_INDEX_H
#define HNSWC_IVF_INDEX_H

#include "postgres.h"

#include "index/state.h"
#include "ivf/ivf_format.h"
#include "quantize/fastscan.h"

/* The format of the leaves, or of the inner lists. */
typedef struct IvfLevel
{
	FastScanQuantizer quantizer; /* all zeros if the entries have no codes */
	uint32 bound_size;           /* bytes of a list's bound; 0 without key columns */
	uint32 included_size;        /* bytes per slot, as the following three */
	uint32 key_size;
	uint32 target_size;
	uint32 vector_size;
	SegmentLayout layouts[IVF_CLASSES];
} IvfLevel;

typedef struct IvfIndex
{
	const IndexParams *params;
	size_t dims; /* padded */
	double scale;
	uint32 *signs; /* of the rotation */
	IvfLevel leaves;
	IvfLevel inner;
	OrderedColumns keys;
	BlockNumber first_block; /* of the first segment */
} IvfIndex;

/* An opened ivfflat index. */
typedef struct IvfState
{
	IndexState common;
	IvfIndex *ivf;
} IvfState;

/* Returns the whole state of an ivfflat index. */
static inline IvfState *
ivf_state(const IndexState *state)
{
	Assert(state->params.kind->state_size == sizeof(IvfState));
	return (IvfState *) state;
}

/* Returns the size of IvfParams for an index, in bytes. */
extern Size ivf_params_size(const IndexParams *params);

/*
 * Returns a new IvfIndex, allocated in the current context. It refers to its arguments. Without
 * `code_params`, it can only be asked for sizes.
 */
extern IvfIndex *ivf_index_create(const IndexParams *params, const IvfParams *code_params);

/* IndexKind.open */
extern void ivf_open(Relation index, IndexState *state, const MetaPage *meta);

/* Returns the format of the lists of a level. */
static inline const IvfLevel *
ivf_level(const IvfIndex *ivf, int level)
{
	return level == 0 ? &ivf->leaves : &ivf->inner;
}

/* Returns true if the index has key columns, so that its lists are ordered by keys. */
static inline bool
ivf_is_ordered(const IvfIndex *ivf)
{
	return ivf->leaves.key_size > 0;
}

/* Returns true if the leaves have the vectors of their rows. */
static inline bool
ivf_has_exact_vectors(const IvfIndex *ivf)
{
	return ivf->params->rerank == RERANK_INDEX;
}

/* Returns the smallest size class of a segment with this number of slots, at most IVF_MAX_SLOTS. */
extern int ivf_size_class(const IvfLevel *level, uint32 nslots);

/* Returns a size that is enough for a block, a row's further bits or vector, or all targets. */
extern Size ivf_part_size(const IvfIndex *ivf);

/* Transforms the vector of a row into ivf->dims floats. The two may have the same address. */
extern void ivf_transform(const IvfIndex *ivf, const float *vector, float *transformed);

/*
 * Converts a list's centroid to its routing vector, in place. Rows and queries choose lists by
 * their distances from these vectors. See "Routing vectors" in the README.
 */
extern void ivf_make_routing_vector(const IvfIndex *ivf, float *centroid);

/*
 * Transforms the vector of a query. Returns the factor that converts distances between transformed
 * vectors into those of the index (for L2, their squares).
 */
extern double ivf_transform_query(const IvfIndex *ivf, const float *vector, float *transformed);

#endif /* HNSWC_IVF_INDEX_H */
