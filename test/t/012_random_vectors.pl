# The default ef_search has a reserve for hard sets, such as independent random numbers. Searches of
# easy sets leave much of it unused.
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
	my ($function) = @_;
	sql(qq{TRUNCATE t, queries;
		INSERT INTO t SELECT $function(i, 32) FROM generate_series(1, 20000) i;
		SET enable_indexscan = off;
		INSERT INTO queries SELECT q, (SELECT v <-> q FROM t ORDER BY 1 OFFSET 9 LIMIT 1)
			FROM generate_series(1, 200) i, $function(-i, 32) q});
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

fill('noise');
foreach my $way ('grown', 'built')
{
	sql('REINDEX TABLE t') if $way eq 'built';
	my ($recall, $work) = search();
	my ($set_recall, $set_work) = search('SET hnsw.ef_search = 40');
	note("$way: recall $recall with $work buffers; with ef_search 40: $set_recall with $set_work");
	cmp_ok($recall, '>', 0.9, "$way: default recall");
	cmp_ok($set_recall, '<', $recall - 0.03, "$way: a value that is set stays as it is");
	cmp_ok($work, '<', 1.5 * $set_work, "$way: the additional work is limited");
}
fill('test_vector');
my $as_default = 'SET hnsw.ef_search = ' . sql(q{SELECT beam_width FROM hnswc_stats('t_v_idx')});

# Before VACUUM has measured the graph, only the default adapts.
my ($default, $fixed) = map {
	sql("$_; SELECT count(*) FROM (SELECT FROM t ORDER BY v <-> array_fill(30, '{32}')::vector
		LIMIT 10) s \\gset
		SELECT details['nodes'] FROM hnswc_last_scan()")
} '', $as_default;
cmp_ok($default, '>', 1.5 * $fixed, "a far query visits $default nodes, not $fixed");

sql('VACUUM t');
my ($recall, $work) = search();
my (undef, $set_work) = search($as_default);
cmp_ok($recall, '>', 0.995, "an easy set: recall $recall");
cmp_ok($work, '<', 0.85 * $set_work, "with $work buffers, not $set_work");
done_testing();
