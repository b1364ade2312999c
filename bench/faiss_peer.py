"""Builds and searches an index of faiss, for bench/run. Runs in the Python of faiss's environment.

    faiss_peer.py ROWS QUERIES DIMENSIONS l2|ip K THREADS FACTORY

ROWS and QUERIES are files of float32 values. FACTORY describes an IVF index with re-ranking, such
as IVF800,PQ64x4fs,RFlat. The program builds it with THREADS threads, and prints the seconds, the
CPU seconds and the bytes that this took. Then it runs the commands that harness/worker.py
describes, on one thread. The VALUE of a command is PROBESxFACTOR: a search reads PROBES lists, and
re-ranks FACTOR * K rows.
"""
import sys
import time

import faiss
import numpy as np


def build(rows, metric, factory):
    """Returns the index, and prints its time and size."""
    start, cpu_start = time.perf_counter(), time.process_time()
    metrics = {"l2": faiss.METRIC_L2, "ip": faiss.METRIC_INNER_PRODUCT}
    index = faiss.index_factory(rows.shape[1], factory, metrics[metric])
    index.train(rows)
    index.add(rows)
    print(time.perf_counter() - start, time.process_time() - cpu_start,
          faiss.serialize_index(index.base_index).nbytes + rows.nbytes, flush=True)
    return index


def serve(index, queries, k):
    """Runs commands. Calls search_c(), because search() spends microseconds in Python."""
    lists = faiss.downcast_index(index.base_index)
    lists.implem = 11  # for single queries, this was the fastest of 10 to 13 and the default
    distances, ids = np.empty(k, np.float32), np.empty(k, np.int64)
    outputs = faiss.swig_ptr(distances), faiss.swig_ptr(ids)
    pointers = [faiss.swig_ptr(query) for query in queries]
    for line in sys.stdin:
        value, first, count, seconds = line.split()
        lists.nprobe, index.k_factor = map(int, value.split("x"))
        end, results = time.perf_counter() + float(seconds), []
        for i in range(int(first), int(first) + int(count)):
            query = pointers[i % len(pointers)]
            start = time.perf_counter_ns()
            index.search_c(1, query, k, *outputs)
            results.append([time.perf_counter_ns() - start, *ids.tolist()])
            if time.perf_counter() >= end:
                break
        print("".join(" ".join(map(str, result)) + "," for result in results), flush=True)


def main(rows_file, queries_file, dimensions, metric, k, threads, factory):
    if not {"AVX2", "NEON"} & set(faiss.get_compile_options().split()):
        sys.exit("faiss_peer: this faiss does not use AVX2 or NEON, so it is many times too slow")
    rows, queries = (np.fromfile(file, np.float32).reshape(-1, int(dimensions))
                     for file in (rows_file, queries_file))
    faiss.omp_set_num_threads(int(threads))
    index = build(rows, metric, factory)
    del rows
    faiss.omp_set_num_threads(1)
    serve(index, queries, int(k))


main(*sys.argv[1:])
