# Moving data of every type: dump and restore with all indexes, logical replication, and a foreign
# table whose ORDER BY runs on the remote server.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $node = hnsw_node('source', 'wal_level = logical');
my $table = 'CREATE TABLE t (id int PRIMARY KEY, v vector(24), h halfvec(24),
		i int8vec(24), s sparsevec(24), b bit(24), words tsvector, weights bm25_weights)';
my @classes = (
	[ 'v', 'vector_l2_ops', '<->' ],
	[ 'v', 'vector_ip_ops', '<#>' ],
	[ 'v', 'vector_cosine_ops', '<=>' ],
	[ 'v', 'vector_l1_ops', '<+>' ],
	[ 'h', 'halfvec_l2_ops', '<->' ],
	[ 'h', 'halfvec_cosine_ops', '<=>' ],
	[ 'i', 'int8vec_l2_ops', '<->' ],
	[ 's', 'sparsevec_l2_ops', '<->' ],
	[ 'b', 'bit_hamming_ops', '<~>' ],
	[ 'b', 'bit_jaccard_ops', '<%>' ]);
$node->safe_psql(
	'postgres',
	"$table; INSERT INTO t SELECT i, v, v,
		(v * array_fill(30, ARRAY[24])::vector)::int8vec, v, binary_quantize(v)::bit(24)
		FROM (SELECT i, test_vector(i, 24) AS v FROM generate_series(1, 600) i) x;
	INSERT INTO t VALUES (601, NULL,
		('[65504,6e-8,-0,' || repeat('0,', 20) || '1]')::halfvec(24), NULL, '{}/24', NULL)"
);
foreach my $class (@classes)
{
	my ($column, $name) = @$class;
	$node->safe_psql(
		'postgres',
		"CREATE INDEX t_${column}_$name ON t USING hnsw ($column $name)
			WITH (m = 12, ef_construction = 50)"
	);
}
my $inverted = 'CREATE INDEX ON t USING inverted (s);
	CREATE INDEX ON t USING inverted (s sparsevec_cosine_ops);
	CREATE INDEX ON t USING inverted (words);
	CREATE INDEX t_s_keys ON t USING inverted ((id % 3), s)';
$node->safe_psql(
	'postgres', qq{$inverted;
	UPDATE t SET words = test_lexemes(id, id % 20);
	UPDATE t SET weights = bm25_query('t', 'simple', 'w7 w' || id) WHERE id <= 10;
	CREATE VIEW ranked AS SELECT id, words <#> bm25_query('t', 'english', 'w7 w40') AS distance
		FROM t ORDER BY distance, id LIMIT 10;
	CREATE MATERIALIZED VIEW stored_ranks AS TABLE ranked;
	REINDEX INDEX t_words_idx});
my $rank = 'SET enable_seqscan = off; TABLE ranked; SELECT index FROM hnswc_last_scan()';
my $ranks = $node->safe_psql('postgres', 'TABLE ranked');

# Tests that all inverted indexes exist, and have the rows of the table.
sub has_inverted
{
	my ($server, $database, $name) = @_;
	return is(
		$server->safe_psql(
			$database, q{SELECT string_agg(opcname, ' ' ORDER BY opcname)
			FROM unnest('{t_s_idx, t_s_idx1, t_words_idx, t_s_keys}'::regclass[]) i
				JOIN pg_index ON indexrelid = i
				JOIN pg_opclass c ON c.oid = indclass[0], hnswc_stats(i) s, hnswc_check(i, true)
			WHERE s.kind = 'inverted' AND heap_rows = 601}),
		'inverted_int4_ops sparsevec_cosine_ops sparsevec_ip_ops tsvector_bm25_ops',
		"$name: inverted indexes");
}
my $in_range = q{SELECT id FROM t WHERE id % 3 = 1 AND id > 100
	ORDER BY h <#> (SELECT h FROM t WHERE id = 7) LIMIT 5};
my $nearest = $node->safe_psql('postgres', $in_range);
$node->safe_psql('postgres',
	'CREATE INDEX t_keys ON t USING ivfflat ((id % 3), id, h halfvec_ip_ops)');
my $contents = q{SELECT string_agg(t::text, E'\n' ORDER BY id) FROM t};
my $expected = $node->safe_psql('postgres', $contents);

# dump and restore
my $file = PostgreSQL::Test::Utils::tempdir() . '/dump';
foreach my $format ('plain', 'custom')
{
	my $database = "restored_$format";
	command_ok(
		[ 'pg_dump', '-F', $format, '-f', "$file.$format", '-d', $node->connstr('postgres') ],
		"$format: pg_dump");
	$node->safe_psql('postgres', "CREATE DATABASE $database");
	if ($format eq 'plain')
	{
		command_ok(
			[
				'psql', '-X', '-q', '-v',
				'ON_ERROR_STOP=1', '-d', $node->connstr($database), '-f',
				"$file.$format"
			],
			"$format: restored");
	}
	else
	{
		command_ok([ 'pg_restore', '-e', '-d', $node->connstr($database), "$file.$format" ],
			"$format: restored");
	}
	is($node->safe_psql($database, $contents), $expected, "$format: the same rows");
	is( $node->safe_psql(
			$database,
			"SELECT count(*) FROM pg_indexes
				WHERE indexdef LIKE '%USING hnsw%m=%12%ef_construction=%50%'"
		),
		scalar(@classes),
		"$format: all indexes with their options");
	has_inverted($node, $database, $format);
	is( $node->safe_psql(
			$database, "SET enable_sort = off; $in_range; SELECT index FROM hnswc_last_scan()"),
		"$nearest\nt_keys",
		"$format: key columns of ivfflat");
	is($node->safe_psql($database, $rank), "$ranks\nt_words_idx", "$format: a view with BM25");
	is($node->safe_psql($database, 'TABLE stored_ranks'), $ranks, "$format: a materialized one");
	foreach my $class (@classes)
	{
		my ($column, $name, $operator) = @$class;
		is( $node->safe_psql(
				$database,
				"SET enable_seqscan = off; SELECT 7 IN (SELECT id FROM t
					ORDER BY $column $operator (SELECT $column FROM t WHERE id = 7) LIMIT 20)"
			),
			't',
			"$format: a search with $name");
	}
}

