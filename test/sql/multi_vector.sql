-- Documents and queries with many vectors: max_sim(). ivfflat_max_sim.sql tests its index.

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

-- The operator is the negative, and its operands cannot be exchanged.
SELECT bool_and(d.tokens <#> q.tokens = -max_sim(d.tokens, q.tokens)
		AND d.halves <#> q.halves = -max_sim(d.halves, q.halves)) AS is_negative,
	bool_and(d.tokens <#> q.tokens = q.tokens <#> d.tokens) AS commutes
FROM page d, page q WHERE q.id IN (3, 5, 55);
SELECT '{"[1,2]","[3,4]"}'::int8vec[] <#> '{"[1,1]","[-1,0]"}';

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
\set VERBOSITY sqlstate
SELECT max_sim('{}'::vector[], '{"[1]"}');
SELECT max_sim('{{"[1]"},{"[2]"}}'::vector[], '{"[1]"}');
SELECT max_sim('{"[1]",NULL}'::vector[], '{"[1]"}');
SELECT max_sim('{"[1,2]","[3]"}'::vector[], '{"[1,2]"}');
SELECT max_sim('{1,2}'::int[], '{3}');
\set VERBOSITY default

-- corrupted elements: the second one is longer than the array, or an element is NaN
CREATE CAST (bytea AS vector) WITHOUT FUNCTION;
SELECT max_sim(ARRAY['[1]'::vector, '\x0500000000000000'::bytea::vector], '{"[1]"}');
SELECT max_sim(ARRAY['[1]'::vector, '\x010000000000c07f'::bytea::vector], '{"[1]"}');
DROP CAST (bytea AS vector);
DROP TABLE page;
DROP FUNCTION plain_max_sim;
