/*
 * ivf_search.h: finds the entries that are nearest to a vector, on each level of the tree.
 *
 * A search of a level scans the blocks of some lists. It keeps a threshold, which at least `wanted`
 * entries are known not to exceed, and drops entries whose lower bound is beyond it. Further bits
 * are read only for the others. The nearest entries of one level are the lists of the level below.
 */
#ifndef HNSWC_IVF_SEARCH_H
#define HNSWC_IVF_SEARCH_H

#include "postgres.h"

#include "scan/tidset.h"
#include "scan/visited.h"
#include "ivf/ivf_route.h"
#include "query/included_quals.h"

/*
 * Products below this may be those of rows that were shortened, whose bounds mean nothing. So a
 * threshold is never below it.
 */
#define LEAST_PRODUCT (-FASTSCAN_LONGEST / 1024)

/* An entry that may be among the nearest. Distances are between transformed vectors. */
typedef struct IvfHit
{
	float lower; /* bounds of its distance */
	float upper;
	ListRef segment;
	uint32 stamp; /* of the segment when it was read */
	uint32 rank;  /* of its list, in the order in which lists were scanned */
	uint16 slot;
	uint8 size_class;
	/* until the hit is refined: */
	uint8 in_batch; /* number of its segment in the batch */
	float known;    /* see BlockEstimates */
	float product;
} IvfHit;

/* The vector and the conditions of a search. */
typedef struct IvfQuery
{
	const float *vector; /* transformed */
	Metric metric;       /* METRIC_L2 or METRIC_IP */
	/* The other fields are for leaves only. */
	const IncludedQuals *quals;  /* NULL: all rows are wanted */
	const CodeQuery *by_vector;  /* for the vectors in the index; NULL: they are not read */
	double unit;                 /* result of ivf_transform_query() */
	bool skips_killed;           /* rows that are marked as killed are not wanted */
	const TidSet *inline_filter; /* only these rows are wanted; NULL: all */
	WantedKeys keys;             /* keys.set is NULL if the keys of rows need no test */
} IvfQuery;

typedef struct IvfBatch IvfBatch;

/* The search of one level. */
typedef struct IvfLevelSearch
{
	int level;
	double wanted;    /* a whole number; 0 if the threshold is fixed */
	float deviations; /* standard deviations by which an entry may exceed the threshold */
	float threshold;
	IvfHit *hits;
	int nhits;
	double most_hits; /* no further list is scanned once there are more; INFINITY at first */
	int size;
	float *best; /* the `wanted` least upper bounds, as a heap with the greatest first */
	int nbest;
	int best_size;
	uint32 nlists;  /* lists scanned */
	int64 nentries; /* their entries */
	int64 npassing; /* those that have passed the quals and the inline filter */
} IvfLevelSearch;

typedef struct IvfSearch
{
	IvfStore *store;
	IvfQuery query;
	IvfLevelSearch inner;
	IvfLevelSearch leaves;
	IvfMeta meta; /* when the last descent began */
	/* the result of ivf_descend(), in the order of inner.hits */
	ListRef *lists;
	int nlists;
	bool has_all; /* they are all lists of their level */
	/* Set if a list was replaced while it was read. The caller resets it, and descends again. */
	bool changed;
	List *replaced; /* the ids of these lists */
	int64 nestimates;
	IvfBatch *batch;
	MemoryContext cxt;
} IvfSearch;

/* Allocates a search in the current context, where its memory stays. */
extern IvfSearch *ivf_search_create(IvfStore *store);

/* Starts a search for a vector. */
extern void ivf_search_start(IvfSearch *search, const IvfQuery *query);

/*
 * Sets search->lists to the `wanted` lists of a level whose centroids are nearest, nearest first.
 * If they have parents, inner.hits are their entries there. Descends again if lists are replaced
 * meanwhile. There are no lists if the tree is not as high as the level.
 */
extern void ivf_descend(IvfSearch *search, int level, double wanted);

/* Like ivf_descend(), but among the children of one list, which cannot be replaced meanwhile. */
extern void ivf_nearest_children(IvfSearch *search, ListRef parent, int level, int wanted);

/* Starts the search of a level for its `wanted` nearest entries, rounded up. */
extern void ivf_level_begin(IvfLevelSearch *level_search, int level, double wanted,
							float deviations);

/* Starts the search of a level for all entries whose estimates are within a fixed threshold. */
extern void ivf_level_begin_within(IvfLevelSearch *level_search, int level, float threshold);

/*
 * Scans lists, which should be the nearest first. Afterwards the hits are all entries of the lists
 * scanned so far whose lower bound is within the threshold, and those of a segment are adjacent.
 */
extern void ivf_level_scan(IvfSearch *search, IvfLevelSearch *level_search, const ListRef *lists,
						   int n);

/* Starts to fetch the targets of the hits. */
extern void ivf_fetch_targets(IvfSearch *search, const IvfLevelSearch *level_search);

/*
 * Copies the targets of the first hits that are in the same segment, at most n, to `targets`.
 * Returns their number. `distances` is NULL for lists; for rows it is set if the query has
 * `by_vector`. Sets *valid to false, and search->changed, if the segment has changed since it was
 * scanned.
 */
extern int ivf_read_targets(IvfSearch *search, int level, const IvfHit *hits, int n, void *targets,
							double *distances, bool *valid);

/* Makes a copy of n lists the result of a descent. */
extern void ivf_search_set_lists(IvfSearch *search, const ListRef *lists, int n);

#endif /* HNSWC_IVF_SEARCH_H */
