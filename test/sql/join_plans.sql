-- A search with joins gets a join node only if both of its plans are valid, and its lookups are
-- cheap.
\pset format unaligned
\pset tuples_only on
SET max_parallel_workers_per_gather = 0;
SET jit = off;
CREATE TABLE documents (id int PRIMARY KEY, is_public boolean, radius float8, meta jsonb);
INSERT INTO documents SELECT i, false, i % 3, jsonb_build_object('lang', i % 2)
	FROM generate_series(0, 1999) i;
CREATE TABLE chunks (id int PRIMARY KEY, document int, meta jsonb, v vector(2));
INSERT INTO chunks SELECT i, i / 3,
	jsonb_build_object('kind', i % 2, 'source', CASE i % 2 WHEN 0 THEN (i / 3)::text ELSE 'x' END),
	ARRAY[i % 71, i / 71] FROM generate_series(0, 5999) i;
CREATE INDEX ON chunks (document);
CREATE INDEX ON chunks USING hnsw (v vector_l2_ops);
CREATE TABLE grants (person int, document int, expires date) PARTITION BY RANGE (expires);
CREATE TABLE expired PARTITION OF grants FOR VALUES FROM (MINVALUE) TO ('2020-01-01');
CREATE TABLE valid PARTITION OF grants FOR VALUES FROM ('2020-01-01') TO (MAXVALUE)
	PARTITION BY HASH (person);
CREATE TABLE valid_0 PARTITION OF valid FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE valid_1 PARTITION OF valid FOR VALUES WITH (MODULUS 2, REMAINDER 1);
INSERT INTO grants SELECT i % 10, i, '2999-01-01' FROM generate_series(0, 999) i;
CREATE TABLE members (person int, team int, PRIMARY KEY (person, team));
INSERT INTO members SELECT i / 3, i * 17 FROM generate_series(0, 899) i;
CREATE TABLE shares (team int, document int, PRIMARY KEY (team, document));
INSERT INTO shares SELECT i / 2, i % 29000 FROM generate_series(0, 29999) i;
VACUUM ANALYZE documents, chunks, grants, members, shares;

-- Runs a query, and returns its plan.
CREATE FUNCTION plan_of(query text, OUT plan jsonb) LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE 'EXPLAIN (ANALYZE, BUFFERS, TIMING off, FORMAT json) ' || query INTO plan;
	plan := plan->0->'Plan';
END $$;
CREATE FUNCTION outcome(query text) RETURNS text LANGUAGE sql AS $$
	SELECT format('%s rows by %s', (plan->'Actual Rows')::int,
		CASE WHEN plan::text ~ 'Vector Join' THEN 'a join node'
			WHEN plan::text ~ 'chunks_v_idx' THEN 'a search' ELSE 'the exact plan' END)
	FROM plan_of(query) plan
$$;

-- Two plans cannot share a hashed subquery that depends on an outer query's values.
SET app.person = 3;
SELECT person, score, outcome(format($$SELECT FROM generate_series(0, 9) p, LATERAL (
	WITH own AS MATERIALIZED (SELECT p AS id)
	SELECT c.id FROM chunks c JOIN documents d ON d.id = c.document WHERE is_public
		OR d.id IN (SELECT document FROM grants WHERE person = %s AND expires > current_date)
	ORDER BY (v <-> ARRAY[p, 1]::vector) %s LIMIT 10) found$$, person, score))
FROM unnest(ARRAY['p', '(SELECT p)', '(TABLE own)', '3',
		$$(SELECT current_setting('app.person')::int)$$]) person,
	unnest(ARRAY['', '+ (c.id % 2 = 0)::int']) score;

-- A subquery in a condition can run twice even if it is recursive.
SELECT outcome($$SELECT c.id FROM chunks c JOIN documents d ON d.id = c.document WHERE is_public
	OR d.id IN (WITH RECURSIVE t (i) AS (SELECT 1 UNION SELECT i * 2 % 997 FROM t) TABLE t)
	ORDER BY v <-> '[1,1]' LIMIT 10$$);

-- PostgreSQL can make only one plan for max() by an index. A WITH query needs only one.
SELECT outcome($$SELECT id FROM chunks WHERE document IN (SELECT max(id) FROM documents)
	ORDER BY v <-> '[1,1]' LIMIT 3$$);
SELECT outcome($$WITH last AS MATERIALIZED (SELECT max(id) FROM documents)
	SELECT id FROM chunks WHERE document IN (TABLE last) ORDER BY v <-> '[1,1]' LIMIT 3$$);

-- An outer join with a subquery that cannot run twice is also left to PostgreSQL's costs.
SELECT outcome($$SELECT c.id FROM chunks c LEFT JOIN (SELECT * FROM shares LIMIT 30000) s
	USING (document) ORDER BY v <-> '[1,1]' LIMIT 1$$);

-- Conditions on the searched table guard a cast in a join, also with a threshold.
SELECT outcome(format($$SELECT c.id FROM chunks c JOIN documents d ON %s
	WHERE c.meta->>'kind' = '0' AND d.id > 1900 AND v <-> '[1,1]' < 999
	ORDER BY v <-> '[1,1]' LIMIT 10$$, condition))
FROM unnest(ARRAY[$$d.id = (c.meta->>'source')::int$$,
	$$d.id = c.document AND d.id >= (c.meta->>'source')::int$$]) condition;

-- So do the conditions on a joined table, even if they cost more than the cast.
SELECT outcome($$SELECT c.id FROM chunks c JOIN chunks other
	ON other.id = c.document AND (other.meta->>'source')::int <= c.id
	WHERE other.meta->>'kind' = ANY (ARRAY(SELECT '0')) ORDER BY c.v <-> '[1,1]' LIMIT 10$$);

