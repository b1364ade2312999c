# Splits and merges of ivfflat, while other sessions read and write. Each scan returns each row
# once, VACUUM ends, and the index does not grow without bound. A split that fails loses nothing.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use IvfflatTest;
use Test::More;
use Time::HiRes qw(sleep);

my $node = ivfflat_node('splits', 'shared_buffers = 16MB', 'log_statement = none');

sub sql { return $node->safe_psql('postgres', $_[0]); }

# Creates the table t with an index, and with the rows 1 to `rows`.
sub create
{
	my ($rows, $index) = @_;
	$index //= '(v)';
	sql(qq{SET client_min_messages = warning;
		DROP TABLE IF EXISTS t;
		CREATE TABLE t (id serial, v vector(2)) WITH (vacuum_truncate = off);
		INSERT INTO t (v) SELECT test_point(i) FROM generate_series(1, $rows) i;
		CREATE INDEX t_idx ON t USING ivfflat $index});
	return;
}

# Returns a statement that inserts rows.
sub insert
{
	my ($rows) = @_;
	return "INSERT INTO t SELECT id, test_point(id)
		FROM (SELECT nextval('t_id_seq')::int AS id FROM generate_series(1, $rows)) s";
}

# Runs statements that are expected to fail, and returns their messages.
sub errors_of { return ($node->psql('postgres', $_[0], on_error_stop => 0))[2]; }

### Cursors that are open while all of their leaves are replaced, and their segments reused

foreach my $with ('bits = 4', 'bits = 1, rerank = index')
{
	create(3000, "(v) INCLUDE (id) WITH ($with)");
	my $cursor = $node->background_psql('postgres');
	my $query = q{SELECT id FROM t WHERE id > 100 ORDER BY v <-> '[0.5,0.5]'};
	my @fetched;

	$cursor->query_safe(
		qq{BEGIN; SET enable_seqscan = off; SET ivfflat.iterative_scan = relaxed_order;
		DECLARE c CURSOR FOR $query});
	foreach my $count (1, 30, 300, 1000, 'ALL')
	{
		push @fetched, split /\n/, $cursor->query_safe("FETCH $count FROM c");
		sql('BEGIN; ' . insert(4000) . '; ROLLBACK; DELETE FROM t WHERE id % 7 = 0; VACUUM t');
	}
	$cursor->quit;
	is_deeply([ sort { $a <=> $b } @fetched ], [ 101 .. 3000 ],
		"$with: a cursor has each row once");
	is_sound($node, 't', "$with: after the cursor");
}

### Statements that wait for a lock, while its holder changes the index

my $module = HnswTest::build_module('hold_lock');
sql("CREATE FUNCTION $_(regclass, int) RETURNS void AS '$module' LANGUAGE C")
	foreach qw(hold_lock release_lock);
my $holder = $node->background_psql('postgres');
my $maintenance = q{BEGIN; SELECT hold_lock('t_idx', 0)};
my $leaves = q{BEGIN; SELECT hold_lock('t_idx', generate_series(1, 200))};
my $commit = q{SELECT release_lock(relation, page) FROM pg_locks
	WHERE locktype = 'tuple' AND mode = 'ShareLock' AND pid = pg_backend_pid(); COMMIT};

# Runs a statement until it waits for the holder, which then runs `meanwhile` and commits. Returns
# the block of that lock, or -1 if the statement has not waited.
sub waits_for
{
	my ($statement, $meanwhile) = @_;
	my $waiting = 'SELECT coalesce(min(page), -1) FROM pg_locks WHERE NOT granted';
	my $run = IPC::Run::start([ 'psql', '-Xqc', $statement, $node->connstr('postgres') ],
		'>', \my $output);
	my $block;
	while (($block = $holder->query_safe($waiting)) < 0 && $run->pumpable)
	{
		$run->pump_nb;
		sleep 0.01;
	}
	$holder->query_safe("$meanwhile; $commit");
	$run->finish or die "failed: $statement";
	return $block;
}

create(0);
$holder->query_safe($maintenance);
is(waits_for(insert(1), insert(20)), 0, 'the first row waits for the maintenance lock');
is_sound($node, 't', 'it finds that the tree is not empty any more');

sql('DELETE FROM t WHERE id <= 5');
$holder->query_safe($maintenance);
is(errors_of('SET lock_timeout = 50; ' . insert(600)), '', 'other inserts do not wait for it');
is(leaves_of($node, 't'), 1, 'they leave the split to others');
like(
	errors_of('SET lock_timeout = 50; VACUUM (INDEX_CLEANUP on) t'),
	qr/lock timeout.*while vacuuming index/s,
	'the deletion of VACUUM waits for it');
is_sound($node, 't', 'scans do not wait for it', set => 'SET lock_timeout = 50');

$holder->query_safe("$commit; $leaves");
is_sound($node, 't', 'nor for the lock of a leaf', set => 'SET lock_timeout = 50');
cmp_ok(waits_for('VACUUM t', insert(20)), '>', 0, 'a split by VACUUM waits for the leaf');
is_sound($node, 't', 'it moves the rows that have arrived meanwhile');

$holder->query_safe($leaves);
cmp_ok(waits_for(insert(1), insert(1500)), '>', 0, 'an insert waits for its leaf');
is_sound($node, 't', 'it finds that the leaf has been replaced');
$holder->quit;

### Concurrent changes

