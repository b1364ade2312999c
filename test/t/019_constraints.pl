# The planner relies on a constraint only if all rows that a query can see satisfy it.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node('constraints', 'max_parallel_workers_per_gather = 0');

# Returns the result of statements, and undoes their changes.
sub sql { return $node->safe_psql('postgres', "BEGIN; $_[0]; ROLLBACK"); }

$node->safe_psql(
	'postgres', q{
	CREATE TABLE docs (id int PRIMARY KEY, version int) PARTITION BY RANGE (id);
	CREATE TABLE old_docs PARTITION OF docs FOR VALUES FROM (MINVALUE) TO (0);
	CREATE TABLE new_docs PARTITION OF docs DEFAULT;
	INSERT INTO docs SELECT generate_series(0, 999), 1;
	CREATE TABLE files (LIKE docs INCLUDING ALL);
	INSERT INTO files TABLE docs;
	CREATE TABLE chunks AS SELECT id, id / 4 AS doc, id / 4 AS other, 1 AS version, 0 AS boost,
		ARRAY[id % 61, id / 61]::vector(2) AS v FROM generate_series(0, 3999) id;
	ALTER TABLE chunks ALTER doc SET NOT NULL, ALTER other SET NOT NULL;
	CREATE INDEX ON chunks (doc);
	CREATE INDEX by_distance ON chunks USING hnsw (v vector_l2_ops);
	ANALYZE});

# A join that may drop rows has a join node, without which the search could read the whole index.
my $files = 'files f ON f.id = doc';
my $key = 'ALTER TABLE chunks ADD CONSTRAINT key FOREIGN KEY (doc) REFERENCES';

sub has_join_node
{
	my ($changes, $join) = @_;
	my $plan = sql("$changes; EXPLAIN SELECT FROM chunks c JOIN ${\($join // $files)}
		ORDER BY v <-> '[0,0]' LIMIT 10");
	return $plan =~ /by_distance/ ? $plan =~ /Vector Join/ : die $plan;
}
ok(!has_join_node("$key files"), 'a NOT NULL foreign key keeps all rows');
ok(!has_join_node("$key files NOT VALID; ALTER TABLE chunks VALIDATE CONSTRAINT key"),
	'so does one that was validated later');
ok(has_join_node(''), 'no foreign key');
ok(has_join_node("$key files, ALTER doc DROP NOT NULL"), 'a key that may be null');
ok(has_join_node("$key files $_"), "a key that is $_") foreach 'NOT VALID', 'DEFERRABLE';
ok(has_join_node("$key files NOT VALID, ADD FOREIGN KEY (other) REFERENCES files"),
	'a valid key of another column');
ok(has_join_node("$key files", "$files AND f.version = c.version"), 'a further equality');
ok(has_join_node("$key docs", 'new_docs d ON d.id = doc'), 'a partition of the referenced table');
ok(has_join_node("$key files; CREATE TABLE more_files () INHERITS (files)"), 'inheritance');
ok( has_join_node(
		"$key files; ALTER TABLE files ENABLE ROW LEVEL SECURITY;
		CREATE POLICY current ON files USING (version = 1); SET ROLE pg_read_all_data"),
	'row-level security');

SKIP:
{
	skip 'these constraints need PostgreSQL 18', 5 if sql('SHOW server_version_num') < 180000;
	ok(has_join_node("$key files NOT ENFORCED"), 'a key that is NOT ENFORCED');
	ok( has_join_node(
			"$key files, ALTER doc DROP NOT NULL; ALTER TABLE chunks ADD NOT NULL doc NOT VALID"),
		'a key whose NOT NULL is NOT VALID');
	is( sql(q{UPDATE chunks SET boost = 999 WHERE id = 3999;
			ALTER TABLE chunks ADD CHECK (boost BETWEEN 0 AND 1) NOT ENFORCED;
			SELECT id FROM chunks ORDER BY (v <-> '[0,0]') - boost LIMIT 1}),
		3999,
		'a CHECK that is NOT ENFORCED does not bound a score');
	my $null = 'UPDATE chunks SET v = NULL WHERE id = 7;
		ALTER TABLE chunks ADD NOT NULL v NOT VALID';
	is(sql("$null; SELECT id FROM chunks ORDER BY 1 - (v <-> '[0,0]') DESC LIMIT 1"),
		7, 'a NOT NULL that is NOT VALID does not exclude nulls');
	is( sql("$null; DELETE FROM chunks WHERE id = 7;
			SELECT reindex FROM hnswc_stats('by_distance', true)"),
		't',
		'so a REINDEX is advised after the last null is gone');
}
done_testing();
