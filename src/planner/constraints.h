/*
 * constraints.h: whether a constraint holds for the rows that the statement's snapshot sees.
 *
 * ALTER TABLE validates only the current rows. An older snapshot may still see rows that violate
 * the constraint, but the relation cache has it at once. If these functions return false, they mark
 * the plan as transient, so that later transactions plan the statement again.
 */
#ifndef HNSWC_CONSTRAINTS_H
#define HNSWC_CONSTRAINTS_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* Returns true if the snapshot sees the last change of a table's constraint with this name. */
extern bool constraint_is_old(PlannerInfo *root, Index table, const char *name);
/* Returns true if the snapshot sees the last change of a column, such as SET NOT NULL. */
extern bool constraint_column_is_old(PlannerInfo *root, Index table, AttrNumber column);

#endif /* HNSWC_CONSTRAINTS_H */
