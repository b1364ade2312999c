/*
 * missing_indexes.c: tells which indexes would spare a scan the rows that its filter rejects.
 *
 * Most filters also have conditions that nearly all rows pass, and the planner has no statistics
 * for the keys of a JSON column. So each condition is tested on a sample of the rejected rows.
 *
 * Anyone may write the query, and an administrator runs the hint. So it consists only of quoted
 * names, of quoted keys and of PostgreSQL's own operators, and never has the compared value.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "access/transam.h"
#include "catalog/pg_am_d.h"
#include "catalog/pg_inherits.h"
#include "commands/defrem.h"
#include "compat.h"
#include "executor/executor.h"
#include "index/column/definition.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "query/comparison.h"
#include "query/expression.h"
#include "query/missing_indexes.h"
#include "query/partition.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/rls.h"
#include "utils/typcache.h"

#define MAX_INDEXES 3
#define MAX_PART_LENGTH 300
/* An index refuses values or array elements of about 2,700 bytes, so long values get no hint. */
#define MAX_VALUE_SIZE 1024
/* The greatest share of the tested rows that may pass each named index, and all of them. */
#define MAX_SHARE_OF_EACH 0.75
#define MAX_SHARE_OF_ALL 0.2

/* An index that the table lacks. */
typedef struct Candidate
{
	const char *definition; /* what follows the table's name in CREATE INDEX */
	ExprState *value;       /* the indexed value, if it could be too long; otherwise NULL */
	double nfailed;         /* sampled rows that fail one of its conditions */
	double last_failed;     /* number of the last of these rows */
	bool is_too_long;
} Candidate;

/* A condition of the filter. */
typedef struct Condition
{
	ExprState *test;      /* NULL if it is not tested */
	bool may_fail;        /* it could raise an error for a row that fails an earlier condition */
	Candidate *candidate; /* the index that would serve it, or NULL */
} Condition;

struct MissingIndexes
{
	List *conditions; /* in the filter's order */
	List *candidates;
	double nsampled;
	const char *command; /* CREATE INDEX, up to the table's name */
	StringInfoData hint;
};

/*
 * Returns the SQL of a column, or of -> and ->> on it with constant keys. Otherwise returns NULL.
 */
static char *
target_text(Node *expr, Oid table)
{
	const OpExpr *step = (const OpExpr *) (expr = expr_without_relabeling(expr));
	const Const *key;
	char *name;
	char *object;

	check_stack_depth();
	if (IsA(expr, Var) && ((Var *) expr)->varattno > 0)
		return pstrdup(quote_identifier(get_attname(table, ((Var *) expr)->varattno, false)));
	if (!IsA(expr, OpExpr) || step->opno >= FirstGenbkiObjectId)
		return NULL;
	name = get_opname(step->opno);
	key = llast(step->args);
	if ((strcmp(name, "->") != 0 && strcmp(name, "->>") != 0) || !IsA(key, Const) ||
		key->constisnull || (object = target_text(linitial(step->args), table)) == NULL)
		return NULL;
	return key->consttype == INT4OID
			   ? psprintf("%s %s %d", object, name, DatumGetInt32(key->constvalue))
			   : psprintf("%s %s %s", object, name,
						  quote_literal_cstr(TextDatumGetCString(key->constvalue)));
}

/* Returns true if a part of the hint is short, and has no control characters to forge a line. */
static bool
is_printable(const char *text)
{
	for (const char *c = text; *c != '\0'; c++)
		if ((unsigned char) *c < ' ' || *c == '\177' || c - text >= MAX_PART_LENGTH)
			return false;
	return true;
}

/* An IsColumn: returns true if a hint may name an expression of the table. */
static bool
is_target(Node *expr, void *table)
{
	const char *text = target_text(expr, RelationGetRelid((Relation) table));

	return text != NULL && is_printable(text);
}

/* Returns true if a target reads a column of the type json, whose text may be refused. */
static bool
reads_json(Node *target)
{
	return IsA(target, OpExpr) && exprType(linitial(((OpExpr *) target)->args)) == JSONOID;
}

