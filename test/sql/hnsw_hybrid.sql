-- Hybrid searches with other text searches: each form uses the index for the vectors.
SET client_min_messages = warning;
CREATE TABLE items (id int PRIMARY KEY, category int, title text, embedding vector(3));
INSERT INTO items SELECT i, i % 10, CASE WHEN i % 150 = 7 THEN 'apple '
	ELSE 'pear ' END || i, ARRAY[sin(i), cos(i), sin(i * 3)]::vector
	FROM generate_series(1, 1500) i;
CREATE INDEX ON items USING hnsw (embedding vector_cosine_ops);
CREATE INDEX ON items USING gin (to_tsvector('english', title));
VACUUM ANALYZE items;

-- Replaces the operator of pg_textsearch, which returns the negative BM25 score.
CREATE FUNCTION bm25(text, text) RETURNS float8 LANGUAGE sql IMMUTABLE AS
	$$ SELECT -ts_rank_cd(to_tsvector('english', $1), plainto_tsquery('english', $2), 2)::float8 $$;
CREATE OPERATOR <@> (FUNCTION = bm25, LEFTARG = text, RIGHTARG = text);

CREATE FUNCTION show(query text) RETURNS TABLE (result text) LANGUAGE plpgsql AS $$
BEGIN
	FOR result IN EXECUTE 'EXPLAIN (COSTS OFF) ' || query LOOP
		CONTINUE WHEN result !~ '(Scan.* on items|using)' OR result ~ 'Bitmap Index';
		result := trim(regexp_replace(result, '->', ''));
		RETURN NEXT;
	END LOOP;
	RETURN QUERY EXECUTE 'SELECT id || '' '' || round(score, 5) FROM (' || query || ') found';
END $$;

SELECT $$SELECT id, sum(weight / (10 + rank)) AS score FROM (SELECT id, rank, 0.6 AS weight
	FROM by_meaning UNION ALL SELECT id, rank, 0.4 FROM by_text) found GROUP BY id
	ORDER BY score DESC, id LIMIT 8$$ AS "merge" \gset
SELECT $$by_text AS (SELECT id, row_number() OVER (ORDER BY ts_rank_cd(to_tsvector('english',
	title), query) DESC, id) AS rank FROM items, plainto_tsquery('english', 'apple') query
	WHERE to_tsvector('english', title) @@ query ORDER BY rank LIMIT 20)$$ AS "text" \gset
SELECT $$by_text AS (SELECT id, row_number() OVER (ORDER BY distance, id) AS rank FROM (SELECT id,
	title <@> 'apple' AS distance FROM items ORDER BY distance, id LIMIT 20) best)$$ AS "bm25" \gset
SELECT $$by_meaning AS (SELECT id, row_number() OVER (ORDER BY embedding <=> '[1,2,3.5]') AS rank
	FROM items ORDER BY rank LIMIT 20)$$ AS "meaning" \gset
SELECT $$by_meaning AS (SELECT id, row_number() OVER (ORDER BY embedding <=> '[1,2,3.5]') AS rank
	FROM items WHERE category = 7 ORDER BY rank LIMIT 20)$$ AS "filtered" \gset

SELECT * FROM show('WITH ' || :'meaning' || ', ' || :'text' || ' ' || :'merge');
SELECT * FROM show('WITH ' || :'meaning' || ', ' || :'bm25' || ' ' || :'merge');
SELECT * FROM show('WITH ' || :'filtered' || ', ' || :'text' || ' ' || :'merge');
DROP TABLE items;
DROP FUNCTION show;
DROP OPERATOR <@> (text, text);
DROP FUNCTION bm25;
