"""Draws results as SVG. The background is transparent, and all colors can be read on both white
and black pages."""
from dataclasses import dataclass

from . import tables

GRAY = "#7d8590"
COLORS = ("#2f81d6", "#d9730d", "#1f9e6e", "#a371f7", "#db4b73", "#9a8700")
MARKERS = "os^Dv*X"  # one more than colors, so that the combinations do not repeat
STYLE = {
    "svg.hashsalt": "hnswc", "svg.fonttype": "none", "font.family": "sans-serif", "font.size": 11,
    "text.color": GRAY, "axes.labelcolor": GRAY, "axes.edgecolor": GRAY, "xtick.color": GRAY,
    "ytick.color": GRAY, "axes.spines.top": False, "axes.spines.right": False, "axes.grid": True,
    "grid.color": GRAY, "grid.alpha": .25, "axes.titlesize": 11, "legend.frameon": False,
}
RECALL_TICKS = (.5, .8, .9, .95, .98, .99, .995, .998, .999)
CONTENTS = {"fashion-mnist-784": "images of clothes",
            **dict.fromkeys(("minilm-384", "e5-384", "mpnet-768"), "embeddings of sentences")}


@dataclass
class Panel:
    title: str
    x: str  # names of columns
    y: str
    lines: dict  # by side, a list of (x, y)


def panel(title, x, y, rows):
    return Panel(title, x, y, {side: [(row[x], row[y]) for row in rows if row["side"] == side]
                               for side in tables.unique(row["side"] for row in rows)})


def title_of(results, name):
    """Returns two lines that say what the rows of a data set are."""
    data = next(result["data"] for result in results if result["data"]["name"] == name)
    contents = CONTENTS.get(name, "vectors")
    return f"{data['rows']:,} {contents}, {data['dimensions']:,} dimensions\n{name}"


def search_panels(results, **selection):
    """QPS against recall, for each data set and filter."""
    rows = [row for row in tables.select(results, "points", selection) if "recall" in row]
    return [panel(title_of(results, name) + f", filter {condition}" * (condition != "none"),
                  "recall", "qps",
                  [row for row in rows if (row["set"], row["filter"]) == (name, condition)])
            for name, condition in tables.unique((row["set"], row["filter"]) for row in rows)]


def selectivity_panels(results, **selection):
    """CPU time against the percentage of rows that pass, for each filter and recall."""
    rows = tables.select(results, "selectivity", selection)
    return [panel(f"{title_of(results, rows[0]['set'])}, {condition}, recall {target}",
                  "passing", "cpu_us",
                  [row for row in rows if (row["filter"], row["target"]) == (condition, target)])
            for condition, target in tables.unique((row["filter"], row["target"]) for row in rows)]


PANELS = {"points": search_panels, "selectivity": selectivity_panels}
CAPTIONS = {"points": "QPS against recall", "selectivity": "CPU time against selectivity"}


def draw_panel(axes, content, sides):
    from matplotlib import ticker

    for side, points in content.lines.items():
        x, y = zip(*points)
        if content.x == "recall":
            x = [min(recall, RECALL_TICKS[-1]) for recall in x]
        number = sides.index(side)
        axes.plot(x, y, label=side, color=COLORS[number % len(COLORS)],
                  marker=MARKERS[number % len(MARKERS)], markersize=5)
    xscale = "logit" if content.x == "recall" else "log"
    ylabel = "queries per second" if content.y == "qps" else tables.COLUMNS[content.y]
    axes.set(title=content.title, xscale=xscale, yscale="log", ylabel=f"{ylabel} (log scale)",
             xlabel=f"{tables.COLUMNS[content.x]} ({xscale} scale, not linear)")
    if content.x == "recall":
        axes.xaxis.set_major_locator(ticker.FixedLocator(RECALL_TICKS))
    axes.xaxis.set_major_formatter("{x:g}")
    axes.yaxis.set_major_locator(ticker.LogLocator(subs=(1, 2, 5)))
    axes.yaxis.set_major_formatter("{x:,.0f}")
    axes.minorticks_off()


def draw(panels, path, description=""):
    """Writes a figure. The same panels give the same file with the same matplotlib."""
    import matplotlib  # not at the top: `report --check` needs only the standard library
    from matplotlib.figure import Figure

    columns = len(panels) if len(panels) <= 3 else 2
    rows = -(-len(panels) // columns)
    sides = tables.unique(side for content in panels for side in content.lines)
    with matplotlib.rc_context(STYLE):
        figure = Figure((7 if columns == 1 else 11, 3.8 * rows + .4))
        legend = {}
        for number, content in enumerate(panels, 1):
            axes = figure.add_subplot(rows, columns, number)
            draw_panel(axes, content, sides)
            legend |= {line.get_label(): line for line in axes.lines}
        figure.legend(legend.values(), legend, loc="upper center", ncol=min(4, len(legend)))
        legend_inches = .3 * -(-len(legend) // 4)
        figure.tight_layout(rect=(0, 0, 1, 1 - legend_inches / figure.get_figheight()))
        figure.savefig(path, transparent=True,
                       metadata={"Date": None, "Creator": None, "Description": description})
