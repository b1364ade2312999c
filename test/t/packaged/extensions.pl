# Searches return the exact answers beside other extensions, in both orders of loading, and through
# pgbouncer. test/tools/extensions installs them and runs this test.
use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/..";
use HnswTest;
use PostgreSQL::Test::Utils;
use Test::More;

my $others = 'timescaledb,pg_hint_plan,pg_stat_statements,auto_explain,pgaudit,hypopg';
my $node = hnsw_node(
	'extensions',
	"shared_preload_libraries = '$others'",
	'shared_buffers = 64MB',
	'timescaledb.telemetry_level = off',
	'timescaledb.max_background_workers = 0',
	'pg_stat_statements.track = all',
	'pg_stat_statements.track_planning = on',
	'auto_explain.log_min_duration = 0',
	'auto_explain.log_analyze = on',
	'auto_explain.log_verbose = on',
	"pgaudit.log = 'read'",
	'pgaudit.log_relation = on',
	'hnsw.ef_search = 400',
	'max_connections = 30');
sub sql { return $node->safe_psql('postgres', $_[0]); }
sql("CREATE EXTENSION $_") foreach qw(timescaledb pg_stat_statements pgaudit hypopg pg_repack);
sql(q{
	CREATE TABLE plain (id int PRIMARY KEY, tenant int, v vector(8));
	CREATE TABLE hyper (LIKE plain INCLUDING ALL);
	SELECT create_hypertable('hyper', by_range('id', 1000));
	INSERT INTO plain SELECT i, i % 20, test_vector(i, 8) FROM generate_series(1, 4000) i;
	INSERT INTO hyper TABLE plain;
	CREATE TABLE tenants AS SELECT i AS id, i % 5 AS region FROM generate_series(0, 19) i;
});
sql(qq{
	CREATE INDEX ${_}_idx ON $_ USING hnsw (v vector_l2_ops);
	CREATE INDEX ON $_ (tenant);
	CREATE FUNCTION ${_}_near(q vector) RETURNS TABLE (id int, rank bigint) LANGUAGE sql STABLE AS
		'SELECT id, row_number() OVER (ORDER BY v <-> q) FROM $_ ORDER BY 2 LIMIT 5';
	ANALYZE;
}) foreach qw(plain hyper);

