/*
 * options.c: the options of an index, in CREATE INDEX ... WITH and ALTER INDEX ... SET, and their
 * defaults.
 *
 * Options that shape an index are read when it is built, and copied to its meta page. A change has
 * an effect at the next REINDEX. Options for searches have an effect at once: see settings.c.
 */
#include "postgres.h"

#include "access/reloptions.h"
#include "am/am.h"
#include "catalog/pg_type.h"
#include "hnsw/hnsw_format.h"
#include "index/column/catalog.h"
#include "index/column/included_columns.h"
#include "commands/defrem.h"
#include "distance/half.h"
#include "quantize/metric.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

static relopt_kind hnsw_relopt_kind;
static relopt_kind ivfflat_relopt_kind;

/* The options of indexes that were created without any. */
static const HnswOptions *hnsw_defaults;
static const HnswOptions *ivfflat_defaults;

/*
 * The values of `bits`, ascending. They are an enum and not an integer, because PostgreSQL's error
 * message then lists them.
 */
static relopt_enum_elt_def graph_bits[] = {
	{"1", 1}, {"2", 2}, {"4", 4}, {"8", 8}, {"32", CODE_BITS_EXACT}, {(const char *) NULL, 0},
};

static relopt_enum_elt_def list_bits[] = {
	{"0.25", CODE_BITS_1_4},  {"0.5", CODE_BITS_1_2}, {"1", 1}, {"2", 2}, {"4", 4}, {"8", 8},
	{(const char *) NULL, 0},
};

static relopt_enum_elt_def rerank_options[] = {
	{"index", RERANK_INDEX},
	{"half", RERANK_HALF},
	{"table", RERANK_TABLE},
	{(const char *) NULL, 0},
};

/*
 * Returns the default of `bits`. Fewer bits make smaller nodes, but a search has to take the same
 * way as with exact distances. From about 64 dimensions on, 4 bits are enough. With fewer
 * dimensions the error of a code is larger and there are fewer bytes to save, so the default is 8.
 * It is also 8 for L1, which has no rotation to spread the error over the dimensions. Bit strings
 * are stored as they are.
 */
static int
default_bits(const CodeSpec *spec)
{
	int bits = code_metric(spec->metric)->default_bits;

	return bits < 8 && spec->dims < CODE_FEW_DIMS ? 8 : bits;
}

/* Adds the options that both access methods have. */
static void
add_common_options(relopt_kind kind, relopt_enum_elt_def *bits, const char *valid_bits)
{
	add_enum_reloption(kind, "bits", "Bits per dimension of the codes in the index", bits,
					   OPTION_NOT_GIVEN, valid_bits, AccessExclusiveLock);
	add_enum_reloption(kind, "rerank", "Source of the vectors for exact distances", rerank_options,
					   OPTION_NOT_GIVEN, "Valid values are \"index\", \"half\", and \"table\".",
					   AccessExclusiveLock);
	/* ALTER INDEX takes a lock that lets searches and writes go on */
	add_real_reloption(kind, "recall", "Fraction of the nearest rows that searches should find",
					   OPTION_NOT_GIVEN, 0.0, HNSWC_MAX_RECALL, ShareUpdateExclusiveLock);
	add_string_reloption(
		kind, "calibration",
		"The recall that hnsw_calibrate() has measured for some widths of a search", NULL,
		calibration_check, ShareUpdateExclusiveLock);
}

