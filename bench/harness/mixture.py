"""Makes any number of rows that resemble a real set, by drawing from a Gaussian mixture model.

Copies of real rows with noise would form clumps of near-duplicates, which are easy to search. The
model has only a few smooth components, so its rows are independent at any number. `bench/run
check-synthetic` shows whether they are as hard to search as the real ones. The constants were
chosen by it; ../README.md has the figures.
"""
import numpy as np

from .common import cache, digest

ROWS_PER_COMPONENT = 800
MAX_COMPONENTS = 256
# A component is fitted to the rows that have its centroid among their nearest few. With 1, there
# would be gaps between the components, and ivfflat would need half as many probes.
OVERLAP = 4
# A Gaussian fills more dimensions than the rows that it is fitted to. To make up for that, the
# deviations along its axes are raised to a power, and scaled to the same total variance.
SHARPNESS = {128: 1.3, 1280: 1.7}  # the power by dimensions; interpolated between these
MAX_SAMPLE = 4000  # rows that a component is fitted to
MAX_AXES = 256
KEY = (ROWS_PER_COMPONENT, MAX_COMPONENTS, OVERLAP, SHARPNESS, MAX_SAMPLE, MAX_AXES)


def nearest_centroids(rows, centroids, count):
    distances = (centroids ** 2).sum(axis=1) - 2 * rows @ centroids.T
    return np.argsort(distances, axis=1)[:, :count]


def kmeans(rows, count, random):
    centroids = rows[random.choice(len(rows), count, replace=False)]
    for _ in range(8):
        nearest = nearest_centroids(rows, centroids, 1)[:, 0]
        for cluster in np.unique(nearest):
            centroids[cluster] = rows[nearest == cluster].mean(axis=0)
    return centroids


def fit_gaussian(rows):
    """Returns the mean, and the principal axes with the lengths of their deviations."""
    variances, axes = np.linalg.eigh(np.cov(rows.T, bias=True))
    power = np.interp(rows.shape[1], list(SHARPNESS), list(SHARPNESS.values()))
    weights = np.maximum(variances[-MAX_AXES:], 1e-30) ** power
    deviations = np.sqrt(weights / weights.sum() * np.abs(variances).sum())
    return rows.mean(axis=0), (axes[:, -MAX_AXES:] * deviations).T.astype(np.float32)


def fit(base):
    """Returns the weights, means and axes of the components."""
    random = np.random.default_rng(1)
    count = min(MAX_COMPONENTS, len(base) // ROWS_PER_COMPONENT + 1)
    rows = base[random.permutation(len(base))[:count * ROWS_PER_COMPONENT]]
    nearest = nearest_centroids(rows, kmeans(rows[:100 * count], count, random), OVERLAP)
    clusters, sizes = np.unique(nearest[:, 0], return_counts=True)
    means, axes = zip(*(fit_gaussian(rows[np.flatnonzero((nearest == c).any(axis=1))[:MAX_SAMPLE]])
                        for c in clusters))
    return sizes / sizes.sum(), np.array(means), np.array(axes)


class Mixture:
    def __init__(self, base, key):
        """Fits the model to the rows in `base`, unless it is in the cache under `key`."""
        path = cache("models") / f"{digest(key, KEY)}.npz"
        if not path.exists():
            np.savez(path, *fit(base))
        self.weights, self.means, self.axes = np.load(path).values()
        self.range = base.min(), base.max()
        self.integers = np.array_equal(base[:1000], np.rint(base[:1000]))

    def draw(self, count, seed):
        """Returns rows in the range of the real ones, and of integers if those are."""
        random = np.random.default_rng(seed)
        components = random.choice(len(self.weights), count, p=self.weights)
        normal = random.standard_normal((count, self.axes.shape[1]), np.float32)
        rows = self.means[components]
        for component, axes in enumerate(self.axes):
            members = np.flatnonzero(components == component)
            rows[members] += normal[members] @ axes
        return np.clip(np.rint(rows) if self.integers else rows, *self.range)
