/*
 * metapage.h: creates, reads and changes the meta page and the parameter pages.
 */
#ifndef HNSWC_METAPAGE_H
#define HNSWC_METAPAGE_H

#include "postgres.h"

#include "index/state.h"

/* Sets the fields that follow from the parameters of a new index, and all others to zero. */
extern void metapage_init(MetaPage *meta, const IndexParams *params, Size params_size);

/*
 * Creates the meta page and the parameter pages in an empty fork. Only pages of the init fork are
 * logged.
 */
extern void metapage_create(Relation index, ForkNumber fork, const MetaPage *meta,
							const void *code_params);

/* Appends a further page as metapage_create() does. It begins with `size` bytes of data. */
extern void metapage_append(Relation index, ForkNumber fork, PageKind kind, const void *data,
							Size size);

/* Copies the meta page, after checking it. Takes its share lock. */
extern void metapage_read(Relation index, MetaPage *meta);
/* Statistics of an index, which are kept on its meta page. */
typedef struct IndexStatistics
{
	double tuples;
	TerminationStats termination;
	uint16 replaced;
	uint32 counted_inserts; /* MetaPage.inserted when the count of `tuples` began */
} IndexStatistics;

/* Writes the statistics to the meta page if they have changed. Takes the page's exclusive lock. */
extern void metapage_set_statistics(Relation index, const IndexStatistics *statistics);
/*
 * Adds a new row to the estimate MetaPage.inserted. In a large index, only a sample of the rows is
 * counted, under the exclusive lock of the meta page. The caller holds no page lock.
 */
extern void metapage_count_insert(Relation index, const IndexState *state,
								  const ItemPointerData *tid);
/* Records the present size of the file as the size after the build (MetaPage.built_blocks). */
extern void metapage_set_built(Relation index);
/* Sets or clears one of the flags META_*. Takes the exclusive lock of the meta page. */
extern void metapage_set_flag(PageReader *reader, uint16 flag, bool value);
/*
 * Returns the data of the parameter pages, allocated in the current context. Raises
 * ERRCODE_INDEX_CORRUPTED unless it has `size` bytes.
 */
extern void *metapage_read_params(Relation index, const MetaPage *meta, Size size);

/* These raise ERRCODE_INDEX_CORRUPTED for a field of `meta`, which is a copy from `index`. */
#define META_CHECK_RANGE(field, min, max) \
	page_check_field(index, HNSWC_META_BLOCK, #field, meta->field, min, max)
#define META_CHECK_EQUAL(field, value) META_CHECK_RANGE(field, value, value)
/* Both fields have to be zero, or neither. */
#define META_CHECK_PAIR(a, b) metapage_check_pair(index, #a, meta->a, #b, meta->b)
extern void metapage_check_pair(Relation index, const char *a_name, uint32 a, const char *b_name,
								uint32 b);

#endif /* HNSWC_METAPAGE_H */
