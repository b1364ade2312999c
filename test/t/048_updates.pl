# UPDATEs of other columns that are not HOT. The new version of a row becomes a duplicate of the old
# one, and VACUUM promotes it to the element's own row. Scans return each row once meanwhile, also
# on a standby, where replay reuses the slots whose addresses they hold.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $primary = hnsw_node('primary', 'shared_buffers = 16MB', 'enable_sort = off');

sub sql { return $primary->safe_psql('postgres', $_[0]); }

# Creates the table t. Its index on n prevents HOT updates.
sub create
{
	my ($rows, $index) = @_;
	sql(qq{SET client_min_messages = warning;
		DROP TABLE IF EXISTS t;
		CREATE TABLE t AS
			SELECT id, 0 AS n, test_vector(id, 32)::vector(32) AS v
			FROM generate_series(1, $rows) id;
		CREATE INDEX ON t (n);
		CREATE INDEX t_idx ON t USING hnsw $index});
	return;
}

my $vacuum = 'VACUUM (INDEX_CLEANUP on, TRUNCATE off) t';
my $by_distance = 'SELECT id FROM t WHERE n >= 0 ORDER BY v <-> test_vector(0, 32)';
my @indexes = ('(v vector_l2_ops) WITH (rerank = table)', '(v vector_l2_ops)');

### The old version's element is found without a search, or else with a short one

# Returns the number of buffers that a statement reads for 200 rows.
sub buffers_of
{
	my ($statement) = @_;
	my $plan = sql("BEGIN; EXPLAIN (ANALYZE, BUFFERS) $statement WHERE id <= 200; ABORT");
	sql($vacuum);
	return $plan =~ /Buffers: shared hit=(\d+)/ ? $1 : die $plan;
}

create(5000, '(v vector_l2_ops) WITH (ef_construction = 128)');
my $update_of_n = buffers_of('UPDATE t SET n = 1, v = v');
my $equal_vector = buffers_of('INSERT INTO t SELECT * FROM t');
my $new_vector = buffers_of('UPDATE t SET n = 1, v = test_vector(-id, 32)');
note "buffers: $update_of_n, $equal_vector, $new_vector";
cmp_ok($equal_vector, '<', $new_vector / 3, 'an insert stops when it finds an equal vector');
cmp_ok($update_of_n, '<', $equal_vector / 5, 'an UPDATE does not search');

### Only equal vectors are duplicates

# Estimated distances cannot tell the last two rows apart: only their copies, or their exact codes.
is( sql(qq{BEGIN; CREATE TABLE near AS SELECT '[3,1]'::vector(2) AS v;
		CREATE INDEX near_idx ON near USING hnsw (v vector_l2_ops) WITH ($_);
		INSERT INTO near VALUES ('[0,2]'), ('[1e-30,2]');
		SELECT details['elements'] FROM hnswc_check('near_idx')}),
	3,
	"$_: a tiny difference makes a new element") foreach 'rerank = index', 'bits = 32';

### The index keeps its size

foreach my $index (@indexes)
{
	create(2000, $index);
	my $size = sql(q{SELECT pg_relation_size('t_idx')});
	sql("UPDATE t SET n = 0; $vacuum;" x 3);
	cmp_ok(sql(q{SELECT pg_relation_size('t_idx')}), '<=', 1.1 * $size, "$index: all rows at once");
	# two updates need a list
	sql(join ';', map { "UPDATE t SET n = 1 WHERE id % 20 = $_;" x 2 . $vacuum } 0 .. 19);
	cmp_ok(sql(q{SELECT pg_relation_size('t_idx')}), '<=', 1.15 * $size, "$index: size");
	is(sql(q{SELECT details['elements'], details['duplicates'] FROM hnswc_check('t_idx', true)}),
		'2000|0', "$index: all rows are elements");
	is(sql("SELECT count(*) FROM ($by_distance) s JOIN t USING (id) WHERE n = 1"),
		2000, "$index: all rows are found");
}

### Cursors that have read elements before the promotion, and read their lists afterwards

