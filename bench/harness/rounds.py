"""Alternating rounds, and the statistics of their results.

The speed of a machine changes from minute to minute. So only figures of the same round are divided
by each other, and a result is the median of all rounds.
"""
import numpy as np

from .common import progress


def alternate(items, rounds, measure, title):
    """Calls measure(item) for all items in each round, in reverse order in every second round.
    Returns an array for each item, with its results."""
    results = [[] for _ in items]
    order = list(enumerate(items))
    for _ in progress(range(rounds), title):
        for position, item in order:
            results[position].append(measure(item))
        order.reverse()
    return [np.array(result, float) for result in results]


def ratio(values, baseline):
    """Returns the columns for the median and the quartiles of the ratios in each round."""
    low, median, high = np.quantile(values / baseline, (.25, .5, .75))
    return {"ratio": median, "ratio_q1": low, "ratio_q3": high}


def interpolate(recalls, values, target):
    """Returns the value at a recall, or None if no point reaches it. If the first point exceeds
    the recall, returns its value. Both the value and 1 - recall are on a logarithmic scale."""
    above = next((i for i, recall in enumerate(recalls) if recall >= target), None)
    if above is None:
        return None
    if above == 0:
        return values[0]
    low, high, wanted = np.log(1.0001 - np.array((recalls[above - 1], recalls[above], target)))
    weight = (wanted - low) / (high - low)
    return values[above - 1] ** (1 - weight) * values[above] ** weight
