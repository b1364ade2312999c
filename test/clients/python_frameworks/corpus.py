"""Made-up documents with embeddings, and the exact results of searches in them."""

import math
from collections import Counter

import numpy as np

ROWS = 24000
DIMENSIONS = 768
SHARES = {"small": 0.002, "medium": 0.02, "large": 0.3}  # of the rows, for each tested tenant

rng = np.random.default_rng(1)
basis = rng.normal(size=(24, DIMENSIONS))
# As with real models, all vectors share a direction. mem0 drops results with a low similarity.
topics = rng.normal(loc=1, size=(40, 24))


def make_texts(count, lengths):
    """Returns texts with words of very different frequencies, which no stemmer changes."""
    return [" ".join(f"w{word}" for word in rng.zipf(1.3, rng.integers(*lengths)) % 5000)
            for _ in range(count)]


def make_vectors(count):
    """Returns clustered vectors. Their elements are whole numbers, whose text loads faster."""
    points = topics[rng.integers(len(topics), size=count)] + rng.normal(size=(count, 24))
    return np.rint(points @ basis + rng.normal(size=(count, DIMENSIONS)))


TEXTS = [f"{text} n{row}" for row, text in enumerate(make_texts(ROWS, (10, 40)))]
TENANTS = [str(tenant) for tenant in
           rng.choice([*SHARES, "other"], ROWS, p=[*SHARES.values(), 1 - sum(SHARES.values())])]
VECTORS = make_vectors(ROWS)
QUESTIONS = [f"w{20 + 7 * number} w{300 + number}" for number in range(12)]

ROW_OF = {text: row for row, text in enumerate(TEXTS)}
VECTOR_OF = dict(zip(TEXTS + QUESTIONS, [*VECTORS, *make_vectors(len(QUESTIONS))]))
WORDS = [Counter(text.split()) for text in TEXTS]
AVERAGE_LENGTH = np.mean([words.total() for words in WORDS])


def embed(text):
    return VECTOR_OF[text].tolist()


def rows_of(tenant):
    return np.flatnonzero(np.array(TENANTS) == tenant)


def nearest(question, tenant, limit):
    """Returns the texts of the tenant with the smallest cosine distances."""
    rows = rows_of(tenant)
    similarities = VECTORS[rows] @ VECTOR_OF[question] / np.linalg.norm(VECTORS[rows], axis=1)
    return {TEXTS[row] for row in rows[np.argsort(-similarities)[:limit]]}


def bm25(question, k1=1.2, b=0.75):
    """Returns the score of each row that has a word of the question."""
    scores: dict[int, float] = {}
    for word in question.split():
        rows = [row for row, words in enumerate(WORDS) if word in words]
        weight = math.log(1 + (ROWS - len(rows) + 0.5) / (len(rows) + 0.5))
        for row in rows:
            count, length = WORDS[row][word], WORDS[row].total() / AVERAGE_LENGTH
            saturation = count * (k1 + 1) / (count + k1 * (1 - b + b * length))
            scores[row] = scores.get(row, 0) + weight * saturation
    return scores
