/*
 * sample.c: reads a random sample of the table; see sample.h.
 *
 * The sample consists of random blocks, as ANALYZE takes them. They are read by a scan for index
 * builds, which evaluates the index's predicate and expressions. They are read in random order, so
 * a sample that is full early still represents the whole table.
 */
#include "postgres.h"

#include "access/tableam.h"
#include "index/build/sample.h"
#include "miscadmin.h"
#include "quantize/metric.h"
#include "seed.h"
#include "storage/bufmgr.h"
#include "utils/memutils.h"
#include "utils/sampling.h"

/* Number of rows that sample_begin() reads, and their minimum if memory is short. */
#define FIRST_ROWS 2000
#define MIN_SAMPLE_ROWS 16
/*
 * Minimum number of rows that may be taken from one block. It is small because neighboring rows
 * may be similar.
 */
#define MIN_BLOCK_ROWS 16
/* Maximum number of vectors that are taken from one array, which may be similar as well. */
#define ARRAY_VECTORS 4

static void
sample_row(Relation index, ItemPointer tid, Datum *values, bool *isnull, bool alive, void *arg)
{
	BuildSample *sample = arg;
	float *vector = sample->vectors + (Size) sample->n * sample->dims;
	ElementVectors vectors;
	MemoryContext old;

	if (isnull[element_column(index)])
		return;
	sample->seen++;
	if (sample->n == sample->block_end)
		return;
	old = MemoryContextSwitchTo(sample->row_cxt);
	vectors = element_open(sample->type, sample->dims, values[element_column(index)], vector);
	sample->rows_read++;
	sample->vectors_read += Max(vectors.n, 1);
	/* from the middle of equal parts, because the first vector of an array may be special */
	for (int i = 0, n = Min(vectors.n, ARRAY_VECTORS); i < n && sample->n < sample->block_end; i++)
	{
		vectors.buffer = vector + i * sample->dims;
		(void) element_get(&vectors, (2 * i + 1) * vectors.n / (2 * n));
		if (code_metric(sample->type->metric)->is_angular)
			(void) code_normalize(vectors.buffer, sample->dims);
		sample->n++;
	}
	MemoryContextSwitchTo(old);
	MemoryContextReset(sample->row_cxt);
}

/* Rows that are not visible to all are used, too; but a concurrent build uses its snapshot. */
static void
read_blocks(BuildSample *sample, BlockNumber first, BlockNumber n)
{
	table_index_build_range_scan(sample->heap, sample->index, sample->info, false,
								 !sample->info->ii_Concurrent, false, first, n, sample_row, sample,
								 NULL);
}

/* Chooses up to max_blocks random blocks, in random order. */
static void
choose_blocks(BuildSample *sample, uint32 max_blocks)
{
	BlockSamplerData sampler;
	pg_prng_state random = seed_generator(0);

	BlockSampler_Init(&sampler, sample->heap_blocks, max_blocks, pg_prng_uint32(&random));
	sample->blocks = palloc(max_blocks * sizeof(BlockNumber));
	while (BlockSampler_HasMore(&sampler))
	{
		uint32 place = (uint32) pg_prng_uint64_range(&random, 0, sample->nblocks);

		sample->blocks[sample->nblocks] = sample->blocks[place];
		sample->blocks[place] = BlockSampler_Next(&sampler);
		sample->nblocks++;
	}
}

void
sample_extend(BuildSample *sample, double wanted)
{
	uint32 size = (uint32) Max(Min(wanted, sample->max_rows), sample->n);
	uint32 block_rows = Max(MIN_BLOCK_ROWS, 4 * (uint64) size / Max(sample->heap_blocks, 1));

	sample->vectors = repalloc_huge(sample->vectors, size * sample->row_size);
	while (sample->n < size && sample->nread < Min(sample->nblocks, size))
	{
		CHECK_FOR_INTERRUPTS();
		sample->block_end = Min(sample->n + block_rows, size);
		read_blocks(sample, sample->blocks[sample->nread++], 1);
	}
}

double
sample_table_rows(const BuildSample *sample)
{
	return sample->nread > 0 ? sample->seen / sample->nread * sample->heap_blocks : 0.0;
}

double
sample_table_vectors(const BuildSample *sample)
{
	return sample_table_rows(sample) * (sample->vectors_read / Max(sample->rows_read, 1));
}

void
sample_find_rare_rows(BuildSample *sample)
{
	if (sample->n >= MIN_SAMPLE_ROWS || sample->nread == sample->heap_blocks)
		return;
	sample->n = sample->seen = sample->rows_read = sample->vectors_read = 0;
	sample->block_end = Min(FIRST_ROWS, sample->max_rows);
	sample->vectors = repalloc_huge(sample->vectors, sample->block_end * sample->row_size);
	read_blocks(sample, 0, sample->heap_blocks);
	sample->nread = sample->heap_blocks;
}

BuildSample *
sample_begin(Relation heap, Relation index, IndexInfo *info, int dims, Size row_size,
			 double max_rows)
{
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw sample", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);
	BuildSample *sample = palloc(sizeof(BuildSample));

	*sample = (BuildSample){
		.cxt = cxt,
		.row_cxt = AllocSetContextCreate(cxt, "hnsw sample row", ALLOCSET_DEFAULT_SIZES),
		.heap = heap,
		.index = index,
		.info = info,
		.type = element_type(index, dims),
		.dims = dims,
		.row_size = row_size,
		.vectors = palloc(0),
		.max_rows = (uint32) Max(max_rows, MIN_SAMPLE_ROWS),
		.heap_blocks = info != NULL ? RelationGetNumberOfBlocks(heap) : 0,
	};
	choose_blocks(sample, Min(sample->max_rows, sample->heap_blocks));
	MemoryContextSwitchTo(old);
	sample_extend(sample, FIRST_ROWS);
	return sample;
}

bool
sample_has_few_rows(const BuildSample *sample)
{
	return sample_table_rows(sample) < MIN_SAMPLE_ROWS;
}

void
sample_remove_outliers(BuildSample *sample)
{
	float *center = MemoryContextAlloc(sample->cxt, sample->dims * sizeof(float));

	if (!code_metric(sample->type->metric)->is_binary)
		sample->n = code_remove_outliers(sample->vectors, sample->n, sample->dims, center);
}
