/*
 * key_paths.c: paths for indexes with key columns.
 *
 * A scan has to know which graphs to search, so the query has to fix every key column: by =, = ANY
 * (array), IS NULL, or by a boolean column itself. The planner finds these conditions, also for the
 * inner side of nested loops. Because amoptionalkey is false, it makes no path without a condition
 * on the first column. hnswcostestimate() rejects paths without a condition on one of the others.
 * With IndexKind.has_key_ranges, any condition on the first column is enough. key_clauses() also
 * accepts an OR of conditions that fix one column.
 * Some flags of the access method are right only for indexes with key columns. key_index_describe()
 * sets them for each of these indexes.
 *
 * key_clauses() gets the conditions for the paths that this extension adds. It lets the planner
 * make paths for a copy of the index, whose amcostestimate callback records the conditions. Before
 * PostgreSQL 17 such paths are also needed for = ANY on a column after the first: the planner does
 * not regard its own paths with this condition as ordered.
 */
#include "postgres.h"

#include "am/am.h"
#include "compat.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_opfamily.h"
#include "catalog/pg_type.h"
#include "index/column/element.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/paths.h"
#include "optimizer/restrictinfo.h"
#include "planner/key_paths.h"
#include "planner/policies.h"
#include "planner/standard_paths.h"
#include "planner/term_access.h"
#include "utils/lsyscache.h"
#include "utils/selfuncs.h"

void
key_index_describe(IndexOptInfo *index)
{
	int vector = handler_vector_column(index);

	if (vector == 0)
		return;
	index->amoptionalkey = false;
	index->amsearchnulls = true;
	/*
	 * The planner turns a bare boolean column (WHERE active) into an index condition only for
	 * operator families that it knows to be boolean. So show it a built-in one.
	 */
	for (int i = 0; i < vector; i++)
		if (index->opcintype[i] == BOOLOID)
			index->opfamily[i] =
				handler_kind(index)->has_key_ranges ? BOOL_BTREE_FAM_OID : BOOL_HASH_FAM_OID;
}

/* Returns an equality with another collation, which takes its place among a table's conditions. */
static RestrictInfo *
replace_collation(RelOptInfo *rel, const RestrictInfo *condition, Oid collation)
{
	RestrictInfo *copy = copyObjectImpl(condition);
	ListCell *cell;

	if (IsA(copy->clause, OpExpr))
		((OpExpr *) copy->clause)->inputcollid = collation;
	else
		castNode(ScalarArrayOpExpr, copy->clause)->inputcollid = collation;
	/* other indexes keep the old list */
	rel->baserestrictinfo = list_copy(rel->baserestrictinfo);
	foreach (cell, rel->baserestrictinfo)
		if (lfirst(cell) == condition)
			return lfirst(cell) = copy;
		else if (lfirst_node(RestrictInfo, cell)->security_level == copy->security_level &&
				 equal(lfirst_node(RestrictInfo, cell)->clause, copy->clause))
			return lfirst(cell);
	return copy;
}

/* Gives an index its own collations in its conditions. Returns true if that changes one. */
static bool
match_collations(IndexOptInfo *index, int column)
{
	Oid collation = index->indexcollations[column];
	List *conditions = OidIsValid(collation) ? list_copy(index->indrestrictinfo) : NIL;
	Comparison found;
	ListCell *cell;

	foreach (cell, conditions)
		if (policy_fixes_column((Node *) lfirst_node(RestrictInfo, cell)->clause, index, column,
								&found) &&
			found.value != NULL && found.collation != collation)
		{
			lfirst(cell) = replace_collation(index->rel, lfirst(cell), collation);
			index->indrestrictinfo = conditions;
		}
	return conditions != NIL && index->indrestrictinfo == conditions;
}

void
key_conditions_match(PlannerInfo *root, RelOptInfo *rel)
{
	bool is_changed = false;
	ListCell *cell;

	foreach (cell, rel->indexlist)
		for (int i = 0; handler_owns_index(lfirst(cell)) && i < handler_vector_column(lfirst(cell));
			 i++)
			is_changed |= match_collations(lfirst(cell), i);
	if (is_changed)
		create_index_paths(root, rel);
}

/*
 * State for finding the conditions that PostgreSQL matches to an index: a copy of the index, for
 * which PostgreSQL builds throwaway paths, and the longest list of IndexClauses that one of these
 * paths had.
 */
typedef struct ClauseFinder
{
	IndexOptInfo index; /* first field, so that note_clauses() can cast a path's indexinfo */
	List *clauses;
} ClauseFinder;