# Opens a cursor when all rows are duplicates of dead versions. Returns the session and a row.
sub open_cursor
{
	my ($node, $query) = @_;
	my $session = $node->background_psql('postgres', on_error_stop => 0);
	return ($session, $session->query_safe("BEGIN; SET LOCAL hnsw.iterative_scan = relaxed_order;
		DECLARE c CURSOR FOR $query; FETCH c"));
}

# A filter, or a single FETCH of the rest, would let the cursor find lost rows again in another way.
foreach my $case ([ 'table', 1 ], [ 'table', 2 ], [ 'index', 1 ], [ 'index', 2 ])
{
	my ($rerank, $updates) = @$case;
	my $index = "rerank = $rerank, $updates updates";
	create(300, "(v vector_l2_ops) WITH (rerank = $rerank)");
	sql('UPDATE t SET n = 1;' x $updates);
	my ($session, $first) = open_cursor($primary, $by_distance =~ s/WHERE n >= 0//r);
	sql($vacuum);
	is( sql(q{SELECT details['duplicates']
		FROM hnswc_check('t_idx')}),
		0,
		"$index: rows are promoted");
	# this could reuse the freed lists, if it were not for the cursor
	sql('SELECT txid_current();' . 'UPDATE t SET n = 2;' x 2);
	is_deeply(
		[ sort { $a <=> $b } $first, split /\n/, $session->query_safe('FETCH 3 c; FETCH ALL c') ],
		[ 1 .. 300 ],
		"$index: a cursor returns each row once");
	$session->quit;
}

### Scans and checks during updates and promotions

create(100, '(v vector_l2_ops)');
$primary->pgbench(
	'-n -c 3 -T ' . scaled(3),
	0,
	[qr/processed/],
	[qr/\A(?!.*error)/si],
	'each scan returns each row once',
	{
		'048_update@3' => qq{SELECT pg_advisory_lock(1);
			UPDATE t SET n = n + 1 WHERE random() < 0.3;
			UPDATE t SET n = n + 1 WHERE random() < 0.3;
			SELECT pg_advisory_unlock(1);
			$vacuum},
		'048_scan@6' => qq{SELECT 1 / (count(*) = 100 AND count(DISTINCT id) = 100)::int
			FROM ($by_distance) s},
		'048_check@1' => q{SELECT hnswc_check('t_idx', true)}
	});

### A standby finds a promoted row, also if its list was reused by the same element

create(2, '(v vector_l2_ops)');
$primary->backup('base');
my $standby = PostgreSQL::Test::Cluster->new('standby');
$standby->init_from_backup($primary, 'base', has_streaming => 1);
$standby->start;

# After pg_switch_wal(), replay would reach the insert position only with the next record.
sub catch_up { return $primary->wait_for_catchup($standby, 'replay', $primary->lsn('write')); }

# The second row of the cursor is updated. The table's page for its old version is not the one that
# the cursor has pinned, so replay does not wait.
my $second = sql("$by_distance OFFSET 1");
my $two_updates = 'BEGIN;' . "UPDATE t SET n = n + 1 WHERE id = $second;" x 2 . 'COMMIT;';
sql(qq{ALTER TABLE t ADD pad char(5000), ALTER pad SET STORAGE plain;
	UPDATE t SET pad = ''; VACUUM FULL t; $two_updates});
foreach my $reuse (0, 1)
{
	catch_up();
	my ($session, $first) = open_cursor($standby, $by_distance);
	sql($vacuum);
	sql($two_updates) if $reuse;
	sql('SELECT pg_switch_wal()');
	catch_up();
	my $rest = $session->query('FETCH ALL c');
	is($rest . $session->{stderr}, $second, "standby: a promoted row is found, $reuse reuses");
	$session->quit;
	sql($two_updates);
}

### Cursors on a standby, while replay reuses the slots that they are about to read

# Creates t with an index, and makes a change that leaves dead rows. `vector` is the seed of the row
# `id`. Each row has a page of its own, so replay need not wait for a page that a cursor has pinned.
sub create_wide
{
	my ($rows, $vector, $index, $change) = @_;
	sql(qq{DROP TABLE t;
		CREATE TABLE t (id int, k int DEFAULT 1, v vector(32), pad char(5000) DEFAULT '');
		ALTER TABLE t ALTER pad SET STORAGE plain;
		CREATE INDEX t_idx ON t USING hnsw $index;
		INSERT INTO t (id, v) SELECT id, test_vector($vector, 32) FROM generate_series(1, $rows) id;
		$change});
	catch_up();
	return;
}

# Frees the slots of dead rows, and reuses them for rows with this key and this seed of the vector.
sub reuse_slots
{
	my ($key, $vector) = @_;
	sql(qq{$vacuum; INSERT INTO t (id, k, v)
		SELECT -id, $key, test_vector($vector, 32) FROM generate_series(300, 1, -1) id});
	catch_up();
	return;
}

my $plain = '(v vector_l2_ops) WITH (m = 4, rerank = index)';
my $keyed = '(k, v vector_l2_ops) WITH (m = 4)';
my $near = 'SELECT id FROM t ORDER BY v <-> test_vector(0, 32)';
my $near_in_key = $near =~ s/ORDER/WHERE k = 1 ORDER/r;
# without a query vector, a scan reads the list of a key piece by piece
my $all_in_key = 'SELECT id FROM t WHERE k = 1 ORDER BY v <-> (SELECT NULL::vector)';
my $update = 'UPDATE t SET k = 1;';
my $middle = 'DELETE FROM t WHERE id BETWEEN 30 AND 70';
my $all_but_last = 'DELETE FROM t WHERE id < 100';
my $most = 'DELETE FROM t WHERE id % 8 <> 1';
# A piece has as many elements as a page, 63. The first one ends with row 190, which the guard
# against cycles remembers. The key's first new row gets the slot of 189, and leads there.
my $around_190 = 'DELETE FROM t WHERE id = 189 OR id > 190';
my $late_key = 'CASE WHEN id > 238 THEN 2 ELSE 1 END';

# name, query, arguments of create_wide(), arguments of reuse_slots()
foreach my $case (
	[ 'promoted second rows', $near, [ 60, 'id', $plain, $update ], [ 1, 'id' ] ],
	[ 'promoted rows', $near, [ 60, 'id', $plain, $update x 2 ], [ 1, 'id' ] ],
	[ 'emptied lists, other element', $near, [ 100, 1, $plain, $middle ], [ 1, 2 ] ],
	[ 'emptied lists, same element', $near, [ 100, 1, $plain, $middle ], [ 1, 1 ] ],
	[ 'a returned row is promoted', $near, [ 100, 1, $plain, $all_but_last ], [ 1, 1 ] ],
	[ 'newest element, other key', $near_in_key, [ 100, 'id', $keyed, $most ], [ 2, 'id' ] ],
	[ 'older elements, other key', $all_in_key, [ 300, 'id', $keyed, $most ], [ 2, 'id' ] ],
	[ 'an apparent cycle', $all_in_key, [ 252, 'id', $keyed, $around_190 ], [ $late_key, '-id' ] ])
{
	my ($name, $query, $table, $reuse) = @$case;
	create_wide(@$table);
	my $session = $standby->background_psql('postgres', on_error_stop => 0);
	$session->query_safe('SET hnsw.iterative_scan = relaxed_order; SET enable_seqscan = off');
	# the order shows rows that only the full index scan at the end has found
	my $as_text = sub { join ' ', $query eq $all_in_key ? sort @_ : @_ };
	my @rows = split /\n/, $session->query_safe(
		"BEGIN; SET LOCAL hnsw.iterative_scan = relaxed_order; $query");
	# each cursor stops after another number of rows
	my @stops = grep { $_ % 3 == 1 } 1 .. @rows;
	my %head =
		map { $_ => $session->query_safe("DECLARE c$_ CURSOR FOR $query; FETCH $_ c$_") } @stops;
	reuse_slots(@$reuse);
	my @wrong = grep {
		$as_text->(split ' ', "$head{$_} " . $session->query("FETCH ALL c$_")) ne $as_text->(@rows)
	} @stops;
	is("@wrong" . $session->{stderr}, '', "standby, $name: cursors return each row once");
	$session->quit;
}

# hnswc_check() waits in the index's expression, after it has noted the list of each row.
sql(q{CREATE FUNCTION gated(v vector) RETURNS vector LANGUAGE plpgsql IMMUTABLE
	AS 'BEGIN PERFORM pg_advisory_xact_lock_shared(1); RETURN v; END'});
create_wide(60, 'id', '((gated(v)::vector(32)) vector_l2_ops)', $update x 2);
my ($gate, $checker) = map { $standby->background_psql('postgres', on_error_stop => 0) } 1, 2;
$gate->query_safe('SELECT pg_advisory_lock(1)');
$checker->query_until(qr/started/,
	"\\echo started\nSELECT 'sound' FROM hnswc_check('t_idx', true);\n");
$standby->poll_query_until('postgres', 'SELECT count(*) = 1 FROM pg_locks WHERE NOT granted')
	or die 'the check does not wait';
reuse_slots(1, 'id');
$gate->quit;
is($checker->query('') . $checker->{stderr}, 'sound', 'standby: a check passes over reused lists');
$checker->quit;

done_testing();
