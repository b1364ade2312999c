# Random queries return the same rows with an index, without any, and with distances that the
# planner does not recognize.
#
# The tables are small and hnsw.ef_search is large, so that an index finds all rows. One difference
# is allowed: rows with a null vector, or a zero vector for cosine, are not indexed, so they may be
# missing at the end of a result with LIMIT.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use List::Util qw(max);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use RandomQueries;
use Test::More;

my $seed = test_seed(1);
my $batch_size = 1000;
# Each kind must use an index in more than 1 % of all queries. The rarest does so in 1.8 %, so one
# batch would fail by chance with 3 % of the seeds.
my $queries = $batch_size * max(3, scaled(1));
my $random = RandomQueries->new($seed);
my $node = hnsw_node(
	'main',
	'max_parallel_workers_per_gather = 0',
	'shared_buffers = 64MB',
	'hnsw.ef_search = 1000',
	'hnswc.leaves = 10000',
	'log_statement = none');

my $dims = $RandomQueries::dims;
my $rows = $RandomQueries::rows;
my $some = join ', ', map { "(hashint4(i * 100 + $_) % 5)::real" } 1 .. $dims;
my $bits = 2 * $dims;
$node->safe_psql(
	'postgres', qq{
	CREATE TABLE target (id int PRIMARY KEY, other int, v vector($dims), u vector($dims),
		h halfvec($dims), s sparsevec($dims), b bit($bits));
	CREATE FUNCTION number(i int) RETURNS vector LANGUAGE sql IMMUTABLE
		AS \$\$ SELECT ARRAY[$some]::vector \$\$;
	INSERT INTO target SELECT i, 21 - i, v, v, v, v::sparsevec, hashint4(i)::bit($bits)
		FROM (SELECT i, number(-i) AS v FROM generate_series(1, 20) i) x;
	CREATE TABLE item (id int PRIMARY KEY, kind int, n int, v vector($dims) NOT NULL,
		u vector($dims) NOT NULL, w vector($dims), h halfvec($dims) NOT NULL,
		s sparsevec($dims) NOT NULL, b bit($bits) NOT NULL, p real CHECK (p BETWEEN 0 AND 1),
		f float8);
	INSERT INTO item SELECT i, i % 5, nullif(i % 11, 3), v, v + array_fill(0.5,
		ARRAY[$dims])::vector, CASE i % 9 WHEN 0 THEN NULL WHEN 1 THEN 0 * v ELSE v END, v,
		v::sparsevec, hashint4(i)::bit($bits), nullif(i % 13, 6) / 12.0,
		('{0, 1.5, -2, 0.25, NULL, NaN, Infinity, -Infinity}'::float8[])[i % 8 + 1] FROM (SELECT i,
			number(CASE WHEN i % 20 = 0 THEN 1 ELSE i END) AS v FROM generate_series(1, $rows) i) x;
}
		=~ s/0 \* v/array_fill(0, ARRAY[$dims])::vector/r);
