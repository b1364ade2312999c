# Texts and binary forms of the types, changed at random: each is rejected, or read as a value that
# is written as the same bytes and whose text is read as the same value.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use PostgreSQL::Test::Utils;
use Test::More;

my $cases = scaled(1000);
my $seed = test_seed(1);
my $node = hnsw_node('input');
my $dir = $node->basedir;
my %samples = (
	vector => [ '[1,-2.5,3e-2]', '[ 0.1 , 16777217 ,1e38]', 'array([0.5, 1.], dtype=float32)' ],
	halfvec => [ '[1,-2.5,65504]', '[6e-8,0.333]', '{"0.25","-1"}' ],
	int8vec => [ '[1,-2.0,127]', '[ -128 , 4e0 , 7 ]', '[[1 -2  3]]' ],
	sparsevec => [ '{1:0.5,3:2,1000:-7}/100000', '{}/5', ' { 2 : 1e-40 , 1 : 3 } / 2 ' ],
	bm25_weights => [
		q{k1=1.2 b=0.75 mean_length=52.3 mean_weight=1 'flood':2.31 'it''s':1e-40 'plain':3e38},
		q{ k1 = 0 b = 1 mean_length = 1e-20 mean_weight = 10 '' : 1 'flood' : 7 },
		q{k1=1e308 b=0 mean_length=1e20 mean_weight=2.5}
	]);
my @characters = split //, q(0123456789.,:/-+eExnaif{}[]()'"= );

# Replaces, removes or inserts up to three characters of a string.
sub change
{
	my ($string, @letters) = @_;
	substr($string, int rand(length($string) + 1), int rand(2)) =
		rand() < 0.2 ? '' : $letters[ rand @letters ]
		for 1 .. rand 4;
	return $string;
}

# Tests that some of the cases were accepted, some were not, and none was read as another value.
sub check
{
	my ($type, $what, $different) = @_;
	my $accepted = $node->safe_psql('postgres', 'SELECT count(*) FROM accepted');

	cmp_ok($accepted, '>', $cases / 20, "$type: valid $what is accepted");
	cmp_ok($accepted, '<', $cases, "$type: invalid $what is rejected");
	is($node->safe_psql('postgres', "SELECT * FROM accepted WHERE $different"),
		'', "$type: $what is the same after a round trip");
	is( $node->safe_psql(
			'postgres', q{SELECT v FROM accepted
			WHERE ('flood:1A,2 plain' <#> v) NOT BETWEEN -1e300 AND 0}),
		'',
		"$type: $what gives finite scores") if $type eq 'bm25_weights';
}

foreach my $type (sort keys %samples)
{
	my @samples = @{ $samples{$type} };
	my @valid =
		map {
		pack('H*', $node->safe_psql('postgres', "SELECT encode(${type}_send(\$\$$_\$\$), 'hex')"))
		} @samples;
	my $statements = '';

	open(my $texts, '>', "$dir/texts") or die;
	print $texts change($samples[ rand @samples ], @characters) . "\n" for 1 .. $cases;
	close($texts);
	$node->safe_psql(
		'postgres', qq{
		CREATE TABLE texts (t text);
		COPY texts FROM '$dir/texts';
		CREATE TABLE accepted (v $type);
		DO \$\$ DECLARE r record; BEGIN
			FOR r IN SELECT * FROM texts LOOP
				BEGIN INSERT INTO accepted VALUES (r.t::$type);
					EXCEPTION WHEN data_exception OR program_limit_exceeded THEN END;
			END LOOP;
		END \$\$;
	});
	check($type, 'text', "${type}_send(v) <> ${type}_send(v::text::$type)");

	# a COPY for each binary form, since an error ends it
	$node->safe_psql('postgres',
		"DROP TABLE texts, accepted; CREATE TABLE accepted (sent bytea, v $type)");
	for (1 .. $cases)
	{
		my $bytes = change($valid[ rand @valid ], map { chr } 0 .. 3, 0x7f, 0x80, 0xff);
		my $size = length $bytes;

		open(my $out, '>:raw', "$dir/binary$_") or die;
		print $out "PGCOPY\n\377\r\n\0",
			pack("NN n N a$size N a$size n", 0, 0, 2, $size, $bytes, $size, $bytes, 0xffff);
		close($out);
		$statements .= "COPY accepted FROM '$dir/binary$_' WITH (FORMAT binary);\n";
	}
	$node->psql('postgres', $statements, on_error_stop => 0);
	# A bm25_weights sorts its lexemes, and merges equal ones. So it must have the size that was
	# sent, or a smaller one if the number of lexemes at byte 33 has fallen.
	my $written = "${type}_send(v)";
	my $differs = "sent <> $written";
	$differs = "sign(length(sent) - length($written))
		<> (substr(sent, 33, 4) > substr($written, 33, 4))::int" if $type eq 'bm25_weights';
	check($type, 'binary input', "$differs OR $written <> ${type}_send(v::text::$type)");
	$node->safe_psql('postgres', 'DROP TABLE accepted');
}
$node->stop;
done_testing();
