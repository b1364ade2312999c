# A stranger may choose the length of a query's arrays. Work on them can be canceled.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node('interrupts', 'shared_buffers = 128MB', 'enable_sort = off');

$node->safe_psql(
	'postgres', q{
	CREATE TABLE keyed AS SELECT i AS id, ARRAY[i]::vector(1) AS v FROM generate_series(1, 100) i;
	CREATE TABLE included AS TABLE keyed;
	CREATE TABLE arrays (v vector(64)[]);
	CREATE INDEX ON keyed USING hnsw (id, v vector_l2_ops);
	CREATE INDEX ON included USING ivfflat (v) INCLUDE (id);
	CREATE INDEX ON arrays USING ivfflat (v);
	CREATE UNLOGGED TABLE given (ids int[], vectors vector[]);
	ALTER TABLE given ALTER ids SET STORAGE EXTERNAL, ALTER vectors SET STORAGE EXTERNAL;
	INSERT INTO given SELECT ARRAY(SELECT hashint4(generate_series(1, 4000000))),
		array_fill(test_vector(1, 64), '{200000}')});

# Returns the milliseconds that a statement takes with a timeout.
sub milliseconds
{
	my ($statement, $timeout) = @_;
	my (undef, $output) =
		$node->psql('postgres', "SET statement_timeout = $timeout;\n\\timing on\n$statement");
	return ($output =~ /Time: ([\d.]+) ms/)[0];
}

my $in_list = q{WHERE id = ANY ((SELECT ids FROM given)::int[]) ORDER BY v <-> '[0]' LIMIT 1};
my %searches = (
	'numbers of a sparsevec' => 'SELECT array_fill(0e-16000, ARRAY[50000])::sparsevec',
	'values of a key column' => "SELECT FROM keyed $in_list",
	'values of an included column' => "SELECT FROM included $in_list",
	'vectors of a query' => 'SELECT FROM arrays ORDER BY v <#> (SELECT vectors FROM given) LIMIT 1'
);
foreach my $name (sort keys %searches)
{
	my $whole = milliseconds($searches{$name}, 0);
	my $timeout = int($whole / 4);
	my $canceled = milliseconds($searches{$name}, $timeout);
	cmp_ok(
		$canceled, '<',
		2 * $timeout,
		"$name: $canceled of $whole ms, with a timeout of $timeout");
}
done_testing();
