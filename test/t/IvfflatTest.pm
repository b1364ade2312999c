# Functions for the TAP tests of ivfflat.
package IvfflatTest;

use strict;
use warnings;
use Exporter 'import';
use HnswTest;
use PostgreSQL::Test::Utils;
use Test::More;
our @EXPORT = qw(ivfflat_node is_sound leaves_of run_load);

my $functions = q{
-- Returns a point of the unit square. It is much faster than test_vector().
CREATE FUNCTION test_point(i int) RETURNS vector LANGUAGE sql IMMUTABLE PARALLEL SAFE
	RETURN ARRAY[hashint4(i) / 2 ^ 32 + 0.5, hashint4(-i) / 2 ^ 32 + 0.5]::vector;

-- Compares searches of the index TABLE_idx with exact ones. `element` is its column or expression.
-- The queries are rows of the table. All rows that pass the condition are read for the first one.
CREATE FUNCTION test_search(tbl text, element text, op text, nqueries int,
	condition text DEFAULT 'true', OUT recall numeric, OUT faults text) LANGUAGE plpgsql AS $$
DECLARE
	nearest text := format('SELECT array_agg(id), array_agg(d) FROM (SELECT id, %1$s %2$s $1 AS d
		FROM %3$I WHERE %4$s ORDER BY 2 LIMIT $2) s WHERE d IS NOT NULL',
		element, op, tbl, condition);
	query record;
	exact float8[];
	found float8[];
	exact_ids int[];
	found_ids int[];
	size int := 1e9;
	good int := 0;
	wanted int := 0;
BEGIN
	FOR query IN EXECUTE format('SELECT %1$s AS v FROM %2$I WHERE id IN (SELECT id FROM %2$I
		WHERE %1$s IS NOT NULL ORDER BY hashint4(id) LIMIT $1 + 1)', element, tbl) USING nqueries
	LOOP
		PERFORM set_config('enable_indexscan', 'off', true),
			set_config('enable_seqscan', 'on', true);
		EXECUTE nearest INTO exact_ids, exact USING query.v, size;
		PERFORM set_config('enable_indexscan', 'on', true),
			set_config('enable_seqscan', 'off', true);
		EXECUTE nearest INTO found_ids, found USING query.v, size;
		SELECT concat(faults, CASE
			WHEN NOT EXISTS (SELECT FROM hnswc_last_scan() WHERE index::text = tbl || '_idx'
				-- beyond these magnitudes, a scan continues in the table
				AND (strategy = 'lists' OR EXISTS (SELECT FROM unnest(exact) d
					WHERE d <> 0 AND abs(d) NOT BETWEEN 1e-15 AND 1e15))) THEN 'no search; '
			WHEN cardinality(found) IS DISTINCT FROM cardinality(exact)
				THEN format('%s rows, not %s; ', cardinality(found), cardinality(exact))
			WHEN (SELECT count(DISTINCT id) FROM unnest(found_ids) id) < cardinality(found)
				THEN 'a row twice; '
			WHEN size > 10 AND EXISTS (SELECT unnest(exact_ids) EXCEPT SELECT unnest(found_ids))
				THEN 'other rows; '
			WHEN found <> ARRAY(SELECT unnest(found) ORDER BY 1) THEN 'out of order; ' END)
			INTO faults;
		IF size = 10 THEN
			wanted := wanted + cardinality(exact);
			good := good + (SELECT count(*) FROM unnest(found) d
				WHERE d <= exact[cardinality(exact)]);
		END IF;
		size := 10;
	END LOOP;
	recall := round(good / nullif(wanted, 0)::numeric, 3);
END $$;
};

# Like hnsw_node(), with the functions above.
sub ivfflat_node
{
	my $node = hnsw_node(@_, 'work_mem = 32MB');
	$node->safe_psql('postgres', $functions);
	return $node;
}

# Tests that the index TABLE_idx is not corrupted, that a scan returns each row once and in order,
# and that searches have a recall. Returns the recall. `where` is the condition of the searches.
sub is_sound
{
	my ($node, $table, $name, %options) = @_;
	my %defaults = (element => 'v', op => '<->', where => 'true', recall => 0.95, queries => 10);
	my %with = (%defaults, set => '', %options);
	my ($recall, $faults) = split /\|/, $node->safe_psql(
		'postgres', qq{
		SELECT FROM hnswc_check('${table}_idx', true);
		$with{set};
		SELECT * FROM test_search('$table', \$\$$with{element}\$\$, '$with{op}', $with{queries},
			\$\$$with{where}\$\$)}
	) =~ s/^\n//r, -1;
	local $Test::Builder::Level = $Test::Builder::Level + 1;
	ok($faults eq '' && $recall >= $with{recall}, "$name: ${faults}recall $recall");
	return $recall;
}

# Returns the number of leaves of the index TABLE_idx.
sub leaves_of
{
	my ($node, $table) = @_;
	return $node->safe_psql(
		'postgres',
		"SELECT coalesce(details['nodes'][1]::int, jsonb_array_length(details['nodes']))
			FROM hnswc_stats('${table}_idx', true)");
}

sub script
{
	my ($text) = @_;
	my $file = PostgreSQL::Test::Utils::tempdir() . '/script.sql';
	append_to_file($file, $text);
	return $file;
}

# Repeats each script in a session of its own for some seconds. Returns their errors.
sub run_load
{
	my ($node, $seconds, @scripts) = @_;
	my @errors = ('') x @scripts;
	my @sessions = map {
		IPC::Run::start(
			[
				'pgbench', '-n', '-T', $seconds, '--random-seed', int(rand(1e9)), '-f',
				script($scripts[$_]),
				$node->connstr('postgres')
			],
			'>',
			'/dev/null',
			'2>',
			\$errors[$_])
	} 0 .. $#scripts;
	IPC::Run::finish($_) foreach @sessions;
	return join('', grep { !/setting random seed/ } map { split /^/ } @errors);
}

1;
