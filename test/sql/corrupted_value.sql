-- Corrupted values, as a corrupted page may contain them, raise an error wherever elements are
-- read.

CREATE CAST (bytea AS vector) WITHOUT FUNCTION;
CREATE CAST (bytea AS halfvec) WITHOUT FUNCTION;
CREATE CAST (bytea AS int8vec) WITHOUT FUNCTION;
CREATE CAST (bytea AS sparsevec) WITHOUT FUNCTION;
CREATE CAST (bytea AS bit varying) WITHOUT FUNCTION;

-- int16 and int32 numbers in the machine's byte order, from their hexadecimal digits
CREATE FUNCTION int16(n int) RETURNS bytea LANGUAGE sql AS
	$$ SELECT set_byte(set_byte('\x0000', 0, n & 255), 1, n >> 8 & 255) $$;
CREATE FUNCTION int32(n int) RETURNS bytea LANGUAGE sql AS $$ SELECT int16(n) || int16(n >> 16) $$;

CREATE FUNCTION outcome(statement text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	result text;
BEGIN
	EXECUTE statement INTO result;
	RETURN result;
EXCEPTION WHEN OTHERS THEN
	RETURN SQLSTATE || ' ' || SQLERRM;
END $$;

-- The first value is correct. The others are too short, empty, have a negative dimension, no
-- dimensions, too many elements, a truncated element, more dimensions than allowed, or invalid
-- indices.
CREATE TABLE d (id int, v vector, h halfvec, s sparsevec, i int8vec);
INSERT INTO d VALUES
	(1, (int16(2) || int16(0) || int32(0) || int32(1065353216))::vector,
		(int16(2) || int16(0) || int16(15360) || int16(0))::halfvec,
		(int32(9) || int32(1) || int32(0) || int32(8) || int32(1065353216))::sparsevec),
	(2, (int16(16000) || int16(0) || int32(0))::vector,
		(int16(16000) || int16(0) || int16(15360))::halfvec,
		(int32(16000) || int32(16000) || int32(0) || int32(8) || int32(1065353216))::sparsevec),
	(3, ''::bytea::vector,
		''::bytea::halfvec,
		''::bytea::sparsevec),
	(4, (int16(-1) || int16(0))::vector,
		(int16(-1) || int16(0))::halfvec,
		(int32(9) || int32(-1) || int32(0))::sparsevec),
	(5, (int16(0) || int16(0))::vector,
		(int16(0) || int16(0))::halfvec,
		(int32(-9) || int32(0) || int32(0))::sparsevec),
	(6, (int16(1) || int16(0) || int32(0) || int32(0))::vector,
		(int16(1) || int16(0) || int16(0) || int16(0))::halfvec,
		(int32(9) || int32(1) || int32(0) || int32(9) || int32(1065353216))::sparsevec),
	(7, (int16(1) || int16(0) || '\x000000')::vector,
		(int16(1) || int16(0) || '\x00')::halfvec,
		(int32(9) || int32(2) || int32(0) || int32(8) || int32(8) || int32(1065353216)
			|| int32(1065353216))::sparsevec),
	(8, (int16(32767) || int16(0) || repeat('x', 131068)::bytea)::vector,
		(int16(32767) || int16(0) || repeat('x', 65534)::bytea)::halfvec,
		(int32(2147483647) || int32(1) || int32(0) || int32(-1) || int32(1065353216))::sparsevec);
UPDATE d SET i = value FROM (VALUES (1, (int16(2) || int16(0) || '\x0001')::int8vec),
	(2, (int16(16000) || int16(0) || '\x0001')::int8vec),
	(3, ''::bytea::int8vec), (4, (int16(-1) || int16(0))::int8vec),
	(5, (int16(0) || int16(0))::int8vec), (6, (int16(1) || int16(0) || '\x0001')::int8vec),
	(7, (int16(1) || int16(0))::int8vec), (8, (int16(32767) || int16(0)
		|| repeat('x', 32767)::bytea)::int8vec)) t (n, value) WHERE id = n;
CREATE TABLE e (kind text, expression text);
INSERT INTO e SELECT kind, replace(expression, '?', kind)
	FROM (VALUES ('v'), ('h'), ('s'), ('i')) k (kind), (VALUES
	('?::text'), ('? < ?'), ('? = ?'), ('? <-> ?'), ('? <#> ?'), ('? <=> ?'),
	('? <+> ?'), ('l2_normalize(?)')) f (expression);
INSERT INTO e SELECT kind, replace(expression, '?', kind)
	FROM (VALUES ('v'), ('h'), ('i')) k (kind), (VALUES
	('? + ?'), ('? * ?'), ('? || ?'), ('vector_dims(?)'), ('?::real[]'),
	('subvector(?, 1, 1)'), ('binary_quantize(?)'), ('avg(?)'),
	('sum(?)')) f (expression);
INSERT INTO e VALUES ('v', 'vector_norm(v)'), ('v', 'v::halfvec'), ('v', 'v::sparsevec'),
	('h', 'h::sparsevec'), ('v', 'vector_send(v)'), ('h', 'l2_norm(h)'),
	('h', 'h::vector'), ('h', 'halfvec_send(h)'),
	('s', 'l2_norm(s)'), ('s', 's::vector'), ('s', 's::halfvec'), ('s', 'sparsevec_send(s)'), ('i',
		'int8vec_send(i)'), ('i', 'int8vec_hash(i) = 0'), ('i', 'i::vector'), ('i', 'i::halfvec');
SELECT expression, outcome(format('SELECT %s FROM d WHERE id = 1', expression))
	FROM e ORDER BY kind DESC, expression COLLATE "C";
-- comparisons accept indices that are not in order
SELECT kind, result, string_agg(DISTINCT id::text, ' ') AS rows,
	string_agg(DISTINCT expression, ', ' ORDER BY expression) AS expressions FROM (
	SELECT kind, id, expression,
		outcome(format('SELECT (%s)::text FROM (SELECT * FROM d WHERE id = %s) d',
			expression, id)) AS result
	FROM e, generate_series(2, 8) id) t
GROUP BY kind, result ORDER BY kind DESC, result COLLATE "C";

-- bit strings
SELECT outcome(format('SELECT %s %s B''1''', bits, operator)) FROM (VALUES
	('(int32(9) || ''\x00'')::varbit'), ('''\x0000''::bytea::varbit'),
	('(int32(1) || ''\x8000'')::varbit')) t (bits),
	(VALUES ('<~>'), ('<%>')) o (operator);

-- CREATE INDEX, INSERT and an index scan
SET allow_system_table_mods = on;
UPDATE pg_attribute SET atttypmod = 2 WHERE attrelid = 'd'::regclass AND attname IN ('v', 'h', 's');
RESET allow_system_table_mods;
INSERT INTO d VALUES (9, (int16(2) || int16(0) || int32(2139095040) || int32(0))::vector,
	(int16(2) || int16(0) || int16(31744) || int16(0))::halfvec);
CREATE TABLE good (v vector(2));
INSERT INTO good VALUES ('[1,2]');
CREATE INDEX ON good USING hnsw (v vector_l2_ops);
SET enable_seqscan = off;
SELECT id, outcome(format('CREATE INDEX ON d USING hnsw (v vector_l2_ops) WHERE id = %s', id)),
	outcome(format('CREATE INDEX ON d USING hnsw (h halfvec_cosine_ops) WHERE id = %s', id)),
	outcome(format('SELECT v FROM good ORDER BY v <-> (SELECT v FROM d WHERE id = %s) LIMIT 1', id))
FROM generate_series(2, 9) id;
DROP TABLE d, e, good;
DROP FUNCTION outcome, int32, int16;
DROP CAST (bytea AS vector);
DROP CAST (bytea AS halfvec);
DROP CAST (bytea AS int8vec);
DROP CAST (bytea AS sparsevec);
DROP CAST (bytea AS bit varying);
