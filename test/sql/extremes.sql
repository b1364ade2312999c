-- Numbers whose squares and products exceed the range of float4: distances are computed in double
-- precision.

SELECT a, b, a <-> b AS l2, a <#> b AS ip, a <+> b AS l1, round((a <=> b)::numeric, 6) AS cosine
FROM (VALUES
	('[3e38,3e38]'::vector, '[3e38,3e38]'::vector),
	('[3e38,3e38]', '[-3e38,3e38]'),
	('[3e38,0]', '[1,0]'),
	('[1e-23,0]', '[-1e-23,0]'),
	('[1e-23,0]', '[1e-23,1e-23]'),
	('[1e-30,0]', '[1,1]'),
	('[1e-45,0]', '[0,1e-45]'),
	('[1e30,1e-30]', '[1e-30,1e30]')) t (a, b);
SELECT '[1e-45,0]'::vector <=> '[1e-45,1e-45]' AS smallest, '[0,0]'::vector <=> '[1,1]' AS zero;
SELECT vector_l2_squared_distance('[3e38]', '[-3e38]'),
	vector_spherical_distance('[3e38,3e38]', '[3e38,-3e38]'),
	inner_product('[3e38,3e38]'::vector, '[3e38,-3e38]'),
	cosine_distance('[3e38,3e38]'::vector, '[3e38,-3e38]');
SELECT '[6e-8,0]'::halfvec <=> '[6e-8,6e-8]' AS cosine, '[6e-8,0]'::halfvec <#> '[6e-8,6e-8]' AS ip,
	'[65504,0]'::halfvec <-> '[-65504,0]' AS l2, '[65504,0]'::halfvec <#> '[65504,0]' AS ip;
SELECT a <-> b AS l2, a <#> b AS ip, a <+> b AS l1, a <=> b AS cosine
FROM (VALUES
	('{1:3e38,2:1}/5'::sparsevec, '{1:-3e38,3:1}/5'::sparsevec),
	('{1:1e-40}/5', '{1:1e-40}/5')) t (a, b);

-- An index returns the same order as a sort, by distance and by similarity. Ties are ordered by id.
-- 5 % of the rows are near the limits of float4.
CREATE FUNCTION extreme(i int) RETURNS vector LANGUAGE sql IMMUTABLE AS $$
	SELECT array_agg((coalesce((ARRAY[3e38, 1e20, 1e-23, 1e-40])[i % 80], 1)
		* hashint4(i * 31 + j) / 2147483648.0)::real
		ORDER BY j)::vector FROM generate_series(1, 8) j
$$;
CREATE TABLE e (id serial, v vector(8));
INSERT INTO e (v) SELECT extreme(i) FROM generate_series(1, 1200) i;
-- The number of queries, of 40, whose ten nearest rows differ between the index and a sort.
CREATE FUNCTION differences(opclass text, expression text, options text) RETURNS int
LANGUAGE plpgsql AS $$
DECLARE
	statement text := format('SELECT array_agg(id || '' '' || d)
		FROM (SELECT id, %1$s AS d FROM e ORDER BY %1$s, id LIMIT 10) s',
		expression);
	sorted text[];
	scanned text[];
	n int := 0;
BEGIN
	EXECUTE format('CREATE INDEX e_idx ON e USING hnsw (v %s) WITH (%s)', opclass, options);
	FOR q IN 2010..2049 LOOP
		PERFORM set_config('enable_indexscan', 'off', true),
			set_config('enable_seqscan', 'on', true);
		EXECUTE replace(statement, 'DESC AS', 'AS') INTO sorted USING extreme(q);
		PERFORM set_config('enable_indexscan', 'on', true),
			set_config('enable_seqscan', 'off', true);
		EXECUTE replace(statement, 'DESC AS', 'AS') INTO scanned USING extreme(q);
		n := n + (sorted IS DISTINCT FROM scanned)::int;
	END LOOP;
	DROP INDEX e_idx;
	RETURN n;
END $$;
SET hnsw.ef_search = 400;
SELECT expression, options, differences('vector_' || class || '_ops', expression, options)
FROM (VALUES ('l2', 'v <-> $1'), ('ip', 'v <#> $1'), ('ip', 'inner_product(v, $1) DESC'),
	('cosine', 'v <=> $1'),
	('cosine', '1 - (v <=> $1) DESC'), ('l1', 'v <+> $1')) c (class, expression),
	(VALUES ('bits = 32'), ('bits = 4'), ('bits = 8, rerank = table')) o (options)
WHERE class <> 'ip' OR options = 'bits = 32'
ORDER BY 1, 2;

-- All rows are very large or very small: indexes are sound, and find the nearest rows.
CREATE FUNCTION lowest_recall(scale float8) RETURNS float8 LANGUAGE plpgsql AS $$
DECLARE
	definition text;
	lowest float8 := 1;
BEGIN
	TRUNCATE e;
	INSERT INTO e (v) SELECT ARRAY(SELECT scale * (1 + hashint4(i * 31 + j) % 1000 * 2) / 2000
		FROM generate_series(1, 8) j) FROM generate_series(1, 500) i;
	FOR definition IN SELECT format(kind, class) FROM unnest('{l2,ip,cosine}'::text[]) class,
		unnest(ARRAY['hnsw (v vector_%s_ops)',
			'hnsw (v vector_%s_ops) WITH (bits = 4, rerank = index)',
			'ivfflat (v vector_%s_ops) WITH (lists = 5)', 'hnsw (v vector_l1_ops)']) kind
	LOOP
		EXECUTE 'CREATE INDEX e_idx ON e USING ' || definition;
		PERFORM hnswc_check('e_idx'::text::regclass, true, 10),
		hnswc_stats('e_idx'::text::regclass);
		lowest := least(lowest, recall) FROM hnswc_recall('e_idx'::text::regclass,
			ARRAY(SELECT v FROM e WHERE id % 25 = 0), 10, '{400}');
		DROP INDEX e_idx;
	END LOOP;
	RETURN lowest;
END $$;
SELECT scale, lowest_recall(scale) >= 0.98 AS found
FROM unnest('{3e38,2e38,1e30,1e19,1,1e-19,1e-30,1e-40}'::float8[]) scale;
DROP FUNCTION lowest_recall;
RESET hnsw.ef_search;
DROP TABLE e;
DROP FUNCTION differences, extreme;

-- Inner products of very different magnitudes: a scan that ends by reading the table loses no row.
CREATE TABLE mixed AS SELECT i, ARRAY(
	SELECT hashint4(i * 31 + j) / 2 ^ 31 * ('{1e-30,1e-20,1,1e18,1e30,1e37}'::float8[])[1 + i % 6]
	FROM generate_series(1, 16) j)::vector(16) AS v FROM generate_series(1, 600) i;
CREATE INDEX ON mixed USING hnsw (v vector_ip_ops);
ANALYZE mixed;
SET enable_seqscan = off;
SELECT min(n), max(n) FROM mixed q,
	LATERAL (SELECT count(*) n FROM (SELECT FROM mixed ORDER BY v <#> q.v LIMIT 5000) s) c
WHERE q.i <= 60;
RESET enable_seqscan;
DROP TABLE mixed;
