/*
 * dense_cast.inc.h: conversions between a dense type and arrays, and to the same type with another
 * type modifier.
 *
 * This file is included once for each type, after dense_io.inc.h; vector.c lists the names that it
 * needs.
 */

/*
 * name(value, typmod, explicit): returns the value, or raises an error if it does not have the
 * declared number of dimensions.
 */
PG_FUNCTION_INFO_V1(DENSE_FN(to_typmod));
Datum
DENSE_FN(to_typmod)(PG_FUNCTION_ARGS)
{
	DENSE_TYPE *v = DENSE_GETARG(0);
	int32 expected = PG_GETARG_INT32(1);

	if (expected != -1 && expected != v->dim)
	{
		/* PostgreSQL checks the dimensions of literals and parameters here, not in name_in() */
		float *x = palloc(sizeof(float) * v->dim);

		for (int i = 0; i < v->dim; i++)
			x[i] = DENSE_TO_FLOAT(v->x[i]);
		dense_unexpected(expected, x, v->dim);
	}
	PG_RETURN_POINTER(v);
}

/*
 * array_to_name(array, typmod, explicit): converts int2[], int4[], float4[], float8[] or numeric[].
 * Raises an error for NULL elements, for more than one dimension, and for numbers that are not
 * finite or out of the element's range.
 */
PG_FUNCTION_INFO_V1(DENSE_FN(from_array));
Datum
DENSE_FN(from_array)(PG_FUNCTION_ARGS)
{
	float x[DENSE_MAX_DIM];
	ArrayType *array = PG_GETARG_ARRAYTYPE_P(0);
	int dim = dense_check_array(array);

	dense_check_dim(&DENSE_DESCRIPTOR, dim);
	dense_check_expected(PG_GETARG_INT32(1), dim);
	dense_array_floats(array, dim, x);
	PG_RETURN_POINTER(DENSE_FN(from_floats)(x, dim));
}

/* name_to_float4(value, typmod, explicit): the elements as real[]. */
PG_FUNCTION_INFO_V1(DENSE_FN(to_float4));
Datum
DENSE_FN(to_float4)(PG_FUNCTION_ARGS)
{
	DENSE_TYPE *v = DENSE_GETARG(0);
	ArrayType *array = dense_array_new(FLOAT4OID, sizeof(float4), v->dim);
	float4 *x = (float4 *) ARR_DATA_PTR(array);

	for (int i = 0; i < v->dim; i++)
		x[i] = DENSE_TO_FLOAT(v->x[i]);
	PG_RETURN_ARRAYTYPE_P(array);
}
