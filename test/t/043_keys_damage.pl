# Corrupted indexes with key columns. hnsw_check() reports the corruption. No statement crashes the server or returns rows of
# another key. HNSWC_SEED repeats a run, and HNSWC_DAMAGE_COPIES changes its length.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswPages;
use HnswTest;
use PostgreSQL::Test::Utils;
use Test::More;

my ($ELEMENT, $UPPER, $KEY, $KEY_ROOT) = (HnswPages::ELEMENT, HnswPages::UPPER, HnswPages::KEY, HnswPages::KEY_ROOT);
my $LIVE = HnswPages::LIVE;
my $seed = test_seed(1);
my $copies = $ENV{HNSWC_DAMAGE_COPIES} // (is_long() ? 300 : 12);
my $node = hnsw_node('keys_damage', 'restart_after_crash = off', 'ignore_checksum_failure = on', 'statement_timeout = 60s');

$node->safe_psql('postgres', q{
	CREATE DATABASE good TEMPLATE postgres;
});
$node->safe_psql('good', q{
	CREATE TABLE t (id int, tenant int, v vector(24));
	INSERT INTO t SELECT i, i % 9, test_vector(i, 24) FROM generate_series(1, 400) i;
	INSERT INTO t SELECT i, i % 150 + 10, test_vector(7, 24) FROM generate_series(401, 800) i;
	CREATE INDEX t_idx ON t USING hnsw (tenant, v vector_l2_ops) WITH (m = 4, ef_construction = 16, row_map = off);
	DELETE FROM t WHERE tenant % 5 = 0;
	VACUUM t;
	INSERT INTO t SELECT i, i % 9, test_vector(i, 24) FROM generate_series(801, 900) i;
	-- enough pages that VACUUM leaves a single dead row in the index
	CREATE TABLE sparse (tenant int, pad text, v vector(4)) WITH (fillfactor = 10, autovacuum_enabled = off);
	CREATE INDEX sparse_idx ON sparse USING hnsw (tenant, v vector_l2_ops);
	INSERT INTO sparse (pad) SELECT repeat('x', 800) FROM generate_series(1, 200);
	BEGIN; INSERT INTO sparse (tenant, v) VALUES (1, '[1,2,3,4]'); ROLLBACK;
});
$node->safe_psql('postgres', 'CHECKPOINT');
my $path = $node->safe_psql('good', q{SELECT pg_relation_filepath('t_idx')});
my $good = slurp_file($node->data_dir . "/$path");

# Creates a copy of the database with an index file that `corruption` has changed.
my $ncopies = 0;
sub corrupted
{
	my ($corruption, $index) = (@_, 't_idx');
	my $name = 'copy' . $ncopies++;
	my $strategy = $node->pg_version >= 15 ? 'STRATEGY file_copy' : '';
	$node->safe_psql('postgres', "CREATE DATABASE $name TEMPLATE good $strategy");
	my $file = HnswPages->new($node->data_dir . '/' . $node->safe_psql($name, "SELECT pg_relation_filepath('$index')"));
	$corruption->($file);
	$file->write;
	return $name;
}

sub word { my ($file, $node, $offset, $value) = @_; return $file->at($file->slot_offset($node) + $offset, 'L', $value); }
# keys with a graph, and the key of a node
sub keys_of { my ($file) = @_; return $file->nodes($KEY, $LIVE, sub { word($file, $_[0], 0) != 0 }); }
sub key_of { my ($file, $node, @value) = @_; return $file->at($file->link_offset($node, 2 * $file->{m}), 'L', @value); }
sub elements_of { my ($file, $key) = @_; return $file->nodes($ELEMENT, $LIVE, sub { key_of($file, $_[0]) == $key }); }
# the offset of the address that leads to a key
sub way_to
{
	my ($file, $key) = @_;
	my ($root) = $file->pages_of($KEY_ROOT);
	my @places = ((map { $root * 8192 + 24 + 4 * $_ } 0 .. 2039), map { my $n = $_; map { $file->slot_offset($n) + 20 + 4 * $_ } 0 .. 7 } $file->nodes($KEY, $LIVE));
	return (grep { $file->at($_, 'L') == $key } @places)[0];
}

