-- Changes a database from pgvector 0.8 or 1.0 to hnswc. Tables stay as they are. Vector indexes are rebuilt, and so are other
-- indexes that may hold results of pgvector's functions, because hnswc's functions round differently.
--
--   psql -X -d DATABASE -f pgvector_to_hnswc.sql                    changes it, in one transaction
--   psql -X -d DATABASE -v dry_run=1 -f pgvector_to_hnswc.sql       only prints what it would do
--   psql -X -d DATABASE -v name=vector -f pgvector_to_hnswc.sql     the extension keeps its name (see make install-vector)
--
-- Run it as superuser. hnswc has to be installed in the server (make install) but not created in the database. There must be no other
-- connections, because a session that has loaded pgvector's library cannot load hnswc's. If anything is not as expected, the
-- script raises an error that names it, and changes nothing.
--
-- How it works: it creates hnswc temporarily in a separate schema, and compares each object of pgvector with its counterpart
-- there. Then pgvector's functions get the code of their counterparts, and its operator classes for hnsw and ivfflat their
-- support functions. Objects that only pgvector has are dropped, unless something depends on them, and objects that only hnswc has
-- are moved over. At last the copy is dropped and the extension renamed. Objects that tables, views or indexes can refer to keep
-- their OIDs. Where there is no DDL for a step, the script edits the catalogs, and says so.

\set ON_ERROR_STOP 1
\set QUIET 1
\if :{?dry_run}
\else
	\set dry_run 0
\endif
\if :{?name}
\else
	\set name hnswc
\endif

\connect -

BEGIN;
SET LOCAL client_min_messages = notice;
SET LOCAL search_path = pg_catalog, pg_temp;
SET LOCAL check_function_bodies = on;
SELECT set_config('hnswc_migration.dry_run', (:'dry_run' NOT IN ('0', 'off', 'false', 'no', ''))::text, true),
	set_config('hnswc_migration.name', :'name', true) \g /dev/null

-- 1. Checks. Nothing here may call a function of pgvector or open an hnsw index, because that would load pgvector's library.

DO $$
DECLARE
	version text := (SELECT extversion FROM pg_extension WHERE extname = 'vector');
	names text;
