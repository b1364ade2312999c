# Outliers: 1 % of the rows are far away from all others, anywhere in the range of float32. The
# other rows are found as well as without them, and the outliers by queries near them. Tested for
# metrics, kinds of outliers, codes, re-ranking and ways of building.
#
# Each combination of metric and options is tested with some kinds and ways of building in turn. An
# exhaustive run tests all combinations.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $rows = is_exhaustive() ? 10000 : 1000;
my $far = $rows / 100;
my $dims = 24;
my $queries = 25;
my $node = hnsw_node(
	'far_away',
	'shared_buffers = 64MB',
	'max_parallel_maintenance_workers = 1',
	'max_parallel_workers_per_gather = 0');

my %operators = (l2 => '<->', ip => '<#>', cosine => '<=>', l1 => '<+>');
# For each kind, the outlier i made from an ordinary vector v.
my @kinds = (
	[ '1e6 in every dimension', 'l2_normalize(v) * test_constant(1e6)' ],
	[ '1e7 in every dimension, alike', 'test_constant(1e7) + v' ],
	[ '1e30, mixed signs', 'l2_normalize(v) * test_constant(1e30)' ],
	[ '3e38, mixed signs', "l2_normalize(v) * test_constant(3e38)" ],
	[ '3e38 in one dimension', 'test_one(i, 3e38) + v' ],
	[ '1e7 in one dimension', 'test_one(i, 1e7) + v' ],);
my @options =
	('bits = 4', 'bits = 8', 'bits = 32', 'bits = 4, rerank = index', 'bits = 8, rerank = table');
my @ways = ('serial build', 'parallel build', 'inserted later', 'into an empty index');

$node->safe_psql(
	'postgres', qq{
	CREATE FUNCTION test_constant(x real) RETURNS vector LANGUAGE sql IMMUTABLE AS
		\$\$ SELECT array_fill(x, ARRAY[$dims])::vector \$\$;
	CREATE FUNCTION test_one(i int, x real) RETURNS vector LANGUAGE sql IMMUTABLE AS
		\$\$ SELECT array_agg(CASE WHEN j = 1 + i % $dims THEN x ELSE 0 END ORDER BY j)::vector
			FROM generate_series(1, $dims) j \$\$;
	CREATE TABLE near AS SELECT i AS id, test_vector(i, $dims) AS v
		FROM generate_series(1, $rows) i;
	CREATE TABLE query AS SELECT i AS id, test_vector(1000000 + i, $dims) AS v
		FROM generate_series(1, $queries) i;
	CREATE TABLE t (id int, v vector($dims));
	ALTER TABLE t SET (parallel_workers = 1);

	-- Of the ten nearest of each query, among the rows that a condition takes, the share that is
	-- found through the index.
	CREATE FUNCTION found(op text, queries text, condition text) RETURNS numeric
		LANGUAGE plpgsql AS \$\$
	DECLARE
		statement text := format('SELECT array_agg(id)
			FROM (SELECT id FROM t WHERE %s ORDER BY v %s \$1 LIMIT 10) s',
			condition, op);
		query vector;
		exact int[];
		through int[];
		good int := 0;
		wanted int := 0;
	BEGIN
		FOR query IN EXECUTE queries LOOP
			PERFORM set_config('enable_indexscan', 'off', true),
				set_config('enable_seqscan', 'on', true);
			EXECUTE statement INTO exact USING query;
			PERFORM set_config('enable_indexscan', 'on', true),
				set_config('enable_seqscan', 'off', true);
			EXECUTE statement INTO through USING query;
			wanted := wanted + cardinality(exact);
			good := good + (SELECT count(*) FROM unnest(exact) e WHERE e = ANY (through));
		END LOOP;
		RETURN round(good / wanted::numeric, 4);
	END \$\$;
});

# Fills the table and creates the index in one of the ways. Outliers have negative ids.
sub build
{
	my ($metric, $options, $kind, $way) = @_;
	my $index = "CREATE INDEX t_idx ON t USING hnsw (v vector_${metric}_ops) WITH ($options)";
	my $near = 'INSERT INTO t SELECT * FROM near';
	my $away = $kind
		? "INSERT INTO t SELECT -i, $kind->[1] FROM (SELECT i, test_vector(2000000 + i, $dims) AS v
		FROM generate_series(1, $far) i) s"
		: '';
	my $workers = $way eq 'parallel build' ? 1 : 0;

	$node->safe_psql(
		'postgres',
		'DROP INDEX IF EXISTS t_idx; TRUNCATE t;'
			. "SET max_parallel_maintenance_workers = $workers;"
			. (
			  $way eq 'into an empty index' ? "$index; $away; $near;"
			: $way eq 'inserted later' ? "$near; $index; $away;"
			: "$away; $near; $index;"));
}

sub found
{
	my ($metric, $queries, $condition) = @_;
	return $node->safe_psql(
		'postgres', "SET hnsw.ef_search = 100;
		SELECT found('$operators{$metric}', \$\$SELECT v FROM $queries\$\$, '$condition')");
}

my $turn = 0;
foreach my $metric (sort keys %operators)
{
	foreach my $options (@options)
	{
		# with inner product, all searches first reach the rows with large norms; the result depends
		# on the graph, so several are built
		# for random differences of recall, with 250 wanted rows
		my $tolerance = $metric eq 'ip' ? 0.08 : 0.02;
		my $builds = $metric eq 'ip' ? 3 : 1;
		my @tried = is_exhaustive()
			? (
			map {
				my $kind = $_;
				map { [ $kind, $_ ] } @ways
			} @kinds)
			: ([ $kinds[ $turn % @kinds ], $ways[ $turn % @ways ] ]);
		my $without;

		$turn++;
		build($metric, $options, undef, 'serial build');
		$without = found($metric, 'query', 'true');
		foreach my $try (@tried)
		{
			my ($kind, $way) = @$try;
			my $name = "$metric, $options, $kind->[0], $way";
			my ($others, $all, $away) = (0);

			foreach (1 .. $builds)
			{
				build($metric, $options, $kind, $way);
				$others += found($metric, 'query', 'id > 0') / $builds;
			}
			$others = sprintf('%.4f', $others);
			cmp_ok(
				$others, '>=',
				$without - $tolerance,
				"$name: recall of the other rows $others, without far rows $without");
			# outliers may be equal, and float32 hardly distinguishes the angles between some of
			# them, so distances are compared
			$away = $node->safe_psql(
				'postgres', "SET hnsw.ef_search = 100; SET enable_seqscan = off;
				SELECT avg(((SELECT v $operators{$metric} q.v FROM t
					ORDER BY v $operators{$metric} q.v LIMIT 1)
					<= least * (1 + sign(least) * 1e-6) + 1e-6)::int)::real
				FROM (SELECT q.v, (SELECT min(v $operators{$metric} q.v) FROM t) AS least
					FROM t q WHERE id < 0) q"
			);
			cmp_ok($away, '>=', 0.9, "$name: recall near the far rows $away");
		}
	}
}

done_testing();
