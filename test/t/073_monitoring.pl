# Monitoring: the logs of slow scans and missing indexes, EXPLAIN, shared buffers after
# hnswc_prewarm(), and the progress of a build.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswPages;
use HnswTest;
use IPC::Run;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(usleep);

my $node = hnsw_node(
	'observe',
	'shared_buffers = 32MB',
	"session_preload_libraries = 'hnswc'",
	'max_parallel_maintenance_workers = 2',
	'min_parallel_table_scan_size = 0');
$node->safe_psql(
	'postgres', q{
	CREATE TABLE t (id int, v vector(96));
	INSERT INTO t SELECT i, test_vector(i, 96) FROM generate_series(1, 3000) i;
	INSERT INTO t SELECT i, test_vector(i % 10, 96) FROM generate_series(1, 100) i;
	CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops)
		WITH (m = 8, ef_construction = 32, rerank = index);
	ANALYZE t;
});
my $search =
	"SET enable_seqscan = off; SELECT id FROM t ORDER BY v <-> test_vector(-1, 96) LIMIT 10;";

# the log of slow scans
my $at = -s $node->logfile;
$node->safe_psql('postgres', $search);
$node->safe_psql('postgres', "SET hnswc.log_min_duration = '1h'; $search");
unlike(
	slurp_file($node->logfile, $at),
	qr/scan of index/,
	'scans are not logged unless they are slow');
$at = -s $node->logfile;
$node->safe_psql('postgres', "SET hnswc.log_min_duration = 0; $search");
my $message = qr/scan of index "t_idx" took [\d.]+ ms/;
my $detail = join('; ',
	'strategy: graph',
	'ef_search: 80, ef: 80, rounds: 1',
	'nodes: \d+, re-ranked: \d+, returned: 10, out of order: 0, full scan rows: 0, table rows: 0',
	'blocks hit: \d+, read: \d+');
like(
	slurp_file($node->logfile, $at),
	qr/LOG:  $message\n.*DETAIL:  $detail\n.*STATEMENT:  .*SELECT id FROM t/,
	'a slow scan is logged with its numbers and its statement');
$at = -s $node->logfile;
$node->safe_psql(
	'postgres', "SET hnswc.log_min_duration = 0; SET enable_seqscan = off;
	SELECT count(*) FROM generate_series(1, 5) i,
		LATERAL (SELECT id FROM t ORDER BY v <-> test_vector(-i, 96) LIMIT i) s"
);
is(scalar(() = slurp_file($node->logfile, $at) =~ /scan of index/g),
	5, 'each scan of a nested loop is logged');

# the log of missing indexes
$node->safe_psql(
	'postgres', q{
	CREATE ROLE reader;
	CREATE VIEW shown AS SELECT * FROM t;
	GRANT SELECT ON shown TO reader;
});
my $slow = q{DO $$ BEGIN
	PERFORM FROM shown WHERE id = 2345 ORDER BY v <-> test_vector(-1, 96) LIMIT 5; END $$;};
