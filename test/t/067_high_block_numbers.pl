# Rows in the blocks around 65,536 of a table, where the upper half of a TID's block number begins
# to matter, and where the row map of a graph has two levels of inner pages.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswPages;
use HnswTest;
use Test::More;

my $node = hnsw_node('blocks', 'max_parallel_maintenance_workers = 0', 'enable_seqscan = off');

sub sql { return $node->safe_psql('postgres', $_[0]); }

# The empty blocks are a hole in the file, so they take no space.
my $path = sql(
	q{CREATE TABLE t (id int, v vector(4)) WITH (vacuum_truncate = off);
	SELECT pg_relation_filepath('t')});
$node->stop;
truncate($node->data_dir . "/$path", 65535 * HnswPages::BLOCK) or die "$path: $!";
$node->start;

# Each index has its own operator.
my %indexes = (
	graph => [ 'hnsw (v vector_l2_ops)', q{v <-> '[1,2,3,4]'} ],
	lists => [ 'ivfflat (v vector_cosine_ops)', q{v <=> '[1,2,3,4]'} ],
	terms => [ 'inverted ((v::sparsevec(4)))', q{v::sparsevec(4) <#> '{1:1,4:2}/4'} ]);
my $insert = 'INSERT INTO t SELECT i, test_vector(i % 700, 4) FROM generate_series';
sql("$insert(1, 400) i");
sql("CREATE INDEX $_ ON t USING $indexes{$_}[0]") foreach sort keys %indexes;
sql("$insert(401, 1200) i; DELETE FROM t WHERE id % 3 = 0; VACUUM (INDEX_CLEANUP on) t");
my $rows = q{FROM t WHERE ctid > '(65533,0)'};
is(sql("SELECT min(ctid) < '(65536,0)', max(ctid) > '(65536,0)', count(*) $rows"),
	't|t|800', 'the rows are on both sides of block 65,536');

foreach my $index (sort keys %indexes)
{
	my $distance = $indexes{$index}[1];
	my $nearest = "SELECT id, $distance AS d FROM t ORDER BY d LIMIT 50";
	my $exact = "SELECT id, $distance AS d $rows ORDER BY d LIMIT 50";
	is( sql("SET hnsw.ef_search = 800; SET ivfflat.probes = 100;
			SELECT array_agg(d ORDER BY d) FROM ($nearest) s; SELECT index FROM hnswc_last_scan()"),
		sql("SET enable_indexscan = off; SELECT array_agg(d ORDER BY d) FROM ($exact) s")
			. "\n$index",
		"$index: a search finds the nearest rows");
	is(sql("SELECT index_rows, heap_rows FROM hnswc_check('$index', true)"),
		'800|800', "$index: it has the table's rows");
}
is(sql(q{SELECT details['mapped'] = details['elements'] FROM hnswc_check('graph', true, 0)}),
	't', 'the row map leads to all elements');

done_testing();
