-- Operator classes for key columns, which are before the vector and have a graph for each value. Operator 2 is equality, and
-- function 2 its hash function. varchar, cidr and domains have the classes of their base types.

CREATE OPERATOR FAMILY hnsw_integer_ops USING hnsw;
COMMENT ON OPERATOR FAMILY hnsw_integer_ops USING hnsw IS 'integers of all widths as keys of hnsw indexes';

CREATE OPERATOR CLASS hnsw_int2_ops DEFAULT FOR TYPE smallint USING hnsw FAMILY hnsw_integer_ops AS
	OPERATOR 2 pg_catalog.= (smallint, smallint),
	FUNCTION 2 hashint2(smallint);
COMMENT ON OPERATOR CLASS hnsw_int2_ops USING hnsw IS 'smallint as a key of hnsw indexes';

CREATE OPERATOR CLASS hnsw_int4_ops DEFAULT FOR TYPE integer USING hnsw FAMILY hnsw_integer_ops AS
	OPERATOR 2 pg_catalog.= (integer, integer),
	FUNCTION 2 hashint4(integer);
COMMENT ON OPERATOR CLASS hnsw_int4_ops USING hnsw IS 'integer as a key of hnsw indexes';

CREATE OPERATOR CLASS hnsw_int8_ops DEFAULT FOR TYPE bigint USING hnsw FAMILY hnsw_integer_ops AS
	OPERATOR 2 pg_catalog.= (bigint, bigint),
	FUNCTION 2 hashint8(bigint);
COMMENT ON OPERATOR CLASS hnsw_int8_ops USING hnsw IS 'bigint as a key of hnsw indexes';

ALTER OPERATOR FAMILY hnsw_integer_ops USING hnsw ADD
	OPERATOR 2 pg_catalog.= (smallint, integer),
	OPERATOR 2 pg_catalog.= (smallint, bigint),
	OPERATOR 2 pg_catalog.= (integer, smallint),
	OPERATOR 2 pg_catalog.= (integer, bigint),
	OPERATOR 2 pg_catalog.= (bigint, smallint),
	OPERATOR 2 pg_catalog.= (bigint, integer);

CREATE OPERATOR FAMILY hnsw_float_ops USING hnsw;
COMMENT ON OPERATOR FAMILY hnsw_float_ops USING hnsw IS 'floating-point numbers as keys of hnsw indexes';

CREATE OPERATOR CLASS hnsw_float4_ops DEFAULT FOR TYPE real USING hnsw FAMILY hnsw_float_ops AS
	OPERATOR 2 pg_catalog.= (real, real),
	FUNCTION 2 hashfloat4(real);
COMMENT ON OPERATOR CLASS hnsw_float4_ops USING hnsw IS 'real as a key of hnsw indexes';

CREATE OPERATOR CLASS hnsw_float8_ops DEFAULT FOR TYPE double precision USING hnsw FAMILY hnsw_float_ops AS
	OPERATOR 2 pg_catalog.= (double precision, double precision),
	FUNCTION 2 hashfloat8(double precision);
COMMENT ON OPERATOR CLASS hnsw_float8_ops USING hnsw IS 'double precision as a key of hnsw indexes';

ALTER OPERATOR FAMILY hnsw_float_ops USING hnsw ADD
	OPERATOR 2 pg_catalog.= (real, double precision),
	OPERATOR 2 pg_catalog.= (double precision, real);

CREATE OPERATOR CLASS hnsw_time_ops DEFAULT FOR TYPE time USING hnsw AS
	OPERATOR 2 pg_catalog.= (time, time),
	FUNCTION 2 time_hash(time);
COMMENT ON OPERATOR FAMILY hnsw_time_ops USING hnsw IS 'time as a key of hnsw indexes';
COMMENT ON OPERATOR CLASS hnsw_time_ops USING hnsw IS 'time as a key of hnsw indexes';

CREATE OPERATOR CLASS hnsw_interval_ops DEFAULT FOR TYPE interval USING hnsw AS
	OPERATOR 2 pg_catalog.= (interval, interval),
	FUNCTION 2 interval_hash(interval);
COMMENT ON OPERATOR FAMILY hnsw_interval_ops USING hnsw IS 'interval as a key of hnsw indexes';
COMMENT ON OPERATOR CLASS hnsw_interval_ops USING hnsw IS 'interval as a key of hnsw indexes';

CREATE OPERATOR CLASS hnsw_bool_ops DEFAULT FOR TYPE boolean USING hnsw AS
	OPERATOR 2 pg_catalog.= (boolean, boolean),
	FUNCTION 2 hashchar("char");
COMMENT ON OPERATOR FAMILY hnsw_bool_ops USING hnsw IS 'boolean as a key of hnsw indexes';
COMMENT ON OPERATOR CLASS hnsw_bool_ops USING hnsw IS 'boolean as a key of hnsw indexes';

CREATE OPERATOR CLASS hnsw_char_ops DEFAULT FOR TYPE "char" USING hnsw AS
	OPERATOR 2 pg_catalog.= ("char", "char"),
	FUNCTION 2 hashchar("char");
COMMENT ON OPERATOR FAMILY hnsw_char_ops USING hnsw IS 'char as a key of hnsw indexes';
COMMENT ON OPERATOR CLASS hnsw_char_ops USING hnsw IS 'char as a key of hnsw indexes';

CREATE OPERATOR CLASS hnsw_oid_ops DEFAULT FOR TYPE oid USING hnsw AS
	OPERATOR 2 pg_catalog.= (oid, oid),
	FUNCTION 2 hashoid(oid);