BEGIN
	IF NOT (SELECT rolsuper FROM pg_roles WHERE rolname = current_user) THEN
		RAISE EXCEPTION 'must be superuser to run this script';
	END IF;
	IF EXISTS (SELECT FROM pg_extension WHERE extname = 'hnswc') THEN
		RAISE EXCEPTION 'this database already has extension "hnswc"';
	END IF;
	IF version IS NULL THEN
		RAISE EXCEPTION 'this database does not have extension "vector", so there is nothing to do';
	END IF;
	IF EXISTS (SELECT FROM pg_depend d JOIN pg_proc p ON p.oid = d.objid JOIN pg_extension e ON e.oid = d.refobjid
		WHERE d.classid = 'pg_proc'::regclass AND d.refclassid = 'pg_extension'::regclass AND e.extname = 'vector'
			AND p.probin = '$libdir/hnswc') THEN
		RAISE EXCEPTION 'extension "vector" in this database is already hnswc, so there is nothing to do'
			USING HINT = 'To change its name to hnswc, use rename_extension.sql.';
	END IF;
	IF version !~ '^(0\.8|1\.0)\.\d+$' THEN
		RAISE EXCEPTION 'extension "vector" has version %, but this script supports only 0.8 and 1.0', version
			USING HINT = CASE WHEN version ~ '^0\.[0-7](\.|$)'
				THEN 'Install pgvector 0.8 or 1.0, and run ALTER EXTENSION vector UPDATE.'
				ELSE 'Look for a newer release of hnswc, or move the database by dump and restore.' END;
	END IF;
	IF NOT EXISTS (SELECT FROM pg_available_extensions WHERE name = 'hnswc') THEN
		RAISE EXCEPTION 'hnswc is not installed on this server';
	END IF;
	IF current_setting('hnswc_migration.name') NOT IN ('hnswc', 'vector') THEN
		RAISE EXCEPTION 'extension name must be "hnswc" or "vector", not "%"', current_setting('hnswc_migration.name');
	END IF;
	IF current_setting('hnswc_migration.name') = 'vector'
		AND NOT EXISTS (SELECT FROM pg_available_extensions WHERE name = 'vector' AND comment LIKE 'hnswc %') THEN
		RAISE EXCEPTION 'hnswc is not installed on this server under the name "vector"'
			USING HINT = 'Remove pgvector''s files, and run make install-vector.';
	END IF;
	IF EXISTS (SELECT FROM pg_settings WHERE name = 'hnsw.ef_search')
		AND NOT EXISTS (SELECT FROM pg_settings WHERE name = 'hnswc.simd_level') THEN
		RAISE EXCEPTION 'pgvector''s library is preloaded'
			USING HINT = 'Remove it from shared_preload_libraries, session_preload_libraries and local_preload_libraries.';
	END IF;

	FOR attempt IN 1..50 LOOP -- sessions that have just ended take a moment to disappear
		PERFORM pg_stat_clear_snapshot();
		SELECT string_agg(format('%s (%s)', pid, coalesce(usename, '?')), ', ') INTO names
			FROM pg_stat_activity WHERE datname = current_database() AND backend_type = 'client backend' AND pid <> pg_backend_pid();
		EXIT WHEN names IS NULL;
		PERFORM pg_sleep(0.1);
	END LOOP;
	IF names IS NOT NULL THEN
		RAISE EXCEPTION 'there are other connections to this database: %', names;
	END IF;

	SELECT string_agg(quote_ident(e.extname), ', ') INTO names
		FROM pg_depend d JOIN pg_extension e ON e.oid = d.objid JOIN pg_extension v ON v.oid = d.refobjid AND v.extname = 'vector'
		WHERE d.classid = 'pg_extension'::regclass AND d.refclassid = 'pg_extension'::regclass;
	IF names IS NOT NULL THEN
		RAISE EXCEPTION 'other extensions require extension "vector": %', names;
	END IF;

	SELECT string_agg(c.oid::regclass::text, ', ' ORDER BY c.oid) INTO names
		FROM pg_index JOIN pg_class c ON c.oid = indexrelid JOIN pg_am a ON a.oid = c.relam
		WHERE NOT indisvalid AND c.relkind = 'i' AND amname IN ('hnsw', 'ivfflat');
	IF names IS NOT NULL THEN
		RAISE EXCEPTION 'there are invalid indexes: %', names
			USING HINT = 'A concurrent build that fails leaves an invalid index.  Drop it, or complete it with REINDEX.';
	END IF;

	SELECT string_agg(pg_describe_object(d.classid, d.objid, 0), ', ') INTO names
		FROM pg_depend d JOIN pg_proc p ON d.classid = 'pg_proc'::regclass AND p.oid = d.objid
		WHERE d.refclassid = 'pg_extension'::regclass AND d.deptype = 'e'
			AND d.refobjid = (SELECT oid FROM pg_extension WHERE extname = 'vector')
			AND p.prokind = 'f' AND (p.prolang <> (SELECT oid FROM pg_language WHERE lanname = 'c') OR p.probin !~ '(^|/)vector$');
	IF names IS NOT NULL THEN
		RAISE EXCEPTION 'extension "vector" has functions that are not in pgvector''s library: %', names;
	END IF;
END $$;

-- 2. Create hnswc in a separate schema. Access methods have no schema, so pgvector's are renamed first.

UPDATE pg_am SET amname = amname || '_of_pgvector' WHERE amname IN ('hnsw', 'ivfflat');
CREATE SCHEMA hnswc_migration;
CREATE EXTENSION hnswc SCHEMA hnswc_migration;

-- 3. Match the objects of both extensions.

-- Returns a name without schemas, in which the two extensions differ.
CREATE FUNCTION pg_temp.plain(name text, schema text) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT replace(regexp_replace(name, '(^|[ (,])(pg_catalog|' || regexp_replace(quote_ident(schema), '([^[:alnum:]_])', '\\\1', 'g') || ')\.', '\1', 'g'),
		'_of_pgvector', '')
$$;

-- The members of both extensions.
CREATE TEMP TABLE member ON COMMIT DROP AS
	SELECT e.extname, d.classid, d.objid, i.type, n.nspname AS schema, pg_temp.plain(i.identity, n.nspname) AS name
	FROM pg_extension e JOIN pg_namespace n ON n.oid = e.extnamespace
		JOIN pg_depend d ON d.refclassid = 'pg_extension'::regclass AND d.refobjid = e.oid AND d.deptype = 'e',
		LATERAL pg_identify_object(d.classid, d.objid, 0) i
	WHERE e.extname IN ('vector', 'hnswc');

