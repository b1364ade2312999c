-- Replaces test_vector() for the tests of a graph's quality. With its four real dimensions, even a
-- graph with m = 2 finds nearly all neighbors. These vectors have 24 independent, uniformly
-- distributed components, which repeat in further dimensions.
CREATE OR REPLACE FUNCTION test_vector(i int, dims int) RETURNS vector
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
	SELECT ARRAY(
		SELECT (hashint4(i * 1009 + j % 24) / 2 ^ 31)::real FROM generate_series(1, dims) j)::vector
$$;
