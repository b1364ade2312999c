/*
 * format.h: the part of the on-disk format that all kinds of index share. See docs/FORMAT.md.
 *
 * Block 0 is the meta page, and parameter pages follow. Each kind describes its other pages itself:
 * hnsw/hnsw_format.h, ivf/ivf_format.h, inverted/inverted_format.h. quantize/code_format.h says
 * which codes an index has.
 */
#ifndef HNSWC_FORMAT_H
#define HNSWC_FORMAT_H

#include "postgres.h"

#include "index/entry.h"
#include "index/early_termination.h"
#include "quantize/quantizer.h"
#include "storage/block.h"
#include "storage/bufpage.h"
#include "storage/itemptr.h"
#include "store/page.h"

#define HNSWC_MAGIC 0x43574E48 /* "HNWC" */
/*
 * A library supports all format versions from HNSWC_MIN_VERSION, which is never raised, to the
 * latest one of the index's kind (IndexKind.latest_version). HNSWC_VERSION is the latest of any
 * kind. A new file has the lowest version that describes it, so that earlier releases can use it,
 * too. A file's version is never lowered.
 */
#define HNSWC_MIN_VERSION 7
#define HNSWC_VERSION 11
/* The only version with MetaPage.untrained, and the first one with MetaPage.centroids. */
#define VERSION_UNTRAINED 8
#define VERSION_CENTROIDS 9
/* The first version in which an index with key columns stores the rows without a vector. */
#define VERSION_VECTORLESS 10
/* The first version in which an element of a graph may have a second row. */
#define VERSION_SECOND_ROW 10
/* The first version with ordered keys, and the one that changes their strings (ordered_key.h). */
#define VERSION_ORDERED_KEYS 10
#define VERSION_STRING_DIGESTS 11
#define HNSWC_META_BLOCK 0

/*
 * Maximum size of the included values in a slot, in bytes: 4 for the null flags and 32 for the
 * values of the included columns. See index/column/included_columns.h.
 */
#define INCLUDED_MAX_SIZE 36

/*
 * Source of the vectors for re-ranking, which computes exact distances. Set by the reloption
 * `rerank`.
 */
typedef enum RerankSource
{
	RERANK_INDEX, /* the index: copies of all vectors */
	RERANK_TABLE, /* the row of the table; a graph has copies of a few rows */
} RerankSource;

/* Flags of the meta page. Each changes at most once between two builds. */
#define META_NO_NULL 0x0001 /* no row has had a null vector */
#define META_NO_ZERO 0x0002 /* no row has had a zero vector, if the distance is the cosine */
/* a row was inserted while an included column had a type with another hash function */
#define META_MIXED_HASHES 0x0004

/*
 * Number of levels of the row map. Four levels are enough for 2,040^3 leaves and the largest table.
 */
#define MAP_LEVELS 4

/*
 * Each slot class has its own pages to allocate from. There is one for each PageKind of nodes. With
 * RERANK_TABLE, a further slot class has the element pages with vectors.
 */
#define SLOT_CLASS_OF_COPIES PAGE_NODE_KINDS
#define SLOT_CLASSES (SLOT_CLASS_OF_COPIES + 1)

/* A graph's list of centroids begins with that of its build, and zero. The others are appended. */
#define FIXED_CENTROIDS 2
#define MAX_APPENDED_CENTROIDS (CODE_MAX_CENTROIDS - FIXED_CENTROIDS)

/* The length of that list, and the votes for its next entry. One word, which changes atomically. */
typedef struct CentroidCounts
{
	uint16 appended;
	uint8 supporters; /* of the candidate; 0 if there is none */
	uint8 opponents;
} CentroidCounts;

/* The appended centroids of a graph; see hnsw/node/centroids.c. */
typedef struct CentroidMeta
{
	CentroidCounts counts;
	/* the parameter pages that were added for them, in ascending order; then zeros */
	BlockNumber
		blocks[MAX_APPENDED_CENTROIDS * CODE_MAX_DIMS * sizeof(float) / PAGE_STREAM_SIZE + 1];
} CentroidMeta;

