"""Test data, expected results and output for the Python clients."""

import contextlib
import traceback

import numpy as np
from pgvector import Bit, HalfVector, SparseVector, Vector

# Enough rows for the planner to choose an index by its default settings.
ROWS = 1000
DIMS = 16
LIMIT = 5

# The table "items" has a column for each type, with the type's name.
TYPES = {"vector": Vector, "halfvec": HalfVector, "sparsevec": SparseVector, "bit": Bit}

# Multiples of 1/4 are exact in all types. Some are zero. The last row is the vector to search for.
NUMBERS = np.random.default_rng(0).integers(-20, 21, (ROWS + 1, DIMS)) / 4
QUERY = ROWS

OPERATORS = {
    "l2": "<->", "ip": "<#>", "cosine": "<=>", "l1": "<+>", "hamming": "<~>", "jaccard": "<%>",
}
DISTANCES = {
    "l2": lambda a, b: np.linalg.norm(a - b),
    "ip": lambda a, b: -a @ b,
    "cosine": lambda a, b: 1 - a @ b / np.linalg.norm(a) / np.linalg.norm(b),
    "l1": lambda a, b: abs(a - b).sum(),
    "hamming": lambda a, b: (a != b).sum(),
    "jaccard": lambda a, b: 1 - (a & b).sum() / (a | b).sum(),
}

# (type, distance, method). Each distance of a type has one index, named after its operator class.
INDEXES = [
    (type_, distance, "ivfflat" if (type_, distance) in
     {("vector", "l2"), ("halfvec", "cosine"), ("bit", "hamming")} else "hnsw")
    for type_ in TYPES
    for distance in (("hamming", "jaccard") if type_ == "bit" else ("l2", "ip", "cosine", "l1"))
]
OPTIONS = {"hnsw": {"m": 16, "ef_construction": 64}, "ivfflat": {"lists": 10}}


def elements(type_, row):
    return NUMBERS[row] > 0 if type_ == "bit" else NUMBERS[row]


def value(type_, row, bit=Bit.to_text):
    """Returns a row's value for a column. `bit` converts a Bit to what the client accepts."""
    result = TYPES[type_](elements(type_, row))
    return bit(result) if type_ == "bit" else result


def assert_value(type_, row, found):
    """Checks a value that a client has read."""
    if type_ == "bit":
        if isinstance(found, bytes):
            found = Bit.from_binary(found)
        else:
            found = Bit(found if isinstance(found, str) else found.as_string().replace(" ", ""))
    found = np.array(found) if isinstance(found, list) else found.to_numpy()
    np.testing.assert_array_equal(found, elements(type_, row))


def assert_search(type_, distance, found, plan, among=range(ROWS)):
    """Checks the plan of a search, and its rows (id, distance). It may miss one row."""
    assert f"{type_}_{distance}_ops" in str(plan), plan
    exact = {i: DISTANCES[distance](elements(type_, i), elements(type_, QUERY)) for i in among}
    ids, distances = zip(*found)
    assert len(set(ids)) == LIMIT and list(distances) == sorted(distances), found
    np.testing.assert_allclose(distances, [exact[i] for i in ids], atol=1e-5)
    assert exact[ids[-1]] <= sorted(exact.values())[LIMIT], (type_, distance, found)


@contextlib.contextmanager
def check(name):
    """Runs a block as a test, and prints its result."""
    try:
        yield
    except Exception:
        print("not ok", name)
        traceback.print_exc()
    else:
        print("ok", name)
