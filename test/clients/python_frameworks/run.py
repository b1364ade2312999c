"""run.py STORE: follows docs/FRAMEWORKS.md for a class of stores.py, in an empty database.

Checks the results of searches, and the plans that the server has run for them. Each search is
repeated often enough for the drivers to prepare it, and for the server to try a generic plan.
"""

import json
import os
import re
import subprocess
import sys
from itertools import batched
from typing import Any

import corpus
import psycopg
import stores

MAX_BUFFERS = 1000
LIMIT = 10
PLAN_KEYS = ("Node Type", "Custom Plan Provider", "Index Name", "Index Cond", "Recheck Cond",
             "Order By", "Filter")
plans: list[dict[str, Any]] = []


def report(passed, name, details):
    print("ok" if passed else "not ok", f"{store.heading}: {name}", flush=True)
    if not passed:
        print(details, file=sys.stderr)


def follow_start():
    """Runs the guide's psql command for this server. Returns False if it has pgvector."""
    with psycopg.connect() as connection:
        ours = connection.execute("SELECT comment LIKE 'hnswc %' FROM pg_available_extensions "
                                  "WHERE name = 'vector'").fetchone()[0]
    without_pgvector, with_pgvector = re.findall(r"^psql .*", stores.GUIDE, re.MULTILINE)
    command = without_pgvector if ours else with_pgvector
    subprocess.run(re.sub(r"\bapp\b", os.environ["PGDATABASE"], command), shell=True, check=True,
                   stdout=subprocess.DEVNULL)
    return ours


def collect_plans():
    """Makes new connections append the plans of their queries to `plans`."""
    with psycopg.connect() as connection:
        (preloaded,) = connection.execute("SHOW session_preload_libraries").fetchone()
    os.environ["PGOPTIONS"] += f" -c session_preload_libraries={preloaded},auto_explain" + "".join(
        f" -c auto_explain.log_{setting}" for setting in
        ("min_duration=0", "level=info", "format=json", "analyze=on", "buffers=on",
         "timing=off"))

    def on_notice(notice):
        if plan := notice.message_primary.partition("plan:")[2]:
            plans.append(json.loads(plan)["Plan"])

    def init(self, *arguments, **options):
        original_init(self, *arguments, **options)
        self.add_notice_handler(on_notice)

    original_init = psycopg.BaseConnection.__init__
    psycopg.BaseConnection.__init__ = init


def create_indexes(heading):
    """Runs the statements for the store's table in a section of the guide."""
    with psycopg.connect(autocommit=True) as connection:
        for statement in stores.block(heading, "sql frameworks").splitlines():
            if not is_ours:
                statement = statement.replace(" hnsw ", " hnswc ")
                statement = statement.replace(" ivfflat ", " hnswc_ivf ")
            if re.search(rf" {store.table}\b", statement):
                connection.execute(statement)


def scans_of(plan):
    """Yields a line for each node of a plan that reads the store's table or one of its indexes."""
    if plan.get("Index Name", plan.get("Relation Name", "")).startswith(store.table):
        yield " ".join(re.sub(r"\[[-\d.,]+\]", "...", str(plan[key])) for key in PLAN_KEYS
                       if key in plan)
    for child in plan.get("Plans", []):
        yield from scans_of(child)


def measure(search, question, tenant):
    """Returns a search's texts, and the buffers and scans of all its queries."""
    plans.clear()
    texts = search(question, tenant)
    buffers = sum(plan["Shared Hit Blocks"] + plan["Shared Read Blocks"] for plan in plans)
    return texts, buffers, "\n".join(scan for plan in plans for scan in scans_of(plan))


def check_plans(name, search, tenant, max_buffers, pattern):
    """Checks that all questions have a scan that matches the pattern. Returns their results."""
    found, buffers, scans = zip(*(measure(search, q, tenant) for q in corpus.QUESTIONS))
    report(max(buffers) < max_buffers and all(re.search(pattern, text) for text in scans),
           f"{name}, {tenant} tenant: {min(buffers)} to {max(buffers)} buffers",
           "\n".join(f"{count}: {text}" for count, text in zip(buffers, scans)))
    return found


