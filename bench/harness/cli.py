"""Measures hnswc and compares it with other systems. bench/README.md has examples."""
import argparse
import contextlib
import fnmatch
import importlib
import os
import re
import signal
import subprocess
import sys
import time

from . import install, report, results, standard
from .common import ROOT, Failure, say

SIDES_HELP = ("ENGINE[,WORD]...: hnswc, hnswc@COMMIT, hnswc_pgvector, pgvector, installed, "
              "hnswlib, faiss, symphonyqg, qdrant or tantivy, with words such as ivfflat, untuned, "
              "included, m=32, maintenance_work_mem=64MB, memory=256MB")
VECTOR_LIBRARIES = ("hnswlib", "faiss", "symphonyqg", "qdrant")
RECALLS = (.9, .95, .99)


def checked(convert, is_valid, expected):
    """Returns a type for argparse that accepts only some values."""
    def parse(text):
        with contextlib.suppress(ValueError):
            if is_valid(value := convert(text)):
                return value
        raise argparse.ArgumentTypeError(f"{text} is not {expected}")
    return parse


COUNT = checked(int, lambda number: number > 0, "a positive integer")
RECALL = checked(float, lambda recall: 0 < recall <= 1, "a fraction such as 0.95")
PERCENT = checked(float, lambda percent: percent > 0, "a positive number")
NAME = checked(str, lambda name: re.fullmatch(r"[\w.-]+", name), "a name without a directory")


def add_measurement(commands, name, function, text, libraries=(), sides=("hnswc",)):
    """Adds a subcommand that calls MODULE.FUNCTION(data, sides, args) for its tables."""
    parser = commands.add_parser(name, help=text, description=text, allow_abbrev=False)
    parser.set_defaults(function=function, libraries=libraries, beam_widths=None)
    option = parser.add_argument
    option("set", nargs="?", default=standard.FASHION,
           help="name of a set in --data, a directory with base.fvecs, or an HDF5 file "
                "(default: %(default)s)")
    option("sides", nargs="*", default=sides, metavar="side", help=SIDES_HELP)
    option("--all", metavar="WORDS", help="words for all sides that are in PostgreSQL")
    option("--conda", action="store_true", help="use conda-forge's PostgreSQL, as with pgvector")
    option("--save", type=NAME, metavar="NAME", help="write the result to bench/results/NAME.json")
    option = parser.add_argument_group("data").add_argument
    option("--data", default=os.environ.get("HNSWC_BENCH_DATA"), metavar="DIR",
           help="directory of the sets (default: $HNSWC_BENCH_DATA)")
    option("--rows", type=COUNT, help="use only the first rows")
    option("--synthetic", type=COUNT, metavar="ROWS", help="use rows drawn from a model of the set")
    option("--dimensions", type=COUNT, help="use only the first dimensions")
    option("--similarity", type=checked(float, lambda value: 0 < value < 1, "between 0 and 1"),
           help="add a common direction, so that unrelated rows have about this cosine")
    option("--type", choices=("vector", "halfvec", "int8vec"), default="vector")
    option("--metric", choices=("l2", "cosine", "ip"), help="default: that of the set")
    option("--queries", type=COUNT, default=1000, help="maximum number (default: %(default)s)")
    option("--query-kind", choices=standard.QUERY_KINDS,
           help="for the sets of sentences: other sentences (the default), questions, or short "
                "queries of two to six words")
    option("--distance", action="store_true", help="searches return the distance, too")
    option("-k", type=COUNT, default=10, help="LIMIT of the searches (default: %(default)s)")
    return parser


def add_timing(parser, rounds=15, seconds=.2, recalls=RECALLS):
    """Adds the options whose default is not None."""
    for name, default, text, keywords in (
            ("--rounds", rounds, "alternating rounds", {"type": COUNT}),
            ("--seconds", seconds, "time for each point in a round", {"type": float}),
            ("--recall", recalls, "recalls to compare at", {"type": RECALL, "nargs": "+"})):
        if default is not None:
            parser.add_argument(name, default=default, help=text + " (default: %(default)s)",
                                **keywords)
    return parser.add_argument


