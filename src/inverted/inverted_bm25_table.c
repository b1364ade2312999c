/*
 * inverted_bm25_table.c: the queries that bm25_query() runs for a user under row-level security.
 *
 * The function has no plan from which it could learn the user's policies. So it builds a query of
 * the table, to which PostgreSQL's rewriter adds them. It then either has the values of their keys
 * computed, or runs that query and counts the words of the visible rows. The queries are trees and
 * not text, so no name has to be quoted or looked up.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_proc.h"
#include "compat.h"
#include "executor/executor.h"
#include "index/column/element.h"
#include "inverted/inverted_bm25.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "parser/parse_relation.h"
#include "planner/term_access.h"
#include "rewrite/rewriteHandler.h"
#include "rewrite/rewriteManip.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rls.h"
#include "utils/snapmgr.h"

/* Returns the query SELECT `values`, without FROM. */
static Query *
select_values(const List *values)
{
	Query *query = makeNode(Query);
	ListCell *cell;

	query->commandType = CMD_SELECT;
	query->canSetTag = true;
	query->jointree = makeFromExpr(NIL, NULL);
	query->hasSubLinks = checkExprHasSubLink((Node *) values);
	foreach (cell, values)
		query->targetList = lappend(query->targetList,
									makeTargetEntry(copyObjectImpl(lfirst(cell)),
													foreach_current_index(cell) + 1, NULL, false));
	return query;
}

/* Returns the query SELECT `values` FROM `table`. It checks no privileges on the table. */
static Query *
select_from(Oid table, bool has_children, const List *values)
{
	Query *query = select_values(values);
	Relation relation = table_open(table, NoLock);
	ParseState *state = make_parsestate(NULL);
	RangeTblRef *reference = makeNode(RangeTblRef);

	addRangeTableEntryForRelation(state, relation, AccessShareLock, NULL, has_children, true);
	TAKE_UNCHECKED_TABLE(query, state);
	reference->rtindex = 1;
	query->jointree->fromlist = list_make1(reference);
	table_close(relation, NoLock);
	return query;
}

/* An error context callback, for a policy that does something that parallel mode forbids. */
static void
explain_parallel_mode(void *unused)
{
	if (geterrcode() != ERRCODE_INVALID_TRANSACTION_STATE || !IsInParallelMode())
		return;
	errdetail("bm25_query() evaluates the table's policies, which are not parallel safe, but the "
			  "statement has a parallel plan.");
	errhint("Name the table by a constant in a direct call of bm25_query(), or set "
			"max_parallel_workers_per_gather to 0.");
}

/* Runs a query with the statement's snapshot, and passes each row to receiver->receiveSlot. */
static void
run_query(Query *query, DestReceiver *receiver)
{
	ErrorContextCallback context = {error_context_stack, explain_parallel_mode};
	PlannedStmt *plan;
	QueryDesc *running;

	receiver->rStartup = None_Receiver->rStartup;
	receiver->rShutdown = None_Receiver->rShutdown;
	receiver->rDestroy = None_Receiver->rDestroy;
	receiver->mydest = DestNone;
	PushActiveSnapshot(ActiveSnapshotSet() ? GetActiveSnapshot() : GetTransactionSnapshot());
	error_context_stack = &context;
	plan = PLAN_QUERY(query);
	DROP_IDLE_PERMISSIONS(plan);
	running =
		CreateQueryDesc(plan, "", GetActiveSnapshot(), InvalidSnapshot, receiver, NULL, NULL, 0);
	ExecutorStart(running, 0);
	EXECUTOR_RUN_ALL(running);
	ExecutorFinish(running);
	ExecutorEnd(running);
	FreeQueryDesc(running);
	error_context_stack = context.previous;
	PopActiveSnapshot();
}

List *
inverted_bm25_policies(Oid table)
{
	const Query *query;
	Node *policies;

	if (check_enable_rls(table, InvalidOid, true) != RLS_ENABLED)
		return NIL;
	query = linitial(QueryRewrite(select_from(table, true, NIL)));
	policies =
		(Node *) make_ands_explicit(linitial_node(RangeTblEntry, query->rtable)->securityQuals);
	policies = eval_const_expressions(NULL, policies);
	return make_ands_implicit(canonicalize_qual((Expr *) policies, false));
}

bool
inverted_bm25_has_unsafe_policies(Oid table)
{
	if (check_enable_rls(table, InvalidOid, true) != RLS_ENABLED || !row_security ||
		(pg_class_aclcheck(table, GetUserId(), ACL_SELECT) != ACLCHECK_OK &&
		 pg_attribute_aclcheck_all(table, GetUserId(), ACL_SELECT, ACLMASK_ANY) != ACLCHECK_OK))
		return false;
	LockRelationOid(table, AccessShareLock);
	return max_parallel_hazard(linitial(QueryRewrite(select_from(table, true, NIL)))) ==
		   PROPARALLEL_UNSAFE;
}

