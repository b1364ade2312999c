"""drivers.py psycopg|psycopg2|asyncpg: parameters, results, binary COPY and searches."""

import asyncio
import io
import struct
import sys

import asyncpg
import pgvector.asyncpg
import pgvector.psycopg
import pgvector.psycopg2
import psycopg
import psycopg2

from common import (DIMS, INDEXES, LIMIT, OPERATORS, QUERY, ROWS, TYPES, assert_search,
                    assert_value, check, value)

COPY = "COPY items FROM STDIN (FORMAT binary)"


class Psycopg:
    def __init__(self):
        self.connection = psycopg.connect(autocommit=True)
        self.query("CREATE EXTENSION IF NOT EXISTS vector")
        pgvector.psycopg.register_vector(self.connection)

    def bit(self, bit):
        return bit

    def query(self, sql, *parameters):
        cursor = psycopg.RawCursor(self.connection).execute(sql, parameters, binary=True)
        return cursor.description and cursor.fetchall()

    def copy(self, ids):
        with self.connection.cursor().copy(COPY) as copy:
            copy.set_types(["int4", *TYPES])
            for i in ids:
                copy.write_row([i, *(value(type_, i, self.bit) for type_ in TYPES)])


class Psycopg2:
    def __init__(self):
        self.connection = psycopg2.connect("")
        self.connection.autocommit = True
        self.query("CREATE EXTENSION IF NOT EXISTS vector")
        pgvector.psycopg2.register_vector(self.connection)

    def bit(self, bit):
        return bit.to_text()

    def query(self, sql, *parameters):
        cursor = self.connection.cursor()
        cursor.execute(sql.replace("%", "%%").replace("$1", "%s"), parameters)
        return cursor.description and cursor.fetchall()

    def copy(self, ids):
        data = bytearray(b"PGCOPY\n\xff\r\n\0" + bytes(8))
        for i in ids:
            data += struct.pack("!hii", 1 + len(TYPES), 4, i)
            for type_ in TYPES:
                field = value(type_, i, lambda bit: bit).to_binary()
                data += struct.pack("!i", len(field)) + field
        self.connection.cursor().copy_expert(COPY, io.BytesIO(data + b"\xff\xff"))


class Asyncpg:
    def __init__(self):
        self.run = asyncio.new_event_loop().run_until_complete
        self.connection = self.run(asyncpg.connect())
        self.query("CREATE EXTENSION IF NOT EXISTS vector")
        self.run(pgvector.asyncpg.register_vector(self.connection))

    def bit(self, bit):
        return asyncpg.BitString(bit.to_text())

    def query(self, sql, *parameters):
        return [tuple(row) for row in self.run(self.connection.fetch(sql, *parameters))]

    def copy(self, ids):
        rows = [[i, *(value(type_, i, self.bit) for type_ in TYPES)] for i in ids]
        self.run(self.connection.copy_records_to_table("items", records=rows))


name = sys.argv[1]
driver = {"psycopg": Psycopg, "psycopg2": Psycopg2, "asyncpg": Asyncpg}[name]()
columns = ", ".join(f'"{type_}" {type_}({DIMS})' for type_ in TYPES)
driver.query(f"CREATE TABLE items (id int PRIMARY KEY, {columns})")

with check(f"{name}: parameters and results of each type"):
    driver.query("INSERT INTO items VALUES (0)")
    for type_ in TYPES:
        [[found]] = driver.query(f'UPDATE items SET "{type_}" = $1 RETURNING "{type_}"',
                                 value(type_, 0, driver.bit))
        assert_value(type_, 0, found)

with check(f"{name}: binary COPY"):
    driver.copy(range(1, ROWS))
    rows = driver.query("TABLE items")
    assert len(rows) == ROWS
    for i, *values in rows:
        for type_, found in zip(TYPES, values):
            assert_value(type_, i, found)

with check(f"{name}: searches use the indexes"):
    driver.query("ANALYZE items")
    for type_, distance, method in INDEXES:
        index = f"{type_}_{distance}_ops"
        driver.query(f'CREATE INDEX {index} ON items USING {method} ("{type_}" {index})')
        sql = f'SELECT id, "{type_}" {OPERATORS[distance]} $1 FROM items ORDER BY 2 LIMIT {LIMIT}'
        query = value(type_, QUERY, driver.bit)
        # psycopg prepares a statement after five calls. After five more, its plan may be generic.
        for _ in range(12):
            driver.query("BEGIN")
            scans = f"SELECT pg_stat_get_xact_numscans('{index}'::regclass)"
            before = driver.query(scans)
            found = driver.query(sql, query)
            assert driver.query(scans) > before, index
            driver.query("COMMIT")
        assert_search(type_, distance, found, driver.query("EXPLAIN " + sql, query))
