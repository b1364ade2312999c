/*
 * compat.h: the differences between the supported major versions of PostgreSQL, 15 to 19.
 *
 * No other file asks for PG_VERSION_NUM. A macro in capitals calls the function of the same name
 * with the arguments that the version wants.
 */
#ifndef HNSWC_COMPAT_H
#define HNSWC_COMPAT_H

#include "postgres.h"

#include "access/htup_details.h"
#include "nodes/nodeFuncs.h"
#include "nodes/tidbitmap.h"
#include "pgstat.h"
#include "storage/lwlock.h"
#include "utils/guc_tables.h"
#include "utils/rel.h"

#if PG_VERSION_NUM < 150000
#error "hnswc needs PostgreSQL 15 or later"
#endif
#if SIZEOF_VOID_P < 8 || defined(WIN32)
#error "hnswc needs a 64-bit system other than Windows"
#endif

#if PG_VERSION_NUM >= 160000
#include "access/sysattr.h"
#include "catalog/pg_class.h"
#include "nodes/plannodes.h"
#include "parser/parse_relation.h"
#include "storage/relfilelocator.h"
#include "varatt.h"
#else
#include "storage/relfilenode.h"
#endif
#if PG_VERSION_NUM >= 180000
#include "commands/explain.h"
#include "commands/explain_format.h"
#include "commands/explain_state.h"
#endif
#if PG_VERSION_NUM >= 190000
#include "nodes/miscnodes.h"
#include "storage/dsm_registry.h"
#endif

/* --- Language and server functions --- */

/* pg_noreturn stands before a declaration. */
#if PG_VERSION_NUM < 180000
#define pg_noreturn __attribute__((noreturn))
#endif

/* Called after the last TupleDescInitEntry(). */
#if PG_VERSION_NUM < 190000
#define TupleDescFinalize(desc) ((void) (desc))
#endif

/* Pointers to nodes that a callback may change before 19. */
#if PG_VERSION_NUM >= 190000
#define CONST_SINCE_19 const
#else
#define CONST_SINCE_19
#endif

/* PostgreSQL's record of a setting, by its name; NULL if there is none. */
#if PG_VERSION_NUM >= 160000
#define FIND_SETTING(name) find_option(name, false, true, ERROR)
#else
static inline struct config_generic *
find_setting(const char *name)
{
	struct config_generic **settings = get_guc_variables();

	for (int i = 0; i < GetNumConfigOptions(); i++)
		if (strcmp(settings[i]->name, name) == 0)
			return settings[i];
	return NULL;
}
#define FIND_SETTING(name) find_setting(name)
#endif

/* True if this backend holds a lock of the lock manager in exactly this mode. */
#if PG_VERSION_NUM >= 170000
#define LOCK_HELD_BY_ME(tag, mode) LockHeldByMe(tag, mode, false)
#else
#define LOCK_HELD_BY_ME(tag, mode) LockHeldByMe(tag, mode)
#endif

/* Identifies the session's present transaction, also if it has no XID. Needs storage/proc.h. */
#if PG_VERSION_NUM >= 170000
#define LOCAL_TRANSACTION_ID() (MyProc->vxid.lxid)
#else
#define LOCAL_TRANSACTION_ID() (MyProc->lxid)
#endif

/* True if the role owns the relation, or has the rights of its owner. */
#if PG_VERSION_NUM >= 160000
#define RELATION_OWNERCHECK(relid, role) object_ownercheck(RelationRelationId, relid, role)
#else
#define RELATION_OWNERCHECK(relid, role) pg_class_ownercheck(relid, role)
#endif

/* Checks a role's privileges on a schema, which has to exist. Returns an AclResult. */
#if PG_VERSION_NUM >= 160000
#define SCHEMA_ACLCHECK(schema, role, mode) object_aclcheck(NamespaceRelationId, schema, role, mode)
#else
#define SCHEMA_ACLCHECK(schema, role, mode) pg_namespace_aclcheck(schema, role, mode)
#endif

/* Maps the columns of one row type to those of another by name; an error if one is missing. */
#if PG_VERSION_NUM >= 160000
#define BUILD_ATTRMAP(to, from) build_attrmap_by_name(to, from, false)
#else
#define BUILD_ATTRMAP(to, from) build_attrmap_by_name(to, from)
#endif

