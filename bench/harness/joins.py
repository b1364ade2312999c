"""Measures searches that are filtered by other tables, for users who see few or many rows."""
import argparse
import contextlib
import itertools
from dataclasses import replace

import numpy as np

from . import sql, vectors
from .rounds import alternate, ratio

PERCENTS = (0, .1, 1, 10, 80)  # of the rows that the users with the numbers from 0 see
FORCED = {"hnswc.filtered_scan": "off", "enable_sort": "off", "enable_material": "off"}
SLACK = .002  # seconds that a search may take in addition, in the column `times_better`
PLANS = {plan: {"plan_cache_mode": f"force_{plan}_plan"} for plan in ("custom", "generic")}


def open_set(args):
    """Takes the queries that are nearest to the first one, so that some rows are far from all."""
    data = vectors.open_set(argparse.Namespace(**vars(args) | {"queries": 20 * args.queries}))
    queries = data.queries.vectors
    near = np.argsort(vectors.distances(queries[:1], queries, data.metric)[0])[:args.queries]
    return replace(data, real_queries=vectors.numbered(queries[near], 0, {
        name: column[near] for name, column in data.real_queries.columns.items() if name != "part"}))


def cpu_seconds(worker, count, seconds):
    """Returns the backend's CPU seconds per query."""
    worker.position, before = 0, worker.backend_cpu_seconds()
    done = len(worker.latencies(count=count, seconds=seconds))
    return (worker.backend_cpu_seconds() - before) / done


def prepare(data, sides, stack):
    """Returns copies of the sides with the tables of the joins, and one without a vector index."""
    copies = []
    for side in sides:
        side.open(data)
        copies.append(stack.enter_context(side.fork(side.label)))
        copies[-1].restart()
        copies[-1].db.create_documents()
    exact = stack.enter_context(copies[0].fork("no vector index"))
    exact.restart()
    for side in copies:
        side.restart()
        side.build()
    return copies, exact


def measure_user(data, sides, exact, args, user):
    """Yields the rows of the table for one user."""
    count = len(data.queries.ids)
    found = exact.client(*sql.joined(data, "join", user)).answers("default", count)[0]
    correct = [np.array(ids, int) for ids in found]
    for form, plan in itertools.product(sql.JOINS, PLANS):
        statement = sql.joined(data, form, user)
        settings = {**PLANS[plan], "app.person": user,
                    **({"role": "pg_read_all_data"} if form == "policy" else {})}
        workers = {side.label: side.client(*statement, settings | side.filter_settings(True))
                   for side in sides}
        recalls = {label: vectors.recall(correct, worker.answers("default", count)[0], data.k)
                   for label, worker in workers.items() if user > 0}
        workers[exact.label] = exact.client(*statement, settings)
        workers["forced search"] = sides[0].client(*statement, settings | FORCED)
        times = [np.median(seconds) for seconds in alternate(
            workers.values(), args.rounds, lambda worker: cpu_seconds(worker, count, args.seconds),
            f"{PERCENTS[user]} %, {form}, {plan} plan")]
        for label, seconds in zip(workers, times):
            yield {"side": label, "query": f"{form}/{plan}", "passing": PERCENTS[user],
                   "recall": recalls.get(label), "cpu_us": 1e6 * seconds,
                   "times_better": max(seconds - SLACK, 0) / min(times[-2:])}
        for side in (exact, *sides):
            side.stop_workers()


def measure_unfiltered(data, sides, exact, args):
    """Yields the rows of the table for the queries that drop no row."""
    count = len(data.queries.ids)
    correct = exact.client(*sql.search(data)).answers("default", count)[0]
    for form, plan in itertools.product(sql.UNFILTERED, PLANS):
        workers = [side.client(*sql.joined(data, form, 0), PLANS[plan]) for side in sides]
        found = [worker.answers("default", count)[0] for worker in workers]
        times = alternate(workers, 10 * args.rounds, lambda w: cpu_seconds(w, 10 * count, 1), form)
        for side, answers, seconds in zip(sides, found, times):
            yield {"side": side.label, "query": f"{form}/{plan}",
                   "recall": vectors.recall(map(np.array, correct), answers, data.k),
                   "cpu_us": 1e6 * np.median(seconds), **ratio(seconds, times[0])}


def measure(data, sides, args):
    rows = []
    with contextlib.ExitStack() as stack:
        sides, exact = prepare(data, sides, stack)
        for place in ("anywhere", "far"):
            for side in (exact, *sides):
                side.db.grant_documents(PERCENTS, place == "far")
            for user in range(place == "far", len(PERCENTS)):
                rows += [{"situation": place, **row}
                         for row in measure_user(data, sides, exact, args, user)]
        unfiltered = list(measure_unfiltered(data, sides, exact, args))
    return {"unfiltered": unfiltered, "joins": rows}
