-- Integer distances, few dimensions and few links: searches find most of the nearest rows.

CREATE FUNCTION random_bits(i int) RETURNS bit(52) LANGUAGE sql IMMUTABLE AS
	$$ SELECT (hashint4extended(i, 7)::bit(64))::bit(52) $$;
CREATE TABLE b (id int, v bit(52));
INSERT INTO b SELECT i, random_bits(i) FROM generate_series(1, 10000) i;
CREATE INDEX ON b USING hnsw (v bit_hamming_ops) WITH (m = 4, ef_construction = 8);
-- The share of the twenty nearest rows that searches find, compared by distance.
CREATE FUNCTION share_found() RETURNS numeric LANGUAGE plpgsql AS $$
DECLARE
	exact float8[];
	found float8[];
	good int := 0;
BEGIN
	FOR q IN 1..100 LOOP
		PERFORM set_config('enable_indexscan', 'off', true),
			set_config('enable_seqscan', 'on', true);
		exact := ARRAY(SELECT v <~> random_bits(-q) FROM b ORDER BY v <~> random_bits(-q) LIMIT 20);
		PERFORM set_config('enable_indexscan', 'on', true),
			set_config('enable_seqscan', 'off', true);
		found := ARRAY(SELECT v <~> random_bits(-q) FROM b ORDER BY v <~> random_bits(-q) LIMIT 20);
		good := good + (SELECT count(*) FROM unnest(found) d WHERE d <= exact[20]);
	END LOOP;
	RETURN good / 2000.0;
END $$;
SET hnsw.ef_search = 100;
-- pgvector finds 0.56
SELECT found > 0.88 AS good, CASE WHEN found > 0.88 THEN 0 ELSE found END AS found
	FROM share_found() AS found;
-- VACUUM fills up lists, and reconnects nodes that have lost half of their links; pgvector finds
-- 0.65
DELETE FROM b WHERE id % 3 = 0;
VACUUM b;
SELECT found > 0.80 AS good, CASE WHEN found > 0.80 THEN 0 ELSE found END AS found
	FROM share_found() AS found;
DROP TABLE b;
DROP FUNCTION share_found, random_bits;

-- sparse vectors of few dimensions, inserted one by one
CREATE FUNCTION random_sparse(i int) RETURNS sparsevec(3) LANGUAGE sql IMMUTABLE AS $$
	SELECT format('{1:%s,2:%s,3:%s}/3', hashint4(i), hashint4(-2 * i),
		hashint4(3 * i + 1))::sparsevec(3)
$$;
CREATE TABLE s (id int, v sparsevec(3));
CREATE INDEX ON s USING hnsw (v sparsevec_cosine_ops);
INSERT INTO s SELECT i, random_sparse(i) FROM generate_series(1, 4000) i;
CREATE FUNCTION share_found() RETURNS numeric LANGUAGE plpgsql AS $$
DECLARE
	exact int[];
	found int[];
	good int := 0;
BEGIN
	FOR q IN 1..100 LOOP
		PERFORM set_config('enable_indexscan', 'off', true),
			set_config('enable_seqscan', 'on', true);
		exact := ARRAY(SELECT id FROM s ORDER BY v <=> random_sparse(100000 + q) LIMIT 10);
		PERFORM set_config('enable_indexscan', 'on', true),
			set_config('enable_seqscan', 'off', true);
		found := ARRAY(SELECT id FROM s ORDER BY v <=> random_sparse(100000 + q) LIMIT 10);
		good := good + (SELECT count(*) FROM unnest(found) f WHERE f = ANY (exact));
	END LOOP;
	RETURN good / 1000.0;
END $$;
RESET hnsw.ef_search;
SELECT found > 0.98 AS good, CASE WHEN found > 0.98 THEN 0 ELSE found END AS found
	FROM share_found() AS found;
DROP TABLE s;
DROP FUNCTION share_found, random_sparse;
