# Key columns of ivfflat, while the index grows, shrinks and is rebuilt. Each search returns exactly
# the rows of its keys, and the index does not stay bloated. test/sql/ivfflat_key_types.sql has the
# types of keys and their conditions.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use IvfflatTest;
use Test::More;

my $node = ivfflat_node(
	'keys',
	'shared_buffers = 64MB',
	'max_prepared_transactions = 1',
	'max_parallel_workers_per_gather = 0',
	'client_min_messages = warning',
	'log_statement = none');

sub sql { return $node->safe_psql('postgres', $_[0]); }

# Returns a statement that inserts the rows with the ids i from `first` to `last`.
sub insert
{
	my ($first, $last, $key, $vector) = @_;
	$key //= 'i';
	$vector //= 'test_point(i)';
	return "INSERT INTO t SELECT i, i % 50, $key, $vector FROM generate_series($first, $last) i";
}

# Creates the table t, runs `fill`, and creates the index.
sub create
{
	my ($index, $type, $fill) = @_;
	$type //= 'vector(2)';
	$fill //= '';
	return sql(
		qq{DROP TABLE IF EXISTS t;
		CREATE TABLE t (id serial, tenant int, k int, v $type) WITH (vacuum_truncate = off);
		$fill; CREATE INDEX t_idx ON t USING ivfflat $index});
}

# Like is_sound(), for all keys unless there is another condition.
sub finds
{
	my ($name, %options) = @_;
	local $Test::Builder::Level = $Test::Builder::Level + 1;
	return is_sound($node, 't', $name, where => 'k IS NOT NULL', recall => 0.99, %options);
}

# Returns the numbers of entries on each level, from the leaves up.
sub levels { return sql(q{SELECT details['nodes'] FROM hnswc_stats('t_idx', true)}) =~ /\d+/g; }

sub leaf_bytes { return sql(q{SELECT details['node_bytes'] FROM hnswc_stats('t_idx', true)}); }

# Tests that the leaves take at most a multiple of their space in a new index.
sub is_compact
{
	my ($name, $factor) = @_;
	my $bytes = leaf_bytes();
	my $rebuilt = sql(
		q{BEGIN; REINDEX INDEX t_idx;
		SELECT details['node_bytes'] FROM hnswc_stats('t_idx', true); ROLLBACK});
	local $Test::Builder::Level = $Test::Builder::Level + 1;
	return cmp_ok($bytes, '<=', $factor * $rebuilt, "$name: leaves of $bytes bytes, new $rebuilt");
}

### An index that is created on an empty table

my %orders = (ascending => 'i', descending => '8001 - i', random => 'i * 3571 % 8000', equal => 7);
foreach my $order (sort keys %orders)
{
	create('(k, v)');
	sql(insert(1, 8000, $orders{$order}));
	finds("$order keys");
	finds("$order keys, a range", where => 'k BETWEEN 7 AND 1500');
	is_compact("$order keys", 1.6);
	# the new rows get the TIDs of old ones, which order equal keys
	sql('DELETE FROM t WHERE id % 2000 < 1200; VACUUM t; ' . insert(8001, 13000, 'i % 10'));
	finds("$order keys, after changes", where => 'k IN (7, 3000, 7999)');
}

create('(tenant, k, v)');
sql(insert(1, 20000));
finds("interleaved tenants, $_", where => $_)
	foreach 'tenant = 7', 'tenant IN (0, 49) AND k > 15000', 'tenant > 10 AND k < 300';
is_compact('interleaved tenants', 1.6);
cmp_ok(
	sql(q{SET enable_sort = off; SELECT FROM t WHERE tenant = 7 ORDER BY v <-> '[0,0]' LIMIT 1;
		SELECT details['leaves_read']::int FROM hnswc_last_scan()}) =~ s/\s//gr,
	'<=', 3,
	'the rows of a tenant share their leaves');

### Three levels

my $rows = 200000;
create('(k, v)');
sql(insert(1, $rows));
is(scalar(my @grown = levels()), 3, 'inserts make three levels');
finds('three levels', queries => 2, where => 'k BETWEEN 60000 AND 70000');
sql('REINDEX INDEX t_idx');
is(scalar(my @built = levels()), 3, 'so does a build');

