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
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use RandomQueries;
use Test::More;

my $seed = test_seed(1);
my $batch_size = 1000;
my $queries = scaled($batch_size);
my $random = RandomQueries->new($seed);
my $node = hnsw_node('main', 'max_parallel_workers_per_gather = 0', 'shared_buffers = 64MB');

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
		CREATE INDEX ON item USING hnsw (h halfvec_l2_ops) WITH (bits = 32);
		CREATE INDEX ON item USING hnsw (s sparsevec_l2_ops);
		CREATE INDEX ON item USING hnsw (b bit_hamming_ops);
		CREATE INDEX ON item USING hnsw (b bit_jaccard_ops); CREATE INDEX ON item (kind);
		CREATE INDEX item_some ON item USING hnsw (v vector_l2_ops) WITH (bits = 32)
			WHERE kind < 3;"
		: '';
	$node->safe_psql('postgres',
		"CREATE INDEX ON $table USING hnsw (v vector_l2_ops) WITH (bits = 32); $and_ip");
}
foreach my $column (qw(v u h s b))
{
	my %types = (v => 'vector', u => 'vector', h => 'halfvec', s => 'sparsevec', b => 'bit');
	$node->safe_psql(
		'postgres',
		"CREATE FUNCTION target_$column(i int) RETURNS $types{$column} LANGUAGE sql STABLE COST 1
			AS \$\$ SELECT $column FROM target WHERE id = i \$\$"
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
	CREATE INDEX ON guarded USING hnsw (kind, v vector_l1_ops) INCLUDE (n) WHERE id % 2 = 1;
	CREATE INDEX ON guarded USING ivfflat (v vector_ip_ops) WITH (lists = 1) WHERE guard(id, true);
	CREATE INDEX ON guarded USING hnsw ((guard(id, v)::vector($dims)) vector_l2_ops)
		WITH (bits = 8, rerank = table);
	CREATE INDEX ON guarded USING hnsw ((guard(id, v)::vector($dims)) vector_l1_ops)
		WHERE id % 2 = 1;
	CREATE INDEX ON guarded (kind);
	CREATE INDEX ON guarded (n) WHERE id % 2 = 1;
	ALTER TABLE guarded ENABLE ROW LEVEL SECURITY;
	CREATE POLICY odd ON guarded USING (id % 2 = 1);
	CREATE VIEW barrier WITH (security_barrier) AS SELECT * FROM guarded WHERE id % 2 = 1;
	CREATE VIEW sorted_barrier WITH (security_barrier) AS SELECT * FROM guarded WHERE id % 2 <> 0
		ORDER BY guard(id, v)::vector($dims) <-> number(7), id LIMIT 30;
});
# Runs a query and rolls back its changes. Returns the rows or the error; with `plan`, also whether
# an hnsw index is scanned.
$node->safe_psql(
	'postgres', q{
	CREATE TABLE answer (query int, form text, plan boolean, lines text, PRIMARY KEY (query, form));
	CREATE FUNCTION run(query text, OUT lines text) LANGUAGE plpgsql AS $$
	DECLARE
		line record;
		answer text[] := '{}';
	BEGIN
		FOR line IN EXECUTE query LOOP
			answer := answer || line::text;
		END LOOP;
		RAISE SQLSTATE 'ZZ000' USING MESSAGE = array_to_string(answer, chr(10));
	EXCEPTION WHEN OTHERS OR assert_failure THEN
		lines := CASE WHEN SQLSTATE = 'ZZ000' THEN SQLERRM ELSE 'ERROR ' || SQLERRM END;
	END $$;
	CREATE FUNCTION is_by_index(query text) RETURNS boolean LANGUAGE plpgsql AS $$
	DECLARE
		line text;
	BEGIN
		FOR line IN EXECUTE 'EXPLAIN (COSTS OFF) ' || query LOOP
			IF line ~ 'Order By: ' THEN
				RETURN true;
			END IF;
		END LOOP;
		RETURN false;
	EXCEPTION WHEN OTHERS THEN
		RETURN NULL;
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
	my @settings = (
		'enable_hashjoin', 'enable_mergejoin',
		'enable_bitmapscan', 'enable_material',
		'enable_incremental_sort');
	my @chosen = map { "SET $_ = " . ($random->chance(25) ? 'off' : 'on') . ';' } @settings;
	# high costs instead of enable_seqscan = off, which would force index plans that are only a last
	# resort
	push @chosen, 'SET seq_page_cost = ' . $random->one_of(1, 1000, 1000, 1000) . ';';
	push @chosen, 'SET hnswc.adaptive_search = ' . $random->one_of('on', 'off', 'off') . ';';
	return join ' ', @chosen;
}

# Returns the statements for a query. It may be prepared, and executed with another parameter first.
sub statements
{
	my ($n, $text, $form, $prepared, $role, $explain) = @_;
	my $run = $text;
	my @before = ("SET ROLE $role");
	if ($prepared)
	{
		push @before, "PREPARE q$n(int) AS $text", 'SET plan_cache_mode = force_generic_plan',
			"SELECT run('EXECUTE q$n(17)')";
		$run = "EXECUTE q$n(3)";
	}
	my $plan = $explain ? "is_by_index(\$q\$$run\$q\$)" : 'NULL';
	return join ";\n", @before,
		"INSERT INTO answer SELECT $n, '$form', $plan, run(\$q\$$run\$q\$)", 'RESET ROLE',
		'RESET plan_cache_mode', $prepared ? "DEALLOCATE q$n" : (), '';
}

# The queries take turns between hnswc alone, and another planner hook before and after it.
my @sessions = ('', other_planner_orders());

# Runs a batch of queries. Returns them, with the `plan` and the lines of each form.
sub run_batch
{
	my $exact = "SET hnsw.ef_search = 1000; SET hnswc.leaves = 10000;\n";
	my @scripts = ($exact) x @sessions;
	my @asked;
	while (@asked < $batch_size)
	{
		my $query = $random->next_query;
		next if $query->{agree} eq 'skip';
		my $n = push @asked, $query;
		my $prepared =
			$random->chance(25) && $query->{text} =~ s/target_(\w)\(\d+\)/target_$1(\$1)/g;
		my $role = $query->{text} =~ /secret|guard/ ? 'reader' : 'postgres';
		my ($shown, $hidden) = map { RandomQueries::expand($query->{text}, $_) } 0, 1;
		$scripts[ $n % @sessions ] .=
			  settings() . "\n"
			. statements($n, $shown, 'index', $prepared, $role, 1)
			. "RESET ALL;\n${exact}SET enable_indexscan = off;\n"
			. statements($n, $shown, 'table', $prepared, $role, 0)
			. "RESET enable_indexscan;\n"
			. statements($n, $hidden, 'hidden', $prepared, $role, 0);
	}
	foreach my $options (@sessions)
	{
		local $ENV{PGOPTIONS} = $options;
		$node->safe_psql('postgres', shift @scripts);
	}

	# VACUUM removes the rows of changes that were rolled back, so that the tables stay small.
	my $answers = $node->safe_psql(
		'postgres',
		q{SELECT string_agg(query || chr(31) || form || chr(31) || coalesce(plan::text, '')
			|| chr(31) || lines, chr(30)) FROM answer;
		TRUNCATE answer; VACUUM item});
	foreach my $line (split /\x1e/, $answers)
	{
		my ($n, $form, $plan, $lines) = split /\x1f/, $line, -1;
		$asked[ $n - 1 ]{$form} = [ split /\n/, $lines ];
		$asked[ $n - 1 ]{plan} = $plan if $form eq 'index';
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

my ($compared, $by_index, $failed) = (0, 0, 0);
my (%kind_by_index, %errors);
while ($compared < $queries)
{
	foreach my $query (run_batch())
	{
		$compared++;
		my $how = $query->{agree} eq 'prefix_last' ? 'same' : $query->{agree};
		$by_index++, $kind_by_index{ $query->{kind} }++ if $query->{plan} eq 'true';
		$errors{ $query->{hidden}[0] } = $query->{text} if ($query->{hidden}[0] // '') =~ /^ERROR/;
		foreach my $form ('index', 'table')
		{
			next
				if agree($form eq 'table' && $how eq 'prefix' ? 'same' : $how,
				$query->{$form}, $query->{hidden});
			$failed++;
			diag(     "query $compared, $query->{kind}, $form, by $query->{agree}: "
					. RandomQueries::expand($query->{text}, 0)
					. "\n  got      @{$query->{$form}}\n  expected @{$query->{hidden}}")
				if $failed <= 10;
		}
	}
}
report_counts('random queries' => $compared, 'random queries that use an index' => $by_index);
is($failed, 0, "seed $seed: all results agree");
cmp_ok($by_index, '>', $queries / 4, "$by_index of $queries queries use an index");
cmp_ok($kind_by_index{$_}, '>', $queries / 100, "$kind_by_index{$_} $_ queries use an index")
	foreach qw(scored grouped similar);
diag("$_: $errors{$_}") foreach sort keys %errors;
cmp_ok(scalar(keys %errors), '==', 0, 'no query raises an error');
done_testing();
