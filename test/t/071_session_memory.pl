# The memory of a session is limited. It depends on the indexes that were used last, but not on the
# number of queries or of indexes that have been used.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;
use Watch;

my $megabyte = 1024 * 1024;
my ($dims, $rows) = (32, 3000);
# Each round runs $shapes queries.
my $shapes = 22;
my $queries = $shapes * (is_exhaustive() ? 5000 : 500);
# After the first rounds, everything that a session allocates once has been allocated.
my $rounds = $queries / $shapes;
my $first = $rounds / 10;
# Maximum growth by all queries, in bytes.
my $grown_by_queries = 256 * 1024;

my $node =
	hnsw_node('session_memory', 'shared_buffers = 256MB', 'max_parallel_workers_per_gather = 0');
$node->safe_psql(
	'postgres', qq{
	CREATE TABLE t (id int, v vector($dims));
	INSERT INTO t SELECT i, test_vector(i, $dims) FROM generate_series(1, $rows) i;
	CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops);
	CREATE TABLE lists (LIKE t);
	INSERT INTO lists TABLE t;
	CREATE INDEX lists_idx ON lists USING ivfflat (v);
	CREATE TABLE few (id int, v vector($dims));
	CREATE INDEX few_idx ON few USING hnsw (v vector_cosine_ops) WITH (rerank = table);
	INSERT INTO few SELECT i, test_vector(i, $dims) FROM generate_series(1, 300) i;
	CREATE TABLE s AS SELECT i AS id,
		format('{%s:1,%s:2}/1000', 1 + i % 10, 20 + i % 300)::sparsevec(1000) AS v
		FROM generate_series(1, 1000) i;
	CREATE INDEX s_idx ON s USING hnsw (v sparsevec_l2_ops) WITH (m = 4, ef_construction = 8);
	CREATE TABLE q AS SELECT i AS id, test_vector(1000000 + i, $dims) AS v
		FROM generate_series(1, 100) i;
	ANALYZE;
	CREATE FUNCTION fails() RETURNS int LANGUAGE plpgsql AS 'BEGIN RAISE EXCEPTION ''stop''; END';
});

# SQL that returns the bytes in this backend's memory contexts and, on the server, its process id.
my $contexts =
	q{SELECT 'memory', sum(total_bytes), pg_backend_pid() FROM pg_backend_memory_contexts};

# A round of queries: complete and partial reads, errors, inserts and rollbacks.
sub round
{
	my ($n) = @_;
	my $q = "(SELECT v FROM q WHERE id = " . (1 + $n % 100) . ")";
	my $id = 1000000 + $n;
	return qq{
		SELECT id FROM t ORDER BY v <-> $q LIMIT 10;
		SELECT id FROM t ORDER BY v <-> $q LIMIT 10 OFFSET 20;
		SELECT id FROM t WHERE id % 50 = 3 ORDER BY v <-> $q LIMIT 10;
		SELECT id FROM t WHERE v <-> $q < 0.5 ORDER BY v <-> $q LIMIT 10;
		SELECT 1 / (1 + (v <-> $q)) AS d FROM t ORDER BY d DESC LIMIT 3;
		SELECT id FROM few ORDER BY v <=> $q LIMIT 10;
		SELECT id FROM few ORDER BY v <=> $q;
		SELECT id FROM s ORDER BY v <-> '{1:1,25:2}/1000' LIMIT 7;
		SELECT q.id, (SELECT t.id FROM t ORDER BY t.v <-> q.v LIMIT 1) FROM q WHERE q.id < 5;
		EXECUTE prepared(10);
		EXECUTE prepared(100);
		SET hnsw.ef_search = 200; EXECUTE prepared(1); RESET hnsw.ef_search;
		BEGIN; DECLARE c CURSOR FOR SELECT id FROM t ORDER BY v <-> $q; FETCH 5 FROM c;
			SELECT id FROM t ORDER BY v <-> $q LIMIT 2; FETCH 5 FROM c; COMMIT;
		BEGIN; DECLARE c CURSOR WITH HOLD FOR SELECT id FROM t ORDER BY v <-> $q LIMIT 20;
			FETCH 5 FROM c; COMMIT; CLOSE c;
		SELECT fails() FROM (SELECT id FROM t ORDER BY v <-> $q LIMIT 10) s;
		BEGIN; SAVEPOINT s;
			SELECT fails() FROM (SELECT id FROM few ORDER BY v <=> $q LIMIT 10 OFFSET 0) s;
			ROLLBACK TO s; SELECT id FROM t ORDER BY v <-> $q LIMIT 1; COMMIT;
		INSERT INTO few VALUES ($id, $q);
		BEGIN; INSERT INTO few VALUES ($id, $q); ROLLBACK;
		SELECT id FROM lists ORDER BY v <-> $q LIMIT 10;
		INSERT INTO lists VALUES ($id, $q);
		DELETE FROM few WHERE id = $id;
		EXPLAIN SELECT id FROM t ORDER BY v <-> $q LIMIT 10;
	};
}

