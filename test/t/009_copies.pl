# By default a graph has copies of vectors only for near-duplicates, and reads the others from the
# table, each once.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node('copies', 'shared_buffers = 64MB', 'enable_seqscan = off');

sub sql { return $node->safe_psql('postgres', $_[0]); }

sql(q{CREATE FUNCTION noise(size float8, dims int DEFAULT 64) RETURNS vector VOLATILE
		RETURN ARRAY(SELECT (random() - 0.5) * size FROM generate_series(1, dims))::vector;
	CREATE FUNCTION own(v vector) RETURNS vector LANGUAGE plpgsql IMMUTABLE
		AS 'BEGIN RETURN v; END';
	CREATE TABLE kinds (v vector(64), h halfvec(64), a real[])});
my %defaults = (
	'v vector' => 'table',
	'h halfvec' => 'table',
	'(v::halfvec(64)) halfvec' => 'table',
	'(subvector(v, 1, 8)::vector(8)) vector' => 'index',
	'(a::vector(64)) vector' => 'index',
	'(own(v)::vector(64)) vector' => 'index');
is( sql("BEGIN; CREATE INDEX i ON kinds USING hnsw (${_}_l2_ops);
		SELECT details ->> 'rerank' FROM hnswc_stats('i')"),
	$defaults{$_},
	"the default for $_") foreach sort keys %defaults;

# All rows change between near-duplicates and ordinary vectors.
sql(q{CREATE TABLE t AS SELECT id, noise(1)::vector(64) AS v FROM generate_series(1, 1000) id;
	CREATE INDEX t_v ON t USING hnsw (v vector_l2_ops)});
is(sql(q{SELECT details['vector_bytes'] FROM hnswc_stats('t_v', true)}),
	0, 'ordinary rows have no copies');
my @sizes;
foreach my $round (1 .. 5)
{
	sql("UPDATE t SET v = $_; VACUUM t")
		foreach 'noise(1)', 'test_vector(id % 5, 64) + noise(0.01)';
	push @sizes, sql(q{SELECT pg_relation_size('t_v')});
}
cmp_ok($sizes[4], '<=', 1.1 * $sizes[1], "space of both kinds is reused: @sizes");
cmp_ok(recall($node, 't', '<->', ef => 40), '>=', 0.95, 'near-duplicates are told apart');
is(rows_match($node, 't', '<->'), '0 missed, 0 too many, 0 twice', 'the index has all rows');

sql('INSERT INTO t SELECT i, test_vector(77, 64) FROM generate_series(2001, 4000) i');
cmp_ok(
	sql("$_; SELECT FROM t ORDER BY v <-> test_vector(77, 64) LIMIT 1;
		SELECT table_rows FROM hnswc_last_scan()"),
	'<',
	100,
	'equal rows are not all read from the table') foreach '', 'REINDEX INDEX t_v';

# An index that was created empty has no centroid. Far from the origin its codes have too little
# precision.
sql(q{DROP TABLE t; CREATE UNLOGGED TABLE t (id int, v vector(16));
	CREATE INDEX t_v ON t USING hnsw (v vector_l2_ops); SELECT setseed(0.5);
	INSERT INTO t SELECT id, noise(1, 16) + array_fill(25, '{16}')::vector
		FROM generate_series(1, 4000) id});
cmp_ok(sql(q{SELECT recall FROM hnswc_recall('t_v', beam_widths => '{40}')}),
	'>=', 0.98, 'rows of few dimensions get copies, too');

# Groups of four near-duplicates get no copies, but their rows still link to each other.
sql(q{DROP TABLE t; SELECT setseed(0.5);
	CREATE TABLE texts AS SELECT noise(1, 128) AS v FROM generate_series(1, 1000);
	CREATE TABLE t AS SELECT (v + noise(0.01, 128))::vector(128) AS v
		FROM texts, generate_series(1, 4);
	CREATE INDEX t_v ON t USING hnsw (v vector_cosine_ops);
	CREATE INDEX copies ON t USING hnsw (v vector_cosine_ops) WITH (rerank = index)});
my ($without, $with) =
	map { sql("SELECT recall FROM hnswc_recall('$_', ARRAY(TABLE texts), 10, '{40}')") }
	qw(t_v copies);
cmp_ok($without, '>', $with - 0.02, "small groups: recall $without, with copies $with");

sql(q{CREATE TABLE wide AS SELECT id, noise(1, 1000)::vector(1000) AS v
		FROM generate_series(1, 300) id;
	CREATE INDEX ON wide USING hnsw (v vector_cosine_ops)});
my $distance = 'v <=> test_vector(0, 1000)';
my ($ids, @others) = map {
	sql("BEGIN; SELECT $_ ORDER BY $distance LIMIT 10;
		SELECT pg_stat_get_xact_blocks_fetched(reltoastrelid) FROM pg_class WHERE relname = 'wide'"
	) =~ /(\d+)\z/
} 'id FROM wide', "$distance FROM wide", "$distance FROM wide WHERE $distance < 2";
cmp_ok($ids, '>=', 10, 'vectors are read from the TOAST table');
is("@others", "$ids $ids", 'the distance and its limit do not read them again');
my $all = "SELECT id, $distance FROM wide ORDER BY 2 LIMIT 300";
is( sql("SET work_mem = $_; $all"),
	sql("SET enable_indexscan = off; $all"),
	"distances are the same with work_mem = $_ kB") foreach 64, 4096;
done_testing();
