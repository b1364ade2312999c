# A filtered scan finds a cheap way by itself, whatever the planner expects. For any fraction of
# passing rows, it reads at most three times the pages of the best forced strategy, plus those of
# one search without a filter. Its recall is that of a search without a filter.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use List::Util qw(min);
use Test::More;

my $rows = 12000;
my $node = hnsw_node('filter_pages', 'shared_buffers = 64MB', 'autovacuum = off', 'jit = off');

# Four columns have the same permutation of the row numbers. By their statistics, all rows have a
# small value in `too_many`, and none in `too_few`. `place` numbers the rows from one side of the
# space to the other, so that the first ones are far from most queries.
$node->safe_psql(
	'postgres', qq{
	CREATE UNLOGGED TABLE t (known int, too_many int, too_few int, missing int, place int,
		v vector(16), padding char(900) DEFAULT '');
	INSERT INTO t (too_many, too_few) SELECT -1, $rows FROM generate_series(1, 100);
	ANALYZE t (too_many, too_few);
	TRUNCATE t;
	INSERT INTO t SELECT n, n, n, n, row_number() OVER (ORDER BY v) - 1, v
		FROM (SELECT i, i * 7919 % $rows AS n, test_vector(i, 16) AS v
			FROM generate_series(1, $rows) i OFFSET 0) s ORDER BY hashint4(i);
	CREATE INDEX ON t (known);
	CREATE INDEX ON t (too_many);
	CREATE INDEX ON t (too_few);
	CREATE INDEX ON t (missing);
	CREATE INDEX ON t (place);
	VACUUM ANALYZE t (known, place);

	CREATE FUNCTION search(condition text, q int) RETURNS text LANGUAGE sql RETURN
		format('SELECT v <-> %L AS d FROM t WHERE %s ORDER BY d LIMIT 10',
			test_vector(-q, 16), condition);
	CREATE FUNCTION pages(query text) RETURNS int LANGUAGE plpgsql AS \$\$
	DECLARE
		plan json;
	BEGIN
		EXECUTE 'EXPLAIN (ANALYZE, BUFFERS, TIMING off, FORMAT json) ' || query INTO plan;
		RETURN (plan #>> '{0,Plan,Shared Hit Blocks}')::int
			+ (plan #>> '{0,Plan,Shared Read Blocks}')::int;
	END \$\$;
	CREATE FUNCTION recall(condition text, q int) RETURNS float8 LANGUAGE plpgsql AS \$\$
	DECLARE
		n int;
	BEGIN
		EXECUTE format('WITH passing AS MATERIALIZED (SELECT v <-> %L AS d FROM t WHERE %s)
			SELECT count(*) FROM (%s) s WHERE d IN (TABLE passing ORDER BY d LIMIT 10)',
			test_vector(-q, 16), condition, search(condition, q)) INTO n;
		RETURN n / 10.0;
	END \$\$;
});

my $adaptive = 'SET hnswc.filtered_scan = force';
my $search_only = 'SET hnswc.filtered_scan = off; SET enable_sort = off';
my $exact = 'SET hnswc.filtered_scan = off; SET enable_indexscan = off';
my @counts = (0, 4, 12, 40, 120, 360, 1200, 3600, 10000);

# Returns the averages of an expression over some queries q, for each condition c.
sub averages
{
	my ($settings, $expression, $queries, @conditions) = @_;
	my $list = join(', ', map { "'$_'" } @conditions);
	return split /\n/, $node->safe_psql(
		'postgres', qq{
		LOAD 'hnswc'; $settings;
		SELECT (SELECT avg($expression)::real FROM generate_series(1, $queries) q)
			FROM unnest(ARRAY[$list]) c});
}

# Returns the pages of a search for each count, which replaces N in the condition.
sub pages
{
	my ($settings, $condition) = @_;
	return averages($settings, 'pages(search(c, q))', 6,
		map { $condition =~ s/\bN\b/$_/gr } @counts);
}

my @exact = pages($exact, 'known < N');
foreach my $kind ('hnsw', 'ivfflat')
{
	$node->safe_psql('postgres', "CREATE INDEX t_idx ON t USING $kind (v vector_l2_ops)");
	my ($unfiltered) = averages($search_only, 'pages(search(c, q))', 6, 'true');
	my @searched = pages($search_only, 'known < N');

	foreach my $condition (
		'known < N', 'too_many < N', 'too_few < N', 'missing < N',
		'known < (SELECT N)',
		'too_few < 11999 AND too_many < N',
		'too_few < N OR too_few IS null')
	{
		my @pages = pages($adaptive, $condition);
		# Of a bitmap, no part can be read. Only a search with its tests shows that it is small.
		my $searches = $condition =~ / OR / ? 2 : 1;
		cmp_ok($pages[$_], '<=', 3 * min($exact[$_], $searched[$_]) + $searches * $unfiltered,
				  "$kind, $condition, N = $counts[$_]: $pages[$_] pages; "
				. "exact $exact[$_], search $searched[$_], no filter $unfiltered")
			foreach 0 .. $#counts;
	}

	# Nearly all rows pass the condition that has an index, and hardly any the other one.
	my ($alone, $both) =
		map { averages($_, 'pages(search(c, q))', 6, 'known + 0 < 12 AND place > 0') }
		"$adaptive; BEGIN; DROP INDEX t_place_idx", $adaptive;
	cmp_ok($both, '<', 1.2 * $alone, "$kind: $both pages with a useless index, $alone without");

	my @conditions = map { ("missing < $_", "place < $_") } 360, 1200, 3600;
	my ($plain, @recall) = averages($adaptive, 'recall(c, q)', 40, 'true', @conditions);
	cmp_ok($recall[$_], '>=', $plain - 0.01, "$kind, $conditions[$_]: recall $recall[$_]")
		foreach 0 .. $#conditions;
	$node->safe_psql('postgres', 'DROP INDEX t_idx');
}

# The recheck of a GIN index on to_tsvector() parses the row's text. If few rows are expected to
# pass, the scan reads the bitmap before it tests any row. If many are, it does not read the bitmap.
$node->safe_psql(
	'postgres', q{
	CREATE UNLOGGED TABLE texts AS SELECT concat('all rare', i % 300, ' half', i % 2) AS body,
		test_vector(i, 8)::vector(8) AS v, test_vector(i, 8)::sparsevec(8) AS s
		FROM generate_series(1, 6000) i;
	CREATE INDEX ON texts USING gin (to_tsvector('simple', body));
	CREATE INDEX ON texts USING hnsw (v vector_l2_ops) WITH (ef_construction = 32);
	CREATE INDEX ON texts USING ivfflat (v vector_cosine_ops);
	CREATE INDEX ON texts USING inverted (s);
	ANALYZE texts});
my %distances = (
	hnsw => 'v <-> test_vector(0, 8)',
	ivfflat => 'v <=> test_vector(0, 8)',
	inverted => 's <#> test_vector(0, 8)::sparsevec');
foreach my $kind (sort keys %distances)
{
	foreach my $threshold ('', " AND $distances{$kind} < 1000")
	{
		my ($rare, $common) = map {
			$node->safe_psql(
				'postgres', qq{
				EXPLAIN ANALYZE SELECT FROM texts WHERE to_tsvector('simple', body) @@ '$_'
				$threshold ORDER BY $distances{$kind} LIMIT 10})
		} 'rare7', 'half1';
		like($rare, qr/Bitmap Rows: 20\b/, "$kind$threshold: a rare word's bitmap is read");
		unlike($rare, qr/Removed by Index Recheck/, "$kind$threshold: before any row is tested");
		like($common, qr/Bitmap Rows: 0\b/, "$kind$threshold: a common word's bitmap is not read");
	}
}

# A search that reaches its memory limit cannot go on. Reading the btree was too costly before, but
# is cheaper than a full index scan.
$node->safe_psql(
	'postgres', q{
	CREATE FUNCTION uniform(i int) RETURNS vector LANGUAGE sql IMMUTABLE
		RETURN ARRAY(SELECT hashint4(i * 64 + j) / 2 ^ 31 FROM generate_series(1, 32) j)
			|| array_fill(0::float8, '{224}');
	CREATE UNLOGGED TABLE large AS SELECT i * 7919 % 80000 AS n, uniform(i)::vector(256) AS v
		FROM generate_series(1, 80000) i;
	CREATE INDEX ON large USING hnsw (v vector_l2_ops);
	CREATE INDEX ON large (n);
	ANALYZE large});
foreach my $filter ('n < 6400', 'n < 12000 AND v <-> uniform(-$1) < 3.5')
{
	my $strategies = $node->safe_psql(
		'postgres',
		qq{LOAD 'hnswc'; SET work_mem = '64kB'; SET hnsw.ef_search = 60;
		SET plan_cache_mode = force_custom_plan;
		PREPARE search (int) AS
			SELECT FROM large WHERE $filter ORDER BY v <-> uniform(-\$1) LIMIT 10;}
			. join '',
		map { "EXECUTE search ($_); SELECT strategy FROM hnswc_last_scan();" } 1 .. 20);
	like($strategies, qr/graph, bitmap/, "$filter: a pre-filter follows at the memory limit");
	unlike($strategies, qr/full index scan/, "$filter: a full index scan does not");
}
done_testing();
