# Queries with a filter. Searches get wider if the filter drops rows, so that the passing rows are
# found as well as without a filter, whether the planner's estimate is right, too low or too high.
# The work is at most that of a larger LIMIT.
use strict;
use warnings;
use Digest::MD5 qw(md5_hex);
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node('filter', 'shared_buffers = 64MB', 'max_parallel_maintenance_workers = 0');

# The hardest data: all rows are at about the same distance from each other, and the filter does not
# depend on the vector.
$node->safe_psql(
	'postgres', q{
	CREATE FUNCTION any_vector(i int) RETURNS vector LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
		SELECT array_agg((hashint4(i * 100 + j) / 2 ^ 31)::real ORDER BY j)::vector
			FROM generate_series(1, 20) j
	$$;
	CREATE TABLE t (id int, v vector(20));
	INSERT INTO t SELECT i, any_vector(i) FROM generate_series(1, 12000) i;
	CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops) WITH (m = 8);
	CREATE TABLE tenth (id int PRIMARY KEY);
	INSERT INTO tenth SELECT id FROM t WHERE id % 10 = 5;
	ANALYZE t, tenth;
	CREATE TABLE query AS SELECT any_vector(i) AS v FROM generate_series(1000001, 1000150) i;
});

# Returns the name of a table of the queries, each with the distance of its tenth row by exact
# search.
sub exact_table
{
	my ($filter) = @_;
	my $name = 'exact_' . md5_hex($filter);
	$node->safe_psql(
		'postgres', qq{
		CREATE TABLE IF NOT EXISTS $name
			AS WITH passing AS MATERIALIZED (SELECT v FROM t WHERE $filter)
		SELECT v, (SELECT max(d) AS farthest
			FROM (SELECT p.v <-> q.v AS d FROM passing p ORDER BY d LIMIT 10) nearest)
		FROM query q
	});
	return $name;
}

# Returns the share of the nearest passing rows that is missing (valid for LIMIT 10), and the
# number of pages and nodes read.
sub effort
{
	my ($filter, $limit, $adaptive) = @_;
	my $settings = "LOAD 'hnswc'; SET enable_seqscan = off; SET enable_hashjoin = off;
			SET enable_mergejoin = off;
		SET hnsw.ef_search = 20; SET hnswc.adaptive_search = $adaptive;";
	my $plan = $node->safe_psql(
		'postgres', "$settings EXPLAIN (ANALYZE, BUFFERS, COSTS OFF, TIMING OFF)
		CREATE TEMP TABLE missed AS SELECT 1 - avg((d <= farthest + 1e-6)::int)
		FROM ${\exact_table($filter)} q CROSS JOIN LATERAL
			(SELECT t.v <-> q.v AS d FROM t WHERE $filter ORDER BY t.v <-> q.v LIMIT $limit) f;
		TABLE missed");
	my ($missed) = $plan =~ /(\S+)\z/;
	like($plan, qr/Index Scan using t_idx/, "$filter: uses the index");
	my ($looks) = $plan =~ /Index Scan using t_idx.*?shared hit=(\d+)/s;
	return ($missed, $looks);
}

# Each filter has the LIMIT that needs the same number of rows without a filter. The planner expects
# 1/200 of the rows for expressions, and a third for inequalities.
my @filters = (
	[ 'id <= 3000', 40 ],
	[ 'id <= 1200', 100 ],
	[ 'id <= 400', 300 ],
	[ 'id % 10 = 3', 100 ],
	[ 'id % 30 = 3', 300 ],
	[ 'abs(id % 10) < 1', 100 ],
	[ 'abs(id % 30) < 1', 300 ],
	[ 'EXISTS (SELECT FROM tenth WHERE tenth.id = t.id)', 100 ]);
foreach my $adaptive ('on', 'off')
{
	my ($unfiltered) = effort('true', 10, $adaptive);
	my %limit_looks = map { $_ => (effort('true', $_, $adaptive))[1] } (40, 100, 300);

	foreach (@filters)
	{
		my ($filter, $limit) = @$_;
		my ($missed, $looks) = effort($filter, 10, $adaptive);

		cmp_ok($missed, '<', $unfiltered,
			"$filter, adaptive $adaptive: $missed missed, without a filter $unfiltered");
		cmp_ok(
			$looks, '<',
			1.7 * $limit_looks{$limit},
			"$filter, adaptive $adaptive: work $looks, with LIMIT $limit $limit_looks{$limit}");
	}
}
done_testing();
