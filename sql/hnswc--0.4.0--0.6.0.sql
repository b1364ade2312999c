\echo Use "ALTER EXTENSION hnswc UPDATE" to load this file. \quit

-- The functions for indexes get the prefix hnswc and their final columns. hnswc_indexes() is new.

DROP FUNCTION hnsw_check(regclass, boolean, integer);
DROP FUNCTION hnsw_last_scan();
DROP FUNCTION hnsw_recall(regclass, integer, integer, text, integer[]);
DROP FUNCTION hnsw_recall(regclass, anyarray, integer, integer[]);
DROP FUNCTION hnsw_calibrate(regclass, text, integer, integer);
DROP FUNCTION hnsw_stats(regclass, boolean);
DROP FUNCTION hnsw_estimate(bigint, integer, text, text[], text);
DROP FUNCTION hnsw_prewarm(regclass, text);

CREATE FUNCTION hnswc_check(index regclass, heapallindexed boolean DEFAULT false, searches integer DEFAULT 1000,
	OUT index_rows bigint, OUT heap_rows bigint, OUT unreachable bigint, OUT details jsonb)
	AS 'MODULE_PATHNAME' LANGUAGE C VOLATILE PARALLEL UNSAFE;

COMMENT ON FUNCTION hnswc_check(regclass, boolean, integer) IS 'checks a vector index for corruption';

CREATE FUNCTION hnswc_last_scan(OUT index regclass, OUT strategy text, OUT beam_width integer, OUT reranked bigint,
	OUT returned bigint, OUT table_rows bigint, OUT blocks_hit bigint, OUT blocks_read bigint,
	OUT milliseconds double precision, OUT details jsonb)
	AS 'MODULE_PATHNAME' LANGUAGE C VOLATILE PARALLEL RESTRICTED;

COMMENT ON FUNCTION hnswc_last_scan() IS 'counters of the session''s last scan of a vector index';

CREATE FUNCTION hnswc_recall(index regclass, k integer DEFAULT 10, sample integer DEFAULT 100, beam_widths integer[] DEFAULT NULL,
	OUT beam_width integer, OUT recall double precision, OUT mean_us double precision, OUT p99_us double precision,
	OUT details jsonb)
	RETURNS SETOF record AS 'MODULE_PATHNAME', 'hnswc_recall_sample' LANGUAGE C VOLATILE PARALLEL UNSAFE;

COMMENT ON FUNCTION hnswc_recall(regclass, integer, integer, integer[]) IS
	'recall and time of searches of a vector index, by sample rows';

CREATE FUNCTION hnswc_recall(index regclass, queries anyarray, k integer DEFAULT 10, beam_widths integer[] DEFAULT NULL,
	OUT beam_width integer, OUT recall double precision, OUT mean_us double precision, OUT p99_us double precision,
	OUT details jsonb)
	RETURNS SETOF record AS 'MODULE_PATHNAME', 'hnswc_recall_array' LANGUAGE C VOLATILE PARALLEL UNSAFE;

COMMENT ON FUNCTION hnswc_recall(regclass, anyarray, integer, integer[]) IS
	'recall and time of searches of a vector index, by vectors in an array';

CREATE FUNCTION hnswc_calibrate(index regclass, sample integer DEFAULT 500, k integer DEFAULT 10,
	OUT beam_width integer, OUT recall double precision, OUT mean_us double precision, OUT p99_us double precision,
	OUT details jsonb)
	RETURNS SETOF record AS 'MODULE_PATHNAME', 'hnswc_calibrate_sample' LANGUAGE C VOLATILE PARALLEL UNSAFE;

CREATE FUNCTION hnswc_calibrate(index regclass, queries anyarray, k integer DEFAULT 10,
	OUT beam_width integer, OUT recall double precision, OUT mean_us double precision, OUT p99_us double precision,
	OUT details jsonb)
	RETURNS SETOF record AS 'MODULE_PATHNAME', 'hnswc_calibrate_array' LANGUAGE C VOLATILE PARALLEL UNSAFE;

COMMENT ON FUNCTION hnswc_calibrate(regclass, integer, integer) IS
	'measures the recall of a vector index by sample rows, for the setting hnswc.recall';
COMMENT ON FUNCTION hnswc_calibrate(regclass, anyarray, integer) IS
	'measures the recall of a vector index by vectors in an array, for the setting hnswc.recall';

CREATE FUNCTION hnswc_stats(index regclass, exact boolean DEFAULT false,
	OUT kind text, OUT format_version integer, OUT index_rows bigint, OUT bytes bigint, OUT memory_bytes bigint,
	OUT beam_width integer, OUT reindex boolean, OUT advice text, OUT details jsonb)
	AS 'MODULE_PATHNAME' LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;

COMMENT ON FUNCTION hnswc_stats(regclass, boolean) IS
	'size and state of a vector index, estimated from a sample of its pages or counted';

CREATE FUNCTION hnswc_indexes(OUT index regclass, OUT table_name regclass,
	OUT kind text, OUT format_version integer, OUT index_rows bigint, OUT bytes bigint, OUT memory_bytes bigint,
	OUT beam_width integer, OUT reindex boolean, OUT advice text, OUT details jsonb)
	RETURNS SETOF record AS 'MODULE_PATHNAME' LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 10;

COMMENT ON FUNCTION hnswc_indexes() IS 'size and state of each vector index that the user may see, with advice';

CREATE FUNCTION hnswc_estimate(rows bigint, dims integer, opclass text DEFAULT 'vector_l2_ops', options text[] DEFAULT '{}',
	method text DEFAULT 'hnsw',
	OUT bytes bigint, OUT memory_bytes bigint, OUT maintenance_work_mem text, OUT temporary_bytes bigint, OUT details jsonb)
	AS 'MODULE_PATHNAME' LANGUAGE C STABLE STRICT PARALLEL SAFE;

COMMENT ON FUNCTION hnswc_estimate(bigint, integer, text, text[], text) IS
	'size of an index with that number of rows, and the memory and temporary files to build it';

CREATE FUNCTION hnswc_prewarm(index regclass, what text DEFAULT 'all') RETURNS bigint
	AS 'MODULE_PATHNAME' LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;

COMMENT ON FUNCTION hnswc_prewarm(regclass, text) IS
	'reads a vector index, or a part of it, into shared buffers; returns the number of blocks';
