"""Searches of documents with many vectors: an index against the exact query by max_sim().

The vectors imitate those of a late interaction model, in which a word has another vector in each
text. Each is the sum of the word's vector and the mean of its text's. Word vectors are learned from
the words nearby in all texts. Queries are passages that are cut out of documents.
"""
import collections
import gzip
import re
import types
from pathlib import Path

import numpy as np

from . import sql
from .common import MB, Failure, cache, debian_package, digest, say
from .rounds import alternate, ratio

DIMENSIONS = 128
WORDS, FREQUENT = 10000, 100  # only the words between these ranks count
SHORTEST_DOCUMENT, LONGEST_DOCUMENT, LONGEST_QUERY = 20, 180, 32  # words
CONTEXTS, WINDOW = 1000, 5  # a word is described by the most frequent words within this distance
ROUND_QUERIES = 10


def dictionary_entries():
    """Returns the entries of Debian's package dict-gcide, without headwords and sources."""
    folder = debian_package("dict-gcide")
    with gzip.open(folder / "usr/share/dictd/gcide.dict.dz", "rt", encoding="utf-8",
                   errors="replace") as file:
        text = re.sub(r"\[[^\]]*\]", " ", file.read())
    return [entry.partition("\n")[2] for entry in re.split(r"\n(?=\S)", text)]


def word_numbers(texts):
    """Returns the texts that are long enough, shuffled, as arrays of the ranks of their words."""
    texts = [re.findall(r"[^\W\d_]{2,}", text.lower()) for text in texts]
    counts = collections.Counter(word for text in texts for word in text)
    rank = {word: i for i, (word, _) in enumerate(counts.most_common(WORDS))}
    texts = [[rank[word] for word in text if rank.get(word, 0) >= FREQUENT] for text in texts]
    texts = [np.array(text[:LONGEST_DOCUMENT]) for text in texts if len(text) >= SHORTEST_DOCUMENT]
    np.random.default_rng(1).shuffle(texts)
    return texts


def word_vectors(texts):
    """Returns the positive pointwise mutual information of words and contexts, reduced to its main
    directions."""
    counts = np.zeros(WORDS * CONTEXTS, np.float32)
    separator = np.full(WINDOW, WORDS + CONTEXTS)
    words = np.concatenate([part for text in texts for part in (text, separator)])
    for gap in range(1, WINDOW + 1):
        for word, context in ((words[:-gap], words[gap:]), (words[gap:], words[:-gap])):
            inside = (word < WORDS) & (context < CONTEXTS)
            pairs, times = np.unique(word[inside] * CONTEXTS + context[inside], return_counts=True)
            counts[pairs] += times / gap
    counts = counts.reshape(WORDS, CONTEXTS) + 1e-9
    weights = counts.sum(axis=0) ** .75
    information = np.maximum(0, np.log(counts / counts.sum(axis=1, keepdims=True)
                                       * weights.sum() / weights))
    basis = np.random.default_rng(1).standard_normal((CONTEXTS, DIMENSIONS)).astype(np.float32)
    for _ in range(2):
        basis = np.linalg.qr(information.T @ (information @ basis))[0]
    vectors = information @ basis
    values, turn = np.linalg.eigh(vectors.T @ vectors)
    return vectors @ turn / values ** .25


def normalized(vectors):
    return vectors / np.linalg.norm(vectors, axis=1, keepdims=True)


def open_set(args):
    """Returns the documents and the queries, as arrays of words, and the vectors of the words."""
    if args.set != "gcide" and not Path(args.set).is_file():
        raise Failure(f"{args.set} is neither gcide nor a file of texts")
    text = None if args.set == "gcide" else Path(args.set).read_text(encoding="utf-8")
    path = cache("texts") / f"{digest(text, args.rows)}.npz"
    if not path.exists():
        say("computing word vectors")
        texts = word_numbers(text.splitlines() if text else dictionary_entries())[:args.rows]
        np.savez(path, words=np.concatenate(texts), vectors=word_vectors(texts),
                 ends=np.cumsum([len(words) for words in texts]))
    saved = np.load(path)
    documents, queries = np.split(saved["words"], saved["ends"][:-1]), []
    random = np.random.default_rng(2)
    for i, words in enumerate(documents[:args.queries]):
        length = min(LONGEST_QUERY, len(words) // 2)
        start = random.integers(0, len(words) - length)
        queries.append(words[start:start + length])
        documents[i] = np.delete(words, slice(start, start + length))
    return types.SimpleNamespace(
        name=Path(args.set).stem, rows=len(documents), dimensions=DIMENSIONS, metric="max_sim",
        type=args.type, k=args.k, column_names=(), TEXT_BYTES=0, documents=documents,
        queries=types.SimpleNamespace(ids=range(len(queries)), texts=queries),
        vectors=saved["vectors"])


def embed(data, texts):
    """Yields the vectors of each text."""
    for words in texts:
        vectors = data.vectors[words]
        vectors = normalized(vectors[vectors.any(axis=1)])
        yield normalized(vectors + vectors.mean(axis=0))


def measure_side(data, side, args):
    """Returns the rows of the tables `build` and `max-sim`."""
    side.open_empty(data)
    side.db.load_arrays("items", embed(data, data.documents))
    side.db.load_arrays("queries", embed(data, data.queries.texts))
    seconds, cpu_seconds, size = side.build()
    side.restart()
    points = [(side.client(*sql.max_sim(data), {"enable_indexscan": "off"}), "default"),
              *((side.client(*sql.max_sim(data)), value) for value in args.beam_widths)]
    say(f"{side.label}: recall")
    answers = [worker.answers(value, len(data.queries.ids))[0] for worker, value in points]
    # in each round, all points run the same queries
    times = alternate(points, args.rounds,
                      lambda point: point[0].latencies(point[1], ROUND_QUERIES).mean(), side.label)
    return ({"side": side.label, "build_s": seconds, "build_cpu_s": cpu_seconds,
             "index_mb": size / MB},
            [{"side": side.label, "value": value,
              "recall": np.mean([len(set(ids) & set(best)) / len(best)
                                 for ids, best in zip(found, answers[0])]),
              "qps": 1 / time.mean(), **ratio(times[0], time)}
             for value, found, time in zip(["exact query", *args.beam_widths], answers, times)])


def measure(data, sides, args):
    if data.type == "int8vec" or any(side.method != "ivfflat" for side in sides):
        raise Failure("max-sim needs sides with ivfflat, and vectors of floats")
    builds, searches = zip(*(measure_side(data, side, args) for side in sides))
    return {"build": list(builds), "max-sim": [row for rows in searches for row in rows]}