/* Returns true if row-level security applies to the table, or to a parent that the query names. */
static bool
has_policies(const EState *estate, Relation table)
{
	ListCell *cell;

	foreach (cell, estate->es_range_table)
	{
		const RangeTblEntry *entry = lfirst(cell);

		if (entry->rtekind == RTE_RELATION &&
			(entry->relid == RelationGetRelid(table) ||
			 typeInheritsFrom(table->rd_rel->reltype, get_rel_type_id(entry->relid))) &&
			check_enable_rls(entry->relid, PLANNED_USER(estate->es_plannedstmt, entry), true) ==
				RLS_ENABLED)
			return true;
	}
	return false;
}

/* Returns true if an index that is not partial serves a comparison, or will when it is valid. */
static bool
index_exists(Relation table, const Comparison *comparison, const char *target)
{
	ListCell *cell;

	foreach (cell, RelationGetIndexList(table))
	{
		Oid index = lfirst_oid(cell);
		Node *column = definition_first_column(index);

		if (column != NULL && definition_predicate(index) == NIL && is_target(column, table) &&
			strcmp(target_text(column, RelationGetRelid(table)), target) == 0 &&
			definition_serves(index, comparison->opno, comparison->collation))
			return true;
	}
	return false;
}

/*
 * Returns the access method whose default operator class serves a comparison, or InvalidOid. GIN
 * accepts any jsonpath, but for most of them returns all rows.
 */
static Oid
method_for(const Comparison *comparison)
{
	Oid type = getBaseType(exprType(comparison->column));
	Oid collation = exprCollation(comparison->column);
	const TypeCacheEntry *order = lookup_type_cache(type, TYPECACHE_LT_OPR);

	if (comparison->opno >= FirstGenbkiObjectId || comparison->needs_all ||
		exprType(comparison->value) == JSONPATHOID || !expr_is_fixed(comparison->value) ||
		!OidIsValid(order->lt_opr) || type_is_rowtype(type) ||
		(OidIsValid(collation) && comparison->collation != collation))
		return InvalidOid;
	if ((type == JSONBOID || type_is_array(type)) &&
		op_in_opfamily(comparison->opno, get_opclass_family(GetDefaultOpClass(type, GIN_AM_OID))))
		return GIN_AM_OID;
	return op_in_opfamily(comparison->opno, order->btree_opf) ? BTREE_AM_OID : InvalidOid;
}

/* Returns the index that would serve a comparison, which other conditions may share; or NULL. */
static Candidate *
find_candidate(MissingIndexes *missing, ScanState *node, const Comparison *comparison)
{
	Oid method = method_for(comparison);
	Oid type = exprType(comparison->column);
	char *target = target_text(comparison->column, RelationGetRelid(node->ss_currentRelation));
	char *definition = psprintf(IsA(comparison->column, Var) ? "%s(%s)" : "%s((%s))",
								method == GIN_AM_OID ? "USING gin " : "", target);
	Candidate *candidate;
	ListCell *cell;

	if (!OidIsValid(method) || index_exists(node->ss_currentRelation, comparison, target))
		return NULL;
	foreach (cell, missing->candidates)
		if (strcmp(((Candidate *) lfirst(cell))->definition, definition) == 0)
			return lfirst(cell);
	candidate = palloc0(sizeof(Candidate));
	candidate->definition = definition;
	if (get_typlen(method == BTREE_AM_OID ? type : get_base_element_type(type)) == -1)
		candidate->value = ExecInitExpr((Expr *) comparison->column, &node->ps);
	missing->candidates = lappend(missing->candidates, candidate);
	return candidate;
}

/*
 * Returns the start of the command. An index of a partitioned table cannot be built concurrently.
 */
static const char *
command_for(Relation table)
{
	Oid oid = partition_root(RelationGetRelid(table));

	return psprintf("CREATE INDEX %sON %s", oid != RelationGetRelid(table) ? "" : "CONCURRENTLY ",
					quote_qualified_identifier(get_namespace_name_or_temp(get_rel_namespace(oid)),
											   get_rel_name(oid)));
}

