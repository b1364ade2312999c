# Each kind of corruption of an ivfflat index raises an error that names it: in hnswc_check(), and
# in the statements that depend on the corrupted part. 060_corruption.pl has random changes.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswPages;
use HnswTest;
use IvfflatTest;
use Test::More;

my $node = ivfflat_node('corruption', 'ignore_checksum_failure = on', 'shared_buffers = 16MB');

# The index has a root, leaves with several segments, and free segments.
$node->safe_psql(
	'postgres', q{
	CREATE TABLE original (id int, v vector(2));
	CREATE INDEX original_idx ON original USING ivfflat (v) INCLUDE (id) WITH (rerank = index);
	INSERT INTO original VALUES (0, NULL);
	INSERT INTO original SELECT i, test_point(i) FROM generate_series(1, 1900) i;
	INSERT INTO original SELECT -i, test_point(i) * '[0.1,0.1]' FROM generate_series(1, 150) i;
	CHECKPOINT});

sub path_of
{
	my ($index) = @_;
	return $node->data_dir . '/'
		. $node->safe_psql('postgres', "SELECT pg_relation_filepath('$index')");
}

# The file that is being changed.
my $file = HnswPages->new(path_of('original_idx'));
# The size of its keys.
my $key_size = 0;

use constant STREAM => HnswPages::BLOCK - HnswPages::HEADER - 8;

# Reads or writes a value at an offset of a segment's stream. It must not cross the end of a page.
sub stream
{
	my ($block, $offset, @rest) = @_;
	return $file->at(
		($block + int($offset / STREAM)) * HnswPages::BLOCK + HnswPages::HEADER + $offset % STREAM,
		@rest);
}

# Returns the offsets of the parts of a segment's stream, as in src/ivf/ivf_format.h. Vectors are
# padded to 32 dimensions, and have codes of 8 bits.
sub layout
{
	my ($block) = @_;
	my $class = $file->segment($block, 'size_class');
	my $pages = $class < 3 ? $class + 1 : (4 + ($class - 3) % 4) << int(($class - 3) / 4);
	my $bound = $key_size > 0 ? $key_size + 6 : 0;
	my ($included, $key, $target, $vector) =
		$file->segment($block, 'level') > 0
		? (0, $bound, 8, 0)
		: (5, $key_size, 6, $file->{vector_size});
	my $has_codes = $key_size == 0 || $vector > 0;
	for (my $slots = 768;; $slots--)
	{
		my $nblocks = int(($slots + 31) / 32);
		my %at = (bound => 224 + $has_codes * 32 * 4);
		$at{codes} = $at{bound} + $bound;
		$at{adds} = $at{codes} + 32 * 4;
		$at{included} = $at{codes} + $has_codes * $nblocks * 32 * (4 + 8);
		$at{keys} = $at{included} + $nblocks * 32 * $included;
		$at{targets} = 24 * int(($at{keys} + $slots * $key + 23) / 24);
		$at{further} = $at{targets} + $slots * $target;
		$at{vectors} = $at{further} + $has_codes * $slots * (8 + 4 * 7);
		return \%at if $at{vectors} + $slots * $vector <= $pages * STREAM;
	}
}

# Reads or writes a value in a part of a segment: part(BLOCK, PART, OFFSET, TYPE [, VALUE]).
sub part
{
	my ($block, $part, $offset, @rest) = @_;
	return stream($block, layout($block)->{$part} + $offset, @rest);
}

sub live_slots
{
	my ($block) = @_;
	my $live = $file->segment($block, 'live');
	return grep { vec($live, $_, 1) } 0 .. 767;
}

my $root = $file->meta('root');
my @slots = live_slots($root);
my @leaves = map { part($root, 'targets', 8 * $_, 'L') } @slots;
my ($leaf) = grep { $file->segment($_, 'next') != 0 } @leaves;
my ($other) = grep { $_ != $leaf } @leaves;
my $second = $file->segment($leaf, 'next');
my ($free_class) = grep { $file->meta_of_kind('free', $_) != 0 } 0 .. 47;
my $free = $file->meta_of_kind('free', $free_class);
ok($leaf && $other && $free, 'the index has all kinds of segment')
	or BAIL_OUT('nothing to corrupt');

# What is tried with an index. T stands for its table.
my %statements = (
	check => q{SELECT hnswc_check('T_idx', true)},
	scan => q{SELECT count(*) FROM (SELECT FROM T ORDER BY v <-> '[0,0]' LIMIT 5000) s},
	insert => q{INSERT INTO T SELECT i, test_point(i) FROM generate_series(2001, 5000) i},
	vacuum => q{DELETE FROM T WHERE id <> 0; VACUUM T},
	stats => q{SELECT hnswc_stats('T_idx', true)},
	prewarm => q{SELECT hnswc_prewarm('T_idx', 'nodes')});
