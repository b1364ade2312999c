"""Reads the columns that filters can use, from the files base.tsv and query.tsv of a data set.

A column of numbers is an array of integers or floats, which is masked where cells are empty. In any
other column, each distinct text gets an integer, which serves only to test for equality.
"""
import re
from pathlib import Path

import numpy as np

from .common import Failure

Columns = dict[str, np.ndarray]
IGNORED = ("id", "")  # pandas writes its index without a name
RESERVED = ("part", "v", "body")  # the benchmark's own columns
EXACT = 2 ** 53  # larger integers, such as hashes, lose digits in a float


def read_cells(path: Path) -> Columns:
    """Returns the texts of each column. Its name is in lower case, with "_" for other signs."""
    try:
        if not path.stat().st_size:
            raise ValueError("it is empty")
        cells = np.loadtxt(path, object, comments=None, delimiter="\t", quotechar='"', ndmin=2,
                           encoding="utf-8-sig")
    except (OSError, ValueError) as error:
        raise Failure(f"{path} must be UTF-8, with a header and tabs between the columns: "
                      f"{error}") from None
    columns: Columns = {}
    for heading, *texts in filter(len, cells.T):
        name = re.sub(r"\W+|^(?=\d)", "_", heading.strip().lower())
        if name in (*RESERVED, *columns):
            raise Failure(f"{path}: rename the column {heading}, because the name is in use")
        if name not in IGNORED:
            columns[name] = np.array([text.strip() for text in texts], object)
    return columns


def typed(texts: np.ndarray) -> np.ndarray:
    """Returns the numbers of a column, or else an integer for each text."""
    try:
        numbers = np.where(texts == "", "nan", texts).astype(float)
        if (abs(numbers) >= EXACT).any():
            raise ValueError("a number is too large")
    except ValueError as error:
        return np.unique(texts, return_inverse=True)[1].astype(
            np.dtype(int, metadata={"not_numeric": str(error)}))
    is_missing = np.isnan(numbers)
    numbers[is_missing] = 0
    if (numbers == np.rint(numbers)).all() and (abs(numbers) < 2 ** 31).all():
        numbers = numbers.astype(int)
    return np.ma.array(numbers, mask=is_missing) if is_missing.any() else numbers


def not_numeric(column: np.ndarray) -> str | None:
    """Returns the reason if a column, or a part of it, stands for texts."""
    return (column.dtype.metadata or {}).get("not_numeric")


def read_columns(directory: Path) -> tuple[Columns, Columns]:
    """Returns the columns of base.tsv and those of query.tsv."""
    if not (directory / "base.tsv").exists():
        return {}, {}
    base, queries = read_cells(directory / "base.tsv"), read_cells(directory / "query.tsv")
    if missing := [name for name in base if name not in queries]:
        raise Failure(f"{directory / 'query.tsv'} lacks columns of base.tsv: {', '.join(missing)}")
    for name, texts in base.items():
        values = typed(np.concatenate((texts, queries[name])))
        base[name], queries[name] = values[:len(texts)], values[len(texts):]
    return base, {name: queries[name] for name in base}
