# The memory of a scan. The limit reduces neither hnsw.ef_search nor the order of the first rows.
# Rows with equal vectors are read when they are needed. A session's memory does not grow with the
# number of queries.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node('memory', 'shared_buffers = 64MB', 'max_parallel_maintenance_workers = 0');
my $by_index = "LOAD 'hnswc'; SET enable_seqscan = off; SET enable_sort = off;";

# Random vectors without structure, so that a search has to visit many nodes.
$node->safe_psql(
	'postgres', q{
	CREATE FUNCTION any_vector(i int) RETURNS vector LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
		SELECT array_agg((hashint4(i * 100 + j) / 2 ^ 31)::real ORDER BY j)::vector
			FROM generate_series(1, 16) j
	$$;
	CREATE TABLE t (id int, v vector(16));
	INSERT INTO t SELECT i, any_vector(i) FROM generate_series(1, 8000) i;
	CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops) WITH (m = 48, ef_construction = 96);
	CREATE TABLE query AS SELECT any_vector(i) AS v, NULL::float8 AS farthest
		FROM generate_series(1000001, 1000040) i;
	SET enable_indexscan = off;
	UPDATE query q SET farthest =
		(SELECT max(d) FROM (SELECT t.v <-> q.v AS d FROM t ORDER BY d LIMIT 10) nearest);
	ANALYZE t;
});

# Returns the share of the ten nearest rows that are among the first ten of a result.
sub found
{
	my ($memory, $ef, $limit) = @_;
	return $node->safe_psql(
		'postgres', qq{
		$by_index
		SET work_mem = '$memory';
		SET hnsw.ef_search = $ef;
		SELECT avg((d <= farthest + 1e-6)::int)
		FROM query q CROSS JOIN LATERAL (SELECT d
			FROM (SELECT t.v <-> q.v AS d FROM t ORDER BY t.v <-> q.v LIMIT $limit) s LIMIT 10) f
	});
}

foreach my $ef (40, 200, 1000)
{
	is( found('64kB', $ef, 10),
		found('16MB', $ef, 10),
		"ef_search $ef: the same recall with little memory");
}
cmp_ok(found('64kB', 1000, 10), '>', 0.99, 'ef_search 1000: finds nearly all rows');
cmp_ok(found('64kB', 200, 10), '>=', found('64kB', 40, 10), 'a larger ef_search finds more rows');
cmp_ok(found('64kB', 40, 5000), '==', 1, 'LIMIT 5000: the first ten are the nearest');

# After the search has reached its memory limit, the remaining rows are complete and in order.
foreach my $bits (4, 8, 32)
{
	$node->safe_psql('postgres',
		"DROP INDEX t_idx; CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops) WITH (bits = $bits)"
	);
	my ($count, $distinct, $unordered, $first_unordered) = split /\|/, $node->safe_psql(
		'postgres', qq{
		$by_index
		SET work_mem = '64kB';
		SELECT count(*), count(DISTINCT id), count(*) FILTER (WHERE d < before),
			min(place) FILTER (WHERE d < before)
		FROM (SELECT *, lag(d) OVER (ORDER BY place) AS before
			FROM (SELECT *, row_number() OVER () AS place
			FROM (SELECT id, v <-> any_vector(-1) AS d FROM t
				ORDER BY v <-> any_vector(-1) LIMIT 9000) s) p) l
	});
	is("$count $distinct", '8000 8000', "bits $bits, 64 kB: all rows once");
	# out-of-order rows follow at the end, in order
	cmp_ok($unordered, '<=', 1, "bits $bits, 64 kB: in order");
	cmp_ok($first_unordered || 8000,
		'>', 7000, "bits $bits, 64 kB: sorted, except for the out-of-order rows");
}

# Returns the number of temporary files of a long scan after some statements, and its counters.
sub long_scan
{
	my ($statements, $counters) = @_;
	return $node->safe_psql(
		'postgres', qq{BEGIN; $statements; $by_index SET work_mem = '64kB';
		DECLARE c CURSOR FOR SELECT FROM t ORDER BY v <-> any_vector(-1); MOVE 4000 FROM c;
		SELECT count(*) FROM pg_ls_tmpdir(); CLOSE c; SELECT $counters FROM hnswc_last_scan()});
}

