"""Measures keyword searches in texts, and searches of sparse vectors."""
import collections
import contextlib
import itertools
import random
import re
from argparse import Namespace
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import NamedTuple

import numpy as np

from . import sentences, server, sql, vectors
from .common import MB, Failure, cache, digest, progress, scratch
from .joins import cpu_seconds
from .rounds import alternate, ratio
from .sides import Postgres, Tantivy
from .standard import QUERY_KINDS
from .worker import NO_LIMIT

ROWS = {"sentences": 100_000, "passages": 97_000, "ties": 20_000}  # without --rows
PASSAGE = 4  # sentences
CHUNK = 10_000  # rows
FEW = "3 rows match"  # a kind of query
TENANTS = 200
NO_INDEX = {"enable_indexscan": "off"}


class Lines(NamedTuple):
    """Rows for COPY, with the columns id, part, tenant, and v or body."""
    ids: range
    text: str


def tenant_of(part: int) -> int:
    """Tenant 0 has 1 % of the rows, and the others have equal shares of the rest."""
    return 0 if part < vectors.PARTS // 100 else 1 + part % (TENANTS - 1)


def lines(first, parts_and_values):
    rows = [f"{id}\t{part}\t{tenant_of(part)}\t{value}\n"
            for id, (part, value) in enumerate(parts_and_values, first)]
    return Lines(range(first, first + len(rows)), "".join(rows))


@dataclass
class SparseSet:
    """Has what a side needs of a DataSet. The `part` of a query is the number of its kind."""
    source: str
    base: Path  # has a sparsevec or a text on each line, in the format of COPY
    kinds: dict  # the texts of the queries, by their kind
    rows: int
    dimensions: int  # 0 for texts
    metric: str
    k: int
    with_distance: bool
    language: str  # the text search configuration, for texts
    name: str = ""
    column_names = ("part", "tenant")
    TEXT_BYTES = 0

    @property
    def type(self):
        return "sparsevec" if self.dimensions else "tsvector"

    @property
    def key(self):
        return digest(self.base.resolve(), self.base.stat().st_mtime, self.rows, self.language,
                      self.column_names)

    @property
    def queries(self):
        return lines(0, ((number, text) for number, texts in enumerate(self.kinds.values())
                         for text in texts))

    def values(self):
        with self.base.open() as file:
            yield from (line.rstrip() for line in itertools.islice(file, self.rows))

    def chunks(self, title):
        rows = ((vectors.part_of(id), value) for id, value in enumerate(self.values()))
        for first in progress(range(0, self.rows, CHUNK), title):
            yield lines(first, itertools.islice(rows, CHUNK))


def write_ties(directory, rows):
    """All weights are 1. All rows have the first term, and three rows have each of the others."""
    (directory / "base.tsv").write_text(
        "".join(f"{{1:1,{2 + row // 3}:1}}/{rows}\n" for row in range(rows)))
    (directory / "query.tsv").write_text(f"{{1:1}}/{rows}\tall rows tie\n" * 100)


def write_texts(directory, rows, name):
    """Passages consist of consecutive sentences as long as these last, and then of random ones."""
    base, queries = sentences.read_texts()
    generator = random.Random(1)
    texts = base[:rows] if name == "sentences" else (
        " ".join(base[first:first + PASSAGE] if first + PASSAGE <= len(base) else
                 generator.sample(base, PASSAGE)) for first in range(0, PASSAGE * rows, PASSAGE))
    labeled = (f"{text}\t{QUERY_KINDS[kind]}" for kind in queries for text in queries[kind])
    for file_name, contents in (("base.tsv", texts), ("query.tsv", labeled)):
        with (directory / file_name).open("w") as file:
            file.writelines(line.replace("\\", "\\\\") + "\n" for line in contents)


