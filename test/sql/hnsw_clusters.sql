-- Rows of tight clusters are told apart, although codes of a few bits are nearly the same for all
-- rows of a cluster. A search for a row's own vector finds the row, unless it ends in another
-- cluster, which may happen to one in a hundred. Half of the rows are there when the index is
-- built, the others are inserted.
SET client_min_messages = warning;
-- the data follow from the seed, too: PGOPTIONS='-c hnswc.seed=7' tries others
LOAD 'hnswc';
SELECT FROM setseed(current_setting('hnswc.seed')::int / 2147483648.0);
CREATE TABLE centers AS SELECT c, array_agg(100 * random()) AS x
	FROM generate_series(0, 19) c, generate_series(1, 64) GROUP BY c;
CREATE FUNCTION confused(width float8, options text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	others int;
	hidden bigint;
BEGIN
	CREATE TABLE source AS SELECT i AS id,
		(SELECT array_agg(x + width * random()) FROM unnest(centers.x) x)::vector AS v
		FROM generate_series(1, 3000) i JOIN centers ON c = i % 20;
	CREATE TABLE clustered AS SELECT * FROM source WHERE id <= 1500;
	ALTER TABLE clustered ALTER v TYPE vector(64);
	EXECUTE 'CREATE INDEX clustered_idx ON clustered USING hnsw (v vector_l2_ops) ' || options;
	INSERT INTO clustered SELECT * FROM source WHERE id > 1500;
	SELECT count(*) INTO others FROM (SELECT * FROM clustered WHERE id % 7 = 0) q
		CROSS JOIN LATERAL (SELECT id FROM clustered ORDER BY v <-> q.v LIMIT 1) found
		WHERE found.id <> q.id AND found.id % 20 = q.id % 20;
	SELECT unreachable INTO hidden FROM hnswc_check('clustered_idx', searches => 0);
	DROP TABLE clustered, source;
	RETURN CASE WHEN others <= 10 AND hidden <= 10 THEN 'hardly any'
		ELSE format('%s of 428, and %s of 3000 cannot be reached', others, hidden) END;
END $$;
SET enable_seqscan = off;
SELECT width, confused(width, '') FROM unnest(ARRAY[.1, 1, 3]) width;
SELECT options, confused(.3, options)
	FROM unnest(ARRAY['WITH (bits = 8)', 'WITH (rerank = index)']) options;

-- Only the rows that codes cannot tell apart get copies of their vectors.
CREATE TABLE clustered (width float8, v vector(64));
INSERT INTO clustered
	SELECT width, (SELECT array_agg(x + width * random()) FROM unnest(centers.x) x)
	FROM unnest(ARRAY[1, 100]) width, generate_series(1, 600) i JOIN centers ON c = i % 2;
CREATE INDEX tight ON clustered USING hnsw (v vector_l2_ops) WHERE width = 1;
CREATE INDEX wide ON clustered USING hnsw (v vector_l2_ops) WHERE width > 1;
SELECT i, details ->> 'rerank' AS rerank, details['vector_bytes']::int >= 600 * 256 AS has_all,
	details['vector_bytes']::int = 0 AS has_none
	FROM unnest('{tight,wide}'::regclass[]) i, hnswc_stats(i, true);
DROP TABLE clustered;
DROP FUNCTION confused;
DROP TABLE centers;
