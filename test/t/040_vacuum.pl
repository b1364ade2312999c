# VACUUM. Afterwards the remaining rows are found as well as in a new index. During it, inserts,
# deletes and searches continue, and the index returns every committed row and no deleted one.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use IPC::Run;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

my $rows = is_exhaustive() ? 30000 : 4000;
my $seconds = scaled(4);
my $node = hnsw_node('vacuum', 'shared_buffers = 64MB', 'max_wal_size = 1GB');
my $all_once = '0 missed, 0 too many, 0 twice';

# Rows are deleted at random, or all in one region of the space. The usual vectors would be found
# even if the removed links were not replaced.
$node->safe_psql('postgres',
	'ALTER FUNCTION test_vector RENAME TO usual_vector;'
		. slurp_file("$FindBin::RealBin/../include/hard_vector.sql"));
foreach my $case (
	[ 'l2', '<->', '', 'a fifth', 'hashint4(id) % 5 = 0' ],
	[ 'l2', '<->', 'WITH (bits = 4)', 'half', 'hashint4(id) % 2 = 0' ],
	[ 'cosine', '<=>', 'WITH (rerank = index)', 'nine of ten', 'hashint4(id) % 10 <> 0' ],
	[ 'l2', '<->', '', 'all but one of a hundred', 'hashint4(id) % 100 <> 0' ],
	[ 'l1', '<+>', 'WITH (m = 8, rerank = table)', 'a fifth', 'hashint4(id) % 5 = 0' ],
	[
		'l2', '<->', '',
		'the nearest third',
		"id IN (SELECT id FROM t ORDER BY v <-> test_vector(3, 32) LIMIT $rows / 3)"
	])
{
	my ($metric, $operator, $with, $what, $which) = @$case;
	my $name = "$metric $with, $what deleted";
	# With m = 8, recall differs by .01 between two new indexes. So the mean of several counts.
	my ($graphs, $ef) = $with =~ /m = 8/ ? (5, 40) : (1, 10);
	my ($found, $fresh) = (0, 0);

	foreach my $graph (1 .. $graphs)
	{
		my $new_seed = 'SET hnswc.seed = ' . int rand 1e9;
		$node->safe_psql(
			'postgres', qq{
			$new_seed;
			CREATE TABLE t (id int, v vector(32));
			INSERT INTO t SELECT i, test_vector(i, 32) FROM generate_series(1, $rows) i;
			CREATE INDEX t_idx ON t USING hnsw (v vector_${metric}_ops) $with;
			DELETE FROM t WHERE $which});
		$node->safe_psql('postgres', 'VACUUM t');
		is(rows_match($node, 't', $operator), $all_once, "$name: all rows once");
		$found += recall($node, 't', $operator, queries => 500, ef => $ef) / $graphs;
		$node->safe_psql('postgres', "$new_seed; REINDEX INDEX t_idx");
		$fresh += recall($node, 't', $operator, queries => 500, ef => $ef) / $graphs;
		$node->safe_psql('postgres', 'DROP TABLE t');
	}
	cmp_ok($found, '>=', $fresh - 0.02, "$name: recall $found, of a new index $fresh");
}
$node->safe_psql('postgres',
	'DROP FUNCTION test_vector; ALTER FUNCTION usual_vector RENAME TO test_vector');

# A VACUUM may be interrupted at any point, and the next one completes its work.
my $interrupted = 0;
$node->safe_psql(
	'postgres', qq{
	CREATE TABLE t (id int, v vector(32));
	INSERT INTO t SELECT i, test_vector(i - i / 5 % 2, 32) FROM generate_series(1, $rows) i;
	CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops);
	DELETE FROM t WHERE hashint4(id) % 3 = 0});
foreach my $timeout (1 .. 40)
{
	my $err;
	$node->psql('postgres', "SET statement_timeout = $timeout; VACUUM t", stderr => \$err);
	$interrupted++ if $err =~ /statement timeout/;
	next if $timeout % 10;
	is(rows_match($node, 't', '<->'),
		$all_once, "after $interrupted interrupted vacuums: all rows once");
	$node->safe_psql(
		'postgres', qq{
		DELETE FROM t WHERE id % 7 = $timeout / 10;
		INSERT INTO t SELECT $rows + 1000 * $timeout + i, test_vector(i, 32)
			FROM generate_series(1, 100) i}
	);
}
cmp_ok($interrupted, '>', 0, 'some vacuums were interrupted');
$node->safe_psql('postgres', 'VACUUM t');
is(rows_match($node, 't', '<->'), $all_once, 'after a complete vacuum: all rows once');
$node->safe_psql('postgres', 'DROP TABLE t');

# During VACUUM, a row is inserted on a new page of the index, and a duplicate of it is recorded on
# an old page that VACUUM has not read yet.
$node->safe_psql(
	'postgres', q{
	CREATE TABLE t (id int, v vector(32));
	INSERT INTO t SELECT i, test_vector(i, 32) FROM generate_series(1, 1000) i;
	INSERT INTO t SELECT 1000 + i, test_vector(1, 32) FROM generate_series(1, 5) i;
	CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops)});
