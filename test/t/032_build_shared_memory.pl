# Parallel builds with little shared memory, as in containers. A build needs little of it, and runs
# without workers if there is hardly any. It does not fail, and releases all memory.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use Namespace;
my ($mounted, $size);

BEGIN
{
	$size = 64 * 1024;
	$mounted = mount_small('/dev/shm' => $size);
}
use HnswTest;
use PostgreSQL::Test::Utils;
use Test::More;
use Watch;

plan skip_all => 'this system does not allow mounting a file system' unless $mounted;

my $rows = is_exhaustive() ? 40000 : 10000;
my $node = hnsw_node(
	'shared_memory',
	'dynamic_shared_memory_type = posix',
	'log_min_messages = debug1',
	'min_parallel_table_scan_size = 0',
	'maintenance_work_mem = 1GB',
	'max_parallel_maintenance_workers = 2');
$node->safe_psql(
	'postgres', qq{
	CREATE TABLE t (id int, v vector(64));
	INSERT INTO t
		SELECT i, array_fill(hashint4(i) / 1e9::real, ARRAY[1])::vector || test_vector(i % 5000, 63)
		FROM generate_series(1, $rows) i;
	ALTER TABLE t SET (parallel_workers = 2);
});

# Returns the used space of the file system, in kilobytes.
sub taken
{
	my $taken = 0;
	$taken += (stat $_)[12] / 2 foreach glob('/dev/shm/*');
	return $taken;
}

my $before = taken();
# sizes around the 16 MB that a build leaves to others, and the whole file system
foreach my $megabytes (is_exhaustive() ? (1, 4, 15 .. 24, 32, 60) : (1, 17, 20, 60))
{
	my $filler = $size - taken() - 1024 * $megabytes;
	append_to_file('/dev/shm/filler', "\0" x (1024 * $filler));
	my $log_start = -s $node->logfile;
	my ($failed, $said, $private, $shared) = watch_sql($node,
		'CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops) WITH (ef_construction = 32)');
	unlink '/dev/shm/filler';
	is($failed, 0, "$megabytes MB of shared memory: the index is built") or diag($said);
	shared_memory_is(
		$shared,
		$megabytes > 16 ? 0.1 : 0,
		$megabytes + 1.5,
		'it uses no more memory than there is');
	is($said, '', 'there is no notice');
	my $has_workers = slurp_file($node->logfile, $log_start) =~ /process "parallel worker/;
	ok($has_workers == ($megabytes > 16), 'the build has workers if it can leave 16 MB to others')
		if $megabytes != 16;
	is($node->safe_psql('postgres', q{SELECT reltuples FROM pg_class WHERE relname = 't_idx'}),
		$rows, 'the index has all rows');
	$node->safe_psql('postgres', 'DROP INDEX t_idx');
	cmp_ok(taken(), '<=', $before + 64, 'all shared memory is released');
}

done_testing();