void
options_init(void)
{
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

	hnsw_relopt_kind = add_reloption_kind();
	add_int_reloption(hnsw_relopt_kind, "m", "Number of neighbors of a new node", HNSWC_DEFAULT_M,
					  GRAPH_MIN_M, GRAPH_MAX_M, AccessExclusiveLock);
	add_int_reloption(hnsw_relopt_kind, "ef_construction",
					  "Number of candidates for the neighbors of a new node",
					  HNSWC_DEFAULT_EF_CONSTRUCTION, GRAPH_MIN_EF_CONSTRUCTION,
					  GRAPH_MAX_EF_CONSTRUCTION, AccessExclusiveLock);
	add_int_reloption(hnsw_relopt_kind, "layers",
					  "Layers of the graph; 0: as many as its size needs", 0, 0, 1,
					  AccessExclusiveLock);
	add_int_reloption(hnsw_relopt_kind, "ef_search", "Candidates that a search keeps",
					  OPTION_NOT_GIVEN, 1, HNSWC_MAX_EF_SEARCH, ShareUpdateExclusiveLock);
	add_common_options(hnsw_relopt_kind, graph_bits,
					   "Valid values are \"1\", \"2\", \"4\", \"8\", and \"32\".");
	ivfflat_relopt_kind = add_reloption_kind();
	add_int_reloption(ivfflat_relopt_kind, "lists",
					  "Number of probes that stands for the whole index", IVFFLAT_DEFAULT_LISTS, 1,
					  IVFFLAT_MAX_LISTS, AccessExclusiveLock);
	add_common_options(ivfflat_relopt_kind, list_bits,
					   "Valid values are \"0.25\", \"0.5\", \"1\", \"2\", \"4\", and \"8\".");
	hnsw_defaults = (const HnswOptions *) hnswoptions((Datum) 0, false);
	ivfflat_defaults = (const HnswOptions *) ivfflatoptions((Datum) 0, false);
	MemoryContextSwitchTo(old);
}

bytea *
hnswoptions(Datum reloptions, bool validate)
{
	static const relopt_parse_elt table[] = {
		{"m", RELOPT_TYPE_INT, offsetof(HnswOptions, m)},
		{"ef_construction", RELOPT_TYPE_INT, offsetof(HnswOptions, ef_construction)},
		{"layers", RELOPT_TYPE_INT, offsetof(HnswOptions, layers)},
		{"bits", RELOPT_TYPE_ENUM, offsetof(HnswOptions, bits)},
		{"rerank", RELOPT_TYPE_ENUM, offsetof(HnswOptions, rerank)},
		{"ef_search", RELOPT_TYPE_INT, offsetof(HnswOptions, ef_search)},
		{"recall", RELOPT_TYPE_REAL, offsetof(HnswOptions, recall)},
		{"calibration", RELOPT_TYPE_STRING, offsetof(HnswOptions, calibration)},
	};

	return (bytea *) build_reloptions(reloptions, validate, hnsw_relopt_kind, sizeof(HnswOptions),
									  table, lengthof(table));
}

bytea *
ivfflatoptions(Datum reloptions, bool validate)
{
	static const relopt_parse_elt table[] = {
		{"lists", RELOPT_TYPE_INT, offsetof(HnswOptions, lists)},
		{"bits", RELOPT_TYPE_ENUM, offsetof(HnswOptions, bits)},
		{"rerank", RELOPT_TYPE_ENUM, offsetof(HnswOptions, rerank)},
		{"recall", RELOPT_TYPE_REAL, offsetof(HnswOptions, recall)},
		{"calibration", RELOPT_TYPE_STRING, offsetof(HnswOptions, calibration)},
	};

	return (bytea *) build_reloptions(reloptions, validate, ivfflat_relopt_kind,
									  sizeof(HnswOptions), table, lengthof(table));
}

const HnswOptions *
options_of(Relation index)
{
	if (index->rd_options != NULL)
		return (const HnswOptions *) index->rd_options;
	return index->rd_indam->amoptions == ivfflatoptions ? ivfflat_defaults : hnsw_defaults;
}

int
options_bits(const HnswOptions *options, const CodeSpec *spec)
{
	if (options->bits != OPTION_NOT_GIVEN)
		return options->bits;
	/* the exact bytes of an int8vec take less space than a code and a copy of them */
	return spec->type == ELEMENT_INT8VEC ? CODE_BITS_EXACT : default_bits(spec);
}

