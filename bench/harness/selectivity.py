"""Measures the CPU time of searches against the selectivity of a filter, as VectorDBBench runs
them: `id >= n`, and a label without an index. The table has STORAGE PLAIN and no statistics."""
from argparse import Namespace
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import numpy as np

from . import search, vectors
from .common import Failure
from .rounds import alternate, interpolate, ratio

PERCENTS = (.1, .5, 2, 5, 20, 50)  # of the rows that have each label


def labels(rows: np.ndarray) -> dict[str, np.ndarray]:
    """Returns the column `label`: for each row a position in PERCENTS, or the one after them."""
    ends = np.rint(np.cumsum(PERCENTS) / 100 * vectors.PARTS)
    return {"label": np.searchsorted(ends, vectors.numbered(rows).columns["part"], "right")}


def open_set(args: Namespace) -> vectors.DataSet:
    if args.synthetic:
        raise Failure("synthetic rows have no labels")
    data = vectors.open_set(args)
    queries = data.queries.vectors
    return replace(data, base_columns=labels(data.base),
                   real_queries=vectors.numbered(queries, 0, labels(queries)))


def filters(data: vectors.DataSet) -> Iterator[tuple[vectors.Filter, float]]:
    """Yields each Filter, with the percentage of the rows that pass."""
    for percent in (*PERCENTS, 99):
        yield vectors.Filter("id >= n", "id", ">=", round(data.rows * (1 - percent / 100))), percent
    for label, percent in enumerate(PERCENTS):
        yield vectors.Filter("label = n", "label", "=", label), percent


def find_points(side: Any, condition: vectors.Filter, exact: list,
                args: Namespace) -> list:
    """Returns the points of a side. pgvector also gets its widest search: the planner may then
    change to the exact plan, which is faster if few rows pass."""
    points = search.find_curve(side, condition, exact, args)
    widest = side.beam_width_series()[0][-1]
    if side.engine == "pgvector" and points[-1].value != widest:
        answers, _ = points[-1].worker.answers(widest, len(exact))
        points.append(replace(points[-1], value=widest,
                              recall=vectors.recall(exact, answers, side.data.k)))
    return points


def least_seconds(recalls: list[float], times: list[np.ndarray],
                  target: float) -> np.ndarray | None:
    """Returns the times at a recall, or at a higher one if they are less. None if there is none."""
    enough = [seconds for recall, seconds in zip(recalls, times) if recall >= target]
    return min(interpolate(recalls, times, target), *enough, key=np.median) if enough else None


def cpu_seconds(point: Any, queries: int) -> float:
    """Runs all queries, and returns the backend's CPU time for one."""
    before = point.worker.backend_cpu_seconds()
    point.worker.latencies(point.value, queries)
    return (point.worker.backend_cpu_seconds() - before) / queries


def measure_filter(data: vectors.DataSet, sides: list, condition: vectors.Filter,
                   args: Namespace) -> Iterator[dict]:
    """Yields a row for each side and each recall that it reaches."""
    exact = data.exact_answers(condition)
    curves = [find_points(side, condition, exact, args) for side in sides]
    results = iter(alternate([point for curve in curves for point in curve], args.rounds,
                             lambda point: cpu_seconds(point, len(exact)), condition.name))
    baselines: dict[float, np.ndarray | None] = {}
    for side, curve in zip(sides, curves):
        side.stop_workers()
        times = [next(results) for _ in curve]
        for target in args.recall:
            seconds = least_seconds([point.recall for point in curve], times, target)
            baseline = baselines.setdefault(target, seconds)
            if seconds is None:
                continue
            row = {"side": side.label, "target": target, "cpu_us": 1e6 * np.median(seconds)}
            yield row if baseline is None or baseline is seconds else row | ratio(seconds, baseline)


def measure(data: vectors.DataSet, sides: list, args: Namespace) -> dict[str, list[dict]]:
    for side in sides:
        side.settings.setdefault("enable_seqscan", "on")
        side.settings["autovacuum"] = "off"  # it would analyze the table
        side.flags.add("plain")
        side.open(data)
        side.db.delete_statistics()
        side.prepare_searches()
    return {"selectivity": [{"filter": condition.name, "passing": percent, **row}
                            for condition, percent in filters(data)
                            for row in measure_filter(data, sides, condition, args)]}
