-- If the number of rows that pass is not known, the plan is the one whose worst case is bounded.
-- Costs depend on the shape of a table, so a single table would prove little.
-- Tables that are only planned for have few different vectors, which are quick to index.
SET client_min_messages = warning;
CREATE FUNCTION index_of(query text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	plan json;
BEGIN
	EXECUTE 'EXPLAIN (FORMAT json) ' || query INTO plan;
	RETURN coalesce(substring(plan::text FROM '"Index Name": "(\w+)"'), 'none');
END $$;

-- A generic plan for a tenant. One tenant has half of the rows.
SET plan_cache_mode = force_generic_plan;
CREATE FUNCTION tenant_plan(dims int, tenants int, is_clustered bool) RETURNS text
LANGUAGE plpgsql AS $$
DECLARE
	result text;
BEGIN
	EXECUTE format('CREATE TABLE t (tenant int, v vector(%s))', dims);
	INSERT INTO t SELECT i % 2 * (i % tenants), array_fill(i % 7, ARRAY[dims])
		FROM generate_series(1, 4000) i
		ORDER BY CASE WHEN is_clustered THEN i % 2 * (i % tenants) ELSE i END;
	CREATE INDEX everyone ON t USING hnsw (v vector_l2_ops) WITH (ef_construction = 32);
	CREATE INDEX own_graph ON t USING hnsw (tenant, v vector_l2_ops) WITH (ef_construction = 32);
	CREATE INDEX btree ON t (tenant);
	ANALYZE t;
	PREPARE s(int, vector) AS SELECT tenant FROM t WHERE tenant = $1 ORDER BY v <-> $2 LIMIT 10;
	result := index_of('EXECUTE s(0, NULL)');
	DEALLOCATE s;
	DROP TABLE t;
	RETURN result;
END $$;
SELECT dims, tenants, tenant_plan(dims, tenants, false) AS spread,
	tenant_plan(dims, tenants, true) AS clustered
FROM unnest('{3,100}'::int[]) dims, unnest('{11,101,1001}'::int[]) tenants;

-- A second condition with an index takes the place of the tenant's graph only if few rows pass it.
CREATE TABLE t AS SELECT i AS id, i % 2 * (i % 301) AS tenant, i % 10 AS kind,
	array_fill(i % 7, '{32}')::vector(32) AS v FROM generate_series(1, 8000) i;
CREATE INDEX everyone ON t USING hnsw (v vector_l2_ops) WITH (ef_construction = 32);
CREATE INDEX own_graph ON t USING hnsw (tenant, v vector_l2_ops) WITH (ef_construction = 32);
CREATE INDEX by_kind ON t (tenant, kind);
CREATE INDEX by_id ON t (id);
ANALYZE t;
PREPARE many AS SELECT id FROM t WHERE tenant = $1 AND kind < $2 ORDER BY v <-> $3 LIMIT 10;
PREPARE tenth AS SELECT id FROM t WHERE tenant = $1 AND kind = $2 ORDER BY v <-> $3 LIMIT 10;
PREPARE one AS SELECT id FROM t WHERE tenant = $1 AND id = $2 ORDER BY v <-> $3 LIMIT 10;
SELECT name, index_of(format('EXECUTE %s(0, 9, NULL)', name))
FROM unnest('{many,tenth,one}'::text[]) name;
DROP TABLE t;

-- Filters on JSON fields have no statistics. Some rows have no vector.
CREATE TABLE t AS SELECT i AS id, jsonb_build_object('lang', 'en', 'n', i % 2) AS meta,
	CASE WHEN i > 1 THEN ARRAY[i % 71, i / 71] END::vector(2) AS v FROM generate_series(1, 2000) i;
CREATE INDEX graph ON t USING hnsw (v vector_l2_ops);
CREATE INDEX lists ON t USING ivfflat (v vector_ip_ops);
ANALYZE t;
SELECT filter, index_of(format(query, filter, '<->')), index_of(format(query, filter, '<#>'))
FROM unnest(ARRAY[$$meta->>'lang' = 'en'$$, $$meta->>'lang' = 'en' AND meta->>'n' = '1'$$,
	$$meta->>'lang' IN ('en', 'de')$$, $$(meta->>'n')::int BETWEEN 0 AND 5$$,
	$$meta->>'x' IS NULL OR meta->'n' = '1'$$, $$meta @> (SELECT '{"n": 1}'::jsonb)$$,
	-- statistics say that hardly any row passes these, so rows without a vector may be needed
	'id = 7', $$id = 7 AND meta->>'lang' = 'en'$$]) filter,
	(VALUES ($$SELECT id FROM t WHERE %s ORDER BY v %s '[1,1]' LIMIT 10$$)) q (query);
-- Such a scan returns them after the others, as a sort does: from the table, or from its bitmap.
CREATE VIEW few AS SELECT
	ARRAY(SELECT id FROM t WHERE id < 4 ORDER BY v <-> '[1,1]' LIMIT 10) AS graph,
	ARRAY(SELECT id FROM t WHERE id < 4 ORDER BY v <#> '[1,1]' LIMIT 10) AS lists,
	ARRAY(SELECT id FROM t WHERE id < 4 AND meta->>'n' = '0' ORDER BY v <-> '[1,1]' LIMIT 10);
SELECT *, index_of('TABLE few') FROM few;
CREATE INDEX by_id ON t (id);
SELECT *, index_of('TABLE few') FROM few;
DROP TABLE t CASCADE;

-- Returns the kinds of nodes that read or sort the rows of t, and the indexes of t.
CREATE FUNCTION steps_of(query text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	line text;
	steps text;
BEGIN
	FOR line IN EXECUTE 'EXPLAIN (COSTS off) ' || query LOOP
		steps := concat_ws(', ', nullif(steps, ''),
			substring(line FROM '(?<=>  )Sort|Filtered|Vector Join|Tid Scan|\mt_\w+'));
	END LOOP;
	RETURN steps;
END $$;

CREATE TABLE docs (id int PRIMARY KEY, name varchar UNIQUE, author int);
INSERT INTO docs SELECT i, 'doc' || i, i % 200 FROM generate_series(0, 999) i;
CREATE TABLE t AS SELECT i AS id, i % 300 AS owner, i % 100 AS kind, i % 1000 AS doc,
	('doc' || i % 1000)::varchar COLLATE "C" AS path, ('doc' || i % 1000)::varchar AS name,
	repeat('x', 300) AS body, ARRAY[i % 71, i / 71]::vector(2) AS v FROM generate_series(1, 6000) i;
ALTER TABLE t ADD FOREIGN KEY (doc) REFERENCES docs, ALTER doc SET NOT NULL;
CREATE UNIQUE INDEX t_id ON t (id);
CREATE INDEX t_owner ON t (owner);
CREATE INDEX t_doc ON t (doc);
CREATE INDEX t_name ON t (name);
CREATE INDEX t_path ON t (path);
CREATE INDEX t_graph ON t USING hnsw (v vector_l2_ops) WITH (ef_construction = 32);
CREATE INDEX t_lists ON t USING ivfflat (v vector_ip_ops) INCLUDE (owner);

-- The plan has the search and the bitmap for all estimates, unless only one row can pass.
CREATE FUNCTION plans_of(filter text) RETURNS SETOF text LANGUAGE plpgsql AS $$
DECLARE
	ending text;
	mode text;
BEGIN
	FOREACH ending IN ARRAY ARRAY['<-> $2 LIMIT 10', '<#> $2 LIMIT 10', '<-> $2, t.id LIMIT $3']
	LOOP
		EXECUTE format('PREPARE s(int, vector, int, int[]) AS SELECT t.id FROM t %s ORDER BY v %s',
			filter, ending);
		FOREACH mode IN ARRAY '{force_custom_plan,force_generic_plan}'::text[] LOOP
			PERFORM set_config('plan_cache_mode', mode, true);
			RETURN NEXT regexp_replace(steps_of('EXECUTE s(9999, ''[1,1]'', 10, ''{1,2}'')'),
				't_graph|t_lists', 'search');
		END LOOP;
		DEALLOCATE s;
	END LOOP;
END $$;
CREATE VIEW plans AS SELECT filter, (SELECT string_agg(DISTINCT p, ' | ') FROM plans_of(filter) p)
FROM unnest(ARRAY['WHERE owner = $1', 'WHERE owner < $1', 'WHERE owner = ANY ($4)',
	'WHERE id BETWEEN $1 AND $1 + 5', 'WHERE owner = $1 AND kind = $1', 'WHERE kind = $1',
	'WHERE doc IN (SELECT id FROM docs WHERE author = $1)',
	'WHERE name IN (SELECT name FROM docs WHERE author = $1)',
	'JOIN docs d ON d.id = doc WHERE author = $1', 'JOIN docs USING (name) WHERE author = $1',
	'JOIN docs d ON d.id = doc WHERE owner = $1', 'WHERE id = $1',
	$$WHERE ctid = '(0,1)'$$]) filter;
SELECT * FROM plans;
ANALYZE t, docs;
SELECT * FROM plans;

-- Optional conditions use their bitmaps, and each rescan chooses again.
CREATE FUNCTION optional(filter text, OUT is_right bool, OUT bitmap_rows text)
LANGUAGE plpgsql AS $$
DECLARE
	query text := $q$SELECT string_agg(ARRAY(SELECT id FROM t WHERE %s
			ORDER BY v <-> '[0.1,0.23]' LIMIT 3)::text, ' ')
		FROM (VALUES (7, NULL::varchar), (NULL, NULL), (NULL, 'doc5'), (8, NULL)) p (o, n)$q$;
	plan json;
	found text;
	exact text;
BEGIN
	EXECUTE 'EXPLAIN (ANALYZE, FORMAT json) ' || format(query, filter) INTO plan;
	bitmap_rows := substring(plan::text FROM '"Bitmap Rows": (\d+)');
	EXECUTE format(query, filter) INTO found;
	SET LOCAL enable_indexscan = off;
	EXECUTE format(query, filter) INTO exact;
	RESET enable_indexscan;
	is_right := found = exact;
END $$;
SELECT * FROM unnest(ARRAY['o IS NULL OR owner = o', 'o = 7 OR owner = o',
	'owner = coalesce(o, owner) AND coalesce(n, name) = name',
	'CASE WHEN o > 7 THEN owner = o ELSE true END', 'CASE WHEN o > 7 THEN true ELSE owner = 1 END',
	'owner = 5 AND (n IS NULL OR name = n)', 'kind = 99 AND (n IS NULL OR name = n)']) filter,
	optional(filter);

-- An index does not evaluate an optional condition that could leak rows which a policy hides.
CREATE INDEX t_numeric ON t ((owner::numeric));
ALTER TABLE t ENABLE ROW LEVEL SECURITY;
CREATE POLICY visible ON t USING (kind > 0);
SET ROLE pg_read_all_data;
SELECT filter, steps_of(format($$SELECT id FROM t WHERE current_user = 'admin' OR %s
	ORDER BY v <-> '[1,1]' LIMIT 1$$, filter))
FROM unnest(ARRAY['owner = 7', 'owner::numeric = 7']) filter;
RESET ROLE;

-- A scan that cannot change to the table is not preferred.
SELECT steps_of($$SELECT id FROM t WHERE kind = 999 AND random() < 2
	ORDER BY v <-> '[1,1]' LIMIT 1$$);
SELECT steps_of($$SELECT id FROM t WHERE kind = 999 AND (SELECT random() + id) > 0
	ORDER BY v <-> '[1,1]' LIMIT 1$$);
SET hnsw.iterative_scan = off;
SELECT steps_of($$SELECT id FROM t WHERE kind = 999 ORDER BY v <-> '[1,1]' LIMIT 1$$);
RESET hnsw.iterative_scan;

-- Costs choose between the vector indexes of a column.
CREATE INDEX t_all ON t USING ivfflat (v vector_l2_ops);
CREATE INDEX t_partial ON t USING ivfflat (v vector_l2_ops) WHERE kind = 7;
CREATE INDEX t_included ON t USING ivfflat (v vector_l2_ops) INCLUDE (kind) WHERE body <> '';
SELECT filter, steps_of(format($$SELECT id FROM t WHERE %s ORDER BY v <-> '[1,1]' LIMIT 10$$,
	filter))
FROM unnest(ARRAY['true', 'owner < 30', 'kind = 7', $$kind = 8 AND body <> ''$$]) filter;
DROP INDEX t_all, t_included;

-- A prepared statement keeps its custom plans if the generic one would lack an index.
RESET plan_cache_mode;
CREATE FUNCTION stays_custom(statement text) RETURNS bool LANGUAGE plpgsql AS $$
DECLARE
	result bool;
BEGIN
	EXECUTE 'PREPARE s(int, text) AS ' || statement;
	FOR i IN 1..6 LOOP
		EXECUTE 'EXPLAIN EXECUTE s(7, ''doc77%'')';
	END LOOP;
	SELECT generic_plans = 0 INTO result FROM pg_prepared_statements WHERE name = 's';
	DEALLOCATE s;
	RETURN result;
END $$;
CREATE FUNCTION becomes_generic(filter text) RETURNS bool LANGUAGE sql RETURN NOT stays_custom(
	format($$SELECT t.id FROM t %s ORDER BY v <-> '[1,1]' LIMIT 10$$, filter));
SELECT filter, becomes_generic(filter) FROM unnest(ARRAY['WHERE $1 IS NULL OR owner = $1',
	'WHERE owner = coalesce($1, owner)', 'WHERE CASE WHEN $1 > 0 THEN owner = $1 ELSE true END',
	'WHERE path LIKE $2', 'WHERE kind = $1', 'JOIN docs d ON d.id = doc WHERE path LIKE $2',
	-- these lose nothing
	'WHERE owner = $1', 'WHERE id <> $1', 'WHERE owner = $1 OR doc = $1',
	'WHERE $2 IS NULL OR body = $2', 'JOIN docs d ON d.id = doc WHERE author = $1']) filter;
-- The same scan serves all values, although its generic plan expects far fewer rows or far more.
SELECT filter, becomes_generic(filter) FROM unnest(ARRAY['WHERE id BETWEEN $1 AND $1 + 3000',
	'WHERE id < $1', 'WHERE owner > $1', 'WHERE owner < $1']) filter;
-- These are faster if they are planned with their values: the array is hashed, the subquery gets
-- its index, the more selective index is read first, and the text is parsed only once.
SELECT filter, becomes_generic('WHERE id < $1 AND ' || filter)
FROM unnest(ARRAY['length(body) = ANY (ARRAY[$1, 1, 2, 3, 4, 5, 6, 7, 8, 9])',
	'doc NOT IN (SELECT doc FROM t WHERE id < $1)', 'doc > $1',
	$$to_tsquery('simple', $2) @@ body::tsvector$$]) filter;
-- After a wrong estimate, ivfflat would read its lists twice.
SELECT stays_custom($$SELECT id FROM t WHERE id < $1 ORDER BY v <#> '[1,1]' LIMIT 10$$);
-- One value is far more common than the others.
UPDATE t SET owner = 7 WHERE id % 2 = 0;
ANALYZE t;
SELECT becomes_generic('WHERE owner = $1');
-- The only vector index is a partial one, for a tenant that is far larger than the others.
DROP INDEX t_graph, t_partial;
UPDATE t SET owner = CASE WHEN id % 5 > 0 THEN 7 ELSE id END;
CREATE INDEX t_tenant ON t USING hnsw (v vector_l2_ops) WITH (ef_construction = 32) WHERE owner = 7;
ANALYZE t;
SELECT filter, becomes_generic(filter)
FROM unnest(ARRAY['WHERE owner = $1', 'WHERE id = $1',
	$$WHERE owner = $1 ORDER BY (v <-> '[1,1]') + least(greatest(kind, 0), 1) LIMIT 10 --$$])
	filter;

-- A generic plan is charged wherever its search is, but the charge does not start JIT compilation.
-- The first filter lacks the partial vector index, and the second one lacks t_path.
CREATE FUNCTION generic_cost(statement text) RETURNS float8 LANGUAGE plpgsql
SET plan_cache_mode = force_generic_plan AS $$
DECLARE
	plan json;
BEGIN
	EXECUTE 'PREPARE s(int, text) AS ' || statement;
	EXECUTE 'EXPLAIN (FORMAT json) EXECUTE s(7, ''doc77%'')' INTO plan;
	DEALLOCATE s;
	RETURN plan #>> '{0,Plan,Total Cost}';
END $$;
SET jit_above_cost = 40000;
SELECT place, filter, stays_custom(statement), generic_cost(statement) < 40000 AS is_below_jit
FROM (VALUES
	('FROM', 'SELECT * FROM (%s) s'),
	('WITH', 'WITH s AS MATERIALIZED (%s) SELECT count(*) FROM s'),
	('an expression', 'SELECT ARRAY(%s)'),
	('LATERAL', 'SELECT count(s) FROM generate_series(1, 100) n, LATERAL (%s OFFSET n * 0) s'),
	('each row', 'SELECT ARRAY(%s OFFSET n * 0) FROM generate_series(1, 100) n')) f (place, form),
	unnest(ARRAY['owner = $1', 'owner = 7 AND (path LIKE $2 OR kind > 50)']) filter,
	format(form, format($$SELECT v <-> '[1,1]' FROM t WHERE %s ORDER BY 1 LIMIT 10$$, filter))
		statement;
RESET jit_above_cost;
-- A search that is preferred although few rows are expected costs no more than the exact plan.
SELECT steps_of(search),
	generic_cost(search) <= generic_cost(replace(search, '<->', '<+>')) AS costs_no_more
FROM format($$SELECT id FROM t WHERE owner = 7 AND kind = 999
	ORDER BY v <-> '[1,1]' LIMIT 10$$) search;

-- The penalty of a last resort does not start JIT compilation.
CREATE FUNCTION last_resort(filtered_scan text, OUT steps text, OUT has_penalty bool,
	OUT is_compiled bool) LANGUAGE plpgsql SET jit = on SET enable_sort = off AS $$
DECLARE
	query text := $q$SELECT count(*) OVER (ORDER BY v <-> '[1,1]') FROM t WHERE owner = 7$q$;
	plan json;
BEGIN
	PERFORM set_config('hnswc.filtered_scan', filtered_scan, true);
	EXECUTE 'EXPLAIN (FORMAT json) ' || query INTO plan;
	steps := steps_of(query);
	has_penalty := (plan #>> '{0,Plan,Total Cost}')::float8 > 1e9;
	is_compiled := plan #> '{0,JIT}' IS NOT NULL;
END $$;
SELECT r.* FROM unnest('{on,off}'::text[]) filtered_scan, last_resort(filtered_scan) r;

DROP TABLE t, docs;
DROP FUNCTION index_of, tenant_plan, steps_of, plans_of, optional, becomes_generic, generic_cost,
	stays_custom, last_resort CASCADE;
