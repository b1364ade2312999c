# An UPDATE that has waited for a row repeats its search with the values of the new version.

setup
{
	CREATE TABLE documents AS SELECT id, id % 10 AS team FROM generate_series(0, 999) id;
	CREATE TABLE chunks AS SELECT i / 3 AS document, ARRAY[i % 71, i / 71]::vector(2) AS v
		FROM generate_series(0, 2999) i;
	CREATE INDEX ON documents (id);
	CREATE INDEX ON chunks (document);
	CREATE INDEX ON chunks USING hnsw (v vector_l2_ops);
	CREATE TABLE tickets AS SELECT 1 AS team, '[1,1]'::vector AS v, 0 AS recent, 0 AS nearest;
	ANALYZE documents, chunks, tickets;
}

teardown
{
	DROP TABLE documents, chunks, tickets;
}

session mover
step move	{ BEGIN; UPDATE tickets SET team = 2; }
step commit	{ COMMIT; }

session searcher
setup		{ LOAD 'hnswc'; }
step answer	{ UPDATE tickets t SET
	recent = (SELECT document FROM chunks c WHERE document IN
		(SELECT id FROM documents WHERE team = t.team ORDER BY id DESC LIMIT 20)
		ORDER BY c.v <-> t.v LIMIT 1),
	nearest = (SELECT document FROM chunks c JOIN documents d ON d.id = document
		WHERE d.team = t.team ORDER BY c.v <-> t.v LIMIT 1)
	RETURNING team, recent % 10 AS recent, nearest % 10 AS nearest; }

permutation move answer commit
