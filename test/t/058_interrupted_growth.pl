# An error or a crash can end the file of a graph with 1-bit codes anywhere in a group of blocks.
# Such an index is not corrupted, and inserts complete the group.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswPages;
use HnswTest;
use Test::More;

my $node = hnsw_node('growth', 'ignore_checksum_failure = on');
my $empty = "\0" x HnswPages::BLOCK;

# A case has the first pages of the last group, as the interruption has left them, and a pattern for
# the group after inserts. V is a vector page, C has 1-bit codes, N is another page, and 0 is empty.
my %cases = (
	extent => [ 'VV', qr/^V+$/ ],
	extent_and_empty => [ 'V00', qr/^V0V+$/ ],
	first_empty => [ '0', qr/^CN/ ],
	all_empty => [ '000', qr/^C0N/ ],
	only_codes => [ 'C', qr/^CN/ ]);
my (%paths, %starts);

sub insert
{
	my ($table, $first, $last) = @_;
	return "INSERT INTO $table SELECT i, test_vector(i, 256) FROM generate_series($first, $last) i";
}

foreach my $table (sort keys %cases)
{
	$paths{$table} = $node->data_dir . '/' . $node->safe_psql(
		'postgres', qq{
		CREATE TABLE $table (id int, v vector(256));
		${\insert($table, 1, 300)};
		CREATE INDEX ${table}_idx ON $table USING hnsw (v vector_l2_ops) WITH (rerank = index);
		SELECT pg_relation_filepath('${table}_idx')});
}

$node->stop;
foreach my $table (sort keys %cases)
{
	my $file = HnswPages->new($paths{$table});
	my %kinds = (V => HnswPages::VECTOR, C => HnswPages::ONE_BIT);

	$file->{bytes} .= $empty while $file->group_start($file->blocks) != $file->blocks;
	$starts{$table} = $file->blocks;
	foreach my $letter (split //, $cases{$table}[0])
	{
		my $block = $file->blocks;
		$file->{bytes} .= $empty;
		next if $letter eq '0';
		# the header and the tail of another page of this kind
		my $model = ($file->pages_of($kinds{$letter}))[0] * HnswPages::BLOCK;
		$file->at($block * HnswPages::BLOCK + $_, 'Q', $file->at($model + $_, 'Q'))
			foreach 0, 8, 16, HnswPages::BLOCK - 8;
		next if $letter ne 'V';
		$file->meta('vector_block', $starts{$table});
		$file->meta('vector_offset', 0);
		$file->meta('vector_end', $block + 1);
	}
	$file->write;
}
$node->start;

# The server is killed after the inserts, so the WAL has to complete the groups, too.
my $all_once = '0 missed, 0 too many, 0 twice';
foreach my $table (sort keys %cases)
{
	is(rows_match($node, $table, '<->'), $all_once, "$table: after the interruption");
	$node->safe_psql('postgres', insert($table, 301, 450));
}
$node->stop('immediate');
$node->start;
is(rows_match($node, $_, '<->'), $all_once, "$_: after inserts") foreach sort keys %cases;
$node->stop;

foreach my $table (sort keys %cases)
{
	my $file = HnswPages->new($paths{$table});
	my %letters = (HnswPages::VECTOR, 'V', HnswPages::ONE_BIT, 'C');
	my $group = join('',
		map { $file->page($_, 'upper') == 0 ? '0' : $letters{ $file->page($_, 'kind') } // 'N' }
		map { $starts{$table} + $_ } 0 .. $file->group_blocks - 1);
	like($group, $cases{$table}[1], "$table: the group is $group");
}

done_testing();
