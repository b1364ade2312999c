/*
 * details.h: the column `details` of the functions' results, a JSON object.
 *
 * A function's columns cannot change without dropping it, and with it its users' views. So they are
 * few, and mean the same for all kinds of index. Everything else is a key of `details`. Keys may
 * come and go with a release, and need no update script. docs/MONITORING.md lists them.
 */
#ifndef HNSWC_DETAILS_H
#define HNSWC_DETAILS_H

#include "postgres.h"

#include "lib/stringinfo.h"

/* Start with all zeros. The first key allocates in the current context. */
typedef struct Details
{
	StringInfoData members; /* the object's text, without its braces */
} Details;

/* Adds a number. Leaves the key out if it is not finite, so pass NAN for what does not apply. */
extern void details_add_number(Details *details, const char *key, double number);
/* Adds an array of `n` numbers, with null for those that are not finite. */
extern void details_add_numbers(Details *details, const char *key, const double *numbers, int n);
/* Adds the bytes of a number of pages, which is rounded first. */
extern void details_add_bytes(Details *details, const char *key, double pages);
/* Adds true or false. */
extern void details_add_flag(Details *details, const char *key, bool flag);
/* Adds a string. */
extern void details_add_text(Details *details, const char *key, const char *text);

/* Returns the object as a value of type jsonb. */
extern Datum details_jsonb(const Details *details);

#endif /* HNSWC_DETAILS_H */
