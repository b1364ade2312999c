# The workers of a parallel VACUUM share maintenance_work_mem, instead of taking all of it each.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;
use Watch;

plan skip_all => 'there is no /proc' unless has_proc();
my $node = hnsw_node('vacuum_memory', 'shared_buffers = 128MB');
my ($megabytes, $workers) = (16, 3);
my $own = 5; # megabytes that a worker needs besides the links of dead elements

# With m = 100, the links of these rows take more than maintenance_work_mem in each index. Small
# graphs are built fast.
my $create = 'CREATE INDEX ON t USING hnsw ((id / 8), v vector_l2_ops)
	WITH (m = 100, ef_construction = 200);';
$node->safe_psql(
	'postgres', qq{
	CREATE TABLE t AS SELECT i AS id, ARRAY[i % 150, i / 150]::vector(2) AS v
		FROM generate_series(1, 22000) i;
	${\($create x ($workers + 1))}
	DELETE FROM t});
# The delay lets the workers start, and keeps their memory visible for a while.
my ($failed, $said, $private) = watch_sql(
	$node, qq{SET maintenance_work_mem = '${megabytes}MB';
	SET max_parallel_maintenance_workers = $workers;
	SET vacuum_cost_delay = 1; SET vacuum_cost_limit = 100;
	VACUUM (PARALLEL $workers, VERBOSE) t}, qr/parallel worker/);
is($failed, 0, 'VACUUM succeeds');
like($said, qr/launched $workers parallel vacuum workers/, 'it has workers');
my $share = $megabytes / $workers;
private_memory_is($private, $share, $share + $own, 'each keeps to its share');
done_testing();
