# Random filters with indexes of all kinds, in order of distance. A filtered scan returns the same
# rows as a sort, on a primary during changes and on its standby. Errors are rows that do not pass,
# repeated rows, a wrong order, and missing rows. If all rows of the filter were measured, the
# result is exact.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $seed = test_seed(20);
my $queries = scaled(60);

my $primary = hnsw_node('filtered_primary');
$primary->backup('base');
my $standby = PostgreSQL::Test::Cluster->new('filtered_standby');
$standby->init_from_backup($primary, 'base', has_streaming => 1);
$standby->start;

$primary->safe_psql(
	'postgres', q{
	CREATE TABLE t (id int PRIMARY KEY, v vector(16), g int, r float8, b int, tags int[], n int)
		WITH (fillfactor = 50);
	CREATE FUNCTION fill(first int, last int) RETURNS void LANGUAGE sql AS $$
		INSERT INTO t SELECT i, CASE WHEN i % 50 = 1 THEN NULL
			WHEN i % 20 < 2 THEN test_vector(i % 3, 16) ELSE test_vector(i, 16) END,
			i % 37, hashint4(i) / 2147483648.0, i / 60, ARRAY[i % 7, i % 11, i % 101], i % 5
			FROM generate_series(first, last) i $$;
	SELECT fill(1, 5000);
	CREATE INDEX t_v ON t USING hnsw (v vector_l2_ops);
	CREATE INDEX t_c ON t USING hnsw (v vector_cosine_ops) WITH (bits = 8, rerank = table);
	CREATE INDEX t_gr ON t USING ivfflat (g, r, v vector_ip_ops);
	CREATE INDEX t_nb ON t USING ivfflat (n, b, v vector_ip_ops) INCLUDE (g);
	CREATE INDEX t_rv ON t USING ivfflat (r, v vector_ip_ops) WITH (rerank = index);
	CREATE INDEX t_g ON t (g);
	CREATE INDEX t_r ON t (r);
	CREATE INDEX t_b ON t USING brin (b) WITH (pages_per_range = 1);
	CREATE INDEX t_tags ON t USING gin (tags);
	CREATE INDEX t_n ON t USING hash (n);
	VACUUM ANALYZE t;
	-- what is wrong with the answer to a query; nothing if it is as it has to be
	CREATE FUNCTION wrong(condition text, operator text, q int, k int, OUT filtered bool,
		OUT measured bool, OUT keyed bool, OUT missed int, OUT fault text)
		LANGUAGE plpgsql AS $$
	DECLARE
		sql text := format('SELECT id, v %1$s test_vector(%2$s, 16) AS d FROM t WHERE %3$s
			ORDER BY v %1$s test_vector(%2$s, 16) LIMIT %4$s',
			operator, -q, condition, k);
		line text;
		ids int[];
		found float8[];
		wanted float8[];
		passing int[];
		rows int;
	BEGIN
		filtered := false;
		keyed := false;
		FOR line IN EXECUTE 'EXPLAIN ' || sql LOOP
			filtered := filtered OR line ~ 'Filtered Vector Scan';
			keyed := keyed OR line ~ 'using t_(gr|nb|rv) ';
		END LOOP;
		EXECUTE format('SELECT array_agg(id), array_agg(d) FROM (%s) s', sql) INTO ids, found;
		SELECT strategy = 'bitmap' INTO measured FROM hnswc_last_scan();
		-- a scan either leaves out the rows without a vector, or returns them as a sort does
		EXECUTE format('WITH passing AS MATERIALIZED
			(SELECT id, v %s test_vector(%s, 16) AS d FROM t WHERE (%s) IS TRUE
				AND (v IS NOT NULL OR %L))
			SELECT array_agg(id), (SELECT array_agg(d ORDER BY d)
				FROM (SELECT d FROM passing ORDER BY d LIMIT %s) s) FROM passing',
			operator, -q, condition, array_position(found, NULL) > 0, k) INTO passing, wanted;
		rows := coalesce(cardinality(ids), 0);
		SELECT count(*) INTO missed FROM generate_series(1, coalesce(cardinality(wanted), 0)) i
			WHERE found[i] IS DISTINCT FROM wanted[i];
		fault := CASE WHEN rows <> coalesce(cardinality(wanted), 0)
			THEN format('%s rows, not %s', rows, coalesce(cardinality(wanted), 0))
			WHEN NOT coalesce(ids, '{}') <@ coalesce(passing, '{}') THEN 'a row that does not pass'
			WHEN rows <> (SELECT count(DISTINCT i) FROM unnest(ids) i) THEN 'a row twice'
			WHEN EXISTS (SELECT FROM generate_series(2, rows) i WHERE found[i] < found[i - 1])
				THEN 'out of order'
			WHEN filtered AND measured AND missed > 0 THEN 'not exact, though measured' END;
	END $$;
});

