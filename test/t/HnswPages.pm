# Reads and changes the file of an index. The tables below describe the format of docs/FORMAT.md,
# and have to be changed with it.
package HnswPages;

use strict;
use warnings;
use POSIX qw(ceil);
use PostgreSQL::Test::Utils;

use constant { BLOCK => 8192, HEADER => 24, TAIL => 32, STREAM => 8160, NONE => 0xFFFFFFFF };
use constant {
	ELEMENT => 0,
	UPPER => 1,
	DUPLICATE => 2,
	KEY => 3,
	VECTOR => 4,
	PARAMS => 5,
	META => 6,
	MAP_LEAF => 7,
	KEY_ROOT => 9,
	SEGMENT => 10,
	ONE_BIT => 12
};
use constant { PART_DIRECTORY => 1, PART_ROWS => 3, PART_LISTS => 4, PART_SIZE => STREAM - 16 };
use constant { UNUSED => 0, LIVE => 1, SHELL => 2, DEAD => 3, FREE => 4 };

# Field => [ offset, type for pack() ], for the page header and the tail, the meta page, the
# header of an ivfflat segment, that of an inverted index's page, and slots.
my %page_fields = (
	lower => [ 12, 'S' ],
	upper => [ 14, 'S' ],
	special => [ 16, 'S' ],
	free_xid => [ BLOCK - TAIL, 'Q' ],
	next_page => [ BLOCK - TAIL + 8, 'L' ],
	vector_block => [ BLOCK - TAIL + 12, 'L' ],
	vector_offset => [ BLOCK - TAIL + 16, 'S' ],
	used => [ BLOCK - TAIL + 18, 'S' ],
	nfree => [ BLOCK - TAIL + 20, 'S' ],
	reserved => [ BLOCK - TAIL + 22, 'C' ],
	kind => [ BLOCK - 4, 'C' ],
	flags => [ BLOCK - 3, 'C' ],
	page_id => [ BLOCK - 2, 'S' ]);
my %meta_fields = (
	magic => [ 0, 'L' ],
	version => [ 4, 'L' ],
	dims => [ 16, 'L' ],
	m => [ 20, 'S' ],
	ef_construction => [ 22, 'S' ],
	bits => [ 26, 'c' ],
	code_size => [ 28, 'L' ],
	vector_size => [ 32, 'L' ],
	slot_size => [ 36, 'S' ],
	slot_start => [ 38, 'S' ],
	slots_per_page => [ 40, 'S' ],
	left_out => [ 42, 'S' ],
	params_size => [ 44, 'L' ],
	entry => [ 52, 'L' ],
	fill_page => [ 56, 'L' ],
	free_head => [ 76, 'L' ],
	free_tail => [ 96, 'L' ],
	inserted => [ 116, 'L' ],
	vector_block => [ 120, 'L' ],
	vector_end => [ 124, 'L' ],
	vector_offset => [ 128, 'L' ],
	layers => [ 132, 'L' ],
	tuples => [ 136, 'd' ],
	termination_ratios => [ 144, 'f' ],
	map_root => [ 164, 'L' ],
	map_root_2 => [ 172, 'L' ],
	nkeys => [ 182, 'S' ],
	key_root => [ 184, 'L' ],
	kind => [ 188, 'L' ],
	root => [ 200, 'L' ],
	root_id => [ 204, 'L' ],
	next_id => [ 208, 'L' ],
	nleaves => [ 216, 'L' ],
	end => [ 220, 'L' ],
	pending => [ 224, 'L' ],
	free => [ 228, 'L' ],
	generation => [ 200, 'Q' ],
	first_offset => [ 208, 'Q' ],
	first_block => [ 216, 'L' ],
	end_offset => [ 224, 'Q' ],
	end_block => [ 232, 'L' ],
	directory => [ 240, 'L' ],
	untrained => [ 424, 'L' ],
	appended => [ 428, 'S' ],
	supporters => [ 430, 'C' ],
	centroid_blocks => [ 432, 'L' ]);
my %segment_fields = (
	id => [ 0, 'L' ],
	next => [ 4, 'L' ],
	next_free => [ 8, 'L' ],
	stamp => [ 12, 'L' ],
	size_class => [ 24, 'C' ],
	level => [ 25, 'C' ],
	live => [ 32, 'a96' ],
	last_live => [ 124, 'L' ],
	killed => [ 128, 'a96' ],
	centroid => [ 224, 'f' ]);
