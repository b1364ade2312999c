-- hnswc.recall and the index option recall choose an ef_search that hnswc_calibrate() has measured.
SET client_min_messages = warning;
\getenv srcdir PG_ABS_SRCDIR
\set test_vector :srcdir '/include/test_vector.sql'
\i :test_vector
CREATE TABLE t (id int, v vector(16));
INSERT INTO t SELECT i, test_vector(i, 16) FROM generate_series(1, 2000) i;
-- few links, so that searches miss some rows
CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops)
	WITH (m = 2, ef_construction = 8, bits = 4, rerank = 'table');
ANALYZE t;
SET enable_seqscan = off;
PREPARE ask AS SELECT count(*)
	FROM (SELECT id FROM t ORDER BY v <-> (SELECT test_vector(-1, 16)) LIMIT 10) s;

-- Without a calibration, there is one warning in each session, and hnswc.recall has no effect.
SET hnswc.recall = 0.98;
EXECUTE ask;
SELECT beam_width FROM hnswc_last_scan();
EXECUTE ask;
RESET hnswc.recall;

-- hnswc_calibrate() returns the same as hnswc_recall(), and stores it in the index
CREATE TABLE asked AS SELECT test_vector(-i, 16) AS v FROM generate_series(1, 100) i;
CREATE TEMP TABLE measured AS SELECT * FROM hnswc_calibrate('t_idx', ARRAY(SELECT v FROM asked));
SELECT array_agg(beam_width) AS widths,
	bool_and(mean_us > 0 AND details['nodes']::float > 0) AS measured FROM measured;
SELECT bool_and(m.recall = r.recall) AS same FROM measured m JOIN hnswc_recall('t_idx',
	queries => ARRAY(SELECT v FROM asked), beam_widths => '{10,120,320}') r USING (beam_width);
CREATE FUNCTION calibration(index regclass) RETURNS text LANGUAGE sql AS $$
	SELECT option_value FROM pg_class, pg_options_to_table(reloptions)
		WHERE oid = index AND option_name = 'calibration'
$$;
SELECT calibration('t_idx') = (SELECT string_agg(beam_width || ':'
	|| round(recall::numeric, 4)::float8, ',' ORDER BY beam_width) FROM measured) || ',rows:2000'
	AS kept;
-- other queries of the same kind reach the wanted recall
SET hnsw.ef_search = 10;
ALTER INDEX t_idx SET (recall = 0.98);
SELECT r.beam_width > 10 AS more, r.recall > 0.97 AS found FROM hnswc_stats('t_idx') s,
	hnswc_recall('t_idx', ARRAY(SELECT test_vector(-i, 16) FROM generate_series(101, 200) i),
		beam_widths => ARRAY[s.beam_width]) r;
ALTER INDEX t_idx RESET (recall);
RESET hnsw.ef_search;
-- calibration with rows of the table, for another LIMIT
SELECT count(*) FROM hnswc_calibrate('t_idx', sample => 50, k => 20);

-- the smallest ef_search that reaches the recall is chosen, or the largest if none does
ALTER INDEX t_idx SET (calibration = '10:0.5,20:0.7,40:0.8,80:0.9,200:0.95');
CREATE FUNCTION chosen(asked float8) RETURNS int LANGUAGE plpgsql AS $$
BEGIN
	PERFORM set_config('hnswc.recall', asked::text, true);
	PERFORM count(*) FROM (SELECT id FROM t ORDER BY v <-> (SELECT test_vector(-1, 16)) LIMIT 10) s;
	RETURN beam_width FROM hnswc_last_scan();
END $$;
SELECT asked, chosen(asked) FROM unnest('{0,0.5,0.8,0.81,0.9,0.94,0.999}'::float8[]) asked;
-- the result is never less than hnsw.ef_search
SET hnsw.ef_search = 15;
SELECT asked, chosen(asked) FROM unnest('{0,0.5,0.6,0.8}'::float8[]) asked;
SET hnsw.ef_search = 100;
SELECT asked, chosen(asked) FROM unnest('{0,0.5,0.9,0.95}'::float8[]) asked;
RESET hnsw.ef_search;
-- the index's option counts unless the setting is set
ALTER INDEX t_idx SET (recall = 0.9);
EXECUTE ask;
SELECT beam_width FROM hnswc_last_scan();
SELECT chosen(0.95), chosen(0);
SELECT beam_width FROM hnswc_stats('t_idx');
-- by default, hnswc_recall() measures with the session's settings
SELECT array_agg(beam_width) FROM hnswc_recall('t_idx', sample => 5);
ALTER INDEX t_idx SET (calibration = '40:0.5,333:0.9');
SELECT array_agg(beam_width) FROM hnswc_recall('t_idx', sample => 5);
-- the planner uses the chosen ef_search
CREATE FUNCTION startup_cost() RETURNS float8 LANGUAGE plpgsql AS $$
DECLARE
	plan json;
