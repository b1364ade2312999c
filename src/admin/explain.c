/*
 * explain.c: EXPLAIN (ANALYZE) shows the counters of each scan, summed over all loops of its plan
 * node. That takes a hook which PostgreSQL has from version 18 on.
 */
#include "postgres.h"

#include "am/am.h"
#include "compat.h"
#include "nodes/execnodes.h"
#include "admin/admin.h"

#ifdef HAVE_EXPLAIN_NODE_HOOK

static explain_per_node_hook_type previous_explain_node = NULL;

static void
explain_text(const ScanCounters *counters, ExplainState *es)
{
	ExplainIndentText(es);
	appendStringInfo(es->str,
					 "Vector Search: %s  %s=%d rounds=%d nodes=" INT64_FORMAT
					 " re-ranked=" INT64_FORMAT " returned=" INT64_FORMAT
					 " out of order=" INT64_FORMAT " full scan rows=" INT64_FORMAT
					 " table rows=" INT64_FORMAT "\n",
					 counters_strategy(counters), counters->kind->extent_name, counters->extent,
					 counters->rounds, counters->entries, counters->reranked, counters->examined,
					 counters->out_of_order, counters->full_scan_rows, counters->table_rows);
}

static void
explain_properties(const ScanCounters *counters, ExplainState *es)
{
	ExplainPropertyText("Strategy", counters_strategy(counters), es);
	ExplainPropertyInteger(counters->kind->extent_label, NULL, counters->extent, es);
	ExplainPropertyInteger("Rounds", NULL, counters->rounds, es);
	ExplainPropertyInteger("Nodes Visited", NULL, counters->entries, es);
	ExplainPropertyInteger("Rows Reranked", NULL, counters->reranked, es);
	ExplainPropertyInteger("Rows Returned", NULL, counters->examined, es);
	ExplainPropertyInteger("Rows Out of Order", NULL, counters->out_of_order, es);
	ExplainPropertyInteger("Full Scan Rows", NULL, counters->full_scan_rows, es);
	ExplainPropertyInteger("Rows Read from Table", NULL, counters->table_rows, es);
}

static void
explain_node(PlanState *node, List *ancestors, const char *relationship, const char *plan_name,
			 ExplainState *es)
{
	ScanCounters counters;

	if (previous_explain_node)
		previous_explain_node(node, ancestors, relationship, plan_name, es);
	if (!es->analyze || !IsA(node, IndexScanState) ||
		!scan_counters(((IndexScanState *) node)->iss_ScanDesc, &counters))
		return;
	if (es->format == EXPLAIN_FORMAT_TEXT)
		explain_text(&counters, es);
	else
		explain_properties(&counters, es);
	if (counters.hint != NULL)
		ExplainPropertyText("Hint", counters.hint, es);
}

void
admin_explain_init(void)
{
	previous_explain_node = explain_per_node_hook;
	explain_per_node_hook = explain_node;
}

#else

void
admin_explain_init(void)
{
}

#endif
