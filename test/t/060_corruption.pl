# Corrupted files. Whatever bytes an index consists of, each statement that uses it ends soon, with
# a result or with an error that names the index and the block. The server does not crash, and the
# table is unchanged. If hnswc_check() finds nothing, a scan of the whole index is right.
#
# A database with many indexes is copied as files, so that shared buffers have no pages of the copy.
# Then the file of each index in the copy gets one change, and the index is searched, extended,
# vacuumed and checked.
#
# HNSWC_SEED chooses the changes. The file of a failure is kept.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use PostgreSQL::Test::Utils;
use Test::More;

my $seed = test_seed(42);
my $copies = scaled(5);
# Time limits in seconds: for a statement, and for a copy whose statements cannot be canceled.
my ($patience, $limit) = (20, 300);
my $page = 8192;

# The kinds of index. `value` is the column's value for row i. `query` is what searches look for,
# by default the value of a row. `key` is a key column. Other missing entries have these defaults.
my %defaults = (
	type => 'vector(24)',
	value => 'test_vector(i, 24)',
	opclass => 'vector_l2_ops',
	operator => '<->',
	options => 'm = 4, ef_construction = 16',
	include => '',
	key => '',
	method => 'hnsw');
my %cosine = (opclass => 'vector_cosine_ops', operator => '<=>');
my %bit = (type => 'bit(64)', value => 'hashint8extended(i, 1)::bit(64)');
my %ivfflat = (method => 'ivfflat');
my %inverted = (
	method => 'inverted',
	type => 'sparsevec(24)',
	value => 'test_vector(i, 24)::sparsevec',
	options => '');
my %kinds = (
	l2 => { options => '' },
	few_links => { %cosine, options => 'm = 2, bits = 4, rerank = table, ef_construction = 8' },
	copies => {
		opclass => 'vector_ip_ops',
		operator => '<#>',
		options => 'm = 4, bits = 4, rerank = index, ef_construction = 16'
	},
	near_duplicates => {
		value => 'test_vector(i % 2 * i, 24)'
			. ' + test_vector(i, 24) * array_fill(1e-3, ARRAY[24])::vector'
	},
	exact => { options => 'm = 4, bits = 32, ef_construction = 16' },
	l1 => { opclass => 'vector_l1_ops', operator => '<+>' },
	wide => {
		type => 'vector(700)',
		value => 'test_vector(i % 280, 700)',
		options => 'm = 3, bits = 4, ef_construction = 8'
	},
	centroids => { value => 'test_vector(i, 24) + array_fill(i / 421 * 9, ARRAY[24])::vector' },
	one_bit => {
		%cosine,
		type => 'vector(256)',
		value => 'test_vector(i, 256)',
		options => 'm = 4, rerank = index, ef_construction = 8'
	},
	halves => {
		type => 'halfvec(24)',
		value => 'test_vector(i, 24)::halfvec',
		opclass => 'halfvec_cosine_ops',
		operator => '<=>'
	},
	bytes => {
		type => 'int8vec(24)',
		value => '(test_vector(i, 24) * array_fill(30, ARRAY[24])::vector)::int8vec',
		opclass => 'int8vec_l2_ops'
	},
	bits => { %bit, opclass => 'bit_hamming_ops', operator => '<~>' },
	jaccard => { %bit, opclass => 'bit_jaccard_ops', operator => '<%>' },
	lists => { %ivfflat, options => '' },
	lists_copy => { %ivfflat, %cosine, options => 'bits = 2, rerank = index' },
	lists_product => {
		%ivfflat,
		opclass => 'vector_ip_ops',
		operator => '<#>',
		options => 'bits = 0.5'
	},
	lists_arrays => {
		%ivfflat,
		type => 'vector(24)[]',
		value => 'ARRAY[test_vector(i, 24), test_vector(-i, 24)]',
		opclass => 'vector_max_sim_ops',
		operator => '<#>',
		options => ''
	},
	lists_included =>
		{ %ivfflat, include => 'INCLUDE (id, u)', options => 'bits = 1, rerank = index' },
	lists_keys => { %ivfflat, key => 'id', options => 'rerank = index' },
	lists_tenants => { %ivfflat, %cosine, key => '(id % 3)', options => 'bits = 1' },
	sparse => {
		type => 'sparsevec(500)',
		value => q[format('{%s:1,%s:%s}/500', 1 + i % 100, 101 + i % 37, i)::sparsevec],
		opclass => 'sparsevec_l2_ops'
	},
	terms => { %inverted, opclass => 'sparsevec_ip_ops', operator => '<#>' },
	terms_cosine => { %inverted, opclass => 'sparsevec_cosine_ops', operator => '<=>' },
	words => {
		%inverted,
		type => 'tsvector',
		value => 'test_lexemes(i, 24)',
		query => q{bm25_query('words', 'simple', (SELECT string_agg('w' || 3 * i, ' ')
			FROM generate_series(1, 40) i))},
		opclass => 'tsvector_bm25_ops',
		operator => '<#>'
	});
