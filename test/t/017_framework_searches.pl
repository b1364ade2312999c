# Searches as frameworks send them. Their users can change neither the SQL nor the settings.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node(
	'frameworks',
	'shared_buffers = 128MB',
	'max_parallel_workers_per_gather = 0',
	'max_parallel_maintenance_workers = 0');

sub sql { return $node->safe_psql('postgres', "LOAD 'hnswc'; $_[0]"); }

# The rows belong to 40 topics, and have their vectors in the TOAST table. `divisor` is zero in the
# row that is farthest from the first query.
sql(q{
	SELECT setseed(0.3);
	CREATE FUNCTION noise(shift float8) RETURNS vector LANGUAGE sql
		AS 'SELECT array_agg(random() - shift)::vector FROM generate_series(1, 64)';
	CREATE TABLE topics AS SELECT i AS topic, noise(0.3) AS v FROM generate_series(0, 39) i;
	CREATE UNLOGGED TABLE t AS
		SELECT id, topic, 1 AS divisor,
			json_build_object('owner', id % 199, 'topic', topic) AS meta,
			((v + noise(0.5)) || array_fill(0, '{448}')::vector)::vector(512) AS v
		FROM generate_series(1, 8020) id JOIN topics ON topic = id % 40 ORDER BY id;
	CREATE TABLE queries AS SELECT id - 8000 AS n, v AS q FROM t WHERE id > 8000;
	DELETE FROM t WHERE id > 8000;
	UPDATE t SET divisor = 0
		WHERE id = (SELECT id FROM t, queries WHERE n = 1 ORDER BY v <=> q DESC LIMIT 1);
	CREATE INDEX ON t ((meta ->> 'topic'));
	VACUUM ANALYZE t;

	-- In a condition, %1$s stands for the distance.
	CREATE FUNCTION search(condition text, q vector) RETURNS text LANGUAGE sql RETURN
		format('SELECT id FROM t WHERE ' || condition || ' ORDER BY %1$s LIMIT 10',
			format('(v <=> %L)', q));
	CREATE FUNCTION buffers(search text) RETURNS int LANGUAGE plpgsql AS $$
	DECLARE
		plan json;
	BEGIN
		EXECUTE 'EXPLAIN (ANALYZE, BUFFERS, TIMING off, FORMAT json) ' || search INTO plan;
		RETURN (plan #>> '{0,Plan,Shared Hit Blocks}')::int
			+ (plan #>> '{0,Plan,Shared Read Blocks}')::int;
	END $$;
	CREATE FUNCTION ids(search text, by_index bool) RETURNS int[] LANGUAGE plpgsql AS $$
	DECLARE
		ids int[];
	BEGIN
		PERFORM set_config('enable_indexscan', by_index::text, true);
		EXECUTE format('SELECT ARRAY(%s)', search) INTO ids;
		RETURN ids;
	END $$;
	CREATE FUNCTION recall(search text) RETURNS float8 LANGUAGE sql RETURN
		(SELECT count(*) / 10.0 FROM unnest(ids(search, true)) JOIN
			unnest(ids(search, false)) e (unnest) USING (unnest))});

# Returns the mean of a function of the searches with a condition.
sub mean
{
	my ($function, $condition, $settings) = (@_, '');
	return sql(
		"$settings; SELECT avg($function(search(\$\$$condition\$\$, q)))::real FROM queries");
}

my $nobody = q{meta::jsonb @@ '$.owner == -1'};
my $three_fields = join(' AND ', map { "(meta ->> 'owner')::int < $_" } 0, 5, 9);
my $six_values = '(' . join(' OR ', map { "meta ->> 'owner' = 'x$_'" } 1 .. 6) . ')';
my ($patterns, $many_patterns) = map {
	"meta ->> 'owner' LIKE ANY ('{" . join(',', map { "x$_%%" } 1 .. $_) . "}')"
} 20, 30;
foreach my $kind ('hnsw', 'ivfflat')
{
	sql("CREATE INDEX t_idx ON t USING $kind (v vector_cosine_ops)");

	# Spring AI and LangChain4j add a maximum distance to each search. PostgreSQL tests it before
	# the filters on JSON, and after the others. With many patterns, a scan of the table is expected
	# to take so much CPU time that ivfflat first tries another search step, which reads vectors.
	foreach my $filter ($nobody, $three_fields, $six_values, "$six_values IS TRUE",
		$patterns, $many_patterns, 'id < 0', 'id <= 400')
	{
		my ($bare, $loose) = map { mean('buffers', "$_$filter") } '', '%1$s < 1 AND ';
		my $limit = $bare * ($kind eq 'ivfflat' && $filter eq $many_patterns ? 3.2 : 3);
		cmp_ok($loose, '<', $limit,
			"$kind, $filter: $loose buffers with a loose maximum distance, $bare without");
	}
	my $tight = sql(
		qq{SELECT search('%1\$s < ' || (v <=> q) || \$\$ AND $nobody\$\$, q)
		FROM t, queries WHERE n = 1 ORDER BY v <=> q OFFSET 40 LIMIT 1});
	cmp_ok(sql("$tight; SELECT table_rows FROM hnswc_last_scan()"),
		'<', 1000, "$kind: a tight maximum distance ends the search");

	# It also keeps a costly condition from most rows. The calls of a C function can be counted.
	my $costly = sql(
		q{SELECT search(format('%%1$s < %s AND vector_norm(ARRAY[id]::vector) < 0', v <=> q), q)
		FROM t, queries WHERE n = 1 ORDER BY v <=> q OFFSET 2000 LIMIT 1});
	my $calls = sql(
		qq{BEGIN; SET track_functions = 'all'; ALTER FUNCTION vector_norm COST 100; $costly;
		SELECT pg_stat_get_xact_function_calls('vector_norm'::regproc); ROLLBACK});
	cmp_ok($calls, '<', 5000, "$kind: $calls calls of a costly condition, for 2,000 near rows");

	# Without an index, the maximum distance keeps the later condition from failing.
	my $guarded = sql(
		q{SELECT search(format('%%1$s < %s AND id / divisor + 1 < 6', v <=> q), q)
		FROM t, queries WHERE n = 1 AND divisor = 0});
	is( sql("$guarded; SELECT strategy ~ 'table' FROM hnswc_last_scan()"),
		sql("SET enable_indexscan = off; $guarded; SELECT true"),
		"$kind: a maximum distance guards a condition");

	# LangChain sets a narrow beam. Most queries are about other topics than the filter.
	my $narrow = 'SET ivfflat.probes = 1; SET hnsw.ef_search = 10';
	my $plain = mean('recall', 'true', $narrow);
	foreach my $filter ('topic = 5', 'topic + 0 < 8', q{meta ->> 'topic' IN ('5', '6', '7', '8')})
	{
		my $recall = mean('recall', $filter, $narrow);
		cmp_ok($recall, '>=', $plain - 0.1, "$kind, $filter: recall $recall, without it $plain");
	}
	is(mean('recall', 'id + 0 <= 80', $narrow),
		1, "$kind: the few rows that a scan of the table has found are ordered exactly");

	# LlamaIndex turns bitmap scans off.
	my $indexed = q{meta ->> 'topic' IN ('5', '6', '7')};
	is( mean('buffers', $indexed, 'SET enable_bitmapscan = off'),
		mean('buffers', $indexed),
		"$kind: a filtered scan does not depend on enable_bitmapscan");
	sql('DROP INDEX t_idx');
}
done_testing();
