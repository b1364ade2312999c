"""Writes and reads results. A result is a JSON file that says how and where it was measured, and
has `tables`: lists of rows, each a dictionary with keys from tables.COLUMNS."""
import datetime
import json
import os
import platform
import re
import shlex
from pathlib import Path

from . import install
from .common import CPUS, MEMORY, ROOT, Failure

SAVED = ROOT / "bench/results"
UNSAVED = ROOT / "bench/out"


def processor():
    info = Path("/proc/cpuinfo").read_text()
    model = re.search(r"^model name\s*: (.*)", info, re.M)
    simd = next((name for flag, name in (("avx512f", "AVX-512"), ("avx2", "AVX2"),
                                         ("asimd", "NEON")) if flag in info.split()), "no SIMD")
    return f"{model[1] if model else platform.machine()} with {simd}"


def command_without_paths(words):
    kept = [word for word, before in zip(words, ["", *words])
            if "--data" not in (word.split("=")[0], before)]
    return shlex.join(["bench/run", *(Path(word).name if "/" in word and os.path.exists(word)
                                      else word for word in kept)])


def rounded(value):
    """Returns a value of the result with five digits, so that files stay readable."""
    if isinstance(value, dict):
        return {key: rounded(item) for key, item in value.items() if item is not None}
    if isinstance(value, list):
        return [rounded(item) for item in value]
    return float(f"{value:.5g}") if isinstance(value, float) else value


def write(name, words, data, sides, tables):
    """Writes a result to bench/results/NAME.json, or without a name to bench/out/last.json.
    Returns the path."""
    result = {
        "command": command_without_paths(words),
        "date": datetime.date.today().isoformat(),
        "commit": install.tree_version(),
        "processor": processor(),
        "cpus": len(CPUS),
        "memory_gb": round(MEMORY / 2 ** 30),
        "data": {"name": data.name, "rows": data.rows, "dimensions": data.dimensions,
                 "metric": data.metric, "type": data.type, "queries": len(data.queries.ids),
                 "k": data.k},
        "sides": [side.describe() for side in sides],
        "tables": {table: rows for table, rows in tables.items() if rows},
    }
    path = SAVED / f"{name}.json" if name else UNSAVED / "last.json"
    path.parent.mkdir(exist_ok=True)
    text = json.dumps(rounded(result), indent=1)
    text = re.sub(r"\{[^{}\[\]]*\}", lambda row: re.sub(r"\n *", " ", row[0]), text)  # a line each
    path.write_text(text + "\n")
    return path


def read(path):
    try:
        return json.loads(Path(path).read_text())
    except (OSError, ValueError) as error:
        raise Failure(f"cannot read the result {path}: {error}") from None


def find(patterns):
    """Returns the saved results whose names match the patterns of the shell."""
    found = []
    for pattern in patterns:
        paths = sorted(SAVED.glob(pattern + ".json"))
        if not paths:
            raise Failure(f"there is no result bench/results/{pattern}.json")
        found += map(read, paths)
    return found
