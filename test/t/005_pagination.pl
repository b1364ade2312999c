# Pagination: result pages of the same size are parts of one sorted answer, so they neither repeat
# nor skip rows.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node('pages', 'shared_buffers = 64MB', 'max_parallel_maintenance_workers = 0');

# Rows around some points, and hard queries: rows that are near in a few dimensions may be far in
# the others.
$node->safe_psql(
	'postgres', q{
	CREATE FUNCTION point(i int) RETURNS vector LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
		SELECT array_agg(((hashint4(i % 20 * 1009 + j)::float8 + hashint4(i * 31 + 7 * j + 999))
			/ 4294967296.0)::real ORDER BY j)::vector
		FROM generate_series(1, 24) j
	$$;
	CREATE TABLE t (id int PRIMARY KEY, kind int, v vector(24));
	INSERT INTO t SELECT i, hashint4(i) & 15, point(i) FROM generate_series(1, 5000) i;
	-- equal vectors, too
	INSERT INTO t SELECT 10000 + i, 1, point(3 + i % 2) FROM generate_series(1, 120) i;
	CREATE TABLE parent (id int PRIMARY KEY);
	INSERT INTO parent SELECT id FROM t WHERE id % 3 > 0;
	CREATE TABLE query AS SELECT i AS number, point(i) AS q FROM generate_series(20001, 20008) i;
	ANALYZE t, parent;

	-- what a query returns from one row on to another
	CREATE FUNCTION part(statement text, q vector, first int, n int) RETURNS int[]
		LANGUAGE plpgsql AS $$
	DECLARE
		ids int[] := '{}';
		one int;
	BEGIN
		FOR one IN EXECUTE statement || format(' OFFSET %s LIMIT %s', first, n) USING q LOOP
			ids := ids || one;
		END LOOP;
		RETURN ids;
	END $$;
	-- the same, fetched through a cursor
	CREATE FUNCTION fetched(statement text, q vector, n int) RETURNS int[] LANGUAGE plpgsql AS $$
	DECLARE
		ids int[] := '{}';
		one int;
		rows refcursor;
	BEGIN
		OPEN rows FOR EXECUTE statement USING q;
		FOR i IN 1..n LOOP
			FETCH rows INTO one;
			EXIT WHEN NOT FOUND;
			ids := ids || one;
		END LOOP;
		CLOSE rows;
		RETURN ids;
	END $$;
	-- the number of rows that are nearer than the one before them
	CREATE FUNCTION unsorted(statement text, ids int[], q vector) RETURNS int LANGUAGE plpgsql AS $$
	DECLARE
		n int;
	BEGIN
		EXECUTE format('SELECT count(*)
			FROM (SELECT v <-> $2 < lag(v <-> $2) OVER (ORDER BY place) AS early
			FROM unnest($1) WITH ORDINALITY u (id, place) JOIN %s USING (id)) s WHERE early',
			substring(statement FROM 'FROM (t|wide) ')) INTO n USING ids, q;
		RETURN CASE current_setting('hnsw.iterative_scan') WHEN 'strict_order' THEN n ELSE 0 END;
	END $$;
	-- Counts wrong pages, short or unsorted answers, and repeated rows. A page is wrong if one that
	-- starts in the middle of it has other rows, which shows rows that are skipped between two
	-- pages.
	CREATE FUNCTION differences(statement text, total int, queries int) RETURNS text
		LANGUAGE plpgsql AS $$
	DECLARE
		whole int[];
		paged int[];
		wrong_pages int := 0;
		wrong_limits int := 0;
		twice int := 0;
		vector_query vector;
		n int;
	BEGIN
		FOR vector_query IN SELECT q FROM query ORDER BY number LIMIT queries LOOP
			paged := '{}';
			FOR page IN 0..total / 20 - 1 LOOP
				paged := paged || part(statement, vector_query, page * 20, 20);
				CONTINUE WHEN page = 0;
				wrong_pages := wrong_pages +
					(part(statement, vector_query,
						page * 20 - 10, 20) <> paged[page * 20 - 9:page * 20 + 10])::int;
			END LOOP;
			wrong_pages := wrong_pages + unsorted(statement, paged, vector_query);
			twice := twice + total - (SELECT count(DISTINCT i) FROM unnest(paged) i)::int;
			FOREACH n IN ARRAY ARRAY[1, 7, 10, 30, 41, 100, 250, total] LOOP
				CONTINUE WHEN n > total;
				whole := part(statement, vector_query, 0, n);
				wrong_limits := wrong_limits + unsorted(statement, whole, vector_query);
				twice := twice + n - (SELECT count(DISTINCT i) FROM unnest(whole) i)::int;
			END LOOP;
		END LOOP;
		RETURN format('%s pages, %s limits, %s twice', wrong_pages, wrong_limits, twice);
	END $$;
});

my $settings = 'SET enable_seqscan = off; SET enable_sort = off; SET enable_hashjoin = off;
		SET enable_mergejoin = off;
	SET hnswc.filtered_scan = off;';
