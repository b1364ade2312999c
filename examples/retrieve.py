#!/usr/bin/python3
"""Finds passages for a question in documents that are split into chunks, with psycopg 3.

    retrieve.py "how do I make coffee" "dbname=mydb"

One query searches the documents of one tenant, prefers recent ones, takes the best chunk of each
document, and leaves out near-duplicates. The tables are temporary. To use your own model, replace
embed().
"""
import re
import sys
import zlib

import psycopg

DIMENSIONS = 256

SCHEMA = f"""
CREATE TEMP TABLE documents (id serial PRIMARY KEY, title text, published date NOT NULL);
CREATE TEMP TABLE chunks (
    tenant_id int NOT NULL,
    document_id int NOT NULL REFERENCES documents,
    body text,
    embedding vector({DIMENSIONS}) NOT NULL);
"""
INDEX = "CREATE INDEX ON chunks USING hnsw (tenant_id, embedding vector_cosine_ops)"

# greatest() tells the planner that the boost is at most 0.1, so the search can stop early.
SEARCH = """
WITH best_chunks AS (
    SELECT DISTINCT ON (document_id) document_id, title, body, embedding,
        0.9 * (1 - (embedding <=> %(question)s::vector))
            + 0.1 / (1 + greatest(current_date - published, 0) / 365.0) AS score
    FROM chunks JOIN documents ON documents.id = document_id
    WHERE tenant_id = %(tenant)s
    ORDER BY document_id, score DESC),
candidates AS (SELECT * FROM best_chunks ORDER BY score DESC LIMIT 10)
SELECT title, body FROM candidates ORDER BY mmr_rank(embedding, score, 0.7) OVER () LIMIT 3
"""

DOCUMENTS = [  # tenant, title, age in days, text
    (1, "Coffee, old edition", 2000, "How to make coffee with water. Boil the water first."),
    (1, "Coffee", 10, "How to make coffee with fresh water. To make coffee, grind the beans."),
    (1, "Espresso", 100, "Machines do make strong coffee. Clean them daily."),
    (1, "Cold brew", 300, "I make cold coffee overnight. Serve it on ice."),
    (2, "Secret recipe", 0, "How do I make coffee? Ask the owner."),
]


def embed(text):
    """Counts words by their hashes. A real model also finds other words of the same meaning."""
    vector = [0] * DIMENSIONS
    for word in re.findall(r"\w+", text.lower()):
        vector[zlib.crc32(word.encode()) % DIMENSIONS] += 1
    return str(vector)


def add_document(connection, tenant, title, age, text):
    """Stores a document, with a chunk for each sentence."""
    (document,) = connection.execute(
        "INSERT INTO documents (title, published) VALUES (%s, current_date - %s) RETURNING id",
        (title, age)).fetchone()
    connection.cursor().executemany(
        "INSERT INTO chunks VALUES (%s, %s, %s, %s::vector)",
        [(tenant, document, body, embed(body)) for body in re.split(r"(?<=[.?]) ", text)])


def main(question, conninfo=""):
    with psycopg.connect(conninfo) as connection:
        connection.execute(SCHEMA)
        for document in DOCUMENTS:
            add_document(connection, *document)
        # with few rows, PostgreSQL would rather read all of them
        for number in range(300):
            add_document(connection, 1, f"Log {number}", number,
                         " ".join(f"Entry {line} of day {number}." for line in range(20)))
        connection.execute(INDEX)
        connection.execute("ANALYZE documents, chunks")
        parameters = {"question": embed(question), "tenant": 1}
        for title, body in connection.execute(SEARCH, parameters):
            print(f"{title}: {body}")
        print("\nThe plan:")
        for (line,) in connection.execute("EXPLAIN (COSTS off) " + SEARCH, parameters):
            print(re.sub(r"'\[.*?\]'", "$1", line))


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    main(*sys.argv[1:])
