# A streaming standby returns the same rows as its primary: after a build, after inserts, and after
# a vacuum.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $primary = hnsw_node('primary', 'shared_buffers = 16MB');
$primary->backup('base');
my $standby = PostgreSQL::Test::Cluster->new('standby');
$standby->init_from_backup($primary, 'base', has_streaming => 1);
$standby->start;

$primary->safe_psql(
	'postgres', q{
	CREATE TABLE t (id int, v vector(32));
	INSERT INTO t SELECT i, test_vector(i, 32) FROM generate_series(1, 3000) i;
	CREATE INDEX l2_idx ON t USING hnsw (v vector_l2_ops);
	CREATE INDEX cosine_idx ON t USING hnsw (v vector_cosine_ops) WITH (bits = 4, rerank = index);
	CREATE INDEX ip_idx ON t USING ivfflat (v vector_ip_ops) WITH (lists = 10);
});

sub same_answers
{
	my ($when) = @_;
	$primary->wait_for_catchup($standby, 'replay', $primary->lsn('write'));
	foreach my $operator ('<->', '<=>', '<#>')
	{
		my $query = "SET enable_seqscan = off; SET enable_sort = off;
				SELECT q, (SELECT string_agg(id::text, ' ')
			FROM (SELECT id FROM t ORDER BY v $operator test_vector(-q, 32) LIMIT 20) s)
				FROM generate_series(1, 50) q";
		my $expected = $primary->safe_psql('postgres', $query);
		like($expected, qr/^50\|\d+ \d+/m, "$operator, $when: a search on the primary");
		is($standby->safe_psql('postgres', $query),
			$expected, "$operator, $when: the standby returns the same");
	}
}

same_answers('after the build');

# BM25, with weights from a segment and from pending rows
$primary->safe_psql(
	'postgres', q{
	CREATE TABLE texts AS SELECT id, test_lexemes(id, id % 20) AS words
		FROM generate_series(1, 500) id;
	CREATE INDEX ON texts USING inverted (words);
	INSERT INTO texts SELECT id, test_lexemes(id, 30) FROM generate_series(501, 550) id;
	CREATE UNLOGGED TABLE unlogged (LIKE texts INCLUDING INDEXES)});
$primary->wait_for_catchup($standby, 'replay', $primary->lsn('write'));
my $ranked = q{SET enable_seqscan = off;
	SELECT id, words <#> bm25_query('texts', 'simple', 'w7 w40') FROM texts ORDER BY 2 LIMIT 20;
	SELECT index FROM hnswc_last_scan()};
my $scores = $primary->safe_psql('postgres', $ranked);
like($scores, qr/\A(\d+\|-[\d.]+\n){20}texts_words_idx\z/, 'BM25: a search on the primary');
is($standby->safe_psql('postgres', $ranked), $scores, 'BM25: the standby returns the same scores');

# The same with a key column, a prefix and null values, after VACUUM has rewritten the segments.
$primary->safe_psql(
	'postgres', q{
	CREATE TABLE tenants AS SELECT id, id % 3 AS tenant, nullif(words, '') AS words FROM texts;
	CREATE INDEX ON tenants USING inverted (tenant, words);
	DELETE FROM tenants WHERE id % 7 = 0;
	VACUUM (INDEX_CLEANUP on) tenants;
	INSERT INTO tenants SELECT -id, tenant, words FROM tenants WHERE id < 50});
$primary->wait_for_catchup($standby, 'replay', $primary->lsn('write'));
$ranked = q{SELECT words <#> bm25_prefix_query('tenants', 'simple', 'w7 w4') FROM tenants
	WHERE tenant = 1 ORDER BY 1 LIMIT 500;};
is( $standby->safe_psql(
		'postgres', "SET enable_seqscan = off; $ranked SELECT index FROM hnswc_last_scan()"),
	$primary->safe_psql(
		'postgres', "SET enable_indexscan = off; $ranked SELECT 'tenants_tenant_words_idx'"),
	'BM25: the standby returns the rows of a key');
like(
	($standby->psql('postgres', "SELECT bm25_query('$_', 'simple', 'w7')"))[2],
	qr/ERROR:  cannot access unlogged table "unlogged" during recovery/,
	"BM25: the standby has no statistics of $_") foreach qw(unlogged unlogged_words_idx);

