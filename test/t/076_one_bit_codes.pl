# With 1-bit codes, searches, inserts, pre-filters and VACUUM read few of a graph's element pages,
# and find the same rows as without them.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node('one_bit_codes', 'shared_buffers = 64MB');
my $seed = test_seed(1);
# VACUUM measures early termination, with many reads, if the rows pass a power of 1.5 such as
# 11,223.
my $rows = 13000;

sub sql { return $node->safe_psql('postgres', shift); }

# Vectors of 512 dimensions in a space of 24. They share a direction, so the 1-bit codes are useless
# without a centroid near them. Inserts put near rows on different pages.
sql(qq{SELECT setseed(sin($seed));
	CREATE FUNCTION random_vector() RETURNS vector LANGUAGE sql AS \$\$
		SELECT (array_agg(random() - 0.5) || array_fill(0.25::float8, '{488}'))::vector
		FROM generate_series(1, 24) \$\$;
	CREATE TABLE t (id int, tenant int, v vector(512));
	CREATE INDEX t_v ON t USING hnsw (v vector_l2_ops);
	INSERT INTO t SELECT i, i % 20, random_vector() FROM generate_series(1, $rows) i;
	CREATE INDEX ON t (tenant);
	VACUUM ANALYZE t;
	CREATE TABLE queries AS SELECT n, random_vector() AS q FROM generate_series(1, 40) n});

# Returns the number of pages of t_v that statements read, if only those for all searches are
# cached.
sub reads_of
{
	my ($statements) = @_;
	my $reads = 'SELECT pg_stat_force_next_flush(); '
		. q{SELECT 'reads', pg_stat_get_blocks_fetched(i) - pg_stat_get_blocks_hit(i)
			FROM CAST('t_v' AS regclass) i};
	$node->restart;
	my $output = sql("SELECT hnswc_prewarm('t_v', 'upper'); $reads; $statements; $reads");
	my ($before, $after) = $output =~ /^reads\|(\d+)/mg;
	return $after - $before;
}