my $q = "'" . sql('SELECT test_vector(-1, 8)') . "'";
my $near = "ORDER BY v <-> $q LIMIT 5";
my @queries = (
	"SELECT id FROM @ $near",
	"SELECT id FROM @ WHERE tenant = 7 AND id > 1500 $near OFFSET 5",
	"SELECT id FROM @ ORDER BY 1 - (v <-> $q) DESC, id LIMIT 5",
	"SELECT round((v <-> $q)::numeric, 2) FROM @ ORDER BY 1 LIMIT 5",
	"SELECT id FROM @ WHERE v <-> $q < 1 $near",
	"SELECT id FROM @ WHERE tenant IN (SELECT id FROM tenants WHERE region = 2) $near",
	"SELECT id FROM plain WHERE id IN (SELECT id FROM @ WHERE tenant = 3) $near",
	"SELECT id FROM @ t
		WHERE EXISTS (SELECT FROM tenants WHERE id = t.tenant AND region = 1) $near",
	"SELECT t.id FROM @ t JOIN tenants n ON n.id = t.tenant WHERE region = 3 $near",
	"SELECT id FROM (SELECT * FROM @ WHERE tenant = 7 UNION ALL SELECT * FROM @ WHERE tenant = 8) u
		$near",
	'SELECT b.id FROM @ a JOIN @ b USING (tenant) WHERE a.id = 7 ORDER BY a.v <-> b.v LIMIT 5',
	'SELECT id FROM @, (SELECT avg(v) AS w FROM @ WHERE id < 9) a ORDER BY v <-> w LIMIT 5',
	"SELECT * FROM (SELECT id, rank() OVER (ORDER BY v <-> $q) FROM @) s WHERE rank <= 5",
	"SELECT * FROM \@_near($q)",
	'SELECT a.id, b.id FROM plain a, LATERAL (SELECT id FROM @ b ORDER BY b.v <-> a.v LIMIT 2) b
		WHERE a.id < 4 ORDER BY 1, 2');
my %exact = map { $_ => sql("SET hnswc.rewrite = off; SET enable_indexscan = off; $_") }
	map { (s/@/plain/gr, s/@/hyper/gr) } @queries;

foreach my $libraries ($others, "hnswc,$others")
{
	$node->append_conf('postgresql.conf', "shared_preload_libraries = '$libraries'");
	$node->restart;
	is(sql("SET enable_seqscan = off; $_; $_"), "$exact{$_}\n$exact{$_}", s/\s+/ /gr)
		foreach sort keys %exact;
	like(
		sql("SET enable_seqscan = off; EXPLAIN SELECT id FROM hyper $near"),
		qr/Index Scan using _hyper\w+_hyper_idx/,
		'chunks are searched by their indexes');
	like(sql("EXPLAIN /*+ SeqScan(plain) */ SELECT id FROM plain WHERE tenant = 7 $near"),
		qr/Seq Scan/, 'a hint prevents the search');
	like(sql("EXPLAIN /*+ IndexScan(plain plain_idx) */ SELECT id FROM plain WHERE id < 9 $near"),
		qr/plain_idx/, 'a hint enforces the search');
	# auto_explain cannot name a hypothetical index, with or without hnswc
	like(
		sql("SET auto_explain.log_min_duration = -1;
		SELECT hypopg_create_index('CREATE INDEX ON plain ((id % 500))');
		EXPLAIN SELECT id FROM plain WHERE id % 500 = 1 $near"),
		qr/Scan .*<\d+>btree_plain/,
		'a hypothetical index for the filter');
}
cmp_ok(sql(q{SELECT sum(calls) FROM pg_stat_statements WHERE query ~ 'rank\(\)' AND toplevel}),
	'>=', 8, 'pg_stat_statements counts rewritten queries');
like(
	slurp_file($node->logfile),
	qr/AUDIT: .*TABLE,public\.tenants,.*region = 2/,
	'pgaudit logs the tables of rewritten queries');
like(
	($node->psql('postgres', "SELECT hnswc_check('hyper_idx')"))[2],
	qr/ERROR: .* chunks of/,
	'hnswc_check() does not succeed for the empty parent');

sql('DELETE FROM plain WHERE id % 3 = 0');
$node->command_ok([qw(pg_repack -d postgres -t plain)], 'pg_repack');
is(rows_match($node, 'plain', '<->'), '0 missed, 0 too many, 0 twice', 'the index after pg_repack');

# Four clients share two sessions. Each checks that a prepared search finds a row by its vector.
my ($dir, $host, $port) = ($node->basedir, $node->host, $node->port);
my $pooled = PostgreSQL::Test::Cluster::get_free_port();
append_to_file(
	"$dir/pgbouncer.ini",
	join "\n",
	'[databases]',
	"postgres = host=$host port=$port user=postgres",
	'[pgbouncer]',
	"unix_socket_dir = $host",
	"listen_port = $pooled",
	'auth_type = any',
	'pool_mode = transaction',
	'default_pool_size = 2',
	'max_prepared_statements = 10',
	'');
append_to_file(
	"$dir/search.sql", q{\set id 3 * random(1, 1000) + 1
	BEGIN;
	SET LOCAL hnsw.ef_search = 200;
	SELECT 1 / (id = :id)::int FROM (SELECT b.id FROM plain a, plain b WHERE a.id = :id
		ORDER BY a.v <-> b.v LIMIT 1) s;
	COMMIT;});
my $pooler = IPC::Run::start([ '/usr/sbin/pgbouncer', '-q', "$dir/pgbouncer.ini" ]);
sleep 1 until -S "$host/.s.PGSQL.$pooled" || !$pooler->pumpable;
command_ok(
	[
		qw(pgbench -n -c 4 -j 4 -t 50 -M prepared -h),
		$host, '-p', $pooled, '-f', "$dir/search.sql", 'postgres'
	],
	'prepared searches through pgbouncer in transaction mode');
$pooler->kill_kill;
$node->stop;
done_testing();
