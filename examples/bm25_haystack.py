"""Haystack's PostgreSQL document store, with BM25 for PgvectorKeywordRetriever.

Needs an inverted index: see docs/FRAMEWORKS.md.
"""
from typing import Any, override

from haystack_integrations.document_stores.pgvector import PgvectorDocumentStore
from haystack_integrations.document_stores.pgvector.filters import (
    _convert_filters_to_where_clause_and_params,
)
from psycopg import sql

# The store passes the search text as the first parameter.
SEARCH = """
SELECT document.*, -(to_tsvector({language}, content) <#> weights) AS score
FROM {table} document, bm25_query({name}, {language}, %s) weights
WHERE to_tsvector({language}, content) <#> weights < 0 {filters}
ORDER BY to_tsvector({language}, content) <#> weights LIMIT {top_k}
"""


class BM25DocumentStore(PgvectorDocumentStore):
    @override
    def _build_keyword_retrieval_query(
        self, query: str, top_k: int, filters: dict[str, Any] | None = None,
    ) -> tuple[sql.Composed, tuple[Any, ...]]:
        conditions, values = (_convert_filters_to_where_clause_and_params(filters, "AND")
                              if filters else (sql.SQL(""), ()))
        table = sql.Identifier(self.schema_name, self.table_name)
        return sql.SQL(SEARCH).format(table=table, name=table.as_string(), language=self.language,
                                      filters=conditions, top_k=top_k), values
