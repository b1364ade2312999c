/*
 * am_validate.c: amvalidate(), which checks an operator class and its family. Says in INFO messages
 * what is wrong.
 *
 * An operator class for vectors has an ordering operator (strategy 1), one of this extension's
 * distances, and the support function of that distance (number 1). One for key columns has equality
 * (strategy 2), and may have comparisons (ordered_key.h). In hnsw, it has only equality, and a hash
 * function that goes with it (number 2). A family may have operators between two types.
 *
 * The argument of a hash function is not checked: it is given a value of the column's type as it
 * is.
 */
#include "postgres.h"

#include "access/amvalidate.h"
#include "access/htup_details.h"
#include "am/am.h"
#include "catalog/pg_amop.h"
#include "catalog/pg_opclass.h"
#include "catalog/pg_type.h"
#include "commands/defrem.h"
#include "index/column/catalog.h"
#include "index/column/ordered_key.h"
#include "library.h"
#include "utils/catcache.h"
#include "utils/lsyscache.h"
#include "utils/regproc.h"
#include "utils/syscache.h"

static bool
has_hash(Oid family, Oid type)
{
	Oid function = get_opfamily_proc(family, type, type, HNSWC_HASH_PROC);

	return OidIsValid(function) && get_func_rettype(function) == INT4OID &&
		   get_func_nargs(function) == 1;
}

/* Returns what is wrong with an operator of a family, or NULL. */
static const char *
operator_fault(Form_pg_amop op)
{
	bool is_graph = strcmp(get_am_name(op->amopmethod), this_library->methods[KIND_GRAPH]) == 0;
	const char *fault = NULL;

	if (op->amopstrategy >= HNSWC_EQUAL_STRATEGY &&
		op->amopstrategy <= (is_graph ? HNSWC_EQUAL_STRATEGY : HNSWC_REQUIRE_STRATEGY))
	{
		if (op->amoppurpose != AMOP_SEARCH ||
			!check_amop_signature(op->amopopr, BOOLOID, op->amoplefttype, op->amoprighttype))
			return psprintf(
				"The operator for strategy %d must be a search operator that returns boolean.",
				op->amopstrategy);
		if (is_graph && (!has_hash(op->amopfamily, op->amoplefttype) ||
						 !has_hash(op->amopfamily, op->amoprighttype)))
			return "Each operand type must have a hash function (support function 2) that returns "
				   "integer.";
		return NULL;
	}
	if (op->amopstrategy != HNSWC_DISTANCE_STRATEGY)
		return is_graph ? "Valid strategy numbers are 1 (distance) and 2 (equality)."
						: "Valid strategy numbers are 1 (distance), 2 to 6 (comparisons), 7 and 8 "
						  "(matches).";
	if (op->amopopr != catalog_distance(op->amopfamily, op->amoplefttype))
		return "An operator family can have only one distance operator for each indexed type.";
	if (op->amoppurpose != AMOP_ORDER || !opfamily_can_sort_type(op->amopsortfamily, FLOAT8OID))
		return "A distance operator must be declared FOR ORDER BY float_ops.";
	(void) catalog_opclass(op->amopfamily, op->amoplefttype, &fault);
	return fault;
}

bool
hnswvalidate(Oid opclassoid)
{
	HeapTuple tuple = SearchSysCache1(CLAOID, ObjectIdGetDatum(opclassoid));
	Form_pg_opclass class;
	CatCList *operators;
	bool has_operator = false;
	bool valid = true;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for operator class %u", opclassoid);
	class = (Form_pg_opclass) GETSTRUCT(tuple);
	operators = SearchSysCacheList1(AMOPSTRATEGY, ObjectIdGetDatum(class->opcfamily));
	for (int i = 0; i < operators->n_members; i++)
	{
		Form_pg_amop op = (Form_pg_amop) GETSTRUCT(&operators->members[i]->tuple);
		const char *fault = operator_fault(op);

		has_operator |=
			op->amoplefttype == class->opcintype &&
			(op->amoprighttype == class->opcintype || op->amopstrategy == HNSWC_DISTANCE_STRATEGY);
		if (fault == NULL)
			continue;
		valid = false;
		ereport(INFO, (errcode(ERRCODE_INVALID_OBJECT_DEFINITION),
					   errmsg_internal("operator %s is not valid for an index",
									   format_operator(op->amopopr)),
					   errdetail_internal("%s", fault)));
	}
	if (!has_operator)
		ereport(INFO, (errcode(ERRCODE_INVALID_OBJECT_DEFINITION),
					   errmsg_internal("operator class \"%s\" has no operator for its type",
									   NameStr(class->opcname))));
	ReleaseCatCacheList(operators);
	ReleaseSysCache(tuple);
	return valid && has_operator;
}
