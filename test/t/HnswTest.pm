# Functions for all TAP tests: a cluster with the extension, test vectors, and recall compared with
# exact search.
package HnswTest;

use strict;
use warnings;
use Cwd;
use File::Basename;
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Exporter 'import';
our @EXPORT = qw(hnsw_node extension_from_script recall rows_match slow_vacuum widened
	scaled is_exhaustive test_seed report_counts other_planner_orders hold_lock beside_pgvector);

# The modules of PostgreSQL 15 stop their servers if a test dies, but not if a signal ends it.
$SIG{INT} = $SIG{TERM} = sub { die "interrupted\n" };

# Returns true if the test is for the extension hnswc_pgvector.
sub beside_pgvector
{
	return $ENV{HNSWC_PGVECTOR};
}
my $extension = beside_pgvector() ? 'hnswc_pgvector' : 'hnswc';

# A cluster whose statements get the names of hnswc_pgvector's access methods. To get pgvector's,
# put their names in double quotes.
@BesideCluster::ISA = ('PostgreSQL::Test::Cluster');

sub BesideCluster::psql
{
	my ($node, $database, $sql, @options) = @_;
	$sql = $sql =~ s/USING hnsw\b/USING hnswc/gr =~ s/USING ivfflat\b/USING hnswc_ivf/gr;
	return PostgreSQL::Test::Cluster::psql($node, $database, $sql, @options);
}

