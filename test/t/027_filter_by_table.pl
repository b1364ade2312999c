# If few rows pass a filter without an index, a scan reads the table itself. It sees the same rows
# as a sequential scan: after HOT updates, on all-visible pages, and with small shared buffers.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node('filter_by_table', 'shared_buffers = 2MB', 'autovacuum = off');
my $search = 'SELECT id FROM t WHERE label = 1 ORDER BY v <-> test_vector(-1, 8) LIMIT 100';
my $indexed = 'SET enable_seqscan = off; SET enable_sort = off';
my @changes = (
	'UPDATE t SET label = 1 WHERE id % 301 = 0',
	'UPDATE t SET label = 1 - label WHERE id % 602 = 0 OR id % 407 = 0',
	'VACUUM t',
	'BEGIN; UPDATE t SET label = 1 WHERE id % 211 = 0; ROLLBACK',
	'DELETE FROM t WHERE id % 903 = 0');

foreach my $kind ('hnsw', 'ivfflat')
{
	foreach my $padding (1, 700)
	{
		$node->safe_psql(
			'postgres', qq{
			CREATE TABLE t (id int, label int, v vector(8), padding char($padding))
				WITH (fillfactor = 70);
			INSERT INTO t SELECT i, (i % 1000 = 0)::int, test_vector(i, 8), ''
				FROM generate_series(1, 4000) i;
			CREATE INDEX ON t USING $kind (v vector_l2_ops)});
		foreach my $change (@changes)
		{
			# The sequential scan comes second, because it prunes the old versions.
			my $found = $node->safe_psql('postgres',
				"$change; $indexed; $search; SELECT strategy ~ 'table' FROM hnswc_last_scan()");
			my $exact = $node->safe_psql('postgres', "SET enable_indexscan = off; $search");
			is($found, "$exact\nt", "$kind, padding $padding, after $change");
		}
		# A HOT update can make a row pass, and does not conflict with a lock on the index.
		is( $node->safe_psql(
				'postgres', qq{$indexed; VACUUM t; BEGIN ISOLATION LEVEL SERIALIZABLE;
				SELECT count(*) > 0 FROM ($search) s;
				SELECT locktype FROM pg_locks
					WHERE relation = 't'::regclass AND mode = 'SIReadLock';
				COMMIT; DROP TABLE t}),
			"t\nrelation",
			"$kind, padding $padding: a serializable scan locks the table");
	}
}
done_testing();
