"""Measures searches of several clients with pgbench, with and without inserts beside them."""
import itertools
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import numpy as np

from . import sql, vectors
from .common import CPUS, ROOT, Failure, run, scratch
from .rounds import alternate, ratio
from .writes import staged_copies

WRITERS = 4  # clients that share the inserts
RESERVE = 1.2  # pgbench starts transactions at random times, so it may exceed its rate


def pgbench(side, script, clients, seconds, *options):
    """Runs a script of ../pgbench. Returns the microseconds of each transaction."""
    directory, data = scratch(), side.data
    text = (ROOT / "bench/pgbench" / script).read_text()
    (directory / script).write_text(
        text.replace("<->", sql.OPERATORS[data.metric]).replace("LIMIT 10;", f"LIMIT {data.k};"))
    run(side.installation.bindir / "pgbench", "-n", "-M", "prepared", "-f", script, "--log",
        f"-Dqueries={len(data.queries.ids)}", f"-c{clients}", f"-j{min(clients, len(CPUS))}",
        f"-T{seconds}", *options, side.server.conninfo, cwd=directory)
    return [int(line.split()[2]) for log in directory.glob("pgbench_log.*")
            for line in log.read_text().splitlines()]


def time_round(side, clients, rate, seconds):
    """Returns the QPS, the p99 latency in microseconds, and the inserts per second."""
    with ThreadPoolExecutor() as pool:
        writer = rate and pool.submit(pgbench, side, "insert.sql", WRITERS, seconds, f"-R{rate}")
        latencies = pgbench(side, "search.sql", clients, seconds)
        return (len(latencies) / seconds, np.quantile(latencies, .99),
                rate and len(writer.result()) / seconds)


def recall(side):
    """Returns the recall with the rows that the table has now."""
    data = replace(side.data, rows=side.db.count_items())
    exact = data.exact_answers()
    return vectors.recall(exact, side.searcher().answers("default", len(exact))[0], data.k)


def measure_rate(sides, rate, args):
    """Yields the table's rows for one rate of inserts."""
    cases = list(itertools.product(args.clients, sides))
    results = alternate(cases, args.rounds,
                        lambda case: time_round(case[1], case[0], rate, args.seconds),
                        f"{rate} inserts per second")
    recalls, baselines = {side: recall(side) for side in sides}, {}
    for (clients, side), result in zip(cases, results):
        qps, p99, inserts = np.median(result, axis=0)
        baseline = baselines.setdefault(clients, result)
        yield {"side": side.label, "clients": clients, "recall": recalls[side], "qps": qps,
               "p99_us": p99, "inserts": inserts,
               **({} if baseline is result else ratio(result[:, 0], baseline[:, 0]))}


def measure(data, sides, args):
    before, after = data.split(
        int(RESERVE * args.rate * args.seconds * args.rounds * len(args.clients)))
    with staged_copies(sides, before, after) as copies:
        for side in copies:
            side.db.prepare_pgbench(before.rows)
        rows = [row for rate in (0, args.rate) for row in measure_rate(copies, rate, args)]
        if any(side.db.count_items() == after.rows for side in copies):
            raise Failure("the inserts have used up the new rows: use more --seconds")
    return {"pgbench": rows}
