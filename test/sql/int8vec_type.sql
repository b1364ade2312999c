-- The type int8vec: input and output, rounding, range errors, casts, arithmetic, order, and
-- functions of vector.

SELECT '[1,-128,127]'::int8vec, ' [ 1.0 , 1e0 , 0.25e2 , -0 , -128.000 ] '::int8vec AS whole,
	'[1,2]'::int8vec(2);
-- a text must have whole numbers, but casts round
SELECT '[1,2.5,3.5,-0.4]'::int8vec;
SELECT '[1.00000001]'::int8vec;
SELECT '[1e-400]'::int8vec;
SELECT '[1,2]'::int8vec <=> '[0.05,-0.02]';
SELECT '[1,2.5,3.5,-0.4]'::vector::int8vec AS rounded, '[127.4,-128.4]'::vector::int8vec AS limits;
SELECT '[1,128]'::int8vec;
SELECT '[1,-129]'::int8vec;
SELECT '[1,127.5]'::int8vec;
SELECT '[1,NaN]'::int8vec;
SELECT '[1,1e39]'::int8vec;
SELECT '[]'::int8vec;
SELECT '[1,2'::int8vec;
SELECT '[1,2]'::int8vec(3);
SELECT '[1]'::int8vec(0);
SELECT '[1]'::int8vec(16001);
SELECT pg_column_size('[1,2,3]'::int8vec) AS bytes,
	vector_dims(array_fill(-7, ARRAY[16000])::int8vec) AS dims;
SELECT array_fill(0, ARRAY[16001])::int8vec;

-- binary format
SELECT int8vec_send('[1,-2,127,-128]');
CREATE TABLE bytes (v int8vec);
CREATE FUNCTION receive(message bytea) RETURNS int8vec LANGUAGE plpgsql AS $$
DECLARE
	file text := current_setting('data_directory') || '/int8vec.bin';
	result int8vec;
BEGIN
	EXECUTE format('COPY (SELECT %L::bytea) TO %L (FORMAT binary)', message, file);
	EXECUTE format('COPY bytes FROM %L (FORMAT binary)', file);
	DELETE FROM bytes RETURNING v INTO result;
	RETURN result;
END $$;
SELECT receive('\x0004000001fe7f80'), receive(int8vec_send(array_fill(-3, ARRAY[16000])::int8vec))
	= array_fill(-3, ARRAY[16000])::int8vec AS same;
\set VERBOSITY terse
SELECT receive('\x0004000001fe7f');
SELECT receive('\x00040000010203040506');
SELECT receive('\x00000000');
SELECT receive('\x3e810000');
SELECT receive('\x0001000101');
\set VERBOSITY default

-- casts
SELECT ARRAY[1,-2]::smallint[]::int8vec, ARRAY[1,-2]::int8vec, ARRAY[0.5,1.5]::real[]::int8vec,
	ARRAY[0.5,-1.5]::float8[]::int8vec, ARRAY[2.5]::int8vec;
SELECT '[1,-2]'::int8vec::smallint[], '[1,-2]'::int8vec::integer[], '[1,-2]'::int8vec::real[];
SELECT '[1,-2]'::int8vec::vector, '[1,-2]'::int8vec::halfvec, '[0.5,-127.6]'::vector::int8vec,
	'[1.5,2.5]'::halfvec::int8vec;
SELECT ARRAY[1,128]::int8vec;
SELECT ARRAY['Infinity'::real]::int8vec;
SELECT ARRAY[1,NULL]::int8vec;
SELECT ARRAY[[1],[2]]::int8vec;
SELECT '[1,200]'::vector::int8vec;
SELECT '[1,-200]'::halfvec::int8vec;
SELECT '[1,2]'::vector::int8vec(3);
SELECT '[1,2]'::int8vec::vector(3);

-- an INSERT converts values, and a comparison converts an int8vec to vector
INSERT INTO bytes VALUES ('[1,2]'::vector), (ARRAY[3,4]);
SELECT v, v <-> '[1,2.5]'::vector AS distance FROM bytes ORDER BY v;