COMMENT ON OPERATOR FAMILY hnsw_oid_ops USING hnsw IS 'oid as a key of hnsw indexes';
COMMENT ON OPERATOR CLASS hnsw_oid_ops USING hnsw IS 'oid as a key of hnsw indexes';

CREATE OPERATOR CLASS hnsw_date_ops DEFAULT FOR TYPE date USING hnsw AS
	OPERATOR 2 pg_catalog.= (date, date),
	FUNCTION 2 hashint4(integer);
COMMENT ON OPERATOR FAMILY hnsw_date_ops USING hnsw IS 'date as a key of hnsw indexes';
COMMENT ON OPERATOR CLASS hnsw_date_ops USING hnsw IS 'date as a key of hnsw indexes';

CREATE OPERATOR CLASS hnsw_timestamp_ops DEFAULT FOR TYPE timestamp USING hnsw AS
	OPERATOR 2 pg_catalog.= (timestamp, timestamp),
	FUNCTION 2 timestamp_hash(timestamp);
COMMENT ON OPERATOR FAMILY hnsw_timestamp_ops USING hnsw IS 'timestamp as a key of hnsw indexes';
COMMENT ON OPERATOR CLASS hnsw_timestamp_ops USING hnsw IS 'timestamp as a key of hnsw indexes';

CREATE OPERATOR CLASS hnsw_timestamptz_ops DEFAULT FOR TYPE timestamptz USING hnsw AS
	OPERATOR 2 pg_catalog.= (timestamptz, timestamptz),
	FUNCTION 2 timestamp_hash(timestamp);
COMMENT ON OPERATOR FAMILY hnsw_timestamptz_ops USING hnsw IS 'timestamptz as a key of hnsw indexes';
COMMENT ON OPERATOR CLASS hnsw_timestamptz_ops USING hnsw IS 'timestamptz as a key of hnsw indexes';

CREATE OPERATOR CLASS hnsw_uuid_ops DEFAULT FOR TYPE uuid USING hnsw AS
	OPERATOR 2 pg_catalog.= (uuid, uuid),
	FUNCTION 2 uuid_hash(uuid);
COMMENT ON OPERATOR FAMILY hnsw_uuid_ops USING hnsw IS 'uuid as a key of hnsw indexes';
COMMENT ON OPERATOR CLASS hnsw_uuid_ops USING hnsw IS 'uuid as a key of hnsw indexes';

CREATE OPERATOR CLASS hnsw_text_ops DEFAULT FOR TYPE text USING hnsw AS
	OPERATOR 2 pg_catalog.= (text, text),
	FUNCTION 2 hashtext(text);
COMMENT ON OPERATOR FAMILY hnsw_text_ops USING hnsw IS 'text as a key of hnsw indexes';
COMMENT ON OPERATOR CLASS hnsw_text_ops USING hnsw IS 'text as a key of hnsw indexes';

CREATE OPERATOR CLASS hnsw_bpchar_ops DEFAULT FOR TYPE bpchar USING hnsw AS
	OPERATOR 2 pg_catalog.= (bpchar, bpchar),
	FUNCTION 2 hashbpchar(bpchar);
COMMENT ON OPERATOR FAMILY hnsw_bpchar_ops USING hnsw IS 'bpchar as a key of hnsw indexes';
COMMENT ON OPERATOR CLASS hnsw_bpchar_ops USING hnsw IS 'bpchar as a key of hnsw indexes';

CREATE OPERATOR CLASS hnsw_enum_ops DEFAULT FOR TYPE anyenum USING hnsw AS
	OPERATOR 2 pg_catalog.= (anyenum, anyenum),
	FUNCTION 2 hashenum(anyenum);
COMMENT ON OPERATOR FAMILY hnsw_enum_ops USING hnsw IS 'enums as a key of hnsw indexes';
COMMENT ON OPERATOR CLASS hnsw_enum_ops USING hnsw IS 'enums as a key of hnsw indexes';

CREATE OPERATOR CLASS hnsw_numeric_ops DEFAULT FOR TYPE numeric USING hnsw AS
	OPERATOR 2 pg_catalog.= (numeric, numeric),
	FUNCTION 2 hash_numeric(numeric);
COMMENT ON OPERATOR FAMILY hnsw_numeric_ops USING hnsw IS 'numeric as a key of hnsw indexes';
COMMENT ON OPERATOR CLASS hnsw_numeric_ops USING hnsw IS 'numeric as a key of hnsw indexes';

CREATE OPERATOR CLASS hnsw_macaddr_ops DEFAULT FOR TYPE macaddr USING hnsw AS
	OPERATOR 2 pg_catalog.= (macaddr, macaddr),
	FUNCTION 2 hashmacaddr(macaddr);
COMMENT ON OPERATOR FAMILY hnsw_macaddr_ops USING hnsw IS 'macaddr as a key of hnsw indexes';
COMMENT ON OPERATOR CLASS hnsw_macaddr_ops USING hnsw IS 'macaddr as a key of hnsw indexes';

CREATE OPERATOR CLASS hnsw_inet_ops DEFAULT FOR TYPE inet USING hnsw AS
	OPERATOR 2 pg_catalog.= (inet, inet),
	FUNCTION 2 hashinet(inet);
COMMENT ON OPERATOR FAMILY hnsw_inet_ops USING hnsw IS 'inet as a key of hnsw indexes';
COMMENT ON OPERATOR CLASS hnsw_inet_ops USING hnsw IS 'inet as a key of hnsw indexes';
