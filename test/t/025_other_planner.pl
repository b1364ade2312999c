# Queries keep their results under another extension's planner hook, which prints them as SQL and
# parses them again (modules/other_planner.c). Queries without a distance reach it unchanged.
# Each hook calls the one that was installed before it (modules/all_hooks.c).
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use PostgreSQL::Test::Utils;
use Test::More;

my $node = hnsw_node('other', 'shared_buffers = 64MB', 'max_connections = 20');
my @orders = other_planner_orders();
my ($host, $port) = ($node->host, $node->port);
$node->safe_psql(
	'postgres', q{
	CREATE TYPE mood AS ENUM ('sad', 'happy');
	CREATE TABLE t (tenant int, id int PRIMARY KEY, m mood DEFAULT 'happy', v vector(2));
	INSERT INTO t (tenant, id, v) SELECT i % 10, i, ARRAY[i, 0] FROM generate_series(1, 100) i;
	CREATE INDEX ON t USING hnsw (v vector_l2_ops);
	CREATE FUNCTION upto(n int) RETURNS SETOF int LANGUAGE sql IMMUTABLE
		AS 'SELECT generate_series(1, n)';
	CREATE FUNCTION equal_to(q vector) RETURNS SETOF t LANGUAGE sql STABLE
		AS 'SELECT * FROM t WHERE v = q';
	CREATE FUNCTION near(k int, q vector = '[0,0]') RETURNS SETOF t LANGUAGE sql STABLE
		AS 'SELECT * FROM t ORDER BY v <-> q LIMIT k';
	CREATE FUNCTION countdown(n int, q vector) RETURNS SETOF int LANGUAGE sql STABLE
		AS 'SELECT CASE WHEN n = 0 THEN 0 ELSE (SELECT * FROM countdown(n - 1, q)) END';
} . qq{
	CREATE EXTENSION postgres_fdw;
	CREATE SERVER self FOREIGN DATA WRAPPER postgres_fdw
		OPTIONS (host '$host', port '$port', dbname 'postgres', extensions 'hnswc');
	CREATE USER MAPPING FOR CURRENT_USER SERVER self;
	CREATE TABLE spread (LIKE t) PARTITION BY RANGE (id);
	CREATE FOREIGN TABLE far PARTITION OF spread FOR VALUES FROM (1) TO (101)
		SERVER self OPTIONS (table_name 't');
	CREATE TABLE here PARTITION OF spread FOR VALUES FROM (101) TO (200);
	CREATE VIEW happy AS SELECT * FROM spread WHERE m = 'happy';
});

my $all_hooks = HnswTest::build_module('all_hooks');

# Returns the hooks of modules/all_hooks.c that a join calls, if these libraries are loaded.
sub called_hooks
{
	my ($libraries, $table, $order) = @_;
	local $ENV{PGOPTIONS} = "-c session_preload_libraries=$libraries";
	my $query = "EXPLAIN ANALYZE SELECT FROM $table JOIN pg_am ON id = oid ORDER BY $order";
	my %called = map { $_ => 1 } ($node->psql('postgres', $query))[2] =~ /NOTICE:  (\w+)/g;
	return join ' ', sort keys %called;
}

# A query of t would load hnswc.
my $without = called_hooks($all_hooks, 'pg_database d (id)', 'id');
cmp_ok(scalar(split ' ', $without), '>=', 9, 'a join calls all hooks');
is(called_hooks("$all_hooks,hnswc", 't', $_), $without, "earlier hooks are called for ORDER BY $_")
	foreach 'id', q{v <-> '[0,0]'};

# Returns a query as the other extension gets it: as "sql" or as a "tree".
sub received
{
	my ($form, $rewrite, $query) = @_;
	local $ENV{PGOPTIONS} = "$orders[0] -c other_planner.show=$form -c hnswc.rewrite=$rewrite";
	my (undef, undef, $notices) = $node->psql('postgres', $query, on_error_die => 1);
	return $notices || die 'no query was reported';
}

is(received('tree', 'on', $_), received('tree', 'off', $_), "unchanged: $_")
	foreach (
	'SELECT id FROM t, upto(1 + 1) u WHERE id = u ORDER BY id LIMIT 1',
	q{SELECT id FROM equal_to('[1,0]')},
	'SELECT id FROM happy ORDER BY id LIMIT 1',
	# no rewrite applies to this search
	q{SELECT a.id FROM t a JOIN t b ON a.tenant = b.tenant ORDER BY a.v <-> b.v LIMIT 1});