/*
 * Converts a date to a timestamp, with or without time zone. False if it is out of range: the
 * timestamp is then infinity or -infinity.
 */
#if PG_VERSION_NUM >= 190000
#define DATE_TO_TIMESTAMP(date, with_zone, timestamp)                                  \
	({                                                                                 \
		ErrorSaveContext date_error = {T_ErrorSaveContext};                            \
		*(timestamp) = (with_zone) ? date2timestamptz_safe(date, (Node *) &date_error) \
								   : date2timestamp_safe(date, (Node *) &date_error);  \
		!date_error.error_occurred;                                                    \
	})
#else
#define DATE_TO_TIMESTAMP(date, with_zone, timestamp)                                    \
	({                                                                                   \
		int date_overflow = 0;                                                           \
		*(timestamp) = (with_zone) ? date2timestamptz_opt_overflow(date, &date_overflow) \
								   : date2timestamp_opt_overflow(date, &date_overflow);  \
		date_overflow == 0;                                                              \
	})
#endif

/* The next value of a sort of Datums, which is valid until the one after it. */
#if PG_VERSION_NUM >= 160000
#define TUPLESORT_GETDATUM(sort, value, isnull) \
	tuplesort_getdatum((sort), true, false, (value), (isnull), NULL)
#else
#define TUPLESORT_GETDATUM(sort, value, isnull) \
	tuplesort_getdatum((sort), true, (value), (isnull), NULL)
#endif

/* --- Files and shared buffers --- */

/* Identifies a relation's file. */
#if PG_VERSION_NUM >= 160000
typedef RelFileLocator RelLocator;
#define RELATION_LOCATOR(rel) ((rel)->rd_locator)
#else
typedef RelFileNode RelLocator;
#define RELATION_LOCATOR(rel) ((rel)->rd_node)
#endif

/*
 * True if a buffer's tag names this block of the relation's main fork. Read without the header
 * lock.
 */
#if PG_VERSION_NUM >= 160000
#define BUFFER_TAG_IS(tag, locator, block)                                     \
	((tag)->blockNum == (block) && (tag)->relNumber == (locator)->relNumber && \
	 (tag)->dbOid == (locator)->dbOid && (tag)->spcOid == (locator)->spcOid && \
	 (tag)->forkNum == MAIN_FORKNUM)
#else
#define BUFFER_TAG_IS(tag, locator, block)                                                     \
	((tag)->blockNum == (block) && (tag)->rnode.relNode == (locator)->relNode &&               \
	 (tag)->rnode.dbNode == (locator)->dbNode && (tag)->rnode.spcNode == (locator)->spcNode && \
	 (tag)->forkNum == MAIN_FORKNUM)
#endif

/* Sets the tag of a block of the main fork. */
#if PG_VERSION_NUM >= 160000
#define INIT_BUFFER_TAG(tag, locator, block) InitBufferTag(&(tag), &(locator), MAIN_FORKNUM, block)
#else
#define INIT_BUFFER_TAG(tag, locator, block) INIT_BUFFERTAG(tag, locator, MAIN_FORKNUM, block)
#endif

/* Defined if there are read streams, and smgrprefetch() takes a number of blocks. */
#if PG_VERSION_NUM >= 170000
#define HAVE_READ_STREAMS
#include "storage/read_stream.h"
#endif

/* A buffer's flags and usage count, and atomic operations on them without the header lock. */
#if PG_VERSION_NUM >= 190000
typedef uint64 BufferState;
#define BUFFER_STATE(buffer) pg_atomic_read_u64(&(buffer)->state)
#define BUFFER_STATE_COMPARE_EXCHANGE pg_atomic_compare_exchange_u64
#else
typedef uint32 BufferState;
#define BUFFER_STATE(buffer) pg_atomic_read_u32(&(buffer)->state)
#define BUFFER_STATE_COMPARE_EXCHANGE pg_atomic_compare_exchange_u32
#endif

/*
 * True if the tests were run with this version's buffer descriptors, and with this processor's
 * order of memory accesses: see store/optimistic.h.
 */
