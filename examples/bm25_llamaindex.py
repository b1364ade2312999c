"""LlamaIndex's PostgreSQL store, with BM25 in its text and hybrid searches.

Needs hybrid_search=True and an inverted index: see docs/FRAMEWORKS.md.
"""
from typing import Any, override

from llama_index.core.vector_stores import MetadataFilters
from llama_index.vector_stores.postgres import PGVectorStore
from sqlalchemy import Float, Select, cast, func, select
from sqlalchemy.dialects.postgresql import REGCLASS, REGCONFIG


class BM25VectorStore(PGVectorStore):
    @override
    def _build_sparse_query(self, query_str: str | None, limit: int,
                            metadata_filters: MetadataFilters | None = None,
                            **kwargs: Any) -> Select[Any]:
        row = self._table_class
        table = self._engine.dialect.identifier_preparer.format_table(row.__table__)
        weights = func.bm25_query(cast(table, REGCLASS), cast(self.text_search_config, REGCONFIG),
                                  query_str)
        negative_score = row.text_search_tsv.op("<#>", return_type=Float)(weights)
        search = select(row.id, row.node_id, row.text, row.metadata_,
                        (-negative_score).label("rank"))
        search = search.where(negative_score < 0).order_by(negative_score)
        if self._customize_query_fn:
            search = self._customize_query_fn(search, row, **kwargs)
        return self._apply_filters_and_limit(search, limit, metadata_filters)