# Returns the fraction of the exact results of all queries that the index finds.
sub recall_of
{
	my (%search) = (filter => 'true', op => '<->', limit => 'LIMIT 10', settings => '', @_);
	my $found = "SELECT n, id FROM queries,
		LATERAL (SELECT id FROM t WHERE $search{filter} ORDER BY v $search{op} q
		$search{limit}) s";
	# subvector() reads each vector from the TOAST table once, instead of once for each query
	return sql(
		"LOAD 'hnswc'; SET work_mem = '64MB'; CREATE TEMP TABLE exact AS
			WITH t AS MATERIALIZED (SELECT id, tenant, subvector(v, 1, 512) AS v FROM t) $found;
		RESET work_mem; SET enable_seqscan = off; SET enable_sort = off; $search{settings};
		CREATE TEMP TABLE found AS $found;
		SELECT round(count(found.id) / count(*)::numeric, 3)
		FROM exact LEFT JOIN found USING (n, id)
		WHERE (SELECT index IS NOT NULL FROM hnswc_last_scan())");
}

my $query = sql('SELECT q FROM queries WHERE n = 1');
my $pages = sql(q{SELECT pg_relation_size('t_v') / 8192});

# Without 1-bit codes, each of these reads more than 350 pages.
my %statements = (
	'a search' => "SELECT id FROM t ORDER BY v <-> '$query' LIMIT 10",
	'a pre-filter' => "SELECT id FROM t WHERE tenant = 3 ORDER BY v <-> '$query' LIMIT 10",
	'an insert' => "INSERT INTO t VALUES (0, 0, '$query')");
foreach my $name (sort keys %statements)
{
	my $reads = reads_of($statements{$name});
	cmp_ok($reads, '<', 160, "$name reads $reads of $pages pages");
}

foreach my $limit ('LIMIT 10', 'LIMIT 100')
{
	my $recall = recall_of(limit => $limit);
	cmp_ok($recall, '>=', 0.95, "$limit: recall $recall");
}
cmp_ok(recall_of(settings => 'SET hnsw.ef_search = 400'),
	'>=', 0.997, 'a larger ef_search finds nearly all rows');
is(sql(q{SELECT test_difference('t', '<->') ~ ' 0 too many, 0 twice'}),
	't', 'a complete scan returns no row twice');
is( sql("LOAD 'hnswc'; SET enable_seqscan = off; SET hnsw.max_scan_tuples = 2000;
		SET hnsw.iterative_scan = relaxed_order;
		SELECT count(*) BETWEEN 2000 AND 3000 FROM (SELECT FROM t ORDER BY v <-> '$query') s"),
	't',
	'a search that ends at max_scan_tuples returns all rows that it has met');

# The pre-filter finds the nearest rows, also in many steps, and if rows share or lack elements.
sql(q{INSERT INTO t SELECT -id, tenant, v FROM t WHERE id % 60 = 3;
	UPDATE t SET v = NULL WHERE id % 100 = 23});
foreach my $rest ('', 'AND id % 7 = 0')
{
	foreach my $limit ('LIMIT 10', 'LIMIT 10 OFFSET 40', 'LIMIT 300')
	{
		my $search = "SELECT n, array_agg(d) FROM queries, LATERAL (SELECT v <-> q AS d FROM t
			WHERE tenant = 3 $rest AND v IS NOT NULL ORDER BY d $limit) s WHERE n <= 10
			GROUP BY n ORDER BY n";
		my $found = sql("LOAD 'hnswc'; SET enable_sort = off; $search;
			SELECT strategy FROM hnswc_last_scan()");
		my $exact = sql("SET enable_indexscan = off; $search") . "\nbitmap";
		if ($rest eq '')
		{
			is($found, $exact, "pre-filter $limit");
			next;
		}
		# the error bounds of the codes hold only with a probability, so a row may be missed
		my %is_found = map { $_ => 1 } $found =~ /\d+\.\d+/g;
		my $missed = grep { !$is_found{$_} } $exact =~ /\d+\.\d+/g;
		is($found =~ s/\d+\.\d+//gr, $exact =~ s/\d+\.\d+//gr, "pre-filter $rest $limit: all rows");
		cmp_ok($missed, '<=', 1, "it misses $missed of the nearest");
	}
}

# Shared buffers now hold the 1-bit codes, but few elements.
my $before = recall_of();
$node->append_conf('postgresql.conf', 'shared_buffers = 2MB');
sql('DELETE FROM t WHERE id % 10 = 1');
my $reads = reads_of('VACUUM t');
cmp_ok($reads, '<', 10 * $pages, "VACUUM of a tenth of the rows reads $reads pages");
$node->append_conf('postgresql.conf', 'shared_buffers = 64MB');
$node->restart;
is(sql(q{SELECT details['dead'], unreachable FROM hnswc_check('t_v', true, searches => 0)}),
	'0|0', 'VACUUM has repaired the graph');
my $after = recall_of();
cmp_ok($after, '>=', $before - 0.02, "recall $before before VACUUM, and $after after it");

# A search of several graphs continues with the frontiers of all of them.
sql(q{DROP INDEX t_v, t_tenant_idx; DELETE FROM t WHERE id < 0 OR v IS NULL;
	CREATE INDEX t_v ON t USING hnsw (tenant, v vector_ip_ops)});
cmp_ok(recall_of(op => '<#>', filter => 'tenant IN (2, 4, 6)', limit => 'LIMIT 100'),
	'>=', 0.98, 'inner products in the graphs of three keys');

# The links of most dead elements do not fit into memory.
sql(q{DELETE FROM t WHERE id % 9 > 0; SET maintenance_work_mem = '1MB'; VACUUM t});
is(sql(q{SELECT details['dead'], unreachable FROM hnswc_check('t_v', true, searches => 0)}),
	'0|0', 'VACUUM with little memory');

# With few links, inserts leave some nodes unreachable. VACUUM connects them in one pass.
sql(qq{SELECT setseed(sin($seed)); DROP INDEX t_v; TRUNCATE t;
	CREATE INDEX t_v ON t USING hnsw (v vector_l2_ops) WITH (m = 6, ef_construction = 16);
	INSERT INTO t SELECT i, 0, random_vector() FROM generate_series(1, 9000) i;
	VACUUM t; DELETE FROM t WHERE id = 1});
my $unreachable = q{SELECT unreachable FROM hnswc_check('t_v', searches => 0)};
cmp_ok(sql($unreachable), '>', 0, 'some elements are unreachable');
$pages = sql(q{SELECT pg_relation_size('t_v') / 8192});
$node->append_conf('postgresql.conf', 'shared_buffers = 1MB');
$reads = reads_of('VACUUM (INDEX_CLEANUP on) t');
cmp_ok($reads, '<', 4.5 * $pages, "VACUUM of one row reads $reads of $pages pages");
is(sql($unreachable), 0, 'and connects them');

done_testing();