def check_vector_search(name, tenant, max_buffers, pattern):
    found = check_plans(name, store.search, tenant, max_buffers, pattern)
    recall = sum(len(corpus.nearest(question, tenant, LIMIT) & set(texts))
                 for question, texts in zip(corpus.QUESTIONS, found)) / LIMIT / len(found)
    only_tenant = all(len(texts) == LIMIT and
                      {corpus.TENANTS[corpus.ROW_OF[text]] for text in texts} == {tenant}
                      for texts in found)
    report(only_tenant and recall >= 0.9, f"it finds that tenant's rows, recall {recall:.2f}",
           found)


def has_best_scores(question, tenant, texts):
    """Returns True if the texts have the tenant's best BM25 scores, in descending order."""
    scores = {corpus.TEXTS[row]: round(score, 4) for row, score in corpus.bm25(question).items()
              if corpus.TENANTS[row] == tenant}
    return [scores.get(text) for text in texts] == sorted(scores.values(), reverse=True)[:LIMIT]


def check_bm25():
    create_indexes("Ranking keywords by BM25")
    search = store.use_bm25()
    for tenant in corpus.SHARES:
        found = check_plans("BM25", search, tenant, MAX_BUFFERS, r"_idx\d* .*<#>")
        report(any(found) and all(has_best_scores(question, tenant, texts)
                                  for question, texts in zip(corpus.QUESTIONS, found)),
               "it finds the best scores", found)

    question = corpus.QUESTIONS[0]
    punctuated = f"{question}'; -- %s :name \\ \"&|!("
    corpus.VECTOR_OF |= dict.fromkeys([punctuated, "?"], corpus.VECTOR_OF[question])
    found = search(punctuated, "large")
    report(has_best_scores(question, "large", found), "the search text may have quotes", found)
    found = search("?", "large")
    report(found == [], "a text without words finds nothing", found)

    if hasattr(store, "hybrid_search"):
        # The search text is a word that only the last of the nearest rows has.
        wanted = store.search(question, "large")[-1]
        word = wanted.split()[-1]
        corpus.VECTOR_OF[word] = corpus.VECTOR_OF[question]
        found, _, details = measure(store.hybrid_search, word, "large")
        report(wanted in found and "<=>" in details and "<#>" in details,
               "a hybrid search uses both rankings", f"{found}\n{details}")


is_ours = follow_start()
store = getattr(stores, sys.argv[1])()
for rows in batched(zip(corpus.TEXTS, corpus.TENANTS), 2000):
    store.add(*map(list, zip(*rows)))
collect_plans()
store.restart()

unindexed = {tenant: measure(store.search, corpus.QUESTIONS[0], tenant)[1]
             for tenant in corpus.SHARES}
print(f"# buffers without the guide's indexes: {unindexed}")
create_indexes(store.heading)
# A graph search counts a buffer for each node, so only a selective filter stays below MAX_BUFFERS.
check_vector_search("hnsw", "small", MAX_BUFFERS, "Index Scan .*(tenant|user_id)")
for size in ("medium", "large"):
    check_vector_search("hnsw", size, unindexed[size], "Filtered Vector Scan .*(tenant|user_id)")
create_indexes("An index for tenants")
for size in corpus.SHARES:
    # mem0 asks for at least 60 rows, whatever the limit, and also runs a keyword search.
    bound = 2 * MAX_BUFFERS if isinstance(store, stores.Mem0) and size != "small" else MAX_BUFFERS
    check_vector_search("ivfflat", size, bound, "Index Scan .*(tenant|user_id).* <=> ")
if hasattr(store, "use_bm25"):
    check_bm25()
