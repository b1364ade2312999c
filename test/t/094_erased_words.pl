# After VACUUM, the file of an inverted index has no word, dimension or key of a deleted row: also
# on a standby, after an interrupted VACUUM, and while a search reads the pages that it zeroes.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use Digest::MD5 qw(md5_hex);
use HeldPage;
use HnswTest;
use InvertedTest;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Stopper;
use Test::More;

my $primary = hnsw_node(
	'primary',
	'enable_seqscan = off',
	'enable_sort = off',
	'shared_buffers = 32MB',
	'bgwriter_lru_maxpages = 0');

sub sql { return $primary->safe_psql('postgres', $_[0]); }

# Each row has a word, a dimension and a key that no other row has, and 30 common terms.
create_hold_page($primary);
sql(q{CREATE TABLE source AS SELECT id, md5('key ' || id)::uuid AS tenant,
		test_lexemes(id, 30) || md5(id::text)::tsvector AS words,
		format('{%s,%s:1}/1000000000', common, 987000000 + 257 * id)::sparsevec(1000000000) AS v
	FROM generate_series(1, 4000) id,
		(SELECT string_agg(i || ':1', ',') FROM generate_series(1, 30) i) c (common)});
$primary->backup('start');
my $standby = PostgreSQL::Test::Cluster->new('standby');
$standby->init_from_backup($primary, 'start', has_streaming => 1);
$standby->start;

# A dictionary stores only the end of a term if the previous one has the same beginning.
sub word_of { return substr(md5_hex($_[0]), 8); }
sub key_of { return substr(pack('H*', md5_hex("key $_[0]")), 4); }
sub dimension_of { return pack('l', 987000000 + 257 * $_[0] - 1); }

my %traces = (
	'(words)' => [ \&word_of ],
	'(tenant, words)' => [ \&word_of, \&key_of ],
	'(v)' => [ \&dimension_of ],
	'(tenant, v sparsevec_cosine_ops)' => [ \&key_of ]);

# Returns the number of traces of these rows in the file of t_idx on a server.
sub count_traces
{
	my ($node, $columns, @ids) = @_;
	# A standby writes its pages only if the primary has had a checkpoint.
	my $path = sql(q{CHECKPOINT; SELECT pg_relation_filepath('t_idx')});
	if ($node == $standby)
	{
		$primary->wait_for_catchup($standby, 'replay', $primary->lsn('insert'));
		$standby->safe_psql('postgres', 'CHECKPOINT');
	}
	my $bytes = slurp_file($node->data_dir . "/$path");
	return scalar grep { index($bytes, $_) >= 0 } map {
		my $trace = $_;
		map { $trace->($_) } @ids
	} @{ $traces{$columns} };
}

# Builds t_idx with half of the rows, and inserts the others. That leaves pending rows, and copies
# of rows on free pages and on pages of the ring.
sub fill
{
	my ($columns) = @_;
	return sql(
		qq{DROP TABLE IF EXISTS t; CREATE TABLE t AS SELECT * FROM source WHERE id <= 2000;
		SET maintenance_work_mem = '1MB'; CREATE INDEX t_idx ON t USING inverted $columns;
		INSERT INTO t SELECT * FROM source WHERE id > 2000});
}

my @deleted = grep { $_ % 100 == 0 } 1 .. 4000;
my $delete = 'DELETE FROM t WHERE id % 100 = 0';
my $vacuum = 'VACUUM (INDEX_CLEANUP on) t';
my $check = q{SELECT index_rows FROM hnswc_check('t_idx', true)};

foreach my $columns (sort keys %traces)
{
	fill($columns);
	is( count_traces($primary, $columns, @deleted),
		@deleted * @{ $traces{$columns} },
		"$columns: the file has the rows");
	is(sql("$delete; $vacuum; $check"), 3960, "$columns: VACUUM keeps the other rows");
	is(count_traces($primary, $columns, @deleted), 0, "$columns: it erases the deleted ones");
	is(count_traces($standby, $columns, @deleted), 0, "$columns: also on the standby");

	# This row has never been in a segment.
	sql("INSERT INTO t SELECT * FROM source WHERE id = 100; $delete; $vacuum");
	is(count_traces($primary, $columns, 100), 0, "$columns: it erases a pending row");
	my $page_lsns = sub {
		my $file = inverted_file($primary, 't_idx');
		return [ map { substr($file->{bytes}, 8192 * $_, 8) } 1 .. $file->blocks - 1 ];
	};
	my $before = $page_lsns->();
	sql($vacuum);
	is_deeply($page_lsns->(), $before, "$columns: a further VACUUM writes nothing");
}

### bm25_query() has exact statistics afterwards

fill('(words)');
my $weights = "SELECT bm25_query('t', 'simple', 'w7 w40 ${\md5_hex(100)} ${\md5_hex(101)}')";
my $vacuumed = sql("$delete; $vacuum; $weights");
is($vacuumed, sql("REINDEX TABLE t; $weights"), 'the statistics are those of a new index');

### A VACUUM is canceled after it has removed the rows from the table

my $stopper = Stopper->new($primary, 't_idx');
fill('(words)');
sql($delete);
$stopper->start($vacuum, inverted_file($primary, 't_idx')->{segments}[0]{lists}[-1]);
sql("SELECT pg_cancel_backend($stopper->{pid})");
like($stopper->finish, qr/canceling statement.*cleaning up/s, 'the cleanup is canceled');
isnt(count_traces($primary, '(words)', @deleted), 0, 'words of deleted rows remain');
sql($vacuum);
is(count_traces($primary, '(words)', @deleted), 0, 'the next VACUUM erases them');

### A search is about to read a page that VACUUM zeroes

# Its snapshot is younger than the deletion, so it does not hold VACUUM back.
my $search = q{SELECT count(*), sum(id) FROM (SELECT id FROM t
	ORDER BY words <#> $$k1=1 b=1 mean_length=30 mean_weight=1 'w'*:1$$ LIMIT 5000) s};
foreach my $part (qw(pending dictionary lists))
{
	fill('(words)');
	sql("$delete; $vacuum; INSERT INTO t SELECT * FROM source WHERE id % 100 = 0;
		DELETE FROM t WHERE id % 100 = 1");
	my $expected = sql("SET enable_indexscan = off; $search");
	my $file = inverted_file($primary, 't_idx');
	my $block = ($file->{$part} // $file->{segments}[-1]{$part})->[ $part eq 'lists' ? -1 : 0 ];
	$stopper->start($search, $block);
	sql($vacuum);
	isnt(
		inverted_file($primary, 't_idx')->part($block, 'id'),
		$file->part($block, 'id'),
		"$part: VACUUM zeroes or reuses the page");
	is($stopper->finish, $expected, "$part: the search returns all rows");
}
$stopper->quit;

# Zeroing a free page does not log its contents, so the WAL is about the size of the new segments.
my ($wal, $size) = split /\|/, sql(
	q{CREATE TABLE logged AS SELECT id, words FROM source;
	CREATE INDEX logged_idx ON logged USING inverted (words);
	DELETE FROM logged WHERE id % 100 = 0;
	SELECT pg_current_wal_insert_lsn() AS start, pg_relation_size('logged_idx') AS size \gset
	VACUUM (INDEX_CLEANUP on) logged;
	SELECT pg_current_wal_insert_lsn() - :'start', :size});
cmp_ok($wal, '<', 1.3 * $size, "VACUUM logs $wal bytes for an index of $size");
done_testing();