my %part_fields = (
	id => [ 0, 'Q' ],
	part => [ 8, 'S' ],
	count => [ 10, 'S' ],
	next => [ 12, 'L' ],
	npostings => [ 12, 'L' ]);
my %slot_fields = (
	tid => [ 0, 'a6' ],
	base => [ 0, 'L' ],
	base_rest => [ 4, 'S' ],
	owner => [ 0, 'L' ],
	count => [ 4, 'S' ],
	generation => [ 6, 'S' ],
	state => [ 8, 'C' ],
	layer => [ 9, 'C' ],
	rows => [ 9, 'C' ],
	second => [ 10, 'S' ],
	reserved => [ 10, 'S' ],
	next => [ 12, 'L' ]);

sub new
{
	my ($class, $file) = @_;
	my $self = bless { file => $file, bytes => slurp_file($file) }, $class;
	$self->{$_} = $self->meta($_)
		foreach ('m', 'code_size', 'vector_size', 'slot_size', 'slot_start', 'slots_per_page');
	return $self;
}

sub write
{
	my ($self) = @_;
	open my $handle, '>', $self->{file} or die "$self->{file}: $!";
	binmode $handle;
	print $handle $self->{bytes};
	close $handle or die "$self->{file}: $!";
	return;
}

# Reads the number at an offset, or writes it.
sub at
{
	my ($self, $offset, $type, $value) = @_;
	my $size = length(pack($type, 0));
	substr($self->{bytes}, $offset, $size) = pack($type, $value) if defined $value;
	return unpack($type, substr($self->{bytes}, $offset, $size));
}

sub field
{
	my ($self, $fields, $start, $name, $value) = @_;
	my $field = $fields->{$name} or die "no field $name";
	return $self->at($start + $field->[0], $field->[1], $value);
}

# Read or write a field: page(BLOCK, FIELD [, VALUE]), meta(FIELD [, VALUE]), segment(BLOCK, FIELD
# [, VALUE]), part(BLOCK, FIELD [, VALUE]), slot(NODE, FIELD [, VALUE]).
sub page
{
	my ($self, $block, @rest) = @_;
	return $self->field(\%page_fields, $block * BLOCK, @rest);
}

sub meta
{
	my ($self, @rest) = @_;
	return $self->field(\%meta_fields, HEADER, @rest);
}

sub segment
{
	my ($self, $block, @rest) = @_;
	return $self->field(\%segment_fields, $block * BLOCK + HEADER, @rest);
}

sub part
{
	my ($self, $block, @rest) = @_;
	return $self->field(\%part_fields, $block * BLOCK + HEADER, @rest);
}

sub slot
{
	my ($self, $node, @rest) = @_;
	return $self->field(\%slot_fields, $self->slot_offset($node), @rest);
}

# Reads or writes after the header of an inverted index's page: (BLOCK, OFFSET, TYPE [, VALUE]).
sub part_data
{
	my ($self, $block, $offset, @rest) = @_;
	return $self->at($block * BLOCK + HEADER + 16 + $offset, @rest);
}

# Reads or writes the entry for a kind of page, or a size class, in an array of the meta page.
sub meta_of_kind
{
	my ($self, $name, $kind, $value) = @_;
	return $self->at(HEADER + $meta_fields{$name}[0] + 4 * $kind, 'L', $value);
}

sub blocks
{
	my ($self) = @_;
	return length($self->{bytes}) / BLOCK;
}

sub block_of
{
	my ($self, $node) = @_;
	return int($node / $self->{slots_per_page});
}

sub node
{
	my ($self, $block, $slot) = @_;
	return $block * $self->{slots_per_page} + $slot;
}

sub slot_offset
{
	my ($self, $node) = @_;
	return $self->block_of($node) * BLOCK + $self->{slot_start} +
		$node % $self->{slots_per_page} * $self->{slot_size};
}

# Offsets in the file: of a node's code, of one of its links, and of a row in a list of duplicates.
sub code_offset
{
	my ($self, $node) = @_;
	return $self->slot_offset($node) + 16;
}

sub link_offset
{
	my ($self, $node, $i) = @_;
	return $self->code_offset($node) + $self->{code_size} + 4 * $i;
}

sub row_offset
{
	my ($self, $node, $i) = @_;
	return $self->slot_offset($node) + 16 + 6 * $i;
}

