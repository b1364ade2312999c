/*
 * options.c: the options that all kinds of index have, and the index parameters that follow from
 * the columns.
 *
 * Options that become index parameters are read when the index is built, and copied to its meta
 * page. A change has an effect at the next REINDEX. Options for searches have an effect at once:
 * see settings.c.
 */
#include "postgres.h"

#include "access/reloptions.h"
#include "am/am.h"
#include "catalog/pg_type.h"
#include "commands/defrem.h"
#include "distance/half.h"
#include "index/column/catalog.h"
#include "index/column/included_columns.h"
#include "index/column/key_columns.h"
#include "index/column/ordered_key.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "quantize/metric.h"
#include "query/expression.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

/* By IndexKind.id: the options of indexes that were created without any. */
static List *defaults = NIL;

static relopt_enum_elt_def rerank_options[] = {
	{"index", RERANK_INDEX},
	{"table", RERANK_TABLE},
	{(const char *) NULL, 0},
};

int
options_default_bits(const CodeSpec *spec)
{
	return Max(code_metric(spec->metric)->default_bits, CODE_FINE_BITS_FOR(spec->dims));
}

void
options_add_common(relopt_kind kind, relopt_enum_elt_def *bits, const char *valid_bits)
{
	add_enum_reloption(kind, "bits", "Bits per dimension of the codes in the index", bits,
					   OPTION_NOT_GIVEN, valid_bits, AccessExclusiveLock);
	add_enum_reloption(kind, "rerank", "Source of the vectors for exact distances", rerank_options,
					   OPTION_NOT_GIVEN, "Valid values are \"index\" and \"table\".",
					   AccessExclusiveLock);
	/* ALTER INDEX takes a lock that lets searches and writes go on */
	add_real_reloption(kind, "recall", "Fraction of the nearest rows that searches should find",
					   OPTION_NOT_GIVEN, 0.0, HNSWC_MAX_RECALL, ShareUpdateExclusiveLock);
	add_string_reloption(kind, "calibration",
						 "The recall that hnswc_calibrate() has measured for some beam widths",
						 NULL, calibration_check, ShareUpdateExclusiveLock);
}

const IndexOptions *
options_of(Relation index)
{
	if (index->rd_options != NULL)
		return (const IndexOptions *) index->rd_options;
	return list_nth(defaults, kind_of(index)->id);
}

int
options_bits(const IndexOptions *options, const CodeSpec *spec)
{
	if (options->bits != OPTION_NOT_GIVEN)
		return options->bits;
	/* the exact bytes of an int8vec take less space than a code and a copy of them */
	return spec->type == ELEMENT_INT8VEC ? CODE_BITS_EXACT : options_default_bits(spec);
}

/* Returns the dimensions that the type or the indexed column prescribes, or -1. */
static int
declared_dims(Relation index, const ElementType *type)
{
	return type->has_fixed_dims ? type->max_dims : element_typmod(index);
}

/* Returns the dimensions of the indexed column or expression. Raises an error if there are none. */
static int
column_dims(Relation index, const ElementType *type)
{
	int dims = declared_dims(index, type);
	const char *brackets = type->is_array ? "[]" : "";

	/* the type modifier of bit varying is a maximum length, not the length */
	if (getBaseType(TupleDescAttr(RelationGetDescr(index), element_column(index))->atttypid) ==
		VARBITOID)
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
						errmsg("column of type bit varying cannot be indexed by %s",
							   get_am_name(index->rd_rel->relam)),
						errdetail("Values of this type can have different lengths."),
						errhint("Use the type bit(n), or index the expression column::bit(n).")));
	if (dims < 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("column does not have dimensions"),
				 errhint("Declare the number of dimensions with ALTER TABLE ... ALTER COLUMN ... "
						 "TYPE %s(n)%s, or index the expression (column::%s(n)%s).",
						 type->type_name, brackets, type->type_name, brackets)));
	if (dims > type->max_dims)
		ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
						errmsg("column cannot have more than %d dimensions for %s index",
							   type->max_dims, get_am_name(index->rd_rel->relam))));
	return dims;
}

/*
 * Writes the index parameters that follow from the index's columns. `dims` is the number of
 * dimensions of the vector column.
 */
