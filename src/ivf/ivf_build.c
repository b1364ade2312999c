/*
 * ivf_build.c: the BuildMethods of ivfflat.
 *
 * 1. k-means on a sample divides the space into cells of some thousand rows. Their centroids are
 *    written as a temporary tree of lists, so that all processes can search them as scans search
 *    the index.
 * 2. Each process finds the cells of its rows, and sorts the rows by cell, with their exact
 *    vectors.
 * 3. The leader reads the rows of one cell at a time, and divides them into leaves by k-means. So
 *    centroids are computed from all rows, and leaves that are near each other are near in the
 *    file.
 * 4. The centroids of the leaves are divided into the lists of the next level in the same way.
 *
 * If the column has arrays, each of their vectors counts as a row here.
 *
 * Half of maintenance_work_mem is for the sample and later for the sort. A quarter each is for the
 * rows of a cell, and for the centroids of leaves that have no parent yet.
 */
#include "postgres.h"

#include <math.h>

#include "index/build/sample.h"
#include "catalog/index.h"
#include "ivf/ivf.h"
#include "ivf/ivf_options.h"
#include "ivf/ivf_partition.h"
#include "ivf/ivf_product.h"
#include "ivf/ivf_renew.h"
#include "ivf/ivf_search.h"
#include "ivf/ivf_split.h"
#include "miscadmin.h"
#include "quantize/kmeans.h"
#include "quantize/metric.h"
#include "quantize/pq.h"
#include "seed.h"
#include "utils/memutils.h"

/*
 * Average number of rows of a cell. Rows at the border of a cell may miss their nearest leaf, but
 * the time for a row is in proportion to the size of its cell.
 */
#define CELL_ROWS 16384
/* Maximum number of cells. A cell and a TID form the key of the sort, which has 63 bits. */
#define MAX_CELLS 32000
#define TID_BITS 48
/* Number of rows of the sample for each cell, and their minimum if memory is short. */
#define SAMPLE_PER_CELL 64
#define MIN_SAMPLE_PER_CELL 4
/* Iterations of k-means for the cells. */
#define CELL_ROUNDS 6
/* Maximum number of centroids that are divided at once. The time grows with its square. */
#define MAX_PENDING_LEAVES (1 << 19)
/* Number of rows with which the codebooks of product quantization are trained. */
#define CODEBOOK_ROWS 4096
/* Vectors are scaled if their length is beyond this factor from 1. */
#define ORDINARY_LENGTH 0x1p20
/* A table with fewer vectors is expected to get most of them after the build. */
#define NEARLY_EMPTY 4096
/*
 * The long rows of this number of cells go to the first of them, so that they share origin leaves.
 * Otherwise each cell would have a nearly empty one, which all searches have to read.
 */
#define LONG_ROW_CELLS 64

typedef struct IvfShared
{
	uint32 ncells;
	double length_limit; /* see ivf_product_sample_limit() */
	pg_atomic_uint64 cell_rows[FLEXIBLE_ARRAY_MEMBER];
} IvfShared;

/* The state of a process. */
typedef struct IvfBuild
{
	IvfStore store;
	IvfShared *shared;
	IvfSearch *search;
	float *vector;
	Quantizer *exact; /* for the vectors in the sort */
	void *code;
	void *scratch;
	RowSort *sort;
	char *data; /* of a row in the sort: its target, its included values and its exact code */
	Size data_size;
} IvfBuild;

/* Returns the memory that a part of the build may use, in bytes. */
static double
memory_part(double fraction)
{
	return fraction * maintenance_work_mem * 1024.0;
}

