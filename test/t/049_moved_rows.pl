# Vectors that are moved a little many times, like running means. The last version of a row is
# linked mostly with its earlier ones. Searches find it while VACUUM removes these, and afterwards.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use List::Util qw(max);
use Test::More;

my $node = hnsw_node('moved', 'shared_buffers = 32MB', 'enable_sort = off');
my $seed = test_seed(1) % 1000 / 1000;

$node->safe_psql(
	'postgres', q{
	CREATE FUNCTION noise(scale float8) RETURNS vector LANGUAGE sql
		AS 'SELECT array_agg((random() - 0.5) * scale)::vector FROM generate_series(1, 64)'});

# Creates the table t, and moves its first rows.
sub create
{
	my ($ef_construction, $topics, $moved, $steps) = @_;
	$node->safe_psql(
		'postgres', qq{
		SET client_min_messages = warning;
		DROP TABLE IF EXISTS t, topics;
		SELECT setseed($seed);
		CREATE TABLE topics AS SELECT i, noise(1) AS v FROM generate_series(0, $topics - 1) i;
		CREATE TABLE t AS SELECT id, (v + noise(1))::vector(64) AS v, id <= $moved AS is_moved
			FROM generate_series(1, 4000) id JOIN topics ON i = id % $topics;
		CREATE INDEX ON t (id);
		CREATE INDEX ON t USING hnsw (v vector_cosine_ops)
			WITH (ef_construction = $ef_construction);
		SELECT 'UPDATE t SET v = v + noise(0.01) WHERE id <= $moved'
			FROM generate_series(1, $steps) \\gexec});
	return;
}

# Returns the number of moved rows that a search for their own vector misses.
sub missed
{
	my ($database, $ef_search) = @_;
	return $node->safe_psql(
		$database, qq{SET hnsw.ef_search = $ef_search;
		SELECT count(*) FROM t a
			WHERE is_moved AND id <> (SELECT id FROM t b ORDER BY b.v <=> a.v LIMIT 1)});
}

# The earlier versions fill all of an insert's candidate list, or leave room for a few other rows.
foreach my $case ([ 32, 41, 100 ], [ 64, 100, 200 ])
{
	create(@$case, 60);
	$node->safe_psql('postgres', 'VACUUM t');
	is(missed('postgres', 20), 0, "after VACUUM, with ef_construction = $case->[0]");
}

# In large topics, a list may begin with only two earlier versions. Narrow searches notice that.
create(32, 10, 100, 60);
$node->safe_psql('postgres', 'VACUUM t');
is(missed('postgres', 10), 0, 'after VACUUM, with large topics and ef_search = 10');

# With many more versions, only these lead to a row. Each run has a new copy of the database, and is
# canceled a little later than the one before, so the runs end in all phases.
create(32, 41, 120, 100);

# Vacuums a new copy of the database. Returns the milliseconds that it took, or 0 after the timeout.
sub vacuum_copy
{
	my ($timeout) = @_;
	my ($milliseconds, $error);
	$node->safe_psql(
		'template1',
		'SET client_min_messages = warning; DROP DATABASE IF EXISTS copy;
		CREATE DATABASE copy TEMPLATE postgres STRATEGY file_copy');
	$node->psql(
		'copy', "SET statement_timeout = $timeout;\n\\timing on\nVACUUM t",
		stdout => \$milliseconds,
		stderr => \$error);
	die $error if $error !~ /^$|statement timeout/;
	return $error ? 0 : ($milliseconds =~ /([\d.]+) ms/)[0];
}

my $step = 1 + int(vacuum_copy(0) / 16);
my ($during, $after, $canceled) = (0, 0, 0);
until (vacuum_copy($step * ($canceled + 1)))
{
	$during = max($during, missed('copy', 40));
	$node->safe_psql('copy', 'VACUUM t');
	$after = max($after, missed('copy', 40));
	$canceled++;
}
cmp_ok($canceled, '>=', 4, "$canceled runs were canceled");
cmp_ok($during, '<=', 1, "a canceled VACUUM hides $during of 120 rows");
cmp_ok($after, '<=', 1, "$after stay hidden after the next one");

done_testing();