/*
 * A dummy amcostestimate callback, by which key_clauses() learns which conditions PostgreSQL
 * matches to an index. Records the longest list of index conditions of any path. Ignores
 * parameterized paths, whose conditions hold only on the inner side of a nested loop.
 */
static void
note_clauses(PlannerInfo *root, IndexPath *path, double loop_count, Cost *startup, Cost *total,
			 Selectivity *selectivity, double *correlation, double *pages)
{
	ClauseFinder *finder = (ClauseFinder *) path->indexinfo;

	/* the cast is valid only for the copy made by key_clauses(), not for the real index */
	Assert(!handler_owns_index(path->indexinfo));
	if (path->path.param_info == NULL &&
		list_length(path->indexclauses) > list_length(finder->clauses))
		finder->clauses = path->indexclauses;
	*startup = *total = *selectivity = *correlation = *pages = 0;
}

/*
 * Adds an IndexClause for each key union (query/key_conditions.h) on a column that `clauses` do not
 * fix. It has no indexquals and is lossy, so that PostgreSQL leaves the condition in the filter.
 */
static List *
add_key_unions(PlannerInfo *root, const IndexOptInfo *info, List *clauses)
{
	Relation index = index_open(info->indexoid, NoLock);
	ListCell *cell;
	ListCell *other;

	foreach (cell, info->indrestrictinfo)
	{
		RestrictInfo *condition = lfirst(cell);
		FilterKey *keys = filter_key_find((Node *) condition->clause, index, info->rel->relid);
		bool is_needed = keys != NULL && is_orclause(condition->clause) &&
						 restriction_is_securely_promotable(condition, info->rel);
		IndexClause *clause;
		int at = 0;

		foreach (other, is_needed ? clauses : NIL)
		{
			clause = lfirst(other);
			at += clause->indexcol <= keys->column;
			is_needed &= clause->indexcol != keys->column || key_values(root, info, clause) == 0;
		}
		if (!is_needed)
			continue;
		clause = makeNode(IndexClause);
		clause->rinfo = condition;
		clause->lossy = true;
		clause->indexcol = (AttrNumber) keys->column;
		clauses = list_insert_nth(clauses, at, clause);
	}
	index_close(index, NoLock);
	return clauses;
}

/* Returns the conditions that an IndexClause lets a scan apply. */
static List *
key_quals(const IndexClause *clause)
{
	return key_is_union(clause) ? list_make1(clause->rinfo) : clause->indexquals;
}

List *
key_path_quals(const IndexPath *path)
{
	List *quals = NIL;
	ListCell *cell;

	foreach (cell, path->indexclauses)
		quals = list_concat(quals, key_quals(lfirst(cell)));
	return quals;
}

bool
key_path_applies(const IndexPath *path, RestrictInfo *condition)
{
	return is_redundant_with_indexclauses(condition, path->indexclauses) ||
		   list_member_ptr(key_path_quals(path), condition);
}

List *
key_required_words(const IndexOptInfo *info)
{
	List *conditions = NIL;
	Relation index;
	ListCell *cell;

	if (info->opcintype[handler_vector_column(info)] != TSVECTOROID)
		return NIL;
	index = index_open(info->indexoid, NoLock);
	foreach (cell, info->indrestrictinfo)
	{
		Node *condition = (Node *) lfirst_node(RestrictInfo, cell)->clause;

		if (!is_orclause(condition) && filter_key_find(condition, index, info->rel->relid) != NULL)
			conditions = lappend(conditions, lfirst(cell));
	}
	index_close(index, NoLock);
	return conditions;
}

bool
key_clause_requires_words(const IndexOptInfo *index, const IndexClause *clause)
{
	const Expr *qual =
		key_is_union(clause) ? NULL : linitial_node(RestrictInfo, clause->indexquals)->clause;
	Oid opno;

	if (qual == NULL || !(IsA(qual, OpExpr) || IsA(qual, ScalarArrayOpExpr)) ||
		index->opcintype[clause->indexcol] != TSVECTOROID)
		return false;
	opno = IsA(qual, OpExpr) ? ((const OpExpr *) qual)->opno
							 : ((const ScalarArrayOpExpr *) qual)->opno;
	return get_op_opfamily_strategy(opno, index->opfamily[clause->indexcol]) ==
		   HNSWC_REQUIRE_STRATEGY;
}