sub pick { return $_[ int(rand(@_)) ]; }

# Returns a condition that uses one or several indexes, perhaps with another one that uses none.
sub condition
{
	my @parts = map {
		pick(
			'g = ' . int(rand(40)),
			'g IN (' . join(', ', map { int(rand(37)) } 1 .. 1 + int(rand(12))) . ')',
			sprintf('r BETWEEN %.3f AND %.3f', sort { $a <=> $b } rand(2) - 1, rand(2) - 1),
			sprintf('r > %.3f', rand(2) - 1),
			'b BETWEEN ' . join(' AND ', sort { $a <=> $b } map { int(rand(90)) } 1, 2),
			'tags @> ARRAY[' . int(rand(101)) . ']',
			'tags && ARRAY[' . join(', ', map { int(rand(101)) } 1 .. 3) . ']',
			'n = ' . int(rand(6)))
	} 1 .. 1 + int(rand(2));
	my $condition = join(pick(' AND ', ' OR '), @parts);
	$condition = "($condition) AND id % 3 = 1" if rand() < 0.2;
	return $condition;
}

sub try_filters
{
	my ($node, $when) = @_;
	# the indexes with key columns are those for inner products
	my @operators = ((map { pick('<->', '<=>') } 1 .. $queries), ('<#>') x ($queries / 2));
	my @lines = map {
		sprintf(
			'SELECT %s, w.* FROM wrong(%s, %s, %d, %d) w;',
			(map { my $text = $_; $text =~ s/'/''/g; "'$text'" } $_, $_),
			"'${\shift @operators}'",
			int(rand(100000)), pick(1, 5, 10, 40, 300))
		}
		map { condition() } @operators;
	my $answers = $node->safe_psql(
		'postgres',
		join("\n",
			'SET enable_seqscan = off; SET enable_sort = off;',
			pick('', q{SET work_mem = '64kB';}),
			@lines));
	my ($filtered, $measured, $keyed, $missed, $faults) = (0, 0, 0, 0, '');
	foreach my $line (split /\n/, $answers)
	{
		my ($condition, $is_filtered, $is_measured, $is_keyed, $n, $fault) = split /\|/, $line;
		$filtered += $is_filtered eq 't';
		$measured += $is_filtered eq 't' && $is_measured eq 't';
		$keyed += $is_keyed eq 't';
		$missed += $n;
		$faults .= "$condition: $fault\n" if defined $fault && $fault ne '';
	}
	is($faults, '', "$when: " . @lines . ' filters');
	note(     "$when: $filtered by filtered scans, $measured of them measured; "
			. "$missed rows were not the nearest");
	cmp_ok($measured, '>=', $queries / 8, "$when: many filters used a bitmap");
	cmp_ok($keyed, '>=', $queries / 10, "$when: $keyed filters used key columns");
}

try_filters($primary, 'as built');
$primary->wait_for_catchup($standby, 'replay', $primary->lsn('write'));
try_filters($standby, 'on the standby');
# Deletes, inserts that reuse the space, and updates of vectors and other columns. Pages get more
# rows than when the indexes were built, and versions from aborted transactions.
$primary->safe_psql(
	'postgres', q{
	DELETE FROM t WHERE id % 4 = 0;
	VACUUM t;
	SELECT fill(5001, 6200);
	UPDATE t SET v = test_vector(-id, 16) WHERE id % 9 = 2;
	UPDATE t SET g = (g + 1) % 37, n = NULL WHERE id % 10 = 5;
	BEGIN;
	UPDATE t SET g = 36 - g WHERE id % 7 < 3;
	ROLLBACK;
});
try_filters($primary, 'after changes');
$primary->safe_psql('postgres', 'VACUUM t');
try_filters($primary, 'after a vacuum');
$primary->wait_for_catchup($standby, 'replay', $primary->lsn('write'));
try_filters($standby, 'on the standby after all that');
is( $primary->safe_psql(
		'postgres', q{SELECT count(*) FROM hnswc_indexes(), hnswc_check(index, true)}),
	'5',
	'hnswc_check() finds no corruption');

done_testing();