#ifdef __x86_64__
#define BUFFER_INTERNALS_ARE_TESTED (PG_VERSION_NUM < 200000)
#else
#define BUFFER_INTERNALS_ARE_TESTED false
#endif

/* True if this backend holds the exclusive content lock of a shared buffer. For assertions. */
#if PG_VERSION_NUM >= 190000
#define BUFFER_IS_EXCLUSIVELY_MINE(buffer) BufferIsLockedByMeInMode(buffer, BUFFER_LOCK_EXCLUSIVE)
#else
#define BUFFER_IS_EXCLUSIVELY_MINE(buffer)                                                 \
	LWLockHeldByMeInMode(BufferDescriptorGetContentLock(GetBufferDescriptor((buffer) -1)), \
						 LW_EXCLUSIVE)
#endif

/*
 * Releases the page locks of this process after an error, with the pins of its resource owner.
 * Before 19 the transaction does that as the first thing when it aborts.
 */
#if PG_VERSION_NUM >= 190000
#define RELEASE_PAGE_LOCKS() \
	ResourceOwnerReleaseAllOfKind(CurrentResourceOwner, &buffer_resowner_desc)
#else
#define RELEASE_PAGE_LOCKS() ((void) 0)
#endif

/* True if a resource owner releases a buffer whose block could not be written or read. */
#define BUFFER_IO_IS_OWNED (PG_VERSION_NUM >= 160000)

/*
 * Counts n pages of a relation as found in shared buffers, in its own statistics and in pg_stat_io.
 * pgBufferUsage is the caller's to count.
 */
#if PG_VERSION_NUM >= 180000
#define PGSTAT_COUNT_IO_HITS(n) \
	pgstat_count_io_op(IOOBJECT_RELATION, IOCONTEXT_NORMAL, IOOP_HIT, (n), 0)
#elif PG_VERSION_NUM >= 160000
#define PGSTAT_COUNT_IO_HITS(n) \
	pgstat_count_io_op_n(IOOBJECT_RELATION, IOCONTEXT_NORMAL, IOOP_HIT, (n))
#else
#define PGSTAT_COUNT_IO_HITS(n) ((void) 0)
#endif
#if PG_VERSION_NUM >= 160000
#define PGSTAT_FETCHED(rel) ((rel)->pgstat_info->counts.blocks_fetched)
#define PGSTAT_HIT(rel) ((rel)->pgstat_info->counts.blocks_hit)
#else
#define PGSTAT_FETCHED(rel) ((rel)->pgstat_info->t_counts.t_blocks_fetched)
#define PGSTAT_HIT(rel) ((rel)->pgstat_info->t_counts.t_blocks_hit)
#endif
#define PGSTAT_COUNT_BUFFER_HITS(rel, n)       \
	do                                         \
	{                                          \
		if (pgstat_should_count_relation(rel)) \
		{                                      \
			PGSTAT_FETCHED(rel) += (n);        \
			PGSTAT_HIT(rel) += (n);            \
		}                                      \
		PGSTAT_COUNT_IO_HITS(n);               \
	} while (0)

/* Returns true if no transaction can see the effects of a full transaction id as running. */
#if PG_VERSION_NUM >= 190000
#define IS_REMOVABLE_FULL_XID(horizon, xid) GlobalVisTestIsRemovableFullXid(horizon, xid, true)
#else
#define IS_REMOVABLE_FULL_XID(horizon, xid) GlobalVisTestIsRemovableFullXid(horizon, xid)
#endif

/* --- Index access methods --- */

/* Members of IndexAmRoutine that say that builds run in parallel. */
#if PG_VERSION_NUM >= 170000
#define AM_BUILDS_IN_PARALLEL .amcanbuildparallel = true
#else
#define AM_BUILDS_IN_PARALLEL .amcanparallel = false
#endif

/* Returns a constant IndexAmRoutine from a handler. PostgreSQL frees what it gets before 19. */
#if PG_VERSION_NUM >= 190000
#define RETURN_AM_ROUTINE(routine) PG_RETURN_POINTER(routine)
#else
#define RETURN_AM_ROUTINE(routine) \
	PG_RETURN_POINTER(memcpy(palloc(sizeof(IndexAmRoutine)), routine, sizeof(IndexAmRoutine)))
