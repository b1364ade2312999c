# The recall of ivfflat in searches that read only some of the leaves. Each case fails without one
# of the heuristics in src/ivf/README.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node('ivfflat_recall', 'shared_buffers = 128MB', 'enable_seqscan = off');

sub sql { return $node->safe_psql('postgres', $_[0]); }

sql('CREATE TABLE exact (n int, id int)');

# Creates the table t with an index, and the table of queries. `vector` is an expression of id,
# which is negative for queries.
sub create
{
	my ($rows, $dims, $vector, $index) = @_;
	sql(qq{DROP TABLE IF EXISTS t, queries;
		CREATE UNLOGGED TABLE t AS SELECT id, id % 100 AS hundredth, ($vector)::vector($dims) AS v
			FROM generate_series(1, $rows) id;
		CREATE TABLE queries AS SELECT id AS n, $vector AS q FROM generate_series(-200, -1) id;
		CREATE INDEX ON t USING ivfflat $index;
		ANALYZE t});
	return;
}

# Tests the recall of a search, compared with one of all leaves. `leaves` is 0 for the default.
# `again` says that the previous test had the same exact results.
sub has_recall
{
	my ($least, $name, %options) = @_;
	my %with = (leaves => 0, queries => 50, from => 't', op => '<->', limit => 10, %options);
	my $search = $with{search}
		// "SELECT id FROM $with{from} ORDER BY v $with{op} q LIMIT $with{limit}";
	my $found = "SELECT n, id FROM queries, LATERAL ($search) s WHERE n >= -$with{queries}";
	sql("SET hnswc.leaves = 1000000; TRUNCATE exact; INSERT INTO exact $found") if !$with{again};
	my $recall = sql(
		qq{SET hnswc.leaves = $with{leaves}; CREATE TEMP TABLE found AS $found;
		SELECT avg((found IS NOT NULL)::int)::real FROM exact LEFT JOIN found USING (n, id)});
	local $Test::Builder::Level = $Test::Builder::Level + 1;
	cmp_ok($recall, '>=', $least, "$name: recall $recall");
	return;
}

# These functions return uniform random vectors. They are joined from parts, to save time.
my $parts = sql(q{SELECT array_agg(hashint4(i) / 2 ^ 31)::real[] FROM generate_series(1, 4112) i});
sql(qq{CREATE FUNCTION part(i int, dims int) RETURNS vector IMMUTABLE
		RETURN subvector('$parts'::real[]::vector, (hashint4(i) & 4095) + 1, dims);
	CREATE FUNCTION noise16(i int) RETURNS vector IMMUTABLE
		RETURN part(4 * i, 4) || part(4 * i + 1, 4) || part(4 * i + 2, 4) || part(4 * i + 3, 4);
	CREATE FUNCTION noise64(i int) RETURNS vector IMMUTABLE
		RETURN part(4 * i, 16) || part(4 * i + 1, 16) || part(4 * i + 2, 16) || part(4 * i + 3, 16);
	CREATE FUNCTION four_times(v vector) RETURNS vector LANGUAGE plpgsql IMMUTABLE
		AS 'BEGIN RETURN v || v || v || v; END';
	CREATE FUNCTION times(v vector, factor float8) RETURNS vector IMMUTABLE
		RETURN v * array_fill(factor::real, '{64}')::vector});

### The number of leaves

# The rows have 16 independent dimensions. The first one grows with the id.
create(
	100000, 64,
	'four_times(ARRAY[CASE WHEN id > 0 THEN id / 5e4 - 1 ELSE id % 10 / 5.0 + 0.9 END]::vector
		|| subvector(noise16(id), 1, 15))',
	'(v) INCLUDE (id, hundredth) WITH (bits = 1)');
has_recall(0.99, 'a large index, by default', queries => 200);
has_recall(0.998, 'error bounds widen with the leaves', queries => 200, leaves => 300, again => 1);

# VACUUM counts the rows of an index, but only estimates those of its table. If it finds fewer, the
# search expects that a few rows fail, and has to widen as often as otherwise.
my $leaves_read = q{DO $$ DECLARE query vector; total int = 0; BEGIN
		FOR query IN SELECT q FROM queries LOOP
			PERFORM FROM t ORDER BY v <-> query LIMIT 10;
			total = total + (details->'leaves_read')::int FROM hnswc_last_scan();
		END LOOP;
		PERFORM set_config('test.leaves', total::text, false);
	END $$; SHOW test.leaves};
