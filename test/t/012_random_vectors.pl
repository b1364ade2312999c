# The default ef_search has a reserve for hard sets, such as independent random numbers. Searches of
# easy sets leave much of it unused. hnswc_recall() measures that search, and a value that is set to
# no less than the default finds no fewer rows.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node('random', 'shared_buffers = 64MB', 'max_parallel_maintenance_workers = 0');

sub sql { return $node->safe_psql('postgres', $_[0]); }

sql(q{CREATE FUNCTION noise(i int, dims int) RETURNS vector LANGUAGE sql IMMUTABLE AS
		'SELECT array_agg(hashint4(i * 1013 + j) / 2 ^ 31)::vector FROM generate_series(1, dims) j';
	CREATE UNLOGGED TABLE t (v vector(32));
	CREATE INDEX ON t USING hnsw (v vector_l2_ops);
	CREATE TABLE queries (q vector, tenth float8)});

# Fills the tables with the vectors of a function.
sub fill
{
	my ($function, $rows, $dims) = @_;
	sql(qq{TRUNCATE t, queries; ALTER TABLE t ALTER v TYPE vector($dims);
		INSERT INTO t SELECT $function(i, $dims) FROM generate_series(1, $rows) i;
		SET enable_indexscan = off;
		INSERT INTO queries SELECT q, (SELECT v <-> q FROM t ORDER BY 1 OFFSET 9 LIMIT 1)
			FROM generate_series(1, 200) i, $function(-i, $dims) q});
	return;
}

# Returns the recall, and the number of buffers that the searches have read.
sub search
{
	my ($settings) = (@_, '');
	my $query = 'SELECT avg((d <= tenth)::int)
		FROM queries, LATERAL (SELECT v <-> q AS d FROM t ORDER BY 1 LIMIT 10) s';
	return sql(
		"LOAD 'hnswc'; SET enable_seqscan = off; $settings; $query;
		EXPLAIN (ANALYZE, BUFFERS) $query") =~ /^(\S+).*?shared hit=(\d+)/s;
}

# Returns the recall and the nodes of a beam width, by hnswc_recall() or hnswc_calibrate().
sub reported
{
	my ($function, $beam_width, $settings) = (@_, '');
	my $widths = $function eq 'recall' ? ", 10, '{$beam_width}'" : '';
	return sql(
		qq{BEGIN; $settings; SELECT round(recall::numeric, 4), details['nodes']
		FROM hnswc_$function('t_v_idx', ARRAY(SELECT q FROM queries) $widths)
		WHERE beam_width = $beam_width});
}

# Returns the same for the queries themselves.
sub actual
{
	my ($settings) = (@_, '');
	return sql(
		qq{BEGIN; SET enable_seqscan = off; $settings;
		SELECT round(avg(hits) / 10, 4), round(avg(nodes), 1)::float8
		FROM queries, run(q, tenth)});
}

sql(q{CREATE FUNCTION run(q vector, tenth float8, OUT hits int, OUT nodes int)
	LANGUAGE plpgsql AS $$ BEGIN
		hits := count(*) FROM (SELECT v <-> q AS d FROM t ORDER BY 1 LIMIT 10) s WHERE d <= tenth;
		nodes := details['nodes'] FROM hnswc_last_scan();
	END $$});

fill('noise', 20000, 32);
my %links;
foreach my $way ('grown', 'built')
{
	sql('REINDEX TABLE t') if $way eq 'built';
	$links{$way} = sql(q{SELECT details['links'][0] FROM hnswc_stats('t_v_idx', true)});
	my ($recall, $work) = search();
	my ($set_recall, $set_work) = search('SET hnsw.ef_search = 40');
	note("$way: recall $recall with $work buffers; with ef_search 40: $set_recall with $set_work");
	cmp_ok($recall, '>', 0.9, "$way: default recall");
	cmp_ok($set_recall, '<', $recall - 0.03, "$way: a value that is set stays as it is");
	cmp_ok($work, '<', 1.5 * $set_work, "$way: the additional work is limited");
}
cmp_ok($links{grown}, '>', 0.9 * $links{built}, "links: $links{grown} grown, $links{built} built");
fill('test_vector', 20000, 32);
my $width = sql(q{SELECT beam_width FROM hnswc_stats('t_v_idx')});
my $as_default = "SET hnsw.ef_search = $width";

# Before VACUUM has measured the graph, the default adapts, and a lower value does not.
my ($default, $fixed) = map {
	sql("$_; SELECT count(*) FROM (SELECT FROM t ORDER BY v <-> array_fill(30, '{32}')::vector
		LIMIT 10) s \\gset
		SELECT details['nodes'] FROM hnswc_last_scan()")
} '', 'SET hnsw.ef_search = ' . ($width - 1);
cmp_ok($default, '>', 1.5 * $fixed, "a far query visits $default nodes, not $fixed");

sql('VACUUM t');
my ($recall, $work) = search();
my (undef, $set_work) = search($as_default);
cmp_ok($recall, '>', 0.995, "an easy set: recall $recall");
cmp_ok($work, '<', 0.85 * $set_work, "with $work buffers, not $set_work");
is(reported('recall', $width), actual(), 'hnswc_recall() measures that search');

# This set is harder than the default assumes, so it keeps three times its beam width.
fill('noise', 4000, 128);
$width = sql(q{SELECT beam_width FROM hnswc_stats('t_v_idx')});
my $fixed_list = 'SET hnswc.adaptive_search = off';
my $by_default = actual();
my ($default_recall, $default_nodes) = split /\|/, $by_default;
is(reported('recall', $width), $by_default, 'before VACUUM, hnswc_recall() measures the default');
foreach my $greater ($width, 1.5 * $width)
{
	my ($recall, $nodes) = split /\|/, actual("SET hnsw.ef_search = $greater");
	cmp_ok($recall, '>=', $default_recall - 0.005, "ef_search $greater: recall $recall");
	cmp_ok($nodes, '<', 1.05 * $default_nodes, "with $nodes nodes, and $default_nodes by default");
}
is( actual('SET hnsw.ef_search = 240'),
	actual("SET hnsw.ef_search = 240; $fixed_list"),
	'a value beyond any default search is the number of candidates');

# The assumed ratio of the default ends with the first VACUUM, but a calibration stays.
my $calibrated = actual("SET hnsw.ef_search = 80; $fixed_list");
my $target = "ALTER INDEX t_v_idx SET (recall = 0.9, calibration = '80:0.9')";
is(reported('calibrate', 80), $calibrated, 'a calibration does not rely on the assumed ratio');
is(actual($target), $calibrated, 'nor does a search with a target recall');
is(reported('recall', 80, $target), $calibrated, 'which hnswc_recall() measures');

done_testing();
