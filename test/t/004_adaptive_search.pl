# hnswc.adaptive_search: searches that terminate early by distance find more rows than those with a
# fixed ef_search, with the same average work. Otherwise they return the same rows.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node('adaptive', 'shared_buffers = 64MB', 'max_parallel_maintenance_workers = 0');
my @operators = ([ 'l2', '<->' ], [ 'cosine', '<=>' ], [ 'l1', '<+>' ], [ 'ip', '<#>' ]);

# Easy and hard queries: rows around some points, which differ from them in few dimensions or in
# many. All vectors have the same norm, so inner products sort like distances.
$node->safe_psql(
	'postgres', q{
	CREATE FUNCTION mixed_vector(i int) RETURNS vector LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
		SELECT l2_normalize(array_agg(((hashint4(i % 30 * 1009 + j) +
			CASE WHEN i % 2 = 0 THEN 0.4::float8 * hashint4(i * 31 + 7 * j + 999)
				ELSE 0.8 * (hashint4(i) * sin(j)::float8 + hashint4(-i) * cos(2 * j)::float8)
			END) / 2 ^ 31)::real ORDER BY j)::vector) FROM generate_series(1, 32) j
	$$;
	CREATE UNLOGGED TABLE t (id int, v vector(32));
	INSERT INTO t SELECT i, mixed_vector(i) FROM generate_series(1, 15000) i;
	CREATE TABLE query AS SELECT mixed_vector(i) AS v, NULL::float8 AS tenth
		FROM generate_series(1000000, 1000299) i;
	-- For such vectors, all distances but L1 have the same nearest rows.
	CREATE TABLE near AS SELECT q.v AS q, n.v
		FROM query q, LATERAL (SELECT v FROM t ORDER BY t.v <-> q.v LIMIT 100) n;
	CREATE INDEX ON near (q);
	CREATE FUNCTION set_truth(op text, rank int, among text DEFAULT 'near WHERE near.q = query.v')
	RETURNS void LANGUAGE plpgsql SET enable_indexscan = off AS $$
	BEGIN
		EXECUTE format('UPDATE query SET tenth =
			(SELECT max(d) FROM (SELECT v %s query.v AS d FROM %s ORDER BY d LIMIT %s) nearest)',
				op, among, rank);
	END $$;
});

# Returns the recall of the first 10 rows, or of another number, and the number of pages and nodes
# read.
sub effort
{
	my ($operator, $adaptive, $ef, $rank) = @_;
	$rank //= 10;
	my $settings = "LOAD 'hnswc'; SET enable_seqscan = off; SET hnsw.ef_search = $ef;
			SET hnswc.adaptive_search = $adaptive;";
	my $found = "query q CROSS JOIN LATERAL (SELECT t.v $operator q.v AS d FROM t
			ORDER BY t.v $operator q.v LIMIT $rank) f";
	my ($hits, $recall) = $node->safe_psql(
		'postgres', "$settings EXPLAIN (ANALYZE, BUFFERS, COSTS OFF, TIMING OFF)
			CREATE TEMP TABLE recall AS SELECT avg((d <= tenth + 1e-6)::int) FROM $found;
		TABLE recall") =~ /shared hit=(\d+).*\n(\S+)\z/s;
	return ($recall, $hits);
}

# Returns the number of pages and nodes that a query's index scan reads, in a session that has run
# the query before.
sub looks
{
	my ($query, $ef) = @_;
	my $plan = $node->safe_psql(
		'postgres', qq{
		LOAD 'hnswc';
		SET enable_seqscan = off;
		SET enable_hashjoin = off;
		SET enable_mergejoin = off;
		SET hnsw.ef_search = $ef;
		$query;
		EXPLAIN (ANALYZE, BUFFERS, COSTS OFF, TIMING OFF) $query
	});
	my ($hits) = $plan =~ /Index Scan using t_idx.*?shared hit=(\d+)/s;
	return $hits;
}

# Builds, queries and the measurement with 64 searches vary, so the missing rows of all cases are
# added up.
my ($fixed_missed, $adaptive_missed) = (0, 0);
my ($fixed_looks, $adaptive_looks) = (0, 0);

sub compare
{
	my ($name, $operator, $ef) = @_;
	my ($fixed, $fixed_hits) = effort($operator, 'off', $ef);
	my ($adaptive, $adaptive_hits) = effort($operator, 'on', $ef);
	note("$name: recall $fixed with a fixed size, $adaptive adaptive");
	$fixed_missed += 1 - $fixed;
	$adaptive_missed += 1 - $adaptive;
	$fixed_looks += $fixed_hits;
	$adaptive_looks += $adaptive_hits;
	cmp_ok(
		$adaptive_hits, '<',
		1.6 * $fixed_hits,
		"$name: not much more work: $adaptive_hits, with a fixed size $fixed_hits");
	cmp_ok($adaptive_hits, '>', 0.6 * $fixed_hits, "$name: not much less work");
}