#endif

#if PG_VERSION_NUM >= 180000
#define VACUUM_DELAY_POINT() vacuum_delay_point(false)
#else
#define VACUUM_DELAY_POINT() vacuum_delay_point()
#endif

/* Counts a scan for its index and, since 18, for the plan node. */
#if PG_VERSION_NUM >= 180000
#define PGSTAT_COUNT_INDEX_SCAN(scan)                   \
	do                                                  \
	{                                                   \
		pgstat_count_index_scan((scan)->indexRelation); \
		if ((scan)->instrument)                         \
			(scan)->instrument->nsearches++;            \
	} while (0)
#else
#define PGSTAT_COUNT_INDEX_SCAN(scan) pgstat_count_index_scan((scan)->indexRelation)
#endif

/* --- Reading tables --- */

/*
 * Scans of a table. Since 19 a scan that is part of a query which does not change the table may set
 * bits of its visibility map: INDEX_BEGINSCAN() gets the scan's plan node for that.
 */
#if PG_VERSION_NUM >= 190000
#define TABLE_INDEX_FETCH_BEGIN(rel) table_index_fetch_begin(rel, SO_NONE)
#define TABLE_BEGINSCAN_PARALLEL(rel, scan) table_beginscan_parallel(rel, scan, SO_NONE)
#define INDEX_BEGINSCAN(node, index, snapshot, nkeys, norderbys)                         \
	index_beginscan((node)->ss_currentRelation, index, snapshot, NULL, nkeys, norderbys, \
					ScanRelIsReadOnly(node) ? SO_HINT_REL_READ_ONLY : SO_NONE)
#else
#define TABLE_INDEX_FETCH_BEGIN(rel) table_index_fetch_begin(rel)
#define TABLE_BEGINSCAN_PARALLEL(rel, scan) table_beginscan_parallel(rel, scan)
#if PG_VERSION_NUM >= 180000
#define INDEX_BEGINSCAN(node, index, snapshot, nkeys, norderbys) \
	index_beginscan((node)->ss_currentRelation, index, snapshot, NULL, nkeys, norderbys)
#else
#define INDEX_BEGINSCAN(node, index, snapshot, nkeys, norderbys) \
	index_beginscan((node)->ss_currentRelation, index, snapshot, nkeys, norderbys)
#endif
#endif

/*
 * Makes a pinned buffer the current page of an index scan's fetch from the heap, and prunes the
 * page as the fetch would do when it reads a new page.
 */
#if PG_VERSION_NUM >= 190000
#define HEAP_FETCH_SET_BUFFER(fetch, buffer, block)                                 \
	do                                                                              \
	{                                                                               \
		(fetch)->xs_cbuf = (buffer);                                                \
		(fetch)->xs_blk = (block);                                                  \
		heap_page_prune_opt((fetch)->xs_base.rel, buffer, &(fetch)->xs_vmbuffer,    \
							((fetch)->xs_base.flags & SO_HINT_REL_READ_ONLY) != 0); \
	} while (0)
#else
#define HEAP_FETCH_SET_BUFFER(fetch, buffer, block)        \
	do                                                     \
	{                                                      \
		(void) (block);                                    \
		(fetch)->xs_cbuf = (buffer);                       \
		heap_page_prune_opt((fetch)->xs_base.rel, buffer); \
	} while (0)
#endif

/* A slot for rows of a table, which satisfy its NOT NULL constraints. */
#if PG_VERSION_NUM >= 190000
#define EXEC_INIT_SCAN_TUPLE_SLOT(state, node, rel)                                      \
	ExecInitScanTupleSlot(state, node, RelationGetDescr(rel), table_slot_callbacks(rel), \
						  TTS_FLAG_OBEYS_NOT_NULL_CONSTRAINTS)
#else
#define EXEC_INIT_SCAN_TUPLE_SLOT(state, node, rel) \
	ExecInitScanTupleSlot(state, node, RelationGetDescr(rel), table_slot_callbacks(rel))
