"""Loads what numpy and pandas write, and runs the recipes of docs/LOADING.md.

It writes its files to the current directory.
"""

import base64
import json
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


def load(*arguments):
    program = LOAD.replace("dbname=app", "")
    return subprocess.run([sys.executable, "-c", program, *arguments], capture_output=True,
                          text=True, check=False)


def assert_refused(name, text, *parts):
    """Loads a file with this text, and checks that it adds no row and its error has all parts."""
    Path(name).write_bytes(text if isinstance(text, bytes) else text.encode())
    done = load(name)
    assert done.returncode != 0 and all(part in done.stderr for part in parts), (parts, done.stderr)
    assert "Traceback" not in done.stderr, done.stderr
    assert conn.execute("SELECT count(*) FROM items").fetchone() == (0,)


def wide_frame(names):
    frame = pd.DataFrame({"id": range(4), "content": CONTENTS})
    return frame.join(pd.DataFrame(EMBEDDINGS, columns=names))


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
    for row in EMBEDDINGS:
        assert "base64" in hint(base64.b64encode(row.tobytes()).decode())
    assert "JSON object" in hint(json.dumps({"embedding": array.tolist()}))


def psql_loads_csv():
    write_files()
    assert_loaded(subprocess.run(["psql", "-Xc", COPY], capture_output=True, check=False))


def python_loads_all_formats():
    write_files()
    assert_loaded(load("items.parquet"))
    for path in (Path("items.csv"), Path("items.jsonl")):
        assert_loaded(load(path))
        path.write_bytes(b"\xef\xbb\xbf" + path.read_bytes() + b"\r\n")
        assert_loaded(load(path))


def python_loads_other_spellings():
    write_files()
    frame = pd.read_parquet("items.parquet")
    frame["embedding"] = EMBEDDINGS.tolist()
    for separator in ";\t|":
        frame.rename(columns=str.upper).to_csv("other.csv", sep=separator)
        assert_loaded(load("other.csv"))
    text = frame.assign(**{"price, net": 1}).to_csv(sep=";")
    Path("other.csv").write_text("\n" + text, newline="")
    assert_loaded(load("other.csv"))
    # Python writes the missing content as NaN
    Path("other.jsonl").write_text("\n".join(map(json.dumps, frame.to_dict("records"))))
    assert_loaded(load("other.jsonl"))
    frame["embedding"] = list(EMBEDDINGS)
    frame.to_parquet("float32.parquet")
    assert_loaded(load("float32.parquet"))


def python_loads_a_column_for_each_dimension():
    write_files()
    wide_frame(range(1536)).to_csv("wide.csv")
    assert_loaded(load("wide.csv"))
    # the numbers give the order: Dim_10 comes before Dim_2 in these files
    frame = wide_frame([f"Dim_{i + 1}" for i in range(1536)]).assign(line2=7).sort_index(axis=1)
    frame.to_csv("wide.csv", index=False)
    frame.to_parquet("wide.parquet")
    for name in ("wide.csv", "wide.parquet"):
        assert_loaded(load(name, "Dim_"))


def python_keeps_texts_and_missing_values():
    write_files()
    contents = ["long text " * 14000, "NA", "007", " indented"]
    pd.DataFrame({"id": range(4), "content": contents, 0: None, 1: None}).to_csv("texts.csv")
    done = load("texts.csv")
    assert done.returncode == 0, done.stderr
    rows = conn.execute("SELECT content, embedding FROM items ORDER BY id").fetchall()
    assert rows == [(content, None) for content in contents]


def python_names_the_row_and_the_cause():
    write_files()
    conn.execute("ALTER TABLE items ALTER embedding TYPE vector(2)")
    # the number of the invalid row, 3, differs from its line in the file and from its id
    start = 'id,content,0,1\n10,"two\nlines",1,2\n\n11,b,1,2\n'
    for row, *parts in (("12,c,1", "row 3:", "expected 4 fields, not 3"),
                        ("12,c,d,1,2", "row 3:", "expected 4 fields, not 5"),
                        ('12,"c,1,2', "row 3:", "unexpected end of data"),
                        ("12,c\0,1,2", "row 3:", "NUL"),
                        ("12,c,1,NaN", "line 3,", "NaN not allowed"),
                        ("12,c,1,", "row 3:", "empty or NaN"),
                        ('12,c,"0,5","0,25"', "line 3,", "decimal commas")):
        assert_refused("bad.csv", f"{start}{row}\n13,d,1,2\n", *parts)
    row = '{"id": %d, "content": "a", "embedding": %s}\n'
    start = row % (10, "[1, 2]") + "\n" + row % (11, "[1, 2]")
    for line, *parts in (('{"id": 12, "cont\n', "row 3:", "one JSON object per line"),
                         ('{"id": 12, "content": "a"}', "row 3:", "no column 'embedding'"),
                         ("[1, 2]", "row 3:", "one JSON object per line"),
                         (row % (12, "[1, NaN]"), "line 3,", "NaN not allowed"),
                         (row % (12, '{"values": [1, 2]}'), "line 3,", "JSON object")):
        assert_refused("bad.jsonl", start + line, *parts)
    frame = pd.DataFrame({"id": range(1500), "content": "a", "embedding": [[1, 2]] * 1499 + [[1]]})
    assert_refused("bad.parquet", frame.to_parquet(), "line 1500,", "expected 2 dimensions")


def python_names_what_is_wrong_with_a_file():
    write_files()
    for name, text in (("bad.csv", ""), ("bad.csv", "id,content,embedding\n"), ("bad.jsonl", "")):
        assert_refused(name, text, "no rows")
    for encoding in ("cp1252", "utf-16"):
        assert_refused("bad.csv", "id,content,embedding\n1,Grüße,\n".encode(encoding), "UTF-8")
    for title in ("Exported items", "sep=,"):
        assert_refused("bad.csv", f"{title}\nid,content,embedding\n1,a,\n", "first line", "header")
    assert_refused("bad.csv", "id,content,0,1,3\n1,a,1,2,3\n", "no column 2")
    assert_refused("bad.csv", "id:content:embedding\n1:a:\n", "delimiter")
    assert_refused("bad.csv", "id,content,ID,embedding\n1,a,2,\n", "duplicate column 'id'")
    assert_refused("bad.csv", "id,content,v1,v2\n1,a,1,2\n", "no column 'embedding'", "prefix")
    # without quoting, these two quotes would join both rows into one
    assert_refused("bad.tsv", 'id\tcontent\tembedding\n1\t"open\t[1,2]\n2\t5"\t[3,4]\n', "row 1:",
                   "quote is not closed")
    frame = pd.DataFrame({"id": [1], "content": [b"abc"], "embedding": [None]})
    assert_refused("bad.parquet", frame.to_parquet(), "row 1:", "content has the type bytes")
    assert_refused("bad.json", frame.assign(content="a").to_json(), "id has the type dict")


for test in (printed_arrays_are_read, columns_of_arrays_are_read, damaged_texts_get_hints,
             psql_loads_csv, python_loads_all_formats, python_loads_other_spellings,
             python_loads_a_column_for_each_dimension, python_keeps_texts_and_missing_values,
             python_names_the_row_and_the_cause, python_names_what_is_wrong_with_a_file):
    name = f"numpy {np.__version__}, pandas {pd.__version__}: {test.__name__.replace('_', ' ')}"
    try:
        test()
    except (AssertionError, psycopg.Error):
        print("not ok", name)
        traceback.print_exc()
    else:
        print("ok", name)
