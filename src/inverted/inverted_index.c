/*
 * inverted_index.c: the parameters of an inverted index. It has no settings.
 */
#include "postgres.h"

#include <limits.h>

#include "inverted/inverted.h"
#include "library.h"

void
inverted_choose_params(const IndexOptions *options, const ElementType *type, bool is_table_cheap,
					   IndexParams *params)
{
	/* a superuser may have created the operator class */
	if (type->row_terms == NULL || (type->metric != METRIC_IP && type->metric != METRIC_COSINE))
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("an inverted index does not support this distance for type %s",
							   type->type_name),
						errhint("Use sparsevec_ip_ops or sparsevec_cosine_ops, or an %s index.",
								this_library->methods[KIND_GRAPH])));
	params->spec.bits = CODE_BITS_EXACT;
	params->rerank = RERANK_INDEX;
}

void
inverted_settings(Relation index, double rows, ScanSettings *settings)
{
	*settings = (ScanSettings){
		.iterative_scan = ITERATIVE_SCAN_STRICT,
		.max_scan_tuples = INT_MAX,
		.scan_mem_multiplier = 1.0,
	};
}

void
inverted_open(Relation index, IndexState *state, const MetaPage *meta)
{
	static uint32 last_serial = 0;

	((InvertedState *) state)->serial = ++last_serial;
	META_CHECK_RANGE(dims, 1, element_type(index, 0)->max_dims);
	META_CHECK_EQUAL(bits, CODE_BITS_EXACT);
	META_CHECK_EQUAL(rerank, RERANK_INDEX);
	META_CHECK_EQUAL(params_size, 0);
	if (inverted_has_dictionary(&state->params))
		META_CHECK_RANGE(version, VERSION_DICTIONARY,
						 Max(VERSION_DICTIONARY, ordered_key_version(index)));
	ordered_key_open(index, meta->version, &((InvertedState *) state)->keys);
}
