"""Formats results as Markdown, with one number in a cell."""
import textwrap

from .common import Failure

COLUMNS = {  # headings, in the order in which tables show them
    "set": "data set",
    "side": "",
    "measure": "",
    "situation": "situation",
    "memory": "memory, % of the vectors",
    "work": "work",
    "phase": "phase",
    "filter": "filter",
    "passing": "% of the rows pass",
    "query": "query",
    "target": "at recall",
    "clients": "clients",
    "batch": "rows per transaction",
    "constant": "constant",
    "value": "ef_search, leaves or probes",
    "recall": "recall",
    "lowest_recall": "lowest recall",
    "differing": "distances that differ",
    "part": "code",
    "function": "function",
    "percent": "% of the time",
    "rows_read": "rows read",
    "nodes": "nodes for recall 0.99",
    "exact_percent": "% by the exact plan",
    "qps": "QPS",
    "latency_us": "µs per query",
    "cpu_us": "CPU µs per query",
    "times_best": "times the best situation",
    "times_better": "without 2 ms: times the better plan",
    "exact_us": "µs of the exact plan",
    "p99_us": "p99 latency, µs",
    "real_value": "ef_search or leaves, real rows",
    "synthetic_value": "synthetic rows",
    "processes": "processes",
    "build_s": "build, s",
    "cpu_s": "CPU s",
    "build_cpu_s": "build, CPU s",
    "estimated_s": "estimate with a core for each process, s",
    "estimated_speedup": "estimated speedup",
    "ratio": "ratio",
    "ratio_q1": "lower quartile",
    "ratio_q3": "upper quartile",
    "read_kb": "kB read per query",
    "reads": "reads per query",
    "waited_ms": "ms of waiting",
    "elapsed_ms": "ms in all",
    "disk_reads": "reads",
    "disk_read_kb": "kB read",
    "disk_written_kb": "kB written",
    "memory_mb": "memory, MB",
    "disk_latency_us": "disk latency, µs",
    "inserts": "inserts per second",
    "last_cpu_us": "CPU µs of the last inserts",
    "slowest_ms": "slowest 0.1 % of them, ms",
    "longest_ms": "slowest insert, ms",
    "updates": "updates per second",
    "wal_kb": "WAL per row, kB",
    "wal_warm_kb": "WAL per insert, kB",
    "wal_warm_lz4_kb": "with lz4",
    "wal_checkpoint_kb": "after a checkpoint",
    "wal_checkpoint_lz4_kb": "after a checkpoint, with lz4",
    "update_s": "UPDATE, s",
    "vacuum_s": "VACUUM, s",
    "vacuum_cpu_s": "VACUUM, CPU s",
    "insert_cpu_s": "inserts, CPU s",
    "delete_cpu_s": "deletes and VACUUM, CPU s",
    "index_mb": "index, MB",
    "peak_mb": "at most, MB",
    "new_mb": "new index, MB",
    "times_new": "times the new index",
    "build_percent": "slowest insert, % of a build",
    "break_even_percent": "% of the rows that take as long to insert",
    "row_bytes": "bytes per row",
    "temporary_mb": "temporary files, MB",  # in older results: the sum of all that were written
    "temporary_peak_mb": "peak of temporary files, MB",
    "warm_up_queries": "queries to warm up",
    "steady": "reads were steady",
    "cost": "cost",
    "figure": "figure",
}
KEYS = ("set", "side", "measure", "situation", "memory", "work", "phase", "filter", "passing",
        "query", "target", "constant", "value", "part", "function", "clients", "batch")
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


def table(results, name, columns=None, across=None, **selection):
    """Returns a table of the results, without key columns that are the same in all rows.

    columns: the figures to show. across: a key column whose values become the columns.
    """
    rows = select(results, name, selection)
    present = [column for column in COLUMNS if any(column in row for row in rows)]
    keys = [column for column in present if column in KEYS and [column] != across and
            (column == "side" or len({row.get(column) for row in rows}) > 1)]
    figures = columns or [column for column in present if column not in KEYS]
    if not across:
        return markdown([COLUMNS[column] for column in keys + figures],
                        [[cell(c, row.get(c)) for c in keys + figures] for row in rows])
    (key,), figure = across, figures[0]
    cells = {(tuple(cell(c, row.get(c)) for c in keys), cell(key, row[key])): row.get(figure)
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
    places = unique(f"{result['date']} on {result['processor']}, {result['cpus']} CPUs, "
                    f"{result['memory_gb']} GB" for result in results)
    text = f"Measured {'; '.join(places)}. Versions: {', '.join(versions)}. {remark}"
    return textwrap.fill(text, 100, break_on_hyphens=False)
