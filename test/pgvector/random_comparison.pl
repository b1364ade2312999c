# Creating our indexes in a database with pgvector breaks no query. Runs random queries before and
# after that. Afterwards a query may fail only if it also fails without any vector index, and may
# return fewer rows with a vector only if the user's limits made it lose some before.
use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../t";
use HnswTest;
use Test::More;

my $node = hnsw_node('trial', 'shared_buffers = 64MB', 'max_parallel_workers_per_gather = 0');

sub sql { return $node->safe_psql('postgres', $_[0]); }
sub pick { return $_[ rand @_ ]; }

# The column `value` has a number only if `kind` says so. Document 5 has no vectors.
sql(q{CREATE TABLE whole (id int PRIMARY KEY, doc int, topic int, kind text, value text,
		v vector(8));
	INSERT INTO whole SELECT i, i % 400, i % 331, CASE i % 20 WHEN 0 THEN 'Number' ELSE 'word' END,
		CASE i % 20 WHEN 0 THEN (i % 7)::text ELSE 'x' END,
		CASE WHEN i % 400 <> 5 AND i % 97 > 0 THEN test_vector(i, 8) END
	FROM generate_series(1, 8000) i;
	CREATE INDEX ON whole (doc);
	CREATE INDEX ON whole (topic) WHERE lower(btrim(kind || ' ')) = 'number';
	CREATE TABLE partly (LIKE whole INCLUDING ALL);
	CREATE TABLE lists (LIKE whole INCLUDING ALL);
	CREATE TABLE parted (LIKE whole INCLUDING ALL) PARTITION BY RANGE (id);
	CREATE TABLE early PARTITION OF parted FOR VALUES FROM (0) TO (3000);
	CREATE TABLE late PARTITION OF parted DEFAULT;
	INSERT INTO partly TABLE whole; INSERT INTO lists TABLE whole; INSERT INTO parted TABLE whole;
	CREATE TABLE docs AS SELECT i AS key, i % 100 AS owner FROM generate_series(0, 399) i;
	ALTER TABLE docs ADD PRIMARY KEY (key);
	ANALYZE;
	CREATE TABLE cases (settings text, query text, exact text, before text, after text);
	CREATE FUNCTION outcome(settings text, query text) RETURNS text LANGUAGE plpgsql AS $$
	DECLARE
		found record;
		n int := 0;
	BEGIN
		EXECUTE settings;
		FOR found IN EXECUTE query LOOP
			n := n + (found.v IS NOT NULL)::int;
		END LOOP;
		RAISE '%', n;  -- this also undoes the settings
	EXCEPTION WHEN others THEN
		RETURN SQLERRM;
	END $$});

# Returns a condition with a cast that fails if its guard is ignored. The argument is a distance.
sub guarded
{
	my $name = pick(qw(app.empty app.missing app.number));
	my $unset = "coalesce(current_setting('$name', true), '') = ''";
	my $value = sprintf(pick('%s', '(SELECT %s)'), "current_setting('$name')::int");
	return pick(
		"CASE WHEN $unset THEN true ELSE doc = $value END",
		"CASE WHEN NOT $unset THEN doc < $value ELSE true END",
		"($unset OR $value > 3)",
		"($unset OR doc = $value)",
		"(doc >= 0 OR $value = 1)",
		"(doc >= 0 OR id = $value)",
		"doc = coalesce(CASE WHEN NOT $unset THEN $value END, doc)",
		"topic < 0 AND $_[0] < $value",
		"value::int < 5 AND lower(btrim(kind || ' ')) = 'number'");
}

sub condition
{
	my ($distance) = @_;
	my $n = int rand 12;
	return pick(
		(map { guarded($distance) } 1 .. 3),
		"doc = $n", "doc < 30 * $n", "topic = $n", "topic < $n", 'id < 3000',
		"(current_setting('app.number') = '7' OR doc = $n) AND topic = $n",
		"doc IN (SELECT key FROM docs WHERE owner <= $n)",
		"($distance < 0.2 OR topic = $n)");
}

sub query
{
	my $table = pick(qw(whole partly lists parted));
	my $vector = pick(('test_vector(' . int(rand 1000) . ', 8)') x 6,
		"'[0,0,0,0,0,0,0,0]'", '(SELECT NULL::vector)');
	my $distance = "(t.v <=> $vector)";
	my $where = 'WHERE ' . join(' AND ', map { condition($distance) } 0 .. rand 2);
	my $limit = pick(1, 10, 10, 30);
	my $order = pick(
		($distance) x 4, "$distance, id",
		"1 - $distance DESC NULLS LAST", "round(${distance}::numeric, 6)",
		"$distance * CASE WHEN ${\guarded($distance)} THEN 0.9 ELSE 1 END");
	return pick(
		("SELECT v FROM $table t $where ORDER BY $order LIMIT $limit") x 4,
		"SELECT v FROM (SELECT v, row_number() OVER (ORDER BY $distance) n FROM $table t $where) s
			WHERE n <= $limit",
		"SELECT t.v FROM (SELECT * FROM $table t $where) t, whole one WHERE one.id = 1
			ORDER BY t.v <=> one.v LIMIT $limit");
}

sub settings
{
	return "SET app.empty = ''; SET app.number = 7; "
		. pick(
		'', '',
		'SET hnsw.iterative_scan = off; SET ivfflat.iterative_scan = off',
		'SET hnsw.iterative_scan = relaxed_order; SET hnsw.max_scan_tuples = 2000;
			SET ivfflat.iterative_scan = relaxed_order; SET ivfflat.max_probes = 5');
}

sql('INSERT INTO cases VALUES ' . join ',',
	map { sprintf '($$%s$$, $$%s$$)', settings(), query() } 1 .. scaled(1500));
sql(q{UPDATE cases SET exact = outcome(settings, query);
	CREATE INDEX ON whole USING "hnsw" (v vector_cosine_ops);
	CREATE INDEX ON partly USING "hnsw" (v vector_cosine_ops);
	CREATE INDEX ON early USING "hnsw" (v vector_cosine_ops);
	CREATE INDEX ON lists USING "ivfflat" (v vector_cosine_ops) WITH (lists = 30);
	UPDATE cases SET before = outcome(settings, query);
	CREATE INDEX ON whole USING hnswc (v vector_cosine_ops);
	CREATE INDEX ON partly USING hnswc (v vector_cosine_ops) WHERE id < 3000;
	CREATE INDEX ON late USING hnswc (v vector_cosine_ops);
	CREATE INDEX ON lists USING hnswc_ivf (v vector_cosine_ops) WITH (lists = 30);
	UPDATE cases SET after = outcome(settings, query)});

my $works = q{~ '^\d+$'};
cmp_ok(sql("SELECT count(*) FROM cases WHERE exact $works"), '>', scaled(1000), 'most are valid');
is(sql("SELECT * FROM cases WHERE exact $works AND after !$works AND after <> before"),
	'', 'no query begins to fail');
# With a null vector, all rows are equally near, including those that have no vector.
is( sql(qq{SELECT * FROM cases WHERE query !~ 'SELECT NULL' AND
		CASE WHEN before $works AND after $works THEN after::int < before::int END AND
		(before = exact OR settings !~ 'iterative_scan')}),
	'',
	'no query loses rows');
done_testing();
