/*
 * catalog.c: recognizes the extension's own objects in the catalog; see catalog.h.
 *
 * To recognize a function, catalog.c reads its row of pg_proc and looks it up in the library that
 * the row names. Queries check each function that they use, so the results are cached by OID. The
 * cache has at most KEPT_ANSWERS entries and is cleared when anything in pg_proc changes.
 *
 * Locks: only those that the system caches take.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/pg_amop.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "index/column/catalog.h"
#include "library.h"
#include "nodes/nodeFuncs.h"
#include "utils/builtins.h"
#include "utils/catcache.h"
#include "utils/hsearch.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

/*
 * Maximum number of cached results. A query has dozens of functions, and an application some
 * hundreds of queries; a result takes 40 bytes.
 */
#define KEPT_ANSWERS 4096

typedef struct Answer
{
	Oid function; /* hash key */
	bool is_own;
	VectorFunction own;
} Answer;

static HTAB *answers = NULL;
static bool is_listening = false;
/*
 * Number of changes of pg_proc. If it grows while a function is looked up, the result is not
 * cached.
 */
static uint64 changes = 0;
/* Value of `changes` for which the cached results are valid. */
static uint64 answers_are_of = 0;

static void
note_change(Datum arg, int cacheid, uint32 hashvalue)
{
	changes++;
}

static void
forget_answers(void)
{
	HASHCTL ctl = {0};

	if (!is_listening)
		CacheRegisterSyscacheCallback(PROCOID, note_change, (Datum) 0);
	is_listening = true;
	if (answers != NULL)
		hash_destroy(answers);
	answers = NULL;
	ctl.keysize = sizeof(Oid);
	ctl.entrysize = sizeof(Answer);
	answers = hash_create("hnsw functions", 64, &ctl, HASH_ELEM | HASH_BLOBS);
	answers_are_of = changes;
}

/*
 * Finds a function of an operator class by its C name. Returns the class's descriptor and sets
 * *role and *address, or returns NULL.
 */
static const ElementType *
find_symbol(const char *symbol, FunctionRole *role, PGFunction *address)
{
	for (const ElementType *const *type = element_types; *type != NULL; type++)
	{
		const ElementFunction *functions[] = {
			[FUNCTION_SUPPORT] = &(*type)->support,
			[FUNCTION_DISTANCE] = &(*type)->distance_function,
			[FUNCTION_SIMILARITY] = &(*type)->similarity_function,
		};

		for (int i = 0; i < lengthof(functions); i++)
		{
			const char *name = functions[i]->symbol;

			/* the name in the catalog is ours, or a part of it */
			if (name == NULL || strstr(name, symbol) == NULL)
				continue;
			*role = i;
			*address = this_library->sql_function(&name, functions[i]->address);
			if (strcmp(name, symbol) == 0)
				return *type;
		}
	}
	return NULL;
}

/* Returns a text column of a function's pg_proc row as a string, or NULL for null. */
static char *
proc_string(HeapTuple tuple, AttrNumber column)
{
	bool isnull;
	Datum value = SysCacheGetAttr(PROCOID, tuple, column, &isnull);

	return isnull ? NULL : TextDatumGetCString(value);
}

/*
 * Returns true and fills *own if a function runs a C function of this library and is declared with
 * the arguments and result that the C function expects.
 */
static bool
look_up(Oid function, VectorFunction *own)
{
	HeapTuple tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	Form_pg_proc proc;
	char *symbol;
	char *library;
	PGFunction address = NULL;
	void *handle;

	memset(own, 0, sizeof(*own));
	if (!HeapTupleIsValid(tuple))
		return false;
	proc = (Form_pg_proc) GETSTRUCT(tuple);
	symbol = proc->prolang == ClanguageId ? proc_string(tuple, Anum_pg_proc_prosrc) : NULL;
	library = symbol != NULL ? proc_string(tuple, Anum_pg_proc_probin) : NULL;
	own->element = library != NULL ? find_symbol(symbol, &own->role, &address) : NULL;
	if (own->element != NULL && own->role != FUNCTION_SUPPORT)
	{
		own->type = proc->proargtypes.values[0];
		if (proc->pronargs != 2 ||
			(proc->proargtypes.values[1] != own->type) != own->element->has_query_type ||
			proc->prorettype != FLOAT8OID || proc->proretset)
			own->element = NULL;
	}
	ReleaseSysCache(tuple);
	/*
	 * Look the address up in the library. The function manager cannot be used: for functions with
	 * SET or SECURITY DEFINER it returns its own handler.
	 */
	return own->element != NULL &&
		   (PGFunction) load_external_function(library, symbol, false, &handle) == address;
}

