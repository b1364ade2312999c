-- Removes from a new extension the objects that release 1.0.0 does not have. The extension's schema
-- comes first in search_path. The variable "extension" has the extension's name.
SELECT format('ALTER EXTENSION %I DROP %s %s', extname, o.type, o.identity)
FROM pg_extension e JOIN pg_depend ON refobjid = e.oid AND deptype = 'e',
	pg_identify_object(classid, objid, 0) o
WHERE extname = :'extension' AND o.identity ~ ' USING inverted$' \gexec
ALTER EXTENSION :extension DROP ACCESS METHOD inverted;
ALTER EXTENSION :extension DROP FUNCTION hnsw_inverted_handler;
SET client_min_messages = warning;
DROP FUNCTION hnsw_inverted_handler CASCADE;
RESET client_min_messages;
