/*
 * vector.c: the SQL functions of the type "vector".
 *
 * The functions are in the files that all dense types include, here with elements of float4. Before
 * it includes them, a dense type defines:
 *
 *   DENSE_TYPE         the C struct: varlena header, int16 dim, int16 unused, DENSE_ELEMENT x[]
 *   DENSE_ELEMENT      the type of an element
 *   DENSE_TO_FLOAT     converts an element to a float, exactly
 *   DENSE_FROM_FLOAT   rounds a float to an element; dense_fits() is true
 *   DENSE_DESCRIPTOR   the type's DenseType
 *   DENSE_FN(f)        the C name of the function f
 *   DENSE_NEW(dim)     allocates a value
 *   DENSE_GETARG(i)    returns an argument, detoasted
 *   DENSE_OPERAND(x)   converts elements to the form that distance.h takes
 */
#include "vector.h"

#include <math.h>

#include "catalog/pg_type.h"
#include "common/shortest_dec.h"
#include "libpq/pqformat.h"
#include "utils/array.h"
#include "utils/float.h"
#include "utils/varbit.h"

#include "dense.h"
#include "distance/distance.h"
#include "operand.h"

const DenseType vector_type = {.name = "vector",
							   .example = "[1,2.5,-3]",
							   .max_dim = VECTOR_MAX_DIM,
							   .low = -INFINITY,
							   .high = INFINITY};

StaticAssertDecl(VECTOR_MAX_DIM <= DENSE_MAX_DIM, "texts are parsed into DENSE_MAX_DIM floats");

#define DENSE_TYPE Vector
#define DENSE_ELEMENT float
#define DENSE_TO_FLOAT(element) (element)
#define DENSE_FROM_FLOAT(number) (number)
#define DENSE_DESCRIPTOR vector_type
#define DENSE_FN(name) vector_##name
#define DENSE_NEW(dim) vector_new(dim)
#define DENSE_GETARG(i) PG_GETARG_VECTOR_P(i)
#define DENSE_OPERAND(x) elements_floats(x)

#include "dense_io.inc.h"
#include "dense_cast.inc.h"
#include "dense_arith.inc.h"
#include "dense_distance.inc.h"
#include "dense_float.inc.h"