def made_set(args):
    """Returns the directory of one of the sets in ROWS, which is made on first use."""
    name, rows = args.set, args.rows or ROWS[args.set]
    directory = cache("sparse") / f"{name}-{rows}"
    if not directory.exists():
        draft = scratch()
        if name == "ties":
            write_ties(draft, rows)
        else:
            write_texts(draft, rows, name)
        draft.rename(directory)
    return directory


def read_kinds(path, args):
    """Returns the queries of a file that write_ties() or write_texts() has made, by kind."""
    kinds = collections.defaultdict(list)
    for line in path.read_text().splitlines():
        value, kind = line.split("\t")
        kinds[kind].append(value)
    wanted = [QUERY_KINDS[kind] for kind in
              ([args.query_kind] if args.query_kind else ["short", "sentences"])]
    return {kind: kinds[kind][:args.queries] for kind in (kinds if args.set == "ties" else wanted)}


def open_set(args):
    if args.set in ROWS:
        base = made_set(args) / "base.tsv"
        kinds = read_kinds(base.with_stem("query"), args)
    elif (base := vectors.find_file(args.set, args) / "base.tsv").exists():
        queries = base.with_stem("query").read_text().splitlines()
        half = (len(queries) + 1) // 2
        kinds = {"first half": queries[:half][:args.queries],
                 "second half": queries[-half:][:args.queries]}
    else:
        raise Failure(f"there is no data set {args.set}: see --data")
    has_texts = args.set in ("sentences", "passages")
    dimensions = 0 if has_texts else int(next(iter(kinds.values()))[0].rpartition("/")[2])
    data = SparseSet(Path(args.set).name, base, kinds, args.rows, dimensions, args.metric, args.k,
                     args.distance, args.language)
    if not has_texts and {"counts", "prefixes", "required"} & set(args.work):
        raise Failure("the works `counts`, `prefixes` and `required` need a set of texts")
    if has_texts:
        if "matches" in args.work:
            raise Failure("the work `matches` needs a set of sparse vectors")
        rows = args.rows or ROWS[args.set]
        return replace(data, rows=rows, name=f"{data.source}, {rows:,} rows")
    sizes = [value.count(":") for value in data.values()]
    if "matches" in args.work:
        counts = collections.Counter(term for value in data.values()
                                     for term in re.findall(r"(\d+):", value))
        kinds[FEW] = [f"{{{term}:1}}/{dimensions}"
                      for term, count in counts.items() if count == 3][:args.queries]
    return replace(data, rows=len(sizes),
                   name=f"{data.source}, {len(sizes):,} rows of {np.mean(sizes):.0f} terms")


def accuracy(side, exact, *search):
    """Returns the columns that compare the distances of a side with those of the exact query."""
    if side.method == "gin" or "keyed" in side.flags:
        return {}
    found, reads = zip(*side.db.distances(side.method, *search))
    near = sum(distance <= best[-1] + 1e-6 * abs(best[-1])
               for own, best in zip(found, exact) if best for distance in own)
    differing = sum(a != b for own, best in zip(found, exact)
                    for a, b in itertools.zip_longest(own, best))
    return {"recall": near / sum(map(len, exact)) if any(exact) else None,
            "differing": None if side.engine == "pgvector" else differing,  # it rounds differently
            "rows_read": None if None in reads else max(reads)}


def settings_of(side: Postgres) -> dict | None:
    """A side with key columns searches as one tenant, under a policy."""
    return {"role": "searcher", "app.tenant": 0} if "keyed" in side.flags else None


