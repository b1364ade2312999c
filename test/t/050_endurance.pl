# Sessions change, vacuum, rebuild and search indexes of all kinds, while a standby is searched,
# too. Then one of the two servers is killed. After its recovery, both have exactly the committed
# rows, their indexes are not corrupted, and scans return these rows.
#
# In each round, each session repeats a script of random steps, and records outside the server which
# of them have ended. Writers own disjoint ids, so their records tell which rows must exist. The
# transaction without an answer may be committed or not, but only as a whole.
#
# Some statements have a short timeout. Autovacuum runs during the load, and has to advance
# relfrozenxid of the table `automatic` in each round.
#
# The indexes of the table `fresh` are empty at the start of each round, and the writers fill them
# together. Those of the tables `own*` are emptied by TRUNCATE during the load. The vectors of both
# come from a model that changes all the time, so their graphs append centroids.
#
# Runs that are longer than make test also cut the power of the primary, if root starts them.
#
# HNSWC_SECONDS is the minimum duration of the load, summed over all rounds.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use List::Util qw(all shuffle);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use PowerFailure;
use Test::More;
use Time::HiRes qw(usleep time);

my $seed = test_seed(1);
my $rounds = scaled(3);
my $is_long = scaled(1) > 1;
my $seconds = $ENV{HNSWC_SECONDS} // 0;
my @writers = (0 .. 2);
my $dir = PostgreSQL::Test::Utils::tempdir();
my %counts; # of what was done

### Tables and indexes

# An index has a definition, the distance of its searches from query number $1, and an optional
# condition that they need. The indexes of a table have different distances.
my $query = 'vector_of($1, 0)';
my $small = 'm = 5, ef_construction = 12';
my $computed = 'users_function(v)::vector(16)';
my $half = 'v::halfvec(16)';
my ($wide, $wide_query) = (widened('v'), widened($query));
my ($terms, $terms_query) = ("${wide}::sparsevec(256)", "${wide_query}::sparsevec");

# Returns an inverted index with BM25. Its searches read their weights from it while it changes.
sub bm25_index
{
	my ($table) = @_;
	return [
		'inverted (words_of(v))',
		"words_of(v) <#> bm25_query(''$table'', ''simple'', text_of($query))"
	];
}

my %indexes = (
	plain => [
		[ 'hnsw (v vector_l2_ops)', "v <-> $query" ],
		[ "hnsw (v vector_ip_ops) WITH (bits = 4, rerank = index, $small)", "v <#> $query" ],
		[ "hnsw (($wide) vector_l2_ops) WITH (rerank = index, $small)", "$wide <-> $wide_query" ],
		[ "inverted (($terms))", "$terms <#> $terms_query" ],
		bm25_index('plain')
	],
	coarse => [
		[ "hnsw (v vector_cosine_ops) WITH (bits = 4, rerank = table, $small)", "v <=> $query" ],
		[
			"hnsw ((v::halfvec(16)) halfvec_l1_ops) WITH ($small)",
			"v::halfvec(16) <+> ${query}::halfvec"
		]
	],
	columns => [
		[ "hnsw (k, v vector_l2_ops) WITH ($small)", "v <-> $query", 'k IN (0, 1, 2, 3, 4)' ],
		[ "hnsw (v vector_cosine_ops) WITH ($small)", "v <=> $query" ],
		[
			"hnsw (k, ($wide) vector_cosine_ops) WITH ($small)",
			"$wide <=> $wide_query",
			'k IN (0, 1, 2, 3, 4)'
		],
		[ "inverted (k, ($terms))", "$terms <#> $terms_query", 'k IN (0, 1, 2, 3, 4)' ],
		[
			'inverted (k, words_of(v))',
			"words_of(v) <#> bm25_prefix_query(''columns'', ''simple'', text_of($query) || ''a'')",
			'k IN (0, 1, 2, 3, 4)'
		]
	],
	lists => [
		[ 'ivfflat (v vector_l2_ops)', "v <-> $query" ],
		[ 'ivfflat (v vector_ip_ops) WITH (bits = 0.5)', "v <#> $query" ],
		[ 'ivfflat (v vector_cosine_ops) INCLUDE (k) WITH (rerank = index)', "v <=> $query" ],
		[ "ivfflat (k, ($half) halfvec_l2_ops)", "$half <-> ${query}::halfvec", 'k >= 0' ]
	],
	automatic => [
		[ "ivfflat (($computed))", "$computed <-> $query" ],
		[ "hnsw (($computed) vector_ip_ops) WITH ($small)", "$computed <#> $query" ],
		[ 'ivfflat (v) WITH (bits = 1)', "v <-> $query" ],
		[
			'inverted ((v::sparsevec(16)) sparsevec_cosine_ops)',
			"v::sparsevec(16) <=> ${query}::sparsevec"
		]
	],
	fresh => [
		[ 'hnsw (v vector_cosine_ops)', "v <=> $query" ],
		[ "hnsw (($wide) vector_l2_ops) WITH ($small)", "$wide <-> $wide_query" ],
		[ 'ivfflat (v vector_l2_ops)', "v <-> $query" ],
		[ 'ivfflat (id, k, v vector_ip_ops) WITH (rerank = index)', "v <#> $query", 'id >= 0' ]
	],
	arrays => [ [ 'ivfflat (v)', '-max_sim(v, array_of($1, 0))' ] ]);
