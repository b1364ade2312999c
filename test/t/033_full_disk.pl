# A full disk. Statements that need space end soon with PostgreSQL's error, in all processes. The
# index is not corrupted, and can be used again when there is space.
#
# A limit on the size of files simulates the full disk: writes fail at the same place, and no
# privilege is needed. If HNSWC_SMALL_DISK names a file system with about 2 MB of free space, that
# is used as well.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;

# Maximum size of a file in bytes. It is larger than any file of an empty cluster, whose WAL
# segments have 1 MB.
my $limit;

BEGIN
{
	$limit = 3 * 1024 * 1024;
	if (!$ENV{HNSWC_FILE_LIMIT})
	{
		$ENV{HNSWC_FILE_LIMIT} = $limit;
		exec 'sh', '-c', "ulimit -f " . $limit / 512 . ' && exec "$@"', 'sh', $^X,
			(map { "-I$_" } @INC), $0;
		die "sh: $!";
	}
}
use HnswTest;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

my $tries = scaled(2);
# Seconds that a statement may take to fail, on a slow machine.
my $patience = 60;
# The limit also applies to dynamic shared memory if that consists of files, so System V's is used.
my $node = hnsw_node(
	'full_disk',
	'--wal-segsize=1',
	'dynamic_shared_memory_type = sysv',
	'min_parallel_table_scan_size = 0',
	'shared_buffers = 32MB',
	'max_wal_size = 32MB',
	'maintenance_work_mem = 64MB',
	'max_parallel_maintenance_workers = 2',
	'log_statement = none');
my $full = qr/could not (extend|write) file/;

$node->safe_psql(
	'postgres', q{
	CREATE TABLE t (id int, v vector(32));
	INSERT INTO t SELECT i, test_vector(i, 32) FROM generate_series(1, 9000) i;
});

# Runs a statement that must fail soon.
sub fails_soon
{
	my ($what, $statement, $message) = (@_, $full);
	my ($stderr, $timed_out) = ('', 0);
	my $failed = $node->psql(
		'postgres', $statement,
		stderr => \$stderr,
		timeout => $patience,
		timed_out => \$timed_out);
	ok(!$timed_out && $failed, "$what: the statement ends");
	like($stderr, $message, "$what: there is an error");
	BAIL_OUT("$what hangs") if $timed_out;
}

sub is_whole
{
	my ($what, $table, @condition) = @_;
	is( rows_match($node, $table, '<->', @condition),
		'0 missed, 0 too many, 0 twice',
		"$what: $table");
}

### Build

# pages with few nodes, so that all processes extend the file most of the time
my $create =
	'CREATE INDEX %s ON t USING hnsw (v vector_l2_ops) WITH (m = %d, ef_construction = %d) %s';

sub try_builds
{
	my ($where, $m, $tablespace) = @_;
	foreach my $workers (0, 1, 2)
	{
		$node->safe_psql('postgres', "ALTER TABLE t SET (parallel_workers = $workers)");
		fails_soon("$where, $workers workers, try $_",
			sprintf($create, 't_idx', $m, 2 * $m, $tablespace))
			foreach 1 .. $tries;
		# rows that do not fit into memory go to temporary files
		fails_soon(
			"$where, $workers workers, little memory",
			"SET maintenance_work_mem = '1MB';" . sprintf($create, 't_idx', $m, 2 * $m, $tablespace)
		);
	}
	is( $node->safe_psql(
			'postgres',
			"SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'parallel worker'"),
		'0',
		"$where: no worker is left");
	is($node->safe_psql('postgres', 'SELECT count(*) FROM pg_locks WHERE NOT granted'),
		'0', "$where: no process waits for a lock");
}
try_builds('a limit', 64, '');
# the index fits, but the candidate edges do not
fails_soon(
	'a temporary file',
	"SET maintenance_work_mem = '1MB';" . sprintf($create, 't_idx', 4, 600, ''),
	qr/could not write to file .*pgsql_tmp/);
is(join(' ', glob($node->data_dir . '/base/pgsql_tmp/*')), '', 'no temporary file is left');
if ($ENV{HNSWC_SMALL_DISK})
{
	my $directory = "$ENV{HNSWC_SMALL_DISK}/full_disk";
	mkdir $directory or die "$directory: $!";
	$node->safe_psql('postgres', "CREATE TABLESPACE small LOCATION '$directory'");
	try_builds('a small disk', 16, 'TABLESPACE small');
	$node->safe_psql('postgres', 'DROP TABLESPACE small');
}
$node->safe_psql('postgres',
	'DELETE FROM t WHERE id > 1000; VACUUM t;' . sprintf($create, 't_idx', 16, 64, ''));