# 64 kB have room for 8,192 candidates, or for about 3,300 visited nodes. With more memory, the
# search would visit 6,300.
is( long_scan(
		'INSERT INTO t SELECT i, any_vector(i) FROM generate_series(8001, 8500) i',
		q{strategy, details['nodes']::int < 5000}),
	"2\ngraph, full index scan|t",
	'64 kB: the search ends early, and candidates and output are in temporary files');
is( long_scan('DROP INDEX t_idx; CREATE INDEX ON t USING ivfflat (v)', 'strategy'),
	"1\nlists, table",
	'64 kB: ivfflat sorts the rest of the table in a temporary file');

# Equal vectors: only the requested rows are read.
$node->safe_psql(
	'postgres', q{
	CREATE TABLE equal (id int, kind int, v vector(16));
	INSERT INTO equal SELECT i, i % 1000, any_vector(1) FROM generate_series(1, 30000) i;
	INSERT INTO equal SELECT i, 0, any_vector(i) FROM generate_series(30001, 31000) i;
	CREATE INDEX equal_idx ON equal USING hnsw (v vector_l2_ops);
	VACUUM ANALYZE equal;
});

sub looks
{
	my ($query) = @_;
	my $plan = $node->safe_psql('postgres',
		"$by_index $query; EXPLAIN (ANALYZE, BUFFERS, COSTS OFF, TIMING OFF) $query");
	my ($hits) = $plan =~ /Index Scan using equal_idx.*?shared hit=(\d+)/s;
	return $hits // 'nan';
}

my $nearest = 'SELECT id FROM equal ORDER BY v <-> any_vector(1)';
my ($ten, $thousand, $all) = map { looks("$nearest LIMIT $_") } (10, 1000, 30000);
cmp_ok($thousand, '<', $ten + 150,
	"equal vectors: work with LIMIT 1000 $thousand, with LIMIT 10 $ten");
cmp_ok($all, '>', $ten + 1000, "all equal vectors: work $all");
is( $node->safe_psql(
		'postgres',
		"$by_index SELECT count(DISTINCT id), min(id) > 0, max(id) <= 30000
			FROM ($nearest LIMIT 30000) s"
	),
	'30000|t|t',
	'all equal vectors are returned');
is( $node->safe_psql(
		'postgres', "$by_index SELECT count(DISTINCT id), count(*) FROM ($nearest LIMIT 40000) s"),
	'31000|31000',
	'the other rows are returned, too');
is( $node->safe_psql(
		'postgres', qq{
	$by_index
	SELECT count(*)
		FROM (SELECT id FROM equal WHERE kind = 7 ORDER BY v <-> any_vector(1) LIMIT 50) s}
	),
	30,
	'with a filter');
is( $node->safe_psql(
		'postgres', qq{
	$by_index
	BEGIN;
	SET LOCAL hnsw.iterative_scan = relaxed_order;
	DECLARE c CURSOR FOR $nearest;
	MOVE 15 FROM c;
	DELETE FROM equal WHERE id % 2 = 0;
	MOVE ALL FROM c;
	ROLLBACK;
}),
	'',
	'a cursor within equal vectors');

# A cursor reads all rows of an inverted index, although most of them tie. When its memory is full,
# it sorts the rest of the table.
my $is_small = q{SELECT sum(total_bytes) < 250000 FROM pg_backend_memory_contexts
	WHERE name ~ '^(hnsw scan|inverted)'};
is( $node->safe_psql(
		'postgres', qq{
	CREATE INDEX ON equal USING inverted ((v::sparsevec(16)));
	$by_index SET work_mem = '64kB';
	BEGIN;
	DECLARE c CURSOR FOR SELECT FROM equal
		ORDER BY v::sparsevec(16) <#> any_vector(1)::sparsevec LIMIT 40000;
	MOVE 1 FROM c; $is_small; MOVE 24999 FROM c; $is_small; MOVE ALL FROM c;
	\\echo :ROW_COUNT
	COMMIT;
	SELECT strategy FROM hnswc_last_scan();
}),
	"t\nt\n6000\nposting lists, table",
	'64 kB: a cursor of an inverted index');

