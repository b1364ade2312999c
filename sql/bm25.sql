-- BM25 ranking of tsvector values, with an inverted index.

CREATE TYPE bm25_weights;

CREATE FUNCTION bm25_weights_in(cstring) RETURNS bm25_weights
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;
COMMENT ON FUNCTION bm25_weights_in(cstring) IS 'I/O';

CREATE FUNCTION bm25_weights_out(bm25_weights) RETURNS cstring
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;
COMMENT ON FUNCTION bm25_weights_out(bm25_weights) IS 'I/O';

CREATE FUNCTION bm25_weights_recv(internal) RETURNS bm25_weights
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;
COMMENT ON FUNCTION bm25_weights_recv(internal) IS 'I/O';

CREATE FUNCTION bm25_weights_send(bm25_weights) RETURNS bytea
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;
COMMENT ON FUNCTION bm25_weights_send(bm25_weights) IS 'I/O';

CREATE TYPE bm25_weights (
	INPUT = bm25_weights_in,
	OUTPUT = bm25_weights_out,
	RECEIVE = bm25_weights_recv,
	SEND = bm25_weights_send,
	ALIGNMENT = double,
	STORAGE = extended
);
COMMENT ON TYPE bm25_weights IS 'query for BM25 ranking: weighted lexemes and the constants of the formula';

CREATE FUNCTION bm25_query(source regclass, config regconfig, query text,
	k1 double precision DEFAULT 1.2, b double precision DEFAULT 0.75, column_name name DEFAULT NULL)
	RETURNS bm25_weights
	AS 'MODULE_PATHNAME', 'inverted_bm25_query' LANGUAGE C STABLE PARALLEL RESTRICTED;
COMMENT ON FUNCTION bm25_query(regclass, regconfig, text, double precision, double precision, name) IS
	'weighs the words of a text for BM25 ranking, by the statistics of an inverted index';

CREATE FUNCTION tsvector_negative_bm25(tsvector, bm25_weights) RETURNS double precision
	AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;
COMMENT ON FUNCTION tsvector_negative_bm25(tsvector, bm25_weights) IS 'implementation of <#> operator';

CREATE OPERATOR <#> (LEFTARG = tsvector, RIGHTARG = bm25_weights, FUNCTION = tsvector_negative_bm25);
COMMENT ON OPERATOR <#> (tsvector, bm25_weights) IS 'negative BM25 score';

CREATE FUNCTION hnsw_tsvector_bm25_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME' LANGUAGE C;
COMMENT ON FUNCTION hnsw_tsvector_bm25_support(internal) IS 'inverted index support';

CREATE OPERATOR CLASS tsvector_bm25_ops DEFAULT FOR TYPE tsvector USING inverted AS
	OPERATOR 1 <#> (tsvector, bm25_weights) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_tsvector_bm25_support(internal);
COMMENT ON OPERATOR CLASS tsvector_bm25_ops USING inverted IS 'best tsvector by BM25, operator <#>';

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
ALTER OPERATOR FAMILY tsvector_bm25_ops USING inverted
	ADD OPERATOR 8 pg_catalog.@@ (tsvector, tsquery);
