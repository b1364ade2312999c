-- Raises an error with a hint if the database has pgvector, or this extension under its other name.
--
-- Scripts run as superuser, with the extension's schema in search_path. Other users may have put
-- operators and functions there. So each block that evaluates expressions first takes the schema
-- out of the path, and restores the path at its end.
DO $$
DECLARE
	path pg_catalog.text := pg_catalog.current_setting('search_path');
	target pg_catalog.name := pg_catalog.current_schema();
	other pg_catalog.record;
BEGIN
	SET LOCAL search_path = pg_catalog, pg_temp;
	-- the extension that has one of the access methods, or a type "vector" in the target schema
	SELECT e.* INTO other FROM pg_depend d JOIN pg_extension e ON e.oid = d.refobjid
		WHERE d.refclassid = 'pg_extension'::regclass AND d.deptype = 'e' AND (
			d.classid = 'pg_am'::regclass
				AND d.objid IN (SELECT oid FROM pg_am WHERE amname IN ('hnsw', 'ivfflat'))
			OR d.classid = 'pg_type'::regclass
				AND d.objid = (SELECT t.oid FROM pg_type t JOIN pg_namespace n ON n.oid = t.typnamespace
					WHERE t.typname = 'vector' AND n.nspname = target))
		LIMIT 1;
	IF NOT FOUND THEN
		PERFORM set_config('search_path', path, true);
	ELSIF EXISTS (SELECT FROM pg_depend d JOIN pg_proc p ON p.oid = d.objid
		WHERE d.classid = 'pg_proc'::regclass AND d.deptype = 'e'
			AND d.refclassid = 'pg_extension'::regclass AND d.refobjid = other.oid
			AND p.probin = 'MODULE_PATHNAME')
	THEN
		RAISE EXCEPTION 'type "vector" already exists'
			USING ERRCODE = 'duplicate_object',
			DETAIL = format('This database already has hnswc, as the extension "%s".', other.extname),
			HINT = '"hnswc" and "vector" are two names for the same extension.  If a client needs '
				'the other name, run migrate/rename_extension.sql: see docs/MIGRATION.md.';
	ELSE
		RAISE EXCEPTION 'type "vector" already exists'
			USING ERRCODE = 'duplicate_object',
			DETAIL = format('This database has pgvector, as the extension "%s", version %s.',
				other.extname, other.extversion),
			HINT = 'To use hnswc beside pgvector, run CREATE EXTENSION hnswc_pgvector.  '
				'To replace pgvector, see docs/MIGRATION.md.';
	END IF;
END $$;