#endif

/*
 * Iterates over the pages of a bitmap in the order of their blocks. After BITMAP_NEXT(),
 * BITMAP_ROWS() copies the offsets of the page's rows to an array of TBM_MAX_ROWS and returns their
 * number, or -1 if all rows of the page have to be looked at.
 */
#define TBM_MAX_ROWS MaxHeapTuplesPerPage
#if PG_VERSION_NUM >= 180000
typedef struct BitmapPages
{
	TBMPrivateIterator *iterator;
	TBMIterateResult page;
} BitmapPages;
#define BITMAP_BEGIN(pages, bitmap) ((pages)->iterator = tbm_begin_private_iterate(bitmap))
#define BITMAP_NEXT(pages) tbm_private_iterate((pages)->iterator, &(pages)->page)
#define BITMAP_END(pages) tbm_end_private_iterate((pages)->iterator)
#define BITMAP_BLOCK(pages) ((pages)->page.blockno)
#define BITMAP_RECHECK(pages) ((pages)->page.recheck)
#define BITMAP_ROWS(pages, offsets) \
	((pages)->page.lossy ? -1 : tbm_extract_page_tuple(&(pages)->page, offsets, TBM_MAX_ROWS))
#else
typedef struct BitmapPages
{
	TBMIterator *iterator;
	TBMIterateResult *page;
} BitmapPages;
#define BITMAP_BEGIN(pages, bitmap) ((pages)->iterator = tbm_begin_iterate(bitmap))
#define BITMAP_NEXT(pages) (((pages)->page = tbm_iterate((pages)->iterator)) != NULL)
#define BITMAP_END(pages) tbm_end_iterate((pages)->iterator)
#define BITMAP_BLOCK(pages) ((pages)->page->blockno)
#define BITMAP_RECHECK(pages) ((pages)->page->recheck)
#define BITMAP_ROWS(pages, offsets)                                 \
	(memcpy(offsets, (pages)->page->offsets,                        \
			Max((pages)->page->ntuples, 0) * sizeof(OffsetNumber)), \
	 (pages)->page->ntuples)
#endif

/* --- The planner --- */

/*
 * Older headers declare callbacks with "()", which in C23 means that they take no arguments. Since
 * 16, the functions that walk a tree are macros that cast their callback.
 */
#define ANY_FUNCTION(result, function) ((result(*)())(void (*)(void))(function))
#if PG_VERSION_NUM < 160000
#define expression_tree_walker(node, walker, context) \
	expression_tree_walker(node, ANY_FUNCTION(bool, walker), context)
#define expression_tree_mutator(node, mutator, context) \
	expression_tree_mutator(node, ANY_FUNCTION(Node *, mutator), context)
#define query_tree_walker(query, walker, context, flags) \
	query_tree_walker(query, ANY_FUNCTION(bool, walker), context, flags)
#define planstate_tree_walker(state, walker, context) \
	planstate_tree_walker(state, ANY_FUNCTION(bool, walker), context)
#endif
#define SET_COST_ESTIMATOR(index, function) \
	((index)->amcostestimate = (typeof((index)->amcostestimate)) ANY_FUNCTION(void, function))

/*
 * The parameters of planner_hook, and what the hook passes on with a query; planner(), with all
 * hooks, for a query by itself.
 */
#if PG_VERSION_NUM >= 190000
#define PLANNER_PARAMETERS                                                            \
	Query *parse, const char *query_string, int cursor_options, ParamListInfo params, \
		ExplainState *explain
#define PLANNER_ARGUMENTS(query) query, query_string, cursor_options, params, explain
#define PLAN_QUERY(query) planner(query, "", 0, NULL, NULL)
#else
#define PLANNER_PARAMETERS \
	Query *parse, const char *query_string, int cursor_options, ParamListInfo params
#define PLANNER_ARGUMENTS(query) query, query_string, cursor_options, params
#define PLAN_QUERY(query) planner(query, "", 0, NULL)
#endif

/* The query of an SQL function in FROM, or NULL if it cannot be inlined. */
#if PG_VERSION_NUM >= 190000
#define INLINE_FUNCTION_IN_FROM(root, rte) inline_function_in_from(root, rte)
#else
#define INLINE_FUNCTION_IN_FROM(root, rte) inline_set_returning_function(root, rte)
#endif

