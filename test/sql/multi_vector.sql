-- Documents and queries with many vectors: max_sim() and the encodings that let an index find
-- candidates for it.

-- max_sim: the first vector of the query meets the second one of the document (2), the second one
-- the first (3)
SELECT max_sim('{"[1,0]","[0,2]"}'::vector[], '{"[0,1]","[3,1]"}'::vector[]);
SELECT max_sim('{"[-1,0]"}'::vector[], '{"[2,5]"}'::vector[]),
	max_sim('{"[1,2]","[3,4]"}'::halfvec[], '{"[1,1]"}'::halfvec[]),
	max_sim('{"[1,2]","[3,4]"}'::int8vec[], '{"[1,1]","[-1,0]"}'::int8vec[]);
-- a parameter or literal takes the type of the other argument; halfvec meets vector as in the
-- operators
SELECT max_sim('{"[1,2]","[3,4]"}'::vector[], '{"[1,1]"}'),
	max_sim('{"[1,2]","[3,4]"}'::halfvec[], ARRAY['[1,1]'::vector]);
SELECT max_sim(NULL::vector[], '{"[1]"}'), max_sim('{"[1]"}'::vector[], NULL);
-- sums beyond float4, and arrays whose first index is not 1
SELECT max_sim('{"[3e38]"}'::vector[], '{"[3e38]","[3e38]"}') / 1e76 BETWEEN 17.99
	AND 18.01 AS is_right,
	max_sim('[0:1]={"[1]","[4]"}'::vector[], '[5:5]={"[2]"}'::vector[]);

-- the same by plain SQL, for values that are short, long, compressed and out of line
CREATE TABLE page (id int, tokens vector(5)[], halves halfvec(5)[]);
INSERT INTO page SELECT i, tokens, tokens::halfvec(5)[] FROM generate_series(1, 60) i, LATERAL (
	SELECT array_agg(ARRAY[sin(i * j), cos(i + j), sin(j * 7), cos(i * 3 * j), i % 4]::vector(5)
		ORDER BY j) AS tokens
	FROM generate_series(1, CASE WHEN i < 50 THEN i % 6 + 1 ELSE i * 2 END) j) t;
CREATE FUNCTION plain_max_sim(document vector[], query vector[]) RETURNS float8
LANGUAGE sql IMMUTABLE AS $$
	SELECT sum(largest) FROM (
		SELECT max(inner_product(d, q)) AS largest
			FROM unnest(query) WITH ORDINALITY AS q (q, n), unnest(document) d GROUP BY n) s
$$;
SELECT count(*),
	max(abs(max_sim(d.tokens, q.tokens) - plain_max_sim(d.tokens, q.tokens))) < 1e-5 AS is_right,
	max(abs(max_sim(d.halves, q.halves) / max_sim(d.tokens, q.tokens) - 1)) < 0.01
		AS halves_are_near
FROM page d, page q WHERE q.id IN (3, 5, 55);

-- The SQL function that users of pgvector define does not collide with this one.
CREATE OR REPLACE FUNCTION max_sim(document vector[], query vector[]) RETURNS double precision
LANGUAGE sql AS 'SELECT 42.0::float8';
SELECT max_sim('{"[1]"}'::vector[], '{"[1]"}'::vector[]);
DROP FUNCTION max_sim(vector[], vector[]);

-- Encodings are the same on every machine, with every instruction set.
SELECT multi_encode('{"[1,0]","[0,2]","[3,1]"}'::vector[], 8),
	multi_encode_query('{"[1,0]","[0,2]","[3,1]"}'::vector[], 8);
CREATE FUNCTION digests() RETURNS SETOF text LANGUAGE sql AS $$
	SELECT md5(string_agg(multi_encode(vectors, dims)::text
		|| multi_encode_query(vectors::halfvec[], dims), ' ' ORDER BY n))
	FROM (SELECT n, array_agg(v ORDER BY i) AS vectors
		FROM generate_series(1, 200, 33) n, generate_series(1, 9) i, LATERAL (
			SELECT array_agg(((i * 7 + j * j) % 19 - 9) / 4.0 ORDER BY j)::vector AS v
				FROM generate_series(1, n) j) t GROUP BY n) s,
		(VALUES (8), (100), (1024), (4096)) d (dims)
	GROUP BY dims ORDER BY dims
$$;
SELECT * FROM digests();
SET hnswc.simd_level = portable;
SELECT * FROM digests();
RESET hnswc.simd_level;

-- Every number of dimensions can be had.
SELECT count(multi_encode('{"[1,2]"}'::vector[], dims)) FROM generate_series(8, 100) dims;
-- A document is not nearer to all queries because it has fewer vectors: the encodings have the same
-- length.
SELECT round(vector_norm(multi_encode(tokens[:1], 1024))::numeric, 3) AS one_vector,
	round(vector_norm(multi_encode(tokens, 1024))::numeric, 3) AS many