double
ivf_build_memory(const IvfIndex *ivf, double rows)
{
	return 4 * ivf_entry_memory(ivf) *
		   Max(Min(rows, 2 * CELL_ROWS), Min(rows / IVF_LIST_ROWS, MAX_PENDING_LEAVES));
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

/* Completes the sample, and computes the parameters, the cells and *length_limit from it. */
static KMeans
train(const IndexParams *params, BuildSample *sample, IvfParams *code_params, double *length_limit)
{
	pg_prng_state random = seed_generator(0);
	const IvfIndex *ivf = ivf_index_create(params, NULL);
	double cell_rows = Min(CELL_ROWS, ivf_entries_fitting(ivf, memory_part(0.25)) / 2);
	double wanted = Min(ceil(sample_table_vectors(sample) / cell_rows), MAX_CELLS);
	uint32 ncells;
	KMeans cells;

	sample_extend(sample, Max(wanted * SAMPLE_PER_CELL, CODEBOOK_ROWS));
	sample_remove_outliers(sample);
	code_params->seed = pg_prng_uint64(&random);
	code_params->scale = choose_scale(sample);
	if (params->spec.bits < 0)
		pq_default(code_params->codebooks, ivf->dims, ivf->leaves.quantizer.group_dims);
	*length_limit = INFINITY;
	if (sample->n == 0)
		return (KMeans){0};
	ivf = ivf_index_create(params, code_params);
	for (size_t i = sample->n; i-- > 0;)
		ivf_transform(ivf, sample->vectors + i * sample->dims, sample->vectors + i * ivf->dims);
	*length_limit = ivf_product_sample_limit(ivf, sample->vectors, sample->n);
	ncells = (uint32) Max(Min(wanted, sample->n / MIN_SAMPLE_PER_CELL), 1);
	cells = kmeans_train(sample->vectors, sample->n, ivf->dims, ncells / IVF_LIST_ROWS + 1, ncells,
						 CELL_ROUNDS);
	if (params->spec.bits < 0)
		train_codebooks(ivf, sample, &cells, code_params->codebooks);
	return cells;
}

/* Sets the root of the temporary tree. Its lists stay pending, so that they can be freed. */
static void
set_temporary_root(IvfStore *store, ListRef root)
{
	IvfMeta *meta;
	Buffer buffer = ivf_lock_meta(store, &meta);

	edit_field(store->reader.rel, buffer, &meta->root, root, false);
	page_unlock(buffer);
}

/* Writes the temporary tree. Its lowest level has the numbers of the cells in place of leaves. */
static void
write_cells(Relation index, const float *centroids, uint32 ncells)
{
	IvfStore store;
	IvfEntries *entries;

	ivf_store_init(&store, index, state_get(index), false);
	entries = ivf_entries_create(&store, 1, NULL);
	for (uint32 cell = 0; cell < ncells; cell++)
		ivf_entries_add_list(entries, (ListRef){cell + 1, cell + 1},
							 centroids + cell * store.ivf->dims);
	set_temporary_root(&store, ivf_write_root(entries));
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

static void
ivf_prepare(Relation heap, Relation index, IndexInfo *info, IndexParams *params, BuildPlan *plan)
{
	Size row_size = fastscan_padded(params->spec.dims, params->spec.bits) * sizeof(float);
	BuildSample *sample =
		sample_begin(heap, index, info, params->spec.dims, row_size,
					 Min(memory_part(0.5) / row_size, MAX_CELLS * SAMPLE_PER_CELL));
	MemoryContext old = MemoryContextSwitchTo(sample->cxt);
	IvfParams *code_params = palloc0(ivf_params_size(params));
	double length_limit;
	KMeans cells = train(params, sample, code_params, &length_limit);
	uint32 ncells = cells.ngroups > 0 ? cells.first[cells.ngroups] : 1;
	struct
	{
		MetaPage common;
		IvfMeta own;
	} meta;

	/* the padding and the parameters are the same for 1 to 8 bits */
	if (needs_finer_codes(index, params, sample))
		params->spec.bits = options_default_bits(&params->spec);
	memset(&meta, 0, sizeof(meta));
	metapage_init(&meta.common, params, ivf_params_size(params));
	meta.own.end = meta.common.params_block + pages_for(meta.common.params_size, PAGE_STREAM_SIZE);
	metapage_create(index, plan != NULL ? MAIN_FORKNUM : INIT_FORKNUM, &meta.common, sizeof(meta),
					code_params);
	if (ncells > 1)
		write_cells(index, cells.centroids, ncells);
	MemoryContextSwitchTo(old);
	if (plan != NULL)
		*plan = (BuildPlan){
			.rows = sample_table_rows(sample),
			.shared_size = offsetof(IvfShared, cell_rows) + ncells * sizeof(pg_atomic_uint64),
			.own = memcpy(palloc(sizeof(IvfShared)), &(IvfShared){ncells, length_limit},
						  sizeof(IvfShared)),
		};
	MemoryContextDelete(sample->cxt);
}

static void
ivf_init_shared(BuildProcess *process, const BuildPlan *plan)
{
	IvfShared *shared = process->shared;

	*shared = *(const IvfShared *) plan->own;
	for (uint32 cell = 0; cell < shared->ncells; cell++)
		pg_atomic_init_u64(&shared->cell_rows[cell], 0);
}

static void
ivf_begin_rows(BuildProcess *process)
{
	IvfBuild *build = process->own = palloc0(sizeof(IvfBuild));
	IndexState *state = state_get(process->index);
	CodeSpec spec = state->params.spec;

	ivf_store_init(&build->store, process->index, state, false);
	build->shared = process->shared;
	build->search = ivf_search_create(&build->store);
	build->vector = palloc(ivf_state(state)->ivf->dims * sizeof(float));
	spec.bits = spec.type == ELEMENT_HALFVEC ? CODE_BITS_HALF : CODE_BITS_EXACT;
	build->exact = state_make_quantizer(&spec, NULL);
	build->code = palloc(code_size(&spec));
	build->scratch = palloc(code_scratch_size(build->exact));
	build->sort = process->sort;
	build->data_size =
		ivf_state(state)->ivf->leaves.target_size + state->params.included_size + code_size(&spec);
	build->data = palloc(build->data_size);
}

/*
 * Returns the key by which a row is sorted. The rows of a cell are in an order that looks random.
 */
static int64
sort_key(uint32 cell, RowTarget row)
{
	uint64 number = ((uint64) row.position << 32) + itemptr_encode(&row.tid);

	return (int64) ((uint64) cell << TID_BITS | number * UINT64CONST(0x9E3779B97F4B) << 16 >> 16);
}

/* Finds the cell of a vector of a row, and adds the vector to the sort. */
static void
add_vector(IvfBuild *build, RowTarget row, const float *vector, const char *included)
{
	const IvfLevel *format = &build->store.ivf->leaves;
	Size head = format->target_size + format->included_size;
	uint32 cell = 0;

	if (build->shared->ncells > 1)
	{
		ivf_transform(build->store.ivf, vector, build->vector);
		ivf_search_start(build->search, &(IvfQuery){build->vector, METRIC_L2});
		ivf_descend(build->search, 0, 1);
		cell = build->search->lists[0].block - 1;
		if (distance_length(build->vector, build->store.ivf->dims) > build->shared->length_limit)
			cell -= cell % LONG_ROW_CELLS;
	}
	pg_atomic_fetch_add_u64(&build->shared->cell_rows[cell], 1);
	memcpy(build->data, &row, format->target_size);
	if (included != NULL)
		memcpy(build->data + format->target_size, included, format->included_size);
	code_encode(build->exact, vector, build->code, build->scratch);
	memcpy(build->data + head, build->code, build->data_size - head);
	row_sort_put(build->sort, sort_key(cell, row), build->data, build->data_size);
}

static void
ivf_add_row(BuildProcess *process, const IndexRow *row)
{
	for (int i = 0; i < row->vectors.n; i++)
		add_vector(process->own, (RowTarget){row->tid, (uint16) i}, element_get(&row->vectors, i),
				   row->included);
}

/* Replaces the entries by the next n rows of the sort. */
static void
read_rows(IvfBuild *build, IvfEntries *rows, uint64 n)
{
	Size target_size = rows->format->target_size;
	Size head = target_size + rows->format->included_size;

	for (rows->n = 0; rows->n < n;)
	{
		RowTarget row = {0};
		int64 key;
		const char *data = row_sort_next(build->sort, &key);

		if (data == NULL)
			elog(ERROR, "the sort has too few rows");
		memcpy(build->code, data + head, build->data_size - head);
		code_decode(build->exact, build->code, build->vector, build->scratch);
		memcpy(&row, data, target_size);
		ivf_entries_add_row(rows, row, build->vector, data + target_size);
	}
}

/*
 * Writes the `total` rows of the next cell to leaves. If they do not fit into memory, the first
 * ones are the sample for k-means.
 */
static IvfPartition
write_cell(IvfBuild *build, IvfEntries *rows, uint64 total)
{
	uint32 fitting = ivf_entries_fitting(build->store.ivf, memory_part(0.25));
	IvfPartition partition = {0};

	for (uint64 left = total; left > 0; left -= rows->n)
	{
		read_rows(build, rows, left / ((left + fitting - 1) / fitting));
		if (left == total)
			partition = ivf_partition(rows, (double) total, NULL, 0, IVF_ANY_NUMBER,
									  build->shared->length_limit);
		else
			ivf_partition_add(&partition, rows);
	}
	return partition;
}

/* Writes the entries of leaves to lists, and adds these to `parents`. */
static void
write_parents(IvfEntries *leaves, IvfEntries *parents)
{
	IvfPartition partition = ivf_partition(leaves, leaves->n, NULL, 0, IVF_ANY_NUMBER, INFINITY);

	ivf_entries_add_partition(parents, &partition);
	leaves->n = 0;
}

/* Writes all rows of the sort to leaves, and the levels above them. */
static void
write_tree(IvfBuild *build)
{
	IvfStore *store = &build->store;
	IvfEntries *rows = ivf_entries_create(store, 0, included_columns_open(store->reader.rel, 0));
	IvfEntries *leaves = ivf_entries_create(store, 1, NULL);
	IvfEntries *parents = ivf_entries_create(store, 2, NULL);
	uint32 max_leaves = Min(ivf_entries_fitting(store->ivf, memory_part(0.25)), MAX_PENDING_LEAVES);
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "ivfflat cell", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);
	uint32 nleaves = 0;
	uint64 done = 0;

	for (uint32 cell = 0; cell < build->shared->ncells; cell++)
	{
		uint64 total = pg_atomic_read_u64(&build->shared->cell_rows[cell]);
		IvfPartition partition = write_cell(build, rows, total);

		if (leaves->n > 0 && leaves->n + partition.k > max_leaves)
		{
			nleaves += leaves->n;
			write_parents(leaves, parents);
		}
		ivf_entries_add_partition(leaves, &partition);
		progress_rows(done += total);
		MemoryContextReset(cxt);
	}
	nleaves += leaves->n;
	if (parents->n > 0 && leaves->n > 0)
		write_parents(leaves, parents);
	ivf_set_root(store, ivf_write_root(parents->n > 0 ? parents : leaves), nleaves);
	MemoryContextSwitchTo(old);
}

static void
ivf_write(BuildProcess *process)
{
	IvfBuild *build = process->own;
	double rows = 0;

	for (uint32 cell = 0; cell < build->shared->ncells; cell++)
		rows += (double) pg_atomic_read_u64(&build->shared->cell_rows[cell]);
	progress_expect(rows);
	ivf_free_pending(&build->store);
	write_tree(build);
	row_sort_end(build->sort);
}

const BuildMethods ivf_build_methods = {
	.prepare = ivf_prepare,
	.init_shared = ivf_init_shared,
	.begin_rows = ivf_begin_rows,
	.add_row = ivf_add_row,
	.finish = ivf_write,
};
