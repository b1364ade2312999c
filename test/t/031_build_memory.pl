# A build keeps to maintenance_work_mem, with any number of workers. Each process has an equal part
# of it, and uses temporary files for the rest.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;
use Watch;

my $all = 110000;
my $node = hnsw_node(
	'build_memory',
	'min_parallel_table_scan_size = 0',
	'shared_buffers = 512MB',
	'max_wal_size = 4GB');
my $megabyte = 1024 * 1024;
# Megabytes that a process has before the build, and that one row with the search for its neighbors
# needs.
my $own = 8;

$node->safe_psql(
	'postgres', qq{
	CREATE UNLOGGED TABLE t AS
		SELECT i AS id, array[hashint4(i), hashint4(-i), hashint4(7 * i), 0]::vector(4) AS v
			FROM generate_series(1, $all) i;
});

# Builds an index. Returns the greatest private and shared memory of a process, and the output of
# psql.
sub build
{
	my ($name, $sql) = @_;
	my ($failed, $said, @most) = watch_sql($node, $sql);
	is($failed, 0, "$name: the index is built") or diag($said);
	return (@most, $said);
}

# Checks the result of build().
sub keeps_to
{
	my ($name, $megabytes, $workers, $private, $shared) = @_;
	my $share = $megabytes / ($workers + 1);
	# since PostgreSQL 19, the server's registry of shared memory takes a megabyte
	my $registry = $node->pg_version->major >= 19 ? 1 : 0;
	private_memory_is($private, $share / 2, $share + $own, "$name: memory of a process");
	shared_memory_is($shared, $workers ? 0.1 : 0, 2 + $registry, "$name: shared memory");
	return;
}

# With long vectors in the index, few rows fill the memory.
my $short = 'hnsw (v vector_l2_ops) WITH (ef_construction = 32)';
my $long = q{hnsw (((v || array_fill(0, '{252}')::vector)::vector(256)) vector_l2_ops)
	WITH (ef_construction = 32, bits = 32)};
# An inverted index needs memory for each posting, and for each distinct term.
my $postings = q{inverted (((v || array_fill(1, '{36}')::vector)::sparsevec(40)))};
my $terms = q{inverted ((own_terms(id)::sparsevec(9999999)))};
$node->safe_psql(
	'postgres', q{CREATE FUNCTION own_terms(i int) RETURNS sparsevec LANGUAGE sql
	IMMUTABLE PARALLEL SAFE RETURN replace('{#1:1,#2:1,#3:1,#4:1,#5:1,#6:1,#7:1,#8:1}/9999999',
		'#', i::text)::sparsevec});
foreach my $case (
	[ 1, 0, 15000, $short ],
	[ 4, 1, 15000, $short ],
	[ 30, 1, 30000, $long ],
	[ 1, 0, 40000, $postings ],
	[ 4, 1, $all, $terms ])
{
	my ($megabytes, $workers, $rows, $index) = @$case;
	my $name = $index =~ s/ .*//sr . ", $megabytes MB, $workers workers";

	my ($private, $shared) = build(
		$name, qq{
		SET maintenance_work_mem = '${megabytes}MB';
		ALTER TABLE t SET (parallel_workers = $workers);
		CREATE INDEX t_idx ON t USING $index WHERE id <= $rows});
	keeps_to($name, $megabytes, $workers, $private, $shared);
	is($node->safe_psql('postgres', "SELECT reltuples FROM pg_class WHERE relname = 't_idx'"),
		$rows, "$name: all rows");
	is($node->safe_psql('postgres', "SELECT index_rows, unreachable FROM hnswc_check('t_idx')"),
		"$rows|0", "$name: all rows can be reached");
	is($node->safe_psql('postgres', 'SELECT count(*) FROM pg_ls_tmpdir()'),
		0, "$name: no temporary file is left");
	$node->safe_psql('postgres', 'DROP INDEX t_idx');
}

# comparing a row's key with those in the index takes no memory that stays
keeps_to(
	'a key column',
	4, 0,
	build(
		'a key column', q{
	SET maintenance_work_mem = '4MB';
	ALTER TABLE t SET (parallel_workers = 0);
	CREATE INDEX t_idx ON t USING hnsw ((repeat(md5((id % 100)::text), 2)), v vector_l2_ops)
		WITH (m = 4, ef_construction = 8, bits = 32)
		WHERE id <= 100000}));
$node->safe_psql('postgres', 'DROP INDEX t_idx');

# rows with equal vectors share a node, but they may be more than memory has room for
keeps_to(
	'equal vectors',
	1, 0,
	build(
		'equal vectors', q{
	SET maintenance_work_mem = '1MB';
	ALTER TABLE t SET (parallel_workers = 0);
	CREATE INDEX t_idx ON t
		USING hnsw ((CASE WHEN id < 100 THEN v ELSE '[1,2,3,4]' END::vector(4)) vector_l2_ops)
		WITH (m = 4, ef_construction = 8)}
	));
is($node->safe_psql('postgres', q{SELECT reltuples FROM pg_class WHERE relname = 't_idx'}),
	$all, 'equal vectors: all rows');
$node->safe_psql('postgres', 'DROP INDEX t_idx');

# typical sizes: many rows, and wide ones
foreach my $table (is_exhaustive() ? ([ many => 200000, 128 ], [ wide => 30000, 1536 ]) : ())
{
	my ($name, $rows, $dims) = @$table;
	$node->safe_psql(
		'postgres', qq{
		CREATE TABLE $name (id int, v vector($dims));
		SELECT setseed(0.1);
		INSERT INTO $name SELECT i, (SELECT array_agg(random()) FROM generate_series(1, $dims)
			WHERE i > 0) FROM generate_series(1, $rows) i}
	);
	foreach my $case (
		map {
			my $megabytes = $_;
			map { [ $megabytes, $_ ] } 0, 2
		} 16,
		64,
		1024)
	{
		my ($megabytes, $workers) = @$case;
		my ($private, $shared) = build(
			"$name, $megabytes MB, $workers workers", qq{
			ALTER TABLE $name SET (parallel_workers = $workers);
			SET maintenance_work_mem = '${megabytes}MB';
			CREATE INDEX long_idx ON $name USING hnsw (v vector_l2_ops)
				WITH (ef_construction = 32)});
		keeps_to("$name, $megabytes MB, $workers workers", $megabytes, $workers, $private, $shared);
		$node->safe_psql('postgres', 'DROP INDEX long_idx');
	}
	$node->safe_psql('postgres', "DROP TABLE $name");
}

done_testing();
