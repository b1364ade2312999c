# VACUUM frees nothing while an insert is running. A stopped insert, and a vacuum that waits for it,
# do not block the inserts of others. Inserts that race for the same word lose no row and no link.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HeldPage;
use HnswPages;
use HnswTest;
use IPC::Run;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(sleep);

my $node = hnsw_node('stalled', 'bgwriter_lru_maxpages = 0');

### VACUUM is canceled when it begins to wait, which is after it has marked all nodes

my $inserter = $node->background_psql('postgres');
$node->safe_psql(
	'postgres', "CREATE FUNCTION hold_insert_lock(regclass, int) RETURNS void
		AS '${\HnswTest::build_module('hold_insert_lock')}' LANGUAGE C");

sub create_and_delete
{
	my ($table, $vector, $deleted) = @_;
	return $node->safe_psql(
		'postgres', qq{
		CREATE TABLE $table AS SELECT id, ${vector}::vector(8) v FROM generate_series(1, 400) id;
		CREATE INDEX ${table}_idx ON $table USING hnsw (v vector_l2_ops) WITH (m = 4);
		DELETE FROM $table WHERE $deleted});
}

# Returns the errors of a VACUUM during an insert that has this lock.
sub vacuum_during_insert
{
	my ($table, $lock, $level) = @_;
	$inserter->query_safe(
		"BEGIN ISOLATION LEVEL $level; SELECT hold_insert_lock('${table}_idx', $lock)");
	my (undef, undef, $error) = $node->psql('postgres', "SET lock_timeout = 1; VACUUM $table");
	$inserter->query_safe('COMMIT');
	return $error;
}

# Returns the numbers of dead and free slots.
sub slots
{
	my ($table) = @_;
	return $node->safe_psql('postgres',
		"SELECT details['dead'], details['free'] FROM hnswc_check('${table}_idx', true, 0)");
}

# Runs a statement. Returns the file of nodes_idx, and its live nodes.
sub live_nodes_after
{
	my ($statement) = @_;
	my $path = $node->safe_psql('postgres',
		"$statement; CHECKPOINT; SELECT pg_relation_filepath('nodes_idx')");
	my $pages = HnswPages->new($node->data_dir . "/$path");
	return ($pages, map { $pages->nodes($_, HnswPages::LIVE) } HnswPages::ELEMENT,
		HnswPages::UPPER);
}

# If a snapshot exists, VACUUM waits only before the repair.
create_and_delete('nodes', 'test_vector(id, 8)', 'id % 4 > 0');
like(vacuum_during_insert('nodes', $_, 'REPEATABLE READ'),
	qr/canceling/, "VACUUM waits for lock $_")
	foreach 0, 1;
cmp_ok($node->safe_psql('postgres', q{SELECT details['found'] FROM hnswc_check('nodes_idx')}),
	'>=', 0.98, 'searches pass through dead nodes');
my (undef, @old) = live_nodes_after('');
my ($pages, @live) =
	live_nodes_after(
	'INSERT INTO nodes SELECT i, test_vector(i, 8) FROM generate_series(401, 450) i');
my %is_old = map { $_ => 1 } @old;
my @links = map { $pages->links($_) } grep { !$is_old{$_} } @live;
my @to_dead = grep { $pages->slot($_, 'state') == HnswPages::DEAD } @links;
ok(@links > 50 && !@to_dead, 'new nodes do not link to dead ones');
like(slots('nodes'), qr/^[1-9]\d+\|0$/, 'nodes are dead, but not free');

# The next VACUUM frees them, and the entry point, too. While it waits, a scan and an insert start.
my $reader = $node->background_psql('postgres');
$node->safe_psql('postgres', 'DELETE FROM nodes');
$inserter->query_safe(q{BEGIN; SELECT hold_insert_lock('nodes_idx', 0)});
my ($waiting) = background('VACUUM (TRUNCATE off) nodes');
$node->poll_query_until('postgres', 'SELECT NOT bool_and(granted) FROM pg_locks')
	or die 'VACUUM does not wait';
$reader->query_safe(
	q{SELECT txid_current(); BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1;
	SAVEPOINT s; SELECT hold_insert_lock('nodes_idx', 1)});
$inserter->query_safe('COMMIT');
my $waits = 'SELECT EXISTS (SELECT FROM pg_locks WHERE page = 1 AND NOT granted)';
$node->poll_query_until('postgres', "$waits OR NOT EXISTS (SELECT FROM pg_stat_progress_vacuum)");
is($node->safe_psql('postgres', $waits),
	't', 'VACUUM waits again after it replaces the entry point');
$reader->query_safe('ROLLBACK TO s');
$waiting->finish;
my $freed = slots('nodes');
like($freed, qr/^0\|/, 'it also frees the nodes that the canceled ones have marked');
$node->safe_psql('postgres',
	'INSERT INTO nodes SELECT i, test_vector(i, 8) FROM generate_series(1, 100) i');
is(slots('nodes'), $freed, 'a snapshot taken during VACUUM prevents their reuse');
$reader->query_safe('COMMIT');
$reader->quit;

# Without dead nodes there is no repair. VACUUM waits before it frees lists for immediate reuse.
foreach my $case ([ 'promoted', 'id <= 300', 100 ], [ 'emptied', 'id > 100', 0 ])
{
	my ($table, $deleted, $ndead) = @$case;
	create_and_delete($table, 'test_vector(id % 100, 8)', $deleted);
	like(vacuum_during_insert($table, 0, 'READ COMMITTED'),
		qr/canceling/, "$table lists: VACUUM waits");
	is(slots($table), "$ndead|0", "$table lists: none is freed");
	$node->safe_psql('postgres', "VACUUM $table");
	is(slots($table), '0|100', "$table lists: the next VACUUM frees them");
}
$inserter->quit;

### A real insert is stopped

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

### Races: statements that have read the same word wait for a page, and then all want to change it

create_hold_page($node);

# In r, key 0 has many elements, with second rows or a list of duplicates. Key 1 has one element, on
# the first page of elements, which is full. Key 2 has none. Neither has the index of e, which has
# no keys.
$node->safe_psql(
	'postgres', q{
	CREATE TABLE r (k int, v vector(2));
	CREATE TABLE e (LIKE r);
	CREATE INDEX r_idx ON r USING hnsw (k, v vector_l2_ops) WITH (bits = 32);
	CREATE INDEX e_idx ON e USING hnsw (v vector_l2_ops) WITH (bits = 32);
	INSERT INTO r VALUES (1, '[0,0]'), (2, '[0,0]');
	INSERT INTO r SELECT 0, ARRAY[i % 100, 0]::vector FROM generate_series(0, 200) i;
	INSERT INTO e VALUES (0, '[0,0]');
	DELETE FROM r WHERE k = 2;
	DELETE FROM e;
	VACUUM r, e;
	CHECKPOINT});

# Lets statements wait for the first page of a kind, and then checks the index of the table.
sub race
{
	my ($name, $table, $kind, @statements) = @_;
	my $path = $node->safe_psql('postgres', "SELECT pg_relation_filepath('${table}_idx')");
	my ($block) = HnswPages->new($node->data_dir . "/$path")->pages_of($kind);
	is(while_held($node, "'${table}_idx', $block, false", @statements), '2 waited',
		"$name: a race");
	is($node->safe_psql('postgres', "SELECT unreachable FROM hnswc_check('${table}_idx', true)"),
		0, "$name: the index has all rows, and links lead to them");
	return;
}

sub inserts
{
	my ($table, $key, @places) = @_;
	return map { "INSERT INTO $table VALUES ($key, '[$_,0]')" } @places;
}

race('the same new key', 'r', HnswPages::KEY_ROOT, inserts('r', 3, 1, 2));
race('the same neighbor', 'r', HnswPages::ELEMENT, inserts('r', 1, 1, -1));
race('the entry point of a key', 'r', HnswPages::KEY, inserts('r', 2, 1, 2));
race('the entry point', 'e', HnswPages::ELEMENT, inserts('e', 0, 1, 2));
race('the first list of duplicates', 'r', HnswPages::DUPLICATE, inserts('r', 0, 99, 99));
race('the first list of null vectors',
	'r', HnswPages::DUPLICATE, ('INSERT INTO r VALUES (0, NULL)') x 2);
$node->safe_psql('postgres', q{DELETE FROM r WHERE k = 0 AND v = '[1,0]'});
race('a duplicate of a dying element', 'r', HnswPages::DUPLICATE, inserts('r', 0, 1), 'VACUUM r');

done_testing();