$node->safe_psql(
	'postgres', qq{
	CREATE TABLE part (LIKE item INCLUDING ALL) PARTITION BY RANGE (id);
	CREATE TABLE part_1 PARTITION OF part FOR VALUES FROM (0) TO (200);
	CREATE TABLE part_2 PARTITION OF part FOR VALUES FROM (200) TO (1000000);
	CREATE TABLE secret (LIKE item INCLUDING ALL);
	INSERT INTO part SELECT * FROM item;
	INSERT INTO secret SELECT * FROM item;
});
foreach my $table (qw(item part secret))
{
	my $and_ip = $table eq 'item'
		? "CREATE INDEX ON item USING hnsw (v vector_ip_ops) WITH (bits = 32);
		CREATE INDEX ON item USING hnsw (v vector_l1_ops) WITH (bits = 32);
		CREATE INDEX ON item USING hnsw (u vector_cosine_ops) WITH (bits = 32);
		CREATE INDEX ON item USING hnsw (w vector_l2_ops) WITH (bits = 32);
		CREATE INDEX ON item USING hnsw (w vector_cosine_ops) WITH (bits = 32);
		CREATE INDEX ON item USING ivfflat (kind, n, w vector_cosine_ops);
		CREATE INDEX ON item USING hnsw (h halfvec_l2_ops) WITH (bits = 32);
		CREATE INDEX ON item USING hnsw (s sparsevec_l2_ops);
		CREATE INDEX ON item USING hnsw (b bit_hamming_ops);
		CREATE INDEX ON item USING hnsw (b bit_jaccard_ops); CREATE INDEX ON item (kind);
		CREATE INDEX item_some ON item USING hnsw (v vector_l2_ops) WITH (bits = 32)
			WHERE kind < 3;"
		: '';
	$node->safe_psql(
		'postgres',
		"CREATE INDEX ON $table USING hnsw (v vector_l2_ops) WITH (bits = 32); $and_ip
		CREATE INDEX ON $table USING ivfflat (kind, id, v);
		CREATE INDEX ON $table USING ivfflat (id, v)");
}
foreach my $column (qw(v u h s b))
{
	my %types = (v => 'vector', u => 'vector', h => 'halfvec', s => 'sparsevec', b => 'bit');
	$node->safe_psql(
		'postgres',
		"CREATE FUNCTION target_$column(i int) RETURNS $types{$column} LANGUAGE sql STABLE COST 1
			AS \$\$ SELECT $column FROM public.target WHERE id = i \$\$"
	);
}
my %operators =
	(l2 => '<->', ip => '<#>', cosine => '<=>', l1 => '<+>', hamming => '<~>', jaccard => '<%>');
foreach my $metric (sort keys %operators)
{
	foreach my $type ($metric =~ /hamming|jaccard/ ? 'bit' : qw(vector halfvec sparsevec))
	{
		$node->safe_psql(
			'postgres',
			"CREATE FUNCTION hidden_$metric(a $type, b $type) RETURNS float8
				LANGUAGE plpgsql IMMUTABLE STRICT AS \$\$ BEGIN
				RETURN a $operators{$metric} b; END \$\$"
		);
	}
}
# The partitions of `spread` are two foreign tables and a local one. In `mixed`, the first rows have
# vectors of another length, and no index.
$node->safe_psql(
	'postgres', qq{
	CREATE EXTENSION postgres_fdw;
	CREATE TABLE spread (LIKE item INCLUDING CONSTRAINTS) PARTITION BY RANGE (id);
	CREATE TABLE spread_0 PARTITION OF spread DEFAULT;
	INSERT INTO spread SELECT id + 1000, kind, n, number(id + 1000), u, w, h, s, b, p, f
		FROM item WHERE id <= 50;
	CREATE INDEX ON spread_0 USING hnsw (v vector_l2_ops) WITH (bits = 32);
	CREATE TABLE mixed (id int, kind int, n int, p real CHECK (p BETWEEN 0 AND 1), f float8,
		v vector NOT NULL) PARTITION BY RANGE (id);
	CREATE TABLE mixed_1 PARTITION OF mixed FOR VALUES FROM (0) TO (6);
	CREATE TABLE mixed_2 PARTITION OF mixed DEFAULT;
	INSERT INTO mixed SELECT id, kind, n, p, f, CASE WHEN id > 5 THEN v ELSE '[1]' END FROM item;
	CREATE INDEX ON mixed_2 USING hnsw ((v::vector($dims)) vector_l2_ops) WITH (bits = 32);
});
foreach my $shard ([ 1, 0, 200 ], [ 2, 200, 1000 ])
{
	my ($n, $from, $to) = @$shard;
	$node->safe_psql(
		'postgres', qq{
		CREATE SERVER shard_$n FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '${\$node->host}',
			port '${\$node->port}', dbname 'postgres', extensions 'hnswc', async_capable 'true',
			options '-c seq_page_cost=1000');
		CREATE USER MAPPING FOR PUBLIC SERVER shard_$n
			OPTIONS (user :'USER', password_required 'false');
		CREATE FOREIGN TABLE spread_$n PARTITION OF spread FOR VALUES FROM ($from) TO ($to)
			SERVER shard_$n OPTIONS (table_name 'part_$n');
		ANALYZE spread_$n;
	});
}
# Functions that return their last argument, and keep track of their calls until the rollback.
$node->safe_psql(
	'postgres', q{
	ALTER DATABASE postgres SET test.calls = 0;
	ALTER DATABASE postgres SET test.keys = ' ';
	CREATE FUNCTION counted(value int) RETURNS int LANGUAGE plpgsql AS $$
	BEGIN
		PERFORM set_config('test.calls', (current_setting('test.calls')::int + 1)::text, true);
		RETURN value;
	END $$;
	CREATE FUNCTION once(key int, value anyelement) RETURNS anyelement LANGUAGE plpgsql AS $$
	BEGIN
		ASSERT strpos(current_setting('test.keys'), ' ' || key || ' ') = 0, 'second call';
		PERFORM set_config('test.keys', current_setting('test.keys') || key || ' ', true);
		RETURN value;
	END $$;
});
# Arrays of one to four vectors.
$node->safe_psql(
	'postgres', qq{
	CREATE TABLE document (id int PRIMARY KEY, kind int, n int, a vector($dims)[]);
	INSERT INTO document SELECT id, kind, n, CASE WHEN id % 9 <> 0 THEN
		ARRAY(SELECT number(id % 400 + 50 * j) FROM generate_series(0, id % 4) j) END FROM item;
	CREATE INDEX ON document USING ivfflat (a) INCLUDE (kind);
	CREATE FUNCTION hidden_max_sim(a vector[], b vector[]) RETURNS float8
		LANGUAGE plpgsql IMMUTABLE STRICT AS 'BEGIN RETURN max_sim(a, b); END';
});
# Rows with an even id are hidden from the reader, by a policy or by a view.
$node->safe_psql(
	'postgres', qq{
	CREATE FUNCTION guard(id int, value anyelement) RETURNS anyelement
	LANGUAGE plpgsql IMMUTABLE COST 0.001 AS 'BEGIN
		ASSERT id % 2 = 1 OR current_user <> ''reader''; RETURN value; END';
	CREATE TABLE guarded AS SELECT id, kind, n, v FROM item;
	CREATE INDEX ON guarded USING hnsw (v vector_l2_ops) WHERE id % 2 = 1;
	CREATE INDEX ON guarded USING hnsw (kind, v vector_l1_ops) WHERE id % 2 = 1;
	CREATE INDEX ON guarded USING ivfflat (v vector_ip_ops) WITH (lists = 1) WHERE guard(id, true);
	CREATE INDEX ON guarded USING hnsw ((guard(id, v)::vector($dims)) vector_l2_ops)
		WITH (bits = 8, rerank = table);
	CREATE INDEX ON guarded USING hnsw ((guard(id, v)::vector($dims)) vector_l1_ops)
		WHERE id % 2 = 1;
	CREATE INDEX ON guarded USING ivfflat (n, (guard(id, v)::vector($dims)));
	CREATE INDEX ON guarded (kind);
	CREATE INDEX ON guarded (n) WHERE id % 2 = 1;
	ALTER TABLE guarded ENABLE ROW LEVEL SECURITY;
	CREATE POLICY odd ON guarded USING (id % 2 = 1);
	CREATE VIEW barrier WITH (security_barrier) AS SELECT * FROM guarded WHERE id % 2 = 1;
	CREATE VIEW sorted_barrier WITH (security_barrier) AS SELECT * FROM guarded WHERE id % 2 <> 0
		ORDER BY guard(id, v)::vector($dims) <-> number(7), id LIMIT 30;
});
# run() runs a query and rolls back its changes. It returns the rows or the error.
$node->safe_psql(
	'postgres', q{
	CREATE TABLE answer (query int, form text, run int, lines text);
	CREATE FUNCTION run(query text, OUT lines text) LANGUAGE plpgsql AS $$
	DECLARE
		line record;
		answer text[] := '{}';
	BEGIN
		FOR line IN EXECUTE query LOOP
			answer := answer || line::text;
		END LOOP;
		answer := answer || ('calls: ' || nullif(current_setting('test.calls'), '0'));
		RAISE SQLSTATE 'ZZ000' USING MESSAGE = array_to_string(answer, chr(10));
	EXCEPTION WHEN OTHERS OR assert_failure THEN
		lines := CASE WHEN SQLSTATE = 'ZZ000' THEN SQLERRM ELSE 'ERROR ' || SQLERRM END;
	END $$;
	CREATE ROLE reader;
	GRANT ALL ON ALL TABLES IN SCHEMA public TO reader;
	ALTER TABLE secret ENABLE ROW LEVEL SECURITY;
	CREATE POLICY odd ON secret TO reader USING (id % 2 = 1 AND kind <> 3);
	VACUUM ANALYZE;
});

