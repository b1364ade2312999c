"""Builds and searches a shard of Qdrant's embedded engine, for bench/run.

    qdrant_peer.py ROWS QUERIES COLUMNS DIMENSIONS l2|ip|cosine K THREADS M EF_CONSTRUCTION BITS
                   OVERSAMPLING

ROWS and QUERIES are files of float32 values. COLUMNS is a JSON file with the integer columns of
both, by name; each column gets a payload index. The program builds a shard beside these files with
THREADS threads, and prints the seconds, the CPU seconds and the bytes that this took. Then it runs
the commands that harness/worker.py describes. The VALUE of a command is hnsw_ef. Comparisons may
precede it, as in length:<:30:VALUE or dictionary:=:query:VALUE.
"""
import json
import shutil
import sys
import time
from pathlib import Path

import numpy as np
import qdrant_edge as qdrant

BATCH = 1000  # rows in one update
FULL_SCAN_KB = 10_000  # Qdrant's default: it scans the rows that pass a filter if they take less
DISTANCES = {"l2": qdrant.Distance.Euclid, "ip": qdrant.Distance.Dot,
             "cosine": qdrant.Distance.Cosine}


def configuration(rows, metric, threads, m, ef_construction, bits):
    """Returns a configuration for a single segment, which gets a graph however small it is.
    Searches then run in the calling thread, which is the one that bench/run pins to a CPU."""
    return qdrant.EdgeConfig(
        vectors=qdrant.EdgeVectorParams(rows.shape[1], DISTANCES[metric]),
        hnsw_config=qdrant.HnswIndexConfig(m, ef_construction, FULL_SCAN_KB, threads),
        quantization_config=qdrant.TurboQuantQuantizationConfig(
            bits=getattr(qdrant.TurboQuantBitSize, f"Bits{bits}"), memory=qdrant.Memory.Pinned),
        optimizers=qdrant.EdgeOptimizersConfig(default_segment_number=1, indexing_threshold=1,
                                               max_segment_size=rows.nbytes),  # in kB: no limit
        max_search_threads=1, wal_enabled=False)


def build(directory, config, rows, columns):
    """Returns the shard, and prints its time and size. The payload indexes are created first, so
    that the graph gets additional edges for them."""
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir()
    start, cpu_start = time.perf_counter(), time.process_time()
    shard = qdrant.EdgeShard.create(str(directory), config)
    for name in columns:
        shard.update(
            qdrant.UpdateOperation.create_field_index(name, qdrant.PayloadSchemaType.Integer))
    for first in range(0, len(rows), BATCH):
        shard.update(qdrant.UpdateOperation.upsert_points([
            qdrant.Point(row, vector, {name: values[row] for name, values in columns.items()})
            for row, vector in enumerate(rows[first:first + BATCH].tolist(), first)]))
    shard.optimize()
    shard.flush()
    if shard.info().indexed_vectors_count != len(rows):
        sys.exit(f"qdrant_peer: some rows are not indexed: {shard.info()}")
    print(time.perf_counter() - start, time.process_time() - cpu_start,
          sum(512 * file.stat().st_blocks for file in directory.rglob("*")), flush=True)
    return shard


def payload_filter(query_columns, query, words):
    """Returns the filter for the query with this number. Each comparison has three words."""
    must, must_not = [], []
    for column, operator, value in zip(words[::3], words[1::3], words[2::3]):
        value = query_columns[column][query] if value == "query" else int(value)
        if operator in ("=", "<>"):
            condition = qdrant.FieldCondition(column, match=qdrant.MatchValue(value))
        else:
            bounds = qdrant.RangeFloat(**{"lt" if operator == "<" else "gte": value})
            condition = qdrant.FieldCondition(column, range=bounds)
        (must_not if operator == "<>" else must).append(condition)
    return qdrant.Filter(must or None, must_not=must_not or None)


def serve(shard, queries, query_columns, k, oversampling):
    """Runs commands. The time that Python takes to construct a request is not counted."""
    rescoring = qdrant.QuantizationSearchParams(rescore=True, oversampling=oversampling)
    vectors = [qdrant.Query.Nearest(query) for query in queries.tolist()]
    for line in sys.stdin:
        value, first, count, seconds = line.split()
        *condition, ef = value.split(":")
        params = qdrant.SearchParams(None if ef == "default" else int(ef), quantization=rescoring)
        end, results = time.perf_counter() + float(seconds), []
        for i in range(int(first), int(first) + int(count)):
            query = i % len(vectors)
            request = qdrant.SearchRequest(
                vectors[query], k, params=params, with_vector=False, with_payload=False,
                filter=payload_filter(query_columns, query, condition) if condition else None)
            start = time.perf_counter_ns()
            points = shard.search(request)
            results.append([time.perf_counter_ns() - start, *(point.id for point in points)])
            if time.perf_counter() >= end:
                break
        print("".join(" ".join(map(str, result)) + "," for result in results), flush=True)


def main(rows_file, queries_file, columns_file, dimensions, metric, k, threads, m, ef_construction,
         bits, oversampling):
    rows, queries = (np.fromfile(file, np.float32).reshape(-1, int(dimensions))
                     for file in (rows_file, queries_file))
    columns = json.loads(Path(columns_file).read_text())
    config = configuration(rows, metric, int(threads), int(m), int(ef_construction), bits)
    shard = build(Path(rows_file).with_name("shard"), config, rows, columns["rows"])
    del rows
    serve(shard, queries, columns["queries"], int(k), float(oversampling))


main(*sys.argv[1:])