/* The contents of block 0. Except in hnsw, the fields of nodes and of the graph are zero. */
typedef struct MetaPage
{
	uint32 magic;   /* HNSWC_MAGIC */
	uint32 version; /* see HNSWC_MIN_VERSION */
	uint64 uid;     /* random; changes by a rebuild in this file */
	uint32 dims;
	uint16 m;
	uint16 ef_construction;
	uint8 type;         /* ElementTypeId of the indexed column, and META_TYPE_ARRAY */
	uint8 metric;       /* Metric */
	int8 bits;          /* CodeSpec.bits of the codes in the nodes */
	uint8 rerank;       /* RerankSource */
	uint32 code_size;   /* bytes of a code; equals code_size() */
	uint32 vector_size; /* bytes of a vector in the vector stream; 0: no vectors */
	uint16 slot_size;
	uint16 slot_start; /* byte offset of slot 0 on its page */
	uint16 slots_per_page;
	uint16 flags;       /* META_*; may change */
	uint32 params_size; /* bytes of data on the parameter pages, which start at params_block */
	BlockNumber params_block;
	/* The fields from here on may change, unless their comments say otherwise. */
	NodeId entry; /* entry point of the graph; read without a lock */
	/* By slot class: the page from which new slots are allocated, or InvalidBlockNumber. */
	BlockNumber fill_page[SLOT_CLASSES];
	/*
	 * By slot class: the free list, which contains pages with free slots, in the order in which
	 * vacuum has added them.
	 */
	BlockNumber free_head[SLOT_CLASSES];
	BlockNumber free_tail[SLOT_CLASSES];
	uint32 inserted;          /* estimated number of rows that `tuples` does not include */
	BlockNumber vector_block; /* where the next page's vectors will start */
	BlockNumber vector_end;   /* end of the allocated vector pages: the first block after them */
	uint32 vector_offset;
	uint32 layers;                /* 1: a flat graph, see graph_random_layer(). Never changes */
	double tuples;                /* number of indexed rows after the last build or vacuum */
	TerminationStats termination; /* how far searches have to look, see hnsw/vacuum/statistics.c */
	/* Size of the file after the build. Elements on later blocks were inserted. */
	BlockNumber built_blocks;
	/*
	 * Roots of the row map, by the number of inner pages between the root and a leaf. 0: the root
	 * does not exist yet. See hnsw/node/rowmap.c.
	 */
	BlockNumber map_roots[MAP_LEVELS];
	uint16
		replaced; /* thousandths of the rows that were removed since `termination` was measured */
	uint16 nkeys; /* number of columns before the vector; never changes */
	/* Root page of the tree of keys; 0: no key columns. Never changes. */
	BlockNumber key_root;
	uint32 kind;          /* IndexKind.id; never changes */
	uint16 nincluded;     /* number of included columns; never changes */
	uint16 included_size; /* bytes of the included values in a slot; never changes */
	/*
	 * Identifies the types whose hash functions were used, see IncludedColumns.types. Never
	 * changes.
	 */
	uint32 included_types;
	uint32 kind_fields[56]; /* IvfMeta or InvertedMeta */

	/*
	 * The fields of later versions. Zero must mean what earlier files meant. In these, pd_lower may
	 * end before a field, and has to be raised when the field is set.
	 */
	uint32 untrained; /* 1: built from too few rows for a centroid; only causes advice */
	CentroidMeta centroids;
} MetaPage;

/* Added to MetaPage.type if the column has arrays of vectors. */
#define META_TYPE_ARRAY 0x80

StaticAssertDecl(sizeof(MetaPage) <= BLCKSZ - SizeOfPageHeaderData - sizeof(PageTail),
				 "the meta page fits its page");

/* Returns the contents of the meta page. */
static inline MetaPage *
page_meta(Page page)
{
	return (MetaPage *) ((char *) page + PAGE_STREAM_START);
}

/* Returns the number of pages for n items, of which a page has room for `per_page`. */
static inline uint32
pages_for(uint32 n, uint32 per_page)
{
	return (n + per_page - 1) / per_page;
}

#endif /* HNSWC_FORMAT_H */