/* Returns the dimensions of the indexed column or expression. Raises an error if there are none. */
static int
column_dims(Relation index, const ElementType *type)
{
	int dims = element_typmod(index);
	const char *brackets = type->is_array ? "[]" : "";

	/* the type modifier of bit varying is a maximum length, not the length */
	if (getBaseType(TupleDescAttr(RelationGetDescr(index), element_column(index))->atttypid) ==
		VARBITOID)
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
						errmsg("column of type bit varying cannot be indexed by %s",
							   get_am_name(index->rd_rel->relam)),
						errdetail("Its values may have different lengths."),
						errhint("Use the type bit(n), or index the expression column::bit(n).")));
	if (dims < 0)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("column does not have dimensions"),
						errhint("Give the column its number of dimensions, ALTER TABLE ... ALTER "
								"COLUMN ... TYPE %s(n)%s, "
								"or index an expression, ((column::%s(n)%s)).",
								type->type_name, brackets, type->type_name, brackets)));
	if (dims > type->max_dims)
		ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
						errmsg("column cannot have more than %d dimensions for %s index",
							   type->max_dims, get_am_name(index->rd_rel->relam))));
	return dims;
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
code_fits(const IndexShape *shape, int bits, int m)
{
	CodeSpec narrower = shape->spec;
	PageLayout layout;

	narrower.bits = bits;
	return code_size(&narrower) > 0 && page_layout_init(&layout, code_size(&narrower), 0, m,
														shape->nkeys > 0, shape->included_size);
}

/*
 * Returns the largest number of bits, up to `max_bits`, with which nodes fit on a page; 0 if none
 * does.
 */
static int
widest_bits(const IndexShape *shape, int max_bits, int m)
{
	/* the last entry only ends the array */
	for (int i = lengthof(graph_bits) - 2; i >= 0; i--)
	{
		int bits = graph_bits[i].symbol_val;

		if (bits <= max_bits && code_fits(shape, bits, m))
			return bits;
	}
	return 0;
}

/* Returns the largest m, up to the given one, with which the nodes of bit strings fit a page. */
static int
widest_m(const IndexShape *shape, int m)
{
	Assert(code_metric(shape->spec.metric)->is_binary);
	while (m > GRAPH_MIN_M && !code_fits(shape, CODE_BITS_EXACT, m))
		m--;
	return m;
}

/*
 * Chooses the bits of the codes. If nodes do not fit on a page, a default is lowered, while a value
 * that the user has given is an error.
 */
static void
choose_bits(const HnswOptions *options, IndexShape *shape)
{
	CodeSpec *spec = &shape->spec;
	int m = shape->m;
	int wanted = options_bits(options, spec);
	int fitting = widest_bits(shape, wanted, m);
	bool given = options->bits != OPTION_NOT_GIVEN;

	if (fitting == 0 || (given && fitting != wanted))
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("codes of %s bits for %d dimensions do not fit on a page with m = %d",
						bits_name(wanted), spec->dims, m),
				 fitting != 0 ? errhint("Use bits = %s or fewer.", bits_name(fitting))
							  : errhint("Use a smaller m.")));
	spec->bits = fitting;
}

/*
 * Writes the part of a shape that follows from the index's columns. `dims` is the number of
 * dimensions of the vector column.
 */