my @shared = sort keys %indexes;
# Each writer also has a table that it may truncate.
$indexes{"own$_"} = [
	[ "hnsw (v vector_l2_ops) WITH (bits = 32, $small)", "v <-> $query" ],
	[
		"hnsw ((binary_quantize(v)::bit(16)) bit_hamming_ops) WITH ($small)",
		"binary_quantize(v)::bit(16) <~> binary_quantize($query)"
	],
	[ "hnsw (v vector_cosine_ops) WITH ($small)", "v <=> $query" ],
	[ 'ivfflat (v vector_ip_ops)', "v <#> $query" ]
	]
	foreach @writers;
my @tables = sort keys %indexes;
# VACUUM and builds would cancel autovacuum, and do its work.
my @maintained = grep { $_ ne 'automatic' } @tables;
$indexes{unlogged} = [
	[ 'hnsw (v vector_l2_ops)', "v <-> $query" ],
	[ "inverted (($terms))", "$terms <#> $terms_query" ],
	bm25_index('unlogged')
];

# Returns the number of ids that a writer has in a table. ivfflat needs more rows for its splits.
sub span
{
	return 400 if $_[0] =~ /^own/;
	return { lists => 2000, automatic => 800, arrays => 400 }->{ $_[0] } // 600;
}
sub first_id { return 10_000 * $_[0]; }

# Returns a value of a table's column v, as SQL.
sub value_of
{
	my ($table, $seed, $center) = @_;
	return "array_of($seed, $center)" if $table eq 'arrays';
	return "vector_of($seed, $center)" . ($table =~ /^(fresh|own)/ ? ' + (SELECT model())' : '');
}

my $primary = hnsw_node(
	'primary',
	$is_long ? '--data-checksums' : (),
	'restart_after_crash = on',
	'log_statement = none',
	"log_line_prefix = '%m %b [%p] %e '",
	'autovacuum_naptime = 1s',
	'autovacuum_vacuum_cost_delay = 0',
	'shared_buffers = 4MB',
	'max_connections = 20',
	'max_prepared_transactions = 10',
	'max_wal_size = 128MB',
	'maintenance_work_mem = 4MB',
	'deadlock_timeout = 100ms',
	'max_worker_processes = 4',
	'max_parallel_maintenance_workers = 2',
	'max_parallel_workers_per_gather = 0',
	'min_parallel_table_scan_size = 0',
	'wal_retrieve_retry_interval = 50ms',
	'wal_receiver_status_interval = 1s',
	'max_standby_streaming_delay = 200ms');
my $has_disk = $is_long && move_to_disk($primary);
Test::More->builder->skip('power failures need root and a loop device') if $is_long && !$has_disk;

sub sql { return $primary->safe_psql('postgres', $_[0]); }

sql(<<'SQL');
-- A quarter of the vectors are duplicates. The others are around a center that moves with each
-- round, so that some leaves of ivfflat grow and others shrink.
CREATE FUNCTION vector_of(i int, center int) RETURNS vector LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	RETURN CASE WHEN i % 4 = 0 THEN test_vector(i % 7, 16)
		ELSE test_vector(i, 16) + test_vector(center, 16) END;
END $$;
-- The direction that the vectors of the present model share. It changes after 200 transactions.
CREATE FUNCTION model() RETURNS vector LANGUAGE sql
	RETURN test_vector(txid_current()::int / 200, 16) * array_fill(3, '{16}')::vector;
CREATE FUNCTION array_of(i int, center int) RETURNS vector[] LANGUAGE sql IMMUTABLE
	RETURN ARRAY(SELECT vector_of(i + 1001 * j, center) FROM generate_series(0, i % 6) j);
-- About 50 words, made of the vector's digits. Short ones are frequent.
CREATE FUNCTION text_of(v vector) RETURNS text LANGUAGE sql IMMUTABLE PARALLEL SAFE
	RETURN translate(v::text, '0123456789.-', 'abcdefg     ');
CREATE FUNCTION words_of(v vector) RETURNS tsvector LANGUAGE sql IMMUTABLE PARALLEL SAFE
	RETURN to_tsvector('simple', text_of(v));

-- Returns its argument. ANALYZE may call it, but VACUUM must not. Autovacuum has no query.
CREATE FUNCTION users_function(v vector) RETURNS vector LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	IF current_query() IS NULL OR current_query() LIKE 'VACUUM%' THEN
		ASSERT pg_backend_pid() NOT IN (SELECT pid FROM pg_stat_get_progress_info('VACUUM')),
			'VACUUM runs user code';
	END IF;
	RETURN v;
END $$;

CREATE FUNCTION valid_indexes(tbl regclass) RETURNS oid[] LANGUAGE sql
	RETURN ARRAY(SELECT indexrelid FROM pg_index WHERE indrelid = tbl AND indisvalid ORDER BY 1);

