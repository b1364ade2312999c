-- Each operator class returns rows in the order of pgvector's operator, wherever the index gets its
-- exact distances from.
\set ECHO none
\i test/include/test_vector.sql
\set ECHO all
SET client_min_messages = error;
SET enable_seqscan = off;
SET hnsw.ef_search = 300;

-- The rows are permutations of six vectors, and the query has equal elements. So the distances
-- within each group differ only by rounding.
CREATE TABLE ties AS SELECT v::vector(100) AS vector, v::halfvec(100) AS halfvec,
	v::sparsevec(100) AS sparsevec, binary_quantize(v)::bit(100) AS bit
FROM generate_series(1, 300) i, CAST(ARRAY(SELECT x + 0.3
	FROM unnest(test_vector(i % 6, 100)::real[]) x ORDER BY hashtext(i || ' ' || x)) AS vector) v;
CREATE TABLE query AS SELECT v AS vector, v::halfvec AS halfvec, v::sparsevec AS sparsevec,
	binary_quantize(test_vector(9, 100)) AS bit FROM CAST(array_fill(0.37, '{100}') AS vector) v;

CREATE VIEW classes AS
SELECT amname AS method, opcname AS class, opcintype::regtype::text AS type, oprname AS operator
FROM pg_opclass JOIN pg_am a ON a.oid = opcmethod JOIN pg_amop ON amopfamily = opcfamily
	JOIN pg_operator o ON o.oid = amopopr
WHERE amname LIKE 'hnswc%' AND amoppurpose = 'o' AND opcname !~ 'max_sim';

-- Returns true if a new index is used, and gives the same distances as a sort.
CREATE FUNCTION is_sorted(c classes, options text, k int) RETURNS bool LANGUAGE plpgsql AS $$
DECLARE
	search text := format('SELECT ARRAY(SELECT %I %s (SELECT %1$I FROM query) FROM ties
		ORDER BY 1 LIMIT %3$s)', c.type, c.operator, k);
	exact float8[];
	result float8[];
BEGIN
	EXECUTE search INTO exact;
	EXECUTE format('CREATE INDEX tried ON ties USING %s (%I %s) %s',
		c.method, c.type, c.class, 'WITH (' || options || ')');
	EXECUTE search INTO result;
	ASSERT (hnswc_last_scan()).index = to_regclass('tried');
	PERFORM hnswc_check(to_regclass('tried'), heapallindexed => true);
	DROP INDEX tried;
	RETURN result = exact;
END $$;

SELECT method, class, count(*) AS indexes,
	string_agg(coalesce(options, 'default'), ', ') FILTER (WHERE NOT is_sorted(c, options, 70))
		AS unsorted
FROM classes c, unnest('{NULL,rerank=table,rerank=index,bits=32}'::text[]) options
WHERE options IS NULL OR type IN ('vector', 'halfvec') AND (method = 'hnswc' OR options ~ 'rerank')
GROUP BY 1, 2 ORDER BY 1, 2;

-- pgvector's distances are infinite or NaN if float32 overflows or underflows.
INSERT INTO ties SELECT v, NULL, v
FROM unnest('{3e38,-3e38,1e25,1e-30}'::real[]) x, CAST(array_fill(x, '{100}') AS vector) v;
SELECT method, class, is_sorted(c, NULL, 154) FROM classes c WHERE type IN ('vector', 'sparsevec')
ORDER BY 1, 2;
UPDATE query SET vector = v, sparsevec = v FROM CAST(array_fill(1e25, '{100}') AS vector) v;
SELECT method, class, is_sorted(c, NULL, 154) FROM classes c WHERE class ~ '^[vs].*cosine'
ORDER BY 1, 2;

SELECT amname, count(*), bool_and(amvalidate(c.oid)) FROM pg_opclass c
	JOIN pg_am a ON a.oid = opcmethod WHERE amname LIKE 'hnswc%' GROUP BY 1 ORDER BY 1;
DROP FUNCTION test_vector;
