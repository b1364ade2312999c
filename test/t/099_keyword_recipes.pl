# The functions of docs/KEYWORDS.md for typed texts and for Asian languages find the right rows.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use PostgreSQL::Test::Utils;
use Test::More;

my $guide = slurp_file("$FindBin::RealBin/../../docs/KEYWORDS.md");
my $node = hnsw_node('recipes');
$node->safe_psql('postgres',
	"CREATE DATABASE recipes TEMPLATE template0 ENCODING 'UTF8' LOCALE 'C'");
$node->safe_psql('recipes', join "\n", 'CREATE EXTENSION hnswc;',
	grep { /CREATE TABLE (people|news)/ } $guide =~ /^```sql\n(.*?)^```/msg);

sub ask
{
	my ($query) = @_;
	return $node->safe_psql('recipes', "SET client_encoding = 'UTF8'; $query");
}

is( ask(q{
	SELECT count(*), min(found) FROM (VALUES ('ada.love@example.org')) address (text),
		generate_series(1, length(text)) n, left(text, n) typed,
		LATERAL (SELECT count(*) AS found FROM (
			SELECT id FROM people WHERE words @@ typed_words(typed)
			ORDER BY words <#> bm25_prefix_query('people', 'simple', plain_words(typed)) LIMIT 10) s
			WHERE id = 3) hits}),
	'20|1',
	'each beginning of an address finds its row');

ask(q{INSERT INTO news VALUES ('東京タワーは高い'), ('ＡＢＣ１２３の説明')});
my %highlighted = (
	'平原' => '洪水淹没了<b>平原</b>',
	'보고서' => '<b>보고서</b>를 보내 주세요',
	'「東京」' => '<b>東京</b>タワーは高い',
	'東京。' => '<b>東京</b>タワーは高い',
	'ﾀﾜｰ' => '東京<b>タワー</b>は高い',
	'abc123' => '<b>ABC123</b>の説明');
foreach my $text (sort keys %highlighted)
{
	is( ask("SELECT highlight(body, '$text') FROM news
			WHERE words @@ plainto_tsquery('simple', split_characters('$text'))"),
		$highlighted{$text},
		"$text finds and marks only its row");
}
is(ask("SELECT highlight('abc', '?')"), 'abc', 'a search without words marks nothing');

done_testing();
