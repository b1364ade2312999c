"""with_sqlalchemy.py psycopg|psycopg2|asyncpg: SQLAlchemy's ORM, and migrations by Alembic."""

import asyncio
import sys

import numpy as np
import pgvector.sqlalchemy
import sqlalchemy as sa
from alembic.autogenerate import compare_metadata, produce_migrations, render_python_code
from alembic.migration import MigrationContext
from alembic.operations import Operations
from sqlalchemy.ext.asyncio import create_async_engine
from sqlalchemy.orm import DeclarativeBase, Session

from common import (DIMS, INDEXES, LIMIT, NUMBERS, OPTIONS, QUERY, ROWS, TYPES, assert_search,
                    assert_value, check, value)

driver = sys.argv[1]
name = f"SQLAlchemy with {driver}"


class Base(DeclarativeBase):
    pass


class Item(Base):
    __table__ = sa.Table(
        "items", Base.metadata,
        sa.Column("id", sa.Integer, primary_key=True, autoincrement=False),
        sa.Column("category", sa.Integer),
        *(sa.Column(type_, getattr(pgvector.sqlalchemy, type_.upper())(DIMS)) for type_ in TYPES),
        *(sa.Index(f"{type_}_{distance}_ops", type_, postgresql_using=method,
                   postgresql_with=OPTIONS[method],
                   postgresql_ops={type_: f"{type_}_{distance}_ops"})
          for type_, distance, method in INDEXES))


def migrate(context, operations):
    """Runs the code that Alembic writes into the file of a migration."""
    code = render_python_code(operations, migration_context=context)
    exec("if True:\n" + code, {"op": Operations(context), "sa": sa, "pgvector": pgvector})


def search(session, type_, distance, *conditions):
    """Returns the rows of a search, and the index that it has used."""
    method = "max_inner_product" if distance == "ip" else f"{distance}_distance"
    order = getattr(getattr(Item, type_), method)(value(type_, QUERY))
    query = sa.select(Item.id, order).where(*conditions).order_by(order).limit(LIMIT)
    found = session.execute(query).all()
    return found, session.scalar(sa.text("SELECT index::text FROM hnswc_last_scan()"))


def run(connection):
    context = MigrationContext.configure(connection)
    session = Session(connection)

    with check(f"{name}: a migration creates the schema, and leaves no difference"):
        connection.exec_driver_sql("CREATE EXTENSION IF NOT EXISTS vector")
        migration = produce_migrations(context, Base.metadata)
        migrate(context, migration.upgrade_ops)
        assert compare_metadata(context, Base.metadata) == []

    with check(f"{name}: each type is stored and read"):
        session.add_all(Item(id=i, category=i % 2, **{type_: value(type_, i) for type_ in TYPES})
                        for i in range(ROWS))
        session.commit()
        for type_ in TYPES:
            assert_value(type_, 7, getattr(session.get(Item, 7), type_))
        np.testing.assert_allclose(session.scalar(sa.select(pgvector.sqlalchemy.avg(Item.vector))),
                                   NUMBERS[:ROWS].mean(0), atol=1e-6)

    with check(f"{name}: searches use the indexes"):
        connection.exec_driver_sql("ANALYZE items")
        assert_search("vector", "cosine", *search(session, "vector", "cosine", Item.category == 1),
                      among=range(1, ROWS, 2))
        for type_, distance, _ in INDEXES:
            assert_search(type_, distance, *search(session, type_, distance))

    with check(f"{name}: the migration is reversed"):
        migrate(context, migration.downgrade_ops)
        assert not sa.inspect(connection).has_table("items")


async def run_async():
    async with create_async_engine("postgresql+asyncpg://").begin() as connection:
        await connection.run_sync(run)


if driver == "asyncpg":
    asyncio.run(run_async())
else:
    with sa.create_engine(f"postgresql+{driver}://").begin() as connection:
        run(connection)
