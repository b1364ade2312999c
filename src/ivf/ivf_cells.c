/*
 * ivf_cells.c: the first step of a build, in which the leader learns from a small sample.
 *
 * It chooses the parameters of the codes, and divides the space into cells by k-means. A cell is
 * the unit in which leaves are trained, so the time for a row does not grow with the table.
 *
 * Half of maintenance_work_mem is for the sample.
 */
#include "postgres.h"

#include <math.h>

#include "index/build/sample.h"
#include "catalog/index.h"
#include "ivf/ivf.h"
#include "ivf/ivf_build.h"
#include "ivf/ivf_options.h"
#include "ivf/ivf_partition.h"
#include "ivf/ivf_product.h"
#include "ivf/ivf_renew.h"
#include "quantize/kmeans.h"
#include "quantize/metric.h"
#include "quantize/pq.h"
#include "seed.h"
#include "utils/memutils.h"

/*
 * Average number of rows of a cell. The time to train a leaf is in proportion to it. With four
 * times as many, searches of minilm-384 scan as many rows. With a single cell, the build of
 * sift-200k-128 takes 70 % longer.
 */
#define CELL_ROWS 16384
/* Maximum number of cells. It limits the time of this step. */
#define MAX_CELLS 32000
/*
 * Fraction of the vectors with which leaves are trained. It determines the size of the temporary
 * files. With all vectors, searches of minilm-384 scan 5 to 9 % fewer rows.
 */
#define TRAINED_FRACTION (1.0 / 3)
/* Minimum number of these vectors. Small tables can afford to use all. */
#define MIN_TRAINED 32768
/* Number of rows of the sample for each cell, and their minimum if memory is short. */
#define SAMPLE_PER_CELL 64
#define MIN_SAMPLE_PER_CELL 4
/* Iterations of k-means for the cells. */
#define CELL_ROUNDS 6
/* Number of rows with which the codebooks of product quantization are trained. */
#define CODEBOOK_ROWS 4096
/* Vectors are scaled if their length is beyond this factor from 1. */
#define ORDINARY_LENGTH 0x1p20
/* A table with fewer vectors is expected to get most of them after the build. */
#define NEARLY_EMPTY 4096

double
ivf_build_memory(const IvfIndex *ivf, double rows)
{
	return 4 * ivf_entry_memory(ivf) *
		   Max(Min(rows, 2 * CELL_ROWS), Min(rows / IVF_LIST_ROWS, IVF_PENDING_LEAVES));
}

/* Returns the fraction of a table's vectors with which leaves are trained. */
static double
trained_fraction(double vectors)
{
	return Max(MIN_TRAINED / Max(vectors, MIN_TRAINED), TRAINED_FRACTION);
}

double
ivf_build_files(const IvfIndex *ivf, double rows)
{
	CodeSpec spec = ivf_sample_spec(ivf);
	double sample = trained_fraction(rows) * rows * code_size(&spec);
	/* each code is shuffled with the number of its centroid */
	double codes = rows * (sizeof(uint32) + ivf_encoded_size(&ivf->leaves));

	/* the centroids are in a shuffle and in a file of their own */
	return Max(sample, codes) + 2 * rows / IVF_LIST_ROWS * ivf->dims * sizeof(float);
}

/* Returns a power of two that brings the vectors of a sample to an ordinary length. */
static double
choose_scale(const BuildSample *sample)
{
	double length = 0;

	for (uint32 i = 0; i < sample->n; i++)
		length +=
			distance_length(sample->vectors + (Size) i * sample->dims, sample->dims) / sample->n;
	if (length == 0 || (length > 1 / ORDINARY_LENGTH && length < ORDINARY_LENGTH))
		return 1;
	return exp2(-rint(log2(length)));
}

/*
 * Trains the codebooks with the directions of a sample's rows from their cells. Changes the sample.
 */
static void
train_codebooks(const IvfIndex *ivf, BuildSample *sample, const KMeans *cells, float *codebooks)
{
	uint32 step = Max(sample->n / CODEBOOK_ROWS, 1);
	uint32 n = 0;

	for (size_t i = 0; i < sample->n; i += step)
	{
		float *direction = sample->vectors + n * ivf->dims;
		const float *centroid = cells->centroids + cells->owners[i] * ivf->dims;

		for (size_t d = 0; d < ivf->dims; d++)
			direction[d] = sample->vectors[i * ivf->dims + d] - centroid[d];
		n += code_normalize(direction, ivf->dims);
	}
	/* codebooks from few rows would be worse for later rows than the default */
	if (n >= CODEBOOK_ROWS / 4)
		kmeans_train_codebooks(sample->vectors, n, ivf->dims, ivf->leaves.quantizer.group_dims,
							   codebooks);
}

/* Returns the mean of a transformed sample, allocated in `cxt`, or NULL if it is no centroid. */
static float *
sample_mean(const IvfIndex *ivf, const BuildSample *sample, MemoryContext cxt)
{
	const float **vectors = palloc(sample->n * sizeof(float *));
	float *mean = MemoryContextAlloc(cxt, ivf->dims * sizeof(float));

	for (size_t i = 0; i < sample->n; i++)
		vectors[i] = sample->vectors + i * ivf->dims;
	return ivf_ranges_mean(ivf, vectors, sample->n, mean) ? mean : NULL;
}

