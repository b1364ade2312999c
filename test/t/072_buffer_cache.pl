# Searches read pages without a pin. These pages stay in shared buffers like pinned ones, and count
# as hits. An idle cursor pins no page of the index.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node(
	'cache',
	'shared_buffers = 16MB',
	'bgwriter_lru_maxpages = 0',
	'max_parallel_workers_per_gather = 0',
	'effective_io_concurrency = 0');
my ($rows, $searches) = (4000, 1200);

plan skip_all => 'pg_buffercache is not installed'
	if $node->safe_psql('postgres',
	q{SELECT count(*) FROM pg_available_extensions WHERE name = 'pg_buffercache'}) eq '0';
# 2,048 buffers are enough for the index, its table and the other tables that are read.
$node->safe_psql(
	'postgres', qq{
	CREATE EXTENSION pg_buffercache;
	CREATE TABLE t (id int, v vector(64));
	INSERT INTO t SELECT i, test_vector(i, 64) FROM generate_series(1, $rows) i;
	CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops);
	CREATE TABLE queries AS SELECT test_vector(1000000 + i, 64) AS v
		FROM generate_series(1, $searches) i;
	CREATE TABLE other (id int, filler text);
	ALTER TABLE other ALTER filler SET STORAGE PLAIN;
	INSERT INTO other SELECT i, repeat('x', 7500) FROM generate_series(1, 6000) i;
	CREATE INDEX other_idx ON other (id);
	VACUUM ANALYZE;
});
my $search = q{SET enable_seqscan = off;
	SELECT count(*)
		FROM queries q CROSS JOIN LATERAL (SELECT id FROM t ORDER BY t.v <-> q.v LIMIT 10) s};

# Returns the number of a relation's blocks in shared buffers that have at least this usage count.
sub buffers
{
	my ($relation, $least) = @_;
	return $node->safe_psql(
		'postgres', qq{
		SELECT count(*) FROM pg_buffercache
		WHERE relfilenode = pg_relation_filenode('$relation') AND relforknumber = 0
			AND usagecount >= $least
			AND reldatabase = (SELECT oid FROM pg_database WHERE datname = 'postgres')});
}

my %blocks = map { $_ => $node->safe_psql('postgres', "SELECT pg_relation_size('$_') / 8192") }
	qw(t other);

# Returns the same as a percentage of %blocks.
sub cached
{
	my ($relation, $least) = @_;
	return sprintf '%.0f', 100 * buffers($relation, $least) / $blocks{$relation};
}

sub statistics
{
	# a backend reports its counts when it exits, which can be after psql has ended
	$node->poll_query_until('postgres',
		q{SELECT count(*) = 1 FROM pg_stat_activity WHERE backend_type = 'client backend'});
	my @counts = split /\|/, $node->safe_psql(
		'postgres', q{
		SELECT idx_blks_hit, heap_blks_hit, idx_blks_read FROM pg_statio_user_tables
			WHERE relname = 't'}
	);
	return @counts;
}

### Usage counts

# Of the index, the blocks count that these searches read. They read neither the row map, nor the
# pages that are reserved for further vectors, whose number depends on the seed.
my $node_pages = $node->safe_psql(
	'postgres', q{SELECT details['element_pages']::int + details['upper_pages']::int
	FROM hnswc_check('t_idx')});
$node->restart;
$node->safe_psql('postgres', $search);
$blocks{t_idx} = buffers('t_idx', 0);
cmp_ok($blocks{t_idx}, '>', $node_pages + 10, 'the searches read nodes and vectors');
cmp_ok(cached('t_idx', 5),
	'>=', 97, 'blocks of the index, its vectors included, have the highest usage count');
cmp_ok(cached('t', 5), '>=', 90, 'blocks of the table have the highest usage count');

# A pass of the clock sweep lowers each usage count by one, and frees half of the buffers that are
# not used. So after about three passes a count of 5 is still above zero.
my $free = 2048 - $node->safe_psql('postgres',
	q{SELECT (pg_relation_size('t_idx') + pg_relation_size('t')) / 8192});
my $scan = 'SET enable_seqscan = off; SET enable_indexscan = off;
		SELECT count(filler) FROM other WHERE id BETWEEN %d AND %d';
