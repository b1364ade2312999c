"""Data sets: reads vectors, streams their rows, and computes exact answers and recall."""
import gzip
import functools
import operator
import re
import zlib
from collections.abc import Iterable
from dataclasses import dataclass, replace
from pathlib import Path
from typing import NamedTuple

import numpy as np

from . import mixture, sentences
from .columns import Columns, not_numeric, read_columns
from .common import Failure, cache, debian_package, digest, progress, scratch
from .standard import E5, FASHION, MINILM, MPNET, QUERY_KINDS

SENTENCE_SETS = {  # model, and rows without --rows
    MINILM: ("minilm", None), E5: ("e5", 50_000), MPNET: ("mpnet", 25_000)}
COSINE_SETS = ("bible-1024", "debian-384", "imagenet-1280", "notes-384")
HDF5_METRICS = {"euclidean": "l2", "angular": "cosine", "dot": "ip"}
CHUNK = 25_000  # rows that are in memory at a time
PARTS = 10_000  # the columns `part` and `time` have the values 0 to PARTS - 1
TENANTS = 1000  # of a synthetic set
TIES = 90  # exact answers have this many more rows than k, in case their distances are equal
COMPARISONS = {"=": operator.eq, "<>": operator.ne, "<": operator.lt, ">=": operator.ge}
RANGE = "~"  # the operator of a Filter whose value is the width of a range


class Rows(NamedTuple):
    ids: np.ndarray
    vectors: np.ndarray
    columns: dict  # arrays by name, as columns.py describes them

    def column(self, name):
        return self.ids if name == "id" else self.columns[name]


class Filter(NamedTuple):
    name: str
    column: str
    operator: str
    value: int | float | None  # None: the value of the same column in the query's row
    also: "Filter | None" = None  # rows must pass this one, too

    @property
    def comparisons(self) -> list["Filter"]:
        return [self, *(self.also.comparisons if self.also else ())]

    @staticmethod
    def parse(text):
        """Accepts "none", a fraction of the rows, a comparison such as dictionary=query, a range
        such as time~0.01, or several of these with + between them."""
        if text == "none":
            return None
        if "+" in text:
            first, rest = map(Filter.parse, text.split("+", 1))
            if not first or not rest:
                raise Failure(f"{text} is not a filter")
            return first._replace(name=f"{first.name} and {rest.name}", also=rest)
        if re.fullmatch(r"0?\.\d+", text):
            return Filter(f"{100 * float(text):g} %", "part", "<", round(float(text) * PARTS))
        if match := re.fullmatch(r"(part|time)~(0?\.\d+)", text):
            column, fraction = match[1], float(match[2])
            return Filter(f"range of {column}, {100 * fraction:g} %", column, RANGE,
                          round(fraction * PARTS))
        match = re.fullmatch(r"(\w+)(=|<>|<|>=)(-?\d+(?:\.\d+)?|query)", text)
        if not match:
            raise Failure(f"{text} is not a filter")
        column, comparison, value = match.groups()
        return Filter(" ".join(match.groups()), column.lower(), comparison,
                      None if value == "query" else float(value) if "." in value else int(value))

    @property
    def range_starts(self) -> int:
        """The number of values at which the range can start. The query's `part` chooses one."""
        return PARTS + 1 - self.value

    def passes(self, rows, queries):
        """Returns a mask of the rows, or one such mask for each query."""
        others = self.also.passes(rows, queries) if self.also else True
        column = rows.column(self.column)
        if not_numeric(column) and (self.value is not None or self.operator not in ("=", "<>")):
            raise Failure(f"the filter {self.name} needs a column of numbers such as -1200.5 "
                          f"({not_numeric(column)}); texts allow only =query and <>query")
        if self.operator == RANGE:
            start = queries.column("part")[:, None] * self.range_starts // PARTS
            return (column >= start) & (column < start + self.value) & others
        value = queries.column(self.column)[:, None] if self.value is None else self.value
        # an empty cell is NULL in SQL, and passes no filter
        return (COMPARISONS[self.operator](np.ma.getdata(column), np.ma.getdata(value))
                & ~np.ma.getmask(column) & ~np.ma.getmask(value) & others)


def filter_columns(conditions: Iterable[Filter | None]) -> list[str]:
    """Returns the names of the columns that some Filters test, in alphabetical order."""
    return sorted({comparison.column for condition in conditions if condition
                   for comparison in condition.comparisons})