static void
column_shape(Relation index, const ElementType *type, int dims, IndexShape *shape)
{
	IncludedColumns *included;

	memset(shape, 0, sizeof(*shape));
	shape->spec.type = type->id;
	shape->is_array = type->is_array;
	shape->kind = kind_of(index);
	shape->nkeys = element_column(index);
	included = included_columns_open(index, shape->nkeys);
	shape->nincluded = included->n;
	shape->included_size = included->size;
	shape->included_types = included->types;
	pfree(included);
	shape->spec.metric = type->metric;
	shape->spec.dims = type->sketch_dims > 0 ? type->sketch_dims : dims;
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
options_check_shape(Relation index, const IndexShape *shape)
{
	int dims = element_typmod(index);
	IndexShape column;

	/* ALTER TABLE may have removed the declared number of dimensions, and kept the index */
	if (dims < 0)
		dims = shape->spec.dims;
	column_shape(index, element_type(index, shape->spec.dims), dims, &column);
	check_defined(index, "type", shape->spec.type + shape->is_array * META_TYPE_ARRAY,
				  column.spec.type + column.is_array * META_TYPE_ARRAY);
	check_defined(index, "metric", shape->spec.metric, column.spec.metric);
	check_defined(index, "dims", shape->spec.dims, column.spec.dims);
	check_defined(index, "nkeys", shape->nkeys, column.nkeys);
	check_defined(index, "nincluded", shape->nincluded, column.nincluded);
	check_defined(index, "included_size", shape->included_size, column.included_size);
}

/* Raises an error for options that the type does not support. */
static void
check_type_options(const HnswOptions *options, const ElementType *type)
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

/* Returns the option `rerank`. If it is not given, returns `fallback`. */
static RerankSource
choose_rerank(const HnswOptions *options, const ElementType *type, RerankSource fallback)
{
	RerankSource rerank = options->rerank != OPTION_NOT_GIVEN ? options->rerank : fallback;

	/* exact bytes and bits are smaller than halves, and give the operator's distances */
	return rerank == RERANK_HALF && type->width < sizeof(half) ? RERANK_INDEX : rerank;
}

/* Returns the way to store exact vectors. Half-precision vectors lose nothing as halves. */
static RerankSource
exact_copies(const ElementType *type)
{
	return type->id == ELEMENT_HALFVEC ? RERANK_HALF : RERANK_INDEX;
}

void
options_choose_graph(const HnswOptions *options, const ElementType *type, IndexShape *shape)
{
	bool is_binary = code_metric(shape->spec.metric)->is_binary;

	/* a superuser may have created the operator class */
	if (type->is_array)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("hnsw does not support arrays of vectors"),
						errhint("Use an ivfflat index.")));
	shape->m = is_binary ? widest_m(shape, options->m) : options->m;
	shape->ef_construction = options->ef_construction;
	shape->layers = options->layers;
	if (options->ef_construction < 2 * options->m)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("ef_construction must be greater than or equal to 2 * m")));
	check_type_options(options, type);
	choose_bits(options, shape);
	if (shape->spec.bits == CODE_BITS_EXACT && options->rerank != OPTION_NOT_GIVEN &&
		options->rerank != RERANK_TABLE)
		ereport(WARNING,
				(errmsg("option \"rerank\" has no effect if nodes contain the exact values"),
				 is_binary
					 ? errhint("Leave out the option \"rerank\": bit strings are not quantized.")
					 : errhint("Leave out the option \"rerank\", or use bits = 8 or fewer.")));
	if (type->in_table && shape->spec.bits == CODE_BITS_EXACT)
		/* exact codes are of no use for a sketch, nor where the operator computes in double */
		shape->spec.bits = 8;
	if (type->in_table || shape->spec.bits == CODE_BITS_EXACT)
		shape->rerank = RERANK_TABLE; /* an exact code needs no copy of the vector */
	else
		shape->rerank = choose_rerank(options, type, exact_copies(type));
	Assert(code_size(&shape->spec) > 0 && shape->m >= GRAPH_MIN_M && shape->m <= GRAPH_MAX_M);
}

void
options_choose_lists(const HnswOptions *options, const ElementType *type, IndexShape *shape)
{
	bool is_binary = code_metric(type->metric)->is_binary;

	/* a superuser may have created the operator class */
	if (type->id == ELEMENT_SPARSEVEC || type->metric == METRIC_L1 ||
		type->metric == METRIC_JACCARD)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("ivfflat does not support this distance for type %s", type->type_name),
				 errhint("Use an hnsw index.")));
	check_type_options(options, type);
	if (options->bits != OPTION_NOT_GIVEN)
		shape->spec.bits = options->bits;
	/* max_sim() is estimated from only some of a row's vectors, so finer codes would not help */
	else if (is_binary || (type->is_array && shape->spec.dims >= CODE_FEW_DIMS))
		shape->spec.bits = 1;
	else
		shape->spec.bits = default_bits(&shape->spec);
	/* a copy of a bit string is as small as its code */
	shape->rerank = choose_rerank(options, type, is_binary ? RERANK_INDEX : RERANK_TABLE);
}

void
options_shape(Relation index, IndexShape *shape)
{
	const ElementType *type;

	element_check_columns(index);
	type = element_type(index, 0);
	catalog_check_opclass(index);
	column_shape(index, type, column_dims(index, type), shape);
	shape->kind->choose_shape(options_of(index), type, shape);
}
