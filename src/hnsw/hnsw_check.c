/*
 * hnsw_check.c: the steps of checking an hnsw index.
 */
#include "postgres.h"

#include "access/tableam.h"
#include "hnsw/hnsw.h"
#include "hnsw/hnsw_check.h"
#include "index/column/key_columns.h"
#include "utils/memutils.h"

static void
allocate(GraphCheck *check)
{
	check->layout = &graph_state(check->common->state)->layout;
	check->nnodes = (uint64) Min(check->common->nblocks, page_max_block(check->layout) + 1) *
					check->layout->slots_per_page;
	check->kinds = palloc_extended(check->common->nblocks, MCXT_ALLOC_HUGE | MCXT_ALLOC_ZERO);
	check->flags = palloc_extended(check->common->nblocks, MCXT_ALLOC_HUGE | MCXT_ALLOC_ZERO);
	check->nodes = palloc_extended(check->nnodes, MCXT_ALLOC_HUGE | MCXT_ALLOC_ZERO);
	check->marks = palloc_extended(check->nnodes, MCXT_ALLOC_HUGE | MCXT_ALLOC_ZERO);
	check->from = check_slot_create(check);
	check->to = check_slot_create(check);
	check->again = check_slot_create(check);
	check->heap_row = table_slot_create(check->common->heap, NULL);
	check_codes_begin(check);
	check->key_columns = key_columns_open(check->common->index, check->common->state);
	if (check->key_columns == NULL)
		return;
	check->node_keys =
		palloc_extended(check->nnodes * sizeof(NodeId), MCXT_ALLOC_HUGE | MCXT_ALLOC_ZERO);
	check->key_cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw check key", ALLOCSET_DEFAULT_SIZES);
}

static void
add_details(Details *details, const CheckCounts *counts, const IndexParams *params)
{
	const int64 *pages = counts->pages;

	details_add_number(details, "element_pages", pages[PAGE_ELEMENT]);
	details_add_number(details, "upper_pages", pages[PAGE_UPPER]);
	details_add_number(details, "duplicate_pages", pages[PAGE_DUPLICATE]);
	details_add_number(details, "vector_pages", pages[PAGE_VECTOR]);
	details_add_number(details, "map_pages", pages[PAGE_MAP_LEAF] + pages[PAGE_MAP_INNER]);
	details_add_number(details, "empty_pages", counts->empty_pages);
	details_add_number(details, "elements", counts->elements);
	details_add_number(details, "duplicates", counts->duplicates);
	details_add_number(details, "upper_nodes", counts->upper_nodes);
	details_add_number(details, "upper_nodes_expected",
					   counts->elements * graph_upper_fraction(params->m, params->layers));
	details_add_number(details, "mapped", counts->mapped);
	details_add_number(details, "dead", counts->dead);
	details_add_number(details, "free", counts->free);
	details_add_number(details, "links", counts->links);
	details_add_number(details, "searched", counts->searches);
	Assert(counts->found <= counts->searches);
	if (counts->searches > 0)
		details_add_number(details, "found", (double) counts->found / counts->searches);
}

void
graph_check(IndexCheck *common)
{
	GraphCheck *check = &(GraphCheck){common};

	allocate(check);
	check_pages(check);
	check_space(check);
	check->entry_layer = check->key_columns == NULL ? check_entry(check, NODE_NONE) : -1;
	if (check->key_columns != NULL)
		check_keys(check);
	check_references(check);
	check_reachability(check);
	check_rows(check);
	add_details(&common->details, &check->counts, &common->state->params);
	ExecDropSingleTupleTableSlot(check->heap_row);
}
