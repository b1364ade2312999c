# Graphs and inverted indexes are sound after each WAL record, so also after a crash at any time.
# Replay makes the same pages as the primary. Scans on a standby wait for a page that it changes.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HeldPage;
use HnswPages;
use HnswTest;
use InvertedTest;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(sleep);

# Full-page images would repair what a record lacks.
my $primary = hnsw_node(
	'primary',
	'shared_buffers = 16MB',
	'full_page_writes = off',
	'bgwriter_lru_maxpages = 0',
	'enable_sort = off',
	'max_standby_streaming_delay = -1');

sub sql { return $primary->safe_psql('postgres', $_[0]); }

# t_keys has key columns, 1-bit codes and copies of all vectors.
my $wide = widened('v');
my $small = 'm = 2, ef_construction = 8';
create_hold_page($primary);
sql(qq{CREATE TABLE t (id int, k int, v vector(16)) WITH (vacuum_truncate = off);
	CREATE INDEX t_plain ON t USING hnsw (v vector_l2_ops) WITH ($small);
	CREATE INDEX t_keys ON t USING hnsw (k, ($wide) vector_l2_ops) WITH ($small, rerank = index)});
create_sparse_functions($primary);
sql(q{CREATE TABLE s (id int, v sparsevec(5200), words tsvector)
		WITH (vacuum_truncate = off, toast.vacuum_truncate = off);
	CREATE INDEX s_terms ON s USING inverted (v sparsevec_cosine_ops);
	CREATE INDEX s_words ON s USING inverted (words);
	CREATE INDEX s_keys ON s USING inverted ((id % 2), v)});
$primary->backup('base');
my $standby = PostgreSQL::Test::Cluster->new('standby');
$standby->init_from_backup($primary, 'base', has_streaming => 1);

sub catch_up { return $primary->wait_for_catchup($standby, 'replay', $primary->lsn('write')); }

### Replay stops after each record

sub insert
{
	my ($first, $last, $seed) = @_;
	return "INSERT INTO t SELECT i, i % 2, test_vector($seed, 16)
		FROM generate_series($first, $last) i;";
}

# New keys, elements and duplicates; second rows that move to a list, are promoted or are removed;
# rows without a vector; promotions, repairs and dead entry points; reused slots.
sql(      insert(1, 12, 'i')
		. insert(13, 20, 'i % 6')
		. insert(31, 33, '100')
		. insert(34, 35, '101')
		. insert(36, 37, '102')
		. 'INSERT INTO t (id, k) SELECT i, i % 2 FROM generate_series(38, 41) i;'
		. 'UPDATE t SET k = 1 - k WHERE id = 11; UPDATE t SET v = v + v * v * v WHERE id = 12;'
		. 'DELETE FROM t WHERE id <= 10 OR id IN (31, 32, 34, 37, 38, 39, 40);'
		. 'VACUUM t; SELECT txid_current();'
		. insert(21, 28, 'i % 6 + 20')
		. 'DELETE FROM t; VACUUM t;'
		. insert(29, 30, 'i'));

# Commits each row by itself. Row 9 takes five pages, and each other one nearly a page.
sub insert_terms
{
	return join '', map {
		my $n = $_ == 9 ? 5000 : 900;
		"INSERT INTO s VALUES ($_, test_terms($_, $n, 5200), test_lexemes($_, $n * 2 / 3));"
	} @_;
}

my $parts = q{SELECT DISTINCT details['segments'], details['removed']
	FROM unnest('{s_terms, s_words}'::regclass[]) i, hnswc_stats(i)};

# Pending rows, a ring that grows and is reused, segments and their merge; removed rows, a segment
# that VACUUM rewrites, and reused pages.
sql(insert_terms(1 .. 32));
is(sql($parts), '2|0', 'four of five segments have been merged');
sql('DELETE FROM s WHERE id % 3 = 0; VACUUM s;' . insert_terms(33 .. 35));
is(sql($parts), '3|0', 'VACUUM has written a segment, and rewritten the others');
sql('SELECT txid_current()');
my $end = $primary->lsn('flush');

