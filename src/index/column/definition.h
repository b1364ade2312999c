/*
 * definition.h: the expressions of an index as they are stored in the catalog.
 *
 * Unlike RelationGetIndexExpressions() and RelationGetIndexPredicate(), these functions neither
 * inline nor call anything. They return NIL for a hypothetical index.
 */
#ifndef HNSWC_DEFINITION_H
#define HNSWC_DEFINITION_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Returns the expressions among the columns of an index. */
extern List *definition_expressions(Oid index);
/* Returns the first column of an index: an expression, or a Var without a type. NULL for none. */
extern Node *definition_first_column(Oid index);
/*
 * Returns true if an index has one of PostgreSQL's own access methods, and if an operator can
 * compare its first column in a collation.
 */
extern bool definition_serves(Oid index, Oid opno, Oid collation);
/* Returns the conditions of the predicate of a partial index; NIL for other indexes. */
extern List *definition_predicate(Oid index);

#endif /* HNSWC_DEFINITION_H */
