/*
 * metapage.h: creates, reads and changes the meta page and the parameter pages.
 */
#ifndef HNSWC_METAPAGE_H
#define HNSWC_METAPAGE_H

#include "postgres.h"

#include "index/state.h"

/*
 * Creates the meta page, the parameter pages, and the root of the keys or the heads of the lists in
 * an empty fork. `params` has shape_params_size() bytes. WAL-logged if `wal` is set.
 */
extern void metapage_create(Relation index, ForkNumber fork, const IndexShape *shape,
							const void *params, bool wal);
/* Copies the meta page, after checking it. Takes its share lock. */
extern void metapage_read(Relation index, MetaPage *meta);
/* Statistics of an index, which are kept on its meta page. */
typedef struct IndexStatistics
{
	double tuples;
	double inserted; /* rows inserted since the statistics were last written */
	GraphReach reach;
} IndexStatistics;

/* Writes the statistics to the meta page if they have changed. Takes the page's exclusive lock. */
extern void metapage_set_statistics(Relation index, const IndexStatistics *statistics);
/* Records the present size of the file as the size after the build (MetaPage.built_blocks). */
extern void metapage_set_built(Relation index);
/* Sets or clears one of the flags META_*. Takes the exclusive lock of the meta page. */
extern void metapage_set_flag(Relation index, IndexState *state, uint16 flag, bool value, bool wal);
/* Returns a random number for MetaPage.uid. */
extern uint64 metapage_new_uid(void);

/*
 * Writes the parameter pages, or the pages with the heads of empty lists, and returns their first
 * block. They overwrite pages of the same kind from *block on, which is advanced, or are appended
 * if *block is InvalidBlockNumber. The caller prevents concurrent extensions of the file.
 */
extern BlockNumber metapage_write_params(Relation index, ForkNumber fork, const IndexShape *shape,
										 const void *params, BlockNumber *block, bool wal);
extern BlockNumber metapage_write_heads(Relation index, ForkNumber fork, const IndexShape *shape,
										BlockNumber *block, bool wal);

#endif /* HNSWC_METAPAGE_H */
