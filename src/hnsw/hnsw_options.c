/*
 * hnsw_options.c: the options of an hnsw index, and the index parameters that follow from them.
 */
#include "postgres.h"

#include "hnsw/hnsw_format.h"
#include "hnsw/hnsw_options.h"
#include "library.h"

static relopt_kind hnsw_relopt_kind;

/*
 * The values of `bits`, ascending. They are an enum and not an integer, because PostgreSQL's error
 * message then lists them.
 */
static relopt_enum_elt_def graph_bits[] = {
	{"4", 4},
	{"8", 8},
	{"32", CODE_BITS_EXACT},
	{(const char *) NULL, 0},
};

void
graph_define_options(void)
{
	hnsw_relopt_kind = add_reloption_kind();
	add_int_reloption(hnsw_relopt_kind, "m", "Number of neighbors of a new node", HNSWC_DEFAULT_M,
					  GRAPH_MIN_M, GRAPH_MAX_M, AccessExclusiveLock);
	add_int_reloption(hnsw_relopt_kind, "ef_construction",
					  "Number of candidates for the neighbors of a new node",
					  HNSWC_DEFAULT_EF_CONSTRUCTION, GRAPH_MIN_EF_CONSTRUCTION,
					  GRAPH_MAX_EF_CONSTRUCTION, AccessExclusiveLock);
	add_int_reloption(hnsw_relopt_kind, "layers",
					  "Number of graph layers, or 0 to choose it from the size of the graph", 0, 0,
					  1, AccessExclusiveLock);
	add_int_reloption(hnsw_relopt_kind, "ef_search", "Number of candidates that a search keeps",
					  OPTION_NOT_GIVEN, 1, HNSWC_MAX_EF_SEARCH, ShareUpdateExclusiveLock);
	options_add_common(hnsw_relopt_kind, graph_bits, "Valid values are \"4\", \"8\", and \"32\".");
}

bytea *
hnswoptions(Datum reloptions, bool validate)
{
	static const relopt_parse_elt table[] = {
		COMMON_OPTIONS,
		{"m", RELOPT_TYPE_INT, offsetof(GraphOptions, m)},
		{"ef_construction", RELOPT_TYPE_INT, offsetof(GraphOptions, ef_construction)},
		{"layers", RELOPT_TYPE_INT, offsetof(GraphOptions, layers)},
		{"ef_search", RELOPT_TYPE_INT, offsetof(GraphOptions, ef_search)},
	};

	return (bytea *) build_reloptions(reloptions, validate, hnsw_relopt_kind, sizeof(GraphOptions),
									  table, lengthof(table));
}

/* Returns the value of the option `bits` as the user writes it. */
static const char *
bits_name(int bits)
{
	const relopt_enum_elt_def *option = graph_bits;

	while (option->symbol_val != bits)
		option++;
	return option->string_val;
}

static bool
code_fits(const IndexParams *params, int bits, int m)
{
	CodeSpec narrower = params->spec;
	PageLayout layout;

	narrower.bits = bits;
	return code_size(&narrower) > 0 &&
		   page_layout_init(&layout, code_size(&narrower), 0, m, params->nkeys > 0);
}

/*
 * Returns the largest number of bits, up to `max_bits`, with which nodes fit on a page; 0 if none
 * does.
 */
static int
widest_bits(const IndexParams *params, int max_bits, int m)
{
	/* the last entry only ends the array */
	for (int i = lengthof(graph_bits) - 2; i >= 0; i--)
	{
		int bits = graph_bits[i].symbol_val;

		if (bits <= max_bits && code_fits(params, bits, m))
			return bits;
	}
	return 0;
}

/* Returns the largest m, up to the given one, with which the smallest codes fit on a page. */
static int
widest_m(const IndexParams *params, int m)
{
	while (m > GRAPH_MIN_M && widest_bits(params, CODE_BITS_EXACT, m) == 0)
		m--;
	return m;
}

/*
 * Chooses the bits of the codes. If nodes do not fit on a page, a default is lowered, while a value
 * that the user has given is an error.
 */
static void
choose_bits(const IndexOptions *options, IndexParams *params)
{
	CodeSpec *spec = &params->spec;
	int m = params->m;
	int wanted = options_bits(options, spec);
	int fitting = widest_bits(params, wanted, m);
	bool given = options->bits != OPTION_NOT_GIVEN;

	Assert(fitting != 0);
	if (given && fitting != wanted)
		ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
						errmsg("%s-bit codes for %d dimensions do not fit on a page with m = %d",
							   bits_name(wanted), spec->dims, m),
						errhint("Use bits = %s.", bits_name(fitting))));
	spec->bits = fitting;
}

void
graph_choose_params(const IndexOptions *options, const ElementType *type, bool is_table_cheap,
					IndexParams *params)
{
	const GraphOptions *own = (const GraphOptions *) options;
	bool is_binary = code_metric(params->spec.metric)->is_binary;

	/* a superuser may have created the operator class */
	if (type->is_array)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("hnsw does not support arrays of vectors"),
						errhint("Use an %s index.", this_library->methods[KIND_LISTS])));
	params->m = widest_m(params, own->m);
	params->ef_construction = own->ef_construction;
	params->layers = own->layers;
	if (own->ef_construction < 2 * own->m)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("ef_construction must be greater than or equal to 2 * m")));
	options_check_type(options, type);
	choose_bits(options, params);
	if (params->spec.bits == CODE_BITS_EXACT && options->rerank != OPTION_NOT_GIVEN &&
		options->rerank != RERANK_TABLE)
		ereport(
			WARNING,
			(errmsg("option \"rerank\" has no effect on an index without quantization"),
			 is_binary
				 ? errhint(
					   "Leave out the option \"rerank\", because bit strings are not quantized.")
				 : errhint("Leave out the option \"rerank\", or use bits = 8 or fewer.")));
	if (type->in_table && params->spec.bits == CODE_BITS_EXACT)
		/* exact codes are of no use for a sketch, nor where the operator computes in double */
		params->spec.bits = 8;
	if (type->in_table || params->spec.bits == CODE_BITS_EXACT)
		params->rerank = RERANK_TABLE; /* an exact code needs no copy of the vector */
	else if (is_table_cheap && params_has_floats(params))
		params->rerank = options_choose_rerank(options, RERANK_TABLE);
	else
		params->rerank = options_choose_rerank(options, RERANK_INDEX);
	Assert(code_size(&params->spec) > 0 && params->m >= GRAPH_MIN_M && params->m <= GRAPH_MAX_M);
}
