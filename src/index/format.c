/*
 * format.c: checks the on-disk format at compile time.
 */
#include "postgres.h"

#include "index/format.h"

ASSERT_OFFSET(MetaPage, magic, 0);
ASSERT_OFFSET(MetaPage, version, 4);
ASSERT_OFFSET(MetaPage, uid, 8);
ASSERT_OFFSET(MetaPage, dims, 16);
ASSERT_OFFSET(MetaPage, m, 20);
ASSERT_OFFSET(MetaPage, ef_construction, 22);
ASSERT_OFFSET(MetaPage, type, 24);
ASSERT_OFFSET(MetaPage, metric, 25);
ASSERT_OFFSET(MetaPage, bits, 26);
ASSERT_OFFSET(MetaPage, rerank, 27);
ASSERT_OFFSET(MetaPage, code_size, 28);
ASSERT_OFFSET(MetaPage, vector_size, 32);
ASSERT_OFFSET(MetaPage, slot_size, 36);
ASSERT_OFFSET(MetaPage, slot_start, 38);
ASSERT_OFFSET(MetaPage, slots_per_page, 40);
ASSERT_OFFSET(MetaPage, flags, 42);
ASSERT_OFFSET(MetaPage, params_size, 44);
ASSERT_OFFSET(MetaPage, params_block, 48);
ASSERT_OFFSET(MetaPage, entry, 52);
ASSERT_OFFSET(MetaPage, fill_page, 56);
ASSERT_OFFSET(MetaPage, free_head, 76);
ASSERT_OFFSET(MetaPage, free_tail, 96);
ASSERT_OFFSET(MetaPage, inserted, 116);
ASSERT_OFFSET(MetaPage, vector_block, 120);
ASSERT_OFFSET(MetaPage, vector_end, 124);
ASSERT_OFFSET(MetaPage, vector_offset, 128);
ASSERT_OFFSET(MetaPage, layers, 132);
ASSERT_OFFSET(MetaPage, tuples, 136);
ASSERT_OFFSET(MetaPage, termination, 144);
ASSERT_OFFSET(MetaPage, built_blocks, 160);
ASSERT_OFFSET(MetaPage, map_roots, 164);
ASSERT_OFFSET(MetaPage, replaced, 180);
ASSERT_OFFSET(MetaPage, nkeys, 182);
ASSERT_OFFSET(MetaPage, key_root, 184);
ASSERT_OFFSET(MetaPage, kind, 188);
ASSERT_OFFSET(MetaPage, nincluded, 192);
ASSERT_OFFSET(MetaPage, included_size, 194);
ASSERT_OFFSET(MetaPage, included_types, 196);
ASSERT_OFFSET(MetaPage, kind_fields, 200);
ASSERT_OFFSET(MetaPage, untrained, 424);
ASSERT_OFFSET(MetaPage, centroids.counts.appended, 428);
ASSERT_OFFSET(MetaPage, centroids.counts.supporters, 430);
ASSERT_OFFSET(MetaPage, centroids.counts.opponents, 431);
ASSERT_OFFSET(MetaPage, centroids.blocks, 432);

StaticAssertDecl(PAGE_ELEMENT == 0 && PAGE_UPPER == 1 && PAGE_DUPLICATE == 2 && PAGE_KEY == 3 &&
					 PAGE_VECTOR == 4 && PAGE_PARAMS == 5 && PAGE_META == 6 && PAGE_MAP_LEAF == 7 &&
					 PAGE_MAP_INNER == 8 && PAGE_KEY_ROOT == 9 && PAGE_SEGMENT == 10 &&
					 PAGE_SEGMENT_REST == 11,
				 "see docs/FORMAT.md: kinds of page");
StaticAssertDecl(RERANK_INDEX == 0 && RERANK_TABLE == 1, "see docs/FORMAT.md: rerank");
StaticAssertDecl(METRIC_L2 == 0 && METRIC_IP == 1 && METRIC_COSINE == 2 && METRIC_L1 == 3 &&
					 METRIC_HAMMING == 4 && METRIC_JACCARD == 5,
				 "see docs/FORMAT.md: metrics");
