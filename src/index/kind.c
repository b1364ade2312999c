/*
 * kind.c: finds the kind of an index; see kind.h.
 */
#include "postgres.h"

#include "index/kind.h"
#include "library.h"
#include "utils/rel.h"

static const IndexKind *const *kinds;

void
kinds_register(const IndexKind *const *all)
{
	kinds = all;
}

const IndexKind *
kind_of(Relation index)
{
	const IndexKind *const *kind = kinds;

	while (*kind != NULL &&
		   (index->rd_indam == NULL || index->rd_indam->amoptions != (*kind)->options))
		kind++;
	return *kind;
}

const IndexKind *
kind_by_name(const char *name)
{
	for (int id = 0; id < KINDS; id++)
		if (strcmp(this_library->methods[id], name) == 0)
			return kinds[id];
	return NULL;
}
