-- Names the indexes that have to be rebuilt after an upgrade, because the release has another index format. Part of every
-- script that upgrades.
DO $$
DECLARE
	index pg_catalog.regclass;
	outdated pg_catalog.text[];
	path pg_catalog.text := pg_catalog.current_setting('search_path');
	target pg_catalog.name := pg_catalog.current_schema();
	is_outdated boolean;
BEGIN
	SET LOCAL search_path = pg_catalog, pg_temp; -- see sql/preamble.sql
	FOR index IN SELECT i.indexrelid FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid
			JOIN pg_am a ON a.oid = c.relam
		WHERE a.amname IN ('hnsw', 'ivfflat') AND c.relkind = 'i' AND c.relpersistence <> 't' AND i.indisvalid
		ORDER BY i.indexrelid
	LOOP
		-- with all arguments in their exact types, no other function of this name can be chosen
		EXECUTE format('SELECT dims IS NULL FROM %I.hnsw_stats($1, false)', target)
			INTO is_outdated USING index;
		IF is_outdated THEN
			outdated := outdated || index::text;
		END IF;
	END LOOP;
	IF outdated IS NOT NULL THEN
		-- scripts of extensions run with warnings only
		PERFORM set_config('client_min_messages', 'notice', true);
		RAISE NOTICE 'indexes to be rebuilt: %', array_to_string(outdated, ', ')
			USING DETAIL = 'This release has another index format. Until they are rebuilt, searches read the table instead.',
			HINT = 'REINDEX INDEX CONCURRENTLY rebuilds an index while others read and write.';
	END IF;
	PERFORM set_config('search_path', path, true);
END $$;
