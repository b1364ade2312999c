# Inverted indexes with full segments: their results are exact at the limits of the format, and the
# cost of an insert or of a short search does not grow with their number.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswPages;
use HnswTest;
use InvertedTest;
use Test::More;

my $node = hnsw_node(
	'large',
	'shared_buffers = 64MB',
	'max_parallel_maintenance_workers = 0',
	'max_parallel_workers_per_gather = 0',
	'enable_seqscan = off',
	'enable_sort = off');
create_sparse_functions($node);

# The caches that are tested here belong to this session.
my $main = $node->background_psql('postgres');
$main->set_query_timer_restart;

sub sql { return $main->query_safe($_[0]); }

sub other_session { return $node->safe_psql('postgres', $_[0]); }

# Returns a query for rows with one term, whose weights all differ. Half of them have term 1, and
# the others one of the terms 2 to 100. Only the rows 10, 5,000 and 9,000 have term 225.
sub short_rows
{
	my ($first, $last) = @_;
	return qq{SELECT id, format('{%s:%s}/230', CASE WHEN id IN (10, 5000, 9000) THEN 225
			WHEN id % 2 = 0 THEN 1 ELSE 2 + id % 99 END, id)::sparsevec(230) AS v
		FROM generate_series($first, $last) id};
}

sql("CREATE TABLE small AS ${\short_rows(1, 10000)};
	CREATE TABLE large AS ${\short_rows(1, 300000)};
	CREATE INDEX small_idx ON small USING inverted (v);
	CREATE INDEX large_idx ON large USING inverted (v);
	ANALYZE small, large");

### A search clears only the accumulators that the previous one has used

# The shortest of many runs is that of one which no other process has disturbed.
sql(q{CREATE FUNCTION time_ratio() RETURNS float8 LANGUAGE plpgsql AS $$
	DECLARE
		q constant sparsevec := '{225:1}/230';
		best interval[] := '{1h,1h}';
		start timestamptz;
	BEGIN
		FOR i IN 1..2000 LOOP
			start := clock_timestamp();
			PERFORM FROM small ORDER BY v <#> q LIMIT 10;
			best[1] := least(best[1], clock_timestamp() - start);
			start := clock_timestamp();
			PERFORM FROM large ORDER BY v <#> q LIMIT 10;
			best[2] := least(best[2], clock_timestamp() - start);
		END LOOP;
		RETURN extract(epoch FROM best[2]) / extract(epoch FROM best[1]);
	END $$});
my $ratio =
	sql('SET plan_cache_mode = force_generic_plan; SELECT time_ratio(); RESET plan_cache_mode');
note "the search takes $ratio times as long in the large table";
cmp_ok($ratio, '<', 2, 'a search with three matches takes about as long in 30 times the rows');

# The queries have lists of 3 rows, of 0.5 % of the rows, and of half of the rows. Many short lists
# together are long. Each query follows each other one, in the same index and in another one.
my @queries = map { "'{$_}/230'" } '225:1', '7:1,225:-1', '1:1,7:1',
	join(',', map { "$_:1" } 2 .. 30);
my @searches = map {
	my $table = $_;
	map { "SELECT sum(d) FROM (SELECT v <#> $_ AS d FROM $table ORDER BY 1 LIMIT 20) s" } @queries
} qw(small large);
my @exact = map { other_session("SET enable_indexscan = off; $_") } @searches;
my @order = map {
	my $before = $_;
	map { ($before, $_) } keys @searches
} keys @searches;
is( sql(join(';', @searches[@order])),
	join("\n", @exact[@order]),
	'no search finds sums of the search before it');

# Searches are canceled at arbitrary points.
sql(q{CREATE FUNCTION until_canceled(query text) RETURNS void LANGUAGE plpgsql AS $$
	BEGIN LOOP EXECUTE query; END LOOP; END $$});
my @canceled = (keys @searches) x scaled(2);
my $script = join(
	'',
	map {
		"BEGIN; SET LOCAL statement_timeout = 10; SELECT until_canceled(\$\$$searches[$_]\$\$);
		ROLLBACK; $searches[5];"
	} @canceled);
my (undef, $output) = $node->psql('postgres', $script, on_error_stop => 0);
is($output, join("\n", ($exact[5]) x @canceled), 'no search finds sums of a canceled one');

### A session reads the root of a full segment only once to find the free pages

# Each 48 of these rows become a segment.
sub insert_long_rows
{
	my ($table, $count) = @_;
	return
		"INSERT INTO $table SELECT -i, test_terms(i, 126, 230) FROM generate_series(1, $count) i";
}

# Returns the number of index pages that ten flushes and their merges access.
sub accesses
{
	my ($table) = @_;
	my $fetched = "SELECT pg_stat_get_xact_blocks_fetched('${table}_idx'::regclass)";
	sql(insert_long_rows($table, 48));
	my ($before, $after) = split /\n/,
		sql("BEGIN; $fetched; ${\insert_long_rows($table, 480)}; $fetched; COMMIT");
	return $after - $before;
}
cmp_ok(accesses('large'), '<=', accesses('small'),
	'inserts access no more pages with five full segments than with a small one');

# Tests that the first session's inserts overwrite no page that is in use.
sub inserts_work
{
	my ($name) = @_;
	return is(
		sql("${\insert_long_rows('small', 240)};
			SELECT heap_rows = (SELECT count(*) FROM small) FROM hnswc_check('small_idx', true)"),
		't',
		$name);
}

# Returns the numbers of rows in the segments that have more than half of the greatest number.
sub full_segments
{
	my ($index) = @_;
	my $file = inverted_file($node, $index);
	my $directory = $file->{directory}[0];
	return grep { $_ > 32768 }
		map { $file->part_data($directory, 24 * $_ + 16, 'L') } keys @{ $file->{segments} };
}

other_session("INSERT INTO small ${\short_rows(10001, 70000)}");
is(scalar full_segments('small_idx'), 1, 'the merges of another session write a full segment');
inserts_work('inserts notice the new segment');

sql('TRUNCATE small');
inserts_work('inserts notice a TRUNCATE');
other_session("TRUNCATE small; INSERT INTO small ${\short_rows(1, 65536)}; REINDEX TABLE small");
inserts_work('inserts notice a REINDEX');
sql("BEGIN; TRUNCATE small; ${\insert_long_rows('small', 100)}; ROLLBACK");
inserts_work('inserts notice that a TRUNCATE is rolled back');

# The number of full segments stays the same. The pages of the old one become free.
other_session('DELETE FROM small WHERE id > 0 AND id % 4 = 0; VACUUM small');
is(join(' ', full_segments('small_idx')), 49152, 'another session rewrites the full segment');
my $size = q{SELECT pg_relation_size('small_idx')};
my $vacuumed_size = sql($size);
inserts_work('inserts notice the rewritten segment');
is(sql($size), $vacuumed_size, 'they reuse the pages of the old one');

### The limits of the format

# Tests searches that return the last rows of the segments, and the index.
sub is_exact
{
	my ($table, $operator, $query, $name) = @_;
	return is(
		sql("SELECT test_exact(\$\$SELECT v $operator $query FROM $table ORDER BY 1 LIMIT 300\$\$);
			SELECT heap_rows = (SELECT count(*) FROM $table) FROM hnswc_check('${table}_idx', true)"
		),
		"same\nt",
		$name);
}

is_exact('small', '<#>', $queries[2], 'a search of a rewritten segment of 49,152 rows');

# This segment has the greatest number of rows, almost that of entries, and the most row pages. The
# last rows are the nearest.
sql(q{CREATE TABLE widest AS SELECT id, (id::real || array_fill(1000::real, ARRAY[17])
			|| (id % 100 < 69)::int::real)::sparsevec(19) AS v
		FROM generate_series(1, 65600) id;
	CREATE INDEX widest_idx ON widest USING inverted (v sparsevec_cosine_ops)});
my $widest = inverted_file($node, 'widest_idx')->{segments}[0];
is(join(' ', full_segments('widest_idx')), 65536, 'a segment has 65,536 rows');
cmp_ok(
	@{ $widest->{rows} } + @{ $widest->{lists} },
	'>=',
	HnswPages::PART_SIZE / 8 - 2,
	'its root is almost full');
is_exact('widest', '<=>', q{'{1:1}/19'}, 'a search finds its last rows');
sql('DELETE FROM widest WHERE id BETWEEN 65400 AND 65535');
is_exact('widest', '<=>', q{'{1:1}/19'}, 'a search marks dead rows among them');
sql('VACUUM (INDEX_CLEANUP on) widest');
is_exact('widest', '<=>', q{'{1:1}/19'}, 'VACUUM removes these rows');

# A build of the longest rows fills a segment up to the limit of entries.
sql(q{CREATE TABLE longest AS SELECT id, test_terms(id, 16000, 16100)::sparsevec(16100) AS v
		FROM generate_series(1, 80) id;
	CREATE INDEX longest_idx ON longest USING inverted (v)});
is(scalar @{ inverted_file($node, 'longest_idx')->{segments} }, 2,
	'80 long rows need two segments');
is_exact('longest', '<#>', q{'{50:1,16050:2}/16100'}, 'a search finds them');

# VACUUM keeps its cache of the free pages while it rewrites full segments.
my $large_size = sql(q{SELECT pg_relation_size('large_idx')});
sql('DELETE FROM large WHERE id % 100 = 1; VACUUM (INDEX_CLEANUP on) large');
is_exact('large', '<#>', $queries[2], 'VACUUM rewrites several full segments');
cmp_ok(
	sql(q{SELECT pg_relation_size('large_idx')}),
	'<',
	1.3 * $large_size,
	'each reuses the pages of the one before');

### A prefix of one letter, with 200,000 words in several segments

sql(q{CREATE TABLE texts AS SELECT id, format('a%s a%s', id, id % 7)::tsvector AS v
		FROM generate_series(1, 200000) id;
	CREATE INDEX texts_idx ON texts USING inverted (v); ANALYZE texts});
my $prefix = q{$w$k1=1 b=1 mean_length=2 mean_weight=1 'a5':1 'a'*:1$w$};
is_exact('texts', '<#>', $prefix, 'a prefix is exact');
my $private = 'SELECT sum(total_bytes) FROM pg_backend_memory_contexts';
my ($idle, $searching) = split /\n/, sql(
	"BEGIN; SET LOCAL work_mem = '64kB'; $private;
	DECLARE c CURSOR FOR SELECT id FROM texts ORDER BY v <#> $prefix LIMIT 10; MOVE 1 IN c;
	$private; COMMIT");
cmp_ok($searching - $idle, '<', 512 * 1024, 'its memory does not grow with its words');

# A canceled search leaves the weights of its prefix behind.
my $other_prefix = q{SELECT count(*) FROM (SELECT FROM texts WHERE v <#> q < 0 ORDER BY v <#> q
	LIMIT 100) s} =~ s/\bq\b/\$w\$k1=1 b=1 mean_length=2 mean_weight=1 'a19999'*:1\$w\$/gr;
my (undef, $counts, $errors) = $node->psql(
	'postgres',
	qq{BEGIN; SET LOCAL statement_timeout = 20;
	SELECT until_canceled(\$\$SELECT FROM texts ORDER BY v <#> $prefix LIMIT 1\$\$);
	ROLLBACK; $other_prefix;} x 5,
	on_error_stop => 0);
is(scalar(() = $errors =~ /canceling statement/g), 5, 'it can be canceled');
is($counts, join("\n", (11) x 5), 'no search finds the rows of a canceled prefix');

### The counters of the format

# The stream of pending rows passes 4 GB, and the ids of segments and of pending pages 32 bits.
my %first_pages = (four_gb => int(2**32 / HnswPages::PART_SIZE) - 2, page_ids => 2**32 - 2);
sql("CREATE TABLE $_ (LIKE small); CREATE INDEX ${_}_idx ON $_ USING inverted (v)")
	foreach sort keys %first_pages;
my %files = map { $_ => inverted_file($node, "${_}_idx") } sort keys %first_pages;
$main->quit;
$node->stop;
foreach my $table (sort keys %first_pages)
{
	my $file = $files{$table};
	$file->meta($_, $first_pages{$table} * HnswPages::PART_SIZE)
		foreach qw(first_offset end_offset);
	$file->part(1, 'id', $first_pages{$table});
	$file->meta('generation', 2**32 - 3);
	$file->write;
}
# The changed pages cause warnings if the cluster has checksums.
$node->append_conf('postgresql.conf', "ignore_checksum_failure = on\nclient_min_messages = error");
$node->start;
$main = $node->background_psql('postgres');
foreach my $table (sort keys %first_pages)
{
	sql("${\insert_long_rows($table, 300)}; DELETE FROM $table WHERE id % 3 = 0; VACUUM $table;
		${\insert_long_rows($table, 30)}");
	is_exact($table, '<#>', $queries[3], "$table: the counters have 64 bits");
}

$main->quit;
done_testing();