-- Searches an index, and reads the table with the same snapshot. Raises an error unless the search
-- returns as many rows as it can, each of them once, in order, and only rows that pass the filter.
-- Returns the plan, and whether the rows are the nearest ones. With an inverted index they must be.
CREATE FUNCTION search(tbl regclass, distance text, query int, filter text, size int,
	OUT plan text, OUT is_exact boolean) LANGUAGE plpgsql SET enable_sort = off AS $$
DECLARE
	indexes oid[] := valid_indexes(tbl);
	candidates text := format('SELECT id, k, n, %s AS d FROM %s', distance, tbl);
	nearest text := format('%s WHERE %s ORDER BY d LIMIT %s', candidates, filter,
		coalesce(size::text, 'ALL'));
	r record;
BEGIN
	EXECUTE 'EXPLAIN (FORMAT yaml, COSTS off) ' || nearest INTO plan USING query;
	EXECUTE format('WITH found AS MATERIALIZED (%s), passing AS MATERIALIZED (%s WHERE (%s) IS TRUE)
		SELECT ARRAY(SELECT d FROM found) AS found, ARRAY(SELECT d FROM passing) AS passing,
			ARRAY(SELECT id FROM (TABLE found EXCEPT ALL TABLE passing) s) AS surplus',
		nearest, candidates, filter) INTO r USING query;
	-- REINDEX CONCURRENTLY does not wait for the queries of a standby. With any kind of index, they
	-- may read the old one after it has stopped receiving rows.
	IF pg_is_in_recovery() AND indexes <> valid_indexes(tbl) THEN
		RAISE serialization_failure;
	END IF;
	ASSERT plan ~ 'Order By', format('no index for %s: %s', nearest, plan);
	ASSERT r.surplus = '{}', format('surplus rows %s: %s, $1 = %s', r.surplus, nearest, query);
	ASSERT cardinality(r.found) = least(size, cardinality(r.passing)), format(
		'%s of %s rows: %s, $1 = %s', cardinality(r.found), cardinality(r.passing), nearest, query);
	ASSERT r.found = ARRAY(SELECT unnest(r.found) ORDER BY 1),
		format('rows out of order: %s, $1 = %s', nearest, query);
	is_exact := r.found = ARRAY(SELECT unnest(r.passing) ORDER BY 1 LIMIT size);
	ASSERT is_exact OR distance !~ 'sparsevec|bm25',
		format('not exact: %s, $1 = %s', nearest, query);
END $$;

SELECT pg_create_physical_replication_slot('standby', true);
SQL

# The committed rows: $rows[WRITER]{TABLE}{ID} is "k|n". Updates of n alone can be HOT.
my @rows;
foreach my $table (sort keys %indexes)
{
	my $type = $table eq 'arrays' ? 'vector(16)[]' : 'vector(16)';
	my $kind = $table eq 'unlogged' ? 'UNLOGGED' : '';
	my ($fill, $build) = ('', '');
	my $sql = "CREATE $kind TABLE $table (id int PRIMARY KEY, k int, n int, v $type NOT NULL)
		WITH (fillfactor = 80); CREATE INDEX ON $table (k);";
	foreach my $writer ((grep { $_ eq $table } @shared) ? @writers : ())
	{
		my ($first, $last) = map { first_id($writer) + $_ } 0, span($table) / 4;
		$fill .= "INSERT INTO $table SELECT id, id % 5, 0, ${\value_of($table, 'id', 0)}
			FROM generate_series($first, $last) id;";
		$rows[$writer]{$table}{$_} = $_ % 5 . '|0' foreach $first .. $last;
	}
	$build .= "CREATE INDEX ${table}_$_ ON $table USING $indexes{$table}[$_][0];"
		foreach keys @{ $indexes{$table} };
	# indexes that have grown from nothing leave the most work to VACUUM
	sql($sql . ($table eq 'automatic' ? $build . $fill : $fill . $build));
}
sql('ALTER TABLE automatic SET (autovacuum_freeze_min_age = 0, autovacuum_freeze_table_age = 0,
	autovacuum_vacuum_threshold = 0, autovacuum_vacuum_scale_factor = 0,
	vacuum_index_cleanup = on)');

$primary->backup('base');
my $standby = PostgreSQL::Test::Cluster->new('standby');
$standby->init_from_backup($primary, 'base', has_streaming => 1);
$standby->append_conf('postgresql.conf', 'primary_slot_name = standby');
$standby->start;

### Steps of the sessions
#
# A step has `sql`, which has failed if it leaves psql's ERROR true or `ok` false. Those of writers
# have `changes`, and the others have the `name` under which they are counted.

sub pick { return $_[ int(rand(@_)) ]; }

# Returns a statement_timeout: usually none, otherwise 1 to 63 ms.
sub timeout { return rand() < 0.15 ? int(2**rand(6)) : 0; }

# Applies changes to a writer's rows, and counts the rows that they affect.
sub apply
{
	my ($rows, $counts, @changes) = @_;
	foreach my $change (@changes)
	{
		my ($what, $table, $first, $last, $n) = @$change;
		my $of_table = $rows->{$table} //= {};
		if ($what eq 'truncated')
		{
			$counts->{'runs of TRUNCATE'}++;
			%$of_table = ();
			next;
		}
		foreach my $id ($first .. $last)
		{
			my $old = $of_table->{$id};
			next if ($what eq 'inserted') == defined $old;
			$counts->{"rows $what"}++;
			if ($what eq 'deleted') { delete $of_table->{$id}; }
			elsif ($what =~ /unindexed|vector/) { $of_table->{$id} = $old =~ s/\d+$/$n/r; }
			else { $of_table->{$id} = ($id + $n) % 5 . "|$n"; }
		}
	}
	return;
}

