# Rounds of deletes, vacuums and inserts. VACUUM frees space that inserts reuse, so the index stops
# growing. All rows are found, and recall does not decrease.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswPages;
use HnswTest;
use PostgreSQL::Test::Cluster;
use Test::More;

my $rounds = is_exhaustive() ? 40 : 10;
my $rows = is_exhaustive() ? 10000 : 2000;
my $node = hnsw_node('recycle', 'shared_buffers = 64MB');
my $all_once = '0 missed, 0 too many, 0 twice';

# Each page has slots that were freed before a snapshot, and others that were freed after it. Only
# the first are reused. After the snapshot has ended, VACUUM offers the others again.
my $reader = $node->background_psql('postgres');

# Inserts rows, and returns the number of free elements.
sub free_after_insert
{
	my ($first, $last) = @_;
	my $path = $node->safe_psql(
		'postgres', qq{
		INSERT INTO mixed SELECT i, test_vector(i, 32) FROM generate_series($first, $last) i;
		CHECKPOINT; SELECT pg_relation_filepath('mixed_idx')});
	my $file = HnswPages->new($node->data_dir . "/$path");
	return scalar $file->nodes(HnswPages::ELEMENT, HnswPages::FREE);
}

$node->safe_psql(
	'postgres', q{
	CREATE TABLE mixed AS SELECT id, test_vector(id, 32)::vector(32) AS v
		FROM generate_series(1, 600) id;
	CREATE INDEX mixed_idx ON mixed USING hnsw (v vector_l2_ops);
	DELETE FROM mixed WHERE id % 3 = 0; VACUUM mixed; DELETE FROM mixed WHERE id % 3 = 1});
