/*
 * hidden_rows.h: whether a table may have rows that the current user must not see.
 */
#ifndef HNSWC_HIDDEN_ROWS_H
#define HNSWC_HIDDEN_ROWS_H

#include "postgres.h"

/*
 * Returns false if the current user may read all rows of an index's table, directly or through a
 * partitioned table: the user has SELECT on it and USAGE on its schema, and no row-level security
 * applies. Otherwise a policy, a view or a SECURITY DEFINER function may hide rows, and the result
 * is true. If the index has been dropped, returns false only for superusers. Takes no lock on the
 * table.
 */
extern bool hidden_rows_possible(Oid index);
/* Like hidden_rows_possible(), but takes the table. Makes no exception for a dropped one. */
extern bool hidden_rows_in_table(Oid table);

#endif /* HNSWC_HIDDEN_ROWS_H */
