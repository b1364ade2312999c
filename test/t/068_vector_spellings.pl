# Random vectors are printed in random combinations of all accepted forms, and read back exactly.
# The same texts are refused if they are cut off, or written with decimal commas.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use PostgreSQL::Test::Utils;
use Test::More;

my $cases = scaled(2000);
test_seed(1);
my $node = hnsw_node('spellings');

sub any_of
{
	my @choices = @_;
	return $choices[ rand @choices ];
}

# For each type, a function that returns a random element and its binary form.
my %elements = (
	vector => sub {
		my $bits = int(rand 2) << 31 | any_of(int rand 255, 120 + int rand 10) << 23;
		my $bytes = pack('N', $bits | any_of(0, int rand 2**23));
		return (unpack('f>', $bytes), $bytes);
	},
	halfvec => sub {
		my ($sign, $exponent, $fraction) = (int rand 2, int rand 31, int rand 1024);
		my $value = $exponent ? (1024 + $fraction) * 2**($exponent - 25) : $fraction * 2**-24;
		$sign = 0 if $value == 0;
		return ($sign ? -$value : $value, pack('n', $sign << 15 | $exponent << 10 | $fraction));
	},
	int8vec => sub {
		my $value = int(rand 256) - 128;
		return ($value, pack('c', $value));
	});

sub enclosed
{
	my ($text) = @_;
	my $space = any_of('', '', ' ', "\n  ");
	return sprintf(any_of('[%s]', '{%s}', '(%s)'), "$space$text$space");
}

sub wrapped
{
	my ($text) = @_;
	my $call = any_of('array(%s)', 'array(%s, dtype=float32)',
		'np.array(%s)', 'tensor(%s)',
		"tensor(%s, device='cuda:0',\n       grad_fn=<DivBackward0>)");
	return sprintf($call, $text);
}

# Returns a random spelling of a vector with these texts as its elements.
sub spelling
{
	my @numbers = @_;
	my $element = any_of('%s', '%s', '"%s"', "'%s'", 'np.float32(%s)', 'tensor(%s)');
	my @separators = any_of([','], [', '], [ ' , ', ",\n " ], [' '], [ ' ', "\t", "\r\n  " ])->@*;
	my $text = join '',
		map { ($_ ? any_of(@separators) : '') . sprintf($element, $numbers[$_]) } keys @numbers;

	if (@numbers == 1 || rand() < 0.8)
	{
		$text = enclosed($text);
		$text = any_of(\&enclosed, \&wrapped)->($text) for 1 .. rand 3;
	}
	my $quote = any_of('', '', grep { index($text, $_) < 0 } '"', "'");
	return "$quote$text$quote";
}

# Returns the texts that are not read as expected. A case has a text, and its binary form in
# hexadecimal digits or "refused".
sub misread
{
	my ($type, @cases) = @_;
	my $rows = join ',', map { "(\$\$$_->[0]\$\$, '$_->[1]')" } @cases;

	return $node->safe_psql(
		'postgres', qq{
		CREATE FUNCTION pg_temp.reading(input text) RETURNS text LANGUAGE plpgsql AS \$\$
		BEGIN
			RETURN encode(${type}_send(input::$type), 'hex');
		EXCEPTION WHEN invalid_text_representation THEN
			RETURN 'refused';
		END \$\$;
		SELECT input FROM (VALUES $rows) t (input, expected)
		WHERE pg_temp.reading(input) <> expected LIMIT 5});
}

foreach my $type (sort keys %elements)
{
	my (@valid, @cut, @with_commas);

	for (1 .. $cases)
	{
		my @pairs = map { [ $elements{$type}->() ] } 0 .. rand 12;
		my $format = any_of('%.9g', '%.17g', '%.8e', '%+.18E');
		my @numbers = map { sprintf($format, $_->[0]) } @pairs;
		my $bytes = pack('nn', scalar @pairs, 0) . join '', map { $_->[1] } @pairs;
		my $text = '[' . spelling(@numbers) . ']';

		push @valid, [ spelling(@numbers), unpack('H*', $bytes) ];
		push @cut, [ substr($text, 0, rand length $text), 'refused' ];
		push @with_commas, [ spelling(map { tr/./,/r } @numbers, '0.0125'), 'refused' ];
	}
	is(misread($type, @valid), '', "$type: each spelling is read exactly");
	is(misread($type, @cut), '', "$type: a text that is cut off is refused");
	is(misread($type, @with_commas), '', "$type: decimal commas are refused");
}

# The statements of the upgrade guide concern exactly the texts that are refused.
my $guide = slurp_file("$FindBin::RealBin/../../docs/UPGRADING.md");
my ($find_headers, $find_repeated, $correct) = $guide =~ /^((?:SELECT \* FROM|UPDATE) t .*?;)$/gms;
$node->safe_psql(
	'postgres', q{
	CREATE FUNCTION is_refused(input text) RETURNS bool LANGUAGE plpgsql AS $$
	BEGIN
		RETURN input::vector IS NULL;
	EXCEPTION WHEN invalid_text_representation THEN
		RETURN true;
	END $$;
	CREATE VIEW numbers AS
		SELECT unnest('{0,00,7,007,-07,+00," 010",10,0.123456789012,01e2,05.}'::text[]) AS n;
	CREATE TABLE t AS SELECT c, c AS old, ARRAY[a.n, b.n, d.n]::real[]::vector AS meant
		FROM numbers a, numbers b, numbers d, format('[%s,%s,%s]', a.n, b.n, d.n) c});
is( $node->safe_psql(
		'postgres', qq{$correct
		SELECT bool_or(c <> old), bool_and((c <> old) = is_refused(old) AND c::vector = meant)
		FROM t}),
	't|t',
	'the upgrade step changes only refused texts, and not their values');
is( $node->safe_psql(
		'postgres', qq{
		TRUNCATE t;
		INSERT INTO t
			SELECT format(form, array_to_string(ARRAY(SELECT generate_series(a, b)), comma))
			FROM unnest('{%s,[%s],(%s),"{%s}",%s.,"\\"%s\\""}'::text[]) form,
				generate_series(0, 1) a, generate_series(6, 11) b,
				unnest(ARRAY[',', ', ', E'\\t']) comma;
		CREATE VIEW headers AS $find_headers
		SELECT count(*), bool_and(is_refused(c) = (c IN (SELECT c FROM headers)))
		FROM t WHERE is_refused(c) OR c IN (SELECT c FROM headers)}),
	'30|t',
	'the upgrade step finds the header lines, which are refused');
is( $node->safe_psql(
		'postgres', qq{
		TRUNCATE t;
		INSERT INTO t VALUES ('{1:0,1:1}/5'), ('{2:1, 02 :0}/5'), ('{1:0,2:1}/5'), ('{}/5');
		CREATE VIEW repeated AS $find_repeated
		SELECT string_agg(c, ';') FROM repeated}),
	'{1:0,1:1}/5;{2:1, 02 :0}/5',
	'the upgrade step finds the texts that repeat an index');
$node->stop;
done_testing();
