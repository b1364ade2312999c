# A build of ivfflat trains its leaves first, in all processes, and then puts each row into its
# nearest leaf. Only codes and a sample go to temporary files.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use IPC::Run;
use IvfflatTest;
use Test::More;

my $node = ivfflat_node(
	'training',
	'shared_buffers = 64MB',
	'max_worker_processes = 12',
	'max_parallel_workers = 12',
	'max_parallel_maintenance_workers = 7');

sub sql { return $node->safe_psql('postgres', $_[0]); }

my $create = 'CREATE INDEX t_idx ON t USING ivfflat';

### Leaves for the cosine distance

# The rows with odd ids are nearly equal, and have a cosine of 0.3 with the query. The others are
# orthogonal to it, but differ so much that their short centroid is nearer to it.
sql(q{CREATE TABLE source AS SELECT i AS id, (CASE i % 2
		WHEN 1 THEN ARRAY[0.3, 0.95 + i / 1e5, 0]::vector || array_fill(0, '{61}')::vector
		ELSE '[0,0,0.6]'::vector || l2_normalize(ARRAY(SELECT hashint4(i * 61 + j)
			FROM generate_series(1, 61) j)::vector) END)::vector(64) AS v
	FROM generate_series(1, 600) i ORDER BY i % 2});
foreach my $case ([ 'built', 'true' ], [ 'grown', 'false' ])
{
	my ($name, $is_built) = @$case;
	sql(qq{CREATE TABLE t AS SELECT * FROM source WHERE $is_built; $create (v vector_cosine_ops);
		INSERT INTO t SELECT * FROM source WHERE NOT $is_built ORDER BY id});
	is( sql(q{SET enable_seqscan = off; SET hnswc.leaves = 1;
			SELECT id % 2 FROM t ORDER BY v <=> ('[1]'::vector || array_fill(0, '{63}')::vector)
				LIMIT 1;
			SELECT details['leaves_read'] FROM hnswc_last_scan()}),
		"1\n1",
		"$name: a search reads the leaf with the nearest direction first");
	is_sound($node, 't', $name, op => '<=>');
	sql('DROP TABLE t');
}

### Each row is in its nearest leaf

# The vectors take 25 MB, and form no clusters. So most are near the border of a cell.
sql(q{CREATE TABLE parts AS SELECT i, ARRAY(SELECT hashint4(i * 16 + j) / 1e9
		FROM generate_series(1, 16) j)::vector AS v FROM generate_series(0, 4095) i;
	CREATE TABLE t WITH (parallel_workers = 0) AS
		SELECT id, (a.v || b.v || c.v || d.v)::vector(64) AS v FROM generate_series(1, 100000) id
		JOIN parts a ON a.i = hashint4(id) & 4095
		JOIN parts b ON b.i = hashint4(id) >> 12 & 4095
		JOIN parts c ON c.i = hashint4(-id) & 4095
		JOIN parts d ON d.i = hashint4(-id) >> 12 & 4095});

sub has_rows_in_nearest_leaves
{
	my ($name) = @_;
	is(sql(q{SELECT index_rows FROM hnswc_check('t_idx', true)}), 100000, "$name: all rows");
	cmp_ok(
		sql(q{SET enable_seqscan = off; SET hnswc.leaves = 1;
			SELECT count(*) FROM t q WHERE id <= 200
				AND id = (SELECT id FROM t ORDER BY v <-> q.v LIMIT 1)}),
		'>=',
		160,
		"$name: a search of one leaf finds the row with the query's vector");
	sql('DROP INDEX t_idx');
	return;
}

sql("SET maintenance_work_mem = '2MB'; SET temp_file_limit = '12MB'; $create (v)");
has_rows_in_nearest_leaves('temporary files of half the vectors');
sql("ALTER TABLE t SET (parallel_workers = 7); $create (v)");
has_rows_in_nearest_leaves('seven workers');

### Errors

sub leaves_nothing
{
	my ($name) = @_;
	ok( $node->poll_query_until(
			'postgres', q{SELECT
			NOT EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'parallel worker')}),
		"$name: no worker is left");
	is(join('', glob($node->data_dir . '/base/pgsql_tmp/*')), '', "$name: no file is left");
	return;
}

# One of the processes gets at least an eighth of the sample.
like(
	($node->psql('postgres', "SET temp_file_limit = '500kB'; $create (v)"))[2],
	qr/temporary file size exceeds/,
	'too little space for the sample is an error');
leaves_nothing('too little space');

# The function stops each process that reads the table for the training. The leader reads its first
# sample before that, without a number of blocks.
sql(q{CREATE FUNCTION stopping(v vector) RETURNS vector LANGUAGE plpgsql IMMUTABLE PARALLEL SAFE
	AS $$ BEGIN
		PERFORM pg_stat_clear_snapshot();
		PERFORM pg_sleep(600) WHERE NOT EXISTS (SELECT FROM pg_stat_progress_create_index
			WHERE pid = pg_backend_pid() AND blocks_total = 0);
		RETURN v;
	END $$});
foreach my $case (
	[ 'a worker ends', 'pg_terminate_backend(pid)', qr/terminating .*administrator command/ ],
	[ 'canceled', 'pg_cancel_backend(leader_pid)', qr/canceling statement due to user request/ ])
{
	my ($name, $call, $message) = @$case;
	my $sleeper = q{FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND leader_pid > 0 LIMIT 1};
	my $error = '';
	my $psql = IPC::Run::start(
		[ 'psql', '-Xd', $node->connstr('postgres'), '-c', "$create ((stopping(v)::vector(64)))" ],
		'2>', \$error);
	$node->poll_query_until('postgres', "SELECT true $sleeper") or die 'no worker has stopped';
	sql("SELECT $call FROM (SELECT * $sleeper) s");
	$psql->finish;
	like($error, $message, "$name: the build fails");
	leaves_nothing($name);
}

done_testing();
