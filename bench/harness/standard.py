"""The standard set: the measurements behind README.md and docs/, by the name of their result."""

SIFT, FASHION, IMAGENET = "sift-200k-128", "fashion-mnist-784", "imagenet-1280"
NOTES, DEBIAN = "notes-384", "debian-384"
SHORT = "--rounds 7 --seconds 0.1"
FILTERED = f"{SHORT} --queries 200 --recall 0.95"
BOTH_SERVERS = "hnswc pgvector hnswc,untuned pgvector,untuned"
MILLION = f"{SIFT} hnswc hnswc,ivfflat,lists=1000 --made 1000000"
SMALLER_CODES = "hnswc hnswc,bits=8 hnswc,bits=2 hnswc,rerank=half hnswc,bits=1,rerank=table"


def builds_and_searches(name):
    """The search reuses the indexes that the build leaves."""
    return {f"build-{name}": f"build {name} hnswc pgvector hnswlib --rounds 1",
            f"search-{name}": f"search {name} hnswc pgvector hnswlib hnswc,btree {SHORT} "
                              "--recall 0.9 0.95 0.99 0.995"}


COMMANDS = {
    "summary-build": f"build {FASHION} {BOTH_SERVERS} --rounds 1",
    "summary-search": f"search {FASHION} {BOTH_SERVERS} {SHORT} --queries 500 --filter none 0.1",
    "summary-changes": f"changes {FASHION} {BOTH_SERVERS} --inserts 1500 --delete 0",
    **builds_and_searches(FASHION),
    **builds_and_searches(IMAGENET),
    **builds_and_searches(NOTES),
    **builds_and_searches(SIFT),
    f"profile-{SIFT}": f"profile {SIFT} hnswc",
    f"profile-{NOTES}": f"profile {NOTES} hnswc",
    "filter-fractions": f"search {SIFT} hnswc pgvector hnswc,included {FILTERED} "
                        "--filter none 0.5 0.1 0.01 0.001",
    "filter-columns": f"search {DEBIAN} hnswc pgvector hnswc,included {FILTERED} --filter none "
                      "section=query section<>query maintainer=query installed_kb>=76510 "
                      "installed_kb<100",
    "filter-keys": f"search {DEBIAN} hnswc hnswc,keyed {FILTERED} --filter section=query",
    "changes": f"changes {NOTES} hnswc pgvector {SHORT} --inserts 2100",
    f"ivfflat-{SIFT}": f"search {SIFT} hnswc,ivfflat pgvector,ivfflat faiss,lists=800 "
                       f"--all lists=800 {SHORT} --queries 500",
    f"ivfflat-{IMAGENET}": f"search {IMAGENET} hnswc,ivfflat hnswc,ivfflat,bits=0.5 faiss,lists=100"
                           f" --all lists=100 {SHORT} --recall 0.9 0.95",
    "codes-build": f"build {IMAGENET} {SMALLER_CODES} --rounds 1",
    "codes-search": f"search {IMAGENET} {SMALLER_CODES} {SHORT}",
    "made": f"check-made {SIFT} hnswc hnswc,ivfflat,lists=800",
    "million-build": f"build {MILLION} --rounds 1",
    "million-search": f"search {MILLION} {SHORT}",
    "million-changes": f"changes {MILLION} {SHORT} --delete 0.01",
    "life": f"life {SIFT} hnswc pgvector --rows 110000 {SHORT}",
}
