"""Measures an index that is created on an empty table, and filled by single inserts."""
import contextlib

import numpy as np

from . import search, sql
from .common import MB
from .rounds import alternate, interpolate

SLOWEST = .001  # fraction of the inserts whose mean time is reported
LAST = 1 / 8  # fraction of the rounds whose CPU time is reported
NODES_RECALL = .99


def fill(data, sides, rounds):
    """Inserts the rows in alternating rounds. Returns for each side the sorted seconds of the
    inserts, and the CPU seconds of an insert in the last rounds."""
    for side in sides:
        side.open_staged(data)
        side.db.create_index(side.definition)
    latencies = {side.client(*sql.insert(side.data)): [] for side in sides}

    def insert(worker):
        count = min(data.rows // rounds + 1, data.rows - worker.position)
        before = worker.backend_cpu_seconds()
        latencies[worker].extend(worker.latencies(count=count))
        return (worker.backend_cpu_seconds() - before) / max(count, 1)

    cpu = alternate(list(latencies), rounds, insert, "inserts")
    return [(np.sort(seconds), own[-max(round(LAST * rounds), 1):].mean())
            for seconds, own in zip(latencies.values(), cpu)]


def nodes_needed(side, exact):
    """Returns the nodes that a search of a graph of hnswc visits for NODES_RECALL, or None."""
    if side.method != "hnsw" or side.engine == "pgvector":
        return None
    point_at = search.point_finder(side, side.searcher(), side.data, None, exact)
    points = search.points_around(point_at, side, side.data.k, NODES_RECALL)
    return interpolate([point.recall for point in points],
                       [side.db.mean_visited_nodes(None, {side.beam_setting: point.value})
                        for point in points], NODES_RECALL)


def measure(data, sides, args):
    exact, inserts, grown = data.exact_answers(), [], []
    times = fill(data, sides, args.rounds)
    for side in sides:
        side.db.execute("DROP TABLE staging", "ANALYZE items")
        side.db.load("queries", [data.queries])
        side.db.checkpoint()
    points = search.compare(sides, {None: exact}, args)["points"]
    for side, (seconds, last_cpu), searches in zip(sides, times, points):
        with contextlib.ExitStack() as stack:
            new, vacuumed = (stack.enter_context(side.fork(f"{side.label}, {name}"))
                             for name in ("new index", "after VACUUM"))
            for copy in new, vacuumed:
                copy.restart()
            new.build()
            inserts.append({"side": side.label, "inserts": 1 / seconds.mean(),
                            "last_cpu_us": 1e6 * last_cpu,
                            "recall": searches["recall"], "latency_us": 1e6 / searches["qps"],
                            "slowest_ms": 1e3 * seconds[-int(SLOWEST * data.rows) or -1:].mean(),
                            "vacuum_cpu_s": vacuumed.timed(vacuumed.db.vacuum)[1]})
            states = new, side, vacuumed
            for state in states:
                state.restart()
            tables = search.compare(states, {None: exact}, args)
            grown += [{"recall": point["recall"], "index_mb": state.db.index_bytes() / MB,
                       "nodes": nodes_needed(state, exact),
                       **{column: row[column] for column in row if column != "target"}}
                      for state, point, row in zip(states, tables["points"], tables["search"])]
    return {"inserts": inserts, "grown": grown}
