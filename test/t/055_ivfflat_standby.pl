# Splits and merges of ivfflat on a standby. The index is sound after each WAL record, so also after
# a crash at any time. Scans return each row once, and replay respects their snapshots.
# Replay compares each page with the primary's, so it fails after a change that was not logged.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use IvfflatTest;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $primary = ivfflat_node(
	'primary',
	'shared_buffers = 16MB',
	'wal_consistency_checking = generic',
	'wal_keep_size = 1GB',
	'max_standby_streaming_delay = -1');

sub sql { return $primary->safe_psql('postgres', $_[0]); }

sub insert
{
	my ($first, $last) = @_;
	return "INSERT INTO t SELECT i, test_point(i) FROM generate_series($first, $last) i";
}

sql(qq{CREATE EXTENSION pg_walinspect;
	CREATE TABLE t (id int, v vector(2)) WITH (vacuum_truncate = off);
	CREATE INDEX t_idx ON t USING ivfflat (v) INCLUDE (id) WITH (rerank = index);
	CREATE INDEX t_keys ON t USING ivfflat (id, v vector_cosine_ops)});
$primary->backup('base');
my $standby = PostgreSQL::Test::Cluster->new('standby');
$standby->init_from_backup($primary, 'base', has_streaming => 1);

### Replay stops within changes of the tree

# The first row, a split of the root, splits with siblings, merges, and the removal of all lists.
my $start = $primary->lsn('insert');
sql(insert(1, 1500) . '; DELETE FROM t WHERE id > 200; VACUUM t; DELETE FROM t; VACUUM t');
sql(insert(1, 3000));
my $end = $primary->lsn('flush');

# All steps that move a segment change the meta page and another one.
my $nodes = sql(q{SELECT pg_relation_filenode('t_idx'), pg_relation_filenode('t_keys')});
my @steps = split /\n/, sql(
	qq{SELECT start_lsn FROM pg_get_wal_records_info('$start', '$end')
	WHERE block_ref ~ '/($nodes) fork main blk 0\\M' AND block_ref ~ 'blkref #1'
	ORDER BY start_lsn});
cmp_ok(scalar(@steps), '>', 100, 'the WAL has steps of splits and merges');
foreach my $lsn (grep { rand(@steps) < scaled(12) } @steps)
{
	$standby->append_conf('postgresql.conf', "recovery_target_lsn = '$lsn'");
	$standby->start;
	$standby->poll_query_until('postgres', q{SELECT pg_get_wal_replay_pause_state() = 'paused'})
		or die 'replay does not reach its target';
	is( $standby->safe_psql(
			'postgres', q{SET enable_sort = off;
			SELECT heap_rows = (SELECT count(*) FROM (SELECT FROM t ORDER BY v <-> '[0,0]') s)
			FROM hnswc_check('t_idx', true);
			SELECT heap_rows = (SELECT count(*)
				FROM (SELECT FROM t WHERE id > 0 ORDER BY v <=> '[1,1]') s)
			FROM hnswc_check('t_keys', true)}),
		"t\nt",
		"the indexes are sound at $lsn");
	$standby->stop;
}
$standby->append_conf('postgresql.conf', "recovery_target_lsn = ''");
$standby->start;

sub catch_up { return $primary->wait_for_catchup($standby, 'replay', $primary->lsn('write')); }

### Scans during replay

my $cursor = $standby->background_psql('postgres');

# Opens a cursor on the standby, and returns its first row.
sub open_cursor
{
	catch_up();
	return $cursor->query_safe(
		q{BEGIN; SET enable_sort = off; SET ivfflat.iterative_scan = relaxed_order;
		DECLARE c CURSOR FOR SELECT id FROM t ORDER BY v <-> '[0.5,0.5]'; FETCH c});
}

# Splits cause no conflict, although they reuse the segments of the cursor's leaves.
my @fetched = open_cursor();
my @in_range = $cursor->query_safe(
	q{DECLARE k CURSOR FOR SELECT id FROM t WHERE id > 1000 ORDER BY v <=> '[1,1]' LIMIT 3000;
	FETCH k});
foreach my $round (1 .. 3)
{
	sql(insert(3000 * $round + 1, 3000 * $round + 3000) =~ s/SELECT i,/SELECT i % 3000 + 1,/r);
	catch_up();
	push @fetched, split /\n/, $cursor->query_safe('FETCH 500 FROM c');
	push @in_range, split /\n/, $cursor->query_safe('FETCH 500 FROM k');
}
push @in_range, split /\n/, $cursor->query_safe('FETCH ALL FROM k');
is_deeply([ sort { $a <=> $b } @in_range ], [ 1001 .. 3000 ], 'a range of keys has each row once');
push @fetched, split /\n/, $cursor->query_safe('FETCH ALL FROM c; COMMIT');
is_deeply([ sort { $a <=> $b } @fetched ], [ 1 .. 3000 ], 'a cursor has each row once');

# A split keeps the dead rows that the cursor still sees, even if a scan has marked them, and
# aborted ones. The table's pages have so much free space that they are not pruned, which would
# cause a conflict.
sql(qq{TRUNCATE t; ALTER TABLE t SET (fillfactor = 50); ${\insert(1, 500)};
	ALTER TABLE t SET (fillfactor = 100)});
@fetched = open_cursor();
sql(q{DELETE FROM t WHERE id <= 400; SET enable_sort = off; SELECT FROM t ORDER BY v <-> '[0,0]'});
sql('BEGIN; ' . insert(501, 501) . '; ROLLBACK; ' . insert(502, 520));
$end = $primary->lsn('write');
my $waits = q{EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'RecoveryConflictSnapshot')};
$standby->poll_query_until('postgres', "SELECT pg_last_wal_replay_lsn() >= '$end' OR $waits");
is(sql(q{SELECT index_rows, details['upper_nodes']::int > 1 FROM hnswc_check('t_idx')}),
	'520|t', 'a split keeps dead rows');
is($standby->safe_psql('postgres', "SELECT $waits"), 'f', 'replay does not wait for the scan');
push @fetched, split /\n/, $cursor->query_safe('FETCH ALL FROM c; COMMIT');
is_deeply([ sort { $a <=> $b } @fetched ], [ 1 .. 500 ], 'this scan has each row once');
$cursor->quit;

# The second VACUUM only clears bits, and replaces no leaf. It does not wait until its WAL is
# written, but the switch does.
sql('VACUUM t; DELETE FROM t WHERE id <= 410; VACUUM t; SELECT pg_switch_wal()');
catch_up();
$standby->promote;
is($standby->safe_psql('postgres', q{SELECT index_rows FROM hnswc_check('t_idx')}),
	109, 'the standby has lost the rows that VACUUM has removed');
$standby->safe_psql('postgres', insert(1001, 3000));
is_sound($standby, 't', 'after the promotion');
$standby->safe_psql('postgres', 'DROP INDEX t_idx; ALTER INDEX t_keys RENAME TO t_idx');
is_sound($standby, 't', 'with a key column', op => '<=>', where => 'id > 450');

done_testing();
