/*
 * library_hnswc.c: the library "hnswc", which has its own types; see library.h.
 */
#include "postgres.h"

#include "library.h"

extern PGDLLEXPORT void _PG_init(void);

static PGFunction
own_function(const char **symbol, PGFunction own)
{
	return own;
}

static const Library library = {
	.name = "hnswc",
	.methods = {[KIND_GRAPH] = "hnsw", [KIND_LISTS] = "ivfflat", [KIND_INVERTED] = "inverted"},
	.plans_foreign_tables = true,
	.sql_function = own_function,
};

void
_PG_init(void)
{
	if (library_register(&library))
		hnswc_init();
}