# A range is removed together with its lists, and then gets rows again. The second range has the
# first leaves of the middle inner list, so its few new rows are below the bound of their leaf. The
# third one leaves that list so short that it is merged with the list before it.
foreach my $range (
	[ 0, 9000, 1500 ],
	[ 60000, 75000, 30 ],
	[ 78000, 128000, 1500 ],
	[ 180000, 200000, 1500 ],
	[ 0, 170000, 1500 ])
{
	my ($first, $last, $count) = @$range;
	my $key = "$first + i % $count * ($last - $first) / $count";
	sql("DELETE FROM t WHERE k BETWEEN $first AND $last; VACUUM t");
	sql(insert($rows + 1, $rows + $count, $key));
	$rows += $count;
	finds(
		"the keys from $first to $last were deleted",
		where => "k BETWEEN $first - 999 AND $last + 999",
		queries => 2);
}
is_compact('after ranges were deleted', 1.6);
sql('DELETE FROM t; VACUUM t');
is(leaf_bytes(), 0, 'no leaf remains after all rows were deleted');
sql(insert(1, 2000));
finds('after all rows were deleted');

### Bloat

create('(k, v)', undef, insert(1, 10000));
foreach my $case (
	[ 'keys that move on', 'UPDATE t SET k = k + 10000' ],
	[
		'keys that are shuffled',
		'UPDATE t SET k = hashint4(k) % 10000 WHERE hashint4(k + id) % 2 = 0'
	],
	[
		'the least keys become the greatest', 'UPDATE t SET k = (SELECT max(k) FROM t) + id
		WHERE id IN (SELECT id FROM t ORDER BY k LIMIT 3000)'
	])
{
	my ($name, $update) = @$case;
	sql('UPDATE t SET k = id; VACUUM t; REINDEX TABLE t');
	my @sizes = split /\n/, sql("$update; VACUUM t; SELECT pg_relation_size('t_idx') / 8192;" x 12);
	cmp_ok($sizes[-1], '<=', 1.2 * $sizes[5], "$name: the file stops growing: @sizes");
	is_compact($name, 1.6);
	finds($name, queries => 3);
}
sql('DELETE FROM t WHERE id % 10 > 0; VACUUM t');
is_compact('most rows of each leaf were deleted', 1.6);

### Types, distances and options

# Some rows have no vector, a zero vector, or no key.
sql(q{CREATE TABLE source AS SELECT i AS id, i % 50 AS tenant, nullif(i * 7 % 100, 0) AS k,
		CASE WHEN i % 31 = 0 THEN array_fill(0, '{72}')::vector
			WHEN i % 29 > 0 THEN test_vector(i, 72) END AS v
	FROM generate_series(1, 2000) i});
my %operators = (l2 => '<->', ip => '<#>', cosine => '<=>', hamming => '<~>');
my %values = (
	vector => 'v',
	halfvec => 'v',
	int8vec => q{v * array_fill(30, '{72}')::vector},
	bit => 'binary_quantize(v)');
my @options = map {
	my $bits = $_;
	map { "bits = $bits, rerank = $_" } qw(table index)
} qw(0.25 0.5 1 2 4 8);
my @classes = map { ("${_}_l2", "${_}_ip", "${_}_cosine") } qw(vector halfvec int8vec);
foreach my $case (
	(map { [ $classes[ $_ % @classes ], $options[ $_ * 5 % @options ] ] } 0 .. 11),
	[ 'bit_hamming', 'rerank = index' ],
	[ 'bit_hamming', 'rerank = table' ])
{
	my ($class, $with) = @$case;
	my ($type, $metric) = split /_/, $class;
	my $copy = "INSERT INTO t SELECT id, tenant, k, ($values{$type})::$type(72) FROM source";
	my %search = (op => $operators{$metric}, where => 'k < 70');

	create("(k, v ${class}_ops) INCLUDE (tenant) WITH ($with)", "$type(72)", "$copy LIMIT 500");
	sql("$copy OFFSET 500");
	finds("$class, $with, grown", %search);
	sql('DELETE FROM t WHERE id % 3 > 0; VACUUM t');
	finds("$class, $with, shrunk", %search, where => 'k > 20 AND tenant < 40');
}

### Rows without a vector

