-- hnswc_recall() returns the same as measuring with single queries
SET client_min_messages = warning;
\getenv srcdir PG_ABS_SRCDIR
\set test_vector :srcdir '/include/test_vector.sql'
\i :test_vector
CREATE SCHEMA "A b";
CREATE TABLE "A b"."T x" (id int PRIMARY KEY, "my v" vector(32), owner text DEFAULT 'joe');
INSERT INTO "A b"."T x" SELECT i, test_vector(i, 32) FROM generate_series(1, 900) i;
INSERT INTO "A b"."T x" SELECT i + 900, test_vector(i % 7, 32) FROM generate_series(1, 50) i;
INSERT INTO "A b"."T x" VALUES (0, NULL);
-- few links, so that searches miss some rows
CREATE INDEX "I y" ON "A b"."T x" USING hnsw ("my v" vector_l2_ops)
	WITH (bits = 4, rerank = 'table', m = 4, ef_construction = 8);
ANALYZE "A b"."T x";

-- The share of the k nearest rows that searches for some vectors find, compared by distance. A row
-- is not a result of its own query.
CREATE FUNCTION recall(tbl regclass, col text, op text, k int, are_rows bool, questions text)
RETURNS float8 LANGUAGE plpgsql AS $$
DECLARE
	statement text := format('SELECT coalesce(array_agg(d ORDER BY d), ''{}'') FROM
		(SELECT %I %s $1 AS d FROM %s WHERE %1$I IS NOT NULL ORDER BY %1$I %2$s $1 LIMIT $2) s
			WHERE d <> ''NaN''', col, op, tbl);
	more int := are_rows::int;
	question record;
	self float8;
	exact float8[];
	found float8[];
	good int := 0;
	wanted int := 0;
BEGIN
	FOR question IN EXECUTE questions LOOP
		PERFORM set_config('enable_indexscan', 'off', true),
			set_config('enable_seqscan', 'on', true);
		EXECUTE statement INTO exact USING question.v, k + more;
		PERFORM set_config('enable_indexscan', 'on', true),
			set_config('enable_seqscan', 'off', true);
		EXECUTE statement INTO found USING question.v, k + more;
		IF are_rows THEN
			EXECUTE format('SELECT $1 %s $1', op) INTO self USING question.v;
			exact := array(SELECT d FROM unnest(exact) WITH ORDINALITY e (d, n)
				WHERE n IS DISTINCT FROM array_position(exact, self) ORDER BY d LIMIT k);
			found := array(SELECT d FROM unnest(found) WITH ORDINALITY e (d, n)
				WHERE n IS DISTINCT FROM array_position(found, self) ORDER BY d LIMIT k);
		END IF;
		wanted := wanted + cardinality(exact);
		good := good + (SELECT count(*) FROM unnest(found) d WHERE d <= exact[cardinality(exact)]);
	END LOOP;
	PERFORM set_config('enable_seqscan', 'on', true);
	RETURN good::float8 / wanted;
END $$;

-- vectors in an array, and in an array of rows
SELECT array_agg(test_vector(-i, 32)) AS questions FROM generate_series(1, 40) i \gset
CREATE TEMP TABLE measured AS SELECT *
	FROM hnswc_recall('"A b"."I y"', :'questions'::vector[], beam_widths => '{40,5,5,200}');
SELECT beam_width, beam_width = 5 AND recall < 1 AS misses,
	mean_us > 0 AND p99_us >= mean_us AS times, details['nodes']::float > beam_width AS nodes
	FROM measured;
SELECT bool_and(a.recall <= b.recall AND a.details['nodes'] < b.details['nodes']) AS more_with_more
	FROM measured a JOIN measured b ON a.beam_width < b.beam_width;
SET hnsw.ef_search = 5;
SELECT recall('"A b"."T x"', 'my v', '<->', 10, false,
	'SELECT test_vector(-i, 32) v FROM generate_series(1, 40) i') = recall AS same
	FROM measured WHERE beam_width = 5;
RESET hnsw.ef_search;
SELECT r.recall = m.recall AS same FROM measured m
	JOIN hnswc_recall('"A b"."I y"', beam_widths => '{5}',
	queries => ARRAY(SELECT ROW(test_vector(-i, 32)) FROM generate_series(1, 40) i)) r
	USING (beam_width);
-- all rows as queries; duplicates of a query are results
SELECT r.recall = recall('"A b"."T x"', 'my v', '<->', 10, true,
	'SELECT "my v" v FROM "A b"."T x" WHERE "my v" IS NOT NULL') AS same
	FROM hnswc_recall('"A b"."I y"', sample => 100000, beam_widths => '{40}') r;
SELECT r.recall = recall('"A b"."T x"', 'my v', '<->', 1, true,
	'SELECT "my v" v FROM "A b"."T x" WHERE "my v" IS NOT NULL') AS same
	FROM hnswc_recall('"A b"."I y"', k => 1, sample => 100000, beam_widths => '{40}') r;
-- the default values of ef_search
ALTER INDEX "A b"."I y" SET (ef_search = 33);
SELECT array_agg(beam_width) FROM hnswc_recall('"A b"."I y"', sample => 5);

-- the settings and the last scan of the session do not change
SET enable_seqscan = off;
SELECT count(*) FROM (SELECT id FROM "A b"."T x" ORDER BY "my v" <-> test_vector(-1, 32) LIMIT 3) s;
SELECT count(*) FROM hnswc_recall('"A b"."I y"', sample => 5, beam_widths => '{7}');
SELECT returned, beam_width FROM hnswc_last_scan();
CREATE INDEX lists ON "A b"."T x" USING ivfflat ("my v" vector_ip_ops);
SELECT count(*) FROM hnswc_recall('"A b".lists', sample => 5, beam_widths => '{7}');
SELECT details ? 'ef' AS is_of_graph FROM hnswc_last_scan();
DROP INDEX "A b".lists;
SHOW hnsw.ef_search;
SHOW enable_seqscan;
RESET enable_seqscan;

-- other operator classes, indexes on expressions, partial indexes, and several indexes on one
-- column
CREATE TABLE t (id int, v vector(16), h halfvec(16), i int8vec(16), b bit(64), s sparsevec(100));
INSERT INTO t SELECT i, test_vector(i, 16), test_vector(i, 16)::halfvec,
	(test_vector(i, 16) * array_fill(30, ARRAY[16])::vector)::int8vec,
	substring(sha256(i::text::bytea)::text FROM 2)::bit(64),
	format('{%s:1,%s:%s}/100', 1 + i % 50, 51 + i % 49, 1 + i % 3)::sparsevec
		FROM generate_series(1, 300) i;
INSERT INTO t VALUES (0, array_fill(0, ARRAY[16])::vector, array_fill(0, ARRAY[16])::halfvec,
	array_fill(0, ARRAY[16])::int8vec, 0::bit(64), '{}/100');
CREATE INDEX t_cosine ON t USING hnsw (v vector_cosine_ops);
CREATE INDEX t_twin ON t USING ivfflat (v vector_cosine_ops);
CREATE INDEX t_ip ON t USING hnsw (v vector_ip_ops);
CREATE INDEX t_l1 ON t USING hnsw (h halfvec_l1_ops);
CREATE INDEX t_bytes ON t USING hnsw (i int8vec_cosine_ops);
CREATE INDEX t_hamming ON t USING hnsw (b bit_hamming_ops);
CREATE INDEX t_sparse ON t USING hnsw (s sparsevec_l2_ops);
CREATE INDEX t_part ON t USING hnsw (v vector_l2_ops) WHERE id % 3 = 0;
CREATE INDEX t_expression ON t USING hnsw ((subvector(v, 1, 8)::vector(8)) vector_l2_ops);
ANALYZE t;
SELECT i, recall FROM unnest(
	'{t_cosine,t_twin,t_ip,t_l1,t_bytes,t_hamming,t_sparse,t_part,t_expression}'::regclass[]) i,
	hnswc_recall(i, sample => 50, beam_widths => '{400}');
SELECT count(*) FROM hnswc_recall('t_cosine', ARRAY[]::vector[]);
SELECT beam_width, recall
	FROM hnswc_recall('t_part', ARRAY[NULL, test_vector(1, 16)], beam_widths => '{400}');
-- the planner cannot prove that a cast to a domain keeps nulls
CREATE DOMAIN embedding AS vector(3) CHECK (vector_norm(VALUE) > 0);
CREATE TABLE checked AS SELECT test_vector(i, 3) AS v FROM generate_series(1, 300) i
	UNION ALL SELECT NULL;
CREATE INDEX checked_idx ON checked USING hnsw ((v::embedding) vector_l2_ops);
SELECT recall FROM hnswc_recall('checked_idx', sample => 5, beam_widths => '{400}');
-- without a constraint, the cast is only a relabeling
DROP INDEX checked_idx;
CREATE DOMAIN unchecked AS vector(3);
CREATE INDEX checked_idx ON checked USING hnsw ((v::unchecked) vector_l2_ops);
SELECT recall FROM hnswc_recall('checked_idx', sample => 5, beam_widths => '{400}');
DROP TABLE checked;
DROP DOMAIN embedding, unchecked;

-- Users without SELECT on the table get an error. With row-level security, queries see the user's
-- rows.
CREATE ROLE hnsw_recall_user;
GRANT USAGE ON SCHEMA "A b" TO hnsw_recall_user;
SET ROLE hnsw_recall_user;
SELECT recall FROM hnswc_recall('"A b"."I y"', sample => 5);
RESET ROLE;
GRANT SELECT ("my v") ON "A b"."T x" TO hnsw_recall_user;
SET ROLE hnsw_recall_user;
SELECT count(*) FROM hnswc_recall('"A b"."I y"', sample => 5);
RESET ROLE;
UPDATE "A b"."T x" SET owner = 'hnsw_recall_user' WHERE id % 50 = 0;
ALTER TABLE "A b"."T x" ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON "A b"."T x" USING (owner = current_user);
SET ROLE hnsw_recall_user;
SELECT recall FROM hnswc_recall('"A b"."I y"', k => 1000, sample => 100, beam_widths => '{1000}');
SELECT count(*) FROM hnswc_recall('"A b"."I y"',
	queries => ARRAY(SELECT "my v" FROM "A b"."T x" WHERE id > 0 LIMIT 1));
RESET ROLE;
-- no visible rows: no result; the owner sees all rows
ALTER POLICY own ON "A b"."T x" USING (owner = 'nobody');
SET ROLE hnsw_recall_user;
SELECT count(*) FROM hnswc_recall('"A b"."I y"', sample => 5);
RESET ROLE;
SELECT count(*) FROM hnswc_recall('"A b"."I y"', sample => 5);
REVOKE ALL ON SCHEMA "A b" FROM hnsw_recall_user;
REVOKE ALL ON "A b"."T x" FROM hnsw_recall_user;
DROP TABLE "A b"."T x";
DROP SCHEMA "A b";
-- If a policy excludes the key of a query, its search ends before the index is read.
CREATE TABLE keyed AS SELECT i % 2 AS tenant, test_vector(i, 3)::vector(3) AS v
	FROM generate_series(1, 100) i;
CREATE INDEX keyed_idx ON keyed USING hnsw (tenant, v vector_l2_ops);
ALTER TABLE keyed ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON keyed USING (tenant = 1);
GRANT SELECT ON keyed TO hnsw_recall_user;
SET ROLE hnsw_recall_user;
SELECT tenant, recall FROM generate_series(0, 1) tenant,
	hnswc_recall('keyed_idx', ARRAY[ROW(tenant, test_vector(1, 3))], beam_widths => '{400}');
RESET ROLE;
DROP TABLE keyed;

DROP ROLE hnsw_recall_user;

-- errors
CREATE INDEX t_btree ON t (id);
CREATE TABLE p (id int, v vector(3)) PARTITION BY LIST (id);
CREATE INDEX p_idx ON p USING hnsw (v vector_l2_ops);
SELECT * FROM hnswc_recall('t');
SELECT * FROM hnswc_recall('t_btree');
SELECT * FROM hnswc_recall('p_idx');
SELECT * FROM hnswc_recall(0);
SELECT * FROM hnswc_recall(NULL);
SELECT * FROM hnswc_recall('t_ip', k => 0);
SELECT * FROM hnswc_recall('t_ip', k => NULL);
SELECT * FROM hnswc_recall('t_ip', sample => 0);
SELECT * FROM hnswc_recall('t_ip', beam_widths => '{10,0}');
SELECT * FROM hnswc_recall('t_ip', beam_widths => '{10,NULL}');
SELECT * FROM hnswc_recall('t_ip', ARRAY['[1]'::halfvec]);
SELECT * FROM hnswc_recall('t_ip', ARRAY['[1]'::vector]);
SELECT * FROM hnswc_recall('t_ip', queries => ARRAY(SELECT h FROM t));
SELECT * FROM hnswc_recall('t_ip', queries => ARRAY(SELECT ROW(v, id) FROM t));
SELECT * FROM hnswc_recall('t_ip', ARRAY[ROW(test_vector(1, 16)), NULL, ROW(1)]);
SELECT * FROM hnswc_recall('t_ip', ARRAY['SELECT v FROM t']);
SELECT count(*) FROM hnswc_recall('t_ip', beam_widths => '{}');
DROP TABLE t, p;
DROP FUNCTION test_vector, recall;
