"""Measures an application's life: an index is created on an empty table, the table is filled, and
then each row is replaced several times, while searches and autovacuum run.

The rows of the data set are divided into generations. The first fills the table, and each other
replaces all rows once. Some rows of each generation are not inserted, and are its queries.
"""
import contextlib
import time
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from . import search, vectors
from .common import MB, progress
from .vectors import Rows

STEPS = 4  # measurements in each generation
SEARCHES = 1000  # in each step
BATCH = 100  # rows that are changed between searches
AUTOVACUUM = {"autovacuum": "on", "autovacuum_naptime": "1s"}  # a minute passes in a second here


class Step(NamedTuple):
    generations: float  # how many have been written after this step
    written: Rows
    queries: Rows
    exact: np.ndarray


def sort_by_main_direction(rows):
    sample = rows[::len(rows) // 5000 + 1]
    direction = np.linalg.svd(sample - sample.mean(axis=0), full_matrices=False)[2][0]
    return rows[np.argsort(rows @ direction)]


def history(data, turnovers, drift):
    """Returns the Steps, which are the same for all sides."""
    random = np.random.default_rng(1)
    stream = np.concatenate([rows.vectors for rows in data.chunks("reading")])
    stream = sort_by_main_direction(stream) if drift else random.permutation(stream)
    size = len(stream) // (turnovers + 1)
    is_query = np.zeros(size, bool)
    is_query[random.choice(size, min(len(data.queries.ids), size // 10), replace=False)] = True
    table, queries = (vectors.numbered(stream[:size][mask]) for mask in (~is_query, is_query))
    steps = []
    for generation in progress(range(turnovers + 1), "exact answers"):
        new = stream[generation * size:][:size]
        new_rows, new_queries = new[~is_query], new[is_query]
        ids = random.permutation(table.ids) if generation else table.ids
        for step in range(1, STEPS + 1):
            start, end = (len(ids) * n // STEPS for n in (step - 1, step))
            asked = len(new_queries) * step // STEPS
            table.vectors[ids[start:end]] = new_rows[start:end]
            queries.vectors[:asked] = new_queries[:asked]
            live = vectors.numbered(table.vectors[:None if generation else end])
            current = vectors.numbered(queries.vectors[:None if generation else asked].copy())
            written = Rows(ids[start:end], new_rows[start:end],
                           {"part": table.columns["part"][ids[start:end]]})
            steps.append(Step(generation + step / STEPS, written, current,
                              vectors.exact_answers([live], current, data.metric, data.k)))
    return steps


def run_step(side, step, seconds):
    """Writes the rows of a step in batches, with searches between them, in at least `seconds`.
    Returns its row."""
    side.db.stage(step.written)
    side.db.load("queries", [step.queries])
    worker, ids, latencies = side.searcher(), step.written.ids, []
    worker.latencies(count=len(step.exact))  # the first queries of a connection are slower
    batches = np.array_split(ids, len(ids) // BATCH + 1)
    for batch, other in zip(batches, reversed(batches)):
        end = time.monotonic() + seconds / len(batches)
        half = len(batch) // 2 if step.generations > 1 else 0
        side.db.change_rows(updated=batch[:half], replaced=batch[half:], counted=other[:half])
        latencies.extend(worker.latencies(count=SEARCHES // len(batches) + 1))
        time.sleep(max(0, end - time.monotonic()))
    answers, _ = worker.answers("default", len(step.exact))
    side.stop_workers()
    return {"side": side.label, "generations": step.generations,
            "recall": vectors.recall(step.exact, answers, side.data.k),
            "p99_us": 1e6 * np.quantile(latencies, .99), "index_mb": side.db.index_bytes() / MB,
            "autovacuums": side.db.autovacuum_count()}


def final_row(side, exact):
    answers, _ = side.searcher().answers("default", len(exact))
    return {"side": side.label, "recall": vectors.recall(exact, answers, side.data.k),
            "index_mb": side.db.index_bytes() / MB}


def measure(data, sides, args):
    steps, timeline = history(data, args.turnovers, args.drift), []
    with contextlib.ExitStack() as stack:
        pairs = []
        for side in sides:  # not in turn, because autovacuum would work during the pauses
            side.open_empty(replace(data, base_columns={}))
            side.restart(AUTOVACUUM)
            side.db.add_counter()
            side.db.create_index(side.definition)
            timeline += [run_step(side, step, args.pace / STEPS)
                         for step in progress(steps, side.label)]
            pairs += [stack.enter_context(side.fork(side.label + ", new index")), side]
        for side in pairs:
            side.restart({"autovacuum": "off"})
        for side in pairs[::2]:
            side.build()
        return {**search.compare(pairs, {None: steps[-1].exact}, args), "life": timeline,
                "aged": [final_row(side, steps[-1].exact) for side in pairs]}
