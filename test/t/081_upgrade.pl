# Index files that earlier code has written: see test/formats/README.md. Those of the current format
# can be checked, searched, changed and vacuumed. If this fails, a change of the code needs a new
# HNSWC_VERSION. Those of older formats give a message, and REINDEX CONCURRENTLY rebuilds them.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use Config;
use HnswTest;
use IO::Uncompress::Gunzip qw(gunzip $GunzipError);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $formats = "$FindBin::RealBin/../formats";
my $block_size = 8192;
# Checksums are the default only since PostgreSQL 18. They are switched off below.
my $node = hnsw_node('upgrade', '--data-checksums', 'shared_buffers = 16MB');
plan skip_all => 'the files are for little-endian 64-bit machines and blocks of 8 kB'
	if $Config{byteorder} ne '12345678'
	|| $node->safe_psql('postgres', 'SHOW block_size') != $block_size;

sub sql { return $node->safe_psql('postgres', shift); }

# Returns the errors and warnings of statements, without psql's line numbers.
sub messages
{
	my ($statements) = @_;
	my $stderr = '';
	$node->psql('postgres', $statements, stderr => \$stderr);
	return $stderr =~ s/^psql:<stdin>:\d+: //mgr;
}

sub path_of { return $node->data_dir . '/' . sql("SELECT pg_relation_filepath('$_[0]')"); }

# Returns the pages of a compressed file, without their LSNs and checksums from another cluster.
sub pages_in
{
	my ($file) = @_;
	gunzip("$formats/$file.gz" => \my $pages) or die "$file.gz: $GunzipError";
	substr($pages, $_ * $block_size, 10) = "\0" x 10 foreach 0 .. length($pages) / $block_size - 1;
	return $pages;
}

sql(slurp_file("$formats/fixtures.sql")
		. 'SELECT fixture_create_table(f), fixture_create_index(f) FROM fixtures f');
my $current = sql(q{SELECT format_version FROM hnsw_stats('hnsw_idx')});
my @fixtures = split /\n/, sql('SELECT name FROM fixtures');
my %contents; # by the path of a relation's file
foreach my $name (@fixtures)
{
	$contents{ path_of($name) } = pages_in("$current/$name.table");
	$contents{ path_of("${name}_idx") } = pages_in("$current/$name.index");
}

# A table KIND_VERSION for each other format. Format 1 had no ivfflat, and 999 is a future one.
my @older = ('hnsw_1', map { ("hnsw_$_", "ivfflat_$_") } 2 .. $current - 1);
my @newer = qw(hnsw_999 ivfflat_999);
foreach my $table (@older, @newer)
{
	my ($kind, $version) = split /_/, $table;
	sql(qq{CREATE TABLE $table (id int, v vector(3));
		INSERT INTO $table SELECT i, array[i, i * 7 % 13, 1]::vector FROM generate_series(1, 50) i;
		CREATE INDEX ${table}_idx ON $table USING $kind (v vector_l2_ops)});
	my $pages = pages_in(($version < $current ? $version : $current) . "/$kind.index");
	# the version follows the page header and the magic number
	substr($pages, 28, 4) = pack('L', $version) if $version > $current;
	$contents{ path_of("${table}_idx") } = $pages;
}

# Earlier releases accepted these options. The indexes must behave like the others of old formats.
sub set_options { sql("UPDATE pg_class SET reloptions = '{$_[1]}' WHERE relname ~ '^$_[0]\$'"); }
set_options('hnsw_4_idx', 'bits=2,m=8,rerank=HALF');
set_options('hnsw_5_idx', 'bits=1');
set_options('ivfflat_4_idx', 'bits=1');
set_options('ivfflat_5_idx', 'bits=1,rerank=half');

