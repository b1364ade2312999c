-- Gives a new extension the functions and the view of release 0.5.0, in place of their successors.
-- The extension's schema comes first in search_path. The variables are "extension" and "library".
SELECT format('ALTER EXTENSION %s DROP FUNCTION %s', :'extension', oid::regprocedure),
	format('DROP FUNCTION %s', oid::regprocedure)
FROM pg_proc WHERE prosrc ~ '^hnswc_(indexes|recall_sample|calibrate_(sample|array))$' \gexec

-- The library lacks their C symbols, so they are created with another one.
CREATE FUNCTION hnswc_recall(index regclass, k integer DEFAULT 10, sample integer DEFAULT 100,
	queries text DEFAULT NULL, beam_widths integer[] DEFAULT NULL, OUT beam_width integer,
	OUT recall float8, OUT mean_us float8, OUT p99_us float8, OUT details jsonb)
	RETURNS SETOF record AS :'library', 'hnswc_stats' LANGUAGE C;
CREATE FUNCTION hnswc_calibrate(index regclass, queries text DEFAULT NULL,
	sample integer DEFAULT 500, k integer DEFAULT 10, OUT beam_width integer, OUT recall float8,
	OUT mean_us float8, OUT p99_us float8, OUT details jsonb)
	RETURNS SETOF record AS :'library', 'hnswc_stats' LANGUAGE C;
CREATE FUNCTION hnswc_summary(index regclass, OUT kind text, OUT format_version integer,
	OUT index_rows bigint, OUT bytes bigint, OUT memory_bytes bigint, OUT beam_width integer,
	OUT reindex boolean, OUT advice text, OUT details jsonb)
	AS :'library', 'hnswc_stats' LANGUAGE C STRICT;
CREATE VIEW hnswc_indexes AS
	SELECT indexrelid::regclass AS index, indrelid::regclass AS table_name, s.*
	FROM pg_index, LATERAL hnswc_summary(indexrelid::regclass) s WHERE s.kind IS NOT NULL;

ALTER EXTENSION :extension ADD VIEW hnswc_indexes;
WITH old AS (
	UPDATE pg_proc SET prosrc = proname WHERE prosrc = 'hnswc_stats' AND proname <> 'hnswc_stats'
	RETURNING oid)
SELECT format('ALTER EXTENSION %s ADD FUNCTION %s', :'extension', oid::regprocedure) FROM old \gexec
