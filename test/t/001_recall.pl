# Recall of every operator class, for every way of building an index, compared with exact search.
# Each check of recall fails for a graph with m = 2 and ef_construction = 4.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use PostgreSQL::Test::Utils;
use Test::More;

my ($rows, $ef) = is_exhaustive() ? (50000, 300) : (3000, 70);
my $node = hnsw_node('recall', 'shared_buffers = 64MB', 'max_parallel_maintenance_workers = 1');
my %operators = (l2 => '<->', ip => '<#>', cosine => '<=>', l1 => '<+>');

$node->safe_psql('postgres', slurp_file("$FindBin::RealBin/../include/hard_vector.sql"));
$node->safe_psql(
	'postgres', qq{
	CREATE TABLE t (id int, v vector(48));
	INSERT INTO t SELECT i, test_vector(i, 48) FROM generate_series(1, $rows) i;
	CREATE UNLOGGED TABLE inserted (LIKE t);
	ALTER TABLE t SET (parallel_workers = 1);
});

sub check
{
	my ($table, $metric, $how) = @_;
	my $found = recall($node, $table, $operators{$metric}, ef => $ef);
	cmp_ok($found, '>=', 0.98, "$metric, $how: recall $found");
	is( rows_match($node, $table, $operators{$metric}),
		'0 missed, 0 too many, 0 twice',
		"$metric, $how: returns all rows once");
}

foreach my $metric (sort keys %operators)
{
	my $index = "INDEX t_idx ON t USING hnsw (v vector_${metric}_ops)";
	my ($out, $err);

	$node->safe_psql('postgres', "SET max_parallel_maintenance_workers = 0; CREATE $index");
	check('t', $metric, 'serial build');
	$node->safe_psql('postgres', 'DROP INDEX t_idx');

	$node->psql(
		'postgres',
		"SET maintenance_work_mem = '64MB'; SET client_min_messages = debug1; CREATE $index",
		stderr => \$err);
	check('t', $metric, 'parallel build');
	$node->safe_psql('postgres', 'DROP INDEX t_idx');

	$node->psql(
		'postgres',
		"SET maintenance_work_mem = '1MB'; SET max_parallel_maintenance_workers = 0; CREATE $index",
		stderr => \$err);
	is($err, '', "$metric: little memory is no reason for a notice");
	check('t', $metric, 'beyond maintenance_work_mem');
	$node->safe_psql('postgres', 'DROP INDEX t_idx');

	$node->safe_psql(
		'postgres', qq{
		TRUNCATE inserted;
		INSERT INTO inserted SELECT * FROM t LIMIT 200;
		CREATE INDEX inserted_idx ON inserted USING hnsw (v vector_${metric}_ops);
		INSERT INTO inserted SELECT * FROM t OFFSET 200;
	});
	check('inserted', $metric, 'inserts');
	$node->safe_psql('postgres', 'DROP INDEX inserted_idx');
}

# Parallel workers really take part: the planner uses them for a build of this size.
$node->safe_psql('postgres', 'ALTER TABLE t RESET (parallel_workers)');
$node->append_conf('postgresql.conf',
	"log_min_messages = debug1\nmin_parallel_table_scan_size = '64kB'");
$node->restart;
my $log_start = -s $node->logfile;
$node->safe_psql('postgres',
	"SET maintenance_work_mem = '64MB'; CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops)");
my $log = slurp_file($node->logfile, $log_start);
my $requested = qr/building index "t_idx" on table "t" with request for 1 parallel worker/;
my $started = qr/starting background worker process "parallel worker/;
like($log, qr/$requested|$started/, 'a parallel worker was started');
check('t', 'l2', 'parallel build by size');

# Recall reaches 0.999 with a large ef_search.
my $best = recall($node, 't', '<->', ef => 3 * $ef, queries => 100);
cmp_ok($best, '>=', 0.999, "a wide search: recall $best");

# 500 narrow clusters on a line. The descent through the layers leads to the right one. Without it,
# a search has to walk from cluster to cluster: with layers = 1, it visits 300 to 500 nodes,
# instead of about 150.
$node->safe_psql(
	'postgres', q{
	CREATE FUNCTION clustered_vector(i int) RETURNS vector IMMUTABLE PARALLEL SAFE
		RETURN ARRAY[20 * (i % 500)]::vector || test_vector(i, 15);
	CREATE TABLE clustered AS
		SELECT i % 500 AS cluster, clustered_vector(i)::vector(16) AS v
		FROM generate_series(1, 20000) i;
	CREATE TABLE query AS SELECT q, (SELECT v <-> q FROM clustered WHERE cluster = i % 500
			ORDER BY 1 OFFSET 9 LIMIT 1) AS tenth
		FROM generate_series(1000000, 1000499, 5) i, clustered_vector(i) q;
	CREATE INDEX ON clustered USING hnsw (v vector_l2_ops);
	CREATE FUNCTION search(q vector, tenth float8, OUT recall float8, OUT nodes int)
	LANGUAGE plpgsql SET enable_seqscan = off SET hnsw.ef_search = 16 AS $$ BEGIN
		SELECT count(*) FILTER (WHERE d <= tenth) / 10.0 INTO recall
			FROM (SELECT v <-> q AS d FROM clustered ORDER BY d LIMIT 10) s;
		SELECT details->>'nodes' INTO nodes FROM hnswc_last_scan();
	END $$});
my ($recall, $nodes) = split /\|/,
	$node->safe_psql('postgres',
	'SELECT avg(recall)::real, avg(nodes)::int FROM query, search(q, tenth)');
ok($recall >= 0.98 && $nodes <= 210, "clusters: recall $recall, $nodes nodes");

done_testing();