def compare(sides, args, kind, condition=None, with_unfiltered=False, libraries=()):
    """Returns the rows of a table for the sides and the libraries, and for the first side without
    its index."""
    first = sides[0]
    number, count = list(first.data.kinds).index(kind), len(first.data.kinds[kind])
    search = number, condition, min(count, args.exact_queries)

    def client(side, where, settings=None):
        return side.client(*sql.keywords(side.data, side.method, number, where),
                           settings_of(side) or settings)

    exact = [distances for distances, _ in first.db.distances(first.method, *search, exact=True)]
    points = [(side.label, client(side, condition, side.filter_settings(condition)), count,
               accuracy(side, exact, *search)) for side in sides]
    points += [(library.label, library.start(first.data, first.data.kinds[kind]), count, {})
               for library in libraries]
    points.append(("no index", client(first, condition, NO_INDEX), search[2], {}))
    if with_unfiltered:
        points.append(("no filter", client(first, None), count, {}))
    for _, worker, queries, _ in points:  # fills the caches, and lets the plan become generic
        worker.latencies(count=max(queries, 6))
    times = alternate(points, args.rounds, lambda point: cpu_seconds(*point[1:3], NO_LIMIT), kind)
    for side in (*sides, *libraries):
        side.stop_workers()
    return [{"side": label, "query": kind, **columns, "cpu_us": 1e6 * np.median(seconds),
             **ratio(seconds, times[0])} for (label, _, _, columns), seconds in zip(points, times)]


def usual_kinds(sides):
    return [kind for kind in sides[0].data.kinds if kind != FEW]


def search(sides, libraries, args):
    return [row for kind in usual_kinds(sides)
            for row in compare(sides, args, kind, libraries=libraries)]


def filters(sides, args):
    rows = []
    for situation, columns in (("btree", ["part"]), ("no btree", [])):
        for side in sides:
            side.db.set_btree_indexes(columns)
        for percent, kind in itertools.product((10, .1), usual_kinds(sides)):
            condition = f"part < {round(vectors.PARTS * percent / 100)}"
            rows += [{"situation": situation, "passing": percent, **row}
                     for row in compare(sides, args, kind, condition, bool(columns))]
    return rows


def matches(sides, args):
    if not sides[0].data.kinds[FEW]:
        raise Failure("no term is in exactly three rows")
    return compare(sides, args, FEW, sql.shares_term(sides[0].data))


def time_statements(sides: list[Postgres], args: Namespace, name: str,
                    statement: Callable[[SparseSet, str, int], tuple[str, str]]) -> list[dict]:
    """Returns the rows of a table for a function of sql.py that makes its own queries."""
    workers = [side.client(*statement(side.data, side.method, args.queries)) for side in sides]
    for worker in workers:
        worker.latencies(count=max(args.queries, 6))
    times = alternate(workers, args.rounds,
                      lambda worker: cpu_seconds(worker, args.queries, NO_LIMIT), name)
    for side in sides:
        side.stop_workers()
    return [{"side": side.label, "query": name, "cpu_us": 1e6 * np.median(seconds),
             **ratio(seconds, times[0])} for side, seconds in zip(sides, times)]


def counts(sides: list[Postgres], args: Namespace) -> list[dict]:
    return time_statements(sides, args, "count of 1 % of the rows", sql.count_matches)


def prefixes(sides: list[Postgres], args: Namespace) -> list[dict]:
    return time_statements(sides, args, "prefix of three letters", sql.best_for_prefix)


def required_texts(data: SparseSet, count: int) -> dict[str, list[str]]:
    """Returns search texts by their kind. Their words are from the rows, and have six letters or
    more, which few stop words have."""
    generator = random.Random(1)
    rows = [re.findall(r"\b[a-z]+\b", text) for text in itertools.islice(data.values(), 20_000)]
    long = [[word for word in words if len(word) >= 6] for words in rows]
    common = [word for word, _ in collections.Counter(itertools.chain(*long)).most_common(40)]
    drawn = [words for words in long if len(words) >= 2][:count]
    phrases = [f'"{first} {second}"' for words in rows for first, second in itertools.pairwise(words)
               if min(len(first), len(second)) >= 6]
    return {"two words": [" ".join(generator.sample(words, 2)) for words in drawn],
            "two common words": [" ".join(generator.sample(common, 2)) for _ in drawn],
            "a phrase": generator.sample(phrases, min(count, len(phrases)))}