# No row near the query passes the filter, but half of the others do. So the scan reads the table,
# and tests whether the partial index has these rows.
is( $node->safe_psql(
		'postgres', qq{
	DROP INDEX t_idx;
	CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops) WITH (rerank = index)
		WHERE lower(repeat('a', 1000) || id::text) LIKE 'a%';
	$by_index
	BEGIN;
	SET LOCAL hnsw.iterative_scan = relaxed_order;
	DECLARE c CURSOR FOR SELECT id > 0 FROM t
		WHERE v <-> any_vector(1) > 3.2 AND lower(repeat('a', 1000) || id::text) LIKE 'a%'
		ORDER BY v <-> any_vector(1);
	FETCH c;
	SELECT max(total_bytes) < 100000 FROM pg_backend_memory_contexts WHERE name = 'ExprContext';
	COMMIT;
	SELECT strategy, table_rows FROM hnswc_last_scan();
}),
	"t\nt\ngraph, table|8000",
	'a filter with a partial index: the memory does not grow with each row');

# A session needs no more memory after many scans than after a few, with searches and with exact
# plans.
$node->safe_psql(
	'postgres', q{
	DROP INDEX t_idx;
	CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops) WITH (rerank = table);
	CREATE FUNCTION used() RETURNS bigint LANGUAGE sql AS
		'SELECT sum(total_bytes)::bigint FROM pg_backend_memory_contexts WHERE name LIKE ''hnsw%''';
	CREATE FUNCTION searches(n int) RETURNS bigint LANGUAGE plpgsql AS $$
	DECLARE
		one record;
	BEGIN
		FOR i IN 1..n LOOP
			FOR one IN SELECT id FROM t WHERE id % 4000 = 7
				ORDER BY v <-> any_vector(-i) LIMIT 3 LOOP
			END LOOP;
			FOR one IN SELECT id FROM t ORDER BY v <-> any_vector(-i) LIMIT 200 LOOP
			END LOOP;
		END LOOP;
		RETURN used();
	END $$;
});
my ($few, $many) = split /\n/,
	$node->safe_psql('postgres', "$by_index SELECT searches(100); SELECT searches(300)");
cmp_ok($many, '<=', 1.5 * $few, "memory after many scans: $many bytes, after a few: $few");
is( $node->safe_psql(
		'postgres',
		"$by_index SELECT searches(3) < 2 * 1024 * 1024, (SELECT count(*)
			FROM pg_backend_memory_contexts WHERE name ~ '^hnsw scan (table|row)\$')"
	),
	't|0',
	'a finished scan leaves no memory context');

# The scan of each partition takes memory in proportion to its work, not to its beam width.
$node->safe_psql(
	'postgres',
	'CREATE TABLE parted (id int, v vector(16)) PARTITION BY HASH (id);'
		. join('',
		map { "CREATE TABLE p$_ PARTITION OF parted FOR VALUES WITH (MODULUS 50, REMAINDER $_);" }
			0 .. 49)
		. 'INSERT INTO parted SELECT * FROM t WHERE id <= 2500;
		CREATE INDEX ON parted USING hnsw (v vector_l2_ops);
		VACUUM ANALYZE parted');
my ($narrow, $wide) = map {
	(   split /\n/,
		$node->safe_psql(
			'postgres', qq{
		$by_index SET hnsw.ef_search = $_; BEGIN;
		DECLARE nearest CURSOR FOR SELECT id FROM parted ORDER BY v <-> any_vector(0) LIMIT 10;
		MOVE 1 FROM nearest;
		SELECT sum(total_bytes) FROM pg_backend_memory_contexts WHERE name ~ '^hnsw scan'}))[-1]
} 40, 1000;
cmp_ok($wide, '<=', 1.5 * $narrow, "small partitions: $wide bytes for a wide search, $narrow else");
$node->stop;
done_testing();
