# A graph follows its data without a REINDEX: to other models, to two models at once, and from
# made-up rows to real ones. Each model has a direction that its vectors share.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node('models', 'shared_buffers = 64MB', 'enable_seqscan = off');
sub sql { return $node->safe_psql('postgres', $_[0]); }

my $rows = 2500;

# The models give the same distances, because each has its direction in a dimension of its own.
sql(qq{CREATE TABLE texts AS SELECT id, l2_normalize(
			ARRAY(SELECT hashint4(id * 100 + i) FROM generate_series(1, 24) i)::vector) AS meaning
		FROM generate_series(-100, $rows) id;
	CREATE FUNCTION embed(meaning vector, model int) RETURNS vector LANGUAGE sql
		RETURN l2_normalize(meaning || (array_fill(0, ARRAY[model]) || 3
			|| array_fill(0, ARRAY[231 - model]))::vector)});

sub create
{
	my ($metric) = @_;
	return sql(
		"DROP TABLE IF EXISTS t; CREATE UNLOGGED TABLE t (id int, v vector(256));
		CREATE INDEX i ON t USING hnsw (v vector_${metric}_ops)");
}

sub insert { return sql("INSERT INTO t SELECT id, embed(meaning, $_[0]) FROM texts WHERE id > 0"); }

# Returns the recall, the rows that a search has to read from the table, and the advice.
sub measure
{
	my ($model, $operator) = @_;
	my $queries = "SELECT embed(meaning, $model) AS q FROM texts WHERE id < 0";
	return split /\|/, sql(
		qq{VACUUM ANALYZE t; SELECT FROM hnswc_check('i', true, 0) \\gset
		SELECT recall, (SELECT round(avg((hnswc_last_scan()).table_rows), 1) FROM ($queries) s
				WHERE (SELECT count(*) FROM (SELECT FROM t ORDER BY v $operator q LIMIT 10) n) > 0),
			reindex
		FROM hnswc_recall('i', ARRAY($queries), 10, '{40}'), hnswc_stats('i')});
}

create('cosine');
insert(1);
sql('REINDEX INDEX i');
my ($best_recall, $best_reads) = measure(1, '<=>');

sub is_as_good_as_new
{
	my ($name, @arguments) = @_;
	my ($recall, $reads, $reindex) = measure(@arguments);
	cmp_ok($recall, '>=', $best_recall - 0.02, "$name: recall $recall, built $best_recall");
	cmp_ok($reads, '<=', 1.5 * $best_reads, "$name: $reads rows are read, built $best_reads");
	is($reindex, 'f', "$name: no REINDEX is advised");
	return;
}

foreach my $model (2 .. 4)
{
	sql("UPDATE t SET v = embed(meaning, $model) FROM texts s WHERE s.id = t.id AND t.id % 2 = $_;
		VACUUM t") foreach 0, 1;
	is_as_good_as_new("model $model", $model, '<=>');
}

create('cosine');
insert('1 + abs(id) % 2');
is_as_good_as_new('two models, mixed', '1 + abs(id) % 2', '<=>');

create('ip');
sql(q{INSERT INTO t SELECT 0, test_vector(i, 256) + array_fill(1, '{256}')::vector
		FROM generate_series(1, 300) i;
	DELETE FROM t; VACUUM t});
insert(1);
is_as_good_as_new('after made-up rows', 1, '<#>');

done_testing();
