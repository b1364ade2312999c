/*
 * graph_build.h: builds the graph of an hnsw index.
 */
#ifndef HNSWC_GRAPH_BUILD_H
#define HNSWC_GRAPH_BUILD_H

#include "postgres.h"

#include "build/arena.h"
#include "build/build.h"
#include "column/key_columns.h"

/* State of one process of a build: everything that inserting a row needs, allocated once. */
typedef struct BuildRows
{
	Relation index;
	IndexState *state;
	ArenaShared *shared;
	bool report; /* this process reports progress */
	MemoryContext row_cxt;

	Arena *arena;
	const Quantizer *build_quantizer; /* makes the codes that the build compares */
	/* For rows inserted after the arena was flushed; NULL until it is needed. */
	PageStore *pages;
	GraphInsert *insert; /* into the arena, or into `pages` if that is not NULL */
	GraphProbe *probe;

	/* the current row */
	const IndexRow *row;
	void *code;
	void *side_code; /* NULL: the build compares `code` */
	void *stored;    /* the vector as the index stores it; NULL if it stores none */
	void *scratch;
	KeyColumns *key_columns; /* NULL: there are none */
	KeyProbe key;
} BuildRows;

/* graph_build.c */

extern const BuildMethods graph_build_methods;

/* graph_rows.c */

/*
 * Returns the specification of the codes that the build compares: the stored codes, or finer ones
 * if these are too coarse. The finer ones are kept only during the build.
 */
extern CodeSpec build_spec(const CodeSpec *stored);
/*
 * Returns a quantizer for the codes of build_spec(): the index's own, or one allocated in the
 * current memory context.
 */
extern const Quantizer *build_quantizer(const IndexState *state);
/* Returns the bytes per node of the finer codes; 0 if the build compares the stored codes. */
extern Size build_side_size(const CodeSpec *stored);
/*
 * Allocates the state of one process of a build in the current memory context. The arena takes its
 * memory from `area`, or from this process if that is NULL.
 */
extern BuildRows *build_rows_create(Relation index, ArenaShared *shared, dsa_area *area,
									bool report);

/* Inserts a row into the graph. */
extern void build_rows_insert(BuildRows *rows, const IndexRow *row);

#endif /* HNSWC_GRAPH_BUILD_H */
