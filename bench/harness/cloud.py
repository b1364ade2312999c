"""Measures searches and changes on a simulated cloud disk, with less memory than data."""
import argparse
import functools
import shutil
import time
from dataclasses import replace

import numpy as np

from . import search, server, sql, vectors
from .columns import Columns
from .common import MB, Failure, digest, say
from .disk import Counters, Disk
from .rounds import interpolate
from .warm_up import warm_up

DOCUMENT_ROWS = 10
LABELS = 1000  # each document has one; `part` is a multiple of it
PARTS_PER_LABEL = vectors.PARTS // LABELS
TENANTS = 100
COLD = "cold-tenant"  # the kind of work that begins with empty buffers
MIN_MEMORY_MB = 2
PREWARM_PASSES = 3  # each raises the usage count of the index's buffers
SETTINGS = {  # PostgreSQL's defaults, which replace those of a tuned server
    "maintenance_work_mem": "64MB",
    "max_parallel_maintenance_workers": 2,
    "min_parallel_table_scan_size": "8MB",
}


def is_cold(args: argparse.Namespace) -> bool:
    return COLD in args.work


class Documents(vectors.DataSet):
    """A set whose rows are chunks of documents. They have a text, and the adjacent rows of a
    document have the same `part`. The rows of each `tenant` are spread over the whole table."""
    TEXT_BYTES = 400

    @property
    def key(self):
        return digest(super().key, self.TEXT_BYTES, DOCUMENT_ROWS, LABELS, TENANTS)

    def computed_columns(self, ids: np.ndarray) -> Columns:
        return super().computed_columns(ids) | {"tenant": ids % TENANTS}

    def chunks(self, title, start=0):
        for rows in super().chunks(title, start):
            part = rows.ids // DOCUMENT_ROWS % LABELS * PARTS_PER_LABEL
            yield rows._replace(columns=rows.columns | {"part": part})


class Session:
    """A server with `memory_mb` of shared buffers on the simulated disk. search(), change(),
    vacuum() and reindex() each measure one kind of work, and return its columns."""

    def __init__(self, side, memory_mb, args):
        self.side, self.memory_mb, self.args = side, memory_mb, args
        self.disk = Disk()
        server.give_to_server(self.disk.path)
        side.server.environment = self.disk.environment
        self.next_query = 0  # in the table `queries`; no measured query repeats
        self.warm_up_queries = len(side.data.further_queries().ids)
        self.warmer = None  # the Worker that warms up
        self.full_at = None  # value of disk.bytes_read() at which the buffers have been filled
        self.restart()

    def restart(self):
        """Empties the shared buffers, and then reads the index if it fits."""
        self.side.restart({"shared_buffers": f"{self.memory_mb}MB"})
        self.warmer = self.side.client(*sql.warm_up_search(self.side.data))
        self.full_at = self.disk.bytes_read() + self.memory_mb * MB
        if not is_cold(self.args) and self.side.db.index_bytes() < self.memory_mb * MB:
            for _ in range(PREWARM_PASSES):
                self.side.db.prewarm()

    def warm_up(self):
        """Runs searches without a filter, with at most half of the unused queries."""
        def run_queries(count):
            before = self.disk.bytes_read()
            self.warmer.latencies(count=count)
            return self.disk.bytes_read() - before

        return warm_up(self.side.label, run_queries,
                       (self.warm_up_queries - self.warmer.position) // 2,
                       self.full_at - self.disk.bytes_read())

    def cost(self, action):
        """Calls action() on the slow disk. Returns its milliseconds, followed by its Counters."""
        times = []

        def timed():
            start = time.perf_counter()
            action()
            times.append(1000 * (time.perf_counter() - start))

        counters = self.disk.measure(timed)
        return np.array([*times, *counters])

    def mean_cost(self, worker, value="default"):
        """Returns the mean cost() of a Worker's statement, and the columns of warming up."""
        # the first statement of a connection also reads the catalogs; it gets the last query
        worker.position = len(self.side.data.queries.ids) - 1
        worker.latencies(value, 1)
        warmed = {} if is_cold(self.args) else self.warm_up()
        worker.position = self.next_query
        self.next_query += self.args.count
        return np.mean([self.cost(lambda: worker.latencies(value, 1))
                        for _ in range(self.args.count)], axis=0), warmed

    def searcher(self, k, condition):
        """Returns the set with that LIMIT, and a Worker for its searches."""
        data = replace(self.side.data, k=k or self.side.data.k)
        # pgvector needs the same settings for a high LIMIT as for a filter
        settings = {"plan_cache_mode": "force_custom_plan",
                    **self.side.filter_settings(condition or k)}
        return data, self.side.client(*sql.search(data, condition), settings)

    def find_points(self, k, condition):
        """Returns the Points around --recall, or else the one with default settings."""
        data, worker = self.searcher(k, condition)
        point_at = search.point_finder(self.side, worker, data, condition,
                                       data.exact_answers(condition))
        if self.args.recall:
            return search.points_around(point_at, self.side, data.k, self.args.recall)
        return [point_at("default")]

    def search(self, k, condition, points):
        _, worker = self.searcher(k, condition)
        costs, warmed = zip(*(self.mean_cost(worker, point.value) for point in points))
        recall = self.args.recall if len(points) > 1 else points[0].recall
        return {"recall": recall,
                **columns(interpolate([point.recall for point in points], costs, recall),
                          min(warmed, key=lambda each: each.get("steady") == "yes"))}

    def change(self, statement):
        return columns(*self.mean_cost(self.side.client(*statement(self.side.data))))

    def vacuum(self, fraction):
        warmed = self.warm_up()
        self.side.db.delete(vectors.Filter.parse(f"id<{int(fraction * self.side.data.rows)}"))
        return columns(self.cost(self.side.db.vacuum), warmed)

    def reindex(self):
        warmed = self.warm_up()
        return columns(self.cost(self.side.db.reindex), warmed)


