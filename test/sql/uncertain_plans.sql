-- If the number of rows that pass is not known, the plan is the one whose worst case is bounded.
-- Costs depend on the shape of a table, so a single table would prove little.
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
	INSERT INTO t SELECT i % 2 * (i % tenants), array_fill(i, ARRAY[dims])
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
	array_fill(i, '{32}')::vector(32) AS v FROM generate_series(1, 8000) i;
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
	CASE WHEN i > 1 THEN ARRAY[i % 71, i / 71] END::vector(2) AS v FROM generate_series(1, 8000) i;
CREATE INDEX graph ON t USING hnsw (v vector_l2_ops);
CREATE INDEX lists ON t USING ivfflat (v vector_ip_ops);
ANALYZE t;
SELECT filter, index_of(format(query, filter, '<->')), index_of(format(query, filter, '<#>'))
FROM unnest(ARRAY[$$meta->>'lang' = 'en'$$, $$meta->>'lang' = 'en' AND meta->>'n' = '1'$$,
	$$meta->>'lang' IN ('en', 'de')$$, $$(meta->>'n')::int BETWEEN 0 AND 5$$,
	$$meta->>'x' IS NULL OR meta->'n' = '1'$$, $$meta @> (SELECT '{"n": 1}'::jsonb)$$,
	-- statistics say that hardly any row passes these
	'id = 7', $$id = 7 AND meta->>'lang' = 'en'$$]) filter,
	(VALUES ($$SELECT id FROM t WHERE %s ORDER BY v %s '[1,1]' LIMIT 10$$)) q (query);
DROP TABLE t;
DROP FUNCTION index_of, tenant_plan;
