# Long statements can be canceled in each phase: the CPU time between two checks for interrupts is
# a small part of the whole (modules/interrupt_gap.c). A stranger may choose the length of a query's
# arrays, so that holds for work on them, too.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use List::Util qw(max);
use Test::More;

my $node = hnsw_node(
	'interrupts',
	'shared_buffers = 128MB',
	'enable_sort = off',
	'max_parallel_maintenance_workers = 0',
	'max_parallel_workers_per_gather = 0');
my $library = HnswTest::build_module('interrupt_gap');

$node->safe_psql(
	'postgres', qq{
	CREATE FUNCTION gap_begin() RETURNS void AS '$library' LANGUAGE C;
	CREATE FUNCTION gap_end() RETURNS text AS '$library' LANGUAGE C;
	CREATE TABLE keyed AS SELECT i AS id, ARRAY[i]::vector(1) AS v FROM generate_series(1, 100) i;
	CREATE TABLE included AS TABLE keyed;
	CREATE TABLE ordered AS TABLE keyed;
	CREATE TABLE arrays (v vector(64)[]);
	CREATE INDEX ON keyed USING hnsw (id, v vector_l2_ops);
	CREATE INDEX ON included USING ivfflat (v) INCLUDE (id);
	CREATE INDEX ON ordered USING ivfflat (id, v);
	CREATE INDEX ON arrays USING ivfflat (v);
	CREATE UNLOGGED TABLE given (ids int[], vectors vector[]);
	ALTER TABLE given ALTER ids SET STORAGE EXTERNAL, ALTER vectors SET STORAGE EXTERNAL;
	INSERT INTO given SELECT ARRAY(SELECT hashint4(generate_series(1, 1000000))),
		array_fill(test_vector(1, 64), '{100000}');
	CREATE UNLOGGED TABLE ivfflat AS SELECT i AS id,
		ARRAY[hashint4(i), hashint4(-i), hashint4(i * 7), hashint4(i * -7)]::vector(4) AS v
		FROM generate_series(1, 200000) i;
	CREATE UNLOGGED TABLE ivfflat_keys AS TABLE ivfflat;
	CREATE UNLOGGED TABLE inverted AS SELECT id, v::sparsevec(4) FROM ivfflat;
	CREATE UNLOGGED TABLE hnsw AS TABLE ivfflat LIMIT 20000});

# Tests that a statement never runs for a quarter of its time without a check for interrupts. Two
# periods of the timer are always allowed. $prepare runs before the statement. A loaded machine may
# charge a pause to the process, so there are three tries.
sub is_interruptible
{
	my ($name, $statement, $prepare) = @_;
	my $script =
		"LOAD 'hnswc'; ${\($prepare // '')}; SELECT gap_begin(); $statement; SELECT gap_end()";
	my ($gap, $whole, $limit);
	foreach (1 .. 3)
	{
		($gap, $whole) = $node->safe_psql('postgres', $script) =~ /(\S+) (\S+)$/;
		$limit = max($whole / 4, 2);
		last if $gap < $limit;
	}
	return cmp_ok($gap, '<', $limit, "$name: $gap of $whole ms without a check");
}

my $in_list = q{WHERE id = ANY ((SELECT ids FROM given)::int[]) ORDER BY v <-> '[0]' LIMIT 1};
is_interruptible('numbers of a sparsevec', 'SELECT array_fill(0e-16000, ARRAY[10000])::sparsevec');
is_interruptible('values of a key column', "SELECT FROM keyed $in_list");
is_interruptible('values of an ordered key column', "SELECT FROM ordered $in_list");
is_interruptible('values of an included column', "SELECT FROM included $in_list");
is_interruptible('vectors of a query',
	'SELECT FROM arrays ORDER BY v <#> (SELECT vectors FROM given) LIMIT 1');
is_interruptible('max_sim()',
	'SELECT max_sim(a, a) FROM array_fill(test_vector(1, 64), ARRAY[3000]) a');
is_interruptible('mmr_rank()', 'SELECT mmr_rank(v, id, 0.5) OVER () FROM hnsw WHERE id <= 3000');

my $wide = 'SET hnsw.ef_search = 10000; SET ivfflat.probes = 10000;
	SET hnswc.adaptive_search = off; SET hnswc.optimistic_reads = off';
my $ten = q{<-> '[0,0,0,0]' LIMIT 10};
my %kinds = (
	hnsw => [ '(v vector_l2_ops) WITH (m = 4, ef_construction = 16)', $ten ],
	ivfflat => [ '(v vector_l2_ops) WITH (lists = 100)', $ten ],
	ivfflat_keys => [ '(id, v)', q{<-> '[0,0,0,0]' LIMIT 30000}, 'WHERE id > 0' ],
	inverted => [ '(v)', q{<#> '{1:1,2:1,3:1,4:1}/4' LIMIT 30000} ]);
foreach my $kind (sort keys %kinds)
{
	my ($definition, $nearest, $where) = (@{ $kinds{$kind} }, '');
	my $method = $kind =~ s/_keys//r;
	is_interruptible(
		"$kind: a build",
		"CREATE INDEX i ON $kind USING $method $definition",
		'DROP INDEX IF EXISTS i');
	is_interruptible("$kind: a wide search", "SELECT FROM $kind $where ORDER BY v $nearest", $wide);
	is_interruptible("$kind: hnswc_check()", "SELECT hnswc_check('i')");
	is_interruptible(
		"$kind: VACUUM",
		"VACUUM (INDEX_CLEANUP on) $kind",
		"DELETE FROM $kind WHERE id IN (SELECT id FROM $kind LIMIT 3000)");
}
done_testing();
