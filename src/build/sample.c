/*
 * sample.c: reads a sample of the table. From it come the centroid of the codes, the clusters for
 * placing rows on pages, and the lists of ivfflat.
 *
 * The sample consists of random blocks, as ANALYZE takes them. They are read by a scan for index
 * builds, which evaluates the index's predicate and expressions. They are read in random order, so
 * a sample that is full early still represents the whole table. For an empty table the centroid is
 * zero: codes are valid, but less accurate.
 *
 * Outliers are ignored: rows that are far from nearly all of the sample would move the centroid,
 * and would get clusters of their own.
 */
#include "postgres.h"

#include <math.h>

#include "access/detoast.h"
#include "access/heaptoast.h"
#include "access/htup_details.h"
#include "access/tableam.h"
#include "build/build.h"
#include "cacheline.h"
#include "miscadmin.h"
#include "quantize/metric.h"
#include "seed.h"
#include "utils/sampling.h"

#define SAMPLE_ROWS 2000
#define MIN_SAMPLE_ROWS 16
/* The sample may take 1 / SAMPLE_MEMORY_DIVISOR of maintenance_work_mem. */
#define SAMPLE_MEMORY_DIVISOR 4
/*
 * Minimum number of rows that may be taken from one block. It is small because neighboring rows
 * may be similar.
 */
#define BLOCK_ROWS 16
/* Number of sample rows per cluster. */
#define CLUSTER_SAMPLE_ROWS 8
/*
 * Number of element pages per cluster. Each cluster leaves about half a page unused, which is 1 %
 * with this value.
 */
#define CLUSTER_PAGES 48
/*
 * Maximum number of clusters, so that finding a row's cluster is cheap compared with inserting the
 * row.
 */
#define MAX_CLUSTERS 4096
/*
 * Rounds of k-means for placing rows. More rounds hardly move the centroids and do not fill pages
 * better.
 */
#define PLACE_ROUNDS 3
/*
 * Sample for the lists of ivfflat: rows per list, and minimum for all lists, as in pgvector; rounds
 * of k-means. The sample may take maintenance_work_mem / LISTS_MEMORY_DIVISOR, since the build
 * needs little other memory.
 */
#define LIST_SAMPLE_ROWS 50
#define MIN_LISTS_SAMPLE 10000
#define LISTS_MEMORY_DIVISOR 1.25
/* Fraction of the estimated number of rows that a build relies on. */
#define SURE_ROWS 0.99
/* The row map has room for the greatest offset in the sample plus 1 / SPARE_OFFSETS of it. */
#define SPARE_OFFSETS 8
/*
 * Vector pages that are being filled may take 1 / BUFFERS_DIVISOR of shared buffers, because
 * vectors are written row by row.
 */
#define BUFFERS_DIVISOR 4

struct BuildSample
{
	MemoryContext cxt;
	MemoryContext row_cxt;
	const ElementType *type;
	int dims;
	float *vectors;
	bool is_of_nothing; /* empty sample, for the init fork of an unlogged index */
	uint32 n;           /* rows in the sample */
	/* Number of rows without outliers, which come first. Set when all rows have been read. */
	uint32 nordinary;
	uint32 size;             /* rows for which `vectors` has room */
	uint32 max_rows;         /* maximum number of rows */
	double seen;             /* rows to be indexed in all blocks read so far */
	OffsetNumber max_offset; /* greatest offset of these rows */
	BlockNumber heap_blocks;
	BlockNumber *blocks; /* chosen, in random order */
	uint32 nblocks;
	uint32 nread;      /* blocks read so far */
	uint32 block_rows; /* maximum number of rows to take from a block */
	uint32 block_end;  /* the current block is finished when n reaches this */
};