/*
 * Completes the sample. Sets the parameters, plan->fraction and plan->length_limit from it, and
 * returns cells that fit into the memory of one of `nprocesses`.
 */
static KMeans
train(const IndexParams *params, BuildSample *sample, int nprocesses, IvfParams *code_params,
	  IvfCells *plan)
{
	pg_prng_state random = seed_generator(0);
	const IvfIndex *ivf = ivf_index_create(params, NULL);
	double fraction = trained_fraction(sample_table_vectors(sample));
	double fitting = ivf_entries_fitting(ivf, ivf_process_memory(nprocesses, 0.5));
	double cell_rows = Min(CELL_ROWS, fitting / 2 / fraction);
	double wanted =
		params->nkeys > 0 ? 1 : Min(ceil(sample_table_vectors(sample) / cell_rows), MAX_CELLS);
	uint32 ncells;
	KMeans cells;

	sample_extend(sample, Max(wanted * SAMPLE_PER_CELL, CODEBOOK_ROWS));
	if (sample_has_few_rows(sample))
		sample->n = 0;
	sample_remove_outliers(sample);
	code_params->seed = pg_prng_uint64(&random);
	code_params->scale = choose_scale(sample);
	if (params->spec.bits < 0)
		pq_default(code_params->codebooks, ivf->dims, ivf->leaves.quantizer.group_dims);
	plan->fraction = fraction;
	plan->length_limit = INFINITY;
	plan->centroid = NULL;
	if (sample->n == 0)
		return (KMeans){0};
	ivf = ivf_index_create(params, code_params);
	for (size_t i = sample->n; i-- > 0;)
		ivf_transform(ivf, sample->vectors + i * sample->dims, sample->vectors + i * ivf->dims);
	plan->length_limit = ivf_product_sample_limit(ivf, sample->vectors, sample->n);
	if (params->nkeys > 0)
		plan->centroid = sample_mean(ivf, sample, GetMemoryChunkContext(plan));
	ncells = (uint32) Max(Min(wanted, sample->n / MIN_SAMPLE_PER_CELL), 1);
	cells = kmeans_train(sample->vectors, sample->n, ivf->dims, ncells / IVF_LIST_ROWS + 1, ncells,
						 CELL_ROUNDS);
	if (params->spec.bits < 0)
		train_codebooks(ivf, sample, &cells, code_params->codebooks);
	return cells;
}

/* Writes the temporary tree of the cells. */
static void
write_cells(Relation index, const float *centroids, uint32 ncells)
{
	IvfStore store;
	TreeWriter tree;

	ivf_store_init(&store, index, state_get(index));
	store.reader.skip_wal = true;
	tree = ivf_tree_begin(&store);
	for (uint32 cell = 0; cell < ncells; cell++)
		ivf_tree_add_number(&tree, cell + 1, centroids + cell * store.ivf->dims);
	ivf_tree_end_temporary(&tree);
}

/*
 * Returns true if an index on arrays needs more bits than its default. max_sim() is estimated
 * without error bounds, so it misses many rows if codes with one bit are requantized. Most codes
 * will be requantized if inserts fill the index, and they stay so if VACUUM cannot renew them.
 */
static bool
needs_finer_codes(Relation index, const IndexParams *params, const BuildSample *sample)
{
	return params->is_array && options_of(index)->bits == OPTION_NOT_GIVEN &&
		   (sample_table_vectors(sample) < NEARLY_EMPTY || !ivf_can_renew(index));
}

void
ivf_prepare_cells(Relation heap, Relation index, IndexInfo *info, IndexParams *params,
				  BuildPlan *plan)
{
	Size row_size = fastscan_padded(params->spec.dims, params->spec.bits) * sizeof(float);
	BuildSample *sample =
		sample_begin(heap, index, info, params->spec.dims, row_size,
					 Min(ivf_process_memory(1, 0.5) / row_size, MAX_CELLS * SAMPLE_PER_CELL));
	MemoryContext old = MemoryContextSwitchTo(sample->cxt);
	IvfParams *code_params = palloc0(ivf_params_size(params));
	int nprocesses = plan != NULL ? build_workers(heap, info) + 1 : 1;
	IvfCells *own = MemoryContextAlloc(old, sizeof(IvfCells));
	KMeans cells = train(params, sample, nprocesses, code_params, own);
	IvfMeta lists = {0};
	MetaPage meta;

	/* the padding and the parameters are the same for 1 to 8 bits */
	if (needs_finer_codes(index, params, sample))
		params->spec.bits = options_default_bits(&params->spec);
	metapage_init(&meta, params, ivf_params_size(params));
	meta.version = ordered_key_version(index);
	lists.end = meta.params_block + pages_for(meta.params_size, PAGE_STREAM_SIZE);
	memcpy(meta.kind_fields, &lists, sizeof(lists));
	metapage_create(index, plan != NULL ? MAIN_FORKNUM : INIT_FORKNUM, &meta, code_params);
	own->ncells = cells.ngroups > 0 ? cells.first[cells.ngroups] : 1;
	if (own->ncells > 1)
		write_cells(index, cells.centroids, own->ncells);
	if (plan != NULL)
	{
		own->nblocks = RelationGetNumberOfBlocks(heap);
		own->is_concurrent = info->ii_Concurrent;
		*plan = (BuildPlan){.rows = sample_table_rows(sample), .own = own};
	}
	MemoryContextSwitchTo(old);
	MemoryContextDelete(sample->cxt);
}
