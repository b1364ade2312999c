-- Returns a vector near a plane of few dimensions, like an embedding. It is the same on every
-- machine. 2 ^ 31 is a float8; with a constant of type numeric, this would be many times slower.
CREATE FUNCTION test_vector(i int, dims int) RETURNS vector
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
	SELECT ARRAY(
		SELECT (hashint4(i * 1009 + j) / 2 ^ 31 / 10 +
			hashint4(-4 * i) / 2 ^ 31 * sin(j) +
			hashint4(-4 * i - 1) / 2 ^ 31 * cos(2 * j) +
			hashint4(-4 * i - 2) / 2 ^ 31 * sin(3 * j + 1) +
			hashint4(-4 * i - 3) / 2 ^ 31 * cos(5 * j))::real
		FROM generate_series(1, dims) j)::vector
$$;
