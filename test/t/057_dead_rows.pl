# Scans mark dead rows in the index, and later scans do not read them from the table. The marks hide
# no row that is visible: to an old snapshot, on a standby, or after its TID or slot was reused.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HeldPage;
use HnswPages;
use HnswTest;
use InvertedTest;
use IvfflatTest;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $primary = ivfflat_node(
	'primary',
	'--data-checksums',
	'enable_seqscan = off',
	'enable_sort = off',
	'bgwriter_lru_maxpages = 0',
	'wal_keep_size = 1GB',
	'max_standby_streaming_delay = -1');
$primary->backup('base');
my $standby = PostgreSQL::Test::Cluster->new('standby');
$standby->init_from_backup($primary, 'base', has_streaming => 1);
$standby->start;

sub sql { return $primary->safe_psql('postgres', $_[0]); }

sub catch_up { return $primary->wait_for_catchup($standby, 'replay', $primary->lsn('write')); }

# Each table has one of these indexes.
my %indexes = (
	graph => 'hnsw (v vector_l2_ops) WITH (rerank = index)',
	graph_table => 'hnsw (v vector_l2_ops) WITH (rerank = table)',
	graph_exact => 'hnsw (v vector_l2_ops) WITH (bits = 32)',
	lists => 'ivfflat (v)',
	lists_index => 'ivfflat (v) WITH (rerank = index)',
	lists_keys => 'ivfflat (id, v)',
	terms => 'inverted ((v::sparsevec(2)) sparsevec_cosine_ops)');
my @tables = sort keys %indexes;

sub operator_of { return $_[0] eq 'terms' ? '::sparsevec(2) <=>' : '<->'; }
sub order_of { return "ORDER BY v ${\operator_of($_[0])} '[0.5,0.5]'::vector"; }
sub condition_of { return $_[0] eq 'lists_keys' ? 'id > 0' : 'true'; }

# Pages have so much free space that they are not pruned, which would be a conflict with recovery.
sql(qq{CREATE TABLE $_ (id int, hits int, v vector(2))
		WITH (fillfactor = 50, vacuum_truncate = off);
	INSERT INTO $_ SELECT i, 0, test_point(i) FROM generate_series(1, 1000) i;
	ALTER TABLE $_ SET (fillfactor = 100);
	CREATE INDEX ON $_ (hits);
	CREATE INDEX ${_}_idx ON $_ USING $indexes{$_};
	ANALYZE $_}) foreach @tables;

sub nearest
{
	my ($table, $limit, $filter) = @_;
	$filter //= condition_of($table);
	return "ARRAY(SELECT id FROM $table WHERE $filter ${\order_of($table)} LIMIT $limit)";
}

sub has_all_rows
{
	my ($node, $table, $name) = @_;
	is( rows_match($node, $table, operator_of($table), condition_of($table)),
		'0 missed, 0 too many, 0 twice',
		"$table: $name");
	return;
}

### Snapshots that still see the rows

my $count = join(' + ', map { 'cardinality(' . nearest($_, 5000) . ')' } @tables);
my $begin = "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT $count";
catch_up();
my $old = $primary->background_psql('postgres');
my $remote = $standby->background_psql('postgres');
$_->query_safe($begin) foreach $old, $remote;
sql("DELETE FROM $_ WHERE id % 2 = 0") foreach @tables;
is(sql("SELECT $count"), 500 * @tables, 'a new snapshot does not see deleted rows');
is($old->query_safe("SELECT $count; COMMIT"), 1000 * @tables, 'an old snapshot still sees them');
my $start = $primary->lsn('insert');
is(sql("SELECT $count"), 500 * @tables, 'a scan marks them when it has ended');
cmp_ok(
	sql("SELECT pg_current_wal_insert_lsn() - '$start'"),
	'>',
	500 * @tables * 24,
	'marks are logged');
sql('SELECT pg_switch_wal()');
catch_up();
is( $remote->query_safe("SELECT $count; COMMIT"),
	1000 * @tables,
	'a snapshot on the standby ignores marks');
has_all_rows($primary, $_, 'with marks') foreach @tables;

### An inverted index replaces the pages that have marks, while a standby has a cursor

# The table has one page, which keeps so much free space that it is not pruned.
create_sparse_functions($primary);
my $terms = 'test_terms(id, n, 1200)::sparsevec(1200)';
my $merged = "SELECT id FROM merged ORDER BY $terms <#> '{99:1}/1200'";
sql(qq{CREATE TABLE merged (id int, n int);
	CREATE INDEX merged_idx ON merged USING inverted (($terms));
	INSERT INTO merged SELECT generate_series(1, 120), 126});
