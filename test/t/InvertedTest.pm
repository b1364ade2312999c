# Functions for the TAP tests of inverted indexes.
package InvertedTest;

use strict;
use warnings;
use Exporter 'import';
use File::Basename;
use HnswPages;
use PostgreSQL::Test::Utils;
our @EXPORT = qw(create_sparse_functions dictionary_entries inverted_file);

# Creates the functions of include/test_sparse.sql, and test_terms().
sub create_sparse_functions
{
	my ($node) = @_;
	return $node->safe_psql(
		'postgres',
		slurp_file(dirname(__FILE__) . '/../include/test_sparse.sql') . q{
		-- Returns n adjacent terms of equal weight. It is much faster than test_sparse(). A pending
		-- page has room for eight rows of 126 terms, or for one of 1,017.
		CREATE FUNCTION test_terms(i int, n int, dims int) RETURNS sparsevec
		LANGUAGE sql IMMUTABLE PARALLEL SAFE
		RETURN (array_fill(0::real, ARRAY[i % 97])
			|| array_fill((hashint4(i) / 2 ^ 32 + 1)::real, ARRAY[n])
			|| array_fill(0::real, ARRAY[dims - n - i % 97]))::sparsevec});
}

# Returns the entries of a dictionary's page. Each has `text` and `value`, and these offsets in
# part_data(): `at` of its first byte, `suffix_at` of the bytes that it appends, and `value_at`.
sub dictionary_entries
{
	my ($file, $block) = @_;
	my $count = $file->part($block, 'count');
	my $at = 4 + 2 * int(($count + 31) / 32);
	my $byte = sub { return $file->part_data($block, $at++, 'C') };
	my $varint = sub {
		my ($value, $shift, $last) = (0, -7, 0x80);
		$value |= (($last = $byte->()) & 0x7F) << ($shift += 7) while $last & 0x80;
		return $value;
	};
	my @entries;
	foreach my $i (0 .. $count - 1)
	{
		my %entry = (at => $at, text => $i % 32 ? $entries[-1]{text} : '');
		my $head = $byte->();
		my ($dropped, $appended) = map { $_ == 15 ? $varint->() : $_ } $head >> 4, $head & 15;
		$entry{suffix_at} = $at;
		$entry{text} = substr($entry{text}, 0, length($entry{text}) - $dropped)
			. pack('C*', map { $byte->() } 1 .. $appended);
		$entry{value_at} = $at;
		$entry{value} = $varint->();
		push @entries, \%entry;
	}
	return @entries;
}

# Returns the blocks of a dictionary's page and of its descendants, or none for block 0.
sub dictionary_blocks
{
	my ($file, $block) = @_;
	return () if $block == 0;
	return $block if $file->part_data($block, 0, 'S') == 0;
	return $block, map { dictionary_blocks($file, $_->{value}) } dictionary_entries($file, $block);
}

# Returns the HnswPages of an index, with these further entries, which are lists of blocks:
# `pending` has the pages of pending rows, and `directory` those of the directory. Each element of
# `segments` has `root`, `rows`, `lists` and `dictionary`, which begins with the top page.
sub inverted_file
{
	my ($node, $index) = @_;
	my $path = $node->safe_psql('postgres', "CHECKPOINT; SELECT pg_relation_filepath('$index')");
	my $file = HnswPages->new($node->data_dir . "/$path");

	my @pending = $file->meta('first_block');
	push @pending, $file->part($pending[-1], 'next') while $pending[-1] != $file->meta('end_block');
	$file->{pending} = \@pending;
	for (my $block = $file->meta('directory'); $block != 0; $block = $file->part($block, 'next'))
	{
		push @{ $file->{directory} }, $block;
		foreach my $i (0 .. $file->part($block, 'count') - 1)
		{
			my $root = $file->part_data($block, 24 * $i + 8, 'L');
			my @blocks =
				map { $file->part_data($root, 8 * $_, 'L') } 0 .. $file->part($root, 'count') - 1;
			push @{ $file->{segments} },
				{
				root => [$root],
				rows => [ grep { $file->part($_, 'part') == HnswPages::PART_ROWS } @blocks ],
				lists => [ grep { $file->part($_, 'part') == HnswPages::PART_LISTS } @blocks ],
				dictionary => [ dictionary_blocks($file, $file->part($root, 'next')) ]
				};
		}
	}
	return $file;
}

1;