# The transaction ids in the files, those of free slots, must be in the past.
sql('DO $$ BEGIN WHILE txid_current() < 5000 LOOP COMMIT; END LOOP; END $$');
$node->stop;
system_or_bail('pg_checksums', '--disable', '--no-sync', $node->data_dir);
foreach my $path (keys %contents)
{
	open(my $file, '>:raw', $path) or die "$path: $!";
	print $file $contents{$path};
	close $file;
}
$node->start;

foreach my $name (@fixtures)
{
	my $fixture = "FROM fixtures f WHERE name = '$name'";
	my $verify = "SELECT fixture_verify(f) $fixture";
	is(messages("ANALYZE $name; $verify"), '', "$name: the file is checked and searched");
	is( messages(
			"SELECT fixture_insert(f, nrows + 1, nrows * 3 / 2) $fixture; $verify;
			DELETE FROM $name WHERE id % 4 = 0; VACUUM (INDEX_CLEANUP on) $name; $verify"),
		'',
		"$name: inserts and VACUUM");
}

sub search { return "SELECT id FROM $_[0] ORDER BY v <-> '[19.9,10,1]' LIMIT 3"; }
sub plan_of { return sql('SET enable_seqscan = off; EXPLAIN ' . search($_[0])); }

sub stats
{
	return sql("SELECT format_version, dims IS NULL, reindex FROM hnsw_stats('$_[0]_idx')");
}

# the query of UPGRADING.md
my $upgrading = slurp_file("$formats/../../docs/UPGRADING.md");
my ($outdated) = $upgrading =~ /^(SELECT format\('REINDEX.*?;)$/ms;
is( sql($outdated),
	join("\n", sort map { "REINDEX INDEX CONCURRENTLY ${_}_idx;" } @older, @newer),
	'the documented query lists the indexes of other formats');

$node->command_like(
	[qw(pg_dump --table hnsw_5 postgres)],
	qr/^50\t.*WITH \(bits='1'\)/ms,
	'a table whose index has a removed option can be dumped');
is(messages('BEGIN; DROP INDEX hnsw_5_idx; ROLLBACK'), '', 'such an index can be dropped');
is(messages("BEGIN; ALTER INDEX hnsw_5_idx $_; REINDEX INDEX hnsw_5_idx; ROLLBACK"),
	'', "or rebuilt after $_")
	foreach 'RESET (bits)', 'SET (bits = 4)';

foreach my $table (@older)
{
	my (undef, $version) = split /_/, $table;
	my $hint = 'HINT:  REINDEX the index.';
	my $unused = qq{WARNING:  index "${table}_idx" is not in use because it has the format of }
		. "another release\n$hint";

	is(stats($table), "$version|t|t", "$table: hnsw_stats() recommends REINDEX");
	unlike(plan_of($table), qr/${table}_idx/, "$table: searches do not use the index");
	is(sql(search($table)), "20\n18\n22", "$table: searches return the nearest rows");
	is(messages(search($table) . ';' . search($table)), $unused, "$table: a session warns once");
	is( messages("SELECT $_('${table}_idx')"),
		qq{ERROR:  index "${table}_idx" has format version $version, but this library supports }
			. "version $current\n$hint",
		"$table: $_() raises an error") foreach qw(hnsw_check hnsw_recall);
	is(messages("INSERT INTO $table VALUES (51, '[20,10,1]')"), '', "$table: inserts work");
	is(stats($table), '0|t|t', "$table: after an insert, the file is marked as abandoned");
	sql("DELETE FROM $table WHERE id = 20");
	is(messages("VACUUM (INDEX_CLEANUP on) $table"), $unused, "$table: VACUUM works, and warns");
}
$node->stop('immediate');
$node->start;
foreach my $table (@older)
{
	is(stats($table), '0|t|t', "$table: the mark is still there after a crash");
	is(substr(slurp_file(path_of("${table}_idx")), 24, 4),
		'HNWX', "$table: it changes the magic number, which releases up to 0.3.0 check again");
	is( messages(
			"REINDEX INDEX CONCURRENTLY ${table}_idx; SELECT hnsw_check('${table}_idx', true)"),
		'',
		"$table: REINDEX CONCURRENTLY rebuilds the index");
	like(plan_of($table), qr/${table}_idx/, "$table: searches use the new index");
	is(sql('SET enable_seqscan = off;' . search($table)), "51\n18\n22", "$table: their rows");
}

# the query of UPGRADING.md for removed options
sql(q{CREATE TABLE parts (id int, v vector(3)) PARTITION BY LIST (id);
	CREATE TABLE parts_1 PARTITION OF parts DEFAULT PARTITION BY LIST (id);
	CREATE TABLE parts_2 PARTITION OF parts_1 DEFAULT;
	CREATE INDEX "parts_all ON ONLY idx" ON parts USING hnsw (v vector_l2_ops) WHERE id > 0});
set_options('parts.*idx', 'm=8,bits=2,rerank=half');
my ($replace) = $upgrading =~ /^(WITH removed .*?;)$/ms;
is(messages($replace =~ s/;$/ \\gexec/r), '', 'the statements that replace removed options run');
is(sql($replace), '', 'they leave no such option');
is( sql(q{SELECT relname, reloptions FROM pg_class JOIN pg_index ON indexrelid = oid
		WHERE relname ~ '^(parts|hnsw_[45]|ivfflat_[45])_' AND indisvalid ORDER BY relname}),
	join("\n",
		'hnsw_4_idx|{m=8,bits=4,rerank=index}', 'hnsw_5_idx|{bits=4}',
		'ivfflat_4_idx|{bits=1}', 'ivfflat_5_idx|{bits=1,rerank=index}',
		map { "parts_${_}idx|{m=8,bits=4,rerank=index}" } qw(1_v_ 2_v_), 'all ON ONLY '),
	'they keep the other options, and partitions keep their indexes');

# A session that still has an old library must not disable an index that newer ones use.
foreach my $table (@newer)
{
	like(messages($_), qr/ERROR:  .* has format version 999.*HINT:  Connect again/s, $_)
		foreach "INSERT INTO $table VALUES (52, '[1,1,1]')", "VACUUM $table";
	like(messages(search($table)), qr/^WARNING: .*HINT:  Connect again/s, "$table: searches warn");
	is(stats($table), '999|t|t', "$table: an index of a newer format is not changed");
}

# A session has used an index before another release abandons it. The index is temporary, so that
# reading a larger table evicts its meta page. The mark of 0.3.0 keeps the magic number.
foreach my $magic (qw(HNWX HNWC))
{
	my $mark = $node->basedir . "/$magic";
	append_to_file($mark, $magic . "\0" x 12);
	my $insert = "INSERT INTO used VALUES (51, '[21,10,1]')";
	foreach my $kind (qw(hnsw ivfflat))
	{
		foreach my $statement (search('used'), 'EXECUTE prepared', $insert, 'VACUUM used')
		{
			my (undef, $rows, $messages) = $node->psql(
				'postgres', qq{SET temp_buffers = 100; SET enable_seqscan = off;
				CREATE TEMP TABLE used AS SELECT * FROM ${kind}_999;
				CREATE INDEX used_idx ON used USING $kind (v vector_l2_ops);
				PREPARE prepared AS ${\search('used')}; EXECUTE prepared;
				CREATE TEMP TABLE filler WITH (fillfactor = 10) AS SELECT generate_series(1, 20000);
				SELECT 'dd if=$mark bs=1 seek=24 conv=notrunc of='
					|| pg_relation_filepath('used_idx') AS command \\gset
				COPY (SELECT WHERE false) TO PROGRAM :'command';
				$statement; $insert; ${\search('used')}}, on_error_stop => 0);
			like(
				"$messages\n$rows",
				qr/ERROR: .* by another release.*WARNING: .* not in use.*\n22\n20\n51\n18$/s,
				"$kind, $magic: $statement raises an error, and then the index is ignored");
		}
	}
}
$node->stop;

done_testing();
