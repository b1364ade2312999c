"""All SQL of the benchmarks.

The vectors are in the table `items`, and the queries in `queries`. Both have the columns `id`, `v`
and the numeric columns of the data set. If `v` is a tsvector, it is generated from the text `body`.
"""
import struct
from dataclasses import replace
from typing import Any

import numpy as np
import psycopg
from psycopg.sql import quote

from .common import say
from .vectors import PARTS, RANGE

OPERATORS = {"l2": "<->", "cosine": "<=>", "ip": "<#>"}
ELEMENTS = {"vector": ">f4", "halfvec": ">f2", "int8vec": "i1"}  # in the binary format
COPY_HEADER = b"PGCOPY\n\xff\r\n\0" + bytes(8)
COPY_TRAILER = b"\xff\xff"
DOCUMENT = "JOIN documents d ON d.id = c.document"
JOINS = {  # all select the same rows for the person $2
    "join": f"{DOCUMENT} WHERE d.owner = $2",
    "two-joins": f"{DOCUMENT} JOIN memberships m USING (team) WHERE m.person = $2",
    "in": "WHERE c.document IN (SELECT document FROM grants WHERE person = $2)",
    "not-exists": "WHERE NOT EXISTS (SELECT FROM bans WHERE document = c.document AND person = $2)",
    "public-or": f"{DOCUMENT} WHERE d.public "
                 "OR EXISTS (SELECT FROM grants WHERE document = d.id AND person = $2)",
    "policy": DOCUMENT,
}
UNFILTERED = {"no-join": "", "keeps-all": DOCUMENT}


def binary_vectors(vectors, vector_type):
    """Returns an array of records, each with the size of a vector and its binary format."""
    dimensions = vectors.shape[1]
    records = np.zeros(len(vectors), [("size", ">i4"), ("dimensions", ">i2"), ("unused", ">i2"),
                                      ("elements", ELEMENTS[vector_type], (dimensions,))])
    records["size"], records["dimensions"] = records.itemsize - 4, dimensions
    records["elements"] = vectors
    return records


def copy_records(rows, vector_type):
    """Returns Rows in the binary format of COPY."""
    fields = [(name, ">f8" if values.dtype == float else ">i4", values)
              for name, values in {"id": rows.ids, **rows.columns}.items()]
    vectors = binary_vectors(rows.vectors, vector_type)
    layout = [(name, [("size", ">i4"), ("value", kind)]) for name, kind, _ in fields]
    records = np.zeros(len(rows.ids), [("field count", ">i2"), *layout, ("v", vectors.dtype)])
    records["field count"] = len(fields) + 1
    records["v"] = vectors
    is_sent = np.ones((len(records), records.itemsize), bool)
    for name, kind, values in fields:
        # NULL has the size -1, and no value after it
        is_null, size = np.ma.getmaskarray(values), np.dtype(kind).itemsize
        records[name]["size"], records[name]["value"] = np.where(is_null, -1, size), values
        start = records.dtype.fields[name][1] + 4
        is_sent[is_null, start:start + size] = False
    return records.view(np.uint8)[is_sent.ravel()].tobytes()


def inserted_columns(data):
    """Returns the names of the columns that are not generated."""
    return ["id", *data.column_names, "body" if data.type == "tsvector" else "v"]


def insert_from(data, source):
    """Returns the statement that inserts all rows of another table into `items`."""
    return f"INSERT INTO items SELECT {', '.join(inserted_columns(data))} FROM {source}"


def indexed_vector(data, cast):
    """Returns the expression that is indexed and searched, and its type. `cast` is None, or the
    type to which the column is converted."""
    return (f"(v::{cast}({data.dimensions}))", cast) if cast else ("v", data.type)


def index_definition(data, method, options, keys, included, cast):
    """Returns the part of CREATE INDEX after USING."""
    vector, vector_type = indexed_vector(data, cast)
    columns = [*keys,
               "v" if data.type == "tsvector" else f"{vector} {vector_type}_{data.metric}_ops"]
    definition = f"{method} ({', '.join(columns)})"
    if included:
        definition += f" INCLUDE ({', '.join(included)})"
    if options:
        definition += f" WITH ({', '.join(f'{n} = {v}' for n, v in options.items())})"
    return definition