# They fill many leaves, which are split and merged.
my $sparse = q{CASE i % 3 WHEN 0 THEN test_point(i) WHEN 1 THEN '[0,0]' END};
create('(k, v vector_cosine_ops)');
foreach my $change (
	insert(1, 600, 'i % 7', 'NULL'),
	insert(601, 9000, 'nullif(i % 7, 0)', $sparse),
	'DELETE FROM t WHERE id % 10 > 0; VACUUM t',
	'UPDATE t SET v = CASE WHEN v IS NULL THEN test_point(id) END; VACUUM t')
{
	my @searches = map {
		"SELECT count(*), sum(id), md5(array_agg(d)::text) FROM
			(SELECT id, v <=> '[1,2]' AS d FROM t WHERE $_ ORDER BY 2 LIMIT 10000) s;"
	} 'k = 3', 'k > 1', 'k IS NULL';
	sql("$change; SELECT hnswc_check('t_idx', true)");
	is( sql("SET enable_sort = off; @searches SELECT index FROM hnswc_last_scan()"),
		sql("SET enable_indexscan = off; @searches SELECT 't_idx'"),
		'rows without a vector are last, after ' . substr($change, 0, 6));
}

### Another embedding model

# Each model has its own mean, far from the other one.
sql(q{CREATE TABLE models AS SELECT i AS id,
		test_vector(i, 96) + array_fill(5, '{96}')::vector AS old,
		test_vector(-i, 96) * array_fill(0.2, '{96}')::vector + test_vector(7, 96) AS new
	FROM generate_series(1, 4000) i});
foreach my $metric (qw(l2 cosine ip))
{
	my %search = (op => $operators{$metric}, where => 'k < 40', queries => 30);
	my $update = 'UPDATE t SET v = new FROM models m WHERE m.id = t.id';

	create(
		"(k, v vector_${metric}_ops)",
		'vector(96)',
		'INSERT INTO t SELECT id, 0, id % 50, old FROM models');
	sql("$update AND t.id % 2 = 0");
	finds("$metric: half of the rows have the new model", %search);
	sql("$update AND t.id % 2 = 1");
	finds("$metric: all rows have it", %search);
	sql('VACUUM t');
	finds("$metric: after VACUUM", %search);
}

### Builds

create('(k, v)', undef, insert(1, 40000, 'hashint4(i) % 3000', $sparse));
foreach my $case ([ 0, '1MB' ], [ 2, '1MB' ], [ 1, '128MB' ])
{
	my ($workers, $memory) = @$case;
	sql(qq{ALTER TABLE t SET (parallel_workers = $workers); SET maintenance_work_mem = '$memory';
		REINDEX INDEX t_idx});
	finds("a build with $workers workers and $memory", where => 'k < 0', queries => 3);
}
sql('DELETE FROM t WHERE id > 3; REINDEX INDEX t_idx');
finds('a parallel build of three rows');
sql('DELETE FROM t; VACUUM t; REINDEX INDEX t_idx; ' . insert(1, 1000));
finds('a parallel build without rows');

### A leaf that is too long for maintenance_work_mem

my $wide = widened('test_point(i) || test_point(-i) || array_fill(0, \'{12}\')::vector');
foreach my $split ('VACUUM t', insert(1, 300, 'i * 30', $wide))
{
	create('(k, v)', 'vector(256)', insert(-9, 0, 'i', $wide));
	hold_lock($node, 't_idx');
	sql(insert(301, 10000, 'i * 3571 % 10000', $wide));
	is(leaves_of($node, 't'), 1, 'a leaf grows while another session has the maintenance lock');
	sql(qq{ROLLBACK PREPARED 'hold_lock'; SET maintenance_work_mem = '1MB'; $split});
	cmp_ok(leaves_of($node, 't'), '>=', 20, substr($split, 0, 6) . ' splits it');
	finds('after this split', where => 'k BETWEEN 2000 AND 5000', queries => 3);
}

### Cursors that are open while all of their leaves are replaced, and their segments reused

