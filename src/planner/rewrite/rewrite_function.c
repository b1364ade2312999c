/*
 * rewrite_function.c: replaces calls of SQL functions that contain a search by their queries.
 *
 * Many clients put a vector search into an SQL function and call SELECT * FROM nearest($1, 10). The
 * planner inlines the function, but only after our planner_hook has rewritten the statement, so the
 * body would miss the rewrites. This file therefore inlines the function earlier, with the
 * planner's own code. Other calls stay as they are, and no argument is evaluated. A body that
 * cannot be parsed raises no error here, because the planner may optimize the call away.
 *
 * If the arguments refer to columns, inlining produces a correlated subquery. Such calls are
 * inlined here only if they search foreign tables. For a local table, the planner's own inlining is
 * enough to use an index.
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "compat.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "parser/parsetree.h"
#include "planner/rewrite/rewrite.h"
#include "query/expression.h"
#include "query/order.h"
#include "query/subtransaction.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

/* State of a pass over a query that inlines SQL functions in FROM that contain vector searches. */
typedef struct Inlining
{
	/*
	 * Records the inlined functions, so that a cached plan is invalidated if one changes. NULL
	 * until the first function body is parsed.
	 */
	PlannerGlobal *glob;
	List *active; /* OIDs of the functions that are being inlined, to end recursion */
	bool has_inlined;
} Inlining;

/* An SQL function call in FROM, and the query that parse_body() makes of the function's body. */
typedef struct FunctionBody
{
	PlannerInfo *root;
	RangeTblEntry *call;
	Query *query; /* NULL if the function cannot be inlined */
} FunctionBody;

static bool inline_calls(Node *node, void *arg);

/*
 * Returns true if the SQL function with the pg_proc row `tuple` may compute a distance: its source
 * mentions one, or an argument has a base type that is not built in, such as vector. This cheap
 * test avoids parsing unrelated functions twice, here and in the planner.
 */
static bool
may_search(HeapTuple tuple)
{
	static const char *const words[] = {"<->", "<=>", "<#>",       "<+>",
										"<~>", "<%>", "_distance", "inner_product"};
	const FormData_pg_proc *function = (Form_pg_proc) GETSTRUCT(tuple);
	const char *source;
	bool isnull;

	for (int i = 0; i < function->pronargs; i++)
	{
		Oid type = getBaseType(function->proargtypes.values[i]);

		if (type >= FirstNormalObjectId && get_typtype(type) == TYPTYPE_BASE)
			return true;
	}
	source = TextDatumGetCString(SysCacheGetAttr(PROCOID, tuple, Anum_pg_proc_prosrc, &isnull));
	for (int i = 0; i < lengthof(words); i++)
		if (strstr(source, words[i]) != NULL)
			return true;
	/* A BEGIN ATOMIC body has an empty prosrc, so assume that it may have a distance. */
	return source[0] == '\0';
}

/*
 * Returns a copy of a function's range table entry, with named arguments in positional order and
 * defaults filled in. Returns NULL unless it is an SQL function that may compute a distance. Also
 * returns NULL if an argument is volatile: PostgreSQL's own test for that would miss the defaults
 * within arguments, because it expects the planner to have filled them in.
 */
static RangeTblEntry *
expanded_call(RangeTblEntry *rte, Oid function)
{
	HeapTuple tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	RangeTblEntry *copy = NULL;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for function %u", function);
	if (((Form_pg_proc) GETSTRUCT(tuple))->prolang == SQLlanguageId && may_search(tuple))
	{
		FuncExpr *call;

		copy = copyObject(rte);
		call = (FuncExpr *) linitial_node(RangeTblFunction, copy->functions)->funcexpr;
		call->args = expand_function_arguments(call->args, false, call->funcresulttype, tuple);
		if (expr_is_volatile((Node *) call->args))
			copy = NULL;
	}
	ReleaseSysCache(tuple);
	return copy;
}

/*
 * Returns true if inlining the function of range table entry `table` would give a query that cannot
 * be deparsed to SQL, which extensions such as Citus do. There are two cases. A whole-row reference
 * needs the function's named row type, which a subquery lacks. And if that type has dropped
 * columns, the subquery returns a null for each, which the column list of a JOIN lacks.
 */
static bool
needs_row_type(Query *query, Index table)
{
	ListCell *cell;

	if (list_member(rt_fetch(table, query->rtable)->eref->colnames, makeString("")))
		foreach (cell, query->rtable)
			if (lfirst_node(RangeTblEntry, cell)->rtekind == RTE_JOIN)
				return true;
	return order_uses_whole_row(query, table);
}

static void
parse_body(void *arg)
{
	FunctionBody *body = arg;

	body->query = INLINE_FUNCTION_IN_FROM(body->root, body->call);
}

/*
 * Replaces the function call in range table entry `table` by the function's body, as a subquery, if
 * it is an inlinable SQL function that contains a vector search.
 */
static void
inline_call(Inlining *inlining, Query *query, Index table)
{
	RangeTblEntry *rte = rt_fetch(table, query->rtable);
	FuncExpr *call = (FuncExpr *) linitial_node(RangeTblFunction, rte->functions)->funcexpr;
	FunctionBody body;
	ListCell *cell;

	if (!IsA(call, FuncExpr) || call->funcid < FirstNormalObjectId ||
		list_member_oid(inlining->active, call->funcid))
		return;
	body.call = expanded_call(rte, call->funcid);
	if (body.call == NULL || needs_row_type(query, table))
		return;
	if (inlining->glob == NULL)
		inlining->glob = makeNode(PlannerGlobal);
	body.root = makeNode(PlannerInfo);
	body.root->glob = inlining->glob;
	body.root->parse = query;
	if (!subtransaction_try(parse_body, &body) || body.query == NULL)
		return;
	inlining->active = lappend_oid(inlining->active, call->funcid);
	(void) inline_calls((Node *) body.query, inlining);
	inlining->active = list_delete_last(inlining->active);
	if (!rewrite_has_search(body.query, !expr_is_constant((Node *) call->args)))
		return;
	inlining->has_inlined = true;
	rte->rtekind = RTE_SUBQUERY;
	rte->subquery = body.query;
	rte->functions = NIL;
	/*
	 * The inlined body returns a null for each dropped column of the function's row type. Name
	 * these columns, because an empty alias is not valid SQL.
	 */
	foreach (cell, rte->eref->colnames)
		if (strVal(lfirst(cell))[0] == '\0')
			lfirst(cell) = makeString(pstrdup("dropped"));
	rte->alias = copyObject(rte->eref);
}

static bool
inline_calls(Node *node, void *arg)
{
	ListCell *cell;

	if (node == NULL)
		return false;
	if (!IsA(node, Query))
		return expression_tree_walker(node, inline_calls, arg);
	(void) query_tree_walker((Query *) node, inline_calls, arg, 0);
	foreach (cell, ((Query *) node)->rtable)
		if (lfirst_node(RangeTblEntry, cell)->rtekind == RTE_FUNCTION)
			inline_call(arg, (Query *) node, foreach_current_index(cell) + 1);
	return false;
}

PlannerGlobal *
rewrite_inline_functions(Query *parse)
{
	Inlining inlining = {0};

	(void) inline_calls((Node *) parse, &inlining);
	return inlining.has_inlined ? inlining.glob : NULL;
}
