"""Measures searches: QPS against recall, with and without filters, and with limited memory."""
import itertools
from dataclasses import dataclass, replace

import numpy as np

from . import vectors
from .common import MB, MEMORY, Failure, say
from .rounds import alternate, interpolate, ratio
from .sides import Postgres
from .warm_up import warm_up

WARM_UP = .2  # time before each measurement that refills the CPU's caches, relative to its time
LARGE_SET = 10_000_000  # rows from which a set may not fit into memory
DRAWN_QUERIES = 200_000  # for warming up. The real ones read too little to fill gigabytes of cache


@dataclass
class Point:
    """The searches of one side, with one filter and one value of the search's parameter."""
    side: object
    filter: str
    worker: object
    value: object = "default"
    recall: float | None = None  # None for the btree lookup
    latency: float = 0  # seconds, from the pass that found the recall
    qps: np.ndarray = None  # in each round
    disk: np.ndarray = None  # bytes and requests per query, in each round


def point_finder(side, worker, data, condition, exact):
    """Returns a function that runs all queries with a value of the search's parameter, and returns
    their Point."""
    def point_at(value):
        worker.position = 0
        answers, latency = worker.answers(value, len(exact))
        return Point(side, condition.name if condition else "none", worker, value,
                     vectors.recall(exact, answers, data.k), latency)
    return point_at


def trace_curve(point_at, values, targets):
    """Returns the points that are needed to interpolate between the target recalls. A flat curve
    may rise later: with a filter, the smaller values all lead to the same search."""
    points = []
    for value in values:
        points.append(point_at(value))
        if points[-1].recall >= max(targets):
            break
    return points


def points_around(point_at, side, k, target):
    """Returns the two points between which the target recall lies, or else the nearest one."""
    values = [value for value in side.beam_width_series()[0] if value >= k or side.method != "hnsw"]
    points = trace_curve(point_at, values, [target])
    return points[-2:] if points[-1].recall >= target else points[-1:]


def frontier(points):
    """Returns the points for which no other is both faster and better, by increasing recall."""
    best = []
    for point in sorted(points, key=lambda point: point.latency):
        if not best or point.recall > best[-1].recall:
            best.append(point)
    return best


def find_curve(side, condition, exact, args):
    """Returns the points of one side and filter, with their recall."""
    worker, name = side.searcher(condition), condition.name if condition else "none"
    if worker is None:
        return []
    if side.method == "btree":
        return [Point(side, name, worker)]
    point_at = point_finder(side, worker, side.data, condition, exact)
    say(f"{side.label}: recall" + (f" with filter {name}" if condition else ""))
    if args.beam_widths:
        return [point_at(value) for value in args.beam_widths]
    curves = [trace_curve(point_at, values, args.recall) for values in side.beam_width_series()]
    points = curves[0]
    if len(curves) > 1:  # a second pass makes it unlikely that noise removes a good point
        points = frontier([replace(point, latency=min(point.latency, point_at(point.value).latency))
                           for point in sum(curves, [])])
    while len(points) > 1 and points[1].recall < min(args.recall):
        del points[0]
    return points


def warm_up_side(side, points, unused):
    """Runs a side's points in turn until its reads are steady, with the last of its `unused`
    queries. It leaves half of the real ones. Returns its row of the table `warm_up`."""
    turns = itertools.cycle(points)
    most = len(unused[side]) - min(len(unused[side]), vectors.CHUNK) // 2

    def run_queries(count):
        before, _ = side.server.disk_reads()
        for query in unused[side][-count:]:
            point = next(turns)
            point.worker.position = query
            point.worker.latencies(point.value, 1)
        unused[side] = unused[side][:-count]
        return side.server.disk_reads()[0] - before

    say(f"{side.label}: warming up")
    # All of the memory counts as free: what fill_page_cache() has read is not what searches need.
    return {"side": side.label,
            **warm_up(side.label, run_queries, most, side.memory_limit)}


def time_point(point, seconds, unused):
    """Returns QPS, and the bytes and requests read from disk per query. `unused` has a range of
    queries for each side that must not repeat any."""
    limited, queries = point.side.memory_limit, unused.get(point.side)
    if queries is not None:
        point.worker.position = queries.start
    point.worker.latencies(point.value, seconds=WARM_UP * seconds)
    before = point.side.server.disk_reads() if limited else (0, 0)
    latencies = point.worker.latencies(point.value, seconds=seconds)
    after = point.side.server.disk_reads() if limited else (0, 0)
    if queries is not None:
        if point.worker.position > queries.stop:
            raise Failure("queries would repeat: use fewer --rounds or --seconds")
        unused[point.side] = range(point.worker.position, queries.stop)
    return 1 / latencies.mean(), *(np.subtract(after, before) / len(latencies))


