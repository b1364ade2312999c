-- mmr_rank() agrees with a direct computation of maximal marginal relevance.
SET client_min_messages = warning;
\getenv srcdir PG_ABS_SRCDIR
\set test_vector :srcdir '/include/test_vector.sql'
\i :test_vector
-- the vectors are stored out of line
CREATE TABLE candidate AS SELECT i AS id, v, 1 - (v <=> test_vector(0, 600)) AS relevance
	FROM generate_series(1, 30) i, test_vector(i, 600) v;
CREATE FUNCTION by_formula(lambda float8) RETURNS int[] LANGUAGE sql AS $$
	WITH RECURSIVE step (chosen) AS (
		SELECT '{}'::int[] UNION ALL
		SELECT chosen || id FROM step, LATERAL (
			SELECT id FROM candidate c WHERE id <> ALL (chosen)
			ORDER BY lambda * relevance - (1 - lambda) * (SELECT coalesce(max(1 - (c.v <=> s.v)), 0)
				FROM candidate s WHERE s.id = ANY (chosen)) DESC, id LIMIT 1) best)
	SELECT chosen FROM step WHERE cardinality(chosen) = 30
$$;
SELECT lambda, ids[:8], ids = by_formula(lambda) AS is_right FROM (
	SELECT lambda, array_agg(id ORDER BY rank) AS ids FROM (
		SELECT lambda, id,
			mmr_rank(v, relevance, lambda) OVER (PARTITION BY lambda ORDER BY id) AS rank
		FROM candidate, unnest('{0, 0.3, 0.5, 0.9, 1}'::float8[]) lambda) ranked
	GROUP BY lambda) lists ORDER BY lambda;

-- All types. A duplicate comes last, and rows without a vector or a relevance have no rank.
SELECT v, relevance, mmr_rank(v, relevance, 0.5) OVER () AS vector,
	mmr_rank(v::halfvec, relevance, 0.5) OVER () AS halfvec,
	mmr_rank(v::sparsevec, relevance, 0.5) OVER () AS sparsevec,
	mmr_rank(v::int8vec, relevance, lambda => 0.5) OVER () AS int8vec
FROM (VALUES ('[1,0]'::vector, 1::float8), ('[1,0]', 0.9), ('[0,1]', 0.5), ('[0,0]', 0.1),
	(NULL, 1), ('[1,1]', NULL), ('[1,1]', 'NaN'), ('[1,1]', 'Infinity')) c (v, relevance);
SELECT mmr_rank(v, relevance, 0.5) OVER () FROM candidate WHERE false;

SELECT mmr_rank(v, 1, 0.5) OVER () FROM unnest('{"[1,2]","[1,2,3]"}'::vector[]) v;
SELECT mmr_rank(v, relevance, 1.1) OVER () FROM candidate;
SELECT mmr_rank(v, relevance, -0.1) OVER () FROM candidate;
SELECT mmr_rank(v, relevance, 'NaN') OVER () FROM candidate;
SELECT mmr_rank(v, relevance, NULL) OVER () FROM candidate;
DROP TABLE candidate;
DROP FUNCTION by_formula, test_vector;
