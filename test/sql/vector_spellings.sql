-- The forms of text that vector, halfvec and int8vec accept, and the errors for the others.
\pset format unaligned
\pset tuples_only on

-- Returns the value of a text, or the error's hint or else its message.
CREATE FUNCTION reading(input text, type text DEFAULT 'vector') RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	result text;
	hint text;
BEGIN
	EXECUTE format('SELECT $1::%s::text', type) INTO result USING input;
	RETURN result;
EXCEPTION WHEN data_exception OR program_limit_exceeded THEN
	GET STACKED DIAGNOSTICS hint = PG_EXCEPTION_HINT;
	RETURN SQLSTATE || ' ' || coalesce(nullif(hint, ''), split_part(SQLERRM, ':', 1));
END $$;

-- Returns each reading, followed by the texts that have it.
CREATE FUNCTION readings(VARIADIC inputs text[]) RETURNS SETOF text LANGUAGE sql AS $$
	SELECT reading(input) || string_agg(E'\n    ' || input, '' ORDER BY n)
	FROM unnest(inputs) WITH ORDINALITY t (input, n) GROUP BY reading(input) ORDER BY min(n)
$$;

-- all types accept the same forms
SELECT type, reading(input, type), count(*)
FROM unnest('{vector,halfvec,int8vec}'::text[]) type, unnest(ARRAY[
	'{1,-2,30}', '(1, -2, 30)', '1,-2,30', '1 -2 30', E'1\t-2\r\n30\n', E'[ 1. -2.\n 30.]',
	'[[1,-2,30]]', '[[[1 -2 30]]]', '{{"1","-2","30"}}', '{"[1,-2,30]"}', '["1", " -2", 30]',
	$$['1' '-2' '30']$$, '"1","-2","30"', '"[1, -2, 30]"', $$'1,-2,30'$$, $$'["1","-2","30"]'$$,
	'[np.float32(1.0), np.float64(-2.0), np.int8(30)]', 'np.array([1, -2, 30])',
	'array([ 1., -2., 30.], dtype=float32)', E'[array([1, -2, 30],\n      dtype=''>f4'')]',
	$$tensor([[ 1., -2., 30.]], device='cuda:0', dtype=torch.float16, grad_fn=<DivBackward0>)$$,
	'[tensor(1.), tensor(-2.), tensor(30., requires_grad=True)]']) input
GROUP BY 1, 2 ORDER BY 1, 2;

-- one element needs an enclosure
SELECT readings('{5}', '(5)', '[[5]]', 'array([5])', '5', '"5"', 'np.float32(5)', 'tensor(5.)');

