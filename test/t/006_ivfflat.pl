# ivfflat: recall of every operator class, for every way of building and extending an index,
# compared with exact search. Rows that are inserted during deletes and VACUUM are found once, and
# missing parts of a list are reported.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswPages;
use HnswTest;
use PostgreSQL::Test::Utils;
use Test::More;

my $rows = is_exhaustive() ? 50000 : 5000;
my $node = hnsw_node(
	'ivfflat',
	'ignore_checksum_failure = on',
	"min_parallel_table_scan_size = '64kB'",
	"maintenance_work_mem = '64MB'");
my $all_once = '0 missed, 0 too many, 0 twice';

# By type: the expression that converts a vector to it. By metric: the operator.
my %types = (
	vector => 'v',
	halfvec => 'v::halfvec(48)',
	int8vec => '(v * array_fill(30, ARRAY[48])::vector)::int8vec(48)',
	bit => 'binary_quantize(v)::bit(48)');
my %operators = (l2 => '<->', ip => '<#>', cosine => '<=>', hamming => '<~>');

$node->safe_psql(
	'postgres', qq{
	CREATE TABLE t (id int, v vector(48));
	INSERT INTO t SELECT i, test_vector(i, 48) FROM generate_series(1, $rows) i;
	CREATE TABLE grown (LIKE t);
	-- the share of the ten nearest by an expression that is found, with all others but the index's
	-- plans disabled
	CREATE FUNCTION expression_recall(tbl text, expression text, op text) RETURNS numeric
		LANGUAGE plpgsql AS \$\$
	DECLARE
		statement text := format('SELECT array_agg(d)
			FROM (SELECT %1\$s %2\$s (SELECT %1\$s FROM (SELECT test_vector(\$1, 48) AS v) q) AS d
			FROM %3\$I ORDER BY 1 LIMIT 10) s', expression, op, tbl);
		exact float8[];
		found float8[];
		good int := 0;
	BEGIN
		FOR q IN 1000001 .. 1000040 LOOP
			PERFORM set_config('enable_indexscan', 'off', true),
				set_config('enable_seqscan', 'on', true);
			EXECUTE statement INTO exact USING q;
			PERFORM set_config('enable_indexscan', 'on', true),
				set_config('enable_seqscan', 'off', true);
			EXECUTE statement INTO found USING q;
			good := good + (SELECT count(*) FROM unnest(found) d WHERE d <= exact[10] + 1e-6);
		END LOOP;
		RETURN good / 400.0;
	END \$\$;
});

sub check
{
	my ($table, $type, $metric, $how) = @_;
	my $found = $node->safe_psql(
		'postgres',
		"SET ivfflat.probes = 10;
			SELECT expression_recall('$table', '$types{$type}', '$operators{$metric}')"
	);
	cmp_ok($found, '>=', 0.95, "$type, $metric, $how: recall $found");
	is(rows_match($node, $table, $operators{$metric}),
		$all_once, "$type, $metric, $how: all rows once")
		if $type eq 'vector';
}

sub pages_of_grown
{
	my $path =
		$node->safe_psql('postgres', q{CHECKPOINT; SELECT pg_relation_filepath('grown_idx')});
	return HnswPages->new($node->data_dir . "/$path");
}

sub lists_of_grown { return pages_of_grown()->meta('nlists'); }

sub parameters_of_grown
{
	return scalar(my @blocks = pages_of_grown()->pages_of(HnswPages::PARAMS));
}

foreach my $case (
	[qw(vector l2)], [qw(vector ip)], [qw(vector cosine)], [qw(halfvec l2)],
	[qw(halfvec ip)], [qw(halfvec cosine)], [qw(int8vec l2)], [qw(int8vec ip)],
	[qw(int8vec cosine)], [qw(bit hamming)])
{
	my ($type, $metric) = @$case;
	my $on = "USING ivfflat (($types{$type}) ${type}_${metric}_ops) WITH (lists = 40)";

	foreach my $workers (0, 2)
	{
		# an index on an expression is built without workers
		next if $workers > 0 && $type ne 'vector';
		$node->safe_psql('postgres',
			"SET max_parallel_maintenance_workers = $workers; CREATE INDEX t_idx ON t $on");
		check('t', $type, $metric, "built by $workers workers");
		$node->safe_psql('postgres', 'DROP INDEX t_idx');
	}
	$node->safe_psql(
		'postgres', qq{
		TRUNCATE grown;
		INSERT INTO grown SELECT * FROM t LIMIT 500;
		CREATE INDEX grown_idx ON grown $on;
		INSERT INTO grown SELECT * FROM t OFFSET 500;
	});
	check('grown', $type, $metric, 'grown');
	$node->safe_psql('postgres', 'DROP INDEX grown_idx');
}

# An index on an empty table has one list, which contains all later rows, until VACUUM makes more
# lists.
$node->safe_psql(
	'postgres', q{
	TRUNCATE grown;
	SET client_min_messages = error;
	CREATE INDEX grown_idx ON grown USING ivfflat (v vector_l2_ops);
	INSERT INTO grown SELECT * FROM t;
});
is(recall($node, 'grown', '<->'), '1.0000', 'an index created on an empty table finds all rows');
is(lists_of_grown(), 1, 'it has one list');

# A scan that has begun before reads the former lists to their end, while their successors are
# already replaced.
my $cursor = $node->background_psql('postgres');
my $visible = $node->safe_psql('postgres', 'SELECT count(*) FROM grown');
$cursor->query_safe(
	q{BEGIN; SET enable_seqscan = off;
	DECLARE c CURSOR FOR SELECT id FROM grown ORDER BY v <-> test_vector(1, 48) LIMIT 1000000;});
my @fetched = split /\n/, $cursor->query_safe('FETCH 10 FROM c');
$node->safe_psql('postgres', 'VACUUM grown');
cmp_ok(lists_of_grown(), '>', 90, 'VACUUM makes about 100 lists');
$node->safe_psql('postgres',
	'INSERT INTO grown SELECT id + 100000, v FROM t; INSERT INTO grown SELECT id + 200000, v FROM t'
);
$node->safe_psql('postgres', 'VACUUM grown') foreach 1 .. 2;
push @fetched, split /\n/, $cursor->query_safe('FETCH ALL FROM c');
$cursor->quit;
my %fetched = map { $_ => 1 } @fetched;
is( scalar(@fetched) . ' rows, ' . keys(%fetched) . ' different',
	"$visible rows, $visible different",
	'a cursor that was open during VACUUM returns all rows');
check('grown', 'vector', 'l2', 'created empty, then vacuumed');

# The pages of former lists are reused, so an index stops growing if its table does.
my @sizes;
foreach my $i (1 .. 6)
{
	# the new rows are near each other, so that one list becomes much longer than the others
	$node->safe_psql(
		'postgres', qq{DELETE FROM grown; VACUUM grown;
		INSERT INTO grown SELECT n, (SELECT array_agg($i * (d % $i) + 0.1 * x)
			FROM unnest(v::real[]) WITH ORDINALITY u(x, d))::vector(48)
			FROM (SELECT id AS n, v FROM t) s;});
	$node->safe_psql('postgres', 'SELECT pg_current_xact_id(); VACUUM grown');
	push @sizes, $node->safe_psql('postgres', q{SELECT pg_relation_size('grown_idx')});
}
cmp_ok($sizes[5], '<', 1.5 * $sizes[2], "size after each replacement of all rows: @sizes");
is(rows_match($node, 'grown', '<->'),
	$all_once, 'after all rows were replaced six times: all rows once');

# Most vectors are equal: there are not more lists than different vectors.
$node->safe_psql('postgres', $_)
	foreach 'DELETE FROM grown',
	'INSERT INTO grown SELECT id, test_vector(least(id, 20), 48) FROM t', 'VACUUM grown';
cmp_ok(lists_of_grown(), '<=', 20, 'lists of 20 different vectors');
is(rows_match($node, 'grown', '<->'), $all_once, 'equal vectors: all rows once');

# New lists use the parameter pages of former ones, also if they need fewer of them.
my @parameters;
foreach my $lists ((300, 200, 100) x 4)
{
	$node->safe_psql('postgres', $_)
		foreach "ALTER INDEX grown_idx SET (lists = $lists)", 'DELETE FROM grown',
		'INSERT INTO grown SELECT * FROM t LIMIT 1200', 'VACUUM grown';
	push @parameters, parameters_of_grown();
}
is($parameters[11], $parameters[5],
	"parameter pages after each replacement of the lists: @parameters");
$node->safe_psql('postgres', 'ALTER INDEX grown_idx RESET (lists)');

# The server stops while VACUUM makes new lists.
foreach my $wait (0.02, 0.05, 0.1, 0.2)
{
	$node->safe_psql('postgres', q{TRUNCATE grown; INSERT INTO grown SELECT * FROM t});
	my $vacuum = IPC::Run::start([ 'psql', '-X', '-c', 'VACUUM grown', $node->connstr('postgres') ],
		'>', '/dev/null', '2>', '/dev/null');
	select undef, undef, undef, $wait;
	$node->stop('immediate');
	IPC::Run::finish($vacuum);
	$node->start;
	is(rows_match($node, 'grown', '<->'),
		$all_once, "after a crash $wait s after the start of VACUUM: all rows once");
	$node->safe_psql('postgres', 'VACUUM grown');
	cmp_ok(lists_of_grown(), '>', 90, 'the next VACUUM creates the lists');
	is(rows_match($node, 'grown', '<->'), $all_once, 'after this VACUUM: all rows once');
}

# VACUUM is canceled after it has copied a part of the elements. The next one clears the pages of
# the copies, while a scan of filtered rows is open, to which the row map leads.
$node->safe_psql(
	'postgres', q{
	TRUNCATE grown;
	INSERT INTO grown SELECT * FROM t;
	CREATE INDEX grown_id ON grown (id);
	ALTER INDEX grown_idx SET (lists = 40);
	ANALYZE grown});
leave_lists_unfinished($node, 'postgres', 'grown');
my $parameters = parameters_of_grown();
$cursor = $node->background_psql('postgres');
$cursor->query_safe(
	q{BEGIN; SET enable_seqscan = off; SET enable_sort = off;
	DECLARE c CURSOR FOR SELECT id FROM grown WHERE id <= 100 ORDER BY v <-> test_vector(1, 48);});
@fetched = split /\n/, $cursor->query_safe('FETCH 1 FROM c');
$node->safe_psql('postgres', 'VACUUM grown');
push @fetched, split /\n/, $cursor->query_safe('FETCH ALL FROM c');
$cursor->quit;
is(parameters_of_grown(), $parameters,
	'the next VACUUM uses the parameter pages of unfinished lists');
$node->safe_psql('postgres', 'ALTER INDEX grown_idx RESET (lists)');
is( join(' ', sort { $a <=> $b } @fetched),
	join(' ', 1 .. 100),
	'a scan that is open when unfinished lists are removed');

# Other rows take the place of the copies that a canceled VACUUM has made. The row map still leads
# there, which is no corruption.
$node->safe_psql('postgres', q{TRUNCATE grown; INSERT INTO grown SELECT * FROM t});
leave_lists_unfinished($node, 'postgres', 'grown');
$node->safe_psql('postgres', $_)
	foreach 'DELETE FROM grown WHERE id > 500', 'VACUUM grown',
	'INSERT INTO grown SELECT id + 100000, v FROM t';
is(rows_match($node, 'grown', '<->'),
	$all_once, 'rows in the place of unfinished lists: all rows once');

# Inserts do not wait while VACUUM reads the whole index.
$node->safe_psql('postgres', q{TRUNCATE grown; INSERT INTO grown SELECT * FROM t});
my $slow = slow_vacuum($node, 'postgres', 'grown', 15);
my $errors = '';
my $id = 100000;
do
{
	my $err;
	$id++;
	$node->psql(
		'postgres',
		"SET lock_timeout = '600ms'; INSERT INTO grown SELECT $id, v FROM t LIMIT 1",
		stderr => \$err);
	$errors .= $err;
} while ($node->safe_psql('postgres', 'SELECT count(*) FROM pg_stat_progress_vacuum'));
IPC::Run::finish($slow);
is($errors, '', 'inserts during a slow VACUUM do not wait long');
cmp_ok(lists_of_grown(), '>', 90, 'which makes new lists');
is(rows_match($node, 'grown', '<->'), $all_once, 'all rows once');

# Other sessions insert and delete rows during VACUUM, which makes new lists several times, since
# the table is empty at first.
$node->safe_psql('postgres', 'TRUNCATE grown; CREATE SEQUENCE ids START 1000000');
my $load = PostgreSQL::Test::Utils::tempdir() . '/load.sql';
append_to_file(
	$load, q{
\set i random(1, 1000000)
INSERT INTO grown SELECT nextval('ids'), test_vector(:i + n, 48) FROM generate_series(1, 5) n;
DELETE FROM grown WHERE id = (SELECT id FROM grown ORDER BY v <-> test_vector(:i, 48) LIMIT 1);
});
my $clients = IPC::Run::start(
	[
		'pgbench', '-n', '-c', '4', '-T', is_exhaustive() ? 60 : 4,
		'-f', $load, $node->connstr('postgres')
	],
	'>',
	'/dev/null',
	'2>',
	'/dev/null');
foreach my $i (1 .. 10)
{
	$node->safe_psql('postgres', 'VACUUM grown');
	select undef, undef, undef, 0.3;
}
ok(IPC::Run::finish($clients), 'the clients got no errors');
is(rows_match($node, 'grown', '<->'),
	$all_once, 'after inserts and deletes during VACUUM: all rows once');

# Corruption of the lists: each case raises an error that names the block.
$node->safe_psql(
	'postgres', q{
	CREATE TABLE small AS SELECT * FROM t LIMIT 3000;
	CREATE INDEX small_idx ON small USING ivfflat (v vector_l2_ops) WITH (lists = 4)});
my $file = $node->data_dir . '/'
	. $node->safe_psql('postgres', "SELECT pg_relation_filepath('small_idx')");
$node->stop;
my $good = HnswPages->new($file);
my ($heads) = $good->pages_of(HnswPages::LISTS);
my ($first) = $good->pages_of(HnswPages::ELEMENT);
my $list_head = HnswPages::HEADER + HnswPages::BLOCK * $heads + 8;
my $clusters = HnswPages::HEADER + HnswPages::BLOCK + 8 + 4 * 48;
my %corruption = (
	'a list begins beyond the file' => sub { $_[0]->at($list_head, 'L', 100000); },
	'a list begins on a page of another kind' => sub { $_[0]->at($list_head, 'L', $heads); },
	'a list leads into itself' => sub { $_[0]->page($first, 'next_page', $first); },
	'a page belongs to another list' =>
		sub { $_[0]->page($first, 'list', 1 + $_[0]->page($first, 'list')); },
	'the clusters contradict themselves' => sub { $_[0]->at($clusters + 8, 'L', 7); });
foreach my $what (sort keys %corruption)
{
	my $bad = HnswPages->new($file);
	my $err;
	$corruption{$what}->($bad);
	$bad->write;
	$node->start;
	$node->psql(
		'postgres',
		q{SET statement_timeout = '20s'; SET enable_seqscan = off; SET ivfflat.probes = 10;
		SELECT count(*) FROM (SELECT id FROM small ORDER BY v <-> test_vector(1, 48) LIMIT 10) s;},
		stderr => \$err);
	like($err, qr/index "small_idx" is corrupted at block \d+\nDETAIL:  /, $what);
	$node->stop;
	$good->write;
}

done_testing();
