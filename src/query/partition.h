/*
 * partition.h: the root of a table or index that is a partition.
 */
#ifndef HNSWC_PARTITION_H
#define HNSWC_PARTITION_H

#include "postgres.h"

#include "catalog/partition.h"
#include "utils/lsyscache.h"

/* Returns the topmost table or index of which a relation is a partition, or else the relation. */
static inline Oid
partition_root(Oid relation)
{
	List *parents = get_rel_relispartition(relation) ? get_partition_ancestors(relation) : NIL;

	return parents != NIL ? llast_oid(parents) : relation;
}

#endif /* HNSWC_PARTITION_H */
