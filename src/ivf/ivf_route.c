/*
 * ivf_route.c: descends the tree of an index with key columns; see ivf_route.h.
 *
 * The entries of an inner list are in no order, because they are written to free slots. So each
 * step compares all bounds, and sorts only the children that it needs.
 *
 * Locks: the share lock of one page at a time.
 */
#include "postgres.h"

#include "ivf/ivf_route.h"
#include "miscadmin.h"

/* A copy of an inner list, and the children that have been selected. */
typedef struct Children
{
	Segment segment;
	Size bound_size;
	ListRef refs[IVF_MAX_SLOTS];
	uint16 slots[IVF_MAX_SLOTS]; /* of the selected children, in the order of their ranges */
	int n;
	bool has_first;    /* the first selected child is the first one of the list */
	const uint8 *next; /* bound of the child after the selected ones, or NULL */
	uint8 bounds[FLEXIBLE_ARRAY_MEMBER];
} Children;

/* The bounds from `first` to `last`. The range of a list ends just before `last`. */
typedef struct Bounds
{
	const uint8 *first;
	const uint8 *last;
} Bounds;

/* The state of ivf_route_leaves(). */
typedef struct LeafFinder
{
	IvfStore *store;
	WantedKeys wanted;
	uint8 last[IVF_MAX_BOUND_SIZE]; /* the greatest wanted bound */
	WantedLeaves *found;
	BlockNumber nlists; /* that have been reached */
} LeafFinder;

static const uint8 least_bound[IVF_MAX_BOUND_SIZE] = {0};
static const uint8 greatest_bound[IVF_MAX_BOUND_SIZE] = {PG_UINT8_MAX};

/* Returns a copy of an opened inner list, or NULL if it has been replaced. */
static Children *
read_children(IvfStore *store, const Segment *list)
{
	Size size = list->format->bound_size;
	Children *children = palloc(sizeof(Children) + list->layout->capacity * size);
	Segment *copy = &children->segment;

	*copy = *list;
	children->bound_size = size;
	while (!ivf_read_keys(store, copy, children->bounds, children->refs))
	{
		CHECK_FOR_INTERRUPTS();
		if (!ivf_segment_open(store, list->ref, list->header.level, copy))
			return NULL;
		if (copy->layout != list->layout)
			page_corrupted(store->reader.rel, list->ref.block,
						   "The size of the segment has changed.");
	}
	if (ivf_count_live(&copy->header) == 0)
		page_corrupted(store->reader.rel, list->ref.block, "The inner list has no entries.");
	return children;
}

static inline const uint8 *
bound_in(const Children *children, uint32 slot)
{
	return children->bounds + slot * children->bound_size;
}

static int
compare_slots(const void *a, const void *b, void *arg)
{
	const Children *children = arg;

	return memcmp(bound_in(children, *(const uint16 *) a), bound_in(children, *(const uint16 *) b),
				  children->bound_size);
}

/* Selects the children whose ranges overlap the wanted bounds; at least one. */
static void
select_children(Children *children, Bounds wanted)
{
	Size size = children->bound_size;
	int before = -1; /* slot of the last child that begins at or before wanted.first */
	int after = -1;  /* slot of the first one that begins after wanted.last */
	int nbefore = 0;

	children->n = 0;
	for (int b = 0; b < IVF_MAX_BLOCKS; b++)
		for (uint32 rest = children->segment.header.live[b]; rest != 0; rest &= rest - 1)
		{
			int slot = b * BLOCK_ROWS + pg_rightmost_one_pos32(rest);
			const uint8 *bound = bound_in(children, slot);

			if (memcmp(bound, wanted.first, size) <= 0)
			{
				if (nbefore++ == 0 || memcmp(bound, bound_in(children, before), size) > 0)
					before = slot;
			}
			else if (wanted.last != wanted.first && memcmp(bound, wanted.last, size) <= 0)
				children->slots[children->n++] = (uint16) slot;
			else if (after < 0 || memcmp(bound, bound_in(children, after), size) < 0)
				after = slot;
		}
	children->has_first = nbefore <= 1;
	children->next = after >= 0 ? bound_in(children, after) : NULL;
	if (before >= 0)
		children->slots[children->n++] = (uint16) before;
	else if (children->n == 0)
	{
		/* the first child also has the keys below its bound */
		select_children(children, (Bounds){children->next, children->next});
		children->has_first = true;
	}
	qsort_arg(children->slots, children->n, sizeof(uint16), compare_slots, children);
}

/* Returns the range of selected child i, in a list with this range. */
static Bounds
child_range(const Children *children, int i, Bounds range)
{
	if (i > 0 || !children->has_first)
		range.first = bound_in(children, children->slots[i]);
	if (i + 1 < children->n)
		range.last = bound_in(children, children->slots[i + 1]);
	else if (children->next != NULL)
		range.last = children->next;
	return range;
}

/*
 * Called if a descent that began with *meta has found a list with another id. Raises an error
 * unless a list has been replaced since then.
 */
static void
check_replaced(IvfStore *store, const IvfMeta *meta, ListRef list)
{
	IvfMeta now;

	CHECK_FOR_INTERRUPTS();
	ivf_read_meta(store, &now);
	if (now.nreplaced == meta->nreplaced)
		ivf_raise_wrong_id(store, list);
}

