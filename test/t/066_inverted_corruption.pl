# Each kind of corruption of an inverted index raises an error that names it: in hnswc_check(), and
# in the statements that depend on the corrupted part. 060_corruption.pl has random changes.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswPages;
use HnswTest;
use InvertedTest;
use Test::More;

my $node = hnsw_node('corruption', 'ignore_checksum_failure = on', 'shared_buffers = 16MB');
create_sparse_functions($node);

# The index has three segments, pending rows on several pages, and free pages.
my $definition = 'USING inverted (v sparsevec_cosine_ops)';
my $insert = 'SELECT i, test_terms(i, 126, 230) FROM generate_series';
$node->safe_psql(
	'postgres', qq{
	CREATE TABLE original (id int, v sparsevec(230));
	CREATE INDEX original_idx ON original $definition;
	INSERT INTO original VALUES (0, NULL);
	INSERT INTO original $insert(1, 168) i});

# The file that is being changed.
my $file = inverted_file($node, 'original_idx');
my ($directory) = @{ $file->{directory} };
my ($root, $rows, $lists) = map { $file->{segments}[0]{$_}[0] } qw(root rows lists);
my ($first, $second, $end) = @{ $file->{pending} }[ 0, 1, -1 ];
my ($free) =
	grep { $file->part($_, 'part') == HnswPages::PART_DIRECTORY && $_ != $directory }
	1 .. $file->blocks - 1;
ok(@{ $file->{segments} } == 3 && $second != $end && $free, 'the index has all parts')
	or BAIL_OUT('nothing to corrupt');

# Offsets in part_data(), as in src/inverted/inverted_format.h.
my $pending_row = $file->meta('first_offset') % HnswPages::PART_SIZE;
my $tids = 8 * $file->part($rows, 'count');
my $weights = 4 * $file->part($lists, 'count');
my $ends = $weights + 4 * $file->part($lists, 'npostings');
my $numbers = $ends + 2 * $file->part($lists, 'count');

# What is tried with an index. T stands for its table. The inserts merge all segments.
my %statements = (
	check => q{SELECT hnswc_check('T_idx', true)},
	scan => q{SELECT FROM T ORDER BY v <=> array_fill(1, '{230}')::sparsevec LIMIT 500},
	insert => "INSERT INTO T $insert(201, 240) i",
	vacuum => q{DELETE FROM T WHERE id <> 0; VACUUM T},
	stats => q{SELECT hnswc_stats('T_idx')});
my $all = join(' ', sort keys %statements);
# This finds the first row of the first segment, but returns a nearer one.
$statements{nearest} = q{SELECT FROM T ORDER BY v <=> '{1:1,2:1}/230' LIMIT 1};
my $between = 'but must be between N and N.';
my $other_id = 'The page has part N and id N, but must have part N and id N.';