my $rows = sql($merged);
catch_up();
my $fetched = $remote->query_safe("BEGIN; DECLARE c CURSOR FOR $merged; FETCH c");
sql("DELETE FROM merged WHERE id % 2 = 0; $merged");
my $old_file = inverted_file($primary, 'merged_idx');
sql('INSERT INTO merged SELECT generate_series(201, 250), 1017');
my $file = inverted_file($primary, 'merged_idx');
my @reused = grep { $file->part($_, 'id') != $old_file->part($_, 'id') }
	map { @{ $_->{rows} } } @{ $old_file->{segments} };
is(scalar @reused, 2, 'the pages of both segments have been reused');
my @offsets = map {
	my $block = $_;
	map { $file->part_data($block, 6 * $_ + 4, 'S') } 0 .. $file->part($block, 'count') - 1
} map { @{ $_->{rows} } } @{ $file->{segments} };
is(scalar(grep { $_ & 0x8000 } @offsets), 60, 'new segments keep the dead rows, with their marks');
catch_up();
is("$fetched\n" . $remote->query_safe('FETCH ALL FROM c'), $rows, 'the cursor returns its rows');
$remote->quit;

### Later scans do not read dead rows

# Returns the number of accesses to the table's pages by a search, in a new session.
sub table_reads
{
	my ($table, $filter) = @_;
	my $fetched = "pg_stat_get_xact_blocks_fetched('$table'::regclass)";
	my ($before, undef, $after) = split /\n/,
		sql("BEGIN; SELECT $fetched; SELECT ${\nearest($table, 10, $filter)}; SELECT $fetched");
	return $after - $before;
}