/* Receives the only row of a query. */
typedef struct RowReceiver
{
	DestReceiver receiver;
	MemoryContext cxt;
	NullableDatum *values; /* in `cxt` */
} RowReceiver;

static bool
copy_row(TupleTableSlot *slot, DestReceiver *receiver)
{
	RowReceiver *row = (RowReceiver *) receiver;
	MemoryContext old;

	slot_getallattrs(slot);
	old = MemoryContextSwitchTo(row->cxt);
	for (int i = 0; i < slot->tts_nvalid; i++)
	{
		const FormData_pg_attribute *column = TupleDescAttr(slot->tts_tupleDescriptor, i);

		row->values[i].isnull = slot->tts_isnull[i];
		if (!slot->tts_isnull[i])
			row->values[i].value = datumCopy(slot->tts_values[i], column->attbyval, column->attlen);
	}
	MemoryContextSwitchTo(old);
	return true;
}

/* Returns the condition of a scan for a key. `values` has the results of the list `exprs`. */
static ScanKeyData
scan_key(const FixedKey *fixed, const List *exprs, const NullableDatum *values)
{
	const Comparison *comparison = &fixed->comparison;
	ScanKeyData key = {.sk_attno = fixed->column + 1, .sk_strategy = HNSWC_EQUAL_STRATEGY};
	Oid column_type;
	int i = 0;

	if (comparison->value == NULL)
	{
		key.sk_flags = SK_ISNULL | SK_SEARCHNULL;
		return key;
	}
	while (!equal(list_nth(exprs, i), comparison->value))
		i++;
	op_input_types(comparison->opno, &column_type, &key.sk_subtype);
	key.sk_flags = (values[i].isnull ? SK_ISNULL : 0) | (comparison->is_array ? SK_SEARCHARRAY : 0);
	key.sk_argument = values[i].value;
	return key;
}

/* Returns the distinct values with which the keys of some Bm25Indexes are compared. */
static List *
compared_values(const List *indexes)
{
	List *exprs = NIL;
	ListCell *index;
	ListCell *key;

	foreach (index, indexes)
		foreach (key, ((Bm25Index *) lfirst(index))->keys)
			if (((FixedKey *) lfirst(key))->comparison.value != NULL)
				exprs = list_append_unique(exprs, ((FixedKey *) lfirst(key))->comparison.value);
	return exprs;
}

List *
inverted_bm25_key_sets(const List *indexes)
{
	List *exprs = compared_values(indexes);
	RowReceiver row = {.receiver.receiveSlot = copy_row,
					   .cxt = CurrentMemoryContext,
					   .values = palloc0(list_length(exprs) * sizeof(NullableDatum))};
	List *sets = NIL;
	ListCell *cell;
	ListCell *key;

	/* the rewriter has already added the policies of the subqueries in these values */
	if (exprs != NIL)
		run_query(select_values(exprs), &row.receiver);
	foreach (cell, indexes)
	{
		const Bm25Index *index = lfirst(cell);
		ScanKeyData *keys = palloc(list_length(index->keys) * sizeof(ScanKeyData));

		foreach (key, index->keys)
			keys[foreach_current_index(key)] = scan_key(lfirst(key), exprs, row.values);
		sets = lappend(sets, index->keys != NIL
								 ? key_set_create(index->index, keys, list_length(index->keys))
								 : NULL);
	}
	return sets;
}

/* Receives rows that have a tsvector as their only column. */
typedef struct WordCounter
{
	DestReceiver receiver;
	const Bm25Weights *query;
	WordStatistics *sum;
} WordCounter;

static bool
count_row(TupleTableSlot *slot, DestReceiver *receiver)
{
	const WordCounter *counter = (const WordCounter *) receiver;
	bool is_null;
	Datum stored = slot_getattr(slot, 1, &is_null);
	TSVector words;
	TextSize size;

	if (is_null)
		return true;
	words = DatumGetTSVector(stored);
	size = bm25_row_size(words);
	counter->sum->nrows++;
	counter->sum->length += size.length;
	counter->sum->npositions += size.npositions;
	bm25_count_matches(words, counter->query, counter->sum->nmatches);
	if (PointerGetDatum(words) != stored)
		pfree(words);
	return true;
}

void
inverted_bm25_count_rows(const Bm25Source *source, const Bm25Weights *weights, WordStatistics *sum)
{
	Query *query = select_from(source->table, source->has_children, list_make1(source->expression));
	WordCounter counter = {.receiver.receiveSlot = count_row, .query = weights, .sum = sum};

	if (source->predicate != NIL)
		query->jointree->quals = (Node *) make_ands_explicit(copyObjectImpl(source->predicate));
	run_query(source->is_restricted ? linitial(QueryRewrite(query)) : query, &counter.receiver);
}