-- That also holds for a search without a join node.
SET enable_sort = off;
SELECT outcome(format($$SELECT c.id FROM chunks c JOIN chunks other
	ON other.id = c.document AND (other.meta->>'source')::int <= c.id %s
	WHERE other.meta->>'kind' = ANY (ARRAY(SELECT '0')) ORDER BY c.v <-> '[1,1]' LIMIT 10 %s$$,
	joins, locks))
FROM (VALUES ('JOIN (SELECT id FROM documents LIMIT 1) d ON d.id < c.id', ''), ('', 'FOR SHARE'))
	forms (joins, locks);
RESET enable_sort;

-- The pre-filter subplan omits a threshold and the conditions that may fail, but not a policy.
BEGIN;
ALTER TABLE chunks ENABLE ROW LEVEL SECURITY;
CREATE POLICY even ON chunks USING (meta->>'kind' = '0');
SET LOCAL ROLE pg_read_all_data;
SELECT DISTINCT scan->>'Filter' ~ '<->' AS threshold, scan->>'Filter' ~ 'kind' AS policy
FROM jsonb_path_query(plan_of($$SELECT c.id FROM chunks c JOIN documents d ON d.id = c.document
	WHERE d.id > 1900 AND v <-> '[1,1]' < 999 ORDER BY v <-> '[1,1]' LIMIT 10$$),
	'strict $.** ? (@."Relation Name" == "chunks")') scan ORDER BY 1;
ROLLBACK;

-- The distance equals a column that the query does not return.
SELECT outcome(format($$SELECT c.id FROM chunks c JOIN documents d ON d.id = c.document
	JOIN members m ON m.person = d.id %% 300
	WHERE d.radius = c.v <-> '[1,0]' ORDER BY %s LIMIT 10$$, key))
FROM unnest(ARRAY[$$c.v <-> '[1,0]'$$, 'd.radius']) key;

-- Joined rows without an index may be many more than expected.
SELECT outcome($$SELECT c.id FROM chunks c JOIN documents d ON d.id::text = c.meta->>'source'
	WHERE d.meta->>'lang' = '1' ORDER BY v <-> '[1,1]' LIMIT 50$$);

-- A join that reads all of its input for each result pays only if the LIMIT is known to be small.
SELECT outcome(format($$SELECT id FROM chunks JOIN grants USING (document)
	ORDER BY v <-> '[1,1]' LIMIT %s$$, count)) FROM unnest('{10, 500, (SELECT 500)}'::text[]) count;

-- A large subquery is hashed only once, so it does not make lookups expensive.
SELECT outcome($$SELECT c.id FROM chunks c JOIN documents d ON d.id = c.document
	WHERE is_public OR d.id IN (SELECT document FROM shares) ORDER BY v <-> '[1,1]' LIMIT 100$$);

-- A lookup by the second column of a btree would read all of it.
SELECT (plan->'Shared Hit Blocks')::int < 180 FROM plan_of($$SELECT c.id FROM chunks c
	JOIN shares USING (document) JOIN members USING (team) WHERE person = 2
	ORDER BY v <-> '[1,1]' LIMIT 10$$) plan;

-- Of two indexes that seem equally good, lookups use the unique one.
CREATE TABLE labels WITH (autovacuum_enabled = off) AS
	SELECT id, id AS document, id % 2 AS kind FROM chunks;
CREATE UNIQUE INDEX by_unique_key ON labels (id);
CREATE INDEX by_document ON labels (document);
ANALYZE labels;
SELECT plan #>> '{Plans,0,Plans,0,Plans,1,Index Name}' FROM plan_of($$SELECT FROM chunks c
	JOIN labels USING (id, document) WHERE kind = 0 ORDER BY v <-> '[1,1]' LIMIT 10$$) plan;

-- No node of the plan keeps a penalty, which would start JIT compilation.
SELECT max(cost::float8) < 1000 FROM jsonb_path_query(plan_of($$
	SELECT c.id FROM chunks c JOIN documents d ON d.id = c.document
	WHERE d.id = 5 AND (is_public OR d.id IN (SELECT document FROM grants WHERE person = 1))
	ORDER BY v <-> '[1,1]' LIMIT 10$$), 'strict $.**."Total Cost"') cost;

-- The TID set may arrive between two rows with the same vector. The others are returned only once.
CREATE TABLE copies WITH (autovacuum_enabled = off) AS
	SELECT id, id % 997 AS team, ARRAY[id / 5, 0]::vector(2) AS v FROM generate_series(1, 20000) id;
CREATE INDEX ON copies USING hnsw (v vector_l2_ops);
CREATE INDEX ON copies (team);
CREATE TABLE teams (team int PRIMARY KEY) WITH (autovacuum_enabled = off);
INSERT INTO teams SELECT generate_series(0, 996, 20);
ANALYZE copies, teams;
CREATE FUNCTION nearest(q vector) RETURNS SETOF int LANGUAGE plpgsql AS $$
BEGIN
	RETURN QUERY EXECUTE 'SELECT id FROM copies JOIN teams USING (team) WHERE team < 900
		ORDER BY v <-> $1 LIMIT 100' USING q;
END $$;
SELECT count(*), count(DISTINCT (x, id))
FROM generate_series(0, 3992, 32) x, nearest(ARRAY[x, 0]::vector) id;

DROP TABLE documents, chunks, grants, members, shares, labels, copies, teams;
DROP FUNCTION outcome, plan_of, nearest;