# a parallel build, whose pages several processes write to the WAL
$primary->safe_psql(
	'postgres', q{
	CREATE TABLE wide (id int, v vector(512)) WITH (parallel_workers = 2);
	INSERT INTO wide SELECT i, test_vector(i, 512) FROM generate_series(1, 2000) i;
	SET maintenance_work_mem = '128MB';
	SET min_parallel_table_scan_size = 0;
	CREATE INDEX wide_idx ON wide USING hnsw (v vector_l2_ops) WITH (rerank = index);
});
cmp_ok($primary->safe_psql('postgres', q{SELECT pg_relation_size('wide_idx') / 8192}),
	'>', 2 * 256, 'several processes write WAL');
$primary->wait_for_catchup($standby, 'replay', $primary->lsn('write'));
my $all = q{SET enable_seqscan = off; SET enable_sort = off;
	SELECT count(DISTINCT id), md5(string_agg(id::text, ' '))
		FROM (SELECT id FROM wide ORDER BY v <-> test_vector(0, 512)) s};
my $on_primary = $primary->safe_psql('postgres', $all);
like($on_primary, qr/^2000\|/m, 'built in parallel: the primary has all rows');
is($standby->safe_psql('postgres', $all),
	$on_primary, 'built in parallel: the standby has all rows');

# 1-bit codes in new and in reused slots
$primary->safe_psql(
	'postgres', q{
	DELETE FROM wide WHERE id % 20 = 0;
	VACUUM wide;
	INSERT INTO wide SELECT i, test_vector(i, 512) FROM generate_series(2001, 2200) i;
});
$primary->wait_for_catchup($standby, 'replay', $primary->lsn('write'));
is( $standby->safe_psql(
		'postgres', q{SELECT heap_rows, details['free']::int < 50
			FROM hnswc_check('wide_idx', true)}),
	'2100|t',
	'the standby has the 1-bit codes of inserted rows');
my $nearest = q{SET enable_seqscan = off; SELECT id FROM generate_series(2001, 2020) q,
	LATERAL (SELECT id FROM wide ORDER BY v <-> test_vector(q, 512) LIMIT 10) s};
is( $standby->safe_psql('postgres', $nearest),
	$primary->safe_psql('postgres', $nearest),
	'with 1-bit codes, the standby returns the same');

$primary->safe_psql('postgres',
	'INSERT INTO t SELECT i, test_vector(i, 32) FROM generate_series(3001, 5000) i');
$primary->safe_psql('postgres',
	'INSERT INTO t SELECT i, test_vector(1, 32) FROM generate_series(5001, 5600) i');
same_answers('after inserts');

foreach my $i (1 .. 5)
{
	$primary->safe_psql('postgres', "DELETE FROM t WHERE id % 5 = $i - 1");
	$primary->safe_psql('postgres', 'VACUUM t');
	$primary->safe_psql(
		'postgres',
		"INSERT INTO t SELECT 10000 * $i + i, test_vector(10000 * $i + i, 32)
			FROM generate_series(1, 800) i"
	);
}
same_answers('after vacuums and reuse');
is(rows_match($primary, 't', '<->'), '0 missed, 0 too many, 0 twice', 'the primary has all rows');

# Most leaves of the ivfflat index are split. 055_ivfflat_standby.pl has scans during splits.
$primary->safe_psql('postgres',
	'INSERT INTO t SELECT i, test_vector(i, 32) FROM generate_series(200001, 208000) i; VACUUM t');
same_answers('after new lists');

# after the first row that is not indexed, the index is not used for orders in which this row comes
# first
my $farthest = q{SELECT id FROM t ORDER BY -(v <-> test_vector(1, 32)) DESC LIMIT 1};
like($standby->safe_psql('postgres', "SET enable_seqscan = off; EXPLAIN $farthest"),
	qr/Index Scan/, 'descending order uses the index');
$primary->safe_psql('postgres', 'INSERT INTO t VALUES (100000, NULL)');
$primary->wait_for_catchup($standby, 'replay', $primary->lsn('write'));
is($standby->safe_psql('postgres', "SET enable_seqscan = off; $farthest"),
	100000, 'after a null was inserted, it comes first');
$primary->safe_psql('postgres', 'DELETE FROM t WHERE v IS NULL');
$primary->wait_for_catchup($standby, 'replay', $primary->lsn('write'));

# the standby is promoted
$standby->promote;
$standby->safe_psql('postgres',
	'INSERT INTO t SELECT i, test_vector(i, 32) FROM generate_series(100001, 100500) i');
is( rows_match($standby, 't', '<->'),
	'0 missed, 0 too many, 0 twice',
	'after the promotion: all rows');
my $found = recall($standby, 't', '<->');
cmp_ok($found, '>=', 0.97, "after the promotion: recall $found");

done_testing();
