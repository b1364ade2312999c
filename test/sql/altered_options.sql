-- ALTER INDEX rejects the options with which a rebuild would fail, and no others.
SET client_min_messages = error;
SET max_parallel_maintenance_workers = 0;
CREATE TABLE t (v vector(3));
CREATE INDEX i ON t USING hnsw (v vector_l2_ops);
-- the first statement of a session loads the library
\c -
ALTER INDEX i SET (m = 48);
TRUNCATE t;
ALTER INDEX i SET (m = 48, ef_construction = 96);
ALTER INDEX i RESET (ef_construction);
ALTER TABLE i SET (ef_construction = 95);
SELECT reloptions FROM pg_class WHERE oid = 'i'::regclass;
ALTER INDEX i RESET (m, ef_construction);

-- An index that already has such options can be renamed and repaired.
UPDATE pg_class SET reloptions = '{m=48}' WHERE oid = 'i'::regclass;
ALTER INDEX i RENAME TO j;
ALTER INDEX j SET (ef_construction = 96);
TRUNCATE t;
-- Neither other kinds of index nor a column without dimensions are obstacles.
CREATE INDEX b ON t (v);
ALTER INDEX b SET (fillfactor = 50);
-- Releases before 1.4.0 let ALTER TABLE remove the dimensions.
UPDATE pg_attribute SET atttypmod = -1 WHERE attrelid IN ('t'::regclass, 'j'::regclass)
	AND attname = 'v';
ALTER INDEX j SET (ef_search = 10);
SELECT reindex, advice FROM hnswc_indexes() WHERE index = 'j'::regclass;
SELECT reindex, advice FROM hnswc_stats('j');
DROP TABLE t;

-- ALTER TABLE keeps an index's file only if it could build the index.
CREATE DOMAIN label AS text;
CREATE TABLE t (k varchar(5), v vector(3));
INSERT INTO t VALUES ('a', '[1,2,3]');
CREATE INDEX i ON t USING ivfflat (k, v vector_l2_ops);
SELECT pg_relation_filenode('i') AS file \gset
ALTER TABLE t ALTER k TYPE varchar(9);
ALTER TABLE t ALTER k TYPE label;
SELECT pg_relation_filenode('i') = :file AS is_kept;
ALTER TABLE t ALTER v TYPE vector;
CREATE EXTENSION citext SCHEMA pg_catalog;
ALTER TABLE t ALTER k TYPE citext;
TRUNCATE t;
SELECT advice FROM hnswc_stats('i');
DROP TABLE t;
CREATE TABLE t (k text, v vector(3)) PARTITION BY LIST (k);
CREATE INDEX i ON t USING hnsw (v vector_l2_ops);
ALTER TABLE t ALTER v TYPE vector;
ALTER TABLE t ALTER v TYPE vector(4);
DROP TABLE t;
DROP DOMAIN label;
DROP EXTENSION citext;

-- Returns the numbers of accepted and rejected options. Raises an error unless ALTER INDEX and
-- CREATE INDEX, which restores a dump, decide alike, and an altered index can be rebuilt.
SET client_min_messages = error;
CREATE FUNCTION try(type text, definition text, options text[], OUT accepted int, OUT rejected int)
LANGUAGE plpgsql AS $$
DECLARE
	option text;
	refusal text;
BEGIN
	accepted := 0;
	rejected := 0;
	EXECUTE format('CREATE TEMP TABLE t (k int, v %s); CREATE INDEX i ON t USING %s', type,
		definition);
	FOREACH option IN ARRAY options LOOP
		BEGIN
			EXECUTE format('ALTER INDEX i SET (%s)', option);
			refusal := NULL;
		EXCEPTION WHEN invalid_parameter_value OR program_limit_exceeded THEN
			refusal := sqlerrm;
		END;
		IF refusal IS NULL THEN
			REINDEX INDEX i;
			ALTER INDEX i RESET (m, ef_construction, layers, bits, rerank, lists, leaves);
			accepted := accepted + 1;
			CONTINUE;
		END IF;
		BEGIN
			EXECUTE format('CREATE INDEX ON t USING %s WITH (%s)', definition, option);
			RAISE 'only ALTER INDEX rejects %', option;
		EXCEPTION WHEN invalid_parameter_value OR program_limit_exceeded THEN
			ASSERT sqlerrm = refusal;
			rejected := rejected + 1;
		END;
	END LOOP;
	DROP TABLE t;
END $$;

CREATE TABLE options (method, option) AS
	SELECT 'hnsw', concat_ws(', ', graph, 'bits = ' || bits, 'rerank = ' || rerank)
	FROM unnest('{"m = 2, ef_construction = 4", "m = 33", "layers = 1",
			"m = 100, ef_construction = 1000"}'::text[]) graph,
		unnest('{NULL,4,8,32}'::text[]) bits, unnest('{NULL,index,table}'::text[]) rerank
	UNION ALL
	SELECT 'ivfflat', concat_ws(', ', 'lists = 32768, leaves = 1', 'bits = ' || bits,
		'rerank = ' || rerank)
	FROM unnest('{NULL,0.25,0.5,1,2,4,8}'::text[]) bits, unnest('{NULL,index,table}'::text[]) rerank
	UNION ALL
	SELECT 'inverted', unnest('{m = 2, bits = 8, rerank = index, recall = 0.9}'::text[]);
SELECT type, method, columns, try.*
FROM (VALUES
	('vector(1)', 'hnsw', 'v vector_l1_ops'),
	('vector(1950)', 'hnsw', 'v vector_l2_ops'),
	('vector(16000)', 'hnsw', 'k, v vector_cosine_ops'),
	('halfvec(8000)', 'hnsw', 'v halfvec_ip_ops'),
	('int8vec(7500)', 'hnsw', 'v int8vec_l2_ops'),
	('bit(64000)', 'hnsw', 'v bit_jaccard_ops'),
	('sparsevec(2000)', 'hnsw', 'v sparsevec_l2_ops'),
	('sparsevec(100000)', 'hnsw', 'v sparsevec_ip_ops'),
	('vector(1)', 'ivfflat', 'v vector_ip_ops'),
	('vector(16000)', 'ivfflat', 'v vector_l2_ops'),
	('bit(64000)', 'ivfflat', 'v bit_hamming_ops'),
	('halfvec(64)[]', 'ivfflat', 'v halfvec_max_sim_ops'),
	('sparsevec(100)', 'inverted', 'v sparsevec_ip_ops')) indexes (type, method, columns),
	try(type, format('%s (%s)', method, columns),
		ARRAY(SELECT option FROM options o WHERE o.method = indexes.method));
DROP TABLE options;
DROP FUNCTION try;