CREATE TEMP TABLE matched ON COMMIT DROP AS
	SELECT classid, type, name, o.objid AS old, n.objid AS new, o.schema AS old_schema, n.schema AS new_schema
	FROM (SELECT * FROM member WHERE extname = 'vector') o
		FULL JOIN (SELECT * FROM member WHERE extname = 'hnswc') n USING (classid, type, name);

-- Returns the definition of an object, without its code and the support functions of hnsw and ivfflat, which change.
CREATE FUNCTION pg_temp.definition(class oid, object oid, schema text) RETURNS text LANGUAGE sql STABLE AS $$
	SELECT pg_temp.plain(CASE class
		WHEN 'pg_type'::regclass THEN (
			SELECT concat_ws(' ', typlen, typbyval, typtype, typcategory, typispreferred, typdelim, typalign, typstorage, typnotnull,
				typinput::regprocedure, typoutput::regprocedure, typreceive::regprocedure, typsend::regprocedure, typmodin::regprocedure,
				typmodout::regprocedure, typanalyze::regprocedure, typcollation)
			FROM pg_type WHERE oid = object)
		WHEN 'pg_proc'::regclass THEN (
			SELECT concat_ws(' ', prokind, prorettype::regtype, proretset, proisstrict, provolatile, proparallel, pronargdefaults, prosecdef,
				-- sum(halfvec) differs between 0.8 and 1.0, and is replaced below
				(SELECT concat_ws(' ', aggkind, aggtransfn::regprocedure, aggfinalfn::regprocedure, aggcombinefn::regprocedure,
					aggserialfn::regprocedure, aggdeserialfn::regprocedure, aggtranstype::regtype, agginitval)
				FROM pg_aggregate WHERE aggfnoid = object AND pg_temp.plain(object::regprocedure::text, schema) <> 'sum(halfvec)'))
			FROM pg_proc WHERE oid = object)
		WHEN 'pg_operator'::regclass THEN (
			SELECT concat_ws(' ', oprkind, oprcanmerge, oprcanhash, oprresult::regtype, oprcode::regprocedure, oprcom::regoperator,
				oprnegate::regoperator)
			FROM pg_operator WHERE oid = object)
		WHEN 'pg_cast'::regclass THEN (
			SELECT concat_ws(' ', castfunc::regprocedure, castcontext, castmethod) FROM pg_cast WHERE oid = object)
		WHEN 'pg_opclass'::regclass THEN (
			SELECT concat_ws(' ', opcintype::regtype, opcdefault, opckeytype::regtype, pg_describe_object('pg_opfamily'::regclass, opcfamily, 0))
			FROM pg_opclass WHERE oid = object)
		WHEN 'pg_opfamily'::regclass THEN (
			SELECT concat_ws(' ',
				(SELECT string_agg(concat_ws(' ', amopstrategy, amoppurpose, amopopr::regoperator, amopsortfamily::text), ', ' ORDER BY amopstrategy, amopopr::regoperator::text)
				FROM pg_amop WHERE amopfamily = object),
				(SELECT string_agg(concat_ws(' ', amprocnum, amproc::regprocedure), ', ' ORDER BY amprocnum)
				FROM pg_amproc WHERE amprocfamily = object AND amname !~ '^(hnsw|ivfflat)'))
			FROM pg_opfamily f JOIN pg_am a ON a.oid = opfmethod WHERE f.oid = object)
		WHEN 'pg_am'::regclass THEN (SELECT concat_ws(' ', amtype, amhandler::regprocedure) FROM pg_am WHERE oid = object)
	END, schema)
$$;

DO $$
DECLARE
	names text;