bool
key_clauses(PlannerInfo *root, IndexOptInfo *index, List **clauses)
{
	ClauseFinder *finder = palloc0(sizeof(ClauseFinder));
	int vector = handler_vector_column(index);
	ListCell *cell;

	Assert(handler_owns_index(index));
	*clauses = NIL;
	if (vector == 0 && key_required_words(index) == NIL)
		return true;
	finder->index = *index;
	finder->index.nkeycolumns = vector + 1;
	finder->index.amcanorderbyop = false;
	finder->index.amoptionalkey = true; /* a key union may fix the first column */
	SET_COST_ESTIMATOR(&finder->index, note_clauses);
	(void) standard_paths_of_indexes(root, index->rel, list_make1(finder));
	foreach (cell, finder->clauses)
		if (lfirst_node(IndexClause, cell)->indexcol < vector ||
			key_clause_requires_words(index, lfirst(cell)))
			*clauses = lappend(*clauses, lfirst(cell));
	*clauses = add_key_unions(root, index, *clauses);
	return key_count(root, index, *clauses) > 0;
}

/* Returns true if an operator of a key column's family is its equality. */
static bool
is_equality(const IndexOptInfo *index, int column, Oid opno)
{
	/* key_index_describe() has replaced the family of a boolean column */
	return index->opcintype[column] == BOOLOID
			   ? opno == BooleanEqualOperator
			   : get_op_opfamily_strategy(opno, index->opfamily[column]) == HNSWC_EQUAL_STRATEGY;
}

double
key_values(PlannerInfo *root, const IndexOptInfo *index, const IndexClause *clause)
{
	ListCell *cell;

	if (key_is_union(clause))
		return list_length(((BoolExpr *) clause->rinfo->clause)->args);
	foreach (cell, clause->indexquals)
	{
		Node *qual = (Node *) lfirst_node(RestrictInfo, cell)->clause;

		if ((IsA(qual, OpExpr) && is_equality(index, clause->indexcol, ((OpExpr *) qual)->opno)) ||
			(IsA(qual, NullTest) && ((NullTest *) qual)->nulltesttype == IS_NULL))
			return 1;
		if (IsA(qual, ScalarArrayOpExpr) && ((ScalarArrayOpExpr *) qual)->useOr &&
			is_equality(index, clause->indexcol, ((ScalarArrayOpExpr *) qual)->opno))
			return Max(ESTIMATE_ARRAY_LENGTH(root, lsecond(((ScalarArrayOpExpr *) qual)->args)), 1);
	}
	return 0;
}

/*
 * Returns true if an index condition on the vector column may reject indexed rows. IS NOT NULL
 * rejects none, because null vectors are not indexed.
 */
static bool
is_about_vector(const IndexClause *clause)
{
	ListCell *cell;

	foreach (cell, clause->indexquals)
	{
		Node *qual = (Node *) lfirst_node(RestrictInfo, cell)->clause;

		if (!IsA(qual, NullTest) || ((NullTest *) qual)->nulltesttype != IS_NOT_NULL)
			return true;
	}
	return false;
}

double
key_count(PlannerInfo *root, const IndexOptInfo *index, const List *clauses)
{
	int vector = handler_vector_column(index);
	double values[INDEX_MAX_KEYS] = {0};
	double keys = 1;
	ListCell *cell;

	foreach (cell, clauses)
	{
		IndexClause *clause = lfirst_node(IndexClause, cell);
		double n = clause->indexcol < vector ? key_values(root, index, clause) : 0;

		Assert(clause->indexcol <= vector);
		if (clause->indexcol == vector && is_about_vector(clause) &&
			!key_clause_requires_words(index, clause))
			return 0;
		if (n > 0 && (values[clause->indexcol] == 0 || n < values[clause->indexcol]))
			values[clause->indexcol] = n;
	}
	if (vector > 0 && handler_kind(index)->has_key_ranges)
		keys = clauses != NIL && linitial_node(IndexClause, clauses)->indexcol == 0;
	else
		for (int column = 0; column < vector; column++)
			keys *= values[column];
	return keys > 0 && term_access_allows(root, index, clauses) ? keys : 0;
}

List *
key_bounds(PlannerInfo *root, const IndexPath *path)
{
	List *bounds = NIL;
	int nfixed = 0; /* leading columns that are limited to single values */
	ListCell *cell;

	foreach (cell, path->indexclauses)
	{
		IndexClause *clause = lfirst_node(IndexClause, cell);

		if (clause->indexcol > nfixed || clause->indexcol == handler_vector_column(path->indexinfo))
			break;
		bounds = list_concat(bounds, key_quals(clause));
		if (key_values(root, path->indexinfo, clause) > 0)
			nfixed = clause->indexcol + 1;
	}
	return bounds;
}
