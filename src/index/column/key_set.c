/*
 * key_set.c: converts the conditions of a scan to ranges of ordered keys; see key_set.h.
 */
#include "postgres.h"

#include "index/column/key_set.h"
#include "index/state.h"
#include "miscadmin.h"
#include "port/pg_bitutils.h"
#include "port/pg_bswap.h"
#include "utils/array.h"
#include "utils/lsyscache.h"

/* Values of a column, with their null bytes, from `first` to `last`. Unused bytes are zero. */
typedef struct ValueRange
{
	uint8 first[ORDERED_COLUMN_MAX_SIZE];
	uint8 last[ORDERED_COLUMN_MAX_SIZE];
} ValueRange;

/* Ranges that are sorted and do not overlap. */
typedef struct RangeList
{
	ValueRange *ranges;
	int n;
} RangeList;

struct KeySet
{
	OrderedColumns columns;
	RangeList lists[INDEX_MAX_KEYS];
	bool is_empty;
	bool is_lossy;
};

#define COMPARE(a, b) memcmp(a, b, ORDERED_COLUMN_MAX_SIZE)

static RangeList
list_for(int most)
{
	return (RangeList){
		palloc_extended((Size) most * sizeof(ValueRange), MCXT_ALLOC_HUGE | MCXT_ALLOC_ZERO)};
}

/* Returns the list with all values of a column, with null, or with both. */
static RangeList
whole_list(const OrderedColumn *column, bool has_values, bool has_null)
{
	RangeList list = list_for(1);

	list.n = has_values || has_null;
	list.ranges->first[0] = !has_values;
	list.ranges->last[0] = has_null;
	if (!has_null)
		memset(list.ranges->last + 1, 0xFF, column->size - 1);
	return list;
}

static int
compare_ranges(const void *a, const void *b, void *unused)
{
	return COMPARE(((const ValueRange *) a)->first, ((const ValueRange *) b)->first);
}

/* Sorts the ranges of a list, and joins those that overlap. */
static void
join_ranges(RangeList *list)
{
	int n = Min(list->n, 1);

	qsort_interruptible(list->ranges, list->n, sizeof(ValueRange), compare_ranges, NULL);
	for (const ValueRange *range = list->ranges + 1; range < list->ranges + list->n; range++)
	{
		uint8 *last = list->ranges[n - 1].last;

		if (COMPARE(range->first, last) > 0)
			list->ranges[n++] = *range;
		else if (COMPARE(range->last, last) > 0)
			memcpy(last, range->last, sizeof(range->last));
	}
	list->n = n;
}

/* Returns the values that satisfy a condition. */
static RangeList
read_condition(const OrderedColumn *column, const ScanKeyData *key, bool *is_lossy)
{
	Datum *values;
	int nvalues;
	RangeList list;

	/* a comparison with null has neither of the two flags */
	if (key->sk_flags & SK_ISNULL)
		return whole_list(column, key->sk_flags & SK_SEARCHNOTNULL, key->sk_flags & SK_SEARCHNULL);
	values = condition_values(key->sk_argument, key->sk_flags & SK_SEARCHARRAY, &nvalues);
	list = list_for(nvalues + 1);
	/* see filter_key_evaluate() */
	if (key->sk_flags & SK_SEARCHNULL)
		list.ranges[list.n++] = whole_list(column, false, true).ranges[0];
	for (int i = 0; i < nvalues; i++)
	{
		ValueRange *range = &list.ranges[list.n];

		CHECK_FOR_INTERRUPTS();
		list.n += ordered_key_range(column, key->sk_strategy,
									OidIsValid(key->sk_subtype) ? key->sk_subtype : column->type,
									values[i], range->first, range->last, is_lossy);
	}
	join_ranges(&list);
	return list;
}

/* Returns the values that are in both lists, and frees these. */
static RangeList
intersect(RangeList a, RangeList b)
{
	RangeList both = list_for(a.n + b.n);

	for (const ValueRange *x = a.ranges, *y = b.ranges; x < a.ranges + a.n && y < b.ranges + b.n;)
	{
		const uint8 *first = COMPARE(x->first, y->first) > 0 ? x->first : y->first;
		const ValueRange *ended = COMPARE(x->last, y->last) < 0 ? x++ : y++;
		const uint8 *last = ended->last;

		if (COMPARE(first, last) > 0)
			continue;
		memcpy(both.ranges[both.n].first, first, ORDERED_COLUMN_MAX_SIZE);
		memcpy(both.ranges[both.n++].last, last, ORDERED_COLUMN_MAX_SIZE);
	}
	pfree(a.ranges);
	pfree(b.ranges);
	return both;
}

KeySet *
key_set_create(Relation index, const ScanKeyData *keys, int nkeys)
{
	KeySet *set = palloc0(sizeof(KeySet));
	const OrderedColumns *columns = &set->columns;

	/* not from a cached state, because ALTER TABLE can widen a numeric and keep the file */
	ordered_key_open(index, state_get(index)->version, &set->columns);
	for (int i = 0; i < columns->n; i++)
		set->lists[i] = whole_list(&columns->columns[i], true, true);
	for (const ScanKeyData *key = keys; key < keys + nkeys; key++)
	{
		int i = key->sk_attno - 1;

		if (i >= columns->n)
			continue;
		set->lists[i] =
			intersect(set->lists[i], read_condition(&columns->columns[i], key, &set->is_lossy));
		set->is_empty |= set->lists[i].n == 0;
	}
	return set;
}

