# The files of demo/cluster split a shard. Whichever step fails, is skipped or comes too early, the
# following steps refuse, and the parent still returns each row exactly once.
use strict;
use warnings;
use FindBin;
use IPC::Run;
use File::Basename;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $demo = "$FindBin::RealBin/../../demo/cluster";

# As in the demo, each server has its socket in a directory with its name.
sub server
{
	my ($name) = @_;
	my $node = PostgreSQL::Test::Cluster->new($name, own_host => 1, port => 5432);
	$node->init;
	$node->append_conf('postgresql.conf',
			  "wal_level = logical\nmax_wal_senders = 5\nmax_prepared_transactions = 2\n"
			. 'wal_retrieve_retry_interval = 100ms');
	$node->start;
	return $node;
}
my ($parent, $old, $new) = map { server($_) } qw(parent shard1 shard2);

sub sql { my ($node, $sql) = @_; return $node->safe_psql('postgres', $sql); }

sub await
{
	my ($node, $condition) = @_;
	$node->poll_query_until('postgres', "SELECT $condition") or BAIL_OUT("never true: $condition");
	return;
}

# Starts a file without psql's option ON_ERROR_STOP. Returns a function that waits for its end, and
# returns its errors, or '' if its exit status is 0.
sub start
{
	my ($node, $file, @options) = @_;
	my @variables = ('-v', 'shards=1', '-v', 'base=' . dirname($node->host), @options);
	my $output = '';
	my $psql =
		IPC::Run::start(
		[ 'psql', '-X', @variables, '-f', "$demo/$file", $node->connstr('postgres') ],
		'>&', \$output);
	return sub { return $psql->finish ? '' : $output };
}

sub run { my @arguments = @_; return start(@arguments)->(); }

# Makes a change through the parent, and in the table that has the expected rows.
sub change
{
	my ($statement) = @_;
	return join '', map { ($statement =~ s/\bitems\b/$_/gr) . ';' } qw(items expected);
}

sub rows_are_intact
{
	my ($when) = @_;
	my $rows = q{SELECT count(*), md5(string_agg(i::text, '' ORDER BY id)) FROM};
	is(sql($parent, "$rows items i"), sql($parent, "$rows expected i"), "$when: no row is lost");
	return;
}