BEGIN
	-- pgvector's final function of sum(halfvec), if hnswc's has another name
	CREATE TEMP TABLE obsolete ON COMMIT DROP AS
		SELECT m.* FROM matched m JOIN pg_aggregate a ON aggfinalfn = m.old AND aggfnoid = (
			SELECT old FROM matched WHERE type = 'aggregate' AND name = 'sum(halfvec)')
		WHERE m.new IS NULL AND m.type = 'function';
	SELECT string_agg(type || ' ' || name, ', ') INTO names FROM matched m
		WHERE new IS NULL AND NOT EXISTS (SELECT FROM obsolete o WHERE o.classid = m.classid AND o.old = m.old);
	IF names IS NOT NULL THEN
		RAISE EXCEPTION 'extension "vector" has objects that hnswc does not have: %', names;
	END IF;

	-- objects that only hnswc has: their names begin with hnsw or contain int8vec or bm25, or they are for ranking, for arrays, for
	-- key columns or for inverted indexes. The others are those that pgvector 1.0 has and 0.8 does not.
	SELECT string_agg(type || ' ' || name, ', ') INTO names FROM matched WHERE old IS NULL AND name !~ '^(hnsw|mmr_rank)|int8vec|bm25|max_sim|<#>\(\w+\[\]'
		AND name !~ '(^| USING )inverted$|^ivfflat_\w+_ops USING'
		AND name NOT IN ('vector_dims(sparsevec)', 'halfvec_sum(double precision[])');
	IF names IS NOT NULL THEN
		RAISE EXCEPTION 'extension "vector" is missing these objects of pgvector: %', names;
	END IF;

	SELECT string_agg(format(E'\n%s %s: %s, not %s', type, name, coalesce(was, 'nothing'), coalesce(wanted, 'nothing')), '') INTO names
		FROM matched, pg_temp.definition(classid, old, old_schema) was, pg_temp.definition(classid, new, new_schema) wanted
		WHERE old IS NOT NULL AND new IS NOT NULL AND (was IS NULL OR was IS DISTINCT FROM wanted);
	IF names IS NOT NULL THEN
		RAISE EXCEPTION 'objects of extension "vector" are defined differently in hnswc:%', names;
	END IF;

	-- other operator classes would prevent that pgvector's objects are dropped
	SELECT string_agg(pg_describe_object(a.oid, c.oid, 0), ', ') INTO names
		FROM pg_opclass c JOIN pg_am m ON m.oid = opcmethod AND amname LIKE '%\_of\_pgvector', (SELECT 'pg_opclass'::regclass::oid) a (oid)
		WHERE NOT EXISTS (SELECT FROM matched WHERE classid = a.oid AND old = c.oid);
	IF names IS NOT NULL THEN
		RAISE EXCEPTION 'there are operator classes for hnsw or ivfflat that do not belong to pgvector: %', names;
	END IF;

	RAISE NOTICE 'functions that will use hnswc''s library: %', (SELECT count(*) FROM matched JOIN pg_proc p ON p.oid = old
		WHERE classid = 'pg_proc'::regclass AND new IS NOT NULL AND prokind = 'f');
	RAISE NOTICE 'operator classes that will use hnswc''s support function: %', (SELECT count(*) FROM matched
		WHERE type = 'operator class' AND name ~ ' USING (hnsw|ivfflat)$' AND old IS NOT NULL AND new IS NOT NULL);
	RAISE NOTICE 'objects to be added: %', (SELECT coalesce(string_agg(type || ' ' || name, ', ' ORDER BY type, name), 'none')
		FROM matched WHERE old IS NULL);
	RAISE NOTICE 'objects to be dropped: %', (SELECT coalesce(string_agg(type || ' ' || name, ', ' ORDER BY type, name), 'none') FROM obsolete);
END $$;

-- 4. Give the functions hnswc's code, as CREATE OR REPLACE FUNCTION would do one by one.

UPDATE pg_proc p SET prosrc = n.prosrc, probin = n.probin
	FROM matched m JOIN pg_proc n ON n.oid = m.new
	WHERE m.classid = 'pg_proc'::regclass AND p.oid = m.old AND p.prokind = 'f';

-- Give the operators hnswc's estimates of selectivity. pgvector has the same for "<>" as for "=".

UPDATE pg_operator o SET oprrest = n.oprrest, oprjoin = n.oprjoin
	FROM matched m JOIN pg_operator n ON n.oid = m.new WHERE m.classid = 'pg_operator'::regclass AND o.oid = m.old;

-- Give the operator classes for hnsw and ivfflat hnswc's support function, number 1, and remove the others. ALTER OPERATOR FAMILY
-- cannot do that for functions that an operator class was created with.

CREATE TEMP TABLE support ON COMMIT DROP AS
	SELECT o.oid, n.oid AS model, o.amprocnum, o.amproc AS was, n.amproc AS becomes
	FROM matched m JOIN pg_amproc o ON o.amprocfamily = m.old JOIN pg_amproc n ON n.amprocfamily = m.new AND n.amprocnum = 1
	WHERE m.classid = 'pg_opfamily'::regclass AND m.name ~ ' USING (hnsw|ivfflat)$';

