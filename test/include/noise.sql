-- Returns a uniformly distributed vector of 16 dimensions. It is the same on every machine.
CREATE FUNCTION noise(i int) RETURNS vector LANGUAGE sql IMMUTABLE PARALLEL SAFE AS
	'SELECT ARRAY(SELECT hashint4(i * 32 + j) / 2 ^ 31 FROM generate_series(1, 16) j)::vector';
