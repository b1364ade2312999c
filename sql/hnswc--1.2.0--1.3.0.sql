\echo Use "ALTER EXTENSION hnswc UPDATE" to load this file. \quit

-- Key columns of ivfflat

CREATE OPERATOR FAMILY ivfflat_integer_ops USING ivfflat;
COMMENT ON OPERATOR FAMILY ivfflat_integer_ops USING ivfflat IS 'integers of all widths as keys of ivfflat indexes';

CREATE OPERATOR CLASS ivfflat_int2_ops DEFAULT FOR TYPE smallint USING ivfflat FAMILY ivfflat_integer_ops AS
	OPERATOR 2 pg_catalog.= (smallint, smallint),
	OPERATOR 3 pg_catalog.< (smallint, smallint),
	OPERATOR 4 pg_catalog.<= (smallint, smallint),
	OPERATOR 5 pg_catalog.>= (smallint, smallint),
	OPERATOR 6 pg_catalog.> (smallint, smallint);
COMMENT ON OPERATOR CLASS ivfflat_int2_ops USING ivfflat IS 'smallint as a key of ivfflat indexes';

CREATE OPERATOR CLASS ivfflat_int4_ops DEFAULT FOR TYPE integer USING ivfflat FAMILY ivfflat_integer_ops AS
	OPERATOR 2 pg_catalog.= (integer, integer),
	OPERATOR 3 pg_catalog.< (integer, integer),
	OPERATOR 4 pg_catalog.<= (integer, integer),
	OPERATOR 5 pg_catalog.>= (integer, integer),
	OPERATOR 6 pg_catalog.> (integer, integer);
COMMENT ON OPERATOR CLASS ivfflat_int4_ops USING ivfflat IS 'integer as a key of ivfflat indexes';

CREATE OPERATOR CLASS ivfflat_int8_ops DEFAULT FOR TYPE bigint USING ivfflat FAMILY ivfflat_integer_ops AS
	OPERATOR 2 pg_catalog.= (bigint, bigint),
	OPERATOR 3 pg_catalog.< (bigint, bigint),
	OPERATOR 4 pg_catalog.<= (bigint, bigint),
	OPERATOR 5 pg_catalog.>= (bigint, bigint),
	OPERATOR 6 pg_catalog.> (bigint, bigint);
COMMENT ON OPERATOR CLASS ivfflat_int8_ops USING ivfflat IS 'bigint as a key of ivfflat indexes';

ALTER OPERATOR FAMILY ivfflat_integer_ops USING ivfflat ADD
	OPERATOR 2 pg_catalog.= (smallint, integer),
	OPERATOR 3 pg_catalog.< (smallint, integer),
	OPERATOR 4 pg_catalog.<= (smallint, integer),
	OPERATOR 5 pg_catalog.>= (smallint, integer),
	OPERATOR 6 pg_catalog.> (smallint, integer),
	OPERATOR 2 pg_catalog.= (smallint, bigint),
	OPERATOR 3 pg_catalog.< (smallint, bigint),
	OPERATOR 4 pg_catalog.<= (smallint, bigint),
	OPERATOR 5 pg_catalog.>= (smallint, bigint),
	OPERATOR 6 pg_catalog.> (smallint, bigint),
	OPERATOR 2 pg_catalog.= (integer, smallint),
	OPERATOR 3 pg_catalog.< (integer, smallint),
	OPERATOR 4 pg_catalog.<= (integer, smallint),
	OPERATOR 5 pg_catalog.>= (integer, smallint),
	OPERATOR 6 pg_catalog.> (integer, smallint),
	OPERATOR 2 pg_catalog.= (integer, bigint),
	OPERATOR 3 pg_catalog.< (integer, bigint),
	OPERATOR 4 pg_catalog.<= (integer, bigint),
	OPERATOR 5 pg_catalog.>= (integer, bigint),
	OPERATOR 6 pg_catalog.> (integer, bigint),
	OPERATOR 2 pg_catalog.= (bigint, smallint),
	OPERATOR 3 pg_catalog.< (bigint, smallint),
	OPERATOR 4 pg_catalog.<= (bigint, smallint),
	OPERATOR 5 pg_catalog.>= (bigint, smallint),
	OPERATOR 6 pg_catalog.> (bigint, smallint),
	OPERATOR 2 pg_catalog.= (bigint, integer),
	OPERATOR 3 pg_catalog.< (bigint, integer),
	OPERATOR 4 pg_catalog.<= (bigint, integer),
	OPERATOR 5 pg_catalog.>= (bigint, integer),
	OPERATOR 6 pg_catalog.> (bigint, integer);