# Returns the SQL of an INSERT of the ids that are missing in a range, and its changes.
sub insertion
{
	my ($round, $table, $first, $last) = @_;
	my $n = int(rand(1_000_000));
	my $value = value_of($table, "id + $n", $round->{number});
	return (
		"INSERT INTO $table SELECT id, (id + $n) % 5, $n, $value
			FROM generate_series($first, $last) id ON CONFLICT DO NOTHING;",
		[ 'inserted', $table, $first, $last, $n ]);
}

# Like statement(), for a writer's share of the first rows of `fresh`.
sub fill_fresh
{
	my ($round, $writer) = @_;
	return insertion($round, 'fresh', first_id($writer), first_id($writer) + 150);
}

# Like statement(), for a TRUNCATE of the writer's own table. Then the table gets no rows, or a few
# hundred.
sub reload_own
{
	my ($round, $writer) = @_;
	my ($sql, @changes) =
		insertion($round, "own$writer", first_id($writer), first_id($writer) + pick(-1, 325, 400));
	return ("TRUNCATE own$writer;\n$sql", [ 'truncated', "own$writer" ], @changes);
}

# Returns the SQL of a random statement of a writer, and its changes.
sub statement
{
	my ($round, $writer) = @_;
	my $table = pick(@shared, 'lists', "own$writer");
	my $span = span($table);
	my $first = first_id($writer) + int(rand($span));
	my $last = $first + int(rand(rand($span / 10)));
	my $n = int(rand(1_000_000));
	my @range = ($table, $first, $last, $n);
	my $where = "WHERE id BETWEEN $first AND $last";
	my $value = value_of($table, "id + $n", $round->{number});
	my $what = pick(qw(insert delete copy n k v), ($round->{trend}) x 2);

	return reload_own($round, $writer)
		if $table =~ /^own/ && $round->{removes_files} && rand() < 0.05;
	return ("DELETE FROM $table $where;", [ 'deleted', @range ]) if $what eq 'delete';
	return insertion($round, $table, $first, $last) if $what eq 'insert';
	return ("UPDATE $table SET n = $n, v = $value $where;", [ 'updated in the vector', @range ])
		if $what eq 'v';
	return (
		"UPDATE $table SET n = $n, k = (id + $n) % 5 $where;",
		[ 'updated in another indexed column', @range ]) if $what eq 'k';
	my $hot = "pg_stat_get_xact_tuples_hot_updated('$table'::regclass) AS hot \\gset";
	return ("SELECT :hot - $hot\nUPDATE $table SET n = $n $where;\nSELECT :hot + $hot",
		[ 'updated in an unindexed column', @range ])
		if $what eq 'n';

	# COPY inserts rows in batches. These are similar to each other.
	my $vector = join(',', map { sprintf('%.2f', rand(2) - 1) } 1 .. 15);
	my $format = "%d\t%d\t$n\t" . ($table eq 'arrays' ? qq({"[$vector,%f]"}) : "[$vector,%f]");
	my $data = join('', map { sprintf("$format\n", $_, ($_ + $n) % 5, rand()) } $first .. $last);
	my $file = "$dir/copy." . $round->{nfiles}++;
	append_to_file($file, $data);
	return (
		"DELETE FROM $table $where;\n\\copy $table FROM '$file'",
		[ 'deleted', @range ],
		[ 'inserted', @range ]);
}

# Returns a transaction with a few statements from `source`, which is a function like statement().
sub write_step
{
	my ($round, $writer, $source) = @_;
	my $sql = "\\set ok 0\nBEGIN;\n";
	my @changes;
	foreach my $i (0 .. int(rand(3)))
	{
		my ($statement, @more) = $source->($round, $writer);
		# the end of the transaction has no timeout, so its outcome is known
		$statement = "SET LOCAL statement_timeout = ${\timeout()};\n$statement\n"
			. 'SET LOCAL statement_timeout = 0;';
		if (rand() < 0.15)
		{
			$sql .= "\\set kept :hot\nSAVEPOINT s$i;\n$statement\nROLLBACK TO s$i;\n";
			$sql .= "\\set hot :kept\n";
			next;
		}
		$sql .= "$statement\n";
		push @changes, @more;
	}
	return { sql => "${sql}ROLLBACK;", changes => [] } if rand() < 0.1;
	my $end =
		rand() < 0.8
		? 'COMMIT;'
		: "PREPARE TRANSACTION 'w$writer';\n\\if :ok\nCOMMIT PREPARED 'w$writer';\n\\endif";
	return { sql => "${sql}SELECT 1 AS ok \\gset\n$end", changes => \@changes };
}