bool
catalog_function(Oid function, VectorFunction *own)
{
	uint64 before = changes;
	Answer *kept;
	bool is_own;

	/* PostgreSQL's own functions have lower OIDs. */
	if (function < FirstNormalObjectId)
		return false;
	if (answers == NULL || answers_are_of != changes ||
		hash_get_num_entries(answers) >= KEPT_ANSWERS)
		forget_answers();
	kept = hash_search(answers, &function, HASH_FIND, NULL);
	if (kept == NULL)
	{
		is_own = look_up(function, own);
		if (changes != before)
			return is_own;
		kept = hash_search(answers, &function, HASH_ENTER, NULL);
		kept->is_own = is_own;
		kept->own = *own;
	}
	Assert(!kept->is_own || kept->own.element != NULL);
	*own = kept->own;
	return kept->is_own;
}

bool
catalog_call(Oid function, const Node *argument, VectorFunction *own)
{
	ElementTypeId id;
	Oid element;

	if (!catalog_function(function, own))
		return false;
	if (own->role != FUNCTION_SIMILARITY || !own->element->is_array)
		return true;
	own->type = exprType(argument);
	element = get_element_type(own->type);
	if (!OidIsValid(element) || !vector_array_element(element, &id))
		return false;
	for (const ElementType *const *type = element_types; *type != NULL; type++)
		if ((*type)->is_array && (*type)->id == id)
			own->element = *type;
	return true;
}

Oid
catalog_distance(Oid family, Oid type)
{
	Oid opno = get_opfamily_member(family, type, type, HNSWC_DISTANCE_STRATEGY);
	CatCList *members;

	if (OidIsValid(opno))
		return opno;
	members = SearchSysCacheList2(AMOPSTRATEGY, ObjectIdGetDatum(family), ObjectIdGetDatum(type));
	for (int i = 0; i < members->n_members && !OidIsValid(opno); i++)
	{
		Form_pg_amop member = (Form_pg_amop) GETSTRUCT(&members->members[i]->tuple);

		if (member->amopstrategy == HNSWC_DISTANCE_STRATEGY)
			opno = member->amopopr;
	}
	ReleaseCatCacheList(members);
	return opno;
}

Oid
catalog_query_type(Relation index)
{
	int column = element_column(index);
	Oid opno = catalog_distance(index->rd_opfamily[column], index->rd_opcintype[column]);
	Oid row_type;
	Oid query_type;

	if (!OidIsValid(opno))
		element_raise_class(index, "It has no distance operator.");
	op_input_types(opno, &row_type, &query_type);
	return query_type;
}

const ElementType *
catalog_opclass(Oid family, Oid type, const char **fault)
{
	VectorFunction support;
	VectorFunction distance;
	Oid opno = catalog_distance(family, type);

	if (!catalog_function(get_opfamily_proc(family, type, type, HNSWC_TYPE_PROC), &support) ||
		support.role != FUNCTION_SUPPORT)
		*fault = "Its support function does not belong to hnswc.";
	else if (!OidIsValid(opno) || !catalog_function(get_opcode(opno), &distance) ||
			 distance.role != FUNCTION_DISTANCE || distance.type != type)
		*fault = "Its operator is not an hnswc distance operator for its data type.";
	else if (support.element != distance.element)
		*fault = "Its support function and its operator are for different types or distances.";
	else
		return support.element;
	return NULL;
}

void
catalog_check_opclass(Relation index)
{
	const char *fault;
	int column = element_column(index);

	if (catalog_opclass(index->rd_opfamily[column], index->rd_opcintype[column], &fault) == NULL)
		element_raise_class(index, fault);
}
