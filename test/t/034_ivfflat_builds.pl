# All ways to build an ivfflat index, and all kinds of table. VACUUM reads the rows of leaves that
# were split from the table, so each index is extended and vacuumed afterwards.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use IvfflatTest;
use PostgreSQL::Test::Utils;
use Test::More;
use Watch;

my $node = ivfflat_node(
	'builds',
	'shared_buffers = 64MB',
	'maintenance_work_mem = 128MB',
	'max_prepared_transactions = 1',
	'min_parallel_table_scan_size = 0');

sub sql { return $node->safe_psql('postgres', $_[0]); }

sql(q{CREATE TABLE source AS
	SELECT i AS id, test_vector(i, 16)::vector(16) AS v FROM generate_series(1, 3000) i});

# Inserts rows, which must split the index, and runs VACUUM.
sub grows
{
	my ($name, %options) = @_;
	my $before = leaves_of($node, 't');
	sql('INSERT INTO t (id, v) SELECT * FROM source WHERE id > 700');
	cmp_ok(leaves_of($node, 't'), '>', $before, "$name: leaves are split");
	is_sound($node, 't', $name, %options);
	sql(q{VACUUM t; SELECT hnswc_check('t_idx', true)});
	sql('DROP TABLE t');
	return;
}

my $small = 'TABLE t AS SELECT * FROM source WHERE id <= 700';
my $create = 'CREATE INDEX t_idx ON t USING ivfflat';

### Kinds of table and index

sql("CREATE UNLOGGED $small; $create (v)");
grows('unlogged');
sql("CREATE UNLOGGED $small; $create (v) WITH (bits = 0.5)");
$node->stop('immediate');
$node->start;
is(leaves_of($node, 't'), 0, 'an unlogged index is empty after a crash');
grows('unlogged, after a crash');

like(
	sql(qq{SET temp_buffers = '800kB'; CREATE TEMP $small; $create (v) WITH (rerank = index);
		INSERT INTO t SELECT * FROM source WHERE id > 700; DELETE FROM t WHERE id % 4 > 0; VACUUM t;
		SELECT index_rows, recall >= 0.95, faults
			FROM hnswc_check('t_idx', true), test_search('t', 'v', '<->', 10)}),
	qr/^750\|t\|$/,
	'temporary');

sql("CREATE $small; $create ((v::halfvec(16)) halfvec_cosine_ops)");
grows('an expression', element => 'v::halfvec(16)', op => '<=>');

sql("CREATE $small; $create (v) WHERE id % 3 > 0; INSERT INTO t SELECT * FROM source OFFSET 700");
is(sql(q{SELECT index_rows FROM hnswc_check('t_idx', true)}), 2000, 'a partial index');
sql('DROP TABLE t');

# Workers remove the rows, and the leader merges the leaves.
sql(qq{CREATE TABLE t AS TABLE source; $create (v);
	CREATE INDEX t_ip ON t USING ivfflat (v vector_ip_ops);
	DELETE FROM t WHERE id > 500});
like(
	(   $node->psql(
			'postgres', 'SET min_parallel_index_scan_size = 0; VACUUM (PARALLEL 1, VERBOSE) t'))[2],
	qr/launched 1 parallel vacuum worker for index vacuuming/,
	'VACUUM has a worker');
is(sql(q{SELECT index_rows, details['upper_nodes']::int < 6 FROM hnswc_check('t_ip', true)}),
	'500|t', 'it merges leaves');
is_sound($node, 't', 'after a parallel VACUUM');
sql('DROP TABLE t');

# A user's function must not see the rows of others during an insert.
sql(qq{CREATE FUNCTION counted(v vector) RETURNS vector LANGUAGE plpgsql IMMUTABLE AS \$\$
	BEGIN
		PERFORM set_config('test.calls',
			(concat(0, current_setting('test.calls', true))::int + 1)::text, false);
		RETURN v;
	END \$\$;
	CREATE $small; $create ((counted(v)::vector(16)))});
is(sql(q{INSERT INTO t SELECT -id, v FROM source; SHOW test.calls}),
	3000, "an insert calls a user's function only for its own row");
grows("a user's function", element => 'counted(v)::vector(16)');

# The table's rows have fewer columns than the table, and a dropped one.
sql(qq{CREATE TABLE t AS SELECT 'a' AS dropped, i AS id FROM generate_series(-400, -1) i;
	ALTER TABLE t DROP dropped, ADD v vector(16) DEFAULT test_vector(0, 16); $create (v)});
grows('a column that was added with a default');

### Long values

# With 600 dimensions, vectors are in the TOAST table unless they are compressed.
my $long = q{(v || array_fill(1, '{584}')::vector)};
foreach my $case (
	[ 'in the TOAST table', 'external', 600, $long, 1 ],
	[ 'compressed', 'main', 600, $long, 0 ],
	[ 'compressed in the TOAST table', 'extended', 2000, '(v || noise)', 1 ])
{
	my ($name, $storage, $dims, $value, $is_external) = @$case;
	my $insert = "INSERT INTO t SELECT id, $value FROM source,
		(SELECT array_fill(1, '{1384}')::vector || test_vector(1, 600) AS noise OFFSET 0) n";
	sql(qq{CREATE TABLE t (id int, v vector($dims)); ALTER TABLE t ALTER v SET STORAGE $storage;
		$insert WHERE id <= 200; $create (v)});
	is( sql(qq{SELECT pg_relation_size(reltoastrelid) > 0,
			(SELECT bool_and(pg_column_size(v) < 3 * $dims) FROM t)
			FROM pg_class WHERE relname = 't'}),
		($is_external ? 't' : 'f') . '|' . ($storage eq 'external' ? 'f' : 't'),
		"$name: the values are stored so");
	sql("DELETE FROM t WHERE id % 10 = 0; $insert WHERE id BETWEEN 201 AND 600");
	cmp_ok(leaves_of($node, 't'), '>', 1, "$name: the leaf is split");
	is( sql(q{VACUUM t; SELECT details['requantized']
		FROM hnswc_stats('t_idx')}),
		0,
		"$name: it is renewed");
	is_sound($node, 't', $name, queries => 3);
	sql('DROP TABLE t');
}

