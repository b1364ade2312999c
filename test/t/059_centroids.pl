# Appending centroids loses nothing: beside inserts, VACUUM, searches, cursors and checks, on a
# standby, and after a cancel or a crash at any step. No insert waits for a vote.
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
	'max_prepared_transactions = 1',
	'wal_keep_size = 1GB',
	'hot_standby_feedback = on',
	'wal_receiver_status_interval = 1s',
	'max_standby_streaming_delay = -1');

sub sql { return $primary->safe_psql('postgres', shift); }

sub centroids
{
	my ($node) = @_;
	return $node->safe_psql('postgres', "SELECT details['centroids'] FROM hnswc_stats('t_v_idx')");
}

# The model of shifted() changes after each 200 rows. verify() checks the index of a table, and
# compares a search of all rows with the table.
sql(q{
	CREATE FUNCTION shifted(i int, dims int) RETURNS vector LANGUAGE sql IMMUTABLE
		RETURN ARRAY(SELECT hashint4(i * 7919 + j) / 2 ^ 31 + 4 * sin(j * (1 + i / 200))
			FROM generate_series(1, dims) j)::vector;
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
my $tables = scaled(4);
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
is($errors =~ s/.*random seed.*\n//gr, '', 'no statement fails while centroids are appended');
is(sql(q{SELECT count(*) FROM hnswc_indexes() WHERE details['centroids']::int > 2}),
	$tables, 'votes have appended some to each index');
$primary->wait_for_catchup($standby, 'replay', $primary->lsn('insert'));
$_->safe_psql('postgres', "SELECT verify('t_' || n, 256) FROM generate_series(0, $tables - 1) n")
	foreach $primary, $standby;

sub create
{
	my ($dims) = @_;
	return sql(
		qq{DROP TABLE t; CREATE TABLE t (id int, v vector($dims));
		CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (m = 6, ef_construction = 16)});
}

sub insertion
{
	my ($dims, $first, $last) = @_;
	return "INSERT INTO t SELECT i, shifted(i, $dims) FROM generate_series($first, $last) i";
}

### Sessions that have opened the index before

create(64);
# These rows come after the first centroid, so that their codes are precise.
sql(insertion(64, 21, 60) . ';' . insertion(64, 1, 20));
$primary->wait_for_catchup($standby, 'replay', $primary->lsn('insert'));
my $finds = 'SELECT i = (SELECT id FROM t ORDER BY v <-> shifted(i, 64) LIMIT 1) AS found';
my @sessions = map { $_->background_psql('postgres') } $primary, $standby;
$_->query_safe("BEGIN; DECLARE c CURSOR FOR $finds FROM generate_series(1, 20) i; FETCH c")
	foreach @sessions;
sql(insertion(64, 61, 399));
$primary->wait_for_catchup($standby, 'replay', $primary->lsn('insert'));
foreach my $session (@sessions)
{
	is($session->query_safe('FETCH ALL c') =~ tr/t//, 19, 'a cursor finds its old rows');
	cmp_ok($session->query_safe("COMMIT; $finds FROM generate_series(300, 399) i") =~ tr/t//,
		'>=', 95, 'the next search finds the rows of a new centroid');
	$session->quit;
}
$standby->stop;

### A vote that does not end

create(64);
sql(insertion(64, 1, 1));
hold_lock($primary, 't_v_idx');
sql("SET lock_timeout = '10s';" . insertion(64, 2, 100));
is(centroids($primary), 2, 'inserts do not wait for a vote, and cast none meanwhile');
sql("ROLLBACK PREPARED 'hold_lock';" . insertion(64, 101, 199));
is(centroids($primary), 3, 'they vote again afterwards');

### Cancels

# With these dimensions, each centroid spans pages.
create(2100);
sql('CREATE TABLE source AS SELECT i, shifted(i, 2100) v FROM generate_series(0, 199) i');
(undef, undef, $errors) = $primary->psql(
	'postgres',
	join('', map { "SET statement_timeout = $_; INSERT INTO t TABLE source;" } 1 .. 30),
	on_error_stop => 0);
like($errors, qr/\A(.*statement timeout\n?)+\z/, 'inserts are canceled');
sql(q{INSERT INTO t TABLE source; SELECT verify('t', 2100)});
is(centroids($primary), 3, 'the list is as without cancels');

### Crashes

create(2100);
$primary->backup('new');
my $start = $primary->lsn('insert');
sql(insertion(2100, 1, 1));
my $end = $primary->lsn('insert');
sql('SELECT pg_switch_wal()');
my $file = sql(q{SELECT pg_relation_filenode('t_v_idx')});
my $wal_dir = $primary->data_dir . '/pg_wal';
my ($wal) =
	run_command([ 'pg_waldump', '-p', $wal_dir, '-s', $start, '-e', $end, '-r', 'Generic' ]);
my @records = $wal =~ m{lsn: (\S+),.*?/$file blk}g;

# Each of these is a record of the first row's vote.
my @steps =
	('half of the candidate', 'a page of 1-bit codes', 'a new page', 'the rest', 'the count');
while (my ($number, $step) = each @steps)
{
	my $node = PostgreSQL::Test::Cluster->new("crashed_$number");
	$node->init_from_backup($primary, 'new', has_streaming => 1);
	$node->append_conf('postgresql.conf',
		"recovery_target_lsn = '$records[$number]'\nrecovery_target_action = promote");
	$node->start;
	$node->poll_query_until('postgres', 'SELECT NOT pg_is_in_recovery()') or die 'no promotion';
	is(centroids($node), 2, "after $step: the length of the list");
	$node->safe_psql(
		'postgres', q{SELECT verify('t', 2100);
		INSERT INTO t TABLE source LIMIT 50; SELECT verify('t', 2100)});
	is(centroids($node), 3, "after $step: the index is sound, and its list grows");
	$node->teardown_node;
	$node->clean_node;
}

done_testing();
