-- Removes from a new extension the objects that release 1.2.0 does not have. The extension's schema
-- comes first in search_path. The variable "extension" has the extension's name.
SELECT format('ALTER EXTENSION %I DROP %s %s', extname, o.type, o.identity)
FROM pg_extension e JOIN pg_depend ON refobjid = e.oid AND deptype = 'e',
	pg_identify_object(classid, objid, 0) o
WHERE extname = :'extension'
	AND o.identity ~ '[.](ivfflat|inverted)_\w+_ops USING|bm25_prefix|tsquery|matches_bm25|[?][|]'
\gexec
SET client_min_messages = warning;
SELECT format('DROP OPERATOR FAMILY %I USING %I', opfname, amname)
FROM pg_opfamily JOIN pg_am a ON a.oid = opfmethod WHERE opfname ~ '^(ivfflat|inverted)_' \gexec
DROP FUNCTION bm25_prefix_query, bm25_weights_to_tsquery, tsvector_matches_bm25 CASCADE;
RESET client_min_messages;
