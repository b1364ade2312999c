"""Loads what numpy and pandas write, and runs the recipes of docs/LOADING.md.

It writes its files to the current directory.
"""

import re
import subprocess
import sys
import traceback
from pathlib import Path

import numpy as np
import pandas as pd
import psycopg

GUIDE = (Path(__file__).parents[3] / "docs/LOADING.md").read_text()
CREATE, WRITE, COPY, LOAD = re.findall(r"^```\w*\n(.*?)^```", GUIDE, re.MULTILINE | re.DOTALL)
CONTENTS = ['a "quote", a\ttab', "two\nlines \\N", "Grüße 日本", None]
EMBEDDINGS = (np.random.default_rng(1).normal(size=(4, 1536)) / 40).astype(np.float32)
conn = psycopg.connect(autocommit=True)


def read(text, type_="vector"):
    return conn.execute(f"SELECT %s::{type_}::real[]", [text], binary=True).fetchone()[0]


def hint(text):
    try:
        read(text)
    except psycopg.DataError as error:
        return error.diag.message_hint
    raise AssertionError(f"accepted: {text[:100]}")


def write_files():
    conn.execute("DROP TABLE IF EXISTS items")
    conn.execute(CREATE)
    frame = pd.DataFrame({"id": range(4), "content": CONTENTS})
    exec(WRITE, {"frame": frame, "embeddings": EMBEDDINGS})  # noqa: S102 (the guide's code)


def load(name):
    program = LOAD.replace("dbname=app", "")
    return subprocess.run([sys.executable, "-c", program, name], capture_output=True, check=False)


def assert_loaded(done):
    assert done.returncode == 0, done.stderr
    rows = conn.execute("SELECT id, content, embedding::real[] FROM items ORDER BY id", binary=True)
    ids, contents, embeddings = zip(*rows)
    assert (list(ids), list(contents)) == ([0, 1, 2, 3], CONTENTS), (ids, contents)
    np.testing.assert_array_equal(embeddings, EMBEDDINGS)
    conn.execute("TRUNCATE items")


def printed_arrays_are_read():
    for dtype, type_ in (("f8", "vector"), ("f4", "vector"), ("f2", "halfvec"), ("i1", "int8vec")):
        for numbers in ([1, -2, 100], [0.25, -0.5, 1], [2**-10, 4096], np.arange(-50, 50) / 4):
            array = np.array(numbers).astype(dtype)
            for value in (array, array[None], [array], list(array), tuple(array), array.tolist()):
                for text in (str(value), repr(value)):
                    np.testing.assert_array_equal(read(text, type_), array, text)


def columns_of_arrays_are_read():
    arrays = EMBEDDINGS[:, :384]
    for column in (list(arrays), [list(array) for array in arrays]):
        pd.DataFrame({"v": column}).to_csv("arrays.csv")
        np.testing.assert_allclose(list(map(read, pd.read_csv("arrays.csv")["v"])), arrays,
                                   atol=1e-8)
    for delimiter in " ,\t":
        np.savetxt("matrix.txt", arrays, delimiter=delimiter)
        np.testing.assert_array_equal(list(map(read, Path("matrix.txt").read_text().splitlines())),
                                      arrays)


def damaged_texts_get_hints():
    array = EMBEDDINGS[0]
    for text in (str(array), repr(array), pd.DataFrame({"v": [array]}).to_csv().split('"')[1]):
        assert "left out" in hint(text)
    assert "ends early" in hint(str(array.tolist())[:32767])
    assert "more than one vector" in hint(str(EMBEDDINGS[:, :3]))
    assert "must be a number" in hint(pd.Series([0.5, None]).to_json(orient="values"))
    for separator in "; \t":
        text = pd.DataFrame([array]).to_csv(sep=separator, decimal=",", header=False, index=False)
        assert "decimal commas" in hint(text)


def psql_loads_csv():
    write_files()
    assert_loaded(subprocess.run(["psql", "-Xc", COPY], capture_output=True, check=False))


def python_loads_both_formats():
    write_files()
    for path in (Path("items.csv"), Path("items.jsonl")):
        assert_loaded(load(path))
        path.write_bytes(b"\xef\xbb\xbf" + path.read_bytes() + b"\r\n")
        assert_loaded(load(path))


for test in (printed_arrays_are_read, columns_of_arrays_are_read, damaged_texts_get_hints,
             psql_loads_csv, python_loads_both_formats):
    name = f"numpy {np.__version__}, pandas {pd.__version__}: {test.__name__.replace('_', ' ')}"
    try:
        test()
    except (AssertionError, psycopg.Error):
        print("not ok", name)
        traceback.print_exc()
    else:
        print("ok", name)
