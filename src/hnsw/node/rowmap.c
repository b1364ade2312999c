/*
 * rowmap.c: the row map, which finds the node of a row of the table.
 *
 * The table is divided into ranges of MAP_RANGE_BLOCKS blocks. The first leaf of a range has the
 * entries of the first MAP_STRIDE rows of each block, the second one those of the next MAP_STRIDE,
 * and so on. A leaf is added when it gets its first entry. So the size of the map follows the
 * number of rows that pages of the table have, and nothing has to be known about them in advance.
 *
 * Above the leaves are inner pages, which contain block numbers. The meta page has several roots,
 * one for each possible number of inner pages on the way to a leaf: root 0 is the first leaf, root
 * 1 is an inner page that leads to the next leaves, and so on. So a root never changes once it is
 * set.
 *
 * Invariants:
 *
 * - An entry is a hint. It counts only if the node is live and the row is the node's own or one of
 *   its duplicates. So vacuum does not have to clear the entries of deleted rows. For a row without
 *   a valid entry, the distance is computed from the table.
 * - If a row is visible to a snapshot and has a node, its entry contains that node. An insert
 *   sets the entry after it has created the node; if the server crashes in between, the row's
 *   transaction is aborted.
 * - Roots and words of inner pages are set only once.
 *
 * Locks: the exclusive lock of a leaf, to set an entry, is taken while no other is held. Pages are
 * added under the exclusive lock of the meta page, which is taken before the lock of an inner page.
 * Readers take no lock, except the share lock of one page during recovery.
 */
#include "postgres.h"

#include "hnsw/node/node.h"
#include "store/optimistic.h"

/* Returns the number of the range that contains a row. */
static inline uint32
map_range(const ItemPointerData *tid)
{
	return ItemPointerGetBlockNumber(tid) / MAP_RANGE_BLOCKS;
}

/* Returns the number of the leaf that has the entry of a row. */
static inline uint32
map_leaf(const ItemPointerData *tid)
{
	return map_range(tid) * MAP_PARTS + map_part(tid);
}

/* Returns the index of a row's entry on its leaf. */
static inline uint32
map_word(const ItemPointerData *tid)
{
	return ItemPointerGetBlockNumber(tid) % MAP_RANGE_BLOCKS * MAP_STRIDE +
		   (ItemPointerGetOffsetNumber(tid) - 1) % MAP_STRIDE;
}

/* Returns the kind of the pages that are `level` steps above the leaves. */
static inline PageKind
map_kind(int level)
{
	return level == 0 ? PAGE_MAP_LEAF : PAGE_MAP_INNER;
}

/* Returns a word of a page, to which it moves the view. */
static uint32
read_word(PageReader *reader, PageView *view, BlockNumber block, PageKind kind, uint32 word)
{
	const uint32 *at;
	uint32 value;

	do
	{
		at = &map_words(view_page(reader, view, block, kind))[word];
		value = *(const volatile uint32 *) at;
	} while (!view_confirms(reader, view, &value, at, sizeof(value)));
	return value;
}

/*
 * Appends a page `level` steps above the leaves, and sets the word that leads to it: word `word` of
 * the inner page `parent`, or the root if `parent` is 0. Returns the page's block. The meta page is
 * locked exclusively.
 */
static BlockNumber
add_page(PageReader *reader, Buffer meta_buffer, BlockNumber parent, uint32 word, int level)
{
	MetaPage *meta = page_meta(BufferGetPage(meta_buffer));
	Buffer buffer = alloc_block(reader, meta_buffer);
	BlockNumber block = BufferGetBlockNumber(buffer);
	Buffer parent_buffer = InvalidBuffer;
	PageEdit edit;

	edit_init(&edit, reader);
	edit_fresh_page(&edit, buffer, map_kind(level));
	if (parent == 0)
		edit_set(&edit, edit_page(&edit, meta_buffer), &meta->map_roots[level], block);
	else
	{
		parent_buffer = reader_lock_page(reader, parent, PAGE_MAP_INNER, BUFFER_LOCK_EXCLUSIVE);
		edit_set(&edit, edit_page(&edit, parent_buffer),
				 &map_words(BufferGetPage(parent_buffer))[word], block);
	}
	edit_commit(&edit);
	edit_free(&edit);
	if (BufferIsValid(parent_buffer))
		page_unlock(parent_buffer);
	page_unlock(buffer);
	return block;
}

/*
 * Returns the block of a leaf, starting from the given roots; 0 if it does not exist. If
 * `meta_buffer` is valid, which is the meta page locked exclusively, missing pages are added.
 */