UPDATE pg_amproc p SET amproc = becomes FROM support s WHERE s.oid = p.oid AND s.amprocnum = 1;
UPDATE pg_depend d SET refobjid = becomes FROM support s
	WHERE classid = 'pg_amproc'::regclass AND objid = s.oid AND refclassid = 'pg_proc'::regclass AND refobjid = was AND s.amprocnum = 1;
INSERT INTO pg_depend (classid, objid, objsubid, refclassid, refobjid, refobjsubid, deptype) -- on the type, which pgvector's functions mention
	SELECT d.classid, s.oid, 0, d.refclassid, t.old, 0, d.deptype
	FROM support s JOIN pg_depend d ON d.classid = 'pg_amproc'::regclass AND d.objid = s.model AND d.refclassid = 'pg_type'::regclass
		JOIN matched t ON t.classid = d.refclassid AND t.new = d.refobjid
	WHERE s.amprocnum = 1;
DELETE FROM pg_depend USING support s WHERE classid = 'pg_amproc'::regclass AND objid = s.oid AND s.amprocnum <> 1;
DELETE FROM pg_amproc p USING support s WHERE s.oid = p.oid AND s.amprocnum <> 1;

-- Move the operator classes and families that only hnswc has, such as those of key columns, to the access method that stays.
-- Those of inverted indexes keep theirs, because pgvector has none.

CREATE TEMP TABLE moving ON COMMIT DROP AS
	SELECT o.classid, o.new AS oid, a.old AS method, a.new AS was FROM matched o, matched a
	WHERE o.classid IN ('pg_opclass'::regclass, 'pg_opfamily'::regclass) AND o.old IS NULL
		AND a.classid = 'pg_am'::regclass AND a.old IS NOT NULL AND a.new IS NOT NULL;

UPDATE pg_opclass c SET opcmethod = method FROM moving m WHERE m.classid = 'pg_opclass'::regclass AND m.oid = c.oid AND opcmethod = was;
UPDATE pg_opfamily f SET opfmethod = method FROM moving m WHERE m.classid = 'pg_opfamily'::regclass AND m.oid = f.oid AND opfmethod = was;
UPDATE pg_amop o SET amopmethod = method FROM moving m
	WHERE m.classid = 'pg_opfamily'::regclass AND m.oid = amopfamily AND amopmethod = was;
UPDATE pg_depend d SET refobjid = method FROM moving m
	WHERE d.classid = m.classid AND d.objid = m.oid AND refclassid = 'pg_am'::regclass AND refobjid = was;

-- Functions, casts, operators and their classes that only hnswc has refer to the copy's types: let them refer to the types that stay.

CREATE TEMP TABLE retyped ON COMMIT DROP AS
	SELECT s.* FROM matched m JOIN pg_type o ON o.oid = m.old JOIN pg_type n ON n.oid = m.new,
		LATERAL (VALUES (o.oid, n.oid), (o.typarray, n.typarray)) s (old, new) -- each type and its array type
	WHERE m.classid = 'pg_type'::regclass AND o.typarray <> 0;

CREATE FUNCTION pg_temp.retype(type oid) RETURNS oid LANGUAGE sql STABLE AS $$
	SELECT coalesce((SELECT old FROM retyped WHERE new = type), type)
$$;

UPDATE pg_proc p SET prorettype = pg_temp.retype(prorettype),
		proargtypes = (SELECT coalesce(string_agg(pg_temp.retype(a)::text, ' ' ORDER BY n), '') FROM unnest(proargtypes) WITH ORDINALITY t (a, n))::oidvector
	FROM matched m WHERE m.classid = 'pg_proc'::regclass AND m.old IS NULL AND p.oid = m.new;
UPDATE pg_cast c SET castsource = pg_temp.retype(castsource), casttarget = pg_temp.retype(casttarget)
	FROM matched m WHERE m.classid = 'pg_cast'::regclass AND m.old IS NULL AND c.oid = m.new;
UPDATE pg_operator o SET oprleft = pg_temp.retype(oprleft), oprright = pg_temp.retype(oprright)
	FROM matched m WHERE m.classid = 'pg_operator'::regclass AND m.old IS NULL AND o.oid = m.new;
