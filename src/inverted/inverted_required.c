/*
 * inverted_required.c: finds the rows that match conditions such as words @@ tsquery.
 *
 * A formula is evaluated for each segment and key. An AND begins with its rarest operand, and gives
 * each further one the rows that are left. It ends when there are none.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "index/column/element.h"
#include "index/column/ordered_key.h"
#include "inverted/inverted_required.h"
#include "miscadmin.h"
#include "tsearch/ts_type.h"
#include "type/bm25_terms.h"

/*
 * An operator holds a RowSet while it evaluates any operand but the first. So an operand with most
 * of its words comes first, if these are more than this. The number of sets then grows with the
 * logarithm of the query's size, instead of with its depth.
 */
#define SMALL_FORMULA 8

typedef enum FormulaKind
{
	FORMULA_WORD,
	FORMULA_AND, /* true without operands */
	FORMULA_OR,  /* false without operands */
	FORMULA_NOT,
} FormulaKind;

struct Formula
{
	FormulaKind kind;
	List *operands;
	int size; /* number of its nodes */
	ByteString word;
	bool is_prefix;
	/* For the present segment and key: */
	EntryRange entries; /* of a word */
	double most;        /* it is true for no more rows than this */
};

/* The state of the translation of a tsquery. */
typedef struct Translation
{
	TSQuery query;
	bool is_certain; /* the formula implies the query; otherwise the query implies the formula */
	bool in_phrase;
	bool *is_exact; /* cleared if the two differ */
} Translation;

static Formula *
make_formula(FormulaKind kind)
{
	Formula *formula = palloc0(sizeof(Formula));

	formula->kind = kind;
	formula->size = 1;
	return formula;
}

static void
add_operand(Formula *outer, Formula *operand)
{
	outer->operands = lappend(outer->operands, operand);
	outer->size += operand->size;
}

/* Adds an operand. The operands of a nested AND or OR become those of the outer one. */
static void
add_translated(Formula *outer, const QueryItem *item, Translation how)
{
	bool is_word = item->type == QI_VAL;
	int oper = is_word ? 0 : item->qoperator.oper;
	bool is_unknown = is_word ? item->qoperand.weight != 0 : oper == OP_PHRASE;
	FormulaKind kind = is_word          ? FORMULA_WORD
					   : oper == OP_NOT ? FORMULA_NOT
					   : oper == OP_OR  ? FORMULA_OR
										: FORMULA_AND;
	Formula *formula;

	check_stack_depth();
	CHECK_FOR_INTERRUPTS();
	*how.is_exact &= !is_unknown;
	if (is_unknown && how.is_certain)
		formula = make_formula(FORMULA_OR);
	else if (oper == OP_NOT && how.in_phrase)
		formula = make_formula(FORMULA_AND); /* !a <-> b matches rows that have a elsewhere */
	else if (is_word)
	{
		formula = make_formula(kind);
		formula->word =
			(ByteString){GETOPERAND(how.query) + item->qoperand.distance, item->qoperand.length};
		formula->is_prefix = item->qoperand.prefix;
	}
	else
	{
		formula = kind == outer->kind && kind != FORMULA_NOT ? outer : make_formula(kind);
		how.is_certain ^= oper == OP_NOT;
		how.in_phrase |= oper == OP_PHRASE;
		if (oper != OP_NOT)
			add_translated(formula, item + item->qoperator.left, how);
		add_translated(formula, item + 1, how);
	}
	if (formula != outer)
		add_operand(outer, formula);
}

/* Returns the AND of the keys' queries, or NULL if no key has one. */
static Formula *
translate_keys(const ScanKeyData *keys, int nkeys, bool is_certain, bool *is_exact)
{
	Formula *all = NULL;

	for (const ScanKeyData *key = keys; key < keys + nkeys; key++)
	{
		const Datum *queries = NULL;
		int n = 0;
		Formula *any;

		if (!key_requires_words(key))
			continue;
		if (all == NULL)
			all = make_formula(FORMULA_AND);
		if (!(key->sk_flags & SK_ISNULL))
			queries = condition_values(key->sk_argument, key->sk_flags & SK_SEARCHARRAY, &n);
		any = n == 1 ? all : make_formula(FORMULA_OR);
		for (int i = 0; i < n; i++)
		{
			TSQuery query = (TSQuery) PG_DETOAST_DATUM(queries[i]);

			if (query->size == 0)
				add_operand(any, make_formula(FORMULA_OR));
			else
				add_translated(any, GETQUERY(query),
							   (Translation){query, is_certain, false, is_exact});
		}
		if (any != all)
			add_operand(all, any);
	}
	return all;
}