def point_row(point):
    return {"side": point.side.label, "filter": point.filter, "value": point.value,
            "recall": point.recall, "qps": np.median(point.qps)}


def target_rows(curves, targets):
    """Yields a row for each curve and target. Ratios are to the first curve with that filter."""
    baselines = {}
    for curve in curves:
        side, name, recalls = curve[0].side, curve[0].filter, [point.recall for point in curve]
        for target in targets:
            row = {"side": side.label, "filter": name, "target": target}
            reached = [1] if recalls == [None] else recalls
            qps = interpolate(reached, [point.qps for point in curve], target)
            baseline = baselines.setdefault((name, target), qps)
            if qps is not None:
                row |= {"qps": np.median(qps), "latency_us": 1e6 / np.median(qps)}
                if baseline is not None and baseline is not qps:
                    row |= ratio(qps, baseline)
                if side.memory_limit:
                    size, reads = interpolate(reached, [p.disk.mean(axis=0) for p in curve], target)
                    row |= {"read_kb": size / 1024, "reads": reads}
            yield row


def compare(sides, exact_by_filter, args, unused=None):
    """Measures sides that have their indexes. Returns the tables `points` and `search`, and with
    limited memory `warm_up`."""
    curves = [curve for condition, exact in exact_by_filter.items() for side in sides
              if (curve := find_curve(side, condition, exact, args))]
    if not curves:
        raise Failure("none of the sides can use these filters")
    # points that will be compared are measured one after the other
    points = sorted(sum(curves, []), key=lambda point: (point.filter, point.recall or 0))
    warmed = [warm_up_side(side, [point for point in points if point.side is side], unused)
              for side in dict.fromkeys(point.side for point in points) if side.memory_limit]
    results = alternate(points, args.rounds,
                        lambda point: time_point(point, args.seconds, unused or {}),
                        f"{args.rounds} rounds of {len(points)} points")
    for point, result in zip(points, results):
        point.qps, point.disk = result[:, 0], result[:, 1:]
    return {"points": [point_row(point) for curve in curves for point in curve],
            "search": list(target_rows(curves, args.recall)),
            **({"warm_up": warmed} if warmed else {})}


def load_further_queries(data, sides, drawn=0):
    """Loads more queries and fills the page cache, if the rows may not fit in memory. Returns the
    range of these queries for each side, so that none has to be repeated. The last `drawn` ones
    are synthetic."""
    unused = {}
    if data.rows >= LARGE_SET or any(side.memory_limit for side in sides):
        further = data.further_queries()
        ids = range(further.ids[0], further.ids[-1] + 1 + drawn)
        for side in filter(lambda side: isinstance(side, Postgres), sides):
            side.db.load("queries",
                         [data.queries, further, *data.drawn_queries(ids[len(further.ids):])])
            side.db.fill_page_cache(side.memory_limit or MEMORY // len(sides))
            unused[side] = ids
    return unused


def measure(data, sides, args):
    conditions = [vectors.Filter.parse(text) for text in args.filter]
    exact = data.exact_answers_by_filter(conditions)
    for side in sides:
        side.open(data, vectors.filter_columns(conditions))
        side.prepare_searches()
    is_large = data.synthetic and data.rows >= LARGE_SET
    drawn = DRAWN_QUERIES if is_large and any(side.memory_limit for side in sides) else 0
    tables = compare(sides, exact, args, load_further_queries(data, sides, drawn))
    tables["disk"] = [{"side": side.label, "memory_mb": side.memory_limit / MB,
                       "index_mb": side.db.index_bytes() / MB,
                       "disk_latency_us": 1e6 * side.server.disk_latency()}
                      for side in sides if side.memory_limit]
    return tables


def check_synthetic(data, sides, args):
    """Compares the value of the search's parameter that a real set and a synthetic one need."""
    needed, rows = {}, []
    for synthetic in (False, True):
        variant = replace(data, synthetic=synthetic)
        for side in sides:
            with side:
                side.open(variant)
                side.prepare_searches()
                curve = find_curve(side, None, variant.exact_answers(), args)
            for target in args.recall:
                needed[side, target, synthetic] = interpolate(
                    [point.recall for point in curve], [point.value for point in curve], target)
    for side in sides:
        for target in args.recall:
            real, synthetic = needed[side, target, False], needed[side, target, True]
            rows.append({"side": side.label, "target": target, "real_value": real,
                         "synthetic_value": synthetic,
                         "ratio": real and synthetic and synthetic / real})
    return {"synthetic": rows}
