# Random filters on included columns, which are tested in the index. A scan returns the same rows as
# a sort, on a primary during changes and on its standby. Errors are rows that do not pass, repeated
# rows, a wrong order, and missing rows.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $seed = test_seed(23);
my $queries = scaled(120);

my $primary = hnsw_node(
	'included_primary',
	'max_parallel_maintenance_workers = 2',
	'min_parallel_table_scan_size = 0');
$primary->backup('base');
my $standby = PostgreSQL::Test::Cluster->new('included_standby');
$standby->init_from_backup($primary, 'base', has_streaming => 1);
$standby->start;

$primary->safe_psql(
	'postgres', q{
	CREATE TYPE colour AS ENUM ('red', 'green', 'blue');
	CREATE TABLE t (id int PRIMARY KEY, tenant int, v vector(16), g int, r float8,
		b bool, at timestamptz, name text, u uuid, c colour, n numeric,
		g5 int GENERATED ALWAYS AS (g % 5) STORED);
	CREATE FUNCTION fill(first int, last int) RETURNS void LANGUAGE sql AS $$
		INSERT INTO t SELECT i, i % 3, CASE WHEN i % 50 = 1 THEN NULL
			WHEN i % 5 = 2 THEN test_vector(i % 30, 16) ELSE test_vector(i, 16) END,
			CASE WHEN i % 11 > 0 THEN i % 37 END, CASE WHEN i % 97 = 0 THEN 'NaN'
				ELSE hashint4(i) / 2147483648.0 END, i % 4 = 0,
			'2024-01-01 UTC'::timestamptz + i * interval '1 hour', 'name' || i % 20,
				md5((i % 9)::text)::uuid,
			(enum_range(NULL::colour))[i % 4], i % 13
			FROM generate_series(first, last) i $$;
	SELECT fill(1, 5000);
	CREATE INDEX t_v ON t USING ivfflat (v vector_l2_ops) INCLUDE (g, at, b, r, name, c);
	CREATE INDEX t_c ON t USING ivfflat (v vector_cosine_ops) INCLUDE (g5, u, at, n)
		WITH (bits = 8, rerank = table);
	CREATE INDEX t_p ON t USING ivfflat (v vector_ip_ops) INCLUDE (g, at, b, r, name, c)
		WITH (rerank = index);
	CREATE INDEX ON t (tenant);
	VACUUM ANALYZE t;
	-- what is wrong with the answer to a query; nothing if it is as it has to be
	CREATE FUNCTION wrong(condition text, operator text, q int, k int,
		OUT missed int, OUT rows int, OUT fault text)
		LANGUAGE plpgsql AS $$
	DECLARE
		sql text := format('SELECT id, v %1$s test_vector(%2$s, 16) AS d FROM t WHERE %3$s
			ORDER BY v %1$s test_vector(%2$s, 16) LIMIT %4$s',
			operator, -q, condition, k);
		ids int[];
		found float8[];
		wanted float8[];
		passing int[];
	BEGIN
		EXECUTE format('SELECT array_agg(id), array_agg(d) FROM (%s) s', sql) INTO ids, found;
		-- a scan either leaves out the rows without a vector, or returns them as a sort does
		EXECUTE format('WITH passing AS MATERIALIZED
			(SELECT id, v %s test_vector(%s, 16) AS d FROM t WHERE (%s) IS TRUE
				AND (v IS NOT NULL OR %L))
			SELECT array_agg(id), (SELECT array_agg(d ORDER BY d)
				FROM (SELECT d FROM passing ORDER BY d LIMIT %s) s) FROM passing',
			operator, -q, condition, array_position(found, NULL) > 0, k) INTO passing, wanted;
		rows := coalesce(cardinality(ids), 0);
		SELECT count(*) INTO missed FROM unnest(found) d
			WHERE d > wanted[cardinality(wanted)] + 1e-6;
		fault := CASE WHEN rows <> coalesce(cardinality(wanted), 0)
			THEN format('%s rows, not %s', rows, coalesce(cardinality(wanted), 0))
			WHEN NOT coalesce(ids, '{}') <@ coalesce(passing, '{}') THEN 'a row that does not pass'
			WHEN rows <> (SELECT count(DISTINCT i) FROM unnest(ids) i) THEN 'a row twice'
			-- when there is nothing else, what was found too late for its place comes at the end
			WHEN (SELECT count(*) FROM generate_series(2, rows) i WHERE found[i] < found[i - 1])
				> (rows = cardinality(passing))::int THEN 'out of order' END;
	END $$;
});

sub pick { return $_[ int(rand(@_)) ]; }
sub compared { return pick('=', '<', '<=', '>', '>=', '<>'); }
sub day { return sprintf("'2024-%02d-%02d'", 1 + int(rand(8)), 1 + int(rand(28))); }