# Each function below returns the query for the parameters and the statement, for client.c.

def nearest(data, rest, cast=None):
    """Returns the statement for the nearest rows. `rest` has its joins and conditions."""
    vector, vector_type = indexed_vector(data, cast)
    distance = f"{vector} {OPERATORS[data.metric]} $1::{vector_type}"
    column, key = (f", {distance} AS distance", "distance") if data.with_distance else ("", distance)
    return f"SELECT c.id{column} FROM items c {rest} ORDER BY {key} LIMIT {data.k}"


def search(data, condition=None, cast=None):
    """The nearest rows that pass a Filter."""
    parameters, tests = [indexed_vector(data, cast)[0]], []
    for comparison in condition.comparisons if condition else ():
        if comparison.operator == RANGE:
            parameters.append(f"part * {comparison.range_starts} / {PARTS}")
            start, more = f"${len(parameters)}", comparison.value - 1
            tests.append(f"{comparison.column} BETWEEN {start} AND {start} + {more}")
            continue
        parameters += [comparison.column] * (comparison.value is None)
        value = f"${len(parameters)}" if comparison.value is None else comparison.value
        tests.append(f"{comparison.column} {comparison.operator} {value}")
    return (f"SELECT {', '.join(parameters)} FROM queries ORDER BY id",
            nearest(data, "WHERE " + " AND ".join(tests) if tests else "", cast))


def search_with_parameters(data, condition):
    """The same, but a number in the Filter is a parameter too."""
    if not condition or condition.value is None or condition.operator == RANGE or condition.also:
        return search(data, condition)
    return (f"SELECT v, {condition.value} FROM queries ORDER BY id",
            search(data, condition._replace(value=None))[1])


def warm_up_search(data):
    """The nearest rows to the vectors of the table `warm_up`."""
    return "SELECT v FROM warm_up ORDER BY id", nearest(data, "")


def search_with_distance(data, condition):
    """The same as search(), as ORMs write it, with the distance as a column."""
    return search(replace(data, with_distance=True), condition)


def search_by_permissions(data, condition):
    """The same rows, selected by a join. The Filter is a fraction, of whole percents."""
    return (f"SELECT v, {condition.value if condition else PARTS} FROM queries ORDER BY id",
            nearest(data, "JOIN permissions USING (part) WHERE person = $2"))


def joined(data, form, person):
    """The nearest rows that a person may see, by one of JOINS or UNFILTERED, with their distances."""
    return (f"SELECT v, {person} FROM queries ORDER BY id",
            nearest(replace(data, with_distance=True), (JOINS | UNFILTERED)[form]))


def primary_key_lookup(data, _condition):
    """No search, but a query with the same parameter and as many rows."""
    return (search(data)[0],
            f"SELECT id FROM items WHERE id >= vector_dims($1) ORDER BY id LIMIT {data.k}")


def max_sim(data):
    """The best documents, if `v` has arrays of vectors."""
    return ("SELECT v FROM queries ORDER BY id",
            f"SELECT id FROM items ORDER BY max_sim(v, $1) DESC LIMIT {data.k}")


def keywords(data, method, kind, condition=None):
    """The best rows for the queries whose `part` is `kind`. Texts must have a word of the query,
    and are ranked by BM25, or by ts_rank() if the index is GIN."""
    queries = f"FROM queries WHERE part = {kind}"
    if data.type != "tsvector":
        return (f"SELECT v {queries} ORDER BY id",
                nearest(data, f"WHERE {condition}" if condition else ""))
    if method == "gin":
        parameter = "replace(strip(v)::text, ' ', '|')::tsquery"
        score, match = "-ts_rank(v, $1)", "v @@ $1"
    else:
        parameter, score = "body", f"v <#> bm25_query('items', '{data.language}', $1)"
        match = f"{score} < 0"
    return (f"SELECT {parameter} {queries} AND v <> '' ORDER BY id",  # not only stop words
            f"SELECT id, {score} AS negative_score FROM items WHERE {match} "
            f"AND {condition or 'true'} ORDER BY negative_score LIMIT {data.k}")


