"""The measurements behind README.md and docs/, by the name of their result.

A search reuses the indexes that the build before it leaves.
"""

SIFT, FASHION, IMAGENET = "sift-200k-128", "fashion-mnist-784", "imagenet-1280"
NOTES, DEBIAN, MINILM, BIBLE = "notes-384", "debian-384", "minilm-384", "bible-1024"
E5, COLBERT = "e5-384", "colbert-128"
QUERY_KINDS = {"sentences": "sentences", "questions": "questions", "short": "short queries"}
SHORT = "--rounds 7 --seconds 0.1"
FILTERED = f"{SHORT} --queries 200 --recall 0.95"
ALL_INDEXES = "hnswc hnswc,ivfflat pgvector"
SMALLER_CODES = "hnswc hnswc,bits=8 hnswc,rerank=index"
GROWN = "hnswc,grown hnswc,ivfflat,grown"
LOOKUP = "hnswc,btree,label=lookup"
ALL_BITS = " ".join(f"hnswc,bits={bits}" for bits in (32, 8, 4))
MILLION = f"{SIFT} hnswc hnswc,ivfflat --synthetic 1000000"


def builds_and_searches(name, grown="hnswc,grown"):
    return {f"build-{name}": f"build {name} {ALL_INDEXES} hnswlib --rounds 1",
            f"search-{name}": f"search {name} {ALL_INDEXES} hnswlib --distance {SHORT} "
                              "--recall 0.9 0.99 0.999",
            f"defaults-{name}": f"search {name} {ALL_INDEXES} {grown} {LOOKUP} --distance {SHORT} "
                                "--beam-widths default"}


STANDARD = {
    "summary": "summary",
    "filled": f"growth {MINILM} {ALL_INDEXES} --rows 150000 --all shared_buffers=128MB --distance",
    **builds_and_searches(MINILM, GROWN),
    f"defaults-{MINILM}-questions": f"search {MINILM} {ALL_INDEXES} {GROWN} --query-kind questions "
                                    f"--distance {SHORT} --beam-widths default",
    "releases": f"search {MINILM} hnswc@55cdce92,label=0.4.0 hnswc@e62cd258,label=0.5.0 "
                "hnswc,label=0.6.0 --distance --queries 500 --recall 0.95 0.99 --seconds 0.1",
    **builds_and_searches(FASHION),
    **builds_and_searches(IMAGENET, GROWN),
    **builds_and_searches(NOTES, GROWN),
    **builds_and_searches(SIFT, GROWN),
    **builds_and_searches(DEBIAN),
    **builds_and_searches(BIBLE),
    **{f"situations-{name}": f"situations {name} {ALL_INDEXES} --recall 0.98 --only pinned standby "
                             "text 128MB queries-2-20 limit-100"
       for name in (DEBIAN, IMAGENET)},
    "cloud": f"cloud {MINILM} {ALL_INDEXES} --work search --recall 0.95",
    "cloud-work": f"cloud {MINILM} hnswc hnswc,grown hnswc,ivfflat --memory 8",
    "pgbench": f"pgbench {DEBIAN} {ALL_INDEXES} --seconds 2 --clients 1 8",
    "filter-fractions": f"search {SIFT} hnswc pgvector hnswc,ivfflat hnswc,ivfflat,included "
                        f"{FILTERED} --filter none 0.5 0.1 0.01 0.001",
    "filter-columns": f"search {DEBIAN} hnswc pgvector hnswc,ivfflat {FILTERED} --filter none "
                      "section=query section<>query maintainer=query installed_kb>=76510 "
                      "installed_kb<100",
    "filter-keys": f"search {DEBIAN} hnswc hnswc,keyed {FILTERED} --filter section=query",
    "selectivity": f"selectivity {IMAGENET} {ALL_INDEXES}",
    "joins": f"joins {FASHION} {ALL_INDEXES} --seconds 0.02",
    "scores": f"scores {DEBIAN} --boost installed_kb --group maintainer --queries 100 --rounds 3",
    "changes": f"changes {NOTES} hnswc pgvector hnswc,ivfflat {SHORT} --inserts 2100",
    "ingest": f"ingest {MINILM} hnswc hnswc,max_wal_size=64MB hnswc,ivfflat "
              "--all shared_buffers=128MB --inserts 5000 --batch 1 100 1000",
    "probes": f"search {SIFT} hnswc pgvector --all ivfflat,lists=200 {SHORT} --queries 300 "
              "--beam-widths 1 3 10 30",
    "codes-build": f"build {IMAGENET} {SMALLER_CODES} --rounds 1",
    "codes-search": f"search {IMAGENET} {SMALLER_CODES} {SHORT}",
    **{f"recall-{name}": f"search {name} {ALL_BITS} --all hnswc.adaptive_search=off --rounds 1 "
                         "--seconds 0.1 --beam-widths 10 20 40 80"
       for name in (SIFT, NOTES, IMAGENET)},
    "synthetic": f"check-synthetic {SIFT}",
    "million-build": f"build {MILLION} --rounds 1",
    "million-search": f"search {SIFT} faiss hnswc,ivfflat hnswc --synthetic 1000000 --seconds 0.1 "
                      "--queries 500",
    "million-changes": f"changes {MILLION} {SHORT} --queries 500 --delete 0.01",
    "model": f"model {MINILM} {ALL_INDEXES} --rows 50000",
    "runbook": f"runbook {MINILM} {ALL_INDEXES} --rows 50000 --file final_runbook.yaml",
    **{f"growth-{name}": f"growth {name} hnswc hnswc,bits=1 hnswc,bits=0.5 --all ivfflat "
                         "--rounds 11 --seconds 0.1" for name in (NOTES, IMAGENET)},
    "max-sim": f"max-sim {COLBERT}",
}

