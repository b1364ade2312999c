-- A new version of a row with the same vector joins the old version's element without a search,
-- whichever statement has made it. Any other row gets the right element, too.

\getenv srcdir PG_ABS_SRCDIR
\set test_vector :srcdir '/include/test_vector.sql'
\set ECHO none
\i :test_vector
\set ECHO all

CREATE TABLE t (id int PRIMARY KEY, k int, n int DEFAULT 0, plain int, v vector(16))
	WITH (fillfactor = 50, autovacuum_enabled = off);
INSERT INTO t (id, k, v) SELECT i, i % 2, test_vector(i, 16) FROM generate_series(1, 2000) i;
CREATE INDEX ON t (n);
CREATE INDEX i ON t USING hnsw (k, v vector_l2_ops);

-- Runs a statement for 100 rows, and checks the index. A search reads over 50 pages for each row.
CREATE FUNCTION try(statement text, name text DEFAULT 'i') RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	index regclass := name;
	elements int := (hnswc_check(index, searches => 0)).details['elements'];
	pages int8 := pg_stat_get_xact_blocks_fetched(index);
BEGIN
	EXECUTE statement;
	pages := pg_stat_get_xact_blocks_fetched(index) - pages;
	RETURN format('%s, %s new elements', CASE WHEN pages < 2000 THEN 'direct' ELSE 'searches' END,
		(hnswc_check(index, true, 0)).details['elements']::int - elements);
END $$;

SELECT try('UPDATE t SET n = 1 WHERE id <= 100');
-- the element has two rows now
SELECT try('UPDATE t SET n = 2, v = v::text::vector WHERE id <= 100');
SELECT try('INSERT INTO t SELECT * FROM t WHERE id BETWEEN 101 AND 200
	ON CONFLICT (id) DO UPDATE SET n = 1, v = excluded.v');
SELECT try('MERGE INTO t USING generate_series(201, 300) i ON id = i
	WHEN MATCHED THEN UPDATE SET n = 1');
SELECT try('WITH one AS (UPDATE t SET n = 1 WHERE id BETWEEN 301 AND 350)
	UPDATE t SET n = 1 WHERE id BETWEEN 351 AND 400');
-- the index has the first version of a HOT chain
UPDATE t SET plain = 1 WHERE id % 20 = 0;
SELECT try('UPDATE t SET n = 3 WHERE id % 20 = 0');

-- Another key or another vector needs another element.
SELECT try('UPDATE t SET k = 1 - k WHERE id BETWEEN 401 AND 500');
SELECT try('UPDATE t SET v = test_vector(-id, 16) WHERE id BETWEEN 501 AND 600');
-- The last row that MERGE has matched is not the old version of one that it inserts.
SELECT try('MERGE INTO t USING (SELECT i, i % 2 * 3000 + i AS id FROM generate_series(601, 800) i) s
	ON t.id = s.id WHEN MATCHED THEN UPDATE SET n = 1
	WHEN NOT MATCHED THEN INSERT (id, k, v) VALUES (s.id, 0, test_vector(s.id, 16))');

-- A trigger runs statements on the same table, before the outer one inserts into the index.
CREATE FUNCTION nested() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	UPDATE t SET n = 5 WHERE id = NEW.id + 50;
	RETURN NEW;
END $$;
CREATE TRIGGER nested BEFORE UPDATE ON t FOR EACH ROW WHEN (NEW.n = 4) EXECUTE FUNCTION nested();
SELECT try('UPDATE t SET n = 4 WHERE id BETWEEN 801 AND 850');
CREATE OR REPLACE FUNCTION nested() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	NEW.v = test_vector(-NEW.id, 16);
	RETURN NEW;
END $$;
SELECT try('UPDATE t SET n = 4 WHERE id BETWEEN 901 AND 1000');

-- The old version may have no element.
UPDATE t SET v = NULL WHERE id BETWEEN 1001 AND 1100;
SELECT try('UPDATE t SET v = test_vector(-id, 16) WHERE id BETWEEN 1001 AND 1100');

-- Partitions, whose columns have other numbers than their parent's.
CREATE TABLE p (id int, k int, n int, v vector(16), PRIMARY KEY (id, k)) PARTITION BY LIST (k);
CREATE TABLE p0 (v vector(16), n int, k int NOT NULL, id int NOT NULL);
ALTER TABLE p ATTACH PARTITION p0 FOR VALUES IN (0);
CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1);
INSERT INTO p SELECT i, i % 2, 0, test_vector(i, 16) FROM generate_series(1, 2000) i;
CREATE INDEX ON p (n);
CREATE INDEX ON p USING hnsw (v vector_l2_ops);
SELECT try('UPDATE p SET n = 1 WHERE id <= 200', 'p0_v_idx');
SELECT try('INSERT INTO p SELECT * FROM p WHERE id BETWEEN 201 AND 400
	ON CONFLICT (id, k) DO UPDATE SET n = 1, v = excluded.v', 'p0_v_idx');
SELECT try('UPDATE p SET k = 0, n = 1 WHERE id BETWEEN 401 AND 600', 'p0_v_idx');

DROP TABLE t, p;
DROP FUNCTION try, nested, test_vector;
