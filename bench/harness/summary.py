"""Measures searches, inserts and builds on one set, by the other measurements."""
import argparse
import contextlib

from . import situations, writes

RECALL = .99
SEARCHES = {  # heading: situation and filter
    f"all in buffers, recall {100 * RECALL:.0f} %: search": ("best", "none"),
    "… if 10 % pass a filter": ("best", "0.1"),
    "… if 1 % pass a join": ("join", "0.01"),
    "… as ORMs send it": ("text", "none"),
}


def figures(heading, rows, figure):
    return [{"side": row["side"], "measure": heading, "figure": figure(row)} for row in rows]


def measure(data, sides, args):
    def run(function, *arguments, **options):
        with contextlib.ExitStack() as stack:  # stops the servers
            return function(data, [stack.enter_context(side) for side in sides],
                            argparse.Namespace(**vars(args) | options), *arguments)

    def searches(pairs, recall):
        """Returns the rows of the sides, for each pair of a situation and a filter."""
        rows = run(situations.measure_pairs, pairs, recall=recall, count=100)
        return [rows[at:at + len(sides)] for at in range(0, len(rows), len(sides))]

    builds = run(writes.measure_builds, rounds=1, cores=None)["build"]
    table = []
    for heading, rows in zip(SEARCHES, searches(SEARCHES.values(), RECALL)):
        table += figures(f"{heading}, CPU µs", rows, lambda row: row["cpu_us"])
    (defaults,) = searches([("128MB", "none")], None)
    changes = run(writes.measure_changes, inserts=1000, delete=0, filter="none")["changes"]
    return {"summary": [
        *figures("default settings (128 MB of buffers): search, CPU µs", defaults,
                 lambda row: row["cpu_us"]),
        *figures("default settings (128 MB of buffers): recall, %", defaults,
                 lambda row: 100 * row["recall"]),
        *table,
        *figures("insert, µs", changes, lambda row: 1e6 / row["inserts"]),
        *figures("index build, seconds", builds, lambda row: row["build_s"]),
        *figures("index size, MB", builds, lambda row: row["index_mb"])]}