$_ = { %defaults, %$_ } foreach values %kinds;
my @kinds = sort keys %kinds;
# more indexes of one kind, for specific changes
my @cases = map { "case$_" } 1 .. 16;
$kinds{$_} = { %{ $kinds{l1} }, options => "$defaults{options}, rerank = index" } foreach @cases;

# Data checksums, the default since PostgreSQL 18, would report the corruption first, so they are
# off.
my $node = hnsw_node(
	'corruption',
	'restart_after_crash = off',
	'ignore_checksum_failure = on',
	'max_connections = 20');

# Free lists need deleted rows: whole pages of them, and duplicates. There are also several layers,
# lists of duplicates in several slots, and pages that INSERT has added.
sub table_of
{
	my ($kind) = @_;
	my ($type, $value, $opclass, $options, $method, $include) =
		@{ $kinds{$kind} }{qw(type value opclass options method include)};
	my $with = $options ? "$include WITH ($options)" : $include;
	my $columns = join(', ', $kinds{$kind}{key} || (), "v $opclass");
	return qq{
		CREATE TABLE $kind (id int, v $type,
			u uuid GENERATED ALWAYS AS (md5(id::text)::uuid) STORED);
		INSERT INTO $kind SELECT i, $value FROM generate_series(1, 300) i;
		INSERT INTO $kind SELECT 300 + n, $value
			FROM (SELECT n, 7 AS i FROM generate_series(1, 120) n) s;
		CREATE INDEX ${kind}_idx ON $kind USING $method ($columns) $with;
		INSERT INTO $kind SELECT i, $value FROM generate_series(421, 500) i;
		INSERT INTO $kind SELECT 500 + n, $value
			FROM (SELECT n, 9 AS i FROM generate_series(1, 90) n) s;
		DELETE FROM $kind WHERE id BETWEEN 101 AND 180 OR id BETWEEN 301 AND 350
			OR id BETWEEN 421 AND 440 OR id > 550;
		VACUUM $kind;
		DELETE FROM $kind WHERE id > 540;
	};
}

sub is_graph { return $kinds{ $_[0] }{method} eq 'hnsw'; }

# The other indexes need more rows, for leaves to be split and for segments to be merged.
sub more_rows
{
	my ($kind, $count) = @_;
	return "INSERT INTO $kind SELECT 541 + i % 400, $kinds{$kind}{value}
		FROM generate_series(1, $count) i;";
}

my (%template, %expected, %path, %good);
foreach my $template ([ kinds => @kinds ], [ cases => @cases ])
{
	my ($database, @tables) = @$template;
	$node->safe_psql('postgres', "CREATE DATABASE $database TEMPLATE postgres");
	$node->safe_psql($database, join("\n", map { table_of($_) } @tables));
	$node->safe_psql($database, more_rows($_, 1200)) foreach grep { !is_graph($_) } @tables;
	foreach my $kind (@tables)
	{
		$template{$kind} = $database;
		# rows left after statements()
		$expected{$kind} =
			$node->safe_psql($database, "SELECT count(*) FROM $kind WHERE id % 5 <> 0");
		$path{$kind} = $node->safe_psql($database, "SELECT pg_relation_filepath('${kind}_idx')");
	}
}
cmp_ok($node->safe_psql('kinds', "SELECT details['centroids'] FROM hnswc_stats('centroids_idx')"),
	'>', 2, 'inserts have appended a centroid');
$node->safe_psql('postgres', 'CHECKPOINT');
foreach my $kind (@kinds, @cases)
{
	$good{$kind} = slurp_file($node->data_dir . "/$path{$kind}");
	cmp_ok(length($good{$kind}) / $page, '>=', 6, "$kind: the file has several pages");
}

# Fields of a page's tail and of the meta page that the tests change: offset, size and place.
my %meta = (
	magic => 0,
	version => 4,
	params_block => 48,
	entry => 52,
	fill_page => 56,
	free_head => 76,
	free_tail => 96,
	vector_block => 120,
	vector_end => 124,
	vector_offset => 128,
	root => 200);
my %tail = (
	next_page => 8,
	vector_block => 12,
	vector_offset => 16,
	used => 18,
	nfree => 20,
	kind => 28,
	flags => 29);

