/*
 * version.c: handles indexes whose format this library does not support.
 *
 * An index of pgvector, or of a release before 0.4.0, keeps its format until it is rebuilt. It can
 * be neither searched nor changed. The planner ignores it, so queries read the table, and changes
 * of the table are not applied to the index. Before the first such change, the index is marked as
 * abandoned. Otherwise an older library, which can read its format, would miss new rows and return
 * deleted ones. The same holds for the indexes of supported versions that is_defective() describes.
 *
 * An index of a newer format is in use by sessions that have a newer library. It is never
 * abandoned: changes of its table raise an error instead.
 *
 * All format versions start with the same fields: magic, version and uid (MetaPage). In an
 * abandoned index, magic is ABANDONED_MAGIC, and version and uid are 0. A session that has the
 * index open notices the new uid, and reads the meta page again. Releases up to 0.3.0 then check
 * only the magic number. Their own mark has HNSWC_MAGIC and version 0.
 *
 * Locks: the lock of the meta page, shared to read and exclusive to mark.
 */
#include "postgres.h"

#include "index/column/key_columns.h"
#include "index/column/ordered_key.h"
#include "index/kind.h"
#include "index/version.h"
#include "store/store.h"

/* The first word of a meta page that pgvector wrote. */
#define PGVECTOR_MAGIC 0xA953A953
#define ABANDONED_MAGIC 0x58574E48 /* "HNWX" */
#define ABANDONED_VERSION 0

/*
 * Returns true if an index of this version and element type could return wrong results. Version 7
 * has only the hashes of a tsvector's words.
 */
static bool
is_defective(Relation index, uint32 version, uint8 type)
{
	if (version == VERSION_ORDERED_KEYS)
		return !key_columns_are_hashed(index) && ordered_key_may_hash_padding(index);
	return version == HNSWC_MIN_VERSION && type == ELEMENT_TSVECTOR;
}

/* As a side effect, sets rd_amcache if the format is supported, and otherwise clears it. */
uint32
version_of(Relation index)
{
	uint32 version = HNSWC_MIN_VERSION;

	if (index->rd_amcache != NULL)
		pfree(index->rd_amcache);
	index->rd_amcache = NULL;
	if (RelationGetNumberOfBlocks(index) > 0)
	{
		Buffer buffer = page_lock(index, HNSWC_META_BLOCK, PAGE_ANY, BUFFER_LOCK_SHARE);
		Page page = BufferGetPage(buffer);
		uint32 magic = PageIsNew(page) ? 0 : page_meta(page)->magic;
		uint8 type = page_meta(page)->type;

		if (magic == HNSWC_MAGIC)
			version = page_meta(page)->version;
		page_unlock(buffer);
		if (magic == PGVECTOR_MAGIC || magic == ABANDONED_MAGIC ||
			(magic == HNSWC_MAGIC && is_defective(index, version, type)))
			version = ABANDONED_VERSION;
	}
	if (version >= HNSWC_MIN_VERSION && version <= kind_of(index)->latest_version)
		index->rd_amcache = MemoryContextAlloc(index->rd_indexcxt, 1);
	return version;
}

bool
version_is_supported(Relation index)
{
	if (index->rd_amcache == NULL)
		(void) version_of(index);
	return index->rd_amcache != NULL;
}

/* Adds the hint to a message about an index of this unsupported format version. */
static int
errhint_version(uint32 version)
{
	if (version > HNSWC_MIN_VERSION)
		return errhint("Reconnect, because this session has loaded an earlier release of hnswc.  "
					   "If you have downgraded hnswc, REINDEX the index instead.");
	return errhint("REINDEX the index.");
}

void
version_check(Relation index)
{
	uint32 version = version_of(index);

	if (version_is_supported(index))
		return;
	ereport(ERROR,
			(errcode(ERRCODE_INDEX_CORRUPTED),
			 version == 0 ? errmsg("index \"%s\" was built by another release or implementation",
								   RelationGetRelationName(index))
						  : errmsg("index \"%s\" has format version %u, but this library supports "
								   "versions %u to %u",
								   RelationGetRelationName(index), version, HNSWC_MIN_VERSION,
								   kind_of(index)->latest_version),
			 errhint_version(version)));
}

void
version_warn_unused(Relation index)
{
	uint32 version = version_of(index);

	ereport(WARNING,
			(errmsg("index \"%s\" is not in use because it has the format of another release",
					RelationGetRelationName(index)),
			 errhint_version(version)));
}

bool
version_abandon_if_old(Relation index)
{
	Buffer buffer;
	PageEdit edit;
	MetaPage *meta;
	int page;

	if (version_is_supported(index))
		return false;
	if (version_of(index) >= HNSWC_MIN_VERSION)
	{
		/* raises an error, unless the version has just been lowered */
		version_check(index);
		return false;
	}
	buffer = page_lock(index, HNSWC_META_BLOCK, PAGE_ANY, BUFFER_LOCK_EXCLUSIVE);
	meta = page_meta(BufferGetPage(buffer));
	if (meta->magic != ABANDONED_MAGIC)
	{
		edit_init(&edit, WITHOUT_READER(index));
		page = edit_page(&edit, buffer);
		edit_set(&edit, page, &meta->magic, ABANDONED_MAGIC);
		edit_set(&edit, page, &meta->version, ABANDONED_VERSION);
		edit_set(&edit, page, &meta->uid, 0);
		edit_commit(&edit);
		edit_free(&edit);
	}
	page_unlock(buffer);
	return true;
}
