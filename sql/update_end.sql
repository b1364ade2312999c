-- Gives the new functions the owners and privileges that update_begin.sql has saved.
--
-- This writes to the catalogs, because GRANT and REVOKE in an extension's script set the initial
-- privileges, which pg_dump leaves out. They would also lose the grantors.
DO $$
DECLARE
	path pg_catalog.text := pg_catalog.current_setting('search_path');
	f pg_catalog.record;
BEGIN
	SET LOCAL search_path = pg_catalog, pg_temp; -- see preamble.sql
	FOR f IN UPDATE pg_proc p SET proowner = o.proowner, proacl = o.proacl FROM hnsw_old_functions o
		WHERE (p.proname, p.pronamespace, p.prosrc) = (o.proname, o.pronamespace, o.prosrc)
			AND p.probin = 'MODULE_PATHNAME'
		RETURNING p.oid, o.role_dependencies
	LOOP
		DELETE FROM pg_shdepend WHERE classid = 'pg_proc'::regclass AND objid = f.oid
			AND dbid = (SELECT oid FROM pg_database WHERE datname = current_database());
		INSERT INTO pg_shdepend (dbid, classid, objid, objsubid, refclassid, refobjid, deptype)
			SELECT dbid, classid, f.oid, objsubid, refclassid, refobjid, deptype
			FROM unnest(f.role_dependencies);
	END LOOP;
	DROP TABLE hnsw_old_functions;
	PERFORM set_config('search_path', path, true);
END $$;
