# The recipes of docs/MIGRATION.md with pgvector itself, whose functions round differently.
use strict;
use warnings;
use FindBin;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $root = "$FindBin::RealBin/../..";
my $node = PostgreSQL::Test::Cluster->new('main');
$node->init;
$node->start;

sub sql { my ($database, $sql) = @_; return $node->safe_psql($database, $sql); }

sql('postgres', 'CREATE DATABASE olddb');
sql('olddb', q{CREATE EXTENSION vector; CREATE EXTENSION amcheck;
	CREATE TABLE items AS SELECT i AS id, a::vector(96) AS v, a::halfvec(96) AS h,
		a::sparsevec(96) AS s
	FROM generate_series(1, 500) i, LATERAL (SELECT ARRAY(SELECT CASE WHEN hashint4(i + j) % 3 <> 0
		THEN sin(i * j) END FROM generate_series(1, 96) j) AS n) n,
		LATERAL (SELECT array_replace(n, NULL, 0)::real[] AS a) a});

# Returns the script's errors for a copy of olddb with further objects, or '' if it succeeds.
sub in_place
{
	my ($name, $objects) = @_;
	sql('postgres', "CREATE DATABASE $name TEMPLATE olddb");
	sql($name, $objects);
	my ($status, undef, $errors) =
		$node->psql($name, '', extra_params => [ '-f', "$root/migrate/pgvector_to_hnswc.sql" ]);
	return $status ? $errors : '';
}

is( in_place(
		'btrees', q{
		ALTER TABLE items ADD norm float8; UPDATE items SET norm = vector_norm(v);
		CREATE FUNCTION inner_norm(v vector) RETURNS float8 IMMUTABLE LANGUAGE plpgsql
			AS 'BEGIN RETURN public.vector_norm(v); END';
		CREATE FUNCTION outer_norm(v vector) RETURNS float8 IMMUTABLE RETURN inner_norm(v);
		CREATE INDEX ON items USING hnsw (h halfvec_l2_ops);
		ALTER TABLE items ADD CHECK (vector_norm(v) > 0);
		CREATE INDEX by_norm ON items (vector_norm(v));
		CREATE INDEX by_distance ON items ((v <#> h::vector));
		CREATE INDEX by_function ON items (outer_norm(v));
		CREATE INDEX by_predicate ON items (id) WHERE vector_norm(v) > norm;
		CREATE INDEX by_vector ON items (v);
		CREATE INDEX by_halfvec ON items (h);
		CREATE INDEX by_sparsevec ON items (s);
		CREATE INDEX by_text ON items (md5(v::text || h::text || s::text))}),
	'',
	'a database with B-trees is converted');
ok(sql('btrees', 'SELECT count(*) FROM items WHERE vector_norm(v) + 0 > norm'),
	'norms have changed');
is(($node->psql('btrees', "SELECT bt_index_check('by_$_', heapallindexed => true)"))[2],
	'', "index by_$_ has every row, in order")
	foreach qw(norm distance function predicate vector halfvec sparsevec text);

like(
	in_place(
		'partitions', q{
		CREATE TABLE parts (LIKE items) PARTITION BY HASH (vector_norm(v));
		CREATE TABLE parts_0 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 0);
		CREATE TABLE parts_1 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 1);
		INSERT INTO parts TABLE items}),
	qr/would violate: bounds of partition public\.parts_0, bounds of partition public\.parts_1/,
	'rows that would be in the wrong partition prevent the conversion');

# Runs the guide's commands that rename the extension in a dump, and returns true if they succeed.
sub dump_and_restore
{
	my ($recipe) = slurp_file("$root/docs/MIGRATION.md") =~ /^```\n([^`]*\bsed [^`]*)^```/m;
	my $directory = PostgreSQL::Test::Utils::tempdir();
	local @ENV{qw(PGHOST PGPORT)} = ($node->host, $node->port);
	return run_log([ 'sh', '-c', "cd '$directory' || exit; $recipe" ]);
}

my $line = 'CREATE EXTENSION IF NOT EXISTS vector WITH SCHEMA extensions;';
sql('olddb', qq{CREATE TABLE snippets AS SELECT '$line' AS body;
	CREATE FUNCTION snippet() RETURNS text LANGUAGE sql AS \$\$SELECT '\n$line'\$\$;
	CREATE INDEX ON items USING hnsw (v vector_l2_ops);
	CREATE ROLE reader; GRANT SELECT ON items TO reader;
	CREATE SCHEMA extensions; ALTER EXTENSION vector SET SCHEMA extensions});
my $contents = q{TABLE snippets; SELECT snippet(), has_table_privilege('reader', 'items', 'SELECT'),
	pg_get_indexdef('items_v_idx'::regclass),
	md5(string_agg(i::text, '' ORDER BY id)) FROM items i};
ok(dump_and_restore(), 'dump and restore');
is(sql('newdb', $contents), sql('olddb', $contents),
	'rows, functions and privileges are unchanged');
is( sql('newdb',
		q{SELECT extname FROM pg_extension WHERE extnamespace = 'extensions'::regnamespace}),
	'hnswc',
	'the new database has hnswc');

sql('postgres', 'DROP DATABASE newdb; CREATE DATABASE newdb');
ok(!dump_and_restore(), 'the commands fail if the new database exists');
is(sql('newdb', q{SELECT to_regclass('items')}), '', 'and do not change it');

sql('postgres', 'DROP DATABASE newdb');
sql('template1', 'CREATE TABLE snippets (body text)');
ok(!dump_and_restore(), 'they fail if the schema cannot be restored');

sql('postgres', 'DROP DATABASE newdb');
sql('template1', 'DROP TABLE snippets');
sql('olddb', q{ALTER TABLE items ADD norm float8; UPDATE items SET norm = extensions.vector_norm(v);
	ALTER TABLE items ADD CHECK (norm = extensions.vector_norm(v))});
ok(!dump_and_restore(), 'they fail if a row cannot be restored');

done_testing();
