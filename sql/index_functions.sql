-- Functions that check, measure and describe indexes of both kinds: src/admin.

CREATE FUNCTION hnsw_check(index regclass, heapallindexed boolean DEFAULT false, searches integer DEFAULT 1000,
	OUT element_pages bigint, OUT upper_pages bigint, OUT duplicate_pages bigint, OUT vector_pages bigint,
	OUT map_pages bigint, OUT empty_pages bigint, OUT elements bigint, OUT duplicates bigint, OUT index_rows bigint,
	OUT upper_nodes bigint, OUT upper_nodes_expected double precision, OUT mapped bigint, OUT dead bigint, OUT free bigint,
	OUT links bigint, OUT unreachable bigint, OUT searched bigint, OUT found double precision, OUT heap_rows bigint)
	AS 'MODULE_PATHNAME' LANGUAGE C VOLATILE PARALLEL UNSAFE;

COMMENT ON FUNCTION hnsw_check(regclass, boolean, integer) IS 'checks an hnsw index for corruption';

CREATE FUNCTION hnsw_last_scan(OUT index regclass, OUT strategy text, OUT ef_search integer, OUT leaves integer,
	OUT ef integer, OUT leaves_read integer,
	OUT rounds integer, OUT nodes bigint, OUT reranked bigint, OUT returned bigint, OUT out_of_order bigint,
	OUT full_scan_rows bigint, OUT table_rows bigint, OUT blocks_hit bigint, OUT blocks_read bigint,
	OUT milliseconds double precision)
	AS 'MODULE_PATHNAME' LANGUAGE C VOLATILE PARALLEL RESTRICTED;

COMMENT ON FUNCTION hnsw_last_scan() IS 'counters of the session''s last scan of an hnsw index';

CREATE FUNCTION hnsw_recall(index regclass, k integer DEFAULT 10, sample integer DEFAULT 100, queries text DEFAULT NULL,
	beam_widths integer[] DEFAULT NULL, OUT ef_search integer, OUT leaves integer, OUT recall double precision, OUT mean_us double precision,
	OUT p99_us double precision, OUT nodes double precision)
	RETURNS SETOF record AS 'MODULE_PATHNAME' LANGUAGE C VOLATILE PARALLEL UNSAFE;

CREATE FUNCTION hnsw_recall(index regclass, queries anyarray, k integer DEFAULT 10, beam_widths integer[] DEFAULT NULL,
	OUT ef_search integer, OUT leaves integer, OUT recall double precision, OUT mean_us double precision, OUT p99_us double precision,
	OUT nodes double precision)
	RETURNS SETOF record AS 'MODULE_PATHNAME', 'hnsw_recall_array' LANGUAGE C VOLATILE PARALLEL UNSAFE;

COMMENT ON FUNCTION hnsw_recall(regclass, integer, integer, text, integer[]) IS
	'recall and time of searches of an hnsw index, by sample rows or by the results of a query';
COMMENT ON FUNCTION hnsw_recall(regclass, anyarray, integer, integer[]) IS
	'recall and time of searches of an hnsw index, by vectors in an array';

CREATE FUNCTION hnsw_calibrate(index regclass, queries text DEFAULT NULL, sample integer DEFAULT 500, k integer DEFAULT 10,
	OUT ef_search integer, OUT leaves integer, OUT recall double precision, OUT mean_us double precision, OUT p99_us double precision,
	OUT nodes double precision)
	RETURNS SETOF record AS 'MODULE_PATHNAME' LANGUAGE C VOLATILE PARALLEL UNSAFE;

COMMENT ON FUNCTION hnsw_calibrate(regclass, text, integer, integer) IS
	'measures the recall of searches of an hnsw index, for the setting hnswc.recall';

CREATE FUNCTION hnsw_stats(index regclass, exact boolean DEFAULT false,
	OUT format_version integer, OUT type text, OUT dims integer, OUT m integer, OUT ef_construction integer,
	OUT bits real, OUT rerank text, OUT estimated boolean, OUT index_rows bigint, OUT elements bigint, OUT dead bigint, OUT free bigint,
	OUT nodes bigint[], OUT links double precision[], OUT bytes bigint, OUT node_bytes bigint, OUT upper_bytes bigint,
	OUT vector_bytes bigint, OUT duplicate_bytes bigint, OUT other_bytes bigint, OUT memory_bytes bigint,
	OUT lacks_nulls boolean, OUT lacks_zeros boolean, OUT ef_search integer, OUT leaves integer,
	OUT termination_ratios double precision[], OUT measured_rows bigint, OUT added double precision, OUT drift double precision,
	OUT requantized double precision, OUT reindex boolean)
	AS 'MODULE_PATHNAME' LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;

COMMENT ON FUNCTION hnsw_stats(regclass, boolean) IS
	'size and state of an hnsw index, estimated from a sample of its pages or counted';

CREATE FUNCTION hnsw_estimate(rows bigint, dims integer, opclass text DEFAULT 'vector_l2_ops', options text[] DEFAULT '{}',
	method text DEFAULT 'hnsw',
	OUT node_bytes bigint, OUT vector_bytes bigint, OUT bytes bigint, OUT memory_bytes bigint, OUT maintenance_work_mem text,
	OUT temporary_bytes bigint)
	AS 'MODULE_PATHNAME' LANGUAGE C STABLE STRICT PARALLEL SAFE;

COMMENT ON FUNCTION hnsw_estimate(bigint, integer, text, text[], text) IS
	'size of an index with that number of rows, and the memory and temporary files to build it';

CREATE FUNCTION hnsw_prewarm(index regclass, what text DEFAULT 'all') RETURNS bigint
	AS 'MODULE_PATHNAME' LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;

COMMENT ON FUNCTION hnsw_prewarm(regclass, text) IS
	'reads an hnsw index, or its nodes or upper layers, into shared buffers; returns the number of blocks';