MissingIndexes *
missing_indexes_open(ScanState *node)
{
	MemoryContext old = MemoryContextSwitchTo(node->ps.state->es_query_cxt);
	MissingIndexes *missing = palloc0(sizeof(MissingIndexes));
	Relation table = node->ss_currentRelation;
	const Bitmapset *results = node->ps.plan->allParam;
	bool needs_leakproof = has_policies(node->ps.state, table);
	ListCell *cell;

	missing->command = command_for(table);
	initStringInfo(&missing->hint);
	foreach (cell, node->ps.plan->qual)
	{
		Condition *condition = palloc0(sizeof(Condition));
		Comparison comparison;

		CHECK_FOR_INTERRUPTS();
		condition->may_fail = expr_may_fail(lfirst(cell), results);
		if (!(needs_leakproof && contain_leaked_vars(lfirst(cell))) &&
			comparison_find(lfirst(cell), is_target, table, &comparison))
		{
			comparison.column = expr_without_relabeling(comparison.column);
			condition->candidate = find_candidate(missing, node, &comparison);
			if (condition->candidate != NULL)
				condition->may_fail =
					expr_may_fail(comparison.value, results) || reads_json(comparison.column);
		}
		if (condition->candidate != NULL || !condition->may_fail)
			condition->test = ExecInitQual(list_make1(lfirst(cell)), &node->ps);
		missing->conditions = lappend(missing->conditions, condition);
	}
	MemoryContextSwitchTo(old);
	return missing;
}

void
missing_indexes_sample(MissingIndexes *missing, ExprContext *context)
{
	bool is_reached = true; /* the filter has evaluated the condition for this row, too */
	ListCell *cell;

	missing->nsampled++;
	foreach (cell, missing->conditions)
	{
		const Condition *condition = lfirst(cell);
		Candidate *candidate = condition->candidate;
		bool is_tested = condition->test != NULL && (is_reached || !condition->may_fail);
		bool passes = is_tested && ExecQual(condition->test, context);

		is_reached &= passes;
		if (!is_tested || candidate == NULL)
			continue;
		if (!passes && candidate->last_failed != missing->nsampled)
		{
			candidate->last_failed = missing->nsampled;
			candidate->nfailed++;
		}
		if (candidate->value != NULL)
		{
			bool isnull;
			Datum value = ExecEvalExprSwitchContext(candidate->value, context, &isnull);

			candidate->is_too_long |= !isnull && toast_raw_datum_size(value) > MAX_VALUE_SIZE;
		}
	}
	ResetExprContext(context);
}

/* Sorts the candidates that reject the most rows first. */
static int
compare_candidates(const ListCell *a, const ListCell *b)
{
	const Candidate *x = lfirst(a);
	const Candidate *y = lfirst(b);

	return x->nfailed != y->nfailed ? (x->nfailed < y->nfailed ? 1 : -1)
									: strcmp(x->definition, y->definition);
}

const char *
missing_indexes_hint(MissingIndexes *missing, double passed)
{
	const Candidate *named[MAX_INDEXES];
	double share_of_all = 1;
	int n = 0;
	ListCell *cell;

	list_sort(missing->candidates, compare_candidates);
	foreach (cell, missing->candidates)
	{
		const Candidate *candidate = lfirst(cell);
		double share = 1 - (1 - passed) * candidate->nfailed / missing->nsampled;

		if (n < MAX_INDEXES && share <= MAX_SHARE_OF_EACH && !candidate->is_too_long)
		{
			named[n++] = candidate;
			share_of_all *= share;
		}
	}
	if (share_of_all > MAX_SHARE_OF_ALL || !is_printable(missing->command))
		return NULL;
	resetStringInfo(&missing->hint);
	for (int i = 0; i < n; i++)
		appendStringInfo(&missing->hint, "%s%s %s;", i > 0 ? " " : "", missing->command,
						 named[i]->definition);
	return missing->hint.data;
}