$at = -s $node->logfile;
my (undef, undef, $messages) = $node->psql('postgres',
	"SET log_statement = none; SET enable_seqscan = off; SET ROLE reader;
	SET client_min_messages = log; $slow $slow");
my $log = slurp_file($node->logfile, $at);
is($messages, '', 'the client gets no hint');
is(scalar(() = $log =~ /search of index/g), 1, 'a session logs a hint once');
like(
	$log,
	qr/LOG:  search of index "t_idx" tested \d,\d{3} rows to return 1
.* HINT:  CREATE INDEX CONCURRENTLY ON public\.t \(id\);$/m,
	'the hint names the index');
unlike($log, qr/id = 2345|CONTEXT/, 'it has neither the statement nor the context');
$at = -s $node->logfile;
$node->safe_psql('postgres',
	"SET hnswc.log_missing_indexes = off; SET enable_seqscan = off; $slow");
unlike(slurp_file($node->logfile, $at), qr/search of index/, 'the setting turns it off');

# EXPLAIN (ANALYZE): the counters are the sums of all loops
SKIP:
{
	skip 'EXPLAIN has a hook since 18', 6
		if $node->safe_psql('postgres', 'SHOW server_version_num') < 180000;
	my $nested = "SELECT count(*) FROM generate_series(1, 5) i,
			LATERAL (SELECT id FROM t ORDER BY v <-> test_vector(-i, 96) LIMIT 2) s";
	my $plan = $node->safe_psql('postgres',
		"SET enable_seqscan = off; EXPLAIN (ANALYZE, COSTS OFF) $nested");
	my $counters =
		qr/nodes=\d+ re-ranked=\d+ returned=10 out of order=0 full scan rows=0 table rows=0/;
	like(
		$plan,
		qr/Order By:.*\n(?:.*\n)*? +Vector Search: graph  ef=80 rounds=5 $counters\n/,
		'EXPLAIN prints a line in text format');
	$plan = $node->safe_psql('postgres',
		"SET enable_seqscan = off; EXPLAIN (ANALYZE, COSTS OFF, FORMAT json) $nested");
	like(
		$plan,
		qr/"Strategy": "graph",\s+"Ef Search": 80,\s+"Rounds": 5,/,
		'EXPLAIN prints properties in JSON format');
	$plan = $node->safe_psql('postgres', "SET enable_seqscan = off; EXPLAIN (COSTS OFF) $nested");
	unlike($plan, qr/Vector Search/, 'EXPLAIN without ANALYZE prints no counters');
	$plan = $node->safe_psql(
		'postgres',
		'SET enable_seqscan = off;
			EXPLAIN (ANALYZE, COSTS OFF) SELECT * FROM pg_class WHERE oid = 1'
	);
	unlike($plan, qr/Vector Search/, 'EXPLAIN prints no counters for other indexes');
	$plan = $node->safe_psql(
		'postgres',
		"SET enable_seqscan = off;
			EXPLAIN (ANALYZE, COSTS OFF) SELECT count(*) FROM generate_series(1, 0) i,
			LATERAL (SELECT id FROM t ORDER BY v <-> test_vector(-i, 96) LIMIT 2) s"
	);
	unlike($plan, qr/Vector Search/, 'EXPLAIN prints no counters for a scan that did not run');
	$plan = $node->safe_psql(
		'postgres', "SET enable_seqscan = off; BEGIN;
		DECLARE c CURSOR FOR SELECT id FROM t ORDER BY v <-> test_vector(-1, 96); FETCH 3 FROM c;
		EXPLAIN (ANALYZE, COSTS OFF) SELECT id FROM t ORDER BY v <-> test_vector(-1, 96) LIMIT 4");
	like($plan, qr/returned=4 /, 'EXPLAIN does not count the scan of an open cursor');
}

# hnswc_prewarm(): the number of blocks; searches read no others of the index afterwards
my ($all, $upper, $nodes) = split /\|/, $node->safe_psql(
	'postgres', q{
	SELECT pg_relation_size('t_idx') / 8192,
		(s.details['upper_bytes']::int + s.details['other_bytes']::int) / 8192
			- c.details['map_pages']::int,
		(bytes - s.details['vector_bytes']::int) / 8192
	FROM hnswc_stats('t_idx', true) s, hnswc_check('t_idx') c});
ok($upper > 2 && $upper < $nodes && $nodes < $all, 'there are pages of all kinds');
my $blocks_read = "$search SELECT blocks_read FROM hnswc_last_scan()";

sub read_after
{
	my ($prewarm) = @_;
	$node->restart;
	my $read = $node->safe_psql('postgres', "$prewarm $blocks_read");
	$read =~ s/.*\n//s;
	return $read;
}
my $cold = read_after('');
ok($cold > 20, "a search after a restart reads blocks: $cold");
is($node->safe_psql('postgres', "SELECT hnswc_prewarm('t_idx')"), $all, 'all');
is($node->safe_psql('postgres', "SELECT hnswc_prewarm('t_idx', 'nodes')"),
	$nodes, 'nodes, and the row map');
is($node->safe_psql('postgres', "SELECT hnswc_prewarm('t_idx', 'upper')"), $upper, 'upper layers');
my $with_upper = read_after("SELECT hnswc_prewarm('t_idx', 'upper');");
my $with_nodes = read_after("SELECT hnswc_prewarm('t_idx', 'nodes');");
my $with_all = read_after("SELECT hnswc_prewarm('t_idx');");
cmp_ok($with_upper, '<', $cold, "after loading the upper layers it reads fewer: $with_upper");
cmp_ok($with_nodes, '<', $with_upper, "after loading all nodes it reads still fewer: $with_nodes");
cmp_ok($with_all, '<', $with_nodes,
	"after loading the whole index it reads only the table: $with_all");

my (undef, undef, $error) = $node->psql('postgres', "SELECT hnswc_prewarm('t_idx', 'some')");
like(
	$error,
	qr/invalid value for argument "what": "some".*"upper", "nodes", and "all"/s,
	'the error lists the valid arguments');

# the progress of a slow build
$node->safe_psql(
	'postgres', q{
	CREATE FUNCTION slow(id int, v vector) RETURNS vector LANGUAGE plpgsql IMMUTABLE PARALLEL UNSAFE
		AS $$ BEGIN PERFORM pg_sleep(0.025) WHERE id % 40 = 0; RETURN v; END $$});
my $build = IPC::Run::start(
	[
		'psql', '-Xq', '-d', $node->connstr('postgres'),
		'-c', 'CREATE INDEX t_slow ON t USING hnsw ((slow(id, v)::vector(96)) vector_l2_ops)'
	]);
my $watch = q{SELECT phase, tuples_done, tuples_total FROM pg_stat_progress_create_index};
my %phases;
my ($last_done, $last_total, $first_total) = (0, 0, 0);
my $backwards = 0;
for (1 .. 600)
{
	my $now = $node->safe_psql('postgres', $watch);
	last if $now eq '' && $last_total > 0;
	my ($phase, $done, $total) = split /\|/, $now;
	next unless defined $total && $phase =~ /^building index: (.*)/;
	$phases{$1} = 1;
	$backwards++ if $done < $last_done || $total < $last_total || $done > $total;
	$first_total ||= $total;
	($last_done, $last_total) = ($done, $total);
}
continue { usleep(20_000); }
$build->finish;
is($backwards, 0, 'tuples_done and tuples_total never decrease, and tuples_done is never larger');
ok($first_total > 2500 && $first_total < 3700,
	"tuples_total is estimated at the start: $first_total of 3100");
ok($last_done > 0, "tuples_done increases: $last_done");
ok($phases{'sorting rows by region'}, 'phases are told: ' . join(', ', sort keys %phases));

# the same for ivfflat
$node->safe_psql(
	'postgres', q{DROP INDEX t_idx, t_slow;
	CREATE INDEX t_idx ON t USING ivfflat (v) WITH (rerank = index)});
($all, $upper, $nodes) =
	map { $node->safe_psql('postgres', "SELECT hnswc_prewarm('t_idx', '$_')") } qw(all upper nodes);
is( "$all|$upper",
	$node->safe_psql(
		'postgres', q{SELECT bytes / 8192, 2 + details['upper_bytes']::int / 8192
			FROM hnswc_stats('t_idx')}),
	'ivfflat: all pages, and those above the leaves');
ok($upper < $nodes && $nodes < $all / 3, "ivfflat: the pages without vectors: $nodes of $all");
my @reads =
	map { read_after($_ && "SELECT hnswc_prewarm('t_idx', '$_');") } '', qw(upper nodes all);
is(scalar(grep { $reads[$_] >= $reads[ $_ - 1 ] } 1 .. 3),
	0, "ivfflat: searches read fewer blocks: @reads");

# The index's function reports the progress of its own build.
$node->safe_psql(
	'postgres', q{
	CREATE FUNCTION watched(id int, v vector) RETURNS vector LANGUAGE plpgsql IMMUTABLE AS $$
	BEGIN
		IF id = 2900 THEN
			PERFORM pg_stat_clear_snapshot();
			RAISE NOTICE '%', (SELECT concat_ws('|', phase, tuples_done, tuples_total)
				FROM pg_stat_progress_create_index);
		END IF;
		RETURN v;
	END $$});
(undef, undef, $error) =
	$node->psql('postgres', 'CREATE INDEX ON t USING ivfflat ((watched(id, v)::vector(96)))');
my ($done, $total) = $error =~ /building index: sorting rows by region\|(\d+)\|(\d+)/;
ok($done > 2500 && $done <= $total && $total < 3700, "ivfflat: progress $done of $total");

# Indexes that are larger than shared buffers: the pages that should stay in memory remain there.
$node->safe_psql(
	'postgres', qq{
	CREATE TABLE big AS SELECT test_vector(i, 16) AS v FROM generate_series(1, 6000) i;
	CREATE INDEX one_bit ON big USING hnsw ((${\widened('v')}) vector_l2_ops)
		WITH (m = 8, ef_construction = 16, bits = 8);
	CREATE INDEX copies ON big USING hnsw ((${\widened('v')}) vector_l1_ops)
		WITH (m = 8, ef_construction = 16, bits = 4, rerank = index);
	CREATE INDEX lists ON big USING ivfflat ((${\widened('v')})) WITH (bits = 8, rerank = index)});
if ($node->psql('postgres', 'CREATE EXTENSION pg_buffercache') != 0)
{
	note('pg_buffercache is not installed');
	done_testing();
	exit;
}

# Returns the blocks of an index that are in shared buffers after hnswc_prewarm() in a new server.
sub prewarmed
{
	my ($index, $what) = @_;
	$node->restart;
	return split /\n/, $node->safe_psql(
		'postgres', qq{
		SELECT pg_relation_filenode('$index') AS file, count(*) FROM pg_buffercache \\gset
		SELECT hnswc_prewarm('$index', '$what') \\gset
		SELECT relblocknumber FROM pg_buffercache WHERE relfilenode = :file});
}
my %needed = (lists => [ prewarmed('lists', 'upper') ]);
foreach my $case ([ one_bit => HnswPages::ONE_BIT ], [ copies => HnswPages::ELEMENT ])
{
	my ($index, $kind) = @$case;
	my $path = $node->safe_psql('postgres', "SELECT pg_relation_filepath('$index')");
	my $file = HnswPages->new($node->data_dir . "/$path");
	$needed{$index} =
		[ map { $file->pages_of($_) } $kind, HnswPages::UPPER, HnswPages::META, HnswPages::PARAMS ];
}
is( $node->safe_psql('postgres', q{SELECT hnswc_prewarm('one_bit', 'upper')}),
	scalar @{ $needed{one_bit} },
	'the part "upper" has the 1-bit codes');
$node->append_conf('postgresql.conf', 'shared_buffers = 2MB');
foreach my $index (sort keys %needed)
{
	my ($pages, $memory) = split /\|/,
		$node->safe_psql('postgres',
		"SELECT bytes / 8192, memory_bytes / 8192 FROM hnswc_stats('$index', true)");
	is($memory, scalar @{ $needed{$index} }, "$index: memory_bytes are $memory of $pages pages");
	foreach my $what ('nodes', 'all')
	{
		my %present = map { $_ => 1 } prewarmed($index, $what);
		cmp_ok(scalar keys %present, '<', $pages, "$index, $what: the index does not fit");
		is(join(' ', grep { !$present{$_} } @{ $needed{$index} }),
			'', "$index, $what: these pages are in shared buffers");
	}
}
$node->stop;
done_testing();
