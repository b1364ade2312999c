# Default recall against exact results, on random structures of data. Each case draws groups of
# rows, and some of the things that real tables have. Longer runs draw more cases, and new ones.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node('shapes', 'shared_buffers = 64MB', 'max_parallel_maintenance_workers = 0');
sub sql { return $node->safe_psql('postgres', $_[0]); }
sub pick { return $_[ rand @_ ]; }

my ($rows, $queries) = (2000, 100);

sql(q{CREATE FUNCTION times(v vector, factor float8) RETURNS vector LANGUAGE sql
		RETURN v * array_fill(factor, ARRAY[vector_dims(v)])::vector});

# Each feature changes the table `drawn`, in this order. Its queries have negative ids, and g is the
# group. direction(n) is a unit vector that depends on n and on the case.
my @features = (
	[ 'topics' => 'SET v = v + times(direction(-10000 - g % 10), 1.5)' ],
	[
		'chains' => 'SET v = s.v FROM (SELECT id, v + l2_normalize(sum(direction(10000 + id))
			OVER (PARTITION BY g ORDER BY hashint4(id))) AS v FROM drawn) s WHERE s.id = drawn.id'
	],
	[ 'a shared direction' => 'SET v = l2_normalize(l2_normalize(v) + times(direction(-1), 1.7))' ],
	[ 'unequal lengths' => 'SET v = times(v, exp(random() / 2))' ],
	[
		'summaries' => 'SET v = s.v FROM (SELECT min(id) AS id, avg(v) AS v FROM drawn
			WHERE id > 0 GROUP BY g) s WHERE s.id = drawn.id'
	],
	[ 'the mean of all' => 'SET v = (SELECT avg(v) FROM drawn) WHERE id = 7' ],
	[ 'zeros' => 'SET v = times(v, 0) WHERE id % 100 = 99' ],
	[
		'near-duplicates' => 'SET v = s.v + times(direction(20000 + drawn.id), 0.002) FROM drawn s
			WHERE drawn.id % 4 = 3 AND s.id = 1 + drawn.id % 25'
	]);

# Checks the recall of a graph that is built, of one that inserts fill, and of ivfflat. Checks it
# again after VACUUM has removed a third of the rows.
sub check_shape
{
	my (%case) = @_;
	my $name = join ', ', map { "$_: $case{$_}" } sort keys %case;
	my $groups = $rows / $case{group_size};
	my $changes = join '',
		map { $case{features} =~ /$_->[0]/ ? "UPDATE drawn $_->[1];" : () } @features;
	my $vector = join ' || ', ('v') x ($case{dims} / $case{rank});
	my $column = "(v vector_$case{metric}_ops)";

	sql(qq{DROP TABLE IF EXISTS drawn, t; SELECT setseed($case{seed} / 1e9);
		CREATE OR REPLACE FUNCTION direction(n int) RETURNS vector LANGUAGE sql RETURN l2_normalize(
			ARRAY(SELECT hashint4extended(n * 100 + i, $case{seed})::real
				FROM generate_series(1, $case{rank}) i)::vector);
		CREATE UNLOGGED TABLE drawn AS SELECT id, g, l2_normalize(
				direction(id + $queries) + times(direction(-2 - g), $case{tightness})) AS v
			FROM (SELECT id, floor($groups * random() ^ $case{skew})::int AS g
				FROM generate_series(-$queries, $rows) id WHERE id <> 0) s;
		$changes
		CREATE UNLOGGED TABLE t (id int, v vector($case{dims}));
		CREATE INDEX filled ON t USING hnsw $column WITH (m = $case{m});
		INSERT INTO t SELECT id, $vector FROM drawn WHERE id > 0 ORDER BY $case{order}, id;
		CREATE INDEX built ON t USING hnsw $column WITH (m = $case{m});
		CREATE INDEX lists ON t USING ivfflat $column});
	foreach my $deleted ('false', 'id % 3 = 0')
	{
		my %recall = split /[|\n]/, sql(
			qq{DELETE FROM t WHERE $deleted; VACUUM ANALYZE t;
			SELECT index, recall FROM hnswc_indexes() i,
				hnswc_recall(index, ARRAY(SELECT $vector FROM drawn WHERE id < 0),
					beam_widths => ARRAY[i.beam_width])});
		cmp_ok($recall{$_}, '>=', $case{recall}, "$_ finds $recall{$_}; deleted: $deleted; $name")
			foreach qw(built filled lists);
	}
	sql('SELECT hnswc_check(index, true) FROM hnswc_indexes()');
	return;
}

# A summary is nearer to each row of its group than the other rows are, so it prunes their links.
my %summaries = (
	features => 'summaries',
	metric => 'cosine',
	dims => 96,
	rank => 96,
	group_size => 100,
	tightness => 1.2,
	skew => 1,
	order => 'g',
	seed => 1);
check_shape(%summaries, m => 16, recall => 0.99);
check_shape(%summaries, m => 8, recall => 0.96);

# The index has the summaries before their groups are inserted. While a group is small, most of the
# candidates for its links are outside of it. An updated summary leaves dead versions, which are in
# the middle of the group, too. Each row is then searched for by its own vector.
sql(q{DROP TABLE t; CREATE UNLOGGED TABLE t (id int, v vector(96))
	WITH (autovacuum_enabled = off)});
foreach my $case (
	[ 'cosine', '<=>', 0.3, 'table', 0 ],
	[ 'cosine', '<=>', 0.3, 'table', 20 ],
	[ 'l1', '<+>', 0.3, 'table', 0 ],
	[ 'l2', '<->', 0.002, 'index', 0 ])
{
	my ($metric, $operator, $radius, $rerank, $versions) = @$case;

	# Adaptive search ends early among many central rows, which is a limit in REFERENCE.md.
	my ($size, $adaptive) = $versions ? (250, 'off') : (100, 'on');
	my @updates =
		map { "UPDATE t SET v = direction(id) + times(direction($_), 0.1) WHERE id >= -2;" }
		1001 .. 1000 + $versions;
	my $missed = sql(
		qq{DROP INDEX IF EXISTS filled; TRUNCATE t; SET enable_seqscan = off;
		INSERT INTO t SELECT -g, direction(-g) FROM generate_series(1, $rows) g;
		CREATE INDEX filled ON t USING hnsw (v vector_${metric}_ops) WITH (rerank = $rerank);
		@updates
		INSERT INTO t
			SELECT id, l2_normalize(direction(-1 - id / $size) + times(direction(id), $radius))
			FROM generate_series(0, 499) id;
		SELECT FROM hnswc_check('filled', heapallindexed => true, searches => 0);
		SET hnswc.adaptive_search = $adaptive;
		SELECT count(*) FROM t q
			WHERE id >= 0 AND id <> (SELECT id FROM t ORDER BY v $operator q.v LIMIT 1)});
	cmp_ok($missed, '<=', 5, "summaries first (@$case): $missed of 500 missed");
}

# The lowest recall of 120 cases was 0.937, for rows with hardly any structure.
check_shape(
	features => join(' + ', map { rand() < 0.3 ? $_->[0] : () } @features),
	metric => pick(qw(cosine cosine l2 ip)),
	dims => pick(96, 288),
	rank => pick(8, 24, 96),
	group_size => pick(5, 25, 100, 500),
	tightness => pick(0.5, 1.2, 3, 10),
	skew => pick(1, 1, 3),
	order => pick(qw(g id)),
	seed => int rand 1e9,
	m => 16,
	recall => 0.92) foreach 1 .. scaled(3);

done_testing();
