-- Operator classes for the key columns of inverted. They are like those of ivfflat, but have only equality.

CREATE OPERATOR FAMILY inverted_integer_ops USING inverted;
COMMENT ON OPERATOR FAMILY inverted_integer_ops USING inverted IS 'integers of all widths as keys of inverted indexes';

CREATE OPERATOR CLASS inverted_int2_ops DEFAULT FOR TYPE smallint USING inverted FAMILY inverted_integer_ops AS
	OPERATOR 2 pg_catalog.= (smallint, smallint);
COMMENT ON OPERATOR CLASS inverted_int2_ops USING inverted IS 'smallint as a key of inverted indexes';

CREATE OPERATOR CLASS inverted_int4_ops DEFAULT FOR TYPE integer USING inverted FAMILY inverted_integer_ops AS
	OPERATOR 2 pg_catalog.= (integer, integer);
COMMENT ON OPERATOR CLASS inverted_int4_ops USING inverted IS 'integer as a key of inverted indexes';

CREATE OPERATOR CLASS inverted_int8_ops DEFAULT FOR TYPE bigint USING inverted FAMILY inverted_integer_ops AS
	OPERATOR 2 pg_catalog.= (bigint, bigint);
COMMENT ON OPERATOR CLASS inverted_int8_ops USING inverted IS 'bigint as a key of inverted indexes';

ALTER OPERATOR FAMILY inverted_integer_ops USING inverted ADD
	OPERATOR 2 pg_catalog.= (smallint, integer),
	OPERATOR 2 pg_catalog.= (smallint, bigint),
	OPERATOR 2 pg_catalog.= (integer, smallint),
	OPERATOR 2 pg_catalog.= (integer, bigint),
	OPERATOR 2 pg_catalog.= (bigint, smallint),
	OPERATOR 2 pg_catalog.= (bigint, integer);

CREATE OPERATOR FAMILY inverted_float_ops USING inverted;
COMMENT ON OPERATOR FAMILY inverted_float_ops USING inverted IS 'floating-point numbers as keys of inverted indexes';

CREATE OPERATOR CLASS inverted_float4_ops DEFAULT FOR TYPE real USING inverted FAMILY inverted_float_ops AS
	OPERATOR 2 pg_catalog.= (real, real);
COMMENT ON OPERATOR CLASS inverted_float4_ops USING inverted IS 'real as a key of inverted indexes';

CREATE OPERATOR CLASS inverted_float8_ops DEFAULT FOR TYPE double precision USING inverted FAMILY inverted_float_ops AS
	OPERATOR 2 pg_catalog.= (double precision, double precision);
COMMENT ON OPERATOR CLASS inverted_float8_ops USING inverted IS 'double precision as a key of inverted indexes';

ALTER OPERATOR FAMILY inverted_float_ops USING inverted ADD
	OPERATOR 2 pg_catalog.= (real, double precision),
	OPERATOR 2 pg_catalog.= (double precision, real);

CREATE OPERATOR CLASS inverted_date_ops DEFAULT FOR TYPE date USING inverted AS
	OPERATOR 2 pg_catalog.= (date, date);
COMMENT ON OPERATOR FAMILY inverted_date_ops USING inverted IS 'date as a key of inverted indexes';
COMMENT ON OPERATOR CLASS inverted_date_ops USING inverted IS 'date as a key of inverted indexes';

CREATE OPERATOR CLASS inverted_timestamp_ops DEFAULT FOR TYPE timestamp USING inverted AS
	OPERATOR 2 pg_catalog.= (timestamp, timestamp);
COMMENT ON OPERATOR FAMILY inverted_timestamp_ops USING inverted IS 'timestamp as a key of inverted indexes';
COMMENT ON OPERATOR CLASS inverted_timestamp_ops USING inverted IS 'timestamp as a key of inverted indexes';

