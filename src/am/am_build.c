/*
 * am_build.c: the callbacks of CREATE INDEX and REINDEX. src/index/build does the work.
 */
#include "postgres.h"

#include "access/table.h"
#include "am/am.h"
#include "index/build/build.h"
#include "storage/bufmgr.h"
#include "utils/memutils.h"

/* Adds the index's name to errors, including those of workers: ALTER TABLE may build several. */
static void
add_context(void *index)
{
	errcontext("building index \"%s\"", RelationGetRelationName((Relation) index));
}


IndexBuildResult *
hnswbuild(Relation heap, Relation index, IndexInfo *info)
{
	IndexBuildResult *result = palloc0(sizeof(IndexBuildResult));
	MemoryContext cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw build", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(cxt);
	ErrorContextCallback context = {error_context_stack, add_context, index};
	IndexParams params;

	if (RelationGetNumberOfBlocks(index) != 0)
		elog(ERROR, "index \"%s\" already contains data", RelationGetRelationName(index));
	error_context_stack = &context;
	options_params(index, &params);
	build_index(heap, index, info, &params, result);
	error_context_stack = context.previous;
	MemoryContextSwitchTo(old);
	MemoryContextDelete(cxt);
	return result;
}

void
hnswbuildempty(Relation index)
{
	/* CREATE INDEX has locked the table */
	Relation heap = table_open(index->rd_index->indrelid, NoLock);
	IndexParams params;

	options_params(index, &params);
	build_methods(index)->prepare(heap, index, NULL, &params, NULL);
	table_close(heap, NoLock);
}
