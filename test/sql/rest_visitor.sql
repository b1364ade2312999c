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
-- monitoring roles and the owner
GRANT pg_stat_scan_tables TO regress_visitor;
TABLE served;
ROLLBACK TO visitor;
ALTER TABLE notes OWNER TO regress_visitor;
TABLE served;
ROLLBACK TO visitor;

SET ROLE regress_visitor;
SELECT recall, details FROM hnswc_recall('notes_graph', beam_widths => '{400}');
SELECT hnswc_calibrate('notes_graph');
SELECT hnswc_stats('notes_graph');
-- arguments cannot claim unlimited memory
SET maintenance_work_mem = '1MB';
SELECT hnswc_recall('notes_graph', k => 1000, sample => 100000);
SELECT hnswc_recall('notes_graph', array_fill('[1,2]'::vector, '{200}'), k => 1000);
SELECT hnswc_recall('notes_graph', array_fill(NULL::vector, '{100001}'));
ROLLBACK;