UPDATE pg_opclass c SET opcintype = pg_temp.retype(opcintype) FROM moving m WHERE m.classid = 'pg_opclass'::regclass AND c.oid = m.oid;
UPDATE pg_amop SET amoplefttype = pg_temp.retype(amoplefttype), amoprighttype = pg_temp.retype(amoprighttype)
	FROM moving m WHERE m.classid = 'pg_opfamily'::regclass AND amopfamily = m.oid;
UPDATE pg_amproc SET amproclefttype = pg_temp.retype(amproclefttype), amprocrighttype = pg_temp.retype(amprocrighttype)
	FROM moving m WHERE m.classid = 'pg_opfamily'::regclass AND amprocfamily = m.oid;
UPDATE pg_depend d SET refobjid = pg_temp.retype(refobjid) -- the members of these families
	WHERE classid IN ('pg_amop'::regclass, 'pg_amproc'::regclass) AND refclassid = 'pg_type'::regclass AND refobjid IN (SELECT new FROM retyped)
		AND (classid, objid) IN (
			SELECT 'pg_amop'::regclass::oid, a.oid FROM pg_amop a JOIN moving m ON m.classid = 'pg_opfamily'::regclass AND m.oid = amopfamily
			UNION ALL
			SELECT 'pg_amproc'::regclass::oid, a.oid FROM pg_amproc a JOIN moving m ON m.classid = 'pg_opfamily'::regclass AND m.oid = amprocfamily);
UPDATE pg_depend d SET refobjid = pg_temp.retype(refobjid)
	FROM matched m WHERE d.classid = m.classid AND d.objid = m.new AND m.old IS NULL AND refclassid = 'pg_type'::regclass;

-- The operator classes of inverted indexes refer to the copy's operators: let them refer to the operators that stay.

UPDATE pg_amop SET amopopr = o.old FROM moving m, matched o
	WHERE m.classid = 'pg_opfamily'::regclass AND amopfamily = m.oid
		AND o.classid = 'pg_operator'::regclass AND amopopr = o.new AND o.old IS NOT NULL;
UPDATE pg_depend d SET refobjid = amopopr FROM moving m JOIN pg_amop a ON m.classid = 'pg_opfamily'::regclass AND amopfamily = m.oid
	WHERE d.classid = 'pg_amop'::regclass AND d.objid = a.oid AND refclassid = 'pg_operator'::regclass;

-- 5. Take over hnswc's comments. Move objects that only hnswc has, drop the copy and objects that only pgvector has, and rename the
-- extension. (There is no ALTER EXTENSION ... RENAME.)

DELETE FROM pg_description d USING matched m WHERE d.classoid = m.classid AND d.objoid = m.old AND m.new IS NOT NULL;
INSERT INTO pg_description (objoid, classoid, objsubid, description)
	SELECT m.old, d.classoid, d.objsubid, d.description
	FROM matched m JOIN pg_description d ON d.classoid = m.classid AND d.objoid = m.new WHERE m.old IS NOT NULL;

-- Returns true unless the object moves together with another one, as an array type does.
CREATE FUNCTION pg_temp.moves(class oid, object oid) RETURNS bool LANGUAGE sql STABLE AS $$
	SELECT NOT EXISTS (SELECT FROM pg_depend WHERE classid = class AND objid = object AND deptype = 'i')
$$;

DO $$
DECLARE
	o record;
	object record;
	target text := (SELECT nspname FROM pg_extension e JOIN pg_namespace n ON n.oid = extnamespace WHERE extname = 'vector');
	version text := (SELECT default_version FROM pg_available_extensions
		WHERE pg_available_extensions.name = current_setting('hnswc_migration.name'));
	what text := (SELECT comment FROM pg_available_extensions
		WHERE pg_available_extensions.name = current_setting('hnswc_migration.name'));
