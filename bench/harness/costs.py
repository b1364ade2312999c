"""Measures the constants of the planner's and the scans' cost model (COST_OF_*).

Their unit is the time to visit a node of the graph. For each cost, two searches differ in one kind
of work. The difference of their times is divided by the difference of that work.
"""
import numpy as np

from .common import Failure
from .rounds import alternate
from .vectors import PARTS, Filter

GRAPH = {"hnswc.adaptive_search": "off"}
ROW_SET = {"hnswc.filtered_scan": "force"}
FETCH = {"hnswc.filtered_scan": "off", "enable_indexscan": "off"}
TABLE = {"enable_seqscan": "on", "enable_indexscan": "off", "enable_bitmapscan": "off"}
CASES = {  # name: index, filter, settings
    "narrow": ("hnsw", "none", {**GRAPH, "hnsw.ef_search": 100}),
    "wide": ("hnsw", "none", {**GRAPH, "hnsw.ef_search": 400}),
    "small set": ("hnsw", "0.002", ROW_SET),
    "large set": ("hnsw", "0.01", ROW_SET),
    "no fetches": ("hnsw", "part<0", FETCH),
    "fetches": ("hnsw", "part=query", FETCH),  # other rows each time, so not in the CPU's cache
    "table": ("hnsw", "part<0", TABLE),
    "few leaves": ("ivfflat", "none", {"hnswc.leaves": 20}),
    "many leaves": ("ivfflat", "none", {"hnswc.leaves": 100}),
}


def measure(data, sides, args):
    by_method = {side.method: side for side in sides}
    if len(sides) != 2 or set(by_method) != {"hnsw", "ivfflat"}:
        raise Failure("costs needs one side with hnsw and one with ivfflat")
    for side in sides:
        side.open(data, ["part"])
        side.prepare_searches()
    workers = []
    work = {"no fetches": 0, "fetches": data.rows / PARTS, "table": data.rows}  # rows or nodes
    for name, (method, text, settings) in CASES.items():
        side, condition = by_method[method], Filter.parse(text)
        workers.append(side.searcher(condition, settings))
        if name not in work:
            work[name] = side.db.mean_visited_nodes(condition, side.translate(settings))
    results = alternate(workers, args.rounds,
                        lambda worker: worker.latencies(seconds=args.seconds).mean(), "costs")
    seconds = dict(zip(CASES, results))

    def slope(low, high):
        return np.median(seconds[high] - seconds[low]) / (work[high] - work[low])

    node = slope("narrow", "wide")
    per_candidate = (work["wide"] - work["narrow"]) / (400 - 100)
    pages = by_method["hnsw"].db.table_pages()
    costs = {
        "nanoseconds per node": 1e9 * node,
        "COST_PER_CANDIDATE": per_candidate,
        "COST_OF_SEARCH": work["narrow"] - 100 * per_candidate,
        "COST_OF_LEAF / 256 + COST_OF_SCANNED_CODE": slope("few leaves", "many leaves") / node,
        "COST_OF_BTREE_ROW + COST_OF_MAPPED_ROW": slope("small set", "large set") / node,
        "COST_OF_FETCHED_ROW": slope("no fetches", "fetches") / node,
        f"COST_OF_SEQ_SCAN_PAGE + {data.rows / pages:.0f} * COST_OF_TABLE_ROW":
            np.median(seconds["table"]) / pages / node,
    }
    return {"costs": [{"constant": name, "cost": cost} for name, cost in costs.items()]}
