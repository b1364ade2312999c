# ivfflat for all types, distances, options and sizes of vectors, and for unusual data. Indexes that
# are built, that grow by splits and that shrink by merges are compared with exact search.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use IvfflatTest;
use Test::More;

my $node = ivfflat_node('ivfflat', 'shared_buffers = 128MB');
my %operators = (l2 => '<->', ip => '<#>', cosine => '<=>', hamming => '<~>');

# Creates the table "source". `value` is the vector of the row with the id i.
sub make_source
{
	my ($type, $rows, $value) = @_;
	$node->safe_psql(
		'postgres', qq{
		SET client_min_messages = warning;
		DROP TABLE IF EXISTS source;
		CREATE TABLE source AS SELECT i AS id, ($value)::$type AS v
			FROM generate_series(1, $rows) i}
	);
	return;
}

# Builds an index for the first `built` rows of the table "source", inserts the others, and then
# deletes most of them. %options are those of is_sound().
sub try_index
{
	my ($name, $opclass, $with, $built, %options) = @_;
	my ($metric) = $opclass =~ /_(\w+)_ops/;
	my $sound = sub { is_sound($node, 't', "$name, @_", op => $operators{$metric}, %options) };

	$node->safe_psql(
		'postgres', qq{
		SET client_min_messages = warning;
		DROP TABLE IF EXISTS t;
		CREATE TABLE t AS SELECT * FROM source WHERE id <= $built;
		CREATE INDEX t_idx ON t USING ivfflat (v $opclass) $with});
	$sound->('built') if $built >= 100;
	$node->safe_psql('postgres', "INSERT INTO t SELECT * FROM source WHERE id > $built");
	$sound->('grown');
	$node->safe_psql('postgres', 'DELETE FROM t WHERE id % 6 > 0; VACUUM t');
	$sound->('shrunk');
	return;
}

### Types, distances and options

my %values = (
	vector => 'test_vector(i, 72)',
	halfvec => 'test_vector(i, 72)',
	int8vec => 'test_vector(i, 72) * array_fill(30, ARRAY[72])::vector');
my @options = map {
	my $bits = $_;
	map { "bits = $bits, rerank = $_" } qw(table index)
} qw(0.25 0.5 1 2 4 8);
my $turn = 0;

foreach my $type (sort keys %values)
{
	make_source("$type(72)", 1300, "CASE WHEN i % 100 > 0 THEN $values{$type} END");
	foreach my $metric (qw(l2 ip cosine))
	{
		try_index("$type, $metric", "${type}_${metric}_ops", '', 0) if $type eq 'vector';
		# the operator classes take turns, so that each pair of options is used
		foreach (1 .. (is_exhaustive() ? @options : $type eq 'vector' ? 3 : 2))
		{
			my $with = $options[ $turn++ * 5 % @options ];
			try_index("$type, $metric, $with", "${type}_${metric}_ops", "WITH ($with)", 450);
		}
	}
}
make_source('bit(72)', 1300, 'binary_quantize(test_vector(i, 72))');
try_index("bit, $_", 'bit_hamming_ops', "WITH ($_)", 450)
	foreach 'lists = 1', 'rerank = index', 'rerank = table';

### Dimensions

$node->safe_psql(
	'postgres', q{
	CREATE FUNCTION wide_vector(i int, dims int) RETURNS vector LANGUAGE plpgsql AS $$
	DECLARE
		v vector := test_vector(i, least(dims, 50));
	BEGIN
		WHILE vector_dims(v) < dims LOOP
			v := v || subvector(v, 1, least(vector_dims(v), dims - vector_dims(v)));
		END LOOP;
		RETURN v;
	END $$});
foreach my $case (
	[ 1, 'l2', 'bits = 8' ],
	[ 1, 'ip', 'bits = 0.25' ],
	[ 2, 'cosine', 'bits = 1' ],
	[ 33, 'l2', 'bits = 0.5' ],
	[ 2049, 'ip', 'bits = 2, rerank = index' ])
{
	my ($dims, $metric, $with) = @$case;
	make_source("vector($dims)", 700, "wide_vector(i, $dims)");
	try_index("$dims dimensions", "vector_${metric}_ops", "WITH ($with)", 300, queries => 5);
}

# The largest vectors. A block of codes has many pages.
my $wide_rows = scaled(1) > 1 ? 600 : 100;
make_source('vector(16000)', $wide_rows, 'wide_vector(i, 16000)');
try_index("16000 dimensions, $_", 'vector_l2_ops', "WITH ($_)", 50, queries => 2)
	foreach 'bits = 8, rerank = index', 'bits = 0.25';
foreach my $case ([ 1, 700 ], [ 1001, 700 ], [ 64000, $wide_rows ])
{
	my ($length, $rows) = @$case;
	make_source("bit($length)", $rows,
		"repeat(binary_quantize(test_vector(i, 50))::text, $length / 50 + 1)");
	try_index("$length bits", 'bit_hamming_ops', '', 50, queries => 2);
}

### Unusual data

sub times_factor { return "test_vector(i, 8) * array_fill(($_[0])::real, '{8}')::vector"; }

