/*
 * parse_vector.c: reads the text of a dense vector; parse_vector.h has the grammar.
 *
 * The functions read_*() get the position of their part of the text, which is not white space. They
 * return the position after that part, or NULL after an error.
 */
#include "parse_vector.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "parse_float.h"

/* Maximum nesting of enclosures, quotes and wrappers. "array([[np.float32(1)]])" has 4. */
#define MAX_DEPTH 16

/* Characters of a spreadsheet's cell. Without an enclosure, only this length shows a truncation. */
#define CELL_LENGTH 32767

/* From this number of elements on, "0,1,2,..." is the header that pandas writes for a matrix. */
#define MIN_HEADER_COLUMNS 8

/* Characters of three floats in base64. A shorter text without padding is more likely a word. */
#define MIN_BASE64_LENGTH 16

#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define BASE64 LETTERS DIGITS "+/"

static const char openers[] = "[{(";
static const char closers[] = "]})";

/* A WRAPPER is an optional module, a name, and optional digits. None of them changes a value. */
static const char *const modules[] = {"np.", "numpy.", "torch.", NULL};
static const char *const wrappers[] = {"array", "tensor", "float", "int", "uint", NULL};
static const char *const keywords[] = {"dtype=", "device=", "requires_grad=", "grad_fn=", NULL};

/* The mark in UTF-8, and the same bytes after a conversion from Windows-1252 to UTF-8. */
static const char *const byte_order_marks[] = {"\xEF\xBB\xBF", "\xC3\xAF\xC2\xBB\xC2\xBF", NULL};

typedef struct Reader
{
	ParseLimits limits;
	float *x;
	ParseResult result;
	int depth;               /* open enclosures, quotes and wrappers */
	bool has_enclosure;      /* an enclosure has been opened */
	bool is_complete;        /* a list of numbers has ended, so no further item may follow */
	char separator;          /* of that list: ',' or ' ', or 0 before the second number */
	const char *first;       /* the first number */
	const char *padded;      /* the first number without a sign that has a leading zero */
	const char *bad_element; /* the first number outside of the limits */
} Reader;

static const char *read_nested(Reader *reader, const char *p);

static inline bool
is_digit(char c)
{
	return c >= '0' && c <= '9';
}

static bool
is_one_of(char c, const char *set)
{
	return c != '\0' && strchr(set, c) != NULL;
}

static inline bool
has_leading_zero(const char *number)
{
	return number[0] == '0' && is_digit(number[1]);
}

/* Returns the position after the word at `p` if it is one of `words`, and otherwise `p`. */
static const char *
skip_word(const char *p, const char *const *words)
{
	for (; *words != NULL; words++)
		if (strncmp(p, *words, strlen(*words)) == 0)
			return p + strlen(*words);
	return p;
}

/* Records an error, and returns NULL. */
static const char *
fail(Reader *reader, ParseStatus status, const char *at)
{
	reader->result.status = status;
	reader->result.at = at;
	return NULL;
}

/* Returns true if the number from `p` to `end`, which was rounded to `value`, is whole. */
static inline bool
is_whole(const char *p, const char *end, float value)
{
	if (value != (float) (int) value)
		return false;
	/* only a longer number, such as 1e-50 or 1.00000001, can lose its fraction in a float */
	if (end - p <= 4)
		return true;
	errno = 0;
	return strtod(p, NULL) == value && errno != ERANGE;
}

static inline const char *
read_number(Reader *reader, const char *p)
{
	float value;
	const char *end = parse_float(p, &value);

	if (end == p)
		return fail(reader, PARSE_SYNTAX, p);
	if (reader->result.dim == reader->limits.max_dim)
		return fail(reader, PARSE_MANY_ELEMENTS, p);
	if (reader->result.dim == 0)
		reader->first = p;
	if (has_leading_zero(p) && reader->padded == NULL)
		reader->padded = p;
	/* reported last, because the digits after a decimal comma are often out of range */
	if ((!(value > reader->limits.low && value < reader->limits.high) ||
		 (reader->limits.whole && !is_whole(p, end, value))) &&
		reader->bad_element == NULL)
		reader->bad_element = p;
	reader->x[reader->result.dim++] = value;
	return end;
}

static inline const char *
read_item(Reader *reader, const char *p)
{
	/* a sign, a point or a digit */
	return *p >= '+' && *p <= '9' ? read_number(reader, p) : read_nested(reader, p);
}

/* Reads a list that ends at the character `closer`, and returns the position of that character. */
static const char *
read_list(Reader *reader, const char *p, char closer)
{
	for (;;)
	{
		const char *end = read_item(reader, p);
		char separator;

		if (end == NULL)
			return NULL;
		p = skip_space(end);
		if (*p == closer)
			return p;
		if (*p == '\0' || reader->is_complete)
			return fail(reader, PARSE_SYNTAX, p);
		separator = *p == ',' ? ',' : ' ';
		if ((separator == ' ' && p == end) ||
			(reader->separator != separator && reader->separator != 0))
			return fail(reader, is_one_of(*p, closers) ? PARSE_SYNTAX : PARSE_SEPARATOR, p);
		reader->separator = separator;
		p = skip_space(p + (separator == ','));
	}
}

