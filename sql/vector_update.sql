-- Updates the extension "vector" from any other version number to the current one.
--
-- The number does not tell which objects a database has: each release installs its own for
-- VERSION '0.8.0'. So each update script runs only if the database has an object that it replaces,
-- or lacks one that it adds. The Makefile puts the scripts in place of the lines "include".
--
-- The conditions run with the extension's schema in search_path. Their operators have exactly the
-- types of those in pg_catalog, which comes first.
DO $update$
BEGIN
	IF EXISTS (SELECT FROM pg_catalog.pg_proc
		WHERE probin = 'MODULE_PATHNAME'::pg_catalog.text AND prosrc = 'hnsw_stats'::pg_catalog.text)
	THEN
include sql/hnswc--0.4.0--0.6.0.sql
	END IF;
	IF EXISTS (SELECT FROM pg_catalog.pg_proc
		WHERE probin = 'MODULE_PATHNAME'::pg_catalog.text AND prosrc = 'hnswc_summary'::pg_catalog.text)
	THEN
include sql/hnswc--0.5.0--0.6.0.sql
	END IF;
	IF NOT EXISTS (SELECT FROM pg_catalog.pg_proc
		WHERE probin = 'MODULE_PATHNAME'::pg_catalog.text
			AND prosrc = 'hnsw_inverted_handler'::pg_catalog.text)
	THEN
include sql/hnswc--1.0.0--1.1.0.sql
	END IF;
	IF NOT EXISTS (SELECT FROM pg_catalog.pg_proc
		WHERE probin = 'MODULE_PATHNAME'::pg_catalog.text
			AND prosrc = 'inverted_bm25_query'::pg_catalog.text)
	THEN
include sql/hnswc--1.1.0--1.2.0.sql
	END IF;
	IF NOT EXISTS (SELECT FROM pg_catalog.pg_opclass WHERE opcname = 'ivfflat_int4_ops'::pg_catalog.name)
	THEN
include sql/hnswc--1.2.0--1.3.0.sql
	END IF;
	IF NOT EXISTS (SELECT FROM pg_catalog.pg_amop a, pg_catalog.pg_opfamily f
		WHERE f.oid = amopfamily AND opfname = 'tsvector_bm25_ops'::pg_catalog.name
			AND amopstrategy = 8::pg_catalog.int2)
	THEN
include sql/hnswc--1.3.0--1.4.0.sql
	END IF;
END $update$;