$node->safe_psql('postgres', sprintf($scan, 1, 2 * $free));
cmp_ok(cached('t_idx', 0),
	'>=', 97, 'the index stays in shared buffers while other blocks are read');
cmp_ok(cached('other', 0), '>=', 5, 'some of the other blocks are in shared buffers');

# pages that are searched meanwhile stay in memory, whatever else is read
foreach my $i (0 .. 5)
{
	$node->safe_psql('postgres',
		sprintf($scan, 1 + $i * int($free / 2), ($i + 1) * int($free / 2)));
	$node->safe_psql('postgres', $search);
}
cmp_ok(cached('t_idx', 5), '>=', 97, 'blocks that searches use keep the highest usage count');

$node->restart;
$node->safe_psql('postgres', "SET hnswc.optimistic_reads = off; $search");
cmp_ok(cached('t_idx', 5), '>=', 90, 'usage counts also rise without optimistic reads');

### Statistics

my @before = statistics();
my $plan = $node->safe_psql(
	'postgres', "SET enable_seqscan = off;
	EXPLAIN (ANALYZE, BUFFERS, COSTS OFF, TIMING OFF) SELECT id FROM t
		ORDER BY v <-> test_vector(1000001, 64) LIMIT 10"
);
my ($explained) = $plan =~ /Index Scan.*?Buffers: shared hit=(\d+)/s;
my @after = statistics();
my ($index, $table, $read) = map { $after[$_] - $before[$_] } 0 .. 2;
note("EXPLAIN: $explained; pg_statio_user_tables: index $index, table $table");
cmp_ok($index, '>=', 200, 'a search hits many blocks of the index');
is($read, 0, 'no block was read from disk');
cmp_ok(
	abs($index + $table - $explained),
	'<=',
	0.05 * $explained,
	'pg_statio_user_tables has the same counts as EXPLAIN');

SKIP:
{
	skip 'pg_stat_io is there since 16', 1
		if $node->safe_psql('postgres', 'SHOW server_version_num') < 160000;
	my $hits = q{SELECT hits FROM pg_stat_io
			WHERE backend_type = 'client backend' AND object = 'relation' AND context = 'normal'};
	my $began = $node->safe_psql('postgres', $hits);
	$node->safe_psql('postgres', $search);
	cmp_ok(
		$node->safe_psql('postgres', $hits) - $began,
		'>=',
		200 * $searches,
		'pg_stat_io counts these hits');
}

### Idle cursors

sub check_pins
{
	my ($index) = @_;
	foreach my $filter ('true', 'id % 500 = 0')
	{
		is( $node->safe_psql(
				'postgres', qq{SET enable_sort = off; SET hnswc.optimistic_reads = off; BEGIN;
				SET LOCAL hnsw.iterative_scan = relaxed_order;
				SET LOCAL ivfflat.iterative_scan = relaxed_order;
				DECLARE c CURSOR FOR SELECT FROM t WHERE $filter ORDER BY v <-> test_vector(0, 64);
				MOVE 3 FROM c;
				SELECT relname, count(*) FROM pg_buffercache JOIN pg_class USING (relfilenode)
				WHERE relname IN ('t', '$index') AND relforknumber = 0 AND pinning_backends > 0
				GROUP BY 1}),
			't|1',
			"$index, where $filter: an idle cursor pins only the page of its last row");
	}
	return;
}
check_pins('t_idx');

### ivfflat pins a page for several blocks of codes, and counts the same pages without pins

$node->safe_psql('postgres', 'DROP INDEX t_idx; CREATE INDEX ON t USING ivfflat (v vector_l2_ops)');
my $explain = $search =~ s/SELECT count/EXPLAIN (ANALYZE, BUFFERS) $&/r;
my ($unpinned, $pinned) = map {
	$node->safe_psql('postgres', "SET hnswc.optimistic_reads = $_; $explain") =~ /shared hit=(\d+)/
} qw(on off);
cmp_ok(abs($pinned - $unpinned), '<', 0.02 * $unpinned, 'ivfflat has the same hits with pins');
check_pins('t_v_idx');

done_testing();
