# Scans read vectors from the TOAST table themselves, in batches. They return the exact order, and
# do not hide a missing chunk.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node('toast', 'autovacuum = off', 'hnsw.ef_search = 300');

# Vectors are in the row, in the TOAST table, or compressed there. Some occur twice.
my $fill = q{TABLE t (id int, v vector(1500));
	INSERT INTO t SELECT i, test_vector(i % 110, 1500) FROM generate_series(1, 120) i;
	ALTER TABLE t ALTER v SET STORAGE EXTENDED;
	INSERT INTO t SELECT i, test_vector(i, 750) || test_vector(i, 750)
		FROM generate_series(121, 160) i;
	ALTER TABLE t ALTER v SET STORAGE PLAIN;
	INSERT INTO t SELECT i, test_vector(i, 1500) FROM generate_series(161, 200) i;
	CREATE INDEX ON t (id)};
my $distance = 'v <-> test_vector(-1, 1500)';
my $indexed = 'SET enable_seqscan = off; SET enable_sort = off';
my $compare = join ';', map {
	"SELECT ARRAY(SELECT $distance FROM t WHERE $_ ORDER BY 1 LIMIT 70)
		= ARRAY(SELECT * FROM unnest(ARRAY(SELECT $distance FROM t WHERE $_)) ORDER BY 1 LIMIT 70)"
} 'true', 'id % 2 = 0', 'id < 50', "$distance < 1000";

foreach my $index ('hnsw (v vector_l2_ops) WITH (rerank = table)', 'ivfflat (v vector_l2_ops)')
{
	foreach my $table ('TEMPORARY', '')
	{
		is( $node->safe_psql(
				'postgres', "SET client_min_messages = error; DROP TABLE IF EXISTS t;
				CREATE $table $fill; CREATE INDEX ON t USING $index; $indexed;
				$compare; DELETE FROM t WHERE id % 7 = 0; VACUUM t; $compare"),
			join("\n", ('t') x 8),
			"$index $table: exact results");
	}
}

is( $node->safe_psql(
		'postgres', "$indexed; BEGIN;
		DECLARE c CURSOR FOR SELECT id FROM t ORDER BY $distance; MOVE 20 c;
		SELECT count(*) FROM pg_locks WHERE relation::regclass::text LIKE 'pg_toast.%'; COMMIT"),
	0,
	'an idle cursor has no lock on the TOAST table');

SKIP:
{
	skip 'pg_surgery is not installed',
		1
		unless $node->safe_psql('postgres',
		q{SELECT count(*) FROM pg_available_extensions WHERE name = 'pg_surgery'});
	$node->safe_psql(
		'postgres', q{CREATE EXTENSION pg_surgery;
		SELECT heap_force_kill(reltoastrelid, '{"(0,2)"}') FROM pg_class WHERE relname = 't'});
	my (undef, undef, $error) = $node->psql('postgres',
		"$indexed; SELECT id FROM t WHERE id < 3 ORDER BY v <-> test_vector(1, 1500) LIMIT 1");
	like($error, qr/chunk number/, 'a missing chunk is an error');
}
done_testing();