sub meta_at
{
	my ($field, $i) = @_;
	return 24 + $meta{$field} + 4 * ($i // 0);
}

sub tail_at
{
	my ($block, $field) = @_;
	return ($block + 1) * $page - 32 + $tail{$field};
}

sub u32
{
	my ($bytes, $at) = @_;
	return unpack('L', substr($bytes, $at, 4));
}

sub u16
{
	my ($bytes, $at) = @_;
	return unpack('S', substr($bytes, $at, 2));
}

sub blocks
{
	my ($bytes) = @_;
	return length($bytes) / $page;
}

sub page_kind
{
	my ($bytes, $block) = @_;
	return ord(substr($bytes, tail_at($block, 'kind'), 1));
}

sub slot_at
{
	my ($bytes, $block, $slot) = @_;
	return $block * $page + u16($bytes, 24 + 38) + $slot * u16($bytes, 24 + 36);
}

sub node_at
{
	my ($bytes, $node) = @_;
	my $per = u16($bytes, 24 + 40);
	return slot_at($bytes, int($node / $per), $node % $per);
}

# Returns the first block of a kind of page.
sub block_of
{
	my ($bytes, $kind) = @_;
	return (grep { page_kind($bytes, $_) == $kind } 1 .. blocks($bytes) - 1)[0];
}

sub word
{
	my ($bytes, $at, $value) = @_;
	substr($bytes, $at, 4) = pack('L', $value);
	return $bytes;
}

sub byte
{
	my ($bytes, $at, $value) = @_;
	substr($bytes, $at, 1) = chr($value);
	return $bytes;
}

sub write_file
{
	my ($file, $content) = @_;
	open my $handle, '>', $file or die "$file: $!";
	binmode $handle;
	print $handle $content;
	close $handle;
}

my $copied = 0;

# Copies a database. `files` replaces the files of some of its indexes.
sub corrupted_copy
{
	my (%files) = @_;
	my $name = 'copy' . ++$copied;
	my ($template) = map { $template{$_} } keys %files;
	$node->safe_psql('postgres', "CREATE DATABASE $name TEMPLATE $template STRATEGY file_copy");
	my $oid = $node->safe_psql('postgres', "SELECT oid FROM pg_database WHERE datname = '$name'");
	foreach my $kind (keys %files)
	{
		my $file = $node->data_dir . "/$path{$kind}";
		$file =~ s{base/\d+/}{base/$oid/};
		write_file($file, $files{$kind});
	}
	return $name;
}

# Returns an ORDER BY expression for the index of a kind.
sub order_of
{
	my ($kind) = @_;
	my ($operator, $value, $query) = @{ $kinds{$kind} }{qw(operator value query)};
	$query //= "(SELECT v FROM (SELECT $value AS v FROM generate_series(9, 9) i) s)";
	return "v $operator $query";
}

# Returns a condition that all rows pass, and with which a search can use the index of a kind.
sub all_of
{
	my ($kind) = @_;
	return $kinds{$kind}{key} ? "$kinds{$kind}{key} IS NOT NULL" : 'true';
}

# Returns the statements that are run with an index, after an optional first one, in which TABLE
# stands for the table's name.
sub statements
{
	my ($kind, $first) = @_;
	my $value = $kinds{$kind}{value};
	my $order = order_of($kind);
	my $all = "$kind WHERE ${\all_of($kind)}";
	my $check = "SELECT count(*) FROM hnswc_check('${kind}_idx', true);";
	# searches with a filter read the included columns
	my @filters = (
		'id % 2 = 0 AND id > 7',
		'id < 5',
		q{id IN (1, 20, 300, 545) OR md5(id::text)::uuid > }
			. q{'e0000000-0000-0000-0000-000000000000'});
	@filters = () unless $kinds{$kind}{opclass} =~ /,/ || $kinds{$kind}{include};
	@filters = map { "$kinds{$kind}{key} $_" } 'IN (1, 300, 545)', '> 1' if $kinds{$kind}{key};
	my $filtered = join('',
		map { "SELECT count(*) FROM (SELECT id FROM $kind WHERE $_ ORDER BY $order LIMIT 10) s;" }
			@filters);
	my $inserted = is_graph($kind) ? 1060 : 1900;
	# The planner reads the meta page, unless index scans are off.
	my $delete = "DELETE FROM $kind WHERE id >= 1000 OR id % 5 = 0;";
	$first =~ s/TABLE/$kind/g;
	return qq{
		\\warn AT $kind
		$first
		SELECT count(*) FROM (SELECT id FROM $all ORDER BY $order LIMIT 10) s;
		SELECT count(*) FROM (SELECT id FROM $all ORDER BY $order) s;
		$filtered
		$check
		\\if :ERROR
		\\else
		SELECT 'wrong $kind'
		WHERE ARRAY(SELECT $order FROM $all ORDER BY 1) <> ARRAY(SELECT unnest(array_agg($order))
			FROM $kind ORDER BY 1);
		\\if :ERROR
		\\echo wrong $kind
		\\endif
		\\endif
		SELECT count(*) FROM hnswc_stats('${kind}_idx', true);
		SELECT hnswc_prewarm('${kind}_idx', 'nodes');
		INSERT INTO $kind SELECT i, $value FROM generate_series(1000, $inserted) i;
		INSERT INTO $kind SELECT 2000 + n, $value
			FROM (SELECT n, 9 AS i FROM generate_series(1, 40) n) s;
		$delete
		SELECT :'SQLSTATE' = 'XX001' AS is_meta_page_invalid \\gset
		\\if :is_meta_page_invalid
		SET enable_indexscan = off; $delete RESET enable_indexscan;
		\\endif
		VACUUM $kind;
		SELECT count(*) FROM (SELECT id FROM $all ORDER BY $order) s;
		INSERT INTO $kind SELECT i, $value FROM generate_series(3000, 3060) i;
		VACUUM $kind;
		$check
		RESET enable_seqscan; SET enable_indexscan = off;
		SELECT 'rows $kind', count(*) FROM $kind WHERE id < 1000;
		SET enable_seqscan = off; RESET enable_indexscan;
	};
}

# Returns true if a statement may end with this message. An error has to name the index and, unless
# it concerns the whole file, a block. If PostgreSQL itself rejects the page, the error names the
# file.
sub is_good_error
{
	my ($kind, $line) = @_;
	my $index = qr/ERROR:  XX002: index "${kind}_idx"/;
	return 1 if $line =~ /$index is corrupted at block \d+(, slot \d+)?: /;
	return 1 if $line =~ /$index (has format version|was built by)/;
	return 1 if $line =~ /$index is corrupted: it refers to block \d+ of table "$kind", /;
	return 1
		if $line =~ /$index does not have (vector \d+ of )?row \(\d+,\d+\) of table "$kind"/;
	return 1 if $line =~ /$index has marked the visible row \(\d+,\d+\) of table "$kind"/;
	return 1 if $line =~ /ERROR:  XX001: invalid page in block \d+ of relation/;
	return 0;
}

# Runs all statements on the indexes of a copy. Returns the unacceptable results and all errors, by
# index.
sub try_copy
{
	my ($name, %first) = @_;
	my ($stdout, $stderr, $timed_out) = ('', '', 0);
	my $script =
		  "\\set VERBOSITY verbose\nSET statement_timeout = '${patience}s'; "
		. "SET enable_seqscan = off;\n"
		. join("\n", map { statements($_, $first{$_}) } sort keys %first);
	$node->psql(
		$name, $script,
		stdout => \$stdout,
		stderr => \$stderr,
		on_error_stop => 0,
		timeout => $limit,
		timed_out => \$timed_out);
	# an error and its detail become one line
	$stderr =~ s/\nDETAIL:  /: /g;
	my (%bad, %seen);
	my $kind = '';
	foreach my $line (split /\n/, $stderr)
	{
		$kind = $1 if $line =~ /^AT (\w+)$/;
		next unless $line =~ /ERROR:|FATAL:|PANIC:|server closed|connection/;
		push @{ $bad{$kind} }, $line unless is_good_error($kind, $line);
		$seen{$kind} .= "$line\n";
	}
	push @{ $bad{$kind} }, "no answer for $limit seconds" if $timed_out;
	foreach my $kind (keys %first)
	{
		push @{ $bad{$kind} }, 'the check passes, but a scan is wrong'
			if $stdout =~ /^wrong $kind$/m;
		push @{ $bad{$kind} }, 'the table has changed'
			if !$bad{$kind} && $stdout !~ /^rows $kind\|$expected{$kind}$/m;
	}
	return (\%bad, \%seen);
}

# Tests a copy with some corrupted indexes. Each has a file, a description of the change, and an
# optional first statement.
sub try_files
{
	my ($what, %corruption) = @_;
	my $name = corrupted_copy(map { $_ => $corruption{$_}[0] } keys %corruption);
	my ($bad, $seen) = try_copy($name, map { $_ => $corruption{$_}[2] // '' } keys %corruption);
	foreach my $kind (sort keys %$bad)
	{
		my $kept = "${PostgreSQL::Test::Utils::log_path}/corrupted_${name}_$kind";
		write_file($kept, $corruption{$kind}[0]);
		fail("$what, $kind: $corruption{$kind}[1]");
		diag(join("\n", @{ $bad->{$kind} }, "the file: $kept"));
	}
	ok(!%$bad, $what) unless %$bad;
	BAIL_OUT('the server has gone')
		unless $node->psql('postgres', 'SELECT 1', timeout => $limit) == 0;
	$node->safe_psql('postgres', "DROP DATABASE $name");
	return %$seen;
}

my (%waiting, %wanted);

# Tests the cases that are waiting for a copy.
sub try_waiting
{
	my %seen = try_files(join(', ', sort keys %waiting), %waiting);
	foreach my $case (sort keys %waiting)
	{
		my $what = $waiting{$case}[1];
		if (defined $wanted{$case})
		{
			like($seen{$case} // '', $wanted{$case}, "$what: the error");
		}
		else { is($seen{$case}, undef, "$what: no error"); }
	}
	%waiting = ();
}

# Adds a case: $corruption changes the file, and the statements have to raise this error (undef:
# none is required).
sub expect
{
	my ($what, $error, $corruption, $first) = @_;
	my $case = $cases[ scalar keys %waiting ];
	$error =~ s/INDEX/${case}_idx/ if defined $error;
	$wanted{$case} = defined $error ? qr/$error/ : undef;
	$waiting{$case} = [ $corruption->($good{$case}), $what, $first ];
	try_waiting() if keys %waiting == @cases;
}

### The file as a whole

my $corrupted = 'XX002: index "INDEX" is corrupted at block';
expect(
	'the file as it was',
	undef,
	sub {
		my ($bytes) = @_;
		return $bytes;
	});
expect(
	'another version',
	'XX002.*"INDEX" has format version 999',
	sub {
		my ($bytes) = @_;
		return word($bytes, meta_at('version'), 999);
	});
expect(
	'another implementation',
	'XX002.*"INDEX".*another release or implementation',
	sub {
		my ($bytes) = @_;
		return word($bytes, meta_at('magic'), 0xA953A953);
	});
expect(
	'a wrong magic number',
	"$corrupted 0",
	sub {
		my ($bytes) = @_;
		return word($bytes, meta_at('magic'), 0x64636261);
	});
expect(
	'an invalid header of the meta page',
	'XX001: invalid page in block 0 ',
	sub { return word($_[0], 16, 0xFFFFFFFF); });
expect('an empty file', "$corrupted 0", sub { return ''; });
expect(
	'a truncated file',
	"$corrupted \\d",
	sub {
		my ($bytes) = @_;
		return substr($bytes, 0, 3 * $page);
	});
expect(
	'a file of zeroes',
	"$corrupted 0",
	sub {
		my ($bytes) = @_;
		return "\0" x length($bytes);
	});
expect(
	'the file of another index',
	"$corrupted 0: Field .metric. is 0, but the definition of the index requires 3",
	sub { return $good{wide}; });
expect(
	'zeroed pages',
	"$corrupted \\d",
	sub {
		my ($bytes) = @_;
		return substr($bytes, 0, 2 * $page) . "\0" x (length($bytes) - 2 * $page);
	});

### Addresses that lead to the present page or nowhere. Some of these once caused endless waits.

my %nowhere = (
	'the meta page' => sub { return 0; },
	'beyond the file' => sub { return 100000; },
	'a page of another kind' => sub {
		my ($bytes) = @_;
		return block_of($bytes, 3);
	});

sub per_page
{
	my ($bytes) = @_;
	return u16($bytes, 24 + 40);
}

sub node_on
{
	my ($bytes, $block) = @_;
	return $block * per_page($bytes) + 1;
}

# Removes the page to fill of a kind, so that the free list is used.
sub unfilled
{
	my ($bytes, $i) = @_;
	return word($bytes, meta_at('fill_page', $i), 0xFFFFFFFF);
}

sub free_head
{
	my ($bytes) = @_;
	return u32($bytes, meta_at('free_head'));
}

sub free_tail
{
	my ($bytes) = @_;
	return u32($bytes, meta_at('free_tail'));
}

# The offsets of the slots of elements that have duplicates.
sub owners
{
	my ($bytes) = @_;
	my @owners;
	foreach my $block (grep { page_kind($bytes, $_) == 0 } 1 .. blocks($bytes) - 1)
	{
		push @owners, grep { ord(substr($bytes, $_ + 8, 1)) == 1 && u32($bytes, $_ + 12) != 0 }
			map { slot_at($bytes, $block, $_) } 0 .. u16($bytes, tail_at($block, 'used')) - 1;
	}
	return @owners;
}

sub first_list
{
	my ($bytes) = @_;
	return u32($bytes, (owners($bytes))[0] + 12);
}

foreach my $case (@cases)
{
	cmp_ok(
		free_head($good{$case}),
		'<',
		blocks($good{$case}),
		"$case: there is a list of pages with free slots");
	cmp_ok(scalar(owners($good{$case})), '>=', 2, "$case: there are elements with duplicates");
}
foreach my $where (sort keys %nowhere)
{
	my $block = $nowhere{$where};
	foreach my $i (0 .. 2)
	{
		expect(
			"the free list $i begins at $where",
			$corrupted,
			sub {
				my ($bytes) = @_;
				return word(unfilled($bytes, $i), meta_at('free_head', $i), $block->($bytes));
			});
		expect(
			"the page to fill $i is $where",
			$corrupted,
			sub {
				my ($bytes) = @_;
				return word($bytes, meta_at('fill_page', $i), $block->($bytes));
			});
	}
	expect(
		"the free list ends at $where",
		$corrupted,
		sub {
			my ($bytes) = @_;
			return word($bytes, meta_at('free_tail'), $block->($bytes));
		},
		'VACUUM TABLE;');
	expect(
		"the entry point is on $where",
		$corrupted,
		sub {
			my ($bytes) = @_;
			return word($bytes, meta_at('entry'), node_on($bytes, $block->($bytes)));
		});
	expect(
		"the parameters are on $where",
		$corrupted,
		sub {
			my ($bytes) = @_;
			return word($bytes, meta_at('params_block'), $block->($bytes));
		});
	expect(
		"vectors are on $where",
		$corrupted,
		sub {
			my ($bytes) = @_;
			return word($bytes, tail_at(block_of($bytes, 0), 'vector_block'), $block->($bytes));
		}) unless $where eq 'a page of another kind';
	expect(
		"duplicates are on $where",
		$corrupted,
		sub {
			my ($bytes) = @_;
			return word($bytes, (owners($bytes))[0] + 12, node_on($bytes, $block->($bytes)));
		});
}
expect(
	'the last of the free list has lost its mark',
	$corrupted,
	sub {
		my ($bytes) = @_;
		return byte($bytes, tail_at(free_tail($bytes), 'flags'), 0);
	},
	'VACUUM TABLE;');
expect(
	'the free list leads into itself',
	$corrupted,
	sub {
		my ($bytes) = @_;
		return word(unfilled($bytes, 0), tail_at(free_head($bytes), 'next_page'),
			free_head($bytes));
	},
	'INSERT INTO TABLE SELECT i, test_vector(i, 24) FROM generate_series(5000, 5400) i;');
expect(
	'the vector stream ends before it begins',
	$corrupted,
	sub {
		my ($bytes) = @_;
		return word(unfilled($bytes, 0), meta_at('vector_end'), 1);
	});
expect(
	'vectors are on no block',
	$corrupted,
	sub {
		my ($bytes) = @_;
		return word($bytes, tail_at(block_of($bytes, 0), 'vector_block'), 0xFFFFFFFF);
	});
expect(
	'vectors are on their own elements',
	$corrupted,
	sub {
		my ($bytes) = @_;
		my $block = block_of($bytes, 0);
		return word($bytes, tail_at($block, 'vector_block'), $block);
	});
expect(
	'duplicates are on the page of their element',
	$corrupted,
	sub {
		my ($bytes) = @_;
		my $owner = (owners($bytes))[0];
		return word($bytes, $owner + 12, node_on($bytes, int($owner / $page)));
	});
expect(
	'a row is beyond the table',
	'XX002: index "INDEX" is corrupted: it refers to block',
	sub {
		my ($bytes) = @_;
		return word($bytes, (owners($bytes))[0], 1);
	});
expect(
	'a list of duplicates leads into itself',
	$corrupted,
	sub {
		my ($bytes) = @_;
		my $list = first_list($bytes);
		return word($bytes, node_at($bytes, $list) + 12, $list);
	});
expect(
	'a list of duplicates leads into itself and is empty',
	$corrupted,
	sub {
		my ($bytes) = @_;
		my $list = first_list($bytes);
		return word(
			word($bytes, node_at($bytes, $list) + 12, $list),
			node_at($bytes, $list) + 4,
			1 << 16);
	},
	'VACUUM TABLE;');
expect(
	'a list of duplicates is too long',
	"$corrupted \\d+: A duplicate list has 999 rows, but room for only",
	sub {
		my ($bytes) = @_;
		return word($bytes, node_at($bytes, first_list($bytes)) + 4, 1 << 16 | 999);
	},
	'VACUUM TABLE;');
expect(
	'a row of a list of duplicates has no address',
	"$corrupted \\d+, slot \\d+: Row 0 of the duplicate list has the invalid TID",
	sub {
		my ($bytes) = @_;
		my $at = node_at($bytes, first_list($bytes));
		return byte(byte($bytes, $at + 20, 0), $at + 21, 0);
	},
	'VACUUM TABLE;');
expect(
	'the row of an element has no address',
	"$corrupted \\d+: A row has the invalid TID",
	sub {
		my ($bytes) = @_;
		my $at = (owners($bytes))[0];
		return byte(byte($bytes, $at + 4, 0), $at + 5, 0);
	},
	'VACUUM TABLE;');
expect(
	'an element is on a layer',
	"$corrupted \\d",
	sub {
		my ($bytes) = @_;
		return byte($bytes, (owners($bytes))[0] + 9, 1);
	},
	'VACUUM TABLE;');
expect(
	'an empty list of duplicates has no owner',
	"$corrupted \\d+: A duplicate list belongs to .*, but the index has only",
	sub {
		my ($bytes) = @_;
		my $at = node_at($bytes, first_list($bytes));
		return word(word($bytes, $at, 0x7FFFFFFF), $at + 4, 1 << 16);
	},
	'VACUUM TABLE;');
expect(
	'the list after an empty one is of another element',
	"$corrupted \\d+: The duplicate list in slot \\d+ belongs to .*, but is on the chain of",
	sub {
		my ($bytes) = @_;
		my $at = node_at($bytes, first_list($bytes));
		return word(word($bytes, $at + 4, 1 << 16), node_at($bytes, u32($bytes, $at + 12)),
			0x7FFFFFFF);
	},
	'VACUUM TABLE;');
expect(
	'VACUUM finds a list of another element',
	"$corrupted \\d+, slot \\d+: The duplicate list belongs to .*, but is on the chain of",
	sub {
		my ($bytes) = @_;
		my $at = node_at($bytes, first_list($bytes));
		my $other = node_on($bytes, block_of($bytes, 0));
		return word(word($bytes, $at + 4, 1 << 16), node_at($bytes, u32($bytes, $at + 12)), $other);
	},
	'VACUUM TABLE;');
expect(
	'VACUUM finds a list that is not in use',
	"$corrupted \\d+, slot \\d+: The duplicate list has state 3, but must be live",
	sub {
		my ($bytes) = @_;
		my $at = node_at($bytes, first_list($bytes));
		return byte(word($bytes, $at + 4, 1 << 16), node_at($bytes, u32($bytes, $at + 12)) + 8, 3);
	},
	'VACUUM TABLE;');
expect(
	'a page of no kind',
	"$corrupted \\d+: Field .kind. is 15, but must be between 0 and 14",
	sub {
		my ($bytes) = @_;
		return byte($bytes, tail_at(block_of($bytes, 0), 'kind'), 15);
	},
	'VACUUM TABLE;');
expect(
	'the entry point is on no layer',
	"$corrupted \\d+, slot \\d+: The entry point is on layer 77, but the highest",
	sub {
		my ($bytes) = @_;
		return byte($bytes, node_at($bytes, u32($bytes, meta_at('entry'))) + 9, 77);
	});
expect(
	'the free list ends at the page that is put on it',
	"$corrupted \\d+: The page is the tail of a free list, " . "but its free list flag is not set",
	sub {
		my ($bytes) = @_;
		my ($unlisted) =
			grep { page_kind($bytes, $_) == 0 && !ord(substr($bytes, tail_at($_, 'flags'), 1)) }
			1 .. blocks($bytes) - 1;
		return word($bytes, meta_at('free_tail'), $unlisted);
	},
	'DELETE FROM TABLE WHERE id % 5 = 0; VACUUM TABLE;');
try_waiting() if %waiting;

### All 1-bit codes are wrong

my %words = (
	zero => sub { 0 },
	NaN => sub { 0xFFFFFFFF },
	infinite => sub { 0x7F800000 },
	random => sub { int(rand(2**32)) });
foreach my $name (sort keys %words)
{
	my $bytes = $good{one_bit};
	substr($bytes, $_ * $page + 24, 8160) = pack('L*', map { $words{$name}->() } 1 .. 2040)
		foreach grep { page_kind($bytes, $_) == 12 } 1 .. blocks($bytes) - 1;
	my %seen = try_files("1-bit codes are $name", one_bit => [ $bytes, $name ]);
	like($seen{one_bit}, qr/does not match its 1-bit code/, "1-bit codes are $name: the error");
}

### The least and the greatest value of each 16 bits of the meta page

my $extremes = 0;
# 240 bytes reach from the first field into the free chains of ivfflat. Short runs try a part.
foreach my $at (map { 24 + 2 * $_ } grep { $_ % 40 < scaled(1) } 0 .. 119)
{
	foreach my $value (0, 0xFFFF)
	{
		my %files;
		foreach my $kind (grep { u16($good{$_}, $at) != $value } @kinds)
		{
			$files{$kind} = [ $good{$kind}, "16 bits at $at are $value" ];
			substr($files{$kind}[0], $at, 2) = pack('S', $value);
		}
		try_files("$value at byte $at", %files) if %files;
		$extremes += keys %files;
	}
}
report_counts('index files with an extreme value on the meta page' => $extremes);

### Random changes

srand($seed);

sub pick { return $_[ int(rand(@_)) ]; }

# Returns a random offset: in the meta page, a page's header or tail, the head of a slot, a link,
# the header of a segment, a reference to a leaf, the start of an inverted index's page, or
# anywhere.
sub pick_place
{
	my ($bytes) = @_;
	my $block = 1 + int(rand(blocks($bytes) - 1));
	my $r = rand();
	return 24 + 4 * int(rand(60)) if $r < 0.2;
	return $block * $page + int(rand(24)) if $r < 0.25;
	if ($r > 0.3 && $r < 0.8 && page_kind($bytes, 1) == 13)
	{
		return $r < 0.4 ? meta_at('root', int(rand(12))) : $block * $page + 24 + 4 * int(rand(16));
	}
	if ($r > 0.3 && $r < 0.85 && page_kind($bytes, 2) == 10)
	{
		my $root = u32($bytes, meta_at('root')) * $page;
		my $at = $page * pick(grep { page_kind($bytes, $_) == 10 } 2 .. blocks($bytes) - 1) + 24;
		my $reference = index($bytes, pack('LL', $at / $page, u32($bytes, $at)), $root);
		return $reference + pick(0, 4) if $r < 0.4 && $reference > 0;
		return $at + 4 * int(rand($r < 0.7 ? 9 : 100));
	}
	return ($block + 1) * $page - 32 + 2 * int(rand(16)) if $r < 0.45;
	return int(rand(length($bytes) - 4)) if $r > 0.85 || page_kind($bytes, $block) > 2;
	my $slot = slot_at($bytes, $block, int(rand(u16($bytes, tail_at($block, 'used')) || 1)));
	return $slot + 4 * int(rand(4)) if $r < 0.7;
	return $slot + 16 + u32($bytes, 24 + 28) + 4 * int(rand(2 * u16($bytes, 24 + 20)));
}

sub pick_word
{
	my ($bytes) = @_;
	my $blocks = blocks($bytes);
	return pick(
		0, 1, 2, $blocks - 1,
		$blocks,
		int(rand($blocks)),
		int(rand($blocks * (per_page($bytes) || 1))),
		0x7FFFFFFF, 0xFFFFFFFE, 0xFFFFFFFF, int(rand(4294967296)));
}

# Changes the file of a kind of index at one place. Returns the file and a description of the
# change.
sub change
{
	my ($kind) = @_;
	my $bytes = $good{$kind};
	my $other = pick(@kinds);
	my ($from, $to) = map { int(rand(blocks($bytes))) } 1 .. 2;
	my $at = pick_place($bytes);
	my $r = rand();
	if ($r < 0.15)
	{
		my $bit = 1 << int(rand(8));
		return (byte($bytes, $at, ord(substr($bytes, $at, 1)) ^ $bit), "bit $bit of byte $at");
	}
	if ($r < 0.35)
	{
		my $value = int(rand(256));
		return (byte($bytes, $at, $value), "byte $at is $value");
	}
	if ($r < 0.7)
	{
		my $value = pick_word($bytes);
		return (word($bytes, $at, $value), "word $at is $value");
	}
	if ($r < 0.78)
	{
		my $size = 1 + int(rand(pick(8, 200, $page)));
		$size = length($bytes) - $at if $at + $size > length($bytes);
		substr($bytes, $at, $size) = "\0" x $size;
		return ($bytes, "$size bytes from $at are 0");
	}
	if ($r < 0.86)
	{
		substr($bytes, $to * $page, $page) = substr($bytes, $from * $page, $page);
		return ($bytes, "block $from over $to");
	}
	if ($r < 0.92)
	{
		$from = int(rand(blocks($good{$other})));
		substr($bytes, $to * $page, $page) = substr($good{$other}, $from * $page, $page);
		return ($bytes, "block $from of $other over $to");
	}
	return (substr($bytes, 0, $to * $page), "truncated to $to blocks") if $r < 0.96;
	return ($good{$other}, "the file of $other");
}

# Like change(), but the file differs from the original.
sub real_change
{
	my ($kind) = @_;
	my @change;
	do { @change = change($kind) } while $change[0] eq $good{$kind};
	return @change;
}

my $noticed = 0;
foreach my $n (1 .. $copies)
{
	my %seen = try_files("seed $seed, copy $n", map { $_ => [ real_change($_) ] } @kinds);
	$noticed += keys %seen;
}
report_counts(
	'corrupted index files' => $copies * @kinds,
	'corrupted index files that raise an error' => $noticed);

### REINDEX repairs the corruption

my $copy = corrupted_copy(map { $_ => word($good{$_}, meta_at('magic'), 0) } @kinds);
foreach my $kind (@kinds)
{
	my $order = order_of($kind);
	is( $node->safe_psql(
			$copy, qq{
		REINDEX INDEX ${kind}_idx;
		SET enable_seqscan = off;
		SELECT count(*) FROM (SELECT id FROM $kind WHERE id % 5 <> 0 AND ${\all_of($kind)}
			ORDER BY $order) s}),
		$expected{$kind},
		"$kind: REINDEX repairs the index");
}

done_testing();