FROM (SELECT array_agg(l2_normalize(ARRAY[sin(i), cos(i * 3), sin(i * 7), 1]::vector)) AS tokens
	FROM generate_series(1, 99) i) t;
-- The inner product of the encodings is exact for one vector each, and near max_sim() otherwise.
SELECT round(inner_product(multi_encode('{"[1,2,3]"}'::vector[], 1024),
	multi_encode_query('{"[4,5,6]"}'::vector[], 1024))::numeric, 3);
SELECT corr(max_sim(d.tokens, q.tokens), inner_product(multi_encode(d.tokens, 1024),
	multi_encode_query(q.tokens, 1024))) > 0.9 AS is_near
FROM page d, page q;

-- An index on the encoding finds candidates, which max_sim() orders. It knows its dimensions from
-- the call.
CREATE INDEX page_idx ON page USING hnsw (multi_encode(tokens, 256) vector_ip_ops);
CREATE INDEX page_half_idx ON page USING hnsw (id, multi_encode(halves, 64) vector_ip_ops);
SELECT index, dims FROM (VALUES ('page_idx'), ('page_half_idx')) i (index),
	hnsw_stats(index::regclass);
SET enable_seqscan = off;
SET plan_cache_mode = force_generic_plan;
PREPARE best (vector[]) AS SELECT id FROM (
	SELECT id, tokens FROM page
		ORDER BY multi_encode(tokens, 256) <#> multi_encode_query($1, 256) LIMIT 20
) candidates ORDER BY max_sim(tokens, $1) DESC LIMIT 3;
EXPLAIN (COSTS OFF) EXECUTE best ('{"[1,0,1,0,1]","[0,1,0,0,3]"}');
EXECUTE best ('{"[1,0,1,0,1]","[0,1,0,0,3]"}');
SELECT id FROM page ORDER BY max_sim(tokens, '{"[1,0,1,0,1]","[0,1,0,0,3]"}') DESC LIMIT 3;
INSERT INTO page VALUES (100, NULL, NULL), (101, '{"[9,9,9,9,9]"}', '{"[9,9,9,9,9]"}');
SELECT id FROM page ORDER BY multi_encode(tokens,
	256) <#> multi_encode_query('{"[1,1,1,1,1]"}'::vector[], 256) LIMIT 1;
RESET enable_seqscan;

-- errors
SELECT max_sim('{}'::vector[], '{"[1]"}');
SELECT max_sim('{"[1]"}'::vector[], '{}');
SELECT max_sim('{{"[1]"},{"[2]"}}'::vector[], '{"[1]"}');
SELECT max_sim('{"[1]",NULL,"[2]"}'::vector[], '{"[1]"}');
SELECT max_sim('{"[1,2]","[3,4]","[5]"}'::vector[], '{"[1,2]"}');
SELECT max_sim('{"[1,2]"}'::halfvec[], '{"[1,2]","[1,2,3]"}');
SELECT max_sim('{1,2}'::int[], '{3}');
SELECT max_sim('{"{1:1}/2"}'::sparsevec[], '{"{1:1}/2"}');
SELECT max_sim('{"[NaN]"}'::vector[], '{"[1]"}');
SELECT multi_encode('{"[1]",NULL}'::vector[], 64);
SELECT multi_encode_query(query => '{}'::vector[], dims => 64);
SELECT multi_encode('{"[1]"}'::vector[], 7);
SELECT multi_encode_query('{"[1]"}'::vector[], 16001);
SELECT multi_encode_query(array_fill('[3e38,3e38]'::vector, ARRAY[9]), 64);
CREATE INDEX ON page USING hnsw (multi_encode(tokens, id) vector_ip_ops);
\set VERBOSITY sqlstate
SELECT max_sim('{}'::vector[], '{"[1]"}');
SELECT max_sim('{{"[1]"},{"[2]"}}'::vector[], '{"[1]"}');
SELECT max_sim('{"[1]",NULL}'::vector[], '{"[1]"}');
SELECT max_sim('{"[1,2]","[3]"}'::vector[], '{"[1,2]"}');
SELECT max_sim('{1,2}'::int[], '{3}');
SELECT multi_encode('{"[1]"}'::vector[], 7);
\set VERBOSITY default

-- corrupted elements: the second one is longer than the array, or an element is NaN
CREATE CAST (bytea AS vector) WITHOUT FUNCTION;
SELECT max_sim(ARRAY['[1]'::vector, '\x0500000000000000'::bytea::vector], '{"[1]"}');
SELECT max_sim(ARRAY['[1]'::vector, '\x010000000000c07f'::bytea::vector], '{"[1]"}');
SELECT multi_encode(ARRAY['\x010000000000c07f'::bytea::vector], 64);
DROP CAST (bytea AS vector);
DROP TABLE page;
DROP FUNCTION digests, plain_max_sim;