my %unusual = (
	'huge' => times_factor('1e37'),
	'tiny' => times_factor('1e-30'),
	'growing' => times_factor('10::float8 ^ (i / 20.0 - 30)'),
	'shrinking' => times_factor('10::float8 ^ (35 - i / 20.0)'),
	'outliers' => times_factor('CASE i % 100 WHEN 0 THEN 1e6 WHEN 1 THEN 1e30 ELSE 1 END'),
	'far from zero' => q{test_vector(i, 8) + array_fill(10000, '{8}')::vector},
	'all equal' => 'test_vector(1, 8)',
	'mostly equal' => 'test_vector(CASE WHEN i % 20 = 0 THEN i ELSE i % 2 END, 8)',
	'half zero' => times_factor('i % 2'),
	'sorted' => 'ARRAY[i, 1, 0, 0, 0, 0, 0, 0]');
foreach my $data (sort keys %unusual)
{
	make_source('vector(8)', 1300, $unusual{$data});
	foreach my $metric (qw(l2 ip), $data eq 'half zero' ? () : 'cosine')
	{
		my $copies = 'WITH (bits = 1, rerank = index)';
		my @ways = ([ '', 0 ], [ '', 600 ], [ $copies, 600 ], [ $copies, 0 ]);
		@ways = $ways[ $turn++ % @ways ] if scaled(1) == 1;
		try_index("$data, $metric $_->[0], $_->[1] rows at first",
			"vector_${metric}_ops", @$_, set => 'SET ivfflat.probes = 100')
			foreach @ways;
	}
}

### The recall of an index that has been changed is that of a new one

# Returns the recall of a search that reads only a small part of the index.
sub narrow_recall
{
	my ($name) = @_;
	return is_sound(
		$node, 't', $name,
		recall => 0.8,
		queries => 60,
		set => 'SET hnswc.leaves = 4');
}

sub is_as_new
{
	my ($name) = @_;
	my $recall = narrow_recall($name);
	$node->safe_psql('postgres', 'REINDEX INDEX t_idx');
	cmp_ok($recall, '>=', narrow_recall("$name, rebuilt") - 0.04, "$name: as good as a new index");
	return;
}

make_source('vector(128)', 6000, 'wide_vector(i, 128)');
$node->safe_psql(
	'postgres', q{
	DROP TABLE t;
	CREATE TABLE t AS SELECT * FROM source;
	CREATE INDEX ON t (id);
	CREATE INDEX t_idx ON t USING ivfflat (v) WITH (bits = 0.25);
	UPDATE t SET id = -id;
	VACUUM t});
is_as_new('product quantization, after an update of all rows');
$node->safe_psql(
	'postgres', q{
	DROP INDEX t_idx;
	TRUNCATE t;
	CREATE INDEX t_idx ON t USING ivfflat (v);
	INSERT INTO t SELECT id, v + array_fill(30, '{128}')::vector FROM source;
	VACUUM t});
is_as_new('created empty, and filled with rows far from zero');

$node->safe_psql(
	'postgres', q{
	ALTER INDEX t_idx SET (bits = 1);
	TRUNCATE t;
	INSERT INTO t TABLE source;
	VACUUM t});
is_as_new('one bit, created empty and renewed');
$node->safe_psql('postgres',
	'ALTER INDEX t_idx RESET (bits); TRUNCATE t; INSERT INTO t TABLE source');
is_as_new('created empty, before VACUUM');

### VACUUM merges short leaves

# The rows drift, and one in 1,000 is kept. So merges of nearly empty leaves give a short one.
make_source('vector(8)', 2000, 'test_vector(i, 8)');
$node->safe_psql(
	'postgres', q{
	DROP TABLE t;
	CREATE UNLOGGED TABLE t (id int, v vector(8));
	CREATE INDEX t_idx ON t USING ivfflat (v)});
$node->safe_psql(
	'postgres',
	join '',
	map {
		qq{INSERT INTO t SELECT i, v + array_fill(i / 1000::real, '{8}')::vector
			FROM (SELECT $_ * 2000 + id - 1 AS i, v FROM source) s;
		DELETE FROM t WHERE id < $_ * 2000 AND id % 1000 <> 0;
		VACUUM t;}
	} 0 .. 29);
is_sound($node, 't', 'a sliding window');
my $aged = leaves_of($node, 't');
$node->safe_psql('postgres', 'REINDEX INDEX t_idx');
my $new = leaves_of($node, 't');
cmp_ok($aged, '<=', 1.3 * $new, "a sliding window leaves no trail: $aged leaves, rebuilt $new");

$node->safe_psql(
	'postgres', q{
	CREATE FUNCTION unsafe(a real[]) RETURNS vector LANGUAGE plpgsql IMMUTABLE PARALLEL UNSAFE AS
		'BEGIN RETURN a::public.vector; EXCEPTION WHEN data_exception THEN RETURN NULL; END';
	DROP TABLE t;
	CREATE TABLE t WITH (autovacuum_enabled = off) AS
		SELECT i AS id, test_vector(i, 8)::real[] AS a FROM generate_series(1, 3000) i;
	CREATE INDEX ON t (id);
	CREATE INDEX t_idx ON t USING ivfflat ((unsafe(a)::vector(8)));
	DELETE FROM t WHERE id % 10 > 0});
my $before = leaves_of($node, 't');
my ($status, undef, $errors) =
	$node->psql('postgres', 'SET min_parallel_index_scan_size = 0; VACUUM (PARALLEL 1) t');
is($status, 0, 'a parallel VACUUM does not call a parallel unsafe function');
is($errors, '', 'and does not warn');
cmp_ok(leaves_of($node, 't'), '<', $before / 2, 'it merges the leaves');

done_testing();
