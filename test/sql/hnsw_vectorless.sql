-- An index with key columns stores the rows without a vector, so that they fill a LIMIT as they do
-- without the index: first zero vectors, then nulls.

CREATE TABLE t (id int, tenant int, v vector(2)) WITH (autovacuum_enabled = off);
-- Tenants 1 and 2 have a few vectors, 3 has only nulls, and 4 only zeros. The others are ordinary.
CREATE PROCEDURE add(first int, last int) LANGUAGE sql AS $$
	INSERT INTO t SELECT i, nullif(i % 10, 0), CASE
		WHEN i % 10 > 4 OR i % 10 < 3 AND i % 1000 < 20 THEN ARRAY[i % 97 + 1, i % 89]
		WHEN i % 10 = 4 OR i % 10 < 3 AND i % 1000 < 30 THEN ARRAY[0, 0] END
	FROM generate_series(first, last) i
$$;
CALL add(1, 3000);
CREATE INDEX i ON t USING hnsw (tenant, v vector_cosine_ops);
CALL add(3001, 6000);
ANALYZE t;

-- Counts the vectors, zeros and nulls that a search of the index returns. Raises an error if a sort
-- of the table has other distances.
CREATE FUNCTION try(condition text, rows int, query text DEFAULT '''[1,2]''') RETURNS text
LANGUAGE plpgsql AS $$
DECLARE
	search text := format('SELECT id, v <=> %s AS d FROM t WHERE %s ORDER BY 2 LIMIT %s',
		query, condition, rows);
	summary text := format('WITH s AS MATERIALIZED (%s)
		SELECT array_agg(d), (SELECT count(DISTINCT id) FROM s) FROM s', search);
	plan text;
	found record;
	exact record;
BEGIN
	SET LOCAL enable_sort = off;
	SET LOCAL enable_indexscan = on;
	EXECUTE 'EXPLAIN (FORMAT JSON) ' || search INTO plan;
	ASSERT plan ~ 'Order By', 'not by the index';
	EXECUTE summary INTO found;
	RESET enable_sort;
	SET LOCAL enable_indexscan = off;
	EXECUTE summary INTO exact;
	RESET enable_indexscan;
	ASSERT found::text = exact::text, format('%s instead of %s', found, exact);
	RETURN (SELECT format('%s + %s + %s', count(*) FILTER (WHERE d < 'NaN'),
		count(*) FILTER (WHERE d = 'NaN'), count(*) FILTER (WHERE d IS NULL))
		FROM unnest(found.array_agg) d);
END $$;
CREATE VIEW searches AS SELECT condition, try(condition, 15) AS few, try(condition, 5000) AS many
	FROM unnest(ARRAY['tenant = 1', 'tenant = 3', 'tenant = 4', 'tenant IS NULL', 'tenant = 99',
		'tenant IN (1, 2, 3, 4)', 'tenant = 1 AND id % 3 = 0', 'tenant = 1 AND v IS NOT NULL',
		'tenant = 1 AND random() < 2']) condition;
TABLE searches;
SELECT try('tenant = 1', 5000, '(SELECT NULL::vector)') AS null_query;

-- The planner need not avoid the index if it expects few rows.
EXPLAIN (COSTS OFF) SELECT id FROM t WHERE tenant = 1 AND id % 7 = 0 AND id % 11 = 0
	ORDER BY v <=> '[1,2]' LIMIT 10;
-- The statistics count only rows with a vector.
SELECT index_rows, reindex FROM hnswc_stats('i', true);
SELECT heap_rows FROM hnswc_check('i', true);

-- Rows get their vectors, or are deleted. VACUUM frees their lists.
UPDATE t SET v = ARRAY[id % 97 + 1, id % 89] WHERE tenant = 1 AND id % 500 = 101;
DELETE FROM t WHERE tenant = 3 OR tenant = 4 AND id > 100;
TABLE searches;
VACUUM t;
SELECT details['free']::int > 10 AS has_freed FROM hnswc_check('i', true);
CALL add(6001, 7000);
TABLE searches;
SELECT heap_rows FROM hnswc_check('i', true);

-- A scan that a setting may end early adds no such rows: it may have missed some with a vector.
SET enable_sort = off;
SET hnsw.iterative_scan = off;
SELECT count(*) FROM (SELECT FROM t WHERE tenant = 3 ORDER BY v <=> '[1,2]' LIMIT 10) s;
RESET ALL;

DROP VIEW searches;
DROP TABLE t;
DROP ROUTINE add, try;
