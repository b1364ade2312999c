/*
 * kinds.h: the kinds of index that this library has.
 */
#ifndef HNSWC_KINDS_H
#define HNSWC_KINDS_H

#include "postgres.h"

#include "index/kind.h"

/* All kinds, followed by NULL. */
extern const IndexKind *const kinds_all[];

#endif /* HNSWC_KINDS_H */
