# An inverted index beside other sessions. Most cases stop a process at a chosen page, and let
# others work meanwhile. src/inverted/README has the invariants.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HeldPage;
use HnswTest;
use InvertedTest;
use Stopper;
use Test::More;

my $node = hnsw_node(
	'inverted',
	'shared_buffers = 32MB',
	'bgwriter_lru_maxpages = 0',
	'enable_seqscan = off',
	'enable_sort = off');
create_sparse_functions($node);
create_hold_page($node);
my $main = $node->background_psql('postgres');
$main->set_query_timer_restart;
my $stopper = Stopper->new($node, 't_idx');

sub sql { return $main->query_safe($_[0]); }

sql(q{SET lock_timeout = '1s';
	CREATE TABLE t (id int, v sparsevec(230)) WITH (vacuum_truncate = off);
	CREATE INDEX t_idx ON t USING inverted (v)});

sub insert
{
	my ($first, $last) = @_;
	return "INSERT INTO t SELECT i, test_terms(i, 126, 230) FROM generate_series($first, $last) i";
}

# Leaves three segments and three pages of pending rows, so the next segment causes a merge. A
# tenth of the rows are dead. Returns the file.
sub refill
{
	sql("TRUNCATE t; ${\insert(1, 168)}; DELETE FROM t WHERE id % 10 = 0");
	my $file = inverted_file($node, 't_idx');
	die 'the index has other parts' if @{ $file->{segments} } != 3 || @{ $file->{pending} } < 3;
	return $file;
}

# Tests that the index has the table's rows, and no dead ones.
sub is_vacuumed
{
	return is(sql(q{SELECT index_rows - heap_rows FROM hnswc_check('t_idx', true)}), 0, $_[0]);
}