def count_matches(data: Any, method: str, count: int) -> tuple[str, str]:
    """The number of rows with a lexeme, for `count` lexemes that about 1 % of the rows have."""
    sample = min(data.rows, 20_000)
    match = ("v @@ $1::text::tsquery" if method == "gin" else
             "v <#> bm25_query('items', 'simple', $1) < 0")
    return (f"SELECT word FROM ts_stat('SELECT v FROM items WHERE part < "
            f"{PARTS * sample // data.rows}') WHERE word ~ '^[a-z]+$' "
            f"ORDER BY abs(ndoc - {sample // 100}), word LIMIT {count}",
            f"SELECT count(*)::int FROM items WHERE {match}")


def best_for_prefix(data: Any, method: str, count: int) -> tuple[str, str]:
    """The best rows for the first three letters of `count` of the queries' lexemes."""
    if method == "gin":
        parameter, score, match = "(left(word, 3) || ':*')::tsquery", "-ts_rank(v, $1)", "v @@ $1"
    else:
        parameter, score = "left(word, 3)", "v <#> bm25_prefix_query('items', 'simple', $1)"
        match = f"{score} < 0"
    return (f"SELECT {parameter} FROM queries, unnest(tsvector_to_array(v)) word "
            f"WHERE word ~ '^[a-z]{{3}}' ORDER BY id, word LIMIT {count}",
            f"SELECT id, {score} AS negative_score FROM items WHERE {match} "
            f"ORDER BY negative_score LIMIT {data.k}")


def with_all_words(data: Any, method: str, texts: list[str], is_total: bool) -> tuple[str, str]:
    """The best rows that have all words of a text, or their number."""
    query = f"websearch_to_tsquery('{data.language}', $1)"
    score = (f"-ts_rank(v, {query})" if method == "gin" else
             f"v <#> bm25_query('items', '{data.language}', $1)")
    return (f"SELECT unnest({quote(texts)}::text[])",
            f"SELECT count(*)::int FROM items WHERE v @@ {query}" if is_total else
            f"SELECT id FROM items WHERE v @@ {query} ORDER BY {score} LIMIT {data.k}")


def shares_term(data):
    """The condition that a sparse vector has a term of the query."""
    return f"v {OPERATORS[data.metric]} $1 < {int(data.metric == 'cosine')}"


def boosted(data, column, scale, weight):
    """The best rows by similarity and a boost, which falls to a half if `column` is `scale`."""
    return (search(data)[0],
            f"SELECT id FROM items ORDER BY {1 - weight:g} * (1 - (v {OPERATORS[data.metric]} $1)) "
            f"+ {weight:g} / (1 + greatest({column}, 0) / {scale}::float8) DESC NULLS LAST, id "
            f"LIMIT {data.k}")


def best_groups(data, group):
    """The groups that have the nearest rows."""
    return (search(data)[0],
            f"SELECT {group} FROM items GROUP BY 1 "
            f"ORDER BY min(v {OPERATORS[data.metric]} $1), 1 LIMIT {data.k}")


def best_of_groups(data, group):
    """The nearest row of each of these groups."""
    return (search(data)[0],
            f"SELECT id FROM (SELECT DISTINCT ON ({group}) id, v {OPERATORS[data.metric]} $1 AS d "
            f"FROM items ORDER BY {group}, d, id) best ORDER BY d, id LIMIT {data.k}")


def btree_lookup(data):
    """The least that any index could take: as many random rows as a search returns, by their
    primary key, with their distances."""
    ids = (f"SELECT abs(hashint4(id * {data.k} + i) % {data.rows}) "
           f"FROM generate_series(1, {data.k}) i")
    return (f"SELECT v, ARRAY({ids}) FROM queries ORDER BY id",
            f"SELECT id, v {OPERATORS[data.metric]} $1 FROM items WHERE id = ANY ($2)")


