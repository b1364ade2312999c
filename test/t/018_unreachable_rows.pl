# A search that reaches only a few nodes ends long before it has cost as much as a full index scan.
# The scan still fills its LIMIT, with the nearest rows.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswPages;
use HnswTest;
use Test::More;

my $node = hnsw_node('unreachable', 'ignore_checksum_failure = on');
my $path = $node->safe_psql(
	'postgres', q{
	CREATE TABLE t AS SELECT id, ARRAY[id]::vector(1) AS v FROM generate_series(1, 2000) id;
	CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops) WITH (m = 4, ef_construction = 8);
	SELECT pg_relation_filepath('t_idx')});

# Remove all links of the lowest layer.
$node->stop;
my $file = HnswPages->new($node->data_dir . "/$path");
foreach my $element ($file->nodes(HnswPages::ELEMENT, HnswPages::LIVE))
{
	$file->at($file->link_offset($element, $_), 'L', 0) foreach 0 .. 2 * $file->{m} - 1;
}
$file->write;
$node->start;

is( $node->safe_psql(
		'postgres', q{SET enable_seqscan = off; SET hnsw.ef_search = 10;
		SELECT count(*), min(id) FROM (SELECT id FROM t ORDER BY v <-> '[0]' LIMIT 100) s;
		SELECT strategy FROM hnswc_last_scan()}),
	"100|1\ngraph, full index scan",
	'a full index scan finds the rows that no link leads to');
done_testing();
