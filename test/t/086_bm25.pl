# examples/bm25.sql gives the scores of BM25, also after maintenance and after dump and restore.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use List::Util qw(uniq);
use PostgreSQL::Test::Utils;
use Test::More;

my $node = hnsw_node('bm25', 'enable_seqscan = off');
my $database = 'postgres';
my $root = "$FindBin::RealBin/../..";
my $recipe = slurp_file("$root/examples/bm25.sql");
my ($k1, $b_factor, $mean_length) = (1.2, 0.75, 12);

sub sql { return $node->safe_psql($database, "SET search_path = app, public; $_[0]"); }

# The text search neither stems nor drops words such as "w17", so Perl can count them.
my @texts = map {
	join ' ', map { 'w' . int(200 * rand()**3) } 0 .. rand(25)
} 1 .. 120;
push @texts, '', 'w1 ' x 200;
my @counted = @texts;    # the texts at the last refresh of the view

sub insert
{
	my @ids = @_;
	sql('INSERT INTO items VALUES ' . join ',', map { "($_, '$texts[$_]')" } @ids);
	return;
}

# Returns the scores of the rows that have a word of the query, by id.
sub scores
{
	my ($query) = @_;
	my %scores;
	foreach my $word (uniq split ' ', $query)
	{
		my $rows = grep { /\b$word\b/ } @counted;
		my $idf = log(1 + (@counted - $rows + 0.5) / ($rows + 0.5));
		foreach my $id (0 .. $#texts)
		{
			my @words = split ' ', $texts[$id];
			my $n = grep { $_ eq $word } @words or next;
			my $norm = 1 - $b_factor + $b_factor * @words / $mean_length;
			$scores{$id} += $idf * $n * ($k1 + 1) / ($n + $k1 * $norm);
		}
	}
	return %scores;
}

my $expression = "bm25_terms(to_tsvector('english', body), $mean_length)::sparsevec(1000000000)";
my %indexed = (column => 'terms', expression => $expression);

# Compares all scores of some queries, by the indexes of the column and of the expression.
sub scores_are_right
{
	my ($name) = @_;
	my (%expected, @searches);
	foreach my $query ('w0', 'w1 w1 w7', 'w3 w50 w199 unknown7', 'w2 new1', '')
	{
		my %scores = scores($query);
		foreach my $column (keys %indexed)
		{
			my $distance = "$indexed{$column} <#> (SELECT bm25_query('$query'))";
			$expected{"$column, $query: $_"} = $scores{$_} foreach keys %scores;
			push @searches, "SELECT '$column, $query: ' || id, -($distance) FROM items
				WHERE $distance < 0 ORDER BY $distance LIMIT 1000";
		}
	}
	my %found = split /[|\n]/, sql(join ';', @searches);
	my @wrong = grep { abs(($found{$_} // -1) - ($expected{$_} // -1)) > 1e-5 }
	  uniq(keys %found, keys %expected);
	is(scalar @wrong, 0, $name) or diag("for example $wrong[0]");
	return;
}

# Neither the recipe nor the extension is in a schema that a restricted search_path has.
sql("CREATE SCHEMA app; CREATE TABLE items (id int, body text); $recipe
	ALTER TABLE items ADD terms sparsevec(1000000000) GENERATED ALWAYS AS ($expression) STORED;
	CREATE INDEX ON items USING inverted (terms);
	CREATE INDEX ON items USING inverted (($expression));
	INSERT INTO items VALUES (-1, NULL)");
insert(0 .. $#texts);
@counted = ();
scores_are_right('a view of the empty table gives all words the same weight');

sql('REFRESH MATERIALIZED VIEW CONCURRENTLY bm25_words');
@counted = @texts;
scores_are_right('after a refresh');

push @texts, 'new1 w2 new1';
insert($#texts);
scores_are_right('a word that is newer than the view counts as the rarest');

sql(q{SET search_path = ''; REINDEX TABLE app.items; ANALYZE app.items; VACUUM FULL app.items;
	REFRESH MATERIALIZED VIEW app.bm25_words});
@counted = @texts;
scores_are_right('after maintenance with an empty search_path');

my $dump = $node->basedir . '/dump';
command_ok([ 'pg_dump', '-Fc', '-f', $dump, $node->connstr('postgres') ], 'dump');
sql('CREATE DATABASE restored');
command_ok([ 'pg_restore', '--exit-on-error', '-d', $node->connstr('restored'), $dump ], 'restore');
$database = 'restored';
scores_are_right('after dump and restore');

is( sql(q{SELECT bm25_terms('', 1), bm25_query('the'), bm25_terms(NULL, 1), bm25_query(NULL)}),
	'{}/1000000000|{}/1000000000||',
	'no words give an empty vector, and null gives null');
is(sql(q{SELECT bm25_terms('a b', 5) = bm25_terms('a:1 b:2', 5)}),
	't', 'a word without positions counts once');
my $both = q{SELECT md5(sparsevec_send(bm25_terms('a b', 7)) || sparsevec_send(bm25_query('w1')))};
is(sql("SET extra_float_digits = -14; $both"), sql($both), 'extra_float_digits has no effect');

my ($one, $other) = split /\|/, sql(
	q{SELECT min(word), max(word) FROM (SELECT 'w' || generate_series(1000, 99999) AS word) words
	GROUP BY bm25_dimension(word) HAVING count(*) = 2 LIMIT 1});
is( sql("SELECT bm25_terms('$one:1 $other:2', 5) = bm25_terms('$one:1,2', 5),
		bm25_query('$one $other') = bm25_query('$one')"),
	't|t',
	'words with the same hash count as one');

# w0 is the most frequent word, both of this text and of the table.
my $long = join ' ', 'w0', 'w0', map { "x$_" } 1 .. 17000;
is( sql("SELECT cardinality(string_to_array(v::text, ',')), v <#> bm25_query('w0') < 0
		FROM unnest(ARRAY[bm25_terms(to_tsvector('english', '$long'), 5), bm25_query('$long')]) v"),
	"16000|t\n16000|f",
	'of too many words, a row keeps the most frequent ones, and a query the rarest');

# The planner is free to choose here.
$database = 'postgres';
my $guide = slurp_file("$root/docs/QUERIES.md");
my ($tables) = $guide =~ /^(CREATE TABLE items.*?)^```/ms;
$tables =~ s/.*vector_l2_ops.*//;    # saves time
my ($column) = $guide =~ /^(ALTER TABLE items ADD terms.*?)^$/ms;
my ($hybrid) = $guide =~ /^(WITH by_meaning.*?)^```/ms;
like(
	sql("CREATE SCHEMA guide; SET search_path = guide, public; SET enable_seqscan = on;
		$tables $recipe $column EXPLAIN $hybrid"),
	qr/items_embedding_idx.*items_terms_idx/s,
	'the hybrid search of QUERIES.md uses both indexes');

# Its two calls of bm25_query() have to count as the same vector, or the scan would not end early.
my ($matching) = $guide =~ /^(PREPARE matching.*?;)$/ms;
like(
	sql("SET search_path = guide, public; SET enable_seqscan = on; $matching
		EXPLAIN ANALYZE EXECUTE matching ('17')"),
	qr/items_terms_idx(?!.*Rows Removed by Filter: \d\d)/s,
	'its keyword search ends after the row that matches');

done_testing();
