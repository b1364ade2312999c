"""Formats results as Markdown, with one number in a cell."""
import textwrap

from .common import Failure

LABELS = {  # what the documents call the values of key columns; other values keep their names
    "hnswc": "hnswc hnsw",
    "hnswc grown": "hnswc hnsw, grown",
    "hnswc keyed": "hnswc hnsw with a key column",
    "hnswc keyed grown": "hnswc hnsw with a key column, grown",
    "hnswc ivfflat included": "hnswc ivfflat with INCLUDE",
    "hnswc ivfflat keyed": "hnswc ivfflat with key columns",
    "hnswc ivfflat keyed grown": "hnswc ivfflat with key columns, grown",
    "hnswc inverted keyed": "hnswc inverted with a key column",
    "hnswc gin": "GIN",
    "pgvector": "pgvector hnsw",
    "pgvector halfvec": "pgvector hnsw on halfvec",
    "qdrant": "Qdrant",
    "symphonyqg": "SymphonyQG",
    "tantivy": "Tantivy",
    "btree": "ivfflat and a B-tree",
    "INCLUDE": "ivfflat with INCLUDE",
    "none": "No filter",
    "short queries": "Short queries",
    "sentences": "Sentences",
    "two words": "Two words",
    "two common words": "Two common words",
    "a phrase": "A phrase",
    "prefix of three letters": "Prefix of three letters",
    "best": "Best case",
    "pinned": "Optimistic reads off",
    "text": "Unprepared",
    "128MB": "128 MB of buffers",
    "limit-100": "Top-100 search",
    "search": "Top-10 search",
    "filter-10%": "Search, filter matches 10%",
    "filter-1%": "Search, filter matches 1%",
    "insert": "Insert one row",
    "update": "Update one row",
    "vacuum-0.1%": "VACUUM after deleting 0.1%",
    "join/custom": "Join, custom plan",
    "public-or/generic": "OR EXISTS, generic plan",
}
COLUMNS = {  # headings, in the order in which tables show them
    "set": "Data set",
    "side": "Index",
    "measure": "",
    "situation": "Situation",
    "memory": "Memory (% of vector data)",
    "work": "Operation",
    "phase": "Phase",
    "filter": "Filter",
    "passing": "% of the rows pass",
    "query": "Query",
    "target": "At recall",
    "constant": "Constant",
    "value": "ef_search, leaves or probes",
    "recall": "Recall",
    "lowest_recall": "Lowest recall",
    "differing": "Distances that differ",
    "part": "Code",
    "function": "Function",
    "percent": "% of the time",
    "rows_read": "Rows read",
    "exact_percent": "% by the exact plan",
    "qps": "QPS",
    "latency_us": "µs per query",
    "cpu_us": "CPU µs per query",
    "times_best": "Times the best situation",
    "times_better": "Without 2 ms: times the better plan",
    "exact_us": "µs of the exact plan",
    "real_value": "ef_search or leaves, real rows",
    "synthetic_value": "Synthetic rows",
    "processes": "Processes",
    "build_s": "Build time (s)",
    "cpu_s": "CPU s",
    "build_cpu_s": "Build (CPU s)",
    "estimated_s": "Estimate with a core for each process (s)",
    "estimated_speedup": "Estimated speedup",
    "ratio": "Ratio",
    "ratio_q1": "Lower quartile",
    "ratio_q3": "Upper quartile",
    "read_kb": "Data read per query (kB)",
    "reads": "Disk reads per query",
    "waited_ms": "I/O wait (ms)",
    "elapsed_ms": "ms in all",
    "disk_reads": "Disk reads",
    "disk_read_kb": "kB read",
    "disk_written_kb": "kB written",
    "memory_mb": "Memory (MB)",
    "disk_latency_us": "Disk latency (µs)",
    "inserts": "Inserts per second",
    "longest_ms": "Slowest insert (ms)",
    "updates": "Updates per second",
    "wal_warm_kb": "WAL per insert (kB)",
    "wal_warm_lz4_kb": "With lz4",
    "wal_checkpoint_kb": "WAL after a checkpoint (kB)",
    "wal_checkpoint_lz4_kb": "After a checkpoint, with lz4",
    "vacuum_s": "VACUUM time (s)",
    "vacuum_wal_mb": "WAL of VACUUM (MB)",
    "vacuum_cpu_s": "VACUUM (CPU s)",
    "insert_cpu_s": "Inserts (CPU s)",
    "delete_cpu_s": "Deletes and VACUUM (CPU s)",
    "index_mb": "Index size (MB)",
    "peak_mb": "At most (MB)",
    "new_mb": "New index (MB)",
    "times_new": "Times the new index",
    "build_percent": "Slowest insert, % of a build",
    "row_bytes": "Bytes per row",
    "temporary_mb": "Temporary files (MB)",  # in older results: the sum of all that were written
    "temporary_peak_mb": "Peak temporary files (MB)",
    "warm_up_queries": "Queries to warm up",
    "steady": "Reads were steady",
    "cost": "Cost",
    "figure": "Figure",
}
KEYS = ("set", "side", "measure", "situation", "memory", "work", "phase", "filter", "passing",
        "query", "target", "constant", "value", "part", "function")