my $all = join(' ', sort keys %statements);
my @cases;

# Adds a case. `change` changes $file. %errors has the expected error, as error_pattern() in
# HnswPages.pm describes it, for the names of some statements.
sub add_case
{
	my ($name, $change, %errors) = @_;
	foreach my $names (sort keys %errors)
	{
		push @cases,
			map { [ "$name, $_", $change, $statements{$_}, $errors{$names} ] } split / /, $names;
	}
	return;
}

### The meta page and the parameters

add_case(
	'the kind of index',
	sub { $file->meta('kind', 0) },
	scan => 'block 0: Field "kind" is 0, but must be 1.');
add_case(
	'bits',
	sub { $file->meta('bits', 3) },
	scan => 'block 0: No quantizer supports type 0 with metric 0, 2 dimensions and 3 bits.');
add_case(
	'the scale',
	sub { stream(1, 8, 'd', 0) },
	'scan insert' => 'block 1: The scale of the vectors is 0, expected 2^-200 to 2^200.');
add_case(
	'the number of leaves',
	sub { $file->meta('nleaves', 0) },
	check => 'block 0: Field "nleaves" is 0, but must be N.');
add_case(
	'more leaves than pages',
	sub { $file->meta('nleaves', 0xFFFFFFFF) },
	$all => 'block 0: Field "nleaves" is 4294967295, but must be between 0 and N.');
add_case(
	'segments end beyond the file',
	sub { $file->meta('end', 1000) },
	check => 'block 0: Field "end" is 1000, but must be between 2 and N.',
	insert => 'block 0: Segments end at block 1000, expected 2 to N.');
add_case(
	'segments end within the last one',
	sub {
		my ($last) = grep { $file->segment($_, 'size_class') > 0 }
			reverse $file->pages_of(HnswPages::SEGMENT);
		$file->meta('end', $last + 1);
	},
	check => 'block 0: Field "end" is N, but must be N.');
add_case(
	'segments end before the last one',
	sub { $file->meta('end', ($file->pages_of(HnswPages::SEGMENT))[-1]) },
	insert => 'block 0: Segments end at block N, but BLOCK is in use.');

### The tree

add_case(
	'the root is beyond the file',
	sub { $file->meta('root', 1000) },
	$all => 'block 1000: The index refers to this block, but has only N blocks.');
add_case(
	'the root is no segment',
	sub { $file->meta('root', 1) },
	$all => 'block 1: The page is of kind "parameters", but must be of kind "segment".');
add_case(
	'the id of the root',
	sub { $file->meta('root_id', 999) },
	$all => "block $root: The segment belongs to list N, expected 999.");
add_case(
	'the id 0',
	sub { $file->meta('root_id', 0) },
	$all => "block $root: A reference to the segment has the id 0.");
add_case(
	'the id of a leaf',
	sub { $file->segment($leaf, 'id', 999) },
	'check scan insert vacuum prewarm' =>
		"block $leaf: The segment belongs to list 999, expected N.");
add_case(
	'the id of a second segment',
	sub { $file->segment($second, 'id', 999) },
	'check scan insert vacuum' => "block $second: The segment belongs to list 999, expected N.");
add_case(
	'ids that will be given out again',
	sub { $file->meta('next_id', 1) },
	check => 'BLOCK: Field "id" is N, but must be less than "next_id", which is 1.');
add_case(
	'a stamp that will be given out again',
	sub { $file->segment($root, 'stamp', $file->meta('next_id')) },
	check => "block $root: Field \"stamp\" is N, but must be less than \"next_id\", which is N.");
add_case(
	'the level of the root',
	sub { $file->segment($root, 'level', 16) },
	$all => "block $root: The segment is on level 16, expected at most 15.");
add_case(
	'the level of a leaf',
	sub { $file->segment($other, 'level', 1) },
	'check scan insert vacuum prewarm' => "block $other: The segment is on level 1, expected 0.");
add_case(
	'the size class',
	sub { $file->segment($leaf, 'size_class', 48) },
	$all => "block $leaf: The segment has size class 48, expected less than 48.");
add_case(
	'an inner list with two segments',
	sub { $file->segment($root, 'next', $free) },
	$all => "block $root: An inner list continues at block $free, expected one segment.");
add_case(
	'an inner list without entries',
	sub { $file->segment($root, 'live', '') },
	check => 'BLOCK: The segment is in no list or free list, but must be in exactly one.',
	insert => "block $root: The descent from this root reaches no leaf.");