# For a graph with 1-bit codes: the bytes of one, the blocks of a group, the first block of the
# group that has a block, and the offset of an element's 1-bit code in the file.
sub one_bit_size
{
	my ($self) = @_;
	return 8 + 8 * ceil($self->meta('dims') / 64);
}

sub group_blocks
{
	my ($self) = @_;
	return 1 + int(STREAM / $self->one_bit_size / $self->{slots_per_page});
}

sub group_start
{
	my ($self, $block) = @_;
	my $first = 1 + ceil($self->meta('params_size') / STREAM) + ($self->meta('nkeys') > 0);
	return $block - ($block - $first) % $self->group_blocks;
}

sub one_bit_offset
{
	my ($self, $node) = @_;
	my $start = $self->group_start($self->block_of($node));
	return $start * BLOCK + HEADER + ($node - $self->node($start + 1, 0)) * $self->one_bit_size;
}

sub links
{
	my ($self, $node) = @_;
	return
		grep { $_ != 0 }
		unpack('L*', substr($self->{bytes}, $self->link_offset($node, 0), 4 * 2 * $self->{m}));
}

sub pages_of
{
	my ($self, $kind) = @_;
	return
		grep { $self->page($_, 'upper') != 0 && $self->page($_, 'kind') == $kind }
		0 .. $self->blocks - 1;
}

# Returns the nodes of a kind that have a state and satisfy an optional condition.
sub nodes
{
	my ($self, $kind, $state, $condition) = @_;
	my @found;
	foreach my $block ($self->pages_of($kind))
	{
		foreach my $node (map { $self->node($block, $_) } 0 .. $self->page($block, 'used') - 1)
		{
			push @found, $node
				if $self->slot($node, 'state') == $state && (!$condition || $condition->($node));
		}
	}
	return @found;
}

# Returns a pattern for the error that an index is corrupted, with its detail and its hint.
# `expected` is "PLACE: DETAIL", literally except for these words: BLOCK stands for any block, SLOT
# for any block and slot, ROW for any TID, N for any number, and HEX for any hexadecimal number.
sub error_pattern
{
	my ($index, $expected) = @_;
	my %words = (
		BLOCK => 'block \d+',
		SLOT => 'block \d+, slot \d+',
		ROW => '\(\d+,\d+\)',
		N => '\d+',
		HEX => '0x[0-9A-F]+');
	my $message =
		$expected =~ /^(?:BLOCK|SLOT|block \d+): /
		? 'is corrupted at ' . $expected =~ s/: /\nDETAIL:  /r
		: $expected;
	my $pattern = quotemeta($message) =~ s/\b(BLOCK|SLOT|ROW|N|HEX)\b/$words{$1}/gr;
	return qr/ERROR:  XX002: index "$index" $pattern\nHINT:  REINDEX the index\./;
}

# Tests changes of this file, which is that of an index of the table `original`. A case has a name,
# a function that changes the file, a statement in which T stands for the table, and its error for
# error_pattern(). Each gets a copy of the table, and an index with the definition and this file.
sub try_changes
{
	my ($self, $node, $definition, @cases) = @_;
	my $good = $self->{bytes};
	my @paths = split /\n/, $node->safe_psql(
		'postgres',
		join(
			'',
			map {
				qq{CREATE TABLE t$_ (LIKE original); INSERT INTO t$_ TABLE original;
				CREATE INDEX t${_}_idx ON t$_ $definition;
				SELECT pg_relation_filepath('t${_}_idx');}
			} 0 .. $#cases));
	$node->stop;
	foreach my $i (0 .. $#cases)
	{
		@$self{qw(file bytes)} = ($node->data_dir . "/$paths[$i]", $good);
		$cases[$i][1]->();
		$self->write;
	}
	$node->start;
	my (undef, undef, $stderr) = $node->psql(
		'postgres',
		"\\set VERBOSITY verbose\nSET statement_timeout = '20s'; SET enable_sort = off;"
			. join('',
			map { "\n\\warn CASE\n" . $cases[$_][2] =~ s/\bT(?=\b|_)/t$_/gr . ';' } 0 .. $#cases),
		on_error_stop => 0);
	my (undef, @errors) = split /^CASE\n?/m, $stderr;
	Test::More::like(
		$errors[$_] // '',
		error_pattern("t${_}_idx", $cases[$_][3] =~ s/"T"/"t$_"/r),
		$cases[$_][0]) foreach 0 .. $#cases;
	return;
}

1;
