/*
 * vector.c: the library "vector" of make install-vector. It is not a part of the library "hnswc".
 *
 * Configurations for pgvector name its library, in shared_preload_libraries or LOAD. This one only
 * loads hnswc. It must not export SQL functions, or be linked with hnswc: a database that still has
 * pgvector's catalog entries and index files would then run hnswc's code on them.
 */
#include "postgres.h"

#include "fmgr.h"

PG_MODULE_MAGIC;

extern PGDLLEXPORT void _PG_init(void);

void
_PG_init(void)
{
	/*
	 * Unlike load_file(), this finds the library wherever its SQL functions do, also by
	 * dynamic_library_path. The Makefile tells this library from pgvector's by the path.
	 */
	void (*loaded)(void) = (void (*)(void)) load_external_function(
		"$libdir/hnswc", "hnswc_loaded_as_vector", true, NULL);

	loaded();
}