BEGIN
	FOR o IN SELECT classid, new FROM matched WHERE old IS NULL AND pg_temp.moves(classid, new) LOOP
		SELECT * INTO object FROM pg_identify_object(o.classid, o.new, 0); -- now, because the schemas of its types change here
		EXECUTE format('ALTER EXTENSION hnswc DROP %s %s', object.type, object.identity);
		IF object.type NOT IN ('cast', 'access method') THEN
			EXECUTE format('ALTER %s %s SET SCHEMA %I', object.type, object.identity, target);
		END IF;
	END LOOP;
	DROP EXTENSION hnswc;
	DROP SCHEMA hnswc_migration;
	UPDATE pg_am SET amname = replace(amname, '_of_pgvector', '') WHERE amname LIKE '%\_of\_pgvector';

	EXECUTE format('CREATE OR REPLACE AGGREGATE %1$I.sum(%1$I.halfvec) (SFUNC = %1$I.halfvec_accum, STYPE = double precision[],
		FINALFUNC = %1$I.halfvec_sum, COMBINEFUNC = %1$I.halfvec_combine, INITCOND = ''{0}'', PARALLEL = SAFE)', target);

	FOR o IN SELECT b.type, i.identity FROM obsolete b, pg_identify_object(b.classid, b.old, 0) i LOOP
		EXECUTE format('ALTER EXTENSION vector DROP %s %s', o.type, o.identity);
	END LOOP;
	FOR o IN SELECT b.type, i.identity FROM obsolete b, pg_identify_object(b.classid, b.old, 0) i LOOP
		EXECUTE format('DROP %s %s', o.type, o.identity);
	END LOOP;

	UPDATE pg_extension SET extname = current_setting('hnswc_migration.name'), extversion = version WHERE extname = 'vector';
	EXECUTE format('COMMENT ON EXTENSION %I IS %L', current_setting('hnswc_migration.name'), what);
	FOR o IN SELECT i.type, i.identity FROM matched m, pg_identify_object(m.classid, m.new, 0) i
		WHERE m.old IS NULL AND pg_temp.moves(m.classid, m.new) LOOP
		EXECUTE format('ALTER EXTENSION %I ADD %s %s', current_setting('hnswc_migration.name'), o.type, o.identity);
	END LOOP;
	RAISE NOTICE 'new name and version of extension "vector": % %', current_setting('hnswc_migration.name'), version;
END $$;

-- 6. Find the indexes, constraints and partition keys that may compute other values than before.

-- PostgreSQL does not record what a function with a string body calls, so every function that is
-- not written in C counts. pgvector's B-tree operator classes do not: they only compare elements.
CREATE TEMP TABLE affected ON COMMIT DROP AS
	WITH functions AS (
		SELECT old AS oid FROM matched WHERE classid = 'pg_proc'::regclass AND old IS NOT NULL
		UNION
		SELECT p.oid FROM pg_proc p JOIN pg_language l ON l.oid = prolang
		WHERE lanname NOT IN ('c', 'internal') AND pronamespace <> 'pg_catalog'::regnamespace),
	changed (refclassid, refobjid) AS (
		SELECT 'pg_proc'::regclass, oid FROM functions
		UNION SELECT 'pg_operator'::regclass, oid FROM pg_operator WHERE oprcode IN (TABLE functions)
		UNION SELECT 'pg_type'::regclass, oid FROM pg_type WHERE typinput IN (TABLE functions)
		UNION SELECT 'pg_opclass'::regclass, c.oid
			FROM pg_opclass c JOIN pg_amproc ON amprocfamily = opcfamily
			WHERE amproc IN (TABLE functions) AND NOT EXISTS (
				SELECT FROM matched WHERE classid = 'pg_opclass'::regclass AND old = c.oid))
	SELECT DISTINCT classid, objid FROM pg_depend JOIN changed USING (refclassid, refobjid)
	WHERE objsubid = 0;

-- Functions with a string body may rely on the usual search_path.
SELECT set_config('hnswc_migration.search_path', concat_ws(', ', nullif(reset_val, ''),
		(SELECT DISTINCT quote_ident(schema) FROM member WHERE extname = 'vector')), true)
	FROM pg_settings WHERE name = 'search_path' \g /dev/null

-- 7. Check that all rows still satisfy these constraints, and are still in the right partition.

-- Raises check_violation if a row of a table, or a value of a domain, does not satisfy a condition.
CREATE FUNCTION pg_temp.validate(target text, condition text) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	command text := format('ALTER %s VALIDATE CONSTRAINT hnswc_migration', target);
BEGIN
	EXECUTE format('ALTER %s ADD CONSTRAINT hnswc_migration CHECK (%s) %s NOT VALID', target,
		condition, CASE WHEN target LIKE 'TABLE %' THEN 'NO INHERIT' END);
	PERFORM set_config('search_path', current_setting('hnswc_migration.search_path'), true);
	EXECUTE command;
END $$;

