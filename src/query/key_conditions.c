/*
 * key_conditions.c: the conditions that select values of a key column; see key_conditions.h.
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/pg_type_d.h"
#include "executor/executor.h"
#include "index/column/element.h"
#include "index/column/ordered_key.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "query/expression.h"
#include "query/key_conditions.h"
#include "rewrite/rewriteManip.h"
#include "utils/array.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

Node *
key_expression(Relation index, int column)
{
	const int16 *numbers = index->rd_index->indkey.values;
	int before = 0; /* expressions before this one */
	Oid type;
	int32 typmod;
	Oid collation;

	for (int i = 0; i < column; i++)
		before += numbers[i] == 0;
	if (numbers[column] == 0)
		return list_nth(RelationGetIndexExpressions(index), before);
	get_atttypetypmodcoll(index->rd_index->indrelid, numbers[column], &type, &typmod, &collation);
	return (Node *) makeVar(1, numbers[column], type, typmod, collation, 0);
}

/* An IsColumn callback. */
static bool
is_key(Node *expr, void *key)
{
	return equal(expr_without_relabeling(expr), expr_without_relabeling(key));
}

/* Returns true if an equality has the same results with an index's collation as with its own. */
static bool
suits_collation(const Comparison *equality, Oid collation)
{
	return !OidIsValid(collation) || equality->collation == collation ||
		   (equality->opno < FirstUnpinnedObjectId && OidIsValid(equality->collation) &&
			get_collation_isdeterministic(equality->collation) &&
			get_collation_isdeterministic(collation));
}

bool
key_is_fixed(Node *condition, Node *key, Oid family, Oid collation, Comparison *found)
{
	*found = (Comparison){0};
	if (IsA(condition, NullTest))
		return ((NullTest *) condition)->nulltesttype == IS_NULL &&
			   is_key((Node *) ((NullTest *) condition)->arg, key);
	return comparison_find(condition, is_key, key, found) && !found->needs_all &&
		   !contain_vars_of_level(found->value, 0) && !expr_is_volatile(found->value) &&
		   get_op_opfamily_strategy(found->opno, family) == HNSWC_EQUAL_STRATEGY &&
		   suits_collation(found, collation);
}

/*
 * Adds an arm of an OR to a key union. Returns false if it does not belong there. The filter might
 * not reach the values after the first, so these must not raise an error or run a subquery.
 */
static bool
add_arm(FilterKey *keys, Node *arm, Node *key, Relation index)
{
	Comparison *found = palloc(sizeof(Comparison));

	if (!key_is_fixed(arm, key, index->rd_opfamily[keys->column],
					  index->rd_indcollation[keys->column], found))
		return false;
	keys->has_null |= found->value == NULL;
	if (found->value == NULL)
		return true;
	keys->comparisons = lappend(keys->comparisons, found);
	return list_length(keys->comparisons) == 1 ||
		   (found->opno == ((Comparison *) linitial(keys->comparisons))->opno &&
			!expr_may_fail(found->value, NULL) && !expr_has_param(found->value, PARAM_EXEC));
}

/* Returns the FilterKey for words @@ query or words @@ ANY (queries), or else NULL. */
static FilterKey *
find_required_words(Node *condition, Relation index, Index table)
{
	int column = element_column(index);
	Comparison *found;
	FilterKey *keys;
	Node *words;

	if (index->rd_opcintype[column] != TSVECTOROID || exprType(condition) != BOOLOID)
		return NULL;
	words = key_expression(index, column);
	ChangeVarNodes(words, 1, (int) table, 0);
	found = palloc(sizeof(Comparison));
	if (!comparison_find(condition, is_key, words, found) || found->needs_all ||
		get_op_opfamily_strategy(found->opno, index->rd_opfamily[column]) !=
			HNSWC_REQUIRE_STRATEGY ||
		contain_vars_of_level(found->value, 0) || expr_is_volatile(found->value))
		return NULL;
	keys = palloc(sizeof(FilterKey));
	*keys = (FilterKey){column, list_make1(found)};
	return keys;
}

FilterKey *
filter_key_find(Node *condition, Relation index, Index table)
{
	if (IsA(condition, OpExpr) || IsA(condition, ScalarArrayOpExpr))
		return find_required_words(condition, index, table);
	for (int column = 0; is_orclause(condition) && column < element_column(index); column++)
	{
		FilterKey keys = {column};
		Node *key = key_expression(index, column);
		bool fits = true;
		ListCell *cell;

		ChangeVarNodes(key, 1, (int) table, 0);
		foreach (cell, ((BoolExpr *) condition)->args)
			fits = fits && add_arm(&keys, lfirst(cell), key, index);
		if (fits && keys.comparisons != NIL)
			return memcpy(palloc(sizeof(FilterKey)), &keys, sizeof(FilterKey));
	}
	return NULL;
}

List *
filter_keys_open(PlanState *node, Relation index)
{
	List *found = NIL;
	ListCell *cell;
	ListCell *arm;

	foreach (cell, node != NULL ? node->plan->qual : NIL)
	{
		FilterKey *keys = filter_key_find(lfirst(cell), index, ((Scan *) node->plan)->scanrelid);

		if (keys == NULL)
			continue;
		foreach (arm, keys->comparisons)
			keys->states = lappend(
				keys->states, ExecInitExpr((Expr *) ((Comparison *) lfirst(arm))->value, node));
		found = lappend(found, keys);
	}
	return found;
}

ScanKeyData
filter_key_evaluate(const FilterKey *keys, PlanState *node)
{
	const Comparison *first = linitial(keys->comparisons);
	ArrayBuildState *values;
	ScanKeyData key;
	Oid column_type;
	Oid type;
	ListCell *arm;
	ListCell *state;

	op_input_types(first->opno, &column_type, &type);
	if (type == TSQUERYOID)
	{
		bool isnull;
		Datum query =
			ExecEvalExprSwitchContext(linitial(keys->states), node->ps_ExprContext, &isnull);

		return (ScanKeyData){
			.sk_flags = (isnull ? SK_ISNULL : 0) | (first->is_array ? SK_SEARCHARRAY : 0),
			.sk_attno = (AttrNumber) (keys->column + 1),
			.sk_strategy = HNSWC_REQUIRE_STRATEGY,
			.sk_argument = isnull ? 0 : PointerGetDatum(PG_DETOAST_DATUM_COPY(query))};
	}
	/* the operator of an enum accepts any enum */
	values = initArrayResult(IsPolymorphicType(type) ? getBaseType(exprType(first->column)) : type,
							 CurrentMemoryContext, false);
	forboth(arm, keys->comparisons, state, keys->states)
	{
		bool isnull;
		Datum value = ExecEvalExprSwitchContext(lfirst(state), node->ps_ExprContext, &isnull);
		int n = 0;
		const Datum *elements =
			isnull ? NULL : condition_values(value, ((Comparison *) lfirst(arm))->is_array, &n);

		for (int i = 0; i < n; i++)
			accumArrayResult(values, elements[i], false, values->element_type,
							 CurrentMemoryContext);
	}
	ScanKeyEntryInitialize(&key, SK_SEARCHARRAY | (keys->has_null ? SK_SEARCHNULL : 0),
						   (AttrNumber) (keys->column + 1), HNSWC_EQUAL_STRATEGY, type,
						   first->collation, get_opcode(first->opno),
						   makeArrayResult(values, CurrentMemoryContext));
	return key;
}
