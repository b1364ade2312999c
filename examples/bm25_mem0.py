"""mem0's PostgreSQL store, with BM25 as the keyword score of its searches.

Needs psycopg 3 and an inverted index: see docs/FRAMEWORKS.md.
"""
from typing import Any, override

from mem0.vector_stores.pgvector import OutputData, PGVector, _build_filter_conditions
from psycopg import sql

SEARCH = """
SELECT id, payload, to_tsvector('simple', payload ->> 'text_lemmatized') <#> weights AS negative
FROM {table}, bm25_query({name}, 'simple', %s) weights
WHERE to_tsvector('simple', payload ->> 'text_lemmatized') <#> weights < 0 AND {filters}
ORDER BY negative LIMIT %s
"""


class BM25Store(PGVector):
    @override
    def keyword_search(self, query: str, top_k: int = 5,
                       filters: dict[str, Any] | None = None) -> list[OutputData]:
        self._ensure_collection()
        conditions, values = _build_filter_conditions(filters)
        table = sql.Identifier(self.collection_name)
        search = sql.SQL(SEARCH).format(table=table, name=table.as_string(),
                                        filters=sql.SQL(" AND ".join(conditions) or "true"))
        with self._get_cursor() as cursor:
            # The JSON keys are parameters, so a generic plan could not use their indexes.
            cursor.execute(search, [query, *values, top_k], prepare=False)
            return [OutputData(id=str(id_), payload=payload, score=-negative_score)
                    for id_, payload, negative_score in cursor]