add_case(
	'a leaf without an address',
	sub { part($root, 'targets', 8 * $_, 'L', 0) foreach @slots },
	'check scan vacuum' => 'block 0: The page is of kind "meta", but must be of kind "segment".',
	insert => "block $root: The descent from this root reaches no leaf.");
add_case(
	'an entry beyond the slots',
	sub { $file->segment($leaf, 'last_live', 1 << 31) },
	$all => "block $leaf: The segment has entries beyond its N slots.");
add_case(
	'a cycle of segments',
	sub { $file->segment($second, 'next', $leaf) },
	$all => 'BLOCK: The segments of list N form a cycle.');
add_case(
	'a centroid that is not a number',
	sub { $file->segment($root, 'centroid', 9**9**9 / 9**9**9) },
	check => "block $root: The norm of the centroid is too large or NaN.");
add_case(
	'the centroid of a second segment',
	sub { $file->segment($second, 'centroid', 7) },
	check => "block $second: The centroid differs from that of the first segment of list N.");
add_case(
	'the centroid of a leaf',
	sub { $file->segment($other, 'centroid', 7) },
	check => "block $root: The code in slot N does not match the centroid at block $other.");

### Free and pending segments

add_case(
	'a lost segment',
	sub { $file->meta_of_kind('free', $free_class, 0) },
	check => 'BLOCK: The segment is in no list or free list, but must be in exactly one.');
add_case(
	'a leaf that is pending',
	sub { $file->meta('pending', $other); $file->segment($other, 'next_free', 0) },
	check => "block $other: The segment is in two chains, but must be in exactly one.");
add_case(
	'a free segment whose id will be given out again',
	sub { $file->segment($free, 'id', $file->meta('next_id')) },
	check => "block $free: Field \"id\" is N, but must be less than \"next_id\", which is N.");
add_case(
	'a free segment of another size',
	sub { $file->segment($free, 'size_class', 30) },
	check => "block $free: Field \"size_class\" is 30, but must be $free_class.",
	insert => "block $free: A free segment has size class 30, expected $free_class.");
add_case(
	'a pending segment without a size',
	sub {
		$file->meta_of_kind('free', $free_class, 0);
		$file->meta('pending', $free);
		$file->segment($free, 'size_class', 99);
	},
	check => "block $free: Field \"size_class\" is 99, but must be between 0 and 47.",
	insert => "block $free: The segment has size class 99, expected less than 48.");
add_case(
	'a cycle of pending segments',
	sub {
		$file->meta('pending', $free);
		$file->segment($free, 'next_free', $free);
	},
	check => "block $free: The segment is in two chains, but must be in exactly one.",
	vacuum => 'block 0: The pending segments form a cycle.');
add_case(
	'a cycle of free segments',
	sub { $file->segment($free, 'next_free', $free) },
	check => "block $free: The segment is in two chains, but must be in exactly one.",
	vacuum => "block $free: The free segments form a cycle.");

### Rows

add_case(
	'a row without an address',
	sub { part($leaf, 'targets', 4, 'S', 0) },
	'check scan insert vacuum' => "block $leaf: A row has offset 0, expected 1 to N.");
add_case(
	'a row beyond the table',
	sub { part($leaf, 'targets', 0, 'L', 0xFFFFFFFF) },
	check => "block $leaf: Row ROW in slot 0 is beyond the end of the table, which has N blocks.",
	scan => 'is corrupted: it refers to block 4294967295 of table "T", which has only N blocks');
add_case(
	'a vector that is not a number',
	sub { part($leaf, 'vectors', $file->{vector_size} - 4, 'L', 0xFFFFFFFF) },
	insert => "block $leaf: The vector of the entry in slot 0 is not finite.");
add_case(
	'requantized codes beyond the slots',
	sub { stream($leaf, 26, 'S', 769) },
	$all => "block $leaf: The segment has entries beyond its N slots.");
add_case(
	'a row twice',
	sub { part($leaf, 'targets', 0, 'a6', part($other, 'targets', 0, 'a6')) },
	check => 'BLOCK: Row ROW in slot 0 is also stored at SLOT.');
add_case(
	'a lost row',
	sub { stream($leaf, 32, 'L', stream($leaf, 32, 'L') & ~1) },
	check => 'does not have row ROW of table "T"');
add_case(
	'a row that is killed',
	sub { $file->segment($leaf, 'killed', "\1") },
	check => 'has marked the visible row ROW of table "T" as dead');
add_case(
	'a row whose vector is null',
	sub { part($leaf, 'targets', 0, 'a6', pack('S3', 0, 0, 1)) },
	check => "block $leaf: Row (0,1) is in slot 0, but its vector is null.");
