-- Types, results and errors of expressions with operands of several types. The expected results are
-- those of pgvector 0.8.1, except that it refuses the text "[1 2]". The text "{1:0,1:1}/5" is
-- refused, as in pgvector 1.0.
\pset format unaligned
CREATE FUNCTION answer(expression text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	result text;
BEGIN
	EXECUTE format('SELECT pg_typeof(x) || '' '' || x::text FROM (SELECT %s AS x) t', expression)
		INTO result;
	RETURN result;
EXCEPTION WHEN OTHERS THEN
	RETURN SQLSTATE || ' ' || SQLERRM;
END $$;
CREATE TABLE operands (id serial PRIMARY KEY, name text, value text);
INSERT INTO operands (name, value) VALUES
	('vector', $$'[1,0,2]'::vector$$), ('halfvec', $$'[1,0,2]'::halfvec$$),
	('sparsevec', $$'{1:1,3:2}/3'::sparsevec$$),
	('bit', $$B'101'$$), ('real[]', $$'{1,0,2}'::real[]$$), ('integer[]', $$'{1,0,2}'::int[]$$),
	('text', $$'[1,0,2]'::text$$), ('unknown', $$'[1,0,2]'$$);

-- operators, where they exist
SELECT operator, a.name AS a, string_agg(format('%s: %s', b.name,
	answer(format('%s %s %s', a.value, operator, b.value))), ', ' ORDER BY b.id) AS answers
FROM unnest('{<->,<#>,<+>,<=>,<~>,<%>,+,-,*,||,=,<}'::text[])
	WITH ORDINALITY o (operator, n), operands a, operands b
WHERE answer(format('%s %s %s', a.value, operator, b.value)) !~ '^42'
	AND (a.name ~ 'vec|bit' OR b.name ~ 'vec|bit') GROUP BY n, operator, a.id ORDER BY n, a.id;

-- casts
SELECT a.name AS "from", string_agg(format('%s: %s', type,
	answer(format('(%s)::%s', a.value, type))), ', ' ORDER BY n) AS answers
FROM operands a, unnest('{vector,vector(2),halfvec(3),sparsevec(3),real[],double precision[],'
	'integer[],text,json}'::text[]) WITH ORDINALITY t (type, n)
WHERE answer(format('(%s)::%s', a.value, type)) !~ '^42' GROUP BY a.id ORDER BY a.id;

-- a common type
SELECT a.name AS a, string_agg(format('%s: %s', b.name,
	answer(format('coalesce(%s, %s)', a.value, b.value))), ', ' ORDER BY b.id) AS answers
FROM operands a, operands b WHERE a.name ~ 'vec' GROUP BY a.id ORDER BY a.id;

-- functions of literals without a type, as clients send them
SELECT expression, answer(expression) FROM unnest(ARRAY[
	$$l2_distance('[1,2]', '[3,4]')$$, $$vector_dims('[1,2]')$$, $$vector_norm('[3,4]')$$,
	$$l2_norm('[3,4]')$$, $$l2_normalize('[3,4]')$$, $$'[1,2]' <-> '[3,4]'$$,
	$$l2_distance('[1,2]'::vector, '[3,4]')$$, $$l2_distance(ARRAY[1,2], '[3,4]'::vector)$$,
	$$subvector('[1,2]', 1, 1)$$, $$binary_quantize('[1,2]')$$]) expression;

-- unusual numbers and forms in texts
SELECT text, answer(format('%L::vector', '[' || text || ']')) AS vector,
	answer(format('%L::halfvec', '[' || text || ']')) AS halfvec,
	answer(format('%L::sparsevec', '{1:' || text || '}/2')) AS sparsevec
FROM unnest(ARRAY['-0', '+1', '.5', '5.', '1e3', '0x1p3', '1e-46', '65519', '65520', '3e-8',
	'2.9e-8', '1e39', '1e400', 'nan', '-Infinity', '', ' ', '1_0', '1 2', '1e']) text;
SELECT text, answer(format('%L::sparsevec', text)) FROM unnest(ARRAY['{0:0}/5', '{6:0}/5',
	'{0:1}/5', '{6:1}/5', '{1:0,1:1}/5', '{1:1,1:1}/5', '{3:1,1:2}/5',
	'{}/0', '{}/-1', '{}/5x', '{1:1}', '{1:1}/', '{1}/5', '{:1}/5', '{1:1,}/5',
	'{99999999999:1}/5', '{}/1000000001', '{ 1 : 2 } / 3 ']) text;

-- negative zero
SELECT avg(v), sum(v), max(vector_accum('{0}', v)::text) FROM unnest(ARRAY['[-0,0]']::vector[]) v;
SELECT avg(v), sum(v) FROM unnest(ARRAY['[-0,0]', '[-0,-0]']::halfvec[]) v;

DROP TABLE operands;
DROP FUNCTION answer;