my $queries = scaled(2); # at most 8
my @statements = (
	[ 'plain', 'SELECT id FROM t ORDER BY v <-> $1', 1000 ],
	[ 'filter', 'SELECT id FROM t WHERE kind = 3 ORDER BY v <-> $1', 200 ],
	[ 'filter of an expression', 'SELECT id FROM t WHERE abs(id) % 7 = 2 ORDER BY v <-> $1', 300 ],
	[ 'join', 'SELECT t.id FROM t JOIN parent USING (id) ORDER BY v <-> $1', 300 ],
	[ 'ties', 'SELECT id FROM t ORDER BY v <-> $1, id', 300 ],
	[ 'locked', 'SELECT id FROM (SELECT id FROM t ORDER BY v <-> $1 FOR SHARE) s', 100 ]);

sub check
{
	my ($index, $setting) = @_;

	foreach (@statements)
	{
		my ($name, $statement, $total) = @$_;
		# an incremental sort needs sorted input, and the number of rows that it reads depends on
		# the LIMIT
		next if $name eq 'ties' && $setting =~ /relaxed/;
		my $plan = $node->safe_psql('postgres',
			"$settings EXPLAIN " . $statement =~
				s/\$1/(SELECT q FROM query LIMIT 1)/r . ' LIMIT 10');
		like($plan, qr/Index Scan using t_v_idx/, "$name: uses the index");
		is( $node->safe_psql(
				'postgres', "$settings $setting SELECT differences('$statement', $total, $queries)"
			),
			'0 pages, 0 limits, 0 twice',
			"$index, $setting $name");
	}
}

$node->safe_psql('postgres', 'CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (m = 6)');
check('8 bits', '');
check('8 bits', "SET hnsw.ef_search = 10; SET hnsw.iterative_scan = 'relaxed_order';");
check('8 bits', "SET hnsw.ef_search = 100; SET hnswc.adaptive_search = off;");
# with little memory, the search ends early and the rest of the index is read in physical order
check('8 bits', "SET work_mem = '64kB';");

# A cursor has no LIMIT, but its rows are sorted, too.
foreach my $statement (map { $_->[1] } @statements[ 0, 4 ])
{
	is( $node->safe_psql(
			'postgres', qq{
		$settings
		SELECT count(*) FROM query, fetched('$statement', q, 300) ids
		WHERE unsorted('$statement', ids, q) > 0 OR
			(SELECT count(DISTINCT i) FROM unnest(ids) i) < 300
	}),
		0,
		"cursor: $statement");
}

# A scan reads the table if few rows pass a filter. It finds rows there that the search has missed,
# so the OFFSET must not decide when that happens.
$node->safe_psql(
	'postgres', q{
	CREATE FUNCTION noise(i int) RETURNS vector(24) LANGUAGE sql IMMUTABLE RETURN
		(SELECT array_agg((hashint4(i * 100 + j) / 2 ^ 31)::real ORDER BY j)::vector
			FROM generate_series(1, 24) j);
	CREATE TABLE wide AS SELECT i AS id, repeat('x', 1800) AS filler, noise(i)::vector(24) AS v
		FROM generate_series(1, 6000) i;
	CREATE INDEX ON wide USING hnsw (v vector_l2_ops) WITH (m = 5, ef_construction = 20);
	CREATE INDEX ON wide (id);
	ANALYZE wide;
});
is( $node->safe_psql(
		'postgres', qq{
	$settings
	SET hnsw.ef_search = 5;
	SELECT differences('SELECT id FROM wide WHERE id % 5 = 2 ORDER BY v <-> \$1', 100, 8)
}),
	'0 pages, 0 limits, 0 twice',
	'a filter in a poor index');

# Nor may the OFFSET decide how many candidates are re-ranked at a time, or when a join collects its
# TID set. Both change the moment at which the scan switches to pre-filtering.
$node->safe_psql(
	'postgres', q{
	CREATE TABLE filed AS SELECT id, width_bucket((v::real[])[1], -1, 1, 500) AS folder, v
		FROM generate_series(1, 10000) id, CAST(noise(id) AS vector(24)) v;
	CREATE INDEX ON filed USING hnsw (v vector_l2_ops)
		WITH (m = 5, ef_construction = 20, rerank = 'table');
	CREATE INDEX ON filed (folder);
	CREATE TABLE readers (person int, folder int, PRIMARY KEY (person, folder));
	INSERT INTO readers SELECT p, f FROM generate_series(1, 20) p, generate_series(0, 499, p) f;
	ANALYZE filed, readers;
});
foreach (
	[ 'Filtered Vector Scan', 'WHERE folder = ANY (ARRAY(SELECT folder FROM readers WHERE %s))' ],
	[ 'Vector Join', 'JOIN readers USING (folder) WHERE %s' ])
{
	my ($plan_node, $filter) = @$_;

	foreach my $person (5, 10)
	{
		my $from = 'FROM filed ' . sprintf($filter, "person = $person");

		like(
			$node->safe_psql(
				'postgres',
				"SET enable_sort = off; EXPLAIN SELECT id $from ORDER BY v <-> noise(0) LIMIT 10"),
			qr/$plan_node/,
			"$plan_node, 1 row in $person: the plan");
		is( $node->safe_psql(
				'postgres', qq{
			SET enable_sort = off;
			SET hnsw.ef_search = 20;
			SELECT count(*) - count(DISTINCT (number, id))
			FROM generate_series(1, 100) number, generate_series(0, 40, 10) first,
				unnest(part('SELECT id $from ORDER BY v <-> \$1', noise(-number), first, 10)) id
		}),
			0,
			"$plan_node, 1 row in $person: no row is on two pages");
	}
}