-- mixed separators, missing elements, mismatched brackets, and functions that are no wrappers
SELECT readings('[1,2.5 3]', '[1 2.5,3]', '[0.5;1]', '[1-2]', '["1""2"]', '[1,,2]', '[,1]', '(1,)',
	'["1","","2"]', $$['' '1' '']$$, '[1,2)', '{1,2]', '[1,2]]', '1,2]', $$["1',2]$$, '[1,[2]]',
	'[[1],2]', '[1,2] 3', '{1:0.5}/3', 'np.float32(1,2.5)', 'array([1], [2])', '[sqrt(2),1]',
	'np.zeros([3])', '{}', '[[]]', 'array([], dtype=float32)', '[[1,2],[3,4]]', '[[1] [2]]',
	'[1,2] [3,4]', '{"[1,2]","[3,4]"}', '[array([1]), array([2])]');

-- damaged texts
SELECT readings('[0.1 0.2 ... 0.8 0.9]', 'array([0.1, ..., 0.9], shape=(1536,))', '[0.1, 0.2...',
	'[0.1, 0.2', '[0.1, -', '[0.1, 2e-', '[np.float32(0.1), np.flo', '"[0.1, 0.2]', '0.1,0.2,',
	'[0.1, None]', '[null,0.1]', '{0.1,NULL}', '["a","b"]', '[0.1, <NA>]', 'None', '[0.1, nan]');
SELECT reading(convert_from('\xefbbbf', 'SQL_ASCII') || '[1,2]');
SELECT reading(left(repeat('0.123456789,', 3000), 32767)),
	vector_dims(('[' || left(repeat('0.123456789,', 3000), 32765) || ']')::vector);

-- base64 and JSON objects, in all types
SELECT reading(input, type), count(*), string_agg(DISTINCT type, ', ')
FROM unnest('{vector,halfvec,int8vec,sparsevec}'::text[]) type, unnest(ARRAY[
	'AACAPw==', 'AACAPwAAAEAAAEBA', '3w+APwAAAEAAAEBA', '+/8APwAAAEA=', '"AACAPwAAAEA="',
	$$b'AACAPwAAAEA='$$, encode(vector_send(array_fill(0.1, ARRAY[1536])::vector), 'base64'),
	'{"embedding": [1, 2]}', $${'values': [1, 2]}$$, '[{ "text" : "So ...", "embedding": [1]}]',
	'{"data": [{"embedding": "AACAPw=="}]}', '{"0":0.5,"1":2}']) input
GROUP BY 1 ORDER BY 2, 3;
-- these are neither
SELECT readings('null', 'undefined', 'N/A', 'embedding', '{"1",None}', '1234567890123456+1');

-- decimal commas
SELECT readings('[0,0125,-0,5]', '[0,5, -0,0125]', '{"0","0125"}', '0,0125', '[1,05E-05,2,5]',
	'[0,25 -0,5]', '0,25;-0,5', '[1; 0,5]', E'0,25\t0,5', '[1 0,5]', '["0,25"]', '{"0,25","0,5"}',
	'"0,25","0,5"', '"0,25" "0,5"', '[np.float32(0,25)]', '0,25, -0,5', '(1,5, 2,5)');
SELECT reading('[0,123456,0,0125]', 'halfvec');
SELECT reading('{1:1,2:2}/3', 'vector') !~ 'decimal';
SELECT reading('[0,25,-0,5,1,0]', 'vector(3)'), reading('[0,25,-0,5,1]', 'halfvec(3)');
SELECT '[0,25,-0,5,1,0]'::vector(3);
CREATE TABLE spelled (v vector(3));
COPY spelled FROM STDIN;
[0,25,-0,5,1,0]
\.
-- these have none
SELECT reading('[1,-2,3,4]', 'vector(2)'), reading('[0.5,2,3,4]', 'vector(2)'),
	reading('[1,2,3]', 'vector(2)');
SELECT readings('[-0,5]', '[0,0,10]', '[1,1e-05]', '[001,020,300]', '[-01,02]', '[1,-02]',
	'[0.5,0125]', '[1 02]', '[1,2, 3,4]');

-- The header line of a file is not a vector.
SELECT '0,1,2,3,4,5,6,7'::vector;
SELECT readings(E'0\t1\t2\t3\t4\t5\t6\t7\r\n', '[0,1,2,3,4,5,6,7]', '0,1,2,3,4,5,6',
	'0,1,2,3,4,5,6,8', '0.0,1.0,2.0,3.0,4.0,5.0,6.0,7.0');

-- An error shows the text around it, in whole characters.
SELECT ('[' || repeat('0.125,', 1000) || 'None,' || repeat('0.25,', 1000) || '1]')::vector;
SELECT left('[' || repeat('0.123456789,', 3000), 32767)::vector;

-- large texts
SELECT reading(repeat('[', 1000000)), reading(repeat('array(', 1000000));
SELECT reading(repeat('[', 16) || '1' || repeat(']', 16)),
	reading(repeat('[', 17) || '1' || repeat(']', 17));
SELECT reading(repeat('1 ', 16001));
SELECT ('[1' || repeat(repeat(' ', 1000), 17000) || ']')::vector;

-- In an array of vectors, the outer braces and their commas still belong to the array.
SELECT input, reading(input, 'vector[]') FROM unnest(ARRAY['{"[1,2]","[3,4]"}', '{[1],[2]}',
	'{"{1,2}","{3,4}"}', '{1,2}', '{{1,2},{3,4}}', '{{"1","2"}}', '{[1,2],[3,4]}', '{(1,2),(3,4)}',
	'[[1,2],[3,4]]']) input;
-- The form of a literal does not change its type.
SELECT pg_typeof('{1,2}' || '[3]'::vector), pg_typeof('{"[1,2]"}' || ARRAY['[3,4]'::vector]),
	pg_typeof('{1,2}' || '{3}'::real[]), '[1,2]'::vector = ANY ('{"[1,2]"}');

DROP TABLE spelled;
DROP FUNCTION readings, reading;