BEGIN
	EXECUTE 'EXPLAIN (FORMAT json) SELECT id FROM t ORDER BY v <-> test_vector(0, 16) LIMIT 1'
		INTO plan;
	RETURN plan #>> '{0,Plan,Startup Cost}';
END $$;
SELECT startup_cost() AS much \gset
SET hnswc.recall = 0;
SELECT startup_cost() < :much AS cheaper;
RESET hnswc.recall;

-- REINDEX and dumps keep the calibration
REINDEX INDEX t_idx;
EXECUTE ask;
SELECT beam_width FROM hnswc_last_scan();
SELECT pg_get_indexdef('t_idx'::regclass);

-- invalid values
SET hnswc.recall = 1;
SET hnswc.recall = -0.1;
SET hnswc.recall = 'most';
ALTER INDEX t_idx SET (recall = 1.0);
CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (recall = 2);
ALTER INDEX t_idx SET (calibration = '');
ALTER INDEX t_idx SET (calibration = 'yes');
ALTER INDEX t_idx SET (calibration = '40:0.9,30:0.95');
ALTER INDEX t_idx SET (calibration = '40:0.9,20000:0.95');
ALTER INDEX t_idx SET (calibration = 'rows:100');
ALTER INDEX t_idx SET (calibration = '40:0.9,rows:0');
ALTER INDEX t_idx SET (calibration = '40:0.9,rows:nan');
ALTER INDEX t_idx SET (calibration = '40:0.9,rows:100,80:0.95');
ALTER INDEX t_idx SET (calibration = '40:0.9;80:0.95');

-- errors
CREATE TABLE few (id int, v vector(16));
CREATE INDEX few_idx ON few USING hnsw (v vector_l2_ops);
CREATE INDEX lists_idx ON few USING ivfflat (v vector_cosine_ops);
CREATE TABLE parts (id int, v vector(16)) PARTITION BY RANGE (id);
CREATE INDEX parts_idx ON parts USING hnsw (v vector_l2_ops) WITH (recall = 0.9);
SELECT hnswc_calibrate('few_idx');
SELECT hnswc_calibrate('few_idx', ARRAY(SELECT v FROM asked));
SELECT hnswc_calibrate('lists_idx');
SELECT hnswc_calibrate('parts_idx');
SELECT hnswc_calibrate('t');
SELECT hnswc_calibrate(NULL);
SELECT hnswc_calibrate('t_idx', ARRAY(SELECT v FROM asked LIMIT 19));
SELECT hnswc_calibrate('t_idx', sample => 0);
SELECT hnswc_calibrate('t_idx', k => NULL);
SELECT hnswc_calibrate('t_idx', NULL::vector[]);
SELECT hnswc_calibrate('t_idx', ARRAY(SELECT 1));
BEGIN READ ONLY;
SELECT hnswc_calibrate('t_idx', ARRAY(SELECT v FROM asked));
ROLLBACK;

-- only the owner may calibrate an index
CREATE ROLE hnsw_target_user;
GRANT SELECT ON t, asked TO hnsw_target_user;
SET ROLE hnsw_target_user;
SELECT hnswc_calibrate('t_idx', ARRAY(SELECT v FROM asked));
RESET ROLE;
ALTER TABLE t OWNER TO hnsw_target_user;
SET ROLE hnsw_target_user;
SELECT count(*) FROM hnswc_calibrate('t_idx', ARRAY(SELECT v FROM asked));
RESET ROLE;
DROP TABLE t, few, parts, asked;
DROP FUNCTION test_vector, calibration, chosen, startup_cost;
DROP ROLE hnsw_target_user;
