/*
 * hnsw_vacuum.h: the state of one vacuum run over an index. vacuum/README lists the files, and
 * explains why a run is correct.
 */
#ifndef HNSWC_HNSW_VACUUM_H
#define HNSWC_HNSW_VACUUM_H

#include "postgres.h"

#include "access/genam.h"
#include "hnsw/graph/dead_nodes.h"
#include "hnsw/node/node.h"

/* GraphVacuum.blocks contains the kind of each page, and flags. */
#define BLOCK_KIND 0x0F
#define BLOCK_OTHER 0x0F     /* not a node page */
#define BLOCK_HAS_FREE 0x10  /* has free slots, or slots to be freed */
#define BLOCK_WAS_EMPTY 0x20 /* was not initialized when it was read first */

/* One vacuum run over an index. */
typedef struct GraphVacuum
{
	IndexVacuumInfo *info;
	IndexBulkDeleteResult *stats;
	IndexBulkDeleteCallback callback; /* returns true for deleted rows; NULL: no row was deleted */
	void *callback_state;
	PageStore *pages;
	PageReader *reader;
	const PageLayout *layout;
	BlockNumber nblocks; /* size of the file when the run started */
	uint8 *blocks;
	DeadNodes marked;       /* includes the dead nodes that an interrupted run has left */
	NodeSet pruned;         /* shells, and the owners of empty lists of duplicates */
	struct HTAB *to_repair; /* hash table of GraphToRepair */
} GraphVacuum;

/* A graph that has dead nodes. An index with key columns has a graph for each key. */
typedef struct GraphToRepair
{
	NodeId key;   /* hash key; NODE_NONE if the index has no key columns */
	uint32 nlive; /* number of live elements that the current pass has found */
	NodeId top;   /* a live node on the highest layer that has one */
	int top_layer;
} GraphToRepair;

/* hnsw_vacuum.c */


/* reuse.c */

/*
 * Returns the transaction id for alloc_free_slots(), for slots to which no page refers any more.
 * May wait briefly for queries, and for running inserts. The caller holds no page lock.
 */
extern FullTransactionId graph_vacuum_free_xid(Relation index);

/* repair_links.c */

/*
 * Replaces all links from live nodes to dead ones, and entry points that are dead. Then reconnects
 * live nodes that have become hard to reach. Afterwards no scan or insert that starts can reach a
 * dead node. Waits for running inserts. The caller holds no page lock.
 */
extern void graph_vacuum_repair(GraphVacuum *vacuum);


#endif /* HNSWC_HNSW_VACUUM_H */
