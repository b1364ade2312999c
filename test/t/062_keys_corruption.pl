# Corrupted indexes with key columns. hnswc_check() reports the corruption. No statement crashes the
# server or returns rows of another key. Neither does a wrong entry of the row map lose a row.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswPages;
use HnswTest;
use PostgreSQL::Test::Utils;
use Test::More;

my ($ELEMENT, $UPPER, $KEY, $KEY_ROOT) =
	(HnswPages::ELEMENT, HnswPages::UPPER, HnswPages::KEY, HnswPages::KEY_ROOT);
my $LIVE = HnswPages::LIVE;
my $seed = test_seed(1);
my $copies = scaled(4);
my $server = hnsw_node(
	'keys_corruption',
	'restart_after_crash = off',
	'ignore_checksum_failure = on',
	'statement_timeout = 60s');

$server->safe_psql(
	'postgres', q{
	CREATE DATABASE good TEMPLATE postgres;
});
$server->safe_psql(
	'good', q{
	CREATE TABLE t (id int, tenant int, v vector(24));
	INSERT INTO t SELECT i, i % 9, test_vector(i, 24) FROM generate_series(1, 400) i;
	INSERT INTO t SELECT i, i % 150 + 10, test_vector(7, 24) FROM generate_series(401, 800) i;
	CREATE INDEX t_idx ON t USING hnsw (tenant, v vector_l2_ops)
		WITH (m = 4, ef_construction = 16);
	DELETE FROM t WHERE tenant % 5 = 0;
	VACUUM t;
	INSERT INTO t SELECT i, i % 9, test_vector(i, 24) FROM generate_series(801, 900) i;
	INSERT INTO t SELECT i, 7 + i % 2 FROM generate_series(901, 960) i;
	CREATE TABLE mapped (id int PRIMARY KEY, v vector(1));
	INSERT INTO mapped SELECT i, ARRAY[i] FROM generate_series(1, 1000) i;
	CREATE INDEX mapped_idx ON mapped USING hnsw (v vector_l2_ops);
	ANALYZE mapped;
	-- enough pages that VACUUM leaves a single dead row in the index
	CREATE TABLE sparse (tenant int, pad text, v vector(4))
		WITH (fillfactor = 10, autovacuum_enabled = off);
	CREATE INDEX sparse_idx ON sparse USING hnsw (tenant, v vector_l2_ops);
	INSERT INTO sparse (pad) SELECT repeat('x', 800) FROM generate_series(1, 200);
	BEGIN; INSERT INTO sparse (tenant, v) VALUES (1, '[1,2,3,4]'); ROLLBACK;
});
$server->safe_psql('postgres', 'CHECKPOINT');
my $path = $server->safe_psql('good', q{SELECT pg_relation_filepath('t_idx')});
my $good = slurp_file($server->data_dir . "/$path");

# The file that is being changed: a HnswPages.
my $file;

my $ncopies = 0;

# Creates a copy of the database, in which `corruption` has changed the file of an index. Returns
# its name.
sub corrupted
{
	my ($corruption, $index) = (@_, 't_idx');
	my $name = 'copy' . $ncopies++;
	my $strategy = $server->pg_version >= 15 ? 'STRATEGY file_copy' : '';
	$server->safe_psql('postgres', "CREATE DATABASE $name TEMPLATE good $strategy");
	my $relation = $server->safe_psql($name, "SELECT pg_relation_filepath('$index')");
	$file = HnswPages->new($server->data_dir . "/$relation");
	$corruption->();
	$file->write;
	return $name;
}

# Reads or writes a word of a slot.
sub word
{
	my ($node, $offset, $value) = @_;
	return $file->at($file->slot_offset($node) + $offset, 'L', $value);
}

# Returns the keys that have a graph.
sub keys_of
{
	return $file->nodes($KEY, $LIVE, sub { word($_[0], 0) != 0 });
}

sub keys_of_nulls
{
	return $file->nodes($KEY, $LIVE, sub { $file->slot($_[0], 'rows') == 1 });
}