static const char *
read_enclosure(Reader *reader, const char *p)
{
	char closer = closers[strchr(openers, *p) - openers];

	if (reader->result.dim > 0)
		return fail(reader, PARSE_SYNTAX, p);
	reader->has_enclosure = true;
	p = skip_space(p + 1);
	if (*p == closer)
		return fail(reader, PARSE_NO_ELEMENTS, p);
	p = read_list(reader, p, closer);
	if (p == NULL)
		return NULL;
	reader->is_complete = true;
	return p + 1;
}

static const char *
read_quoted(Reader *reader, const char *p)
{
	char quote = *p;
	/* elsewhere, "0,25" is an element with a decimal comma */
	bool may_be_list = reader->depth == 1 && reader->result.dim == 0;

	p = skip_space(p + 1);
	if (*p == quote)
		return fail(reader, PARSE_SYNTAX, p);
	p = may_be_list ? read_list(reader, p, quote) : read_item(reader, p);
	if (p == NULL)
		return NULL;
	if (may_be_list && reader->result.dim > 1)
		reader->is_complete = true;
	p = skip_space(p);
	return *p == quote ? p + 1 : fail(reader, PARSE_SYNTAX, p);
}

/* Reads the arguments of a wrapper, and the parentheses around them. */
static const char *
read_arguments(Reader *reader, const char *p)
{
	p = read_item(reader, skip_space(p + 1));
	if (p == NULL)
		return NULL;
	for (p = skip_space(p); *p == ','; p = skip_space(p))
	{
		const char *keyword = skip_space(p + 1);
		const char *word = skip_word(keyword, keywords);
		size_t length = strspn(word, LETTERS DIGITS "_.:<>'\"");

		if (word == keyword || length == 0)
			return fail(reader, PARSE_SYNTAX, p);
		p = word + length;
	}
	return *p == ')' ? p + 1 : fail(reader, PARSE_SYNTAX, p);
}

/* Returns the opening parenthesis of the wrapper at `p`, or NULL if there is no wrapper. */
static const char *
find_arguments(const char *p)
{
	const char *name = skip_word(p, modules);
	const char *digits = skip_word(name, wrappers);
	const char *end = digits + strspn(digits, DIGITS);

	return digits != name && *end == '(' ? end : NULL;
}

/* Reads an item that does not start with a sign, a point or a digit. */
static const char *
read_nested(Reader *reader, const char *p)
{
	const char *arguments;

	if (++reader->depth > MAX_DEPTH)
		return fail(reader, PARSE_TOO_DEEP, p);
	if (is_one_of(*p, openers))
		p = read_enclosure(reader, p);
	else if (*p == '"' || *p == '\'')
		p = read_quoted(reader, p);
	else if ((arguments = find_arguments(p)) != NULL)
		p = read_arguments(reader, arguments);
	else
		p = read_number(reader, p); /* NaN or infinity */
	reader->depth--;
	return p;
}

/* Returns true if a text has a point next to a digit, unlike that of "np.array". */
static bool
has_decimal_point(const char *text)
{
	for (const char *p = strchr(text, '.'); p != NULL; p = strchr(p + 1, '.'))
		if (is_digit(p[1]) || (p > text && is_digit(p[-1])))
			return true;
	return false;
}

/* Returns true if there are digits on both sides of a comma of `text`. */
static bool
is_between_digits(const char *text, const char *comma)
{
	return comma > text && is_digit(comma[-1]) && is_digit(comma[1]);
}

/* Returns true if the commas of a text alternate as in "0,25, 1,5". */
static bool
has_paired_numbers(const char *text)
{
	int commas = 0;

	for (const char *p = strchr(text, ','); p != NULL; p = strchr(p + 1, ','))
		if (commas++ % 2 == 0 ? !is_between_digits(text, p) : skip_space(p + 1) == p + 1)
			return false;
	return commas >= 3 && commas % 2 == 1;
}

/*
 * Returns the position of the evidence that a text with valid syntax has decimal commas, or NULL.
 *
 * In "[0,0125,-0,5]", the evidence is the leading zero of 0125. If the first number has one too,
 * the numbers are zero-padded instead. "-0,5" is no evidence, because the output function writes
 * it. Uneven spacing only counts in texts that do not start with a bracket, as pgvector's do.
 */
