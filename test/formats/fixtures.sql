-- The fixtures of the supported formats: their definitions, and functions to fill and to test them.
-- Needs test_vector(). See README.md.
--
-- Each fixture is a table NAME with an index NAME_idx. `element` and `op` are the operand and the
-- operator of its searches, and `filter` is their condition. `query` makes the other operand from a
-- value v, if that is not `element`.
CREATE TABLE fixtures (name text PRIMARY KEY, type text, nrows int, definition text, op text,
	filter text DEFAULT 'true', element text DEFAULT 'v', query text);

INSERT INTO fixtures VALUES
	-- RaBitQ codes, with both kinds of rotation: 40 dimensions become 48, and 20 become 32
	('hnsw', 'vector(40)', 100,
		'hnsw (v vector_l2_ops) WITH (m = 6, bits = 4, rerank = index)', '<->'),
	('hnsw_cosine', 'vector(20)', 100,
		'hnsw (v vector_cosine_ops) WITH (m = 6, bits = 4, rerank = index)', '<=>'),
	('hnsw_flat', 'halfvec(20)', 100,
		'hnsw (v halfvec_ip_ops) WITH (m = 6, bits = 4, rerank = index, layers = 1)', '<#>'),
	('hnsw_8_bits', 'vector(20)', 100,
		'hnsw (v vector_l2_ops) WITH (m = 6, bits = 8, rerank = table)', '<->'),
	('hnsw_scalar', 'vector(10)', 100,
		'hnsw (v vector_l1_ops) WITH (m = 6, bits = 4, rerank = index)', '<+>'),
	('hnsw_exact', 'vector(10)', 100, 'hnsw (v vector_cosine_ops) WITH (m = 6, bits = 32)', '<=>'),
	('hnsw_int8vec', 'int8vec(10)', 100, 'hnsw (v int8vec_l2_ops) WITH (m = 6, bits = 32)', '<->'),
	('hnsw_bit', 'bit(70)', 100, 'hnsw (v bit_jaccard_ops) WITH (m = 6)', '<%>'),
	('hnsw_sketch', 'sparsevec(3000)', 40,
		'hnsw (v sparsevec_l2_ops) WITH (m = 6, bits = 4, rerank = table)', '<->'),
	-- 1-bit codes, with unused bits: 260 dimensions become 272, and then 320
	('hnsw_one_bit', 'int8vec(260)', 140,
		'hnsw (v int8vec_l2_ops) WITH (m = 6, bits = 4, rerank = table)', '<->'),
	('ivfflat', 'vector(20)', 100,
		'ivfflat (v vector_l2_ops) WITH (bits = 4, rerank = table)', '<->'),
	('ivfflat_2_bits', 'halfvec(70)', 60,
		'ivfflat (v halfvec_ip_ops) WITH (bits = 2, rerank = index)', '<#>'),
	('ivfflat_8_bits', 'vector(20)', 100,
		'ivfflat (v vector_cosine_ops) WITH (bits = 8, rerank = index)', '<=>'),
	('ivfflat_bit', 'bit(70)', 100, 'ivfflat (v bit_hamming_ops)', '<~>'),
	-- product quantization
	('ivfflat_half_bit', 'int8vec(64)', 100,
		'ivfflat (v int8vec_l2_ops) WITH (bits = 0.5, rerank = table)', '<->'),
	('ivfflat_quarter_bit', 'int8vec(100)', 100,
		'ivfflat (v int8vec_cosine_ops) WITH (bits = 0.25, rerank = table)', '<=>'),
	-- an inner list, a split and free segments
	('ivfflat_tree', 'int8vec(6)', 1300,
		'ivfflat (v int8vec_l2_ops) WITH (bits = 1, rerank = table)', '<->');

INSERT INTO fixtures VALUES
	('hnsw_keys', 'vector(6)', 200, 'hnsw (tenant, tag, v vector_l2_ops) WITH (m = 6, bits = 8)',
		'<->', $$tenant = 1 AND tag = 'b'$$),
	-- so many keys that some are children of others
	('hnsw_many_keys', 'vector(2)', 200, 'hnsw (id, v vector_l2_ops) WITH (m = 2, bits = 32)',
		'<->', 'id = 2'),
	('ivfflat_included', 'vector(6)', 100,
		'ivfflat (v vector_l2_ops) INCLUDE (tenant, tag) WITH (bits = 4, rerank = table)',
		'<->', $$tenant > 0 AND tag = 'b'$$);

-- An expression, because an array in a table has the OID of its elements' type.
INSERT INTO fixtures VALUES
	('ivfflat_arrays', 'vector(20)', 100,
		'ivfflat ((ARRAY[subvector(v, 1, 10), subvector(v, 11, 10)]::vector(10)[]))
			WITH (bits = 4) WHERE v IS NOT NULL',
		'<#>', 'v IS NOT NULL', 'ARRAY[subvector(v, 1, 10), subvector(v, 11, 10)]::vector(10)[]');