CREATE OPERATOR FAMILY ivfflat_float_ops USING ivfflat;
COMMENT ON OPERATOR FAMILY ivfflat_float_ops USING ivfflat IS 'floating-point numbers as keys of ivfflat indexes';

CREATE OPERATOR CLASS ivfflat_float4_ops DEFAULT FOR TYPE real USING ivfflat FAMILY ivfflat_float_ops AS
	OPERATOR 2 pg_catalog.= (real, real),
	OPERATOR 3 pg_catalog.< (real, real),
	OPERATOR 4 pg_catalog.<= (real, real),
	OPERATOR 5 pg_catalog.>= (real, real),
	OPERATOR 6 pg_catalog.> (real, real);
COMMENT ON OPERATOR CLASS ivfflat_float4_ops USING ivfflat IS 'real as a key of ivfflat indexes';

CREATE OPERATOR CLASS ivfflat_float8_ops DEFAULT FOR TYPE double precision USING ivfflat FAMILY ivfflat_float_ops AS
	OPERATOR 2 pg_catalog.= (double precision, double precision),
	OPERATOR 3 pg_catalog.< (double precision, double precision),
	OPERATOR 4 pg_catalog.<= (double precision, double precision),
	OPERATOR 5 pg_catalog.>= (double precision, double precision),
	OPERATOR 6 pg_catalog.> (double precision, double precision);
COMMENT ON OPERATOR CLASS ivfflat_float8_ops USING ivfflat IS 'double precision as a key of ivfflat indexes';

ALTER OPERATOR FAMILY ivfflat_float_ops USING ivfflat ADD
	OPERATOR 2 pg_catalog.= (real, double precision),
	OPERATOR 3 pg_catalog.< (real, double precision),
	OPERATOR 4 pg_catalog.<= (real, double precision),
	OPERATOR 5 pg_catalog.>= (real, double precision),
	OPERATOR 6 pg_catalog.> (real, double precision),
	OPERATOR 2 pg_catalog.= (double precision, real),
	OPERATOR 3 pg_catalog.< (double precision, real),
	OPERATOR 4 pg_catalog.<= (double precision, real),
	OPERATOR 5 pg_catalog.>= (double precision, real),
	OPERATOR 6 pg_catalog.> (double precision, real);

CREATE OPERATOR FAMILY ivfflat_datetime_ops USING ivfflat;
COMMENT ON OPERATOR FAMILY ivfflat_datetime_ops USING ivfflat IS 'dates and timestamps as keys of ivfflat indexes';

CREATE OPERATOR CLASS ivfflat_date_ops DEFAULT FOR TYPE date USING ivfflat FAMILY ivfflat_datetime_ops AS
	OPERATOR 2 pg_catalog.= (date, date),
	OPERATOR 3 pg_catalog.< (date, date),
	OPERATOR 4 pg_catalog.<= (date, date),
	OPERATOR 5 pg_catalog.>= (date, date),
	OPERATOR 6 pg_catalog.> (date, date);
COMMENT ON OPERATOR CLASS ivfflat_date_ops USING ivfflat IS 'date as a key of ivfflat indexes';

CREATE OPERATOR CLASS ivfflat_timestamp_ops DEFAULT FOR TYPE timestamp USING ivfflat FAMILY ivfflat_datetime_ops AS
	OPERATOR 2 pg_catalog.= (timestamp, timestamp),
	OPERATOR 3 pg_catalog.< (timestamp, timestamp),
	OPERATOR 4 pg_catalog.<= (timestamp, timestamp),
	OPERATOR 5 pg_catalog.>= (timestamp, timestamp),
	OPERATOR 6 pg_catalog.> (timestamp, timestamp);
COMMENT ON OPERATOR CLASS ivfflat_timestamp_ops USING ivfflat IS 'timestamp as a key of ivfflat indexes';

CREATE OPERATOR CLASS ivfflat_timestamptz_ops DEFAULT FOR TYPE timestamptz USING ivfflat FAMILY ivfflat_datetime_ops AS
	OPERATOR 2 pg_catalog.= (timestamptz, timestamptz),
	OPERATOR 3 pg_catalog.< (timestamptz, timestamptz),
	OPERATOR 4 pg_catalog.<= (timestamptz, timestamptz),
	OPERATOR 5 pg_catalog.>= (timestamptz, timestamptz),
	OPERATOR 6 pg_catalog.> (timestamptz, timestamptz);
COMMENT ON OPERATOR CLASS ivfflat_timestamptz_ops USING ivfflat IS 'timestamptz as a key of ivfflat indexes';