# Each case has a name, the arguments of a method of HnswPages that change the file, the names of
# statements, and their error as error_pattern() describes it.
my @cases = (
	[
		'the end of the pending rows',
		[ meta => 'end_offset', 4 ],
		$all, 'block 0: The pending rows are at bytes N to 4, expected ascending multiples of 8.'
	],
	[ 'the first block', [ meta => 'first_block', $second ], $all, "block $second: $other_id" ],
	[ 'the last block', [ meta => 'end_block', $first ], 'check', "block $first: $other_id" ],
	[
		'the last block',
		[ meta => 'end_block', $first ],
		'insert', "block $first: Field \"id\" is N, but must be N."
	],
	[ 'an old directory', [ meta => 'directory', $free ], $all, "block $free: $other_id" ],
	[
		'a page of another kind of index',
		[ page => $free, 'kind', HnswPages::SEGMENT ],
		'check insert',
		"block $free: The page is of kind \"segment\", but must be of kind \"immutable\"."
	],
	[
		'the flags of a page',
		[ page => $lists, 'flags', 1 ],
		'check', "block $lists: Field \"flags\" is 1, but must be 0."
	],

	# pending rows
	[
		'a ring without an end',
		[ part => $second, 'next', $second ],
		'check',
		'BLOCK: The ring of pending pages does not end.'
	],
	[
		'a page outside of the ring',
		[ part => 1, 'next', $file->part($file->part(1, 'next'), 'next') ],
		'check',
		'block 1: The ring has N pending pages, but the file has N.'
	],
	[ 'the id of a pending page', [ part => $second, 'id', 0 ], $all, "block $second: $other_id" ],
	[
		'the length of a pending row',
		[ part_data => $first, $pending_row + 6, 'S', 16000 ],
		$all,
		"block $first: Field \"size of a row\" is 128000, $between"
	],
	[
		'the order of pending terms',
		[ part_data => $first, $pending_row + 12, 'l', 0 ],
		'check insert',
		"block $first: Field \"term\" is 0, $between"
	],
	[
		'an infinite pending weight',
		[ part_data => $first, $pending_row + 8 + 4 * 126, 'L', 0x7F800000 ],
		'check insert',
		"block $first: A weight is Infinity, but must be finite."
	],
	[
		'another pending weight',
		[ part_data => $first, $pending_row + 8 + 4 * 126, 'f', 7 ],
		'check', "block $first: The terms or weights of row ROW do not match the table."
	],

	# the directory and a root
	[
		'an empty directory',
		[ part => $directory, 'count', 0 ],
		$all, "block $directory: Field \"count\" is 0, $between"
	],
	[
		'a cycle of directory pages',
		[ part => $directory, 'next', $directory ],
		$all, "block $directory: A segment has id 2, expected 5 to 4."
	],
	[
		'a lost segment',
		[ part => $directory, 'count', 2 ],
		'check',
		'does not have row ROW of table "T"'
	],
	[
		'too many pages',
		[ part_data => $directory, 12, 'L', 5000 ],
		$all, "block $directory: Field \"npages\" is 5000, $between"
	],
	[
		'too many rows',
		[ part_data => $directory, 16, 'L', 70000 ],
		$all, "block $directory: Field \"nrows\" is 70000, $between"
	],
	[
		'the number of entries',
		[ part_data => $directory, 20, 'L', 7 ],
		'check', "block $root: Field \"nentries\" is 7, but must be N."
	],
	[ 'the id of a root', [ part => $root, 'id', 9 ], $all, "block $root: $other_id" ],
	[
		'the size of a root',
		[ part => $root, 'count', 1 ],
		$all, "block $root: Field \"count\" is 1, but must be N."
	],
	[
		'a block in two places',
		[ part_data => $root, 8, 'L', $rows ],
		'insert', "block $root: Block $rows does not exist, or is used twice."
	],
	[ 'a block in two places', [ part_data => $root, 8, 'L', $rows ], 'check', "BLOCK: $other_id" ],
	[
		'the last term of a page',
		[ part_data => $root, 12, 'l', 5 ],
		'check scan insert',
		"block $lists: Field \"last term\" is N, but must be 5."
	],

	# rows
	[
		'the number of rows',
		[ part => $rows, 'count', 1 ],
		$all, "block $rows: Field \"count\" is 1, but must be N."
	],
	[
		'a square',
		[ part_data => $rows, 0, 'd', 2 ],
		'check',
		"block $rows: Row 0 has the stored squared norm 2, "
			. 'but the squared norm of its weights is N.N.'
	],
	[
		'an offset number',
		[ part_data => $rows, $tids + 4, 'S', 5000 ],
		'check scan vacuum',
		"block $rows: Field \"offset number\" is 5000, $between"
	],
	[
		'a row far beyond the table',
		[ part_data => $rows, $tids, 'S', 0x1000 ],
		'nearest', 'is corrupted: it refers to block N of table "T", which has only N blocks'
	],
	[
		'a row twice', [ part_data => $rows, $tids + 4, 'S', 3 ],
		'check', "block $rows: Row (0,3) is also on block $rows."
	],
	[
		'a removed row',
		[ part_data => $rows, $tids + 4, 'S', 0 ],
		'check',
		'does not have row (0,2) of table "T"'
	],
	[
		'a killed row', [ part_data => $rows, $tids + 4, 'S', 0x8002 ],
		'check', 'has marked the visible row (0,2) of table "T" as dead'
	],
	[
		'a row without a vector',
		[ part_data => $rows, $tids + 4, 'S', 1 ],
		'check', "block $rows: Row (0,1) is indexed, but its vector is null."
	],

	# lists
	[
		'the number of terms',
		[ part => $lists, 'count', 0 ],
		'check scan insert',
		"block $lists: Field \"count\" is 0, $between"
	],
	[
		'the number of postings',
		[ part => $lists, 'npostings', 5000 ],
		'check scan insert',
		"block $lists: Field \"npostings\" is 5000, $between"
	],
	[
		'the order of terms',
		[ part_data => $lists, 4, 'l', 0 ],
		'check insert',
		"block $lists: Field \"term\" is 0, $between"
	],
	[
		'another term', [ part_data => $lists, 0, 'l', 0 ],
		'check', "block $rows: The terms or weights of row (0,2) do not match the table."
	],
	[
		'the end of a list',
		[ part_data => $lists, $ends, 'S', 5000 ],
		'check scan insert',
		"block $lists: Field \"end\" is 5000, $between"
	],
	[
		'a row beyond the segment',
		[ part_data => $lists, $numbers, 'S', 5000 ],
		'check insert',
		"block $lists: Field \"row\" is 5000, $between"
	],
	[
		'the order of rows',
		[ part_data => $lists, $numbers + 4, 'S', 0 ],
		'check insert',
		"block $lists: Field \"row\" is 0, $between"
	],
	[
		'a weight that is no number',
		[ part_data => $lists, $weights, 'L', 0x7FC00000 ],
		'check insert',
		"block $lists: A weight is NaN, but must be finite."
	]);

