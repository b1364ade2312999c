# CREATE EXTENSION: under both names, only by superusers, and in a schema where other users
# have created objects. Also that make install leaves no bitcode, and no incomplete library.
use strict;
use warnings;
use File::Path qw(make_path);
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Lookalikes;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $node = hnsw_node('install', 'max_prepared_transactions = 1');

# Returns all objects of an extension, with all their properties.
sub objects
{
	my ($database, $extension) = @_;
	my $objects = $node->safe_psql($database,
		slurp_file("$FindBin::RealBin/../include/extension_objects.sql")
			. "SELECT string_agg(o, chr(1) ORDER BY o) FROM test_objects('$extension') o");
	return [ split /\x01/, $objects ];
}

my $has_alias = $node->safe_psql('postgres',
	q{SELECT count(*) FROM pg_available_extensions WHERE name = 'vector' AND comment ~ '^hnswc '});
SKIP:
{
	skip 'the extension "vector" is not installed or not ours', 1 if !$has_alias;
	$node->safe_psql('postgres', 'CREATE DATABASE by_name');
	$node->safe_psql('by_name', 'CREATE EXTENSION vector');
	my $wanted = objects('postgres', 'hnswc');
	cmp_ok(scalar @$wanted, '>', 200, 'there are objects to compare');
	is_deeply(objects('by_name', 'vector'), $wanted, 'the extension "vector" has the same objects');

	my $show = q{SELECT extversion FROM pg_extension WHERE extname = 'vector'};
	my $default = $node->safe_psql('by_name', $show);
	like($default, qr/^0\.8\.\d{3,}$/, 'its version is below 0.9, as some applications demand');
	foreach my $version ('0.7.0', '0.8.1', '1.0.0', '1.0.600')
	{
		is( $node->safe_psql(
				'by_name', "DROP EXTENSION vector;
					CREATE EXTENSION vector VERSION '$version'; $show;
					ALTER EXTENSION vector UPDATE TO '0.8.0'; $show;
					ALTER EXTENSION vector UPDATE; $show"),
			"$version\n0.8.0\n$default",
			"version $version is installed and updated");
	}
	$node->safe_psql('by_name', 'DROP FUNCTION test_objects, test_rows, test_named');
	is_deeply(objects('by_name', 'vector'), $wanted, 'the updates lead to the same objects');
}

my $schemas = q{SELECT DISTINCT pronamespace::regnamespace FROM pg_proc WHERE probin ~ 'hnswc'};
$node->safe_psql('postgres', 'CREATE ROLE ordinary; CREATE DATABASE owned OWNER ordinary');
like(
	($node->psql('owned', "SET ROLE ordinary; CREATE EXTENSION $_"))[2],
	qr/Must be superuser/,
	"the owner of a database cannot create $_") foreach 'hnswc', $has_alias ? 'vector' : ();
is($node->safe_psql('owned', "CREATE SCHEMA ext; CREATE EXTENSION hnswc SCHEMA ext; $schemas"),
	'ext', 'the extension is installed in another schema');
is($node->safe_psql('owned', "DROP EXTENSION hnswc; DROP SCHEMA ext; $schemas"),
	'', 'DROP EXTENSION removes all objects');

# Loading the library reads pg_am, so this lock lets it time out.
my (undef, $loaded, $errors) = $node->psql(
	'postgres', q{
	BEGIN; LOCK pg_am; PREPARE TRANSACTION 'lock';
	SET lock_timeout = 1; LOAD 'hnswc'; RESET lock_timeout;
	ROLLBACK PREPARED 'lock'; SELECT '[1]'::vector;}, on_error_stop => 0);
like(
	"$errors $loaded",
	qr/lock timeout(\nCONTEXT: .*)? \[1\]$/,
	'the library loads after a canceled attempt');

# The install script runs as superuser, in a schema where other users may have created objects.
$node->safe_psql('postgres', 'CREATE DATABASE planted');
plant_lookalikes($node, 'planted', glob "$FindBin::RealBin/../../sql/*.sql");
is($node->psql('planted', 'CREATE EXTENSION hnswc'),
	0, 'the script calls no planted function or operator');
is(lookalikes_in_use($node, 'planted'), '', 'its objects do not refer to one');

if ($has_alias)
{
	is($node->psql('planted', q{DROP EXTENSION hnswc; CREATE EXTENSION vector VERSION '0.8.0'}),
		0, 'the update script calls none, either');

	is($node->safe_psql('by_name', "LOAD '$_'; SHOW hnsw.ef_search"), 40, "$_ loads hnswc")
		foreach 'vector', '$libdir/vector';
	$node->append_conf('postgresql.conf', "shared_preload_libraries = 'vector'");
	$node->restart;
	is($node->safe_psql('by_name', q{SHOW hnsw.ef_search; SELECT '[1]'::vector}),
		"40\n[1]", 'the library "vector" can be preloaded');
}
$node->stop;

my $pg_config = $ENV{PG_CONFIG} // 'pg_config';
my $there = PostgreSQL::Test::Utils::tempdir();
my $libraries = $there . (run_command([ $pg_config, '--pkglibdir' ]))[0];
my @make = ('make', '-C', "$FindBin::RealBin/../..", "PG_CONFIG=$pg_config", "DESTDIR=$there");

# A running server must find a whole library at each moment. Here the copying stops at 100 kB or so.
my @checksums = ('find', $libraries, qw(-maxdepth 1 -type f -exec cksum {} +));
command_ok([ @make, 'install' ], 'make install');
my $installed = [ sort split /\n/, (run_command(\@checksums))[0] ];
is(scalar @$installed, 2, 'it installs two libraries');
command_fails(
	[ 'sh', '-c', 'ulimit -f 200; exec "$@" >/dev/null 2>&1', 'sh', @make, '-k', 'install' ],
	'make install runs out of space');
is_deeply([ sort split /\n/, (run_command(\@checksums))[0] ], $installed, 'and keeps them');

# If the JIT compiler inlines our bitcode, the session ends, because the library hides its symbols.
foreach my $target (qw(install uninstall))
{
	my $bitcode = "$libraries/bitcode";
	make_path("$bitcode/hnswc/src");
	append_to_file("$bitcode/$_.bc", '') foreach qw(hnswc/src/hnswc hnswc.index other.index);
	command_ok([ @make, $target ], "make $target");
	is((run_command([ 'find', $there, '-name', '*.bc' ]))[0],
		"$bitcode/other.index.bc", "make $target leaves only the bitcode of other modules");
}

done_testing();
