# A third row with an equal vector moves an element's second row to a list. VACUUM and hnswc_check()
# see that row, although it moves from a page that they have yet to read to one that they have read,
# or that did not exist when they began. Lists of rows without a vector are safe on a standby.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HeldPage;
use HnswPages;
use HnswTest;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Stopper;
use Test::More;

my $node =
	hnsw_node('primary', 'shared_buffers = 16MB', 'bgwriter_lru_maxpages = 0', 'enable_sort = off');

sub sql { return $node->safe_psql('postgres', $_[0]); }

create_hold_page($node);

# Creates t, whose rows 301 and 302 share an element. Returns its block. With `has_lists`, an
# earlier block has room for further lists.
sub create
{
	my ($has_lists) = @_;
	my $path = sql(
		qq{SET client_min_messages = warning;
		DROP TABLE IF EXISTS t;
		CREATE TABLE t (id int, v vector(2)) WITH (vacuum_truncate = off);
		CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops) WITH (bits = 32);
		INSERT INTO t SELECT -i, '[0,0]' FROM generate_series(1, 3 * $has_lists) i;
		INSERT INTO t SELECT i, ARRAY[least(i, 301), 0] FROM generate_series(1, 302) i;
		CHECKPOINT;
		SELECT pg_relation_filepath('t_idx')});
	my $file = HnswPages->new($node->data_dir . "/$path");
	my ($element) =
		$file->nodes(HnswPages::ELEMENT, HnswPages::LIVE, sub { $file->slot($_[0], 'second') });
	return $file->block_of($element);
}

my $third = q{INSERT INTO t VALUES (303, '[301,0]')};
my $stopper = Stopper->new($node, 't_idx');
foreach my $has_lists (0, 1)
{
	my $name = $has_lists ? 'a list on an earlier page' : 'a list on a new page';
	my $block = create($has_lists);
	my $tid = sql('DELETE FROM t WHERE id = 302 RETURNING ctid');

	$stopper->start('VACUUM (INDEX_CLEANUP on) t', $block);
	sql($third);
	is($stopper->finish, '', "$name: VACUUM ends");
	is(sql(q{INSERT INTO t VALUES (304, '[-500,0]') RETURNING ctid}),
		$tid, "$name: a far row gets the deleted row's TID");
	is(sql(q{SELECT id FROM t ORDER BY v <-> '[301,0]' LIMIT 3}),
		"301\n303\n300", "$name: VACUUM has removed that TID");
	is(rows_match($node, 't', '<->'), '0 missed, 0 too many, 0 twice', "$name: all rows once");

	$block = create($has_lists);
	$stopper->start(q{SELECT heap_rows FROM hnswc_check('t_idx', true, 0)}, $block);
	sql($third);
	is($stopper->finish, 302 + 3 * $has_lists, "$name: the check finds the moved row");
}

# The insert has written its list, but not linked it. VACUUM promotes the second row meanwhile.
my $block = create(1);
my $path = sql(q{DELETE FROM t WHERE id = 301; SELECT pg_relation_filepath('t_idx')});
my ($lists) = HnswPages->new($node->data_dir . "/$path")->pages_of(HnswPages::DUPLICATE);
$stopper->start($third, $lists, $block);
sql('VACUUM (INDEX_CLEANUP on) t');
is($stopper->finish, '', 'an insert whose second row was promoted ends');
is(rows_match($node, 't', '<->'), '0 missed, 0 too many, 0 twice', 'and no row is stored twice');
$stopper->quit;

### A scan on a standby, while replay frees and reuses the lists of rows without a vector

sql(q{DROP TABLE t;
	CREATE TABLE t (id int, k int, v vector(2), pad char(5000) DEFAULT '')
		WITH (vacuum_truncate = off);
	ALTER TABLE t ALTER pad SET STORAGE plain;
	CREATE INDEX t_idx ON t USING hnsw (k, v vector_l2_ops) WITH (m = 4, bits = 32);
	INSERT INTO t SELECT i, 1 FROM generate_series(1, 100) i;
	DELETE FROM t WHERE id BETWEEN 20 AND 80;
	CREATE FUNCTION gated(id int) RETURNS bool LANGUAGE plpgsql IMMUTABLE
		AS 'BEGIN PERFORM pg_advisory_xact_lock_shared(1); RETURN true; END'});
$node->backup('base');
my $standby = PostgreSQL::Test::Cluster->new('standby');
$standby->init_from_backup($node, 'base', has_streaming => 1);
$standby->start;

# The scan waits in its filter, when it has read the key's first list.
my ($gate, $reader) = map { $standby->background_psql('postgres', on_error_stop => 0) } 1, 2;
$gate->query_safe('SELECT pg_advisory_lock(1)');
$reader->query_until(
	qr/started/, qq{\\echo started
	SELECT count(*), count(DISTINCT id) FROM (SELECT id FROM t WHERE k = 1 AND gated(id)
		ORDER BY v <-> '[0,0]' LIMIT 200) s;\n});
$standby->poll_query_until('postgres', 'SELECT count(*) = 1 FROM pg_locks WHERE NOT granted')
	or die 'the scan does not wait';
sql('VACUUM (INDEX_CLEANUP on) t; INSERT INTO t SELECT -i, 2 FROM generate_series(1, 400) i');
$node->wait_for_catchup($standby, 'replay', $node->lsn('write'));
$gate->quit;
is($reader->query('') . $reader->{stderr}, '39|39', 'standby: each row without a vector once');
$reader->quit;

done_testing();
