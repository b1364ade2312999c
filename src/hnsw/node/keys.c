/*
 * keys.c: stores the keys of an index with key columns, and the list of each key's elements.
 *
 * A key is stored in a slot on a key page, and all nodes of its graph contain the address of this
 * slot.
 *
 * Keys are found in a digital search tree (Coffman and Eve, "File structures using hashing
 * functions", 1970). Each word of the root page leads to a key, and each key leads to up to
 * KEY_CHILDREN others. The hash of the value selects the word and the children
 * (hnsw/hnsw_format.h). A path has about log8(keys / 2,040) steps.
 *
 * A key also contains the address of its newest element, and each element the address of the one
 * added before it (slot_older()). So all elements of a key can be read, even those that a search of
 * the graph does not reach.
 *
 * The rows with a null vector have a further key with the same value, and so have those with a zero
 * vector (RowClass). These keys are on the same path. They own lists of duplicates instead of
 * elements, so they cost nothing in an index without such rows.
 *
 * Invariants:
 *
 * - A key is never removed. Only its entry point, newest element, count and children change. If a
 *   key's last row is deleted, the key remains and is used again when the value returns; REINDEX
 *   removes it.
 * - A key is complete before another page refers to it. The word that refers to it is set only
 *   once. If two sessions add the same value at the same time, the second one finds the word set,
 *   uses that key, and leaves its own key unused.
 * - An element is in the list of its key from its creation until vacuum frees it, because one edit
 *   creates the element and adds it to the list.
 * - The count is an estimate. It may influence costs, but not which rows are found.
 *
 * Locks: one key page at a time, possibly while the page of an element is locked.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "hnsw/node/node.h"
#include "scan/visited.h"
#include "utils/memutils.h"

/* A position on the path to a key: the word that leads, or will lead, to the next key. */
typedef struct KeyPath
{
	/* the key that has the word among its children; NODE_NONE: the word is on the root page */
	NodeId at;
	int word;    /* index of the word */
	int depth;   /* number of keys on the path so far */
	NodeId next; /* value of the word when it was read */
	ChainGuard guard;
} KeyPath;

/* Locks the page of a key and sets *slot. The caller releases the buffer. */
static Buffer
lock_key(PageReader *reader, NodeId key, int mode, KeySlot **slot)
{
	Buffer buffer = node_lock_slot(reader, key, PAGE_KEY, mode, (Slot **) slot);

	if ((*slot)->state != SLOT_LIVE)
		node_corrupted(reader, key, "The key has state %d, but must be live.", (*slot)->state);
	return buffer;
}

/* Locks the page that contains the path's word, and sets *word. The caller releases the buffer. */
static Buffer
lock_word(PageReader *reader, const KeyPath *path, int mode, NodeId **word)
{
	KeySlot *slot;
	Buffer buffer;

	if (path->at != NODE_NONE)
	{
		buffer = lock_key(reader, path->at, mode, &slot);
		*word = &slot->children[path->word];
		return buffer;
	}
	buffer = reader_lock_page(reader, graph_state(reader->state)->key_root, PAGE_KEY_ROOT, mode);
	*word = &map_words(BufferGetPage(buffer))[path->word];
	return buffer;
}

/* Initializes a path at the root page. */
static void
path_start(PageReader *reader, uint64 hash, KeyPath *path)
{
	NodeId *word;
	Buffer buffer;

	Assert(reader->state->params.nkeys > 0 && !page_lock_is_held());
	*path = (KeyPath){.at = NODE_NONE, .word = (int) key_root_word(hash)};
	buffer = lock_word(reader, path, BUFFER_LOCK_SHARE, &word);
	path->next = *word;
	page_unlock(buffer);
}

void
key_read(PageReader *reader, NodeId key, KeySlot *copy)
{
	KeySlot *slot;
	Buffer buffer = lock_key(reader, key, BUFFER_LOCK_SHARE, &slot);

	if (slot->size > key_room(reader_layout(reader)))
		node_corrupted(reader, key, "The key has %u bytes, but room for only %u.", slot->size,
					   key_room(reader_layout(reader)));
	memcpy(copy, slot, sizeof(KeySlot) + slot->size);
	page_unlock(buffer);
}

/*
 * Follows a path until it reaches the wanted key: path->at, which is copied to `copy`. Returns
 * false if the path ends before. Then the path's word is where the key has to be added.
 */
static bool
path_follow(PageReader *reader, const KeyProbe *probe, RowClass rows, KeyPath *path, KeySlot *copy)
{
	while (path->next != NODE_NONE)
	{
		CHECK_FOR_INTERRUPTS();
		chain_guard(&path->guard, reader, path->next, "keys");
		path->at = path->next;
		key_read(reader, path->at, copy);
		path->word = key_child(probe->hash, path->depth++);
		path->next = copy->children[path->word];
		if (copy->rows == rows && probe->equals((char *) (copy + 1), copy->size, probe->arg))
			return true;
	}
	return false;
}