-- Requantized codes, which VACUUM cannot renew because of the function.
CREATE FUNCTION fixture_same(v int8vec) RETURNS int8vec LANGUAGE sql IMMUTABLE RETURN v;
INSERT INTO fixtures VALUES
	('ivfflat_coarse', 'int8vec(6)', 600,
		'ivfflat ((fixture_same(v)::int8vec(6)) int8vec_l2_ops) WITH (bits = 4, rerank = table)',
		'<->', 'true', 'fixture_same(v)::int8vec(6)');

-- Element pages with and without vectors: in two dimensions, many rows are near-duplicates.
INSERT INTO fixtures VALUES
	('hnsw_copies', 'vector(2)', 200, 'hnsw (v vector_l2_ops) WITH (m = 6, bits = 4)', '<->');

-- Format 8: an index with the flag "untrained".
INSERT INTO fixtures VALUES
	('hnsw_untrained', 'vector(6)', 300, 'hnsw (v vector_l2_ops) WITH (m = 6)', '<->');

-- Format 9: the build has so few rows that the first one is appended as a centroid. With these
-- dimensions, that needs a further page.
INSERT INTO fixtures VALUES
	('hnsw_centroids', 'int8vec(1100)', 30,
		'hnsw (v int8vec_l2_ops) WITH (m = 6, bits = 4, rerank = table)', '<->');

-- Format 10: second rows under the small keys, lists under the large one, and a null vector.
INSERT INTO fixtures VALUES
	('hnsw_second_rows', 'vector(6)', 200,
		'hnsw ((least(id / 20, 5)), v vector_l2_ops) WITH (m = 6, bits = 8)',
		'<->', 'least(id / 20, 5) = 5');

-- Format 10: key columns of ivfflat. The first has an inner list, a split, null keys and a null
-- vector. The second fixes the forms of further types of keys.
INSERT INTO fixtures VALUES
	('ivfflat_keys', 'int8vec(6)', 1300,
		'ivfflat (tag, id, v int8vec_cosine_ops) INCLUDE (tenant) WITH (bits = 4, rerank = table)',
		'<=>', $$tag = 'a' AND id > 10 AND tenant > 0$$),
	('ivfflat_key_types', 'vector(6)', 60,
		$$ivfflat ((id / 8.0 - 3), ((id - 30)::real), (id > 9), (date '1999-12-01' + id),
			(timestamp '1999-12-31' + id * interval '1 hour'), (md5(id::text)::uuid), v)$$,
		'<->', 'id / 8.0 - 3 > -2');

-- Segments with removed rows, and pending rows. Lists and pending rows cross the ends of pages.
INSERT INTO fixtures VALUES
	('inverted', 'sparsevec(1000000000)', 120, 'inverted (v sparsevec_ip_ops)', '<#>'),
	('inverted_cosine', 'sparsevec(1000000000)', 120, 'inverted (v sparsevec_cosine_ops)', '<=>');

-- Format 7 with BM25, which has hashes in place of words, and needs a REINDEX.
INSERT INTO fixtures (name, type, nrows, definition, op, query) VALUES
	('inverted_bm25', 'tsvector', 120, 'inverted (v tsvector_bm25_ops)', '<#>',
		$$bm25_query('inverted_bm25', 'simple', strip(v)::text)$$);

-- Format 10: dictionaries. These also fix the weights of labels, and the forms of keys. With 200
-- keys, a dictionary has several pages.
INSERT INTO fixtures (name, type, nrows, definition, op, filter, query) VALUES
	('inverted_words', 'tsvector', 120, 'inverted (v)', '<#>', 'true',
		$$bm25_query('inverted_words', 'simple', strip(v)::text)$$),
	('inverted_keys', 'tsvector', 120, 'inverted (tenant, tag, v)', '<#>',
		$$tenant = 1 AND tag = 'b'$$, $$bm25_query('inverted_keys', 'simple', strip(v)::text)$$),
	('inverted_many_keys', 'sparsevec(1000000000)', 200, 'inverted (id, v sparsevec_cosine_ops)',
		'<=>', 'id IN (2, 13, 50, 101, 152, 199, 401)', NULL);

-- Keys of text and char(n): hashes in format 10, and digests in format 11.
INSERT INTO fixtures (name, type, nrows, definition, op, filter, query)
SELECT kind || '_' || form, type, 120, format('%s (tag, (tenant::char(3)), v)', kind), op,
	$$tag = 'b' AND tenant::char(3) = '1'$$, replace(query, 'NAME', kind || '_' || form)
