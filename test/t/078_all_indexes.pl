# hnswc_indexes() beside other sessions, on a standby, and with many partitions. It returns
# advice for an index that it cannot read, but does not hide corruption or a cancel.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $node = hnsw_node('list', 'max_prepared_transactions = 1', 'shared_buffers = 64MB');
sub sql { return $node->safe_psql('postgres', shift); }
sub errors { return ($node->psql('postgres', shift))[2]; }

# The rows of the list that have advice. Their numbers must be null.
my $advised = q{SET lock_timeout = '60s';
	SELECT relname, num_nonnulls(format_version, index_rows, bytes, memory_bytes, beam_width,
		reindex, details), advice
	FROM hnswc_indexes() JOIN pg_class c ON c.oid = index WHERE advice IS NOT NULL ORDER BY 1};

sql(q{CREATE TABLE t AS SELECT test_vector(i, 8)::vector(8) AS v FROM generate_series(1, 300) i;
	CREATE INDEX graph ON t USING hnsw (v vector_l2_ops);
	CREATE INDEX lists ON t USING ivfflat (v vector_l2_ops);
	CREATE INDEX terms ON t USING inverted ((v::sparsevec(8)));
	CREATE UNLOGGED TABLE u AS TABLE t;
	CREATE INDEX unlogged ON u USING hnsw (v vector_l2_ops)});
is(sql($advised), '', 'sound indexes get no advice');

my $locked = '0|The index or its table is locked. Try again later.';
my %locks = (
	'LOCK t' => "graph|$locked\nlists|$locked\nterms|$locked",
	'REINDEX INDEX lists' => "lists|$locked",
	'INSERT INTO t SELECT v FROM u' => '');
foreach my $statement (sort keys %locks)
{
	sql("BEGIN; $statement; PREPARE TRANSACTION 'lock'");
	is( sql("BEGIN; $advised;
			SELECT relation::regclass FROM pg_locks
			WHERE pid = pg_backend_pid() AND relation = 't'::regclass"),
		$locks{$statement},
		"beside $statement, the list does not wait and keeps no lock");
	sql("ROLLBACK PREPARED 'lock'");
}

my $other = $node->basedir . '/other.sql';
append_to_file($other, $advised);
like(
	sql(qq{CREATE TEMP TABLE own AS TABLE t;
		CREATE INDEX temporary ON own USING ivfflat (v vector_l2_ops);
		\\! psql -XqAt -f $other -d "${\$node->connstr('postgres')}"}),
	qr/^temporary\|0\|The index is temporary[^\n]*$/,
	'the temporary index of another session');

$node->backup('backup');
my $standby = PostgreSQL::Test::Cluster->new('standby');
$standby->init_from_backup($node, 'backup', has_streaming => 1);
$standby->start;
like(
	$standby->safe_psql('postgres', $advised),
	qr/^unlogged\|0\|The index is unlogged[^\n]*$/,
	'an unlogged index on a standby');
is($standby->safe_psql('postgres', 'SELECT count(index_rows) FROM hnswc_indexes()'),
	3, 'the standby counts the others');
$standby->stop;

# Indexes are dropped, rebuilt and emptied while the list is read.
$node->pgbench(
	'--no-vacuum --client=3 --transactions=' . scaled(60),
	0,
	[qr{failed transactions: 0 }],
	[qr{^(pgbench: setting random seed.*)?$}],
	'the list is read while indexes come and go',
	{
		'078_list' => 'SELECT count(*) FROM hnswc_indexes()',
		'078_change' => q{CREATE TABLE c_:client_id AS TABLE t LIMIT 20;
			CREATE INDEX ON c_:client_id USING hnsw (v vector_l2_ops);
			CREATE INDEX ON c_:client_id USING ivfflat (v vector_l2_ops);
			CREATE INDEX ON c_:client_id USING inverted ((v::sparsevec(8)));
			REINDEX TABLE c_:client_id;
			TRUNCATE c_:client_id;
			DROP TABLE c_:client_id;}
	});

# The list holds two locks at a time, so it needs no room in the table of locks.
my $partitions = 300;
sql(qq{CREATE TABLE parts (id int, v vector(8)) PARTITION BY LIST (id);
	CREATE INDEX ON parts USING hnsw (v vector_l2_ops);
	SELECT format('CREATE TABLE part_%s PARTITION OF parts FOR VALUES IN (%1\$s)', i),
		format('INSERT INTO part_%s SELECT %1\$s, v FROM t LIMIT 3', i)
	FROM generate_series(1, $partitions) i \\gexec});
is( sql(q{BEGIN; SELECT count(*), sum(index_rows) FROM hnswc_indexes() WHERE index::text ~ '^part';
		SELECT count(*) < 20 FROM pg_locks WHERE pid = pg_backend_pid()}),
	"$partitions|" . 3 * $partitions . "\nt",
	'many partitions');
like(
	errors('SET statement_timeout = 5; SELECT count(*) FROM hnswc_indexes()'),
	qr/canceling statement/,
	'the list can be canceled');

# Overwrite the last page of an index.
my $path = $node->data_dir . '/' . sql(q{SELECT pg_relation_filepath('graph')});
$node->stop;
open(my $file, '+<:raw', $path) or die "$path: $!";
seek($file, -8192, 2);
print $file "\xFF" x 8192;
close $file;
$node->start;
like(errors('SELECT * FROM hnswc_indexes()'),
	qr/ERROR: .*(invalid page|is corrupted)/, 'corruption');
$node->stop;

done_testing();
