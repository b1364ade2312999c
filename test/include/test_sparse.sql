-- A sparse vector of up to `n` elements, the same for the same arguments. Low dimensions are
-- frequent, as words are. `weights` is 'positive', 'ones', 'signed' or 'extreme'.
CREATE FUNCTION test_sparse(seed int, n int, weights text = 'positive', dims int = 1000000000)
RETURNS sparsevec LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
	SELECT format('{%s}/%s', string_agg(term || ':' || CASE weights
			WHEN 'positive' THEN abs(w)
			WHEN 'ones' THEN 1
			WHEN 'signed' THEN w
			WHEN 'extreme' THEN w * 10 ^ (hashint4(term # seed) % 38) END::real, ','),
		dims)::public.sparsevec
	FROM (SELECT DISTINCT floor(dims ^ (place ^ 3))::int FROM generate_series(1, n) i,
			LATERAL (SELECT (hashint8(seed * 65536::int8 + i) & 65535) / 65535::float8) p (place)
		) t (term),
		LATERAL (SELECT (hashint8(seed * 1000000007::int8 + term) % 1000 + 0.5)::float8 / 1000
		) w (w)
$$;

-- Runs a query with and without index scans. Returns 'same' if both return the same rows in the
-- same order, and the first one has scanned an inverted index.
CREATE FUNCTION test_exact(query text) RETURNS text LANGUAGE plpgsql
SET enable_indexscan = on SET enable_seqscan = on SET enable_sort = on SET extra_float_digits = 3
AS $$
DECLARE
	statement text := format('SELECT array_agg(s::text) FROM (%s) s', query);
	plan text;
	exact text[];
	found text[];
BEGIN
	SET enable_indexscan = off;
	EXECUTE statement INTO exact;
	SET enable_indexscan = on; SET enable_seqscan = off; SET enable_sort = off;
	EXECUTE 'EXPLAIN (FORMAT json) ' || statement INTO plan;
	EXECUTE statement INTO found;
	-- REINDEX CONCURRENTLY may have renamed the index since the transaction's snapshot.
	IF NOT EXISTS (SELECT FROM pg_class c JOIN pg_am a ON a.oid = relam
		WHERE amname = 'inverted' AND plan ~ format('"%s(_ccold)?"', relname))
	THEN
		RETURN 'no inverted index';
	END IF;
	RETURN CASE WHEN found IS NOT DISTINCT FROM exact THEN 'same'
		ELSE format('%s instead of %s', left(found::text, 300), left(exact::text, 300)) END;
END $$;
