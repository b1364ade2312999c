-- Documents and queries with many vectors. The arguments of max_sim are polymorphic, because users of pgvector have a function
-- max_sim(vector[], vector[]) of their own.

CREATE FUNCTION max_sim(document anycompatiblearray, query anycompatiblearray) RETURNS double precision
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE COST 1000;

COMMENT ON FUNCTION max_sim(anycompatiblearray, anycompatiblearray) IS
	'for each vector of the query the largest inner product with a vector of the document, summed';

-- An index needs an operator. It has no commutator, because the document and the query cannot be exchanged.
--
-- The statements need the extension's schema in search_path. So the loop must use only qualified names and no operator: see
-- preamble.sql.
-- The placeholder has a dollar sign, which the name of the extension's schema cannot contain.
DO $$
DECLARE
	element pg_catalog.text;
BEGIN
	FOREACH element IN ARRAY '{vector,halfvec,int8vec}'::pg_catalog.text[] LOOP
		EXECUTE pg_catalog.replace($sql$
			CREATE FUNCTION {$type}_negative_max_sim({$type}[], {$type}[]) RETURNS double precision
				AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE COST 1000;
			COMMENT ON FUNCTION {$type}_negative_max_sim({$type}[], {$type}[]) IS 'implementation of <#> operator';

			CREATE OPERATOR <#> (LEFTARG = {$type}[], RIGHTARG = {$type}[], FUNCTION = {$type}_negative_max_sim);
			COMMENT ON OPERATOR <#> ({$type}[], {$type}[]) IS 'negative of max_sim(document, query)';

			CREATE FUNCTION hnsw_{$type}_max_sim_support(internal) RETURNS internal
				AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE PARALLEL SAFE;
			COMMENT ON FUNCTION hnsw_{$type}_max_sim_support(internal) IS 'hnsw support: array of {$type} by max_sim()';

			CREATE OPERATOR CLASS {$type}_max_sim_ops DEFAULT FOR TYPE {$type}[] USING ivfflat AS
				OPERATOR 1 <#> ({$type}[], {$type}[]) FOR ORDER BY float_ops,
				FUNCTION 1 hnsw_{$type}_max_sim_support(internal);
			COMMENT ON OPERATOR CLASS {$type}_max_sim_ops USING ivfflat IS 'best array of {$type} by max_sim(), operator <#>';
		$sql$, '{$type}', element);
	END LOOP;
END $$;