# Returns a condition that can be tested in the index, or one that cannot
sub part
{
	return pick(
		sub { 'g ' . compared() . ' ' . int(rand(40)) },
		sub { int(rand(40)) . '::bigint ' . compared() . ' g' },
		sub {
			'g '
				. pick('', 'NOT ') . 'IN ('
				. join(', ',
				map { pick(int(rand(37)), int(rand(37)), 'NULL') } 1 .. 1 + int(rand(4)))
				. ')';
		},
		sub { "g = ANY (ARRAY(SELECT i FROM generate_series(1, " . int(rand(20)) . ") i))" },
		sub { "g <> ALL ('{}'::int[])" },
		sub { pick('g', 'r', 'c', 'b', 'name') . ' IS ' . pick('', 'NOT ') . 'NULL' },
		sub { sprintf('r %s %s', compared(), pick("'NaN'", "'-Infinity'", '-0.0', rand(2) - 1)) },
		sub {
			sprintf('r BETWEEN %.3f AND %.3f', sort { $a <=> $b } rand(2) - 1, rand(2) - 1);
		},
		sub { pick('b', 'NOT b', 'b IS TRUE', 'b IS NOT TRUE', 'b IS FALSE', 'b = (g > 3)') },
		sub {
			'at '
				. compared() . ' '
				. day()
				. pick('', '::date', '::timestamp', ' AND at < ' . day());
		},
		sub { q{name = 'name} . int(rand(22)) . q{'} },
		sub { q{name } . pick('IN', 'NOT IN') . q{ ('name1', 'name} . int(rand(22)) . q{', NULL)} },
		sub { q{name LIKE 'name1%'} },
		sub { 'c ' . compared() . q{ '} . pick('red', 'green', 'blue') . q{'} },
		sub { 'u ' . compared() . ' md5(' . q{'} . int(rand(10)) . q{')::uuid} },
		sub {
			'u IN (' . join(', ', map { q{md5('} . int(rand(10)) . q{')::uuid} } 1 .. 3) . ')';
		},
		sub { 'n = ' . int(rand(14)) . pick('', '.0') },
		sub { 'g5 ' . compared() . ' ' . int(rand(5)) },
		sub { 'id % 3 = 1' })->();
}

sub condition
{
	my $condition = join(pick(' AND ', ' OR '), map { '(' . part() . ')' } 1 .. 1 + int(rand(3)));
	return rand() < 0.2 ? "($condition) AND (" . part() . ')' : $condition;
}

sub try_filters
{
	my ($node, $when) = @_;
	my @lines;
	foreach my $i (1 .. $queries)
	{
		my $by_tenant = rand() < 0.3;
		my $text = ($by_tenant ? pick('tenant = 1 AND ', 'tenant IN (0, 2) AND ') : '') . '('
			. condition() . ')';

		push @lines,
			sprintf(
			'SELECT $c$%s$c$, w.* FROM wrong($c$%s$c$, %s, %d, %d) w;',
			$text, $text, $by_tenant ? "'<=>'" : pick("'<->'", "'<#>'"),
			int(rand(100000)), pick(1, 5, 10, 40, 300));
	}
	my $answers = $node->safe_psql(
		'postgres',
		join("\n",
			q{SET enable_seqscan = off; SET enable_sort = off; SET timezone = 'UTC';}, @lines));
	my ($rows, $missed, $faults) = (0, 0, '');
	foreach my $line (split /\n/, $answers)
	{
		my ($condition, $n, $found, $fault) = split /\|/, $line;
		$rows += $found;
		$missed += $n;
		$faults .= "$condition: $fault\n" if defined $fault && $fault ne '';
	}
	is($faults, '', "$when: $queries filters");
	cmp_ok(
		$missed, '<',
		0.02 * $rows,
		"$when: nearly all rows are the nearest ($missed of $rows are not)");
}

try_filters($primary, 'as built');
$primary->wait_for_catchup($standby, 'replay', $primary->lsn('write'));
try_filters($standby, 'on the standby');
# deletes, inserts that reuse the space, and updates of vectors and other columns
$primary->safe_psql(
	'postgres', q{
	DELETE FROM t WHERE id % 4 = 0;
	VACUUM t;
	SELECT fill(5001, 6200);
	UPDATE t SET v = test_vector(-id, 16) WHERE id % 9 = 2;
	UPDATE t SET g = (g + 1) % 37, b = NULL WHERE id % 10 = 5;
});
try_filters($primary, 'after changes');
$primary->safe_psql('postgres', 'VACUUM t');
$primary->stop('immediate');
$primary->start;
try_filters($primary, 'after a vacuum and a crash');
$primary->safe_psql('postgres', 'REINDEX INDEX CONCURRENTLY t_v');
$primary->wait_for_catchup($standby, 'replay', $primary->lsn('write'));
try_filters($standby, 'on the standby after all that');
is( $primary->safe_psql(
		'postgres',
		q{SELECT count(*) FROM (SELECT hnswc_check('t_v', true), hnswc_check('t_c', true),
			hnswc_check('t_p', true)) s}),
	'1',
	'hnswc_check() finds no corruption');

done_testing();
