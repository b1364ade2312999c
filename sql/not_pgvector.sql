-- The start of each update script of the extension "vector". Raises an error if pgvector has
-- created the extension: it then has one of our version numbers, but other objects.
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
