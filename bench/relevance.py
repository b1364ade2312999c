#!/usr/bin/env python3
"""Measures the relevance of keyword rankings as nDCG@10, on a collection in the format of BEIR.

The ranking codes is hnswc with the function split_codes() of docs/KEYWORDS.md. The rankings hnswc,
codes and ts_rank need psycopg 3 and a database that has hnswc, which PGHOST, PGDATABASE and so on
select. They use only temporary objects. bm25s needs the Python packages bm25s and PyStemmer, and
tantivy needs the package tantivy.
"""
import argparse
import csv
import json
import math
import re
import statistics
from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path

K = 10

# Takes the texts and the queries. Returns for each query the positions of its K best texts.
Ranking = Callable[[list[str], list[str]], list[list[int]]]

BM25 = """SELECT id FROM texts, bm25_query('texts', 'english', %s) q
    WHERE words <#> q < 0 ORDER BY words <#> q, id LIMIT %s"""
TS_RANK = """SELECT id FROM texts,
        CAST(replace(plainto_tsquery('english', %s)::text, ' & ', ' | ') AS tsquery) q
    WHERE words @@ q ORDER BY ts_rank(words, q) DESC, id LIMIT %s"""


def rank_in_postgresql(search: str, texts: list[str], queries: list[str]) -> list[list[int]]:
    import psycopg

    with psycopg.connect() as connection:
        connection.execute("""CREATE TEMP TABLE texts (id int, body text,
            words tsvector GENERATED ALWAYS AS (to_tsvector('english', body)) STORED)""")
        with connection.cursor().copy("COPY texts (id, body) FROM STDIN") as copy:
            for row in enumerate(texts):
                copy.write_row(row)
        connection.execute("CREATE INDEX ON texts USING inverted (words); ANALYZE texts")
        return [[row[0] for row in connection.execute(search, (query, K))] for query in queries]


def rank_with_codes(texts: list[str], queries: list[str]) -> list[list[int]]:
    import psycopg

    guide = (Path(__file__).parent.parent / "docs" / "KEYWORDS.md").read_text(encoding="utf-8")
    (function,) = re.findall(r"CREATE FUNCTION (split_codes.*?;)\n", guide, re.DOTALL)
    with psycopg.connect() as connection:
        connection.execute("CREATE FUNCTION pg_temp." + function)
        split = [row[0] for row in connection.execute(
            "SELECT pg_temp.split_codes(unnest(%s::text[]))", (texts + queries,))]
    return rank_in_postgresql(BM25, split[:len(texts)], split[len(texts):])


def rank_with_bm25s(texts: list[str], queries: list[str]) -> list[list[int]]:
    import bm25s
    import Stemmer

    tokenize = partial(bm25s.tokenize, stopwords="en_plus", stemmer=Stemmer.Stemmer("english"),
                       show_progress=False)
    index = bm25s.BM25(k1=1.2, b=0.75)
    index.index(tokenize(texts), show_progress=False)
    found = index.retrieve(tokenize(queries), k=min(K, len(texts)), show_progress=False)
    return [row.tolist() for row in found.documents]


def rank_with_tantivy(texts: list[str], queries: list[str]) -> list[list[int]]:
    import tantivy

    steps = tantivy.TextAnalyzerBuilder(tantivy.Tokenizer.simple())
    for step in (tantivy.Filter.lowercase(), tantivy.Filter.stopword("english"),
                 tantivy.Filter.stemmer("english")):
        steps = steps.filter(step)
    analyzer = steps.build()
    schema = tantivy.SchemaBuilder()
    schema.add_integer_field("id", stored=True)
    schema.add_text_field("body", tokenizer_name="words")
    index = tantivy.Index(schema.build())
    index.register_tokenizer("words", analyzer)
    writer = index.writer(num_threads=1)
    for position, text in enumerate(texts):
        writer.add_document(tantivy.Document(id=position, body=text))
    writer.commit()
    index.reload()
    searcher = index.searcher()
    results = []
    for query in queries:
        # Unlike the query parser, this counts repeated words, as the other BM25 rankings do.
        any_word = tantivy.Query.boolean_query([
            (tantivy.Occur.Should, tantivy.Query.term_query(index.schema, "body", word))
            for word in analyzer.analyze(query)])
        results.append([searcher.doc(address)["id"][0]
                        for _, address in searcher.search(any_word, K).hits])
    return results


RANKINGS: dict[str, Ranking] = {
    "hnswc": partial(rank_in_postgresql, BM25),
    "codes": rank_with_codes,
    "ts_rank": partial(rank_in_postgresql, TS_RANK),
    "bm25s": rank_with_bm25s,
    "tantivy": rank_with_tantivy,
}


def read_texts(file: Path) -> dict[str, str]:
    """Returns the texts of a JSON Lines file by their IDs, each preceded by its title, if any."""
    with file.open(encoding="utf-8") as lines:
        return {str(record["_id"]): f"{record.get('title') or ''} {record['text']}"
                for record in map(json.loads, lines)}


def read_grades(file: Path) -> dict[str, dict[str, int]]:
    """Returns the grades of the relevant texts, by the IDs of the query and of the text."""
    grades: dict[str, dict[str, int]] = {}
    with file.open(encoding="utf-8", newline="") as lines:
        for row in csv.DictReader(lines, delimiter="\t"):
            if int(row["score"]) > 0:
                grades.setdefault(row["query-id"], {})[row["corpus-id"]] = int(row["score"])
    return grades


def discounted_gain(grades: Iterable[int]) -> float:
    return sum(grade / math.log2(rank + 1) for rank, grade in enumerate(grades, start=1))


def ndcg(found: list[str], grades: dict[str, int]) -> float:
    """Returns nDCG@K of one query's result, with the grade as the gain."""
    best = sorted(grades.values(), reverse=True)[:K]
    return discounted_gain(grades.get(text, 0) for text in found) / discounted_gain(best)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path,
                        help="has corpus.jsonl, queries.jsonl and qrels/test.tsv")
    parser.add_argument("rankings", nargs="+", choices=RANKINGS)
    arguments = parser.parse_args()
    try:
        texts = read_texts(arguments.directory / "corpus.jsonl")
        grades = read_grades(arguments.directory / "qrels" / "test.tsv")
        all_queries = read_texts(arguments.directory / "queries.jsonl")
        queries = [all_queries[query] for query in grades]
    except (OSError, KeyError, ValueError) as error:
        parser.error(f"cannot read the collection: {type(error).__name__}: {error}")
    if not queries:
        parser.error("no query of the collection has a relevant text")

    ids = list(texts)
    print(f"nDCG@{K} of {len(queries):,} queries on {len(texts):,} texts")
    for name in arguments.rankings:
        results = RANKINGS[name](list(texts.values()), queries)
        mean = statistics.mean(ndcg([ids[position] for position in found], relevant)
                               for found, relevant in zip(results, grades.values(), strict=True))
        print(f"{name:8} {mean:.3f}")


if __name__ == "__main__":
    main()