/*
 * The hook that sees what the planner has read about a relation, `rel`. Since 19 it is called for
 * subqueries, functions and others as well, which have no indexes.
 */
#if PG_VERSION_NUM >= 190000
#define REL_INFO_HOOK build_simple_rel_hook
#define REL_INFO_HOOK_TYPE build_simple_rel_hook_type
#define REL_INFO_PARAMETERS PlannerInfo *root, RelOptInfo *rel, RangeTblEntry *rte
#define REL_INFO_ARGUMENTS root, rel, rte
#else
#define REL_INFO_HOOK get_relation_info_hook
#define REL_INFO_HOOK_TYPE get_relation_info_hook_type
#define REL_INFO_PARAMETERS PlannerInfo *root, Oid table, bool inhparent, RelOptInfo *rel
#define REL_INFO_ARGUMENTS root, table, inhparent, rel
#endif

/*
 * Marks a path as one not to take. Since 18 the planner counts disabled nodes apart from the cost;
 * 2 is more than a path has because of the user's settings.
 */
#if PG_VERSION_NUM >= 180000
#define PATH_DISABLE(path) ((path)->disabled_nodes = 2)
#else
#define PATH_DISABLE(path) ((void) (path))
#endif

/* The number of a path's nodes that settings have disabled. Before 18 they are part of the cost. */
#if PG_VERSION_NUM >= 180000
#define PATH_DISABLED_NODES(path) ((path)->disabled_nodes)
#else
#define PATH_DISABLED_NODES(path) 0
#endif

/* Raises an error if old_snapshot_threshold has let VACUUM remove rows that a snapshot may see. */
#if PG_VERSION_NUM >= 170000
#define CHECK_SNAPSHOT_AGE(snapshot, index) ((void) 0)
#else
#define CHECK_SNAPSHOT_AGE(snapshot, index)                               \
	(old_snapshot_threshold >= 0 && !XLogRecPtrIsInvalid((snapshot)->lsn) \
		 ? TestForOldSnapshot_impl(snapshot, index)                       \
		 : (void) 0)
#endif

/* Gives a path the disabled nodes of its child. Before 18 they are part of the cost. */
#if PG_VERSION_NUM >= 180000
#define PATH_INHERIT_DISABLED(path, child) ((path)->disabled_nodes = (child)->disabled_nodes)
#else
#define PATH_INHERIT_DISABLED(path, child) ((void) (path))
#endif

/* The child of a path for DISTINCT. */
#if PG_VERSION_NUM >= 190000
#define UNIQUE_INPUT(path) (((const UniquePath *) (path))->subpath)
#else
#define UNIQUE_INPUT(path) (((const UpperUniquePath *) (path))->subpath)
#endif

/* A path that reads a subquery, without parameters. */
#if PG_VERSION_NUM >= 160000
#define CREATE_SUBQUERYSCAN_PATH(root, rel, path, pathkeys) \
	create_subqueryscan_path(root, rel, path, false, pathkeys, NULL)
#else
#define CREATE_SUBQUERYSCAN_PATH(root, rel, path, pathkeys) \
	create_subqueryscan_path(root, rel, path, pathkeys, NULL)
#endif

/* Iterates over the members of an equivalence class that belong to a relation or its children. */
#if PG_VERSION_NUM >= 180000
#define MEMBER_ITERATOR EquivalenceMemberIterator
#define MEMBERS_BEGIN(iterator, class, rel) \
	setup_eclass_member_iterator(iterator, class, (rel)->relids)
#define MEMBERS_NEXT(iterator, class) eclass_member_iterator_next(iterator)
#define PATHKEY_IS_ASCENDING(key) ((key)->pk_cmptype == COMPARE_LT)
#else
#define MEMBER_ITERATOR int
#define MEMBERS_BEGIN(iterator, class, rel) (*(iterator) = 0)
#define MEMBERS_NEXT(iterator, class)                     \
	(*(iterator) < list_length((class)->ec_members)       \
		 ? list_nth((class)->ec_members, (*(iterator))++) \
		 : NULL)
