# A stopped insert, and a vacuum that waits for it, do not block the inserts of others.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use IPC::Run;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(sleep);

my $node = hnsw_node('stalled');
my $page_locks = q{pg_locks WHERE locktype = 'page' AND relation = 't_idx'::regclass};
$node->safe_psql(
	'postgres', q{
	CREATE TABLE t (id int, v vector(32));
	INSERT INTO t SELECT i, test_vector(i, 32) FROM generate_series(1, 2000) i;
	CREATE TABLE more AS TABLE t;
	CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops) WITH (ef_construction = 400)});

# Returns the result of a query, or undef after some seconds without one: the stopped process may
# hold a latch of the server.
sub ask
{
	my ($query) = @_;
	my ($output, $timed_out) = ('', 0);
	my $code = $node->psql(
		'postgres', "SET statement_timeout = 4000; $query",
		stdout => \$output,
		timeout => 5,
		timed_out => \$timed_out);
	return !$timed_out && $code == 0 ? $output : undef;
}

sub wait_for
{
	my ($query) = @_;
	foreach (1 .. 30)
	{
		my $answer = ask($query) // return 0;
		return 1 if $answer eq 't';
		sleep 0.1;
	}
	return 0;
}

# Starts psql with a statement. Returns the harness of IPC::Run and the file with the output.
sub background
{
	my ($statement) = @_;
	my $output = '';
	my $run = IPC::Run::start(
		[
			'psql', '-X', '-q', '-v', 'ON_ERROR_STOP=1', '-d', $node->connstr('postgres'),
			'-c', $statement
		],
		'>',
		\$output,
		'2>&1');
	return ($run, \$output);
}

# A session with a long insert is stopped while it holds the insert lock. It may also hold a latch
# or a page lock, for which everybody has to wait. Then all starts again, because the vacuum needs
# rows that were deleted before the insert began.
my ($vacuumed, $vacuum_output, $writer_output);
my ($tries, $inserted) = (0, 0);
while (!$inserted && $tries++ < 20)
{
	my $find_writer = q{SELECT pid FROM pg_stat_activity
		WHERE query LIKE 'INSERT INTO t SELECT i,%' AND state = 'active'};

	$node->safe_psql('postgres', "DELETE FROM t WHERE id % 25 = $tries");
	# new vectors need wide searches, which hold no page lock
	(my $writer, $writer_output) = background(
		"INSERT INTO t SELECT i, test_vector($tries * 10000 + i, 32)
		FROM generate_series(1, 100000) i");
	$node->poll_query_until('postgres', "SELECT EXISTS (SELECT FROM $page_locks)")
		or die 'the insert does not start';
	my $pid = $node->safe_psql('postgres', $find_writer);

	kill 'STOP', $pid;
	(my $vacuum, $vacuum_output) = background('VACUUM (INDEX_CLEANUP on, TRUNCATE off) t');
	$inserted = wait_for("SELECT bool_or(pid = $pid) AND NOT bool_and(granted) FROM $page_locks")
		&& defined ask('INSERT INTO t SELECT -id, v FROM more LIMIT 5');
	kill 'CONT', $pid;
	$vacuumed = $vacuum->finish;
	$node->safe_psql('postgres', "SELECT pg_cancel_backend($pid)");
	$writer->finish;
}
note("$tries tries");
ok($inserted, 'another session can insert while an insert is stopped and a vacuum waits for it');
ok($vacuumed, 'the vacuum continues after the insert') or diag($$vacuum_output);
like($$writer_output, qr/canceling statement/, 'the insert was still running');
$node->safe_psql('postgres', 'VACUUM t');
is(rows_match($node, 't', '<->'), '0 missed, 0 too many, 0 twice', 'all rows once');

done_testing();
