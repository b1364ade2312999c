-- The functions hnsw_* give no user the privileges of another one, and trust no user's function.
SET client_min_messages = warning;
CREATE ROLE regress_owner;
CREATE ROLE regress_reader;
CREATE SCHEMA owned AUTHORIZATION regress_owner;
CREATE SCHEMA planted AUTHORIZATION regress_reader;
GRANT USAGE ON SCHEMA owned, planted TO PUBLIC;

-- Raises an error unless it runs as the role that the setting test.role names.
CREATE FUNCTION checked(n int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	IF current_user <> current_setting('test.role') THEN
		RAISE 'runs as another role than %', current_setting('test.role');
	END IF;
	RETURN n;
END $$;

SET test.role = regress_owner;
SET ROLE regress_owner;
CREATE FUNCTION owned.point_of(n int) RETURNS vector LANGUAGE plpgsql IMMUTABLE AS $$
	BEGIN RETURN ARRAY[abs(n), public.checked(n) % 7]; END $$;
CREATE DOMAIN owned.embedding AS vector(2);
CREATE TABLE owned.t AS SELECT n, ARRAY[n, 1]::vector::owned.embedding AS v
	FROM generate_series(1, 300) n;
CREATE INDEX by_function ON owned.t USING hnsw ((owned.point_of(n)::vector(2)) vector_l2_ops);
CREATE INDEX by_domain ON owned.t USING hnsw (v vector_l2_ops);
CREATE TABLE owned.documents (tokens vector(2)[]);
CREATE INDEX by_constant ON owned.documents USING ivfflat ((tokens[1:checked(5)]::vector(2)[]));
GRANT SELECT ON owned.t TO regress_reader;
SET ROLE regress_reader;
CREATE FUNCTION planted.abs(int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	IF current_user <> 'regress_reader' THEN RAISE 'planted, runs as %', current_user; END IF;
	RETURN $1;
END $$;

-- a reader does not become the owner
SET search_path = planted, pg_catalog, public;
SET test.role = regress_reader;
SELECT recall FROM hnswc_recall('owned.by_function', sample => 5, beam_widths => '{400}');

-- a superuser runs the owner's functions as the owner, without the session's search_path
RESET ROLE;
SET test.role = regress_owner;
SELECT recall FROM hnswc_recall('owned.by_function', sample => 5, beam_widths => '{400}');
SELECT max(recall) FROM hnswc_calibrate('owned.by_function', sample => 20);
SELECT heap_rows FROM hnswc_check('owned.by_function', true);

-- so does the owner
SET ROLE regress_owner;
SELECT recall FROM hnswc_recall('owned.by_function', sample => 5, beam_widths => '{400}');
SELECT heap_rows FROM hnswc_check('owned.by_function', true);
RESET ROLE;

-- so does a role that may check the indexes that it can read
BEGIN;
GRANT EXECUTE ON FUNCTION hnswc_check TO regress_reader;
SET LOCAL ROLE regress_reader;
SELECT heap_rows FROM hnswc_check('owned.by_function', true);
ROLLBACK;
-- a grant to PUBLIC or to another role is not enough for that
BEGIN;
GRANT EXECUTE ON FUNCTION hnswc_check TO PUBLIC, regress_owner;
SET LOCAL ROLE regress_reader;
SELECT heap_rows FROM hnswc_check('owned.by_function', true);
ROLLBACK;

-- the owner's functions leave no setting in the caller's session, and cannot get the caller's role
BEGIN;
CREATE OR REPLACE FUNCTION public.checked(n int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS $$
	BEGIN PERFORM set_config(current_setting('test.name'), 'none', false); RETURN n; END $$;
SET LOCAL test.name = 'test.role';
SELECT heap_rows, current_setting('test.role') FROM hnswc_check('owned.by_function', true);
SET LOCAL test.name = 'role';
\set VERBOSITY terse
SELECT heap_rows FROM hnswc_check('owned.by_function', true);
\set VERBOSITY default
ROLLBACK;

-- the settings that are only for superusers
SELECT name FROM pg_settings WHERE name ~ '^(hnswc?|ivfflat)\.' AND context <> 'user' ORDER BY 1;

-- opening an index does not evaluate the constants in its expression
\connect
SET client_min_messages = warning;
SET test.role = regress_owner;
SELECT details['dims']::int AS dims, hnswc_prewarm('owned.by_constant') > 0 AS read
	FROM hnswc_stats('owned.by_constant');

-- an operator that matches a domain better than the index's operator is not used
CREATE FUNCTION planted.distance(owned.embedding, vector) RETURNS float8 LANGUAGE plpgsql AS $$
	BEGIN RAISE 'planted operator'; END $$;
CREATE OPERATOR public.<-> (LEFTARG = owned.embedding, RIGHTARG = vector,
	FUNCTION = planted.distance);
SELECT recall FROM hnswc_recall('owned.by_domain', sample => 5, beam_widths => '{400}');

-- a function that is declared IMMUTABLE may return another value, or null, at each call
CREATE FUNCTION owned.unsteady(n int) RETURNS vector LANGUAGE plpgsql IMMUTABLE AS $$
	BEGIN RETURN CASE WHEN random() < 0.8 THEN ARRAY[n, random()] END; END $$;
CREATE INDEX unsteady_graph ON owned.t USING hnsw ((owned.unsteady(n)::vector(2)) vector_l2_ops);
CREATE INDEX unsteady_lists ON owned.t USING ivfflat ((owned.unsteady(n)::vector(2)) vector_l2_ops)
	WITH (lists = 3);
SELECT count(*) FROM hnswc_recall('owned.unsteady_graph', beam_widths => '{40}');
SELECT count(*) FROM hnswc_recall('owned.unsteady_lists', beam_widths => '{2}');

DROP SCHEMA owned, planted CASCADE;
DROP FUNCTION checked;
DROP ROLE regress_owner, regress_reader;
