/*
 * coarse_codes.c: warns at the end of a build if the codes of a graph do not tell near rows apart.
 *
 * In tight clusters, the errors of the estimates exceed the differences between the distances. An
 * index with vectors then searches by these (hnsw/graph/search.c), but one with rerank = table
 * cannot.
 *
 * So the build searches for some of its rows, wider than a scan does, and reads all candidates from
 * the table. Then it counts how many of the nearest ones a scan would have re-ranked.
 *
 * Locks: a pin on a page of the table.
 */
#include "postgres.h"

#include "cacheline.h"
#include "hnsw/hnsw_build.h"
#include "hnsw/hnsw_options.h"
#include "index/vector_reader.h"
#include "miscadmin.h"
#include "quantize/width.h"

/* Number of searches, and of the nearest rows that each looks for. */
#define SAMPLES 32
#define RANK 10
/* Number of candidates of a search. Each is read from the table. */
#define WIDTH (4 * HNSWC_DEFAULT_EF_SEARCH)
/* Recall below which the build warns. Codes of 4 bits reach 1 on the data of QUANTIZATION.md. */
#define MIN_RECALL 0.95

typedef struct CodeTrial
{
	PageStore *pages;
	const IndexState *state;
	VectorReader *table;
	GraphSearch *search;
	GraphProbe *probe;
	void *query_memory; /* these three are for the vector quantizer */
	void *code;
	void *scratch;
} CodeTrial;

/* Returns the vector of an element's own row, until the next call; NULL if the row is dead. */
static const float *
read_vector(CodeTrial *trial, NodeId node)
{
	Candidate candidate = {.node = node, .flags = CANDIDATE_ANY_GENERATION};
	ElementRef ref;

	CHECK_FOR_INTERRUPTS();
	page_store_elements(&trial->pages->reader, NULL, &candidate, 1, &ref);
	return ref.valid && ItemPointerIsValid(&ref.row.heap_tid)
			   ? vector_reader_read(trial->table, (RowTarget){ref.row.heap_tid})
			   : NULL;
}

/*
 * Searches for a random row. Returns how many of the RANK nearest other candidates are not among
 * the first `reranked` by their estimates.
 */
static int
count_missed(CodeTrial *trial, int reranked)
{
	const Quantizer *exact = trial->state->vector_quantizer;
	NodeId node = trial->pages->store.random(&trial->pages->store);
	const float *vector = node != NODE_NONE ? read_vector(trial, node) : NULL;
	Candidate found[WIDTH];
	const CodeQuery *query;
	int n = 0;
	int nreranked = 0;

	if (vector == NULL)
		return 0;
	query = code_query(exact, trial->query_memory, vector, trial->scratch);
	graph_probe_vector(trial->probe, vector);
	(void) graph_search(trial->search, &trial->probe->query, 0, WIDTH, NULL);
	for (int i = 0; i < Min(trial->search->npool, WIDTH); i++)
	{
		NodeId other = trial->search->pool[i].node;

		if (other == node || (vector = read_vector(trial, other)) == NULL)
			continue;
		code_encode(exact, vector, trial->code, trial->scratch);
		found[n] = (Candidate){.dist = code_distance(query, trial->code, NULL), .node = n};
		n++;
	}
	if (n <= reranked)
		return 0;
	candidates_sort(found, n);
	/* a row at the same distance as the last of the nearest is as good as that one */
	for (int i = 0; i < n && found[i].dist <= found[RANK - 1].dist; i++)
		nreranked += found[i].node < reranked;
	return Max(RANK - nreranked, 0);
}

void
coarse_codes_warn(Relation heap, Relation index)
{
	IndexState *state = state_get(index);
	const CodeSpec *spec = &state->shape.spec;
	const Quantizer *exact = state->vector_quantizer;
	CodeSpec exact_spec = shape_rerank_spec(&state->shape);
	CodeTrial trial = {.state = state};
	int reranked = HNSWC_DEFAULT_EF_SEARCH;
	int missed = 0;

	/* no option would help types whose vectors are always in the table */
	if (exact == NULL || state->shape.rerank != RERANK_TABLE ||
		element_type(index, spec->dims)->in_table)
		return;
	if (spec->bits < CODE_FINE_BITS)
		reranked += code_widths[spec->bits].runners_up;
	trial.pages = page_store_open(index, state, false);
	trial.table = vector_reader_open(heap, index, spec->dims);
	trial.search = graph_search_create(&trial.pages->store, false);
	trial.probe = graph_probe_create(&trial.pages->store, spec->dims);
	trial.query_memory = cacheline_alloc(code_query_size(exact));
	trial.code = cacheline_alloc(code_size(&exact_spec));
	trial.scratch = cacheline_alloc(code_scratch_size(exact));
	for (int i = 0; i < SAMPLES; i++)
		missed += count_missed(&trial, reranked);
	vector_reader_close(trial.table);
	if (missed > (1 - MIN_RECALL) * SAMPLES * RANK)
		ereport(
			WARNING,
			(errmsg("searches of index \"%s\" will miss some of the nearest rows",
					RelationGetRelationName(index)),
			 errdetail("Its codes are too coarse to tell near vectors apart."),
			 errhint("Try rerank = index, or more bits. With bits = 32, distances are exact.")));
}