# Settings that change plans but must not change results.
sub settings
{
	my @settings =
		qw(hashjoin mergejoin nestloop bitmapscan material memoize incremental_sort hashagg
		partition_pruning partitionwise_join partitionwise_aggregate async_append);
	my @chosen = map { "SET enable_$_ = " . ($random->chance(25) ? 'off' : 'on') . ';' } @settings;
	push @chosen, map { "SET $_;" } grep { $random->chance(15) } 'work_mem = 64',
		'join_collapse_limit = 1',
		'from_collapse_limit = 1', 'geqo_threshold = 2', 'constraint_exclusion = on',
		'random_page_cost = 0.1', 'cpu_operator_cost = 0.1', 'hnswc.filtered_scan = force';
	push @chosen, 'SET plan_cache_mode = ' . $random->one_of('auto', 'force_generic_plan') . ';';
	# high costs instead of enable_seqscan = off, which would force index plans that are only a last
	# resort
	push @chosen, 'SET seq_page_cost = ' . $random->one_of(1, 1000, 1000, 1000) . ';';
	push @chosen, 'SET hnswc.adaptive_search = ' . $random->one_of('on', 'off', 'off') . ';';
	return join ' ', @chosen;
}

# Returns the statements that store the answers of a form of query number `n`. If it has parameters,
# it is prepared, and runs once for each. The last plan with indexes is stored as the form "plan".
sub statements
{
	my ($n, $query, $form) = @_;
	my $text = RandomQueries::expand($query->{text}, $form eq 'hidden');
	my @parameters = @{ $query->{parameters} };
	my @runs = @parameters ? map { "EXECUTE q($_)" } @parameters : $text;
	my @rows = map { "($n, '$form', $_, run(\$q\$$runs[$_]\$q\$))" } keys @runs;
	push @rows, "($n, 'plan', 0, run(\$q\$EXPLAIN (COSTS OFF) $runs[-1]\$q\$))" if $form eq 'index';
	# All forms need one kind of plan if their answers depend on it: only custom plans fold
	# `$1 + counted(0)` for a null, and the fault that the form "own" shows may be in only one kind.
	my $plan = $query->{settings} =~ /force_generic_plan/ ? 'generic' : 'custom';
	return join ";\n", $text =~ /secret|guard/ ? 'SET ROLE reader' : (),
		$text =~ /counted/ || $query->{has_own} ? "SET plan_cache_mode = force_${plan}_plan" : (),
		@parameters ? "PREPARE q(int) AS $text" : (),
		'INSERT INTO answer VALUES ' . join(', ', @rows), 'RESET ROLE', 'RESET ALL',
		'DEALLOCATE ALL', '';
}

