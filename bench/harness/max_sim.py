"""Searches of documents with many vectors: an index against the exact query by max_sim()."""
import types

import numpy as np

from . import sentences, sql, vectors
from .common import MB, Failure, say
from .rounds import alternate, ratio
from .standard import COLBERT, QUERY_KINDS

ROWS = 10_000  # of the set colbert-128, without --rows
ROUND_QUERIES = 10


def open_set(args):
    """Returns the documents and the queries, each a matrix of vectors."""
    path = vectors.find_file(args.set, args)
    if args.set == COLBERT:
        queries, *parts = sentences.read_parts("colbert", args.rows or ROWS,
                                               args.query_kind or "sentences")
    elif (path / "base.npz").exists() and (path / "query.npz").exists():
        queries, *parts = (np.load(path / name) for name in ("query.npz", "base.npz"))
    else:
        raise Failure(f"{args.set} is neither {COLBERT} nor has it base.npz and query.npz")
    documents = sentences.matrices(parts)[:args.rows]
    queries = sentences.matrices([queries])[:args.queries]
    return types.SimpleNamespace(
        name=path.name + (f", {QUERY_KINDS[args.query_kind]}" if args.query_kind else ""),
        rows=len(documents), dimensions=documents[0].shape[1], metric="max_sim", type=args.type,
        k=args.k, column_names=(), TEXT_BYTES=0, documents=documents,
        queries=types.SimpleNamespace(ids=range(len(queries)), matrices=queries))


def measure_side(data, side, args):
    """Returns the rows of the tables `build` and `max-sim`."""
    side.open_empty(data)
    side.db.load_arrays("items", data.documents)
    side.db.load_arrays("queries", data.queries.matrices)
    seconds, cpu_seconds, size = side.build()
    side.restart()
    points = [(side.client(*sql.max_sim(data), {"enable_indexscan": "off"}), "default"),
              *((side.client(*sql.max_sim(data)), value) for value in args.beam_widths)]
    say(f"{side.label}: recall")
    answers = [worker.answers(value, len(data.queries.ids))[0] for worker, value in points]
    # in each round, all points run the same queries
    times = alternate(points, args.rounds,
                      lambda point: point[0].latencies(point[1], ROUND_QUERIES).mean(), side.label)
    return ({"side": side.label, "build_s": seconds, "build_cpu_s": cpu_seconds,
             "index_mb": size / MB},
            [{"side": side.label, "value": value,
              "recall": np.mean([len(set(ids) & set(best)) / len(best)
                                 for ids, best in zip(found, answers[0])]),
              "qps": 1 / time.mean(), **ratio(times[0], time)}
             for value, found, time in zip(["exact query", *args.beam_widths], answers, times)])


def measure(data, sides, args):
    if data.type == "int8vec" or any(side.method != "ivfflat" for side in sides):
        raise Failure("max-sim needs sides with ivfflat, and vectors of floats")
    builds, searches = zip(*(measure_side(data, side, args) for side in sides))
    return {"build": list(builds), "max-sim": [row for rows in searches for row in rows]}