bool
key_find(PageReader *reader, const KeyProbe *probe, RowClass rows, KeyRef *ref)
{
	KeySlot *copy = palloc(reader_layout(reader)->slot_size);
	KeyPath path;
	bool found;

	path_start(reader, probe->hash, &path);
	found = path_follow(reader, probe, rows, &path, copy);
	if (found)
		*ref = (KeyRef){path.at, copy->entry, copy->newest, copy->count};
	pfree(copy);
	return found;
}

/* Creates a key and returns its address. It is not part of the tree yet. */
static NodeId
create_key(PageReader *reader, const KeyProbe *probe, RowClass rows)
{
	PageEdit edit;
	SlotPlace place;
	KeySlot head = {.size = (uint16) probe->size, .state = SLOT_LIVE, .rows = rows};

	Assert(probe->size <= key_room(reader_layout(reader)));
	edit_init(&edit, reader);
	alloc_slot(reader, &edit, PAGE_KEY, &place);
	head.generation = place.generation;
	edit_write(&edit, place.page, place.target, &head, sizeof(head));
	edit_write(&edit, place.page, (char *) place.target + sizeof(head), probe->value, probe->size);
	edit_commit(&edit);
	edit_free(&edit);
	page_unlock(place.buffer);
	return place.node;
}

/*
 * Adds a key at the end of a path. Returns false if another session has added one there first; then
 * path->next is that key.
 */
static bool
path_extend(PageReader *reader, KeyPath *path, NodeId key)
{
	NodeId *word;
	Buffer buffer = lock_word(reader, path, BUFFER_LOCK_EXCLUSIVE, &word);

	path->next = *word;
	if (path->next == NODE_NONE)
		edit_field(reader, buffer, word, key);
	page_unlock(buffer);
	return path->next == NODE_NONE;
}

NodeId
key_make(PageReader *reader, const KeyProbe *probe, RowClass rows)
{
	KeySlot *copy = palloc(reader_layout(reader)->slot_size);
	NodeId created = NODE_NONE;
	KeyPath path;

	path_start(reader, probe->hash, &path);
	while (!path_follow(reader, probe, rows, &path, copy))
	{
		if (created == NODE_NONE)
			created = create_key(reader, probe, rows);
		if (path_extend(reader, &path, created))
		{
			path.at = created;
			break;
		}
	}
	pfree(copy);
	return path.at;
}

uint32
key_word(PageReader *reader, NodeId key, Size field)
{
	KeySlot *slot;
	Buffer buffer = lock_key(reader, key, BUFFER_LOCK_SHARE, &slot);
	uint32 word = *(uint32 *) ((char *) slot + field);

	page_unlock(buffer);
	return word;
}

bool
key_replace(PageReader *reader, NodeId key, Size field, uint32 expected, uint32 value)
{
	KeySlot *slot;
	Buffer buffer = lock_key(reader, key, BUFFER_LOCK_EXCLUSIVE, &slot);
	uint32 *word = (uint32 *) ((char *) slot + field);
	bool same = *word == expected;

	if (same && value != expected)
		edit_field(reader, buffer, word, value);
	page_unlock(buffer);
	return same;
}

Buffer
key_edit_newest(PageReader *reader, PageEdit *edit, NodeId key, NodeId element, NodeId *older)
{
	KeySlot *slot;
	Buffer buffer = lock_key(reader, key, BUFFER_LOCK_EXCLUSIVE, &slot);
	int page = edit_page(edit, buffer);

	*older = slot->newest;
	edit_set(edit, page, &slot->newest, element);
	edit_set(edit, page, &slot->count, slot->count + 1);
	return buffer;
}

/*
 * Returns true if a cursor has to restart at the newest element, because replay has reused a slot
 * before the cursor read it. `slot` is that of cursor->next. If the previous attempt has failed at
 * the same element, the list is corrupted.
 */
static bool
needs_restart(const PageReader *reader, const KeyCursor *cursor, Slot *slot)
{
	return reader->lock &&
		   (*slot_key(reader_layout(reader), slot) != cursor->key ||
			cursor->next == cursor->guard.remembered) &&
		   (cursor->next != cursor->restart_node || slot->generation != cursor->restart_generation);
}

