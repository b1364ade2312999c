# Builds of graphs: with more workers than cores, within the estimated temporary files, with few
# reads of an index that is larger than shared buffers, and without leftovers after an error.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use PostgreSQL::Test::Utils;
use Test::More;

my $rows = 12000;
my $node = hnsw_node(
	'graph_builds',
	'shared_buffers = 2MB',
	'log_min_messages = debug1',
	'max_worker_processes = 12',
	'max_parallel_workers = 12',
	'max_parallel_maintenance_workers = 7');

sub sql { return $node->safe_psql('postgres', shift); }

# Half of the rows have one tenant. The others have tenants of very different sizes.
sql(qq{
	CREATE TABLE t (id int, tenant int, v vector(192)) WITH (parallel_workers = 0);
	INSERT INTO t SELECT i, i % 2 * floor(sqrt(i) / 4)::int ^ 3 + (i % 16 = 1)::int * i,
		test_vector(i, 192) FROM generate_series(1, $rows) i});
my $create = 'CREATE INDEX t_idx ON t USING hnsw';

### Temporary files

# Returns true if a build without workers needs at most this multiple of the estimate.
sub files_fit
{
	my ($factor, @options) = @_;
	my $part = $rows / 3;
	my $options = join ',', @options;
	my $limit = sql(
		qq{SELECT round($factor * temporary_bytes / 1024)
		FROM hnswc_estimate($part, 192, options => '{$options}')});
	my (undef, undef, $error) = $node->psql(
		'postgres', qq{SET maintenance_work_mem = '1MB'; SET temp_file_limit = $limit;
		BEGIN; $create (v vector_l2_ops) WITH ($options) WHERE id <= $part; ROLLBACK});
	die $error unless $error =~ /^$|temp_file_limit/;
	return $error eq '';
}

foreach my $option ('m=16', 'ef_construction=256', 'rerank=index')
{
	ok(files_fit(1.15, $option), "$option: the temporary files are not larger than estimated");
	ok(!files_fit(0.8, $option), "$option: nor much smaller");
}

### Reads

# The neighbors of random vectors are on many pages. If each selection of neighbors reads its own
# codes, there are 28 reads for each row. Otherwise there are 10, most of them by searches.
my ($reads) = sql(
	qq{CREATE TABLE scattered WITH (parallel_workers = 0) AS
		SELECT ARRAY(SELECT hashint4(i * 1013 + j) / 2 ^ 31 FROM generate_series(1, 192) j)
			::vector(192) v FROM generate_series(1, $rows) i;
	CREATE FUNCTION build() RETURNS void LANGUAGE sql
		AS 'CREATE INDEX ON scattered USING hnsw (v vector_l2_ops)';
	SET maintenance_work_mem = '16MB';
	EXPLAIN (ANALYZE, BUFFERS) SELECT build()}) =~ /shared hit=\d+ read=(\d+)/;
note("$reads reads");
cmp_ok($reads, '<', 18 * $rows, 'an index that is larger than shared buffers needs few reads');

### Workers

sql('ALTER TABLE t SET (parallel_workers = 7)');
foreach my $columns ('tenant, v vector_l2_ops', 'v vector_l2_ops')
{
	sql("$create ($columns)");
	is( sql(q{SELECT details['elements'], unreachable, details['found']::float > 0.95
		FROM hnswc_check('t_idx', true)}),
		"$rows|0|t",
		"8 processes, ($columns): all rows are linked");
	sql('DROP INDEX t_idx');
}

# Returns the number of workers that build an index. The postmaster logs each of them.
sub workers
{
	my ($definition, $memory) = (@_, '256MB');
	my $start = -s $node->logfile;
	sql(qq{SET min_parallel_table_scan_size = '16kB'; SET maintenance_work_mem = '$memory';
		BEGIN; CREATE INDEX ON long USING $definition; ROLLBACK});
	return scalar(() = slurp_file($node->logfile, $start) =~ /\bregistering background worker/g);
}

