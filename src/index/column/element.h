/*
 * element.h: describes what an operator class indexes.
 *
 * An operator class has one support function, which returns a pointer to a constant ElementType. It
 * tells how to read the dimensions and elements of the column's values, and which distance orders
 * them. So the index has one code path for all types.
 */
#ifndef HNSWC_ELEMENT_H
#define HNSWC_ELEMENT_H

#include "postgres.h"

#include "access/skey.h"
#include "access/genam.h"
#include "compat.h"
#include "fmgr.h"
#include "nodes/primnodes.h"
#include "quantize/quantizer.h"
#include "type/max_sim.h"
#include "type/terms.h"
#include "utils/rel.h"

struct IndexKind;

/* Support functions of an operator class. */
#define HNSWC_TYPE_PROC 1 /* returns the ElementType; see below */
#define HNSWC_HASH_PROC 2 /* for key columns: the hash of a value */
#define HNSWC_NPROCS 2

/* Strategy number of the distance operator, the only operator in the class of a vector column. */
#define HNSWC_DISTANCE_STRATEGY 1
/* Strategy number of the equality operator in the class of a key column. */
#define HNSWC_EQUAL_STRATEGY 2
/* The strategy number of tsvector @@ tsquery. */
#define HNSWC_REQUIRE_STRATEGY 8

/* Returns true if a scan key is words @@ query, or words @@ ANY (queries). */
static inline bool
key_requires_words(const ScanKeyData *key)
{
	return key->sk_strategy == HNSWC_REQUIRE_STRATEGY;
}


/* Maximum number of vectors of a row, because an index stores their positions in 16 bits. */
#define ELEMENT_MAX_VECTORS (PG_UINT16_MAX + 1)

/* A C function of this library: its name in the catalog and its address. */
typedef struct ElementFunction
{
	const char *symbol; /* NULL if the function does not exist */
	PGFunction address;
} ElementFunction;

typedef struct ElementType
{
	ElementTypeId id;
	Metric metric;
	const char *type_name; /* "vector" */
	const char *dims_name; /* as in error messages */
	int max_dims;
	bool has_fixed_dims; /* all values have max_dims dimensions, which no column declares */
	bool has_query_type; /* the operator's right operand, the query, has a type of its own */
	int element_size; /* bytes of an element in the table; 0 for bit strings and sparse vectors */
	bool is_squared;  /* the index orders rows by the square of the operator's result */
	bool in_table;    /* the index does not store the vectors; the table is read for distances */
	/*
	 * A value is an array of vectors of this type, and the distance is the negative of max_sim().
	 * Its operands cannot be exchanged. `dims` and `elements` are NULL.
	 */
	bool is_array;
	/*
	 * For types with more dimensions than an index can store: the number of dimensions of the
	 * sketch that the index stores instead. `elements` returns the sketch, and `metric` applies to
	 * it. 0 for all other types.
	 */
	int sketch_dims;
	/*
	 * The descriptor to use instead if a column has few enough dimensions to be stored without a
	 * sketch. NULL for types without a sketch.
	 */
	const struct ElementType *plain;
	/*
	 * The descriptor to use instead for a kind of index that stores terms. Only sparse vectors have
	 * one.
	 */
	const struct ElementType *as_terms;
	/*
	 * Return the terms of a detoasted row or query, for an index with `dims` dimensions. The result
	 * points into the value, or is allocated in the current context. They raise an error if the
	 * value is corrupted or has other dimensions. A descriptor that has these two functions lacks
	 * the next two.
	 */
	RowTerms (*row_terms)(const struct ElementType *type, int dims, const struct varlena *value);
	QueryTerms (*query_terms)(const struct ElementType *type, int dims,
							  const struct varlena *value);
	/*
	 * Returns the number of dimensions of a detoasted value. Raises an error if the value is
	 * corrupted.
	 */
	int (*dims)(const struct ElementType *type, const struct varlena *value);
	/*
	 * Returns the elements of a detoasted value that `dims` has checked. The result points into the
	 * value if its elements are float32, else to `buffer`, which the function fills.
	 */
	const float *(*elements)(const struct varlena *value, float *buffer);
	/*
	 * The C functions of the operator class: its support function, the distance operator's
	 * function, and the function that returns the negative of the distance.
	 */
	ElementFunction support;
	ElementFunction distance_function;
	ElementFunction similarity_function;
	/*
	 * Returns the distance of a detoasted row from a detoasted query, bit for bit as the operator
	 * does; for L2, its square. Raises an error if their dimensions differ.
	 */
	double (*distance)(const struct ElementType *type, const struct varlena *a,
					   const struct varlena *b);
} ElementType;