CREATE OPERATOR CLASS inverted_timestamptz_ops DEFAULT FOR TYPE timestamptz USING inverted AS
	OPERATOR 2 pg_catalog.= (timestamptz, timestamptz);
COMMENT ON OPERATOR FAMILY inverted_timestamptz_ops USING inverted IS 'timestamptz as a key of inverted indexes';
COMMENT ON OPERATOR CLASS inverted_timestamptz_ops USING inverted IS 'timestamptz as a key of inverted indexes';

CREATE OPERATOR CLASS inverted_numeric_ops DEFAULT FOR TYPE numeric USING inverted AS
	OPERATOR 2 pg_catalog.= (numeric, numeric);
COMMENT ON OPERATOR FAMILY inverted_numeric_ops USING inverted IS 'numeric as a key of inverted indexes';
COMMENT ON OPERATOR CLASS inverted_numeric_ops USING inverted IS 'numeric as a key of inverted indexes';

CREATE OPERATOR CLASS inverted_bool_ops DEFAULT FOR TYPE boolean USING inverted AS
	OPERATOR 2 pg_catalog.= (boolean, boolean);
COMMENT ON OPERATOR FAMILY inverted_bool_ops USING inverted IS 'boolean as a key of inverted indexes';
COMMENT ON OPERATOR CLASS inverted_bool_ops USING inverted IS 'boolean as a key of inverted indexes';

CREATE OPERATOR CLASS inverted_time_ops DEFAULT FOR TYPE time USING inverted AS
	OPERATOR 2 pg_catalog.= (time, time);
COMMENT ON OPERATOR FAMILY inverted_time_ops USING inverted IS 'time as a key of inverted indexes';
COMMENT ON OPERATOR CLASS inverted_time_ops USING inverted IS 'time as a key of inverted indexes';

CREATE OPERATOR CLASS inverted_timetz_ops DEFAULT FOR TYPE timetz USING inverted AS
	OPERATOR 2 pg_catalog.= (timetz, timetz);
COMMENT ON OPERATOR FAMILY inverted_timetz_ops USING inverted IS 'timetz as a key of inverted indexes';
COMMENT ON OPERATOR CLASS inverted_timetz_ops USING inverted IS 'timetz as a key of inverted indexes';

CREATE OPERATOR CLASS inverted_uuid_ops DEFAULT FOR TYPE uuid USING inverted AS
	OPERATOR 2 pg_catalog.= (uuid, uuid);
COMMENT ON OPERATOR FAMILY inverted_uuid_ops USING inverted IS 'uuid as a key of inverted indexes';
COMMENT ON OPERATOR CLASS inverted_uuid_ops USING inverted IS 'uuid as a key of inverted indexes';

CREATE OPERATOR CLASS inverted_text_ops DEFAULT FOR TYPE text USING inverted AS
	OPERATOR 2 pg_catalog.= (text, text);
COMMENT ON OPERATOR FAMILY inverted_text_ops USING inverted IS 'text as a key of inverted indexes';
COMMENT ON OPERATOR CLASS inverted_text_ops USING inverted IS 'text as a key of inverted indexes';

CREATE OPERATOR CLASS inverted_bpchar_ops DEFAULT FOR TYPE bpchar USING inverted AS
	OPERATOR 2 pg_catalog.= (bpchar, bpchar);
COMMENT ON OPERATOR FAMILY inverted_bpchar_ops USING inverted IS 'bpchar as a key of inverted indexes';
COMMENT ON OPERATOR CLASS inverted_bpchar_ops USING inverted IS 'bpchar as a key of inverted indexes';

CREATE OPERATOR CLASS inverted_enum_ops DEFAULT FOR TYPE anyenum USING inverted AS
	OPERATOR 2 pg_catalog.= (anyenum, anyenum);
COMMENT ON OPERATOR FAMILY inverted_enum_ops USING inverted IS 'enums as a key of inverted indexes';
COMMENT ON OPERATOR CLASS inverted_enum_ops USING inverted IS 'enums as a key of inverted indexes';