foreach (@operators)
{
	my ($metric, $operator) = @$_;
	my $among = $metric eq 'l1' ? ", 't'" : '';
	$node->safe_psql(
		'postgres',
		"SELECT set_truth('$operator', 10$among);
			CREATE INDEX t_idx ON t USING hnsw (v vector_${metric}_ops) WITH (m = 6)"
	);
	compare("$metric, ef_search 20", $operator, 20);
	compare("$metric, ef_search 40", $operator, 40);
	$node->safe_psql('postgres', 'DROP INDEX t_idx');
}
cmp_ok(
	$adaptive_looks, '<',
	1.3 * $fixed_looks,
	"in total, not much more work: $adaptive_looks, with a fixed size $fixed_looks");
cmp_ok($adaptive_looks, '>', 0.7 * $fixed_looks, 'in total, not much less work');
cmp_ok(
	$adaptive_missed, '<',
	0.75 * $fixed_missed,
	"fewer rows are missed: $adaptive_missed, with a fixed size $fixed_missed");

# An index that was created on an empty table measures distances during VACUUM.
$node->safe_psql(
	'postgres', q{
	CREATE TABLE kept AS SELECT * FROM t;
	TRUNCATE t;
	CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops) WITH (m = 6);
	INSERT INTO t SELECT * FROM kept;
	SELECT set_truth('<->', 10);
});
is( (effort('<->', 'on', 40))[0],
	(effort('<->', 'off', 40))[0],
	'before VACUUM, no distances have been measured');
$node->safe_psql('postgres', 'VACUUM t');
($fixed_missed, $adaptive_missed) = (0, 0);
compare('vacuumed', '<->', 20);
compare('vacuumed', '<->', 40);
cmp_ok(
	$adaptive_missed, '<',
	0.9 * $fixed_missed,
	"after VACUUM, fewer rows are missed: $adaptive_missed, with a fixed size $fixed_missed");

# A LIMIT above ef_search: the scan returns the requested number of rows, in order,
# each once.
is(rows_match($node, 't', '<->'), '0 missed, 0 too many, 0 twice', 'all rows once');
foreach my $limit (1, 10, 11, 25, 39, 40, 41, 200)
{
	is( $node->safe_psql(
			'postgres', qq{
		SET enable_seqscan = off;
		SELECT count(*), count(DISTINCT id), count(*) FILTER (WHERE d < before)
		FROM (SELECT id, d, lag(d) OVER (ORDER BY place) AS before
			FROM (SELECT id, d, row_number() OVER () AS place
				FROM (SELECT id, v <-> mixed_vector(-1) AS d FROM t
					ORDER BY v <-> mixed_vector(-1) LIMIT $limit) f) p) s
	}),
		"$limit|$limit|0",
		"LIMIT $limit");
}
is( $node->safe_psql(
		'postgres', q{
	SET enable_seqscan = off;
	SET hnsw.iterative_scan = off;
	SELECT count(*) FROM (SELECT id FROM t ORDER BY v <-> mixed_vector(-1) LIMIT 1000) f
}),
	90,
	'iterative_scan = off: as many as the default ef_search');
is( $node->safe_psql(
		'postgres', q{
	SET enable_seqscan = off;
	SELECT count(*)
		FROM (SELECT id FROM t WHERE id % 50 = 1 ORDER BY v <-> mixed_vector(-1) LIMIT 20) f
}),
	20,
	'a filter that keeps a fiftieth');

# A larger LIMIT needs a wider search. The scan knows the LIMIT, also in a function, where its value
# is known late.
$node->safe_psql(
	'postgres', q{
	CREATE FUNCTION nearest(q vector, n int) RETURNS TABLE (d float8) LANGUAGE plpgsql AS $$
	BEGIN
		RETURN QUERY SELECT t.v <-> q FROM t ORDER BY t.v <-> q LIMIT n;
	END $$;
	SELECT set_truth('<->', 40);
});
my $in_function = $node->safe_psql(
	'postgres', q{
	SET enable_seqscan = off; SET enable_sort = off; SET plan_cache_mode = force_generic_plan;
	SET hnsw.ef_search = 80;
	SELECT avg((d <= tenth + 1e-6)::int) FROM query q CROSS JOIN LATERAL nearest(q.v, 40)
});
my ($plain) = effort('<->', 'on', 80, 40);
is($in_function, $plain, 'LIMIT 40 in a function');