def part_of(ids):
    """Returns the column `part`, which looks random, for an id or an array of ids."""
    return (ids * 2654435761 % 2 ** 32 * PARTS) >> 32


def numbered(vectors, first_id=0, columns=None):
    """Returns Rows with consecutive ids. `part` is a hash of the id, unrelated to the vector."""
    ids = np.arange(first_id, first_id + len(vectors))
    part = part_of(ids)
    return Rows(ids, vectors, {"part": part, **(columns or {})})


@dataclass(frozen=True)
class DataSet:
    source: str  # name of the real set
    base: np.ndarray  # its rows
    base_columns: dict
    real_queries: Rows
    metric: str
    type: str
    k: int  # rows that a search returns
    rows: int
    period: int  # rows in which `time` rises by PARTS; it goes on rising in the rows of split()
    synthetic: bool  # whether the rows are drawn from a model of the real ones
    query_kind: str | None  # for a set of sentences, if --query-kind has chosen it
    with_distance: bool = False  # whether searches return the distance, too

    TEXT_BYTES = 0  # size of a text that each row has beside its vector

    @property
    def name(self):
        return (self.source + (f", {self.rows:,} synthetic rows" if self.synthetic else "")
                + (f", {QUERY_KINDS[self.query_kind]}" if self.query_kind else ""))

    @property
    def dimensions(self):
        return self.base.shape[1]

    @property
    def column_names(self):
        return list(self.real_rows(np.arange(0), 0).columns)

    def computed_columns(self, ids: np.ndarray) -> Columns:
        """Returns the columns other than `part` that are functions of the id."""
        return ({"time": ids * PARTS // self.period, "tenant": part_of(ids) % TENANTS}
                if self.synthetic else {})

    def completed(self, rows: Rows) -> Rows:
        """Returns Rows with the columns of this set. Synthetic rows have none of the real ones."""
        kept = {"part": rows.columns["part"]} if self.synthetic else rows.columns
        return rows._replace(columns=kept | self.computed_columns(rows.ids))

    def real_rows(self, chosen: np.ndarray | slice, first_id: int) -> Rows:
        return self.completed(numbered(self.base[chosen], first_id,
                                       {name: c[chosen] for name, c in self.base_columns.items()}))

    @property
    def float_columns(self):
        return [name for name, values in self.base_columns.items() if values.dtype == float]

    @functools.cached_property
    def source_key(self):
        chunks = (self.base[first:first + CHUNK] for first in range(0, len(self.base), CHUNK))
        return digest(self.base.shape, [zlib.crc32(array.tobytes())
                                        for array in (*chunks, *self.base_columns.values())])

    @property
    def key(self):
        """Identifies the rows in the cache."""
        return digest(self.source_key, self.rows, self.type, self.column_names,
                      self.synthetic and (mixture.KEY, self.period))

    @property
    def queries(self):
        return self.completed(self.real_queries)

    def further_queries(self):
        """Returns real rows in random order, for runs in which no query may repeat."""
        chosen = np.random.default_rng(1).permutation(len(self.base))[:CHUNK]
        return self.real_rows(chosen, len(self.queries.ids))

    @functools.cached_property
    def model(self) -> mixture.Mixture:
        return mixture.Mixture(self.base, self.source_key)

    def drawn_queries(self, ids: range) -> Iterable[Rows]:
        """Yields synthetic queries with these ids. None of them is a row of a synthetic set."""
        for first in ids[::CHUNK]:
            drawn = self.model.draw(min(CHUNK, ids.stop - first), seed=(first, 1))
            yield self.completed(numbered(drawn, first))

    def chunks(self, title, start=0):
        """Yields the Rows from number `start` on, a few at a time."""
        for chunk in progress(range(start - start % CHUNK, self.rows, CHUNK), title):
            first, end = max(chunk, start), min(chunk + CHUNK, self.rows)
            if self.synthetic:
                drawn = self.model.draw(CHUNK, seed=chunk)[first - chunk:end - chunk]
                yield self.completed(numbered(drawn, first))
            else:
                yield self.real_rows(slice(first, end), first)

    def split(self, extra):
        """Returns a set to start with, and one that has `extra` rows more."""
        if self.synthetic or self.rows + extra <= len(self.base):
            return self, replace(self, rows=self.rows + extra)
        if extra >= self.rows:
            raise Failure(f"{self.name} has only {self.rows:,} rows")
        return replace(self, rows=self.rows - extra), self

    def exact_answers(self, condition=None):
        return self.exact_answers_by_filter([condition])[condition]

    def exact_answers_by_filter(
            self, conditions: list[Filter | None]) -> dict[Filter | None, np.ndarray]:
        """Returns exact_answers() of this set, from the cache if possible."""
        for column in filter_columns(conditions):
            if column not in ("id", *self.column_names):
                raise Failure(f"{self.name} has no column {column}, only id, "
                              + ", ".join(self.column_names))
        key = self.key, self.queries.vectors.tobytes(), self.metric, self.k
        paths = {each: cache("answers") / f"{digest(*key, each)}.npy" for each in conditions}
        if missing := [each for each, path in paths.items() if not path.exists()]:
            for condition, answers in zip(missing, exact_answers(
                    self.chunks("exact answers"), self.queries, self.metric, self.k, missing)):
                draft = scratch() / "answers.npy"  # another run must not see a part of the file
                np.save(draft, answers)
                draft.rename(paths[condition])
        return {condition: np.load(path) for condition, path in paths.items()}


def read_fvecs(path):
    """Maps a file that has for each vector its dimensions as int32, and then float32 values."""
    words = np.memmap(path, np.int32, "r")
    return np.asarray(words).reshape(-1, words[0] + 1)[:, 1:].view(np.float32)


def read_directory(path):
    """Returns the rows and the queries of a directory, and the columns of both."""
    vectors = read_fvecs(path / "base.fvecs"), read_fvecs(path / "query.fvecs")
    columns = read_columns(path)
    for name, rows, values in zip(("base", "query"), vectors, columns):
        if wrong := {len(column) for column in values.values()} - {len(rows)}:
            raise Failure(f"{path / name}.tsv has {wrong.pop():,} rows after its header, but "
                          f"{name}.fvecs has {len(rows):,}")
    return *vectors, *columns


def convert(base, queries, vector_type):
    """Returns rows and queries with values that the type can store exactly."""
    if vector_type == "halfvec":
        return (vectors.astype(np.float16).astype(np.float32) for vectors in (base, queries))
    if vector_type == "vector":
        return base, queries
    if base.min() >= 0 and base.max() <= 255 and np.array_equal(base, np.rint(base)):
        return base - 128, np.clip(queries - 128, -128, 127)  # L2 distances do not change
    scale = 127 / np.abs(base).max()
    return np.rint(base * scale), np.clip(np.rint(queries * scale), -128, 127)


def with_common_direction(vectors, similarity):
    """Returns unit vectors that share a direction, as those of many embedding models do. Orthogonal
    vectors get this cosine."""
    direction = np.random.default_rng(1).normal(size=vectors.shape[1]).astype(np.float32)
    direction *= (similarity / (1 - similarity)) ** .5 / np.linalg.norm(direction)
    return comparable(comparable(vectors, "cosine") + direction, "cosine")


def fashion_mnist(part):
    """Returns the images of a file of Debian's package. A header of 16 bytes precedes them."""
    folder = debian_package("dataset-fashion-mnist") / "usr/share/datasets/fashion-mnist"
    with gzip.open(folder / f"{part}-images-idx3-ubyte.gz") as file:
        return np.frombuffer(file.read(), np.uint8, offset=16).reshape(-1, 784).astype(np.float32)


def read_set(path, args):
    """Returns the rows, the queries, the columns of both, and the metric or None."""
    if path.name in SENTENCE_SETS:
        model, rows = SENTENCE_SETS[path.name]
        return *sentences.read(model, args.rows or rows, args.query_kind or "sentences"), "cosine"
    if args.query_kind:
        raise Failure(f"only {', '.join(SENTENCE_SETS)} have several kinds of queries")
    if path.name == FASHION:
        return fashion_mnist("train"), fashion_mnist("t10k"), {}, {}, "l2"
    if path.is_file():
        import h5py  # only in the Python of .python-version

        with h5py.File(path) as file:
            base, queries = (np.asarray(file[name], np.float32) for name in ("train", "test"))
            return base, queries, {}, {}, HDF5_METRICS.get(file.attrs.get("distance"))
    return *read_directory(path), "cosine" if path.name in COSINE_SETS else "l2"


def find_file(name, args):
    """Returns the path of a file or directory in --data if it is there, and otherwise `name`."""
    path = Path(args.data or "") / name
    return path if path.exists() else Path(name)


def open_set(args):
    """Returns the DataSet that the command's options describe."""
    path = find_file(args.set, args)
    if not path.exists() and args.set not in (FASHION, *SENTENCE_SETS):
        raise Failure(f"there is no data set {args.set}: see --data")
    try:
        base, queries, base_columns, query_columns, metric = read_set(path, args)
    except (OSError, KeyError, ValueError) as error:
        raise Failure(f"cannot read the data set {args.set}: {error}") from None
    if base.ndim != 2 or base.shape[1:] != queries.shape[1:] or not (base.size and queries.size):
        raise Failure(f"{args.set} has rows of shape {base.shape} and queries of {queries.shape}")
    if not (args.metric or metric):
        raise Failure(f"the distance of {args.set} is not known: use --metric")
    if (args.rows or 0) > len(base):
        raise Failure(f"{args.set} has only {len(base):,} rows: see --synthetic")
    base, queries = base[:, :args.dimensions], queries[:args.queries, :args.dimensions]
    if args.similarity:
        base, queries = (with_common_direction(each, args.similarity) for each in (base, queries))
    base, queries = convert(base, queries, args.type)
    queries = numbered(queries, 0, {name: c[:args.queries] for name, c in query_columns.items()})
    name = (path.name.removesuffix(".hdf5")
            + (f"-first-{args.dimensions}" if args.dimensions else "")
            + (f"-similarity-{args.similarity:g}" if args.similarity else ""))
    rows = args.synthetic or args.rows or len(base)
    return DataSet(name, base, base_columns, queries, args.metric or metric, args.type, args.k,
                   rows, rows, bool(args.synthetic), args.query_kind, args.distance)


def comparable(vectors, metric):
    """Returns vectors whose inner product is the cosine, if that is the metric."""
    if metric != "cosine":
        return vectors
    return vectors / np.maximum(np.linalg.norm(vectors, axis=-1, keepdims=True), 1e-30)


def distances(queries, vectors, metric):
    """Returns the matrix of distances, in the precision of the arguments. L2 is squared."""
    matrix = comparable(-queries, metric) @ comparable(vectors, metric).T
    if metric == "l2":
        matrix *= 2
        matrix += (vectors ** 2).sum(axis=1)
        matrix += (queries ** 2).sum(axis=1)[:, None]
    elif metric == "cosine":
        matrix += 1
    return matrix


def exact_answers(chunks, queries, metric, k, conditions=(None,)):
    """Compares each query with all rows. Returns for each Filter and each query the ids of the rows
    that are not farther away than the k-th nearest, padded with -1."""
    width = k + TIES
    shape = len(conditions), len(queries.ids), width
    all_nearest, all_ids = np.full(shape, np.inf), np.full(shape, -1)
    for rows in chunks:
        # single precision finds the candidates, and double precision sorts them
        rough = distances(queries.vectors, rows.vectors, metric)
        for condition, nearest, ids in zip(conditions, all_nearest, all_ids):
            promising = rough < nearest[:, -1:].astype(np.float32)
            if condition:
                promising &= condition.passes(rows, queries)
            for query in np.flatnonzero(promising.any(axis=1)):
                found = np.flatnonzero(promising[query])
                if len(found) > width:
                    found = found[np.argpartition(rough[query, found], width)[:width]]
                exact = distances(queries.vectors[[query]].astype(float),
                                  rows.vectors[found].astype(float), metric)[0]
                merged = np.concatenate((nearest[query], exact))
                order = np.argsort(merged, kind="stable")[:width]
                nearest[query] = merged[order]
                ids[query] = np.concatenate((ids[query], rows.ids[found]))[order]
    kth = all_nearest[:, :, [k - 1]]
    rounding = 1e-6 * (1 if metric == "cosine" else np.abs(kth))  # of float32 arithmetic
    return np.where(all_nearest <= kth + rounding, all_ids, -1)


def recall(exact, answers, k):
    """Returns the fraction of the k nearest rows that are in the answers."""
    correct = [set(ids[ids >= 0].tolist()) for ids in exact]
    found = sum(len(ids.intersection(answer)) for ids, answer in zip(correct, answers))
    return found / max(1, sum(min(k, len(ids)) for ids in correct))
