/*
 * dense_io.inc.h: the text and binary forms of a dense type, and its type modifier.
 *
 * This file is included once for each type; vector.c lists the names that it needs.
 */

/*
 * Returns a new value with elements from floats. The caller has checked their number. Raises an
 * error if one of them cannot be an element.
 */
static DENSE_TYPE *
DENSE_FN(from_floats)(const float *x, int dim)
{
	DENSE_TYPE *result = DENSE_NEW(dim);

	for (int i = 0; i < dim; i++)
	{
		dense_check_element(&DENSE_DESCRIPTOR, x[i]);
		result->x[i] = DENSE_FROM_FLOAT(x[i]);
	}
	return result;
}

/*
 * name_in(cstring, oid, typmod): parses a text such as "[1,2.5,-3]". Raises an error for invalid
 * syntax, numbers out of range and a wrong number of dimensions.
 */
PG_FUNCTION_INFO_V1(DENSE_FN(in));
Datum
DENSE_FN(in)(PG_FUNCTION_ARGS)
{
	float x[DENSE_MAX_DIM];
	int32 expected = PG_GETARG_INT32(2);
	int dim = dense_parse(&DENSE_DESCRIPTOR, PG_GETARG_CSTRING(0), x);

	if (expected != -1 && expected != dim)
		dense_unexpected(expected, x, dim);
	PG_RETURN_POINTER(DENSE_FN(from_floats)(x, dim));
}

/* name_out(value): the shortest text that reads back as the same value. */
PG_FUNCTION_INFO_V1(DENSE_FN(out));
Datum
DENSE_FN(out)(PG_FUNCTION_ARGS)
{
	DENSE_TYPE *v = DENSE_GETARG(0);
	/*
	 * Each number takes at most FLOAT_SHORTEST_DECIMAL_LEN - 1 characters and a comma. The brackets
	 * and the terminator take 3 more.
	 */
	char *text = palloc((Size) v->dim * FLOAT_SHORTEST_DECIMAL_LEN + 3);
	char *p = text;

	*p++ = '[';
	for (int i = 0; i < v->dim; i++)
	{
		if (i > 0)
			*p++ = ',';
		p += float_to_shortest_decimal_bufn(DENSE_TO_FLOAT(v->x[i]), p);
	}
	*p++ = ']';
	*p = '\0';

	PG_FREE_IF_COPY(v, 0);
	PG_RETURN_CSTRING(text);
}

/* name_typmod_in(cstring[]): the type modifier of name(n), from 1 to the type's maximum. */
PG_FUNCTION_INFO_V1(DENSE_FN(typmod_in));
Datum
DENSE_FN(typmod_in)(PG_FUNCTION_ARGS)
{
	PG_RETURN_INT32(dense_typmod(&DENSE_DESCRIPTOR, PG_GETARG_ARRAYTYPE_P(0)));
}

/*
 * name_recv(internal, oid, typmod): reads the binary form: int16 dimensions, int16 zero, then the
 * elements, in network byte order. Raises an error if the message is too short, if a number is
 * invalid, or if the number of dimensions is wrong.
 */
PG_FUNCTION_INFO_V1(DENSE_FN(recv));
Datum
DENSE_FN(recv)(PG_FUNCTION_ARGS)
{
	StringInfo message = (StringInfo) PG_GETARG_POINTER(0);
	DENSE_TYPE *result;
	int dim;

	dense_check_binary(&DENSE_DESCRIPTOR, message);
	dim = (int16) pq_getmsgint(message, sizeof(int16));
	dense_check_dim(&DENSE_DESCRIPTOR, dim);
	dense_check_unused((int16) pq_getmsgint(message, sizeof(int16)));
	dense_check_expected(PG_GETARG_INT32(2), dim);
	result = DENSE_NEW(dim);
	dense_receive(message, result->x, dim, sizeof(DENSE_ELEMENT));
	for (int i = 0; i < dim; i++)
		dense_check_element(&DENSE_DESCRIPTOR, DENSE_TO_FLOAT(result->x[i]));
	PG_RETURN_POINTER(result);
}

/* name_send(value): the binary form that name_recv reads. */
PG_FUNCTION_INFO_V1(DENSE_FN(send));
Datum
DENSE_FN(send)(PG_FUNCTION_ARGS)
{
	DENSE_TYPE *v = DENSE_GETARG(0);
	StringInfoData message;

	pq_begintypsend(&message);
	pq_sendint16(&message, v->dim);
	pq_sendint16(&message, 0);
	dense_send(&message, v->x, v->dim, sizeof(DENSE_ELEMENT));
	PG_FREE_IF_COPY(v, 0);
	PG_RETURN_BYTEA_P(pq_endtypsend(&message));
}