# Returns `count` steps of a writer. Even the shortest round reaches the first ones.
sub writer_steps
{
	my ($round, $writer, $count) = @_;
	my @sources = shuffle(\&fill_fresh, $round->{removes_files} ? \&reload_own : (), \&statement);
	return map { write_step($round, $writer, $sources[$_] // \&statement) } 0 .. $count - 1;
}

# Returns a call of search().
sub search_of
{
	my ($table, $index, $filter, $size) = @_;
	my (undef, $distance, $needed) = @$index;
	$filter .= " AND $needed" if $needed;
	return "search('$table', '$distance', ${\int(rand(1_000_000))}, '$filter', $size)";
}

sub some_ids
{
	my ($table) = @_;
	my $first = first_id(pick(@writers)) + int(rand(span($table)));
	return "id BETWEEN $first AND $first + 150";
}

sub search_step
{
	my ($node) = @_;
	my $table = pick(@shared, @tables);
	my $filter = pick('true', 'true', 'k = ' . int(rand(5)), 'k > 1', some_ids($table));
	my $search = search_of($table, pick(@{ $indexes{$table} }), $filter, pick(1, 10, 100, 'NULL'));
	return {
		sql => "SET statement_timeout = ${\timeout()}; SELECT FROM $search;",
		name => 'searches during the load, ' . $node->name
	};
}

sub check_step
{
	my ($index) = @_;
	return { sql => "SELECT hnswc_check('$index', true, 20);", name => 'checks during the load' };
}

# Returns steps that vacuum some tables, and build an index. Only one table of a round gets new
# indexes, and they are checked first, so that the others age and no corruption is erased.
sub maintenance_steps
{
	my ($round) = @_;
	my $table = $round->{rebuilt};
	my $i = pick(keys @{ $indexes{$table} });
	my $vacuum = sub {
		"SET statement_timeout = ${\timeout()};"
			. "VACUUM (${\pick('INDEX_CLEANUP on', 'FREEZE', 'ANALYZE')}) $_[0];";
	};
	my $reindex = [ 'REINDEX CONCURRENTLY', "REINDEX INDEX CONCURRENTLY ${table}_$i;" ];
	my $build = pick(
		$reindex, $reindex,
		[ 'REINDEX', "REINDEX INDEX ${table}_$i;" ],
		[
			'CREATE INDEX CONCURRENTLY',
			"DROP INDEX CONCURRENTLY IF EXISTS more;
				CREATE INDEX CONCURRENTLY more ON $table USING $indexes{$table}[$i][0];"
		]);
	my @commands = map {
		[ 'VACUUM', $vacuum->(pick(@maintained, grep { !/^own/ } @maintained)) ]
	} 1 .. 4;
	push @commands, [ 'CHECKPOINT', 'CHECKPOINT;' ] if rand() < 0.2;
	push @commands, $build if $round->{removes_files};
	return (
		check_step(pick(@tables) . '_0'),
		check_step("${table}_$i"),
		map { { name => "runs of $_->[0]", sql => $_->[1] } } shuffle @commands);
}

### Sessions

sub wait_until
{
	my ($what, $condition) = @_;
	my $end = time + $PostgreSQL::Test::Utils::timeout_default;
	until ($condition->())
	{
		die "timed out waiting until $what" if time > $end;
		usleep(20_000);
	}
	return;
}

# Starts psql, which repeats the steps until it loses its connection.
sub start_session
{
	my ($node, $name, @steps) = @_;
	my $file = "$dir/$name";
	my $script = join(
		'',
		map {
				  "\\set ok 1\n\\set hot 0\n$steps[$_]{sql}\n\\if :ERROR\n\\set ok 0\n\\endif\n"
				. "\\echo $_ :ok :hot\nRESET statement_timeout;\n"
		} keys @steps);
	append_to_file("$file.steps", $script);
	append_to_file("$file.sql",
			  "\\set VERBOSITY verbose\n\\o /dev/null\nSET lock_timeout = '2s';\n"
			. "\\ir $name.steps\n" x 1000);
	local $ENV{PGAPPNAME} = 'load';
	my $run = IPC::Run::start([ 'psql', '-Xq', '-f', "$file.sql", $node->connstr('postgres') ],
		'>', "$file.out", '2>', "$file.err");
	return { node => $node, name => $name, file => $file, steps => \@steps, run => $run };
}

# Returns [step, whether it has succeeded, HOT updates] for each step that has ended.
sub records_of
{
	return map { [split] } slurp_file("$_[0]{file}.out") =~ /^(\d+ \d -?\d+)\n/mg;
}

sub set_autovacuum { return sql("ALTER SYSTEM SET autovacuum = $_[0]; SELECT pg_reload_conf()"); }

# Waits until autovacuum has advanced relfrozenxid to `xid`, or has failed.
sub wait_for_autovacuum
{
	my ($xid) = @_;
	my $advanced = "SELECT age(relfrozenxid) <= age('$xid'::xid) FROM pg_class, pg_sleep(0.1)
		WHERE relname = 'automatic'";
	my $faults;
	wait_until('autovacuum has advanced relfrozenxid',
		sub { ($faults = logged_faults()) || sql($advanced) eq 't' });
	is($faults, '', "autovacuum advances relfrozenxid to $xid during the load");
	return;
}

# Runs the load for at least `duration` seconds, and until autovacuum has frozen the rows from
# before it. Returns the sessions, with the writers first.
sub run_load
{
	my ($round, $duration) = @_;
	my @steps = (0 .. 50 + 50 * $duration);
	my @scripts = (
		(map { [ $primary, "writer$_", writer_steps($round, $_, scalar @steps) ] } @writers),
		[ $primary, 'maintenance', map { maintenance_steps($round) } @steps ],
		[ $primary, 'reader', map { search_step($primary) } @steps ],
		[ $standby, 'standby_reader', map { search_step($standby) } @steps ]);
	my $xid = sql('SELECT pg_current_xact_id()::xid');
	set_autovacuum('on');
	my @sessions = map { start_session(@$_) } @scripts;
	my $began = time;
	my $enough = 8 + int(rand(8));
	usleep(1e6 * $duration);
	wait_until(
		'all sessions have made progress',
		sub {
			all { records_of($_) >= $enough || !$_->{run}->pumpable } @sessions;
		});
	wait_for_autovacuum($xid);
	# Workers that have started go on, so the kill can hit them.
	set_autovacuum('off');
	$counts{'seconds of load'} += time - $began;
	return @sessions;
}

# PostgreSQL reports some timeouts as a user's request, with the same code.
my $timed_out = qr/ 57014: /;

# Returns the errors of a session that are not explained by its conflicts with the others.
sub unexpected_errors
{
	my ($session) = @_;
	# Deadlocks and lock timeouts, and their effects on the next statements. CREATE INDEX
	# CONCURRENTLY, of any kind of index, lets go of the table before it commits that the index is
	# valid: a TRUNCATE in between finds its entry changed.
	my $expected = qr/ (40P01|55P03|25P02|3B001|42P07): | XX000: tuple concurrently updated$/;
	# Conflicts with recovery. Replay may also drop any kind of index that the planner has listed.
	$expected = qr/ (40001|40P01|55P03): |server was lost| XX000: could not open relation with OID/
		if $session->{node} == $standby;
	return
		grep { /(ERROR|FATAL|PANIC|error):/ && !/$expected|$timed_out/ }
		slurp_file("$session->{file}.err") =~ /^.*\n/mg;
}

### Kills

# Returns the result of a query. Repeats it if replay cancels it, which happens even to the login
# while a standby is behind its primary.
sub query_during_replay
{
	my ($node, $text) = @_;
	my ($status, $out, $errors);
	wait_until(
		'a query has no conflict with recovery',
		sub {
			($status, $out, $errors) = $node->psql('postgres', $text);
			$errors !~ /conflict with recovery/;
		});
	die "$text: $errors" if $status != 0;
	return $out;
}

sub processes_of
{
	my ($node, $condition) = @_;
	return split /\n/,
		query_during_replay($node,
		"SELECT pid FROM pg_stat_activity WHERE pid <> pg_backend_pid() AND $condition");
}

# Starts a server, which refuses that while any of its old processes is left.
sub start_after
{
	my ($node, @pids) = @_;
	wait_until('the server has started', sub { !kill(0, @pids) && $node->start(fail_ok => 1) });
	return;
}

# Each way to kill a server returns a function that waits for its recovery.
my %kills = (
	'SIGKILL to a backend' => sub {
		my ($node) = @_;
		my $offset = -s $node->logfile;
		my $logged = sub { slurp_file($node->logfile, $offset) =~ $_[0] };
		# The server does not restart without its startup process. A process may just be ending.
		foreach my $pid (shuffle processes_of($node, "backend_type !~ 'startup|launcher'"))
		{
			kill('KILL', $pid);
			wait_until('the process has ended', sub { !kill(0, $pid) });
			last if $logged->(qr/terminated by signal 9/);
		}
		my $ready = qr/terminated by signal 9.*reinitializing.*database system is ready/s;
		return sub {
			wait_until('the server has recovered', sub { $logged->($ready) });
		};
	},
	'SIGKILL to the postmaster' => sub {
		my ($node) = @_;
		my @pids = processes_of($node, 'true');
		push @pids, slurp_file($node->data_dir . '/postmaster.pid') =~ /^(\d+)/;
		$node->kill9;
		return sub { start_after($node, @pids) };
	},
	'power failure' => sub {
		my ($node) = @_;
		my ($cached, @pids) = cut_power($node);
		return sub {
			$counts{'pages torn by power failures'} += restore_power($cached);
			start_after($node, @pids);
		};
	},
	'immediate shutdown' => sub {
		my ($node) = @_;
		$node->stop('immediate');
		return sub { $node->start };
	});

# The rounds take turns. The standby's postmaster is not killed, because PostgreSQL itself can lose
# rows then: the startup process forgets the running transactions when it exits, and a query that
# still runs marks their rows as aborted.
my @power_failure = $has_disk ? [ $primary, 'power failure' ] : ();
my @turns = (
	[ $primary, 'SIGKILL to a backend' ],
	[ $standby, 'SIGKILL to a backend' ],
	[ $primary, 'immediate shutdown' ],
	@power_failure,
	[ $primary, 'SIGKILL to the postmaster' ],
	[ $standby, 'immediate shutdown' ],
	@power_failure,
	[ $primary, 'SIGKILL to a backend' ],
	[ $standby, 'immediate shutdown' ]);

# Kills a server, ends the sessions of the other one, and waits for recovery.
sub kill_and_recover
{
	my ($node, $how, @sessions) = @_;
	my $other = $node == $primary ? $standby : $primary;
	my $recover = $kills{$how}->($node);
	my $load = "application_name = 'load'";
	query_during_replay($other,
		"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE $load");
	wait_until(
		'the sessions have ended',
		sub {
			(all { !$_->{run}->pumpable } @sessions) && !processes_of($other, $load);
		});
	$_->{run}->finish foreach @sessions;
	$recover->();
	$counts{kills}++;
	$counts{ 'kills of the ' . $node->name . " by $how" }++;
	return;
}

# Waits until the standby has replayed all WAL that is flushed.
sub catch_up
{
	my $replayed = "SELECT pg_last_wal_replay_lsn() >= '${\$primary->lsn('flush')}'";
	wait_until('the standby has caught up',
		sub { query_during_replay($standby, $replayed) eq 't' });
	return;
}

### Checks

# Returns the rows of a server, in the form of @rows.
sub rows_of
{
	my ($node) = @_;
	my @found = map { {} } @writers;
	my $all = join(' UNION ALL ', map { "SELECT '$_', id, k, n FROM $_" } @tables);
	foreach my $line (split /\n/, $node->safe_psql('postgres', $all))
	{
		my ($table, $id, $values) = split /\|/, $line, 3;
		$found[ $id / first_id(1) ]{$table}{$id} .= $values;
	}
	return @found;
}

# Returns the rows that differ between two states of a writer.
sub differences
{
	my ($one, $other) = @_;
	return map {
		my ($table, $x, $y) = ($_, $one->{$_} // {}, $other->{$_} // {});
		map { "$table $_" } (grep { $x->{$_} ne ($y->{$_} // '') } keys %$x),
			grep { !exists $x->{$_} } keys %$y;
	} @tables;
}

# Counts the steps that have succeeded, and applies those of the writers to @rows. The transaction
# without an answer is applied if the primary does not have the rows from before it.
sub settle
{
	my ($found, @sessions) = @_;
	while (my ($i, $session) = each @sessions)
	{
		my $steps = $session->{steps};
		my $next = 0;
		$counts{'statement timeouts'} += () = slurp_file("$session->{file}.err") =~ /$timed_out/g;
		foreach my $record (records_of($session))
		{
			my ($step, $succeeded, $hot) = @$record;
			$next = ($step + 1) % @$steps;
			my $name = $steps->[$step]{name} // 'transactions committed';
			$counts{ $succeeded ? $name : 'transactions rolled back or canceled' }++;
			next unless $succeeded && $i < @writers;
			apply($rows[$i], \%counts, @{ $steps->[$step]{changes} });
			$counts{'rows updated in an unindexed column, as HOT updates'} += $hot;
		}
		apply($rows[$i], \%counts, @{ $steps->[$next]{changes} })
			if $i < @writers && differences($rows[$i], $found->[$i]);
	}
	return;
}

# Checks that a server has the committed rows, and that each index is uncorrupted and returns them.
sub check_server
{
	my ($node, $found, $name) = @_;
	$name .= ': ' . $node->name;
	is(join(', ', map { differences($rows[$_], $found->[$_]) } @writers),
		'', "$name has the committed rows");

	my @checks;
	foreach my $table (@tables, $node == $primary ? 'unlogged' : ())
	{
		while (my ($i, $index) = each @{ $indexes{$table} })
		{
			push @checks, "SELECT heap_rows = (SELECT count(*) FROM $table)
					FROM hnswc_check('${table}_$i', true, 100);"
				. "SELECT is_exact FROM ${\search_of($table, $index, 'true', 'NULL')};";
		}
	}
	my (undef, $out, $errors) = $node->psql('postgres', join("\n", @checks), on_error_stop => 0);
	is( $errors . $out =~ tr/\n//dr,
		'tt' x @checks,
		"$name has uncorrupted indexes, whose scans equal the tables");
	$counts{ 'indexes checked and scanned after a recovery, ' . $node->name } += @checks;

	my @filtered = map { search_of('plain', $indexes{plain}[0], some_ids('plain'), 100) } 1 .. 5;
	is( $node->safe_psql(
			'postgres',
			'SET hnswc.filtered_scan = force;'
				. join('',
				map { "SELECT is_exact AND plan ~ 'Filtered Vector Scan' FROM $_;" } @filtered)),
		join("\n", ('t') x @filtered),
		"$name has exact filtered scans");
	# A search that misses one vector misses all of its duplicates. With few queries, two such
	# searches would fail a good graph.
	my $recall = recall($node, 'plain', '<->', queries => 400);
	cmp_ok($recall, '>=', 0.97, "$name has a recall of $recall");
	$recall = recall($node, 'lists', '<->');
	cmp_ok($recall, '>=', 0.95, "$name has a recall of $recall with ivfflat");
	return;
}

my %log_offset;

# Returns the lines of the servers' logs about crashes, corruption, wrong answers and errors of
# autovacuum other than cancels and deadlocks, since the last call.
sub logged_faults
{
	my $fault = qr/PANIC:|TRAP:|inconsistent page|by signal (?!9)|\] (?:XX00[12]|P0004) /;
	my $autovacuum = qr/autovacuum worker \S+ (?!57014|40P01)\w+ ERROR/;
	my $lines = '';
	foreach my $node (grep { defined } $primary, $standby)
	{
		my $log = slurp_file($node->logfile, $log_offset{$node});
		$log_offset{$node} += length $log;
		$lines .= $node->name . ": $_" foreach grep { /$fault|$autovacuum/ } split /^/, $log;
	}
	return $lines;
}

# If a server has gone, the test ends early. This shows why.
END { diag($_) foreach logged_faults() || (); }

### Rounds

# The first three centroids need no vote.
my $voted = q{SELECT sum(greatest(details['centroids']::int - 3, 0))
	FROM unnest('{fresh_0, fresh_1}'::regclass[]) i, hnswc_stats(i)};

# Chooses the settings of a round, and returns what its steps depend on.
#
# wal_consistency_checking compares each page after replay with the original. Without
# full_page_writes, PostgreSQL itself fails this check if files are removed: it replays changes to
# pages that the recreated file does not have. And SIGKILL and power failures can tear pages, which
# only full_page_writes repairs.
sub begin_round
{
	my ($number, $how) = @_;
	my $full_pages = $how =~ /backend|power/ ? 'on' : pick('on', 'off', 'off');
	my $compared = pick('generic', 'generic', '');
	my $feedback = pick('on', 'off');
	unlink glob("$dir/*");
	note("full_page_writes $full_pages, comparison '$compared', feedback $feedback");
	sql("ALTER SYSTEM SET full_page_writes = $full_pages;
		ALTER SYSTEM SET wal_consistency_checking = '$compared'; SELECT pg_reload_conf()");
	# Recovery must not replay changes that were made under other settings.
	sql("INSERT INTO unlogged SELECT id, 0, 0, vector_of(id, 0) FROM generate_series(1, 50) id
		ON CONFLICT DO NOTHING; TRUNCATE fresh; CHECKPOINT");
	delete $_->{fresh} foreach @rows;
	is(sql($voted), 0, 'the graphs of the emptied table have no appended centroids');
	catch_up();
	$standby->safe_psql('postgres',
		"ALTER SYSTEM SET hot_standby_feedback = $feedback; SELECT pg_reload_conf(); CHECKPOINT");
	return {
		number => $number,
		removes_files => $full_pages eq 'on' || !$compared,
		rebuilt => pick(grep { $_ ne 'fresh' } @maintained),
		trend => $number % 2 ? 'insert' : 'delete'
	};
}

# Ends the prepared transactions, and drops what interrupted builds have left.
sub clean_up
{
	my $end = pick('COMMIT', 'ROLLBACK');
	sql(qq{SELECT format('$end PREPARED %L', gid) FROM pg_prepared_xacts \\gexec
		SELECT 'DROP INDEX ' || indexrelid::regclass FROM pg_index WHERE NOT indisvalid \\gexec
		SET client_min_messages = warning; DROP INDEX IF EXISTS more});
	# Its changes would cancel the checks of the standby.
	wait_until('autovacuum has ended',
		sub { !processes_of($primary, "backend_type ~ 'autovacuum'") });
	return;
}

foreach my $number (1 .. $rounds)
{
	my ($node, $how) = @{ $turns[ ($number - 1) % @turns ] };
	my $name = "seed $seed, round $number, ${\$node->name}, $how";
	my $left = $seconds - ($counts{'seconds of load'} // 0);
	my $duration = $number == $rounds ? $left : rand(2 * $left / ($rounds - $number + 1));

	my @sessions = run_load(begin_round($number, $how), $duration > 0 ? $duration : 0);
	is(join('', map { unexpected_errors($_) } @sessions), '', "$name: the load has no errors");
	kill_and_recover($node, $how, @sessions);
	clean_up();

	my @found = rows_of($primary);
	settle(\@found, @sessions);
	check_server($primary, \@found, $name);
	$counts{'centroids appended by votes of concurrent writers'} += sql($voted);
	is(sql('SELECT count(*) FROM unlogged'), $node == $primary ? 0 : 50, "$name: unlogged rows");
	# The first VACUUM completes what the kill has interrupted. The standby shows its result.
	sql('VACUUM (INDEX_CLEANUP on) ' . join(', ', @tables)) if rand() < 0.5;
	# What the scans of the primary have logged must not cancel those of the standby.
	sql(q{SELECT pg_logical_emit_message(true, '', '')});
	catch_up();
	check_server($standby, [ rows_of($standby) ], $name);
	is(logged_faults(), '', "$name: no faults in the logs");
	last unless Test::More->builder->is_passing;
}

report_counts(%counts);
cmp_ok($counts{$_} // 0, '>', 0, "there were $_")
	foreach 'rows inserted', 'rows deleted', 'rows updated in the vector', 'runs of VACUUM',
	'runs of TRUNCATE', 'centroids appended by votes of concurrent writers', 'statement timeouts',
	map { "searches during the load, $_" } qw(primary standby);
cmp_ok($counts{'pages torn by power failures'}, '>', 0, 'there were torn pages') if $has_disk;

done_testing();
