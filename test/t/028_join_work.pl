# A search that is filtered by other tables fills its LIMIT with the nearest rows. It does at most
# three times the work of the exact plan or of a forced search, counted in buffers and rows.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use List::Util 'min';
use Test::More;

my $node = hnsw_node('joins', 'shared_buffers = 128MB', 'max_parallel_workers_per_gather = 0',
	'hnswc.seed = 1');

sub sql { return $node->safe_psql('postgres', $_[0]); }

# The persons 0 to 4 see 0, 0.1, 1, 10 and 80 % of the rows. Person 5 sees the farthest 5 %.
sql(q{CREATE TABLE chunks AS
		SELECT id, ntile(2000) OVER (ORDER BY v <-> test_vector(0, 16) DESC) doc, v
		FROM (SELECT id, test_vector(id, 16)::vector(16) v FROM generate_series(1, 20000) id) s;
	CREATE TABLE docs AS SELECT id, false AS public, CASE WHEN id <= 100 THEN 5
		WHEN id % 1000 = 501 THEN 1 WHEN id % 100 = 51 THEN 2 WHEN id % 10 = 5 THEN 3
		WHEN id % 10 = 1 THEN id ELSE 4 END AS owner FROM generate_series(1, 2000) id;
	CREATE TABLE grants AS SELECT owner AS person, id AS doc FROM docs;
	ALTER TABLE docs ADD PRIMARY KEY (id), ENABLE ROW LEVEL SECURITY;
	ALTER TABLE grants ADD PRIMARY KEY (person, doc);
	CREATE POLICY own ON docs USING (owner = current_setting('app.person')::int);
	CREATE INDEX ON docs (owner);
	CREATE INDEX ON chunks (doc);
	CREATE TABLE unindexed (LIKE chunks INCLUDING ALL);
	CREATE TABLE parted (LIKE chunks INCLUDING ALL) PARTITION BY HASH (id);
	CREATE TABLE even PARTITION OF parted FOR VALUES WITH (MODULUS 2, REMAINDER 0);
	CREATE TABLE odd PARTITION OF parted FOR VALUES WITH (MODULUS 2, REMAINDER 1);
	INSERT INTO unindexed TABLE chunks;
	INSERT INTO parted TABLE chunks;
	CREATE INDEX ON chunks USING hnsw (v vector_l2_ops);
	CREATE INDEX ON parted USING ivfflat (v vector_l2_ops);
	VACUUM ANALYZE;
	CREATE FUNCTION may_read(doc int) RETURNS bool LANGUAGE plpgsql STABLE AS
		'BEGIN RETURN EXISTS (SELECT FROM docs WHERE id = doc AND owner = 3); END';
	CREATE FUNCTION run(query text, person int, OUT work int, OUT ids text, OUT strategy text)
	LANGUAGE plpgsql AS $$
	DECLARE
		plan jsonb;
	BEGIN
		PERFORM set_config('app.person', person::text, true);
		EXECUTE format('PREPARE s (vector, int) AS SELECT array_agg(id) FROM (%s) s', query);
		query := format('EXECUTE s (%L, %s)', test_vector(0, 16), person);
		EXECUTE query INTO ids;
		EXECUTE 'EXPLAIN (ANALYZE, BUFFERS, TIMING off, FORMAT json) ' || query INTO plan;
		DEALLOCATE s;
		strategy := jsonb_path_query_first(plan, '$.**."Join Strategy"') #>> '{}';
		SELECT max((n->'Shared Hit Blocks')::int) + sum((n->'Actual Loops')::int *
			((n->'Actual Rows')::int + coalesce((n->'Rows Removed by Filter')::int, 0)))
		INTO work FROM jsonb_path_query(plan, 'strict $.** ? (exists(@."Actual Loops"))') n;
	END $$});

# Returns the work, the ids and the strategy for each person.
sub run
{
	my ($settings, $query, $persons) = @_;
	return map { [ split /\|/, $_, -1 ] } split /\n/,
		sql("$settings; SELECT r.* FROM generate_series($persons) p, run(\$\$$query\$\$, p) r");
}

my $join = 'JOIN docs d ON d.id = c.doc';
my $granted = 'SELECT doc FROM grants WHERE person = $2';
my $nearest = 'ORDER BY v <-> $1 LIMIT 10';
my %forms = (
	'one join' => "$join WHERE owner = \$2 $nearest",
	'two joins' => "$join JOIN grants g USING (doc) WHERE person = \$2 AND NOT public $nearest",
	IN => "WHERE doc IN ($granted) ORDER BY 1 - (v <-> \$1) DESC LIMIT 10",
	UNION => "WHERE doc IN ($granted UNION SELECT id FROM docs WHERE public) $nearest",
	'NOT EXISTS' => "WHERE NOT EXISTS (SELECT FROM docs WHERE id = doc AND owner <> \$2) $nearest",
	OR => "$join WHERE public OR EXISTS ($granted AND doc = d.id) $nearest OFFSET 5",
	threshold => "$join WHERE owner = \$2 AND v <-> \$1 < 99 ORDER BY v <-> \$1, c.id LIMIT 10",
	'threshold with a large LIMIT' =>
		"WHERE doc IN ($granted) AND v <-> \$1 < 1.9 ORDER BY v <-> \$1 LIMIT 1000",
	score => "$join WHERE owner = \$2 ORDER BY (v <-> \$1) + (c.id % 2 = 0)::int * 0.01 LIMIT 10",
	policy => "$join $nearest");
