-- Removes from a new extension the objects that release 1.1.0 does not have. The extension's schema
-- comes first in search_path. The variable "extension" has the extension's name.
SELECT format('ALTER EXTENSION %I DROP %s %s', extname, o.type, o.identity)
FROM pg_extension e JOIN pg_depend ON refobjid = e.oid AND deptype = 'e',
	pg_identify_object(classid, objid, 0) o
WHERE extname = :'extension' AND o.identity ~ 'bm25' AND o.identity !~ '\[\]$' \gexec
SET client_min_messages = warning;
DROP TYPE bm25_weights CASCADE;
DROP OPERATOR FAMILY tsvector_bm25_ops USING inverted;
DROP FUNCTION hnsw_tsvector_bm25_support;
RESET client_min_messages;