ALTER OPERATOR FAMILY ivfflat_datetime_ops USING ivfflat ADD
	OPERATOR 2 pg_catalog.= (date, timestamp),
	OPERATOR 3 pg_catalog.< (date, timestamp),
	OPERATOR 4 pg_catalog.<= (date, timestamp),
	OPERATOR 5 pg_catalog.>= (date, timestamp),
	OPERATOR 6 pg_catalog.> (date, timestamp),
	OPERATOR 2 pg_catalog.= (date, timestamptz),
	OPERATOR 3 pg_catalog.< (date, timestamptz),
	OPERATOR 4 pg_catalog.<= (date, timestamptz),
	OPERATOR 5 pg_catalog.>= (date, timestamptz),
	OPERATOR 6 pg_catalog.> (date, timestamptz),
	OPERATOR 2 pg_catalog.= (timestamp, date),
	OPERATOR 3 pg_catalog.< (timestamp, date),
	OPERATOR 4 pg_catalog.<= (timestamp, date),
	OPERATOR 5 pg_catalog.>= (timestamp, date),
	OPERATOR 6 pg_catalog.> (timestamp, date),
	OPERATOR 2 pg_catalog.= (timestamp, timestamptz),
	OPERATOR 3 pg_catalog.< (timestamp, timestamptz),
	OPERATOR 4 pg_catalog.<= (timestamp, timestamptz),
	OPERATOR 5 pg_catalog.>= (timestamp, timestamptz),
	OPERATOR 6 pg_catalog.> (timestamp, timestamptz),
	OPERATOR 2 pg_catalog.= (timestamptz, date),
	OPERATOR 3 pg_catalog.< (timestamptz, date),
	OPERATOR 4 pg_catalog.<= (timestamptz, date),
	OPERATOR 5 pg_catalog.>= (timestamptz, date),
	OPERATOR 6 pg_catalog.> (timestamptz, date),
	OPERATOR 2 pg_catalog.= (timestamptz, timestamp),
	OPERATOR 3 pg_catalog.< (timestamptz, timestamp),
	OPERATOR 4 pg_catalog.<= (timestamptz, timestamp),
	OPERATOR 5 pg_catalog.>= (timestamptz, timestamp),
	OPERATOR 6 pg_catalog.> (timestamptz, timestamp);

CREATE OPERATOR CLASS ivfflat_numeric_ops DEFAULT FOR TYPE numeric USING ivfflat AS
	OPERATOR 2 pg_catalog.= (numeric, numeric),
	OPERATOR 3 pg_catalog.< (numeric, numeric),
	OPERATOR 4 pg_catalog.<= (numeric, numeric),
	OPERATOR 5 pg_catalog.>= (numeric, numeric),
	OPERATOR 6 pg_catalog.> (numeric, numeric);
COMMENT ON OPERATOR FAMILY ivfflat_numeric_ops USING ivfflat IS 'numeric as a key of ivfflat indexes';
COMMENT ON OPERATOR CLASS ivfflat_numeric_ops USING ivfflat IS 'numeric as a key of ivfflat indexes';

CREATE OPERATOR CLASS ivfflat_bool_ops DEFAULT FOR TYPE boolean USING ivfflat AS
	OPERATOR 2 pg_catalog.= (boolean, boolean),
	OPERATOR 3 pg_catalog.< (boolean, boolean),
	OPERATOR 4 pg_catalog.<= (boolean, boolean),
	OPERATOR 5 pg_catalog.>= (boolean, boolean),
	OPERATOR 6 pg_catalog.> (boolean, boolean);
COMMENT ON OPERATOR FAMILY ivfflat_bool_ops USING ivfflat IS 'boolean as a key of ivfflat indexes';
COMMENT ON OPERATOR CLASS ivfflat_bool_ops USING ivfflat IS 'boolean as a key of ivfflat indexes';

CREATE OPERATOR CLASS ivfflat_time_ops DEFAULT FOR TYPE time USING ivfflat AS
	OPERATOR 2 pg_catalog.= (time, time),
	OPERATOR 3 pg_catalog.< (time, time),
	OPERATOR 4 pg_catalog.<= (time, time),
	OPERATOR 5 pg_catalog.>= (time, time),
	OPERATOR 6 pg_catalog.> (time, time);
COMMENT ON OPERATOR FAMILY ivfflat_time_ops USING ivfflat IS 'time as a key of ivfflat indexes';
COMMENT ON OPERATOR CLASS ivfflat_time_ops USING ivfflat IS 'time as a key of ivfflat indexes';