$standby->append_conf('postgresql.conf',
	"shared_preload_libraries = '${\HnswTest::build_module('replay_steps')}'");
$standby->start;
my $session = $standby->background_psql('postgres');
my $state = "SELECT CASE WHEN pg_last_wal_replay_lsn() >= '$end' THEN 'ended'
	ELSE pg_get_wal_replay_pause_state() END";
$session->query_safe(
	qq{PREPARE verify AS SELECT pg_last_wal_replay_lsn()
	FROM hnswc_check('t_plain', true, 0) p, hnswc_check('t_keys', true, 0) k,
		hnswc_check('s_terms', true) i, hnswc_check('s_words', true) w,
		hnswc_check('s_keys', true) y
	WHERE p.heap_rows <> (SELECT count(*) FROM (SELECT FROM t ORDER BY v <-> test_vector(0, 16)) s)
		OR i.heap_rows <> (SELECT count(*) FROM (SELECT FROM s ORDER BY v <=> '{99:1}/5200') s)
		OR w.heap_rows <> (SELECT count(*) FROM (SELECT FROM s
			ORDER BY words <#> bm25_query('s', 'simple', 'w20 w99')) s)
		OR y.heap_rows <> (SELECT count(*) FROM (SELECT FROM s WHERE id % 2 IN (0, 1)
			ORDER BY v <#> '{99:1}/5200') s)
		OR k.heap_rows <> (SELECT count(*) FROM (SELECT FROM t WHERE k IN (0, 1)
			ORDER BY $wide <-> (SELECT array_fill(0, '{256}')::vector)) s)});
my ($steps, $wrong) = (0, '');
while ((my $now = $session->query_safe($state)) ne 'ended')
{
	if ($now ne 'paused') { sleep 0.001; next; }
	$wrong .= $session->query_safe('EXECUTE verify');
	$session->query_safe('SELECT pg_wal_replay_resume()');
	$steps++;
}
$session->quit;
cmp_ok($steps, '>', 330, "replay has stopped $steps times");
is($wrong, '', 'each time, the indexes have no corruption, and scans return all rows');

$standby->append_conf('postgresql.conf', "shared_preload_libraries = ''");
$standby->restart;

### The files

sub file_of
{
	my ($node, $index) = @_;
	return HnswPages->new($node->data_dir . '/' . sql("SELECT pg_relation_filepath('$index')"));
}

sql('CREATE UNLOGGED TABLE u (LIKE t INCLUDING INDEXES);
	CREATE UNLOGGED TABLE us (LIKE s INCLUDING INDEXES);
	CREATE INDEX s_built ON s USING inverted (v);
	CREATE INDEX s_words_built ON s USING inverted (words); CHECKPOINT');
catch_up();
$standby->restart;
foreach my $index (qw(t_plain t_keys s_terms s_built s_words s_words_built s_keys))
{
	my ($one, $other) = map { file_of($_, $index)->{bytes} } $primary, $standby;
	ok($one eq $other, "$index: both servers have the same bytes, including the LSNs");
}

### A page that replay has locked

my $nearest = 'SELECT id FROM t ORDER BY v <-> test_vector(0, 16) LIMIT 1';
my ($block) = file_of($primary, 't_plain')->pages_of(HnswPages::ELEMENT);
is(while_held($standby, "'t_plain', $block, true", $nearest), '1 waited', 'a standby waits for it');
is(while_held($primary, "'t_plain', $block, true", $nearest), '0 waited', 'a primary does not');

### An unlogged index

$standby->promote;
$standby->safe_psql('postgres', 'INSERT INTO u TABLE t; INSERT INTO us TABLE s');
is(rows_match($standby, 'u', '<->'), '0 missed, 0 too many, 0 twice', 'it works after a promotion');
is(rows_match($standby, 'us', '<=>'), '0 missed, 0 too many, 0 twice', 'an inverted one, too');

done_testing();