like(
	received(
		'sql', 'on', 'SELECT b.id FROM t a, t b
		WHERE a.tenant = 7 AND a.id = 7 AND b.tenant = a.tenant ORDER BY a.v <-> b.v LIMIT 3'),
	qr/\(b\.tenant = a\.tenant\).*ORDER BY \(\( SELECT/s,
	'a rewrite keeps equalities');

# Citus refuses these forms if they are rewritten. They reach it unchanged, and have the same plan.
$node->safe_psql(
	'postgres', q{
	CREATE TABLE s (tenant int, id int, v vector(2), w vector(2), PRIMARY KEY (tenant, id))
		PARTITION BY LIST (tenant);
	CREATE TABLE s_all (w vector(2), v vector(2), id int NOT NULL, tenant int NOT NULL);
	ALTER TABLE s ATTACH PARTITION s_all DEFAULT;
	CREATE TABLE r (id int PRIMARY KEY, v vector(2));
	CREATE INDEX ON r USING hnsw (v vector_l2_ops);
	CREATE FUNCTION two(n int) RETURNS SETOF int LANGUAGE sql IMMUTABLE
		AS 'SELECT n UNION ALL SELECT n + 1';
	CREATE FUNCTION origin() RETURNS vector LANGUAGE sql STABLE
		AS $$SELECT v - v FROM t WHERE id = 1$$;
	CREATE FUNCTION near_s(q vector) RETURNS SETOF int LANGUAGE sql STABLE
		AS 'SELECT id FROM s ORDER BY v <-> q LIMIT 3';
});
my $self_join = 'SELECT b.id FROM s a, s b WHERE a.tenant = 7 AND a.id = 7 AND b.tenant = a.tenant';
my $union = '(SELECT * FROM s WHERE id < 5 UNION ALL SELECT * FROM s WHERE id > 9) u';
my $by_zero = q{ORDER BY v <-> '[0,0]'};
my @refused = (
	"$self_join AND NOT EXISTS (SELECT FROM s WHERE s.tenant = a.tenant AND s.id = b.id + 50)
		ORDER BY a.v <-> b.v LIMIT 3",
	'SELECT s.id FROM r LEFT JOIN s ON true WHERE r.id = 1 ORDER BY s.v <-> r.v LIMIT 3',
	'SELECT f.id FROM s o, LATERAL (SELECT b.id FROM s b,
		(SELECT avg(v) v FROM s WHERE tenant = o.tenant) a
		WHERE b.tenant = o.tenant ORDER BY a.v <-> b.v LIMIT 1) f WHERE o.id = 7',
	"SELECT id FROM $union WHERE EXISTS (SELECT FROM s WHERE tenant = u.tenant AND id = u.id + 10)
		$by_zero LIMIT 3",
	"SELECT u FROM s, two(id) u $by_zero LIMIT 2",
	'SELECT a.id FROM s a JOIN s b USING (id), r WHERE r.id = 1 ORDER BY a.v <-> r.v LIMIT 3',
	# others of these kinds
	'SELECT a.id FROM r, s a LEFT JOIN s b USING (id) WHERE r.id = 1 ORDER BY a.v <-> r.v LIMIT 3',
	'SELECT (WITH a AS (SELECT avg(v) v FROM s WHERE tenant = o.tenant)
		SELECT (SELECT id FROM s, a ORDER BY a.v <-> s.v LIMIT 1)) FROM s o',
	"SELECT (SELECT max(id) FROM s WHERE tenant = u.tenant) FROM $union $by_zero LIMIT 3",
	"SELECT (SELECT id FROM $union WHERE tenant = o.tenant $by_zero LIMIT 1) FROM s o",
	"SELECT id FROM s WHERE tenant IN (SELECT id FROM r WHERE id < 3) $by_zero LIMIT 3",
	'SELECT n FROM s, near_s(v) n',
	"SELECT (SELECT id FROM s, origin() q WHERE id > o.id ORDER BY v <-> q LIMIT 1) FROM s o");
# These forms are rewritten, but only if they can use an index.
my @plain = (
	"$self_join ORDER BY a.v <-> b.v LIMIT 3",
	'SELECT s.id FROM r, s WHERE r.id = 1 ORDER BY s.v <-> r.v LIMIT 3',
	'WITH a AS (SELECT avg(v) v FROM r) SELECT id FROM s, a ORDER BY a.v <-> s.v LIMIT 3',
	'SELECT id FROM s JOIN r USING (id), origin() q ORDER BY s.v <-> q LIMIT 3',
	"SELECT id FROM $union $by_zero LIMIT 3",
	q{SELECT * FROM near_s('[0,0]')},
	q{WITH c AS (TABLE s) SELECT id FROM c ORDER BY round(v <-> '[0,0]') LIMIT 3},
	"SELECT rank() OVER ($by_zero) FROM s ORDER BY 1 LIMIT 3",
	"SELECT FROM (SELECT rank() OVER ($by_zero) FROM s) n WHERE rank < 3");

# Returns the queries whose text, as the other extension gets it, or plan depends on hnswc.rewrite.
sub rewritten
{
	my @queries = @_;
	my ($on, $off) = map {
		local $ENV{PGOPTIONS} = "$orders[0] -c other_planner.show=sql -c hnswc.rewrite=$_";
		my (undef, $plans, $texts) = $node->psql(
			'postgres',
			join('', map { "$_; EXPLAIN (COSTS OFF) $_;\n\\echo NEXT\n\\warn NEXT\n" } @queries),
			on_error_die => 1);
		[ map { (split /NEXT/, $plans)[$_] . (split /NEXT/, $texts)[$_] } 0 .. $#queries ];
	} qw(on off);
	return [ @queries[ grep { $on->[$_] ne $off->[$_] } 0 .. $#queries ] ];
}

is_deeply(rewritten(@refused, @plain), [], 'no rewrite without an index');
$node->safe_psql('postgres',
	'CREATE INDEX ON s USING hnsw (v vector_ip_ops); CREATE INDEX ON s USING hnsw (w vector_l2_ops)'
);
is_deeply(rewritten(@refused, @plain), [], 'no rewrite with indexes for other searches');
$node->safe_psql('postgres', 'CREATE INDEX ON s_all USING hnsw (v vector_l2_ops)');
is_deeply(rewritten(@refused, @plain), \@plain, 'only plain forms are rewritten with an index');

# Queries, in which $1 is 0, and their results.
my $near = q{ORDER BY v <-> '[0,0]' LIMIT 3};
my $like_a = 'ORDER BY a.v <-> b.v LIMIT 3';
my $skipped = 'SELECT CASE WHEN $1 = 0 THEN 0 ELSE (SELECT count(*) FROM %s) END';
my %results = (
	"SELECT id FROM t WHERE id IN (SELECT id FROM t) $near" => '1,2,3',
	"SELECT id FROM (SELECT * FROM t WHERE tenant = 7 UNION ALL SELECT * FROM t WHERE tenant = 8) u
		WHERE id > (SELECT 7) $near OFFSET 1" => '17,18,27',
	"SELECT b.id FROM t a JOIN t b USING (tenant) WHERE a.id = 7 $like_a" => '7,17,27',
	"SELECT b.id FROM (SELECT min(id), min(tenant), avg(v) FROM t WHERE id = 1) a (x, y, v), t b
		$like_a" => '1,2,3',
	'SELECT i FROM (t a JOIN t b (n, i, o, w) ON id = 1) j ORDER BY v <-> w LIMIT 3' => '1,2,3',
	'SELECT id FROM spread a JOIN t USING (id), origin() ORDER BY a.v <-> origin LIMIT 3' =>
		'1,2,3',
	'WITH input AS MATERIALIZED (SELECT origin() q)
		SELECT tenant FROM spread, input GROUP BY tenant ORDER BY min(v <-> q) LIMIT 3' => '1,2,3',
	'WITH s AS (SELECT id, v <-> q AS d FROM t, origin() q)
		SELECT id FROM s ORDER BY d LIMIT 3' => '1,2,3',
	'SELECT n FROM near(k => 2) f (a, n)' => '1,2',
	'SELECT pg_typeof(f) FROM near(1) f' => 't',
	q{SELECT * FROM countdown(2, '[0,0]')} => '0',
	"SELECT m::text || id FROM happy WHERE id > (SELECT 1) $near" => 'happy2,happy3,happy4',
	"SELECT id FROM spread WHERE CASE WHEN \$1 = 0 THEN true ELSE id < 9 / \$1 END $near" =>
		'1,2,3',
	map { sprintf($skipped, $_) => '0' } 'generate_series(1, 100 / $1)', 'near(100 / $1)',
	"(SELECT FROM t WHERE id IN (SELECT id FROM t WHERE tenant = 1 / \$1) $near) s",
	q{(SELECT FROM t ORDER BY round(v <-> '[0,0]') + 1 / 0 LIMIT 1) s});
foreach my $order ('-c session_preload_libraries=hnswc', @orders)
{
	local $ENV{PGOPTIONS} = $order;
	foreach my $query (sort keys %results)
	{
		my (undef, $out, $error) =
			$node->psql('postgres', "PREPARE q(int) AS SELECT ARRAY($query); EXECUTE q(0)");
		is($out . $error, "{$results{$query}}", $query =~ s/\s+/ /gr);
	}
}

# The SQL tests of the planner. make test runs each in one of the orders, longer runs in both.
my @tests = (
	'hidden_rows',
	map { "hnsw_$_" } qw(filtered hybrid keys missing one_row order own planner range rank scores));
my $output = PostgreSQL::Test::Utils::tempdir();
symlink("$FindBin::RealBin/../../expected", "$output/expected") or die "symlink: $!";
foreach my $turn (0 .. $#orders)
{
	my $order = $orders[$turn];
	my @chosen = @tests[ grep { $_ % @orders == $turn || scaled(1) > 1 } 0 .. $#tests ];
	local $ENV{PGOPTIONS} = "$order -c hnswc.seed=0";    # as for their expected output
	ok( run_log(
			[
				$ENV{PG_REGRESS}, '--bindir=',
				"--host=$host", "--port=$port",
				'--inputdir=test', "--outputdir=$output",
				'--load-extension=hnswc', @chosen
			]),
		"the planner's tests pass with $order") or diag slurp_file("$output/regression.diffs");
}

# Rewrites that SQL could not express do not apply.
$node->safe_psql(
	'postgres', q{
	CREATE TABLE gap (id int, dropped int, v vector(2));
	ALTER TABLE gap DROP COLUMN dropped;
	INSERT INTO gap VALUES (1, '[1,1]');
	CREATE FUNCTION near_gap(q vector) RETURNS SETOF gap LANGUAGE sql STABLE
		AS 'SELECT * FROM gap ORDER BY v <-> q LIMIT 3';
});
my %unchanged = (
	q{SELECT j.id FROM (near_gap('[0,0]') n JOIN gap USING (id)) j} => '1',
	"SELECT id FROM (SELECT * FROM t WHERE tenant = 1 UNION ALL SELECT * FROM t WHERE tenant = 2) u
		WHERE to_jsonb(u) ? 'id' $near" => '1,2,11',
	"SELECT to_jsonb(s) -> 'id' FROM (SELECT id, v FROM spread) s $near" => '1,2,3');
foreach my $order (@orders)
{
	local $ENV{PGOPTIONS} = $order;
	is($node->safe_psql('postgres', "SELECT ARRAY($_)"), "{$unchanged{$_}}", s/\s+/ /gr)
		foreach sort keys %unchanged;
}

# Privileges and policies are those of the partitioned table, not of its partitions.
$node->safe_psql(
	'postgres', qq{
	CREATE ROLE parent_reader;
	CREATE USER MAPPING FOR parent_reader SERVER self
		OPTIONS (user '@{[ $node->safe_psql('postgres', 'SELECT user') ]}',
			password_required 'false');
	GRANT SELECT ON spread TO parent_reader;
	INSERT INTO here VALUES (1, 101, 'sad', '[0,0]');
	ALTER TABLE here ENABLE ROW LEVEL SECURITY;
});
foreach my $order (@orders)
{
	local $ENV{PGOPTIONS} = $order;
	is( $node->safe_psql(
			'postgres', "SET ROLE parent_reader; SELECT ARRAY(SELECT id FROM spread $near)"),
		'{101,1,2}',
		'a search needs no privileges on partitions');
}
$node->stop;
done_testing();
