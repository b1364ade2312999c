/*
 * repeatable_filter.h: tells whether a scan may evaluate its filter before the executor does.
 */
#ifndef HNSWC_REPEATABLE_FILTER_H
#define HNSWC_REPEATABLE_FILTER_H

#include "postgres.h"

#include "nodes/execnodes.h"

/*
 * Returns true if a node's filter may be evaluated twice for a row, by the index scan and then by
 * the executor: neither the filter nor its subqueries have volatile functions.
 */
extern bool repeatable_filter(const PlanState *node);

#endif /* HNSWC_REPEATABLE_FILTER_H */
