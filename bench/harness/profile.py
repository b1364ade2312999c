"""Measures with perf which code takes the time of a search."""
import collections
import re
import signal
import subprocess

from . import search, vectors
from .common import Failure, run, scratch
from .worker import MEASURING_CPU

TOP_FUNCTIONS = 25


def source_directories(library):
    """Returns the directory in src/ of each function. Inlined code counts for its caller."""
    found = re.findall(r" [tT] (\S+)\t.*/(src(?:/\w+){0,2})/[^/]+:\d+",
                       run("nm", "--line-numbers", "--defined-only", library))
    return dict(found)


def sample(worker, value, seconds):
    """Runs searches. Returns their mean seconds, and the samples by (program, file, function)."""
    output = scratch() / "perf.data"
    run("perf", "--version")
    # Samples the CPU, not the processes, which would make each switch between them much slower.
    with subprocess.Popen(["perf", "record", "-e", "cpu-clock", "-F", "5000", "-N", "-o", output,
                           "--cpu", str(MEASURING_CPU)], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as perf:
        latency = worker.latencies(value, seconds=seconds).mean()
        perf.send_signal(signal.SIGINT)
        messages = perf.communicate()[0]
    if not output.exists() or not output.stat().st_size:
        raise Failure(f"perf: {messages}")
    text = run("perf", "script", "-i", output, "-F", "comm,ip,sym,dso",
               "--pid", f"{worker.process.pid},{worker.greeting[0]}")
    samples = re.findall(r"^ *(\S+) +[0-9a-f]+ (.*) \((.*)\)$", text, re.M)
    return latency, collections.Counter((program, file, name) for program, name, file in samples)


def part_of(program, file, function, directories):
    if "kernel" in file:
        return "kernel"
    if program != "postgres":
        return "client"
    if file.endswith("/postgres"):
        return "PostgreSQL"
    if file.endswith(("/hnswc.so", "/hnswc_pgvector.so", "/vector.so")):
        return directories.get(function, "extension, other")
    return "system libraries"


def measure(data, sides, args):
    """Profiles each side at the first value of its parameter that reaches the recall."""
    condition = vectors.Filter.parse(args.filter)
    tables = {"profile": [], "functions": []}
    for side in sides:
        side.open(data, vectors.filter_columns([condition]))
        side.prepare_searches()
        point = search.find_curve(side, condition, data.exact_answers(condition), args)[-1]
        latency, samples = sample(point.worker, point.value, args.seconds)
        library = next((file for _, file, _ in samples if file.endswith("/hnswc.so")), None)
        directories = source_directories(library) if library else {}
        parts, functions = collections.Counter(), collections.Counter()
        for (program, file, function), count in samples.items():
            part = part_of(program, file, function, directories)
            parts[part] += count / samples.total()
            functions[part, function] += count / samples.total()
        head = {"side": side.label, "value": point.value, "recall": point.recall}
        tables["profile"] += [{**head, "part": part, "percent": 100 * fraction,
                               "latency_us": 1e6 * latency * fraction}
                              for part, fraction in [("all", 1), *parts.most_common()]]
        tables["functions"] += [{"side": side.label, "part": part, "function": function,
                                 "percent": 100 * fraction, "latency_us": 1e6 * latency * fraction}
                                for (part, function), fraction
                                in functions.most_common(TOP_FUNCTIONS)]
    return tables