Required *
inverted_required(const ScanKeyData *keys, int nkeys)
{
	bool is_exact = true;
	Formula *possible = translate_keys(keys, nkeys, false, &is_exact);
	Required *required;

	if (possible == NULL)
		return NULL;
	required = palloc(sizeof(Required));
	*required = (Required){possible, is_exact ? NULL : translate_keys(keys, nkeys, true, &is_exact),
						   .cxt = CurrentMemoryContext};
	return required;
}

static bool
has_word(const RowTerms *row, const Formula *formula)
{
	int at = bm25_find_word(row, formula->word);

	return at < row->n && bytes_begin_with(row->words[at], formula->word) &&
		   (formula->is_prefix || row->words[at].length == formula->word.length);
}

bool
inverted_formula_holds(const Formula *formula, const RowTerms *row)
{
	ListCell *cell;

	check_stack_depth();
	CHECK_FOR_INTERRUPTS();
	if (formula->kind == FORMULA_WORD)
		return has_word(row, formula);
	if (formula->kind == FORMULA_NOT)
		return !inverted_formula_holds(linitial(formula->operands), row);
	foreach (cell, formula->operands)
		if (inverted_formula_holds(lfirst(cell), row) == (formula->kind == FORMULA_OR))
			return formula->kind == FORMULA_OR;
	return formula->kind == FORMULA_AND;
}

/* The evaluation of a formula for one key of a segment. */
typedef struct Evaluation
{
	Required *required;
	const InvertedSegment *segment;
	Lookup lookup;
	bool is_reused; /* a page has been reused, so the result is worthless */
	/* For add_postings(): */
	const RowSet *within;
	RowSet *found;
} Evaluation;

static int
compare_operands(const ListCell *a, const ListCell *b)
{
	const Formula *x = lfirst(a);
	const Formula *y = lfirst(b);

	return (x->most > y->most) - (x->most < y->most);
}

/* Looks up the words of a formula, and puts its operands into the order of their evaluation. */
static void
prepare(Evaluation *evaluation, Formula *formula)
{
	ListCell *cell;

	check_stack_depth();
	CHECK_FOR_INTERRUPTS();
	formula->most = formula->kind == FORMULA_OR ? 0 : evaluation->segment->ref.nrows;
	if (formula->kind == FORMULA_WORD)
	{
		formula->entries =
			inverted_find_word(&evaluation->lookup, formula->word, formula->is_prefix);
		formula->most = formula->entries.count;
	}
	foreach (cell, formula->operands)
	{
		Formula *operand = lfirst(cell);

		prepare(evaluation, operand);
		if (formula->kind == FORMULA_OR)
			formula->most += operand->most;
		else if (formula->kind == FORMULA_AND &&
				 (formula->most = Min(formula->most, operand->most)) == 0)
			return;
	}
	if (formula->kind == FORMULA_AND)
		list_sort(formula->operands, compare_operands);
	foreach (cell, formula->operands)
		if (((Formula *) lfirst(cell))->size > Max(formula->size / 2, SMALL_FORMULA))
		{
			Formula *large = lfirst(cell);

			lfirst(cell) = linitial(formula->operands);
			linitial(formula->operands) = large;
			break;
		}
}

static RowSet *
take_set(Evaluation *evaluation)
{
	Required *required = evaluation->required;
	RowSet *set = required->spare != NIL ? llast(required->spare)
										 : MemoryContextAlloc(required->cxt, sizeof(RowSet));

	required->spare = list_delete_last(required->spare);
	row_set_reset(set, evaluation->segment->ref.nrows, false);
	return set;
}

static void
release_set(Evaluation *evaluation, RowSet *set)
{
	MemoryContext old = MemoryContextSwitchTo(evaluation->required->cxt);

	evaluation->required->spare = lappend(evaluation->required->spare, set);
	MemoryContextSwitchTo(old);
}

