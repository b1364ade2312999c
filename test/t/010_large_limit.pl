# Searches of a graph for more than ten rows keep their recall, also if codes order the rows badly.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node('large_limit', 'jit = off', 'max_parallel_maintenance_workers = 0');
my $seed = test_seed(1);

# Two groups of similar rows, both far from the centroid. A smaller index would be read completely.
# With 50 queries, the recall would vary by .006 between seeds, which is half of its margin.
$node->safe_psql(
	'postgres', qq{
	SELECT setseed(sin($seed));
	CREATE FUNCTION similar_vector(shift float8) RETURNS vector LANGUAGE sql AS \$\$
		SELECT (array_agg(random() - 0.5) || array_fill(shift, '{112}'))::vector
		FROM generate_series(1, 16) \$\$;
	CREATE UNLOGGED TABLE t (v vector(128)) WITH (autovacuum_enabled = off);
	INSERT INTO t SELECT similar_vector(i % 2 - 0.5) FROM generate_series(1, 12000) i;
	CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops);
	SELECT FROM hnswc_check('t_idx', heapallindexed => true, searches => 0);
	SET enable_indexscan = off;
	CREATE TABLE queries AS
		SELECT q.v, ARRAY(SELECT t.v <-> q.v FROM t ORDER BY 1 LIMIT 100) AS nearest
		FROM (SELECT similar_vector(0.5) AS v FROM generate_series(1, 300)) q;
});

# Returns the recall of the queries, and the number of candidates that the last search kept.
sub measure
{
	my ($limit, $ef_search) = @_;

	return split /\n/, $node->safe_psql(
		'postgres', qq{
		LOAD 'hnswc';
		SET enable_seqscan = off;
		SET hnswc.adaptive_search = off;
		SET hnsw.ef_search = $ef_search;
		SELECT round(avg((d <= nearest[$limit])::int), 3)
		FROM queries q, LATERAL (SELECT t.v <-> q.v AS d FROM t ORDER BY d LIMIT $limit) found;
		SELECT details['ef'] FROM hnswc_last_scan()});
}

foreach my $limit (25, 50, 100)
{
	foreach my $ef_search ('DEFAULT', 40)
	{
		my ($recall) = measure($limit, $ef_search);
		cmp_ok($recall, '>=', 0.96, "LIMIT $limit, ef_search $ef_search: recall $recall");
	}
}
is((measure(10, 'DEFAULT'))[1], 90, 'ten rows get the default ef_search');
cmp_ok((measure(25, 'DEFAULT'))[1], '>', 100, 'the default ef_search grows with the LIMIT');
is((measure(25, 40))[1], 40, 'an ef_search that is set does not grow');
is((measure(100, 100))[1], (measure(100, 'DEFAULT'))[1], 'above the default, it is no narrower');
is((measure(100, 300))[1], 300, 'and stays as it is if it is wider');

done_testing();
