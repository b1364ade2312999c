/*
 * library.c: remembers which of the two libraries this is; see library.h.
 */
#include "postgres.h"

#include "library.h"

const Library *this_library = NULL;

void
library_register(const Library *library)
{
	const char **loaded = (const char **) find_rendezvous_variable("hnswc library");

	/* both would define the same settings and plan nodes; the same one is retried after errors */
	if (*loaded != NULL && *loaded != library->name)
		ereport(
			ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errmsg("cannot load library \"%s\" because \"%s\" is loaded", library->name, *loaded),
			 errhint("Preload \"%s\" only in the databases that use it, and connect again.",
					 *loaded)));
	*loaded = library->name;
	this_library = library;
}
