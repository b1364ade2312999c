# An ivfflat index gets a third level, by a build or by splits, and stays sound when it shrinks.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use IvfflatTest;
use Test::More;

my $node = ivfflat_node(
	'levels',
	'shared_buffers = 64MB',
	'maintenance_work_mem = 128MB',
	'min_parallel_table_scan_size = 0');
my $create = 'CREATE INDEX t_idx ON t USING ivfflat';

sub sql { return $node->safe_psql('postgres', $_[0]); }

sub levels
{
	return sql(
		q{SELECT jsonb_array_length(details['nodes'])
	FROM hnswc_stats('t_idx', true)});
}

# There are more than 1,000 leaves, whose centroids do not fit into memory together. Few rows are
# enough for that, because outliers get their own leaves: in each of 350 groups, a quarter of the
# rows are outliers, at four very different distances.
sql(qq{CREATE TABLE t WITH (parallel_workers = 0) AS
	SELECT id, (test_point(g) + (test_point(id) - '[0.5,0.5]') * ARRAY[r, r]::vector)::vector(2) v
	FROM generate_series(1, 300) i, generate_series(1, 350) g, LATERAL (SELECT i * 350 + g AS id,
		CASE WHEN i % 4 = 0 THEN 0.02 / 10 ^ (i / 4 % 4) ELSE 0 END AS r) s;
	SET maintenance_work_mem = '1MB'; $create (v)});
note(leaves_of($node, 't') . ' leaves');
is(levels(), 3, 'a large index has three levels');
is_sound($node, 't', 'three levels', queries => 5);
is( sql(q{SELECT s.details['estimated']::bool, s.index_rows BETWEEN 97000 AND 113000, e.index_rows,
		s.details['nodes'][1]::int = e.details['nodes'][1]::int
			FROM hnswc_stats('t_idx') s, hnswc_stats('t_idx', true) e}),
	't|t|105000|t',
	'hnswc_stats() reads a sample of many leaves');

# Whole inner lists lose their rows, and new rows arrive there.
sql(q{DELETE FROM t WHERE v <-> '[0,0]' > 0.3; VACUUM t});
is_sound($node, 't', 'three levels, most rows deleted');
cmp_ok(leaves_of($node, 't'), '<', 150, 'their leaves are gone');
sql(q{INSERT INTO t SELECT -i, test_point(i) FROM generate_series(1, 3000) i});
is_sound($node, 't', 'three levels, filled again');
sql('DELETE FROM t; VACUUM t');
is( sql(q{SELECT details['element_pages'], details['upper_pages'] FROM hnswc_check('t_idx', true)}),
	'0|0', 'three levels, all rows deleted');
sql('DROP TABLE t');

# Leaves are split until the root is full. It is then split, too.
sql(qq{CREATE FUNCTION same(v vector) RETURNS vector LANGUAGE plpgsql IMMUTABLE
		AS 'BEGIN RETURN v; END';
	CREATE TABLE t AS SELECT i AS id, test_point(i)::vector(2) AS v
		FROM generate_series(1, 70000) i;
	$create ((same(v)::vector(2)))});
is(levels(), 2, 'a smaller index has two levels');
sql(q{INSERT INTO t SELECT -i, test_point(i) * '[0.2,0.2]' FROM generate_series(1, 50000) i;
	SET maintenance_work_mem = '1MB'; VACUUM t});
is(levels(), 3, 'splits add a level');
is_sound($node, 't', 'three levels by splits', element => 'same(v)::vector(2)', queries => 3);

done_testing();
