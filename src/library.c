/*
 * library.c: remembers which of the two libraries this is; see library.h.
 */
#include "postgres.h"

#include "library.h"
#include "miscadmin.h"
#include "tcop/pquery.h"

const Library *this_library = NULL;

bool
library_register(const Library *library)
{
	const char **loaded = (const char **) find_rendezvous_variable("hnswc library");

	if (IsBinaryUpgrade && ActivePortal != NULL && ActivePortal->commandTag == CMDTAG_LOAD)
		return false;
	/* both would define the same settings and plan nodes; the same one is retried after errors */
	if (*loaded != NULL && *loaded != library->name)
		ereport(
			ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errmsg("cannot load library \"%s\" because \"%s\" is loaded", library->name, *loaded),
			 errhint("Preload \"%s\" only in the databases that use it, and then reconnect.",
					 *loaded)));
	*loaded = library->name;
	this_library = library;
	return true;
}
