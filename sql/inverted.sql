-- The access method inverted, and its operator classes, which use the support functions of hnsw.

CREATE FUNCTION hnsw_inverted_handler(internal) RETURNS index_am_handler
	AS 'MODULE_PATHNAME' LANGUAGE C;
COMMENT ON FUNCTION hnsw_inverted_handler(internal) IS 'inverted index access method handler';

CREATE ACCESS METHOD inverted TYPE INDEX HANDLER hnsw_inverted_handler;
COMMENT ON ACCESS METHOD inverted IS 'inverted index access method';

CREATE OPERATOR CLASS sparsevec_ip_ops DEFAULT FOR TYPE sparsevec USING inverted AS
	OPERATOR 1 <#> (sparsevec, sparsevec) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_sparsevec_ip_support(internal);
COMMENT ON OPERATOR CLASS sparsevec_ip_ops USING inverted IS 'nearest sparsevec by negative inner product, operator <#>';

CREATE OPERATOR CLASS sparsevec_cosine_ops FOR TYPE sparsevec USING inverted AS
	OPERATOR 1 <=> (sparsevec, sparsevec) FOR ORDER BY float_ops,
	FUNCTION 1 hnsw_sparsevec_cosine_support(internal);
COMMENT ON OPERATOR CLASS sparsevec_cosine_ops USING inverted IS 'nearest sparsevec by cosine distance, operator <=>';
