/*
 * inverted_options.c: the option of an inverted index; see planner/term_access.h.
 */
#include "postgres.h"

#include "inverted/inverted.h"

static relopt_kind inverted_relopt_kind;

void
inverted_define_options(void)
{
	inverted_relopt_kind = add_reloption_kind();
	/* ALTER INDEX takes a lock that lets searches and writes go on */
	add_bool_reloption(inverted_relopt_kind, "reveal_counts",
					   "Lets users learn how many rows that row-level security hides have a term",
					   false, ShareUpdateExclusiveLock);
}

bytea *
inverted_options(Datum reloptions, bool validate)
{
	static const relopt_parse_elt table[] = {
		{"reveal_counts", RELOPT_TYPE_BOOL, offsetof(IndexOptions, reveal_counts)},
	};

	return (bytea *) build_reloptions(reloptions, validate, inverted_relopt_kind,
									  sizeof(IndexOptions), table, lengthof(table));
}