/* Descends from found->ref. Returns false if that list, or one below it, has been replaced. */
static bool
try_route(IvfStore *store, const uint8 *bound, int level, RoutedList *found, Segment *parent)
{
	for (int at = IVF_ANY_LEVEL; at != level;)
	{
		Segment list;
		Children *children;

		if (!ivf_segment_open(store, found->ref, at, &list))
			return false;
		if (list.header.level < level)
			found->ref = (ListRef){0};
		if (list.header.level <= level)
			break;
		if ((children = read_children(store, &list)) == NULL)
			return false;
		select_children(children, (Bounds){bound, bound});
		found->slot = children->slots[0];
		found->ref = children->refs[found->slot];
		if (!children->has_first)
			memcpy(found->bound, bound_in(children, found->slot), children->bound_size);
		if (parent != NULL)
			*parent = children->segment;
		pfree(children);
		at = list.header.level - 1;
	}
	return true;
}

RoutedList
ivf_route(IvfStore *store, const uint8 *bound, int level, IvfMeta *meta, Segment *parent)
{
	for (;;)
	{
		RoutedList found = {0};

		ivf_read_meta(store, meta);
		found.ref = meta->root;
		if (parent != NULL)
			parent->ref.block = 0;
		if (found.ref.block == 0 || try_route(store, bound, level, &found, parent))
			return found;
		check_replaced(store, meta, found.ref);
	}
}

void
ivf_route_neighbors(IvfStore *store, const Segment *parent, uint32 slot, ListRef neighbors[2])
{
	Children *children = read_children(store, parent);

	Assert(reader_is_maintainer(&store->reader));
	if (children == NULL)
		ivf_raise_wrong_id(store, parent->ref);
	select_children(children, (Bounds){least_bound, greatest_bound});
	neighbors[0] = neighbors[1] = (ListRef){0};
	for (int i = 1; i < children->n; i++)
		if (children->slots[i] == slot)
			neighbors[0] = children->refs[children->slots[i - 1]];
		else if (children->slots[i - 1] == slot)
			neighbors[1] = children->refs[children->slots[i]];
	pfree(children);
}

/* Writes the least wanted bound of a range to `bound`. Returns false if there is none. */
static bool
first_wanted(const LeafFinder *finder, Bounds range, uint8 *bound)
{
	const IvfLevel *format = &finder->store->ivf->leaves;

	if (*range.first > finder->wanted.kind)
		return false;
	memcpy(bound, *range.first == finder->wanted.kind ? range.first : least_bound,
		   format->bound_size);
	*bound = finder->wanted.kind;
	if (!key_set_seek(finder->wanted.set, bound + 1))
		return false;
	if (memcmp(bound, range.first, format->key_size) != 0)
		memset(bound + format->key_size, 0, sizeof(ItemPointerData));
	return memcmp(bound, range.last, format->bound_size) < 0;
}

static void
add_leaf(LeafFinder *finder, ListRef leaf, Bounds range)
{
	bool is_whole = *range.first == *range.last &&
					key_set_covers(finder->wanted.set, range.first + 1, range.last + 1);
	LeafArray *leaves = is_whole ? &finder->found->whole : &finder->found->mixed;

	if (leaves->n == leaves->size)
	{
		leaves->size = 2 * leaves->size + 16;
		leaves->refs = repalloc_huge(leaves->refs, (Size) leaves->size * sizeof(ListRef));
	}
	leaves->refs[leaves->n++] = leaf;
}

/* Adds the wanted leaves at and below a list. Returns false if a list has been replaced. */
static bool
find_leaves(LeafFinder *finder, ListRef ref, int level, Bounds range)
{
	IvfStore *store = finder->store;
	uint8 first[IVF_MAX_BOUND_SIZE];
	Children *children = NULL;
	Segment list;
	bool is_valid = true;

	if (!first_wanted(finder, range, first))
		return true;
	if (++finder->nlists > finder->found->meta.end + store->reader.cache->nblocks)
		page_corrupted(store->reader.rel, ref.block,
					   "The tree has more lists than the file has pages.");
	if (level == 0 ||
		((is_valid = ivf_segment_open(store, ref, level, &list)) && list.header.level == 0))
	{
		add_leaf(finder, ref, range);
		return true;
	}
	CHECK_FOR_INTERRUPTS();
	if (!is_valid || (children = read_children(store, &list)) == NULL)
	{
		check_replaced(store, &finder->found->meta, ref);
		return false;
	}
	select_children(children, (Bounds){first, finder->last});
	for (int i = 0; i < children->n && is_valid; i++)
		is_valid = find_leaves(finder, children->refs[children->slots[i]], list.header.level - 1,
							   child_range(children, i, range));
	pfree(children);
	return is_valid;
}

WantedLeaves *
ivf_route_leaves(IvfStore *store, WantedKeys wanted)
{
	LeafFinder finder = {store, wanted, .found = palloc0(sizeof(WantedLeaves))};
	WantedLeaves *found = finder.found;

	memset(finder.last, PG_UINT8_MAX, sizeof(finder.last));
	finder.last[0] = wanted.kind;
	key_set_last(wanted.set, finder.last + 1);
	found->whole.refs = palloc(0);
	found->mixed.refs = palloc(0);
	do
	{
		finder.nlists = found->whole.n = found->mixed.n = 0;
		ivf_read_meta(store, &found->meta);
	} while (found->meta.root.block != 0 && !find_leaves(&finder, found->meta.root, IVF_ANY_LEVEL,
														 (Bounds){least_bound, greatest_bound}));
	return found;
}