DO $$
DECLARE
	rule record;
	names text;
BEGIN
	FOR rule IN
		SELECT format('constraint %I of %s', conname, o.name) AS name, o.owner, o.type || o.name AS target,
			pg_get_expr(conbin, conrelid) AS condition
		FROM affected JOIN pg_constraint c ON classid = 'pg_constraint'::regclass AND c.oid = objid,
			LATERAL (
				SELECT 'TABLE ', oid::regclass::text, relowner FROM pg_class
				WHERE oid = conrelid AND relkind = 'r' AND relpersistence <> 't'
				UNION ALL
				SELECT 'DOMAIN ', oid::regtype::text, typowner FROM pg_type WHERE oid = contypid
			) o (type, name, owner)
		WHERE contype = 'c' AND convalidated
		UNION
		SELECT format('bounds of partition %s', relid), relowner, format('TABLE %s', relid),
			pg_get_partition_constraintdef(relid)
		FROM affected JOIN pg_partitioned_table ON classid = 'pg_class'::regclass AND partrelid = objid,
			pg_partition_tree(partrelid) JOIN pg_class c ON c.oid = relid
		WHERE relkind = 'r' AND relpersistence <> 't'
		ORDER BY name
	LOOP
		CONTINUE WHEN rule.condition IS NULL; -- a default partition without siblings
		RAISE NOTICE 'to be checked: %', rule.name;
		-- The condition may call its owner's code. It runs as the owner, and is always rolled back.
		BEGIN
			ALTER FUNCTION pg_temp.validate SECURITY DEFINER;
			EXECUTE format('ALTER FUNCTION pg_temp.validate OWNER TO %s', rule.owner::regrole);
			PERFORM pg_temp.validate(rule.target, rule.condition);
			RAISE SQLSTATE 'HC000';
		EXCEPTION
			WHEN SQLSTATE 'HC000' THEN NULL;
			WHEN check_violation THEN names := concat_ws(', ', names, rule.name);
			WHEN feature_not_supported THEN -- a domain in an array or a composite type
				RAISE WARNING 'could not check %: %', rule.name, SQLERRM;
		END;
	END LOOP;
	IF names IS NOT NULL THEN
		RAISE EXCEPTION 'with hnswc''s functions, some rows would violate: %', names
			USING DETAIL = 'hnswc and pgvector round differently.',
				HINT = 'Give the constraint a tolerance.  Partition by a stored column instead of an expression.';
	END IF;
END $$;

-- 8. Rebuild the indexes.

DO $$
DECLARE
	i record;
	names text;
BEGIN
	SELECT string_agg(opcname, ', ') INTO names FROM pg_opclass c JOIN pg_am a ON a.oid = opcmethod
		WHERE amname IN ('hnsw', 'ivfflat', 'inverted') AND NOT amvalidate(c.oid);
	IF names IS NOT NULL THEN
		RAISE EXCEPTION 'operator classes were not converted correctly: %', names;
	END IF;

	-- Vector indexes come last: they take longest, and a unique index may fail.
	FOR i IN SELECT c.oid::regclass AS name, pg_size_pretty(pg_relation_size(c.oid)) AS size,
			format('REINDEX INDEX %s', c.oid::regclass) AS command
		FROM pg_class c JOIN pg_am a ON a.oid = c.relam JOIN pg_index ON indexrelid = c.oid
		WHERE c.relkind = 'i' AND c.relpersistence <> 't' AND indisvalid AND (amname IN ('hnsw', 'ivfflat')
			OR c.oid IN (SELECT objid FROM affected WHERE classid = 'pg_class'::regclass))
		ORDER BY amname IN ('hnsw', 'ivfflat'), c.oid
	LOOP
		RAISE NOTICE 'index to be rebuilt: % (size: %)', i.name, i.size;
		IF NOT current_setting('hnswc_migration.dry_run')::bool THEN
			PERFORM set_config('search_path', current_setting('hnswc_migration.search_path'), true);
			EXECUTE i.command;
			SET LOCAL search_path = pg_catalog, pg_temp;
		END IF;
	END LOOP;
END $$;

SELECT current_setting('hnswc_migration.dry_run') AS dry_run \gset
\if :dry_run
	ROLLBACK;
	\echo 'Nothing was changed: this was a dry run.'
\else
	COMMIT;
	\echo 'The database now uses hnswc.'
\endif
