"""The measurements behind the generated tables and plots, by the name of their result.

STANDARD uses only sets that bench/run makes. A search reuses the indexes that the build before it
leaves.
"""

FASHION, MINILM, E5, MPNET = "fashion-mnist-784", "minilm-384", "e5-384", "mpnet-768"
COLBERT = "colbert-128"
SIFT, IMAGENET, DEBIAN = "sift-200k-128", "imagenet-1280", "debian-384"  # not published
QUERY_KINDS = {"sentences": "sentences", "questions": "questions", "short": "short queries"}
SHORT = "--rounds 7 --seconds 0.1"
FILTERED = f"{SHORT} --queries 200 --recall 0.95 0.99 --filter"
ALL_INDEXES = "hnswc hnswc,ivfflat pgvector"
PREVIOUS = "hnswc@e4617524,label=1.3.0"
FILTER_SIDES = f"qdrant {ALL_INDEXES} hnswc,ivfflat,keyed"


def defaults(name, options=""):
    return (f"search {name} {ALL_INDEXES} hnswc,grown {options} --distance {SHORT} "
            "--beam-widths default")


def builds_and_searches(name, more_searched=""):
    sides = f"{ALL_INDEXES} pgvector,halfvec hnswlib symphonyqg"
    return {f"build-{name}": f"build {name} {sides} --rounds 1",
            f"search-{name}": f"search {name} {sides} {more_searched} --distance {SHORT} "
                              "--recall 0.9 0.95 0.99 0.999",
            f"defaults-{name}": defaults(name)}


STANDARD = {
    **builds_and_searches(MINILM, "faiss qdrant"),
    f"defaults-{MINILM}-questions": defaults(MINILM, "--query-kind questions"),
    **builds_and_searches(E5),
    **builds_and_searches(MPNET),
    **{f"defaults-{name}-short": defaults(name, "--query-kind short")
       for name in (MINILM, E5, MPNET)},
    **builds_and_searches(FASHION),
    **{f"situations-{name}": f"situations {name} {ALL_INDEXES} --recall 0.98 --only pinned text "
                             "128MB limit-100"
       for name in (E5, MPNET)},
    # A run has only the columns that its filters need: Qdrant loses speed and recall with each
    # further payload index, and `keyed` makes all of them keys of one index.
    "filter-fractions": f"search {MINILM} {FILTER_SIDES} hnswc,ivfflat,included {FILTERED} "
                        "0.5 0.2 0.1 0.01 0.001",
    "filter-dictionary": f"search {MINILM} {FILTER_SIDES} hnswc,keyed {FILTERED} "
                         "dictionary=query dictionary<>query dictionary=1",
    "filter-length": f"search {MINILM} {FILTER_SIDES} hnswc,keyed {FILTERED} length=query "
                     "length=21 length>=120 length<30",
    "filter-two-columns": f"search {MINILM} {FILTER_SIDES} {FILTERED} category=1+0.4 "
                          "category=1+0.1",
    "filter-three-columns": f"search {MINILM} qdrant {ALL_INDEXES} {FILTERED} "
                            "category=1+dictionary=query+part~0.2 category=query+length<60+0.4",
    "joins": f"joins {FASHION} hnswc pgvector --seconds 0.02",
    "cloud": f"cloud {MINILM} {ALL_INDEXES} --work search --recall 0.95",
    "cloud-work": f"cloud {MINILM} hnswc hnswc,grown hnswc,ivfflat --memory 8",
    "cloud-tenant": f"cloud {MINILM} hnswc pgvector hnswc,keyed hnswc,keyed,grown "
                    "hnswc,ivfflat,keyed hnswc,ivfflat,keyed,grown --memory 8 --work cold-tenant",
    "changes": f"changes {E5} hnswc pgvector hnswc,ivfflat {SHORT} --inserts 2100",
    "sparse": "sparse passages hnswc,inverted hnswc,gin tantivy --work search counts prefixes "
              "build load inserts",
    "sparse-required": "sparse passages hnswc,inverted hnswc,gin tantivy hnswc,inverted,keyed "
                       "--rows 400000 --work required",
    "sparse-million": "sparse passages hnswc,inverted tantivy --rows 1000000",
    # for the changelog
    "previous-build": f"build {MINILM} {PREVIOUS} hnswc --rounds 3",
    "previous-search": f"search {MINILM} {PREVIOUS} hnswc {SHORT} --queries 500 --recall 0.99 "
                       "--filter none 0.01 length=query dictionary=1 category=1+0.1",
    "previous-joins": f"joins {FASHION} {PREVIOUS} hnswc --seconds 0.02",
}

TEN_MILLION = "--synthetic 10000000 --queries 500"
HUNDRED_MILLION = (f"{SIFT} hnswc,ivfflat --synthetic 100000000 --queries 500 --type int8vec "
                   "--all maintenance_work_mem=4GB")
WIDE = (f"--dimensions 768 --type halfvec {TEN_MILLION} "
        "--all memory=8GB,maintenance_work_mem=2GB,max_wal_size=1GB")
KINDS = {"hnsw": "hnswc", "ivfflat": "hnswc,ivfflat"}
KEYED = "hnswc,ivfflat,keyed"


def large_filters(column: str, *filters: str) -> dict[str, str]:
    """Compares key columns of ivfflat with B-trees beside hnsw. The inserts reuse the keyed index,
    so the first filter tests all columns."""
    return {f"768-{column}-search": f"search {IMAGENET} hnswc {KEYED} {WIDE} --beam-widths default "
                                    f"--rounds 7 --seconds 1 --filter {' '.join(filters)}",
            f"768-{column}-changes": f"changes {IMAGENET} {KEYED} {WIDE} --delete 0 --rounds 5 "
                                     f"--filter {filters[0]}"}


LARGE = {
    # one kind at a time, so that the disk needs room for only one copy or set of temporary files
    **{f"768-build-{kind}": f"build {IMAGENET} {side} {WIDE} --rounds 1"
       for kind, side in KINDS.items()},
    "768-search": f"search {IMAGENET} hnswc hnswc,ivfflat {WIDE} --recall 0.95 --rounds 7 "
                  "--seconds 1 --beam-widths 160 240 320 480 640 default",
    **{f"768-changes-{kind}": f"changes {IMAGENET} {side} {WIDE} --delete 0.01 "
                              "--beam-widths default --rounds 5 --seconds 2"
       for kind, side in KINDS.items()},
    **large_filters("time", "time~0.001", "time~0.01", "time~0.03", "time~0.1"),
    **large_filters("tenant", "tenant=query+time~0.1", "tenant=query"),
    "10m-build": f"build {SIFT} hnswc,ivfflat {TEN_MILLION} --rounds 1",
    "10m-search": f"search {SIFT} hnswc,ivfflat {TEN_MILLION} --recall 0.9 0.95",
    "10m-filter-memory": f"search {SIFT} hnswc,label=btree hnswc,included,label=INCLUDE "
                         f"{TEN_MILLION} --all ivfflat,memory=2GB --filter 0.1 0.01 0.001 "
                         "--recall 0.95 --beam-widths 120 240 --rounds 7 --seconds 0.5",
    "100m-build": f"build {HUNDRED_MILLION} --rounds 1",
    "100m-search": f"search {HUNDRED_MILLION} --recall 0.9 0.95 --seconds 0.5",
}