static void
sample_row(Relation index, ItemPointer tid, Datum *values, bool *isnull, bool alive, void *arg)
{
	BuildSample *sample = arg;
	float *vector = sample->vectors + (Size) sample->n * sample->dims;
	MemoryContext old;

	if (isnull[element_column(index)])
		return;
	sample->seen++;
	sample->max_offset = Max(sample->max_offset, ItemPointerGetOffsetNumberNoCheck(tid));
	if (sample->n == sample->block_end)
		return;
	old = MemoryContextSwitchTo(sample->row_cxt);
	if (element_read(sample->type, sample->dims, values[element_column(index)], vector))
	{
		if (code_metric(sample->type->metric)->is_angular)
			(void) code_normalize(vector, sample->dims);
		sample->n++;
	}
	MemoryContextSwitchTo(old);
	MemoryContextReset(sample->row_cxt);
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

/*
 * Reads blocks until the sample has `wanted` rows, or as many as memory and the table allow. Reads
 * at most `wanted` blocks.
 */
static void
sample_extend(BuildSample *sample, Relation heap, Relation index, IndexInfo *info, uint32 wanted)
{
	wanted = Min(wanted, sample->max_rows);
	if (wanted > sample->size)
	{
		sample->vectors =
			repalloc_huge(sample->vectors, (Size) wanted * sample->dims * sizeof(float));
		sample->size = wanted;
	}
	while (sample->n < sample->size && sample->nread < Min(sample->nblocks, sample->size))
	{
		CHECK_FOR_INTERRUPTS();
		sample->block_end = Min(sample->n + sample->block_rows, sample->size);
		/*
		 * Rows that are not visible to all are used, too, but a concurrent build uses its snapshot.
		 */
		table_index_build_range_scan(heap, index, info, false, !info->ii_Concurrent, false,
									 sample->blocks[sample->nread++], 1, sample_row, sample, NULL);
	}
}

/* Returns the estimated size of a vector within its heap tuple, in bytes. */
static Size
vector_width(const BuildSample *sample)
{
	Size size = (Size) sample->dims * sample->type->width;

	if (code_metric(sample->type->metric)->is_binary)
		size = sample->dims / BITS_PER_BYTE;
	if (sample->type->sketch_dims > 0 || size > TOAST_TUPLE_TARGET)
		return TOAST_POINTER_SIZE;
	return size;
}

/*
 * Estimates the greatest number of rows on a page of a table that is still empty. Values of
 * variable length are assumed to be short.
 */
static int
expected_offsets(const BuildSample *sample, Relation heap, Relation index)
{
	TupleDesc columns = RelationGetDescr(heap);
	Oid type = TupleDescAttr(RelationGetDescr(index), element_column(index))->atttypid;
	Size width = MAXALIGN(SizeofHeapTupleHeader);

	for (int i = 0; i < columns->natts; i++)
	{
		Form_pg_attribute column = TupleDescAttr(columns, i);

		if (column->attisdropped)
			continue;
		if (column->attlen > 0)
			width += column->attlen;
		else
			width += column->atttypid == type ? vector_width(sample) : 1;
	}
	return (BLCKSZ - SizeOfPageHeaderData) / (MAXALIGN(width) + sizeof(ItemIdData));
}

int
build_map_stride(const BuildSample *sample, Relation heap, Relation index)
{
	int limit = sample->max_offset > 0 ? sample->max_offset : expected_offsets(sample, heap, index);

	return Min(limit + Max(limit / SPARE_OFFSETS, 1), MaxHeapTuplesPerPage);
}

/* Returns the estimated number of rows to be indexed. */
static double
sample_table_rows(const BuildSample *sample)
{
	return sample->nread > 0 ? sample->seen / sample->nread * sample->heap_blocks : 0.0;
}

/* Returns the number of clusters for placing rows. */
static uint32
count_clusters(const BuildSample *sample, const PageLayout *layout)
{
	double pages = sample_table_rows(sample) / layout->slots_per_page;
	/* rows that do not fit into memory are not placed by cluster */
	double in_memory = (double) maintenance_work_mem * 1024 / BLCKSZ;
	double run = (double) layout->slots_per_page * layout->vector_size / PAGE_STREAM_SIZE + 1;
	double limit = Min(NBuffers / BUFFERS_DIVISOR / run, MAX_CLUSTERS);

	/* a page with one slot has no place for a neighbor */
	if (layout->slots_per_page < 2)
		return 1;
	return (uint32) Min(Min(pages, in_memory) / CLUSTER_PAGES, limit);
}

uint32
lists_sample_size(const CodeSpec *spec, uint32 nlists, double memory)
{
	double limit = memory / LISTS_MEMORY_DIVISOR / (spec->dims * sizeof(float));

	return (uint32) Min(Max(nlists * LIST_SAMPLE_ROWS, MIN_LISTS_SAMPLE),
						Max(limit, MIN_SAMPLE_ROWS));
}

double
build_sample_bytes(const IndexShape *shape, double rows)
{
	Assert(shape->nlists > 0);
	return Min(rows, lists_sample_size(&shape->spec, shape->nlists, INFINITY)) * shape->spec.dims *
		   sizeof(float) * LISTS_MEMORY_DIVISOR;
}

BuildSample *
build_sample(Relation heap, Relation index, IndexInfo *info, const IndexShape *shape)
{
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw sample", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);
	BuildSample *sample = palloc0(sizeof(BuildSample));
	Size row_size = shape->spec.dims * sizeof(float);
	double memory = maintenance_work_mem * 1024.0;

	sample->cxt = cxt;
	sample->row_cxt = AllocSetContextCreate(cxt, "hnsw sample row", ALLOCSET_DEFAULT_SIZES);
	sample->type = element_type(index, shape->spec.dims);
	sample->dims = shape->spec.dims;
	sample->is_of_nothing = heap == NULL;
	sample->max_rows =
		shape->nlists > 0
			? lists_sample_size(&shape->spec, shape->nlists, memory)
			: (uint32) Min(Max(memory / SAMPLE_MEMORY_DIVISOR / row_size, MIN_SAMPLE_ROWS),
						   MAX_CLUSTERS * CLUSTER_SAMPLE_ROWS);
	sample->size = Min(SAMPLE_ROWS, sample->max_rows);
	sample->vectors = MemoryContextAllocHuge(cxt, sample->size * row_size);
	if (heap != NULL)
	{
		PageLayout layout;

		shape_layout(shape, &layout);
		sample->heap_blocks = RelationGetNumberOfBlocks(heap);
		choose_blocks(sample, sample->max_rows);
		sample->block_rows = Max(BLOCK_ROWS, 4 * sample->size / Max(sample->heap_blocks, 1));
		sample_extend(sample, heap, index, info, sample->size);
		sample_extend(sample, heap, index, info,
					  shape->nlists > 0 ? sample->max_rows
										: count_clusters(sample, &layout) * CLUSTER_SAMPLE_ROWS);
	}
	sample->nordinary = sample->n;
	if (!code_metric(shape->spec.metric)->is_binary)
		sample->nordinary = code_remove_outliers(sample->vectors, sample->n, sample->dims,
												 palloc(sample->dims * sizeof(float)));
	Assert(sample->nordinary <= sample->n && (sample->nordinary > 0) == (sample->n > 0));
	MemoryContextSwitchTo(old);
	return sample;
}

void
build_train(const BuildSample *sample, const IndexShape *shape, void *params)
{
	pg_prng_state random = seed_generator(0);

	code_train(&shape->spec, pg_prng_uint64(&random), sample->vectors, sample->nordinary, params);
}

/*
 * Reports that an index has only `nlists` of its shape->nlists lists because the sample is small.
 */
static void
report_few_lists(const BuildSample *sample, const IndexShape *shape, uint32 nlists)
{
	double bytes = build_sample_bytes(shape, sample_table_rows(sample));

	if (sample->n == sample->max_rows && sample->n / MIN_SAMPLE_PER_CLUSTER < shape->nlists)
		ereport(NOTICE,
				(errmsg("ivfflat index created with little memory"),
				 errdetail("The index has %u of %u lists.", nlists, shape->nlists),
				 errhint("Set maintenance_work_mem to %.0fMB or more, and REINDEX the index.",
						 ceil(bytes / (1024 * 1024)))));
	else if (sample->n < shape->nlists)
		ereport(NOTICE, (errmsg("ivfflat index created with little data"),
						 errdetail("The index has %u of %u lists.", nlists, shape->nlists),
						 errhint("VACUUM creates more lists when the table has more data.")));
}

void *
build_lists(const BuildSample *sample, IndexShape *shape, const void *params)
{
	CodeSpec spec = cluster_spec(&shape->spec);
	Size params_size = code_params_size(&shape->spec);
	MemoryContext old = MemoryContextSwitchTo(sample->cxt);
	const Quantizer *quantizer =
		quantizer_init(cacheline_alloc(quantizer_size(&spec)), &spec, params);
	Clusters *clusters = clusters_train(quantizer, &spec, sample->vectors, sample->nordinary,
										shape->nlists, LIST_ROUNDS);
	char *all;

	MemoryContextSwitchTo(old);
	if (!sample->is_of_nothing && clusters->nclusters < shape->nlists)
		report_few_lists(sample, shape, clusters->nclusters);
	shape->nlists = clusters->nclusters;
	shape->clusters_size = clusters->size;
	all = cacheline_alloc(shape_params_size(shape));
	memset(all, 0, MAXALIGN(params_size));
	memcpy(all, params, params_size);
	memcpy(shape_clusters(shape, all), clusters, clusters->size);
	return all;
}

void
build_place(const BuildSample *sample, const IndexState *state, ArenaPlan *plan)
{
	CodeSpec spec = build_spec(&state->shape.spec);
	MemoryContext old = MemoryContextSwitchTo(sample->cxt);
	uint32 nclusters = state->shape.nlists > 0 ? 1 : count_clusters(sample, &state->layout);
	Clusters *clusters = clusters_train(build_quantizer(state), &spec, sample->vectors,
										sample->nordinary, nclusters, PLACE_ROUNDS);

	MemoryContextSwitchTo(old);
	plan->rows = SURE_ROWS * sample_table_rows(sample);
	plan->clusters = memcpy(palloc(clusters->size), clusters, clusters->size);
}

void
build_sample_free(BuildSample *sample)
{
	MemoryContextDelete(sample->cxt);
}
