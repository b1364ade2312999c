"""Measures builds, inserts with their WAL, updates and VACUUM."""
import contextlib

import numpy as np

from . import monitor, search, sql, vectors
from .common import MB, Failure, say
from .rounds import alternate, ratio
from .sides import Postgres

WAL_INSERTS = 100  # inserts over which the WAL is averaged
UPDATES = 100  # in each round
WAL_CASES = {  # each case restarts the server, and so starts with a checkpoint
    "wal_warm_kb": {"full_page_writes": "off", "wal_compression": "off"},
    "wal_warm_lz4_kb": {"full_page_writes": "off", "wal_compression": "lz4"},
    "wal_checkpoint_kb": {"full_page_writes": "on", "wal_compression": "off"},
    "wal_checkpoint_lz4_kb": {"full_page_writes": "on", "wal_compression": "lz4"},
}


def build(side):
    """Returns the results of side.build(), and the peak size of its temporary files in bytes."""
    if not isinstance(side, Postgres):
        return *side.build(), 0
    with monitor.sampling(monitor.TemporaryFiles(side.server.data / "base/pgsql_tmp")) as files:
        results = side.build()
    return *results, files.peak


def estimate_cores(side, cores):
    """Builds the index with `cores` processes, in a copy of the cluster. Returns the rows of the
    table `cores`."""
    say(f"{side.label}: building the index with {cores} processes")
    with side.fork(side.label) as copy:
        copy.restart({"max_parallel_maintenance_workers": cores - 1, "max_parallel_workers": cores,
                      "max_worker_processes": 8 + cores, **side.limited_settings},
                     side.memory_limit)
        copy.db.drop_index()
        copy.db.set_parallel_workers(cores - 1)
        observer = sql.Database(copy.server.conninfo, side.data)
        with monitor.sampling(monitor.Phases(lambda: observer.build_progress(copy.db))) as phases:
            copy.db.create_index(side.definition)
    return [{"side": side.label, **row} for row in phases.rows()]


def measure_builds(data, sides, args):
    for side in sides:
        side.open(data)
        if side.memory_limit:
            side.limit_memory()
    results = alternate(sides, args.rounds, build, "builds")
    rows = []
    for side, result in zip(sides, results):
        seconds, cpu_seconds, size, temporary = np.median(result, axis=0)
        rows.append({"side": side.label, "build_s": seconds, "build_cpu_s": cpu_seconds,
                     "index_mb": size / MB, "row_bytes": size / data.rows,
                     "temporary_peak_mb": temporary / MB,
                     **(ratio(result[:, 1], results[0][:, 1]) if rows else {})})
    parallel = [side for side in sides if isinstance(side, Postgres) and "grown" not in side.flags]
    return {"build": rows,
            "cores": [row for side in parallel if args.cores
                      for row in estimate_cores(side, args.cores)]}


def rates(sides, statement, count, rounds, title):
    """Runs a statement `count` times in each round. Returns each side's median rate."""
    workers = [side.client(*statement) for side in sides]
    results = alternate(workers, rounds, lambda w: 1 / w.latencies(count=count).mean(), title)
    return [np.median(result) for result in results]


def wal_per_insert(side, settings, first):
    """Restarts the server, and inserts rows of `staging` from number `first` on. Returns kB."""
    side.restart(settings)
    worker = side.client(*sql.insert(side.data))
    worker.position = first
    start = side.db.wal_position()
    worker.latencies(count=WAL_INSERTS)
    return (side.db.wal_position() - start) / WAL_INSERTS / 1024


@contextlib.contextmanager
def staged_copies(sides, before, after, condition):
    """Yields copies of the clusters of `before`. The other rows of `after` are in "staging"."""
    with contextlib.ExitStack() as stack:
        copies = []
        for side in sides:
            side.open(before, vectors.filter_columns([condition]))
            if side.keys and not side.has_keys_for(condition):
                raise Failure(f"{side.label} needs a --filter on its key columns")
            side.prepare_searches()
            copies.append(stack.enter_context(side.fork(side.label)))
        for side in copies:
            side.restart()
            side.db.load("staging", after.chunks(f"{side.label}: new rows", start=before.rows))
        yield copies


def restart_warm(data, sides, condition):
    """Restarts the servers, and prewarms their indexes. Those with limited memory run searches
    instead, until their reads are steady, with the Filter only if their key columns need it.
    Returns the queries that are still unused."""
    for side in sides:
        side.restart(side.limited_settings, side.memory_limit)
    unused = search.load_further_queries(data, sides)
    for side in sides:
        if side.memory_limit:
            worker = side.searcher() or side.searcher(condition)
            search.warm_up_side(side, [search.Point(side, "none", worker)], unused)
        else:
            side.db.prewarm()
    return unused


def measure_changes(data, sides, args):
    """Inserts, updates and deletes rows in copies of the clusters."""
    per_round = max(1, args.inserts // args.rounds)
    inserts = per_round * args.rounds
    before, after = data.split(inserts + WAL_INSERTS * len(WAL_CASES))
    condition = vectors.Filter.parse(args.filter)
    with staged_copies(sides, before, after, condition) as copies:
        restart_warm(data, copies, condition)
        speeds = rates(copies, sql.insert(data), per_round, args.rounds, "inserts")
        rows = [{"side": side.label, "inserts": speed} for side, speed in zip(copies, speeds)]
        for side, row in zip(copies, rows):
            for number, (column, settings) in enumerate(WAL_CASES.items()):
                row[column] = wal_per_insert(side, settings, inserts + number * WAL_INSERTS)
        tables = delete_and_search(after, copies, rows, condition, args) if args.delete else {}
        for side in copies:
            side.db.add_counter()
            side.db.choose_updated_rows()
        restart_warm(data, copies, condition)  # reading the table may have evicted the index
        speeds = rates(copies, sql.update_counter(), UPDATES, args.rounds, "updates")
        for row, speed in zip(rows, speeds):
            row["updates"] = speed
    return {**tables, "changes": rows}


def delete_and_search(data, sides, rows, condition, args):
    """Adds the times of VACUUM to the sides' rows. Returns the tables of the searches after it."""
    deleted = vectors.Filter.parse(f"{args.delete:f}")
    exact = data.exact_answers(deleted._replace(operator=">=", also=condition))
    unused = restart_warm(data, sides, condition)
    for side, row in zip(sides, rows):
        side.db.delete(deleted)
        row["vacuum_s"], row["vacuum_cpu_s"] = side.timed(side.db.vacuum)
        row["index_mb"] = side.db.index_bytes() / MB
        side.db.checkpoint()
    return search.compare(sides, {condition: exact}, args, unused)