CREATE OPERATOR CLASS ivfflat_timetz_ops DEFAULT FOR TYPE timetz USING ivfflat AS
	OPERATOR 2 pg_catalog.= (timetz, timetz),
	OPERATOR 3 pg_catalog.< (timetz, timetz),
	OPERATOR 4 pg_catalog.<= (timetz, timetz),
	OPERATOR 5 pg_catalog.>= (timetz, timetz),
	OPERATOR 6 pg_catalog.> (timetz, timetz);
COMMENT ON OPERATOR FAMILY ivfflat_timetz_ops USING ivfflat IS 'timetz as a key of ivfflat indexes';
COMMENT ON OPERATOR CLASS ivfflat_timetz_ops USING ivfflat IS 'timetz as a key of ivfflat indexes';

CREATE OPERATOR CLASS ivfflat_uuid_ops DEFAULT FOR TYPE uuid USING ivfflat AS
	OPERATOR 2 pg_catalog.= (uuid, uuid);
COMMENT ON OPERATOR FAMILY ivfflat_uuid_ops USING ivfflat IS 'uuid as a key of ivfflat indexes';
COMMENT ON OPERATOR CLASS ivfflat_uuid_ops USING ivfflat IS 'uuid as a key of ivfflat indexes';

CREATE OPERATOR CLASS ivfflat_text_ops DEFAULT FOR TYPE text USING ivfflat AS
	OPERATOR 2 pg_catalog.= (text, text);
COMMENT ON OPERATOR FAMILY ivfflat_text_ops USING ivfflat IS 'text as a key of ivfflat indexes';
COMMENT ON OPERATOR CLASS ivfflat_text_ops USING ivfflat IS 'text as a key of ivfflat indexes';

CREATE OPERATOR CLASS ivfflat_bpchar_ops DEFAULT FOR TYPE bpchar USING ivfflat AS
	OPERATOR 2 pg_catalog.= (bpchar, bpchar);
COMMENT ON OPERATOR FAMILY ivfflat_bpchar_ops USING ivfflat IS 'bpchar as a key of ivfflat indexes';
COMMENT ON OPERATOR CLASS ivfflat_bpchar_ops USING ivfflat IS 'bpchar as a key of ivfflat indexes';

CREATE OPERATOR CLASS ivfflat_enum_ops DEFAULT FOR TYPE anyenum USING ivfflat AS
	OPERATOR 2 pg_catalog.= (anyenum, anyenum);
COMMENT ON OPERATOR FAMILY ivfflat_enum_ops USING ivfflat IS 'enums as a key of ivfflat indexes';
COMMENT ON OPERATOR CLASS ivfflat_enum_ops USING ivfflat IS 'enums as a key of ivfflat indexes';

-- Key columns of inverted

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

-- Prefixes, highlighting and counts for BM25

CREATE FUNCTION bm25_prefix_query(source regclass, config regconfig, query text,
	k1 double precision DEFAULT 1.2, b double precision DEFAULT 0.75, column_name name DEFAULT NULL)
	RETURNS bm25_weights
	AS 'MODULE_PATHNAME', 'inverted_bm25_prefix_query' LANGUAGE C STABLE PARALLEL RESTRICTED;
COMMENT ON FUNCTION bm25_prefix_query(regclass, regconfig, text, double precision, double precision, name) IS
	'like bm25_query(), but treats the last word of the text as a prefix';

CREATE FUNCTION bm25_weights_to_tsquery(bm25_weights) RETURNS tsquery
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;
COMMENT ON FUNCTION bm25_weights_to_tsquery(bm25_weights) IS 'convert bm25_weights to tsquery';

CREATE CAST (bm25_weights AS tsquery) WITH FUNCTION bm25_weights_to_tsquery(bm25_weights);
COMMENT ON CAST (bm25_weights AS tsquery) IS 'query for the rows that have any of the lexemes';

-- The planner gives the index this operator in place of the condition words <#> query < 0.
CREATE FUNCTION tsvector_matches_bm25(tsvector, bm25_weights) RETURNS boolean
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;
COMMENT ON FUNCTION tsvector_matches_bm25(tsvector, bm25_weights) IS 'implementation of ?| operator';

CREATE OPERATOR ?| (LEFTARG = tsvector, RIGHTARG = bm25_weights, FUNCTION = tsvector_matches_bm25,
	RESTRICT = pg_catalog.areasel, JOIN = pg_catalog.areajoinsel);
COMMENT ON OPERATOR ?| (tsvector, bm25_weights) IS 'has any of the lexemes; for index scans';

ALTER OPERATOR FAMILY tsvector_bm25_ops USING inverted ADD OPERATOR 7 ?| (tsvector, bm25_weights);
