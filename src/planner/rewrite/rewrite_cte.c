/*
 * rewrite_cte.c: finds the WITH queries that a query refers to.
 */
#include "postgres.h"

#include "planner/rewrite/rewrite.h"

CommonTableExpr *
cte_named(const Query *query, const char *name)
{
	ListCell *cell;

	foreach (cell, query->cteList)
		if (strcmp(lfirst_node(CommonTableExpr, cell)->ctename, name) == 0)
			return lfirst(cell);
	return NULL;
}

CommonTableExpr *
cte_of(const QueryLevel *level, const RangeTblEntry *rte)
{
	if (rte->rtekind != RTE_CTE)
		return NULL;
	for (Index up = rte->ctelevelsup; level != NULL && up > 0; up--)
		level = level->outer;
	return level != NULL ? cte_named(level->query, rte->ctename) : NULL;
}
