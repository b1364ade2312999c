# Vectors that are moved a little many times, like running means. The last version of a row is
# linked mostly with its earlier ones. After VACUUM has removed these, searches still find it.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node('moved', 'shared_buffers = 32MB', 'enable_sort = off');
my $seed = test_seed(1) % 1000 / 1000;

$node->safe_psql(
	'postgres', q{
	CREATE FUNCTION noise(scale float8) RETURNS vector LANGUAGE sql
		AS 'SELECT array_agg((random() - 0.5) * scale)::vector FROM generate_series(1, 64)'});

# The earlier versions fill all of an insert's candidate list, or leave room for a few other rows.
foreach my $case ([ 32, 41, 100 ], [ 64, 100, 200 ])
{
	my ($ef_construction, $topics, $moved) = @$case;

	$node->safe_psql(
		'postgres', qq{
		SELECT setseed($seed);
		CREATE TABLE topics AS SELECT i, noise(1) AS v FROM generate_series(0, $topics - 1) i;
		CREATE TABLE t AS SELECT id, (v + noise(1))::vector(64) AS v
			FROM generate_series(1, 4000) id JOIN topics ON i = id % $topics;
		CREATE INDEX ON t (id);
		CREATE INDEX ON t USING hnsw (v vector_cosine_ops)
			WITH (ef_construction = $ef_construction);
		SELECT 'UPDATE t SET v = v + noise(0.01) WHERE id <= $moved'
			FROM generate_series(1, 60) \\gexec
		VACUUM t});
	is( $node->safe_psql(
			'postgres', qq{SET hnsw.ef_search = 20;
			SELECT count(*) FROM t a
				WHERE id <= $moved AND id <> (SELECT id FROM t b ORDER BY b.v <=> a.v LIMIT 1);
			DROP TABLE t, topics}),
		0,
		"a search for the vector of a moved row finds it, ef_construction = $ef_construction");
}

done_testing();
