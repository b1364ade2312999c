# A table over several servers. Random queries return the same rows as with a single table, the
# shards' indexes are used, and settings are sent to the shards. If a shard fails, there is an
# error, or hnswc.partial_results skips it, until its standby is promoted with all committed rows.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $parent = hnsw_node('parent');
my @shards = map { hnsw_node("shard$_", 'wal_level = replica') } 1 .. 3;
$_->safe_psql('postgres',
	'CREATE TABLE items (title text, id int PRIMARY KEY, kind int, v vector(16), words tsvector)')
	foreach @shards;

# The first shard has a standby. A commit waits until the standby shows it.
$shards[0]->backup('base');
my $standby = PostgreSQL::Test::Cluster->new('standby');
$standby->init_from_backup($shards[0], 'base', has_streaming => 1);
$standby->start;
$shards[0]->append_conf('postgresql.conf',
	"synchronous_standby_names = 'ANY 1 (standby)'\nsynchronous_commit = remote_apply\n");
$shards[0]->reload;

$parent->safe_psql(
	'postgres', q{
	CREATE EXTENSION postgres_fdw;
	ALTER DATABASE postgres SET session_preload_libraries = 'hnswc';
	CREATE TABLE items (id int, kind int, title text, v vector(16), words tsvector)
		PARTITION BY HASH (id);
	CREATE TABLE whole (id int PRIMARY KEY, kind int, title text, v vector(16), words tsvector);
});
foreach my $i (0 .. 2)
{
	my @nodes = ($shards[$i], $i == 0 ? $standby : ());
	my $hosts = join(',', map { $_->host } @nodes);
	my $ports = join(',', map { $_->port } @nodes);
	$parent->safe_psql(
		'postgres', qq{
		CREATE SERVER s$i FOREIGN DATA WRAPPER postgres_fdw
			OPTIONS (host '$hosts', port '$ports', dbname 'postgres',
			target_session_attrs 'read-write', extensions 'hnswc', async_capable 'true',
				options '-c hnsw.ef_search=77');
		CREATE USER MAPPING FOR CURRENT_USER SERVER s$i;
		CREATE FOREIGN TABLE items_$i PARTITION OF items FOR VALUES
			WITH (MODULUS 3, REMAINDER $i) SERVER s$i OPTIONS (table_name 'items');
	});
}
$parent->safe_psql(
	'postgres', q{
	INSERT INTO whole SELECT i, hashint4(i) % 10, 'title ' || i % 40,
		CASE WHEN i % 50 > 0 THEN test_vector(i, 16) END, test_lexemes(i, i % 20)
		FROM generate_series(1, 2000) i;
	INSERT INTO items SELECT * FROM whole;
	ANALYZE whole;
});

# Without indexes on the shards all searches are exact.
srand(5);
sub pick { return $_[ int(rand(@_)) ] }

sub random_query
{
	my $value = pick(
		"'[" . join(',', map { sprintf '%.2f', rand(2) - 1 } 1 .. 16) . "]'",
		sprintf('(SELECT v FROM TABLE_NAME WHERE id = %d)', 1 + int(rand(40))),
		"test_vector(-3, 16)");
	my $operator = pick('<->', '<=>', '<#>', '<+>');
	my $distance =
		pick("v $operator $value", "v $operator $value", "${value}::vector(16) $operator v");
	my $order = pick(
		$distance,
		$distance,
		"$distance NULLS FIRST",
		"$distance DESC",
		"1 - ($distance) DESC NULLS LAST",
		"($distance)::real",
		"coalesce($distance, 0.5)",
		"round(($distance)::numeric, 2)");
	my $columns = pick(
		'id', 'id, title',
		"id, $distance AS d",
		'id, kind + 1, upper(title)',
		'v, id', "$distance > 0.5, id");
	my @conditions = grep { rand() < 0.25 } 'kind > 0', "title <> 'title 7'", "$distance < 2",
		'v IS NOT NULL', 'id % 3 = 1',
		'id <= (SELECT 1500)', "now() > '2001-01-01' AND kind < 5", 'id IN (3, 4, 5, 6, 7, 8)',
		"EXISTS (SELECT WHERE kind < 8)";
	my $where = @conditions ? 'WHERE ' . join(' AND ', @conditions) : '';
	my $limit = pick(
		'LIMIT 5',
		'LIMIT 20 OFFSET 7',
		'LIMIT 3 OFFSET (SELECT 2)',
		'LIMIT 2500',
		'FETCH FIRST 6 ROWS ONLY');
	my $query = "SELECT $columns FROM TABLE_NAME $where ORDER BY $order, id $limit";
	return pick(
		$query, $query,
		"SELECT * FROM ($query) s",
		"WITH s AS MATERIALIZED ($query) SELECT count(*), min(s::text) FROM s");
}

