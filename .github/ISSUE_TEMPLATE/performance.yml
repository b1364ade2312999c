name: Slow query or low recall
description: Report a search that is slow, does not use its index or misses nearest neighbors.
body:
  - type: textarea
    id: problem
    attributes:
      label: What happened?
      description: >
        Give the latency or recall that you measured, and what you expected. Say what the data is,
        such as the embedding model or the language of the text.
    validations:
      required: true
  - type: textarea
    id: versions
    attributes:
      label: Versions
      description: |
        Paste the output of these queries, and say how you installed hnswc.

        ```sql
        SELECT version();
        SELECT extname, extversion FROM pg_extension WHERE extname ~ '^(hnswc|vector)';
        ```
      render: text
    validations:
      required: true
  - type: textarea
    id: indexes
    attributes:
      label: Indexes
      description: |
        Paste the output of `\d your_table` in psql, and of this query:

        ```sql
        SELECT * FROM hnswc_indexes();
        ```
      render: text
    validations:
      required: true
  - type: textarea
    id: plan
    attributes:
      label: Query and plan
      description: >
        Paste the query with its `EXPLAIN (ANALYZE, BUFFERS)` output.
        EXPLAIN ANALYZE runs the query. You can shorten vectors and remove confidential values.
      render: text
    validations:
      required: true
  - type: textarea
    id: server
    attributes:
      label: Server and settings
      description: >
        Give the server's CPU, memory and storage, the values of `shared_buffers` and `work_mem`,
        and any `hnsw.*`, `hnswc.*` or `ivfflat.*` settings that you have changed.