foreach my $with ('bits = 4', 'bits = 1, rerank = index')
{
	my $vector = 'CASE WHEN i % 4 > 0 THEN test_point(i) END';
	my $cursor = $node->background_psql('postgres');
	my @fetched;

	create("(k, v) WITH ($with)", undef, insert(1, 4000, 'i', $vector));
	$cursor->query_safe(
		q{BEGIN; SET enable_sort = off; SET ivfflat.iterative_scan = relaxed_order;
		DECLARE c CURSOR FOR SELECT id FROM t WHERE k BETWEEN 501 AND 3500
			ORDER BY v <-> '[0.5,0.5]' LIMIT 4000});
	foreach my $count (1, 30, 300, 2000, 'ALL')
	{
		push @fetched, split /\n/, $cursor->query_safe("FETCH $count FROM c");
		sql(      'BEGIN; '
				. insert(4001, 10000, 'i % 4000', $vector)
				. '; ROLLBACK; DELETE FROM t WHERE id % 7 = 0; VACUUM t');
	}
	$cursor->quit;
	is_deeply([ sort { $a <=> $b } @fetched ], [ 501 .. 3500 ],
		"$with: a cursor has each row once");
}

### Concurrent changes

# Each tenant gets ascending keys and loses its oldest rows. Updates move rows to other leaves.
my $write = q{
INSERT INTO t SELECT id, id / 20 % 3, id, CASE WHEN id % 5 > 0 THEN test_point(id) END
	FROM (SELECT nextval('t_id_seq')::int AS id FROM generate_series(1, 50)) s;
};
my $change = q{
\set n random(0, 99)
DELETE FROM t WHERE id < (SELECT max(id) - 4000 FROM t);
UPDATE t SET tenant = (tenant + 1) % 3, k = k - 500 WHERE id % 100 = :n;
};
# Raises a division by zero unless a scan returns the rows that the table has for its keys.
my $read = q{
\set q random(1, 1000000)
SET enable_sort = off;
SET ivfflat.iterative_scan = relaxed_order;
BEGIN ISOLATION LEVEL REPEATABLE READ;
SELECT coalesce(max(k), 0) - :q % 4000 AS first, :q % 3 AS tenant FROM t \gset
SELECT 1 / ((count(*), sum(id)) IS NOT DISTINCT FROM
		(SELECT (count(*), sum(id)) FROM t WHERE tenant = :tenant AND k > :first))::int
	FROM (SELECT id FROM t WHERE tenant = :tenant AND k > :first
		ORDER BY v <-> test_point(:q) LIMIT 1000000) s;
SELECT 1 / ((count(*), sum(id)) IS NOT DISTINCT FROM (SELECT (count(*), sum(id)) FROM t))::int
	FROM (SELECT id FROM t WHERE tenant >= 0 ORDER BY v <-> test_point(:q) LIMIT 1000000) s;
SELECT 1 / count(*) FROM hnswc_last_scan() WHERE index::text LIKE 't_idx%';
COMMIT;
};
my $observe = q{
SELECT hnswc_check('t_idx', true), hnswc_stats('t_idx', true), hnswc_prewarm('t_idx', 'nodes');
};
foreach my $options ('', 'INCLUDE (id) WITH (bits = 2, rerank = index)')
{
	create("(tenant, k, v) $options", undef, $write x 60);
	is(run_load($node, scaled(3), $write, $write, $change, 'VACUUM t', $read, $read, $observe),
		'', "scans are complete, and checks find no corruption $options");
	finds('after the changes', where => 'tenant >= 0');
	note(sql('SELECT last_value FROM t_id_seq') . ' rows were inserted');
}

is(run_load($node, scaled(1), $write, 'REINDEX INDEX CONCURRENTLY t_idx'),
	'', 'concurrent builds during inserts');
finds('after the concurrent builds', where => 'tenant >= 0');

# The tree becomes empty and gets a first row again, many times.
is( run_load(
		$node, scaled(1),
		($write x 6 . 'SELECT pg_sleep(0.02);') x 2,
		'DELETE FROM t; VACUUM t;',
		$read, $observe),
	'',
	'an index that is emptied during inserts');

### hnswc_stats() and hnswc_prewarm()

create('(k, v)', undef, insert(1, 3000, 'i', $sparse));
is( sql(q{SELECT index_rows, hnswc_prewarm('t_idx', 'nodes') = pg_relation_size('t_idx') / 8192
		FROM hnswc_stats('t_idx', true)}),
	'3000|t',
	'the functions count all rows, and read all pages');

done_testing();
