"""Replays a runbook of the streaming track of big-ann-benchmarks: inserts, deletes and searches.

A runbook names ranges of rows in a set that is sorted by clusters. Here, the rows of any set are
sorted into as many clusters, and each range stands for the same part of the same cluster.
"""
import itertools
import re
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from . import mixture, vectors
from .common import MB, Failure, process_cpu_seconds, progress

STEP = re.compile(r"""operation: ['"]?(\w+)['"]?(?:\s+start: (\d+)\s+end: (\d+))?""")
MEASURED = 40  # search steps that are run, at equal intervals; all if there are fewer
# VACUUM runs when autovacuum would by default: above this many dead rows, plus this fraction of the
# live ones.
VACUUM_THRESHOLD, VACUUM_SCALE_FACTOR = 50, .2


class Step(NamedTuple):
    operation: str
    start: int  # the ids that are inserted or deleted, from `start` to before `end`
    end: int


def read_steps(path):
    try:
        found = STEP.findall(path.read_text())
    except (OSError, ValueError) as error:
        raise Failure(f"cannot read the runbook: {error}") from None
    steps = [Step(name, int(start or 0), int(end or 0)) for name, start, end in found]
    operations = {step.operation for step in steps}
    if operations | {"delete"} != {"insert", "delete", "search"} or steps[0].operation != "insert":
        raise Failure(f"{path} is not a runbook that begins with an insert, and has only inserts, "
                      "deletes and searches")
    return steps


def cluster_bounds(steps):
    """Returns the first id of each cluster, and the end of the last. Before its first delete, a
    runbook inserts the first rows of each cluster."""
    first = itertools.takewhile(lambda step: step.operation != "delete", steps)
    starts = {step.start for step in first if step.operation == "insert"}
    return [*sorted(starts), max(step.end for step in steps)]


def fit_to_set(steps, data):
    """Returns the set's Rows in the order of their clusters, and the Steps with their ids."""
    bounds = cluster_bounds(steps)
    count = len(bounds) - 1
    if data.rows < count:
        raise Failure(f"the runbook has {count} clusters, but {data.name} only {data.rows} rows")
    base = np.concatenate([rows.vectors for rows in data.chunks("reading")])
    points = vectors.comparable(base, data.metric)
    centroids = mixture.kmeans(points, count, np.random.default_rng(1))
    clusters = mixture.nearest_centroids(points, centroids, 1)[:, 0]
    order = np.argsort(clusters, kind="stable")
    ids = np.searchsorted(clusters[order], range(count + 1))
    return (data.completed(vectors.numbered(base[order])),
            [Step(step.operation, *np.interp(step[1:], bounds, ids).astype(int)) for step in steps])


def without_most_searches(steps):
    searches = [at for at, step in enumerate(steps) if step.operation == "search"]
    interval = max(1, len(searches) // MEASURED)
    skipped = set(searches) - set(searches[interval - 1::interval])
    return [step for at, step in enumerate(steps) if at not in skipped]


class Replay:
    """The table of one side, and what has been measured on it."""

    def __init__(self, side, data, rows):
        side.open_empty(data)
        side.restart({"autovacuum": "off"})
        side.db.stage(rows)
        side.db.load("queries", [data.queries])
        side.db.create_index(side.definition)
        self.side, self.searcher = side, side.searcher()
        self.cpu_seconds = {"insert": 0, "delete": 0}
        self.recalls, self.search_seconds = [], []  # means of each search step

    def change(self, step):
        db = self.side.db
        before = process_cpu_seconds(db.backend_pid)
        (db.insert_range if step.operation == "insert" else db.delete_range)(step.start, step.end)
        self.cpu_seconds[step.operation] += process_cpu_seconds(db.backend_pid) - before

    def vacuum(self):
        self.cpu_seconds["delete"] += self.side.timed(self.side.db.vacuum)[1]  # with its workers

    def search(self, exact):
        before = self.searcher.backend_cpu_seconds()
        answers, _ = self.searcher.answers("default", len(exact))
        self.search_seconds.append((self.searcher.backend_cpu_seconds() - before) / len(exact))
        self.recalls.append(vectors.recall(exact, answers, self.side.data.k))

    def row(self):
        return {"side": self.side.label, "recall": np.mean(self.recalls),
                "lowest_recall": min(self.recalls), "cpu_us": 1e6 * np.mean(self.search_seconds),
                "insert_cpu_s": self.cpu_seconds["insert"],
                "delete_cpu_s": self.cpu_seconds["delete"],
                "index_mb": self.side.db.index_bytes() / MB}


def measure(data, sides, args):
    data = replace(data, base_columns={}, real_queries=vectors.numbered(data.queries.vectors))
    rows, steps = fit_to_set(read_steps(vectors.find_file(args.file, args)), data)
    replays = [Replay(side, data, rows) for side in sides]
    is_live, dead = np.zeros(data.rows, bool), 0
    for step in progress(without_most_searches(steps), "steps"):
        if step.operation == "search":
            live = vectors.Rows(rows.ids[is_live], rows.vectors[is_live], {})
            (exact,) = vectors.exact_answers([live], data.queries, data.metric, data.k)
            for replay in replays:
                replay.search(exact)
            continue
        dead += is_live[step.start:step.end].sum()
        is_live[step.start:step.end] = step.operation == "insert"
        for replay in replays:
            replay.change(step)
        if dead > VACUUM_THRESHOLD + VACUUM_SCALE_FACTOR * is_live.sum():
            dead = 0
            for replay in replays:
                replay.vacuum()
    return {"runbook": [replay.row() for replay in replays]}
