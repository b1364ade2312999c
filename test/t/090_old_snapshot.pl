# With old_snapshot_threshold, VACUUM removes rows that an old snapshot still sees. A search with
# such a snapshot has to fail, instead of returning other rows.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node('old_snapshot');
plan skip_all => 'this server has no old_snapshot_threshold'
	if $node->safe_psql('postgres', 'SHOW server_version_num') >= 170_000;
# with 0, a snapshot is too old after five seconds
$node->append_conf('postgresql.conf', 'old_snapshot_threshold = 0');
$node->restart;

my %searches;
foreach my $case ([qw(hnsw vector l2 <->)], [qw(ivfflat vector l2 <->)],
	[qw(inverted sparsevec ip <#>)])
{
	my ($method, $type, $class, $operator) = @$case;

	$node->safe_psql(
		'postgres', qq{
		CREATE TABLE $method AS SELECT i AS id, ARRAY[2001 - i, 1]::vector::$type(2) AS v
			FROM generate_series(1, 2000) i;
		CREATE INDEX ON $method USING $method (v ${type}_${class}_ops);
	});
	$searches{$method} =
		"SELECT id FROM $method ORDER BY v $operator '[3000,1]'::vector::$type LIMIT 1";
}
my @methods = sort keys %searches;

# Another session deletes the nearest rows between two searches with one snapshot.
my $changes = join(' ',
	(map { "-c 'DELETE FROM $_ WHERE id <= 1000'" } @methods),
	q{-c 'SELECT pg_sleep(6)' -c 'SELECT txid_current()' -c VACUUM});
my $all = join('', map { "$searches{$_};\n" } @methods);
local $ENV{PGPORT} = $node->port;
local $ENV{PGHOST} = $node->host;
my (undef, $rows, $errors) = $node->psql(
	'postgres', "\\set ON_ERROR_ROLLBACK on
	SET enable_seqscan = off;
	BEGIN ISOLATION LEVEL REPEATABLE READ;
	$all
	\\! psql -Xq -o /dev/null $changes postgres
	$all", on_error_stop => 0);
is($rows, "1\n1\n1", 'only the first searches return rows');
is(scalar(() = $errors =~ /snapshot too old/g), 3, 'the later ones fail');
done_testing();
