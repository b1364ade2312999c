"""Measures queries that sort by a score or return groups, against their exact plans."""
import numpy as np

from . import sql, vectors
from .common import say
from .rounds import alternate, ratio

EXACT = {"enable_indexscan": "off"}
EXPLAINED = 20  # queries whose rows are counted
HALF_BOOST = .08  # fraction of the rows that get at least half of the boost


def cases(db, args):
    """Returns the query for the parameters and the statement of each case, by its name."""
    scale = max(1, db.value(f"SELECT percentile_disc({HALF_BOOST}) "
                            f"WITHIN GROUP (ORDER BY {args.boost}) FROM items"))
    return {**{f"boost {weight:g}": sql.boosted(db.data, args.boost, scale, weight)
               for weight in args.weights},
            "GROUP BY": sql.best_groups(db.data, args.group),
            "DISTINCT ON": sql.best_of_groups(db.data, args.group)}


def measure(data, sides, args):
    for side in sides:
        side.open(data)
        side.prepare_searches()
    count, rows = len(data.queries.ids), []
    for name, statement in cases(sides[0].db, args).items():
        say(f"{name}: exact answers")
        exact = sides[0].client(*statement, EXACT)
        correct = [np.array(ids) for ids in exact.answers("default", count)[0]]
        workers = [side.client(*statement) for side in sides]
        answers = [worker.answers("default", count)[0] for worker in workers]
        exact_times, *times = alternate(
            [exact, *workers], args.rounds,
            lambda worker: worker.latencies(seconds=args.seconds).mean(), name)
        for side, found, seconds in zip(sides, answers, times):
            read, exact_runs = side.db.score_counters(*statement, EXPLAINED)
            rows.append({"side": side.label, "query": name,
                         "recall": vectors.recall(correct, found, data.k),
                         "rows_read": round(np.median(read)),
                         "exact_percent": round(100 * np.mean(exact_runs)),
                         "latency_us": 1e6 * np.median(seconds),
                         "exact_us": 1e6 * np.median(exact_times), **ratio(exact_times, seconds)})
            side.stop_workers()
    return {"scores": rows}
