-- An update creates the functions of index_functions.sql again, because no command can change the
-- arguments or result columns of a function. This part drops them, whichever release has declared
-- them. It saves their owners and privileges for update_end.sql.
DO $$
DECLARE
	path pg_catalog.text := pg_catalog.current_setting('search_path');
	dependents pg_catalog.text;
BEGIN
	SET LOCAL search_path = pg_catalog, pg_temp; -- see preamble.sql
	CREATE TEMP TABLE hnsw_old_functions AS
		SELECT p.oid, proname, pronamespace, prosrc, proowner, proacl,
			ARRAY(SELECT s FROM pg_shdepend s JOIN pg_database db ON db.oid = s.dbid
				WHERE datname = current_database() AND (s.classid, s.objid) = (p.tableoid, p.oid)
					AND s.deptype IN ('o', 'a')) AS role_dependencies
		FROM pg_proc p JOIN pg_depend d ON (d.classid, d.objid) = (p.tableoid, p.oid)
		WHERE d.deptype = 'e' AND probin = 'MODULE_PATHNAME'
			AND proname ~ '^hnsw_(check|last_scan|recall|calibrate|stats|estimate|prewarm)$';
	EXECUTE (SELECT 'DROP FUNCTION ' || string_agg(oid::regprocedure::text, ', ')
		FROM hnsw_old_functions);
	PERFORM set_config('search_path', path, true);
EXCEPTION WHEN dependent_objects_still_exist THEN
	GET STACKED DIAGNOSTICS dependents = PG_EXCEPTION_DETAIL;
	RAISE EXCEPTION 'other objects depend on functions that this update replaces'
		USING ERRCODE = 'dependent_objects_still_exist', DETAIL = dependents,
		HINT = 'Drop these objects, update the extension, and create them again.';
END $$;
