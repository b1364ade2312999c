"""Measures a change of the embedding model in place: UPDATE gives all rows new vectors."""
import contextlib
from dataclasses import replace

import numpy as np

from . import battery
from .common import MB
from .rounds import alternate

PARTS = 4  # of the table, each with an UPDATE and a VACUUM


def of_earlier_model(data):
    """Returns the set with shifted dimensions. Its rows have the same distances, but share another
    direction."""
    return replace(data, source=data.source + "-earlier", base=np.roll(data.base[:data.rows], 1, 1))


def update(sides):
    """Returns the seconds of all UPDATEs and of all VACUUMs, for each side."""
    parts = {side: iter(range(PARTS)) for side in sides}

    def update_part(side):
        return (side.timed(lambda: side.db.update_vectors(next(parts[side]), PARTS))[0],
                side.timed(side.db.vacuum)[0])

    return [seconds.sum(axis=0) for seconds in alternate(sides, PARTS, update_part, "updates")]


def measure(data, sides, args):
    with contextlib.ExitStack() as stack:
        updated, rows = [], {}
        for side in sides:
            side.open(of_earlier_model(data))
            side.prepare_searches()
            copy = stack.enter_context(side.fork(side.label))
            copy.data = data
            copy.restart({"autovacuum": "off"})
            copy.db.load("staging", data.chunks(f"{side.label}: loading"))
            updated.append(copy)
        for side, (update_s, vacuum_s) in zip(updated, update(updated)):
            rows[side] = {"update_s": update_s, "vacuum_s": vacuum_s,
                          "index_mb": side.db.index_bytes() / MB}
            new = stack.enter_context(side.fork(f"{side.label}, new index"))
            new.restart()
            seconds, _, size = new.build()
            rows[new] = {"build_s": seconds, "index_mb": size / MB}
        searches = battery.measure_searches(list(rows), {"search": ("none", data.k)}, args.rounds)
        return {"model": [row | searched for row, searched in zip(rows.values(), searches)]}