$reader->query_safe('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
$node->safe_psql('postgres', 'VACUUM mixed');
is(free_after_insert(1001, 1500), 200, 'a snapshot protects only the slots freed after it');
$reader->query_safe('COMMIT');
$reader->quit;
$node->safe_psql('postgres', 'VACUUM mixed');
is(free_after_insert(2001, 2300), 0, 'these are reused after the next VACUUM');
is(rows_match($node, 'mixed', '<->'), $all_once, 'afterwards: all rows are found once');

# With feedback, the first transaction after VACUUM does not reuse slots, even if the standby's
# snapshots are as new as they can be. The WAL sender or a replication slot reports them.
$node->backup('base');
my $standby = PostgreSQL::Test::Cluster->new('standby');
$standby->init_from_backup($node, 'base', has_streaming => 1);
$standby->append_conf('postgresql.conf',
	"hot_standby_feedback = on\nwal_receiver_status_interval = 1");
$standby->start;
foreach my $xmin ('backend_xmin FROM pg_stat_replication', 'xmin FROM pg_replication_slots')
{
	my $load = 'INSERT INTO fed SELECT ARRAY[i, 0] FROM generate_series(1, 20) i';
	my $free = q{SELECT details['free'] FROM hnswc_check('fed_idx', true)};
	if ($xmin =~ /slots/)
	{
		$node->safe_psql('postgres', q{SELECT pg_create_physical_replication_slot('feedback')});
		$standby->append_conf('postgresql.conf', 'primary_slot_name = feedback');
		$standby->restart;
	}
	$node->safe_psql(
		'postgres', "CREATE TABLE fed (v vector(2)) WITH (vacuum_truncate = off);
		CREATE INDEX fed_idx ON fed USING hnsw (v vector_l2_ops); $load; DELETE FROM fed");
	$node->poll_query_until('postgres',
		"SELECT pg_snapshot_xmax(pg_current_snapshot())::xid = $xmin")
		or die 'no feedback';
	my ($before, $after) = split /\n/,
		$node->safe_psql('postgres', "VACUUM fed; $free; $load; $free; DROP TABLE fed");
	ok($before >= 20 && $after == $before, "$xmin: $after of $before slots stay free");
}
$standby->stop;
$node->poll_query_until('postgres', 'SELECT NOT active FROM pg_replication_slots')
	or die 'the slot stays active';
$node->safe_psql('postgres', q{SELECT pg_drop_replication_slot('feedback')});

# A query in another database does not keep the space from being reused.
sub query_elsewhere
{
	my ($server) = @_;
	my $query = IPC::Run::start(
		[ 'psql', '-X', '-c', 'SELECT pg_sleep(3600)', $server->connstr('template1') ],
		'>', '/dev/null', '2>', '/dev/null');
	$server->poll_query_until(
		'postgres',
		q{SELECT count(*) = 1 FROM pg_stat_activity
			WHERE datname = 'template1' AND backend_xmin IS NOT NULL}
	) or die 'the query does not start';
	return $query;
}

my $other = query_elsewhere($node);

# Nor does it matter when a session has first used the index.
my $fill = 'INSERT INTO kept SELECT test_vector(i, 32) FROM generate_series(1, 1000) i';
my $kept_size = q{SELECT pg_relation_size('kept_idx')};
my $refill = "$fill; $kept_size; DELETE FROM kept; VACUUM kept; $fill; $kept_size";

sub keeps_size
{
	my ($output, $name) = @_;
	my ($before, $after) = split /\n/, $output;
	return cmp_ok($after, '<', 1.1 * $before, "$name: the session reuses space");
}

foreach my $kind ('TEMP TABLE', 'TABLE')
{
	keeps_size(
		$node->safe_psql(
			'postgres', "BEGIN; CREATE $kind kept (v vector(32));
			CREATE INDEX kept_idx ON kept USING hnsw (v vector_l2_ops); COMMIT; $refill"),
		"CREATE $kind with its index in one transaction");
}

$node->safe_psql('postgres', 'TRUNCATE kept');
$node->backup('kept');
my $promoted = PostgreSQL::Test::Cluster->new('promoted');
$promoted->init_from_backup($node, 'kept', has_streaming => 1);
$promoted->start;
my $survivor = $promoted->background_psql('postgres');
$survivor->query_safe(q{SELECT hnswc_check('kept_idx')});
$promoted->promote;
my $elsewhere = query_elsewhere($promoted);
keeps_size($survivor->query_safe($refill), 'an index that was opened during recovery');
$survivor->quit;
$elsewhere->kill_kill;
$promoted->stop;

# A fifth of the rows repeats vectors of the same round, so lists of duplicates are created and
# removed, too.
my $next = 0;

sub dims_of { return $_[0] eq 'one_bit' ? 256 : 32; }

# ivfflat gets so many rows that computing each vector would take most of the time. Its vectors are
# used again after about three rounds.
my $stored = 6 * $rows + 700;
$node->safe_psql(
	'postgres', qq{
	CREATE TABLE stored (n int PRIMARY KEY, v vector);
	INSERT INTO stored SELECT n, test_vector(n, 32) FROM generate_series(0, $stored - 1) n});

# Inserts rows, in `pieces` transactions.
sub load_rows
{
	my ($table, $count, $pieces) = @_;
	my $dims = dims_of($table);
	my $piece = $count / $pieces;
	my $inserts = '';
	foreach (1 .. $pieces)
	{
		my $n = "$next + i - CASE WHEN i % 5 = 0 THEN i / 2 % 7 ELSE 0 END";
		my $vector =
			$table =~ /^lists/
			? "(SELECT v FROM stored WHERE n = ($n) % $stored)"
			: "test_vector($n, $dims)";
		$inserts .=
			"INSERT INTO $table SELECT $next + i, $vector FROM generate_series(1, $piece) i;";
		$next += $piece;
	}
	$node->safe_psql('postgres', $inserts);
	return;
}

sub size_of
{
	my ($index) = @_;
	return $node->safe_psql('postgres', "SELECT pg_relation_size('$index')");
}

foreach my $case (
	[ 'plain', '' ],
	[ 'coarse', "WITH (bits = 4, rerank = index)" ],
	[ 'bare', "WITH (rerank = table, m = 6)" ],
	[ 'one_bit', 'WITH (m = 8, ef_construction = 32)' ],
	[ 'lists', 'WITH (lists = 10)', 'ivfflat' ],
	[ 'lists_with_vectors', 'WITH (lists = 10, rerank = index)', 'ivfflat' ])
{
	my ($table, $with, $method) = (@$case, 'hnsw');
	my $rows = $rows * ($method eq 'ivfflat' ? 2 : 1);
	# the leaves of ivfflat are renewed, beside the old ones, after they got twice their rows
	my $batch = $rows / ($method eq 'ivfflat' ? 1 : 5);
	# the size at which ivfflat settles depends on its first renewals, one in every few rounds
	my $rounds = $rounds * ($method eq 'ivfflat' ? 2 : 1);
	my @sizes;

	$node->safe_psql('postgres',
		"CREATE UNLOGGED TABLE $table (id int, v vector(${\dims_of($table)}))");
	load_rows($table, $rows, 1);
	$node->safe_psql('postgres',
		"CREATE INDEX ${table}_idx ON $table USING $method (v vector_l2_ops) $with");
	foreach my $round (1 .. $rounds)
	{
		$node->safe_psql(
			'postgres', qq{
			DELETE FROM $table
				WHERE id IN (SELECT id FROM $table ORDER BY hashint4(id + $round) LIMIT $batch);
			VACUUM $table});
		# in one transaction, which can reuse what earlier rounds have freed, or in several
		load_rows($table, $batch, $round % 2 ? 1 : 4);
		push @sizes, size_of("${table}_idx");
	}
	is($node->safe_psql('postgres', "SELECT count(*) FROM $table"),
		$rows, "$table: the number of rows is the same in each round");
	# one segment is 5 % of such a small ivfflat index
	cmp_ok(
		$sizes[-1], '<=',
		($method eq 'ivfflat' ? 1.1 : 1.03) * $sizes[ $rounds / 2 - 1 ],
		"$table: the index stops growing: @sizes");
	# the size of an ivfflat index includes the segments of the leaves that were replaced last
	cmp_ok(
		$sizes[-1], '<=',
		($method eq 'ivfflat' ? 2 : 1.75) * $sizes[0],
		"$table: the index is not much larger than necessary");
	is(rows_match($node, $table, '<->'), $all_once, "$table: all rows are found once");

	my $found = recall($node, $table, '<->', probes => 3);
	$node->safe_psql('postgres', "REINDEX INDEX ${table}_idx");
	my $fresh = recall($node, $table, '<->', probes => 3);
	cmp_ok($found, '>=', $fresh - 0.02, "$table: recall $found, of a new index $fresh");
}

# An index from which all rows were deleted is filled again without growing.
load_rows('plain', $rows, 1);
my $size = size_of('plain_idx');
foreach my $round (1 .. 3)
{
	$node->safe_psql('postgres', 'DELETE FROM plain');
	$node->safe_psql('postgres', 'VACUUM plain');
	is( $node->safe_psql(
			'postgres',
			'SET enable_seqscan = off;
				SELECT count(*) FROM (SELECT id FROM plain ORDER BY v <-> test_vector(1, 32)) s'
		),
		'0',
		"round $round: an index without rows returns nothing");
	load_rows('plain', 2 * $rows, 1);
	is(rows_match($node, 'plain', '<->'), $all_once, "round $round: all rows are found once");
}
cmp_ok(size_of('plain_idx'), '<=', 1.1 * $size, "the index has not grown: $size");

# Statistics
is($node->safe_psql('postgres', "SELECT reltuples FROM pg_class WHERE relname = 'plain_idx'"),
	'0', 'VACUUM counts the rows');
$node->safe_psql('postgres', 'VACUUM plain');
is($node->safe_psql('postgres', "SELECT reltuples FROM pg_class WHERE relname = 'plain_idx'"),
	2 * $rows, 'a VACUUM without dead rows counts the rows');

# The first transaction after VACUUM reuses the space, unless an older snapshot exists.
foreach my $case ([ 'hnsw', 0 ], [ 'ivfflat', 0 ], [ 'hnsw', 1 ])
{
	my ($method, $has_snapshot) = @$case;
	my $load = 'INSERT INTO reload SELECT * FROM stored WHERE n BETWEEN 1 AND 3000';
	my $session = $node->background_psql('postgres');

	$node->safe_psql(
		'postgres', qq{
		CREATE TABLE reload (id int, v vector(32)) WITH (vacuum_truncate = off);
		CREATE INDEX reload_idx ON reload USING $method (v vector_l2_ops);
		$load; DELETE FROM reload});
	$size = size_of('reload_idx');
	$session->query_safe('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1') if $has_snapshot;
	$node->safe_psql('postgres', "VACUUM reload; $load");
	cmp_ok(
		size_of('reload_idx') / $size,
		$has_snapshot ? '>' : '<',
		$has_snapshot ? 1.7 : 1.1,
		"$method: growth by a reload, with $has_snapshot older snapshots");
	$session->quit;
	$node->safe_psql('postgres', 'DROP TABLE reload');
}

$other->kill_kill;
done_testing();
