-- Adds a BM25 index on a tsvector to the load of update_load.sql.

CREATE TABLE items WITH (autovacuum_vacuum_threshold = 20, autovacuum_vacuum_scale_factor = 0,
	vacuum_index_cleanup = on)
	AS SELECT id, to_tsvector('english', 'item ' || id) AS words FROM rows;
CREATE INDEX ON items (id);
CREATE INDEX items_idx ON items USING inverted (words);
ANALYZE items;

-- Does for the texts what step() does for the vectors, and is called by it.
CREATE FUNCTION text_step(new_id int) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	scans bigint := pg_stat_get_xact_numscans('items_idx'::regclass);
	body text := 'item ' || new_id;
	best int;
BEGIN
	INSERT INTO items VALUES (new_id, to_tsvector('english', body));
	DELETE FROM items WHERE id = new_id - 1000;
	SELECT id INTO best FROM items ORDER BY words <#> bm25_query('items', 'english', body) LIMIT 1;
	ASSERT pg_stat_get_xact_numscans('items_idx'::regclass) > scans, 'BM25 uses no index';
	ASSERT best = new_id, format('BM25 finds row %s instead of %s', best, new_id);
END $$;
