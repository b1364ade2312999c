-- The objects that users of release 1.1.0 have created from its examples/bm25.sql. They have to
-- keep working after an update. The texts are in items.body.

-- The dimension of a word. Words with the same hash count as one word.
CREATE FUNCTION bm25_dimension(word text) RETURNS int IMMUTABLE STRICT PARALLEL SAFE
RETURN abs(hashtext(word) % 1000000000) + 1;

-- The vector of a row, with k1 = 1.2 and b = 0.75. A sparsevec holds the 16,000 most frequent
-- words. The cast to numeric makes the result independent of extra_float_digits.
CREATE FUNCTION bm25_terms(words tsvector, mean_length float8) RETURNS sparsevec
IMMUTABLE STRICT PARALLEL SAFE
RETURN (
	SELECT format('{%s}/1000000000', string_agg(dimension || ':' ||
		(2.2 * n / (n + 1.2 * (0.25 + 0.75 * length / mean_length)))::numeric, ','))::sparsevec
	FROM (SELECT dimension, sum(n)::float8 AS n, sum(sum(n)::float8) OVER () AS length
		FROM (SELECT bm25_dimension(lexeme) AS dimension, coalesce(cardinality(positions), 1) AS n
			FROM unnest(words)) lexemes
		GROUP BY dimension ORDER BY n DESC, dimension LIMIT 16000) terms);

-- The inverse document frequency of each word. The empty word stands for all that are not listed.
-- The view has the words of all rows, whatever row-level security hides from its readers.
CREATE MATERIALIZED VIEW bm25_words AS
SELECT word, ln(((SELECT count(body) FROM items) + 1) / (n::float8 + 0.5)) AS idf
FROM (SELECT word, count(*) AS n
	FROM items, unnest(tsvector_to_array(to_tsvector('english', body))) word GROUP BY word
	UNION ALL SELECT '', 0) counts;
CREATE UNIQUE INDEX ON bm25_words (word);

-- The vector of a query, with its 16,000 rarest words. A repeated word counts once.
CREATE FUNCTION bm25_query(query text) RETURNS sparsevec STABLE STRICT PARALLEL SAFE
RETURN (
	SELECT format('{%s}/1000000000', string_agg(dimension || ':' || idf::numeric, ','))::sparsevec
	FROM (SELECT bm25_dimension(lexeme) AS dimension,
			max(coalesce((SELECT idf FROM bm25_words WHERE word = lexeme),
				(SELECT idf FROM bm25_words WHERE word = ''))) AS idf
		FROM unnest(to_tsvector('english', query))
		GROUP BY dimension ORDER BY idf DESC, dimension LIMIT 16000) terms);
