# Random searches with joins return the same rows as without a vector index: with rescans, cursors,
# FOR UPDATE, row-level security and volatile functions, and after heap-only updates. The searches
# are so wide that they miss no row.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node(
	'random_joins',
	'shared_buffers = 64MB',
	'hnsw.ef_search = 200',
	'hnswc.leaves = 1000',
	'log_statement = none');

sub sql { return $node->safe_psql('postgres', $_[0]); }
sub pick { return $_[ rand @_ ]; }

# Only the tables of the schema `indexed` have vector indexes. `pad` moves some vectors to TOAST.
# In `copies`, each vector has 50 rows, so a search may change its strategy between them.
sql(qq{CREATE SCHEMA $_; SET search_path = $_, public;
	CREATE TABLE graph WITH (fillfactor = 70) AS SELECT id, id / 10 AS doc, id % 7 AS kind, 0 AS n,
		test_vector(id, 6)::vector(6) AS v, '' AS pad FROM generate_series(1, 3000) id;
	ALTER TABLE graph ALTER pad SET STORAGE PLAIN;
	UPDATE graph SET pad = repeat('x', 2100) WHERE id % 3 > 0;
	CREATE INDEX ON graph (doc);
	CREATE INDEX ON graph (kind);
	CREATE TABLE lists (LIKE graph INCLUDING STORAGE) WITH (fillfactor = 70);
	INSERT INTO lists TABLE graph;
	CREATE TABLE copies (LIKE graph INCLUDING ALL) WITH (fillfactor = 70);
	INSERT INTO copies SELECT id, doc, kind, n, test_vector(id % 61, 6), pad FROM graph;
	CREATE TABLE parted (LIKE graph INCLUDING ALL) PARTITION BY RANGE (doc);
	CREATE TABLE early PARTITION OF parted FOR VALUES FROM (0) TO (100) WITH (fillfactor = 70);
	CREATE TABLE late PARTITION OF parted FOR VALUES FROM (100) TO (295);
	CREATE TABLE rest PARTITION OF parted DEFAULT;
	INSERT INTO parted TABLE graph;
	ALTER TABLE graph ENABLE ROW LEVEL SECURITY;
	CREATE POLICY visible ON graph USING (id % 11 > 0)}) foreach qw(indexed plain);
sql(q{CREATE INDEX ON indexed.graph USING hnsw (v vector_l2_ops);
	CREATE INDEX ON indexed.copies USING hnsw (v vector_l2_ops);
	CREATE INDEX ON indexed.early USING hnsw (v vector_l2_ops);
	CREATE INDEX ON indexed.lists USING ivfflat (v vector_l2_ops);
	CREATE INDEX ON indexed.lists USING ivfflat (kind, v vector_l2_ops);
	CREATE INDEX ON indexed.late USING ivfflat (doc, v vector_l2_ops);
	CREATE INDEX ON indexed.late USING ivfflat (v vector_l2_ops)});
sql("UPDATE $_ SET n = 1 WHERE id % 5 = 0; DELETE FROM $_ WHERE id % 31 = 0")
	foreach glob '{indexed,plain}.{graph,copies,lists,parted}';
