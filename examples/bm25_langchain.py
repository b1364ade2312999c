"""A LangChain retriever that ranks the table of a PGVectorStore by BM25.

Needs the store's default column names and an inverted index: see docs/FRAMEWORKS.md.
"""
from typing import Any, override

import sqlalchemy as sa
from langchain_core.callbacks import CallbackManagerForRetrieverRun
from langchain_core.documents import Document
from langchain_core.retrievers import BaseRetriever
from langchain_postgres import PGVectorStore
from sqlalchemy.dialects.postgresql import REGCLASS, REGCONFIG


class BM25Retriever(BaseRetriever):
    store: PGVectorStore
    engine: sa.Engine
    language: str = "english"
    k: int = 4
    filter: dict[str, Any] | None = None  # required values of metadata columns

    @override
    def _get_relevant_documents(self, query: str, *,
                                run_manager: CallbackManagerForRetrieverRun) -> list[Document]:
        table = sa.table(self.store.get_table_name())
        name = sa.cast(self.engine.dialect.identifier_preparer.format_table(table), REGCLASS)
        # Only a literal configuration matches the index's expression in every plan.
        language = sa.cast(sa.literal(self.language, literal_execute=True), REGCONFIG)
        words = sa.func.to_tsvector(language, sa.column("content"))
        negative_score = words.op("<#>")(sa.func.bm25_query(name, language, query))
        conditions = [sa.column(key) == value for key, value in (self.filter or {}).items()]
        search = (sa.select(sa.column("langchain_id")).select_from(table)
                  .where(negative_score < 0, *conditions).order_by(negative_score).limit(self.k))
        with self.engine.connect() as connection:
            ids = [str(id_) for id_ in connection.scalars(search)]
        return sorted(self.store.get_by_ids(ids), key=lambda d: ids.index(str(d.id))) if ids else []