static const char *
find_decimal_comma(const Reader *reader, const char *text)
{
	const char *first = reader->first + is_one_of(*reader->first, "+-");
	const char *evidence = NULL;

	if (reader->separator != ',')
		return NULL;
	if (reader->padded != NULL && !has_leading_zero(first))
		evidence = reader->padded;
	else if (*skip_space(text) != '[' && has_paired_numbers(text))
		evidence = strchr(text, ',');
	return evidence != NULL && !has_decimal_point(text) ? evidence : NULL;
}

/* Returns true if the numbers of a valid text count up from 0, and are written as integers. */
static bool
is_header(const Reader *reader, const char *text)
{
	for (int i = 0; i < reader->result.dim; i++)
		if (reader->x[i] != (float) i)
			return false;
	return reader->result.dim >= MIN_HEADER_COLUMNS && !reader->has_enclosure &&
		   strpbrk(text, ".(") == NULL;
}

/* Returns true if a text looks like base64, also with line breaks or in quotes: b'AACAPw=='. */
static bool
is_base64(const char *text)
{
	const char *p = skip_space(text);
	const char *end;

	p += *p == 'b' && p[1] == '\'';
	p += is_one_of(*p, "\"'");
	end = p + strspn(p, BASE64 "\r\n");
	return (strspn(p, BASE64) >= MIN_BASE64_LENGTH || (end > p && *end == '=')) &&
		   strpbrk(p, LETTERS) != NULL && *skip_space(end + strspn(end, "=\"'")) == '\0';
}

/* Returns true if the first brace of a text is followed by a key in quotes and a colon. */
static bool
is_object(const char *text)
{
	const char *brace = strchr(text, '{');
	const char *key = brace != NULL ? skip_space(brace + 1) : "";
	const char *end = is_one_of(*key, "\"'") ? strchr(key + 1, *key) : NULL;

	return end != NULL && *skip_space(end + 1) == ':';
}

ParseStatus
parse_other_format(const char *text)
{
	return is_base64(text) ? PARSE_BASE64 : is_object(text) ? PARSE_OBJECT : PARSE_SYNTAX;
}

/* Returns the most likely cause of the syntax error that the reader has recorded. */
static ParseStatus
find_cause(const Reader *reader, const char *text)
{
	const char *at = reader->result.at;
	const char *next = skip_space(at + (*at == ','));
	const char *comma = strchr(text, ',');
	bool is_separator = reader->result.status == PARSE_SEPARATOR;
	ParseStatus format = parse_other_format(text);

	if (skip_word(at, byte_order_marks) != at)
		return PARSE_BYTE_ORDER_MARK;
	if (format != PARSE_SYNTAX)
		return format;
	if (strstr(text, "...") != NULL)
		return PARSE_ELLIPSIS;
	if (*at == '\0' ? at != skip_space(text)
					: reader->has_enclosure && !reader->is_complete && !strpbrk(at, closers))
		return PARSE_ENDS_EARLY;
	if (reader->is_complete && reader->has_enclosure &&
		(is_one_of(next[is_one_of(*next, "\"'")], openers) || find_arguments(next) != NULL))
		return PARSE_SEVERAL_VECTORS;
	/* pandas writes "<NA>" */
	if (is_one_of(*at, LETTERS "<"))
		return PARSE_WORD;
	/* a colon belongs to a sparsevec, or to the bounds of an array */
	if (*at != ':' &&
		(is_separator || (*at == ',' && is_between_digits(text, at)) ||
		 (reader->is_complete && !reader->has_enclosure)) &&
		comma != NULL && is_between_digits(text, comma) && !has_decimal_point(text))
		return PARSE_DECIMAL_COMMA;
	return reader->result.status;
}

ParseResult
parse_vector(const char *text, ParseLimits limits, float *x)
{
	Reader reader = {.limits = limits, .x = x};
	size_t length = strnlen(text, PARSE_MAX_LENGTH + 1);
	const char *at;

	if (length > PARSE_MAX_LENGTH)
		fail(&reader, PARSE_TOO_LONG, text + PARSE_MAX_LENGTH);
	else if (read_list(&reader, skip_space(text), '\0') == NULL)
	{
		if (reader.result.status == PARSE_SYNTAX || reader.result.status == PARSE_SEPARATOR)
			reader.result.status = find_cause(&reader, text);
	}
	else if (!reader.has_enclosure && reader.result.dim == 1)
		fail(&reader, PARSE_SINGLE_NUMBER, reader.first);
	else if (!reader.has_enclosure && length == CELL_LENGTH)
		fail(&reader, PARSE_ENDS_EARLY, text + length);
	else if (is_header(&reader, text))
		fail(&reader, PARSE_HEADER, reader.first);
	else if ((at = find_decimal_comma(&reader, text)) != NULL)
		fail(&reader, PARSE_DECIMAL_COMMA, at);
	else if (reader.bad_element != NULL)
		fail(&reader, PARSE_BAD_ELEMENT, reader.bad_element);
	return reader.result;
}