# A LIMIT above hnsw.ef_search: the search continues, because the first rows have to be those of a
# smaller LIMIT. It loses few rows, which it finds out of order, and reads few additional nodes.
$node->safe_psql('postgres', q{SELECT set_truth('<->', 100)});
my ($recall, $hits) = effort('<->', 'on', 100, 100);
foreach my $ef (20, 40, 99)
{
	my ($small_recall, $small_hits) = effort('<->', 'on', $ef, 100);
	cmp_ok(
		$small_recall, '>',
		$recall - 0.05,
		"LIMIT 100, ef_search $ef: recall $small_recall, with ef_search 100 $recall");
	cmp_ok(
		$small_hits, '<',
		1.5 * $hits,
		"LIMIT 100, ef_search $ef: work $small_hits, with ef_search 100 $hits");
}
# The same if other plan nodes are between the scan and the LIMIT.
$node->safe_psql('postgres',
	'CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent SELECT id FROM t; ANALYZE parent'
);
my $distance = 'v <-> mixed_vector(-1)';
my @queries = (
	"SELECT id FROM t ORDER BY $distance LIMIT 150 FOR UPDATE",
	"SELECT id, rank() OVER (ORDER BY $distance) FROM t ORDER BY $distance LIMIT 150",
	"SELECT id FROM t JOIN parent USING (id) ORDER BY $distance LIMIT 150",
	"SELECT t.id, parent.id FROM t LEFT JOIN parent USING (id)
		ORDER BY $distance OFFSET 50 LIMIT 100",
	"SELECT id FROM (SELECT id, random() FROM t ORDER BY $distance) nearest LIMIT 150",
	"SELECT id FROM t WHERE EXISTS (SELECT FROM parent) ORDER BY $distance LIMIT 150",
	"SELECT id FROM t ORDER BY $distance, id LIMIT 150");
foreach my $ef (10, 40)
{
	foreach my $query (@queries)
	{
		# with an OFFSET, a scan takes the steps of the earlier pages
		my $limit = $query =~ /OFFSET/ ? 'OFFSET 50 LIMIT 100' : 'LIMIT 150';
		my $plain = looks("SELECT id FROM t ORDER BY $distance $limit", $ef);
		my $looks = looks($query, $ef);
		ok(defined $looks, "$query: uses the index");
		cmp_ok(
			abs($looks - $plain),
			'<',
			0.15 * $plain,
			"$query: work $looks, of the plain query $plain");
	}
}
# A filter on the distance ends the scan.
my ($few, $many) =
	map { looks("SELECT id FROM t WHERE $distance < 0.1 ORDER BY $distance LIMIT $_", 40) }
	(10, 1000);
cmp_ok($many, '<', 1.2 * $few,
	"a filter on the distance: work with LIMIT 1000 $many, with LIMIT 10 $few");
# hnsw.iterative_scan = off and hnsw.max_scan_tuples end the scan, too.
foreach ([ "iterative_scan = 'off'", 20 ], [ 'max_scan_tuples = 1', 500 ])
{
	my ($setting, $most) = @$_;
	cmp_ok(
		$node->safe_psql(
			'postgres', qq{
		SET enable_seqscan = off;
		SET hnsw.ef_search = 20;
		SET hnsw.$setting;
		SELECT count(*) FROM (SELECT id FROM t ORDER BY v <-> mixed_vector(-1) LIMIT 1000) f
	}),
		'<=',
		$most,
		"LIMIT 1000 with $setting");
}

# Deleted rows that have not been vacuumed are skipped.
$node->safe_psql('postgres', 'DELETE FROM t WHERE id % 4 > 0');
is( $node->safe_psql(
		'postgres', q{
	SET enable_seqscan = off;
	SELECT count(*) FROM (SELECT id FROM t ORDER BY v <-> mixed_vector(-1) LIMIT 10) f
}),
	10,
	'most rows deleted');
$node->safe_psql('postgres', q{VACUUM t; SELECT set_truth('<->', 10, 't')});
my ($fixed) = effort('<->', 'off', 40);
my ($adaptive) = effort('<->', 'on', 40);
cmp_ok($adaptive, '>', $fixed, "deleted and vacuumed: recall $adaptive, with a fixed size $fixed");

# A table from which all rows were deleted: the scan returns nothing from earlier searches.
is( $node->safe_psql(
		'postgres', q{
	SET enable_seqscan = off;
	SELECT count(*) FROM (SELECT id FROM t ORDER BY v <-> mixed_vector(-1) LIMIT 10) f;
	TRUNCATE t;
	SELECT count(*) FROM (SELECT id FROM t ORDER BY v <-> mixed_vector(-1) LIMIT 10) f
}),
	"10\n0",
	'emptied');
done_testing();