is_whole('a build that fits, after those that did not', 't');

### Insert and vacuum

$node->safe_psql(
	'postgres', q{
	CREATE TABLE u (id int, v vector(32));
	CREATE INDEX u_idx ON u USING hnsw (v vector_l2_ops) WITH (m = 48, ef_construction = 96);
	CREATE PROCEDURE fill(from_id int, to_id int) LANGUAGE plpgsql AS $$
	BEGIN
		FOR i IN from_id .. to_id LOOP
			INSERT INTO u VALUES (i, test_vector(i, 32));
			COMMIT;
		END LOOP;
	END $$;
});
fails_soon('inserts', 'CALL fill(1, 100000)');
my $rows = $node->safe_psql('postgres', 'SELECT count(*) FROM u');
my $size = $node->safe_psql('postgres', q{SELECT pg_relation_size('u_idx')});
note("$rows rows fit");
cmp_ok($size, '>=', $limit - 8192, 'the disk is full');
fails_soon("insert $_ more", "CALL fill(1000000 + 1000 * $_, 1000000 + 1000 * $_ + 999)")
	foreach 1 .. 5;
is_whole('after inserts that failed', 'u');

# blocks in the file that are not used, because extending it failed
my $blank = 0;
$node->safe_psql('postgres', 'CHECKPOINT');
my $file = slurp_file(
	$node->data_dir . '/' . $node->safe_psql('postgres', q{SELECT pg_relation_filepath('u_idx')}));
for (my $at = 0; $at < length($file); $at += 8192)
{
	$blank++ if substr($file, $at, 8192) !~ /[^\0]/;
}
cmp_ok($blank, '<=', 1, 'failed inserts leave at most one unused block');

my $err = '';
is( $node->psql(
		'postgres', 'DELETE FROM u WHERE id % 2 = 0; VACUUM u',
		stderr => \$err,
		timeout => $patience),
	0, 'vacuum') or diag($err);
is_whole('after vacuum', 'u');
is( $node->psql(
		'postgres', 'SELECT txid_current(); CALL fill(2000000, 2000199)',
		stderr => \$err,
		timeout => $patience),
	0,
	'inserts reuse the space that VACUUM has freed') or diag($err);
is_whole('after inserts into free slots', 'u');
is($node->safe_psql('postgres', q{SELECT pg_relation_size('u_idx')}),
	$size, 'the file has not grown');

