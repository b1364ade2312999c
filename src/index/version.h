/*
 * version.h: indexes whose file has a format that this library does not support.
 */
#ifndef HNSWC_VERSION_H
#define HNSWC_VERSION_H

#include "postgres.h"

#include "utils/rel.h"

/*
 * Returns the format version of an index's file, or 0 if the index was abandoned, was built by
 * pgvector, or must be rebuilt for a defect of its version. Reads the meta page, but does not
 * report corruption.
 */
extern uint32 version_of(Relation index);
/*
 * Returns true if this library supports the format of an index. That answer is cached: if another
 * library changes the format later, it changes only after state_get() has raised an error.
 */
extern bool version_is_supported(Relation index);
/* Reads the meta page, and raises an error if this library does not support its format. */
extern void version_check(Relation index);
/* Warns that an index is not in use. Its format must be unsupported. */
extern void version_warn_unused(Relation index);
/*
 * Called before a change of the table is applied to the index. Returns true if the format is too
 * old, so that the change must not be applied. In this case it marks the index as abandoned first,
 * so that no older library uses the incomplete index. Raises an error if the format is too new.
 * Locks the meta page.
 */
extern bool version_abandon_if_old(Relation index);

#endif /* HNSWC_VERSION_H */
