/*
 * parse_vector.h: reads the text of a vector, halfvec or int8vec.
 *
 * Besides "[1,2,3]", it accepts what numpy, PyTorch, JSON and database drivers write:
 *
 *   text    = list
 *   list    = item {"," item} | item {SPACE item}
 *   item    = NUMBER | "[" list "]" | "{" list "}" | "(" list ")" | QUOTE item QUOTE
 *           | WRAPPER "(" item {"," KEYWORD "=" WORD} ")"
 *
 * White space may surround each item. An item is a vector if it contains an enclosure, which is a
 * pair of brackets, braces or parentheses around a list. Otherwise it is a number. A list has
 * either numbers or a single vector. Outside of all enclosures, a list needs at least two numbers,
 * must not be the column numbers 0,1,2,... of a file's header, and may be in quotes.
 *
 * This is plain C without PostgreSQL, so it can be fuzzed on its own.
 */
#ifndef HNSWC_PARSE_VECTOR_H
#define HNSWC_PARSE_VECTOR_H

#include <stdbool.h>

/* Maximum length of a text in bytes. This leaves 1 kB for each of 16,000 elements. */
#define PARSE_MAX_LENGTH (16 * 1024 * 1024)

typedef enum ParseStatus
{
	PARSE_OK,
	PARSE_TOO_LONG,      /* more than PARSE_MAX_LENGTH bytes */
	PARSE_NO_ELEMENTS,   /* an empty enclosure */
	PARSE_MANY_ELEMENTS, /* more than max_dim */
	PARSE_BAD_ELEMENT,   /* the syntax is valid, but a number is outside of the limits */
	/* the others are syntax errors */
	PARSE_SYNTAX, /* without a known cause */
	PARSE_BASE64,
	PARSE_BYTE_ORDER_MARK,
	PARSE_DECIMAL_COMMA,
	PARSE_ELLIPSIS,
	PARSE_ENDS_EARLY,
	PARSE_HEADER,
	PARSE_OBJECT,
	PARSE_SEPARATOR,
	PARSE_SEVERAL_VECTORS,
	PARSE_SINGLE_NUMBER,
	PARSE_TOO_DEEP,
	PARSE_WORD,
} ParseStatus;

/* The vectors that a type can store. */
typedef struct ParseLimits
{
	int max_dim;
	float low; /* each element is greater than low, and less than high */
	float high;
	bool whole; /* elements must be whole numbers; low and high are in the range of an int */
} ParseLimits;

typedef struct ParseResult
{
	ParseStatus status;
	int dim;        /* number of elements, at least 1, if the status is PARSE_OK */
	const char *at; /* otherwise the position of the error in the text */
} ParseResult;

/* Returns the first character at or after `p` that is not white space. */
static inline const char *
skip_space(const char *p)
{
	while (*p == ' ' || (*p >= '\t' && *p <= '\r'))
		p++;
	return p;
}

/* Reads the elements of a text into x, which has room for limits.max_dim floats. */
extern ParseResult parse_vector(const char *text, ParseLimits limits, float *x);

/*
 * Returns PARSE_BASE64 or PARSE_OBJECT if an invalid text seems to be base64 or a JSON object, and
 * otherwise PARSE_SYNTAX.
 */
extern ParseStatus parse_other_format(const char *text);

#endif /* HNSWC_PARSE_VECTOR_H */
