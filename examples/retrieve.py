#!/usr/bin/env python3
"""Finds passages for a question in documents that are split into chunks, with psycopg 3.

    retrieve.py "how do I make coffee" "dbname=mydb"

One query searches the documents of one tenant both by meaning, where it prefers recent ones, and by
keywords. It merges the two rankings, takes the best chunk of each document, and leaves out
near-duplicates. The tables are temporary. To use your own model, replace embed().
"""
import re
import sys
import zlib

import psycopg

DIMENSIONS = 256

SCHEMA = f"""
CREATE TEMP TABLE documents (id serial PRIMARY KEY, title text, published date NOT NULL);
CREATE TEMP TABLE chunks (
    id serial PRIMARY KEY,
    tenant_id int NOT NULL,
    document_id int NOT NULL REFERENCES documents,
    body text,
    words tsvector GENERATED ALWAYS AS (to_tsvector('english', body)) STORED,
    embedding vector({DIMENSIONS}) NOT NULL);
"""
INDEXES = """
CREATE INDEX ON chunks USING hnsw (tenant_id, embedding vector_cosine_ops);
CREATE INDEX ON chunks USING inverted (tenant_id, words);
"""

SEARCH = """
-- The best chunk of each document, by meaning and by keywords. greatest() tells the planner that
-- the boost for recent documents is at most 0.1, so the search can stop early. Without an embedding
-- of the question, only the keywords count.
WITH by_meaning AS (
    SELECT DISTINCT ON (document_id) document_id, chunks.id,
        0.9 * (1 - (embedding <=> %(embedding)s::vector))
            + 0.1 / (1 + greatest(current_date - published, 0) / 365.0) AS score
    FROM chunks JOIN documents ON documents.id = document_id
    WHERE tenant_id = %(tenant)s AND %(embedding)s::vector IS NOT NULL
    ORDER BY document_id, score DESC),
by_keywords AS (
    SELECT DISTINCT ON (document_id) document_id, id,
        words <#> bm25_query('chunks', 'english', %(question)s) AS negative_score
    FROM chunks
    WHERE tenant_id = %(tenant)s AND words <#> bm25_query('chunks', 'english', %(question)s) < 0
    ORDER BY document_id, negative_score),
-- The ten best documents of each search.
ranks AS (
    SELECT document_id, id, rank() OVER (ORDER BY score DESC) AS rank
    FROM (SELECT * FROM by_meaning ORDER BY score DESC LIMIT 10) best
    UNION ALL
    SELECT document_id, id, rank() OVER (ORDER BY negative_score)
    FROM (SELECT * FROM by_keywords ORDER BY negative_score LIMIT 10) best),
-- Reciprocal rank fusion. mmr_rank() compares the relevance with cosine similarities, so it is
-- scaled to be 1 for a document that is first in both searches.
candidates AS (
    SELECT (array_agg(id ORDER BY rank, id))[1] AS id, sum(5.5 / (10 + rank)) AS relevance
    FROM ranks GROUP BY document_id)
SELECT title, body
FROM candidates JOIN chunks USING (id) JOIN documents ON documents.id = document_id
ORDER BY mmr_rank(embedding, relevance, 0.7) OVER () LIMIT 3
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
        "INSERT INTO chunks (tenant_id, document_id, body, embedding) "
        "VALUES (%s, %s, %s, %s::vector)",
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
        connection.execute(INDEXES)
        connection.execute("ANALYZE documents, chunks")
        parameters = {"question": question, "embedding": embed(question), "tenant": 1}
        for title, body in connection.execute(SEARCH, parameters):
            print(f"{title}: {body}")
        print("\nThe plan:")
        for (line,) in connection.execute("EXPLAIN (COSTS off) " + SEARCH, parameters):
            print(re.sub(r"'\[.*?\]'", "$1", line))


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    main(*sys.argv[1:])
