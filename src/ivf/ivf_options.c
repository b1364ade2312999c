/*
 * ivf_options.c: the options of an ivfflat index, and the index parameters that follow from them.
 */
#include "postgres.h"

#include "ivf/ivf_options.h"
#include "library.h"
#include "quantize/metric.h"

static relopt_kind ivfflat_relopt_kind;

/* The values of `bits`. */
static relopt_enum_elt_def list_bits[] = {
	{"0.25", CODE_BITS_1_4},  {"0.5", CODE_BITS_1_2}, {"1", 1}, {"2", 2}, {"4", 4}, {"8", 8},
	{(const char *) NULL, 0},
};

void
ivf_define_options(void)
{
	ivfflat_relopt_kind = add_reloption_kind();
	add_int_reloption(ivfflat_relopt_kind, "lists",
					  "Value of ivfflat.probes at which a search reads the whole index",
					  IVFFLAT_DEFAULT_LISTS, 1, IVFFLAT_MAX_LISTS, AccessExclusiveLock);
	add_int_reloption(ivfflat_relopt_kind, "leaves", "Number of leaves that a top-10 search reads",
					  OPTION_NOT_GIVEN, 1, IVFFLAT_MAX_LEAVES, ShareUpdateExclusiveLock);
	options_add_common(ivfflat_relopt_kind, list_bits,
					   "Valid values are \"0.25\", \"0.5\", \"1\", \"2\", \"4\", and \"8\".");
}

bytea *
ivfflatoptions(Datum reloptions, bool validate)
{
	static const relopt_parse_elt table[] = {
		COMMON_OPTIONS,
		{"lists", RELOPT_TYPE_INT, offsetof(IvfOptions, lists)},
		{"leaves", RELOPT_TYPE_INT, offsetof(IvfOptions, leaves)},
	};

	return (bytea *) build_reloptions(reloptions, validate, ivfflat_relopt_kind, sizeof(IvfOptions),
									  table, lengthof(table));
}

void
ivf_choose_params(const IndexOptions *options, const ElementType *type, bool is_table_cheap,
				  IndexParams *params)
{
	bool is_binary = code_metric(type->metric)->is_binary;

	/* a superuser may have created the operator class */
	if (type->id == ELEMENT_SPARSEVEC || type->metric == METRIC_L1 ||
		type->metric == METRIC_JACCARD)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("ivfflat does not support this distance for type %s", type->type_name),
				 errhint("Use an %s index.", this_library->methods[KIND_GRAPH])));
	if (type->is_array && params->nkeys > 0)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("an index on arrays of vectors cannot have key columns"),
						errhint("Put the columns into INCLUDE instead.")));
	options_check_type(options, type);
	if (options->bits != OPTION_NOT_GIVEN)
		params->spec.bits = options->bits;
	/* max_sim() is estimated from only some of a row's vectors, so finer codes would not help */
	else if (is_binary || (type->is_array && params->spec.dims >= CODE_FEW_DIMS))
		params->spec.bits = 1;
	else
		params->spec.bits = options_default_bits(&params->spec);
	/* a copy of a bit string is as small as its code */
	params->rerank = options_choose_rerank(options, is_binary ? RERANK_INDEX : RERANK_TABLE);
}