my $split = 0;
my $bad = 0;
my $tried = 0;
my $script = '';
foreach (1 .. 150)
{
	my $query = random_query();
	(my $here = $query) =~ s/TABLE_NAME/whole/g;
	(my $there = $query) =~ s/TABLE_NAME/items/g;
	$script .=
		  "\\echo query $there\nEXPLAIN VERBOSE $there;\n\\echo answer\n$there;\n\\echo "
		. "expected\n$here;\n";
}
my $output = $parent->safe_psql('postgres', $script);
foreach my $part (split /^query /m, $output)
{
	next unless $part =~ /^(.*?)\n(.*)^answer\n(.*)^expected\n?(.*)/ms;
	my ($query, $plan, $answer, $expected) = ($1, $2, $3, $4);
	s/\s+\z// foreach $answer, $expected;
	$tried++;
	$split++ if $plan =~ /Remote SQL: .* LIMIT /;
	next if $answer eq $expected;
	$bad++;
	diag("$query\n$plan\ngives\n$answer\ninstead of\n$expected");
}
is($tried, 150, 'all queries have a result');
is($bad, 0, 'random queries return the same as with a single table');
cmp_ok($split, '>', 75, "most queries are split: $split");

# With the shards' indexes, and with the settings of the server
$_->safe_psql(
	'postgres', 'CREATE INDEX items_v_idx ON items USING hnsw (v vector_l2_ops); ANALYZE items;
	CREATE VIEW settings AS SELECT current_setting($$hnsw.ef_search$$) AS ef') foreach @shards;
$parent->safe_psql('postgres',
	q{CREATE FOREIGN TABLE settings (ef text) SERVER s1 OPTIONS (table_name 'settings')});
is($parent->safe_psql('postgres', 'SELECT ef FROM settings'),
	77, 'settings in the server\'s options take effect on the shard');
my $search = q{SELECT id FROM items ORDER BY v <-> (SELECT test_vector(4, 16)) LIMIT 5};
my $expected = $parent->safe_psql('postgres', $search =~ s/items/whole/r);
is($parent->safe_psql('postgres', $search), $expected, 'a search with the shards\' indexes');
my $plan = $parent->safe_psql('postgres',
	'EXPLAIN VERBOSE ' . $search =~
		s/items/(SELECT * FROM items_1 UNION ALL SELECT * FROM items_2) s/r);
is(scalar(() = $plan =~ /Remote SQL: .* ORDER BY .* LIMIT /g),
	2, 'each foreign table of a UNION ALL sorts and limits')
	or diag($plan);
foreach my $shard (@shards)
{
	$shard->poll_query_until('postgres',
		q{SELECT idx_scan > 0 FROM pg_stat_user_indexes WHERE indexrelname = 'items_v_idx'})
		or die 'the index is not used on ' . $shard->name;
}

# Key columns: each shard searches its part of the range.
$_->safe_psql('postgres',
	'CREATE INDEX items_keys_idx ON items USING ivfflat (kind, id, v vector_cosine_ops)')
	foreach @shards;
my $in_range = q{SELECT id FROM items WHERE kind IN (2, 3) AND id > (SELECT 300)
	ORDER BY v <=> (SELECT test_vector(4, 16)) LIMIT 5};
is( $parent->safe_psql('postgres', $in_range),
	$parent->safe_psql('postgres', $in_range =~ s/items/whole/r),
	'a search in a range of keys');
ok( $_->poll_query_until(
		'postgres',
		q{SELECT idx_scan > 0 FROM pg_stat_user_indexes WHERE indexrelname = 'items_keys_idx'}),
	'it uses the index of ' . $_->name) foreach @shards;

# BM25: the weights come from a local table, and are sent to the shards.
$_->safe_psql('postgres', 'CREATE INDEX items_words_idx ON items USING inverted (words)')
	foreach @shards;
$parent->safe_psql('postgres', 'CREATE INDEX ON whole USING inverted (words)');
my $weights = q{bm25_query('whole', 'simple', 'w7 w40')};
my $ranked = 'SELECT id, words <#> $1 AS d FROM items WHERE words <#> $1 < 0 ORDER BY d LIMIT 10';
my $scores = sub { join ' ', $_[0] =~ /^\d+\|(.*)/mg };
my $best =
	$scores->($parent->safe_psql('postgres', $ranked =~ s/items/whole/r =~ s/\$1/$weights/gr));
like($best, qr/^(-[\d.]+ ?){10}$/, 'BM25: a single table has ten matching rows');
foreach (
	[ 'a custom plan', 'force_custom_plan', "EXECUTE ranked ($weights)" ],
	[ 'a generic plan', 'force_generic_plan', "EXECUTE ranked ($weights)" ],
	[ 'a subquery', 'auto', $ranked =~ s/\$1/(SELECT $weights)/gr ],
	[ 'a call', 'auto', $ranked =~ s/\$1/$weights/gr ])
{
	my ($name, $mode, $statement) = @$_;
	my $output = $parent->safe_psql(
		'postgres',
		"SET plan_cache_mode = $mode; PREPARE ranked AS $ranked;
		EXPLAIN VERBOSE $statement; $statement");
	is(scalar(() = $output =~ /Remote SQL: .* ORDER BY .*<#>.* LIMIT /g),
		3, "BM25 with $name: each shard sorts and limits")
		or diag($output);
	is($scores->($output), $best, "BM25 with $name: the scores of a single table");
}
ok( $_->poll_query_until(
		'postgres',
		q{SELECT idx_scan > 0 FROM pg_stat_user_indexes WHERE indexrelname = 'items_words_idx'}),
	'BM25 uses the index of ' . $_->name) foreach @shards;
like(
	($parent->psql('postgres', 'SELECT ' . $weights =~ s/whole/items/r))[2],
	qr/ERROR:  cannot read word statistics of foreign table "items_0"\nHINT: .* as a parameter/,
	'bm25_query() does not read foreign partitions');

# The standby shows every acknowledged commit: read-your-writes by remote_apply.
my @written = map { $_ + 0 } split /\n/, $parent->safe_psql(
	'postgres', q{INSERT INTO items SELECT i, 1, 'new', test_vector(i, 16)
	FROM generate_series(20001, 20030) i RETURNING CASE WHEN tableoid = 'items_0'::regclass
		THEN id END}
);
@written = grep { $_ } @written;
cmp_ok(scalar @written, '>', 3, 'the first shard has new rows');
is( $standby->safe_psql(
		'postgres', 'SELECT count(*) FROM items WHERE id IN (' . join(',', @written) . ')'),
	scalar @written,
	'its standby shows them at once');
my $before = $parent->safe_psql('postgres', $search);
my $rows = $parent->safe_psql('postgres', 'SELECT count(*) FROM items');

# A shard fails: an error names its server.
$shards[0]->stop('immediate');
my ($status, $out, $err) = $parent->psql('postgres', $search);
isnt($status, 0, 'a search fails');
like($err, qr/could not connect to server "s0"/, 'the error names the server');
is($parent->safe_psql('postgres', q{SELECT count(*) > 100 FROM items_1}),
	't', 'the other shards still answer');

# With hnswc.partial_results, these searches return the rows of the other shards, with a warning.
my $rest = $parent->safe_psql('postgres',
	$search =~ s/items/(SELECT * FROM items_1 UNION ALL SELECT * FROM items_2) s/r);
my $lacks = qr/WARNING:  result does not include rows from server "s0"/;

sub partial
{
	my ($sql) = @_;
	my ($status, $out, $err) = $parent->psql('postgres', "SET hnswc.partial_results = on; $sql");
	return wantarray ? ($out, $err) : $out;
}
foreach (
	[ 'a search', "$search;" ],
	[ 'a cursor', "BEGIN; DECLARE c SCROLL CURSOR FOR $search; FETCH ALL FROM c; COMMIT;" ],
	[
		'a generic plan',
		"SET plan_cache_mode = force_generic_plan; PREPARE p AS $search; EXECUTE p;"
	],
	[ 'one server after the other', "SET enable_async_append = off; $search;" ])
{
	my ($name, $sql) = @$_;
	($out, $err) = partial($sql);
	is($out, $rest, "$name returns the rows of the other servers");
	like($err, $lacks, 'a warning names the missing server');
}
my $lost = $parent->safe_psql('postgres',
	q{SELECT id FROM whole WHERE satisfies_hash_partition('items'::regclass, 3, 0, id) LIMIT 1});
like(
	partial("EXPLAIN (ANALYZE, COSTS OFF) $search"),
	qr/One-Time Filter: false/,
	'EXPLAIN ANALYZE shows the missing shard');
unlike((partial("EXPLAIN $search"))[1], $lacks, 'EXPLAIN does not connect to the servers');
is(partial("SELECT id FROM items WHERE id = $lost ORDER BY v <-> test_vector(1, 16) LIMIT 1"),
	'', 'the result is empty if the only shard of a search is missing');
foreach my $sql (
	'SELECT count(*) FROM items',
	'SELECT id FROM items_0 ORDER BY v <-> test_vector(1, 16) LIMIT 1',
	"INSERT INTO whole (id) SELECT id + 100000 FROM ($search) s",
	"CREATE TABLE copied AS $search",
	"SET hnswc.rewrite = off; $search")
{
	like((partial($sql))[1], qr/ERROR:  could not connect to server "s0"/, "$sql fails");
}
$parent->safe_psql(
	'postgres',
	'CREATE ROLE stranger;' . join(
		'',
		map {
			"CREATE USER MAPPING FOR stranger SERVER s$_
		OPTIONS (password_required 'false');"
		} 0 .. 2));
like(
	(partial("SET ROLE stranger; $search"))[1],
	qr/\A[^\n]*ERROR:  permission denied for table items\z/,
	'a user without privileges is not told which servers are down');
# A lost connection is opened again, but not in the transaction that used it.
my $restart =
	  '\! pg_ctl -D '
	. $shards[1]->data_dir
	. ' -m immediate -w -l '
	. $shards[1]->logfile
	. " restart >/dev/null\n";
is(partial("$search;\n$restart$search;"), "$rest\n$rest", 'a restarted server is used again');
my $control = '\! pg_ctl -D ' . $shards[1]->data_dir . ' -w -l ' . $shards[1]->logfile;
my $last_only = $parent->safe_psql('postgres', $search =~ s/items/items_2/r);
is( partial(
			  "PREPARE p AS $search;\n$control stop >/dev/null\nEXECUTE p;\n"
			. "$control start >/dev/null\nEXECUTE p;"),
	"$last_only\n$rest",
	'a cached plan searches a server again after it has skipped it');
like(
	(partial("BEGIN; $search;\n$restart$search;"))[1],
	qr/ERROR:  (?!could not connect)/,
	'a lost connection is an error in the same transaction');

# The standby is promoted and takes the shard's place under the same name.
$standby->promote;
is($parent->safe_psql('postgres', $search), $before, 'the promoted standby returns the same rows');
is($parent->safe_psql('postgres', 'SELECT count(*) FROM items'), $rows,
	'it has all committed rows');
$standby->safe_psql('postgres',
	q{ALTER SYSTEM SET synchronous_standby_names = ''; SELECT pg_reload_conf()});
$parent->safe_psql('postgres',
	q{INSERT INTO items SELECT i, 1, 'new', test_vector(4, 16) FROM generate_series(30001, 30030) i}
);
is($parent->safe_psql('postgres', 'SELECT count(*) FROM items'), $rows + 30, 'it accepts new rows');
done_testing();
