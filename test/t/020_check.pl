# hnsw_check() finds every kind of corruption, with an error that names the index, the block and the slot. Undamaged indexes of
# every kind give no error, also during changes and on a standby (see also 021 to 023).
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswPages;
use HnswTest;
use PostgreSQL::Test::Utils;
use Test::More;

# Shorter names for the constants of docs/FORMAT.md.
my ($ELEMENT, $UPPER, $DUPLICATE, $VECTOR) = (HnswPages::ELEMENT, HnswPages::UPPER, HnswPages::DUPLICATE, HnswPages::VECTOR);
my ($LIVE, $SHELL, $DEAD, $FREE, $NONE) = (HnswPages::LIVE, HnswPages::SHELL, HnswPages::DEAD, HnswPages::FREE, HnswPages::NONE);

# Nodes that most cases need: a live element without an upper node and without duplicates, and an upper node on a layer that
# no node above leads to.
sub plain_element
{
	my ($file, $n) = @_;
	my %bases = map { $file->slot($_, 'base') => 1 } $file->nodes($UPPER, $LIVE);
	return ($file->nodes($ELEMENT, $LIVE, sub { !$bases{ $_[0] } && $file->slot($_[0], 'next') == 0 }))[ $n // 0 ];
}
sub upper_node
{
	my ($file, $layer, $n) = @_;
	my %below = map { $file->slot($_, 'next') => 1 } $file->nodes($UPPER, $LIVE);
	return ($file->nodes($UPPER, $LIVE, sub { $file->slot($_[0], 'layer') == $layer && !$below{ $_[0] } }))[ $n // 0 ];
}
sub free_node { my ($file, $kind) = @_; return ($file->nodes($kind, $FREE))[0]; }
# a list in use that is followed by another on its chain
sub first_list { my ($file) = @_; return ($file->nodes($DUPLICATE, $LIVE, sub { $file->slot($_[0], 'next') != 0 }))[0]; }
# a page with unused slots, and one with free slots
sub open_page { my ($file, $kind) = @_; return (grep { $file->page($_, 'used') < $file->{slots_per_page} } $file->pages_of($kind))[0]; }
sub listed_page { my ($file, $kind) = @_; return $file->meta_of_kind('free_head', $kind); }
sub set_link { my ($file, $node, $i, $to) = @_; return $file->at($file->link_offset($node, $i), 'L', $to); }

# [ name, function that changes the file, expected error ]. See error_pattern() in HnswPages.pm.
my @cases = (
	# pages
	[ 'page id', sub { $_[0]->page(2, 'page_id', 1) }, 'BLOCK: Field "page_id" is 1, but must be 65445.' ],
	[ 'kind of page', sub { $_[0]->page(2, 'kind', 12) }, 'BLOCK: Field "kind" is 12, but must be between 0 and 10.' ],
	[ 'a kind that is only asked for', sub { $_[0]->page(2, 'kind', 11) }, 'BLOCK: Field "kind" is 11, but must be between 0 and 10.' ],
	# the row map
	[ 'a root that is no page of the map', sub { my $f = shift; $f->meta('map_root', ($f->pages_of($ELEMENT))[0]) }, 'BLOCK: The page is of kind "element", but must be of kind "row map".' ],
	[ 'a page of the map that nothing leads to', sub { my $f = shift; $f->meta('map_root', 0) }, q{SLOT: The row map has no leaf page for the element's row ROW.} ],
	[ 'an entry that is no element', sub { my $f = shift; $f->at(($f->pages_of(HnswPages::MAP_LEAF))[0] * 8192 + 24, 'L', $f->node(($f->pages_of($UPPER))[0], 0)) }, q{SLOT: The row map entry for the element's row ROW leads to SLOT, which is on a page of kind "upper" instead of "element".} ],
	[ 'an entry that is missing', sub { my $f = shift; my ($leaf) = $f->pages_of(HnswPages::MAP_LEAF); $f->at($leaf * 8192 + 24, 'L', 0) }, q{SLOT: The row map has no entry for the element's row ROW.} ],
	[ 'an entry of another row', sub { my $f = shift; my ($leaf) = $f->pages_of(HnswPages::MAP_LEAF); $f->at($leaf * 8192 + 24, 'L', $f->at($leaf * 8192 + 28, 'L')) }, q{SLOT: The row map entry for the element's row ROW leads to SLOT, which is another element.} ],
	[ 'a page of the map twice', sub { my $f = shift; my ($b) = $f->pages_of(HnswPages::MAP_LEAF); $f->page($b, 'kind', HnswPages::MAP_LEAF + 1); $f->meta('map_root', 0); $f->meta('map_root_2', $b); $f->at($b * 8192 + 24, 'L', $b) }, q{SLOT: The row map has no leaf page for the element's row ROW.} ],
	[ 'a root without a map', sub { my $f = shift; $f->meta('map_stride', 0); substr($f->{bytes}, $_ * 8192, 8192) = "\0" x 8192 foreach $f->pages_of(HnswPages::MAP_LEAF) }, 'block 0: Root 0 of the row map is BLOCK, but the index has no row map.' ],
	[ 'an unknown number of layers', sub { $_[0]->meta('layers', 2) }, 'block 0: Field "layers" is 2, but must be between 0 and 1.' ],
	[ 'bits of the codes', sub { $_[0]->meta('bits', 3) }, 'block 0: No quantizer supports type 0 with metric 0, 16 dimensions and 3 bits.' ],
	[ 'size of a slot', sub { $_[0]->meta('slot_size', 8) }, 'block 0: Field "slot_size" is 8, but must be N.' ],
	[ 'a root of keys without key columns', sub { $_[0]->meta('key_root', 2) }, 'block 0: Field "nkeys" is 0 and field "key_root" is 2, but both or neither must be 0.' ],
	[ 'elements as upper nodes', sub { my $f = shift; $f->page(($f->pages_of($ELEMENT))[0], 'kind', $UPPER) }, 'BLOCK: The page has no vectors, but says that they start at BLOCK, offset N.' ],
	[ 'a second page of parameters', sub { my $f = shift; $f->page(($f->pages_of($VECTOR))[0], 'kind', HnswPages::PARAMS) }, 'BLOCK: The page is of kind "parameters", but must be of kind "vector".' ],
	[ 'vectors in place of parameters', sub { $_[0]->page(1, 'kind', $VECTOR) }, 'BLOCK: The page is of kind "vector", but must be of kind "parameters".' ],
	[ 'end of a page', sub { $_[0]->page(2, 'lower', 100) }, 'BLOCK: Field "pd_lower" is 100, but the N used slots end at byte N.' ],
	[ 'end of a page without slots', sub { my $f = shift; $f->page(($f->pages_of($ELEMENT))[0], $_, 0) foreach ('used', 'nfree') }, 'BLOCK: Field "pd_lower" is N, but must be 24 because no slot is used.' ],
	[ 'end of a page of vectors', sub { my $f = shift; $f->page(($f->pages_of($VECTOR))[0], 'lower', 10) }, 'BLOCK: Field "pd_lower" is 10, but must be between 24 and 8184.' ],
	[ 'free space', sub { my $f = shift; $f->page(open_page($f, $ELEMENT), 'upper', 8150) }, 'BLOCK: Field "pd_upper" is 8150, but must be 8160.' ],
	[ 'unused slots', sub { my $f = shift; my $b = open_page($f, $ELEMENT); $f->at($f->slot_offset($f->node($b, $f->page($b, 'used'))) + 40, 'C', 1) }, 'BLOCK: Byte N is 0x01, but the unused bytes N to 8159 must be zero.' ],
	[ 'reserved bytes of a page', sub { $_[0]->page(2, 'reserved', 1) }, 'BLOCK: Field "reserved" is 1, but must be 0.' ],
	[ 'reserved flags of a page', sub { $_[0]->page(2, 'flags', 0x40) }, 'BLOCK: Field "flags" is 64, but must be between 0 and 1.' ],
	[ 'flags of a page of vectors', sub { my $f = shift; $f->page(($f->pages_of($VECTOR))[0], 'flags', 1) }, 'BLOCK: Field "flags" is 1, but must be 0.' ],
	[ 'next page', sub { my $f = shift; my ($b) = $f->pages_of($ELEMENT); $f->page($b, 'flags', 0); $f->page($b, 'next_page', 3) }, 'BLOCK: Field "next_page" is 3, but the page is not on a free list.' ],
	[ 'slots in use', sub { $_[0]->page(2, 'used', 999) }, 'BLOCK: Field "used" is 999, but must be between 0 and N.' ],
	[ 'free slots', sub { my $f = shift; my $b = listed_page($f, $ELEMENT); $f->page($b, 'nfree', $f->page($b, 'nfree') - 1) }, 'BLOCK: Field "nfree" is N, but N slots are free.' ],
	[ 'place of vectors', sub { my $f = shift; $f->page(($f->pages_of($ELEMENT))[0], 'vector_offset', 8170) }, 'BLOCK: Field "vector_offset" is 8170, but must be between 0 and 8159.' ],
	# slots
	[ 'state', sub { my $f = shift; $f->slot(plain_element($f), 'state', 9) }, 'SLOT: The element has state 9, but must be live, shell, dead or free.' ],
	[ 'state of an upper node', sub { my $f = shift; $f->slot(upper_node($f, 1), 'state', $SHELL) }, 'SLOT: The upper node has state 2, but must be live, dead or free.' ],
	[ 'reserved bytes of a slot', sub { my $f = shift; $f->slot(plain_element($f), 'reserved', 1) }, 'SLOT: Field "uniform" is 1, but must be 0.' ],
	[ 'layer of an element', sub { my $f = shift; $f->slot(plain_element($f), 'layer', 1) }, 'SLOT: The element is on layer 1, but must be on layer 0.' ],
	[ 'layer of an upper node', sub { my $f = shift; $f->slot(upper_node($f, 1), 'layer', 0) }, 'SLOT: The upper node is on layer 0, but must be on layer 1 to N.' ],
	[ 'layer of a list', sub { my $f = shift; $f->slot(first_list($f), 'layer', 1) }, 'SLOT: The duplicate list is on layer 1, but must be on layer 0.' ],
	[ 'link to itself', sub { my $f = shift; my $n = plain_element($f); set_link($f, $n, 0, $n) }, 'SLOT: Link 0 leads to the node itself.' ],
	[ 'two links', sub { my $f = shift; my $n = plain_element($f); set_link($f, $n, 0, ($f->links($n))[1]) }, 'SLOT: Links 0 and 1 both lead to SLOT.' ],
	[ 'gap among links', sub { my $f = shift; set_link($f, plain_element($f), 1, 0) }, 'SLOT: Byte N of the slot is HEX, but must be zero because it follows the last of 1 links.' ],
	[ 'time a slot was freed', sub { my $f = shift; my $n = free_node($f, $ELEMENT); $f->at($f->slot_offset($n), 'L', 4_000_000_000) }, 'SLOT: The slot was freed at transaction 4000000000, but the next transaction is N.' ],
	[ 'time a page was freed', sub { my $f = shift; my $b = listed_page($f, $ELEMENT); $f->page($b, 'free_xid', $f->page($b, 'free_xid') + 1) }, q{SLOT: The slot was freed at transaction N, before its page's free_xid N.} ],
	[ 'removed element with duplicates', sub { my $f = shift; $f->slot(free_node($f, $ELEMENT), 'next', first_list($f)) }, 'SLOT: The element is free, but has a duplicate list at SLOT.' ],
	[ 'address of a row', sub { my $f = shift; $f->at($f->slot_offset(plain_element($f)) + 4, 'S', 0) }, 'SLOT: The element has the invalid TID (N,0).' ],
	[ 'address of an element', sub { my $f = shift; $f->slot(upper_node($f, 1), 'base_rest', 7) }, q{SLOT: The word after the address of the node's element is 7, but must be 0.} ],
	[ 'node below layer 1', sub { my $f = shift; $f->slot(upper_node($f, 1), 'next', plain_element($f)) }, 'SLOT: The node on layer 1 leads down to SLOT, but its element is at SLOT.' ],
	[ 'rows of a list', sub { my $f = shift; $f->slot(first_list($f), 'count', 999) }, 'SLOT: The duplicate list has 999 rows, but room for only N.' ],
	[ 'address of a duplicate', sub { my $f = shift; $f->at($f->row_offset(first_list($f), 1) + 4, 'S', 0) }, 'SLOT: Row 1 of the duplicate list has the invalid TID (N,0).' ],
	# links
	[ 'link to a free slot', sub { my $f = shift; set_link($f, plain_element($f), 0, free_node($f, $ELEMENT)) }, 'SLOT: A link leads to SLOT, which is free.' ],
	[ 'link beyond the file', sub { my $f = shift; set_link($f, plain_element($f), 0, 0x7FFFFFFF) }, 'SLOT: A link leads to SLOT, but the index has only N blocks.' ],
	[ 'link to the meta page', sub { my $f = shift; set_link($f, plain_element($f), 0, 1) }, 'SLOT: A link leads to block 0, slot 1, which is on the meta page.' ],
	[ 'link to an unused slot', sub { my $f = shift; my $b = open_page($f, $ELEMENT); set_link($f, plain_element($f), 0, $f->node($b, $f->page($b, 'used'))) }, 'SLOT: A link leads to SLOT, but that page has only N used slots.' ],
	[ 'link to a vector', sub { my $f = shift; set_link($f, plain_element($f), 0, $f->node(($f->pages_of($VECTOR))[0], 0)) }, 'SLOT: A link leads to SLOT, which is on a page of kind "vector" instead of "element".' ],
	[ 'link to another layer', sub { my $f = shift; set_link($f, upper_node($f, 1), 0, upper_node($f, 2)) }, 'SLOT: A link leads to SLOT, which is on layer 2 instead of 1.' ],
	[ 'empty page', sub { my $f = shift; my ($b) = $f->pages_of($ELEMENT); substr($f->{bytes}, $b * 8192, 8192) = "\0" x 8192 }, 'block 0: The free list of kind "element" leads to BLOCK, which is not initialized.' ],
	[ 'empty page that is on no free list', sub { my $f = shift; my ($b) = $f->pages_of($UPPER); substr($f->{bytes}, $b * 8192, 8192) = "\0" x 8192; $f->meta_of_kind($_, $UPPER, $NONE) foreach ('fill_page', 'free_head', 'free_tail'); foreach my $other ($f->pages_of($UPPER)) { $f->page($other, 'flags', 0); $f->page($other, 'next_page', $NONE); } $f->meta('entry', $f->node($b, 0)) }, 'block 0: The entry point is SLOT, which is on an empty page.' ],
	[ 'link of a removed node', sub { my $f = shift; set_link($f, free_node($f, $ELEMENT), 0, 0x7FFFFFFF) }, 'SLOT: A link of the removed node leads to SLOT, but the index has only N blocks.' ],
	# references to the layer below
	[ 'way down to the same layer', sub { my $f = shift; $f->slot(upper_node($f, 2), 'next', upper_node($f, 2, 1)) }, 'SLOT: The downlink leads to SLOT, which is on layer 2 instead of 1.' ],
	[ 'way down to a free slot', sub { my $f = shift; my $n = $f->slot(upper_node($f, 2), 'next'); $f->slot($n, 'state', $FREE); $f->slot($n, $_, 0) foreach ('base', 'base_rest'); my $b = $f->block_of($n); $f->page($b, 'nfree', $f->page($b, 'nfree') + 1) }, 'SLOT: The downlink leads to SLOT, which is free.' ],
	[ 'way down to another element', sub { my $f = shift; $f->slot(upper_node($f, 2), 'next', $f->slot(upper_node($f, 2, 1), 'next')) }, 'SLOT: The downlink leads to SLOT, which belongs to another element, at SLOT.' ],
	[ 'removed element', sub { my $f = shift; my $n = upper_node($f, 1); my $e = free_node($f, $ELEMENT); $f->slot($n, $_, $e) foreach ('base', 'next') }, q{SLOT: The reference to the node's element leads to SLOT, which is free.} ],
	[ 'another element', sub { my $f = shift; my $n = upper_node($f, 1); my $e = plain_element($f); $f->slot($n, $_, $e) foreach ('base', 'next') }, q{SLOT: The reference to the node's element leads to SLOT, which has a different code.} ],
	[ 'two nodes above', sub { my $f = shift; my ($n, $o) = (upper_node($f, 1), upper_node($f, 1, 1)); my $e = $f->slot($o, 'base'); $f->slot($n, $_, $e) foreach ('base', 'next');
			substr($f->{bytes}, $f->code_offset($n), $f->{code_size}) = substr($f->{bytes}, $f->code_offset($o), $f->{code_size}) },
		'SLOT: The downlink leads to SLOT, and so does that of another node.' ],
	# codes
	[ 'level of a code', sub { my $f = shift; my $at = $f->code_offset(plain_element($f)) + 18; $f->at($at, 'C', $f->at($at, 'C') ^ 0x40) }, q{SLOT: The element's code does not match its stored vector.} ],
	(map { my $i = $_; [ "factor $i of a code", sub { my $f = shift; my $at = $f->code_offset(plain_element($f)) + 4 * $i; $f->at($at, 'f', 1.5 * $f->at($at, 'f') + 0.1) }, q{SLOT: The element's code does not match its stored vector.} ] } 0 .. 3),
	[ 'vector', sub { my $f = shift; my $b = $f->block_of(plain_element($f)); $f->at($f->page($b, 'vector_block') * 8192 + 24 + $f->page($b, 'vector_offset'), 'f', 50) }, q{SLOT: The element's code does not match its stored vector.} ],
	[ 'end of vectors', sub { my $f = shift; $f->page($f->page($f->block_of(plain_element($f)), 'vector_block'), 'lower', 24) }, 'BLOCK: Byte N is HEX, but the unused bytes 24 to 8183 must be zero.' ],
	# lists of duplicates
	[ 'list of another element', sub { my $f = shift; $f->slot(plain_element($f), 'next', first_list($f)) }, 'SLOT: The reference to the next duplicate list leads to SLOT, which belongs to another element, at SLOT.' ],
	[ 'free list', sub { my $f = shift; $f->slot($f->slot(first_list($f), 'owner'), 'next', free_node($f, $DUPLICATE)) }, 'SLOT: The reference to the next duplicate list leads to SLOT, which is free.' ],
	[ 'no list', sub { my $f = shift; $f->slot(first_list($f), 'next', 0x7FFFFFFF) }, 'SLOT: The reference to the next duplicate list leads to SLOT, but the index has only N blocks.' ],
	[ 'circle', sub { my $f = shift; my $n = first_list($f); $f->slot($n, 'next', $n) }, 'BLOCK: A chain of duplicate lists returns to slot N instead of ending.' ],
	[ 'list that is lost', sub { my $f = shift; $f->slot(first_list($f), 'next', 0) }, 'SLOT: The duplicate list is not on the chain of its element at SLOT.' ],
	[ 'list of no element', sub { my $f = shift; my $n = first_list($f); my $e = $f->slot($n, 'owner'); $f->slot($e, 'next', 0) }, 'SLOT: The duplicate list is not on the chain of its element at SLOT.' ],
	# free lists, space
	[ 'head of a free list', sub { $_[0]->meta_of_kind('free_head', $ELEMENT, 9999) }, 'block 0: The free list of kind "element" leads to block 9999, but the index has only N blocks.' ],
	[ 'meta page on a free list', sub { $_[0]->meta_of_kind('free_head', $ELEMENT, 0) }, 'block 0: The free list of kind "element" leads to block 0, which is the meta page.' ],
	[ 'circle of free pages', sub { my $f = shift; my $b = listed_page($f, $ELEMENT); $f->page($b, 'next_page', $b) }, 'block 0: The free list of kind "element" returns to BLOCK instead of ending.' ],
	[ 'another kind on a free list', sub { my $f = shift; $f->meta_of_kind('free_head', $UPPER, listed_page($f, $ELEMENT)) }, 'block 0: The free list of kind "upper" leads to BLOCK, which is of kind "element".' ],
	[ 'flag of a free page', sub { my $f = shift; my ($b) = grep { $f->page($_, 'next_page') == $NONE && $f->page($_, 'flags') } $f->pages_of($ELEMENT); $f->page($b, 'flags', 0) }, 'block 0: The free list of kind "element" leads to BLOCK, whose free list flag is not set.' ],
	[ 'tail of a free list', sub { my $f = shift; $f->meta_of_kind('free_tail', $ELEMENT, listed_page($f, $ELEMENT)) }, 'block 0: The free list of kind "element" ends at BLOCK, but field "free_tail" is N.' ],
	[ 'page that is lost', sub { my $f = shift; my $b = listed_page($f, $ELEMENT); $f->meta_of_kind('free_head', $ELEMENT, $f->page($b, 'next_page')) }, 'block 0: The free list of kind "element" does not contain BLOCK, whose free list flag is set.' ],
	[ 'page to be filled', sub { my $f = shift; $f->meta_of_kind('fill_page', $ELEMENT, ($f->pages_of($VECTOR))[0]) }, 'block 0: The fill page of kind "element" is BLOCK, which is of kind "vector".' ],
	[ 'page to be filled beyond the file', sub { $_[0]->meta_of_kind('fill_page', $UPPER, 9999) }, 'block 0: The fill page of kind "upper" is block 9999, but the index has only N blocks.' ],
	[ 'vectors of two pages', sub { my $f = shift; my ($a, $b) = $f->pages_of($ELEMENT); $f->page($b, $_, $f->page($a, $_)) foreach ('vector_block', 'vector_offset') }, q{BLOCK: The page's vectors start at BLOCK, offset N, but those of earlier pages end at BLOCK, offset N.} ],
	[ 'vectors where new ones go', sub { my $f = shift; my ($b) = $f->pages_of($VECTOR); $f->meta('vector_block', $b); $f->meta('vector_offset', 0); $f->meta('vector_end', $b + 1) }, 'block 0: New vectors start at BLOCK, offset 0, but existing ones end at BLOCK, offset N.' ],
	[ 'end of the stream', sub { $_[0]->meta('vector_end', 9999) }, 'block 0: Field "vector_end" is 9999, but must be between N and N.' ],
	[ 'place in the stream', sub { $_[0]->meta('vector_offset', 8160) }, 'block 0: Field "vector_offset" is 8160, but must be between 0 and 8159.' ],
	[ 'flags of the meta page', sub { $_[0]->meta('left_out', 0x80) }, 'block 0: Field "flags" is 128, but must be between 0 and 7.' ],
	[ 'number of rows', sub { $_[0]->meta('tuples', -1) }, 'block 0: Field "tuples" is -1, but must be finite and at least 0.' ],
	[ 'reach', sub { $_[0]->meta('reach', 'nan') }, 'block 0: Field "reach" is NaN, but must be finite and at least 0.' ],
	# the entry point
	[ 'no entry point', sub { $_[0]->meta('entry', 0) }, 'SLOT: The node is live, but its graph has no entry point.' ],
	[ 'free entry point', sub { my $f = shift; $f->meta('entry', free_node($f, $ELEMENT)) }, 'block 0: The entry point is SLOT, which is free.' ],
	[ 'entry point beyond the file', sub { $_[0]->meta('entry', 0x7FFFFFFF) }, 'block 0: The entry point is SLOT, but the index has only N blocks.' ],
	[ 'low entry point', sub { my $f = shift; $f->meta('entry', upper_node($f, 1)) }, 'SLOT: The node is on layer N, but the entry point is only on layer 1.' ],
	# rows
	[ 'row in two places', sub { my $f = shift; $f->slot(plain_element($f), 'tid', $f->slot(plain_element($f, 1), 'tid')) }, 'SLOT: Row ROW is also stored at SLOT.' ],
	[ 'row twice in a list', sub { my $f = shift; my $n = first_list($f); substr($f->{bytes}, $f->row_offset($n, 0), 6) = substr($f->{bytes}, $f->row_offset($n, 1), 6) }, 'SLOT: Row ROW is also stored at SLOT.' ],
	[ 'row beyond the table', sub { my $f = shift; $f->at($f->slot_offset(plain_element($f)) + 2, 'S', 9999) }, 'SLOT: Row (9999,N) is beyond the end of the table, which has N blocks.' ],
	[ 'row that is missing', sub { my $f = shift; $f->slot(plain_element($f), 'state', $DEAD) }, 'does not have row ROW of table "t"' ],
	[ 'rows exchanged', sub { my $f = shift; my ($a, $b) = (plain_element($f), plain_element($f, 1)); my $tid = $f->slot($a, 'tid'); $f->slot($a, 'tid', $f->slot($b, 'tid')); $f->slot($b, 'tid', $tid) }, 'SLOT: The vector differs from that of row ROW.' ],
	[ 'row without a vector', sub { my $f = shift; my ($n) = $f->nodes($DUPLICATE, $LIVE, sub { $f->slot($_[0], 'count') < 5 });
			my $count = $f->slot($n, 'count'); substr($f->{bytes}, $f->row_offset($n, $count), 6) = $f->{null_row}; $f->slot($n, 'count', $count + 1) }, 'SLOT: Row ROW is in the index, but its vector is null.' ],
	[ 'nulls', sub { my $f = shift; $f->meta('left_out', $f->meta('left_out') | 1) }, 'block 0: The table has null vectors, but the meta page says that it has none.' ],
);

my $node = hnsw_node('check', 'restart_after_crash = off', 'ignore_checksum_failure = on', 'max_prepared_transactions = 5');
# An index with everything: upper layers, chains of several duplicate lists, free slots of elements and of lists, a null
$node->safe_psql('postgres', q{
	CREATE TABLE t (id int, v vector(16));
	INSERT INTO t SELECT i, test_vector(i, 16) FROM generate_series(1, 400) i;
	INSERT INTO t SELECT 1000 + i, test_vector(i % 4, 16) FROM generate_series(1, 400) i;
	INSERT INTO t VALUES (2001, NULL), (2003, array_fill(0, ARRAY[16])::vector)});
$node->safe_psql('postgres', join(';', map { "CREATE INDEX corrupted_$_ ON t USING hnsw (v vector_l2_ops) WITH (m = 4, ef_construction = 16)" } 0 .. @cases));
$node->safe_psql('postgres', q{
	CREATE INDEX cosine_idx ON t USING hnsw (v vector_cosine_ops) WITH (m = 4, ef_construction = 16);
	CREATE INDEX zero_idx ON t USING hnsw (v vector_cosine_ops) WITH (m = 4, ef_construction = 16);
	CREATE INDEX included_idx ON t USING hnsw (v vector_l2_ops, id) WITH (m = 4);
	CREATE INDEX uniform_idx ON t USING hnsw (v vector_l2_ops, id) WITH (m = 4);
	DELETE FROM t WHERE id % 10 = 0 OR id BETWEEN 1301 AND 1380});
$node->safe_psql('postgres', 'VACUUM t');
my ($block, $offset) = $node->safe_psql('postgres', 'SELECT ctid FROM t WHERE id = 2001') =~ /\((\d+),(\d+)\)/;
my $null_row = pack('SSS', 0, $block, $offset);
my @files = map { $node->data_dir . '/' . $node->safe_psql('postgres', "SELECT pg_relation_filepath('corrupted_$_')") } 0 .. $#cases;
my $zero_file = $node->data_dir . '/' . $node->safe_psql('postgres', q{SELECT pg_relation_filepath('zero_idx')});
my $included_file = $node->data_dir . '/' . $node->safe_psql('postgres', q{SELECT pg_relation_filepath('included_idx')});
my $uniform_file = $node->data_dir . '/' . $node->safe_psql('postgres', q{SELECT pg_relation_filepath('uniform_idx')});
my $cosine_file = $node->data_dir . '/' . $node->safe_psql('postgres', q{SELECT pg_relation_filepath('cosine_idx')});
my $other_file = $node->data_dir . '/' . $node->safe_psql('postgres', "SELECT pg_relation_filepath('corrupted_" . @cases . "')");

my $good = $node->safe_psql('postgres', q{SELECT elements, duplicates, unreachable, searched = elements, found, heap_rows FROM hnsw_check('corrupted_0', true, NULL)});
is($good, '362|287|0|t|1|650', 'before the change: all rows are found');
$node->stop;
foreach my $i (0 .. $#cases)
{
	my $file = HnswPages->new($files[$i]);
	my $before = $file->{bytes};
	$file->{null_row} = $null_row;
	$cases[$i][1]->($file);
	ok($file->{bytes} ne $before, "$cases[$i][0]: the file is changed");
	$file->write;
}
my $zero = HnswPages->new($zero_file);
$zero->meta('left_out', $zero->meta('left_out') | 2);
$zero->write;
my $included = HnswPages->new($included_file);
$included->at($included->slot_offset(plain_element($included)) + 17, 'L', 77777);
$included->write;
my $uniform = HnswPages->new($uniform_file);
$uniform->slot($uniform->slot(first_list($uniform), 'owner'), 'reserved', 1);
$uniform->write;
my $cosine = HnswPages->new($cosine_file);
$cosine->{file} = $other_file;
$cosine->write;
$node->start;

sub check_error
{
	my ($index, $heapallindexed) = @_;
	my $stderr = '';
	$node->psql('postgres', "\\set VERBOSITY verbose\nSET statement_timeout = '60s'; SELECT hnsw_check('$index', $heapallindexed)", stderr => \$stderr);
	return $stderr;
}

foreach my $i (0 .. $#cases)
{
	my ($name, undef, $error) = @{ $cases[$i] };
	like(check_error("corrupted_$i", 'true'), HnswPages::error_pattern("corrupted_$i", $error), $name);
}
like(check_error('corrupted_' . @cases, 'false'), HnswPages::error_pattern('corrupted_' . @cases, 'block 0: Field "metric" is 2, but the definition of the index requires 0.'), 'the file of another index');
like(check_error('zero_idx', 'true'), HnswPages::error_pattern('zero_idx', 'block 0: The table has zero vectors, but the meta page says that it has none.'), 'zero vectors');
like(check_error('included_idx', 'true'), HnswPages::error_pattern('included_idx', 'SLOT: The included values differ from those of row ROW.'), 'included values');
like(check_error('uniform_idx', 'true'), HnswPages::error_pattern('uniform_idx', 'SLOT: The element is marked as uniform, but its duplicate ROW has different included values.'), 'included values of duplicates');

# and the way out
$node->safe_psql('postgres', 'REINDEX INDEX corrupted_0');
is($node->safe_psql('postgres', q{SELECT heap_rows FROM hnsw_check('corrupted_0', true)}), '650', 'after REINDEX');

done_testing();