# Checks that the steps after the swap refuse to run.
sub cannot_go_on
{
	my ($when, $reason) = @_;
	like(run($old, 'clean.sql'), $reason // qr/not confirmed the swap/, "$when: clean.sql refuses");
	like(run($parent, 'finish.sql'), qr/still has the moving rows/, "$when: finish.sql refuses");
	rows_are_intact($when);
	return;
}

sub swap_refuses
{
	my ($when, $reason) = @_;
	like(run($parent, 'swap.sql'), $reason, "$when: swap.sql refuses");
	cannot_go_on($when);
	return;
}

is(run($_, 'shard.sql'), '', 'shard.sql') foreach $old, $new;
is(run($parent, 'parent.sql'), '', 'parent.sql');
like(run($old, 'shard.sql'), qr/\A(?:(?!ERROR).)*ERROR[^\n]*\n\z/s, 'shard.sql stops at an error');
like(run($parent, 'parent.sql'), qr/\A(?:(?!ERROR).)*ERROR[^\n]*\n\z/s, 'so does parent.sql');
sql($parent, 'CREATE TABLE expected (LIKE items)');
sql($parent,
	change(
		q{INSERT INTO items SELECT i, 'item', array_fill(i, '{128}') FROM generate_series(1, 200) i}
	));
my $moves = q{satisfies_hash_partition('items'::regclass, 2, 1, id)};
my ($moving, $staying) =
	map { sql($parent, "SELECT min(id) FROM expected WHERE $_") } $moves, "NOT $moves";

sql($old, 'CREATE PUBLICATION given');
like(run($old, 'give.sql'), qr/"given" already exists/, 'give.sql fails at its last statement');
sql($old, 'DROP PUBLICATION given');
is(run($old, 'give.sql'), '', 'and has left nothing behind');
swap_refuses('without take.sql', qr/not completed the initial copy/);

$old->stop;
like(run($new, 'take.sql'), qr/could not connect/, 'take.sql fails if the old shard is down');
$old->start;
sql($new, 'ALTER TABLE items ADD CONSTRAINT obstacle CHECK (id < 100)');
is(run($new, 'take.sql'), '', 'and can be repeated');
$new->wait_for_log(qr/violates check constraint "obstacle"/);
swap_refuses('the initial copy fails', qr/not completed the initial copy/);

# the way back, as in docs/SCALING.md
my ($abandon) = slurp_file("$demo/../../docs/SCALING.md") =~ /`(DROP PUBLICATION given;[^`]*)`/;
sql($new, 'DROP SUBSCRIPTION taken; DROP SCHEMA items_split CASCADE');
cannot_go_on('replication has ended without a swap');
sql($old, $abandon);
rows_are_intact('the split is abandoned');
sql($new, 'ALTER TABLE items DROP CONSTRAINT obstacle');
is(run($old, 'give.sql') . run($new, 'take.sql'), '', 'the split begins again');
await($new, q{bool_and(srsubstate = 'r') FROM pg_subscription_rel});

sql($old, 'UPDATE items_split.state SET modulus = 2');
swap_refuses('another modulus', qr/do not both have modulus 1/);
sql($old, 'UPDATE items_split.state SET modulus = 1');

sql($new, "UPDATE items SET id = -id WHERE id = $moving");
swap_refuses('the new shard has another row', qr/does not have the same rows/);
sql($new, 'UPDATE items SET id = -id WHERE id < 0');

$new->stop;
like(run($parent, 'swap.sql'), qr/could not establish connection/, 'the new shard is down');
$new->start;
cannot_go_on('the new shard was down');

# Starts swap.sql, and returns when it waits for a lock on the parent's table.
sub start_swap
{
	my ($mode) = @_;
	my $swap = start($parent, 'swap.sql');
	await($parent, "count(*) = 1 FROM pg_locks WHERE mode = '$mode' AND NOT granted");
	return $swap;
}

# An update commits while the swap waits for its lock, and does not reach the new shard.
sql($parent, q{BEGIN; LOCK items IN ROW EXCLUSIVE MODE; PREPARE TRANSACTION 'writer'});
my $swap = start_swap('ShareLock');
sql($new, q{BEGIN; LOCK items IN SHARE MODE; PREPARE TRANSACTION 'delay'});
sql($old, "UPDATE items SET title = 'late' WHERE id = $moving");
sql($parent, "UPDATE expected SET title = 'late' WHERE id = $moving; COMMIT PREPARED 'writer'");
like($swap->(), qr/not received all changes/, 'a late update: swap.sql refuses under its lock');
cannot_go_on('a late update');
sql($new, q{COMMIT PREPARED 'delay'});

# The parent crashes after it has compared the rows.
sql($parent, q{BEGIN; LOCK items IN ACCESS SHARE MODE; PREPARE TRANSACTION 'reader'});
$swap = start_swap('AccessExclusiveLock');
$parent->stop('immediate');
isnt($swap->(), '', 'the parent crashes: swap.sql fails');
$parent->start;
cannot_go_on('the parent has crashed');

# The swap commits, but cannot tell the old shard.
$swap = start_swap('AccessExclusiveLock');
$old->stop;
sql($parent, q{COMMIT PREPARED 'reader'});
isnt($swap->(), '', 'the old shard is down at the commit: swap.sql fails');
$old->start;
is(sql($parent, q{SELECT count(*) FROM pg_partition_tree('items') WHERE isleaf}),
	2, 'but the parent has two partitions');
sql($parent, change($_))
	foreach "UPDATE items SET title = 'after the swap' WHERE id % 3 = 0 AND random() < 2",
	'DELETE FROM items WHERE id % 7 = 0',
	q{INSERT INTO items SELECT i, 'new' FROM generate_series(201, 220) i};
cannot_go_on('the swap is not confirmed');
is(run($parent, 'swap.sql'), '', 'swap.sql can be repeated');
cannot_go_on('the subscription exists', qr/replication to the new shard has not ended/);

my $unused = sql($parent, "SELECT min(id) FROM generate_series(1000::int8, 1100) id WHERE $moves");
like(
	($parent->psql('postgres', "UPDATE items SET id = $unused WHERE id = $staying"))[2],
	qr/violates check option/,
	'the parent cannot write a row that clean.sql would delete');

sql($new, 'DROP SUBSCRIPTION taken');
sql($old, "UPDATE items SET title = 'bypass' WHERE id = $moving");
cannot_go_on('a client bypasses the parent', qr/changed on this shard after the swap/);
sql($old, 'UPDATE items_split.state SET fingerprint = (TABLE items_split.fingerprint)');

sql($old, 'ALTER PUBLICATION given RENAME TO other');
cannot_go_on('DROP PUBLICATION fails', qr/publication "given" does not exist/);
is(sql($old, "SELECT count(*) FROM items WHERE id = $moving"), 1, 'and has deleted nothing');
sql($old, 'ALTER PUBLICATION other RENAME TO given');

is(run($old, 'clean.sql', '-v', 'shards=2'), '', 'clean.sql, which ignores another modulus');
rows_are_intact('after clean.sql');
is(run($parent, 'finish.sql'), '', 'finish.sql');
rows_are_intact('after finish.sql');
is( sql($old, 'SELECT count(*) FROM items'),
	sql($parent, "SELECT count(*) FROM expected WHERE NOT $moves"),
	'the old shard has only the rows that stay');
is( sql($_, q{SELECT slot_name FROM pg_replication_slots UNION SELECT pubname FROM pg_publication
		UNION SELECT extname FROM pg_extension WHERE extname = 'dblink'
		UNION SELECT nspname FROM pg_namespace WHERE nspname = 'items_split'
		UNION SELECT relname FROM pg_class WHERE relname ~ '^items_(kept|key)'}),
	'',
	'nothing of the split remains on ' . $_->name) foreach $parent, $old, $new;

done_testing();