### Versions of rows

# Rows are updated within their page: before the index exists with other vectors, and then without.
# An older snapshot keeps all versions, and has to find its rows in the new leaves.
my $old = $node->background_psql('postgres');
sql(q{CREATE TABLE t (id int, v vector(16), n int) WITH (fillfactor = 20);
	INSERT INTO t SELECT id, test_vector(-id, 16) FROM source WHERE id <= 700});
$old->query_safe('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
sql("UPDATE t SET v = test_vector(id, 16); $create (v); UPDATE t SET n = 1");
sql('BEGIN; UPDATE t SET n = 2; ROLLBACK');
is(sql(q{SELECT count(*) FROM hnswc_check('t_idx') WHERE index_rows = 700}), 1, 'HOT updates');
sql('INSERT INTO t SELECT -id, v FROM source; VACUUM t');
$old->query_safe('COMMIT');
is_sound($node, 't', 'HOT chains with several vectors');
$old->query_safe('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
sql('DELETE FROM t WHERE id % 2 = 0; INSERT INTO t SELECT id + 10000, v FROM source; VACUUM t');
is( $old->query_safe(
		q{SELECT faults FROM hnswc_check('t_idx', true), test_search('t', 'v', '<->', 1)}),
	'',
	'splits keep the deleted rows that a snapshot sees');
$old->query_safe('COMMIT; BEGIN; INSERT INTO t SELECT id + 20000, v FROM source WHERE id <= 300');
sql('INSERT INTO t SELECT id + 30000, v FROM source; VACUUM t');
$old->query_safe('COMMIT');
$old->quit;
is_sound($node, 't', 'splits keep the rows of running transactions');
sql('DROP TABLE t');

### Parallel builds, and little memory

sql(q{CREATE TABLE t AS SELECT i AS id, test_point(i)::vector(2) AS v
	FROM generate_series(1, 40000) i});
foreach my $way ('', 'CONCURRENTLY')
{
	sql(qq{ALTER TABLE t SET (parallel_workers = 2);
		CREATE INDEX $way t_idx ON t USING ivfflat (v) INCLUDE (id)});
	is_sound($node, 't', "two workers $way");
	sql('DROP INDEX t_idx');
}
sql("SET max_parallel_workers = 0; $create (v)");
is_sound($node, 't', 'no worker can be started');
sql('DROP TABLE t');

# The vectors take 20 MB. Equal ones all belong to one region, which does not fit into memory.
# Their leaves have equal centroids, and would use up all probes of queries near them.
foreach my $case ([ 'different', 'id', '' ],
	[ 'mostly equal', 'CASE WHEN id % 10 = 0 THEN id END', 'SET ivfflat.probes = 100' ])
{
	my ($name, $id, $settings) = @$case;
	sql(qq{CREATE TABLE t WITH (parallel_workers = 0) AS SELECT id,
		(test_point(coalesce($id, 1)) || array_fill(0, '{254}')::vector)::vector(256) AS v
		FROM generate_series(1, 20000) id});
	my ($failed, $said, $private) =
		watch_sql($node, "SET maintenance_work_mem = '1MB'; $create (v) WITH (rerank = index)");
	is($said, '', "1 MB, $name: the index is built");
	# a process has about 8 MB before the build
	private_memory_is($private, 1, 10, "1 MB, $name: memory of the process");
	is_sound($node, 't', "1 MB, $name", queries => 5, set => $settings);
	if ($name eq 'different')
	{
		(undef, undef, $private) = watch_sql(
			$node, qq{BEGIN; ALTER TABLE t SET (parallel_workers = 3);
			SET max_parallel_maintenance_workers = 3; SET maintenance_work_mem = '16MB';
			REINDEX INDEX t_idx; ROLLBACK}, qr/parallel worker/);
		private_memory_is($private, 1, 16 / 4 + 5, '16 MB, three workers: memory of each');
	}
	sql(q{SET maintenance_work_mem = '1MB'; DELETE FROM t WHERE id > 4000; VACUUM t;
		INSERT INTO t SELECT -id, v FROM t WHERE id <= 1000});
	is_sound($node, 't', "1 MB, $name, changed", queries => 5, set => $settings);
	sql('DROP TABLE t');
}

# Inserts cannot split a leaf while another transaction has the maintenance lock. VACUUM then
# divides its 12 MB of vectors in batches.
sql("CREATE TABLE t (id int, v vector(256)); $create (v)");
my $insert = q{INSERT INTO t SELECT id, test_point(id) || array_fill(0, '{254}')::vector FROM};
sql("$insert generate_series(0, 0) id");
hold_lock($node, 't_idx');
sql("$insert generate_series(1, 12000) id; ROLLBACK PREPARED 'hold_lock'");
is(leaves_of($node, 't'), 1, 'a very long leaf');
my (undef, $said, $private) = watch_sql($node, "SET maintenance_work_mem = '1MB'; VACUUM t");
is($said, '', '1 MB: VACUUM succeeds');
private_memory_is($private, 1, 10, '1 MB: memory of VACUUM');
cmp_ok(leaves_of($node, 't'), '>=', 12000 / 512, '1 MB: it splits the leaf');
is_sound($node, 't', '1 MB, after VACUUM', queries => 3);

done_testing();
