# bm25_query() returns the same weights throughout a statement while other sessions insert, needs
# bounded memory for that, and keeps working while an index is rebuilt.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $node = hnsw_node('bm25', 'shared_buffers = 16MB', 'autovacuum = off');

sub sql { return $node->safe_psql('postgres', $_[0]); }

sql(q{CREATE TABLE items (id int, words tsvector);
	INSERT INTO items SELECT i, format('w%s w%s', i % 10, i)::tsvector
		FROM generate_series(1, 500) i;
	CREATE INDEX items_words ON items USING inverted (words);
	CREATE FUNCTION wrapper(query text) RETURNS bm25_weights STABLE SECURITY DEFINER
	RETURN bm25_query('items', 'simple', query)});
my $weights = q{bm25_query('items', 'simple', 'w1')::text};
my $session = $node->background_psql('postgres');
$session->set_query_timer_restart;

# The cursor reaches each of its call sites in another fetch. Between them, it calls the function
# for more texts than its cache has room for.
my $before = sql("SELECT $weights");
$session->query_safe(
	"BEGIN; SET work_mem = '64kB'; DECLARE c CURSOR FOR SELECT CASE i
		WHEN 1 THEN $weights
		WHEN 2 THEN (SELECT $weights)
		WHEN 3 THEN (SELECT count(bm25_query('items', 'simple', 'x' || j))::text
			FROM generate_series(1, 2000) j)
		WHEN 4 THEN wrapper('w1')::text
		ELSE $weights END FROM generate_series(1, 6) i");
my @fetched = map {
	my $row = $session->query_safe('FETCH c');
	sql(q{INSERT INTO items VALUES (0, 'w1')});
	$row;
} 1 .. 6;
is_deeply(
	\@fetched,
	[ $before, $before, 2000, $before, $before, $before ],
	'all call sites of a cursor return the same weights during inserts');
my $after = sql("SELECT $weights");
isnt($after, $before, 'the inserts have changed the weights');
is($session->query_safe("SELECT $weights"),
	$after, 'the next statement of the transaction sees them');

# A transaction that commits need not be the newest one, so the snapshot's xmax may stay the same.
my $writer = $node->background_psql('postgres');
$writer->query_safe('BEGIN; SELECT pg_current_xact_id()');
sql('SELECT pg_current_xact_id()');
$session->query_safe("SELECT $weights");
$writer->query_safe(q{INSERT INTO items VALUES (0, 'w1'); COMMIT});
is($session->query_safe("SELECT $weights"), sql("SELECT $weights"), 'also those of an older one');
$session->query_safe('COMMIT; RESET work_mem');

# The commit gives the statements before and after the rollback the same snapshot.
my $restored = sql("SELECT $weights");
$session->query_safe("BEGIN; DECLARE c CURSOR FOR SELECT $weights FROM generate_series(1, 2);
	SAVEPOINT s; FETCH c; TRUNCATE items");
sql('SELECT pg_current_xact_id()');
isnt($session->query_safe("SELECT $weights"), $restored, 'TRUNCATE changes the weights');
is($session->query_safe("ROLLBACK TO s; SELECT $weights"), $restored, 'its rollback restores them');
is($session->query_safe("INSERT INTO items VALUES (0, 'w1'); FETCH c; ROLLBACK"),
	$restored, 'and does not affect an earlier cursor');

# A call for each row reads the index only once.
my @buffers = map {
	sql("EXPLAIN (ANALYZE, BUFFERS) SELECT $weights FROM generate_series(1, 1);
		EXPLAIN (ANALYZE, BUFFERS) SELECT $weights FROM generate_series(1, $_)"
	) =~ /.*Function Scan.*?shared hit=(\d+)/s
} 1, 10000;
ok( $buffers[0] > 0 && $buffers[1] == $buffers[0],
	"10,000 calls read as many pages as one: @buffers");

# The subquery measures the session's memory while the plan is still running.
sql('CREATE TABLE empty (words tsvector); CREATE INDEX ON empty USING inverted (words)');
my ($count, $bytes) = split /\|/, sql(
	q{SELECT count(query), max(CASE WHEN i % 1000000 = 0 THEN
			(SELECT sum(total_bytes) FROM pg_backend_memory_contexts WHERE i > 0) END)
	FROM (SELECT generate_series(1, 1000000)) s (i),
		LATERAL bm25_query('empty', 'simple', 'w' || i) query});
is($count, 1000000, 'a million different texts');
cmp_ok($bytes, '<', 12 << 20, 'take little more memory than work_mem');

# The old transaction makes REINDEX wait before each of its phases that can be reached that way.
my $search = "SELECT count(*) FROM (SELECT FROM items
	WHERE words <#> bm25_query('items', 'simple', 'w7') < 0
	ORDER BY words <#> bm25_query('items', 'simple', 'w7') LIMIT 100) found";
my $reindex = $node->background_psql('postgres');
$writer->query_safe(q{BEGIN; INSERT INTO items VALUES (0, '')});
$reindex->query_until(qr/sent/, "\\echo sent\nREINDEX INDEX CONCURRENTLY items_words;\n");
foreach my $phase ('writers before build', 'readers before marking dead')
{
	$node->poll_query_until('postgres',
		"SELECT phase = 'waiting for $phase' FROM pg_stat_progress_create_index")
		or die "REINDEX does not wait for $phase";
	is(sql($search), 50, "a search works while REINDEX waits for $phase");
	$session->query_safe('BEGIN; LOCK items IN ACCESS SHARE MODE') if $phase =~ /writers/;
	($phase =~ /writers/ ? $writer : $session)->query_safe('COMMIT');
}
$reindex->query_safe('SELECT 1');
$_->quit foreach $session, $writer, $reindex;

# The same without waiting. \gset fails unless there is a row.
$node->pgbench(
	'--no-vacuum --client=3 --transactions=' . scaled(200),
	0,
	[qr/processed: (\d+)\/\1/],
	[qr/\A(?!.*error)/is],
	'searches and inserts work during repeated rebuilds',
	{
		'search@20' => "SELECT 1 AS ok FROM ($search) s WHERE count = 50 \\gset",
		'insert@5' => q{INSERT INTO items VALUES (0, 'w1 w2')},
		'reindex@1' => "SELECT pg_try_advisory_lock(1) AS is_mine \\gset
			\\if :is_mine
			REINDEX INDEX CONCURRENTLY items_words;
			SELECT pg_advisory_unlock(1);
			\\endif"
	});
is(sql(q{SELECT index_rows = heap_rows FROM hnswc_check('items_words', true)}),
	't', 'the index is intact');

# On a standby, the rebuild does not wait for a session that has locked the table, and whose caches
# still have the old index.
$node->backup('backup');
my $standby = PostgreSQL::Test::Cluster->new('standby');
$standby->init_from_backup($node, 'backup', has_streaming => 1);
$standby->start;
my $reader = $standby->background_psql('postgres', on_error_stop => 0);
my $match = q{SELECT 'w7' <#> bm25_query('items', 'simple', 'w7') < 0};
$reader->query_safe("PREPARE match AS $match; EXECUTE match; EXECUTE match");
$reader->query_safe('BEGIN; LOCK items IN ACCESS SHARE MODE');
sql('REINDEX INDEX CONCURRENTLY items_words');
$node->wait_for_catchup($standby);
is($reader->query('EXECUTE match'), 't', 'a standby finds the rebuilt index');
$reader->quit;
$standby->stop;

# The binary form, by COPY.
my $file = $node->basedir . '/weights';
is( sql("CREATE TABLE sent AS SELECT bm25_query('items', 'simple', query, 1 / 3::float8, 0.1)
			FROM unnest(ARRAY['w1 w2 w2 unknown', '']) query
			UNION ALL SELECT bm25_prefix_query('items', 'simple', 'w2 w1');
		CREATE TABLE received (LIKE sent);
		COPY sent TO '$file' (FORMAT binary);
		COPY received FROM '$file' (FORMAT binary);
		SELECT count(*) FROM sent JOIN received ON sent *= received
		WHERE sent *= ROW(sent.bm25_query::text::bm25_weights)::sent"),
	3,
	'the binary form and the text form restore each bit');

done_testing();