my $forced = 'SET hnswc.filtered_scan = off; SET enable_sort = off; SET enable_material = off';
my $slack = 16000;    # about 2 ms

foreach my $form (sort keys %forms)
{
	my $role = $form eq 'policy' ? 'SET ROLE pg_read_all_data' : '';
	my @exact = run($role, "SELECT c.id FROM unindexed c $forms{$form}", '0, 5');
	foreach my $table (qw(chunks parted))
	{
		my $query = "SELECT c.id FROM $table c $forms{$form}";
		my @searched = (([ 'inf' ]) x 3, run("$role; $forced", $query, '3, 4'), ['inf']);
		foreach my $plan (qw(custom generic))
		{
			my @found = run("$role; SET plan_cache_mode = force_${plan}_plan", $query, '0, 5');
			my $name = "$form, $table, $plan plan";
			cmp_ok($found[$_][0], '<=', 3 * min($exact[$_][0], $searched[$_][0]) + $slack,
				"$name: work for person $_")
				foreach 0 .. 5;
			is_deeply([ map { $_->[1] } @found ], [ map { $_->[1] } @exact ], "$name: rows");
			is($found[0][2], 'TID set', "$name: EXPLAIN shows the strategy");
		}
	}
}

# These forms get the exact plan, or a materialized input. They do at most three times the work of
# the same table without a vector index.
my %unindexed_forms = (
	'many keys without an index' => "WHERE doc IN ($granted UNION SELECT 0) ${nearest}0",
	'an array' => "WHERE doc IN (SELECT unnest(docs_of(\$2))) $nearest",
	groups => "JOIN ($granted GROUP BY doc HAVING count(*) > 0) g USING (doc) $nearest");
sql(q{CREATE FUNCTION docs_of(int) RETURNS int[] LANGUAGE sql STABLE AS
	'SELECT array_agg(doc) FROM grants WHERE person = $1'});
foreach my $form (sort keys %unindexed_forms)
{
	foreach (glob '{chunks,parted}:{custom,generic}')
	{
		my ($table, $plan) = split /:/;
		my $query = "SELECT c.id FROM $table c $unindexed_forms{$form}";
		my $mode = "SET plan_cache_mode = force_${plan}_plan";
		my @exact = run("$mode; BEGIN; DROP INDEX ${table}_v_idx", $query, '0, 5');
		my @found = run($mode, $query, '0, 5');
		my $name = "$form, $table, $plan plan";
		cmp_ok($found[$_][0], '<=', 3 * $exact[$_][0] + $slack, "$name: work for person $_")
			foreach 0 .. 5;
		is_deeply([ map { $_->[1] } @found ], [ map { $_->[1] } @exact ], "$name: rows");
	}
}

# With a subquery that cannot run twice, PostgreSQL's costs decide. Person 4 sees most rows, and is
# expected to, so the table is not read.
sql(q{CREATE TABLE versions AS SELECT doc AS id, doc AS path, person FROM grants;
	CREATE TABLE folders AS SELECT id, (id - 1) / 3 AS parent FROM generate_series(1, 7) id;
	ALTER TABLE versions ADD PRIMARY KEY (id);
	ANALYZE versions, folders});
my %unrepeatable_forms = (
	'LIMIT 1' => "JOIN grants USING (doc)
		JOIN (SELECT person FROM versions WHERE person = \$2 LIMIT 1) me USING (person) $nearest",
	'a LIMIT for the keys' => "JOIN ($granted ORDER BY doc LIMIT 1900) g USING (doc) $nearest",
	'max()' => "JOIN (SELECT max(id) FROM versions WHERE person = \$2) v ON doc <= max $nearest",
	'DISTINCT ON' => "JOIN (SELECT DISTINCT ON (path) id AS doc FROM versions WHERE person = \$2
		ORDER BY path, id DESC) d USING (doc) $nearest",
	recursion => "WHERE id % 8 IN (WITH RECURSIVE t (i) AS (SELECT 4 - \$2
		UNION ALL SELECT id FROM folders JOIN t ON parent = i) SELECT i FROM t) $nearest");
$_ = "SELECT c.id FROM %s c $_" foreach values %unrepeatable_forms;
$unrepeatable_forms{'a hashed subquery'} = "SELECT s.id FROM generate_series(\$2, \$2) p, LATERAL (
	SELECT c.id FROM %s c $join
	WHERE public OR d.id IN (SELECT doc FROM grants WHERE person = p) $nearest) s";
