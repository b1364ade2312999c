"""Generates the tables and plots of README.md and docs/ from the saved results.

../README.md describes the marker comments. A plot contains a hash of its figures and of plots.py,
and is up to date if that matches. So a check does not depend on the version of matplotlib.
"""
import difflib
import os
import re
import shlex
from pathlib import Path

from . import plots, results, tables
from .common import ROOT, Failure, digest, say

START = "<!-- bench:"
BLOCK = re.compile(r"(<!-- bench:([^\n]*?(?:\n[^\n]+?)*?)-->\n)(?:(?!<!-- bench:).)*?"
                   r"(<!-- /bench -->)", re.S)
IMAGES = ROOT / "docs/img"


def generate(marker, document, figures):
    """Returns the text for a marker. Adds the panels of its plot to `figures`, by path."""
    view, *words = shlex.split(marker)
    names = [word for word in words if "=" not in word]
    options = {name: values.split(",") for name, _, values in
               (word.partition("=") for word in words if "=" in word)}
    if view == "table":
        return tables.table(results.find(names[1:]), names[0], **options)
    if view == "comparison":
        return tables.comparison(results.find, names[0])
    if view == "plot":
        path = IMAGES / f"{options.pop('file')[0]}.svg"
        figures[path] = plots.PANELS[names[0]](results.find(names[1:]), **options)
        return f"![{plots.CAPTIONS[names[0]]}]({os.path.relpath(path, document.parent)})"
    if view == "source":
        files = ", ".join(f"`{name}`" for name in names)
        link = os.path.relpath(results.SAVED, document.parent)
        return tables.source(results.find(names),
                             f"The commands are recorded in the [result files]({link}) {files}.")
    raise Failure(f"{document.name}: unknown view {view}")


def update_document(document, figures, check):
    """Returns true if the document was up to date."""
    old = document.read_text()
    new, blocks = BLOCK.subn(lambda m: f"{m[1]}{generate(m[2], document, figures)}\n\n{m[3]}", old)
    if blocks != old.count(START):
        raise Failure(f"{document.name}: a marker has no <!-- /bench -->")
    if new != old and check:
        name = str(document.relative_to(ROOT))
        say("".join(difflib.unified_diff(old.splitlines(True), new.splitlines(True), name, name)))
    elif new != old:
        document.write_text(new)
    return new == old


def update_plot(path, panels, check):
    """Returns true if the plot was up to date."""
    stamp = "bench/run report " + digest(panels, Path(plots.__file__).read_text())
    current = path.exists() and stamp in path.read_text()
    if not current and not check:
        plots.draw(panels, path, stamp)
    return current


def update(check):
    """Writes the documents and plots that are out of date. With `check`, fails if there are any."""
    figures = {}
    stale = [document for document in (ROOT / "README.md", *sorted(ROOT.glob("docs/*.md")))
             if not update_document(document, figures, check)]
    stale += [path for path, panels in figures.items() if not update_plot(path, panels, check)]
    names = ", ".join(str(path.relative_to(ROOT)) for path in stale)
    if stale and check:
        raise Failure(f"not as in bench/results: {names}; run bench/run report")
    print(f"updated {names}" if stale else "all tables and plots are as in bench/results")


def show(path):
    """Prints all tables of a result, and draws its plots into bench/out."""
    result = results.read(path)
    print(f"\n{result['data']['name']}\n\n{tables.source([result])}\n\n{result['command']}")
    for name in result["tables"]:
        across = ["side"] if name == "summary" else None
        print(f"\n{name}:\n\n{tables.table([result], name, across=across, label=tables.cell)}")
        if name in plots.PANELS and (panels := plots.PANELS[name]([result])):
            results.UNSAVED.mkdir(exist_ok=True)
            plot = results.UNSAVED / f"{Path(path).stem}-{name}.svg"
            plots.draw(panels, plot)
            print(f"\nplot: {os.path.relpath(plot)}")
