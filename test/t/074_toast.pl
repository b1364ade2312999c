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
		SET LOCAL hnsw.iterative_scan = relaxed_order;
		DECLARE c CURSOR FOR SELECT id FROM t ORDER BY $distance; MOVE 20 c;
		SELECT count(*) FROM pg_locks WHERE relation::regclass::text LIKE 'pg_toast.%'; COMMIT"),
	0,
	'an idle cursor has no lock on the TOAST table');

# Each of the partitions needs the vector of its nearest row, and few others.
$node->safe_psql(
	'postgres', join ';',
	'CREATE TABLE parts (id int, v vector(600)) PARTITION BY HASH (id)',
	(   map { "CREATE TABLE part$_ PARTITION OF parts FOR VALUES WITH (MODULUS 8, REMAINDER $_)" }
			0 .. 7),
	q{INSERT INTO parts SELECT i, test_vector(i, 4) || array_fill(0, '{596}')::vector
		FROM generate_series(1, 2400) i; ANALYZE parts});
my $to_part = q{v <-> (test_vector(-1, 4) || array_fill(0, '{596}')::vector)};
foreach my $index ('hnsw (v vector_l2_ops) WITH (rerank = table)', 'ivfflat (v vector_l2_ops)')
{
	$node->safe_psql('postgres', "CREATE INDEX parts_v ON parts USING $index");
	my $fetched = $node->safe_psql(
		'postgres', "$indexed; BEGIN;
		CREATE TEMPORARY TABLE found AS SELECT $to_part FROM parts ORDER BY 1 LIMIT 10;
		SELECT sum(pg_stat_get_xact_numscans(indexrelid))
		FROM pg_index JOIN pg_class ON indrelid = reltoastrelid WHERE relispartition; COMMIT");
	ok($fetched >= 10 && $fetched <= 2 * (10 + 8), "$index: partitions fetch $fetched vectors");
	foreach my $filter ('true', 'id % 3 = 0', 'id <= 30', q{tableoid = 'part0'::regclass})
	{
		my $query = "SELECT id FROM parts WHERE $filter ORDER BY $to_part";
		is( $node->safe_psql(
				'postgres', join ';', $indexed, map { "$query LIMIT 10 OFFSET $_" } 0, 10, 20),
			$node->safe_psql('postgres', "SET enable_indexscan = off; $query LIMIT 30"),
			"$index: pagination of partitions where $filter");
	}
	$node->safe_psql('postgres', 'DROP INDEX parts_v');
}

# Cosine distances of nearly parallel vectors differ mostly by rounding, which codes cannot predict.
my $parallel = $node->safe_psql(
	'postgres', q{TRUNCATE parts; ALTER TABLE parts ALTER v TYPE vector(24);
	INSERT INTO parts SELECT i, ARRAY(SELECT 300 + hashint4(24 * i + j) / 2 ^ 32
		FROM generate_series(1, 24) j) FROM generate_series(1, 3000) i;
	CREATE TABLE truth AS SELECT v AS q,
		(SELECT v <=> p.v FROM parts ORDER BY 1 OFFSET 29 LIMIT 1) AS last FROM parts p LIMIT 20;
	CREATE INDEX ON parts USING hnsw (v vector_cosine_ops); ANALYZE parts; SET enable_sort = off;
	SELECT avg((distance <= last)::int)
	FROM truth, LATERAL (SELECT v <=> q AS distance FROM parts ORDER BY 1 LIMIT 30) s});
cmp_ok($parallel, '>=', 0.9, "recall of partitions with nearly parallel vectors: $parallel");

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
