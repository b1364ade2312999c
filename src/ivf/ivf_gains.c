/*
 * ivf_gains.c: sums the gains of rows in a hash table that spills to files; see ivf_gains.h.
 */
#include "postgres.h"

#include <math.h>

#include "catalog/index.h"
#include "common/hashfn.h"
#include "ivf/ivf_gains.h"
#include "miscadmin.h"
#include "storage/buffile.h"

/* Maximum fraction of the hash table's slots that are used. It would grow at 0.9. */
#define MAX_FILL 0.75
/* Maximum fraction of the rows in memory that are re-ranked. Each may have a ScanResult. */
#define MAX_RERANKED 0.33

/* A row of which a search has found an entry. */
typedef struct FoundRow
{
	int64 key;     /* its TID, from itemptr_encode() */
	uint32 search; /* number of the last search that has found it; 0 if it is being removed */
	float best;    /* its gain in that search */
	float gain;    /* sum of its gains in the searches of that step */
	bool is_reranked;
	char status;
} FoundRow;

#define SH_PREFIX found
#define SH_ELEMENT_TYPE FoundRow
#define SH_KEY_TYPE int64
#define SH_KEY key
#define SH_HASH_KEY(table, key) ((uint32) ((key) *UINT64CONST(0x9E3779B97F4A7C15) >> 32))
#define SH_EQUAL(table, a, b) ((a) == (b))
/* collisions must not make a table of the maximum size grow */
#define SH_GROW_MIN_FILLFACTOR 1
#define SH_SCOPE static inline
#define SH_DECLARE
#define SH_DEFINE
#include "lib/simplehash.h"

typedef struct FoundEntry
{
	int64 key;
	uint32 search;
	float gain;
} FoundEntry;

/* A temporary file of FoundEntries, in the order of their searches. */
typedef struct SpillFile
{
	BufFile *file;
	uint32 depth; /* number of times that its entries have been spilled */
	struct SpillFile *next;
} SpillFile;

struct GainTable
{
	found_hash *rows;
	uint32 max_rows;
	uint32 reranks_left;
	uint32 search;       /* number of the present search, from 1 */
	uint32 first_search; /* number of the search for the first vector */
	SpillFile *spilled;  /* a stack of the files that have not been read */
	BufFile *halves[2];  /* those of them that get new entries; NULL until they are needed */
	uint32 depth;        /* of the file that is being read; otherwise 0 */
};

GainTable *
gains_create(MemoryContext cxt, double memory, double expected_rows)
{
	GainTable *table = MemoryContextAllocZero(cxt, sizeof(GainTable));
	double slot_size =
		sizeof(FoundRow) + MAX_FILL * (sizeof(Candidate) + MAX_RERANKED * 2 * sizeof(ScanResult));
	uint32 nslots = pg_prevpower2_32((uint32) Min(memory / slot_size, PG_INT32_MAX));

	table->max_rows = (uint32) (nslots * MAX_FILL);
	table->reranks_left = (uint32) (table->max_rows * MAX_RERANKED);
	table->rows = found_create(cxt, (uint32) Min(expected_rows, table->max_rows), NULL);
	return table;
}

void
gains_begin_search(GainTable *table, bool is_first)
{
	Assert(!is_first || table->spilled == NULL);
	table->search++;
	if (is_first)
		table->first_search = table->search;
}

/* Writes an entry to one of two files. Each depth divides the rows by another bit of a hash. */
static pg_noinline void
spill_entry(GainTable *table, FoundEntry entry)
{
	uint32 hash = murmurhash32((uint32) (entry.key ^ (entry.key >> 32)));
	BufFile **half = &table->halves[(hash >> (table->depth % 32)) & 1];

	if (*half == NULL)
	{
		SpillFile *file = palloc(sizeof(SpillFile));

		*half = BufFileCreateTemp(false);
		*file = (SpillFile){*half, table->depth + 1, table->spilled};
		table->spilled = file;
	}
	BufFileWrite(*half, &entry, sizeof(entry));
}

static inline void
add_entry(GainTable *table, FoundEntry entry)
{
	bool is_known = true;
	FoundRow *row = table->rows->members < table->max_rows
						? found_insert(table->rows, entry.key, &is_known)
						: found_lookup(table->rows, entry.key);

	if (row == NULL)
	{
		spill_entry(table, entry);
		return;
	}
	if (!is_known)
		row->is_reranked = false;
	if (!is_known || row->search < table->first_search)
		row->gain = row->best = entry.gain;
	else if (row->search != entry.search)
		row->gain += row->best = entry.gain;
	else if (entry.gain > row->best)
	{
		row->gain += entry.gain - row->best;
		row->best = entry.gain;
	}
	row->search = entry.search;
}

void
gains_add(GainTable *table, ItemPointer tid, float gain)
{
	add_entry(table, (FoundEntry){itemptr_encode(tid), table->search, gain});
}

Candidate *
gains_candidates(const GainTable *table, uint32 *n)
{
	Candidate *candidates =
		MemoryContextAllocHuge(table->rows->ctx, table->rows->members * sizeof(Candidate));
	found_iterator iterator;
	const FoundRow *row;

	*n = 0;
	found_start_iterate(table->rows, &iterator);
	while ((row = found_iterate(table->rows, &iterator)) != NULL)
		if (!row->is_reranked)
			candidates[(*n)++] = (Candidate){.dist = isnan(row->gain) ? 0 : -row->gain,
											 .node = (NodeId) (row - table->rows->data)};
	return candidates;
}

/* Removes all candidates but the best `keep`. */
static void
remove_worst(GainTable *table, uint32 keep)
{
	uint32 n;
	Candidate *candidates = gains_candidates(table, &n);
	found_iterator iterator;
	FoundRow *row;

	if (keep > 0 && keep < n)
		candidates_select(candidates, n, keep);
	/* a deletion moves other rows, so all are marked first */
	for (uint32 i = keep; i < n; i++)
		table->rows->data[candidates[i].node].search = 0;
	pfree(candidates);
	found_start_iterate(table->rows, &iterator);
	while ((row = found_iterate(table->rows, &iterator)) != NULL)
		if (row->search == 0)
			found_delete_item(table->rows, row);
}

bool
gains_load_spilled(GainTable *table, uint32 keep)
{
	SpillFile *file = table->spilled;
	FoundEntry entry;

	if (file == NULL)
		return false;
	remove_worst(table, keep);
	Assert(table->rows->members < table->max_rows);
	table->spilled = file->next;
	table->halves[0] = table->halves[1] = NULL;
	table->depth = file->depth;
	if (BufFileSeek(file->file, 0, 0, SEEK_SET) != 0)
		ereport(ERROR, (errcode_for_file_access(), errmsg("could not rewind temporary file")));
	while (BufFileRead(file->file, &entry, sizeof(entry)) == sizeof(entry))
	{
		CHECK_FOR_INTERRUPTS();
		add_entry(table, entry);
	}
	table->depth = 0;
	BufFileClose(file->file);
	pfree(file);
	return true;
}

ItemPointerData
gains_tid(const GainTable *table, const Candidate *candidate)
{
	ItemPointerData tid;

	itemptr_decode(&tid, table->rows->data[candidate->node].key);
	return tid;
}

uint32
gains_reranks_left(const GainTable *table)
{
	return table->reranks_left;
}

void
gains_mark_reranked(GainTable *table, const Candidate *candidate)
{
	Assert(table->reranks_left > 0);
	table->rows->data[candidate->node].is_reranked = true;
	table->reranks_left--;
}
