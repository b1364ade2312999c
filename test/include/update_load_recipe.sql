-- Adds the BM25 recipe of release 1.1.0, with its inverted index, to the load of update_load.sql.

CREATE FUNCTION text_of(id int) RETURNS text LANGUAGE sql IMMUTABLE
	RETURN 'item ' || id::text || ' of group' || (id % 10)::text;

CREATE TABLE items WITH (autovacuum_vacuum_threshold = 20, autovacuum_vacuum_scale_factor = 0,
	vacuum_index_cleanup = on) AS SELECT id, text_of(id) AS body FROM rows;
\ir bm25_recipe_1.1.0.sql
ALTER TABLE items ADD terms sparsevec(1000000000)
	GENERATED ALWAYS AS (bm25_terms(to_tsvector('english', body), 3)) STORED;
CREATE INDEX ON items (id);
CREATE INDEX items_idx ON items USING inverted (terms);
ANALYZE items;

-- Does for the texts what step() does for the vectors, and is called by it.
CREATE FUNCTION text_step(new_id int) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	scans bigint := pg_stat_get_xact_numscans('items_idx'::regclass);
	best int;
BEGIN
	INSERT INTO items VALUES (new_id, text_of(new_id));
	DELETE FROM items WHERE id = new_id - 1000;
	SELECT id INTO best FROM items ORDER BY terms <#> (SELECT bm25_query(text_of(new_id))) LIMIT 1;
	ASSERT pg_stat_get_xact_numscans('items_idx'::regclass) > scans, 'the recipe uses no index';
	ASSERT best = new_id, format('the recipe finds row %s instead of %s', best, new_id);
END $$;
