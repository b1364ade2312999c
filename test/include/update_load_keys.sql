-- Adds indexes with a string key to the load of update_load.sql.

CREATE TABLE named WITH (autovacuum_vacuum_threshold = 20, autovacuum_vacuum_scale_factor = 0,
	vacuum_index_cleanup = on)
	AS SELECT id, 'tenant ' || tenant AS name, v, to_tsvector('english', 'item ' || id) AS words
	FROM rows;
CREATE INDEX ON named (id);
CREATE INDEX named_lists ON named USING :lists (name, v vector_l2_ops);
CREATE INDEX named_words ON named USING inverted (name, words);
ANALYZE named;

-- Does for these indexes what step() does for the others, and is called by it.
CREATE FUNCTION key_step(new_id int) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	tenant text := 'tenant ' || new_id % 2;
	body text := 'item ' || new_id;
	search text;
	scans numeric;
	best int;
BEGIN
	INSERT INTO named VALUES (new_id, tenant, point_of(new_id), to_tsvector('english', body));
	DELETE FROM named WHERE id = new_id - 1000;
	FOREACH search IN ARRAY ARRAY['v <-> $2', 'words <#> bm25_query(''named'', ''english'', $3)']
	LOOP
		scans := vector_scans();
		EXECUTE format('SELECT id FROM named WHERE name = $1 ORDER BY %s LIMIT 1', search) INTO best
			USING tenant, point_of(new_id), body;
		ASSERT vector_scans() > scans, format('%s uses no index', search);
		ASSERT best = new_id, format('%s finds row %s instead of %s', search, best, new_id);
	END LOOP;
END $$;