TEN_MILLION = "--synthetic 10000000 --queries 500"
HUNDRED_MILLION = (f"{SIFT} hnswc,ivfflat --synthetic 100000000 --queries 500 --type int8vec "
                   "--all maintenance_work_mem=4GB")
WIDE = (f"--dimensions 768 --type halfvec {TEN_MILLION} "
        "--all memory=8GB,maintenance_work_mem=2GB,max_wal_size=1GB")
KINDS = {"hnsw": "hnswc", "ivfflat": "hnswc,ivfflat"}

LARGE = {
    # one kind at a time, so that the disk needs room for only one copy or set of temporary files
    **{f"768-build-{kind}": f"build {IMAGENET} {side} {WIDE} --rounds 1"
       for kind, side in KINDS.items()},
    **{f"768-{name}": f"search {IMAGENET} hnswc hnswc,ivfflat {WIDE} {aim} --rounds 9 --seconds 2"
       for name, aim in (("search", "--recall 0.95"), ("defaults", "--beam-widths default"))},
    **{f"768-changes-{kind}": f"changes {IMAGENET} {side} {WIDE} --delete 0.01 "
                              "--beam-widths default --rounds 5 --seconds 2"
       for kind, side in KINDS.items()},
    "graph-build-1m": f"build {SIFT} hnswc hnswc,maintenance_work_mem=64MB --synthetic 1000000 "
                      "--rounds 1",
    "wide-search": f"search {IMAGENET} faiss hnswc,ivfflat hnswc,ivfflat,bits=0.5 "
                   "--synthetic 250000 --seconds 0.1 --queries 300 --recall 0.9 0.95",
    "10m-build": f"build {SIFT} hnswc,ivfflat {TEN_MILLION} --rounds 1",
    "10m-search": f"search {SIFT} hnswc,ivfflat {TEN_MILLION} --recall 0.9 0.95",
    "10m-memory": f"search {SIFT} hnswc,ivfflat {TEN_MILLION} --all memory=256MB "
                  "--recall 0.95 --rounds 5 --seconds 1",
    "10m-filter": f"search {SIFT} hnswc,ivfflat,included {TEN_MILLION} --recall 0.95 "
                  "--filter none 0.01",
    "10m-filter-memory": f"search {SIFT} hnswc,label=btree hnswc,included,label=INCLUDE "
                         f"{TEN_MILLION} --all ivfflat,memory=2GB --filter 0.1 0.01 0.001 "
                         "--recall 0.95 --beam-widths 120 240 --rounds 7 --seconds 0.5",
    "100m-build": f"build {HUNDRED_MILLION} --rounds 1",
    "100m-search": f"search {HUNDRED_MILLION} --recall 0.9 0.95 --seconds 0.5",
}
