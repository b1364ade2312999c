# pg_upgrade of a server whose databases have hnswc, pgvector, and hnswc_pgvector.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my %methods = (hnswc => 'hnsw', vector => 'hnsw', hnswc_pgvector => 'hnswc');
my ($old, $new) = map { PostgreSQL::Test::Cluster->new($_) } qw(old new);
$_->init foreach $old, $new;
$old->start;
foreach my $name (sort keys %methods)
{
	$old->safe_psql('postgres', "CREATE DATABASE $name");
	$old->safe_psql(
		$name, qq{
		CREATE EXTENSION $name CASCADE;
		CREATE TABLE t AS SELECT id, ARRAY[id, 1]::vector(2) AS v FROM generate_series(1, 500) id;
		CREATE INDEX ON t USING $methods{$name} (v vector_l2_ops) WITH (m = 8);
		ALTER DATABASE $name SET session_preload_libraries = $name;
		ALTER DATABASE $name SET hnsw.ef_search = 55});
}
$old->stop;

my ($bindir) = run_command([ 'pg_config', '--bindir' ]);
my @upgrade = (
	'pg_upgrade', '--no-sync', '-b', $bindir, '-d', $old->data_dir, '-D', $new->data_dir,
	'-s', $new->host, '-p', $old->port, '-P', $new->port);
chdir $new->basedir;
command_ok([ @upgrade, '--check', '-O', '-c session_preload_libraries=hnswc' ],
	'the libraries can be loaded if hnswc is preloaded');
command_ok(\@upgrade, 'pg_upgrade');

$new->start;
is( $new->safe_psql(
		$_, q{SET enable_seqscan = off; INSERT INTO t VALUES (0, '[7.4,1]');
		SELECT ARRAY(SELECT id FROM t ORDER BY v <-> '[7,1]' LIMIT 2); SHOW hnsw.ef_search}),
	"{7,0}\n55",
	"the index of $_ works") foreach sort keys %methods;
chdir '/';
done_testing();