/* A ListVisitor. `arg` is the Evaluation. */
static void
add_postings(void *arg, int position, const uint16 *rows, const TermWeight *weights, int n)
{
	Evaluation *evaluation = arg;
	uint16 positions[ENTRIES_PER_PAGE];

	n = row_set_select(evaluation->within, rows, n, positions);
	for (int k = 0; k < n; k++)
		row_set_add(evaluation->found, rows[positions[k]]);
	evaluation->found->most += n;
}

/* Adds the rows of some lists to a set, as far as they are in `within`. */
static void
add_lists(Evaluation *evaluation, EntryRange entries, const RowSet *within, RowSet *to)
{
	evaluation->within = within;
	evaluation->found = to;
	evaluation->is_reused |= !inverted_segment_visit_lists(
		evaluation->segment, (TermRanges){1, &entries.first, &entries.last},
		within != NULL ? add_postings : row_set_add_postings,
		within != NULL ? (void *) evaluation : to);
}

static void
add_set(RowSet *to, const RowSet *from)
{
	for (uint32 i = 0; i < row_set_words(to); i++)
		to->words[i] |= from->words[i];
	to->most = Min(to->most + from->most, to->end);
}

/* Returns a new set with the rows of `within`, or with all rows of the key if that is NULL. */
static RowSet *
copy_all(Evaluation *evaluation, const RowSet *within)
{
	RowSet *all = take_set(evaluation);

	if (within != NULL)
		add_set(all, within);
	else if (evaluation->lookup.keys == NULL)
		row_set_reset(all, all->end, true);
	else
		add_lists(evaluation, inverted_find_kind(&evaluation->lookup, TAG_VALUE), NULL, all);
	return all;
}

static RowSet *evaluate(Evaluation *evaluation, const Formula *formula, const RowSet *within);

/* Adds the result of evaluate() to `to`, or returns it if `to` is NULL. */
static RowSet *
add_evaluated(Evaluation *evaluation, const Formula *formula, const RowSet *within, RowSet *to)
{
	RowSet *rows;

	if (to != NULL && formula->kind == FORMULA_WORD)
	{
		add_lists(evaluation, formula->entries, within, to);
		return to;
	}
	rows = evaluate(evaluation, formula, within);
	if (to == NULL)
		return rows;
	add_set(to, rows);
	release_set(evaluation, rows);
	return to;
}

/* Returns a new set of the rows of `within`, or of the key, for which a formula is true. */
static RowSet *
evaluate(Evaluation *evaluation, const Formula *formula, const RowSet *within)
{
	RowSet *rows = NULL;
	RowSet *other;
	ListCell *cell;

	check_stack_depth();
	CHECK_FOR_INTERRUPTS();
	if (formula->most == 0 || (within != NULL && within->most == 0))
		return take_set(evaluation);
	switch (formula->kind)
	{
		case FORMULA_WORD:
			return add_evaluated(evaluation, formula, within, take_set(evaluation));
		case FORMULA_OR:
			foreach (cell, formula->operands)
				rows = add_evaluated(evaluation, lfirst(cell), within, rows);
			break;
		case FORMULA_AND:
			foreach (cell, formula->operands)
			{
				other = rows;
				rows = evaluate(evaluation, lfirst(cell), other != NULL ? other : within);
				if (other != NULL)
					release_set(evaluation, other);
				if (rows->most == 0)
					break;
			}
			break;
		case FORMULA_NOT:
			other = evaluate(evaluation, linitial(formula->operands), within);
			rows = copy_all(evaluation, within);
			for (uint32 i = 0; i < row_set_words(rows); i++)
				rows->words[i] &= ~other->words[i];
			release_set(evaluation, other);
			break;
	}
	return rows != NULL ? rows : copy_all(evaluation, within);
}

bool
inverted_formula_rows(Required *required, Formula *formula, const InvertedSegment *segment,
					  const KeySet *keys, RowSet *rows)
{
	Evaluation evaluation;

	evaluation.required = required;
	evaluation.segment = segment;
	evaluation.is_reused = false;
	row_set_reset(rows, segment->ref.nrows, false);
	inverted_lookup_begin(&evaluation.lookup, segment, keys);
	while (!evaluation.is_reused && inverted_next_key(&evaluation.lookup))
	{
		prepare(&evaluation, formula);
		if (formula->most > 0)
			(void) add_evaluated(&evaluation, formula, NULL, rows);
	}
	return !evaluation.is_reused && !evaluation.lookup.cursor.is_reused;
}
