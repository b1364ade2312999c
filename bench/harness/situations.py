"""Measures the CPU time of the same search in the situations of real servers and applications."""
import contextlib
from dataclasses import dataclass, field, replace

import numpy as np

from . import search, sql, vectors
from .common import Failure, say
from .rounds import alternate, interpolate, ratio

DEFAULT_EF_SEARCH = 40  # pgvector's; searches for more rows raise it to their LIMIT


def start_standby(side):
    (side.server.data / "standby.signal").touch()
    side.restart()


def start_with_small_buffers(side):
    """Adds more queries, because the pages of a few hundred would stay in the buffers."""
    side.restart({"shared_buffers": "128MB"})
    side.db.load("queries", [side.data.queries, side.data.further_queries()])


def start_without_statistics(side):
    side.restart()
    side.db.delete_statistics()


def start_with_permissions(side):
    side.restart()
    side.db.create_permissions()


@dataclass
class Situation:
    """The defaults are the best situation. ../README.md describes the others."""
    statement: object = sql.search
    protocol: str = "prepared"  # see client.c
    settings: dict = field(default_factory=dict)  # of the session, if the side has them
    start: object = None  # starts a server on a copy of the side's cluster
    k: int = None  # default: that of the data set
    warm_up: int = 1000  # queries, after which pages count as frequently used
    queries: range = None  # measure only these queries of a new connection


SITUATIONS = {
    "best": Situation(),
    "pinned": Situation(settings={"hnswc.optimistic_reads": "off"}),
    "standby": Situation(start=start_standby),
    "text": Situation(sql.search_with_distance, protocol="text"),
    "128MB": Situation(start=start_with_small_buffers, warm_up=5000),
    "query-1": Situation(queries=range(1)),
    "queries-2-20": Situation(queries=range(1, 20)),
    "limit-100": Situation(k=100, warm_up=100),
    "generic": Situation(sql.search_with_parameters,
                         settings={"plan_cache_mode": "force_generic_plan"}),
    "unanalyzed": Situation(start=start_without_statistics),
    "join": Situation(sql.search_by_permissions, start=start_with_permissions),
    "floor": Situation(sql.primary_key_lookup),
}


class Case:
    """The searches of one side in one situation, with one Filter."""

    def __init__(self, side, name, condition, target):
        self.side, self.name, self.condition = side, name, condition
        self.filter = condition.name if condition else "none"
        self.situation = SITUATIONS[name]
        self.data = replace(side.data, k=self.situation.k or side.data.k)
        self.target = None if name == "floor" else target
        self.worker = self.connect()
        self.points = self.find_points()
        if not condition:
            self.worker.latencies(self.points[-1].value, self.situation.warm_up)
        self.position = len(self.data.queries.ids) + self.situation.warm_up  # of the next query

    def connect(self):
        settings = {name: value for name, value in self.situation.settings.items()
                    if self.side.has_setting(name)}
        return self.side.client(*self.situation.statement(self.data, self.condition),
                                settings | self.side.filter_settings(self.condition),
                                self.situation.protocol)

    def find_points(self):
        """Returns the Points around the target recall, or else the one with default settings."""
        point_at = search.point_finder(self.side, self.worker, self.data, self.condition,
                                       self.data.exact_answers(self.condition))
        k = self.data.k
        if self.target:
            return search.points_around(point_at, self.side, k, self.target)
        return [point_at(k if self.side.method == "hnsw" and k > DEFAULT_EF_SEARCH else "default")]

    @property
    def recall(self):
        return self.target if len(self.points) > 1 else self.points[0].recall

    def time_value(self, value, count):
        """Returns the backend's CPU seconds per query, with a value of the search's parameter."""
        worker, unmeasured = self.worker, int(search.WARM_UP * count)
        if queries := self.situation.queries:
            worker, unmeasured, count = self.connect(), queries.start, len(queries)
        worker.position = self.position
        if unmeasured:
            worker.latencies(value, unmeasured)
        before = worker.backend_cpu_seconds()
        worker.latencies(value, count)
        seconds = worker.backend_cpu_seconds() - before
        self.position = worker.position
        if queries:
            worker.close()
        return seconds / count

    def time_round(self, count):
        """Returns the CPU seconds per query at the recall."""
        seconds = [self.time_value(point.value, count) for point in self.points]
        return interpolate([point.recall for point in self.points], seconds, self.recall)


def start_servers(side, names, stack):
    """Returns for each situation the side itself, or a copy of it with another server."""
    copies = {name: stack.enter_context(side.fork(side.label))
              for name in names if SITUATIONS[name].start}
    for name, copy in copies.items():
        SITUATIONS[name].start(copy)
    if copies:
        side.restart()
    return {name: copies.get(name, side) for name in names}


def rows(cases, results):
    """Yields the table's rows. Each side's first case is its best situation."""
    best, first_side = {}, {}
    for case, seconds in zip(cases, results):
        baseline = first_side.setdefault((case.name, case.filter), seconds)
        yield {"side": case.side.label, "situation": case.name, "filter": case.filter,
               "recall": None if case.name == "floor" else case.recall,
               "cpu_us": 1e6 * np.median(seconds),
               "times_best": np.median(seconds / best.setdefault(case.side.label, seconds)),
               **({} if baseline is seconds else ratio(seconds, baseline))}


def measure_pairs(data, sides, args, texts):
    """Returns a row for each pair of a situation and a filter in `texts`, and for each side."""
    pairs = [(name, vectors.Filter.parse(text)) for name, text in texts]
    with contextlib.ExitStack() as stack:
        servers = []
        for side in sides:
            side.open(data, vectors.filter_columns(condition for _, condition in pairs))
            side.prepare_searches()
            servers.append(start_servers(side, {name for name, _ in pairs}, stack))
        say("recall")
        cases = [Case(by_name[name], name, condition, args.recall)
                 for name, condition in pairs for by_name in servers]
        results = alternate(cases, args.rounds, lambda case: case.time_round(args.count),
                            f"{args.rounds} rounds of {len(cases)} cases")
    return list(rows(cases, results))


def measure(data, sides, args):
    if unknown := set(args.only or ()) - SITUATIONS.keys():
        raise Failure(f"{', '.join(unknown)}: the situations are {', '.join(SITUATIONS)}")
    pairs = dict.fromkeys([("best", "none"), *((name, text) for text in args.filter
                                               for name in args.only or SITUATIONS)])
    return {"situations": measure_pairs(data, sides, args, pairs)}
