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

-- BM25. Without a check, byteasend() returns a copy of its argument. The first rows are correct.
CREATE FUNCTION as_words(bytea) RETURNS tsvector LANGUAGE internal STRICT AS 'byteasend';
CREATE FUNCTION as_weights(bytea) RETURNS bm25_weights LANGUAGE internal STRICT AS 'byteasend';
CREATE FUNCTION as_bytes(bm25_weights) RETURNS bytea LANGUAGE internal STRICT AS 'byteasend';
CREATE TABLE ranked (words tsvector);
INSERT INTO ranked VALUES ('a');
CREATE INDEX ON ranked USING inverted (words);
SET enable_seqscan = off;

-- A tsvector has a count, then an entry for each lexeme, and then the lexemes with their positions.
CREATE FUNCTION entry(start int, length int, has_positions int) RETURNS bytea LANGUAGE sql
	RETURN int32(start << 12 | length << 1 | has_positions);
SELECT name, outcome(format($$SELECT as_words(%L)
		<#> 'k1=0 b=0 mean_length=1 mean_weight=1 ''a'':1'$$, bytes)) AS operator,
	outcome(format('INSERT INTO ranked VALUES (as_words(%L)) RETURNING 1', bytes)) AS insert
FROM (VALUES
	('correct', int32(1) || entry(0, 1, 1) || 'a ' || int16(1) || int16(1)),
	('no count', ''),
	('negative count', int32(-1) || entry(0, 1, 0) || 'a'),
	('too many lexemes', int32(2) || entry(0, 1, 0) || 'a'),
	('long lexeme', int32(1) || entry(0, 2, 0) || 'a'),
	('lexeme beyond the end', int32(1) || entry(500000, 1, 0) || 'a'),
	('no positions', int32(1) || entry(0, 1, 1) || 'a '),
	('too many positions', int32(1) || entry(0, 1, 1) || 'a ' || int16(2) || int16(1))
) t (name, bytes);

-- These weights have a count, four constants, two ends, two weights and two lexemes. The operator
-- checks only the lexemes that it compares. Without a flag in their ends, they may have any order.
SELECT name, result, string_agg(use, ', ' ORDER BY use) AS uses
FROM as_bytes($$k1=0 b=0 mean_length=1 mean_weight=1 'a':1 'b':1$$) good, LATERAL (VALUES
	('correct', good),
	('no constants', substr(good, 1, 20)),
	('negative count', overlay(good PLACING int32(-1) FROM 1)),
	('too many lexemes', overlay(good PLACING int32(3) FROM 1)),
	('k1 is NaN', overlay(good PLACING int32(-1) || int32(-1) FROM 5)),
	('correct, unordered', overlay(substr(good, 1, 52) PLACING int32(7) FROM 37) || '\x62006100'),
	('unordered and twice', overlay(substr(good, 1, 52) PLACING int32(7) FROM 37) || '\x61006100'),
	('unordered without an end', overlay(substr(good, 1, 55) PLACING int32(7) FROM 37)),
	('end beyond the value', overlay(good PLACING int32(-1) FROM 37)),
	('equal ends', overlay(good PLACING substr(good, 37, 4) FROM 41)),
	('wrong order', substr(good, 1, 52) || '\x62006100'),
	('infinite weight', overlay(good PLACING int32(2139095040) FROM 45)),
	('lexeme without an end', substr(good, 1, 55))
) t (name, bytes), (VALUES
	('text', 'SELECT as_weights(%L)'),
	('binary', 'SELECT length(bm25_weights_send(as_weights(%L)))'),
	('operator', $$SELECT tsvector 'a b' <#> as_weights(%L)$$),
	('scan', 'SELECT count(*) FROM (SELECT FROM ranked ORDER BY words <#> as_weights(%L)) s')
) u (use, statement), outcome(format(statement, bytes)) result
GROUP BY name, result ORDER BY name <> 'correct', name COLLATE "C", result COLLATE "C";
RESET enable_seqscan;
DROP TABLE ranked;
DROP FUNCTION as_words, as_weights, as_bytes, entry;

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
