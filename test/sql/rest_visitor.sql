-- A visitor of a REST layer chooses the arguments of all functions. As on Supabase, the role has
-- EXECUTE and SELECT, and only row-level security restricts it.
BEGIN;
\set ON_ERROR_ROLLBACK on
CREATE ROLE regress_visitor;
CREATE TABLE notes AS SELECT i AS id, ARRAY[i, 1]::vector(2) AS v FROM generate_series(1, 400) i;
CREATE INDEX notes_graph ON notes USING hnsw (v vector_l2_ops);
CREATE INDEX notes_lists ON notes USING ivfflat (v vector_l2_ops);
CREATE POLICY half ON notes USING (id % 2 = 0);
GRANT SELECT ON notes TO regress_visitor;
GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA public TO regress_visitor;

-- All arguments that are text. None of them is SQL.
SELECT proname, name FROM pg_proc, unnest(proargnames, proargtypes) a (name, type)
WHERE probin ~ 'hnswc' AND type IN ('text'::regtype, 'text[]'::regtype) ORDER BY 1, 2;

-- Returns the functions that describe an index to the visitor, or read it.
CREATE FUNCTION served(index regclass) RETURNS SETOF text LANGUAGE plpgsql
SET role = regress_visitor AS $$
DECLARE
	name text;
BEGIN
	FOREACH name IN ARRAY '{check,stats,prewarm}'::text[] LOOP
		BEGIN
			EXECUTE format('SELECT hnswc_%s($1)', name) USING index;
			RETURN NEXT name;
		EXCEPTION WHEN insufficient_privilege THEN
		END;
	END LOOP;
	RETURN QUERY SELECT 'indexes' FROM hnswc_indexes() i WHERE i.index = served.index;
END $$;
CREATE VIEW served AS
	SELECT ARRAY(SELECT served('notes_graph')) graph, ARRAY(SELECT served('notes_lists')) lists;

TABLE served;
ALTER TABLE notes ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
TABLE served;
SAVEPOINT visitor;
SET row_security = off;
TABLE served;
ROLLBACK TO visitor;
CREATE SCHEMA private;
ALTER TABLE notes DISABLE ROW LEVEL SECURITY;
ALTER TABLE notes SET SCHEMA private;
TABLE served;
ROLLBACK TO visitor;
-- monitoring roles and the owner
GRANT pg_stat_scan_tables TO regress_visitor;
TABLE served;
ROLLBACK TO visitor;
ALTER TABLE notes OWNER TO regress_visitor;
TABLE served;
ROLLBACK TO visitor;

-- A policy keeps its index in the searches that are timed. A measurement also leaves no plan
-- without indexes behind, for later requests of a pooled connection.
CREATE TABLE members AS SELECT generate_series(1, 5000) AS id;
CREATE INDEX members_id ON members (id);
ANALYZE members;
CREATE FUNCTION is_member() RETURNS bool STABLE SECURITY DEFINER LANGUAGE plpgsql
	SET enable_bitmapscan = off AS 'BEGIN RETURN EXISTS (SELECT FROM members WHERE id = 7); END';
ALTER POLICY half ON notes USING ((SELECT is_member()));
SET ROLE regress_visitor;
SELECT count(*) FROM hnswc_recall('notes_graph', ARRAY['[1,2]'::vector], beam_widths => '{40}');
SELECT pg_stat_get_xact_numscans('members_id'::regclass) AS before \gset
SELECT :before AS measured_index_scans;
SELECT is_member(), pg_stat_get_xact_numscans('members_id'::regclass) - :before AS index_scans;
ROLLBACK TO visitor;

SET ROLE regress_visitor;
SELECT recall, details FROM hnswc_recall('notes_graph', beam_widths => '{400}');
SELECT hnswc_calibrate('notes_graph');
SELECT hnswc_stats('notes_graph');
-- arguments cannot claim unlimited memory
SET maintenance_work_mem = '1MB';
SELECT hnswc_recall('notes_graph', k => 1000, sample => 200);
SELECT hnswc_recall('notes_graph', array_fill('[1,2]'::vector, '{200}'), k => 1000);
SELECT hnswc_recall('notes_graph', array_fill(NULL::vector, '{100001}'));
-- nor time, without a check for interrupts
SELECT hnswc_estimate(1, 3, options => ARRAY['calibration=40:0.9' || repeat('0', 1000)]);
SELECT hnswc_estimate(1, 3, repeat('"', 1002));
ROLLBACK;
