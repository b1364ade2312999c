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
foreach my $case (
	[qw(hnsw vector l2 <->)],
	[qw(ivfflat vector l2 <->)],
	[ 'inverted', 'sparsevec', 'ip', '<#>' ])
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
# A count uses a bitmap scan, which reads no page of the table if VACUUM has removed all matches.
$node->safe_psql(
	'postgres', q{
	CREATE TABLE words AS SELECT i AS id, to_tsvector('simple', (i <= 1000)::text) AS v
		FROM generate_series(1, 2000) i;
	CREATE INDEX ON words USING inverted (v);
});
$searches{words} =
	q{SELECT count(id) FROM words WHERE v <#> bm25_query('words', 'simple', 'true') < 0};
my @tables = sort keys %searches;

# Another session deletes the nearest rows between two searches with one snapshot.
my $changes = join(' ',
	(map { "-c 'DELETE FROM $_ WHERE id <= 1000'" } @tables),
	q{-c 'SELECT pg_sleep(6)' -c 'SELECT txid_current()' -c VACUUM});
my $all = join('', map { "$searches{$_};\n" } @tables);
local $ENV{PGPORT} = $node->port;
local $ENV{PGHOST} = $node->host;
my (undef, $rows, $errors) = $node->psql(
	'postgres', "\\set ON_ERROR_ROLLBACK on
	SET enable_seqscan = off;
	BEGIN ISOLATION LEVEL REPEATABLE READ;
	$all
	\\! psql -Xq -o /dev/null $changes postgres
	$all", on_error_stop => 0);
is($rows, "1\n1\n1\n1000", 'only the first searches return rows');
is(scalar(() = $errors =~ /snapshot too old/g), 4, 'the later ones fail');
done_testing();
