# Random changes of the dictionaries of inverted indexes, and of their pending rows. No statement
# may crash or hang, and if hnswc_check() finds no fault, then searches have to be right.
# 066_inverted_corruption.pl has the messages for chosen changes.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswPages;
use HnswTest;
use InvertedTest;
use Test::More;

my $seed = test_seed(1);
srand($seed);
my $COPIES = 40; # of an index, that are tried together
my $node = hnsw_node(
	'fuzz',
	'restart_after_crash = off',
	'ignore_checksum_failure = on',
	'client_min_messages = error',
	'enable_seqscan = off',
	'enable_sort = off');
create_sparse_functions($node);

sub sql { return $node->safe_psql('postgres', $_[0]); }
sub pick { return $_[ int(rand(@_)) ]; }

# The long words of every tenth row give a dictionary three levels.
sql(q{CREATE TABLE source AS SELECT id, id % 7 AS tenant,
		CASE WHEN id % 31 > 0 THEN test_lexemes(id, 8) || array_to_tsvector(ARRAY[
			rpad(md5(id::text), CASE WHEN id % 10 = 0 THEN 1500 ELSE id % 30 + 1 END, '.')])
		END AS words, test_sparse(id, id % 20)::sparsevec(1000000000) AS v
	FROM generate_series(1, 420) id});

my $words = q{words <#> $w$k1=1 b=1 mean_length=9 mean_weight=1 'w20':1 'w7':2 'zz':1 'a'*:3$w$};
my @kinds = (
	[ '(words)', $words, 'words IS NOT NULL' ],
	[ '(tenant, words)', $words, 'tenant IN (0, 3, 6, 9)' ],
	[ '(tenant, v sparsevec_cosine_ops)', 'v <=> test_sparse(1, 50)', 'tenant IN (1, 2, 5)' ]);

# Changes a file at a random place. Returns a description.
sub change
{
	my ($file) = @_;
	my @dictionaries = map { @{ $_->{dictionary} } } @{ $file->{segments} };
	my $block = rand() < 0.15 ? pick(@{ $file->{pending} }) : pick(@dictionaries);
	my $is_pending = $file->part($block, 'part') == 0;
	my $r = rand();
	if (!$is_pending && $r < 0.1)
	{
		my ($field, $value) = (pick(qw(count next)), pick(0, 1, 33, int(rand(2000)), 0xFFFF));
		$file->part($block, $field, $value);
		return "block $block: $field is $value";
	}
	if (!$is_pending && $r < 0.15)
	{
		my $other = pick(@dictionaries);
		substr($file->{bytes}, 8192 * $block, 8192) = substr($file->{bytes}, 8192 * $other, 8192);
		return "block $other over $block";
	}
	# Most bytes of a dictionary belong to long words, so prefer the lengths and values of entries.
	my $at =
		  $is_pending ? int(rand(HnswPages::PART_SIZE - 8))
		: $r < 0.3 ? int(rand(12))
		: pick(dictionary_entries($file, $block))->{ pick(qw(at suffix_at value_at)) };
	my @bytes =
		map { pick(0, 0x0F, 0x7F, 0x80, 0xF0, 0xFF, (int(rand(256))) x 4) } 0 .. pick(0, 0, 5);
	splice @bytes, HnswPages::PART_SIZE - $at if $at + @bytes > HnswPages::PART_SIZE;
	$file->part_data($block, $at + $_, 'C', $bytes[$_]) foreach keys @bytes;
	return "block $block: bytes from $at are @bytes";
}

my ($tried, $noticed) = (0, 0);
foreach my $kind ((@kinds) x scaled(1))
{
	my ($columns, $distance, $condition) = @$kind;
	my @tables = map { "t$_" } 1 .. $COPIES;
	sql(join '',
		map {
			qq{DROP TABLE IF EXISTS $_; CREATE TABLE $_ AS SELECT * FROM source WHERE id <= 400;
		CREATE INDEX ${_}_idx ON $_ USING inverted $columns;
		INSERT INTO $_ SELECT * FROM source WHERE id > 400;}
		} @tables);
	my @files = map { inverted_file($node, "${_}_idx") } @tables;
	$node->stop;
	my @changes = map { change($_) } @files;
	$_->write foreach @files;
	$node->start;

	my @faults;
	foreach my $i (keys @tables)
	{
		my $table = $tables[$i];
		my $statistics =
			$columns =~ /words/ ? "SELECT FROM bm25_query('$table', 'simple', 'w7 a');" : '';
		my (undef, $output, $errors) = $node->psql(
			'postgres', qq{\\set VERBOSITY verbose
			SET statement_timeout = '60s';
			SELECT 'checked' FROM hnswc_check('${table}_idx', true);
			SELECT test_exact(\$\$SELECT $distance FROM $table WHERE $condition
				ORDER BY 1 LIMIT 500\$\$);
			$statistics
			SELECT FROM hnswc_stats('${table}_idx', true), hnswc_prewarm('${table}_idx');
			DELETE FROM $table WHERE id % 5 = 0;
			VACUUM (INDEX_CLEANUP on) $table}, on_error_stop => 0);
		my $is_sound = $output =~ /^checked$/m;
		my @unexpected = grep { !/ERROR:  XX002/ } $errors =~ /^.*(?:ERROR|FATAL|connection).*$/mg;
		push @faults, "$changes[$i]: $output $errors"
			if @unexpected || ($is_sound && ($output !~ /^same$/m || $errors ne ''));
		$tried++;
		$noticed += !$is_sound;
	}
	is(join("\n", @faults), '', "seed $seed, $columns: errors about corruption, or right results");
}
cmp_ok($noticed, '>', $tried * 0.7, "the check has noticed $noticed of $tried changes");

done_testing();