static BlockNumber
find_leaf(PageReader *reader, const BlockNumber *roots, uint32 leaf, Buffer meta_buffer)
{
	int level = map_leaf_level(leaf);
	BlockNumber block = roots[level];

	if (block == 0 && BufferIsValid(meta_buffer))
		block = add_page(reader, meta_buffer, 0, 0, level);
	for (; level > 0 && block != 0; level--)
	{
		BlockNumber parent = block;
		uint32 word = map_inner_word(leaf, level);
		PageView view = {0};

		block = read_word(reader, &view, parent, PAGE_MAP_INNER, word);
		view_close(reader, &view);
		if (block == 0 && BufferIsValid(meta_buffer))
			block = add_page(reader, meta_buffer, parent, word, level - 1);
	}
	return block;
}

void
rowmap_set(PageReader *reader, const ItemPointerData *tid, NodeId node)
{
	IndexState *state = reader->state;
	uint32 leaf = map_leaf(tid);
	BlockNumber block;
	Buffer buffer;

	Assert(node != NODE_NONE && !page_lock_is_held() && !reader->lock);
	if (!rowmap_covers(tid))
		return;
	block = find_leaf(reader, state->map_roots, leaf, InvalidBuffer);
	if (block == 0)
	{
		Buffer meta_buffer = alloc_lock_meta(reader);
		MetaPage *meta = page_meta(BufferGetPage(meta_buffer));

		block = find_leaf(reader, meta->map_roots, leaf, meta_buffer);
		memcpy(state->map_roots, meta->map_roots, sizeof(state->map_roots));
		page_unlock(meta_buffer);
	}
	buffer = reader_lock_page(reader, block, PAGE_MAP_LEAF, BUFFER_LOCK_EXCLUSIVE);
	edit_field(reader, buffer, &map_words(BufferGetPage(buffer))[map_word(tid)], node);
	page_unlock(buffer);
}

/* Returns the block of the leaf for a row, or 0 if there is none. */
static BlockNumber
leaf_of(PageReader *reader, MapCursor *cursor, const ItemPointerData *tid)
{
	const IndexState *state = reader->state;
	BlockNumber *block;

	Assert(!page_lock_is_held());
	if (!rowmap_covers(tid))
		return 0;
	if (cursor->range != map_range(tid))
		*cursor = (MapCursor){map_range(tid)};
	block = &cursor->leaves[map_part(tid)];
	if (*block == 0)
		*block = find_leaf(reader, state->map_roots, map_leaf(tid), InvalidBuffer);
	return *block;
}

/* Copies the given words of a leaf. Returns true if `nodes` had these values already. */
static inline bool
copy_words(Page leaf, const uint16 *words, int n, NodeId *nodes)
{
	const volatile uint32 *entries = map_words(leaf);
	uint32 difference = 0;

	for (int i = 0; i < n; i++)
	{
		NodeId node = entries[words[i]];

		difference |= node ^ nodes[i];
		nodes[i] = node;
	}
	return difference == 0;
}

/* Reads n entries of a leaf. As in view_confirms(), two valid reads have to agree. */
static void
read_entries(PageReader *reader, BlockNumber leaf, const uint16 *words, int n, NodeId *nodes)
{
	PageView view = {0};
	bool was_valid = false;

	for (;;)
	{
		bool agrees = copy_words(view_page(reader, &view, leaf, PAGE_MAP_LEAF), words, n, nodes);
		bool was_pinned = view.pinned != InvalidBuffer;
		bool is_valid = view_is_valid(reader, &view);

		if (was_pinned || (was_valid && is_valid && agrees))
			break;
		was_valid = is_valid;
	}
	view_close(reader, &view);
}

void
rowmap_find(PageReader *reader, MapCursor *cursor, const ItemPointerData *tids, int n,
			NodeId *nodes)
{
	uint16 words[MAP_BATCH];
	int ends[MAP_BATCH]; /* of the runs of rows on one leaf */
	BlockNumber leaves[MAP_BATCH];
	int nruns = 0;

	Assert(n <= MAP_BATCH);
	/* all words are prefetched before one is read */
	for (int i = 0; i < n; ends[nruns++] = i)
	{
		uint32 leaf = rowmap_covers(&tids[i]) ? map_leaf(&tids[i]) : 0;
		BlockNumber block = leaves[nruns] = leaf_of(reader, cursor, &tids[i]);
		const uint32 *entries = map_words(reader_prefetch_page(reader, block));

		do
		{
			words[i] = map_word(&tids[i]);
			prefetch_line(&entries[words[i]]);
			nodes[i] = NODE_NONE;
		} while (++i < n && block != 0 && rowmap_covers(&tids[i]) && map_leaf(&tids[i]) == leaf);
	}
	for (int run = 0, from = 0; run < nruns; from = ends[run++])
		if (leaves[run] != 0)
			read_entries(reader, leaves[run], words + from, ends[run] - from, nodes + from);
}