# Other ways to ask for a page, which gets the rows after $2. A shard sees only the sum of the LIMIT
# and the OFFSET, in a cursor of postgres_fdw or a session of Citus.
$node->safe_psql(
	'postgres', q{
	CREATE FUNCTION page(statement text, q vector, first int, by_cursor bool) RETURNS SETOF int
	LANGUAGE plpgsql AS $$
	DECLARE
		query text := replace(replace(statement, '$2', first::text), '$1', quote_literal(q));
	BEGIN
		IF NOT by_cursor THEN
			RETURN QUERY EXECUTE query;
			RETURN;
		END IF;
		EXECUTE 'DECLARE shard CURSOR FOR ' || query;
		RETURN QUERY EXECUTE 'FETCH ALL FROM shard';
		EXECUTE 'CLOSE shard';
	END $$});
my $of_shard = 'SELECT * FROM (SELECT id FROM filed ORDER BY v <-> $1 LIMIT $2 + 10) s OFFSET $2';
foreach (
	[ 'postgres_fdw', $of_shard, 'true' ],
	[ 'citus_internal gpid=1', $of_shard, 'false' ],
	[   'ranks',
		'SELECT id FROM (SELECT id, row_number() OVER (ORDER BY v <-> $1) AS n FROM filed) s
			WHERE n BETWEEN $2 + 1 AND $2 + 10', 'false'
	],
	[   'the last page of a threshold',
		'SELECT id FROM filed WHERE v <-> $1 < 2.7 ORDER BY v <-> $1 LIMIT 10 OFFSET $2', 'false'
	],
	[   'the last page of a filter',
		'SELECT id FROM filed WHERE id % 200 = 0 ORDER BY v <-> $1 LIMIT 10 OFFSET $2', 'false'
	])
{
	my ($name, $statement, $by_cursor) = @$_;

	is( $node->safe_psql(
			'postgres', qq{
		$settings SET application_name = '$name';
		SELECT count(*) > 400, count(*) - count(DISTINCT (number, id))
		FROM generate_series(1, 30) number, generate_series(0, 50, 10) first,
			page('$statement', noise(-number), first, $by_cursor) id}),
		't|0',
		"$name: no row is on two pages");
}

is( $node->safe_psql(
		'postgres', qq{$settings
	SELECT count(*) - count(DISTINCT (number, id))
	FROM generate_series(1, 10) number, generate_series(1, 40) first,
		page('SELECT id FROM (SELECT id, row_number() OVER (ORDER BY v <-> \$1) AS n FROM filed) s
			WHERE n = \$2', noise(-number), first, false) id}),
	0,
	'single ranks: no row is on two pages');
# A shard that runs out of rows within a distance returns those that it has found late, too.
my ($direct, $by_cursor) = map {
	$node->safe_psql(
		'postgres', qq{$settings
		SELECT count(*) FROM generate_series(1, 10) number, page('SELECT id FROM filed
			WHERE v <-> \$1 < 3 ORDER BY v <-> \$1 LIMIT 5000', noise(-number), 0, $_)})
} 'false', 'true';
cmp_ok($by_cursor, '>', 0.95 * $direct, "a range: $by_cursor rows in a cursor, $direct without");

# The quality does not depend on the LIMIT: each finds about the same share of the nearest rows.
foreach my $limit (10, 40, 100, 400)
{
	cmp_ok(
		$node->safe_psql(
			'postgres', qq{
		$settings
		CREATE TEMP TABLE found AS
			SELECT number, unnest(part('SELECT id FROM t ORDER BY v <-> \$1', q, 0, $limit)) AS id
				FROM query;
		SET enable_indexscan = off; SET enable_seqscan = on; SET enable_sort = on;
		CREATE TEMP TABLE exact AS SELECT number, q,
			(SELECT v <-> q FROM t ORDER BY 1 OFFSET $limit - 1 LIMIT 1) AS farthest FROM query;
		RESET ALL;
		SELECT avg((v <-> q <= farthest + 1e-6)::int)
			FROM found JOIN t USING (id) JOIN exact USING (number)
	}),
		'>',
		0.9,
		"LIMIT $limit: recall");
}

$node->safe_psql('postgres',
	'DROP INDEX t_v_idx; CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (m = 6, bits = 4)');
check('4 bits', '');
$node->stop;
done_testing();
