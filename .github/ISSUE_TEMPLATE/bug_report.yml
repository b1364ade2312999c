name: Bug report
description: Report an unexpected error, a wrong result or a failed installation.
body:
  - type: markdown
    attributes:
      value: >
        Do not report a vulnerability here. That includes any SQL or data that can crash the
        server. Choose *Security* and then *Report a vulnerability* instead.
  - type: textarea
    id: problem
    attributes:
      label: What happened?
      description: >
        Describe what you did, what you expected and what happened instead. Include the complete
        error message, and if possible a SQL script that reproduces the problem.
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
  - type: textarea
    id: plan
    attributes:
      label: Query and plan
      description: >
        If the problem involves a query, paste it with its `EXPLAIN (ANALYZE, BUFFERS)` output.
        EXPLAIN ANALYZE runs the query. You can shorten vectors and remove confidential values.
      render: text
