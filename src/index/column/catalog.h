/*
 * catalog.h: recognizes the extension's own objects in the catalog.
 *
 * An object is recognized by what it does, never by its name. Users who may create functions, or
 * who own a trusted extension, could create objects with any name and schema, even as members of an
 * extension.
 *
 *   - An index belongs to this extension if its access method's callbacks are functions of this
 *     library: see am/handler.c.
 *   - A function does if it is written in C and runs a function of this library. Only superusers
 *     can create functions in C. For hnswc_pgvector, the distances are those of pgvector's library.
 *   - An operator does if its function does.
 *   - An operator class does if its support function does, and if its operator computes the
 *     distance that the support function describes, for rows of the class's type.
 *
 * So the extension can have any name, and its objects can be in any schema.
 */
#ifndef HNSWC_CATALOG_H
#define HNSWC_CATALOG_H

#include "postgres.h"

#include "index/column/element.h"
#include "nodes/pathnodes.h"

typedef enum FunctionRole
{
	FUNCTION_SUPPORT,    /* an operator class's support function */
	FUNCTION_DISTANCE,   /* a distance, which is smallest for the nearest rows */
	FUNCTION_SIMILARITY, /* the negative of a distance */
} FunctionRole;

/* Describes a function of this extension. */
typedef struct VectorFunction
{
	FunctionRole role;
	const ElementType *element; /* the operator class that the function belongs to */
	/*
	 * Type of the first argument of a distance or similarity, and also of the second unless
	 * element->has_query_type is set. InvalidOid for support functions.
	 */
	Oid type;
} VectorFunction;

/*
 * Returns true and fills *own if a function belongs to this extension. Returns false for
 * InvalidOid. Results are cached until pg_proc changes. Raises an error only if the function has
 * the name of one of this library's functions, but its library cannot be loaded.
 */
extern bool catalog_function(Oid function, VectorFunction *own);

/*
 * Like catalog_function(), for a call whose first argument is this expression. Only this function
 * finds the operator class and the type for max_sim(), which is polymorphic.
 */
extern bool catalog_call(Oid function, const Node *argument, VectorFunction *own);

/*
 * Returns the distance operator of an operator class, given by its family and type, or InvalidOid.
 * Its left operand is the row, and its right operand the query.
 */
extern Oid catalog_distance(Oid family, Oid type);

/* Returns the type of the values that an index searches for. Raises an error if there is none. */
extern Oid catalog_query_type(Relation index);

/*
 * Returns the descriptor of an operator class, given by its family and type. Returns NULL if an
 * index cannot have this class, and sets *fault to a sentence that says why.
 */
extern const ElementType *catalog_opclass(Oid family, Oid type, const char **fault);

/*
 * Raises an error unless the operator of the index's operator class computes the distance that its
 * support function describes.
 */
extern void catalog_check_opclass(Relation index);

#endif /* HNSWC_CATALOG_H */
