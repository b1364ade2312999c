-- The same table and seed give the same index, also after inserts. Another seed gives another one.
SET client_min_messages = warning;
SET max_parallel_maintenance_workers = 0;
CREATE EXTENSION pageinspect;

-- Returns a checksum of a new index, without page headers and the meta page, which has a unique id.
CREATE FUNCTION contents(method text, seed int) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	rows text := 'INSERT INTO t SELECT ARRAY(SELECT hashint4(i * 40 + j) % 1000
		FROM generate_series(1, 40) j) FROM generate_series($1, $2) i';
	result text;
BEGIN
	PERFORM set_config('hnswc.seed', seed::text, true);
	CREATE TABLE t (v vector(40));
	EXECUTE rows USING 1, 2000;
	EXECUTE format('CREATE INDEX t_idx ON t USING %s (v vector_l2_ops)', method);
	EXECUTE rows USING 2001, 2200;
	SELECT md5(string_agg(substr(get_raw_page('t_idx', block), 25), '' ORDER BY block)) INTO result
		FROM generate_series(1, pg_relation_size('t_idx'::text::regclass) / 8192 - 1) block;
	DROP TABLE t;
	RETURN result;
END $$;
SELECT method, first = contents(method, 1) AS same_seed, first = contents(method, 2) AS other_seed
FROM unnest('{hnsw,ivfflat}'::text[]) method, contents(method, 1) first;
DROP FUNCTION contents;
DROP EXTENSION pageinspect;