# Each version gets its own page, so that each access to one is counted. Updates that keep the
# vector make duplicates, and the others make elements.
my %updates = (duplicates => '', elements => q{, v = v + '[0.00001,0]'});
foreach my $table (@tables)
{
	sql("ALTER TABLE $table ADD filler text; ALTER TABLE $table ALTER filler SET STORAGE plain");
	foreach my $kind (sort keys %updates)
	{
		sql("VACUUM $table");
		my $hot = sql('SELECT ' . nearest($table, 10));
		sql("UPDATE $table SET hits = hits + 1, filler = repeat('x', 5000) $updates{$kind}
			WHERE id = ANY ('$hot');" x 20);
		cmp_ok(table_reads($table), '>', 150, "$table: the first search reads dead $kind");
		cmp_ok(table_reads($table), '<', 50, "$table: the second one does not");
		is(sql('SELECT ' . nearest($table, 10)), $hot, "$table: it has the same rows")
			if $kind eq 'duplicates';
	}
}

# The bitmap of a filtered scan contains dead rows, too. The row map leads to their marks.
sql("UPDATE graph SET hits = -1 - hits % 2, filler = repeat('x', 5000) WHERE id < 20;");
sql("UPDATE graph SET hits = hits - 1 WHERE id < 20;" x 10 . 'ANALYZE graph');
like(
	sql('EXPLAIN (ANALYZE, COSTS OFF) SELECT ' . nearest('graph', 10, 'hits < 0')),
	qr/Strategy: (?!graph)/,
	'a filtered scan pre-filters by its bitmap');
cmp_ok(table_reads('graph', 'hits < 0'), '<', 50, 'the second filtered scan skips dead rows');

### A crash

sql('SELECT pg_switch_wal()');
$old->quit;
$primary->stop('immediate');
$primary->start;
foreach my $table (@tables)
{
	cmp_ok(table_reads($table), '<', 50, "$table: marks survive a crash");
	has_all_rows($primary, $table, 'after a crash');
}

### Reused slots and TIDs

# The cursor has read the entries of dead rows before VACUUM removes them. It looks for them in the
# table when some of their TIDs are unused and others belong to new rows, which have their slots.
my $cursor = $primary->background_psql('postgres');
foreach my $table (@tables)
{
	sql("TRUNCATE $table;
		INSERT INTO $table SELECT i, 0, test_point(i % 4) FROM generate_series(1, 400) i;
		DELETE FROM $table WHERE id > 4");
	$cursor->query_safe(
		"BEGIN; SET hnsw.iterative_scan = relaxed_order; SET ivfflat.iterative_scan = relaxed_order;
		DECLARE c CURSOR FOR SELECT id FROM $table WHERE ${\condition_of($table)}
			${\order_of($table)}; FETCH c");
	sql("VACUUM $table;
		INSERT INTO $table SELECT i, 0, test_point(i % 4) FROM generate_series(5, 200) i");
	is(scalar(split /\n/, $cursor->query_safe('FETCH ALL FROM c; COMMIT')),
		3, "$table: a cursor returns its rows");
	has_all_rows($primary, $table, 'new rows do not get the marks of dead ones');

	sql("DELETE FROM $table WHERE id > 2; SELECT ${\nearest($table, 5000)}; VACUUM $table");
	sql("SELECT pg_current_xact_id();
		INSERT INTO $table SELECT i, 0, test_point(i % 7) FROM generate_series(3, 400) i");
	has_all_rows($primary, $table, 'reused slots lose their marks');
}

# A new row gets the TID and the place of a duplicate after the cursor has found it dead, and before
# the cursor gets the lock of its page. Each row has its own page of the table.
my $insert = q{INSERT INTO race SELECT i, repeat('x', 5000), '[1,1]' FROM generate_series};
create_hold_page($primary);
my $path = sql(
	qq{CREATE TABLE race (id int, filler text, v vector(2)) WITH (vacuum_truncate = off);
	ALTER TABLE race ALTER filler SET STORAGE plain;
	CREATE INDEX race_idx ON race USING $indexes{graph_exact};
	$insert(1, 3) i; DELETE FROM race WHERE id = 3;
	CHECKPOINT; SELECT pg_relation_filepath('race_idx')});
my ($block) = HnswPages->new($primary->data_dir . "/$path")->pages_of(HnswPages::DUPLICATE);
my $pid = $cursor->query_safe('SELECT pg_backend_pid()');
my ($holder, $control) = map { $primary->background_psql('postgres') } 1, 2;

sub send_until_waiting
{
	my ($session, $statement, $event) = @_;
	$session->query_until(qr/sent/, "\\echo sent\n$statement;\n");
	return $primary->poll_query_until('postgres',
		"SELECT count(*) > 0 FROM pg_stat_activity WHERE wait_event ~ '$event'")
		|| die "$statement does not wait";
}

# The filter makes the scan fetch each row. The setting keeps it from reading the whole table.
$cursor->query_safe(
	q{BEGIN; SET hnsw.max_scan_tuples = 1; SET LOCAL hnsw.iterative_scan = relaxed_order;
	DECLARE c CURSOR FOR SELECT FROM race WHERE id > 0 ORDER BY v <-> '[0,0]'; MOVE 2 FROM c});
sql('VACUUM race');
$control->query_safe('SELECT pg_advisory_lock(1)');
send_until_waiting($holder, "SELECT hold_page('race_idx', $block, false)", 'advisory');
send_until_waiting($cursor, 'MOVE ALL FROM c', '^Buffer(Content|Exclusive)');
kill 'STOP', $pid;
$_->quit foreach $control, $holder;
$primary->psql('postgres', "$insert(3, 3) i RETURNING ctid", stdout => \my $ctid);
kill 'CONT', $pid;
$cursor->query_safe('COMMIT');
is($ctid, '(2,1)', 'race: the new row has the TID of the dead one');
has_all_rows($primary, 'race', 'the scan does not mark it');

### VACUUM keeps a marked entry as long as the table has its row, which a standby may still see

foreach my $index (@indexes{qw(graph_exact lists)})
{
	# The cursor pins the page of the rows 1 and 2, so VACUUM removes only row 3. A sequential
	# scan might pin the next page, too.
	sql(qq{CREATE TABLE kept (LIKE race INCLUDING STORAGE) WITH (vacuum_truncate = off);
		INSERT INTO kept SELECT i, repeat('x', i % 2 * 5000), test_point(i)
			FROM generate_series(1, 3) i;
		CREATE INDEX kept_idx ON kept USING $index;
		DELETE FROM kept WHERE id > 1; SELECT ${\nearest('kept', 3)}});
	$cursor->query_safe(
		q{BEGIN; DECLARE c CURSOR FOR SELECT FROM kept WHERE ctid = '(0,1)'; MOVE 1 FROM c});
	is(sql(q{VACUUM (INDEX_CLEANUP on) kept; SELECT index_rows FROM hnswc_check('kept_idx')}),
		2, "$index: VACUUM keeps the marked entry");
	$cursor->query_safe('COMMIT; DROP TABLE kept');
}
$cursor->quit;

catch_up();
$standby->promote;
has_all_rows($standby, $_, 'after a promotion') foreach @tables;

done_testing();
