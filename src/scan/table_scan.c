/*
 * table_scan.c: reads the whole table for an index scan: to collect the TID set of rows that pass
 * the filter, or to sort them by distance.
 */
#include "postgres.h"

#include <float.h>
#include <math.h>

#include "access/xact.h"
#include "access/xlog.h"
#include "compat.h"
#include "index/column/definition.h"
#include "query/expression.h"
#include "query/left_out.h"
#include "query/subtransaction.h"
#include "scan/executor_internals.h"
#include "scan/strategy.h"
#include "scan/table_reader.h"

/* A sequential scan that returns the rows that pass the filter, and counts the others. */
typedef struct PassingCursor
{
	TableCursor table;
	double nfailed;
} PassingCursor;

/*
 * Finds the next row of the table that passes the filter. Sets *tid to its HOT chain root; sets
 * *verdict, and *dist if it is not NULL. Returns false at the end. The cursor must be zeroed before
 * the first call.
 */
static bool
next_passing_row(VectorScan *so, PassingCursor *cursor, ItemPointerData *tid, RowVerdict *verdict,
				 double *dist)
{
	Assert(so->nodes.node != NULL);
	while (internals_next_row(so, &cursor->table, so->table->slot, tid))
	{
		CHECK_FOR_INTERRUPTS();
		so->counters.table_rows++;
		*verdict = rows_examine(so, FROM_TABLE, dist);
		if (*verdict == ROW_PASSES || *verdict == ROW_IS_NULL || *verdict == ROW_IS_ZERO)
			return true;
		cursor->nfailed++;
	}
	/* add to EXPLAIN's "Rows Removed by Filter", except those counted during the index search */
	cursor->nfailed -= Min(so->results.tests.nfailed, (double) so->results.nfailed);
	internals_count_removed(so, Max(cursor->nfailed, 0), 0);
	return false;
}

/*
 * Returns true if the table is a heap and can be read without showing user code the rows that
 * row-level security hides. So the index's predicate must be built in, unless the filter implies
 * it. The index's expression may have user code only if the scan can evaluate the filter, with its
 * policies, first. planner/path_use.c has these rules for the planner.
 */
static bool
table_can_be_read(const VectorScan *so)
{
	Relation index = so->desc->indexRelation;

	return so->table_pages.rel != NULL && so->nodes.node != NULL &&
		   ((so->nodes.marks & LEFT_OUT_FILTER_HAS_PREDICATE) ||
			expr_is_built_in((Node *) definition_predicate(RelationGetRelid(index)))) &&
		   (so->table->tests_filter || expr_is_built_in((Node *) element_expression(index)));
}

bool
rows_may_return_all(const VectorScan *so)
{
	return so->settings.iterative_scan != ITERATIVE_SCAN_OFF &&
		   so->settings.max_scan_tuples >=
			   Max(so->desc->heapRelation->rd_rel->reltuples, so->nrows) &&
		   !so->settings.reads_part;
}

bool
rows_may_read_table(const VectorScan *so)
{
	return rows_may_return_all(so) && table_can_be_read(so);
}

pg_noreturn static void
raise_outdated_plan(const VectorScan *so)
{
	ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					errmsg("could not serialize access due to a concurrent insert"),
					errdetail("A null or zero vector, which index \"%s\" does not store, was added "
							  "to the table after the query was planned.",
							  RelationGetRelationName(so->desc->indexRelation)),
					errhint("The transaction might succeed if retried.")));
}

void
rows_sort_table(VectorScan *so, int left_out)
{
	int marks = so->nodes.marks;
	PassingCursor cursor = {0};
	ItemPointerData tid;
	RowVerdict verdict;
	double dist;

	if (left_out != 0 && !table_can_be_read(so))
		raise_outdated_plan(so);
	so->counters.by_table = true;
	while (next_passing_row(so, &cursor, &tid, &verdict, &dist))
	{
		if (verdict == ROW_PASSES)
		{
			if (so->results.done == NULL || !tidset_has(so->results.done, &tid))
				output_add(&so->output, &tid, dist);
		}
		else if (!(left_out & (verdict == ROW_IS_NULL ? LEFT_OUT_NO_NULL : LEFT_OUT_NO_ZERO)))
			continue;
		else if (marks & LEFT_OUT_ANYWHERE)
			raise_outdated_plan(so);
		else if (verdict == ROW_IS_NULL)
			output_add(&so->output, &tid, marks & LEFT_OUT_NULLS_FIRST ? -INFINITY : INFINITY);
		else
			output_add(&so->output, &tid, marks & LEFT_OUT_ZEROS_FIRST ? -DBL_MAX : DBL_MAX);
	}
}

/* The arguments of add_passing_rows(). */
typedef struct Collection
{
	VectorScan *so;
	TidSet *passing;
} Collection;

/* Collects the rows that pass so->table->filter: of the scan's TID set, or else of the table. */
static pg_noinline void
add_passing_rows(const Collection *collection)
{
	PassingCursor cursor = {.table.only = collection->so->results.tid_set};
	ItemPointerData tid;
	RowVerdict verdict;

	while (next_passing_row(collection->so, &cursor, &tid, &verdict, NULL))
		tidset_add(collection->passing, &tid);
}

/*
 * Returns the filter without its cutoff, which would read each row's vector; NULL if the whole
 * filter has to be used. The other conditions may fail on a row that the cutoff hides from them, so
 * they need a subtransaction. In that, a conflict with recovery would end the session.
 */
static ExprState *
filter_without_cutoff(const VectorScan *so)
{
	return so->cutoff != NULL && !IsInParallelMode() && !RecoveryInProgress()
			   ? cutoff_other_conditions(so->cutoff)
			   : NULL;
}

/* Runs add_passing_rows() with filter_without_cutoff(), in a subtransaction. */
static void
add_rows_at_any_distance(void *arg)
{
	VectorScan *so = ((Collection *) arg)->so;

	so->table->filter = filter_without_cutoff(so);
	PG_TRY();
	{
		add_passing_rows(arg);
	}
	PG_FINALLY();
	{
		/* the slot must not keep a pin that the rollback after an error releases */
		ExecClearTuple(so->table->slot);
		so->table->filter = so->nodes.node->qual;
	}
	PG_END_TRY();
}

TidSet *
rows_collect(VectorScan *so)
{
	Collection collection = {so, tidset_create(so->scan_cxt)};

	if (filter_without_cutoff(so) == NULL ||
		!subtransaction_try(add_rows_at_any_distance, &collection))
	{
		tidset_clear(collection.passing);
		add_passing_rows(&collection);
	}
	return collection.passing;
}

double
rows_collect_cost(const VectorScan *so)
{
	const TidSet *tid_set = so->results.tid_set;
	const ExprState *filter = filter_without_cutoff(so);
	double test = filter != NULL ? filter_cost_of_row((List *) filter->expr) : rows_filter_cost(so);
	double rows = Max(so->desc->heapRelation->rd_rel->reltuples, so->nrows);
	double pages = RelationGetNumberOfBlocks(so->desc->heapRelation);

	if (tid_set == NULL)
		return pages * COST_OF_TABLE_PAGE + rows * test;
	rows = (double) tid_set->nrows;
	return Min(Min(pages, rows), tidset_most_pages(tid_set)) * COST_OF_TABLE_PAGE +
		   rows * (COST_OF_PLAN_ROW + test);
}
