/*
 * details.c: builds the column `details`; see details.h.
 *
 * The object is written as text, because the functions that build a jsonb differ between versions
 * of PostgreSQL.
 */
#include "postgres.h"

#include <math.h>

#include "admin/details.h"
#include "common/shortest_dec.h"
#include "fmgr.h"
#include "utils/fmgrprotos.h"
#include "utils/json.h"

/* Begins a member. Returns the text, to which the caller appends the value. */
static StringInfo
add_key(Details *details, const char *key)
{
	StringInfo text = &details->members;

	if (text->data == NULL)
		initStringInfo(text);
	else
		appendStringInfoChar(text, ',');
	escape_json(text, key);
	appendStringInfoChar(text, ':');
	return text;
}

void
details_add_number(Details *details, const char *key, double number)
{
	if (isfinite(number))
		appendStringInfoString(add_key(details, key), double_to_shortest_decimal(number));
}

void
details_add_numbers(Details *details, const char *key, const double *numbers, int n)
{
	StringInfo text = add_key(details, key);

	appendStringInfoChar(text, '[');
	for (int i = 0; i < n; i++)
		appendStringInfo(text, "%s%s", i > 0 ? "," : "",
						 isfinite(numbers[i]) ? double_to_shortest_decimal(numbers[i]) : "null");
	appendStringInfoChar(text, ']');
}

void
details_add_bytes(Details *details, const char *key, double pages)
{
	details_add_number(details, key, rint(pages) * BLCKSZ);
}

void
details_add_flag(Details *details, const char *key, bool flag)
{
	appendStringInfoString(add_key(details, key), flag ? "true" : "false");
}

void
details_add_text(Details *details, const char *key, const char *text)
{
	escape_json(add_key(details, key), text);
}

Datum
details_jsonb(const Details *details)
{
	const char *members = details->members.data != NULL ? details->members.data : "";

	return DirectFunctionCall1(jsonb_in, CStringGetDatum(psprintf("{%s}", members)));
}
