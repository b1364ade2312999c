/*
 * sample.h: a random sample of the table, from which a build learns centroids and codes.
 */
#ifndef HNSWC_SAMPLE_H
#define HNSWC_SAMPLE_H

#include "postgres.h"

#include "index/column/element.h"
#include "nodes/execnodes.h"

typedef struct BuildSample
{
	MemoryContext cxt; /* contains the sample; delete it to free the sample */
	const ElementType *type;
	int dims;
	float *vectors; /* one after the other; of length 1 for the cosine distance */
	uint32 n;       /* number of vectors */

	/* Only for sample.c. */
	Relation heap;
	Relation index;
	IndexInfo *info;
	MemoryContext row_cxt;
	Size row_size;
	uint32 max_rows;
	double seen;         /* rows to be indexed in all blocks read so far */
	double rows_read;    /* those whose values have been read */
	double vectors_read; /* the vectors of these, or 1 for a value without any */
	BlockNumber heap_blocks;
	BlockNumber *blocks; /* chosen, in random order */
	uint32 nblocks;
	uint32 nread;     /* blocks read so far */
	uint32 block_end; /* the current block is finished when n reaches this */
} BuildSample;

/*
 * Reads enough rows to estimate their number; none if `info` is NULL. The sample can grow to
 * `max_rows`. `row_size` bytes are allocated for each, so that the caller can pad the vectors.
 */
extern BuildSample *sample_begin(Relation heap, Relation index, IndexInfo *info, int dims,
								 Size row_size, double max_rows);

/* Reads more blocks, until the sample has `wanted` rows or has read as many blocks. */
extern void sample_extend(BuildSample *sample, double wanted);

/* Returns the estimated number of rows to be indexed. */
extern double sample_table_rows(const BuildSample *sample);

/* Returns the estimated number of their vectors. It differs only for arrays. */
extern double sample_table_vectors(const BuildSample *sample);

/*
 * Reads the whole table if the sample has missed nearly all rows to be indexed, as it may for a
 * partial index or a column of mostly nulls. The sample then has the first of these rows.
 */
extern void sample_find_rare_rows(BuildSample *sample);

/* Returns true if the table has too few rows to learn from. They may be placeholders. */
extern bool sample_has_few_rows(const BuildSample *sample);

/* Removes the vectors that are far from nearly all others, because they would move centroids. */
extern void sample_remove_outliers(BuildSample *sample);

#endif /* HNSWC_SAMPLE_H */
