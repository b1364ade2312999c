/*
 * estimate.c: hnswc_estimate() returns the size of an index that does not exist yet, and the memory
 * to build it in.
 *
 * The layout of the pages is computed from the dimensions, the operator class and the options by
 * the code that lays out an index. All vectors are assumed to be different.
 */
#include "postgres.h"

#include <math.h>

#include "access/genam.h"
#include "access/reloptions.h"
#include "am/am.h"
#include "catalog/pg_opclass.h"
#include "catalog/pg_type.h"
#include "library.h"
#include "quantize/quantizer.h"
#include "index/column/catalog.h"
#include "commands/defrem.h"
#include "admin/admin.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/varlena.h"

/* Memory of a build that does not depend on the number of rows. */
#define BUILD_OVERHEAD_BYTES (4.0 * 1024 * 1024)

/* Maximum bytes in the name of an operator class. Parsing a longer one may take quadratic time. */
#define MAX_CLASS_NAME 1000

/* Returns the kind of index with this name. Raises an error if there is none. */
static const IndexKind *
find_kind(const char *name)
{
	const IndexKind *kind = kind_by_name(name);

	if (kind == NULL)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("\"%s\" is not an access method of hnswc", name)));
	return kind;
}

/*
 * Returns the descriptor of an operator class. Raises an error if no index can have the class. A
 * class that is not in the search path is looked up in the schema of `function`.
 */
static const ElementType *
find_class(const char *am, text *name, Oid function)
{
	Oid method = get_am_oid(am, false);
	List *names;
	Oid class;
	const char *fault;
	const ElementType *type;

	if (VARSIZE_ANY_EXHDR(name) > MAX_CLASS_NAME)
		ereport(ERROR, (errcode(ERRCODE_NAME_TOO_LONG),
						errmsg("operator class name must be at most %d bytes long, not %d",
							   MAX_CLASS_NAME, (int) VARSIZE_ANY_EXHDR(name))));
	names = textToQualifiedNameList(name);
	class = get_opclass_oid(method, names, list_length(names) == 1);
	if (!OidIsValid(class))
	{
		char *schema = get_namespace_name(get_func_namespace(function));

		class = get_opclass_oid(method, lcons(makeString(schema), names), false);
	}
	type = catalog_opclass(get_opclass_family(class), get_opclass_input_type(class), &fault);
	if (type == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_OBJECT_DEFINITION),
				 errmsg("operator class \"%s\" cannot be used for an index", text_to_cstring(name)),
				 errdetail("%s", fault)));
	return type;
}

static void
choose_params(const ElementType *type, int dims, const IndexOptions *options, IndexParams *params)
{
	if (dims < 1 || dims > type->max_dims)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("%s must be from 1 to %d, not %d", type->dims_name, type->max_dims, dims)));
	type = element_type_of(type, params->kind, dims);
	params->spec.type = type->id;
	params->is_array = type->is_array;
	params->spec.metric = type->metric;
	params->spec.dims = type->sketch_dims > 0 ? type->sketch_dims : dims;
	params->kind->choose_params(options, type, true, params);
}

PG_FUNCTION_INFO_V1(hnswc_estimate);

Datum
hnswc_estimate(PG_FUNCTION_ARGS)
{
	int64 rows = PG_GETARG_INT64(0);
	Datum options = PG_GETARG_DATUM(3);
	const IndexKind *kind = find_kind(text_to_cstring(PG_GETARG_TEXT_PP(4)));
	const IndexOptions *parsed;
	IndexParams params = {kind};
	IndexEstimate estimate = {0};
	ResultRow row;

	row_begin(&row, fcinfo);
	if (rows < 0 || rows > PG_UINT32_MAX)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("number of rows must be from 0 to %u, not " INT64_FORMAT,
							   PG_UINT32_MAX, rows)));
	parsed = (const IndexOptions *) kind->options(options, true);
	choose_params(
		find_class(this_library->methods[kind->id], PG_GETARG_TEXT_PP(2), fcinfo->flinfo->fn_oid),
		PG_GETARG_INT32(1), parsed, &params);
	kind->estimate(&params, (double) rows, &estimate);
	estimate.build_bytes += BUILD_OVERHEAD_BYTES;
	row_add_bytes(&row, estimate.pages);
	row_add_bytes(&row, estimate.memory_pages);
	row_add(&row, CStringGetTextDatum(
					  psprintf("%.0fMB", ceil(estimate.build_bytes / (1024.0 * 1024.0)))));
	row_add(&row, Int64GetDatum((int64) estimate.temporary_bytes));
	row_add(&row, details_jsonb(&estimate.details));
	return row_finish(&row);
}