-- distances are exact, also if float32 has too few digits
SELECT a <-> b AS l2, a <#> b AS ip, a <=> b AS cosine, a <+> b AS l1,
	inner_product(a, b), l2_norm(a)
FROM (VALUES ('[1,2,3]'::int8vec, '[4,-6,3]'::int8vec), ('[-128]', '[127]'),
	('[0,0]', '[1,0]')) t (a, b);
SELECT round((a <-> b) ^ 2) = 16000 * 255 ^ 2 AS l2, a <#> b AS ip, a <+> b AS l1, a <#> a AS square
FROM (SELECT array_fill(-128, ARRAY[16000])::int8vec AS a,
	array_fill(127, ARRAY[16000])::int8vec AS b) t;
-- all numbers of dimensions, compared with vectors of the same elements
SELECT count(*), bool_and(a <-> b = a::vector <-> b::vector AND a <#> b = a::vector <#> b::vector
	AND a <+> b = a::vector <+> b::vector
	AND abs((a <=> b) - (a::vector <=> b::vector)) < 1e-6) AS same
FROM generate_series(1, 200) n, LATERAL (SELECT array_agg(i * i * 7 % 256 - 128)::int8vec AS a,
	array_agg(i * n * 13 % 256 - 128)::int8vec AS b FROM generate_series(1, n) i) t;
SELECT '[1,2]'::int8vec <-> '[1]';

-- arithmetic
SELECT a + b AS add, a - b AS sub, a * b AS mul, a || b AS concat, subvector(a, 2, 1)
	FROM (VALUES ('[1,-2]'::int8vec, '[3,4]'::int8vec)) t (a, b);
SELECT '[127]'::int8vec + '[1]';
SELECT '[-128]'::int8vec - '[1]';
SELECT '[16]'::int8vec * '[8]';
SELECT '[1,2]'::int8vec + '[1]';

-- order, btree and hash
SELECT a, b, a < b AS lt, a <= b AS le, a = b AS eq, a <> b AS ne, a >= b AS ge,
	a > b AS gt, int8vec_cmp(a, b)
FROM (VALUES ('[1,2]'::int8vec, '[1,3]'::int8vec), ('[1]', '[1,-5]'),
	('[-1]', '[1]'), ('[7,7]', '[7,7]')) t (a, b);
TRUNCATE bytes;
INSERT INTO bytes SELECT ARRAY[i % 10, -i % 5]::int8vec FROM generate_series(1, 1000) i;
CREATE INDEX bytes_btree ON bytes (v);
SET enable_seqscan = off;
SET enable_bitmapscan = off;
EXPLAIN (COSTS OFF) SELECT count(*) FROM bytes WHERE v = '[3,-3]';
SELECT count(*) FROM bytes WHERE v = '[3,-3]';
RESET enable_seqscan;
RESET enable_bitmapscan;
SET enable_sort = off;
SET enable_indexscan = off;
SET enable_indexonlyscan = off;
EXPLAIN (COSTS OFF) SELECT v, count(*) FROM bytes GROUP BY v;
SELECT count(*), min(n), max(n) FROM (SELECT v, count(*) AS n FROM bytes GROUP BY v) t;
RESET enable_sort;
RESET enable_indexscan;
RESET enable_indexonlyscan;

-- functions and aggregates with fractional results return a vector
SELECT avg(v), sum(v), pg_typeof(avg(v))
	FROM (VALUES ('[100,1]'::int8vec), ('[100,2]'), (NULL)) t (v);
-- a sum is rounded once, not at each row: above 2^24 float4 has no odd numbers
SELECT sum(v) FROM (SELECT '[127,1]'::int8vec FROM generate_series(1, 132105)
	UNION ALL SELECT '[1,1]' FROM generate_series(1, 100)) t (v);
SELECT l2_normalize('[3,4]'::int8vec), binary_quantize('[3,0,-4]'::int8vec);
DROP FUNCTION receive;
DROP TABLE bytes;
