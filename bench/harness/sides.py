"""Sides: the systems and indexes that a run compares. ../README.md describes how to name them."""
import contextlib
import copy
import fcntl
import functools
import itertools
import json
import re
import time

import numpy as np

from . import install, server, sql, vectors
from .common import CPUS, MB, ROOT, Failure, Unavailable, cache, digest, say, scratch
from .vectors import RANGE, Filter
from .worker import Worker, pin

STEPS = (1, 2, 3, 4, 6, 8, 10, 15, 20, 30, 40, 60, 80, 120, 160, 240, 320, 480, 640, 1000)
IVF_STEPS = (*STEPS, 1500, 2000, 3000)
SETTINGS = {"hnsw": "hnsw.ef_search", "ivfflat": "hnswc.leaves", "btree": "", "inverted": "",
            "gin": ""}
FLAGS = {*SETTINGS, "untuned", "included", "keyed", "plain", "reuse", "grown", "halfvec"}
# The defaults of pgvector 1.0, for the package of 0.8.
PGVECTOR_DEFAULTS = {"hnsw.iterative_scan": "strict_order", "hnsw.max_scan_tuples": 20000}
RENAMED_METHODS = {("hnswc_pgvector", "hnsw"): "hnswc", ("hnswc_pgvector", "ivfflat"): "hnswc_ivf"}
LOADING = {**server.TUNED, "wal_level": "minimal", "max_wal_senders": 0}


def split_words(text):
    """Splits a text at the commas that are outside of parentheses."""
    words = []
    for part in text.split(","):
        if words and words[-1].count("(") > words[-1].count(")"):
            words[-1] += "," + part
        else:
            words.append(part)
    return words


class Side:
    """A side is a context manager that ends its processes."""

    def __init__(self, text, common_words=()):
        self.engine, *words = split_words(text)
        self.flags = {word for word in (*common_words, *words) if "=" not in word}
        self.options = dict(word.split("=", 1) for word in (*common_words, *words) if "=" in word)
        self.label = self.options.pop("label", text.replace(",", " "))
        if self.flags - FLAGS:
            raise Failure(f"{text}: unknown word {', '.join(self.flags - FLAGS)}")
        self.data = None
        self.workers = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop_workers()

    def start_worker(self, *command):
        self.workers.append(Worker(*command))
        return self.workers[-1]

    def stop_workers(self):
        while self.workers:
            self.workers.pop().close()