sub list_of_nulls { return $file->slot((keys_of_nulls())[ $_[0] // 0 ], 'next'); }

# Reads or writes the key of a node.
sub key_of
{
	my ($node, @value) = @_;
	return $file->at($file->link_offset($node, 2 * $file->{m}), 'L', @value);
}

sub elements_of
{
	my ($key) = @_;
	return $file->nodes($ELEMENT, $LIVE, sub { key_of($_[0]) == $key });
}

# Returns the offset of the address that leads to a key.
sub way_to
{
	my ($key) = @_;
	my ($root) = $file->pages_of($KEY_ROOT);
	my @places = map { $root * 8192 + 24 + 4 * $_ } 0 .. 2039;
	foreach my $parent ($file->nodes($KEY, $LIVE))
	{
		push @places, map { $file->slot_offset($parent) + 20 + 4 * $_ } 0 .. 7;
	}
	return (grep { $file->at($_, 'L') == $key } @places)[0];
}

# A case has a name, the expected error as error_pattern() in HnswPages.pm describes it, and a
# function that changes $file.
my @cases;

sub add_case
{
	my ($name, $error, $change) = @_;
	push @cases, { name => $name, error => $error, change => $change };
	return;
}

add_case(
	'entry point of another graph',
	q{SLOT: The key's entry point is SLOT, which belongs to another key, at SLOT.},
	sub {
		my @keys = keys_of();
		word($keys[0], 0, word($keys[1], 0));
	});
add_case(
	'entry point that is free',
	q{SLOT: The key's entry point is SLOT, which is free.},
	sub {
		my ($key) = keys_of();
		word($key, 0, ($file->nodes($ELEMENT, HnswPages::FREE))[0]);
	});
add_case(
	'no entry point',
	'SLOT: The node is live, but its graph has no entry point.',
	sub { word((keys_of())[0], 0, 0) });
add_case(
	'newest element',
	'SLOT: The element is not in the list of its key at SLOT.',
	sub { word((keys_of())[0], 12, 0) });
add_case(
	'older element',
	'SLOT: The element is not in the list of its key at SLOT.',
	sub {
		$file->at($file->link_offset((elements_of((keys_of())[0]))[3], 2 * $file->{m} + 1), 'L', 0);
	});
add_case(
	'older element of another key',
	'BLOCK: The element in slot N belongs to the key at SLOT, '
		. 'but is in the list of the key at SLOT.',
	sub {
		my @keys = keys_of();
		$file->at($file->link_offset((elements_of($keys[0]))[3], 2 * $file->{m} + 1),
			'L', (elements_of($keys[1]))[0]);
	});
add_case(
	'circle of elements',
	'BLOCK: A chain of elements returns to slot N instead of ending.',
	sub {
		my $element = (elements_of((keys_of())[0]))[3];
		$file->at($file->link_offset($element, 2 * $file->{m} + 1), 'L', $element);
	});
add_case(
	'value',
	q{SLOT: A search for the key's value finds no key.},
	sub {
		my ($key) = keys_of();
		$file->at($file->slot_offset($key) + 52 + 1, 'L', 77777);
	});
add_case(
	'value of another key',
	q{SLOT: A search for the key's value finds another key, at SLOT.},
	sub {
		my @keys = keys_of();
		word($keys[0], 52 + 1, word($keys[1], 52 + 1));
	});
add_case(
	'value of other columns',
	q{SLOT: The key's value of 6 bytes does not match the types of the key columns.},
	sub { $file->at($file->slot_offset((keys_of())[0]) + 4, 'S', 6) });
add_case(
	'size',
	'SLOT: The key has 9999 bytes, but room for only N.',
	sub { $file->at($file->slot_offset((keys_of())[0]) + 4, 'S', 9999) });
add_case(
	'way',
	q{SLOT: A search for the key's value finds no key.},
	sub { $file->at(way_to((keys_of())[0]), 'L', 0) });
add_case(
	'way to a node',
	'BLOCK: The page is of kind "element", but must be of kind "key".',
	sub { $file->at(way_to((keys_of())[0]), 'L', ($file->nodes($ELEMENT, $LIVE))[0]) });
add_case(
	'circle',
	'SLOT: Child 0 of the key is the key itself.',
	sub {
		my ($key) = keys_of();
		word($key, 20 + 4 * $_, $key) foreach 0 .. 7;
	});
add_case(
	'key of a node',
	'BLOCK: The element in slot N belongs to the key at SLOT, '
		. 'but is in the list of the key at SLOT.',
	sub {
		my @keys = keys_of();
		key_of((elements_of($keys[0]))[1], $keys[1]);
	});
add_case(
	'key that is none',
	'BLOCK: The element in slot N belongs to the key at SLOT, '
		. 'but is in the list of the key at SLOT.',
	sub {
		my ($key) = keys_of();
		key_of((elements_of($key))[1], 0x7FFFFFFF);
	});
add_case(
	'link into another graph',
	'SLOT: A link leads to SLOT, which belongs to another key, at SLOT.',
	sub {
		my @keys = keys_of();
		$file->at($file->link_offset((elements_of($keys[0]))[1], 0),
			'L', (elements_of($keys[1]))[0]);
	});
add_case(
	'entry point of the meta page',
	'block 0: Field "entry" is N, but must be 0 in an index with key columns.',
	sub { $file->meta('entry', ($file->nodes($ELEMENT, $LIVE))[0]) });
add_case(
	'class of a key',
	'SLOT: The key has rows of class 3, but the last class is 2.',
	sub { $file->slot((keys_of_nulls())[0], 'rows', 3) });
add_case(
	'class of a list',
	'SLOT: The reference to the next duplicate list leads to SLOT, '
		. 'which has rows of another class.',
	sub { $file->slot(list_of_nulls(), 'rows', 2) });
add_case(
	'entry point of null vectors',
	'SLOT: The key is for rows without a vector, but has an entry point.',
	sub { word((keys_of_nulls())[0], 0, word((keys_of())[0], 0)) });
add_case(
	'lost null vectors',
	'SLOT: The duplicate list is not on the chain of its key at SLOT.',
	sub { $file->slot((keys_of_nulls())[0], 'next', 0) });
add_case(
	'way to null vectors',
	q{SLOT: A search for the key's value finds no key.},
	sub { $file->at(way_to((keys_of_nulls())[0]), 'L', 0) });
add_case(
	'a null vector is missing',
	'does not have row ROW of table "t"',
	sub { $file->slot(list_of_nulls(), 'count', 1) });
add_case(
	'null vectors of two keys exchanged',
	'SLOT: The key differs from that of row ROW.',
	sub {
		my @offsets = map { $file->row_offset(list_of_nulls($_), 0) } 0, 1;
		my @tids = map { $file->at($_, 'a6') } @offsets;
		$file->at($offsets[$_], 'a6', $tids[ 1 - $_ ]) foreach 0, 1;
	});
add_case(
	'null vectors stored as zero',
	'SLOT: The vector differs from that of row ROW.',
	sub {
		my ($key) = keys_of_nulls();
		for (my $node = $key; $node != 0; $node = $file->slot($node, 'next'))
		{
			$file->slot($node, 'rows', 2);
		}
	});

foreach my $case (@cases)
{
	my $name = corrupted($case->{change});
	my ($status, $out, $errors) =
		$server->psql($name, "\\set VERBOSITY verbose\nSELECT hnswc_check('t_idx', true)");
	like($errors, HnswPages::error_pattern('t_idx', $case->{error}), $case->{name});
	$server->safe_psql('postgres', "DROP DATABASE $name");
}

# Inserts check the keys that they read, too.
foreach my $case ([ 4, 'S', 9999, qr/The key has 9999 bytes/ ],
	[ 8, 'C', 99, qr/The key has state 99/ ])
{
	my ($offset, $type, $value, $error) = @$case;
	my $name = corrupted(
		sub { $file->at($file->slot_offset($_) + $offset, $type, $value) foreach keys_of(); });
	like(($server->psql($name, 'INSERT INTO t SELECT 0, 1, test_vector(0, 24)'))[2],
		$error, "an insert with $value at offset $offset of its key");
}

# Two elements of different keys have the same vector, and exchange their rows.
my $exchanged = corrupted(
	sub {
		my %by_code;
		foreach my $element ($file->nodes($ELEMENT, $LIVE))
		{
			my $code = substr($file->{bytes}, $file->code_offset($element), $file->{code_size});
			push @{ $by_code{$code} }, $element;
		}
		my ($equal) = grep { @$_ > 1 } values %by_code;
		my @tids = map { $file->slot($_, 'tid') } @$equal;
		$file->slot($equal->[$_], 'tid', $tids[ 1 - $_ ]) foreach 0, 1;
	});
my (undef, undef, $stderr) =
	$server->psql($exchanged, "\\set VERBOSITY verbose\nSELECT hnswc_check('t_idx', true)");
like(
	$stderr,
	HnswPages::error_pattern('t_idx', 'SLOT: The key differs from that of row ROW.'),
	'rows of two keys exchanged');
is( $server->safe_psql(
		'good', q{SELECT details['elements']::int > 100
	FROM hnswc_check('t_idx', true)}),
	't',
	'the original index has no corruption');

# Changes that are not corruption: estimated numbers, and the traces of a crash
my $name = corrupted(
	sub {
		word($_, 16, 1) foreach keys_of();
		$file->at($file->link_offset($_, 0), 'L', 0) foreach $file->nodes($ELEMENT, $LIVE);
	});
is( $server->safe_psql(
		$name, q{
		SET enable_seqscan = off;
		SET enable_sort = off;
		SELECT count(*) FROM (SELECT FROM t WHERE tenant = 1 ORDER BY v <-> test_vector(3, 24)) s}),
	$server->safe_psql('good', 'SELECT count(*) FROM t WHERE tenant + 0 = 1'),
	'all rows are found, whatever the count of a key says and links lead to');

$name = corrupted(
	sub {
		my @elements = $file->nodes($ELEMENT, $LIVE);
		$file->at($file->link_offset($elements[$_], 0), 'L', $elements[ $_ - 1 ])
			foreach keys @elements;
	});
is($server->safe_psql($name, 'SET enable_sort = off;' . strange_rows('tenant = 1', 10)),
	'', 'links into other graphs: no row of another key is returned');

# The entries of the first two rows of the table lead to the element of the third.
$name = corrupted(
	sub {
		my $entries = $file->meta('map_root') * 8192 + 24;
		$file->at($entries + 4 * $_, 'L', $file->at($entries + 8, 'L')) foreach 0, 1;
	},
	'mapped_idx');
is( $server->safe_psql(
		$name, q{SET hnswc.filtered_scan = force;
		SELECT id FROM mapped WHERE id <= 50 ORDER BY v <-> '[2000]' LIMIT 50}),
	join("\n", reverse 1 .. 50),
	'rows whose entries in the row map lead elsewhere are read from the table');

$name = corrupted(
	sub { $file->slot($_, 'generation', 65535) foreach $file->nodes($ELEMENT, HnswPages::FREE); });
$server->safe_psql($name, 'SELECT txid_current()');
$server->safe_psql($name,
	'INSERT INTO t SELECT i, i % 9, test_vector(i, 24) FROM generate_series(1001, 1200) i');
is($server->safe_psql($name, q{SELECT count(*) FROM hnswc_check('t_idx', true)}),
	'1', 'slots that were reused 65,535 times keep no old links');

$name = corrupted(sub { word($_, 0, 0) foreach keys_of(); }, 'sparse_idx');
$server->safe_psql($name, 'VACUUM sparse');
$server->safe_psql($name, 'SELECT txid_current()');
$server->safe_psql($name,
	q{INSERT INTO sparse (tenant, v) SELECT i, '[1,2,3,5]' FROM generate_series(2, 4) i});
is($server->safe_psql($name, q{SELECT details['elements'] FROM hnswc_check('sparse_idx', true)}),
	'4', 'a crash before a key got its entry point: the key is not used for another value');

srand($seed);

sub pick { return $_[ int(rand(@_)) ]; }

sub pick_word
{
	return pick(
		0, 1, int(rand($file->blocks)),
		0x7FFFFFFF, 0xFFFFFFFF,
		int(rand($file->blocks * $file->{slots_per_page})),
		int(rand(2**32)));
}

# Makes one change: to an address in the root page, a key, a node's key or a link, or to the kind of
# a whole page.
sub change
{
	my $r = rand();
	my $key = pick(keys_of(), keys_of_nulls());
	my $element = pick($file->nodes($ELEMENT, $LIVE));
	if ($r < 0.15)
	{
		my ($root) = $file->pages_of($KEY_ROOT);
		$file->at($root * 8192 + 24 + 4 * int(rand(2040)), 'L', pick_word()) foreach 1 .. 200;
	}
	elsif ($r < 0.5) { $file->at($file->slot_offset($key) + 4 * int(rand(15)), 'L', pick_word()); }
	elsif ($r < 0.6) { key_of($element, pick($key, pick_word())); }
	elsif ($r < 0.75)
	{
		$file->at($file->link_offset($element, int(rand(4))),
			'L', pick(pick($file->nodes($ELEMENT, $LIVE)), pick_word()));
	}
	elsif ($r < 0.85) { $file->at(24 + 4 * int(rand(44)), 'L', pick_word()); }
	else
	{
		my ($from, $to) = map { int(rand($file->blocks)) } 1 .. 2;
		substr($file->{bytes}, $to * 8192, 8192) = substr($good, $from * 8192, 8192);
	}
	return;
}

# Returns a query for rows that a search returns although they do not satisfy its condition.
sub strange_rows
{
	my ($condition, $limit) = @_;
	return qq{
		SELECT 'strange'
		FROM (SELECT tenant FROM t WHERE $condition
			ORDER BY v <-> test_vector(3, 24) LIMIT $limit) s
		WHERE NOT ($condition);};
}

my $statements = join(
	"\n", 'SET enable_seqscan = off; SET enable_sort = off;',
	(map { strange_rows("tenant = $_", 50) } 1, 7, 42, 12345),
	strange_rows('tenant IN (1, 2, 3, 8)', 500), q{
	INSERT INTO t VALUES (2000, 7, NULL);
	UPDATE t SET id = -id WHERE tenant = 2;
	INSERT INTO t SELECT i, i % 40, test_vector(i, 24) FROM generate_series(2001, 2080) i;
	DELETE FROM t WHERE tenant IN (1, 8, 17);
	VACUUM t;
	INSERT INTO t SELECT i, i % 40 + 3000, test_vector(i, 24) FROM generate_series(3001, 3040) i;
	SELECT hnswc_check('t_idx', true);
	SELECT hnswc_prewarm('t_idx', 'nodes');
	SELECT hnswc_stats('t_idx');});
my %errors;
foreach my $n (1 .. $copies)
{
	my $name = corrupted(\&change);
	my ($status, $out, $errors) = $server->psql($name, "\\set VERBOSITY sqlstate\n$statements");
	my @bad = grep { !/XX002|57014|XX001|53100|54000/ } $errors =~ /ERROR:\s+(\w{5})/g;
	$errors{$_}++ foreach $errors =~ /ERROR:\s+(\w{5})/g;
	ok($out !~ /strange/ && !@bad && $errors !~ /terminat|closed|FATAL|PANIC/,
		"seed $seed, copy $n")
		or diag("$out\n$errors");
	last unless $server->psql('postgres', 'SELECT 1', stdout => \my $one) == 0;
	$server->safe_psql('postgres', "DROP DATABASE $name");
}
report_counts('corrupted index files with key columns' => $copies);
is($server->safe_psql('postgres', 'SELECT 1'), '1', 'the server is still running');
note(join(', ', map { "$_ $errors{$_}" } sort keys %errors));

done_testing();