/* The descriptors of all operator classes, followed by NULL. */
extern const ElementType *const element_types[];

/*
 * Returns the descriptor of an index's vector column. `dims` is the number of dimensions of the
 * vectors in the index, or 0 if that is not known. It counts if the column has no declared number,
 * because ALTER TABLE can remove it and keep the index.
 *
 * Raises an error if the support function of its operator class does not belong to this extension.
 * The rest of the class is not checked again: catalog_check_opclass() did that when the index was
 * built.
 */
extern const ElementType *element_type(Relation index, int dims);

/*
 * Returns the descriptor that a kind of index uses for a column with `dims` dimensions (-1 if not
 * declared): `type` itself, type->as_terms, or type->plain if the column does not need a sketch.
 * Raises an error if that kind cannot index the type.
 */
extern const ElementType *element_type_of(const ElementType *type, const struct IndexKind *kind,
										  int dims);

/*
 * Returns room for the floats of a vector with `dims` dimensions, in the current context. Returns
 * NULL if the index stores terms.
 */
extern float *element_buffer(const ElementType *type, int dims);

/*
 * Returns the declared number of dimensions of an index's vector column, or -1 if there is none. If
 * the column's type is a domain, the domain's typmod counts.
 */
extern int32 element_typmod(Relation index);

/*
 * Returns what an index's vector column contains, as an expression of the table's row. If it is a
 * column of the table, that is a Var with varno 1.
 */
extern Expr *element_expression(Relation index);

/*
 * Returns the number of the vector column, counted from 0. The columns before it are key columns,
 * those after it INCLUDE columns.
 */
static inline int
element_column(Relation index)
{
	return IndexRelationGetNumberOfKeyAttributes(index) - 1;
}

/* Raises the error for an index whose operator class is not valid. `fault` says why. */
pg_noreturn extern void element_raise_class(Relation index, const char *fault);

/* Raises an error unless an index has exactly one vector column, the last before INCLUDE. */
extern void element_check_columns(Relation index);

/*
 * Reads a query into `vector`, which is from element_buffer(), or into *terms if the index stores
 * terms. These may refer to the value, or to memory in the current context. An array is not read.
 *
 * Raises the error of the distance function if the value has another number of dimensions, and
 * errors if it is corrupted or has elements that are not finite. Returns false if the value has no
 * distance from others: a zero vector under cosine.
 */
extern bool element_read_query(const ElementType *type, int dims, Datum value, float *vector,
							   QueryTerms *terms);

/* The vectors that an index stores for a value of any type. */
typedef struct ElementVectors
{
	int n;             /* 0 for a zero vector under cosine; more than 1 only for arrays */
	VectorArray array; /* its count is 0 unless the value is an array */
	float *buffer;
	RowTerms terms; /* instead of the buffer, if the index stores terms */
} ElementVectors;

/*
 * Reads the value of a row. Raises the errors of element_read_query(); for arrays those of
 * max_sim(), and an error if they are too long. The result may refer to the value, or to memory in
 * the current context. `buffer` is from element_buffer().
 */
extern ElementVectors element_open(const ElementType *type, int dims, Datum value, float *buffer);

/*
 * Returns one of the vectors, counted from 0, in their buffer. Raises an error if it is corrupted.
 */
static inline float *
element_get(const ElementVectors *vectors, int position)
{
	Assert(position >= 0 && position < vectors->n);
	if (vectors->array.count > 0)
		vector_array_get(&vectors->array, position, vectors->buffer);
	return vectors->buffer;
}

#endif /* HNSWC_ELEMENT_H */