# The table has 3 pages, which are enough for one worker. Its TOAST table has 400, for four more.
sql(q{CREATE TABLE long AS SELECT i AS id, test_vector(i, 1536)::vector(1536) AS v
		FROM generate_series(1, 400) i;
	CREATE FUNCTION unsafe(int) RETURNS bool IMMUTABLE LANGUAGE plpgsql
		AS 'BEGIN RETURN true; END'});
is(workers($_), 5, "$_: the TOAST table counts for the number of workers")
	foreach 'hnsw (v vector_l2_ops)', 'ivfflat (v)', 'hnsw ((v::halfvec(1536)) halfvec_l2_ops)',
	'hnsw (v vector_l2_ops) WHERE id > 0';
is(workers('hnsw (v vector_l2_ops)', '100MB'), 2, 'each process has 32 MB');
is(workers('hnsw (v vector_l2_ops) WHERE unsafe(id)'), 0, 'an unsafe predicate gets no worker');
is(workers('hnsw (unsafe(id), v vector_l2_ops)'), 0, 'nor does an unsafe expression');

# Groups of near-duplicates and equal vectors, in the TOAST table. The old versions of the rows,
# which another transaction may still see, have other vectors.
sql(q{
	CREATE TABLE near (id int, v vector(600)) WITH (parallel_workers = 7, fillfactor = 40);
	INSERT INTO near SELECT i, test_vector(0, 600) FROM generate_series(1, 800) i});
my $old = $node->background_psql('postgres');
$old->query_safe('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
sql(q{UPDATE near SET v = test_vector(id % 20, 600)
	+ test_vector(-(id % 400), 600) * array_fill(0.001, '{600}')::vector});
foreach my $concurrently ('', 'CONCURRENTLY')
{
	$old->quit if $concurrently;
	sql("CREATE INDEX $concurrently near_idx ON near USING hnsw (v vector_l2_ops)");
	is( sql(q{SELECT details['elements'], details['duplicates'], details['vector_pages']::int > 100
		FROM hnswc_check('near_idx', true)}),
		'400|400|t',
		"CREATE INDEX $concurrently stores the vectors of near-duplicates");
	sql('DROP INDEX near_idx');
}

### Errors

# Runs a build that must fail with this message, and checks that nothing is left.
sub fails
{
	my ($name, $statements, $message) = @_;
	my (undef, undef, $error) = $node->psql('postgres', $statements);
	like($error, $message, "$name: the build fails");
	ok( $node->poll_query_until(
			'postgres',
			q{SELECT count(*) = 0 FROM pg_stat_activity WHERE backend_type = 'parallel worker'}),
		"$name: no worker is left");
	is(join(' ', glob($node->data_dir . '/base/pgsql_tmp/*')), '', "$name: no file is left");
}

# the rows fit, but the candidate edges of the busiest process do not
fails(
	'too large files', qq{SET temp_file_limit = '2500kB';
	$create (v vector_l2_ops) WITH (ef_construction = 600)}, qr/temp_file_limit/);

# The expression is evaluated again when a near-duplicate is written, by whichever process does
# that.
sql(q{
	CREATE FUNCTION until_written(v vector, action text) RETURNS vector
		LANGUAGE plpgsql IMMUTABLE PARALLEL SAFE AS $$
	BEGIN
		PERFORM pg_stat_clear_snapshot();
		IF EXISTS (SELECT FROM pg_stat_progress_create_index WHERE phase ~ 'writing pages') THEN
			EXECUTE action;
		END IF;
		RETURN v;
	END $$});
foreach my $case (
	[ 'an error', 'SELECT 1 / 0', qr/division by zero/ ],
	[ 'a cancel', 'SELECT pg_cancel_backend(pg_backend_pid())', qr/canceling statement/ ],
	[ 'a terminated process', 'SELECT pg_terminate_backend(pg_backend_pid())', qr/terminating/ ])
{
	my ($name, $action, $message) = @$case;
	fails(
		$name, qq{CREATE INDEX ON near
		USING hnsw ((until_written(v, '$action')::vector(600)) vector_l2_ops)
		WITH (rerank = table)}, $message);
}

done_testing();