FROM unnest('{hashes,digests}'::text[]) form, (VALUES
	('ivfflat', 'vector(6)', '<->', NULL),
	('inverted', 'tsvector', '<#>', $$bm25_query('NAME', 'simple', strip(v)::text)$$))
	kinds (kind, type, op, query);

CREATE FUNCTION fixture_create_table(f fixtures) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE format('CREATE TABLE %I (id int, tenant smallint, tag text, v %s)', f.name, f.type);
END $$;

CREATE FUNCTION fixture_create_index(f fixtures) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE format('CREATE INDEX %I ON %I USING %s', f.name || '_idx', f.name, f.definition);
END $$;

-- Returns a value of a type, as text. Its elements are whole numbers, which compress well.
CREATE FUNCTION fixture_value(seed int, type text) RETURNS text LANGUAGE sql STRICT AS $$
	SELECT CASE
		WHEN type ~ '^bit' THEN string_agg((x > 0)::int::text, '')
		-- the terms differ between rows, and need all four bytes
		WHEN type = 'sparsevec(1000000000)' THEN
			format('{%s}/%s', string_agg(i * 30000000 + x / 20 || ':' || x, ','), dims)
		WHEN type ~ '^sparsevec' THEN format('{%s}/%s', string_agg(i * 97 || ':' || x, ','), dims)
		WHEN type = 'tsvector' THEN string_agg(format('w%s:%s%s,%s', i * 10 + x / 20, i,
			chr(ascii('A') + (x & 3)), greatest(i, x)), ' ')
		ELSE format('[%s]', string_agg(x::text, ',')) END
	FROM CAST(substring(type FROM '\((\d+)') AS int) dims,
		unnest(test_vector(seed, CASE WHEN type ~ '^(sparse|ts)vec' THEN 30 ELSE dims END)::real[])
			WITH ORDINALITY e (element, i),
		CAST(element * 20 AS int) x
	GROUP BY dims
$$;

-- Inserts rows. Every fifth row has one of two vectors, and the vector of row 13 is null.
CREATE FUNCTION fixture_insert(f fixtures, first int, last int) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE format($i$INSERT INTO %I SELECT i, i %% 2, ('{a,b}'::text[])[i %% 3],
			fixture_value(CASE WHEN i %% 5 = 0 THEN i %% 10 ELSE nullif(i, 13) END, %L)::%2$s
		FROM generate_series($1, $2) i$i$, f.name, f.type) USING first, last;
END $$;

-- Returns the distances of the rows that are nearest to the value of a seed.
CREATE FUNCTION fixture_search(f fixtures, seed int, k int, by_index bool) RETURNS float8[]
LANGUAGE plpgsql AS $$
DECLARE
	q record;
	result float8[];
BEGIN
	PERFORM set_config('enable_indexscan', by_index::text, true),
		set_config('enable_seqscan', (NOT by_index)::text, true),
		set_config('enable_sort', (NOT by_index)::text, true);
	EXECUTE format('SELECT %s AS v FROM (SELECT fixture_value($1, %L)::%2$s AS v) s',
		coalesce(f.query, f.element), f.type) INTO q USING seed;
	EXECUTE format('SELECT array_agg(d) FROM (SELECT %s %s $1 AS d FROM %I WHERE %s
		ORDER BY 1 LIMIT $2) s WHERE d IS NOT NULL', f.element, f.op, f.name, f.filter)
		INTO result USING q.v, k;
	RETURN result;
END $$;

-- Raises an error unless the index passes hnswc_check(), which compares its codes, vectors, keys
-- and included values with the table, and unless searches of it find the right rows.
CREATE FUNCTION fixture_verify(f fixtures) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	counts record := hnswc_check(f.name || '_idx', heapallindexed => true);
	exact float8[];
	good int := 0;
	wanted int := 0;
BEGIN
	ASSERT counts.heap_rows > f.nrows / 2, 'the table lacks rows';
	ASSERT f.definition !~ '^hnsw' OR counts.details['mapped']::int > 0, 'the row map is empty';
	FOR seed IN 10001..10010 LOOP
		exact := fixture_search(f, seed, 5, false);
		wanted := wanted + cardinality(exact);
		good := good + (SELECT count(*) FROM unnest(fixture_search(f, seed, 5, true)) d
			WHERE d <= exact[cardinality(exact)]);
		ASSERT (SELECT index::text = f.name || '_idx' AND strategy ~ '^(graph|lists|posting lists)'
			FROM hnswc_last_scan()), 'the index was not searched: ' || hnswc_last_scan();
	END LOOP;
	ASSERT good >= wanted * CASE WHEN f.definition ~ '^inverted' THEN 1 ELSE 0.9 END,
		format('searches find %s of %s rows', good, wanted);
	ASSERT fixture_search(f, 10001, 10000, true) = fixture_search(f, 10001, 10000, false),
		'a complete scan differs from the table';
END $$;
