"""Builds and searches a SymphonyQG index of rabitqlib, for bench/run.

    symphonyqg_peer.py ROWS QUERIES DIMENSIONS l2|ip K THREADS DEGREE EF_CONSTRUCTION

ROWS and QUERIES are files of float32 values. The program builds the index with THREADS threads, and
prints the seconds, the CPU seconds and the bytes that this took. Then it runs the commands that
harness/worker.py describes, on one thread. The VALUE of a command is ef_search.
"""
import itertools
import sys
import time
from pathlib import Path

import numpy as np
from rabitqlib import SymqgIndex


def main() -> None:
    rows_file, queries_file, dimensions, metric, *numbers = sys.argv[1:]
    k, threads, degree, ef_construction = map(int, numbers)
    rows, queries = (np.fromfile(file, np.float32).reshape(-1, int(dimensions))
                     for file in (rows_file, queries_file))
    start, cpu_start = time.perf_counter(), time.process_time()
    index = SymqgIndex(rows.shape[1], max_degree=degree, ef_construction=ef_construction,
                       metric=metric, seed=1)
    index.add(rows, num_threads=threads)
    seconds = time.perf_counter() - start, time.process_time() - cpu_start
    saved = Path(rows_file).with_name("index")
    index.save(saved)
    print(*seconds, saved.stat().st_size, flush=True)
    saved.unlink()
    batches = list(queries[:, np.newaxis])

    for line in sys.stdin:
        value, first, count, limit = line.split()
        ef = None if value == "default" else int(value)
        end = time.perf_counter() + float(limit)
        for batch in itertools.islice(itertools.cycle(batches), int(first) % len(batches),
                                      int(first) % len(batches) + int(count)):
            begin = time.perf_counter_ns()
            ids, _ = index.search(batch, k, ef)
            print(time.perf_counter_ns() - begin, *ids[0].tolist(), end=",")
            if time.perf_counter() >= end:
                break
        print(flush=True)


main()
