\echo Use "CREATE EXTENSION hnswc_pgvector" to load this file. \quit

-- The start of the scripts of hnswc_pgvector. pgvector.sed makes the rest from hnswc's script.
--
-- Raises an error unless the extension "vector" is a supported version of pgvector. Then leaves only
-- its schema in search_path. Our own schema would come first otherwise, and other users may have
-- put types and operators with pgvector's names there. See also preamble.sql.
DO $$
DECLARE
	vector pg_catalog.record;
	version pg_catalog.numeric[];
BEGIN
	SET LOCAL search_path = pg_catalog, pg_temp;
	IF EXISTS (SELECT FROM pg_type t JOIN pg_proc p ON p.oid = t.typinput
		WHERE p.probin ~ '(^|/)hnswc$')
	THEN
		RAISE EXCEPTION 'this database has the types of hnswc, not those of pgvector'
			USING ERRCODE = 'object_not_in_prerequisite_state',
			HINT = 'You do not need hnswc_pgvector.  Create indexes with USING hnsw or USING ivfflat.';
	END IF;
	SELECT * INTO STRICT vector FROM pg_extension WHERE extname = 'vector';
	version := regexp_match(vector.extversion, '^([0-9]+)[.]([0-9]+)');
	IF (version >= '{0,8}' AND version < '{2,0}') IS NOT TRUE THEN
		RAISE EXCEPTION 'hnswc_pgvector does not support version % of pgvector', vector.extversion
			USING ERRCODE = 'feature_not_supported',
			DETAIL = 'The version must be at least 0.8 and less than 2.0.';
	END IF;
	PERFORM set_config('search_path', format('%s, pg_temp', vector.extnamespace::regnamespace), true);
END $$;
