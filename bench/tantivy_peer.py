"""Builds and searches an index of Tantivy with one thread, for bench/run.

    tantivy_peer.py TEXTS QUERIES K DIRECTORY [STOP_WORDS]

TEXTS and QUERIES have a text on each line. With a file of STOP_WORDS, these are dropped, and the
other words are stemmed as English. The program builds an index in the empty DIRECTORY, and prints
its process id, the CPU seconds of the build and the bytes of the index. Then it runs the commands
that harness/worker.py describes, and ignores their VALUE.
"""
import os
import re
import sys
import time
from pathlib import Path

import tantivy

BUILD_MEMORY = 2 ** 30  # bytes; a smaller buffer would give several segments, which search slower


def text_analyzer(stop_words_file):
    builder = tantivy.TextAnalyzerBuilder(tantivy.Tokenizer.simple())
    builder = builder.filter(tantivy.Filter.lowercase())
    if stop_words_file:
        stop_words = Path(stop_words_file).read_text().split()
        builder = builder.filter(tantivy.Filter.custom_stopword(stop_words))
        builder = builder.filter(tantivy.Filter.stemmer("english"))
    return builder.build()


def build(directory, texts, analyzer):
    """Returns the index, and prints the first line. The index has what BM25 needs, but neither the
    positions of the words nor the texts."""
    start = time.process_time()
    schema = tantivy.SchemaBuilder()
    schema.add_text_field("body", tokenizer_name="words", index_option="freq")
    index = tantivy.Index(schema.build(), directory)
    index.register_tokenizer("words", analyzer)
    writer = index.writer(BUILD_MEMORY, num_threads=1)
    for text in texts:
        writer.add_document(tantivy.Document(body=text))
    writer.commit()
    writer.wait_merging_threads()
    index.reload()
    print(os.getpid(), time.process_time() - start,
          sum(file.stat().st_size for file in Path(directory).iterdir()), flush=True)
    return index


def serve(index, queries, k):
    """Runs commands. Each search parses its query, and ranks the rows that have any of its words,
    or all of them if it begins with "+". It does not count these rows, so that Tantivy can skip
    those with low scores."""
    searcher = index.searcher()
    for line in sys.stdin:
        _, first, count, seconds = line.split()
        end, results = time.perf_counter() + float(seconds), []
        for i in range(int(first), int(first) + int(count)):
            start = time.perf_counter_ns()
            text, needs_all = queries[i % len(queries)]
            query = index.parse_query(text, ["body"], conjunction_by_default=needs_all)
            hits = searcher.search(query, k, count=False).hits
            results.append([time.perf_counter_ns() - start, *(address.doc for _, address in hits)])
            if time.perf_counter() >= end:
                break
        print("".join(" ".join(map(str, result)) + "," for result in results), flush=True)


def main(texts_file, queries_file, k, directory, stop_words_file=None):
    analyzer = text_analyzer(stop_words_file)
    # Punctuation and capitals could be operators of the query language. Queries that have only
    # stop words are left out, as they are for the other sides.
    queries = [(re.sub(r"[\W_]+", " ", query.lower()), query.startswith("+"))
               for query in Path(queries_file).read_text().splitlines() if analyzer.analyze(query)]
    serve(build(directory, Path(texts_file).read_text().splitlines(), analyzer), queries, int(k))


main(*sys.argv[1:])
