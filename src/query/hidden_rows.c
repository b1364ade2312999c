/*
 * hidden_rows.c: whether a table may have rows that the current user must not see.
 *
 * A finished plan does not tell which of its conditions come from a policy or a security barrier
 * view. So this file checks whether the user could read all rows by querying the table directly.
 */
#include "postgres.h"

#include "catalog/index.h"
#include "catalog/partition.h"
#include "catalog/pg_namespace.h"
#include "compat.h"
#include "miscadmin.h"
#include "query/hidden_rows.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/rls.h"
#include "utils/syscache.h"

/* Returns true if a query of this table returns all its rows to the current user. */
static bool
shows_all_rows(Oid table)
{
	Oid schema = get_rel_namespace(table);
	bool is_dropped = false;

	return SearchSysCacheExists1(NAMESPACEOID, ObjectIdGetDatum(schema)) &&
		   SCHEMA_ACLCHECK(schema, GetUserId(), ACL_USAGE) == ACLCHECK_OK &&
		   pg_class_aclcheck_ext(table, GetUserId(), ACL_SELECT, &is_dropped) == ACLCHECK_OK &&
		   check_enable_rls(table, InvalidOid, true) != RLS_ENABLED;
}

bool
hidden_rows_possible(Oid index)
{
	Oid table;

	if (superuser())
		return false;
	table = IndexGetRelation(index, true);
	return !OidIsValid(table) || hidden_rows_in_table(table);
}

bool
hidden_rows_in_table(Oid table)
{
	ListCell *cell;

	if (shows_all_rows(table))
		return false;
	foreach (cell, get_rel_relispartition(table) ? get_partition_ancestors(table) : NIL)
		if (shows_all_rows(lfirst_oid(cell)))
			return false;
	return true;
}