COMPARISON = {  # label: result ({} is the data set), table, selection, figure and its format
    "Queries per second, tuned to 99% recall":
        ("search-{}", "search", {"target": ["0.99"]}, "qps", "{:,.0f}"),
    "Queries per second, default settings": ("defaults-{}", "points", {}, "qps", "{:,.0f}"),
    "Recall, default settings": ("defaults-{}", "points", {}, "recall", "{:.1%}"),
    "Recall for short queries, default settings":
        ("defaults-{}-short", "points", {}, "recall", "{:.1%}"),
    "Index build time, seconds": ("build-{}", "build", {}, "build_s", "{:,.0f}"),
    "Index size, MB": ("build-{}", "build", {}, "index_mb", "{:,.0f}"),
}


def cell(column, value):
    if value is None:
        return "-"
    if isinstance(value, str) or column in KEYS:
        return f"{value:g}" if isinstance(value, float) else str(value)
    if column in ("recall", "lowest_recall"):
        return f"{value:.4f}"
    digits = 0 if isinstance(value, int) or abs(value) >= 100 else 1 if abs(value) >= 10 else 2
    return f"{value:,.{digits}f}"


def descriptive_label(column, value):
    """Returns the value of a key column in words that make sense to a reader of the documents."""
    text = cell(column, value)
    if column == "target":
        return f"Recall {text}"
    if column == "passing":
        return f"{text}% visible"
    if column == "filter" and text.endswith(" %"):
        return text.replace(" %", "% match")
    return LABELS.get(text, text)


def unique(values):
    return list(dict.fromkeys(values))


def markdown(headings, lines):
    """Returns a table. Columns of numbers are aligned to the right."""
    columns = list(zip(headings, *lines))
    widths = [max(3, *map(len, column)) for column in columns]
    numeric = [not any(character.isalpha() for text in column[1:] for character in text)
               for column in columns]
    rule = ["-" * (width - 1) + (":" if right else "-") for width, right in zip(widths, numeric)]
    return "\n".join("| " + " | ".join(text.rjust(width) if right else text.ljust(width)
                                       for text, width, right in zip(line, widths, numeric)) + " |"
                     for line in (headings, rule, *lines))


def select(results, name, selection):
    """Returns the rows of a table in all results. selection has the accepted texts by column."""
    rows = [{"set": result["data"]["name"], **row}
            for result in results for row in result["tables"].get(name, ())]
    rows = [row for row in rows if all(cell(column, row.get(column)) in texts
                                       for column, texts in selection.items())]
    if not rows:
        raise Failure(f"the results have no rows of the table {name} with {selection}")
    return rows


def table(results, name, columns=None, across=None, label=descriptive_label, **selection):
    """Returns a table of the results, without key columns that are the same in all rows.

    columns: the figures to show. across: a key column whose values become the columns.
    label: a function that returns the text for the value of a key column.
    """
    rows = select(results, name, selection)
    present = [column for column in COLUMNS if any(column in row for row in rows)]
    keys = [column for column in present if column in KEYS and [column] != across and
            (column == "side" or len({row.get(column) for row in rows}) > 1)]
    figures = columns or [column for column in present if column not in KEYS]
    if not across:
        return markdown([COLUMNS[column] for column in keys + figures],
                        [[label(c, row.get(c)) for c in keys] +
                         [cell(c, row.get(c)) for c in figures] for row in rows])
    (key,), figure = across, figures[0]
    cells = {(tuple(label(c, row.get(c)) for c in keys), label(key, row[key])): row.get(figure)
             for row in rows}
    values = unique(value for _, value in cells)
    return markdown([COLUMNS[column] for column in keys] + values,
                    [[*line, *(cell(figure, cells.get((line, value))) for value in values)]
                     for line in unique(line for line, _ in cells)])


def comparison(find_results, data_set):
    """Returns the main figures of our hnsw index and of pgvector's for one data set."""
    def value(side, result, name, selection, figure, form):
        (row,) = select(find_results([result.format(data_set)]), name,
                        {"side": [side], **selection})
        return form.format(row[figure])

    sides = ["hnswc", "pgvector"]
    return markdown(["", *sides], [[label, *(value(side, *source) for side in sides)]
                                   for label, source in COMPARISON.items()])


def source(results, remark=""):
    """Returns a paragraph that says when, where and with what the results were measured."""
    sides = [side for result in results for side in result["sides"]]
    versions = unique([f"{side['engine']} {side['version']}" for side in sides] +
                      [f"PostgreSQL {side['postgres']}" for side in sides if "postgres" in side])
    places = unique(f"on {result['date']} ({result['processor']}, {result['cpus']} CPUs, "
                    f"{result['memory_gb']} GB)" for result in results)
    text = f"Measured {' and '.join(places)}. Versions: {', '.join(versions)}. {remark}"
    return textwrap.fill(text, 100, break_on_hyphens=False)
