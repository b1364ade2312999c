\echo Use "ALTER EXTENSION hnswc UPDATE" to load this file. \quit

-- No function takes SQL text any more, and a function replaces the view. Some users have dropped
-- the view already, because it stopped their schema tools.

DROP VIEW IF EXISTS hnswc_indexes;
DROP FUNCTION hnswc_summary(regclass);
DROP FUNCTION hnswc_recall(regclass, integer, integer, text, integer[]);
DROP FUNCTION hnswc_calibrate(regclass, text, integer, integer);

CREATE FUNCTION hnswc_recall(index regclass, k integer DEFAULT 10, sample integer DEFAULT 100, beam_widths integer[] DEFAULT NULL,
	OUT beam_width integer, OUT recall double precision, OUT mean_us double precision, OUT p99_us double precision,
	OUT details jsonb)
	RETURNS SETOF record AS 'MODULE_PATHNAME', 'hnswc_recall_sample' LANGUAGE C VOLATILE PARALLEL UNSAFE;

COMMENT ON FUNCTION hnswc_recall(regclass, integer, integer, integer[]) IS
	'recall and time of searches of a vector index, by sample rows';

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

CREATE FUNCTION hnswc_indexes(OUT index regclass, OUT table_name regclass,
	OUT kind text, OUT format_version integer, OUT index_rows bigint, OUT bytes bigint, OUT memory_bytes bigint,
	OUT beam_width integer, OUT reindex boolean, OUT advice text, OUT details jsonb)
	RETURNS SETOF record AS 'MODULE_PATHNAME' LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 10;

COMMENT ON FUNCTION hnswc_indexes() IS 'size and state of each vector index that the user may see, with advice';