my @cases = (
	[ 'entry point of another graph', sub { my $f = shift; my @k = keys_of($f); word($f, $k[0], 0, word($f, $k[1], 0)) }, q{SLOT: The key's entry point is SLOT, which belongs to another key, at SLOT.} ],
	[ 'entry point that is free', sub { my $f = shift; my ($k) = keys_of($f); word($f, $k, 0, ($f->nodes($ELEMENT, HnswPages::FREE))[0]) }, q{SLOT: The key's entry point is SLOT, which is free.} ],
	[ 'no entry point', sub { my $f = shift; word($f, (keys_of($f))[0], 0, 0) }, 'SLOT: The node is live, but its graph has no entry point.' ],
	[ 'newest element', sub { my $f = shift; word($f, (keys_of($f))[0], 12, 0) }, 'SLOT: The element is not in the list of its key at SLOT.' ],
	[ 'older element', sub { my $f = shift; $f->at($f->link_offset((elements_of($f, (keys_of($f))[0]))[3], 2 * $f->{m} + 1), 'L', 0) }, 'SLOT: The element is not in the list of its key at SLOT.' ],
	[ 'older element of another key', sub { my $f = shift; my @k = keys_of($f); $f->at($f->link_offset((elements_of($f, $k[0]))[3], 2 * $f->{m} + 1), 'L', (elements_of($f, $k[1]))[0]) }, 'BLOCK: The element in slot N belongs to the key at SLOT, but is in the list of the key at SLOT.' ],
	[ 'circle of elements', sub { my $f = shift; my $e = (elements_of($f, (keys_of($f))[0]))[3]; $f->at($f->link_offset($e, 2 * $f->{m} + 1), 'L', $e) }, 'BLOCK: A chain of elements returns to slot N instead of ending.' ],
	[ 'value', sub { my $f = shift; my ($k) = keys_of($f); $f->at($f->slot_offset($k) + 52 + 1, 'L', 77777) }, q{SLOT: A search for the key's value finds no key.} ],
	[ 'value of another key', sub { my $f = shift; my @k = keys_of($f); word($f, $k[0], 52 + 1, word($f, $k[1], 52 + 1)) }, q{SLOT: A search for the key's value finds another key, at SLOT.} ],
	[ 'value of other columns', sub { my $f = shift; $f->at($f->slot_offset((keys_of($f))[0]) + 4, 'S', 6) }, q{SLOT: The key's value of 6 bytes does not match the types of the key columns.} ],
	[ 'size', sub { my $f = shift; $f->at($f->slot_offset((keys_of($f))[0]) + 4, 'S', 9999) }, 'SLOT: The key has 9999 bytes, but room for only N.' ],
	[ 'way', sub { my $f = shift; $f->at(way_to($f, (keys_of($f))[0]), 'L', 0) }, q{SLOT: A search for the key's value finds no key.} ],
	[ 'way to a node', sub { my $f = shift; $f->at(way_to($f, (keys_of($f))[0]), 'L', ($f->nodes($ELEMENT, $LIVE))[0]) }, 'BLOCK: The page is of kind "element", but must be of kind "key".' ],
	[ 'circle', sub { my $f = shift; my ($k) = keys_of($f); word($f, $k, 20 + 4 * $_, $k) foreach 0 .. 7 }, 'SLOT: Child 0 of the key is the key itself.' ],
	[ 'key of a node', sub { my $f = shift; my @k = keys_of($f); key_of($f, (elements_of($f, $k[0]))[1], $k[1]) }, 'BLOCK: The element in slot N belongs to the key at SLOT, but is in the list of the key at SLOT.' ],
	[ 'key that is none', sub { my $f = shift; my ($k) = keys_of($f); key_of($f, (elements_of($f, $k))[1], 0x7FFFFFFF) }, 'BLOCK: The element in slot N belongs to the key at SLOT, but is in the list of the key at SLOT.' ],
	[ 'link into another graph', sub { my $f = shift; my @k = keys_of($f); $f->at($f->link_offset((elements_of($f, $k[0]))[1], 0), 'L', (elements_of($f, $k[1]))[0]) }, 'SLOT: A link leads to SLOT, which belongs to another key, at SLOT.' ],
	[ 'entry point of the meta page', sub { my $f = shift; $f->meta('entry', ($f->nodes($ELEMENT, $LIVE))[0]) }, 'block 0: Field "entry" is N, but must be 0 in an index with key columns.' ],
);
foreach my $case (@cases)
{
	my ($what, $corruption, $error) = @$case;
	my $name = corrupted($corruption);
	my ($status, $out, $errors) = $node->psql($name, "\\set VERBOSITY verbose\nSELECT hnsw_check('t_idx')");
	like($errors, HnswPages::error_pattern('t_idx', $error), $what);
	$node->safe_psql('postgres', "DROP DATABASE $name");
}

# Two elements of different keys have the same vector, and exchange their rows.
my $exchanged = corrupted(
	sub {
		my $f = shift;
		my %by_code;
		push @{ $by_code{ substr($f->{bytes}, $f->code_offset($_), $f->{code_size}) } }, $_ foreach $f->nodes($ELEMENT, $LIVE);
		my ($equal) = grep { @$_ > 1 } values %by_code;
		my @tids = map { $f->slot($_, 'tid') } @$equal;
		$f->slot($equal->[$_], 'tid', $tids[ 1 - $_ ]) foreach 0, 1;
	});
like(($node->psql($exchanged, "\\set VERBOSITY verbose\nSELECT hnsw_check('t_idx', true)"))[2], HnswPages::error_pattern('t_idx', 'SLOT: The key differs from that of row ROW.'), 'rows of two keys exchanged');
is($node->safe_psql('good', q{SELECT elements > 100 FROM hnsw_check('t_idx', true)}), 't', 'the original index has no corruption');

# Changes that are not corruption: estimated numbers, and the traces of a crash
my $name = corrupted(sub {
	my $f = shift;
	word($f, $_, 16, 1) foreach keys_of($f);
	$f->at($f->link_offset($_, 0), 'L', 0) foreach $f->nodes($ELEMENT, $LIVE);
});
is($node->safe_psql($name, q{SET enable_seqscan = off; SET enable_sort = off; SELECT count(*) FROM (SELECT FROM t WHERE tenant = 1 ORDER BY v <-> test_vector(3, 24)) s}),
	$node->safe_psql('good', 'SELECT count(*) FROM t WHERE tenant + 0 = 1'), 'all rows are found, whatever the count of a key says and links lead to');
$name = corrupted(sub { my $f = shift; $f->slot($_, 'generation', 65535) foreach $f->nodes($ELEMENT, HnswPages::FREE); });
$node->safe_psql($name, 'SELECT txid_current()');
$node->safe_psql($name, 'INSERT INTO t SELECT i, i % 9, test_vector(i, 24) FROM generate_series(1001, 1200) i');
is($node->safe_psql($name, q{SELECT count(*) FROM hnsw_check('t_idx', true)}), '1', 'slots that were reused 65,535 times keep no old links');
$name = corrupted(sub { my $f = shift; word($f, $_, 0, 0) foreach keys_of($f); }, 'sparse_idx');
$node->safe_psql($name, 'VACUUM sparse');
$node->safe_psql($name, 'SELECT txid_current()');
$node->safe_psql($name, q{INSERT INTO sparse (tenant, v) SELECT i, '[1,2,3,5]' FROM generate_series(2, 4) i});
is($node->safe_psql($name, q{SELECT elements FROM hnsw_check('sparse_idx', true)}), '4', 'a crash before a key got its entry point: the key is not used for another value');

srand($seed);

sub pick { return $_[ int(rand(@_)) ]; }
sub pick_word
{
	my ($file) = @_;
	return pick(0, 1, int(rand($file->blocks)), 0x7FFFFFFF, 0xFFFFFFFF, int(rand($file->blocks * $file->{slots_per_page})), int(rand(2**32)));
}

# Makes one change: to an address in the root page, a key, a node's key or a link, or to the kind of a whole page.
sub change
{
	my ($file) = @_;
	my $r = rand();
	my $key = pick(keys_of($file));
	my $element = pick($file->nodes($ELEMENT, $LIVE));
	if ($r < 0.15) { my ($root) = $file->pages_of($KEY_ROOT); $file->at($root * 8192 + 24 + 4 * int(rand(2040)), 'L', pick_word($file)) foreach 1 .. 200; }
	elsif ($r < 0.5) { $file->at($file->slot_offset($key) + 4 * int(rand(15)), 'L', pick_word($file)); }
	elsif ($r < 0.6) { key_of($file, $element, pick($key, pick_word($file))); }
	elsif ($r < 0.75) { $file->at($file->link_offset($element, int(rand(4))), 'L', pick(pick($file->nodes($ELEMENT, $LIVE)), pick_word($file))); }
	elsif ($r < 0.85) { $file->at(24 + 4 * int(rand(44)), 'L', pick_word($file)); }
	else { my ($from, $to) = map { int(rand($file->blocks)) } 1 .. 2; substr($file->{bytes}, $to * 8192, 8192) = substr($good, $from * 8192, 8192); }
	return;
}

my $statements = join("\n", q{SET enable_seqscan = off; SET enable_sort = off;},
	(map { "SELECT 'strange' FROM (SELECT tenant FROM t WHERE tenant = $_ ORDER BY v <-> test_vector(3, 24) LIMIT 50) s WHERE tenant <> $_;" } 1, 7, 42, 12345),
	q{SELECT 'strange' FROM (SELECT tenant FROM t WHERE tenant IN (1, 2, 3) ORDER BY v <-> test_vector(3, 24) LIMIT 500) s WHERE tenant NOT IN (1, 2, 3);},
	q{INSERT INTO t SELECT i, i % 40, test_vector(i, 24) FROM generate_series(2001, 2080) i;}, q{DELETE FROM t WHERE tenant IN (1, 17);}, q{VACUUM t;},
	q{INSERT INTO t SELECT i, i % 40 + 3000, test_vector(i, 24) FROM generate_series(3001, 3040) i;}, q{SELECT hnsw_check('t_idx', true);},
	q{SELECT hnsw_prewarm('t_idx', 'nodes');}, q{SELECT hnsw_stats('t_idx');});
my %errors;
foreach my $n (1 .. $copies)
{
	my $name = corrupted(\&change);
	my ($status, $out, $errors) = $node->psql($name, "\\set VERBOSITY sqlstate\n$statements");
	my @bad = grep { !/XX002|57014|XX001|53100|54000/ } $errors =~ /ERROR:\s+(\w{5})/g;
	$errors{$_}++ foreach $errors =~ /ERROR:\s+(\w{5})/g;
	ok($out !~ /strange/ && !@bad && $errors !~ /terminat|closed|FATAL|PANIC/, "seed $seed, copy $n") or diag("$out\n$errors");
	last unless $node->psql('postgres', 'SELECT 1', stdout => \my $one) == 0;
	$node->safe_psql('postgres', "DROP DATABASE $name");
}
is($node->safe_psql('postgres', 'SELECT 1'), '1', 'the server is still running');
note(join(', ', map { "$_ $errors{$_}" } sort keys %errors));

done_testing();
