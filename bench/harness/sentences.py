"""Sentences of Debian's dictionaries, and queries for them, embedded by the models of embed.py.

The vectors are made on first use, in parts that are kept in the cache.
"""
import functools
import gzip
import random
import re
import zlib
from concurrent.futures import ThreadPoolExecutor

import numpy as np

from . import install
from .common import CPUS, ROOT, cache, debian_package, digest, progress, run, scratch

QUERIES = 1000  # of each kind
CATEGORIES = 10  # a random label for each text
PART = 5000  # rows
MIN_WORDS, MAX_CHARACTERS = 5, 129  # of a sentence


def sentences_of(text):
    """Returns the sentences of a text, without the markup of dictionaries."""
    plain = re.sub(r"\s+", " ", re.sub(r'\[[^]]*\]|\\[^\\\n]*\\|[{}"]', "", text))
    return [sentence.strip() for sentence in re.split(r"(?<=[.?!;])\s", plain)
            if len(sentence) <= MAX_CHARACTERS
            and len(re.findall("[a-z]{2,}", sentence)) >= MIN_WORDS]


def contents(package, pattern):
    """Yields the texts of some files of a Debian package."""
    for path in sorted(debian_package(package).glob("usr/share/" + pattern)):
        with (gzip.open if path.suffix == ".dz" else open)(path, "rt", encoding="utf-8",
                                                           errors="ignore") as file:
            yield file.read()


@functools.cache
def dictionary_by_sentence():
    """Returns the number of each sentence's dictionary: 0 is WordNet, 1 FOLDOC, and 2 GCIDE."""
    dictionaries = ([line.split("|")[1] for text in contents("wordnet-base", "wordnet/data.*")
                     for line in text.splitlines() if "|" in line],
                    *(contents(package, "dictd/*.dict.dz")
                      for package in ("dict-foldoc", "dict-gcide")))
    return {sentence: number for number, texts in enumerate(dictionaries)
            for text in texts for sentence in sentences_of(text)}


@functools.cache
def read_texts():
    """Returns the texts of the rows, and those of each kind of query, in random order."""
    sentences = list(dictionary_by_sentence())
    questions = sorted({each for text in contents("fortunes", "games/fortunes/*.u8")
                        for each in sentences_of(re.sub("%|Q:", "", text)) if each.endswith("?")})
    compounds = sorted({each.replace("_", " ")
                        for text in contents("wordnet-base", "wordnet/index.*")
                        for each in re.findall(r"^[a-z]+(?:_[a-z]+){1,5}(?= )", text, re.M)})
    generator = random.Random(1)
    for each in (sentences, questions, compounds):
        generator.shuffle(each)
    return sentences[QUERIES:], {"sentences": sentences[:QUERIES], "short": compounds[:QUERIES],
                                 "questions": questions[:QUERIES]}


def embed(model, parts):
    """Returns the output of embed.py for each part, which is a role and a list of texts."""
    paths = [cache("embeddings") / f"{model}-{digest(*part)}.npz" for part in parts]
    missing = {path: part for path, part in zip(paths, parts) if not path.exists()}
    if missing:
        python, drafts = install.conda_environment("models") / "bin/python", scratch()

        def embed_part(path):
            role, texts = missing[path]
            run(python, "-I", ROOT / "bench/embed.py", model, role, drafts / path.name,
                input="\n".join(texts))
            (drafts / path.name).rename(path)

        with ThreadPoolExecutor(len(CPUS)) as pool:
            list(progress(pool.map(embed_part, missing), "embedding texts", len(missing)))
    return [np.load(path) for path in paths]


def read_parts(model, rows, query_kind):
    """Returns the output of embed.py for the queries, and then for the parts of at least `rows`
    rows, or of all if that is None."""
    base, queries = read_texts()
    return embed(model, [("query", queries[query_kind]),
                         *(("passage", base[first:first + PART])
                           for first in range(0, len(base[:rows]), PART))])


def columns(texts):
    """Returns the columns for filters. A query that is in no dictionary counts as WordNet's."""
    return {"dictionary": np.array([dictionary_by_sentence().get(text, 0) for text in texts]),
            "length": np.array([len(text) for text in texts]),
            "category": np.array([zlib.crc32(text.encode()) % CATEGORIES for text in texts])}


def read(model, rows, query_kind):
    """Returns the vectors of rows and queries, of a model that has one for each text, and then the
    columns of both."""
    queries, *parts = (part["vectors"] for part in read_parts(model, rows, query_kind))
    base, (texts, query_texts) = np.concatenate(parts), read_texts()
    return base, queries, columns(texts[:len(base)]), columns(query_texts[query_kind])


def matrices(parts):
    """Returns a matrix of vectors for each text of some outputs of embed.py."""
    return [matrix for part in parts for matrix in np.split(part["vectors"], part["ends"][:-1])]
