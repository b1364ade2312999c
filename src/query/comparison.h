/*
 * comparison.h: finds conditions that compare a column with a value.
 */
#ifndef HNSWC_COMPARISON_H
#define HNSWC_COMPARISON_H

#include "postgres.h"

#include "nodes/nodes.h"

/* A condition of the form `column operator value`. */
typedef struct Comparison
{
	Node *column;
	Oid opno; /* the operator; commuted if necessary, so that the column is on its left */
	Oid collation;
	Node *value;
	bool is_array;  /* the operator compares the column with the elements of an array */
	bool needs_all; /* true for ALL (array), false for ANY (array) */
} Comparison;

/*
 * Callback of comparison_find(): returns true if `expr` is acceptable as the column in a condition
 * `column operator value`.
 */
typedef bool (*IsColumn)(Node *expr, void *arg);

/*
 * Returns true and fills *comparison if a condition compares one of the caller's columns with
 * something: column = value, value > column, column IN (...), column = ANY (array), column <> ALL
 * (array). A boolean column by itself is reported as column = true, and NOT column as column =
 * false. The value can be any expression, including one with columns of the same table.
 */
extern bool comparison_find(Node *condition, IsColumn is_column, void *arg, Comparison *comparison);

#endif /* HNSWC_COMPARISON_H */