#define PATHKEY_IS_ASCENDING(key) ((key)->pk_strategy == BTLessStrategyNumber)
#endif

/* The path key of an expression that no outer join makes null. */
#if PG_VERSION_NUM >= 160000
#define BUILD_EXPRESSION_PATHKEY(root, expr, opno, relids) \
	build_expression_pathkey(root, expr, opno, relids, true)
#else
#define BUILD_EXPRESSION_PATHKEY(root, expr, opno, relids) \
	build_expression_pathkey(root, expr, NULL, opno, relids, true)
#endif

/* The planner's estimate of an array's elements, which uses statistics since 17. */
#if PG_VERSION_NUM >= 170000
#define ESTIMATE_ARRAY_LENGTH(root, array) estimate_array_length(root, array)
#else
#define ESTIMATE_ARRAY_LENGTH(root, array) ((double) estimate_array_length(array))
#endif

/* True if the column of a table has a NOT NULL constraint that has been checked for all rows. */
#if PG_VERSION_NUM >= 180000
#define IS_NOT_NULL_COLUMN(table, column)                                          \
	(TupleDescCompactAttr(RelationGetDescr(table), (column) -1)->attnullability == \
	 ATTNULLABLE_VALID)
#else
#define IS_NOT_NULL_COLUMN(table, column) \
	TupleDescAttr(RelationGetDescr(table), (column) -1)->attnotnull
#endif

/* Says that no outer join makes a column null. */
#if PG_VERSION_NUM >= 160000
#define CLEAR_NULLING(var) ((var)->varnullingrels = NULL)
#else
#define CLEAR_NULLING(var) ((void) (var))
#endif

/* Replaces columns of a table by the expressions of a target list. */
#if PG_VERSION_NUM >= 180000
#define REPLACE_VARS(node, number, rte, entries, has_sublinks)                               \
	ReplaceVarsFromTargetList(node, number, 0, rte, entries, 0, REPLACEVARS_REPORT_ERROR, 0, \
							  has_sublinks)
#else
#define REPLACE_VARS(node, number, rte, entries, has_sublinks)                            \
	ReplaceVarsFromTargetList(node, number, 0, rte, entries, REPLACEVARS_REPORT_ERROR, 0, \
							  has_sublinks)
#endif

/* --- Permissions of a query's tables, which have a list of their own since 16 --- */

/*
 * COPY_PERMISSIONS()		copies those of `rte`, the only table of the query `to`.
 * CHECKED_USER()			the user whose rights a table is read with; InvalidOid: the session's.
 * SET_CHECKED_USER()		sets it for a table that is added to a query in place of one whose
 *							permissions are checked already.
 * COMBINE_TABLES()			adds the tables of another query.
 * DROP_IDLE_PERMISSIONS()	removes entries that check nothing from a finished plan: the planner
 *							needs them and the executor refuses them.
 */
#if PG_VERSION_NUM >= 160000
#define COPY_PERMISSIONS(rte, from, to)                                                         \
	do                                                                                          \
	{                                                                                           \
		if ((rte)->perminfoindex == 0)                                                          \
			break;                                                                              \
		(to)->rteperminfos = list_make1(copyObject(                                             \
			list_nth_node(RTEPermissionInfo, (from)->rteperminfos, (rte)->perminfoindex - 1))); \
		(rte)->perminfoindex = 1;                                                               \
	} while (0)
#define CHECKED_USER(query, rte) \
	(list_nth_node(RTEPermissionInfo, (query)->rteperminfos, (rte)->perminfoindex - 1)->checkAsUser)
#define PLANNED_USER(stmt, rte)                                                          \
	((rte)->perminfoindex == 0                                                           \
		 ? InvalidOid                                                                    \
		 : list_nth_node(RTEPermissionInfo, (stmt)->permInfos, (rte)->perminfoindex - 1) \
			   ->checkAsUser)
#define SET_CHECKED_USER(query, rte, user)                                             \
	do                                                                                 \
	{                                                                                  \
		RTEPermissionInfo *rights = addRTEPermissionInfo(&(query)->rteperminfos, rte); \
		rights->requiredPerms = 0;                                                     \
		rights->checkAsUser = (user);                                                  \
	} while (0)
