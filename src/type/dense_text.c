/*
 * dense_text.c: parses the texts of the vector types, and raises the errors for invalid ones, and
 * for texts in place of the binary form.
 *
 * The primary messages are the same as pgvector's, except that a long text is shortened.
 */
#include "dense.h"

#include <errno.h>
#include <math.h>

#include "mb/pg_wchar.h"

#include "parse_float.h"

/* Maximum number of bytes of a text in an error message. */
#define MAX_EXCERPT 200

/* The hints for syntax errors, by their cause. */
static const char *const hints[] = {
	[PARSE_BASE64] = "The text seems to be encoded in base64. Decode it into numbers first, or "
					 "request the embedding as a list of numbers.",
	[PARSE_BYTE_ORDER_MARK] = "The text has a byte order mark. Save the file as UTF-8 without one.",
	[PARSE_DECIMAL_COMMA] = "The numbers seem to have decimal commas. Write them with decimal "
							"points, and write whole numbers without leading zeros.",
	[PARSE_ELLIPSIS] =
		"\"...\" stands for elements that were left out when the vector was printed, "
		"as numpy does with the middle of a long array. They are lost: export the "
		"vectors again, as lists from tolist().",
	[PARSE_ENDS_EARLY] = "The text ends early. It may have been truncated, as in a spreadsheet's "
						 "cell of 32,767 characters, or split at a delimiter because it was not "
						 "quoted. A complete vector is recognized by its closing bracket.",
	[PARSE_HEADER] = "The text seems to be a header line with the numbers of columns. Skip it with "
					 "the option HEADER of COPY. If it is a vector, put it in brackets.",
	[PARSE_OBJECT] = "The text seems to be a JSON object. Pass only its list of numbers, which an "
					 "expression such as value ->> 'embedding' extracts.",
	[PARSE_SEPARATOR] = "Separate all elements by commas, or all by white space.",
	[PARSE_SEVERAL_VECTORS] = "The text has more than one vector. Store each in a row of its own, "
							  "or use an array of vectors.",
	[PARSE_SINGLE_NUMBER] = "A single number is not a vector, unless it is in brackets.",
	[PARSE_TOO_DEEP] = "The text has too many nested brackets.",
	[PARSE_WORD] = "Each element must be a number, not None, null or another word. If the whole "
				   "vector is missing, use NULL instead of a text.",
};

/*
 * Returns a text of `length` bytes for an error message. Of a long text, it returns the part around
 * the byte `offset`, with "..." in place of the rest.
 */
static const char *
excerpt(const char *text, Size length, Size offset)
{
	Size start = length > MAX_EXCERPT && offset > MAX_EXCERPT / 2 ? offset - MAX_EXCERPT / 2 : 0;
	Size shown;

	/* in a server's encoding, all bytes of a multibyte character have the high bit */
	while (start > 0 && start < offset && IS_HIGHBIT_SET(text[start]))
		start++;
	shown = pg_mbcliplen(text + start, (int) (length - start), MAX_EXCERPT);
	return psprintf("%s%.*s%s", start > 0 ? "..." : "", (int) shown, text + start,
					start + shown < length ? "..." : "");
}

/* Raises the error that a text is invalid from byte `at` on. `hint` may be NULL. */
pg_noreturn static void
bad_syntax(const DenseType *type, const char *text, const char *at, const char *hint)
{
	ereport(ERROR, errcode(ERRCODE_INVALID_TEXT_REPRESENTATION),
			errmsg("invalid input syntax for type %s: \"%s\"", type->name,
				   excerpt(text, strlen(text), at - text)),
			errdetail("The error is at byte %zu.  A valid %s value looks like \"%s\".",
					  (Size) (at - text) + 1, type->name, type->example),
			hint != NULL ? errhint("%s", hint) : 0);
}

void
dense_bad_text(const DenseType *type, const char *text, const char *at)
{
	ParseStatus format = parse_other_format(text);

	if (format == PARSE_OBJECT && type->sparse)
		bad_syntax(type, text, at,
				   "The text seems to be a JSON object. Write its indices and values as "
				   "{index:value,...}/dimensions, without quotes.");
	bad_syntax(type, text, at, hints[format]);
}

void
dense_check_binary(const DenseType *type, const StringInfoData *message)
{
	const char *start = message->data + message->cursor;
	int length = message->len - message->cursor;

	if (length == 0)
		return;
	/* a valid message ends this loop within its header, whose reserved field is zero */
	for (int i = 0; i < length; i++)
		if (start[i] < '\t' || (start[i] > '\r' && start[i] < ' ') || start[i] > '~')
			return;
	ereport(ERROR, errcode(ERRCODE_INVALID_BINARY_REPRESENTATION),
			errmsg("expected the binary form of type %s, not the text \"%s\"", type->name,
				   excerpt(start, length, 0)),
			errhint("Use the text format for COPY or for the parameter, or register the type with "
					"the driver and pass a vector instead of a string."));
}

const char *
dense_parse_number(const DenseType *type, const char *text, const char *p, float *value)
{
	const char *start = skip_space(p);
	const char *end;

	errno = 0;
	end = parse_float(start, value);
	if (end == start)
		dense_bad_text(type, text, start);
	if (unlikely(isfinite(*value) ? !dense_fits(type, *value) : errno == ERANGE) ||
		unlikely(type->sparse && *value == 0 && errno == ERANGE))
		ereport(ERROR, errcode(ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE),
				errmsg("\"%s\" is out of range for type %s", excerpt(start, end - start, 0),
					   type->name));
	dense_check_element(type, *value);
	return skip_space(end);
}

int
dense_parse(const DenseType *type, const char *text, float *x)
{
	ParseLimits limits = {type->max_dim, type->low, type->high, type->whole};
	ParseResult result = parse_vector(text, limits, x);

	if (result.status == PARSE_OK)
		return result.dim;
	if (result.status == PARSE_TOO_LONG)
		ereport(
			ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
			errmsg("text for type %s cannot be longer than %d bytes", type->name, PARSE_MAX_LENGTH),
			errhint("Check that the text has only one vector."));
	if (result.status == PARSE_NO_ELEMENTS)
		dense_check_dim(type, 0);
	if (result.status == PARSE_MANY_ELEMENTS)
		dense_check_dim(type, type->max_dim + 1);
	if (result.status == PARSE_BAD_ELEMENT)
	{
		/* this raises an error unless the number is in range, in which case it has a fraction */
		(void) dense_parse_number(type, text, result.at, x);
		bad_syntax(type, text, result.at,
				   "The elements must be whole numbers. Scale the vector to the range from -128 "
				   "to 127 and round it, or use the type vector or halfvec.");
	}
	bad_syntax(type, text, result.at,
			   result.status < lengthof(hints) ? hints[result.status] : NULL);
}
