"""keywords.py psycopg|psycopg2|asyncpg|django: the calls in docs/KEYWORDS.md, as a tenant."""

import asyncio
import os
import re
import sys
from pathlib import Path

import django
import sqlalchemy as sa
from common import check
from django.conf import settings
from django.contrib.postgres.search import SearchVectorField
from django.db import connection, models
from sqlalchemy.dialects.postgresql import TSVECTOR
from sqlalchemy.ext.asyncio import create_async_engine
from sqlalchemy.orm import DeclarativeBase, Session

guide = (Path(__file__).parents[3] / "docs" / "KEYWORDS.md").read_text(encoding="utf-8")
for_sqlalchemy, for_django = re.findall(r"^```python\n(.*?)^```", guide, re.DOTALL | re.MULTILINE)
SETUP = ["SET ROLE pg_read_all_data", "SET app.tenant = 1"]
SCANS = """SELECT pg_stat_get_xact_numscans('articles'::regclass),
    pg_stat_get_xact_numscans('articles_tenant_id_words_idx'::regclass)"""


def run_example(code, fetch_row, **names):
    """Runs it often enough for prepared statements. Tenant 1 has 30 matches with equal scores."""
    for _ in range(12):
        exec(code, names)  # noqa: S102 (the code is that of the guide)
        assert names["total"] == 30, names["total"]
        assert [article.id for article in names["page"]] == list(range(3100, 6000, 300))
    assert tuple(fetch_row(SCANS)) == (0, 24), "each query scans the index, and none the table"


def with_sqlalchemy(connection):
    class Base(DeclarativeBase):
        pass

    class Article(Base):
        __table__ = sa.Table("articles", Base.metadata,
                             sa.Column("id", sa.BigInteger, primary_key=True),
                             sa.Column("words", TSVECTOR))

    for statement in SETUP:
        connection.exec_driver_sql(statement)
    run_example(for_sqlalchemy, lambda query: connection.exec_driver_sql(query).one(),
                Article=Article, session=Session(connection), text="floods")


async def with_asyncpg():
    async with create_async_engine("postgresql+asyncpg://").begin() as connection:
        await connection.run_sync(with_sqlalchemy)


def with_django():
    settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql",
                                              "NAME": os.environ["PGDATABASE"]}})
    django.setup()

    class Article(models.Model):
        id = models.BigAutoField(primary_key=True)
        words = SearchVectorField()

        class Meta:
            app_label = "app"
            db_table = "articles"

    cursor = connection.cursor()

    def fetch_row(query):
        cursor.execute(query)
        return cursor.fetchone()

    for statement in ["BEGIN", *SETUP]:
        cursor.execute(statement)
    run_example(for_django, fetch_row, Article=Article, text="floods")


client = sys.argv[1]
with check(f"keyword search with {client}"):
    if client == "django":
        with_django()
    elif client == "asyncpg":
        asyncio.run(with_asyncpg())
    else:
        with sa.create_engine(f"postgresql+{client}://").begin() as opened:
            with_sqlalchemy(opened)