sql(q{CREATE TABLE docs AS SELECT id, floor(ln(1 + id * 7 % 300))::int AS owner, id = 77 AS public
		FROM generate_series(0, 299) id;
	CREATE TABLE grants AS SELECT owner AS person, (id + copy) % 300 AS doc
		FROM docs, generate_series(0, 7, 7) copy;
	ALTER TABLE docs ADD PRIMARY KEY (id), ENABLE ROW LEVEL SECURITY;
	CREATE POLICY visible ON docs USING (id % 3 > 0);
	CREATE INDEX ON grants (doc, person);
	CREATE ROLE reader IN ROLE pg_read_all_data, pg_write_all_data;
	ANALYZE;
	CREATE FUNCTION is_visible(doc int) RETURNS bool LANGUAGE plpgsql STABLE COST 0.01 AS
		$$ BEGIN ASSERT doc % 3 > 0 OR current_user <> 'reader'; RETURN true; END $$;
	CREATE FUNCTION once(value int) RETURNS SETOF int LANGUAGE plpgsql ROWS 1 AS $$
	BEGIN
		ASSERT current_setting('test.called') = 'no';
		SET LOCAL test.called = yes;
		RETURN NEXT value;
	END $$;
	-- Exact plans compute the query vector for each row. This is much faster than test_vector().
	SELECT format('BEGIN RETURN (%L::vector[])[i + 1]; END', array_agg(test_vector(i, 6))) AS body
		FROM generate_series(0, 999) i \gset
	CREATE FUNCTION query_vector(i int) RETURNS vector LANGUAGE plpgsql IMMUTABLE PARALLEL SAFE
		AS :'body';
	CREATE TABLE cases (settings text, query text, is_cursor bool);
	CREATE FUNCTION answer(c cases, schema text, prefix text DEFAULT '') RETURNS text
	LANGUAGE plpgsql AS $$
	DECLARE
		found refcursor;
		line record;
		lines text := '';
	BEGIN
		EXECUTE format('SET search_path = %s, public; SET test.called = no; %s',
			schema, c.settings);
		IF c.is_cursor THEN
			OPEN found SCROLL FOR EXECUTE prefix || c.query;
			MOVE 3 FROM found;
			MOVE BACKWARD ALL FROM found;
		ELSE
			OPEN found NO SCROLL FOR EXECUTE prefix || c.query;
		END IF;
		LOOP
			FETCH found INTO line;
			EXIT WHEN line IS NULL;
			lines := lines || line;
		END LOOP;
		RAISE '%', lines;  -- this also undoes the settings
	EXCEPTION WHEN raise_exception THEN
		RETURN SQLERRM;
	END $$});

# Returns joins and a condition that select the rows of a person. A comment marks the subqueries
# that cannot run twice, and so get no join node.
sub filter
{
	my ($person) = @_;
	my $join = 'JOIN docs d ON d.id = c.doc';
	my $granted = "SELECT doc FROM grants WHERE person = $person";
	return pick(
		"$join WHERE owner = $person",
		"$join WHERE owner = $person AND is_visible(d.id)",
		"$join WHERE (owner = $person OR c.id % 500 = 0)",
		"$join JOIN grants g ON g.doc = d.id WHERE person = $person",
		"$join WHERE (public OR EXISTS ($granted AND doc = d.id))",
		"$join WHERE (public OR d.id IN ($granted))",
		"$join WHERE (public OR d.id IN (WITH RECURSIVE t (i) AS (SELECT $person
			UNION SELECT i * 2 % 299 FROM t) TABLE t))",
		"$join LEFT JOIN ($granted) g ON g.doc = d.id WHERE (public OR g.doc IS NOT NULL)",
		"$join LEFT JOIN LATERAL (SELECT FROM grants WHERE doc = d.id LIMIT 1) l ON true
			WHERE owner = $person",
		"$join LEFT JOIN grants g ON g.doc = d.id AND person = 5 WHERE owner = $person",
		"$join JOIN graph o ON o.doc = c.doc + 1 AND o.id % 20 = 1 WHERE owner = $person",
		"JOIN docs d ON c.doc = ANY (ARRAY[d.id, d.id + 50]) WHERE owner = $person",
		"LEFT $join AND owner > $person WHERE d.id IS NULL",
		"JOIN graph o ON o.id = c.id + 1 WHERE o.doc < 3 * $person",
		"WHERE doc IN ($granted)",
		"WHERE doc IN ($granted UNION SELECT id FROM docs WHERE public)",
		"WHERE doc IN ($granted UNION ALL SELECT id FROM docs WHERE public)",
		"WHERE doc IN (SELECT id FROM docs JOIN grants ON doc = id WHERE person = $person)",
		"WHERE doc IN ($granted ORDER BY doc DESC LIMIT 40) /* runs once */",
		"WHERE doc IN (SELECT 299 UNION ALL ($granted ORDER BY doc OFFSET 1)) /* runs once */",
		"WHERE doc IN (SELECT doc FROM parted WHERE id < 90 * (SELECT $person) GROUP BY 1)
			/* runs once */",
		"WHERE doc IN (SELECT doc FROM lists ORDER BY v <-> query_vector($person) LIMIT 9)
			/* runs once */",
		"JOIN (SELECT DISTINCT ON (doc) * FROM grants ORDER BY doc, -person) g USING (doc)
			WHERE person = $person /* runs once */",
		"JOIN docs d ON d.id = c.doc + 0 WHERE owner = $person + 1 AND owner <> 2",
		"$join JOIN grants g ON g.doc = c.kind AND person > $person WHERE owner > 3",
		"JOIN docs d ON d.id = c.doc * 50 + $person WHERE true",
		"WHERE doc IN (SELECT unnest(ARRAY[1, 120, $person]))",
		"WHERE NOT EXISTS (SELECT FROM docs WHERE id = doc AND owner <> $person)");
}