# Runs a script in one session. Returns the values that $contexts printed and, if requested, other
# parts of the output.
sub memories
{
	my ($script) = @_;
	my ($stdout, $stderr) = ('', '');
	$node->psql(
		'postgres', "SET enable_seqscan = off; $script",
		stdout => \$stdout,
		stderr => \$stderr,
		on_error_stop => 0);
	$stderr =~ s/.*ERROR:  stop(\nCONTEXT: .*)?\n?//g;
	is($stderr, '', 'there are only the expected errors');
	return $stdout =~ /^memory\|(\d+)\|/mg;
}

my $prepare =
	  "PREPARE prepared(int) AS SELECT id FROM t ORDER BY v <-> (SELECT v FROM q LIMIT 1) "
	. "LIMIT \$1;\n";
my ($after_few, $after_all) = memories(
	$prepare
		. join("\n",
		(map { round($_) } 1 .. $first), "$contexts;",
		(map { round($_) } $first + 1 .. $rounds), "$contexts;"));
note(
	sprintf(
		'%d queries: %.2f MB in memory contexts, after a tenth of them %.2f MB',
		$queries,
		$after_all / $megabyte,
		$after_few / $megabyte));
cmp_ok($after_all - $after_few,
	'<=', $grown_by_queries, 'queries do not increase the memory of a session');

# A session keeps the states of the 32 indexes that it has used last. It frees others, and those of
# rebuilt indexes, only at the end of a transaction, because scans may point to them.
my $states = q{SELECT count(*) FROM pg_backend_memory_contexts WHERE name = 'hnsw index state';};

sub use_new_index
{
	my ($table) = @_;
	return "CREATE TABLE $table (v vector(2)); CREATE INDEX ON $table USING hnsw (v vector_l2_ops);
		INSERT INTO $table VALUES ('[1,2]');";
}
my ($during, $after) = split /\n/,
	$node->safe_psql('postgres',
	join('', 'BEGIN;', (map { use_new_index("t$_") } 1 .. 50), "$states COMMIT; $states"));
is($during, 50, 'a transaction keeps the states of all its indexes');
cmp_ok($after, '<=', 33, 'afterwards the session keeps only the last ones');

# TRUNCATE keeps the files of a table that is new in the transaction.
is( $node->safe_psql(
		'postgres', qq{BEGIN; ${\use_new_index('rebuilt')}
		TRUNCATE rebuilt; INSERT INTO rebuilt VALUES ('[1,2]'); $states COMMIT; $states}),
	"2\n1",
	'an index that is rebuilt in its file gets a new state, and the commit frees the old one');

# A single query on a large table takes little memory.
$node->safe_psql(
	'postgres', q{
	CREATE TABLE large (id int, filler text, v vector(3));
	ALTER TABLE large ALTER filler SET STORAGE PLAIN;
	INSERT INTO large SELECT i, repeat('x', 7500), ARRAY[i, i % 100, 1]::vector
		FROM generate_series(1, 10000) i;
	CREATE INDEX large_idx ON large USING hnsw (v vector_l2_ops)});
my $state = $node->safe_psql(
	'postgres', q{
	SET enable_seqscan = off;
	SELECT FROM large ORDER BY v <-> '[1,2,3]' LIMIT 10;
	SELECT sum(total_bytes) FROM pg_backend_memory_contexts WHERE name = 'hnsw index state'});
$state =~ s/^\s+//;
cmp_ok($state, '<=', 100 * 1024,
	'a session that has read few pages of a large table remembers only these');

done_testing();
