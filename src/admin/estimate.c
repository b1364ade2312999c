/*
 * estimate.c: hnsw_estimate() returns the size of an index that does not exist yet, and the memory
 * to build it in. If the options have `lists` the index is one of ivfflat, otherwise of hnsw.
 *
 * The layout of the pages is computed from the dimensions, the operator class and the options by
 * the code that lays out an index. All vectors are assumed to be different.
 */
#include "postgres.h"

#include <math.h>

#include "access/genam.h"
#include "access/reloptions.h"
#include "am/am.h"
#include "hnsw/hnsw_build.h"
#include "catalog/pg_opclass.h"
#include "catalog/pg_type.h"
#include "quantize/quantizer.h"
#include "index/column/catalog.h"
#include "commands/defrem.h"
#include "ivf/ivf.h"
#include "ivf/ivf_partition.h"
#include "admin/admin.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/varlena.h"

/* A build makes more leaves than planned by this factor, because it splits long ones. */
#define LEAVES_EXCESS 1.15
/* Memory of a build that does not depend on the number of rows. */
#define BUILD_OVERHEAD_BYTES (4.0 * 1024 * 1024)

/* Returns the kind of index that the options are for: only ivfflat has `lists`. */
static const IndexKind *
find_kind(Datum options)
{
	ListCell *cell;

	foreach (cell, untransformRelOptions(options))
		if (strcmp(lfirst_node(DefElem, cell)->defname, "lists") == 0)
			return kind_by_name("ivfflat");
	return kind_by_name("hnsw");
}

/*
 * Returns the descriptor of an operator class. Raises an error if no index can have the class. A
 * class that is not in the search path is looked up in the schema of `function`.
 */
static const ElementType *
find_class(const char *am, text *name, Oid function)
{
	Oid method = get_am_oid(am, false);
	List *names = textToQualifiedNameList(name);
	Oid class = get_opclass_oid(method, names, list_length(names) == 1);
	const char *fault;
	const ElementType *type;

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
choose_shape(const ElementType *type, int dims, const HnswOptions *options, IndexShape *shape)
{
	if (dims < 1 || dims > type->max_dims)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("%s must be from 1 to %d, not %d", type->dims_name, type->max_dims, dims)));
	type = element_type_of(type, dims);
	shape->spec.type = type->id;
	shape->is_array = type->is_array;
	shape->spec.metric = type->metric;
	shape->spec.dims = type->sketch_dims > 0 ? type->sketch_dims : dims;
	shape->kind->choose_shape(options, type, shape);
}

/* The leaves of a new index have between a half and one and a half times the average rows. */
void
estimate_lists(const IndexShape *shape, double rows, IndexEstimate *estimate)
{
	const IvfIndex *ivf = ivf_index_create(shape, NULL);
	double nleaves = rows > 0 ? Max(rint(LEAVES_EXCESS * rows / IVF_LIST_ROWS), 1) : 0;
	double nparents = nleaves > 1 ? ceil(nleaves / IVF_LIST_ROWS) : 0;
	double pages = 0;
	double capacity = 0;

	for (int i = 0; i < 16 && nleaves > 0; i++)
	{
		double slots = ceil(rows / nleaves * (nleaves > 1 ? 0.5 + i / 15.0 : 1));
		int size_class = ivf_size_class(&ivf->leaves, (uint32) slots);

		pages += nleaves / 16 * ivf_class_pages(size_class);
		capacity += nleaves / 16 * ivf->leaves.layouts[size_class].capacity;
	}
	if (nparents > 0)
		pages += nparents * ivf_class_pages(ivf_size_class(
								&ivf->inner, (uint32) (nleaves / nparents) + IVF_SPARE_SLOTS));
	estimate->vector_pages = rint(capacity * ivf->leaves.vector_size / PAGE_STREAM_SIZE);
	estimate->node_pages = ceil(pages) - estimate->vector_pages;
	estimate->other_pages = ivf->first_block;
	estimate->build_bytes = ivf_build_memory(ivf, rows) + BUILD_OVERHEAD_BYTES;
}

void
estimate_graph(const IndexShape *shape, double rows, IndexEstimate *estimate)
{
	PageLayout layout;
	double run_pages;

	shape_layout(shape, &layout);
	Assert(layout.slots_per_page > 0);
	run_pages = (double) layout.slots_per_page * layout.vector_size / PAGE_STREAM_SIZE;
	estimate->node_pages = ceil(rows / layout.slots_per_page);
	estimate->vector_pages = ceil(estimate->node_pages * run_pages);
	estimate->node_pages +=
		ceil(rows * graph_upper_fraction(shape->m, shape->layers) / layout.slots_per_page);
	estimate->other_pages = 1 + ceil((double) code_params_size(&shape->spec) / PAGE_STREAM_SIZE);
	estimate->build_bytes = graph_build_memory(shape, rows) + BUILD_OVERHEAD_BYTES;
}

PG_FUNCTION_INFO_V1(hnsw_estimate);

Datum
hnsw_estimate(PG_FUNCTION_ARGS)
{
	int64 rows = PG_GETARG_INT64(0);
	Datum options = PG_GETARG_DATUM(3);
	const IndexKind *kind = find_kind(options);
	const HnswOptions *parsed;
	IndexShape shape = {kind};
	IndexEstimate estimate;
	ResultRow row;
	double all;

	row_begin(&row, fcinfo);
	if (rows < 0 || rows > PG_UINT32_MAX)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("number of rows must be from 0 to %u, not " INT64_FORMAT,
							   PG_UINT32_MAX, rows)));
	parsed = (const HnswOptions *) kind->options(options, true);
	choose_shape(find_class(kind->name, PG_GETARG_TEXT_PP(2), fcinfo->flinfo->fn_oid),
				 PG_GETARG_INT32(1), parsed, &shape);
	kind->estimate(&shape, (double) rows, &estimate);
	all = estimate.node_pages + estimate.vector_pages + estimate.other_pages;
	row_add(&row, Int64GetDatum((int64) estimate.node_pages * BLCKSZ));
	row_add(&row, Int64GetDatum((int64) estimate.vector_pages * BLCKSZ));
	row_add(&row, Int64GetDatum((int64) all * BLCKSZ));
	row_add(&row, CStringGetTextDatum(
					  psprintf("%.0fMB", ceil(estimate.build_bytes / (1024.0 * 1024.0)))));
	return row_finish(&row);
}