sub try_cases
{
	my @tries;
	foreach my $case (@_)
	{
		my ($name, $change, $names, $error) = @$case;
		my ($method, @arguments) = @$change;
		push @tries, map {
			[ "$name, $_", sub { $file->$method(@arguments) }, $statements{$_}, $error ]
			}
			split / /, $names;
	}
	return $file->try_changes($node, $definition, @tries);
}

try_cases(@cases);

### BM25 adds frequencies, the sizes of rows, and words

$definition = 'USING inverted (v)';
$insert = 'SELECT i, test_lexemes(i, 125) FROM generate_series';
$node->safe_psql(
	'postgres', qq{
	SELECT 'DROP TABLE ' || string_agg(tablename, ', ') FROM pg_tables
		WHERE schemaname = 'public' \\gexec
	CREATE TABLE original (id int, v tsvector);
	CREATE INDEX original_idx ON original $definition;
	INSERT INTO original $insert(1, 120) i});
$file = inverted_file($node, 'original_idx');
($root, $rows, $lists) = map { $file->{segments}[0]{$_}[0] } qw(root rows lists);
$first = $file->{pending}[0];
$pending_row = $file->meta('first_offset') % HnswPages::PART_SIZE;
$weights = 4 * $file->part($lists, 'count');
$ends = $weights + 4 * $file->part($lists, 'npostings');
my $pending_weights = $pending_row + 16 + 4 * 125;
my $pending_size = $pending_weights + 4 * 125;
my ($leaf) = @{ $file->{segments}[0]{dictionary} };
my @entries = dictionary_entries($file, $leaf);

