-- The tables and the load of test/tools/update. The variables "graph" and "lists" name the access
-- methods. It uses only what all releases have.

-- With 256 dimensions, graphs have 1-bit codes. Only four differ, so searches find a row by its own
-- vector.
CREATE FUNCTION point_of(id int) RETURNS vector LANGUAGE sql IMMUTABLE PARALLEL SAFE
	RETURN ARRAY(SELECT hashint4(4 * id + d % 4) % 1000 FROM generate_series(1, 256) d)::vector;

CREATE SEQUENCE ids START 2001;
CREATE TABLE rows AS SELECT id, id % 2 AS tenant, point_of(id)::vector(256) AS v
	FROM generate_series(1, 2000) id;
CREATE TABLE graph (LIKE rows);
CREATE TABLE lists (LIKE rows);
CREATE TABLE keyed (LIKE rows);
CREATE TABLE parts (LIKE rows) PARTITION BY LIST (tenant);
CREATE TABLE part_0 PARTITION OF parts FOR VALUES IN (0);
CREATE TABLE part_1 PARTITION OF parts FOR VALUES IN (1);
SELECT format('ALTER TABLE %I SET (parallel_workers = 2, autovacuum_vacuum_threshold = 20,
	autovacuum_vacuum_scale_factor = 0, vacuum_index_cleanup = on)', t)
FROM unnest('{graph,lists,keyed,part_0,part_1}'::text[]) t \gexec
SELECT format('INSERT INTO %I TABLE rows', t), format('CREATE INDEX ON %I (id)', t)
FROM unnest('{graph,lists,keyed,parts}'::text[]) t \gexec
CREATE INDEX graph_idx ON graph USING :graph (v vector_l2_ops);
CREATE INDEX lists_idx ON lists USING :lists (v vector_l2_ops) INCLUDE (tenant);
CREATE INDEX keyed_idx ON keyed USING :graph (tenant, v vector_l2_ops);
CREATE INDEX ON parts USING :graph (v vector_l2_ops);
CREATE INDEX ON parts USING :lists (v vector_cosine_ops);
-- Release 0.5.0 leaves this index untrained.
CREATE TABLE small AS SELECT * FROM rows WHERE id <= 20;
CREATE INDEX small_idx ON small USING :graph (v vector_l2_ops);
ANALYZE;
SELECT format('ALTER DATABASE %I SET min_parallel_index_scan_size = 0', current_database()) \gexec

CREATE TABLE stop ();

-- Returns the number of scans of vector indexes that this connection has not reported yet.
CREATE FUNCTION vector_scans() RETURNS numeric LANGUAGE sql RETURN (
	SELECT sum(pg_stat_get_xact_numscans(c.oid)) FROM pg_class c JOIN pg_am a ON a.oid = relam
	WHERE amname IN (:'graph', :'lists', 'inverted'));

-- Inserts a row into each table, and deletes an earlier one. Raises an error unless each index is
-- used to search for the new row, and finds it.
CREATE FUNCTION step() RETURNS void LANGUAGE plpgsql SET enable_sort = off AS $$
DECLARE
	id int := nextval('ids');
	t text;
	search text;
	scans numeric;
	nearest int;
BEGIN
	IF EXISTS (SELECT FROM stop) THEN
		RAISE 'stopped';
	END IF;
	FOREACH t IN ARRAY '{graph,lists,keyed,parts}'::text[] LOOP
		EXECUTE format('INSERT INTO %I VALUES ($1, $1 %% 2, point_of($1))', t) USING id;
		EXECUTE format('DELETE FROM %I WHERE id = $1 - 1000', t) USING id;
	END LOOP;
	FOREACH search IN ARRAY ARRAY['graph ORDER BY v <->', 'lists ORDER BY v <->',
		'keyed WHERE tenant = $2 ORDER BY v <->', 'parts ORDER BY v <->', 'parts ORDER BY v <=>']
	LOOP
		scans := vector_scans();
		EXECUTE format('SELECT id FROM %s $1 LIMIT 1', search) INTO nearest
			USING point_of(id), id % 2;
		ASSERT vector_scans() > scans, format('%s uses no index', search);
		ASSERT nearest = id, format('%s finds row %s instead of %s', search, nearest, id);
	END LOOP;
	IF to_regproc('text_step') IS NOT NULL THEN -- see update_load_*.sql
		PERFORM text_step(id);
	END IF;
	IF to_regproc('key_step') IS NOT NULL THEN
		PERFORM key_step(id);
	END IF;
END $$;