my $slow_output = '';
my $slow = IPC::Run::start(
	[
		'psql', '-X', '-q', '-c', 'SET vacuum_cost_delay = 100',
		'-c', 'SET vacuum_cost_limit = 1',
		'-c', 'VACUUM t', $node->connstr('postgres')
	],
	'>',
	\$slow_output,
	'2>&1');
$node->poll_query_until('postgres',
	q{SELECT EXISTS (SELECT FROM pg_stat_progress_vacuum WHERE phase LIKE '%index%')});
select undef, undef, undef, 0.2;
$node->safe_psql(
	'postgres', qq{
	INSERT INTO t SELECT $_ + i, test_vector(2000 + i, 32) FROM generate_series(1, 100) i}
) foreach 2000, 3000;
IPC::Run::finish($slow);
is($slow_output, '', 'VACUUM meets duplicates of elements that are newer than itself');
is(rows_match($node, 't', '<->'), $all_once, 'afterwards: all rows once');
$node->safe_psql('postgres', 'DROP TABLE t');

# While VACUUM marks the rows of a cluster, rows are inserted there on new pages of the index. All
# nodes to which these link are removed, so VACUUM has to connect them with others. It is stopped
# while it sleeps, so that it holds no lock. It sleeps when it changes a page for the first time
# after the checkpoint.
$node->safe_psql(
	'postgres', q{
	CREATE FUNCTION cluster_vector(place int) RETURNS vector VOLATILE
		RETURN ARRAY[place + random(), random(), random(), random()]::vector;
	CREATE TABLE t (id serial, v vector(4));
	SELECT setseed(0.1);
	INSERT INTO t (v) SELECT cluster_vector(i % 2 * 100) FROM generate_series(1, 4000) i;
	CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops) WITH (m = 4, ef_construction = 32)});
$node->safe_psql('postgres', 'CHECKPOINT');
$node->safe_psql('postgres', 'DELETE FROM t WHERE id % 2 = 1');
$slow = IPC::Run::start(
	[
		'psql', '-X', '-q',
		(   map { ('-c', "SET vacuum_cost_$_") } 'delay = 50',
			'limit = 1', 'page_hit = 0', 'page_miss = 0'),
		'-c',
		'VACUUM t',
		$node->connstr('postgres')
	],
	'>',
	\$slow_output,
	'2>&1');
my $sleeping = q{SELECT pid FROM pg_stat_progress_vacuum JOIN pg_stat_activity USING (pid)
		WHERE phase LIKE '%index%' AND wait_event = 'VacuumDelay'};
my $stopped = '';
for (my $end = time + 60; time < $end && !$stopped;)
{
	my $pid = $node->safe_psql('postgres', $sleeping) or next;
	kill 'STOP', $pid;
	$stopped = $node->safe_psql('postgres', $sleeping) or kill 'CONT', $pid;
}
ok($stopped, 'VACUUM is stopped while it marks rows');
$node->safe_psql(
	'postgres', q{
	SELECT setseed(0.2);
	INSERT INTO t (v) SELECT cluster_vector(0) FROM generate_series(1, 400);
	INSERT INTO t (v) SELECT cluster_vector(100) FROM generate_series(1, 10)});
kill 'CONT', $stopped if $stopped;
IPC::Run::finish($slow);
cmp_ok($node->safe_psql('postgres', q{SELECT unreachable FROM hnswc_check('t_idx')}),
	'<=', 1, 'links lead to the rows inserted during VACUUM');
is(rows_match($node, 't', '<->'), $all_once, 'afterwards: all rows once');
$node->safe_psql('postgres', 'DROP TABLE t');

# Unlogged and temporary tables.
is( $node->safe_psql(
		'postgres', q{
	CREATE UNLOGGED TABLE u (id int, v vector(32));
	CREATE INDEX u_idx ON u USING hnsw (v vector_l2_ops);
	INSERT INTO u SELECT i, test_vector(i, 32) FROM generate_series(1, 1000) i;
	DELETE FROM u WHERE id % 3 = 0}),
	'',
	'an unlogged table');
$node->safe_psql('postgres', 'VACUUM u');
is(rows_match($node, 'u', '<->'), $all_once, 'an unlogged table: all rows once');
is( $node->safe_psql(
		'postgres', q{
	SET client_min_messages = warning;
	CREATE TEMP TABLE own (id int, v vector(32));
	CREATE INDEX own_idx ON own USING hnsw (v vector_l2_ops);
	INSERT INTO own SELECT i, test_vector(i % 900, 32) FROM generate_series(1, 1000) i;
	DELETE FROM own WHERE id % 3 = 0;
	\\o /dev/null
	VACUUM own;
	INSERT INTO own SELECT i, test_vector(i, 32) FROM generate_series(2001, 2300) i;
	\\o
	SELECT test_difference('own', '<->')}),
	$all_once,
	'a temporary table: all rows once');