class Postgres(Side):
    """hnswc or pgvector, in a server of its own."""

    def __init__(self, text, common_words, pg_config):
        super().__init__(text, common_words)
        self.installation = self.install(pg_config)
        self.method = next((method for method in SETTINGS if method in self.flags), "hnsw")
        self.cast = "halfvec" if "halfvec" in self.flags else None
        self.memory_limit = parse_size(self.options.pop("memory", "0MB"))
        self.keys = list(filter(None, self.options.pop("keyed", "").split("+")))
        self.flags |= {"keyed"} if self.keys else set()
        names = server.setting_names(self.installation.bindir)
        self.given_settings = {name: self.options.pop(name) for name in list(self.options)
                               if "." in name or name in names}
        self.settings = ((PGVECTOR_DEFAULTS if self.engine == "pgvector" else {})
                         | ({} if "untuned" in self.flags else server.TUNED) | self.given_settings)
        self.server = self.db = self.lock = None
        self.definition = None  # of the vector index
        self.own_settings = []  # names of the extension's settings, known once the server has run

    def install(self, pg_config):
        name, _, commit = self.engine.partition("@")
        return (install.pgvector() if name == "pgvector" else
                install.hnswc_pgvector(commit) if name == "hnswc_pgvector" else
                install.hnswc(pg_config, commit))

    def __exit__(self, *_):
        self.stop_workers()
        if self.server:
            self.server.stop()

    def describe(self):
        return {"side": self.label, "engine": self.engine.partition("@")[0],
                "version": self.installation.version, "postgres": self.installation.postgres,
                "settings": self.settings | self.limited_settings}

    @property
    def limited_settings(self):
        """The settings that replace the side's own under its memory limit."""
        return ({"shared_buffers": f"{self.memory_limit // 4 // MB}MB", "huge_pages": "off"}
                if self.memory_limit else {})

    def restart(self, settings=None, memory_limit=None):
        """Starts the server with the side's settings, and these in addition."""
        self.stop_workers()
        if not self.own_settings:
            self.server.start(self.installation.settings)
            db = sql.Database(self.server.conninfo, self.data)
            db.execute(f"LOAD '{self.installation.extension}'")
            self.own_settings = db.extension_settings()
        settings = self.installation.settings | self.settings | (settings or {})
        self.server.start(self.translate(settings), memory_limit)
        self.db = sql.Database(self.server.conninfo, self.data)

    def setting_name(self, name):
        """Returns the side's name of a setting, whose prefix can differ between commits."""
        same = [own for own in self.own_settings if own.partition(".")[2] == name.partition(".")[2]]
        return same[0] if len(same) == 1 else name

    def has_setting(self, name):
        return "." not in name or self.setting_name(name) in self.own_settings

    def translate(self, settings):
        return {self.setting_name(name): value for name, value in settings.items()}

    def create_cluster(self, chunks):
        self.server.create()
        self.restart(LOADING)
        self.db.create_items(self.installation.extension, chunks, "plain" in self.flags)

    def open(self, data, filter_columns=()):
        """Starts a server with the rows of a set, in a cached cluster if there is one."""
        self.define(data, filter_columns)
        self.server = server.Server(self.installation.bindir, self.lock_cluster())
        loaded = self.server.directory / "loaded"
        if not loaded.exists():
            self.create_cluster(data.chunks(f"{self.label}: loading"))
            self.db.checkpoint()
            loaded.touch()
        self.restart()
        self.db.load("queries", [data.queries])
        indexed = [] if self.flags & {"included", "keyed"} else filter_columns
        self.db.set_btree_indexes(indexed)

    def open_empty(self, data):
        """Starts a server with an empty table, in a temporary cluster."""
        self.define(data, ())
        self.server = server.Server(self.installation.bindir, scratch())
        self.create_cluster([])

    def open_staged(self, data):
        """Like open_empty(), but the rows of the set are in the table `staging`."""
        self.open_empty(data)
        self.db.load("staging", data.chunks(f"{self.label}: loading"))
        self.restart()

    def define(self, data, filter_columns):
        self.data = data
        if "untuned" not in self.flags:
            self.settings.setdefault("maintenance_work_mem", server.build_memory(data))
        if "keyed" in self.flags:
            self.keys = self.keys or list(filter_columns)
        self.definition = self.index_definition(filter_columns)

    def index_definition(self, filter_columns):
        method = RENAMED_METHODS.get((self.installation.extension, self.method), self.method)
        return sql.index_definition(
            self.data, method, self.options, self.keys,
            filter_columns if "included" in self.flags else (), self.cast)

    @property
    def index_marker(self):
        """Name of the file that exists beside a cluster while that has the side's index."""
        builder = digest(self.installation.code_key, self.settings)
        return f"index-{digest(self.definition)}-{builder}"

    @property
    def usable_markers(self):
        """Pattern for the markers of the indexes that the side may search."""
        return f"index-{digest(self.definition)}-*" if "reuse" in self.flags else self.index_marker

    def lock_cluster(self):
        """Returns the directory of a cluster that no other side or run uses. Prefers one that has
        the side's index."""
        key = digest(self.data.key, self.installation.catalog_key,
                     sorted(self.flags & {"plain", "grown"}))
        parent = cache("clusters") / f"{self.data.source}-{self.data.rows}-{self.method}-{key}"
        with_index = [file.parent for file in parent.glob(f"*/{self.usable_markers}")]
        for directory in itertools.chain(with_index, (parent / str(n) for n in itertools.count())):
            directory.mkdir(parents=True, exist_ok=True)
            self.lock = (directory / "lock").open("w")
            with contextlib.suppress(BlockingIOError):
                fcntl.flock(self.lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                return directory

    def fork(self, label):
        """Returns a side with a temporary copy of the cluster. Both servers are stopped."""
        self.stop_workers()
        other = copy.copy(self)
        other.label, other.workers, other.server = label, [], self.server.copy()
        return other

    def timed(self, action):
        """Calls action(). Returns its seconds, and the CPU seconds of the server."""
        start, cpu_start = time.perf_counter(), self.server.cpu_seconds()
        action()
        return time.perf_counter() - start, self.server.cpu_seconds() - cpu_start

    def build(self):
        """Builds the index. Returns its seconds, CPU seconds and bytes."""
        say(f"{self.label}: building the index")
        for file in self.server.directory.glob("index-*"):
            file.unlink()
        self.db.drop_index()
        create = self.db.grow_index if "grown" in self.flags else self.db.create_index
        times = self.timed(lambda: create(self.definition))
        self.db.checkpoint()
        (self.server.directory / self.index_marker).touch()
        return *times, self.db.index_bytes()

    def prepare_searches(self):
        """Builds the index unless the cluster has it, and then applies the memory limit."""
        if self.method != "btree" and not any(self.server.directory.glob(self.usable_markers)):
            self.build()
            self.restart()  # searches are 10 % slower in the buffers that a build leaves
        self.limit_memory()

    def limit_memory(self):
        if self.memory_limit:
            self.restart(self.limited_settings, self.memory_limit)

    @property
    def beam_setting(self):
        """The setting that trades speed for recall. Probes are counted in the option `lists`."""
        in_lists = "lists" in self.options or self.engine == "pgvector"
        return "ivfflat.probes" if self.method == "ivfflat" and in_lists else SETTINGS[self.method]

    def client(self, parameters, statement, settings=None, protocol="prepared"):
        """Returns a Worker that runs a statement. Its greeting is the id of its backend."""
        settings = self.translate(settings or {})
        options = " ".join(f"-c {name}={value}" for name, value in settings.items())
        worker = self.start_worker(install.client(), f"{self.server.conninfo} options='{options}'",
                                   parameters, statement, self.setting_name(self.beam_setting),
                                   protocol)
        pin(int(worker.greeting[0]))
        return worker

    def searcher(self, condition=None, settings=None):
        """Returns a Worker that runs the queries, or None if the side cannot use the Filter."""
        settings = {"enable_seqscan": self.settings.get("enable_seqscan", "off"), **(settings or {})}
        if self.method == "btree":
            settings["plan_cache_mode"] = "force_generic_plan"
            return None if condition else self.client(*sql.btree_lookup(self.data), settings)
        if self.keys and not self.has_keys_for(condition):
            return None
        return self.client(*sql.search(self.data, condition, self.cast),
                           settings | self.filter_settings(condition))

    def has_keys_for(self, condition: Filter | None) -> bool:
        """Returns True if a Filter has the conditions that the index's key columns require, and
        tests no other column."""
        operators = ("=", "<", ">=", RANGE) if self.method == "ivfflat" else ("=",)
        required = self.keys[:1] if self.method == "ivfflat" else self.keys
        tested = {comparison.column for comparison in (condition.comparisons if condition else ())
                  if comparison.operator in operators}
        return set(required) <= tested <= set(self.keys)

    def filter_settings(self, condition):
        """Returns the settings without which a search with the Filter would find too few rows."""
        name = "ivfflat.iterative_scan"
        needed = condition and self.engine == "pgvector" and self.method == "ivfflat"
        return {name: self.settings.get(name, "relaxed_order")} if needed else {}

    def beam_width_series(self):
        """Returns lists of values of the search's parameter, each with increasing recall."""
        if self.method == "ivfflat" and self.keys:
            return [["default"]]  # it reads all leaves of the keys
        return [IVF_STEPS if self.method == "ivfflat" else [s for s in STEPS if s >= self.data.k]]


class Installed(Postgres):
    """Any index for pgvector's types whose extension is installed in the server."""
    REQUIRED = {"extension", "index", "vary"}

    def __init__(self, text, common_words, pg_config):
        super().__init__(text, common_words, pg_config)
        if self.options.keys() != self.REQUIRED or self.flags - {"untuned", "plain", "grown"}:
            raise Failure(f"{text}: write the options and columns of the index into index=")
        if not any(word.startswith("label=") for word in split_words(text)):
            self.label = re.match(r"\w*", self.options["index"])[0]
        self.own_settings = [self.beam_setting]  # its library may have any name

    def install(self, pg_config):
        if missing := self.REQUIRED - self.options.keys():
            raise Failure(f"a side `installed` needs {'= and '.join(sorted(missing))}=")
        return install.installed(pg_config, self.options["extension"])

    def describe(self):
        return super().describe() | {"engine": self.installation.extension}

    def index_definition(self, filter_columns):
        return self.options["index"]

    @property
    def beam_setting(self):
        return self.options["vary"]

    def prepare_searches(self):
        """Also fails for two mistakes that would give plausible, but wrong figures."""
        super().prepare_searches()
        if not self.db.search_uses_index():
            raise Failure(f"{self.label}: the index does not serve the metric {self.data.metric}")
        if self.beam_setting not in self.db.extension_settings():
            raise Failure(f"{self.label}: there is no setting {self.beam_setting}")

    def beam_width_series(self):
        return [STEPS]


class Library(Side):
    """A library in a process of its own. A subclass has `command` and arguments()."""
    memory_limit = 0

    def __init__(self, text):
        super().__init__(text)
        if self.flags or self.options.keys() - {"threads", *self.OPTIONS}:
            raise Failure(f"{self.engine} has only the options threads, {', '.join(self.OPTIONS)}")

    def open(self, data, filter_columns=()):
        self.data, self.filter_columns = data, filter_columns

    @functools.cached_property
    def files(self):
        """Files of the rows and the queries."""
        directory = scratch()
        for name, chunks in (("rows", self.data.chunks(f"{self.label}: loading")),
                             ("queries", [self.data.queries])):
            with (directory / name).open("wb") as file:
                for rows in chunks:
                    file.write(vectors.comparable(rows.vectors, self.data.metric).tobytes())
        return directory / "rows", directory / "queries"

    def build(self):
        files = self.files
        say(f"{self.label}: building the index")
        self.stop_workers()
        metric = self.COSINE if self.data.metric == "cosine" else self.data.metric
        worker = self.start_worker(*self.command, *files, self.data.dimensions, metric, self.data.k,
                                   self.options.get("threads", len(CPUS)), *self.arguments())
        return tuple(map(json.loads, worker.greeting))

    def prepare_searches(self):
        self.build()

    def searcher(self, condition=None):
        return None if condition else self.workers[0]

    def describe(self):
        return {"side": self.label, "engine": self.engine, "version": self.version,
                "arguments": self.arguments()}

    def beam_width_series(self):
        return [[step for step in STEPS if step >= self.data.k]]


class Hnswlib(Library):
    method = "hnsw"
    OPTIONS = ("m", "ef_construction")
    COSINE = "ip"  # the fastest metric that orders normalised vectors as the cosine does

    def __init__(self, text):
        super().__init__(text)
        self.command = [install.hnswlib_peer()]
        self.version = install.debian_version("libhnswlib-dev")

    def arguments(self):
        return [self.options.get("m", 16), self.options.get("ef_construction", 64)]


class Faiss(Library):
    method = "ivfflat"
    OPTIONS = ("lists", "pq")
    COSINE = "l2"  # product quantization estimates this better than the inner product

    def __init__(self, text):
        super().__init__(text)
        environment = install.conda_environment("faiss")
        self.command = [environment / "bin/python", "-I", ROOT / "bench/faiss_peer.py"]
        self.version = install.conda_version(environment, "faiss")

    def arguments(self):
        lists = self.options.get("lists", round(2 * self.data.rows ** .5))
        codes = self.options.get("pq", f"{self.data.dimensions // 2}x4fs")
        return [f"IVF{lists},PQ{codes},RFlat"]

    def beam_width_series(self):
        """One series of probes for each number of re-ranked rows."""
        return [[f"{probes}x{factor}" for probes in STEPS]
                for factor in (2, 4, 6, 8, 12, 16, 32, 64)]


class SymphonyQg(Library):
    method = "hnsw"
    version = "0.11.1"
    OPTIONS = {"degree": 32, "ef_construction": 200}  # with defaults
    COSINE = "l2"

    def __init__(self, text: str) -> None:
        super().__init__(text)
        environment = install.pypi_environment("rabitqlib", self.version)
        self.command = [environment / "bin/python", "-I", ROOT / "bench/symphonyqg_peer.py"]

    def arguments(self) -> list[int]:
        return [self.options.get(name, default) for name, default in self.OPTIONS.items()]


class Qdrant(Library):
    """Qdrant's embedded engine, with a payload index for each column of the filters."""
    method = "hnsw"
    version = "0.10.0"
    OPTIONS = {"m": 16, "ef_construction": 100, "bits": 4, "oversampling": 2}  # with defaults
    COSINE = "cosine"

    def __init__(self, text):
        super().__init__(text)
        environment = install.pypi_environment("qdrant-edge-py", self.version)
        self.command = [environment / "bin/python", "-I", ROOT / "bench/qdrant_peer.py"]

    def arguments(self):
        return [self.options.get(name, default) for name, default in self.OPTIONS.items()]

    @functools.cached_property
    def files(self):
        """Files of the rows, the queries, and the filters' columns of both."""
        def columns(chunks):
            values = {name: [] for name in self.filter_columns}
            for rows in chunks:
                for name in values:
                    values[name] += rows.column(name).tolist()
            return values

        path = scratch() / "columns"
        path.write_text(json.dumps({"rows": columns(self.data.chunks(f"{self.label}: columns")),
                                    "queries": columns([self.data.queries])}))
        return *super().files, path

    def searcher(self, condition=None):
        if not condition:
            return self.workers[0]
        prefix = ""
        for comparison in condition.comparisons:
            column = self.data.queries.column(comparison.column)
            if (column.dtype == float or np.ma.isMA(column) or isinstance(comparison.value, float)
                    or comparison.operator == RANGE):
                return None  # the peer only has single comparisons of integers without nulls
            value = "query" if comparison.value is None else comparison.value
            prefix += f"{comparison.column}:{comparison.operator}:{value}:"
        return self.workers[0].with_prefix(prefix)


class Tantivy(Side):
    """A library for keyword search. Unlike a Library, it takes texts instead of vectors."""
    memory_limit = 0
    version = "0.27.0"

    def __init__(self, text):
        super().__init__(text)
        if self.flags or self.options:
            raise Failure("tantivy has no options")
        self.python = install.pypi_environment("tantivy", self.version) / "bin/python"

    def describe(self):
        return {"side": self.label, "engine": self.engine, "version": self.version}

    def start(self, data, queries=()):
        """Returns a Worker that has indexed the texts of a SparseSet, and runs these queries."""
        file = scratch() / "queries"
        file.write_text("\n".join(queries))
        stop_words = [install.english_stop_words()] if data.language == "english" else []
        return self.start_worker(self.python, "-I", ROOT / "bench/tantivy_peer.py", data.base, file,
                                 data.k, scratch(), *stop_words)

    def load(self, data):
        """Indexes the texts. Returns the CPU seconds, and the bytes of the index."""
        _, cpu_seconds, size = self.start(data).greeting
        self.stop_workers()
        return float(cpu_seconds), int(size)


LIBRARIES = {"hnswlib": Hnswlib, "faiss": Faiss, "symphonyqg": SymphonyQg, "qdrant": Qdrant,
             "tantivy": Tantivy}


def parse_size(text):
    match = re.fullmatch(r"(\d+)([MG])B", text)
    if not match:
        raise Failure(f"{text} is not a size such as 256MB")
    return int(match[1]) * MB * (1024 if match[2] == "G" else 1)


def create(args, stack):
    """Returns the sides that the command names. The ExitStack ends their processes."""
    engines = [re.split("[,@]", text)[0] for text in args.sides]
    pg_config = install.system_pg_config()
    if args.conda or {"pgvector", "hnswc_pgvector"} & set(engines):
        try:
            pg_config = install.conda_pg_config()
        except Unavailable as reason:
            say(f"using the system's PostgreSQL: {reason}")
    common_words = split_words(args.all) if args.all else ()
    is_basic = args.command in ("search", "build", "changes")
    sides = []
    for text, engine in zip(args.sides, engines):
        try:
            if engine in ("hnswc", "hnswc_pgvector", "pgvector"):
                sides.append(stack.enter_context(Postgres(text, common_words, pg_config)))
            elif engine == "installed" and is_basic:
                sides.append(stack.enter_context(Installed(text, common_words, pg_config)))
            elif engine in args.libraries:
                sides.append(stack.enter_context(LIBRARIES[engine](text)))
            else:
                raise Failure(f"{text} cannot be a side of this measurement")
        except Unavailable as reason:
            say(f"skipping {text}: {reason}")
    if not sides or len({side.label for side in sides}) < len(sides):
        raise Failure("a run needs sides, with different names: see label= in bench/README.md")
    if not is_basic and any(side.memory_limit or "halfvec" in side.flags for side in sides):
        raise Failure("only `search`, `build` and `changes` accept the words memory= and halfvec")
    return sides