sub search
{
	my ($filter, $vector) = @_;
	my $distance = "(c.v <-> query_vector($vector))";
	my $condition = pick('true', 'true', 'c.kind = 2', 'c.n = 1', "$distance < 1.5");
	my $order = pick(
		$distance,
		"$distance, c.id",
		"1 - $distance DESC",
		"$distance + CASE c.n WHEN 1 THEN 0.05 ELSE 0 END");
	my $table = pick(qw(graph copies lists parted));
	my $ties = $table eq 'copies' ? ', 1' : '';
	my $from = "FROM $table c $filter AND $condition";
	my $limit = "LIMIT ${\pick(1, 5, 10, 25)} OFFSET ${\pick(0, 0, 7)}";
	return "SELECT c.doc $from GROUP BY 1 ORDER BY min$distance$ties $limit" if rand() < 0.15;
	return "SELECT c.id, c.n $from ORDER BY $order$ties $limit";
}

# Returns the columns `query` and `is_cursor`.
sub query
{
	# the persons 0 to 2 see so few rows that they need the TID set
	my ($person, $vector) = (pick(3 .. 6, (0 .. 2) x 4), int(rand 1000));
	my $search = search(filter($person), $vector);
	my $each = 'SELECT s.* FROM unnest(ARRAY[1, 5, 0, 6, 2]) p, LATERAL (%s) s';
	my $query = pick(
		($search) x 3,
		sprintf($each, search(filter('p'), $vector)),
		sprintf($each, search(filter($person), 'p')),
		$search =~ /GROUP BY/ ? () : "$search FOR UPDATE OF c",
		search("JOIN once($person) k ON k = c.doc % 100 WHERE true", $vector));
	return ($query, $query eq $search ? pick(qw(true false)) : 'false');
}

my @settings = (
	'',
	'SET ROLE reader',
	'SET enable_hashjoin = off',
	'SET work_mem = 64',
	'SET enable_partitionwise_join = on',
	'SET enable_seqscan = off');
sql('INSERT INTO cases VALUES ' . join ',',
	map { sprintf q{('%s', $$%s$$, %s)}, pick(@settings), query() } 1 .. scaled(500));
is( sql(q{SELECT * FROM cases c, answer(c, 'indexed') found, answer(c, 'plain') exact
		WHERE found <> exact}),
	'',
	'all queries return the exact rows');
my ($sets, $lookups) = split /\|/, sql(
	q{SELECT avg((plan ~ 'Strategy: TID set')::int), avg((plan ~ 'Strategy: lookups')::int)
	FROM cases c, answer(c, 'indexed', 'EXPLAIN (ANALYZE, TIMING off) ') plan
	WHERE query !~ 'runs once'});
cmp_ok($sets, '>', 0.25, "many use the TID set: $sets");
cmp_ok($lookups, '>', 0.025, "some need only lookups: $lookups");
done_testing();
