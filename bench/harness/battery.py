"""The battery: the cases that show whether a heuristic of the indexes or scans is worth its code.

A case is a kind of index on a data set. Its index is built or grown, and searched. Then a part of
its rows is deleted, vacuumed and inserted again, and it is searched once more.
"""
import argparse
import contextlib
import fnmatch
from dataclasses import replace

import numpy as np

from . import search, sides as all_sides, sql, vectors
from .common import MB, Failure, say
from .rounds import alternate
from .standard import DEBIAN, E5, IMAGENET, MINILM, SIFT

SETS = {  # the options of open_set(), and whether the index is grown
    "minilm": ({"set": MINILM, "rows": 100_000}, False),
    "minilm-grown": ({"set": MINILM, "rows": 40_000, "similarity": .75}, True),
    "e5": ({"set": E5, "rows": 50_000, "query_kind": "short"}, False),
    "e5-grown": ({"set": E5, "rows": 50_000, "query_kind": "short"}, True),
    "sift": ({"set": SIFT, "rows": 60_000}, False),
    "ip": ({"set": IMAGENET, "rows": 15_000, "metric": "ip"}, False),
    "ip-grown": ({"set": IMAGENET, "rows": 15_000, "metric": "ip"}, True),
    "duplicates": ({"set": DEBIAN, "rows": 20_000}, False),
    "duplicates-grown": ({"set": DEBIAN, "rows": 20_000}, True),
}
CASES = {f"{method}-{name}": (method, name) for method in ("hnsw", "ivfflat") for name in SETS}
SEARCHES = {"search": ("none", 10), "limit-100": ("none", 100), "filter-10%": ("0.1", 10),
            "filter-1%": ("0.01", 10)}
CHURN = vectors.Filter("churn", "part", ">=", vectors.PARTS * 9 // 10)
# A fifth of the rows of "duplicates" are in this number of clusters, whose radius is this fraction
# of the vectors' length.
CLUSTERS, RADIUS = 10, .02
BUFFERS = .25  # shared_buffers while reads are counted, relative to the size of the vectors' codes
COUNTED = 50  # queries whose reads are counted, after as many others


def with_near_duplicates(data):
    random, base = np.random.default_rng(1), np.array(data.base[:data.rows])
    copies = np.arange(0, data.rows, 5)
    centers = base[copies[:CLUSTERS]][random.integers(CLUSTERS, size=len(copies))]
    noise = vectors.comparable(random.normal(size=centers.shape), "cosine")
    base[copies] = centers + RADIUS * np.linalg.norm(centers, axis=1, keepdims=True) * noise
    return replace(data, source=data.source + "-near-duplicates", base=base)


def with_options(args, **options):
    return argparse.Namespace(**vars(args) | options)


def chosen_cases(args):
    if not (names := fnmatch.filter(CASES, args.set)):
        raise Failure(f"no case is named {args.set}: the cases are {', '.join(CASES)}")
    return names


def open_case(case, args):
    name = CASES[case][1]
    options = SETS[name][0] | ({"rows": args.rows} if args.rows else {})
    data = vectors.open_set(with_options(args, **options))
    return with_near_duplicates(data) if name.startswith("duplicates") else data


def open_set(args):
    """Returns the set of the first case, which the result file names."""
    return open_case(chosen_cases(args)[0], args)


def restart_with_few_buffers(side):
    buffers = max(2, round(BUFFERS * side.data.rows * side.data.dimensions / MB))
    side.restart({"shared_buffers": f"{buffers}MB", "autovacuum": "off"})


def count_reads(side, data, condition):
    """Returns the mean number of pages that a search reads into few buffers."""
    parameters, statement = sql.search(data, condition)
    queries = [statement.replace("$1", f"'{vector}'")
               for (vector,) in side.db.execute(f"{parameters} LIMIT {2 * COUNTED}")]
    middle = len(queries) // 2
    side.db.execute("SET enable_seqscan = off", *queries[:middle])
    return side.db.pages_read_by(lambda: side.db.execute(*queries[middle:])) / len(queries[middle:])


def measure_searches(sides, works, rounds):
    """Yields a row for each side and each entry of `works`, which is like SEARCHES."""
    def cpu_seconds(worker):
        before = worker.backend_cpu_seconds()
        count = len(worker.latencies(count=len(sides[0].data.queries.ids)))
        return (worker.backend_cpu_seconds() - before) / count

    measured = []
    for side in sides:
        side.restart({"autovacuum": "off"})
    for work, (text, k) in works.items():
        condition, data = vectors.Filter.parse(text), replace(sides[0].data, k=k)
        exact = data.exact_answers(condition)
        workers = [side.client(*sql.search(data, condition),
                               {"enable_seqscan": "off"} | side.filter_settings(condition))
                   for side in sides]
        recalls = [search.point_finder(side, worker, data, condition, exact)("default").recall
                   for side, worker in zip(sides, workers)]
        times = alternate(workers, rounds, cpu_seconds, work)
        measured += [(side, data, condition, {"side": side.label, "work": work, "recall": recall,
                                              "cpu_us": 1e6 * np.median(seconds)})
                     for side, recall, seconds in zip(sides, recalls, times)]
    for side in sides:
        restart_with_few_buffers(side)
    for side, data, condition, row in measured:
        yield row | {"reads": count_reads(side, data, condition)}


def measure_change(side, work, action):
    """Returns the row of a statement that changes the index."""
    cpu_seconds = side.server.cpu_seconds()
    reads = side.db.pages_read_by(action)
    return {"side": side.label, "work": work, "cpu_s": side.server.cpu_seconds() - cpu_seconds,
            "disk_reads": reads, "index_mb": side.db.index_bytes() / MB}


def measure_case(case, args):
    """Returns the rows of the tables `battery` and `upkeep`."""
    say(f"== {case}")
    method, name = CASES[case]
    data = open_case(case, args)
    # without workers, a build gives the same index each time
    words = [method, "max_parallel_maintenance_workers=0", args.all, SETS[name][1] and "grown"]
    with contextlib.ExitStack() as stack:
        changes, sides = [], []
        for side in all_sides.create(with_options(args, all=",".join(filter(None, words))), stack):
            side.open(data, ["part"])
            _, cpu_seconds, size = side.build()
            side.db.freeze()
            changes.append({"side": side.label, "work": "build", "cpu_s": cpu_seconds,
                            "index_mb": size / MB})
            sides.append(stack.enter_context(side.fork(side.label)))
        searches = list(measure_searches(sides, SEARCHES, args.rounds))
        for side in sides:
            side.db.set_aside(CHURN)
        changes += [measure_change(side, "vacuum", side.db.vacuum) for side in sides]
        changes += [measure_change(side, "insert", side.db.put_back) for side in sides]
        searches += measure_searches(sides, {"after churn": SEARCHES["search"]}, args.rounds)
    return searches, changes


def measure(_data, _sides, args):
    tables = {"battery": [], "upkeep": []}
    for case in chosen_cases(args):
        for table, rows in zip(tables.values(), measure_case(case, args)):
            table += [row | {"set": case} for row in rows]
    return tables