bool
key_set_is_lossy(const KeySet *set)
{
	return set->is_lossy;
}

/* Returns the first range of column i that does not end before a key's value, or NULL. */
static const ValueRange *
find_range(const KeySet *set, int i, const uint8 *key)
{
	const OrderedColumn *column = &set->columns.columns[i];
	const RangeList *list = &set->lists[i];
	int low = 0;

	for (int high = list->n; low < high;)
	{
		int middle = low + (high - low) / 2;

		if (memcmp(list->ranges[middle].last, key + column->offset, column->size) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low < list->n ? &list->ranges[low] : NULL;
}

/* Adds one to the first `end` bytes of a key, and clears the others. Returns false on overflow. */
static bool
increment(const KeySet *set, uint8 *key, int end)
{
	memset(key + end, 0, set->columns.size - end);
	while (end > 0 && ++key[end - 1] == 0)
		end--;
	return end > 0;
}

bool
key_set_seek(const KeySet *set, uint8 *key)
{
	for (int i = 0; i < set->columns.n && !set->is_empty;)
	{
		const OrderedColumn *column = &set->columns.columns[i];
		const ValueRange *range = find_range(set, i++, key);
		uint8 *value = key + column->offset;

		if (range == NULL)
		{
			if (!increment(set, key, column->offset))
				return false;
			i = 0;
		}
		else if (memcmp(value, range->first, column->size) < 0)
		{
			memset(value, 0, set->columns.size - column->offset);
			memcpy(value, range->first, column->size);
		}
	}
	return !set->is_empty;
}

bool
key_set_next(const KeySet *set, uint8 *key)
{
	return increment(set, key, set->columns.size) && key_set_seek(set, key);
}

/* Returns the range of column i that has a key's value, or NULL. */
static const ValueRange *
range_with(const KeySet *set, int i, const uint8 *key)
{
	const OrderedColumn *column = &set->columns.columns[i];
	const ValueRange *range = find_range(set, i, key);

	return range != NULL && memcmp(key + column->offset, range->first, column->size) >= 0 ? range
																						  : NULL;
}

bool
key_set_has(const KeySet *set, const uint8 *key)
{
	for (int i = 0; i < set->columns.n; i++)
		if (range_with(set, i, key) == NULL)
			return false;
	return true;
}

void
key_set_last(const KeySet *set, uint8 *key)
{
	for (int i = 0; i < set->columns.n && !set->is_empty; i++)
		memcpy(key + set->columns.columns[i].offset, set->lists[i].ranges[set->lists[i].n - 1].last,
			   set->columns.columns[i].size);
}

/* Returns true if column i has no condition. Only then has one range null and other values. */
static bool
is_free(const KeySet *set, int i)
{
	const RangeList *list = &set->lists[i];

	return list->n == 1 && list->ranges->first[0] != list->ranges->last[0];
}

bool
key_set_covers(const KeySet *set, const uint8 *first, const uint8 *last)
{
	for (int i = 0; i < set->columns.n; i++)
	{
		const ValueRange *range;

		if (is_free(set, i))
			continue;
		/* between keys that differ in an earlier column, this one can have any value */
		if (memcmp(first, last, set->columns.columns[i].offset) != 0 ||
			(range = range_with(set, i, first)) == NULL || range != range_with(set, i, last))
			return false;
	}
	return true;
}

/* Returns the first 8 bytes of a column's value, without the last `shift` bits, as a number. */
static inline uint64
first_word(const uint8 *column, int shift)
{
	uint64 word;

	memcpy(&word, column + 1, sizeof(word));
	return pg_ntoh64(word) >> shift;
}

uint32
key_set_filter(const KeySet *set, const uint8 *keys, Size stride, int n, uint32 rows)
{
	Assert(!set->is_empty);
	for (int i = 0; i < set->columns.n && rows != 0; i++)
	{
		const OrderedColumn *column = &set->columns.columns[i];
		const RangeList *list = &set->lists[i];
		int unused = (int) sizeof(uint64) + 1 - column->size; /* bytes of a word */
		int shift = BITS_PER_BYTE * Max(unused, 0);
		uint64 least = first_word(list->ranges->first, shift);
		bool adds_null = list->n > 1 && list->ranges[list->n - 1].first[0]; /* to other values */
		uint64 span = first_word(list->ranges[list->n - 1 - adds_null].last, shift) - least;
		uint8 isnull = list->ranges->first[0];
		uint32 passing = 0;

		if (is_free(set, i))
			continue;
		for (int row = n - 1; row >= 0; row--)
		{
			const uint8 *value = keys + row * stride + column->offset;

			passing =
				2 * passing + (((*value == isnull) & (first_word(value, shift) - least <= span)) |
							   (adds_null & (*value != 0)));
		}
		rows &= passing;
		for (uint32 rest = list->n > 1 || unused < 0 ? rows : 0; rest != 0; rest &= rest - 1)
			if (range_with(set, i, keys + pg_rightmost_one_pos32(rest) * stride) == NULL)
				rows &= ~(1U << pg_rightmost_one_pos32(rest));
	}
	return rows;
}
