/*
 * old_version.h: finds the version of a row that a running UPDATE replaces.
 */
#ifndef HNSWC_OLD_VERSION_H
#define HNSWC_OLD_VERSION_H

#include "postgres.h"

#include "index/state.h"
#include "nodes/execnodes.h"

/*
 * For aminsert, with its arguments: returns the TID under which indexes know the old version of the
 * row `tid`; an invalid TID if there is none, or it is not known. Uses info->ii_AmCache. May take
 * the share lock of a page of the table, so the caller holds no page lock.
 */
extern ItemPointerData old_version_find(Relation heap, IndexState *state, IndexInfo *info,
										ItemPointer tid);

#endif /* HNSWC_OLD_VERSION_H */
