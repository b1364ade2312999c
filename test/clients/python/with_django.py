"""Django's migrations and ORM."""

import os

import django
import numpy as np
import pgvector.django as pgv
from django.conf import settings
from django.db import connection, migrations, models
from django.db.migrations.state import ProjectState

from common import (DIMS, INDEXES, LIMIT, NUMBERS, OPTIONS, QUERY, ROWS, TYPES, assert_search,
                    assert_value, check, value)

DISTANCES = {
    "l2": pgv.L2Distance, "ip": pgv.MaxInnerProduct, "cosine": pgv.CosineDistance,
    "l1": pgv.L1Distance, "hamming": pgv.HammingDistance, "jaccard": pgv.JaccardDistance,
}
METHODS = {"hnsw": pgv.HnswIndex, "ivfflat": pgv.IvfflatIndex}

settings.configure(
    INSTALLED_APPS=["django.contrib.postgres"],
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql",
                           "NAME": os.environ["PGDATABASE"]}})
django.setup()

migration = migrations.Migration("initial", "app")
migration.operations = [
    pgv.VectorExtension(),
    migrations.CreateModel("Item", [
        ("id", models.IntegerField(primary_key=True)),
        ("category", models.IntegerField()),
        ("vector", pgv.VectorField(dimensions=DIMS)),
        ("halfvec", pgv.HalfVectorField(dimensions=DIMS)),
        ("sparsevec", pgv.SparseVectorField(dimensions=DIMS)),
        ("bit", pgv.BitField(length=DIMS))]),
    *(migrations.AddIndex("Item", METHODS[method](
        name=f"{type_}_{distance}_ops", fields=[type_], opclasses=[f"{type_}_{distance}_ops"],
        **OPTIONS[method])) for type_, distance, method in INDEXES),
]


def search(type_, distance, **conditions):
    """Returns the rows of a search, and its plan."""
    query = Item.objects.annotate(distance=DISTANCES[distance](type_, value(type_, QUERY)))
    query = query.filter(**conditions).order_by("distance").values_list("id", "distance")[:LIMIT]
    return list(query), query.explain()


cursor = connection.cursor()

with check("Django: a migration creates the extension, the table and its indexes"):
    with connection.schema_editor() as editor:
        Item = migration.apply(ProjectState(), editor).apps.get_model("app", "Item")
    indexes = connection.introspection.get_constraints(cursor, "app_item")
    for type_, distance, method in INDEXES:
        assert indexes[f"{type_}_{distance}_ops"]["type"] == method

with check("Django: each type is stored and read"):
    Item.objects.bulk_create(
        Item(id=i, category=i % 2, **{type_: value(type_, i) for type_ in TYPES})
        for i in range(ROWS))
    for type_ in TYPES:
        assert_value(type_, 7, getattr(Item.objects.get(id=7), type_))
    np.testing.assert_allclose(Item.objects.aggregate(mean=models.Avg("vector"))["mean"],
                               NUMBERS[:ROWS].mean(0), atol=1e-6)

with check("Django: searches use the indexes"):
    cursor.execute("ANALYZE app_item")
    for type_, distance, _ in INDEXES:
        assert_search(type_, distance, *search(type_, distance))
    assert_search("vector", "cosine", *search("vector", "cosine", category=1),
                  among=range(1, ROWS, 2))

with check("Django: the migration is reversed"):
    with connection.schema_editor() as editor:
        migration.unapply(ProjectState(), editor)
    cursor.execute("SELECT to_regtype('vector')")
    assert cursor.fetchone() == (None,)