foreach my $form (sort keys %unrepeatable_forms)
{
	my @exact = run('', $unrepeatable_forms{$form} =~ s/%s/unindexed/r, '0, 5');
	foreach my $table (qw(chunks parted))
	{
		my @found = run('', $unrepeatable_forms{$form} =~ s/%s/$table/r, '0, 5');
		cmp_ok($found[4][0], '<', $exact[4][0] / 2, "$form, $table: work for person 4");
		is($found[4][1], $exact[4][1], "$form, $table: rows for person 4");
		is_deeply(
			[ map { $_->[1] =~ s/\d+/id/gr } @found ],
			[ map { $_->[1] =~ s/\d+/id/gr } @exact ],
			"$form, $table: all persons get enough rows");
	}
}

# Neither plan does needless work. Each case has a person, a limit and a query.
sql(q{CREATE TABLE lists AS SELECT owner, array_agg(id) AS ids FROM docs GROUP BY 1;
	CREATE TABLE notes AS SELECT id AS about, n FROM docs, generate_series(1, 20) n ORDER BY 1;
	CREATE INDEX ON notes (about);
	CREATE INDEX ON chunks ((id % 500));
	CREATE TABLE archived (id int PRIMARY KEY);
	INSERT INTO archived SELECT generate_series(-1996, 3);
	ANALYZE lists, notes, archived});
my $readable = "WHERE doc IN ($granted) $nearest";
my $unindexed = 'JOIN docs d ON d.id = c.doc + 0';
my %cases = (
	'no rows and no index' => [ 0, 1000, "$unindexed WHERE owner = \$2 $nearest" ],
	'no rows in a second table' =>
		[ 0, 1000, "$unindexed JOIN grants g ON g.doc = d.id WHERE person = \$2 $nearest" ],
	'no rows and no equality' =>
		[ 0, 200, "JOIN grants g ON g.doc % 7 < c.doc % 5 WHERE person = \$2 $nearest" ],
	'no rows and a costly subquery' => [
		0, 1000, "JOIN (SELECT n, count(*) FROM notes GROUP BY 1) s ON n = c.id % 20 $readable"
	],
	'too many keys to hash' =>
		[ 0, 500000, "JOIN (SELECT generate_series(1, 200000) id) s USING (id) ${nearest}0" ],
	'a unique key that few rows have' => [ 0, 20000, "JOIN archived a ON a.id = doc $nearest" ],
	'a rare condition' => [ 4, 35000, "$join WHERE owner = \$2 AND c.id % 400 = 1 $nearest" ],
	'an outer join' => [ 5, 10000, "LEFT JOIN notes ON about = doc $readable" ],
	'long lookups' => [ 5, 10000, "JOIN notes ON about = c.id / 10 AND n < 3 $readable" ],
	'a score' => [ 4, 25000, $forms{score} =~ s/WHERE/WHERE doc BETWEEN \$2 AND \$2 + 9999 AND/r ]);
foreach my $name (sort keys %cases)
{
	my ($person, $most, $rest) = @{ $cases{$name} };
	my ($found) = run('SET plan_cache_mode = force_generic_plan',
		"SELECT c.id FROM chunks c $rest", "$person, $person");
	cmp_ok($found->[0], '<', $most, "work with $name: $found->[0]");
}
like(
	sql("EXPLAIN (COSTS off) SELECT c.id FROM chunks c $_
		ORDER BY v <-> test_vector(0, 16) LIMIT 10"),
	qr/^ {14}->  Index Scan using chunks_(doc|expr)_idx/m,
	"the TID set comes directly from a btree: $_")
	foreach 'JOIN lists ON c.id % 500 = ANY (ids) WHERE owner = 4',
	'JOIN notes ON about = doc WHERE n = 1';
unlike(
	sql("EXPLAIN SELECT FROM chunks c $join JOIN grants g ON g.doc = owner
		WHERE person = (SELECT 0) ORDER BY v <-> test_vector(0, 16) LIMIT 10"),
	qr/Seq Scan|Merge Join/,
	'the pre-filter subplan prefers lookups, which can pause');

# Rows that a join drops are not read from the TOAST table. The TID set is too costly to collect.
sql(q{CREATE TABLE wide AS SELECT id, doc, (v || array_fill(0.5, '{600}')::vector)::vector(616) AS v
		FROM chunks WHERE id % 5 = 0;
	CREATE INDEX ON wide USING hnsw (v vector_l2_ops);
	CREATE UNIQUE INDEX ON unindexed (id);
	ANALYZE wide});
my ($without, $with) = map {
	sql("BEGIN; SELECT FROM wide c $_
			ORDER BY v <-> (test_vector(7, 16) || array_fill(0.5, '{600}')::vector) LIMIT 10;
		SELECT pg_stat_get_xact_blocks_fetched(reltoastrelid) FROM pg_class WHERE relname = 'wide'"
	) =~ /(\d+)\z/
} '', 'JOIN (SELECT id FROM unindexed WHERE id % 7 = 3) s USING (id)';
cmp_ok($with, '<', 3.5 * $without, "TOAST pages: $with with a join, $without without");

my ($costly) = run('', "SELECT id FROM chunks WHERE may_read(doc) ${nearest}0", '0, 0');
cmp_ok($costly->[0], '<', 20000, 'a costly filter is not evaluated for all rows');
done_testing();