def insert(data):
    """One row of the table `staging`."""
    columns = inserted_columns(data)
    parameters = ", ".join(f"${i + 1}" for i in range(len(columns)))
    return (f"SELECT {', '.join(columns)} FROM staging ORDER BY id",
            f"INSERT INTO items VALUES ({parameters})")


def update_counter():
    """A change of an indexed column other than the vector, in a row of the table `updated`."""
    return ("SELECT id FROM updated ORDER BY part, id",
            "UPDATE items SET counter = counter + 1 WHERE id = $1")


def update_part(data):
    """A change of `part`, in as many rows as there are queries. A prime spreads them out."""
    return (f"SELECT id * 7919 % {data.rows} FROM queries ORDER BY id",
            "UPDATE items SET part = part + 1 WHERE id = $1")


class Database:
    """A connection to a server with the tables of a DataSet."""

    def __init__(self, conninfo, data):
        self.data = data
        self.connection = psycopg.connect(conninfo, autocommit=True, prepare_threshold=None)
        self.connection.pgconn.nonblocking = 0  # or COPY would collect its data in memory
        self.connection.add_notice_handler(self.print_notice)
        self.backend_pid = self.connection.info.backend_pid

    @staticmethod
    def print_notice(notice):
        if "skipping" not in notice.message_primary:
            say(f"  {notice.severity}: {notice.message_primary}")

    def execute(self, *statements):
        for statement in statements:
            cursor = self.connection.execute(statement)
        return cursor

    def value(self, query):
        return self.execute(query).fetchone()[0]

    def extension_settings(self):
        """Returns the names of the settings of the libraries that the session has loaded."""
        return [name for (name,) in self.execute("SELECT name FROM pg_settings WHERE name ~ '[.]'")]

    def search_uses_index(self):
        statement = nearest(self.data, "").replace("$1", "(SELECT v FROM queries LIMIT 1)")
        with self.connection.transaction():
            plan = self.execute("SET LOCAL enable_seqscan = off", "EXPLAIN " + statement)
            return any("items_v" in line for (line,) in plan)

    def load(self, table, chunks, plain=False, text_bytes=0):
        """Creates or replaces a table, with the Rows in `chunks`. For a type that is not in
        ELEMENTS, each chunk has a `text` in the format of COPY."""
        value = (f"v {self.data.type}({self.data.dimensions})" if self.data.type != "tsvector" else
                 "body text, v tsvector GENERATED ALWAYS AS "
                 f"(to_tsvector('{self.data.language}', body)) STORED")
        binary = self.data.type in ELEMENTS
        floats = getattr(self.data, "float_columns", ())
        columns = "".join(f"{name} {'float8' if name in floats else 'int'}, "
                          for name in self.data.column_names)
        names = ", ".join(inserted_columns(self.data))
        text = f", body text DEFAULT repeat('x', {text_bytes})" if text_bytes else ""
        with self.connection.transaction():
            self.execute(f"DROP TABLE IF EXISTS {table}",
                         f"CREATE TABLE {table} (id int, {columns}{value}{text})")
            if plain:
                self.execute(f"ALTER TABLE {table} ALTER v SET STORAGE PLAIN")
            with self.connection.cursor().copy(f"COPY {table} ({names}) FROM STDIN (FREEZE, "
                                               f"FORMAT {'binary' if binary else 'text'})") as copy:
                copy.write(COPY_HEADER if binary else b"")
                for rows in chunks:
                    copy.write(copy_records(rows, self.data.type) if binary else rows.text)
                copy.write(COPY_TRAILER if binary else b"")

    def load_arrays(self, table, matrices):
        """Creates or replaces a table that has an array of vectors for each matrix."""
        element = self.value(f"SELECT '{self.data.type}'::regtype::oid")
        self.execute(f"DROP TABLE IF EXISTS {table}",
                     f"CREATE TABLE {table} (id int, v {self.data.type}({self.data.dimensions})[])")
        with self.connection.cursor().copy(f"COPY {table} FROM STDIN (FORMAT binary)") as copy:
            copy.write(COPY_HEADER)
            for number, matrix in enumerate(matrices):
                array = (struct.pack(">iiIii", 1, 0, element, len(matrix), 1)
                         + binary_vectors(matrix, self.data.type).tobytes())
                copy.write(struct.pack(">hiii", 2, 4, number, len(array)) + array)
            copy.write(COPY_TRAILER)
        self.execute(f"VACUUM ANALYZE {table}")

    def create_items(self, extension, chunks, plain):
        self.execute(f"CREATE EXTENSION {extension} CASCADE", "CREATE EXTENSION pg_prewarm")
        self.load("items", chunks, plain, self.data.TEXT_BYTES)
        self.execute("ALTER TABLE items ADD PRIMARY KEY (id)", "VACUUM ANALYZE items")

    def set_btree_indexes(self, columns):
        """Creates btree indexes on these columns of the data set, and drops those on others."""
        for column in self.data.column_names:
            self.execute(f"CREATE INDEX IF NOT EXISTS items_{column} ON items ({column})"
                         if column in columns else f"DROP INDEX IF EXISTS items_{column}")

    def create_documents(self):
        """Makes the rows chunks of documents, ten for each. A document's `place`, from 0 to 1, is
        the lower the farther it is from the first query."""
        distance = f"v {OPERATORS[self.data.metric]} (SELECT v FROM queries WHERE id = 0)"
        self.execute(
            "CREATE TABLE places AS SELECT id, dense_rank() OVER (ORDER BY hashint8(n), n)::int "
            f"AS document, n * 10.0 / {self.data.rows} AS place FROM (SELECT id, (row_number() "
            f"OVER (ORDER BY {distance} DESC, id) - 1) / 10 AS n FROM items) s",
            "CREATE TABLE chunks AS SELECT id, document, repeat('x', 300) AS body, v "
            "FROM items JOIN places USING (id) ORDER BY document, id",
            "DROP TABLE items", "ALTER TABLE chunks RENAME TO items",
            "ALTER TABLE items ADD PRIMARY KEY (id)", "CREATE INDEX ON items (document)")

    def grant_documents(self, percents, far):
        """Creates the tables of JOINS. Person i sees percents[i] of the documents: the farthest
        that are left, or random ones. The rest belongs to many others."""
        ends = np.rint(10 * np.cumsum(percents))  # of each person's teams, which are 1,000
        owner = " ".join(f"WHEN team < {end} THEN {person}" for person, end in enumerate(ends))
        order = "min(place)" if far else "hashint4(document)"
        self.execute(
            "DROP TABLE IF EXISTS documents, memberships, grants, bans",
            f"CREATE TABLE documents AS SELECT *, CASE {owner} ELSE team END AS owner, "
            "false AS public, md5(id::text) AS title FROM (SELECT document AS id, "
            f"ntile(1000) OVER (ORDER BY {order}) - 1 AS team FROM places GROUP BY 1) s ORDER BY 1",
            "CREATE TABLE memberships AS SELECT DISTINCT owner AS person, team FROM documents",
            "CREATE TABLE grants AS SELECT owner AS person, id AS document FROM documents",
            "CREATE TABLE bans AS SELECT person, id AS document FROM documents, "
            f"generate_series(0, {len(percents) - 1}) person WHERE owner <> person",
            "ALTER TABLE documents ADD PRIMARY KEY (id), ENABLE ROW LEVEL SECURITY",
            "ALTER TABLE memberships ADD PRIMARY KEY (person, team)",
            *(f"ALTER TABLE {table} ADD PRIMARY KEY (person, document)"
              for table in ("grants", "bans")),
            "CREATE INDEX ON documents (owner)", "CREATE INDEX ON documents (team)",
            "CREATE POLICY member ON documents USING (team IN (SELECT team FROM memberships "
            "WHERE person = current_setting('app.person')::int))",
            "VACUUM ANALYZE", "CHECKPOINT")

    def create_permissions(self):
        """Lets person n see the rows whose `part` is less than n, for each whole percent."""
        self.execute(f"CREATE TABLE permissions AS SELECT person, generate_series(0, person - 1) "
                     f"AS part FROM generate_series(0, {PARTS}, {PARTS // 100}) person",
                     "ALTER TABLE permissions ADD PRIMARY KEY (person, part)",
                     "VACUUM ANALYZE permissions")

    def separate_tenants(self) -> None:
        """Lets the role `searcher` see the rows of the tenant in the setting app.tenant."""
        if not self.value("SELECT to_regrole('searcher')"):
            self.execute("CREATE ROLE searcher; GRANT SELECT ON items TO searcher; "
                         "ALTER TABLE items ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON items "
                         "USING (tenant = current_setting('app.tenant')::int)")
        self.execute("GRANT SELECT ON queries TO searcher")

    def delete_statistics(self):
        self.execute("DELETE FROM pg_statistic WHERE starelid = 'items'::regclass")

    def add_counter(self):
        """Adds a column with an index, so that its updates are not heap-only (HOT)."""
        self.execute("ALTER TABLE items ADD counter int DEFAULT 0",
                     "CREATE INDEX ON items (counter)")

    def choose_updated_rows(self):
        """Creates the table `updated`, with the ids of random rows."""
        self.execute("CREATE TABLE updated AS SELECT id, part FROM items "
                     "ORDER BY part, id LIMIT 100000")

    def create_index(self, definition):
        self.execute(f"CREATE INDEX items_v ON items USING {definition}")

    def grow_index(self, definition):
        """Creates the index on the emptied table, and inserts the rows again. Runs no VACUUM."""
        with self.connection.transaction():
            self.execute("CREATE TEMP TABLE saved ON COMMIT DROP AS TABLE items", "TRUNCATE items")
            self.create_index(definition)
            self.execute(insert_from(self.data, "saved"))

    def drop_index(self):
        self.execute("DROP INDEX IF EXISTS items_v", "CHECKPOINT")

    def reindex(self):
        self.execute("REINDEX INDEX items_v")

    def set_parallel_workers(self, workers):
        self.execute(f"ALTER TABLE items SET (parallel_workers = {workers})")

    def build_progress(self, other):
        """Returns the phase of the build that another Database runs, or None, and the ids of its
        backend and workers."""
        leader = other.backend_pid
        return self.execute(
            f"SELECT (SELECT phase FROM pg_stat_progress_create_index WHERE pid = {leader}), "
            f"array_agg(pid) FROM pg_stat_activity WHERE {leader} IN (pid, leader_pid)").fetchone()

    def index_bytes(self):
        return self.value("SELECT coalesce(pg_relation_size(to_regclass('items_v')), 0)")

    def table_pages(self):
        return self.value("SELECT pg_relation_size('items') / 8192")

    def prewarm(self):
        self.execute("SELECT pg_prewarm('items_v')")

    def fill_page_cache(self, memory):
        """Reads the index, and then the table, as far as they fit completely in `memory` bytes."""
        for name, size in (("items_v", self.index_bytes()), ("items", 8192 * self.table_pages())):
            memory -= size
            if size and memory > 0:
                self.execute(f"SELECT pg_prewarm('{name}', 'read')")

    def checkpoint(self):
        self.execute("CHECKPOINT")

    def wal_position(self):
        return int(self.value("SELECT pg_current_wal_insert_lsn() - '0/0'"))

    def delete(self, condition):
        self.execute("ALTER TABLE items SET (autovacuum_enabled = off)",
                     f"DELETE FROM items WHERE {condition.column} {condition.operator} "
                     f"{condition.value}")

    def delete_parts(self, count: int) -> None:
        """Deletes the rows with the `count` lowest values of `part` that are left."""
        self.execute("ALTER TABLE items SET (autovacuum_enabled = off)",
                     f"DELETE FROM items WHERE part < (SELECT min(part) + {count} FROM items)")

    def set_aside(self, condition):
        """Moves the rows that pass a Filter to another table, until put_back()."""
        self.execute(f"CREATE TABLE aside AS SELECT * FROM items WHERE {condition.column} "
                     f"{condition.operator} {condition.value}")
        self.delete(condition)

    def put_back(self):
        self.execute("INSERT INTO items TABLE aside")

    def pages_read_by(self, action):
        """Calls action(). Returns how many pages were read into shared buffers meanwhile."""
        def total():
            self.execute("SELECT pg_stat_force_next_flush()")
            return self.value("SELECT blks_read FROM pg_stat_database "
                              "WHERE datname = current_database()")

        before = total()
        action()
        return total() - before

    def vacuum(self):
        self.execute("VACUUM (INDEX_CLEANUP on) items")

    def freeze(self):
        self.execute("VACUUM (FREEZE, ANALYZE) items")

    def stage(self, rows):
        """Loads Rows into the table `staging`."""
        self.load("staging", [rows])
        self.index_staging()

    def index_staging(self):
        self.execute("CREATE INDEX ON staging (id)", "ANALYZE staging")

    def truncate(self):
        self.execute("TRUNCATE items")

    def insert_staging(self):
        self.execute(insert_from(self.data, "staging"))

    def insert_range(self, start, end):
        """Inserts the rows of `staging` from the id `start` to before `end`."""
        self.execute(f"INSERT INTO items SELECT * FROM staging WHERE id >= {start} AND id < {end}")

    def delete_range(self, start, end):
        self.execute(f"DELETE FROM items WHERE id >= {start} AND id < {end}")

    def replace_tenth(self, tenth, seed):
        """Deletes a random tenth of the rows, and inserts it again."""
        self.execute(f"WITH old AS (DELETE FROM items WHERE abs(hashint4extended(id, {seed}) % 10) "
                     f"= {tenth} RETURNING *) {insert_from(self.data, 'old')}")

    def distances(self, method, kind, condition, count, exact=False):
        """Runs the first `count` queries of keywords(). Returns for each the distances of its rows,
        and the rows that it has read from the table, or None if it used no index of hnswc."""
        parameters, statement = keywords(replace(self.data, with_distance=True), method, kind,
                                         condition)
        has_counters = not exact and self.value("SELECT to_regproc('hnswc_last_scan') IS NOT NULL")
        counter = "SELECT returned + table_rows FROM hnswc_last_scan()"
        found = []
        with self.connection.transaction():
            self.execute(f"SET LOCAL enable_indexscan = {not exact}")
            for (parameter,) in self.execute(f"{parameters} LIMIT {count}").fetchall():
                query = statement.replace("$1", quote(parameter))
                plan = str(self.execute("EXPLAIN " + query).fetchall())
                found.append(([distance for _, distance in self.execute(query)],
                              self.value(counter) if has_counters and "items_v" in plan else None))
        return found

    def mean_visited_nodes(self, condition, settings):
        """Runs 100 searches. Returns the mean of the nodes that they have visited."""
        counter = "(details -> 'nodes')::bigint FROM hnswc_last_scan()"
        parameters, statement = search(self.data, condition)
        queries, nodes = self.execute(parameters + " LIMIT 100").fetchall(), []
        self.execute(*(f"SET {name} = {value}" for name, value in settings.items()))
        for (vector,) in queries:
            self.execute(statement.replace("$1", f"'{vector}'"))
            nodes.append(self.value("SELECT " + counter))
        self.execute("RESET ALL")
        return np.mean(nodes)

    def score_counters(self, parameters, statement, count):
        """Runs `count` queries. Returns for each the rows that its score node has read, and how
        often it has run the exact plan. A plan without such a node counts as exact."""
        def counters(plan):
            if "Rows Read" in plan:
                return plan["Rows Read"], plan["Exact Runs"]
            return counters(plan["Plans"][0]) if "Plans" in plan else (0, 1)

        explain = "EXPLAIN (ANALYZE, TIMING off, FORMAT json) " + statement
        return zip(*(counters(self.value(explain.replace("$1", f"'{value}'"))[0]["Plan"])
                     for (value,) in self.execute(f"{parameters} LIMIT {count}").fetchall()))