# After a schema-only restore, BM25 needs nothing but the rows.
$node->safe_psql('postgres', 'CREATE DATABASE only_schema');
my @restore = ('pg_restore', '-e', '-d', $node->connstr('only_schema'));
command_ok([ @restore, '--schema-only', "$file.custom" ], 'schema only: restored');
is($node->safe_psql('only_schema', $rank), 't_words_idx', 'schema only: a search finds no rows');
command_ok([ @restore, '--data-only', '-t', 't', "$file.custom" ], 'schema only: rows are added');
is($node->safe_psql('only_schema', $rank), "$ranks\nt_words_idx", 'schema only: the same scores');

# logical replication
my $subscriber = PostgreSQL::Test::Cluster->new('subscriber');
$subscriber->init;
$subscriber->start;
$subscriber->safe_psql('postgres',
	"CREATE EXTENSION hnswc; $table; CREATE INDEX ON t USING hnsw (v vector_l2_ops); $inverted");
$node->safe_psql('postgres', 'CREATE PUBLICATION p FOR TABLE t');
$subscriber->safe_psql('postgres',
		  'CREATE SUBSCRIPTION s CONNECTION $c$'
		. $node->connstr('postgres')
		. '$c$ PUBLICATION p WITH (binary = true)');
$subscriber->poll_query_until('postgres',
	"SELECT count(*) = 1 FROM pg_subscription_rel WHERE srsubstate = 'r'")
	or die 'no initial copy';
$node->safe_psql(
	'postgres',
	'UPDATE t SET v = test_vector(9000, 24) WHERE id = 5; DELETE FROM t WHERE id = 6;
		INSERT INTO t SELECT 700, v, h, i, s, b, words, weights FROM t WHERE id = 8'
);
$node->wait_for_catchup('s');
is( $subscriber->safe_psql('postgres', $contents),
	$node->safe_psql('postgres', $contents),
	'logical replication: the same rows');
is( $subscriber->safe_psql(
		'postgres',
		'SET enable_seqscan = off;
			SELECT id FROM t ORDER BY v <-> (SELECT v FROM t WHERE id = 5) LIMIT 1'
	),
	'5',
	'logical replication: the subscriber has its own index');
has_inverted($subscriber, 'postgres', 'logical replication');

# a foreign table
SKIP:
{
	skip 'postgres_fdw is not installed',
		2
		if $node->safe_psql('postgres',
		"SELECT count(*) FROM pg_available_extensions WHERE name = 'postgres_fdw'") eq '0';
	my $port = $node->port;
	my $host = $node->host;
	$subscriber->safe_psql(
		'postgres', qq{
		CREATE EXTENSION postgres_fdw;
		CREATE SERVER far FOREIGN DATA WRAPPER postgres_fdw
			OPTIONS (host '$host', port '$port', dbname 'postgres', extensions 'hnswc');
		CREATE USER MAPPING FOR CURRENT_USER SERVER far;
		CREATE FOREIGN TABLE far_t (id int, v vector(24), h halfvec(24), i int8vec(24),
			s sparsevec(24), b bit(24)) SERVER far OPTIONS (table_name 't');
	});
	my $query = "SELECT id FROM far_t ORDER BY v <-> (SELECT v FROM t WHERE id = 17) LIMIT 3";
	like(
		$subscriber->safe_psql('postgres', "EXPLAIN (VERBOSE, COSTS OFF) $query"),
		qr/Remote SQL: .*ORDER BY.*<->.*LIMIT 3/,
		'foreign table: the remote server sorts and limits');
	is( $subscriber->safe_psql('postgres', $query),
		$node->safe_psql('postgres', 'SELECT id FROM t ORDER BY v <-> test_vector(17, 24) LIMIT 3'),
		'foreign table: the same rows');
}

done_testing();