SEARCHES = {  # the LIMIT unless it is that of the set, and the filter
    "search": (None, None),
    "limit-100": (100, None),
    "filter-10%": (None, vectors.Filter.parse("part~0.1")),
    "filter-1%": (None, vectors.Filter.parse("part~0.01")),
    COLD: (None, vectors.Filter.parse("tenant=query")),
}
CHANGES = {  # they run in this order, after the searches
    "insert": functools.partial(Session.change, statement=sql.insert),
    "update": functools.partial(Session.change, statement=sql.update_part),
    "vacuum-0.1%": functools.partial(Session.vacuum, fraction=.001),
    "vacuum-10%": functools.partial(Session.vacuum, fraction=.1),
    "reindex": Session.reindex,
}


def columns(cost, warmed):
    return dict(zip(("elapsed_ms", *Counters._fields), cost)) | warmed


def open_set(args):
    if unknown := set(args.work) - {*SEARCHES, *CHANGES}:
        raise Failure(f"{', '.join(unknown)}: the kinds of work are "
                      f"{', '.join([*SEARCHES, *CHANGES])}")
    if is_cold(args) and len(args.work) > 1:
        raise Failure(f"{COLD} needs a run of its own")
    data = Documents(**vars(vectors.open_set(args)))
    series = sum(2 if name in SEARCHES and args.recall else 1
                 for name in {*SEARCHES, "insert", "update"}.intersection(args.work))
    if series * args.count >= len(data.queries.ids):
        raise Failure("queries would repeat: use more --queries, or a lower --count")
    if is_cold(args) and series * args.count >= TENANTS:
        raise Failure("tenants would repeat: use a lower --count")
    return data


def measure_copy(side, memory_mb, args):
    """Yields the name and the columns of each kind of work. Changes the side's cluster."""
    data = side.data
    side.restart()
    side.db.freeze()
    side.db.load("warm_up", [data.further_queries()])
    side.db.load("staging", [data.queries._replace(ids=data.rows + data.queries.ids)])
    session = Session(side, memory_mb, args)
    # the plans may depend on shared_buffers, so recall is measured with the same amount
    points = {name: session.find_points(*SEARCHES[name]) for name in SEARCHES if name in args.work}
    session.restart()
    for name in filter(args.work.__contains__, [*SEARCHES, *CHANGES]):
        size = side.db.index_bytes()
        yield name, {"memory_mb": memory_mb, "index_mb": size / MB,
                     **(session.search(*SEARCHES[name], points[name]) if name in SEARCHES
                        else CHANGES[name](session))}


def measure(data, sides, args):
    vector_bytes = data.rows * data.dimensions * np.dtype(sql.ELEMENTS[data.type]).itemsize
    rows = []
    for side in sides:
        if side.method == "btree" or "keyed" in side.flags and not is_cold(args):
            raise Failure(f"{side.label} cannot be a side of this measurement")
        side.open(data, ["tenant" if is_cold(args) else "part"])
        side.prepare_searches()
        side.settings |= SETTINGS | side.given_settings
        if "io_method" in server.setting_names(side.installation.bindir):
            side.settings["io_method"] = "sync"
        for percent in args.memory:
            memory_mb = max(MIN_MEMORY_MB, int(percent / 100 * vector_bytes / MB))
            with side.fork(side.label) as copy:
                for name, figures in measure_copy(copy, memory_mb, args):
                    say(f"{side.label}, {memory_mb} MB, {name}: {figures['disk_reads']:,.0f} "
                        f"reads, {figures['waited_ms']:,.1f} ms of waiting")
                    rows.append({"side": side.label, "memory": percent, "work": name, **figures})
            shutil.rmtree(copy.server.directory)
    return {"cloud": rows}