# The queries take turns between hnswc alone, and another planner hook before and after it.
my @sessions = ('', other_planner_orders());

# Runs a batch of queries. Returns them, with the lines of each form and run.
sub run_batch
{
	my @scripts;
	my @asked;
	while (@asked < $batch_size)
	{
		my $query = $random->next_query;
		next if $query->{agree} eq 'skip';
		my $n = push @asked, $query;
		my $prepared = $random->chance(15)
			&& $query->{text} =~ s/(?<=target_\w)\(\d+\)|\(SELECT \d+ AS given\)/(\$1)/g;
		# the sixth run may make a generic plan, and the seventh reuses it
		$query->{parameters} = [ $prepared ? map { 1 + $random->below(20) } 1 .. 7 : () ];
		$query->{settings} = settings();
		# PostgreSQL 15's own partitionwise join can fail or be wrong if a sort key has columns of
		# several tables. The form "own" shows when that happens.
		$query->{has_own} =
			"$query->{settings} $query->{text}" =~ /wise_join = on.*JOIN part.*ORDER BY.*\(other/s;
		$scripts[ $n % @sessions ] .=
			  "$query->{settings}\n"
			. statements($n, $query, 'index')
			. "SET enable_indexscan = off;\n"
			. statements($n, $query, 'table')
			. statements($n, $query, 'hidden');
		$scripts[ $n % @sessions ] .=
			"$query->{settings} SET hnswc.rewrite = off;\n" . statements($n, $query, 'own')
			if $query->{has_own};
	}
	foreach my $options (@sessions)
	{
		local $ENV{PGOPTIONS} = $options;
		$node->safe_psql('postgres', shift @scripts);
	}

	# VACUUM removes the rows of changes that were rolled back, so that the tables stay small.
	my $answers = $node->safe_psql(
		'postgres',
		q{SELECT string_agg(concat_ws(chr(31), query, form, run, lines), chr(30)) FROM answer;
		TRUNCATE answer; VACUUM item});
	foreach my $line (split /\x1e/, $answers)
	{
		my ($n, $form, $run, $lines) = split /\x1f/, $line, -1;
		$asked[ $n - 1 ]{$form}[$run] = [ split /\n/, $lines ];
	}
	return @asked;
}

# Returns true if two results agree. Rows that are missing at the end must not have a distance.
sub agree
{
	my ($how, $got, $expected) = @_;
	return "@{[sort @$got]}" eq "@{[sort @$expected]}" if $how eq 'bag';
	return 1 if "@$got" eq "@$expected";
	return 0 if $how eq 'same' || @$got > @$expected;
	foreach my $i (0 .. $#$expected)
	{
		return 0
			if $i < @$got ? $got->[$i] ne $expected->[$i] : $expected->[$i] !~ /(,|\()(NaN)?\)$/;
	}
	return 1;
}

# Returns a description of the first wrong answer to a query, or nothing.
sub difference
{
	my ($query) = @_;
	foreach my $form ('index', 'table')
	{
		my $how = $query->{agree};
		$how = 'same' if $how eq 'prefix_last' || ($how eq 'prefix' && $form eq 'table');
		foreach my $run (keys @{ $query->{hidden} })
		{
			my ($got, $expected) = map { $query->{$_}[$run] } $form, 'hidden';
			next if agree($how, $got, $expected);
			next
				if $form eq 'index'
				&& $query->{own}
				&& !agree($how, $query->{own}[$run], $expected);
			return join "\n  ",
				"$query->{kind}, $form, by $how, run $run of (@{$query->{parameters}}):",
				$query->{settings}, RandomQueries::expand($query->{text}, 0),
				"got      @$got", "expected @$expected";
		}
	}
	return;
}

my ($compared, $by_index, $by_keys, $by_shards, $repeated, $failed) = (0) x 6;
my (%kind_by_index, %errors);
while ($compared < $queries)
{
	foreach my $query (run_batch())
	{
		my $plan = "@{$query->{plan}[0]}";
		$compared++;
		$by_index++, $kind_by_index{ $query->{kind} }++ if $plan =~ /Order By: /;
		$by_keys++ if $plan =~ /_(id_v|n_w|n_guard)_idx/;
		$by_shards++ if $plan =~ /Relations: Aggregate on \(spread/ && $query->{text} !~ /GROUP BY/;
		$repeated++ if @{ $query->{hidden} } > 1;
		$errors{$_} = $query->{text} foreach grep { /^ERROR/ } map { @$_ } @{ $query->{hidden} };
		my $difference = difference($query) or next;
		diag("query $compared, $difference") if ++$failed <= 10;
	}
}
report_counts(
	'random queries' => $compared,
	'random queries that use an index' => $by_index,
	'random queries that shards answer' => $by_shards,
	'random queries that run seven times' => $repeated);
is($failed, 0, "seed $seed: all results agree");
cmp_ok($by_index, '>', $queries / 4, "$by_index of $queries queries use an index");
cmp_ok($kind_by_index{$_}, '>', $queries / 100, "$kind_by_index{$_} $_ queries use an index")
	foreach qw(scored grouped similar composed correlated recursive);
cmp_ok($by_keys, '>', $queries / 50, "$by_keys queries use the key columns of ivfflat");
cmp_ok($by_shards, '>', $queries / 200, "shards answer $by_shards queries")
	unless beside_pgvector();
cmp_ok($repeated, '>', $queries / 50, "$repeated queries run seven times");
diag("$_: $errors{$_}") foreach sort keys %errors;
cmp_ok(scalar(keys %errors), '==', 0, 'no query raises an error');
done_testing();