def create_parser():
    parser = argparse.ArgumentParser("bench/run", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True, metavar="SUBCOMMAND")

    summary = add_measurement(commands, "summary", "summary.measure", "all kinds of work",
                              sides=("hnswc,label=hnswc hnsw", "hnswc,ivfflat",
                                     "pgvector,label=pgvector hnsw"))
    add_timing(summary, 7, .1, None)
    summary.set_defaults(set=standard.MINILM, queries=500, distance=True)

    option = add_timing(add_measurement(commands, "search", "search.measure",
                                        "QPS against recall, also with filters", VECTOR_LIBRARIES))
    option("--filter", nargs="+", default=["none"],
           help="none, a fraction such as 0.01, a comparison such as dictionary=query, a range "
                "such as part~0.01, or several of these, as in category=1+0.4")
    option("--beam-widths", nargs="+", help="values of ef_search, leaves or probes (default: all)")

    situations = add_measurement(commands, "situations", "situations.measure",
                                 "CPU time of a search on a standby, in a new connection, etc.")
    situations.set_defaults(queries=300)
    option = add_timing(situations, 9, None, None)
    option("--only", nargs="+", metavar="SITUATION", help="see bench/README.md (default: all)")
    option("--filter", nargs="+", default=["none"], help="as for search, in each situation")
    option("--recall", type=RECALL, help="compare at this recall, not with default settings")
    option("--count", type=COUNT, default=100, help="queries in a round (default: %(default)s)")

    cloud = add_measurement(commands, "cloud", "cloud.measure",
                            "reads and waiting on a simulated cloud disk, with little memory")
    cloud.set_defaults(set=standard.MINILM, queries=400, distance=True)
    option = cloud.add_argument
    option("--memory", type=PERCENT, nargs="+", default=[40, 8], metavar="PERCENT",
           help="shared_buffers, relative to the size of the vectors (default: %(default)s)")
    option("--work", nargs="+",
           help="also cold-tenant, vacuum-10%% and reindex (default: %(default)s)",
           default=["search", "limit-100", "filter-10%", "filter-1%", "insert", "update",
                    "vacuum-0.1%"])
    option("--recall", type=RECALL, help="search at this recall, not with default settings")
    option("--count", type=COUNT, default=30,
           help="statements that each figure is the mean of (default: %(default)s)")

    battery = add_measurement(commands, "battery", "battery.measure",
                              "recall, CPU time, reads and size in many cases; the set is a "
                              "pattern for their names, such as 'hnsw-*'")
    add_timing(battery, 3, None, None)
    battery.set_defaults(set="*", queries=500)

    option = add_timing(add_measurement(commands, "build", "writes.measure_builds",
                                        "time and size of index builds", VECTOR_LIBRARIES),
                        3, None, None)
    option("--cores", type=COUNT, help="also estimate the time of each phase with this many cores")

    option = add_timing(add_measurement(commands, "changes", "writes.measure_changes",
                                        "inserts, their WAL, VACUUM, searches after it, updates"))
    option("--inserts", type=COUNT, default=6000, help="rows to insert (default: %(default)s)")
    option("--delete", type=float, default=.2, metavar="FRACTION",
           help="rows to delete; 0 skips VACUUM and searches (default: %(default)s)")
    option("--filter", default="none",
           help="as for search; its columns get B-trees, or are the keys of a side that is keyed")
    option("--beam-widths", nargs="+", help="as for search")

    runbook = add_measurement(commands, "runbook", "runbook.measure",
                              "recall, CPU time and size under a runbook of inserts and deletes")
    runbook.set_defaults(queries=200)
    runbook.add_argument("--file", default="final_runbook.yaml",
                         help="a runbook of big-ann-benchmarks: its path, or its name in --data "
                              "(default: %(default)s)")

    option = add_timing(add_measurement(commands, "profile", "profile.measure",
                                        "time of a search by source directory"), None, 10, [.95])
    option("--filter", default="none", help="as for search")

    filtered = add_measurement(commands, "selectivity", "selectivity.measure",
                               "CPU time with the filters and the table of VectorDBBench")
    add_timing(filtered, 3, None, (.95, .99))
    filtered.set_defaults(k=100, queries=50)

    joined = add_measurement(commands, "joins", "joins.measure",
                             "CPU time of searches that are filtered by other tables",
                             sides=("hnswc", "pgvector"))
    add_timing(joined, 3, .05, None)
    joined.set_defaults(queries=10)

    texts = add_measurement(commands, "max-sim", "max_sim.measure",
                            f"documents with many vectors; the set is {standard.COLBERT}, or a "
                            "directory with base.npz and query.npz",
                            sides=("hnswc,ivfflat",))
    add_timing(texts, 10, None, None)("--beam-widths", nargs="+", help="values of hnswc.leaves")
    texts.set_defaults(set=standard.COLBERT, type="halfvec", queries=100,
                       beam_widths=["default", "20", "40", "80", "160"])

    sparse = add_measurement(commands, "sparse", "sparse.measure",
                             "keyword search and sparse vectors; the set is sentences, passages, "
                             "ties, or a directory with base.tsv and query.tsv",
                             libraries=("tantivy",), sides=("hnswc,inverted",))
    option = add_timing(sparse, 5, None, None)
    option("--work", nargs="+", default=["search"], help="default: %(default)s",
           choices=("search", "filters", "matches", "counts", "prefixes", "required", "build",
                    "replace", "vacuum", "load", "inserts"))
    option("--exact-queries", type=COUNT, default=20,
           help="queries of each kind that also run without an index (default: %(default)s)")
    option("--language", choices=("english", "simple"), default="english",
           help="of the text search; simple keeps stop words (default: %(default)s)")
    sparse.set_defaults(set="sentences", queries=100, metric="ip")

    both_indexes = ("hnswc", "hnswc,ivfflat")
    option = add_timing(add_measurement(commands, "scores", "scores.measure",
                                        "scores and groups, against their exact plans",
                                        sides=both_indexes), 5, 1, None)
    option("--boost", default="part", metavar="COLUMN",
           help="rows with small values get a boost (default: %(default)s)")
    option("--weights", nargs="+", type=float, default=[.02, .05, .1, .2, .9],
           help="of the boost; the similarity has the rest (default: %(default)s)")
    option("--group", default="id/8", metavar="EXPRESSION",
           help="an integer that rows are grouped by (default: %(default)s)")

    add_timing(add_measurement(commands, "costs", "costs.measure", "constants of the cost model",
                               sides=both_indexes), recalls=None)
    add_timing(add_measurement(commands, "check-synthetic", "search.check_synthetic",
                               "whether synthetic rows are as hard to search as real ones",
                               sides=both_indexes), None, None)

    option = commands.add_parser("standard", help="the results of the generated tables").add_argument
    option("names", nargs="*", default=["*"], help="only these results; * is a wildcard")
    option("--large", action="store_true", help="measure large tables instead; their sets are "
                                                "not published, and have to be in $HNSWC_BENCH_DATA")
    option("--list", action="store_true", help="only print the commands")
    option = commands.add_parser("report", help="update the documents from results").add_argument
    option("--check", action="store_true", help="change nothing, and fail if they differ")
    commands.add_parser("show", help="print and plot a result").add_argument("file")
    return parser


