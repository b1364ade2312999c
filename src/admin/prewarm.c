/*
 * prewarm.c: hnswc_prewarm(index, what) reads an index, or the part of it that every search needs,
 * into shared buffers.
 *
 * That part may be larger than shared buffers. So the pages that should stay in memory, which
 * hnswc_stats() counts as `memory_bytes`, are read last and get the highest usage count.
 *
 * Locks: none but pins; during recovery the share lock of one page at a time.
 */
#include "postgres.h"

#include "am/am.h"
#include "admin/admin.h"
#include "storage/buf_internals.h"
#include "utils/builtins.h"

void
prewarm_with_priority(Relation index, BlockNumber block)
{
	for (int i = 0; i < BM_MAX_USAGE_COUNT; i++)
		page_load(index, block);
}

static PrewarmWhat
parse_what(const char *what)
{
	if (strcmp(what, "upper") == 0)
		return PREWARM_UPPER;
	if (strcmp(what, "nodes") == 0)
		return PREWARM_NODES;
	if (strcmp(what, "all") != 0)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("invalid value for argument \"what\": \"%s\"", what),
						errhint("Valid values are \"upper\", \"nodes\", and \"all\".")));
	return PREWARM_ALL;
}

PG_FUNCTION_INFO_V1(hnswc_prewarm);

Datum
hnswc_prewarm(PG_FUNCTION_ARGS)
{
	PrewarmWhat what = parse_what(text_to_cstring(PG_GETARG_TEXT_PP(1)));
	BlockNumber nwanted;
	IndexTarget target;
	PageReader reader;

	target_open(&target, PG_GETARG_OID(0), true);
	reader_init(&reader, target.index, state_get(target.index));
	nwanted = kind_of(target.index)->prewarm(&reader, what);
	target_close(&target);
	PG_RETURN_INT64(nwanted);
}
