-- Gives a new extension the functions for indexes of release 0.4.0, in place of the current ones.
-- The extension's schema comes first in search_path. The variables are "extension" and "library".
SELECT format('ALTER EXTENSION %s DROP FUNCTION %s', :'extension', oid::regprocedure),
	format('DROP FUNCTION %s', oid::regprocedure)
FROM pg_proc WHERE proname ~ '^hnswc_' AND prorettype <> 'index_am_handler'::regtype \gexec

-- The library lacks their C symbols, so they are created with another one.
SELECT format('%L, %L', :'library', 'hnswc_stats') AS stub \gset
CREATE FUNCTION hnsw_check(index regclass, heapallindexed boolean DEFAULT false, searches
	integer DEFAULT 1000, OUT element_pages bigint, OUT upper_pages bigint,
	OUT duplicate_pages bigint, OUT vector_pages bigint, OUT map_pages bigint,
	OUT empty_pages bigint, OUT elements bigint, OUT duplicates bigint, OUT index_rows bigint,
	OUT upper_nodes bigint, OUT upper_nodes_expected float8, OUT mapped bigint, OUT dead bigint,
	OUT free bigint, OUT links bigint, OUT unreachable bigint, OUT searched bigint,
	OUT found float8, OUT heap_rows bigint) AS :stub LANGUAGE C VOLATILE PARALLEL UNSAFE;
CREATE FUNCTION hnsw_last_scan(OUT index regclass, OUT strategy text, OUT ef_search integer,
	OUT leaves integer, OUT ef integer, OUT leaves_read integer, OUT rounds integer,
	OUT nodes bigint, OUT reranked bigint, OUT returned bigint, OUT out_of_order bigint,
	OUT full_scan_rows bigint, OUT table_rows bigint, OUT blocks_hit bigint,
	OUT blocks_read bigint, OUT milliseconds float8) AS :stub LANGUAGE C VOLATILE PARALLEL
	RESTRICTED;
CREATE FUNCTION hnsw_recall(index regclass, k integer DEFAULT 10, sample integer DEFAULT 100,
	queries text DEFAULT NULL, beam_widths integer[] DEFAULT NULL, OUT ef_search integer,
	OUT leaves integer, OUT recall float8, OUT mean_us float8, OUT p99_us float8, OUT nodes float8)
	RETURNS SETOF record AS :stub LANGUAGE C VOLATILE PARALLEL UNSAFE;
CREATE FUNCTION hnsw_recall(index regclass, queries anyarray, k integer DEFAULT 10, beam_widths
	integer[] DEFAULT NULL, OUT ef_search integer, OUT leaves integer, OUT recall float8,
	OUT mean_us float8, OUT p99_us float8, OUT nodes float8) RETURNS SETOF record AS :stub
	LANGUAGE C VOLATILE PARALLEL UNSAFE;
CREATE FUNCTION hnsw_calibrate(index regclass, queries text DEFAULT NULL, sample integer DEFAULT
	500, k integer DEFAULT 10, OUT ef_search integer, OUT leaves integer, OUT recall float8,
	OUT mean_us float8, OUT p99_us float8, OUT nodes float8) RETURNS SETOF record AS :stub
	LANGUAGE C VOLATILE PARALLEL UNSAFE;
CREATE FUNCTION hnsw_stats(index regclass, exact boolean DEFAULT false,
	OUT format_version integer, OUT type text, OUT dims integer, OUT m integer,
	OUT ef_construction integer, OUT bits real, OUT rerank text, OUT estimated boolean,
	OUT index_rows bigint, OUT elements bigint, OUT dead bigint, OUT free bigint,
	OUT nodes bigint[], OUT links float8[], OUT bytes bigint, OUT node_bytes bigint,
	OUT upper_bytes bigint, OUT vector_bytes bigint, OUT duplicate_bytes bigint,
	OUT other_bytes bigint, OUT memory_bytes bigint, OUT lacks_nulls boolean,
	OUT lacks_zeros boolean, OUT ef_search integer, OUT leaves integer,
	OUT termination_ratios float8[], OUT measured_rows bigint, OUT added float8, OUT drift float8,
	OUT requantized float8, OUT reindex boolean) AS :stub LANGUAGE C VOLATILE STRICT PARALLEL
	RESTRICTED;
CREATE FUNCTION hnsw_estimate(rows bigint, dims integer, opclass text DEFAULT 'vector_l2_ops',
	options text[] DEFAULT '{}', method text DEFAULT 'hnsw', OUT node_bytes bigint,
	OUT vector_bytes bigint, OUT bytes bigint, OUT memory_bytes bigint,
	OUT maintenance_work_mem text, OUT temporary_bytes bigint) AS :stub LANGUAGE C STABLE
	STRICT PARALLEL SAFE;
CREATE FUNCTION hnsw_prewarm(index regclass, what text DEFAULT 'all') RETURNS bigint AS
	:stub LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;

WITH old AS (
	UPDATE pg_proc
	SET prosrc = proname || CASE proargtypes[1] WHEN 'anyarray'::regtype THEN '_array' ELSE '' END
	WHERE proname ~ '^hnsw_(check|last_scan|recall|calibrate|stats|estimate|prewarm)$'
	RETURNING oid)
SELECT format('ALTER EXTENSION %s ADD FUNCTION %s', :'extension', oid::regprocedure) FROM old \gexec
