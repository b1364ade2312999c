-- Updates the extension "vector" between two version numbers that have the same objects.
--
-- A database that pgvector has created has one of these numbers, too, but other objects.
DO $$
DECLARE
	path pg_catalog.text := pg_catalog.current_setting('search_path');
BEGIN
	SET LOCAL search_path = pg_catalog, pg_temp; -- see preamble.sql
	IF NOT EXISTS (SELECT FROM pg_am JOIN pg_proc p ON p.oid = amhandler
		WHERE amname = 'hnsw' AND probin = 'MODULE_PATHNAME')
	THEN
		RAISE EXCEPTION 'this database has pgvector, but the server has hnswc in its place'
			USING ERRCODE = 'object_not_in_prerequisite_state',
			HINT = 'Run migrate/pgvector_to_hnswc.sql: see docs/MIGRATION.md.';
	END IF;
	PERFORM set_config('search_path', path, true);
END $$;