# The concurrent load, with so few buffers that pages are evicted. Rows up to 100 are never deleted,
# and a search for one of them has to find it.
$node->append_conf('postgresql.conf', 'shared_buffers = 1MB');
$node->restart;
$node->safe_psql(
	'postgres', q{
	CREATE TABLE t (id serial, v vector(32));
	INSERT INTO t (v) SELECT test_vector(i, 32) FROM generate_series(1, 2000) i;
	CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops);
	CREATE TABLE coarse (id serial, v vector(32));
	INSERT INTO coarse (v) SELECT test_vector(i, 32) FROM generate_series(1, 1000) i;
	CREATE INDEX coarse_idx ON coarse USING hnsw (v vector_cosine_ops)
		WITH (bits = 4, m = 6, ef_construction = 24);
	CREATE TABLE searches (found bool, twice bool);
});
my $directory = PostgreSQL::Test::Utils::tempdir();
my %scripts = (
	insert => q{
\set i random(1000, 1000000)
INSERT INTO t (v) SELECT test_vector(:i + n, 32) FROM generate_series(1, 5) n;
INSERT INTO t (v) SELECT test_vector(:i % 10 + 50, 32) FROM generate_series(1, 3);
INSERT INTO coarse (v) SELECT test_vector(:i % 1500, 32) FROM generate_series(1, 2);
},
	abort => q{
\set i random(1000, 1000000)
BEGIN;
INSERT INTO t (v) SELECT test_vector(:i + n, 32) FROM generate_series(1, 3) n;
INSERT INTO coarse (v) SELECT test_vector(:i, 32);
ROLLBACK;
},
	delete => q{
\set i random(1, 1000)
DELETE FROM t WHERE id IN (SELECT id FROM t WHERE id > 100 ORDER BY hashint4(id + :i) LIMIT 8);
DELETE FROM coarse
	WHERE id IN (SELECT id FROM coarse WHERE id > 100 ORDER BY hashint4(id + :i) LIMIT 2);
},
	search => q{
\set i random(1, 100)
SET enable_seqscan = off;
SET enable_sort = off;
INSERT INTO searches SELECT bool_or(id = :i), count(*) <> count(DISTINCT id)
	FROM (SELECT id FROM t ORDER BY v <-> test_vector(:i, 32) LIMIT 500) s;
INSERT INTO searches SELECT bool_or(id = :i), count(*) <> count(DISTINCT id)
	FROM (SELECT id FROM coarse ORDER BY v <=> test_vector(:i, 32)) s;
},
	cursor => q{
\set i random(1, 100)
BEGIN;
SET LOCAL enable_seqscan = off;
SET LOCAL enable_sort = off;
SET LOCAL hnsw.iterative_scan = relaxed_order;
DECLARE c CURSOR FOR SELECT id FROM t ORDER BY v <-> test_vector(:i, 32);
FETCH 10 FROM c;
\sleep 50 ms
FETCH 1000 FROM c;
COMMIT;
});
my %weights = (insert => 4, abort => 1, delete => 4, search => 4, cursor => 1);
my @options = map {
	append_to_file("$directory/$_.sql", $scripts{$_});
	('-f', "$directory/$_.sql\@$weights{$_}")
} sort keys %scripts;
my $output = '';
my $load = IPC::Run::start(
	[ 'pgbench', '-n', '-c', '4', '-j', '2', '-T', $seconds, @options, $node->connstr('postgres') ],
	'>', \$output, '2>&1');
my $vacuums = 0;
my $errors = '';
for (my $end = time + $seconds; time < $end; $vacuums++)
{
	my $err;
	$node->psql('postgres', 'VACUUM t, coarse', stderr => \$err);
	$errors .= $err;
}
ok($load->finish, 'the load has no errors') or diag($output);
is($errors, '', "$vacuums vacuums have no errors");
is($node->safe_psql('postgres', 'SELECT count(*) FROM searches WHERE twice'),
	'0', 'no search returned a row twice');
is($node->safe_psql('postgres', 'SELECT count(*) FROM searches WHERE found IS NOT TRUE'),
	'0', 'each search found its row');
cmp_ok($node->safe_psql('postgres', 'SELECT count(*) FROM searches'),
	'>', 0, 'searches ran during the vacuums');
foreach my $when ('after the load', 'after another vacuum')
{
	is(rows_match($node, 't', '<->'), $all_once, "t $when: all rows once");
	is(rows_match($node, 'coarse', '<=>'), $all_once, "4 bits $when: all rows once");
	my $found = recall($node, 't', '<->');
	cmp_ok($found, '>=', 0.97, "recall $found");
	$node->safe_psql('postgres', 'VACUUM t, coarse');
}

done_testing();
