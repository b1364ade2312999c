# A near-duplicate cluster has rows that are much nearer to each other than to the query. Searches
# leave a cluster in the middle of the data, and find the nearest rows of a cluster whose codes are
# nearly equal.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $dims = 96;
my %operators = (l2 => '<->', ip => '<#>', cosine => '<=>', l1 => '<+>');
my $node = hnsw_node('crowds', 'shared_buffers = 32MB', 'max_parallel_maintenance_workers = 0');
my $seed = test_seed(1);

my $create_tables = qq{
	DROP TABLE IF EXISTS mean, topics, subjects, texts, queries, central, copies, t;
	CREATE OR REPLACE FUNCTION noise(length real) RETURNS vector LANGUAGE sql AS \$\$
		SELECT l2_normalize(array_agg(random() - 0.5)::vector)
			* array_fill(length, ARRAY[$dims])::vector
		FROM generate_series(1, $dims) \$\$;
	CREATE TABLE mean AS SELECT noise(1.1) AS v;
	CREATE TABLE topics AS SELECT id, v + noise(0.5) AS v FROM mean, generate_series(0, 9) id;
	CREATE TABLE subjects AS SELECT i AS id, v + noise(0.6) AS v
		FROM generate_series(0, 99) i JOIN topics ON id = i % 10;
	CREATE TABLE texts AS SELECT l2_normalize(v + noise(0.55)) AS v
		FROM subjects, generate_series(1, 20);
	CREATE TABLE queries AS SELECT id, l2_normalize(v + noise(0.55)) AS v FROM subjects;
	CREATE TABLE central AS SELECT l2_normalize(v + noise(0.2)) AS v
		FROM mean, generate_series(1, 2000);
	CREATE TABLE copies AS SELECT l2_normalize(v + noise(0.02)) AS v
		FROM subjects, generate_series(1, 250) WHERE id < 3 ORDER BY random();
	CREATE UNLOGGED TABLE t (v vector($dims));
};
$node->safe_psql('postgres', "SELECT setseed(sin($seed)); $create_tables");

# Fills the table from `before`, creates the index, and inserts `after` if given. Returns the recall
# of the queries, and the mean number of nodes that they visit.
sub measure
{
	my ($metric, $before, $after) = @_;
	my $insert = $after ? "INSERT INTO t $after" : '';

	return split /\|/, $node->safe_psql(
		'postgres', qq{
		DROP INDEX IF EXISTS t_idx;
		TRUNCATE t;
		INSERT INTO t $before;
		CREATE INDEX t_idx ON t USING hnsw (v vector_${metric}_ops);
		$insert;
		SELECT FROM hnswc_check('t_idx', heapallindexed => true, searches => 0);
		SELECT recall, details['nodes'] FROM hnswc_recall('t_idx', ARRAY(SELECT v
			FROM queries), 10, '{40}')});
}

foreach my $metric (sort keys %operators)
{
	my ($recall, $nodes) = measure($metric, 'TABLE texts UNION ALL TABLE central');
	cmp_ok($recall, '>=', 0.97, "$metric, central rows in a new index: recall $recall");
	cmp_ok($nodes, '<', 500, "$metric, links lead out of them: $nodes nodes");

	($recall) = measure($metric, 'TABLE texts', 'TABLE central LIMIT 600');
	cmp_ok($recall, '>=', 0.93, "$metric, central rows inserted: recall $recall");

	($recall) = measure($metric, 'TABLE copies LIMIT 0', 'TABLE copies');
	cmp_ok($recall, '>=', 0.93, "$metric, near-duplicates: recall $recall");
}

# The queries are within a cluster. With L1, its rows differ by less than a level of their codes.
foreach my $radius (0.002, 0.007)
{
	$node->safe_psql(
		'postgres', qq{
		SELECT setseed(sin($seed + $radius));
		TRUNCATE copies, queries;
		INSERT INTO copies SELECT v + noise($radius)
			FROM subjects, generate_series(1, 400) WHERE id = 0;
		INSERT INTO queries SELECT i, v + noise($radius)
			FROM subjects, generate_series(1, 100) i WHERE id = 0});
	foreach my $metric ('l1', 'l2')
	{
		my ($recall) = measure($metric, 'TABLE texts UNION ALL TABLE copies');
		cmp_ok($recall, '>=', 0.95, "$metric, radius $radius in a new index: recall $recall");

		($recall) = measure($metric, 'TABLE texts', 'TABLE copies');
		cmp_ok($recall, '>=', 0.95, "$metric, radius $radius inserted: recall $recall");
	}
}

# By default, the first rows of an inserted cluster get no copies, and searches can miss them. These
# are the two remedies that REFERENCE.md names.
my %remedies = (table => 'REINDEX INDEX t_idx', index => '');
foreach my $rerank (sort keys %remedies)
{
	my $found = $node->safe_psql(
		'postgres', qq{
		DROP INDEX t_idx; TRUNCATE t; INSERT INTO t TABLE texts;
		CREATE INDEX t_idx ON t USING hnsw (v vector_l1_ops) WITH (rerank = $rerank);
		SELECT FROM setseed(sin($seed));
		CREATE TEMP TABLE added AS SELECT i, v + noise(0.002) AS v
			FROM subjects, generate_series(1, 400) i WHERE id < 5;
		INSERT INTO t SELECT v FROM added ORDER BY i;
		$remedies{$rerank};
		SELECT FROM hnswc_check('t_idx', heapallindexed => true, searches => 0);
		SET enable_seqscan = off;
		SELECT count(*) FROM added a
			WHERE i <= 4 AND v = (SELECT v FROM t ORDER BY v <+> a.v LIMIT 1)});
	cmp_ok($found, '>=', 19, "rerank = $rerank: $found of the 20 first rows are found");
}

# The index appends centroids while these clusters grow, so the codes of one cluster have different
# errors. That matters only for some rows, so this takes the mean of several tables with fixed
# seeds.
$node->safe_psql('postgres',
	"SELECT setseed(sin(1)); $create_tables; ALTER DATABASE postgres SET hnswc.seed = 0");
my $mean = 0;
foreach my $table (1 .. 24)
{
	my ($recall) = measure(
		'ip', 'TABLE copies LIMIT 0', qq{SELECT l2_normalize(v + noise(0.02))
		FROM subjects, generate_series(1, 250), setseed(sin(1 + $table))
		WHERE id / 3 = $table ORDER BY random()});
	$mean += $recall / 24;
}
cmp_ok($mean, '>=', 0.98, "ip, clusters with several centroids: recall $mean");

done_testing();
