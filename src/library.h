/*
 * library.h: what differs between the two libraries that are linked from this source.
 *
 * "hnswc" has its own types (library_hnswc.c). "hnswc_pgvector" indexes those of pgvector
 * (library_pgvector.c). All other object files are in both.
 */
#ifndef HNSWC_LIBRARY_H
#define HNSWC_LIBRARY_H

#include "postgres.h"

#include "distance/distance.h"
#include "fmgr.h"

/* The release, as 10,000 * major + 100 * minor + patch version. */
#define HNSWC_RELEASE 10400

/* The values of IndexKind.id, which are stored on disk. */
typedef enum KindId
{
	KIND_GRAPH,
	KIND_LISTS,
	KIND_INVERTED,
	KINDS,
} KindId;

typedef struct Library
{
	const char *name;           /* of the file, and of the extension */
	const char *methods[KINDS]; /* names of the access methods */
	bool plans_foreign_tables;  /* searches of foreign tables get our plans */
	/* pgvector has defined hnsw.* and ivfflat.*, and those that are set apply to our indexes. */
	bool follows_pgvector;
	const char *pgvector_methods[KINDS]; /* then these are the names of its access methods */
	/*
	 * Returns the C function that SQL calls in place of ours with the name *symbol, and sets
	 * *symbol to its name. Returns `own`, the address of ours, if there is no other.
	 */
	PGFunction (*sql_function)(const char **symbol, PGFunction own);
	/*
	 * Replaces ElementType.distance for two valid sparse vectors with equal dimensions. NULL if
	 * the operators are ours. For dense vectors, see quantize/operator.h.
	 */
	double (*sparse_distance)(Metric metric, const struct varlena *a, const struct varlena *b);
} Library;

extern const Library *this_library;

/*
 * Sets this_library. Raises an error if the other library is loaded in this process. Returns false
 * if the library will not be used, and must not be initialized: pg_upgrade loads the libraries of
 * all databases in one session, only to check that they exist.
 */
extern bool library_register(const Library *library);

/* Does the work of _PG_init() that both libraries share (hnswc.c). Needs this_library. */
extern void hnswc_init(void);

#endif /* HNSWC_LIBRARY_H */