Buffer
key_next_element(PageReader *reader, KeyCursor *cursor, NodeId *element, Slot **slot)
{
	const PageLayout *layout = reader_layout(reader);
	Buffer buffer;

	for (;;)
	{
		if (cursor->next == NODE_NONE)
			return InvalidBuffer;
		*element = cursor->next;
		buffer = node_pin(reader, *element, PAGE_ELEMENT, slot);
		if (!needs_restart(reader, cursor, *slot))
			break;
		*cursor = (KeyCursor){.key = cursor->key,
							  .restart_node = *element,
							  .restart_generation = (*slot)->generation};
		reader_unpin(reader, buffer);
		CHECK_FOR_INTERRUPTS();
		cursor->next = key_word(reader, cursor->key, offsetof(KeySlot, newest));
	}
	chain_guard(&cursor->guard, reader, *element, "elements");
	if (*slot_key(layout, *slot) != cursor->key)
		page_corrupted(reader->rel, node_block(layout, *element),
					   "The element in slot %u belongs to the key at block %u, slot %u, but is in "
					   "the list of the key at block %u, slot %u.",
					   node_slot(layout, *element),
					   NODE_FORMAT_ARGS(layout, *slot_key(layout, *slot)),
					   NODE_FORMAT_ARGS(layout, cursor->key));
	cursor->next = *(volatile NodeId *) slot_older(layout, *slot);
	return buffer;
}

/* The keys that key_find_all() has found so far. */
typedef struct FoundKeys
{
	KeyFinder finder; /* first: KeyFinder is cast to FoundKeys */
	PageReader *reader;
	RowClass rows;
	KeyRef *refs;
	int n;
	int size;
} FoundKeys;

static void
add_found(FoundKeys *found, KeyRef ref)
{
	if (found->n == found->size)
		found->refs = repalloc_huge(found->refs, (Size) (found->size *= 2) * sizeof(KeyRef));
	found->refs[found->n++] = ref;
}

/* KeyFinder.look_up */
static void
look_up_key(KeyFinder *finder, const KeyProbe *probe)
{
	FoundKeys *found = (FoundKeys *) finder;
	KeyRef ref;

	if (key_find(found->reader, probe, found->rows, &ref))
		add_found(found, ref);
}

/* Appends the addresses of the keys among n words of the tree to a list. */
static List *
append_keys(List *keys, const NodeId *words, int n)
{
	for (int i = 0; i < n; i++)
		if (words[i] != NODE_NONE)
			keys = lappend_int(keys, (int) words[i]);
	return keys;
}

/* KeyFinder.test_all. Walks the tree depth first. */
static bool
test_all_keys(KeyFinder *finder, const KeyProbe *probe, double most)
{
	FoundKeys *found = (FoundKeys *) finder;
	PageReader *reader = found->reader;
	KeySlot *copy = palloc(reader_layout(reader)->slot_size);
	Buffer root = reader_lock_page(reader, graph_state(reader->state)->key_root, PAGE_KEY_ROOT,
								   BUFFER_LOCK_SHARE);
	List *unread = append_keys(NIL, map_words(BufferGetPage(root)), MAP_PAGE_WORDS);
	MemoryContext key_cxt =
		AllocSetContextCreate(CurrentMemoryContext, "hnsw key", ALLOCSET_SMALL_SIZES);
	VisitedSet read;

	page_unlock(root);
	visited_init(&read);
	visited_reset(&read, list_length(unread));
	while (unread != NIL && (double) read.count + list_length(unread) <= most)
	{
		NodeId key = (NodeId) llast_int(unread);
		MemoryContext old;

		CHECK_FOR_INTERRUPTS();
		key_read(reader, key, copy);
		if (!visited_add(&read, key))
			node_corrupted(reader, key, "The key is in the tree of keys twice.");
		unread = append_keys(list_delete_last(unread), copy->children, KEY_CHILDREN);
		old = MemoryContextSwitchTo(key_cxt);
		if (copy->rows == found->rows && probe->equals((char *) (copy + 1), copy->size, probe->arg))
			add_found(found, (KeyRef){key, copy->entry, copy->newest, copy->count});
		MemoryContextSwitchTo(old);
		MemoryContextReset(key_cxt);
	}
	if (unread != NIL)
		found->n = 0;
	return unread == NIL;
}

/* Sorts KeyRefs by address, for qsort(). */
static int
compare_refs(const void *a, const void *b)
{
	NodeId x = ((const KeyRef *) a)->key;
	NodeId y = ((const KeyRef *) b)->key;

	return (x > y) - (x < y);
}

int
key_find_all(KeyColumns *columns, PageReader *reader, ScanKey keys, int nkeys, RowClass rows,
			 KeyRef **refs)
{
	FoundKeys found = {{look_up_key, test_all_keys}, reader, rows, .size = 16};

	found.refs = palloc(found.size * sizeof(KeyRef));
	key_columns_find(columns, reader->rel, keys, nkeys, &found.finder);
	qsort(found.refs, found.n, sizeof(KeyRef), compare_refs);
	*refs = found.refs;
	return found.n;
}