# New rows are near a point that moves, and the oldest ones are deleted. So lists are split in one
# place, and merged in another.
my $write = q{
INSERT INTO t SELECT id, test_point(id) * '[0.1,0.1]' + ARRAY[sin(id / 3e3), cos(id / 3e3)]::vector
	FROM (SELECT nextval('t_id_seq')::int AS id FROM generate_series(1, 50)) s;
};
my $change = q{
\set n random(0, 99)
DELETE FROM t WHERE id < (SELECT max(id) - 3000 FROM t);
UPDATE t SET v = v + '[0.01,0]' WHERE id % 100 = :n;
};
# Raises a division by zero unless a scan returns the rows of the table.
my $read = q{
\set q random(1, 1000000)
SET enable_sort = off;
SET ivfflat.iterative_scan = relaxed_order;
SELECT 1 / ((count(*), sum(id)) = (SELECT count(*), sum(id) FROM t))::int
	FROM (SELECT id FROM t ORDER BY v <-> test_point(:q)) s;
SET ivfflat.iterative_scan = strict_order;
SELECT 1 / (count(DISTINCT id) = 10)::int
	FROM (SELECT id FROM t ORDER BY v <-> test_point(:q) LIMIT 10) s;
};
my $observe = q{
SELECT hnswc_check('t_idx', true), hnswc_stats('t_idx', true), hnswc_prewarm('t_idx', 'nodes');
};
foreach my $index ('(v)', '(v) INCLUDE (id) WITH (bits = 2, rerank = index)')
{
	create(3000, $index);
	is(run_load($node, scaled(3), $write, $write, $change, 'VACUUM t', $read, $read, $observe),
		'', "$index: scans are complete, and checks find no corruption");
	is_sound($node, 't', "$index: after the changes");
	note(sql('SELECT last_value FROM t_id_seq') . ' rows were inserted');
}

# The tree becomes empty and gets a first row again, many times.
create(0);
is( run_load(
		$node, scaled(1),
		(insert(300) . ';SELECT pg_sleep(0.02);') x 2,
		'DELETE FROM t; VACUUM t;', $observe),
	'',
	'an index that is emptied during inserts');
sql(insert(100));
is_sound($node, 't', 'after it was emptied');

# A concurrent build adds the rows that were inserted meanwhile, which splits leaves.
create(3000);
is(run_load($node, scaled(1), $write, 'REINDEX INDEX CONCURRENTLY t_idx'),
	'', 'concurrent builds during inserts');
is_sound($node, 't', 'after the concurrent builds');

### VACUUM

# Its work is bounded, although leaves are replaced faster than it reads them. Inserts do not wait.
create(6000);
sql('DELETE FROM t WHERE id % 2 = 0');
my $vacuum = slow_vacuum($node, 'postgres', 't', 5);
my $is_running = 'EXISTS (SELECT FROM pg_stat_progress_vacuum)';
is( errors_of(
		qq{SET lock_timeout = '10s'; DO \$\$ BEGIN
		FOR i IN 1 .. 2000 LOOP
			PERFORM pg_stat_clear_snapshot();
			IF NOT $is_running THEN RETURN; END IF;
			${\insert(200)};
			COMMIT;
			PERFORM pg_sleep(0.01);
		END LOOP;
		RAISE 'VACUUM does not end';
	END \$\$}),
	'',
	'a slow VACUUM ends while rows are inserted');
IPC::Run::finish($vacuum);
is_sound($node, 't', 'after the slow VACUUM', queries => 3);

# It is canceled after it has removed the last leaf.
create(1500);
sql('DELETE FROM t; VACUUM (INDEX_CLEANUP off) t');
$vacuum = slow_vacuum($node, 'postgres', 't', 50);
sql(q{DO $$ BEGIN
		WHILE details['element_pages']::int > 0
			FROM hnswc_check('t_idx') LOOP PERFORM pg_sleep(0.005); END LOOP;
		PERFORM pg_cancel_backend(pid) FROM pg_stat_progress_vacuum;
	END $$});
IPC::Run::finish($vacuum);
is(errors_of("SET statement_timeout = '30s'; " . insert(100)), '', 'an insert finds no leaf');
is_sound($node, 't', 'after all leaves were removed');

# Segments are reused, although a snapshot from before is open at each VACUUM.
create(2500);
my @readers = map { $node->background_psql('postgres') } 0, 1;
my @sizes;
foreach my $round (1 .. 24)
{
	sql("UPDATE t SET v = test_point(id + 10000 * $round)");
	$readers[ $round % 2 ]->query_safe('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
	$readers[ 1 - $round % 2 ]->query_safe('COMMIT') if $round > 1;
	push @sizes, sql(q{VACUUM t; SELECT pg_relation_size('t_idx') / 8192});
}
$_->quit foreach @readers;
cmp_ok($sizes[-1], '<=', 1.2 * $sizes[11],
	"overlapping snapshots: the index stops growing: @sizes");

### Splits that fail

# Inserts and VACUUM are canceled at random times. The session stays, and so would its locks.
create(3000);
my $canceled = join(
	"\n",
	map {
		my @timeouts = map { 1 + int(rand($_)) } 30, 8;
		qq{SET statement_timeout = $timeouts[0]; ${\insert(5000)};
		RESET statement_timeout; SELECT FROM hnswc_check('t_idx', true);
		${\insert(500)}; DELETE FROM t WHERE id < (SELECT max(id) - 15000 FROM t);
		SET statement_timeout = $timeouts[1]; VACUUM t;
		RESET statement_timeout; SELECT FROM hnswc_check('t_idx', true);
		DO \$\$ BEGIN ASSERT NOT EXISTS (SELECT FROM pg_locks WHERE locktype = 'tuple'); END \$\$;}
	} 1 .. scaled(15));
# Rarely, PostgreSQL reports a very short timeout as a cancel "due to user request".
is(join('', grep { /ERROR|FATAL/ && !/canceling statement/ } split(/^/, errors_of($canceled))),
	'', 'canceled statements leave no corruption');
is_sound($node, 't', 'after canceled statements');

done_testing();