def install_packages():
    install.enter_python_environment(install.PINNED_PYTHON)
    if subprocess.run([ROOT / "test/tools/deps", "server", "bench"], check=False).returncode:
        raise Failure("the packages of the benchmark are not installed")


def measure(args, words):
    import psycopg  # not at the top: install_packages() installs what these imports need

    from . import sides, vectors

    module, function = args.function.split(".")
    module = importlib.import_module("." + module, __package__)
    function = getattr(module, function)
    data = getattr(module, "open_set", vectors.open_set)(args)
    with contextlib.ExitStack() as stack:
        created = sides.create(args, stack)
        try:
            tables = function(data, created, args)
        except psycopg.Error as error:
            raise Failure(f"PostgreSQL: {error}") from None
    report.show(results.write(args.save, words, data, created, tables))


def run_standard(args):
    """Runs each measurement in a process of its own. A failure does not stop the others."""
    start, failed = time.monotonic(), []
    commands = standard.LARGE if args.large else standard.STANDARD
    for pattern in args.names:
        if not fnmatch.filter(commands, pattern):
            raise Failure(f"no measurement is named {pattern}: see --list and --large")
    for name, command in commands.items():
        if any(fnmatch.fnmatch(name, pattern) for pattern in args.names):
            words = [*command.split(), "--conda", "--save", name]
            create_parser().parse_args(words)  # so that --list finds a wrong option, too
            say(f"== {(time.monotonic() - start) / 60:.0f} min: "
                + results.command_without_paths(words))
            if not args.list and subprocess.run([ROOT / "bench/run", *words], check=False).returncode:
                failed.append(name)
    if failed:
        raise Failure(f"these measurements failed: {' '.join(failed)}")


def main():
    args = create_parser().parse_args()
    for number in (signal.SIGTERM, signal.SIGHUP):  # stop the servers, as after Ctrl-C
        signal.signal(number, signal.default_int_handler)
    os.umask(0o022)  # servers may run as another user
    try:
        if not getattr(args, "check", False):
            install_packages()
        if args.command == "report":
            report.update(args.check)
        elif args.command == "show":
            report.show(args.file)
        elif args.command == "standard":
            run_standard(args)
        else:
            measure(args, sys.argv[1:])
    except Failure as failure:
        sys.exit(f"bench/run: {failure}")
    except KeyboardInterrupt:
        sys.exit(130)