def required(sides: list[Postgres], libraries: list[Tantivy], args: Namespace) -> list[dict]:
    """Tantivy's index has no positions, and its searches count nothing."""
    data, rows = sides[0].data, []
    for (kind, texts), is_total in itertools.product(required_texts(data, args.queries).items(),
                                                     (False, True)):
        workers = {side.label: side.client(*sql.with_all_words(data, side.method, texts, is_total),
                                           settings_of(side)) for side in sides}
        if not is_total and kind != "a phrase":
            workers |= {library.label: library.start(data, [f"+{text}" for text in texts])
                        for library in libraries}
        for worker in workers.values():
            worker.latencies(count=max(len(texts), 6))
        times = alternate(list(workers.values()), args.rounds,
                          partial(cpu_seconds, count=len(texts), seconds=NO_LIMIT), kind)
        for side in (*sides, *libraries):
            side.stop_workers()
        rows += [{"side": label, "situation": "total" if is_total else "ranked", "query": kind,
                  "cpu_us": 1e6 * np.median(seconds), **ratio(seconds, times[0])}
                 for label, seconds in zip(workers, times)]
    return rows


def vacuum(sides: list[Postgres], args: Namespace) -> list[dict]:
    """Each round deletes another 1 % of the rows, in copies of the clusters."""
    def delete_and_vacuum(copy: Postgres) -> tuple[float, float, int]:
        copy.db.delete_parts(vectors.PARTS // 100)
        copy.db.checkpoint()
        start = copy.db.wal_position()
        return *copy.timed(copy.db.vacuum), copy.db.wal_position() - start

    with contextlib.ExitStack() as stack:
        copies = [stack.enter_context(side.fork(side.label)) for side in sides]
        for copy in copies:
            copy.restart()
        results = alternate(copies, args.rounds, delete_and_vacuum, "VACUUM")
    for side in sides:
        side.restart()
    return [{"side": side.label, "vacuum_s": np.median(own[:, 0]),
             "vacuum_cpu_s": np.median(own[:, 1]), "vacuum_wal_mb": np.median(own[:, 2]) / MB,
             **ratio(own[:, 0], results[0][:, 0])}
            for side, own in zip(sides, results)]


def build(sides, args):
    builds = alternate(sides, args.rounds, lambda side: side.build(), "builds")
    for side in sides:
        side.restart()
    return [{"side": side.label, "build_s": np.median(own[:, 0]),
             "build_cpu_s": np.median(own[:, 1]), "index_mb": own[-1, 2] / MB,
             **ratio(own[:, 0], builds[0][:, 0])} for side, own in zip(sides, builds)]


def replace_rows(side):
    """Replaces each row five times, in a copy of the cluster. Returns a row of the table."""
    with side.fork(side.label) as copy:
        copy.restart()
        sizes = []
        for seed, tenth in progress(list(itertools.product(range(5), range(10))), side.label):
            copy.db.replace_tenth(tenth, seed)
            copy.db.vacuum()
            sizes.append(copy.db.index_bytes() / MB)
        copy.db.reindex()
        new = copy.db.index_bytes() / MB
    side.restart()
    return {"side": side.label, "index_mb": sizes[-1], "peak_mb": max(sizes), "new_mb": new,
            "times_new": sizes[-1] / new}


def load_once(data, side, index_first):
    """Fills and indexes the emptied table. Returns the CPU seconds, and the bytes of the index."""
    if isinstance(side, Tantivy):
        return side.load(data)
    side.db.truncate()
    side.db.drop_index()
    steps = [side.db.insert_staging, lambda: side.db.create_index(side.definition)]
    cpu_seconds_of_steps = [side.timed(step)[1] for step in (steps[::-1] if index_first else steps)]
    return sum(cpu_seconds_of_steps), side.db.index_bytes()


def load(data, sides, libraries, args):
    """Inserts all rows with one statement, which for texts includes parsing them."""
    for side in sides:
        side.open_staged(data)
    rows = []
    for situation, index_first, compared in (("index created afterwards", False, sides),
                                             ("index created first", True, sides + libraries)):
        loads = alternate(compared, args.rounds, lambda side: load_once(data, side, index_first),
                          situation)
        rows += [{"side": side.label, "situation": situation, "cpu_s": np.median(own[:, 0]),
                  "index_mb": own[-1, 1] / MB, **ratio(own[:, 0], loads[0][:, 0])}
                 for side, own in zip(compared, loads)]
    for side in sides:
        side.server.stop()
    return rows


def fill(data, sides, rounds):
    """Inserts the rows in alternating rounds. Returns for each side the sorted seconds of the
    inserts."""
    for side in sides:
        side.open_staged(data)
        side.db.create_index(side.definition)
    latencies = {side.client(*sql.insert(side.data)): [] for side in sides}

    def insert(worker):
        count = min(data.rows // rounds + 1, data.rows - worker.position)
        latencies[worker].extend(worker.latencies(count=count))

    alternate(list(latencies), rounds, insert, "inserts")
    return [np.sort(seconds) for seconds in latencies.values()]


def inserts(data, sides, args):
    """Fills an empty index by single inserts, and then builds it anew."""
    times = fill(data, sides, args.rounds)
    builds = [side.timed(side.db.reindex)[0] for side in sides]
    return [{"side": side.label, "inserts": 1 / seconds.mean(), "longest_ms": 1e3 * seconds[-1],
             "build_s": build_s, "build_percent": 100 * seconds[-1] / build_s,
             "ratio": seconds.mean() / times[0].mean()}
            for side, seconds, build_s in zip(sides, times, builds)]


def measure(data, sides, args):
    if isinstance(sides[0], Tantivy) or {"gin", "keyed"} & sides[0].flags:
        raise Failure("the first side gives the exact distances, so it cannot be gin, keyed or "
                      "tantivy")
    libraries = [side for side in sides if isinstance(side, Tantivy)]
    sides = [side for side in sides if side not in libraries]
    if libraries and data.type != "tsvector":
        raise Failure("tantivy needs a set of texts")
    tables = {}
    methods = ("inverted", "gin") if data.type == "tsvector" else ("inverted", "hnsw")
    for side in sides:
        if side.method not in methods:
            raise Failure(f"{side.label}: {data.source} needs the index {' or '.join(methods)}")
        if "keyed" in side.flags and set(args.work) - {"search", "required", "build", "vacuum"}:
            raise Failure(f"{side.label}: keyed is only for search, required, build and vacuum")
        if "untuned" not in side.flags:  # the dimensions say nothing about the size of a vector
            side.settings.setdefault("maintenance_work_mem",
                                     server.build_memory(replace(data, dimensions=1000)))
    if set(args.work) - {"load", "inserts"}:
        for side in sides:
            side.open(data, ["tenant"] if "keyed" in side.flags else [])
            if "keyed" in side.flags:
                side.db.separate_tenants()
        if "build" in args.work:
            tables["build"] = build(sides, args)
        for side in sides:
            side.prepare_searches()
        if "search" in args.work:
            tables["search"] = search(sides, libraries, args)
        tables |= {work.__name__: work(sides, args)
                   for work in (filters, matches, counts, prefixes, vacuum)
                   if work.__name__ in args.work}
        if "required" in args.work:
            tables["required"] = required(sides, libraries, args)
        if "replace" in args.work:
            tables["replace"] = [replace_rows(side) for side in sides]
        for side in sides:
            side.server.stop()
    if "load" in args.work:
        tables["load"] = load(data, sides, libraries, args)
    if "inserts" in args.work:
        tables["inserts"] = inserts(data, sides, args)
    return tables
