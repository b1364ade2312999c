-- Removes from a new extension the objects that release 1.0.0 does not have. The extension's schema
-- comes first in search_path. The variable is "extension", which is hnswc or vector.
ALTER EXTENSION :extension DROP OPERATOR CLASS sparsevec_ip_ops USING inverted;
ALTER EXTENSION :extension DROP OPERATOR FAMILY sparsevec_ip_ops USING inverted;
ALTER EXTENSION :extension DROP OPERATOR CLASS sparsevec_cosine_ops USING inverted;
ALTER EXTENSION :extension DROP OPERATOR FAMILY sparsevec_cosine_ops USING inverted;
ALTER EXTENSION :extension DROP ACCESS METHOD inverted;
ALTER EXTENSION :extension DROP FUNCTION hnsw_inverted_handler;
SET client_min_messages = warning;
DROP FUNCTION hnsw_inverted_handler CASCADE;
RESET client_min_messages;
