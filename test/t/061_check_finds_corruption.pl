# hnswc_check() finds every kind of corruption, with an error that names the index, the block and
# the slot. Intact indexes of every kind give no error, also during changes and on a standby (see
# also 050 and 054).
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswPages;
use HnswTest;
use PostgreSQL::Test::Utils;
use Test::More;

# Shorter names for the constants of docs/FORMAT.md.
my ($ELEMENT, $UPPER, $DUPLICATE, $VECTOR) =
	(HnswPages::ELEMENT, HnswPages::UPPER, HnswPages::DUPLICATE, HnswPages::VECTOR);
my $ONE_BIT = HnswPages::ONE_BIT;
my ($LIVE, $SHELL, $DEAD, $FREE, $NONE) =
	(HnswPages::LIVE, HnswPages::SHELL, HnswPages::DEAD, HnswPages::FREE, HnswPages::NONE);

# The file that is being changed: a HnswPages.
my $file;

# Returns the n-th live element that has no upper node and no duplicates.
sub plain_element
{
	my ($n) = @_;
	my %bases = map { $file->slot($_, 'base') => 1 } $file->nodes($UPPER, $LIVE);
	my @plain = grep { !$bases{$_} && $file->slot($_, 'next') == 0 } $file->nodes($ELEMENT, $LIVE);
	return $plain[ $n // 0 ];
}

# Returns the n-th node of a layer to which no node above leads.
sub upper_node
{
	my ($layer, $n) = @_;
	my %below = map { $file->slot($_, 'next') => 1 } $file->nodes($UPPER, $LIVE);
	my @tops =
		grep { $file->slot($_, 'layer') == $layer && !$below{$_} } $file->nodes($UPPER, $LIVE);
	return $tops[ $n // 0 ];
}

sub free_node
{
	my ($kind) = @_;
	return ($file->nodes($kind, $FREE))[0];
}

# Returns a list in use that is followed by another on its chain.
sub first_list
{
	return ($file->nodes($DUPLICATE, $LIVE, sub { $file->slot($_[0], 'next') != 0 }))[0];
}

# Returns a page with unused slots.
sub open_page
{
	my ($kind) = @_;
	return (grep { $file->page($_, 'used') < $file->{slots_per_page} } $file->pages_of($kind))[0];
}

# Returns a page with free slots.
sub listed_page
{
	my ($kind) = @_;
	return $file->meta_of_kind('free_head', $kind);
}

sub set_link
{
	my ($node, $i, $to) = @_;
	return $file->at($file->link_offset($node, $i), 'L', $to);
}

sub set_second
{
	my ($node, $block, $offset) = @_;
	$file->slot($node, 'next', $block);
	return $file->slot($node, 'second', $offset);
}

# A case has a name, the expected error as error_pattern() in HnswPages.pm describes it, and a
# function that changes $file. It may have another definition of the index.
my @cases;

sub add_case
{
	my ($name, $error, $change, $columns) = @_;
	$columns //= '(v vector_l2_ops)';
	push @cases, { name => $name, error => $error, change => $change, columns => $columns };
	return;
}

### Pages

add_case(
	'page id',
	'BLOCK: Field "page_id" is 1, but must be 65445.',
	sub { $file->page(2, 'page_id', 1) });
add_case(
	'kind of page',
	'BLOCK: Field "kind" is 16, but must be between 0 and 14.',
	sub { $file->page(2, 'kind', 16) });
add_case(
	'a kind that is only asked for',
	'BLOCK: Field "kind" is 15, but must be between 0 and 14.',
	sub { $file->page(2, 'kind', 15) });

### Centroids

sub error_factor { return $file->slot_offset(plain_element()) + 28; }

add_case(
	'too many centroids',
	'block 0: Field "appended" is 15, but must be between 0 and 14.',
	sub { $file->meta('appended', 15) });
add_case(
	'centroids in an earlier format',
	'block 0: Field "appended" is 1, but must be 0.',
	sub { $file->meta('version', 7); $file->meta('appended', 1) });
foreach my $element ('NaN', 1e18)
{
	add_case(
		"a centroid with $element",
		'block 1: The norm of centroid 2 is too large or NaN.',
		sub {
			$file->meta('appended', 1);
			$file->page(1, 'lower', 8184);
			$file->at(8192 + 24 + $file->meta('params_size'), 'f', $element);
		});
}
add_case(
	'centroids on a page of nodes',
	'BLOCK: The page is of kind "element", but must be of kind "parameters".',
	sub { $file->meta('centroid_blocks', ($file->pages_of($ELEMENT))[0]) });
add_case(
	'a page of centroids twice',
	'block 0: Field "centroid_blocks" is 1, but must be between 2 and 4294967294.',
	sub { $file->meta('centroid_blocks', 1) });
add_case(
	'a code with an unknown centroid',
	q{SLOT: The element's code has centroid 255, but the last one is N.},
	sub { $file->at(error_factor(), 'L', $file->at(error_factor(), 'L') | 0x800000FF) });
add_case(
	'a code with another centroid',
	q{SLOT: The element's code does not match its stored vector.},
	sub { $file->at(error_factor(), 'L', $file->at(error_factor(), 'L') & ~0xFF | 0x80000001) });

### The row map

add_case(
	'a root that is no page of the map',
	'BLOCK: The page is of kind "element", but must be of kind "row map".',
	sub { $file->meta('map_root', ($file->pages_of($ELEMENT))[0]) });
add_case(
	'a page of the map that nothing leads to',
	q{SLOT: The row map has no leaf page for the element's row ROW.},
	sub { $file->meta('map_root', 0) });
add_case(
	'an entry that is no element',
	q{SLOT: The row map entry for the element's row ROW leads to SLOT, }
		. q{which is on a page of kind "upper" instead of "element".},
	sub {
		$file->at(($file->pages_of(HnswPages::MAP_LEAF))[0] * 8192 + 24,
			'L', $file->node(($file->pages_of($UPPER))[0], 0));
	});
add_case(
	'an entry that is missing',
	q{SLOT: The row map has no entry for the element's row ROW.},
	sub {
		my ($leaf) = $file->pages_of(HnswPages::MAP_LEAF);
		$file->at($leaf * 8192 + 24, 'L', 0);
	});
add_case(
	'an entry of another row',
	q{SLOT: The row map entry for the element's row ROW leads to SLOT, }
		. q{which is another element.},
	sub {
		my ($leaf) = $file->pages_of(HnswPages::MAP_LEAF);
		$file->at($leaf * 8192 + 24, 'L', $file->at($leaf * 8192 + 28, 'L'));
	});
add_case(
	'a page of the map twice',
	q{SLOT: The row map has no leaf page for the element's row ROW.},
	sub {
		my ($block) = $file->pages_of(HnswPages::MAP_LEAF);
		$file->page($block, 'kind', HnswPages::MAP_LEAF + 1);
		$file->meta('map_root', 0);
		$file->meta('map_root_2', $block);
		$file->at($block * 8192 + 24, 'L', $block);
	});
add_case(
	'an unknown number of layers',
	'block 0: Field "layers" is 2, but must be between 0 and 1.',
	sub { $file->meta('layers', 2) });
add_case(
	'an untrained index of version 9',
	'block 0: Field "untrained" is 1, but must be 0.',
	sub { $file->meta('untrained', 1) });
add_case(
	'no candidates for inserts',
	'block 0: Field "ef_construction" is 0, but must be between 4 and 1000.',
	sub { $file->meta('ef_construction', 0) });
add_case(
	'bits of the codes',
	'block 0: No quantizer supports type 0 with metric 0, 16 dimensions and 3 bits.',
	sub { $file->meta('bits', 3) });
add_case(
	'bits that only ivfflat has',
	'block 0: No quantizer supports type 0 with metric 0, 16 dimensions and 1 bits.',
	sub { $file->meta('bits', 1) });
add_case(
	'size of a slot',
	'block 0: Field "slot_size" is 8, but must be N.',
	sub { $file->meta('slot_size', 8) });
add_case(
	'a root of keys without key columns',
	'block 0: Field "nkeys" is 0 and field "key_root" is 2, but both or neither must be 0.',
	sub { $file->meta('key_root', 2) });
add_case(
	'elements as upper nodes',
	'BLOCK: The page has no vectors, but says that they start at BLOCK, offset N.',
	sub { $file->page(($file->pages_of($ELEMENT))[0], 'kind', $UPPER) });
add_case(
	'a second page of parameters',
	'BLOCK: The page is of kind "parameters", but must be of kind "vector".',
	sub { $file->page(($file->pages_of($VECTOR))[0], 'kind', HnswPages::PARAMS) });
add_case(
	'vectors in place of parameters',
	'BLOCK: The page is of kind "vector", but must be of kind "parameters".',
	sub { $file->page(1, 'kind', $VECTOR) });
add_case(
	'end of a page',
	'BLOCK: Field "pd_lower" is 100, but the N used slots end at byte N.',
	sub { $file->page(2, 'lower', 100) });
add_case(
	'end of a page without slots',
	'BLOCK: Field "pd_lower" is N, but must be 24 because no slot is used.',
	sub { $file->page(($file->pages_of($ELEMENT))[0], $_, 0) foreach ('used', 'nfree') });
add_case(
	'end of a page of vectors',
	'BLOCK: Field "pd_lower" is 10, but must be between 24 and 8184.',
	sub { $file->page(($file->pages_of($VECTOR))[0], 'lower', 10) });
add_case(
	'free space',
	'BLOCK: Field "pd_upper" is 8150, but must be 8160.',
	sub { $file->page(open_page($ELEMENT), 'upper', 8150) });
add_case(
	'unused slots',
	'BLOCK: Byte N is 0x01, but the unused bytes N to 8159 must be zero.',
	sub {
		my $block = open_page($ELEMENT);
		$file->at($file->slot_offset($file->node($block, $file->page($block, 'used'))) + 40, 'C',
			1);
	});
add_case(
	'reserved bytes of a page',
	'BLOCK: Field "reserved" is 1, but must be 0.',
	sub { $file->page(2, 'reserved', 1) });
add_case(
	'reserved flags of a page',
	'BLOCK: Field "flags" is 64, but must be between 0 and 1.',
	sub { $file->page(2, 'flags', 0x40) });
add_case(
	'flags of a page of vectors',
	'BLOCK: Field "flags" is 1, but must be 0.',
	sub { $file->page(($file->pages_of($VECTOR))[0], 'flags', 1) });
add_case(
	'next page',
	'BLOCK: Field "next_page" is 3, but the page is not on a free list.',
	sub {
		my ($block) = $file->pages_of($ELEMENT);
		$file->page($block, 'flags', 0);
		$file->page($block, 'next_page', 3);
	});
add_case(
	'slots in use',
	'BLOCK: Field "used" is 999, but must be between 0 and N.',
	sub { $file->page(2, 'used', 999) });
add_case(
	'free slots',
	'BLOCK: Field "nfree" is N, but N slots are free.',
	sub {
		my $block = listed_page($ELEMENT);
		$file->page($block, 'nfree', $file->page($block, 'nfree') - 1);
	});
add_case(
	'place of vectors',
	'BLOCK: Field "vector_offset" is 8170, but must be between 0 and 8159.',
	sub { $file->page(($file->pages_of($ELEMENT))[0], 'vector_offset', 8170) });

### Slots

add_case(
	'state',
	'SLOT: The element has state 9, but must be live, shell, dead or free.',
	sub { $file->slot(plain_element(), 'state', 9) });
add_case(
	'state of an upper node',
	'SLOT: The upper node has state 2, but must be live, dead or free.',
	sub { $file->slot(upper_node(1), 'state', $SHELL) });
add_case(
	'reserved bytes of a slot',
	'SLOT: Field "reserved" is 1, but must be 0.',
	sub { $file->slot(first_list(), 'reserved', 1) });
add_case(
	'a second row in an earlier format',
	'SLOT: Field "reserved" is 1, but must be 0.',
	sub { $file->meta('version', 9); $file->slot(plain_element(), 'second', 1) });
add_case(
	'second row of a shell',
	'SLOT: The element has a second row, but no row of its own.',
	sub { my $node = plain_element(); set_second($node, 0, 1); $file->slot($node, 'state', $SHELL) }
);
add_case(
	'address of a second row',
	q{SLOT: The element's second row has the invalid TID (0,0).},
	sub { set_second(plain_element(), 0, 0x8000) });
add_case(
	'a second row that is stored twice',
	'SLOT: Row ROW is also stored at SLOT.',
	sub {
		set_second(plain_element(), (unpack 'SSS', $file->slot(plain_element(1), 'tid'))[ 1, 2 ]);
	});
add_case(
	'a second row without a vector',
	'SLOT: Row ROW is in the index, but its vector is null.',
	sub { set_second(plain_element(), (unpack 'SSS', $file->{null_row})[ 1, 2 ]) });
add_case(
	'layer of an element',
	'SLOT: The element is on layer 1, but must be on layer 0.',
	sub { $file->slot(plain_element(), 'layer', 1) });
add_case(
	'layer of an upper node',
	'SLOT: The upper node is on layer 0, but must be on layer 1 to N.',
	sub { $file->slot(upper_node(1), 'layer', 0) });
add_case(
	'layer of a list',
	'SLOT: The duplicate list is on layer 1, but must be on layer 0.',
	sub { $file->slot(first_list(), 'layer', 1) });
add_case(
	'link to itself',
	'SLOT: Link 0 leads to the node itself.',
	sub {
		my $node = plain_element();
		set_link($node, 0, $node);
	});
add_case(
	'two links',
	'SLOT: Links 0 and 1 both lead to SLOT.',
	sub {
		my $node = plain_element();
		set_link($node, 0, ($file->links($node))[1]);
	});
add_case(
	'gap among links',
	'SLOT: Byte N of the slot is HEX, '
		. 'but must be zero because it follows the last of 1 links.',
	sub { set_link(plain_element(), 1, 0) });
add_case(
	'time a slot was freed',
	'SLOT: The slot was freed at transaction 4000000000, but the next transaction is N.',
	sub {
		my $node = free_node($ELEMENT);
		$file->at($file->slot_offset($node), 'L', 4_000_000_000);
	});
add_case(
	'time a page was freed',
	q{SLOT: The slot was freed at transaction N, before its page's free_xid N.},
	sub {
		my $block = listed_page($ELEMENT);
		$file->page($block, 'free_xid', $file->page($block, 'free_xid') + 1);
	});
add_case(
	'removed element with duplicates',
	'SLOT: The element is free, but has a duplicate list at SLOT.',
	sub { $file->slot(free_node($ELEMENT), 'next', first_list()) });
add_case(
	'address of a row',
	'SLOT: The element has the invalid TID (N,0).',
	sub { $file->at($file->slot_offset(plain_element()) + 4, 'S', 0) });
add_case(
	'address of an element',
	q{SLOT: The word after the address of the node's element is 7, but must be 0.},
	sub { $file->slot(upper_node(1), 'base_rest', 7) });
add_case(
	'node below layer 1',
	'SLOT: The node on layer 1 leads down to SLOT, but its element is at SLOT.',
	sub { $file->slot(upper_node(1), 'next', plain_element()) });
add_case(
	'rows of a list',
	'SLOT: The duplicate list has 999 rows, but room for only N.',
	sub { $file->slot(first_list(), 'count', 999) });
add_case(
	'address of a duplicate',
	'SLOT: Row 1 of the duplicate list has the invalid TID (N,0).',
	sub { $file->at($file->row_offset(first_list(), 1) + 4, 'S', 0) });

### Links

add_case(
	'link to a free slot',
	'SLOT: A link leads to SLOT, which is free.',
	sub { set_link(plain_element(), 0, free_node($ELEMENT)) });
add_case(
	'link beyond the file',
	'SLOT: A link leads to SLOT, but the index has only N blocks.',
	sub { set_link(plain_element(), 0, 0x7FFFFFFF) });
add_case(
	'link to the meta page',
	'SLOT: A link leads to block 0, slot 1, which is on the meta page.',
	sub { set_link(plain_element(), 0, 1) });
add_case(
	'link to an unused slot',
	'SLOT: A link leads to SLOT, but that page has only N used slots.',
	sub {
		my $block = open_page($ELEMENT);
		set_link(plain_element(), 0, $file->node($block, $file->page($block, 'used')));
	});
add_case(
	'link to a vector',
	'SLOT: A link leads to SLOT, which is on a page of kind "vector" instead of "element".',
	sub { set_link(plain_element(), 0, $file->node(($file->pages_of($VECTOR))[0], 0)) });
add_case(
	'link to another layer',
	'SLOT: A link leads to SLOT, which is on layer 2 instead of 1.',
	sub { set_link(upper_node(1), 0, upper_node(2)) });
add_case(
	'empty page',
	'block 0: The free list of kind "element" leads to BLOCK, which is not initialized.',
	sub {
		my ($block) = $file->pages_of($ELEMENT);
		substr($file->{bytes}, $block * 8192, 8192) = "\0" x 8192;
	});
add_case(
	'empty page that is on no free list',
	'block 0: The entry point is SLOT, which is on an empty page.',
	sub {
		my ($block) = $file->pages_of($UPPER);
		substr($file->{bytes}, $block * 8192, 8192) = "\0" x 8192;
		$file->meta_of_kind($_, $UPPER, $NONE) foreach ('fill_page', 'free_head', 'free_tail');
		foreach my $other ($file->pages_of($UPPER))
		{
			$file->page($other, 'flags', 0);
			$file->page($other, 'next_page', $NONE);
		}
		$file->meta('entry', $file->node($block, 0));
	});
add_case(
	'link of a removed node',
	'SLOT: A link of the removed node leads to SLOT, but the index has only N blocks.',
	sub { set_link(free_node($ELEMENT), 0, 0x7FFFFFFF) });

### References to the layer below

add_case(
	'way down to the same layer',
	'SLOT: The downlink leads to SLOT, which is on layer 2 instead of 1.',
	sub { $file->slot(upper_node(2), 'next', upper_node(2, 1)) });
add_case(
	'way down to a free slot',
	'SLOT: The downlink leads to SLOT, which is free.',
	sub {
		my $node = $file->slot(upper_node(2), 'next');
		# The check could otherwise come to a link to this slot first.
		foreach my $other ($file->nodes($UPPER, $LIVE))
		{
			my @links = $file->links($other);
			my @kept = grep { $_ != $node } @links;
			set_link($other, $_, $kept[$_] // 0) foreach 0 .. $#links;
		}
		$file->slot($node, 'state', $FREE);
		$file->slot($node, $_, 0) foreach ('base', 'base_rest');
		my $block = $file->block_of($node);
		$file->page($block, 'nfree', $file->page($block, 'nfree') + 1);
	});
add_case(
	'way down to another element',
	'SLOT: The downlink leads to SLOT, which belongs to another element, at SLOT.',
	sub { $file->slot(upper_node(2), 'next', $file->slot(upper_node(2, 1), 'next')) });
add_case(
	'removed element',
	q{SLOT: The reference to the node's element leads to SLOT, which is free.},
	sub {
		my $node = upper_node(1);
		my $element = free_node($ELEMENT);
		$file->slot($node, $_, $element) foreach ('base', 'next');
	});
add_case(
	'another element',
	q{SLOT: The reference to the node's element leads to SLOT, which has a different code.},
	sub {
		my $node = upper_node(1);
		my $element = plain_element();
		$file->slot($node, $_, $element) foreach ('base', 'next');
	});
add_case(
	'two nodes above',
	'SLOT: The downlink leads to SLOT, and so does that of another node.',
	sub {
		my ($node, $other) = (upper_node(1), upper_node(1, 1));
		my $element = $file->slot($other, 'base');
		$file->slot($node, $_, $element) foreach ('base', 'next');
		substr($file->{bytes}, $file->code_offset($node), $file->{code_size}) =
			substr($file->{bytes}, $file->code_offset($other), $file->{code_size});
	});

### Codes

add_case(
	'level of a code',
	q{SLOT: The element's code does not match its stored vector.},
	sub {
		my $at = $file->code_offset(plain_element()) + 18;
		$file->at($at, 'C', $file->at($at, 'C') ^ 0x40);
	});
foreach my $i (0 .. 3)
{
	add_case(
		"factor $i of a code",
		q{SLOT: The element's code does not match its stored vector.},
		sub {
			my $at = $file->code_offset(plain_element()) + 4 * $i;
			$file->at($at, 'f', 1.5 * $file->at($at, 'f') + 0.1);
		});
}
add_case(
	'vector',
	q{SLOT: The element's code does not match its stored vector.},
	sub {
		my $block = $file->block_of(plain_element());
		$file->at(
			$file->page($block, 'vector_block') * 8192 + 24 + $file->page($block, 'vector_offset'),
			'f', 50);
	});
add_case(
	'end of vectors',
	'BLOCK: Byte N is HEX, but the unused bytes 24 to 8183 must be zero.',
	sub { $file->page($file->page($file->block_of(plain_element()), 'vector_block'), 'lower', 24) }
);

### Lists of duplicates

add_case(
	'list of another element',
	'SLOT: The reference to the next duplicate list leads to SLOT, '
		. 'which belongs to another element, at SLOT.',
	sub { $file->slot(plain_element(), 'next', first_list()) });
add_case(
	'free list',
	'SLOT: The reference to the next duplicate list leads to SLOT, which is free.',
	sub { $file->slot($file->slot(first_list(), 'owner'), 'next', free_node($DUPLICATE)) });
add_case(
	'no list',
	'SLOT: The reference to the next duplicate list leads to SLOT, '
		. 'but the index has only N blocks.',
	sub { $file->slot(first_list(), 'next', 0x7FFFFFFF) });
add_case(
	'circle',
	'BLOCK: A chain of duplicate lists returns to slot N instead of ending.',
	sub {
		my $node = first_list();
		$file->slot($node, 'next', $node);
	});
add_case(
	'list that is lost',
	'SLOT: The duplicate list is not on the chain of its element at SLOT.',
	sub { $file->slot(first_list(), 'next', 0) });
add_case(
	'list of no element',
	'SLOT: The duplicate list is not on the chain of its element at SLOT.',
	sub {
		my $node = first_list();
		my $element = $file->slot($node, 'owner');
		$file->slot($element, 'next', 0);
	});

### Free lists, space

add_case(
	'head of a free list',
	'block 0: The free list of kind "element" leads to block 9999, '
		. 'but the index has only N blocks.',
	sub { $file->meta_of_kind('free_head', $ELEMENT, 9999) });
add_case(
	'meta page on a free list',
	'block 0: The free list of kind "element" leads to block 0, which is the meta page.',
	sub { $file->meta_of_kind('free_head', $ELEMENT, 0) });
add_case(
	'circle of free pages',
	'block 0: The free list of kind "element" returns to BLOCK instead of ending.',
	sub {
		my $block = listed_page($ELEMENT);
		$file->page($block, 'next_page', $block);
	});
add_case(
	'another kind on a free list',
	'block 0: The free list of kind "upper" leads to BLOCK, which is of kind "element".',
	sub { $file->meta_of_kind('free_head', $UPPER, listed_page($ELEMENT)) });
add_case(
	'flag of a free page',
	'block 0: The free list of kind "element" leads to BLOCK, '
		. 'whose free list flag is not set.',
	sub {
		my ($block) = grep { $file->page($_, 'next_page') == $NONE && $file->page($_, 'flags') }
			$file->pages_of($ELEMENT);
		$file->page($block, 'flags', 0);
	});
add_case(
	'tail of a free list',
	'block 0: The free list of kind "element" ends at BLOCK, but field "free_tail" is N.',
	sub { $file->meta_of_kind('free_tail', $ELEMENT, listed_page($ELEMENT)) });
add_case(
	'page that is lost',
	'block 0: The free list of kind "element" does not contain BLOCK, '
		. 'whose free list flag is set.',
	sub {
		my $block = listed_page($ELEMENT);
		$file->meta_of_kind('free_head', $ELEMENT, $file->page($block, 'next_page'));
	});
add_case(
	'page to be filled',
	'block 0: The fill page of kind "element" is BLOCK, which is of kind "vector".',
	sub { $file->meta_of_kind('fill_page', $ELEMENT, ($file->pages_of($VECTOR))[0]) });
add_case(
	'page to be filled beyond the file',
	'block 0: The fill page of kind "upper" is block 9999, but the index has only N blocks.',
	sub { $file->meta_of_kind('fill_page', $UPPER, 9999) });
add_case(
	'vectors of two pages',
	q{BLOCK: The page's vectors start at BLOCK, offset N, }
		. q{but those of earlier pages end at BLOCK, offset N.},
	sub {
		my ($first, $second) = $file->pages_of($ELEMENT);
		$file->page($second, $_, $file->page($first, $_)) foreach ('vector_block', 'vector_offset');
	});
add_case(
	'vectors where new ones go',
	'block 0: New vectors start at BLOCK, offset 0, ' . 'but existing ones end at BLOCK, offset N.',
	sub {
		my ($block) = $file->pages_of($VECTOR);
		$file->meta('vector_block', $block);
		$file->meta('vector_offset', 0);
		$file->meta('vector_end', $block + 1);
	});
add_case(
	'end of the stream',
	'block 0: Field "vector_end" is 9999, but must be between N and N.',
	sub { $file->meta('vector_end', 9999) });
add_case(
	'place in the stream',
	'block 0: Field "vector_offset" is 8160, but must be between 0 and 8159.',
	sub { $file->meta('vector_offset', 8160) });
add_case(
	'flags of the meta page',
	'block 0: Field "flags" is 128, but must be between 0 and 7.',
	sub { $file->meta('left_out', 0x80) });
add_case(
	'number of rows',
	'block 0: Field "tuples" is -1, but must be finite and at least 0.',
	sub { $file->meta('tuples', -1) });
add_case(
	'termination_ratios',
	'block 0: Field "termination_ratios" is NaN, but must be finite and at least 0.',
	sub { $file->meta('termination_ratios', 'nan') });

### The entry point

add_case(
	'no entry point',
	'SLOT: The node is live, but its graph has no entry point.',
	sub { $file->meta('entry', 0) });
add_case(
	'free entry point',
	'block 0: The entry point is SLOT, which is free.',
	sub { $file->meta('entry', free_node($ELEMENT)) });
add_case(
	'entry point beyond the file',
	'block 0: The entry point is SLOT, but the index has only N blocks.',
	sub { $file->meta('entry', 0x7FFFFFFF) });
add_case(
	'low entry point',
	'SLOT: The node is on layer N, but the entry point is only on layer 1.',
	sub { $file->meta('entry', upper_node(1)) });

### Rows

add_case(
	'row in two places',
	'SLOT: Row ROW is also stored at SLOT.',
	sub { $file->slot(plain_element(), 'tid', $file->slot(plain_element(1), 'tid')) });
add_case(
	'row twice in a list',
	'SLOT: Row ROW is also stored at SLOT.',
	sub {
		my $node = first_list();
		substr($file->{bytes}, $file->row_offset($node, 0), 6) =
			substr($file->{bytes}, $file->row_offset($node, 1), 6);
	});
my $moved_row;
add_case(
	'row beyond the table',
	'SLOT: Row (9999,N) is beyond the end of the table, which has N blocks.',
	sub {
		my $at = $file->slot_offset(plain_element()) + 2;
		$moved_row = sprintf('(%d,%d)', $file->at($at, 'S'), $file->at($at + 2, 'S'));
		$file->at($at, 'S', 9999);
	});
add_case(
	'row that is missing',
	'does not have row ROW of table "t"',
	sub { $file->slot(plain_element(), 'state', $DEAD) });
add_case(
	'row that is killed',
	'has marked the visible row ROW of table "t" as dead',
	sub {
		my $offset = $file->slot_offset(plain_element()) + 4;
		$file->at($offset, 'S', $file->at($offset, 'S') | 0x8000);
	});
add_case(
	'rows exchanged',
	'SLOT: The vector differs from that of row ROW.',
	sub {
		my ($first, $second) = (plain_element(), plain_element(1));
		my $tid = $file->slot($first, 'tid');
		$file->slot($first, 'tid', $file->slot($second, 'tid'));
		$file->slot($second, 'tid', $tid);
	});
add_case(
	'row without a vector',
	'SLOT: Row ROW is in the index, but its vector is null.',
	sub {
		my ($node) = $file->nodes($DUPLICATE, $LIVE, sub { $file->slot($_[0], 'count') < 5 });
		my $count = $file->slot($node, 'count');
		substr($file->{bytes}, $file->row_offset($node, $count), 6) = $file->{null_row};
		$file->slot($node, 'count', $count + 1);
	});
add_case(
	'nulls',
	'block 0: The table has null vectors, but the meta page says that it has none.',
	sub { $file->meta('left_out', $file->meta('left_out') | 1) });

### 1-bit codes

my $wide = "((${\widened('v')}) vector_l2_ops)";
my $mismatch = q{SLOT: The element's code does not match its 1-bit code at BLOCK.};
my $no_codes =
	'BLOCK: The page is of kind "element", but its group has no page of 1-bit codes at BLOCK.';
my $misplaced = 'BLOCK: The page has 1-bit codes, but is not the first page of a group.';

# Returns the first block of a group whose second page has elements.
sub element_group
{
	return (grep { $file->page($_ + 1, 'kind') == $ELEMENT } $file->pages_of($ONE_BIT))[0];
}

sub vectors_become_codes
{
	my $block = (grep { $file->page($_ - 1, 'kind') == $ELEMENT } $file->pages_of($VECTOR))[0];
	$file->page($block, 'kind', $ONE_BIT);
	return $file->page($block, 'lower', 8184);
}

foreach my $field ([ add => 0 ], [ rescale => 4 ], [ 'the last signs' => 39 ])
{
	add_case(
		"1-bit code: one bit of $field->[0]",
		$mismatch,
		sub {
			my $offset = $file->one_bit_offset(plain_element(-1)) + $field->[1];
			$file->at($offset, 'C', $file->at($offset, 'C') ^ 1);
		},
		$wide);
}
add_case('1-bit codes in an index without groups', $misplaced, \&vectors_become_codes);
add_case('1-bit codes within a group', $misplaced, \&vectors_become_codes, $wide);
add_case('vectors in place of 1-bit codes',
	$no_codes, sub { $file->page(element_group(), 'kind', $VECTOR) }, $wide);
add_case('an empty page in place of 1-bit codes',
	$no_codes, sub { substr($file->{bytes}, element_group() * 8192, 8192) = "\0" x 8192 }, $wide);
add_case(
	'end of a page of 1-bit codes',
	'BLOCK: Field "pd_lower" is 24, but must be 8184.',
	sub { $file->page(element_group(), 'lower', 24) }, $wide);

### The checks

my $server = hnsw_node(
	'check',
	'restart_after_crash = off',
	'ignore_checksum_failure = on',
	'max_prepared_transactions = 5');

# Each case gets its own index. All have upper layers, chains of several duplicate lists, free slots
# of elements and of lists, and a null in the table.
my %columns = (
	(map { ("corrupted_$_" => $cases[$_]{columns}) } 0 .. $#cases),
	exchanged_idx => '(v vector_l2_ops)',
	cosine_idx => '(v vector_cosine_ops)',
	zero_idx => '(v vector_cosine_ops)');
$server->safe_psql(
	'postgres', q{
	CREATE TABLE t (id int, v vector(16));
	INSERT INTO t SELECT i, test_vector(i, 16) FROM generate_series(1, 400) i;
	INSERT INTO t SELECT 1000 + i, test_vector(i % 4, 16) FROM generate_series(1, 400) i;
	INSERT INTO t VALUES (2001, NULL), (2003, array_fill(0, ARRAY[16])::vector)});
my $options = 'm = 4, ef_construction = 16, rerank = index';
$server->safe_psql(
	'postgres',
	join(';',
		map { "CREATE INDEX $_ ON t USING hnsw $columns{$_} WITH ($options)" } sort keys %columns));
$server->safe_psql('postgres', 'CREATE INDEX small_idx ON t USING hnsw (v vector_l2_ops)');
$server->safe_psql('postgres', 'DELETE FROM t WHERE id % 10 = 0 OR id BETWEEN 1301 AND 1380');
$server->safe_psql('postgres', 'VACUUM t');
my ($block, $offset) =
	$server->safe_psql('postgres', 'SELECT ctid FROM t WHERE id = 2001') =~ /\((\d+),(\d+)\)/;
my $null_row = pack('SSS', 0, $block, $offset);
my %paths;
foreach my $index (keys %columns, 'small_idx')
{
	my $path = $server->safe_psql('postgres', "SELECT pg_relation_filepath('$index')");
	$paths{$index} = $server->data_dir . "/$path";
}

my $good = $server->safe_psql(
	'postgres', q{
	SELECT details['elements'], details['duplicates'], unreachable,
		details['searched']::int = details['elements']::int, details['found'], heap_rows
	FROM hnswc_check('corrupted_0', true, NULL)});
is($good, '362|287|0|t|1|650', 'before the change: all rows are found');

# Changes the file of an index, while the server is stopped.
sub corrupt
{
	my ($index, $name, $change) = @_;
	$file = HnswPages->new($paths{$index});
	my $before = $file->{bytes};
	$file->{null_row} = $null_row;
	$change->();
	ok($file->{bytes} ne $before, "$name: the file is changed");
	$file->write;
	return;
}

sub expect_error
{
	my ($index, $heapallindexed, $name, $error) = @_;
	my $stderr = '';
	$server->psql(
		'postgres', qq{
		\\set VERBOSITY verbose
		SET statement_timeout = '60s';
		SELECT hnswc_check('$index', $heapallindexed)}, stderr => \$stderr);
	like($stderr, HnswPages::error_pattern($index, $error), $name);
	return;
}

$server->stop;
corrupt("corrupted_$_", $cases[$_]{name}, $cases[$_]{change}) foreach 0 .. $#cases;
corrupt(
	'exchanged_idx',
	'the file of another index',
	sub { $file->{bytes} = slurp_file($paths{cosine_idx}) });
corrupt('zero_idx', 'zero vectors', sub { $file->meta('left_out', $file->meta('left_out') | 2) });
my $pool_of_copies = 4;
corrupt(
	'small_idx',
	'a page in the wrong slot class',
	sub {
		$file->meta_of_kind('fill_page', $pool_of_copies, listed_page($ELEMENT));
	});
$server->start;

# A search must not ask the table for a block that it does not have.
my ($beyond) = grep { $cases[$_]{name} eq 'row beyond the table' } 0 .. $#cases;
my (undef, undef, $search_error) = $server->psql(
	'postgres', qq{BEGIN; SET enable_sort = off;
	UPDATE pg_index SET indisvalid = false
		WHERE indrelid = 't'::regclass AND indexrelid <> 'corrupted_$beyond'::regclass;
	SELECT FROM t ORDER BY v <-> (SELECT v FROM t WHERE ctid = '$moved_row') LIMIT 1});
like(
	$search_error,
	qr/index "corrupted_$beyond" is corrupted: it refers to block 9999 of table "t"/,
	'a search reports a row beyond the table');

expect_error("corrupted_$_", 'true', $cases[$_]{name}, $cases[$_]{error}) foreach 0 .. $#cases;
expect_error(
	'exchanged_idx', 'false',
	'the file of another index',
	'block 0: Field "metric" is 2, but the definition of the index requires 0.');
expect_error('zero_idx', 'true', 'zero vectors',
	'block 0: The table has zero vectors, but the meta page says that it has none.');
expect_error(
	'small_idx', 'false',
	'a page in the wrong slot class',
	'block 0: The fill page of kind "element" is BLOCK, which has no vectors.');

# Rows that the snapshot does not see may be half inserted, so they need no entry point.
my ($no_entry) = grep { $cases[$_]{name} eq 'no entry point' } 0 .. $#cases;
my (undef, $unreachable) = $server->psql('postgres',
	"BEGIN; DELETE FROM t; SELECT unreachable FROM hnswc_check('corrupted_$no_entry'); ROLLBACK");
is($unreachable, 0, 'invisible rows need not be linked');

# REINDEX repairs the corruption.
$server->safe_psql('postgres', 'REINDEX INDEX corrupted_0');
is($server->safe_psql('postgres', q{SELECT heap_rows FROM hnswc_check('corrupted_0', true)}),
	'650', 'after REINDEX');

done_testing();