# A size has the length and then the number of positions. A weight has the frequency and then the
# length.
my $query = "bm25_query('T', 'simple', '" . join(' ', map { "w$_" } 1 .. 230) . "')";
%statements = (
	check => $statements{check},
	insert => "INSERT INTO T $insert(201, 240) i",
	query => "SELECT $query",
	# Only the check notices wrong statistics. The weights that they give have to be valid.
	search_and_check => "SELECT hnswc_check('T_idx', true) FROM (
		SELECT FROM T ORDER BY v <#> (SELECT ${query}::text::bm25_weights) LIMIT 1) s");
my $other_length = 'A row has the length N, but its weights say N to N.';
my $other_row = 'The terms or weights of row ROW do not match the table.';
my $npositions = $file->part_data($first, $pending_size + 4, 'L');

try_cases(
	[
		'the number of pending words',
		[ part_data => $first, $pending_row + 8, 'L', 600000 ],
		'check insert query',
		"block $first: Field \"nterms\" is 600000, $between"
	],
	[
		'the kind of a pending row',
		[ part_data => $first, $pending_row + 6, 'S', 3 ],
		'check insert query',
		"block $first: Field \"kind\" is 3, but must be 1."
	],
	[
		'the bytes of pending words',
		[ part_data => $first, $pending_row + 12, 'L', 2000 ],
		'check insert query',
		"block $first: Field \"nbytes\" is 2000, but must be N."
	],
	[
		'the length of a pending word',
		[ part_data => $first, $pending_row + 16, 'l', 5000 ],
		'check insert query',
		"block $first: Field \"length of a word\" is 5000, $between"
	],
	[
		'the order of pending words',
		[ part_data => $first, $pending_size + 8, 'a', 'x' ],
		'check insert',
		"block $first: Term 1 is not greater than the one before."
	],
	[
		'another pending word',
		[ part_data => $first, $pending_size + 8, 'a', 'a' ],
		'check', "block $first: $other_row"
	],
	(   map {
			my ($place, $block, $at) = @$_;
			map {
				[
					"the frequency $_ in $place",
					[ part_data => $block, $at, 'S', $_ ],
					'insert search_and_check',
					"block $block: Field \"frequency\" is $_, $between"
				]
			} 0, 65535
		} [ 'a pending row', $first, $pending_weights ],
		[ 'a list', $lists, $weights ]),
	[
		'the length in a pending weight',
		[ part_data => $first, $pending_weights + 6, 'S', 20 ],
		'search_and_check',
		"block $first: $other_length"
	],
	[
		'the length in a posting',
		[ part_data => $lists, $weights + 2, 'S', 60000 ],
		'search_and_check',
		"block $rows: $other_length"
	],
	[
		'the length of a pending row',
		[ part_data => $first, $pending_size, 'L', 0 ],
		'search_and_check',
		"block $first: Field \"length\" is 0, $between"
	],
	[
		'too few positions of a pending row',
		[ part_data => $first, $pending_size + 4, 'L', 1 ],
		'search_and_check',
		"block $first: Field \"length\" is N, $between"
	],
	[
		'one more position of a pending row',
		[ part_data => $first, $pending_size + 4, 'L', $npositions + 1 ],
		'search_and_check',
		"block $first: $other_row"
	],
	[
		'the length of a row',
		[ part_data => $rows, 0, 'L', $file->part_data($rows, 0, 'L') + 1 ],
		'search_and_check',
		"block $rows: $other_length"
	],
	[
		'too many positions of a row',
		[ part_data => $rows, 4, 'L', 60000 ],
		'search_and_check',
		"block $rows: Field \"length\" is N, $between"
	],
	(   map {
			[
				"the total $_->[0]",
				[ part_data => $leaf, $entries[ $_->[1] ]{value_at}, 'C', $_->[2] ],
				'search_and_check', "block $leaf: Field \"total\" is N, but must be N."
			]
		} [ 'rows', -3, 0 ],
		[ 'length', -2, 0xFF ],
		[ 'number of positions', -1, 0xFF ]),
	[ 'the id of a root', [ part => $root, 'id', 9 ], 'query', "block $root: $other_id" ],
	[
		'the end of a list',
		[ part_data => $lists, $ends, 'S', 5000 ],
		'search_and_check',
		"block $lists: Field \"end\" is 5000, $between"
	]);

### A dictionary of several pages, with key columns

# Each row has its own words, so that the dictionary is large. Row 1 is null.
$definition = 'USING inverted (tenant, v)';
$node->safe_psql(
	'postgres', qq{
	SELECT 'DROP TABLE ' || string_agg(tablename, ', ') FROM pg_tables
		WHERE schemaname = 'public' \\gexec
	CREATE TABLE original AS SELECT id, id % 2 AS tenant, CASE WHEN id > 1
			THEN array_to_tsvector(ARRAY['all', 'w' || md5(id::text)]) END AS v
		FROM generate_series(1, 400) id;
	CREATE INDEX original_idx ON original $definition});
$file = inverted_file($node, 'original_idx');
($root, $lists) = map { $file->{segments}[0]{$_}[0] } qw(root lists);
my ($top, @leaves) = @{ $file->{segments}[0]{dictionary} };
cmp_ok(scalar @leaves, '>=', 3, 'the dictionary has several leaves');
($leaf) = @leaves;
@entries = dictionary_entries($file, $leaf);
my @children = dictionary_entries($file, $top);
my ($key_total) = grep { $_->{text} =~ /^\xFE/ } map { dictionary_entries($file, $_) } @leaves;
my ($totals_leaf) = grep { (dictionary_entries($file, $_))[-1]{text} =~ /^[\xFE\xFF]/ } @leaves;
$weights = 4 * $file->part($lists, 'count');
$numbers = $weights + 4 * $file->part($lists, 'npostings') + 2 * $file->part($lists, 'count');

# The prefix reads all words of the first key.
%statements = (
	check => $statements{check},
	vacuum => 'DELETE FROM T WHERE id > 300; VACUUM (INDEX_CLEANUP on) T',
	scan => q{SELECT FROM T WHERE tenant = 0
		ORDER BY v <#> $$k1=1 b=1 mean_length=1 mean_weight=1 'all':1 'w'*:1$$ LIMIT 1});
$all = 'check scan vacuum';
my $other_parent = "The page's last term is not the one that its parent has.";

try_cases(
	[
		'a segment without a dictionary',
		[ part => $root, 'next', 0 ],
		$all, "block $root: Field \"dictionary\" is 0, $between"
	],
	[ 'lists as the top', [ part => $root, 'next', $lists ], $all, "block $lists: $other_id" ],
	[
		'a leaf as the top',
		[ part => $root, 'next', $leaf ],
		'check vacuum', "block $leaf: The dictionary has 1 pages, but must have N."
	],
	[
		'a page that is its own child',
		[ part_data => $top, $children[0]{value_at}, 'C', $top ],
		'check scan',
		"block $top: Field \"level\" is 1, but must be 0."
	],
	[
		'too many levels',
		[ part_data => $top, 0, 'S', 500 ],
		$all, "block $top: Field \"level\" is 500, $between"
	],
	[
		'a leaf in two places',
		[ part_data => $top, $children[1]{value_at}, 'C', $leaf ],
		'check', "block $leaf: $other_parent"
	],
	[
		'another term in the parent',
		[ part_data => $top, $children[0]{value_at} - 1, 'a', 'z' ],
		'check vacuum', "block $leaf: $other_parent"
	],
	[
		'an empty leaf',
		[ part => $leaf, 'count', 0 ],
		$all, "block $leaf: Field \"count\" is 0, $between"
	],
	[
		'entries beyond the page',
		[ part_data => $leaf, 2, 'S', 9000 ],
		$all,
		"block $leaf: Field \"size\" is 9000, $between"
	],
	[
		'too few bytes for the entries',
		[ part_data => $leaf, 2, 'S', $file->part_data($leaf, 2, 'S') - 1 ],
		'check vacuum',
		"block $leaf: Field \"offset\" is N, $between"
	],
	[
		'the start of a run',
		[ part_data => $leaf, 4, 'S', 1 ],
		$all, "block $leaf: Field \"start\" is 1, but must be 0."
	],
	[
		'dropping more than a term has',
		[ part_data => $leaf, $entries[1]{at}, 'C', 0xE1 ],
		$all,
		"block $leaf: Field \"dropped\" is 14, $between"
	],
	[
		'a term that appends nothing',
		[ part_data => $leaf, $entries[1]{at}, 'C', 0x10 ],
		$all,
		"block $leaf: Field \"appended\" is 0, $between"
	],
	[
		'the order of words',
		[ part_data => $leaf, $entries[5]{suffix_at}, 'a', ' ' ],
		$all,
		"block $leaf: Term 5 is not greater than the one before."
	],
	[
		'an unknown tag',
		[ part_data => $leaf, $entries[0]{value_at} - 1, 'C', 0 ],
		'check vacuum', "block $leaf: Field \"tag\" is 0, $between"
	],
	[
		'words of rows without a value',
		[ part_data => $leaf, $entries[0]{value_at} - 1, 'C', 3 ],
		'check',
		"block $leaf: Term 1 has row N, which has another kind or key."
	],
	[
		'a row under the wrong key',
		[ part_data => $lists, $numbers, 'S', 0 ],
		'check', "block $leaf: Term 1 has row 1, which has another kind or key."
	],
	[
		'a weight in the list of a key',
		[ part_data => $lists, $weights, 'L', 7 ],
		'check vacuum',
		"block $lists: Field \"weight\" is 7, but must be 0."
	],
	[
		'the number of postings of a word',
		[ part_data => $leaf, $entries[5]{value_at}, 'C', 9 ],
		'check vacuum',
		"block $leaf: Field \"number of postings\" is 9, but must be 1."
	],
	[
		'the number of the first term',
		[ part => $leaves[1], 'next', 7 ],
		'check vacuum', "block $leaves[1]: Field \"number of a term\" is 7, but must be N."
	],
	[
		'the rows of a key',
		[ part_data => $totals_leaf, $key_total->{value_at}, 'C', 0x81 ],
		'check',
		"block $totals_leaf: Field \"total\" is 129, but must be 200."
	]);

### Segments pile up while merges fail. So a small index gets a directory of two pages.

sub set_first_list_count
{
	my ($count) = @_;
	my $piled = inverted_file($node, 'piled_idx');
	my $block = $piled->{segments}[0]{lists}[0];
	my $before = $piled->part($block, 'count');
	$node->stop;
	$piled->part($block, 'count', $count);
	$piled->write;
	$node->start;
	return $before;
}

# A long row makes its insert write a segment, which also has the short row before it.
$node->safe_psql(
	'postgres', q{
	CREATE TABLE piled (id int, v sparsevec(7000)) WITH (autovacuum_enabled = off);
	INSERT INTO piled VALUES (0, test_terms(0, 6200, 7000));
	CREATE INDEX piled_idx ON piled USING inverted (v)});
my $count = set_first_list_count(0);
$node->safe_psql(
	'postgres', q{
	DO $$ BEGIN FOR i IN 1..345 LOOP
		INSERT INTO piled VALUES (i, test_terms(i, 9, 7000));
		BEGIN
			INSERT INTO piled VALUES (-i, test_terms(0, 6200, 7000));
		EXCEPTION WHEN index_corrupted THEN NULL;
		END;
	END LOOP; END $$});
set_first_list_count($count);
foreach my $pages (2, 1)
{
	is(scalar @{ inverted_file($node, 'piled_idx')->{directory} },
		$pages, "the directory has $pages pages");
	is( $node->safe_psql(
			'postgres', q{
			SELECT count(*) FILTER (WHERE id > 0) FROM piled;
			SELECT test_exact(
				'SELECT v <#> test_terms(5, 60, 7000) FROM piled ORDER BY 1 LIMIT 400');
			SELECT heap_rows = (SELECT count(*) FROM piled) FROM hnswc_check('piled_idx', true);
			VACUUM piled}),
		"345\nsame\nt",
		"$pages pages: a search and a check find all rows");
}

done_testing();
