# An ivfflat index on arrays of vectors stays sound during concurrent changes and after a crash, and
# hnswc_check() finds a vector that is missing or has the wrong position.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswPages;
use HnswTest;
use PostgreSQL::Test::Utils;
use Test::More;

my $node = hnsw_node('arrays', 'ignore_checksum_failure = on', 'shared_buffers = 32MB');

sub sql { return $node->safe_psql('postgres', $_[0]); }

# A text has 5 to 24 of 500 words, whose vectors vary a little. Long ones are in the TOAST table.
sql(q{CREATE TABLE word AS SELECT i, l2_normalize(test_vector(i, 64)) AS v
		FROM generate_series(0, 499) i;
	CREATE UNIQUE INDEX ON word (i);
	CREATE FUNCTION text_of(n int) RETURNS halfvec[] LANGUAGE sql STABLE AS $$
		SELECT array_agg(l2_normalize(v + v + v + (SELECT v FROM word WHERE i = n % 500))::halfvec)
		FROM generate_series(1, 5 + n % 20) j JOIN word ON i = abs(hashint4(n * 32 + j)) % 500 $$;
	CREATE TABLE t (id serial, v halfvec(64)[]);
	INSERT INTO t (v) SELECT text_of(i) FROM generate_series(1, 2000) i;
	SET min_parallel_table_scan_size = 0;
	CREATE INDEX t_idx ON t USING ivfflat (v)});

# The number of rows that a scan of the whole index does not return exactly once.
my $wrong_rows = q{SELECT count(*) FROM t FULL JOIN (SELECT id, count(*) FROM (SELECT id FROM t
		ORDER BY max_sim(v, text_of(1)) DESC LIMIT 100000) s GROUP BY id) s USING (id)
	WHERE count IS DISTINCT FROM 1 OR t.id IS NULL};

sub is_sound
{
	my ($name) = @_;
	local $Test::Builder::Level = $Test::Builder::Level + 1;
	is(sql("SET enable_sort = off; $wrong_rows"), 0, "$name: a scan returns each row once");
	is( sql(q{VACUUM (INDEX_CLEANUP on) t;
			SELECT index_rows - (SELECT sum(cardinality(v)) FROM t)
				FROM hnswc_check('t_idx', true)}),
		0,
		"$name: the index has each vector once");
	cmp_ok(
		sql(q{SELECT recall FROM hnswc_recall('t_idx', beam_widths => '{20}',
			queries => ARRAY(SELECT ROW(text_of(i)) FROM generate_series(100001, 100020) i))}),
		'>=',
		0.97,
		"$name: recall with the default number of leaves");
	return;
}

is_sound('after a parallel build');

### Scans during inserts, splits, merges and VACUUM

my $scripts = PostgreSQL::Test::Utils::tempdir;
append_to_file(
	"$scripts/write", q{\set n random(1, 100000)
	INSERT INTO t (v) SELECT text_of((:n + i) * 500 + i % 3) FROM generate_series(1, 30) i;
	DELETE FROM t WHERE id < (SELECT max(id) - 2000 FROM t)});
append_to_file("$scripts/vacuum", 'VACUUM t');
append_to_file("$scripts/scan",
	"SET enable_sort = off; SELECT 1 / (count = 0)::int FROM ($wrong_rows) s");
append_to_file("$scripts/check", q{SELECT hnswc_check('t_idx', true)});
$node->command_ok(
	[
		'pgbench', '-n', '-c3', '-t', scaled(25), '--random-seed', test_seed(1),
		(map { ('-f', "$scripts/$_") } 'write@6', 'vacuum@1', 'scan@3', 'check@1'), 'postgres'
	],
	'concurrent scans return each row once');
is_sound('after concurrent changes');

### A crash in the middle of a row

my $before = sql(q{SELECT index_rows FROM hnswc_check('t_idx')});
my $insert = IPC::Run::start(
	[
		'psql', '-X', '-d', $node->connstr('postgres'),
		'-c', q{INSERT INTO t (v) SELECT array_agg(v::halfvec) FROM word, generate_series(1, 120)}
	],
	'>&',
	'/dev/null');
my $added = "SELECT index_rows - $before FROM hnswc_check('t_idx')";
$node->poll_query_until('postgres', "SELECT ($added) > 1000") or die 'the insert does not start';
sql('SELECT pg_switch_wal()');
$node->stop('immediate');
$insert->finish;
$node->start;
cmp_ok(sql($added), '>', 0, 'the index has vectors of the interrupted row');
sql('DELETE FROM t WHERE cardinality(v) > 100');
is_sound('after a crash');

### Corruption

# Each case changes the target of a row's second vector, or clears its bit.
my @cases = (
	[ sub { $_[0]->segment($_[1], 'live', pack('a96', "\x05")) }, 'does not have vector 2 of row' ],
	[ sub { $_[0]->at($_[2] + 6, 'S', 0) }, 'is also stored at block' ],
	[ sub { $_[0]->at($_[2] + 6, 'S', 7) }, 'has vector 8 of row \(0,1\), which has only 3' ]);
foreach my $i (0 .. $#cases)
{
	push @{ $cases[$i] }, sql(
		qq{CREATE TABLE c$i (v vector(2)[]); CREATE INDEX c${i}_idx ON c$i USING ivfflat (v);
		INSERT INTO c$i VALUES ('{"[1,0]","[0,1]","[1,1]"}');
		SELECT pg_relation_filepath('c${i}_idx')});
}
$node->stop;
foreach my $case (@cases)
{
	my $file = HnswPages->new($node->data_dir . "/$case->[2]");
	my $target = index($file->{bytes}, pack('S8', 0, 0, 1, 1, 0, 0, 1, 2));
	die 'the targets are not found' if $target < 0;
	$case->[0]->($file, $file->meta('root'), $target);
	$file->write;
}
$node->start;
like(($node->psql('postgres', "SELECT hnswc_check('c${_}_idx', true)"))[2],
	qr/$cases[$_][1]/, "the check reports: $cases[$_][1]")
	foreach 0 .. $#cases;

done_testing();
