# Training an index loses nothing: beside inserts, VACUUM, searches and checks, on a standby, and
# after a cancel or a crash at any of its steps. It is short, and does not deadlock.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $primary = hnsw_node(
	'primary',
	'shared_buffers = 32MB',
	'enable_seqscan = off',
	'wal_keep_size = 1GB',
	'hot_standby_feedback = on',
	'wal_receiver_status_interval = 1s',
	'max_standby_streaming_delay = -1');

sub sql { return $primary->safe_psql('postgres', shift); }

sub is_untrained
{
	my ($node, $index) = @_;
	return $node->safe_psql('postgres', "SELECT details['untrained'] FROM hnswc_stats('$index')")
		eq 'true';
}

# verify() checks the index of a table, and compares a search of all rows with the table.
sql(q{
	CREATE FUNCTION shifted(i int, dims int) RETURNS vector LANGUAGE sql IMMUTABLE
		RETURN test_vector(i, dims) + array_fill(3, ARRAY[dims])::vector;
	CREATE FUNCTION verify(tbl regclass, dims int) RETURNS void LANGUAGE plpgsql AS $$
	DECLARE
		same bool;
	BEGIN
		PERFORM hnswc_check(tbl || '_v_idx', true, 10);
		EXECUTE format('SELECT ARRAY(SELECT v <-> $1 FROM %s ORDER BY v <-> $1 LIMIT 9999) =
			(SELECT coalesce(array_agg(v <-> $1 ORDER BY v <-> $1), ''{}'') FROM %1$s)', tbl)
			INTO same USING shifted(0, dims);
		ASSERT same, 'the search has other rows than the table';
	END $$});

### Under load

# All sessions work on one table until it has 400 rows, and then on the next.
my $tables = scaled(6);
sql(qq{CREATE SEQUENCE ids;
	CREATE VIEW current AS SELECT least(last_value / 400, $tables - 1) AS n FROM ids;
	CREATE TABLE t (id int, v vector(256)) PARTITION BY RANGE (id);
	CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (m = 6, ef_construction = 16)});
sql("CREATE TABLE t_$_ PARTITION OF t FOR VALUES FROM (400 * $_) TO (400 * $_ + 400)")
	foreach 0 .. $tables - 1;
$primary->backup('empty');
my $standby = PostgreSQL::Test::Cluster->new('standby');
$standby->init_from_backup($primary, 'empty', has_streaming => 1);
$standby->start;
$primary->poll_query_until('postgres', 'SELECT backend_xmin IS NOT NULL FROM pg_stat_replication')
	or die 'no feedback';

my $errors = '';

# Starts pgbench with a script and further options.
sub pgbench
{
	my ($node, $script, @options) = @_;
	my $file = PostgreSQL::Test::Utils::tempdir() . '/script.sql';
	append_to_file($file, $script);
	return IPC::Run::start([ 'pgbench', '-n', '-f', $file, @options, $node->connstr('postgres') ],
		'>', '/dev/null', '2>', sub { $errors .= shift });
}

my $current = "SELECT n FROM current \\gset\n";
my $verify = "$current SELECT verify('t_:n', 256);";
my @others = (
	pgbench($primary, $verify, '-T', 9999),
	pgbench($standby, $verify, '-T', 9999),
	pgbench(
		$primary,
		"$current DELETE FROM t_:n WHERE random() < 0.005;\nVACUUM (INDEX_CLEANUP on) t_:n;",
		'-R', 10, '-T', 9999));
pgbench($primary,
	"INSERT INTO t SELECT i, shifted(i, 256) FROM (SELECT nextval('ids')::int - 1) s (i);",
	'-c', 4, '-t', 100 * $tables)->finish;
$_->kill_kill foreach @others;
is($errors =~ s/.*random seed.*\n//gr, '', 'no statement fails while the indexes are trained');
is(sql(q{SELECT count(*) FROM hnswc_indexes() WHERE details['drift']::float < 0.3}),
	$tables, 'all are trained');
$primary->wait_for_catchup($standby, 'replay', $primary->lsn('insert'));
$_->safe_psql('postgres', "SELECT verify('t_' || n, 256) FROM generate_series(0, $tables - 1) n")
	foreach $primary, $standby;
$standby->stop;
sql('DROP TABLE t');

### Time, and cancels

# Creates a table whose next row starts the training.
sub create_due
{
	my ($dims) = @_;
	sql(qq{DROP TABLE IF EXISTS t; CREATE TABLE t (v vector($dims));
		CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (m = 4, ef_construction = 8);
		INSERT INTO t SELECT shifted(i, $dims) FROM generate_series(1, 255) i});
	return;
}

SKIP:
{
	skip 'there is no /proc', 1 unless -r '/proc/self/schedstat';
	my $cpu = q{SELECT split_part(pg_read_file('/proc/self/schedstat'), ' ', 1)::float / 1e9};
	create_due(1536);
	my ($before, $after) = split /\n/, sql("$cpu; INSERT INTO t VALUES (shifted(0, 1536)); $cpu");
	note(sprintf('the training takes %.3f s', $after - $before));
	ok($after - $before < 0.5 && !is_untrained($primary, 't_v_idx'),
		'with 1,536 dimensions, the training takes less than half a second of CPU time');
}

# The timeouts grow until one of them lets the insert reach the training, which then goes to its
# end.
create_due(6000);
my ($timeout, $error) = (1, '');
for (; is_untrained($primary, 't_v_idx'); $timeout = int(1.3 * $timeout) + 1)
{
	(undef, undef, $error) = $primary->psql(
		'postgres', "SELECT shifted(-$timeout, 6000) AS v \\gset
		SELECT hnswc_prewarm('t_v_idx'); SET statement_timeout = $timeout;
		INSERT INTO t VALUES (:'v')");
	sql(q{SELECT verify('t', 6000)});
}
like($error, qr/statement timeout/, 'a statement that is canceled finishes the training');

### Crashes

# With these dimensions there are two parameter pages.
create_due(2100);
$primary->backup('due');
my $start = $primary->lsn('insert');
sql('INSERT INTO t VALUES (shifted(256, 2100))');
my $end = $primary->lsn('insert');
sql('SELECT pg_switch_wal()');
my $file = sql(q{SELECT pg_relation_filenode('t_v_idx')});
my $wal_dir = $primary->data_dir . '/pg_wal';
my ($wal) =
	run_command([ 'pg_waldump', '-p', $wal_dir, '-s', $start, '-e', $end, '-r', 'Generic' ]);
# The LSN of each record, and its first block. The insert's own records come first.
my @records = map { [m{lsn: (\S+),.*?/$file blk (\d+)}] } split /\n/, $wal;
my ($params) = grep { $records[$_][1] == 1 } 0 .. $#records;
my %steps = (
	'one of the first codes' => $params - 250,
	'half of the codes' => $params - 128,
	'all codes' => $params - 1,
	'half of the centroid' => $params,
	'the centroid' => $params + 1,
	'the meta page' => $params + 2);

foreach my $step (sort { $steps{$a} <=> $steps{$b} } keys %steps)
{
	my $node = PostgreSQL::Test::Cluster->new("crashed_$steps{$step}");
	$node->init_from_backup($primary, 'due', has_streaming => 1);
	$node->append_conf('postgresql.conf',
		"recovery_target_lsn = '$records[$steps{$step}][0]'\nrecovery_target_action = promote");
	$node->start;
	$node->poll_query_until('postgres', 'SELECT NOT pg_is_in_recovery()') or die 'no promotion';
	is(!is_untrained($node, 't_v_idx'), $step eq 'the meta page', "after $step: the state");
	# VACUUM leaves too few elements, so the next inserts meet the codes as they are
	is( $node->safe_psql(
			'postgres', q{
			SELECT verify('t', 2100);
			DELETE FROM t WHERE ctid IN (SELECT ctid FROM t LIMIT 20);
			VACUUM t;
			SELECT verify('t', 2100);
			INSERT INTO t SELECT shifted(-i, 2100) FROM generate_series(1, 40) i;
			SELECT verify('t', 2100);
			SELECT format_version, details['drift']::float < 0.3 FROM hnswc_stats('t_v_idx')}
		) =~ s/^\s+//r,
		'7|t',
		"after $step: the index is sound, and gets trained");
	$node->teardown_node;
	$node->clean_node;
}

done_testing();