# The query has all terms, so a search reads all pages.
my $nearest = q{SELECT id, v <#> array_fill(1, '{230}')::sparsevec AS d FROM t ORDER BY d};
my $search = "SELECT count(*), sum(id), sum(d::numeric) FROM ($nearest LIMIT 1000) s";

sub exact_result { return sql("SET enable_indexscan = off; $search; RESET enable_indexscan"); }

### Pages are reused in the middle of a walk

# Starts a statement, and stops it at a page of a part. Then replaces all parts, until that page has
# been reused. Returns the statement's output.
sub during_reuse
{
	my ($statement, $part) = @_;
	my $file = refill();
	my $block = ($file->{$part} // $file->{segments}[1]{$part})->[ $part eq 'pending' ? -2 : -1 ];
	# Before its walk, a check reads the file in physical order.
	my @before = $statement =~ /hnswc_check/ ? $file->blocks - 1 : ();
	$stopper->start($statement, @before, $block);
	sql(insert(1001, 1400));
	die "$part: block $block has not been reused"
		if inverted_file($node, 't_idx')->part($block, 'id') == $file->part($block, 'id');
	return $stopper->finish;
}

refill();
my $expected = exact_result();
# The search also tries to mark the dead rows that it has found on replaced pages.
foreach my $part (qw(directory pending root lists rows))
{
	is( during_reuse("$search; SELECT strategy FROM hnswc_last_scan()", $part),
		"$expected\nposting lists",
		"$part: a search returns each row once");
}
foreach my $part (qw(lists rows))
{
	is(during_reuse(q{SELECT heap_rows FROM hnswc_check('t_idx', true)}, $part),
		152, "$part: a check finds all rows");
}
foreach my $part (qw(pending rows))
{
	is(during_reuse('VACUUM (INDEX_CLEANUP on) t', $part), '', "$part: VACUUM ends");
	is_vacuumed("$part: it has removed all dead rows");
}

# The cleanup flushes the pending rows, and lists the segments. Those that it has listed are
# replaced before it rewrites them.
my $listed = refill();
my $last_rows = $listed->{segments}[2]{rows}[0];
$stopper->start('VACUUM (INDEX_CLEANUP on) t', $last_rows, $listed->{pending}[0], $last_rows);
sql(insert(1001, 1400));
is($stopper->finish, '', 'VACUUM skips a segment that was replaced after it has listed it');

### An insert has copied rows, and is stopped before it replaces them

foreach my $step (qw(flush merge))
{
	my $file = refill();
	$stopper->start(insert(201, 235),
		$step eq 'flush' ? $file->{pending}[1] : $file->{segments}[2]{lists}[-1]);

	sql(insert(1001, 1200));
	cmp_ok(scalar @{ inverted_file($node, 't_idx')->{pending} },
		'>', 20, "$step: other inserts do not wait, and enlarge the ring");
	is(sql($search), exact_result(), "$step: a search does not wait, and finds all rows");

	my $vacuum = IPC::Run::start(
		[ 'psql', '-Xqc', 'VACUUM (INDEX_CLEANUP on) t', $node->connstr('postgres') ]);
	$stopper->wait_until(q{EXISTS (SELECT FROM pg_locks WHERE locktype = 'tuple' AND NOT granted)});
	is($stopper->finish, '', "$step: the insert ends");
	ok($vacuum->finish, "$step: VACUUM ends");
	is_vacuumed("$step: the new segment does not keep the rows that VACUUM has removed meanwhile");
}

### The backlog of pending rows is bounded

sub pending_pages { return scalar @{ inverted_file($node, 't_idx')->{pending} }; }

# Starts a VACUUM, and stops it in the walk that ends its deletion.
sub stop_in_last_walk
{
	my $file = refill();
	return $stopper->start(
		'VACUUM (INDEX_CLEANUP on) t',
		$file->{segments}[2]{rows}[0],
		$file->{directory}[0]);
}

# Each session inserts 75 pages of rows while VACUUM holds the maintenance lock.
stop_in_last_walk();
my @loaders = map { $node->background_psql('postgres', on_error_stop => 0) } 1 .. 3;
$loaders[$_]
	->query_until(qr/sent/, "\\echo sent\n${\insert(1000 * $_ + 1001, 1000 * $_ + 1600)};\n")
	foreach keys @loaders;
my $loads = q{pg_stat_activity WHERE query LIKE 'INSERT%'};
$stopper->wait_until(
	"(SELECT count(*) = 3 FROM $loads AND (wait_event = 'Extension' OR state = 'idle'))");
cmp_ok(pending_pages(), '<=', 66, 'inserts wait if too many rows are pending');
# PostgreSQL finds deadlocks and cancels an autovacuum only for a request in a lock's queue.
is(sql('SELECT count(*) FROM pg_locks WHERE NOT granted'), 0, 'they do not queue for a lock');
is(sql($search), exact_result(), 'a search does not wait');
sql("SELECT pg_cancel_backend(pid) FROM $loads AND query LIKE '%(1001, 1600)%'");
$loaders[0]->query('');
like($loaders[0]{stderr}, qr/canceling statement/, 'a waiting insert can be canceled');
is($stopper->finish, '', 'VACUUM ends');
$_->query_safe('') foreach @loaders[ 1, 2 ];
$_->quit foreach @loaders;
is(sql(q{SELECT heap_rows FROM hnswc_check('t_idx', true)}), 152 + 1200, 'the other inserts end');

# A throttled VACUUM sleeps before each row page of its first walk.
$stopper->start('VACUUM (INDEX_CLEANUP on) t', refill()->{segments}[1]{rows}[0]);
sql("SET statement_timeout = '150s'; ${\insert(1001, 1600)}; RESET statement_timeout");
cmp_ok(pending_pages(), '<=', 7, 'inserts do not wait where VACUUM may sleep');
$stopper->finish;

# VACUUM rewrites the first segment, which has lost all of its rows.
my $rewritten = refill()->{segments}[0]{lists}[-1];
sql('DELETE FROM t WHERE id <= 48');
$stopper->start('VACUUM (INDEX_CLEANUP on) t', $rewritten);
sql(insert(1001, 1200));
$stopper->finish;
cmp_ok(pending_pages(), '<=', 7, 'VACUUM makes room for inserts after each segment that it writes');
is_vacuumed('all rows stay');

### VACUUM's last walk and its rewrites

stop_in_last_walk();
sql(insert(1001, 1100));
is(sql(q{SELECT details['segments'] FROM hnswc_stats('t_idx')}),
	3, 'no insert replaces rows during the walk that ends a deletion');
$stopper->finish;

# Nine rows die after VACUUM has read the table, and a search marks them. A standby may still need
# them. VACUUM rewrites their segment, because it has removed 22 of its 48 rows.
my $directory = refill()->{directory}[0];
sql('DELETE FROM t WHERE id <= 20');
$stopper->start('VACUUM (INDEX_CLEANUP on) t', $directory);
sql('DELETE FROM t WHERE id BETWEEN 21 AND 29');
sql($search);
$stopper->finish;
my $vacuumed = inverted_file($node, 't_idx');
my @offsets = map {
	my $block = $_;
	map { $vacuumed->part_data($block, 6 * $_ + 4, 'S') } 0 .. $vacuumed->part($block, 'count') - 1
} map { @{ $_->{rows} } } @{ $vacuumed->{segments} };
is(scalar(grep { $_ == 0 } @offsets), 0, 'VACUUM has replaced the segments');
is(scalar(grep { $_ & 0x8000 } @offsets), 9, 'it keeps the killed rows that it has not removed');

### A canceled rewrite loses no row and no page

my $last = refill()->{segments}[2]{lists}[-1];
my @sizes;
foreach my $try (1, 2)
{
	$stopper->start('VACUUM (INDEX_CLEANUP on) t', $last);
	$stopper->wait_until(q{EXISTS (SELECT FROM pg_locks WHERE locktype = 'tuple')});
	sql("SELECT pg_cancel_backend($stopper->{pid})");
	like($stopper->finish, qr/canceling statement/, "rewrite $try is canceled");
	push @sizes, sql(q{SELECT bytes, details['segments'] FROM hnswc_stats('t_idx')});
}
like($sizes[0], qr/\|4$/, 'the segments stay');
is($sizes[1], $sizes[0], 'the second rewrite uses the pages that the first one has written');
is_vacuumed('all rows stay');

### A long transaction with a cursor

refill();
my $old = $node->background_psql('postgres');
my $rows = sql($nearest);
my $first = $old->query_safe("BEGIN; DECLARE c CURSOR FOR $nearest; FETCH 3 FROM c");
sql(insert(1001, 3500));
cmp_ok(sql(q{SELECT bytes / memory_bytes::float8 FROM hnswc_stats('t_idx')}),
	'<', 2, 'pages are reused during a long transaction');
is("$first\n" . $old->query_safe('FETCH ALL FROM c'), $rows, 'its cursor returns the old rows');
$old->quit;

### Random changes. test_exact() runs both of its queries with one snapshot.

refill();
$node->pgbench(
	'--no-vacuum --client=4 --transactions=' . scaled(25),
	0,
	[qr{failed transactions: 0 }],
	[qr{^(pgbench: setting random seed.*)?$}],
	'searches are exact beside inserts, deletes, VACUUM and concurrent builds',
	{
		'039_load' => q{\set first 1000 * :client_id + random(1, 200)
			\set seed random(1, 1000000)
			DELETE FROM t WHERE id BETWEEN :first AND :first + 40;
			INSERT INTO t SELECT :first + i, test_terms(:seed + i, i * 5, 230)
				FROM generate_series(0, 25) i;
			\if :client_id = 0 AND :seed % 8 = 0
			REINDEX INDEX CONCURRENTLY t_idx;
			\elif :client_id = 0
			VACUUM (INDEX_CLEANUP on) t;
			SELECT hnswc_check('t_idx', true);
			\else
			BEGIN ISOLATION LEVEL REPEATABLE READ;
			SELECT nullif(test_exact($$SELECT v <#> test_sparse(:seed, 9, 'signed', 230)
				FROM t ORDER BY 1 LIMIT 1 + :seed % 200$$), 'same')::int;
			COMMIT;
			\endif}
	});
is(rows_match($node, 't', '<#>'), '0 missed, 0 too many, 0 twice', 'afterwards, it has all rows');

### The same with dictionaries: key columns, nulls, prefixes and the statistics of BM25

sql(q{CREATE TABLE texts (id int, tenant int, words tsvector);
	CREATE INDEX texts_idx ON texts USING inverted (tenant, words)});
$node->pgbench(
	'--no-vacuum --client=4 --transactions=' . scaled(25),
	0,
	[qr{failed transactions: 0 }],
	[qr{^(pgbench: setting random seed.*)?$}],
	'searches of words are exact beside inserts, deletes and VACUUM',
	{
		'039_words' => q{\set first 1000 * :client_id + random(1, 200)
			\set seed random(1, 1000000)
			DELETE FROM texts WHERE id BETWEEN :first AND :first + 40;
			INSERT INTO texts SELECT :first + i, (:seed + i) % 9,
					CASE WHEN i > 0 THEN test_lexemes(:seed + i, i * 5) END
				FROM generate_series(0, 25) i;
			\if :client_id = 0
			VACUUM (INDEX_CLEANUP on) texts;
			SELECT hnswc_check('texts_idx', true);
			\else
			BEGIN ISOLATION LEVEL REPEATABLE READ;
			SELECT nullif(test_exact(format($$SELECT words <#> %L FROM texts
					WHERE tenant IN (:seed %% 10, 4) ORDER BY 1 LIMIT 1 + :seed %% 200$$,
				bm25_prefix_query('texts', 'simple', 'w50 w99 w' || :seed % 20))), 'same')::int;
			COMMIT;
			\endif}
	});

$main->quit;
$stopper->quit;
done_testing();