my $with_right_count = sql($leaves_read);
my $with_low_count = sql(
	qq{BEGIN; UPDATE pg_class SET reltuples = reltuples - 2 WHERE oid = 't'::regclass;
	$leaves_read; ROLLBACK});
cmp_ok($with_low_count, '>=', 0.95 * $with_right_count,
	"the planner lacks two rows: $with_low_count leaves, otherwise $with_right_count");

has_recall(0.85, 'a large LIMIT', leaves => 20, limit => 100, queries => 20);
has_recall(0.7, 'a filter', leaves => 20, from => 't WHERE hundredth = 0');
has_recall(
	0.85, 'more rows than the scan expects',
	leaves => 10,
	queries => 10,
	search => 'SELECT id FROM (SELECT id FROM t ORDER BY v <-> q OFFSET 0) s
		WHERE id % 20 = 0 LIMIT 50');
sql(q{UPDATE queries SET q = four_times('[1]'::vector || subvector(q, 2, 15))});
has_recall(0.5, 'a filter whose rows are far away', leaves => 20, from => 't WHERE id <= 30000');

create(10000, 64, 'noise64(id)', '(v)');
has_recall(0.9, 'rows without clusters, by default');

### The inner product

my $product = '(v vector_ip_ops)';
create(100000, 64, 'times(noise64(id), CASE id % 20 WHEN 1 THEN 20 ELSE 1 END)', $product);
has_recall(0.95, 'long rows fill many origin leaves', op => '<#>');

create(
	16000, 64, 'times(noise64(abs(id) % 48) + times(noise64(id), 0.3),
		CASE id % 12 WHEN 1 THEN 20 ELSE 1 END)', $product);
has_recall(0.7, 'long rows in clusters', op => '<#>', leaves => 2);

# The queries are in wide clusters, whose centroids are short. The other rows are in narrow ones.
create(
	16000, 64, 'l2_normalize(noise64(0) + CASE WHEN id > 0 AND id % 2 = 0
		THEN times(noise64(id % 32 + 100), 0.3) + times(noise64(id), 0.1)
		ELSE times(noise64(abs(id) % 64), 1.5) + times(noise64(id), 2.5) END)', $product);
has_recall(0.75, 'wide leaves', op => '<#>', leaves => 8);

### Unusual rows

# Tests that the codes exclude nearly all rows, so that a search reads few from the table.
sub reads_few_rows
{
	my ($name, $op) = @_;
	my $rows = sql(
		qq{SELECT count(*) FROM queries, LATERAL (SELECT FROM t ORDER BY v $op q LIMIT 10) s
			WHERE n = -1 \\gset
		SELECT table_rows FROM hnswc_last_scan()});
	local $Test::Builder::Level = $Test::Builder::Level + 1;
	cmp_ok($rows, '<', 100, "$name: $rows rows are read from the table");
	return;
}

create(2000, 64, 'times(noise64(id), CASE WHEN id > 0 THEN 1e13 ELSE 1 END)', $product);
reads_few_rows('huge vectors', '<#>');

create(
	8000, 64, 'CASE id % 30 WHEN 1 THEN times(noise64(id), 10 ^ (3 + id % 7 / 6.0))
		ELSE four_times(noise16(id)) END', '(v)');
reads_few_rows('outliers', '<->');

# The new rows spread evenly over the old leaves, so none of these becomes long or short.
create(4000, 4, q{subvector(noise16(id), 1, 4) * '[1,1,0,0]'}, '(v)');
my $new = q{subvector(noise16(id), 1, 4) * '[1,1,8,8]'};
sql(join '', map { "UPDATE t SET v = $new WHERE id % 4 = $_ % 4; VACUUM t;" } 1 .. 16);
sql('UPDATE queries SET q = ' . $new =~ s/\bid\b/n/r);
has_recall(0.85, 'VACUUM renews leaves whose rows have been replaced', leaves => 3);

done_testing();
