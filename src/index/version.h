/*
 * version.h: indexes whose file has another format version than this library.
 */
#ifndef HNSWC_VERSION_H
#define HNSWC_VERSION_H

#include "postgres.h"

#include "utils/rel.h"

/*
 * Returns the format version of an index's file, or 0 if the index was abandoned or built by
 * pgvector. If it is not HNSWC_VERSION, the index must be rebuilt before it can be used. Does not
 * report corruption. HNSWC_VERSION is cached: if a newer library abandons the index later, the
 * result changes only after state_get() has noticed that and raised an error.
 */
extern uint32 version_of(Relation index);
/* Reads the meta page, and raises an error if it has another format version than this library. */
extern void version_check(Relation index);
/* Warns that an index is not in use. It must have another format version than this library. */
extern void version_warn_unused(Relation index);
/*
 * Called before a change of the table is applied to the index. Returns true if the index has
 * another format version, so that the change must not be applied. In this case it marks the index
 * as abandoned first, so that no other version of this library uses the incomplete index. Locks the
 * meta page.
 */
extern bool version_abandon_if_old(Relation index);

#endif /* HNSWC_VERSION_H */