# Returns the number of rounds, seconds or cases of a random test, given that of make test.
sub scaled
{
	my ($count) = @_;
	return $count * ($ENV{HNSWC_SCALE} // 1);
}

# Returns true in runs that may take hours. They use large tables and all combinations of options.
sub is_exhaustive
{
	return scaled(1) >= 100;
}

# Without HNSWC_SEED, all tests have fixed seeds.
my $chosen_seed = $ENV{HNSWC_SEED};
Test::More::diag("HNSWC_SEED=$chosen_seed") if defined $chosen_seed;

# Seeds rand() and pgbench, and returns the seed: `fixed`, unless another one was chosen.
sub test_seed
{
	my ($fixed) = @_;
	my $seed = $ENV{PGBENCH_RANDOM_SEED} = $chosen_seed // $fixed;
	srand($seed);
	return $seed;
}

# After PostgreSQL's modules, whose temporary directories use an unknown number of random numbers.
INIT { test_seed(1); }

# Prints what a random test has done, given as NAME => NUMBER. test/tools/endurance collects these
# lines.
sub report_counts
{
	my (%counts) = @_;
	Test::More::diag(sprintf('count: %9d %s', $counts{$_}, $_)) foreach sort keys %counts;
	return;
}

my $functions = slurp_file(dirname(__FILE__) . '/../include/test_vector.sql') . q{
-- Returns n adjacent lexemes of the series w1, w2 and so on, with various frequencies and labels.
CREATE FUNCTION test_lexemes(seed int, n int) RETURNS tsvector LANGUAGE sql IMMUTABLE PARALLEL SAFE
RETURN (SELECT coalesce(string_agg('w' || seed % 97 + i || ':' || positions, ' '), '')::tsvector
	FROM generate_series(1, n) i,
		split_part('1 1,2 1B 1A,2,3C', ' ', 1 + (hashint8(seed * 65536::int8 + i) & 3)) positions);

-- The share of the k nearest rows by exact search that a search through the index finds.
CREATE FUNCTION test_recall(tbl text, op text, k int, queries int) RETURNS numeric
LANGUAGE plpgsql AS $$
DECLARE
	statement text := format('SELECT array_agg(d)
		FROM (SELECT v %s $1 AS d FROM %I ORDER BY v %1$s $1 LIMIT $2) s', op, tbl);
	dims int;
	query vector;
	exact float8[];
	found float8[];
	good int := 0;
	wanted int := 0;
BEGIN
	EXECUTE format('SELECT vector_dims(v) FROM %I LIMIT 1', tbl) INTO dims;
	FOR q IN 1..queries LOOP
		query := test_vector(1000000 + q, dims);
		PERFORM set_config('enable_indexscan', 'off', true),
			set_config('enable_seqscan', 'on', true);
		EXECUTE statement INTO exact USING query, k;
		PERFORM set_config('enable_indexscan', 'on', true),
			set_config('enable_seqscan', 'off', true);
		EXECUTE statement INTO found USING query, k;
		wanted := wanted + cardinality(exact);
		good := good + (SELECT count(*) FROM unnest(found) d
			WHERE d <= exact[cardinality(exact)] + 1e-6);
	END LOOP;
	RETURN round(good / wanted::numeric, 4);
END $$;

-- Rows that a scan of the whole index misses, and rows that it returns though it should not, or
-- twice.
CREATE FUNCTION test_difference(tbl text, op text, condition text DEFAULT 'true') RETURNS text
LANGUAGE plpgsql AS $$
DECLARE
	statement text;
	result text;
	dims int;
BEGIN
	EXECUTE format('SELECT vector_dims(v::vector) FROM %I LIMIT 1', tbl) INTO dims;
	PERFORM set_config('enable_indexscan', 'on', true), set_config('enable_seqscan', 'off', true),
		set_config('enable_sort', 'off', true);
	EXECUTE format('CREATE TEMP TABLE scanned AS SELECT id FROM %I WHERE %s ORDER BY v %s $1',
		tbl, condition, op) USING test_vector(0, dims);
	PERFORM set_config('enable_indexscan', 'off', true), set_config('enable_seqscan', 'on', true),
		set_config('enable_sort', 'on', true);
	EXECUTE format('SELECT format(''%%s missed, %%s too many, %%s twice'',
			(SELECT count(*) FROM (SELECT id FROM %I EXCEPT SELECT id FROM scanned) s),
			(SELECT count(*) FROM (SELECT id FROM scanned EXCEPT SELECT id FROM %1$I) s),
			(SELECT count(*) - count(DISTINCT id) FROM scanned))', tbl) INTO result;
	DROP TABLE scanned;
	RETURN result;
END $$;
};

# Returns a started cluster with the extension and the functions above. Settings that begin with --
# are arguments of initdb. shared_buffers is 1 MB unless it is set, so that pages are evicted all
# the time.
sub hnsw_node
{
	my ($name, @settings) = @_;
	my $node = PostgreSQL::Test::Cluster->new($name);
	my @extra = grep { /^--/ } @settings;
	@settings = grep { !/^--/ } @settings;
	$node->init(allows_streaming => 1, extra => \@extra);
	# with enable_seqscan or enable_sort = off, costs are high enough for JIT, which takes long
	$node->append_conf('postgresql.conf',
		join("\n", 'autovacuum = off', 'fsync = off', 'jit = off', @settings, ''));
	$node->append_conf('postgresql.conf', "hnswc.seed = $chosen_seed") if defined $chosen_seed;
	$node->start;
	$node->safe_psql('postgres', "CREATE EXTENSION $extension CASCADE; $functions");
	return beside_pgvector() ? bless($node, 'BesideCluster') : $node;
}

# Runs the script of an extension that is not installed, and adds the new objects to the extension
# "vector".
sub extension_from_script
{
	my ($node, $database, $schema, $version, $script) = @_;
	$node->safe_psql(
		$database, qq{
		CREATE SCHEMA IF NOT EXISTS $schema;
		SET search_path = $schema;
		CREATE TEMP TABLE before AS SELECT max(oid::int8) AS oid FROM (
			SELECT oid FROM pg_proc UNION SELECT oid FROM pg_type UNION SELECT oid
				FROM pg_am UNION SELECT oid FROM pg_cast) s;
		$script
		INSERT INTO pg_extension
			SELECT pg_nextoid('pg_extension', 'oid', 'pg_extension_oid_index'), 'vector', 10,
			'$schema'::regnamespace, true, '$version';
		INSERT INTO pg_depend SELECT c, o.oid, 0, 'pg_extension'::regclass, e.oid, 0, 'e'
			FROM pg_extension e, (
				SELECT 'pg_proc'::regclass, oid FROM pg_proc
				UNION ALL SELECT 'pg_operator'::regclass, oid FROM pg_operator
				UNION ALL SELECT 'pg_cast'::regclass, oid FROM pg_cast
				UNION ALL SELECT 'pg_opclass'::regclass, oid FROM pg_opclass
				UNION ALL SELECT 'pg_opfamily'::regclass, oid FROM pg_opfamily
				UNION ALL SELECT 'pg_am'::regclass, oid FROM pg_am) o (c, oid)
			WHERE e.extname = 'vector' AND o.oid::int8 > (SELECT oid FROM before);
		ALTER EXTENSION vector ADD TYPE vector;
		-- with its array type, where those are members: since 17
		ALTER EXTENSION vector ADD TYPE halfvec;
		ALTER EXTENSION vector ADD TYPE sparsevec;
	});
	return;
}

# Builds a file of the directory modules, and returns the path of its library.
sub build_module
{
	my ($name) = @_;
	my $library = PostgreSQL::Test::Utils::tempdir() . "/$name.so";
	my $here = dirname(__FILE__);
	my ($compiler, $headers) =
		map { (run_command([ $ENV{PG_CONFIG} // 'pg_config', $_ ]))[0] }
		qw(--cc --includedir-server);
	system_or_bail(
		split(' ', $compiler),
		qw(-shared -fPIC),
		"-I$headers", "-I$here/../../src", "$here/modules/$name.c", '-o', $library);
	return Cwd::abs_path($library);
}

# Leaves the prepared transaction "hold_lock", which has the lock of modules/hold_lock.c.
sub hold_lock
{
	my ($node, $index) = @_;
	return $node->safe_psql(
		'postgres', "BEGIN;
		CREATE FUNCTION hold_lock(regclass) RETURNS void
			AS '${\build_module('hold_lock')}' LANGUAGE C;
		SELECT hold_lock('$index'); PREPARE TRANSACTION 'hold_lock'");
}

# Returns values of PGOPTIONS that load modules/other_planner.c before and after hnswc.
sub other_planner_orders
{
	my $library = build_module('other_planner');
	return map { "-c session_preload_libraries=$_" } "$library,$extension", "$extension,$library";
}

# Returns SQL that repeats a vector of 16 dimensions to get 256, with which a graph has 1-bit codes.
sub widened
{
	my ($vector) = @_;
	return '(' . join(' || ', ($vector) x 16) . ')::vector(256)';
}

# Returns the recall of searches for ten rows. They are as narrow as possible unless `ef` is given,
# because wider ones find the neighbors of test_vector() even in a bad graph.
sub recall
{
	my ($node, $table, $operator, %options) = @_;
	my $ef = $options{ef} // 10;
	my $probes = $options{probes} // 0;
	my $queries = $options{queries} // 40;
	return $node->safe_psql(
		'postgres',
		"SET hnsw.ef_search = $ef; SET ivfflat.probes = $probes;
			SELECT test_recall('$table', '$operator', 10, $queries)"
	);
}

# Returns '0 missed, 0 too many, 0 twice' if a scan of the index returns exactly the table's rows.
# Dies if hnswc_check() finds corruption in an index of the table. `operator` may begin with a cast.
# An index with key columns needs a condition on them, which all rows pass.
sub rows_match
{
	my ($node, $table, $operator, $condition) = (@_, 'true');
	$node->safe_psql(
		'postgres',
		qq{SELECT hnswc_check(indexrelid, true) FROM pg_index JOIN pg_class c ON c.oid = indexrelid
		WHERE indrelid = '$table'::regclass AND indisvalid AND relam IN
			(SELECT oid FROM pg_am WHERE amname IN ('hnsw', 'ivfflat', 'inverted'))}
	);
	return $node->safe_psql('postgres',
		"SELECT test_difference('$table', '$operator', '$condition')");
}

# Starts a VACUUM that sleeps some milliseconds at each page. Returns the harness of IPC::Run.
sub slow_vacuum
{
	my ($node, $database, $table, $delay) = @_;
	my $vacuum = IPC::Run::start(
		[
			'psql', '-X',
			'-q', '-c',
			"SET vacuum_cost_delay = $delay", '-c',
			'SET vacuum_cost_limit = 1', '-c',
			'SET vacuum_cost_page_dirty = 0', '-c',
			"VACUUM $table", $node->connstr($database)
		],
		'>',
		'/dev/null',
		'2>',
		'/dev/null');
	$node->poll_query_until('postgres', 'SELECT EXISTS (SELECT FROM pg_stat_progress_vacuum)');
	return $vacuum;
}

1;