#define COMBINE_TABLES(query, other)                                              \
	CombineRangeTables(&(query)->rtable, &(query)->rteperminfos, (other)->rtable, \
					   (other)->rteperminfos)
#define DROP_IDLE_PERMISSIONS(stmt) drop_idle_permissions(stmt)

static inline void
drop_idle_permissions(PlannedStmt *stmt)
{
	Index *numbers = palloc0((list_length(stmt->permInfos) + 1) * sizeof(Index));
	List *kept = NIL;
	ListCell *cell;

	foreach (cell, stmt->permInfos)
	{
		if (lfirst_node(RTEPermissionInfo, cell)->requiredPerms == 0)
			continue;
		kept = lappend(kept, lfirst(cell));
		numbers[foreach_current_index(cell) + 1] = list_length(kept);
	}
	foreach (cell, stmt->rtable)
		lfirst_node(RangeTblEntry, cell)->perminfoindex =
			numbers[lfirst_node(RangeTblEntry, cell)->perminfoindex];
	stmt->permInfos = kept;
}
#else
#define COPY_PERMISSIONS(rte, from, to) ((void) (rte))
#define CHECKED_USER(query, rte) ((rte)->checkAsUser)
#define PLANNED_USER(stmt, rte) ((rte)->checkAsUser)
#define SET_CHECKED_USER(query, rte, user) ((rte)->checkAsUser = (user))
#define COMBINE_TABLES(query, other) \
	((query)->rtable = list_concat((query)->rtable, (other)->rtable))
#define DROP_IDLE_PERMISSIONS(stmt) ((void) (stmt))
#endif

/* Gives a query the only table of a ParseState, without a check of privileges. */
#if PG_VERSION_NUM >= 160000
#define TAKE_UNCHECKED_TABLE(query, state)                                                 \
	((query)->rtable = (state)->p_rtable, (query)->rteperminfos = (state)->p_rteperminfos, \
	 linitial_node(RTEPermissionInfo, (query)->rteperminfos)->requiredPerms = 0)
#else
#define TAKE_UNCHECKED_TABLE(query, state) \
	((query)->rtable = (state)->p_rtable,  \
	 linitial_node(RangeTblEntry, (query)->rtable)->requiredPerms = 0)
#endif

/* --- The executor --- */

/* The parameters of ExecutorRun_hook, the arguments of the next hook, and a whole run. */
#if PG_VERSION_NUM >= 180000
#define EXECUTOR_RUN_PARAMETERS QueryDesc *query, ScanDirection direction, uint64 count
#define EXECUTOR_RUN_ARGUMENTS query, direction, count
#define EXECUTOR_RUN_ALL(query) ExecutorRun(query, ForwardScanDirection, 0)
#else
#define EXECUTOR_RUN_PARAMETERS \
	QueryDesc *query, ScanDirection direction, uint64 count, bool execute_once
#define EXECUTOR_RUN_ARGUMENTS query, direction, count, execute_once
#define EXECUTOR_RUN_ALL(query) ExecutorRun(query, ForwardScanDirection, 0, true)
#endif

/* Gives an executor's state the tables of a plan. */
#if PG_VERSION_NUM >= 180000
#define EXEC_INIT_RANGE_TABLE(state, stmt) \
	ExecInitRangeTable(state, (stmt)->rtable, (stmt)->permInfos, bms_copy((stmt)->unprunableRelids))
#elif PG_VERSION_NUM >= 160000
#define EXEC_INIT_RANGE_TABLE(state, stmt) \
	ExecInitRangeTable(state, (stmt)->rtable, (stmt)->permInfos)
#else
#define EXEC_INIT_RANGE_TABLE(state, stmt) ExecInitRangeTable(state, (stmt)->rtable)
#endif

/* Defined if a hook can add to what EXPLAIN says of a plan node. */
#if PG_VERSION_NUM >= 180000
#define HAVE_EXPLAIN_NODE_HOOK
#endif

/* --- WAL --- */


#endif /* HNSWC_COMPAT_H */