# With 1-bit codes, the file ends within a group of blocks, or within an extent of vector pages.
foreach my $rerank ('table', 'index')
{
	$node->safe_psql(
		'postgres', qq{
		DROP INDEX u_idx;
		TRUNCATE u;
		CREATE INDEX u_idx ON u USING hnsw ((${\widened('subvector(v, 1, 16)')}) vector_l2_ops)
			WITH (m = 4, ef_construction = 8, bits = 8, rerank = $rerank)});
	fails_soon("1-bit codes, rerank = $rerank, try $_",
		"CALL fill($_ * 100000, $_ * 100000 + 99999)")
		foreach 1, 2;
	$node->safe_psql(
		'postgres', 'DELETE FROM u WHERE id % 20 = 0; VACUUM u;
		SELECT txid_current(); CALL fill(1, 50)');
	is_whole("1-bit codes, rerank = $rerank", 'u');
}

### ivfflat

# The index is larger than the table, and each split needs many pages.
$node->safe_psql(
	'postgres', q{
	CREATE TABLE w (id int, v vector(32));
	CREATE PROCEDURE fill_lists(from_id int, to_id int) LANGUAGE plpgsql AS $$
	BEGIN
		FOR i IN from_id .. to_id BY 20 LOOP
			INSERT INTO w SELECT n, test_vector(n, 32) FROM generate_series(i, i + 19) n;
			COMMIT;
		END LOOP;
	END $$;
});
foreach my $case ([ 'ivfflat', '(v) INCLUDE (id)', 'true' ], [ 'key columns', '(id, v)', 'id > 0' ])
{
	my ($name, $columns, $condition) = @$case;
	my $lists = "CREATE INDEX w_idx ON w USING ivfflat $columns WITH (bits = 8, rerank = index)";

	$node->safe_psql(
		'postgres', 'DROP INDEX IF EXISTS w_idx; TRUNCATE w;
		INSERT INTO w SELECT i, test_vector(i, 32) FROM generate_series(1, 16500) i');
	fails_soon("$name, 0 workers", "ALTER TABLE w SET (parallel_workers = 0); $lists");
	# with key columns, a temporary file of sorted rows may fill the disk before the index does
	fails_soon(
		"$name, 1 worker",
		"ALTER TABLE w SET (parallel_workers = 1); $lists",
		$name eq 'ivfflat' ? $full : qr/$full|could not write to file .*pgsql_tmp/);
	$node->safe_psql('postgres', "DELETE FROM w WHERE id > 9000; VACUUM w; $lists");
	foreach my $try (1 .. 3)
	{
		fails_soon("$name, inserts $try", "CALL fill_lists($try * 100000, $try * 100000 + 90000)");
		is_whole("$name, after inserts $try", 'w', $condition);
	}
	cmp_ok(
		$node->safe_psql('postgres', q{SELECT pg_relation_size('w_idx')}),
		'>=',
		$limit - 8192,
		"$name: the disk is full");

	# VACUUM removes rows without any free space. It may lack the space to merge leaves.
	$node->psql('postgres', 'DELETE FROM w WHERE id % 10 > 0; VACUUM w', stderr => \$err);
	like($err, qr/^$|$full/, "$name: VACUUM ends");
	is_whole("$name, after VACUUM", 'w', $condition);
	is($node->psql('postgres', 'CALL fill_lists(500000, 502000)', stderr => \$err),
		0, "$name: inserts reuse the space that VACUUM has freed")
		or diag($err);
	is_whole("$name, after inserts into free slots", 'w', $condition);
}

# VACUUM has no room to renew the leaves of an index that has grown by inserts.
$node->safe_psql(
	'postgres', qq{
	DROP INDEX w_idx;
	TRUNCATE w;
	CREATE INDEX w_idx ON w USING ivfflat (((v || v || v || v || v || v)::vector(192)))
		WITH (bits = 8);
	DO 'BEGIN
		FOR i IN 1 .. 20000 LOOP
			EXIT WHEN pg_relation_size(''w_idx'') > $limit - 300000;
			INSERT INTO w VALUES (i, test_vector(i, 32));
		END LOOP;
	END'});
foreach my $try (1, 2)
{
	is($node->psql('postgres', 'VACUUM FREEZE w', stderr => \$err),
		0, "ivfflat, renewal $try: VACUUM ends");
	like(
		$err,
		qr/WARNING:  could not reorganize index "w_idx": $full/,
		"ivfflat, renewal $try: it warns");
	is( $node->safe_psql(
			'postgres', q{SELECT index_rows = heap_rows, details['empty_pages']::int > 0,
				age(relfrozenxid)
			FROM hnswc_check('w_idx', true), pg_class WHERE relname = 'w'}),
		't|t|0',
		"ivfflat, after the failed renewal $try: all rows, unused segments, and a frozen table");
}
$node->psql('postgres', 'DELETE FROM w WHERE id > 2000; VACUUM w', stderr => \$err);
is($err, '', 'ivfflat: fewer rows are renewed within these segments');
is( $node->safe_psql(
		'postgres', q{SELECT index_rows, details['upper_nodes']::int > 1
			FROM hnswc_check('w_idx', true)}),
	'2000|t',
	'ivfflat, after this renewal');

### inverted

# The index is much larger than the table. The disk becomes full during a merge.
my $terms = "CREATE INDEX u_idx ON u USING inverted ((${\widened('subvector(v, 1, 16)')}"
	. '::sparsevec(256)))';
$node->safe_psql('postgres',
	'DROP INDEX u_idx; TRUNCATE u; INSERT INTO u SELECT t.* FROM t, generate_series(1, 3)');
fails_soon("inverted, $_ workers", "ALTER TABLE u SET (parallel_workers = $_); $terms")
	foreach 0, 1;
$node->safe_psql('postgres', "TRUNCATE u; $terms");
foreach my $try (1 .. 3)
{
	fails_soon("inverted, inserts $try", "CALL fill($try * 100000, $try * 100000 + 99999)");
	is_whole("inverted, after inserts $try", 'u');
}
$node->psql('postgres', 'VACUUM u', stderr => \$err);
like($err, qr/WARNING:  could not reorganize index "u_idx": $full/, 'inverted: VACUUM warns');
is_whole('inverted, after VACUUM', 'u');
$node->psql('postgres', 'DELETE FROM u; VACUUM u; CALL fill(1, 1000)', stderr => \$err);
is($err, '', 'inverted: new rows get the pages of deleted rows and of the failed merges');
is_whole('inverted, after these inserts', 'u');

done_testing();
