/*
 * vector_fuzz.c: parse_vector() stays within its buffers, and never reads other numbers than those
 * of the text.
 */
#include <math.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "type/parse_vector.h"

#define MAX_DIM 8

extern int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Aborts unless x has exactly the words of the text that strtof() reads as a whole. */
static void
check_numbers(const char *text, const float *x, int dim)
{
	char *copy = strdup(text);
	int n = 0;

	for (char *word = strtok(copy, " \t\n\v\f\r,[]{}()"); word != NULL;
		 word = strtok(NULL, " \t\n\v\f\r,[]{}()"))
	{
		char *number = word + strspn(word, "'\"");
		char *end;
		float value = strtof(number, &end);

		if (end != number && end[strspn(end, "'\"")] == '\0' &&
			(n == dim || memcmp(&value, &x[n++], sizeof(value)) != 0))
			abort();
	}
	if (n != dim)
		abort();
	free(copy);
}

/* Aborts unless the elements are read again from a text like that of the output function. */
static void
check_output(const float *x, int dim, ParseLimits limits)
{
	char text[MAX_DIM * 20];
	float again[MAX_DIM];
	int length = 0;
	ParseResult result;

	for (int i = 0; i < dim; i++)
		length += sprintf(text + length, "%c%.9g", i == 0 ? '[' : ',', x[i]);
	strcpy(text + length, "]");
	result = parse_vector(text, limits, again);
	if (result.status != PARSE_OK || result.dim != dim || memcmp(x, again, dim * sizeof(*x)) != 0)
		abort();
}

static void
check(const char *text, ParseLimits limits)
{
	float x[MAX_DIM];
	ParseResult result = parse_vector(text, limits, x);

	if (result.status != PARSE_OK)
	{
		if (result.at < text || result.at > text + strlen(text))
			abort();
		return;
	}
	if (result.dim < 1)
		abort();
	for (int i = 0; i < result.dim; i++)
		if (!(x[i] > limits.low && x[i] < limits.high) || (limits.whole && x[i] != rintf(x[i])))
			abort();
	check_numbers(text, x, result.dim);
	check_output(x, result.dim, limits);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup((const char *) data, size);

	check(text, (ParseLimits){MAX_DIM, -INFINITY, INFINITY, false});
	check(text, (ParseLimits){MAX_DIM, -128.5f, 127.5f, true});
	free(text);
	return 0;
}
