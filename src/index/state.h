/*
 * state.h: an opened index, as each backend caches it.
 */
#ifndef HNSWC_STATE_H
#define HNSWC_STATE_H

#include "postgres.h"

#include "access/genam.h"
#include "compat.h"
#include "index/params.h"
#include "store/store.h"
#include "utils/rel.h"

/*
 * An opened index: everything that stays the same until the index is rebuilt, which changes the uid
 * on its meta page. Cached per backend; valid at least until the end of the transaction.
 *
 * It is the first member of a struct of the kind, which has IndexKind.state_size bytes.
 */
typedef struct IndexState
{
	PageCache cache;       /* its locator is the key in the cache of states */
	PageCache heap_cache;  /* of the table; empty until a scan or an UPDATE reads it */
	PageCache toast_cache; /* likewise for its TOAST table */
	uint64 uid;
	uint32 version; /* of the file's format */
	IndexParams params;
	/*
	 * The index stores rows without a vector (null, or zero under cosine) under their keys, because
	 * a scan could find them in the table only by reading the rows of all keys.
	 */
	bool stores_vectorless;
	/*
	 * For the vectors that are re-ranked, which are exact or half precision and come from the index
	 * or the table. NULL if the nodes contain exact vectors.
	 */
	Quantizer *vector_quantizer;
	MemoryContext cxt;
	uint64 last_used;
	struct IndexState *next_retired;
	BlockNumber built_blocks;
	/*
	 * from the meta page, as of the last call of state_get(); so are termination, map_roots, flags
	 */
	double tuples;
	TerminationStats termination;
	uint16 replaced;
	uint32 inserted;
	BlockNumber map_roots[MAP_LEVELS];
	uint32 key_room; /* maximum size of the values of a row's key columns, in bytes */
	uint16 flags;    /* META_NO_NULL, META_NO_ZERO */
	/*
	 * flags that were cleared and whose clearing this backend has announced to others, see
	 * am/am_insert.c
	 */
	uint16 broadcast;
	/*
	 * Memory of a finished scan, which the next scan reuses. Belongs to scan/scan.c, in a child of
	 * cxt.
	 */
	void *spare_scan;
} IndexState;

/*
 * Opens an index. The state stays valid until the
 * end of the transaction. Raises ERRCODE_INDEX_CORRUPTED if the file is not an index of a
 * supported format. The caller holds no page lock.
 */
extern IndexState *state_get(Relation index);

/* Returns a new quantizer, allocated in the current context. Exact ones need no `code_params`. */
extern Quantizer *state_make_quantizer(const CodeSpec *spec, const void *code_params);

/* Raises ERRCODE_INDEX_CORRUPTED for a meta page whose codes cannot exist. */
pg_noreturn extern void state_raise_no_quantizer(Relation index, const MetaPage *meta);

/*
 * Raises ERRCODE_INDEX_CORRUPTED if the index parameters from the meta page do not match the
 * index's columns.
 */
typedef void (*ParamsCheck)(Relation index, const IndexParams *params);

/*
 * Initializes the cache of states, once per backend. `params_check` is called for each new state.
 */
extern void state_init(ParamsCheck params_check);

/* Initializes a reader for the pages of an opened index. */
static inline void
reader_init(PageReader *reader, Relation index, IndexState *state)
{
	page_reader_init(reader, index, &state->cache);
	reader->state = state;
}
/*
 * Returns the number of rows in the index: those that the last build or VACUUM has counted, and an
 * estimate of those inserted since (metapage_count_insert()).
 */
static inline double
state_estimate_rows(const IndexState *state)
{
	/* the limits are for a corrupted meta page; 2^48 is the number of TIDs */
	return Min(Max(state->tuples + state->inserted, 0), 0x1p48);
}

#endif /* HNSWC_STATE_H */
