-- Adds a BM25 index on a tsvector to the load of update_load.sql.

CREATE TABLE items WITH (autovacuum_vacuum_threshold = 20, autovacuum_vacuum_scale_factor = 0,
	vacuum_index_cleanup = on)
	AS SELECT id, to_tsvector('english', 'item ' || id) AS words FROM rows;
CREATE INDEX ON items (id);
CREATE INDEX items_idx ON items USING inverted (words);
ANALYZE items;

-- What applications build on it: a wrapper, a view, and stored weights.
CREATE FUNCTION items_query(body text) RETURNS bm25_weights
LANGUAGE sql STABLE STRICT SECURITY DEFINER
RETURN bm25_query('items', 'english', body);
CREATE VIEW best_item AS SELECT id FROM items
	WHERE words <#> bm25_query('items', 'english', 'item kept') < 0
	ORDER BY words <#> bm25_query('items', 'english', 'item kept') LIMIT 1;
INSERT INTO items VALUES (-5000, to_tsvector('english', 'item kept'));
CREATE TABLE saved AS SELECT items_query('item kept') AS weights;

-- Does for the texts what step() does for the vectors, and is called by it. Only an index that
-- waits for its REINDEX may be unused, which causes a warning.
CREATE FUNCTION text_step(new_id int) RETURNS void LANGUAGE plpgsql
SET client_min_messages = error AS $$
DECLARE
	index regclass := to_regclass('items_idx');
	is_usable boolean := format_version > 0 FROM hnswc_stats(index);
	scans bigint := pg_stat_get_xact_numscans(index);
	body text := 'item ' || new_id;
	best int;
BEGIN
	INSERT INTO items VALUES (new_id, to_tsvector('english', body));
	DELETE FROM items WHERE id = new_id - 1000;
	SELECT id INTO best FROM items ORDER BY words <#> bm25_query('items', 'english', body) LIMIT 1;
	ASSERT pg_stat_get_xact_numscans(index) > scans OR NOT is_usable, 'BM25 uses no index';
	ASSERT best = new_id, format('BM25 finds row %s instead of %s', best, new_id);
END $$;
