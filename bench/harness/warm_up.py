"""Warms up a server with limited memory, until its reads per query are steady."""
from .common import PAGE, say

FIRST_BATCH = 100  # queries. Each batch is twice as long as the last, so that a slow decline shows
MAX_DECLINE = .05  # of the bytes per query from one batch to the next, if they are steady
NEGLIGIBLE = PAGE / 10  # bytes per query at which everything counts as cached


def warm_up(label, run_queries, max_queries, free_memory):
    """Calls run_queries(count), which runs new queries and returns the bytes that they read.
    Returns the columns that tell how many queries were run, and whether that was enough.

    Reads also look steady while a large cache has hardly begun to fill. So they count as steady
    only after `free_memory` bytes have been read."""
    done, count, previous, steady = 0, FIRST_BATCH, float("inf"), False
    while not steady and done < max_queries:
        count = min(count, max_queries - done)
        size = run_queries(count)
        free_memory -= size
        steady = (size / count <= NEGLIGIBLE
                  or free_memory <= 0 and size / count >= (1 - MAX_DECLINE) * previous)
        done, count, previous = done + count, 2 * count, size / count
    if not steady:
        say(f"{label}: the reads may still be falling after {done:,} queries of warming up")
    return {"warm_up_queries": done, "steady": "yes" if steady else "no"}
