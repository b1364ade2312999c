# Data and queries for which the paper's graph has too low a recall. Each case needs one of the
# heuristics that the READMEs of src/hnsw list.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node('hard', 'shared_buffers = 64MB', 'max_parallel_maintenance_workers = 0');

sub sql { return $node->safe_psql('postgres', $_[0]); }

sql(q{CREATE FUNCTION point(i int, length float8 DEFAULT 1) RETURNS vector LANGUAGE sql IMMUTABLE
	RETURN ARRAY(SELECT length * hashint4(i * 1013 + j) / 2 ^ 31 FROM generate_series(1, 24) j)});

# Fills the table t with the vectors of an expression for i from 1 to `rows`, and checks the recall
# of its index. The queries are the vectors for negative i.
sub check_recall
{
	my ($name, %case) = (shift, metric => 'l2', ef_search => 15, life => 'built', @_);
	my $index = "CREATE INDEX t_v ON t USING hnsw (v vector_$case{metric}_ops)";
	my $insert = "INSERT INTO t SELECT i, $case{vector} FROM generate_series(1, $case{rows}) i";
	my $recall = sql(
		qq{DROP TABLE IF EXISTS t; CREATE UNLOGGED TABLE t (id int, v vector(24));
		${\($case{life} eq 'built' ? "$insert; $index" : "$index; $insert")};
		SELECT round(recall::numeric, 3) FROM hnswc_recall('t_v',
			ARRAY(SELECT $case{vector} FROM generate_series(-$case{rows}, -1, $case{rows} / 300) i),
			10, '{$case{ef_search}}')});
	cmp_ok($recall, '>=', $case{recall}, "$name: recall $recall");
	return;
}

check_recall(
	'separate clusters that are inserted one after the other',
	vector => 'point(abs(i) / 60) + point(i * 7, 0.05)',
	rows => 18000,
	life => 'grown',
	ef_search => 40,
	recall => 0.99);
check_recall(
	'small clusters that are inserted one after the other',
	vector => 'point(abs(i) / 20) + point(i * 7, 0.05)',
	rows => 12000,
	life => 'grown',
	ef_search => 15,
	recall => 0.99);
check_recall(
	'near-duplicates that are more than a leaf of the build',
	vector => 'point(abs(i) / 600) + point(i * 7, 0.0005)',
	rows => 3599,
	ef_search => 40,
	recall => 0.97);
check_recall(
	'inner products of vectors with different lengths',
	vector => q{point(i, exp(hashint4(i) / 2 ^ 32))
		+ array_fill(0.6 * exp(hashint4(i) / 2 ^ 32), '{24}')::vector},
	metric => 'ip',
	rows => 8000,
	recall => 0.948);
check_recall('random vectors', vector => 'point(i)', rows => 8000, recall => 0.86);

# The rows with the best scores are not the nearest, so a narrow search would miss more of them.
my $best = 'ARRAY(SELECT id FROM t ORDER BY (v <-> q) + (id < 4000)::int / 100.0 LIMIT 10)';
my $recall = sql(
	qq{ANALYZE t; SET enable_indexscan = off;
	CREATE TABLE exact AS SELECT q, $best AS ids FROM generate_series(1, 50) i, point(-i) q;
	RESET enable_indexscan; SET enable_seqscan = off; SET hnsw.ef_search = 10;
	SELECT round(avg((id = ANY (ids))::int), 3) FROM exact, unnest($best) id});
cmp_ok($recall, '>=', 0.96, "a small boost: recall $recall");

done_testing();