static void
column_params(Relation index, const ElementType *type, int dims, IndexParams *params)
{
	IncludedColumns *included;

	memset(params, 0, sizeof(*params));
	params->spec.type = type->id;
	params->is_array = type->is_array;
	params->kind = kind_of(index);
	params->nkeys = element_column(index);
	included = included_columns_open(index);
	params->nincluded = included->n;
	params->included_size = included->size;
	params->included_types = included->types;
	pfree(included);
	params->spec.metric = type->metric;
	params->spec.dims = type->sketch_dims > 0 ? type->sketch_dims : dims;
}

/* Raises an error if a field of the meta page differs from what the index's columns require. */
static void
check_defined(Relation index, const char *name, int found, int defined)
{
	if (found != defined)
		page_corrupted(index, HNSWC_META_BLOCK,
					   "Field \"%s\" is %d, but the definition of the index requires %d.", name,
					   found, defined);
}

void
options_check_params(Relation index, const IndexParams *params)
{
	const ElementType *type = element_type(index, params->spec.dims);
	int dims = declared_dims(index, type);
	IndexParams column;

	/* before release 1.4.0, ALTER TABLE could remove the declared dimensions and keep the index */
	if (dims < 0)
		dims = params->spec.dims;
	column_params(index, type, dims, &column);
	check_defined(index, "type", params->spec.type + params->is_array * META_TYPE_ARRAY,
				  column.spec.type + column.is_array * META_TYPE_ARRAY);
	check_defined(index, "metric", params->spec.metric, column.spec.metric);
	check_defined(index, "dims", params->spec.dims, column.spec.dims);
	check_defined(index, "nkeys", params->nkeys, column.nkeys);
	check_defined(index, "nincluded", params->nincluded, column.nincluded);
	check_defined(index, "included_size", params->included_size, column.included_size);
}

void
options_check_type(const IndexOptions *options, const ElementType *type)
{
	if (code_metric(type->metric)->is_binary && options->bits != OPTION_NOT_GIVEN &&
		options->bits != CODE_BITS_EXACT)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("option \"bits\" is not supported for type bit"),
						errdetail("Bit strings are indexed without quantization."),
						errhint("Leave out the option \"bits\".")));
	if (type->in_table && options->rerank != OPTION_NOT_GIVEN && options->rerank != RERANK_TABLE)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("option \"rerank\" is not supported for type %s%s", type->type_name,
							   type->is_array ? "[]" : ""),
						errdetail("The index does not store vectors of this type."),
						errhint("Leave out the option \"rerank\".")));
}

RerankSource
options_choose_rerank(const IndexOptions *options, RerankSource fallback)
{
	return options->rerank != OPTION_NOT_GIVEN ? options->rerank : fallback;
}

/* Returns true if an index's vector is a column, or cheap to compute from a vector of its size. */
static bool
is_table_cheap(Relation index, int dims)
{
	Node *element = (Node *) element_expression(index);
	ListCell *cell;

	foreach (cell, pull_var_clause(element, 0))
		if (exprType(lfirst(cell)) < FirstNormalObjectId || exprTypmod(lfirst(cell)) > dims)
			return false;
	return expr_is_built_in(element);
}

void
options_column_params(Relation index, IndexParams *params)
{
	const ElementType *type;

	element_check_columns(index);
	type = element_type(index, 0);
	catalog_check_opclass(index);
	if (!key_columns_are_hashed(index))
		ordered_key_check_columns(index);
	column_params(index, type, column_dims(index, type), params);
}

void
options_params(Relation index, IndexParams *params)
{
	options_column_params(index, params);
	params->kind->choose_params(options_of(index), element_type(index, 0),
								is_table_cheap(index, params->spec.dims), params);
}

/* Raises the error that options_params() would raise if the index had these options. */
static void
check_options(Relation index, const IndexOptions *options)
{
	const ElementType *type = element_type(index, 0);
	IndexParams params;

	/* the column may have lost its dimensions; see options_check_params() */
	column_params(index, type, Max(declared_dims(index, type), 1), &params);
	params.kind->choose_params(options, type, true, &params);
}

void
options_init(const IndexKind *const *kinds)
{
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

	for (int i = 0; kinds[i] != NULL; i++)
	{
		Assert(kinds[i]->id == i);
		if (kinds[i]->define_options != NULL)
			kinds[i]->define_options();
		defaults = lappend(defaults, kinds[i]->options((Datum) 0, false));
	}
	MemoryContextSwitchTo(old);
	alter_init(check_options, options_params);
}
