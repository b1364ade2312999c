# A wide search finds nearly all of the nearest rows: with each distance, whatever the lengths of
# the vectors are, and however the index got its rows.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node('lives', 'shared_buffers = 128MB');

sub sql { return $node->safe_psql('postgres', $_[0]); }

sql(qq{SELECT setseed(0.5);
	CREATE FUNCTION times(v vector, factor float8) RETURNS vector
		RETURN v * array_fill(factor, '{64}')::vector;
	CREATE FUNCTION noise(dims int) RETURNS vector VOLATILE RETURN l2_normalize(ARRAY(
		SELECT (random() - 0.5) * (j <= dims)::int FROM generate_series(1, 64) j)::vector);
	CREATE TABLE source AS SELECT id, noise(24) AS v, noise(64) AS other
		FROM generate_series(-49, 4000) id;
	CREATE TABLE common AS SELECT noise(64) AS c;
	CREATE UNLOGGED TABLE t (id int, v vector(64))});

# Creates the tables of the rows, and of the queries with their tenth distances.
sub prepare
{
	my ($vectors, $operator) = @_;
	sql(qq{DROP TABLE IF EXISTS data, queries;
		CREATE UNLOGGED TABLE data AS SELECT id, v FROM ($vectors) s (id, v);
		CREATE TABLE queries AS SELECT v AS q,
			(SELECT v $operator d.v FROM data WHERE id > 0 ORDER BY 1 OFFSET 9 LIMIT 1) AS tenth
		FROM data d WHERE id <= 0;
		DELETE FROM data WHERE id <= 0});
	return;
}

# Runs statements, and returns the recall of the table's index.
sub recall_now
{
	my ($operator, $statements, $order) = @_;
	$order //= $operator;
	return sql(
		qq{$statements; SET enable_seqscan = off;
		SELECT avg((d <= tenth)::int)::real
		FROM queries, LATERAL (SELECT v $operator q AS d FROM t ORDER BY v $order q LIMIT 10) s});
}

# Returns the recall of an index with one of these lives. The first rows may be the long ones.
sub recall_after
{
	my ($life, $definition, $operator, $settings, $order) = @_;
	my $index = "CREATE INDEX i ON t USING $definition";
	my $insert = 'INSERT INTO t SELECT * FROM data';
	my %lives = (
		built => "$insert; $index",
		grown => "$index; $insert",
		'first rows last' => "$insert WHERE id > 20; $index; $insert WHERE id <= 20",
		replaced => "INSERT INTO t SELECT -1, times(other, 0.2) FROM source
				WHERE id BETWEEN 1 AND (SELECT max(id) FROM data);
			$index; $insert; DELETE FROM t WHERE id < 0; VACUUM t");
	return recall_now($operator, "DROP INDEX IF EXISTS i; TRUNCATE t; $lives{$life}; $settings",
		$order);
}

my %operators = (l2 => '<->', ip => '<#>', cosine => '<=>', l1 => '<+>');
my %vectors = (
	unit => 'v',
	'varying lengths' => 'times(v, exp(hashint4(id) % 100 / 50.0))',
	'a few long' =>
		'CASE WHEN id BETWEEN 1 AND 20 THEN times(other, 20) ELSE l2_normalize(v + c) END',
	'a common direction' => 'l2_normalize(v + times(c, 7.5))');
# Queries that are unlike the rows. The best rows for opposite ones are the shortest.
my %queries = (
	'short queries' => 'times(v + c, CASE WHEN id > 0 THEN 1000 ELSE 1 END)',
	'opposite queries' =>
		'times(v + c + c, CASE WHEN id > 0 THEN exp(hashint4(id) % 100 / 50.0) ELSE -1 END)');
my $rows = scaled(1) > 1 ? 4000 : 1200;
my $wide = 'SET hnswc.leaves = 400; SET hnsw.ef_search = ' . $rows / 10;
my $turn = 0;
foreach my $metric (sort keys %operators)
{
	my %kinds = (%vectors, $metric eq 'ip' ? %queries : ());
	foreach my $kind (sort keys %kinds)
	{
		my @lives = ('built', 'grown', 'first rows last', 'replaced');
		@lives = $lives[ $turn++ % 5 % 4 ] if $metric ne 'ip' && scaled(1) == 1;
		@lives = 'built' if $queries{$kind} && scaled(1) == 1;
		prepare("SELECT id, $kinds{$kind} FROM source, common WHERE id <= $rows",
			$operators{$metric});
		foreach my $life (@lives)
		{
			cmp_ok(recall_after($life, "$_ (v vector_${metric}_ops)", $operators{$metric}, $wide),
				'>=', 0.99, "$_, $metric, $kind, $life")
				foreach 'hnsw', $metric eq 'l1' ? () : 'ivfflat';
		}
	}
}

# With the default ef_search, such an index is about as good as a new one.
$vectors{'copies of some rows'} = 'l2_normalize(v + times(c, 6))';
foreach my $case (
	[ 'unit', 'replaced', 'cosine' ],
	[ 'a common direction', 'grown', 'cosine' ],
	[ 'copies of some rows', 'grown', 'ip' ])
{
	my ($kind, $life, $metric) = @$case;
	prepare("SELECT id, $vectors{$kind} FROM source, common", $operators{$metric});
	my ($new, $old) =
		map { recall_after($_, "hnsw (v vector_${metric}_ops)", $operators{$metric}, '') } 'built',
		$life;
	cmp_ok($old, '>=', $new - 0.03, "default ef_search, @$case");
}

# ivfflat reads few of its leaves: narrow topics, and rows on the queries' subjects among them.
my $cosine;
foreach my $case ([ 1, 'built' ], [ 20, 'first rows last' ])
{
	prepare(
		qq{SELECT id, CASE WHEN id BETWEEN 1 AND 20 THEN times(l2_normalize(c + other), $case->[0])
			ELSE l2_normalize(c + times(noise(12), 2)) END FROM source, common WHERE id <= 200
		UNION ALL SELECT 999, l2_normalize(c + times(other, 0.5) + times(noise(64), 0.3))
			FROM source, common, generate_series(1, 200) WHERE id <= 100}, '<#>');
	$cosine //= recall_after('built', 'ivfflat (v vector_cosine_ops)', '<#>', '', '<=>');
	cmp_ok(
		recall_after($case->[1], 'ivfflat (v vector_ip_ops)', '<#>', ''),
		'>=',
		$cosine - 0.02,
		"ivfflat with the default leaves, lengths up to $case->[0]");
}

# Long rows in all directions are the best results, but no centroid predicts their products.
foreach my $case ([ 200, 8 ], [ 20, 12 ])
{
	my ($every, $leaves) = @$case;
	prepare(
		qq{SELECT i, CASE WHEN i > 0 AND i % $every = 0 THEN times(noise(64), 20)
			ELSE l2_normalize(c + other + times(noise(64), 0.7)) END
		FROM generate_series(-49, 16000) i JOIN source ON id = i % 199, common ORDER BY i}, '<#>');
	my $index = 'ivfflat (v vector_ip_ops)';
	my $width = "SET hnswc.leaves = $leaves";
	cmp_ok(recall_after('grown', $index, '<#>', $width), '>=', 0.95, "1 of $every rows is long");
	foreach my $step ('VACUUM t', 'REINDEX INDEX i',
		"SET maintenance_work_mem = '1MB'; REINDEX INDEX i")
	{
		cmp_ok(recall_now('<#>', "$step; $width"), '>=', 0.95, "1 of $every rows is long: $step");
		sql(q{SELECT hnswc_check('i', heapallindexed => true)});
	}
}

done_testing();