foreach my $case (
	[ 'codes', 0, 'code' ],
	[ 'adds', 0, 'code' ],
	[ 'further', 0, 'code' ],
	[ 'vectors', 0, 'vector' ],
	[ 'included', 32, 'included value' ])
{
	my ($part, $offset, $what) = @$case;
	add_case(
		"the $part of a row",
		sub {
			# the bytes of a code are 16 bytes apart
			part($leaf, $part, $offset + $_,
				'L', ~part($leaf, $part, $offset + $_, 'L') & 0xFFFFFFFF)
				foreach $part eq 'codes' ? (0, 16, 32, 48) : 0;
		},
		check => "block $leaf: The $what in slot N differs from that of row ROW.");
}

$file->try_changes($node, 'USING ivfflat (v) INCLUDE (id) WITH (rerank = index)', @cases);

### Key columns

my $ordered = 'USING ivfflat (id, v) INCLUDE (id) WITH (rerank = index)';
$node->safe_psql('postgres',
		  'DROP TABLE '
		. join(', ', map { "t$_" } keys @cases)
		. "; CREATE INDEX ordered ON original $ordered; CHECKPOINT");
($file, $key_size, @cases) = (HnswPages->new(path_of('ordered')), 6);
$root = $file->meta('root');
# a build writes the children in the order of their keys
($other, $leaf) = map { part($root, 'targets', 8 * $_, 'L') } 1, 2;
$statements{scan} =~ s/ORDER/WHERE id IS NOT NULL ORDER/;
$statements{insert} =~ s/SELECT i,/SELECT i % 1900,/;

# Returns the bytes of a key: the kind of row, the null byte, and the id without its sign.
sub key_of { return pack('CCN', 1, 0, $_[0] + 2**31); }

my $outside = 'A key of list N is outside the range that its parent gives it.';
add_case(
	'key columns in an earlier format',
	sub { $file->meta('version', 7) },
	'check scan insert' => 'block 0: Field "version" is 7, but must be 10.');
add_case(
	'the key of another row',
	sub { part($leaf, 'keys', 0, 'a6', part($leaf, 'keys', 6, 'a6')) },
	check => "block $leaf: The key in slot 0 differs from that of row ROW.");
add_case(
	'a key beyond its leaf',
	sub { part($leaf, 'keys', 0, 'a6', key_of(1900)) },
	check => "block $leaf: $outside");
add_case(
	'keys before their leaf',
	sub { part($leaf, 'keys', 0, 'a1800', key_of(-1000) x 300) },
	check => "block $leaf: $outside",
	insert => 'block 0: A list has keys that are repeated, or outside its range.');
add_case(
	'the kind of a row',
	sub { part($leaf, 'keys', 0, 'C', 4) },
	check => "block $leaf: Field \"kind of row\" is 4, but must be between 1 and 3.");
add_case(
	'the bound of a leaf',
	sub { part($leaf, 'bound', 0, 'a6', key_of(0)) },
	check => "block $leaf: $outside");
add_case(
	'the bound of a child',
	sub { part($root, 'keys', 2 * 12, 'a6', part($leaf, 'keys', 6, 'a6')) },
	check => "block $leaf: $outside");
add_case(
	'two children with one bound',
	sub { part($root, 'keys', 2 * 12, 'a12', part($root, 'keys', 12, 'a12')) },
	check => "BLOCK: $outside");
add_case(
	'two centroids with one number',
	sub { $file->segment($leaf, 'centroid', 7) },
	check => 'BLOCK: Centroid N differs from that of another leaf with this number.');
add_case(
	'an inner list without bounds',
	sub { $file->segment($root, 'live', '') },
	'scan insert' => "block $root: The inner list has no entries.");
add_case(
	'the id of a leaf in a range',
	sub { $file->segment($leaf, 'id', 999) },
	'check scan insert vacuum' => "block $leaf: The segment belongs to list 999, expected N.");
add_case(
	'the id of a root with bounds',
	sub { $file->meta('root_id', 999) },
	$all => "block $root: The segment belongs to list N, expected 999.");
$file->try_changes($node, $ordered, @cases);

### The table

# VACUUM reads the vectors of rows that splits have moved.
$node->safe_psql(
	'postgres', q{
	CREATE TABLE cut (v vector(2));
	CREATE INDEX ON cut USING ivfflat (v);
	INSERT INTO cut SELECT v FROM original});
my $table = path_of('cut');
$node->stop;
truncate($table, HnswPages::BLOCK) or die "$table: $!";
$node->start;
like(
	($node->psql('postgres', 'VACUUM cut'))[2],
	qr/refers to block \d+ of table "cut", which has only 1 blocks/,
	'a table that has lost pages');

done_testing();
